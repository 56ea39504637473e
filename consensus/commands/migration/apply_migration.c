/* SPDX-License-Identifier: Apache-2.0 */
/* Migrations until the guest moves: begun, ready, cancelled. Their ends: apply_migration_end.c. */
#include "consensus/commands/migration/apply_migration.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/migration/apply_migration_pending.h"
#include "consensus/commands/migration/apply_postcopy.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/vm/apply_home.h"
#include "consensus/commands/vm/apply_vm.h"
#include "consensus/commands/vm/apply_vm_disks.h"
#include "consensus/events/problem.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_networks.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/vm/device_checks.h"
#include "consensus/state/vm/migration_defaults.h"
#include "consensus/state/vm/migration_rdma.h"

#define NOTICE_SIZE   201u
#define URI_SIZE (LIMIT_ADDRESS_SIZE + 8)
#define RDMA_KEY_SIZE 40 /* "#", the key, NUL */

static bool is_begun(const Drover__Migration *migration)
{
    return migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN;
}

static bool wants_rdma(const Drover__Migration *migration)
{
    return migration->transport == DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_RDMA;
}

/* ---- begun, ready, cancelled ------------------------------------------------------- */

/* While a member does not know transports all judge as that one does: it is TCP. */
static int check_transport(struct apply_step *step, const Drover__MigrationBegin *order)
{
    if (!apply_postcopy_known(step)) {
        return 0;
    }
    if (order->transport == DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_RDMA &&
        !step->record->allow_unencrypted_rdma) {
        return step_refusal(step, REFUSAL(RDMA_NOT_ALLOWED));
    }
    if (order->transport > DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_AUTO) {
        return step_refusal(step, REFUSAL(TRANSPORT_UNKNOWN), (unsigned)order->transport);
    }
    return 0;
}

static int check_begin(struct apply_step *step, const Drover__MigrationBegin *order)
{
    const Drover__VmRecord *vm = step_vm(step, order->vm_id);
    if (vm == NULL) {
        return step_refusal(step, REFUSAL(VM_NOT_FOUND), (unsigned long long)order->vm_id);
    }
    const char *name = vm->spec->name;
    bool waits = order->replicas_from_host_id != 0;
    if (vm->migration != NULL || (vm->pending_migration != NULL && (waits || order->predict_only))) {
        return step_refusal(step, REFUSAL(VM_MIGRATING_2), name);
    }
    if (vm->dependence != NULL) {
        return step_refusal(step, REFUSAL(POSTCOPY_IN_PROGRESS), name);
    }
    if (vm->owner_host_id == 0 || vm->started_epoch != vm->epoch) {
        return step_refusal(step, REFUSAL(VM_NOT_RUNNING), name, name);
    }
    if (vm->epoch != order->expected_epoch) {
        return step_refusal(step, REFUSAL(VM_OWNER_CHANGED_2), name);
    }
    if (vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING &&
        vm->wanted != DROVER__VM_WANTED__VM_WANTED_PAUSED) {
        return step_refusal(step, REFUSAL(VM_STOPPING), name);
    }
    if (step->record->level >= DEVICE_CHECKS_LEVEL && device_checks_due(vm) != NULL) {
        return step_refusal(step, REFUSAL(VM_DISK_UNCHECKED), name); /* the target would attach it */
    }
    const Drover__DiskRecord *changing = shared_disk_changing(step->record, vm);
    if (changing != NULL) {
        return step_refusal(step, REFUSAL(NFS_DISK_CHANGING), changing->name);
    }
    const Drover__HostRecord *source = step_host(step, vm->owner_host_id);
    if (source->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return step_refusal(step, REFUSAL(HOST_NOT_UP), source->name, name);
    }
    if (order->target_host_id == vm->owner_host_id) {
        return step_refusal(step, REFUSAL(VM_ALREADY_ON_HOST), name, source->name);
    }
    int rv = check_transport(step, order);
    return rv != 0 ? rv : (waits ? host_check_memory : host_check_room)(step, order->target_host_id, vm);
}

