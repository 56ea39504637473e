/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/ha.h"

#include <stdio.h>
#include <string.h>

#include "consensus/placement/placement.h"
#include "consensus/placement/placement_loss.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/vm/late_writes.h"

#define LOCAL_IDENTITY "host:" /* FoundDisk in proto/cluster/vm.proto */
#define WORK_MAX 500000u /* VMs that are placed to play losses through, about: some 50 ms */

/* Why a majority could not go on, or does not; NULL: it would. */
static const char *majority(const struct ha_votes *votes)
{
    if (votes->voters == 1) {
        return "the cluster has only one host: add two more, or one host and a witness";
    }
    if (votes->voters == 2) {
        return "two hosts lose quorum when one fails: add a third host or a witness";
    }
    if (!votes->leads) {
        return "the cluster currently has no leader";
    }
    if (votes->voters_up <= votes->voters / 2 + 1 && votes->voters_up < votes->voters) {
        return "one more host failure would lose quorum: bring the offline hosts back";
    }
    return NULL;
}

static const char *host_name(const struct cluster_state *state, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(state, host_id);
    return host != NULL ? host->name : "?";
}

/* "VM 'db' has no place if n1 and n2 are lost" */
static void tell_loss(const struct cluster_state *state, const struct placement_loss *loss,
                      char ret_why[HA_WHY_SIZE])
{
    const Drover__VmRecord *vm = cluster_state_vm(state, loss->vm_id);
    char hosts[100] = "";
    unsigned count = 0;
    ret_why[0] = '\0';
    if (vm == NULL) {
        return;
    }
    for (unsigned i = 0; i < PLACEMENT_LOSS_MAX && loss->lost_host_ids[i] != 0; i++) {
        size_t used = strlen(hosts);
        (void)snprintf(hosts + used, sizeof(hosts) - used, "%s%.63s", i == 0 ? "" : " and ",
                       host_name(state, loss->lost_host_ids[i]));
        count++;
    }
    (void)snprintf(ret_why, HA_WHY_SIZE, "no host could restart VM '%s' if %s %s lost", vm->spec->name, hosts,
                   count == 1 ? "is" : "are");
}

/* How many hosts are lost at once, at most: each one more multiplies the work. */
static unsigned losses_to_play(const Drover__ClusterState *view, unsigned most)
{
    uint64_t work = view->n_vms;
    unsigned count = 0;
    while (count < most && (work = work * (view->n_hosts - count) / (count + 1)) <= WORK_MAX) {
        count++;
    }
    return count > 0 || most == 0 ? count : 1;
}

/* A host whose death nobody could prove; NULL: none. */
static const Drover__HostRecord *unprovable(const Drover__ClusterState *view)
{
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        if (!host->witness && host->state == DROVER__HOST_STATE__HOST_STATE_UP && !placement_loss_provable(host)) {
            return host;
        }
    }
    return NULL;
}

/* Placement counts a copy as long as it is current, also on a device that has died. False: no VM with HA has such a one. */
static bool tell_unsound(const struct cluster_state *state, char ret_why[HA_WHY_SIZE])
{
    const Drover__ClusterState *record = cluster_state_view(state);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__HostRecord *host = disk_unsound_host(record, record->disks[i]);
        const Drover__VmRecord *vm = host != NULL ? cluster_state_vm(state, record->disks[i]->vm_id) : NULL;
        if (vm != NULL && vm->spec->ha && vm->owner_host_id != 0) {
            (void)snprintf(ret_why, HA_WHY_SIZE,
                           "VM '%.63s' lacks a replica of its disks: the storage of host %.63s has failed",
                           vm->spec->name, host->name);
            return true;
        }
    }
    return false;
}

/* Placement does not know where files are. False: no VM with HA has such a one. */
static bool tell_local(const Drover__ClusterState *record, char ret_why[HA_WHY_SIZE])
{
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        if (vm->spec->ha && ha_local_disk(vm) != NULL) {
            (void)snprintf(ret_why, HA_WHY_SIZE, "a disk of VM '%.63s' is a local file on its host", vm->spec->name);
            return true;
        }
    }
    return false;
}

/* False: no VM with HA needs a fence agent that its host lacks. */
static bool tell_late_writes(const struct cluster_state *state, char ret_why[HA_WHY_SIZE])
{
    const Drover__ClusterState *record = cluster_state_view(state);
    for (size_t i = 0; i < record->n_vms; i++) {
        if (late_writes_block_failover(record, record->vms[i])) {
            (void)snprintf(ret_why, HA_WHY_SIZE, "the storage of VM '%.63s' requires a fence agent for host %.63s",
                           record->vms[i]->spec->name, host_name(state, record->vms[i]->owner_host_id));
            return true;
        }
    }
    return false;
}

static bool survives_any_loss(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t owner_id)
{
    bool survives = disk_survives_loss(record, disk, owner_id);
    for (size_t i = 0; survives && i < disk_host_count(disk); i++) {
        survives = disk_host_id(disk, i) == owner_id || disk_survives_loss(record, disk, disk_host_id(disk, i));
    }
    return survives;
}

const Drover__DiskRecord *ha_single_disk(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    for (size_t i = 0; i <= vm->spec->n_disks; i++) {
        uint64_t disk_id = i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(record, disk_id) : NULL;
        if (disk != NULL && !survives_any_loss(record, disk, vm->owner_host_id)) {
            return disk;
        }
    }
    return NULL;
}

const Drover__FoundDisk *ha_local_disk(const Drover__VmRecord *vm)
{
    for (size_t i = 0; vm->owner_host_id != 0 && i < vm->n_disks; i++) {
        if (vm->disks[i]->writable && strncmp(vm->disks[i]->identity, LOCAL_IDENTITY, strlen(LOCAL_IDENTITY)) == 0) {
            return vm->disks[i];
        }
    }
    return NULL;
}

void ha_judge(const struct cluster_state *state, const struct placement_view *view, const struct ha_votes *votes,
              struct ha_verdict *ret_verdict)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const char *no_majority = majority(votes);
    const Drover__HostRecord *host = unprovable(record);
    struct placement_loss loss = {0};
    unsigned spare = votes->voters_up - (votes->voters / 2 + 1); /* counts if there is a majority */
    *ret_verdict = (struct ha_verdict){.why_kind = ""};
    if (no_majority != NULL) {
        ret_verdict->why_kind = "quorum";
        (void)snprintf(ret_verdict->why, HA_WHY_SIZE, "%s", no_majority);
        return;
    }
    bool late = tell_late_writes(state, ret_verdict->limit);
    if (!late && !tell_unsound(state, ret_verdict->limit) && !tell_local(record, ret_verdict->limit) &&
        placement_loss(state, view, losses_to_play(record, spare), &loss) == 0) {
        tell_loss(state, &loss, ret_verdict->limit);
    }
    ret_verdict->losses = loss.count;
    if (host != NULL) {
        ret_verdict->why_kind = "fencing";
        (void)snprintf(ret_verdict->why, HA_WHY_SIZE, "host %s: " HA_UNPROVABLE, host->name);
    } else if (loss.count == 0) {
        ret_verdict->why_kind = late ? "fencing" : ret_verdict->limit[0] != '\0' ? "placement" : "";
        (void)snprintf(ret_verdict->why, HA_WHY_SIZE, "%s", ret_verdict->limit);
    }
}
