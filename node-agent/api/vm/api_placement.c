/* SPDX-License-Identifier: Apache-2.0 */
/* /vms/VM/placement: which host a VM was given, and why no other. */
#include <stdio.h>

#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/vm/move_size.h"
#include "node-agent/api/vm/vm_handlers.h"

#define TEXT_SIZE (ERROR_TEXT_SIZE + 64)

static const char *refusal_word(Drover__PlacementRefusal refusal)
{
    switch (refusal) {
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE:
        return "none";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_HAS_IT:
        return "has_it";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_WITNESS:
        return "witness";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_RULE:
        return "rule";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NOT_UP:
        return "not_up";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DRAINING:
        return "draining";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NO_LEASE:
        return "no_lease";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MACHINE:
        return "machine";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY:
        return "memory";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK:
        return "disk";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_PROCESSOR:
        return "processor";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_BRIDGE:
        return "bridge";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NETWORK:
        return "network";
    default:
        return "other"; /* of a newer release */
    }
}

static const char *refusal_text(Drover__PlacementRefusal refusal)
{
    switch (refusal) {
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_HAS_IT:
        return "is the source host";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_WITNESS:
        return "is a witness and runs no VMs";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_RULE:
        return "is excluded by the VM's hosts or not_hosts";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NOT_UP:
        return "was not online";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DRAINING:
        return "was draining or in maintenance mode";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NO_LEASE:
        return "had no current lease, or too many incoming VMs";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MACHINE:
        return "runs a release that is too old for the VM";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY:
        return "had too little free memory";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK:
        return "had no in-sync replica of the VM's disks";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_PROCESSOR:
        return "has a CPU that lacks features of the VM's CPU model";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_BRIDGE:
        return "lacked a bridge of the VM";
    case DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NETWORK:
        return "was not connected to a network of the VM";
    default:
        return "was rejected";
    }
}

/* A shared pool of the VM that explains the verdict, because the host does not reach it; NULL: none. */
static const char *unreached_pool(const struct cluster_state *state, const Drover__VmRecord *vm,
                                  const Drover__PlacementVerdict *verdict)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    bool lacks_disk = verdict->refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK;
    for (size_t i = 0; lacks_disk && i < vm->spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_find(record, vm->spec->disks[i]->disk_id);
        const Drover__PoolRecord *pool = disk != NULL ? pool_of_disk(record, disk) : NULL;
        if (pool != NULL && pool_is_shared(pool) && !shared_pool_is_reached(pool, verdict->host_id)) {
            return pool->name;
        }
    }
    return NULL;
}

/* What spoke against a host that could have taken the VM, in the order in which it counts. */
static void describe(const struct cluster_state *state, const Drover__VmRecord *vm,
                     const Drover__PlacementVerdict *verdict, bool chosen,
                     char ret_text[TEXT_SIZE])
{
    const Drover__VmRecord *other = cluster_state_vm(state, verdict->unmet_vm_id);
    const char *word = chosen ? "chosen" : "was eligible";
    const Drover__VmFailure *failure = record_failure(vm, verdict->host_id);
    const char *pool = unreached_pool(state, vm, verdict);
    if (pool != NULL) {
        (void)snprintf(ret_text, TEXT_SIZE, "does not reach pool '%s'", pool);
    } else if (verdict->refusal != DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_NONE) {
        (void)snprintf(ret_text, TEXT_SIZE, "%s", refusal_text(verdict->refusal));
    } else if (verdict->failures != 0 || (failure != NULL && chosen)) {
        (void)snprintf(ret_text, TEXT_SIZE, "%s, but failed: %s", word,
                       failure != NULL ? REASON_TEXT(failure, reason) : "the reason is no longer known");
    } else if (verdict->crowded) {
        (void)snprintf(ret_text, TEXT_SIZE, "%s, but has fewer CPUs than the VM", word);
    } else if (verdict->unmet != 0) {
        (void)snprintf(ret_text, TEXT_SIZE, "%s, but violates an affinity rule with VM '%s'", word,
                       other != NULL ? other->spec->name : "(deleted)");
    } else {
        (void)snprintf(ret_text, TEXT_SIZE, "%s", word);
    }
}

static json_t *json_hosts(const struct cluster_state *state, const Drover__VmRecord *vm,
                          const Drover__Placement *placement)
{
    json_t *list = json_array();
    for (size_t i = 0; i < placement->n_verdicts; i++) {
        const Drover__PlacementVerdict *verdict = placement->verdicts[i];
        const char *host = json_host_name(state, verdict->host_id);
        char text[TEXT_SIZE];
        if (host != NULL) { /* else it was removed since */
            describe(state, vm, verdict, verdict->host_id == placement->host_id, text);
            (void)json_array_append_new(
                list, json_pack("{s:s, s:s, s:s, s:I, s:s*}", "host", host, "refusal",
                                refusal_word(verdict->refusal), "text", text,
                                "memory_left_bytes", (json_int_t)verdict->left_bytes,
                                "unreached_pool", unreached_pool(state, vm, verdict)));
        }
    }
    return list;
}

