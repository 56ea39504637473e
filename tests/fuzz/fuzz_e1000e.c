/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzer of Intel's network card on a real tap: registers, descriptors of both rings, frames each way, and what the VM does to a
 * device. Without the rights to make a tap it does nothing. What must hold: no crash, what is saved can be loaded, no frame
 * leaves with another address than the guest's or a virtual router's.
 * fuzz-sources: tests/fuzz/fuzz_clock.c
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <linux/if_tun.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/err.h"
#include "tests/fuzz/fuzz_clock.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/fuzz_state.h"
#include "tests/unit/vmm/fake_vm.h"
#include "vmm/bus/bus.h"
#include "vmm/devices/e1000e_internal.h"
#include "vmm/layout.h"
#include "vmm/memory/guest_ram.h"

#define ORDERS_MAX   300
#define MEMORY_BYTES (4u << 20)
#define SPACE        (LAYOUT_ECAM_START + (1u << 15))
#define PORTS        0xc000u
#define RING_GPA     0x100000u /* of frames that are sent; the other is 64 KiB behind */
#define COUNT        16u
#define FRAME_MAX    70000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const uint8_t own_mac[6] = {0x52, 0x54, 0, 1, 2, 3};

static struct fuzz {
    struct vm *vm;
    struct device *device;
    struct fuzz_state state;
    uint32_t bar;
    int socket;
} fuzz;

static void end(void)
{
    fake_vm_free(fuzz.vm);
    fuzz_state_done(&fuzz.state);
}

static bool tap_make(void)
{
    struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI, .ifr_name = "fuzz3"};
    if (unshare(CLONE_NEWNET) < 0) {
        return false;
    }
    int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC), control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || control < 0 || ioctl(fd, TUNSETIFF, &request) < 0 || ioctl(fd, TUNSETPERSIST, 1) < 0) {
        return false;
    }
    (void)close(fd);
    request.ifr_flags = IFF_UP;
    CHECK(ioctl(control, SIOCSIFFLAGS, &request) == 0);
    (void)close(control);
    return true;
}

static void set(uint64_t address, uint32_t value)
{
    bus_write(fuzz.vm->memory, address, (const uint8_t *)&value, 4);
}

static uint32_t get(uint64_t address)
{
    uint32_t value = 0;
    bus_read(fuzz.vm->memory, address, (uint8_t *)&value, 4);
    return value;
}

/* Registers are reached by memory, or by ports. */
static void set_either(uint32_t where, uint32_t value)
{
    uint32_t offset = where % E1000E_BAR_BYTES / 4 * 4;
    if (where >> 31 == 0) {
        set(fuzz.bar + offset, value);
        return;
    }
    set((get(SPACE + 0x14) & ~0xfu) + offset, value); /* its flash */
    bus_write(fuzz.vm->ports, PORTS, (const uint8_t *)&offset, 4);
    bus_write(fuzz.vm->ports, PORTS + 4, (const uint8_t *)&value, 4);
}

static void get_either(uint32_t where)
{
    uint32_t offset = where % E1000E_BAR_BYTES / 4 * 4, value;
    if (where >> 31 == 0) {
        (void)get(fuzz.bar + offset);
        return;
    }
    (void)get((get(SPACE + 0x14) & ~0xfu) + offset); /* its flash */
    bus_write(fuzz.vm->ports, PORTS, (const uint8_t *)&offset, 4);
    bus_read(fuzz.vm->ports, PORTS + 4, (uint8_t *)&value, 4);
}

static void addresses_told(void *owner)
{
    char *addresses[64];
    (void)owner;
    CHECK(e1000e_addresses(fuzz.device, addresses, 64) <= 64);
}

static bool make(void)
{
    struct e1000e_config config = {.tap = "fuzz3", .has_mac = true, .bytes_per_s = 4u << 20};
    struct sockaddr_ll address = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL)};
    if (fuzz.vm != NULL || !tap_make()) {
        return fuzz.vm != NULL;
    }
    memcpy(config.mac, own_mac, sizeof(own_mac));
    fuzz.vm = fake_vm_create(MEMORY_BYTES);
    CHECK(atexit(end) == 0);
    fuzz.vm->log.fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
    CHECK(e1000e_create(fuzz.vm, &config, NULL) == 0);
    fuzz.device = vm_devices(fuzz.vm);
    fuzz.socket = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, htons(ETH_P_ALL));
    address.sll_ifindex = (int)if_nametoindex("fuzz3");
    CHECK(fuzz.socket >= 0 && bind(fuzz.socket, (struct sockaddr *)&address, sizeof(address)) == 0);
    CHECK(e1000e_listen(fuzz.device, addresses_told, NULL) == 0);
    fake_vm_run_ms(fuzz.vm, 1);
    fuzz_state_keep(&fuzz.state, fuzz.vm);
    return true;
}

