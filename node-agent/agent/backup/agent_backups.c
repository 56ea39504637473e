/* SPDX-License-Identifier: Apache-2.0 */
#include "base/process.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/backup/agent_backups.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/log.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/child/child_task.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/backup/backup_plan.h"
#include "node-agent/decide/backup/backup_schedule.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/guests/guest_freeze.h"
#include "node-agent/peers/propose.h"
#include "node-agent/secret_ring.h"
#include "node-agent/state_dir.h"
#include "node-agent/storage/disk_engine.h"
#include "node-agent/vmms/cache_hold.h"
#include "node-agent/vmms/vmm_folder.h"
#include "proto/backup_protocol.h"
#include "storage/disk/disk_snapshot.h"
#include "storage/disk/disk_task.h"

#define PROGRESS_MS  10000u /* each word is an entry of the log */
#define PATH_SIZE    (LIMIT_PATH_SIZE + 32)
#define HOST_KEY_SIZE 1100u
#define WORD_SIZE    192u
#define WORDS_MAX    (DISK_SNAPSHOT_VOLUMES + 24 + 2 * BACKUP_GONE_MAX)
#define NIGHT_LOOK_MS 60000u
#define ANEW_MS      5000u
#define ANEW_MAX     5u /* of a VM that moves, starts or stops while its own disks are read */

enum phase {
    PHASE_IDLE,
    PHASE_OPENING, /* the snapshot's devices */
    PHASE_FINDING, /* the snapshot of the backup before */
    PHASE_FREEZING, /* the guest's file systems, where its own disks are read */
    PHASE_SAVING,
    PHASE_CLOSING,
    PHASE_OVER, /* which the cluster is to be told */
};

struct agent_backups {
    const struct member_context *context;
    struct propose *propose;
    struct agent_disks *disks;
    struct disk_engine *engine; /* both as of the last call */
    enum phase phase;
    struct backup_task task;
    struct child_task *run; /* NULL: none */
    char words[WORDS_MAX][WORD_SIZE];
    char own_words[DISK_SNAPSHOT_VOLUMES][PATH_SIZE], socket[VMM_FOLDER_SOCKET_SIZE];
    struct guest_freeze *freeze; /* until its disks have their moment; NULL: none */
    struct cache_hold *hold;     /* likewise */
    uint64_t moment_unix_ms, anew_id; /* of the VM's own disks; the backup that began anew, and how often */
    unsigned anew_count;
    Drover__BackupDisk sizes[DISK_SNAPSHOT_VOLUMES];
    size_t size_count;
    bool stopped_for_start; /* the VM was stopped, and has started since */
    bool interrupted;       /* `run` was told to cancel */
    bool cleaned;           /* and has removed its partial data, which the cluster is told by an empty problem */
    bool telling, changed;
    uint64_t again_ms, told_ms, looked_index, told_index;
    unsigned permille, told_permille;
    uint64_t read_bytes, added_bytes, data_bytes;
    uint64_t gone_ids[BACKUP_GONE_MAX];
    size_t gone_count;
    bool ordering; /* a backup of the night */
    uint64_t ordered_id, refused_id; /* VMs; the next look continues after the refused one */
    uint64_t night_ms; /* next look whether one is due */
    char problem[ERROR_TEXT_SIZE]; /* "": none */
    void (*closed)(void *owner);
    void *closed_owner;
};

static const Drover__ClusterState *view(const struct agent_backups *backups)
{
    return cluster_state_view(backups->context->state);
}

static void wake(struct agent_backups *backups)
{
    backups->changed = true;
    agent_turn_wake(backups->context->turn);
}

/* Backups of different places may be read at once. NULL counts as "". */
static uint32_t number_of(const char *const texts[], size_t count)
{
    uint32_t number = 2166136261u;
    for (size_t i = 0; i < count; i++) {
        for (const char *at = texts[i]; at != NULL && *at != '\0'; at++) {
            number = (number ^ (uint8_t)*at) * 16777619u;
        }
    }
    return number;
}

static int write_secret(const char *path, const char *text)
{
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600); /* others may just read the same */
    size_t length = strlen(text);
    return fd >= 0 && write(fd, text, length) == (ssize_t)length && ftruncate(fd, (off_t)length) == 0 ? 0 : -EIO;
}

