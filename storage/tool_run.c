/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/tool_run.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "storage/storage_text.h"

#define ERRORS_SIZE 4096u
#define KILL_MS                                                                          \
    500 /* for a killed one to be gone; what hangs in the kernel is left behind */

struct output {
    int fd;
    char *text;
    size_t used, size;
};

static uint64_t now_ms(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000u + (uint64_t)now.tv_nsec / 1000000u;
}

/* All that is there now; what does not fit is forgotten. */
static void drain(struct output *output)
{
    char chunk[4096];
    ssize_t count;
    while ((count = read(output->fd, chunk, sizeof(chunk))) > 0) {
        size_t room = output->size - 1 - output->used;
        size_t taken = (size_t)count < room ? (size_t)count : room;
        memcpy(output->text + output->used, chunk, taken);
        output->used += taken;
        output->text[output->used] = '\0';
    }
}

static int start(const char *const arguments[], int input, int output, int errors, pid_t *ret_pid)
{
    const char *const environment[] = {
        "LC_ALL=C",
        "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
        "LVM_SUPPRESS_FD_WARNINGS=1",
        /* LVM would wait for udev to make its devices. */
        access("/run/udev/control", F_OK) == 0 ? NULL : "DM_DISABLE_UDEV=1",
        NULL,
    };
    posix_spawn_file_actions_t actions;
    int error = posix_spawn_file_actions_init(&actions);
    if (error != 0) {
        return -error;
    }
    error = input >= 0 ? posix_spawn_file_actions_adddup2(&actions, input, 0)
                       : posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
    error = error != 0 ? error : posix_spawn_file_actions_adddup2(&actions, output, 1);
    error = error != 0 ? error : posix_spawn_file_actions_adddup2(&actions, errors, 2);
    /* Its types have no constants, though it changes nothing. */
    error = error != 0 ? error
                       : posix_spawnp(ret_pid, arguments[0], &actions, NULL,
                                      (char *const *)(uintptr_t)arguments,
                                      (char *const *)(uintptr_t)environment);
    (void)posix_spawn_file_actions_destroy(&actions);
    return -error;
}

/*
 * With what it has started: LVM's thin_check would go on alone, and hold the pool. Stopped first, so that nothing is added meanwhile.
 */
static void kill_all(pid_t pid)
{
    char path[64], text[1024], *at = text;
    (void)kill(pid, SIGSTOP);
    (void)snprintf(path, sizeof(path), "/proc/%d/task/%d/children", (int)pid, (int)pid);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);
    text[got > 0 ? got : 0] = '\0';
    for (long child = strtol(at, &at, 10); child > 0; child = strtol(at, &at, 10)) {
        kill_all((pid_t)child);
    }
    (void)kill(pid, SIGKILL);
}

/* Whether it has ended by itself in time. */
static bool wait_end(pid_t pid, struct output *output, struct output *errors,
                     uint32_t limit_ms)
{
    CLEANUP(cleanup_fd) int ended = pidfd_open(pid, 0);
    uint64_t until = now_ms() + limit_ms;
    bool over = false;
    while (!over) {
        struct pollfd polls[] = {
            {.fd = ended, .events = POLLIN},
            {.fd = output->fd, .events = POLLIN},
            {.fd = errors->fd, .events = POLLIN},
        };
        uint64_t now = now_ms();
        if (now >= until || (poll(polls, 3, (int)(until - now)) < 0 && errno != EINTR)) {
            break;
        }
        over = (polls[0].revents & POLLIN) != 0;
        drain(output);
        drain(errors);
        if ((polls[1].revents & (POLLIN | POLLHUP)) == POLLHUP) {
            output->fd = -1;
        }
        if ((polls[2].revents & (POLLIN | POLLHUP)) == POLLHUP) {
            errors->fd = -1;
        }
    }
    if (!over) {
        struct pollfd poll_end = {.fd = ended, .events = POLLIN};
        kill_all(pid);
        (void)poll(&poll_end, 1, KILL_MS);
    }
    return over;
}

int tool_run(const char *const arguments[], uint32_t limit_ms, char *ret_text,
             size_t size, struct error *err)
{
    return tool_run_fed(arguments, NULL, limit_ms, ret_text, size, err);
}

/* The end of a pipe from which the text is read; -1 with errno. */
static int pipe_with(const char *text)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        return -1;
    }
    CLEANUP(cleanup_fd) int read_end = ends[0];
    CLEANUP(cleanup_fd) int write_end = ends[1];
    errno = EMSGSIZE;
    return write(write_end, text, strlen(text)) == (ssize_t)strlen(text) ? take_fd(&read_end) : -1;
}

int tool_run_fed(const char *const arguments[], const char *input, uint32_t limit_ms, char *ret_text, size_t size,
                 struct error *err)
{
    char unused[1], words[ERRORS_SIZE] = "", line[ERROR_TEXT_SIZE / 2];
    int out[2], errors[2], status = 0;
    pid_t pid = 0;
    CLEANUP(cleanup_fd) int in_read = input != NULL ? pipe_with(input) : -1;
    if ((input != NULL && in_read < 0) || pipe2(out, O_CLOEXEC) != 0) {
        return error_set(err, -errno, "%s: %s", arguments[0], strerror(errno));
    }
    CLEANUP(cleanup_fd) int out_read = out[0];
    CLEANUP(cleanup_fd) int out_write = out[1];
    if (pipe2(errors, O_CLOEXEC) != 0) {
        return error_set(err, -errno, "%s: %s", arguments[0], strerror(errno));
    }
    CLEANUP(cleanup_fd) int errors_read = errors[0];
    CLEANUP(cleanup_fd) int errors_write = errors[1];
    if (fcntl(out_read, F_SETFL, O_NONBLOCK) != 0 ||
        fcntl(errors_read, F_SETFL, O_NONBLOCK) != 0) {
        return error_set(err, -errno, "%s: %s", arguments[0], strerror(errno));
    }
    int error = start(arguments, in_read, out_write, errors_write, &pid);
    if (error != 0) {
        return error_set(err, error,
                         error == -ENOENT
                             ? "%s is missing: install the packages drbd-utils, lvm2 "
                               "and thin-provisioning-tools"
                             : "cannot start %s",
                         arguments[0]);
    }
    (void)close(take_fd(&out_write));
    (void)close(take_fd(&errors_write));
    struct output output = {.fd = out_read,
                            .text = ret_text != NULL ? ret_text : unused,
                            .size = ret_text != NULL ? size : sizeof(unused)};
    struct output said = {.fd = errors_read, .text = words, .size = sizeof(words)};
    output.text[0] = '\0';
    if (!wait_end(pid, &output, &said, limit_ms)) {
        (void)waitpid(pid, &status, WNOHANG);
        return error_set(err, -ETIMEDOUT, "%s timed out after %u s", arguments[0],
                         limit_ms / 1000u);
    }
    if (waitpid(pid, &status, 0) != pid ||
        (WIFEXITED(status) && WEXITSTATUS(status) == 0)) {
        return 0;
    }
    tool_error_line(words, line, sizeof(line));
    return error_set(err, -EIO, "%s: %s", arguments[0],
                     line[0] != '\0' ? line : "failed without an error message");
}
