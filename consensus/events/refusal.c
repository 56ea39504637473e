/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/events/refusal.h"

#define ROW(number, name, code, reason, field, format) [number] = {DROVER_##code, reason, field, REFUSAL_##name, NULL},
#define TWIN(number, name, code, reason, field, format)                                                                \
    [number] = {DROVER_##code, reason, field, REFUSAL_##name, LEGACY_REFUSAL_##name},

static const struct refusal_row rows[] = {REFUSAL_CATALOG(TWIN, ROW)};

const struct refusal_row *refusal_row(unsigned message)
{
    return message < sizeof(rows) / sizeof(rows[0]) && rows[message].format != NULL ? &rows[message] : NULL;
}

int refusal_set_va(struct error *err, enum refusal_message message, const char *format, va_list values)
{
    const struct refusal_row *row = &rows[message];
    if (err != NULL) {
        (void)error_refuse_va(err, row->code, row->reason, row->field, format, values);
        err->detail.message = message;
        if (err->stored && row->frozen != NULL) {
            (void)error_render(row->frozen, &err->detail, err->text);
        }
    }
    return row->code;
}

int refusal_set(struct error *err, enum refusal_message message, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int rv = refusal_set_va(err, message, format, values);
    va_end(values);
    return rv;
}
