/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a sequence of items on several threads, but keeps their input and output in order, so that a hard disk does not
 * seek. An item stays on one thread, and so in one CPU's cache. The threads inherit the caller's priority.
 */
#ifndef DROVER_STANDBY_TRANSFER_PIPELINE_H
#define DROVER_STANDBY_TRANSFER_PIPELINE_H

#include <stdbool.h>

#define PIPELINE_THREADS_MAX 8u

/* `thread` is the index of the calling thread, under which the owner keeps the item. */
struct pipeline_ops {
    int (*input)(void *owner, unsigned thread, bool *ret_last); /* one at a time */
    int (*work)(void *owner, unsigned thread);                  /* in parallel; optional */
    int (*output)(void *owner, unsigned thread);                /* one at a time, in the order of the input */
};

/* The threads that are worth starting for `wanted`, given this process's CPUs. At least 1. */
unsigned pipeline_threads(unsigned wanted);
/* Runs at least one item. Returns the error of the earliest item that failed; no later one is output. */
int pipeline_run(const struct pipeline_ops *ops, void *owner, unsigned threads);

#endif
