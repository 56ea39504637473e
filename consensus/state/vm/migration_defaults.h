/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's defaults for the transport, downtime limit and post-copy mode of a migration. Pure. */
#ifndef DROVER_CONSENSUS_STATE_VM_MIGRATION_DEFAULTS_H
#define DROVER_CONSENSUS_STATE_VM_MIGRATION_DEFAULTS_H

#include "proto/cluster.pb-c.h"

#define MIGRATION_DEFAULTS_LEVEL           3u
#define MIGRATION_DEFAULTS_DOWNTIME_MS     300u /* of the VMM, while the cluster sets none */
#define MIGRATION_DEFAULTS_DOWNTIME_MS_MAX 60000u

/* Fills in what `order` leaves open. The VM runs on `source`. */
void migration_defaults_fill(const Drover__ClusterState *record, const Drover__HostRecord *source,
                             Drover__MigrationBegin *order);
/* For a migration that starts over: its source may have begun to fail since. */
Drover__MigrationPostcopy migration_defaults_postcopy_again(const Drover__HostRecord *source,
                                                            Drover__MigrationPostcopy before);
uint32_t migration_defaults_downtime_ms(const Drover__ClusterState *record);

#endif
