/* SPDX-License-Identifier: Apache-2.0 */
/* /vms/{name}/...: start, stop, kill, pause, resume, migrate, cancel, balloon, rename. */
#include <string.h>

#include "consensus/placement/placement.h"
#include "consensus/placement/placement_target.h"
#include "consensus/placement/replicas/placement_replicas.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/task/task_record.h"
#include "consensus/state/vm/migration_defaults.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_core.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/vm/vm_handlers.h"
#include "proto/container_exec.h"
#include "proto/old_vmm.h"

#define MAX_DOWNTIME_MS_MAX 60000
#define DEADLINE_S_MAX      604800

static const Drover__VmRecord *named(struct api_call *call)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
    } else {
        call->subject_id = vm->vm_id;
    }
    return vm;
}

/* But for `anyway`, where it can be said; may be NULL. */
static bool body_is_empty(struct api_call *call, bool *ret_anyway)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    if (ret_anyway != NULL) {
        *ret_anyway = json_reader_bool(&reader, "anyway", false);
    }
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return false;
    }
    return true;
}

void api_vm_answer_200(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_vm_answer(call, 200);
}

void api_vm_answer_202(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_vm_answer(call, 202);
}

/* ---- wanted
 * ---------------------------------------------------------------------------------- */

static Drover__VmWanted wanted_of(const char *action)
{
    static const struct {
        const char *action;
        Drover__VmWanted wanted;
    } rows[] = {
        {"start", DROVER__VM_WANTED__VM_WANTED_RUNNING}, {"resume", DROVER__VM_WANTED__VM_WANTED_RUNNING},
        {"pause", DROVER__VM_WANTED__VM_WANTED_PAUSED},  {"stop", DROVER__VM_WANTED__VM_WANTED_STOPPED},
        {"kill", DROVER__VM_WANTED__VM_WANTED_KILLED},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(rows[i].action, action) == 0) {
            return rows[i].wanted;
        }
    }
    return DROVER__VM_WANTED__VM_WANTED_UNSPECIFIED;
}

/* What would surprise whoever asked; NULL: fine. */
static const char *objection(const Drover__VmRecord *vm, const char *action)
{
    bool paused = vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
    bool up = paused || vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING;
    if (strcmp(action, "start") == 0 && paused) {
        return "the VM is paused: resume it";
    }
    if (strcmp(action, "resume") == 0 && !up) {
        return "the VM is stopped: start it";
    }
    if (strcmp(action, "pause") == 0 && !up) {
        return "the VM is stopped: there is nothing to pause";
    }
    return NULL;
}

void api_vm_wanted(struct api_call *call)
{
    const char *action = call->segments[2];
    bool anyway = false;
    const Drover__VmRecord *vm =
        body_is_empty(call, strcmp(action, "start") == 0 ? &anyway : NULL) ? named(call) : NULL;
    if (vm == NULL) {
        return;
    }
    const char *why = selftest_owns_vm(cluster_state_view(api_state(call))->selftest, vm->vm_id)
                          ? "this VM belongs to the self-test: end that with 'drover cluster selftest --cancel'"
                          : objection(vm, action);
    if (why != NULL) {
        const char *reason = objection(vm, action) != why                        ? "vm_belongs_to_selftest"
                             : vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED ? "vm_paused"
                                                                                 : "vm_stopped";
        api_refuse(call, DROVER_EWRONGSTATE, reason, "%s", why);
        return;
    }
    Drover__VmWanted wanted = wanted_of(action);
    /* One that no host could start is tried anew. */
    bool anew = vm->owner_host_id == 0 && vm->n_failures > 0;
    const Drover__TaskRecord *task = task_record_find(cluster_state_view(api_state(call)), vm->task_id);
    bool meets_task = vm->next_start != NULL || task_record_is_active(task);
    if (vm->wanted == wanted && !anew && !meets_task) {
        api_vm_answer(call, 200); /* recorded long since */
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmSetWanted order = DROVER__VM_SET_WANTED__INIT;
    order.vm_id = vm->vm_id;
    order.wanted = wanted;
    order.anyway = anyway;
    command.what_case = DROVER__COMMAND__WHAT_VM_SET_WANTED;
    command.vm_set_wanted = &order;
    api_propose(call, &command, api_vm_answer_200);
}

/* ---- migrate
 * --------------------------------------------------------------------------------- */

struct view_owner {
    const struct api_core *core;
};

static bool host_usable(const void *owner, uint64_t host_id)
{
    const struct view_owner *view = owner;
    return view->core->backend->host_usable(view->core->owner, host_id);
}

static int transport_of(const struct api_call *call, const char *text, Drover__MigrationTransport *ret_transport,
                        struct error *err)
{
    static const char *const names[] = {"tcp", "rdma", "auto"}; /* by number */
    /* Its release came with the same one's (proto/cluster/vm.proto). */
    const Drover__HostRecord *unaware = cluster_state_postcopy_unaware(api_state(call));
    if (strcmp(text, "rdma") == 0 && unaware != NULL) {
        return error_refuse_field(
            err, DROVER_EWRONGSTATE, "rdma_unsupported", "transport",
            "host '%s{host}' does not support RDMA (it runs an older release, or has not been online yet): "
            "update it, or migrate over TCP",
            unaware->name);
    }
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(text, names[i]) == 0) {
            *ret_transport = (Drover__MigrationTransport)i;
            return 0;
        }
    }
    return error_refuse_field(err, DROVER_EBADINPUT, "transport_unknown", "transport",
                              "transport: specify tcp, rdma or auto");
}

