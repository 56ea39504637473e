/* SPDX-License-Identifier: Apache-2.0 */
/*
 * LVM takes a second for a volume. So it makes an empty one before, and the pool then gets two messages of the kernel's
 * own: that volume's number is free again, and is a snapshot now. LVM knows nothing of what a volume began as.
 */
#include "storage/disk/disk_snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/device_map.h"
#include "storage/disk/disk_pause.h"
#include "storage/disk/disk_task.h"
#include "storage/disk/tracked_snapshot.h"
#include "storage/lvm/disk_pool.h"
#include "storage/lvm/thin_snapshot.h"
#include "storage/storage_text.h"

#define FULL_PERMILLE  850u
#define NAME_SIZE      64
#define LOOK_US        500u
#define CLOSED_US      20000u
#define STATES_SIZE    (1u << 20)
#define SECTOR         512u

static void volume_name(const struct disk_snapshot_order *order, size_t index, char name[NAME_SIZE])
{
    (void)snprintf(name, NAME_SIZE, "snap-%s-%" PRIu32, order->uid, order->volumes[index].place);
}

void disk_snapshot_path(const char *uid, uint32_t place, char ret_path[DISK_SNAPSHOT_PATH_SIZE])
{
    (void)snprintf(ret_path, DISK_SNAPSHOT_PATH_SIZE, "/dev/mapper/drover-snap-%s-%" PRIu32, uid, place);
}

/* ---- prepared ---- */

/* A guest's write must never wait because of a snapshot. */
static int check_room(struct error *err)
{
    struct disk_pool_found pool;
    disk_pool_space(&pool);
    if (!pool.ready) {
        return error_set(err, DROVER_EWRONGSTATE, "%s", pool.problem);
    }
    uint64_t used = pool.size_bytes == 0 ? 1000 : pool.used_bytes * 1000u / pool.size_bytes;
    used = used > pool.metadata_permille ? used : pool.metadata_permille;
    return used <= FULL_PERMILLE
               ? 0
               : error_set(err, DROVER_ENOSPACE,
                           "its disk storage is %" PRIu64 " %% full, and snapshots need 15 %% free: add a device "
                                                          "(drover storage add), or delete disks or snapshots",
                           used / 10u);
}

