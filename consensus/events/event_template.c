/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/events/event_template.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "consensus/spec/text.h"

#define WORD_SIZE  32u /* of an argument's name, a formatter, or a value that is compared */
#define DIGITS_MAX 20u

struct output {
    char text[ERROR_TEXT_SIZE];
    size_t used;
    bool faulty;
};

/* What placeholders refer to: the arguments, or one item of a list. */
struct scope {
    const ProtobufCMessage *message;
    const char *item;
};

/* One argument. The number of a list is its length. */
struct value {
    const char *text;
    uint64_t number;
    const Drover__UpdateOptions *options;
    char *const *names;
    Drover__EventChange *const *changes;
};

static void put(struct output *out, const char *text, size_t length)
{
    size_t room = sizeof(out->text) - 1 - out->used;
    length = length < room ? length : room;
    memcpy(out->text + out->used, text, length);
    out->used += length;
}

static void put_text(struct output *out, const char *text)
{
    put(out, text, strlen(text));
}

static void put_number(struct output *out, uint64_t number)
{
    char digits[DIGITS_MAX];
    size_t first = sizeof(digits);
    do {
        digits[--first] = (char)('0' + number % 10);
        number /= 10;
    } while (number != 0);
    put(out, digits + first, sizeof(digits) - first);
}

/* ---- formatters ---- */

const char *event_template_size(uint64_t bytes, char ret_text[EVENT_TEMPLATE_SIZE_TEXT_SIZE])
{
    static const char units[] = "MGTP";
    unsigned unit = 0;
    uint64_t whole = bytes >> 20;
    while (whole >= 1024 && whole % 1024 == 0 && units[unit + 1] != '\0') {
        whole /= 1024;
        unit++;
    }
    if (whole >= 10240 && units[unit + 1] != '\0') {
        whole /= 1024; /* 120 GiB reads better than 123456 MiB */
        unit++;
    }
    (void)snprintf(ret_text, EVENT_TEMPLATE_SIZE_TEXT_SIZE, "%" PRIu64 " %ciB", whole, units[unit]);
    return ret_text;
}

const char *event_template_command(const Drover__UpdateOptions *options, char ret_text[EVENT_TEMPLATE_COMMAND_SIZE])
{
    static const Drover__UpdateOptions none = DROVER__UPDATE_OPTIONS__INIT;
    char debian[24] = "", days[24] = "";
    options = options != NULL ? options : &none;
    if (options->debian != 0) {
        (void)snprintf(debian, sizeof(debian), " --debian %u", (unsigned)options->debian);
    }
    if (options->try_days != 0) {
        (void)snprintf(days, sizeof(days), " --try-days %u", (unsigned)options->try_days);
    }
    (void)snprintf(ret_text, EVENT_TEMPLATE_COMMAND_SIZE, "drover cluster update%s%s%s%s%s%s",
                   options->security ? " --security" : "", debian, days, options->stop_vms ? " --stop-vms" : "",
                   options->no_drill ? " --no-drill" : "", options->two_hosts ? " --two-hosts" : "");
    return ret_text;
}

static void put_time(struct output *out, uint64_t unix_ms, bool date_only)
{
    char text[WORD_SIZE];
    time_t seconds = (time_t)(unix_ms / 1000);
    struct tm utc = {0};
    bool known = gmtime_r(&seconds, &utc) != NULL &&
                 strftime(text, sizeof(text), date_only ? "%Y-%m-%d" : "%Y-%m-%d %H:%M:%S UTC", &utc) != 0;
    put_text(out, known ? text : "an unknown time");
}

static void put_formatted(struct output *out, const struct value *value, const char *formatter)
{
    char text[EVENT_TEMPLATE_COMMAND_SIZE];
    uint64_t number = value->number;
    if (value->text != NULL && formatter[0] >= '1' && formatter[0] <= '9') {
        put(out, value->text, strnlen(value->text, strtoul(formatter, NULL, 10)));
    } else if (strcmp(formatter, "thousandths") == 0) { /* 12345: "12.3" */
        put_number(out, number / 1000);
        put_text(out, ".");
        put_number(out, number % 1000 / 100);
    } else if (strcmp(formatter, "ms_rounded") == 0) { /* 12360 microseconds: "12.4" */
        uint64_t tenths = number / 100 + (number % 100 >= 50);
        put_number(out, tenths / 10);
        put_text(out, ".");
        put_number(out, tenths % 10);
    } else if (strcmp(formatter, "some_size") == 0 && number < (1u << 20)) { /* old events store whole MiB */
        put_text(out, "less than 1 MiB");
    } else if (strcmp(formatter, "size") == 0 || strcmp(formatter, "some_size") == 0) {
        put_text(out, event_template_size(number, text));
    } else if (strcmp(formatter, "mib") == 0) {
        put_number(out, number >> 20);
    } else if (strcmp(formatter, "seconds") == 0) { /* of milliseconds, as the next three */
        put_number(out, number / 1000);
    } else if (strcmp(formatter, "seconds_rounded") == 0) {
        put_number(out, (number + 500) / 1000);
    } else if (strcmp(formatter, "seconds_up") == 0) {
        put_number(out, number / 1000 + (number % 1000 != 0));
    } else if (strcmp(formatter, "minutes_up") == 0) {
        put_number(out, (number + 59999) / 60000);
    } else if (strcmp(formatter, "clock") == 0) { /* of a minute of the day */
        (void)snprintf(text, sizeof(text), "%02" PRIu64 ":%02" PRIu64, number / 60, number % 60);
        put_text(out, text);
    } else if (strcmp(formatter, "time") == 0 || strcmp(formatter, "date") == 0) {
        put_time(out, number, formatter[0] == 'd');
    } else if (strcmp(formatter, "command") == 0) {
        put_text(out, event_template_command(value->options, text));
    } else {
        out->faulty = true;
    }
}

