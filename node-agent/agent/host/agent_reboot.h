/* SPDX-License-Identifier: Apache-2.0 */
/* This host reboots, or is switched off, as by `systemctl reboot`: so its VMs move away before (the unit drover-guests). */
#ifndef DROVER_NODE_AGENT_AGENT_HOST_AGENT_REBOOT_H
#define DROVER_NODE_AGENT_AGENT_HOST_AGENT_REBOOT_H

#include <stdbool.h>
#include <uv.h>

#include "node-agent/api/core/api_backend.h"

struct error;
struct member_context;
struct propose;

/* Carries out the action of this host's shutdown task. Embedded; private, and all zeros at first. */
struct agent_reboot_task {
    uint64_t task_id;
    Drover__TaskAction action; /* for which systemctl was started */
    struct child_watch *watch; /* while it runs */
    int result;
    uint64_t report_ms; /* the result is not reported again before */
};

/* Returns ms until it wants to be called again. */
uint32_t agent_reboot_tick(struct agent_reboot_task *reboot, const struct member_context *context,
                           struct propose *propose);
void agent_reboot_done(struct agent_reboot_task *reboot);
bool agent_reboot_is_possible(void);

/* As api_backend's `reboot`. DROVER_EWRONGSTATE: droverd is no service of systemd's here, as when somebody tries a cluster on his desk. */
int agent_reboot(uv_loop_t *loop, bool off, api_done done, void *request, struct error *err);

#endif
