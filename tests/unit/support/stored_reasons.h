/* SPDX-License-Identifier: Apache-2.0 */
/* Checks every coded reason of a state: it belongs to the string beside it, and a catalog has its text. */
#ifndef DROVER_TESTS_UNIT_SUPPORT_STORED_REASONS_H
#define DROVER_TESTS_UNIT_SUPPORT_STORED_REASONS_H

#include <string.h>

#include "consensus/events/reason.h"
#include "tests/unit/support/unit.h"

static inline void assert_stored_reasons(const ProtobufCMessage *message, uint32_t level)
{
    static const char prefix[] = "coded_";
    const char *base = (const char *)message;
    for (unsigned i = 0; message != NULL && i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        if (field->type != PROTOBUF_C_TYPE_MESSAGE) {
            continue;
        }
        const void *value = *(const void *const *)(base + field->offset);
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            for (size_t k = 0; k < *(const size_t *)(base + field->quantifier_offset); k++) {
                assert_stored_reasons(((const ProtobufCMessage *const *)value)[k], level);
            }
        } else if (value != NULL && strncmp(field->name, prefix, strlen(prefix)) == 0) {
            field = protobuf_c_message_descriptor_get_field_by_name(message->descriptor, field->name + strlen(prefix));
            const struct reason stored = {.text = *(const char *const *)(base + field->offset), .coded = value};
            assert_true(level >= REASON_CODED_LEVEL);
            assert_string_equal(stored.text, stored.coded->code);
            assert_string_not_equal(REASON_SHOWN(&stored), stored.text);
        } else {
            assert_stored_reasons(value, level);
        }
    }
}

#endif
