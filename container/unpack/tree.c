/* SPDX-License-Identifier: Apache-2.0 */
#include "container/unpack/tree.h"

#include <archive_entry.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "container/unpack/jail.h"
#include "container/unpack/reader.h"
#include "container/unpack/unpack.h"
#include "container/userns.h"

/* The defaults of mkfs.ext4. */
#define BLOCK_BYTES     4096u
#define BYTES_PER_INODE 16384u
#define GIB             (UINT64_C(1) << 30)

static const char *only_of(const struct tree *tree)
{
    return tree->job->only != NULL ? tree->job->only : "";
}

/* Where `path` is on this disk, or NULL if it belongs to another. A mount point is on both disks. */
static const char *disk_path(const struct tree *tree, const char *path)
{
    for (size_t i = 0; i < tree->job->excluded_count; i++) {
        const char *mount = reader_path_within(tree->job->excluded[i], only_of(tree));
        const char *rest = reader_path_within(path, tree->job->excluded[i]);
        if (mount != NULL && mount[0] != '\0' && rest != NULL && rest[0] != '\0') {
            return NULL;
        }
    }
    const char *rest = reader_path_within(path, only_of(tree));
    return rest != NULL && rest[0] == '\0' ? "/" : rest;
}

static void parent_of(const char *path, char ret_parent[PATH_MAX])
{
    (void)snprintf(ret_parent, PATH_MAX, "%.*s", (int)MAX(strrchr(path, '/') - path, 1), path);
}

/* Turns -errno into a message. A full disk is reported by tree_finish(). */
static int explain(struct tree *tree, int rv, const char *path, struct error *err)
{
    if (rv == -ENOSPC || rv == -EDQUOT) {
        tree->full = true;
        return 0;
    }
    if (rv == 0 || err->code != 0) {
        return rv;
    }
    if (rv == -EOVERFLOW) {
        return error_set(err, DROVER_ELIMIT,
                         "%.100s has a user or group ID above %u, which a container cannot have; change the ID at the "
                         "source, and create the archive again",
                         path[0] != '\0' ? path : "/", USERNS_IDS - 1);
    }
    if (rv == -ENOMEM) {
        return error_set(err, rv, "it needs more than %u MiB of memory; use an archive with fewer files",
                         UNPACK_JAIL_MEMORY_MIB);
    }
    return error_set(err, rv, "cannot create %.100s: %s; %s", path,
                     rv == -E2BIG ? "its extended attributes or ACLs exceed 4 KiB" : err_text(rv),
                     rv == -EIO || rv == -EROFS ? "check the host's storage"
                                                : "correct or remove that file at the source");
}

static int path_compare(const void *left, const void *right)
{
    return strcmp(left, right);
}

/* Removes `path` or its contents, except for the paths in `kept` and their parents. Follows no symbolic link in it. */
static int prune(const char *path, enum tree_removal removal, void *const *kept)
{
    char top[PATH_MAX];
    (void)snprintf(top, sizeof(top), "%s", path);
    FTS *walk = fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    int rv = walk != NULL ? 0 : -errno;
    for (const FTSENT *file; rv == 0 && (file = fts_read(walk)) != NULL;) {
        bool stays = (file->fts_level == 0 && removal == TREE_REMOVE_CONTENTS) ||
                     strcmp(file->fts_path, "/lost+found") == 0 || tfind(file->fts_path, kept, path_compare) != NULL;
        if (file->fts_info != FTS_D && !stays && remove(file->fts_path) != 0 && errno != ENOTEMPTY && errno != ENOENT &&
            errno != ENOTDIR) {
            rv = -errno;
        }
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
    return rv;
}

static int directories_create(const char *path)
{
    char partial[PATH_MAX];
    for (const char *end = path; *end != '\0';) {
        end = strchrnul(end + 1, '/');
        (void)snprintf(partial, sizeof(partial), "%.*s", (int)(end - path), path);
        if (mkdir(partial, 0755) != 0 && errno != EEXIST) {
            return -errno;
        }
    }
    return 0;
}

static int file_create(const char *path, mode_t mode)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    return fd >= 0 ? fd : -errno;
}

