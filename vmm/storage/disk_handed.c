/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/storage/disk_handed.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "proto/unix_files.h"
#include "vmm/host/write_route.h"
#include "vmm/storage/block_disk.h"

static int raw_judge(const Drover__DiskSpec *spec, struct error *err)
{
    enum storage_format format = storage_format_parse(spec->format);
    if (format == STORAGE_FORMAT_NONE) {
        format = block_disk_probe(spec->path);
    }
    return format == STORAGE_FORMAT_RAW
               ? 0
               : error_set(err, DROVER_EBADINPUT,
                           "disk %s is a %s image: only raw disks can be hot-plugged",
                           spec->path, storage_format_name(format));
}

/* What only works inside the jail if it was there from the start. */
static int opened_judge(const struct block_disk *disk, const Drover__DiskSpec *spec, struct error *err)
{
    if (disk->networked) {
        return error_set(err, DROVER_EBADINPUT,
                         "disk %s is on a network file system: only local disks can be hot-plugged",
                         spec->path);
    }
    return 0;
}

static int open_for(Drover__ControlAddDisk *message, bool locks, char identity[DISK_IDENTITY_SIZE],
                    struct unix_files *ret_files, struct error *err)
{
    const Drover__DiskSpec *spec = message->disk;
    struct block_disk disk = {.fd = -1, .lock_fd = -1};
    int result = raw_judge(spec, err);
    result = result < 0 ? result : block_disk_open(&disk, spec->path, spec->readonly, spec->direct, err);
    if (result < 0) {
        return result;
    }
    result = opened_judge(&disk, spec, err);
    result = result < 0 || !locks ? result : block_disk_lock(&disk, err);
    result = result < 0 ? result : block_disk_connect(&disk, err);
    CLEANUP(cleanup_fd) int reader = result < 0 ? -1 : open(spec->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (result == 0 && reader < 0) {
        result = error_set(err, -errno, "cannot read disk %s: %s", spec->path, err_text(-errno));
    }
    if (result < 0) {
        block_disk_close(&disk);
        return result;
    }
    enum disk_identity_kind kind = disk_identity_find(spec->path, identity);
    message->identity = kind != DISK_IDENTITY_UNKNOWN ? identity : (char *)(uintptr_t) "";
    message->markable = !disk.is_device && kind != DISK_IDENTITY_HOST;
    message->late_cause = write_route_judge("", spec->path, WRITE_ROUTE_DIRECT);
    message->size_bytes = disk.size_bytes;
    message->offset_align = disk.offset_align;
    message->memory_align = disk.memory_align;
    message->discards = block_disk_discards(&disk);
    message->ruled = disk.ruled;
    *ret_files = (struct unix_files){.count = 2, .fds = {disk.fd, take_fd(&reader)}}; /* the lock is the file's */
    if (disk.chain_fd > 0) {
        ret_files->fds[ret_files->count++] = disk.chain_fd;
    }
    return 0;
}

int disk_handed_open(Drover__ControlAddDisk *message, char identity[DISK_IDENTITY_SIZE],
                     struct unix_files *ret_files, struct error *err)
{
    return open_for(message, true, identity, ret_files, err);
}

int disk_handed_open_unlocked(Drover__ControlAddDisk *message, char identity[DISK_IDENTITY_SIZE],
                              struct unix_files *ret_files, struct error *err)
{
    return open_for(message, false, identity, ret_files, err);
}

int disk_handed_check(const Drover__DiskSpec *spec, uint64_t *ret_size_bytes, char ret_identity[DISK_IDENTITY_SIZE],
                      struct error *err)
{
    struct block_disk disk = {.fd = -1, .lock_fd = -1};
    int result = raw_judge(spec, err);
    result = result < 0 ? result : block_disk_open(&disk, spec->path, spec->readonly, spec->direct, err);
    if (result < 0) {
        return result;
    }
    result = block_disk_lock(&disk, err);
    *ret_size_bytes = disk.size_bytes;
    block_disk_close(&disk);
    if (disk_identity_find(spec->path, ret_identity) == DISK_IDENTITY_UNKNOWN) {
        ret_identity[0] = '\0';
    }
    return result;
}

static bool is_alignment(uint32_t bytes)
{
    return bytes != 0 && bytes <= BLOCK_DISK_ALIGN_MAX && (bytes & (bytes - 1)) == 0;
}

int disk_handed_take(const Drover__ControlAddDisk *message, struct unix_files *files,
                     struct block_disk *ret_disk, struct error *err)
{
    struct stat status = {0};
    bool is_open = (files->count == 2 || files->count == 3) && fstat(files->fds[0], &status) == 0 &&
                   (S_ISREG(status.st_mode) || S_ISBLK(status.st_mode));
    if (!is_open || !is_alignment(message->offset_align) || !is_alignment(message->memory_align) ||
        message->offset_align < BLOCK_SECTOR_SIZE || message->size_bytes == 0 ||
        message->size_bytes % message->offset_align != 0) {
        return error_set(err, DROVER_EBADINPUT,
                         "the command to add disk %s passed no file descriptor: use drover-vmm control",
                         message->disk->path);
    }
    int fd = unix_files_take(files, 0);
    *ret_disk = (struct block_disk){
        .fd = fd,
        .lock_fd = fd,
        .chain_fd = unix_files_take(files, 2),
        .read_only = message->disk->readonly,
        .direct = S_ISBLK(status.st_mode) || message->disk->direct,
        .is_device = S_ISBLK(status.st_mode),
        .ruled = message->ruled,
        .locked = true,
        .size_bytes = message->size_bytes,
        .offset_align = message->offset_align,
        .memory_align = message->memory_align,
    };
    return 0;
}
