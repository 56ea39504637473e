/* SPDX-License-Identifier: Apache-2.0 */
/* The backup schedule and retention: which VM is backed up when, and which backups are kept. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_BACKUP_BACKUP_SCHEDULE_H
#define DROVER_NODE_AGENT_DECIDE_BACKUP_BACKUP_SCHEDULE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct daily_schedule_clock;

#define BACKUP_GONE_MAX 16u

/* The VM whose backup this host begins now; 0: none. Each has its own moment in five hours, or the times of its
 * policies, and what was missed is made up for as soon as there is a host. */
uint64_t backup_schedule_next(const struct cluster_state *state, uint64_t host_id,
                              const struct daily_schedule_clock *clock);
/* The same among the VMs with a higher ID. A VM whose backup was refused stays due, and must not block the others. */
uint64_t backup_schedule_next_after(const struct cluster_state *state, uint64_t host_id, uint64_t after_id,
                                    const struct daily_schedule_clock *clock);

/*
 * Those that go once `backup` is done: all but those of the last two days, the last one of each of some days, weeks and months (backup_policy.h), and
 * those from which a disk is still being filled. The oldest first; how many.
 */
size_t backup_schedule_gone(const Drover__ClusterState *record, const Drover__BackupRecord *backup,
                            uint64_t ret_ids[BACKUP_GONE_MAX]);

/*
 * The same for backups that no later one of their VM removes: it was deleted, or its backups go to another place now, and these aren't its
 * last ones. They go when as much time has passed as the rules keep them, and only once the cluster has made backups in as many days, weeks
 * or months since. Those that another cluster has left never go. Of one VM at a time, and only those after `after_id`; how many.
 */
size_t backup_schedule_over(const Drover__ClusterState *record, uint64_t after_id, uint64_t now_unix_ms,
                            uint64_t ret_ids[BACKUP_GONE_MAX]);

/* No backup is running or due. False comes with the reason, of ERROR_TEXT_SIZE. */
bool backup_schedule_is_idle(const struct cluster_state *state, const struct daily_schedule_clock *clock,
                             char *ret_why);

#endif
