/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/replica_move/seed.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "standby/sandbox.h"
#include "standby/wan_link.h"
#include "storage/disk/disk_pause.h"

#define HEAP_BYTES    (16 << 20)                   /* more than the buffers of one piece */
#define MARK_MAGIC    UINT64_C(0x6472767365656431) /* "drvseed1" */
#define MARK_WORDS    5u
#define LOCK_MS       60000u
#define DISCARD_BYTES (64u << 20)
#define SLOW_ROUNDS   10u
#define SLOW_MS       3600000u
#define POOL_WAIT_MS  21600000u /* a process that holds the lock for longer hangs */

/* Five big-endian words in one sector: the magic, and the members of struct seed_mark in their order. */
int seed_mark_read(int fd, uint64_t at, struct seed_mark *ret_mark)
{
    uint64_t words[MARK_WORDS];
    ssize_t got = pread(fd, words, sizeof(words), (off_t)at);
    if (got != (ssize_t)sizeof(words)) {
        return got < 0 ? -errno : -EIO;
    }
    if (be64toh(words[0]) != MARK_MAGIC) {
        memset(words, 0, sizeof(words));
    }
    *ret_mark = (struct seed_mark){.move_index = be64toh(words[1]),
                                   .version = be64toh(words[2]),
                                   .next = be64toh(words[3]),
                                   .offset = be64toh(words[4])};
    return 0;
}

int seed_mark_write_cached(int fd, uint64_t at, const struct seed_mark *mark)
{
    const uint64_t words[MARK_WORDS] = {htobe64(MARK_MAGIC), htobe64(mark->move_index), htobe64(mark->version),
                                        htobe64(mark->next), htobe64(mark->offset)};
    return file_write_at(fd, words, sizeof(words), at);
}

int seed_mark_write(int fd, uint64_t at, const struct seed_mark *mark)
{
    int rv = seed_mark_write_cached(fd, at, mark);
    return rv != 0 ? rv : fdatasync(fd) != 0 ? -errno : 0;
}

enum seed_outlook seed_rounds_add(struct seed_rounds *rounds, uint64_t bytes, uint64_t now_ms)
{
    bool shrinks = rounds->count++ == 0 || bytes < rounds->least_bytes / 4 * 3;
    rounds->least_bytes = shrinks ? bytes : rounds->least_bytes;
    rounds->hopeful_ms = shrinks || rounds->count <= SLOW_ROUNDS ? now_ms : rounds->hopeful_ms;
    if (rounds->count < SLOW_ROUNDS) {
        return SEED_OUTLOOK_OPEN;
    }
    return now_ms < rounds->hopeful_ms + SLOW_MS ? SEED_OUTLOOK_SLOW : SEED_OUTLOOK_HOPELESS;
}

bool seed_round_is_urgent(const Drover__SeedView *view, uint64_t cut_index, uint64_t bytes)
{
    return cut_index != 0 && (!view->rebuild || bytes < SEED_LARGE_BYTES);
}

uint32_t seed_sector_bytes(int fd)
{
    int bytes = 0;
    return ioctl(fd, BLKSSZGET, &bytes) == 0 ? (uint32_t)bytes : 0;
}

bool seed_sectors_fit(uint32_t guest_bytes, uint32_t source_bytes, uint32_t target_bytes)
{
    return source_bytes == 0 || target_bytes <= source_bytes || target_bytes <= guest_bytes;
}

void seed_process_start(void)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM); /* else it ends with its connection, or at its next report */
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    /* Returning each piece's buffers to the kernel would double the target's CPU time. Both calls are hints. */
    (void)mallopt(M_MMAP_THRESHOLD, HEAP_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, HEAP_BYTES);
}

/* The I/O priority follows the nice value. */
void seed_process_yield(bool yields)
{
    (void)setpriority(PRIO_PROCESS, 0, yields ? SANDBOX_NICE : 0); /* else it only competes */
}

