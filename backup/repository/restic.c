/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/repository/restic.h"

#include <dirent.h>
#include <errno.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/failure.h"
#include "backup/repository/damage_mark.h"
#include "backup/stall.h"
#include "backup/target/reserve.h"
#include "base/err.h"
#include "base/limits.h"
#include "proto/legacy_texts.h"

#define WORDS_MAX  64u
#define SAID_SIZE  8192u
#define LINE_HEAD  60 /* of a long complaint */
#define LINE_END   90
#define MAKE_TRIES 3u

int restic_start(const struct restic *restic, const char *const words[], const char *folder, struct restic_run *ret_run,
                 struct error *err)
{
    static const char *const none[] = {NULL};
    const char *const *login = restic->login != NULL        ? restic->login
                               : restic->from_login != NULL ? restic->from_login
                                                            : none;
    const char *arguments[WORDS_MAX + 8] = {"restic",          "--repo",         restic->repository,
                                            "--password-file", restic->key_file, "--no-cache"};
    size_t count = 6;
    if (restic->no_lock ||
        (restic->login == NULL && access(restic->repository, F_OK) == 0 && access(restic->repository, W_OK) != 0)) {
        arguments[count++] = "--no-lock"; /* a snapshot of the share, which can be read from all the same */
    }
    for (size_t i = 0; words[i] != NULL && i < WORDS_MAX; i++) {
        arguments[count++] = words[i];
    }
    ret_run->restic = restic;
    ret_run->stall = NULL;
    int rv = child_start_with(arguments, login, folder, &ret_run->child);
    return rv == 0 ? 0 : error_set(err, -EIO, "cannot start restic: %s", strerror(-rv));
}

void restic_watch(struct restic_run *run)
{
    run->stall = stall_watch(run->child.process.pid, run->restic->login == NULL ? run->restic->repository : "");
}

static bool says_damage(const char *said)
{
    static const char *const words[] = {"repository contains errors",
                                        "ciphertext verification failed",
                                        "not found in repository",
                                        "invalid data returned",
                                        "unexpected EOF",
                                        "does not match"};
    bool found = false;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        found |= strstr(said, words[i]) != NULL;
    }
    return found;
}

/* So it does to whoever reads while old backups are removed: it has the index of before. */
static bool says_missing(const char *said)
{
    return strstr(said, "(<data/") != NULL && strstr(said, "no such file or directory") != NULL;
}

/* Without these two files nothing there can be read, nor mended. */
static bool says_closed(const char *said)
{
    static const char *const words[] = {"config file", "config or key", "Unmarshal: "};
    bool found = false;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        found |= strstr(said, words[i]) != NULL;
    }
    return found;
}

static int explain_closed(const char *repository, struct error *err)
{
    return error_set(err, -EIO,
                     "cannot open the backups in %s: restic's 'config' file or its key in 'keys' is missing or "
                     "damaged. Restore it from an offsite copy, or rename the directory to start with a full "
                     "backup",
                     repository);
}

/* Newer ones say it as JSON where the rest is asked for as JSON. */
static json_t *read_message(const char *said)
{
    const char *object = strstr(said, "{\"message_type\":\"exit_error\"");
    json_t *error = object != NULL ? json_loads(object, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    json_t *message = json_incref(json_object_get(error, "message"));
    json_decref(error);
    return message;
}

/* What servers of S3 say of something that is not there. */
static bool says_nothing_there(const char *said)
{
    return strstr(said, "does not exist") != NULL && strstr(said, "bucket does not exist") == NULL;
}

/* A server that restic asks itself. False: it is something else. */
static bool explain_server(const char *repository, const char *said, struct error *err)
{
    static const char *const refusals[] = {"Access Denied", "AccessDenied", "Key Id you provided does not exist",
                                           "signature we calculated"};
    static const char *const silences[] = {"no such host",     "connection refused",     "i/o timeout",
                                           "no route to host", "network is unreachable", "certificate"};
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        if (strstr(said, refusals[i]) != NULL) {
            (void)error_set(
                err, -EACCES,
                "the server rejected the key for %s: set the target again with its secret (--password FILE)",
                repository);
            return true;
        }
    }
    for (size_t i = 0; i < sizeof(silences) / sizeof(silences[0]); i++) {
        if (strstr(said, silences[i]) != NULL) {
            (void)error_set(err, -EIO, "cannot reach %s: %s", repository, silences[i]);
            return true;
        }
    }
    if (says_nothing_there(said)) {
        (void)error_set(err, DROVER_ENOTFOUND, "there are no backups in %s", repository);
        return true;
    }
    return false;
}

