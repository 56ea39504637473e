/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pvmove copies by a mirror that ignores errors: it counts a region that it cannot copy as done, and then reads it from the new device.
 * So the device is read in full first, and the move is aborted if the mirror has an error all the same.
 */
#include "storage/lvm/pool_evacuate.h"

#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "base/err.h"
#include "base/file.h"
#include "base/process.h"
#include "storage/lvm/lvm.h"
#include "storage/storage_text.h"

#define MIRROR     "pvmove0"
#define NEW_LEG    MIRROR "_mimage_1"
#define MOVE_MS    (7u * 24u * 3600u * 1000u)
#define LOOK_US    10000u /* the mirror raises no event for an error */
#define SECTOR     512u
#define READ_BYTES (1u << 20)
#define READ_SHARE 500u /* of the progress, in permille */
#define REMEDY                                                                                                         \
    "move the host's replicas away (drover node maintenance --replicas), and replace the device like a failed one"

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

bool pool_evacuate_is_moving(const struct storage_pool *pool)
{
    struct device_map_info unused;
    return device_map_info(lvm_device(pool, MIRROR).text, &unused) == 0;
}

/* Whoever watches the mirror locks this file. It holds the progress of the read. */
static struct storage_name lock_path(const struct storage_pool *pool)
{
    return name_format("/run/drover-evacuate-%s", pool->name);
}

uint32_t pool_evacuate_permille(const struct storage_pool *pool)
{
    char text[16] = "";
    struct mirror_status status;
    if (read_mirror(pool, &status)) {
        return READ_SHARE + (uint32_t)(status.copied * (1000u - READ_SHARE) / status.regions);
    }
    (void)file_read_text(lock_path(pool).text, text, sizeof(text)); /* else it is 0 */
    return (uint32_t)strtoul(text, NULL, 10);
}

/* Lists the volumes that match, one a line. */
static int list_volumes(const struct storage_pool *pool, const char *selection, char *text, size_t size,
                        struct error *err)
{
    text[0] = '\0';
    return lvm_run(
        pool,
        (const char *const[]){"lvs", "-a", "--noheadings", "-o", "lv_full_name", "-S", selection, pool->name, NULL},
        LVM_MS, text, size, err);
}

/* `expected`: whether some volume matches. False also if LVM fails. */
static bool finds(const struct storage_pool *pool, const char *selection, bool expected)
{
    char text[512];
    struct error unused;
    return list_volumes(pool, selection, text, sizeof(text), &unused) == 0 && (strchr(text, '/') != NULL) == expected;
}

/* The old device then still has all data. */
static bool lacks_only_new_device(const struct storage_pool *pool)
{
    char text[16384] = "", *next = NULL;
    struct error unused;
    bool lacks = false;
    int error = lvm_run(pool,
                        (const char *const[]){"lvs", "-a", "--noheadings", "-o", "lv_name,devices", "-S",
                                              "segtype!=thin", pool->name, NULL},
                        LVM_MS, text, sizeof(text), &unused);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        if (strstr(line, "[unknown]") != NULL && strstr(line, NEW_LEG) == NULL) {
            return false;
        }
        lacks |= strstr(line, "[unknown]") != NULL;
    }
    return lacks;
}

static int abort_move(const struct storage_pool *pool, struct error *err)
{
    char text[512], member[512];
    if (!pool_evacuate_is_moving(pool)) {
        return 0;
    }
    if (lacks_only_new_device(pool)) { /* pvmove refuses to run then */
        return LVM(pool, err, "lvm", "lvpoll", "-q", "--polloperation", "pvmove", "--abort", "--handlemissingpvs",
                   "--interval", "1", lvm_path(pool, MIRROR).text);
    }
    int error =
        lvm_run(pool, (const char *const[]){"lvs", "--noheadings", "-o", "move_pv", lvm_path(pool, MIRROR).text, NULL},
                LVM_MS, text, sizeof(text), err);
    return error != 0 || sscanf(text, " %511s", member) != 1 ? error
                                                             : LVM(pool, err, "pvmove", "-q", "--abort", member);
}

/* A power failure at the end of a move leaves its empty volume. LVM would then name the next mirror differently. */
static int remove_leftovers(const struct storage_pool *pool, struct error *err)
{
    char text[512], *next = NULL;
    int error = list_volumes(pool, "lv_name=~^pvmove", text, sizeof(text), err);
    for (char *name = strtok_r(text, " \n", &next); error == 0 && name != NULL; name = strtok_r(NULL, " \n", &next)) {
        error = LVM(pool, err, "lvremove", "-q", "-f", name); /* refuses a move that is under way */
    }
    return error;
}

static int open_lock(const struct storage_pool *pool)
{
    return open(lock_path(pool).text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

void pool_evacuate_abort_unwatched(const struct storage_pool *pool)
{
    struct error unused;
    CLEANUP(cleanup_fd) int lock = pool_evacuate_is_moving(pool) ? open_lock(pool) : -1;
    if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) == 0) {
        (void)abort_move(pool, &unused); /* the pool must open all the same */
    }
}

