/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/storage/disk_job.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/process.h"
#include "storage/disk/disk_work.h"

#define WORD_FD       3
#define REAP_MS       1000u
#define LEFT_MOST     256u
#define ORDER_MS      60000u
#define LONG_ORDER_MS 600000u
#define LOOK_MS       300000u
#define POOL_MS       (7u * 24u * 3600u * 1000u) /* a device is emptied, and a pool checked, in its own time */

struct disk_job {
    struct disk_job *next;
    struct disk_jobs *jobs;
    struct disk_work_result *result; /* in memory that the process has, too */
    pid_t pid;
    int fd; /* at its end when the process is */
    uv_poll_t poll;
    uv_timer_t timer;
    unsigned handles;
    bool ended;
    disk_job_done done; /* NULL: nobody waits for it */
    void (*told)(void *owner);
    void *owner;
};

struct disk_jobs {
    uv_loop_t *loop;
    struct disk_job *first;
    uv_timer_t reaper;
    pid_t left[LEFT_MOST]; /* ended or killed, and not reaped yet */
    size_t left_count;
    bool reaper_open;
    void (*closed)(void *owner);
    void *closed_owner;
};

static uint32_t limit_ms(const struct disk_work *work)
{
    switch (work->kind) {
    case DISK_WORK_LOOK:
    case DISK_WORK_POOL_EXTEND:
    case DISK_WORK_POOL_UNLOCK:
        return LOOK_MS;
    case DISK_WORK_POOL_ADD:
    case DISK_WORK_POOL_REMOVE:
    case DISK_WORK_POOL_RECREATE:
    case DISK_WORK_POOL_ENCRYPT:
        return POOL_MS;
    case DISK_WORK_ORDER:
        return work->order.kind == DISK_ORDER_REMOVE ? POOL_MS /* a large one goes in its own time */
               : work->order.kind == DISK_ORDER_MAKE || work->order.kind == DISK_ORDER_GROW ? LONG_ORDER_MS
                                                                                            : ORDER_MS;
    case DISK_WORK_SNAPSHOT:
        return work->snapshot.step == DISK_SNAPSHOT_REMOVE ? POOL_MS : LONG_ORDER_MS;
    case DISK_WORK_SPACE:
    case DISK_WORK_PACE:
    case DISK_WORK_MEASURE:
    case DISK_WORK_TRAPS:
    case DISK_WORK_GATES:
        break;
    }
    return ORDER_MS;
}

/* ---- the end of one ---- */

static void on_reap(uv_timer_t *timer)
{
    struct disk_jobs *jobs = timer->data;
    size_t kept = 0;
    for (size_t i = 0; i < jobs->left_count; i++) {
        if (waitpid(jobs->left[i], NULL, WNOHANG) == 0) {
            jobs->left[kept++] = jobs->left[i];
        }
    }
    jobs->left_count = kept;
    if (kept == 0) {
        (void)uv_timer_stop(timer);
    }
}

static void leave(struct disk_jobs *jobs, pid_t pid)
{
    if (waitpid(pid, NULL, WNOHANG) == 0 && jobs->left_count < LEFT_MOST) {
        jobs->left[jobs->left_count++] = pid;
        CHECK(uv_is_active((uv_handle_t *)&jobs->reaper) || uv_timer_start(&jobs->reaper, on_reap, REAP_MS, REAP_MS) == 0);
    }
}

static void maybe_closed(struct disk_jobs *jobs)
{
    if (jobs->closed != NULL && jobs->first == NULL && !jobs->reaper_open) {
        jobs->closed(jobs->closed_owner);
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct disk_job *job = handle->data;
    struct disk_jobs *jobs = job->jobs;
    if (--job->handles > 0) {
        return;
    }
    struct disk_job **at = &jobs->first;
    while (*at != job) {
        at = &(*at)->next;
    }
    *at = job->next;
    (void)close(job->fd); /* only read */
    (void)munmap(job->result, sizeof(*job->result));
    free(job);
    maybe_closed(jobs);
}

static void end(struct disk_job *job)
{
    if (job->ended) {
        return;
    }
    job->ended = true;
    job->handles = 2;
    uv_close((uv_handle_t *)&job->poll, on_handle_closed);
    uv_close((uv_handle_t *)&job->timer, on_handle_closed);
    if (job->jobs->closed == NULL) {
        leave(job->jobs, job->pid);
    }
    if (job->done != NULL) {
        disk_job_done done = job->done;
        job->done = NULL;
        done(job->owner, job, job->result);
    }
}

static void on_end(uv_poll_t *poll, int status, int events)
{
    struct disk_job *job = poll->data;
    char unused;
    (void)status; /* its end, too */
    (void)events;
    ssize_t got = read(job->fd, &unused, 1);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (got == 1) {
        if (job->told != NULL && job->done != NULL) {
            job->told(job->owner);
        }
        return;
    }
    end(job);
}

static void on_late(uv_timer_t *timer)
{
    struct disk_job *job = timer->data;
    (void)kill(-job->pid, SIGKILL); /* with the tools that it runs */
    (void)error_set(
        &job->result->error, -ETIMEDOUT,
        "this host's storage is not responding: check `dmesg` for device errors");
    end(job);
}

/* ---- its beginning ---- */

static void tell(void)
{
    (void)!write(WORD_FD, "", 1); /* nobody is there any more: a limit ends it */
}

struct child {
    struct disk_work work;
    struct disk_work_result *result;
};

/* It has the memory of droverd, and nothing else of it: no socket, no lock, no handler. */
static int run(const void *context)
{
    const struct child *child = context;
    (void)setpgid(0, 0);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)prctl(PR_SET_NAME, "drover-disk");
    (void)fcntl(WORD_FD, F_SETFD, FD_CLOEXEC);
    disk_work_run(&child->work, child->result);
    return 0;
}

