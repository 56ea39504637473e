/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs disk_work.h in a forked process, so that the loop never blocks. A job that times out is killed, and one that hangs in
 * the kernel is abandoned. Loop thread only.
 */
#ifndef DROVER_NODE_AGENT_DISK_JOB_H
#define DROVER_NODE_AGENT_DISK_JOB_H

#include <stdbool.h>
#include <uv.h>

#include "storage/disk/disk_task.h"

struct disk_job;
struct disk_jobs; /* all of one engine */

/* `result` is valid during the call. */
typedef void (*disk_job_done)(void *owner, struct disk_job *job, const struct disk_work_result *result);

int disk_jobs_create(uv_loop_t *loop, struct disk_jobs **ret_jobs);
/* `fill` (may be NULL) prepares the result that the process finds. `done` once, later;
 * not after disk_job_forget(). */
int disk_job_start(struct disk_jobs *jobs, const struct disk_work *work,
                   void (*fill)(void *owner, struct disk_work_result *result), disk_job_done done, void *owner,
                   struct disk_job **ret_job);
/* `told` when the process calls disk_work.tell(). */
void disk_job_listen(struct disk_job *job, void (*told)(void *owner));
/* It may take days from now on. */
void disk_job_be_patient(struct disk_job *job);
/* The memory that is shared with the job. */
struct disk_work_result *disk_job_result(struct disk_job *job);
/* Its process is killed. */
void disk_job_forget(struct disk_job *job);
/* Running jobs continue, without callbacks. Free `jobs` after `closed`. */
void disk_jobs_close(struct disk_jobs *jobs, void (*closed)(void *owner), void *owner);
void disk_jobs_free(struct disk_jobs *jobs);

#endif
