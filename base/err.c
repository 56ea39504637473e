/* SPDX-License-Identifier: Apache-2.0 */
/* The table of errors, and one-line messages for people. */
#include "base/err.h"

#include <stdio.h>
#include <string.h>

#define CONVERSIONS_SIZE 128 /* all conversions of a format, without its words */
#define NAME_SIZE        32

const char *err_text(int code)
{
    switch (code) {
#define X(name, number, text)                                                            \
    case -(number):                                                                      \
        return text;
        DROVER_ERRORS(X)
#undef X
    default:
        break;
    }
    if (code == 0) {
        return "no error";
    }
    const char *name = strerrordesc_np(code < 0 ? -code : code);
    return name != NULL ? name : "unknown error";
}

/* ---- formats ---- */

/* A conversion with its name: "%.40s{mac}". */
struct conversion {
    int length, name_length;
    const char *name;
    const char *rest;
};

static struct conversion conversion_at(const char *percent)
{
    size_t length = 1 + strspn(percent + 1, "-+ #'0123456789.*hlLjzt");
    length += percent[length] != '\0';
    struct conversion found = {.length = (int)length, .name = "", .rest = percent + length};
    size_t name_length = found.rest[0] == '{' ? strspn(found.rest + 1, "abcdefghijklmnopqrstuvwxyz_") : 0;
    if (name_length > 0 && found.rest[1 + name_length] == '}') {
        found.name = found.rest + 1;
        found.name_length = (int)name_length;
        found.rest += name_length + 2;
    }
    return found;
}

/* `format` consists of the conversions of one that the compiler has checked. */
static size_t print_values(char ret_text[ERROR_TEXT_SIZE], const char *format, va_list values)
{
    va_list copy;
    va_copy(copy, values);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
#pragma GCC diagnostic ignored "-Wmissing-format-attribute"
    int length = vsnprintf(ret_text, ERROR_TEXT_SIZE, format, copy);
#pragma GCC diagnostic pop
    va_end(copy);
    return length > 0 ? (size_t)length : 0;
}

/* Prints one more conversion each time, so that only the C library has to know the types of the values. */
static void capture(struct error_detail *detail, const char *format, va_list values)
{
    char conversions[CONVERSIONS_SIZE];
    size_t used = 0, printed = 0;
    for (const char *at = strchr(format, '%'); at != NULL && !detail->incomplete; at = strchr(format, '%')) {
        const struct conversion conversion = conversion_at(at);
        char name[NAME_SIZE], text[ERROR_TEXT_SIZE] = "";
        if (at[1] == '%') {
            format = at + 2;
            continue;
        }
        format = conversion.rest;
        used += (size_t)snprintf(conversions + used, sizeof(conversions) - used, "%.*s", conversion.length, at);
        if (used >= sizeof(conversions)) {
            detail->incomplete = true;
            return;
        }
        size_t length = print_values(text, conversions, values);
        (void)snprintf(name, sizeof(name), "%.*s", conversion.name_length, conversion.name);
        error_argument_add(detail, name, text + printed);
        printed = length;
        detail->incomplete |= printed >= sizeof(text);
    }
}

const char *error_render(const char *format, const struct error_detail *detail, char ret_text[ERROR_TEXT_SIZE])
{
    struct error_argument argument = {0};
    size_t used = 0;
    while (*format != '\0' && used < ERROR_TEXT_SIZE - 1) {
        if (format[0] != '%' || format[1] == '%') {
            ret_text[used++] = *format;
            format += format[0] == '%' ? 2 : 1;
            continue;
        }
        const char *value = error_argument_next(detail, &argument) ? argument.value : "";
        size_t length = strnlen(value, ERROR_TEXT_SIZE - 1 - used);
        memcpy(ret_text + used, value, length);
        used += length;
        format = conversion_at(format).rest;
    }
    ret_text[used] = '\0';
    for (char *c = strpbrk(ret_text, "\r\n"); c != NULL; c = strpbrk(c, "\r\n")) {
        *c = ' ';
    }
    return ret_text;
}

/* ---- arguments: a name and a value for each, both terminated ---- */

