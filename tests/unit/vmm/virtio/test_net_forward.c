/* SPDX-License-Identifier: Apache-2.0 */
/* Both ends of frame forwarding, at a virtio-net device on a real tap. The tests tell frames apart by their size. */
#include "base/formats/loss_report.h"
#include "migration/network.h"
#include "tests/unit/vmm/virtio/net_fixture.h"
#include "vmm/host/net_guard.h"
#include "vmm/host/net_samples.h"
#include "vmm/migration/migrate_network.h"
#include "vmm/virtio/net/net_announce.h"
#include "vmm/virtio/net/net_inbox.h"
#include "vmm/virtio/net/net_io.h"
#include "vmm/virtio/net/net_nic.h"
#include "vmm/virtio/net/net_snoop.h"

#define TAP_FRAMES 1000u /* the kernel's default */

static const uint8_t everybody[6] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
static const uint8_t peer[6] = {2, 0, 0, 0, 0, 9}, router[6] = {0, 0, 0x5e, 0, 1, 1};

struct packet {
    uint8_t data[HEADER + 1500];
    size_t size;
};

static struct packet packet_of(const uint8_t *destination, const uint8_t *source, size_t size)
{
    struct packet packet = {.size = HEADER + size};
    frame_make(packet.data + HEADER, size, 1);
    memcpy(packet.data + HEADER, destination, 6);
    memcpy(packet.data + HEADER + 6, source, 6);
    return packet;
}

static struct migration_network *network_add(struct fixture *f)
{
    const struct virtio_net_config config = {.tap = "tap0", .has_mac = true, .mac = {0x52, 0x54, 0, 1, 2, 3}};
    struct migration_network *network = NULL;
    if (!have_namespace) {
        skip();
    }
    assert_int_equal(migrate_network_create(f->vm, &network), 0);
    assert_false(network->ops->prepare(network));
    assert_int_equal(virtio_net_create(f->vm, &config, NULL), 0);
    f->socket = socket_open("tap0");
    driver_init(&f->driver, f->vm, 1);
    assert_true(driver_start(&f->driver, F_MRG_RXBUF, 2, 128));
    fake_vm_run_ms(f->vm, 2);
    return network;
}

static void network_end(struct migration_network *network)
{
    network->ops->end(network);
    migrate_network_free(network);
}

static void to_tap(struct fixture *f, struct packet packet)
{
    assert_true(send(f->socket, packet.data + HEADER, packet.size - HEADER, 0) > 0 || errno == ENOBUFS);
}

static int forward(struct fixture *f, struct migration_network *network, struct packet packet)
{
    const struct migration_frame frame = {
        .nic = (uint16_t)vm_devices(f->vm)->slot, .data = packet.data, .size = packet.size};
    return network->ops->give(network, &frame);
}

static void from_guest(struct fixture *f, struct packet packet)
{
    struct driver_buffer buffer = {DATA_GPA + 2048, (uint32_t)packet.size};
    uint16_t head;
    uint32_t written;
    driver_memory_write(&f->driver, DATA_GPA + 2048, packet.data, packet.size);
    driver_add(&f->driver, 1, &buffer, 1, 0);
    driver_kick(&f->driver, 1);
    assert_true(driver_wait(&f->driver, 1, &head, &written));
}

static void assert_received(struct fixture *f, size_t size)
{
    uint16_t head;
    uint32_t written;
    assert_true(driver_wait(&f->driver, 0, &head, &written));
    assert_int_equal(written, HEADER + size);
}

static void assert_taken(struct migration_network *network, enum migration_taken taken, size_t size)
{
    struct migration_frame frame = {.size = HEADER};
    assert_int_equal(network->ops->take(network, &frame), taken);
    assert_int_equal(frame.size, HEADER + size);
}

