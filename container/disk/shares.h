/* SPDX-License-Identifier: Apache-2.0 */
/* Shared storage that a container writes to through its host's page cache, which neither the gate nor the freezer stops. */
#ifndef DROVER_CONTAINER_DISK_SHARES_H
#define DROVER_CONTAINER_DISK_SHARES_H

#include "base/limits.h"
#include "proto/container.pb-c.h"

struct error;

/* Finds the first host path or disk that may get late writes. */
Drover__LateCause shares_find(const Drover__VmSpec *spec, char ret_path[LIMIT_PATH_SIZE]);
/* Refuses a host path that is no directory, or is writable and only the mount point of a missing share. */
int shares_check(const Drover__ContainerLaunch *launch, struct error *err);
/* Writes out the dirty pages of shared host paths, before another host may start the container. Returns 0 or -errno. */
int shares_sync(const Drover__VmSpec *spec);

#endif
