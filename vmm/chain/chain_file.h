/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Presents a chain as one raw FUSE file, whose requests go to the storage daemon by NBD. A write is acknowledged only after a
 * flush, and each request is kept until then, so a daemon may be replaced at any time.
 */
#ifndef DROVER_VMM_CHAIN_CHAIN_FILE_H
#define DROVER_VMM_CHAIN_CHAIN_FILE_H

#include <stdbool.h>
#include <stdint.h>

struct chain_file;

struct chain_file_status {
    unsigned open;    /* requests in any state */
    unsigned queued;  /* for chain_file_send() */
    unsigned sent;    /* for chain_file_take_reply() */
    bool full;        /* no further request fits */
    bool writes;      /* an open one does */
    bool writes_fail; /* a failed one does */
    int failure;      /* of one that awaits chain_file_retry(); 0: none */
};

/* Borrows the non-blocking /dev/fuse descriptor. NULL: out of memory. */
struct chain_file *chain_file_create(int fuse_fd, uint64_t size_bytes, bool read_only);
void chain_file_free(struct chain_file *file);
void chain_file_grow(struct chain_file *file, uint64_t size_bytes);
struct chain_file_status chain_file_status(const struct chain_file *file);
/* Takes one request from the kernel. -EAGAIN: there is none, or it would not fit; -ENODEV: nothing uses the file any more. */
int chain_file_receive(struct chain_file *file);
/* After an error of these two, replace the daemon. */
int chain_file_send(struct chain_file *file, int nbd_fd);
/* Without `trusted`, the reply counts as a failure. */
int chain_file_take_reply(struct chain_file *file, int nbd_fd, bool trusted);
/* The daemon is gone. The open requests are queued again, or with a `failure` count as failed. */
void chain_file_reset(struct chain_file *file, int failure);
/* Queues the failed requests again. Those that have failed more than `tries` times get their error; -1: this time does not count. */
void chain_file_retry(struct chain_file *file, int tries);
/* Releases the buffers' memory, unless a request is open. */
void chain_file_shrink(struct chain_file *file);

#endif
