/* SPDX-License-Identifier: Apache-2.0 */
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
#include "base/file.h"
#include "storage/disk/disk_pause.h"
#include "storage/disk/disk_task.h"
#include "storage/disk/tracked_snapshot.h"
#include "storage/shared/shared_snapshot.h"
#include "storage/storage_text.h"

#define FULL_PERMILLE 850u
#define LOOK_US       500u
#define CLOSED_US     20000u
#define STATES_SIZE   (1u << 20)
#define SECTOR        512u

static struct storage_name volume_name(const struct disk_snapshot_order *order, size_t index)
{
    return name_of_snapshot(order->uid, order->volumes[index].place);
}

static struct storage_pool pool_of(const struct disk_work *work, const struct disk_snapshot_volume *volume)
{
    return volume->pool.text[0] == '\0' ? *work->pool : pool_open(volume->pool.text);
}

/* Skips the volumes that are left to shared_snapshot.h. */
static size_t next_local(const struct disk_snapshot_order *order, size_t index)
{
    while (index < order->count && order->volumes[index].shared) {
        index++;
    }
    return index;
}

void disk_snapshot_path(const char *uid, uint32_t place, char ret_path[DISK_SNAPSHOT_PATH_SIZE])
{
    (void)snprintf(ret_path, DISK_SNAPSHOT_PATH_SIZE, "/dev/mapper/drover-snap-%s-%" PRIu32, uid, place);
}

/* ---- prepared ---- */

/* A guest's write must never wait because of a snapshot. */
static int check_room(const struct storage_pool *pool, struct error *err)
{
    struct pool_status space;
    pool->ops->space(pool, &space);
    if (!space.ready) {
        return error_set(err, DROVER_EWRONGSTATE, "%s", space.problem);
    }
    uint64_t used = space.size_bytes == 0 ? 1000 : space.used_bytes * 1000u / space.size_bytes;
    used = used > space.metadata_permille ? used : space.metadata_permille;
    return used <= FULL_PERMILLE
               ? 0
               : error_set(err, DROVER_ENOSPACE,
                           "its disk storage is %" PRIu64 " %% full, and snapshots need 15 %% free: add a device "
                           "(drover storage add), or delete disks or snapshots",
                           used / 10u);
}

