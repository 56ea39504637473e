/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the controller share. Not for others. */
#ifndef DROVER_NODE_AGENT_DECIDE_LEADER_CONTROLLER_PRIVATE_H
#define DROVER_NODE_AGENT_DECIDE_LEADER_CONTROLLER_PRIVATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/events/event.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/state/pool/pool.h"
#include "fencing/death.h"
#include "fencing/lease_grantor.h"
#include "fencing/timing.h"
#include "node-agent/decide/leader/controller.h"

#define CONTROLLER_TRIES_MAX   256 /* VMs that are being given a host, or wait for another try */
#define CONTROLLER_FLIGHTS_MAX 4   /* at once: each sees the room that the ones before it left */
/* Moves off a draining host, and moves to one host, at once. */
#define CONTROLLER_MOVES_PER_HOST 4
/* Pending migrations that the cluster begins off one host at once: more would only share its link. */
#define CONTROLLER_PENDING_PER_HOST 2
#define CONTROLLER_BACKOFF_MAX      5 /* doublings of retry_ms: 32 times */

enum controller_power_step {
    CONTROLLER_POWER_STEP_NONE, /* nobody asked for anything: it is watched */
    CONTROLLER_POWER_STEP_FENCE_OFF,
    CONTROLLER_POWER_STEP_FENCE_PROOF,
    CONTROLLER_POWER_STEP_GUID,
    CONTROLLER_POWER_STEP_GUID_IS_ON,  /* ipmitool told the GUID: the agent itself must work, too */
    CONTROLLER_POWER_STEP_CYCLE_BEGIN, /* it must be on */
    CONTROLLER_POWER_STEP_CYCLE_OFF,
    CONTROLLER_POWER_STEP_CYCLE_IS_OFF,
    CONTROLLER_POWER_STEP_CYCLE_SILENT, /* whether this host is */
    CONTROLLER_POWER_STEP_CYCLE_ON,
    CONTROLLER_POWER_STEP_CYCLE_BOOT,
    CONTROLLER_POWER_STEP_PROVEN, /* the state is about to know */
};

/* A host's fence agent. */
struct controller_power {
    uint64_t question_id; /* it is running; 0: it is not */
    enum power_action action;
    uint64_t asked_ms, set_index;
    char boot_id[ID_TEXT_SIZE], incarnation[ID_TEXT_SIZE]; /* of the host then */
    uint64_t next_ms;                                      /* not asked again before */
    unsigned failures;
    unsigned offs;   /* ordered in this silence */
    bool check_next; /* "off" was ordered: only a status after that counts */
    bool trouble_told;
    uint64_t status_ms; /* since when the last status counts; 0: none in this term */
    bool status_on;
    enum controller_power_step step;
    uint64_t step_until_ms; /* the step has failed then */
    uint64_t off_ms;        /* CYCLE: when it was off */
    bool other;             /* CYCLE: this host was heard meanwhile */
    char text[ERROR_TEXT_SIZE];
    char proven_by[ERROR_TEXT_SIZE]; /* GUID_IS_ON: the result of the step before */
};

/* What follows from a stall that a host has reported. */
enum controller_stall_verdict {
    CONTROLLER_STALL_NONE,       /* it has reported none */
    CONTROLLER_STALL_HARMLESS,   /* no HA VM is down because of it */
    CONTROLLER_STALL_WITHHELD,   /* the host gets no lease, so that its VMs fail over */
    CONTROLLER_STALL_NO_QUORUM,  /* too few voters can write the log to record a failover */
    CONTROLLER_STALL_NO_FENCE,   /* its death could not be proven */
    CONTROLLER_STALL_NO_TARGET,  /* no affected VM could start elsewhere */
    CONTROLLER_STALL_BYSTANDERS, /* a failover would stop VMs that work */
    CONTROLLER_STALL_QUEUED,     /* another host's VMs fail over first */
};

struct controller_stall {
    enum controller_stall_verdict verdict, told; /* `told`: by the last event */
    bool told_known;                             /* an earlier leader's events were looked at */
    uint64_t since_ms;                           /* of the verdict */
};

