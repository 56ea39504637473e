/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots of the cluster's disks: this host's part in them, and those that it sees to (snapshot_plan.h). One at a time.
 * Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_SNAPSHOTS_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_SNAPSHOTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/peer.pb-c.h"

struct agent_peers;
struct agent_snapshots;
struct disk_engine;
struct member_context;
struct propose;

struct agent_snapshots_config {
    const struct member_context *context;
    struct propose *propose;
    struct agent_peers *peers;
    /* The guests that are asked to freeze their file systems: agent_host_agent_path(). */
    int (*agent_path)(const void *owner, uint64_t vm_id, uint64_t epoch, char *ret_path, size_t size);
    const void *owner;
};

int agent_snapshots_create(const struct agent_snapshots_config *config, struct agent_snapshots **ret_snapshots);
/* `engine`: NULL while there is none. ms until it wants to be called again. */
uint32_t agent_snapshots_tick(struct agent_snapshots *snapshots, struct disk_engine *engine, bool settled);
/* A SnapshotAsk or a SnapshotAnswer. */
void agent_snapshots_received(struct agent_snapshots *snapshots, struct disk_engine *engine, uint64_t host_id,
                              const Drover__PeerMessage *message);
/* Releases the guest of a snapshot in progress. It may call `closed` at once. */
void agent_snapshots_close(struct agent_snapshots *snapshots, void (*closed)(void *owner), void *owner);
/* After the engine was closed. */
void agent_snapshots_free(struct agent_snapshots *snapshots);

#endif
