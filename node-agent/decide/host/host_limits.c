/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the limits of a running VMM equal to those of its VM's specification. */
#include "consensus/state/vm/vm_limits.h"
#include "node-agent/decide/host/host_core_private.h"
#include "proto/io_limits.h"

static bool io_differs(const struct vm_limits_io *wanted, const Drover__IoLimits *reported)
{
    for (size_t i = 0; i < wanted->message.n_devices; i++) {
        const Drover__DeviceLimits *device = &wanted->devices[i];
        if (wanted->attached[i] && vm_limits_device_differs(device, io_limits_find(reported, device->device))) {
            return true;
        }
    }
    return false;
}

/*
 * A quota covers the whole VMM, so it would also hold back the threads that migrate the VM, even during the downtime.
 * A higher quota would not help, because a busy guest uses it up.
 */
static Drover__CpuLimits wanted_cpu(const Drover__VmRecord *record)
{
    Drover__CpuLimits cpu = vm_limits_cpu(record->spec);
    if (!record->spec->container && (record->migration != NULL || record->dependence != NULL)) {
        cpu.quota = 0;
    }
    return cpu;
}

void host_limits_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                           const Drover__VmRecord *record, uint64_t now_ms)
{
    if (core->level < VM_LIMITS_LIVE_LEVEL) {
        return;
    }
    Drover__CpuLimits cpu = wanted_cpu(record);
    const Drover__CpuLimits *reported = vmm->status->cpu_limits;
    if (reported != NULL && (reported->weight != cpu.weight || reported->quota != cpu.quota)) {
        HOST_ORDER(core, vm, vmm, cpu_limits, CPU_LIMITS, &cpu, now_ms);
    }
    if (vmm->status->io_limits != NULL && host_vmm_state(vmm) != DROVER__VM_RUN_STATE__VM_RUN_INCOMING) {
        struct vm_limits_io io;
        vm_limits_io(record, &io);
        if (io_differs(&io, vmm->status->io_limits)) {
            HOST_ORDER(core, vm, vmm, io_limits, IO_LIMITS, &io.message, now_ms);
        }
    }
}