static int find_ids(struct disk_snapshot_order *order, bool origins, struct error *err)
{
    for (size_t i = 0; i < order->count; i++) {
        char name[NAME_SIZE];
        struct disk_snapshot_volume *volume = &order->volumes[i];
        volume_name(order, i, name);
        int error = disk_volume_thin_id(name, &volume->volume_id, err);
        if (error == 0 && origins) {
            (void)snprintf(name, sizeof(name), "drover-%s", volume->disk_uid);
            error = disk_volume_thin_id(name, &volume->origin_id, err);
        }
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

static int prepare(struct disk_snapshot_order *order, struct error *err)
{
    enum thin_snapshot_use use = order->recovery ? THIN_SNAPSHOT_RECOVERY : THIN_SNAPSHOT_ROUTINE;
    int error = order->recovery ? 0 : check_room(err); /* its resync begins only while the pool has its reserve */
    error = error != 0 ? error : thin_snapshot_admit(use, err); /* a refused one uses no thin IDs */
    for (size_t i = 0; error == 0 && i < order->count; i++) {
        char name[NAME_SIZE], disk[NAME_SIZE];
        struct device_map_info info;
        volume_name(order, i, name);
        (void)snprintf(disk, sizeof(disk), "drover-drover--%s", order->volumes[i].disk_uid);
        error = device_map_info(disk, &info);
        error = error != 0 ? error_set(err, DROVER_ENOTFOUND, "its replica is not active")
                           : disk_snapshot_volume_make(name, device_map_bytes(info.major, info.minor), err);
    }
    error = error != 0 ? error : find_ids(order, true, err);
    for (size_t i = 0; error == 0 && i < order->count; i++) {
        error = thin_snapshot_prepare(order->volumes[i].volume_id, use, err);
    }
    return error;
}

/* ---- taken ---- */

static int take(const struct disk_snapshot_order *order, struct error *err)
{
    int error = 0;
    for (size_t i = 0; error == 0 && i < order->count; i++) {
        const struct disk_snapshot_volume *volume = &order->volumes[i];
        error = thin_snapshot_take(volume->volume_id, volume->origin_id, volume->disk_uid, err);
    }
    return error;
}

/* ---- while writes wait ---- */

static const char *read_states(void)
{
    static char text[STATES_SIZE]; /* this process does nothing else */
    size_t used = 0;
    ssize_t got;
    CLEANUP(cleanup_fd) int fd = open("/proc/drbd", O_RDONLY | O_CLOEXEC);
    while (fd >= 0 && (got = read(fd, text + used, sizeof(text) - 1 - used)) > 0) {
        used += (size_t)got;
    }
    text[used] = '\0';
    return text;
}

/* After a bad sector the guest continues on the peer, and the local replica is resynced, without a change in the log. */
static int check_in_sync(const struct disk_snapshot_order *order, struct error *err)
{
    struct drbd_state state;
    for (const char *at = read_states(); drbd_state_next(&at, &state);) {
        for (size_t i = 0; i < order->count; i++) {
            if (state.minor == DISK_MINOR_FIRST + order->volumes[i].slot && state.disk != DRBD_DISK_UP_TO_DATE &&
                (state.primary || state.copying)) {
                return error_set(err, DROVER_EWRONGSTATE, "its replica is not in sync: try again after the resync");
            }
        }
    }
    return 0;
}

/* True: one is not alike, and would be if the other side did not have it open. */
static bool compare(struct disk_snapshot_order *order)
{
    struct drbd_state state;
    const char *at = read_states();
    bool open_there = false;
    while (drbd_state_next(&at, &state)) {
        for (size_t i = 0; i < order->count; i++) {
            if (state.minor == DISK_MINOR_FIRST + order->volumes[i].slot) {
                order->volumes[i].alike = drbd_state_alike(&state, order->writes);
                open_there |= !order->volumes[i].alike && drbd_state_alike(&state, true);
            }
        }
    }
    return open_there;
}

static void top_name(const struct disk_snapshot_volume *volume, char name[NAME_SIZE])
{
    (void)snprintf(name, NAME_SIZE, "drover-%s", volume->disk_uid);
}

/* Returns how many stand; fewer than all with the reason. */
static size_t stop_writes(const struct disk_snapshot_order *order, struct error *err)
{
    size_t count = 0;
    for (; order->writes && count < order->count; count++) {
        char name[NAME_SIZE];
        top_name(&order->volumes[count], name);
        int error = device_map_suspend(name);
        if (error != 0 && error != -ENXIO) { /* without a device nobody writes */
            (void)error_set(err, error == -EINTR ? -ETIMEDOUT : error,
                            error == -EINTR ? "pending writes to its disks timed out"
                                            : "cannot suspend writes to its disks: %s",
                            strerror(-error));
            break;
        }
    }
    return count;
}

static bool wait_for_release(const struct disk_work_result *result, uint64_t until_ms)
{
    while (!__atomic_load_n(&result->release, __ATOMIC_ACQUIRE)) {
        if (disk_pause_now_ms() >= until_ms) {
            return false;
        }
        (void)usleep(LOOK_US); /* woken early: looked early */
    }
    return true;
}

static int pause_writes(const struct disk_work *work, struct disk_work_result *result)
{
    struct disk_snapshot_order *order = &result->snapshot;
    struct error *err = &result->error;
    uint64_t until_ms = disk_pause_now_ms() + order->limit_ms;
    int locks[DISK_SNAPSHOT_VOLUMES]; /* the end of this process frees them */
    for (size_t i = 0; i < order->count; i++) {
        locks[i] = disk_pause_lock(work->folder, order->volumes[i].disk_uid, until_ms);
        if (locks[i] < 0) {
            return error_set(err, locks[i], "its disks are busy: try again");
        }
    }
    uint64_t began_ms = disk_pause_now_ms();
    until_ms = began_ms + order->limit_ms;
    disk_pause_limit(order->limit_ms);
    size_t standing = stop_writes(order, err);
    int error = order->writes && standing < order->count ? err->code : check_in_sync(order, err);
    if (error == 0) {
        while (compare(order) && disk_pause_now_ms() < began_ms + order->limit_ms / 2) { /* a VM has just stopped there: it closes soon */
            (void)usleep(CLOSED_US); /* woken early: looked early */
        }
        work->tell();
        error = take(order, err);
        result->in_time = error == 0 && wait_for_release(result, until_ms);
    }
    disk_pause_unlimit();
    for (size_t i = 0; i < standing; i++) {
        char name[NAME_SIZE];
        top_name(&order->volumes[i], name);
        int resumed = device_map_resume(name);
        error =
            error != 0 || resumed == 0 || resumed == -ENXIO ? error : error_set(err, resumed, "cannot resume %s", name);
    }
    result->stood_ms = (uint32_t)(disk_pause_now_ms() - began_ms);
    return error;
}

void disk_snapshot_mend(const char *folder, const char *disk_uid)
{
    static const char *const prefixes[] = {"drover-drover--", "drover-"}; /* the thin volume, and the VM's device */
    disk_pause_recover(folder, disk_uid);
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        char name[NAME_SIZE];
        struct device_map_info info;
        (void)snprintf(name, sizeof(name), "%s%s", prefixes[i], disk_uid);
        if (device_map_info(name, &info) == 0 && info.suspended) {
            CLEANUP(cleanup_fd) int lock = disk_pause_lock(folder, disk_uid, 0);
            if (lock >= 0) {
                (void)device_map_resume(name); /* else the next look */
            }
        }
    }
}

/* ---- from tracked changes ---- */

struct cut {
    const struct disk_work *work;
    struct disk_snapshot_order untracked;
    uint64_t attached;
};

/* Changes whenever one of the replicas is attached, since that rewrites its note (disk_work.c). */
static uint64_t attach_stamp(const struct disk_work *work)
{
    uint64_t stamp = 0;
    for (size_t i = 0; i < work->snapshot.count; i++) {
        char path[512];
        struct stat status = {0};
        (void)snprintf(path, sizeof(path), "%s/minor-%" PRIu32, work->folder, DISK_MINOR_FIRST + work->snapshot.volumes[i].slot);
        (void)stat(path, &status); /* else it was never attached */
        stamp += (uint64_t)status.st_mtim.tv_sec * NS_PER_S + (uint64_t)status.st_mtim.tv_nsec;
    }
    return stamp;
}

/* The end of droverd must not leave the volume suspended. */
static int take_uninterrupted(const struct disk_snapshot_order *order, struct error *err)
{
    sigset_t term;
    (void)sigemptyset(&term);
    (void)sigaddset(&term, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &term, NULL);
    disk_pause_limit(order->limit_ms);
    int error = take(order, err);
    disk_pause_unlimit();
    (void)sigprocmask(SIG_UNBLOCK, &term, NULL);
    return error;
}

static int at_cut(void *owner, struct error *err)
{
    const struct cut *cut = owner;
    const struct disk_snapshot_order *order = &cut->work->snapshot;
    int locks[DISK_SNAPSHOT_VOLUMES], error = 0;
    size_t count = order->count;
    for (size_t i = 0; i < count; i++) {
        locks[i] = disk_pause_lock(cut->work->folder, order->volumes[i].disk_uid, 0);
        error = locks[i] < 0 ? error_set(err, locks[i], "its disks are busy") : error;
    }
    error = error != 0 ? error : check_in_sync(order, err);
    if (error == 0 && attach_stamp(cut->work) != cut->attached) {
        error = error_set(err, DROVER_ESTALEEPOCH, "a local replica was resynced during the copy");
    }
    error = error != 0 ? error : take_uninterrupted(&cut->untracked, err);
    for (size_t i = 0; i < count; i++) {
        cleanup_fd(&locks[i]);
    }
    return error;
}

static int track(const struct disk_work *work, struct disk_work_result *result)
{
    struct cut cut = {.work = work, .untracked = work->snapshot, .attached = attach_stamp(work)};
    cut.untracked.count = 0;
    for (size_t i = 0; i < work->snapshot.count; i++) {
        if (work->snapshot.volumes[i].untracked) {
            cut.untracked.volumes[cut.untracked.count++] = work->snapshot.volumes[i];
        }
    }
    int error = check_in_sync(&work->snapshot, &result->error);
    error = error != 0 ? error : prepare(&cut.untracked, &result->error);
    return error != 0 ? error : tracked_snapshot_take(work, result, at_cut, &cut);
}

/* ---- the rest ---- */

static int open_one(struct disk_snapshot_order *order, size_t index, struct error *err)
{
    char name[NAME_SIZE], below_name[NAME_SIZE + 32], text[64], uuid[96], path[DISK_SNAPSHOT_PATH_SIZE];
    struct device_map_info below = {0}, info;
    volume_name(order, index, name);
    int error = disk_snapshot_volume_use(name, true, err);
    (void)snprintf(below_name, sizeof(below_name), "drover-snap--%s--%" PRIu32, order->uid, order->volumes[index].place);
    if (error != 0 || device_map_info(below_name, &below) != 0) {
        return error != 0 ? error : error_set(err, DROVER_ENOTFOUND, "this host does not have the snapshot");
    }
    (void)snprintf(text, sizeof(text), "%u:%u %llu", below.major, below.minor, DISK_VOLUME_HEAD / SECTOR);
    (void)snprintf(uuid, sizeof(uuid), "DROVER-SNAP-%s-%" PRIu32, order->uid, order->volumes[index].place);
    const struct device_map_table table = {.target = "linear",
                                           .parameters = text,
                                           .sectors = order->volumes[index].size_bytes / SECTOR,
                                           .readonly = true};
    disk_snapshot_path(order->uid, order->volumes[index].place, path);
    error = device_map_create(strrchr(path, '/') + 1, uuid, &table, &info);
    return error != 0 ? error_set(err, error, "cannot create %s: %s", path, strerror(-error)) : 0;
}

static int close_one(const struct disk_snapshot_order *order, size_t index, struct error *err)
{
    char name[NAME_SIZE], path[DISK_SNAPSHOT_PATH_SIZE];
    volume_name(order, index, name);
    disk_snapshot_path(order->uid, order->volumes[index].place, path);
    int error = device_map_remove(strrchr(path, '/') + 1);
    return error != 0 ? error_set(err, error, "%s is in use", path) : disk_snapshot_volume_use(name, false, err);
}

static int remove_one(const struct disk_snapshot_order *order, size_t index, struct error *err)
{
    char name[NAME_SIZE], path[DISK_SNAPSHOT_PATH_SIZE];
    volume_name(order, index, name);
    disk_snapshot_path(order->uid, order->volumes[index].place, path);
    int error = device_map_remove(strrchr(path, '/') + 1);
    return error != 0 ? error_set(err, error, "%s is in use", path)
                      : disk_snapshot_volume_remove(name, order->volumes[index].near, err);
}

int disk_snapshot_run(const struct disk_work *work, struct disk_work_result *result)
{
    struct disk_snapshot_order *order = &result->snapshot;
    struct error *err = &result->error;
    int error = 0;
    *order = work->snapshot;
    switch (order->step) {
    case DISK_SNAPSHOT_PREPARE:
        error = prepare(order, err);
        if (error == 0 && order->tracking.generation != 0) {
            tracked_snapshot_restart(order);
        }
        return error;
    case DISK_SNAPSHOT_TRACK:
        return track(work, result);
    case DISK_SNAPSHOT_TAKE:
        return take(order, err);
    case DISK_SNAPSHOT_PAUSE:
        return pause_writes(work, result);
    case DISK_SNAPSHOT_FIND:
        return find_ids(order, false, err);
    case DISK_SNAPSHOT_OPEN:
    case DISK_SNAPSHOT_CLOSE:
    case DISK_SNAPSHOT_REMOVE:
        break;
    }
    for (size_t i = 0; error == 0 && i < order->count; i++) {
        error = order->step == DISK_SNAPSHOT_OPEN    ? open_one(order, i, err)
                : order->step == DISK_SNAPSHOT_CLOSE ? close_one(order, i, err)
                                                     : remove_one(order, i, err);
    }
    return error != 0 || order->step != DISK_SNAPSHOT_OPEN ? error : find_ids(order, false, err);
}
