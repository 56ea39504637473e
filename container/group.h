/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cgroups of a container:
 *
 *      drover/NAME             has the limits, and is frozen without a lease; out of the container's reach
 *      drover/NAME/root        the root of its cgroup namespace, which its root user owns; new at each boot
 *      drover/NAME/dhcp        the DHCP clients of a container that has none
 *      drover/drover.helpers   drover-container itself, for all containers, so that no limit delays a freeze
 */
#ifndef DROVER_CONTAINER_GROUP_H
#define DROVER_CONTAINER_GROUP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/cluster.pb-c.h"

#define GROUP_DHCP "dhcp"

struct cgroup;
struct error;

struct group {
    struct cgroup *cgroup;
    int fd;
};

/* Creates drover/NAME, and moves the caller to the helpers' group. A limit of 0 in `spec` is none. */
int group_create(const Drover__VmSpec *spec, struct group *ret_group, struct error *err);
/* Replaces `root`, and returns its descriptor or an error. */
int group_delegate(const struct group *group, uid_t owner, struct error *err);
/* All of its processes have ended. Safe in a signal handler. */
void group_remove(const struct group *group);

/* The number in a file, or after `key` in a file with one pair a line. 0 if there is none. */
uint64_t group_number(int fd, const char *file, const char *key);

#endif
