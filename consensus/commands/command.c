/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/command.h"

#include <stdbool.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/spec/vm_spec_hardware.h"
#include "consensus/state/image/image.h"
#include "consensus/state/record_level.h"
#include "proto/machine.h"
#include "proto/spec_fields.h"

#define COUNT(table)      (sizeof(table) / sizeof((table)[0]))
#define DEPTH_MAX          16 /* of messages in messages; protobuf's own schema has fewer */

struct command_row {
    unsigned what;
    uint32_t level;
    int (*apply)(struct apply_step *step, const Drover__Command *command);
};

#define ROW(what, member, message, level, apply)                                            \
    static int run_##member(struct apply_step *step, const Drover__Command *command)        \
    {                                                                                       \
        return apply(step, command->member);                                                \
    }
COMMAND_TABLE(ROW)
#undef ROW

#define ROW(what, member, message, level, apply) {DROVER__COMMAND__WHAT_##what, level, run_##member},
static const struct command_row rows[] = {COMMAND_TABLE(ROW)};
#undef ROW

/* NULL: this release does not know it. */
static const struct command_row *row_of(const Drover__Command *command)
{
    for (size_t i = 0; i < COUNT(rows); i++) {
        if (rows[i].what == (unsigned)command->what_case) {
            return &rows[i];
        }
    }
    return NULL;
}

/* ---- levels ------------------------------------------------------------------------ */

static bool is_set(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const char *at = (const char *)message + field->offset;
    const char *quantifier = (const char *)message + field->quantifier_offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return *(const size_t *)quantifier > 0;
    }
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 && *(const uint32_t *)quantifier != field->id) {
        return false;
    }
    switch (field->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        return *(const ProtobufCMessage *const *)at != NULL;
    case PROTOBUF_C_TYPE_STRING:
        return *(const char *const *)at != NULL && (*(const char *const *)at)[0] != '\0';
    case PROTOBUF_C_TYPE_BYTES:
        return ((const ProtobufCBinaryData *)at)->len > 0;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_DOUBLE:
        return *(const uint64_t *)at != 0;
    default:
        return *(const uint32_t *)at != 0;
    }
}

/* Older releases would take it for the format of a disk image. */
static bool names_tar_image(const ProtobufCMessage *message)
{
    const Drover__ImageAdd *add = message->descriptor == &drover__image_add__descriptor ? (const void *)message : NULL;
    return add != NULL && strcmp(add->format, "tar") == 0;
}

/* Older releases cannot run these values of `machine` and `bus`. Versions above `known_machine` need no level. */
static uint32_t machine_level(const ProtobufCMessage *message, uint32_t known_machine)
{
    const Drover__VmSpec *spec = message->descriptor == &drover__vm_spec__descriptor ? (const void *)message : NULL;
    uint32_t level = 0;
    while (spec != NULL && spec->machine <= known_machine && spec->machine > machine_newest_at(level)) {
        level++;
    }
    bool is_newer = spec != NULL && known_machine >= VM_SPEC_HARDWARE_MACHINE && vm_spec_hardware_option(spec) != NULL;
    return is_newer && level < VM_SPEC_HARDWARE_LEVEL ? VM_SPEC_HARDWARE_LEVEL : level;
}

/* One enum value is newer than its number says. */
static uint32_t value_level(const ProtobufCFieldDescriptor *field, uint32_t value)
{
    bool is_vmm = field->descriptor == &drover__move_encryption__descriptor &&
                  value == DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM;
    return is_vmm ? 4 : record_level_of_number(value);
}

/* By the numbers of all that is set in it. */
static uint32_t message_level(const ProtobufCMessage *message, uint32_t known_machine, unsigned depth)
{
    uint32_t level = names_tar_image(message) ? 3 : machine_level(message, known_machine);
    if (depth >= DEPTH_MAX) {
        return level; /* only nested HostStorage.pools get here, which their handler refuses */
    }
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        if (!is_set(message, field)) {
            continue;
        }
        const char *at = (const char *)message + field->offset;
        bool repeated = field->label == PROTOBUF_C_LABEL_REPEATED;
        size_t count = repeated ? *(const size_t *)((const char *)message + field->quantifier_offset) : 1;
        uint32_t needed = record_level_of_number(field->id);
        level = needed > level ? needed : level;
        for (size_t j = 0; field->type == PROTOBUF_C_TYPE_MESSAGE && j < count; j++) {
            const ProtobufCMessage *const *inner = repeated ? *(const ProtobufCMessage *const *const *)at + j : (const void *)at;
            needed = message_level(*inner, known_machine, depth + 1);
            level = needed > level ? needed : level;
        }
        if (field->type == PROTOBUF_C_TYPE_ENUM && !repeated) {
            needed = value_level(field, *(const uint32_t *)at);
            level = needed > level ? needed : level;
        }
    }
    return level;
}

