/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the jobs that droverd last wrote, and reports results to it. */
#ifndef DROVER_STANDBY_JOBS_H
#define DROVER_STANDBY_JOBS_H

#include <stdbool.h>
#include <sys/stat.h>

#include "proto/standby.pb-c.h"
#include "standby/disk_receiver.h"
#include "standby/wan_link.h"

#define JOBS_WORK(name) DROVER__STANDBY_WORK__STANDBY_WORK_##name
#define JOBS_DID(name)  DROVER__STANDBY_DID__STANDBY_DID_##name

/* All but `path` zeroed: it was not read yet. */
struct jobs {
    const char *path;
    Drover__StandbyView *now; /* NULL: there is none */
    struct stat seen;
};

/* True: it is another one, and nothing of the one before may be used. */
bool jobs_look(struct jobs *view);
void jobs_done(struct jobs *view);
/* NULL: none. */
const Drover__SiteView *jobs_site(const struct jobs *view, uint64_t site_id);
const Drover__StandbyJob *jobs_job(const Drover__SiteView *site, Drover__StandbyWork work, const char *key,
                                   const char *id);

/* One job of one process. It keeps its view. */
struct jobs_task {
    const struct jobs *view;
    const Drover__SiteView *site;
    const Drover__StandbyJob *job;
    const struct wan_link_pace *pace;
};
/* The job as droverd describes it now, valid until the next call or jobs_wants(). NULL: it has ended. */
const Drover__StandbyJob *jobs_latest(const struct jobs_task *task);
/* For pool_open(): where that disk of one of the job's versions is. */
const char *jobs_pool_word(const Drover__StandbyJob *job, const Drover__StandbyVersion *version, uint32_t place);
/* A disk of the job's own version is in the same pool as a disk of another one. */
bool jobs_share_pool(const Drover__StandbyJob *job, uint32_t place, const Drover__StandbyVersion *other,
                     uint32_t other_place);
/* Lists a disk's lost ranges (NULL: none) as in StandbyRead. Returns the number of bounds. */
size_t jobs_lost_bounds(const Drover__LostBlocks *lost, uint64_t ret_bounds[DISK_RECEIVER_BOUNDS_MAX]);
/* Whether droverd still wants it, and in the same way. */
bool jobs_wants(const struct jobs_task *task);

/* To droverd, from any of the processes. */
void jobs_tell(const struct jobs *view, const Drover__StandbyTold *told);
/* Fills in what the word is about; `uid` NULL: the job's version. */
void jobs_tell_word(const struct jobs_task *task, Drover__StandbyWord *word, const char *uid);
/* "FOLDER/NAME" among the notes. */
#define JOBS_PATH_SIZE 1200
void jobs_path(const struct jobs *view, char ret_path[JOBS_PATH_SIZE], const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Until it is closed, no other process has a lock of that name. -errno; -EWOULDBLOCK only without `wait`. */
int jobs_lock(const struct jobs *view, const char *name, bool wait);

#endif
