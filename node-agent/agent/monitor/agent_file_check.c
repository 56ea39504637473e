/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/monitor/agent_file_check.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/formats/file_check.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"

#define CHECK_LIMIT_MS 5000u /* the leader waits for one lease */
#define ARGUMENTS_MAX  256u

struct agent_file_check_run {
    struct agent_file_check *check;
    struct agent_file_check_run *next;
    struct child_run *child;
    agent_file_check_done done;
    void *owner;
};

static void on_ended(void *owner, const struct child_run_end *end)
{
    struct agent_file_check_run *run = owner;
    struct agent_file_check *check = run->check;
    char problem[ERROR_TEXT_SIZE] = "";
    bool hung = end->error == -ETIMEDOUT, unusable = end->error == 0 && end->status == FILE_CHECK_EXIT_UNUSABLE;
    const char *last = hung || unusable ? strrchr(end->output, '\n') : NULL;
    if (last != NULL) {
        (void)snprintf(problem, sizeof(problem), "%s%s", last + 1, hung ? ": its storage does not respond" : "");
    }
    run->done(run->owner, end->error == 0 && end->status == 0 ? NULL : problem);
    struct agent_file_check_run **link = &check->first;
    while (*link != run) {
        link = &(*link)->next;
    }
    *link = run->next;
    free(run);
    if (check->closed != NULL && check->first == NULL) {
        check->closed(check->closed_owner);
    }
}

int agent_file_check_start(struct agent_file_check *check, const struct member_context *context,
                           const struct agent_file_check_order *order)
{
    static const struct child_run_ops ops = {.done = on_ended};
    const char *arguments[ARGUMENTS_MAX + 1] = {context->config->vmm_path, FILE_CHECK_VERB};
    if (check->closed != NULL || order->size == 0) {
        return -EINVAL;
    }
    char *entries = strndup(order->entries, order->size);
    struct agent_file_check_run *run = entries != NULL ? malloc(sizeof(*run)) : NULL;
    if (run == NULL) {
        free(entries);
        return -ENOMEM;
    }
    char *rest = entries;
    for (size_t i = 2; i < ARGUMENTS_MAX && rest != NULL && *rest != '\0'; i++) {
        arguments[i] = strsep(&rest, "\n");
    }
    *run = (struct agent_file_check_run){check, check->first, NULL, order->done, order->owner};
    const struct child_run_order child = {.arguments = arguments, .limit_ms = CHECK_LIMIT_MS};
    int rv = child_run_start(context->loop, &child, &ops, run, &run->child);
    free(entries);
    if (rv != 0) {
        free(run);
        return rv;
    }
    check->first = run;
    return 0;
}

void agent_file_check_close(struct agent_file_check *check, void (*closed)(void *owner), void *owner)
{
    check->closed = closed;
    check->closed_owner = owner;
    for (const struct agent_file_check_run *run = check->first; run != NULL; run = run->next) {
        child_run_stop(run->child);
    }
    if (check->first == NULL) {
        closed(owner);
    }
}
