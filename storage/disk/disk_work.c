/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The layers of a disk, from above:
 *
 *   drover-UID          what the VM opens; only while this side is primary
 *   /dev/drbdMINOR      both copies
 *   drover-UID-data     the rest of the volume; its reads go through two more layers (read_gate.h)
 *   drover-UID-meta     its beginning: DRBD's metadata, so that what the guest writes never looks like data of this host's
 *   drover-UID-low      turns errors into waiting, with the layers below it (error_trap.h)
 *   drover/drover-UID   thin volume
 */
#include "storage/disk/disk_work.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/device_map.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/replica/device_sever.h"
#include "base/replica/replicated_device.h"
#include "base/write_through.h"
#include "storage/dead_device.h"
#include "storage/disk/disk_pause.h"
#include "storage/disk/disk_snapshot.h"
#include "storage/disk/error_trap.h"
#include "storage/disk/flush_relay.h"
#include "storage/disk/read_gate.h"
#include "storage/disk/volume_head.h"
#include "storage/drbd/discard_limit.h"
#include "storage/drbd/drbd_control.h"
#include "storage/drbd/drbd_debug.h"
#include "storage/drbd/drbd_metadata.h"
#include "storage/lvm/disk_pool.h"
#include "storage/lvm/pool_crypt.h"
#include "storage/lvm/pool_exchange.h"
#include "storage/pool_forecast.h"
#include "storage/storage_text.h"
#include "storage/tool_run.h"

#define SECTOR 512u
#define META_BYTES DISK_VOLUME_HEAD
#define DISK_MOST  (16ull << 40)
/* Beyond what the VM sees: here the engine may write, to learn that all before is
 * durable. */
#define SPARE_BYTES   DISK_VOLUME_TAIL
#define TOOL_MS       60000u
#define GROW_TRIES    250u
#define DAY_MS        86400000u
#define GROW_PAUSE_US 20000u
#define QUIET_MS      10000u /* for what is under way to end, before a link is ended all the same */
#define QUIET_TRY_MS  2000u  /* as long as DRBD takes to miss a host */
#define DRAIN_MS      15000u /* in one try, because each starts with a full queue again */
#define CLOSING_MS    500u   /* for DRBD to close a lost link by itself */
#define QUIET_LOOK_US 50000u
#define BACKLOG_MAX   1024u /* requests of a verification, one page each: a quarter of the least max-buffers */
#define KEPT_BITS_PART 4u
#define RESYNC_NOTE   ".resync"
#define PEER_OUTDATED ":::::::::1" /* for `drbdmeta set-gi`: only this flag changes */
#define BLIND_BYTES   (64u << 20) /* compared at a time while the pool does not tell what is used */

#define HELPER_PARAMETER "/sys/module/drbd/parameters/usermode_helper"
#define HELPER_NAME      "drbd-helper"
#define ERROR_PREFIX     "/run/drover-error-" /* and "minor-N": an I/O error has detached it, and no command */
#define HELPER_MOST      79u /* of the parameter */
/* Five minutes. An order that waits for the helper holds DRBD's lock, without which a restarted droverd cannot find its disks. */
#define HOLD_DS "3000"

_Static_assert(DISK_MINOR_FIRST == REPLICATED_MINOR_FIRST, "writers recognise DRBD's devices by their minors");

struct names {
    struct storage_name resource; /* and the device that the VM opens */
    struct storage_name volume, low, meta, data;
    uint32_t minor;
};

struct step {
    const struct disk_work *work;
    const struct disk_order *order;
    struct names names;
    struct drbd_control control;
    struct drbd_state state;     /* by read_state() */
    struct error *err;
    char *unreadable; /* as in disk_work_result */
    struct byte_range compared; /* on the disk */
};

static void fill_names(const struct disk_order *order, struct names *names)
{
    *names = (struct names){.resource = name_of_layer(order->uid, ""),
                            .volume = name_of_replica(order->uid),
                            .low = name_of_layer(order->uid, "-low"),
                            .meta = name_of_layer(order->uid, "-meta"),
                            .data = name_of_layer(order->uid, "-data"),
                            .minor = DISK_MINOR_FIRST + order->slot};
}

static int find_volume(const struct step *step, struct device_map_info *ret_device)
{
    const struct storage_pool *pool = step->work->pool;
    return pool->ops->device(pool, step->names.volume.text, ret_device);
}

static int fail(struct step *step, int error, const char *what)
{
    char text[ERROR_TEXT_SIZE / 2];
    drbd_error_text(error, text, sizeof(text));
    return error_set(
        step->err, drbd_refused(error) ? DROVER_EWRONGSTATE : error, "disk %s: %s: %s",
        step->order->name != NULL ? step->order->name : step->order->uid, what, text);
}

static uint64_t drbd_bytes(uint32_t minor)
{
    return device_map_bytes(147, minor);
}

/* ---- the kernel's parts ---- */

int disk_work_read_state(uint32_t minor, struct drbd_state *ret_state)
{
    static char text[1u << 20]; /* this process does nothing else */
    const char *at = text;
    (void)file_read_text("/proc/drbd", text, sizeof(text)); /* else there is no device */
    struct drbd_state state;
    while (drbd_state_next(&at, &state)) {
        if (state.minor == minor) {
            *ret_state = state;
            return 0;
        }
    }
    return -ENOENT;
}

static int read_state(struct step *step)
{
    step->state = (struct drbd_state){0};
    return disk_work_read_state(step->names.minor, &step->state);
}

static int write_text(const char *path, const char *text, mode_t mode)
{
    return file_replace(path, text, strlen(text), mode, FILE_FOR_GOOD);
}

static bool file_is(const char *path, const char *text)
{
    char old[2048];
    return file_read_text(path, old, sizeof(old)) == (ssize_t)strlen(text) && strcmp(old, text) == 0;
}

/* The first disks of a host may be made at once. */
static int write_helper(const char *folder, const char *path, const char *text)
{
    CLEANUP(cleanup_fd) int lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX) != 0) {
        return -errno;
    }
    return file_is(path, text) ? 0 : write_text(path, text, 0700);
}

/*
 * The kernel asks one program about all of its disks. Which copy counts is the cluster's
 * to say, so ours only learns that DRBD shall wait; it lies with the cluster's state,
 * where no upgrade removes it.
 */
static int set_helper(struct step *step)
{
    char path[512], text[2048], now[HELPER_MOST + 2];
    const char *folder = step->work->folder;
    (void)snprintf(path, sizeof(path), "%s/" HELPER_NAME, folder);
    if (strlen(path) > HELPER_MOST) {
        return error_set(step->err, DROVER_ELIMIT,
                         "the path %s is too long for DRBD: choose a shorter state-dir",
                         path);
    }
    (void)snprintf(text, sizeof(text),
                   "#!/bin/sh\n"
                   "# Written by droverd. The kernel's DRBD asks it: HANDLER RESOURCE, "
                   "or HANDLER minor-N.\n"
                   "if [ -e \"%s/$2\" ]; then\n"
                   "    [ \"$1\" = local-io-error ] || exit 0\n"
                   "    hold=" DRBD_HOLD_PREFIX "$2 note=\"%s/$2" DISK_ERROR_NOTE_ENDING "\"\n"
                   "    true >\"$hold\"\n"
                   "    true >\"" ERROR_PREFIX "$2\"\n"
                   "    if grep -qE \"^${2#minor-}: .* ro:[^ ]*Primary.* ds:Failed/(UpToDate|DUnknown)\" /proc/drbd; then\n"
                   "        touch \"$note\" && sync \"$note\" \"${note%%/*}\" ||\n"
                   "            echo \"<3>drover: cannot store $note\" >/dev/kmsg &\n"
                   "    fi\n"
                   "    n=0\n"
                   "    while [ -e \"$hold\" ] && [ $((n += 1)) -le " HOLD_DS " ] &&\n"
                   "        grep -q \"^${2#minor-}: .* ro:Primary/.* ds:Failed/UpToDate\" /proc/drbd; do sleep 0.1; done\n"
                   "    exec rm -f \"$hold\"\n"
                   "fi\n"
                   "case $2 in\n"
                   "drover-*)\n"
                   "    [ \"$1\" = fence-peer ] || exit 0\n"
                   "    [ -e \"%s/$2.alone\" ] && exit 4\n"
                   "    exit 1 ;;\n"
                   "esac\n"
                   "exec /sbin/drbdadm \"$@\"\n",
                   folder, folder, folder);
    int error = file_is(path, text) ? 0 : write_helper(folder, path, text);
    if (error != 0) {
        return error_set(step->err, error, "%s: %s", path, strerror(-error));
    }
    (void)snprintf(now, sizeof(now), "%.*s\n", (int)HELPER_MOST, path);
    if (file_is(HELPER_PARAMETER, now)) {
        return 0;
    }
    error = file_write_text(HELPER_PARAMETER, path);
    return error != 0 ? error_set(step->err, error, "cannot set %s: %s", HELPER_PARAMETER, strerror(-error)) : 0;
}

static int open_drbd(struct step *step)
{
    char version[64] = "";
    struct utsname system;
    if (step->control.socket != NULL) {
        return 0;
    }
    if (access("/proc/drbd", F_OK) != 0) {
        struct error unused;
        (void)tool_run((const char *const[]){"modprobe", "drbd", NULL}, TOOL_MS, NULL, 0,
                       &unused);
    }
    if (file_read_text("/proc/drbd", version, sizeof(version)) <= 0) {
        (void)uname(&system);
        return error_set(
            step->err, DROVER_ENOTFOUND,
            "this kernel (%s) has no drbd module: boot Debian's kernel (package linux-image-amd64)",
            system.release);
    }
    if (!drbd_version_known(version)) {
        version[strcspn(version, "\n(")] = '\0';
        return error_set(
            step->err, DROVER_EVERSION,
            "this host has an unsupported DRBD (%s): cluster disks require version 8.4 from Debian's kernel",
            version);
    }
    int error = drbd_control_open(&step->control);
    if (error != 0) {
        return fail(step, error, "DRBD is not responding");
    }
    return set_helper(step);
}

struct search {
    const char *resource;
    struct drbd_device *found;
};

static bool match(void *owner, const struct drbd_device *device)
{
    struct search *search = owner;
    if (strcmp(device->resource, search->resource) != 0) {
        return true;
    }
    *search->found = *device;
    return false;
}

/* `ret_device` has an empty name where the kernel has none. */
static int find_device(struct step *step, struct drbd_device *ret_device)
{
    struct search search = {.resource = step->names.resource.text, .found = ret_device};
    *ret_device = (struct drbd_device){0};
    int error = open_drbd(step);
    if (error != 0) {
        return error;
    }
    error = drbd_devices(&step->control, match, &search);
    return error != 0 ? fail(step, error, "DRBD is not responding") : 0;
}

/* ---- layers ---- */

