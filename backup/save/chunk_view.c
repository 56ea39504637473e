/* SPDX-License-Identifier: Apache-2.0 */
/* Each file and folder has a number that says what it is, so that nothing is kept for the thousands of them. */
#define FUSE_USE_VERSION 32
#include "backup/save/chunk_view.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <inttypes.h>
#include <linux/ioprio.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "backup/chunks.h"
#include "backup/disks.h"
#include "backup/save/copy_before_write.h"
#include "base/err.h"
#include "base/file.h"

#define ATTRIBUTES_S 3600.0 /* nothing changes here */
#define THREADS_IDLE 4u
#define DISK_SHIFT   32u /* a number: of the disk, its folder and the file there, each from 1; 0: it is the folder above */
#define FOLDER_SHIFT 9u

static_assert(CHUNKS_A_FOLDER < 1u << FOLDER_SHIFT, "a file's number has room");
static_assert(CHUNKS_BYTES_MAX / CHUNK_BYTES / CHUNKS_A_FOLDER < UINT64_C(1) << (DISK_SHIFT - FOLDER_SHIFT), "a folder's number has room");
static_assert(sizeof(fuse_ino_t) == sizeof(uint64_t), "a disk's number has room");

struct chunk_view {
    const struct chunks *disks;
    const struct disks *source;
    size_t count;
    const struct copy_before_write *keeper;
    struct fuse_session *session;
    pthread_t thread;
    uint64_t read_bytes, data_bytes; /* atomic, as the next */
    int failure;
};

/* What a number stands for. */
struct node {
    const struct chunks *disk;   /* NULL: the folder of all disks */
    size_t disk_index;
    size_t folder, file; /* from 1; 0: none */
};

/* ---- numbers and names ------------------------------------------------------------- */

/* The kernel asks only for numbers that it was given. */
static struct node read_number(const struct chunk_view *view, fuse_ino_t number)
{
    size_t disk = number >> DISK_SHIFT;
    if (disk == 0) {
        return (struct node){0};
    }
    return (struct node){.disk = &view->disks[disk - 1],
                         .disk_index = disk - 1,
                         .folder = (number & UINT32_MAX) >> FOLDER_SHIFT,
                         .file = number & ((1u << FOLDER_SHIFT) - 1)};
}

static bool is_file(const struct node *node)
{
    return node->file != 0 || (node->folder != 0 && chunks_is_hole(node->disk, node->folder - 1));
}

static size_t count_entries(const struct chunk_view *view, const struct node *node)
{
    if (node->disk == NULL || node->folder == 0) {
        return node->disk == NULL ? view->count : chunks_folders(node->disk);
    }
    size_t left = node->disk->count - (node->folder - 1) * CHUNKS_A_FOLDER;
    return is_file(node) ? 0 : left < CHUNKS_A_FOLDER ? left : CHUNKS_A_FOLDER;
}

/* One entry of a folder. */
static fuse_ino_t name_entry(const struct chunk_view *view, fuse_ino_t parent, const struct node *node, size_t index, char ret_name[CHUNK_PATH_SIZE])
{
    if (node->disk == NULL) {
        (void)snprintf(ret_name, CHUNK_PATH_SIZE, "%" PRIu32, view->disks[index].place);
        return (fuse_ino_t)(index + 1) << DISK_SHIFT;
    }
    (void)snprintf(ret_name, CHUNK_PATH_SIZE, node->folder == 0 ? "%05zu" : "%03zu", index);
    return parent + ((fuse_ino_t)(index + 1) << (node->folder == 0 ? FOLDER_SHIFT : 0));
}

