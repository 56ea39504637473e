/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs store_work.h in a forked process. A job stays busy until its process is gone, even if it hangs in the kernel, so jobs
 * neither overlap nor pile up behind a hung server. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_SHARED_JOB_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_SHARED_JOB_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "storage/shared/store_work.h"

struct child_watch;

/* The caller zeroes it, and sets the first three members. */
struct shared_job {
    /* Once for each job: when it ends, or is killed. */
    void (*done)(void *owner, const struct store_result *result);
    void (*idle)(void *owner); /* afterwards, when the next one may start */
    void *owner;
    /* Private: */
    struct child_watch *watch;
    struct store_result *result; /* shared with the process; NULL after `done` */
    uint64_t deadline_ms;
};

/* A `limit_ms` of 0 means none. If it cannot start, it fails without a callback. */
int shared_job_start(struct shared_job *job, uv_loop_t *loop, const struct store_work *work, uint32_t limit_ms);
bool shared_job_is_busy(const struct shared_job *job);
/* Kills it if it is overdue. */
void shared_job_check(struct shared_job *job, uint64_t now_ms);
/* Calls `done` with DROVER_ECANCELLED, unless that has been called. */
void shared_job_cancel(struct shared_job *job);
/* Also stops waiting for the process. */
void shared_job_close(struct shared_job *job);

#endif
