/* SPDX-License-Identifier: Apache-2.0 */
#include "base/formats/protobuf_depth.h"

#include <protobuf-c/protobuf-c.h>
#include <stdint.h>

struct span {
    const uint8_t *data;
    size_t size;
};

static bool take_varint(struct span *rest, uint64_t *ret_value)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && rest->size > 0; shift += 7) {
        uint8_t byte = *rest->data++;
        rest->size--;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            *ret_value = value;
            return true;
        }
    }
    return false;
}

/* The size of what remains of the field's value. */
static bool take_size(struct span *rest, uint64_t wire_type, uint64_t *ret_size)
{
    uint64_t unused;
    switch (wire_type) {
    case PROTOBUF_C_WIRE_TYPE_VARINT:
        *ret_size = 0;
        return take_varint(rest, &unused);
    case PROTOBUF_C_WIRE_TYPE_32BIT:
        *ret_size = sizeof(uint32_t);
        return true;
    case PROTOBUF_C_WIRE_TYPE_64BIT:
        *ret_size = sizeof(uint64_t);
        return true;
    case PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED:
        return take_varint(rest, ret_size);
    default:
        return false;
    }
}

static bool fits(const ProtobufCMessageDescriptor *descriptor, struct span rest, unsigned depth)
{
    while (rest.size > 0) {
        uint64_t key = 0, size = 0;
        if (!take_varint(&rest, &key) || !take_size(&rest, key & 7, &size) || size > rest.size) {
            return false;
        }
        const ProtobufCFieldDescriptor *field =
            (key & 7) == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED
                ? protobuf_c_message_descriptor_get_field(descriptor, (unsigned)(key >> 3))
                : NULL;
        if (field != NULL && field->type == PROTOBUF_C_TYPE_MESSAGE &&
            (depth == PROTOBUF_DEPTH_MAX || !fits(field->descriptor, (struct span){rest.data, size}, depth + 1))) {
            return false;
        }
        rest.data += size;
        rest.size -= size;
    }
    return true;
}

bool protobuf_depth_valid(const struct ProtobufCMessageDescriptor *descriptor, const void *data, size_t size)
{
    return fits(descriptor, (struct span){data, size}, 1);
}
