/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Frames of a guest on a real bridge, in a network namespace of the test's own: what is written to one tap, and passes,
 * comes out of the other. Skipped without the right to make that, or where the kernel takes no eBPF programs.
 */
#include "tests/unit/support/unit.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "node-agent/vmms/port_guard.h"
#include "node-agent/vmms/tap.h"
#include "vmm/host/net_guard.h"
#include "vmm/virtio/net/net_tap.h"

#define VNET_HEADER 12u
#define SYN         0x02
#define ACK         0x10

static int control = -1;
static struct net_tap guest, other;

/* A frame that is being written. */
struct frame {
    uint8_t bytes[512];
    size_t size;
};

static void add(struct frame *frame, const void *bytes, size_t size)
{
    assert_true(frame->size + size <= sizeof(frame->bytes));
    memcpy(frame->bytes + frame->size, bytes, size);
    frame->size += size;
}

static void add_byte(struct frame *frame, unsigned value)
{
    uint8_t byte = (uint8_t)value;
    add(frame, &byte, 1);
}

static void add_two(struct frame *frame, unsigned value)
{
    add_byte(frame, value >> 8);
    add_byte(frame, value);
}

static struct frame begin(unsigned tags)
{
    static const uint8_t macs[12] = {0x52, 0x54, 0, 9, 9, 9, 0x52, 0x54, 0, 1, 2, 3};
    struct frame frame = {.size = VNET_HEADER};
    add(&frame, macs, sizeof(macs));
    for (unsigned i = 0; i < tags; i++) {
        add_two(&frame, i + 1 < tags ? 0x88a8 : 0x8100);
        add_two(&frame, 5 + i);
    }
    return frame;
}

static void add_tcp(struct frame *frame, unsigned port, unsigned flags)
{
    uint8_t rest[20 - 4] = {[9 - 1] = 0x50, [9] = (uint8_t)flags};
    add_two(frame, 40000);
    add_two(frame, port);
    add(frame, rest, sizeof(rest));
}

/* Kernels may judge what passes a bridge. */
static void sum_four(uint8_t *header, size_t size)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < size; i += 2) {
        sum += (uint32_t)(header[i] << 8 | header[i + 1]);
    }
    sum = (sum & 0xffff) + (sum >> 16);
    sum = ~((sum & 0xffff) + (sum >> 16));
    header[10] = (uint8_t)(sum >> 8);
    header[11] = (uint8_t)sum;
}

static void add_four(struct frame *frame, const char *address, unsigned protocol, unsigned fragment, unsigned options)
{
    uint8_t to[4], zeros[40] = {0};
    assert_int_equal(inet_pton(AF_INET, address, to), 1);
    add_two(frame, 0x0800);
    add_byte(frame, 0x45 + options);
    add_byte(frame, 0);
    add_two(frame, 40 + 4 * options);
    add_two(frame, 7);
    add_two(frame, fragment);
    add_byte(frame, 64);
    add_byte(frame, protocol);
    add(frame, zeros, 2);
    add(frame, "\x0a\x00\x00\x63", 4);
    add(frame, to, 4);
    add(frame, zeros, (size_t)4 * options);
    sum_four(frame->bytes + frame->size - 20 - (size_t)4 * options, 20 + (size_t)4 * options);
}

static void add_six(struct frame *frame, const char *address, unsigned next)
{
    uint8_t to[16], from[16] = {0xfe, 0x80, [15] = 9};
    assert_int_equal(inet_pton(AF_INET6, address, to), 1);
    add_two(frame, 0x86dd);
    add(frame, "\x60\0\0\0", 4);
    add_two(frame, 20);
    add_byte(frame, next);
    add_byte(frame, 64);
    add(frame, from, 16);
    add(frame, to, 16);
}

/* One of 8 * (1 + more) bytes. */
static void add_extension(struct frame *frame, unsigned next, unsigned more)
{
    uint8_t zeros[64] = {0};
    add_byte(frame, next);
    add_byte(frame, more);
    add(frame, zeros, (size_t)6 + 8 * more);
}

static void add_fragment(struct frame *frame, unsigned next, unsigned offset_and_more)
{
    add_byte(frame, next);
    add_byte(frame, 0);
    add_two(frame, offset_and_more);
    add(frame, "\0\0\0\7", 4);
}

static bool write_to_bridge(const struct frame *frame)
{
    return write(guest.fds[0], frame->bytes, frame->size) == (ssize_t)frame->size;
}

