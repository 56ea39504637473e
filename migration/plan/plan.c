/* SPDX-License-Identifier: Apache-2.0 */
/* The decisions before the first round and after each. */
#include "migration/plan/plan.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"

#define MEGABYTE UINT64_C(1000000)
#define US_PER_S UINT64_C(1000000)
#define US_PER_MS UINT64_C(1000)
#define NO_LIMIT (UINT64_MAX / 4)
/* Assumed after a round as long as nothing could be measured. */
#define UNKNOWN_BYTES_PER_SECOND (10 * MEGABYTE)
/* What was measured in a moment is believed only so far when a move is refused for it. */
#define DOUBT_PARTS 8u
/* What a round that is cut still takes, and the way to post-copy: a part of the deadline,
 * and what is in buffers on its way. */
#define CUT_PARTS 8u
#define CUT_BYTES (UINT64_C(8) << 20)
/* A throttle that was not enough is raised by so much at least, or by half of what the guest has left. */
#define THROTTLE_STEP 15u
/* Throttling can wait for a round that removes this part of the remainder by itself. */
#define SHRINK_PARTS 4u
/* A lower throttle must also be enough on a link that is slower by this part. */
#define MARGIN_PARTS 4u

static const uint8_t throttles[] = {10, 20, 30, 40, 50, 60, 70, 80, 90, 95, PLAN_THROTTLE_MAX};
#define THROTTLES (sizeof(throttles) / sizeof(throttles[0]))

void plan_init(struct plan *plan, struct plan_goals goals)
{
    *plan = (struct plan){.goals = goals, .best_remaining_bytes = UINT64_MAX,
                           .mark_remaining_bytes = UINT64_MAX};
    if (goals.max_downtime_ms == 0) {
        plan->goals.max_downtime_ms = PLAN_MAX_DOWNTIME_MS;
    }
}

static uint64_t goal_us(const struct plan *plan)
{
    return plan->goals.max_downtime_ms * US_PER_MS;
}

static uint64_t left_us(const struct plan *plan, const struct plan_measure *measure)
{
    if (plan->goals.deadline_ms == 0) {
        return NO_LIMIT;
    }
    return plan->goals.deadline_ms > measure->elapsed_ms
               ? (plan->goals.deadline_ms - measure->elapsed_ms) * US_PER_MS
               : 0;
}

static unsigned guest_permille(const struct plan_measure *measure, unsigned throttle)
{
    return predict_guest_permille(measure->writers_permille, throttle);
}

/* When the guest is slowed down, if it is. */
enum plan_start {
    PLAN_START_NOW,
    PLAN_START_AFTER_ROUND,
};

/* What becomes of the move with this throttle. With `enough_us` 0: at its best. */
static void look_ahead(const struct plan *plan, const struct plan_measure *measure,
                       unsigned throttle, enum plan_start start, uint64_t enough_us,
                       struct predict_outcome *ret_outcome)
{
    struct predict_way way = {
        .first_permille = guest_permille(measure, throttle),
        .permille = guest_permille(measure, throttle),
        .enough_us = enough_us,
        .left_us = left_us(plan, measure),
        .one_round = measure->round == 0,
    };
    if (start == PLAN_START_AFTER_ROUND) {
        way.first_permille = guest_permille(measure, plan->throttle_percent);
    }
    predict_move(&measure->model, measure->remaining_bytes, &way, ret_outcome);
}

static void predict(const struct plan_measure *measure,
                    const struct predict_outcome *outcome,
                    struct plan_decision *decision)
{
    decision->predicted_downtime_us = outcome->pause_us;
    decision->predicted_total_ms =
        measure->elapsed_ms + (outcome->total_us + US_PER_MS - 1) / US_PER_MS;
}

static bool fits(const struct plan *plan, const struct plan_measure *measure,
                 const struct predict_outcome *outcome)
{
    return outcome->pause_us <= goal_us(plan) &&
           outcome->total_us <= left_us(plan, measure);
}

/*
 * The least throttle from `least` on with which the goals are met, with what follows from
 * it; false: none, and then it is that of the greatest.
 */
static bool throttle_find(const struct plan *plan, const struct plan_measure *measure,
                          enum plan_start start, unsigned least, unsigned *ret_throttle,
                          struct predict_outcome *ret_outcome)
{
    for (unsigned i = 0; i < THROTTLES; i++) {
        if (throttles[i] < least && throttles[i] != PLAN_THROTTLE_MAX) {
            continue;
        }
        *ret_throttle = throttles[i];
        look_ahead(plan, measure, throttles[i], start, goal_us(plan), ret_outcome);
        if (fits(plan, measure, ret_outcome)) {
            return true;
        }
    }
    return false;
}

