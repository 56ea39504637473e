/* SPDX-License-Identifier: Apache-2.0 */
/* Who is at the other end of a DRBD connection, with real sockets on loopback in place of DRBD's. */
#include "tests/unit/support/unit.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "storage/drbd/drbd_control.h"
#include "storage/drbd/drbd_peer.h"

#define PAGES_PER_GIB (UINT64_C(1) << 18)

/* Negative: this machine does not have the address. */
static int bound_socket(const char *text)
{
    struct drbd_address address;
    struct sockaddr_storage own = {0};
    assert_int_equal(drbd_address_read(text, 0, &address), 0);
    memcpy(&own, address.bytes, address.size);
    int fd = socket(own.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && bind(fd, (struct sockaddr *)&own, (socklen_t)address.size) != 0) {
        assert_int_equal(close(fd), 0);
        return -1;
    }
    return fd;
}

/* Two callers connect to `own`, which expects `peer`. */
static struct drbd_peer check_calls(const char *own, const char *peer, const char *first, const char *second)
{
    struct sockaddr_in6 address = {0}; /* has its port where sockaddr_in has it */
    socklen_t size = sizeof(address);
    int fds[] = {bound_socket(own), bound_socket(first), bound_socket(second)};
    if (fds[0] < 0) {
        skip();
    }
    assert_int_equal(listen(fds[0], 2), 0);
    assert_int_equal(getsockname(fds[0], (struct sockaddr *)&address, &size), 0);
    int accepted[2];
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(connect(fds[i + 1], (struct sockaddr *)&address, size), 0);
        accepted[i] = accept(fds[0], NULL, NULL);
    }
    struct drbd_peer found = {.address = peer, .port = ntohs(address.sin6_port)};
    drbd_peer_check(&found, 1);
    assert_int_equal(close(fds[0]) | close(fds[1]) | close(fds[2]) | close(accepted[0]) | close(accepted[1]), 0);
    return found;
}

static void test_a_peer_is_confirmed_only_with_both_sockets(void **state)
{
    (void)state;
    struct drbd_peer peer = check_calls("127.0.0.1", "127.0.0.2", "127.0.0.2", "127.0.0.2");
    assert_true(drbd_peer_confirmed(&peer));
    assert_string_equal(peer.caller, "");

    peer = check_calls("127.0.0.1", "127.0.0.2", "127.0.0.2", "127.0.0.3");
    assert_false(drbd_peer_confirmed(&peer));
    assert_string_equal(peer.caller, "127.0.0.3");
}

static void test_ipv6_addresses_are_compared_by_value(void **state)
{
    (void)state;
    struct drbd_peer peer = check_calls("::1", "0:0:0:0:0:0:0:1", "::1", "::1");
    assert_true(drbd_peer_confirmed(&peer));

    peer = check_calls("::1", "fd00::2", "::1", "::1");
    assert_false(drbd_peer_confirmed(&peer));
    assert_string_equal(peer.caller, "::1");
}

static void test_only_established_sockets_of_the_disks_port_count(void **state)
{
    struct drbd_peer peer = {.address = "10.77.0.12", .port = 17000};
    (void)state;
    drbd_peer_count("  sl  local_address rem_address   st tx_queue rx_queue", &peer, 1);
    drbd_peer_count("   0: 0B004D0A:4268 0D004D0A:9C41 06 00000000:00000000", &peer, 1); /* TIME_WAIT */
    drbd_peer_count("   1: 0B004D0A:4269 0C004D0A:9C42 01 00000000:00000000", &peer, 1); /* another disk */
    assert_int_equal(peer.socket_count, 0);
    drbd_peer_count("   2: 0B004D0A:9C43 0C004D0A:4268 01 00000000:00000000", &peer, 1); /* dialled */
    drbd_peer_count("1003: 0B004D0A:4268 0C004D0A:9C44 01 00000000:00000000", &peer, 1); /* accepted */
    assert_int_equal(peer.socket_count, 2);
    assert_string_equal(peer.caller, "");
}

static void test_a_line_with_any_byte_missing_confirms_no_other_address(void **state)
{
    static const char whole[] = "0: 000000FD000000000000000001000000:4268 000000FD000000000000000003000000:9C41 01 0";
    struct drbd_peer peer = {.address = "fd00::2", .port = 17000};
    (void)state;
    for (size_t i = 0; i < strlen(whole); i++) {
        char line[sizeof(whole)] = "";
        memcpy(line, whole, i);
        drbd_peer_count(line, &peer, 1);
        memcpy(line + i, whole + i + 1, sizeof(whole) - i - 1);
        drbd_peer_count(line, &peer, 1);
    }
    assert_int_equal(peer.socket_count, 0);
    assert_string_equal(peer.caller, "fd00::3");
}

static void test_a_configured_address_is_read_back(void **state)
{
    static const char *const texts[] = {"10.77.0.12", "fd00::2"};
    struct drbd_address address = {0};
    char text[INET6_ADDRSTRLEN];
    (void)state;
    drbd_address_text(&address, text, sizeof(text));
    assert_string_equal(text, "");
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_int_equal(drbd_address_read(texts[i], 17000, &address), 0);
        drbd_address_text(&address, text, sizeof(text));
        assert_string_equal(text, texts[i]);
    }
}

static void test_resync_buffers_follow_the_hosts_memory(void **state)
{
    (void)state;
    assert_int_equal(drbd_resync_buffers(PAGES_PER_GIB / 4), 4096 + 1024);
    assert_int_equal(drbd_resync_buffers(PAGES_PER_GIB), 4096 + 4096);
    assert_int_equal(drbd_resync_buffers(8 * PAGES_PER_GIB), 4096 + 32768);
    assert_int_equal(drbd_resync_buffers(256 * PAGES_PER_GIB), 131072);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_peer_is_confirmed_only_with_both_sockets),
        cmocka_unit_test(test_ipv6_addresses_are_compared_by_value),
        cmocka_unit_test(test_only_established_sockets_of_the_disks_port_count),
        cmocka_unit_test(test_a_line_with_any_byte_missing_confirms_no_other_address),
        cmocka_unit_test(test_a_configured_address_is_read_back),
        cmocka_unit_test(test_resync_buffers_follow_the_hosts_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
