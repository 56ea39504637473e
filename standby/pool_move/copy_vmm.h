/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that the copy of a disk sends to the VMM that uses it. Blocking. */
#ifndef DROVER_STANDBY_POOL_MOVE_COPY_VMM_H
#define DROVER_STANDBY_POOL_MOVE_COPY_VMM_H

#include "proto/control_call.h"

struct error;

struct copy_vmm {
    struct control_call call;
    uint64_t move_id;
    char *path; /* of the disk; "": the variables */
};

/* Connects, and starts the tracking. End it with control_call_done(). */
int copy_vmm_begin(struct copy_vmm *vmm, const char *socket_path, struct error *err);
/* As in ControlChanges. The reply is valid until the next command. */
int copy_vmm_take(struct copy_vmm *vmm, uint32_t most, uint32_t hold_ms, const Drover__DiskChanges **ret_changes,
                  struct error *err);
/* DROVER_EINUSE: not yet. */
int copy_vmm_seal(struct copy_vmm *vmm, struct error *err);
/* As in ControlReadImage. */
int copy_vmm_read_image(struct copy_vmm *vmm, int channel, struct error *err);

#endif
