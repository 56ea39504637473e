/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Disks and network cards that a VM's description has got while the VM runs: its guest gets them at once where that can be, else with
 * its next migration. Those that the description has lost, the guest loses.
 *
 * A replicated disk is attached only after its record names this VM (given_epoch).
 */
#include <string.h>

#include "base/limits.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/vm/device_checks.h"
#include "node-agent/decide/host/host_core_private.h"
#include "proto/pci_place.h"

#define ASK_AGAIN_MS 15000u

/* One of a description's; no member: none. */
struct awaited {
    Drover__DiskSpec *disk;
    Drover__NicSpec *nic;
};

static bool has_device(const Drover__VmStatus *status, const char *place)
{
    for (size_t i = 0; i < status->n_places; i++) {
        if (strcmp(status->places[i], place) == 0) {
            return true;
        }
    }
    return false;
}

/* One that the guest does not have, as far as the record knows. They take turns: some may be impossible. */
static struct awaited find_awaited(const Drover__VmRecord *record, uint64_t turn)
{
    struct awaited awaited[LIMIT_VM_DISKS + LIMIT_VM_NICS];
    size_t count = 0;
    for (size_t i = 0; i < record->spec->n_disks && i < LIMIT_VM_DISKS; i++) {
        Drover__DiskSpec *disk = record->spec->disks[i];
        if (vm_affinity_is_awaited(record, disk->since_epoch) && !disk->leaves) {
            awaited[count++] = (struct awaited){.disk = disk};
        }
    }
    for (size_t i = 0; i < record->spec->n_nics && i < LIMIT_VM_NICS; i++) {
        Drover__NicSpec *nic = record->spec->nics[i];
        if (vm_affinity_is_awaited(record, nic->since_epoch) && !nic->leaves) {
            awaited[count++] = (struct awaited){.nic = nic};
        }
    }
    return count == 0 ? (struct awaited){.disk = NULL} : awaited[turn % count];
}

/* A disk of the cluster's is written only where the record says that it is: elsewhere nobody would know which copy counts. */
static bool may_give(const struct host_core *core, const struct host_vmm *vmm, const Drover__VmRecord *record,
                     const Drover__DiskSpec *spec)
{
    const Drover__DiskRecord *disk =
        spec->disk_id != 0 && core->state != NULL ? disk_find(cluster_state_view(core->state), spec->disk_id) : NULL;
    if (disk != NULL && disk->lost != NULL && !vmm->status->fails_lost_sectors) {
        return false; /* an older VMM would pass the markers to its guest */
    }
    return (spec->disk_id == 0 || (disk != NULL && disk->given_epoch == record->epoch)) && host_disks_open(core, record);
}

/* Guests name their devices in the order of arrival, so only one that is stuck is overtaken. No member: all are stuck. */
static struct awaited find_next(const struct host_core *core, const struct host_vmm *vmm,
                                const Drover__VmRecord *record)
{
    for (size_t i = 0; i < record->spec->n_nics; i++) {
        Drover__NicSpec *nic = record->spec->nics[i];
        if (vm_affinity_is_awaited(record, nic->since_epoch) && !nic->leaves &&
            device_checks_problem(record, nic->mac) == NULL) {
            return (struct awaited){.nic = nic};
        }
    }
    for (size_t i = 0; i < record->spec->n_disks; i++) {
        Drover__DiskSpec *spec = record->spec->disks[i];
        if (!vm_affinity_is_awaited(record, spec->since_epoch) || spec->leaves ||
            device_checks_problem(record, spec->path) != NULL) {
            continue;
        }
        const Drover__DiskRecord *disk =
            core->state != NULL ? disk_find(cluster_state_view(core->state), spec->disk_id) : NULL;
        if (disk == NULL || disk_is_being_created(disk) || (disk_is_unfilled(disk) && disk->fault[0] == '\0') ||
            may_give(core, vmm, record, spec)) {
            return (struct awaited){.disk = spec};
        }
    }
    return (struct awaited){.disk = NULL};
}

/* The place of one that is to go; NULL: none. */
static char *find_leaving(const Drover__VmRecord *record)
{
    for (size_t i = 0; i < record->spec->n_disks; i++) {
        if (record->spec->disks[i]->leaves) {
            return record->spec->disks[i]->place;
        }
    }
    for (size_t i = 0; i < record->spec->n_nics; i++) {
        if (record->spec->nics[i]->leaves) {
            return record->spec->nics[i]->place;
        }
    }
    return NULL;
}

static bool is_described(const Drover__VmSpec *spec, const char *place)
{
    bool found = false;
    for (size_t i = 0; i < spec->n_disks; i++) {
        found = found || strcmp(spec->disks[i]->place, place) == 0;
    }
    for (size_t i = 0; i < spec->n_nics; i++) {
        found = found || strcmp(spec->nics[i]->place, place) == 0;
    }
    return found;
}

