/* SPDX-License-Identifier: Apache-2.0 */
/* Tests whether an NFS server rejects the writes of a file's former owner. Blocking. */
#ifndef DROVER_STORAGE_NFS_NFS_FENCE_TEST_H
#define DROVER_STORAGE_NFS_NFS_FENCE_TEST_H

#include <stdint.h>

#include "base/err.h"

/* As store_ops.test_fence, for a mounted pool. */
int nfs_fence_test(const char *pool, uint64_t host_id, struct error *err);

#endif