static int map_error(struct step *step, const char *name, int error)
{
    return error_set(step->err, error, "disk %s: cannot create the device %s: %s",
                     step->order->name != NULL ? step->order->name : step->order->uid,
                     name, strerror(-error));
}

static void slice_table(const struct device_map_info *below, uint64_t start,
                        uint64_t bytes, char *text, size_t size,
                        struct device_map_table *ret_table)
{
    (void)snprintf(text, size, "%u:%u %" PRIu64, below->major, below->minor,
                   start / SECTOR);
    *ret_table = (struct device_map_table){
        .target = "linear", .parameters = text, .sectors = bytes / SECTOR};
}

/*
 * The lowest layer gets a second path, for its limits alone: see discard_limit.h. No data goes through it before the layer for data is
 * there, and by then that path fails, wherever this process is ended. 1: it has it; 0: copies take more room.
 */
static int borrow_discard_limit(const struct step *step, const struct device_map_info *volume)
{
    char text[160];
    struct discard_lender lender;
    uint64_t bytes = device_map_bytes(volume->major, volume->minor);
    if (discard_lender_open(bytes, &lender) != 0) {
        return 0;
    }
    (void)snprintf(text, sizeof(text),
                   "3 queue_if_no_path queue_mode bio 0 2 1 round-robin 0 1 1 %u:%u 1 round-robin 0 1 1 %u:%u 1",
                   volume->major, volume->minor, lender.major, lender.minor);
    const struct device_map_table table = {.target = "multipath", .parameters = text, .sectors = bytes / SECTOR};
    bool has = device_map_change(step->names.low.text, &table, false) == 0;
    int error = discard_lender_close(&lender);
    return error != 0 ? error : has;
}

static int create_data(const struct step *step, const struct device_map_info *low, struct device_map_info *ret_data)
{
    char text[ERROR_TRAP_TABLE_SIZE];
    const struct device_map_table table = read_gate_data_table(step->order->uid, low, META_BYTES, text);
    return device_map_create(step->names.data.text, name_format("DROVER-DATA-%s", step->order->uid).text, &table, ret_data);
}

/* A replica without a gate is safer than none. `drover node check` reports it. */
static int create_gated_data(const struct step *step, const struct device_map_info *low, struct device_map_info *ret_data)
{
    if (step->order->traps && read_gate_put(step->order->uid, step->names.minor, low) == 0 && create_data(step, low, ret_data) == 0) {
        return 0;
    }
    int error = read_gate_remove(step->order->uid);
    return error != 0 ? error : create_data(step, low, ret_data);
}

static int make_data(struct step *step, const struct device_map_info *volume, const struct device_map_info *low,
                     struct device_map_info *ret_data)
{
    char text[128];
    bool is_new = device_map_info(step->names.data.text, ret_data) != 0 || !ret_data->active;
    if (!is_new && ret_data->open_count == 0 && step->order->traps && !read_gate_exists(step->order->uid)) {
        is_new = device_map_remove(step->names.data.text) == 0; /* it dates from a lower cluster level, or from a replica move */
    }
    int borrowed = is_new && discard_limit_is_lacking(volume) ? borrow_discard_limit(step, volume) : 0;
    int error = borrowed < 0 ? borrowed : is_new ? create_gated_data(step, low, ret_data) : create_data(step, low, ret_data);
    if (borrowed != 0) {
        const struct device_map_table table = error_trap_low_table(volume, text);
        int returned = device_map_change(step->names.low.text, &table, false);
        error = error != 0 ? error : returned;
    }
    return error != 0 ? map_error(step, step->names.data.text, error) : 0;
}

static int lock_low(const struct step *step)
{
    return disk_pause_lock_low(step->work->folder, step->order->uid, disk_pause_now_ms() + TOOL_MS);
}

/* dm-multipath refuses messages while a repair holds it. */
static int set_queueing(const struct step *step, bool queues)
{
    CLEANUP(cleanup_fd) int lock = lock_low(step);
    (void)lock; /* without it, the message may still arrive */
    read_gate_set(step->order->uid, queues);
    return device_map_message(step->names.low.text, queues ? "queue_if_no_path" : "fail_if_no_path");
}

/* With lock_low(). `linked_minor`: the replica has a link, or is about to. 0 keeps DISK_TRAP_NOTE_ENDING as the last link left it. */
static int put_traps(const struct disk_work *work, const char *uid, uint32_t linked_minor, unsigned traps)
{
    struct device_map_info volume;
    struct drbd_state state;
    if (traps == DISK_TRAP_ALL && (disk_work_read_state(linked_minor, &state) != 0 || state.link == DRBD_LINK_ALONE ||
                                   state.disk <= DRBD_DISK_INCONSISTENT)) {
        return -EBUSY; /* DRBD has moved on since droverd chose them */
    }
    int note_error = linked_minor != 0 && traps != DISK_TRAP_ALL ? error_trap_note(work->folder, linked_minor, false) : 0;
    bool active = work->pool->ops->device(work->pool, name_of_replica(uid).text, &volume) == 0;
    int error = active ? error_trap_set(work->folder, uid, &volume, traps) : 0;
    bool complete = active && error == 0 && traps == DISK_TRAP_ALL && disk_work_read_state(linked_minor, &state) == 0 &&
                    state.disk > DRBD_DISK_INCONSISTENT; /* no earlier error has detached it */
    return complete ? error_trap_note(work->folder, linked_minor, true) : error != 0 ? error : note_error;
}

static int set_traps(const struct disk_work *work, const char *uid, uint32_t linked_minor, unsigned traps, uint32_t lock_ms)
{
    CLEANUP(cleanup_fd) int lock = disk_pause_lock_low(work->folder, uid, disk_pause_now_ms() + lock_ms);
    if (lock < 0 && linked_minor != 0 && traps != DISK_TRAP_ALL) {
        (void)error_trap_note(work->folder, linked_minor, false); /* the link is set up anyway; droverd repeats both */
    }
    return lock < 0 ? lock : put_traps(work, uid, linked_minor, traps);
}

static int make_layers(struct step *step, struct device_map_info *ret_meta,
                       struct device_map_info *ret_data)
{
    const struct storage_pool *pool = step->work->pool;
    char text[128], uuid[64];
    const char *uid = step->order->uid;
    struct device_map_info volume, low;
    struct device_map_table table;
    if (find_volume(step, &volume) != 0) {
        int error = pool->ops->activate(pool, step->names.volume.text, true, step->err);
        error = error != 0 ? error : find_volume(step, &volume);
        if (error != 0) {
            return error_set(step->err, DROVER_ENOTFOUND,
                             "the volume of disk %s is missing on this host",
                             step->order->name != NULL ? step->order->name : uid);
        }
    }
    table = error_trap_low_table(&volume, text);
    (void)snprintf(uuid, sizeof(uuid), "DROVER-LOW-%s", uid);
    CLEANUP(cleanup_fd) int lock = lock_low(step);
    int error = lock < 0 ? lock : device_map_create(step->names.low.text, uuid, &table, &low);
    if (error != 0) {
        return map_error(step, step->names.low.text, error);
    }
    /* Nothing could end an order that waits for a drive which only rejects writes. connect_it() turns queueing on again. */
    (void)device_map_message(step->names.low.text, step->order->expendable ? "fail_if_no_path" : "queue_if_no_path");
    read_gate_set(uid, !step->order->expendable);
    slice_table(&low, 0, META_BYTES, text, sizeof(text), &table);
    (void)snprintf(uuid, sizeof(uuid), "DROVER-META-%s", uid);
    error = device_map_create(step->names.meta.text, uuid, &table, ret_meta);
    return error != 0 ? map_error(step, step->names.meta.text, error) : make_data(step, &volume, &low, ret_data);
}

/* The device that the VM opens. */
static int open_top(struct step *step)
{
    char text[64], uuid[64];
    struct device_map_info top, below = {.major = 147, .minor = step->names.minor};
    struct device_map_table table;
    uint64_t most = drbd_bytes(step->names.minor), wanted = step->order->size_bytes;
    if (most <= SPARE_BYTES) {
        return error_set(step->err, -EIO, "disk %s has no size yet", step->order->uid);
    }
    most -= SPARE_BYTES;
    slice_table(&below, 0, wanted != 0 && wanted < most ? wanted : most, text,
                sizeof(text), &table);
    (void)snprintf(uuid, sizeof(uuid), "DROVER-%s", step->order->uid);
    int error = device_sever_finish(step->names.resource.text); /* of an interrupted demotion */
    error = error != 0 ? error : device_map_create(step->names.resource.text, uuid, &table, &top);
    return error != 0 ? map_error(step, step->names.resource.text, error) : 0;
}

/* ---- orders ---- */

static void note_path(const struct step *step, const char *ending, char *path,
                      size_t size)
{
    (void)snprintf(path, size, "%s/%s%s", step->work->folder, step->names.resource.text,
                   ending);
}

/* `option`: NULL for none. */
static int run_metadata(struct step *step, unsigned device, const char *command, const char *option)
{
    char minor[16], path[32];
    (void)snprintf(minor, sizeof(minor), "%" PRIu32, step->names.minor);
    (void)snprintf(path, sizeof(path), "/dev/dm-%u", device);
    /* Until it has met a peer, DRBD would split all requests into 4 KiB. Every peer takes 1 MiB. */
    const char *limit = strcmp(command, "create-md") == 0 ? "--peer-max-bio-size=1048576" : NULL;
    return tool_run((const char *const[]){"drbdmeta", "--force", minor, "v08", path,
                                          "flex-external", command, option, limit, NULL},
                    TOOL_MS, NULL, 0, step->err);
}

static int detach(struct step *step);

static bool match_minor(void *owner, const struct drbd_device *device)
{
    struct drbd_device *found = owner; /* with the minor and the resource that are asked for */
    if (device->minor != found->minor || strcmp(device->resource, found->resource) == 0) {
        return true;
    }
    *found = *device;
    return false;
}

/*
 * Devices have numbers of their cluster's. One that a former cluster of this host has left behind makes room, if nobody uses it; its
 * volume stays.
 */
static int free_minor(struct step *step)
{
    struct drbd_device found = {.minor = step->names.minor};
    (void)snprintf(found.resource, sizeof(found.resource), "%.39s", step->names.resource.text);
    int error = drbd_devices(&step->control, match_minor, &found);
    if (error != 0 || strcmp(found.resource, step->names.resource.text) == 0) {
        return error != 0 ? fail(step, error, "DRBD is not responding") : 0;
    }
    if (strncmp(found.resource, "drover-", 7) != 0) {
        return error_set(step->err, DROVER_EINUSE, "/dev/drbd%" PRIu32 " is in use, by the resource '%s'", found.minor, found.resource);
    }
    struct disk_order order = {.kind = DISK_ORDER_DETACH, .uid = found.resource + 7, .slot = step->order->slot, .alone = true};
    struct step former = {.work = step->work, .order = &order, .control = step->control, .err = step->err};
    fill_names(&order, &former.names);
    error = detach(&former);
    step->control = former.control;
    return error;
}

