/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This host's part in what the cluster has with other sites: it keeps drover-standby running, tells it what to do, and brings what that
 * says into the log. On the leader it also takes the steps of decide/standby/standby_plan.h. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_STANDBY_AGENT_STANDBY_H
#define DROVER_NODE_AGENT_AGENT_STANDBY_AGENT_STANDBY_H

#include <stdint.h>

struct agent_repairs;
struct agent_standby;
struct controller;
struct member_context;
struct propose;

int agent_standby_create(const struct member_context *context, struct propose *propose,
                         struct agent_standby **ret_standby);
/* `controller`: NULL unless this host leads. ms until it wants to be called again. */
uint32_t agent_standby_tick(struct agent_standby *standby, const struct controller *controller,
                            struct agent_repairs *repairs);
/* `closed` once, perhaps from inside the call; then free. */
void agent_standby_close(struct agent_standby *standby, void (*closed)(void *owner), void *owner);
void agent_standby_free(struct agent_standby *standby);

#endif
