/* SPDX-License-Identifier: Apache-2.0 */
/* The events of a step. They are declared in step.h. */
#include <stdlib.h>
#include <string.h>

#include "consensus/commands/step/step.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/record.h"

static void take_content(struct apply_step *step, Drover__Event *event, const Drover__Event *from)
{
    step_set_string(step, &event->kind, from->kind);
    event->message = from->message;
    if (from->message == EVENT_UNTYPED) {
        step_set_text(step, &event->text, from->text);
    } else if (from->arguments != NULL) {
        event->arguments = record_copy(from->arguments);
        step->no_memory |= event->arguments == NULL;
    }
    if (event->arguments != NULL) {
        event_arguments_clean(event->arguments);
    }
}

static void set_selftest_problem(struct apply_step *step, Drover__Selftest *test, const Drover__Event *event)
{
    static const Drover__Event empty = DROVER__EVENT__INIT;
    if (event->message == EVENT_UNTYPED || step->record->level < REASON_CODED_LEVEL) {
        char text[ERROR_TEXT_SIZE];
        legacy_event_text(step->record->level, event->message, event->arguments, text);
        step_set_text(step, &test->problem, event->message != EVENT_UNTYPED ? text : event->text);
        return;
    }
    step_set_string(step, &test->problem, event->kind);
    record_free(test->failure);
    test->failure = record_copy(&empty);
    step->no_memory |= test->failure == NULL;
    if (test->failure != NULL) {
        take_content(step, test->failure, event);
    }
}

/*
 * Events about the self-test's VM are not logged, and so raise no alert. One that reports a failure becomes the problem
 * of the current check.
 */
static void give_to_selftest(struct apply_step *step, const Drover__Event *event)
{
    static const char *const failures[] = {"vm.unable", "vm.stopped",        "vm.panicked",
                                           "vm.lost",   "migration.aborted", "migration.lost"};
    const Drover__Selftest *test = step_selftest(step);
    bool wanted = test->phase != SELFTEST_PHASE(REMOVE) && test->problem[0] == '\0';
    for (size_t i = 0; wanted && i < sizeof(failures) / sizeof(failures[0]); i++) {
        if (strcmp(event->kind, failures[i]) == 0 && step_edit_selftest(step) != NULL) {
            set_selftest_problem(step, step->selftest, event);
        }
    }
}

void step_event_copy(struct apply_step *step, const Drover__Event *event, struct step_subject subject)
{
    if (selftest_owns_vm(step_selftest(step), subject.vm_id)) {
        give_to_selftest(step, event);
        return;
    }
    Drover__Event **events = realloc(step->events, (step->event_count + 1) * sizeof(Drover__Event *));
    step->events = events != NULL ? events : step->events;
    Drover__Event *copy = events != NULL ? malloc(sizeof(*copy)) : NULL;
    if (copy == NULL) {
        step->no_memory = true;
        return;
    }
    drover__event__init(copy);
    step->events[step->event_count++] = copy;
    copy->index = step->index;
    copy->unix_ms = step->command->at_unix_ms;
    copy->host_id = subject.host_id;
    copy->vm_id = subject.vm_id;
    copy->epoch = event->epoch != 0 ? event->epoch : subject.epoch;
    take_content(step, copy, event);
    step_set_text(step, &copy->by, step->command->by);
    if (subject.proof != NULL) {
        copy->proof = record_copy(subject.proof);
        step->no_memory |= copy->proof == NULL;
    }
}

void step_event_backdate(struct apply_step *step, uint64_t unix_ms)
{
    if (step->event_count > 0 && unix_ms < step->command->at_unix_ms) {
        step->events[step->event_count - 1]->unix_ms = unix_ms;
    }
}

void step_event_add(struct apply_step *step, enum event_message message, struct step_subject subject,
                    const struct event_arguments *arguments)
{
    uint32_t level = step->new_cluster != NULL ? step->new_cluster->level : step->record->level;
    struct event_arguments stored = *arguments;
    struct reason_draft why;
    struct event_draft draft;
    reason_draft_init(&why, level, arguments->why != NULL ? arguments->why : REASON_REPORTED(arguments->reason));
    stored.reason = why.text;
    event_draft_init(&draft, level, message, &stored);
    draft.arguments.coded_reason = (Drover__Reason *)(uintptr_t)why.coded; /* only read */
    step_event_copy(step, &draft.event, subject);
}
