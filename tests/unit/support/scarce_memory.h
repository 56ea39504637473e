/* SPDX-License-Identifier: Apache-2.0 */
/* Failing allocations, for tests whose linker wraps malloc, calloc, realloc and strdup. */
#ifndef DROVER_TESTS_UNIT_SUPPORT_SCARCE_MEMORY_H
#define DROVER_TESTS_UNIT_SUPPORT_SCARCE_MEMORY_H

#include <stdint.h>

#define SCARCE_MEMORY_UNLIMITED (-1)

struct buffer;
struct cluster_state;

/* All allocations after the next `count` fail. */
void scarce_memory_allow(long count);
/* Allows 0, 1, ... allocations until the command is applied. No failure may change the state. Returns their number. */
unsigned scarce_memory_apply(struct cluster_state *state, uint64_t index, const struct buffer *command);

#endif
