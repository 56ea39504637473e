/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/maintenance.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/process.h"
#include "proto/backup_protocol.h"
#include "proto/standby_protocol.h"
#include "standby/receive.h"
#include "standby/site_volume.h"

#define TEST_UID     "test"
#define FULL_PERCENT 85u
#define LOOK_MS      500

int maintenance_remove(const struct jobs_task *task)
{
    const Drover__StandbyVersion *version = task->job->version,
                                 *near = task->job->n_others > 0 ? task->job->others[0] : NULL;
    Drover__StandbyWord word = DROVER__STANDBY_WORD__INIT;
    struct error err = {0};
    char lock_name[32];
    (void)snprintf(lock_name, sizeof(lock_name), "%.16s", task->job->key);
    char pattern[JOBS_PATH_SIZE];
    jobs_path(task->view, pattern, "disk-%s-1", version->uid);
    CLEANUP(cleanup_fd)
    int lock = access(pattern, F_OK) == 0 ? jobs_lock(task->view, lock_name, true) : -1; /* it may still be received */
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < version->n_disks; i++) {
        uint32_t place = version->disks[i]->place;
        const struct storage_pool pool = pool_open(jobs_pool_word(task->job, version, place));
        if (version->disks[i]->pool[0] != '\0' && pool_is_builtin(&pool)) {
            continue; /* its pool has been removed */
        }
        rv = pool.ops->remove(&pool, name_of_snapshot(version->uid, place).text,
                              near != NULL ? name_of_snapshot(near->uid, place).text : "", &err);
    }
    if (rv == 0) {
        receive_forget(task->view, version);
        word.did = JOBS_DID(REMOVE);
        jobs_tell_word(task, &word, NULL);
    }
    return rv;
}

/* ---- tests --------------------------------------------------------------------------- */

static const char *device_name(uint32_t place, char ret_path[64])
{
    (void)snprintf(ret_path, 64, STANDBY_TEST_DISK, place);
    return strrchr(ret_path, '/') + 1;
}

/* A note has the version and how many disks it has, from before the first volume until after the last. */
static void tidy(const struct jobs *view)
{
    const struct storage_pool *pool = pool_default();
    char note[JOBS_PATH_SIZE], uid[17], path[64];
    struct error err = {0};
    unsigned count = 0;
    jobs_path(view, note, "test");
    FILE *file = fopen(note, "re");
    if (file == NULL) {
        return;
    }
    int rv = fscanf(file, "%16s %u", uid, &count) == 2 && count <= LIMIT_VM_DISKS + 1 ? 0 : DROVER_EMALFORMED;
    (void)fclose(file); /* it was only read */
    for (uint32_t place = 1; rv == 0 && place <= count; place++) {
        for (unsigned tries = 0; (rv = device_map_remove(device_name(place, path))) == -EBUSY && tries < 20; tries++) {
            (void)poll(NULL, 0, LOOK_MS); /* its VMM is still ending */
        }
        rv = rv != 0 ? rv
                     : pool->ops->remove(pool, name_of_snapshot(TEST_UID, place).text,
                                         name_of_snapshot(uid, place).text, &err);
    }
    if (rv == 0 || rv == DROVER_EMALFORMED) {
        (void)unlink(note);
    }
}

void maintenance_tidy(const struct jobs *view)
{
    CLEANUP(cleanup_fd) int lock = jobs_lock(view, "test", true);
    tidy(view);
}

static int make_disk(const Drover__StandbyVersion *version, const Drover__BackupDisk *disk, struct error *err)
{
    const struct storage_pool *pool = pool_default();
    char path[64], uuid[32], text[64];
    const struct storage_name name = name_of_snapshot(TEST_UID, disk->place);
    struct volume volume = VOLUME_NONE;
    struct device_map_info info;
    int rv = site_volume_make(pool, name.text, disk->size_bytes, name_of_snapshot(version->uid, disk->place).text,
                              disk->size_bytes, SNAPSHOT_USE_RECOVERY, err);
    rv = rv != 0 ? rv : volume_open(pool, name.text, O_RDONLY, &volume, err);
    if (rv != 0) {
        return rv;
    }
    (void)close(volume.fd); /* it stays in use */
    (void)snprintf(text, sizeof(text), "%u:%u %llu", volume.device.major, volume.device.minor, DISK_VOLUME_HEAD / 512);
    (void)snprintf(uuid, sizeof(uuid), "DROVER-TEST-%" PRIu32, disk->place);
    const struct device_map_table table = {.target = "linear", .parameters = text, .sectors = disk->size_bytes / 512};
    rv = device_map_create(device_name(disk->place, path), uuid, &table, &info);
    return rv == 0 ? 0 : error_set(err, rv, "cannot create %s: %s", path, strerror(-rv));
}

