/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The netlink messages to and from DRBD. The test takes the kernel's place behind libmnl's socket calls, so nothing is
 * sent. drbd_requests.txt holds the bytes of each request.
 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <stdio.h>
#include <string.h>

#include "base/netlink.h"
#include "storage/drbd/drbd_control.h"

#define FAMILY       29
#define EVENTS_GROUP 7
#define NO_ERROR     101
#define MANDATORY    0x4000 /* DRBD's flag in attribute types */
#define MEMORY_PAGES (1L << 20)

/* The wrappers have no argument that could carry this. */
static struct kernel {
    char sent[16384]; /* a line of hexadecimal digits for each request */
    struct netlink_request replies[8];
    int errors[8]; /* receiving fails with this errno instead */
    unsigned reply_count, next;
    uint32_t sequence;
} kernel;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's --wrap sets these names */
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *socket, const void *data, size_t size);
ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *socket, void *data, size_t size);
long __wrap_sysconf(int name);

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *socket, const void *data, size_t size)
{
    size_t used = strlen(kernel.sent);
    assert_true(used + 2 * size + 2 <= sizeof(kernel.sent));
    for (size_t i = 0; i < size; i++) {
        (void)snprintf(kernel.sent + used + 2 * i, 4, i + 1 < size ? "%02x" : "%02x\n", ((const uint8_t *)data)[i]);
    }
    kernel.sequence = ((const struct nlmsghdr *)data)->nlmsg_seq;
    return (ssize_t)size;
}

static struct netlink_request *add_reply(uint16_t type, uint32_t sequence, const void *header, size_t size)
{
    kernel.reply_count = kernel.next == kernel.reply_count ? kernel.next = 0 : kernel.reply_count;
    kernel.errors[kernel.reply_count] = 0;
    struct netlink_request *reply = &kernel.replies[kernel.reply_count++];
    netlink_request_init(reply, type, 0, header, size);
    reply->header.nlmsg_seq = sequence;
    return reply;
}

static struct netlink_request *add_result(uint32_t sequence, uint32_t minor, int32_t result)
{
    const uint32_t header[] = {0, minor, (uint32_t)result};
    return add_reply(FAMILY, sequence, header, sizeof(header));
}

static void add_receive_error(int error)
{
    (void)add_result(0, 0, 0);
    kernel.errors[kernel.reply_count - 1] = error;
}

/* Without a prepared reply, the last request succeeds. */
ssize_t __wrap_mnl_socket_recvfrom(const struct mnl_socket *socket, void *data, size_t size)
{
    if (kernel.next == kernel.reply_count) {
        (void)add_result(kernel.sequence, 0, NO_ERROR);
    }
    const struct netlink_request *reply = &kernel.replies[kernel.next];
    assert_true(reply->header.nlmsg_len <= size);
    memcpy(data, reply->bytes, reply->header.nlmsg_len);
    errno = kernel.errors[kernel.next++];
    return errno != 0 ? -1 : (ssize_t)reply->header.nlmsg_len;
}

