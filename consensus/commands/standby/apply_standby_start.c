/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/standby/apply_standby_start.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/storage/apply_snapshot.h"
#include "consensus/commands/storage/disk_container.h"
#include "consensus/commands/vm/apply_vm_clock.h"
#include "consensus/commands/vm/apply_vm_rename.h"
#include "consensus/commands/vm/vm_hardware.h"
#include "consensus/spec/text.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_pool.h"

int apply_standby_start_check(struct apply_step *step, const Drover__VmRecord *vm)
{
    const Drover__Standby *standby = standby_of_vm(step->record, vm->vm_id);
    if (standby == NULL || standby->leaves || (standby->ours && standby->move != STANDBY_MOVE(STOPS))) {
        return 0;
    }
    const char *site = standby_site(step->record, standby->site_id)->name;
    return standby->ours
               ? step_refuse(step, DROVER_EWRONGSTATE, "switchover_in_progress",
                             "VM '%s{vm}' is being switched over to site '%s{site}': 'drover standby cancel-switchover "
                             "%s' cancels that",
                             vm->spec->name, site, standby->name)
               : step_refuse(
                     step, DROVER_EWRONGSTATE, "vm_at_other_site",
                     "VM '%s{vm}' is active at site '%s{site}': run 'drover standby switchover %s' there to fail back, "
                     "or 'drover standby failover %s' here if that site is lost",
                     vm->spec->name, site, standby->name, standby->name);
}

/* One disk of a version, as if it were a snapshot. */
struct source {
    const Drover__Standby *standby;
    const Drover__StandbyVersion *version;
    const Drover__PoolRecord *pool;
    Drover__DiskSnapshot snapshot;
    Drover__SnapshotCopy copies[DISK_COPIES_MAX], *list[DISK_COPIES_MAX];
};

static int find_version(struct apply_step *step, struct source *ret_source)
{
    const Drover__Command *command = step->command;
    const Drover__StandbyStart *start =
        command->what_case == DROVER__COMMAND__WHAT_VM_CREATE   ? command->vm_create->standby
        : command->what_case == DROVER__COMMAND__WHAT_VM_UPDATE ? command->vm_update->standby
                                                                : NULL;
    ret_source->standby = start != NULL ? standby_find(step->record, start->site_id, start->key) : NULL;
    ret_source->version = ret_source->standby != NULL ? standby_version_by_uid(ret_source->standby, start->uid) : NULL;
    if (ret_source->version == NULL || ret_source->standby->leaves) {
        (void)step_refuse(step, DROVER_ENOTFOUND, "recovery_point_not_found",
                          "the recovery point does not exist: see 'drover standby list'");
        return DROVER_ENOTFOUND;
    }
    return 0;
}

static const Drover__PoolRecord *pool_named(const struct apply_step *step, const Drover__DiskCreate *order)
{
    return pool_find_name(step->record, order->pool[0] != '\0' ? order->pool : POOL_BUILTIN_NAME);
}

static int find_source(struct apply_step *step, const Drover__DiskCreate *order, struct source *source)
{
    int rv = find_version(step, source);
    if (rv != 0) {
        return rv;
    }
    const Drover__StandbyVersion *version = source->version;
    Drover__DiskSnapshot *snapshot = &source->snapshot;
    drover__disk_snapshot__init(snapshot);
    source->pool = pool_named(step, order);
    if (source->pool == NULL || order->version_place == 0 || order->version_place > version->n_disks ||
        version->disks[order->version_place - 1]->size_bytes != order->size_bytes ||
        standby_pool_of(step->record, version, version->disks[order->version_place - 1]) != source->pool) {
        return step_refuse(step, DROVER_EBADINPUT, "recovery_point_disk_not_found",
                           "the recovery point has no such disk");
    }
    if (version->snapshot_id == 0 && standby_is_locked(step->record, source->standby)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "storage_locked",
                           "the recovery points of VM '%s{vm}' are locked since host '%s{host}' booted: run 'drover "
                           "storage unlock' first",
                           source->standby->name, source->standby->host);
    }
    snapshot->uid = version->uid;
    snapshot->place = order->version_place;
    snapshot->size_bytes = order->size_bytes;
    if (pool_is_shared(source->pool)) {
        snapshot->disk_uid = version->uid; /* any UID marks it as shared */
        return 0;
    }
    snapshot->copies = source->list;
    for (size_t i = 0; i < step->record->n_hosts && snapshot->n_copies < DISK_COPIES_MAX; i++) {
        const Drover__HostRecord *host = step->record->hosts[i];
        if (host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
            standby_version_is_on(step->record, source->standby, version, host)) {
            Drover__SnapshotCopy *copy = source->list[snapshot->n_copies] = &source->copies[snapshot->n_copies];
            drover__snapshot_copy__init(copy);
            copy->host_id = host->host_id;
            copy->state = DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN;
            snapshot->n_copies++;
        }
    }
    return snapshot->n_copies > 0
               ? 0
               : step_refuse(step, DROVER_EWRONGSTATE, "host_not_up",
                             "no host with that recovery point of VM '%s{vm}' is online: start host '%s{host}'",
                             source->standby->name, source->standby->host);
}

