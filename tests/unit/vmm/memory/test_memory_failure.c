/* SPDX-License-Identifier: Apache-2.0 */
/* What a VMM that dies of SIGBUS leaves in its end record. */
#include "vmm/memory/memory_failure.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/vmm_end.h"
#include "tests/unit/support/unit.h"

static char mark_after(int code)
{
    int status = 0, fd = memfd_create("lock", MFD_CLOEXEC);
    char mark = '\0';
    pid_t pid = fork();
    if (pid == 0) {
        siginfo_t info = {.si_signo = SIGBUS, .si_code = code};
        memory_failure_watch(fd);
        (void)syscall(SYS_rt_sigqueueinfo, getpid(), SIGBUS, &info);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 1);
    assert_true(pread(fd, &mark, 1, VMM_END_SIZE) >= 0);
    assert_int_equal(close(fd), 0);
    return mark;
}

static void test_only_a_poisoned_page_is_recorded(void **state)
{
    assert_int_equal(mark_after(BUS_MCEERR_AR), VMM_END_POISONED);
    assert_int_equal(mark_after(BUS_ADRERR), '\0');
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_a_poisoned_page_is_recorded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
