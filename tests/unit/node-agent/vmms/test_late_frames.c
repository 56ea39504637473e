/* SPDX-License-Identifier: Apache-2.0 */
/* A source host's bridge in a namespace of the test's own. The test is the switch, the VMM and a local peer. */
#include "tests/unit/support/unit.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/formats/loss_report.h"
#include "node-agent/network/bridge_filter.h"
#include "node-agent/network/vlan_device.h"
#include "node-agent/vmms/late_frames.h"
#include "node-agent/vmms/tap.h"
#include "vmm/virtio/net/net_tap.h"

enum { GUEST = 1, NESTED, CLIENT, PEER, STRANGER };

struct packet {
    struct virtio_net_hdr header;
    uint16_t buffer_count; /* only at a tap */
    uint8_t frame[9000];
};

struct host {
    struct net_tap guest, peer;
    int wire, rescue;
};

static struct packet packet_of(uint8_t to, uint8_t from)
{
    return (struct packet){.frame = {2, 0, 0, 0, 0, to, 2, 0, 0, 0, 0, from, 0x88, 0xb5}};
}

static void from_tap(const struct net_tap *tap, struct packet packet, size_t size)
{
    assert_true(write(tap->fds[0], &packet, NET_HEADER_SIZE + size) > 0);
}

static void from_switch(const struct host *host, struct packet packet, size_t size)
{
    struct iovec parts[] = {{&packet.header, sizeof(packet.header)}, {packet.frame, size}};
    assert_true(sendmsg(host->wire, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, 0) > 0);
}

static bool has_frame(int fd, size_t header_size, size_t size)
{
    struct packet packet;
    return read(fd, &packet, sizeof(packet)) == (ssize_t)(header_size + size);
}

/* The next frame that is not one of the setup's or the kernel's own. Frames are told apart by their size. */
static struct packet assert_next(const struct host *host, size_t size)
{
    struct packet packet;
    ssize_t found;
    assert_soon((found = read(host->guest.fds[0], &packet, sizeof(packet))) >= NET_HEADER_SIZE + 100 &&
                    packet.frame[0] == 2,
                (void)usleep(1000));
    assert_int_equal(found, NET_HEADER_SIZE + size);
    return packet;
}

static void plug(const struct host *host, struct net_tap *tap, const char *name)
{
    net_tap_init(tap);
    assert_int_equal(tap_create(name, "br0", NULL), 0);
    assert_int_equal(net_tap_open(tap, name, 1, NULL), 0);
    assert_soon(has_frame(tap->fds[0], NET_HEADER_SIZE, 60),
                (from_switch(host, packet_of(0, CLIENT), 60), (void)usleep(5000)));
}

static void run(const char *command)
{
    assert_int_equal(system(command), 0);
}

static int wire_open(const char *name)
{
    const struct sockaddr_ll at = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = (int)if_nametoindex(name)};
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &(int){1}, sizeof(int)), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
    return fd;
}

static void rescue_start(struct host *host)
{
    host->rescue = late_frames_start("dr1e1n0");
    assert_int_equal(poll(&(struct pollfd){.fd = host->rescue, .events = POLLIN}, 1, (int)UNIT_WAIT_MS), 1);
}

static void rescue_stop(struct host *host, int expected)
{
    assert_int_equal(late_frames_stop(host->rescue), expected);
    host->rescue = -1;
    assert_soon(system("test $(wc -l </proc/net/packet) = 2") == 0, (void)usleep(10000));
}

static int setup(void **state)
{
    struct host *host = *state = calloc(1, sizeof(*host));
    assert_int_equal(unshare(CLONE_NEWNET), 0);
    assert_int_equal(system("mount -t sysfs sysfs /sys && ip link add br0 up type bridge mcast_snooping 0 && "
                            "ip link add wire up type veth peer name eth0 && ip link set eth0 master br0 up"),
                     0);
    host->wire = wire_open("wire");
    plug(host, &host->guest, "dr1e1n0");
    plug(host, &host->peer, "dr2e1n0");
    from_tap(&host->guest, packet_of(CLIENT, GUEST), 60);
    from_tap(&host->guest, packet_of(CLIENT, NESTED), 60);
    from_tap(&host->peer, packet_of(CLIENT, STRANGER), 61);
    assert_soon(has_frame(host->wire, sizeof(struct virtio_net_hdr), 61), (void)usleep(1000));
    rescue_start(host);
    return 0;
}

