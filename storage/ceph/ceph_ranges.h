/* SPDX-License-Identifier: Apache-2.0 */
/* The allocated and the changed ranges of RBD images and snapshots. Needs CEPH_SCOPE_IMAGES. */
#ifndef DROVER_STORAGE_CEPH_CEPH_RANGES_H
#define DROVER_STORAGE_CEPH_CEPH_RANGES_H

#include "storage/byte_ranges.h"
#include "storage/ceph/ceph_client.h"

#define CEPH_RANGES_UNIT_BYTES 65536u

/* Lists where two volumes (name.h) may differ, or, if `base` is NULL, where one may have data. -errno */
int ceph_ranges_list(const struct ceph_client *client, const char *name, const char *base, struct byte_ranges *ranges);

#endif
