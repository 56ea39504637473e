/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a restart has failed, so that the VM falls back or its task ends. Internal to leader/. */
#ifndef DROVER_NODE_AGENT_DECIDE_LEADER_CONTROLLER_RESTART_H
#define DROVER_NODE_AGENT_DECIDE_LEADER_CONTROLLER_RESTART_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct controller;

/*
 * For a VM without an owner. `host_id` is its best host; 0: it has had none for a while.
 * Returns the proposal that reports the failure, or 0 if the VM is to be tried further.
 */
uint64_t controller_restart_give_up(struct controller *controller, const struct cluster_state *state,
                                    const Drover__VmRecord *vm, uint64_t host_id, uint64_t now_ms);

#endif
