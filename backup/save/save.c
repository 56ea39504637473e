/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/save/save.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "backup/disks.h"
#include "backup/failure.h"
#include "backup/progress.h"
#include "backup/repository/damage_mark.h"
#include "backup/repository/locks.h"
#include "backup/repository/repair.h"
#include "backup/repository/repository.h"
#include "backup/save/cancel.h"
#include "backup/save/chunk_view.h"
#include "backup/save/copy_before_write.h"
#include "backup/target/reserve.h"
#include "backup/target/target.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "proto/backup_protocol.h"
#include "proto/legacy_texts.h"
#include "storage/pool.h"

#define VIEW_FOLDER "/run/drover-backup"
#define VARS_MOST   (UINT64_C(64) << 20)
#define PIECE_BYTES 65536u
/* A smaller gap between two ranges cannot hide a whole file, and merging them bounds the memory. */
#define GAP_BYTES (CHUNK_BYTES - 1)

static int mark_changes(const struct storage_pool *pool, const struct snapshot_pair *pair, struct chunks *chunks,
                        struct error *err)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {.gap_bytes = GAP_BYTES};
    if (pair->now == 0 || pair->then == 0) {
        return error_set(err, DROVER_ENOTFOUND, "this host does not have the snapshot of the previous backup");
    }
    int rv = pool->ops->changed(pool, pair->now, pair->then, &ranges);
    if (rv != 0) {
        return error_set(err, rv, "cannot read the changed blocks from the storage pool: %s", err_text(rv));
    }
    chunks_take_changes(chunks, &ranges, pair->head_bytes);
    return 0;
}

static void mark_holes(const struct storage_pool *pool, const struct snapshot_pair *pair, struct chunks *chunks)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {.gap_bytes = GAP_BYTES};
    if (pair->now != 0 && pool->ops->allocated(pool, pair->now, POOL_PRECISION_EXACT, &ranges) == 0) {
        (void)chunks_take_filled(chunks, &ranges, pair->head_bytes); /* else the holes are read too */
    }
}

/* Finds each disk's holes and, `after` an earlier backup, its changes. If the pool cannot tell, the disk is read in full. */
static void ask_pool(struct save_order *order, bool after)
{
    struct disks *disks = order->disks;
    struct error why = {0};
    CLEANUP(cleanup_fd) int lock = -1;
    for (size_t i = 0; i < disks->count; i++) {
        const struct storage_pool pool = pool_open(disks->list[i].pool);
        if (!disks->own && (i == 0 || strcmp(disks->list[i].pool, disks->list[i - 1].pool) != 0)) {
            cleanup_fd(&lock);
            lock = pool_lock_ranges(&pool);
        }
        if (disks->own) {
            (void)error_set(&why, DROVER_ENOTFOUND, "not in a storage pool");
        } else if (lock < 0) {
            (void)error_set(&why, lock, "cannot lock the storage pool: %s", err_text(lock));
        }
        if (after && (lock < 0 || mark_changes(&pool, &disks->list[i].pair, &disks->chunks[i], &why) != 0)) {
            chunks_forget(&disks->chunks[i]);
            (void)printf("reading %s in full: %s\n", disks->list[i].device, why.text);
        }
        if (lock >= 0) {
            mark_holes(&pool, &disks->list[i].pair, &disks->chunks[i]);
        }
    }
}

/* The times of the backup before, for what is as it was then, and restic's own name of that backup; "": there is none. restic starts
 * while the pool is asked. */
