/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/disks.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/save/image_source.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "proto/backup_protocol.h"

#define SIZE_STEP (UINT64_C(1) << 20) /* of the cluster's disks */

/* Of a file or a block device. 0: it can't be read. */
static uint64_t measure(const char *path)
{
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t end = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1;
    return end > 0 ? (uint64_t)end : 0;
}

/* A path disk is restored as a cluster disk, whose sizes have steps. */
static int divide(const struct disk *disk, struct chunks *chunks)
{
    uint64_t steps = disk->size_bytes / SIZE_STEP +
                     (disk->size_bytes % SIZE_STEP != 0 || disk->size_bytes == 0); /* its opening fails */
    int rv = chunks_init(chunks, disk->place, steps * SIZE_STEP);
    chunks->end_bytes = disk->size_bytes;
    return rv;
}

/* "1:/srv/web.img", "1:qcow2:/srv/web.qcow2" */
static int read_own_disk(struct disks *disks, struct disk *disk, const char *word, int length)
{
    struct chunks *chunks = &disks->chunks[disks->count];
    int format_length = 0;
    (void)sscanf(word + length, "%7[a-z0-9]:%n", disk->format, &format_length);
    disk->format[format_length > 0 ? format_length - 1 : 0] = '\0';
    length += format_length;
    if (strlen(word + length) >= sizeof(disk->device) || disks->vars) {
        return DROVER_EBADINPUT;
    }
    (void)strcpy(disk->device, word + length);
    disk->size_bytes = measure(disk->device);
    disks->own = true;
    disks->vars = word[length - 1] == '=' && disk->size_bytes != 0;
    if (disk->size_bytes == 0 && word[length - 1] == '=') {
        return 0; /* the VM was never started: it has none */
    }
    disks->fds[disks->count++] = -1;
    return format_length > 0 ? 0 : divide(disk, chunks);
}

/* "POOL,VOLUME,BYTES[,BASE]". The built-in pool is "". */
static int read_volume(struct disks *disks, struct disk *disk, const char *text)
{
    size_t length = strcspn(text, ",");
    if (length >= sizeof(disk->pool) || (disks->count > 0 && !disks->volumes) ||
        sscanf(text + length, ",%63[^,],%" SCNu64 ",%63s", disk->device, &disk->size_bytes, disk->base) < 2) {
        return DROVER_EBADINPUT;
    }
    (void)snprintf(disk->pool, sizeof(disk->pool), "%.*s", (int)length, text);
    disks->volumes = true;
    disks->fds[disks->count] = -1;
    return chunks_init(&disks->chunks[disks->count++], disk->place, disk->size_bytes);
}

int disks_read(struct disks *disks, const char *word)
{
    struct disk *disk = &disks->list[disks->count];
    struct snapshot_pair *pair = &disk->pair;
    int used = 0;
    if (disks->count == DISKS_MAX || sscanf(word, "%9" SCNu32 "%n", &disk->place, &used) != 1) {
        return DROVER_EBADINPUT;
    }
    if (word[used] == '@' || disks->volumes) {
        return word[used] == '@' ? read_volume(disks, disk, word + used + 1) : DROVER_EBADINPUT;
    }
    if (word[used] == ':' || word[used] == '=') {
        return read_own_disk(disks, disk, word, used + 1);
    }
    if (sscanf(word + used, ",%127[^,],%" SCNu64, disk->device, &disk->size_bytes) != 2) {
        return DROVER_EBADINPUT;
    }
    const char *rest = strchr(word + used + 1 + strlen(disk->device) + 1, ',');
    if (rest != NULL &&
        sscanf(rest, ",%9" SCNu32 ",%9" SCNu32 ",%" SCNu64, &pair->now, &pair->then, &pair->head_bytes) != 3) {
        return DROVER_EBADINPUT;
    }
    disks->fds[disks->count] = -1;
    struct chunks *chunks = &disks->chunks[disks->count++];
    int rv = chunks_init(chunks, disk->place, disk->size_bytes);
    chunks->blank = strcmp(disk->device, BACKUP_BLANK_DISK) == 0;
    return rv;
}

static int open_image(struct disk *disk, struct chunks *chunks, const char *vmm_socket, struct error *err)
{
    int rv = image_source_open(disk->device, disk->format, vmm_socket, &disk->image, err);
    if (rv != 0) {
        return rv;
    }
    disk->size_bytes = image_source_size_bytes(disk->image);
    rv = disk->size_bytes == 0 || disk->size_bytes > CHUNKS_BYTES_MAX ? DROVER_EBADINPUT : divide(disk, chunks);
    return rv == 0 ? 0
                   : error_set(err, rv, "cannot back up image %s with its size of %" PRIu64 " bytes", disk->device,
                               disk->size_bytes);
}

int disks_open(struct disks *disks, int flags, const char *vmm_socket, struct error *err)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < disks->count; i++) {
        struct disk *disk = &disks->list[i];
        if (disk->format[0] != '\0') {
            rv = open_image(disk, &disks->chunks[i], vmm_socket, err);
        } else if ((disks->fds[i] = open(disk->device, flags | O_CLOEXEC)) < 0) {
            rv = error_set(err, -errno, "cannot open %s: %s", disk->device, strerror(errno));
        }
    }
    return rv;
}

int disks_read_data(const struct disks *disks, size_t index, char *data, size_t size, uint64_t at)
{
    uint64_t end = disks->chunks[index].end_bytes != 0 ? disks->chunks[index].end_bytes : UINT64_MAX;
    size_t wanted = at >= end ? 0 : size < end - at ? size : (size_t)(end - at);
    memset(data + wanted, 0, size - wanted);
    if (wanted == 0) {
        return 0;
    }
    if (disks->list[index].image != NULL) {
        return image_source_read(disks->list[index].image, data, wanted, at);
    }
    at += disks->volumes ? disks->list[index].pair.head_bytes : 0;
    ssize_t got = file_read_most_at(disks->fds[index], data, wanted, at);
    if (got != (ssize_t)wanted) {
        return got < 0 ? (int)got : -EIO;
    }
    (void)posix_fadvise(disks->fds[index], (off_t)at, (off_t)size, POSIX_FADV_DONTNEED); /* memory is for guests */
    return 0;
}

void disks_done(struct disks *disks)
{
    for (size_t i = 0; i < disks->count; i++) {
        chunks_done(&disks->chunks[i]);
        image_source_close(TAKE(disks->list[i].image));
        if (disks->fds[i] >= 0) {
            (void)close(disks->fds[i]); /* flushed, where that matters */
        }
    }
    disks->count = 0;
}
