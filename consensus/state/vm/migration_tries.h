/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How often the cluster tries one of its own migrations, and how long it lets the guest pause. Each failed try allows
 * the next one a longer pause, so that a guest that does not converge still leaves its host. The count is in the VM's
 * Placement, from cluster level 3 on. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_VM_MIGRATION_TRIES_H
#define DROVER_CONSENSUS_STATE_VM_MIGRATION_TRIES_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define MIGRATION_TRIES_LEVEL        3u
#define MIGRATION_TRIES_MAX          10u
#define MIGRATION_TRIES_PAUSE_MS_MAX 5000u

/* The tries that have begun since the VM last arrived somewhere, or since an administrator started them over. */
uint32_t migration_tries_made(const Drover__VmRecord *vm);
/* All tries have failed: the cluster does not migrate the VM by itself until they are started over. */
bool migration_tries_exhausted(const Drover__VmRecord *vm);
/* A user has cancelled the migration of a drain, with the same effect. */
bool migration_tries_cancelled(const Drover__VmRecord *vm);
/* The longest pause of the next try; 0: the default. */
uint32_t migration_tries_pause_ms(const Drover__VmRecord *vm);

#endif
