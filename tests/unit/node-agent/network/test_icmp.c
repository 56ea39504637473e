/* SPDX-License-Identifier: Apache-2.0 */
/* The users of ICMP against the kernel, on the loopback device of a private network namespace. */
#include <errno.h>
#include <net/if.h>
#include <netdb.h>
#include <sched.h>
#include <sys/ioctl.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "node-agent/links/echo.h"
#include "node-agent/network/pings.h"
#include "tests/unit/support/unit.h"

#define MTU       1501
#define EXIT_SKIP 77

static void assert_replies(const char *address)
{
    struct addrinfo *to = NULL;
    struct pings pings;
    struct echo echo;
    uint32_t us = 0;
    int64_t ms = 0;
    assert_true(pings_answered(address, MTU));
    assert_false(pings_answered(address, MTU + 1));
    assert_int_equal(getaddrinfo(address, NULL, NULL, &to), 0);
    assert_int_equal(pings_send(to->ai_addr, to->ai_addrlen, MTU, 300, 8, UINT64_MAX, &pings), 0);
    assert_int_equal(pings.answered, 300);
    assert_int_equal(pings_send(to->ai_addr, to->ai_addrlen, MTU + 1, 1, 1, UINT64_MAX, &pings), -EMSGSIZE);
    assert_int_equal(pings_clock(to->ai_addr, to->ai_addrlen, &ms), to->ai_family == AF_INET);
    assert_true(llabs(ms) < UNIT_WAIT_MS);
    assert_int_equal(echo_open(&echo, to->ai_addr, to->ai_addrlen, "lo"), 0);
    assert_false(echo_answered(&echo, &us));
    assert_int_equal(echo_ask(&echo), 0);
    assert_soon(us > 0, (void)echo_answered(&echo, &us));
    echo_close(&echo);
    freeaddrinfo(to);
}

static void test_ipv4_replies_up_to_the_mtu(void **state)
{
    assert_replies("127.0.0.1");
}

static void test_ipv6_replies_up_to_the_mtu(void **state)
{
    if (access("/proc/sys/net/ipv6", F_OK) != 0) {
        skip();
    }
    assert_replies("::1");
}

static void test_a_request_is_not_taken_for_its_reply(void **state)
{
    assert_int_equal(file_write_text("/proc/sys/net/ipv4/icmp_echo_ignore_all", "1"), 0);
    assert_false(pings_answered("127.0.0.1", MTU));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ipv4_replies_up_to_the_mtu),
        cmocka_unit_test(test_ipv6_replies_up_to_the_mtu),
        cmocka_unit_test(test_a_request_is_not_taken_for_its_reply),
    };
    CLEANUP(cleanup_fd) int fd = unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0 ? socket(AF_INET, SOCK_DGRAM, 0) : -1;
    if (ioctl(fd, SIOCSIFMTU, &(struct ifreq){.ifr_name = "lo", .ifr_mtu = MTU}) != 0 ||
        ioctl(fd, SIOCSIFFLAGS, &(struct ifreq){.ifr_name = "lo", .ifr_flags = IFF_UP}) != 0) {
        print_message("cannot create a network namespace\n");
        return EXIT_SKIP;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