/* Through the layers, a bad sector in the metadata would make DRBD wait for good, and with it the orders for all disks. */
static int repair_head(struct step *step, const struct drbd_metadata_facts *facts)
{
    const struct volume_head head = {step->work->pool, step->work->folder, step->order->uid, .locked = true};
    CLEANUP(cleanup_fd) int lock = lock_low(step);
    int error = lock < 0 ? lock : volume_head_rebuild(&head, facts);
    return error != 0 ? fail(step, -EIO, "this host's storage returns errors") : 0;
}

static int make(struct step *step)
{
    const struct storage_pool *pool = step->work->pool;
    char half_made[512];
    struct device_map_info volume, meta = {0}, data = {0};
    uint64_t size = step->order->size_bytes;
    if (size == 0 || size > DISK_MOST) {
        return error_set(step->err, DROVER_EBADINPUT, "a disk must have 1 MiB to 16 TiB");
    }
    int error = open_drbd(step);
    error = error != 0 ? error : disk_pool_ensure(step->work, step->err);
    if (error != 0) {
        return error;
    }
    disk_pool_queue_when_full();
    note_path(step, ".half-made", half_made, sizeof(half_made));
    if (find_volume(step, &volume) != 0) {
        if (access(half_made, F_OK) == 0) { /* an lvcreate that was killed may have left a volume that the pool does not know */
            struct error unused;
            (void)pool->ops->remove(pool, step->names.volume.text, "", &unused);
        }
        error = write_text(half_made, "", 0600);
        error = error != 0
                    ? error_set(step->err, error, "%s: %s", half_made, strerror(-error))
                : step->order->made_from != NULL && step->order->made_from[0] != '\0'
                    ? pool->ops->clone(pool, step->names.volume.text, name_format("snap-%s", step->order->made_from).text,
                                       SNAPSHOT_USE_RECOVERY, step->err)
                    : pool->ops->create(pool, step->names.volume.text, volume_bytes_for_disk(size), step->err);
        if (error != 0) {
            return error;
        }
    }
    if (access(half_made, F_OK) != 0) {
        return 0;
    }
    error = free_minor(step);
    error = error != 0 ? error : make_layers(step, &meta, &data);
    error = error != 0 ? error : repair_head(step, &(struct drbd_metadata_facts){0}); /* a clone shares its origin's sectors */
    if (error == 0) {
        (void)set_queueing(step, false); /* there is no data to protect, and no time limit ends a tool whose write is queued */
        error = run_metadata(step, meta.minor, "create-md", "--initialize-bitmap=skip"); /* 512 MiB of zeros */
        (void)set_queueing(step, !step->order->expendable);
    }
    if (error == 0 && unlink(half_made) != 0) {
        error = -errno;
    }
    return error != 0 ? error : file_sync_folder(step->work->folder);
}

static void read_boot(char *boot, size_t size)
{
    (void)file_read_text("/proc/sys/kernel/random/boot_id", boot, size); /* else it is empty */
}

/*
 * What can't be read from the volume itself must not be tried through the layers: there it would wait for good, and with it all orders to
 * DRBD. Its beginning was written when it was made.
 */
static int read_volume(const struct storage_pool *pool, const char *uid)
{
    void *block = NULL;
    CLEANUP(cleanup_fd) int fd = pool->ops->open(pool, name_of_replica(uid).text, O_RDONLY | O_DIRECT);
    if (fd < 0 || posix_memalign(&block, 4096, 4096) != 0) {
        return fd < 0 ? fd : -ENOMEM;
    }
    ssize_t got = pread(fd, block, 4096, 0);
    int error = got == 4096 ? 0 : got < 0 ? -errno : -EIO;
    free(block);
    return error;
}

/* DRBD resumes by itself once it has data again. An order to resume could meet the next detach, and make all requests fail. */
static void await_resumption(struct step *step)
{
    uint64_t until_ms = disk_pause_now_ms() + QUIET_TRY_MS;
    while (read_state(step) == 0 && step->state.suspended && step->state.disk > DRBD_DISK_FAILED &&
           disk_pause_now_ms() < until_ms) {
        (void)usleep(QUIET_LOOK_US); /* woken early: looked early */
    }
}

/* The gate keeps the replica attached meanwhile. A resume without it would fail the guest's requests. */
static bool may_end_writes(const struct step *step)
{
    const struct drbd_state *state = &step->state;
    return drbd_state_strands_writes(state) && state->disk == DRBD_DISK_UP_TO_DATE &&
           (!state->suspended || (state->closing && step->order->alone)) && read_gate_exists(step->order->uid);
}

/* A resume ends the writes that wait for a lost peer. It would first wait for them, unless DRBD is suspended. */
static int end_stranded_writes(struct step *step)
{
    uint64_t until_ms = disk_pause_now_ms() + CLOSING_MS;
    while (read_state(step) == 0 && may_end_writes(step)) {
        if (!step->state.closing || disk_pause_now_ms() >= until_ms) {
            int error = drbd_suspend(&step->control, step->names.minor);
            return error != 0 ? error : drbd_resume(&step->control, step->names.minor);
        }
        (void)usleep(QUIET_LOOK_US); /* woken early: looked early */
    }
    return 0;
}

/*
 * A resync target confirms blocks that are only in its cache, and both sides then clear their bits (e_end_resync_block()
 * in the kernel). DRBD flushes them when the resync ends. So a note has the boot in which this side was last connected as a
 * target, and a replica that is still inconsistent in another boot gets a full resync.
 */
static int note_resync(const struct step *step)
{
    char note[512], boot[64];
    note_path(step, RESYNC_NOTE, note, sizeof(note));
    read_boot(boot, sizeof(boot));
    return file_is(note, boot) ? 0 : write_text(note, boot, 0600);
}

/*
 * Connected replicas find out by themselves which one is stale. Until they have, the kernel turns a request for Outdated into
 * UpToDate, so that the stale replica would be read, and overwrite its peer.
 */
static void outdate_unless_connected(struct step *step)
{
    uint64_t until_ms = disk_pause_now_ms() + QUIET_TRY_MS;
    while (read_state(step) == 0 && step->state.disk == DRBD_DISK_BUSY && disk_pause_now_ms() < until_ms) {
        (void)usleep(QUIET_LOOK_US); /* woken early: looked early */
    }
    if (step->state.link != DRBD_LINK_CONNECTED && step->state.disk >= DRBD_DISK_CONSISTENT) {
        (void)drbd_outdate(&step->control, step->names.minor); /* if it has connected meanwhile, that has decided */
    }
}

/* The log knows whether the replica is whole. DRBD gives a running guest only the generation that it has seen. */
static int prepare_head(struct step *step, bool was_given_up)
{
    char generation[32] = "";
    if (step->state.disk >= DRBD_DISK_FAILED) {
        return 0; /* DRBD still writes there */
    }
    bool whole = !step->order->half_filled && (!was_given_up || step->order->alone);
    if (whole && step->state.primary) {
        drbd_debug_read(step->order->uid, "volumes/0/ed_gen_id", generation, sizeof(generation));
    }
    bool unknown = step->state.primary && generation[0] == '\0' && step->state.peer_disk != DRBD_DISK_UP_TO_DATE;
    return repair_head(step, unknown ? NULL : &(struct drbd_metadata_facts){strtoull(generation, NULL, 16), whole});
}

static bool is_live(struct step *step)
{
    return read_state(step) == 0 && step->state.link == DRBD_LINK_CONNECTED && !step->state.suspended;
}

/* True: nothing is under way, and new requests wait until the device is resumed. */
static bool make_quiet(struct step *step, uint64_t until_ms, uint32_t try_ms)
{
    int error = -EINTR;
    while (error == -EINTR && is_live(step) && disk_pause_now_ms() < until_ms) {
        disk_pause_limit(try_ms);
        error = device_map_suspend(step->names.resource.text);
        disk_pause_unlimit();
    }
    return error == 0;
}

static struct storage_name error_mark(const struct step *step, const char *ending)
{
    return name_format(ERROR_PREFIX "minor-%" PRIu32 "%s", step->names.minor, ending);
}

/*
 * The kernel waits for all requests before it attaches, and blocks the commands for all disks meanwhile (drbd_adm_attach()). If the
 * peer fails then, its requests never end. So they end here first, where a signal ends the wait.
 */
static int attach_drbd(struct step *step, const char *data, const char *metadata, const struct drbd_disk_settings *settings)
{
    const char *top = step->names.resource.text;
    struct device_map_info unused;
    bool pauses = is_live(step) && step->state.primary && device_map_info(top, &unused) == 0;
    bool lost_peer = step->state.primary && step->state.suspended && step->order->half_filled && !step->order->alone;
    if (lost_peer || (pauses && !make_quiet(step, disk_pause_now_ms() + DRAIN_MS, DRAIN_MS))) {
        return -EAGAIN;
    }
    int error = drbd_attach(&step->control, top, step->names.minor, data, metadata, settings);
    int resumed = pauses ? device_map_resume(top) : 0;
    return error != 0 ? error : resumed;
}

/* Until the detach has ended, DRBD's helper may not have left the mark that starts the repair. A primary's waits for droverd. */
static void await_helper(struct step *step)
{
    uint64_t until_ms = disk_pause_now_ms() + QUIET_TRY_MS;
    while (read_state(step) == 0 && step->state.disk == DRBD_DISK_FAILED && !step->state.primary && disk_pause_now_ms() < until_ms) {
        (void)usleep(QUIET_LOOK_US); /* woken early: looked early */
    }
}

/*
 * DRBD gives up a disk that fails, and calls it consistent when it comes back, though it
 * has missed what was written since. The note has the boot in which it was attached last:
 * `detach` removes it.
 */
