/* SPDX-License-Identifier: Apache-2.0 */
#include "container/runner/runtime.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/process.h"
#include "container/group.h"
#include "container/runner/instance.h"
#include "container/runner/runtime_config.h"
#include "container/tool.h"
#include "proto/unix_files.h"
#include "vmm/host/unix_socket.h"

/* drover-container has made the cgroup, since it needs it before and after crun. */
#define STATE      INSTANCE_WORK "/crun"
#define CRUN       "crun", "--root", (STATE), "--cgroup-manager", "disabled"
#define ID         "guest"
#define EXEC_GROUP ".exec"

/* The files of one call of crun. They are named after the calling process, as several commands may start at once. */
struct call {
    char config[RUNTIME_SOURCE_SIZE], pid[RUNTIME_SOURCE_SIZE], console[RUNTIME_SOURCE_SIZE];
    int listen_fd;
};

void runtime_source(const char *kind, unsigned index, char ret_path[RUNTIME_SOURCE_SIZE])
{
    (void)snprintf(ret_path, RUNTIME_SOURCE_SIZE, INSTANCE_WORK "/%s%u", kind, index);
}

static void call_done(struct call *call)
{
    cleanup_fd(&call->listen_fd);
    const char *const paths[] = {call->config, call->pid, call->console};
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        (void)unlink(paths[i]); /* it may not have been created */
    }
}

/* Takes `config`. */
static int call_init(struct call *call, json_t *config, struct error *err)
{
    runtime_source("config", (unsigned)getpid(), call->config);
    runtime_source("pid", (unsigned)getpid(), call->pid);
    runtime_source("console", (unsigned)getpid(), call->console);
    int rv = config != NULL && json_dump_file(config, call->config, JSON_COMPACT) == 0
                 ? unix_socket_listen(call->console, &call->listen_fd, err)
                 : error_set(err, DROVER_EBADINPUT, "cannot pass the command to crun: its words must be UTF-8");
    json_decref(config);
    return rv;
}

static int call_results(const struct call *call, pid_t *ret_pid, int *ret_terminal_fd, struct error *err)
{
    *ret_pid = (pid_t)group_number(AT_FDCWD, call->pid, "");
    if (ret_terminal_fd != NULL) {
        char name[256];
        struct unix_files files = {0};
        CLEANUP(cleanup_fd) int fd = accept4(call->listen_fd, NULL, NULL, SOCK_CLOEXEC);
        (void)unix_files_receive(fd, name, sizeof(name), &files, MSG_DONTWAIT); /* shows in `files` */
        *ret_terminal_fd = unix_files_take(&files, 0);
        unix_files_done(&files);
    }
    return *ret_pid > 1 && (ret_terminal_fd == NULL || fcntl(*ret_terminal_fd, F_SETFL, O_NONBLOCK) == 0)
               ? 0
               : error_set(err, -EIO, "crun has not reported the process and its terminal");
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    return remove(path);
}

/* In a new session, whose end leaves the terminal without one. */
static int take_terminal(const void *context)
{
    CLEANUP(cleanup_fd) int fd = ioctl(PROCESS_STDIO, TIOCGPTPEER, O_RDWR | O_NOCTTY);
    return fd < 0 || ioctl(fd, TIOCSCTTY, 1) != 0;
}

/*
 * crun makes the console the controlling terminal of PID 1. BusyBox's init never gives it up, and no process in a user
 * namespace may take it away. Its getty would fail, and Ctrl-C would not reach its shell.
 */
static void release_console(int console_fd)
{
    const struct process_command command = {
        .function = take_terminal, .fds = {[PROCESS_STDIO] = console_fd}, .flags = PROCESS_NEW_SESSION};
    (void)process_run(&command, 0, NULL, NULL); /* the container runs without it */
}

int runtime_start(const struct instance *instance, pid_t *ret_pid, int *ret_console_fd, struct error *err)
{
    CLEANUP(call_done) struct call call = {.listen_fd = -1};
    (void)nftw(STATE, remove_one, 8,
               FTW_DEPTH | FTW_PHYS | FTW_MOUNT); /* of the last boot; crun reports what is left */
    /* In two steps, so that crun has left the cgroup before an init system enables controllers in it. */
    const char *const create[] = {CRUN,     "create",           "--config",   call.config, "--pid-file",
                                  call.pid, "--console-socket", call.console, ID,          NULL};
    const char *const start[] = {CRUN, "start", ID, NULL};
    int rv = call_init(&call, runtime_config_container(instance), err);
    rv = rv != 0
             ? rv
             : tool_run(&(struct tool){.words = create, .package = "crun", .group_fd = instance->root_group_fd}, err);
    rv = rv != 0 ? rv : call_results(&call, ret_pid, ret_console_fd, err);
    if (rv == 0 && !instance->init.is_application) {
        release_console(*ret_console_fd);
    }
    return rv != 0 ? rv : tool_run(&(struct tool){.words = start, .package = "crun", .group_fd = -1}, err);
}

int runtime_exec(const struct instance *instance, const struct runtime_command *command, pid_t *ret_pid,
                 int *ret_terminal_fd, struct error *err)
{
    CLEANUP(call_done) struct call call = {.listen_fd = -1};
    bool terminal = command->term != NULL;
    /* The container's own cgroup takes no process once its init system has enabled controllers. */
    (void)mkdirat(instance->root_group_fd, EXEC_GROUP, 0755); /* mostly it exists */
    CLEANUP(cleanup_fd) int group_fd = openat(instance->root_group_fd, EXEC_GROUP, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (group_fd < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) {
        return error_set(err, -errno, "cannot create a cgroup for the command: %s", strerror(errno));
    }
    const char *const words[] = {CRUN,
                                 "exec",
                                 "--detach",
                                 "--process",
                                 call.config,
                                 "--pid-file",
                                 call.pid,
                                 terminal ? "--console-socket" : ID,
                                 terminal ? call.console : NULL,
                                 ID,
                                 NULL};
    int rv = call_init(&call, runtime_config_command(instance, command), err);
    rv = rv != 0 ? rv : tool_run(&(struct tool){words, "crun", group_fd, terminal ? NULL : command->stdio}, err);
    return rv != 0 ? rv : call_results(&call, ret_pid, terminal ? ret_terminal_fd : NULL, err);
}