static int teardown(void **state)
{
    struct host *host = *state;
    rescue_stop(host, 0);
    (void)close(host->wire);
    net_tap_close(&host->guest);
    net_tap_close(&host->peer);
    free(host);
    return 0;
}

static void test_each_frame_for_the_guest_reaches_its_tap_once(void **state)
{
    struct host *host = *state;
    from_switch(host, packet_of(0, STRANGER), 60);
    for (uint8_t address = GUEST; address <= (uint8_t)NESTED; address++) {
        from_switch(host, packet_of(address, CLIENT), 100);
        assert_next(host, 100);
        from_switch(host, packet_of(0, address), 60); /* the announcement */
        from_switch(host, packet_of(STRANGER, CLIENT), 101);
        from_switch(host, packet_of(address, CLIENT), 102);
        assert_next(host, 102);
    }
    from_tap(&host->peer, packet_of(GUEST, PEER), 1003);
    assert_soon(has_frame(host->wire, sizeof(struct virtio_net_hdr), 1003), (void)usleep(1000));
    from_switch(host, packet_of(GUEST, CLIENT), 104);
    assert_next(host, 104);
}

static void test_merged_frame_keeps_its_tag_and_offloads(void **state)
{
    struct host *host = *state;
    struct packet sent = packet_of(GUEST, CLIENT);
    const uint8_t tagged_tcp[46] = {0x81, 0,    0x20, 7,         8,           0,           0x45,
                                    0,    0x0b, 0xe0, [14] = 64, IPPROTO_TCP, [38] = 0x50, 0x10};
    memcpy(sent.frame + 12, tagged_tcp, sizeof(tagged_tcp));
    sent.header = (struct virtio_net_hdr){VIRTIO_NET_HDR_F_NEEDS_CSUM, VIRTIO_NET_HDR_GSO_TCPV4, 58, 1000, 38, 16};
    assert_int_equal(net_tap_offload_set(&host->guest, NET_OFFLOAD_CSUM | NET_OFFLOAD_TSO4), 0);
    from_switch(host, packet_of(0, GUEST), 60);
    from_switch(host, sent, 3058);
    struct packet found = assert_next(host, 3058);
    assert_memory_equal(found.frame, sent.frame, 3058);
    assert_int_equal(found.header.csum_start, 38);
    assert_int_equal(found.header.gso_size, 1000);
    assert_int_equal(net_tap_offload_set(&host->guest, 0), 0);
    from_switch(host, sent, 3058);
    for (unsigned i = 0; i < 3; i++) {
        assert_next(host, 1058);
    }
}

/* Waits until each frame of that size was either copied or reported as lost. Returns the number of lost ones. */
static uint32_t losses_await(const struct host *host, size_t size, uint32_t sent)
{
    uint32_t copied = 0, lost = 0;
    while (copied + lost < sent) {
        struct packet packet;
        ssize_t found;
        assert_soon((found = read(host->guest.fds[0], &packet, sizeof(packet)) - NET_HEADER_SIZE) > 0,
                    (void)usleep(1000));
        uint32_t total = loss_report_decode(packet.frame, (size_t)found);
        lost = total > lost ? total : lost;
        copied += (size_t)found == size;
    }
    assert_int_equal(copied + lost, sent);
    return lost;
}

static void test_frames_do_not_bypass_a_firewall(void **state)
{
    struct host *host = *state;
    rescue_stop(host, 0);
    run("ebtables-nft -A FORWARD -o dr1e1n0 -j DROP");
    rescue_start(host);
    from_switch(host, packet_of(0, GUEST), 60);
    from_switch(host, packet_of(GUEST, CLIENT), 200);
    assert_int_equal(losses_await(host, 200, 1), 1);
    rescue_stop(host, DROVER_EWRONGSTATE);
}

static void assert_filter_after(const char *command, bool exists)
{
    run(command);
    if (bridge_filter_exists("eth0", &(struct vlan_devices){0}) != exists) {
        fail_msg("wrong after: %s", command);
    }
}

