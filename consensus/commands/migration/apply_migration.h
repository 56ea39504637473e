/* SPDX-License-Identifier: Apache-2.0 */
/* Migrations, as other commands see them. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_MIGRATION_APPLY_MIGRATION_H
#define DROVER_CONSENSUS_COMMANDS_MIGRATION_APPLY_MIGRATION_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;

/* The one that goes on under this epoch; else NULL, after refusing. */
const Drover__Migration *apply_migration_find(struct apply_step *step, uint64_t vm_id, uint64_t next_epoch);
/*
 * The VM's migration has failed before the handover, on the network of the target's `failed_ip`. Starts it over under a
 * new epoch, once. Returns 1, 0 if the migration ends instead, or -ENOMEM.
 */
int apply_migration_reroute(struct apply_step *step, Drover__VmRecord *vm, const char *failed_ip);
void apply_migration_clear(Drover__VmRecord *vm);

#endif
