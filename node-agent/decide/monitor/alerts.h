/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Alerts for conditions that raise no event by themselves: late backups, expiring certificates, wrong clocks, loss of
 * failover capacity. The leader looks each minute and tells each once, and its end, as events: from these another
 * leader sees what was told. Pure.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_MONITOR_ALERTS_H
#define DROVER_NODE_AGENT_DECIDE_MONITOR_ALERTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "consensus/events/event.h"

struct cluster_state;

#define ALERTS_HA_MS (10 * 60000u) /* a host that is rebooted is no trouble */

/* What the state does not tell. */
struct alerts_facts {
    uint64_t now_ms, now_unix_ms;
    const char *no_ha; /* why a host may not be lost; "": any one may */
    /* By the hosts' places in the state: until when the certificate is good that it serves the page with; 0: for ever, or not known. */
    uint64_t certificate_unix_s[LIMIT_HOSTS];
    bool certificate_renews[LIMIT_HOSTS]; /* by ACME */
    int64_t clock_off_ms[LIMIT_HOSTS];    /* how much their clocks are ahead of the one that counts; 0: not known */
};

/* Since when it is as it was not told yet. Zeroed: nothing was seen. */
struct alerts_memory {
    uint64_t ha_since_ms;
};

struct alerts_event {
    enum event_message message;
    uint64_t host_id;                 /* 0: none */
    struct event_arguments arguments; /* borrowed from the state and the facts */
};

/* The next thing to tell; false: all was told. */
bool alerts_next(struct alerts_memory *memory, const struct cluster_state *state, const struct alerts_facts *facts,
                 struct alerts_event *ret_event);

#endif
