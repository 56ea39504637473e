/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/storage/bad_file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "storage/name.h"
#include "tests/unit/support/unit.h"

struct request {
    struct fuse_in_header header;
    struct fuse_read_in read;
    uint8_t rest[FUSE_MIN_READ_BUFFER];
};

/* `result` is the size of `data`, or an error. */
static void reply(const struct bad_file *file, const struct request *request, void *data, ssize_t result)
{
    size_t size = result > 0 ? (size_t)result : 0;
    struct fuse_out_header header = {.len = (uint32_t)(sizeof(header) + size),
                                     .error = result < 0 ? (int)result : 0,
                                     .unique = request->header.unique};
    const struct iovec parts[] = {{&header, sizeof(header)}, {data, size}};
    (void)!writev(file->fuse_fd, parts, 2); /* some requests take no reply */
}

static void read_serve(struct bad_file *file, const struct request *request)
{
    static uint8_t data[128u << 10]; /* FUSE's default limit */
    uint64_t offset = request->read.offset, size = request->read.size;
    if (file->failures > 0 && offset <= file->offset && file->offset < offset + size) {
        size = file->offset - offset;
        file->failures -= size == 0;
    }
    reply(file, request, data, size == 0 || size > sizeof(data) ? -EIO : pread(file->fd, data, size, (off_t)offset));
}

static void *serve(void *owner)
{
    struct bad_file *file = owner;
    struct request request;
    struct fuse_init_out version = {.major = FUSE_KERNEL_VERSION, .minor = 31};
    struct fuse_open_out opened = {.open_flags = FOPEN_DIRECT_IO};
    struct fuse_attr_out status = {
        .attr = {
            .ino = FUSE_ROOT_ID, .size = (uint64_t)lseek(file->fd, 0, SEEK_END), .mode = S_IFREG | 0666, .nlink = 1}};
    struct fuse_statfs_out space = {0};
    while (read(file->fuse_fd, &request, sizeof(request)) > 0) {
        if (request.header.opcode == FUSE_INIT) {
            reply(file, &request, &version, sizeof(version));
        } else if (request.header.opcode == FUSE_OPEN) {
            reply(file, &request, &opened, sizeof(opened));
        } else if (request.header.opcode == FUSE_GETATTR) {
            reply(file, &request, &status, sizeof(status));
        } else if (request.header.opcode == FUSE_STATFS) {
            reply(file, &request, &space, sizeof(space));
        } else if (request.header.opcode == FUSE_READ) {
            read_serve(file, &request);
        } else {
            reply(file, &request, NULL, -ENOSYS);
        }
    }
    return NULL;
}

void bad_file_cover(struct bad_file *file, const char *path)
{
    file->path = path;
    file->fd = open(path, O_RDONLY | O_CLOEXEC);
    file->fuse_fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    const struct storage_name options =
        name_format("fd=%d,rootmode=100666,user_id=0,group_id=0,allow_other", file->fuse_fd);
    assert_int_equal(mount("bad", path, "fuse", 0, options.text), 0);
    assert_int_equal(pthread_create(&file->thread, NULL, serve, file), 0);
}

void bad_file_done(struct bad_file *file)
{
    assert_int_equal(umount2(file->path, MNT_DETACH), 0);
    assert_int_equal(pthread_join(file->thread, NULL), 0);
    assert_int_equal(close(file->fd) | close(file->fuse_fd), 0);
}
