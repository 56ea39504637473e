/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pvmove copies by a mirror that ignores errors: it counts a region that it cannot copy as done, and then reads it from the new device.
 * So one pvmove only sets that mirror up, and a second one completes the move if the mirror has had no error.
 */
#include "storage/lvm/pool_evacuate.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "base/err.h"
#include "base/process.h"
#include "storage/lvm/lvm.h"
#include "storage/storage_text.h"

#define MIRROR  "pvmove0"
#define MOVE_MS (7u * 24u * 3600u * 1000u)
#define NEVER   "+700000" /* seconds before pvmove first looks at its mirror: more than MOVE_MS */
#define LOOK_US 10000u    /* the mirror raises no event for an error */
#define SECTOR  512u

struct setup {
    const struct storage_pool *pool;
    const char *member;
    struct error *err; /* shared with the child */
};

static bool read_mirror(const struct storage_pool *pool, struct mirror_status *ret_status)
{
    char text[512];
    return device_map_status(lvm_device(pool, MIRROR).text, text, sizeof(text)) == 0 &&
           mirror_status_read(text, ret_status);
}

static bool has_mirror(const struct storage_pool *pool)
{
    struct device_map_info unused;
    return device_map_info(lvm_device(pool, MIRROR).text, &unused) == 0;
}

uint32_t pool_evacuate_permille(const struct storage_pool *pool)
{
    struct mirror_status status;
    return read_mirror(pool, &status) ? (uint32_t)(status.copied * 1000u / status.regions) : 0;
}

static int abort_move(const struct storage_pool *pool, struct error *err)
{
    char text[512], member[512];
    if (!has_mirror(pool)) {
        return 0;
    }
    int error =
        lvm_run(pool, (const char *const[]){"lvs", "--noheadings", "-o", "move_pv", lvm_path(pool, MIRROR).text, NULL},
                LVM_MS, text, sizeof(text), err);
    return error != 0 || sscanf(text, " %511s", member) != 1 ? error
                                                             : LVM(pool, err, "pvmove", "-q", "--abort", member);
}

/* Whoever watches the mirror holds this lock. */
static int open_lock(const struct storage_pool *pool)
{
    return open(name_format("/run/drover-evacuate-%s", pool->name).text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

void pool_evacuate_abort_unwatched(const struct storage_pool *pool)
{
    struct error unused;
    CLEANUP(cleanup_fd) int lock = has_mirror(pool) ? open_lock(pool) : -1;
    if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) == 0) {
        (void)abort_move(pool, &unused); /* the pool must open all the same */
    }
}

/* Sends all requests to the old device at once. LVM takes a while for that, and cannot do it if a device has died. */
static void bypass_mirror(const struct storage_pool *pool, const struct mirror_status *status)
{
    struct device_map_info mirror;
    const struct storage_name name = lvm_device(pool, MIRROR), source = name_format("%s 0", status->source);
    if (device_map_info(name.text, &mirror) == 0) {
        const struct device_map_table table = {.target = "linear",
                                               .parameters = source.text,
                                               .sectors = device_map_bytes(mirror.major, mirror.minor) / SECTOR};
        (void)device_map_swap(name.text, &table); /* the abort follows */
    }
}

/* With --atomic, there is one mirror for all extents, and an abort leaves all of them on the old device. */
static int set_up(const void *context)
{
    const struct setup *setup = context;
    return lvm_run(setup->pool,
                   (const char *const[]){"pvmove", "-q", "--atomic", "--interval", NEVER, setup->member, NULL}, MOVE_MS,
                   NULL, 0, setup->err) != 0;
}

static int watch(const struct setup *setup, struct process_handle *process, struct error *err)
{
    struct error unused;
    struct mirror_status status;
    for (bool began = false; !process_ended(process) && (!began || has_mirror(setup->pool)); (void)usleep(LOOK_US)) {
        if (!read_mirror(setup->pool, &status)) {
            continue;
        }
        began = true;
        if (status.failed) {
            bypass_mirror(setup->pool, &status);
            (void)LVM(setup->pool, &unused, "pvmove", "-q", "--abort",
                      setup->member); /* else the next move or boot does */
            return error_set(
                err, -EIO,
                "a device failed a request, so no data was moved (see dmesg). If the old device has bad sectors, "
                "put the host into maintenance mode, wait until other hosts have an in-sync replica of each disk, "
                "and replace it like a failed one");
        }
        if (status.copied == status.regions) {
            return LVM(setup->pool, err, "pvmove", "-q", "--interval", "1", setup->member);
        }
    }
    *err = *setup->err;
    int error =
        err->code != 0 ? err->code : error_set(err, DROVER_EWRONGSTATE, "the move was interrupted: repeat the command");
    (void)abort_move(setup->pool, &unused); /* else the next move or boot does */
    return error;
}

int pool_evacuate_run(const struct storage_pool *pool, const char *member, struct error *err)
{
    struct process_handle process = {0};
    CLEANUP(cleanup_fd) int lock = open_lock(pool);
    int error = lock >= 0 && flock(lock, LOCK_EX) == 0
                    ? abort_move(pool, err)
                    : error_set(err, -errno, "cannot lock the pool: %s", strerror(errno));
    if (error != 0) {
        return error;
    }
    const struct setup setup = {
        .pool = pool,
        .member = member,
        .err = mmap(NULL, sizeof(*err), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0)};
    if (setup.err == MAP_FAILED) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    error = process_spawn(&(struct process_command){.function = set_up, .context = &setup}, &process);
    error =
        error != 0 ? error_set(err, error, "cannot start pvmove: %s", err_text(error)) : watch(&setup, &process, err);
    if (process.running) {
        (void)process_wait(&process, 1); /* kills it */
    }
    process_close(&process);
    (void)munmap(setup.err, sizeof(*err)); /* cannot fail */
    return error;
}
