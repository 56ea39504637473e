/* SPDX-License-Identifier: Apache-2.0 */
/* Checks of a disk that many handlers share. They change nothing, and return 0 or the refusal. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STORAGE_DISK_CHECK_H
#define DROVER_CONSENSUS_COMMANDS_STORAGE_DISK_CHECK_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;

/* The uid and the secret of a new disk are valid and unused. Also finds its slot. */
int disk_check_names(struct apply_step *step, const Drover__DiskCreate *order, uint32_t *ret_slot);
/* The disk has no task, and does not wait to be filled. */
int disk_check_no_task(struct apply_step *step, const Drover__DiskRecord *disk);
/* The host has a current replica of each disk of the VM. */
int disk_check_assign(struct apply_step *step, const Drover__VmRecord *vm, uint64_t host_id);
/* Refuses a disk in a shared pool. */
int disk_check_replicated(struct apply_step *step, const Drover__DiskRecord *disk);

#endif