static void test_source_begins_with_the_frame_that_lacked_buffers(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    to_tap(f, packet_of(guest_mac, peer, 100));
    to_tap(f, packet_of(guest_mac, peer, 1400));
    receive_buffers_add(f, 2, 512);
    assert_received(f, 100);
    assert_true(network->ops->prepare(network));
    to_tap(f, packet_of(everybody, peer, 101));
    to_tap(f, packet_of(everybody, guest_mac, 102));
    assert_taken(network, MIGRATION_TAKEN_DIRECT, 1400);
    assert_taken(network, MIGRATION_TAKEN_FLOODED, 101);
    assert_taken(network, MIGRATION_TAKEN_ECHO, 102);
    assert_taken(network, MIGRATION_TAKEN_NOTHING, 0);
    network_end(network);
}

static void test_drops_of_the_tap_count_from_the_handover_on(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    for (unsigned i = 0; i < TAP_FRAMES + 30; i++) {
        assert_true(i != TAP_FRAMES + 10 || network->ops->prepare(network));
        to_tap(f, packet_of(guest_mac, peer, 60));
    }
    for (unsigned i = 0; i < TAP_FRAMES; i++) {
        assert_taken(network, MIGRATION_TAKEN_DIRECT, 60);
    }
    assert_int_equal(network->ops->overflow(network), 20);
    network_end(network);
}

static void test_forwarded_frames_wait_for_buffers_and_precede_the_taps(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    const uint8_t offloads[10] = {1, 1, 54, 0, 20, 0, 34, 0, 16, 0};
    uint8_t found[sizeof(offloads)];
    network->ops->expect(network);
    to_tap(f, packet_of(guest_mac, peer, 200));
    for (size_t size = 100; size < 200; size++) {
        struct packet packet = packet_of(guest_mac, peer, size);
        memcpy(packet.data, offloads, sizeof(offloads));
        assert_int_equal(forward(f, network, packet), 0);
    }
    network_end(network);
    fake_vm_run_ms(f->vm, 2);
    receive_buffers_add(f, 101, 2048);
    for (size_t size = 100; size <= 200; size++) {
        assert_received(f, size);
    }
    driver_memory_read(&f->driver, DATA_GPA, found, sizeof(found));
    assert_memory_equal(found, offloads, sizeof(found));
    assert_false(net_inbox_active(virtio_net_nic(vm_devices(f->vm))->inbox));
}

static void test_tap_waits_only_briefly_for_a_silent_source(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    uint64_t began_ms = clock_now_ms();
    network->ops->expect(network);
    to_tap(f, packet_of(guest_mac, peer, 100));
    receive_buffers_add(f, 1, 2048);
    assert_received(f, 100);
    assert_true(clock_now_ms() >= began_ms + NET_INBOX_HOLD_MS);
    network_end(network);
}

static void test_broadcast_to_both_hosts_arrives_once(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    network->ops->expect(network);
    network->ops->caught_up(network);
    receive_buffers_add(f, 8, 2048);
    for (unsigned i = 0; i < 2; i++) { /* a repetition is no duplicate */
        assert_int_equal(forward(f, network, packet_of(everybody, peer, 100)), 0);
        to_tap(f, packet_of(everybody, peer, 100));
        to_tap(f, packet_of(everybody, peer, 101));
        assert_received(f, 100);
        assert_received(f, 101);
        assert_int_equal(forward(f, network, packet_of(everybody, peer, 101)), -EALREADY);
    }
    network_end(network);
}

static void test_frames_from_a_virtual_router_address_are_not_reflected(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    network->ops->expect(network);
    assert_int_equal(forward(f, network, packet_of(everybody, router, 100)), 0);
    from_guest(f, packet_of(everybody, router, 101));
    assert_int_equal(forward(f, network, packet_of(everybody, router, 101)), -EALREADY);
    network_end(network);
}

