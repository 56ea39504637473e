/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/host/host_check.h"

#include <string.h>

#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/storage/disk_check.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/placement_map.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/vm/vm_hold.h"

static bool is_up(const Drover__HostRecord *host)
{
    return host->state == DROVER__HOST_STATE__HOST_STATE_UP;
}

int host_check_refuse_unknown(struct apply_step *step, uint64_t host_id)
{
    return step_refusal(step, REFUSAL(HOST_NOT_FOUND), (unsigned long long)host_id);
}

int host_check_speaker(struct apply_step *step, uint64_t host_id, const char *incarnation)
{
    const Drover__HostRecord *host = step_host(step, host_id);
    if (host == NULL) {
        return host_check_refuse_unknown(step, host_id);
    }
    if (!is_up(host)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "host_not_up",
                           "host '%s{host}' is not online: it must register with the cluster first", host->name);
    }
    if (incarnation[0] == '\0' || strcmp(host->incarnation, incarnation) != 0) {
        return step_refuse(step, DROVER_ECONFLICT, "agent_restarted",
                           "the request comes from an earlier instance of the agent on host '%s{host}', and is ignored",
                           host->name);
    }
    return 0;
}

int host_check_memory(struct apply_step *step, uint64_t host_id, const Drover__VmRecord *vm)
{
    const Drover__HostRecord *host = step_host(step, host_id);
    if (host == NULL) {
        return host_check_refuse_unknown(step, host_id);
    }
    if (!is_up(host) || host->witness || (cluster_state_host_empties(host) && !vm_hold_admits(vm, host))) {
        return step_refusal(step, REFUSAL(HOST_UNAVAILABLE), host->name,
                            !is_up(host)    ? STEP_WORDING(step, HOST_UNAVAILABLE_PART)
                            : host->witness ? STEP_WORDING(step, HOST_UNAVAILABLE_PART_2)
                            : host->leaving ? STEP_WORDING(step, HOST_UNAVAILABLE_PART_3)
                                            : STEP_WORDING(step, HOST_UNAVAILABLE_PART_4));
    }
    if (!placement_rules_host_allowed(vm->spec, host->name)) {
        return step_refusal(step, REFUSAL(HOST_NOT_ALLOWED), vm->spec->name, host->name);
    }
    char needed[DISK_SIZE_TEXT_SIZE], left[DISK_SIZE_TEXT_SIZE];
    uint64_t used = step_host_memory_used(step, host_id, vm->vm_id);
    uint64_t free_bytes = host->memory_bytes > used ? host->memory_bytes - used : 0;
    if (vm->spec->memory_bytes > free_bytes && !vm_hold_covers(vm, host_id)) {
        return step_refusal(step, REFUSAL(HOST_MEMORY_INSUFFICIENT), vm->spec->name,
                            disk_capacity_size_text(vm->spec->memory_bytes, needed), host->name,
                            disk_capacity_size_text(free_bytes, left));
    }
    return 0;
}

int host_check_room(struct apply_step *step, uint64_t host_id, const Drover__VmRecord *vm)
{
    int rv = host_check_memory(step, host_id, vm);
    return rv != 0 ? rv : disk_check_assign(step, vm, host_id);
}

/* Proofs that do not rest on the host's own freezing: nothing at all runs there. */
bool host_check_proof_is_strong(const Drover__Proof *proof)
{
    return proof->kind == DROVER__PROOF_KIND__PROOF_POWER_OFF || proof->kind == DROVER__PROOF_KIND__PROOF_HOST_LEFT ||
           proof->kind == DROVER__PROOF_KIND__PROOF_OPERATOR;
}

bool host_check_proof_covers(const Drover__Proof *proof, const Drover__VmRecord *vm)
{
    return proof != NULL && (host_check_proof_is_strong(proof) || vm->spec->ha);
}
