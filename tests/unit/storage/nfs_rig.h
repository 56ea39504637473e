/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An NFS pool on a local directory, with real chain servers and storage daemons. It needs root, and the build directory as the
 * working directory. A local file system cannot fence: the scenario pool-nfs covers that.
 */
#ifndef DROVER_TESTS_UNIT_STORAGE_NFS_RIG_H
#define DROVER_TESTS_UNIT_STORAGE_NFS_RIG_H

#include "storage/nfs/nfs_chain.h"
#include "storage/nfs/nfs_store.h"
#include "storage/pool.h"

#define NFS_RIG_POOL "00000000000000aa"
#define NFS_RIG_DISK "00000000000000d1"
#define NFS_RIG_SKIP 77

struct nfs_rig {
    char directory[40];
    Drover__NfsPool export;
    Drover__SharedPool shared_pool;
    Drover__PoolRecord pool;
    Drover__SharedDisk shared_disk;
    Drover__DiskRecord disk;
    Drover__ClusterState record;
    struct store store;
    struct storage_pool volumes;
    int fd; /* of the open disk's loop device, with O_DIRECT; -1: none */
};

/* Gives this process a /run of its own. False: the test cannot run here. */
bool nfs_rig_enter(void);
/* With one blank disk, which is open. */
void nfs_rig_init(struct nfs_rig *rig, uint64_t size_bytes);
void nfs_rig_done(struct nfs_rig *rig);
struct nfs_chain nfs_rig_chain(const struct nfs_rig *rig);
void nfs_rig_open(struct nfs_rig *rig);
/* Waits for the end of all servers. */
void nfs_rig_close(struct nfs_rig *rig);
/* Snapshots are numbered. They are not in CHAIN_LIST, as after a cluster restore. */
struct storage_name nfs_rig_snapshot(unsigned number);
Drover__DiskSnapshot nfs_rig_record(unsigned number);
int nfs_rig_take(struct nfs_rig *rig, unsigned number);
int nfs_rig_delete(struct nfs_rig *rig, unsigned number);
/* The oldest live server, and its daemon. */
pid_t nfs_rig_server(void);
pid_t nfs_rig_daemon(void);
/* While full, the running daemon cannot write beyond a file's header. */
void nfs_rig_fill(bool full);

#endif
