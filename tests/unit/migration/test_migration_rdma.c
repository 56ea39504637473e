/* SPDX-License-Identifier: Apache-2.0 */
/* Whole migrations over RDMA, on stand-ins for real devices. */
#include "tests/unit/support/unit.h"

#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "migration/network.h"
#include "migration/source.h"
#include "migration/target.h"
#include "migration/transport/transport_rdma_internal.h"
#include "migration/transport/transport_rdma_setup.h"
#include "tests/unit/migration/fake_guest.h"
#include "tests/unit/migration/fake_verbs.h"

#define MIB_PAGES  UINT64_C(256)
#define USED_PAGES (72 * MIB_PAGES) /* a whole run of chunks, and a short one */
#define WAIT_MS    60000u

/* From the drivers' modify_qp() in Linux 6.1, and bnxt_re's BNXT_RE_MAX_MRW_COUNT_64K. Other figures are guesses. */
static const struct fake_verbs_device mlx5 = {
    .vendor_id = 0x02c9, .pages_on_demand = true, .registrations_max = 1u << 24, .command_us = 300};
static const struct fake_verbs_device irdma = {.vendor_id = 0x8086,
                                               .keeps_access = true,
                                               .ignores_rnr_timer = true,
                                               .registrations_max = 1u << 22,
                                               .command_us = 100};
static const struct fake_verbs_device bnxt_re = {
    .vendor_id = 0x14e4, .keeps_access = true, .registrations_max = 1u << 16, .command_us = 2000};

struct fixture {
    struct fake_guest from, to;
    struct migration_guest_ops from_ops, to_ops;
    const struct migration_guest_ops *plain_ops;
    struct transport_rdma *rdma[FAKE_VERBS_HOSTS];
    struct transport_listener *listener;
    char uri[TRANSPORT_URI_SIZE];
    struct migration_source *source;
    struct migration_target *target;
    struct migration_status status; /* the source's last */
    atomic_uint ways_at_load, destroyed_at_go_on;
    bool loses_done;
    unsigned frames_left;
    enum migration_postcopy postcopy;
};

/* The guests' operations have no argument for it. */
static struct fixture fixture;

static int load(struct migration_guest *guest, const uint8_t *state, size_t size, struct error *err)
{
    fixture.ways_at_load = fake_verbs_ways_to_write();
    return fixture.plain_ops->load(guest, state, size, err);
}

static void go_on(struct migration_guest *guest)
{
    fixture.destroyed_at_go_on = fake_verbs_seen(FAKE_VERBS_SOURCE)->destroyed_queue_pairs;
    fixture.plain_ops->go_on(guest);
}

/* The target gives up while the source is about to send the go. */
static void handed_over(struct migration_guest *guest)
{
    fixture.plain_ops->handed_over(guest);
    if (fixture.loses_done) {
        (void)migration_target_abandon(fixture.target); /* the go cannot have come */
    }
}

static void hosts_open(struct fixture *f, const struct fake_verbs_device *device)
{
    struct error err = {0};
    memset(f, 0, sizeof(*f));
    fake_verbs_init(device);
    f->rdma[FAKE_VERBS_SOURCE] = fake_verbs_open(FAKE_VERBS_SOURCE);
    f->rdma[FAKE_VERBS_TARGET] = fake_verbs_open(FAKE_VERBS_TARGET);
    assert_int_equal(transport_rdma_listen(f->rdma[FAKE_VERBS_TARGET], "127.0.0.1:0", NULL, &f->listener, &err), 0);
    assert_int_equal(rdma_listener_move(f->rdma[FAKE_VERBS_TARGET]), 0);
    assert_int_equal(rdma_listener_begin(f->rdma[FAKE_VERBS_TARGET], &err), 0);
    f->listener->ops->uri(f->listener, f->uri);
}

static void hosts_close(struct fixture *f)
{
    for (enum fake_verbs_host host = 0; host < FAKE_VERBS_HOSTS; host++) {
        fake_verbs_seen(host)->blocks_deregistration = false;
        transport_rdma_close(f->rdma[host]);
        assert_int_equal(fake_verbs_seen(host)->objects, 0);
    }
}

static struct fixture *begin(const struct fake_verbs_device *device)
{
    struct fixture *f = &fixture;
    const struct fake_guest_config config = {.page_count = 100 * MIB_PAGES,
                                             .used_pages = USED_PAGES,
                                             .hot_pages = 700,
                                             .pages_per_second = 20000,
                                             .zeroes = true};
    hosts_open(f, device);
    fake_guest_init(&f->from, &config, true);
    fake_guest_init(&f->to, &config, false);
    f->plain_ops = f->from.guest.ops;
    f->from_ops = *f->plain_ops;
    f->from_ops.go_on = go_on;
    f->from_ops.handed_over = handed_over;
    f->from.guest.ops = &f->from_ops;
    f->to_ops = *f->plain_ops;
    f->to_ops.load = load;
    f->to.guest.ops = &f->to_ops;
    f->ways_at_load = UINT32_MAX;
    return f;
}

