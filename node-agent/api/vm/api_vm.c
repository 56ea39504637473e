/* SPDX-License-Identifier: Apache-2.0 */
/* /vms/NAME: show, delete. The list is in api_vm_list.c, create and apply in api_vm_apply.c. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/placement/admission.h"
#include "consensus/placement/affinity.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/monitor/uplinks.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/task/task_record.h"
#include "consensus/state/vm/named_hosts.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/cluster/api_status.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/vm/vm_handlers.h"
#include "proto/disk/cache_drain.h"

/* Where a VM's answer may name other VMs. */
static void hide_others(const struct api_call *call, json_t *vm)
{
    size_t index = 0;
    json_t *failure = NULL;
    (void)json_object_del(json_object_get(vm, "spec"), "apart_from");
    (void)json_object_del(json_object_get(vm, "spec"), "together_with");
    api_permissions_hide(call, vm, "reason");
    json_array_foreach(json_object_get(vm, "failures"), index, failure)
    {
        api_permissions_hide(call, failure, "reason");
    }
}

/* Who may only look does not see what the guest is set up with: people put passwords there. */
json_t *api_vm_json(const struct api_call *call, const Drover__VmRecord *vm, const struct json_vm_seen *seen)
{
    json_t *object = json_vm(vm, api_state(call), seen);
    if (api_status_into_vm(call, vm, object) != 0) {
        json_decref(object);
        return NULL;
    }
    if (object != NULL && api_permissions_role(call, vm) < DROVER__USER_ROLE__USER_ROLE_OPERATOR) {
        (void)json_object_del(json_object_get(object, "spec"), "user_data");
        (void)json_object_del(json_object_get(object, "spec"), "env");
    }
    if (object != NULL && api_permissions_limited(call)) {
        hide_others(call, object);
    }
    return object;
}

struct rule_warnings {
    const struct cluster_state *state;
    const Drover__VmRecord *vm;
    json_t *list;
};

static void add_broken_rule(void *owner, const struct affinity_rule *rule)
{
    const struct rule_warnings *warnings = owner;
    char text[AFFINITY_TEXT_SIZE];
    if (rule->vm == warnings->vm || rule->other == warnings->vm) {
        (void)json_array_append_new(warnings->list, json_string(affinity_describe(warnings->state, rule, text)));
    }
}

/* They name other VMs, so only users who may see all VMs get them. */
static void add_rule_warnings(const struct api_call *call, const Drover__VmRecord *vm, json_t *object)
{
    struct rule_warnings warnings = {api_state(call), vm, json_array()};
    char name[LIMIT_NAME_SIZE];
    affinity_each_broken(warnings.state, add_broken_rule, &warnings);
    if (affinity_find_unknown(warnings.state, vm, name)) {
        (void)json_array_append_new(warnings.list,
                                    json_sprintf("its affinity rules name '%s', but no other VM has that name", name));
    }
    const Drover__ClusterState *view = cluster_state_view(warnings.state);
    struct error err = {0};
    if (named_hosts_check(view, vm->vm_id, NULL, vm->spec, &err) != 0 ||
        admission_check_bridges(view, vm->spec, &err) != 0) {
        (void)json_array_append_new(warnings.list, json_string(err.text));
    }
    if (json_array_size(warnings.list) > 0 && !api_permissions_limited(call)) {
        (void)json_object_set(object, "rule_warnings", warnings.list);
    }
    json_decref(warnings.list);
}

static void add_host_warning(const struct api_call *call, const Drover__VmRecord *vm, json_t *object)
{
    const Drover__HostRecord *host = cluster_state_host(api_state(call), vm->owner_host_id);
    const Drover__Uplink *uplink = host != NULL ? uplinks_lost(host, vm->spec) : NULL;
    if (uplink == NULL && (host == NULL || host_grade(host) != DROVER__HOST_GRADE__HOST_GRADE_EVACUATE)) {
        return;
    }
    bool leaves = host_grade_limit(cluster_state_view(api_state(call))) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE;
    (void)json_object_set_new(object, "host_warning",
                              json_sprintf("host '%s' %s%s%s", host->name,
                                           uplink != NULL ? "has lost the uplink of bridge " : "is failing",
                                           uplink != NULL ? uplink->bridge : "",
                                           leaves ? ": the VM migrates away when another host can take it" : ""));
}

