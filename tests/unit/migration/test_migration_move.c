/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whole moves of a fake guest over TCP on the loopback: without faults under load, and
 * with one fault at each message of the protocol, on either side. After each the guest
 * must run, unharmed, on exactly one side.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/read_guard.h"
#include "migration/failure.h"
#include "migration/plan/tail.h"
#include "migration/source_internal.h"
#include "migration/target.h"
#include "migration/wire/compress.h"
#include "tests/unit/migration/fake_guest.h"
#include "tests/unit/migration/fault_transport.h"
#include "tests/unit/support/unit.h"

#define PATIENCE_MS       10000u
#define FAULT_PATIENCE_MS 40u /* a fault is noticed after this time */
#define FAULTS_MAX        200

struct move {
    struct fault_plan plan;
    unsigned streams; /* 0: one */
    struct fake_guest from, to;
    struct migration_source *source;
    struct migration_target *target;
    struct migration_status left, arrived; /* how it ended */
    uint32_t standing_idle_ms; /* the longest that the source allowed itself */
    uint64_t bandwidth;        /* 0: no limit */
    enum compress_mode compress;
};

static const struct fake_guest_config small = {.page_count = 1536,
                                               .used_pages = 700,
                                               .hot_pages = 64,
                                               .pages_per_second = 16000,
                                               .zeroes = true};

/* What a test wants to be wrong with them must be so before the move begins. */
static void guests_make(struct move *move, const struct fake_guest_config *config)
{
    fake_guest_init(&move->from, config, true);
    fake_guest_init(&move->to, config, false);
    /* All hot pages were written once more: some have become zero by now. */
    assert_soon(!config->zeroes ||
                    atomic_load(&move->from.writes) >= config->used_pages + config->hot_pages,
                (void)usleep(1000));
}

static void move_begin_with(struct move *move, const struct fake_guest_config *config,
                            uint32_t patience_ms, uint32_t max_downtime_ms,
                            uint32_t deadline_ms)
{
    struct migration_times times = migration_times_from(patience_ms);
    if (move->from.memory == NULL) {
        guests_make(move, config);
    }
    struct migration_target_config target = {.guest = &move->to.guest,
                                             .uri = "tcp:127.0.0.1:0",
                                             .vm_id = 7,
                                             .epoch = 2,
                                             .times = times,
                                             .transport = fault_transport(&move->plan)};
    struct error err = {0};
    char uri[TRANSPORT_URI_SIZE];
    assert_int_equal(migration_target_create(&target, &move->target, &err), 0);
    migration_target_uri(move->target, uri);
    assert_int_equal(migration_target_start(move->target), 0);
    struct migration_source_config source = {.guest = &move->from.guest,
                                             .uri = uri,
                                             .vm_id = 7,
                                             .epoch = 1,
                                             .max_downtime_ms = max_downtime_ms,
                                             .postcopy = MIGRATION_POSTCOPY_NEVER,
                                             .deadline_ms = deadline_ms,
                                             .times = times,
                                             .streams = move->streams,
                                             .compress = move->compress,
                                             .bandwidth_bytes_per_second = move->bandwidth,
                                             .transport = fault_transport(&move->plan)};
    assert_int_equal(migration_source_create(&source, &move->source, &err), 0);
    assert_int_equal(migration_source_start(move->source), 0);
}

/* Both sides have decided. A target to which nobody ever came still waits, as it should. */
static bool move_is_over(struct move *move)
{
    migration_source_status(move->source, &move->left);
    migration_target_status(move->target, &move->arrived);
    bool stays = move->left.state == MIGRATION_STATE_FAILED ||
                 move->left.state == MIGRATION_STATE_CANCELLED;
    return migration_state_final(move->left.state) &&
           (migration_state_final(move->arrived.state) ||
            (stays && move->arrived.state == MIGRATION_STATE_CONNECTING));
}

static void move_wait(struct move *move)
{
    uint64_t until_ms = clock_now_ms() + 2 * UNIT_WAIT_MS;
    while (!move_is_over(move)) {
        if (clock_now_ms() >= until_ms) {
            fail_msg("the source is %s in round %u, the target %s",
                     migration_state_name(move->left.state), move->left.round,
                     migration_state_name(move->arrived.state));
        }
        (void)usleep(1000);
    }
}

