/* SPDX-License-Identifier: Apache-2.0 */
#define FUSE_USE_VERSION 32
#include "backup/files/output_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"

#define DISK_BYTES (UINT64_C(1) << 46) /* no more than that comes out */

struct output_disk {
    struct fuse *fuse;
    pthread_t thread;
    int pipe[2];
    uint64_t next; /* where the next piece begins */
};

static struct output_disk *self(void)
{
    return fuse_get_context()->private_data;
}

static bool is_file(const char *path)
{
    return strcmp(path, "/" OUTPUT_DISK_NAME) == 0;
}

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *file)
{
    bool found = is_file(path);
    (void)file;
    *status = (struct stat){0};
    if (!found && strcmp(path, "/") != 0) {
        return -ENOENT;
    }
    status->st_mode = found ? S_IFREG | 0600 : S_IFDIR | 0700;
    status->st_nlink = found ? 1 : 2;
    status->st_size = found ? (off_t)DISK_BYTES : 0;
    return 0;
}

static int on_open(const char *path, struct fuse_file_info *file)
{
    file->direct_io = 1; /* nothing of it is kept in memory, either */
    return is_file(path) ? 0 : -ENOENT;
}

/* Nothing was ever written, as far as anybody sees. */
static int on_read(const char *path, char *data, size_t size, off_t offset, struct fuse_file_info *file)
{
    (void)path;
    (void)file;
    size = (uint64_t)offset >= DISK_BYTES ? 0 : size < DISK_BYTES - (uint64_t)offset ? size : (size_t)(DISK_BYTES - (uint64_t)offset);
    memset(data, 0, size);
    return (int)size;
}

static int on_write(const char *path, const char *data, size_t size, off_t offset, struct fuse_file_info *file)
{
    struct output_disk *output_disk = self();
    (void)path;
    (void)file;
    if ((uint64_t)offset != output_disk->next) {
        return -EIO; /* our own program writes one piece after the other */
    }
    int rv = file_write_all(output_disk->pipe[1], data, size);
    if (rv != 0) {
        return rv;
    }
    output_disk->next += size;
    return (int)size;
}

static int on_fsync(const char *path, int data_only, struct fuse_file_info *file)
{
    (void)path;
    (void)data_only;
    (void)file;
    return 0;
}

/* One piece at a time, so that their order stays. */
static void *serve(void *owner)
{
    struct output_disk *output_disk = owner;
    (void)fuse_loop(output_disk->fuse);
    return NULL;
}

static void free_all(struct output_disk *output_disk)
{
    for (size_t i = 0; i < 2; i++) {
        if (output_disk->pipe[i] >= 0) {
            (void)close(output_disk->pipe[i]); /* nothing more is read */
        }
    }
    free(output_disk);
}

int output_disk_open(const char *folder, struct output_disk **ret_output_disk, int *ret_fd, struct error *err)
{
    static const struct fuse_operations operations = {
        .getattr = on_getattr, .open = on_open, .read = on_read, .write = on_write, .fsync = on_fsync};
    char name[] = "drover-backup", option[] = "-o", options[] = "fsname=drover-backup,allow_other";
    char *arguments[] = {name, option, options, NULL};
    struct fuse_args args = FUSE_ARGS_INIT(3, arguments);
    struct output_disk *output_disk = calloc(1, sizeof(*output_disk));
    if (output_disk == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    output_disk->pipe[0] = output_disk->pipe[1] = -1;
    int rv = pipe2(output_disk->pipe, O_CLOEXEC) == 0 ? 0 : -errno;
    output_disk->fuse = rv == 0 ? fuse_new(&args, &operations, sizeof(operations), output_disk) : NULL;
    fuse_opt_free_args(&args);
    bool mounted = output_disk->fuse != NULL && fuse_mount(output_disk->fuse, folder) == 0;
    rv = !mounted ? -EIO : -pthread_create(&output_disk->thread, NULL, serve, output_disk);
    if (rv != 0) {
        if (mounted) {
            fuse_unmount(output_disk->fuse);
        }
        if (output_disk->fuse != NULL) {
            fuse_destroy(output_disk->fuse);
        }
        free_all(output_disk);
        return error_set(err, rv, "cannot create the output disk of the file-restore VM (FUSE)");
    }
    *ret_fd = output_disk->pipe[0];
    *ret_output_disk = output_disk;
    return 0;
}

void output_disk_close(struct output_disk *output_disk)
{
    if (output_disk != NULL) {
        (void)close(output_disk->pipe[0]); /* a write that waits fails, and lets its thread go */
        output_disk->pipe[0] = -1;
        fuse_exit(output_disk->fuse);
        fuse_unmount(output_disk->fuse);
        (void)pthread_join(output_disk->thread, NULL);
        fuse_destroy(output_disk->fuse);
        free_all(output_disk);
    }
}