static void test_bad_frames_and_a_removed_nic_do_no_harm(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    struct packet packet = packet_of(guest_mac, peer, 100);
    uint16_t slot = (uint16_t)vm_devices(f->vm)->slot;
    network->ops->expect(network);
    assert_int_equal(network->ops->give(network, &(struct migration_frame){UINT16_MAX, 0, packet.data, 100}), -ENODEV);
    assert_int_equal(network->ops->give(network, &(struct migration_frame){slot, 1, packet.data, 100}),
                     DROVER_EMALFORMED);
    assert_int_equal(network->ops->give(network, &(struct migration_frame){slot, 0, packet.data, 20}),
                     DROVER_EMALFORMED);
    struct net_inbox *inbox = virtio_net_nic(vm_devices(f->vm))->inbox;
    fake_vm_free(f->vm);
    f->vm = fake_vm_create(DRIVER_MEMORY_BYTES);
    assert_int_equal(net_inbox_put(inbox, 0, packet.data, packet.size), 0);
    net_inbox_close(inbox);
    migrate_network_free(network);
}

/* Snoops a tap as for vhost. */
struct witness {
    struct net_filter filter;
    struct net_snoop snoop;
    struct net_guard *guard;
};

static void witness_init(struct witness *witness, const struct net_nic *nic)
{
    witness->filter = *nic->filter;
    int rv = net_guard_create_with("tap0", nic->tap->fds[0], &witness->guard, NULL);
    if (rv == -EPERM || rv == -ENOSYS || rv == -ENOENT) {
        skip(); /* but not if the verifier rejects the program */
    }
    assert_int_equal(rv, 0);
    net_guard_deadline_set(witness->guard, UINT64_MAX);
    net_snoop_init(&witness->snoop, &witness->filter);
    net_snoop_samples_set(&witness->snoop, net_guard_samples(witness->guard));
}

static void on_address(void *owner)
{
    ++*(unsigned *)owner;
}

static struct packet tagged_from(const uint8_t *source, unsigned type, unsigned vlan)
{
    struct packet packet = packet_of(everybody, source, 100);
    memcpy(packet.data + HEADER + 12, (uint16_t[]){htons((uint16_t)type), htons((uint16_t)(0xe000 | vlan))}, 4);
    return packet;
}

static void assert_snooped(struct fixture *f, struct net_snoop *snoop)
{
    const uint8_t arp[] = {8, 6, 0, 1, 8, 0, 6, 4, 0, 1, [16] = 192, 0, 2, 5};
    const uint8_t neighbour[43] = {0x86, 0xdd, 0x60, [8] = 58, [10] = 0xfd, [25] = 7, [42] = 135};
    uint32_t words[NET_SENDERS_WORDS];
    unsigned changes = 0;
    assert_int_equal(net_snoop_listen(snoop, vm_main_loop(f->vm), on_address, &changes), 0);
    for (unsigned vlan = 1; vlan <= 100; vlan++) {
        from_guest(f, tagged_from(guest_mac, ETH_P_8021Q, vlan));
    }
    struct packet packet = tagged_from(guest_mac, ETH_P_8021Q, 1);
    memcpy(packet.data + HEADER + 16, neighbour, sizeof(neighbour));
    from_guest(f, packet);
    memcpy(packet.data + HEADER + 12, arp, sizeof(arp));
    from_guest(f, packet);
    assert_soon(snoop->count == 2 && changes > 0, fake_vm_run_ms(f->vm, 1));
    assert_string_equal(snoop->addresses[0], "192.0.2.5");
    assert_string_equal(snoop->addresses[1], "fd00::7");
    assert_int_equal(net_snoop_save(snoop, words), 4);
    assert_memory_equal(words, ((uint32_t[]){~1u, ~0u, ~0u, 0x1f}), 16);

    from_guest(f, tagged_from(peer, ETH_P_8021AD, 7));
    assert_int_equal(net_snoop_save(snoop, words), NET_SENDERS_VLAN_WORDS + 3);
    assert_int_equal(words[NET_SENDERS_VLAN_WORDS + 1], (NET_VLAN_8021AD + 7) << 16 | 0x900);
    from_guest(f, packet_of(everybody, peer, 100));
    assert_int_equal(net_snoop_save(snoop, words), NET_SENDERS_VLAN_WORDS + 6);
    receive_buffers_add(f, 1, 2048);
    to_tap(f, packet_of(everybody, peer, 100)); /* that nested guest has left */
    assert_received(f, 100);
    assert_int_equal(net_snoop_save(snoop, words), NET_SENDERS_VLAN_WORDS + 3);
}

