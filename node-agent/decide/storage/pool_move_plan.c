/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/pool_move_plan.h"

#include "consensus/state/pool/pool_move.h"

#define PROGRESS_MS 3000u

/* The end of a phase is reported at once, and then repeated until the state shows it. */
static enum pool_move_step report(enum pool_move_step step, const Drover__PoolMove *move,
                                  const struct pool_move_seen *seen, uint64_t now_ms)
{
    bool is_progress = step == POOL_MOVE_REPORT_PROGRESS;
    bool is_news = !is_progress && (seen->reported_phase != move->phase || !seen->reported_end);
    bool is_due = is_news || now_ms >= seen->reported_ms + (is_progress ? PROGRESS_MS : POOL_MOVE_RETRY_MS);
    return is_due && !seen->report_in_flight ? step : POOL_MOVE_WAIT;
}

/* The copy starts only once, because it relies on a blank target. */
static enum pool_move_step plan_copy(const Drover__PoolMove *move, const struct pool_move_seen *seen, uint64_t now_ms)
{
    bool cuts_over = move->phase == POOL_MOVE_PHASE(CUTOVER);
    switch (seen->copy) {
    case POOL_MOVE_COPY_NONE:
        return !cuts_over && seen->source_open && seen->target_open && seen->copy_count < POOL_MOVE_COPIES_MAX
                   ? POOL_MOVE_START_COPY
                   : POOL_MOVE_WAIT;
    case POOL_MOVE_COPY_RUNNING:
        return report(POOL_MOVE_REPORT_PROGRESS, move, seen, now_ms);
    case POOL_MOVE_COPY_CONVERGED:
        if (cuts_over) {
            return seen->target_open ? POOL_MOVE_ALLOW_CUTOVER : POOL_MOVE_WAIT;
        }
        return move->converged ? POOL_MOVE_WAIT : report(POOL_MOVE_REPORT_DONE, move, seen, now_ms);
    case POOL_MOVE_COPY_COMPLETE:
        return report(POOL_MOVE_REPORT_DONE, move, seen, now_ms);
    case POOL_MOVE_COPY_FAILED:
        return report(POOL_MOVE_REPORT_PROBLEM, move, seen, now_ms);
    default:
        return POOL_MOVE_WAIT;
    }
}

/* Only the log decides between the two sides, never a timeout. */
static enum pool_move_step plan_outcome(const Drover__PoolMove *move, const struct pool_move_seen *seen,
                                        uint64_t now_ms)
{
    if (seen->copy >= POOL_MOVE_COPY_RUNNING && seen->copy <= POOL_MOVE_COPY_FINISHING) {
        return POOL_MOVE_STOP_COPY;
    }
    if (seen->vmm_told) {
        return report(POOL_MOVE_REPORT_DONE, move, seen, now_ms);
    }
    if (seen->vmm_failed_ms != 0 && now_ms < seen->vmm_failed_ms + POOL_MOVE_RETRY_MS) {
        return report(POOL_MOVE_REPORT_PROGRESS, move, seen, now_ms);
    }
    bool is_ready = move->phase == POOL_MOVE_PHASE(RELEASE) || seen->target_open;
    return is_ready && !seen->is_telling ? POOL_MOVE_TELL_VMM : POOL_MOVE_WAIT;
}

enum pool_move_step pool_move_plan(const Drover__PoolMove *move, const struct pool_move_seen *seen, uint64_t now_ms)
{
    if (move->phase == POOL_MOVE_PHASE(CREATE)) {
        return POOL_MOVE_WAIT;
    }
    return move->phase >= POOL_MOVE_PHASE(SWITCH) ? plan_outcome(move, seen, now_ms) : plan_copy(move, seen, now_ms);
}
