/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/maintenance.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "proto/backup_protocol.h"
#include "proto/standby_protocol.h"
#include "standby/receive.h"
#include "standby/volume.h"
#include "storage/lvm/disk_pool.h"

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
        char name[VOLUME_NAME_SIZE], other[VOLUME_NAME_SIZE];
        uint32_t place = version->disks[i]->place;
        rv = disk_snapshot_volume_remove(volume_name(version->uid, place, name),
                                         near != NULL ? volume_name(near->uid, place, other) : "", &err);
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
    char note[JOBS_PATH_SIZE], uid[17], path[64], name[VOLUME_NAME_SIZE], near[VOLUME_NAME_SIZE];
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
        rv = rv != 0
                 ? rv
                 : disk_snapshot_volume_remove(volume_name(TEST_UID, place, name), volume_name(uid, place, near), &err);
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
    char name[VOLUME_NAME_SIZE], from[VOLUME_NAME_SIZE], path[64], uuid[32], text[64];
    struct volume volume = VOLUME_NONE;
    struct device_map_info info;
    int rv = volume_make(volume_name(TEST_UID, disk->place, name), disk->size_bytes,
                         volume_name(version->uid, disk->place, from), disk->size_bytes, THIN_SNAPSHOT_RECOVERY, err);
    rv = rv != 0 ? rv : volume_open(name, O_RDONLY, &volume, err);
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

/* drover-backup is beside drover-vmm. All that it says goes into a file. */
static pid_t start(const Drover__StandbyJob *job, int said)
{
    pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    char program[JOBS_PATH_SIZE];
    const char *end = strrchr(job->words[0], '/');
    char **words = calloc(job->n_words + 4, sizeof(*words));
    (void)snprintf(program, sizeof(program), "%.*sdrover-backup", end != NULL ? (int)(end + 1 - job->words[0]) : 0,
                   job->words[0]);
    if (words != NULL && dup2(said, STDOUT_FILENO) >= 0 && dup2(said, STDERR_FILENO) >= 0) {
        char boot[] = "boot", rest[] = "--";
        memcpy(words, (char *[]){program, boot, rest}, 3 * sizeof(*words));
        memcpy(words + 3, job->words, job->n_words * sizeof(*words));
        (void)execvp(program, words);
    }
    _exit(127);
}

static int boot(const struct jobs_task *task, Drover__StandbyWord *word, struct error *err)
{
    char text[ERROR_TEXT_SIZE] = "";
    CLEANUP(cleanup_fd) int said = memfd_create("said", MFD_CLOEXEC);
    pid_t pid = said >= 0 ? start(task->job, said) : -1;
    int rv = pid > 0 ? 0 : error_set(err, -ENOMEM, "cannot start a process");
    while (rv == 0 && waitpid(pid, NULL, WNOHANG) == 0) {
        (void)poll(NULL, 0, LOOK_MS);
        rv = jobs_wants(task) ? volume_check_room(FULL_PERCENT, err) : DROVER_ECANCELLED;
        if (rv != 0) {
            (void)kill(pid, SIGKILL);
            (void)waitpid(pid, NULL, 0);
        }
    }
    const char *spoke =
        rv == 0 && pread(said, text, sizeof(text) - 1, 0) > 0 ? strstr(text, BACKUP_PROTOCOL_SPOKE) : NULL;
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
                 ? volume_check_room(FULL_PERCENT, &err)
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
