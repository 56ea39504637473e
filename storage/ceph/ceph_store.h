/* SPDX-License-Identifier: Apache-2.0 */
/* Ceph as the server of a shared pool (docs/internals/ceph.md). */
#ifndef DROVER_STORAGE_CEPH_CEPH_STORE_H
#define DROVER_STORAGE_CEPH_CEPH_STORE_H

#include "storage/shared/store.h"

const struct store_ops *ceph_store_ops(void);
/* Runs on the disk's holder, like those operations. -EBUSY: some host has read the snapshot in the last minute. */
int ceph_store_remove_snapshot(const struct store *store, const Drover__DiskSnapshot *snapshot, struct error *err);

#endif
