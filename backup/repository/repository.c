/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/repository/repository.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "backup/repository/locks.h"
#include "backup/target/reserve.h"
#include "backup/target/target.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/formats/share.h"
#include "proto/backup_protocol.h"

#define FOUND_MAX      32u
#define MARK_NAME      "drover-backups"
#define FULL_MIB       1u
#define ROOM_ROUNDS    12u
#define ROOM_LEAST_MIB 32u /* two of restic's files */

/* Backups by restic's own names. */
struct found {
    char names[FOUND_MAX][REPOSITORY_NAME_SIZE];
    size_t count;
};

/* Where the target is mounted, if need be, and the VM's repository in it. */
static int open_target(struct repository *repository, const char *target, struct error *err)
{
    char login[LIMIT_PATH_SIZE + sizeof(BACKUP_SECOND_LOGIN)];
    (void)snprintf(login, sizeof(login), "%s%s", repository->restic.key_file,
                   target == repository->target ? "" : BACKUP_SECOND_LOGIN);
    struct share share;
    bool bucket = share_read(target, &share) && share.s3;
    int rv = bucket
                 ? bucket_open(&share, login, repository->folder, sizeof(repository->folder), &repository->login, err)
                 : target_open(target, login, repository->use, repository->folder, sizeof(repository->folder), err);
    repository->restic.login = bucket ? repository->login.list : NULL;
    if (rv != 0) {
        return rv;
    }
    int size = snprintf(repository->path, sizeof(repository->path), "%s/%s", repository->folder, repository->vm);
    size_t length = strlen(target);
    bool ends = length > 0 && target[length - 1] == '/'; /* "nfs://nas/" */
    (void)snprintf(repository->named, sizeof(repository->named), "%s%s%s", target, ends ? "" : "/", repository->vm);
    repository->restic.repository = repository->path;
    repository->restic.named = repository->named;
    repository->restic.no_lock =
        repository->use == TARGET_USE_ONLY && locks_are_refused(&repository->restic); /* copies need them */
    return size > 0 && (size_t)size < sizeof(repository->path)
               ? 0
               : error_set(err, DROVER_EBADINPUT, "%s is too long", target);
}

/* A NAS gets another name, or its backups are copied to a new one: then they are where the others go. */
int repository_open(struct repository *repository, struct error *err)
{
    struct error unused = {0};
    bool other = repository->second != NULL && strcmp(repository->second, repository->target) != 0;
    bool answers = !other || target_answers(repository->target);
    int rv = answers ? open_target(repository, repository->target, err) : 0;
    if (!other || (answers && rv == 0 && restic_is_there(&repository->restic, &unused))) {
        return rv;
    }
    if (open_target(repository, repository->second, &unused) == 0 && restic_is_there(&repository->restic, &unused)) {
        return 0;
    }
    return rv != 0 ? rv : open_target(repository, repository->target, err);
}

/* Whoever forgot to mount the share must not fill the folder below. */
int repository_check(const struct repository *repository, bool known, struct error *err)
{
    char path[LIMIT_PATH_SIZE + sizeof(MARK_NAME)];
    struct stat status;
    if (repository->restic.login != NULL) {
        return 0; /* restic says what is wrong there */
    }
    if (stat(repository->folder, &status) != 0 || !S_ISDIR(status.st_mode)) {
        return error_set(err, DROVER_ENOTFOUND,
                         "the directory %s does not exist: mount its share on every host, or create it on that share",
                         repository->target);
    }
    (void)snprintf(path, sizeof(path), "%s/%s", repository->folder, MARK_NAME);
    if (known && access(path, F_OK) != 0) {
        return error_set(err, DROVER_ENOTFOUND,
                         "%s contains none of the cluster's backups on this host: mount the same share as on the other "
                         "hosts. If the share is new, set it again (drover backup target) to start with full backups",
                         repository->target);
    }
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int error = errno;
    bool held =
        fd < 0 && repository->use != TARGET_USE_ONLY && access(path, F_OK) == 0; /* no file there may be changed */
    return fd >= 0 || held ? 0 : error_set(err, -error, "cannot write to %s: %s", repository->target, strerror(error));
}

/* All that restic has under these IDs: a try that broke off may have left another one. */
static int find_all(const struct repository *repository, const char *const ids[], size_t count, struct found *ret_found,
                    struct error *err)
{
    const char *words[REPOSITORY_FORGET_MAX * 2 + 3] = {"snapshots", "--json"};
    struct restic_run run;
    json_t *backup = NULL;
    size_t i = 0;
    for (i = 0; i < count && i < REPOSITORY_FORGET_MAX; i++) {
        words[2 + i * 2] = "--tag";
        words[3 + i * 2] = ids[i];
    }
    ret_found->count = 0;
    int rv = restic_start(&repository->restic, words, "/", &run, err);
    if (rv != 0) {
        return rv;
    }
    json_t *list = json_loadf(run.child.output, 0, NULL);
    json_array_foreach(list, i, backup)
    {
        const char *name = json_string_value(json_object_get(backup, "id"));
        if (name != NULL && ret_found->count < FOUND_MAX) {
            (void)snprintf(ret_found->names[ret_found->count++], REPOSITORY_NAME_SIZE, "%s", name);
        }
    }
    json_decref(list);
    return restic_end(&run, err);
}

