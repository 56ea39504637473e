/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes the requests of a disk in an NFS pool straight to its storage daemon, by vhost-user. The disk's block device leads to
 * the same daemon, and takes whatever the shortcut cannot. All functions accept other disks, and need the device's lock unless
 * noted.
 */
#ifndef DROVER_VMM_VIRTIO_BLOCK_BLOCK_SHORTCUT_H
#define DROVER_VMM_VIRTIO_BLOCK_BLOCK_SHORTCUT_H

#include <stdbool.h>

struct block_request;
struct virtio_block;

/* On the I/O loop, or while that stands still, as the next. Without the lock. */
int block_shortcut_attach(struct virtio_block *block);
void block_shortcut_done(struct virtio_block *block);
/* True: the request is submitted or waiting. False: it is the block device's. */
bool block_shortcut_takes(struct virtio_block *block, struct block_request *request);
/* Hands on what was taken, and flushes if that is due. */
void block_shortcut_submit(struct virtio_block *block);
/* True if the VM need not wait for a flush. */
bool block_shortcut_drained(const struct virtio_block *block);
/* Requests are in flight, or completed writes are not durable. Any thread, without the lock, as the next. */
bool block_shortcut_is_dirty(const struct virtio_block *block);
/* The disk is in an NFS pool that is not known to fence. */
bool block_shortcut_is_unfenced(const struct virtio_block *block);

#endif
