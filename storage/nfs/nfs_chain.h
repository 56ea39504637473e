/* SPDX-License-Identifier: Apache-2.0 */
/* Starts this host's chain servers, and commands them (proto/disk/chain_wire.h). Blocking. */
#ifndef DROVER_STORAGE_NFS_NFS_CHAIN_H
#define DROVER_STORAGE_NFS_NFS_CHAIN_H

#include "base/err.h"
#include "proto/disk/chain_wire.h"
#include "storage/nfs/nfs_files.h"

/* What a host remembers of its grant, for processes without the cluster state. */
struct nfs_grant {
    char pool[17];
    uid_t owner;
    uint64_t index;
};

int nfs_grant_save(const char *disk_uid, const struct nfs_grant *grant);
int nfs_grant_load(const char *disk_uid, struct nfs_grant *ret_grant);

/* Returns the lock that a disk's server and daemon hold until they are gone; -EBUSY after `wait_ms`. */
int nfs_chain_lock(const char *disk_uid, uint32_t wait_ms);
/*
 * Starts a server, and returns a descriptor of its raw file, with O_DIRECT. The server ends when that is closed. With the disk's
 * lock, which it borrows, the server takes commands, and waits for free space; otherwise pass -1.
 */
int nfs_chain_open(const struct nfs_chain *chain, uint64_t size_bytes, int lock_fd, struct error *err);
/* The same, but returns a loop device on that file. */
int nfs_chain_attach(const struct nfs_chain *chain, uint64_t size_bytes, int lock_fd, struct error *err);
/*
 * Has the disk's server execute a command, and starts one for it if there is none. -EINPROGRESS: the merge of an open disk
 * continues in the background; repeat the command. A signal ends the wait, but not the command.
 */
int nfs_chain_command(const struct nfs_chain *chain, enum chain_kind kind, const char *snapshot, uint64_t size_bytes,
                      struct error *err);
/* Copies a snapshot's data into a blank disk that nothing else uses. */
int nfs_chain_copy(const struct nfs_chain *from, const struct nfs_chain *to, uint64_t size_bytes, struct error *err);

#endif