/* The job's words are the command line of drover-vmm, beside which drover-backup is installed. */
static int start(const Drover__StandbyJob *job, struct process_handle *ret_process)
{
    char program[JOBS_PATH_SIZE];
    const char **words = calloc(job->n_words + 4, sizeof(*words));
    if (words == NULL) {
        return -ENOMEM;
    }
    process_beside(job->words[0], "drover-backup", program, sizeof(program));
    memcpy(words, (const char *[]){program, "boot", "--"}, 3 * sizeof(*words));
    memcpy(words + 3, job->words, job->n_words * sizeof(*words));
    const struct process_command command = {.arguments = words,
                                            .fds = {PROCESS_INHERIT, PROCESS_CAPTURE, PROCESS_MERGE},
                                            .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_SIGNALS};
    int rv = process_spawn(&command, ret_process);
    free(words);
    return rv;
}

static int boot(const struct jobs_task *task, Drover__StandbyWord *word, struct error *err)
{
    char text[ERROR_TEXT_SIZE] = "";
    CLEANUP(process_close) struct process_handle process = {0};
    int rv = start(task->job, &process) == 0 ? 0 : error_set(err, -ENOMEM, "cannot start a process");
    while (rv == 0 && !process_ended(&process)) {
        (void)poll(NULL, 0, LOOK_MS);
        rv = jobs_wants(task) ? site_volume_check_room(pool_default(), FULL_PERCENT, err) : DROVER_ECANCELLED;
        if (rv != 0) {
            process_kill(&process, SIGKILL);
            (void)process_wait(&process, 0);
        }
    }
    const char *spoke = rv == 0 && pread(process.fds[STDOUT_FILENO], text, sizeof(text) - 1, 0) > 0
                            ? strstr(text, BACKUP_PROTOCOL_SPOKE)
                            : NULL;
    if (rv != 0 || (spoke != NULL && sscanf(spoke, BACKUP_PROTOCOL_SPOKE "%" SCNu32, &word->took_ms) == 1)) {
        return rv;
    }
    text[strcspn(text, "\n")] = '\0';
    return error_set(err, -EIO, "%s", text[0] != '\0' ? text : "cannot start drover-backup");
}

int maintenance_test(const struct jobs_task *task)
{
    const Drover__StandbyVersion *version = task->job->version;
    Drover__StandbyWord word = DROVER__STANDBY_WORD__INIT;
    struct error err = {0};
    char note[JOBS_PATH_SIZE], text[48];
    CLEANUP(cleanup_fd) int lock = jobs_lock(task->view, "test", true);
    tidy(task->view);
    jobs_path(task->view, note, "test");
    int size = snprintf(text, sizeof(text), "%.16s %zu\n", version->uid, version->n_disks);
    int rv = task->job->n_words > 0
                 ? site_volume_check_room(pool_default(), FULL_PERCENT, &err)
                 : error_set(&err, DROVER_ENOTFOUND, "the VM's boot image has not been replicated yet");
    if (rv == 0 && file_replace(note, text, (size_t)size, 0600, FILE_FOR_GOOD) != 0) {
        rv = error_set(&err, -EIO, "the host cannot write to its system disk");
    }
    for (size_t i = 0; rv == 0 && i < version->n_disks; i++) {
        rv = make_disk(version, version->disks[i], &err);
    }
    rv = rv != 0 ? rv : boot(task, &word, &err);
    tidy(task->view);
    if (rv != DROVER_ECANCELLED) {
        word.did = JOBS_DID(TEST);
        word.problem = rv != 0 ? err.text : word.problem;
        jobs_tell_word(task, &word, NULL);
    }
    return rv;
}
