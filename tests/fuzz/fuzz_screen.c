/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzer of display, keyboard and mouse from both sides: a guest that writes registers and
 * pictures, and a viewer that sends VNC. With a first byte of 0xff the rest is the saved
 * section of a device, as a hostile peer sends it. What must hold: no crash, a picture within
 * its limits for whatever the registers say, and that what is saved can be loaded.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/err.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/fuzz_state.h"
#include "tests/unit/vmm/fake_vm.h"
#include "vmm/bus/bus.h"
#include "vmm/device.h"
#include "vmm/display/display.h"
#include "vmm/display/picture.h"
#include "vmm/display/rfb.h"
#include "vmm/display/vga.h"
#include "vmm/input/ps2.h"
#include "vmm/input/xhci.h"
#include "vmm/kvm/kvm.h"
#include "vmm/layout.h"
#include "vmm/memory/guest_ram.h"

#define ORDERS_MAX   300
#define MEMORY_BYTES (32u << 20)
#define CONFIG(number) (LAYOUT_ECAM_START + (uint64_t)(31 * 8 + (number)) * 4096)
#define USB_BAR      (LAYOUT_PCI_WINDOW_START + 0x1004000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct machine {
    struct vm *vm;
    struct display *display;
    struct ps2 *ps2;
    struct xhci *xhci;
    struct picture picture;
    struct rfb *rfb;
    bool keys_held[UINT8_MAX + 1]; /* by the viewer */
    struct fuzz_state state;
};

/* ---- what fake_vm.c has not ---- */

void vm_irq_set(struct vm *vm, unsigned irq, bool level)
{
    CHECK(vm != NULL && (irq == LAYOUT_IRQ_KEYBOARD || irq == LAYOUT_IRQ_MOUSE));
    (void)level;
}

/* Now and then KVM refuses: then the BAR is answered by the device. */
int kvm_window_set(struct vm *vm, uint64_t gpa, const void *memory, uint64_t size, bool log)
{
    CHECK(vm != NULL && memory != NULL);
    (void)log;
    return size != 0 && (gpa >> 24 & 1) != 0 ? -EEXIST : 0;
}

int kvm_window_dirty(struct vm *vm, uint64_t page_count, uint64_t *bitmap)
{
    CHECK(vm != NULL);
    memset(bitmap, 0x11, page_count / 8);
    return 0;
}

/* ---- the machine ---- */

static struct machine machine;

static void end(void)
{
    rfb_free(machine.rfb);
    picture_done(&machine.picture);
    fake_vm_free(machine.vm);
    fuzz_state_done(&machine.state);
}

static void key(void *owner, uint8_t code, bool down)
{
    ((struct machine *)owner)->keys_held[code] = down;
    (void)ps2_key(((struct machine *)owner)->ps2, code, down);
}

static void pointer(void *owner, unsigned x, unsigned y, unsigned buttons)
{
    struct machine *own = owner;
    if (!xhci_point(own->xhci, (uint16_t)x, (uint16_t)y, 1, buttons)) {
        ps2_mouse(own->ps2, (int)x - 500, (int)y - 500, (int)buttons % 3 - 1, buttons);
    }
}

static void draw(void)
{
    CHECK(display_draw(machine.display, &machine.picture) == 0);
    CHECK(machine.picture.width > 0 && machine.picture.height > 0 &&
          machine.picture.width * machine.picture.height <= PICTURE_PIXELS_MAX);
}

/* A viewer that disconnects leaves no key pressed. */
static void viewer_leave(void)
{
    rfb_leave(machine.rfb);
    CHECK(memchr(machine.keys_held, true, sizeof(machine.keys_held)) == NULL);
}

static void viewer_join(const char *refusal)
{
    const struct rfb_config config = {
        .name = "fuzz", .refusal = refusal, .owner = &machine, .key = key, .pointer = pointer};
    rfb_free(machine.rfb);
    draw();
    CHECK(rfb_create(&config, &machine.picture, &machine.rfb) == 0);
}

static void machine_fresh(void)
{
    if (machine.vm == NULL) {
        const struct guest_ram_config ram = {.size_bytes = MEMORY_BYTES,
                                             .kept_bytes = LAYOUT_DISPLAY_BYTES};
        machine.vm = fake_vm_create(MEMORY_BYTES);
        machine.vm->log.fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
        guest_ram_free(machine.vm->ram);
        CHECK(guest_ram_create_config(&ram, &machine.vm->ram, NULL) == 0);
        CHECK(guest_ram_track_dirty(machine.vm->ram, true) == 0);
        CHECK(display_create(machine.vm, &machine.display, NULL) == 0);
        CHECK(ps2_create(machine.vm, &machine.ps2, NULL) == 0);
        CHECK(xhci_create(machine.vm, &machine.xhci, NULL) == 0);
        fuzz_state_keep(&machine.state, machine.vm);
        CHECK(atexit(end) == 0);
    }
    for (struct device *device = vm_devices(machine.vm); device != NULL; device = device->next) {
        device->ops->reset(device);
    }
    fuzz_state_restore(&machine.state);
    /* The USB controller would execute what an earlier input left in its rings. */
    guest_ram_zero(vm_ram(machine.vm), 0, 2 * GUEST_PAGE_SIZE);
    struct device *usb = vm_devices(machine.vm)->next->next;
    usb->ops->io_start(usb);
    bus_write(vm_memory_bus(machine.vm), CONFIG(4) + 4, (const uint8_t[4]){6}, 4);
    CHECK(vm_devices(machine.vm)->ops->dirty_log(vm_devices(machine.vm), false) == 0);
    viewer_join(NULL);
}