void agent_backups_program_path(const struct agent_config *config, char *ret_program, size_t size)
{
    process_beside(config->vmm_path, "drover-backup", ret_program, size);
}

/* FILE.login and FILE.host, as `drover-backup` looks for them. */
static int write_login(const struct member_context *context, const char *file, const char *password, const char *host_key)
{
    char path[PATH_SIZE + 16], host[HOST_KEY_SIZE];
    CLEANUP(buffer_done) struct buffer open_password = {0};
    int rv = password[0] != '\0' ? secret_open(context->secrets, "backup-password", password, strlen(password), &open_password) : 0;
    if (rv == 0 && password[0] != '\0') {
        (void)snprintf(path, sizeof(path), "%s.login", file);
        rv = write_secret(path, (const char *)open_password.data);
    }
    (void)snprintf(path, sizeof(path), "%s.host", file);
    if (host_key[0] == '\0') {
        (void)unlink(path); /* of a first contact */
    } else if (rv == 0) {
        (void)snprintf(host, sizeof(host), BACKUP_HOST_ALIAS " %s\n", host_key);
        rv = write_secret(path, host);
    }
    return rv;
}

int agent_backups_program(const struct member_context *context, const struct backup_login *login, char *ret_program, char *ret_key_file, size_t size)
{
    char second[PATH_SIZE + 8];
    const char *const texts[] = {login->key, login->password, login->host_key, login->second_password, login->second_host_key};
    CLEANUP(buffer_done) struct buffer open_key = {0};
    int rv = secret_open(context->secrets, "backup-key", login->key, strlen(login->key), &open_key);
    if (rv != 0) {
        return rv;
    }
    agent_backups_program_path(context->config, ret_program, size);
    (void)snprintf(ret_key_file, size, "%s/" STATE_DIR_BACKUP "%08" PRIx32 ".key", context->config->state_dir, number_of(texts, sizeof(texts) / sizeof(texts[0])));
    (void)snprintf(second, sizeof(second), "%s" BACKUP_SECOND_LOGIN, ret_key_file);
    rv = write_login(context, ret_key_file, login->password, login->host_key);
    rv = rv != 0 || login->second == NULL ? rv : write_login(context, second, login->second_password, login->second_host_key);
    return rv != 0 ? rv : write_secret(ret_key_file, (const char *)open_key.data);
}

/* ---- words to the cluster ------------------------------------------------------------ */

static void on_told(void *owner, const struct propose_answer *answer)
{
    struct agent_backups *backups = owner;
    backups->telling = false;
    backups->told_index = answer->index > backups->told_index ? answer->index : backups->told_index;
    /* Refused: somebody else has it, or it has ended. */
    bool heard = answer->error == 0 || answer->error == DROVER_ENOTFOUND || answer->error == DROVER_ECONFLICT;
    backups->again_ms = heard ? 0 : clock_now_ms() + backups->context->timing.retry_ms;
    backups->phase = heard && backups->phase == PHASE_OVER ? PHASE_IDLE : backups->phase;
    wake(backups);
}

static void tell(struct agent_backups *backups, Drover__BackupState state, const char *problem)
{
    uint64_t now_ms = clock_now_ms();
    Drover__BackupWord word = DROVER__BACKUP_WORD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupDisk *sizes[DISK_SNAPSHOT_VOLUMES];
    if (backups->telling || now_ms < backups->again_ms) {
        return;
    }
    if (state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && backups->task.own_disks) {
        for (size_t i = 0; i < backups->size_count; i++) {
            sizes[i] = &backups->sizes[i];
        }
        word.disks = sizes;
        word.n_disks = backups->size_count;
        word.unix_ms = backups->moment_unix_ms;
        word.still_epoch = backups->task.still_epoch;
    }
    word.backup_id = backups->task.backup_id;
    word.host_id = backups->context->self.host_id;
    word.incarnation = (char *)(uintptr_t)backups->context->self.incarnation; /* only packed from, as the next */
    word.state = state;
    word.permille = backups->permille;
    word.read_bytes = backups->read_bytes;
    word.added_bytes = backups->added_bytes;
    word.data_bytes = state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && view(backups)->level >= 2 ? backups->data_bytes : 0;
    word.problem = (char *)(uintptr_t)problem;
    word.gone_ids = backups->gone_ids;
    word.n_gone_ids = state != DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING ? backups->gone_count : 0;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_WORD;
    command.backup_word = &word;
    backups->told_ms = now_ms;
    backups->told_permille = backups->permille;
    backups->telling = propose_command(backups->propose, &command, now_ms, 2 * backups->context->timing.lease_ms, on_told,
                                       backups) == 0;
    backups->again_ms = backups->telling ? 0 : now_ms + backups->context->timing.retry_ms;
}

