/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A whole cluster on one virtual clock: libraft's fixture, the real cluster state,
 * controller, host core, lease, keeper policy and timing; models of hosts, clocks,
 * network, VMMs and watchdogs around them. A seed decides everything. One thread.
 *
 * Modelled are:
 * - clocks that drift by up to 0.98 % against each other, mostly at the extremes
 * - a network that loses, doubles and delays messages (up to 3 s), and is cut one way or both
 * - power cuts, reboots, slow disks, stalls of agents and of whole hosts
 * - in some clusters state disks that are full or hang, on one host or on all (sim_stall.c)
 * - agents that crash and replay their log slowly
 * - a watchdog (hardware or softdog) with a clock of its own, and a keeper that stalls between its look at the
 *   clock and its feed
 * - VMMs with the states of control.proto, whose freeze takes time and sometimes hangs on I/O, and which sometimes
 *   hear and answer their agent up to two seconds late
 * - VMs with and without HA, whose kernels sometimes crash
 * - hosts that can't start some of the VMs
 * - in some clusters mounts that deliver writes after a freeze (sim_late.c)
 * - migrations that break at each step, also in post-copy, where they can be resumed
 * - in half of the clusters BMCs that answer late or not at all, die with their host, or belong to another one, and
 *   hosts without a watchdog
 * - users, who take HA from VMs that run, and ask some things twice, of different hosts, under one key
 * - in some clusters restarts, also with changes that cannot start (sim_restart.h)
 * - hosts that are shut down, and told to stay after all
 * - an operator who says that hosts are off, and is sometimes wrong
 * - hosts that have lost their log or its end, and get it anew from the others; at worst the hosts of a majority
 *   one after the other, while users go on
 * - hosts whose state folder is started on another machine, while the first one still runs their VMs
 * - VMs that may not run on every host, and VMs that shall run together or apart
 * - in some clusters hosts with memory for one VM each, and strict admission
 * - in some clusters updates of all hosts, which install, reboot or are reset for a drill, and come back late
 * - in some clusters two or four hosts, which give up their votes when they are shut down (sim_votes.c)
 *
 * After every event it checks who is active and which memory runs. After every command it checks who owns what and
 * why, what is wanted, that nobody quits a VMM whose memory a guest elsewhere still needs, and that memory is
 * called lost by its host only when it is. At the end all faults are healed, and if all hosts that could start a VM
 * are drained, one of them takes VMs again. Within four minutes of virtual time all hosts must be up, all
 * migrations over, no VM in need of memory elsewhere, and each VM exactly where the record has it. Where state
 * disks stall, they then do so once more without other faults: no VM may be down for long while a host could run it,
 * and none may stop when all disks are full.
 *
 * Two simplifications: where voters don't change, a crashed raft server keeps its memory (the fixture offers no other
 * way), only its agent starts from nothing. And a guest's I/O that hangs in the kernel counts as harmful until it is drained or its host
 * is reset.
 */
#ifndef DROVER_TESTS_SIM_SIM_H
#define DROVER_TESTS_SIM_SIM_H

#include <raft.h>
#include <raft/fixture.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "consensus/raft/raft_voters.h"
#include "consensus/state/cluster_state.h"
#include "fencing/keeper_policy.h"
#include "fencing/timing.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/decide/host/host_core.h"
#include "node-agent/decide/cluster/votes.h"
#include "tests/sim/sim_restart.h"

#define SIM_HOSTS_MAX   5
#define SIM_VMS_MAX     6
#define SIM_FIRST       (SIM_HOSTS_MAX + 1) /* in sim.hosts: a host's first machine, see sim_clone.c */
#define SIM_VMMS_MAX    64
#define SIM_PENDING_MAX 256
#define SIM_PPM         4900 /* of a clock: two of them differ by less than 1 % */
#define SIM_NEVER       UINT64_MAX
#define SIM_UNIX_MS     UINT64_C(1700000000000)

struct sim;
struct sim_event;
typedef void (*sim_event_run)(struct sim *sim, struct sim_event *event);

struct sim_event {
    uint64_t at_ms, order;
    sim_event_run run;
    unsigned host;      /* whose time it takes; SIM_HOSTS_MAX: nobody's */
    uint64_t agent_run; /* not 0: for this run of the host's agent only */
    uint64_t boot;      /* not 0: for this boot of the host only */
    uint64_t a, b, c;
    void *data; /* malloc'ed, freed with the event */
    size_t size;
};