int apply_standby_start_hosts(struct apply_step *step, const Drover__DiskCreate *order,
                              uint64_t ret_host_ids[DISK_COPIES_MAX], char ret_from[SNAPSHOT_VOLUME_SIZE])
{
    struct source source;
    int rv = find_source(step, order, &source);
    if (rv != 0) {
        return rv;
    }
    for (size_t i = 0; i < source.snapshot.n_copies; i++) {
        ret_host_ids[i] = source.copies[i].host_id;
    }
    snapshot_volume(&source.snapshot, ret_from);
    return (int)source.snapshot.n_copies;
}

static int check_turn(struct apply_step *step, const Drover__VmRecord *vm, const struct source *source,
                      Drover__StandbyWhy why)
{
    const Drover__Standby *standby = source->standby;
    const Drover__StandbyNews *news = standby_heard(standby);
    const Drover__Site *site = standby_site(step->record, standby->site_id);
    const Drover__VmRecord *here = standby_vm(step->record, standby);
    if (standby->ours) {
        return step_refuse(step, DROVER_EWRONGSTATE, "vm_at_this_site",
                           "VM '%s{vm}' is already active at this site. To use another recovery point, delete the VM "
                           "first, or see 'drover standby inspect'",
                           standby->name);
    }
    if (here != NULL ? here->vm_id != vm->vm_id : step->new_vm != vm) {
        return step_refuse(step, DROVER_ECONFLICT, "vm_changed", "VM '%s{vm}' has just been changed: try again",
                           standby->name);
    }
    if (here != NULL && !standby->kept) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "local_changes_not_saved",
            "the local disks of VM '%s{vm}' have not been saved in a snapshot yet: try again in a moment, "
            "or delete the VM first",
            here->spec->name);
    }
    if (why == STANDBY_WHY(MOVED) && (news->ours || news->move != STANDBY_MOVE(GIVEN) || news->turn <= standby->turn ||
                                      strcmp(news->has, source->version->id) != 0)) {
        return step_refuse(step, DROVER_ECONFLICT, "switchover_not_granted",
                           "site '%s{site}' has not handed over VM '%s{vm}' with that recovery point", site->name,
                           standby->name);
    }
    if (why == STANDBY_WHY(MOVED) && site->no_moves) {
        return step_refuse(step, DROVER_EWRONGSTATE, "switchover_disabled", STANDBY_NO_MOVES_TEXT);
    }
    if (why == STANDBY_WHY(DECIDED) && (news->ours || standby_is_being_taken(standby)) &&
        standby_site_answers(site, step->command->at_unix_ms)) {
        return step_refuse(
            step, DROVER_EINUSE, "site_reachable",
            "site '%s{site}' is reachable and is the active site of VM '%s{vm}': run 'drover standby switchover "
            "%s' there to avoid data loss. If that site is compromised, add --anyway",
            site->name, standby->name, standby->name);
    }
    if (why == STANDBY_WHY(DECIDED) && news->turn == 0 && standby_site_answers(site, step->command->at_unix_ms)) {
        return step_refuse(
            step, DROVER_EINUSE, "site_reachable",
            "site '%s{site}' is reachable, and may only have excluded VM '%s{vm}' from replication: if the VM is "
            "not running there, add --anyway",
            site->name, standby->name);
    }
    return 0;
}

