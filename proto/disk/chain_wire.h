/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How to start and reach the chain server of a disk in an NFS pool (vmm/chain/chain_server.h). A message is one packet on a
 * local socket. Servers outlive updates, so its layout and numbers are fixed.
 */
#ifndef DROVER_PROTO_DISK_CHAIN_WIRE_H
#define DROVER_PROTO_DISK_CHAIN_WIRE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/disk/chain_layers.h"
#include "proto/unix_files.h"

#define CHAIN_VERB "chain"
#define CHAIN_RUN  "/run/drover-nfs"
/* These take the disk's UID. */
#define CHAIN_SOCKET   CHAIN_RUN "/%.16s.sock"
#define CHAIN_GRANT    CHAIN_RUN "/%.16s.grant"    /* without it, failed requests are not repeated */
#define CHAIN_ARRIVING CHAIN_RUN "/%.16s.arriving" /* with it, another host may still be writing */
/* In the server's raw file, the disk lies between zeros, as in a volume (storage/volume.h). */
#define CHAIN_HEAD_BYTES (UINT64_C(516) << 20)
#define CHAIN_TAIL_BYTES (UINT64_C(4) << 20)
#define CHAIN_REGIONS    4u

/* The descriptors that a server may inherit. It ends with its raw file, or without one, with its client. */
enum chain_fd { CHAIN_FD_FUSE = 3, CHAIN_FD_LISTENER, CHAIN_FD_LOCK, CHAIN_FD_CLIENT };

enum chain_kind {
    /* Commands. The reply has the same kind, a `result`, and its explanation in `text`. */
    CHAIN_TAKE = 1, /* the snapshot `text` */
    CHAIN_MERGE,    /* away the snapshot `text`; repeat it while the result is -EINPROGRESS */
    CHAIN_GROW,     /* to `size_bytes` */
    CHAIN_FLUSH,
    CHAIN_LEND = 8, /* a vhost-user connection to the daemon, for a move; it comes with the reply */
    CHAIN_HALT,     /* a merge, until the next CHAIN_MERGE */
    /* A VMM's shortcut (vmm/virtio/block/block_shortcut.c). The first three come from the VMM. */
    CHAIN_HELLO = 16,
    CHAIN_JOIN,    /* with `regions`, and descriptors: the ring, the guest's memory, kick, call */
    CHAIN_LEFT,    /* nothing is in flight or unflushed */
    CHAIN_WELCOME, /* with the file for a ring; only if the pool fences */
    CHAIN_READY,   /* `size_bytes` limits a discard */
    CHAIN_LEAVE,
    CHAIN_GONE, /* no daemon has the ring; with a `result`, the JOIN has failed */
};

struct chain_message {
    uint32_t kind;
    int32_t result;
    uint64_t size_bytes;
    struct {
        uint64_t address, size_bytes, offset;
    } regions[CHAIN_REGIONS]; /* up to the first empty one */
    char text[256];
};

/* Returns a socket, or -errno. None of these functions waits. */
int chain_connect(const char *disk_uid);
/* `files` may be NULL. */
int chain_send(int fd, const struct chain_message *message, const struct unix_files *files);
/* -EAGAIN: there is none. After other errors, the connection is unusable. */
int chain_receive(int fd, struct chain_message *ret_message, struct unix_files *files);

#endif
