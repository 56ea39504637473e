/* SPDX-License-Identifier: Apache-2.0 */
/* RBD images. All operations are idempotent, need CEPH_SCOPE_IMAGES, and return -errno. */
#ifndef DROVER_STORAGE_CEPH_CEPH_IMAGE_H
#define DROVER_STORAGE_CEPH_CEPH_IMAGE_H

#include "storage/ceph/ceph_client.h"

/* The kernel maps no image with more than 16 ancestors, and each of them slows reads down. */
#define CEPH_IMAGE_ANCESTORS_MAX 7u

/* The image appears only once it is complete. It is a clone of `snapshot`, or blank if that is NULL. */
int ceph_image_create(const struct ceph_client *client, const char *name, uint64_t bytes, const char *snapshot);
/* Never shrinks it. */
int ceph_image_grow(const struct ceph_client *client, const char *name, uint64_t bytes);
/* The size of a grown disk, which that of its image rounds up. The note never decreases. 0: there is none. */
int ceph_image_note_size(const struct ceph_client *client, const char *name, uint64_t disk_bytes);
int ceph_image_noted_size(const struct ceph_client *client, const char *name, uint64_t *ret_disk_bytes);
/* Stops at a result other than 0, and returns it. A removed snapshot that has clones is listed under a UUID. */
typedef int (*ceph_image_visit)(const struct ceph_client *client, const char *image_name, const char *snapshot);
int ceph_image_each_snapshot(const struct ceph_client *client, const char *name, ceph_image_visit visit);
/* Also removes its snapshots, and what interrupted attempts to create it have left. Its clones keep their data. */
int ceph_image_remove(const struct ceph_client *client, const char *name);

#endif
