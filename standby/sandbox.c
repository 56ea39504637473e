/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/fs.h>
#include <seccomp.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/process.h"
#include "proto/standby_protocol.h"

#define NOBODY 65534

pid_t sandbox_start(const char *verb, const int fds[SANDBOX_FDS])
{
    CLEANUP(process_close) struct process_handle process = {0};
    struct process_command command = {.arguments = (const char *const[]){STANDBY_PROGRAM, verb, NULL},
                                      .program = PROCESS_SELF,
                                      .fds = {[STDERR_FILENO] = PROCESS_INHERIT},
                                      .flags = PROCESS_KEEP_SIGNALS,
                                      .death_signal = SIGKILL};
    for (int i = 0; i < SANDBOX_FDS; i++) {
        command.fds[SANDBOX_FD_FIRST + i] = fds[i];
    }
    int rv = process_spawn(&command, &process);
    return rv != 0 ? rv : process.pid;
}

static int filter(void)
{
    static const int calls[] = {
        SCMP_SYS(read),       SCMP_SYS(write),    SCMP_SYS(recvfrom),      SCMP_SYS(sendto),
        SCMP_SYS(pread64),    SCMP_SYS(pwrite64), SCMP_SYS(fdatasync),     SCMP_SYS(fadvise64),
        SCMP_SYS(poll),       SCMP_SYS(ppoll),    SCMP_SYS(shutdown),      SCMP_SYS(close),
        SCMP_SYS(mmap),       SCMP_SYS(munmap),   SCMP_SYS(mremap),        SCMP_SYS(brk),
        SCMP_SYS(madvise),    SCMP_SYS(futex),    SCMP_SYS(clock_gettime), SCMP_SYS(clock_nanosleep),
        SCMP_SYS(getrandom),  SCMP_SYS(getpid),   SCMP_SYS(rt_sigreturn),  SCMP_SYS(restart_syscall),
        SCMP_SYS(exit_group), SCMP_SYS(exit),     SCMP_SYS(sigaltstack) /* AddressSanitizer's, before any end */};
    scmp_filter_ctx rules = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    int rv = rules != NULL
                 ? seccomp_rule_add(rules, SCMP_ACT_ALLOW, SCMP_SYS(ioctl), 1, SCMP_A1(SCMP_CMP_EQ, BLKDISCARD, 0))
                 : -ENOMEM;
    for (size_t i = 0; rv == 0 && i < sizeof(calls) / sizeof(calls[0]); i++) {
        rv = seccomp_rule_add(rules, SCMP_ACT_ALLOW, calls[i], 0);
    }
    rv = rv != 0 ? rv : seccomp_load(rules);
    seccomp_release(rules);
    return rv;
}

int sandbox_shut(void)
{
    pid_t parent = getppid();
    /* In a user namespace there may be no other user: then root has no rights there anyway. */
    if (geteuid() == 0 && setgid(NOBODY) == 0 && (setgroups(0, NULL) != 0 || setuid(NOBODY) != 0)) {
        return -errno;
    }
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || prctl(PR_SET_DUMPABLE, 0) != 0 ||
        getppid() != parent) { /* setuid() has cleared it */
        return -ESRCH;
    }
    (void)close(STDERR_FILENO);
    return filter();
}

void *sandbox_map(int fd, size_t size)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    return memory != MAP_FAILED ? memory : NULL;
}

void *sandbox_share(size_t size, int *ret_fd)
{
    *ret_fd = memfd_create(STANDBY_PROGRAM, MFD_CLOEXEC);
    return *ret_fd >= 0 && ftruncate(*ret_fd, (off_t)size) == 0 ? sandbox_map(*ret_fd, size) : NULL;
}
