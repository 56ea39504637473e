/* SPDX-License-Identifier: Apache-2.0 */
#include "container/disk/volume.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "container/disk/mounts.h"
#include "container/tool.h"

#define BLOCK_BYTES    4096u
#define BLANK_BYTES    (1u << 20)
#define GROUP_BYTES    (UINT64_C(128) << 20)
#define TRIM_BYTES_MIN (1u << 20)
#define LOOP_TRIES     1000u /* each failure means that another process has taken the free device first */
#define RESIZE_FS      _IOW('f', 16, uint64_t) /* EXT4_IOC_RESIZE_FS, which Debian 12's headers lack */

#define GROW_BLOCKS (UINT64_C(4) << 20) /* 16 GiB at a time, as the caller waits until their inode tables are zeroed */

/* Offsets and values of ext4's superblock. */
enum {
    SUPERBLOCK = 1024,
    BLOCKS_LOW = 0x4,
    MAGIC_AND_STATE = 0x38,
    BLOCKS_HIGH = 0x150,
    EXT4_MAGIC = 0xef53,
    STATE_ERRORS = 2
};

static int loop_configure(struct volume *volume, int control, int file)
{
    const struct loop_config config = {
        .fd = (uint32_t)file,
        .block_size = BLOCK_BYTES,
        .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO | (volume->readonly ? LO_FLAGS_READ_ONLY : 0),
    };
    int number = ioctl(control, LOOP_CTL_GET_FREE);
    (void)snprintf(volume->device, sizeof(volume->device), "/dev/loop%d", number);
    CLEANUP(cleanup_fd) int fd = number < 0 ? -1 : open(volume->device, O_RDWR | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, LOOP_CONFIGURE, &config) != 0) {
        return -errno;
    }
    volume->loop_fd = take_fd(&fd);
    return 0;
}

int volume_attach(struct volume *volume, struct error *err)
{
    if (volume->loop_fd >= 0) {
        return 0;
    }
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", volume->gate_fd);
    CLEANUP(cleanup_fd) int control = tool_open_device("/dev/loop-control", "loop");
    /* The size of a FUSE file is 0 until somebody asks for it. */
    CLEANUP(cleanup_fd)
    int file = control < 0 || volume_size(volume) == 0 ? -1 : open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
    int rv = file < 0 ? -errno : -EBUSY;
    for (unsigned i = 0; rv == -EBUSY && i < LOOP_TRIES; i++) {
        rv = loop_configure(volume, control, file);
    }
    return rv == 0 ? 0 : error_set(err, rv, "cannot set up a loop device: %s; run 'modprobe loop'", err_text(rv));
}

uint64_t volume_size(const struct volume *volume)
{
    struct stat status;
    errno = ENOSPC; /* for an empty file */
    return fstat(volume->gate_fd, &status) == 0 ? (uint64_t)status.st_size : 0;
}

bool volume_is_blank(const struct volume *volume)
{
    uint8_t block[BLOCK_BYTES];
    bool blank = true;
    for (off_t at = 0; blank && at < BLANK_BYTES; at += BLOCK_BYTES) {
        blank = pread(volume->loop_fd, block, sizeof(block), at) == sizeof(block) && file_is_zero(block, sizeof(block));
    }
    return blank;
}

int volume_format(const struct volume *volume, struct error *err)
{
    /* The features and the inode ratio are named, so that neither the release nor the first size decides them. */
    static const char features[] = "none,has_journal,ext_attr,resize_inode,dir_index,filetype,extent,64bit,flex_bg,"
                                   "sparse_super,large_file,huge_file,dir_nlink,extra_isize,metadata_csum";
    const char *const words[] = {
        "mke2fs",       "-qF",     "-t", "ext4",
        "-T",           "default", "-b", "4096",
        "-I",           "256",     "-m", "0",
        "-O",           features,  "-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1,root_owner=0:0",
        volume->device, NULL};
    return tool_run(&(struct tool){.words = words, .package = "e2fsprogs", .group_fd = -1}, err);
}

