/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/standby/standby_start.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_pool.h"
#include "consensus/state/standby/standby_spec.h"
#include "consensus/state/storage/disk.h"

static int keep_card(Drover__NicSpec *nic, const Drover__VmSpec *here)
{
    for (size_t i = 0; i < here->n_nics; i++) {
        if (strcmp(here->nics[i]->mac, nic->mac) == 0) {
            nic->vlan = here->nics[i]->vlan;
            nic->cluster_ports = here->nics[i]->cluster_ports;
            int rv = record_set_string(&nic->network, here->nics[i]->network);
            return rv != 0 ? rv : record_set_string(&nic->bridge, here->nics[i]->bridge);
        }
    }
    return 0;
}

/* What did not go to the other site is as it was here. So is more at its `home`; at a second site the VM is only left from last time. */
static int keep_local(Drover__VmSpec *spec, const Drover__VmSpec *here, bool home)
{
    char **const to[] = {&spec->name, &spec->hosts,        &spec->not_hosts,  &spec->usb,
                         &spec->tags, &spec->cpu_affinity, &spec->host_paths, &spec->devices};
    const char *const from[] = {here->name, here->hosts,        here->not_hosts,  here->usb,
                                here->tags, here->cpu_affinity, here->host_paths, here->devices};
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < sizeof(to) / sizeof(to[0]); i++) {
        rv = record_set_string(to[i], from[i]);
    }
    spec->huge_pages = here->huge_pages;
    spec->prealloc = here->prealloc;
    spec->vsock_cid = here->vsock_cid;
    if (!home) {
        return rv;
    }
    spec->protected_ = here->protected_;
    spec->no_backup = here->no_backup;
    spec->no_balance = here->no_balance;
    spec->no_snapshots = here->no_snapshots;
    for (size_t i = 0; rv == 0 && i < spec->n_nics; i++) {
        rv = keep_card(spec->nics[i], here);
    }
    return rv;
}

/* Nothing of it reaches anybody, and nothing is kept of it. */
static void isolate(Drover__VmSpec *spec)
{
    while (spec->n_nics > 0) {
        record_free(spec->nics[--spec->n_nics]);
    }
    spec->ha = spec->protected_ = false;
    spec->no_backup = spec->no_snapshots = spec->no_standby = true;
    spec->start_order = spec->ha_priority = spec->ready_port = spec->vsock_cid = 0;
    record_clear_string(&spec->usb);
    record_clear_string(&spec->apart_from);
    record_clear_string(&spec->together_with);
}

/* The name of the disk here that the guest knows by that number, if no other disk has taken it; NULL: none. */
static const char *disk_here(const Drover__VmSpec *here, const Drover__VmSpec *spec, uint32_t number)
{
    const char *name = NULL;
    for (size_t i = 0; here != NULL && i < here->n_disks; i++) {
        name = here->disks[i]->disk_id != 0 && here->disks[i]->number == number ? here->disks[i]->disk : name;
    }
    for (size_t i = 0; name != NULL && i < spec->n_disks; i++) {
        name = strcmp(spec->disks[i]->disk, name) != 0 ? name : NULL;
    }
    return name;
}

/* A recovery point replaces a disk's data only within one pool. Any other disk is detached instead. */
static bool is_in_pool(const Drover__DiskRecord *disk, const Drover__PoolRecord *pool)
{
    return disk == NULL || (pool != NULL && disk->pool_id == pool->pool_id);
}

static int add_disks(const Drover__ClusterState *record, const struct standby_start_order *order,
                     const Drover__VmSpec *here, struct standby_start *start, size_t *ret_made)
{
    Drover__VmSpec *spec = start->spec;
    int rv = 0;
    record_clear_string(&spec->vars);
    for (size_t i = 0; i < spec->n_disks; i++) {
        record_clear_string(&spec->disks[i]->disk);
    }
    for (size_t i = 0; rv == 0 && i < order->version->n_disks; i++) {
        const Drover__BackupDisk *from = order->version->disks[i];
        Drover__DiskSpec *described = from->vm_disk != 0 ? spec->disks[from->vm_disk - 1] : NULL;
        const char *name = described != NULL ? disk_here(here, spec, described->number) : NULL;
        Drover__DiskCreate *disk = &start->disks[i];
        drover__disk_create__init(disk);
        (void)snprintf(start->uids[i], sizeof(start->uids[i]), "%.16s", order->random + 48 * i);
        (void)snprintf(start->secrets[i], sizeof(start->secrets[i]), "%.32s", order->random + 48 * i + 16);
        disk->uid = start->uids[i];
        disk->secret = start->secrets[i];
        disk->vm_disk = from->vm_disk;
        disk->version_place = from->place;
        disk->size_bytes = from->size_bytes;
        const Drover__PoolRecord *pool = standby_pool_of(record, order->version, from);
        disk->pool = pool != NULL && pool->pool_id != POOL_BUILTIN_ID ? pool->name : disk->pool;
        uint64_t vars_id = described == NULL && here != NULL ? here->vars_disk_id : 0;
        if ((name != NULL || vars_id != 0) &&
            is_in_pool(name != NULL ? disk_find_name(record, name) : disk_find(record, vars_id), pool)) {
            start->renewed[start->start.n_renewed++] = disk;
            rv = name != NULL ? record_set_string(&described->disk, name) : 0;
        } else {
            start->made[(*ret_made)++] = disk;
        }
    }
    return rv;
}

