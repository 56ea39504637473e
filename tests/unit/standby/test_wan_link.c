/* SPDX-License-Identifier: Apache-2.0 */
/* Lines with their real tunnels on the loopback, and cells. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "standby/sandbox.h"
#include "tests/unit/standby/standby_fixture.h"
#include "tests/unit/support/unit.h"

#define MIB (UINT64_C(1) << 20)

static char key[] = STANDBY_KEY, other_key[] = STANDBY_OTHER_KEY;

/* A host of the first site that takes one call. */
struct port {
    char address[32];
    struct wan_link process;
};

static void port_close(struct port *port)
{
    (void)kill(port->process.pid, SIGKILL);
    wan_link_close(&port->process);
}

/* `site_key` NULL: it is a web server. */
static struct port port_open(char *site_key, const struct disk_sender_disk *disk)
{
    static const char page[] = "HTTP/1.1 400 Bad Request\r\n\r\n";
    struct port port;
    CLEANUP(cleanup_fd) int listener = standby_listen(port.address);
    port.process = standby_fork_line();
    if (port.process.pid != 0) {
        return port;
    }
    Drover__SiteView site = DROVER__SITE_VIEW__INIT;
    Drover__StandbyHello *hello = NULL;
    struct wan_link line = WAN_LINK_NONE;
    struct wan_link_pace pace;
    int wire = accept(listener, NULL, NULL);
    site.key = site_key;
    if (site_key == NULL) {
        _exit(write(wire, page, strlen(page)) < 0);
    }
    if (wan_link_pace_make(&pace) == 0 && wan_link_accept(&site, wire, &pace, &line) == 0 &&
        wan_link_read(line.fd, &drover__standby_hello__descriptor, WAN_LINK_SMALL_BYTES, &hello) == 0) {
        (void)(disk == NULL && disk_sender_refuse(line.fd, false, "the last word"));
        if (disk != NULL) {
            standby_serve(line.fd, disk);
        }
    }
    wan_link_close(&line);
    _exit(0);
}

static int dial(char **addresses, size_t count, uint64_t rate, struct wan_link *ret_line, struct error *err)
{
    const Drover__StandbyHello hello = DROVER__STANDBY_HELLO__INIT;
    Drover__SiteView site = DROVER__SITE_VIEW__INIT;
    struct wan_link_pace pace;
    site.key = key;
    site.addresses = addresses;
    site.n_addresses = count;
    assert_int_equal(wan_link_pace_make(&pace), 0);
    pace.pace->rate = rate;
    int rv = wan_link_dial(&site, NULL, &pace, &hello, ret_line, err);
    (void)close(pace.fd);
    return rv;
}

/* All in cells, as between two sites. The milliseconds. */
static uint64_t fetch(uint64_t size, bool sums, uint64_t rate)
{
    struct byte_range all = {0, size};
    const struct byte_ranges ranges = {.at = &all, .count = 1};
    const struct disk_sender_disk disk = {.now = standby_disk(0, size), .base = {.fd = -1}, .ranges = &ranges};
    const struct extents_disk copy = standby_disk(0, size);
    CLEANUP(wan_link_close) struct wan_link line = WAN_LINK_NONE;
    CLEANUP(cleanup_fd) int order_fd = -1;
    struct disk_receiver_order *order = sandbox_share(sizeof(*order), &order_fd);
    struct error err = {0};
    int status = -1;
    standby_disk_fill(&disk.now, 0, size);
    standby_disk_fill(&copy, 0, sums ? size : 0);
    *order = (struct disk_receiver_order){.place = 1, .sums = sums, .size = size};
    CLEANUP(port_close) struct port port = port_open(key, &disk);
    uint64_t began_ms = clock_now_ms();
    assert_int_equal(dial((char *[]){port.address}, 1, rate, &line, &err), 0);
    pid_t pid = sandbox_start("take", (const int[]){line.fd, copy.fd, order_fd});
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_string_equal(order->problem, "");
    assert_true(order->done == size && standby_disks_alike(&disk.now, &copy));
    (void)close(disk.now.fd);
    (void)close(copy.fd);
    return clock_now_ms() - began_ms;
}

static void test_a_disk_goes_through_tunnels_into_a_sandbox(void **state)
{
    (void)fetch(9 * MIB + 1, false, 0);
    (void)fetch(3 * MIB, true, 0);
}

static void test_a_line_keeps_to_its_rate(void **state)
{
    assert_true(fetch(MIB, false, 2 * MIB) >= 390); /* a tenth of a second is free */
}

static void test_the_last_message_arrives_before_the_end(void **state)
{
    CLEANUP(port_close) struct port port = port_open(key, NULL);
    CLEANUP(wan_link_close) struct wan_link line = WAN_LINK_NONE;
    CLEANUP(wan_link_free) Drover__StandbyPiece *piece = NULL;
    struct error err = {0};
    assert_int_equal(dial((char *[]){port.address}, 1, 0, &line, &err), 0);
    assert_int_equal(wan_link_read(line.fd, &drover__standby_piece__descriptor, WAN_LINK_SMALL_BYTES, &piece), 0);
    assert_string_equal(piece->problem, "the last word");
    wan_link_free(&piece);
    assert_int_equal(wan_link_read(line.fd, &drover__standby_piece__descriptor, WAN_LINK_SMALL_BYTES, &piece),
                     DROVER_ECLOSED);
}

