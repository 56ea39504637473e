/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the merge of a top layer end, however fast the guest writes to it. Pure. */
#ifndef DROVER_VMM_CHAIN_CHAIN_PACE_H
#define DROVER_VMM_CHAIN_CHAIN_PACE_H

#include <stdint.h>

enum chain_merge {
    CHAIN_MERGE_COPYING,
    CHAIN_MERGE_OUTRUN, /* the guest gets one request at a time */
    CHAIN_MERGE_BEHIND, /* the guest waits */
    CHAIN_MERGE_READY,  /* the rest is copied while the guest waits */
};

/* Zeroed at the start of a merge. */
struct chain_pace {
    uint64_t first_bytes;             /* the first estimate */
    uint64_t done_bytes, total_bytes; /* when the guest had outrun it; 0: it has not */
};

/* The guest's writes add to `total_bytes`. */
enum chain_merge chain_pace_judge(struct chain_pace *pace, uint64_t done_bytes, uint64_t total_bytes);

#endif
