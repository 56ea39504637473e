/* SPDX-License-Identifier: Apache-2.0 */
/*
 * FORWARD
 *      0      2       4         8
 *      +------+-------+---------+---------------------------------------------------
 *      | type | stage | dropped | any number of (nic u16, queue u16, size u32, data)
 *      +------+-------+---------+---------------------------------------------------
 *
 * FORWARDED
 *      0      2           10        18
 *      +------+-----------+---------+
 *      | type | forwarded | dropped |
 *      +------+-----------+---------+
 */
#include "migration/wire/wire_forward.h"

#include "migration/network.h"
#include "migration/wire/wire_fields.h"

int wire_forward_add(struct buffer *batch, const struct migration_frame *frame)
{
    struct writer writer = {.payload = *batch};
    put_u16(&writer, frame->nic);
    put_u16(&writer, frame->queue);
    put_u32(&writer, (uint32_t)frame->size);
    put_bytes(&writer, frame->data, frame->size);
    if (writer.rv != 0) {
        writer.payload.size = batch->size;
    }
    *batch = writer.payload;
    return writer.rv;
}

int wire_forward_encode(struct buffer *out, const struct wire_forward *forward)
{
    struct writer writer = writer_open(WIRE_FORWARD);
    put_u16(&writer, (uint16_t)forward->stage);
    put_u32(&writer, forward->dropped);
    if (forward->batch_size > 0) {
        put_bytes(&writer, forward->batch, forward->batch_size);
    }
    return writer_close(&writer, out);
}

int wire_forward_decode(const uint8_t *payload, size_t size, struct wire_forward *ret_forward)
{
    struct reader reader = reader_open(payload, size);
    uint16_t stage = take_u16(&reader);
    uint32_t dropped = take_u32(&reader);
    if (reader.bad || stage > WIRE_FORWARD_LAST) {
        return DROVER_EMALFORMED;
    }
    const struct wire_forward forward = {
        .stage = (enum wire_forward_stage)stage, .dropped = dropped, .batch = reader.at, .batch_size = reader.left};
    struct migration_frame frame;
    for (struct wire_forward rest = forward; rest.batch_size > 0;) {
        if (!wire_forward_next(&rest, &frame)) {
            return DROVER_EMALFORMED;
        }
    }
    *ret_forward = forward;
    return 0;
}

bool wire_forward_next(struct wire_forward *forward, struct migration_frame *ret_frame)
{
    struct reader reader = {.at = forward->batch, .left = forward->batch_size};
    struct migration_frame frame = {.nic = take_u16(&reader)};
    frame.queue = take_u16(&reader);
    frame.size = take_u32(&reader);
    frame.data = take_bytes(&reader, frame.size);
    if (reader.bad || frame.size > MIGRATION_FRAME_BYTES_MAX) {
        return false;
    }
    forward->batch = reader.at;
    forward->batch_size = reader.left;
    *ret_frame = frame;
    return true;
}

int wire_forwarded_encode(struct buffer *out, const struct wire_forwarded *counts)
{
    struct writer writer = writer_open(WIRE_FORWARDED);
    put_u64(&writer, counts->forwarded);
    put_u64(&writer, counts->dropped);
    return writer_close(&writer, out);
}

int wire_forwarded_decode(const uint8_t *payload, size_t size, struct wire_forwarded *ret_counts)
{
    struct reader reader = reader_open(payload, size);
    struct wire_forwarded counts = {.forwarded = take_u64(&reader)};
    counts.dropped = take_u64(&reader);
    int rv = reader_close(&reader);
    if (rv == 0) {
        *ret_counts = counts;
    }
    return rv;
}
