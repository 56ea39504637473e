/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/disk_pause.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "base/file.h"
#include "storage/name.h"

#define LOOK_US    500u
#define AGAIN_MS   50u /* a signal may come just before a call that it is to end */
#define IDLE_US    50000u
#define IDLE_LOOKS 4u /* for the suspend to begin, and for the peer to acknowledge the last barrier */

uint64_t disk_pause_now_ms(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &now); /* always there */
    return (uint64_t)now.tv_sec * 1000u + (uint64_t)now.tv_nsec / 1000000u;
}

static void on_alarm(int number)
{
    (void)number; /* it ends a call that waits */
}

void disk_pause_limit(uint32_t limit_ms)
{
    const struct sigaction action = {.sa_handler = on_alarm};
    const struct itimerval timer = {
        .it_value = {.tv_sec = limit_ms / 1000u, .tv_usec = (suseconds_t)(limit_ms % 1000u * 1000u + 1u)},
        .it_interval = {.tv_usec = AGAIN_MS * 1000u}};
    (void)sigaction(SIGALRM, &action, NULL); /* valid arguments */
    (void)setitimer(ITIMER_REAL, &timer, NULL);
}

void disk_pause_unlimit(void)
{
    const struct itimerval none = {0};
    (void)setitimer(ITIMER_REAL, &none, NULL);
}

int disk_pause_lock(const char *folder, const char *disk_uid, uint64_t until_ms)
{
    char path[512];
    (void)snprintf(path, sizeof(path), "%s/drover-%s.lock", folder, disk_uid);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    while (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK || disk_pause_now_ms() >= until_ms) {
            return -EBUSY;
        }
        (void)usleep(LOOK_US); /* woken early: tried early */
    }
    return fd < 0 ? -errno : take_fd(&fd);
}

int disk_pause_lock_low(const char *folder, const char *disk_uid, uint64_t until_ms)
{
    char name[24];
    (void)snprintf(name, sizeof(name), "%.16s-low", disk_uid);
    return disk_pause_lock(folder, name, until_ms);
}

struct low {
    struct storage_name name;
    char note[512];
};

static struct low low_of(const char *folder, const char *disk_uid)
{
    struct low low = {.name = name_of_layer(disk_uid, "-low")};
    (void)snprintf(low.note, sizeof(low.note), "%s/drover-%.16s.held", folder, disk_uid);
    return low;
}

int disk_pause_hold(const char *folder, const char *disk_uid)
{
    const struct low low = low_of(folder, disk_uid);
    CLEANUP(cleanup_fd) int note = open(low.note, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int error = note < 0 ? -errno : device_map_hold(low.name.text);
    return error == -ENXIO ? 0 : error;
}

/* dm-multipath stops queueing failed requests when a suspend begins, and starts again only after one that has completed. */
void disk_pause_release(const char *folder, const char *disk_uid)
{
    const struct low low = low_of(folder, disk_uid);
    struct device_map_info info;
    if (device_map_info(low.name.text, &info) != 0 ||
        (info.suspended ? device_map_resume(low.name.text) : device_map_message(low.name.text, "queue_if_no_path")) ==
            0) {
        (void)unlink(low.note); /* else it is released once more */
    }
}

void disk_pause_recover(const char *folder, const char *disk_uid)
{
    const struct low low = low_of(folder, disk_uid);
    CLEANUP(cleanup_fd) int lock = access(low.note, F_OK) == 0 ? disk_pause_lock_low(folder, disk_uid, 0) : -1;
    if (lock >= 0) {
        disk_pause_release(folder, disk_uid);
    }
}

static int suspend(const void *device)
{
    return device_map_suspend(device) != 0;
}

static bool has_writes(const struct device_map_info *device)
{
    char text[64];
    const struct storage_name path = name_format("/sys/dev/block/%u:%u/inflight", device->major, device->minor);
    const char *writes = file_read_line(path.text, text, sizeof(text)) ? strrchr(text, ' ') : NULL;
    return writes == NULL || strcmp(writes, " 0") != 0;
}

/* A suspend holds new requests from its start, but returns only after the reads. So a child waits in it. */
int disk_pause_writes(const char *device, uint64_t until_ms, struct process_handle *ret_pause)
{
    struct device_map_info info;
    const struct process_command command = {.function = suspend, .context = device, .death_signal = SIGKILL};
    int error = device_map_info(device, &info);
    error = error != 0 ? error : process_spawn(&command, ret_pause);
    for (unsigned idle = 0; error == 0 && idle < IDLE_LOOKS;) {
        (void)usleep(IDLE_US); /* woken early: looked early */
        idle = has_writes(&info) ? 0 : idle + 1;
        error = idle == 0 && disk_pause_now_ms() >= until_ms ? -ETIMEDOUT : 0;
    }
    return error;
}

int disk_pause_end_writes(const char *device, struct process_handle *pause)
{
    if (pause->pid == 0) {
        return 0;
    }
    process_kill(pause, SIGKILL);
    (void)process_wait(pause, 0); /* either result is fine */
    process_close(pause);
    return device_map_resume(device); /* the suspend may have completed */
}
