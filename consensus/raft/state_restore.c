/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/raft/state_restore.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "consensus/commands/cluster_state_load.h"
#include "consensus/raft/raft_folder.h"
#include "consensus/raft/raft_segment.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/import/import.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/task/task_record.h"

/* Ids and epochs that may have been given out after the backup. They are part of the names of
 * network interfaces, which are short. */
#define GIVEN_SINCE 1000u

#define FIRST_TERM  1u
#define RAFT_FORMAT 1u
#define VOTER       1u

static bool would_discard_data(const Drover__TaskRecord *task)
{
    return task_record_is_active(task) && (task->action == TASK_ACTION(DELETE) ||
                                           (task->type == TASK_TYPE(RECOVERY) && task->phase != TASK_PHASE(START)));
}

static int cancel_task(Drover__TaskRecord *task, uint64_t now_unix_ms)
{
    task->outcome = TASK_OUTCOME(CANCELLED);
    task->run->ended_unix_ms = now_unix_ms;
    record_free(TAKE(task->run->coded_problem));
    return record_set_string(&task->run->problem, "the cluster was restored from a backup");
}

/* Each of these may have been undone or completed since the backup, and its data used. */
static int stop_deletions(Drover__ClusterState *record, uint64_t now_unix_ms)
{
    int rv = 0;
    for (size_t i = 0; i < record->n_bin; i++) {
        record->bin[i]->kept_ms = record->level >= BIN_HELD_LEVEL ? BIN_HELD_MS : 0;
    }
    for (size_t i = 0; i < record->n_backups; i++) {
        Drover__BackupRecord *backup = record->backups[i];
        if (backup->removed_unix_ms != 0 && backup->removed_unix_ms < now_unix_ms) {
            backup->removed_unix_ms = now_unix_ms;
        }
    }
    for (size_t i = 0; rv == 0 && i < record->n_tasks; i++) {
        rv = would_discard_data(record->tasks[i]) ? cancel_task(record->tasks[i], now_unix_ms) : 0;
    }
    return rv;
}

static bool spec_has_disk(const Drover__VmSpec *spec, uint64_t disk_id)
{
    bool found = spec->vars_disk_id == disk_id;
    for (size_t i = 0; i < spec->n_disks; i++) {
        found |= spec->disks[i]->disk_id == disk_id;
    }
    return found;
}

/* The VM is stopping for a rollback or a restore, or is in a live restore. */
static bool is_recovering(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    bool found = vm->next_start != NULL && vm->next_start->back != NULL;
    for (size_t i = 0; !found && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (disk->vm_id == vm->vm_id) {
            found = spec_has_disk(vm->spec, disk->disk_id) ? disk->backup != NULL && disk->backup->used
                                                           : vm->next_start != NULL && disk->restored_uid[0] != '\0';
        }
    }
    return found;
}

/* Only the administrator knows which disks hold the VM's newest data, so it stays stopped. */
static int stop_recovery(Drover__ClusterState *record, Drover__VmRecord *vm, uint64_t now_unix_ms)
{
    record_free(TAKE(vm->next_start));
    record_free(TAKE(vm->hold));
    vm->wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    for (size_t i = 0; i < record->n_disks; i++) {
        Drover__DiskRecord *disk = record->disks[i];
        if (disk->vm_id == vm->vm_id && !spec_has_disk(vm->spec, disk->disk_id)) {
            disk->vm_id = 0;
            disk->given_epoch = 0;
        }
    }
    for (size_t i = 0; i < record->n_tasks; i++) {
        Drover__TaskRecord *task = record->tasks[i];
        if (task->task_id == vm->task_id && task_record_is_active(task) &&
            (task->type == TASK_TYPE(RESTART) || task->type == TASK_TYPE(RECOVERY))) {
            return cancel_task(task, now_unix_ms);
        }
    }
    return 0;
}