static void migrate(struct fixture *f, unsigned streams)
{
    struct error err = {0};
    const struct migration_times times = migration_times_from(5000);
    const struct migration_target_config to = {
        .guest = &f->to.guest, .uri = f->uri, .listener = f->listener, .times = times};
    const struct migration_source_config from = {.guest = &f->from.guest,
                                                 .uri = f->uri,
                                                 .rdma = f->rdma[FAKE_VERBS_SOURCE],
                                                 .streams = streams,
                                                 .postcopy = f->postcopy,
                                                 .max_downtime_ms = 10000,
                                                 .times = times};
    assert_int_equal(migration_target_create(&to, &f->target, &err), 0);
    assert_int_equal(migration_source_create(&from, &f->source, &err), 0);
    assert_int_equal(migration_target_start(f->target), 0);
    assert_int_equal(migration_source_start(f->source), 0);
    for (uint64_t until_ms = clock_now_ms() + WAIT_MS; !migration_state_final(f->status.state);) {
        assert_true(clock_now_ms() < until_ms);
        (void)usleep(1000); /* a shorter sleep does no harm */
        migration_source_status(f->source, &f->status);
    }
    assert_true(f->status.over_rdma);
}

static void end(struct fixture *f)
{
    migration_source_free(f->source);
    migration_target_free(f->target);
    hosts_close(f);
    fake_guest_done(&f->from);
    fake_guest_done(&f->to);
}

static void assert_arrived(struct fixture *f)
{
    assert_string_equal(f->status.error.text, "");
    assert_int_equal(f->status.state, MIGRATION_STATE_DONE);
    assert_int_equal(fake_guest_wrong_pages(&f->to), 0);
    assert_int_equal(f->ways_at_load, 0);
}

static void test_each_device_pins_large_regions_and_is_closed_to_writes_before_the_state_loads(void **state)
{
    const struct fake_verbs_device *devices[] = {&mlx5, &irdma, &bnxt_re};
    const unsigned streams[] = {2, 1, MIGRATION_STREAMS_MAX};
    for (unsigned i = 0; i < 3; i++) {
        struct fixture *f = begin(devices[i]);
        migrate(f, streams[i]);
        assert_arrived(f);
        /* Every fourth page is zero, and those that are written all the time may be left for later. */
        assert_true(f->status.figures.bytes_placed >= (USED_PAGES * 3 / 4 - 700) * MIGRATION_PAGE_SIZE);
        for (enum fake_verbs_host host = 0; host < FAKE_VERBS_HOSTS; host++) {
            const struct fake_verbs_seen *seen = fake_verbs_seen(host);
            assert_int_equal(seen->registrations, 2);
            assert_int_equal(seen->on_demand, 0);
            assert_true(seen->ack_timeout == 14 && seen->retries == 7);
            assert_int_equal(seen->min_rnr_timer, devices[i]->ignores_rnr_timer ? 0 : 12);
        }
        end(f);
    }
}

static bool has_nic(struct migration_network *network)
{
    return true;
}

static enum migration_taken frame_take(struct migration_network *network, struct migration_frame *ret_frame)
{
    if (fixture.frames_left == 0) {
        return MIGRATION_TAKEN_NOTHING;
    }
    fixture.frames_left--;
    *ret_frame = (struct migration_frame){.data = fixture.from.memory, .size = 1500};
    return MIGRATION_TAKEN_DIRECT;
}

static uint64_t no_overflow(struct migration_network *network)
{
    return 0;
}

static int frame_give(struct migration_network *network, const struct migration_frame *frame)
{
    return memcmp(frame->data, fixture.from.memory, 1500) == 0 ? 0 : DROVER_EMALFORMED;
}

static void ignore(struct migration_network *network)
{
}

static void test_frames_are_forwarded_after_memory_is_sealed(void **state)
{
    static const struct migration_network_ops ops = {has_nic,    frame_take, no_overflow, ignore, ignore,
                                                     frame_give, ignore,     no_overflow, ignore};
    struct migration_network network = {&ops};
    struct fixture *f = begin(&mlx5);
    f->from.guest.network = f->to.guest.network = &network;
    f->frames_left = 40;
    migrate(f, 2);
    assert_arrived(f);
    migration_target_await_rdma(f->target);
    migration_target_status(f->target, &f->status);
    assert_true(f->status.figures.frames.is_known && !f->status.figures.frames.is_ongoing);
    assert_int_equal(f->status.figures.frames.forwarded, 40);
    end(f);
}

static void test_what_a_device_cannot_register_goes_over_the_streams(void **state)
{
    struct fake_verbs_device full = bnxt_re;
    full.registrations_max = 1;
    struct fixture *f = begin(&full);
    migrate(f, 2);
    assert_arrived(f);
    assert_int_equal(fake_verbs_seen(FAKE_VERBS_TARGET)->registrations, 1);
    assert_true(f->status.figures.bytes_placed > 0);
    end(f);
}

