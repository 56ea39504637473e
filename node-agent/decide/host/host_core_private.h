/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the host core share. Not for others. */
#ifndef DROVER_NODE_AGENT_DECIDE_HOST_HOST_CORE_PRIVATE_H
#define DROVER_NODE_AGENT_DECIDE_HOST_HOST_CORE_PRIVATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "fencing/lease_holder.h"
#include "fencing/timing.h"
#include "node-agent/decide/host/host_core.h"
#include "node-agent/decide/host/migration_budget.h"

#define HOST_VMMS_MAX                                                                    \
    8 /* of one VM on one host: the right one, and old ones that end                     \
       */
#define HOST_BACKOFF_MAX     5 /* doublings of retry_ms: 32 times */
#define HOST_FLOWS_MAX       64u /* outgoing migrations that share the budget; further ones get the least share */
#define HOST_PANIC_RENEWALS  60 /* of the lease, between two crashes of a guest that are told */
#define HOST_CRASHES_TO_TELL 3 /* in a row, of a guest's kernel: then each is a problem of the VM, too */

enum host_order {
    HOST_ORDER_LEASE,
    HOST_ORDER_PAUSE,
    HOST_ORDER_RESUME,
    HOST_ORDER_POWER_BUTTON,
    HOST_ORDER_QUIT,
    HOST_ORDER_DECLINE, /* to quit, unless its guest has arrived */
    HOST_ORDER_MIGRATE,
    HOST_ORDER_MIGRATE_CANCEL,
    HOST_ORDER_MIGRATE_LIMIT,
    HOST_ORDER_MIGRATE_LINKS,
    HOST_ORDER_RECLAIM,
    HOST_ORDER_BALLOON,
    HOST_ORDER_MEASURE,
    HOST_ORDER_ROOM,
    HOST_ORDER_CACHE,
    HOST_ORDER_CPU_LIMITS,
    HOST_ORDER_IO_LIMITS,
    HOST_ORDER_DISC,
    HOST_ORDER_ADD_DISK,
    HOST_ORDER_ADD_NIC,
    HOST_ORDER_REMOVE_DEVICE,
    HOST_ORDER_COUNT,
};

/* One VMM process, from its start or its first status until it is certainly gone. */
struct host_vmm {
    uint64_t epoch;
    uint64_t since_ms;
    Drover__VmStatus *status;              /* its last; NULL: none yet */
    bool got_go;                           /* an incoming one: it has the guest */
    bool failed;                           /* said so itself: it will never have it */
    bool abandoned;                        /* frozen for good, because its pool is lost */
    uint64_t ended_ms;                     /* since when it lingers without a guest on such a pool; 0: it does not */
    uint64_t lease_ms;                     /* last deadline sent; 0: none */
    uint64_t ordered_ms[HOST_ORDER_COUNT]; /* when last; 0: never */
    uint64_t unheard_ms;      /* when the first of these was given; 0: none */
    unsigned unheard;         /* leases that it got and has not answered */
    bool measured;         /* was told to find out how fast its guest writes, in this drain */
    uint64_t bandwidth;    /* of its move, as last ordered, in bytes/s; 0: no limit */
    Drover__MoveEncryption source_encryption, target_encryption; /* of its guest's way here */
    uint64_t
        lost_ms; /* since when the rest of its guest's memory is lost; 0: it is not */
    uint64_t give_up_ms;   /* since when it is told to give its guest up; 0: it was not */
    unsigned cancels;      /* how often its migration was told to end */
    unsigned cancels_seen; /* that many, when its last status came */
    uint64_t
        pressed_ms; /* its power button, also for a stop that was taken back; 0: never */
    uint64_t stopping_ms;    /* since when it shall stop by its button; 0: it shall not */
    bool stop_heard;         /* since then its guest has listened to the button */
    uint64_t cut_ms;         /* after so long its power was cut; 0: it was not */
    uint64_t press_again_ms; /* when the button is due again, until it has stopped */
    uint32_t added_slots;    /* on PCI, of devices that it was to get while its guest runs */
    uint32_t asked_slots;    /* of those that its guest was asked to let go of */
};

/* What is remembered of a VMM that is gone, as long as its epoch may matter. */
struct host_gone {
    uint64_t epoch; /* 0: none */
    bool had_guest, failed;
    bool sent;        /* a guest that left it has all its memory */
    bool powered_off; /* by the guest's own wish: nobody had pressed the button */
    bool shut_down;   /* the same, also when it was asked to */
    bool unattended;  /* it ended before the agent had settled, which can't know of a pressed button */
    bool cut;         /* it was asked to, and its power was cut as that took too long */
    bool unable;      /* it ended by itself before it had a guest */
    bool clock_known;
    int64_t clock_offset_s; /* of its guest's clock chip */
    Drover__ProblemCode migration_problem;
    char reason[ERROR_TEXT_SIZE];
};

