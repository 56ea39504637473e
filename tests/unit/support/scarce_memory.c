/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/scarce_memory.h"

#include <errno.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/cluster_state_load.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/support/unit.h"

static long allocations_left = SCARCE_MEMORY_UNLIMITED;

static bool fails(void)
{
    if (allocations_left == SCARCE_MEMORY_UNLIMITED) {
        return false;
    }
    if (allocations_left == 0) {
        return true;
    }
    allocations_left--;
    return false;
}

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *pointer, size_t size);
char *__real_strdup(const char *text);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *pointer, size_t size);
char *__wrap_strdup(const char *text);

void *__wrap_malloc(size_t size)
{
    return fails() ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t count, size_t size)
{
    return fails() ? NULL : __real_calloc(count, size);
}

void *__wrap_realloc(void *pointer, size_t size)
{
    return fails() ? NULL : __real_realloc(pointer, size);
}

char *__wrap_strdup(const char *text)
{
    return fails() ? NULL : __real_strdup(text);
}

void scarce_memory_allow(long count)
{
    allocations_left = count;
}

unsigned scarce_memory_apply(struct cluster_state *state, uint64_t index, const struct buffer *command)
{
    CLEANUP(buffer_done) struct buffer before = {0};
    CLEANUP(buffer_done) struct buffer after = {0};
    assert_int_equal(cluster_state_save(state, &before), 0);
    for (unsigned failing = 0;; failing++) {
        struct apply_result result;
        allocations_left = (long)failing;
        int rv = cluster_state_apply(state, index, command->data, command->size, &result);
        bool went_through = allocations_left != 0 || rv == 0;
        allocations_left = SCARCE_MEMORY_UNLIMITED;
        if (went_through) {
            assert_int_equal(rv, 0);
            return failing;
        }
        assert_int_equal(rv, -ENOMEM);
        after.size = 0;
        assert_int_equal(cluster_state_save(state, &after), 0);
        assert_int_equal(before.size, after.size);
        assert_memory_equal(before.data, after.data, before.size);
    }
}
