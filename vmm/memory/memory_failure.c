/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When a guest touches a page that the host has poisoned, KVM sends SIGBUS to the vCPU thread and tries again. A
 * jailed VMM is process 1 of its namespace, which never gets a signal that it has no handler for: without this one
 * the vCPU would spin for ever, while the VM counts as running. A migration or a snapshot that reads such a page
 * only fails.
 */
#include "vmm/memory/memory_failure.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/read_guard.h"
#include "proto/legacy_texts.h"
#include "proto/vmm_end.h"

/* A signal handler has no owner to keep it in. */
static atomic_bool poisoned, lost;
static atomic_int end_record_fd;

static void on_bus_error(int number, siginfo_t *info, void *context)
{
    /* An early warning about a page that nobody uses now. If the guest ever does, the signal comes again. */
    if (info->si_code == BUS_MCEERR_AO) {
        return;
    }
    /* BUS_ADRERR is for a page that was lost in swap, and for any lost page without CONFIG_MEMORY_FAILURE. */
    if (info->si_code == BUS_MCEERR_AR || info->si_code == BUS_ADRERR) {
        atomic_store(&poisoned, true);
        read_guard_abort();
    }
    if (info->si_code == BUS_MCEERR_AR && atomic_load(&end_record_fd) >= 0) {
        const char mark = VMM_END_POISONED;
        (void)!pwrite(atomic_load(&end_record_fd), &mark, 1, VMM_END_SIZE);
    }
    /* The agent reports the last line as the reason. */
    const char *line =
        info->si_code == BUS_MCEERR_AR
            ? OLD_TEXT_VMM_POISONED ": see 'drover node health', and replace the module\n"
            : "drover-vmm: the host could not provide a page of this VM's memory (SIGBUS): see the kernel log\n";
    (void)!write(STDERR_FILENO, line, strlen(line));
    _exit(EXIT_FAILURE);
}

void memory_failure_watch(int lock_fd)
{
    struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO | SA_RESTART | SA_NODEFER};
    sigset_t signals;
    atomic_store(&end_record_fd, lock_fd);
    CHECK(sigaction(SIGBUS, &action, NULL) == 0);
    CHECK(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGBUS) == 0);
    CHECK(sigprocmask(SIG_UNBLOCK, &signals, NULL) == 0);
}

bool memory_failure_seen(void)
{
    return atomic_load(&poisoned) || atomic_load(&lost);
}

/* UFFDIO_POISON would need Linux 6.6. */
int memory_failure_lose(void *host, size_t size)
{
    atomic_store(&lost, true);
    return mprotect(host, size, PROT_NONE) == 0 ? 0 : -errno;
}

bool memory_failure_has_lost(void)
{
    return atomic_load(&lost);
}
