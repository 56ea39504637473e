/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/events/event.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/event_template.h"
#include "consensus/events/legacy_parse.h"
#include "consensus/events/legacy_problem.h"
#include "consensus/events/legacy_reason.h"
#include "consensus/events/reason.h"
#include "consensus/spec/text.h"

#define ROW(number, name, kind, template) [number] = {#name, kind, template},
static const struct event_row rows[] = {EVENT_CATALOG(ROW)};
#undef ROW

#define ROW_COUNT (sizeof(rows) / sizeof(rows[0]))
_Static_assert(ROW_COUNT <= EVENT_MESSAGES_MAX, "raise EVENT_MESSAGES_MAX");

const struct event_row *event_row(uint32_t message)
{
    return message < ROW_COUNT && rows[message].name != NULL ? &rows[message] : NULL;
}

void event_draft_init(struct event_draft *draft, uint32_t level, enum event_message message,
                      const struct event_arguments *arguments)
{
    drover__event__init(&draft->event);
    event_arguments_borrow(arguments, &draft->arguments);
    draft->event.kind = (char *)(uintptr_t)rows[message].kind; /* only read */
    if (level >= EVENT_TYPED_LEVEL) {
        draft->event.message = message;
        draft->event.arguments = &draft->arguments;
    } else {
        legacy_event_text(level, message, &draft->arguments, draft->text);
        draft->event.text = draft->text;
        draft->event.epoch = legacy_event_epoch(message, &draft->arguments);
    }
}

Drover__Command event_draft_command(struct event_draft *draft)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    drover__event_add__init(&draft->add);
    draft->add.event = &draft->event;
    command.what_case = DROVER__COMMAND__WHAT_EVENT_ADD;
    command.event_add = &draft->add;
    return command;
}

static bool is_typed(const Drover__Event *event)
{
    return event->message != EVENT_UNTYPED && event->text[0] == '\0';
}

static const Drover__EventArguments *arguments_of(const Drover__Event *event)
{
    static const Drover__EventArguments none = DROVER__EVENT_ARGUMENTS__INIT;
    return event->arguments != NULL ? event->arguments : &none;
}

static const char *render(uint32_t message, const Drover__EventArguments *stored, char ret_text[ERROR_TEXT_SIZE])
{
    char reason[ERROR_TEXT_SIZE];
    Drover__EventArguments shown = *stored;
    const char *why = stored->coded_reason != NULL ? reason_text(REASON_OF(stored, reason), reason)
                                                   : legacy_reason_of_event(message, stored->reason, reason);
    shown.reason = (char *)(uintptr_t)why;                                 /* only read */
    (void)event_template_render(rows[message].template, &shown, ret_text); /* test_event checks the templates */
    return ret_text;
}

/* Of the templates that explain the text, the one that leaves least of it to arguments counts. None: it is kept. */
static const char *render_untyped(const Drover__Event *event, char buffer[ERROR_TEXT_SIZE])
{
    struct legacy_parse parse;
    const char *text = event->text;
    size_t shortest = SIZE_MAX;
    for (uint32_t message = 0; message < ROW_COUNT; message++) {
        if (rows[message].kind != NULL && strcmp(rows[message].kind, event->kind) == 0 &&
            legacy_parse_event(message, event->text, &parse) && parse.texts_used < shortest) {
            shortest = parse.texts_used;
            text = render(message, &parse.arguments, buffer);
        }
    }
    return text;
}

const char *event_text(const Drover__Event *event, char buffer[ERROR_TEXT_SIZE])
{
    if (!is_typed(event)) {
        return render_untyped(event, buffer);
    }
    return event_row(event->message) != NULL ? render(event->message, arguments_of(event), buffer) : event->kind;
}

const char *event_format(enum event_message message, const struct event_arguments *arguments,
                         char ret_text[ERROR_TEXT_SIZE])
{
    Drover__EventArguments borrowed;
    event_arguments_borrow(arguments, &borrowed);
    (void)event_template_render(rows[message].template, &borrowed, ret_text); /* as above */
    return ret_text;
}

