/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/events/legacy_reason.h"

#include <string.h>

#include "consensus/events/event_catalog.h"
#include "consensus/events/legacy_record.h"
#include "consensus/events/reason_catalog.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/text.h"

#define VALUES_MAX  6u  /* conversions of a format */
#define NESTING_MAX 24u /* a list of hosts takes one level for each, and no stored text has room for more */
#define HOST_PREFIX "host '"

/* Two printf formats with the same conversions. The present one may be reworded. Tables end with an empty row. */
struct wording {
    const char *frozen, *present;
};

#define TWIN(name) {LEGACY_REFUSAL_##name, REFUSAL_##name}

#define REFUSAL_TWIN(number, name, ...) TWIN(name),
#define REASON_TWIN(name, text)         {LEGACY_##name, text},
#define NO_TWIN(...)

/* clang-format off */
/* Whole reasons. The first row that fits counts. */
static const struct wording sentences[] = {
    REFUSAL_CATALOG(REFUSAL_TWIN, NO_TWIN)
    REASON_CATALOG(NO_TWIN, REASON_TWIN, NO_TWIN)
    {0},
};

/* What stands for an unquoted %s. Each has a space, and so is no name. The last two make up a list of hosts. */
static const struct wording parts[] = {
    TWIN(MACHINE_TOO_OLD_PART), TWIN(MACHINE_TOO_OLD_PART_2), TWIN(NO_CURRENT_REPLICA_PART), TWIN(DISK_NOT_FILLED_PART),
    TWIN(DISK_NOT_FILLED_PART_2), TWIN(DISK_NOT_FILLED_PART_3), TWIN(DISK_NOT_FILLED_PART_4), TWIN(DISK_TASK),
    TWIN(DISK_TASK_2), TWIN(DISK_TASK_3), TWIN(DISK_TASK_4), TWIN(STORAGE_INSUFFICIENT_PART),
    TWIN(STORAGE_INSUFFICIENT_PART_2), TWIN(HOST_UNFIT), TWIN(HOST_UNFIT_2), TWIN(HOST_UNFIT_3), TWIN(HOST_UNFIT_4),
    TWIN(HOST_UNFIT_5), TWIN(HOST_UNFIT_6), TWIN(HOST_UNFIT_7), TWIN(HOST_UNFIT_8), TWIN(HOST_UNFIT_9),
    TWIN(HOST_UNFIT_10), TWIN(HOST_UNAVAILABLE_PART), TWIN(HOST_UNAVAILABLE_PART_2), TWIN(HOST_UNAVAILABLE_PART_3),
    TWIN(HOST_UNAVAILABLE_PART_4),
    {"%s" LEGACY_REFUSAL_STORAGE_INSUFFICIENT_PART_3, "%s" REFUSAL_STORAGE_INSUFFICIENT_PART_3},
    {0},
};
/* "'n1' is not up; 'n2' has 1 GiB left" */
static const struct wording lists[] = {
    {"%s; '%s' %s", "%s; '%s' %s"},
    {"'%s' %s", "'%s' %s"},
    {0},
};

/* Why a leader of 1c5d3d25 started a VM or declared a host dead. */
static const struct wording decisions[] = {
    {"it is to run", "a start was requested"},
    {"it is restarted", "a restart was requested"},
    {"its last host is dead", "its previous host is offline"},
    {"its host is being drained", "its host is entering maintenance mode"},
    {"silent for %llu s: its lease has ended, and its watchdog has reset it or all its VMs stand still",
     "no response for %llu s: its lease has expired, and its watchdog has reset it or all its VMs are frozen"},
    {0},
};
/* clang-format on */

struct span {
    const char *text;
    size_t length;
};

struct output {
    char text[2 * ERROR_TEXT_SIZE];
    size_t used;
};

static void put(struct output *out, const char *text, size_t length)
{
    size_t room = sizeof(out->text) - 1 - out->used;
    length = length < room ? length : room;
    memcpy(out->text + out->used, text, length);
    out->used += length;
    out->text[out->used] = '\0';
}

/* From a '%' to the letter that ends its conversion. */
static const char *conversion_end(const char *percent)
{
    return percent + strcspn(percent, "sdu");
}

/* What follows that letter and the argument's name. */
static const char *conversion_rest(const char *letter)
{
    return letter[1] == '{' ? letter + strcspn(letter, "}") + 1 : letter + 1;
}

static bool is_number(struct span value)
{
    size_t digits = 0;
    while (digits < value.length && value.text[digits] >= '0' && value.text[digits] <= '9') {
        digits++;
    }
    return digits > 0 && digits == value.length;
}

/*
 * Whether `format` writes all of `whole`. Each value ends at the first occurrence of the literal behind it, the last one
 * before the final literal, so nothing is tried twice.
 */
static bool match(const char *format, struct span whole, struct span ret_values[VALUES_MAX])
{
    const char *text = whole.text, *end = text + whole.length;
    for (; *format != '%' && *format != '\0'; format++, text++) {
        if (text == end || *text != *format) {
            return false;
        }
    }
    for (size_t i = 0; *format == '%' && i < VALUES_MAX; i++) {
        const char *letter = conversion_end(format), *literal = conversion_rest(letter);
        size_t length = strcspn(literal, "%"), left = (size_t)(end - text);
        if (length > left) {
            return false;
        }
        format = literal + length;
        const char *from = *format == '\0' ? end - length : text;
        const char *found = memmem(from, (size_t)(end - from), literal, length);
        if (found == NULL) {
            return false;
        }
        ret_values[i] = (struct span){text, (size_t)(found - text)};
        if (*letter != 's' && !is_number(ret_values[i])) {
            return false;
        }
        text = found + length;
    }
    return *format == '\0' && text == end;
}