/* One host, as this leader sees it in this term. */
struct controller_host {
    uint64_t host_id;
    Drover__LeaseRequest *report;   /* its last one, or NULL */
    uint64_t death_proposal;        /* HostDead is out: no lease until its fate is known; 0: none */
    char judged[ID_TEXT_SIZE];      /* the run of its agent that this is about */
    uint64_t judged_proof_index;    /* of the record then */
    uint64_t judge_again_ms;        /* a refused HostDead: not before */
    char incarnation[ID_TEXT_SIZE]; /* of the run of its agent that is up; empty: none */
    uint64_t proof_index;           /* of its last death that this leader has seen */
    uint64_t up_ms;                 /* when this leader first saw that run up: a sign of life */
    uint64_t drained_ms;            /* since when this leader sees it draining; 0: it is not */
    uint64_t stuck_ms;              /* since when the phase of its shutdown has nothing to wait for; 0: it has */
    uint64_t away_ms[POOLS_REPLICATED_MAX]; /* by pool_slot(): since when the host or that pool is away; 0: neither is */
    uint64_t overloaded_ms;         /* since when it is overloaded without relief; 0: it is not */
    char overload[ERROR_TEXT_SIZE]; /* what was measured, while `overloaded_ms` is set */
    uint64_t overload_quiet_ms;     /* that is not reported again before */
    uint64_t off_ms;                /* since when it is shut down while the cluster runs; 0: it is not */
    size_t drain_position;          /* of the next disk whose replica a drain looks at */
    bool suspect;
    bool heard; /* since this leader leads */
    bool unprovable_told;
    struct controller_power power;
    struct controller_stall stall;
};

/* One attempt to give a VM a host, or to move it off a draining one. */
struct controller_try {
    uint64_t vm_id;
    uint64_t proposal_id; /* 0: waits until next_ms */
    uint64_t host_id;     /* that it was offered to last */
    bool move;            /* off a draining host */
    unsigned failures;
    uint32_t round; /* last one that it waited for: each host has failed so often */
    uint64_t next_ms;
    uint64_t waits_ms;                  /* since when no host can take it; 0: one can */
    bool told;                          /* that it waits */
    uint64_t remote_ms, remote_last_ms; /* since when, and when last, its target was a host without a replica */
};

struct controller_plan {
    struct placement_plan vms;
    uint64_t made_ms; /* 0: there is none */
    uint64_t applied_index;
    uint32_t hosts; /* bit i: the host at position i of the state had a lease */
};

/* Why the cluster migrates a VM by itself. */
struct controller_departure {
    Drover__PlacementCause cause;
    uint32_t excluded_hosts;   /* bit i: the host at position i of the state is no target */
    char why[ERROR_TEXT_SIZE]; /* for users: the cause, what was measured, and how to undo or silence it */
};

struct placement_choice;

struct controller {
    struct timing timing;
    uint64_t own_host_id;
    const struct controller_ops *ops;
    void *owner;
    uint64_t last_proposal; /* never the same twice in a process */
    bool elected_told;
    uint32_t level;               /* of the cluster at the last tick; a lower one only makes an event untyped */
    struct lease_grantor grantor; /* its term is 0 when this host does not lead */
    struct controller_host hosts[LIMIT_HOSTS];
    unsigned host_count;
    struct controller_try tries[CONTROLLER_TRIES_MAX];
    unsigned try_count;
    struct controller_plan plan;
    uint64_t affinity_ms;       /* broken affinity rules are not repaired before; 0: one period from now */
    uint64_t grades_ms;         /* grades are not looked at before; 0: one lease from now */
    uint64_t relief_ms;         /* overloaded hosts are not looked for before */
    uint64_t drain_ms;          /* nor the replicas of drained hosts */
    uint64_t heal_ms;           /* disks are not looked at before */
    uint64_t cut_index, cut_ms; /* the oldest cut of a replica move, and when it is undone */
    uint64_t images_ms;         /* nor for images */
    uint64_t backups_ms;        /* nor for backups */
    uint64_t imports_ms;        /* nor for imports */
    uint64_t tasks_ms;          /* nor for tasks */
    struct {
        uint64_t unix_ms, at_ms; /* the last known time of the cluster, and when that was */
        uint64_t event_index;    /* of the newest event then */
    } tasks_clock;
    struct {
        uint64_t step_index, since_ms, next_ms;
    } standby_list; /* the current step of a failover or switchover task: when it was first proposed, and is due again */
    uint64_t drain_check_ms; /* the deadlines of drains are not looked at before */
    struct controller_boot {
        bool down;          /* the whole cluster is shut down */
        uint64_t up_ms;     /* when this leader saw that end; 0: it has not */
        uint64_t booted_ms; /* since when a host that has booted waits for the others; 0: none does */
        uint64_t alone_ms;  /* since when all those others are unreachable; 0: they are not */
        uint64_t look_ms;   /* no proposal before */
    } boot;
    uint64_t updates_ms; /* nor for updates of hosts */
    struct {
        uint64_t step_index, since_ms; /* the phase of the self-test, and when this leader first saw it */
        uint64_t next_ms;              /* no proposal before */
    } selftest;
    uint64_t import_away_id, import_away_ms;   /* a host that an import waits for, and since when; 0: none */
    uint64_t bin_ms;                           /* up to which the bin's time is counted; 0: from now on */
    uint64_t unused_image_id, unused_since_ms; /* that was sent for a disk which nobody made */
    uint64_t level_again_ms;                   /* a new level for the cluster is not proposed before */
};

