/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes and reads the reasons in records and events. A record has two fields for one: the string `X` and the message
 * `coded_X`. The string is empty exactly if there is no reason. Otherwise it holds one of these:
 *
 *     free text that arrived in a command
 *     a frozen sentence, if a handler gave the reason below cluster level 4
 *     the reason's code, from that level on; only then is the message present
 *
 * So display a reason only with REASON_TEXT(), and never store the result in a handler. Pure.
 */
#ifndef DROVER_CONSENSUS_EVENTS_REASON_H
#define DROVER_CONSENSUS_EVENTS_REASON_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "consensus/events/reason_catalog.h"
#include "proto/reason_wire.h"

#define REASON_CODED_LEVEL   4u
#define REASON_ARGUMENTS_MAX 3u
#define REASON_CODE_SIZE     64u

/* One of the forms below. Everything is borrowed. All zeros, or a NULL pointer to it, mean that there is no reason. */
struct reason {
    enum reason_code code;
    const char *arguments[REASON_ARGUMENTS_MAX];
    const struct error *refusal; /* of a check that ran with `stored` set */
    const char *text;
    const Drover__Reason *coded;
};

/* These are valid until the end of the enclosing block. */
#define REASON(name)               REASON_BY_CODE(REASON_##name)
#define REASON_BY_CODE(value)      (&(const struct reason){.code = (value)})
#define REASON_WITH(name, ...)     (&(const struct reason){.code = REASON_##name, .arguments = {__VA_ARGS__}})
#define REASON_REFUSAL(err)        (&(const struct reason){.refusal = (err)})
#define REASON_REPORTED(free_text) (&(const struct reason){.text = (free_text)})
#define REASON_OF(record, field)   (&(const struct reason){.text = (record)->field, .coded = (record)->coded_##field})
#define REASON_SHOWN(reason)       reason_text((reason), (char[ERROR_TEXT_SIZE]){0})
#define REASON_TEXT(record, field) REASON_SHOWN(REASON_OF(record, field))

/* For the API; "" unless the reason is stored with a code. */
#define REASON_CODE(record, field) ((record)->coded_##field != NULL ? (record)->field : "")

/* A problem that a host has reported, behind the host's name unless that is NULL or empty. */
struct reason reason_from_host(const char *host, const char *problem);

/* ---- writing ---- */

/* The two fields as a cluster of some level stores them. It points into itself and into the reason's sources. */
struct reason_draft {
    const char *text;
    const Drover__Reason *coded;
    /* Private. */
    char buffer[ERROR_TEXT_SIZE];
    struct error_detail detail;
    struct reason_wire wire;
};

void reason_draft_init(struct reason_draft *draft, uint32_t level, const struct reason *reason);
/* Whether a cluster of this level would store the same for both. */
bool reason_equal(uint32_t level, const struct reason *one, const struct reason *other);

/* ---- reading ---- */

bool reason_is_given(const struct reason *reason);
/* The text for users: `buffer`, or the reason's free text. An unknown code reads as itself. */
const char *reason_text(const struct reason *reason, char buffer[ERROR_TEXT_SIZE]);
/* Of a stored reason. A frozen sentence is recognised only if the row has no arguments. */
bool reason_is(const struct reason *stored, enum reason_code code);
/* Whether the text of any code contains the word. Case is ignored. */
bool reason_may_write(const char *word);

#endif
