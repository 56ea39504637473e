/* SPDX-License-Identifier: Apache-2.0 */
/* clang-format off */
/*
 * What a host decides: when to ask for its lease, how long its VMMs may run, which VMM to
 * start, stop, move or reclaim, what to state to the cluster. Pure, like controller.h;
 * used by droverd and by the simulation alike. One thread.
 *
 * Rules that keep a VM single (each has a CHECK and a named test):
 *  - nothing is started or extended before this run of the agent is known to the cluster
 *    (HostUp applied), a lease is held, and the log is applied here up to the index that
 *    came with the lease;
 *  - only VMs whose record says: owner = this host and epoch = the VMM's (or migration
 *    target = this host and next epoch = the VMM's) are started or extended; a VMM of any
 *    other epoch is quit;
 *  - an epoch that this host has given up (VmStopped, MigrationAbort) is never started
 *    here again;
 *  - a source that is HANDED_OVER is reclaimed only when the record says that the
 *    migration is over and owner and epoch are still its own: only the target's own word
 *    ends a migration that way.
 */
/* clang-format on */
#ifndef DROVER_NODE_AGENT_DECIDE_HOST_HOST_CORE_H
#define DROVER_NODE_AGENT_DECIDE_HOST_HOST_CORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node-agent/decide/host/migration_route.h"
#include "proto/cluster.pb-c.h"
#include "proto/peer.pb-c.h"

struct cluster_state;
struct host_core;
struct timing;

struct host_core_identity {
    uint64_t host_id;
    const char *boot_id; /* borrowed for the core's life */
    const char *incarnation;
    uint64_t memory_bytes;
    uint64_t memory_budget_bytes; /* as in HostRecord */
    uint64_t huge_pool_bytes, huge_limit_bytes; /* the same */
    uint32_t cpus;
    uint64_t watchdog_ms; /* armed; 0: none */
    const char *hardware; /* agent_hardware.h; NULL: not known */
    uint32_t tsc_khz;     /* of its processors; 0: not known */
    bool tsc_scaling;     /* guests can be given another speed */
    const Drover__Processor *processor; /* as in HostRecord; NULL: not known */
    const char *cpu_traits;             /* the same */
    const char *version;
    uint32_t start_pause_ms; /* between two VMs that start here */
    const char *address, *api_address; /* where it is to be found; NULL: as its record says */
    const char *listen;                /* where its agent listens; NULL: not known */
    const uint8_t *key_sha256; /* of its certificate's key, 32 bytes; NULL: not told */
    const uint8_t *session_key; /* as in HostRecord, 32 bytes; NULL: none */
    uint64_t move_bandwidth; /* for all VMs that leave, in bytes a second; 0: no limit; or MIGRATION_BUDGET_AUTO */
};

/* Called from inside host_core_*(); must not call back into it. All messages are
 * borrowed. */
struct host_core_ops {
    /* Start a VMM process (incoming: waiting for a guest on any port). How it goes comes
     * by vmm_status() or vmm_gone(), later. */
    void (*start_vmm)(void *owner, const Drover__VmRecord *vm, uint64_t epoch,
                      bool incoming);
    /* One order to a VMM (vm_id and epoch are set in the request; the id is the caller's
     * to choose). Failures come back as vmm_order_failed(). */
    void (*order_vmm)(void *owner, uint64_t vm_id, uint64_t epoch,
                      const Drover__ControlRequest *request);
    /* To whoever leads now; dropped if nobody does. */
    void (*send_lease_request)(void *owner, const Drover__LeaseRequest *request);
    /* To the leader, wherever. Its end comes by proposal_done() with the same id, later;
     * DROVER_ENOLEADER and the like mean: unknown. */
    void (*propose)(void *owner, uint64_t proposal_id, const Drover__Command *command);
    /* The watchdog's keeper may feed until `deadline_ns` (CLOCK_BOOTTIME) without asking
     * the VMMs; later only when all are frozen. */
    void (*lease_changed)(void *owner, uint64_t deadline_ns);
    void (*note)(void *owner, const char *text);
    /* The VM's disks that are the cluster's may be opened here: not before is a VMM started, and the
     * turn that follows a change asks again. NULL: always. */
    bool (*disks_open)(void *owner, const Drover__VmRecord *vm);
    /* And won't be, while another host has them: that one shall start it. NULL: never. */
    bool (*disks_lost)(void *owner, const Drover__VmRecord *vm);
    /* This host has lost a shared pool of the running VM, and another host can fence it and start the VM. NULL: never. */
    bool (*pool_lost)(void *owner, const Drover__VmRecord *vm);
    /* For long now writes of the VM have waited for the host of another copy. NULL: they never do. */
    bool (*disks_stand)(void *owner, const Drover__VmRecord *vm);
    /* No disk of this host's can wait for another host any more: only then may it be switched off. NULL: always. */
    bool (*disks_closed)(void *owner);
    /* The TCP port by which the VM tells that it is up (VmSpec.ready_port) has taken a connection since this was asked first. A
     * question, and a turn follows once it is so. NULL: never. */
    bool (*port_answers)(void *owner, const Drover__VmRecord *vm);
    /* Why this host cannot write its Raft log now; NULL: it can. Valid until the next call. NULL: it always can. */
    const char *(*log_stall)(void *owner);
    /* A disk of the VM will never complete a request here again, and another host has its data. NULL: never. */
    bool (*disks_stuck)(void *owner, const Drover__VmRecord *vm);
};

