/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Restores huge pages in the background after memory was filled page by page (post-copy, an on-demand snapshot
 * restore). khugepaged would take hours for a large guest.
 */
#ifndef DROVER_VMM_MEMORY_RAM_COLLAPSE_H
#define DROVER_VMM_MEMORY_RAM_COLLAPSE_H

#include <stdatomic.h>

struct ram_backing;
struct ram_collapse;

/*
 * Each 2 MiB that has any data becomes a huge page, as if the guest had touched it. The work waits while `*paused` is
 * true. Borrows both until ram_collapse_free(). The threads inherit the caller's seccomp filter. Best effort: NULL if
 * the memory cannot have huge pages, or nothing could be started.
 */
struct ram_collapse *ram_collapse_start(const struct ram_backing *backing, const atomic_bool *paused);
/* Stops it wherever it is. NULL is fine. */
void ram_collapse_free(struct ram_collapse *collapse);

#endif
