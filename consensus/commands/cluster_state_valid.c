/* SPDX-License-Identifier: Apache-2.0 */
/* The rules that hold between any two commands: checked by tests after each, and of
 * every snapshot that is loaded. */

#include "consensus/commands/cluster_state_valid.h"

#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/commands/auth/apply_directory.h"
#include "consensus/commands/auth/apply_users.h"
#include "consensus/commands/backup/apply_backup.h"
#include "consensus/commands/backup/apply_offsite.h"
#include "consensus/commands/cluster/apply_request.h"
#include "consensus/commands/image/apply_image.h"
#include "consensus/commands/import/apply_import.h"
#include "consensus/commands/standby/apply_site.h"
#include "consensus/commands/storage/disk_valid.h"
#include "consensus/commands/update/apply_update.h"
#include "consensus/spec/text.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/monitor/ups.h"
#include "consensus/state/network/network.h"
#include "consensus/state/pool/pool_check.h"
#include "consensus/state/record.h"
#include "consensus/state/state_index.h"
#include "consensus/state/task/task_record.h"
#include "consensus/state/vm/spec_conflicts.h"

#define BROKEN(...) (error_set(err, DROVER_EMALFORMED, __VA_ARGS__), false)

static bool empty_state_valid(const Drover__ClusterState *record, struct error *err)
{
    if (record->n_hosts + record->n_vms + record->n_tokens + record->n_events + record->n_requests + record->n_disks +
                record->n_images + record->n_users + record->n_access_tokens + record->n_backups !=
            0 ||
        record->cluster_id[0] != '\0') {
        return BROKEN("the state has records but no cluster");
    }
    return true;
}

static bool head_valid(const Drover__ClusterState *record, struct error *err)
{
    if (record->cluster_id[0] == '\0' || record->lease_ms == 0 || record->ca_certificate_pem.len == 0 ||
        record->ca_key_pem.len == 0) {
        return BROKEN("the cluster lacks its ID, lease or CA");
    }
    if (record->n_hosts == 0 || record->n_hosts > LIMIT_HOSTS || record->n_vms > LIMIT_VMS ||
        record->n_tokens > LIMIT_TOKENS || record->n_events > LIMIT_EVENTS) {
        return BROKEN("too many or too few records");
    }
    return true;
}

static bool host_valid(const Drover__ClusterState *record, size_t at, struct error *err)
{
    const Drover__HostRecord *host = record->hosts[at];
    if (host->host_id == 0 || host->host_id >= record->next_host_id ||
        (at > 0 && record->hosts[at - 1]->host_id >= host->host_id)) {
        return BROKEN("the host IDs are not in order");
    }
    if (!id_name_valid(host->name) || !text_address_valid(host->address)) {
        return BROKEN("host %llu has no name or address", (unsigned long long)host->host_id);
    }
    for (size_t i = 0; i < at; i++) {
        if (strcmp(record->hosts[i]->name, host->name) == 0 || strcmp(record->hosts[i]->address, host->address) == 0) {
            return BROKEN("two hosts have the name or address of '%s'", host->name);
        }
    }
    switch (host->state) {
    case DROVER__HOST_STATE__HOST_STATE_JOINING:
        return true;
    case DROVER__HOST_STATE__HOST_STATE_UP:
        return host->boot_id[0] != '\0' && host->incarnation[0] != '\0'
                   ? true
                   : BROKEN("host '%s' is online without a boot ID", host->name);
    case DROVER__HOST_STATE__HOST_STATE_DEAD:
        return host->proof != NULL && host->proof_index != 0 && host->proof_index <= record->applied_index
                   ? true
                   : BROKEN("host '%s' is offline without a fencing confirmation", host->name);
    default:
        return BROKEN("host '%s' has no state", host->name);
    }
}

static const Drover__HostRecord *find_host(const Drover__ClusterState *record, uint64_t host_id)
{
    long at = record_host_position(record, host_id);
    return at < 0 ? NULL : record->hosts[at];
}

static bool migration_valid(const Drover__ClusterState *record, const Drover__VmRecord *vm, struct error *err)
{
    const Drover__Migration *migration = vm->migration;
    const Drover__HostRecord *target = find_host(record, migration->target_host_id);
    if (migration->source_host_id != vm->owner_host_id || vm->owner_host_id == 0 || target == NULL ||
        target->host_id == vm->owner_host_id) {
        return BROKEN("the migration of VM '%s' is not from its owner to another host", vm->spec->name);
    }
    if (migration->next_epoch <= vm->epoch || migration->next_epoch > vm->epoch_high) {
        return BROKEN("the migration of VM '%s' has the wrong epoch", vm->spec->name);
    }
    bool begun = migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN;
    bool ready = migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY;
    if ((!begun && !ready) || ready != (migration->uri[0] != '\0')) {
        return BROKEN("the migration of VM '%s' has the wrong phase", vm->spec->name);
    }
    return true;
}

static bool dependence_valid(const Drover__VmRecord *vm, struct error *err)
{
    const Drover__Dependence *dependence = vm->dependence;
    if (vm->owner_host_id == 0 || vm->migration != NULL || dependence->host_id == 0 ||
        dependence->host_id == vm->owner_host_id || dependence->epoch != vm->epoch || dependence->source_epoch == 0 ||
        dependence->source_epoch >= vm->epoch) {
        return BROKEN("VM '%s' depends on a host that cannot hold its memory", vm->spec->name);
    }
    return true;
}

