/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the leader decides: leases (granted only after a majority confirmed, in a round
 * that began after the request came, that it knows no later term), who is proven dead,
 * where VMs go. Pure: the world is `ops`, time is an argument (CLOCK_BOOTTIME ms), the
 * replicated state is read-only. Used by droverd and by the simulation alike. One thread.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_LEADER_CONTROLLER_H
#define DROVER_NODE_AGENT_DECIDE_LEADER_CONTROLLER_H

#include <stdbool.h>
#include <stdint.h>

#include "fencing/power.h"
#include "proto/peer.pb-c.h"

struct cluster_state;
struct controller;
struct error;
struct load_watch;
struct relief_advice;
struct timing;

/* Called from inside controller_*(); must not call back into it. All messages are
 * borrowed. */
struct controller_ops {
    /* To raft. Its end comes by controller_proposal_done() with the same id, later. */
    void (*propose)(void *owner, uint64_t proposal_id, const Drover__Command *command);
    void (*send_confirm)(void *owner, uint64_t host_id,
                         const Drover__ConfirmRequest *request);
    void (*send_lease_reply)(void *owner, uint64_t host_id,
                             const Drover__LeaseReply *reply);
    /* The ids of raft's voters now; returns how many. */
    unsigned (*voters)(void *owner, uint64_t *ret_ids, unsigned size);
    /* The host's agent accepts no connection. Unlike a lease, this also covers hosts that have shut down. May be NULL. */
    bool (*is_unreachable)(void *owner, uint64_t host_id);
    /* Worth a log line, not a decision. */
    void (*note)(void *owner, const char *text);
    /* Runs a host's fence agent; its end comes by controller_power_answer() with the same
     * id, later. */
    void (*power)(void *owner, uint64_t question_id, const Drover__HostPower *power,
                  enum power_action action);
    /* Writes 32 random hex digits and a NUL into ID_TEXT_SIZE bytes. Returns 0 or -errno. */
    int (*random_text)(void *owner, char *ret_text);
};

int controller_create(const struct timing *timing, uint64_t own_host_id,
                      const struct controller_ops *ops, void *owner,
                      struct controller **ret_controller);
void controller_free(struct controller *controller);

/* This host leads `term` and has applied a barrier of that term. Everything known from
 * before is forgotten; no host is called dead before a whole lease, its watchdog and the
 * margin have passed from now. */
void controller_lead(struct controller *controller, uint64_t term, uint64_t now_ms);
/* It does not lead any more (or not yet again): nothing is granted or proposed from now
 * on. */
void controller_follow(struct controller *controller);
bool controller_leads(const struct controller *controller);

/* From a host (this one too), its identity checked against its certificate. */
void controller_lease_request(struct controller *controller,
                              const struct cluster_state *state,
                              const Drover__LeaseRequest *request, uint64_t now_ms);
void controller_confirm_reply(struct controller *controller,
                              const struct cluster_state *state,
                              const Drover__ConfirmReply *reply, uint64_t now_ms);
void controller_proposal_done(struct controller *controller, uint64_t proposal_id,
                              int error, uint64_t now_ms);

/* ---- controller_stall.c: hosts that cannot use their lease ---- */

/* The cause and the consequence of a host's stall, in one line; false: it has reported none. */
bool controller_stall_describe(const struct controller *controller, const Drover__HostRecord *record, char *ret_text,
                               size_t size);
/* Whether this host's own VMs should fail over. A leader does not judge itself, so another host has to lead. */
bool controller_stall_needs_successor(const struct controller *controller);

/* ---- controller_relief.c: overloaded hosts ---- */

/* What relief would do now, whatever the mode. Returns 0 or -ENOMEM. */
int controller_relief_advise(const struct controller *controller, const struct cluster_state *state,
                             const struct load_watch *watch, uint64_t now_ms, struct relief_advice *ret_advice);
/* Why the cluster does not follow that advice now, for users; NULL: it does. */
const char *controller_relief_hold(const Drover__ClusterState *record);
/* The measurement of an overload that no migration ends, and why none does; NULL: the host has no such overload. */
const char *controller_relief_overload(const struct controller *controller, uint64_t host_id);
/* Begins the next migration of that advice, and reports overload that remains. Returns ms until its next turn. */
uint32_t controller_relieve(struct controller *controller, const struct cluster_state *state,
                            const struct load_watch *watch, uint64_t now_ms);

