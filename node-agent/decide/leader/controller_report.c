/* SPDX-License-Identifier: Apache-2.0 */
/* What the hosts tell about their VMs with each request for a lease. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "consensus/state/storage/replica_detach.h"
#include "node-agent/decide/leader/controller_private.h"

/* Mostly where it is in the next report, too: at `guess`. */
static const Drover__VmStatus *find(const Drover__LeaseRequest *report, uint64_t vm_id,
                                    uint64_t epoch, size_t guess)
{
    if (report != NULL && guess < report->n_vms && report->vms[guess]->vm_id == vm_id &&
        report->vms[guess]->epoch == epoch) {
        return report->vms[guess];
    }
    for (size_t i = 0; report != NULL && i < report->n_vms; i++) {
        if (report->vms[i]->vm_id == vm_id && report->vms[i]->epoch == epoch) {
            return report->vms[i];
        }
    }
    return NULL;
}

/* Without a deadline it waits for its first lease: that is its start, no freeze. */
static bool frozen(const Drover__VmStatus *status)
{
    return status != NULL && status->run_state == DROVER__VM_RUN_STATE__VM_RUN_FROZEN &&
           status->lease_deadline_ns != 0;
}

static bool runs(const Drover__VmStatus *status)
{
    return status->run_state == DROVER__VM_RUN_STATE__VM_RUN_RUNNING ||
           status->run_state == DROVER__VM_RUN_STATE__VM_RUN_PAUSED;
}

static struct controller_subject subject_of(uint64_t host_id, const Drover__VmStatus *status)
{
    return (struct controller_subject){.host_id = host_id, .vm_id = status->vm_id, .epoch = status->epoch};
}

static void tell_change(struct controller *controller, uint64_t host_id, uint64_t boottime_ms,
                        const Drover__VmStatus *before, const Drover__VmStatus *now)
{
    bool froze = frozen(now) && !frozen(before);
    bool thawed = frozen(before) && runs(now);
    if (!froze && !thawed) {
        return;
    }
    uint64_t best_host_id = 0, at_ms = 0;
    const Drover__VmStatus *best = controller_observed(controller, now->vm_id, &best_host_id, &at_ms);
    bool replaced = best != NULL && best->epoch > now->epoch && runs(best); /* a host that was cut off tells late */
    enum event_message message = !froze ? EVENT_VM_THAWED : replaced ? EVENT_VM_FROZEN_ON_FORMER_HOST : EVENT_VM_FROZEN;
    struct controller_subject subject = subject_of(host_id, now);
    uint64_t deadline_ms = now->lease_deadline_ns / NS_PER_MS; /* without quorum, nobody could record the freeze then */
    subject.age_ms = froze && boottime_ms > deadline_ms ? boottime_ms - deadline_ms : 0;
    controller_event(controller, message, subject, EVENT_ARGUMENTS(.vm = now->name));
}

/* Of its disks and drives: a line that is new. */
static void tell_line(struct controller *controller, uint64_t host_id, enum event_message message, const char *before,
                      const char *line, const Drover__VmStatus *now)
{
    char text[ERROR_TEXT_SIZE];
    if (line[0] == '\0' || strcmp(before, line) == 0) {
        return;
    }
    (void)snprintf(text, sizeof(text), "%s", line); /* cut, as a longer one could be refused */
    controller_event(controller, message, subject_of(host_id, now), EVENT_ARGUMENTS(.vm = now->name, .reason = text));
}

static void tell_lines(struct controller *controller, uint64_t host_id,
                       const Drover__VmStatus *before, const Drover__VmStatus *now)
{
    const char *notice = before != NULL ? before->notice : "";
    const char *trouble = before != NULL ? before->storage_trouble : "";
    tell_line(controller, host_id, EVENT_VM_NOTICE, notice, now->notice, now);
    tell_line(controller, host_id, EVENT_VM_STORAGE_STALLED, trouble, now->storage_trouble, now);
    if (trouble[0] != '\0' && now->storage_trouble[0] == '\0') {
        controller_event(controller, EVENT_VM_STORAGE_RECOVERED, subject_of(host_id, now),
                         EVENT_ARGUMENTS(.vm = now->name));
    }
}