bool pool_evacuate_abort_torn(const struct storage_pool *pool)
{
    struct error unused;
    if (!lacks_only_new_device(pool)) {
        return false;
    }
    /* LVM aborts only an active mirror, and activates that only below another volume. */
    (void)LVM(pool, &unused, "lvchange", "-q", "--yes", LVM_NO_POLL, "--activationmode", "partial", "--activate", "y",
              lvm_path(pool, LVM_METADATA).text);
    pool_evacuate_abort_unwatched(pool);
    return true;
}

/* No LVM command removes that locked volume, so the group is restored from a description without volumes. */
int pool_evacuate_forget(const struct storage_pool *pool, struct error *err)
{
    static char text[1u << 16];
    const struct storage_name path = name_format("%s.group", lock_path(pool).text);
    if (!finds(pool, "lv_name=~^pvmove", true) || !finds(pool, "lv_name!~^pvmove", false)) {
        return 0;
    }
    int error = LVM(pool, err, "vgcfgbackup", "-q", "--file", path.text, pool->name);
    if (error != 0) {
        return error;
    }
    char *volumes = file_read_text(path.text, text, sizeof(text)) >= 0 ? strstr(text, "\tlogical_volumes {") : NULL;
    if (volumes != NULL) {
        memcpy(volumes, "}\n", sizeof("}\n"));
    }
    return volumes != NULL && file_replace(path.text, text, strlen(text), 0600, FILE_UNTIL_REBOOT) == 0
               ? LVM(pool, err, "vgcfgrestore", "-q", "--yes", "--file", path.text, pool->name)
               : error_set(err, -EIO, "cannot rewrite %s: check the free space in /run", path.text);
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

/* Also its free space, which the mirror copies in the same regions as data. */
static int read_device(const char *member, int progress_fd, struct error *err)
{
    alignas(4096) static uint8_t data[READ_BYTES];
    CLEANUP(cleanup_fd) int fd = open(member, O_RDONLY | O_DIRECT | O_CLOEXEC);
    off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1;
    if (size < 0) {
        return error_set(err, -errno, "cannot open %s: %s", member, strerror(errno));
    }
    for (off_t at = 0; at < size; at += READ_BYTES) {
        size_t bytes = size - at < READ_BYTES ? (size_t)(size - at) : READ_BYTES;
        if (file_read_at(fd, data, bytes, (uint64_t)at) != 0) {
            return error_set(err, -EIO, "the device has a bad sector, so no data was moved: " REMEDY);
        }
        const struct storage_name text = name_format("%4u", (unsigned)((at + (off_t)bytes) * READ_SHARE / size));
        (void)file_write_at(progress_fd, text.text, strlen(text.text), 0); /* nothing depends on it */
    }
    return 0;
}

/* With --atomic, there is one mirror for all extents, and an abort leaves all of them on the old device. */
static int move(const void *context)
{
    const struct setup *setup = context;
    return lvm_run(setup->pool,
                   (const char *const[]){"pvmove", "-q", "--atomic", "--interval", "2", setup->member, NULL}, MOVE_MS,
                   NULL, 0, setup->err) != 0;
}

static int watch(const struct setup *setup, struct process_handle *process, struct error *err)
{
    struct mirror_status status;
    while (!process_ended(process)) {
        if (read_mirror(setup->pool, &status) && status.failed) {
            (void)process_wait(process, 1); /* kills pvmove, which would take the bypass for a complete copy */
            bypass_mirror(setup->pool, &status);
            return error_set(
                err, -EIO,
                "a device failed a request, so no data was moved (see dmesg). If it was the old one, " REMEDY);
        }
        (void)usleep(LOOK_US); /* woken early: looked early */
    }
    if (process->result == 0) {
        return 0;
    }
    *err = *setup->err;
    return err->code != 0 ? err->code
                          : error_set(err, DROVER_EWRONGSTATE, "the move was interrupted: repeat the command");
}

int pool_evacuate_run(const struct storage_pool *pool, const char *member, struct error *err)
{
    struct error unused;
    struct process_handle process = {0};
    CLEANUP(cleanup_fd) int lock = open_lock(pool);
    int error = lock >= 0 && flock(lock, LOCK_EX) == 0
                    ? abort_move(pool, err)
                    : error_set(err, -errno, "cannot lock the pool: %s", strerror(errno));
    error = error != 0 ? error : read_device(member, lock, err);
    error = error != 0 ? error : remove_leftovers(pool, err);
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
    error = process_spawn(&(struct process_command){.function = move, .context = &setup}, &process);
    error =
        error != 0 ? error_set(err, error, "cannot start pvmove: %s", err_text(error)) : watch(&setup, &process, err);
    (void)abort_move(pool, &unused); /* else the next move or scan does */
    process_close(&process);
    (void)munmap(setup.err, sizeof(*err)); /* cannot fail */
    return error;
}
