/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file is the root of its mount, and needs so little of FUSE that the VMM's program does without the library.
 *
 *   FREE -> QUEUED -> SENT -> FREE, for a read
 *             ^        |  `-> WRITTEN -> FLUSHING -> FREE
 *             `---- FAILED <----------------'
 */
#include "vmm/chain/chain_file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/formats/qcow2.h"
#include "base/nbd_reader.h"
#include "proto/disk/chain_wire.h"

/* The daemon reads this many requests of a client while its replies wait, so a blocking send cannot deadlock. */
#define SLOTS          16u
#define FLUSH_COOKIE   SLOTS
#define PAGE_BYTES     4096u
#define TRANSFER_BYTES (1u << 20)
#define BUFFER_BYTES   ((size_t)TRANSFER_BYTES + PAGE_BYTES)
#define PROTOCOL_MINOR 31

enum state { FREE, QUEUED, SENT, WRITTEN, FLUSHING, FAILED };

struct slot {
    enum state state;
    int failure, tries;
    uint64_t unique;
    uint32_t size, lead; /* of the kernel's request, and of its part before the disk */
    uint8_t *buffer;
    struct nbd_request request;
};

struct chain_file {
    int fd;
    bool read_only, flushing;
    uint64_t size_bytes;
    struct slot slots[SLOTS];
};

struct chain_file *chain_file_create(int fuse_fd, uint64_t size_bytes, bool read_only)
{
    struct chain_file *file = malloc(sizeof(*file));
    uint8_t *memory =
        file == NULL ? MAP_FAILED
                     : mmap(NULL, SLOTS * BUFFER_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) {
        free(file);
        return NULL;
    }
    (void)madvise(memory, SLOTS * BUFFER_BYTES, MADV_DONTDUMP); /* else a core dump has the guest's data */
    *file = (struct chain_file){.fd = fuse_fd, .read_only = read_only, .size_bytes = size_bytes};
    for (unsigned i = 0; i < SLOTS; i++) {
        file->slots[i].buffer = memory + i * BUFFER_BYTES;
    }
    return file;
}

void chain_file_free(struct chain_file *file)
{
    if (file != NULL) {
        (void)munmap(file->slots[0].buffer, SLOTS * BUFFER_BYTES); /* valid arguments */
        free(file);
    }
}

void chain_file_grow(struct chain_file *file, uint64_t size_bytes)
{
    file->size_bytes = size_bytes > file->size_bytes ? size_bytes : file->size_bytes;
}

struct chain_file_status chain_file_status(const struct chain_file *file)
{
    struct chain_file_status status = {.sent = file->flushing};
    for (const struct slot *slot = file->slots; slot < file->slots + SLOTS; slot++) {
        status.open += slot->state != FREE;
        status.queued += slot->state == QUEUED;
        status.sent += slot->state == SENT;
        status.writes |= slot->state != FREE && slot->request.command != NBD_COMMAND_READ;
        status.writes_fail |= slot->state == FAILED && slot->request.command != NBD_COMMAND_READ;
        status.failure = slot->state == FAILED ? slot->failure : status.failure;
    }
    status.full = status.open == SLOTS;
    return status;
}

void chain_file_shrink(struct chain_file *file)
{
    if (chain_file_status(file).open == 0) {
        (void)madvise(file->slots[0].buffer, SLOTS * BUFFER_BYTES, MADV_DONTNEED); /* else they stay */
    }
}

/* ---- The kernel's side ---- */

static void reply(const struct chain_file *file, struct slot *slot, int error, void *data, size_t size)
{
    struct fuse_out_header header = {.len = (uint32_t)(sizeof(header) + size), .error = error, .unique = slot->unique};
    const struct iovec parts[] = {{&header, sizeof(header)}, {data, size}};
    (void)!writev(file->fd, parts, 2); /* it fails only if nobody waits any more */
    slot->state = FREE;
}

