/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells whether the bad blocks of a chunk were written since they were read, by the device mapper's statistics. Reading them again
 * would take a drive many seconds, and could not tell new data that has failed too from the old.
 */
#ifndef DROVER_STANDBY_REPAIR_REPAIR_WATCH_H
#define DROVER_STANDBY_REPAIR_REPAIR_WATCH_H

#include <stdbool.h>

#include "storage/volume.h"

struct repair_chunk;

/* Zeroed: nothing is watched. */
struct repair_watch {
    struct storage_name device;
    char region[16];
};

/* Before the chunk is read. After a failure, every block counts as written. */
void repair_watch_start(struct repair_watch *watch, const struct volume *volume, const struct repair_chunk *chunk);
/* While the volume is held. Discards and failed writes count too. */
bool repair_watch_saw_write(const struct repair_watch *watch, const struct repair_chunk *chunk);
void repair_watch_done(struct repair_watch *watch);

#endif