static const struct wording *find(const struct wording *table, struct span text, struct span ret_values[VALUES_MAX])
{
    for (; table->frozen != NULL; table++) {
        if (match(table->frozen, text, ret_values)) {
            return table;
        }
    }
    return NULL;
}

/* A sentence that begins with a value begins with a field's name or with a part. Else it is quoted in another text. */
static const struct wording *find_sentence(struct span text, struct span ret_values[VALUES_MAX])
{
    struct span unused[VALUES_MAX];
    const struct wording *row = find(sentences, text, ret_values);
    if (row == NULL || row->frozen[0] != '%' || memchr(ret_values[0].text, ' ', ret_values[0].length) == NULL) {
        return row;
    }
    return find(parts, ret_values[0], unused) != NULL ? row : NULL;
}

static void put_present(struct output *out, const struct wording *row, const struct span values[VALUES_MAX],
                        unsigned nesting)
{
    const char *format = row->present;
    for (size_t i = 0; i < VALUES_MAX && strchr(format, '%') != NULL; i++) {
        const char *percent = strchr(format, '%');
        struct span inner[VALUES_MAX] = {0};
        const struct wording *part = NULL;
        put(out, format, (size_t)(percent - format));
        format = conversion_rest(conversion_end(percent));
        if (*format != '\'' && nesting < NESTING_MAX) {
            part = find(lists, values[i], inner);
            part = part != NULL ? part : find(parts, values[i], inner);
        }
        if (part != NULL) {
            put_present(out, part, inner, nesting + 1);
        } else if (values[i].length > 0) {
            put(out, values[i].text, values[i].length);
        }
    }
    put(out, format, strlen(format));
}

const char *legacy_reason_render(const char *format, const struct error_detail *detail, char buffer[ERROR_TEXT_SIZE])
{
    struct span values[VALUES_MAX];
    struct error_argument argument = {0};
    struct output out = {.used = 0};
    for (size_t i = 0; i < VALUES_MAX; i++) {
        const char *value = error_argument_next(detail, &argument) ? argument.value : "";
        values[i] = (struct span){value, strlen(value)};
    }
    put_present(&out, &(struct wording){.present = format}, values, 0);
    text_for_people(out.text, buffer, ERROR_TEXT_SIZE);
    return buffer;
}

/* The length of "host 'n1': " (LEGACY_HOST_PROBLEM), or 0. */
static size_t host_prefix_length(const char *text)
{
    const char *quote =
        strncmp(text, HOST_PREFIX, strlen(HOST_PREFIX)) == 0 ? strchr(text + strlen(HOST_PREFIX), '\'') : NULL;
    return quote != NULL && strncmp(quote, "': ", 3) == 0 ? (size_t)(quote + 3 - text) : 0;
}

static const char *reword(bool sentence, const char *stored, char buffer[ERROR_TEXT_SIZE])
{
    size_t length = strnlen(stored, ERROR_TEXT_SIZE);
    if (length == 0 || length == ERROR_TEXT_SIZE) {
        return stored;
    }
    size_t prefix = host_prefix_length(stored);
    const struct span text = {stored + prefix, length - prefix};
    struct span values[VALUES_MAX] = {0};
    const struct wording *row = sentence ? find_sentence(text, values) : find(decisions, text, values);
    if (row == NULL) {
        return stored;
    }
    struct output out = {.used = 0};
    put(&out, stored, prefix);
    put_present(&out, row, values, 0);
    text_for_people(out.text, buffer, ERROR_TEXT_SIZE);
    return buffer;
}

const char *legacy_reason_text(const char *stored, char buffer[ERROR_TEXT_SIZE])
{
    const char *text = reword(true, stored, buffer);
    return text != stored ? text : reword(false, stored, buffer);
}

static bool gives_decision(uint32_t message)
{
    return message == EVENT_VM_ASSIGNED || message == EVENT_HOST_DEAD;
}

/* Few, because the history search has to unpack these for every word of the tables. */
static bool gives_sentence(uint32_t message)
{
    switch (message) {
    case EVENT_VM_SPEC_KEPT:
    case EVENT_VM_ROLLBACK_FAILED:
    case EVENT_REPLICA_BEHIND:
    case EVENT_IMPORT_FAILED:
    case EVENT_IMPORT_RETRIES:
    case EVENT_SWITCHOVER_CANCELLED:
    case EVENT_UPDATE_CHECK_FAILED:
    case EVENT_UPDATE_STOPPED:
    case EVENT_DRILL_SKIPPED:
    case EVENT_DRILL_FAILED:
        return true;
    default:
        return false;
    }
}

const char *legacy_reason_of_event(uint32_t message, const char *stored, char buffer[ERROR_TEXT_SIZE])
{
    return gives_sentence(message) || gives_decision(message) ? reword(gives_sentence(message), stored, buffer)
                                                              : stored;
}

static bool has_word(const struct wording *table, const char *word)
{
    while (table->present != NULL && strcasestr(table->present, word) == NULL) {
        table++;
    }
    return table->present != NULL;
}

bool legacy_reason_phrase_has(const char *word)
{
    return has_word(parts, word);
}

bool legacy_reason_may_write(uint32_t message, const char *word)
{
    return gives_decision(message) ? has_word(decisions, word)
                                   : gives_sentence(message) && (has_word(sentences, word) || has_word(parts, word));
}
