/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a host does next for its copy of a disk of the cluster's. Pure: the log says which copy
 * counts, the host's storage says what it sees, and one order or one word to the cluster
 * follows. Used by droverd and by the simulation alike.
 *
 * Rules, each with a named test:
 *  - a copy is recorded as behind before a write is acknowledged without it;
 *  - a host that has lost its peer reports that only after the leader has answered it since;
 *  - it is recorded as current only once it has everything, and each write waits for it;
 *  - nothing is done before the log shows this run of the agent: a host that has booted may have
 *    lost what the log calls current;
 *  - a host connects a copy that is behind only once nothing can write to it there;
 *  - only the host that the log names is a disk's peer: by the pair's secret, or else by its address;
 *  - a disk in the bin is as that of a stopped VM until its copies are alike; then nothing of it is up;
 *  - a replica that was detached under a writer is reported before it is used again, also after a reboot;
 *  - a VM goes on without this host's own copy only once the log has that as given up;
 *  - a VM's device is open for writing only where the record says that the VM may run, or is to
 *    arrive, and its guest reads nothing before a flush of all copies.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_DISK_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_DISK_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "consensus/state/storage/replica_detach.h"
#include "proto/cluster.pb-c.h"
#include "storage/disk/disk_order.h"

struct cluster_state;

#define DISK_PATH_SIZE 64

enum disk_link {
    DISK_LINK_OFF,       /* this side does not want one */
    DISK_LINK_WAITS,     /* it does, and the other one is not there */
    DISK_LINK_CONNECTED, /* each write goes to both */
    DISK_LINK_REFUSED,   /* the two sides do not fit: it stays off until it is ordered anew */
};

enum disk_data {
    DISK_DATA_UNKNOWN,
    DISK_DATA_EMPTY, /* or in the middle of being filled */
    DISK_DATA_OLD,   /* known to lack writes */
    DISK_DATA_WHOLE,
};

/* What a host sees of one disk. */
struct disk_seen {
    bool made;      /* its volume exists */
    bool attached;  /* and is in use by its device */
    bool primary;   /* its device may be opened for writing */
    bool leads;     /* the same, whether or not the device for a VM is there: it is made last, and removed first */
    bool held;      /* a program has it open */
    bool suspended; /* writes wait, for word that the other copy does not count */
    bool failing;   /* this host's own storage does not answer, or gives errors */
    bool blocked;   /* DRBD is detaching this replica after an error, and writes may wait for `unblock` */
    bool gated;     /* a failed read waits for `open_gate`, or is reaching DRBD (storage/disk/read_gate.h) */
    bool no_data;   /* requests wait although the link is up: both replicas have been detached */
    enum disk_link link;
    bool two_writers; /* the link allows both sides to be primary */
    bool patient;     /* a write may take the other side long: a copy is being filled */
    bool old_options; /* the link has the settings of an older release */
    uint64_t pair_index;      /* with which the link was set up */
    const char *own_address, *peer_address; /* the same; NULL or "": not known */
    bool peer_unchecked;      /* connected without a pair's secret, and the peer's address is not confirmed */
    const char *intruder;     /* another address has connected, and was not turned away yet; NULL: none */
    enum disk_data own, other;
    uint64_t size_bytes;   /* that the VM sees */
    uint64_t behind_bytes; /* in which the copies differ */
    uint64_t used_bytes;
    /* How often DISK_ORDER_FLUSH has succeeded since the device became primary, was closed, or got one of
     * CONNECT, DISCONNECT, RESUME: the other side may have written meanwhile. */
    uint32_t flushes;
    bool comparing;          /* the copies are being compared */
    uint64_t compare_index;  /* of the last comparison that this side was ordered to do */
    uint64_t compared_bytes; /* that have been, in that one */
    uint32_t unreadable;     /* how often a sector could not be read, and the copy was mended from the other one */
    const char *unreadable_device;   /* where, the last time; "": not known */
    bool busy;                       /* an order is under way */
    bool connects;                   /* that order is DISK_ORDER_CONNECT */
    enum disk_order_kind last_order; /* the last one that has ended */
    int last_error;         /* its result */
    const char *last_text;  /* one line for people when it failed; else "" */
};

/* The cluster's word that one of these holds, or is over: at most one at a time. */
struct disk_word {
    enum disk_word_kind {
        DISK_WORD_NONE,
        DISK_WORD_MADE,
        DISK_WORD_READY,
        DISK_WORD_GONE,
        DISK_WORD_CURRENT, /* of `copy_host_id`; 0: of all copies, which are new */
        DISK_WORD_BEHIND,  /* of `copy_host_id` */
        DISK_WORD_COMPARED,
    } kind;
    uint64_t copy_host_id;
    uint64_t changed_index;
    bool inconsistent; /* READY: as in DiskReady */
    bool detached;     /* BEHIND: as in DiskBehind */
    const char *why;
};