/* ---- placeholders ---- */

static const char *read_word(const char *at, char ret_word[WORD_SIZE])
{
    size_t length = 0;
    for (; length < WORD_SIZE - 1 && ((*at >= 'a' && *at <= 'z') || (*at >= '0' && *at <= '9') || *at == '_'); at++) {
        ret_word[length++] = *at;
    }
    ret_word[length] = '\0';
    return at;
}

static struct value find(struct output *out, const struct scope *scope, const char *name)
{
    if (name[0] == '\0' && scope->item != NULL) {
        return (struct value){.text = scope->item};
    }
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(scope->message->descriptor, name);
    if (field == NULL) {
        out->faulty = true;
        return (struct value){.text = ""};
    }
    const void *at = (const char *)scope->message + field->offset;
    const Drover__EventArguments *arguments = (const void *)scope->message; /* nothing else has lists or messages */
    bool list = field->label == PROTOBUF_C_LABEL_REPEATED;
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        return list ? (struct value){.number = arguments->n_names, .names = arguments->names}
                    : (struct value){.text = *(const char *const *)at};
    case PROTOBUF_C_TYPE_MESSAGE:
        return list ? (struct value){.number = arguments->n_changes, .changes = arguments->changes}
                    : (struct value){.number = arguments->options != NULL, .options = arguments->options};
    case PROTOBUF_C_TYPE_BOOL:
        return (struct value){.number = *(const protobuf_c_boolean *)at != 0};
    default:
        return (struct value){.number = *(const uint64_t *)at};
    }
}

/* Returns the end of the branch. */
static const char *put_branch(struct output *out, const struct scope *scope, const char *at);

const char *event_template_branch_end(const char *at)
{
    for (unsigned depth = 0; *at != '\0' && (depth > 0 || (*at != '|' && *at != '}')); at++) {
        depth += *at == '{';
        depth -= *at == '}';
    }
    return at;
}

static const char *put_choice(struct output *out, const struct scope *scope, const char *at, bool first)
{
    at = first ? put_branch(out, scope, at) : event_template_branch_end(at);
    if (*at != '|') {
        return at;
    }
    return first ? event_template_branch_end(at + 1) : put_branch(out, scope, at + 1);
}

static const char *put_list(struct output *out, const struct scope *scope, const char *at, const struct value *list)
{
    const char *end = event_template_branch_end(at);
    for (size_t i = 0; (list->names != NULL || list->changes != NULL) && i < list->number; i++) {
        const struct scope item = {.message = list->changes != NULL ? &list->changes[i]->base : scope->message,
                                   .item = list->names != NULL ? list->names[i] : NULL};
        if (i > 0 && *end == '|') {
            (void)put_branch(out, scope, end + 1);
        }
        (void)put_branch(out, &item, at);
    }
    return *end == '|' ? event_template_branch_end(end + 1) : end;
}

/* `at` is behind the '{'; returns what is behind the '}'. */
static const char *put_placeholder(struct output *out, const struct scope *scope, const char *at)
{
    char word[WORD_SIZE];
    at = read_word(at, word);
    const struct value value = find(out, scope, word);
    bool holds = value.text != NULL ? value.text[0] != '\0' : value.number != 0;
    if (*at == '=') {
        at = read_word(at + 1, word);
        holds = value.text != NULL ? strcmp(value.text, word) == 0 : value.number == strtoull(word, NULL, 10);
    }
    if (*at == '?') {
        at = put_choice(out, scope, at + 1, holds);
    } else if (*at == '*') {
        at = put_list(out, scope, at + 1, &value);
    } else if (*at == ':') {
        at = read_word(at + 1, word);
        put_formatted(out, &value, word);
    } else if (value.text != NULL) {
        put_text(out, value.text);
    } else {
        put_number(out, value.number);
    }
    out->faulty |= *at != '}';
    return *at == '}' ? at + 1 : at;
}

static const char *put_branch(struct output *out, const struct scope *scope, const char *at)
{
    for (;;) {
        size_t length = strcspn(at, "{|}");
        put(out, at, length);
        if (at[length] != '{') {
            return at + length;
        }
        at = put_placeholder(out, scope, at + length + 1);
    }
}

static bool is_printable_ascii(const char *text, size_t length)
{
    unsigned others = 0;
    for (size_t i = 0; i < length; i++) {
        others |= (uint8_t)(text[i] - ' ') > '~' - ' ';
    }
    return others == 0;
}

bool event_template_render(const char *template, const Drover__EventArguments *arguments,
                           char ret_text[ERROR_TEXT_SIZE])
{
    static const Drover__EventArguments none = DROVER__EVENT_ARGUMENTS__INIT;
    const struct scope scope = {.message = arguments != NULL ? &arguments->base : &none.base};
    struct output out = {.used = 0};
    const char *end = put_branch(&out, &scope, template);
    if (is_printable_ascii(out.text, out.used)) { /* a search renders a million of them */
        memcpy(ret_text, out.text, out.used + 1);
    } else {
        text_for_people(out.text, ret_text, ERROR_TEXT_SIZE);
    }
    return !out.faulty && *end == '\0';
}
