/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/update/agent_update_check.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/update/update.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/update/agent_updates.h"
#include "node-agent/child/child_run.h"
#include "node-agent/peers/propose.h"

#define FIRST_MS     120000u /* after the agent's start, when VMs have started */
#define EVERY_MS     3600000u
#define LIMIT_MS     1500000u /* apt may wait for another apt */
#define LOOK_MS      10000u
#define PACKAGE_SIZE 128u

/* `report` points into the other members. */
struct result {
    Drover__HostUpdates report;
    char names[UPDATE_PENDING_NAMES_MAX][PACKAGE_SIZE];
    char *packages[UPDATE_PENDING_NAMES_MAX];
    char reboot[ERROR_TEXT_SIZE], problem[ERROR_TEXT_SIZE];
};

struct agent_update_check {
    const struct member_context *context;
    struct propose *propose;
    struct child_run *run; /* NULL: none */
    struct result result;
    bool unsent, sending;
    uint64_t due_ms; /* 0: not planned yet */
    uint64_t send_ms;
    uint64_t seen_index; /* of this host's last step in a rolling update that a check has followed */
    void (*closed)(void *owner);
    void *closed_owner;
};

static const Drover__HostRecord *self_of(const struct agent_update_check *check)
{
    return cluster_state_host(check->context->state, check->context->self.host_id);
}

/* ---- the check ---- */

static void read_line(struct result *result, const char *word, const char *text)
{
    Drover__HostUpdates *report = &result->report;
    if (strcmp(word, "checked") == 0) {
        report->checked_unix_ms = strtoull(text, NULL, 10) * MS_PER_S;
    } else if (strcmp(word, "count") == 0) {
        report->package_count = (uint32_t)strtoul(text, NULL, 10);
    } else if (strcmp(word, "security") == 0) {
        report->security_count = (uint32_t)strtoul(text, NULL, 10);
    } else if (strcmp(word, "reboot") == 0) {
        text_for_people(text, result->reboot, sizeof(result->reboot));
    } else if (strcmp(word, "problem") == 0) {
        text_for_people(text, result->problem, sizeof(result->problem));
    } else if (strcmp(word, "package") == 0 && report->n_packages < UPDATE_PENDING_NAMES_MAX) {
        text_for_people(text, result->names[report->n_packages], PACKAGE_SIZE);
        result->packages[report->n_packages] = result->names[report->n_packages];
        report->n_packages++;
    }
}

static void read_result(struct result *result, const struct child_run_end *end)
{
    *result = (struct result){.report = DROVER__HOST_UPDATES__INIT};
    result->report.packages = result->packages;
    result->report.reboot = result->reboot;
    result->report.problem = result->problem;
    if (end->error != 0 || end->status != 0) {
        child_run_explain(end, "drover-update", result->problem);
        return;
    }
    char *rest = end->output;
    for (char *text = strsep(&rest, "\n"); text != NULL; text = strsep(&rest, "\n")) {
        const char *word = strsep(&text, " ");
        if (text != NULL) {
            read_line(result, word, text);
        }
    }
}

static bool is_news(const Drover__HostUpdates *report, const Drover__HostRecord *self)
{
    static const Drover__HostUpdates none = DROVER__HOST_UPDATES__INIT;
    const Drover__HostUpdates *known = self != NULL && self->updates != NULL ? self->updates : &none;
    return report->checked_unix_ms != known->checked_unix_ms || report->package_count != known->package_count ||
           report->security_count != known->security_count || strcmp(report->reboot, known->reboot) != 0 ||
           strcmp(report->problem, known->problem) != 0;
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct agent_update_check *check = owner;
    check->run = NULL;
    if (check->closed != NULL) {
        check->closed(check->closed_owner);
        return;
    }
    if (end->error != -ENOENT) { /* a witness in a container has no drover-update */
        read_result(&check->result, end);
        const Drover__HostRecord *self = self_of(check);
        if (check->result.report.checked_unix_ms == 0 && self != NULL && self->updates != NULL) {
            check->result.report.checked_unix_ms = self->updates->checked_unix_ms; /* one failure is no alert */
        }
        check->unsent = is_news(&check->result.report, self);
    }
    agent_turn_wake(check->context->turn);
}

