/* SPDX-License-Identifier: Apache-2.0 */
/* One step of a snapshot, as a host's storage carries it out (node-agent/storage/disk_snapshot.h). */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_SNAPSHOT_ORDER_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_SNAPSHOT_ORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node-agent/decide/storage/disk_plan.h"

#define DISK_SNAPSHOT_SOCKET_SIZE 108u
#define DISK_VOLUME_NAME          40u
#define DISK_SNAPSHOT_VOLUMES     17u /* a VM's disks, and its firmware's variables */

enum disk_snapshot_step {
    DISK_SNAPSHOT_PREPARE, /* volumes, so that TAKE takes a moment; refused while the pool is nearly full */
    DISK_SNAPSHOT_TAKE,
    /* As TAKE, by the host that sees to it: `writes` wait from `told` until disk_engine_snapshot_release(), or the limit. */
    DISK_SNAPSHOT_PAUSE,
    /* Instead of those three, on the VM's host only (tracked_snapshot.h): its point in time comes after `told` and the release. */
    DISK_SNAPSHOT_TRACK,
    DISK_SNAPSHOT_REMOVE, /* what there is of it */
    DISK_SNAPSHOT_OPEN,   /* as a block device that can only be read, with what the VM saw: disk_snapshot_path() */
    DISK_SNAPSHOT_CLOSE,
    DISK_SNAPSHOT_FIND, /* nothing but the volumes' thin_id */
};

struct disk_snapshot_volume {
    char disk_uid[DISK_UID_SIZE]; /* PREPARE, TAKE, PAUSE */
    uint32_t place;
    char near[DISK_VOLUME_NAME]; /* REMOVE: a volume here that has most in common with it; "": none */
    uint32_t slot;               /* PAUSE: the disk's */
    uint64_t size_bytes;         /* OPEN: that the VM saw */
    /* In the pool, as thin_delta takes it; PREPARE, OPEN and FIND fill it in. */
    uint32_t thin_id;
    uint32_t origin_id;  /* the disk's own; by PREPARE */
    bool alike;          /* by PAUSE: the other host's copy was connected, and the same */
    bool untracked;      /* the firmware's variables, which are no disk to the VMM */
    uint32_t base_place; /* TRACK */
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
