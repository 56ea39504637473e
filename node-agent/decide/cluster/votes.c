/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host gives up its vote in these steps:
 * - It commits HostLeft, so its own log shows that other hosts may have newer entries. If it is the leader, it
 *   transfers leadership.
 * - The leader demotes it to a non-voting follower, and tells it once the demotion is committed.
 * - "drover node shutdown" returns, and the host powers off.
 * - When it is back and has caught up, the leader promotes it. Only then does it count as up.
 */
#include "node-agent/decide/cluster/votes.h"

#include <stddef.h>

#include "consensus/state/cluster_state.h"

#define LEVEL_VOTES 2u
/* A host that asks to be up does so again much sooner. */
#define ASKS_MS 10000u

static bool has_left(const struct votes_view *view, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(view->state, host_id);
    return host != NULL && cluster_state_host_left(host);
}

/* Also one that has left, and was called dead since. */
static bool is_off(const struct votes_view *view, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(view->state, host_id);
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
}

static bool asks(const struct votes_asked *asked, uint64_t host_id, uint64_t now_ms)
{
    for (unsigned i = 0; i < LIMIT_HOSTS; i++) {
        if (asked->hosts[i].host_id == host_id) {
            return now_ms - asked->hosts[i].at_ms < ASKS_MS;
        }
    }
    return false;
}

/*
 * Rule: a host's own log says that it has left before anything is decided without it. If all others are lost then, it does not take its
 * disks for current.
 */
static bool knows(const struct votes_view *view, const struct votes_server *server)
{
    return server->stored_index >= cluster_state_host(view->state, server->host_id)->proof_index;
}

/* A voter that runs, as far as the cluster knows, and could have VMs: this host, if it is one. */
static uint64_t who_stays(const struct votes_view *view)
{
    uint64_t found = 0;
    for (unsigned i = 0; i < view->count; i++) {
        const struct votes_server *server = &view->servers[i];
        const Drover__HostRecord *host = cluster_state_host(view->state, server->host_id);
        bool stays = host != NULL && !host->witness && !is_off(view, server->host_id);
        if (server->votes && stays && (found == 0 || server->host_id == view->self_id)) {
            found = server->host_id;
        }
    }
    return found;
}

static struct votes_change give(const struct votes_asked *asked, const struct votes_view *view, uint64_t now_ms)
{
    for (unsigned i = 0; i < view->count; i++) {
        const struct votes_server *server = &view->servers[i];
        if (!server->votes && (!is_off(view, server->host_id) || asks(asked, server->host_id, now_ms))) {
            return (struct votes_change){.action = VOTES_GIVE, .host_id = server->host_id};
        }
    }
    return (struct votes_change){0};
}

/* Rule: only of an even number of voters. Of three, two are a majority with or without the third one; two that are left need both. */
bool votes_leaves(const struct votes_view *view, uint64_t host_id)
{
    unsigned voters = 0;
    bool votes = false;
    for (unsigned i = 0; i < view->count; i++) {
        voters += view->servers[i].votes;
        votes |= view->servers[i].votes && view->servers[i].host_id == host_id;
    }
    return votes && voters % 2 == 0 && has_left(view, host_id) && who_stays(view) != 0 &&
           cluster_state_view(view->state)->level >= LEVEL_VOTES;
}

struct votes_change votes_decide(const struct votes_asked *asked, const struct votes_view *view, uint64_t now_ms)
{
    struct votes_change change = give(asked, view, now_ms);
    for (unsigned i = 0; i < view->count && change.action == VOTES_KEEP; i++) {
        const struct votes_server *server = &view->servers[i];
        if (!votes_leaves(view, server->host_id) || asks(asked, server->host_id, now_ms)) {
            continue;
        }
        if (server->host_id == view->self_id) {
            change = (struct votes_change){.action = VOTES_HAND_ON, .host_id = who_stays(view)};
        } else if (knows(view, server)) {
            change = (struct votes_change){.action = VOTES_TAKE, .host_id = server->host_id};
        }
    }
    return change;
}

const char *votes_refuse_up(struct votes_asked *asked, const struct votes_view *view, uint64_t host_id, uint64_t now_ms)
{
    unsigned place = 0;
    for (unsigned i = 0; i < LIMIT_HOSTS && asked->hosts[place].host_id != host_id; i++) {
        bool older = asked->hosts[i].at_ms < asked->hosts[place].at_ms;
        place = asked->hosts[i].host_id == host_id || older ? i : place;
    }
    asked->hosts[place].host_id = host_id;
    asked->hosts[place].at_ms = now_ms;
    for (unsigned i = 0; i < view->count; i++) {
        if (view->servers[i].host_id == host_id && !view->servers[i].votes && is_off(view, host_id)) {
            return "it gave up its vote when it was shut down, and must regain it first";
        }
    }
    return NULL;
}
