/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/status_view.h"

#include <string.h>

#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "fencing/timing.h"

const struct status_host_view *status_view_host(const struct status_view *view, uint64_t host_id)
{
    static const struct status_host_view unknown = {.silent_ms = UINT64_MAX};
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        if (view->hosts[i].host_id == host_id) {
            return &view->hosts[i];
        }
    }
    return &unknown;
}

bool status_view_host_is_down(const struct cluster_state *state, const struct status_view *view,
                              const Drover__HostRecord *host)
{
    const struct status_host_view *seen = status_view_host(view, host->host_id);
    if (host->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return host->state == DROVER__HOST_STATE__HOST_STATE_DEAD && !cluster_state_host_left(host);
    }
    if (!view->leads || seen->usable) {
        return !view->leads && seen->unreachable;
    }
    struct timing timing = {0};
    struct error err;
    (void)timing_from_lease(cluster_state_view(state)->lease_ms, &timing, &err); /* the state has a valid lease */
    return seen->unreachable || seen->unleased_ms >= timing.suspect_ms;
}