static struct net_nic *any_mac_add(struct fixture *f)
{
    migrate_network_free(network_add(f));
    struct virtio_net *net = virtio_net_nic(vm_devices(f->vm))->owner;
    net->filter.any_mac = true;
    return &net->nic;
}

static void test_device_snoops_its_frames(void **state)
{
    assert_snooped(*state, any_mac_add(*state)->snoop);
}

static void test_kernel_snoops_the_same_for_vhost(void **state)
{
    struct witness witness;
    witness_init(&witness, any_mac_add(*state));
    assert_snooped(*state, &witness.snoop);
    net_snoop_done(&witness.snoop);
    net_guard_free(witness.guard);
}

static void test_drops_of_the_targets_tap_count(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    network->ops->expect(network);
    for (unsigned i = 0; i < TAP_FRAMES + 10; i++) {
        if (i == TAP_FRAMES + 3) {
            migrate_network_announce(f->vm, network);
        }
        to_tap(f, packet_of(guest_mac, peer, 60));
    }
    uint8_t data[100];
    struct net_packet packet = {.data = data, .room = sizeof(data)};
    while (net_nic_read(virtio_net_nic(vm_devices(f->vm)), 0, NULL, &packet) == NET_READ_PACKET) {
    }
    assert_int_equal(network->ops->target_overflow(network), 7);
    network_end(network);
}

static void test_unwanted_frames_do_not_count(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    struct virtio_net *net = virtio_net_nic(vm_devices(f->vm))->owner;
    struct net_filter filter = {0};
    memcpy(filter.mac, guest_mac, sizeof(guest_mac));
    assert_int_equal(net_tap_filter_set(&net->tap, &filter), 0);
    assert_true(network->ops->prepare(network));
    for (unsigned i = 0; i < 202; i++) {
        to_tap(f, packet_of(i % 2 == 0 ? guest_mac : router, peer, 60));
    }
    for (unsigned i = 0; i < 100; i++) {
        assert_taken(network, MIGRATION_TAKEN_DIRECT, 60);
    }
    net->virtio.status = 0;
    assert_taken(network, MIGRATION_TAKEN_NOTHING, 0);
    assert_int_equal(network->ops->overflow(network), 0);
    network_end(network);
}

static void test_backlog_stays_in_the_tap_for_vhost(void **state)
{
    struct fixture *f = *state;
    migrate_network_free(network_add(f));
    struct virtio_net *net = virtio_net_nic(vm_devices(f->vm))->owner;
    for (size_t size = 1400; size < 1404; size++) {
        to_tap(f, packet_of(guest_mac, peer, size));
    }
    receive_buffers_add(f, 4, 512);
    assert_soon(net->ports->packet_size == HEADER + 1401, fake_vm_run_ms(f->vm, 1));
    assert_false(net_io_port_settle(net->ports, 1));
    assert_true(net_io_port_settle(net->ports, 1 + NET_SETTLE_MS * NS_PER_MS));
    receive_buffers_add(f, 3, 512);
    assert_soon(net->ports->packet_size != HEADER + 1401, fake_vm_run_ms(f->vm, 1));
    assert_true(net_io_port_settle(net->ports, 2));
    struct packet next;
    assert_int_equal(read(net->tap.fds[0], next.data, sizeof(next.data)), HEADER + 1402);
}

static void test_lock_of_a_tap_carries_no_messages(void **state)
{
    struct net_tap tap;
    struct sockaddr_storage own;
    socklen_t size = sizeof(own);
    migrate_network_free(network_add(*state));
    net_tap_init(&tap);
    assert_int_equal(net_tap_open(&tap, "tap2", 2, NULL), 0);
    assert_int_equal(getsockname(tap.lock_fd, (struct sockaddr *)&own, &size), 0);
    assert_int_equal(sendto(tap.lock_fd, "x", 1, MSG_NOSIGNAL, (struct sockaddr *)&own, size), -1);
    assert_int_equal(errno, EPIPE);
    net_tap_close(&tap);
}

