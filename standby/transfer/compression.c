/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/transfer/compression.h"

/* A shorter sample may fit in the socket's buffer, and then says nothing about the link. */
#define SAMPLE_BYTES (16u << 20)
#define SAMPLE_US    200000u
#define NOISE_PARTS  8u /* a wait below one such part of the time does not count */

void compression_observe(struct compression *compression, const struct compression_sample *sample)
{
    struct compression_sample *sum = &compression->sum;
    sum->bytes += sample->bytes;
    sum->total_us += sample->total_us;
    sum->link_us += sample->link_us;
    sum->limit_us += sample->limit_us;
    sum->disk_us += sample->disk_us;
    if (sum->total_us == 0 || (sum->bytes < SAMPLE_BYTES && sum->link_us + sum->limit_us < SAMPLE_US)) {
        return;
    }
    /* If the next batch is not ready, or a limit on disk bytes holds it back, sending faster only lengthens the wait for it. */
    uint64_t noise_us = sum->total_us / NOISE_PARTS;
    uint64_t waited_us = sum->disk_us + sum->limit_us > noise_us ? 0 : sum->link_us;
    if (waited_us > noise_us) {
        uint64_t share = compression->share + 1 + (waited_us - noise_us) * COMPRESSION_ALL / sum->total_us;
        compression->share = share < COMPRESSION_ALL ? (unsigned)share : COMPRESSION_ALL;
    } else if (compression->share > 0) {
        compression->share--;
    }
    *sum = (struct compression_sample){0};
}

bool compression_next(struct compression *compression)
{
    compression->credit = compression->credit % COMPRESSION_ALL + compression->share;
    return compression->credit >= COMPRESSION_ALL;
}
