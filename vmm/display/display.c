/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The display as a PCI function: ports, BARs, the framebuffer's place, saved state.
 *
 * The framebuffer's BAR aliases guest RAM in a separate KVM slot, whose dirty log is merged with that of the RAM.
 */
#include "vmm/display/display.h"

#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "proto/device_state.pb-c.h"
#include "vmm/bus/bus.h"
#include "vmm/bus/pci.h"
#include "vmm/device.h"
#include "vmm/display/picture.h"
#include "vmm/display/vga.h"
#include "vmm/kvm/kvm.h"
#include "vmm/layout.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/state.h"
#include "vmm/vm.h"

#define DISPLAY_PLACE PCI_PLACE(31, 1)
#define BAR_MEMORY    0
#define BAR_REGISTERS 2
#define PCI_COMMAND   0x04
/* Ports, memory, bus master, SERR#, INTx off: SeaBIOS and OVMF want to turn ports on. */
#define PCI_COMMAND_WRITABLE 0x0507

/* Of BAR_REGISTERS. */
#define REGISTERS_BYTES 4096
#define REGISTERS_VGA   0x400 /* ports 0x3C0 to 0x3DF */
#define REGISTERS_VBE   0x500 /* two bytes each */

#define VBE_PORT_INDEX 0 /* data at 1, for Linux and SeaBIOS, and at 2, for OVMF */

#define MEMORY_PAGES (LAYOUT_DISPLAY_BYTES / GUEST_PAGE_SIZE)

struct display {
    struct device device;
    struct vm *vm;
    struct pci_function *function;
    uint64_t memory_gpa;
    uint8_t *memory;
    pthread_mutex_t lock; /* of the registers; memory is not touched under it */
    struct vga vga;
    pthread_mutex_t window_lock; /* of what KVM was told */
    uint64_t window_at;          /* 0: the BAR is not mapped, or answered by memory_read() */
    bool logging;
};

static void lock(pthread_mutex_t *mutex)
{
    CHECK(pthread_mutex_lock(mutex) == 0);
}

static void unlock(pthread_mutex_t *mutex)
{
    CHECK(pthread_mutex_unlock(mutex) == 0);
}

/* ---- registers --------------------------------------------------------------------- */

static void vga_port_read(void *owner, uint64_t offset, uint8_t *data, unsigned size)
{
    struct display *display = owner;
    lock(&display->lock);
    for (unsigned i = 0; i < size; i++) {
        data[i] = vga_read(&display->vga, LAYOUT_PORT_VGA + (unsigned)offset + i);
    }
    unlock(&display->lock);
}

static void vga_port_write(void *owner, uint64_t offset, const uint8_t *data, unsigned size)
{
    struct display *display = owner;
    lock(&display->lock);
    for (unsigned i = 0; i < size; i++) {
        vga_write(&display->vga, LAYOUT_PORT_VGA + (unsigned)offset + i, data[i]);
    }
    unlock(&display->lock);
}

static void vbe_write(struct display *display, unsigned index, uint16_t value)
{
    lock(&display->lock);
    uint32_t clear = vga_vbe_write(&display->vga, index, value);
    unlock(&display->lock);
    if (clear > 0) {
        memset(display->memory, 0, clear);
        guest_ram_mark_dirty(vm_ram(display->vm), display->memory_gpa, clear);
    }
}

static void vbe_port_read(void *owner, uint64_t offset, uint8_t *data, unsigned size)
{
    struct display *display = owner;
    lock(&display->lock);
    uint16_t value = offset == VBE_PORT_INDEX
                         ? display->vga.vbe_index
                         : vga_vbe_read(&display->vga, display->vga.vbe_index);
    unlock(&display->lock);
    memset(data, 0, size);
    data[0] = (uint8_t)value;
    if (size > 1) {
        data[1] = (uint8_t)(value >> 8);
    }
}

static void vbe_port_write(void *owner, uint64_t offset, const uint8_t *data, unsigned size)
{
    struct display *display = owner;
    uint16_t value = (uint16_t)(data[0] | (size > 1 ? data[1] << 8 : 0));
    lock(&display->lock);
    unsigned index = display->vga.vbe_index;
    if (offset == VBE_PORT_INDEX) {
        display->vga.vbe_index = value;
    }
    unlock(&display->lock);
    if (offset != VBE_PORT_INDEX) {
        vbe_write(display, index, value);
    }
}

static bool is_vga_register(uint64_t offset)
{
    return offset >= REGISTERS_VGA && offset < REGISTERS_VGA + 0x20;
}