static int attach(struct step *step)
{
    const struct storage_pool *pool = step->work->pool;
    char data_path[32], meta_path[32], note[512], boot[64];
    struct device_map_info volume, meta = {0}, data = {0};
    (void)snprintf(note, sizeof(note), "%s/" DISK_ATTACH_NOTE "%" PRIu32, step->work->folder, step->names.minor);
    read_boot(boot, sizeof(boot));
    int error = open_drbd(step);
    await_helper(step);
    bool has_device = read_state(step) == 0;
    bool was_given_up = has_device && step->state.disk <= DRBD_DISK_FAILED && file_is(note, boot);
    bool active = find_volume(step, &volume) == 0;
    error = error != 0 || !active ? error : prepare_head(step, was_given_up);
    if (error == 0 && active && read_volume(pool, step->order->uid) != 0) {
        return fail(step, -EIO, "this host's storage returns errors");
    }
    error = error != 0 ? error : make_layers(step, &meta, &data);
    error = error != 0 || active ? error : prepare_head(step, was_given_up);
    if (error != 0) {
        return error;
    }
    bool trapped = error_trap_exists(step->order->uid) && step->state.disk <= DRBD_DISK_FAILED;
    uint32_t linked_minor = step->state.link != DRBD_LINK_ALONE ? step->names.minor : 0;
    error = trapped ? set_traps(step->work, step->order->uid, linked_minor, 0, TOOL_MS) : 0; /* an error must end this order */
    if (error != 0) {
        return fail(step, error, "cannot use its replica");
    }
    disk_pool_queue_when_full();
    discard_limit_set(&data);
    (void)snprintf(data_path, sizeof(data_path), "/dev/dm-%u", data.minor);
    (void)snprintf(meta_path, sizeof(meta_path), "/dev/dm-%u", meta.minor);
    const struct drbd_disk_settings settings = {.pace = step->work->pace, .chunk_bytes = pool->ops->chunk_bytes(pool)};
    bool resumes = was_given_up && step->order->alone && step->state.primary;
    if (resumes) { /* else DRBD doubts the only replica, and fails every request of the guest */
        error = run_metadata(step, meta.minor, "apply-al", NULL);
        error = error != 0 ? error : run_metadata(step, meta.minor, "set-gi", PEER_OUTDATED);
        if (error != 0) {
            return error;
        }
    }
    if (access(note, F_OK) != 0) {
        (void)write_text(note, "", 0600); /* the helper needs it, even if this process is killed after the attach */
    }
    error = was_given_up && step->state.primary && !resumes ? note_resync(step) : 0; /* DRBD starts this resync itself */
    error = error != 0 ? error : drbd_make(&step->control, step->names.resource.text, step->names.minor);
    const struct storage_name mark = error_mark(step, ""), taken = error_mark(step, ".taken");
    (void)rename(mark.text, taken.text); /* most have none; the attach may cause the next one */
    if (error == 0) {
        error = attach_drbd(step, data_path, meta_path, &settings);
    }
    if (error == DRBD_NEEDS_RECOVERY) {
        error = run_metadata(step, meta.minor, "apply-al", NULL);
        if (error != 0) {
            return error;
        }
        error = attach_drbd(step, data_path, meta_path, &settings);
    }
    if (error == DRBD_HAS_DISK) {
        return 0;
    }
    if (error == 0 && trapped && step->state.link != DRBD_LINK_ALONE) {
        (void)set_traps(step->work, step->order->uid, linked_minor, DISK_TRAP_WRITES, TOOL_MS); /* droverd repeats it */
    }
    if (error == 0 && resumes) {
        await_resumption(step);
        error = end_stranded_writes(step);
    }
    if (error == 0 && was_given_up) {
        if (unlink(taken.text) == 0) {
            dead_device_suspect(pool, step->unreadable, POOL_DEVICES_SIZE);
        }
        if (!step->order->alone) {
            outdate_unless_connected(step);
        }
    }
    error = error != 0 ? error : write_text(note, boot, 0600);
    return error != 0 ? fail(step, error, "cannot use its replica") : 0;
}

static bool has_booted_since_resync(const struct step *step)
{
    char note[512], boot[64];
    note_path(step, RESYNC_NOTE, note, sizeof(note));
    read_boot(boot, sizeof(boot));
    return access(note, F_OK) == 0 && !file_is(note, boot);
}

/*
 * Which side is filled is what the two sides remember, unless one of them is incomplete:
 * then it is that one, by what is noted as different. DRBD has no order for this that
 * keeps these notes.
 */
static int mark_incomplete(struct step *step)
{
    char path[32], minor[16], said[256] = "", marks[DRBD_MARKS_SIZE];
    struct device_map_info meta = {0}, data = {0};
    if (read_state(step) == 0 && step->order->only_inconsistent && step->state.disk > DRBD_DISK_INCONSISTENT) {
        return -EAGAIN;
    }
    bool booted = has_booted_since_resync(step);
    bool forget = step->order->forget || (booted && step->state.disk == DRBD_DISK_INCONSISTENT);
    if (step->state.disk < DRBD_DISK_INCONSISTENT) {
        return booted ? -ENODEV : 0; /* the note stays until the replica is attached */
    }
    if (step->state.disk == DRBD_DISK_INCONSISTENT && !forget) {
        return 0;
    }
    int error = make_layers(step, &meta, &data);
    error = error != 0 ? error : set_traps(step->work, step->order->uid, step->names.minor, 0, TOOL_MS); /* as in attach() */
    error = error != 0 ? error : drbd_detach(&step->control, step->names.minor, false);
    if (error != 0) {
        return fail(step, error, "cannot detach it");
    }
    error = repair_head(step, &(struct drbd_metadata_facts){0});
    if (error != 0) {
        return error;
    }
    (void)snprintf(minor, sizeof(minor), "%" PRIu32, step->names.minor);
    (void)snprintf(path, sizeof(path), "/dev/dm-%u", meta.minor);
    const char *arguments[] = {"drbdmeta",      "--force", minor, "v08", path,
                               "flex-external", "get-gi",  NULL,  NULL};
    error = tool_run(arguments, TOOL_MS, said, sizeof(said), step->err);
    if (error == 0 && !drbd_marks_incomplete(said, marks)) {
        error = error_set(step->err, -EIO, "unexpected drbdmeta output for the generation identifiers: '%.60s'", said);
    }
    if (error == 0) {
        arguments[6] = "set-gi";
        arguments[7] = forget ? DRBD_MARKS_NEW : marks;
        error = tool_run(arguments, TOOL_MS, NULL, 0, step->err);
    }
    return error != 0 ? error : attach(step);
}

