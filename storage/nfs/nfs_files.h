/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The directories of an NFS pool, and their owners (docs/internals/nfs-pools.md). Blocking.
 *
 *   EXPORT/drover-POOL/disks/DISK/           the layers (proto/disk/chain_layers.h)
 *   EXPORT/drover-POOL/snapshots/SNAPSHOT    a link to the directory that has its layers; SNAPSHOT.merging while it is removed
 */
#ifndef DROVER_STORAGE_NFS_NFS_FILES_H
#define DROVER_STORAGE_NFS_NFS_FILES_H

#include <stdbool.h>

#include "proto/disk/chain_layers.h"
#include "storage/byte_ranges.h"
#include "storage/name.h"

/* A disk, or one of its snapshots. */
struct nfs_chain {
    char pool[17];                      /* its UID */
    char disk[40];                      /* the directory's name: the disk's UID, unless it is temporary */
    char snapshot[CHAIN_SNAPSHOT_SIZE]; /* "": none */
    uid_t owner;                        /* that writes; 0: root, which no fence stops */
};

/* What a fence does with the files of a later generation. */
enum nfs_fence_mode {
    NFS_FENCE_YIELD, /* DROVER_EINUSE */
    NFS_FENCE_FORCE,
};

/* The UID that writes in a generation. */
uid_t nfs_owner(uint64_t generation);
struct nfs_chain nfs_chain_of(const char *pool, const char *disk, uid_t owner);

struct storage_name nfs_mount_path(const char *pool);
struct storage_name nfs_pool_path(const char *pool, const char *rest);
struct storage_name nfs_chain_path(const struct nfs_chain *chain);
struct storage_name nfs_link_path(const char *pool, const char *snapshot, const char *suffix);

/* Follows a snapshot's link with that suffix. */
int nfs_snapshot_find(const char *pool, const char *snapshot, const char *suffix, struct nfs_chain *ret_chain);
/* Returns a descriptor of the directory. */
int nfs_chain_list(const struct nfs_chain *chain, struct chain_layers *ret_layers, struct error *err);
int nfs_chain_size(const struct nfs_chain *chain, uint64_t *ret_bytes);
/* Creates the directory with a blank disk. -EPERM: the server does not let root give it away. */
int nfs_chain_create(const struct nfs_chain *chain, uint64_t size_bytes);
/* Gives the directory and its layers to `owner`, so that the server rejects all other writers. `since_ms`: when this host last knew that it holds the disk. */
int nfs_chain_fence(const struct nfs_chain *chain, enum nfs_fence_mode mode, uint64_t since_ms);
/* It may be gone already. */
int nfs_chain_remove(const struct nfs_chain *chain);
/* Lists where it has data, or where it was written since its snapshot `since`, in the offsets of its raw file. */
int nfs_chain_ranges(const struct nfs_chain *chain, const char *since, struct byte_ranges *ranges);

#endif
