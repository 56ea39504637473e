/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/update/agent_updates.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/process.h"
#include "consensus/events/event.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/update/update.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/peers/propose.h"

#define LOOK_LIMIT_MS 1500000u /* apt may wait for another one */
#define TASK_SIZE     48u

enum verb { VERB_NONE, VERB_LOOK, VERB_INSTALL, VERB_REBOOT, VERB_PREPARE, VERB_RESET, VERB_BACK, VERB_SETTLE };

/* One step of one plan, here. */
struct job {
    enum verb verb;
    uint64_t plan_index, step_index, step_unix_ms;
    bool over, telling;
    uint64_t again_ms;
    uint32_t package_count;
    char *packages[UPDATE_PACKAGES_MAX], *notes[UPDATE_NOTES_MAX], *kept_back[UPDATE_KEPT_BACK_MAX];
    size_t named, noted, kept_back_count;
    char reboot[ERROR_TEXT_SIZE], drover[ERROR_TEXT_SIZE], problem[ERROR_TEXT_SIZE]; /* "": none */
};

struct agent_updates {
    const struct member_context *context;
    struct propose *propose;
    struct child_run *run; /* NULL: none */
    struct job job;
    bool settled; /* drover-update knows that this host is a member */
    void (*closed)(void *owner);
    void *closed_owner;
};

static void forget(struct job *job)
{
    for (size_t i = 0; i < job->named; i++) {
        free(job->packages[i]);
    }
    for (size_t i = 0; i < job->noted; i++) {
        free(job->notes[i]);
    }
    for (size_t i = 0; i < job->kept_back_count; i++) {
        free(job->kept_back[i]);
    }
    *job = (struct job){0};
}

/* ---- the work ---------------------------------------------------------------------- */

static void keep(char **list, size_t *count, size_t most, const char *text)
{
    char *copy = *count < most ? strdup(text) : NULL;
    if (copy != NULL) {
        list[(*count)++] = copy;
    }
}

