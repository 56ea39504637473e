/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/vm/api_hotplug.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/events/event.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/vm/device_checks.h"
#include "node-agent/api/core/api_call.h"

#define WAIT_MAX_MS 20000u
#define POLL_MS     200u

static void note(struct api_hotplug *plug, const Drover__VmRecord *vm, const char *device)
{
    const struct device_checks_device old = device_checks_lookup(vm->spec, device);
    if (old.disk == NULL && old.nic == NULL && plug->count < sizeof(plug->devices) / sizeof(plug->devices[0])) {
        (void)snprintf(plug->devices[plug->count++], LIMIT_PATH_SIZE, "%s", device);
    }
}

void api_hotplug_note(struct api_hotplug *plug, const struct api_call *call, const Drover__VmRecord *vm,
                      const Drover__VmSpec *spec)
{
    plug->count = 0;
    plug->after_index = cluster_state_applied_index(api_state(call));
    if (cluster_state_view(api_state(call))->level < DEVICE_CHECKS_LEVEL) {
        return;
    }
    /* Replicated disks and images have been checked already, and may take long to arrive. */
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (spec->disks[i]->path[0] == '/' &&
            strncmp(spec->disks[i]->path, DISK_DEVICE_PREFIX, strlen(DISK_DEVICE_PREFIX)) != 0) {
            note(plug, vm, spec->disks[i]->path);
        }
    }
    for (size_t i = 0; i < spec->n_nics; i++) {
        note(plug, vm, spec->nics[i]->mac);
    }
}

static bool has_added(const struct api_hotplug *plug, const char *device)
{
    for (size_t i = 0; i < plug->count; i++) {
        if (plug->devices[i][0] != '\0' ? strcmp(plug->devices[i], device) == 0
                                        : device[0] != '/' && strchr(device, ':') != NULL) {
            return true;
        }
    }
    return false;
}

static const Drover__Event *find_withdrawal(const struct api_hotplug *plug, const Drover__ClusterState *view,
                                            uint64_t vm_id)
{
    for (size_t i = view->n_events; i > 0 && view->events[i - 1]->index > plug->after_index; i--) {
        const Drover__Event *event = view->events[i - 1];
        if (event->message == EVENT_VM_DEVICE_WITHDRAWN && event->vm_id == vm_id && event->arguments != NULL &&
            has_added(plug, event->arguments->device)) {
            return event;
        }
    }
    return NULL;
}

static bool is_coming(const Drover__VmRecord *vm, const char *device)
{
    return vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING && device_checks_awaits(vm, device) &&
           device_checks_problem(vm, device) == NULL;
}

static bool is_pending(const struct api_hotplug *plug, const Drover__VmRecord *vm)
{
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        const Drover__DiskSpec *disk = vm->spec->disks[i];
        bool unchecked =
            device_checks_find(vm, disk->path) == NULL && (disk->cdrom || device_checks_awaits(vm, disk->path));
        if (has_added(plug, disk->path) && (unchecked || is_coming(vm, disk->path))) {
            return true;
        }
    }
    for (size_t i = 0; i < vm->spec->n_nics; i++) {
        if (has_added(plug, vm->spec->nics[i]->mac) && is_coming(vm, vm->spec->nics[i]->mac)) {
            return true;
        }
    }
    return false;
}

bool api_hotplug_settled(struct api_hotplug *plug, struct api_call *call, const Drover__VmRecord *vm)
{
    if (plug->count == 0) {
        return true;
    }
    const Drover__Event *withdrawal = find_withdrawal(plug, cluster_state_view(api_state(call)), vm->vm_id);
    if (withdrawal != NULL) {
        char text[ERROR_TEXT_SIZE];
        api_refuse_field(call, DROVER_EBADINPUT, "device_withdrawn",
                         withdrawal->arguments->device[0] == '/' ? "disks" : "nics",
                         "%s (any other changes were applied)", event_text(withdrawal, text));
        return false;
    }
    uint64_t now_ms = clock_now_ms();
    plug->until_ms = plug->until_ms != 0 ? plug->until_ms : now_ms + WAIT_MAX_MS;
    if (vm->owner_host_id == 0 || vm->migration != NULL || !is_pending(plug, vm)) {
        return true;
    }
    const Drover__DiskSpec *unchecked = device_checks_due(vm);
    if (now_ms < plug->until_ms) {
        api_wait(call, now_ms + POLL_MS);
    } else if (unchecked != NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "devices_pending",
                   "the host of VM '%s{vm}' has not yet opened disk %.200s: check its storage, or detach the disk",
                   vm->spec->name, unchecked->path);
    }
    return now_ms >= plug->until_ms && unchecked == NULL;
}
