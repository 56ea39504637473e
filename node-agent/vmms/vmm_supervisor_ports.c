/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the filters of the VMMs' taps up to date: port_guard.h from before the start, late_frames.h in a migration. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "node-agent/vmms/late_frames.h"
#include "node-agent/vmms/vmm_supervisor_internal.h"

#define VMS_PER_TURN 4u /* whose taps get new rules: the kernel takes a while for each */

static void note(const struct vmm_supervisor *supervisor, const char *what, int rv)
{
    char text[256];
    (void)snprintf(text, sizeof(text), "%s can connect to the cluster ports: cannot attach a filter to its tap: %s",
                   what, err_text(rv));
    supervisor->ops->note(supervisor->owner, text);
}

void vmm_guard_tap(struct vmm *vmm, unsigned index)
{
    const struct vmm_supervisor *supervisor = vmm->supervisor;
    if (vmm->open_taps[index]) {
        port_guard_remove(vmm->taps[index]);
    } else if (supervisor->ports_fd >= 0) {
        int rv = port_guard_put(vmm->taps[index], supervisor->ports_fd);
        if (rv != 0 && rv != -ENODEV) { /* that went with its card, or its VMM */
            note(supervisor, vmm->taps[index], rv);
        }
    }
}

static void take_rules(struct vmm_supervisor *supervisor, const struct port_rules *rules)
{
    if (supervisor->ports_fd >= 0) {
        (void)close(supervisor->ports_fd); /* taps hold the program that they have */
    }
    supervisor->ports = *rules;
    supervisor->ports_round++;
    supervisor->ports_fd = port_guard_load(rules);
    if (supervisor->ports_fd < 0) {
        note(supervisor, "every VM", supervisor->ports_fd);
    }
}

bool vmm_supervisor_guard_ports(struct vmm_supervisor *supervisor, const struct port_rules *rules)
{
    if (supervisor->ports_round == 0 || !port_rules_equal(&supervisor->ports, rules)) {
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
