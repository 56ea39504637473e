/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of pool.h that takes and reads snapshots, for Ceph. The disks themselves belong to ceph_store.h.
 * Snapshots are read-only, and a volume's ID is valid only in the process that asked for it.
 */
#ifndef DROVER_STORAGE_CEPH_CEPH_VOLUME_H
#define DROVER_STORAGE_CEPH_CEPH_VOLUME_H

#include "storage/pool.h"

/* With a pool's uid appended: its word for pool_open(). */
#define CEPH_WORD_PREFIX "ceph-"

const struct pool_ops *ceph_volume_ops(void);

#endif
