/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzer of USB devices that are plugged in at some host, from both sides: a guest's driver, and the host at the other end of the stream. Each
 * input begins with a device that is configured. With a first byte of 0xff the rest is a saved controller, as a hostile peer sends it. What
 * must hold: no crash, and that what is saved can be loaded.
 * fuzz-sources: tests/fuzz/fuzz_clock.c
 */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/err.h"
#include "proto/usb_redir.h"
#include "tests/fuzz/fuzz_clock.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/unit/vmm/fake_vm.h"
#include "vmm/bus/bus.h"
#include "vmm/device.h"
#include "vmm/input/xhci.h"
#include "vmm/layout.h"
#include "vmm/memory/guest_ram.h"

#define ORDERS_MAX   100
#define MEMORY_BYTES (4u << 20)
#define BAR          0xd0000000u
#define CONFIG       (LAYOUT_ECAM_START + (uint64_t)(31 * 8 + 5) * 4096)

/* Where the driver has its rings and contexts. */
#define SLOT_TABLE  0x1000u
#define COMMANDS    0x2000u
#define EVENT_TABLE 0x3000u
#define EVENTS      0x4000u
#define DEVICE      0x5000u
#define INPUT       0x6000u
#define RINGS       0x10000u /* 0x1000 for each endpoint's number */
#define DATA        0x40000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct vm *vm;
static struct device *device;
static int fd = -1;           /* the host's end of the stream */
static uint32_t last_request; /* that the guest has made */
static unsigned commands, at[32];

/* ---- the driver ---- */

static void write32(uint32_t offset, uint32_t value)
{
    bus_write(vm_memory_bus(vm), BAR + offset, (const uint8_t *)&value, 4);
}

static void memory_set(uint32_t gpa, const void *data, size_t size)
{
    CHECK(guest_ram_write(vm_ram(vm), gpa, data, size) == 0);
}

static void trb_put(unsigned endpoint, uint32_t low, uint32_t status, uint32_t control)
{
    const uint32_t trb[4] = {low, 0, status, control};
    memory_set(RINGS + 0x1000 * endpoint + 16 * (at[endpoint]++ % 250), trb, sizeof(trb));
}

static void command(uint32_t low, uint32_t control)
{
    const uint32_t trb[4] = {low, 0, 0, control | 1};
    memory_set(COMMANDS + 16 * (commands++ % 250), trb, sizeof(trb));
    write32(0x2000, 0);
}

static void controller_start(void)
{
    const uint32_t table[4] = {EVENTS, 0, 64, 0}, slots[4] = {0, 0, DEVICE, 0}, bar = BAR, on = 6;
    bus_write(vm_memory_bus(vm), CONFIG + 0x10, (const uint8_t *)&bar, 4);
    bus_write(vm_memory_bus(vm), CONFIG + 4, (const uint8_t *)&on, 4);
    memory_set(EVENT_TABLE, table, sizeof(table));
    memory_set(SLOT_TABLE, slots, sizeof(slots));
    write32(0x40, 2);
    write32(0x70, SLOT_TABLE);
    write32(0x58, COMMANDS | 1);
    write32(0x1028, 1);
    write32(0x1030, EVENT_TABLE);
    write32(0x1034, 0);
    write32(0x1038, EVENTS);
    write32(0x1020, 2);
    write32(0x40, 5);
}

/* ---- the host ---- */

static void turn(void)
{
    uint8_t data[65536];
    fake_vm_run_ms(vm, 0);
    ssize_t got = fd < 0 ? 0 : recv(fd, data, sizeof(data), MSG_DONTWAIT);
    struct usb_redir_message message;
    long size;
    for (size_t used = 0; got > 0 && (size = usb_redir_take(data + used, (size_t)got - used, &message)) > 0;
         used += (size_t)size) {
        last_request = message.id != 0 ? message.id : last_request;
    }
}

