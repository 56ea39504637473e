/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/auth/agent_access_audit.h"
#include "consensus/events/event.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/auth/access_audit.h"

#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "base/log.h"
#include "node-agent/agent/auth/agent_audit.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/member_context.h"

static const enum event_message messages[] = {
    [API_LOOK_CONSOLE] = EVENT_CONSOLE_OPENED,
    [API_LOOK_SCREEN] = EVENT_SCREEN_OPENED,
    [API_LOOK_FILES] = EVENT_BACKUP_FILES_READ,
};

/* 0: the VM is gone, and its backups are left. */
static uint64_t find_vm(const Drover__ClusterState *record, const char *name)
{
    for (size_t i = 0; i < record->n_vms; i++) {
        if (strcmp(record->vms[i]->spec->name, name) == 0) {
            return record->vms[i]->vm_id;
        }
    }
    return 0;
}

void agent_access_audit_note(const struct member_context *context, struct agent_audit *audit, const char *who,
                             const char *source, enum api_look look, const char *vm_name)
{
    const Drover__ClusterState *record = cluster_state_view(context->state);
    struct event_draft draft;
    event_draft_init(&draft, record->level, messages[look], EVENT_ARGUMENTS(.vm = vm_name));
    draft.event.host_id = context->self.host_id;
    draft.event.unix_ms = agent_time_ms(context->time);
    draft.event.vm_id = find_vm(record, vm_name);
    if (draft.event.vm_id == 0 && look != API_LOOK_FILES) {
        return; /* there is nothing to see */
    }
    log_notice(context->log, "a user accessed a VM user=%s way=%s vm=%s", who, draft.event.kind, vm_name);
    if (record->level < 2 || !access_audit_is_due(record, &draft.event, who, draft.event.unix_ms)) {
        return;
    }
    Drover__Command command = event_draft_command(&draft);
    command.by = (char *)(uintptr_t)who;
    agent_audit_access(audit, &command, source);
}
