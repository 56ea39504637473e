/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The drover-vmm processes of one host: starts them so that they outlive droverd, finds
 * them again after its restart, carries orders to them and their reports back, and knows
 * for certain when one is gone.
 *
 * Each has a folder RUN/vms/<vm_id>.<epoch>/ with control.sock, serial.sock, vmm.log,
 * record (VmmRecord) and lock, an flock that the VMM's process inherits: the lock is free
 * if and only if no process of it is left. They run in a session of their own; droverd's
 * systemd unit needs KillMode=process and OOMPolicy=continue. Loop thread only.
 */
#ifndef DROVER_NODE_AGENT_VMM_SUPERVISOR_H
#define DROVER_NODE_AGENT_VMM_SUPERVISOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "node-agent/guests/guest_agent.h"
#include "proto/control.pb-c.h"

struct error;
struct port_rules;
struct unix_files;
struct vmm_command;
struct vmm_supervisor;

/* All from the loop, never from inside vmm_supervisor_*(). Messages are borrowed. Fit
 * host_core's calls of like names. */
struct vmm_supervisor_ops {
    /* First word of a VMM (started or found), each change, each answer to an order. */
    void (*status)(void *owner, const Drover__VmStatus *status);
    /* No process of this VMM is left; its folder, sockets and taps are gone. `reason`:
     * one line for people (its last words, if it died). Also called when it could not be
     * started at all. Exactly once per start or found VMM. */
    void (*gone)(void *owner, uint64_t vm_id, uint64_t epoch, const char *reason,
                 bool guest_powered_off);
    /* An order did not reach the VMM, was refused by it, or was not answered in time
     * (then it may have been done). */
    void (*order_failed)(void *owner, uint64_t vm_id, uint64_t epoch, int error,
                         const char *text);
    /* Every VMM that ran before vmm_supervisor_scan() has had its first status(), or its
     * gone(). */
    void (*scan_done)(void *owner);
    /* Worth a log line. */
    void (*note)(void *owner, const char *text);
};

struct vmm_supervisor_config {
    uv_loop_t *loop;
    const char *run_directory; /* "/run/drover"; made if missing, 0700 below it */
    const char
        *vmm_program; /* path of drover-vmm; NULL: beside this program, then in PATH */
    const char *default_bridge; /* for NICs that name none; may be NULL */
    const char *incoming;       /* where guests come in: --incoming of VMMs that wait */
    uint32_t migration_patience_ms; /* 0: the VMM's own default */
    uint32_t start_silence_ms; /* a VMM that starts, and shows nothing for so long, is killed; 0: 30 s */
    const struct vmm_supervisor_ops *ops;
    void *owner;
};

/* Copies the config (but for `ops`). */
int vmm_supervisor_create(const struct vmm_supervisor_config *config,
                          struct vmm_supervisor **ret_supervisor, struct error *err);
/* Lets go of all VMMs, which run on; `closed` once, later, then free. No other callback
 * after this call. */
void vmm_supervisor_close(struct vmm_supervisor *supervisor, void (*closed)(void *owner),
                          void *owner);
void vmm_supervisor_free(struct vmm_supervisor *supervisor);

/* Once, before anything is started: finds what runs, clears away what is dead (folders,
 * taps). Ends with scan_done(). */
int vmm_supervisor_scan(struct vmm_supervisor *supervisor, struct error *err);

/* Of VMMs that are started from now on: whether moves may go over RDMA, which nobody encrypts. */
void vmm_supervisor_allow_rdma(struct vmm_supervisor *supervisor, bool allow);
/* Also of those: whether guests may take the processor's time stamp counter for a clock. At first they may. */
void vmm_supervisor_allow_invariant_tsc(struct vmm_supervisor *supervisor, bool allow);
/* What guests may not connect to, but for network cards with `cluster_ports`: of VMMs that are started from now on, and of those that
 * are there within some calls. True: call again soon. Cheap if nothing has changed. */
