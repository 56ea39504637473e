/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/host/write_route.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"

#define LATE(cause) DROVER__LATE_CAUSE__LATE_##cause
#define LAYERS_MAX  8 /* of stacked block devices */
#define BINDS_MAX   3 /* in a chain of bind mounts */

/* ---- file systems ---- */

struct mount_table {
    FILE *file;
    struct mntent entry;
    char line[2 * PATH_MAX];
};

static void table_open(struct mount_table *table, const char *root, const char *name)
{
    (void)snprintf(table->line, sizeof(table->line), "%s%s", root, name);
    table->file = setmntent(table->line, "re");
}

static bool table_next(struct mount_table *table)
{
    return table->file != NULL && getmntent_r(table->file, &table->entry, table->line, sizeof(table->line)) != NULL;
}

static void table_close(struct mount_table *table)
{
    if (table->file != NULL) {
        (void)endmntent(table->file); /* only read */
    }
}

/* Each name in `types` stands between blanks. */
static bool has_type(const struct mntent *mount, const char *types)
{
    char word[NAME_MAX];
    (void)snprintf(word, sizeof(word), " %s ", mount->mnt_type);
    return strstr(types, word) != NULL;
}

/* No successor on another host can see these. An unknown type may be shared. */
static bool is_local(const struct mntent *mount)
{
    return has_type(mount, " ext2 ext3 ext4 xfs btrfs f2fs jfs zfs bcachefs vfat exfat ntfs ntfs3 ntfs-3g fuseblk "
                           "overlay rootfs tmpfs ramfs hugetlbfs devtmpfs devpts mqueue proc sysfs cgroup2 nsfs ");
}

