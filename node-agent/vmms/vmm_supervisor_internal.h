/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the VMM supervisor share. */
#ifndef DROVER_NODE_AGENT_VMM_SUPERVISOR_INTERNAL_H
#define DROVER_NODE_AGENT_VMM_SUPERVISOR_INTERNAL_H

#include "base/err.h"
#include "base/limits.h"
#include "node-agent/guests/guest_agent.h"
#include "node-agent/vmms/port_guard.h"
#include "node-agent/vmms/tap.h"
#include "node-agent/vmms/vmm_cgroup.h"
#include "node-agent/vmms/vmm_folder.h"
#include "node-agent/vmms/vmm_supervisor.h"

/*
 * The life of one VMM, as the supervisor sees it:
 *
 *      start, or found ---> STARTING ---> RUNNING ---+
 *            |                  |                    +--> ENDING ---> closed, freed
 *            +------------------+--------------------+     (waits until the lock is free)
 */
enum vmm_state {
    VMM_STATE_STARTING, /* no word from it yet */
    VMM_STATE_RUNNING,
    VMM_STATE_ENDING, /* its process has ended, or never began: gone() when its lock is
                         free */
    VMM_STATE_CLOSING,
};

#define GUEST_SYSTEM_SIZE 128 /* what is told of its name */

/* One VMM. Freed when all of `handles` have been closed. */
struct vmm {
    struct vmm_supervisor *supervisor;
    struct vmm *next;
    uint64_t vm_id, epoch;
    unsigned state; /* enum vmm_state */
    bool container; /* its program is drover-container, and its taps are veth pairs */
    bool found;     /* by the scan: not our child, perhaps */
    bool
        repeat; /* somebody asked to start it again: its status is to be told once more */
    char name[LIMIT_NAME_SIZE]; /* of its VM at its launch */
    struct vmm_cgroup cgroup;   /* from its first status on */
    int pid;
    int pidfd; /* -1: not known */
    int unleased_fd; /* of vmm_folder_promise_unleased(); negative: none */
    bool launching;  /* its launch is queued or running */
    bool polling;
    uv_poll_t poll; /* of pidfd */
    uv_timer_t timer;
    unsigned handles; /* open: poll, timer, client, launch */
    struct vmm_client *client;
    uint64_t kill_at_ms; /* of a start that says nothing, or a quit that does not end; 0:
                            none */
    const char *kill_why;
    bool quits;          /* was told to */
    int64_t progress_ns; /* what vmm_folder_progress() said last */
    uint64_t killed_ms; /* when it got its first SIGKILL; 0: never */
    bool refreshes; /* vmm_supervisor_refresh() awaits a status */
    Drover__VmStatus *status; /* last one; NULL: none */
    unsigned tap_count;
    char taps[LIMIT_VM_NICS][TAP_NAME_SIZE];
    bool open_taps[LIMIT_VM_NICS]; /* that reach the ports of the cluster's own traffic */
    unsigned ports_round;          /* that its taps have the rules of */
    bool unfiltered_taps[LIMIT_VM_NICS]; /* the last attach failed, which was logged */
    int late_fds[LIMIT_VM_NICS];   /* of late_frames_start(), while the guest leaves */
    unsigned late_count;
    struct guest_agent_call *system_call, *shutdown_call, *asked_call; /* under way; NULL: none */
    guest_agent_answered asked_answered; /* of asked_call: somebody else's */
    void *asked_owner;
    uint64_t system_again_ms; /* the guest's agent is not asked again before */
    bool agent_answers;
    char guest_system[GUEST_SYSTEM_SIZE];
    uint32_t disk_driver_build; /* as in VmStatus */
    char reason[VMM_FOLDER_REASON_SIZE];
    char ended[64]; /* how the process ended */
    bool killed;    /* by a signal */
    bool powered_off;
};

/* An order to a VMM that there is not: told of at the next loop turn. */
struct vmm_lost_order {
    struct vmm_lost_order *next;
    uint64_t vm_id, epoch;
};

