/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The qcow2 files of a disk in an NFS pool (docs/internals/nfs-pools.md). The cluster state gives the chain; what
 * their headers name is only for other programs. Blocking.
 *
 *   00000000-base.qcow2 <- 00000001-after-SNAPSHOT.qcow2 <- ...
 *
 * A snapshot consists of the layers below the one that bears its name. Changes are made as `owner`, so a fence rejects them.
 */
#ifndef DROVER_PROTO_DISK_CHAIN_LAYERS_H
#define DROVER_PROTO_DISK_CHAIN_LAYERS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/limits.h"

#define CHAIN_LAYERS_MAX    (2 * LIMIT_DISK_SNAPSHOTS) /* a restored cluster state may lack some snapshots */
#define CHAIN_SNAPSHOT_SIZE 40u
#define CHAIN_LAYER_SIZE    64u
/* From a disk's directory. It has a link for each intact snapshot, which gets this suffix before a merge. */
#define CHAIN_LINKS   "../../snapshots"
#define CHAIN_MERGING ".merging"
/*
 * droverd writes a line for each snapshot in the state, oldest first: the directory, the snapshot, and whether its layer must exist.
 * It need not while the snapshot is being taken or removed.
 */
#define CHAIN_LIST      "/run/drover-nfs-chains"
#define CHAIN_LIST_LINE "%s %s %d\n"

/* Of a directory and its layers in a pool that fences. The group keeps a holder's access after a late change of owner. */
#define CHAIN_DIRECTORY_MODE 0770
#define CHAIN_LAYER_MODE     0660

struct error;

struct chain_layers {
    unsigned count;
    char names[CHAIN_LAYERS_MAX][CHAIN_LAYER_SIZE]; /* the lowest first */
};

/* Lists the files that exist, which may be no valid chain. -ENOENT: the base is missing. */
int chain_layers_scan(int directory_fd, struct chain_layers *ret_layers);
/* The chain of a snapshot, or for "" of the disk, by CHAIN_LIST. It fails unless the directory has those files. */
int chain_layers_list(int directory_fd, const char *disk, const char *snapshot, struct chain_layers *ret_layers,
                      struct error *err);
/* The index of the layer that follows the snapshot; 0: none. */
unsigned chain_layers_find(const struct chain_layers *layers, const char *snapshot);
/* The reverse; `index` is not 0. */
void chain_layers_snapshot(const struct chain_layers *layers, unsigned index, char ret_snapshot[CHAIN_SNAPSHOT_SIZE]);
/* Waits for the requests that a killed daemon has left in this host's NFS client. */
void chain_layers_settle(int directory_fd, const struct chain_layers *layers);
/* As `owner`, gives the file to the group of that number. -EPERM: it has another owner. */
int chain_layers_set_group(int directory_fd, uid_t owner, const char *name);
/* The size of the disk that the layers hold. */
int chain_layers_size(int directory_fd, const struct chain_layers *layers, uint64_t *ret_bytes);
/* Whether so many more bytes leave the guests a reserve: 1 % of the export, up to 1 GiB. */
bool chain_layers_fit(int directory_fd, uint64_t bytes);
/* Creates the base in an empty directory. */
int chain_layers_create(int directory_fd, uid_t owner, uint64_t size_bytes);
/* Takes a snapshot, by adding an empty layer. No daemon may have the disk open for writing, as for the next. */
int chain_layers_add(int directory_fd, uid_t owner, const struct chain_layers *layers, const char *snapshot);
/* Removes a layer whose content is durable in the one below. */
int chain_layers_drop(int directory_fd, uid_t owner, const struct chain_layers *layers, unsigned index);

#endif