/* ---- one backup ---------------------------------------------------------------------- */

static void fail(struct agent_backups *backups, const char *text)
{
    const Drover__HostRecord *host = cluster_state_host(backups->context->state, backups->context->self.host_id);
    if (backups->problem[0] == '\0') {
        (void)snprintf(backups->problem, sizeof(backups->problem), "host '%.63s': %.240s", host != NULL ? host->name : "?",
                       text);
    }
}

static void on_closed(void *owner, const struct disk_snapshot_result *result)
{
    struct agent_backups *backups = owner;
    if (result->error != 0) { /* it goes when the snapshot does */
        log_warn(backups->context->log, "cannot close the snapshot of backup=%" PRIu64 ": %s", backups->task.backup_id,
                 result->text);
    }
    backups->phase = PHASE_OVER;
    wake(backups);
}

static void close_snapshot(struct agent_backups *backups)
{
    static const struct disk_snapshot_ops ops = {.done = on_closed};
    struct disk_snapshot *unused;
    backups->task.now.step = DISK_SNAPSHOT_CLOSE;
    backups->phase = PHASE_CLOSING;
    if (backups->engine == NULL ||
        disk_engine_snapshot(backups->engine, &backups->task.now, &ops, backups, &unused) != 0) {
        backups->phase = PHASE_OVER;
        wake(backups);
    }
}

/* Whatever the guest says of it. Also ends the hold on its write caches. */
static void thaw(struct agent_backups *backups)
{
    cache_hold_end(TAKE(backups->hold));
    if (backups->freeze != NULL) {
        guest_freeze_end(TAKE(backups->freeze), NULL, NULL);
    }
}

/* A VM's own disks have no snapshot. */
static void end_reading(struct agent_backups *backups)
{
    if (backups->task.own_disks || backups->task.volumes) {
        thaw(backups);
        backups->phase = PHASE_OVER;
        wake(backups);
    } else {
        close_snapshot(backups);
    }
}

static void on_progress(void *owner, unsigned permille)
{
    struct agent_backups *backups = owner;
    thaw(backups); /* the first word comes right after the moment */
    backups->permille = permille;
    wake(backups);
}

static void take_sizes(struct agent_backups *backups, const char *text)
{
    backups->size_count = 0;
    for (const char *at = text; (at = strstr(at, BACKUP_PROTOCOL_SIZE)) != NULL && backups->size_count < DISK_SNAPSHOT_VOLUMES; at++) {
        Drover__BackupDisk *disk = &backups->sizes[backups->size_count];
        drover__backup_disk__init(disk);
        backups->size_count += sscanf(at, BACKUP_PROTOCOL_SIZE "%" SCNu32 ",%" SCNu64, &disk->place, &disk->size_bytes) == 2;
    }
}

/* The VM has started, ended or moved: perhaps to another host, which saves it then. */
static bool begins_anew(struct agent_backups *backups, int status, const char *text)
{
    backups->anew_count = backups->anew_id == backups->task.backup_id ? backups->anew_count + 1 : 1;
    backups->anew_id = backups->task.backup_id;
    bool vm_gone = status == BACKUP_EXIT_VM_GONE || backups->stopped_for_start;
    if (!backups->task.own_disks || !vm_gone || backups->anew_count > ANEW_MAX) {
        return false;
    }
    log_notice(backups->context->log, "restarting backup=%" PRIu64 " why=%s", backups->task.backup_id, text);
    backups->phase = PHASE_IDLE;
    backups->again_ms = clock_now_ms() + ANEW_MS;
    wake(backups);
    return true;
}

