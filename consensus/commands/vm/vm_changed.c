/* SPDX-License-Identifier: Apache-2.0 */
/* Names the fields that differ. Of texts only choices, tags, rules and device names are quoted: others may hold passwords. */
#include "consensus/commands/vm/vm_changed.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/formats/size.h"
#include "base/limits.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/spec/text.h"
#include "proto/spec_fields.h"

#define CHANGES_MAX  96u /* the fields of a specification, and three for its devices */
#define DEVICES_SIZE 160u

struct changes {
    Drover__EventChange items[CHANGES_MAX], *at[CHANGES_MAX];
    char values[CHANGES_MAX][2][DISK_SIZE_TEXT_SIZE];
    char disks[2][DEVICES_SIZE], nics[2][DEVICES_SIZE];
    size_t count;
    const char *quoted; /* the names of the text fields whose values are told */
    bool has_units;     /* from cluster level 4 */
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

static const char *unit_of(const struct spec_field *field)
{
    return strcmp(field->name, "cpu_quota") == 0                  ? "%"
           : text_list_has("heartbeat,stop_timeout", field->name) ? " s"
                                                                  : "";
}

/* NULL: it is not told. */
static const char *value_of(const Drover__VmSpec *spec, const struct spec_field *field, const struct changes *list,
                            char text[DISK_SIZE_TEXT_SIZE])
{
    if (field->kind == SPEC_TEXT) {
        const char *value = spec_text(spec, field);
        const char *unset = text_list_has("on_panic,clock,screen,cpu_model", field->name) ? "default" : "none";
        return !text_list_has(list->quoted, field->name) ? NULL : value[0] != '\0' ? value : unset;
    }
    uint64_t number = spec_number(spec, field);
    if (field->kind == SPEC_FLAG) {
        return number != 0 ? "on" : "off";
    }
    if (number == 0 && list->has_units && strcmp(field->name, "stop_timeout") == 0) {
        number = LIMIT_STOP_S;
    }
    if (number == 0) {
        return "none";
    }
    (void)snprintf(text, DISK_SIZE_TEXT_SIZE, "%" PRIu64 "%s", number, list->has_units ? unit_of(field) : "");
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

static void append_limits(char name[DEVICES_SIZE], uint64_t iops, uint64_t bytes_per_second, bool in_bits)
{
    char requests[48] = "", bandwidth[SIZE_RATE_TEXT_SIZE + 16] = "", rate[SIZE_RATE_TEXT_SIZE], all[2 * DEVICES_SIZE];
    if (iops != 0) {
        (void)snprintf(requests, sizeof(requests), " (limit %" PRIu64 " IOPS)", iops);
    }
    if (bytes_per_second != 0) {
        (void)snprintf(bandwidth, sizeof(bandwidth), " (limit %s)", size_rate_text(bytes_per_second, in_bits, rate));
    }
    (void)snprintf(all, sizeof(all), "%s%s%s", name, requests, bandwidth);
    text_for_people(all, name, DEVICES_SIZE);
}

/* Writes the name of the device at `index`. False: there is none. */
typedef bool (*device_namer)(const Drover__VmSpec *spec, size_t index, char name[DEVICES_SIZE]);

static bool name_disk(const Drover__VmSpec *spec, size_t index, char name[DEVICES_SIZE])
{
    if (index >= spec->n_disks) {
        return false;
    }
    const Drover__DiskSpec *disk = spec->disks[index];
    const char *source = disk->disk[0] != '\0' ? disk->disk : disk->path;
    text_for_people(source[0] != '\0' ? source : "empty drive", name, DEVICES_SIZE);
    append_limits(name, disk->iops, disk->bandwidth, false);
    return true;
}

static bool name_nic(const Drover__VmSpec *spec, size_t index, char name[DEVICES_SIZE])
{
    if (index >= spec->n_nics) {
        return false;
    }
    const Drover__NicSpec *nic = spec->nics[index];
    char vlan[sizeof(" VLAN 4294967295")] = "";
    if (nic->vlan != 0) {
        (void)snprintf(vlan, sizeof(vlan), " VLAN %" PRIu32, nic->vlan);
    }
    const char *network = nic->network[0] != '\0' ? nic->network : nic->bridge;
    (void)snprintf(name, DEVICES_SIZE, "%.17s%s%.63s%s", nic->mac, network[0] != '\0' ? " on " : "", network, vlan);
    append_limits(name, 0, nic->bandwidth, true);
    return true;
}

static bool has_device(const Drover__VmSpec *spec, device_namer namer, const char *wanted)
{
    char name[DEVICES_SIZE];
    for (size_t i = 0; namer(spec, i, name); i++) {
        if (strcmp(name, wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* In a list so long that it is cut, those that `other` lacks come first. */
static void name_devices(const Drover__VmSpec *spec, const Drover__VmSpec *other, device_namer namer,
                         char text[DEVICES_SIZE])
{
    char name[DEVICES_SIZE], all[3 * DEVICES_SIZE] = "none";
    size_t length = 0, whole = 0;
    for (size_t i = 0; namer(spec, i, name); i++) {
        whole += strlen(name) + strlen(", ");
    }
    for (unsigned pass = 0; pass < 2; pass++) {
        for (size_t i = 0; length < DEVICES_SIZE && namer(spec, i, name); i++) {
            if ((whole >= DEVICES_SIZE && has_device(other, namer, name)) == (pass == 1)) {
                length += (size_t)snprintf(all + length, sizeof(all) - length, "%s%s", length > 0 ? ", " : "", name);
            }
        }
    }
    text_for_people(all, text, DEVICES_SIZE);
}

static void append_devices(struct changes *list, const char *field, const char *from, const char *to)
{
    append(list, field, strcmp(from, to) != 0 ? from : NULL, to);
}

static void list_changes(const Drover__VmSpec *before, const Drover__VmSpec *spec, struct changes *list)
{
    const struct spec_table table = spec_vm();
    for (size_t i = 0; i < table.count; i++) {
        const struct spec_field *field = &table.fields[i];
        char *from = list->values[list->count][0], *to = list->values[list->count][1];
        if (differs(before, spec, field)) {
            append(list, field->name, value_of(before, field, list, from), value_of(spec, field, list, to));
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
        append_devices(list, "disks", list->disks[0], list->disks[1]);
    }
    if (changes.nics) {
        append_devices(list, "nics", list->nics[0], list->nics[1]);
    }
}

void vm_changed_tell_as(struct apply_step *step, enum event_message message, const Drover__VmRecord *vm,
                        const Drover__VmSpec *before)
{
    struct changes changes = {.quoted = "tags"};
    struct vm_affinity_view old_view, new_view;
    if (step->record->level >= 4) {
        changes.quoted = "tags,hosts,not_hosts,apart_from,together_with,usb,watchdog,on_panic,clock,screen,cpu_model,"
                         "cpu_affinity,secure_boot_keys,dns,dns_search";
        changes.has_units = true;
        const Drover__VmSpec *sides[] = {vm_affinity_staying(before, &old_view),
                                         vm_affinity_staying(vm->spec, &new_view)};
        for (unsigned i = 0; i < 2; i++) {
            name_devices(sides[i], sides[1 - i], name_disk, changes.disks[i]);
            name_devices(sides[i], sides[1 - i], name_nic, changes.nics[i]);
        }
        list_changes(sides[0], sides[1], &changes);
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
    struct changes changes = {.quoted = "tags,hosts,not_hosts,usb", .has_units = true};
    Drover__VmSpec nothing = DROVER__VM_SPEC__INIT;
    nothing.name = requested->name;
    if (step->record->level >= 4) {
        list_changes(&nothing, requested, &changes);
    }
    step_event(step, EVENT_VM_CREATED, step_subject_of(vm, vm->owner_host_id, vm->epoch), .vm = vm->spec->name,
               .action = action, .changes = changes.at, .change_count = changes.count);
}
