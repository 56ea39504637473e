/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a change takes access away from a guest, or from those who could reach the guest. Pure. */
#ifndef DROVER_CONSENSUS_STATE_VM_SPEC_ACCESS_H
#define DROVER_CONSENSUS_STATE_VM_SPEC_ACCESS_H

#include "proto/cluster.pb-c.h"

/* The API name of a field by which `before` grants more than `after`; NULL: none. The state stores that name. */
const char *spec_access_revoked(const Drover__ClusterState *record, const Drover__VmSpec *before,
                                const Drover__VmSpec *after);

#endif
