/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What exists only while this host is in a cluster: made in one written order, started in
 * another, and unmade as a whole.
 */
#ifndef DROVER_NODE_AGENT_AGENT_CORE_AGENT_MEMBER_H
#define DROVER_NODE_AGENT_AGENT_CORE_AGENT_MEMBER_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/run.pb-c.h"

struct agent_acme;
struct agent_audit;
struct agent_config;
struct agent_metrics;
struct agent_history;
struct agent_host;
struct agent_leader;
struct agent_links;
struct agent_member;
struct agent_directory;
struct agent_notify;
struct agent_syslog;
struct agent_voters;
struct agent_snapshot_schedule;
struct agent_balance;
struct agent_standby;
struct agent_peers;
struct agent_raft;
struct agent_reads;
struct agent_turn;
struct agent_watchdog;
struct agent_web;
struct api;
struct error;
struct log;
struct member_context;
struct propose;
struct state_dir;

/* All borrowed for the member's life. */
struct agent_member_config {
    uv_loop_t *loop;
    const struct log *log;
    const struct agent_config *config;
    struct agent_turn *turn;
    struct api *api; /* for requests that another host forwards */
    const struct state_dir *dir;
    const Drover__HostIdentity *identity;
    const char *boot_id;
    struct agent_watchdog *watchdog;
    struct agent_web *web;
    /* It can't go on: to be stopped, but not from inside this call. */
    void (*failed)(void *owner, const char *text);
    void (*outdated)(void *owner, uint64_t generation); /* as member_context.h */
    /* What keeps it from working for now, and goes away by itself; "": nothing. */
    void (*hindered)(void *owner, const char *text);
    void *owner;
};

/* For those who use one part: each has a header of its own. */
struct agent_member_parts {
    const struct member_context *context;
    struct agent_raft *raft;
    struct agent_peers *peers;
    struct agent_leader *leader;
    struct agent_voters *voters;
    struct agent_host *host;
    struct agent_links *links;
    struct agent_metrics *figures;
    struct agent_history *history;
    struct agent_audit *audit;
    struct agent_notify *notify;
    struct agent_syslog *syslog;
    struct agent_directory *directory;
    struct agent_acme *acme;
    struct agent_snapshot_schedule *snapshot_times;
    struct agent_balance *balance;
    struct agent_standby *standby;
    struct agent_mtu *packets;
    struct agent_ups *ups;
    struct agent_reads *reads;
    struct propose *propose;
    const struct agent_quorum *quorum;
};

int agent_member_create(const struct agent_member_config *config, struct agent_member **ret_member, struct error *err);
/* `bootstrap`: as the first host of a new cluster. When it fails, what was started ends
 * with agent_member_stop(). */
int agent_member_start(struct agent_member *member, bool bootstrap, struct error *err);
/* The VMMs and the keeper live on. `stopped` once, perhaps from inside the call, then
 * free. */
void agent_member_stop(struct agent_member *member, void (*stopped)(void *owner), void *owner);
void agent_member_free(struct agent_member *member);

/* Between start and stop: all decisions look. ms until it wants to be called again. */
uint32_t agent_member_tick(struct agent_member *member);
/* From now on this host only ends its VMMs. */
void agent_member_leave(struct agent_member *member);
/* This host has left its cluster, or was removed from it, and may forget it: no VMM is left. */
bool agent_member_removed(const struct agent_member *member);
const struct agent_member_parts *agent_member_parts(const struct agent_member *member);

#endif
