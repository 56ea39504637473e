/* SPDX-License-Identifier: Apache-2.0 */
/* What is lost with the devices that a host's disks were on. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_DISK_LOSS_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_DISK_LOSS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct error;

/* The host has had copies that it should still have. */
bool disk_loss_any(const struct cluster_state *state, uint64_t host_id, uint64_t pool_id);
/* DROVER_EWRONGSTATE if the only good copy of a disk, or possibly of a lost block, was there; the text says what to do. */
int disk_loss_check(const struct cluster_state *state, const Drover__DiskRecord *disk, uint64_t host_id,
                    struct error *err);
/* The same for all disks of a pool. */
int disk_loss_allowed(const struct cluster_state *state, uint64_t host_id, uint64_t pool_id, struct error *err);

#endif
