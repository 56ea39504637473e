/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides who may write to the block devices of a replicated disk. Every writer follows two rules:
 *
 * - It sends each write with FUA, and no flush (base/write_through.h).
 * - It transfers only whole, aligned blocks of REPLICATED_BLOCK_BYTES, from memory with that alignment. DRBD reports the
 *   local sector size, but passes requests unchanged to the peer, whose sectors may be larger.
 *
 * A device is recognised by its number, so its path does not matter.
 */
#ifndef DROVER_BASE_REPLICA_REPLICATED_DEVICE_H
#define DROVER_BASE_REPLICA_REPLICATED_DEVICE_H

#include <sys/types.h>

struct error;

#define REPLICATED_BLOCK_BYTES 4096u
#define REPLICATED_MINOR_FIRST 10000u /* of DRBD */

/* The name of pool_default() in storage/pool.h. Writers recognise its volumes without that library. */
#define REPLICATED_POOL_NAME "drover"

enum replicated_access {
    REPLICATED_ACCESS_EXTERNAL, /* a program that does not follow the rules, such as qemu-storage-daemon */
    REPLICATED_ACCESS_GUEST,    /* only the top device, where snapshots suspend writes */
    REPLICATED_ACCESS_SERVICE,  /* also DRBD's device */
    REPLICATED_ACCESS_READ,
};

/*
 * Returns 1 if the rules apply to the block device, and 0 if they do not. Returns -EPERM for any other layer of a
 * replicated disk, for a device that is stacked on one, and for a device that `sys` (normally "/sys") does not list.
 * `name` is for the error.
 */
int replicated_device_admit(const char *sys, dev_t device, enum replicated_access access, const char *name,
                            struct error *err);
/* The same for a path. Returns 0 if it names no block device. */
int replicated_device_admit_path(const char *path, enum replicated_access access, struct error *err);

#endif
