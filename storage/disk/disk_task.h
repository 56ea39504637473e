/* SPDX-License-Identifier: Apache-2.0 */
/* The input and the result of a disk job (disk_work.h). */
#ifndef DROVER_STORAGE_DISK_DISK_TASK_H
#define DROVER_STORAGE_DISK_DISK_TASK_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "storage/disk/disk_order.h"
#include "storage/disk/snapshot_order.h"
#include "storage/volume.h"

#define DISK_WORK_DISKS   1024u
#define DISK_POOL_MISSING "missing" /* stands for the missing devices */
#define DISK_MINOR_FIRST  10000u
/* Followed by a DRBD minor, in the folder: holds the boot ID of the last attach, until DISK_ORDER_DETACH. */
#define DISK_ATTACH_NOTE "minor-"
/* After that name: an I/O error has detached the replica, or is about to, while the disk is open for writing. */
#define DISK_ERROR_NOTE_ENDING ".failed"
/* After that name: all of DISK_TRAP_ALL was in force when the replica last had a link. It outlasts a boot. */
#define DISK_TRAP_NOTE_ENDING ".trapped"
#define DISK_PORT_FIRST       17000u
/* The file in the state directory with the seconds that the last activation of the pool took. */
#define DISK_POOL_OPENED "opened"

enum disk_work_kind {
    DISK_WORK_LOOK, /* scans the pool and its replicas; after a boot, activates them first */
    DISK_WORK_ORDER,
    DISK_WORK_SPACE, /* samples the usage, without starting a program */
    DISK_WORK_POOL_ADD,
    DISK_WORK_POOL_EXTEND,
    DISK_WORK_POOL_REMOVE,
    DISK_WORK_POOL_RECREATE,
    DISK_WORK_POOL_ENCRYPT,
    DISK_WORK_POOL_UNLOCK,
    DISK_WORK_SNAPSHOT,
    DISK_WORK_PACE,    /* of the disks whose `minor`, `pace` and `skips_flushes` the caller has put into the result */
    DISK_WORK_MEASURE, /* pool_speed.h */
    DISK_WORK_TRAPS,   /* of the disks whose `uid`, `minor` and `traps` the caller has put into the result */
    DISK_WORK_GATES,   /* read_gate_release() */
};

/* A disk with a replica on this host. */
struct disk_here {
    const char *uid, *name;
    char only[ERROR_TEXT_SIZE]; /* why this replica must not be lost; "": another one is in sync */
};

struct disk_work {
    enum disk_work_kind kind;
    const struct storage_pool *pool;
    const char *folder; /* its state directory */
    uint64_t file_pool_bytes;
    struct resync_pace pace; /* of the order's disk */
    struct disk_order order;
    const char *const *devices;
    size_t device_count;
    const struct disk_here *here; /* POOL_ADD, POOL_REMOVE, POOL_RECREATE, POOL_ENCRYPT */
    size_t here_count;
    const char *key; /* POOL_ENCRYPT, POOL_UNLOCK */
    bool makes_pool; /* LOOK: if there is none yet */
    bool gave_up;    /* the data on a failed device has just been dropped */
    struct disk_snapshot_order snapshot;
    void (*tell)(void); /* notifies droverd that writes are paused, or for LOOK, that a slow activation begins */
};

struct disk_found {
    char uid[DISK_UID_SIZE];
    uint64_t size_bytes; /* the most that the volume offers a VM */
    uint64_t used_bytes;
    bool half_made;
    bool failing; /* its volume returns I/O errors */
    bool has_minor, linked, two_writers, patient, old_options;
    uint32_t minor;
    uint64_t pair_index;                 /* as in disk_seen */
    char peer_address[INET6_ADDRSTRLEN]; /* the same */
    char own_address[INET6_ADDRSTRLEN];
    struct resync_pace pace;
    bool skips_flushes;
    unsigned traps; /* enum disk_trap */
    bool traps_set;
    uint64_t compare_index, compared_bytes; /* as in disk_seen */
};

/* pool_crypt.h */
struct disk_crypt_found {
    bool has_key;
    bool encrypted; /* all present and future devices are; unknown while it is locked */
    bool locked;
};

/* In memory that the job shares with droverd. */
struct disk_work_result {
    struct error error;    /* code 0: done */
    uint32_t events_group; /* of DRBD; 0: the kernel has none yet */
    bool has_pool;         /* `pool` was filled */
    struct pool_status pool;
    uint32_t sync_write_us;              /* LOOK, MEASURE; 0: not measured */
    struct disk_crypt_found crypt;       /* LOOK */
    bool pool_removed;                   /* POOL_ENCRYPT: it is being recreated */
    struct disk_snapshot_order snapshot; /* with its output fields set */
    bool release;                        /* set by droverd: writes may resume */
    bool in_time;
    uint32_t stood_ms;
    uint64_t compare_end_bytes;         /* COMPARE: the end of the range that is being verified */
    char unreadable[POOL_DEVICES_SIZE]; /* ATTACH: the device whose read error made DRBD detach; "": none */
    size_t count;
    struct disk_found
        disks[DISK_WORK_DISKS]; /* SPACE: the caller sets the UIDs; POOL_ADD, POOL_REMOVE: those dropped */
};

#endif