static void move_end(struct move *move)
{
    migration_source_free(move->source);
    migration_target_free(move->target);
    fake_guest_done(&move->from);
    fake_guest_done(&move->to);
}

/* The invariant of every move, whatever happened in it. */
static void assert_runs_unharmed_on_exactly_one_side(struct move *move)
{
    enum migration_state left = move->left.state;
    enum migration_state arrived = move->arrived.state;
    bool target_runs = arrived == MIGRATION_STATE_DONE;
    assert_int_equal(target_runs, fake_guest_runs(&move->to));
    assert_int_equal(target_runs, atomic_load(&move->to.started));
    if (left == MIGRATION_STATE_DONE) {
        assert_true(target_runs);
    }
    if (left == MIGRATION_STATE_FAILED || left == MIGRATION_STATE_CANCELLED) {
        assert_false(target_runs);
        assert_true(strlen(move->left.error.text) > 0);
    }
    if (left == MIGRATION_STATE_UNKNOWN) {
        assert_false(fake_guest_runs(&move->from));
        if (!target_runs) {
            assert_true(arrived == MIGRATION_STATE_FAILED ||
                        arrived == MIGRATION_STATE_CANCELLED);
            assert_int_equal(migration_source_reclaim(move->source, "never received the start command"),
                             0);
        }
    } else {
        assert_int_equal(migration_source_reclaim(move->source, "x"), DROVER_EWRONGSTATE);
    }
    assert_int_equal(fake_guest_runs(&move->from), !target_runs);
    assert_int_equal(atomic_load(&move->from.locked), !target_runs);
    struct fake_guest *runner = target_runs ? &move->to : &move->from;
    assert_true(atomic_load(&runner->run));
    assert_soon(runner->config.pages_per_second == 0 || atomic_load(&runner->writes) > 0,
                (void)usleep(1000));
    assert_int_equal(fake_guest_wrong_pages(runner), 0);
}

static void assert_says(const char *text, const char *wanted)
{
    if (strstr(text, wanted) == NULL) {
        fail_msg("'%s' does not say '%s'", text, wanted);
    }
}

/* ---- without faults ---------------------------------------------------------------- */

static void test_an_idle_guest_arrives_whole_and_zero_pages_are_not_sent(void **state)
{
    struct fake_guest_config config = {.page_count = 4096, .used_pages = 2048};
    struct move move = {0};
    move_begin_with(&move, &config, PATIENCE_MS, 0, 0);
    move_wait(&move);
    assert_int_equal(move.left.state, MIGRATION_STATE_DONE);
    assert_int_equal(move.arrived.state, MIGRATION_STATE_DONE);
    assert_runs_unharmed_on_exactly_one_side(&move);
    assert_int_equal(move.left.figures.pages_sent, 2048);
    assert_int_equal(move.left.bytes_total, (2048 + move.left.figures.pages_zero) * MIGRATION_PAGE_SIZE);
    assert_true(move.left.figures.bytes_sent <
                2048 * 4096 + (2 << 20) /* the probe */); /* the fake's state is 32 KiB */
    assert_true(move.left.figures.downtime_us > 0);
    assert_true(move.left.figures.total_us >= move.left.figures.downtime_us);
    assert_int_equal(move.arrived.figures.pages_sent, 2048);
    assert_int_equal(atomic_load(&move.to.announced), 1);
    move_end(&move);
}

static void test_no_write_is_lost_under_load(void **state)
{
    struct fake_guest_config config = {.page_count = 16384,
                                       .used_pages = 12288,
                                       .hot_pages = 512,
                                       .pages_per_second = 100000,
                                       .zeroes = true};
    for (unsigned i = 0; i < 4; i++) {
        struct move move = {.streams = 1u << i};
        move_begin_with(&move, &config, PATIENCE_MS, 1000, 0);
        move_wait(&move);
        if (move.left.state != MIGRATION_STATE_DONE) {
            fail_msg("%u streams: %s", move.streams, move.left.error.text);
        }
        assert_runs_unharmed_on_exactly_one_side(&move);
        assert_int_equal(move.left.streams, move.streams);
        assert_int_equal(move.arrived.streams, move.streams);
        assert_true(move.left.figures.rounds >= 2);
        assert_true(move.left.figures.pages_zero > 0);
        move_end(&move);
    }
}

