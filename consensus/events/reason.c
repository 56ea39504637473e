/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/events/reason.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/legacy_reason.h"
#include "consensus/events/legacy_record.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/text.h"

#define ROW(name, text)  [REASON_##name] = {#name, text, NULL},
#define TWIN(name, text) [REASON_##name] = {#name, text, LEGACY_##name},
#define SAME(name)       [REASON_##name] = {#name, LEGACY_##name, LEGACY_##name},
static const struct {
    const char *name, *format, *frozen;
} rows[REASON_COUNT] = {REASON_CATALOG(ROW, TWIN, SAME)};

struct reason reason_from_host(const char *host, const char *problem)
{
    if (host == NULL || host[0] == '\0') {
        return problem[0] != '\0' ? *REASON_REPORTED(problem) : *REASON(PROBLEM_UNKNOWN);
    }
    return problem[0] != '\0' ? *REASON_WITH(HOST_PROBLEM, host, problem) : *REASON_WITH(HOST_PROBLEM_UNKNOWN, host);
}

/* ---- writing ---- */

static void draft_coded(struct reason_draft *draft, const char *code, const struct error_detail *detail)
{
    size_t length = 0;
    for (; code[length] != '\0' && length < REASON_CODE_SIZE - 1; length++) {
        char letter = code[length];
        draft->buffer[length] = (char)(letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter);
    }
    draft->buffer[length] = '\0';
    draft->detail = (struct error_detail){.message = detail->message, .field_certain = detail->field_certain};
    text_for_people(detail->field, draft->detail.field, sizeof(draft->detail.field));
    for (struct error_argument argument = {0}; error_argument_next(detail, &argument);) {
        char value[ERROR_TEXT_SIZE];
        text_for_people(argument.value, value, sizeof(value));
        error_argument_add(&draft->detail, argument.name, value);
    }
    draft->detail.incomplete |= detail->incomplete;
    draft->text = draft->buffer;
    draft->coded = reason_wire_init(&draft->wire, draft->buffer, &draft->detail);
}

static void draft_row(struct reason_draft *draft, uint32_t level, const struct reason *reason)
{
    struct error_detail detail = {0};
    for (size_t i = 0; i < REASON_ARGUMENTS_MAX && reason->arguments[i] != NULL; i++) {
        char value[ERROR_TEXT_SIZE];
        (void)snprintf(value, sizeof(value), "%s", reason->arguments[i]); /* no text has room for more */
        error_argument_add(&detail, "", value);
    }
    if (level >= REASON_CODED_LEVEL) {
        draft_coded(draft, rows[reason->code].name, &detail);
    } else {
        const char *frozen = rows[reason->code].frozen;
        draft->text = frozen != NULL ? error_render(frozen, &detail, draft->buffer) : rows[reason->code].name;
    }
}

static void draft_refusal(struct reason_draft *draft, uint32_t level, const struct error *refusal)
{
    /* The arguments of a refusal outside the catalog may differ between releases. */
    static const struct error_detail unlisted = {0};
    if (level >= REASON_CODED_LEVEL) {
        draft_coded(draft, refusal->reason != NULL ? refusal->reason : "refused",
                    refusal->detail.message != 0 ? &refusal->detail : &unlisted);
    } else {
        draft->text = refusal->text;
    }
}

void reason_draft_init(struct reason_draft *draft, uint32_t level, const struct reason *reason)
{
    draft->text = "";
    draft->coded = NULL;
    if (!reason_is_given(reason)) {
        return;
    }
    if (reason->code != REASON_NONE) {
        draft_row(draft, level, reason);
    } else if (reason->refusal != NULL) {
        draft_refusal(draft, level, reason->refusal);
    } else {
        draft->text = reason->text;
        draft->coded = reason->coded;
    }
}

bool reason_equal(uint32_t level, const struct reason *one, const struct reason *other)
{
    char texts[2][ERROR_TEXT_SIZE];
    struct error_detail details[2];
    for (size_t i = 0; i < 2; i++) {
        struct reason_draft draft;
        reason_draft_init(&draft, level, i == 0 ? one : other);
        text_for_people(draft.text, texts[i], sizeof(texts[i]));
        reason_wire_detail(draft.coded, &details[i]);
    }
    return strcmp(texts[0], texts[1]) == 0 && details[0].message == details[1].message &&
           memcmp(details[0].arguments, details[1].arguments, sizeof(details[0].arguments)) == 0;
}

/* ---- reading ---- */

bool reason_is_given(const struct reason *reason)
{
    return reason != NULL && (reason->code != REASON_NONE || reason->refusal != NULL ||
                              (reason->text != NULL && reason->text[0] != '\0'));
}

static enum reason_code code_of(const Drover__Reason *coded)
{
    for (unsigned code = REASON_NONE + 1; coded->message == 0 && code < REASON_COUNT; code++) {
        if (strcasecmp(rows[code].name, coded->code) == 0) {
            return (enum reason_code)code;
        }
    }
    return REASON_NONE;
}

/* NULL: this release does not know it. */
static const char *render(const Drover__Reason *coded, char buffer[ERROR_TEXT_SIZE])
{
    struct error_detail detail;
    reason_wire_detail(coded, &detail);
    const struct refusal_row *refusal = refusal_row(coded->message);
    enum reason_code code = code_of(coded);
    const char *format = refusal != NULL ? refusal->format : rows[code].format;
    if (format == NULL) {
        return NULL;
    }
    bool has_phrases = refusal != NULL ? refusal->frozen != NULL : code == REASON_SELFTEST_NO_STORAGE;
    return has_phrases ? legacy_reason_render(format, &detail, buffer) : error_render(format, &detail, buffer);
}

const char *reason_text(const struct reason *reason, char buffer[ERROR_TEXT_SIZE])
{
    struct reason_draft draft;
    char rendered[ERROR_TEXT_SIZE];
    reason_draft_init(&draft, REASON_CODED_LEVEL, reason);
    if (draft.coded == NULL) {
        return reason_is_given(reason) ? legacy_reason_text(reason->text, buffer) : "";
    }
    const char *text = render(draft.coded, rendered);
    text_for_people(text != NULL ? text : draft.text, buffer, ERROR_TEXT_SIZE);
    return buffer;
}

bool reason_is(const struct reason *stored, enum reason_code code)
{
    if (stored->coded != NULL) {
        return code_of(stored->coded) == code;
    }
    return rows[code].frozen != NULL && legacy_record_begins(stored->text, rows[code].frozen);
}

bool reason_may_write(const char *word)
{
    for (unsigned code = REASON_NONE + 1; code < REASON_COUNT; code++) {
        if (strcasestr(rows[code].format, word) != NULL) {
            return true;
        }
    }
    for (unsigned message = 1; refusal_row(message) != NULL; message++) {
        if (strcasestr(refusal_row(message)->format, word) != NULL) {
            return true;
        }
    }
    return legacy_reason_phrase_has(word);
}