/* A frame behind the one in question that passes for certain: what did not come before it was dropped. */
static struct frame mark(void)
{
    static unsigned number;
    struct frame frame = begin(0);
    add_two(&frame, 0x88b5);
    add_two(&frame, ++number);
    add(&frame, (uint8_t[50]){0}, 50);
    return frame;
}

static bool is_frame(const uint8_t *seen, ssize_t size, const struct frame *frame)
{
    return size == (ssize_t)frame->size && memcmp(seen + VNET_HEADER, frame->bytes + VNET_HEADER, frame->size - VNET_HEADER) == 0;
}

static bool passes(const struct frame *frame)
{
    uint8_t seen[2048];
    bool came = false;
    const struct frame last = mark();
    assert_true(write_to_bridge(frame) && write_to_bridge(&last));
    for (uint64_t end_ms = clock_now_ms() + UNIT_WAIT_MS; clock_now_ms() < end_ms;) {
        ssize_t got = read(other.fds[0], seen, sizeof(seen));
        if (got < 0) {
            (void)usleep(200);
        }
        came = came || is_frame(seen, got, frame);
        if (is_frame(seen, got, &last)) {
            return came;
        }
    }
    fail_msg("the bridge passes nothing");
    return false;
}

/* Taps drop what comes before the kernel has heard of their carrier. */
static bool bridge_works(void)
{
    uint8_t seen[2048];
    for (uint64_t end_ms = clock_now_ms() + UNIT_WAIT_MS; clock_now_ms() < end_ms; (void)usleep(10000)) {
        const struct frame frame = mark();
        assert_true(write_to_bridge(&frame));
        for (ssize_t got; (got = read(other.fds[0], seen, sizeof(seen))) > 0;) {
            if (is_frame(seen, got, &frame)) {
                return true;
            }
        }
    }
    return false;
}

static bool opens_four(const char *address, unsigned port, unsigned tags)
{
    struct frame frame = begin(tags);
    add_four(&frame, address, IPPROTO_TCP, 0x4000, 0);
    add_tcp(&frame, port, SYN);
    return passes(&frame);
}

static bool opens_six(const char *address, unsigned port, unsigned tags)
{
    struct frame frame = begin(tags);
    add_six(&frame, address, IPPROTO_TCP);
    add_tcp(&frame, port, SYN);
    return passes(&frame);
}

static void guard(const struct port_rules *rules)
{
    int fd = port_guard_load(rules);
    assert_true(fd >= 0);
    assert_int_equal(port_guard_put("guest0", fd), 0);
    (void)close(fd);
}

static struct port_rules hosts(void)
{
    struct port_rules rules = {0};
    port_rules_add(&rules, "10.0.0.1", 7400, 7400);
    port_rules_add(&rules, "10.0.0.2", 7400, 7400);
    port_rules_add(&rules, "fd00::2", 7400, 7400);
    port_rules_add(&rules, "10.0.0.2", 17000, 17063);
    return rules;
}

static int setup(void **state)
{
    const struct port_rules rules = hosts();
    (void)state;
    guard(&rules);
    return 0;
}

static void test_only_the_hosts_ports_are_closed(void **state)
{
    (void)state;
    assert_false(opens_four("10.0.0.1", 7400, 0));
    assert_false(opens_four("10.0.0.2", 7400, 0));
    assert_false(opens_six("fd00::2", 7400, 0));
    assert_false(opens_four("10.0.0.2", 17000, 0));
    assert_false(opens_four("10.0.0.2", 17063, 0));
    assert_true(opens_four("10.0.0.2", 17064, 0));
    assert_true(opens_four("10.0.0.2", 16999, 0));
    assert_true(opens_four("10.0.0.1", 17000, 0));
    assert_true(opens_four("10.0.0.1", 7443, 0));
    assert_true(opens_six("fd00::2", 7443, 0));
    assert_true(opens_four("10.0.0.3", 7400, 0)); /* another guest */
    assert_true(opens_six("fd00::3", 7400, 0));
}

static void test_tags_hide_nothing(void **state)
{
    (void)state;
    for (unsigned tags = 1; tags <= 4; tags++) {
        assert_false(opens_four("10.0.0.1", 7400, tags));
        assert_false(opens_six("fd00::2", 7400, tags));
        assert_true(opens_four("10.0.0.1", 7443, tags));
    }
    assert_false(opens_four("10.0.0.1", 7400, 7));
}

