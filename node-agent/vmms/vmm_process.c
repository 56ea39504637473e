/* SPDX-License-Identifier: Apache-2.0 */
/* Processes that outlive droverd. */
#include "node-agent/vmms/vmm_process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/process.h"
#include "node-agent/vmms/vmm_folder.h"

/* glibc 2.36 has these; the numbers are the kernel's for all architectures. */
static int pidfd_of(int pid)
{
    int fd = (int)syscall(SYS_pidfd_open, pid, 0);
    return fd < 0 ? -errno : fd;
}

int vmm_process_error(const char *program, int code, struct error *err)
{
    if (code == -ENOENT || code == -EACCES) {
        return error_set(err, code,
                         "cannot run %s: %s: install it, or set its path in droverd.conf",
                         program, strerror(-code));
    }
    return error_set(err, code, "cannot run %s: %s", program, strerror(-code));
}

static int spawn(int (*start)(const struct process_command *, struct process_handle *),
                 char *const argv[], int lock_fd, const char *log_path,
                 struct process_handle *ret_process, struct error *err)
{
    CLEANUP(cleanup_fd)
    int log_fd = open(log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log_fd < 0) {
        return error_set(err, -errno, "cannot write %s: %s", log_path, strerror(errno));
    }
    const struct process_command command = {
        .arguments = (const char *const *)argv,
        .fds = {PROCESS_NONE, log_fd, log_fd,
                [VMM_PROCESS_LOCK_FD] = lock_fd >= 0 ? lock_fd : PROCESS_NONE},
        .flags = PROCESS_NEW_SESSION};
    int rv = start(&command, ret_process);
    return rv != 0 ? vmm_process_error(argv[0], rv, err) : 0;
}

int vmm_process_begin(char *const argv[], const char *log_path,
                      struct process_handle *ret_process, struct error *err)
{
    return spawn(process_spawn, argv, -1, log_path, ret_process, err);
}

int vmm_process_spawn(char *const argv[], int lock_fd, const char *log_path, int *ret_pid,
                      int *ret_pidfd, struct error *err)
{
    CLEANUP(process_close) struct process_handle process = {0};
    int rv = spawn(process_start, argv, lock_fd, log_path, &process, err);
    if (rv != 0) {
        return rv;
    }
    int pidfd = pidfd_of(process.pid); /* our child, not reaped yet: the pid is its own */
    if (pidfd < 0) {
        process_kill(&process, SIGKILL);
        (void)process_wait(&process, 0);
        return error_set(err, pidfd, "cannot watch %s: %s", argv[0], strerror(-pidfd));
    }
    *ret_pid = process.pid;
    *ret_pidfd = pidfd;
    return 0;
}

void vmm_process_spare(int pid, const char *oom_score_adj)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%d/oom_score_adj", pid);
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd >= 0 && write(fd, oom_score_adj, strlen(oom_score_adj)) < 0) {
        return; /* without the right to, it keeps droverd's own */
    }
}

bool vmm_process_outdated(int pid, const char *path)
{
    char link[64];
    struct stat run;
    struct stat there;
    (void)snprintf(link, sizeof(link), "/proc/%d/exe", pid);
    return pid > 0 && stat(link, &run) == 0 && stat(path, &there) == 0 &&
           (run.st_ino != there.st_ino || run.st_dev != there.st_dev);
}

int vmm_process_adopt(int pid, uint64_t start_ticks)
{
    if (pid <= 0 || start_ticks == 0) {
        return -ESRCH;
    }
    CLEANUP(cleanup_fd) int pidfd = pidfd_of(pid);
    if (pidfd < 0) {
        return pidfd;
    }
    /* Looked at after the open: the process that the pidfd names has this start, or is
     * gone. */
    if (vmm_folder_start_ticks(pid) != start_ticks) {
        return -ESRCH;
    }
    return take_fd(&pidfd);
}

void vmm_process_kill(int pidfd)
{
    (void)syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0);
}

bool vmm_process_reap(int pidfd, char *ret_text, size_t size)
{
    siginfo_t info = {0};
    ret_text[0] = '\0';
    if (waitid(P_PIDFD, (id_t)pidfd, &info, WEXITED | WNOHANG) != 0 || info.si_pid == 0) {
        return false; /* not our child, or init's by now */
    }
    if (info.si_code == CLD_EXITED) {
        (void)snprintf(ret_text, size, "exited with status %d", info.si_status);
    } else {
        (void)snprintf(ret_text, size, "was killed by signal %d (%s)", info.si_status,
                       strsignal(info.si_status));
    }
    return info.si_code != CLD_EXITED;
}
