/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the latest event about a VM's backups, so that the same failure is not reported every night. Pure. */
#ifndef DROVER_CONSENSUS_STATE_BACKUP_BACKUP_EVENTS_H
#define DROVER_CONSENSUS_STATE_BACKUP_BACKUP_EVENTS_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define BACKUP_FAILED "backup.failed"
#define BACKUP_DONE   "backup.done"

/* The failure, as long as no backup of the VM has followed that was done. NULL: there is none. */
const Drover__Event *backup_events_failure(const Drover__ClusterState *record, uint64_t vm_id);

#endif
