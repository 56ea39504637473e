/* SPDX-License-Identifier: Apache-2.0 */
/* The source's rounds: memory is sent again and again while the guest writes to it, until
 * the plan says otherwise. */
#include <errno.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "migration/failure.h"
#include "migration/plan/tail.h"
#include "migration/source_internal.h"

#define NS_PER_US UINT64_C(1000)

/* The first round reads the dirty log after this time, and then at doubling intervals: each reading interrupts all
 * vCPUs, and pages that are written all the time show in the first ones. */
#define LOOK_MS 100u

#define LOADED_POLL_US 5000u

static bool must_cut(const struct migration_source *source, uint64_t now_ms)
{
    uint64_t pending = atomic_load(&source->pages.pending_count);
    uint64_t done_bytes = (source->round_pages - pending) * MIGRATION_PAGE_SIZE;
    if (done_bytes < PREDICT_SPEED_BYTES_MIN || now_ms <= source->round_ms) {
        return false;
    }
    return plan_must_cut(&source->plan, now_ms - source->started_ns / NS_PER_MS,
                         pending * MIGRATION_PAGE_SIZE,
                         done_bytes * MS_PER_S / (now_ms - source->round_ms));
}

/*
 * The first round sends all that the guest ever touched, and takes long where the link is slow:
 * what has been written since it began, before its turn has come, is most likely written all the
 * time. It stays for a later round, in which it goes in any case.
 */
static int round_tick(void *owner)
{
    struct migration_source *source = owner;
    int rv = source_tick(source);
    uint64_t now_ms = clock_now_ms();
    if (rv == 0 && !source->cut && must_cut(source, now_ms)) {
        source->cut = true;
        pages_deal_cut(&source->pages);
    }
    if (rv != 0 || source->round != 1 || now_ms < source->look_ms) {
        return rv;
    }
    uint64_t deferred = 0;
    source->look_ms = now_ms + (now_ms - source->round_ms);
    rv = pages_defer_dirty(&source->pages, &deferred);
    source->round_pages -= deferred; /* they say nothing about the link's speed */
    return rv != 0
               ? error_set(&source->err, rv, "reading the dirty log: %s", err_text(rv))
               : 0;
}

/* The data streams place the pages, and the control stream only prepares their way. */
static bool control_prepares(const struct migration_source *source)
{
    return source->out.places && source->streams.count > 0;
}

/* A place backs all of its extent on both hosts, which a few pages are not worth. */
static bool place_is_needed(void *owner, unsigned region, uint64_t place)
{
    return pages_extent_pending(owner, region, place) >= EXTENT_PAGES / 8;
}

/* Until the data streams have sent the end of the round. `prepares`: places are made ready ahead of them meanwhile. */
static int data_streams_wait(struct migration_source *source, bool prepares)
{
    for (;;) {
        int rv = streams_wait(&source->streams, prepares ? 0 : source->config.times.keepalive_ms / 4);
        if (rv != -EAGAIN) {
            return rv;
        }
        rv = prepares ? source->link->ops->prepare(source->link, source->out.idle_ms) : 0;
        prepares = rv == 1;
        rv = rv < 0 ? rv : round_tick(source);
        if (rv != 0) {
            return rv;
        }
    }
}

static uint64_t vcpu_time_ns(struct migration_guest *guest, unsigned *ret_cpus)
{
    *ret_cpus = 0;
    return guest->ops->vcpu_time_ns != NULL ? guest->ops->vcpu_time_ns(guest, ret_cpus) : 0;
}

static uint64_t tail_pages(const struct migration_source *source)
{
    struct tail_facts facts = {.streams = source->streams.count + 1,
                               .elapsed_ns = clock_now_ns() - source->vcpu_read_ns,
                               .needs_speed = source->needs_speed || source->cut};
    facts.vcpu_ns = vcpu_time_ns(source->config.guest, &facts.cpus) - source->vcpu_ns;
    return tail_bytes(&facts) / MIGRATION_PAGE_SIZE;
}

/* Over all streams: what is pending, and the end of the round on each. */
static int round_send(struct migration_source *source)
{
    bool prepares = control_prepares(source);
    source->out.idle_ms = source_send_patience_ms(source);
    if (prepares) {
        source->link->ops->expect(source->link, place_is_needed, &source->pages);
    }
    pages_deal_begin(&source->pages);
    streams_round(&source->streams, source->round, source->out.idle_ms, prepares ? 0 : tail_pages(source));
    int rv = prepares ? data_streams_wait(source, true)
                      : pages_deal(&source->pages, &source->out, false, round_tick, source);
    struct wire_round round = {.round = source->round};
    CLEANUP(buffer_done) struct buffer frame = {0};
    if (rv == 0) {
        rv = stream_out_flush(&source->out);
        round.bytes = source->out.bytes_sent;
        rv = rv != 0 ? rv : stream_out_mark(&source->out, source->round);
        rv = rv != 0 ? rv : wire_round_encode(&frame, WIRE_ROUND_END, &round);
        rv = rv != 0 ? rv : stream_out_frames(&source->out, &frame, NULL);
    }
    /* The target may confirm the round before the last thread has told that it is over. */
    source->answer_due = true;
    rv = rv != 0 ? rv : data_streams_wait(source, false);
    return rv == 0 || source->err.code != 0 ? rv : source_link_error(source, rv, "sending memory");
}