void seed_view_read(const char *path, Drover__SeedView **view)
{
    CLEANUP(buffer_done) struct buffer file = {0};
    Drover__SeedView *fresh =
        file_load(path, &file) == 0 && file.size > 0 ? drover__seed_view__unpack(NULL, file.size, file.data) : NULL;
    if (fresh != NULL) {
        wan_link_free(view);
        *view = fresh;
    }
}

const Drover__SeedDisk *seed_view_disk(const Drover__SeedView *view, uint64_t disk_id)
{
    for (size_t i = 0; i < view->n_disks; i++) {
        if (view->disks[i]->disk_id == disk_id) {
            return view->disks[i];
        }
    }
    return NULL;
}

/* Each discard waits for a commit of the pool, so nearby ranges go in one, with the shared blocks between them. */
void seed_discard(int fd, const struct byte_ranges *ranges)
{
    uint64_t end = 0;
    for (size_t i = 0; i < ranges->count; i += end == ranges->at[i].end) {
        uint64_t begin = end > ranges->at[i].begin ? end : ranges->at[i].begin, limit = begin + DISCARD_BYTES;
        while (i + 1 < ranges->count && ranges->at[i + 1].begin < limit) {
            i++;
        }
        end = ranges->at[i].end < limit ? ranges->at[i].end : limit;
        (void)ioctl(fd, BLKDISCARD, (uint64_t[]){begin, end - begin}); /* else it goes with the volume */
        ranges->on_read(ranges->owner);
    }
}

int seed_lock(const char *directory, const char *prefix, const char *uid, bool wait)
{
    char path[LIMIT_PATH_SIZE + 64];
    struct stat status = {0};
    (void)snprintf(path, sizeof(path), "%s/%s-%.16s", directory, prefix, uid);
    for (;;) { /* the previous holder may have removed it */
        CLEANUP(cleanup_fd) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (fd < 0 || flock(fd, LOCK_EX | (wait ? 0 : LOCK_NB)) != 0 || fstat(fd, &status) != 0) {
            return -errno;
        }
        if (status.st_nlink > 0) {
            return take_fd(&fd);
        }
    }
}

struct pool_wait {
    const struct storage_pool *pool;
    int lock;
};

static void *wait_for_pool(void *owner)
{
    struct pool_wait *wait = owner;
    wait->lock = pool_lock_ranges(wait->pool);
    return NULL;
}

/* A thread blocks on the lock, because polling would lose it to each queued backup. */
int seed_lock_pool(const struct storage_pool *pool, void (*alive)(void *owner), void *owner)
{
    struct pool_wait wait = {.pool = pool};
    pthread_t thread;
    if (pthread_create(&thread, NULL, wait_for_pool, &wait) != 0) {
        return pool_lock_ranges(pool);
    }
    for (uint64_t until_ms = clock_now_ms() + POOL_WAIT_MS; clock_now_ms() < until_ms; alive(owner)) {
        const struct timespec next = {.tv_sec = time(NULL) + 2};
        if (pthread_timedjoin_np(thread, NULL, &next) == 0) {
            return wait.lock;
        }
    }
    (void)pthread_join(thread, NULL); /* without signs of life, droverd ends the move */
    return wait.lock;
}

/* SIGTERM waits: it would leave the origin suspended. */
int seed_snapshot(const struct storage_pool *pool, uint32_t id, uint32_t origin_id, const char *directory,
                  const char *uid, struct error *err)
{
    sigset_t ends, before;
    int rv = pool->ops->snapshot_prepare(pool, id, SNAPSHOT_USE_RECOVERY, err);
    if (rv != 0) {
        return rv;
    }
    CLEANUP(cleanup_fd) int lock = uid != NULL ? disk_pause_lock(directory, uid, disk_pause_now_ms() + LOCK_MS) : -1;
    if (uid != NULL && lock < 0) {
        return error_set(err, lock, "cannot lock the disk for a snapshot: %s", strerror(-lock));
    }
    (void)sigemptyset(&ends);
    (void)sigaddset(&ends, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &ends, &before);
    rv = pool->ops->snapshot_take(pool, id, origin_id, uid, err);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return rv;
}
