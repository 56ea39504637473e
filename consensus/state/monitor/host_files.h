/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which hosts lack the files and devices that VMs name by path: a share that is not mounted, a kernel that was removed.
 * A file that no host has ever seen counts against none, because a VM's first start may create it. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_MONITOR_HOST_FILES_H
#define DROVER_CONSENSUS_STATE_MONITOR_HOST_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define HOST_FILES_MAX 2048u /* in each list of a report */

/* Visits each path without which the VM cannot start, until `visit` returns true. Returns whether it did. */
bool host_files_each(const Drover__VmSpec *spec, bool (*visit)(void *owner, const char *path), void *owner);
/* Part of the replicated state: it must never change. */
uint64_t host_files_digest(const char *path);

/* What the host has reported. */
bool host_files_lacks(const Drover__HostRecord *host, uint64_t digest);
bool host_files_has_seen(const Drover__HostRecord *host, uint64_t digest);
/*
 * Whether the host lacks a file of the VM that some host of `record` has seen; without `record`, any file.
 * `ret_path` is NULL, or has LIMIT_PATH_SIZE bytes.
 */
bool host_files_missing(const Drover__ClusterState *record, const Drover__HostRecord *host, const Drover__VmSpec *spec,
                        char *ret_path);

bool host_files_valid(const Drover__HostFiles *files);
/* Whether `reported` (may be NULL) says what `found` does. */
bool host_files_equal(const Drover__HostFiles *found, const Drover__HostFiles *reported);

#endif
