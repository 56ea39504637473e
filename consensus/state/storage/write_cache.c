/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/write_cache.h"

#include <string.h>

#include "base/check.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_location.h"
#include "proto/disk/disk_cache.h"

static const struct {
    Drover__DiskCacheMode mode;
    const char *name;
} modes[] = {
    {WRITE_CACHE_MODE(AUTO), "auto"},
    {WRITE_CACHE_MODE(WRITETHROUGH), "writethrough"},
    {WRITE_CACHE_MODE(WRITEBACK), "writeback"},
};

const char *write_cache_mode_name(uint64_t mode)
{
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        if ((uint64_t)modes[i].mode == mode) {
            return modes[i].name;
        }
    }
    return NULL;
}

bool write_cache_mode_parse(const char *name, Drover__DiskCacheMode *ret_mode)
{
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        if (strcmp(modes[i].name, name) == 0) {
            *ret_mode = modes[i].mode;
            return true;
        }
    }
    return false;
}

Drover__DiskCacheMode write_cache_mode_of(const Drover__DiskRecord *disk)
{
    return disk->writeback ? WRITE_CACHE_MODE(WRITEBACK) : WRITE_CACHE_MODE(WRITETHROUGH);
}

static const Drover__VmRecord *vm_of(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    long at = record_vm_position(record, disk->vm_id);
    return at >= 0 ? record->vms[at] : NULL;
}

/* The VM whose guest can write to the disk; NULL: none. */
static const Drover__VmRecord *writer_of(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = vm_of(record, disk);
    for (size_t i = 0; vm != NULL && i < vm->spec->n_disks; i++) {
        if (vm->spec->disks[i]->disk_id == disk->disk_id && !vm->spec->disks[i]->readonly) {
            return vm;
        }
    }
    return NULL;
}

static bool is_slow(const Drover__HostRecord *host, uint64_t pool_id)
{
    const Drover__HostStorage *part = pool_on_host(host, pool_id);
    return part != NULL && part->sync_write_us > DISK_CACHE_SLOW_POOL_US;
}

static const Drover__HostRecord *slow_host(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk_host_count(disk); i++) {
        long at = record_host_position(record, disk_host_id(disk, i));
        if (at >= 0 && is_slow(record->hosts[at], disk->pool_id) && !disk_location_at(disk, i).removing) {
            return record->hosts[at];
        }
    }
    return NULL;
}

bool write_cache_is_possible(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = vm_of(record, disk);
    const Drover__VmSpec *next = vm != NULL && vm->next_start != NULL ? vm->next_start->spec : NULL;
    return !disk->container && (vm == NULL || vm->spec->vars_disk_id != disk->disk_id) &&
           (next == NULL || next->vars_disk_id != disk->disk_id);
}

static bool choose(const Drover__ClusterState *record, Drover__DiskCacheMode mode, bool slow)
{
    Drover__DiskCacheMode chosen = mode != WRITE_CACHE_MODE(AUTO) ? mode : record->disk_cache;
    return record->level >= WRITE_CACHE_LEVEL &&
           (chosen == WRITE_CACHE_MODE(AUTO) ? slow : chosen == WRITE_CACHE_MODE(WRITEBACK));
}

bool write_cache_choose(const Drover__ClusterState *record, const Drover__DiskRecord *disk, Drover__DiskCacheMode mode)
{
    return choose(record, mode, slow_host(record, disk) != NULL);
}

const Drover__HostRecord *write_cache_advice(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    bool helps = !disk->writeback && !disk->container && writer_of(record, disk) != NULL &&
                 write_cache_choose(record, disk, WRITE_CACHE_MODE(AUTO));
    return helps ? slow_host(record, disk) : NULL;
}

bool write_cache_is_wanted(const Drover__ClusterState *record, const Drover__DiskSpec *spec)
{
    const Drover__DiskRecord *disk = spec->disk_id != 0 && !spec->readonly ? disk_find(record, spec->disk_id) : NULL;
    return disk != NULL && disk->writeback;
}

uint64_t write_cache_memory_bytes(const Drover__ClusterState *record, const Drover__VmSpec *spec)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < spec->n_disks; i++) {
        const Drover__DiskSpec *disk = spec->disks[i];
        bytes += disk->cache[0] != '\0' || write_cache_is_wanted(record, disk) ? DISK_CACHE_MEMORY_BYTES : 0;
    }
    return bytes;
}

bool write_cache_may_be_dirty(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = disk->writeback ? writer_of(record, disk) : NULL;
    return vm != NULL && vm->owner_host_id != 0;
}

static void suppose_none(const Drover__VmSpec *spec, struct write_cache_supposed *supposed)
{
    CHECK(spec->n_disks <= LIMIT_VM_DISKS);
    supposed->spec = *spec;
    supposed->spec.disks = supposed->list;
    for (size_t i = 0; i < spec->n_disks; i++) {
        supposed->disks[i] = *spec->disks[i];
        supposed->list[i] = &supposed->disks[i];
    }
}

/* In the state, DiskSpec.cache is always empty. */
static void suppose(Drover__DiskSpec *disk)
{
    if (!disk->readonly) {
        disk->cache = (char *)(uintptr_t)write_cache_mode_name(WRITE_CACHE_MODE(WRITEBACK));
    }
}

void write_cache_suppose_set(const Drover__VmSpec *spec, uint64_t disk_id, struct write_cache_supposed *ret_supposed)
{
    suppose_none(spec, ret_supposed);
    for (size_t i = 0; i < spec->n_disks; i++) {
        if (spec->disks[i]->disk_id == disk_id) {
            suppose(&ret_supposed->disks[i]);
        }
    }
}

void write_cache_suppose_new(const Drover__ClusterState *record, const Drover__VmSpec *spec,
                             Drover__DiskCreate *const *orders, size_t count, struct write_cache_supposed *ret_supposed)
{
    suppose_none(spec, ret_supposed);
    for (size_t i = 0; i < count && !spec->container; i++) {
        const Drover__PoolRecord *pool = NULL;
        bool slow = false;
        (void)pool_resolve(record, orders[i]->pool, &pool, NULL); /* else the command is refused */
        for (size_t k = 0; pool != NULL && k < record->n_hosts; k++) {
            slow |= is_slow(record->hosts[k], pool->pool_id);
        }
        uint32_t position = orders[i]->vm_disk;
        if (position != 0 && position <= spec->n_disks && choose(record, orders[i]->cache, slow)) {
            suppose(&ret_supposed->disks[position - 1]);
        }
    }
}
