/* SPDX-License-Identifier: Apache-2.0 */
/* Updates of all hosts, for other commands. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_UPDATE_APPLY_UPDATE_H
#define DROVER_CONSENSUS_COMMANDS_UPDATE_APPLY_UPDATE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;
struct error;
struct reason;

/* The copy that takes the record's place; NULL: no memory. */
Drover__Updates *apply_update_edit(struct apply_step *step);
/* Of a plan in that copy; NULL: it does not know that host. */
Drover__UpdateHost *apply_update_host(Drover__UpdatePlan *plan, uint64_t host_id);
/* Stops the rolling update, if it is draining that host. */
int apply_update_drain_failed(struct apply_step *step, uint64_t host_id, const struct reason *why);

bool apply_updates_valid(const Drover__ClusterState *record, struct error *err);

#endif