/* `loaded` has the data if they have already been read. */
static int file_unpack(struct reader *reader, const char *path, const struct buffer *loaded, struct error *err)
{
    CLEANUP(cleanup_fd) int fd = file_create(path, 0600);
    if (fd < 0 || loaded != NULL) {
        return fd < 0 ? fd : file_write_at(fd, loaded->data, loaded->size, 0);
    }
    struct reader_block block;
    int64_t end = 0, size = archive_entry_size(reader->entry);
    int rv = 0;
    while (rv == 0 && (rv = reader_next_block(reader, &block, err)) > 0) {
        rv = file_write_at(fd, block.data, block.size, (uint64_t)block.offset);
        end = rv == 0 && block.size > 0 ? block.offset + (int64_t)block.size : end;
    }
    return rv != 0 || end == size || ftruncate(fd, size) == 0 ? rv : -errno;
}

static int node_create(struct tree *tree, struct reader *reader, const char *path, const struct buffer *loaded,
                       struct error *err)
{
    const char *target = archive_entry_symlink(reader->entry);
    int rv;
    switch (archive_entry_filetype(reader->entry)) {
    case AE_IFREG:
        rv = file_unpack(reader, path, loaded, err);
        break;
    case AE_IFDIR:
        rv = mkdir(path, 0700) == 0 || errno == EEXIST ? 0 : -errno;
        break;
    case AE_IFLNK:
        rv = symlink(target != NULL ? target : "", path) == 0 ? 0 : -errno;
        break;
    case AE_IFIFO:
        rv = mkfifo(path, 0600) == 0 ? 0 : -errno;
        break;
    default:
        return 0; /* The runtime provides the devices. */
    }
    return rv != 0 ? rv : attributes_set(&tree->attributes, path, reader->entry);
}

/* Creates the parents of `path`, and removes what is there, unless a directory meets a directory. */
static int place_prepare(const char *path, bool is_directory, struct stat *ret_parent)
{
    char parent[PATH_MAX];
    struct stat old;
    parent_of(path, parent);
    if (stat(parent, ret_parent) != 0) {
        int rv = directories_create(parent);
        return rv != 0 || stat(parent, ret_parent) == 0 ? rv : -errno;
    }
    if (lstat(path, &old) != 0 || (is_directory && S_ISDIR(old.st_mode))) {
        return 0;
    }
    return prune(path, TREE_REMOVE_PATH, &(void *){NULL});
}

static void parent_times_restore(const char *path, const struct stat *before)
{
    char parent[PATH_MAX];
    parent_of(path, parent);
    (void)utimensat(AT_FDCWD, parent, (struct timespec[]){before->st_atim, before->st_mtim},
                    0); /* No data depend on it. */
}

static int added_note(struct tree *tree, const char *path)
{
    if (!tree->layered || tfind(path, &tree->added, path_compare) != NULL) {
        return 0;
    }
    char *copy = strdup(path);
    if (copy == NULL || tsearch(copy, &tree->added, path_compare) == NULL) {
        free(copy);
        return -ENOMEM;
    }
    return 0;
}

static int entry_unpack(struct tree *tree, struct reader *reader, const char *path, const char *target,
                        const struct buffer *loaded, struct error *err)
{
    struct stat parent;
    int rv = place_prepare(path, target == NULL && archive_entry_filetype(reader->entry) == AE_IFDIR, &parent);
    if (rv != 0) {
        return rv;
    }
    if (target != NULL) {
        rv = link(target, path) == 0 ? 0 : -errno;
    } else {
        rv = node_create(tree, reader, path, loaded, err);
    }
    if (strcmp(path, "/") != 0) {
        parent_times_restore(path, &parent);
    }
    return rv != 0 ? rv : added_note(tree, path);
}