/* The VM may have been cut over since. Retrying its import would overwrite its disks, and cancelling would delete them. */
static void drop_imports(Drover__ClusterState *record)
{
    size_t kept = 0;
    for (size_t i = 0; i < record->n_imports; i++) {
        Drover__ImportRecord *import = record->imports[i];
        if (!import_guards(import)) {
            record->imports[kept++] = import;
            continue;
        }
        for (size_t k = 0; k < record->n_disks; k++) {
            Drover__DiskRecord *disk = record->disks[k];
            disk->importing |= disk->vm_id == import->vm_id && disk->import_place != 0;
        }
        record_free(import);
    }
    record->n_imports = kept;
}

/* Initial data would overwrite what a guest has written since. */
static int stop_filling(Drover__DiskRecord *disk, uint64_t now_unix_ms)
{
    if (!disk_is_unfilled(disk) || disk->removing || disk->fault[0] != '\0') {
        return 0;
    }
    if (disk->restore != NULL) {
        disk->restore->ended_unix_ms = now_unix_ms;
    }
    return record_set_string(&disk->fault,
                             "the cluster was restored from a backup; if the disk was completed later, accept its "
                             "data with 'drover disk choose-replica --half-filled'");
}

int state_restore_load(const void *data, size_t size, struct cluster_state **ret_state,
                       struct error *err)
{
    struct cluster_state *state = NULL;
    if (cluster_state_create(&state) != 0) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    int rv = cluster_state_load(state, data, size, err);
    if (rv == 0 && cluster_state_view(state)->version == 0) {
        rv = error_set(err, DROVER_EMALFORMED, "this backup contains no cluster");
    }
    if (rv != 0) {
        cluster_state_free(state);
        return rv;
    }
    /* Nobody else has this state yet. */
    Drover__ClusterState *record =
        (Drover__ClusterState *)(uintptr_t)cluster_state_view(state);
    record->next_host_id += GIVEN_SINCE;
    record->next_vm_id += GIVEN_SINCE;
    for (size_t i = 0; i < record->n_hosts; i++) { /* what the lost hosts have signed is good no more; those that come back tell their keys */
        free(record->hosts[i]->session_key.data);
        record->hosts[i]->session_key = (ProtobufCBinaryData){0};
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        record->vms[i]->epoch_high += GIVEN_SINCE;
    }
    record->next_disk_id += record->next_disk_id != 0 ? GIVEN_SINCE : 0;
    uint64_t now_unix_ms = clock_wall_ms();
    rv = stop_deletions(record, now_unix_ms);
    drop_imports(record);
    for (size_t i = 0; rv == 0 && i < record->n_vms; i++) {
        rv = is_recovering(record, record->vms[i]) ? stop_recovery(record, record->vms[i], now_unix_ms) : 0;
    }
    for (size_t i = 0; rv == 0 && i < record->n_disks; i++) {
        const Drover__VmRecord *vm = cluster_state_vm(state, record->disks[i]->vm_id);
        disk_forget_sync(record->disks[i], vm != NULL ? vm->owner_host_id : 0);
        /* Its move may have completed since, so the move must neither overwrite nor delete it. */
        record->disks[i]->move_task_id = 0;
        /* A task needs an in-sync replica, and an upload that ends early deletes its disk. */
        record_free(TAKE(record->disks[i]->task));
        rv = stop_filling(record->disks[i], now_unix_ms);
        if (rv == 0 && record->disks[i]->shared != NULL) {
            rv = shared_disk_forget_grants(record->disks[i]->shared);
        }
    }
    if (rv != 0) {
        cluster_state_free(state);
        return error_set(err, -ENOMEM, "cannot restore the cluster state: out of memory");
    }
    *ret_state = state;
    return 0;
}

/* ---- raft's files, as libraft reads them ------------------------------------------- */

static int put_word(struct buffer *out, uint64_t word)
{
    uint8_t bytes[8];
    for (unsigned i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)(word >> 8 * i);
    }
    return buffer_append(out, bytes, sizeof(bytes));
}

/* Version 1, the number of servers, then of each: id, address with its zero, role. In whole
 * words. */