void error_argument_add(struct error_detail *detail, const char *name, const char *value)
{
    size_t name_size = strlen(name) + 1, value_size = strlen(value) + 1;
    size_t size = detail->arguments_size + name_size + value_size;
    detail->incomplete |= size > sizeof(detail->arguments);
    if (!detail->incomplete) {
        memcpy(mempcpy(detail->arguments + detail->arguments_size, name, name_size), value, value_size);
        detail->arguments_size = (unsigned short)size;
    }
}

/* The struct may come from another process, so neither its size nor its terminators are trusted. */
bool error_argument_next(const struct error_detail *detail, struct error_argument *argument)
{
    const char *end =
        detail->arguments + (detail->arguments_size <= sizeof(detail->arguments) ? detail->arguments_size : 0);
    const char *name = argument->value != NULL ? strchr(argument->value, '\0') + 1 : detail->arguments;
    const char *name_end = memchr(name, '\0', (size_t)(end - name));
    if (name_end == NULL || memchr(name_end + 1, '\0', (size_t)(end - name_end - 1)) == NULL) {
        return false;
    }
    *argument = (struct error_argument){.name = name, .value = name_end + 1};
    return true;
}

bool error_argument_is_guest(const struct error_argument *argument)
{
    return strcmp(argument->name, ERROR_GUEST) == 0 || strcmp(argument->name, ERROR_OTHER_GUEST) == 0;
}

/* ---- errors ---- */

int error_refuse_va(struct error *err, int code, const char *reason, const char *field, const char *format,
                    va_list values)
{
    if (err == NULL) {
        return code;
    }
    struct error_detail detail = {0}; /* the values may point into `err` */
    capture(&detail, format, values);
    detail.field_certain = field != NULL && field[0] == ERROR_CERTAIN[0];
    (void)snprintf(detail.field, sizeof(detail.field), "%s", field != NULL ? field + detail.field_certain : "");
    err->code = code;
    err->reason = reason;
    err->detail = detail;
    (void)error_render(format, &detail, err->text);
    return code;
}

int error_set(struct error *err, int code, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int rv = error_refuse_va(err, code, NULL, NULL, format, values);
    va_end(values);
    return rv;
}

int error_refuse(struct error *err, int code, const char *reason, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int rv = error_refuse_va(err, code, reason, NULL, format, values);
    va_end(values);
    return rv;
}

int error_refuse_field(struct error *err, int code, const char *reason, const char *field, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int rv = error_refuse_va(err, code, reason, field, format, values);
    va_end(values);
    return rv;
}

int error_blame(struct error *err, int rv, const char *field)
{
    if (rv != 0 && err != NULL) {
        (void)snprintf(err->detail.field, sizeof(err->detail.field), "%s", field);
        err->detail.field_certain = true;
    }
    return rv;
}

int error_at(struct error *err, int rv, size_t index)
{
    const char *slot = rv != 0 && err != NULL ? strstr(err->detail.field, "[]") : NULL;
    char field[ERROR_FIELD_SIZE] = "";
    if (slot != NULL && snprintf(field, sizeof(field), "%.*s[%zu]%s", (int)(slot - err->detail.field),
                                 err->detail.field, index, slot + 2) < ERROR_FIELD_SIZE) {
        memcpy(err->detail.field, field, sizeof(field));
    }
    return rv;
}

int error_inherit(struct error *err, int rv, const struct error *cause)
{
    if (rv == 0 || err == NULL) {
        return rv;
    }
    for (struct error_argument argument = {0}; error_argument_next(&cause->detail, &argument);) {
        if (error_argument_is_guest(&argument)) {
            error_argument_add(&err->detail, argument.name, argument.value);
        }
    }
    err->detail.incomplete |= cause->detail.incomplete;
    return rv;
}

struct error error_of_text(int code, const char *reason, const char *text)
{
    struct error err = {0};
    (void)error_refuse(&err, code, reason, "%s", text != NULL ? text : "");
    return err;
}

int error_copy(struct error *err, const struct error *from)
{
    if (err != NULL) {
        bool stored = err->stored;
        *err = *from;
        err->stored = stored;
    }
    return from->code;
}

bool error_is(const struct error *err, const char *reason)
{
    return err->reason != NULL && strcmp(err->reason, reason) == 0;
}