static void say(uint32_t type, uint32_t id, const void *header, size_t header_size, const void *data, size_t size)
{
    struct buffer out = {0};
    CHECK(usb_redir_put(&out, type, id, header, header_size, data, size) == 0);
    (void)send(fd, out.data, out.size, MSG_DONTWAIT | MSG_NOSIGNAL); /* it may have been closed */
    buffer_done(&out);
    turn();
}

static void plug(uint8_t speed)
{
    int fds[2];
    uint8_t hello[USB_REDIR_HELLO_SIZE] = "host", points[USB_REDIR_POINTS_SIZE] = {0};
    const uint8_t shown[8] = {speed, 0xff};
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) == 0);
    /* One large transfer fills the socket. */
    CHECK(setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &(int){16384}, sizeof(int)) == 0);
    if (fd >= 0) {
        (void)close(fd);
    }
    fd = fds[0];
    CHECK(xhci_plug_connect(xhci_find_plugs(vm_devices(vm)), 0, "n1:1-1", fds[1]) == 0);
    turn();
    hello[USB_REDIR_HELLO_SIZE - 1] = 0x80;
    memset(points, 2, 32);
    points[16 + 1] = points[1] = 3;
    say(USB_REDIR_HELLO, 0, hello, sizeof(hello), NULL, 0);
    say(USB_REDIR_POINTS, 0, points, sizeof(points), NULL, 0);
    say(USB_REDIR_CONNECT, 0, shown, sizeof(shown), NULL, 0);
}

/* Endpoints 1 (interrupts) and 2 (bulk), each way. */
static void device_start(void)
{
    const uint32_t slot[24] = {0, 3, [8] = 1u << 27, 1u << 16, [17] = 64u << 16 | 4u << 3, (RINGS + 0x1000) | 1, 0, 8};
    uint32_t points[80] = {0, 0x3du, [8] = 7u << 27, 1u << 16};
    static const unsigned kinds[6] = {0, 0, 3, 7, 2, 6};
    for (unsigned number = 2; number < 6; number++) {
        points[8 * (number + 1) + 1] = 64u << 16 | kinds[number] << 3;
        points[8 * (number + 1) + 2] = (RINGS + 0x1000 * number) | 1;
    }
    write32(0x440, 0x20210);
    command(0, 9u << 10);
    memory_set(INPUT, slot, sizeof(slot));
    command(INPUT, 11u << 10 | 1u << 24);
    memory_set(INPUT, points, sizeof(points));
    command(INPUT, 12u << 10 | 1u << 24);
}

/* ---- the machine ---- */

static void end(void)
{
    fake_vm_free(vm);
    if (fd >= 0) {
        (void)close(fd);
    }
}

static void machine_fresh(void)
{
    if (vm == NULL) {
        CHECK(signal(SIGPIPE, SIG_IGN) != SIG_ERR); /* as the VMM does */
        fuzz_clock_freeze();
        vm = fake_vm_create(MEMORY_BYTES);
        vm->log.fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
        CHECK(xhci_create_plugs(vm, NULL, NULL, NULL) == 0 && atexit(end) == 0);
        device = vm_devices(vm);
    }
    static const uint8_t nothing[0x41000];
    memory_set(0, nothing, sizeof(nothing));
    memset(at, 0, sizeof(at));
    commands = 0;
    vm->io_allowed = true;
    (void)xhci_plug_connect(xhci_find_plugs(vm_devices(vm)), 0, "", -1);
    turn();
    device->ops->reset(device);
    device->ops->io_start(device);
    controller_start();
    plug(1);
    device_start();
}

static void save_and_load(void)
{
    struct buffer saved = {0};
    CHECK(device->ops->save(device, &saved) == 0);
    CHECK(device->ops->load(device, device->ops->version, saved.data, saved.size, NULL) == 0);
    buffer_done(&saved);
}

/* ---- orders ---- */

