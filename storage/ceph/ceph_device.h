/* SPDX-License-Identifier: Apache-2.0 */
/* Block devices of the kernel's RBD client, through sysfs. `word` names their pool, as for pool_open(). */
#ifndef DROVER_STORAGE_CEPH_CEPH_DEVICE_H
#define DROVER_STORAGE_CEPH_CEPH_DEVICE_H

#include <stdbool.h>

#include "storage/name.h"

struct error;

struct ceph_device {
    unsigned id, major, minor;
    struct storage_name volume; /* its snapshot, or else its image */
    bool is_snapshot;
    char client[80]; /* the address that a blocklist entry needs */
};

/* These never wait for Ceph. The first stops at a result other than 0, and returns it. -ENXIO: not mapped. */
int ceph_device_each(const char *word, int (*visit)(void *owner, const struct ceph_device *device), void *owner);
int ceph_device_find(const char *word, const char *volume, struct ceph_device *ret_device);
struct storage_name ceph_device_path(const struct ceph_device *device);

int ceph_device_load_module(struct error *err);
/* Maps an image, or its `snapshot` if that is not NULL. Each device has a client of its own, so it can be fenced alone. */
int ceph_device_map(const char *word, const char *image, const char *snapshot, struct ceph_device *ret_device,
                    struct error *err);
/* Rereads the image's size and snapshots, since the kernel can miss a notification. */
int ceph_device_refresh(const struct ceph_device *device);
/* It need not be mapped. Success proves that no request is pending. -EBUSY: it is open. */
int ceph_device_unmap(const char *word, const char *volume);
/* A single attempt. */
int ceph_device_unmap_unused(const struct ceph_device *device);

#endif