static void describe(const struct chain_file *file, struct slot *slot, uint32_t opcode)
{
    if (opcode == FUSE_INIT) {
        struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION,
                                    .minor = PROTOCOL_MINOR,
                                    .flags = FUSE_ASYNC_READ | FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
                                    .max_background = 4 * SLOTS,
                                    .congestion_threshold = 4 * SLOTS,
                                    .max_write = TRANSFER_BYTES,
                                    .max_pages = TRANSFER_BYTES / PAGE_BYTES};
        reply(file, slot, 0, &out, sizeof(out));
    } else if (opcode == FUSE_GETATTR) {
        /* A writable file has room for any growth, so only the device above it changes. */
        uint64_t size = CHAIN_HEAD_BYTES + (file->read_only ? file->size_bytes : QCOW2_SIZE_MAX) + CHAIN_TAIL_BYTES;
        struct fuse_attr_out out = {.attr_valid = INT32_MAX,
                                    .attr = {.ino = FUSE_ROOT_ID, .size = size, .mode = S_IFREG | 0600, .nlink = 1}};
        reply(file, slot, 0, &out, sizeof(out));
    } else if (opcode == FUSE_STATFS) {
        struct fuse_statfs_out out = {.st = {.bsize = PAGE_BYTES, .frsize = PAGE_BYTES}};
        reply(file, slot, 0, &out, sizeof(out));
    } else if (opcode == FUSE_OPEN) {
        struct fuse_open_out out = {.open_flags = FOPEN_NOFLUSH};
        reply(file, slot, 0, &out, sizeof(out));
    } else if (opcode != FUSE_FORGET && opcode != FUSE_BATCH_FORGET && opcode != FUSE_INTERRUPT) {
        reply(file, slot, -ENOSYS, NULL, 0); /* for FUSE_FSYNC, that means: it is never needed */
    }
}

static void queue(struct chain_file *file, struct slot *slot, enum nbd_command command, uint64_t offset, uint64_t size)
{
    uint64_t disk_end = CHAIN_HEAD_BYTES + file->size_bytes;
    uint64_t begin = offset > CHAIN_HEAD_BYTES ? offset : CHAIN_HEAD_BYTES;
    uint64_t end = offset + size < disk_end ? offset + size : disk_end;
    bool inside = begin < end && end - begin == size;
    if (size > (command == NBD_COMMAND_ZEROES ? UINT32_MAX : TRANSFER_BYTES) ||
        (command != NBD_COMMAND_READ && (!inside || file->read_only))) {
        reply(file, slot, -EIO, NULL, 0);
        return;
    }
    if (!inside) {
        memset(slot->buffer, 0, size);
    }
    if (begin >= end) {
        reply(file, slot, 0, slot->buffer, size);
        return;
    }
    slot->state = QUEUED;
    slot->tries = 0;
    slot->size = (uint32_t)size;
    slot->lead = (uint32_t)(begin - offset);
    slot->request =
        (struct nbd_request){.command = command,
                             .cookie = (uint64_t)(slot - file->slots),
                             .offset = begin - CHAIN_HEAD_BYTES,
                             .size = (uint32_t)(end - begin),
                             .data = slot->buffer + sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in)};
}

int chain_file_receive(struct chain_file *file)
{
    struct {
        struct fuse_in_header header;
        union {
            struct fuse_read_in read;
            struct fuse_write_in write;
            struct fuse_fallocate_in range;
        };
    } in;
    struct slot *slot = file->slots;
    while (slot->state != FREE) {
        if (++slot == file->slots + SLOTS) {
            return -EAGAIN;
        }
    }
    if (read(file->fd, slot->buffer, BUFFER_BYTES) < 0) {
        return errno == EAGAIN || errno == EINTR || errno == ENOENT ? -EAGAIN : -ENODEV;
    }
    memcpy(&in, slot->buffer, sizeof(in));
    slot->unique = in.header.unique;
    if (in.header.opcode == FUSE_READ) {
        queue(file, slot, NBD_COMMAND_READ, in.read.offset, in.read.size);
    } else if (in.header.opcode == FUSE_WRITE) {
        queue(file, slot, NBD_COMMAND_WRITE, in.write.offset, in.write.size);
    } else if (in.header.opcode != FUSE_FALLOCATE) {
        describe(file, slot, in.header.opcode);
    } else if ((in.range.mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) != 0) {
        queue(file, slot, NBD_COMMAND_ZEROES, in.range.offset, in.range.length);
    } else {
        reply(file, slot, -EOPNOTSUPP, NULL, 0);
    }
    return 0;
}