static bool same_address(const struct drbd_address *a, const struct drbd_address *b)
{
    return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

/*
 * DRBD holds writes back from the moment that the side that writes loses its link. A flush that its own disk answers meanwhile is never
 * passed on: it is in none of the lists that resuming goes through (drbd_send_and_submit() and mod_rq_state() in the kernel), and the guest
 * waits for ever. So that side ends a live link with nothing under way, and the other one, if it `yields`, lets it go first.
 */
static int end_link(struct step *step, const struct drbd_device *device, bool yields)
{
    uint64_t until_ms = disk_pause_now_ms() + QUIET_MS;
    while (yields && is_live(step) && !step->state.primary && step->state.peer_primary && disk_pause_now_ms() < until_ms) {
        (void)usleep(QUIET_LOOK_US); /* woken early: looked early */
    }
    bool writes = is_live(step) && step->state.primary, has_lock = step->order->kind != DISK_ORDER_DISCONNECT;
    CLEANUP(cleanup_fd)
    int lock = writes && !has_lock ? disk_pause_lock(step->work->folder, step->order->uid, disk_pause_now_ms() + QUIET_TRY_MS) : -1;
    const char *top = step->names.resource.text;
    bool pauses = writes && (has_lock || lock >= 0);
    bool stands = pauses && !read_gate_holds(step->order->uid) && make_quiet(step, until_ms, QUIET_TRY_MS);
    struct process_handle pause = {0};
    if (pauses && !stands && is_live(step) && read_gate_holds(step->order->uid)) { /* the gate waits for the end of this link */
        (void)disk_pause_writes(top, disk_pause_now_ms() + QUIET_TRY_MS, &pause); /* else it ends all the same */
    }
    (void)end_stranded_writes(step); /* else the next attach does */
    int error = drbd_disconnect(&step->control, device, true);
    int resumed = stands ? device_map_resume(top) : disk_pause_end_writes(top, &pause);
    return error != 0 ? error : resumed;
}

static int connect_it(struct step *step)
{
    const struct disk_order *order = step->order;
    const struct drbd_link_settings settings = {.secret = order->secret,
                                                .pair_index = order->pair_index,
                                                .two_writers = order->two_writers,
                                                .patient = order->patient,
                                                .checksums = order->checksums || has_booted_since_resync(step),
                                                .discard = order->discard};
    struct drbd_address own, peer;
    struct drbd_device device;
    uint16_t port = (uint16_t)(DISK_PORT_FIRST + order->slot);
    if (drbd_address_read(order->own_address, port, &own) != 0 ||
        drbd_address_read(order->peer_address, port, &peer) != 0) {
        return error_set(step->err, DROVER_EBADINPUT, "invalid IP address: '%s', '%s'",
                         order->own_address != NULL ? order->own_address : "",
                         order->peer_address != NULL ? order->peer_address : "");
    }
    int error = find_device(step, &device);
    if (error != 0) {
        return error;
    }
    (void)read_state(step);
    bool linked = device.own.size > 0, live = step->state.link == DRBD_LINK_CONNECTED;
    bool new_generation = order->leads && !device.written_alone && !live;
    error = order->discard && live ? note_resync(step) : 0; /* a new disk's link may be older than its resync */
    if (error != 0) {
        return fail(step, error, "cannot connect it");
    }
    if (linked && same_address(&own, &device.own) && same_address(&peer, &device.peer) &&
        device.pair_index == order->pair_index && (live || (!order->discard && !new_generation))) {
        error = device.two_writers == order->two_writers && device.patient == order->patient && !device.old_options
                    ? 0
                    : drbd_change_link(&step->control, &device, &settings);
        return error != 0 ? fail(step, error, "cannot reconfigure its replication link") : 0;
    }
    error = linked ? end_link(step, &device, true) : 0;
    if (error == 0 && order->discard && !live) {
        error = mark_incomplete(step);
        error = error != 0 ? error : note_resync(step);
    }
    if (error == 0 && new_generation) {
        error = drbd_new_generation(&step->control, step->names.minor, false);
    }
    if (error == 0 && order->traps) { /* two replicas without it are safer than one; droverd repeats it, and reports a failure */
        (void)set_traps(step->work, order->uid, step->names.minor, DISK_TRAP_WRITES, TOOL_MS);
    }
    error = error != 0 ? error : set_queueing(step, true); /* the end of an interrupted resync has turned it off */
    error = error != 0 ? error
                       : drbd_connect(&step->control, step->names.resource.text, &own, &peer,
                                      &settings);
    return error != 0 ? fail(step, error, "cannot connect it") : 0;
}

/*
 * A verification's reads fill max-buffers while a drive holds them, and after an error they are freed only once DRBD's helper has ended.
 * If either host ends the link meanwhile, the receiver crashes: drbd_drain_block() in the kernel uses the page that it did not get.
 * The verification's source never has that many pending at its peer, but can exceed BACKLOG_MAX without any error.
 */
static bool has_backlog(const struct drbd_state *state, const struct disk_order *order)
{
    bool here = state->unanswered > BACKLOG_MAX && (order->expendable || state->disk <= DRBD_DISK_FAILED);
    bool there = state->pending > BACKLOG_MAX && (state->verify_target || state->peer_disk == DRBD_DISK_FAILED);
    return state->link == DRBD_LINK_CONNECTED && (here || (there && !order->peer_fenced));
}

static void await_backlog(struct step *step)
{
    uint64_t until_ms = disk_pause_now_ms() + QUIET_MS;
    while (read_state(step) == 0 && has_backlog(&step->state, step->order) && disk_pause_now_ms() < until_ms) {
        (void)usleep(QUIET_LOOK_US); /* woken early: looked early */
    }
}

/*
 * DRBD waits for its writes to this host's storage before it lets go, and takes no order for any disk meanwhile. What waits for a device
 * that has failed comes to an end so: this copy is filled again anyway.
 */
static void let_writes_fail(struct step *step)
{
    if (step->order->expendable) {
        (void)set_queueing(step, false); /* not there: nothing waits */
    }
    await_backlog(step);
}

/* The second new generation moves the last one that the other replica can know into the history, for which DRBD has no bitmap. */
static int void_bitmap(struct step *step)
{
    int error = drbd_new_generation(&step->control, step->names.minor, false);
    error = error != 0 ? error : drbd_new_generation(&step->control, step->names.minor, false);
    return error != 0 ? fail(step, error, "cannot prepare a full resync") : 0;
}

static int disconnect(struct step *step)
{
    struct drbd_device device;
    let_writes_fail(step);
    int error = find_device(step, &device);
    if (error != 0 || device.own.size == 0) {
        return error;
    }
    if (!step->order->expendable && !is_live(step) && error_trap_exists(step->order->uid)) {
        /* DRBD waits for a verification's read. droverd repeats it. */
        (void)set_traps(step->work, step->order->uid, 0, DISK_TRAP_WRITES, QUIET_TRY_MS);
    }
    error = end_link(step, &device, step->order->expendable); /* a copy that counts may be needed for a VM at once */
    return error != 0 ? fail(step, error, "cannot disconnect it") : 0;
}

/* DRBD asks whether the other copy counts. `alone`: the cluster has said that it does not; a file that says so may be left from a droverd
 * that was killed. */
static int become_primary(struct step *step, bool alone, bool force)
{
    char path[512];
    note_path(step, ".alone", path, sizeof(path));
    int error = alone ? write_text(path, "", 0600) : unlink(path) != 0 && errno != ENOENT ? -errno : 0;
    error = error != 0 ? error : drbd_primary(&step->control, step->names.minor, force);
    if (alone) {
        (void)unlink(path); /* each promotion writes it anew */
    }
    return error;
}

static int first(struct step *step)
{
    int error = open_drbd(step);
    error = error != 0 ? error : read_state(step);
    if (error != 0) {
        return step->err->code != 0 ? error : fail(step, error, "it is not attached");
    }
    if (step->state.disk == DRBD_DISK_UP_TO_DATE) {
        return 0;
    }
    error = drbd_new_generation(&step->control, step->names.minor, true);
    if (error == 0 && step->order->alone) {
        error = become_primary(step, true, true);
        error = error != 0 ? error : drbd_secondary(&step->control, step->names.minor);
    }
    return error != 0 ? fail(step, error, "cannot mark its initial data as in sync") : 0;
}

static int promote(struct step *step)
{
    int error = open_drbd(step);
    error = error != 0 ? error : read_state(step);
    if (error != 0) {
        return step->err->code != 0 ? error : fail(step, error, "it is not attached");
    }
    if (!step->state.primary) {
        /* By force: it holds for a copy that DRBD believes to be old, and for half a copy only if an operator has
         * chosen it. */
        bool force = step->order->alone && (step->state.disk == DRBD_DISK_OUTDATED ||
                                            (step->order->half_filled && step->state.disk == DRBD_DISK_INCONSISTENT));
        if (step->order->alone && step->state.link != DRBD_LINK_ALONE) {
            error = disconnect(step);
            if (error != 0) {
                return error;
            }
        }
        if (step->order->alone && error_trap_exists(step->order->uid)) {
            error = set_traps(step->work, step->order->uid, 0, 0, TOOL_MS); /* as in attach() */
        }
        error = error != 0 ? error : become_primary(step, step->order->alone, force);
        if (error != 0) {
            return fail(step, error, "cannot activate it on this host");
        }
    }
    return open_top(step);
}

/* Flushes this host's replica below DRBD, where the loss of the peer cannot strand the flush. */
static int flush_own(struct step *step)
{
    char path[sizeof(step->names.low.text) + 16];
    if (read_state(step) == 0 && step->state.disk <= DRBD_DISK_FAILED) {
        return 0;
    }
    (void)snprintf(path, sizeof(path), "/dev/mapper/%s", step->names.low.text);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 || fsync(fd) != 0 ? -errno : 0;
}

/*
 * The peer flushes its disk before it takes a write that began after others had completed (receive_Barrier() in the
 * kernel). So the second of two writes to the spare tail shows that all earlier ones are durable there, whoever wrote them.
 * The peer skips that flush only while all writes have FUA (barrier_flush.h).
 */
static int flush(struct step *step)
{
    static const uint8_t block[4096];
    char path[32];
    uint64_t bytes = drbd_bytes(step->names.minor);
    (void)snprintf(path, sizeof(path), "/dev/drbd%" PRIu32, step->names.minor);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDWR | O_CLOEXEC);
    CLEANUP(write_through_done) struct write_through writer = {0};
    int error = fd < 0 ? -errno : bytes <= SPARE_BYTES ? -EIO : write_through_init(&writer, fd);
    for (unsigned i = 0; error == 0 && i < 2; i++) {
        error = write_through_write(&writer, block, sizeof(block), bytes - sizeof(block));
    }
    error = error != 0 ? error : flush_own(step);
    return error != 0 ? fail(step, error, "cannot flush it") : 0;
}

static int demote(struct step *step)
{
    struct device_map_info top;
    bool held = device_map_info(step->names.resource.text, &top) == 0 && top.open_count > 0;
    if (held && !step->order->forget) {
        return fail(step, DRBD_HELD_OPEN, "it is still in use");
    }
    int error = held ? device_sever_begin(step->names.resource.text) : 0;
    error = error != 0 ? error : device_sever_finish(step->names.resource.text);
    error = error != 0 ? map_error(step, step->names.resource.text, error) : open_drbd(step);
    if (error != 0) {
        return error;
    }
    bool primary = read_state(step) == 0 && step->state.primary;
    error = primary && !step->order->alone ? flush(step) : 0;
    if (error != 0) {
        return error;
    }
    error = device_map_remove(step->names.resource.text);
    if (error != 0) {
        return error == -EBUSY ? fail(step, DRBD_HELD_OPEN, "it is still in use")
                               : map_error(step, step->names.resource.text, error);
    }
    (void)device_map_remove(name_of_layer(step->order->uid, "-live").text); /* below the VM's, if it was being filled from a backup (backup/restore/live.h); most have none */
    error = primary ? drbd_secondary(&step->control, step->names.minor) : 0;
    return error != 0 ? fail(step, error, "it is still in use") : 0;
}

/*
 * The kernel's DRBD takes one order at a time, of all disks, and some wait for all writes that are under way. If the other host has just
 * died, these end only by another order. So they end here first, where nobody else waits, and a signal ends the wait.
 */
static int when_quiet(struct step *step, int (*order)(struct step *step))
{
    const char *top = step->names.resource.text; /* without it nobody writes */
    int error = device_map_suspend(top);
    bool stands = error == 0;
    if (!stands && error != -ENXIO) {
        return error;
    }
    error = order(step);
    int resumed = stands ? device_map_resume(top) : 0;
    return error != 0 ? error : resumed;
}

static int detach_drbd(struct step *step)
{
    return drbd_detach(&step->control, step->names.minor, false);
}

/* Writes that wait for this host's storage end with an error, which DRBD keeps to itself: the other copy has them. */
static int give_up(struct step *step)
{
    int error = open_drbd(step);
    if (error != 0) {
        return error;
    }
    (void)set_queueing(step, false);
    error = when_quiet(step, detach_drbd);
    return error != 0 ? fail(step, error, "cannot abandon its local replica") : 0;
}

static int resume(struct step *step)
{
    int error = open_drbd(step);
    if (error != 0) {
        return error;
    }
    disk_snapshot_mend(step->work->pool, step->work->folder, step->order->uid); /* an order that was killed may have left it standing */
    if (step->order->alone && read_state(step) == 0 && step->state.disk <= DRBD_DISK_FAILED) {
        return fail(step, -EAGAIN, "its only replica must be attached again");
    }
    error = drbd_resume(&step->control, step->names.minor);
    return error != 0 ? fail(step, error, "cannot resume its writes") : flush(step);
}

static int detach(struct step *step)
{
    char note[512];
    const struct storage_name route = name_of_layer(step->order->uid, "-route"), raid = name_of_layer(step->order->uid, "-raid");
    const struct storage_name gate = name_of_layer(step->order->uid, "-gate"), gate_raid = name_of_layer(step->order->uid, "-gateraid");
    const char *const layers[] = {step->names.data.text, gate.text, gate_raid.text, step->names.meta.text,
                                  step->names.low.text, route.text, raid.text};
    struct drbd_device device;
    let_writes_fail(step);
    int error = demote(step);
    error = error != 0 ? error : find_device(step, &device);
    if (error != 0) {
        return error;
    }
    error = device.resource[0] == '\0'
                ? 0
                : drbd_remove(&step->control, step->names.resource.text);
    if (error != 0) {
        return fail(step, error, "cannot detach it");
    }
    (void)snprintf(note, sizeof(note), "%s/" DISK_ATTACH_NOTE "%" PRIu32, step->work->folder, step->names.minor);
    (void)unlink(note); /* only others' devices matter to it */
    (void)unlink(error_mark(step, "").text);
    (void)unlink(error_mark(step, ".taken").text);
    CLEANUP(cleanup_fd) int lock = lock_low(step);
    (void)lock; /* keeps set_traps() from creating a layer anew; without it, the removal of the volume may fail once */
    for (size_t i = 0; i < sizeof(layers) / sizeof(layers[0]); i++) {
        error = device_map_remove(layers[i]);
        if (error != 0) {
            return fail(step, error, name_format("cannot remove the device %s", layers[i]).text);
        }
    }
    error = flush_relay_remove(step->order->uid);
    return error != 0 ? fail(step, error, "cannot remove its loop device") : 0;
}

/* The layers take over the volume's new size; requests wait meanwhile. */
static int grow_layers(struct step *step)
{
    char text[128];
    struct device_map_info volume, low, data;
    struct device_map_table table;
    if (device_map_info(step->names.low.text, &low) != 0 ||
        device_map_info(step->names.data.text, &data) != 0) {
        return 0; /* they are made with it */
    }
    int error = find_volume(step, &volume);
    if (error == 0) {
        CLEANUP(cleanup_fd) int lock = lock_low(step);
        error = lock < 0 ? lock : error_trap_grow(step->order->uid, &volume);
    }
    error = error == 0 && read_gate_exists(step->order->uid) ? read_gate_put(step->order->uid, step->names.minor, &low) : error;
    if (error == 0) {
        table = read_gate_data_table(step->order->uid, &low, META_BYTES, text);
        disk_pause_limit(QUIET_MS); /* a request may wait for a repair, which needs this order's lock */
        error = device_map_change(step->names.data.text, &table, false);
        disk_pause_unlimit();
    }
    return error != 0 ? map_error(step, step->names.data.text, error) : 0;
}

