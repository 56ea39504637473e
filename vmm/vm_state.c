/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Save and load of the whole state but memory, as VmDeviceState: a section for the clock,
 * each vCPU, the interrupt controllers, the PIT, the PCI host, and each device in the
 * order of its creation.
 *
 * In a migration, the vCPU threads save and load their states in parallel (vm_vcpu_job.h). The TSC of vCPU 0 is loaded
 * first, because KVM aligns the others with it.
 *
 * State is encoded field by field, except for the XSAVE area, APIC page and PCI configuration space. It includes
 * KVM's listed MSRs, the MTRRs, and the boot-time CPUID and feature MSRs, which survive resets.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "proto/device_state.pb-c.h"
#include "vmm/bus/pci.h"
#include "vmm/device.h"
#include "vmm/devices/platform.h"
#include "vmm/kvm/kvm.h"
#include "vmm/kvm/vcpu.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/state.h"
#include "vmm/vm.h"
#include "vmm/vm_state.h"
#include "vmm/vm_vcpu_job.h"

#define STATE_VERSION 1u
#define CORE_VERSION  1u /* of the sections below that are not devices */
#define SECTIONS_MAX  (LIMIT_VCPUS + 64)
#define SECTION_LIMIT (16u << 20)

/* Holds all that a VmDeviceState points to while it is built. */
struct state_builder {
    Drover__VmDeviceState state;
    Drover__MachineConfig machine;
    Drover__DeviceSection sections[SECTIONS_MAX];
    Drover__DeviceSection *pointers[SECTIONS_MAX];
    char *device_names[SECTIONS_MAX];
    unsigned count;
};

static void builder_free(struct state_builder **builder)
{
    if (*builder == NULL) {
        return;
    }
    for (unsigned i = 0; i < (*builder)->count; i++) {
        free((*builder)->sections[i].payload.data);
    }
    free(*builder);
}

/* Takes the payload out of `payload`. */
static void section_fill(struct state_builder *builder, unsigned place, const char *name,
                         uint32_t instance, uint32_t version, struct buffer *payload)
{
    Drover__DeviceSection *section = &builder->sections[place];
    drover__device_section__init(section);
    section->name = (char *)name; /* protobuf-c does not write to it */
    section->instance = instance;
    section->version = version;
    size_t size = 0;
    section->payload.data = buffer_take(payload, &size);
    section->payload.len = size;
    section->crc32 = (uint32_t)crc32(0, section->payload.data, (uInt)size);
    builder->pointers[place] = section;
}

static int section_add(struct state_builder *builder, const char *name, uint32_t instance,
                       uint32_t version, struct buffer *payload)
{
    if (builder->count == SECTIONS_MAX) {
        return DROVER_ELIMIT;
    }
    section_fill(builder, builder->count++, name, instance, version, payload);
    return 0;
}

/* The vCPUs have the builder's last sections. No save depends on another. */
static int cpu_save(struct vcpu *vcpu, void *owner, struct error *err)
{
    struct state_builder *builder = owner;
    CLEANUP(buffer_done) struct buffer payload = {0};
    (void)err;
    if (vcpu->index == 0) {
        vm_vcpu_job_open(vcpu->vm);
    }
    int result = kvm_cpu_save(vcpu, &payload);
    if (result == 0) {
        section_fill(builder, builder->count - vm_vcpu_count(vcpu->vm) + vcpu->index, "cpu",
                     vcpu->index, CORE_VERSION, &payload);
    }
    return result;
}

static int pci_host_save(struct vm *vm, struct buffer *out)
{
    Drover__PciHostState state = DROVER__PCI_HOST_STATE__INIT;
    state.address_latch = pci_bus_latch(vm_pci(vm));
    return state_pack(&state.base, out);
}

