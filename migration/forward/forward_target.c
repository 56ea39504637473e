/* SPDX-License-Identifier: Apache-2.0 */
#include "migration/forward/forward_target.h"

#include <errno.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "migration/forward/forward_counts.h"
#include "migration/network.h"
#include "migration/wire/stream.h"

void forward_target_prepare(struct forward_target *forward, struct migration_network *network,
                            struct status_board *board)
{
    *forward = (struct forward_target){.board = board, .network = network, .bytes_left = MIGRATION_FORWARD_BYTES_MAX};
    if (network != NULL) {
        network->ops->expect(network);
    }
}

void forward_target_start(struct forward_target *forward, const struct wire_go *go)
{
    if (forward->board != NULL) {
        forward->is_ongoing = go->forwards;
        forward_counts_publish(forward->board, forward->counts, forward->is_ongoing);
    }
}

static int give(struct forward_target *forward, const struct migration_frame *frame)
{
    uint64_t bytes = frame->size + MIGRATION_FRAME_OVERHEAD_BYTES;
    if (forward->network == NULL || bytes > forward->bytes_left) {
        return DROVER_ELIMIT;
    }
    forward->bytes_left -= bytes;
    return forward->network->ops->give(forward->network, frame);
}

void forward_target_take(struct forward_target *forward, const uint8_t *payload, size_t size, struct buffer *reply)
{
    struct wire_forward message;
    struct migration_frame frame;
    if (!forward->is_ongoing || wire_forward_decode(payload, size, &message) != 0) {
        forward_target_stop(forward);
        return;
    }
    forward->counts.dropped += message.dropped;
    while (wire_forward_next(&message, &frame)) {
        int rv = give(forward, &frame);
        forward->counts.forwarded += rv == 0;
        forward->counts.dropped += rv != 0 && rv != -EALREADY;
    }
    if (message.stage == WIRE_FORWARD_CAUGHT_UP && forward->network != NULL) {
        forward->network->ops->caught_up(forward->network);
    }
    if (message.stage == WIRE_FORWARD_LAST && forward->network != NULL) {
        forward->counts.dropped += forward->network->ops->target_overflow(forward->network);
    }
    forward->is_ongoing = message.stage != WIRE_FORWARD_LAST;
    forward_counts_publish(forward->board, forward->counts, forward->is_ongoing);
    if (!forward->is_ongoing) {
        forward_target_stop(forward);
        (void)wire_forwarded_encode(reply, &forward->counts); /* else the source keeps its own counts */
    }
}

void forward_target_finish(struct forward_target *forward, struct stream_in *in, struct stream_out *out,
                           uint32_t wait_ms)
{
    CLEANUP(buffer_done) struct buffer reply = {0};
    uint64_t until_ms = clock_now_ms() + wait_ms;
    enum wire_type type;
    const uint8_t *payload;
    size_t size;
    while (forward->is_ongoing && clock_now_ms() < until_ms &&
           stream_in_message(in, wait_ms, until_ms, &type, &payload, &size) == 0 && type == WIRE_FORWARD) {
        forward_target_take(forward, payload, size, &reply);
    }
    if (reply.size > 0) {
        (void)stream_out_frames(out, &reply, NULL); /* as above */
    }
    forward_target_stop(forward);
}

void forward_target_stop(struct forward_target *forward)
{
    if (forward->is_ongoing) {
        /* Without the source's last message, "none dropped" would be a guess. */
        struct migration_figures *figures = &status_board_lock(forward->board)->figures;
        figures->frames.is_known = figures->frames.is_ongoing = forward->is_ongoing = false;
        status_board_unlock(forward->board);
    }
    struct migration_network *network = TAKE(forward->network);
    if (network != NULL) {
        network->ops->end(network);
    }
}