/* No guest may ever read that sector here, and each retry would meet it again. */
static void repair_disks(struct agent_backups *backups)
{
    const Drover__ClusterState *record = view(backups);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (snapshot_find(disk, backups->task.backup_id) != NULL && disk_is_stored_on(disk, backups->context->self.host_id)) {
            agent_disks_scan(backups->disks, disk->disk_id);
        }
    }
}

static void on_saved(void *owner, int error, const char *text)
{
    struct agent_backups *backups = owner;
    const char *figures = error == 0 ? strstr(text, BACKUP_PROTOCOL_READ) : NULL;
    int status = child_task_exit_status(backups->run);
    backups->run = NULL;
    thaw(backups);
    if (backups->closed != NULL) {
        backups->closed(backups->closed_owner);
        return;
    }
    if (error != 0 && begins_anew(backups, status, backups->stopped_for_start ? "the VM has started" : text)) {
        return;
    }
    take_sizes(backups, error == 0 ? text : "");
    backups->cleaned = backups->interrupted && error != 0 && status == BACKUP_EXIT_CLEANED;
    if (error != 0) {
        backups->gone_count = status == BACKUP_EXIT_PRUNED ? backups->gone_count : 0;
        fail(backups, text);
        if (strstr(text, BACKUP_PROTOCOL_UNREADABLE) != NULL) {
            repair_disks(backups);
        }
    } else if (figures != NULL) {
        (void)sscanf(figures, BACKUP_PROTOCOL_READ "%" SCNu64 BACKUP_PROTOCOL_ADDED "%" SCNu64, &backups->read_bytes, &backups->added_bytes);
        const char *data = strstr(figures, BACKUP_PROTOCOL_DATA);
        backups->data_bytes = data != NULL ? strtoull(data + strlen(BACKUP_PROTOCOL_DATA), NULL, 10) : 0;
        backups->gone_count = strstr(figures, BACKUP_PROTOCOL_FORGOT "1") != NULL ? backups->gone_count : 0;
    }
    log_info(backups->context->log, "backup=%" PRIu64 " read=%" PRIu64 " added=%" PRIu64 " err=%s", backups->task.backup_id,
             backups->read_bytes, backups->added_bytes, error != 0 ? text : "none");
    end_reading(backups);
}

static uint32_t then_id(const struct backup_task *task, uint32_t place)
{
    for (size_t i = 0; i < task->then.count; i++) {
        if (task->then.volumes[i].place == place) {
            return task->then.volumes[i].volume_id;
        }
    }
    return 0;
}

static void describe_volume(const struct backup_task *task, const struct disk_snapshot_volume *volume, char ret_word[WORD_SIZE])
{
    bool based = false;
    for (size_t i = 0; i < task->then.count; i++) {
        based |= task->then.volumes[i].place == volume->place;
    }
    (void)snprintf(ret_word, WORD_SIZE, "%" PRIu32 "@%.60s,%.40s,%" PRIu64 "%s%.40s", volume->place, volume->pool.text,
                   name_of_snapshot(task->now.uid, volume->place).text, volume->size_bytes, based ? "," : "",
                   based ? name_of_snapshot(task->then.uid, volume->place).text : "");
}

/* How many arguments there are then. */
static size_t add_own_disks(struct agent_backups *backups, const Drover__BackupRecord *backup, const char **arguments, size_t count)
{
    const struct agent_config *config = backups->context->config;
    const struct backup_task *task = &backups->task;
    if (task->epoch != 0 &&
        vmm_folder_path(config->run_dir, task->vm_id, task->epoch, "control.sock", backups->socket, sizeof(backups->socket)) == 0) {
        arguments[count++] = "--vmm";
        arguments[count++] = backups->socket;
        arguments[count++] = "--scratch";
        arguments[count++] = config->state_dir;
    }
    for (size_t i = 0; i < backup->n_disks && i < DISK_SNAPSHOT_VOLUMES; i++) {
        const Drover__BackupDisk *disk = backup->disks[i];
        const Drover__DiskSpec *spec = disk->vm_disk != 0 ? backup->spec->disks[disk->vm_disk - 1] : NULL;
        if (spec != NULL && backup_is_image(spec)) {
            (void)snprintf(backups->own_words[i], PATH_SIZE, "%" PRIu32 ":%s:%s", disk->place, spec->format, spec->path);
        } else {
            (void)snprintf(backups->own_words[i], PATH_SIZE, "%" PRIu32 "%s%s", disk->place, spec != NULL ? ":" : "=",
                           spec != NULL ? spec->path : backup->spec->vars);
        }
        arguments[count++] = backups->own_words[i];
    }
    return count;
}

