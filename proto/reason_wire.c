/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/reason_wire.h"

#include <stdint.h>
#include <stdio.h>

static char *borrow(const char *text)
{
    return (char *)(uintptr_t)(text != NULL ? text : ""); /* only read */
}

Drover__Reason *reason_wire_init(struct reason_wire *wire, const char *code, const struct error_detail *detail)
{
    Drover__Reason *message = &wire->message;
    drover__reason__init(message);
    message->code = borrow(code);
    message->message = detail->message;
    message->field = borrow(detail->field);
    message->field_certain = detail->field_certain;
    message->incomplete = detail->incomplete;
    message->arguments = wire->list;
    for (struct error_argument argument = {0}; error_argument_next(detail, &argument);) {
        if (message->n_arguments == REASON_WIRE_ARGUMENTS_MAX) {
            message->incomplete = true;
            break;
        }
        Drover__ReasonArgument *item = &wire->items[message->n_arguments];
        drover__reason_argument__init(item);
        item->name = borrow(argument.name);
        item->value = borrow(argument.value);
        wire->list[message->n_arguments++] = item;
    }
    return message;
}

void reason_wire_detail(const Drover__Reason *message, struct error_detail *ret_detail)
{
    *ret_detail = (struct error_detail){0};
    if (message == NULL) {
        return;
    }
    for (size_t i = 0; i < message->n_arguments && !ret_detail->incomplete; i++) {
        error_argument_add(ret_detail, message->arguments[i]->name, message->arguments[i]->value);
    }
    (void)snprintf(ret_detail->field, sizeof(ret_detail->field), "%s", message->field); /* cut is fine */
    ret_detail->message = message->message;
    ret_detail->field_certain = message->field_certain != 0;
    ret_detail->incomplete |= message->incomplete != 0;
}
