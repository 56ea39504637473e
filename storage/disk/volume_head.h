/* SPDX-License-Identifier: Apache-2.0 */
/* Repairs bad sectors in the head of a replica's volume, which has DRBD's metadata (drbd_metadata.h). Blocking. */
#ifndef DROVER_STORAGE_DISK_VOLUME_HEAD_H
#define DROVER_STORAGE_DISK_VOLUME_HEAD_H

#include <stdbool.h>

struct drbd_metadata_facts;
struct storage_pool;

struct volume_head {
    const struct storage_pool *pool;
    const char *folder, *disk_uid;
    bool locked; /* the caller has disk_pause_lock(), so a chunk that stays bad can be relocated */
};

bool volume_head_is_readable(const struct volume_head *head);
/* Rewrites each unreadable chunk. With disk_pause_lock_low(), while DRBD is detached or held. -errno */
int volume_head_rewrite(const struct volume_head *head);
/* The same while DRBD is detached, and then rebuilds what it needs to attach. */
int volume_head_rebuild(const struct volume_head *head, const struct drbd_metadata_facts *facts);

#endif
