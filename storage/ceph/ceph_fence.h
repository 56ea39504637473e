/* SPDX-License-Identifier: Apache-2.0 */
/* Fences kernel clients through Ceph's blocklist. */
#ifndef DROVER_STORAGE_CEPH_CEPH_FENCE_H
#define DROVER_STORAGE_CEPH_CEPH_FENCE_H

#include "storage/ceph/ceph_client.h"

/* Blocks one client for years, because its pending writes would arrive once the entry expires. */
int ceph_fence_client(const struct ceph_client *client, const char *address, struct error *err);
/* Notes a host's client in the image, for a cluster that has lost its log. Needs CEPH_SCOPE_IMAGES, like the next. */
int ceph_fence_record(const struct ceph_client *client, const char *image_name, uint64_t host_id, const char *address);
/* Blocks each host's last client. The image may be gone. */
int ceph_fence_recorded(const struct ceph_client *client, const char *image_name, struct error *err);
/* Implements `test_fence` of store.h, with a scratch image of this name. Needs CEPH_SCOPE_IMAGES. */
int ceph_fence_test(const struct ceph_client *client, const char *word, const char *image, struct error *err);

#endif
