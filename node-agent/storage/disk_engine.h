/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host's copies of the cluster's disks: thin volumes on its own storage, joined with the copy
 * of another host, and the device that a VM opens. It does what it is told, tells what it sees,
 * and decides nothing: which copy counts is the log's to say (node-agent/decide/storage/disk_plan.h).
 * What it has made lives on while droverd restarts, and is found again. Loop thread only; the
 * work itself is done elsewhere, so that nothing here ever waits for a device.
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

/* The storage below all disks of this host. */
struct disk_pool {
    bool ready;          /* for disks: the first one makes a pool where there is none */
    uint64_t size_bytes; /* that it has, or will have */
    uint64_t used_bytes;
    uint32_t metadata_permille;
    uint32_t full_in_days; /* pool_plan.h */
    uint32_t looks;      /* how often it was looked at how full it is */
    const char *devices;  /* with blanks between them; a file where no device was given */
    const char *emptying; /* device that is being taken out; "": none */
    uint32_t emptied_permille;
    const char *not_emptied; /* why the last one was not; "": it was */
    const char *dead;    /* device that gives errors, with its model, serial number and port; "": none, or not known */
    const char *problem; /* why it can keep no disks, or none any more; "" */
    bool device_missing; /* that is the problem */
    bool has_key;        /* devices that it gets are encrypted */
    bool encrypted;      /* all of them are; not known while it is locked */
    bool locked;         /* since the boot nobody has given the key: the engine is not ready */
};

/* Called from the loop, never from inside a call. */
struct disk_engine_ops {
    void (*changed)(void *owner); /* something is seen differently */
    void (*note)(void *owner, const char *text);
};

struct disk_engine_config {
    const char *folder;      /* STATE/disks: for a pool in a file */
    uint64_t file_pool_bytes; /* its size; 0: half of what is free there */
};

int disk_engine_create(uv_loop_t *loop, const struct disk_engine_config *config,
                       const struct disk_engine_ops *ops, void *owner,
                       struct disk_engine **ret_engine);
/* False until what an earlier run has left was looked at: no order before. */
bool disk_engine_ready(const struct disk_engine *engine);
/* The pool is being opened, and no disk is here until then: after a boot that may take hours, which disk_pool.problem tells. */
bool disk_engine_opening(const struct disk_engine *engine);
/* One at a time for each disk (-EBUSY); its end is seen in disk_seen. */
int disk_engine_order(struct disk_engine *engine, const struct disk_order *order);
/* False: nothing of this disk is here; ret_seen is zeroed then. */
bool disk_engine_seen(struct disk_engine *engine, const char *uid, struct disk_seen *ret_seen);
/* A program that has written to the disk has ended: flushes of before count no more, whether or not it was seen to have it open. */
void disk_engine_written(struct disk_engine *engine, const char *uid);
/* All that are here, also such as the cluster does not know: numbered from 0. */
bool disk_engine_at(struct disk_engine *engine, size_t index, const char **ret_uid);
void disk_engine_pool(struct disk_engine *engine, struct disk_pool *ret_pool);
/* For the disk's resyncs and verifications from now on. */
void disk_engine_pace(struct disk_engine *engine, const char *uid, const struct resync_pace *pace);
/* The IP addresses with which the disk's link was set up. False: it has no link. */
bool disk_engine_link(const struct disk_engine *engine, const char *uid, const char **ret_own, const char **ret_peer);

/*
 * Gives devices to the pool, and makes it if there is none. One that holds data is refused by
 * what is on it (DROVER_EINUSE). `done` once, later. Without any, the first disk makes a pool in
 * a file.
 */
typedef void (*disk_engine_done)(void *owner, int error, const char *text);
struct disk_engine_change {
    const char *const *devices;
    size_t count;
    const struct disk_here
        *here; /* all disks with a copy here: what lay on a dead device is given up, unless it is needed */
    size_t here_count;
    const char *key; /* to encrypt or unlock, as key_text_read() gives it */
};
int disk_engine_pool_add(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                         void *owner);
/*
 * Empties a device and takes it out of the pool; refused when the others have no room. What takes
 * longer goes on after `done`: disk_pool tells how.
 */
int disk_engine_pool_remove(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                            void *owner);

/* As disk_pool_encrypt(). */
int disk_engine_pool_encrypt(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                             void *owner);
/* Also while the engine is not ready. `done` when the pool is open, or LVM takes long to check it. Unlocked already: the key is tried. */
int disk_engine_pool_unlock(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                            void *owner);
/* See disk_pool_recreate(). */
int disk_engine_pool_recreate(struct disk_engine *engine, const struct disk_engine_change *change,
                              disk_engine_done done, void *owner);

struct disk_snapshot_result {
    int error;
    const char *text;
    const struct disk_snapshot_order *order; /* with what was filled in */
    bool in_time;      /* PAUSE: writes stood until the release */
    uint32_t stood_ms; /* for so long */
};

/*
 * One step of a snapshot (disk_snapshot.h). `told` (NULL but for PAUSE and TRACK): it waits for the release; `done` once, later, and not after
 * the engine was closed.
 */
struct disk_snapshot_ops {
    void (*told)(void *owner, const struct disk_snapshot_order *order);
    void (*done)(void *owner, const struct disk_snapshot_result *result);
};
struct disk_snapshot;
int disk_engine_snapshot(struct disk_engine *engine, const struct disk_snapshot_order *order,
                         const struct disk_snapshot_ops *ops, void *owner, struct disk_snapshot **ret_snapshot);
/* Writes that wait go on. */
void disk_engine_snapshot_release(struct disk_snapshot *snapshot);

/* Disks and their devices stay as they are. `closed` once, then free. */
void disk_engine_close(struct disk_engine *engine, void (*closed)(void *owner), void *owner);
void disk_engine_free(struct disk_engine *engine);

/* Versions of another site's VMs are in the pool, or are to be: it is made and watched also without any disk. */
void disk_engine_use_pool(struct disk_engine *engine, bool used);
/* Resumes the devices that a killed process has left suspended. */
void disk_engine_resume_disks(struct disk_engine *engine);

#endif