/* ---- giving up ---------------------------------------------------------------------- */

/* Or post-copy, which needs neither convergence nor time. */
static enum plan_action last_resort(const struct plan *plan)
{
    return plan->goals.postcopy == MIGRATION_POSTCOPY_NEVER ? PLAN_GIVE_UP : PLAN_POSTCOPY;
}

/* Decimals that a number of MB/s is told with: a slow link does not take 0. */
static int decimals(uint64_t bytes_per_second)
{
    return bytes_per_second < 10 * MEGABYTE ? 1 : 0;
}

static double megabytes(uint64_t bytes)
{
    return (double)bytes / (double)MEGABYTE;
}

static void give_up_pause(const struct plan *plan, const struct plan_measure *measure,
                          const char *why, uint64_t pause_us,
                          struct plan_decision *decision)
{
    uint64_t pause_ms = pause_us / US_PER_MS + 1;
    uint64_t written = measure->dirty_bytes_per_second;
    uint64_t taken = measure->model.link.bytes_per_second;
    decision->action = last_resort(plan);
    (void)snprintf(decision->reason, sizeof(decision->reason),
                   "%s: the guest writes %.*f MB/s and the link carries %.*f MB/s, so the downtime would be "
                   "%" PRIu64 " ms and the limit is %u ms; raise it (--max-downtime %" PRIu64 ") or migrate when the "
                   "guest is less busy",
                   why, decimals(written), megabytes(written), decimals(taken),
                   megabytes(taken), pause_ms,
                   plan->goals.max_downtime_ms,
                   pause_ms + pause_ms / 4); /* fits, or its end is cut */
}

static void give_up_fixed(const struct plan *plan, uint64_t pause_us,
                          struct plan_decision *decision)
{
    uint64_t pause_ms = pause_us / US_PER_MS + 1;
    decision->action = PLAN_GIVE_UP;
    (void)snprintf(decision->reason, sizeof(decision->reason),
                   "the downtime limit cannot be met: stopping, saving and loading the VM takes %" PRIu64 " ms on "
                   "these hosts even when it is idle, and the limit is %u ms; raise it (--max-downtime %" PRIu64 ")",
                   pause_ms, plan->goals.max_downtime_ms,
                   pause_ms + pause_ms / 4); /* fits, or its end is cut */
}

static void give_up_deadline(const struct plan *plan, const struct plan_measure *measure,
                             uint64_t total_us, struct plan_decision *decision)
{
    uint64_t needed_ms = measure->elapsed_ms + total_us / US_PER_MS + 1;
    uint64_t taken = measure->model.link.bytes_per_second;
    decision->action = PLAN_GIVE_UP;
    (void)snprintf(decision->reason, sizeof(decision->reason),
                   "the deadline cannot be met: %" PRIu64 " MB at %.*f MB/s take %" PRIu64 ".%" PRIu64 " s in total, "
                   "and the limit is %u.%u s; raise it (--deadline %" PRIu64 ") or use a faster link",
                   measure->remaining_bytes / MEGABYTE, decimals(taken), megabytes(taken),
                   needed_ms / 1000, needed_ms % 1000 / 100, plan->goals.deadline_ms / 1000,
                   plan->goals.deadline_ms % 1000 / 100,
                   needed_ms / 800 + 1); /* fits, or its end is cut */
}

/* ---- before the first round --------------------------------------------------------- */

/* What the machine itself takes. Round trips are left out: one that was seen while the
 * connection was made says little. */
static uint64_t machine_us(const struct plan_measure *measure)
{
    struct predict_costs costs = measure->model.costs;
    costs.round_trip_us = 0;
    return predict_fixed_us(&costs);
}

static void foresee_unknown(const struct plan *plan, const struct plan_measure *measure,
                            struct plan_decision *decision)
{
    uint64_t fixed_us = machine_us(measure);
    if (fixed_us - fixed_us / DOUBT_PARTS > goal_us(plan)) {
        give_up_fixed(plan, fixed_us, decision);
    }
}