static unsigned announcements_seen(struct fixture *f)
{
    uint8_t frame[64];
    unsigned count = 0;
    while (frame_seen(f, frame, sizeof(frame), ETH_P_RARP) > 0) {
        count++;
    }
    return count;
}

static void test_many_vlans_are_announced_in_bursts(void **state)
{
    struct fixture *f = *state;
    migrate_network_free(network_add(f));
    struct net_nic *nic = virtio_net_nic(vm_devices(f->vm));
    net_snoop_load(nic->snoop, (uint32_t[]){UINT32_MAX, UINT32_MAX, UINT32_MAX}, 3);
    unsigned count = 0;
    net_announce_begin(nic);
    assert_soon((count += announcements_seen(f)) >= 64, (void)usleep(1000));
    assert_int_equal(count, 64);
    assert_soon((count += announcements_seen(f)) == 5 * 96, fake_vm_run_ms(f->vm, 1));
    assert_int_equal(nic->announce_left, 0);
}

static void test_service_vlan_is_announced_with_its_tag_type(void **state)
{
    struct fixture *f = *state;
    migrate_network_free(network_add(f));
    struct tpacket_auxdata extra = {0};
    assert_int_equal(setsockopt(f->socket, SOL_PACKET, PACKET_AUXDATA, &(int){1}, sizeof(int)), 0);
    from_guest(f, tagged_from(guest_mac, ETH_P_8021AD, 7));
    migrate_network_announce(f->vm, NULL);
    uint8_t frame[64];
    (void)frame_await(f, frame, sizeof(frame), ETH_P_RARP); /* the untagged one */
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(extra))];
    struct msghdr message = {.msg_control = control, .msg_controllen = sizeof(control)};
    assert_soon(recvmsg(f->socket, &message, 0) == 0, (void)usleep(1000));
    memcpy(&extra, control + CMSG_LEN(0), sizeof(extra));
    assert_int_equal(extra.tp_vlan_tpid, ETH_P_8021AD);
    assert_int_equal(extra.tp_vlan_tci, 7);
}

static void test_losses_that_the_agent_reports_count_once(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    struct packet report = {.size = HEADER + LOSS_REPORT_SIZE};
    assert_true(network->ops->prepare(network));
    for (unsigned i = 0; i < 3; i++) {
        loss_report_encode(i == 0 ? 5 : 70000, report.data + HEADER);
        to_tap(f, report);
        assert_taken(network, MIGRATION_TAKEN_ECHO, LOSS_REPORT_SIZE);
    }
    loss_report_encode(80000, report.data + HEADER);
    memcpy(report.data + HEADER + ETH_ALEN, peer, ETH_ALEN);
    to_tap(f, report);
    assert_taken(network, MIGRATION_TAKEN_FLOODED, LOSS_REPORT_SIZE);
    assert_int_equal(network->ops->overflow(network), 70000);
    network_end(network);
}

static void test_multicast_queries_are_repeated_on_each_vlan(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    struct net_nic *nic = virtio_net_nic(vm_devices(f->vm));
    struct packet queries[5];
    from_guest(f, tagged_from(router, ETH_P_8021Q, 0x107));
    network->ops->expect(network);
    migrate_network_announce(f->vm, network);
    for (unsigned i = 0; i < 5; i++) {
        queries[i].size = net_inbox_take(nic->inbox, 0, queries[i].data, sizeof(queries[i].data));
    }
    for (unsigned i = 0; i < 2; i++) {
        const uint8_t *plain = queries[i].data + HEADER, *tagged = queries[2 + i].data + HEADER;
        assert_int_equal(queries[2 + i].size, queries[i].size + 4);
        assert_memory_equal(tagged, plain, 12);
        assert_memory_equal(tagged + 12, "\x81\x00\x01\x07", 4);
        assert_memory_equal(tagged + 16, plain + 12, queries[i].size - HEADER - 12);
    }
    assert_int_equal(queries[4].size, 0);
    network_end(network);
}

