/* SPDX-License-Identifier: Apache-2.0 */
/* The commands for this host's replica of a disk. droverd plans them (disk_plan.h), and disk_work.h executes them. */
#ifndef DROVER_STORAGE_DISK_DISK_ORDER_H
#define DROVER_STORAGE_DISK_DISK_ORDER_H

#include <stdbool.h>
#include <stdint.h>

#define DISK_UID_SIZE      17           /* 16 hex digits */
#define DISK_COMPARE_BYTES (1ull << 30) /* verified by one command */
/* A pair index whose secret matches no pair. */
#define DISK_PAIR_NONE UINT64_MAX

enum disk_order_kind {
    DISK_ORDER_NONE,
    /* Creates the volume for `size_bytes`, and its DRBD metadata. */
    DISK_ORDER_MAKE,
    /* Attaches the replica, and replays its activity log after a crash. `alone`: no other replica can be newer. */
    DISK_ORDER_ATTACH,
    /* Starts connecting to `peer_address`, without waiting. A live link gets the new `two_writers` and `patient`. */
    DISK_ORDER_CONNECT,
    /* Disconnects by force. No write of the peer arrives afterwards. `alone`: writes may resume first, as by RESUME. */
    DISK_ORDER_DISCONNECT,
    /* Marks two new replicas as in sync without a resync. `alone`: this is the only one. */
    DISK_ORDER_FIRST,
    /* `alone`: the peer is out of date. The data get a new generation, so that the peer becomes the resync target. */
    DISK_ORDER_PROMOTE,
    /* Makes all earlier writes durable on each connected replica. */
    DISK_ORDER_FLUSH,
    /* Resumes writes without the peer, which is recorded as out of date. */
    DISK_ORDER_RESUME,
    /* Flushes, and then demotes. `alone`: skips the flush, which would wait for the peer. `forget`: severs an open device. */
    DISK_ORDER_DEMOTE,
    /* Removes all devices above the volume. */
    DISK_ORDER_DETACH,
    /* Grows the volume to `size_bytes`, and on the primary also the VM's device. */
    DISK_ORDER_GROW,
    /* Removes the volume and its state files. */
    DISK_ORDER_REMOVE,
    /* Detaches the failing local replica. The VM continues on the peer's. */
    DISK_ORDER_GIVE_UP,
    /* Starts verifying DISK_COMPARE_BYTES from `from_bytes`, without waiting. */
    DISK_ORDER_COMPARE,
};

#define DISK_TRAP_LEVEL 4u /* the cluster level from which there are traps */

/* The kinds of request that wait after an error, whatever its status (storage/disk/error_trap.h). */
enum disk_trap {
    DISK_TRAP_WRITES = 1, /* and flushes */
    DISK_TRAP_READS = 2,
    DISK_TRAP_ALL = DISK_TRAP_WRITES | DISK_TRAP_READS,
};

struct disk_order {
    enum disk_order_kind kind;
    const char *uid;
    const char *name;        /* of the disk, for messages */
    uint32_t slot;           /* selects the DRBD minor and port; equal on both hosts */
    uint64_t size_bytes;     /* MAKE, PROMOTE, GROW: as the VM sees it */
    const char *own_address; /* IP addresses */
    const char *peer_address;
    const char *secret;
    uint64_t pair_index; /* CONNECT: becomes part of the secret, unless it is 0 */
    bool two_writers;    /* CONNECT: both sides may be primary */
    bool patient;        /* CONNECT: the peer's writes may be slow, because of a resync */
    /* CONNECT: this side becomes the resync target, whatever the generations say. It keeps its bitmap. */
    bool discard;
    /* CONNECT, with `discard`: fails rather than invalidate a replica whose resync has just completed. */
    bool only_inconsistent;
    /* CONNECT: this side becomes the resync source. It starts a new generation, unless the peer cannot know its own. */
    bool leads;
    bool forget;      /* CONNECT, with `discard`: this side drops its generations, and gets a full resync */
    bool checksums;   /* CONNECT, with `discard`: blocks that are equal on both sides are not rewritten */
    bool full_resync; /* DISCONNECT: a wrong peer may have cleared the bitmap, so the next resync ignores it */
    bool traps;       /* new layers include read_gate.h; CONNECT: DISK_TRAP_WRITES is in force before a new link */
    bool alone;
    bool expendable;                    /* the local replica is out of date, so its pending writes may fail */
    bool peer_fenced;                   /* a failover may wait, so the end of the link does not wait for the peer */
    bool half_filled;                   /* PROMOTE, with `alone`: even if the replica is inconsistent */
    const char *made_from;              /* MAKE: the snapshot to clone, as "UID-PLACE"; "": none */
    uint64_t compare_index, from_bytes; /* COMPARE; the index identifies the verification */
    bool only_used;                     /* COMPARE: skips space that this replica has not allocated */
};

/* The settings of DRBD's resync controller for one disk. They also pace a verification. */
struct resync_pace {
    uint32_t max_kib;   /* per second */
    uint32_t min_kib;   /* per second, while a guest uses the disk; 0: this side does not slow down */
    uint32_t queue_kib; /* that are kept in flight; guests' writes wait behind them */
};

#endif
