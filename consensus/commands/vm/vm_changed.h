/* SPDX-License-Identifier: Apache-2.0 */
/* The event of a VM's new description. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_VM_VM_CHANGED_H
#define DROVER_CONSENSUS_COMMANDS_VM_VM_CHANGED_H

#include "consensus/events/event_catalog.h"
#include "proto/cluster.pb-c.h"

struct apply_step;

/* `vm` has its new description. */
void vm_changed_tell(struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *before);
/* The same with another message, which is omitted if nothing differs. */
void vm_changed_tell_as(struct apply_step *step, enum event_message message, const Drover__VmRecord *vm,
                        const Drover__VmSpec *before);
void vm_changed_tell_created(struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *requested,
                             const char *action);

#endif
