/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A jailed qemu-storage-daemon that has one chain open. Its layers never change: a new chain gets a new daemon. It ends only by
 * SIGKILL, so that it writes nothing on its way out. All functions wait for as long as the NFS server does.
 */
#ifndef DROVER_VMM_CHAIN_CHAIN_DAEMON_H
#define DROVER_VMM_CHAIN_CHAIN_DAEMON_H

#include "proto/disk/chain_layers.h"
#include "vmm/chain/chain_pace.h"
#include "vmm/storage/daemon/storage_qmp.h"

struct chain_daemon_config {
    const char *directory;
    const struct chain_layers *layers;
    uid_t uid;
    int lock_fd; /* it holds this until it is gone; -1: none */
    bool read_only;
    unsigned merge_index; /* it copies this layer into the one below; 0: none */
    uint64_t grow_bytes;  /* the new size of that lower layer, or else of the top one; 0: it stays */
};

/* Zeroed, there is none. */
struct chain_daemon {
    pid_t pid;
    int nbd_fd; /* past the handshake */
    unsigned merge_index;
    /* Private: */
    int folder_fd;
    struct chain_pace pace;
    struct storage_qmp qmp;
};

/* After a failure, too, it needs chain_daemon_kill(). */
int chain_daemon_start(struct chain_daemon *daemon, const struct chain_daemon_config *config, struct error *err);
/* Returns when it is gone, with all its I/O. False: it had died, so that needs chain_layers_settle(). */
bool chain_daemon_kill(struct chain_daemon *daemon);
/* The vhost-user connection. Once per daemon. */
int chain_daemon_connect(struct chain_daemon *daemon, int *ret_fd);
/* The same for a move, beside the guest. */
int chain_daemon_connect_move(struct chain_daemon *daemon, int *ret_fd);
int chain_daemon_flush(struct chain_daemon *daemon);
/* Returns an enum chain_merge, or an error. */
int chain_daemon_merge_poll(struct chain_daemon *daemon, struct error *err);
/* Nothing may write any more. On success, the lower layer has the merged content durably. Then kill the daemon. */
int chain_daemon_merge_finish(struct chain_daemon *daemon, struct error *err);
/* Before the kill, so that an incomplete merge wastes little space. */
void chain_daemon_merge_abandon(struct chain_daemon *daemon);

#endif
