/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/shared_job.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "node-agent/child/child_watch.h"

struct child {
    const struct store_work *work;
    struct store_result *result;
};

static int run(const void *context)
{
    const struct child *child = context;
    (void)setpgid(0, 0);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)prctl(PR_SET_NAME, "drover-pool");
    store_work_run(child->work, child->result);
    return 0;
}

static void finish(struct shared_job *job)
{
    struct store_result *result = TAKE(job->result);
    job->done(job->owner, result);
    (void)munmap(result, sizeof(*result));
}

static void on_ended(void *owner, int status)
{
    struct shared_job *job = owner;
    job->watch = NULL;
    if (job->result != NULL) {
        if (status != 0) {
            (void)error_set(&job->result->error, -EIO, "the storage job ended with status %d: see the journal", status);
        }
        finish(job);
    }
    job->idle(job->owner);
}

int shared_job_start(struct shared_job *job, uv_loop_t *loop, const struct store_work *work, uint32_t limit_ms)
{
    CHECK(!shared_job_is_busy(job));
    struct store_result *result =
        mmap(NULL, sizeof(*result), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (result == MAP_FAILED) {
        return -ENOMEM;
    }
    (void)error_set(&result->error, -EIO, "the storage job ended without a result: see the journal");
    const struct child child = {work, result};
    const struct process_command command = {.function = run,
                                            .context = &child,
                                            .fds = {PROCESS_NONE, PROCESS_INHERIT, PROCESS_INHERIT},
                                            .death_signal = SIGKILL};
    int rv = child_watch_start(loop, &command, on_ended, job, &job->watch);
    if (rv != 0) {
        (void)munmap(result, sizeof(*result));
        return rv;
    }
    (void)setpgid(job->watch->process.pid, 0); /* whichever process is first */
    job->result = result;
    job->deadline_ms = limit_ms != 0 ? clock_now_ms() + limit_ms : UINT64_MAX;
    return 0;
}

bool shared_job_is_busy(const struct shared_job *job)
{
    return job->watch != NULL;
}

static void abort_with(struct shared_job *job, int code, const char *text)
{
    if (job->result != NULL) {
        struct store_result result = {0}; /* the dying process may still write to the other one */
        (void)kill(-job->watch->process.pid, SIGKILL);
        (void)munmap(TAKE(job->result), sizeof(result));
        (void)error_set(&result.error, code, "%s", text);
        job->done(job->owner, &result);
    }
}

void shared_job_check(struct shared_job *job, uint64_t now_ms)
{
    if (now_ms >= job->deadline_ms) {
        abort_with(job, -ETIMEDOUT, "the pool's server is not responding: check its address, and the network");
    }
}

void shared_job_cancel(struct shared_job *job)
{
    abort_with(job, DROVER_ECANCELLED, "the storage job was cancelled");
}

void shared_job_close(struct shared_job *job)
{
    shared_job_cancel(job);
    if (job->watch != NULL) {
        child_watch_abandon(TAKE(job->watch));
    }
}
