/* SPDX-License-Identifier: Apache-2.0 */
/* Frame forwarding in whole migrations of a fake guest, whose NIC yields numbered frames. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "migration/network.h"
#include "migration/source_internal.h"
#include "migration/target.h"
#include "tests/unit/migration/fake_guest.h"
#include "tests/unit/migration/fault_transport.h"
#include "tests/unit/support/unit.h"

struct fixture {
    struct migration_network network; /* first; of both guests */
    struct fault_plan plan;
    struct migration_times times;
    struct fake_guest from, to;
    struct migration_source *source;
    struct migration_target *target;
    struct migration_status left, arrived;
    enum migration_postcopy postcopy;
    uint16_t version;   /* the source behaves as if the target had accepted this one; 0: the newest */
    uint64_t bandwidth; /* from the handover on */
    uint8_t frame[MIGRATION_FRAME_BYTES_MAX];
    size_t frame_size;
    uint32_t backlog, overflow, duplicates;
    _Atomic(enum migration_taken) trickle; /* after the backlog, each poll finds one such frame */
    bool has_trickled;
    atomic_uint taken, given;
    atomic_bool is_wrong, has_ended;
};

static struct fixture *fixture_of(struct migration_network *network)
{
    return (struct fixture *)network;
}

static bool prepare(struct migration_network *network)
{
    migration_source_limit(fixture_of(network)->source, fixture_of(network)->bandwidth);
    return true;
}

static enum migration_taken take(struct migration_network *network, struct migration_frame *ret_frame)
{
    struct fixture *f = fixture_of(network);
    uint32_t number = f->taken;
    enum migration_taken taken = MIGRATION_TAKEN_DIRECT;
    if (f->to.announced != 1) {
        f->is_wrong = true;
    }
    if (number == 0 && f->plan.mode != FAULT_NONE) {
        f->plan.countdown = 1;
    }
    if (number >= f->backlog) {
        f->has_trickled = !f->has_trickled;
        taken = f->has_trickled ? f->trickle : MIGRATION_TAKEN_NOTHING;
    }
    memcpy(f->frame + f->frame_size - sizeof(number), &number, sizeof(number));
    *ret_frame = (struct migration_frame){.nic = 7, .queue = number % 4, .data = f->frame, .size = f->frame_size};
    f->taken += taken == MIGRATION_TAKEN_DIRECT || taken == MIGRATION_TAKEN_FLOODED;
    return taken;
}

static uint64_t overflow(struct migration_network *network)
{
    return fixture_of(network)->overflow;
}

static int give(struct migration_network *network, const struct migration_frame *frame)
{
    struct fixture *f = fixture_of(network);
    uint32_t number = f->given++;
    if (frame->nic != 7 || frame->queue != number % 4 || frame->size != f->frame_size ||
        memcmp(frame->data + frame->size - sizeof(number), &number, sizeof(number)) != 0) {
        f->is_wrong = true;
    }
    return number < f->duplicates ? -EALREADY : 0;
}

/* A backlog of large frames exceeds the byte limit. */
static void caught_up(struct migration_network *network)
{
    if (fixture_of(network)->frame_size < 2000 && fixture_of(network)->given < fixture_of(network)->backlog) {
        fixture_of(network)->is_wrong = true;
    }
}

static void end(struct migration_network *network)
{
    fixture_of(network)->has_ended = true;
}

static void ignore(struct migration_network *network)
{
}

static void source_changed(void *owner)
{
    struct fixture *f = owner;
    if (f->version != 0) {
        f->source->version = f->version;
    }
}