static void test_options_and_extension_headers_hide_nothing(void **state)
{
    static const uint8_t kinds[] = {IPPROTO_HOPOPTS, IPPROTO_ROUTING, IPPROTO_DSTOPTS};
    (void)state;
    for (unsigned options = 1; options <= 10; options += 3) {
        struct frame frame = begin(0);
        add_four(&frame, "10.0.0.1", IPPROTO_TCP, 0, options);
        add_tcp(&frame, 7400, SYN);
        assert_false(passes(&frame));
    }
    for (unsigned port = 7400; port <= 7443; port += 43) {
        struct frame frame = begin(1);
        add_six(&frame, "fd00::2", kinds[0]);
        for (unsigned i = 1; i < sizeof(kinds); i++) {
            add_extension(&frame, kinds[i], i);
        }
        add_extension(&frame, IPPROTO_AH, 0);
        add_extension(&frame, IPPROTO_TCP, 1); /* of AH: 12 bytes */
        frame.size -= 4;
        add_tcp(&frame, port, SYN);
        assert_int_equal(passes(&frame), port == 7443);
    }
    struct frame endless = begin(0);
    add_six(&endless, "fd00::2", IPPROTO_DSTOPTS);
    for (unsigned i = 0; i < 20; i++) {
        add_extension(&endless, IPPROTO_DSTOPTS, 0);
    }
    assert_false(passes(&endless));
}

static void test_fragments_hide_nothing(void **state)
{
    (void)state;
    struct frame first = begin(0), short_one = begin(0), later = begin(0), six = begin(0), six_cut = begin(0), web = begin(0);
    add_four(&first, "10.0.0.1", IPPROTO_TCP, 0x2000, 0);
    add_tcp(&first, 7400, ACK); /* padding: what these flags are is in the next fragment */
    assert_false(passes(&first));
    add_four(&short_one, "10.0.0.1", IPPROTO_TCP, 0x2000, 0);
    add_two(&short_one, 40000);
    add_two(&short_one, 7400);
    add_two(&short_one, 0);
    add_two(&short_one, 0);
    assert_false(passes(&short_one));
    add_four(&later, "10.0.0.1", IPPROTO_TCP, 0x0003, 0);
    add_tcp(&later, 7400, SYN); /* data that look like a header */
    assert_true(passes(&later));
    add_four(&web, "10.0.0.1", IPPROTO_TCP, 0x2000, 0);
    add_tcp(&web, 7443, SYN);
    assert_true(passes(&web));

    add_six(&six, "fd00::2", IPPROTO_FRAGMENT);
    add_fragment(&six, IPPROTO_TCP, 1);
    add_tcp(&six, 7400, ACK);
    assert_false(passes(&six));
    /* The port is in no first fragment: nobody could judge it. */
    add_six(&six_cut, "fd00::2", IPPROTO_FRAGMENT);
    add_fragment(&six_cut, IPPROTO_DSTOPTS, 1);
    add_extension(&six_cut, IPPROTO_TCP, 0);
    assert_false(passes(&six_cut));
}

static bool sends(const char *address, unsigned protocol, unsigned flags)
{
    struct frame frame = begin(0);
    add_four(&frame, address, protocol, 0, 0);
    add_tcp(&frame, 7400, flags);
    return passes(&frame);
}

/* Some packets can do without a first one: those that guess a SYN cookie. */
static void test_no_packet_at_all_reaches_a_hosts_port(void **state)
{
    (void)state;
    assert_false(sends("10.0.0.1", IPPROTO_TCP, ACK));
    assert_false(sends("10.0.0.1", IPPROTO_TCP, SYN | ACK));
    assert_true(sends("10.0.0.1", IPPROTO_UDP, SYN));
}

static void test_answers_of_servers_in_guests_pass(void **state)
{
    struct port_rules rules = {0};
    (void)state;
    port_rules_add(&rules, "::", 7400, 7400);
    guard(&rules);
    assert_true(sends("10.7.7.7", IPPROTO_TCP, SYN | ACK));
    assert_true(sends("10.7.7.7", IPPROTO_TCP, ACK));
    assert_false(sends("10.7.7.7", IPPROTO_TCP, SYN));
}

