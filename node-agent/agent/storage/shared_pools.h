/* SPDX-License-Identifier: Apache-2.0 */
/* This host's connections to the shared pools: their probes, fence tests and reports. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_SHARED_POOLS_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_SHARED_POOLS_H

#include <stdbool.h>
#include <stdint.h>

#include "node-agent/decide/storage/shared_watch.h"

struct member_context;
struct propose;
struct shared_pool;

/* The caller zeroes it, and sets all members but the last. */
struct shared_pools {
    const struct member_context *context;
    struct propose *propose;
    void (*changed)(void *owner);
    /* An earlier droverd has left this attachment. -ENOMEM */
    int (*found)(void *owner, uint64_t pool_id, const struct store_attachment *attachment);
    /* A removed pool is disconnected once this is false. */
    bool (*in_use)(void *owner, uint64_t pool_id);
    void *owner;
    struct shared_pool *first;
};

/* `host` is this one, or NULL while it has no lease. Returns when to call again; UINT64_MAX: after a change. */
uint64_t shared_pools_look(struct shared_pools *pools, const Drover__HostRecord *host, uint64_t now_ms);
/* Valid during this turn. NULL: the pool's attachments are not known yet. */
const struct store *shared_pools_store(struct shared_pools *pools, uint64_t pool_id);
/* Never NULL. */
const struct shared_watch *shared_pools_watch(const struct shared_pools *pools, uint64_t pool_id);
void shared_pools_close(struct shared_pools *pools);
void shared_pools_done(struct shared_pools *pools);

#endif
