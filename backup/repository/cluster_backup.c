/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/repository/cluster_backup.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "backup/failure.h"
#include "backup/repository/locks.h"
#include "backup/repository/restic.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "proto/legacy_texts.h"

#define NAME_SIZE 80u /* of a state, as restic calls it */
#define DAY_S     86400
#define LOST_S    3600 /* a cluster that is being lost saves its state once more, beside the one that takes its place */
#define DAYS_TOLD 2    /* after the other one has stopped */

static int save_file(const struct restic *restic, const char *path, const char *cluster, const char *at,
                     struct error *err)
{
    char folder[LIMIT_PATH_SIZE], line[512];
    const char *name = strrchr(path, '/');
    const char *const words[] = {"backup",
                                 "--host",
                                 "drover",
                                 "--force",
                                 "--time",
                                 at,
                                 name != NULL ? name + 1 : path,
                                 cluster != NULL ? "--tag" : NULL,
                                 cluster,
                                 NULL};
    struct restic_run run;
    (void)snprintf(folder, sizeof(folder), "%.*s", name != NULL ? (int)(name - path) : 1, name != NULL ? path : ".");
    int rv = restic_start(restic, words, folder, &run, err);
    if (rv != 0) {
        return rv;
    }
    while (fread(line, 1, sizeof(line), run.child.output) > 0) {
    }
    return restic_end(&run, err);
}

/* `full`: the place has no room for more than next to nothing. */
static void forget_older(const struct restic *restic, bool full)
{
    const char *const words[] = {"forget",
                                 "--group-by",
                                 "tags",
                                 "--keep-within",
                                 "2d",
                                 "--keep-daily",
                                 "7",
                                 "--keep-weekly",
                                 "4",
                                 "--keep-monthly",
                                 "12",
                                 "--prune",
                                 full ? "--max-repack-size" : NULL,
                                 "0",
                                 NULL};
    struct error unused = {0};
    locks_clear(restic, 0);
    (void)restic_do(restic, words, &unused); /* else after the next one */
}

void cluster_backup_thin(const struct restic *restic, const char *cluster)
{
    const char *const words[] = {"forget", "--tag",        cluster, "--group-by",    "",  "--keep-within",
                                 "2d",     "--keep-daily", "7",     "--keep-weekly", "4", "--keep-monthly",
                                 "12",     "--prune",      NULL};
    struct error unused = {0};
    (void)restic_do(restic, words, &unused); /* else after the next copy; or the other side does it */
}

static int64_t time_of(const json_t *state)
{
    const char *date = json_string_value(json_object_get(state, "time"));
    struct tm parts = {0};
    return date != NULL && strptime(date, "%Y-%m-%dT%H:%M:%S", &parts) != NULL ? timegm(&parts) : 0;
}

/* What was there before this cluster's first state is of one that was lost, whose place this one has taken. */
static int check_alone(const struct restic *restic, const char *cluster, int64_t now, struct error *err)
{
    static const char *const words[] = {"snapshots", "--json", NULL};
    struct restic_run run;
    const json_t *state;
    size_t i;
    int64_t first = INT64_MAX, other = 0;
    int rv = restic_start(restic, words, "/", &run, err);
    if (rv != 0) {
        return rv;
    }
    json_t *list = json_loadf(run.child.output, 0, NULL);
    json_array_foreach(list, i, state)
    {
        const char *tag = json_string_value(json_array_get(json_object_get(state, "tags"), 0));
        int64_t time = time_of(state);
        if (tag != NULL && strcmp(tag, cluster) == 0) {
            first = time < first ? time : first;
        } else if (tag != NULL && time > other && time < now + DAY_S) {
            other = time;
        }
    }
    json_decref(list);
    rv = restic_end(&run, err);
    return rv != 0 || first == INT64_MAX || other < first + LOST_S || other < now - DAYS_TOLD * DAY_S
               ? rv
               : error_refuse(err, DROVER_EINUSE, FAILURE_SHARED,
                              OLD_TEXT_BACKUP_SHARED ", and a restore could confuse the two: use a separate "
                                                     "directory for each cluster (drover backup target DIRECTORY)");
}

int cluster_backup_keep(const struct restic *restic, const char *path, const char *cluster, int64_t time, struct error *err)
{
    char at[32];
    time_t seconds = (time_t)time;
    struct tm parts;
    if (gmtime_r(&seconds, &parts) == NULL || strftime(at, sizeof(at), "%Y-%m-%d %H:%M:%S", &parts) == 0) {
        return error_set(err, DROVER_EBADINPUT, "the backup of the cluster state has no timestamp");
    }
    int rv = restic_make(restic, err);
    rv = rv != 0 ? rv : save_file(restic, path, cluster, at, err);
    if (rv == DROVER_ENOSPACE) {
        forget_older(restic, true);
        rv = save_file(restic, path, cluster, at, err);
    }
    if (rv == 0) {
        forget_older(restic, false);
    }
    return rv != 0 || cluster == NULL ? rv : check_alone(restic, cluster, time, err);
}

/* restic's "latest" goes by dates: what a wrong clock had dated a day ahead or more counts only where nothing else is. */
static int find_last(const struct restic *restic, int64_t now, char ret_name[NAME_SIZE], struct error *err)
{
    static const char *const words[] = {"snapshots", "--json", NULL};
    struct restic_run run;
    json_t *state;
    size_t i;
    int64_t last = 0;
    int rv = restic_start(restic, words, "/", &run, err);
    if (rv != 0) {
        return rv;
    }
    (void)snprintf(ret_name, NAME_SIZE, "latest");
    json_t *list = json_loadf(run.child.output, 0, NULL);
    json_array_foreach(list, i, state)
    {
        const char *name = json_string_value(json_object_get(state, "id"));
        int64_t time = name != NULL ? time_of(state) : 0;
        if (time > 0 && time < now + DAY_S && time >= last) {
            last = time;
            (void)snprintf(ret_name, NAME_SIZE, "%s", name);
        }
    }
    json_decref(list);
    return restic_end(&run, err);
}

int cluster_backup_find(const struct restic *restic, const char *target, const char *path, int64_t now, struct error *err)
{
    char data[65536], config[LIMIT_PATH_SIZE + 8], name[NAME_SIZE];
    const char *const words[] = {"dump", name, "/cluster.json", NULL};
    struct restic_run run;
    size_t got;
    (void)snprintf(config, sizeof(config), "%s/config", restic->repository);
    if (restic->login != NULL ? !restic_is_there(restic, err) : access(config, F_OK) != 0) {
        return restic->login != NULL && err->code != DROVER_ENOTFOUND
                   ? err->code
                   : error_set(
                         err, DROVER_ENOTFOUND,
                         "there are no cluster backups in %s: check the backup target, or omit --key for a new one",
                         target);
    }
    int rv = find_last(restic, now, name, err);
    if (rv != 0) {
        return rv;
    }
    (void)unlink(path);
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return error_set(err, -errno, "cannot write %s: %s", path, strerror(errno));
    }
    rv = restic_start(restic, words, "/", &run, err);
    if (rv != 0) {
        return rv;
    }
    bool wrote = true;
    while ((got = fread(data, 1, sizeof(data), run.child.output)) > 0) {
        wrote = wrote && write(fd, data, got) == (ssize_t)got;
    }
    rv = restic_end(&run, err);
    return rv != 0 || wrote ? rv : error_set(err, -EIO, "cannot write %s", path);
}
