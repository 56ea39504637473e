/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Disks of the cluster's, as commands change them: what becomes of a copy. Internal to commands/.
 *
 *                             DiskMade, while another copy is current
 *                  .--------------------------------------------------------------.
 *                  |                                                              v
 *   new copy --> MAKING -- all are made, DiskCurrent --> CURRENT <-- DiskCurrent -- FILLING
 *                                                          |  (by the host of the  ^  |
 *                                                          |     current copy)     |  |
 *                                     DiskBehind, VmAssign |           DiskReady   |  | DiskBehind
 *                                                          '-------> BEHIND -------'  |
 *                                                                      ^              |
 *                                                                      '--------------'
 *   DiskPlace, DiskDelete: any of these --> REMOVING -- DiskGone --> no copy
 */
#ifndef DROVER_CONSENSUS_COMMANDS_STORAGE_APPLY_DISK_H
#define DROVER_CONSENSUS_COMMANDS_STORAGE_APPLY_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;
struct error;

/* Its hosts shall remove it; it is nobody's. apply_disk_remove() tells people. */
int apply_disk_drop(struct apply_step *step, Drover__DiskRecord *disk);
int apply_disk_remove(struct apply_step *step, Drover__DiskRecord *disk);
int apply_disk_check_size(struct apply_step *step, const char *name, uint64_t size_bytes);
/* The pool of a new disk (DiskCreate.pool), or the refusal. `spec` as below. */
int apply_disk_find_pool(struct apply_step *step, const Drover__DiskCreate *order, const Drover__VmSpec *spec,
                         const Drover__PoolRecord **ret_pool);
/*
 * A new disk: its name, uid and size are judged. `total_bytes` have to fit beside each
 * other; `spec`: of its VM, or NULL. 0, the refusal, or -ENOMEM.
 */
int apply_disk_make(struct apply_step *step, const Drover__DiskCreate *order, const char *name,
              uint64_t total_bytes, const Drover__VmSpec *spec,
              Drover__DiskRecord **ret_disk);

#endif