static int round_run(struct migration_source *source, struct migration_round *ret_round)
{
    uint64_t start_ns = clock_now_ns();
    uint64_t start_bytes = source_bytes_sent(source);
    uint64_t start_pages = atomic_load(&source->pages.sent_count);
    uint64_t start_waited_ns = atomic_load(&source->pace.waited_ns);
    source->round++;
    source->round_ms = start_ns / NS_PER_MS;
    source->round_pages = atomic_load(&source->pages.pending_count);
    source->look_ms = source->round_ms + LOOK_MS;
    int rv = round_send(source);
    if (rv != 0) {
        return rv;
    }
    uint64_t sent_ns = clock_now_ns();
    const uint8_t *payload;
    size_t size;
    struct wire_round round;
    rv = source_expect(source, WIRE_ROUND_ACK, source_patience_ms(source), 0,
                       "waiting for the target", &payload, &size);
    source->answer_due = false;
    if (rv != 0) {
        return rv;
    }
    uint64_t end_ns = clock_now_ns();
    if (wire_round_decode(payload, size, &round) != 0 || round.round != source->round) {
        return error_set(&source->err, DROVER_EPEER,
                         "the target confirmed the wrong round");
    }
    uint64_t round_trip_us = (end_ns - sent_ns) / NS_PER_US;
    if (round_trip_us < source->round_trip_us) {
        source->round_trip_us = round_trip_us;
    }
    /* A limit says nothing about the link, which the pause will have to itself. */
    uint64_t waited_ns = (atomic_load(&source->pace.waited_ns) - start_waited_ns) /
                         (source->streams.count + (control_prepares(source) ? 0 : 1));
    uint64_t took_ns = end_ns - start_ns;
    /* In bytes of memory, which may be more than those that went over the link. */
    uint64_t sent = source_bytes_sent(source) - start_bytes;
    uint64_t memory =
        (atomic_load(&source->pages.sent_count) - start_pages) * MIGRATION_PAGE_SIZE;
    source->bytes_per_second = predict_link_speed(source->bytes_per_second, sent > memory ? sent : memory,
                                                  took_ns > waited_ns ? took_ns - waited_ns : 1);
    source->goals.rounds_bytes += sent;
    source->goals.rounds_ns += took_ns;
    *ret_round = (struct migration_round){
        .number = source->round,
        .took_us = took_ns / NS_PER_US,
        .answered_us = round_trip_us,
        .limited_us = waited_ns / NS_PER_US,
        .bytes_sent = sent,
        .pages_sent = memory / MIGRATION_PAGE_SIZE,
    };
    return 0;
}

static int dirty_fetch(struct migration_source *source, struct plan_measure *measure)
{
    uint64_t dirty_count = 0;
    uint64_t start_ns = clock_now_ns();
    int rv = pages_peek_dirty(&source->pages, &dirty_count);
    if (rv != 0) {
        return error_set(&source->err, rv, "reading the dirty log: %s", err_text(rv));
    }
    uint64_t now_ns = clock_now_ns();
    source->goals.costs.fetch_us = (now_ns - start_ns) / NS_PER_US;
    uint64_t since_ns = now_ns > source->fetched_ns ? now_ns - source->fetched_ns : 1;
    source->fetched_ns = now_ns;
    goals_measure(source, since_ns / NS_PER_US, dirty_count, measure);
    return 0;
}

static void publish(struct migration_source *source, const struct plan_measure *measure)
{
    struct migration_status *status = status_board_lock(&source->board);
    status->round = measure->round;
    status->bytes_remaining = measure->remaining_bytes;
    status->bytes_per_second = measure->model.link.bytes_per_second;
    status->dirty_bytes_per_second = measure->dirty_bytes_per_second;
    status->figures.bytes_sent = source_bytes_sent(source);
    status->figures.pages_sent = source->pages.sent_count;
    status->figures.pages_zero = source->pages.zero_count;
    status->figures.rounds = measure->round;
    status_board_unlock(&source->board);
}

static void tell(struct migration_source *source, const struct plan_measure *measure,
                 const struct plan_decision *decision, struct migration_round *round)
{
    round->limit_bytes_per_second = atomic_load(&source->pace.bytes_per_second);
    round->link_bytes_per_second = source->bytes_per_second;
    round->dirty_bytes_per_second = measure->dirty_bytes_per_second;
    round->remaining_bytes = measure->remaining_bytes;
    round->predicted_downtime_us = decision->predicted_downtime_us;
    round->throttle_percent = decision->throttle_percent;
    if (source->config.round_done != NULL) {
        source->config.round_done(source->config.owner, round);
    }
}

/* Hands over now if the target can do with what it has; else there is nothing left to
 * try. */