static void test_only_filters_of_bridged_frames_count(void **state)
{
    assert_filter_after("iptables-nft -A INPUT -j DROP && ebtables-nft -A OUTPUT -j DROP", false);
    assert_filter_after("ebtables-nft -P FORWARD DROP", true);
    assert_filter_after("ebtables-nft -P FORWARD ACCEPT", false);
    assert_filter_after("bridge link set dev eth0 isolated on", true);
    assert_filter_after("bridge link set dev eth0 isolated off && tc qdisc add dev eth0 ingress", false);
    assert_filter_after("tc filter add dev eth0 ingress bpf bytecode '1,6 0 0 0'", true);
    assert_filter_after("tc qdisc del dev eth0 ingress", false);
    if (access("/proc/sys/net/bridge", F_OK) == 0) {
        assert_filter_after("echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables && iptables-nft -A FORWARD -j DROP",
                            false);
        assert_filter_after("echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables", true);
    }
}

/* The thread runs in a child, which is stopped during the flood. */
static void test_overflow_of_the_socket_is_reported(void **state)
{
    struct host *host = *state;
    rescue_stop(host, 0);
    run("for link in wire eth0 dr1e1n0; do ip link set $link mtu 9000 txqueuelen 4096; done");
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        rescue_start(host);
        (void)raise(SIGSTOP);
        _exit(pause());
    }
    assert_int_equal(waitpid(child, NULL, WUNTRACED), child);
    from_switch(host, packet_of(0, GUEST), 60);
    for (unsigned i = 0; i < 3000; i++) {
        from_switch(host, packet_of(GUEST, CLIENT), 9000);
        from_switch(host, packet_of(STRANGER, CLIENT), 99); /* keeps the veth's own queue short */
        assert_soon(has_frame(host->peer.fds[0], NET_HEADER_SIZE, 99), (void)usleep(100));
    }
    assert_int_equal(kill(child, SIGCONT), 0);
    assert_in_range(losses_await(host, 9000, 3000), 1, 2999);
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, NULL, 0), child);
}

static void test_port_that_does_not_forward_is_ignored(void **state)
{
    struct host *host = *state;
    rescue_stop(host, 0);
    run("ip link add spare up type veth peer name eth1 && ip link set eth1 master br0 up");
    assert_soon(!bridge_filter_blocks("eth1"), (void)usleep(1000));
    run("bridge link set dev eth1 state 1");
    rescue_start(host);
    const struct host spare = {.wire = wire_open("spare")};
    from_switch(host, packet_of(0, GUEST), 60);
    from_switch(&spare, packet_of(0, GUEST), 60);
    from_switch(&spare, packet_of(GUEST, CLIENT), 100);
    (void)close(spare.wire);
    from_switch(host, packet_of(GUEST, CLIENT), 101);
    assert_next(host, 101);
}

static struct packet on_vlan(uint8_t vlan, struct packet packet)
{
    memcpy(packet.frame + 12, (uint8_t[]){0x81, 0, 0x20, vlan, 0x88, 0xb5}, 6);
    return packet;
}

/* Not every kernel has 8021q, so the peer's tap poses as the guest's port on the bridge of VLAN 7. */
static void test_vlan_with_its_own_bridge_learns_by_itself(void **state)
{
    struct host *host = *state;
    rescue_stop(host, 0);
    run("mount -t tmpfs none /proc && mkdir -p /proc/net/vlan && echo 'dr2e1n0 | 7 | dr1e1n0' >/proc/net/vlan/config");
    rescue_start(host);
    assert_int_equal(umount2("/proc", MNT_DETACH), 0);
    from_switch(host, packet_of(0, STRANGER), 60);
    from_switch(host, on_vlan(7, packet_of(STRANGER, CLIENT)), 100);
    from_switch(host, on_vlan(7, packet_of(0, STRANGER)), 60);
    from_switch(host, on_vlan(8, packet_of(STRANGER, CLIENT)), 101);
    from_switch(host, on_vlan(7, packet_of(STRANGER, CLIENT)), 102);
    assert_next(host, 102);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_frame_for_the_guest_reaches_its_tap_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_merged_frame_keeps_its_tag_and_offloads, setup, teardown),
        cmocka_unit_test_setup_teardown(test_frames_do_not_bypass_a_firewall, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_filters_of_bridged_frames_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_overflow_of_the_socket_is_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(test_port_that_does_not_forward_is_ignored, setup, teardown),
        cmocka_unit_test_setup_teardown(test_vlan_with_its_own_bridge_learns_by_itself, setup, teardown),
    };
    if (access("/dev/net/tun", R_OK | W_OK) != 0 || unshare(CLONE_NEWNET | CLONE_NEWNS) != 0 ||
        system("mount --make-rprivate / && grep -q 4294967295 /proc/self/uid_map") != 0) {
        (void)printf("skipped: needs the host's root user and /dev/net/tun\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
