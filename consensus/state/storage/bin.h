/* SPDX-License-Identifier: Apache-2.0 */
/* What was deleted and can be brought back, as the records have it. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_BIN_H
#define DROVER_CONSENSUS_STATE_STORAGE_BIN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define BIN_DAYS    7u
#define BIN_KEPT_MS (BIN_DAYS * UINT64_C(24) * 60 * 60 * 1000)
/*
 * As `kept_ms`: the item comes from a restored cluster state, and may have been undeleted and used since that was saved.
 * Only a user purges it. Hosts below BIN_HELD_LEVEL would consider it expired.
 */
#define BIN_HELD_MS    UINT64_MAX
#define BIN_HELD_LEVEL 4u

/* NULL: none (any more). */
const Drover__BinItem *bin_find(const Drover__ClusterState *record, uint64_t bin_id);
/* The one with this VM. */
const Drover__BinItem *bin_find_vm(const Drover__ClusterState *record, uint64_t vm_id);
/* Of the VM, or of the disk or image that is there alone; "?": what it was is lost. */
const char *bin_name(const Drover__ClusterState *record, const Drover__BinItem *item);
/* "VM", "disk", "image" */
const char *bin_kind(const Drover__ClusterState *record, const Drover__BinItem *item);
bool bin_is_image(const Drover__ClusterState *record, const Drover__BinItem *item);
/* `item` may be NULL. */
bool bin_is_held(const Drover__BinItem *item);
/* Until it expires. A held item always has the whole time left. */
uint64_t bin_left_ms(const Drover__BinItem *item);

#endif