/* A field of the superblock, as the kernel has it now; 0 if it cannot be read. */
static uint32_t superblock_field(const struct volume *volume, off_t offset)
{
    uint32_t value = 0;
    return pread(volume->loop_fd, &value, sizeof(value), SUPERBLOCK + offset) == sizeof(value) ? le32toh(value) : 0;
}

bool volume_is_damaged(const struct volume *volume)
{
    uint32_t field = superblock_field(volume, MAGIC_AND_STATE);
    return (field & 0xffff) == EXT4_MAGIC && (field >> 16 & STATE_ERRORS) != 0;
}

int volume_repair(const struct volume *volume, struct error *err)
{
    const char *const words[] = {"e2fsck", "-fy", volume->device, NULL};
    struct error why = {0};
    (void)tool_run(&(struct tool){.words = words, .package = "e2fsprogs", .group_fd = -1},
                   &why); /* exits 1 after a repair */
    return volume_is_damaged(volume)
               ? error_set(err, -EUCLEAN, "its file system is damaged: roll it back or restore it (%.150s)", why.text)
               : 0;
}

int volume_mount(struct volume *volume, int user_fd, struct error *err)
{
    /* With checksums, unused inode tables need no zeros, which would fill the thin pool. */
    const char *const options[] = {
        "source", volume->device, "errors", "remount-ro", "noinit_itable", NULL, volume->readonly ? "ro" : NULL, NULL,
        NULL};
    CLEANUP(cleanup_fd) int fd = mounts_create("ext4", options);
    int rv = fd < 0 ? fd : mounts_map_ids(fd, user_fd);
    rv = rv != 0 ? rv : mounts_restrict(fd, volume->readonly);
    volume->root_fd = rv != 0 ? -1 : openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (volume->root_fd < 0) {
        rv = rv != 0 ? rv : -errno;
        return error_set(err, rv, "cannot mount its file system: %s; %s", err_text(rv),
                         rv == -EROFS
                             ? "start the container once without 'ro'"
                             : "see the host's kernel log, and roll back or restore the disk if it is damaged");
    }
    return take_fd(&fd);
}

int volume_sync(const struct volume *volume)
{
    return volume->root_fd < 0 || syncfs(volume->root_fd) == 0 ? 0 : -errno;
}

void volume_release(struct volume *volume)
{
    cleanup_fd(&volume->root_fd);
    volume->root_fd = -1;
}

int volume_grow(struct volume *volume)
{
    uint64_t size = volume_size(volume), all = size / BLOCK_BYTES;
    if (volume->root_fd < 0 || volume->readonly || size <= volume->sized_bytes) {
        return 0;
    }
    uint64_t now = superblock_field(volume, BLOCKS_LOW) | (uint64_t)superblock_field(volume, BLOCKS_HIGH) << 32;
    uint64_t blocks = now + GROW_BLOCKS < all ? now + GROW_BLOCKS : all;
    uint64_t loop_bytes = 0;
    bool is_sized =
        ioctl(volume->loop_fd, LOOP_SET_CAPACITY, 0) == 0 && ioctl(volume->loop_fd, BLKGETSIZE64, &loop_bytes) == 0;
    if (is_sized && loop_bytes / BLOCK_BYTES < all) {
        return 0; /* FUSE keeps a file's old size if a write overlapped the query; the next call asks again */
    }
    bool grown = now >= all || (is_sized && ioctl(volume->root_fd, RESIZE_FS, &blocks) == 0);
    volume->sized_bytes = !grown || blocks == all ? size : volume->sized_bytes;
    return grown ? 0 : -errno;
}

void volume_trim_next(struct volume *volume)
{
    if (volume->root_fd < 0 || volume->readonly || volume->sized_bytes == 0) {
        return;
    }
    uint64_t groups = (volume->sized_bytes + GROUP_BYTES - 1) / GROUP_BYTES;
    if (volume->trim_count == 0) { /* else frequent restarts would never reach the end of a large disk */
        volume->trim_count = clock_now_ns();
    }
    struct fstrim_range range = {
        .start = volume->trim_count++ % groups * GROUP_BYTES, .len = GROUP_BYTES, .minlen = TRIM_BYTES_MIN};
    (void)ioctl(volume->root_fd, FITRIM, &range); /* the space stays in use until the next pass */
}
