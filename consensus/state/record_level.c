/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/record_level.h"

#include <stdbool.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "consensus/state/record.h"

#define NUMBERS_OF_A_LEVEL 1000u

uint32_t record_level_of_number(uint32_t number)
{
    return number < NUMBERS_OF_A_LEVEL ? 0 : number / NUMBERS_OF_A_LEVEL + 1;
}

static void clear_value(ProtobufCType type, void *values, size_t index)
{
    switch (type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        record_free(TAKE(((ProtobufCMessage **)values)[index]));
        break;
    case PROTOBUF_C_TYPE_STRING:
        record_clear_string((char **)values + index);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        free(((ProtobufCBinaryData *)values)[index].data);
        ((ProtobufCBinaryData *)values)[index] = (ProtobufCBinaryData){0};
        break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_DOUBLE:
        ((uint64_t *)values)[index] = 0;
        break;
    default:
        ((uint32_t *)values)[index] = 0;
    }
}

static void trim_field(ProtobufCMessage *message, const ProtobufCFieldDescriptor *field, uint32_t level)
{
    CHECK((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0);
    bool repeated = field->label == PROTOBUF_C_LABEL_REPEATED, newer = record_level_of_number(field->id) > level;
    void *at = (char *)message + field->offset, *values = repeated ? *(void **)at : at;
    size_t one = 1, *count = repeated ? (size_t *)((char *)message + field->quantifier_offset) : &one;
    for (size_t i = 0; i < *count; i++) {
        if (newer) {
            clear_value(field->type, values, i);
        } else if (field->type == PROTOBUF_C_TYPE_MESSAGE && ((ProtobufCMessage **)values)[i] != NULL) {
            record_level_trim(((ProtobufCMessage **)values)[i], level);
        }
    }
    if (newer) {
        *count = 0; /* the array is freed with the message */
    }
}

void record_level_trim(ProtobufCMessage *message, uint32_t level)
{
    while (message->n_unknown_fields > 0) {
        free(message->unknown_fields[--message->n_unknown_fields].data);
    }
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        trim_field(message, &message->descriptor->fields[i], level);
    }
}
