/* SPDX-License-Identifier: Apache-2.0 */
/* The test plays the VMM, on a real socket. */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "node-agent/vmms/cache_hold.h"
#include "node-agent/vmms/vmm_folder.h"
#include "proto/control.pb-c.h"
#include "proto/frame.h"

#define VM_ID       7u
#define EPOCH       3u
#define FRAME_BYTES 256u

struct world {
    uv_loop_t loop;
    char directory[32];
    struct sockaddr_un address;
    int listener, link;
    Drover__VmStatus status;
    struct cache_hold *hold;
    unsigned reports;
    const char *problem;
    uint64_t until_ms;
};

static int setup(void **state)
{
    struct world *world = *state = malloc(sizeof(*world));
    assert_non_null(world);
    *world = (struct world){.directory = "/tmp/drover-hold-XXXXXX",
                            .address.sun_family = AF_UNIX,
                            .listener = -1,
                            .link = -1,
                            .status = DROVER__VM_STATUS__INIT,
                            .until_ms = clock_now_ms() + CACHE_HOLD_LIMIT_MS};
    world->status.has_write_caches = true;
    char *path = world->address.sun_path;
    assert_non_null(mkdtemp(world->directory));
    assert_int_equal(
        vmm_folder_path(world->directory, VM_ID, EPOCH, "control.sock", path, sizeof(world->address.sun_path)), 0);
    for (char *slash = path + strlen(world->directory); (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
        *slash = '\0';
        assert_int_equal(mkdir(path, 0700), 0);
    }
    return uv_loop_init(&world->loop);
}

static int teardown(void **state)
{
    CLEANUP(cleanup_free) struct world *world = *state;
    cache_hold_end(world->hold);
    cleanup_fd(&world->listener);
    cleanup_fd(&world->link);
    for (char *path = world->address.sun_path; strlen(path) >= strlen(world->directory); *strrchr(path, '/') = '\0') {
        assert_int_equal(remove(path), 0);
    }
    return uv_run(&world->loop, UV_RUN_DEFAULT) | uv_loop_close(&world->loop);
}

static void on_drained(void *owner, const char *problem)
{
    struct world *world = owner;
    world->reports++;
    world->problem = problem;
    if (problem != NULL) {
        cache_hold_end(TAKE(world->hold));
    }
}

static struct world *begin(void **state, uint32_t limit_ms)
{
    struct world *world = *state;
    const struct cache_hold_config config = {&world->loop, world->directory, VM_ID, EPOCH, limit_ms, on_drained, world};
    assert_int_equal(cache_hold_begin(&config, &world->hold), 0);
    return world;
}

static void turn(struct world *world)
{
    assert_true(clock_now_ms() < world->until_ms);
    (void)uv_run(&world->loop, UV_RUN_ONCE);
}

static void start_vmm(struct world *world)
{
    world->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(world->listener, (struct sockaddr *)&world->address, sizeof(world->address)), 0);
    assert_int_equal(listen(world->listener, 1), 0);
}

static void await_request(struct world *world)
{
    uint8_t data[FRAME_BYTES];
    ssize_t size;
    while (world->link < 0 && (world->link = accept(world->listener, NULL, NULL)) < 0) {
        turn(world);
    }
    while ((size = recv(world->link, data, sizeof(data), MSG_DONTWAIT)) <= 0) {
        turn(world);
    }
    Drover__ControlMessage *message =
        drover__control_message__unpack(NULL, (size_t)size - FRAME_HEADER_SIZE, data + FRAME_HEADER_SIZE);
    assert_int_equal(message->request->order_case, DROVER__CONTROL_REQUEST__ORDER_WRITE_THROUGH);
    assert_int_equal(message->request->epoch, EPOCH);
    drover__control_message__free_unpacked(message, NULL);
}