static Drover__LeaseRequest *copy(const Drover__LeaseRequest *request)
{
    size_t size = drover__lease_request__get_packed_size(request);
    CLEANUP(cleanup_free) uint8_t *packed = malloc(size + 1);
    if (packed == NULL) {
        return NULL;
    }
    (void)drover__lease_request__pack(request, packed); /* fills `size` */
    return drover__lease_request__unpack(NULL, size, packed);
}

void controller_report(struct controller *controller, struct controller_host *host,
                       const Drover__LeaseRequest *request)
{
    Drover__LeaseRequest *report = copy(request);
    if (report == NULL) {
        return; /* short of memory: what was known before is shown a little longer */
    }
    for (size_t i = 0; i < report->n_vms; i++) {
        const Drover__VmStatus *now = report->vms[i];
        const Drover__VmStatus *before = find(host->report, now->vm_id, now->epoch, i);
        tell_change(controller, host->host_id, report->boottime_ms, before, now);
        tell_lines(controller, host->host_id, before, now);
    }
    if (host->report != NULL) {
        drover__lease_request__free_unpacked(host->report, NULL);
    }
    host->report = report;
}

static bool has_slot(const uint32_t *slots, size_t count, uint32_t slot)
{
    bool found = false;
    for (size_t i = 0; i < count && !found; i++) {
        found = slots[i] == slot;
    }
    return found;
}

bool controller_replica_is_stale(const struct controller *controller, const Drover__ClusterState *record,
                                 const Drover__DiskRecord *disk, uint64_t host_id)
{
    const struct controller_host *host = controller_host_find(controller, host_id);
    const Drover__LeaseRequest *report = host != NULL ? host->report : NULL;
    enum replica_detach detach = REPLICA_DETACH_NONE;
    if (report != NULL && has_slot(report->detached_in_use_slots, report->n_detached_in_use_slots, disk->slot)) {
        detach = REPLICA_DETACH_IN_USE;
    } else if (report != NULL && has_slot(report->detached_unordered_slots, report->n_detached_unordered_slots, disk->slot)) {
        detach = REPLICA_DETACH_UNORDERED;
    }
    return replica_detach_outdates(record, disk, host_id, detach);
}

/* Of two VMMs of one VM, the one that a person means: that which has the guest, then the
 * newer. */
static bool tells_more(const Drover__VmStatus *a, const Drover__VmStatus *b)
{
    bool a_has = runs(a) || frozen(a);
    bool b_has = runs(b) || frozen(b);
    return a_has != b_has ? a_has : a->epoch > b->epoch;
}

const Drover__VmStatus *controller_observed(const struct controller *controller,
                                            uint64_t vm_id, uint64_t *ret_host_id,
                                            uint64_t *ret_at_ms)
{
    const Drover__VmStatus *best = NULL;
    for (unsigned h = 0; h < controller->host_count; h++) {
        const struct controller_host *host = &controller->hosts[h];
        for (size_t i = 0; host->report != NULL && i < host->report->n_vms; i++) {
            const Drover__VmStatus *status = host->report->vms[i];
            if (status->vm_id != vm_id || (best != NULL && !tells_more(status, best))) {
                continue;
            }
            best = status;
            const struct lease_host *lease =
                lease_grantor_host(&controller->grantor, host->host_id);
            *ret_host_id = host->host_id;
            *ret_at_ms = lease != NULL ? lease->heard_ms : 0;
        }
    }
    return best;
}

static const Drover__LeaseRequest *report_of(const struct controller *controller, uint64_t host_id)
{
    for (unsigned h = 0; h < controller->host_count; h++) {
        if (controller->hosts[h].host_id == host_id) {
            return controller->hosts[h].report;
        }
    }
    return NULL;
}

const Drover__DiskStatus *controller_disk_observed(const struct controller *controller,
                                                   uint64_t disk_id, uint64_t host_id)
{
    const Drover__LeaseRequest *report = report_of(controller, host_id);
    for (size_t i = 0; report != NULL && i < report->n_disks; i++) {
        if (report->disks[i]->disk_id == disk_id) {
            return report->disks[i];
        }
    }
    return NULL;
}

const Drover__PoolStatus *controller_pool_observed(const struct controller *controller,
                                                   uint64_t host_id)
{
    const Drover__LeaseRequest *report = report_of(controller, host_id);
    return report != NULL ? report->pool : NULL;
}