static int pci_host_load(struct vm *vm, const uint8_t *payload, size_t size,
                         struct error *err)
{
    Drover__PciHostState *state = drover__pci_host_state__unpack(NULL, size, payload);
    if (state == NULL) {
        return error_set(err, DROVER_EMALFORMED, "the saved PCI host is malformed");
    }
    pci_bus_latch_set(vm_pci(vm), state->address_latch);
    drover__pci_host_state__free_unpacked(state, NULL);
    return 0;
}

/* The sections that are the machine's own. Clock first: its load tells how old the state
 * is. */
static const struct core_section {
    const char *name;
    int (*save)(struct vm *vm, struct buffer *out);
    int (*load)(struct vm *vm, const uint8_t *payload, size_t size, struct error *err);
} core_sections[] = {
    {"irqchip", kvm_irqchip_save, kvm_irqchip_load},
    {"pit", kvm_pit_save, kvm_pit_load},
    {"pci-host", pci_host_save, pci_host_load},
};
#define CORE_SECTIONS (sizeof(core_sections) / sizeof(core_sections[0]))

static int core_save(struct vm *vm, struct state_builder *builder)
{
    CLEANUP(buffer_done) struct buffer payload = {0};
    int result = kvm_clock_save(vm, &payload);
    result =
        result < 0 ? result : section_add(builder, "clock", 0, CORE_VERSION, &payload);
    if (result == 0) {
        builder->count += vm_vcpu_count(vm);
        result = vm_vcpu_job_run(vm, cpu_save, builder, NULL);
    }
    for (unsigned i = 0; result == 0 && i < CORE_SECTIONS; i++) {
        result = core_sections[i].save(vm, &payload);
        result = result < 0 ? result
                            : section_add(builder, core_sections[i].name, 0, CORE_VERSION,
                                          &payload);
    }
    return result;
}

/* Its number among those of its kind that the guest has: what another VMM counts, too. */
static uint32_t number_of(struct vm *vm, const struct device *device)
{
    uint32_t number = 0;
    for (const struct device *at = vm_devices(vm); at != device; at = at->next) {
        number += !at->is_new && !at->is_gone && at->ops == device->ops;
    }
    return number;
}

static int devices_save(struct vm *vm, struct state_builder *builder)
{
    CLEANUP(buffer_done) struct buffer payload = {0};
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        const struct device_ops *ops = device->ops;
        if (ops->save == NULL || device->is_gone) {
            continue;
        }
        int result = ops->save(device, &payload);
        result = result < 0 ? result
                            : section_add(builder, ops->name, number_of(vm, device),
                                          ops->version, &payload);
        if (result < 0) {
            return result;
        }
        builder->device_names[builder->machine.n_devices++] = (char *)ops->name;
    }
    return 0;
}

int vm_save(struct vm *vm, struct buffer *out)
{
    CHECK(vm_quiet(vm));
    CLEANUP(builder_free) struct state_builder *builder = calloc(1, sizeof(*builder));
    if (builder == NULL) {
        return -ENOMEM;
    }
    drover__vm_device_state__init(&builder->state);
    drover__machine_config__init(&builder->machine);
    builder->state.version = STATE_VERSION;
    builder->state.machine = &builder->machine;
    builder->machine.memory_bytes = guest_ram_size(vm_ram(vm));
    builder->machine.cpus = vm_vcpu_count(vm);
    builder->machine.devices = builder->device_names;
    builder->machine.name = (char *)vm_config(vm)->name;
    int result = core_save(vm, builder);
    result = result < 0 ? result : devices_save(vm, builder);
    if (result < 0) {
        return result;
    }
    builder->state.n_sections = builder->count;
    builder->state.sections = builder->pointers;
    return state_pack(&builder->state.base, out);
}