/* What the order comes to here and now. */
static Drover__MigrationTransport transport_of(const struct apply_step *step,
                                               const Drover__MigrationBegin *order)
{
    bool rdma = order->transport != DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_TCP &&
                step->record->allow_unencrypted_rdma && apply_postcopy_known(step);
    return rdma ? DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_RDMA
                : DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_TCP;
}

static Drover__Migration *migration_create(struct apply_step *step,
                                           const Drover__VmRecord *vm,
                                           const Drover__MigrationBegin *order)
{
    Drover__Migration *migration = malloc(sizeof(*migration));
    if (migration == NULL) {
        step->no_memory = true;
        return NULL;
    }
    drover__migration__init(migration);
    migration->source_host_id = vm->owner_host_id;
    migration->target_host_id = order->target_host_id;
    migration->next_epoch = vm->epoch_high + 1;
    migration->phase = DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN;
    bool live = !vm->spec->container; /* a restart transfers no memory, so it has none of these options */
    if (live) {
        migration->max_downtime_ms = order->max_downtime_ms;
        migration->deadline_s = order->deadline_s;
        migration->transport = transport_of(step, order);
    }
    migration->predict_only = order->predict_only;
    /* Who does not know it takes it for NEVER: then so must all. */
    if (live && apply_postcopy_known(step) &&
        order->postcopy <= DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NOW) {
        migration->postcopy = order->postcopy;
    }
    migration->begun_unix_ms = step->command->at_unix_ms;
    step_set_string(step, &migration->source_boot_id,
                    step_host(step, vm->owner_host_id)->boot_id);
    step_set_string(step, &migration->source_incarnation,
                    step_host(step, vm->owner_host_id)->incarnation);
    step_set_string(step, &migration->target_boot_id,
                    step_host(step, order->target_host_id)->boot_id);
    return migration;
}

/* No user has asked for it, not even by a drain; and it is no retry. A cause needs cluster level 3. */
static bool is_first_automatic(const Drover__Placement *placement)
{
    return placement != NULL && placement->tries <= 1 &&
           placement->cause != DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UNSPECIFIED &&
           placement->cause != DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_NAMED &&
           placement->cause != DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_DRAIN &&
           placement->cause != DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_RETURN;
}

/* Records and explains the decision, once for a migration, also if that is pending at first. */
static int take_decision(struct apply_step *step, Drover__VmRecord *vm, const Drover__MigrationBegin *order)
{
    Drover__PlacementCause cause =
        order->placement != NULL ? order->placement->cause : DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UNSPECIFIED;
    if (cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_OVERLOAD ||
        cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_BALANCE) {
        vm->earlier_load_move_unix_ms = order->pending_epoch == 0 ? vm->load_move_unix_ms : vm->earlier_load_move_unix_ms;
        vm->load_move_unix_ms = step->command->at_unix_ms;
    }
    if (order->pending_epoch == 0 && is_first_automatic(order->placement)) {
        bool waits = order->replicas_from_host_id != 0;
        step_event(step, waits ? EVENT_MIGRATION_AUTOMATIC_PENDING : EVENT_MIGRATION_AUTOMATIC,
                   step_subject_of(vm, vm->owner_host_id, vm->epoch_high + 1), .vm = vm->spec->name,
                   .source = step_host_name_of(step, vm->owner_host_id),
                   .target = step_host_name_of(step, order->target_host_id), .reason = order->placement->why,
                   .peer = waits ? step_host_name_of(step, order->replicas_from_host_id) : NULL);
    }
    return apply_vm_take_placement(step, vm, order->placement);
}

