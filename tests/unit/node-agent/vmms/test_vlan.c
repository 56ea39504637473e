/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Frames of guests on two hosts, with and without vlan=, in a network namespace of the test's own: each host is a bridge, and a cable is
 * between them. Skipped without the right to make that, or where the kernel knows no VLANs.
 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <net/if.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "node-agent/network/vlan_device.h"
#include "node-agent/vmms/tap.h"
#include "node-agent/vmms/vlan.h"
#include "vmm/virtio/net/net_tap.h"

#define VNET_HEADER 12u
#define ETHERNET    14u
#define TAG         4u
#define FULL        (ETHERNET + 1500u) /* without a tag */
#define SMALL       60u

struct guest {
    struct net_tap tap;
    uint8_t mac;
};

static struct guest trunk, ten, far_trunk, far_ten;

static void sh(const char *command)
{
    if (system(command) != 0) {
        fail_msg("%s", command);
    }
}

/* A VM's card, as vmm_make_tap() makes it. */
static void plug(struct guest *guest, const char *name, const char *host, unsigned vlan)
{
    static uint8_t macs;
    struct error err = {0};
    char bridge[IFNAMSIZ];
    (void)snprintf(bridge, sizeof(bridge), "%s", host);
    if (vlan != 0 && vlan_bridge(host, vlan, bridge, &err) != 0) {
        fail_msg("%s", err.text);
    }
    assert_int_equal(tap_create(name, bridge, &err), 0);
    if (vlan == 0) {
        vlan_join_tap(name);
    }
    net_tap_init(&guest->tap);
    assert_int_equal(net_tap_open(&guest->tap, name, 1, &err), 0);
    guest->mac = ++macs;
}

static void unplug(struct guest *guest)
{
    char name[NET_TAP_NAME_SIZE];
    memcpy(name, guest->tap.name, sizeof(name));
    net_tap_close(&guest->tap);
    assert_int_equal(tap_delete(name), 0);
}

/* `to`: NULL for all. `size`: without the tag. */
static size_t write_frame(uint8_t *frame, const struct guest *from, const struct guest *to, unsigned vlan, size_t size,
                          uint32_t number)
{
    uint8_t *at = frame + VNET_HEADER;
    memset(frame, 0, VNET_HEADER + size + TAG);
    memset(at, to == NULL ? 0xff : 0, 6);
    if (to != NULL) {
        memcpy(at, (uint8_t[]){0x52, 0x54, 0, 0, 0, to->mac}, 6);
    }
    memcpy(at + 6, (uint8_t[]){0x52, 0x54, 0, 0, 0, from->mac}, 6);
    at += 12;
    if (vlan != 0) {
        memcpy(at, (uint8_t[]){0x81, 0, (uint8_t)(vlan >> 8), (uint8_t)vlan}, TAG);
        at += TAG;
    }
    memcpy(at, (uint8_t[]){0x88, 0xb5}, 2);
    memcpy(at + 2, &number, sizeof(number));
    return VNET_HEADER + size + (vlan != 0 ? TAG : 0);
}

static bool arrives(const struct guest *to, const uint8_t *wanted, size_t size, unsigned wait_ms)
{
    uint8_t seen[4096];
    for (uint64_t end_ms = clock_now_ms() + wait_ms; clock_now_ms() < end_ms;) {
        ssize_t got = read(to->tap.fds[0], seen, sizeof(seen));
        if (got == (ssize_t)size && memcmp(seen + VNET_HEADER, wanted + VNET_HEADER, size - VNET_HEADER) == 0) {
            return true;
        }
        if (got < 0) {
            (void)usleep(500);
        }
    }
    return false;
}

/* Whether a frame with the tag `sent` comes out with the tag `seen` (0: none). */
static bool reaches(const struct guest *from, unsigned sent, const struct guest *to, unsigned seen, bool all,
                    size_t size, unsigned wait_ms)
{
    static uint32_t number;
    uint8_t frame[2048], wanted[2048];
    size_t length = write_frame(frame, from, all ? NULL : to, sent, size, ++number);
    size_t wanted_length = write_frame(wanted, from, all ? NULL : to, seen, size, number);
    assert_int_equal(write(from->tap.fds[0], frame, length), length);
    return arrives(to, wanted, wanted_length, wait_ms);
}

/* A question to all, and packets of full size in both directions. The first ones may be lost while bridges come up. */
static void assert_talk(const struct guest *one, unsigned tag, const struct guest *other, unsigned other_tag)
{
    bool begun = false;
    for (uint64_t end_ms = clock_now_ms() + UNIT_WAIT_MS; !begun && clock_now_ms() < end_ms;) {
        begun = reaches(one, tag, other, other_tag, true, SMALL, 100);
    }
    assert_true(begun);
    assert_true(reaches(other, other_tag, one, tag, false, SMALL, UNIT_WAIT_MS));
    assert_true(reaches(one, tag, other, other_tag, false, FULL, UNIT_WAIT_MS));
    assert_true(reaches(other, other_tag, one, tag, false, FULL, UNIT_WAIT_MS));
}

