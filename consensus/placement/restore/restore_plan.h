/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All VMs at once out of their backups: which come back, from which moment, in which order, and whether there is room. Pure.
 *
 * With a time, all VMs become as they were in the last backup before. Without one, only those come back that are not there (any more).
 * What the plan was carried out of already is known by the disks (DiskRecord.restored_uid), so the same order again goes on.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_RESTORE_RESTORE_PLAN_H
#define DROVER_CONSENSUS_PLACEMENT_RESTORE_RESTORE_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/state/storage/disk.h"
#include "proto/cluster.pb-c.h"

struct cluster_state;
struct restore_target;

enum restore_plan_what {
    RESTORE_PLAN_COMES,   /* to be restored */
    RESTORE_PLAN_IS_BACK, /* this very backup was restored, or is just now */
    RESTORE_PLAN_STAYS,   /* it is there, and no time was named */
    RESTORE_PLAN_NONE,    /* it is there, and has no backup of before */
    RESTORE_PLAN_OLD,     /* it was deleted long before that time */
};

struct restore_plan_vm {
    const Drover__BackupRecord *backup; /* NULL: NONE, STAYS */
    const Drover__VmRecord *vm;         /* NULL: it is not there */
    enum restore_plan_what what;
    bool fits;                 /* there is room for its disks, after those before it */
    char why[ERROR_TEXT_SIZE]; /* not */
};

struct restore_plan {
    struct restore_plan_vm *vms; /* in the order in which they come back; each name once */
    size_t count, comes;
    uint64_t data_bytes;              /* of those that come back, as far as is known, else their disks' sizes */
    bool guessed;                     /* it is not known of all of them */
    size_t all;                       /* VMs that have a backup, and were not deleted long ago */
    uint64_t all_bytes;               /* of these */
    uint64_t host_bytes[LIMIT_HOSTS]; /* of that on each host, by its position in the state */
};

/* `at_unix_ms` 0: no time. -ENOMEM. Valid until the state changes; restore_plan_done() frees it. */
int restore_plan_make(const struct cluster_state *state, uint64_t at_unix_ms, struct restore_plan *ret_plan);
void restore_plan_done(struct restore_plan *plan);

/* Where the disks of a VM that is restored alone get their replicas in the built-in pool; how many there are. */
unsigned restore_plan_hosts(const struct restore_target *target, uint64_t ret_host_ids[DISK_COPIES_MAX]);
/* What a restore brings back of it. */
uint64_t restore_plan_data(const Drover__BackupRecord *backup);
/* How long that takes, from what was measured. 0: nothing was. `*ret_read`: measured by reading parts of repositories, not by restores. */
uint64_t restore_plan_ms(const Drover__ClusterState *record, uint64_t data_bytes, bool *ret_read);

#endif
