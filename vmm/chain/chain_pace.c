/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/chain/chain_pace.h"

#define OUTRUN_BYTES (UINT64_C(64) << 20)
#define REST_BYTES   (UINT64_C(16) << 20)

enum chain_merge chain_pace_judge(struct chain_pace *pace, uint64_t done_bytes, uint64_t total_bytes)
{
    pace->first_bytes = pace->first_bytes != 0 ? pace->first_bytes : total_bytes;
    if (done_bytes <= 2 * pace->first_bytes + OUTRUN_BYTES) {
        return CHAIN_MERGE_COPYING;
    }
    if (pace->done_bytes == 0) {
        pace->done_bytes = done_bytes;
        pace->total_bytes = total_bytes;
    }
    if (total_bytes <= done_bytes + REST_BYTES) {
        return CHAIN_MERGE_READY;
    }
    /* From then on, the guest may write half of what is copied. */
    return total_bytes > pace->total_bytes + (done_bytes - pace->done_bytes) / 2 ? CHAIN_MERGE_BEHIND
                                                                                 : CHAIN_MERGE_OUTRUN;
}