static bool is_within(const char *path, const char *directory)
{
    size_t size = strlen(directory);
    size -= size > 0 && directory[size - 1] == '/';
    return strncmp(path, directory, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

static Drover__LateCause judge_mount(const struct mntent *mount, enum write_route_writer writer)
{
    if (is_local(mount) || hasmntopt(mount, "ro") != NULL) {
        return LATE(NONE);
    }
    if (writer == WRITE_ROUTE_CACHED) {
        return LATE(FILE_SYSTEM);
    }
    if (!has_type(mount, " nfs nfs4 ")) {
        return has_type(mount, " ceph gfs2 ocfs2 ") ? LATE(NONE) : LATE(FILE_SYSTEM);
    }
    if (hasmntopt(mount, "hard") == NULL) {
        return LATE(SOFT_NFS);
    }
    return writer == WRITE_ROUTE_DAEMON && hasmntopt(mount, "vers=4.2") != NULL ? LATE(NFS_IMAGE) : LATE(NONE);
}

/* `path` has no symbolic links. */
static Drover__LateCause judge_mounts(const char *root, const char *path, enum write_route_writer writer)
{
    CLEANUP(table_close) struct mount_table table = {0};
    Drover__LateCause own = LATE(NONE), below = LATE(NONE);
    size_t longest = 0;
    table_open(&table, root, "/proc/self/mounts");
    while (table_next(&table)) {
        const struct mntent *mount = &table.entry;
        if (is_within(path, mount->mnt_dir) && strlen(mount->mnt_dir) >= longest) {
            longest = strlen(mount->mnt_dir);
            own = judge_mount(mount, writer);
        } else if (below == LATE(NONE) && is_within(mount->mnt_dir, path)) {
            below = judge_mount(mount, writer);
        }
    }
    if (table.file == NULL) {
        return LATE(FILE_SYSTEM);
    }
    return own != LATE(NONE) ? own : below;
}

/* Also triggers an automount at the end of the path, which stat() does not. */
static bool resolve(const char *path, char ret_path[PATH_MAX])
{
    int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    cleanup_fd(&fd);
    return realpath(path, ret_path) != NULL;
}

static bool is_mounted(const char *root, const char *directory)
{
    CLEANUP(table_close) struct mount_table table = {0};
    bool found = false;
    table_open(&table, root, "/proc/self/mounts");
    while (!found && table_next(&table)) {
        found = strcmp(table.entry.mnt_dir, directory) == 0 && !has_type(&table.entry, " autofs ");
    }
    return found;
}

static bool mounts_at_boot(const struct mntent *mount)
{
    return hasmntopt(mount, "noauto") == NULL && hasmntopt(mount, "x-systemd.automount") == NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): BINDS_MAX bounds it. */
static bool lacks_share(const char *root, const char *path, unsigned binds)
{
    CLEANUP(table_close) struct mount_table table = {0};
    char resolved[PATH_MAX], directory[PATH_MAX];
    const char *real = resolve(path, resolved) ? resolved : path;
    bool lacks = false;
    table_open(&table, root, "/etc/fstab");
    while (!lacks && table_next(&table)) {
        const struct mntent *mount = &table.entry;
        const char *listed = mount->mnt_dir;
        bool below = binds == 0 && is_within(listed, real) && mounts_at_boot(mount);
        if (!below && !is_within(real, listed) && !is_within(path, listed)) {
            continue; /* resolving an unrelated share may hang */
        }
        lacks =
            !is_local(mount) && !is_mounted(root, listed) && resolve(listed, directory) && !is_mounted(root, directory);
        if (!lacks && binds < BINDS_MAX && (hasmntopt(mount, "bind") != NULL || hasmntopt(mount, "rbind") != NULL)) {
            lacks = lacks_share(root, mount->mnt_fsname, binds + 1);
        }
    }
    return lacks;
}

bool write_route_lacks_share(const char *root, const char *path)
{
    return lacks_share(root, path, 0);
}

/* ---- block devices ---- */

/* `device` is its directory in /sys. */
static bool attribute_read(const char *device, const char *name, char ret_text[PATH_MAX])
{
    char path[2 * PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", device, name);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t size = fd < 0 ? -1 : read(fd, ret_text, PATH_MAX - 1);
    ret_text[size > 0 ? size - 1 : 0] = '\0'; /* in place of the newline */
    return size > 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): LAYERS_MAX bounds it. */
static bool device_is_late(const char *root, const char *link, unsigned layer)
{
    char device[PATH_MAX], text[PATH_MAX + sizeof("/slaves/*")];
    if (layer == LAYERS_MAX || realpath(link, device) == NULL) {
        return true;
    }
    if (attribute_read(device, "partition", text)) {
        *strrchr(device, '/') = '\0';
    }
    if (attribute_read(device, "dm/uuid", text) && strncmp(text, "DROVER-", strlen("DROVER-")) == 0) {
        return false; /* a replica that takes over disconnects from this one */
    }
    if (attribute_read(device, "loop/backing_file", text)) {
        return is_within(text, "/dev") ? !is_within(text, "/dev/shm")
                                       : judge_mounts(root, text, WRITE_ROUTE_CACHED) != LATE(NONE);
    }
    bool late = strstr(device, "/nbd") != NULL || strstr(device, "/ublk") != NULL || strstr(device, "/bcache") != NULL;
    glob_t lower = {0};
    (void)snprintf(text, sizeof(text), "%s/slaves/*", device);
    (void)glob(text, 0, NULL, &lower); /* most devices have none */
    for (size_t i = 0; !late && i < lower.gl_pathc; i++) {
        late = device_is_late(root, lower.gl_pathv[i], layer + 1);
    }
    globfree(&lower);
    return late;
}

Drover__LateCause write_route_judge_device(const char *root, dev_t device)
{
    char link[PATH_MAX];
    (void)snprintf(link, sizeof(link), "%s/sys/dev/block/%u:%u", root, major(device), minor(device));
    return device_is_late(root, link, 0) ? LATE(DEVICE) : LATE(NONE);
}

Drover__LateCause write_route_judge(const char *root, const char *path, enum write_route_writer writer)
{
    char real[PATH_MAX];
    struct stat status;
    if (!resolve(path, real) || stat(real, &status) != 0) {
        return errno == ENOENT ? LATE(NONE) : LATE(FILE_SYSTEM);
    }
    return S_ISBLK(status.st_mode) ? write_route_judge_device(root, status.st_rdev) : judge_mounts(root, real, writer);
}