static void test_host_that_listens_everywhere_is_guarded_everywhere(void **state)
{
    static const char *const everywhere[] = {"0.0.0.0", "::", "host1.example"};
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        struct port_rules rules = {0};
        port_rules_add(&rules, everywhere[i], 7400, 7400);
        guard(&rules);
        assert_false(opens_four("10.7.7.7", 7400, 0));
        assert_false(opens_six("fe80::7", 7400, 0));
        assert_true(opens_four("10.7.7.7", 7401, 0));
    }
}

static void test_new_rules_take_the_place_of_the_old(void **state)
{
    struct port_rules rules = {0};
    (void)state;
    port_rules_add(&rules, "10.0.0.9", 7400, 7400);
    port_rules_add(&rules, "10.0.0.9", 7400, 7400);
    assert_int_equal(rules.count, 1);
    guard(&rules);
    assert_true(opens_four("10.0.0.1", 7400, 0));
    assert_false(opens_four("10.0.0.9", 7400, 0));
    port_guard_remove("guest0");
    assert_true(opens_four("10.0.0.9", 7400, 0));
    port_guard_remove("guest0");
}

/* The VMM's own program (vmm/host/net_guard.h) is on the same tap. */
static void test_both_programs_judge(void **state)
{
    struct net_guard *gate = NULL;
    (void)state;
    assert_int_equal(net_guard_create("guest0", &gate, NULL), 0);
    net_guard_deadline_set(gate, UINT64_MAX);
    assert_false(opens_four("10.0.0.1", 7400, 0));
    assert_true(opens_four("10.0.0.1", 7443, 0));
    const struct port_rules rules = hosts();
    guard(&rules); /* does not open the gate */
    net_guard_mac_set(gate, (const uint8_t[6]){0x52, 0x54, 0, 7, 7, 7});
    assert_int_equal(net_guard_spoofed(gate), 0);
    struct frame frame = begin(0);
    add_four(&frame, "10.0.0.3", IPPROTO_TCP, 0, 0);
    add_tcp(&frame, 80, SYN);
    assert_true(write_to_bridge(&frame));
    assert_soon(net_guard_spoofed(gate) == 1, (void)usleep(1000));
    net_guard_free(gate);
    net_guard_clean("guest0");
    assert_false(opens_four("10.0.0.1", 7400, 0));
    assert_true(opens_four("10.0.0.1", 7443, 0));
}

/* Its verdict ends the chain, as that of a port mirror does. */
#define ACCEPT_ALL "bpf da bytecode '1,6 0 0 0'"

static void test_filter_of_an_administrator_disables_neither(void **state)
{
    struct net_guard *gate = NULL;
    (void)state;
    assert_int_equal(net_guard_create("guest0", &gate, NULL), 0);
    net_guard_deadline_set(gate, UINT64_MAX);
    assert_int_equal(system("tc filter add dev guest0 ingress " ACCEPT_ALL), 0);
    assert_false(opens_four("10.0.0.1", 7400, 0));
    net_guard_mac_set(gate, (const uint8_t[6]){0x52, 0x54, 0, 7, 7, 7});
    struct frame frame = begin(0);
    add_four(&frame, "10.0.0.3", IPPROTO_TCP, 0, 0);
    add_tcp(&frame, 80, SYN);
    assert_true(write_to_bridge(&frame));
    assert_soon(net_guard_spoofed(gate) == 1, (void)usleep(1000));
    net_guard_free(gate);
    assert_int_equal(system("tc filter del dev guest0 ingress"), 0);
}

static void test_filters_of_an_older_release_are_replaced(void **state)
{
    const struct port_rules rules = hosts();
    (void)state;
    assert_int_equal(system("tc filter add dev guest0 ingress prio 53765 bpf da bytecode '1,6 0 0 2' && "
                            "tc filter add dev guest0 ingress prio 53766 bpf da bytecode '1,6 0 0 2'"),
                     0);
    guard(&rules);
    net_guard_clean("guest0");
    assert_true(opens_four("10.0.0.1", 7443, 0));
    assert_false(opens_four("10.0.0.1", 7400, 0));
}

static void test_other_filter_with_the_first_priority_stays(void **state)
{
    const struct port_rules rules = hosts();
    (void)state;
    port_guard_remove("guest0");
    assert_int_equal(system("tc filter add dev guest0 ingress prio 1 protocol arp " ACCEPT_ALL), 0);
    guard(&rules);
    assert_false(opens_four("10.0.0.1", 7400, 0));
    port_guard_remove("guest0");
    assert_true(opens_four("10.0.0.1", 7400, 0));
    assert_int_equal(system("tc filter del dev guest0 ingress prio 1"), 0);
}