/* ---- The daemon's side ---- */

/* Writes that are in flight together share one flush. They cannot put it off for ever, because they keep their slots. */
static int flush_when_due(struct chain_file *file, int nbd_fd)
{
    for (const struct slot *slot = file->slots; slot < file->slots + SLOTS; slot++) {
        if (file->flushing || (slot->state == SENT && slot->request.command != NBD_COMMAND_READ)) {
            return 0;
        }
    }
    for (struct slot *slot = file->slots; slot < file->slots + SLOTS; slot++) {
        if (slot->state == WRITTEN) {
            slot->state = FLUSHING;
            file->flushing = true;
        }
    }
    const struct nbd_request flush = {.command = NBD_COMMAND_FLUSH, .cookie = FLUSH_COOKIE};
    return file->flushing ? nbd_request_send(nbd_fd, &flush) : 0;
}

int chain_file_send(struct chain_file *file, int nbd_fd)
{
    int rv = 0;
    for (struct slot *slot = file->slots; rv == 0 && slot < file->slots + SLOTS; slot++) {
        if (slot->state == QUEUED) {
            slot->state = SENT;
            rv = nbd_request_send(nbd_fd, &slot->request);
        }
    }
    return rv;
}

static void complete(const struct chain_file *file, struct slot *slot, int result)
{
    struct fuse_write_out written = {.size = slot->size};
    if (result != 0) {
        slot->state = FAILED;
        slot->failure = result;
    } else if (slot->request.command == NBD_COMMAND_READ) {
        reply(file, slot, 0, slot->buffer, slot->size);
    } else if (slot->state == SENT) {
        slot->state = WRITTEN;
    } else {
        reply(file, slot, 0, &written, slot->request.command == NBD_COMMAND_WRITE ? sizeof(written) : 0);
    }
}

int chain_file_take_reply(struct chain_file *file, int nbd_fd, bool trusted)
{
    uint64_t cookie = 0;
    int result = 0, rv = nbd_reply_receive(nbd_fd, &cookie, &result);
    if (rv == 0 && cookie == FLUSH_COOKIE && file->flushing) {
        file->flushing = false;
        for (struct slot *slot = file->slots; slot < file->slots + SLOTS; slot++) {
            if (slot->state == FLUSHING) {
                complete(file, slot, result);
            }
        }
        return flush_when_due(file, nbd_fd);
    }
    if (rv != 0 || cookie >= SLOTS || file->slots[cookie].state != SENT) {
        return rv != 0 ? rv : -EPROTO;
    }
    struct slot *slot = &file->slots[cookie];
    if (result == 0 && slot->request.command == NBD_COMMAND_READ &&
        (rv = file_read_all(nbd_fd, slot->buffer + slot->lead, slot->request.size)) != 0) {
        return rv;
    }
    complete(file, slot, trusted ? result : -EIO);
    return flush_when_due(file, nbd_fd);
}

void chain_file_reset(struct chain_file *file, int failure)
{
    file->flushing = false;
    for (struct slot *slot = file->slots; slot < file->slots + SLOTS; slot++) {
        if (slot->state != FREE && slot->state != FAILED) {
            slot->state = failure != 0 ? FAILED : QUEUED;
            slot->failure = failure;
        }
    }
}

void chain_file_retry(struct chain_file *file, int tries)
{
    for (struct slot *slot = file->slots; slot < file->slots + SLOTS; slot++) {
        if (slot->state == FAILED && tries >= 0 && ++slot->tries > tries) {
            reply(file, slot, slot->failure, NULL, 0);
        } else if (slot->state == FAILED) {
            slot->state = QUEUED;
        }
    }
}
