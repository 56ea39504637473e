/* SPDX-License-Identifier: Apache-2.0 */
/* Names the fields that differ. Of texts only tags and rules are quoted: others may hold passwords. */
#include "consensus/commands/vm/vm_changed.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/spec/text.h"
#include "proto/spec_fields.h"

#define CHANGES_MAX 96u /* the fields of a specification, and three for its devices */

struct changes {
    Drover__EventChange items[CHANGES_MAX], *at[CHANGES_MAX];
    char values[CHANGES_MAX][2][DISK_SIZE_TEXT_SIZE];
    size_t count;
    const char *quoted; /* the names of the text fields whose values are told */
};

static bool differs(const void *one, const void *other, const struct spec_field *field)
{
    return field->kind == SPEC_TEXT ? strcmp(spec_text(one, field), spec_text(other, field)) != 0
                                    : spec_number(one, field) != spec_number(other, field);
}

struct device_changes {
    bool disks, nics, boot, next_boot;
};

static void compare_device(const void *one, const void *other, struct spec_table table, struct device_changes *changes,
                           bool *rest)
{
    for (size_t i = 0; i < table.count; i++) {
        const char *name = table.fields[i].name;
        bool *changed = strcmp(name, "boot") == 0        ? &changes->boot
                        : strcmp(name, "next_boot") == 0 ? &changes->next_boot
                                                         : rest;
        *changed |= differs(one, other, &table.fields[i]);
    }
}

/* NULL: it is not told. */
static const char *value_of(const Drover__VmSpec *spec, const struct spec_field *field, const char *quoted,
                            char text[DISK_SIZE_TEXT_SIZE])
{
    if (field->kind == SPEC_TEXT) {
        const char *value = spec_text(spec, field);
        return !text_list_has(quoted, field->name) ? NULL : value[0] != '\0' ? value : "none";
    }
    uint64_t number = spec_number(spec, field);
    if (field->kind == SPEC_FLAG) {
        return number != 0 ? "on" : "off";
    }
    if (number == 0) {
        return "none";
    }
    (void)snprintf(text, DISK_SIZE_TEXT_SIZE, "%" PRIu64, number);
    return field->kind == SPEC_SIZE ? disk_capacity_size_text(number, text) : text;
}

static void append(struct changes *list, const char *name, const char *from, const char *to)
{
    CHECK(list->count < CHANGES_MAX);
    Drover__EventChange *change = list->at[list->count] = &list->items[list->count];
    drover__event_change__init(change);
    change->field = (char *)(uintptr_t)name; /* only copied from, as the next two */
    if (from != NULL && to != NULL) {
        change->from = (char *)(uintptr_t)from;
        change->to = (char *)(uintptr_t)to;
    }
    list->count++;
}

static void list_changes(const Drover__VmSpec *before, const Drover__VmSpec *spec, struct changes *list)
{
    const struct spec_table table = spec_vm();
    for (size_t i = 0; i < table.count; i++) {
        const struct spec_field *field = &table.fields[i];
        char *from = list->values[list->count][0], *to = list->values[list->count][1];
        if (differs(before, spec, field)) {
            append(list, field->name, value_of(before, field, list->quoted, from),
                   value_of(spec, field, list->quoted, to));
        }
    }
    struct device_changes changes = {.disks = before->n_disks != spec->n_disks, .nics = before->n_nics != spec->n_nics};
    for (size_t i = 0; !changes.disks && i < spec->n_disks; i++) {
        compare_device(before->disks[i], spec->disks[i], spec_disk(), &changes, &changes.disks);
    }
    for (size_t i = 0; !changes.nics && i < spec->n_nics; i++) {
        compare_device(before->nics[i], spec->nics[i], spec_nic(), &changes, &changes.nics);
    }
    if (changes.boot || changes.next_boot) {
        append(list, changes.boot ? "boot_order" : "next_boot_order", NULL, NULL);
    }
    if (changes.disks) {
        append(list, "disks", NULL, NULL);
    }
    if (changes.nics) {
        append(list, "nics", NULL, NULL);
    }
}

void vm_changed_tell_as(struct apply_step *step, enum event_message message, const Drover__VmRecord *vm,
                        const Drover__VmSpec *before)
{
    struct changes changes = {.quoted = "tags"};
    struct vm_affinity_view old_view, new_view;
    if (step->record->level >= 4) {
        changes.quoted = "tags,hosts,not_hosts,apart_from,together_with,usb";
        list_changes(vm_affinity_staying(before, &old_view), vm_affinity_staying(vm->spec, &new_view), &changes);
    } else {
        list_changes(before, vm->spec, &changes);
    }
    if (changes.count > 0 || message == EVENT_VM_CHANGED) {
        step_event(step, message, step_subject_of(vm, vm->owner_host_id, vm->epoch), .vm = vm->spec->name,
                   .changes = changes.at, .change_count = changes.count);
    }
}

void vm_changed_tell(struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *before)
{
    vm_changed_tell_as(step, EVENT_VM_CHANGED, vm, before);
}

void vm_changed_tell_created(struct apply_step *step, const Drover__VmRecord *vm, const Drover__VmSpec *requested,
                             const char *action)
{
    struct changes changes = {.quoted = "tags,hosts,not_hosts,usb"};
    Drover__VmSpec nothing = DROVER__VM_SPEC__INIT;
    nothing.name = requested->name;
    if (step->record->level >= 4) {
        list_changes(&nothing, requested, &changes);
    }
    step_event(step, EVENT_VM_CREATED, step_subject_of(vm, vm->owner_host_id, vm->epoch), .vm = vm->spec->name,
               .action = action, .changes = changes.at, .change_count = changes.count);
}
