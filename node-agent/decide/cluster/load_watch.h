/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the metrics that all hosts report into the input of overload relief (consensus/placement/relief.h): smoothed
 * loads, and whether a host's contention is sustained. Every host keeps one, so that a new leader need not start over.
 * Pure.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_CLUSTER_LOAD_WATCH_H
#define DROVER_NODE_AGENT_DECIDE_CLUSTER_LOAD_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "consensus/placement/relief.h"
#include "proto/peer.pb-c.h"

/* Contention is sustained after so many leases, and at the latest after three minutes; a severe lack of CPUs sooner. */
#define LOAD_WATCH_SUSTAINED_LEASES 36u
#define LOAD_WATCH_SUSTAINED_MS_MAX 180000u

struct load_watch;

/* NULL: out of memory. */
struct load_watch *load_watch_create(void);
void load_watch_free(struct load_watch *watch);
void load_watch_add(struct load_watch *watch, const struct cluster_state *state, uint64_t host_id,
                    const Drover__Figures *report, uint64_t now_ms);
struct relief_host load_watch_host(const struct load_watch *watch, uint64_t host_id, uint64_t now_ms);
/* False: it was not measured in the last minutes. */
bool load_watch_vm(const struct load_watch *watch, uint64_t vm_id, uint64_t now_ms, struct relief_vm *ret_vm);

#endif