struct disk_plan {
    /* The peer's `changed_index` when it was reported out of date; 0: this host has taken part in a later resync. */
    uint64_t behind_index;
    uint64_t blocked_index; /* this replica's `changed_index` when it was first seen `gated` or `blocked`; 0: it is not */
    bool open_gate, unblock;
    bool clear_detach; /* the evidence in `disk_view.detach` is no longer needed */
    struct disk_order order; /* NONE: nothing to do now. Borrows from the state, and from `seen`. */
    struct disk_word word;
    uint64_t wake_ms;        /* to look again then; 0: when something changes */
};

/* What a host knows beside the log and its storage. */
struct disk_view {
    uint64_t host_id;
    const char *incarnation; /* of the agent's run: before the record shows it, the log here may be older than
                                the host's last boot */
    bool settled;       /* its lease is in force, and the log applied as far as that asks for */
    uint64_t now_ms;
    /* Kept by the caller, from what `seen` shows; 0: it does not. */
    uint64_t lonely_since_ms; /* the link waits */
    uint64_t barred_since_ms; /* this host may not connect to the other one: the traffic would not be encrypted */
    uint64_t made_since_ms;   /* the volume is there */
    uint64_t deviates_since_ms; /* disk_plan_deviates() */
    uint64_t compare_again_ms; /* a comparison that has time goes on then */
    uint64_t ready_index;      /* from disk_plan_ready_index() */
    uint64_t behind_index;     /* from the previous plan */
    uint64_t blocked_index;    /* the same */
    enum replica_detach detach; /* this host's evidence */
    bool vm_detached;           /* after a reboot: it will outdate a local replica of one of the VM's disks */
    bool untrapped;             /* after a reboot: a drive error may have detached one of them, or this one, unnoticed */
    bool relink;               /* the link waits for long: the record may have other addresses than it */
    unsigned refusals;         /* of the link, in a row, while this copy is to be filled */
    bool apart;                /* no connection with the host of the other copy */
    bool unanswered;           /* writes wait, and no lease that was requested since then has been granted */
    bool no_room;              /* a copy can't be filled in this host's pool now */
    bool no_turn;              /* as many are filled here as may be at once */
    bool fails;                /* the VM here is kept waiting by this host's storage, and not only for a moment */
    bool has_pool;             /* for certain: what is not in it is lost */
    uint32_t patience_ms;      /* for the other host to come before it is left behind */
    /* What this host sees of another disk of the same VM. Called only before a takeover. */
    struct disk_seen (*see)(const struct disk_view *view, const Drover__DiskRecord *disk);
    void *owner;
};

void disk_plan_make(const struct cluster_state *state, const Drover__DiskRecord *disk, const struct disk_seen *seen,
                    const struct disk_view *view, struct disk_plan *ret_plan);
/* After each plan: the replica's `changed_index` when it was last reported ready, or 0 if it may have had a link since. */
uint64_t disk_plan_ready_index(const struct disk_seen *seen, const struct disk_view *view, const struct disk_plan *plan);
/* The VM runs here, and this host's storage keeps its disk waiting, or has lost it, while the other copy has everything. */
bool disk_plan_fails(const struct cluster_state *state, const Drover__DiskRecord *disk, const struct disk_seen *seen,
                     uint64_t host_id);
/* The VM there had the other host's copy alone, and has lost it, too: DRBD never lets it have that again. Only a start elsewhere helps, and
 * no migration does. `before`: what this said of the last look, as the link is tried again and again. */
bool disk_plan_stuck(const Drover__DiskRecord *disk, const struct disk_seen *seen, uint64_t host_id, bool before);
/* The log has both replicas as in sync, but DRBD has this one as inconsistent or suspended, as after a manual `drbdsetup`. */
bool disk_plan_deviates(const Drover__DiskRecord *disk, const struct disk_seen *seen, uint64_t host_id);
/* This host's storage does not have it, or does not answer, and the other copy is as good. */
bool disk_plan_lost(const Drover__DiskRecord *disk, const struct disk_seen *seen, uint64_t host_id);
/* On the target of a replica move: its volume is ready for the transfer. */
bool disk_plan_can_receive(const Drover__DiskRecord *disk, const struct disk_seen *seen);
/* On the source of a replica move that is cut: DRBD has no peer, and records each write in its bitmap. */
bool disk_plan_is_isolated(const Drover__DiskRecord *disk, const struct disk_seen *seen);
/* Reading it may wait for another host: while it does, this host can't be shut down. */
bool disk_plan_may_wait(const struct disk_seen *seen);
/* Its device is there, for a guest that starts here or arrives, or for the disk's task. */
bool disk_plan_open(const struct cluster_state *state, const Drover__DiskRecord *disk,
                    const struct disk_seen *seen, uint64_t host_id);

#endif