static uint64_t two_busy_vcpus(struct migration_guest *guest, unsigned *ret_cpus)
{
    *ret_cpus = 2;
    return 2 * clock_now_ns();
}

static void test_the_control_stream_sends_the_tail_alone_beside_busy_vcpus(void **state)
{
    const uint64_t head_bytes = TAIL_BYTES / 8;
    const uint64_t pages = (head_bytes + TAIL_BYTES) / MIGRATION_PAGE_SIZE;
    const struct fake_guest_config config = {.page_count = 2 * pages, .used_pages = pages};
    struct move move = {.streams = 2, .compress = COMPRESS_NEVER};
    guests_make(&move, &config);
    struct migration_guest_ops ops = *move.from.guest.ops;
    ops.vcpu_time_ns = two_busy_vcpus;
    move.from.guest.ops = &ops;
    move_begin_with(&move, &config, PATIENCE_MS, 0, 0);
    move_wait(&move);
    assert_int_equal(move.left.state, MIGRATION_STATE_DONE);
    assert_runs_unharmed_on_exactly_one_side(&move);
    assert_int_equal(move.arrived.figures.pages_sent, pages);
    assert_in_range(atomic_load(&move.source->streams.data[0].out.bytes_sent), 1, 2 * head_bytes);
    move_end(&move);
}

/* Which of the two fails first is up to the machine: a busy one looks at the pause while
 * there still is time. */
static void assert_names_a_goal(const char *text)
{
    if (strstr(text, "--max-downtime") == NULL) {
        assert_says(text, "deadline");
    }
}

static void
test_a_guest_that_writes_too_fast_is_not_harmed_and_the_reason_is_given(void **state)
{
    struct fake_guest_config config = {.page_count = 8192,
                                       .used_pages = 6144,
                                       .hot_pages = 6144,
                                       .pages_per_second = 1000000};
    struct move move = {.bandwidth = 20000000}; /* 1.2 s for all of its memory */
    move_begin_with(&move, &config, PATIENCE_MS, 5, 600);
    move_wait(&move);
    assert_int_equal(move.left.state, MIGRATION_STATE_FAILED);
    assert_names_a_goal(move.left.error.text);
    assert_true(error_is(&move.arrived.error, MIGRATION_LIMITS_MISSED));
    /* In the source's words, as far as they fit. */
    assert_says(move.arrived.error.text, "the source aborted: ");
    char reason[80];
    (void)snprintf(reason, sizeof(reason), "%.79s", move.left.error.text);
    assert_says(move.arrived.error.text, reason);
    assert_runs_unharmed_on_exactly_one_side(&move);
    move_end(&move);
}

/* The probe is larger than this guest, and ignores the bandwidth limit. So does the round's first burst. */
static void test_the_link_probe_does_not_count_as_throughput(void **state)
{
    const struct fake_guest_config config = {.page_count = 8192, .used_pages = 4096};
    struct move move = {.bandwidth = 20000000, .compress = COMPRESS_NEVER};
    uint64_t highest = 0;
    move_begin_with(&move, &config, PATIENCE_MS, 5000, 0);
    while (!move_is_over(&move)) {
        if (move.left.figures.pages_sent >= 3072 && move.left.bytes_per_second > highest) {
            highest = move.left.bytes_per_second;
        }
        (void)usleep(1000);
    }
    assert_runs_unharmed_on_exactly_one_side(&move);
    move_end(&move);
    assert_in_range(highest, 0, 2 * move.bandwidth);
    assert_in_range(move.left.figures.bytes_per_second, 1, 2 * move.bandwidth);
}

