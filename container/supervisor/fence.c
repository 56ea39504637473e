/* SPDX-License-Identifier: Apache-2.0 */
#include "container/supervisor/fence.h"

#include <errno.h>
#include <netinet/ether.h>
#include <signal.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "container/group.h"
#include "vmm/host/net_guard.h"

/* The patience is 3/5 of the lease, so this is 375 ms by default: half of the time after which the watchdog resets the host. */
#define GRACE_PARTS      8u
#define GRACE_MS_DEFAULT 375u

int fence_init(struct fence *fence, const Drover__ContainerLaunch *launch, int group_fd, struct error *err)
{
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
    *fence = (struct fence){
        .group_fd = group_fd,
        .grace_ns = (launch->patience_ms != 0 ? launch->patience_ms / GRACE_PARTS : GRACE_MS_DEFAULT) * NS_PER_MS};
    if (timer_create(CLOCK_BOOTTIME, &event, &fence->timer) != 0) {
        return error_set(err, -errno, "cannot create a timer: %s", strerror(errno));
    }
    for (size_t i = 0; i < launch->n_links; i++) {
        const Drover__NicSpec *nic = launch->spec->nics[i];
        struct ether_addr mac;
        if (ether_aton_r(nic->mac, &mac) == NULL) {
            return error_set(err, DROVER_EBADINPUT, "NIC %zu has no valid MAC address", i + 1);
        }
        int rv = net_guard_create(launch->links[i]->host, &fence->guards[i], NULL);
        if (rv != 0) {
            return error_set(err, rv, "cannot attach the lease filter to %s: %s; boot a kernel with cls_bpf and clsact",
                             launch->links[i]->host, err_text(rv));
        }
        net_guard_mac_set(fence->guards[fence->guard_count++], nic->any_mac ? NULL : mac.ether_addr_octet);
    }
    fence_run_until(fence, 0);
    return 0;
}

static void timer_set(const struct fence *fence, uint64_t at_ns)
{
    const struct itimerspec time = {
        .it_value = {.tv_sec = (time_t)(at_ns / NS_PER_S), .tv_nsec = (long)(at_ns % NS_PER_S)}};
    CHECK(timer_settime(fence->timer, TIMER_ABSTIME, &time, NULL) == 0);
}

/* The timer is armed whenever the cgroup is not frozen. If the kernel refuses to freeze, CHECK kills the container. */
void fence_run_until(struct fence *fence, uint64_t deadline_ns)
{
    bool freeze = deadline_ns == 0;
    for (size_t i = 0; i < fence->guard_count; i++) {
        net_guard_deadline_set(fence->guards[i], deadline_ns);
    }
    if (!freeze) {
        timer_set(fence, deadline_ns < UINT64_MAX - fence->grace_ns ? deadline_ns + fence->grace_ns : 0);
    }
    /* After this write, no process returns to user mode. One that waits for the gate freezes later, so nothing waits for that. */
    CHECK(freeze == fence->frozen || file_write_text_in(fence->group_fd, "cgroup.freeze", freeze ? "1" : "0") == 0);
    fence->frozen = freeze;
    if (freeze) {
        timer_set(fence, 0);
    }
}
