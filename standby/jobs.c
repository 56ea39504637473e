/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/jobs.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "proto/frame.h"
#include "storage/name.h"

static bool has_read(const struct jobs *view, const struct stat *file)
{
    return view->now != NULL && file->st_ino == view->seen.st_ino &&
           file->st_mtim.tv_sec == view->seen.st_mtim.tv_sec && file->st_mtim.tv_nsec == view->seen.st_mtim.tv_nsec;
}

bool jobs_look(struct jobs *view)
{
    struct stat now;
    CLEANUP(cleanup_fd) int fd = open(view->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &now) != 0 || has_read(view, &now)) {
        return false;
    }
    uint8_t *data = malloc((size_t)now.st_size + 1);
    Drover__StandbyView *fresh = data != NULL && read(fd, data, (size_t)now.st_size) == now.st_size
                                     ? drover__standby_view__unpack(NULL, (size_t)now.st_size, data)
                                     : NULL;
    free(data);
    if (fresh != NULL) {
        jobs_done(view);
        view->now = fresh;
        view->seen = now;
    }
    return fresh != NULL;
}

void jobs_done(struct jobs *view)
{
    wan_link_free(&view->now);
}

const Drover__SiteView *jobs_site(const struct jobs *view, uint64_t site_id)
{
    for (size_t i = 0; view->now != NULL && i < view->now->n_sites; i++) {
        if (view->now->sites[i]->site_id == site_id) {
            return view->now->sites[i];
        }
    }
    return NULL;
}

const Drover__StandbyJob *jobs_job(const Drover__SiteView *site, Drover__StandbyWork work, const char *key,
                                   const char *id)
{
    for (size_t i = 0; site != NULL && i < site->n_jobs; i++) {
        const Drover__StandbyJob *job = site->jobs[i];
        if (job->work == work && strcmp(job->key, key) == 0 && strcmp(job->version->id, id) == 0) {
            return job;
        }
    }
    return NULL;
}

/* NULL also if the file is gone or unreadable: an earlier version may lack a lost block. */
static const Drover__SiteView *latest_site(const struct jobs_task *task)
{
    static struct jobs later;
    later.path = task->view->path;
    struct stat file;
    bool current = stat(later.path, &file) == 0 && (has_read(&later, &file) || jobs_look(&later));
    return current ? jobs_site(&later, task->site->site_id) : NULL;
}

const Drover__StandbyJob *jobs_latest(const struct jobs_task *task)
{
    return jobs_job(latest_site(task), task->job->work, task->job->key, task->job->version->id);
}

const char *jobs_pool_word(const Drover__StandbyJob *job, const Drover__StandbyVersion *version, uint32_t place)
{
    for (size_t i = 0; i < job->n_pools; i++) {
        if (strcmp(job->pools[i]->volume, name_format("%s-%u", version->uid, place).text) == 0) {
            return job->pools[i]->pool;
        }
    }
    return "";
}

bool jobs_share_pool(const Drover__StandbyJob *job, uint32_t place, const Drover__StandbyVersion *other,
                     uint32_t other_place)
{
    return strcmp(jobs_pool_word(job, job->version, place), jobs_pool_word(job, other, other_place)) == 0;
}

size_t jobs_lost_bounds(const Drover__LostBlocks *lost, uint64_t ret_bounds[DISK_RECEIVER_BOUNDS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; lost != NULL && i < lost->n_ranges && count < DISK_RECEIVER_BOUNDS_MAX; i++) {
        ret_bounds[count++] = lost->ranges[i]->offset;
        ret_bounds[count++] = lost->ranges[i]->offset + lost->ranges[i]->bytes;
    }
    return count;
}

bool jobs_wants(const struct jobs_task *task)
{
    const Drover__SiteView *site = latest_site(task);
    const Drover__StandbyJob *job = jobs_job(site, task->job->work, task->job->key, task->job->version->id);
    return job != NULL && strcmp(job->version->uid, task->job->version->uid) == 0 &&
           (job->work != JOBS_WORK(RECEIVE) || job->n_others > 0 ||
            strcmp(site->carried_folder, task->site->carried_folder) == 0);
}

void jobs_path(const struct jobs *view, char ret_path[JOBS_PATH_SIZE], const char *format, ...)
{
    char name[128];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(name, sizeof(name), format, values);
    va_end(values);
    (void)snprintf(ret_path, JOBS_PATH_SIZE, "%.1050s/%s", view->now->folder, name);
}

int jobs_lock(const struct jobs *view, const char *name, bool wait)
{
    char path[JOBS_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%.1050s.%.64s", view->path, name);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    return fd >= 0 && flock(fd, LOCK_EX | (wait ? 0 : LOCK_NB)) == 0 ? take_fd(&fd) : -errno;
}

void jobs_tell(const struct jobs *view, const Drover__StandbyTold *told)
{
    CLEANUP(buffer_done) struct buffer packed = {0};
    CLEANUP(buffer_done) struct buffer frame = {0};
    CLEANUP(cleanup_fd) int lock = jobs_lock(view, "told", true);
    sigset_t ends, before;
    if (lock < 0 || buffer_reserve(&packed, drover__standby_told__get_packed_size(told) + 1) != 0 ||
        frame_encode(&frame, FRAME_KIND_CONTROL, packed.data, drover__standby_told__pack(told, packed.data),
                     LIMIT_FRAME_BYTES) != 0) {
        return; /* it is said again */
    }
    (void)sigemptyset(&ends);
    (void)sigaddset(&ends, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &ends, &before);
    if (file_write_all(STDOUT_FILENO, frame.data, frame.size) != 0) {
        _exit(1); /* droverd is gone */
    }
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
}

void jobs_tell_word(const struct jobs_task *task, Drover__StandbyWord *word, const char *uid)
{
    Drover__StandbyTold told = DROVER__STANDBY_TOLD__INIT;
    told.site_id = word->site_id = task->site->site_id;
    told.word = word;
    word->key = task->job->key;
    word->uid = uid != NULL ? (char *)(uintptr_t)uid : task->job->version->uid; /* only packed from */
    jobs_tell(task->view, &told);
}