/* One VM that this host owns, receives, or has a VMM of. */
struct host_vm {
    uint64_t vm_id;
    struct host_vmm vmms[HOST_VMMS_MAX];
    unsigned vmm_count;
    struct host_gone gone;
    /* Rules: these only grow. */
    uint64_t given_up_epoch; /* this and lower ones are never started here again */
    uint64_t
        never_sends; /* next_epoch of the last migration that we said we shall not send */
    char unsent_reason[ERROR_TEXT_SIZE]; /* why, if the agent said so; of never_sends */
    uint64_t
        ordered_epoch; /* next_epoch of the last migration that was ordered to be sent */
    uint64_t begun_epoch; /* next_epoch of the last migration that this run saw before it
                             was ready */
    uint64_t ready_epoch; /* next_epoch of the last migration that was stated ready */
    uint64_t route_epoch; /* next_epoch of the migration that takes `route` */
    struct migration_route route;
    uint64_t phase_epoch; /* next_epoch and phase whose first sight was at phase_ms */
    Drover__MigrationPhase phase;
    uint64_t phase_ms;
    /* The statement that is out. */
    Drover__Command__WhatCase proposed; /* kept after the answer */
    uint64_t proposal_id;    /* 0: none */
    uint64_t state_again_ms; /* not before */
    uint64_t frames_again_ms; /* the same, for host_frames_reconcile() */
    /* Starts that failed. */
    unsigned failures;
    uint64_t start_again_ms;
    bool problem; /* gone.reason is to be told */
    /* The last word about its disks. */
    uint64_t disks_proposal, disks_epoch;
    uint64_t disks_again_ms; /* not before: what follows it needs not wait so long */
    uint64_t disks_refused; /* epoch whose disks another VM has; 0: none */
    char disks_reason[ERROR_TEXT_SIZE];
    /* The guest's last crash, until the record has it. */
    uint64_t panic_unix_ms; /* 0: none */
    uint64_t panic_epoch;
    uint64_t panic_told_ms;  /* the last one that the record has had */
    uint64_t panic_again_ms; /* the next one is not told before */
};

/* When addresses of guests are looked at, and told. */
struct host_addresses {
    uint64_t look_ms, next_ms; /* not before */
    uint64_t new_ms;           /* since when there are new ones; 0: there are none */
};

struct host_core {
    struct timing timing;
    struct host_core_identity identity;
    const struct host_core_ops *ops;
    void *owner;
    struct lease_holder lease;
    uint64_t wake_ms; /* when tick() wants to be called again */
    uint64_t last_proposal;
    uint64_t up_proposal; /* 0: none out */
    uint64_t up_again_ms;
    uint64_t asked_ms; /* last request for a lease */
    bool hurry;        /* something to tell: ask at once */
    bool scan_done;
    bool up;      /* the cluster knows this run */
    bool settled; /* up, lease in force, so the state is as new as that lease: decisions
                     may rest on it */
    bool draining;       /* this host is to be emptied */
    uint64_t drill_vm_id; /* the one VM that it starts although it is drained; 0: none */
    uint32_t level;      /* of the cluster: what all members know */
    const struct cluster_state *state; /* borrowed, while VMs are looked at; else NULL */
    char reason[ERROR_TEXT_SIZE];      /* host_reason()'s last */
    Drover__HostLeaving leaving; /* to be shut down */
    Drover__HostLeaving alone;   /* the same, without the cluster's knowledge */
    uint64_t alone_index;        /* what was applied here then; 0: not looked at yet */
    uint32_t turn_order; /* the lowest start order of the VMs that are to start or to answer, anywhere */
    uint32_t turn_passed; /* orders up to this one have had their time; 0: none */
    uint64_t turn_since_ms;
    uint32_t turn_patience_ms; /* for that order */
    uint64_t turn_taken_ms; /* when a VM was started here last; 0: never */
    struct host_networks networks;
    struct migration_flow flows[HOST_FLOWS_MAX]; /* VMs that leave this host, or are about to */
    size_t flow_count;
    struct host_addresses addresses;
    struct host_vm *vms; /* in the order of their ids */
    size_t vm_count, vm_capacity;
};

