/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/tracked_snapshot.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/device_map.h"
#include "base/file.h"
#include "proto/control_call.h"
#include "storage/disk/change_copy.h"
#include "storage/disk/disk_task.h"

#define NAME_SIZE       64u
#define SECTOR_BYTES    512u
#define REPLY_S         5u
#define RELEASE_POLL_US 5000u
#define FULL_PERCENT    75u /* copies are freed by the next anchor, which is refused above 85 % */

static_assert(DISK_SNAPSHOT_VOLUMES <= CHANGE_COPY_DISKS, "each volume may be tracked");

struct tracker {
    const struct disk_snapshot_order *order;
    const struct disk_snapshot_volume *volumes[DISK_SNAPSHOT_VOLUMES]; /* of the copy's disks */
    struct storage_pool pools[DISK_SNAPSHOT_VOLUMES];                  /* the same */
    struct control_call call;
    struct change_copy copy;
};

static int ask(void *owner, size_t disk, Drover__ControlChanges *order, const Drover__DiskChanges **ret_reply,
               struct error *err)
{
    struct tracker *tracker = owner;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    Drover__ControlChanges changes = *order;
    const Drover__ControlReply *reply = NULL;
    struct storage_name path = name_format("/dev/mapper/%s", name_of_layer(tracker->volumes[disk]->disk_uid, "").text);
    changes.path = path.text;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_CHANGES;
    request.changes = &changes;
    int rv =
        tracker->call.socket >= 0 ? 0 : control_call_connect(&tracker->call, tracker->order->tracking.socket, REPLY_S);
    rv = rv != 0 ? rv : control_call_ask(&tracker->call, &request, NULL, &reply);
    if (rv != 0) {
        return error_set(err, rv, "the VMM does not respond: %s", err_text(rv));
    }
    *ret_reply = reply->changes;
    return reply->changes != NULL ? 0 : error_set(err, DROVER_EWRONGSTATE, "%s", reply->message);
}

/* The kernel's Documentation/block/stat.rst has the fields. */
static int read_written(void *owner, size_t disk, uint64_t *ret_bytes, struct error *err)
{
    const struct tracker *tracker = owner;
    char path[NAME_SIZE], text[512] = "";
    struct device_map_info info = {0};
    uint64_t written = 0, discarded = 0;
    const struct storage_name name = name_of_layer(tracker->volumes[disk]->disk_uid, "");
    (void)device_map_info(name.text, &info); /* else there is no such file */
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", info.major, info.minor);
    if (file_read_text(path, text, sizeof(text)) <= 0 ||
        sscanf(text, "%*s %*s %*s %*s %*s %*s %" SCNu64 " %*s %*s %*s %*s %*s %*s %" SCNu64, &written, &discarded) !=
            2) {
        return error_set(err, -EIO, "cannot read the statistics of %s", name.text);
    }
    *ret_bytes = (written + discarded) * SECTOR_BYTES;
    return 0;
}

static void tracker_init(struct tracker *tracker, const struct disk_snapshot_order *order)
{
    struct change_copy *copy = &tracker->copy;
    tracker->order = order;
    tracker->call = CONTROL_CALL_NONE;
    *copy = (struct change_copy){.ask = ask,
                                 .written_bytes = read_written,
                                 .owner = tracker,
                                 .most_ms = order->tracking.copy_ms,
                                 .head_bytes = DISK_VOLUME_HEAD};
    copy->hold_ms = order->limit_ms < DISK_CHANGES_HOLD_MAX_MS ? order->limit_ms : DISK_CHANGES_HOLD_MAX_MS;
    for (size_t i = 0; i < order->count; i++) {
        if (!order->volumes[i].untracked) {
            tracker->volumes[copy->count] = &order->volumes[i];
            tracker->pools[copy->count] = pool_open(order->volumes[i].pool.text);
            copy->disks[copy->count++] =
                (struct change_copy_disk){.source = -1, .target = -1, .size_bytes = order->volumes[i].size_bytes};
        }
    }
}

static const char *copy_name(const struct disk_snapshot_order *order, const char *uid, char ret_name[NAME_SIZE])
{
    (void)snprintf(ret_name, NAME_SIZE, "%s/%" PRIu64, uid, order->tracking.generation);
    return ret_name;
}

/* Also removes the volumes of an earlier attempt that was killed. */
static void tracker_done(struct tracker *tracker, bool failed)
{
    control_call_done(&tracker->call);
    for (size_t i = 0; i < tracker->copy.count; i++) {
        const struct storage_pool *pool = &tracker->pools[i];
        const struct storage_name name = name_of_snapshot(tracker->order->uid, tracker->volumes[i]->place);
        const struct storage_name base =
            name_of_snapshot(tracker->order->tracking.base_uid, tracker->volumes[i]->base_place);
        struct device_map_info info;
        struct error unused = {0};
        cleanup_fd(&tracker->copy.disks[i].source);
        cleanup_fd(&tracker->copy.disks[i].target);
        if (pool->ops->device(pool, name.text, &info) == 0) {
            (void)(failed ? pool->ops->remove(pool, name.text, base.text, &unused)
                          : pool->ops->activate(pool, name.text, false, &unused));
        }
    }
}