static void answer(struct input *input)
{
    static const uint8_t types[] = {0, 1, 2, 5, 8, 11, 17, 100, 101, 103, 103, 2};
    uint8_t kind = (uint8_t)take(input, 1);
    uint32_t id = (kind & 0x80) != 0 ? take(input, 1) : last_request;
    size_t size = take(input, 1);
    size = size < input->size ? size : input->size;
    say(types[kind % sizeof(types)], id, NULL, 0, input->data, size);
    input->data += size;
    input->size -= size;
}

static void transfer(struct input *input)
{
    unsigned endpoint = 1 + take(input, 1) % 5;
    unsigned count = 1 + take(input, 1) % 4;
    for (unsigned i = 0; i < count; i++) {
        uint32_t control = take(input, 2);
        uint32_t low = (control & 0x8000) != 0 ? take(input, 4) : DATA + take(input, 1);
        trb_put(endpoint, low, take(input, 3), control | 1);
    }
    write32(0x2004, endpoint);
    turn();
}

/* One that a driver would make: the device is asked, sent to, or both. */
static void request(struct input *input)
{
    uint32_t low = take(input, 4), size = take(input, 2);
    const uint32_t setup[4] = {low, size << 16, 8, 2u << 10 | 0x41};
    memory_set(RINGS + 0x1000 + 16 * (at[1]++ % 250), setup, sizeof(setup));
    if (size > 0) {
        trb_put(1, DATA, size, 3u << 10 | ((low & 0x80) != 0 ? 0x10005 : 5));
    }
    trb_put(1, 0, 0, 4u << 10 | 0x21);
    write32(0x2004, 1);
    turn();
}

static void stand(struct input *input)
{
    uint8_t how = (uint8_t)take(input, 1);
    device->ops->io_stop(device);
    turn();
    if ((how & 1) != 0) {
        say(USB_REDIR_BULK, last_request, "\x82\0\4\0\0\0\0\0", 8, "late", 4);
        say(USB_REDIR_PAUSED, how, NULL, 0, NULL, 0);
    }
    (void)device->ops->io_drained(device);
    if ((how & 2) != 0) {
        save_and_load();
    }
    device->ops->io_start(device);
    turn();
    if ((how & 4) != 0) {
        plug(how >> 4);
    }
}

static void order_run(struct input *input)
{
    uint8_t order = (uint8_t)take(input, 1);
    if (order == 251) { /* Time passes, with or without a lease. */
        vm->io_allowed = take(input, 1) != 0;
        fuzz_clock_skip_ms(take(input, 2));
        turn();
        return;
    }
    switch (order % 12) {
    case 0:
    case 1:
    case 2:
        answer(input);
        break;
    case 3:
    case 4:
        transfer(input);
        break;
    case 5:
        request(input);
        break;
    case 6:
        command((order & 0x80) != 0 ? take(input, 4) : INPUT,
                (take(input, 1) % 24) << 10 | (take(input, 1) % 6) << 16 | 1u << 24);
        break;
    case 7:
        write32(take(input, 2) % 0x3040 / 4 * 4, take(input, 4));
        break;
    case 8: {
        uint32_t word = take(input, 4);
        memory_set((INPUT + take(input, 2) % 0x400) & ~3u, &word, sizeof(word));
        break;
    }
    case 9:
        stand(input);
        break;
    case 10:
        plug((uint8_t)take(input, 1));
        break;
    default:
        (void)send(fd, input->data, input->size < 32 ? input->size : 32, MSG_DONTWAIT | MSG_NOSIGNAL); /* as in say() */
        turn();
        break;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input input = {.data = data, .size = size};
    machine_fresh();
    if (size > 1 && data[0] == 0xff) {
        struct error err = {0};
        if (device->ops->load(device, 1, data + 1, size - 1, &err) < 0) {
            CHECK(err.text[0] != '\0'); /* a line for people */
        } else {
            save_and_load();
        }
        device->ops->io_start(device);
        turn();
        return 0;
    }
    for (unsigned i = 0; i < ORDERS_MAX && input.size > 0; i++) {
        order_run(&input);
    }
    turn();
    return 0;
}