static void save(struct agent_backups *backups)
{
    static const struct child_task_ops ops = {.progress = on_progress, .done = on_saved};
    const struct backup_task *task = &backups->task;
    const Drover__BackupRecord *backup = backup_find(view(backups), task->backup_id);
    char program[PATH_SIZE], key_file[PATH_SIZE], seconds[24];
    const char *arguments[WORDS_MAX];
    size_t count = 0;
    const struct backup_login login = backup != NULL ? backup_login(view(backups), backup) : (struct backup_login){0};
    if (backup == NULL || agent_backups_program(backups->context, &login, program, key_file, sizeof(program)) != 0) {
        fail(backups, "cannot write to the state directory");
        end_reading(backups);
        return;
    }
    backups->moment_unix_ms = agent_time_ms(backups->context->time);
    (void)snprintf(seconds, sizeof(seconds), "%" PRIu64, (task->own_disks ? backups->moment_unix_ms : backup->unix_ms) / MS_PER_S);
    const char *const words[] = {program, "save", "--to", backup->folder, "--vm", backup_store_name(backup), "--key-file", key_file,
                                 "--id", backup->uid, "--time", seconds};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        arguments[count++] = words[i];
    }
    if (task->known) {
        arguments[count++] = "--known";
    }
    if (task->then.count > 0) {
        arguments[count++] = "--after";
        arguments[count++] = task->then.uid;
    }
    backups->gone_count = backup_schedule_gone(view(backups), backup, backups->gone_ids);
    for (size_t i = 0; i < backups->gone_count; i++) {
        arguments[count++] = "--forget";
        arguments[count++] = backup_find(view(backups), backups->gone_ids[i])->uid; /* it is one of them */
    }
    count = task->own_disks ? add_own_disks(backups, backup, arguments, count) : count;
    for (size_t i = 0; i < task->now.count; i++) {
        char path[DISK_SNAPSHOT_PATH_SIZE];
        const struct disk_snapshot_volume *volume = &task->now.volumes[i];
        disk_snapshot_path(task->now.uid, volume->place, path);
        (void)snprintf(backups->words[i], WORD_SIZE, "%" PRIu32 ",%s,%" PRIu64 ",%" PRIu32 ",%" PRIu32 ",%llu", volume->place,
                       path, volume->size_bytes, volume->volume_id, then_id(task, volume->place), DISK_VOLUME_HEAD);
        if (task->volumes) {
            describe_volume(task, volume, backups->words[i]);
        }
        arguments[count++] = backups->words[i];
    }
    arguments[count] = NULL;
    backups->phase = PHASE_SAVING;
    backups->interrupted = false;
    if (child_task_start(backups->context->loop, arguments, &ops, backups, &backups->run) != 0) {
        fail(backups, "out of memory");
        end_reading(backups);
    }
}

static void on_found(void *owner, const struct disk_snapshot_result *result)
{
    struct agent_backups *backups = owner;
    if (result->error == 0) {
        backups->task.then = *result->order;
    } else {
        backups->task.then.count = 0; /* all is read */
    }
    save(backups);
}

static void on_opened(void *owner, const struct disk_snapshot_result *result)
{
    static const struct disk_snapshot_ops ops = {.done = on_found};
    struct agent_backups *backups = owner;
    struct disk_snapshot *unused;
    if (result->error != 0) {
        fail(backups, result->text);
        close_snapshot(backups);
        return;
    }
    backups->task.now = *result->order;
    backups->task.then.step = DISK_SNAPSHOT_FIND;
    backups->phase = PHASE_FINDING;
    if (backups->task.then.count == 0 ||
        disk_engine_snapshot(backups->engine, &backups->task.then, &ops, backups, &unused) != 0) {
        backups->task.then.count = 0;
        save(backups);
    }
}

static void on_drained(void *owner, const char *problem)
{
    struct agent_backups *backups = owner;
    if (problem == NULL) {
        save(backups);
    } else {
        fail(backups, problem);
        end_reading(backups);
    }
}

