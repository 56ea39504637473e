/* SPDX-License-Identifier: Apache-2.0 */
/* Measures how long one durable write takes. Blocking, for about a quarter of a second on a slow drive. */
#ifndef DROVER_STORAGE_WRITE_TIME_H
#define DROVER_STORAGE_WRITE_TIME_H

#include <stddef.h>
#include <stdint.h>

#define WRITE_TIME_BYTES 4096u

/* Rewrites the block at `offset` with its own content, as a VM would write it. Nobody else may write to that block. */
int write_time_measure(int fd, uint64_t offset, uint32_t *ret_us);
/* The same in a file without a name. */
int write_time_measure_directory(const char *directory, uint32_t *ret_us);
/* The lower quartile, because other load only adds time; never 0. Sorts the samples, of which there is at least one. */
uint32_t write_time_typical(uint32_t *samples_us, size_t count);

#endif
