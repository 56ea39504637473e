/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The log must reach the entry count, term and vote in the file "mark". That file is written asynchronously, and can
 * be 30 s old after a power failure.
 */
#include "consensus/raft/raft_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "consensus/raft/raft_segment.h"
#include "proto/frame.h"

#define MARK          "mark"
#define REFILL        "refill" /* is there while this host must not vote */
#define ASIDE         "damaged"
#define MARK_SIZE_MAX 256u
#define FILES_MAX     4096u
#define FILE_MAX      (1024u * 1024u * 1024u)
#define METADATA_SIZE 32u

#define REFILL_HINT                                                                      \
    "run 'drover cluster resync' on this host to fetch the cluster state from the other hosts"

/* A file of the log. As libraft names them: FIRST-LAST, or open-COUNTER. */
struct log_file {
    char name[64];
    bool open;
    uint64_t first, last; /* indexes; of an open one, `first` is its counter */
};

struct log_files {
    struct log_file *files;
    size_t count;
    uint64_t snapshot_index; /* of the newest; 0: none */
};

static void path_of(const char *directory, const char *name, char ret_path[PATH_MAX])
{
    int length = snprintf(ret_path, PATH_MAX, "%s/%s", directory, name);
    CHECK(length > 0 && length < PATH_MAX); /* as raft_folder_lock() has seen */
}

int raft_folder_lock(const char *directory, int *ret_fd, struct error *err)
{
    if (strlen(directory) + 64 > PATH_MAX) {
        return error_set(err, -ENAMETOOLONG, "the path of the Raft directory %s is too long: choose a shorter one",
                         directory);
    }
    char path[PATH_MAX];
    path_of(directory, "lock", path);
    CLEANUP(cleanup_fd)
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        int code = -errno;
        return error_set(err, code, "%s: %s; correct the directory's permissions", path,
                         err_text(code));
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        return error_set(err, -errno,
                         "the Raft directory %s is in use by another droverd: stop that one first",
                         directory);
    }
    *ret_fd = take_fd(&fd);
    return 0;
}

static int sync_directory(const char *directory)
{
    CLEANUP(cleanup_fd) int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 || fsync(fd) != 0 ? -errno : 0;
}

/* -ENOENT if there is none. */
static int read_file(const char *directory, const char *name, struct buffer *ret_data)
{
    char path[PATH_MAX];
    path_of(directory, name, path);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat file;
    if (fd < 0 || fstat(fd, &file) != 0) {
        return -errno;
    }
    if (!S_ISREG(file.st_mode) || (uint64_t)file.st_size > FILE_MAX) {
        return -EINVAL;
    }
    int rv = buffer_reserve(ret_data, (size_t)file.st_size + 1);
    rv = rv != 0 ? rv : file_read_all(fd, ret_data->data, (size_t)file.st_size);
    ret_data->size = rv == 0 ? (size_t)file.st_size : 0;
    return rv == -ENODATA ? -EIO : rv;
}

/* ---- the mark ---------------------------------------------------------------------- */

void raft_folder_mark(const char *directory, const Drover__RaftMark *mark, bool sync)
{
    uint8_t packed[MARK_SIZE_MAX];
    CHECK(drover__raft_mark__get_packed_size(mark) <= sizeof(packed));
    size_t size = drover__raft_mark__pack(mark, packed);
    CLEANUP(buffer_done) struct buffer frame = {0};
    if (frame_encode(&frame, FRAME_KIND_FILE, packed, size, MARK_SIZE_MAX) != 0) {
        return;
    }
    char path[PATH_MAX];
    path_of(directory, MARK, path);
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    /* In place, in one sector; a shorter one leaves a tail that nobody reads. */
    if (fd >= 0 && pwrite(fd, frame.data, frame.size, 0) > 0 && sync) {
        (void)fdatasync(fd); /* as above */
    }
}