static void frames_judge(void)
{
    static const uint8_t router[] = {0, 0, 0x5e, 0};
    static uint8_t frame[FRAME_MAX];
    struct sockaddr_ll from = {0};
    socklen_t size = sizeof(from);
    ssize_t got;
    while ((got = recvfrom(fuzz.socket, frame, sizeof(frame), 0, (struct sockaddr *)&from, &size)) >= 0) {
        /* What the guest sent comes in by the tap; what the host sends goes out by it. */
        if (from.sll_pkttype != PACKET_OUTGOING && got >= 14) {
            CHECK(memcmp(frame + 6, own_mac, sizeof(own_mac)) == 0 || memcmp(frame + 6, router, sizeof(router)) == 0);
        }
        size = sizeof(from);
    }
}

/* A descriptor of either ring, mostly with a good address. */
static void desc_put(struct input *input)
{
    uint8_t desc[32];
    uint8_t where = (uint8_t)take(input, 1);
    uint64_t gpa = 0x200000u + 0x1000u * take(input, 1);
    for (unsigned i = 0; i < sizeof(desc); i++) {
        desc[i] = i < 8 || (where & 0x40) != 0 ? (uint8_t)take(input, 1) : 0;
    }
    if ((where & 0x80) == 0) {
        memcpy(desc, &gpa, sizeof(gpa));
        desc[8] = (uint8_t)take(input, 1);
        desc[10] = (uint8_t)take(input, 1);
        desc[11] = (uint8_t)take(input, 1);
        desc[13] = (uint8_t)take(input, 1);
    }
    CHECK(guest_ram_write(fuzz.vm->ram, RING_GPA + (where & 0x20 ? 0x10000u : 0) + 16 * (where % COUNT), desc, 16) ==
          0);
}

static void frame_put(struct input *input)
{
    uint8_t frame[96] = {0};
    uint64_t gpa = 0x200000u + 0x1000u * take(input, 1);
    memset(frame, 0xff, 6);
    memcpy(frame + 6, own_mac, 6);
    for (unsigned i = take(input, 1) % 32; i > 0; i--) {
        frame[take(input, 1) % sizeof(frame)] = (uint8_t)take(input, 1);
    }
    CHECK(guest_ram_write(fuzz.vm->ram, gpa, frame, sizeof(frame)) == 0);
}

/* As a driver sends it: a context and the data, at the ring's head. Of TCP to cut into segments, ARP, or an IPv6 neighbour; some bytes are
 * the input's. */
static void packet_send(struct input *input)
{
    static const uint8_t arp[] = {8, 6, 0, 1, 8, 0, 6, 4, 0, 1};
    uint8_t frame[2048] = {0}, kind = (uint8_t)take(input, 1);
    uint8_t context[16] = {14, 24, 33, 0, 34, 50, 0, 0, 0, 0, 0, 0x23, 0, 54, 100, 0};
    uint8_t data[16] = {0, 0, 0x30, 0, 0, 0, 0, 0, 0, (uint8_t)(1 + (kind >> 5)), 0x10, 0x29, 0, (uint8_t)(kind & 3)};
    uint32_t head = get(fuzz.bar + E1000E_TDH) % (COUNT - 2);
    memset(frame, 0xff, 6);
    memcpy(frame + 6, own_mac, 6);
    memcpy(frame + 12, arp, sizeof(arp));
    frame[31] = 10; /* the sender's address */
    if ((kind & 4) != 0) {
        memcpy(frame + 12, (const uint8_t[]){0x86, 0xdd, 0x60, 0, 0, 0, 0, 32, 58}, 9);
        frame[54] = (kind & 8) != 0 ? 136 : 135;
        frame[22] = frame[62] = 0xfd;
        context[4] = 54;
        context[5] = 70;
        context[11] = 0x21;
        context[13] = 74;
    }
    data[11] |= (kind & 0x10) != 0 ? 0x44 : 0; /* segments, and a VLAN's tag */
    for (unsigned i = take(input, 1) % 8; i > 0; i--) {
        uint8_t at = (uint8_t)take(input, 1), value = (uint8_t)take(input, 1);
        *(at < 16 ? &context[at] : at < 32 ? &data[at - 16] : &frame[at - 32]) = value;
    }
    CHECK(guest_ram_write(fuzz.vm->ram, 0x300000, frame, sizeof(frame)) == 0);
    CHECK(guest_ram_write(fuzz.vm->ram, RING_GPA + 16 * head, context, 16) == 0);
    CHECK(guest_ram_write(fuzz.vm->ram, RING_GPA + 16 * (head + 1), data, 16) == 0);
    set(fuzz.bar + E1000E_TDH, head);
    set(fuzz.bar + E1000E_TDT, head + 2);
    for (unsigned i = 0; i < 3; i++) {
        fake_vm_run_ms(fuzz.vm, 0);
    }
}

