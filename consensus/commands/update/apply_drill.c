/* SPDX-License-Identifier: Apache-2.0 */
/* The drill of an update: the cluster's own VM comes and goes, and the time until it ran elsewhere is kept. */
#include "consensus/commands/update/apply_drill.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/storage/apply_disk_vm.h"
#include "consensus/commands/update/apply_update.h"
#include "consensus/commands/vm/vm_hardware.h"
#include "consensus/events/legacy_record.h"
#include "consensus/placement/placement.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/record.h"
#include "consensus/state/update/update.h"

#define START_MS 30000u

static struct step_subject subject_of(const Drover__UpdateHost *host)
{
    return (struct step_subject){.host_id = host->host_id};
}

static const char *name_of(const struct apply_step *step, const Drover__UpdateHost *host)
{
    return step_host(step, host->host_id)->name;
}

/* ---- its VM ------------------------------------------------------------------------ */

/* Firmware that finds nothing to boot: every host has that, and it touches no disk and no network. */
static int create_vm(struct apply_step *step, uint64_t host_id)
{
    const struct cluster_state state = {.record = step->record, .state_index = step->state_index};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    char name[LIMIT_NAME_SIZE], firmware[] = "bios", screen[] = "off", description[] = LEGACY_DRILL_VM_DESCRIPTION;
    (void)snprintf(name, sizeof(name), "drill-%" PRIu64, step->index);
    spec.name = name;
    spec.firmware = firmware;
    spec.screen = screen;
    spec.description = description;
    spec.memory_bytes = UPDATE_DRILL_MEMORY_BYTES;
    spec.cpus = 1;
    spec.ha = spec.no_backup = spec.no_snapshots = true;
    order.spec = &spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    step->stores_refusal = true;
    int rv = apply_vm_create(step, &order);
    step->stores_refusal = false;
    if (rv != 0) {
        return rv;
    }
    /* No VmAssign would give it to a host that is kept empty. */
    Drover__VmRecord *vm = step->new_vm;
    vm->machine = placement_machine(&state, vm);
    vm->wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    vm->owner_host_id = host_id;
    vm->epoch = vm->epoch_high = 1;
    vm_hardware_start_cpu(step, vm);
    return 0;
}

int apply_drill_clear(struct apply_step *step, const Drover__DrillClear *order)
{
    if (order->vm_id == 0 || order->vm_id != update_drill_vm(step->record) ||
        update_drilled_host(step->record) != NULL) {
        return step_refuse(step, DROVER_ECONFLICT, "drill_vm_invalid", "the VM does not belong to a finished drill");
    }
    const Drover__VmRecord *vm = step_vm(step, order->vm_id);
    bool ours = vm != NULL && vm->spec->n_disks == 0 && vm->spec->vars[0] == '\0'; /* or somebody's data go with it */
    if (ours && vm->owner_host_id != 0) {
        Drover__VmSetWanted stop = DROVER__VM_SET_WANTED__INIT;
        stop.vm_id = vm->vm_id;
        stop.wanted = DROVER__VM_WANTED__VM_WANTED_KILLED;
        return apply_vm_set_wanted(step, &stop);
    }
    Drover__Updates *updates = apply_update_edit(step);
    if (updates == NULL) {
        return -ENOMEM;
    }
    updates->drill_vm_id = 0;
    if (ours) {
        step->gone_vm = vm;
        step_event(step, EVENT_DRILL_VM_DELETED, step_subject_of(vm, 0, vm->epoch), .vm = vm->spec->name);
    }
    return 0;
}

/* ---- its steps --------------------------------------------------------------------- */

static bool leaves_majority(const struct apply_step *step, uint64_t host_id)
{
    size_t left = 0;
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = step->record->hosts[i];
        left += host->host_id != host_id && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
                host->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    }
    return 2 * left > step->record->n_hosts;
}

/* It has no VM but that one, and the others can go on without it. */
static bool is_harmless(const struct apply_step *step, uint64_t host_id, uint64_t vm_id)
{
    return step_host_memory_used(step, host_id, vm_id) == 0 && leaves_majority(step, host_id);
}

int apply_drill_begin(struct apply_step *step, Drover__UpdateHost *host)
{
    if (update_drill_vm(step->record) != 0 || !is_harmless(step, host->host_id, 0)) {
        return 0;
    }
    int rv = create_vm(step, host->host_id);
    if (rv != 0 && step->new_vm == NULL && rv != -ENOMEM) { /* its name is taken, or there are too many VMs */
        const struct error refusal = step_reason_take_refusal(step);
        apply_drill_give_up(step, host, REASON_REFUSAL(&refusal));
        return 0;
    }
    if (rv != 0) {
        return rv;
    }
    step->updates->drill_vm_id = step->new_vm->vm_id;
    host->drill = DROVER__DRILL_STEP__DRILL_STEP_PREPARES;
    /* Or the writes of VMs on other hosts would wait for its copies, as they do when a host dies. */
    return apply_disk_vm_host_left(step, host->host_id, "drill");
}