static bool host_usable(const void *owner, uint64_t host_id)
{
    const struct api_core *core = owner;
    return core->backend->host_usable(core->owner, host_id);
}

/* Adds to each host without a replica what a migration there would move first. */
static void add_moves(const struct api_call *call, const Drover__VmRecord *vm, json_t *hosts)
{
    const struct cluster_state *state = api_state(call);
    const Drover__ClusterState *record = cluster_state_view(state);
    const struct placement_view view = {host_usable, call->core};
    const struct move_size size = move_size_estimate(call, vm);
    size_t index;
    json_t *entry;
    json_array_foreach(hosts, index, entry)
    {
        const Drover__HostRecord *host = cluster_state_host_by_name(state, json_string_value(json_object_get(entry, "host")));
        struct error err = {0};
        if (host->witness || !placement_replicas_are_missing(record, vm, host->host_id)) {
            continue;
        }
        bool possible = placement_check_moved(state, &view, vm, host->host_id, &err) == 0 &&
                        placement_replicas_check(record, vm, host->host_id, &err) == 0;
        (void)json_object_set_new(entry, "replica_move",
                                  json_pack("{s:s?, s:I, s:I, s:s?}", "from",
                                            json_host_name(state, placement_replicas_source(record, vm)), "bytes",
                                            (json_int_t)size.bytes, "snapshot_bytes", (json_int_t)size.snapshot_bytes,
                                            "problem", possible ? NULL : err.text));
    }
}

static void answer(struct api_call *call, const Drover__VmRecord *vm,
                   const Drover__Placement *placement)
{
    const struct cluster_state *state = api_state(call);
    json_t *hosts = json_hosts(state, vm, placement);
    if (placement->host_id == 0 && vm->owner_host_id != 0) {
        add_moves(call, vm, hosts);
    }
    api_finish(call, 200,
               json_pack("{s:s, s:s?, s:I, s:s, s:o, s:b}", "vm", vm->spec->name, "host",
                         json_host_name(state, placement->host_id), "unix_ms", (json_int_t)placement->unix_ms, "why",
                         REASON_SHOWN(REASON_REPORTED(placement->why)), "hosts", hosts, "stale",
                         !api_self_of(call).leads));
}

/* As it would be judged now: nobody has it, or somebody wants to move it. */
static void answer_now(struct api_call *call, const Drover__VmRecord *vm, const char *why)
{
    const struct placement_view view = {host_usable, call->core};
    struct placement_choice choice;
    struct placement_record record;
    placement_judge(api_state(call), &view, vm, vm->owner_host_id, &choice);
    placement_record(&choice, why, &record);
    record.placement.host_id = 0;
    answer(call, vm, &record.placement);
}

/* Why the VM must leave its host and has not begun to; NULL: it may stay. */
static const char *why_leaving(const struct cluster_state *state, const Drover__VmRecord *vm)
{
    const Drover__HostRecord *owner =
        vm->migration == NULL && vm->pending_migration == NULL ? cluster_state_host(state, vm->owner_host_id) : NULL;
    if (owner == NULL || owner->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return NULL;
    }
    if (cluster_state_host_empties(owner)) {
        return "it is waiting to leave its host, which is being drained";
    }
    return host_grade_in_force(cluster_state_view(state), owner) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE
               ? "it is waiting to leave its host, which is failing (see 'drover node health')"
               : NULL;
}

void api_vm_placement(struct api_call *call)
{
    const Drover__VmRecord *vm =
        cluster_state_vm_by_name(api_state(call), call->segments[1]);
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return;
    }
    bool wanted = vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
                  vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
    const char *leaving = wanted ? why_leaving(api_state(call), vm) : NULL;
    char now[4];
    if (api_query_get(call, "now", now, sizeof(now))) {
        answer_now(call, vm, "dry run");
    } else if (vm->owner_host_id == 0 && wanted) {
        answer_now(call, vm, "it is waiting for a host");
    } else if (leaving != NULL) {
        answer_now(call, vm, leaving);
    } else if (vm->placement == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "placement_unknown",
                   "no placement is recorded: the VM has not been started since the cluster was updated");
    } else {
        answer(call, vm, vm->placement);
    }
}