static struct fuse_entry_param describe(const struct chunk_view *view, fuse_ino_t number)
{
    struct fuse_entry_param entry = {.ino = number, .attr_timeout = ATTRIBUTES_S, .entry_timeout = ATTRIBUTES_S};
    struct node node = read_number(view, number);
    struct stat *status = &entry.attr;
    status->st_ino = number;
    status->st_mode = S_IFDIR | 0500;
    status->st_nlink = 2;
    if (is_file(&node)) {
        size_t index = (node.folder - 1) * CHUNKS_A_FOLDER + node.file - 1;
        status->st_mode = S_IFREG | 0400;
        status->st_nlink = 1;
        status->st_size = node.file != 0 ? (off_t)chunks_shown_bytes(node.disk, index) : 0;
        status->st_mtim.tv_sec = node.file != 0 ? node.disk->times[index] : chunks_folder_time(node.disk, node.folder - 1);
        status->st_ctim = status->st_atim = status->st_mtim;
    }
    return entry;
}

/* ---- what the kernel asks for ------------------------------------------------------ */

static void on_lookup(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    const struct chunk_view *view = fuse_req_userdata(request);
    struct node node = read_number(view, parent);
    char same[CHUNK_PATH_SIZE];
    size_t count = count_entries(view, &node);
    size_t first = node.disk == NULL ? 0 : strtoul(name, NULL, 10); /* disks may lack a place */
    for (size_t i = first; i < count && (i == first || node.disk == NULL); i++) {
        fuse_ino_t number = name_entry(view, parent, &node, i, same);
        if (strcmp(same, name) == 0) {
            struct fuse_entry_param entry = describe(view, number);
            (void)fuse_reply_entry(request, &entry); /* whoever asked may be gone: so everywhere here */
            return;
        }
    }
    (void)fuse_reply_err(request, ENOENT);
}

static void on_getattr(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *file)
{
    (void)file;
    struct fuse_entry_param entry = describe(fuse_req_userdata(request), number);
    (void)fuse_reply_attr(request, &entry.attr, ATTRIBUTES_S);
}

/* With all that is known of each entry, so that the kernel does not ask for one after the other. */
static void on_readdirplus(fuse_req_t request, fuse_ino_t number, size_t size, off_t offset, struct fuse_file_info *file)
{
    const struct chunk_view *view = fuse_req_userdata(request);
    struct node node = read_number(view, number);
    char name[CHUNK_PATH_SIZE];
    char *list = malloc(size);
    size_t used = 0, count = count_entries(view, &node);
    (void)file;
    if (list == NULL) {
        (void)fuse_reply_err(request, ENOMEM);
        return;
    }
    for (size_t i = (size_t)offset; i < count; i++) {
        struct fuse_entry_param entry = describe(view, name_entry(view, number, &node, i, name));
        size_t length = fuse_add_direntry_plus(request, list + used, size - used, name, &entry, (off_t)i + 1);
        if (length > size - used) {
            break;
        }
        used += length;
    }
    (void)fuse_reply_buf(request, list, used);
    free(list);
}

static void on_open(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *file)
{
    (void)number;
    if ((file->flags & O_ACCMODE) != O_RDONLY) {
        (void)fuse_reply_err(request, EROFS);
        return;
    }
    file->direct_io = 1; /* each is read once */
    (void)fuse_reply_open(request, file);
}

/* How much; -errno. */
static ssize_t read_file(const struct chunk_view *view, const struct node *node, char *data, size_t size, uint64_t from)
{
    if (node->disk == NULL || node->file == 0) {
        return 0; /* an empty one */
    }
    size_t index = (node->folder - 1) * CHUNKS_A_FOLDER + node->file - 1;
    uint64_t length = chunks_shown_bytes(node->disk, index);
    size = from >= length ? 0 : size < length - from ? size : (size_t)(length - from);
    uint64_t at = index * CHUNK_BYTES + from;
    int rv = disks_read_data(view->source, node->disk_index, data, size, at);
    if (rv == 0 && view->keeper != NULL && size > 0) {
        rv = copy_before_write_mend(view->keeper, node->disk_index, data, size, at);
    }
    return rv != 0 ? rv : (ssize_t)size;
}

