/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/auth/apply_audit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/auth/access_audit.h"

static void add_entry(struct apply_step *step, uint64_t host_id)
{
    const Drover__Command *command = step->command;
    const struct step_subject subject = {.host_id = host_id};
    if (strcmp(command->audit->action, ACCESS_AUDIT_LOGIN_ACTION) == 0) {
        step_event(step, EVENT_AUDIT_LOGIN, subject, .user = command->by, .host = step_host_name_of(step, host_id));
    } else {
        step_event(step, EVENT_AUDIT_REQUEST, subject, .reason = command->audit->request);
    }
}

static bool is_recorded(const Drover__ClusterState *record, uint64_t id)
{
    for (size_t i = record->n_events; i > 0; i--) {
        const Drover__Audit *audit = record->events[i - 1]->audit;
        if (audit != NULL && audit->id == id) {
            return true;
        }
    }
    return false;
}

int apply_audit_add(struct apply_step *step, const Drover__AuditAdd *order)
{
    const Drover__Audit *audit = step->command->audit;
    if (audit == NULL || audit->id == 0) {
        return step_refuse(step, DROVER_EBADINPUT, "event_invalid", "an audit entry needs an action and an ID");
    }
    if (!is_recorded(step->record, audit->id)) {
        add_entry(step, order->host_id);
        step_event_backdate(step, order->unix_ms);
    }
    return 0;
}

static void attach(struct apply_step *step, Drover__Event *event)
{
    const Drover__Audit *audit = step->command->audit;
    event->audit = malloc(sizeof(*event->audit));
    if (event->audit == NULL) {
        step->no_memory = true;
        return;
    }
    drover__audit__init(event->audit);
    event->audit->id = audit->id;
    event->audit->result = audit->result;
    step_set_text(step, &event->audit->action, audit->action);
    step_set_text(step, &event->audit->object, audit->object);
    step_set_text(step, &event->audit->source, audit->source);
}

int apply_audit_follow(struct apply_step *step)
{
    if (step->command->audit == NULL || step->record->level < ACCESS_AUDIT_LEVEL) {
        return 0;
    }
    /* If one of these has added no event, it was a repetition. */
    bool only_records = step->command->what_case == DROVER__COMMAND__WHAT_AUDIT_ADD ||
                        (step->command->what_case == DROVER__COMMAND__WHAT_EVENT_ADD && step->record->level >= 4);
    if (step->event_count == 0 && !only_records) {
        add_entry(step, 0);
    }
    for (size_t i = 0; i < step->event_count; i++) {
        attach(step, step->events[i]);
    }
    return step->no_memory ? -ENOMEM : 0;
}
