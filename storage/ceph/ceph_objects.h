/* SPDX-License-Identifier: Apache-2.0 */
/* Finds an image's data in the list of its pool's objects. Unlike ceph_ranges.h, that takes no request for each empty object. */
#ifndef DROVER_STORAGE_CEPH_CEPH_OBJECTS_H
#define DROVER_STORAGE_CEPH_CEPH_OBJECTS_H

#include "storage/byte_ranges.h"
#include "storage/ceph/ceph_client.h"

/*
 * Lists whole objects. Only -ENOMEM may leave a part in `ranges`.
 * -EOPNOTSUPP: some data may be elsewhere, as a clone's is. -E2BIG: the pool has so many objects that ceph_ranges.h is faster.
 */
int ceph_objects_list(const struct ceph_client *client, const char *image, struct byte_ranges *ranges);

#endif
