/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recovery points that a failback receives. Each is written to an image, and then becomes that image's snapshot `name`. The next
 * one continues in the same image, because chains of clones are limited. All operations need CEPH_SCOPE_IMAGES, and return -errno.
 */
#ifndef DROVER_STORAGE_CEPH_CEPH_POINT_H
#define DROVER_STORAGE_CEPH_CEPH_POINT_H

#include "storage/ceph/ceph_client.h"
#include "storage/name.h"

/* With the data of the snapshot `origin`, or blank if that is NULL. -EEXIST: remove it first. -ENOENT: `origin` is gone. */
int ceph_point_begin(const struct ceph_client *client, const char *name, uint64_t bytes, const char *origin);
/* The image to which it is written. -ENOENT: it has not begun, or a later one has taken the image over. */
int ceph_point_find(const struct ceph_client *client, const char *name, struct storage_name *ret_image);
/* Idempotent, like the next. */
int ceph_point_seal(const struct ceph_client *client, const char *name);
/* The image goes with its last recovery point. */
int ceph_point_remove(const struct ceph_client *client, const char *name);

#endif
