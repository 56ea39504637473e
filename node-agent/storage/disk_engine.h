/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the storage commands of droverd, and reports the state of this host's replicas. It decides nothing: disk_plan.h does
 * that, from the cluster state. Volumes and devices survive a restart of droverd, and are discovered again.
 *
 * Loop thread only. No call blocks, because the work is done in child processes (disk_job.h).
 */
#ifndef DROVER_NODE_AGENT_DISK_ENGINE_H
#define DROVER_NODE_AGENT_DISK_ENGINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/err.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "node-agent/decide/storage/resync_share.h"
#include "node-agent/decide/storage/snapshot_plan.h"

struct disk_engine;
struct disk_here;

/* The state of this host's pool. */
struct disk_pool {
    bool ready;          /* also without a pool, which the first disk creates */
    uint64_t size_bytes; /* actual or planned */
    uint64_t used_bytes;
    uint32_t chunk_bytes; /* 0: there is no pool yet */
    uint32_t metadata_permille;
    uint32_t full_in_days;  /* pool_forecast.h */
    uint32_t sync_write_us; /* pool_speed.h; 0: not measured */
    uint32_t looks;         /* counts the usage samples */
    const char *devices;    /* separated by spaces; a file if no device was added */
    const char *emptying;   /* the device that is being removed; "": none */
    uint32_t emptied_permille;
    const char *not_emptied; /* why the last removal failed; "": it succeeded */
    const char *dead;        /* the failed device, with model, serial number and port; "": none is known */
    const char *problem;     /* why it cannot store disks; "": it can */
    bool device_missing;     /* that is the problem */
    bool checking;           /* the problem is LVM's check after a boot, which is not overdue yet */
    bool has_key;            /* new devices are encrypted */
    bool encrypted;          /* all devices are; unknown while it is locked */
    bool locked;             /* it needs its key after a boot, and the engine is not ready */
};

/* Called from the loop, never from inside a call. */
struct disk_engine_ops {
    void (*changed)(void *owner); /* the state of a disk or of the pool has changed */
    void (*note)(void *owner, const char *text);
};

struct disk_engine_config {
    const char *folder;       /* STATE/disks: for a pool in a file */
    uint64_t file_pool_bytes; /* 0: half of the free space there */
};

int disk_engine_create(uv_loop_t *loop, const struct disk_engine_config *config, const struct disk_engine_ops *ops,
                       void *owner, struct disk_engine **ret_engine);
/*
 * An engine serves one pool, the first one the built-in pool. This returns that of a named replicated pool, which it starts
 * if necessary, and which ends with the first. Questions about a UID may go to any of them. NULL: no memory, or closed.
 */
struct disk_engine *disk_engine_of_pool(struct disk_engine *first, const struct pool_word *word);
/* False until the existing volumes have been scanned. Send no command before. */
bool disk_engine_ready(const struct disk_engine *engine);
/* The pool is being activated, which may take hours after a boot. disk_pool.problem reports that. */
bool disk_engine_opening(const struct disk_engine *engine);
/* Starts a command, whose result appears in disk_seen. -EBUSY: the disk has one in progress. */
int disk_engine_order(struct disk_engine *engine, const struct disk_order *order);
/* Returns false, and zeroes `ret_seen`, if this host has no replica of the disk. */
bool disk_engine_seen(struct disk_engine *engine, const char *uid, struct disk_seen *ret_seen);
/* Invalidates earlier flushes, because a writer has ended that the engine may not have seen. */
void disk_engine_written(struct disk_engine *engine, const char *uid);
/* Lists the local replicas from index 0, including those that the cluster does not know. */
bool disk_engine_at(struct disk_engine *engine, size_t index, const char **ret_uid);
void disk_engine_pool(struct disk_engine *engine, struct disk_pool *ret_pool);
/* For the disk's resyncs and verifications from now on. */
void disk_engine_pace(struct disk_engine *engine, const char *uid, const struct resync_pace *pace);
/* barrier_flush.h. DRBD keeps its setting until the disk has a pace. */
void disk_engine_skip_flushes(struct disk_engine *engine, const char *uid, bool skips);
/* A set of enum disk_trap. The layers stay as they are until the first call. */
void disk_engine_trap(struct disk_engine *engine, const char *uid, unsigned traps);
/* Lets a failed read reach DRBD. Repeat it while the disk is `gated`. */
void disk_engine_open_gate(const struct disk_engine *engine, const char *uid);
/* Lets writes continue on the peer alone. Repeat it while the disk is `blocked`. It is no order, as those may wait for it. */
void disk_engine_unblock(const struct disk_engine *engine, const char *uid);
/* The IP addresses with which the disk's link was set up. False: it has no link. */
bool disk_engine_link(const struct disk_engine *engine, const char *uid, const char **ret_own, const char **ret_peer);

/* Reports the result of a pool change, once and after the call has returned. */
typedef void (*disk_engine_done)(void *owner, int error, const char *text);
struct disk_engine_change {
    const char *const *devices;
    size_t count;
    const struct disk_here *here; /* all local replicas; those on a failed device are dropped, unless they are needed */
    size_t here_count;
    const char *key; /* to encrypt or unlock, as key_text_read() gives it */
};
/* Adds devices, and creates the pool if there is none. DROVER_EINUSE: a device contains data. */
int disk_engine_pool_add(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                         void *owner);
/*
 * Moves the data off a device, and removes it. Refused if the other devices lack the space. A long move continues after
 * `done`, and disk_pool reports its progress.
 */
int disk_engine_pool_remove(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                            void *owner);

/* As disk_pool_encrypt(). */
int disk_engine_pool_encrypt(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                             void *owner);
/*
 * Works before the engine is ready. `done` is called when the pool is active, or when LVM's check takes long. If the pool is
 * unlocked already, this only verifies the key.
 */
int disk_engine_pool_unlock(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                            void *owner);
/* See disk_pool_recreate(). */
int disk_engine_pool_recreate(struct disk_engine *engine, const struct disk_engine_change *change,
                              disk_engine_done done, void *owner);

struct disk_snapshot_result {
    int error;
    const char *text;
    const struct disk_snapshot_order *order; /* with its output fields set */
    bool in_time;                            /* PAUSE: writes stayed paused until the release */
    uint32_t stood_ms;                       /* the length of that pause */
};

/*
 * The callbacks of one snapshot step (disk_snapshot.h). `told`, only for PAUSE and TRACK, reports that the step awaits its
 * release. `done` is called once, unless the engine is closed first.
 */
struct disk_snapshot_ops {
    void (*told)(void *owner, const struct disk_snapshot_order *order);
    void (*done)(void *owner, const struct disk_snapshot_result *result);
};
struct disk_snapshot;
int disk_engine_snapshot(struct disk_engine *engine, const struct disk_snapshot_order *order,
                         const struct disk_snapshot_ops *ops, void *owner, struct disk_snapshot **ret_snapshot);
/* Resumes the paused writes. */
void disk_engine_snapshot_release(struct disk_snapshot *snapshot);

/* Leaves all disks and devices active. Free the engine after `closed`. */
void disk_engine_close(struct disk_engine *engine, void (*closed)(void *owner), void *owner);
void disk_engine_free(struct disk_engine *engine);

/* Creates and monitors the pool even without a disk, for the recovery points of another site. */
void disk_engine_use_pool(struct disk_engine *engine, bool used);
/* Resumes the devices that a killed process has left suspended. */
void disk_engine_resume_disks(struct disk_engine *engine);

#endif
