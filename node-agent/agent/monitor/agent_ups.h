/* SPDX-License-Identifier: Apache-2.0 */
/* Reads this host's UPSes with upsc, and carries out what ups_watch.h decides. It starts nothing without a UPS. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_MONITOR_AGENT_UPS_H
#define DROVER_NODE_AGENT_AGENT_MONITOR_AGENT_UPS_H

#include <stdint.h>

struct agent_host;
struct agent_raft;
struct agent_ups;
struct member_context;
struct propose;
struct upsc_result;

struct agent_ups_config {
    const struct member_context *context;
    const struct agent_raft *raft;
    struct agent_host *host;
    struct propose *propose;
};

int agent_ups_create(const struct agent_ups_config *config, struct agent_ups **ret_ups);
void agent_ups_start(struct agent_ups *ups);
void agent_ups_close(struct agent_ups *ups, void (*closed)(void *owner), void *owner);
void agent_ups_free(struct agent_ups *ups);

/* Reads a UPS once, before it is added. `result` is borrowed until `done`. -EBUSY: another one is being read. */
int agent_ups_probe(struct agent_ups *ups, const char *address, struct upsc_result *result, void (*done)(void *request),
                    void *request);

#endif
