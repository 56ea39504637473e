/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/stall.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>

#include "backup/backpressure.h"
#include "base/clock.h"
#include "base/limits.h"

#define LOOK_MS     2000u
#define FULL_BYTES  (UINT64_C(32) << 20) /* less than two of restic's files */
#define NOISE_BYTES 4096u /* Go wakes its own threads by single bytes through a pipe, which count as read */
#define JOIN_S      2
#define FULL_MS     30000u
#define STANDING_MS 900000u
#define GONE_MS     300000u /* a NAS may start anew meanwhile */
#define ANSWER_MS   30000u  /* a folder that has said nothing for so long is not there */

/* Queries the directory's file system. NFS can block that indefinitely, so callers wait only briefly for it. */
struct probe {
    pthread_t thread;
    char folder[LIMIT_PATH_SIZE];
    pthread_mutex_t lock;
    pthread_cond_t ends;
    unsigned owners; /* the last one frees it */
    uint64_t free_bytes, answered_ms;
};

struct stall {
    pid_t pid;
    struct probe *probe;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t ends;
    bool over;
    int reason;
    uint64_t heard, told; /* told: how often it said something new */
};

int stall_judge(struct stall_seen *seen, uint64_t moved, uint64_t free_bytes, uint64_t now_ms)
{
    if (free_bytes != STALL_GONE || seen->there_ms == 0) {
        seen->there_ms = now_ms;
    }
    if (now_ms - seen->there_ms >= GONE_MS) {
        return -ETIMEDOUT;
    }
    if (seen->since_ms == 0 || moved != seen->moved) {
        seen->moved = moved;
        seen->since_ms = now_ms;
        return 0;
    }
    uint64_t standing_ms = now_ms - seen->since_ms;
    return standing_ms >= FULL_MS && free_bytes < FULL_BYTES ? -ENOSPC : standing_ms >= STANDING_MS ? -ETIMEDOUT : 0;
}

bool stall_gets_on(uint64_t *heard, const char *line)
{
    uint64_t hash = UINT64_C(14695981039346656037); /* FNV-1a */
    const char *time = line[0] == '[' ? strchr(line, ']') : NULL;
    for (const char *at = time != NULL ? time + 1 : line; *at != '\0'; at++) {
        hash = (hash ^ (unsigned char)*at) * UINT64_C(1099511628211);
    }
    bool differs = hash != *heard;
    *heard = hash;
    return differs;
}

void stall_hear(struct stall *stall, const char *line)
{
    if (stall != NULL) {
        (void)pthread_mutex_lock(&stall->lock);
        stall->told += stall_gets_on(&stall->heard, line);
        (void)pthread_mutex_unlock(&stall->lock);
    }
}

/* Read, and written to files: what it prints does not count. */
static uint64_t moved_bytes(pid_t pid)
{
    char path[48], line[96];
    uint64_t sum = 0, value = 0;
    (void)snprintf(path, sizeof(path), "/proc/%d/io", (int)pid);
    FILE *file = fopen(path, "re");
    while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
        if (sscanf(line, "rchar: %" SCNu64, &value) == 1 || sscanf(line, "write_bytes: %" SCNu64, &value) == 1) {
            sum += value;
        }
    }
    if (file != NULL) {
        (void)fclose(file); /* it was only read from */
    }
    return sum;
}

static void probe_leave(struct probe *probe)
{
    (void)pthread_mutex_lock(&probe->lock);
    bool last = --probe->owners == 0;
    (void)pthread_cond_signal(&probe->ends);
    (void)pthread_mutex_unlock(&probe->lock);
    if (last) {
        (void)pthread_cond_destroy(&probe->ends);
        (void)pthread_mutex_destroy(&probe->lock);
        free(probe);
    }
}

static void wait_look(pthread_cond_t *ends, pthread_mutex_t *lock)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += LOOK_MS / MS_PER_S;
    (void)pthread_cond_timedwait(ends, lock, &until);
}

