/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/host/agent_reboot.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/child/child_watch.h"
#include "node-agent/peers/propose.h"

/* systemd gives it to its services. */
#define SERVICE_VARIABLE "INVOCATION_ID"
#define REJECTED         "systemctl rejected the request: see 'journalctl -u droverd' on that host"
#define LOOK_MS          100u
#define REPORT_MS        1000u

struct work {
    api_done done;
    void *request;
};

static void finish(void *owner, int result)
{
    struct work *work = owner;
    int error = result > 0 ? -EIO : result;
    work->done(work->request, error, error == 0 ? "" : REJECTED, 0);
    free(work);
}

static int start(uv_loop_t *loop, bool off, child_watch_ended ended, void *owner, struct child_watch **ret_watch)
{
    const char *const arguments[] = {"systemctl", "--no-block", off ? "poweroff" : "reboot", NULL};
    const struct process_command command = {.arguments = arguments,
                                            .fds = {PROCESS_NONE, PROCESS_INHERIT, PROCESS_INHERIT}};
    return child_watch_start(loop, &command, ended, owner, ret_watch);
}

bool agent_reboot_is_possible(void)
{
    return getenv(SERVICE_VARIABLE) != NULL;
}

int agent_reboot(uv_loop_t *loop, bool off, api_done done, void *request, struct error *err)
{
    if (!agent_reboot_is_possible()) {
        return error_set(err, DROVER_EWRONGSTATE, "droverd was started manually on this host: run 'systemctl %s' there",
                         off ? "poweroff" : "reboot");
    }
    struct work *work = calloc(1, sizeof(*work));
    if (work == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    work->done = done;
    work->request = request;
    struct child_watch *watch = NULL;
    int rv = start(loop, off, finish, work, &watch);
    if (rv != 0) {
        free(work);
        return error_set(err, rv, "cannot start systemctl");
    }
    return 0;
}

/* ---- as the end of a task ---- */

static void note_result(void *owner, int result)
{
    struct agent_reboot_task *reboot = owner;
    reboot->watch = NULL;
    reboot->result = result;
}

/* The report is repeated until the task shows it. */
static void ignore_answer(void *owner, const struct propose_answer *answer)
{
    (void)answer;
}

uint32_t agent_reboot_tick(struct agent_reboot_task *reboot, const struct member_context *context,
                           struct propose *propose)
{
    const Drover__HostRecord *self = cluster_state_host(context->state, context->self.host_id);
    const Drover__TaskRecord *task =
        self != NULL ? task_record_find(cluster_state_view(context->state), self->task_id) : NULL;
    /* The incarnation keeps a host that replays its log after the reboot from rebooting again. */
    if (!context->active || task == NULL || !task_record_is_active(task) || task->phase != TASK_PHASE(ACT) ||
        strcmp(self->incarnation, context->self.incarnation) != 0) {
        return UINT32_MAX;
    }
    uint64_t now_ms = clock_now_ms();
    if (reboot->watch == NULL && (reboot->task_id != task->task_id || reboot->action != task->action)) {
        *reboot = (struct agent_reboot_task){.task_id = task->task_id, .action = task->action, .result = -ENOTSUP};
        if (agent_reboot_is_possible()) {
            bool off = task->action == TASK_ACTION(POWER_OFF);
            reboot->result = start(context->loop, off, note_result, reboot, &reboot->watch);
        }
    } else if (reboot->watch == NULL && now_ms >= reboot->report_ms) {
        Drover__TaskAdvance order = DROVER__TASK_ADVANCE__INIT;
        order.task_id = task->task_id;
        order.step_index = task->step_index;
        order.problem = (char *)(uintptr_t)(reboot->result == 0 ? "" : REJECTED); /* only packed from */
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_TASK_ADVANCE;
        command.task_advance = &order;
        reboot->report_ms = now_ms + REPORT_MS;
        (void)propose_command(propose, &command, now_ms, REPORT_MS, ignore_answer, NULL);
    }
    return LOOK_MS;
}

void agent_reboot_done(struct agent_reboot_task *reboot)
{
    if (reboot->watch != NULL) {
        reboot->watch->ended = NULL;
    }
}
