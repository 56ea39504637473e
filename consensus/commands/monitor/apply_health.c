/* SPDX-License-Identifier: Apache-2.0 */
/* A host tells of all its sick parts. What is new, has become urgent or is over makes an event. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/monitor/apply_grade.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/monitor/health.h"
#include "consensus/state/record.h"

#define ARGUMENT_BYTES_MAX 307u /* decides what is replicated, so it must not change */
#define HEAT_RISE_DEGREES  5u   /* a smaller rise may be noise */

static void tell_sick(struct apply_step *step, const Drover__HostRecord *host, const Drover__Ailment *ailment)
{
    /* The text of an event is cut, and half of an advice is worse than none. */
    bool fits = strlen(host->name) + strlen(ailment->part) + strlen(ailment->text) + strlen(ailment->advice) <=
                ARGUMENT_BYTES_MAX;
    step_event(step, EVENT_HOST_PART_FAILING, STEP_SUBJECT(.host_id = host->host_id), .host = host->name,
               .part = ailment->part, .reason = ailment->text, .advice = fits ? ailment->advice : NULL);
}

/* Whether a severe fault is worse than at its acknowledgement. Below cluster level 4, no extent is known. */
static bool has_worsened(const Drover__Ailment *old, const Drover__Ailment *ailment)
{
    if (ailment->fault == DROVER__HOST_FAULT__HOST_FAULT_MEMORY) {
        return strcmp(old->text, ailment->text) != 0; /* the text counts the uncorrected errors */
    }
    uint64_t rise = ailment->fault == DROVER__HOST_FAULT__HOST_FAULT_HEAT ? HEAT_RISE_DEGREES : 1;
    return old->acknowledged_extent != 0 && ailment->extent >= old->acknowledged_extent + rise;
}

int apply_health(struct apply_step *step, const Drover__HostHealth *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (!health_valid(order)) {
        return step_refuse(step, DROVER_EBADINPUT, "health_report_invalid",
                           "a host can report at most %u failing components, each once and in short lines",
                           HEALTH_AILMENTS_MAX);
    }
    if (order->cleared_index != step_host(step, order->host_id)->cleared_index) {
        return step_refuse(step, DROVER_ECONFLICT, "grade_changed", "the host's faults were cleared after this check");
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    Drover__HostHealth *health = host != NULL ? record_copy(order) : NULL;
    if (health == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; host->health != NULL && i < host->health->n_ailments; i++) {
        const Drover__Ailment *old = host->health->ailments[i];
        if (health_find(health, old->key) == NULL) {
            step_event(step, EVENT_HOST_PART_RECOVERED, STEP_SUBJECT(.host_id = host->host_id), .host = host->name,
                       .part = old->part, .reason = old->text);
        }
    }
    for (size_t i = 0; i < health->n_ailments; i++) {
        Drover__Ailment *ailment = health->ailments[i];
        const Drover__Ailment *old = health_find(host->health, ailment->key);
        ailment->since_unix_ms = old != NULL ? old->since_unix_ms : step->command->at_unix_ms;
        bool recurs = old != NULL && old->acknowledged && ailment->severe && has_worsened(old, ailment);
        /* An acknowledgement ends when the fault becomes severe, and when a severe one worsens. */
        ailment->acknowledged = old != NULL && old->acknowledged && (old->severe || !ailment->severe) && !recurs;
        if (ailment->acknowledged) {
            ailment->acknowledged_extent = old->acknowledged_extent != 0 ? old->acknowledged_extent : ailment->extent;
        }
        if (old == NULL || (ailment->urgent && !old->urgent) || recurs) {
            tell_sick(step, host, ailment);
        }
    }
    bool was_pending = health_check_pending(host);
    if (host->health != NULL) {
        record_free(host->health);
    }
    host->health = health;
    return apply_grade_follow(step, host, was_pending);
}