static int postcopy_begin(struct migration_source *source,
                          const struct plan_decision *decision)
{
    struct error why = {0};
    int rv = postcopy_source_ask(source, &why);
    if (rv != 0) {
        return rv;
    }
    if (!source->postcopy.agreed) {
        return error_refuse(&source->err, DROVER_ETIMEDOUT2, MIGRATION_LIMITS_MISSED,
                            "%s; post-copy is not possible: %s", decision->reason, why.text);
    }
    return 0;
}

/* A large guest takes minutes to load from a snapshot. Meanwhile the target needs keepalives, and a cancel must work. */
static int loaded_wait(struct migration_source *source)
{
    struct migration_guest *guest = source->config.guest;
    int rv = 0;
    while (rv == 0 && guest->ops->loading != NULL && guest->ops->loading(guest)) {
        (void)usleep(LOADED_POLL_US); /* a shorter sleep does no harm */
        rv = source_tick(source);
    }
    return rv;
}

/* Slow drives take seconds for a full write cache, which must not be part of the pause. Returns 1 if it had to wait. */
static int caches_wait(struct migration_source *source)
{
    struct migration_guest *guest = source->config.guest;
    uint64_t until_ms = clock_now_ms() + MIGRATION_SETTLE_MS;
    bool waited = false;
    for (; guest->ops->caches_settle != NULL && !guest->ops->caches_settle(guest); waited = true) {
        if (clock_now_ms() >= until_ms) {
            return error_refuse(&source->err, DROVER_ETIMEDOUT2, MIGRATION_HANDOVER_FAILED,
                                "the guest's disk and network I/O did not complete within %u ms", MIGRATION_SETTLE_MS);
        }
        (void)usleep(MIGRATION_SETTLE_POLL_US); /* a shorter sleep does no harm */
        int rv = source_tick(source);
        if (rv != 0) {
            return rv;
        }
    }
    return waited;
}

int source_rounds(struct migration_source *source)
{
    struct migration_guest *guest = source->config.guest;
    int rv = loaded_wait(source);
    if (rv != 0) {
        return rv;
    }
    unsigned cpus;
    source->vcpu_ns = vcpu_time_ns(guest, &cpus);
    source->vcpu_read_ns = clock_now_ns();
    /* First the log, then what is populated: a page that is touched in between is in the
     * log. */
    rv = guest->ops->dirty_start(guest);
    rv = rv != 0 ? rv : source_tick(source); /* this step and the next both take time in proportion to the guest's size */
    if (rv == 0 && (rv = goals_watch(source)) != 0) {
        return rv;
    }
    source->fetched_ns = clock_now_ns();
    rv = rv != 0 ? rv : pages_mark_populated(&source->pages, source_tick, source);
    if (rv == -EHWPOISON) {
        return source_link_error(source, rv, "reading memory");
    }
    if (rv != 0) {
        return source->err.code != 0 ? rv : error_set(&source->err, rv, "starting the dirty log: %s", err_text(rv));
    }
    struct migration_status *status = status_board_lock(&source->board);
    status->bytes_total = status->bytes_remaining = source->pages.pending_count * MIGRATION_PAGE_SIZE;
    status_board_unlock(&source->board);
    rv = goals_foresee(source);
    if (rv != 0) {
        return rv;
    }
    if (source->plan.goals.deadline_ms != 0 && guest->ops->caches_bypass != NULL) {
        guest->ops->caches_bypass(guest); /* the plan has no time for them at its end */
    }
    for (;;) {
        struct plan_measure measure;
        struct plan_decision decision;
        struct migration_round round;
        rv = round_run(source, &round);
        rv = rv != 0 ? rv : dirty_fetch(source, &measure);
        rv = rv != 0 ? rv : goals_costs_again(source, &measure);
        if (rv != 0) {
            return rv;
        }
        measure.cut = source->cut;
        plan_decide(&source->plan, &measure, &decision);
        source->needs_speed = decision.throttle_percent != 0 ||
                              measure.remaining_bytes * MS_PER_S > source->bytes_per_second * source->plan.goals.max_downtime_ms;
        publish(source, &measure);
        tell(source, &measure, &decision, &round);
        rv = goals_apply(source, &decision);
        if (rv == 0 && (decision.action == PLAN_HANDOVER || decision.action == PLAN_POSTCOPY)) {
            rv = caches_wait(source);
        }
        if (rv > 0 && decision.action == PLAN_HANDOVER) { /* the guest has dirtied more memory meanwhile */
            decision.action = PLAN_ROUND;
            rv = dirty_fetch(source, &measure);
        }
        if (rv < 0) {
            return rv;
        }
        if (decision.action == PLAN_HANDOVER) {
            return 0;
        }
        if (decision.action == PLAN_POSTCOPY) {
            return postcopy_begin(source, &decision);
        }
        if (decision.action == PLAN_GIVE_UP) {
            return error_refuse(&source->err, DROVER_ETIMEDOUT2, MIGRATION_LIMITS_MISSED, "%s", decision.reason);
        }
    }
}