long __wrap_sysconf(int name)
{
    assert_int_equal(name, _SC_PHYS_PAGES);
    return MEMORY_PAGES;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void add_group(struct netlink_request *reply, uint16_t number, uint32_t id, const char *name)
{
    struct nlattr *group = netlink_nest_start(reply, number);
    netlink_put_u32(reply, CTRL_ATTR_MCAST_GRP_ID, id);
    netlink_put_string(reply, CTRL_ATTR_MCAST_GRP_NAME, name);
    netlink_nest_end(reply, group);
}

static void open_control(struct drbd_control *control)
{
    memset(&kernel, 0, sizeof(kernel));
    struct netlink_request *reply = add_reply(GENL_ID_CTRL, 1, &(struct genlmsghdr){0}, sizeof(struct genlmsghdr));
    netlink_put_string(reply, CTRL_ATTR_FAMILY_NAME, "drbd");
    netlink_put(reply, CTRL_ATTR_FAMILY_ID, &(uint16_t){FAMILY}, sizeof(uint16_t));
    struct nlattr *groups = netlink_nest_start(reply, CTRL_ATTR_MCAST_GROUPS);
    add_group(reply, 1, EVENTS_GROUP, "events");
    add_group(reply, 2, EVENTS_GROUP + 1, "events2");
    netlink_nest_end(reply, groups);
    assert_int_equal(drbd_control_open(control), 0);
    assert_int_equal(control->family, FAMILY);
    assert_int_equal(control->events_group, EVENTS_GROUP);
}

struct found {
    struct drbd_device devices[4];
    unsigned count;
};

static bool on_device(void *owner, const struct drbd_device *device)
{
    struct found *found = owner;
    found->devices[found->count++] = *device;
    return found->count < 2;
}

static void send_link_requests(struct drbd_control *control, const char *own, const char *peer,
                               const struct drbd_link_settings *settings)
{
    struct drbd_device device = {0};
    assert_int_equal(drbd_address_read(own, 7801, &device.own), 0);
    assert_int_equal(drbd_address_read(peer, 7802, &device.peer), 0);
    assert_int_equal(drbd_connect(control, "drover-0123456789abcdef", &device.own, &device.peer, settings), 0);
    assert_int_equal(drbd_change_link(control, &device, settings), 0);
    assert_int_equal(drbd_disconnect(control, &device, settings->discard), 0);
}

static void send_disk_requests(struct drbd_control *control, bool flag)
{
    const char *resource = flag ? "drover-0123456789abcdef" : "r0";
    const struct drbd_disk_settings settings = {.pace = {flag ? 5120 : 0, 0, 1024}, .chunk_bytes = 65536};
    assert_int_equal(drbd_make(control, resource, 1003), 0);
    assert_int_equal(drbd_attach(control, resource, 1003, "/dev/drover/data", "/dev/drover/meta1", &settings), 0);
    assert_int_equal(drbd_set_pace(control, 1003, &(struct resync_pace){204800, flag ? 10240 : 0, 8192}), 0);
    assert_int_equal(drbd_primary(control, 1003, flag), 0);
    assert_int_equal(drbd_new_generation(control, 1003, flag), 0);
    assert_int_equal(drbd_compare(control, 1003, UINT64_C(3) << 40, flag ? UINT64_C(8) << 40 : 0), 0);
    assert_int_equal(drbd_detach(control, 1003, flag), 0);
    assert_int_equal(drbd_remove(control, resource), 0);
}

static void assert_sent_as_recorded(void)
{
    static char recorded[sizeof(kernel.sent)];
    char path[4096];
    const char *sources = getenv("srcdir");
    (void)snprintf(path, sizeof(path), "%s/tests/unit/storage/drbd_requests.txt", sources != NULL ? sources : ".");
    FILE *file = fopen(path, "re");
    assert_non_null(file);
    recorded[fread(recorded, 1, sizeof(recorded) - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
    assert_string_equal(kernel.sent, recorded);
}

static void test_every_request_keeps_its_bytes(void **state)
{
    struct drbd_control control;
    struct found found = {0};
    open_control(&control);
    send_disk_requests(&control, false);
    send_disk_requests(&control, true);
    send_link_requests(&control, "192.0.2.1", "192.0.2.2", &(struct drbd_link_settings){0});
    send_link_requests(&control, "192.0.2.1", "192.0.2.2",
                       &(struct drbd_link_settings){.secret = "secret", .two_writers = true});
    send_link_requests(
        &control, "2001:db8::1", "2001:db8::2",
        &(struct drbd_link_settings){
            .secret = "secret", .pair_index = 4711, .discard = true, .patient = true, .checksums = true});
    assert_int_equal(drbd_secondary(&control, 1003), 0);
    assert_int_equal(drbd_resume(&control, 1003), 0);
    assert_int_equal(drbd_outdate(&control, 1003), 0);
    assert_int_equal(drbd_grow(&control, 1003, false), 0);
    (void)add_reply(NLMSG_DONE, 0, &(int){0}, sizeof(int));
    assert_int_equal(drbd_devices(&control, on_device, &found), 0);
    drbd_control_close(&control);
    assert_sent_as_recorded();
}

static void test_results_and_errors_are_passed_on(void **state)
{
    struct drbd_control control;
    open_control(&control);
    (void)add_result(control.sequence + 1, 0, 124);
    assert_int_equal(drbd_resume(&control, 1), DRBD_HAS_DISK);
    (void)add_result(control.sequence + 1, 0, -12);
    assert_int_equal(drbd_resume(&control, 1), DRBD_HELD_OPEN);
    (void)add_reply(NLMSG_ERROR, control.sequence + 1, &(struct nlmsgerr){.error = -EPERM}, sizeof(struct nlmsgerr));
    assert_int_equal(drbd_resume(&control, 1), -EPERM);
    (void)add_reply(FAMILY, control.sequence + 1, &(int){0}, sizeof(int));
    assert_int_equal(drbd_resume(&control, 1), -EPROTO);
    add_receive_error(ENOBUFS);
    assert_int_equal(drbd_resume(&control, 1), -ENOBUFS);
    /* A signal and the reply to an earlier request are skipped. */
    add_receive_error(EINTR);
    (void)add_result(control.sequence, 0, NO_ERROR);
    (void)add_result(control.sequence + 1, 0, 127);
    assert_int_equal(drbd_resume(&control, 1), DRBD_UNKNOWN_MINOR);
    drbd_control_close(&control);

    (void)add_reply(NLMSG_ERROR, 1, &(struct nlmsgerr){.error = -ENOENT}, sizeof(struct nlmsgerr));
    assert_int_equal(drbd_control_open(&control), -ENOENT);
}

static void test_an_oversized_request_is_not_sent(void **state)
{
    struct drbd_control control;
    const struct drbd_address address = {.size = 16};
    char text[NETLINK_REQUEST_SIZE + 1] = "";
    memset(text, 'x', NETLINK_REQUEST_SIZE);
    open_control(&control);
    kernel.sent[0] = '\0';
    assert_int_equal(drbd_remove(&control, text), -EMSGSIZE);
    text[64] = '\0';
    assert_int_equal(drbd_connect(&control, "r0", &address, &address, &(struct drbd_link_settings){.secret = text}),
                     -EMSGSIZE);
    assert_string_equal(kernel.sent, "");
    drbd_control_close(&control);
}

/* The numbers are those of linux/drbd_genl.h. */
static struct netlink_request *add_device(uint32_t minor, const char *resource, const struct drbd_address *peer)
{
    const uint64_t generations[] = {11, minor % 2, 0, 0};
    struct netlink_request *reply = add_result(2, minor, NO_ERROR);
    struct nlattr *part = netlink_nest_start(reply, 2);
    netlink_put_string(reply, MANDATORY | 2, resource);
    netlink_put(reply, MANDATORY | 4, peer->bytes, peer->size);
    netlink_nest_end(reply, part);
    part = netlink_nest_start(reply, 5);
    netlink_put_string(reply, MANDATORY | 1, "secret-4711");
    netlink_put_u32(reply, MANDATORY | 13, minor == 10 ? 10 : 11 * (1 + minor % 2));
    netlink_put_u32(reply, MANDATORY | 14, minor == 12 ? 2048 : 4096);
    netlink_put_u8(reply, MANDATORY | 24, minor % 2);
    netlink_nest_end(reply, part);
    part = netlink_nest_start(reply, 8);
    netlink_put(reply, MANDATORY | 7, generations, sizeof(generations));
    netlink_nest_end(reply, part);
    return reply;
}

static void test_devices_are_read_from_a_dump(void **state)
{
    struct drbd_control control;
    struct drbd_address peer;
    struct found found = {0};
    open_control(&control);
    assert_int_equal(drbd_address_read("192.0.2.2", 7802, &peer), 0);
    (void)add_device(UINT32_MAX, "no-device", &peer);
    (void)add_device(1, "first", &peer);
    (void)add_device(2, "second", &peer);
    (void)add_device(3, "not-wanted", &peer);
    (void)add_reply(NLMSG_DONE, 2, &(int){0}, sizeof(int));
    assert_int_equal(drbd_devices(&control, on_device, &found), 0);
    assert_int_equal(kernel.next, kernel.reply_count); /* the dump is read to its end */
    assert_int_equal(found.count, 2);
    for (unsigned i = 0; i < found.count; i++) {
        const struct drbd_device *device = &found.devices[i];
        assert_int_equal(device->minor, i + 1);
        assert_string_equal(device->resource, i == 0 ? "first" : "second");
        assert_int_equal(device->pair_index, 4711);
        assert_int_equal(device->own.size, 0);
        assert_memory_equal(&device->peer, &peer, sizeof(peer));
        assert_int_equal(device->patient + device->two_writers + device->written_alone, i == 0 ? 3 : 0);
        assert_false(device->old_options);
    }
    drbd_control_close(&control);
}

/* Release 1c5d3d25 gave a resync the ko-count 10. Release 0.2.0 has too few buffers for a write cache. */
static void test_the_options_of_an_older_release_are_recognised(void **state)
{
    struct drbd_control control;
    struct found found = {0};
    open_control(&control);
    (void)add_device(10, "old", &(struct drbd_address){0});
    (void)add_device(12, "small", &(struct drbd_address){0});
    (void)add_reply(NLMSG_DONE, 2, &(int){0}, sizeof(int));
    assert_int_equal(drbd_devices(&control, on_device, &found), 0);
    assert_true(found.devices[0].old_options);
    assert_true(found.devices[1].old_options);
    drbd_control_close(&control);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_request_keeps_its_bytes),
        cmocka_unit_test(test_results_and_errors_are_passed_on),
        cmocka_unit_test(test_an_oversized_request_is_not_sent),
        cmocka_unit_test(test_devices_are_read_from_a_dump),
        cmocka_unit_test(test_the_options_of_an_older_release_are_recognised),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
