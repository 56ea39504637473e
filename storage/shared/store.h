/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interface to the server of a shared pool (docs/internals/shared-pools.md).
 *
 * Each operation runs in a forked job, and may block for ever or be killed at any point. It must be idempotent, and must destroy
 * nothing if it reaches the server late, after another host has taken the disk over. A host runs one job per disk at a time.
 */
#ifndef DROVER_STORAGE_SHARED_STORE_H
#define DROVER_STORAGE_SHARED_STORE_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "proto/cluster.pb-c.h"

#define STORE_TOKEN_SIZE 80u
#define STORE_DISKS_MAX  1024u
/* In a revoked grant after a cluster restore: every client that the server knows for the disk. */
#define STORE_TOKEN_ALL "*"
/* From `test_fence`: the test ran, and the server does not fence. */
#define STORE_ENOFENCE (-ENOLCK)

struct store {
    const struct store_ops *ops;
    const Drover__ClusterState *record; /* as it was when the job began */
    const Drover__PoolRecord *pool;     /* with its secrets unsealed */
    uint64_t host_id;
    const char *run_directory; /* of droverd */
    const char *state_directory;
};

struct store_space {
    uint64_t size_bytes, used_bytes; /* 0: not known */
    bool full;
};

/* What this host has set up for a disk. */
struct store_attachment {
    char uid[17];
    char token[STORE_TOKEN_SIZE];
    uint64_t open_bytes; /* the size of its device; 0: it is not open */
};

struct store_ops {
    /* ---- The pool ---- */

    /* Connects if necessary, and tests that the server takes writes. A full pool is no error. Runs every 10 s. */
    int (*probe)(const struct store *store, struct store_space *ret_space, struct error *err);
    /* Writes to a scratch disk as a guest would, fences that writer, and expects its next write to fail. */
    int (*test_fence)(const struct store *store, struct error *err);
    /* Undoes the connection of `probe`, after the pool's removal. */
    int (*disconnect)(const struct store *store, struct error *err);

    /* ---- A disk on the server. Only its holder calls these, and the others only after `fence`. ---- */

    /* The server rejects the writes of all revoked grants, and of all generations but the disk's. The data may be gone. */
    int (*fence)(const struct store *store, const Drover__DiskRecord *disk, struct error *err);
    /* The size to which it has grown; may be 0 if it never has. */
    int (*measure)(const struct store *store, const Drover__DiskRecord *disk, uint64_t *ret_bytes, struct error *err);
    /* Creates it with `size_bytes`, blank or from `made_from`. Existing data is never replaced. */
    int (*create)(const struct store *store, const Drover__DiskRecord *disk, struct error *err);
    /* To `size_bytes`; it never shrinks. The holder's grant tells whether a VM may be using it. */
    int (*grow)(const struct store *store, const Drover__DiskRecord *disk, struct error *err);
    /* With all its snapshots. It is closed on this host. */
    int (*remove)(const struct store *store, const Drover__DiskRecord *disk, struct error *err);
    /* Stops its merges, before a migration's target opens it. Only for NFS. */
    int (*halt)(const struct store *store, const Drover__DiskRecord *disk, struct error *err);

    /* ---- A disk on this host ---- */

    /* Creates a client that writes nothing yet. The token, of printable ASCII, names it to `fence`. NULL for NFS. */
    int (*attach)(const struct store *store, const Drover__DiskRecord *disk, char ret_token[STORE_TOKEN_SIZE],
                  struct error *err);
    /* Provides what that use opens, or resizes it to `shared->stored_bytes`. The token is in the log by now. */
    int (*open)(const struct store *store, const Drover__DiskRecord *disk, Drover__GrantUse use, struct error *err);
    /* Undoes both. Success proves that no write with its token is pending; -EBUSY: it is in use. */
    int (*close)(const struct store *store, const char *uid, struct error *err);
    /* Lists what an earlier droverd has left, without asking the server. Returns the number. */
    int (*list)(const struct store *store, struct store_attachment ret_attachments[STORE_DISKS_MAX], struct error *err);
};

#endif
