/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/json/json_audit.h"

#include "consensus/events/event.h"
#include "node-agent/api/json/json_view.h"
#include "node-agent/history/audit_filter.h"
#include "node-agent/history/audit_tally.h"

struct entry {
    uint64_t index; /* 0: a tally */
    uint64_t unix_ms, last_unix_ms, count;
    const char *user, *source, *action, *object, *text;
    const Drover__EventArguments *arguments; /* may be NULL */
    Drover__AuditResult result;
};

static json_t *text_or_null(const char *text)
{
    return text[0] != '\0' ? json_text(text) : json_null();
}

static json_t *fields_json(const Drover__EventArguments *arguments)
{
    json_t *fields = json_array();
    for (size_t i = 0; arguments != NULL && i < arguments->n_changes; i++) {
        (void)json_array_append_new(fields, json_text(arguments->changes[i]->field));
    }
    return fields;
}

static json_t *entry_json(const struct entry *entry)
{
    return json_pack("{s:o, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:s, s:o, s:o}", "index",
                     entry->index != 0 ? json_integer((json_int_t)entry->index) : json_null(), "unix_ms",
                     (json_int_t)entry->unix_ms, "last_unix_ms", (json_int_t)entry->last_unix_ms, "count",
                     (json_int_t)entry->count, "user", text_or_null(entry->user), "source", text_or_null(entry->source),
                     "action", text_or_null(entry->action), "object", text_or_null(entry->object), "result",
                     audit_filter_result(entry->result), "text", json_text(entry->text), "fields",
                     fields_json(entry->arguments));
}

json_t *json_audit_event(const Drover__Event *event)
{
    char text[ERROR_TEXT_SIZE];
    char object[AUDIT_OBJECT_SIZE];
    const Drover__Audit *audit = event->audit;
    return entry_json(&(struct entry){
        .index = event->index,
        .unix_ms = event->unix_ms,
        .last_unix_ms = event->unix_ms,
        .count = 1,
        .user = event->by,
        .source = audit != NULL ? audit->source : "",
        .action = audit_filter_action(event),
        .object = audit_filter_object(event, object),
        .text = event_text(event, text),
        .arguments = event->arguments,
        .result = audit != NULL ? audit->result : DROVER__AUDIT_RESULT__AUDIT_RESULT_SUCCESS,
    });
}

json_t *json_audit_tally(const Drover__AuditTally *tally)
{
    return entry_json(&(struct entry){
        .unix_ms = tally->first_unix_ms,
        .last_unix_ms = tally->last_unix_ms,
        .count = tally->count,
        .user = tally->by,
        .source = tally->audit->source,
        .action = tally->audit->action,
        .object = tally->audit->object,
        .text = audit_tally_text(tally),
        .result = tally->audit->result,
    });
}
