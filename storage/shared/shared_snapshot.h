/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of DISK_SNAPSHOT_PAUSE for the volumes in shared pools. Only for a process that ends afterwards: that frees the locks,
 * and stops a request that has timed out.
 */
#ifndef DROVER_STORAGE_SHARED_SHARED_SNAPSHOT_H
#define DROVER_STORAGE_SHARED_SHARED_SNAPSHOT_H

#include <pthread.h>

#include "storage/disk/snapshot_order.h"
#include "storage/pool.h"

#define SHARED_SNAPSHOT_LIMIT_MS 20000u

/* Private. It must stay valid until the process ends, like the order. */
struct shared_snapshot {
    struct shared_snapshot_part {
        struct storage_pool pool;
        struct disk_snapshot_volume *volume;
        pthread_t thread;
        int result;
        struct error error;
    } parts[DISK_SNAPSHOT_VOLUMES];
    size_t count;
};

/* Does all that is possible before writes are paused. */
int shared_snapshot_prepare(struct shared_snapshot *snapshot, struct disk_snapshot_order *order, struct error *err);
/* Returns within SHARED_SNAPSHOT_LIMIT_MS, whatever the servers do. */
int shared_snapshot_take(struct shared_snapshot *snapshot, struct error *err);

#endif
