/* SPDX-License-Identifier: Apache-2.0 */
#include "selftest/pattern.h"

#define MIX UINT64_C(0x9e3779b97f4a7c15) /* odd, so multiplying by it loses nothing */

static uint64_t first_word(const struct pattern_block *block, uint64_t pass)
{
    uint64_t generation = (pass + block->number % PATTERN_PERIOD) / PATTERN_PERIOD;
    return ((block->number << 32 | generation) + 1) * MIX;
}

/* The words do not compress, so a migration's throughput is that of the link. */
static uint64_t next_word(uint64_t word)
{
    return (word ^ word >> 29) * MIX;
}

bool pattern_verify(const struct pattern_block *block, uint64_t pass)
{
    uint64_t word = pass > 0 ? first_word(block, pass - 1) : 0;
    for (size_t i = 0; pass > 0 && i < block->word_count; i++, word = next_word(word)) {
        if (block->words[i] != word) {
            return false;
        }
    }
    return true;
}

bool pattern_update(const struct pattern_block *block, uint64_t pass)
{
    uint64_t word = first_word(block, pass);
    if (pass > 0 && word == first_word(block, pass - 1)) {
        return false;
    }
    for (size_t i = 0; i < block->word_count; i++, word = next_word(word)) {
        block->words[i] = word;
    }
    return true;
}
