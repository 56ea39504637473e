/* SPDX-License-Identifier: Apache-2.0 */
/* The end of an update: a day after each member has said that it knows the next level, the cluster has it (level_wait.h). */
#include <string.h>

#include "consensus/commands/command.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/update/level_wait.h"
#include "node-agent/decide/leader/controller_private.h"

/* The highest level that all members know; those that are away now may be of any release. */
static uint32_t common_level(const struct controller *controller, const Drover__ClusterState *view, uint64_t now_ms)
{
    uint32_t level = LEVEL_NEWEST;
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__LeaseRequest *report = NULL;
        for (unsigned h = 0; h < controller->host_count; h++) {
            if (controller->hosts[h].host_id == view->hosts[i]->host_id) {
                report = controller->hosts[h].report;
            }
        }
        if (report == NULL || !controller_host_usable(controller, report->host_id, now_ms)) {
            return 0;
        }
        level = report->level < level ? report->level : level;
    }
    return level;
}

/* After a downgrade of all hosts, no leader of this release has heard an older one. Only the host records show it. */
static bool any_other_release(const Drover__ClusterState *view)
{
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (view->hosts[i]->version[0] != '\0' && strcmp(view->hosts[i]->version, DROVER_VERSION) != 0) {
            return true;
        }
    }
    return false;
}

/* `first_unix_ms`: when a repeated event was first logged; else 0. */
static void tell(struct controller *controller, enum event_message message, uint64_t first_unix_ms)
{
    controller_event(controller, message, (struct controller_subject){0}, EVENT_ARGUMENTS(.unix_ms = first_unix_ms));
}

/* The state keeps a limited number of events: on a busy cluster that is less than a day of them. */
static bool tell_again(struct controller *controller, const Drover__ClusterState *view)
{
    const Drover__Event *fading = level_wait_fading(view);
    if (fading == NULL) {
        return false;
    }
    bool begun = strcmp(fading->kind, LEVEL_WAIT_BEGUN) == 0;
    tell(controller, begun ? EVENT_LEVEL_WAIT_CONTINUES : EVENT_LEVEL_WAIT_ENDED, level_wait_since(fading));
    return true;
}

uint32_t controller_raise_level(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    if (view->level >= LEVEL_NEWEST || now_ms < controller->level_again_ms) {
        return controller->timing.lease_ms;
    }
    if (tell_again(controller, view)) {
        controller->level_again_ms = now_ms + controller->timing.lease_ms;
        return controller->timing.lease_ms;
    }
    uint32_t level = common_level(controller, view, now_ms);
    enum level_wait wait =
        level == 0 ? LEVEL_WAIT_LONGER : level_wait(view, controller_clock(controller, state, now_ms));
    if (level <= view->level) {
        if ((level != 0 || any_other_release(view)) && level_wait_end(view) != 0) { /* also when its day is over */
            controller->level_again_ms = now_ms + controller->timing.lease_ms;
            tell(controller, EVENT_LEVEL_WAIT_BROKEN, 0);
        }
        return controller->timing.renew_ms;
    }
    if (wait != LEVEL_WAIT_OVER) {
        controller->level_again_ms = now_ms + controller->timing.lease_ms;
        if (wait == LEVEL_WAIT_TELL) {
            tell(controller, EVENT_LEVEL_WAIT_BEGUN, 0);
        }
        return controller->timing.lease_ms;
    }
    uint64_t asked[LIMIT_HOSTS];
    Drover__ClusterLevel order = DROVER__CLUSTER_LEVEL__INIT;
    order.level = level;
    order.host_ids = asked;
    for (size_t i = 0; i < view->n_hosts && i < LIMIT_HOSTS; i++) {
        asked[order.n_host_ids++] = view->hosts[i]->host_id;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_LEVEL;
    command.cluster_level = &order;
    (void)controller_propose(controller, &command); /* lost: the state shows it, and it is proposed again */
    controller->level_again_ms = now_ms + controller->timing.lease_ms;
    return controller->timing.lease_ms;
}
