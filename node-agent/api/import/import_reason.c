/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/import/import_reason.h"

#include <stdbool.h>
#include <stdio.h>

#include "consensus/events/reason.h"
#include "consensus/state/import/import.h"

/* What became of a switchover that failed. */
static void describe_rollback(const Drover__ImportRecord *import, const char *name, char ret_text[IMPORT_REASON_SIZE])
{
    char stalled[64];
    (void)snprintf(stalled, sizeof(stalled), "it made no progress for %u minutes", IMPORT_STALL_MINUTES);
    const char *cause = import->rollback_cause[0] != '\0' ? REASON_TEXT(import, rollback_cause) : stalled;
    if (import->phase != DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING) {
        (void)snprintf(ret_text, IMPORT_REASON_SIZE, "the cutover failed, and the source VM was restarted: %s", cause);
    } else if (import->problem[0] == '\0') {
        (void)snprintf(ret_text, IMPORT_REASON_SIZE, "the cutover failed, and the source VM is being restarted: %s",
                       cause);
    } else {
        (void)snprintf(ret_text, IMPORT_REASON_SIZE,
                       "the cutover failed: %s. VM '%s' is off here, and VM %s at %s could not be restarted: %s", cause,
                       name, import->source_vm, import->source, REASON_TEXT(import, problem));
    }
}

void import_reason(const Drover__ImportRecord *import, const Drover__VmRecord *vm, char ret_text[IMPORT_REASON_SIZE])
{
    const char *name = vm->spec->name;
    bool cannot_start = import->phase == DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS && vm->owner_host_id == 0 &&
                        vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING;
    const char *problem = cannot_start ? REASON_TEXT(vm, last_error) : REASON_TEXT(import, problem);
    if (import->rolled_back) {
        describe_rollback(import, name, ret_text);
    } else if (problem[0] != '\0' && import->off_unix_ms != 0 && import->source[0] != '/') {
        (void)snprintf(
            ret_text, IMPORT_REASON_SIZE,
            "%s. Neither VM '%s' here nor VM %s at %s is running: 'drover import rollback %s' starts the source VM",
            problem, name, import->source_vm, import->source, name);
    } else {
        (void)snprintf(ret_text, IMPORT_REASON_SIZE, "%s", REASON_TEXT(import, problem));
    }
}
