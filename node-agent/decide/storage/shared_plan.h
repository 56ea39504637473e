/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a host does next for a disk in a shared pool: one job, or one report. Pure; used by droverd and by the simulation.
 * docs/internals/shared-pools.md has the rules.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_SHARED_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_SHARED_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"
#include "storage/shared/store_work.h"

/* For a live host to close a disk before it is fenced. */
#define SHARED_RELEASE_MS 10000u

/* What this run of the agent knows of one disk. It begins zeroed, or with what store_ops.list has found. */
struct shared_seen {
    char token[STORE_TOKEN_SIZE]; /* "": it is not attached */
    uint64_t attached_index;      /* the grant for which that was done; 0: not known */
    uint64_t open_bytes;
    bool written; /* by a task, and not flushed */
    uint64_t tried_generation, fenced_generation;
    uint64_t measured_bytes; /* by that fence, if the disk was outdated */
    uint64_t halted_epoch;   /* of the migration for which its merges were stopped */
    uint64_t stored_bytes;
    bool removed;
    bool failing; /* its jobs fail repeatedly */
};

struct shared_view {
    const Drover__ClusterState *record;
    const Drover__HostRecord *host; /* this one, as of this run of its agent */
    bool reached;                   /* this run has probed the pool successfully, and has not lost it */
    uint64_t granted_for_ms;        /* since this run first saw its present grant */
    bool vacated;                   /* it is shutting down, and has no VMM left */
};

struct shared_plan {
    enum store_job job;
    Drover__GrantReport report; /* to be sent if it has a step; a job's parameters otherwise. Borrows its texts. */
};

/* The grant of the host in its present boot; NULL: none. `disk` is NULL, here and below, if no record has the UID. */
const Drover__DiskGrant *shared_plan_grant(const Drover__DiskRecord *disk, const Drover__HostRecord *host);
/* The host has a grant, or has one to release. */
bool shared_plan_concerns(const Drover__DiskRecord *disk, const Drover__HostRecord *host);
/* A migration's target waits until the holder has stopped its merges. */
bool shared_plan_awaits_halt(const Drover__DiskRecord *disk);
struct shared_plan shared_plan_make(const Drover__DiskRecord *disk, const struct shared_seen *seen,
                                    const struct shared_view *view);
/* The plan's job has ended. After an error, any part of it may have been done. `token` is the result of an attachment. */
void shared_plan_ended(struct shared_seen *seen, const struct shared_plan *plan, int error, const char *token);
/* A VM or a task may open the disk on this host. */
bool shared_plan_is_open(const Drover__DiskRecord *disk, const struct shared_seen *seen,
                         const Drover__HostRecord *host);

#endif