static void read_mark(const char *directory, Drover__RaftMark *ret_mark)
{
    drover__raft_mark__init(ret_mark);
    CLEANUP(buffer_done) struct buffer data = {0};
    const uint8_t *payload = NULL;
    size_t size = 0, frame_size = 0;
    if (read_file(directory, MARK, &data) != 0 ||
        frame_decode(&data, FRAME_KIND_FILE, MARK_SIZE_MAX, &payload, &size,
                     &frame_size) != 1) {
        return;
    }
    Drover__RaftMark *mark = drover__raft_mark__unpack(NULL, size, payload);
    if (mark != NULL) {
        ret_mark->stored_index = mark->stored_index;
        ret_mark->applied_index = mark->applied_index;
        ret_mark->term = mark->term;
        ret_mark->vote = mark->vote;
        drover__raft_mark__free_unpacked(mark, NULL);
    }
}

/* ---- term and vote ----------------------------------------------------------------- */

static uint64_t word_at(const struct buffer *data, unsigned word)
{
    uint64_t number = 0;
    for (unsigned i = 8; i > 0; i--) {
        number = number << 8 | data->data[word * 8 + i - 1];
    }
    return number;
}

/* libraft keeps them in two files by turns: format, version, term, vote; 8 bytes each,
 * little endian, without a checksum. What it refuses itself is not judged here. */
static int check_metadata(const char *directory, const Drover__RaftMark *mark,
                          struct error *err)
{
    uint64_t version = 0, term = 0, vote = 0;
    for (unsigned i = 0; i < 2; i++) {
        CLEANUP(buffer_done) struct buffer data = {0};
        int rv = read_file(directory, i == 0 ? "metadata1" : "metadata2", &data);
        if (rv == 0 && data.size == METADATA_SIZE && word_at(&data, 1) > version) {
            version = word_at(&data, 1);
            term = word_at(&data, 2);
            vote = word_at(&data, 3);
        }
    }
    if (term < mark->term ||
        (term == mark->term && mark->vote != 0 && vote != mark->vote)) {
        return error_set(err, DROVER_EMALFORMED,
                         "the Raft metadata in %s is damaged, and this host may have lost a vote: remove it from the "
                         "cluster and join it again",
                         directory);
    }
    return 0;
}

/* ---- the log ----------------------------------------------------------------------- */

static bool snapshot_whole(const char *directory, const char *meta)
{
    char path[PATH_MAX];
    struct stat file;
    path_of(directory, meta, path);
    path[strlen(path) - strlen(".meta")] = '\0';
    return stat(path, &file) == 0 && file.st_size > 0;
}

static bool parse_name(const char *name, struct log_file *ret_file,
                       uint64_t *ret_snapshot_index)
{
    unsigned long long first = 0, last = 0, time = 0;
    int end = 0;
    *ret_file = (struct log_file){0};
    if (strlen(name) >= sizeof(ret_file->name)) {
        return false;
    }
    (void)snprintf(ret_file->name, sizeof(ret_file->name), "%s", name);
    if (sscanf(name, "snapshot-%llu-%llu-%llu.meta%n", &first, &last, &time, &end) == 3 &&
        end == (int)strlen(name)) {
        *ret_snapshot_index = last;
        return true;
    }
    end = 0;
    if (sscanf(name, "open-%llu%n", &first, &end) == 1 && end == (int)strlen(name)) {
        ret_file->open = true;
    } else if (sscanf(name, "%llu-%llu%n", &first, &last, &end) != 2 ||
               end != (int)strlen(name)) {
        return false;
    }
    ret_file->first = first;
    ret_file->last = last;
    return true;
}

/* The closed ones first, each kind by its number. */
static int compare_files(const void *a, const void *b)
{
    const struct log_file *one = a, *other = b;
    if (one->open != other->open) {
        return one->open ? 1 : -1;
    }
    if (one->first != other->first) {
        return one->first < other->first ? -1 : 1;
    }
    return one->last == other->last ? 0 : one->last < other->last ? -1 : 1;
}

static void log_files_done(struct log_files *log)
{
    free(log->files);
}

static void close_directory(DIR **directory)
{
    if (*directory != NULL) {
        (void)closedir(*directory);
    }
}