/* host_table.c */
struct host_vm *host_table_find(const struct host_core *core, uint64_t vm_id);
/* NULL: short of memory. */
struct host_vm *host_table_get(struct host_core *core, uint64_t vm_id);
void host_table_drop(struct host_core *core, struct host_vm *vm);
struct host_vmm *host_vmm_find(struct host_vm *vm, uint64_t epoch);
/* NULL: too many. */
struct host_vmm *host_vmm_add(struct host_vm *vm, uint64_t epoch, uint64_t now_ms);
void host_vmm_drop(struct host_vm *vm, struct host_vmm *vmm);
Drover__VmRunState host_vmm_state(const struct host_vmm *vmm);
void host_table_free(struct host_core *core);

/* host_core.c */
void host_wake_at(struct host_core *core, uint64_t at_ms);
/* One statement for a VM at a time; asked for again, it is made again until the record
 * shows it. */
void host_state(struct host_core *core, struct host_vm *vm,
                const Drover__Command *command, uint64_t now_ms);
/* The same for a message of the VM's, after saying whose word it is. */
#define HOST_STATE(core, vm, field, WHAT, statement, now_ms)                             \
    do {                                                                                 \
        Drover__Command command_ = DROVER__COMMAND__INIT;                                \
        (statement)->vm_id = (vm)->vm_id;                                                \
        (statement)->host_id = (core)->identity.host_id;                                 \
        (statement)->incarnation = /* only packed from */                                \
            (char *)(uintptr_t)(core)->identity.incarnation;                             \
        command_.what_case = DROVER__COMMAND__WHAT_##WHAT;                               \
        command_.field = (statement);                                                    \
        host_state(core, vm, &command_, now_ms);                                         \
    } while (0)

/* host_late_writes.c */

/* False while the guest must not run yet, because the cluster would fail it over on an expired lease alone. */
bool host_late_writes_settled(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                              const Drover__VmRecord *record, uint64_t now_ms);

/* host_shutdown.c */

/* It has told the cluster that it has left, and nobody has taken that back. */
bool host_has_left(const struct host_core *core, const Drover__HostRecord *record);
/* Says so once nothing of this host runs any more. */
void host_shutdown_reconcile(struct host_core *core, const struct cluster_state *state,
                          uint64_t now_ms);
/* What host_core_leave_alone() asked for, while no lease is in force. */
void host_shutdown_unsettled(struct host_core *core, uint64_t now_ms);

/* host_frames.c */

/* The owner reports the final frame counts of the migration that brought the VM. `vmm` may be NULL. */
void host_frames_reconcile(struct host_core *core, struct host_vm *vm, const struct host_vmm *vmm,
                           const Drover__VmRecord *record, uint64_t now_ms);

/* host_hang.c */

void host_hang_reconcile(struct host_core *core, struct host_vm *vm, const struct host_vmm *vmm,
                         const Drover__VmRecord *record, uint64_t now_ms);

/* host_readiness.c */
/* Says that the system of a VM that runs here is up, if others wait for it. */
void host_readiness_reconcile(struct host_core *core, struct host_vm *vm, const struct host_vmm *vmm, const Drover__VmRecord *record,
                            uint64_t now_ms);

/* host_start_order.c: VMs that start by themselves take turns. */
#define HOST_TURN_PATIENCE_MS 300000u /* for VMs of one order: then the next ones start */
void host_start_order_look(struct host_core *core, const struct cluster_state *state,
                    uint64_t now_ms);
/* True: it is started now. */
bool host_start_order_comes(struct host_core *core, const Drover__VmRecord *vm, uint64_t now_ms);