#define SIM_USER_REPEATED 100u /* as sim_user_propose()'s `user` */

struct sim_pending {
    uint64_t id; /* 0: free */
    uint64_t proposal_id;
    bool controller;
    uint64_t user; /* of a user's command: its number; else 0 */
};

struct sim_migration {
    Drover__VmMigrationState state;
    char uri[64];
    uint64_t next_epoch; /* as its order said */
    unsigned peer;       /* index of the other VMM in sim.vmms */
    uint64_t peer_life;  /* its life, so that a reused slot is another */
    uint64_t heard_ms;   /* global time of the peer's last word */
    uint64_t attempt;
    bool go_sent;
    uint64_t precopy_until_ms;
    bool target;
    bool postcopy;      /* shall be; then `state` says whether it is */
    bool interrupted;   /* in post-copy: no stream */
    uint64_t link;      /* the number of its stream: a new one after each interruption */
    uint64_t needed_ms; /* target: so long a stream is still needed */
};

enum sim_vmm_state {
    SIM_VMM_STARTING,
    SIM_VMM_INCOMING,
    SIM_VMM_GUEST, /* has the guest: runs unless something holds it */
    SIM_VMM_HANDED_OVER,
    SIM_VMM_STOPPED,
    SIM_VMM_FAILED,
};

struct sim_vmm {
    uint64_t life; /* 0: free slot */
    uint64_t vm_id, epoch;
    unsigned host;
    enum sim_vmm_state state;
    bool ha, paused,
        handover;         /* handover: vCPUs stopped for it, still the source's guest */
    uint64_t deadline_ms; /* local; 0: never had one */
    uint64_t freeze_ms;   /* from the deadline until it confirms, this time */
    uint64_t mem;         /* which memory it holds; 0: none */
    uint64_t
        mem_parent; /* it came by migration out of this one and did not run yet; 0: no */
    bool powered_off, quitting;
    bool wrote_late, fenced;         /* see sim_late.c */
    uint64_t dirty_bytes_per_second; /* 0: not measured */
    uint64_t panicked_unix_ms;       /* 0: never */
    uint64_t told_ms;                /* its last word reaches its agent then */
    uint64_t ordered_ms;             /* its last order reaches it then */
    struct sim_migration move;
};

/* What truly happened to a VM. */
struct sim_vm {
    uint64_t vm_id; /* 0: free */
    uint64_t mem;   /* the memory that ran last */
    bool powered_off;
    Drover__VmWanted wanted; /* last acknowledged */
    bool deleted;
    struct sim_restart restart;
    uint64_t place, placed_ms; /* the host that has it or is to have it, and since when */
    uint64_t ran_ms;        /* when it last ran, while it is watched (sim_stall.c); 0: it is not watched */
    uint64_t excused_epoch; /* went to a target that had been called dead: its source may
                               have forgotten it */
};

enum sim_bmc {
    SIM_BMC_NONE,
    SIM_BMC_ALWAYS,    /* has power of its own */
    SIM_BMC_WITH_HOST, /* dies with its host */
    SIM_BMC_OTHER,     /* is another host's, so no test of it succeeds */
};

/* A host's disk, where voters change (sim_disk.c). */
struct sim_disk {
    struct raft_entry *entries;
    size_t count;
    raft_term term;
    raft_id vote;
    struct sim_write *first; /* under way, in order */
    unsigned delay_ms;
    bool planned;
    bool down; /* its host has crashed, and raft does not know yet */
    struct raft_voters voters;
    int (*load)(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot, raft_index *start_index,
                struct raft_entry *entries[], size_t *n_entries);
    void (*close)(struct raft_io *io, raft_io_close_cb done);
};