/* Passes the guest's next frame to this kernel. Only a query makes it send a record of type MODE_IS_EXCLUDE. */
static void assert_query_answered(struct net_nic *nic, size_t report_offset, uint8_t report_type)
{
    uint8_t data[256];
    const uint8_t *report = data + HEADER + report_offset;
    size_t size = net_inbox_take(nic->inbox, 0, data, sizeof(data));
    assert_int_equal(write(nic->tap->fds[0], data, size), size);
    assert_soon(read(nic->tap->fds[0], data, sizeof(data)) > report + 8 - data && report[0] == report_type &&
                    report[8] == 2,
                (void)usleep(1000));
}

static void test_linux_answers_the_multicast_queries(void **state)
{
    struct fixture *f = *state;
    struct migration_network *network = network_add(f);
    struct net_nic *nic = virtio_net_nic(vm_devices(f->vm));
    struct ip_mreqn group = {.imr_multiaddr = {htonl(0xef010203)}, .imr_ifindex = (int)if_nametoindex("tap0")};
    int member = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(member, IPPROTO_IP, IP_ADD_MEMBERSHIP, &group, sizeof(group)), 0);
    network->ops->expect(network);
    migrate_network_announce(f->vm, network);
    network_end(network);
    assert_query_answered(nic, ETH_HLEN + 24, 0x22);
    (void)close(member);
    int setting = open("/proc/sys/net/ipv6/conf/tap0/disable_ipv6", O_WRONLY | O_CLOEXEC);
    if (setting < 0) {
        skip();
    }
    assert_int_equal(write(setting, "0", 1), 1);
    (void)close(setting);
    struct ipv6_mreq group6 = {.ipv6mr_multiaddr.s6_addr = {0xff, 5, [15] = 9},
                               .ipv6mr_interface = if_nametoindex("tap0")};
    member = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(member, IPPROTO_IPV6, IPV6_JOIN_GROUP, &group6, sizeof(group6)), 0);
    assert_query_answered(nic, ETH_HLEN + 48, 143);
    (void)close(member);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_source_begins_with_the_frame_that_lacked_buffers, setup, teardown),
        cmocka_unit_test_setup_teardown(test_drops_of_the_tap_count_from_the_handover_on, setup, teardown),
        cmocka_unit_test_setup_teardown(test_forwarded_frames_wait_for_buffers_and_precede_the_taps, setup, teardown),
        cmocka_unit_test_setup_teardown(test_tap_waits_only_briefly_for_a_silent_source, setup, teardown),
        cmocka_unit_test_setup_teardown(test_broadcast_to_both_hosts_arrives_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_frames_from_a_virtual_router_address_are_not_reflected, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bad_frames_and_a_removed_nic_do_no_harm, setup, teardown),
        cmocka_unit_test_setup_teardown(test_device_snoops_its_frames, setup, teardown),
        cmocka_unit_test_setup_teardown(test_kernel_snoops_the_same_for_vhost, setup, teardown),
        cmocka_unit_test_setup_teardown(test_drops_of_the_targets_tap_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unwanted_frames_do_not_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_backlog_stays_in_the_tap_for_vhost, setup, teardown),
        cmocka_unit_test_setup_teardown(test_lock_of_a_tap_carries_no_messages, setup, teardown),
        cmocka_unit_test_setup_teardown(test_many_vlans_are_announced_in_bursts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_service_vlan_is_announced_with_its_tag_type, setup, teardown),
        cmocka_unit_test_setup_teardown(test_losses_that_the_agent_reports_count_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_multicast_queries_are_repeated_on_each_vlan, setup, teardown),
        /* Last, because the kernel keeps sending on the tap afterwards. */
        cmocka_unit_test_setup_teardown(test_linux_answers_the_multicast_queries, setup, teardown),
    };
    return cmocka_run_group_tests(tests, group_setup, NULL);
}