static bool is_vbe_register(uint64_t offset)
{
    return offset >= REGISTERS_VBE && offset < REGISTERS_VBE + 2 * VGA_VBE_REGS;
}

static void registers_read(void *owner, uint64_t offset, uint8_t *data, unsigned size)
{
    struct display *display = owner;
    memset(data, 0, size);
    if (is_vga_register(offset)) {
        vga_port_read(owner, offset - REGISTERS_VGA + 0x10, data, size);
    } else if (is_vbe_register(offset)) {
        lock(&display->lock);
        uint16_t value =
            vga_vbe_read(&display->vga, (unsigned)(offset - REGISTERS_VBE) / 2);
        unlock(&display->lock);
        data[0] = (uint8_t)(offset % 2 == 0 ? value : value >> 8);
        if (size > 1) {
            data[1] = (uint8_t)(value >> 8);
        }
    }
}

static void registers_write(void *owner, uint64_t offset, const uint8_t *data,
                            unsigned size)
{
    if (is_vga_register(offset)) {
        vga_port_write(owner, offset - REGISTERS_VGA + 0x10, data, size);
    } else if (is_vbe_register(offset) && size > 1) {
        vbe_write(owner, (unsigned)(offset - REGISTERS_VBE) / 2,
                  (uint16_t)(data[0] | data[1] << 8));
    }
}

/* ---- the framebuffer --------------------------------------------------------------- */

/* Only where KVM could not map it, as while a guest asks how large the BAR is. */
static void memory_read(void *owner, uint64_t offset, uint8_t *data, unsigned size)
{
    struct display *display = owner;
    memset(data, 0xff, size);
    if (offset + size <= LAYOUT_DISPLAY_BYTES) {
        memcpy(data, display->memory + offset, size);
    }
}

static void memory_write(void *owner, uint64_t offset, const uint8_t *data, unsigned size)
{
    struct display *display = owner;
    if (offset + size <= LAYOUT_DISPLAY_BYTES) {
        memcpy(display->memory + offset, data, size);
        guest_ram_mark_dirty(vm_ram(display->vm), display->memory_gpa + offset, size);
    }
}

static void bar_moved(void *owner, unsigned bar_index, uint64_t base)
{
    struct display *display = owner;
    if (bar_index != BAR_MEMORY) {
        return;
    }
    lock(&display->window_lock);
    if (display->window_at != 0) {
        /* KVM forgets what it had noted. */
        guest_ram_mark_dirty(vm_ram(display->vm), display->memory_gpa, LAYOUT_DISPLAY_BYTES);
        (void)kvm_window_set(display->vm, 0, display->memory, 0, false);
        display->window_at = 0;
    }
    if (base != 0 && kvm_window_set(display->vm, base, display->memory, LAYOUT_DISPLAY_BYTES,
                                    display->logging) == 0) {
        display->window_at = base;
    }
    unlock(&display->window_lock);
}

static int display_dirty_log(struct device *device, bool on)
{
    struct display *display = (struct display *)device;
    lock(&display->window_lock);
    display->logging = on;
    int result = display->window_at == 0
                     ? 0
                     : kvm_window_set(display->vm, display->window_at, display->memory,
                                      LAYOUT_DISPLAY_BYTES, on);
    unlock(&display->window_lock);
    return result;
}

static void display_dirty_sync(struct device *device, uint64_t gpa, uint64_t size_bytes)
{
    struct display *display = (struct display *)device;
    struct guest_ram *ram = vm_ram(display->vm);
    if (gpa >= display->memory_gpa + LAYOUT_DISPLAY_BYTES ||
        gpa + size_bytes <= display->memory_gpa) {
        return;
    }
    uint64_t pages[MEMORY_PAGES / 64] = {0};
    lock(&display->window_lock);
    int result = display->window_at == 0 || !display->logging
                     ? 0
                     : kvm_window_dirty(display->vm, MEMORY_PAGES, pages);
    unlock(&display->window_lock);
    if (result < 0) {
        guest_ram_mark_dirty(ram, display->memory_gpa, LAYOUT_DISPLAY_BYTES);
        return;
    }
    for (uint64_t page = 0; page < MEMORY_PAGES; page++) {
        if ((pages[page / 64] >> page % 64 & 1) != 0) {
            guest_ram_mark_dirty(ram, display->memory_gpa + page * GUEST_PAGE_SIZE, 1);
        }
    }
}