static void test_a_wrong_key_is_told_from_a_wrong_port(void **state)
{
    CLEANUP(port_close) struct port web = port_open(NULL, NULL);
    CLEANUP(port_close) struct port other = port_open(other_key, NULL);
    CLEANUP(port_close) struct port last = port_open(NULL, NULL);
    struct wan_link line = WAN_LINK_NONE;
    struct error err = {0};
    assert_int_equal(dial((char *[]){web.address}, 1, 0, &line, &err), DROVER_EPEER);
    assert_non_null(strstr(err.text, "is not Drover's replication port"));
    assert_int_equal(dial((char *[]){other.address, last.address}, 2, 0, &line, &err), DROVER_ETOKEN);
    assert_non_null(strstr(err.text, "rejected the token"));
    assert_int_equal(line.fd, -1);
}

static void test_a_port_that_says_nothing_may_be_the_right_one(void **state)
{
    struct wan_link line = WAN_LINK_NONE;
    struct error err = {0};
    CLEANUP(port_close) struct port busy;
    CLEANUP(cleanup_fd) int listener = standby_listen(busy.address);
    busy.process = standby_fork_line();
    if (busy.process.pid == 0) {
        _exit(accept(listener, NULL, NULL) < 0);
    }
    assert_int_equal(dial((char *[]){busy.address}, 1, 0, &line, &err), DROVER_EPEER);
    assert_non_null(strstr(err.text, "overloaded"));
}

static void test_the_next_address_is_tried_and_no_error_stays(void **state)
{
    CLEANUP(port_close) struct port web = port_open(NULL, NULL);
    CLEANUP(port_close) struct port port = port_open(key, NULL);
    CLEANUP(wan_link_close) struct wan_link line = WAN_LINK_NONE;
    struct error err = {0};
    assert_int_equal(dial((char *[]){web.address, port.address}, 2, 0, &line, &err), 0);
    assert_string_equal(err.text, "");
}

static void test_a_message_that_is_too_long_is_not_read(void **state)
{
    CLEANUP(wan_link_close) struct wan_link line = standby_fork_line();
    CLEANUP(wan_link_free) Drover__StandbyPiece *piece = NULL;
    if (line.pid == 0) {
        _exit(write(line.fd, "\xff\xff\xff\xff", 4) < 0);
    }
    assert_int_equal(wan_link_read(line.fd, &drover__standby_piece__descriptor, EXTENTS_PIECE_BYTES, &piece),
                     DROVER_ELIMIT);
}

/* UDP holds data that is sent with MSG_MORE until more comes, as kTLS does; plain TCP sends it after 200 ms. */
static void test_an_empty_message_is_not_held_back(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    uint8_t head[8];
    CLEANUP(cleanup_fd) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(wan_link_send_bytes(fd, "", 0), 0);
    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 60000), 1);
    assert_int_equal(read(fd, head, sizeof(head)), 4);
}

/* The number of the first thing that it can do. */
static int try_sandbox(void)
{
    if (fcntl(SANDBOX_FD_FIRST + SANDBOX_FDS, F_GETFD) >= 0 || sandbox_shut() != 0) {
        return 1;
    }
    return open("/dev/null", O_RDONLY | O_CLOEXEC) >= 0 || errno != EPERM ? 2
           : socket(AF_UNIX, SOCK_STREAM, 0) >= 0                         ? 3
           : ftruncate(SANDBOX_FD_FIRST, 0) == 0                          ? 4
           : write(STDERR_FILENO, "\n", 1) >= 0                           ? 5
                                                                          : 0;
}

static void test_a_sandbox_has_its_descriptors_and_nothing_else(void **state)
{
    CLEANUP(cleanup_fd) int fd = standby_disk(0, 1).fd;
    int status = -1;
    pid_t pid = sandbox_start("try", (const int[]){fd, fd, fd});
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_disk_goes_through_tunnels_into_a_sandbox),
        cmocka_unit_test(test_a_line_keeps_to_its_rate),
        cmocka_unit_test(test_the_last_message_arrives_before_the_end),
        cmocka_unit_test(test_a_wrong_key_is_told_from_a_wrong_port),
        cmocka_unit_test(test_a_port_that_says_nothing_may_be_the_right_one),
        cmocka_unit_test(test_the_next_address_is_tried_and_no_error_stays),
        cmocka_unit_test(test_a_message_that_is_too_long_is_not_read),
        cmocka_unit_test(test_an_empty_message_is_not_held_back),
        cmocka_unit_test(test_a_sandbox_has_its_descriptors_and_nothing_else),
    };
    standby_be_sandbox(argc, argv);
    if (argc == 2 && strcmp(argv[1], "try") == 0) {
        _exit(try_sandbox());
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