int apply_drill_reset(struct apply_step *step, Drover__UpdateHost *host)
{
    if (!is_harmless(step, host->host_id, update_drill_vm(step->record))) {
        return step_refuse(step, DROVER_ECONFLICT, "drill_host_needed",
                           "cannot reset host '%s{host}' for a drill: the cluster needs it", name_of(step, host));
    }
    host->drill = DROVER__DRILL_STEP__DRILL_STEP_RESETS;
    step_event(step, EVENT_DRILL_RESET, subject_of(host), .host = name_of(step, host));
    return apply_disk_vm_host_left(step, host->host_id, "drill");
}

static void give_up(struct apply_step *step, Drover__UpdateHost *host, enum event_message message,
                    const struct reason *reason)
{
    host->drill = DROVER__DRILL_STEP__DRILL_STEP_NONE;
    step_event(step, message, subject_of(host), .host = name_of(step, host), .why = reason);
}

void apply_drill_give_up(struct apply_step *step, Drover__UpdateHost *host, const struct reason *why)
{
    give_up(step, host, EVENT_DRILL_SKIPPED, why);
}

/* ---- its figure -------------------------------------------------------------------- */

/* The drill of that host is over. */
static int keep(Drover__Updates *updates, Drover__UpdateHost *host, uint64_t took_ms)
{
    Drover__Drill drill = DROVER__DRILL__INIT;
    drill.host_id = host->host_id;
    drill.unix_ms = host->step_unix_ms;
    drill.took_ms = took_ms;
    host->drill = DROVER__DRILL_STEP__DRILL_STEP_NONE;
    Drover__Drill **list = realloc(updates->drills, (updates->n_drills + 1) * sizeof(Drover__Drill *));
    if (list == NULL) {
        return -ENOMEM;
    }
    updates->drills = list;
    list[updates->n_drills] = record_copy(&drill);
    if (list[updates->n_drills] == NULL) {
        return -ENOMEM;
    }
    if (++updates->n_drills > UPDATE_DRILLS_MAX) {
        record_free(list[0]);
        memmove((void *)list, (void *)(list + 1), --updates->n_drills * sizeof(Drover__Drill *));
    }
    return 0;
}

int apply_drill_started(struct apply_step *step, const Drover__VmRecord *vm)
{
    const Drover__UpdateHost *before = update_drilled_host(step->record);
    if (before == NULL || before->drill != DROVER__DRILL_STEP__DRILL_STEP_RESETS ||
        vm->vm_id != update_drill_vm(step->record) || vm->owner_host_id == before->host_id ||
        vm->proof_index <= before->step_index || step_host(step, before->host_id) == NULL) {
        return 0;
    }
    Drover__Updates *updates = apply_update_edit(step);
    if (updates == NULL) {
        return -ENOMEM;
    }
    Drover__UpdateHost *host = apply_update_host(updates->plan, before->host_id);
    if (step->command->at_unix_ms <= host->step_unix_ms) {
        give_up(step, host, EVENT_DRILL_CLOCK_CHANGED, NULL);
        return 0;
    }
    uint64_t took_ms = step->command->at_unix_ms - host->step_unix_ms;
    step_event(step, EVENT_DRILL_PASSED, subject_of(host), .duration_ms = took_ms, .host = name_of(step, host),
               .peer = step_host_name_of(step, vm->owner_host_id));
    return keep(updates, host, took_ms);
}

int apply_drill_back(struct apply_step *step, Drover__UpdateHost *host)
{
    const Drover__VmRecord *vm = step_vm(step, update_drill_vm(step->record));
    /* More than twice what proves a host dead (docs/internals/timing.md), and the time to start a VM. */
    uint64_t due_ms = 4 * (step->record->lease_ms + step_host(step, host->host_id)->watchdog_ms) + START_MS;
    if (host->drill != DROVER__DRILL_STEP__DRILL_STEP_RESETS || vm == NULL ||
        vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING || step->command->at_unix_ms < host->step_unix_ms + due_ms) {
        give_up(step, host, EVENT_DRILL_HOST_BACK_EARLY, NULL);
        return 0;
    }
    step_event(step, EVENT_DRILL_FAILED, subject_of(host),
               .duration_ms = step->command->at_unix_ms - host->step_unix_ms, .host = name_of(step, host),
               .why = vm->n_failures > 0 ? REASON_OF(vm->failures[0], reason) : NULL);
    return keep(step->updates, host, 0);
}