const Drover__EventArguments *event_read(const Drover__Event *event, struct legacy_event_storage *storage)
{
    return is_typed(event) ? arguments_of(event) : legacy_event_arguments(event, storage);
}

uint64_t event_epoch(const Drover__Event *event)
{
    return event->epoch != 0 ? event->epoch : legacy_event_epoch(event->message, arguments_of(event));
}

const char *event_prediction(const Drover__Event *event)
{
    const struct reason *reason = REASON_OF(arguments_of(event), reason);
    if (strcmp(event->kind, "migration.aborted") != 0) {
        return NULL;
    }
    if (reason->coded == NULL) {
        return legacy_problem_prediction(is_typed(event) ? reason->text : event->text);
    }
    bool predicted = reason_is(reason, REASON_MIGRATION_PREDICTED) && reason->coded->n_arguments > 0;
    return predicted ? reason->coded->arguments[0]->value : NULL;
}

bool event_has_reason(const Drover__Event *event, const char *reason)
{
    char stored[ERROR_TEXT_SIZE];
    if (!is_typed(event)) {
        return legacy_event_ends_with(event, reason);
    }
    text_for_people(reason, stored, sizeof(stored));
    return strcmp(arguments_of(event)->reason, stored) == 0;
}

bool event_says_same(const Drover__Event *one, const Drover__Event *other)
{
    if (!is_typed(one) || !is_typed(other)) {
        return is_typed(one) == is_typed(other) && legacy_event_same_text(one, other);
    }
    return one->message == other->message && event_arguments_equal(arguments_of(one), arguments_of(other));
}

static bool text_names_only(const char *text, bool (*allowed)(const void *owner, const char *vm_name),
                            const void *owner)
{
    char name[LEGACY_EVENT_NAME_SIZE];
    while (legacy_event_next_vm(&text, name)) {
        if (!allowed(owner, name)) {
            return false;
        }
    }
    return true;
}

static bool reason_names_only(const Drover__Reason *coded, bool (*allowed)(const void *owner, const char *vm_name),
                              const void *owner)
{
    for (size_t i = 0; coded != NULL && i < coded->n_arguments; i++) {
        const struct error_argument argument = {coded->arguments[i]->name, coded->arguments[i]->value};
        if (error_argument_is_guest(&argument) ? !allowed(owner, argument.value)
                                               : !text_names_only(argument.value, allowed, owner)) {
            return false;
        }
    }
    return true;
}

static bool rule_names_only(const char *list, bool (*allowed)(const void *owner, const char *vm_name),
                            const void *owner)
{
    char name[LEGACY_EVENT_NAME_SIZE];
    for (const char *at = strcmp(list, "none") != 0 ? list : ""; *at != '\0'; at += *at == ',') {
        size_t length = strcspn(at, ",");
        (void)snprintf(name, sizeof(name), "%.*s", (int)length, at);
        if (!allowed(owner, name)) {
            return false;
        }
        at += length;
    }
    return true;
}

bool event_names_only(const Drover__Event *event, bool (*allowed)(const void *owner, const char *vm_name),
                      const void *owner)
{
    const Drover__EventArguments *arguments = arguments_of(event);
    for (size_t i = 0; i < arguments->n_changes; i++) {
        const Drover__EventChange *change = arguments->changes[i];
        bool names_vms = strcmp(change->field, "apart_from") == 0 || strcmp(change->field, "together_with") == 0;
        if (names_vms &&
            !(rule_names_only(change->from, allowed, owner) && rule_names_only(change->to, allowed, owner))) {
            return false;
        }
    }
    /* A reason is free text, such as the leader's explanation of a placement. Events with lists of VMs belong to no VM. */
    return text_names_only(event->text, allowed, owner) && text_names_only(arguments->reason, allowed, owner) &&
           reason_names_only(arguments->coded_reason, allowed, owner) &&
           (arguments->vm[0] == '\0' || allowed(owner, arguments->vm));
}
