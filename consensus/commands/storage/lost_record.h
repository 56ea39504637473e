/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the records of lost blocks and kept replicas (lost_blocks.h) true while other commands change a disk. */
#ifndef DROVER_CONSENSUS_COMMANDS_STORAGE_LOST_RECORD_H
#define DROVER_CONSENSUS_COMMANDS_STORAGE_LOST_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* As a range's `source_host_id`: there is no source, but a former one may have supplied data (lost_blocks_diverges()). */
#define LOST_RECORD_FORMER_SOURCE UINT64_MAX

struct apply_step;

struct lost_merge {
    uint64_t size_bytes;     /* of the volume */
    size_t ranges_max;       /* beyond these, the nearest range is widened */
    uint64_t index, unix_ms; /* of each new range */
};

/* Where the ranges of a volume are stored; NULL: there is no such snapshot. */
Drover__LostBlocks **lost_record_list(Drover__DiskRecord *disk, uint64_t snapshot_id);
/* Replaces `*list` for a volume that begins with the data of one that has `from`. Either may be NULL. */
void lost_record_inherit(struct apply_step *step, Drover__LostBlocks **list, const Drover__LostBlocks *from);
/* Widens `range` by those that it overlaps, and replaces them with a copy of it. -ENOMEM */
int lost_record_add(Drover__LostBlocks **list, Drover__LostRange *range);
/* Makes `*list` cover the valid ranges of `from`, which may be NULL or untrusted. Copies no sources or findings. */
void lost_record_merge(struct apply_step *step, Drover__LostBlocks **list, const Drover__LostBlocks *from,
                       const struct lost_merge *merge);
/* The list stays, even if it is empty, until lost_record_follow(). */
void lost_record_remove(Drover__LostBlocks *list, Drover__LostRange *range);
/* Drops what the host has found in this range. */
void lost_record_forget_host(Drover__LostRange *range, uint64_t host_id);
/* The kept replica on this host (0: none) no longer repairs the range. */
void lost_record_drop_source(const Drover__DiskRecord *disk, Drover__LostRange *range, uint64_t host_id);
void lost_record_release(struct apply_step *step, Drover__DiskRecord *disk, Drover__DiskCopy *copy);
/* After each command. -ENOMEM */
int lost_record_follow(struct apply_step *step);

#endif
