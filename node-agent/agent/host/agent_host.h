/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This host's own part: its VMMs, its lease, its watchdog, and the decisions about them
 * (host_core.h).
 */
#ifndef DROVER_NODE_AGENT_AGENT_HOST_AGENT_HOST_H
#define DROVER_NODE_AGENT_AGENT_HOST_AGENT_HOST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "node-agent/guests/guest_agent.h"
#include "proto/control.pb-c.h"
#include "proto/peer.pb-c.h"

struct agent_host;
struct agent_imports;
struct agent_peers;
struct agent_raft;
struct member_context;
struct host_networks;
struct migration_route;
struct propose;
struct unix_files;

/* What the watchdog's keeper has said last. */
struct agent_watchdog {
    uint32_t armed_ms; /* 0: none is */
    char text[ERROR_TEXT_SIZE]; /* why; "" : nothing was said yet */
};

struct agent_host_config {
    const struct member_context *context;
    struct agent_raft *raft;
    struct agent_peers *peers;
    struct propose *propose;
    struct agent_watchdog *watchdog; /* outlives the host */
    /* Each order to a VMM comes by here first. True: it was taken, and is given later, with
     * agent_host_order(), if at all. */
    bool (*take_order)(void *owner, uint64_t vm_id, uint64_t epoch,
                       const Drover__ControlRequest *request);
    void *owner;
};

int agent_host_create(const struct agent_host_config *config, struct agent_host **ret_host);
/* When it fails, what was started ends with agent_host_close(). */
int agent_host_start(struct agent_host *host, struct error *err);
/* The VMMs and the keeper live on. `closed` once, perhaps from inside the call. */
void agent_host_close(struct agent_host *host, void (*closed)(void *owner), void *owner);
void agent_host_free(struct agent_host *host);

/* Lets the host decide. ms until it wants to be called again. */
uint32_t agent_host_tick(struct agent_host *host);
struct agent_disks *agent_host_disks(struct agent_host *host);
struct agent_shared *agent_host_shared(struct agent_host *host);
/* In place of deciding: ends all VMMs. True when none is left. */
bool agent_host_leave(struct agent_host *host);
/* After each applied command, and not once for several that came together. */
void agent_host_applied(struct agent_host *host);
/* A message about snapshots of disks. */
void agent_host_snapshot(struct agent_host *host, uint64_t host_id, const Drover__PeerMessage *message);
void agent_host_lease_reply(struct agent_host *host, const Drover__LeaseReply *reply);
/* CLOCK_BOOTTIME; 0: no lease. */
uint64_t agent_host_lease_deadline_ms(const struct agent_host *host);
/* Asks for a new lease now. */
void agent_host_renew(struct agent_host *host);
/* Its VMs have a lease that was asked for at that time or later; true also if there are none. */
bool agent_host_renewed(const struct agent_host *host, uint64_t since_ms);

/* As host_core_leave_alone() and host_core_vmm_at(). */
void agent_host_leave_alone(struct agent_host *host, Drover__HostLeaving leaving);
bool agent_host_is_leaving(const struct agent_host *host);
bool agent_host_vmm_at(const struct agent_host *host, size_t index,
                       const Drover__VmStatus **ret_status);
/* The VMs with an uncorrected memory error: those that still run, and those that it has ended since the agent's start. */
uint64_t agent_host_poisoned_count(const struct agent_host *host);

/* ---- VMs that move: agent_move.c ---- */

/* The VMM's last report; NULL: none, or no such VMM here. Valid until the next loop turn. */
const Drover__VmStatus *agent_host_vmm(const struct agent_host *host, uint64_t vm_id,
                                       uint64_t epoch);
/* An order whose connections go with it. Takes the files. */
void agent_host_order(struct agent_host *host, uint64_t vm_id, uint64_t epoch,
                      const Drover__ControlRequest *request, struct unix_files *files);
/* As host_core_move_unsent() and host_core_move_encrypted(). */
void agent_host_move_unsent(struct agent_host *host, uint64_t vm_id, uint64_t next_epoch,
                            const char *reason);
void agent_host_move_encrypted(struct agent_host *host, uint64_t vm_id, uint64_t epoch,
                               Drover__MoveEncryption source,
                               Drover__MoveEncryption target);
/* As host_core_move_routed() and host_core_move_share(). */
void agent_host_move_routed(struct agent_host *host, uint64_t vm_id, uint64_t next_epoch,
                            const struct migration_route *route);
uint64_t agent_host_move_share(struct agent_host *host, uint64_t vm_id, uint64_t epoch);
const struct host_networks *agent_host_networks(const struct agent_host *host);

/* For what administrators want of its storage. */
struct agent_disks *agent_host_storage(struct agent_host *host);

/* For what administrators and other hosts want of its files. */
struct agent_images *agent_host_images(struct agent_host *host);
struct agent_imports *agent_host_imports(struct agent_host *host);
struct agent_backup_files *agent_host_backup_files(struct agent_host *host);
struct agent_downloads *agent_host_downloads(struct agent_host *host);
/* NULL at a witness. */
struct agent_readers *agent_host_readers(struct agent_host *host);
/* Path of the serial port's socket of a VM that runs here: DROVER_ENOTFOUND, DROVER_ELIMIT. */
int agent_host_serial_path(const struct agent_host *host, uint64_t vm_id, uint64_t epoch,
                           char *ret_path, size_t size);
/* As vmm_supervisor_refresh(). */
void agent_host_refresh(const struct agent_host *host, uint64_t vm_id, uint64_t epoch);
/* As vmm_supervisor_ask_guest(). */
int agent_host_ask_guest(struct agent_host *host, uint64_t vm_id, uint64_t epoch,
                         const struct guest_agent_question *question, guest_agent_answered answered, void *owner);
/* The same of its guest's agent: vmm_supervisor_agent_path(). */
int agent_host_agent_path(const struct agent_host *host, uint64_t vm_id, uint64_t epoch, char *ret_path,
                          size_t size);

#endif
