/* SPDX-License-Identifier: Apache-2.0 */
/* HA as it is in effect: whether a VM would restart if its host failed now, and why not. Pure. */
#ifndef DROVER_NODE_AGENT_STATUS_PROTECTION_H
#define DROVER_NODE_AGENT_STATUS_PROTECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consensus/placement/failover.h"
#include "proto/cluster.pb-c.h"

struct cluster_state;
struct status_view;

#define PROTECTION_REASON_SIZE 320
#define HA_WHY_SIZE            256
#define HA_UNPROVABLE          "fencing is not configured: it has no armed watchdog and no tested fence agent"

struct ha_votes {
    unsigned voters, voters_up;
    bool leads; /* whoever judges knows how things stand now */
};

/* Whether every HA VM would restart after the failure of any one host. */
struct ha_verdict {
    char why[HA_WHY_SIZE];   /* why not, for users; "": it would */
    const char *why_kind;    /* of `why`, for programs: "quorum", "fencing", "placement", or "" */
    char limit[HA_WHY_SIZE]; /* which failure would be too much for which VM; "": none that was tried */
    unsigned losses;         /* so many hosts may fail at once, whichever they are */
};

/* The costly part, which a caller may keep for a moment: the loss of each host is simulated. */
struct protection_forecast {
    struct ha_votes votes;
    struct ha_verdict verdict;
    struct failover_forecast failover;
};

enum protection_state {
    PROTECTION_OFF,     /* HA is disabled for the VM */
    PROTECTION_ENABLED, /* the VM is stopped, or has no host yet: there is nothing to protect */
    PROTECTION_ACTIVE,
    PROTECTION_INACTIVE,
};

struct protection {
    enum protection_state state;
    const char *reason_kind; /* why HA is inactive, or active with a condition, else "": part of the API */
    char reason[PROTECTION_REASON_SIZE];
    const char *remedy; /* a sentence; NULL: none but what `reason` says */
};

struct ha_votes protection_votes(const struct cluster_state *state, const struct status_view *view);
/* Returns 0 or -ENOMEM. */
int protection_forecast(const struct cluster_state *state, const struct status_view *view,
                        struct protection_forecast *ret_forecast);
/* Whether the VM would stay down although its host was fenced. Only then is `ret_protection` set. */
bool protection_is_stranded(const struct cluster_state *state, const struct protection_forecast *forecast,
                            const Drover__VmRecord *vm, struct protection *ret_protection);

void protection_of_vm(const struct cluster_state *state, const struct status_view *view,
                      const struct protection_forecast *forecast, const Drover__VmRecord *vm,
                      struct protection *ret_protection);
/* "off", "enabled", "active" or "inactive". */
const char *protection_state_name(enum protection_state state);
/* Why quorum prevents every failover, in a few words; NULL: it does not. */
const char *protection_quorum_reason(const struct cluster_state *state, const struct protection_forecast *forecast);

/*
 * The time from a host's last lease until its watchdog has fenced it, or else until its fence agent is told to power it
 * off. 0: the host cannot be fenced.
 */
uint32_t protection_fencing_ms(const struct cluster_state *state, const Drover__HostRecord *host);
/* The host runs VMs, and could not be fenced. */
bool protection_lacks_fencing(const struct cluster_state *state, const Drover__HostRecord *host);

#endif