/* Nothing that is allowed meets the goals, however kindly it is looked at. */
static void foresee_failure(const struct plan *plan, const struct plan_measure *measure,
                            const struct predict_outcome *outcome,
                            struct plan_decision *decision)
{
    uint64_t fixed_us = machine_us(measure);
    uint64_t once_us = predict_send_us(&measure->model.link, measure->remaining_bytes);
    uint64_t left = left_us(plan, measure);
    if (fixed_us - fixed_us / DOUBT_PARTS > goal_us(plan)) {
        give_up_fixed(plan, fixed_us, decision);
    } else if (once_us * 2 / 3 > left) {
        give_up_deadline(plan, measure, once_us + fixed_us, decision);
    } else if (plan->goals.postcopy != MIGRATION_POSTCOPY_NEVER) {
        return; /* what is left after the first round goes afterwards */
    } else if (outcome->pause_us - outcome->pause_us / DOUBT_PARTS > goal_us(plan)) {
        give_up_pause(plan, measure,
                      plan->goals.deadline_ms != 0 && once_us < left
                          ? "the downtime limit cannot be met within the deadline"
                          : "the downtime limit cannot be met",
                      outcome->pause_us, decision);
    }
}

/* With post-copy, the remaining memory is sent after the pause. */
static struct predict_outcome postcopy_outcome(const struct plan_measure *measure)
{
    uint64_t pause_us = predict_pause_us(&measure->model, 0, 0);
    uint64_t send_us = predict_send_us(&measure->model.link, measure->remaining_bytes);
    return (struct predict_outcome){.pause_us = pause_us, .total_us = pause_us + send_us};
}

void plan_foresee(struct plan *plan, const struct plan_measure *measure,
                  struct plan_decision *ret_decision)
{
    struct plan_decision decision = {.action = PLAN_ROUND};
    struct predict_outcome outcome;
    unsigned throttle = 0;
    if (measure->model.link.bytes_per_second == 0) {
        foresee_unknown(plan, measure, &decision);
        *ret_decision = decision;
        return;
    }
    look_ahead(plan, measure, 0, PLAN_START_NOW, 0, &outcome);
    bool met = fits(plan, measure, &outcome);
    if (!met && !plan->goals.never_throttle) {
        met = throttle_find(plan, measure, PLAN_START_AFTER_ROUND, 0, &throttle, &outcome);
        if (!met && throttle_find(plan, measure, PLAN_START_NOW, 0, &throttle, &outcome)) {
            /* The first round is long, and the guest slow in all of it: only for a
             * deadline that can't be kept otherwise. */
            met = true;
            plan->throttle_percent = plan->goals.deadline_ms != 0 ? throttle : 0;
        }
    }
    if (plan->goals.postcopy == MIGRATION_POSTCOPY_NOW) { /* one round, then what the guest wrote during it */
        outcome = postcopy_outcome(measure);
        uint64_t written = predict_left_bytes(&measure->model, measure->remaining_bytes, guest_permille(measure, 0));
        outcome.total_us += predict_send_us(&measure->model.link, written);
    }
    predict(measure, &outcome, &decision);
    decision.throttle_percent = plan->throttle_percent;
    decision.predicted_throttle_percent = plan->goals.postcopy != MIGRATION_POSTCOPY_NOW ? throttle : plan->throttle_percent;
    if (!met) {
        struct plan_measure hopeful = *measure;
        hopeful.model.hopeful = true;
        /* One stream was measured, and several may take more. */
        hopeful.model.link.bytes_per_second += hopeful.model.link.bytes_per_second / 2;
        if (measure->best_round_trip_us < hopeful.model.costs.round_trip_us) {
            hopeful.model.costs.round_trip_us = measure->best_round_trip_us;
        }
        unsigned most = plan->goals.never_throttle ? 0 : PLAN_THROTTLE_MAX;
        look_ahead(plan, &hopeful, most, PLAN_START_NOW, 0, &outcome);
        if (!fits(plan, measure, &outcome)) {
            foresee_failure(plan, measure, &outcome, &decision);
        }
    }
    *ret_decision = decision;
}

/* ---- after each round --------------------------------------------------------------- */

static void count_stale(struct plan *plan, uint64_t remaining_bytes)
{
    uint64_t mark = plan->mark_remaining_bytes;
    if (remaining_bytes < mark - mark / 8) {
        plan->stale_rounds = 0;
        plan->mark_remaining_bytes = remaining_bytes;
    } else {
        plan->stale_rounds++;
    }
    if (remaining_bytes < plan->best_remaining_bytes) {
        plan->best_remaining_bytes = remaining_bytes;
    }
}