static bool vm_right_valid(const Drover__ClusterState *record, const Drover__VmRecord *vm, struct error *err)
{
    const char *name = vm->spec->name;
    const Drover__HostRecord *owner = find_host(record, vm->owner_host_id);
    const Drover__Migration *migration = vm->migration;
    if (vm->epoch > vm->epoch_high || vm->started_epoch > vm->epoch) {
        return BROKEN("the epochs of VM '%s' are not in order", name);
    }
    const Drover__PendingMigration *pending = vm->pending_migration;
    if (pending != NULL &&
        (pending->order == NULL || pending->run == NULL || migration != NULL || vm->owner_host_id == 0 ||
         pending->next_epoch <= vm->epoch || pending->next_epoch > vm->epoch_high)) {
        return BROKEN("the pending migration of VM '%s' does not match the VM", name);
    }
    if (vm->proof_index > record->applied_index) {
        return BROKEN("VM '%s' was failed over by a fencing confirmation that does not exist yet", name);
    }
    if (vm->dependence != NULL && !dependence_valid(vm, err)) {
        return false;
    }
    if (vm->owner_host_id == 0) {
        return migration == NULL ? true : BROKEN("VM '%s' is migrating without an owner", name);
    }
    if (owner == NULL || owner->witness || vm->epoch == 0 || owner->state == DROVER__HOST_STATE__HOST_STATE_JOINING) {
        return BROKEN("VM '%s' is assigned to a host that cannot run it", name);
    }
    bool owner_dead = owner->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    bool target_decides = migration != NULL && migration->source_dead && !migration->target_dead;
    bool awaits_power_off = vm->late_writes != NULL && owner->proof != NULL &&
                            owner->proof->kind == DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG;
    if (owner_dead && vm->spec->ha && !target_decides && !awaits_power_off) {
        return BROKEN("the HA VM '%s' is still assigned to a fenced host", name);
    }
    return migration == NULL || migration_valid(record, vm, err);
}

/* Those before it, that is: each pair is looked at once. */
static bool others_valid(const Drover__ClusterState *record, size_t at, struct error *err)
{
    const Drover__VmRecord *vm = record->vms[at];
    for (size_t i = 0; i < at; i++) {
        const Drover__VmSpec *other = record->vms[i]->spec;
        const char *path;
        if (strcmp(other->name, vm->spec->name) == 0) {
            return BROKEN("two VMs have the name '%s'", other->name);
        }
        if (!spec_conflicts_disks_agree(other, vm->spec, &path)) {
            return BROKEN("VMs '%s' and '%s' have the same disk", other->name, vm->spec->name);
        }
    }
    return true;
}

static bool vm_valid(const struct cluster_state *state, size_t at, struct error *err)
{
    const Drover__ClusterState *record = state->record;
    const Drover__VmRecord *vm = record->vms[at];
    if (vm->vm_id == 0 || vm->vm_id >= record->next_vm_id || (at > 0 && record->vms[at - 1]->vm_id >= vm->vm_id)) {
        return BROKEN("the VM IDs are not in order");
    }
    if (vm_spec_check(vm->spec, err) != 0) {
        return false;
    }
    bool killed = vm->wanted == DROVER__VM_WANTED__VM_WANTED_KILLED;
    if (vm->wanted < DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted > DROVER__VM_WANTED__VM_WANTED_KILLED ||
        (killed && vm->owner_host_id == 0)) {
        return BROKEN("VM '%s' has an unknown desired state", vm->spec->name);
    }
    if (state_index_conflicts(state->state_index, vm->spec, vm) && !others_valid(record, at, err)) {
        return false;
    }
    if (vm->hold != NULL && vm->hold->previous != NULL && vm_spec_check(vm->hold->previous->spec, err) != 0) {
        return false;
    }
    const Drover__TaskRecord *task = task_record_find(record, vm->task_id);
    if (task_record_is_active(task) && task->type == TASK_TYPE(RESTART) && vm->hold == NULL) {
        return BROKEN("VM '%s' is restarting, but holds nothing", vm->spec->name);
    }
    if (vm->n_failures > LIMIT_HOSTS) {
        return BROKEN("VM '%s' has too many start failure records", vm->spec->name);
    }
    return vm_right_valid(record, vm, err);
}

static bool events_valid(const Drover__ClusterState *record, struct error *err)
{
    uint64_t last = 0;
    for (size_t i = 0; i < record->n_events; i++) {
        const Drover__Event *event = record->events[i];
        if (event->index < last || event->index > record->applied_index || event->kind[0] == '\0') {
            return BROKEN("the events are not in order");
        }
        last = event->index;
    }
    return true;
}

bool cluster_state_valid(const struct cluster_state *state, struct error *err)
{
    const Drover__ClusterState *record = state->record;
    if (record->version == 0) {
        return empty_state_valid(record, err);
    }
    if (!head_valid(record, err) || !pool_check_state(record, err)) {
        return false;
    }
    if (state->packed_most != 0 && drover__cluster_state__get_packed_size(record) > state->packed_most) {
        return BROKEN("the state is larger than its recorded size (step.c)");
    }
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (!host_valid(record, i, err)) {
            return false;
        }
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        if (!vm_valid(state, i, err)) {
            return false;
        }
    }
    if (!state_index_matches(state->state_index, record)) {
        return BROKEN("the VM index is inconsistent (state_index.c)");
    }
    if (!task_record_all_valid(record)) {
        (void)error_set(err, DROVER_EMALFORMED, "a task is incomplete, or out of order");
        return false;
    }
    return network_list_valid(record->networks, err) &&
           ups_list_valid(record->ups, err) && apply_users_valid(record, err) && apply_directory_valid(record, err) &&
           apply_images_valid(record, err) && apply_backups_valid(record, err) && apply_offsite_valid(record, err) &&
           apply_imports_valid(record, err) && apply_updates_valid(record, err) && apply_sites_valid(record, err) &&
           disk_valid(record, err) && events_valid(record, err) &&
           apply_requests_valid(record, state->state_index, err);
}
