/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the fields of a JSON object strictly. */
#include "node-agent/api/json/json_reader.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/formats/encoding.h"
#include "base/err.h"
#include "base/formats/size.h"

/* As Windows saves it: with a byte-order mark, or as UTF-16. */
static bool is_converted(const uint8_t *data, size_t size)
{
    return size >= 2 && (data[0] >= 0xef || data[0] == 0 || data[1] == 0);
}

int json_parse_object(const void *data, size_t size, json_t **ret_object,
                      struct error *err)
{
    CLEANUP(buffer_done) struct buffer text = {0};
    json_error_t error;
    if (is_converted(data, size) && encoding_to_utf8(data, size, &text) == 0) {
        data = text.data != NULL ? (const void *)text.data : "";
        size = text.size;
    }
    json_t *value = json_loadb(data, size, JSON_REJECT_DUPLICATES, &error);
    if (value == NULL) {
        return error_refuse(err, DROVER_EBADINPUT, "body_not_json",
                            "the body is not valid JSON: line %d, column %d: %s", error.line,
                            error.column, error.text);
    }
    if (!json_is_object(value)) {
        json_decref(value);
        return error_refuse(err, DROVER_EBADINPUT, "body_not_object", "the body must be a JSON object: {...}");
    }
    *ret_object = value;
    return 0;
}

void json_reader_init(struct json_reader *reader, const json_t *object, const char *where,
                      struct error *err)
{
    *reader = (struct json_reader){.object = object, .err = err};
    (void)snprintf(reader->where, sizeof(reader->where), "%s", where);
}

static const json_t *ask(struct json_reader *reader, const char *name)
{
    for (unsigned i = 0; i < reader->asked_count; i++) {
        if (strcmp(reader->asked[i], name) == 0) {
            return json_object_get(reader->object, name);
        }
    }
    CHECK(reader->asked_count < JSON_READER_FIELDS);
    reader->asked[reader->asked_count++] = name;
    return json_object_get(reader->object, name);
}

/* Only the first complaint is kept. */
static void refuse(struct json_reader *reader, const char *reason, const char *name, const char *text)
{
    if (reader->rv == 0) {
        char field[ERROR_FIELD_SIZE];
        (void)snprintf(field, sizeof(field), "%s%s", reader->where, name);
        reader->rv = error_refuse(reader->err, DROVER_EBADINPUT, reason, "%s%s: %s", reader->where, name, text);
        (void)error_blame(reader->err, reader->rv, field);
    }
}

static void complain(struct json_reader *reader, const char *name, const char *text)
{
    refuse(reader, "field_invalid", name, text);
}

const char *json_reader_text(struct json_reader *reader, const char *name,
                             const char *fallback)
{
    const json_t *value = ask(reader, name);
    if (value == NULL) {
        return fallback;
    }
    if (!json_is_string(value)) {
        complain(reader, name, "must be a string");
        return fallback;
    }
    return json_string_value(value);
}

bool json_reader_bool(struct json_reader *reader, const char *name, bool fallback)
{
    const json_t *value = ask(reader, name);
    if (value == NULL) {
        return fallback;
    }
    if (!json_is_boolean(value)) {
        complain(reader, name,
                 json_is_string(value) ? "must be true or false, without quotes" : "must be true or false");
        return fallback;
    }
    return json_is_true(value);
}

uint64_t json_reader_number(struct json_reader *reader, const char *name, uint64_t least,
                            uint64_t most, uint64_t fallback)
{
    char text[96];
    const json_t *value = ask(reader, name);
    if (value == NULL) {
        return fallback;
    }
    json_int_t number = json_integer_value(value);
    if (!json_is_integer(value) || number < 0 || (uint64_t)number < least ||
        (uint64_t)number > most) {
        (void)snprintf(text, sizeof(text), "must be an integer from %" PRIu64 " to %" PRIu64 "%s", least, most,
                       json_is_string(value) ? ", without quotes" : "");
        complain(reader, name, text);
        return fallback;
    }
    return (uint64_t)number;
}