/* The goal is met: whether another round is worth it nevertheless. */
static bool worth_more(const struct plan *plan, const struct plan_measure *measure,
                       uint64_t pause_us, const struct predict_outcome *ahead)
{
    if (plan->throttle_percent > 0 || measure->round >= PLAN_ROUNDS_MAX ||
        plan->stale_rounds >= PLAN_STALE_ROUNDS_ENOUGH) {
        return false;
    }
    if (predict_send_us(&measure->model.link, measure->remaining_bytes) +
            measure->model.link.round_us + pause_us >
        left_us(plan, measure)) {
        return false;
    }
    uint64_t gain_us = pause_us > ahead->pause_us ? pause_us - ahead->pause_us : 0;
    /* An unlucky moment: the guest has had better ones. */
    uint64_t best = plan->best_remaining_bytes;
    bool unlucky = measure->remaining_bytes > best + best / 4;
    return unlucky || (gain_us >= PLAN_GAIN_US && gain_us >= pause_us / PLAN_GAIN_PARTS);
}

static unsigned throttle_next(const struct plan *plan, bool stale)
{
    unsigned now = plan->throttle_percent, half = (100 - now) / 2;
    if (now == 0 || !stale) {
        return now + 1;
    }
    return now + (half < THROTTLE_STEP ? half : THROTTLE_STEP);
}

/* The early rounds are the long ones, and they shrink by themselves until only the working set is left. */
static bool throttle_can_wait(const struct plan *plan, const struct plan_measure *measure, unsigned throttle)
{
    uint64_t bytes = measure->remaining_bytes;
    uint64_t next_bytes = predict_left_bytes(&measure->model, bytes, guest_permille(measure, plan->throttle_percent));
    if (plan->stale_rounds > 0 || next_bytes >= bytes - bytes / SHRINK_PARTS) {
        return false;
    }
    struct predict_outcome outcome;
    look_ahead(plan, measure, throttle, PLAN_START_AFTER_ROUND, goal_us(plan), &outcome);
    return plan->goals.deadline_ms == 0 ||
           (fits(plan, measure, &outcome) && outcome.total_us <= left_us(plan, measure) / 2);
}

/* The goal is not met: slows the guest down if that is what it takes. `ahead` is what
 * comes of it. */
static void throttle_raise(struct plan *plan, const struct plan_measure *measure,
                           struct predict_outcome *ahead)
{
    struct predict_outcome outcome;
    unsigned throttle = 0;
    bool stale = plan->stale_rounds >= PLAN_STALE_ROUNDS_THROTTLE;
    if (plan->goals.never_throttle || (fits(plan, measure, ahead) && !stale)) {
        return;
    }
    /* A higher throttle has not helped either: the guest may have moved its writers to other vCPUs. */
    plan->throttles_all |= stale && (plan->has_raised_stale || plan->throttle_percent == PLAN_THROTTLE_MAX);
    unsigned least = throttle_next(plan, stale);
    (void)throttle_find(plan, measure, PLAN_START_NOW, least, &throttle, &outcome);
    bool starved = plan->goals.deadline_ms == 0 && predict_fixed_us(&measure->model.costs) > goal_us(plan);
    if (starved) {
        /* The hosts are too busy even for an idle guest. Throttling may free their CPUs, so it is tried in steps. */
        throttle = !stale ? 0 : least < throttles[0] ? throttles[0] : least;
    }
    if (throttle <= plan->throttle_percent) {
        return;
    }
    *ahead = outcome;
    if (!throttle_can_wait(plan, measure, throttle)) {
        plan->has_raised_stale |= stale && !starved && plan->throttle_percent > 0;
        plan->throttle_percent = throttle;
        plan->stale_rounds = 0;
        plan->keeps_throttle |= (stale && !starved) || plan->has_lowered;
    }
}

/* The link has become faster, or the guest calmer. With a deadline, there may be no time to correct a wrong guess. */
static void throttle_lower(struct plan *plan, const struct plan_measure *measure, struct predict_outcome *ahead)
{
    if (plan->throttle_percent == 0 || plan->keeps_throttle || plan->stale_rounds > 0 || plan->goals.deadline_ms != 0) {
        return;
    }
    struct predict_outcome outcome;
    unsigned throttle = 0;
    struct plan_measure wary = *measure;
    wary.model.link.bytes_per_second -= wary.model.link.bytes_per_second / MARGIN_PARTS;
    look_ahead(plan, &wary, 0, PLAN_START_NOW, goal_us(plan), &outcome);
    bool found = fits(plan, &wary, &outcome) || throttle_find(plan, &wary, PLAN_START_NOW, 0, &throttle, &outcome);
    if (found && throttle < plan->throttle_percent) {
        plan->throttle_percent = throttle;
        plan->has_lowered = true;
        *ahead = outcome;
    }
}

static void note_speed(struct plan *plan, const struct plan_measure *measure)
{
    if (measure->model.link.bytes_per_second > plan->best_bytes_per_second) {
        plan->best_bytes_per_second = measure->model.link.bytes_per_second;
    }
}

