/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changed-block tracking of a raw disk. A chunk is marked in memory when a write to it has completed, so a client that
 * unmarks a chunk and then reads it misses nothing. The marks end with the VMM, and do not migrate.
 */
#ifndef DROVER_VMM_VIRTIO_BLOCK_BLOCK_CHANGES_H
#define DROVER_VMM_VIRTIO_BLOCK_BLOCK_CHANGES_H

#include "proto/control.pb-c.h"

struct error;
struct virtio_block;
struct vm;

/* Main thread. The reply is one allocation, which the caller frees. */
int block_changes_order(struct vm *vm, const Drover__ControlChanges *order, Drover__DiskChanges **ret_reply,
                        struct error *err);

/* A move has marks of its own, also behind a storage daemon, for one disk at a time. Main thread. */
int block_changes_move_begin(struct vm *vm, const char *path, uint64_t move_id, struct error *err);
/* That disk; NULL: none. */
struct virtio_block *block_changes_moving(struct vm *vm);
/* Holds its requests until the end. DROVER_EINUSE: a chunk is marked, or a request may still change one. */
int block_changes_move_seal(struct vm *vm, struct error *err);
void block_changes_move_end(struct vm *vm);
/* The disk has lost writes that may have been copied, so it cannot be sealed. Any thread, with the device's lock. */
void block_changes_move_spoil(struct virtio_block *block);

#endif
