/* SPDX-License-Identifier: Apache-2.0 */
/* A disk's cache mode in the API. Pure. */
#ifndef DROVER_NODE_AGENT_API_JSON_JSON_CACHE_H
#define DROVER_NODE_AGENT_API_JSON_JSON_CACHE_H

#include <jansson.h>

#include "proto/cluster.pb-c.h"
#include "proto/control.pb-c.h"

struct error;

int json_cache_read_mode(const char *text, Drover__DiskCacheMode *ret_mode, struct error *err);
/* The cache fields of a disk. `vm` is its VM, and `status` the last report of that VM; both may be NULL. */
json_t *json_cache_of_disk(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                           const Drover__VmRecord *vm, const Drover__VmStatus *status);

#endif