/* What the guest may do before all of its memory is there. */
static int read_postcopy(const struct api_call *call, const char *text, Drover__MigrationPostcopy *ret_postcopy,
                         struct error *err)
{
    static const char *const names[] = {
        [DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NEVER] = "never",
        [DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_AUTO] = "auto",
        [DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NOW] = "now",
    };
    unsigned count = sizeof(names) / sizeof(names[0]);
    unsigned found = 0;
    while (found < count && strcmp(text, names[found]) != 0) {
        found++;
    }
    if (found == count) {
        return error_refuse_field(err, DROVER_EBADINPUT, "postcopy_invalid", "postcopy",
                                  "postcopy: '%.63s': specify never, auto or now", text);
    }
    const Drover__HostRecord *unaware = cluster_state_postcopy_unaware(api_state(call));
    if (found != 0 && unaware != NULL) {
        return error_refuse_field(
            err, DROVER_EWRONGSTATE, "postcopy_unsupported", "postcopy",
            "host '%s{host}' does not support post-copy (it runs an older release, or has not been online "
            "yet): update it, or migrate without post-copy",
            unaware->name);
    }
    *ret_postcopy = (Drover__MigrationPostcopy)found;
    return 0;
}

void api_vm_migrate(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__MigrationBegin begin = DROVER__MIGRATION_BEGIN__INIT;
    api_reader_init(&reader, call, &err);
    const char *target = json_reader_text(&reader, "target", "");
    begin.max_downtime_ms = (uint32_t)json_reader_number(&reader, "max_downtime_ms", 1, MAX_DOWNTIME_MS_MAX, 0);
    begin.deadline_s = (uint32_t)json_reader_number(&reader, "deadline_s", 1, DEADLINE_S_MAX, 0);
    begin.predict_only = json_reader_bool(&reader, "predict_only", false);
    const char *transport = json_reader_text(&reader, "transport", "tcp");
    const char *postcopy = json_reader_text(&reader, "postcopy", "never");
    bool has_defaults = cluster_state_view(api_state(call))->level >= MIGRATION_DEFAULTS_LEVEL;
    begin.transport_given = has_defaults && json_is_string(json_object_get(call->body, "transport"));
    begin.postcopy_given = has_defaults && json_is_string(json_object_get(call->body, "postcopy"));
    if (json_reader_end(&reader) != 0 || transport_of(call, transport, &begin.transport, &err) != 0 ||
        read_postcopy(call, postcopy, &begin.postcopy, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (begin.transport == DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_RDMA &&
        begin.postcopy == DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NOW) {
        api_refuse_field(call, DROVER_EBADINPUT, "postcopy_over_rdma", "postcopy",
                         "postcopy: cannot be combined with RDMA, which pins memory: omit one of them");
        return;
    }
    const Drover__VmRecord *vm = named(call);
    if (vm == NULL) {
        return;
    }
    if (vm->owner_host_id == 0) {
        api_refuse(call, DROVER_EWRONGSTATE, "vm_not_running",
                   "cannot migrate a VM that is not running: start it first");
        return;
    }
    if (vm->migration != NULL || vm->pending_migration != NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "vm_migrating",
                   vm->migration != NULL && vm->migration->predict_only
                       ? "a migration of the VM is being predicted: try again in a few seconds"
                       : "the VM is already migrating: wait, or cancel the migration");
        return;
    }
    if (api_vm_seen(call, vm).owner_silent) {
        api_refuse(call, DROVER_EWRONGSTATE, "host_unreachable",
                   "cannot migrate the VM: its host is not responding; see 'drover vm show'");
        return;
    }
    if (vm->dependence != NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "postcopy_in_progress",
                   "the last post-copy migration of the VM is still transferring memory: wait until it ends");
        return;
    }
    const Drover__VmStatus *status = api_vm_seen(call, vm).status;
    if (!begin.predict_only && old_vmm_needs_restart(status) && status->epoch == vm->epoch) {
        api_refuse(call, DROVER_EWRONGSTATE, "vmm_needs_restart", "cannot migrate the VM: " OLD_VMM_REFUSAL);
        return;
    }
    struct placement_choice choice;
    struct placement_record placement;
    const struct view_owner owner = {call->core};
    const struct placement_view view = {host_usable, &owner};
    int rv = placement_target_choose(api_state(call), &view, vm, target, &choice, &err);
    if (rv != 0) {
        api_fail_as(call, rv, &err);
        return;
    }
    if (placement_replicas_are_missing(cluster_state_view(api_state(call)), vm, choice.host_id)) {
        begin.replicas_from_host_id = placement_replicas_source(cluster_state_view(api_state(call)), vm);
    }
    if (begin.replicas_from_host_id != 0 && begin.predict_only) {
        api_refuse(call, DROVER_EWRONGSTATE, "no_current_replica",
                   "cannot measure a migration to a host without a replica: 'drover vm migrate VM HOST --predict' says "
                   "how much data must move there first");
        return;
    }
    placement_record(&choice, target[0] != '\0' ? "a user chose this host" : "a user requested a migration",
                     &placement);
    if (target[0] != '\0' && cluster_state_view(api_state(call))->level >= 3) {
        placement.placement.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_NAMED;
    }
    begin.target_host_id = choice.host_id;
    begin.placement =
        cluster_state_view(api_state(call))->level >= 1 && !begin.predict_only ? &placement.placement : NULL;
    begin.vm_id = vm->vm_id;
    begin.expected_epoch = vm->epoch;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_BEGIN;
    command.migration_begin = &begin;
    api_propose(call, &command, api_vm_answer_202);
}