static int fork_it(struct disk_job *job, const struct disk_work *work)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -errno;
    }
    CLEANUP(cleanup_fd) int read_end = ends[0];
    CLEANUP(cleanup_fd) int write_end = ends[1];
    if (fcntl(read_end, F_SETFL, O_NONBLOCK) != 0) {
        return -errno;
    }
    struct child child = {*work, job->result};
    child.work.tell = tell;
    /* Such a job must not write to a snapshot that the next droverd takes again. */
    bool tracks = work->kind == DISK_WORK_SNAPSHOT && work->snapshot.step == DISK_SNAPSHOT_TRACK;
    const struct process_command command = {
        .function = run,
        .context = &child,
        .fds = {PROCESS_INHERIT, PROCESS_INHERIT, PROCESS_INHERIT, [WORD_FD] = write_end},
        .death_signal = tracks ? SIGTERM : 0};
    CLEANUP(process_close) struct process_handle process = {0};
    int rv = process_spawn(&command, &process);
    if (rv != 0) {
        return rv;
    }
    job->pid = process.pid;
    (void)setpgid(job->pid, job->pid); /* whoever is first */
    job->fd = take_fd(&read_end);
    return 0;
}

int disk_job_start(struct disk_jobs *jobs, const struct disk_work *work,
                   void (*fill)(void *owner, struct disk_work_result *result),
                   disk_job_done done, void *owner, struct disk_job **ret_job)
{
    void *memory = mmap(NULL, sizeof(struct disk_work_result), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) {
        return -ENOMEM;
    }
    struct disk_job *job = calloc(1, sizeof(*job));
    if (job == NULL) {
        (void)munmap(memory, sizeof(struct disk_work_result));
        return -ENOMEM;
    }
    job->jobs = jobs;
    job->result = memory;
    job->done = done;
    job->owner = owner;
    /* What holds if its process is killed. */
    (void)error_set(&job->result->error, DROVER_ECANCELLED, "it was interrupted");
    if (fill != NULL) {
        fill(owner, job->result);
    }
    int error = fork_it(job, work);
    if (error != 0) {
        (void)munmap(memory, sizeof(*job->result));
        free(job);
        return error;
    }
    job->poll.data = job;
    job->timer.data = job;
    CHECK(uv_timer_init(jobs->loop, &job->timer) == 0);
    CHECK(uv_poll_init(jobs->loop, &job->poll, job->fd) == 0);
    CHECK(uv_poll_start(&job->poll, UV_READABLE | UV_DISCONNECT, on_end) == 0);
    CHECK(uv_timer_start(&job->timer, on_late, limit_ms(work), 0) == 0);
    job->next = jobs->first;
    jobs->first = job;
    *ret_job = job;
    return 0;
}

void disk_job_listen(struct disk_job *job, void (*told)(void *owner))
{
    job->told = told;
}

void disk_job_be_patient(struct disk_job *job)
{
    CHECK(uv_timer_start(&job->timer, on_late, POOL_MS, 0) == 0);
}

struct disk_work_result *disk_job_result(struct disk_job *job)
{
    return job->result;
}

void disk_job_forget(struct disk_job *job)
{
    job->done = NULL;
    (void)kill(-job->pid, SIGKILL); /* gone already: as wanted */
    end(job);
}

/* ---- all of them ---- */

int disk_jobs_create(uv_loop_t *loop, struct disk_jobs **ret_jobs)
{
    struct disk_jobs *jobs = calloc(1, sizeof(*jobs));
    if (jobs == NULL) {
        return -ENOMEM;
    }
    jobs->loop = loop;
    jobs->reaper_open = true;
    jobs->reaper.data = jobs;
    CHECK(uv_timer_init(loop, &jobs->reaper) == 0);
    *ret_jobs = jobs;
    return 0;
}

static void on_reaper_closed(uv_handle_t *handle)
{
    struct disk_jobs *jobs = handle->data;
    jobs->reaper_open = false;
    maybe_closed(jobs);
}

void disk_jobs_close(struct disk_jobs *jobs, void (*closed)(void *owner), void *owner)
{
    jobs->closed = closed;
    jobs->closed_owner = owner;
    for (struct disk_job *job = jobs->first; job != NULL; job = job->next) {
        job->done = NULL;
        end(job);
    }
    uv_close((uv_handle_t *)&jobs->reaper, on_reaper_closed);
}

void disk_jobs_free(struct disk_jobs *jobs)
{
    if (jobs != NULL) {
        CHECK(jobs->first == NULL && !jobs->reaper_open);
        free(jobs);
    }
}
