/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lease's deadline: until then the guest may run, and its devices may write.
 *
 * The state is FREEZING from the deadline, and FROZEN once the VM has stopped. A later deadline thaws the VM, and an
 * earlier one is ignored. The deadline 0 freezes the VM immediately.
 */
#include "vmm/vm_lease.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "vmm/device.h"
#include "vmm/host/event_loop.h"
#include "vmm/kvm/kvm.h"
#include "vmm/vm.h"
#include "vmm/vm_phase.h"
#include "vmm/vm_run_state.h"

int vm_lease_init(struct vm *vm, void (*due)(void *vm))
{
    struct vm_lease_state *lease = vm_lease_state(vm);
    lease->bound = vm_config(vm)->ha;
    return lease->bound
               ? event_loop_timer_create(vm_main_loop(vm), due, vm, &lease->timer)
               : 0;
}

void vm_lease_done(struct vm *vm)
{
    event_loop_remove(vm_lease_state(vm)->timer);
}

bool vm_lease_over(const struct vm *vm)
{
    struct vm_lease_state *lease = vm_lease_state(vm);
    return lease->bound && clock_now_ns() >= atomic_load(&lease->deadline_ns);
}

void vm_lease_sync(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_lease_state *lease = vm_lease_state(vm);
    if (!lease->bound) {
        return;
    }
    vm_lock(vm);
    bool held = (atomic_load(&run->holds) & VM_HOLD_LEASE) != 0;
    bool over = vm_lease_over(vm);
    if (over && !held) {
        vm_hold_mark(vm, VM_HOLD_LEASE);
    } else if (!over && held) {
        atomic_fetch_and(&run->holds, ~(unsigned)VM_HOLD_LEASE);
    }
    vm_unlock(vm);
    if (over != held) {
        log_notice(vm_log(vm), over ? "frozen: the lease expired vm=%s" : "lease renewed vm=%s",
                   vm_config(vm)->name);
        vm_state_changed(vm);
    }
}

int vm_lease_set(struct vm *vm, uint64_t deadline_ns)
{
    struct vm_lease_state *lease = vm_lease_state(vm);
    if (!lease->bound) {
        return DROVER_EWRONGSTATE;
    }
    if (deadline_ns != 0 && deadline_ns < atomic_load(&lease->deadline_ns)) {
        return 0;
    }
    atomic_store(&lease->deadline_ns, deadline_ns);
    kvm_vcpus_deadline_set(vm, deadline_ns);
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        if (device->ops->lease_set != NULL) {
            device->ops->lease_set(device, deadline_ns);
        }
    }
    int result = event_loop_timer_set(lease->timer, deadline_ns);
    if (deadline_ns == 0) {
        kvm_vcpus_kick(vm); /* they find the deadline over */
    }
    vm_lease_sync(vm); /* FROZEN with a deadline would be reported as a lost lease */
    vm_wake(vm);
    return result;
}

uint64_t vm_lease_deadline_ns(const struct vm *vm)
{
    struct vm_lease_state *lease = vm_lease_state(vm);
    return atomic_load(&lease->deadline_ns);
}
