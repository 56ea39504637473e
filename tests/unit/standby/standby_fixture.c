/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/standby/standby_fixture.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/file.h"

static uint64_t state = 1;

static uint64_t next(void)
{
    state ^= state >> 12;
    state ^= state << 25;
    state ^= state >> 27;
    return state * UINT64_C(2685821657736338717);
}

uint64_t standby_random(uint64_t below)
{
    return (next() >> 16) % below;
}

void standby_seed(uint64_t seed)
{
    state = 2 * seed + 1;
}

struct extents_disk standby_disk(uint64_t head, uint64_t size)
{
    int fd = memfd_create("disk", MFD_CLOEXEC);
    CHECK(fd >= 0 && ftruncate(fd, (off_t)(head + size)) == 0);
    return (struct extents_disk){fd, head, size};
}

struct extents_disk standby_disk_copy(const struct extents_disk *from, uint64_t size)
{
    static uint8_t data[EXTENTS_SUMMED];
    const struct extents_disk disk = standby_disk(from->head, size);
    for (uint64_t at = 0; at < size; at += sizeof(data)) {
        size_t part = size - at < sizeof(data) ? (size_t)(size - at) : sizeof(data);
        CHECK(extents_read(from, at, data, part) == 0);
        CHECK(file_is_zero(data, part) || pwrite(disk.fd, data, part, (off_t)(disk.head + at)) == (ssize_t)part);
    }
    return disk;
}

void standby_disk_fill(const struct extents_disk *disk, uint64_t offset, size_t size)
{
    uint64_t *words = malloc(size + sizeof(*words));
    CHECK(words != NULL);
    for (size_t i = 0; i <= size / sizeof(*words); i++) {
        words[i] = next();
    }
    CHECK(pwrite(disk->fd, words, size, (off_t)(disk->head + offset)) == (ssize_t)size);
    free(words);
}

bool standby_disks_alike(const struct extents_disk *one, const struct extents_disk *other)
{
    static uint8_t data[2][EXTENTS_SUMMED];
    bool alike = one->size == other->size;
    for (uint64_t at = 0; alike && at < one->size; at += EXTENTS_SUMMED) {
        CHECK(extents_read(one, at, data[0], EXTENTS_SUMMED) == 0 &&
              extents_read(other, at, data[1], EXTENTS_SUMMED) == 0);
        alike = memcmp(data[0], data[1], EXTENTS_SUMMED) == 0;
    }
    return alike;
}

void standby_serve(int line, const struct disk_sender_disk *disk)
{
    for (int rv = 0; rv == 0;) {
        CLEANUP(wan_link_free) Drover__StandbyRead *read = NULL;
        rv = wan_link_read(line, &drover__standby_read__descriptor, WAN_LINK_SMALL_BYTES, &read);
        rv = rv != 0 ? rv : disk_sender_answer(line, disk, read);
    }
}

struct wan_link standby_fork_line(void)
{
    int pair[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
    pid_t pid = fork();
    CHECK(pid > 0 || (pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0));
    (void)close(pair[pid != 0]);
    return (struct wan_link){.fd = pair[pid == 0], .pid = pid};
}

struct wan_link standby_sender(const struct disk_sender_disk *disk)
{
    const struct wan_link line = standby_fork_line();
    if (line.pid == 0) {
        standby_serve(line.fd, disk);
        _exit(0);
    }
    return line;
}

int standby_listen(char ret_address[32])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CHECK(fd >= 0 && bind(fd, (struct sockaddr *)&address, size) == 0 && listen(fd, 16) == 0);
    CHECK(getsockname(fd, (struct sockaddr *)&address, &size) == 0);
    (void)snprintf(ret_address, 32, "127.0.0.1:%u", ntohs(address.sin_port));
    return fd;
}

void standby_be_sandbox(int argc, char **argv)
{
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc == 2 && strncmp(argv[1], "tls-", 4) == 0) {
        _exit(tunnel_main(strcmp(argv[1], "tls-dial") == 0));
    }
    if (argc == 2 && strcmp(argv[1], "take") == 0) {
        _exit(disk_receiver_main());
    }
}