int display_draw(struct display *display, struct picture *picture)
{
    struct picture_mode mode;
    lock(&display->lock);
    vga_mode(&display->vga, &mode);
    unlock(&display->lock);
    const uint8_t *legacy =
        guest_ram_pointer(vm_ram(display->vm), LAYOUT_LEGACY_VGA, PICTURE_LEGACY_BYTES);
    return picture_draw(picture, &mode, display->memory, LAYOUT_DISPLAY_BYTES, legacy);
}

/* ---- the device -------------------------------------------------------------------- */

static void display_reset(struct device *device)
{
    struct display *display = (struct display *)device;
    lock(&display->lock);
    vga_reset(&display->vga);
    unlock(&display->lock);
    pci_function_reset(display->function);
}

static ProtobufCBinaryData bytes_of(uint8_t *data, size_t size)
{
    return (ProtobufCBinaryData){.len = size, .data = data};
}

static int display_save(struct device *device, struct buffer *out)
{
    struct display *display = (struct display *)device;
    Drover__DisplayState state = DROVER__DISPLAY_STATE__INIT;
    CLEANUP(buffer_done) struct buffer pci = {0};
    uint32_t vbe[VGA_VBE_REGS];
    int result = pci_function_save(display->function, &pci);
    if (result < 0) {
        return result;
    }
    lock(&display->lock);
    struct vga vga = display->vga;
    unlock(&display->lock);
    for (unsigned i = 0; i < VGA_VBE_REGS; i++) {
        vbe[i] = vga.vbe[i];
    }
    state.pci = bytes_of(pci.data, pci.size);
    state.misc = vga.misc;
    state.sequencer_index = vga.sequencer_index;
    state.graphics_index = vga.graphics_index;
    state.attribute_index = vga.attribute_index;
    state.crtc_index = vga.crtc_index;
    state.attribute_data = vga.attribute_data;
    state.palette_mask = vga.palette_mask;
    state.palette_read_at = vga.palette_read_at;
    state.palette_write_at = vga.palette_write_at;
    state.sequencer = bytes_of(vga.sequencer, sizeof(vga.sequencer));
    state.graphics = bytes_of(vga.graphics, sizeof(vga.graphics));
    state.attribute = bytes_of(vga.attribute, sizeof(vga.attribute));
    state.crtc = bytes_of(vga.crtc, sizeof(vga.crtc));
    state.palette = bytes_of(vga.palette, sizeof(vga.palette));
    state.vbe_index = vga.vbe_index;
    state.n_vbe = VGA_VBE_REGS;
    state.vbe = vbe;
    return state_pack(&state.base, out);
}

static bool take(uint8_t *to, size_t size, const ProtobufCBinaryData *from)
{
    if (from->len != size) {
        return false;
    }
    memcpy(to, from->data, size);
    return true;
}

/* False: no display of ours has saved this. */
static bool registers_load(struct vga *vga, const Drover__DisplayState *state)
{
    if (state->n_vbe != VGA_VBE_REGS || state->palette_read_at >= VGA_PALETTE_BYTES ||
        state->palette_write_at >= VGA_PALETTE_BYTES) {
        return false;
    }
    vga->misc = (uint8_t)state->misc;
    vga->sequencer_index = (uint8_t)state->sequencer_index;
    vga->graphics_index = (uint8_t)state->graphics_index;
    vga->attribute_index = (uint8_t)state->attribute_index;
    vga->crtc_index = (uint8_t)state->crtc_index;
    vga->attribute_data = state->attribute_data;
    vga->palette_mask = (uint8_t)state->palette_mask;
    vga->palette_read_at = (uint16_t)state->palette_read_at;
    vga->palette_write_at = (uint16_t)state->palette_write_at;
    vga->vbe_index = (uint16_t)state->vbe_index;
    for (unsigned i = 0; i < VGA_VBE_REGS; i++) {
        vga->vbe[i] = (uint16_t)state->vbe[i];
    }
    return take(vga->sequencer, sizeof(vga->sequencer), &state->sequencer) &&
           take(vga->graphics, sizeof(vga->graphics), &state->graphics) &&
           take(vga->attribute, sizeof(vga->attribute), &state->attribute) &&
           take(vga->crtc, sizeof(vga->crtc), &state->crtc) &&
           take(vga->palette, sizeof(vga->palette), &state->palette);
}