struct sim_host {
    unsigned index;
    enum sim_bmc bmc;
    bool no_watchdog;
    unsigned moves;  /* how often its state folder was started on another machine */
    uint64_t off_ms; /* global: when it last lost its power; 0: never */
    uint64_t fenced_ms; /* global: when it was last declared dead; 0: never */
    uint64_t base_ms;
    int ppm, watchdog_ppm;
    bool powered, agent_alive, soft_watchdog;
    bool old; /* its agent is of a release that knows no levels; it is updated at some restart */
    uint64_t boot, agent_run;
    char boot_id[40], incarnation[40], hardware[24];
    uint64_t stalled_until_ms, agent_stalled_until_ms;
    uint64_t stall_began_ms; /* last stall of the whole host */
    uint64_t view_applied;   /* log entries applied by the agent's state */
    uint64_t raft_applied;   /* by raft */
    unsigned disk_ms;        /* its next latency; 0: as it is */
    struct cluster_state *view;
    struct host_core *core;
    struct controller *controller;
    bool replaying; /* the agent's state is still behind what raft had applied at its
                       start */
    uint64_t led_term, ready_term, barrier_term;
    uint64_t turn_ms; /* when its next turn is planned; SIM_NEVER: not */
    uint64_t turn_id;
    struct keeper_policy keeper;
    uint64_t keeper_plan;
    uint64_t fed_ms; /* global; 0: not armed */
    uint64_t fed_order;
    uint64_t keeper_hurt_ms; /* last time that the keeper was stalled (so a reset is no
                                reproach) */
    struct sim_pending pending[SIM_PENDING_MAX];
    struct raft_fsm fsm;
    bool loses_log; /* at its next start */
    bool refills;   /* it has lost its log, and does not have it again */
    struct {      /* the fixture's own */
        int (*start)(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick,
                     raft_io_recv_cb recv);
        int (*send)(struct raft_io *io, struct raft_io_send *request,
                    const struct raft_message *message, raft_io_send_cb done);
        raft_io_recv_cb recv;
        raft_io_tick_cb tick;
    } io;
    struct sim_disk disk;
    struct {
        uint64_t since_ms; /* global; 0: its state disk works */
        uint64_t held_ms;  /* of the first write that is held */
        struct sim_held *held;
        int (*append)(struct raft_io *io, struct raft_io_append *request, const struct raft_entry entries[], unsigned count,
                      raft_io_append_cb done);
    } stall;
    uint64_t leader_heard_ms; /* global */
    struct votes_asked asked;
    uint64_t update_work, update_ms; /* its step of an update, and when that is done */
    uint64_t left_index; /* of its word that it has left; 0: it was up since */
    bool changes_votes;
    struct raft_change change;
    struct raft_transfer transfer;
    struct sim *sim;
};

struct sim_entry {
    uint64_t index;
    void *data;
    size_t size;
    int error; /* how the state judged it */
    uint64_t result_id;
};

enum sim_mutation {
    SIM_MUTATION_NONE,
    SIM_MUTATION_NO_CONFIRM,
    SIM_MUTATION_OLD_YES,
    SIM_MUTATION_SWAPPED_BMC,
    SIM_MUTATION_OLD_STATUS,
    SIM_MUTATION_EARLY_OFF,
    SIM_MUTATION_UNTOLD_WATCHDOG,
    SIM_MUTATION_NO_REQUIRED_INDEX,
    SIM_MUTATION_NO_NEW_LEADER_WAIT,
    SIM_MUTATION_SHORT_GRANT,
    SIM_MUTATION_NO_WATCHDOG_WAIT,
    SIM_MUTATION_KEEPER_FEEDS,
    SIM_MUTATION_LONG_HOLD,
    SIM_MUTATION_DRIFT,
    SIM_MUTATION_SURE_TARGET,
    SIM_MUTATION_UNTOLD_DISKS,
    SIM_MUTATION_NO_FREEZE,
    SIM_MUTATION_NO_LEAD_TIME,
    SIM_MUTATION_NO_DEPENDENCE,
    SIM_MUTATION_NO_FAILURES,
    SIM_MUTATION_EARLY_LEVEL,
    SIM_MUTATION_DEAF_TO_HOSTS,
    SIM_MUTATION_LEFT_EARLY,
    SIM_MUTATION_TWIN_AT_ONCE,
    SIM_MUTATION_OLD_BMC,
    SIM_MUTATION_EARLY_VOTE,
    SIM_MUTATION_LAX_ADMISSION,
    SIM_MUTATION_ANYWHERE,
    SIM_MUTATION_NO_COMPANY,
    SIM_MUTATION_VOTE_FIRST,
    SIM_MUTATION_SAME_TERM,
    SIM_MUTATION_ALL_VOTERS,
    SIM_MUTATION_UNTOLD_STALL,
    SIM_MUTATION_UNTOLD_LATE,
    SIM_MUTATION_COUNT,
};

enum sim_watch {
    SIM_WATCH_NONE,
    SIM_WATCH_BRIEFLY_DOWN, /* no VM is down for long while a host could run it */
    SIM_WATCH_NEVER_DOWN,
};