static uint32_t slot_bit(const char *place)
{
    unsigned slot = 0;
    return pci_place_parse(place, strlen(place), &slot) ? UINT32_C(1) << slot : 0;
}

/* One that came just when its description had lost it again; NULL: none. */
static char *find_unwanted(const struct host_vmm *vmm, const Drover__VmRecord *record)
{
    for (size_t i = 0; i < vmm->status->n_places; i++) {
        char *place = vmm->status->places[i];
        if ((vmm->added_slots & slot_bit(place)) != 0 && !is_described(record->spec, place)) {
            return place;
        }
    }
    return NULL;
}

/* The VMM asks its guest, which may take its time, or forget. */
static void take_away(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, char *place, uint64_t now_ms)
{
    Drover__ControlRemoveDevice remove = DROVER__CONTROL_REMOVE_DEVICE__INIT;
    uint64_t last_ms = vmm->ordered_ms[HOST_ORDER_REMOVE_DEVICE];
    if ((vmm->asked_slots & slot_bit(place)) != 0 && now_ms < last_ms + ASK_AGAIN_MS) {
        host_wake_at(core, last_ms + ASK_AGAIN_MS);
        return;
    }
    remove.place = place;
    HOST_ORDER(core, vm, vmm, remove_device, REMOVE_DEVICE, &remove, now_ms);
    if (vmm->ordered_ms[HOST_ORDER_REMOVE_DEVICE] != last_ms) {
        vmm->asked_slots |= slot_bit(place);
    }
}

/* An older VMM does not tell what it has: then they go with the next migration. */
static void let_go(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, char *place, uint64_t now_ms)
{
    if (!vmm->status->knows_places) {
        return;
    }
    if (has_device(vmm->status, place)) {
        take_away(core, vm, vmm, place, now_ms);
    } else {
        Drover__VmDeviceLeft left = DROVER__VM_DEVICE_LEFT__INIT;
        left.epoch = vmm->epoch;
        left.place = place;
        vmm->asked_slots &= ~slot_bit(place);
        HOST_STATE(core, vm, vm_device_left, VM_DEVICE_LEFT, &left, now_ms);
    }
}

static void give(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm, const Drover__VmRecord *record,
                 const struct awaited *device, uint64_t now_ms)
{
    char *place = device->disk != NULL ? device->disk->place : device->nic->place;
    if (has_device(vmm->status, place)) {
        Drover__VmDeviceCame came = DROVER__VM_DEVICE_CAME__INIT;
        came.epoch = record->epoch;
        came.place = place;
        HOST_STATE(core, vm, vm_device_came, VM_DEVICE_CAME, &came, now_ms);
    } else if (device->nic != NULL) {
        Drover__ControlAddNic add = DROVER__CONTROL_ADD_NIC__INIT;
        add.place = place;
        vmm->added_slots |= slot_bit(place);
        HOST_ORDER(core, vm, vmm, add_nic, ADD_NIC, &add, now_ms);
    } else if (may_give(core, vmm, record, device->disk)) {
        Drover__ControlAddDisk add = DROVER__CONTROL_ADD_DISK__INIT;
        add.disk = device->disk;
        vmm->added_slots |= slot_bit(place);
        HOST_ORDER(core, vm, vmm, add_disk, ADD_DISK, &add, now_ms);
    }
}

void host_devices_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                            const Drover__VmRecord *record, uint64_t now_ms)
{
    if (record->started_epoch != record->epoch || record->migration != NULL) {
        return;
    }
    bool runs = host_vmm_state(vmm) == DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    bool checks = core->level >= DEVICE_CHECKS_LEVEL;
    /* For such a disk, the agent answers the order with a check, which a paused guest does not hinder. */
    struct awaited device = {.disk = checks ? device_checks_due(record) : NULL};
    if (!runs) {
        if (device.disk != NULL && host_vmm_state(vmm) == DROVER__VM_RUN_STATE__VM_RUN_PAUSED) {
            give(core, vm, vmm, record, &device, now_ms);
        }
        return;
    }
    device = checks && device.disk == NULL ? find_next(core, vmm, record) : device;
    if (device.disk == NULL && device.nic == NULL) {
        device = find_awaited(record, now_ms / core->timing.retry_ms);
    }
    char *unwanted = find_unwanted(vmm, record);
    char *leaving = find_leaving(record);
    if (unwanted != NULL) {
        take_away(core, vm, vmm, unwanted, now_ms);
    } else if (leaving != NULL) {
        let_go(core, vm, vmm, leaving, now_ms);
    }
    if (device.disk != NULL || device.nic != NULL) {
        give(core, vm, vmm, record, &device, now_ms);
    }
}
