/* SPDX-License-Identifier: Apache-2.0 */
/* What a process of the engine's is to do, and what it has found. */
#ifndef DROVER_STORAGE_DISK_DISK_TASK_H
#define DROVER_STORAGE_DISK_DISK_TASK_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "storage/disk/disk_order.h"
#include "storage/disk/snapshot_order.h"

#define DISK_WORK_DISKS   1024u
#define DISK_WORK_DEVICES 512u /* characters */
#define DISK_POOL_MISSING "missing" /* in place of a device: what is not there any more */
#define DISK_MINOR_FIRST  10000u
#define DISK_PORT_FIRST   17000u
/* Of a volume, before what the VM sees: DRBD's bookkeeping for 16 TiB, of which only what
 * is in use takes room. */
#define DISK_VOLUME_HEAD (516ull << 20)
#define DISK_VOLUME_TAIL 65536u /* behind the disk, at least */

enum disk_work_kind {
    DISK_WORK_LOOK, /* at all that is here; after a boot it comes back to life, and may take its time (`tell`) */
    DISK_WORK_ORDER,
    DISK_WORK_SPACE, /* how full things are: no process starts */
    DISK_WORK_POOL_ADD,
    DISK_WORK_POOL_EXTEND,
    DISK_WORK_POOL_REMOVE,
    DISK_WORK_POOL_RECREATE,
    DISK_WORK_POOL_ENCRYPT,
    DISK_WORK_POOL_UNLOCK,
    DISK_WORK_SNAPSHOT,
    DISK_WORK_PACE, /* of the disks whose `minor` and `pace` the caller has put into the result */
};

/* A disk with a copy on this host. */
struct disk_here {
    const char *uid, *name;
    char only[ERROR_TEXT_SIZE]; /* why the copy here must not be lost; "": another one is as good */
};

struct disk_work {
    enum disk_work_kind kind;
    const char *folder;
    uint64_t file_pool_bytes;
    struct resync_pace pace; /* of the order's disk */
    struct disk_order order;
    const char *const *devices;
    size_t device_count;
    const struct disk_here *here; /* POOL_ADD, POOL_REMOVE, POOL_RECREATE, POOL_ENCRYPT */
    size_t here_count;
    const char *key; /* POOL_ENCRYPT, POOL_UNLOCK */
    bool makes_pool; /* LOOK: if there is none yet */
    bool gave_up; /* what was on a dead device, just before */
    struct disk_snapshot_order snapshot;
    void (*tell)(void); /* the process that waits: once, that writes stand; LOOK: that the pool is opened, which may take hours */
};

struct disk_found {
    char uid[DISK_UID_SIZE];
    uint64_t size_bytes; /* that a VM may see at most */
    uint64_t used_bytes;
    bool half_made;
    bool failing; /* its volume gives errors */
    bool has_minor, linked, two_writers, patient, old_options;
    uint32_t minor;
    uint64_t pair_index;                 /* as in disk_seen */
    char peer_address[INET6_ADDRSTRLEN]; /* the same */
    char own_address[INET6_ADDRSTRLEN];
    struct resync_pace pace;
    uint64_t compare_index, compared_bytes; /* as in disk_seen */
};

struct disk_pool_found {
    bool ready;
    uint64_t size_bytes, used_bytes;
    uint64_t spare_bytes; /* that it takes into use when it is filled; LOOK only */
    uint32_t metadata_permille;
    uint32_t full_in_days;     /* pool_plan.h; SPACE only */
    uint32_t emptied_permille; /* of a device that is being taken out; SPACE only */
    bool full;
    char devices[DISK_WORK_DEVICES];
    char dead
        [DISK_WORK_DEVICES]; /* which of them gives errors, and by what people find it; "": none, or not known; SPACE only */
    char problem[ERROR_TEXT_SIZE];
    bool device_missing; /* that is the problem */
};

/* pool_crypt.h */
struct disk_crypt_found {
    bool has_key;
    bool encrypted; /* all that is below the pool, or will be; not known while it is locked */
    bool locked;
};

/* In memory that both processes have. */
struct disk_work_result {
    struct error error;    /* code 0: done */
    uint32_t events_group; /* of DRBD; 0: the kernel has none yet */
    bool has_pool;         /* `pool` was filled */
    struct disk_pool_found pool;
    struct disk_crypt_found crypt; /* LOOK */
    bool pool_removed;             /* POOL_ENCRYPT: to be made anew */
    struct disk_snapshot_order snapshot; /* with what was filled in */
    bool release;                        /* set by the other process: writes may go on */
    bool in_time;
    uint32_t stood_ms;
    uint64_t compare_end_bytes; /* COMPARE: where the part ends that it has begun */
    char unreadable
        [DISK_WORK_DEVICES]; /* ATTACH: DRBD had given the copy up, as a sector of this device could not be read; "": it had not */
    size_t count;
    struct disk_found disks
        [DISK_WORK_DISKS]; /* SPACE: the caller has filled in their uids; POOL_ADD, POOL_REMOVE: the uids of those that were given up */
};

#endif
