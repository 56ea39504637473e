/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The qcow2 files of a disk in an NFS pool (docs/internals/nfs-pools.md). Their names give the order; what their headers
 * name is only for other programs. Blocking.
 *
 *   00000000-base.qcow2 <- 00000001-after-SNAPSHOT.qcow2 <- ...
 *
 * A snapshot consists of the layers below the one that bears its name. Changes are made as `owner`, so a fence rejects them.
 */
#ifndef DROVER_PROTO_DISK_CHAIN_LAYERS_H
#define DROVER_PROTO_DISK_CHAIN_LAYERS_H

#include <stdint.h>
#include <sys/types.h>

#include "base/limits.h"

#define CHAIN_LAYERS_MAX    (2 * LIMIT_DISK_SNAPSHOTS) /* a restored cluster state may lack some snapshots */
#define CHAIN_SNAPSHOT_SIZE 40u
#define CHAIN_LAYER_SIZE    64u
/* From a disk's directory, the link that leads back to it for as long as this snapshot is intact. */
#define CHAIN_SNAPSHOT_LINK "../../snapshots/%s"

struct chain_layers {
    unsigned count;
    char names[CHAIN_LAYERS_MAX][CHAIN_LAYER_SIZE]; /* the lowest first */
};

/* Lists the layers of a snapshot, or for "" of the disk. -ENOENT: the base or the snapshot is missing. */
int chain_layers_list(int directory_fd, const char *snapshot, struct chain_layers *ret_layers);
/* The index of the layer that follows the snapshot; 0: none. */
unsigned chain_layers_find(const struct chain_layers *layers, const char *snapshot);
/* The size of the disk that the layers hold. */
int chain_layers_size(int directory_fd, const struct chain_layers *layers, uint64_t *ret_bytes);
/* Creates the base in an empty directory. */
int chain_layers_create(int directory_fd, uid_t owner, uint64_t size_bytes);
/* Takes a snapshot, by adding an empty layer. No daemon may have the disk open for writing, as for the next. */
int chain_layers_add(int directory_fd, uid_t owner, const char *snapshot);
/* Removes a layer whose content is durable in the one below. */
int chain_layers_drop(int directory_fd, uid_t owner, const struct chain_layers *layers, unsigned index);

#endif