struct sim {
    uint64_t seed;
    uint64_t random;
    unsigned host_count;
    enum sim_mutation mutation;
    bool trace;
    uint64_t trace_hash, trace_lines;
    uint64_t now_ms;
    struct timing timing, controller_timing, host_timing;
    struct raft_fixture fixture;
    struct sim_host hosts[SIM_FIRST + 1];
    unsigned cloned; /* whose first machine still runs; SIM_HOSTS_MAX: nobody's */
    bool cut[SIM_HOSTS_MAX][SIM_HOSTS_MAX]; /* [from][to] */
    unsigned loss_percent;
    unsigned delay_max_ms;
    uint64_t changed_ms; /* when a host or a link last failed or came back */
    uint64_t led_ms;     /* where voters change: when there last was a leader, or good reason for none */
    struct sim_event **heap;
    size_t heap_count, heap_capacity;
    uint64_t last_order, last_id;
    struct sim_entry *log; /* what was applied, in order: the same on every host */
    size_t log_count, log_capacity;
    struct cluster_state *truth; /* all of the log */
    struct sim_vmm vmms[SIM_VMMS_MAX];
    unsigned vmm_slots; /* of these, the ones that were ever taken */
    struct sim_vm vms[SIM_VMS_MAX];
    struct sim_vm drill_vm; /* the last one that the cluster has made for itself */
    unsigned creating; /* VMs that users asked for, answered or not */
    bool healed;
    enum sim_watch watch;
    bool failed;
    char failure[512];
    /* What a run saw, for its last line. */
    unsigned deaths, resets, freezes, thaws, moves, aborts, restarts, acknowledged,
        postcopies, resumed, lost;
};

