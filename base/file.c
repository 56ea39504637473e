/* SPDX-License-Identifier: Apache-2.0 */
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"

/* A NULL `offset` stands for the file's own position, here and below. */
static int write_from(int fd, const uint8_t *data, size_t size, const uint64_t *offset)
{
    for (size_t done = 0; done < size;) {
        ssize_t part = offset != NULL ? pwrite(fd, data + done, size - done, (off_t)(*offset + done))
                                      : write(fd, data + done, size - done);
        if (part == 0 || (part < 0 && errno != EINTR)) {
            return part == 0 ? -ENOSPC : -errno;
        }
        done += part > 0 ? (size_t)part : 0;
    }
    return 0;
}

static ssize_t read_from(int fd, uint8_t *data, size_t size, const uint64_t *offset)
{
    size_t done = 0;
    for (ssize_t part = 1; done < size && part != 0;) {
        part = offset != NULL ? pread(fd, data + done, size - done, (off_t)(*offset + done))
                              : read(fd, data + done, size - done);
        if (part < 0 && errno != EINTR) {
            return -errno;
        }
        done += part > 0 ? (size_t)part : 0;
    }
    return (ssize_t)done;
}

static int require_size(ssize_t got, size_t size)
{
    return got < 0 ? (int)got : (size_t)got < size ? -ENODATA : 0;
}

int file_write_all(int fd, const void *data, size_t size)
{
    return write_from(fd, data, size, NULL);
}

int file_write_at(int fd, const void *data, size_t size, uint64_t offset)
{
    return write_from(fd, data, size, &offset);
}

int file_read_all(int fd, void *ret_data, size_t size)
{
    return require_size(read_from(fd, ret_data, size, NULL), size);
}

int file_read_at(int fd, void *ret_data, size_t size, uint64_t offset)
{
    return require_size(read_from(fd, ret_data, size, &offset), size);
}

ssize_t file_read_most(int fd, void *ret_data, size_t size)
{
    return read_from(fd, ret_data, size, NULL);
}

ssize_t file_read_most_at(int fd, void *ret_data, size_t size, uint64_t offset)
{
    return read_from(fd, ret_data, size, &offset);
}

int file_read_rest(int fd, struct buffer *out)
{
    uint8_t part[4096];
    int rv = 0;
    for (ssize_t got = sizeof(part); rv == 0 && got == sizeof(part);) {
        got = file_read_most(fd, part, sizeof(part));
        rv = got <= 0 ? (int)got : buffer_append(out, part, (size_t)got);
    }
    return rv;
}

int file_load(const char *path, struct buffer *out)
{
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : file_read_rest(fd, out);
}

ssize_t file_read_text(const char *path, char *ret_text, size_t size)
{
    return file_read_text_in(AT_FDCWD, path, ret_text, size);
}

ssize_t file_read_text_in(int directory_fd, const char *path, char *ret_text, size_t size)
{
    CLEANUP(cleanup_fd) int fd = openat(directory_fd, path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -errno : file_read_most(fd, ret_text, size - 1);
    ret_text[got > 0 ? got : 0] = '\0';
    return got;
}

static void end_trimmed(char *text, size_t length)
{
    while (length > 0 && (unsigned char)text[length - 1] <= ' ') {
        length--;
    }
    text[length] = '\0';
}

bool file_read_line(const char *path, char *ret_line, size_t size)
{
    ssize_t got = file_read_text(path, ret_line, size);
    end_trimmed(ret_line, strcspn(ret_line, "\n"));
    return got > 0;
}

void file_read_last_line(int fd, char *ret_line, size_t size)
{
    struct stat file;
    uint64_t end = fstat(fd, &file) == 0 ? (uint64_t)file.st_size : 0;
    ssize_t got = file_read_most_at(fd, ret_line, size - 1, end < size ? 0 : end - (size - 1));
    end_trimmed(ret_line, got > 0 ? (size_t)got : 0);
    const char *before = strrchr(ret_line, '\n');
    if (before != NULL) {
        memmove(ret_line, before + 1, strlen(before));
    }
}

int file_write_text(const char *path, const char *text)
{
    return file_write_text_in(AT_FDCWD, path, text);
}

int file_write_text_in(int directory_fd, const char *path, const char *text)
{
    CLEANUP(cleanup_fd) int fd = openat(directory_fd, path, O_WRONLY | O_CLOEXEC);
    return fd < 0 || write(fd, text, strlen(text)) < 0 ? -errno : 0;
}

int file_in_memory(const void *data, size_t size)
{
    CLEANUP(cleanup_fd) int fd = memfd_create("drover", MFD_CLOEXEC);
    int rv = fd < 0 ? -errno : file_write_at(fd, data, size, 0);
    return rv != 0 ? rv : take_fd(&fd);
}

bool file_is_zero(const void *data, size_t size)
{
    const uint8_t *bytes = data;
    return size == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, size - 1) == 0);
}

/* One that was left behind may be anybody's, so nothing is written into it. */
static int write_fresh(const char *path, const void *data, size_t size, mode_t mode, enum file_lasts lasts)
{
    (void)unlink(path); /* mostly there is none */
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd < 0 || fchmod(fd, mode) != 0) {
        return -errno;
    }
    int rv = file_write_all(fd, data, size);
    return rv == 0 && lasts == FILE_FOR_GOOD && fsync(fd) != 0 ? -errno : rv;
}

int file_sync_folder(const char *folder)
{
    CLEANUP(cleanup_fd) int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 || fsync(fd) != 0 ? -errno : 0;
}

int file_replace(const char *path, const void *data, size_t size, mode_t mode, enum file_lasts lasts)
{
    char fresh[PATH_MAX], folder[PATH_MAX];
    const char *slash = strrchr(path, '/');
    int length = snprintf(fresh, sizeof(fresh), "%s.new", path);
    if (length < 0 || (size_t)length >= sizeof(fresh)) {
        return -ENAMETOOLONG;
    }
    int rv = write_fresh(fresh, data, size, mode, lasts);
    if (rv == 0 && rename(fresh, path) != 0) {
        rv = -errno;
    }
    if (rv != 0) {
        (void)unlink(fresh); /* of no use */
        return rv;
    }
    (void)snprintf(folder, sizeof(folder), "%.*s", slash == NULL ? 1 : (int)(slash - path) + 1,
                   slash == NULL ? "." : path);
    return lasts == FILE_FOR_GOOD ? file_sync_folder(folder) : 0;
}