void restic_explain(const char *repository, const char *said, struct error *err)
{
    char line[ERROR_TEXT_SIZE / 2];
    json_t *message = read_message(said);
    const char *text = json_string_length(message) > 0 ? json_string_value(message) : said;
    const char *fatal = strstr(text, "Fatal: ");
    const char *from = fatal != NULL ? fatal + strlen("Fatal: ") : text;
    size_t length = strcspn(from, "\r\n");
    if (length < sizeof(line)) {
        (void)snprintf(line, sizeof(line), "%.*s", (int)length, from);
    } else { /* the reason is at its end */
        (void)snprintf(line, sizeof(line), "%.*s...%.*s", LINE_HEAD, from, LINE_END, from + length - LINE_END);
    }
    json_decref(message);
    if (strstr(said, "wrong password") != NULL) {
        (void)error_set(
            err, DROVER_EBADINPUT,
            "the backups in %s were made with another key: specify that key (drover backup target TARGET --key KEY)",
            repository);
    } else if (strstr(said, "unsupported repository version") != NULL) {
        (void)error_set(err, DROVER_EVERSION,
                        "%s was written by a newer restic: update the package restic on all hosts", repository);
    } else if (strstr(said, "no space left") != NULL || strstr(said, "disk quota exceeded") != NULL) {
        (void)error_set(err, DROVER_ENOSPACE, "no space left in %s: free some space, or choose another backup target",
                        repository);
    } else if (strstr(said, "already locked by") != NULL) { /* not exclusively */
        (void)error_refuse(
            err, DROVER_EINUSE, FAILURE_BUSY,
            "another backup or restore is using %s, or was interrupted in the last 30 minutes: " OLD_TEXT_BACKUP_BUSY,
            repository);
    } else if (strstr(said, "already locked") != NULL) {
        (void)error_refuse(err, DROVER_EINUSE, FAILURE_BUSY,
                           "another host is pruning or checking the backups in %s: " OLD_TEXT_BACKUP_BUSY,
                           repository);
    } else if (says_closed(said)) {
        (void)explain_closed(repository, err);
    } else if (says_damage(said)) {
        (void)error_set(err, DROVER_EMALFORMED,
                        "the backups in %s are damaged: some data is modified or missing. The VM's next backup "
                        "will be a full one and repairs what it can",
                        repository);
    } else if (says_missing(said)) {
        (void)error_set(err, DROVER_EMALFORMED,
                        "backup data is missing in %s: older backups were just pruned, or the backups are damaged. Try again; the VM's next backup checks it and repairs what it can",
                        repository);
    } else if (strstr(said, "stale NFS file handle") != NULL || strstr(said, "input/output error") != NULL ||
               strstr(said, "transport endpoint is not connected") != NULL) {
        (void)error_set(err, -EIO, "%s is no longer reachable: %s", repository, line);
    } else {
        (void)error_set(err, -EIO, "restic: %s", line[0] != '\0' ? line : "failed without an error message");
    }
}

static void mark(const struct restic *restic, const char *said)
{
    if (restic->copies || restic->login != NULL) { /* the other place may be meant; or it is no folder */
        return;
    }
    if (says_missing(said) && !says_damage(said)) {
        damage_mark_suspect(restic->repository);
    } else {
        damage_mark_set(restic->repository);
    }
}

void restic_mark(const struct restic_run *run)
{
    char said[SAID_SIZE];
    ssize_t length = pread(run->child.process.fds[STDERR_FILENO], said, sizeof(said) - 1, 0);
    said[length > 0 ? length : 0] = '\0';
    mark(run->restic, said);
}

int restic_end(struct restic_run *run, struct error *err)
{
    char said[SAID_SIZE];
    int standing = stall_end(run->stall);
    run->stall = NULL;
    int rv = child_end(&run->child, said, sizeof(said));
    if (rv != 0 && standing == -ENOSPC) {
        restic_explain(run->restic->named, "no space left", err);
        return err->code;
    }
    if (rv != 0 && standing != 0) {
        return error_set(err, standing, "%s is no longer reachable: no data was transferred for several minutes",
                         run->restic->named);
    }
    if (rv == -ENOENT) {
        return error_set(err, rv, "restic is missing on this host: install the package restic");
    }
    if (rv != 0 && run->restic->login != NULL && explain_server(run->restic->named, said, err)) {
        return err->code;
    }
    if (rv != 0) {
        restic_explain(run->restic->named, said, err);
        if (strstr(said, "input/output error") != NULL && reserve_is_full(run->restic->repository)) {
            restic_explain(run->restic->named, "no space left", err);
        }
        if (err->code == DROVER_EMALFORMED) {
            mark(run->restic, said);
        }
        return err->code;
    }
    return 0;
}

