/* SPDX-License-Identifier: Apache-2.0 */
/* usage: forgetful-disk FILE      (standard input: a socket that listens)
 *
 * A disk with a volatile write cache, served to one QEMU by NBD. What was written is kept
 * in memory until the guest flushes, as disks may do; so it is gone when this process is
 * killed, which is how a host of the lab loses its power. When only QEMU ends, as at a
 * machine's reset, all of it reaches the file.
 *
 * While FILE.hold exists, flushes wait, and other requests are served.
 * While FILE.bad is a symbolic link to a number, the block at that offset cannot be read.
 * Overwriting the whole block removes the link, as a drive remaps a sector. */
#include <endian.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define BLOCK         4096u
#define CACHED_BLOCKS 16384u /* a full cache is written out by itself */
#define REQUEST_BYTES (32u << 20)
#define HELD_MAX      64u
#define HOLD_POLL_MS  10

/* https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md */
#define GREETING_MAGIC     0x4e42444d41474943ull
#define OPTION_MAGIC       0x49484156454f5054ull
#define OPTION_REPLY_MAGIC 0x3e889045565a9ull
#define REQUEST_MAGIC      0x25609513u
#define REPLY_MAGIC        0x67446698u
#define OPTION_BYTES_MAX   4096u
enum { FIXED_NEWSTYLE = 1, NO_ZEROES = 2 };
enum { OPTION_ABORT = 2, OPTION_INFO = 6, OPTION_GO = 7 };
enum { REPLY_ACK = 1, REPLY_INFO = 3 };
#define REPLY_UNSUPPORTED ((1u << 31) + 1)
enum { INFO_EXPORT = 0, INFO_BLOCK_SIZE = 3 };
enum { HAS_FLAGS = 1, SEND_FLUSH = 4, SEND_TRIM = 32, SEND_WRITE_ZEROES = 64 };
enum { READ = 0, WRITE = 1, DISCONNECT = 2, FLUSH = 3, TRIM = 4, WRITE_ZEROES = 6 };

struct __attribute__((packed)) option {
    uint64_t magic;
    uint32_t option, bytes;
};

struct __attribute__((packed)) option_reply {
    uint64_t magic;
    uint32_t option, type, bytes;
};

struct __attribute__((packed)) request {
    uint32_t magic;
    uint16_t flags, type;
    uint64_t cookie, offset;
    uint32_t bytes;
};

struct __attribute__((packed)) reply {
    uint32_t magic, error;
    uint64_t cookie;
};

struct disk {
    int file, peer;
    uint64_t size;
    uint32_t *slot_of; /* block -> its slot in the cache + 1, or 0 */
    uint32_t used;
    char hold_path[PATH_MAX], bad_path[PATH_MAX];
    unsigned held_count;
    struct reply held[HELD_MAX]; /* to flushes */
    uint64_t block_of[CACHED_BLOCKS];
    uint8_t cache[CACHED_BLOCKS * BLOCK];
};

static void transfer_file(const struct disk *disk, void *data, size_t bytes,
                          uint64_t offset, bool is_write)
{
    for (size_t done = 0; done < bytes;) {
        uint8_t *at = (uint8_t *)data + done;
        ssize_t got = is_write
                          ? pwrite(disk->file, at, bytes - done, (off_t)(offset + done))
                          : pread(disk->file, at, bytes - done, (off_t)(offset + done));
        if (got == 0 || (got < 0 && errno != EINTR)) {
            err(1, "the file of the disk");
        }
        done += got > 0 ? (size_t)got : 0;
    }
}

static void write_out(struct disk *disk)
{
    uint32_t first = 0;
    while (first < disk->used) {
        uint32_t count = 1;
        while (first + count < disk->used &&
               disk->block_of[first + count] == disk->block_of[first] + count) {
            count++;
        }
        transfer_file(disk, disk->cache + (size_t)first * BLOCK, (size_t)count * BLOCK,
                      disk->block_of[first] * BLOCK, true);
        first += count;
    }
    for (uint32_t slot = 0; slot < disk->used; slot++) {
        disk->slot_of[disk->block_of[slot]] = 0;
    }
    disk->used = 0;
}

/* Where the cache has the block, or NULL. */
static uint8_t *cached(struct disk *disk, uint64_t block)
{
    uint32_t slot = disk->slot_of[block];
    return slot ? disk->cache + (size_t)(slot - 1) * BLOCK : NULL;
}

static uint8_t *take_slot(struct disk *disk, uint64_t block, bool is_whole)
{
    if (disk->used == CACHED_BLOCKS) {
        write_out(disk);
    }
    disk->block_of[disk->used] = block;
    disk->slot_of[block] = ++disk->used;
    uint8_t *data = cached(disk, block);
    if (!is_whole) {
        transfer_file(disk, data, BLOCK, block * BLOCK, false);
    }
    return data;
}

