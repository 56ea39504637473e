/* SPDX-License-Identifier: Apache-2.0 */
/* A host that has a disk open in place of a VM. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STORAGE_APPLY_DISK_TASK_H
#define DROVER_CONSENSUS_COMMANDS_STORAGE_APPLY_DISK_TASK_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;

/* Tasks end with the run of the host's agent, whatever ended that. */
int apply_disk_task_follow(struct apply_step *step);

/* Its VM is imported: that host works on it, and nobody is told; until it does no more. */
int apply_disk_task_import(struct apply_step *step, uint64_t disk_id, uint64_t host_id);
int apply_disk_task_import_end(struct apply_step *step, uint64_t disk_id);
/* The same for a move between pools. The disk must be usable on that host, and unused. */
int apply_disk_task_move(struct apply_step *step, uint64_t disk_id, uint64_t host_id);

#endif
