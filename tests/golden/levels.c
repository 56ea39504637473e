/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Says which level command_level() gives each kind of command: with nothing in it, and with each of its fields set alone, also in messages
 * within messages. What a release said is kept in tests/golden/COMMIT/levels.txt.
 *
 *     vm_create.spec.user 1                 the field is set
 *     vm_create.spec.disks.format=auto 1    to this value; of texts only those that need another level
 *     vm_create.spec.disks.format+path 0    two fields of one message, where that is not the higher level of both
 */
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "consensus/commands/command.h"
#include "proto/cluster.pb-c.h"

#define DEPTH_MAX  8u
#define BLOCKS_MAX 64u
#define NAME_SIZE  512u

static const char *const texts[] = {"/a/path", "name", "auto"};

/* A field with one of the values that are tried. */
struct setting {
    const ProtobufCFieldDescriptor *field;
    unsigned choice;
};

/* The way from the command to the message whose fields are set. */
struct place {
    const ProtobufCFieldDescriptor *fields[DEPTH_MAX];
    unsigned depth;
    char name[NAME_SIZE];
};

/* A command, while its level is asked for. */
struct built {
    void *blocks[BLOCKS_MAX];
    unsigned count;
};

static void *block(struct built *built, size_t size)
{
    CHECK(built->count < BLOCKS_MAX);
    void *memory = calloc(1, size);
    CHECK(memory != NULL);
    built->blocks[built->count++] = memory;
    return memory;
}

static void built_done(struct built *built)
{
    while (built->count > 0) {
        free(built->blocks[--built->count]);
    }
}

static unsigned choice_count(const ProtobufCFieldDescriptor *field)
{
    return field->type == PROTOBUF_C_TYPE_ENUM     ? ((const ProtobufCEnumDescriptor *)field->descriptor)->n_values
           : field->type == PROTOBUF_C_TYPE_STRING ? (unsigned)(sizeof(texts) / sizeof(texts[0]))
                                                   : 1;
}

/* Writes the value to where a message has it. Returns the message that it is, or NULL. */
static void *write_value(struct built *built, const struct setting *setting, void *at)
{
    const ProtobufCFieldDescriptor *field = setting->field;
    switch (field->type) {
    case PROTOBUF_C_TYPE_MESSAGE: {
        const ProtobufCMessageDescriptor *kind = field->descriptor;
        void *inner = block(built, kind->sizeof_message);
        protobuf_c_message_init(kind, inner);
        *(void **)at = inner;
        return inner;
    }
    case PROTOBUF_C_TYPE_STRING:
        *(const char **)at = texts[setting->choice];
        return NULL;
    case PROTOBUF_C_TYPE_BYTES:
        *(ProtobufCBinaryData *)at = (ProtobufCBinaryData){.len = 1, .data = block(built, 1)};
        return NULL;
    case PROTOBUF_C_TYPE_ENUM:
        *(int *)at = ((const ProtobufCEnumDescriptor *)field->descriptor)->values[setting->choice].value;
        return NULL;
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)at = 1;
        return NULL;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        *(uint64_t *)at = 1;
        return NULL;
    case PROTOBUF_C_TYPE_DOUBLE:
        *(double *)at = 1;
        return NULL;
    case PROTOBUF_C_TYPE_FLOAT:
        *(float *)at = 1;
        return NULL;
    default:
        *(uint32_t *)at = 1;
        return NULL;
    }
}

static void *set(struct built *built, void *message, const struct setting *setting)
{
    const ProtobufCFieldDescriptor *field = setting->field;
    char *at = (char *)message + field->offset;
    char *quantifier = (char *)message + field->quantifier_offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        void *one = block(built, sizeof(ProtobufCBinaryData)); /* the largest that an element can be */
        *(size_t *)quantifier = 1;
        *(void **)at = one;
        return write_value(built, setting, one);
    }
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        *(uint32_t *)quantifier = field->id;
    } else if (field->quantifier_offset != 0) {
        *(protobuf_c_boolean *)quantifier = 1;
    }
    return write_value(built, setting, at);
}