void api_vm_cancel(struct api_call *call)
{
    const Drover__VmRecord *vm = body_is_empty(call, NULL) ? named(call) : NULL;
    if (vm == NULL) {
        return;
    }
    const Drover__TaskRecord *task = task_record_find(cluster_state_view(api_state(call)), vm->task_id);
    if (vm->migration == NULL && vm->pending_migration == NULL && task_record_is_active(task)) {
        api_refuse(call, DROVER_EWRONGSTATE, "migration_not_found",
                   "the VM is not migrating: cancel its task with 'drover task cancel %s'", TASK_RECORD_ID(task));
        return;
    }
    if (vm->migration == NULL && vm->pending_migration == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "migration_not_found",
                   replica_move_of_vm(cluster_state_view(api_state(call)), vm->vm_id) != NULL
                       ? "the VM is not migrating: cancel its replica move with 'drover task cancel'"
                       : "the VM is not migrating");
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__MigrationCancel cancel = DROVER__MIGRATION_CANCEL__INIT;
    cancel.vm_id = vm->vm_id;
    cancel.next_epoch = vm->migration != NULL ? vm->migration->next_epoch : vm->pending_migration->next_epoch;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_CANCEL;
    command.migration_cancel = &cancel;
    api_propose(call, &command, api_vm_answer_202);
}

/* ---- balloon
 * --------------------------------------------------------------------------------- */