static void start(struct agent_update_check *check)
{
    static const struct child_run_ops ops = {.done = on_done};
    char program[LIMIT_PATH_SIZE];
    const char *const words[] = {agent_updates_program(check->context, program), "pending", NULL};
    const struct child_run_order order = {.arguments = words, .limit_ms = LIMIT_MS, .whole_group = true};
    (void)child_run_start(check->context->loop, &order, &ops, check, &check->run); /* else in an hour */
}

/* ---- the report ---- */

static void on_sent(void *owner, const struct propose_answer *answer)
{
    struct agent_update_check *check = owner;
    check->sending = false;
    check->unsent = answer->error != 0;
}

static void send_report(struct agent_update_check *check, uint64_t now_ms)
{
    const struct member_context *context = check->context;
    Drover__Command command = DROVER__COMMAND__INIT;
    check->result.report.host_id = context->self.host_id;
    check->result.report.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    command.what_case = DROVER__COMMAND__WHAT_HOST_UPDATES;
    command.host_updates = &check->result.report;
    check->sending =
        propose_command(check->propose, &command, now_ms, 2 * context->timing.lease_ms, on_sent, check) == 0;
    check->send_ms = now_ms + LOOK_MS;
}

/* ---- with the time ---- */

/* Makes a check due when a rolling update or its dry run is over for this host. False: this host is at work for one. */
static bool follow_plan(struct agent_update_check *check, uint64_t now_ms)
{
    const Drover__Updates *updates = cluster_state_view(check->context->state)->updates;
    const Drover__UpdatePlan *plan = updates != NULL ? updates->plan : NULL;
    const Drover__UpdateHost *host = plan != NULL ? update_host(plan, check->context->self.host_id) : NULL;
    if (host == NULL) {
        return true;
    }
    bool over = plan->ended_unix_ms != 0 || host->step == DROVER__UPDATE_STEP__UPDATE_STEP_DONE;
    if (over && host->step_index != check->seen_index) {
        bool before_start = check->due_ms == 0 && plan->ended_unix_ms != 0;
        check->seen_index = host->step_index;
        check->due_ms = before_start ? 0 : now_ms;
    }
    return over || host->step == DROVER__UPDATE_STEP__UPDATE_STEP_WAITS;
}

uint32_t agent_update_check_tick(struct agent_update_check *check)
{
    const struct member_context *context = check->context;
    const Drover__HostRecord *self = self_of(check);
    if (!context->active || self == NULL || self->state != DROVER__HOST_STATE__HOST_STATE_UP ||
        strcmp(self->incarnation, context->self.incarnation) != 0 ||
        cluster_state_view(context->state)->level < UPDATE_PENDING_LEVEL) {
        return UINT32_MAX;
    }
    uint64_t now_ms = clock_now_ms();
    bool idle = follow_plan(check, now_ms);
    check->due_ms = check->due_ms == 0 ? now_ms + FIRST_MS : check->due_ms;
    if (check->run != NULL || check->sending) {
        return LOOK_MS;
    }
    if (idle && now_ms >= check->due_ms) {
        check->due_ms = now_ms + EVERY_MS;
        check->send_ms = 0;
        start(check);
    } else if (check->unsent && now_ms >= check->send_ms) {
        send_report(check, now_ms);
    }
    return LOOK_MS;
}

/* ---- its life ---- */

int agent_update_check_create(const struct member_context *context, struct propose *propose,
                              struct agent_update_check **ret_check)
{
    struct agent_update_check *check = calloc(1, sizeof(*check));
    if (check == NULL) {
        return -ENOMEM;
    }
    check->context = context;
    check->propose = propose;
    *ret_check = check;
    return 0;
}

void agent_update_check_close(struct agent_update_check *check, void (*closed)(void *owner), void *owner)
{
    check->closed = closed;
    check->closed_owner = owner;
    if (check->run != NULL) {
        child_run_stop(check->run);
    } else {
        closed(owner);
    }
}

void agent_update_check_free(struct agent_update_check *check)
{
    free(check);
}
