/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between the data of a struct error and the message Reason. Pure. */
#ifndef DROVER_PROTO_REASON_WIRE_H
#define DROVER_PROTO_REASON_WIRE_H

#include "base/err.h"
#include "proto/cluster/reason.pb-c.h"

#define REASON_WIRE_ARGUMENTS_MAX 16u

#define PROBLEM(name) DROVER__PROBLEM_CODE__PROBLEM_##name

/* It points into itself, so it cannot be copied. */
struct reason_wire {
    Drover__Reason message;
    Drover__ReasonArgument items[REASON_WIRE_ARGUMENTS_MAX], *list[REASON_WIRE_ARGUMENTS_MAX];
};

/* Borrows `code`, which may be NULL, and `detail`. Returns `&wire->message`. */
Drover__Reason *reason_wire_init(struct reason_wire *wire, const char *code, const struct error_detail *detail);
/* Accepts any message, and NULL. Arguments that do not fit make the result `incomplete`. */
void reason_wire_detail(const Drover__Reason *message, struct error_detail *ret_detail);

#endif
