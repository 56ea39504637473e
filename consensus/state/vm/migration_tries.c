/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/migration_tries.h"

uint32_t migration_tries_made(const Drover__VmRecord *vm)
{
    const Drover__Placement *placement = vm->placement;
    return placement != NULL && vm->owner_host_id != 0 && placement->host_id != vm->owner_host_id ? placement->tries
                                                                                                  : 0;
}

bool migration_tries_exhausted(const Drover__VmRecord *vm)
{
    return vm->migration == NULL && vm->pending_migration == NULL && migration_tries_made(vm) >= MIGRATION_TRIES_MAX;
}

bool migration_tries_cancelled(const Drover__VmRecord *vm)
{
    return migration_tries_made(vm) > 0 && vm->placement->cancelled;
}

uint32_t migration_tries_pause_ms(const Drover__VmRecord *vm)
{
    static const uint32_t pauses_ms[] = {0, 600, 1200, 2500};
    uint32_t tries = migration_tries_made(vm);
    for (size_t i = 0; i < vm->n_failures; i++) { /* a longer pause does not help against a target that refuses */
        tries -= vm->failures[i]->count < tries ? vm->failures[i]->count : tries;
    }
    return tries < sizeof(pauses_ms) / sizeof(pauses_ms[0]) ? pauses_ms[tries] : MIGRATION_TRIES_PAUSE_MS_MAX;
}