int tree_add(struct tree *tree, struct reader *reader, const char *path, const char *link, struct error *err)
{
    mode_t type = link != NULL ? 0 : archive_entry_filetype(reader->entry);
    struct buffer *loaded = type == AE_IFREG ? accounts_buffer(&tree->attributes.accounts, path) : NULL;
    int rv = loaded != NULL ? reader_load(reader, loaded, err) : 0;
    if (rv != 0 || (link != NULL && strcmp(link, path) == 0)) {
        return rv;
    }
    if (type != AE_IFDIR && reader_path_within(only_of(tree), path) != NULL) {
        return tree_remove(tree, path, TREE_REMOVE_PATH, err); /* This disk's directory no longer exists. */
    }
    const char *to = disk_path(tree, path), *target = link != NULL ? disk_path(tree, link) : NULL;
    if (to == NULL) {
        return 0;
    }
    if (link != NULL && target == NULL) {
        return error_set(err, -EXDEV,
                         "%.80s is a hard link to %.80s, which is not on the same disk; choose other mount points",
                         path, link);
    }
    tree->needed_inodes += link == NULL;
    tree->needed_bytes += type == AE_IFDIR ? BLOCK_BYTES : roundup(reader->data_bytes, BLOCK_BYTES);
    return tree->full ? 0 : explain(tree, entry_unpack(tree, reader, to, target, loaded, err), path, err);
}

int tree_add_file(struct tree *tree, const char *path, const void *data, size_t size, struct error *err)
{
    const char *to = disk_path(tree, path);
    struct stat parent;
    if (to == NULL || tree->full) {
        return 0;
    }
    int rv = place_prepare(to, false, &parent);
    CLEANUP(cleanup_fd) int fd = rv != 0 ? rv : file_create(to, 0644);
    return explain(tree, fd < 0 ? fd : file_write_at(fd, data, size, 0), path, err);
}

int tree_remove(struct tree *tree, const char *path, enum tree_removal removal, struct error *err)
{
    bool whole_disk = reader_path_within(only_of(tree), path) != NULL;
    const char *to = whole_disk ? "/" : disk_path(tree, path);
    char parent[PATH_MAX], resolved[PATH_MAX];
    if (to == NULL || !tree->layered || tree->full) {
        return 0;
    }
    /* A parent that is a symbolic link is about to be replaced, and what it points to must stay. */
    parent_of(to, parent);
    if (realpath(parent, resolved) == NULL || strcmp(parent, resolved) != 0) {
        return 0;
    }
    return explain(tree, prune(to, whole_disk ? TREE_REMOVE_CONTENTS : removal, &tree->added), path, err);
}

int tree_end_layer(struct tree *tree, struct error *err)
{
    tdestroy(TAKE(tree->added), free);
    tree->layered = true;
    return tree->full ? 0 : explain(tree, attributes_flush(&tree->attributes), "an ACL", err);
}

static bool is_empty_directory(const char *path)
{
    struct stat status;
    DIR *directory = lstat(path, &status) == 0 && S_ISDIR(status.st_mode) ? opendir(path) : NULL;
    if (directory == NULL) {
        return false;
    }
    unsigned count = 0;
    while (count <= 2 && readdir(directory) != NULL) {
        count++;
    }
    (void)closedir(directory);
    return count <= 2; /* "." and ".." */
}

static int mount_point_create(struct tree *tree, const char *path, struct error *err)
{
    const char *to = disk_path(tree, path);
    if (to == NULL || strcmp(to, "/") == 0) {
        return 0;
    }
    int rv = explain(tree, directories_create(to), path, err);
    if (rv == 0 && !tree->full && !is_empty_directory(to)) {
        return error_set(err, DROVER_EBADINPUT,
                         "the mount point %.100s is a file, or is reached through a symbolic link; mount the disk at a "
                         "directory's real path",
                         path);
    }
    return rv;
}

int tree_finish(struct tree *tree, struct error *err)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && !tree->full && i < tree->job->excluded_count; i++) {
        rv = mount_point_create(tree, tree->job->excluded[i], err);
    }
    if (rv != 0 || !tree->full) {
        return rv;
    }
    /* A quarter more covers the journal and the other metadata. */
    uint64_t bytes = MAX(MAX(tree->needed_bytes, tree->needed_inodes * BYTES_PER_INODE), tree->job->size_bytes);
    return error_set(err, DROVER_ENOSPACE,
                     "the disk for %.100s is too small for %" PRIu64 " files with %" PRIu64
                     " MiB; choose a size of at least %" PRIu64 "G",
                     tree->job->only != NULL ? tree->job->only : "/", tree->needed_inodes, tree->needed_bytes >> 20,
                     howmany(bytes + bytes / 4, GIB));
}

void tree_done(struct tree *tree)
{
    tdestroy(TAKE(tree->added), free);
    attributes_done(&tree->attributes);
}