void api_vm_balloon(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmSetBalloon order = DROVER__VM_SET_BALLOON__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "memory");
    order.memory_bytes = json_reader_size(&reader, "memory", true); /* "": all */
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__VmRecord *vm = named(call);
    if (vm == NULL) {
        return;
    }
    order.vm_id = vm->vm_id;
    command.what_case = DROVER__COMMAND__WHAT_VM_SET_BALLOON;
    command.vm_set_balloon = &order;
    api_propose(call, &command, api_vm_answer_200);
}

void api_vm_rename(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmRename order = DROVER__VM_RENAME__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "name");
    order.name = (char *)(uintptr_t)json_reader_text(&reader, "name", ""); /* only packed from */
    bool restart = json_reader_bool(&reader, "restart", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__VmRecord *vm = named(call);
    if (vm == NULL) {
        return;
    }
    order.vm_id = vm->vm_id;
    command.what_case = DROVER__COMMAND__WHAT_VM_RENAME;
    command.vm_rename = &order;
    Drover__VmShutdown shutdown = DROVER__VM_SHUTDOWN__INIT;
    if (restart && vm->owner_host_id != 0 && strcmp(order.name, vm->spec->name) != 0) {
        Drover__VmRestart reboot = DROVER__VM_RESTART__INIT;
        reboot.vm_id = vm->vm_id;
        if (!api_vm_restart_allowed(call, &reboot)) {
            return;
        }
        shutdown.vm_id = vm->vm_id;
        shutdown.action = TASK_ACTION(RENAME);
        shutdown.new_name = order.name;
        command.what_case = DROVER__COMMAND__WHAT_VM_SHUTDOWN;
        command.vm_shutdown = &shutdown;
    }
    api_propose(call, &command, api_vm_answer_200);
}

/* ---- console
 * --------------------------------------------------------------------------------- */

void api_vm_console(struct api_call *call)
{
    api_refuse(call, DROVER_EBADINPUT, "websocket_required",
               "the console requires a WebSocket upgrade with the subprotocol drover-console");
}

void api_vm_screen(struct api_call *call)
{
    api_refuse(call, DROVER_EBADINPUT, "websocket_required",
               "the screen requires a WebSocket upgrade with the subprotocol drover-screen");
}

/* `handle` is that of the route. */
static int check_stream(const struct cluster_state *state, const Drover__VmRecord *vm,
                        void (*handle)(struct api_call *call), struct error *err)
{
    const char *name = vm->spec->name;
    if (handle == api_vm_exec && !vm->spec->container) {
        return error_refuse(
            err, DROVER_EWRONGSTATE, "vm_not_container",
            "cannot run a command in '%s': it is a VM, not a container; use SSH or 'drover vm console %s'", name, name);
    }
    if (handle == api_vm_screen && vm->spec->container) {
        return error_refuse(err, DROVER_EWRONGSTATE, "vm_has_no_screen",
                            "'%s' is a container and has no screen: use 'drover vm console %s'", name, name);
    }
    if (handle == api_vm_screen && strcmp(vm->spec->screen, "on") != 0) {
        return error_refuse(err, DROVER_EWRONGSTATE, "vm_has_no_screen",
                            "VM '%s{vm}' has no screen: add one (drover vm set %s --screen on --restart)", name, name);
    }
    return cluster_state_host(state, vm->owner_host_id) != NULL
               ? 0
               : error_refuse(err, DROVER_EWRONGSTATE, "vm_not_running", "VM '%s{vm}' is not running: start it first",
                              name);
}

/* WebSocket libraries hide the body of a refusal, so a plain request gets the reason that the upgrade would get. */
void api_vm_exec(struct api_call *call)
{
    struct error err = {0};
    const Drover__VmRecord *vm = named(call);
    if (vm != NULL && check_stream(api_state(call), vm, api_vm_exec, &err) != 0) {
        api_fail_err(call, &err);
    } else if (vm != NULL) {
        api_refuse(call, DROVER_EBADINPUT, "websocket_required",
                   "a command requires a WebSocket upgrade with the subprotocol drover-exec");
    }
}

bool api_vm_route_is_stream(const struct api_route *route)
{
    return route->handle == api_vm_console || route->handle == api_vm_screen || route->handle == api_vm_exec;
}