static void assert_all_talk(void)
{
    assert_talk(&trunk, 10, &ten, 0);
    assert_talk(&trunk, 10, &far_ten, 0);
    assert_talk(&far_trunk, 10, &ten, 0);
    assert_talk(&trunk, 10, &far_trunk, 10);
    assert_talk(&ten, 0, &far_ten, 0);
    assert_talk(&trunk, 20, &far_trunk, 20); /* no VM has vlan=20 */
    assert_talk(&trunk, 0, &far_trunk, 0);
}

static int setup(void **state)
{
    (void)state;
    sh("ip link add near type bridge; ip link add far type bridge; ip link add eth0 type veth peer name enp129s0f0np0;"
       "ip link set eth0 master near up; ip link set enp129s0f0np0 master far up; ip link set near up; ip link set far "
       "up");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sh("for device in $(ls /sys/class/net); do [ $device = lo ] || ip link del $device 2> /dev/null || true; done");
    return 0;
}

static void unplug_all(void)
{
    struct guest *const all[] = {&trunk, &ten, &far_trunk, &far_ten};
    for (unsigned i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        unplug(all[i]);
    }
}

/* In each order: on one host the VM with all VLANs is first, on the other one it comes last. */
static void test_vm_with_all_vlans_keeps_one_that_others_use(void **state)
{
    (void)state;
    plug(&trunk, "trunk", "near", 0);
    plug(&ten, "ten", "near", 10);
    plug(&far_ten, "far10", "far", 10);
    plug(&far_trunk, "dr123456e7890n0", "far", 0); /* a name to which no ".10" fits */
    assert_all_talk();
    assert_false(reaches(&far_trunk, 20, &ten, 0, true, SMALL, 200));
    assert_false(reaches(&far_trunk, 0, &ten, 0, true, SMALL, 200));
    assert_false(reaches(&ten, 0, &trunk, 0, true, SMALL, 200));
    unplug_all();
}

/* As an earlier release has left it, with its VMs running. */
static void test_older_vlan_goes_on(void **state)
{
    (void)state;
    sh("ip link add link eth0 name eth0.10 type vlan id 10; ip link add nearv10 type bridge; ip link set eth0.10 "
       "master nearv10 up;"
       "ip link set nearv10 up");
    struct error err = {0};
    assert_int_equal(tap_create("ten", "nearv10", &err), 0);
    net_tap_init(&ten.tap);
    assert_int_equal(net_tap_open(&ten.tap, "ten", 1, &err), 0);
    ten.mac = 99;
    plug(&trunk, "trunk", "near", 0);
    plug(&far_trunk, "farall", "far", 0);
    plug(&far_ten, "far10", "far", 10);
    assert_all_talk();
    unplug_all();
}

static void test_hosts_own_address_in_a_vlan_stays(void **state)
{
    (void)state;
    char name[IFNAMSIZ] = "";
    struct error err = {0};
    sh("ip link add link eth0 name eth0.30 type vlan id 30; ip address add 10.3.0.1/24 dev eth0.30; ip link set "
       "eth0.30 up");
    assert_int_equal(vlan_bridge("near", 30, name, &err), DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "eth0.30 has the address 10.3.0.1/24 of this host"));
    assert_non_null(strstr(err.text, "'drover node bridge --card eth0.30 --name nearv30'"));
    /* What that makes. */
    sh("ip address flush dev eth0.30; ip link add nearv30 type bridge; ip link set eth0.30 master nearv30; ip link set "
       "nearv30 up;"
       "ip address add 10.3.0.1/24 dev nearv30; ! test -e /proc/sys/net/ipv6 || ip address add fd00::1/64 dev nearv30");
    assert_int_equal(vlan_bridge("near", 30, name, &err), 0);
    assert_string_equal(name, "nearv30");
    sh("! test -e /proc/sys/net/ipv6 || ip -o address show nearv30 | grep -q fd00::1");
}

static void test_vlans_bridge_of_the_hosts_own_settings_is_taken(void **state)
{
    (void)state;
    char name[IFNAMSIZ] = "";
    struct error err = {0};
    sh("ip link add link eth0 name office type vlan id 40; ip link add br40 type bridge; ip link set office master "
       "br40 up; ip link set br40 up");
    assert_int_equal(vlan_bridge("near", 40, name, &err), 0);
    assert_string_equal(name, "br40");
    assert_int_equal(if_nametoindex("nearv40"), 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_vm_with_all_vlans_keeps_one_that_others_use),
        CASE(test_older_vlan_goes_on),
        CASE(test_hosts_own_address_in_a_vlan_stays),
        CASE(test_vlans_bridge_of_the_hosts_own_settings_is_taken),
    };
    if (access("/dev/net/tun", R_OK | W_OK) != 0 || unshare(CLONE_NEWNET | CLONE_NEWNS) != 0 ||
        system("mount --make-rprivate / && mount -t sysfs sysfs /sys && ip link set lo up") != 0) {
        (void)printf("skipped: needs root and /dev/net/tun\n");
        return 77;
    }
    sh("ip link add probe0 type veth peer name probe1");
    if (vlan_device_make("probe0", 5, "probe0.5") == -EOPNOTSUPP) {
        (void)printf("skipped: this kernel knows no VLANs: modprobe 8021q\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
