/* SPDX-License-Identifier: Apache-2.0 */
/* The thin volume that a RepairView names, and the layers that write to it. All of it blocks. */
#ifndef DROVER_STANDBY_REPAIR_REPAIR_DEVICE_H
#define DROVER_STANDBY_REPAIR_REPAIR_DEVICE_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "standby/repair/repair_chunk.h"
#include "storage/volume.h"

struct repair_device {
    const Drover__RepairView *view;
    struct storage_pool pool;
    struct volume volume;
    struct repair_reader reader;
    uint32_t chunk_bytes;
    bool live;    /* it is the disk itself, which guests write to */
    bool drained; /* while it is held: this host's guest has no write in flight, also to the peer */
    /* private */
    int lock, disk_lock;
    sigset_t signals;
};

/* Borrows `view`. Close it also after a failure. */
int repair_device_open(struct repair_device *device, const Drover__RepairView *view, struct error *err);
void repair_device_close(struct repair_device *device);
/* All other requests to the volume wait until it is released. `drains`: first those of the guest end, if they can. */
int repair_device_hold(struct repair_device *device, bool drains);
void repair_device_release(struct repair_device *device);
/* Durably. */
int repair_device_write(const struct repair_device *device, const struct repair_chunk *chunk);
/* Makes the next write to a chunk go to another place in the pool. */
int repair_device_relocate(const struct repair_device *device, struct error *err);
/* Of the disk itself: see volume_head.h. */
int repair_device_rewrite_head(struct repair_device *device, bool *ret_was_bad);
/* DRBD is connected to a peer that has every write, or waits for a resync, which will bring all later ones. */
bool repair_device_peer_in_sync(const struct repair_device *device);

#endif