/* What commands of level 0 got with level 1. */
static const struct {
    const ProtobufCMessageDescriptor *message;
    const char *field;
} fields_of_1[] = {
    {&drover__host_add__descriptor, "key_sha256"},        {&drover__host_remove__descriptor, "lose_disks"},
    {&drover__vm_create__descriptor, "new_disks"},        {&drover__vm_update__descriptor, "new_disks"},
    {&drover__vm_update__descriptor, "revision"},         {&drover__vm_delete__descriptor, "disks"},
    {&drover__vm_delete__descriptor, "revision"},         {&drover__vm_assign__descriptor, "placement"},
    {&drover__vm_stopped__descriptor, "unable"},          {&drover__migration_begin__descriptor, "placement"},
    {&drover__migration_abort__descriptor, "unable"},
};

/* By the rows of proto/spec_fields.c, and by values that releases of level 0 did not know. */
static uint32_t described_level(const Drover__VmSpec *spec)
{
    if (spec == NULL) {
        return 0;
    }
    uint32_t level = image_in_spec(spec, 0) != NULL ? 1 : spec_level(spec_vm(), spec);
    for (size_t i = 0; level == 0 && i < spec->n_disks; i++) {
        const Drover__DiskSpec *disk = spec->disks[i];
        bool later = strcmp(disk->format, "auto") == 0 || disk->path[0] == '\0';
        level = later ? 1 : spec_level(spec_disk(), disk);
    }
    for (size_t i = 0; level == 0 && i < spec->n_nics; i++) {
        level = spec_level(spec_nic(), spec->nics[i]);
    }
    return level;
}

/* Of what came before numbers told the level. */
static uint32_t old_level(const Drover__Command *command, const struct command_row *row)
{
    const ProtobufCMessage *order = (const ProtobufCMessage *)command->vm_create; /* any member of the union */
    uint32_t level = row->level;
    for (size_t i = 0; level == 0 && i < COUNT(fields_of_1); i++) {
        if (order->descriptor == fields_of_1[i].message) {
            level = is_set(order, protobuf_c_message_descriptor_get_field_by_name(order->descriptor, fields_of_1[i].field));
        }
    }
    if (level != 0) {
        return level;
    }
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_CLUSTER_SET:
        return command->cluster_set->setting != DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ALLOW_UNENCRYPTED_RDMA;
    case DROVER__COMMAND__WHAT_VM_CREATE:
        return described_level(command->vm_create->spec);
    case DROVER__COMMAND__WHAT_VM_UPDATE:
        return described_level(command->vm_update->spec);
    default:
        return 0;
    }
}

static uint32_t level_of(const Drover__Command *command, uint32_t known_machine)
{
    const struct command_row *row = row_of(command);
    uint32_t old = command->by[0] != '\0' ? 1 : 0;
    if (old == 0 && row != NULL) { /* a command without a row is refused by command_apply() */
        old = old_level(command, row);
    }
    bool taken_later = command->what_case == DROVER__COMMAND__WHAT_HOST_UP || command->what_case == DROVER__COMMAND__WHAT_CLUSTER_INIT;
    uint32_t level = taken_later ? 0 : message_level(&command->base, known_machine, 0);
    return level > old ? level : old;
}

uint32_t command_level(const Drover__Command *command)
{
    return level_of(command, MACHINE_NEWEST);
}

/* A DR site of level 3 logs a failover with whichever version the primary's spec names. */
uint32_t command_logged_level(const Drover__Command *command)
{
    return level_of(command, machine_newest_at(command->level > 3 ? command->level : 3));
}

/* ---- commands ---------------------------------------------------------------------- */

int command_encode(const Drover__Command *command, struct buffer *out)
{
    Drover__Command leveled = *command;
    leveled.level = command_level(command);
    size_t size = drover__command__get_packed_size(&leveled);
    if (size > COMMAND_BYTES_MAX) {
        return DROVER_ELIMIT;
    }
    int rv = buffer_reserve(out, size);
    if (rv != 0) {
        return rv;
    }
    CHECK(drover__command__pack(&leveled, out->data + out->size) == size);
    out->size += size;
    return 0;
}

int command_apply(struct apply_step *step, const Drover__Command *command)
{
    const struct command_row *row = row_of(command);
    return row != NULL ? row->apply(step, command)
                       : step_refuse(step, DROVER_EMALFORMED, "command_unknown",
                                     "this release does not support the command: update Drover");
}