static int renew_disks(struct apply_step *step, Drover__VmRecord *vm, const Drover__StandbyStart *order)
{
    uint32_t seen = 0;
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < order->n_renewed; i++) {
        const Drover__DiskCreate *names = order->renewed[i];
        uint32_t at = names->vm_disk;
        struct source source;
        uint64_t disk_id = at > vm->spec->n_disks ? 0
                           : at == 0              ? vm->spec->vars_disk_id
                                                  : vm->spec->disks[at - 1]->disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? step_disk(step, disk_id) : NULL;
        if (disk == NULL || disk->vm_id != vm->vm_id || disk->task != NULL ||
            pool_of_disk(step->record, disk) != pool_named(step, names) || (seen >> at & 1) != 0) {
            return step_refuse(step, DROVER_ECONFLICT, "disks_changed",
                               "the disks of VM '%s{vm}' have changed or are in use: try again", vm->spec->name);
        }
        seen |= 1u << at;
        rv = find_source(step, names, &source);
        rv = rv != 0 ? rv : apply_snapshot_renew(step, vm->spec, disk_id, &source.snapshot, names);
    }
    return rv;
}

/* Its guest finds each device where it was, and its clock as it has set it. */
static void take_machine(struct apply_step *step, Drover__VmRecord *vm, const Drover__StandbyMachine *machine)
{
    for (size_t i = 0; i < vm->spec->n_disks && i < machine->spec->n_disks; i++) {
        vm->spec->disks[i]->number = machine->spec->disks[i]->number;
    }
    if (machine->places != NULL) {
        record_free(vm->places);
        vm->places = record_copy(machine->places);
        step->no_memory |= vm->places == NULL;
    }
    apply_vm_clock_set(step, &vm->clock, machine->clock);
    vm_hardware_renew_generation(step, vm);
}

static int take_name(struct apply_step *step, Drover__VmRecord *vm, const char *name)
{
    bool taken = false;
    if (name[0] == '\0' || strcmp(name, vm->spec->name) == 0) {
        return 0;
    }
    for (size_t i = 0; i < step->record->n_vms; i++) {
        taken |= strcmp(step->record->vms[i]->spec->name, name) == 0;
    }
    if (!id_name_valid(name) || taken) {
        return step_refuse_field(step, DROVER_EBADINPUT, "name_invalid", "name",
                                 "specify an unused VM name of a-z, 0-9 and '-'");
    }
    return apply_vm_rename_own(step, vm, name);
}

int apply_standby_start(struct apply_step *step, Drover__VmRecord *vm, const Drover__StandbyStart *order)
{
    struct source source;
    bool tried = order->why == STANDBY_WHY(TRY);
    int rv = find_version(step, &source);
    if (rv == 0 && tried && step->new_vm != vm) {
        rv = step_refuse(step, DROVER_EBADINPUT, "standby_test_needs_new_vm",
                         "a recovery point must be inspected as a new VM");
    }
    if (rv == 0) {
        rv = disk_container_check_recovery(step, vm->spec,
                                           standby_version_machine(source.standby, source.version)->spec);
    }
    rv = rv != 0 || tried ? rv : check_turn(step, vm, &source, order->why);
    rv = rv != 0 ? rv : renew_disks(step, vm, order);
    rv = rv != 0 ? rv : take_name(step, vm, order->name);
    if (rv != 0) {
        return rv;
    }
    take_machine(step, vm, standby_version_machine(source.standby, source.version));
    step->result->result_id = vm->vm_id;
    Drover__Standby *standby = tried ? NULL : step_standby_edit(step, source.standby);
    if (standby == NULL) {
        return tried ? 0 : -ENOMEM;
    }
    uint64_t their_turn = standby_heard(standby)->turn,
             last_turn = their_turn > standby->turn ? their_turn : standby->turn;
    bool moved = order->why == STANDBY_WHY(MOVED);
    const char *site = standby_site(step->record, standby->site_id)->name;
    step_standby_abandon(step, standby);
    step_standby_turn(step, standby, true, moved ? their_turn : last_turn + 1);
    standby->vm_id = vm->vm_id;
    if (moved) {
        step_standby_event(step, EVENT_SWITCHOVER_ARRIVED, standby, .vm = vm->spec->name, .site = site);
    } else {
        step_standby_event(step, EVENT_STANDBY_STARTED, standby, .vm = vm->spec->name, .site = site,
                           .unix_ms = source.version->unix_ms);
    }
    return 0;
}