/* Each line is one word, and what it is about. */
static void read_said(struct job *job, char *output)
{
    char *rest = NULL;
    for (char *line = strtok_r(output, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
        char *text = strchr(line, ' ');
        if (text == NULL) {
            continue;
        }
        *text++ = '\0';
        if (strcmp(line, "package") == 0) {
            job->package_count++;
            keep(job->packages, &job->named, UPDATE_PACKAGES_MAX, text);
        } else if (strcmp(line, "note") == 0) {
            keep(job->notes, &job->noted, UPDATE_NOTES_MAX, text);
        } else if (strcmp(line, "kept") == 0) {
            keep(job->kept_back, &job->kept_back_count, UPDATE_KEPT_BACK_MAX, text);
        } else if (strcmp(line, "reboot") == 0) {
            (void)snprintf(job->reboot, sizeof(job->reboot), "%s", text);
        } else if (strcmp(line, "drover") == 0) {
            (void)snprintf(job->drover, sizeof(job->drover), "%s", text);
        } else if (strcmp(line, "problem") == 0) {
            (void)snprintf(job->problem, sizeof(job->problem), "%s", text);
        }
    }
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct agent_updates *updates = owner;
    struct job *job = &updates->job;
    updates->run = NULL;
    if (updates->closed != NULL) {
        updates->closed(updates->closed_owner);
        return;
    }
    if (job->verb == VERB_SETTLE) {
        updates->settled = end->error != DROVER_ECANCELLED; /* without the program there is nothing to settle */
    } else if (end->error != DROVER_ECANCELLED) {
        if (end->error == -ENOENT &&
            job->verb == VERB_LOOK) { /* a witness in a container, or what `make install` brought once */
            keep(job->notes, &job->noted, UPDATE_NOTES_MAX,
                 "it must be updated manually: drover-update is not installed");
        } else if (end->error != 0 || end->status != 0) {
            child_run_explain(end, "drover-update", job->problem);
        } else {
            read_said(job, end->output);
        }
        log_info(updates->context->log, "update step=%" PRIu64 " verb=%d packages=%u err=%s", job->step_index,
                 (int)job->verb, job->package_count, job->problem[0] != '\0' ? job->problem : "none");
        updates->settled |= job->verb == VERB_BACK;
        job->over = true;
    }
    agent_turn_wake(updates->context->turn);
}

/* NULL: all that apt has. */
static const char *choice_of(const Drover__UpdateOptions *options)
{
    return options->debian != 0 ? "--next-debian" : options->security ? "--security" : NULL;
}

const char *agent_updates_program(const struct member_context *context, char ret_path[LIMIT_PATH_SIZE])
{
    process_beside(context->config->vmm_path, "drover-update", ret_path, LIMIT_PATH_SIZE);
    return ret_path;
}

static void begin(struct agent_updates *updates, const char *choice)
{
    static const struct child_run_ops ops = {.done = on_done};
    static const char *const verbs[] = {
        [VERB_LOOK] = "look",   [VERB_INSTALL] = "install", [VERB_REBOOT] = "reboot", [VERB_PREPARE] = "prepare",
        [VERB_RESET] = "reset", [VERB_BACK] = "back",       [VERB_SETTLE] = "settle"};
    struct job *job = &updates->job;
    char program[LIMIT_PATH_SIZE], task[TASK_SIZE];
    /* The host may have been in another cluster before, whose log had the same index. */
    (void)snprintf(task, sizeof(task), "%" PRIu64 "-%" PRIu64, job->step_index, job->step_unix_ms);
    const char *const words[] = {agent_updates_program(updates->context, program), verbs[job->verb], task, choice,
                                 NULL};
    const struct child_run_order order = {.arguments = words, .limit_ms = job->verb == VERB_LOOK ? LOOK_LIMIT_MS : 0};
    int rv = child_run_start(updates->context->loop, &order, &ops, updates, &updates->run);
    if (rv != 0) {
        updates->settled |= job->verb == VERB_SETTLE;
        (void)snprintf(job->problem, sizeof(job->problem), "cannot start %.200s: %s", program, strerror(-rv));
        job->over = true;
    }
}

/* ---- words to the cluster ------------------------------------------------------------ */

static void on_told(void *owner, const struct propose_answer *answer)
{
    struct agent_updates *updates = owner;
    updates->job.telling = false;
    updates->job.again_ms = clock_now_ms() + (answer->error != 0 ? updates->context->timing.retry_ms : 0);
    if (updates->closed == NULL) {
        agent_turn_wake(updates->context->turn);
    }
}

static void tell(struct agent_updates *updates, uint64_t now_ms)
{
    const struct member_context *context = updates->context;
    struct job *job = &updates->job;
    Drover__UpdateWord word = DROVER__UPDATE_WORD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    word.plan_index = job->plan_index;
    word.host_id = context->self.host_id;
    word.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    word.step_index = job->step_index;
    word.problem = job->problem;
    word.package_count = job->package_count;
    word.packages = job->packages;
    word.n_packages = job->named;
    word.reboot = job->reboot;
    word.drover = job->drover;
    word.notes = job->notes;
    word.n_notes = job->noted;
    word.kept_back = job->kept_back;
    word.n_kept_back = cluster_state_view(context->state)->level >= EVENT_TYPED_LEVEL ? job->kept_back_count : 0;
    command.what_case = DROVER__COMMAND__WHAT_UPDATE_WORD;
    command.update_word = &word;
    job->telling =
        propose_command(updates->propose, &command, now_ms, 2 * context->timing.lease_ms, on_told, updates) == 0;
    job->again_ms = now_ms + (job->telling ? 0 : context->timing.retry_ms);
}

/* ---- with the time ------------------------------------------------------------------- */

static enum verb reboot_verb(Drover__DrillStep drill)
{
    switch (drill) {
    case DROVER__DRILL_STEP__DRILL_STEP_PREPARES:
        return VERB_PREPARE;
    case DROVER__DRILL_STEP__DRILL_STEP_READY:
        return VERB_NONE;
    case DROVER__DRILL_STEP__DRILL_STEP_RESETS:
        return VERB_RESET;
    default:
        return VERB_REBOOT;
    }
}

/* What this host has to do for the plan now. */
static enum verb verb_of(const struct agent_updates *updates, const Drover__UpdateHost *host)
{
    const Drover__HostRecord *self = cluster_state_host(updates->context->state, updates->context->self.host_id);
    if (self == NULL || self->state != DROVER__HOST_STATE__HOST_STATE_UP ||
        strcmp(self->incarnation, updates->context->self.incarnation) != 0) {
        return VERB_NONE;
    }
    switch (host != NULL ? host->step : DROVER__UPDATE_STEP__UPDATE_STEP_DONE) {
    case DROVER__UPDATE_STEP__UPDATE_STEP_LOOKS:
        return VERB_LOOK;
    case DROVER__UPDATE_STEP__UPDATE_STEP_INSTALLS:
        return VERB_INSTALL;
    case DROVER__UPDATE_STEP__UPDATE_STEP_REBOOTS:
        return strcmp(self->boot_id, host->boot_id) == 0 ? reboot_verb(host->drill) : VERB_BACK;
    default:
        return updates->settled ? VERB_NONE : VERB_SETTLE;
    }
}

uint32_t agent_updates_tick(struct agent_updates *updates)
{
    const struct member_context *context = updates->context;
    const Drover__UpdatePlan *plan = update_plan_open(cluster_state_view(context->state));
    struct job *job = &updates->job;
    if (!context->active || updates->closed != NULL) {
        return UINT32_MAX;
    }
    const Drover__UpdateHost *host = plan != NULL ? update_host(plan, context->self.host_id) : NULL;
    enum verb verb = verb_of(updates, host);
    uint64_t step_index = verb == VERB_SETTLE || host == NULL ? 0 : host->step_index;
    bool same = verb != VERB_NONE && job->verb == verb && job->step_index == step_index;
    uint64_t now_ms = clock_now_ms();
    if (!same && updates->run != NULL) {
        child_run_stop(updates->run); /* what installs packages goes on without it */
        return context->timing.retry_ms;
    }
    if (!same && job->telling) {
        return context->timing.retry_ms;
    }
    if (!same) {
        forget(job);
        if (verb == VERB_NONE) {
            return UINT32_MAX;
        }
        *job = (struct job){.verb = verb, .step_index = step_index};
        if (step_index != 0) {
            job->plan_index = plan->index;
            job->step_unix_ms = host->step_unix_ms;
        }
        begin(updates, step_index != 0 ? choice_of(plan->options) : NULL);
    }
    if (verb == VERB_SETTLE) {
        return context->timing.retry_ms;
    }
    /* After "reboot" and "reset" there is nothing to say: the host is about to go. */
    bool says = job->over && ((job->verb != VERB_REBOOT && job->verb != VERB_RESET) || job->problem[0] != '\0');
    if (says && !job->telling && now_ms >= job->again_ms) {
        tell(updates, now_ms);
    }
    return context->timing.retry_ms;
}

/* ---- its life ------------------------------------------------------------------------ */

int agent_updates_create(const struct member_context *context, struct propose *propose,
                         struct agent_updates **ret_updates)
{
    struct agent_updates *updates = calloc(1, sizeof(*updates));
    if (updates == NULL) {
        return -ENOMEM;
    }
    updates->context = context;
    updates->propose = propose;
    *ret_updates = updates;
    return 0;
}

void agent_updates_close(struct agent_updates *updates, void (*closed)(void *owner), void *owner)
{
    updates->closed = closed;
    updates->closed_owner = owner;
    if (updates->run != NULL) {
        child_run_stop(updates->run);
    } else {
        closed(owner);
    }
}

void agent_updates_free(struct agent_updates *updates)
{
    if (updates != NULL) {
        forget(&updates->job);
        free(updates);
    }
}