static void test_largest_cluster_fits(void **state)
{
    struct port_rules rules = {0};
    (void)state;
    for (unsigned i = 0; i < PORT_RULES_MAX + 5; i++) {
        char address[40];
        (void)snprintf(address, sizeof(address), i % 2 == 0 ? "10.0.1.%u" : "fd00::1:%u", i);
        port_rules_add(&rules, address, 7000 + i, 7000 + i);
    }
    assert_int_equal(rules.count, PORT_RULES_MAX);
    guard(&rules);
    assert_false(opens_six("fd00::1:63", 7063, 0));
    assert_false(opens_four("10.0.1.62", 7062, 0));
    assert_true(opens_four("10.0.1.62", 7060, 0));
}

static volatile sig_atomic_t signals_seen;

static void count_signal(int number)
{
    (void)number;
    signals_seen++;
}

/* droverd gets a SIGCHLD whenever a command ends. Debian's kernels abort a load for that; newer ones may not. */
static void test_signal_does_not_fail_the_load(void **state)
{
    const struct sigaction action = {.sa_handler = count_signal, .sa_flags = SA_RESTART};
    struct port_rules rules = {0};
    struct sigaction old;
    (void)state;
    for (unsigned i = 0; i < PORT_RULES_MAX; i++) {
        port_rules_add(&rules, "fd00::1", 7000 + 2 * i, 7000 + 2 * i);
    }
    assert_int_equal(sigaction(SIGALRM, &action, &old), 0);
    for (sig_atomic_t round = 0; round < 5; round++) {
        const struct itimerval once = {.it_value.tv_usec = 1000L << round};
        assert_int_equal(setitimer(ITIMER_REAL, &once, NULL), 0);
        while (signals_seen == round) {
            int fd = port_guard_load(&rules);
            assert_true(fd >= 0);
            (void)close(fd);
        }
    }
    assert_int_equal(sigaction(SIGALRM, &old, NULL), 0);
}

#define CASE(name) cmocka_unit_test_setup(name, setup)

static bool have_taps(void)
{
    const char *const names[] = {"br0", "guest0", "other0"};
    const struct port_rules none = {0};
    struct error err = {0};
    int fd = port_guard_load(&none);
    if (fd < 0) {
        (void)printf("skipped: this kernel takes no eBPF programs: %s\n", err_text(fd));
        return false;
    }
    (void)close(fd);
    assert_int_equal(tap_create("guest0", "br0", &err), 0);
    assert_int_equal(tap_create("other0", "br0", &err), 0);
    net_tap_init(&guest);
    net_tap_init(&other);
    assert_int_equal(net_tap_open(&guest, "guest0", 1, &err), 0);
    assert_int_equal(net_tap_open(&other, "other0", 1, &err), 0);
    for (unsigned i = 0; i < 3; i++) {
        struct ifreq request = {.ifr_flags = IFF_UP};
        (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", names[i]);
        assert_int_equal(ioctl(control, SIOCSIFFLAGS, &request), 0);
    }
    assert_true(bridge_works());
    return true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_only_the_hosts_ports_are_closed),
        CASE(test_tags_hide_nothing),
        CASE(test_options_and_extension_headers_hide_nothing),
        CASE(test_fragments_hide_nothing),
        CASE(test_no_packet_at_all_reaches_a_hosts_port),
        CASE(test_answers_of_servers_in_guests_pass),
        CASE(test_host_that_listens_everywhere_is_guarded_everywhere),
        CASE(test_new_rules_take_the_place_of_the_old),
        CASE(test_both_programs_judge),
        CASE(test_filter_of_an_administrator_disables_neither),
        CASE(test_filters_of_an_older_release_are_replaced),
        CASE(test_other_filter_with_the_first_priority_stays),
        CASE(test_largest_cluster_fits),
        CASE(test_signal_does_not_fail_the_load),
    };
    if (access("/dev/net/tun", R_OK | W_OK) != 0 || unshare(CLONE_NEWNET) != 0) {
        (void)printf("skipped: needs root and /dev/net/tun\n");
        return 77;
    }
    control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (ioctl(control, SIOCBRADDBR, "br0") != 0) {
        (void)printf("skipped: this kernel makes no bridges: modprobe bridge\n");
        return 77;
    }
    return have_taps() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
