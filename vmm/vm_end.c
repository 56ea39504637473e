/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/vm_end.h"

#include <stdio.h>

#include "base/clock.h"
#include "vmm/kvm/kvm.h"
#include "vmm/vm_run_state.h"

static void end(struct vm *vm, bool failed, bool by_guest, const char *reason)
{
    struct vm_end_state *state = vm_end_state(vm);
    vm_lock(vm);
    if (!state->ended) {
        state->ended = true;
        state->failed = failed;
        state->guest_powered_off = by_guest;
        (void)snprintf(state->reason, sizeof(state->reason), "%s",
                       reason); /* cut is fine */
    }
    vm_hold_mark(vm, VM_HOLD_SHUTDOWN);
    vm_unlock(vm);
    kvm_vcpus_kick(vm);
    vm_state_changed(vm);
}

void vm_end(struct vm *vm, bool failed, const char *reason)
{
    end(vm, failed, false, reason);
}

void vm_request_power_off(struct vm *vm, const char *reason)
{
    end(vm, false, true, reason);
}

bool vm_ended(struct vm *vm)
{
    vm_lock(vm);
    bool ended = vm_end_state(vm)->ended;
    vm_unlock(vm);
    return ended;
}

bool vm_failed(struct vm *vm)
{
    vm_lock(vm);
    bool failed = vm_end_state(vm)->failed;
    vm_unlock(vm);
    return failed;
}

bool vm_guest_powered_off(struct vm *vm)
{
    vm_lock(vm);
    bool powered_off = vm_end_state(vm)->guest_powered_off;
    vm_unlock(vm);
    return powered_off;
}

void vm_end_reason(struct vm *vm, char *ret_reason, size_t size)
{
    vm_lock(vm);
    (void)snprintf(ret_reason, size, "%s", vm_end_state(vm)->reason); /* cut is fine */
    vm_unlock(vm);
}

void vm_quit(struct vm *vm)
{
    if (!vm_quit_wanted(vm)) {
        vm_end_state(vm)->quit_ms = clock_now_ms();
    }
    vm_end_state(vm)->quit_wanted = true;
    vm_end(vm, false, vm_handed_over(vm) ? "it was handed over to another host" : "stopped on request");
}

uint64_t vm_quit_age_ms(const struct vm *vm)
{
    return clock_now_ms() - vm_end_state(vm)->quit_ms;
}

bool vm_quit_wanted(const struct vm *vm)
{
    return vm_end_state(vm)->quit_wanted;
}