static void access(struct bus *bus, uint64_t address, struct input *input)
{
    uint8_t kind = (uint8_t)take(input, 1);
    unsigned size = 1u << (kind & 3);
    uint8_t data[8] = {0};
    if ((kind & 4) != 0) {
        uint32_t value = take(input, size > 4 ? 4 : size);
        memcpy(data, &value, sizeof(value));
        bus_write(bus, address, data, size);
    } else {
        bus_read(bus, address, data, size);
    }
}

static void save_and_load(struct device *device)
{
    struct buffer saved = {0};
    CHECK(device->ops->save(device, &saved) == 0);
    CHECK(device->ops->load(device, device->ops->version, saved.data, saved.size, NULL) == 0);
    buffer_done(&saved);
}

static void mode_set(struct input *input)
{
    struct bus *ports = vm_port_bus(machine.vm);
    for (unsigned index = 1; index < 10; index++) {
        uint16_t number = (uint16_t)(index == 9 ? 4 : index); /* switched on last */
        uint16_t value = (uint16_t)take(input, 2);
        bus_write(ports, LAYOUT_PORT_VBE, (const uint8_t *)&number, 2);
        bus_write(ports, LAYOUT_PORT_VBE + 1, (const uint8_t *)&value, 2);
    }
}

static void viewer_say(struct input *input)
{
    size_t size = take(input, 1);
    size = size < input->size ? size : input->size;
    if (rfb_input(machine.rfb, input->data, size) < 0 || rfb_is_over(machine.rfb)) {
        viewer_leave();
        viewer_join(NULL);
    }
    input->data += size;
    input->size -= size;
}

static void viewer_look(void)
{
    uint8_t lights = 0;
    if (ps2_lights(machine.ps2, &lights)) {
        rfb_set_lights(machine.rfb, lights);
    }
    draw();
    if (rfb_wants_picture(machine.rfb)) {
        CHECK(rfb_show(machine.rfb, &machine.picture) >= 0);
    }
    rfb_output(machine.rfb)->size = 0;
}

/* Rings and contexts for the USB controller, close together so that they point at each other; `wide`: any words. */
static void memory_fill(struct input *input, bool wide)
{
    uint32_t words[8];
    uint64_t gpa = (uint64_t)take(input, 1) * 32;
    for (unsigned i = 0; i < 8; i++) {
        words[i] = take(input, i % 4 == 0 && !wide ? 2 : 4);
    }
    CHECK(guest_ram_write(vm_ram(machine.vm), gpa, words, sizeof(words)) == 0);
}

static void order_run(struct input *input)
{
    static const uint16_t ports[] = {LAYOUT_PORT_I8042, LAYOUT_PORT_I8042_DATA};
    uint8_t order = (uint8_t)take(input, 1);
    struct bus *port_bus = vm_port_bus(machine.vm);
    struct device *display = vm_devices(machine.vm);
    switch (order % 16) {
    case 0:
    case 1:
        access(port_bus, LAYOUT_PORT_VGA + take(input, 1) % 0x30, input);
        break;
    case 2:
        access(port_bus, LAYOUT_PORT_VBE + take(input, 1) % 4, input);
        break;
    case 3:
    case 4:
        access(port_bus, ports[order / 12 % 2], input);
        break;
    case 5:
        access(vm_memory_bus(machine.vm), CONFIG((order & 0x80) != 0 ? 4 : 1) + take(input, 1),
               input);
        break;
    case 6:
        access(vm_memory_bus(machine.vm),
               (order & 0x80) != 0 ? (uint64_t)take(input, 4)
                                   : LAYOUT_PCI_WINDOW_START + 0x1000000 + take(input, 2) % 0x700,
               input);
        break;
    case 7:
        mode_set(input);
        break;
    case 8:
    case 9:
        viewer_say(input);
        break;
    case 10:
        if (order == 0xea) {
            viewer_leave();
            viewer_join("too many viewers");
        }
        viewer_look();
        break;
    case 11:
    case 12:
        access(vm_memory_bus(machine.vm), USB_BAR + take(input, 2) % 0x3040 / 4 * 4, input);
        break;
    case 13:
    case 14:
        memory_fill(input, (order & 0x80) != 0);
        break;
    default:
        CHECK(display->ops->dirty_log(display, (order & 0x10) != 0) == 0);
        display->ops->dirty_sync(display, 0, MEMORY_BYTES);
        save_and_load((order & 0x80) != 0   ? display
                      : (order & 0x40) != 0 ? display->next
                                            : display->next->next);
        break;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input input = {.data = data, .size = size};
    machine_fresh();
    if (size > 1 && data[0] == 0xff) {
        struct device *device = vm_devices(machine.vm);
        struct error err = {0};
        for (unsigned i = data[1] % 3; i > 0; i--) {
            device = device->next;
        }
        if (device->ops->load(device, 1, data + 2, size - 2, &err) < 0) {
            CHECK(err.text[0] != '\0'); /* a line for people */
        } else {
            save_and_load(device);
        }
        viewer_look();
        return 0;
    }
    for (unsigned i = 0; i < ORDERS_MAX && input.size > 0; i++) {
        order_run(&input);
    }
    viewer_look();
    viewer_leave();
    return 0;
}
