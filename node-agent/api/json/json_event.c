/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/json/json_event.h"

#include "consensus/events/event.h"
#include "consensus/events/reason.h"

static json_t *message_json(const ProtobufCMessage *message);

/* NULL: it is not set. */
static json_t *value_json(const ProtobufCFieldDescriptor *field, const void *at)
{
    uint64_t number = 0;
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        return **(const char *const *)at != '\0' ? json_string(*(const char *const *)at) : NULL;
    case PROTOBUF_C_TYPE_MESSAGE:
        return *(const ProtobufCMessage *const *)at != NULL ? message_json(*(const ProtobufCMessage *const *)at) : NULL;
    case PROTOBUF_C_TYPE_BOOL:
        return *(const protobuf_c_boolean *)at ? json_true() : NULL;
    case PROTOBUF_C_TYPE_UINT32:
        number = *(const uint32_t *)at;
        break;
    case PROTOBUF_C_TYPE_UINT64:
        number = *(const uint64_t *)at;
        break;
    default:
        break;
    }
    return number != 0 ? json_integer((json_int_t)number) : NULL;
}

/* The items are strings or messages, and so pointers. */
static json_t *list_json(const ProtobufCFieldDescriptor *field, const void *const *items, size_t count)
{
    json_t *list = count > 0 ? json_array() : NULL;
    for (size_t i = 0; list != NULL && i < count; i++) {
        (void)json_array_append_new(list, value_json(field, &items[i])); /* an empty one is left out */
    }
    return list;
}

static json_t *message_json(const ProtobufCMessage *message)
{
    json_t *object = json_object();
    for (unsigned i = 0; object != NULL && i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *at = (const char *)message + field->offset;
        const void *count = (const char *)message + field->quantifier_offset;
        json_t *value = field->label == PROTOBUF_C_LABEL_REPEATED
                            ? list_json(field, *(const void *const *const *)at, *(const size_t *)count)
                            : value_json(field, at);
        if (value != NULL) {
            (void)json_object_set_new(object, field->name, value); /* without memory it is left out */
        }
    }
    return object;
}

json_t *json_event_arguments(const Drover__Event *event)
{
    struct legacy_event_storage storage;
    Drover__EventArguments arguments = *event_read(event, &storage);
    const struct reason *reason = REASON_OF(&arguments, reason);
    arguments.coded_reason = NULL;
    json_t *object = message_json(&arguments.base);
    if (reason->coded != NULL) {
        (void)json_object_set_new(object, "reason", json_string(REASON_SHOWN(reason))); /* as above */
        (void)json_object_set_new(object, "reason_code", json_string(reason->text));
    }
    return object;
}