static int setup(void **state)
{
    static const struct migration_network_ops ops = {prepare, take,      overflow, ignore, ignore,
                                                     give,    caught_up, overflow, end};
    static const struct fake_guest_config guest = {
        .page_count = 1536, .used_pages = 700, .hot_pages = 256, .pages_per_second = 4000};
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    f->network.ops = &ops;
    f->times = migration_times_from(MIGRATION_PATIENCE_MS_MAX);
    f->times.forward_ms = 10 * UNIT_WAIT_MS;
    f->postcopy = MIGRATION_POSTCOPY_NEVER;
    f->frame_size = 1500;
    f->backlog = 500;
    f->plan.countdown = INT32_MAX;
    fake_guest_init(&f->from, &guest, true);
    fake_guest_init(&f->to, &guest, false);
    f->from.writes_until_stopped = true;
    f->from.guest.network = f->to.guest.network = &f->network;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    CLEANUP(cleanup_free) struct fixture *f = *state;
    migration_target_free(f->target);
    migration_source_free(f->source);
    fake_guest_done(&f->from);
    fake_guest_done(&f->to);
    return f->is_wrong ? -1 : 0;
}

static void begin(struct fixture *f)
{
    char uri[TRANSPORT_URI_SIZE];
    const struct transport_ops *transport = fault_transport(&f->plan);
    const struct migration_target_config target = {
        .guest = &f->to.guest, .uri = "tcp:127.0.0.1:0", .times = f->times, .transport = transport};
    const struct migration_source_config source = {.guest = &f->from.guest,
                                                   .uri = uri,
                                                   .times = f->times,
                                                   .transport = transport,
                                                   .max_downtime_ms = 5000,
                                                   .postcopy = f->postcopy,
                                                   .changed = source_changed,
                                                   .owner = f};
    assert_int_equal(migration_target_create(&target, &f->target, NULL), 0);
    migration_target_uri(f->target, uri);
    assert_int_equal(migration_source_create(&source, &f->source, NULL), 0);
    assert_int_equal(migration_target_start(f->target), 0);
    assert_int_equal(migration_source_start(f->source), 0);
}

static bool both_are(struct fixture *f, enum migration_state state, bool is_ongoing)
{
    bool has_ended = f->has_ended;
    migration_source_status(f->source, &f->left);
    migration_target_status(f->target, &f->arrived);
    return f->left.state == state && f->arrived.state == state && has_ended != is_ongoing &&
           f->left.figures.frames.is_ongoing == is_ongoing && f->arrived.figures.frames.is_ongoing == is_ongoing;
}

static void await(struct fixture *f, enum migration_state state)
{
    assert_soon(both_are(f, state, false), (void)usleep(1000));
    assert_false(f->is_wrong);
}

static void assert_counts(const struct fixture *f, uint64_t forwarded, uint64_t dropped)
{
    assert_true(f->left.figures.frames.is_known && f->arrived.figures.frames.is_known);
    assert_int_equal(f->left.figures.frames.forwarded, forwarded);
    assert_int_equal(f->arrived.figures.frames.forwarded, forwarded);
    assert_int_equal(f->left.figures.frames.dropped, dropped);
    assert_int_equal(f->arrived.figures.frames.dropped, dropped);
}

static void test_frames_arrive_in_order_and_both_sides_count_alike(void **state)
{
    struct fixture *f = *state;
    f->overflow = 3;
    f->duplicates = 20;
    f->trickle = MIGRATION_TAKEN_ECHO;
    begin(f);
    await(f, MIGRATION_STATE_DONE);
    assert_counts(f, 480, 3 + 3); /* both hosts overflow */
}

static void test_frames_beyond_the_byte_limit_are_counted(void **state)
{
    struct fixture *f = *state;
    f->frame_size = 65536 - MIGRATION_FRAME_OVERHEAD_BYTES;
    f->backlog = 600;
    begin(f);
    await(f, MIGRATION_STATE_DONE);
    assert_counts(f, 512, 88);
}

static void test_migration_is_done_while_frames_still_arrive(void **state)
{
    struct fixture *f = *state;
    f->frame_size = 60;
    f->trickle = MIGRATION_TAKEN_DIRECT;
    f->backlog = 0;
    begin(f);
    assert_soon(both_are(f, MIGRATION_STATE_DONE, true) && f->given > 2 * f->times.forward_quiet_ms,
                (void)usleep(1000));
    f->trickle = MIGRATION_TAKEN_FLOODED; /* these do not keep it going */
    await(f, MIGRATION_STATE_DONE);
    assert_counts(f, f->taken, 0);
}