static int display_load(struct device *device, uint32_t version, const uint8_t *payload,
                        size_t size, struct error *err)
{
    struct display *display = (struct display *)device;
    (void)version; /* 1 is the first */
    Drover__DisplayState *state = drover__display_state__unpack(NULL, size, payload);
    struct vga vga = {.memory_bytes = LAYOUT_DISPLAY_BYTES};
    if (state == NULL || !registers_load(&vga, state)) {
        drover__display_state__free_unpacked(state, NULL);
        return error_set(err, DROVER_EMALFORMED, "the saved display is malformed");
    }
    int result = pci_function_load(display->function, state->pci.data,
                                   (uint32_t)state->pci.len, err);
    drover__display_state__free_unpacked(state, NULL);
    if (result == 0) {
        lock(&display->lock);
        display->vga = vga;
        unlock(&display->lock);
    }
    return result;
}

static void display_free(struct device *device)
{
    struct display *display = (struct display *)device;
    if (display->function != NULL) {
        pci_function_remove(display->function);
        bar_moved(display, BAR_MEMORY, 0);
        bus_remove(vm_port_bus(display->vm), LAYOUT_PORT_VGA);
        bus_remove(vm_port_bus(display->vm), LAYOUT_PORT_VBE);
    }
    (void)pthread_mutex_destroy(&display->lock); /* nobody uses them any more */
    (void)pthread_mutex_destroy(&display->window_lock);
    free(display);
}

static const struct device_ops display_device_ops = {
    .name = "display",
    .version = 1,
    .save = display_save,
    .load = display_load,
    .dirty_log = display_dirty_log,
    .dirty_sync = display_dirty_sync,
    .reset = display_reset,
    .free = display_free,
};

static const struct bus_ops vga_port_ops = {.read = vga_port_read, .write = vga_port_write};
static const struct bus_ops vbe_port_ops = {.read = vbe_port_read, .write = vbe_port_write};
static const struct bus_ops memory_ops = {.read = memory_read, .write = memory_write};
static const struct bus_ops registers_ops = {.read = registers_read,
                                             .write = registers_write};

static int function_add(struct display *display)
{
    const struct pci_function_config config = {
        .place = DISPLAY_PLACE,
        .vendor_id = 0x1234,
        .device_id = 0x1111,
        .subsystem_vendor_id = 0x1af4,
        .subsystem_id = 0x1100,
        .class_code = 0x030000,
        .bars = {[BAR_MEMORY] = {.size_bytes = LAYOUT_DISPLAY_BYTES, .ops = &memory_ops},
                 [BAR_REGISTERS] = {.size_bytes = REGISTERS_BYTES, .ops = &registers_ops}},
        .owner = display,
        .bar_moved = bar_moved,
    };
    int result = pci_function_add(vm_pci(display->vm), &config, &display->function);
    if (result == 0) {
        pci_register_add(display->function, PCI_COMMAND, 2, 0, PCI_COMMAND_WRITABLE);
    }
    return result;
}

static int ports_add(struct display *display)
{
    struct bus *ports = vm_port_bus(display->vm);
    int result = bus_add(ports, LAYOUT_PORT_VGA, 0x30, &vga_port_ops, display);
    if (result == 0) {
        result = bus_add(ports, LAYOUT_PORT_VBE, 4, &vbe_port_ops, display);
        if (result < 0) {
            bus_remove(ports, LAYOUT_PORT_VGA);
        }
    }
    return result;
}

int display_create(struct vm *vm, struct display **ret_display, struct error *err)
{
    struct display *display = calloc(1, sizeof(*display));
    if (display == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    display->device.ops = &display_device_ops;
    display->vm = vm;
    display->memory_gpa = guest_ram_low_end(vm_ram(vm));
    display->memory =
        guest_ram_pointer(vm_ram(vm), display->memory_gpa, LAYOUT_DISPLAY_BYTES);
    CHECK(display->memory != NULL);
    CHECK(pthread_mutex_init(&display->lock, NULL) == 0);
    CHECK(pthread_mutex_init(&display->window_lock, NULL) == 0);
    display->vga.memory_bytes = LAYOUT_DISPLAY_BYTES;
    vga_reset(&display->vga);
    int result = ports_add(display);
    if (result == 0) {
        result = function_add(display);
        if (result < 0) {
            bus_remove(vm_port_bus(vm), LAYOUT_PORT_VGA);
            bus_remove(vm_port_bus(vm), LAYOUT_PORT_VBE);
        }
    }
    if (result < 0) {
        display_free(&display->device);
        return error_set(err, result, "cannot add the display: %s", err_text(result));
    }
    vm_device_add(vm, &display->device);
    *ret_display = display;
    return 0;
}