int repository_has(const struct repository *repository, const char *const ids[], size_t count, bool ret_has[],
                   struct error *err)
{
    const char *words[REPOSITORY_FORGET_MAX * 2 + 3] = {"snapshots", "--json"};
    struct restic_run run;
    json_t *backup = NULL, *tag = NULL;
    size_t i = 0, k = 0, j = 0;
    for (i = 0; i < count && i < REPOSITORY_FORGET_MAX; i++) {
        words[2 + i * 2] = "--tag";
        words[3 + i * 2] = ids[i];
        ret_has[i] = false;
    }
    int rv = restic_start(&repository->restic, words, "/", &run, err);
    if (rv != 0) {
        return rv;
    }
    json_t *list = json_loadf(run.child.output, 0, NULL);
    json_array_foreach(list, i, backup)
    {
        json_array_foreach(json_object_get(backup, "tags"), k, tag)
        {
            for (j = 0; j < count && j < REPOSITORY_FORGET_MAX; j++) {
                ret_has[j] |= json_is_string(tag) && strcmp(json_string_value(tag), ids[j]) == 0;
            }
        }
    }
    json_decref(list);
    return restic_end(&run, err);
}

static int collect_ids(const struct repository *repository, json_t *ids, struct error *err)
{
    static const char *const words[] = {"snapshots", "--json", NULL};
    struct restic_run run;
    json_t *backup = NULL, *tag = NULL;
    size_t i = 0, k = 0;
    if (!restic_is_there(&repository->restic, err)) {
        return repository->restic.login == NULL || err->code == DROVER_ENOTFOUND ? 0 : err->code;
    }
    int rv = restic_start(&repository->restic, words, "/", &run, err);
    if (rv != 0) {
        return rv;
    }
    json_t *list = json_loadf(run.child.output, 0, NULL);
    bool whole = list != NULL;
    json_array_foreach(list, i, backup)
    {
        json_array_foreach(json_object_get(backup, "tags"), k, tag)
        {
            whole &= json_object_set_new(ids, json_string_value(tag), json_true()) == 0;
        }
    }
    json_decref(list);
    rv = restic_end(&run, err);
    return rv != 0 || whole ? rv
                            : error_set(err, DROVER_EMALFORMED, "cannot list the backups in %s", repository->named);
}

int repository_list(const struct repository *repository, const char *path, struct error *err)
{
    json_t *ids = json_object();
    int rv = collect_ids(repository, ids, err);
    if (rv == 0 && json_dump_file(ids, path, JSON_COMPACT) != 0) {
        rv = error_set(err, -EIO, "cannot write %s", path);
    }
    json_decref(ids);
    return rv;
}

int repository_find(const struct repository *repository, const char *id, char ret_name[REPOSITORY_NAME_SIZE],
                    struct error *err)
{
    struct found found;
    struct stat status;
    if (repository->restic.login == NULL && stat(repository->path, &status) != 0) {
        return error_set(err, DROVER_ENOTFOUND, "%s does not exist: mount the same share as on the other hosts",
                         repository->named);
    }
    struct repository unlocked = *repository; /* a check may hold the exclusive lock */
    unlocked.restic.no_lock = true;
    int rv = find_all(&unlocked, &id, 1, &found, err);
    if (rv == 0 && found.count == 0) {
        return error_set(err, DROVER_ENOTFOUND, "the backup no longer exists in %s", repository->named);
    }
    (void)snprintf(ret_name, REPOSITORY_NAME_SIZE, "%s", rv == 0 ? found.names[0] : "");
    return rv;
}

/* With further words for restic. */
static int forget_found(const struct repository *repository, const char *const ids[], size_t id_count,
                        const char *const options[], size_t *ret_count, struct error *err)
{
    const char *words[FOUND_MAX + 8] = {"forget"};
    struct found found;
    size_t count = 1;
    int rv = find_all(repository, ids, id_count, &found, err);
    for (size_t i = 0; options[i] != NULL; i++) {
        words[count++] = options[i];
    }
    for (size_t i = 0; rv == 0 && i < found.count; i++) {
        words[count++] = found.names[i];
    }
    if (rv == 0 && ret_count != NULL) {
        *ret_count = found.count;
    }
    return rv != 0 || found.count == 0 ? rv : restic_do(&repository->restic, words, err);
}

int repository_drop(const struct repository *repository, const char *const ids[], size_t count, struct error *err)
{
    static const char *const options[] = {NULL};
    return forget_found(repository, ids, count, options, NULL, err);
}

