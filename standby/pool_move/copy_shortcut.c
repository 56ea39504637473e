/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/pool_move/copy_shortcut.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <sys/eventfd.h>
#include <sys/mman.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "proto/disk/chain_wire.h"
#include "vmm/virtio/vhost_ring.h"
#include "vmm/virtio/vhost_user.h"
#include "vmm/virtio/virtqueue.h"

#define SECTOR_BYTES 512u
#define MAY_UNMAP    1u

enum slot { FREE, SENT, SUCCEEDED, FAILED };

struct copy_shortcut {
    const uint8_t *memory;
    int socket_fd, kick_fd, call_fd;
    pthread_mutex_t lock; /* of the rest */
    pthread_cond_t polled;
    bool is_polling; /* one thread does, for all */
    int error;
    enum slot slots[VHOST_RING_SIZE];
    struct vhost_ring ring;
};

int copy_memory_init(struct copy_memory *memory, size_t size)
{
    *memory = (struct copy_memory){memfd_create("pool-copy", MFD_CLOEXEC | MFD_ALLOW_SEALING), MAP_FAILED, size};
    if (memory->fd < 0 || ftruncate(memory->fd, (off_t)size) != 0 ||
        fcntl(memory->fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0) {
        return -errno;
    }
    memory->data = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, memory->fd, 0);
    if (memory->data == MAP_FAILED) {
        return -errno;
    }
    /* Both only make direct I/O cheaper. */
    (void)madvise(memory->data, size, MADV_HUGEPAGE);
    (void)madvise(memory->data, size, MADV_POPULATE_WRITE);
    return 0;
}

void copy_memory_done(struct copy_memory *memory)
{
    if (memory->data != MAP_FAILED) {
        (void)munmap(memory->data, memory->size); /* valid arguments */
    }
    cleanup_fd(&memory->fd);
}

static int connect_daemon(const char *disk_uid)
{
    CLEANUP(cleanup_fd) int server = chain_connect(disk_uid);
    CLEANUP(unix_files_done) struct unix_files files = {0};
    struct chain_message message = {.kind = CHAIN_LEND};
    bool is_lent = server >= 0 && chain_send(server, &message, NULL) == 0 &&
                   poll(&(struct pollfd){.fd = server, .events = POLLIN}, 1, -1) > 0 &&
                   chain_receive(server, &message, &files) == 0 && files.count == 1;
    return is_lent ? unix_files_take(&files, 0) : -1;
}

static int start(const struct copy_shortcut *shortcut, const struct copy_memory *memory)
{
    const struct vhost_user_memory regions[] = {{VHOST_RING_ADDRESS, VHOST_RING_BYTES, 0, shortcut->ring.fd},
                                                {0, memory->size, 0, memory->fd}};
    const struct vhost_user_setup setup = {.memory = regions,
                                           .memory_count = 2,
                                           .ring_size = VHOST_RING_SIZE,
                                           .desc = VHOST_RING_ADDRESS + VHOST_RING_DESC,
                                           .avail = VHOST_RING_ADDRESS + VHOST_RING_AVAIL,
                                           .used = VHOST_RING_ADDRESS + VHOST_RING_USED,
                                           .kick_fd = shortcut->kick_fd,
                                           .call_fd = shortcut->call_fd};
    struct vhost_user_disk disk;
    return vhost_user_start(shortcut->socket_fd, &setup, &disk, NULL);
}

struct copy_shortcut *copy_shortcut_open(const char *disk_uid, const struct copy_memory *memory)
{
    CLEANUP(cleanup_fd) int fd = connect_daemon(disk_uid);
    struct copy_shortcut *shortcut = fd >= 0 ? malloc(sizeof(*shortcut)) : NULL;
    if (shortcut == NULL) {
        return NULL;
    }
    *shortcut = (struct copy_shortcut){.memory = memory->data,
                                       .socket_fd = take_fd(&fd),
                                       .kick_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                                       .call_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                                       .lock = PTHREAD_MUTEX_INITIALIZER,
                                       .polled = PTHREAD_COND_INITIALIZER};
    if (vhost_ring_init(&shortcut->ring) != 0 || shortcut->kick_fd < 0 || shortcut->call_fd < 0 ||
        start(shortcut, memory) != 0) {
        copy_shortcut_close(shortcut);
        return NULL;
    }
    return shortcut;
}

void copy_shortcut_close(struct copy_shortcut *shortcut)
{
    if (shortcut != NULL) {
        cleanup_fd(&shortcut->socket_fd);
        cleanup_fd(&shortcut->kick_fd);
        cleanup_fd(&shortcut->call_fd);
        vhost_ring_done(&shortcut->ring);
        free(shortcut);
    }
}

/* Releases the lock while it waits. */
static void take_replies(struct copy_shortcut *shortcut)
{
    struct pollfd polled[] = {{.fd = shortcut->socket_fd}, {.fd = shortcut->call_fd, .events = POLLIN}};
    eventfd_t count;
    unsigned slot;
    uint8_t status;
    int rv;
    shortcut->is_polling = true;
    pthread_mutex_unlock(&shortcut->lock);
    (void)poll(polled, 2, -1);                     /* else the caller comes again */
    (void)eventfd_read(shortcut->call_fd, &count); /* empty is fine */
    pthread_mutex_lock(&shortcut->lock);
    while ((rv = vhost_ring_take(&shortcut->ring, &slot, &status)) > 0) {
        shortcut->slots[slot] = status == 0 ? SUCCEEDED : FAILED;
    }
    shortcut->error = polled[0].revents != 0 ? DROVER_ECLOSED : rv;
    shortcut->is_polling = false;
    pthread_cond_broadcast(&shortcut->polled);
}

static int execute(struct copy_shortcut *shortcut, const struct vhost_ring_request *request)
{
    unsigned slot = 0;
    while (slot < VHOST_RING_SIZE - 1 && shortcut->slots[slot] != FREE) {
        slot++;
    }
    shortcut->slots[slot] = SENT;
    vhost_ring_add(&shortcut->ring, slot, request);
    vhost_ring_publish(&shortcut->ring);
    (void)eventfd_write(shortcut->kick_fd, 1); /* full: is set anyway */
    while (shortcut->error == 0 && shortcut->slots[slot] == SENT) {
        if (shortcut->is_polling) {
            pthread_cond_wait(&shortcut->polled, &shortcut->lock);
        } else {
            take_replies(shortcut);
        }
    }
    bool has_failed = shortcut->slots[slot] == FAILED;
    shortcut->slots[slot] = FREE;
    return has_failed ? -EIO : shortcut->error;
}

int copy_shortcut_run(struct copy_shortcut *shortcut, enum copy_request type, const uint8_t *data, size_t size,
                      uint64_t offset)
{
    bool transfers = type == COPY_READ || type == COPY_WRITE;
    const struct virtqueue_segment segment = {.gpa = transfers ? (uint64_t)(data - shortcut->memory) : 0,
                                              .size = (uint32_t)size};
    const struct vhost_ring_request request = {.type = type,
                                               .sector = offset / SECTOR_BYTES,
                                               .range_sectors = (uint32_t)(size / SECTOR_BYTES),
                                               .range_flags = MAY_UNMAP,
                                               .has_range = type == COPY_ZEROES,
                                               .to_guest = type == COPY_READ,
                                               .segments = &segment,
                                               .segment_count = transfers};
    pthread_mutex_lock(&shortcut->lock);
    int rv = shortcut->error != 0 ? shortcut->error : execute(shortcut, &request);
    pthread_mutex_unlock(&shortcut->lock);
    return rv;
}
