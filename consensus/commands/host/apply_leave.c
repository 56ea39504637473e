/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hosts that are shut down on purpose. A host leaves step by step (HostLeaving); when
 * nothing of it runs any more it says so itself (HostLeft), which is a proof like others:
 * nobody has to wait until its lease and its watchdog are over. Its next boot, or a new
 * run of its agent after that word, ends its leave, unless a UPS or a cluster shutdown holds it.
 *
 * A host sends HostLeft after its last VMM has exited and its disks are closed. An open disk would wait forever for
 * peers that disconnect. HostLeft is refused if the host owns an HA VM, takes part in a migration, or has cancelled
 * its shutdown. The host gets no lease until it reports up again.
 */
#include "consensus/commands/host/apply_leave.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/apply_loss.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/storage/apply_disk_vm.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"

static enum event_message leaving_message(Drover__HostLeaving leaving)
{
    switch (leaving) {
    case DROVER__HOST_LEAVING__HOST_LEAVING_NO:
        return EVENT_HOST_STAYS;
    case DROVER__HOST_LEAVING__HOST_LEAVING_MOVE:
        return EVENT_HOST_LEAVING_MIGRATES;
    case DROVER__HOST_LEAVING__HOST_LEAVING_STOP:
        return EVENT_HOST_LEAVING_STOPS;
    case DROVER__HOST_LEAVING__HOST_LEAVING_KILL:
        return EVENT_HOST_LEAVING_KILLS;
    default:
        return EVENT_UNTYPED;
    }
}

static int set_leaving(struct apply_step *step, uint64_t host_id,
                       Drover__HostLeaving leaving)
{
    const Drover__HostRecord *before = step_host(step, host_id);
    bool back =
        leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO && leaving < before->leaving;
    if (before->witness || before->leaving == leaving || back) {
        return 0;
    }
    Drover__HostRecord *host = step_edit_host(step, host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    if (host->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO) {
        host->leaving_index = step->index;
    }
    host->leaving = leaving;
    step_event(step, leaving_message(leaving), STEP_SUBJECT(.host_id = host_id), .host = host->name);
    return 0;
}

int apply_leave_check(struct apply_step *step, Drover__HostLeaving leaving)
{
    return leaving_message(leaving) != EVENT_UNTYPED
               ? 0
               : step_refuse_field(step, DROVER_EBADINPUT, "shutdown_mode_invalid", "vms",
                                   "specify whether the host migrates, shuts down or powers off its VMs");
}

/* Also of a host that the cluster does not know to leave: it may be about to say so. */
static int note_stays(struct apply_step *step, uint64_t host_id)
{
    Drover__HostRecord *host = step_edit_host(step, host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    host->stays_index = step->index;
    return 0;
}

static int set_ups_held(struct apply_step *step, uint64_t host_id, bool held)
{
    if (!step_host(step, host_id)->ups_held == !held) {
        return 0;
    }
    Drover__HostRecord *host = step_edit_host(step, host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    host->ups_held = held;
    return 0;
}

int apply_leave_for_ups(struct apply_step *step, uint64_t host_id, Drover__HostLeaving leaving)
{
    const Drover__HostRecord *host = step_host(step, host_id);
    bool ends = leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    if (!host->ups_held && (ends || host->witness || host->state != DROVER__HOST_STATE__HOST_STATE_UP)) {
        return 0;
    }
    bool begins = host->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    int rv = begins || ends ? set_ups_held(step, host_id, !ends) : 0;
    return rv != 0 ? rv : apply_leave_set(step, host_id, leaving);
}

int apply_leave_set(struct apply_step *step, uint64_t host_id, Drover__HostLeaving leaving)
{
    int rv = set_leaving(step, host_id, leaving);
    return rv == 0 && leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO ? note_stays(step, host_id) : rv;
}

int apply_leave_for_user(struct apply_step *step, uint64_t host_id, Drover__HostLeaving leaving)
{
    int rv = set_ups_held(step, host_id, false);
    return rv != 0 ? rv : apply_leave_set(step, host_id, leaving);
}

/* What stands against a host's word that nothing of it runs any more. */
static int check_left_for_vm(struct apply_step *step, const Drover__HostRecord *host,
                             const Drover__VmRecord *vm)
{
    const Drover__Migration *migration = vm->migration;
    const Drover__Dependence *dependence = vm->dependence;
    bool concerned =
        (migration != NULL && (migration->source_host_id == host->host_id ||
                               migration->target_host_id == host->host_id)) ||
        (dependence != NULL && dependence->host_id == host->host_id &&
         !dependence->lost) ||
        (vm->owner_host_id == host->host_id && vm->spec->ha);
    return concerned ? step_refuse(step, DROVER_EINUSE, "host_has_vms",
                                   "host '%s{host}' still has VM '%s{vm}', which must leave it first", host->name,
                                   vm->spec->name)
                     : 0;
}

static Drover__Proof *own_word(struct apply_step *step)
{
    Drover__Proof *proof = malloc(sizeof(*proof));
    if (proof == NULL) {
        step->no_memory = true;
        return NULL;
    }
    drover__proof__init(proof);
    proof->kind = DROVER__PROOF_KIND__PROOF_HOST_LEFT;
    STEP_SET_REASON(step, proof, detail, REASON(PROOF_HOST_LEFT));
    return proof;
}

int apply_leave_done(struct apply_step *step, const Drover__HostLeft *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    const Drover__HostRecord *before = step_host(step, order->host_id);
    /* It may have started VMs between an earlier leave, to which this belongs, and this
     * one. */
    if (before->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO ||
        before->leaving_index != order->leaving_index) {
        return step_refuse(step, DROVER_ECONFLICT, "host_not_shutting_down",
                           "no shutdown of host '%s{host}' is pending", before->name);
    }
    for (size_t i = 0; rv == 0 && i < step->record->n_vms; i++) {
        rv = check_left_for_vm(step, before, step_vm_at(step, i));
    }
    if (rv != 0) {
        return rv;
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    Drover__Proof *proof = own_word(step);
    if (host == NULL || proof == NULL) {
        record_free(proof);
        return -ENOMEM;
    }
    record_free(host->proof);
    host->proof = proof;
    host->proof_index = step->index;
    host->state = DROVER__HOST_STATE__HOST_STATE_DEAD;
    rv = apply_disk_vm_host_left(step, order->host_id, "shutdown");
    if (rv != 0) {
        return rv;
    }
    step_event(step, EVENT_HOST_LEFT, STEP_SUBJECT(.host_id = host->host_id, .proof = proof), .host = host->name);
    for (size_t i = 0; i < step->record->n_vms; i++) {
        rv = apply_loss_by_death(step, i, order->host_id, proof);
        if (rv != 0) {
            return rv;
        }
    }
    return 0;
}

void apply_leave_over(const Drover__HostRecord *before, const Drover__HostUp *order,
                      Drover__HostRecord *host)
{
    bool booted = strcmp(before->boot_id, order->boot_id) != 0;
    bool runs_anew = strcmp(before->incarnation, order->incarnation) != 0;
    bool held = before->ups_held || before->shutdown_hold != DROVER__SHUTDOWN_HOLD__SHUTDOWN_HOLD_NONE;
    if (!held && (booted || (runs_anew && cluster_state_host_left(before)))) {
        host->leaving = DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    }
}