static int grow_drbd(struct step *step)
{
    return drbd_grow(&step->control, step->names.minor, step->order->kind == DISK_ORDER_GROW && step->order->alone);
}

static int grow(struct step *step)
{
    const struct storage_pool *pool = step->work->pool;
    char text[64];
    uint64_t wanted = step->order->size_bytes;
    struct device_map_info volume, top,
        below = {.major = 147, .minor = step->names.minor};
    struct device_map_table table;
    int error = find_volume(step, &volume);
    if (error != 0) {
        return fail(step, error, "its volume is missing on this host");
    }
    if (device_map_bytes(volume.major, volume.minor) < volume_bytes_for_disk(wanted)) {
        error = pool->ops->grow(pool, step->names.volume.text, volume_bytes_for_disk(wanted), step->err);
    }
    error = error != 0 ? error : grow_layers(step);
    if (error != 0 || access("/proc/drbd", F_OK) != 0 || read_state(step) != 0 ||
        !step->state.primary) {
        return error;
    }
    error = open_drbd(step);
    if (error == 0 && drbd_bytes(step->names.minor) < wanted + SPARE_BYTES) {
        error = when_quiet(step, grow_drbd);
        error = error != 0 ? fail(step, error, "cannot resize it now") : 0;
        /* The other side tells its size, and both take it over. */
        for (unsigned i = 0; error == 0 && i < GROW_TRIES &&
                             drbd_bytes(step->names.minor) < wanted + SPARE_BYTES;
             i++) {
            (void)usleep(GROW_PAUSE_US); /* woken early: tried early */
        }
    }
    if (error == 0 && drbd_bytes(step->names.minor) < wanted + SPARE_BYTES) {
        return error_set(
            step->err, -EAGAIN, "disk %s is resized as soon as its other replica has been resized",
            step->order->name != NULL ? step->order->name : step->order->uid);
    }
    if (error == 0 && device_map_info(step->names.resource.text, &top) == 0 &&
        device_map_bytes(top.major, top.minor) < wanted) {
        slice_table(&below, 0, wanted, text, sizeof(text), &table);
        error = device_map_change(step->names.resource.text, &table, true);
        error = error != 0 ? map_error(step, step->names.resource.text, error) : 0;
    }
    return error;
}

static int compare_drbd(struct step *step)
{
    uint64_t from = step->compared.begin, end = step->compared.end;
    return drbd_compare(&step->control, step->names.minor, from, end < drbd_bytes(step->names.minor) ? end : 0);
}

static struct byte_range next_to_compare(const struct step *step)
{
    const struct storage_pool *pool = step->work->pool;
    const struct disk_order *order = step->order;
    struct byte_range used = {META_BYTES + order->from_bytes, META_BYTES + order->size_bytes};
    uint32_t id = 0;
    if (order->only_used && pool_can(pool, POOL_CAN_LIST_RANGES) &&
        pool->ops->active_id(pool, step->names.volume.text, &id) == 0 &&
        pool->ops->next_allocated(pool, id, DISK_COMPARE_BYTES, &used) == 0) {
        return (struct byte_range){used.begin - META_BYTES, used.end - META_BYTES};
    }
    return (struct byte_range){order->from_bytes, order->from_bytes + (order->only_used ? BLIND_BYTES : DISK_COMPARE_BYTES)};
}

/*
 * Where it began is noted, for the next run of droverd: "INDEX BYTES".
 */
static int compare(struct step *step)
{
    char note[512], text[48];
    const struct disk_order *order = step->order;
    int error = open_drbd(step);
    if (error != 0) {
        return error;
    }
    /* DRBD refuses a resize during a verification, and the primary would hardly hit the gap between two parts. */
    if (read_state(step) == 0 && step->state.peer_primary && drbd_bytes(step->names.minor) < order->size_bytes + SPARE_BYTES) {
        return error_set(step->err, -EAGAIN, "the verification of disk %s continues once the disk has been resized",
                         order->name != NULL ? order->name : order->uid);
    }
    note_path(step, ".compared", note, sizeof(note));
    (void)snprintf(text, sizeof(text), "%" PRIu64 " %" PRIu64 "\n", order->compare_index,
                   order->from_bytes);
    error = write_text(note, text, 0600);
    step->compared = next_to_compare(step);
    error = error != 0 || step->compared.begin == step->compared.end ? error : when_quiet(step, compare_drbd);
    return error != 0 ? fail(step, error, "cannot verify its replicas") : 0;
}

static int remove_it(struct step *step)
{
    const struct storage_pool *pool = step->work->pool;
    char half_made[512], lock[512], compared[512];
    struct device_map_info volume;
    int error = detach(step);
    if (error == 0 && find_volume(step, &volume) == 0) {
        error = pool->ops->remove(pool, step->names.volume.text, "", step->err);
    }
    note_path(step, ".half-made", half_made, sizeof(half_made));
    if (error == 0) {
        note_path(step, ".lock", lock, sizeof(lock));
        (void)unlink(half_made); /* most have none */
        (void)unlink(lock);
        note_path(step, "-low.lock", lock, sizeof(lock));
        (void)unlink(lock);
        note_path(step, ".compared", compared, sizeof(compared));
        (void)unlink(compared);
        note_path(step, RESYNC_NOTE, lock, sizeof(lock));
        (void)unlink(lock);
        (void)snprintf(lock, sizeof(lock), "%s/" DISK_ATTACH_NOTE "%" PRIu32 DISK_ERROR_NOTE_ENDING, step->work->folder,
                       step->names.minor);
        (void)unlink(lock);
        (void)error_trap_note(step->work->folder, step->names.minor, false); /* else the slot's next link removes it */
        (void)snprintf(lock, sizeof(lock), "%s/" DISK_WORK_SEED_FILE "-%s", step->work->folder, step->order->uid);
        (void)unlink(lock);
    }
    return error;
}

/*
 * An earlier droverd may have left an order behind that is not done yet. One that lets
 * writes go on does not wait for it: that one may hang until then.
 */
static int take_lock(struct step *step, int *ret_lock)
{
    char path[512];
    enum disk_order_kind kind = step->order->kind;
    if (kind == DISK_ORDER_FLUSH || kind == DISK_ORDER_RESUME ||
        kind == DISK_ORDER_DISCONNECT) {
        return 0;
    }
    note_path(step, ".lock", path, sizeof(path));
    *ret_lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (*ret_lock < 0 || flock(*ret_lock, LOCK_EX) != 0) {
        return error_set(step->err, -errno, "%s: %s", path, strerror(errno));
    }
    return 0;
}

/* A resync that was interrupted and flushed can go on after a reboot. On an error the note stays, which is safe. */
static void flush_resync(struct step *step)
{
    char note[512];
    note_path(step, RESYNC_NOTE, note, sizeof(note));
    if (step->order->expendable && access(note, F_OK) == 0 && read_state(step) == 0 &&
        step->state.disk == DRBD_DISK_INCONSISTENT && !has_booted_since_resync(step) && flush_own(step) == 0 &&
        unlink(note) == 0) {
        (void)file_sync_folder(step->work->folder);
    }
}

static int do_order(struct step *step)
{
    switch (step->order->kind) {
    case DISK_ORDER_NONE:
        return 0;
    case DISK_ORDER_MAKE:
        return make(step);
    case DISK_ORDER_ATTACH:
        return attach(step);
    case DISK_ORDER_CONNECT:
        return connect_it(step);
    case DISK_ORDER_DISCONNECT: {
        int error = disconnect(step);
        if (error == 0) {
            flush_resync(step);
        }
        return error == 0 && step->order->full_resync ? void_bitmap(step) : error;
    }
    case DISK_ORDER_FIRST:
        return first(step);
    case DISK_ORDER_PROMOTE:
        return promote(step);
    case DISK_ORDER_FLUSH:
        return flush(step);
    case DISK_ORDER_RESUME:
        return resume(step);
    case DISK_ORDER_DEMOTE:
        return demote(step);
    case DISK_ORDER_DETACH:
        return detach(step);
    case DISK_ORDER_GROW:
        return grow(step);
    case DISK_ORDER_REMOVE:
        return remove_it(step);
    case DISK_ORDER_GIVE_UP:
        return give_up(step);
    case DISK_ORDER_COMPARE:
        return compare(step);
    }
    return error_set(step->err, DROVER_EBADINPUT, "unknown disk operation %d",
                     (int)step->order->kind);
}

/* ---- replica moves ---- */

struct seed_step {
    struct disk_work work;
    struct step step;
    char unreadable[POOL_DEVICES_SIZE];
    int lock;
};

static int seed_step_init(struct seed_step *own, const struct disk_work_seed *seed, struct error *err)
{
    own->work = (struct disk_work){
        .pool = seed->pool, .folder = seed->folder, .order = {.uid = seed->uid, .name = seed->name, .slot = seed->slot}};
    own->step = (struct step){.work = &own->work, .order = &own->work.order, .err = err, .unreadable = own->unreadable};
    fill_names(&own->work.order, &own->step.names);
    int error = take_lock(&own->step, &own->lock);
    return error != 0 ? error : open_drbd(&own->step);
}

static void seed_step_done(struct seed_step *own)
{
    drbd_control_close(&own->step.control);
    cleanup_fd(&own->lock);
}

/* Without a peer DRBD keeps its old size, and would resync all new space after the switch. */
static int forget_size(struct step *step)
{
    struct device_map_info meta = {0}, data = {0};
    int error = make_layers(step, &meta, &data);
    if (error != 0 || drbd_bytes(step->names.minor) >= device_map_bytes(data.major, data.minor)) {
        return error;
    }
    error = drbd_remove(&step->control, step->names.resource.text);
    error = error != 0 ? fail(step, error, "cannot detach it")
                       : run_metadata(step, meta.minor, "create-md", "--initialize-bitmap=skip");
    return error != 0 ? error : attach(step);
}

/* The first attach sets every bit. */
int disk_work_seed_prepare(const struct disk_work_seed *seed, struct error *err)
{
    CLEANUP(seed_step_done) struct seed_step own = {.lock = -1};
    struct step *step = &own.step;
    int error = seed_step_init(&own, seed, err);
    error = error != 0 ? error : attach(step);
    error = error != 0 ? error : forget_size(step);
    if (error != 0) {
        return error;
    }
    error = drbd_new_generation(&step->control, step->names.minor, true);
    error = error != 0 ? error : drbd_remove(&step->control, step->names.resource.text);
    if (error != 0) {
        return fail(step, error, "cannot prepare its DRBD metadata");
    }
    struct device_map_info meta;
    error = device_map_info(step->names.meta.text, &meta);
    return error != 0 ? error : run_metadata(step, meta.minor, "apply-al", NULL); /* else the switch would wait for it */
}

