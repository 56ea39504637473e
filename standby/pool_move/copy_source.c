/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/pool_move/copy_source.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/limits.h"
#include "base/nbd_reader.h"
#include "base/process.h"
#include "proto/disk/disk_changes.h"
#include "proto/unix_files.h"
#include "standby/pool_move/copy_shortcut.h"
#include "standby/pool_move/copy_vmm.h"
#include "storage/volume.h"

#define CHUNK      DISK_CHANGES_CHUNK_BYTES
#define WAIT_MS    120000
#define RANGES_MAX (1u << 20)

/* ---- opening ---- */

/* The program says on our standard error why it fails, and ends when `channel` is closed. */
static int start_export(const struct copy_source *source, int channel, struct error *err)
{
    char program[LIMIT_PATH_SIZE];
    (void)process_find("drover-vmm", ".:" PROCESS_SYSTEM_PATH, program, sizeof(program));
    const char *const arguments[] = {program, "image", "export", source->path, source->format, NULL};
    const struct process_command command = {
        .arguments = arguments, .fds = {channel, PROCESS_NONE, PROCESS_INHERIT}, .death_signal = SIGKILL};
    struct process_handle process = {0};
    int rv = process_start(&command, &process);
    process_close(&process);
    return rv == 0 ? 0 : error_set(err, rv, "cannot start drover-vmm: %s", err_text(rv));
}

/* Returns an NBD connection, which lasts while `*ret_channel` is open. */
static int connect_image(const struct copy_source *source, int *ret_channel, struct error *err)
{
    CLEANUP(unix_files_done) struct unix_files files = {0};
    int pair[2];
    char byte = 0;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        return error_set(err, -errno, "cannot create a socket: %s", strerror(errno));
    }
    *ret_channel = pair[0];
    int rv = source->vmm != NULL ? copy_vmm_read_image(source->vmm, pair[1], err) : start_export(source, pair[1], err);
    (void)close(pair[1]);
    if (rv == 0 && (unix_files_receive(pair[0], &byte, 1, &files, 0) != 1 || files.count != 1 ||
                    fcntl(files.fds[0], F_SETFL, 0) != 0)) {
        rv = error_set(err, -EIO, "cannot open the image %s", source->path);
    }
    return rv != 0 ? rv : unix_files_take(&files, 0);
}

/* Direct I/O sees the guest's latest writes, and spares the host's page cache. */
static int open_raw(struct copy_source *source)
{
    source->fd = open(source->path, O_RDONLY | O_CLOEXEC | O_DIRECT);
    if (source->fd < 0 && errno == EINVAL) {
        source->fd = open(source->path, O_RDONLY | O_CLOEXEC);
    }
    off_t end = source->fd >= 0 ? lseek(source->fd, 0, SEEK_END) : -1;
    source->size_bytes = (uint64_t)end;
    return end >= 0 ? 0 : -errno;
}

int copy_source_open(struct copy_source *source, struct error *err)
{
    source->fd = source->channel = -1;
    source->is_image = strcmp(source->format, "raw") != 0 || source->path[0] != '/';
    (void)pthread_mutex_init(&source->lock, NULL); /* cannot fail without attributes */
    if (source->is_image && (source->fd = connect_image(source, &source->channel, err)) < 0) {
        return source->fd;
    }
    int rv = source->is_image ? nbd_reader_open(source->fd, WAIT_MS, &source->size_bytes) : open_raw(source);
    return rv == 0 ? 0 : error_set(err, rv, "cannot open %s: %s", source->path, err_text(rv));
}

void copy_source_close(struct copy_source *source)
{
    cleanup_fd(&source->fd);
    cleanup_fd(&source->channel);
    (void)pthread_mutex_destroy(&source->lock);
}

/* ---- where its data is ---- */

static int add_chunks(void *ranges, uint64_t begin, uint64_t end)
{
    return byte_ranges_add(ranges, begin / CHUNK * CHUNK, (end + CHUNK - 1) / CHUNK * CHUNK);
}

