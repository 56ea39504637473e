/* SPDX-License-Identifier: Apache-2.0 */
/* This host's disks in shared pools: runs the jobs and sends the reports that shared_plan.h asks for. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_SHARED_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_SHARED_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/peer.pb-c.h"
#include "storage/shared/store_work.h"

struct agent_shared;
struct member_context;
struct propose;

/* A job of another module on one disk. */
struct shared_call {
    store_function run; /* in a forked process */
    const void *context;
    uint32_t limit_ms; /* 0: none */
    /* Once, later. DROVER_ECANCELLED: the grant has ended, or the agent is stopping. */
    void (*done)(void *owner, const struct error *result);
    void *owner;
};

int agent_shared_create(const struct member_context *context, struct propose *propose,
                        struct agent_shared **ret_shared);
/* `settled`: the lease is in force. `vacated`: as in shared_view. Returns the ms until the next call. */
uint32_t agent_shared_tick(struct agent_shared *shared, bool settled, bool vacated);
/* The VMs' disks are closed and released, as far as their pools allow, so the host may be switched off. */
bool agent_shared_is_vacated(const struct agent_shared *shared);
/* A VM or a task may open the disk here. */
bool agent_shared_is_open(const struct agent_shared *shared, const Drover__DiskRecord *disk);
/* A task has written to the disk, which counts as open again after a flush. */
void agent_shared_written(struct agent_shared *shared, const Drover__DiskRecord *disk);
/* For long, a pool of the VM has been reached only by other hosts. */
bool agent_shared_is_lost(const struct agent_shared *shared, const Drover__VmRecord *vm, uint64_t now_ms);
/* The same, or the jobs on one of its disks keep failing: another host should try to start it. */
bool agent_shared_cannot_open(const struct agent_shared *shared, const Drover__VmRecord *vm, uint64_t now_ms);
/* This host is the disk's fenced holder, and the disk needs no job. */
bool agent_shared_is_idle(const struct agent_shared *shared, const Drover__DiskRecord *disk);
/* -EBUSY unless it is idle. */
int agent_shared_run(struct agent_shared *shared, const Drover__DiskRecord *disk, const struct shared_call *call);
/* Valid during this turn. NULL: this host does not reach the pool. */
const struct store *agent_shared_store(struct agent_shared *shared, uint64_t pool_id);
/* Adds a status for each disk with a task here. It is valid until the next call. */
void agent_shared_report(struct agent_shared *shared, Drover__LeaseRequest *request);
/* The disks stay open. Calls `closed` at once. */
void agent_shared_close(struct agent_shared *shared, void (*closed)(void *owner), void *owner);
void agent_shared_free(struct agent_shared *shared);

#endif