void api_vm_answer(struct api_call *call, unsigned status)
{
    const Drover__VmRecord *vm = cluster_state_vm(api_state(call), call->subject_id);
    if (vm == NULL || !api_permissions_sees(call, vm->vm_id)) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "the VM has just been deleted");
        return;
    }
    struct json_vm_seen seen = api_vm_seen(call, vm);
    json_t *object = api_vm_json(call, vm, &seen);
    add_rule_warnings(call, vm, object);
    add_host_warning(call, vm, object);
    api_finish(call, status, object);
}

void api_vm_show(struct api_call *call)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return;
    }
    call->subject_id = vm->vm_id;
    api_vm_answer(call, 200);
}

/* ---- delete
 * ---------------------------------------------------------------------------------- */

/* The context of a deletion; a repeated request has none. */
struct deletion {
    char disks[1024];
};

void api_vm_deleted(struct api_call *call, uint64_t result_id)
{
    const struct deletion *deletion = call->context;
    (void)result_id;
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    const Drover__VmRecord *vm = cluster_state_vm(api_state(call), call->subject_id);
    const Drover__TaskRecord *task = vm != NULL ? task_record_find(record, vm->task_id) : NULL;
    bool later = task != NULL && task->action == TASK_ACTION(DELETE);
    json_t *name = json_string(call->segments[1]);
    api_finish(call, later ? 202 : 200,
               json_pack("{s:o, s:I, s:s, s:s, s:b, s:s*}", "name", name, "id", (json_int_t)call->subject_id, "state",
                         later ? "deleting" : "deleted", "disks", deletion != NULL ? deletion->disks : "", "bin",
                         later || bin_find_vm(record, call->subject_id) != NULL, "task",
                         later ? TASK_RECORD_ID(task) : NULL));
}

/* Those of the cluster's that it had, which nobody else remembers: "web,web-2". */
static void note_disks(struct api_call *call, const Drover__VmRecord *vm, struct deletion *deletion)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    size_t used = 0;
    for (size_t i = 0; i < view->n_disks && used < sizeof(deletion->disks); i++) {
        if (view->disks[i]->vm_id == vm->vm_id) {
            used += (size_t)snprintf(deletion->disks + used, sizeof(deletion->disks) - used, "%s%s",
                                     used > 0 ? "," : "", view->disks[i]->name);
        }
    }
}

#define KILL_WAIT_MS 5000u

/* A VM that was powered off a moment ago is about to be released. True: the call waits for that. */
static bool awaits_release(struct api_call *call, const Drover__VmRecord *vm)
{
    if (vm->wanted != DROVER__VM_WANTED__VM_WANTED_KILLED || vm->next_start != NULL) {
        return false;
    }
    uint64_t now_ms = clock_now_ms(), until_ms = api_wait_began_ms(call, now_ms) + KILL_WAIT_MS;
    until_ms += cache_drain_ms(api_vm_seen(call, vm).status);
    if (now_ms < until_ms) {
        api_wait(call, until_ms);
    }
    return now_ms < until_ms;
}

void api_vm_delete(struct api_call *call)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
        return;
    }
    struct error err = {0};
    uint64_t disks = 0;
    Drover__VmDelete order = DROVER__VM_DELETE__INIT;
    if (api_query_number(call, "disks", 1, &disks, &err) != 0 || api_revision_read(call, &order.revision, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    char stop[16] = "";
    bool stops = api_query_get(call, "stop", stop, sizeof(stop));
    if (!stops && awaits_release(call, vm)) {
        return;
    }
    call->subject_id = vm->vm_id;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.vm_id = vm->vm_id;
    order.disks = disks != 0;
    struct deletion *deletion = api_context(call, sizeof(*deletion), NULL);
    if (deletion == NULL) {
        return;
    }
    note_disks(call, vm, deletion);
    command.what_case = DROVER__COMMAND__WHAT_VM_DELETE;
    command.vm_delete = &order;
    Drover__VmShutdown shutdown = DROVER__VM_SHUTDOWN__INIT;
    if (stops && vm->owner_host_id != 0) {
        shutdown.vm_id = vm->vm_id;
        shutdown.kill = strcmp(stop, "kill") == 0;
        shutdown.action = TASK_ACTION(DELETE);
        shutdown.with_disks = order.disks;
        shutdown.revision = order.revision;
        command.what_case = DROVER__COMMAND__WHAT_VM_SHUTDOWN;
        command.vm_shutdown = &shutdown;
    }
    api_propose(call, &command, api_vm_deleted);
}
