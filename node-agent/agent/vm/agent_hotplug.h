/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hot-plugs disks and NICs into the VMs of this host. `drover-vmm control` does it, in a process of its own: it opens
 * them, and may have to wait for their storage. A disk that is not replicated is first only checked, and the result is
 * reported to the cluster (consensus/commands/vm/apply_vm_device.c). Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_VM_AGENT_HOTPLUG_H
#define DROVER_NODE_AGENT_AGENT_VM_AGENT_HOTPLUG_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

struct agent_hotplug;
struct member_context;
struct propose;
struct vmm_supervisor;

/* Borrows `context` and `propose`. -ENOMEM. */
int agent_hotplug_create(const struct member_context *context, struct propose *propose,
                         struct agent_hotplug **ret_plug);
/* Begins, unless another one is under way, or this one was refused a moment ago. The VMM's status tells that it has it. */
void agent_hotplug_disk(struct agent_hotplug *plug, const struct vmm_supervisor *supervisor, uint64_t vm_id,
                        uint64_t epoch, const Drover__DiskSpec *disk);
/* The same for the network card that the VM's description has in this place. */
void agent_hotplug_nic(struct agent_hotplug *plug, struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch,
                       const char *place);
/* Reports whether the file of a newly inserted disc could be opened. False: it is withdrawn, so the VMM must not get it. */
bool agent_hotplug_disc(struct agent_hotplug *plug, uint64_t vm_id, uint64_t epoch, const char *path, bool opened);
/* `closed` once, perhaps from inside the call, then free. */
void agent_hotplug_close(struct agent_hotplug *plug, void (*closed)(void *owner), void *owner);
/* NULL is fine. */
void agent_hotplug_free(struct agent_hotplug *plug);

#endif