static int saved_machine_judge(struct vm *vm, const Drover__MachineConfig *machine,
                               struct error *err)
{
    if (machine == NULL) {
        return error_set(err, DROVER_EMALFORMED,
                         "the saved state does not describe its machine");
    }
    if (machine->memory_bytes != guest_ram_size(vm_ram(vm)) ||
        machine->cpus != vm_vcpu_count(vm)) {
        return error_set(err, DROVER_EBADINPUT,
                         "the guest has %u vCPUs and %" PRIu64 " bytes of memory, this VM has %u and %" PRIu64 ": "
                         "use the same --cpus and --memory",
                         machine->cpus, machine->memory_bytes, vm_vcpu_count(vm),
                         guest_ram_size(vm_ram(vm)));
    }
    size_t index = 0;
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        if (device->ops->save == NULL || device->is_new || device->is_gone) {
            continue;
        }
        if (index == machine->n_devices ||
            strcmp(machine->devices[index], device->ops->name) != 0) {
            return error_set(
                err, DROVER_EBADINPUT,
                "the guest has a %s where this VM has a %s: use the same disks and NICs in the same order",
                index == machine->n_devices ? "(none)" : machine->devices[index],
                device->ops->name);
        }
        index++;
    }
    if (index != machine->n_devices) {
        return error_set(
            err, DROVER_EBADINPUT,
            "the guest has a %s that this VM lacks: use the same disks and NICs in the same order",
            machine->devices[index]);
    }
    return 0;
}

/* The one section of that name and instance, checked; or NULL with `err` filled. */
static const Drover__DeviceSection *section_find(const Drover__VmDeviceState *state,
                                                 const char *name, uint32_t instance,
                                                 uint32_t version, struct error *err)
{
    for (size_t i = 0; i < state->n_sections; i++) {
        const Drover__DeviceSection *section = state->sections[i];
        if (strcmp(section->name, name) != 0 || section->instance != instance) {
            continue;
        }
        if (section->version > version || section->version + 1 < version ||
            section->version == 0) {
            (void)error_set(
                err, DROVER_EVERSION,
                "the saved %s has version %u, but this program reads %u and the previous one: use the release "
                "that saved it, or the next one",
                name, section->version, version);
            return NULL;
        }
        if (section->payload.len > SECTION_LIMIT ||
            crc32(0, section->payload.data, (uInt)section->payload.len) !=
                section->crc32) {
            (void)error_set(err, DROVER_EMALFORMED, "the saved %s is damaged", name);
            return NULL;
        }
        return section;
    }
    (void)error_set(err, DROVER_EMALFORMED, "the saved state lacks its %s %u", name,
                    instance);
    return NULL;
}

struct cpus_load {
    const Drover__VmDeviceState *state;
    uint64_t elapsed_ns;
};

/* KVM brings each TSC in step with the one that was set before it, so the others wait for that of vCPU 0. */
static void tsc_loaded(struct vcpu *vcpu)
{
    if (vcpu->index == 0) {
        vm_vcpu_job_open(vcpu->vm);
    }
}

static int cpu_load(struct vcpu *vcpu, void *owner, struct error *err)
{
    const struct cpus_load *load = owner;
    const Drover__DeviceSection *section =
        section_find(load->state, "cpu", vcpu->index, CORE_VERSION, err);
    return section == NULL ? err->code
                           : kvm_cpu_load(vcpu, section->payload.data, section->payload.len,
                                          load->elapsed_ns, tsc_loaded, err);
}

/* The clock before the vCPUs, and all local APICs before the I/O APIC, which delivers what is pending. */
static int core_load(struct vm *vm, const Drover__VmDeviceState *state, struct error *err)
{
    const Drover__DeviceSection *section =
        section_find(state, "clock", 0, CORE_VERSION, err);
    if (section == NULL) {
        return err->code;
    }
    struct cpus_load load = {.state = state};
    int result =
        kvm_clock_load(vm, section->payload.data, section->payload.len, &load.elapsed_ns, err);
    result = result < 0 ? result : vm_vcpu_job_run(vm, cpu_load, &load, err);
    for (unsigned i = 0; result == 0 && i < CORE_SECTIONS; i++) {
        section = section_find(state, core_sections[i].name, 0, CORE_VERSION, err);
        result = section == NULL ? err->code
                                 : core_sections[i].load(vm, section->payload.data,
                                                         section->payload.len, err);
    }
    return result;
}