/* A write that the old peer has confirmed sets no bit, and may still be on its way to this host's volume. */
static int drain(struct step *step)
{
    sigset_t ends, before;
    (void)sigemptyset(&ends);
    (void)sigaddset(&ends, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &ends, &before);
    disk_pause_limit(QUIET_TRY_MS);
    int error = device_map_suspend(step->names.resource.text);
    disk_pause_unlimit();
    error = error == 0 ? device_map_resume(step->names.resource.text) : error == -ENXIO ? 0 : error; /* no device, no writer */
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return error;
}

/*
 * DRBD suspends all I/O while it writes a cleared bitmap, 32 MiB for each TiB (drbd_adm_new_c_uuid() in the kernel). Older bits
 * only lengthen the resync, which is the greater harm once they cover much of the disk.
 */
static bool keeps_bits(const struct step *step)
{
    return step->state.primary && step->state.differs_bytes <= drbd_bytes(step->names.minor) / KEPT_BITS_PART;
}

int disk_work_seed_cut(const struct disk_work_seed *seed, enum disk_work_bitmap bitmap, uint64_t *ret_generation,
                       struct error *err)
{
    CLEANUP(seed_step_done) struct seed_step own = {.lock = -1};
    struct step *step = &own.step;
    struct drbd_device device;
    int error = seed_step_init(&own, seed, err);
    error = error != 0 ? error : find_device(step, &device);
    if (error != 0) {
        return error;
    }
    bool alone = read_state(step) == 0 && device.own.size == 0 && step->state.link == DRBD_LINK_ALONE &&
                 !step->state.suspended && step->state.disk >= DRBD_DISK_CONSISTENT;
    error = alone ? drain(step) : -EBUSY;
    if (error == 0 && device.bitmap_uuid == 0) {
        error = drbd_new_generation(&step->control, step->names.minor, false);
    }
    if (error == 0 && bitmap != DISK_WORK_BITMAP_CONTINUE) { /* this one moves the old peer's generation into the history */
        bool clears = bitmap == DISK_WORK_BITMAP_CLEAR || !keeps_bits(step);
        error = drbd_new_generation(&step->control, step->names.minor, clears);
    }
    error = error != 0 ? error : find_device(step, &device);
    if (error != 0) {
        return fail(step, error, "cannot start its last round");
    }
    *ret_generation = device.bitmap_uuid;
    return 0;
}

int disk_work_seed_adopt(const struct disk_work_seed *seed, uint64_t generation, struct error *err)
{
    CLEANUP(seed_step_done) struct seed_step own = {.lock = -1};
    struct device_map_info meta;
    char marks[DRBD_MARKS_SIZE];
    int error = seed_step_init(&own, seed, err);
    error = error != 0 ? error : device_map_info(own.step.names.meta.text, &meta);
    /* The lowest bit only says that the source was primary. */
    (void)snprintf(marks, sizeof(marks), "%016" PRIX64 "%s", generation & ~UINT64_C(1), strchr(DRBD_MARKS_NEW, ':'));
    return error != 0 ? error : run_metadata(&own.step, meta.minor, "set-gi", marks);
}

/* ---- looking ---- */

static bool note_device(void *owner, const struct drbd_device *device)
{
    struct disk_work_result *result = owner;
    for (size_t i = 0; i < result->count; i++) {
        struct disk_found *disk = &result->disks[i];
        if (strncmp(device->resource, "drover-", 7) == 0 &&
            strcmp(device->resource + 7, disk->uid) == 0) {
            disk->has_minor = true;
            disk->minor = device->minor;
            disk->linked = device->own.size > 0;
            disk->two_writers = device->two_writers;
            disk->patient = device->patient;
            disk->old_options = device->old_options;
            disk->pair_index = device->pair_index;
            drbd_address_text(&device->own, disk->own_address, sizeof(disk->own_address));
            drbd_address_text(&device->peer, disk->peer_address, sizeof(disk->peer_address));
        }
    }
    return true;
}

static void read_compared(const struct disk_work *work, struct disk_found *disk)
{
    char path[512], text[48] = "";
    (void)snprintf(path, sizeof(path), "%s/drover-%s.compared", work->folder, disk->uid);
    if (file_read_text(path, text, sizeof(text)) <= 0 ||
        sscanf(text, "%" SCNu64 " %" SCNu64, &disk->compare_index, &disk->compared_bytes) != 2) {
        disk->compare_index = 0; /* it begins anew */
    }
}

static int look(const struct disk_work *work, struct disk_work_result *result)
{
    char path[512];
    struct drbd_control control;
    int error = disk_pool_look(work, result);
    result->sync_write_us = pool_sync_write_us(pool_directory(work->pool, work->folder).path);
    for (size_t i = 0; i < result->count; i++) {
        struct disk_found *disk = &result->disks[i];
        uint64_t extra = META_BYTES + SPARE_BYTES;
        struct device_map_info data;
        if (device_map_info(name_of_layer(disk->uid, "-data").text, &data) == 0 && data.active) { /* a resize that was interrupted is repeated */
            uint64_t bytes = META_BYTES + device_map_bytes(data.major, data.minor);
            disk->size_bytes = bytes < disk->size_bytes ? bytes : disk->size_bytes;
        }
        disk->size_bytes = disk->size_bytes > extra ? disk->size_bytes - extra : 0;
        (void)snprintf(path, sizeof(path), "%s/drover-%s.half-made", work->folder,
                       disk->uid);
        disk->half_made = access(path, F_OK) == 0;
        disk_snapshot_mend(work->pool, work->folder, disk->uid);
        read_compared(work, disk);
    }
    if (error == 0 && access("/proc/drbd", F_OK) == 0 &&
        drbd_control_open(&control) == 0) {
        result->events_group = control.events_group;
        error = drbd_devices(&control, note_device, result);
        drbd_control_close(&control);
    }
    return error;
}

/* A path that has failed is tried again when its volume can be read: what was queued goes on, or fails it anew. */
static bool try_again(const struct storage_pool *pool, const char *uid)
{
    char message[48];
    struct device_map_info volume;
    const struct storage_name low = name_of_layer(uid, "-low");
    if (!error_trap_path_has_failed(low.text)) {
        return false;
    }
    if (pool->ops->device(pool, name_of_replica(uid).text, &volume) == 0 && read_volume(pool, uid) == 0) {
        const struct device_map_info path = error_trap_path(uid, &volume);
        (void)snprintf(message, sizeof(message), "reinstate_path %u:%u", path.major, path.minor);
        (void)device_map_message(low.text, message); /* else the next time */
    }
    return true;
}

/* The last days are kept in a file: "DAY USED..." */
static uint32_t full_in_days(const struct disk_work *work, const struct pool_status *pool)
{
    char path[512], text[256] = "", *at = text, *end;
    struct pool_days days = {0};
    (void)snprintf(path, sizeof(path), "%s/days", pool_directory(work->pool, work->folder).path);
    (void)file_read_text(path, text, sizeof(text)); /* else it is empty */
    days.day = strtoull(at, &end, 10);
    for (at = end; days.count < POOL_DAYS; at = end) {
        uint64_t bytes = strtoull(at, &end, 10);
        if (end == at) {
            break;
        }
        days.used_bytes[days.count++] = bytes;
    }
    if (pool_forecast_add(&days, clock_wall_ms() / DAY_MS, pool->used_bytes)) {
        size_t size = (size_t)snprintf(text, sizeof(text), "%" PRIu64, days.day);
        for (uint32_t i = 0; i < days.count; i++) {
            size += (size_t)snprintf(text + size, sizeof(text) - size, " %" PRIu64, days.used_bytes[i]);
        }
        (void)write_text(path, text, 0600); /* else it is tried again at the next look */
    }
    return pool_forecast_days(&days, pool->size_bytes, pool->used_bytes);
}

static void look_at_space(const struct disk_work *work, struct disk_work_result *result)
{
    const struct storage_pool *pool = work->pool;
    bool fails = false;
    pool->ops->space(pool, &result->pool);
    result->pool.full_in_days = result->pool.ready ? full_in_days(work, &result->pool) : 0;
    result->pool.used_bytes += disk_pool_lacking(work); /* others have it: VMs stand still before they miss it */
    result->pool.emptied_permille = disk_pool_emptied_permille(pool);
    result->has_pool = true;
    for (size_t i = 0; i < result->count; i++) {
        /* An inactive volume has no figure. */
        (void)pool->ops->used_bytes(pool, name_of_replica(result->disks[i].uid).text, &result->disks[i].used_bytes);
        result->disks[i].failing = try_again(pool, result->disks[i].uid);
        fails |= result->disks[i].failing;
    }
    if (fails) {
        dead_device_find(pool, result->pool.dead, sizeof(result->pool.dead));
    }
}

/* ---- a dead device ---- */

#define CLOSE_ROUNDS   8u
#define CLOSE_PAUSE_US 200000u

static const struct disk_here *find_here(const struct disk_work *work, const char *uid)
{
    for (size_t i = 0; i < work->here_count; i++) {
        if (strcmp(work->here[i].uid, uid) == 0) {
            return &work->here[i];
        }
    }
    return NULL;
}

static void note_volume(void *owner, const char *uid)
{
    struct disk_work_result *result = owner;
    if (result->count < DISK_WORK_DISKS) {
        memcpy(result->disks[result->count++].uid, uid, DISK_UID_SIZE);
    }
}

/* All volumes are closed meanwhile, also those that have lost nothing. */
static int check_unused(const struct disk_work *work, const struct disk_work_result *result, struct error *err)
{
    for (size_t i = 0; i < result->count; i++) {
        const struct disk_here *here = find_here(work, result->disks[i].uid);
        struct device_map_info top;
        if (device_map_info(name_of_layer(result->disks[i].uid, "").text, &top) == 0 && top.open_count > 0) {
            return error_set(err, DROVER_EINUSE,
                             "disk '%s' is in use on this host: try again after its VM has migrated to the other "
                             "replica; a VM without another replica must be stopped",
                             here != NULL ? here->name : result->disks[i].uid);
        }
    }
    return 0;
}

/* None of the lost ones is needed. */
static int check_expendable(const struct disk_work *work, const struct disk_work_result *result, struct error *err)
{
    for (size_t i = 0; i < result->count; i++) {
        const struct disk_here *here = find_here(work, result->disks[i].uid);
        if (here != NULL && here->only[0] != '\0') {
            return error_set(err, DROVER_EWRONGSTATE, "%s", here->only);
        }
    }
    return 0;
}

