/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a port takes connections, asked again and again, on the loopback. */
#include "tests/unit/support/unit.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "node-agent/guests/port_probe.h"

static char *const addresses[] = {(char *)(uintptr_t)"fe80::1", (char *)(uintptr_t)"no address",
                                  (char *)(uintptr_t)"127.0.0.1"};

/* A socket that has a port, and takes connections if it `listens`. */
static int open_port(bool listens, uint16_t *ret_port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    assert_true(!listens || listen(fd, 4) == 0);
    *ret_port = ntohs(address.sin_port);
    return fd;
}

static bool asks(struct port_probes *probes, uint16_t port)
{
    static const struct timespec pause = {.tv_nsec = 1000000};
    bool answers = false;
    for (uint64_t now_ms = 1; now_ms < 200 && !answers; now_ms++) {
        answers = port_probe_ask(probes, 7, addresses, 3, port, now_ms);
        (void)nanosleep(&pause, NULL);
    }
    return answers;
}

static void test_port_answers_once_somebody_listens(void **state)
{
    struct port_probes probes = {0};
    uint16_t port = 0;
    (void)state;
    int fd = open_port(false, &port);
    assert_false(asks(&probes, port));
    assert_int_equal(listen(fd, 4), 0);
    assert_true(asks(&probes, port));
    port_probe_done(&probes);
    (void)close(fd);
}

static void test_guest_without_an_address_does_not_answer(void **state)
{
    struct port_probes probes = {0};
    (void)state;
    assert_false(port_probe_ask(&probes, 7, NULL, 0, 80, 5));
    port_probe_done(&probes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_port_answers_once_somebody_listens),
        cmocka_unit_test(test_guest_without_an_address_does_not_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
