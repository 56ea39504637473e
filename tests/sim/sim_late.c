/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Late writes. In some clusters, hosts reach the storage of some VMs in a way that outlasts a freeze, as a soft NFS mount
 * does. Once such a guest has run, its host may deliver a write at any time, for as long as its VMM has the guest.
 *
 * Invariant 13: no guest runs while a fenced host holds such a write.
 */
#include <inttypes.h>

#include "tests/sim/sim.h"

bool sim_late_mount(const struct sim *sim, unsigned host, uint64_t vm_id)
{
    /* Where disks stall, each VM is expected to fail over within seconds. */
    return sim->seed % 4 >= 2 && !sim_is_mixed(sim) && !sim_stalls(sim) && (sim->seed / 4 + vm_id + host) % 3 != 0;
}

void sim_late_fenced(struct sim *sim, unsigned host)
{
    sim->hosts[host].fenced_ms = sim->now_ms;
    for (unsigned i = 0; i < sim->vmm_slots; i++) {
        struct sim_vmm *vmm = &sim->vmms[i];
        vmm->fenced |= vmm->life != 0 && vmm->host == host;
    }
}

void sim_late_check(struct sim *sim, struct sim_vmm *running)
{
    running->wrote_late = sim_late_mount(sim, running->host, running->vm_id);
    for (unsigned i = 0; i < sim->vmm_slots; i++) {
        const struct sim_vmm *other = &sim->vmms[i];
        /* A clone's first machine counts as rebooted: see "Cloned hosts" in docs/internals/safety.md. */
        if (other->fenced && other->wrote_late && other->state == SIM_VMM_GUEST && other->vm_id == running->vm_id &&
            other->host != running->host && other->host != SIM_FIRST) {
            sim_fail(sim, "invariant 13: vm%" PRIu64 " runs on h%u while the fenced h%u may still deliver its writes",
                     running->vm_id, running->host, other->host);
        }
    }
}

bool sim_late_justifies_off(const struct sim *sim, unsigned host)
{
    const struct cluster_vms *vms = cluster_state_host_vms(sim->truth, host + 1);
    uint64_t fenced_ms = sim->hosts[host].fenced_ms;
    bool waits = false;
    for (size_t i = 0; i < vms->count; i++) {
        waits = waits || vms->at[i]->late_writes != NULL || sim_late_mount(sim, host, vms->at[i]->vm_id);
    }
    return waits && fenced_ms != 0 && sim->now_ms - fenced_ms > 11 * (uint64_t)sim->timing.lease_ms;
}
