/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Questions about a managed disk, for placement, status and the API. They do not depend on how the disk is stored, so another
 * kind of storage needs new answers here, in disk_health.h and in disk_location.h. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_DISK_H
#define DROVER_CONSENSUS_STATE_STORAGE_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

struct cluster_state;

#define DISK_COPIES_MAX 2u
/* With a disk's uid appended: the device that its VM opens. */
#define DISK_DEVICE_PREFIX "/dev/mapper/drover-"
#define DISK_DEVICE_SIZE   (sizeof(DISK_DEVICE_PREFIX) + 16)

/* NULL: none. A disk that is being removed, or is in the recycle bin, has released its name. */
const Drover__DiskRecord *disk_find(const Drover__ClusterState *record, uint64_t disk_id);
const Drover__DiskRecord *disk_find_name(const Drover__ClusterState *record, const char *name);

/* ---- readiness ----------------------------------------------------------------------- */

/* Its volumes do not exist yet. */
bool disk_is_being_created(const Drover__DiskRecord *disk);
/* Its initial data is still to come from an image, backup, upload or import. */
bool disk_is_unfilled(const Drover__DiskRecord *disk);
/* Its VM may run on that host while it is being restored there. */
bool disk_is_live(const Drover__DiskRecord *disk, uint64_t host_id);
/* No VM can use it yet on any host: it is unfilled, or has a task. */
bool disk_is_awaited(const Drover__DiskRecord *disk);

/* ---- access from a host -------------------------------------------------------------- */

/* The host may open the disk, and would find every acknowledged write. */
bool disk_is_usable(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id);
/* Those hosts, in order of preference. Returns their number. */
size_t disk_usable_hosts(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                         uint64_t ret_host_ids[LIMIT_HOSTS]);
/* All disks of a VM are usable and ready on the host. Otherwise `ret_disk` is the first that is not. */
bool disk_all_usable(const Drover__ClusterState *record, const Drover__VmSpec *spec, uint64_t host_id,
                     const Drover__DiskRecord **ret_disk);
/* Usable, and the storage works. A disk on a dead device stays usable until the next write, but nothing could start from it. */
bool disk_is_sound(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id);
/* A host on which it is usable, but not sound; NULL: none. */
const Drover__HostRecord *disk_unsound_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk);
/* The storage has failed under the VM that runs on this host, so the VM should leave. */
bool disk_has_failed_on(const Drover__DiskRecord *disk, uint64_t host_id);
/* The hosts that can use it, now or after a resync, without a move of its data: a bit for each position in the state. */
uint32_t disk_reach(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

/* ---- loss of a host ------------------------------------------------------------------ */

/* It is sound on another host. */
bool disk_survives_loss(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id);
/* The one host to which the disk ties a failover from `host_id`; 0: there is no such host. */
uint64_t disk_failover_host(const Drover__DiskRecord *disk, uint64_t host_id);
/*
 * For a cluster state from a backup, which cannot know where the latest writes are. A disk with a choice stays usable only on
 * `owner_id`, where its VM runs (0: nowhere), until an administrator chooses.
 */
void disk_forget_sync(Drover__DiskRecord *disk, uint64_t owner_id);

/* ---- space on the hosts' own storage ------------------------------------------------- */

/* The hosts on which it takes space, whether or not it is usable there. Inline, as planners go through all disks. */
static inline size_t disk_host_count(const Drover__DiskRecord *disk)
{
    return disk->n_copies;
}

static inline uint64_t disk_host_id(const Drover__DiskRecord *disk, size_t index)
{
    return disk->copies[index]->host_id;
}

bool disk_is_stored_on(const Drover__DiskRecord *disk, uint64_t host_id);
/* The bytes that are provisioned for it on the host. */
uint64_t disk_space_on(const Drover__DiskRecord *disk, uint64_t host_id);
/* Any of its hosts may be replaced by another: the disk is redundant and idle, and no verification is open. */
bool disk_can_relocate(const Drover__DiskRecord *disk);
/* Its data on the host is removed as soon as the replacement is ready. */
bool disk_is_leaving(const Drover__DiskRecord *disk, uint64_t host_id);
/* A host whose full storage stalls the disk's writes; NULL: none. */
const Drover__HostRecord *disk_full_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk);

#endif
