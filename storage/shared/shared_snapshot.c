/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/shared/shared_snapshot.h"

#include <string.h>
#include <time.h>

#include "storage/shared/shared_pause.h"
#include "storage/volume.h"

static struct timespec deadline_from_now(void)
{
    struct timespec deadline = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &deadline); /* always there */
    deadline.tv_sec += SHARED_SNAPSHOT_LIMIT_MS / 1000u;
    return deadline;
}

static int start_part(struct shared_snapshot_part *part, void *(*function)(void *part), struct error *err)
{
    int rv = pthread_create(&part->thread, NULL, function, part);
    return rv == 0 ? 0 : error_set(err, -rv, "cannot start a thread: %s", strerror(rv));
}

static int await_part(const struct shared_snapshot_part *part, const struct timespec *deadline, struct error *err)
{
    if (pthread_clockjoin_np(part->thread, NULL, CLOCK_MONOTONIC, deadline) != 0) {
        return error_set(err, -ETIMEDOUT, "the server of its pool did not answer in time: try again");
    }
    return part->result == 0 ? 0 : error_set(err, part->result, "%s", part->error.text);
}

static void *prepare_on_server(void *argument)
{
    struct shared_snapshot_part *part = argument;
    part->result =
        part->pool.ops->snapshot_prepare(&part->pool, part->volume->volume_id, SNAPSHOT_USE_ROUTINE, &part->error);
    return NULL;
}

/* A host takes one snapshot at a time, so a hung server must not keep it. */
static int prepare_part(struct shared_snapshot_part *part, const char *snapshot_uid, struct error *err)
{
    const struct storage_pool *pool = &part->pool;
    struct disk_snapshot_volume *volume = part->volume;
    const struct storage_name name = name_of_snapshot(snapshot_uid, volume->place);
    if (shared_pause_lock(volume->disk_uid, SHARED_SNAPSHOT_LIMIT_MS) < 0) {
        return error_set(err, -EBUSY, "its disks are busy: try again");
    }
    int rv = pool->ops->find(pool, name.text, &volume->volume_id, err);
    rv = rv != 0 ? rv : pool->ops->find(pool, name_of_replica(volume->disk_uid).text, &volume->origin_id, err);
    rv = rv != 0 ? rv : start_part(part, prepare_on_server, err);
    const struct timespec deadline = deadline_from_now();
    return rv != 0 ? rv : await_part(part, &deadline, err);
}

int shared_snapshot_prepare(struct shared_snapshot *snapshot, struct disk_snapshot_order *order, struct error *err)
{
    int rv = 0;
    snapshot->count = 0;
    for (size_t i = 0; rv == 0 && i < order->count; i++) {
        struct disk_snapshot_volume *volume = &order->volumes[i];
        if (volume->shared) {
            struct shared_snapshot_part *part = &snapshot->parts[snapshot->count++];
            *part = (struct shared_snapshot_part){.pool = pool_open(volume->pool.text), .volume = volume};
            rv = prepare_part(part, order->uid, err);
        }
    }
    return rv;
}

static void *take_part(void *argument)
{
    struct shared_snapshot_part *part = argument;
    const struct disk_snapshot_volume *volume = part->volume;
    part->result = part->pool.ops->snapshot_take(&part->pool, volume->volume_id, volume->origin_id, volume->disk_uid,
                                                 &part->error);
    return NULL;
}

int shared_snapshot_take(struct shared_snapshot *snapshot, struct error *err)
{
    const struct timespec deadline = deadline_from_now();
    int rv = 0;
    for (size_t started = 0, ended = 0; rv == 0 && started < snapshot->count;) {
        struct shared_snapshot_part *part = &snapshot->parts[started++];
        rv = start_part(part, take_part, err);
        bool waits = started == snapshot->count || !pool_can(&part->pool, POOL_CAN_TAKE_PARALLEL);
        while (rv == 0 && waits && ended < started) {
            rv = await_part(&snapshot->parts[ended++], &deadline, err);
        }
    }
    return rv;
}
