/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/logs/log_failover.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"

#define CAUSE_SIZE 80u

static const char *host_of(const struct cluster_state *state, const Drover__Event *event)
{
    const Drover__HostRecord *host = cluster_state_host(state, event->host_id);
    return host != NULL ? host->name : "a removed host";
}

/* The event that took the VM from its host before the start at `position`. NULL: the start has another cause. */
static const Drover__Event *taken_before(const Drover__ClusterState *view, size_t position)
{
    for (size_t i = position; i-- > 0;) {
        const Drover__Event *event = view->events[i];
        if (event->vm_id == view->events[position]->vm_id &&
            text_list_has("vm.taken,vm.started,vm.wanted", event->kind)) {
            return strcmp(event->kind, "vm.taken") == 0 ? event : NULL;
        }
    }
    return NULL;
}

/* The proof's own text is left out: it may name a BMC, which a VM's operator must not see. */
static const char *cause_of(const Drover__ClusterState *view, const Drover__Event *taken, char text[CAUSE_SIZE])
{
    for (size_t i = 0; i < view->n_events; i++) {
        const Drover__Event *event = view->events[i];
        if (event->index == taken->index && event->proof != NULL && strcmp(event->kind, "host.dead") == 0) {
            uint64_t silent_s = event->proof->silent_ms / MS_PER_S;
            (void)snprintf(text, CAUSE_SIZE, "did not respond for %" PRIu64 " s and was fenced", silent_s);
            return silent_s > 0 ? text : "was fenced";
        }
    }
    return "went offline";
}

bool log_failover_text(const struct cluster_state *state, size_t position, char *ret_text, size_t size)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    const Drover__Event *event = view->events[position];
    const Drover__Event *taken = strcmp(event->kind, "vm.started") == 0 ? taken_before(view, position) : NULL;
    const char *host = host_of(state, event);
    char cause[CAUSE_SIZE];
    if (taken != NULL && taken->host_id != event->host_id) {
        (void)snprintf(ret_text, size, "failover: the VM failed over from %s to %s, because %s %s",
                       host_of(state, taken), host, host_of(state, taken), cause_of(view, taken, cause));
    } else if (strcmp(event->kind, "vm.taken") == 0) {
        (void)snprintf(ret_text, size, "failover: the VM no longer runs on %s, which %s", host,
                       cause_of(view, event, cause));
    } else if (strcmp(event->kind, "vm.frozen") == 0) {
        (void)snprintf(ret_text, size, "the VM was frozen on %s, which could not renew its lease with the cluster",
                       host);
    } else {
        return false;
    }
    return true;
}
