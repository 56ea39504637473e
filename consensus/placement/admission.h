/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a VM may be started or changed, as far as bridges and strict admission are concerned. Pure. */
#ifndef DROVER_CONSENSUS_PLACEMENT_ADMISSION_H
#define DROVER_CONSENSUS_PLACEMENT_ADMISSION_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

struct cluster_state;
struct error;

/* All return 0, -ENOMEM, or a refusal with `err`. */

/* Some host that the VM may use must have all its bridges. That host may be offline at present. */
int admission_check_bridges(const Drover__ClusterState *record, const Drover__VmSpec *spec, struct error *err);
/* `vm` has no owner, and need not be in the state. */
int admission_check_start(const struct cluster_state *state, const Drover__VmRecord *vm, struct error *err);
/* `vm` is the state's record of a VM that runs or is to run. Only what `spec` makes worse is refused. */
int admission_check_change(const struct cluster_state *state, const Drover__VmRecord *vm, const Drover__VmSpec *spec,
                           bool restarts, struct error *err);
/* Whether a disk of the VM may get a write cache. A VM without a host is checked at its start. */
int admission_check_cache(const struct cluster_state *state, const Drover__VmRecord *vm, uint64_t disk_id,
                          struct error *err);

#endif