static void *probe_run(void *owner)
{
    struct probe *probe = owner;
    (void)pthread_mutex_lock(&probe->lock);
    while (probe->owners > 1) {
        struct statvfs status;
        (void)pthread_mutex_unlock(&probe->lock);
        bool there = statvfs(probe->folder, &status) == 0;
        (void)pthread_mutex_lock(&probe->lock);
        if (there) {
            probe->free_bytes = (uint64_t)status.f_bavail * status.f_frsize;
            probe->answered_ms = clock_now_ms();
        }
        if (probe->owners > 1) {
            wait_look(&probe->ends, &probe->lock);
        }
    }
    (void)pthread_mutex_unlock(&probe->lock);
    probe_leave(probe);
    return NULL;
}

static struct probe *probe_start(const char *folder)
{
    struct probe *probe = calloc(1, sizeof(*probe));
    if (probe == NULL) {
        return NULL;
    }
    (void)snprintf(probe->folder, sizeof(probe->folder), "%s", folder);
    (void)pthread_mutex_init(&probe->lock, NULL);
    (void)pthread_cond_init(&probe->ends, NULL);
    probe->owners = 2;
    probe->free_bytes = STALL_GONE - 1; /* not known yet */
    probe->answered_ms = clock_now_ms();
    if (pthread_create(&probe->thread, NULL, probe_run, probe) != 0) {
        probe->owners = 1;
        probe_leave(probe);
        return NULL;
    }
    return probe;
}

/* Only a thread that hangs is left behind, to race with the exit of the process. */
static void probe_end(struct probe *probe)
{
    pthread_t thread = probe->thread;
    struct timespec until;
    probe_leave(probe);
    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += JOIN_S;
    if (pthread_timedjoin_np(thread, NULL, &until) != 0) {
        (void)pthread_detach(thread);
    }
}

static uint64_t free_bytes(struct probe *probe, uint64_t now_ms)
{
    (void)pthread_mutex_lock(&probe->lock);
    bool there = now_ms < probe->answered_ms + ANSWER_MS;
    uint64_t bytes = there || probe->folder[0] == '\0' ? probe->free_bytes : STALL_GONE;
    (void)pthread_mutex_unlock(&probe->lock);
    return bytes;
}

static void *watch(void *owner)
{
    struct stall *stall = owner;
    struct stall_seen seen = {0};
    (void)pthread_mutex_lock(&stall->lock);
    while (!stall->over && stall->reason == 0) {
        wait_look(&stall->ends, &stall->lock);
        if (backpressure_is_on()) { /* it stands because nobody takes what it reads */
            seen = (struct stall_seen){0};
        } else if (!stall->over) {
            uint64_t now_ms = clock_now_ms();
            stall->reason = stall_judge(&seen, moved_bytes(stall->pid) / NOISE_BYTES + stall->told,
                                        free_bytes(stall->probe, now_ms), now_ms);
        }
    }
    if (stall->reason != 0) {
        (void)kill(stall->pid, SIGKILL); /* nobody has waited for it: stall_end() comes first */
    }
    (void)pthread_mutex_unlock(&stall->lock);
    return NULL;
}

struct stall *stall_watch(pid_t pid, const char *folder)
{
    struct stall *stall = calloc(1, sizeof(*stall));
    struct probe *probe = stall != NULL ? probe_start(folder) : NULL;
    if (probe == NULL) {
        free(stall);
        return NULL;
    }
    stall->pid = pid;
    stall->probe = probe;
    (void)pthread_mutex_init(&stall->lock, NULL);
    (void)pthread_cond_init(&stall->ends, NULL);
    if (pthread_create(&stall->thread, NULL, watch, stall) != 0) {
        probe_end(probe);
        free(stall);
        return NULL;
    }
    return stall;
}

int stall_end(struct stall *stall)
{
    if (stall == NULL) {
        return 0;
    }
    (void)pthread_mutex_lock(&stall->lock);
    stall->over = true;
    (void)pthread_cond_signal(&stall->ends);
    (void)pthread_mutex_unlock(&stall->lock);
    (void)pthread_join(stall->thread, NULL);
    probe_end(stall->probe);
    int reason = stall->reason;
    (void)pthread_cond_destroy(&stall->ends);
    (void)pthread_mutex_destroy(&stall->lock);
    free(stall);
    return reason;
}
