/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Examines what lies between a path and its storage on this host: can a write still leave the host after its guest has
 * frozen or exited? See docs/internals/safety.md, "Late writes". Needs the host's /proc and /sys, and blocks as stat() does.
 */
#ifndef DROVER_VMM_HOST_WRITE_ROUTE_H
#define DROVER_VMM_HOST_WRITE_ROUTE_H

#include <stdbool.h>
#include <sys/types.h>

#include "proto/cluster.pb-c.h"

enum write_route_writer {
    WRITE_ROUTE_DIRECT, /* the VMM, which waits for all its requests */
    WRITE_ROUTE_DAEMON, /* a storage daemon, which is killed if they take too long */
    WRITE_ROUTE_CACHED, /* a file is written through the page cache */
};

/* In all functions, `root` precedes /proc, /sys and /etc. It is "" except in tests. */

/* For a file, a block device, or a directory with all mounts below it. A missing path has no late writes. */
Drover__LateCause write_route_judge(const char *root, const char *path, enum write_route_writer writer);
Drover__LateCause write_route_judge_device(const char *root, dev_t device);
/* Whether /etc/fstab lists an unmounted share at, above, below or bound to the path, which need not exist. */
bool write_route_lacks_share(const char *root, const char *path);

#endif
