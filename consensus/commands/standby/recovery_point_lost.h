/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Carries lost blocks from disks to their recovery points at both sites, and back. A recovery point's ranges only grow, and may
 * include intact sectors: hosts check them on each disk that is made from it. A failure sets the step's `no_memory`.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_STANDBY_RECOVERY_POINT_LOST_H
#define DROVER_CONSENSUS_COMMANDS_STANDBY_RECOVERY_POINT_LOST_H

#include "proto/cluster.pb-c.h"

#define RECOVERY_POINT_LOST_RANGES_MAX 256u /* of one disk: those of all disks must fit into the VM's status */

struct apply_step;

/* Adds the disk's losses to the recovery points that may hold their markers. */
void recovery_point_lost_collect(struct apply_step *step, const Drover__DiskRecord *disk);
/* Sanitizes the ranges of the other site's offer, and adds those that were found after its transfer began. */
void recovery_point_lost_accept(struct apply_step *step, Drover__Standby *standby, Drover__StandbyVersion *offer);
/* For a disk that has just got new volumes. Does nothing unless they are made from a recovery point. */
void recovery_point_lost_restore(struct apply_step *step, Drover__DiskRecord *disk);

#endif