static void take_times(struct save_order *order, char ret_name[REPOSITORY_NAME_SIZE])
{
    struct disks *disks = order->disks;
    const char *const words[] = {"ls", "--json", "--tag", order->after, "latest", NULL};
    struct error err = {0};
    struct restic_run run;
    CLEANUP(cleanup_free) char *line = NULL;
    size_t size = 0;
    ret_name[0] = '\0';
    int rv = restic_start(&order->repository->restic, words, "/", &run, &err);
    ask_pool(order, true);
    if (rv != 0) {
        return;
    }
    if (getline(&line, &size, run.child.output) > 0) {
        json_t *backup = json_loads(line, 0, NULL);
        const char *name = json_string_value(json_object_get(backup, "id"));
        (void)snprintf(ret_name, REPOSITORY_NAME_SIZE, "%s", name != NULL ? name : "");
        json_decref(backup);
    }
    while (getline(&line, &size, run.child.output) > 0) {
        chunks_take_listed(disks->chunks, disks->count, line);
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    if (restic_end(&run, &err) != 0) {
        (void)printf("reading all disks in full: %s\n", err.text);
        for (size_t i = 0; i < disks->count; i++) {
            chunks_forget(&disks->chunks[i]);
        }
    }
}

/* Its mount is seen by nobody else, and ends with this process. */
static int prepare_view(struct error *err)
{
    bool no_fuse = access("/dev/fuse", F_OK) != 0 && !child_load_fuse();
    if (no_fuse || target_own_mounts() != 0 || (mkdir(VIEW_FOLDER, 0700) != 0 && errno != EEXIST)) {
        return error_set(err, -EIO, "cannot present the disks as files: %s",
                         no_fuse ? "this kernel has no module 'fuse'" : strerror(errno));
    }
    return 0;
}

static int save_files(const struct save_order *order, const char *parent, const struct chunk_view *view,
                      struct error *err)
{
    uint64_t read_before = chunk_view_read_bytes(view); /* by a try that found no room */
    uint64_t data_before = chunk_view_data_bytes(view);
    const struct disks *disks = order->disks;
    char at[32];
    const char *words[] = {"backup",         "--json", "--host", "drover", "--tag", order->id, "--ignore-inode",
                           "--ignore-ctime", "--time", at,       ".",      NULL,    NULL,      NULL};
    time_t seconds = (time_t)order->time;
    struct tm parts;
    struct restic_run run;
    CLEANUP(cleanup_free) char *line = NULL;
    size_t size = 0;
    json_int_t added = 0, data = 0;
    if (gmtime_r(&seconds, &parts) == NULL || strftime(at, sizeof(at), "%Y-%m-%d %H:%M:%S", &parts) == 0) {
        return error_set(err, DROVER_EBADINPUT, "the backup has no timestamp");
    }
    if (parent[0] != '\0') {
        words[11] = "--parent";
        words[12] = parent;
    } else {
        words[11] = "--force";
    }
    int rv = restic_start(&order->repository->restic, words, VIEW_FOLDER, &run, err);
    if (rv == 0) {
        restic_watch(&run);
        cancel_forward_to(run.child.process.pid);
    }
    while (rv == 0 && getline(&line, &size, run.child.output) > 0) {
        json_t *said = json_loads(line, 0, NULL);
        const char *kind = json_string_value(json_object_get(said, "message_type"));
        if (kind != NULL && strcmp(kind, "status") == 0) {
            progress_say(json_number_value(json_object_get(said, "percent_done")));
        } else if (kind != NULL && strcmp(kind, "summary") == 0) {
            added = json_integer_value(json_object_get(said, "data_added"));
            data = json_integer_value(json_object_get(said, "total_bytes_processed"));
        }
        json_decref(said);
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    cancel_forward_to(0);
    rv = rv != 0 ? rv : restic_end(&run, err);
    if (chunk_view_failure(view) != 0) {
        return error_set(err, chunk_view_failure(view), "%s: %s",
                         disks->own ? "cannot read a disk" : BACKUP_PROTOCOL_UNREADABLE,
                         strerror(-chunk_view_failure(view)));
    }
    if (disks->own) { /* restic counts their holes too, which need no space in a restore; 0 would mean "unknown" */
        data = (json_int_t)(chunk_view_data_bytes(view) - data_before);
        data += data == 0;
    }
    for (size_t i = 0; rv == 0 && disks->own && i < disks->count; i++) {
        (void)printf(BACKUP_PROTOCOL_SIZE "%" PRIu32 ",%" PRIu64, disks->chunks[i].place, disks->chunks[i].size_bytes);
    }
    if (rv == 0) {
        (void)printf(BACKUP_PROTOCOL_READ "%" PRIu64 BACKUP_PROTOCOL_ADDED "%" JSON_INTEGER_FORMAT BACKUP_PROTOCOL_DATA
                                          "%" JSON_INTEGER_FORMAT "\n",
                     chunk_view_read_bytes(view) - read_before, added, data);
    }
    return rv;
}

/* Why nothing is kept any more says more than what followed from it. What was saved counts for nothing then. */
static int judge_keeper(struct save_order *order, int rv, struct error *err)
{
    struct error why = {0}, unused = {0};
    if (copy_before_write_judge(order->keeper, &why) == 0) {
        return rv;
    }
    (void)repository_drop(order->repository, &order->id, 1, &unused); /* else before the next try */
    *err = why;
    return why.code;
}

/* The guest writes them seldom, and its VMM does not keep them. */
static int copy_vars(const struct save_order *order, struct error *err)
{
    const struct disks *disks = order->disks;
    static uint8_t piece[PIECE_BYTES]; /* this process does nothing else */
    int from = disks->fds[disks->count - 1], copy = memfd_create("vars", MFD_CLOEXEC);
    ssize_t got = copy < 0 || disks->list[disks->count - 1].size_bytes > VARS_MOST ? -1 : 1;
    for (off_t at = 0; got > 0; at += got) {
        got = pread(from, piece, sizeof(piece), at);
        got = got > 0 && write(copy, piece, (size_t)got) != got ? -1 : got;
    }
    got = got < 0 || dup3(copy, from, O_CLOEXEC) < 0 ? -1 : 0;
    if (copy >= 0) {
        (void)close(copy);
    }
    return got == 0
               ? 0
               : error_set(err, -EIO, "cannot read the UEFI variables in %s", disks->list[disks->count - 1].device);
}

int save_begin(struct save_order *order, struct error *err)
{
    const struct disks *disks = order->disks;
    struct copy_before_write_disk kept[DISKS_MAX];
    size_t count = disks->count - (disks->vars ? 1 : 0);
    for (size_t i = 0; i < count; i++) {
        kept[i] = (struct copy_before_write_disk){disks->list[i].device, disks->list[i].size_bytes};
    }
    int rv = copy_before_write_open(order->vmm_socket, order->scratch, kept, count, &order->keeper, err);
    rv = rv == 0 && disks->vars ? copy_vars(order, err) : rv;
    if (rv == 0) { /* whoever had the guest's file systems frozen waits for a word: this is the first one */
        progress_begin();
    }
    return rv;
}

/* What is due to go anyway goes first where the place is full: else it would stay full. */
static int save_with_room(const struct save_order *order, const char *parent, const struct chunk_view *view,
                          struct error *err)
{
    struct error problem = {0};
    int rv = save_files(order, parent, view, err);
    if (rv != DROVER_ENOSPACE ||
        repository_make_room(order->repository, order->forget, order->forget_count, &problem) != 0 ||
        order->forget_count == 0) {
        return rv;
    }
    rv = save_files(order, parent, view, err);
    return rv != DROVER_ENOSPACE ? rv
                                 : error_refuse(err, rv, FAILURE_PRUNED,
                                                "no space left in %s, " OLD_TEXT_BACKUP_PRUNED
                                                ": free some space, or choose another backup target",
                                                order->repository->named);
}

/* Whoever reads while older backups are removed misses them, too: then all that is listed is there now. */
static bool is_damaged(const struct restic *restic)
{
    static const char *const words[] = {"check", NULL};
    struct error why = {0};
    if (!damage_mark_is_doubt(restic->repository)) {
        return damage_mark_is_set(restic->repository);
    }
    int rv = restic_do(restic, words, &why);
    if (rv == 0) {
        damage_mark_remove(restic->repository);
    }
    return rv == DROVER_EMALFORMED; /* else the next backup looks */
}

/* restic may have finished all the same, or was interrupted before it could remove its lock. */
static int remove_cancelled(const struct save_order *order, struct error *err)
{
    struct error why = {0};
    locks_clear(&order->repository->restic, 0);
    int rv = repository_drop(order->repository, &order->id, 1, &why);
    rv = rv != 0 ? rv : repository_remove_leftovers(order->repository, &why);
    if (rv != 0) { /* what stays now is removed with the next expired backup */
        return error_set(err, DROVER_ECANCELLED, "the backup was cancelled, and its data remains: %s", why.text);
    }
    repository_remove_temporary(order->repository); /* no other restic was at work */
    return error_refuse(err, DROVER_ECANCELLED, FAILURE_CLEANED, "the backup was cancelled");
}

static int confirm_reads(const struct disks *disks, struct error *err)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && disks->volumes && i < disks->count; i++) {
        const struct storage_pool pool = pool_open(disks->list[i].pool);
        rv = pool_confirm_reads(&pool, disks->list[i].device, err);
    }
    return rv;
}

