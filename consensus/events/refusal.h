/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses with a row of refusal_catalog.h, which gives the code, the reason, the field and the text. Pure. */
#ifndef DROVER_CONSENSUS_EVENTS_REFUSAL_H
#define DROVER_CONSENSUS_EVENTS_REFUSAL_H

#include "base/err.h"
#include "consensus/events/refusal_catalog.h"

enum refusal_message {
#define ROW(number, name, code, reason, field, format) REFUSAL_NUMBER_##name = (number),
    REFUSAL_CATALOG(ROW, ROW)
#undef ROW
};

/* The compiler checks the values of a refusal against these. */
#define ROW(number, name, code, reason, field, format)                                                                 \
    __attribute__((unused)) static const char REFUSAL_##name[] = format;
REFUSAL_CATALOG(ROW, ROW)
#undef ROW

#define REFUSAL(name) REFUSAL_NUMBER_##name, REFUSAL_##name

/* A phrase that stands for a conversion. New refusals have none: give each case a row. */
#define LEGACY_WORDING(stored, name) ((stored) ? LEGACY_REFUSAL_##name : REFUSAL_##name)
#define ERROR_WORDING(err, name)     LEGACY_WORDING((err) != NULL && (err)->stored, name)
#define STEP_WORDING(step, name)     LEGACY_WORDING((step)->stores_refusal, name)

struct refusal_row {
    int code;
    const char *reason, *field, *format;
    const char *frozen; /* its twin in legacy_refusal.h, or NULL */
};

/* NULL: the message is 0, or of a newer release. */
const struct refusal_row *refusal_row(unsigned message);

/* refusal_set(err, REFUSAL(MAC_INVALID), nic->mac) fills `err` (which may be NULL), and returns the row's code. */
int refusal_set(struct error *err, enum refusal_message message, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
int refusal_set_va(struct error *err, enum refusal_message message, const char *format, va_list values)
    __attribute__((format(printf, 3, 0)));

#endif