/* ControlKeep drains the write caches too, but pauses the guest meanwhile, and has little time. */
static void drain_and_save(struct agent_backups *backups)
{
    const struct cache_hold_config config = {.loop = backups->context->loop,
                                             .run_dir = backups->context->config->run_dir,
                                             .vm_id = backups->task.vm_id,
                                             .epoch = backups->task.epoch,
                                             .limit_ms = CACHE_HOLD_LIMIT_MS,
                                             .drained = on_drained,
                                             .owner = backups};
    if (backups->task.epoch == 0 || cache_hold_begin(&config, &backups->hold) != 0) {
        save(backups);
    }
}

static void on_frozen(void *owner, bool frozen, const char *why)
{
    struct agent_backups *backups = owner;
    if (!frozen) {
        log_notice(backups->context->log, "backup=%" PRIu64 " runs without a file system freeze why=%s",
                   backups->task.backup_id, why);
        thaw(backups);
    }
    drain_and_save(backups);
}

/* A guest without an agent has its disks as after a power failure. */
static void begin_own_disks(struct agent_backups *backups)
{
    const struct backup_task *task = &backups->task;
    char path[VMM_FOLDER_SOCKET_SIZE];
    backups->phase = PHASE_FREEZING;
    if (task->epoch == 0 ||
        vmm_folder_path(backups->context->config->run_dir, task->vm_id, task->epoch, VMM_FOLDER_AGENT, path, sizeof(path)) != 0 ||
        guest_freeze_begin(backups->context->loop, path, on_frozen, backups, &backups->freeze) != 0) {
        drain_and_save(backups);
    }
}

static void begin(struct agent_backups *backups)
{
    static const struct disk_snapshot_ops ops = {.done = on_opened};
    struct disk_snapshot *unused;
    backups->permille = backups->told_permille = 0;
    backups->read_bytes = backups->added_bytes = 0;
    backups->problem[0] = '\0';
    backups->cleaned = false;
    backups->gone_count = 0;
    if (backups->task.step == BACKUP_STEP_GIVE_UP) {
        (void)snprintf(backups->problem, sizeof(backups->problem), "%s", backups->task.problem);
        backups->phase = PHASE_OVER;
    } else if (backups->task.step == BACKUP_STEP_TAKE_UP) {
        tell(backups, DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING, "");
    } else if (backups->task.own_disks) {
        begin_own_disks(backups);
    } else if (backups->task.volumes) {
        save(backups);
    } else if (backups->engine != NULL && disk_engine_ready(backups->engine)) {
        backups->task.now.step = DISK_SNAPSHOT_OPEN;
        backups->phase = PHASE_OPENING;
        if (disk_engine_snapshot(backups->engine, &backups->task.now, &ops, backups, &unused) != 0) {
            backups->phase = PHASE_IDLE;
            backups->again_ms = clock_now_ms() + backups->context->timing.retry_ms;
        }
    }
}

/* ---- each night ---------------------------------------------------------------------- */

static void on_ordered(void *owner, const struct propose_answer *answer)
{
    struct agent_backups *backups = owner;
    backups->ordering = false;
    if (answer->error != 0) {
        log_notice(backups->context->log, "a nightly backup was rejected: %s", answer->text);
        backups->refused_id = backups->ordered_id;
        /* At the cluster's limit, all other VMs would be refused as well. */
        if (answer->error != DROVER_ECANCELLED && view(backups)->n_backups < LIMIT_BACKUPS) {
            backups->night_ms = 0;
            agent_turn_wake(backups->context->turn);
        }
    }
}

static void order_next(struct agent_backups *backups, uint64_t now_ms)
{
    const struct daily_schedule_clock clock = daily_schedule_clock_at(agent_time_ms(backups->context->time));
    char random[ID_TEXT_SIZE];
    Drover__BackupBegin order = DROVER__BACKUP_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    if (now_ms < backups->night_ms || backups->ordering || !agent_time_told(backups->context->time)) {
        return;
    }
    backups->night_ms = now_ms + NIGHT_LOOK_MS;
    order.vm_id = backup_schedule_next_after(backups->context->state, backups->context->self.host_id,
                                             backups->refused_id, &clock);
    backups->ordered_id = order.vm_id;
    backups->refused_id = 0;
    if (order.vm_id == 0 || id_random_text(random) != 0) {
        return;
    }
    random[16] = '\0'; /* a snapshot's uid */
    order.uid = random;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_BEGIN;
    command.backup_begin = &order;
    backups->ordering = propose_command(backups->propose, &command, now_ms, 2 * backups->context->timing.lease_ms,
                                        on_ordered, backups) == 0;
}