/* host_vm.c */
/* Sends it, unless the same order was sent less than retry_ms ago. */
void host_order(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                enum host_order kind, Drover__ControlRequest *request, uint64_t now_ms);
/* The same for one of its messages. */
#define HOST_ORDER(core, vm, vmm, field, KIND, order, now_ms)                            \
    do {                                                                                 \
        Drover__ControlRequest request_ = DROVER__CONTROL_REQUEST__INIT;                 \
        request_.order_case = DROVER__CONTROL_REQUEST__ORDER_##KIND;                     \
        request_.field = (order);                                                        \
        host_order(core, vm, vmm, HOST_ORDER_##KIND, &request_, now_ms);                 \
    } while (0)
/* A move shall end; or a guest that needs what never comes. */
void host_order_cancel(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                       uint64_t now_ms);
void host_order_quit(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                     uint64_t now_ms);
/*
 * Rule: what waits for its guest, as far as is known here, is ended this way. The guest may
 * have arrived since the VMM's last report; then the VMM refuses.
 */
void host_order_decline(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                        uint64_t now_ms);
/* Presses the power button again and again. The VMM is told to quit when the time is over that
 * `record` gives the guest; NULL: whoever asked for it says when. */
void host_stop_softly(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                      const Drover__VmRecord *record, uint64_t now_ms);
void host_extend(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                 const Drover__VmRecord *record, uint64_t now_ms);
void host_start(struct host_core *core, struct host_vm *vm,
                const Drover__VmRecord *record, uint64_t epoch, uint64_t now_ms);
/* What the VMM that got the guest reports, with what the agent knows of the way. False: it
 * reports nothing. Borrows from `vmm`. */
bool host_figures(const struct host_core *core, const struct host_vm *vm, const struct host_vmm *vmm, Drover__MigrationFigures *ret_figures);
/* A reason as it can be read anywhere: hosts have names in it. `target_host_id`: of the
 * migration that it may be about; 0: none. Good until the next call. */
const char *host_reason(struct host_core *core, const char *reason, uint64_t target_host_id);
/* One VM, when settled. `record` NULL: deleted. */
void host_vm_reconcile(struct host_core *core, struct host_vm *vm,
                       const Drover__VmRecord *record, uint64_t now_ms);

/* host_addresses.c */
void host_addresses_reconcile(struct host_core *core, const struct cluster_state *state, uint64_t now_ms);

/* host_disks.c */
/* The host's storage has them ready for a VMM. */
bool host_disks_open(const struct host_core *core, const Drover__VmRecord *record);
/* False while the guest must not run yet: the cluster does not know its disks, or has
 * refused them. */
bool host_disks_settled(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                        const Drover__VmRecord *record, uint64_t now_ms);
/* True if the proposal was about disks; it is not repeated before `again_ms`. */
bool host_disks_answered(struct host_vm *vm, uint64_t proposal_id, uint64_t again_ms,
                         int error, const char *text);

/* host_pool_full.c */
/* A guest that would fill a pool stands still until there is room; `record` NULL: it goes on
 * in any case. */
void host_pool_full_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                         const Drover__VmRecord *record, uint64_t now_ms);
/* host_discs.c */
void host_discs_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                          const Drover__VmRecord *record, uint64_t now_ms);

/* host_caches.c */
void host_caches_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                           const Drover__VmRecord *record, uint64_t now_ms);

/* host_limits.c */
void host_limits_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                           const Drover__VmRecord *record, uint64_t now_ms);

/* host_devices.c */
void host_devices_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                            const Drover__VmRecord *record, uint64_t now_ms);

/* host_bandwidth.c */
/* Shares the host's budget anew among its outgoing migrations. */
void host_bandwidth_share(struct host_core *core, const struct cluster_state *state);
/* 0: no limit. */
uint64_t host_bandwidth_of(const struct host_core *core, uint64_t vm_id);

/* host_migration.c */
void host_source_reconcile(struct host_core *core, struct host_vm *vm,
                           struct host_vmm *vmm, const Drover__VmRecord *record,
                           uint64_t now_ms);
void host_target_reconcile(struct host_core *core, struct host_vm *vm,
                           struct host_vmm *vmm, const Drover__VmRecord *record,
                           uint64_t now_ms);
/* Classifies the error in a VMM's report, which may be NULL. Never UNSPECIFIED. */
Drover__ProblemCode host_migration_problem(const Drover__VmMigrationStatus *report);

/* host_postcopy.c */
/* What the owner's guest still needs of the VMM that it came from. */
enum host_need {
    HOST_NEED_NONE,
    HOST_NEED_WAITS,    /* it comes, or may yet come */
    HOST_NEED_HOPELESS, /* it never comes */
    HOST_NEED_COMPLETE, /* all has come */
    HOST_NEED_DIED,     /* the VMM that needed it is gone */
};
/* `vmm`: of the record's epoch, or NULL. */
enum host_need host_need_judge(const Drover__VmRecord *record, const struct host_vm *vm,
                               const struct host_vmm *vmm);
void host_need_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                         const Drover__VmRecord *record, uint64_t now_ms);
/* The record says that memory of the VM, which another host owns, is on this one. */
bool host_memory_here(const struct host_core *core, const Drover__VmRecord *record);
/* By this VMM, which is to be kept therefore. */
bool host_memory_kept(const struct host_core *core, const Drover__VmRecord *record,
                      const struct host_vmm *vmm);
void host_memory_reconcile(struct host_core *core, struct host_vm *vm,
                           const Drover__VmRecord *record, uint64_t now_ms);
/* A source whose post-copy has lost its connection gets another. */
void host_order_links(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                      uint64_t now_ms);

#endif
