/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One VM from its making to its end; what devices may ask of it.
 *
 * vm->lock protects holds and vCPU counts, and is never held across a device call. The bus reference-counts ranges,
 * so a BAR can move while other vCPUs run.
 *
 * Each device has a lock, which can be held indefinitely during a post-copy page fault. The main and migration
 * threads therefore never touch guest memory or wait for a device lock while the guest runs or stops. They use
 * separate locks (vhost_lock, input_lock, balloon_numbers.c), the I/O loop, or trylock.
 */
#include "vmm/vm.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "vmm/boot/boot.h"
#include "vmm/bus/bus.h"
#include "vmm/bus/pci.h"
#include "vmm/devices/panic.h"
#include "vmm/devices/platform.h"
#include "vmm/firmware/firmware.h"
#include "vmm/host/event_loop.h"
#include "vmm/kvm/affinity.h"
#include "vmm/kvm/kvm.h"
#include "vmm/layout.h"
#include "vmm/machine.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/options/options_cpu.h"
#include "vmm/vm_internal.h"
#include "vmm/vm_state.h"

static void pci_msi(void *owner, uint64_t address, uint32_t data)
{
    vm_msi_send(owner, address, data);
}

static void pci_irq(void *owner, unsigned irq, bool level)
{
    vm_irq_set(owner, irq, level);
}

static void pci_reset(void *owner)
{
    vm_request_reset(owner);
}

static int buses_create(struct vm *vm)
{
    int result = bus_create(&vm->port_bus);
    result = result < 0 ? result : bus_create(&vm->memory_bus);
    if (result < 0) {
        return result;
    }
    const struct pci_bus_config pci = {
        .port_bus = vm->port_bus,
        .memory_bus = vm->memory_bus,
        .machine = vm->config.machine,
        .slots = vm->config.places,
        .slot_count = vm->config.place_count,
        .owner = vm,
        .msi_send = pci_msi,
        .irq_set = pci_irq,
        .reset = pci_reset,
    };
    return pci_bus_create(&pci, &vm->pci);
}