int restic_do(const struct restic *restic, const char *const words[], struct error *err)
{
    struct restic_run run;
    char line[4096];
    int rv = restic_start(restic, words, "/", &run, err);
    if (rv != 0) {
        return rv;
    }
    restic_watch(&run);
    while (fgets(line, sizeof(line), run.child.output) != NULL) {
        stall_hear(run.stall, line);
    }
    return restic_end(&run, err);
}

static void remove_folder(const char *path)
{
    const char *const words[] = {"rm", "-rf", "--", path, NULL};
    struct child child;
    char unused[256];
    if (child_start(words, "/", &child) == 0) {
        (void)child_end(&child, unused, sizeof(unused)); /* else the next mkdir() fails */
    }
}

/* 0: the folder is missing or empty; 1: something is in it; -errno: unknown. */
static int look_into(const struct restic *restic, const char *name)
{
    char path[LIMIT_PATH_SIZE + 16];
    (void)snprintf(path, sizeof(path), "%s/%s", restic->repository, name);
    DIR *folder = opendir(path);
    const struct dirent *entry = NULL;
    if (folder == NULL) {
        return errno == ENOENT ? 0 : -errno;
    }
    errno = 0;
    while ((entry = readdir(folder)) != NULL && entry->d_name[0] == '.') {
    }
    int rv = entry != NULL ? 1 : -errno;
    (void)closedir(folder); /* it was only read */
    return rv;
}

/* What breaks off leaves a key, and of two keys restic may take the wrong one. Only a folder that was made here is ever removed, and
 * keys where nothing was ever saved. */
static int begin_repository(const struct restic *restic, const char *const words[], struct error *err)
{
    char keys[LIMIT_PATH_SIZE + 8];
    int rv = 0;
    (void)snprintf(keys, sizeof(keys), "%s/keys", restic->repository);
    for (unsigned i = 0; i < MAKE_TRIES; i++) {
        bool made = mkdir(restic->repository, 0700) == 0;
        if (!made && look_into(restic, "keys") > 0 && look_into(restic, "snapshots") == 0) {
            remove_folder(keys);
        }
        rv = restic_do(restic, words, err);
        if (rv == 0 || rv == -ETIMEDOUT || !made || look_into(restic, "snapshots") != 0) {
            break;
        }
        remove_folder(restic->repository);
    }
    return rv;
}

bool restic_is_there(const struct restic *restic, struct error *err)
{
    static const char *const words[] = {"cat", "config", "--no-lock", NULL};
    return restic->login == NULL ? access(restic->repository, F_OK) == 0 : restic_do(restic, words, err) == 0;
}

static int make(const struct restic *restic, const char *const words[], struct error *err)
{
    char path[LIMIT_PATH_SIZE + 8];
    if (restic->login != NULL) {
        return restic_is_there(restic, err)    ? 0
               : err->code != DROVER_ENOTFOUND ? err->code
                                               : restic_do(restic, words, err);
    }
    (void)snprintf(path, sizeof(path), "%s/config", restic->repository);
    if (access(path, F_OK) == 0) {
        return 0;
    }
    /* A share that fails to answer must not pass for an empty one: a new beginning removes the repository's keys. */
    int used = errno == ENOENT ? look_into(restic, "snapshots") : -errno;
    if (used < 0) {
        return error_set(err, used, "cannot read %s: %s", restic->named, strerror(-used));
    }
    return used > 0 ? explain_closed(restic->named, err) : begin_repository(restic, words, err);
}

int restic_make(const struct restic *restic, struct error *err)
{
    static const char *const words[] = {"init", NULL};
    return make(restic, words, err);
}

int restic_make_like(const struct restic *restic, const struct restic *from, struct error *err)
{
    const char *const words[] = {
        "init", "--copy-chunker-params", "--from-repo", from->repository, "--from-password-file", from->key_file, NULL};
    return make(restic, words, err);
}
