/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This host's copies of the cluster's disks: what disk_plan.h wants is ordered of the storage, or
 * told to the cluster. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_DISKS_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_DISKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/peer.pb-c.h"

struct agent_disks;
struct agent_peers;
struct agent_shared;
struct disk_engine;
struct error;
struct member_context;
struct propose;

int agent_disks_create(const struct member_context *context, struct agent_peers *peers, struct propose *propose,
                       struct agent_disks **ret_disks);
/* The questions below also cover the disks of `shared`. */
void agent_disks_set_shared(struct agent_disks *disks, struct agent_shared *shared);
int agent_disks_start(struct agent_disks *disks, struct error *err);
/* `settled`: as in disk_view. ms until it wants to be called again. */
uint32_t agent_disks_tick(struct agent_disks *disks, bool settled, uint64_t lease_deadline_ms);
/* At each tick. Without a leader, the log cannot get a read error, and DRBD's helper would hold the writes only for a limited time. */
void agent_disks_note_leader(struct agent_disks *disks, bool has_leader);
/* After a tick: writes wait for a new lease, which should be requested at once. */
bool agent_disks_want_lease(const struct agent_disks *disks);
/* The VMs here that have waited long for this host's storage, and would not on another host; one id for each such disk. Fills at
 * most `size`, and returns how many. */
size_t agent_disks_stranded(const struct agent_disks *disks, uint64_t now_ms, uint64_t *ret_vm_ids, size_t size);
/* For long now this host's storage has had no use of one of the VM's disks, and another host would. */
bool agent_disks_lost(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms);
/* disk_plan_stuck() has held for long. */
bool agent_disks_hang(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms);
/* The same, and the peer's host can serve the disk. */
bool agent_disks_stuck(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms);
/*
 * Gives devices to this host's pool, or takes one out (disk_engine.h). What was on a missing one is given up with that, which needs
 * another good copy of each disk. `done` once, later, when the cluster knows what the pool has now. -EBUSY: try again.
 */
struct agent_disks_change {
    const char *const *devices;
    size_t count;
    bool remove;
    const char *key; /* in place of devices: the storage is encrypted with it, */
    bool unlock;     /* or unlocked */
    bool recreate;   /* in place of devices: an empty pool is replaced by a new one */
    uint64_t pool_id;
};
int agent_disks_change_pool(struct agent_disks *disks, const struct agent_disks_change *change,
                            void (*done)(void *owner, int error, const char *text), void *owner, struct error *err);
/* Devices that this host gets are encrypted. -EBUSY: it is not known yet. */
int agent_disks_has_key(const struct agent_disks *disks, bool *ret_has);
/* For a second now the VM's writes have waited for the host of another copy. */
bool agent_disks_stand(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms);
/* All of the VM's disks that are the cluster's may be opened here. */
bool agent_disks_open(const struct agent_disks *disks, const Drover__VmRecord *vm);
/* The same of one disk, for its task. */
bool agent_disks_disk_open(const struct agent_disks *disks, uint64_t disk_id);
/* Each pool with replicas here, and the built-in one, has been scanned or has a known problem. */
bool agent_disks_scanned(const struct agent_disks *disks);
/* None of this host's copies can wait for another host. */
bool agent_disks_closed(const struct agent_disks *disks);
/* The task has written to the disk, and has closed it: it is open again only after both copies were flushed. */
void agent_disks_written(struct agent_disks *disks, uint64_t disk_id);
/* Fills in what the leader is told of them; it is good until the next call. */
void agent_disks_report(struct agent_disks *disks, Drover__LeaseRequest *request);
/* No replica is connected between two IP addresses while `may_connect` says no. */
void agent_disks_guard_links(struct agent_disks *disks,
                             bool (*may_connect)(void *owner, const char *own, const char *peer), void *owner);
/* For who gives it devices; NULL: none was started. */
struct disk_engine *agent_disks_engine(struct agent_disks *disks);
/* `on_error`: a request to this host's replica has failed. `scans`: the kernel's log will not say where. */
void agent_disks_watch_errors(struct agent_disks *disks, void (*on_error)(void *owner, uint64_t disk_id, bool scans),
                              void *owner);
/* A read below the replica's layers has failed, so the repair searches that replica for bad sectors. */
void agent_disks_scan(struct agent_disks *disks, uint64_t disk_id);
/* The disks stay open. `closed` once, perhaps from inside the call; then free. */
void agent_disks_close(struct agent_disks *disks, void (*closed)(void *owner), void *owner);
void agent_disks_free(struct agent_disks *disks);

#endif
