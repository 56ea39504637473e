/* SPDX-License-Identifier: Apache-2.0 */
/* One step of a snapshot, which disk_snapshot.h executes. */
#ifndef DROVER_STORAGE_DISK_SNAPSHOT_ORDER_H
#define DROVER_STORAGE_DISK_SNAPSHOT_ORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/replica/pool_word.h"
#include "storage/disk/disk_order.h"

#define DISK_SNAPSHOT_SOCKET_SIZE 108u
#define DISK_VOLUME_NAME          40u
#define DISK_SNAPSHOT_VOLUMES     17u /* a VM's disks, and its firmware's variables */

enum disk_snapshot_step {
    DISK_SNAPSHOT_PREPARE, /* creates the volumes, so that TAKE is fast; refused while the pool is nearly full */
    DISK_SNAPSHOT_TAKE,
    /* TAKE on the coordinating host. Writes are paused from `told` until disk_engine_snapshot_release(), or the limit. */
    DISK_SNAPSHOT_PAUSE,
    /* Replaces those three, on the VM's host only (tracked_snapshot.h). Its point in time follows `told` and the release. */
    DISK_SNAPSHOT_TRACK,
    DISK_SNAPSHOT_REMOVE, /* also an incomplete snapshot */
    DISK_SNAPSHOT_OPEN,   /* as the read-only block device disk_snapshot_path() */
    DISK_SNAPSHOT_CLOSE,
    DISK_SNAPSHOT_FIND, /* only fills in `volume_id` */
};

struct disk_snapshot_volume {
    char disk_uid[DISK_UID_SIZE]; /* PREPARE, TAKE, PAUSE */
    struct pool_word pool;
    uint32_t place;
    char near[DISK_VOLUME_NAME]; /* REMOVE: the local volume that shares most blocks with it; "": none */
    uint32_t slot;               /* PAUSE: of the disk */
    uint64_t size_bytes;         /* OPEN: as the VM saw it */
    uint32_t volume_id;          /* in the pool; set by PREPARE, OPEN and FIND */
    uint32_t origin_id;          /* of the disk's volume; set by PREPARE */
    bool alike;                  /* set by PAUSE: the peer was connected and in sync */
    bool untracked;              /* the firmware's variables, which are no disk to the VMM */
    bool shared;                 /* PREPARE, PAUSE: its pool is shared (shared_snapshot.h) */
    uint32_t base_place;         /* TRACK */
};

struct disk_snapshot_order {
    enum disk_snapshot_step step;
    char uid[DISK_UID_SIZE];
    bool recovery;     /* PREPARE: it saves data from a resync, so a worn pool takes it too */
    bool writes;       /* PAUSE: a VM may have the disks open here */
    uint32_t limit_ms; /* PAUSE, TRACK */
    struct disk_snapshot_tracking {
        uint64_t generation; /* rises when anything but this VMM may have changed a disk; 0: nothing is tracked */
        char base_uid[DISK_UID_SIZE];           /* the snapshot that TRACK builds on; "": there is none */
        char socket[DISK_SNAPSHOT_SOCKET_SIZE]; /* the VMM's; filled in by the agent */
        uint32_t copy_ms;                       /* TRACK gives up after copying for so long */
        uint64_t copied_bytes;                  /* by TRACK */
    } tracking;
    size_t count;
    struct disk_snapshot_volume volumes[DISK_SNAPSHOT_VOLUMES];
};

#endif