static void host_frame(struct input *input)
{
    uint8_t frame[1514] = {0};
    uint32_t size = 14 + take(input, 2) % (sizeof(frame) - 14);
    memset(frame, 0xff, 6);
    for (unsigned i = take(input, 1) % 8; i > 0; i--) {
        frame[take(input, 1) % 14] = (uint8_t)take(input, 1);
    }
    (void)send(fuzz.socket, frame, size, 0);
}

static void start(void)
{
    set(fuzz.bar + E1000E_TDBAL, RING_GPA);
    set(fuzz.bar + E1000E_TDLEN, COUNT * 16);
    set(fuzz.bar + E1000E_RDBAL, RING_GPA + 0x10000);
    set(fuzz.bar + E1000E_RDLEN, COUNT * 16);
    set(fuzz.bar + E1000E_TCTL, 2);
    set(fuzz.bar + E1000E_RCTL, 0x8002);
    set(fuzz.bar + E1000E_IMS, 0xffff);
}

/* What was saved can be loaded; changed as the input says, it is refused with a line, or does no harm. */
static void save_and_load(struct input *input)
{
    struct device *device = fuzz.device;
    struct buffer saved;
    struct error err = {0};
    device->ops->io_stop(device);
    CHECK(device->ops->io_drained(device));
    buffer_init(&saved, 0);
    CHECK(device->ops->save(device, &saved) == 0);
    CHECK(device->ops->load(device, device->ops->version, saved.data, saved.size, NULL) == 0);
    for (unsigned i = take(input, 1) % 4; i > 0; i--) {
        saved.data[take(input, 2) % saved.size] = (uint8_t)take(input, 1);
        CHECK(device->ops->load(device, device->ops->version, saved.data, saved.size, &err) == 0 ||
              err.text[0] != '\0');
    }
    buffer_done(&saved);
    device->ops->io_start(device);
}

static void order_run(struct input *input)
{
    static const uint16_t registers[] = {E1000E_CTRL,  E1000E_CTRL_EXT, E1000E_MDIC,
                                         E1000E_EERD,  E1000E_ICS,      E1000E_IMS,
                                         E1000E_IMC,   E1000E_IAM,      E1000E_RCTL,
                                         E1000E_TCTL,  E1000E_PSRCTL,   E1000E_RFCTL,
                                         E1000E_RDLEN, E1000E_RDH,      E1000E_RDT,
                                         E1000E_TDLEN, E1000E_TDH,      E1000E_TDT,
                                         E1000E_TDBAH, E1000E_RDBAH,    E1000E_TDT + E1000E_QUEUE_STEP};
    uint8_t order = (uint8_t)take(input, 1);
    uint32_t where;
    switch (order % 15) {
    case 0:
        set(fuzz.bar + registers[order / 12 % (sizeof(registers) / sizeof(registers[0]))], take(input, 4));
        break;
    case 1:
        where = take(input, 4);
        set_either(where, take(input, 4));
        break;
    case 2:
        get_either(take(input, 4));
        break;
    case 3:
        desc_put(input);
        break;
    case 4:
        frame_put(input);
        break;
    case 5:
        set(fuzz.bar + (order & 0x80 ? E1000E_RDT : E1000E_TDT), take(input, 1) % COUNT);
        break;
    case 6:
        host_frame(input);
        break;
    case 7:
        save_and_load(input);
        break;
    case 8:
        fuzz.device->ops->io_stop(fuzz.device);
        break;
    case 9:
        fuzz.device->ops->io_start(fuzz.device);
        break;
    case 10:
        start();
        break;
    case 11:
        fuzz.device->ops->arrived(fuzz.device);
        break;
    case 12:
        fuzz.device->ops->reset(fuzz.device);
        break;
    case 13:
        packet_send(input);
        break;
    default:
        fuzz_clock_skip_ms(order & 0xf0); /* for the limits */
        for (unsigned i = 0; i < 3; i++) {
            fake_vm_run_ms(fuzz.vm, 0);
        }
        break;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input input = {.data = data, .size = size};
    if (!make()) {
        return 0;
    }
    fuzz.device->ops->io_stop(fuzz.device);
    CHECK(fuzz.device->ops->io_drained(fuzz.device));
    fuzz_state_restore(&fuzz.state);
    fuzz.device->ops->io_start(fuzz.device);
    fuzz.bar = get(SPACE + 0x10) & ~0xfu;
    set(SPACE + 0x18, PORTS);
    set(SPACE + 4, 7);
    start();
    for (unsigned i = 0; i < ORDERS_MAX && input.size > 0; i++) {
        order_run(&input);
    }
    fuzz.device->ops->io_start(fuzz.device);
    fake_vm_run_ms(fuzz.vm, 0);
    frames_judge();
    return 0;
}