static int list_files(const char *directory, struct log_files *ret_log, struct error *err)
{
    CLEANUP(close_directory) DIR *folder = opendir(directory);
    ret_log->files = calloc(FILES_MAX, sizeof(*ret_log->files));
    if (folder == NULL || ret_log->files == NULL) {
        int code = folder == NULL ? -errno : -ENOMEM;
        return error_set(err, code, "cannot read the Raft directory %s: %s", directory,
                         err_text(code));
    }
    const struct dirent *entry = NULL;
    while (ret_log->count < FILES_MAX && (entry = readdir(folder)) != NULL) {
        struct log_file file;
        uint64_t snapshot_index = 0;
        if (!parse_name(entry->d_name, &file, &snapshot_index)) {
            continue;
        }
        if (snapshot_index == 0) {
            ret_log->files[ret_log->count++] = file;
        } else if (snapshot_index > ret_log->snapshot_index &&
                   snapshot_whole(directory, file.name)) {
            ret_log->snapshot_index = snapshot_index;
        }
    }
    qsort(ret_log->files, ret_log->count, sizeof(*ret_log->files), compare_files);
    return 0;
}

static int damaged(struct error *err, const char *directory, const char *name, size_t at,
                   const char *fault)
{
    return error_set(err, DROVER_EMALFORMED,
                     "the Raft log is damaged: %s/%s, byte %zu: %s; " REFILL_HINT,
                     directory, name, at, fault);
}

static int remove_file(const char *directory, const char *name, struct error *err)
{
    char path[PATH_MAX];
    path_of(directory, name, path);
    if (unlink(path) != 0) {
        int code = -errno;
        return error_set(err, code, "cannot remove %s: %s", path, err_text(code));
    }
    return 0;
}

/* Adds the file's entries to `next_index`. */
static int check_file(const char *directory, const struct log_file *file,
                      uint64_t *next_index, struct error *err)
{
    CLEANUP(buffer_done) struct buffer data = {0};
    struct raft_segment segment;
    int rv = read_file(directory, file->name, &data);
    if (rv != 0) {
        return error_set(err, rv, "cannot read the Raft log %s/%s (%s): repair the disk",
                         directory, file->name, err_text(rv));
    }
    raft_segment_read(data.data, data.size, file->open, &segment);
    if (segment.end == RAFT_SEGMENT_DAMAGED) {
        return damaged(err, directory, file->name, segment.size, segment.fault);
    }
    if (!file->open && segment.entry_count != file->last - file->first + 1) {
        return damaged(err, directory, file->name, segment.size,
                       "its number of entries does not match its name");
    }
    if (segment.end == RAFT_SEGMENT_TORN && segment.size == 0) {
        /* libraft can't read a file whose very first write was cut off. */
        return remove_file(directory, file->name, err);
    }
    *next_index = (file->open ? *next_index : file->first) + segment.entry_count;
    return 0;
}

