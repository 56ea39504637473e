/* SPDX-License-Identifier: Apache-2.0 */
/* A model of the VMM, or of the container runtime, which obeys the same orders. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "consensus/state/pool/pool_move.h"
#include "node-agent/decide/host/host_core.h"
#include "tests/sim/pairs/pairs.h"

#define RUN(name)       DROVER__VM_RUN_STATE__VM_RUN_##name
#define MIGRATION(name) DROVER__VM_MIGRATION_STATE__VM_MIGRATION_##name
#define ORDER(name)     DROVER__CONTROL_REQUEST__ORDER_##name

static struct pairs_vmm *find(struct pairs_host *host, uint64_t vm_id, uint64_t epoch)
{
    for (struct pairs_vmm *vmm = host->vmms; vmm < host->vmms + PAIRS_VMMS; vmm++) {
        if (vmm->vm_id == vm_id && vmm->epoch == epoch) {
            return vmm;
        }
    }
    return NULL;
}

static bool has_guest(const struct pairs_vmm *vmm)
{
    return vmm->state == RUN(RUNNING) || vmm->state == RUN(PAUSED) || vmm->state == RUN(FROZEN);
}

bool pairs_vmm_has_disk(const struct pairs_vmm *vmm, uint64_t disk_id)
{
    bool found = false;
    for (unsigned i = 0; i < vmm->place_count; i++) {
        found |= vmm->disk_ids[i] == disk_id;
    }
    return found;
}

const struct pairs_vmm *pairs_vmm_of_web(const struct pairs *sim, uint64_t *ret_host_id)
{
    const struct pairs_vmm *found = NULL;
    uint64_t host_id = 0;
    for (unsigned i = PAIRS_VMMS; i < (PAIRS_HOSTS + 1) * PAIRS_VMMS; i++) {
        const struct pairs_vmm *vmm = &sim->hosts[i / PAIRS_VMMS].vmms[i % PAIRS_VMMS];
        if (vmm->vm_id == PAIRS_WEB && (vmm->state == RUN(RUNNING) || vmm->state == RUN(PAUSED))) {
            CHECK(found == NULL); /* else there is a split brain */
            found = vmm;
            host_id = i / PAIRS_VMMS;
        }
    }
    if (ret_host_id != NULL) {
        *ret_host_id = host_id;
    }
    return found;
}

static void add_disk(struct pairs_vmm *vmm, const Drover__DiskSpec *disk)
{
    if (!pairs_vmm_has_disk(vmm, disk->disk_id)) {
        CHECK(vmm->place_count < PAIRS_PLACES);
        (void)snprintf(vmm->places[vmm->place_count], PCI_PLACE_TEXT_SIZE, "%.7s", disk->place);
        (void)snprintf(vmm->paths[vmm->place_count], DISK_DEVICE_SIZE, "%s", disk->path);
        vmm->cached[vmm->place_count] = false;
        vmm->disk_ids[vmm->place_count++] = disk->disk_id;
    }
}

static void remove_device(struct pairs_vmm *vmm, const char *place)
{
    for (unsigned i = 0; i < vmm->place_count; i++) {
        if (strcmp(vmm->places[i], place) == 0) {
            vmm->disk_ids[i] = vmm->disk_ids[--vmm->place_count];
            memmove(vmm->places[i], vmm->places[vmm->place_count], PCI_PLACE_TEXT_SIZE);
            memmove(vmm->paths[i], vmm->paths[vmm->place_count], DISK_DEVICE_SIZE);
            vmm->cached[i] = vmm->cached[vmm->place_count];
        }
    }
}

bool pairs_vmm_writes_through(const struct pairs *sim, uint64_t disk_id)
{
    bool found = false;
    for (unsigned id = 1; id <= PAIRS_HOSTS; id++) {
        for (const struct pairs_vmm *vmm = sim->hosts[id].vmms; vmm < sim->hosts[id].vmms + PAIRS_VMMS; vmm++) {
            for (unsigned i = 0; has_guest(vmm) && i < vmm->place_count; i++) {
                found |= vmm->disk_ids[i] == disk_id && !vmm->cached[i];
            }
        }
    }
    return found;
}

static void set_caches(struct pairs_vmm *vmm, const Drover__ControlCache *order)
{
    for (unsigned i = 0; i < vmm->place_count; i++) {
        vmm->cached[i] = false;
        for (size_t k = 0; k < order->n_paths; k++) {
            vmm->cached[i] |= strcmp(order->paths[k], vmm->paths[i]) == 0;
        }
    }
}

void pairs_vmm_start(void *owner, const Drover__VmRecord *vm, uint64_t epoch, bool incoming)
{
    struct pairs_vmm *vmm = find(owner, 0, 0);
    CHECK(vmm != NULL);
    *vmm = (struct pairs_vmm){.vm_id = vm->vm_id,
                              .epoch = epoch,
                              .cpus = vm->spec->cpus,
                              .has_run = incoming,
                              .state = incoming ? RUN(INCOMING) : RUN(FROZEN)};
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        if (!vm->spec->disks[i]->leaves) {
            add_disk(vmm, vm->spec->disks[i]);
        }
    }
}