struct vmm_supervisor {
    uv_loop_t *loop;
    const struct vmm_supervisor_ops *ops;
    void *owner;
    char run_directory[VMM_FOLDER_PATH_SIZE];
    char vmm_program[LIMIT_PATH_SIZE];
    char container_program[LIMIT_PATH_SIZE];
    char default_bridge[TAP_NAME_SIZE];
    char incoming[LIMIT_ADDRESS_SIZE + 16];
    char incoming_rdma[LIMIT_ADDRESS_SIZE + 16];
    uint64_t poisoned_exits;
    uint32_t start_silence_ms;
    bool rdma; /* VMMs are started so that moves may go over it */
    bool no_invariant_tsc;
    uint32_t migration_patience_ms;
    struct port_rules ports; /* what guests may not connect to */
    unsigned ports_round;    /* counts their changes; 0: there are none yet */
    int ports_fd;            /* their program; negative: why there is none */
    uint64_t ports_retry_ms; /* after a failed load or attach; 0: none */
    int lock_fd; /* one droverd per run directory */
    struct vmm *vmms;
    struct vmm_launch *launches; /* the first one runs in a worker thread, and the others wait */
    uv_timer_t timer; /* for what must be told later */
    struct vmm_lost_order *lost_orders;
    bool scanning;
    unsigned scan_waits; /* found VMMs that have not said a word yet */
    void (*closed)(void *owner);
    void *closed_owner;
    unsigned handles; /* open: timer, and one per VMM */
};

/* vmm_supervisor.c */
struct vmm *vmm_supervisor_find(const struct vmm_supervisor *supervisor, uint64_t vm_id,
                                uint64_t epoch);
void vmm_supervisor_scan_step(struct vmm_supervisor *supervisor);
/* One of the supervisor's handles is closed. */
void vmm_supervisor_unref(struct vmm_supervisor *supervisor);

/* vmm_supervisor_vmm.c, vmm_supervisor_launch.c: one VMM. Never NULL: without memory,
 * droverd ends (its VMMs run on). */
struct vmm *vmm_new(struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch);
/* Taps, process, client; what fails comes by gone() later. */
void vmm_launch(struct vmm *vmm, const Drover__VmRecord *record, bool incoming);
/* What the next droverd must know of it. */
int vmm_save_record(struct vmm *vmm, const Drover__VmRecord *vm);
/* `index`: in vmm->taps. */
int vmm_make_tap(struct vmm *vmm, unsigned index, const Drover__NicSpec *nic, struct error *err);
/* One that was found in its folder; alive or not. */
void vmm_adopt(struct vmm *vmm, bool alive);
/* One of its handles is closed. */
void vmm_unref(struct vmm *vmm);
/* Withdraws the promise that it has no lease. */
void vmm_expect_lease(struct vmm *vmm);
void vmm_kill_in(struct vmm *vmm, unsigned wait_ms, const char *why);
/* Sets the timer for whatever is next. */
void vmm_arm(struct vmm *vmm);
/* Its process has ended, or never began. */
void vmm_ended(struct vmm *vmm);
/* Watches its pidfd; 0 or a negative error of libuv's. */
int vmm_watch(struct vmm *vmm);
/* Connects to its control socket, and kills it if it never says a word. */
int vmm_start_client(struct vmm *vmm);
/* Changes its cgroup, and reports its status again. */
void vmm_limit_cpu(struct vmm *vmm, const Drover__CpuLimits *limits);
/* Lets go of it without a word. */
void vmm_close(struct vmm *vmm);

/* vmm_supervisor_ports.c. Before the guest can send by this tap. */
void vmm_guard_tap(struct vmm *vmm, unsigned index);
void vmm_late_frames_set(struct vmm *vmm, bool is_wanted);

/* vmm_supervisor_guest.c: the agent inside the guest. Adds to a new status what is known of it, and asks it. */
void vmm_guest_status(struct vmm *vmm, Drover__VmStatus *status);
/* The guest is told to shut down: one without ACPI hears it so. */
void vmm_guest_shutdown(struct vmm *vmm);
void vmm_guest_drop(struct vmm *vmm);

#endif