/* ---- with the time ------------------------------------------------------------------- */

/* Somebody has ended it, or deleted what it reads. */
static void check_wanted(struct agent_backups *backups)
{
    const struct backup_task *task = &backups->task;
    const Drover__BackupRecord *backup = backup_find(view(backups), task->backup_id);
    const Drover__VmRecord *vm = task->own_disks ? cluster_state_vm(backups->context->state, task->vm_id) : NULL;
    backups->stopped_for_start = task->still_epoch != 0 && vm != NULL && vm->epoch_high + 1 != task->still_epoch;
    if (backups->run != NULL && (backup == NULL || !backup_is_open(backup) || backups->stopped_for_start)) {
        child_task_stop(backups->run);
    } else if (backups->run != NULL && backup->cancel_wanted && !backups->interrupted) {
        backups->interrupted = true;
        child_task_interrupt(backups->run);
    }
}

static uint32_t save_next(struct agent_backups *backups)
{
    uint64_t now_ms = clock_now_ms(), index = cluster_state_applied_index(backups->context->state);
    const struct member_context *context = backups->context;
    if (backups->telling) {
        return UINT32_MAX;
    }
    if (now_ms < backups->again_ms) {
        return (uint32_t)(backups->again_ms - now_ms);
    }
    if (backups->phase == PHASE_OVER) {
        tell(backups, backups->problem[0] != '\0' ? DROVER__BACKUP_STATE__BACKUP_STATE_FAILED
                                                  : DROVER__BACKUP_STATE__BACKUP_STATE_DONE,
             backups->cleaned ? "" : backups->problem);
        return backups->telling ? UINT32_MAX : context->timing.retry_ms;
    }
    if (backups->phase == PHASE_SAVING) {
        check_wanted(backups);
        if (backups->permille != backups->told_permille && now_ms >= backups->told_ms + PROGRESS_MS) {
            tell(backups, DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING, "");
        }
        return PROGRESS_MS;
    }
    if (backups->phase != PHASE_IDLE || index < backups->told_index ||
        (!backups->changed && index == backups->looked_index)) {
        return UINT32_MAX;
    }
    backups->changed = false;
    backups->looked_index = index;
    backup_plan_next(context->state, context->self.host_id, context->self.incarnation, &backups->task);
    if (backups->task.step != BACKUP_STEP_NONE) {
        begin(backups);
        backups->changed = true;
        return context->timing.retry_ms;
    }
    return UINT32_MAX;
}

uint32_t agent_backups_tick(struct agent_backups *backups, struct agent_disks *disks)
{
    backups->disks = disks;
    backups->engine = agent_disks_engine(disks);
    if (!backups->context->active || backups->closed != NULL || view(backups)->backup_target == NULL) {
        return UINT32_MAX;
    }
    order_next(backups, clock_now_ms());
    return agent_turn_sooner(save_next(backups), NIGHT_LOOK_MS);
}

/* ---- its life ------------------------------------------------------------------------ */

int agent_backups_create(const struct member_context *context, struct propose *propose, struct agent_backups **ret_backups)
{
    struct agent_backups *backups = calloc(1, sizeof(*backups));
    if (backups == NULL) {
        return -ENOMEM;
    }
    backups->context = context;
    backups->propose = propose;
    state_dir_remove_all(context->config->state_dir, STATE_DIR_BACKUP); /* of places and passwords that were changed since */
    *ret_backups = backups;
    return 0;
}

void agent_backups_close(struct agent_backups *backups, void (*closed)(void *owner), void *owner)
{
    backups->closed = closed;
    backups->closed_owner = owner;
    thaw(backups);
    if (backups->run != NULL) {
        child_task_stop(backups->run);
    } else {
        closed(owner);
    }
}

void agent_backups_free(struct agent_backups *backups)
{
    free(backups);
}
