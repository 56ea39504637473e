/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds: why the guest stands still. Any thread sets and clears them; what follows is
 * main's (vm_phase.c). vCPUs need nobody to stop: they look at holds and deadline before
 * each entry, and their own timers put them out of the guest.
 *
 * vm_hold_set() kicks the vCPUs from any thread. The main thread calls each device's io_stop(), and moves from
 * STOPPING to STOPPED once all vCPUs are parked and all I/O has drained.
 */
#include <errno.h>

#include "base/check.h"
#include "base/clock.h"
#include "vmm/kvm/kvm.h"
#include "vmm/kvm/vcpu.h"
#include "vmm/vm.h"
#include "vmm/vm_echo.h"
#include "vmm/vm_lease.h"
#include "vmm/vm_phase.h"
#include "vmm/vm_run_state.h"
#include "vmm/vm_vcpu_job.h"

/* Around a handover nobody is told of the VM's state for so long: a pause is over by
 * then, and who is told wants the processors that it needs. */
#define TELL_LATER_NS (5 * NS_PER_MS)

void vm_run_state_init(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    const struct vm_config *config = vm_config(vm);
    CHECK(pthread_mutex_init(&run->lock, NULL) == 0);
    CHECK(pthread_cond_init(&run->go, NULL) == 0);
    CHECK(pthread_cond_init(&run->early_done, NULL) == 0);
    CHECK(pthread_cond_init(&run->job_done, NULL) == 0);
    unsigned holds = VM_HOLD_START;
    holds |= config->ha ? VM_HOLD_LEASE : 0;
    holds |= config->incoming ? VM_HOLD_INCOMING : 0;
    holds |= config->paused ? VM_HOLD_OPERATOR : 0;
    atomic_store(&run->holds, holds);
    run->vcpus_out = vm_vcpu_count(vm);
    run->standstill = 1;
}

void vm_run_state_done(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    (void)pthread_cond_destroy(&run->go); /* nobody uses these any more */
    (void)pthread_cond_destroy(&run->early_done);
    (void)pthread_cond_destroy(&run->job_done);
    (void)pthread_mutex_destroy(&run->lock);
}

void vm_vcpus_end(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    vm_lock(vm);
    run->ending_threads = true;
    atomic_store(&run->may_run, false);
    CHECK(pthread_cond_broadcast(&run->go) == 0);
    vm_unlock(vm);
}

/* Under lock. */
void vm_hold_mark(struct vm *vm, unsigned hold)
{
    struct vm_run_state *run = vm_run_state(vm);
    atomic_fetch_or(&run->holds, hold);
    atomic_store(&run->may_run, false);
}

bool vm_may_enter(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    if (!atomic_load(&run->may_run)) {
        return false;
    }
    if (!vm_lease_over(vm)) {
        return true;
    }
    vm_lock(vm);
    vm_hold_mark(vm, VM_HOLD_LEASE);
    vm_unlock(vm);
    vm_wake(vm);
    return false;
}

bool vm_io_allowed(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    return atomic_load(&run->may_run) && !vm_lease_over(vm);
}

bool vm_vcpu_park(struct vm *vm, struct vcpu *vcpu)
{
    struct vm_run_state *run = vm_run_state(vm);
    vm_lock(vm);
    if (!vcpu->out) {
        vcpu->out = true;
        run->vcpus_out++;
        atomic_store(&run->last_exit_ns, clock_now_ns());
        if (run->vcpus_out == vm_vcpu_count(vm)) {
            vm_wake(vm);
            if (run->early_wanted && vm_vcpu_count(vm) > 1) {
                CHECK(pthread_cond_broadcast(&run->go) == 0);
            }
        }
    }
    while (!run->ending_threads && !atomic_load(&run->may_run)) {
        if (vm_vcpu_job_serve(vcpu)) {
            continue;
        }
        if (kvm_cpu_early_begin(vcpu)) {
            kvm_cpu_early_run(vcpu);
            continue;
        }
        CHECK(pthread_cond_wait(&run->go, &run->lock) == 0);
        vm_echo_heard(vm);
    }
    bool go = !run->ending_threads;
    if (go) {
        vcpu->out = false;
        run->vcpus_out--;
    }
    vm_unlock(vm);
    return go;
}

static int hold_set(struct vm *vm, unsigned hold, const struct vm_quiet_waiter *waiter)
{
    struct vm_run_state *run = vm_run_state(vm);
    vm_lock(vm);
    if (waiter->handler != NULL) {
        if (run->waiter_count == VM_QUIET_WAITERS_MAX) {
            vm_unlock(vm);
            return -EBUSY;
        }
        run->waiters[run->waiter_count++] = *waiter;
    }
    if (hold == VM_HOLD_HANDOVER) {
        atomic_store(&run->tell_after_ns, clock_now_ns() + TELL_LATER_NS);
    }
    vm_hold_mark(vm, hold);
    vm_unlock(vm);
    kvm_vcpus_kick(vm);
    vm_state_changed(vm);
    return 0;
}

int vm_hold_set(struct vm *vm, enum vm_hold hold, vm_quiet_handler quiet, void *owner)
{
    const struct vm_quiet_waiter waiter = {.handler = quiet, .owner = owner};
    return hold_set(vm, hold, &waiter);
}

bool vm_hold_forget(struct vm *vm, const void *owner)
{
    struct vm_run_state *run = vm_run_state(vm);
    unsigned kept = 0;
    vm_lock(vm);
    for (unsigned i = 0; i < run->waiter_count; i++) {
        if (run->waiters[i].owner != owner) {
            run->waiters[kept++] = run->waiters[i];
        }
    }
    bool found = kept < run->waiter_count;
    run->waiter_count = kept;
    vm_unlock(vm);
    return found;
}

/*
 * Under lock. A guest that has arrived does not wait until main has heard of it: main
 * only starts its devices' I/O. Whoever else wants something of a VM that is stopped has
 * a hold, or is named here.
 */
static bool may_run_at_once(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    return atomic_load(&run->holds) == 0 && vm_phase_get(vm) == VM_PHASE_STOPPED &&
           !atomic_load(&run->reset_wanted) && run->waiter_count == 0 && run->told_paused;
}

void vm_hold_clear(struct vm *vm, enum vm_hold hold)
{
    struct vm_run_state *run = vm_run_state(vm);
    bool at_once = false;
    vm_lock(vm);
    /* Ended is ended. */
    if (hold != VM_HOLD_SHUTDOWN) {
        atomic_fetch_and(&run->holds, ~(unsigned)hold);
    }
    if (hold == VM_HOLD_INCOMING) {
        atomic_store(&run->tell_after_ns, clock_now_ns() + TELL_LATER_NS);
        at_once = may_run_at_once(vm);
    }
    if (at_once) {
        vm_phase_run(vm);
    }
    vm_unlock(vm);
    if (at_once) {
        CHECK(pthread_cond_broadcast(&run->go) == 0);
    }
    vm_state_changed(vm);
}

unsigned vm_holds(const struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    return atomic_load(&run->holds);
}

void vm_go_expected(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    CHECK((vm_holds(vm) & VM_HOLD_INCOMING) != 0);
    kvm_vcpus_was_paused(vm);
    vm_lock(vm);
    run->told_paused = true;
    vm_unlock(vm);
}

void vm_request_reset(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    vm_lock(vm);
    /* Both at once: main would take the one without the other, and nobody clear it. */
    atomic_store(&run->reset_wanted, true);
    vm_hold_mark(vm, VM_HOLD_RESET);
    vm_unlock(vm);
    kvm_vcpus_kick(vm);
    vm_state_changed(vm);
}