/* `looks`: more than one are needed only where the first does not refuse the move. */
static void busy_at_first(unsigned looks, uint64_t drain_us, uint32_t max_downtime_ms)
{
    struct fake_guest_config config = small;
    struct move move = {0};
    config.bad_looks = looks;
    config.bad_drain_us = drain_us;
    move_begin_with(&move, &config, PATIENCE_MS, max_downtime_ms, 0);
    move_wait(&move);
    assert_string_equal(move.left.error.text, "");
    assert_int_equal(move.left.state, MIGRATION_STATE_DONE);
    assert_true(atomic_load(&move.from.rehearsals) > looks);
    assert_true(move.left.figures.predicted_downtime_us < drain_us);
    assert_runs_unharmed_on_exactly_one_side(&move);
    move_end(&move);
}

static void test_a_moment_in_which_the_host_was_busy_fails_no_move(void **state)
{
    busy_at_first(1, 5000000, 300);
    busy_at_first(2, 310000, 300);
}

static void standing_send_note(void *owner, enum fault_side side, uint32_t idle_ms)
{
    struct move *move = owner;
    if (side == FAULT_SOURCE && !atomic_load(&move->from.run) &&
        idle_ms > move->standing_idle_ms) {
        move->standing_idle_ms = idle_ms;
    }
}

/* The guest stands as long as its source waits for room on the link. */
static void
test_a_link_that_stalls_is_given_up_sooner_while_the_guest_stands(void **state)
{
    struct move move = {.plan = {.sends = standing_send_note, .owner = &move}};
    move_begin_with(&move, &small, PATIENCE_MS, 0, 0);
    move_wait(&move);
    assert_int_equal(move.left.state, MIGRATION_STATE_DONE);
    assert_in_range(move.standing_idle_ms, 1, migration_times_from(PATIENCE_MS).standing_ms);
    assert_runs_unharmed_on_exactly_one_side(&move);
    move_end(&move);
}

/* ---- refusals before the go -------------------------------------------------------- */

static void assert_fails_with(struct move *move, const char *text)
{
    move_wait(move);
    assert_int_equal(move->left.state, MIGRATION_STATE_FAILED);
    assert_says(move->left.error.text, text);
    assert_runs_unharmed_on_exactly_one_side(move);
}

static void test_a_host_that_is_too_busy_to_tell_is_no_faster_for_it(void **state)
{
    struct fake_guest_config config = small;
    struct move move = {0};
    config.bad_looks = 1;
    config.bad_drain_us = 5000000;
    config.stays_busy = true;
    move_begin_with(&move, &config, PATIENCE_MS, 300, 0);
    assert_fails_with(&move, "even when it is idle");
    move_end(&move);
}

static void
test_a_target_that_cannot_take_the_disk_says_so_and_the_source_goes_on(void **state)
{
    struct move move = {0};
    guests_make(&move, &small);
    move.to.claim_error = DROVER_EINUSE;
    move_begin_with(&move, &small, PATIENCE_MS, 0, 0);
    assert_fails_with(&move, "the disk is in use");
    assert_int_equal(atomic_load(&move.from.goes_on), 1);
    move_end(&move);
}

static void test_a_target_that_cannot_load_the_state_says_so(void **state)
{
    struct move move = {0};
    guests_make(&move, &small);
    move.to.load_error = DROVER_EMALFORMED;
    move_begin_with(&move, &small, PATIENCE_MS, 0, 0);
    assert_fails_with(&move, "the state does not fit");
    move_end(&move);
}

static void test_no_go_without_a_lease(void **state)
{
    struct move move = {0};
    guests_make(&move, &small);
    move.from.may_hand_over_error = DROVER_ENOLEASE;
    move_begin_with(&move, &small, PATIENCE_MS, 0, 0);
    assert_fails_with(&move, "no lease");
    assert_non_null(strstr(move.arrived.error.text, "no lease"));
    move_end(&move);
}

static void test_no_go_when_ready_comes_too_late(void **state)
{
    struct move move = {0};
    guests_make(&move, &small);
    move.to.claim_sleep_ms = 1200;
    move_begin_with(&move, &small, 400, 0, 0);
    assert_fails_with(&move, "waiting for the target to be ready");
    move_end(&move);
}

static void test_io_that_never_ends_fails_the_move_and_not_the_guest(void **state)
{
    struct move move = {0};
    guests_make(&move, &small);
    move.from.never_drains = true;
    move_begin_with(&move, &small, 400, 0, 0);
    assert_fails_with(&move, "did not complete within");
    move_end(&move);
}