/* Throughout the API, a size with one of these names is per second. */
static bool is_rate(const char *name)
{
    return strcmp(name, "bandwidth") == 0 || strcmp(name, "limit") == 0 || strcmp(name, "limit_night") == 0;
}

uint64_t json_reader_size(struct json_reader *reader, const char *name, bool or_none)
{
    uint64_t bytes = 0;
    struct error err = {0};
    const json_t *value = ask(reader, name);
    if (value == NULL || (or_none && json_string_length(value) == 0 &&
                          json_is_string(value))) {
        return 0;
    }
    if (!json_is_string(value) ||
        (is_rate(name) ? size_read_limit : size_read)(json_string_value(value), SIZE_OF_API, &bytes, &err) != 0) {
        complain(reader, name,
                 err.text[0] != '\0' ? err.text
                 : is_rate(name)     ? "must be a rate with a unit, such as \"100Mbit/s\" or \"10MB/s\""
                                     : "must be a size with a unit, as a string, such as \"512M\" or \"4G\"");
        return 0;
    }
    return bytes;
}

const json_t *json_reader_array(struct json_reader *reader, const char *name, size_t most)
{
    char text[96];
    const json_t *value = ask(reader, name);
    if (value == NULL) {
        return NULL;
    }
    if (!json_is_array(value)) {
        complain(reader, name, "must be a list: [...]");
        return NULL;
    }
    if (json_array_size(value) > most) {
        (void)snprintf(text, sizeof(text), "has %zu entries: the limit is %zu",
                       json_array_size(value), most);
        complain(reader, name, text);
        return NULL;
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (!json_is_object(json_array_get(value, i))) {
            complain(reader, name, "each entry must be an object: {...}");
            return NULL;
        }
    }
    return value;
}

const json_t *json_reader_object(struct json_reader *reader, const char *name)
{
    const json_t *value = ask(reader, name);
    if (value != NULL && !json_is_object(value)) {
        complain(reader, name, "must be an object: {...}");
        return NULL;
    }
    return value;
}

void json_reader_require(struct json_reader *reader, const char *name)
{
    if (ask(reader, name) == NULL) {
        reader->lacks = reader->lacks || reader->rv == 0;
        refuse(reader, "field_missing", name, "is required");
    }
}

static bool was_asked(const struct json_reader *reader, const char *name)
{
    for (unsigned i = 0; i < reader->asked_count; i++) {
        if (strcmp(reader->asked[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* The names that would have been right, as far as they fit. */
static void complain_unknown(struct json_reader *reader, const char *name)
{
    char text[200] = "unknown field: omit it";
    size_t used = 0;
    for (unsigned i = 0; i < reader->asked_count; i++) {
        int more =
            snprintf(text + used, sizeof(text) - used, "%s%s",
                     i == 0 ? "unknown field; valid fields are " : ", ", reader->asked[i]);
        if (more < 0 || (size_t)more + sizeof(", ...") > sizeof(text) - used) {
            memcpy(text + used, ", ...", sizeof(", ..."));
            break;
        }
        used += (size_t)more;
    }
    if (reader->lacks) {
        reader->rv = 0; /* what is missing may stand here, mistyped */
    }
    char shown[48];
    (void)snprintf(shown, sizeof(shown), "%s", name);
    refuse(reader, "field_unknown", shown, text);
}

int json_reader_end(struct json_reader *reader)
{
    const char *name = NULL;
    json_t *value = NULL;
    json_object_foreach((json_t *)reader->object, name, value)
    {
        if (!was_asked(reader, name)) {
            complain_unknown(reader, name);
        }
    }
    return reader->rv;
}

void json_size_text(uint64_t bytes, char ret_text[JSON_SIZE_TEXT_SIZE])
{
    static const char units[] = "BKMGT";
    unsigned unit = 0;
    while (unit < 4 && bytes != 0 && bytes % 1024 == 0) {
        bytes /= 1024;
        unit++;
    }
    (void)snprintf(ret_text, JSON_SIZE_TEXT_SIZE, "%" PRIu64 "%c", bytes, units[unit]);
}