static bool is_taken(const Drover__ClusterState *record, const char *name, const Drover__VmRecord *but)
{
    for (size_t i = 0; i < record->n_vms; i++) {
        if (record->vms[i] != but && strcmp(record->vms[i]->spec->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* `vm`: the one here that it becomes; NULL: a new one. */
static const char *choose_name(const Drover__ClusterState *record, const struct standby_start_order *order,
                               const Drover__VmRecord *vm, bool home)
{
    const char *theirs = order->standby->name;
    return order->name[0] != '\0'                                 ? order->name
           : vm != NULL && (home || is_taken(record, theirs, vm)) ? vm->spec->name
                                                                  : theirs;
}

int standby_start_make(const Drover__ClusterState *record, const struct standby_start_order *order,
                       struct standby_start *ret_start, struct error *err)
{
    const Drover__Standby *standby = order->standby;
    const Drover__StandbyMachine *machine = standby_version_machine(standby, order->version);
    const Drover__VmRecord *vm = order->why != STANDBY_WHY(TRY) ? standby_vm(record, standby) : NULL;
    size_t made = 0;
    *ret_start = (struct standby_start){.command = DROVER__COMMAND__INIT,
                                        .create = DROVER__VM_CREATE__INIT,
                                        .update = DROVER__VM_UPDATE__INIT,
                                        .start = DROVER__STANDBY_START__INIT};
    const Drover__Site *site = standby_site(record, standby->site_id);
    const char *name = choose_name(record, order, vm, !site->dials);
    if (is_taken(record, name, vm)) {
        return error_refuse_field(err, DROVER_EEXISTS, "vm_exists", "name",
                                  "another VM '%s{vm}' exists at this site: choose a different name with --as", name);
    }
    int rv = standby_spec_describe(record, site, machine, &ret_start->spec, err);
    if (rv != 0) {
        return rv;
    }
    Drover__VmSpec *spec = ret_start->spec;
    spec->machine = spec->machine != 0 ? spec->machine : machine->machine;
    if (vm != NULL && vm->spec->machine == 0 && vm->machine == spec->machine) {
        spec->machine = 0; /* it has that one anyway */
    }
    if (order->why == STANDBY_WHY(TRY)) {
        isolate(spec);
    }
    rv = vm != NULL ? keep_local(spec, vm->spec, !site->dials) : record_set_string(&spec->name, name);
    rv = rv != 0 ? rv : add_disks(record, order, vm != NULL ? vm->spec : NULL, ret_start, &made);
    ret_start->start.site_id = standby->site_id;
    ret_start->start.key = standby->key;
    ret_start->start.uid = order->version->uid;
    ret_start->start.why = order->why;
    ret_start->start.renewed = ret_start->renewed;
    if (vm != NULL) {
        ret_start->start.name = (char *)(uintptr_t)name; /* only packed from */
        ret_start->update.vm_id = vm->vm_id;
        ret_start->update.spec = spec;
        ret_start->update.new_disks = ret_start->made;
        ret_start->update.n_new_disks = made;
        ret_start->update.start = order->runs;
        ret_start->update.standby = &ret_start->start;
        ret_start->command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
        ret_start->command.vm_update = &ret_start->update;
    } else {
        ret_start->create.spec = spec;
        ret_start->create.new_disks = ret_start->made;
        ret_start->create.n_new_disks = made;
        ret_start->create.wanted =
            order->runs ? DROVER__VM_WANTED__VM_WANTED_RUNNING : DROVER__VM_WANTED__VM_WANTED_STOPPED;
        ret_start->create.standby = &ret_start->start;
        ret_start->command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
        ret_start->command.vm_create = &ret_start->create;
    }
    return rv != 0 ? error_set(err, -ENOMEM, "out of memory") : 0;
}

void standby_start_done(struct standby_start *start)
{
    record_free(start->spec);
    start->spec = NULL;
}
