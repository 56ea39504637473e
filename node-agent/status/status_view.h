/* SPDX-License-Identifier: Apache-2.0 */
/* What one agent knows about the cluster at one moment, beside the replicated state. Pure. */
#ifndef DROVER_NODE_AGENT_STATUS_STATUS_VIEW_H
#define DROVER_NODE_AGENT_STATUS_STATUS_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/peer.pb-c.h"

struct cluster_state;

struct status_host_view {
    uint64_t host_id;
    bool votes;
    bool unreachable; /* this agent cannot connect to it */
    bool refuses;     /* because nothing listens there */
    /* Only the leader knows the rest. */
    bool usable;          /* its lease is current */
    uint64_t silent_ms;   /* since its last request; UINT64_MAX: there was none in this term */
    uint64_t unleased_ms; /* since its last lease, or since the term began: fencing counts from then */
};

struct status_view {
    uint64_t self_host_id;
    bool leads; /* false: the agent reaches no leader, and the state is the last one that it knows */
    uint64_t now_unix_ms;
    uint64_t quorum_lost_unix_ms; /* 0: not known */
    struct status_host_view hosts[LIMIT_HOSTS];
    /*
     * The hosts' last reports, as controller_observed() and controller_disk_observed(). Called only with `leads`. Both
     * are NULL on a host that judges in place of a leader of an older release.
     */
    const Drover__VmStatus *(*vm_report)(void *owner, uint64_t vm_id, uint64_t *ret_host_id, uint64_t *ret_at_ms);
    const Drover__DiskStatus *(*disk_report)(void *owner, uint64_t disk_id, uint64_t host_id); /* may be NULL */
    void *owner;
};

/* Never NULL: a host that the view lacks counts as one that has just joined. */
const struct status_host_view *status_view_host(const struct status_view *view, uint64_t host_id);
/*
 * Whether the host has failed: it is fenced, or does not respond. A planned shutdown is no failure, and a new leader
 * gives the hosts that it reaches some time to ask for their leases.
 */
bool status_view_host_is_down(const struct cluster_state *state, const struct status_view *view,
                              const Drover__HostRecord *host);

#endif