/* restic forgets first, and removes what nobody needs then. A try that broke off in between has left all of that. */
int repository_forget(const struct repository *repository, const char *const ids[], size_t count, struct error *err)
{
    static const char *const options[] = {"--prune", "--max-unused", "10%", NULL};
    static const char *const leftovers[] = {"prune", "--max-unused", "10%", NULL};
    size_t found = 0;
    if (count == 0) {
        return 0;
    }
    locks_clear(&repository->restic, 0);
    int rv = forget_found(repository, ids, count, options, &found, err);
    return rv != 0 || found > 0 ? rv : restic_do(&repository->restic, leftovers, err);
}

int repository_remove_leftovers(const struct repository *repository, struct error *err)
{
    static const char *const words[] = {"prune", "--max-repack-size", "0", NULL};
    return restic_do(&repository->restic, words, err);
}

static void remove_temporary_in(const char *path)
{
    DIR *directory = opendir(path);
    const struct dirent *entry;
    while (directory != NULL && (entry = readdir(directory)) != NULL) {
        if (strstr(entry->d_name, "-tmp-") != NULL) {
            (void)unlinkat(dirfd(directory), entry->d_name, 0); /* else it only takes space */
        }
    }
    if (directory != NULL) {
        (void)closedir(directory); /* it was only read */
    }
}

void repository_remove_temporary(const struct repository *repository)
{
    static const char *const others[] = {"index", "snapshots", "locks"};
    char path[LIMIT_PATH_SIZE + 16];
    if (repository->restic.login != NULL) {
        return; /* an object store has only whole files */
    }
    for (unsigned first = 0; first < 256; first++) {
        (void)snprintf(path, sizeof(path), "%s/data/%02x", repository->path, first);
        remove_temporary_in(path);
    }
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", repository->path, others[i]);
        remove_temporary_in(path);
    }
}

static uint64_t free_bytes(const struct repository *repository)
{
    struct statvfs status;
    return repository->restic.login != NULL          ? UINT64_MAX
           : statvfs(repository->path, &status) == 0 ? (uint64_t)status.f_bavail * status.f_frsize
                                                     : 0;
}

bool repository_is_full(const struct repository *repository)
{
    return free_bytes(repository) < (uint64_t)FULL_MIB << 20;
}

bool repository_is_short(const struct repository *repository)
{
    struct statvfs status; /* of the place: the repository may not be there yet */
    return repository->restic.login == NULL && statvfs(repository->folder, &status) == 0 &&
           (uint64_t)status.f_bavail * status.f_frsize < (uint64_t)ROOM_LEAST_MIB << 20;
}

/*
 * restic's files mostly have something that a later backup needs, too, so it writes that anew before it removes one. How much it may
 * write at once follows from the room that there is by then; it begins with the files that are needed least.
 */
int repository_make_room(const struct repository *repository, const char *const ids[], size_t count, struct error *err)
{
    char most[24];
    const char *const prune[] = {"prune", "--max-unused", "0", "--max-repack-size", most, NULL};
    struct error unused = {0};
    reserve_release(repository->folder);
    locks_clear(&repository->restic, 0);
    int rv = count > 0 ? repository_drop(repository, ids, count, err) : 0;
    rv = rv != 0 ? rv : repository_remove_leftovers(repository, err);
    uint64_t before = 0, now = free_bytes(repository);
    for (unsigned i = 0; rv == 0 && count > 0 && i < ROOM_ROUNDS && now > before + before / 8; i++) {
        before = now;
        (void)snprintf(most, sizeof(most), "%" PRIu64 "M", (2 * now >> 20) + ROOM_LEAST_MIB);
        if (restic_do(&repository->restic, prune, &unused) != 0) { /* it was too much: what that has left goes */
            (void)repository_remove_leftovers(repository, &unused);
        }
        now = free_bytes(repository);
    }
    return rv;
}

static uint64_t folder_bytes(const char *path)
{
    uint64_t bytes = 0;
    DIR *folder = opendir(path);
    const struct dirent *entry;
    struct stat file;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        bytes += fstatat(dirfd(folder), entry->d_name, &file, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(file.st_mode)
                     ? (uint64_t)file.st_size
                     : 0;
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    return bytes;
}

/* It takes the packs whose first byte, modulo M, is N less one. They are in a folder for each first byte. */
uint64_t repository_part_bytes(const struct repository *repository, const char *part)
{
    char path[LIMIT_PATH_SIZE + 16];
    unsigned number = 0, count = 0;
    uint64_t bytes = 0;
    if (sscanf(part, "%u/%u", &number, &count) != 2 || number == 0 || count == 0) {
        return 0;
    }
    for (unsigned first = number - 1; first < 256; first += count) {
        (void)snprintf(path, sizeof(path), "%s/data/%02x", repository->path, first);
        bytes += folder_bytes(path);
    }
    return bytes;
}