/* ---- controller_power.c: hosts' fence agents ---- */

void controller_power_answer(struct controller *controller,
                             const struct cluster_state *state,
                             const struct power_answer *answer,
                             uint64_t now_ms);
/* Begins to switch a host off, for a proof of its death. Both: DROVER_ENOTLEADER if another leader shall try, or this one
 * soon again. */
int controller_power_fence(struct controller *controller,
                           const struct cluster_state *state, uint64_t host_id,
                           uint64_t now_ms, struct error *err);
/* Begins to find out whose power its agent switches: by the machine's GUID, or (`cycle`) by
 * switching the drained host off and on again. */
int controller_power_test(struct controller *controller,
                          const struct cluster_state *state, uint64_t host_id, bool cycle,
                          uint64_t now_ms, struct error *err);
/* Whether one of these is under way, and what is to be told of it, or of its end. */
bool controller_power_busy(const struct controller *controller, uint64_t host_id,
                           const char **ret_text);

/* Before a host's HostUp is proposed: why it must not be, for now; NULL: it may. */
const char *controller_refuse_up(const struct controller *controller,
                                 const struct cluster_state *state,
                                 const Drover__HostUp *up, uint64_t now_ms);
/* After each applied command, and at the latest when the last call said so. Returns ms
 * until it wants to be called again. */
uint32_t controller_tick(struct controller *controller, const struct cluster_state *state,
                         uint64_t now_ms);

/* An operator says that a host is off. */
struct controller_statement {
    uint64_t host_id;
    uint64_t asked_ms;  /* when it was first said here */
    const char *detail; /* who says so, and when; for people */
};

/*
 * 0: that host's death is proposed, and the state will show it. -EAGAIN: it can't be judged
 * yet, ask again after `ret_wait_ms` with the same statement. Else it is refused: the host
 * was heard of since. `err` says why in both cases.
 */
int controller_operator_off(struct controller *controller,
                            const struct cluster_state *state,
                            const struct controller_statement *statement, uint64_t now_ms,
                            uint32_t *ret_wait_ms, struct error *err);

struct controller_removal {
    uint64_t host_id;
    uint64_t asked_ms; /* when it was asked for: only who was heard of since is there */
};

/* 0: the hosts that are left without it can decide. -EAGAIN: not known yet, ask again soon. DROVER_EWRONGSTATE: they would
 * be no majority; `err` says who is missing, and what to do. */
int controller_may_remove(const struct controller *controller, const struct cluster_state *state,
                          const struct controller_removal *removal, uint64_t now_ms, struct error *err);

/* For `list` and `show`: last report of a VM by a host (NULL: none), who reported it, and
 * when. */
const Drover__VmStatus *controller_observed(const struct controller *controller,
                                            uint64_t vm_id, uint64_t *ret_host_id,
                                            uint64_t *ret_at_ms);
/* What a host last said of its copy of a disk, and of what it keeps disks on; NULL: nothing. */
const Drover__DiskStatus *controller_disk_observed(const struct controller *controller,
                                                   uint64_t disk_id, uint64_t host_id);
const Drover__PoolStatus *controller_pool_observed(const struct controller *controller,
                                                   uint64_t host_id);
/* What time it is for the cluster (cluster_clock.h); 0: too few hosts have told their clocks. And by how much a host's clock differs from that. */
uint64_t controller_clock(const struct controller *controller, const struct cluster_state *state, uint64_t now_ms);
int64_t controller_clock_off_ms(const struct controller *controller, const struct cluster_state *state,
                                uint64_t host_id, uint64_t now_ms);
/* A host's lease is current as far as the leader knows: it may be given VMs. */
bool controller_host_usable(const struct controller *controller, uint64_t host_id,
                            uint64_t now_ms);
/* It has been silent for less than a lease, as far as this leader can know: a new one has heard of nobody. */
bool controller_host_expected(const struct controller *controller, uint64_t host_id, uint64_t now_ms);
/* ms since the host was heard of in this term; UINT64_MAX: not yet. */
uint64_t controller_host_silent_ms(const struct controller *controller, uint64_t host_id,
                                   uint64_t now_ms);
/* ms since the host's last lease, or since this leader could first have given it one: its fencing counts from then. */
uint64_t controller_host_unleased_ms(const struct controller *controller, uint64_t host_id, uint64_t now_ms);

#endif
