/* SPDX-License-Identifier: Apache-2.0 */
/*
 * RBD snapshots, named by name_of_snapshot(). A rollback gives a disk a new image, so each snapshot has a small RADOS object
 * with the name of its own. All operations return -errno.
 */
#ifndef DROVER_STORAGE_CEPH_CEPH_SNAPSHOT_H
#define DROVER_STORAGE_CEPH_CEPH_SNAPSHOT_H

#include "storage/ceph/ceph_client.h"
#include "storage/name.h"

#define CEPH_SNAPSHOT_PIN_S 60

/* Success proves that its removal has not begun. */
int ceph_snapshot_find(const struct ceph_client *client, const char *name, struct storage_name *ret_image);
/* These write and remove only that object. */
int ceph_snapshot_note(const struct ceph_client *client, const char *name, const char *image_name);
int ceph_snapshot_forget(const struct ceph_client *client, const char *name);
/* Prevents its removal for CEPH_SNAPSHOT_PIN_S, because a mapped snapshot reads as zeros once it is removed. */
int ceph_snapshot_pin(const struct ceph_client *client, const char *name);

/* These need CEPH_SCOPE_IMAGES. */

/* -EEXIST: an earlier attempt took it, perhaps at another moment than those of the VM's other disks. */
int ceph_snapshot_take(const struct ceph_client *client, const char *image_name, const char *name);
/* -EBUSY: it is pinned. Its clones keep their data. */
int ceph_snapshot_remove(const struct ceph_client *client, const char *image_name, const char *name);

#endif