/* Calls the body once for each block of the range, with the part of it that is in the
 * range. */
#define FOR_EACH_PART(offset, bytes, block, from, part, done)                            \
    for (uint64_t done = 0, block = (offset) / BLOCK, from = (offset) % BLOCK,           \
                  part = (bytes) < BLOCK - from ? (bytes) : BLOCK - from;                \
         done < (bytes); done += part, block++, from = 0,                                \
                  part = (bytes)-done < BLOCK ? (bytes)-done : BLOCK)

static void read_range(struct disk *disk, uint8_t *data, uint64_t offset, uint64_t bytes)
{
    transfer_file(disk, data, bytes, offset, false);
    FOR_EACH_PART(offset, bytes, block, from, part, done)
    {
        const uint8_t *newer = cached(disk, block);
        if (newer) {
            memcpy(data + done, newer + from, part);
        }
    }
}

static void write_range(struct disk *disk, const uint8_t *data, uint64_t offset,
                        uint64_t bytes)
{
    FOR_EACH_PART(offset, bytes, block, from, part, done)
    {
        uint8_t *target = cached(disk, block);
        if (!target) {
            target = take_slot(disk, block, part == BLOCK);
        }
        memcpy(target + from, data + done, part);
    }
}

/* At once, as a disk may. */
static void clear_range(struct disk *disk, uint64_t offset, uint64_t bytes)
{
    if (bytes > 0 && fallocate(disk->file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                               (off_t)offset, (off_t)bytes) != 0) {
        err(1, "the file of the disk");
    }
    FOR_EACH_PART(offset, bytes, block, from, part, done)
    {
        uint8_t *newer = cached(disk, block);
        if (newer) {
            memset(newer + from, 0, part);
        }
    }
}

/* False when the peer has gone. */
static bool receive(const struct disk *disk, void *data, size_t bytes)
{
    return bytes == 0 || recv(disk->peer, data, bytes, MSG_WAITALL) == (ssize_t)bytes;
}

static bool send_all(const struct disk *disk, const void *data, size_t bytes)
{
    for (size_t done = 0; done < bytes;) {
        ssize_t sent =
            send(disk->peer, (const uint8_t *)data + done, bytes - done, MSG_NOSIGNAL);
        if (sent <= 0) {
            return false;
        }
        done += (size_t)sent;
    }
    return true;
}

static bool answer_option(const struct disk *disk, uint32_t option, uint32_t type,
                          const void *data, uint32_t bytes)
{
    struct option_reply reply = {htobe64(OPTION_REPLY_MAGIC), htobe32(option),
                                 htobe32(type), htobe32(bytes)};
    return send_all(disk, &reply, sizeof(reply)) && send_all(disk, data, bytes);
}

static bool describe(const struct disk *disk, uint32_t option)
{
    struct __attribute__((packed)) {
        uint16_t type;
        uint64_t size;
        uint16_t flags;
    } export = {htobe16(INFO_EXPORT), htobe64(disk->size),
                htobe16(HAS_FLAGS | SEND_FLUSH | SEND_TRIM | SEND_WRITE_ZEROES)};
    struct __attribute__((packed)) {
        uint16_t type;
        uint32_t least, preferred, most;
    } sizes = {htobe16(INFO_BLOCK_SIZE), htobe32(512), htobe32(BLOCK),
               htobe32(REQUEST_BYTES)};
    return answer_option(disk, option, REPLY_INFO, &export, sizeof(export)) &&
           answer_option(disk, option, REPLY_INFO, &sizes, sizeof(sizes)) &&
           answer_option(disk, option, REPLY_ACK, NULL, 0);
}

/* Until the client has chosen the only export. */
static bool negotiate(const struct disk *disk)
{
    struct __attribute__((packed)) {
        uint64_t greeting, options;
        uint16_t flags;
    } hello = {htobe64(GREETING_MAGIC), htobe64(OPTION_MAGIC),
               htobe16(FIXED_NEWSTYLE | NO_ZEROES)};
    uint32_t client_flags;
    if (!send_all(disk, &hello, sizeof(hello)) ||
        !receive(disk, &client_flags, sizeof(client_flags))) {
        return false;
    }
    struct option option;
    uint8_t words[OPTION_BYTES_MAX];
    while (receive(disk, &option, sizeof(option)) &&
           option.magic == htobe64(OPTION_MAGIC) &&
           be32toh(option.bytes) <= sizeof(words) &&
           receive(disk, words, be32toh(option.bytes))) {
        uint32_t kind = be32toh(option.option);
        bool is_known = kind == OPTION_INFO || kind == OPTION_GO;
        if (kind == OPTION_ABORT ||
            !(is_known ? describe(disk, kind)
                       : answer_option(disk, kind, REPLY_UNSUPPORTED, NULL, 0))) {
            return false;
        }
        if (kind == OPTION_GO) {
            return true;
        }
    }
    return false;
}