void pairs_vmm_order(void *owner, uint64_t vm_id, uint64_t epoch, const Drover__ControlRequest *request)
{
    struct pairs_host *host = owner;
    struct pairs_vmm *vmm = find(host, vm_id, epoch);
    if (vmm == NULL) {
        return;
    }
    switch (request->order_case) {
    case ORDER(LEASE):
        vmm->deadline_ns = request->lease->deadline_ns;
        break;
    case ORDER(PAUSE):
    case ORDER(RESUME):
        vmm->paused = request->order_case == ORDER(PAUSE);
        break;
    case ORDER(POWER_BUTTON):
        vmm->shuts_down = true;
        break;
    case ORDER(CACHE):
        set_caches(vmm, request->cache);
        break;
    case ORDER(ADD_DISK):
        add_disk(vmm, request->add_disk->disk);
        break;
    case ORDER(REMOVE_DEVICE):
        if (host->sim->now_ms >= host->sim->held_until_ms) {
            remove_device(vmm, request->remove_device->place);
        }
        break;
    case ORDER(MIGRATE):
        vmm->next_epoch = request->migrate->next_epoch;
        vmm->migration = MIGRATION(PRECOPY);
        break;
    case ORDER(MIGRATE_CANCEL):
        vmm->migration = has_guest(vmm) && vmm->migration == MIGRATION(PRECOPY) ? MIGRATION(CANCELLED) : vmm->migration;
        break;
    case ORDER(RECLAIM):
        vmm->state = RUN(FROZEN);
        vmm->migration = MIGRATION(FAILED);
        break;
    case ORDER(QUIT):
        vmm->quits |= !request->quit->unless_arrived || !has_guest(vmm);
        break;
    default:
        break;
    }
}

bool pairs_vmm_move(struct pairs_host *host, const Drover__TaskRecord *task)
{
    struct pairs_vmm *vmm = find(host, task->vm_id, task->pool_move->epoch);
    const Drover__PoolMoveItem *item = pool_move_item(task);
    if (vmm == NULL) {
        return task->pool_move->epoch == 0;
    }
    for (unsigned i = 0; task->pool_move->phase == POOL_MOVE_PHASE(SWITCH) && i < vmm->place_count; i++) {
        if (vmm->disk_ids[i] == item->source_id) {
            CHECK(vmm->sealed_disk_id == item->source_id); /* else writes are lost */
            vmm->disk_ids[i] = item->target_id;
            (void)snprintf(vmm->paths[i], DISK_DEVICE_SIZE, DISK_DEVICE_PREFIX "%.16s",
                           disk_world_disk(&host->sim->world, item->target_id)->uid);
        }
    }
    vmm->sealed_disk_id = task->pool_move->phase == POOL_MOVE_PHASE(CUTOVER) ? item->source_id : 0;
    return true;
}

static void migrate(struct pairs *sim, struct pairs_vmm *vmm)
{
    struct pairs_vmm *target = NULL;
    for (unsigned id = 1; id <= PAIRS_HOSTS && target == NULL; id++) {
        target = find(&sim->hosts[id], vmm->vm_id, vmm->next_epoch);
    }
    if (target == NULL || target->quits) {
        vmm->migration = MIGRATION(FAILED);
    } else if (target->migration == MIGRATION(PRECOPY) && pairs_works(sim)) {
        target->migration = vmm->migration = MIGRATION(DONE);
        target->state = vmm->state;
        target->paused = vmm->paused;
        target->shuts_down = vmm->shuts_down;
        vmm->state = RUN(HANDED_OVER);
    } else {
        target->migration = MIGRATION(PRECOPY);
    }
}

static void report(struct pairs_host *host, struct pairs_vmm *vmm)
{
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    Drover__VmMigrationStatus migration = DROVER__VM_MIGRATION_STATUS__INIT;
    Drover__LateWrites none = DROVER__LATE_WRITES__INIT;
    char uri[] = "tcp:10.0.0.1:49152", *places[PAIRS_PLACES], *cached[PAIRS_PLACES];
    for (unsigned i = 0; i < vmm->place_count; i++) {
        places[i] = vmm->places[i];
        if (vmm->cached[i]) {
            cached[status.n_cached_disks++] = vmm->paths[i];
        }
    }
    migration.state = vmm->migration;
    migration.next_epoch = vmm->next_epoch;
    status.vm_id = vmm->vm_id;
    status.epoch = vmm->epoch;
    status.run_state = vmm->state;
    status.lease_deadline_ns = vmm->deadline_ns;
    status.paused_wanted = vmm->paused;
    status.dirty_bytes_per_second = 1;
    status.late_writes = &none;
    status.knows_places = true;
    status.has_write_caches = true;
    status.cached_disks = cached;
    status.places = places;
    status.n_places = vmm->place_count;
    status.incoming_uri = vmm->state == RUN(INCOMING) ? uri : status.incoming_uri;
    status.migration = vmm->migration != MIGRATION(NONE) ? &migration : NULL;
    host_core_vmm_status(host->core, &status, host->sim->now_ms);
}

void pairs_vmm_turn(struct pairs_host *host)
{
    struct pairs *sim = host->sim;
    for (struct pairs_vmm *vmm = host->vmms; vmm < host->vmms + PAIRS_VMMS; vmm++) {
        if (vmm->quits || (vmm->shuts_down && vmm->state == RUN(RUNNING) && pairs_works(sim))) {
            host_core_vmm_gone(host->core, vmm->vm_id, vmm->epoch, "it has ended", !vmm->quits, sim->now_ms);
            *vmm = (struct pairs_vmm){0};
        }
        if (has_guest(vmm)) {
            vmm->state = sim->now_ms * NS_PER_MS >= vmm->deadline_ns ? RUN(FROZEN)
                         : vmm->paused                               ? RUN(PAUSED)
                                                                     : RUN(RUNNING);
            sim->boots += vmm->vm_id == PAIRS_WEB && !vmm->has_run && vmm->state != RUN(FROZEN);
            vmm->has_run |= vmm->state != RUN(FROZEN);
        }
        if (has_guest(vmm) && vmm->migration == MIGRATION(PRECOPY)) {
            migrate(sim, vmm);
        }
        if (vmm->vm_id != 0) {
            report(host, vmm);
        }
    }
}