static int put_configuration(struct buffer *out, uint64_t host_id, const char *address)
{
    static const uint8_t zeros[8];
    const uint8_t version = RAFT_FORMAT;
    const uint8_t role = VOTER;
    int rv = buffer_append(out, &version, 1);
    rv = rv != 0 ? rv : put_word(out, 1);
    rv = rv != 0 ? rv : put_word(out, host_id);
    rv = rv != 0 ? rv : buffer_append(out, address, strlen(address) + 1);
    rv = rv != 0 ? rv : buffer_append(out, &role, 1);
    return rv != 0 ? rv : buffer_append(out, zeros, (8 - out->size % 8) % 8);
}

/* Format, checksum of all that follows, the configuration's index and size, and itself. */
static int put_meta(struct buffer *out, uint64_t index, uint64_t host_id, const char *address)
{
    CLEANUP(buffer_done) struct buffer configuration = {0};
    CLEANUP(buffer_done) struct buffer summed = {0};
    int rv = put_configuration(&configuration, host_id, address);
    rv = rv != 0 ? rv : put_word(&summed, index);
    rv = rv != 0 ? rv : put_word(&summed, configuration.size);
    rv = rv != 0 ? rv : buffer_append(&summed, configuration.data, configuration.size);
    rv = rv != 0 ? rv : put_word(out, RAFT_FORMAT);
    rv = rv != 0 ? rv : put_word(out, raft_segment_checksum(summed.data, summed.size));
    return rv != 0 ? rv : buffer_append(out, summed.data, summed.size);
}

static int write_file(const char *directory, const char *name, const struct buffer *data)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/%s", directory, name) >= (int)sizeof(path)) {
        return -ENAMETOOLONG;
    }
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int rv = fd < 0 ? -errno : file_write_all(fd, data->data, data->size);
    return rv == 0 && fsync(fd) != 0 ? -errno : rv;
}

static bool has_files(const char *directory)
{
    DIR *folder = opendir(directory);
    const struct dirent *entry;
    bool any = folder == NULL;
    while (!any && (entry = readdir(folder)) != NULL) {
        any = entry->d_name[0] != '.';
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    return any;
}

int state_restore_write(const char *directory, const struct cluster_state *state,
                        uint64_t host_id, const char *address, struct error *err)
{
    uint64_t index = cluster_state_applied_index(state);
    char name[80], meta_name[96];
    CLEANUP(buffer_done) struct buffer saved = {0};
    CLEANUP(buffer_done) struct buffer meta = {0};
    CLEANUP(buffer_done) struct buffer term = {0};
    if (has_files(directory)) {
        return error_set(err, DROVER_EEXISTS,
                         "the Raft directory %s is not empty: move its contents aside", directory);
    }
    (void)snprintf(name, sizeof(name), "snapshot-%u-%" PRIu64 "-1", FIRST_TERM, index);
    (void)snprintf(meta_name, sizeof(meta_name), "%s.meta", name);
    int rv = cluster_state_save(state, &saved);
    rv = rv != 0 ? rv : put_meta(&meta, index, host_id, address);
    /* Format, version of the file, term, and no vote. */
    rv = rv != 0 ? rv : put_word(&term, RAFT_FORMAT);
    rv = rv != 0 ? rv : put_word(&term, 1);
    rv = rv != 0 ? rv : put_word(&term, FIRST_TERM);
    rv = rv != 0 ? rv : put_word(&term, 0);
    rv = rv != 0 ? rv : write_file(directory, "metadata1", &term);
    rv = rv != 0 ? rv : write_file(directory, name, &saved);
    rv = rv != 0 ? rv : write_file(directory, meta_name, &meta);
    if (rv != 0) {
        return error_set(err, rv, "cannot write the cluster state to %s: %s", directory,
                         err_text(rv));
    }
    const Drover__RaftMark mark = {.base = PROTOBUF_C_MESSAGE_INIT(&drover__raft_mark__descriptor),
                                   .stored_index = index,
                                   .applied_index = index,
                                   .term = FIRST_TERM};
    raft_folder_mark(directory, &mark, true);
    return 0;
}