/* The VM whose console, screen or command this is, and the host that it runs on. `ret_socket`: NULL for the serial one. */
static int console_find(struct api_call *call, const char *path, const char **ret_socket,
                        const Drover__VmRecord **ret_vm, const Drover__HostRecord **ret_host, struct error *err)
{
    if (strlen(path) >= sizeof(call->path)) {
        return error_refuse(err, DROVER_EBADINPUT, "path_too_long", "the path is too long");
    }
    memcpy(call->path, path, strlen(path) + 1);
    int rv = api_route_cut(call, err);
    if (rv != 0) {
        return rv;
    }
    const struct api_route *route = api_route_find(call, err);
    if (route == NULL || !api_vm_route_is_stream(route)) {
        return error_refuse(err, DROVER_ENOTFOUND, "path_not_found",
                            "this path is not a console: see docs/reference/api-fields.md");
    }
    const struct cluster_state *state = api_state(call);
    const Drover__VmRecord *vm = cluster_state_vm_by_name(state, call->segments[1]);
    if (vm == NULL) {
        return error_refuse(err, DROVER_ENOTFOUND, "vm_not_found", "no such VM: see 'drover vm list'");
    }
    *ret_socket = route->handle == api_vm_screen ? API_SCREEN_SOCKET
                  : route->handle == api_vm_exec ? CONTAINER_EXEC_SOCKET
                                                 : NULL;
    *ret_vm = vm;
    *ret_host = cluster_state_host(state, vm->owner_host_id);
    return check_stream(state, vm, route->handle, err);
}

/* Under which epoch this host has the VM; 0: it does not. A guest may have arrived a moment before this host's state says so: others know
 * it then, and ask here. */
static uint64_t console_epoch(const Drover__VmRecord *vm, uint64_t self_id)
{
    const Drover__Migration *migration = vm->migration;
    return vm->owner_host_id == self_id                                ? vm->epoch
           : migration != NULL && migration->target_host_id == self_id ? migration->next_epoch
                                                                       : 0;
}

int api_core_console(struct api_core *core, const char *path, char *ret_socket_path, size_t size, struct error *err)
{
    struct api_call call = {.core = core, .method = "GET"};
    struct api_self self = {0};
    const Drover__VmRecord *vm = NULL;
    const Drover__HostRecord *owner = NULL;
    const char *socket_name = NULL;
    int rv = console_find(&call, path, &socket_name, &vm, &owner, err);
    if (rv != 0) {
        return rv;
    }
    core->backend->self(core->owner, &self);
    uint64_t epoch = console_epoch(vm, self.host_id);
    if (epoch == 0) {
        return error_refuse(err, DROVER_ECONFLICT, "vm_on_other_host",
                            "VM '%s{vm}' is on host '%s{host}': connect to that host at %s", vm->spec->name,
                            owner->name, owner->api_address);
    }
    rv = core->backend->serial_path(core->owner, vm->vm_id, epoch, ret_socket_path, size);
    char *name = rv == 0 ? strrchr(ret_socket_path, '/') : NULL;
    if (rv == 0 && socket_name != NULL) {
        size_t room = name == NULL ? 0 : size - (size_t)(name + 1 - ret_socket_path);
        rv = room <= strlen(socket_name) ? DROVER_ELIMIT : 0;
        if (rv == 0) {
            memcpy(name + 1, socket_name, strlen(socket_name) + 1);
        }
    }
    if (rv != 0) {
        return error_refuse(err, DROVER_EWRONGSTATE, "vm_starting", "VM '%s{vm}' is not running yet: try again",
                            vm->spec->name);
    }
    return 0;
}

bool api_core_screen_elsewhere(struct api_core *core, const char *path, char *ret_address, size_t size)
{
    struct api_call call = {.core = core, .method = "GET"};
    struct api_self self = {0};
    struct error err = {0};
    const Drover__VmRecord *vm = NULL;
    const Drover__HostRecord *owner = NULL;
    const char *socket_name = NULL;
    if (console_find(&call, path, &socket_name, &vm, &owner, &err) != 0) {
        return false;
    }
    core->backend->self(core->owner, &self);
    return owner->host_id != self.host_id && (size_t)snprintf(ret_address, size, "%s", owner->api_address) < size;
}