static int find_ids(const struct disk_work *work, struct disk_snapshot_order *order, bool origins, struct error *err)
{
    for (size_t i = next_local(order, 0); i < order->count; i = next_local(order, i + 1)) {
        struct disk_snapshot_volume *volume = &order->volumes[i];
        const struct storage_pool pool = pool_of(work, volume);
        const struct storage_name name = volume_name(order, i);
        int error = pool.ops->find(&pool, name.text, &volume->volume_id, err);
        if (error == 0 && origins) {
            error = pool.ops->find(&pool, name_of_replica(volume->disk_uid).text, &volume->origin_id, err);
        }
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

static int admit_in(const struct storage_pool *pool, enum snapshot_use use, struct error *err)
{
    /* The resync after a recovery snapshot begins only while the pool has its reserve. */
    int error = use == SNAPSHOT_USE_RECOVERY ? 0 : check_room(pool, err);
    return error != 0 ? error : pool->ops->snapshot_admit(pool, use, err);
}

/* A refused snapshot uses no thin IDs. */
static int admit(const struct disk_work *work, enum snapshot_use use, struct error *err)
{
    const struct disk_snapshot_order *order = &work->snapshot;
    const char *admitted = "";
    int error = order->count == 0 ? admit_in(work->pool, use, err) : 0;
    for (size_t i = next_local(order, 0); error == 0 && i < order->count; i = next_local(order, i + 1)) {
        const struct storage_pool pool = pool_of(work, &order->volumes[i]);
        error = strcmp(pool.name, admitted) != 0 ? admit_in(&pool, use, err) : 0;
        admitted = pool.name;
    }
    return error;
}

static int prepare(const struct disk_work *work, struct disk_snapshot_order *order, struct error *err)
{
    enum snapshot_use use = order->recovery ? SNAPSHOT_USE_RECOVERY : SNAPSHOT_USE_ROUTINE;
    int error = admit(work, use, err);
    for (size_t i = next_local(order, 0); error == 0 && i < order->count; i = next_local(order, i + 1)) {
        struct device_map_info info;
        const struct storage_pool pool = pool_of(work, &order->volumes[i]);
        const struct storage_name name = volume_name(order, i);
        error = pool.ops->device(&pool, name_of_replica(order->volumes[i].disk_uid).text, &info);
        error = error != 0 ? error_set(err, DROVER_ENOTFOUND, "its replica is not active")
                           : pool.ops->create(&pool, name.text, device_map_bytes(info.major, info.minor), err);
    }
    error = error != 0 ? error : find_ids(work, order, true, err);
    for (size_t i = next_local(order, 0); error == 0 && i < order->count; i = next_local(order, i + 1)) {
        const struct storage_pool pool = pool_of(work, &order->volumes[i]);
        error = pool.ops->snapshot_prepare(&pool, order->volumes[i].volume_id, use, err);
    }
    return error;
}

/* ---- taken ---- */

static int take(const struct disk_work *work, const struct disk_snapshot_order *order, struct error *err)
{
    int error = 0;
    for (size_t i = next_local(order, 0); error == 0 && i < order->count; i = next_local(order, i + 1)) {
        const struct disk_snapshot_volume *volume = &order->volumes[i];
        const struct storage_pool pool = pool_of(work, volume);
        error = pool.ops->snapshot_take(&pool, volume->volume_id, volume->origin_id, volume->disk_uid, err);
    }
    return error;
}

/* ---- while writes wait ---- */

static const char *read_states(void)
{
    static char text[STATES_SIZE];                          /* this process does nothing else */
    (void)file_read_text("/proc/drbd", text, sizeof(text)); /* else there is no device */
    return text;
}

/* After a bad sector the guest continues on the peer, and the local replica is resynced. The log may not show that yet. */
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

/* Returns how many stand; fewer than all with the reason. */
static size_t stop_writes(const struct disk_snapshot_order *order, struct error *err)
{
    size_t count = 0;
    for (; order->writes && count < order->count; count++) {
        const struct storage_name name = name_of_layer(order->volumes[count].disk_uid, "");
        int error = device_map_suspend(name.text);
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
    static struct shared_snapshot shared; /* this process does nothing else */
    int error = shared_snapshot_prepare(&shared, order, err);
    if (error != 0) {
        return error;
    }
    uint64_t until_ms = disk_pause_now_ms() + order->limit_ms;
    int locks[DISK_SNAPSHOT_VOLUMES]; /* the end of this process frees them */
    for (size_t i = next_local(order, 0); i < order->count; i = next_local(order, i + 1)) {
        locks[i] = disk_pause_lock(work->folder, order->volumes[i].disk_uid, until_ms);
        if (locks[i] < 0) {
            return error_set(err, locks[i], "its disks are busy: try again");
        }
    }
    uint64_t began_ms = disk_pause_now_ms();
    until_ms = began_ms + order->limit_ms;
    disk_pause_limit(order->limit_ms);
    size_t standing = stop_writes(order, err);
    error = order->writes && standing < order->count ? err->code : check_in_sync(order, err);
    if (error == 0) {
        while (compare(order) &&
               disk_pause_now_ms() < began_ms + order->limit_ms / 2) { /* a VM has just stopped there: it closes soon */
            (void)usleep(CLOSED_US);                                   /* woken early: looked early */
        }
        work->tell();
        error = take(work, order, err);
        result->in_time = error == 0 && wait_for_release(result, until_ms);
    }
    disk_pause_unlimit();
    error = error != 0 ? error : shared_snapshot_take(&shared, err);
    for (size_t i = 0; i < standing; i++) {
        const struct storage_name name = name_of_layer(order->volumes[i].disk_uid, "");
        int resumed = device_map_resume(name.text);
        error = error != 0 || resumed == 0 || resumed == -ENXIO
                    ? error
                    : error_set(err, resumed, "cannot resume %s", name.text);
    }
    result->stood_ms = (uint32_t)(disk_pause_now_ms() - began_ms);
    return error;
}

void disk_snapshot_mend(const struct storage_pool *pool, const char *folder, const char *disk_uid)
{
    const struct storage_name devices[] = {pool->ops->device_name(pool, name_of_replica(disk_uid).text),
                                           name_of_layer(disk_uid, "-gate"), name_of_layer(disk_uid, "-data"),
                                           name_of_layer(disk_uid, "")};
    disk_pause_recover(folder, disk_uid);
    for (size_t i = 0; i < sizeof(devices) / sizeof(devices[0]); i++) {
        struct device_map_info info;
        if (device_map_info(devices[i].text, &info) == 0 && info.suspended) {
            CLEANUP(cleanup_fd) int lock = disk_pause_lock(folder, disk_uid, 0);
            if (lock >= 0) {
                (void)device_map_resume(devices[i].text); /* else the next scan does */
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
        (void)snprintf(path, sizeof(path), "%s/minor-%" PRIu32, work->folder,
                       DISK_MINOR_FIRST + work->snapshot.volumes[i].slot);
        (void)stat(path, &status); /* else it was never attached */
        stamp += (uint64_t)status.st_mtim.tv_sec * NS_PER_S + (uint64_t)status.st_mtim.tv_nsec;
    }
    return stamp;
}

/* The end of droverd must not leave the volume suspended. */
static int take_uninterrupted(const struct disk_work *work, const struct disk_snapshot_order *order, struct error *err)
{
    sigset_t term;
    (void)sigemptyset(&term);
    (void)sigaddset(&term, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &term, NULL);
    disk_pause_limit(order->limit_ms);
    int error = take(work, order, err);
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
    error = error != 0 ? error : take_uninterrupted(cut->work, &cut->untracked, err);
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
    error = error != 0 ? error : prepare(work, &cut.untracked, &result->error);
    return error != 0 ? error : tracked_snapshot_take(work, result, at_cut, &cut);
}

/* ---- the rest ---- */

static int open_one(const struct storage_pool *pool, struct disk_snapshot_order *order, size_t index, struct error *err)
{
    char text[64], uuid[96], path[DISK_SNAPSHOT_PATH_SIZE];
    struct device_map_info below = {0}, info;
    const struct storage_name name = volume_name(order, index);
    int error = pool->ops->activate(pool, name.text, true, err);
    if (error != 0 || pool->ops->device(pool, name.text, &below) != 0) {
        return error != 0 ? error : error_set(err, DROVER_ENOTFOUND, "this host does not have the snapshot");
    }
    (void)snprintf(text, sizeof(text), "%u:%u %llu", below.major, below.minor, DISK_VOLUME_HEAD / SECTOR);
    (void)snprintf(uuid, sizeof(uuid), "DROVER-SNAP-%s-%" PRIu32, order->uid, order->volumes[index].place);
    const struct device_map_table table = {
        .target = "linear", .parameters = text, .sectors = order->volumes[index].size_bytes / SECTOR, .readonly = true};
    disk_snapshot_path(order->uid, order->volumes[index].place, path);
    error = device_map_create(strrchr(path, '/') + 1, uuid, &table, &info);
    return error != 0 ? error_set(err, error, "cannot create %s: %s", path, strerror(-error)) : 0;
}

static int close_one(const struct storage_pool *pool, const struct disk_snapshot_order *order, size_t index,
                     struct error *err)
{
    char path[DISK_SNAPSHOT_PATH_SIZE];
    const struct storage_name name = volume_name(order, index);
    disk_snapshot_path(order->uid, order->volumes[index].place, path);
    int error = device_map_remove(strrchr(path, '/') + 1);
    return error != 0 ? error_set(err, error, "%s is in use", path) : pool->ops->activate(pool, name.text, false, err);
}

static int remove_one(const struct storage_pool *pool, const struct disk_snapshot_order *order, size_t index,
                      struct error *err)
{
    char path[DISK_SNAPSHOT_PATH_SIZE];
    const struct storage_name name = volume_name(order, index);
    disk_snapshot_path(order->uid, order->volumes[index].place, path);
    int error = device_map_remove(strrchr(path, '/') + 1);
    return error != 0 ? error_set(err, error, "%s is in use", path)
                      : pool->ops->remove(pool, name.text, order->volumes[index].near, err);
}

int disk_snapshot_run(const struct disk_work *work, struct disk_work_result *result)
{
    struct disk_snapshot_order *order = &result->snapshot;
    struct error *err = &result->error;
    int error = 0;
    *order = work->snapshot;
    switch (order->step) {
    case DISK_SNAPSHOT_PREPARE:
        error = prepare(work, order, err);
        if (error == 0 && order->tracking.generation != 0) {
            tracked_snapshot_restart(order);
        }
        return error;
    case DISK_SNAPSHOT_TRACK:
        return track(work, result);
    case DISK_SNAPSHOT_TAKE:
        return take(work, order, err);
    case DISK_SNAPSHOT_PAUSE:
        return pause_writes(work, result);
    case DISK_SNAPSHOT_FIND:
        return find_ids(work, order, false, err);
    case DISK_SNAPSHOT_OPEN:
    case DISK_SNAPSHOT_CLOSE:
    case DISK_SNAPSHOT_REMOVE:
        break;
    }
    for (size_t i = 0; error == 0 && i < order->count; i++) {
        const struct storage_pool pool = pool_of(work, &order->volumes[i]);
        error = order->step == DISK_SNAPSHOT_OPEN    ? open_one(&pool, order, i, err)
                : order->step == DISK_SNAPSHOT_CLOSE ? close_one(&pool, order, i, err)
                                                     : remove_one(&pool, order, i, err);
    }
    return error != 0 || order->step != DISK_SNAPSHOT_OPEN ? error : find_ids(work, order, false, err);
}