static int begin(struct apply_step *step, const Drover__MigrationBegin *order)
{
    int rv = check_begin(step, order);
    if (rv != 0) {
        return rv;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    if (vm->pending_migration != NULL && order->pending_epoch == 0) {
        rv = apply_migration_pending_end(step, vm, REASON(MIGRATION_SUPERSEDED));
    }
    rv = rv != 0 ? rv : take_decision(step, vm, order);
    if (rv != 0 || order->replicas_from_host_id != 0) {
        return rv != 0 ? rv : apply_migration_pending_begin(step, vm, order);
    }
    Drover__MigrationBegin whole = *order;
    migration_defaults_fill(step->record, step_host(step, vm->owner_host_id), &whole);
    vm->migration = migration_create(step, vm, &whole);
    if (vm->migration == NULL) {
        return -ENOMEM;
    }
    if (order->pending_epoch != 0) {
        vm->migration->next_epoch = order->pending_epoch;
        record_free(TAKE(vm->pending_migration));
    } else {
        vm->epoch_high = vm->migration->next_epoch;
    }
    /* A VM that is away for its host's maintenance still returns after relief, and after a prediction. */
    if (!(order->predict_only && step->record->level >= 3) &&
        (order->placement == NULL || order->placement->cause != DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_OVERLOAD)) {
        apply_home_leave(step, vm, order->target_host_id);
    }
    step_event(step, vm->spec->container ? EVENT_CONTAINER_MIGRATION_BEGUN : EVENT_MIGRATION_BEGUN,
               step_subject_of(vm, order->target_host_id, vm->migration->next_epoch),
               .vm = vm->spec->name, .source = step_host_name_of(step, vm->owner_host_id),
               .target = step_host_name_of(step, order->target_host_id), .rdma = wants_rdma(vm->migration),
               .task = order->predict_only ? "predict" : NULL);
    return 0;
}

static const Drover__PendingMigration *find_pending(const struct apply_step *step, uint64_t vm_id, uint64_t next_epoch)
{
    const Drover__VmRecord *vm = step_vm(step, vm_id);
    return vm != NULL && vm->pending_migration != NULL && vm->pending_migration->next_epoch == next_epoch
               ? vm->pending_migration
               : NULL;
}

int apply_migration_begin(struct apply_step *step, const Drover__MigrationBegin *order)
{
    if (order->pending_epoch == 0) {
        return begin(step, order);
    }
    const Drover__PendingMigration *pending = find_pending(step, order->vm_id, order->pending_epoch);
    if (pending == NULL) {
        return step_refuse(step, DROVER_ECONFLICT, "migration_not_found", "the pending migration has ended");
    }
    Drover__MigrationBegin kept = *pending->order; /* borrows from the state's record, not from the step's copy */
    kept.replicas_from_host_id = 0;
    kept.pending_epoch = order->pending_epoch;
    return begin(step, &kept);
}

int apply_migration_reroute(struct apply_step *step, Drover__VmRecord *vm, const char *failed_ip)
{
    const Drover__Migration *before = vm->migration;
    uint64_t now_ms = step->command->at_unix_ms;
    uint64_t spent_s = now_ms > before->begun_unix_ms ? (now_ms - before->begun_unix_ms) / 1000 : 0;
    const Drover__HostRecord *source = step_host(step, vm->owner_host_id);
    const Drover__HostRecord *target = step_host(step, before->target_host_id);
    bool wanted = !before->cancel_wanted && !before->predict_only && (before->deadline_s == 0 || spent_s < before->deadline_s) &&
                  (vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED);
    bool able = !before->source_dead && !before->target_dead && source->state == DROVER__HOST_STATE__HOST_STATE_UP &&
                target->state == DROVER__HOST_STATE__HOST_STATE_UP && !cluster_state_host_empties(target);
    if (!host_networks_ip_valid(failed_ip) || before->failed_ip[0] != '\0' || !wanted || !able || vm->spec->no_restart) {
        return 0;
    }
    Drover__MigrationBegin order = DROVER__MIGRATION_BEGIN__INIT; /* over TCP: RDMA may have been what failed */
    order.target_host_id = before->target_host_id;
    order.max_downtime_ms = before->max_downtime_ms;
    order.deadline_s = before->deadline_s != 0 ? before->deadline_s - (uint32_t)spent_s : 0;
    order.postcopy = migration_defaults_postcopy_again(source, before->postcopy);
    Drover__Migration *again = migration_create(step, vm, &order);
    if (again == NULL) {
        return -ENOMEM;
    }
    char rdma_ip[INET6_ADDRSTRLEN];
    migration_rdma_ip(before, rdma_ip);
    again->rdma_failed = migration_rdma_in_use(before, false) && strcmp(rdma_ip, failed_ip) == 0;
    apply_migration_clear(vm);
    vm->migration = again;
    vm->epoch_high = again->next_epoch;
    step_set_string(step, &again->failed_ip, failed_ip);
    step_event(step, EVENT_MIGRATION_REROUTED, step_subject_of(vm, target->host_id, again->next_epoch),
               .vm = vm->spec->name, .target = target->name, .address = failed_ip);
    step_event(step, vm->spec->container ? EVENT_CONTAINER_MIGRATION_BEGUN : EVENT_MIGRATION_BEGUN,
               step_subject_of(vm, target->host_id, again->next_epoch),
               .vm = vm->spec->name, .source = source->name, .target = target->name);
    return 1;
}

/* The VM's migration with this epoch; NULL after a refusal. */
const Drover__Migration *apply_migration_find(struct apply_step *step, uint64_t vm_id,
                                               uint64_t next_epoch)
{
    const Drover__VmRecord *vm = step_vm(step, vm_id);
    if (vm == NULL || vm->migration == NULL || vm->migration->next_epoch != next_epoch) {
        (void)step_refuse(step, DROVER_ECONFLICT, "migration_not_found",
                          "the VM with the ID %llu has no migration in epoch %llu",
                          (unsigned long long)vm_id, (unsigned long long)next_epoch);
        return NULL;
    }
    return vm->migration;
}

/* Kept for the end, too. `text` is the host's, and says "this host". Empty: the target takes no RDMA. */
static void notice_take(struct apply_step *step, Drover__VmRecord *vm, uint64_t host_id, const char *text,
                        bool fallback)
{
    char name[STEP_NAME_SIZE], cut[NOTICE_SIZE];
    const char *host = step_host_name(step, host_id, name);
    (void)snprintf(cut, sizeof(cut), "%s", text);
    STEP_SET_REASON(step, vm->migration, notice,
                    text[0] != '\0' ? REASON_WITH(MIGRATION_NOTICE, cut, host) : REASON_WITH(MIGRATION_NO_RDMA, host));
    vm->migration->notice_code =
        problem_code_at(step->record->level, fallback ? PROBLEM(RDMA_FALLBACK) : PROBLEM(OTHER));
    step_event(step, EVENT_MIGRATION_NOTICE, step_subject_of(vm, host_id, vm->migration->next_epoch),
               .vm = vm->spec->name, .host = step_host_name_of(step, host_id), .reason = text);
}

/* "HOST:PORT#KEY" */
static bool rdma_address_valid(const char *address)
{
    char plain[LIMIT_ADDRESS_SIZE];
    size_t size = strcspn(address, "#");
    if (size >= sizeof(plain) || strnlen(address + size, RDMA_KEY_SIZE) >= RDMA_KEY_SIZE) {
        return false;
    }
    memcpy(plain, address, size);
    plain[size] = '\0';
    for (const char *c = address + size; *c != '\0'; c++) {
        if (*c <= ' ' || *c >= 0x7f) {
            return false;
        }
    }
    return text_address_valid(plain);
}

static bool uri_valid(const char *uri)
{
    if (strnlen(uri, URI_SIZE) >= URI_SIZE) {
        return false;
    }
    return (strncmp(uri, "tcp:", 4) == 0 && text_address_valid(uri + 4)) ||
           (strncmp(uri, "handed:", 7) == 0 && text_address_valid(uri + 7)) ||
           (strncmp(uri, "rdma:", 5) == 0 && text_address_valid(uri + 5));
}

static int check_ready(struct apply_step *step, const Drover__Migration *migration,
                       const Drover__MigrationReady *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (migration->target_host_id != order->host_id || migration->target_dead ||
        migration->source_dead) {
        return step_refuse(
            step, DROVER_ECONFLICT, "migration_target_changed",
            "the migration has another target, or one of its hosts failed: the incoming VM is discarded");
    }
    if (!uri_valid(order->uri)) {
        return step_refuse(
            step, DROVER_EBADINPUT, "migration_address_invalid",
            "invalid migration address '%.140s': specify handed:HOST:PORT, tcp:HOST:PORT or rdma:HOST:PORT",
            order->uri);
    }
    if (order->rdma_address[0] != '\0' && !rdma_address_valid(order->rdma_address)) {
        return step_refuse(step, DROVER_EBADINPUT, "migration_address_invalid",
                           "invalid RDMA address: specify HOST:PORT#KEY");
    }
    if (!is_begun(migration) && strcmp(migration->uri, order->uri) != 0) {
        return step_refuse(
            step, DROVER_ECONFLICT, "migration_address_changed",
            "the migration has started to another address: the incoming VM is discarded");
    }
    return 0;
}

int apply_migration_ready(struct apply_step *step, const Drover__MigrationReady *order)
{
    const Drover__Migration *before =
        apply_migration_find(step, order->vm_id, order->next_epoch);
    if (before == NULL) {
        return DROVER_ECONFLICT;
    }
    int rv = check_ready(step, before, order);
    if (rv != 0 || !is_begun(before)) {
        return rv;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    vm->migration->phase = DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY;
    step_set_string(step, &vm->migration->uri, order->uri);
    apply_vm_disks_set_late_writes(step, &vm->migration->late_writes, order->late_writes, order->next_epoch);
    if (wants_rdma(vm->migration)) {
        step_set_string(step, &vm->migration->rdma_address, order->rdma_address);
    }
    step_event(step, EVENT_MIGRATION_READY, step_subject_of(vm, order->host_id, order->next_epoch),
               .host = step_host_name_of(step, order->host_id), .vm = vm->spec->name);
    if (wants_rdma(vm->migration) && order->rdma_address[0] == '\0') {
        notice_take(step, vm, order->host_id, order->notice, true);
    }
    return 0;
}

int apply_migration_notice(struct apply_step *step, const Drover__MigrationNotice *order)
{
    const Drover__Migration *before =
        apply_migration_find(step, order->vm_id, order->next_epoch);
    if (before == NULL) {
        return DROVER_ECONFLICT;
    }
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (before->source_host_id != order->host_id || order->text[0] == '\0' ||
        !(wants_rdma(before) || (step->record->level >= 3 && apply_postcopy_known(step)))) {
        return step_refuse(step, DROVER_EBADINPUT, "migration_notice_invalid",
                           "only the source host can report a migration notice");
    }
    if (before->notice[0] != '\0') {
        return 0; /* told already */
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    notice_take(step, vm, order->host_id, order->text, PROBLEM_IS(order, text, RDMA_FALLBACK));
    return 0;
}

int apply_migration_cancel(struct apply_step *step, const Drover__MigrationCancel *order)
{
    if (find_pending(step, order->vm_id, order->next_epoch) != NULL) {
        return apply_migration_pending_cancel(step, order);
    }
    const Drover__Migration *before =
        apply_migration_find(step, order->vm_id, order->next_epoch);
    if (before == NULL) {
        return DROVER_ECONFLICT;
    }
    if (before->cancel_wanted) {
        return 0;
    }
    Drover__VmRecord *vm = step_edit_vm(step, order->vm_id);
    if (vm == NULL) {
        return -ENOMEM;
    }
    vm->migration->cancel_wanted = true;
    step_event(step, EVENT_MIGRATION_CANCEL_WANTED, step_subject_of(vm, vm->owner_host_id, order->next_epoch),
               .vm = vm->spec->name);
    return 0;
}

void apply_migration_clear(Drover__VmRecord *vm)
{
    record_free(vm->migration);
    vm->migration = NULL;
}
