/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the storage of a running guest's disk by a raw disk with the same content. */
#ifndef DROVER_VMM_VIRTIO_BLOCK_BLOCK_SWITCH_H
#define DROVER_VMM_VIRTIO_BLOCK_BLOCK_SWITCH_H

struct block_disk;
struct error;
struct virtio_block;

/*
 * While the disk is sealed (block_changes.h), and no other thread uses the VM's devices (plug.h). Takes the descriptor of
 * `disk` unless it refuses that. After an error the disk must stay sealed, and the call may be repeated.
 */
int block_switch(struct virtio_block *block, struct block_disk *disk, struct error *err);

#endif