static void test_the_target_waits_for_a_guest_that_still_loads_its_snapshot(void **state)
{
    struct move move = {.streams = 2};
    guests_make(&move, &small);
    move.from.loading_until_ms = clock_now_ms() + migration_times_from(0).idle_ms + MS_PER_S;
    move_begin_with(&move, &small, 0, 0, 0);
    move_wait(&move);
    assert_int_equal(move.left.state, MIGRATION_STATE_DONE);
    assert_runs_unharmed_on_exactly_one_side(&move);
    move_end(&move);
}

/* In the pause, this cache would fail the migration. */
static void test_a_write_cache_drains_before_the_pause(void **state)
{
    struct move move = {.streams = 2};
    guests_make(&move, &small);
    move.from.cache_ms = 2 * migration_times_from(0).drain_ms;
    move_begin_with(&move, &small, 0, 0, 0);
    move_wait(&move);
    assert_int_equal(move.left.state, MIGRATION_STATE_DONE);
    assert_runs_unharmed_on_exactly_one_side(&move);
    move_end(&move);
}

static void test_a_migration_is_cancelled_while_the_snapshot_loads(void **state)
{
    struct move move = {0};
    guests_make(&move, &small);
    move.from.loading_until_ms = UINT64_MAX;
    move_begin_with(&move, &small, PATIENCE_MS, 0, 0);
    assert_soon(!move_is_over(&move) && move.left.state == MIGRATION_STATE_PRECOPY, (void)usleep(1000));
    assert_int_equal(migration_source_cancel(move.source), 0);
    move_wait(&move);
    assert_int_equal(move.left.state, MIGRATION_STATE_CANCELLED);
    move_end(&move);
}

/* ---- a poisoned page --------------------------------------------------------------- */

/* A page behind the end of its file stands in: reading it raises SIGBUS, and sending it fails with EFAULT. */
struct poison {
    int fd;
    uint8_t content[MIGRATION_PAGE_SIZE];
    struct move *move;
};

static void on_bus_error(int number)
{
    read_guard_abort();
    abort();
}

static void poison_prepare(struct poison *poison, uint8_t *page)
{
    poison->fd = memfd_create("poison", MFD_CLOEXEC);
    memcpy(poison->content, page, MIGRATION_PAGE_SIZE);
    assert_int_equal(pwrite(poison->fd, page, MIGRATION_PAGE_SIZE, 0), MIGRATION_PAGE_SIZE);
    assert_ptr_equal(mmap(page, MIGRATION_PAGE_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, poison->fd, 0), page);
    assert_int_equal(sigaction(SIGBUS, &(struct sigaction){.sa_handler = on_bus_error, .sa_flags = SA_NODEFER}, NULL), 0);
}

/* After the engine has found that the page is not zero, and before the kernel reads it. */
static void poison_when_queued(void *owner, enum fault_side side, uint32_t idle_ms)
{
    struct poison *poison = owner;
    if (side == FAULT_SOURCE && atomic_load(&poison->move->source->pages.sent_count) > 0) {
        assert_int_equal(ftruncate(poison->fd, 0), 0);
    }
}

static void assert_poison_fails_only_the_move(unsigned streams, bool late)
{
    const struct fake_guest_config idle = {.page_count = 4096, .used_pages = 2048};
    struct move move = {.streams = streams, .compress = COMPRESS_NEVER};
    struct poison poison = {.move = &move};
    guests_make(&move, &idle);
    poison_prepare(&poison, move.from.memory + (size_t)(late ? 7 : 1500) * MIGRATION_PAGE_SIZE);
    if (late) {
        move.plan = (struct fault_plan){.sends = poison_when_queued, .owner = &poison};
    } else {
        assert_int_equal(ftruncate(poison.fd, 0), 0);
    }
    move_begin_with(&move, &idle, PATIENCE_MS, 0, 0);
    move_wait(&move);
    assert_int_equal(pwrite(poison.fd, poison.content, MIGRATION_PAGE_SIZE, 0), MIGRATION_PAGE_SIZE);
    assert_fails_with(&move, "memory is unreadable");
    assert_int_equal(move.left.error.code, -EHWPOISON);
    move_end(&move);
    assert_int_equal(close(poison.fd), 0);
}

