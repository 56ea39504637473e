/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that the cluster is healthy enough for planned work that reduces its redundancy. Pure. False comes with the
 * reason, of ERROR_TEXT_SIZE.
 */
#ifndef DROVER_CONSENSUS_PLACEMENT_PREFLIGHT_H
#define DROVER_CONSENSUS_PLACEMENT_PREFLIGHT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct placement_view;

/* It answers, and takes VMs. */
bool preflight_host(const struct placement_view *view, const Drover__HostRecord *host, char *ret_why);
bool preflight_hosts(const struct cluster_state *state, const struct placement_view *view, uint64_t except_id,
                     char *ret_why);
/* Each disk has all of its copies: then its VM survives the loss of any one host. */
bool preflight_disks(const struct cluster_state *state, char *ret_why);
/* The same, but if only one host has storage, one replica is enough: a second one would never come. */
bool preflight_possible_replicas(const struct cluster_state *state, char *ret_why);

#endif
