/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/restore/restore.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "backup/backpressure.h"
#include "backup/disks.h"
#include "backup/progress.h"
#include "backup/repository/locks.h"
#include "backup/repository/repository.h"
#include "base/err.h"
#include "base/formats/tar_header.h"
#include "base/replica/write_batch.h"
#include "proto/backup_protocol.h"

/* The disk that is filled. It is zero wherever the backup is, since nothing but a backup was ever written to it. */
struct target {
    const struct disks *disks;
    struct write_through writer;
    struct write_batch batch;
};

/* A file is written through the page cache. Each part is written back while the next is read, so at most two are dirty. */
static int write_part(struct target *target, const uint8_t *data, size_t size, uint64_t offset)
{
    if (write_through_is_device(&target->writer)) {
        return write_batch_add_sparse(&target->batch, data, size, offset);
    }
    const unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
    int rv = write_through_sparse(&target->writer, data, size, offset);
    return rv != 0 || sync_file_range(target->writer.fd, 0, 0, flags) == 0 ? rv : -errno;
}

/* One file of the archive; `data` has room for a chunk. 1: it ends too early. */
static int restore_file(struct target *target, FILE *archive, const struct tar_header *entry, uint8_t *data,
                        uint64_t *done_bytes, uint64_t *data_bytes, struct error *err)
{
    const struct disks *disks = target->disks;
    char path[CHUNK_PATH_SIZE];
    size_t index = 0, whole = (size_t)((entry->size_bytes + TAR_BLOCK - 1) / TAR_BLOCK * TAR_BLOCK);
    const struct chunks *disk = &disks->chunks[0];
    const char *name = entry->name;
    while (*name == '/') {
        name++;
    }
    (void)snprintf(path, sizeof(path), "/%.30s", name);
    size_t parts = entry->type == '0' ? chunks_find(disk, path, &index) : 0;
    bool fits = entry->type != '0' || (parts > 0 && entry->size_bytes == 0) ||
                (parts == 1 && entry->size_bytes == chunks_file_bytes(disk, index));
    if (entry->size_bytes > CHUNK_BYTES || !fits) {
        return error_set(err, DROVER_EMALFORMED, "the backup contains a file that does not belong to this disk: %.60s",
                         entry->name);
    }
    if (fread(data, 1, whole, archive) != whole) {
        return 1; /* restic says why */
    }
    backpressure_wait();
    int rv = entry->type == '0' ? write_part(target, data, (size_t)entry->size_bytes, index * CHUNK_BYTES) : 0;
    for (size_t i = 0; i < parts; i++) { /* also of empty ones */
        *done_bytes += chunks_file_bytes(disk, index + i);
    }
    *data_bytes += entry->size_bytes;
    progress_say((double)*done_bytes / (double)disk->size_bytes);
    return rv == 0 ? 0 : error_set(err, rv, "cannot write %s: %s", disks->list[0].device, strerror(-rv));
}

static int restore_all(struct target *target, FILE *archive, struct error *err)
{
    uint8_t head[TAR_BLOCK];
    struct tar_header entry;
    uint64_t done_bytes = 0, data_bytes = 0;
    static uint8_t data[CHUNK_BYTES + TAR_BLOCK]; /* this process does nothing else */
    int rv = 0;
    while (rv == 0 && fread(head, 1, sizeof(head), archive) == sizeof(head)) {
        int more = tar_header_read(head, &entry);
        if (more == 0) {
            break;
        }
        rv = more < 0 ? error_set(err, more, "cannot parse the output of restic")
                      : restore_file(target, archive, &entry, data, &done_bytes, &data_bytes, err);
    }
    while (rv == 0 && fread(head, 1, sizeof(head), archive) > 0) {
    }
    if (rv == 0 && done_bytes != target->disks->chunks[0].size_bytes) {
        return 1; /* restic says why */
    }
    (void)printf(BACKUP_PROTOCOL_DATA "%" PRIu64 "\n", data_bytes);
    if (rv != 0) {
        return rv;
    }
    rv = write_batch_sync(&target->batch);
    return rv == 0 ? 0 : error_set(err, rv, "cannot flush the disk: %s", strerror(-rv));
}

int restore_disk(const struct repository *repository, const char *id, const struct disks *disks, struct error *err)
{
    char name[REPOSITORY_NAME_SIZE], folder[CHUNK_PATH_SIZE];
    struct restic_run run;
    struct error said = {0};
    struct target target = {.disks = disks, .batch.writer = &target.writer};
    int rv = write_through_init(&target.writer, disks->fds[0]);
    if (rv != 0) {
        return error_set(err, rv, "cannot write %s: %s", disks->list[0].device, strerror(-rv));
    }
    rv = repository_find(repository, id, name, err);
    (void)snprintf(folder, sizeof(folder), "/%" PRIu32, disks->list[0].place);
    const char *const words[] = {"dump", "--archive", "tar", name, folder, NULL};
    rv = rv != 0 ? rv : restic_start(&repository->restic, words, "/", &run, err);
    if (rv != 0) {
        return rv;
    }
    restic_watch(&run);
    rv = restore_all(&target, run.child.output, err);
    write_batch_done(&target.batch);
    write_through_done(&target.writer);
    int ended = restic_end(&run, &said);
    if (rv < 0) { /* the closed pipe kills restic before it removes its lock */
        locks_clear(&repository->restic, 0);
    }
    if (rv == 1 && ended != 0) {
        *err = said;
        return ended;
    }
    return rv == 1 ? error_set(err, DROVER_EMALFORMED, "the backup does not contain the whole disk") : rv;
}
