/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A witness in a container (`droverd --container`, what deploy/make-witness-image starts): its settings come from the environment, and it
 * joins the cluster at its first start. Loop thread only.
 */
#ifndef DROVER_NODE_AGENT_WITNESS_CONTAINER_H
#define DROVER_NODE_AGENT_WITNESS_CONTAINER_H

#include <uv.h>

#include "base/err.h"

struct agent;
struct agent_config;
struct log;

struct container { /* private */
    uv_timer_t again;
    const struct log *log;
    struct agent *agent;
    const char *token;
    unsigned tries;
    char said[ERROR_TEXT_SIZE]; /* what is wrong before anybody is asked: told once */
};

/* What droverd's command line would be; `argv` is that behind --container. Free the result, not its words. NULL: `err` says why. */
char **container_arguments(int argc, char **argv, struct error *err);
/* Joins, unless this witness is a member. Borrows all; tries again until it is one. */
void container_start(struct container *container, uv_loop_t *loop, struct agent *agent, const struct log *log);
void container_close(struct container *container);
/* Before the process ends with an error: so long that a container that is always started anew fills no log. Ends with SIGTERM. */
void container_pause(void);
/* `droverd --healthy [RUN-DIR]`: exit status 0 when this host is a member, and knows the cluster's leader. */
int container_healthy(int argc, char **argv);

#endif