static void test_forwarding_outlasts_a_short_postcopy(void **state)
{
    fixture_of(*state)->postcopy = MIGRATION_POSTCOPY_NOW;
    test_migration_is_done_while_frames_still_arrive(state);
}

static void test_forwarding_ends_during_a_long_postcopy(void **state)
{
    struct fixture *f = *state;
    f->postcopy = MIGRATION_POSTCOPY_NOW;
    f->bandwidth = 20000;
    begin(f);
    await(f, MIGRATION_STATE_POSTCOPY);
    assert_counts(f, 500, 0);
}

static void test_quit_waits_for_the_time_limit_if_switches_never_learn(void **state)
{
    struct fixture *f = *state;
    f->times.forward_ms = 300;
    f->frame_size = 60;
    f->trickle = MIGRATION_TAKEN_DIRECT;
    uint64_t began_ms = clock_now_ms();
    begin(f);
    assert_soon(f->taken > 0, (void)usleep(1000));
    migration_source_free(TAKE(f->source));
    assert_true(clock_now_ms() >= began_ms + 300);
    assert_soon(f->has_ended, (void)usleep(1000));
    assert_int_equal(f->given, f->taken);
}

static void test_failed_handover_leaves_the_frames_at_the_source(void **state)
{
    struct fixture *f = *state;
    f->from.may_hand_over_error = DROVER_ENOLEASE;
    begin(f);
    await(f, MIGRATION_STATE_FAILED);
    assert_int_equal(f->taken, 0);
    assert_false(f->left.figures.frames.is_known);
}

static void test_broken_link_ends_only_the_forwarding(void **state)
{
    struct fixture *f = *state;
    f->plan.mode = FAULT_CUT_HALF;
    f->plan.on_send = true;
    begin(f);
    await(f, MIGRATION_STATE_DONE);
    assert_true(f->plan.fired && fake_guest_runs(&f->to));
    assert_true(f->left.figures.frames.dropped > 0);
    assert_int_equal(f->left.figures.frames.forwarded + f->left.figures.frames.dropped, 500);
    assert_false(f->arrived.figures.frames.is_known);
}

static void test_postcopy_resumes_after_a_break_in_a_forwarded_frame(void **state)
{
    fixture_of(*state)->postcopy = MIGRATION_POSTCOPY_NOW;
    fixture_of(*state)->times.keepalive_ms = 20; /* the pause before reconnecting */
    test_broken_link_ends_only_the_forwarding(state);
    assert_int_equal(fake_guest_wrong_pages(&fixture_of(*state)->to), 0);
}

static void test_released_target_gets_no_frames(void **state)
{
    struct fixture *f = *state;
    f->version = WIRE_VERSION_STREAMS;
    begin(f);
    await(f, MIGRATION_STATE_DONE);
    assert_int_equal(f->taken, 0);
    assert_false(f->left.figures.frames.is_known);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_frames_arrive_in_order_and_both_sides_count_alike, setup, teardown),
        cmocka_unit_test_setup_teardown(test_frames_beyond_the_byte_limit_are_counted, setup, teardown),
        cmocka_unit_test_setup_teardown(test_migration_is_done_while_frames_still_arrive, setup, teardown),
        cmocka_unit_test_setup_teardown(test_forwarding_outlasts_a_short_postcopy, setup, teardown),
        cmocka_unit_test_setup_teardown(test_forwarding_ends_during_a_long_postcopy, setup, teardown),
        cmocka_unit_test_setup_teardown(test_quit_waits_for_the_time_limit_if_switches_never_learn, setup, teardown),
        cmocka_unit_test_setup_teardown(test_failed_handover_leaves_the_frames_at_the_source, setup, teardown),
        cmocka_unit_test_setup_teardown(test_broken_link_ends_only_the_forwarding, setup, teardown),
        cmocka_unit_test_setup_teardown(test_postcopy_resumes_after_a_break_in_a_forwarded_frame, setup, teardown),
        cmocka_unit_test_setup_teardown(test_released_target_gets_no_frames, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