static void test_after_a_refused_handover_the_guest_resumes_before_anything_is_torn_down(void **state)
{
    struct fixture *f = begin(&bnxt_re);
    f->to.claim_error = DROVER_EINUSE;
    fake_verbs_seen(FAKE_VERBS_SOURCE)->blocks_deregistration = true;
    migrate(f, 2);
    assert_int_equal(f->status.state, MIGRATION_STATE_FAILED);
    assert_true(fake_guest_runs(&f->from) && f->from.goes_on == 1);
    assert_int_equal(f->destroyed_at_go_on, 0);
    assert_int_equal(fake_verbs_seen(FAKE_VERBS_SOURCE)->registered, 2);
    end(f);
}

static void test_reclaiming_a_guest_waits_for_no_deregistration(void **state)
{
    struct fixture *f = begin(&bnxt_re);
    f->loses_done = true;
    fake_verbs_seen(FAKE_VERBS_SOURCE)->blocks_deregistration = true;
    migrate(f, 2);
    assert_false(f->to.started);
    assert_int_equal(f->status.state, MIGRATION_STATE_UNKNOWN);
    assert_int_equal(migration_source_reclaim(f->source, "reclaimed"), 0);
    assert_true(fake_guest_runs(&f->from));
    assert_int_equal(fake_verbs_seen(FAKE_VERBS_SOURCE)->registered, 2);
    end(f);
}

/* ---- a source of an older release -------------------------------------------------- */

static void *link_accept(void *owner)
{
    struct transport_link *link = NULL;
    return fixture.listener->ops->accept(fixture.listener, -1, WAIT_MS, WAIT_MS, &link) == 0 ? link : NULL;
}

/* Asks for one chunk as it does: on any link, and without a count. Returns the answer. */
static enum rdma_place_state old_ask(struct transport_link *from, struct transport_link *to, uint32_t chunk)
{
    struct rdma_link *link = (struct rdma_link *)from;
    bool first = link->first;
    link->first = true;
    link->places[0][chunk].state = RDMA_PLACE_ASKED;
    rdma_key_encode(rdma_link_payload(link), &(struct rdma_key){.chunk = chunk});
    assert_int_equal(rdma_link_post(link, RDMA_ASK, RDMA_KEY_SIZE), 0);
    assert_int_equal(rdma_link_progress((struct rdma_link *)to, 0), 0);
    assert_int_equal(rdma_link_progress(link, 0), 0);
    link->first = first;
    return link->places[0][chunk].state;
}

static void test_an_older_source_gets_keys_only_on_the_links_that_can_use_them(void **state)
{
    struct fixture *f = &fixture;
    static uint8_t memory[1]; /* never reached */
    const struct transport_region region = {.host = memory, .size_bytes = (uint64_t)4 * RDMA_CHUNK_BYTES};
    struct transport_link *from[2];
    struct transport_link *to[2];
    struct error err = {0};
    hosts_open(f, &irdma);
    for (unsigned i = 0; i < 2; i++) {
        pthread_t thread;
        void *accepted = NULL;
        assert_int_equal(pthread_create(&thread, NULL, link_accept, NULL), 0);
        assert_int_equal(transport_rdma_connect(f->rdma[FAKE_VERBS_SOURCE], "127.0.0.1:1", -1, WAIT_MS, &from[i], &err),
                         0);
        assert_int_equal(pthread_join(thread, &accepted), 0);
        to[i] = accepted;
        assert_int_equal(rdma_place_offer(from[i], &region, 1, false), 0);
        assert_int_equal(rdma_place_offer(to[i], &region, 1, true), 0);
    }
    assert_int_equal(old_ask(from[0], to[0], 0), RDMA_PLACE_REFUSED);
    assert_int_equal(fake_verbs_ways_to_write(), 0);
    assert_int_equal(old_ask(from[1], to[1], 1), RDMA_PLACE_GRANTED);
    assert_int_equal(fake_verbs_ways_to_write(), 1);
    rdma_place_seal(to[1]);
    assert_int_equal(fake_verbs_ways_to_write(), 0);
    for (unsigned i = 0; i < 2; i++) {
        transport_link_close(from[i]);
        transport_link_close(to[i]);
    }
    transport_listener_close(f->listener);
    hosts_close(f);
}

static void test_a_notice_says_that_automatic_post_copy_is_off(void **state)
{
    struct fixture *f = begin(&mlx5);
    f->postcopy = MIGRATION_POSTCOPY_AUTO;
    migrate(f, 2);
    assert_arrived(f);
    assert_string_equal(f->status.notice, "over RDMA, which rules out post-copy");
    end(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_device_pins_large_regions_and_is_closed_to_writes_before_the_state_loads),
        cmocka_unit_test(test_frames_are_forwarded_after_memory_is_sealed),
        cmocka_unit_test(test_what_a_device_cannot_register_goes_over_the_streams),
        cmocka_unit_test(test_after_a_refused_handover_the_guest_resumes_before_anything_is_torn_down),
        cmocka_unit_test(test_reclaiming_a_guest_waits_for_no_deregistration),
        cmocka_unit_test(test_an_older_source_gets_keys_only_on_the_links_that_can_use_them),
        cmocka_unit_test(test_a_notice_says_that_automatic_post_copy_is_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
