/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The VMM's part of a move to other storage (ControlMove); another process copies the data. Main thread.
 *
 *     ENDED -- BEGIN --> TRACKING -- SEAL --> SEALED -- RELEASE or SWITCH --> ENDED
 *
 * A seal has no time limit, because only the cluster knows which side is valid from then on. The variables have no
 * tracking: their seal stops the whole guest, and they are copied after it.
 */
#ifndef DROVER_VMM_DISK_MOVE_H
#define DROVER_VMM_DISK_MOVE_H

#include <stdbool.h>

#include "proto/control.pb-c.h"
#include "vmm/plug.h"

struct unix_files;

/* Zero it to start. The fields are private. It must outlive the VM's main loop. */
struct disk_move {
    uint64_t move_id; /* the latest */
    enum { DISK_MOVE_ENDED, DISK_MOVE_TRACKING, DISK_MOVE_SEALED } phase;
    bool is_variables;
};

/* If the guest must stand still for the step, `*ret_job` is set, and the caller passes it to plug_run() or frees it. */
int disk_move_order(struct disk_move *move, struct vm *vm, const Drover__ControlMove *order, struct unix_files *files,
                    struct plug_job **ret_job, struct error *err);

#endif