int host_core_create(const struct timing *timing,
                     const struct host_core_identity *identity,
                     const struct host_core_ops *ops, void *owner,
                     struct host_core **ret_core);
void host_core_free(struct host_core *core);
/* An administrator can change the host's huge pages at any time. The next tick reports them. */
void host_core_huge_pages(struct host_core *core, uint64_t pool_bytes, uint64_t limit_bytes);
/* The same for the networks on which the host receives migrations. */
void host_core_networks(struct host_core *core, const struct host_networks *networks);

/* A VMM that the agent found running at its own start, or whose state changed, or that
 * answered an order. */
void host_core_vmm_status(struct host_core *core, const Drover__VmStatus *status,
                          uint64_t now_ms);
/* The process of that VMM has ended, for certain (reaped, or its lock is free). `reason`
 * for people. */
void host_core_vmm_gone(struct host_core *core, uint64_t vm_id, uint64_t epoch,
                        const char *reason, bool guest_powered_off, uint64_t now_ms);
/* An order did not reach the VMM, or was refused. */
void host_core_vmm_order_failed(struct host_core *core, uint64_t vm_id, uint64_t epoch,
                                int error, const char *text, uint64_t now_ms);
/* The agent never gave the order to send (to move under `next_epoch`), and never will. */
void host_core_move_unsent(struct host_core *core, uint64_t vm_id, uint64_t next_epoch,
                           const char *reason, uint64_t now_ms);
/* A connection over which the VMM gets its guest, and who encrypts its two ends. */
void host_core_move_encrypted(struct host_core *core, uint64_t vm_id, uint64_t epoch,
                              Drover__MoveEncryption source,
                              Drover__MoveEncryption target);
/* The migration under `next_epoch` takes this route. A target knows only its own end. */
void host_core_move_routed(struct host_core *core, uint64_t vm_id, uint64_t next_epoch,
                           const struct migration_route *route);
/* The bandwidth with which the VMM of `epoch` begins its migration, once the route is known; 0: no limit. */
uint64_t host_core_move_share(struct host_core *core, const struct cluster_state *state, uint64_t vm_id, uint64_t epoch);
/* All VMMs that ran before this start of the agent have been reported: before that,
 * nothing is started. */
void host_core_scan_done(struct host_core *core, uint64_t now_ms);

/* This host is shut down, and the cluster can't be told, or does not know how: its VMs are
 * shut down (STOP) or ended (KILL) all the same, and none starts. It is told as soon as it
 * can be. NO: the host stays. */
void host_core_leave_alone(struct host_core *core, Drover__HostLeaving leaving);
bool host_core_is_leaving(const struct host_core *core);
/* The VMMs of this host, numbered from 0; false: there are no more. `*ret_status` is NULL
 * until it has said something, and valid until the next call into the core. */
bool host_core_vmm_at(const struct host_core *core, size_t index,
                      const Drover__VmStatus **ret_status);

void host_core_lease_reply(struct host_core *core, const Drover__LeaseReply *reply,
                           uint64_t now_ms);
void host_core_proposal_done(struct host_core *core, uint64_t proposal_id, int error,
                             const char *text, uint64_t now_ms);
/* After each applied command, each event above, and when the last call said so. Returns
 * ms until it wants to be called again. */
uint32_t host_core_tick(struct host_core *core, const struct cluster_state *state,
                        uint64_t now_ms);

/* In place of host_core_tick(), once this host is no member any more: ends all VMMs,
 * whatever the state says. True when none is left. */
bool host_core_leave(struct host_core *core, uint64_t now_ms);

/* This run is known to the cluster, a lease is in force, and the log was applied as far as that
 * asks for. */
bool host_core_settled(const struct host_core *core, uint64_t now_ms);
/* The deadline in force, CLOCK_BOOTTIME ms; 0: no lease. */
uint64_t host_core_lease_deadline_ms(const struct host_core *core);
/* Asks for a new lease in the next tick, though the one that there is lasts on. */
void host_core_renew(struct host_core *core);

#endif