static void answer(struct world *world, int error, uint64_t cached_bytes)
{
    CLEANUP(buffer_done) struct buffer frame = {0};
    Drover__ControlReply reply = DROVER__CONTROL_REPLY__INIT;
    Drover__ControlMessage message = DROVER__CONTROL_MESSAGE__INIT;
    uint8_t data[FRAME_BYTES];
    await_request(world);
    world->status.cached_bytes = cached_bytes;
    reply.error = error;
    reply.status = &world->status;
    message.what_case = DROVER__CONTROL_MESSAGE__WHAT_REPLY;
    message.reply = &reply;
    assert_int_equal(
        frame_encode(&frame, FRAME_KIND_CONTROL, data, drover__control_message__pack(&message, data), FRAME_BYTES), 0);
    assert_int_equal(write(world->link, frame.data, frame.size), frame.size);
    turn(world);
}

static void assert_report(struct world *world, const char *problem)
{
    while (world->reports == 0) {
        turn(world);
    }
    assert_int_equal(world->reports, 1);
    assert_true(problem == NULL ? world->problem == NULL && cache_hold_is_intact(world->hold)
                                : world->problem != NULL && strstr(world->problem, problem) != NULL);
}

static bool is_released(const struct world *world)
{
    char byte;
    return recv(world->link, &byte, 1, MSG_DONTWAIT) == 0;
}

static void test_it_waits_for_empty_caches_and_holds_until_its_end(void **state)
{
    struct world *world = begin(state, CACHE_HOLD_LIMIT_MS);
    start_vmm(world);
    answer(world, DROVER_EWRONGSTATE, 0);
    answer(world, 0, 4096);
    assert_int_equal(close(take_fd(&world->link)), 0);
    answer(world, 0, 4096);
    assert_int_equal(world->reports, 0);
    answer(world, 0, 0);
    assert_report(world, NULL);
    assert_false(is_released(world));
    cache_hold_end(TAKE(world->hold));
    assert_true(is_released(world));
}

static void test_a_process_without_caches_may_refuse(void **state)
{
    struct world *world = begin(state, CACHE_HOLD_LIMIT_MS);
    world->status.has_write_caches = false;
    start_vmm(world);
    answer(world, DROVER_EBADINPUT, 0);
    assert_report(world, NULL);
}

static void test_a_frozen_vm_fails_only_with_cached_writes(void **state)
{
    struct world *world = begin(state, CACHE_HOLD_LIMIT_MS);
    world->status.run_state = DROVER__VM_RUN_STATE__VM_RUN_FROZEN;
    start_vmm(world);
    answer(world, 0, 4096);
    assert_report(world, "frozen");
    assert_int_equal(close(take_fd(&world->link)), 0);
    world->reports = 0;
    answer(begin(state, CACHE_HOLD_LIMIT_MS), 0, 0);
    assert_report(world, NULL);
}

static void test_a_silent_vmm_times_out(void **state)
{
    struct world *world = begin(state, 30);
    start_vmm(world);
    assert_report(world, "does not respond");
}

static void test_a_vmm_that_starts_late_must_not_have_cached(void **state)
{
    struct world *world = begin(state, CACHE_HOLD_LIMIT_MS);
    assert_report(world, NULL);
    start_vmm(world);
    answer(world, 0, 4096);
    assert_false(cache_hold_is_intact(world->hold));
}

static void test_a_lost_connection_breaks_it_while_the_vmm_runs(void **state)
{
    struct world *world = begin(state, CACHE_HOLD_LIMIT_MS);
    start_vmm(world);
    answer(world, 0, 0);
    assert_int_equal(close(take_fd(&world->link)), 0);
    answer(world, 0, 0);
    assert_false(cache_hold_is_intact(world->hold));
}

static void test_the_end_of_the_vmm_does_not_break_it(void **state)
{
    struct world *world = begin(state, CACHE_HOLD_LIMIT_MS);
    start_vmm(world);
    answer(world, 0, 0);
    assert_int_equal(close(take_fd(&world->listener)), 0);
    assert_int_equal(close(take_fd(&world->link)), 0);
    turn(world);
    turn(world);
    assert_report(world, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_it_waits_for_empty_caches_and_holds_until_its_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_process_without_caches_may_refuse, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_frozen_vm_fails_only_with_cached_writes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_silent_vmm_times_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_vmm_that_starts_late_must_not_have_cached, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_lost_connection_breaks_it_while_the_vmm_runs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_end_of_the_vmm_does_not_break_it, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