static void test_a_poisoned_page_fails_the_move_and_not_the_guest(void **state)
{
    assert_poison_fails_only_the_move(1, false);
    assert_poison_fails_only_the_move(3, false);
    assert_poison_fails_only_the_move(1, true);
}

static void test_a_poisoned_page_is_not_compressed_and_leaves_no_lock_behind(void **state)
{
    struct compress_cache *cache = NULL;
    struct compress_coder *coder = NULL;
    struct poison poison;
    struct extent extent;
    size_t size = 0;
    uint8_t *page = mmap(NULL, MIGRATION_PAGE_SIZE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_int_equal(compress_cache_create(0, &cache), 0);
    assert_int_equal(compress_coder_create(cache, COMPRESS_ALWAYS, &coder), 0);
    extent_init(&extent, 0, 0);
    extent_add(&extent, EXTENT_RUN_DATA, 1);
    poison_prepare(&poison, page);
    assert_int_equal(ftruncate(poison.fd, 0), 0);
    assert_null(compress_extent(coder, &extent, page, &size));
    assert_non_null(compress_extent(coder, &extent, poison.content, &size));
    compress_coder_free(coder);
    compress_cache_free(cache);
    assert_int_equal(munmap(page, MIGRATION_PAGE_SIZE) | close(poison.fd), 0);
}

/* ---- one fault at each message ----------------------------------------------------- */

static void cancel_source(void *owner)
{
    (void)migration_source_cancel(((struct move *)owner)->source);
}

static void abandon_target(void *owner)
{
    (void)migration_target_abandon(((struct move *)owner)->target);
}

/* A fault at each place of one kind. */
struct faults {
    enum fault_side side;
    bool on_send;
    enum fault_mode mode;
    unsigned streams;
    unsigned ends[MIGRATION_STATE_UNKNOWN + 1];
};

/* False when the move was over, as it should, before the fault could happen. */
static bool one_fault(struct faults *faults, int countdown)
{
    static uint32_t patience_ms = FAULT_PATIENCE_MS;
    for (;;) {
        struct move move = {
            .plan = {.side = faults->side, .on_send = faults->on_send, .mode = faults->mode},
            .streams = faults->streams};
        atomic_store(&move.plan.countdown, countdown);
        move.plan.call = faults->side == FAULT_SOURCE ? cancel_source : abandon_target;
        move.plan.owner = &move;
        move_begin_with(&move, &small, patience_ms, 0, 0);
        move_wait(&move);
        assert_runs_unharmed_on_exactly_one_side(&move);
        bool fired = atomic_load(&move.plan.fired);
        enum migration_state end = move.left.state;
        move_end(&move);
        if (fired || end == MIGRATION_STATE_DONE) {
            faults->ends[end]++;
            patience_ms -= (patience_ms - FAULT_PATIENCE_MS) / 4;
            return fired;
        }
        patience_ms *= 2; /* too little on so busy a machine: it ended too early by itself */
    }
}

static void all_faults(enum fault_side side, bool on_send, unsigned streams)
{
    static const char *const names[] = {"none",      "cut before", "cut half",
                                        "cut after", "silence",    "cancel"};
    for (unsigned mode = FAULT_CUT_BEFORE; mode < FAULT_MODES; mode++) {
        struct faults faults = {
            .side = side, .on_send = on_send, .mode = (enum fault_mode)mode, .streams = streams};
        /* With several streams each place meets one of three neighbouring modes. */
        int step = streams > 1 ? 3 : 1;
        int place = (int)mode % step;
        int count = 0;
        for (; count < FAULTS_MAX && one_fault(&faults, place); place += step) {
            count++;
        }
        print_message("%u streams, %s %s, %s: %d places; done %u failed %u cancelled %u "
                      "unknown %u\n",
                      streams, side == FAULT_SOURCE ? "source" : "target",
                      on_send ? "send" : "recv", names[mode], count,
                      faults.ends[MIGRATION_STATE_DONE], faults.ends[MIGRATION_STATE_FAILED],
                      faults.ends[MIGRATION_STATE_CANCELLED],
                      faults.ends[MIGRATION_STATE_UNKNOWN]);
        /* A busy machine has few rounds, and so few messages. */
        assert_true(count * step >= 3 && count < FAULTS_MAX);
        assert_true(mode == FAULT_CALL || faults.ends[MIGRATION_STATE_FAILED] > 0);
    }
}

static void test_a_fault_at_each_send_of_the_source(void **state)
{
    all_faults(FAULT_SOURCE, true, 1);
}

static void test_a_fault_at_each_receive_of_the_source(void **state)
{
    all_faults(FAULT_SOURCE, false, 1);
}

static void test_a_fault_at_each_send_of_the_target(void **state)
{
    all_faults(FAULT_TARGET, true, 1);
}

static void test_a_fault_at_each_receive_of_the_target(void **state)
{
    all_faults(FAULT_TARGET, false, 1);
}

static void test_a_fault_at_each_send_of_the_source_of_three_streams(void **state)
{
    all_faults(FAULT_SOURCE, true, 3);
}

static void test_a_fault_at_each_receive_of_the_source_of_three_streams(void **state)
{
    all_faults(FAULT_SOURCE, false, 3);
}

static void test_a_fault_at_each_send_of_the_target_of_three_streams(void **state)
{
    all_faults(FAULT_TARGET, true, 3);
}

static void test_a_fault_at_each_receive_of_the_target_of_three_streams(void **state)
{
    all_faults(FAULT_TARGET, false, 3);
}

/* Argument: a pattern of the tests to run. */
int main(int argc, char **argv)
{
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    unit_end_at_failure();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_link_probe_does_not_count_as_throughput),
        cmocka_unit_test(test_an_idle_guest_arrives_whole_and_zero_pages_are_not_sent),
        cmocka_unit_test(test_no_write_is_lost_under_load),
        cmocka_unit_test(test_a_moment_in_which_the_host_was_busy_fails_no_move),
        cmocka_unit_test(test_a_host_that_is_too_busy_to_tell_is_no_faster_for_it),
        cmocka_unit_test(
            test_a_link_that_stalls_is_given_up_sooner_while_the_guest_stands),
        cmocka_unit_test(
            test_a_guest_that_writes_too_fast_is_not_harmed_and_the_reason_is_given),
        cmocka_unit_test(
            test_a_target_that_cannot_take_the_disk_says_so_and_the_source_goes_on),
        cmocka_unit_test(test_a_target_that_cannot_load_the_state_says_so),
        cmocka_unit_test(test_the_control_stream_sends_the_tail_alone_beside_busy_vcpus),
        cmocka_unit_test(test_no_go_without_a_lease),
        cmocka_unit_test(test_no_go_when_ready_comes_too_late),
        cmocka_unit_test(test_io_that_never_ends_fails_the_move_and_not_the_guest),
        cmocka_unit_test(test_the_target_waits_for_a_guest_that_still_loads_its_snapshot),
        cmocka_unit_test(test_a_write_cache_drains_before_the_pause),
        cmocka_unit_test(test_a_migration_is_cancelled_while_the_snapshot_loads),
        cmocka_unit_test(test_a_poisoned_page_fails_the_move_and_not_the_guest),
        cmocka_unit_test(test_a_poisoned_page_is_not_compressed_and_leaves_no_lock_behind),
        cmocka_unit_test(test_a_fault_at_each_send_of_the_source),
        cmocka_unit_test(test_a_fault_at_each_receive_of_the_source),
        cmocka_unit_test(test_a_fault_at_each_send_of_the_target),
        cmocka_unit_test(test_a_fault_at_each_receive_of_the_target),
        cmocka_unit_test(test_a_fault_at_each_send_of_the_source_of_three_streams),
        cmocka_unit_test(test_a_fault_at_each_receive_of_the_source_of_three_streams),
        cmocka_unit_test(test_a_fault_at_each_send_of_the_target_of_three_streams),
        cmocka_unit_test(test_a_fault_at_each_receive_of_the_target_of_three_streams),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
