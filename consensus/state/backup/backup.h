/* SPDX-License-Identifier: Apache-2.0 */
/* Backups of VMs, as their records have them. Pure. */
#ifndef DROVER_CONSENSUS_STATE_BACKUP_BACKUP_H
#define DROVER_CONSENSUS_STATE_BACKUP_BACKUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;

/* Of how many days, weeks and months the last backup is kept: as is set, or the default. */
struct backup_rules {
    uint32_t days, weeks, months;
};

#define BACKUP_STORE_PARTS 30u /* one of them is read each day */
#define BACKUP_DAYS_MAX    366u
#define BACKUP_WEEKS_MAX   260u
#define BACKUP_MONTHS_MAX  240u

/* The warning about LIMIT_BACKUPS begins and ends at different counts, because the count varies each night. */
#define BACKUP_COUNT_HIGH (LIMIT_BACKUPS * 4 / 5)
#define BACKUP_COUNT_LOW  (LIMIT_BACKUPS * 3 / 4)

struct backup_rules backup_rules(const Drover__ClusterState *record);
/* NULL: none. */
const Drover__BackupRecord *backup_find(const Drover__ClusterState *record, uint64_t backup_id);
/* Backups include it: the VM writes to it, and it is not excluded. */
bool backup_includes(const Drover__DiskSpec *disk);
/* Some disk that backups include is given as a path: then all are read beside it, not from a snapshot. */
bool backup_reads_disks(const Drover__VmSpec *spec);
/* This backup has no snapshot, for that reason or because of a pool. */
bool backup_is_direct(const Drover__BackupRecord *backup);
/* Its format is not raw, so a storage daemon reads it. */
bool backup_is_image(const Drover__DiskSpec *disk);
/* A disk that cannot be read at this cluster level: encrypted, of unknown format, or an NBD export. NULL: none. */
const Drover__DiskSpec *backup_unread_disk(const Drover__VmSpec *spec, uint32_t level);
/* Such a VM that stands still can't be read where it has disks of the cluster's, too: those are open only for a VM that runs. */
bool backup_must_run(const Drover__ClusterState *record, const Drover__VmSpec *spec);
/* The VM is backed up each night: it shall be, and all that it writes to can be. */
bool backup_is_wanted(const Drover__ClusterState *record, const Drover__VmRecord *vm);
/* Whether something has happened since then. What is a day ahead or more was written by a clock that was wrong, and does not count. */
bool backup_is_since(uint64_t unix_ms, uint64_t since_ms, uint64_t now_unix_ms);
/* It should have had a backup since yesterday, and has none. */
bool backup_is_late(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t now_unix_ms);
/* How many that is true of, and the first one of them, in one go. */
size_t backup_count_late(const Drover__ClusterState *record, uint64_t now_unix_ms, const Drover__VmRecord **ret_first);
/* The number of each VM's last backup that is done and not deleted, in the order of the VMs' numbers. To be freed; NULL: no memory. */
uint64_t *backup_last_of_each(const Drover__ClusterState *record, size_t *ret_count);
/* It is neither done nor failed. */
bool backup_is_open(const Drover__BackupRecord *backup);
/* Its snapshot is still being taken. */
bool backup_awaits_snapshot(const Drover__ClusterState *record, const Drover__BackupRecord *backup);
/* The host that saves it still does: it is up, with the same run of its agent. */
bool backup_is_held(const Drover__ClusterState *record, const Drover__BackupRecord *backup);
/* A host has it started now, to see whether it works. */
bool backup_is_tried(const Drover__ClusterState *record, const Drover__BackupRecord *backup);
/* What opens a backup: its key, and who may log in to its place. It may be in the second one by now: that to which backups go, if it has the
 * same key; else that is the same. Texts are "" where there is nothing. */
struct backup_login {
    const char *key, *password, *host_key;
    const char *second, *second_password, *second_host_key;
};
struct backup_login backup_login(const Drover__ClusterState *record, const Drover__BackupRecord *backup);
/* The same to read it: where there is no other second place, that to which backups are copied. */
struct backup_login backup_login_to_read(const Drover__ClusterState *record, const Drover__BackupRecord *backup);
/* By which it is encrypted. */
const char *backup_key(const Drover__ClusterState *record, const Drover__BackupRecord *backup);
/* Of the user that its place names; "": none. */
const char *backup_password(const Drover__ClusterState *record, const Drover__BackupRecord *backup);
/* The name of the repository that it is in: its VM's, unless that was renamed, or has got the name of one that was. */
const char *backup_store_name(const Drover__BackupRecord *backup);
/* Of the VM's repository there; NULL: nothing was read from it yet. */
const Drover__BackupStore *backup_store(const Drover__ClusterState *record, const char *folder, const char *vm_name);
/* NULL: it has no such disk. */
const Drover__BackupDisk *backup_disk(const Drover__BackupRecord *backup, uint32_t place);

#endif
