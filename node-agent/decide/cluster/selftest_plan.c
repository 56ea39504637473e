/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/cluster/selftest_plan.h"

#include <inttypes.h>

#include "base/clock.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"

#define GRACE_LEASES 4u /* so that the host's own timeout comes first: it knows more about the cause */

static bool is_late(const struct selftest_view *view)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    uint64_t boots = record->selftest->phase == SELFTEST_PHASE(BOOT) ? 2 : 1;
    return view->waited_ms > boots * selftest_limit_ms(record) + (uint64_t)GRACE_LEASES * record->lease_ms;
}

static enum selftest_move plan_remove(const struct selftest_view *view, const Drover__VmRecord *vm,
                                      struct error *reason)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    const Drover__Selftest *test = record->selftest;
    if (vm == NULL) {
        const Drover__DiskRecord *disk = disk_find(record, test->disk_id);
        for (size_t i = 0; disk != NULL && i < disk_host_count(disk) && !is_late(view); i++) {
            if (view->reachable(view->owner, disk_host_id(disk, i))) {
                return SELFTEST_MOVE_WAIT; /* an offline host removes its replica when it returns */
            }
        }
        return test->running || test->vm_id != 0 ? SELFTEST_MOVE_STEP : SELFTEST_MOVE_WAIT;
    }
    if (vm->owner_host_id == 0 || vm->wanted != DROVER__VM_WANTED__VM_WANTED_KILLED) {
        return SELFTEST_MOVE_STEP;
    }
    if (!test->running || !is_late(view)) {
        return SELFTEST_MOVE_WAIT;
    }
    (void)error_set(reason, 0, "cannot stop the test VM '%s{vm}' on host '%s'; it is removed when that host responds",
                    vm->spec->name, cluster_state_host(view->state, vm->owner_host_id)->name);
    return SELFTEST_MOVE_FAIL;
}

/* A VM whose host has died during the run must not wait for the memory of a test VM. */
static const Drover__VmRecord *failing_over(const struct cluster_state *state, const Drover__Selftest *test)
{
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_STARTING);
    for (size_t i = 0; i < vms->count; i++) {
        if (vms->at[i]->owner_host_id == 0 && vms->at[i]->proof_index > test->index &&
            vms->at[i]->vm_id != test->vm_id) {
            return vms->at[i];
        }
    }
    return NULL;
}

/* A host that disappears while it has the test VM has failed the check. */
static enum selftest_move judge_host(const struct selftest_view *view, uint64_t host_id, struct error *reason)
{
    const Drover__HostRecord *host = cluster_state_host(view->state, host_id);
    Drover__SelftestPhase phase = cluster_state_view(view->state)->selftest->phase;
    if (host == NULL) {
        (void)error_set(reason, 0, "the host was removed from the cluster");
        return SELFTEST_MOVE_UNTESTED;
    }
    if (!cluster_state_host_empties(host) && !view->reachable(view->owner, host_id)) {
        bool loaded =
            phase != SELFTEST_PHASE(PREPARE) && phase != SELFTEST_PHASE(START) && phase != SELFTEST_PHASE(SEND);
        (void)error_set(reason, 0, "host '%s' %s unreachable", host->name, loaded ? "became" : "is");
        return loaded ? SELFTEST_MOVE_FAIL : SELFTEST_MOVE_UNTESTED;
    }
    const struct reason obstacle = selftest_host_obstacle(host);
    if (reason_is_given(&obstacle)) {
        (void)error_set(reason, 0, "%s", REASON_SHOWN(&obstacle));
        return SELFTEST_MOVE_UNTESTED;
    }
    return SELFTEST_MOVE_WAIT;
}

static bool is_complete(const Drover__ClusterState *record, const Drover__SelftestCheck *check,
                        const Drover__VmRecord *vm)
{
    const Drover__DiskRecord *disk = disk_find(record, record->selftest->disk_id);
    bool in_sync = disk == NULL || (disk_is_usable(record, disk, check->host_id) &&
                                    disk_is_usable(record, disk, check->target_host_id));
    switch (record->selftest->phase) {
    case SELFTEST_PHASE(START):
        return in_sync;
    case SELFTEST_PHASE(SEND):
        return in_sync && vm->started_epoch == vm->epoch;
    case SELFTEST_PHASE(MIGRATE):
        return vm->migration == NULL && vm->owner_host_id == check->target_host_id;
    default:
        return false;
    }
}

static const char *late_text(Drover__SelftestPhase phase)
{
    switch (phase) {
    case SELFTEST_PHASE(PREPARE):
        return "the host did not build the initramfs";
    case SELFTEST_PHASE(START):
    case SELFTEST_PHASE(SEND):
        return "the replicas of the disk did not get in sync";
    case SELFTEST_PHASE(MIGRATE):
        return "the live migration did not complete";
    default:
        return "the host did not report on the guest";
    }
}

enum selftest_move selftest_plan_next(const struct selftest_view *view, struct error *ret_reason)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    const Drover__Selftest *test = record->selftest;
    if (test == NULL) {
        return SELFTEST_MOVE_WAIT;
    }
    const Drover__SelftestCheck *check = selftest_current(test);
    const Drover__VmRecord *vm = cluster_state_vm(view->state, test->vm_id), *urgent = failing_over(view->state, test);
    if (check != NULL && urgent != NULL) {
        (void)error_set(ret_reason, 0, "cancelled for the failover of VM '%s{vm}'", urgent->spec->name);
        return SELFTEST_MOVE_CANCEL;
    }
    if (test->phase == SELFTEST_PHASE(REMOVE) || check == NULL) {
        return plan_remove(view, vm, ret_reason);
    }
    if (test->problem[0] != '\0') {
        (void)error_set(ret_reason, 0, "%s", selftest_problem_text(test, (char[ERROR_TEXT_SIZE]){0}));
        return SELFTEST_MOVE_FAIL;
    }
    enum selftest_move move = judge_host(view, check->host_id, ret_reason);
    if (move == SELFTEST_MOVE_WAIT && check->target_host_id != 0) {
        move = judge_host(view, check->target_host_id, ret_reason);
    }
    if (move != SELFTEST_MOVE_WAIT) {
        return move;
    }
    if (vm != NULL && is_complete(record, check, vm)) {
        return SELFTEST_MOVE_STEP;
    }
    if (!is_late(view)) {
        return SELFTEST_MOVE_WAIT;
    }
    const char *detail = vm != NULL ? REASON_TEXT(vm, last_error) : "";
    (void)error_set(ret_reason, 0, "%s within %" PRIu64 " s%s%s", late_text(test->phase), view->waited_ms / MS_PER_S,
                    detail[0] != '\0' ? ": " : "", detail);
    return SELFTEST_MOVE_FAIL;
}