/* Does the waiting flushes, unless they are held and another request arrives. False when the peer has gone. */
static bool finish_flushes(struct disk *disk)
{
    unsigned count = disk->held_count;
    if (count == 0) {
        return true;
    }
    while (access(disk->hold_path, F_OK) == 0) {
        struct pollfd next = {.fd = disk->peer, .events = count < HELD_MAX ? POLLIN : 0};
        if (poll(&next, 1, HOLD_POLL_MS) > 0) {
            return (next.revents & (POLLHUP | POLLERR)) == 0;
        }
    }
    write_out(disk);
    disk->held_count = 0;
    return send_all(disk, disk->held, count * sizeof(disk->held[0]));
}

/* How many bytes of the range are in the bad block. */
static uint64_t bad_bytes(const struct disk *disk, uint64_t offset, uint64_t bytes)
{
    char text[32] = "";
    if (readlink(disk->bad_path, text, sizeof(text) - 1) < 0) {
        return 0;
    }
    uint64_t bad = strtoull(text, NULL, 10);
    uint64_t begin = offset > bad ? offset : bad;
    uint64_t end = offset + bytes < bad + BLOCK ? offset + bytes : bad + BLOCK;
    return end > begin ? end - begin : 0;
}

/* False when the peer has gone. */
static bool serve_one(struct disk *disk, uint8_t *data)
{
    struct request request;
    if (!finish_flushes(disk) || !receive(disk, &request, sizeof(request)) ||
        request.magic != htobe32(REQUEST_MAGIC)) {
        return false;
    }
    uint64_t offset = be64toh(request.offset), bytes = be32toh(request.bytes);
    uint16_t type = be16toh(request.type);
    bool has_data = type == READ || type == WRITE;
    if (type == DISCONNECT || (has_data && bytes > REQUEST_BYTES) ||
        (type == WRITE && !receive(disk, data, bytes))) {
        return false;
    }
    struct reply reply = {htobe32(REPLY_MAGIC), 0, request.cookie};
    if (offset > disk->size || bytes > disk->size - offset) {
        reply.error = htobe32(EINVAL);
    } else if (type == READ && bad_bytes(disk, offset, bytes) > 0) {
        reply.error = htobe32(EIO);
    } else if (type == READ) {
        read_range(disk, data, offset, bytes);
    } else if (type == WRITE) {
        write_range(disk, data, offset, bytes);
    } else if (type == FLUSH) {
        disk->held[disk->held_count++] = reply;
        return true;
    } else if (type == TRIM || type == WRITE_ZEROES) {
        clear_range(disk, offset, bytes);
    } else {
        reply.error = htobe32(EINVAL);
    }
    if (type != READ && reply.error == 0 && bad_bytes(disk, offset, bytes) == BLOCK) {
        (void)unlink(disk->bad_path); /* the lab may have removed it just now */
    }
    return send_all(disk, &reply, sizeof(reply)) &&
           (type != READ || reply.error || send_all(disk, data, bytes));
}

int main(int argc, char **argv)
{
    static struct disk disk;
    static uint8_t data[REQUEST_BYTES];
    struct stat about;
    disk.file = argc == 2 ? open(argv[1], O_RDWR | O_CLOEXEC) : -1;
    if (disk.file < 0 || fstat(disk.file, &about) != 0 || about.st_size % BLOCK != 0) {
        err(2, "usage: forgetful-disk FILE-OF-WHOLE-BLOCKS");
    }
    (void)snprintf(disk.hold_path, sizeof(disk.hold_path), "%s.hold", argv[1]); /* it was opened, so it fits */
    (void)snprintf(disk.bad_path, sizeof(disk.bad_path), "%s.bad", argv[1]);
    disk.size = (uint64_t)about.st_size;
    disk.slot_of = calloc(disk.size / BLOCK, sizeof(*disk.slot_of));
    disk.peer = accept(STDIN_FILENO, NULL, NULL);
    if (!disk.slot_of || disk.peer < 0) {
        err(1, "forgetful-disk");
    }
    if (negotiate(&disk)) {
        while (serve_one(&disk, data)) {
        }
    }
    write_out(&disk);
    free(disk.slot_of);
    return 0;
}
