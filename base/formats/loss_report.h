/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The frame by which droverd tells a migration's source VMM, through a tap, how many frames it could not put there.
 * No bridge passes a frame without a source address, so the network cannot forge it. Pure.
 *
 * | broadcast (6) | zeros (6) | local EtherType (2) | "lost" | total so far (4, big endian) | zeros |
 */
#ifndef DROVER_BASE_FORMATS_LOSS_REPORT_H
#define DROVER_BASE_FORMATS_LOSS_REPORT_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

#define LOSS_REPORT_SIZE      60u
#define LOSS_REPORT_HEAD      "\xff\xff\xff\xff\xff\xff\0\0\0\0\0\0\x88\xb5lost"
#define LOSS_REPORT_HEAD_SIZE (sizeof(LOSS_REPORT_HEAD) - 1)

static inline void loss_report_encode(uint32_t total, uint8_t ret_frame[LOSS_REPORT_SIZE])
{
    total = htobe32(total);
    memset(ret_frame, 0, LOSS_REPORT_SIZE);
    memcpy(ret_frame, LOSS_REPORT_HEAD, LOSS_REPORT_HEAD_SIZE);
    memcpy(ret_frame + LOSS_REPORT_HEAD_SIZE, &total, sizeof(total));
}

/* Returns the total, or 0 for any other frame. */
static inline uint32_t loss_report_decode(const uint8_t *frame, size_t size)
{
    uint32_t total = 0;
    if (size == LOSS_REPORT_SIZE && memcmp(frame, LOSS_REPORT_HEAD, LOSS_REPORT_HEAD_SIZE) == 0) {
        memcpy(&total, frame + LOSS_REPORT_HEAD_SIZE, sizeof(total));
    }
    return be32toh(total);
}

#endif