/* With the link as it was once the goal would be met: other moves, or other programs on
 * these hosts, have it or the processors now, and will not for ever. */
static bool bad_moment(const struct plan *plan, const struct plan_measure *measure)
{
    struct predict_model model = measure->model;
    model.link.bytes_per_second = plan->best_bytes_per_second;
    model.link.last_bytes_per_second = 0;
    return predict_pause_us(&model, measure->remaining_bytes,
                            guest_permille(measure, plan->throttle_percent)) <=
               goal_us(plan);
}

/* The goal is not met and the guest as slow as it may get: whether trying is over. */
static void maybe_give_up(struct plan *plan, const struct plan_measure *measure,
                          uint64_t pause_us, bool last_chance,
                          struct plan_decision *decision)
{
    bool tried = plan->goals.never_throttle ||
                 (plan->throttle_percent == PLAN_THROTTLE_MAX && plan->stale_rounds > 0);
    bool is_bad = bad_moment(plan, measure);
    if (is_bad && plan->patient_until_ms == 0) {
        plan->patient_until_ms = measure->elapsed_ms + PLAN_PATIENCE_MS;
    }
    if (last_chance) {
        give_up_pause(plan, measure, "the deadline cannot be met", pause_us, decision);
    } else if (measure->round >= PLAN_ROUNDS_MAX ||
               (tried && plan->goals.deadline_ms == 0 &&
                plan->stale_rounds >= PLAN_STALE_ROUNDS_GIVE_UP &&
                (!is_bad || measure->elapsed_ms >= plan->patient_until_ms))) {
        give_up_pause(plan, measure, "the migration does not converge", pause_us, decision);
    }
}

bool plan_must_cut(const struct plan *plan, uint64_t elapsed_ms, uint64_t pending_bytes,
                   uint64_t bytes_per_second)
{
    uint64_t deadline_ms = plan->goals.deadline_ms;
    if (deadline_ms == 0 || plan->goals.postcopy == MIGRATION_POSTCOPY_NEVER) {
        return false;
    }
    const struct predict_link link = {.bytes_per_second = bytes_per_second};
    uint64_t left_ms = deadline_ms > elapsed_ms ? deadline_ms - elapsed_ms : 0;
    uint64_t end_ms = deadline_ms / CUT_PARTS +
                      predict_send_us(&link, CUT_BYTES) / US_PER_MS;
    return left_ms <= end_ms &&
           predict_send_us(&link, pending_bytes) / US_PER_MS >= left_ms;
}

void plan_decide(struct plan *plan, const struct plan_measure *unsure,
                 struct plan_decision *ret_decision)
{
    struct plan_measure measure = *unsure;
    CHECK(measure.round > 0);
    if (measure.model.link.bytes_per_second == 0) {
        measure.model.link.bytes_per_second = UNKNOWN_BYTES_PER_SECOND;
    }
    note_speed(plan, &measure);
    struct plan_decision decision = {.action = PLAN_ROUND};
    struct predict_outcome ahead;
    uint64_t pause_us =
        predict_pause_us(&measure.model, measure.remaining_bytes,
                         guest_permille(&measure, plan->throttle_percent));
    count_stale(plan, measure.remaining_bytes);
    look_ahead(plan, &measure, plan->throttle_percent, PLAN_START_NOW, 0, &ahead);
    uint64_t left = left_us(plan, &measure);
    bool last_chance =
        measure.cut || (plan->goals.deadline_ms != 0 && 2 * pause_us >= left);
    bool meets = pause_us <= goal_us(plan) && pause_us <= left;
    if (plan->goals.postcopy == MIGRATION_POSTCOPY_NOW) {
        give_up_pause(plan, &measure, "post-copy was requested", pause_us, &decision);
    } else if (meets && (last_chance || !worth_more(plan, &measure, pause_us, &ahead))) {
        decision.action = PLAN_HANDOVER;
        ahead.pause_us = pause_us;
        ahead.total_us = pause_us;
    } else if (!meets) {
        throttle_lower(plan, &measure, &ahead);
        throttle_raise(plan, &measure, &ahead);
        last_chance = measure.cut || (last_chance && !fits(plan, &measure, &ahead));
        maybe_give_up(plan, &measure, pause_us, last_chance, &decision);
    }
    if (decision.action == PLAN_POSTCOPY) {
        ahead = postcopy_outcome(&measure);
    }
    predict(&measure, &ahead, &decision);
    decision.throttles_all = plan->throttles_all;
    decision.throttle_percent = plan->throttle_percent;
    *ret_decision = decision;
}