bool vmm_supervisor_guard_ports(struct vmm_supervisor *supervisor, const struct port_rules *rules, uint64_t now_ms);
/* The time until that call would repeat a failed load or attach; UINT32_MAX: none has failed. */
uint32_t vmm_supervisor_ports_retry_ms(const struct vmm_supervisor *supervisor, uint64_t now_ms);
/* Runs late_frames.h for exactly those VMMs whose guest is migrating away, or has left. */
void vmm_supervisor_rescue_frames(struct vmm_supervisor *supervisor,
                                  bool (*is_leaving)(const void *context, uint64_t vm_id, uint64_t epoch),
                                  const void *context);
/* For `incoming`, it waits for a guest at the config's `incoming`; where exactly is told by its
 * status. All failures come by gone(). A VMM that is there already is not started again:
 * its status is reported. Borrows `vm`. */
void vmm_supervisor_start(struct vmm_supervisor *supervisor, const Drover__VmRecord *vm,
                          uint64_t epoch, bool incoming);
/* Borrows `request`; vm_id, epoch and request_id are filled in by the supervisor. A
 * process that does not end after a quit order is killed. */
void vmm_supervisor_order(struct vmm_supervisor *supervisor, uint64_t vm_id,
                          uint64_t epoch, const Drover__ControlRequest *request);
/* The same with files that go with it (vmm_client.h), which are closed here. */
void vmm_supervisor_order_with(struct vmm_supervisor *supervisor, uint64_t vm_id,
                               uint64_t epoch, const Drover__ControlRequest *request,
                               struct unix_files *files);

/* The path of drover-vmm that it starts. */
const char *vmm_supervisor_program(const struct vmm_supervisor *supervisor);
/* "IP:0", where they take RDMA from now on, if that is allowed. */
void vmm_supervisor_take_rdma(struct vmm_supervisor *supervisor, const char *address);
/* How many VMMs there are (started, running, or not yet certainly gone). */
size_t vmm_supervisor_count(const struct vmm_supervisor *supervisor);
/* Last status that was reported; NULL: none yet, or no such VMM. Valid until the next
 * loop turn. */
const Drover__VmStatus *vmm_supervisor_status(const struct vmm_supervisor *supervisor,
                                              uint64_t vm_id, uint64_t epoch);
/* How many VMMs have died of an uncorrectable memory error. */
uint64_t vmm_supervisor_poisoned_exits(const struct vmm_supervisor *supervisor);
/* `drover-vmm control` that gives a VM a disk (vmm_command.h); DROVER_ENOTFOUND. */
int vmm_supervisor_disk_command(const struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch,
                                const Drover__DiskSpec *disk, unsigned followers, struct vmm_command *ret_command);
int vmm_supervisor_check_command(const struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch,
                                 const Drover__DiskSpec *disk, struct vmm_command *ret_command);
/* The same for a network card, whose tap it makes.
 * DROVER_EBADINPUT: this host cannot create the tap. */
int vmm_supervisor_nic_command(struct vmm_supervisor *supervisor, const Drover__VmRecord *vm, const Drover__NicSpec *nic,
                               struct vmm_command *ret_command, struct error *err);
/* Path of the serial port's unix socket; DROVER_ENOTFOUND or DROVER_ELIMIT. */
int vmm_supervisor_serial_path(const struct vmm_supervisor *supervisor, uint64_t vm_id,
                               uint64_t epoch, char *ret_path, size_t size);
/*
 * Asks the agent inside a guest, one question at a time: guest_agent_ask(), which says the rest; the path is filled in
 * here. DROVER_ENOTFOUND: no such VMM; DROVER_EWRONGSTATE: no agent listens; DROVER_EINUSE: it is being asked.
 */
int vmm_supervisor_ask_guest(struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch,
                             const struct guest_agent_question *question, guest_agent_answered answered, void *owner);
/* Path of the socket of the guest's agent, for node-agent/guests/; DROVER_EWRONGSTATE: none listens in the guest. */
int vmm_supervisor_agent_path(const struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch,
                              char *ret_path, size_t size);/* Asks a running VMM for its status, unless the last such request is unanswered. */
void vmm_supervisor_refresh(struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch);
/*
 * If the VMM has been killed and still hangs in I/O, it counts as gone, also for the watchdog daemon and the next droverd.
 * Only for a VMM whose pending writes are fenced before its VM runs again.
 */
void vmm_supervisor_disown(struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch);

#endif