/* sim_core.c: random, trace, events, clocks */
uint64_t sim_random(struct sim *sim, uint64_t below);
bool sim_chance(struct sim *sim, unsigned percent);
void sim_trace(struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void sim_fail(struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Plans an event; the caller fills its members. */
struct sim_event *sim_at(struct sim *sim, uint64_t at_ms, sim_event_run run);
struct sim_event *sim_at_host(struct sim *sim, uint64_t at_ms, sim_event_run run,
                              unsigned host);
void sim_event_data(struct sim_event *event, void *data, size_t size);
/* Runs all that is due. */
void sim_run_due(struct sim *sim);
void sim_events_free(struct sim *sim);
uint64_t sim_local_ms(const struct sim *sim, unsigned host);
/* Global ms that pass while the host's clock counts `local_ms`, rounded up. */
uint64_t sim_global_span_ms(const struct sim *sim, unsigned host, uint64_t local_ms);
bool sim_host_stalled(const struct sim *sim, unsigned host);
bool sim_agent_runs(const struct sim *sim, unsigned host);

/* sim_raft.c */
void sim_raft_start(struct sim *sim);
void sim_raft_step(struct sim *sim);
/* A new raft of this host. */
void sim_raft_configure(struct sim *sim, unsigned host);
void sim_raft_sync(struct sim *sim,
                   unsigned host); /* alive or not, as its host and agent are */
void sim_raft_links(struct sim *sim);
/* Local propose at a leader; 0 or DROVER_E*. The end comes by sim_proposal_done(). */
int sim_raft_propose(struct sim *sim, unsigned host, const void *data, size_t size,
                     uint64_t pending_id, unsigned origin, uint64_t origin_run);
void sim_raft_barrier(struct sim *sim, unsigned host);
unsigned sim_raft_leader(struct sim *sim, unsigned host); /* SIM_HOSTS_MAX: none */

/* sim_agent.c */
void sim_agent_start(struct sim *sim, unsigned host);
void sim_agent_stop(struct sim *sim, unsigned host);
void sim_agent_turn(struct sim *sim, unsigned host);
void sim_agent_wake(struct sim *sim, unsigned host, uint64_t at_ms);
void sim_proposal_done(struct sim *sim, unsigned host, uint64_t pending_id, int error,
                       const char *text, uint64_t index, uint64_t result_id);
/* A user's command, by this host's agent. */
void sim_user_propose(struct sim *sim, unsigned host, const Drover__Command *command,
                      uint64_t user);
void sim_leads(struct sim *sim, unsigned host, uint64_t term);

/* sim_vmm.c */
void sim_vmm_start(struct sim *sim, unsigned host, const Drover__VmRecord *vm,
                   uint64_t epoch, bool incoming);
/* The host lacks something that the VM needs, all the time; at least one host has all. */
bool sim_vmm_lacks(const struct sim *sim, unsigned host, uint64_t vm_id);
/* The VM's description keeps it from the host. */
bool sim_vmm_barred(const struct sim *sim, unsigned host, uint64_t vm_id);
/* When the next order reaches it. */
uint64_t sim_vmm_hears_ms(struct sim *sim, unsigned host, uint64_t vm_id, uint64_t epoch);
/* `wanted`: how the VM is wanted, as far as its agent knew when it gave the order. */
void sim_vmm_order(struct sim *sim, unsigned host, uint64_t vm_id, uint64_t epoch,
                   const Drover__ControlRequest *request, Drover__VmWanted wanted);
/* It may execute guest instructions, or have I/O in flight, at this instant. */
bool sim_vmm_active(const struct sim *sim, const struct sim_vmm *vmm);
bool sim_vmm_executes(const struct sim *sim, const struct sim_vmm *vmm);
Drover__VmRunState sim_vmm_run_state(const struct sim *sim, const struct sim_vmm *vmm);
void sim_vmm_send_status(struct sim *sim, struct sim_vmm *vmm);
void sim_vmm_gone(struct sim *sim, struct sim_vmm *vmm, const char *reason);
uint64_t sim_vmm_deadline_ns(const struct sim_vmm *vmm);

/* sim_move.c: the two VMMs of a migration and their stream */
void sim_move_start(struct sim *sim, struct sim_vmm *vmm,
                    const Drover__ControlMigrate *order);
/* A new stream for a source whose post-copy is interrupted. */
bool sim_move_resume(struct sim *sim, struct sim_vmm *vmm);
/* A target whose post-copy is interrupted is told that its source is gone. */
bool sim_move_lost(struct sim *sim, struct sim_vmm *vmm);
bool sim_move_cancel(struct sim *sim, struct sim_vmm *vmm);
void sim_move_end(struct sim *sim, struct sim_vmm *vmm,
                  const char *why); /* its VMM ends */

/* sim_keeper.c */
void sim_keeper_start(struct sim *sim, unsigned host);
void sim_keeper_lease(struct sim *sim, unsigned host, uint64_t deadline_ns);
/* Keeper and watchdog of this host's machine go on as those of SIM_FIRST. */
void sim_keeper_cloned(struct sim *sim, unsigned host);

/* sim_late.c */

/* On this host, the VM's writes can outlast its freeze. */
bool sim_late_mount(const struct sim *sim, unsigned host, uint64_t vm_id);
void sim_late_fenced(struct sim *sim, unsigned host);
void sim_late_check(struct sim *sim, struct sim_vmm *running);
/* Such a VM has waited long enough for the host to be powered off in spite of its watchdog. */
bool sim_late_justifies_off(const struct sim *sim, unsigned host);

/* sim_power.c */
void sim_power_ask(struct sim *sim, unsigned host, uint64_t question_id,
                   const Drover__HostPower *power, enum power_action action);

/* sim_refill.c */

void sim_refill_guard(struct sim_host *host, struct raft *raft);
/* The host, whose agent does not run, has lost its log; false: not just now. */
bool sim_refill(struct sim *sim, unsigned host);
/* Whether it has the log again, as far as its state shows. */
void sim_refill_look(struct sim *sim, unsigned host);

/* sim_disk.c */

void sim_disk_guard(struct sim_host *host, struct raft *raft);
void sim_disk_free(struct sim_disk *disk);
/* The host's power is gone, or its agent: what was being written may be lost. */
void sim_disk_crash(struct sim *sim, unsigned host);
/* Raft starts from what is stored. */
void sim_disk_restart(struct sim *sim, unsigned host);
/* The command with this index is on the host's disk. */
bool sim_disk_has(const struct sim *sim, unsigned host, uint64_t index);

/* sim_stall.c */

/* It is a cluster whose state disks stall. */
bool sim_stalls(const struct sim *sim);
void sim_stall_guard(struct sim_host *host, struct raft *raft);
/* `host` SIM_HOSTS_MAX: all of them. */
void sim_stall_fault(struct sim *sim, unsigned host, uint64_t for_ms);
void sim_stall_end(struct sim *sim, unsigned index);
/* What the host's agent knows of its disk; NULL: nothing is wrong. */
const char *sim_stall_reported(const struct sim_host *host);
/* Begins or ends watching the VMs that run now. */
void sim_stall_watch(struct sim *sim, enum sim_watch watch);
void sim_stall_check(struct sim *sim);

/* sim_votes.c */

/* It is such a cluster. */
bool sim_votes_change(const struct sim *sim);
/* Why this leader does not let the host up; NULL: it does. */
const char *sim_votes_refuse_up(struct sim *sim, unsigned leader, uint64_t host_id);
void sim_votes_turn(struct sim *sim, unsigned host);
void sim_votes_shutdown(struct sim *sim);
/* The host begins to write, which takes so long. */
void sim_votes_fault(struct sim *sim, unsigned host, uint64_t write_ms);
/* The log's last command was decided: this host applies it first. */
void sim_votes_check_decided(struct sim *sim, unsigned by, const Drover__Command *command);
void sim_votes_check(struct sim *sim);
bool sim_votes_settled(struct sim *sim);

/* sim_updates.c */

/* It is such a cluster. */
bool sim_updates(const struct sim *sim);
/* Somebody wants all hosts updated, or (healed) no more of it. */
void sim_updates_begin(struct sim *sim, unsigned host);
bool sim_updates_open(const struct sim *sim);
void sim_updates_turn(struct sim *sim, unsigned host);
/* After a command that the state has taken. */
void sim_updates_follow(struct sim *sim, const Drover__Command *command);

/* sim_clone.c */

/* Somebody starts a copy of the host's state folder on another machine; the first one runs on. */
void sim_clone(struct sim *sim, unsigned host);
void sim_clone_end(struct sim *sim, const char *why);
/* The VMM is on one of the host's machines. */
bool sim_clone_has(const struct sim *sim, unsigned host, const struct sim_vmm *vmm);
/* The machine that the host's BMC belongs to has power. */
bool sim_clone_bmc_powered(const struct sim *sim, unsigned host);

/* sim_world.c */
void sim_power_off(struct sim *sim, unsigned host, const char *why);
void sim_power_on(struct sim *sim, unsigned host);
void sim_fault(struct sim *sim);
void sim_agent_stall(struct sim *sim, unsigned host, uint64_t for_ms);
/* A VMM is killed, or its agent, some ms from now: for the narrow moments of a move. */
void sim_fault_near(struct sim *sim, const struct sim_vmm *vmm);
void sim_user_action(struct sim *sim);
/* A user takes a host back, if all are drained. */
void sim_undrain_one(struct sim *sim);
void sim_user_done(struct sim *sim, uint64_t user, int error, uint64_t index,
                   uint64_t result_id);
void sim_heal(struct sim *sim);
struct sim_vm *sim_vm_find(struct sim *sim, uint64_t vm_id);
/* Some hosts are of an older release. */
bool sim_is_mixed(const struct sim *sim);
/* Which disk a VM writes to. */
uint64_t sim_disk_of(const struct sim *sim, uint64_t vm_id);

/* sim_operator.c: somebody says that a host is off, and may be wrong */
void sim_operator_says(struct sim *sim);

/* sim_place.c */

/* Its hosts have little memory, and it admits only VMs that could be restarted. */
bool sim_is_tight(const struct sim *sim);
uint64_t sim_memory_bytes(const struct sim *sim); /* of each host */
/* A VmAssign that was accepted, before the truth has it; and after each command. */
void sim_check_place(struct sim *sim, const Drover__Command *command);
void sim_follow_places(struct sim *sim);
/* Another host, as the mutation wants it. */
void sim_misplace(const struct sim *sim, Drover__VmAssign *assign);

/* sim_check.c */
void sim_check(struct sim *sim);
/* Applies the log's last command to the truth; looks before and after. */
void sim_check_command(struct sim *sim, const Drover__Command *command);
/* How the command at this index was judged. */
void sim_check_result(const struct sim *sim, uint64_t index, int *ret_error,
                      uint64_t *ret_result_id);
void sim_check_reset(struct sim *sim, unsigned host);
/* A quit order that reaches a VMM: not to one that has the only good memory of a wanted
 * VM. `wanted` as in sim_vmm_order(). */
void sim_check_quit(struct sim *sim, const struct sim_vmm *vmm, Drover__VmWanted wanted);
bool sim_settled(struct sim *sim, char *ret_why, size_t size);

/* One run; returns 0 when nothing was broken. */
int sim_run(struct sim *sim, uint64_t seed, unsigned steps, enum sim_mutation mutation,
            bool trace);

#endif