static int map_volume(const struct copy_source *source, struct byte_ranges *ranges)
{
    const struct storage_pool pool = pool_open(source->pool);
    CLEANUP(byte_ranges_done) struct byte_ranges found = {.gap_bytes = ranges->gap_bytes};
    CLEANUP(cleanup_fd) int lock = pool_lock_ranges(&pool);
    uint64_t last = DISK_VOLUME_HEAD + source->size_bytes;
    uint32_t id = 0;
    int rv = lock < 0 ? lock : pool.ops->active_id(&pool, name_of_replica(source->uid).text, &id);
    rv = rv != 0 ? rv : pool.ops->allocated(&pool, id, POOL_PRECISION_COARSE, &found);
    for (size_t i = 0; rv == 0 && i < found.count; i++) {
        uint64_t begin = found.at[i].begin > DISK_VOLUME_HEAD ? found.at[i].begin : DISK_VOLUME_HEAD;
        uint64_t end = found.at[i].end < last ? found.at[i].end : last;
        rv = begin < end ? add_chunks(ranges, begin - DISK_VOLUME_HEAD, end - DISK_VOLUME_HEAD) : 0;
    }
    return rv;
}

static int map_file(const struct copy_source *source, struct byte_ranges *ranges)
{
    int rv = 0;
    for (off_t end = 0; rv == 0 && (uint64_t)end < source->size_bytes;) {
        off_t begin = lseek(source->fd, end, SEEK_DATA);
        if (begin < 0) {
            return errno == ENXIO ? 0 : -errno;
        }
        end = lseek(source->fd, begin, SEEK_HOLE);
        rv = end <= begin || (uint64_t)end > source->size_bytes ? -EIO
                                                                : add_chunks(ranges, (uint64_t)begin, (uint64_t)end);
    }
    return rv;
}

static int map_image(const struct copy_source *source, struct byte_ranges *ranges)
{
    CLEANUP(cleanup_fd) int channel = -1;
    CLEANUP(cleanup_fd) int connection = connect_image(source, &channel, NULL);
    return connection < 0 ? connection : nbd_reader_map(connection, WAIT_MS, source->size_bytes, add_chunks, ranges);
}

int copy_source_map(struct copy_source *source, struct byte_ranges *ret_ranges)
{
    ret_ranges->gap_bytes = source->size_bytes / RANGES_MAX;
    int rv = source->is_image         ? map_image(source, ret_ranges)
             : source->uid[0] != '\0' ? map_volume(source, ret_ranges)
                                      : map_file(source, ret_ranges);
    if (rv != 0) {
        ret_ranges->count = 0;
        rv = add_chunks(ret_ranges, 0, source->size_bytes);
    }
    return rv;
}

/* ---- reading ---- */

int copy_source_read(struct copy_source *source, uint8_t *data, size_t size, uint64_t offset)
{
    size_t wanted = source->size_bytes - offset < size ? (size_t)(source->size_bytes - offset) : size;
    int rv = 0;
    /* A snapshot or merge ends the shortcut. The device then starts another daemon, and it repeats failed reads. */
    if (source->shortcut != NULL && copy_shortcut_run(source->shortcut, COPY_READ, data, size, offset) == 0) {
        return 0;
    }
    if (source->is_image) {
        pthread_mutex_lock(&source->lock);
        rv = nbd_reader_read(source->fd, data, wanted, offset);
        pthread_mutex_unlock(&source->lock);
    }
    for (size_t done = 0; !source->is_image && rv == 0 && done < wanted;) {
        ssize_t got = pread(source->fd, data + done, size - done, (off_t)(offset + done));
        rv = got < 0 ? -errno : got == 0 ? -ENODATA : 0;
        done += rv == 0 ? (size_t)got : 0;
    }
    memset(data + wanted, 0, size - wanted);
    return rv;
}
