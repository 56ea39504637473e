/* SPDX-License-Identifier: Apache-2.0 */
/* What a host has to do for backups of VMs, by the log: one of those that have the snapshot saves it. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_BACKUP_BACKUP_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_BACKUP_BACKUP_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "node-agent/decide/storage/snapshot_plan.h"

struct cluster_state;
struct daily_schedule_clock;

enum backup_step {
    BACKUP_STEP_NONE,
    BACKUP_STEP_TAKE_UP, /* it says that it saves this one */
    BACKUP_STEP_SAVE,    /* as it has said */
    BACKUP_STEP_GIVE_UP, /* nobody can: `problem` */
};

struct backup_task {
    enum backup_step step;
    uint64_t backup_id;
    char problem[ERROR_TEXT_SIZE];
    /* SAVE: */
    struct disk_snapshot_order now;
    /* Of the backup before, where this host has its snapshot: the same disks at the same places; 0 of them: it has none. */
    struct disk_snapshot_order then;
    bool known; /* there are earlier backups in that folder */
    bool volumes; /* a disk is outside the built-in pool, so drover-backup opens the snapshots itself */
    /* SAVE, of a VM whose own disks are read: `now` has none. */
    bool own_disks;
    uint64_t vm_id, epoch; /* that runs here; epoch 0: it is stopped */
    uint64_t still_epoch;  /* as in BackupWord */
};

/* The next one for a host that saves none. */
void backup_plan_next(const struct cluster_state *state, uint64_t host_id, const char *incarnation,
                      struct backup_task *ret_task);

/* Of the cluster itself, which one host does for all. */
enum backup_own_step {
    BACKUP_OWN_NONE,
    BACKUP_OWN_KEEP,   /* saves the cluster's state beside its backups */
    BACKUP_OWN_SEARCH, /* looks for another cluster's in a place */
    BACKUP_OWN_FORGET, /* removes those of VMs that are gone (backup_schedule.h) */
    BACKUP_OWN_READ,   /* reads a part of a repository (repository_check.h) */
};

/* `after_id`: up to it none could be removed. */
enum backup_own_step backup_plan_own(const struct cluster_state *state, uint64_t host_id, const char *incarnation, uint64_t after_id,
                                     const struct daily_schedule_clock *clock);

#endif