struct controller_host *controller_host_get(struct controller *controller, uint64_t host_id);
/* Hands a command to raft; returns the proposal's id. */
uint64_t controller_propose(struct controller *controller, const Drover__Command *command);

struct controller_subject {
    uint64_t host_id, vm_id; /* the VM counts, if there is one */
    uint64_t epoch;
    uint64_t age_ms; /* the event happened so long ago */
};
void controller_event(struct controller *controller, enum event_message message, struct controller_subject subject,
                      const struct event_arguments *arguments);
/* Whether people know it: the last such event was followed by none of those that end it (ends with NULL). */
bool controller_is_told(const struct cluster_state *state, const char *kind, struct controller_subject subject,
                        const char *const *ends);

/* controller_death.c: hosts suspect, silent, dead. Returns ms until it wants to look
 * again. */
uint32_t controller_judge(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* Proposes that the host is dead by this proof, which gets its judge here. No other such
 * proposal may be out. */
void controller_call_dead(struct controller *controller, const Drover__HostRecord *record, struct controller_host *host,
                          Drover__Proof *proof);
/* A HostDead's fate; false: the proposal is none of these. */
bool controller_death_done(struct controller *controller, uint64_t proposal_id, int error, uint64_t now_ms);

/* controller_stall.c. Judges the stall in the host's new report, if there is one. */
void controller_stall_judge(struct controller *controller, const struct cluster_state *state,
                            struct controller_host *host, uint64_t now_ms);
/* Whether the host gets no lease because of its stall. */
bool controller_stall_withholds(const struct controller *controller, const struct controller_host *host);
/* The cause of that stall, as a predicate of the host: "cannot write ...". */
void controller_stall_cause(const struct controller_host *host, char *ret_text, size_t size);
/* NULL: this leader knows nothing of the host. */
const struct controller_host *controller_host_find(const struct controller *controller, uint64_t host_id);

/* controller_report.c. The host is about to report its replica as out of date. A VM or task there would outdate the other one. */
bool controller_replica_is_stale(const struct controller *controller, const Drover__ClusterState *record,
                                 const Drover__DiskRecord *disk, uint64_t host_id);

/* controller_power.c: asks fence agents. Returns ms until it wants to look again. */
uint32_t controller_power_look(struct controller *controller, const struct cluster_state *state,
                               const Drover__HostRecord *record, struct controller_host *host, uint64_t now_ms);
/* Whether the host's fence agent stands against an operator's word, given at `asked_ms`, that
 * it is off: 0: not; -EAGAIN: it is being asked; else it says that the host is on. */
int controller_power_objects(struct controller *controller, const Drover__HostRecord *record,
                             struct controller_host *host, uint64_t asked_ms, uint64_t now_ms, struct error *err);
/* controller_remove.c. 0: the others can decide while this host is off; else `err` says who is missing. */
int controller_can_spare(const struct controller *controller, const struct cluster_state *state, uint64_t host_id,
                         uint64_t now_ms, struct error *err);
/* What is known of a host for a judgement. */
struct death_case controller_death_case(const struct controller *controller, const Drover__HostRecord *record,
                                        const struct controller_host *host);

/* controller_assign.c: VMs without a host. Returns ms until it wants to look again. */
uint32_t controller_assign(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
bool controller_assign_done(struct controller *controller, uint64_t proposal_id, int error, uint64_t now_ms);

/* controller_plan.c. The present plan, renewed if it is out of date for this VM. Valid until the next call. */
const struct placement_plan *controller_plan(struct controller *controller, const struct cluster_state *state,
                                             uint64_t vm_id, uint64_t now_ms);
/* For a plan with further VMs: adds what the present plan has, and solves it. */
void controller_plan_add_all(const struct controller *controller, const struct cluster_state *state, uint64_t now_ms,
                             struct placement_plan *plan);
int controller_plan_solve(const struct controller *controller, const struct cluster_state *state, uint64_t now_ms,
                          struct placement_plan *plan);
void controller_plan_explain(const struct controller *controller, const struct cluster_state *state,
                             const Drover__VmRecord *vm, uint64_t now_ms, struct error *err);
/* Whether the planned host can take the VM at this moment. `ret_choice` is for the VM's record. */
bool controller_plan_confirm(const struct controller *controller, const struct cluster_state *state,
                             const Drover__VmRecord *vm, uint64_t host_id, uint64_t now_ms,
                             struct placement_choice *ret_choice);
/* controller_affinity.c. Returns ms until it wants to look again. */
uint32_t controller_affinity(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);

/* Starts and migrations that are proposed and not yet committed. */
unsigned controller_flights(const struct controller *controller);
bool controller_wants_host(const Drover__VmRecord *vm);
struct controller_try *controller_try_find(struct controller *controller, uint64_t vm_id);
/* Also a new one; NULL: there are too many. */
struct controller_try *controller_try_get(struct controller *controller, uint64_t vm_id);

/* Its VMM would lose the guest in a migration (proto/old_vmm.h). */
bool controller_needs_restart(const struct controller *controller, const Drover__VmRecord *vm);
/* Its owner has said that the guest is there, and it is not on its way yet. */
bool controller_may_move(const struct controller *controller, const Drover__VmRecord *vm);
/* controller_evacuate.c. A running VM whose host is being drained, and that is not on its
 * way yet. */
bool controller_must_move(const struct controller *controller, const struct cluster_state *state,
                          const Drover__VmRecord *vm);
/* The same, with the cause. */
bool controller_departure(const struct controller *controller, const struct cluster_state *state,
                          const Drover__VmRecord *vm, struct controller_departure *ret_departure);
/* The one of these that shall begin now; NULL: none. `wait_ms` is lowered to when one that
 * was put off is due. */
const Drover__VmRecord *controller_evacuate_next(struct controller *controller, const struct cluster_state *state,
                                                 uint64_t now_ms, uint32_t *wait_ms);
/* Proposes the migration. False: the VM or the host is not ready for it now. */
bool controller_migrate(struct controller *controller, const struct cluster_state *state, const Drover__VmRecord *vm,
                        uint64_t host_id, const struct controller_departure *departure, uint64_t now_ms);
/* How many are on their way to a host. */
unsigned controller_moves_to(const struct cluster_state *state, uint64_t host_id);
/* About what its move has to send, in bytes; what the guest writes meanwhile included.
 * `status` may be NULL. Pure. */
uint64_t controller_move_cost(const Drover__VmRecord *vm, const Drover__VmStatus *status);

/* controller_grade.c: probations end, and failing hosts take turns. Returns ms until it wants to look again. */
uint32_t controller_grades(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* Whether the VM must leave `owner` for a lost uplink or for the host's grade. */
bool controller_grade_departure(const Drover__ClusterState *view, const Drover__VmRecord *vm,
                                const Drover__HostRecord *owner, struct controller_departure *ret_departure);

/* controller_level.c: all members know more than the cluster uses. Returns ms until it wants
 * to look again. */
uint32_t controller_raise_level(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* controller_drain.c: VMs on their way to a host that is being drained turn back. Returns ms
 * until it wants to look again. */
uint32_t controller_turn_back(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);

/* Moves the replicas off hosts whose drain asks for that. Returns ms until it wants to look again. */
uint32_t controller_drain_replicas(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* Renews the deadlines of drains that progress, and fails the others. `now_unix_ms` 0: not known. */
void controller_drain_deadlines(struct controller *controller, const struct cluster_state *state, uint64_t now_ms,
                                uint64_t now_unix_ms);
/* controller_pending.c: pending migrations begin or end. Returns ms until it wants to look again. */
uint32_t controller_pending(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);

/* controller_disks.c: disks that lack a copy get one. Returns ms until it wants to look again. */
/* Disks that wait for an image's data get a host that fills them. */
uint32_t controller_images(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* controller_bin.c */
uint32_t controller_bin(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* controller_backups.c */
uint32_t controller_backups(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* controller_imports.c */
uint32_t controller_imports(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* controller_selftest.c */
uint32_t controller_selftest(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* controller_updates.c */
uint32_t controller_updates(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
uint32_t controller_heal(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);

/* controller_return.c */

/* The VM runs elsewhere, and the host that it left for a drain has been back for a while. */
bool controller_return_is_due(const struct controller *controller, const struct cluster_state *state,
                              const Drover__VmRecord *vm, uint64_t now_ms);
/* Running VMs go home. Returns ms until it wants to look again. */
uint32_t controller_return(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);

/* controller_report.c: what hosts tell about their VMs. Keeps a copy; tells of VMs that
 * froze or thawed. */
void controller_report(struct controller *controller, struct controller_host *host,
                       const Drover__LeaseRequest *request);

/* controller_boot.c: hosts that stay off after a shutdown. */
void controller_boot(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
/* VMs are down on purpose, so their wait for a host raises no alert. */
bool controller_boot_is_quiet(const struct controller *controller, uint64_t now_ms);
/* A shutdown has just ended, and more hosts are about to get their leases. */
bool controller_boot_delays_starts(const struct controller *controller, const struct cluster_state *state,
                                   uint64_t now_ms);

/* controller_tasks.c: ends the phases of tasks, and proposes their actions. */
uint32_t controller_tasks(struct controller *controller, const struct cluster_state *state, uint64_t now_ms);

#endif
