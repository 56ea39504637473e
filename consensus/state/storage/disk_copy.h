/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replica records of a DRBD disk. Only the replicated back end reads them (tests/tree/test_includes). All other code asks
 * the questions of disk.h. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_DISK_COPY_H
#define DROVER_CONSENSUS_STATE_STORAGE_DISK_COPY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define COPY_STATE(name) DROVER__COPY_STATE__COPY_STATE_##name

/* The host's replica, in any state; NULL: none. */
const Drover__DiskCopy *disk_copy(const Drover__DiskRecord *disk, uint64_t host_id);
/*
 * Its DRBD peer; NULL: none. Writes never wait for a replica that is being removed, or that is being created beside an in-sync
 * one, so those are no peers.
 */
const Drover__DiskCopy *disk_copy_other(const Drover__DiskRecord *disk, uint64_t host_id);
/*
 * Whether the host's replica is in sync and has not failed. After a reboot it counts only if the VM ran there last, or no other
 * replica is better: a flush reaches the peer's disk a moment later, and all hosts may lose power in that moment.
 */
bool disk_copy_usable(const Drover__DiskRecord *disk, uint64_t host_id);
/*
 * DRBD has detached the replica under its running VM, and resyncs it in place. Until then it is both `given_up` and `half_filled`:
 * only its peer counts, but the VM stays. A reboot ends the attempt. `copy` may be NULL.
 */
bool disk_copy_recovers(const Drover__DiskCopy *copy);
/* It is usable, and the host reports no problem with its storage. */
bool disk_copy_sound(const Drover__DiskRecord *disk, const Drover__HostRecord *host);
/* The host has a replica that is not being removed. */
bool disk_copy_exists(const Drover__DiskRecord *disk, uint64_t host_id);

#endif