static int devices_load(struct vm *vm, const Drover__VmDeviceState *state,
                        struct error *err)
{
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        const struct device_ops *ops = device->ops;
        if (ops->save == NULL || device->is_new || device->is_gone) {
            continue;
        }
        const Drover__DeviceSection *section =
            section_find(state, ops->name, number_of(vm, device), ops->version, err);
        if (section == NULL) {
            return err->code;
        }
        int result = ops->load(device, section->version, section->payload.data,
                               section->payload.len, err);
        if (result < 0) {
            return result;
        }
    }
    return 0;
}

/* New devices are as after power-on; what leaves is not to be found from here on. The guest notices once it looks. */
static void devices_change(struct vm *vm)
{
    bool any = false;
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        any = any || device->is_new || device->is_leaving;
        device->is_new = false;
        device->is_gone = device->is_leaving;
    }
    uint32_t leaving = vm_config(vm)->leaving_slots;
    for (unsigned slot = 0; slot < PCI_SLOTS; slot++) {
        if ((leaving >> slot & 1) != 0) {
            pci_function_hide(pci_function_at(vm_pci(vm), PCI_PLACE(slot, 0)));
        }
    }
    if (any) {
        vm_power_event(vm, ACPI_EVENT_PCI);
    }
}

static int state_load(struct vm *vm, const Drover__VmDeviceState *state,
                      struct error *err)
{
    if (state->version != STATE_VERSION) {
        return error_set(err, DROVER_EVERSION,
                         "the saved state has version %u, this program reads %u",
                         state->version, STATE_VERSION);
    }
    int result = saved_machine_judge(vm, state->machine, err);
    result = result < 0 ? result : core_load(vm, state, err);
    result = result < 0 ? result : devices_load(vm, state, err);
    if (result == 0) {
        devices_change(vm);
    }
    return result;
}

/* Saved once: whoever asks counts what loading takes, with what lies around it. */
static int rehearsal_save(struct vm *vm)
{
    CLEANUP(builder_free) struct state_builder *builder = calloc(1, sizeof(*builder));
    if (builder == NULL) {
        return -ENOMEM;
    }
    drover__vm_device_state__init(&builder->state);
    int result = core_save(vm, builder);
    if (result == 0) {
        builder->state.n_sections = builder->count;
        builder->state.sections = builder->pointers;
        *vm_rehearsed(vm) = TAKE(builder);
    }
    return result;
}

int vm_rehearse_load(struct vm *vm, uint64_t *ret_load_ns)
{
    struct error err = {0};
    /* A guest that is only paused is left alone: its clocks would be set. */
    if (!vm_quiet(vm) || (vm_holds(vm) & VM_HOLD_INCOMING) == 0) {
        return DROVER_EWRONGSTATE;
    }
    struct state_builder **rehearsed = vm_rehearsed(vm);
    int result = *rehearsed == NULL ? rehearsal_save(vm) : 0;
    uint64_t start_ns = clock_now_ns();
    result = result < 0 ? result : core_load(vm, &(*rehearsed)->state, &err);
    if (result == 0) {
        *ret_load_ns = clock_now_ns() - start_ns;
    }
    return result;
}

void vm_rehearsal_done(struct vm *vm)
{
    struct state_builder **rehearsed = vm_rehearsed(vm);
    builder_free(rehearsed);
    *rehearsed = NULL;
}

int vm_load(struct vm *vm, const uint8_t *data, size_t size, struct error *err)
{
    CHECK(vm_quiet(vm));
    vm_rehearsal_done(vm);
    struct error own = {0};
    err = err == NULL ? &own : err;
    Drover__VmDeviceState *state = drover__vm_device_state__unpack(NULL, size, data);
    if (state == NULL) {
        return error_set(err, DROVER_EMALFORMED, "the saved state is malformed");
    }
    int result = state_load(vm, state, err);
    drover__vm_device_state__free_unpacked(state, NULL);
    return result;
}