void tracked_snapshot_restart(const struct disk_snapshot_order *order)
{
    struct tracker tracker;
    struct error unused = {0};
    char name[NAME_SIZE];
    tracker_init(&tracker, order);
    if (change_copy_restart(&tracker.copy, copy_name(order, order->uid, name), &unused) != 0) {
        change_copy_abort(&tracker.copy);
    }
    control_call_done(&tracker.call);
}

static int open_volume(const struct storage_pool *pool, const char *name, int flags, int *ret_fd, struct error *err)
{
    int fd = pool->ops->open(pool, name, flags | O_DIRECT);
    if (fd < 0) {
        return error_set(err, fd, "cannot open %s: %s", name, strerror(-fd));
    }
    *ret_fd = fd;
    return 0;
}

/* The source is the thin volume: an open DRBD device could not be handed over when the VM stops or migrates. */
static int open_disk(struct tracker *tracker, size_t index, struct error *err)
{
    const struct disk_snapshot_volume *volume = tracker->volumes[index];
    const struct storage_pool *pool = &tracker->pools[index];
    struct change_copy_disk *disk = &tracker->copy.disks[index];
    const struct storage_name name = name_of_snapshot(tracker->order->uid, volume->place);
    const struct storage_name base = name_of_snapshot(tracker->order->tracking.base_uid, volume->base_place);
    int rv = pool->ops->clone(pool, name.text, base.text, SNAPSHOT_USE_ROUTINE, err);
    rv = rv != 0 ? rv : pool->ops->activate(pool, name.text, true, err);
    rv = rv != 0 ? rv : open_volume(pool, name.text, O_RDWR, &disk->target, err);
    return rv != 0 ? rv : open_volume(pool, name_of_replica(volume->disk_uid).text, O_RDONLY, &disk->source, err);
}

/* Lowers `*most_bytes` to what may be copied into the pool. */
static int limit_copy(const struct storage_pool *pool, uint64_t *most_bytes, struct error *err)
{
    struct pool_status space;
    if (!pool_can(pool, POOL_CAN_LINK_CLONES)) {
        return error_set(err, -EOPNOTSUPP, "the pool has no linked clones");
    }
    pool->ops->space(pool, &space);
    uint64_t full_bytes = space.metadata_permille < 10 * FULL_PERCENT ? space.size_bytes / 100 * FULL_PERCENT : 0;
    if (space.used_bytes >= full_bytes) {
        return error_set(err, DROVER_ENOSPACE, "the pool is over %u %% full", FULL_PERCENT);
    }
    uint64_t bytes = (full_bytes - space.used_bytes) / pool->ops->chunk_bytes(pool) * DISK_CHANGES_CHUNK_BYTES;
    *most_bytes = bytes < *most_bytes ? bytes : *most_bytes;
    return 0;
}

static int copy_ahead(struct tracker *tracker, const struct disk_work *work, struct disk_work_result *result)
{
    struct error *err = &result->error;
    char name[NAME_SIZE];
    int rv = 0;
    tracker->copy.most_bytes = UINT64_MAX;
    for (size_t i = 0; rv == 0 && i < tracker->copy.count; i++) {
        rv = limit_copy(&tracker->pools[i], &tracker->copy.most_bytes, err);
    }
    rv = rv != 0 ? rv
                 : change_copy_begin(&tracker->copy, copy_name(tracker->order, tracker->order->tracking.base_uid, name),
                                     err);
    for (size_t i = 0; rv == 0 && i < tracker->copy.count; i++) {
        rv = open_disk(tracker, i, err);
    }
    rv = rv != 0 ? rv : change_copy_converge(&tracker->copy, err);
    if (rv != 0) {
        return rv;
    }
    work->tell();
    while (!__atomic_load_n(&result->release, __ATOMIC_ACQUIRE)) { /* the guest freezes its file systems */
        (void)usleep(RELEASE_POLL_US);
    }
    tracker->copy.most_ms = (uint32_t)(tracker->copy.copying_ns / NS_PER_MS) + tracker->copy.hold_ms;
    return change_copy_converge(&tracker->copy, err);
}

int tracked_snapshot_take(const struct disk_work *work, struct disk_work_result *result,
                          int (*at_cut)(void *owner, struct error *err), void *owner)
{
    struct disk_snapshot_order *order = &result->snapshot;
    struct error *err = &result->error;
    struct tracker tracker;
    struct change_copy *copy = &tracker.copy;
    char name[NAME_SIZE];
    tracker_init(&tracker, order);
    int rv = copy_ahead(&tracker, work, result);
    rv = rv != 0 ? rv : change_copy_cut(copy, err);
    rv = rv != 0 ? rv : at_cut(owner, err);
    rv = rv != 0 ? rv : change_copy_commit(copy, copy_name(order, order->uid, name), err);
    if (rv != 0) {
        change_copy_abort(copy);
    }
    if (__atomic_load_n(&result->release, __ATOMIC_ACQUIRE)) {
        work->tell(); /* the guest can thaw */
    }
    result->stood_ms = copy->held_since_ms != 0 ? (uint32_t)(clock_now_ms() - copy->held_since_ms) : 0;
    order->tracking.copied_bytes = copy->copied_bytes;
    for (size_t i = 0; rv == 0 && i < copy->count; i++) {
        rv = fdatasync(copy->disks[i].target) == 0
                 ? 0
                 : error_set(err, -errno, "cannot flush the snapshot: %s", strerror(errno));
    }
    tracker_done(&tracker, rv != 0);
    return rv;
}