/* A page of its own: the guest sees all of it. */
static int generation_page_make(struct vm *vm)
{
    if (!machine_has_generation(vm->config.machine)) {
        return 0;
    }
    void *page = mmap(NULL, GUEST_PAGE_SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    vm->generation = page == MAP_FAILED ? NULL : page;
    return page == MAP_FAILED ? -errno : 0;
}

/* The part of the making that needs no KVM. */
static int parts_create(struct vm *vm, struct error *err)
{
    const struct guest_ram_config ram = {
        .size_bytes = vm->config.memory_bytes,
        .huge_pages = vm->config.huge_pages,
        .mergeable = vm->config.mergeable,
        .preallocated = vm->config.preallocated,
        .preallocating = vm->config.preallocating,
        .kept_bytes = vm->config.screen ? LAYOUT_DISPLAY_BYTES : 0,
        .numa = vm->numa.view != NULL ? &vm->numa.plan : NULL,
    };
    int result = guest_ram_create_config(&ram, &vm->ram, err);
    if (result < 0) {
        return result;
    }
    result = buses_create(vm);
    result = result < 0 ? result : generation_page_make(vm);
    result = result < 0 ? result : event_loop_create(&vm->main_loop);
    result = result < 0 ? result : event_loop_create(&vm->io_loop);
    result = result < 0 ? result : vm_phase_init(vm);
    if (result < 0) {
        return error_set(err, result, "cannot create the VM: %s", err_text(result));
    }
    if (vm->config.kernel == NULL) {
        return 0; /* firmware_create() has its part */
    }
    return boot_open(vm->config.kernel, vm->config.initrd, vm->config.cmdline,
                     guest_ram_size(vm->ram), &vm->boot, err);
}

/* What vCPU 0 is like before its first entry: from it, resets make all vCPUs new. */
static int power_on_state_keep(struct vm *vm, struct error *err)
{
    int result = kvm_cpu_save(&vm->vcpus[0], &vm->power_on_cpu);
    if (result < 0) {
        return error_set(err, result, "cannot read the state of a new vCPU: %s",
                         err_text(result));
    }
    return 0;
}

static int config_judge(const struct vm_config *config, struct error *err)
{
    if (config->cpus < 1 || config->cpus > LIMIT_VCPUS) {
        return error_set(err, DROVER_EBADINPUT, "--cpus %u: specify 1 to %d", config->cpus,
                         LIMIT_VCPUS);
    }
    if (config->cpu_affinity != NULL && config->cpu_affinity->count > 0) {
        return affinity_judge(config->cpu_affinity, err);
    }
    return 0;
}

static void vm_free_scope(struct vm **vm)
{
    vm_free(*vm);
}

int vm_create(const struct vm_config *config, const struct log *log, struct vm **ret_vm,
              struct error *err)
{
    int result = config_judge(config, err);
    if (result < 0) {
        return result;
    }
    CLEANUP(vm_free_scope)
    struct vm *vm = calloc(1, sizeof(*vm) + config->cpus * sizeof(struct vcpu));
    if (vm == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    vm->config = *config;
    vm->config.machine = config->machine == 0 ? MACHINE_NEWEST : config->machine;
    vm->log = log;
    vm->kvm.device_fd = -1;
    vm->kvm.fd = -1;
    vm->phase.wake_fd = -1;
    vm->echo.fd = -1;
    vm->devices_end = &vm->devices;
    vm->vcpu_count = config->cpus;
    for (unsigned i = 0; i < vm->vcpu_count; i++) {
        vm->vcpus[i] = (struct vcpu){.vm = vm, .index = i, .fd = -1, .out = true};
        vm->vcpus[i].apic_id = machine_apic_id(vm->config.machine, vm->vcpu_count, i);
    }
    vm_run_state_init(vm);
    vm_numa_init(vm);
    result = parts_create(vm, err);
    result = result < 0 ? result : kvm_vm_open(vm, err);
    result = result < 0 ? result : kvm_vcpus_create(vm, err);
    result = result < 0 ? result : power_on_state_keep(vm, err);
    if (result == 0) {
        *ret_vm = TAKE(vm);
    }
    return result;
}

/* The guest's kernel and tables in memory, vCPU 0 at its entry. */
static int guest_boot(struct vm *vm, struct error *err)
{
    if (vm->firmware != NULL) {
        return firmware_boot(vm, err); /* the processor begins where it is reset to */
    }
    struct kvm_boot_entry entry = {0};
    int result = boot_load(vm->boot, vm, &entry, err);
    if (result < 0) {
        return result;
    }
    result = kvm_vcpu_boot_set(&vm->vcpus[0], &entry);
    if (result < 0) {
        return error_set(err, result, "KVM refused the boot registers: %s",
                         err_text(result));
    }
    return 0;
}

static void *io_thread(void *argument)
{
    struct vm *vm = argument;
    (void)pthread_setname_np(pthread_self(), "io"); /* for people only */
    vm_thread_confine(vm, SECCOMP_ROLE_IO);
    CHECK(event_loop_run(vm->io_loop) == 0);
    return NULL;
}

int vm_start(struct vm *vm, struct error *err)
{
    /* First those for whom the guest waits: they close their jails while its memory is
     * filled. */
    int result = kvm_vcpus_start(vm, err);
    if (result == 0 && !vm->config.incoming) {
        result = guest_boot(vm, err);
    }
    if (result < 0) {
        return result;
    }
    guest_ram_prefer_huge(vm->ram);
    result = vm_numa_start(vm);
    result = result < 0 ? result : -pthread_create(&vm->io_thread, NULL, io_thread, vm);
    if (result < 0) {
        return error_set(err, result, "cannot start a thread: %s", err_text(result));
    }
    vm->io_thread_started = true;
    vm->started_ms = clock_now_ms();
    vm_hold_clear(vm, VM_HOLD_START);
    return 0;
}

int vm_run(struct vm *vm)
{
    return event_loop_run(vm->main_loop);
}

void vm_stop(struct vm *vm)
{
    vm_vcpus_end(vm);
    kvm_vcpus_kick(vm);
    kvm_vcpus_join(vm);
    if (vm->io_thread_started) {
        event_loop_stop(vm->io_loop);
        CHECK(pthread_join(vm->io_thread, NULL) == 0);
        vm->io_thread_started = false;
    }
    device_io_threads_end(vm->devices);
}

void vm_free(struct vm *vm)
{
    if (vm == NULL) {
        return;
    }
    vm_stop(vm);
    while (vm->devices != NULL) {
        struct device *device = vm->devices;
        vm->devices = device->next;
        device->ops->free(device);
    }
    pci_bus_free(vm->pci);
    bus_free(vm->port_bus);
    bus_free(vm->memory_bus);
    vm_numa_done(vm);
    vm_phase_done(vm);
    vm_run_state_done(vm);
    event_loop_free(vm->io_loop);
    event_loop_free(vm->main_loop);
    kvm_vcpus_close(vm);
    kvm_vm_close(vm);
    for (unsigned i = 0; i < vm->vcpu_count; i++) {
        free(vm->vcpus[i].scratch);
    }
    guest_ram_free(vm->ram);
    if (vm->generation != NULL) {
        (void)munmap(vm->generation, GUEST_PAGE_SIZE); /* can't fail: it is mapped */
    }
    boot_close(vm->boot);
    buffer_done(&vm->power_on_cpu);
    vm_rehearsal_done(vm);
    free(vm);
}

/* What was saved of vCPUs is of another life. */
static void saved_forget(struct vm *vm)
{
    vm_lock(vm);
    vm->run.standstill++;
    vm_unlock(vm);
}

int vm_reset(struct vm *vm, struct error *err)
{
    for (struct device *device = vm->devices; device != NULL; device = device->next) {
        if (device->ops->reset != NULL) {
            device->ops->reset(device);
        }
    }
    saved_forget(vm); /* before, and after: it may be under way */
    int result = kvm_pit_reset(vm);
    result = result < 0 ? result : kvm_irqchip_reset(vm);
    if (result < 0) {
        return error_set(err, result, "reset failed: KVM refused the irqchip's state");
    }
    for (unsigned i = 0; i < vm->vcpu_count; i++) {
        result = kvm_cpu_reset(&vm->vcpus[i], vm->power_on_cpu.data,
                               vm->power_on_cpu.size, err);
        if (result < 0) {
            return result;
        }
    }
    result = guest_boot(vm, err);
    saved_forget(vm);
    return result;
}

void vm_device_add(struct vm *vm, struct device *device)
{
    CHECK(device->ops != NULL && device->ops->free != NULL);
    device->next = NULL;
    *vm->devices_end = device;
    vm->devices_end = &device->next;
}

static void take_out(struct vm *vm, struct device *device)
{
    struct device **at = &vm->devices;
    while (*at != device) {
        at = &(*at)->next;
    }
    *at = device->next;
    if (vm->devices_end == &device->next) {
        vm->devices_end = at;
    }
}

void vm_device_move(struct vm *vm, struct device *device, struct device *before)
{
    struct device **at = &vm->devices;
    take_out(vm, device);
    while (*at != before) {
        at = &(*at)->next;
    }
    device->next = before;
    *at = device;
}

void vm_device_remove(struct vm *vm, struct device *device)
{
    take_out(vm, device);
    device->ops->free(device);
}

void vm_arrived(struct vm *vm)
{
    for (struct device *device = vm->devices; device != NULL; device = device->next) {
        if (device->ops->arrived != NULL) {
            device->ops->arrived(device);
        }
    }
}

struct broker *vm_broker(struct vm *vm)
{
    return vm->config.broker;
}

void vm_thread_confine(struct vm *vm, enum seccomp_role role)
{
    CHECK(seccomp_enter(vm->config.seccomp, role) == 0);
}

void vm_handed_over_set(struct vm *vm, bool handed_over)
{
    atomic_store(&vm->handed_over, handed_over);
    vm_state_changed(vm);
}

bool vm_handed_over(const struct vm *vm)
{
    return atomic_load(&vm->handed_over);
}

void vm_power_device_set(struct vm *vm, struct acpi_power *power)
{
    vm->power = power;
}

void vm_power_button(struct vm *vm)
{
    if (vm->power != NULL) {
        acpi_power_button(vm->power);
    }
}

bool vm_power_button_heard(struct vm *vm)
{
    return vm->power != NULL && acpi_power_button_heard(vm->power);
}

void vm_power_event(struct vm *vm, unsigned event)
{
    if (vm->power != NULL) {
        acpi_power_event(vm->power, event);
    }
}

void vm_power_eject(struct vm *vm, uint32_t slots)
{
    if (vm->power != NULL) {
        acpi_power_eject(vm->power, slots);
    }
}

void vm_crash_report(struct vm *vm, const char *detail)
{
    panic_report(vm, detail);
}

uint64_t vm_uptime_ms(const struct vm *vm)
{
    return vm->started_ms == 0 ? 0 : clock_now_ms() - vm->started_ms;
}