static int close_volume(const struct disk_work *work, const char *uid, struct error *err)
{
    /* Without a DRBD device its slot is unknown, and must not be another disk's. */
    struct disk_order order = {.kind = DISK_ORDER_DETACH, .uid = uid, .slot = LIMIT_DISKS, .alone = true, .expendable = true};
    struct step step = {.work = work, .order = &order, .err = err};
    struct drbd_device device;
    fill_names(&order, &step.names);
    CLEANUP(cleanup_fd) int lock = -1;
    let_writes_fail(&step); /* an order that waits for them has the lock */
    int error = take_lock(&step, &lock);
    error = error != 0 ? error : find_device(&step, &device);
    if (error == 0 && device.resource[0] != '\0') {
        order.slot = device.minor - DISK_MINOR_FIRST;
        fill_names(&order, &step.names);
    }
    error = error != 0 ? error : detach(&step);
    drbd_control_close(&step.control);
    return error;
}

/* A program that scans all devices, such as pvs, keeps each of them open until no volume queues its reads any more. */
static int close_volumes(const struct disk_work *work, struct disk_work_result *result, size_t count)
{
    int error = -EBUSY;
    for (unsigned round = 0; error == -EBUSY && round < CLOSE_ROUNDS; round++) {
        (void)usleep(round * CLOSE_PAUSE_US); /* woken early: tried early */
        error = 0;
        for (size_t i = 0; (error == 0 || error == -EBUSY) && i < count; i++) {
            int closed = close_volume(work, result->disks[i].uid, &result->error);
            error = closed != 0 ? closed : error;
        }
    }
    return error;
}

/* The disks that have lost something are in `result` then. DROVER_ENOTFOUND: all have. */
static int find_lost(const struct disk_work *work, bool open, struct thin_ids *ret_loss,
                     struct disk_work_result *result)
{
    const struct storage_pool *pool = work->pool;
    struct error *err = &result->error;
    int error = pool_exchange_find(pool, open, ret_loss, err);
    result->count = 0;
    if (open && error != 0 && error != DROVER_ENOTFOUND) { /* it can be read only when it is closed: any may be lost */
        *err = (struct error){0};
        error = disk_pool_active_disks(pool, note_volume, result);
        return error != 0 ? error : check_expendable(work, result, err);
    }
    error = error != 0 ? error : disk_pool_lost_disks(pool, ret_loss, note_volume, result, err);
    return error != 0 ? error : check_expendable(work, result, err);
}

/* The pool is closed. The new device takes the missing one's place, and what has lost something is gone. */
static int exchange(const struct disk_work *work, struct disk_work_result *result)
{
    const struct storage_pool *pool = work->pool;
    struct error *err = &result->error;
    struct thin_ids loss;
    CLEANUP(cleanup_fd) int lock = -1;
    int error = disk_pool_lock(work, &lock, err);
    if (error != 0 || !disk_pool_lacks_device(pool)) { /* a killed run's process has done it */
        return error;
    }
    error = find_lost(work, false, &loss, result);
    error = error != 0 ? error : pool_exchange_run(pool, work->devices[0], work->folder, &loss, err);
    error = error != 0 ? error : disk_pool_open(pool, err);
    thin_ids_done(&loss);
    return error;
}

/* Once a device has died, the kernel takes no writes to the whole pool any more. */
static int close_torn(const struct disk_work *work, struct disk_work_result *result, bool *ret_all)
{
    const struct storage_pool *pool = work->pool;
    struct error *err = &result->error;
    struct thin_ids loss;
    int error = find_lost(work, true, &loss, result);
    thin_ids_done(&loss);
    bool all = error == DROVER_ENOTFOUND;
    if (!all && error == 0 && work->kind == DISK_WORK_POOL_REMOVE) {
        error = error_set(
            err, DROVER_EWRONGSTATE,
            "the device held only part of this host's disks: add a new device to replace it (drover storage add)");
    }
    result->count = 0;
    if (error == 0 && !all) { /* before anything is closed */
        error = pool_exchange_check(pool, work->devices[0], work->folder, err);
    }
    error = error != 0 && !all ? error : disk_pool_active_disks(pool, note_volume, result);
    error = error != 0 ? error : all ? check_expendable(work, result, err) : 0;
    error = error != 0 ? error : check_unused(work, result, err);
    size_t count = result->count;
    result->count = error == 0 && all ? count : 0;
    error = error != 0 ? error : close_volumes(work, result, count);
    error = error != 0 ? error : disk_pool_close(pool, err);
    *ret_all = all;
    return error;
}

static int change_pool(const struct disk_work *work, struct disk_work_result *result)
{
    const struct storage_pool *pool = work->pool;
    struct disk_work own = *work;
    bool add = work->kind == DISK_WORK_POOL_ADD;
    int opened = pool_crypt_open(work->folder, &result->error); /* what is only closed is not missing */
    if (opened != 0) {
        return opened;
    }
    if ((add || strcmp(work->devices[0], DISK_POOL_MISSING) == 0) && disk_pool_is_torn(pool)) {
        int error = add ? disk_pool_check_new(work, &result->error) : 0;
        error = error != 0 ? error : close_torn(work, result, &own.gave_up);
        if (error != 0) {
            return error;
        }
        if (own.gave_up) {
            disk_pool_forget_missing(pool);
        }
        result->error = (struct error){0};
    }
    if (add && !own.gave_up && disk_pool_lacks_device(pool)) {
        int error = exchange(work, result);
        if (error != 0 && error != DROVER_ENOTFOUND) { /* else all is lost, and people are told how to begin anew */
            return error;
        }
        result->error = (struct error){0};
        disk_pool_free_lost(work);
    }
    return add ? disk_pool_add(&own, &result->error) : disk_pool_remove(&own, &result->error);
}

/* Passes on the result of a pool change. The lock keeps the pool from growing into the extents that are measured. */
static int measure_after(const struct disk_work *work, int error)
{
    struct error unused;
    CLEANUP(cleanup_fd) int lock = -1;
    if (error == 0 && disk_pool_lock(work, &lock, &unused) == 0) {
        pool_measure(work->pool, pool_directory(work->pool, work->folder).path, work->kind == DISK_WORK_POOL_ADD);
    }
    return error;
}

static int extend_pool(const struct disk_work *work, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = -1;
    int error = disk_pool_lock(work, &lock, err);
    return error != 0 ? error : disk_pool_extend(work->pool, err);
}

static int set_paces(const struct disk_work_result *result)
{
    struct drbd_control control;
    int error = drbd_control_open(&control);
    for (size_t i = 0; error == 0 && i < result->count; i++) {
        struct drbd_state state;
        bool skips = result->disks[i].skips_flushes;
        if (disk_work_read_state(result->disks[i].minor, &state) == 0 && state.skips_flushes != skips) {
            (void)drbd_set_barrier_flushes(&control, state.minor, !skips); /* droverd sees the result, and repeats it */
        }
        /* A disk that was detached meanwhile gets its pace when it is attached. */
        (void)drbd_set_pace(&control, result->disks[i].minor, &result->disks[i].pace);
    }
    drbd_control_close(&control);
    return error;
}

/* A command may have connected the replica since droverd saw it without a link. */
static int clear_traps(const struct disk_work *work, const struct disk_found *disk)
{
    struct drbd_state state;
    if (!error_trap_exists(disk->uid)) {
        return 0;
    }
    CLEANUP(cleanup_fd) int lock = disk_pause_lock(work->folder, disk->uid, disk_pause_now_ms() + QUIET_TRY_MS);
    if (lock < 0) {
        return lock;
    }
    return disk_work_read_state(disk->minor, &state) == 0 && state.link == DRBD_LINK_ALONE ? set_traps(work, disk->uid, 0, 0, QUIET_TRY_MS) : 0;
}

static int set_all_traps(const struct disk_work *work, struct disk_work_result *result)
{
    int error = 0;
    for (size_t i = 0; i < result->count; i++) {
        struct disk_found *disk = &result->disks[i];
        int rv = disk->traps != 0 ? set_traps(work, disk->uid, disk->minor, disk->traps, QUIET_TRY_MS) : clear_traps(work, disk);
        disk->traps_set = rv == 0;
        if (rv != 0 && rv != -EBUSY) {
            error = error_set(&result->error, rv,
                              "DRBD resource drover-%s: cannot set up the layers that hold drive errors (%s): run `drover node check`",
                              disk->uid, strerror(-rv));
        }
    }
    return error;
}

static int run(const struct disk_work *work, struct disk_work_result *result)
{
    struct step step = {.work = work,
                        .order = &work->order,
                        .err = &result->error,
                        .unreadable = result->unreadable};
    if ((mkdir(work->folder, 0700) != 0 && errno != EEXIST) ||
        (mkdir(pool_directory(work->pool, work->folder).path, 0700) != 0 && errno != EEXIST)) {
        return error_set(&result->error, -errno, "%s: %s", work->folder, strerror(errno));
    }
    switch (work->kind) {
    case DISK_WORK_LOOK:
        return look(work, result);
    case DISK_WORK_SPACE:
        look_at_space(work, result);
        return 0;
    case DISK_WORK_POOL_ADD:
    case DISK_WORK_POOL_REMOVE:
        return measure_after(work, change_pool(work, result));
    case DISK_WORK_POOL_RECREATE:
        return disk_pool_recreate(work, &result->error);
    case DISK_WORK_POOL_ENCRYPT:
        return measure_after(work, disk_pool_encrypt(work, result));
    case DISK_WORK_POOL_UNLOCK:
        return pool_crypt_unlock(work->folder, work->key, &result->error);
    case DISK_WORK_POOL_EXTEND:
        return extend_pool(work, &result->error);
    case DISK_WORK_SNAPSHOT:
        return disk_snapshot_run(work, result);
    case DISK_WORK_PACE:
        (void)set_helper(&step); /* the first job after an update; each order tries again */
        return set_paces(result);
    case DISK_WORK_TRAPS:
        return set_all_traps(work, result);
    case DISK_WORK_GATES:
        return read_gate_release(work->folder);
    case DISK_WORK_MEASURE:
        pool_measure(work->pool, pool_directory(work->pool, work->folder).path, false);
        result->sync_write_us = pool_sync_write_us(pool_directory(work->pool, work->folder).path);
        return 0;
    case DISK_WORK_ORDER:
        break;
    }
    fill_names(&work->order, &step.names);
    CLEANUP(cleanup_fd) int lock = -1;
    int error = take_lock(&step, &lock);
    error = error != 0 ? error : do_order(&step);
    result->events_group = step.control.events_group;
    result->compare_end_bytes = step.compared.end;
    drbd_control_close(&step.control);
    return error;
}

void disk_work_run(const struct disk_work *work, struct disk_work_result *result)
{
    struct error said = {0};
    int error = run(work, result);
    said = result->error;
    if (error == 0) {
        said = (struct error){0};
    } else if (said.code == 0 || said.text[0] == '\0') {
        (void)error_set(&said, error, "%s", err_text(error));
    }
    said.code = error;
    result->error = said;
}