int save_disks(struct save_order *order, struct error *err)
{
    struct disks *disks = order->disks;
    const struct restic *restic = &order->repository->restic;
    char parent[REPOSITORY_NAME_SIZE] = "";
    struct chunk_view *view = NULL;
    cancel_listen();
    int rv = repository_check(order->repository, order->known, err);
    rv = rv != 0 ? rv : restic_make(restic, err);
    if (rv == 0 && repository_is_full(order->repository)) {
        struct error unused = {0};
        (void)repository_make_room(order->repository, order->forget, order->forget_count,
                                   &unused); /* what follows says what is wrong */
    }
    bool damaged = rv == 0 && is_damaged(restic);
    if (damaged) {
        size_t count = 0;
        rv = repair_put_aside(restic, &count, err);
        (void)printf("quarantined %zu damaged files; making a full backup\n", count);
    }
    rv = rv == 0 && disks->own ? repository_drop(order->repository, &order->id, 1, err) : rv;
    if (rv != 0) {
        return rv;
    }
    if (order->after != NULL && !damaged) {
        take_times(order, parent);
    } else {
        ask_pool(order, false);
    }
    (void)chunks_renew(disks->chunks, disks->count, order->time);
    rv = prepare_view(err);
    rv = rv != 0 ? rv : chunk_view_open(VIEW_FOLDER, disks, order->keeper, &view, err);
    rv = rv != 0 ? rv : save_with_room(order, parent, view, err);
    bool incomplete = view != NULL && chunk_view_failure(view) != 0;
    chunk_view_close(view);
    if (rv == 0) {
        rv = confirm_reads(disks, err);
        incomplete = rv != 0;
    }
    if (cancel_end()) { /* later it is too late: older backups are removed next */
        return remove_cancelled(order, err);
    }
    if (incomplete) { /* restic keeps what it could read */
        struct error unused = {0};
        (void)repository_drop(order->repository, &order->id, 1, &unused);
    }
    rv = order->keeper != NULL ? judge_keeper(order, rv, err) : rv;
    if (rv == 0 && damaged) {
        damage_mark_remove(restic->repository);
    }
    if (rv == 0) { /* what fails here is done after the next backup */
        struct error problem = {0};
        int forgot = repository_forget(order->repository, order->forget, order->forget_count, &problem) == 0;
        reserve_keep(order->repository->folder);
        (void)printf(BACKUP_PROTOCOL_FORGOT "%d %s\n", forgot, problem.text);
    }
    return rv;
}
