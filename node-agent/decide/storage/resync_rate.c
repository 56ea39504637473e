/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/resync_rate.h"

#include "base/clock.h"

#define SAMPLE_MS      2000u
#define SAMPLES_NEEDED 4u

uint64_t resync_rate_update(struct resync_rate *rate, uint64_t behind_bytes, uint64_t now_ms)
{
    if (behind_bytes == 0 || behind_bytes > rate->behind_bytes) {
        *rate = (struct resync_rate){.behind_bytes = behind_bytes, .sampled_ms = now_ms};
    } else if (now_ms - rate->sampled_ms >= SAMPLE_MS) {
        uint64_t sample = (rate->behind_bytes - behind_bytes) * MS_PER_S / (now_ms - rate->sampled_ms);
        /* The resync began at some point within the first sample that shows progress, so that one has no weight. */
        if (rate->samples > 0) {
            rate->bytes_per_second = (rate->bytes_per_second * (rate->samples - 1) + sample) / rate->samples;
        }
        if (rate->samples < SAMPLES_NEEDED && (rate->samples > 0 || sample > 0)) {
            rate->samples++;
        }
        rate->behind_bytes = behind_bytes;
        rate->sampled_ms = now_ms;
    }
    return rate->samples == SAMPLES_NEEDED ? rate->bytes_per_second : 0;
}