static uint32_t level_of(const struct place *place, const struct setting settings[], unsigned count)
{
    struct built built = {.count = 0};
    Drover__Command command = DROVER__COMMAND__INIT;
    void *message = &command;
    for (unsigned i = 0; i < place->depth; i++) {
        message = set(&built, message, &(struct setting){.field = place->fields[i]});
        CHECK(message != NULL);
    }
    for (unsigned i = 0; i < count; i++) {
        (void)set(&built, message, &settings[i]);
    }
    uint32_t level = command_level(&command);
    built_done(&built);
    return level;
}

static const char *value_name(const struct setting *setting)
{
    CHECK(setting->choice < choice_count(setting->field));
    if (setting->field->type == PROTOBUF_C_TYPE_ENUM) {
        return ((const ProtobufCEnumDescriptor *)setting->field->descriptor)->values[setting->choice].name;
    }
    return setting->choice > 0 ? texts[setting->choice] : "";
}

static void say(const struct place *place, const struct setting settings[], unsigned count, uint32_t level)
{
    for (unsigned i = 0; i < count; i++) {
        const char *value = value_name(&settings[i]);
        printf("%s%s%s%s", i == 0 ? place->name : "+", settings[i].field->name, value[0] != '\0' ? "=" : "", value);
    }
    printf(" %u\n", level);
}

static void say_alone(const struct place *place, const ProtobufCFieldDescriptor *field)
{
    uint32_t first = level_of(place, &(struct setting){.field = field}, 1);
    for (unsigned choice = 0; choice < choice_count(field); choice++) {
        const struct setting setting = {.field = field, .choice = choice};
        uint32_t level = level_of(place, &setting, 1);
        if (choice == 0 || field->type == PROTOBUF_C_TYPE_ENUM || level != first) {
            say(place, &setting, 1, level);
        }
    }
}

/* Two fields need the higher level of both. Where they do not, the line of their first values counts for the others, too. */
static void say_both(const struct place *place, const ProtobufCFieldDescriptor *one,
                     const ProtobufCFieldDescriptor *other)
{
    bool apart = false;
    uint32_t first = 0;
    for (unsigned i = 0; i < choice_count(one) * choice_count(other); i++) {
        const struct setting both[] = {{one, i / choice_count(other)}, {other, i % choice_count(other)}};
        uint32_t alone[] = {level_of(place, &both[0], 1), level_of(place, &both[1], 1)};
        uint32_t higher = alone[0] > alone[1] ? alone[0] : alone[1];
        uint32_t level = level_of(place, both, 2);
        if (level != (apart ? first : higher)) {
            say(place, both, 2, level);
        }
        if (i == 0) {
            apart = level != higher;
            first = level;
        }
    }
}

static void say_message(const struct place *place, const ProtobufCMessageDescriptor *kind);

static void say_inner(const struct place *place, const ProtobufCFieldDescriptor *field)
{
    struct place inner = *place;
    CHECK(inner.depth < DEPTH_MAX);
    inner.fields[inner.depth++] = field;
    int length = snprintf(inner.name, sizeof(inner.name), "%s%s.", place->name, field->name);
    CHECK(length > 0 && (size_t)length < sizeof(inner.name));
    say_message(&inner, field->descriptor);
}

static void say_message(const struct place *place, const ProtobufCMessageDescriptor *kind)
{
    for (unsigned i = 0; i < kind->n_fields; i++) {
        say_alone(place, &kind->fields[i]);
        for (unsigned j = i + 1; place->depth > 0 && j < kind->n_fields; j++) {
            say_both(place, &kind->fields[i], &kind->fields[j]);
        }
        /* A message that contains its own kind is entered once. */
        bool again = place->depth > 0 && place->fields[place->depth - 1] == &kind->fields[i];
        if (kind->fields[i].type == PROTOBUF_C_TYPE_MESSAGE && !again) {
            say_inner(place, &kind->fields[i]);
        }
    }
}

int main(void)
{
    say_message(&(struct place){.depth = 0}, &drover__command__descriptor);
    return 0;
}
