/* SPDX-License-Identifier: Apache-2.0 */
#include "migration/forward/forward_source.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "migration/forward/forward_counts.h"
#include "migration/network.h"
#include "migration/source_internal.h"

/* The guest can work on one batch while the next is read, and post-copy pages wait for at most one. */
#define BATCH_BYTES ((size_t)64 * 1024)
/* Ends a step even if a flood never lets the queues run empty. */
#define STEP_FRAMES 16384u
/* How often empty queues are read again. Frames of the pause do not wait for this. */
#define POLL_MS 1u

void forward_source_prepare(struct migration_source *source)
{
    struct migration_network *network = source->config.guest->network;
    if (source->version >= WIRE_VERSION_NETWORK && network != NULL && network->ops->prepare(network)) {
        source->forward.state = FORWARD_STATE_PREPARED;
    }
}

int forward_source_start(struct migration_source *source)
{
    struct forward_source *forward = &source->forward;
    if (forward->state == FORWARD_STATE_PREPARED) {
        forward->state = FORWARD_STATE_SENDING;
        forward->bytes_left = MIGRATION_FORWARD_BYTES_MAX;
        forward->until_ms = clock_now_ms() + source->config.times.forward_ms;
        forward->quiet_ms = clock_now_ms() + source->config.times.forward_quiet_ms;
    }
    if (source->version >= WIRE_VERSION_NETWORK) {
        forward_counts_publish(&source->board, forward->counts, forward->state != FORWARD_STATE_OFF);
    }
    return forward_source_step(source);
}

/* Fills the batch, and adds to `counts`. True: the queues are empty. */
static bool collect(struct migration_source *source, struct buffer *batch, struct wire_forwarded *counts)
{
    struct forward_source *forward = &source->forward;
    struct migration_network *network = source->config.guest->network;
    for (unsigned i = 0; i < STEP_FRAMES && batch->size < BATCH_BYTES; i++) {
        struct migration_frame frame;
        enum migration_taken taken = network->ops->take(network, &frame);
        if (taken == MIGRATION_TAKEN_NOTHING) {
            return true;
        }
        if (taken == MIGRATION_TAKEN_ECHO) {
            continue;
        }
        if (taken == MIGRATION_TAKEN_DIRECT) {
            forward->quiet_ms = clock_now_ms() + source->config.times.forward_quiet_ms;
        }
        uint64_t bytes = frame.size + MIGRATION_FRAME_OVERHEAD_BYTES;
        if (bytes <= forward->bytes_left && wire_forward_add(batch, &frame) == 0) {
            forward->bytes_left -= bytes;
            counts->forwarded++;
        } else {
            counts->dropped++;
        }
    }
    return false;
}

static int batch_send(struct migration_source *source, const struct buffer *batch, struct wire_forwarded counts)
{
    struct forward_source *forward = &source->forward;
    const struct wire_forward message = {
        .stage = forward->stage,
        .dropped = counts.dropped < UINT32_MAX ? (uint32_t)counts.dropped : UINT32_MAX,
        .batch = batch->data,
        .batch_size = batch->size,
    };
    CLEANUP(buffer_done) struct buffer encoded = {0};
    int rv = wire_forward_encode(&encoded, &message);
    rv = rv != 0 ? rv : stream_out_frames(&source->out, &encoded, NULL);
    forward->counts.forwarded += rv == 0 ? counts.forwarded : 0;
    forward->counts.dropped += counts.dropped + (rv == 0 ? 0 : counts.forwarded);
    forward_counts_publish(&source->board, forward->counts, true);
    return rv;
}

int forward_source_step(struct migration_source *source)
{
    struct forward_source *forward = &source->forward;
    struct migration_network *network = source->config.guest->network;
    if (forward->state != FORWARD_STATE_SENDING) {
        return 0;
    }
    CLEANUP(buffer_done) struct buffer batch = {0};
    struct wire_forwarded counts = {0};
    enum wire_forward_stage before = forward->stage;
    uint64_t now_ms = clock_now_ms(); /* read first, so that a stall of this thread does not count as quiet */
    bool is_late = now_ms >= forward->until_ms;
    if (is_late) {
        /* One more batch is sent, and the rest only counted. */
        forward->bytes_left = forward->bytes_left < BATCH_BYTES ? forward->bytes_left : BATCH_BYTES;
    }
    forward->is_empty = collect(source, &batch, &counts);
    if (is_late || (forward->is_empty && now_ms >= forward->quiet_ms)) {
        forward->stage = WIRE_FORWARD_LAST;
        forward->state = FORWARD_STATE_SENT;
        counts.dropped += network->ops->overflow(network);
    } else if (forward->is_empty) {
        forward->stage = WIRE_FORWARD_CAUGHT_UP;
    }
    bool has_news = batch.size > 0 || counts.dropped > 0 || forward->stage != before;
    return has_news ? batch_send(source, &batch, counts) : 0;
}

uint32_t forward_source_wait_ms(const struct migration_source *source, uint32_t most_ms)
{
    if (source->forward.state != FORWARD_STATE_SENDING || most_ms == 0) {
        return most_ms;
    }
    return source->forward.is_empty ? POLL_MS : 0;
}

void forward_source_confirm(struct migration_source *source, const uint8_t *payload, size_t size)
{
    if (source->forward.state == FORWARD_STATE_SENT) {
        (void)wire_forwarded_decode(payload, size, &source->forward.counts); /* else our own counts stay */
        forward_source_stop(source);
    }
}

void forward_source_finish(struct migration_source *source)
{
    struct forward_source *forward = &source->forward;
    uint32_t forward_ms = source->config.times.forward_ms;
    uint64_t until_ms = forward->until_ms + forward_ms;
    source->link->ops->set_cancel(source->link, -1);
    source->out.idle_ms = forward_ms;
    while (forward->state >= FORWARD_STATE_SENDING && forward_source_step(source) == 0) {
        enum wire_type type;
        const uint8_t *payload;
        size_t size;
        int rv = stream_in_message(&source->in, forward_source_wait_ms(source, forward_ms), until_ms, &type, &payload,
                                   &size);
        if (rv == 0 && type == WIRE_FORWARDED) {
            forward_source_confirm(source, payload, size);
        }
        bool is_overdue = forward->state == FORWARD_STATE_SENT && (rv != 0 || clock_now_ms() >= until_ms);
        if (is_overdue || (rv != 0 && rv != DROVER_ETIMEDOUT2)) {
            break;
        }
    }
    forward_source_stop(source);
}

void forward_source_stop(struct migration_source *source)
{
    struct forward_source *forward = &source->forward;
    struct migration_network *network = source->config.guest->network;
    if (forward->state == FORWARD_STATE_SENDING) {
        CLEANUP(buffer_done) struct buffer nothing = {0};
        forward->bytes_left = 0;
        (void)collect(source, &nothing, &forward->counts); /* counts what is left behind */
        forward->counts.dropped += network->ops->overflow(network);
    }
    if (forward->state >= FORWARD_STATE_SENDING) {
        forward_counts_publish(&source->board, forward->counts, false);
        network->ops->counted(network);
    }
    forward->state = FORWARD_STATE_OFF;
}