static void on_read(fuse_req_t request, fuse_ino_t number, size_t size, off_t offset, struct fuse_file_info *file)
{
    struct chunk_view *view = fuse_req_userdata(request);
    struct node node = read_number(view, number);
    char *data = malloc(size);
    ssize_t got = data != NULL ? read_file(view, &node, data, size, (uint64_t)offset) : -ENOMEM;
    (void)file;
    if (got < 0) {
        __atomic_store_n(&view->failure, (int)got, __ATOMIC_RELAXED);
        (void)fuse_reply_err(request, (int)-got);
    } else {
        (void)__atomic_add_fetch(&view->read_bytes, (uint64_t)got, __ATOMIC_RELAXED);
        bool zeros = file_is_zero(data, (size_t)got);
        (void)__atomic_add_fetch(&view->data_bytes, zeros ? 0 : (uint64_t)got, __ATOMIC_RELAXED);
        (void)fuse_reply_buf(request, data, (size_t)got);
    }
    free(data);
}

/* ---- its life ---------------------------------------------------------------------- */

static void *serve(void *owner)
{
    struct chunk_view *view = owner;
    struct fuse_loop_config config = {.max_idle_threads = THREADS_IDLE};
    /* Where the disk's scheduler knows of it, guests' requests go first. Its other threads inherit that. */
    (void)syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_PRIO_VALUE(IOPRIO_CLASS_IDLE, 0));
    (void)fuse_session_loop_mt(view->session, &config); /* its end is seen by who reads */
    return NULL;
}

int chunk_view_open(const char *folder, const struct disks *disks, struct copy_before_write *keeper,
              struct chunk_view **ret_view, struct error *err)
{
    static const struct fuse_lowlevel_ops operations = {
        .lookup = on_lookup, .getattr = on_getattr, .readdirplus = on_readdirplus, .open = on_open, .read = on_read};
    char *arguments[] = {(char *)(uintptr_t) "drover-backup", (char *)(uintptr_t) "-oro,fsname=drover-backup", NULL};
    struct fuse_args args = FUSE_ARGS_INIT(2, arguments);
    struct chunk_view *view = calloc(1, sizeof(*view));
    if (view == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    *view = (struct chunk_view){.disks = disks->chunks, .source = disks, .count = disks->count, .keeper = keeper};
    view->session = fuse_session_new(&args, &operations, sizeof(operations), view);
    fuse_opt_free_args(&args);
    if (view->session == NULL || fuse_session_mount(view->session, folder) != 0) {
        if (view->session != NULL) {
            fuse_session_destroy(view->session);
        }
        free(view);
        return error_set(err, -EIO, "cannot present the disks as files: check that the kernel module 'fuse' is "
                                    "available");
    }
    int rv = pthread_create(&view->thread, NULL, serve, view);
    if (rv != 0) {
        fuse_session_unmount(view->session);
        fuse_session_destroy(view->session);
        free(view);
        return error_set(err, -rv, "cannot start a thread");
    }
    *ret_view = view;
    return 0;
}

uint64_t chunk_view_read_bytes(const struct chunk_view *view)
{
    return __atomic_load_n(&view->read_bytes, __ATOMIC_RELAXED);
}

uint64_t chunk_view_data_bytes(const struct chunk_view *view)
{
    return __atomic_load_n(&view->data_bytes, __ATOMIC_RELAXED);
}

int chunk_view_failure(const struct chunk_view *view)
{
    return __atomic_load_n(&view->failure, __ATOMIC_RELAXED);
}

void chunk_view_close(struct chunk_view *view)
{
    if (view == NULL) {
        return;
    }
    fuse_session_exit(view->session);
    fuse_session_unmount(view->session); /* which ends its threads' waiting */
    (void)pthread_join(view->thread, NULL);
    fuse_session_destroy(view->session);
    free(view);
}