int raft_folder_check(const char *directory, Drover__RaftMark *ret_mark,
                      struct error *err)
{
    CLEANUP(log_files_done) struct log_files log = {0};
    read_mark(directory, ret_mark);
    int rv = check_metadata(directory, ret_mark, err);
    rv = rv != 0 ? rv : list_files(directory, &log, err);
    uint64_t next_index = log.snapshot_index + 1;
    for (size_t i = 0; rv == 0 && i < log.count; i++) {
        const struct log_file *file = &log.files[i];
        if (!file->open && i + 1 < log.count && !file[1].open &&
            file[1].first == file->first) {
            /* A crash came while the end of the log was cut off, by writing a shorter
             * file beside the old one. That is done again when it is still due. */
            rv = remove_file(directory, file->name, err);
            continue;
        }
        if (!file->open && file->first != next_index &&
            file->first > log.snapshot_index + 1) {
            return damaged(err, directory, file->name, 0,
                           "earlier entries are missing");
        }
        rv = check_file(directory, file, &next_index, err);
    }
    if (next_index <= log.snapshot_index) {
        next_index = log.snapshot_index + 1;
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    if (rv == 0 && next_index <= ret_mark->stored_index) {
        return error_set(err, DROVER_EMALFORMED,
                         "the Raft log in %s is damaged: it ends at entry %" PRIu64 ", but %" PRIu64
                         " were stored; " REFILL_HINT,
                         directory, next_index - 1, (uint64_t)ret_mark->stored_index);
    }
    return rv;
}

/* ---- anew from the others ---------------------------------------------------------- */

static int make_file(const char *directory, const char *name)
{
    char path[PATH_MAX];
    path_of(directory, name, path);
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd < 0 || fsync(fd) != 0 ? -errno : sync_directory(directory);
}

/* What an earlier refill put there has done its service. */
static int empty_folder(const char *path)
{
    CLEANUP(close_directory) DIR *folder = opendir(path);
    if (folder == NULL) {
        return errno == ENOENT && mkdir(path, 0700) == 0 ? 0 : -errno;
    }
    const struct dirent *entry = NULL;
    while ((entry = readdir(folder)) != NULL) {
        if (entry->d_name[0] != '.' && unlinkat(dirfd(folder), entry->d_name, 0) != 0) {
            return -errno;
        }
    }
    return 0;
}

/* Into `aside`; NULL: away for good. */
static int move_log(const char *directory, const char *aside)
{
    CLEANUP(close_directory) DIR *folder = opendir(directory);
    if (folder == NULL) {
        return -errno;
    }
    const struct dirent *entry = NULL;
    while ((entry = readdir(folder)) != NULL) {
        struct log_file file;
        uint64_t snapshot_index = 0;
        char from[PATH_MAX], to[PATH_MAX];
        if (!parse_name(entry->d_name, &file, &snapshot_index) &&
            strncmp(entry->d_name, "snapshot-", strlen("snapshot-")) != 0) {
            continue;
        }
        path_of(directory, entry->d_name, from);
        if (aside != NULL) {
            path_of(aside, entry->d_name, to);
        }
        if ((aside != NULL ? rename(from, to) : unlink(from)) != 0) {
            return -errno;
        }
    }
    return sync_directory(directory);
}

static int drop_log(const char *directory, const char *aside, struct error *err)
{
    Drover__RaftMark mark;
    read_mark(directory, &mark);
    int rv = aside == NULL ? 0 : empty_folder(aside);
    rv = rv != 0 ? rv : move_log(directory, aside);
    if (rv != 0) {
        return error_set(err, rv,
                         "cannot set the Raft log in %s aside: %s: repair the disk",
                         directory, err_text(rv));
    }
    mark.stored_index = 0;
    mark.applied_index = 0;
    raft_folder_mark(directory, &mark, true);
    return 0;
}

int raft_folder_drop_log(const char *directory, struct error *err)
{
    return drop_log(directory, NULL, err);
}

int raft_folder_refill(const char *directory, struct error *err)
{
    CLEANUP(cleanup_fd) int lock_fd = -1;
    Drover__RaftMark mark;
    int rv = raft_folder_lock(directory, &lock_fd, err);
    read_mark(directory, &mark);
    rv = rv != 0 ? rv : check_metadata(directory, &mark, err);
    if (rv != 0) {
        return rv;
    }
    char aside[PATH_MAX];
    path_of(directory, ASIDE, aside);
    rv = make_file(directory, REFILL);
    /* Only now: without its log this host must not vote. */
    return rv != 0 ? error_set(err, rv, "%s/" REFILL ": %s: repair the disk", directory,
                               err_text(rv))
                   : drop_log(directory, aside, err);
}

bool raft_folder_refilling(const char *directory)
{
    char path[PATH_MAX];
    path_of(directory, REFILL, path);
    return access(path, F_OK) == 0 || errno != ENOENT;
}

int raft_folder_refilled(const char *directory, struct error *err)
{
    char path[PATH_MAX];
    path_of(directory, REFILL, path);
    int rv = unlink(path) != 0 && errno != ENOENT ? -errno : sync_directory(directory);
    return rv == 0 ? 0 : error_set(err, rv, "%s: %s: repair the disk", path, err_text(rv));
}
