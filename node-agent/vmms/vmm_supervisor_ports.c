/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the filters of the VMMs' taps up to date: port_guard.h from before the start, late_frames.h in a migration. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "node-agent/vmms/late_frames.h"
#include "node-agent/vmms/vmm_supervisor_internal.h"

#define VMS_PER_TURN 4u /* whose taps get new rules: the kernel takes a while for each */
#define RETRY_MS     5000u

static void note(const struct vmm_supervisor *supervisor, const char *what, int rv)
{
    char text[256];
    (void)snprintf(text, sizeof(text), "%s can connect to the cluster ports: cannot attach a filter to its tap: %s",
                   what, err_text(rv));
    supervisor->ops->note(supervisor->owner, text);
}

static void retry_later(struct vmm_supervisor *supervisor)
{
    if (supervisor->ports_retry_ms == 0) {
        supervisor->ports_retry_ms = clock_now_ms() + RETRY_MS;
    }
}

void vmm_guard_tap(struct vmm *vmm, unsigned index)
{
    struct vmm_supervisor *supervisor = vmm->supervisor;
    if (vmm->open_taps[index]) {
        port_guard_remove(vmm->taps[index]);
    } else if (supervisor->ports_fd >= 0) {
        int rv = port_guard_put(vmm->taps[index], supervisor->ports_fd);
        bool failed = rv != 0 && rv != -ENODEV; /* that went with its card, or its VMM */
        if (failed && !vmm->unfiltered_taps[index]) {
            note(supervisor, vmm->taps[index], rv);
        }
        vmm->unfiltered_taps[index] = failed;
        if (failed) {
            retry_later(supervisor);
        }
    }
}

static void take_rules(struct vmm_supervisor *supervisor, const struct port_rules *rules)
{
    bool failed_before = supervisor->ports_round != 0 && supervisor->ports_fd < 0;
    if (supervisor->ports_fd >= 0) {
        (void)close(supervisor->ports_fd); /* taps hold the program that they have */
    }
    supervisor->ports = *rules;
    supervisor->ports_round++;
    supervisor->ports_fd = port_guard_load(rules);
    if (supervisor->ports_fd < 0 && !failed_before) {
        note(supervisor, "every VM", supervisor->ports_fd);
    }
    if (supervisor->ports_fd < 0) {
        retry_later(supervisor);
    }
}

uint32_t vmm_supervisor_ports_retry_ms(const struct vmm_supervisor *supervisor, uint64_t now_ms)
{
    uint64_t due_ms = supervisor->ports_retry_ms;
    return due_ms == 0 ? UINT32_MAX : due_ms > now_ms ? (uint32_t)(due_ms - now_ms) : 0;
}

static void forget_failed_taps(struct vmm_supervisor *supervisor)
{
    supervisor->ports_retry_ms = 0;
    for (struct vmm *vmm = supervisor->vmms; vmm != NULL; vmm = vmm->next) {
        for (unsigned i = 0; i < vmm->tap_count; i++) {
            vmm->ports_round = vmm->unfiltered_taps[i] ? 0 : vmm->ports_round;
        }
    }
}

bool vmm_supervisor_guard_ports(struct vmm_supervisor *supervisor, const struct port_rules *rules, uint64_t now_ms)
{
    bool retries = vmm_supervisor_ports_retry_ms(supervisor, now_ms) == 0;
    if (retries) {
        forget_failed_taps(supervisor);
    }
    if (supervisor->ports_round == 0 || !port_rules_equal(&supervisor->ports, rules) ||
        (retries && supervisor->ports_fd < 0)) {
        take_rules(supervisor, rules);
    }
    unsigned done = 0;
    for (struct vmm *vmm = supervisor->vmms; vmm != NULL; vmm = vmm->next) {
        if (vmm->launching || vmm->ports_round == supervisor->ports_round) {
            continue;
        }
        if (done++ == VMS_PER_TURN) {
            return true;
        }
        for (unsigned i = 0; i < vmm->tap_count; i++) {
            vmm_guard_tap(vmm, i);
        }
        vmm->ports_round = supervisor->ports_round;
    }
    return false;
}

void vmm_late_frames_set(struct vmm *vmm, bool is_wanted)
{
    for (; is_wanted && vmm->late_count < vmm->tap_count; vmm->late_count++) {
        vmm->late_fds[vmm->late_count] = late_frames_start(vmm->taps[vmm->late_count]);
    }
    while (!is_wanted && vmm->late_count > 0) {
        int fd = vmm->late_fds[--vmm->late_count];
        int rv = fd < 0 ? fd : late_frames_stop(fd);
        if (rv != 0 && vmm->supervisor->closed == NULL) {
            char text[128];
            (void)snprintf(text, sizeof(text), "could not forward frames from slow switches to %s: %s",
                           vmm->taps[vmm->late_count],
                           rv == DROVER_EWRONGSTATE ? "they would bypass the host's bridge firewall" : err_text(rv));
            vmm->supervisor->ops->note(vmm->supervisor->owner, text);
        }
    }
}

void vmm_supervisor_rescue_frames(struct vmm_supervisor *supervisor,
                                  bool (*is_leaving)(const void *context, uint64_t vm_id, uint64_t epoch),
                                  const void *context)
{
    for (struct vmm *vmm = supervisor->vmms; vmm != NULL; vmm = vmm->next) {
        vmm_late_frames_set(vmm, !vmm->launching && !vmm->container && is_leaving(context, vmm->vm_id, vmm->epoch));
    }
}
