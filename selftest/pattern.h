/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Data that can be verified without a copy. Each pass verifies every block and rewrites one in PATTERN_PERIOD, so a write
 * that a migration has lost shows in the next pass. Pure.
 */
#ifndef DROVER_SELFTEST_PATTERN_H
#define DROVER_SELFTEST_PATTERN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PATTERN_PERIOD 16u

struct pattern_block {
    uint64_t *words;
    size_t word_count;
    uint64_t number; /* of the block in its memory or disk */
};

/* Verifies what the previous pass has left. Pass 0 has nothing to verify. */
bool pattern_verify(const struct pattern_block *block, uint64_t pass);
/* Rewrites the block if this pass has to, and returns whether it did. Pass 0 writes all blocks. */
bool pattern_update(const struct pattern_block *block, uint64_t pass);

#endif
