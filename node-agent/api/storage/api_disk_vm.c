/* SPDX-License-Identifier: Apache-2.0 */
/* Disks of the cluster's in the description of a VM: named, or asked for by a size. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/spec/vm_firmware.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/write_cache.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/json/json_cache.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/storage/api_disk.h"

/* OVMF's store has 528 KiB. */
#define VARS_BYTES (UINT64_C(4) << 20)
/* Unlike a disk image, an archive does not imply a size. */
#define CONTAINER_DISK_BYTES (UINT64_C(4) << 30)

static int set_device(char **field, const char *uid)
{
    char path[sizeof(DISK_DEVICE_PREFIX) + 32];
    (void)snprintf(path, sizeof(path), DISK_DEVICE_PREFIX "%.16s", uid);
    return record_set_string(field, path);
}

/* By the device that an earlier answer has told. */
static const Drover__DiskRecord *find_device(const Drover__ClusterState *view, const char *path)
{
    size_t size = strlen(DISK_DEVICE_PREFIX);
    for (size_t i = 0; strncmp(path, DISK_DEVICE_PREFIX, size) == 0 && i < view->n_disks; i++) {
        if (strcmp(view->disks[i]->uid, path + size) == 0) {
            return view->disks[i];
        }
    }
    return NULL;
}

/* The number of disks among the first `count` entries: CD-ROM drives are not counted. */
static size_t count_disks(const Drover__VmSpec *spec, size_t count)
{
    size_t disks = 0;
    for (size_t i = 0; i < count; i++) {
        disks += !spec->disks[i]->cdrom;
    }
    return disks;
}

/* The position that the entry had before. If only CD-ROM drives have come or gone, they do not shift it. */
static size_t place_before(const Drover__VmSpec *is, const Drover__VmSpec *spec, size_t index)
{
    bool same_disks = count_disks(is, is->n_disks) == count_disks(spec, spec->n_disks);
    for (size_t i = 0; same_disks && i < is->n_disks; i++) {
        if (!is->disks[i]->cdrom && count_disks(is, i) == count_disks(spec, index)) {
            return i;
        }
    }
    return index;
}

/* The disk of this place that the VM has got by an earlier description. */
static const Drover__DiskRecord *had_before(const Drover__ClusterState *view, const Drover__VmRecord *vm,
                                            const Drover__VmSpec *spec, size_t index)
{
    size_t at = vm != NULL ? place_before(vm->spec, spec, index) : 0;
    bool there = vm != NULL && at < vm->spec->n_disks && vm->spec->disks[at]->disk_id != 0;
    return there ? disk_find(view, vm->spec->disks[at]->disk_id) : NULL;
}

static int take_existing(const Drover__DiskRecord *record, Drover__DiskSpec *disk, struct error *err)
{
    char is[JSON_SIZE_TEXT_SIZE], wanted[JSON_SIZE_TEXT_SIZE];
    json_size_text(record->size_bytes, is);
    json_size_text(disk->size, wanted);
    if (disk->size != 0 && disk->size != record->size_bytes) {
        return error_refuse_field(err, DROVER_EBADINPUT, "disk_size_differs", "disks[].size",
                                  disk->size > record->size_bytes
                                      ? "disk '%s{disk}' has %s, not %s: enlarge it with 'drover disk resize %s %s'"
                                      : "disk '%s' has %s and cannot shrink to %s",
                                  record->name, is, wanted, record->name, wanted);
    }
    disk->size = 0;
    disk->copies = 0;
    int rv = record_set_string(&disk->disk, record->name);
    rv = rv != 0 ? rv : record_set_string(&disk->image, "");
    return rv != 0 ? rv : set_device(&disk->path, record->uid);
}

static int add_new(struct api_new_disks *new_disks, uint32_t vm_disk, uint64_t size_bytes,
                   uint32_t copies, char **path)
{
    size_t at = new_disks->count;
    Drover__DiskCreate *order = &new_disks->orders[at];
    int rv = api_disk_order(order, &new_disks->names[at]);
    order->vm_disk = vm_disk;
    order->size_bytes = size_bytes;
    order->copies = copies;
    new_disks->list[new_disks->count++] = order;
    return rv != 0 ? rv : set_device(path, order->uid);
}

/* The mode belongs to the disk, so it leaves the specification here. `record` is NULL for a new disk or a path. */
static int take_cache(const Drover__DiskRecord *record, Drover__DiskSpec *disk, Drover__DiskCacheMode *ret_mode,
                      struct error *err)
{
    int rv = json_cache_read_mode(disk->cache[0] != '\0' ? disk->cache : "auto", ret_mode, err);
    record_clear_string(&disk->cache);
    if (rv != 0 || *ret_mode == WRITE_CACHE_MODE(AUTO)) {
        return rv;
    }
    if (record != NULL && *ret_mode != write_cache_mode_of(record)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "disk_cache_differs", "disks[].cache",
                                  "disk '%s{disk}' has cache=%s: change it with 'drover disk set %s --cache %s'",
                                  record->name, write_cache_mode_name(write_cache_mode_of(record)), record->name,
                                  write_cache_mode_name(*ret_mode));
    }
    if (disk->cdrom || (record == NULL && disk->disk[0] == '\0' && disk->path[0] != '\0')) {
        return error_refuse_field(err, DROVER_EBADINPUT, "disk_cache_needs_replicas", "disks[].cache",
                                  "only a replicated disk has a cache mode: omit cache for a path or a CD-ROM drive");
    }
    return 0;
}

/* Only a new disk keeps the name of its pool. `record` is NULL for a new disk or a path. */
static int take_pool(const Drover__ClusterState *view, const Drover__DiskRecord *record, Drover__DiskSpec *disk,
                     struct error *err)
{
    const Drover__PoolRecord *pool = NULL;
    int rv = pool_resolve(view, disk->pool, &pool, err);
    if (rv != 0 || disk->pool[0] == '\0') {
        return rv;
    }
    if (record != NULL && record->pool_id != pool->pool_id) {
        return error_refuse_field(err, DROVER_EBADINPUT, "disk_pool_differs", "disks[].pool",
                                  "disk '%s{disk}' is in pool '%s{pool}': move it with 'drover disk move %s --pool %s'",
                                  record->name, pool_of_disk(view, record)->name, record->name, pool->name);
    }
    if (disk->cdrom || (record == NULL && disk->disk[0] == '\0' && disk->path[0] != '\0')) {
        return error_refuse_field(err, DROVER_EBADINPUT, "disk_path_with_pool", "disks[].pool",
                                  "only a cluster disk is in a pool: omit pool for a path or a CD-ROM drive");
    }
    if (record != NULL || view->level < POOL_LEVEL) {
        record_clear_string(&disk->pool);
    }
    return 0;
}

static int take(const struct api_call *call, const Drover__VmRecord *vm, Drover__VmSpec *spec,
                size_t index, struct api_new_disks *new_disks, struct error *err)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    Drover__DiskSpec *disk = spec->disks[index];
    Drover__DiskCacheMode cache = WRITE_CACHE_MODE(AUTO);
    if (disk->cdrom && disk->path[0] == '\0') {
        return take_cache(NULL, disk, &cache, err); /* an empty drive */
    }
    const Drover__DiskRecord *record = disk->disk[0] != '\0' ? disk_find_name(view, disk->disk)
                                       : disk->path[0] != '\0'
                                           ? find_device(view, disk->path)
                                           : had_before(view, vm, spec, index);
    int rv = take_cache(record, disk, &cache, err);
    rv = rv != 0 ? rv : take_pool(view, record, disk, err);
    if (rv != 0) {
        return rv;
    }
    if (record != NULL) {
        return take_existing(record, disk, err);
    }
    if (disk->disk[0] != '\0') {
        return error_refuse_field(
            err, DROVER_ENOTFOUND, "spec_disk_not_found", "disks[].disk",
            "disk '%.63s{disk}' does not exist: see 'drover disk list', or specify a size (--disk 40G) to create one",
            disk->disk);
    }
    if (disk->path[0] != '\0') {
        return disk->size == 0 && disk->copies == 0 && disk->image[0] == '\0'
                   ? 0
                   : error_refuse_field(
                         err, DROVER_EBADINPUT, "disk_path_with_size", "disks[].path",
                         "disk '%.200s{disk}' is a path, and Drover does not create disk files: omit either size "
                         "and copies, or the path",
                         disk->path);
    }
    if (disk->size == 0 && disk->image[0] == '\0') {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "disk_source_missing", "disks[]",
            "disks[%zu]: specify a path, the name of a cluster disk (disk), or a size for a new one", index);
    }
    if (spec->container && disk->size == 0) {
        disk->size = CONTAINER_DISK_BYTES;
    }
    /* The root disk leaves out what the archive has below a mount point, so that part must go to this disk. */
    if (spec->container && index > 0 && disk->image[0] == '\0' &&
        record_set_string(&disk->image, spec->disks[0]->image) != 0) {
        return -ENOMEM;
    }
    rv = add_new(new_disks, (uint32_t)index + 1, disk->size, disk->copies, &disk->path);
    new_disks->orders[new_disks->count - 1].image = disk->image; /* only packed from */
    new_disks->orders[new_disks->count - 1].cache = cache;
    new_disks->orders[new_disks->count - 1].pool = disk->pool;
    return rv;
}

/* Its variables would go beside a disk that is a file, and it has none. */
static bool needs_vars(const Drover__VmRecord *vm, const Drover__VmSpec *spec, uint32_t level)
{
    bool has = spec->vars[0] != '\0' || (vm != NULL && vm->spec->vars[0] != '\0');
    bool own = false;
    for (size_t i = 0; i < spec->n_disks; i++) {
        const Drover__DiskSpec *disk = spec->disks[i];
        bool device = strncmp(disk->path, DISK_DEVICE_PREFIX, strlen(DISK_DEVICE_PREFIX)) == 0;
        own |= device;
        has |= !device && !disk->cdrom && !disk->readonly;
    }
    return vm_firmware_needs_vars(spec, level) && own && !has;
}

int api_disks_of(const struct api_call *call, const Drover__VmRecord *vm, Drover__VmSpec *spec,
                 struct api_new_disks *ret_new, struct error *err)
{
    int rv = 0;
    ret_new->count = 0;
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        rv = error_at(err, take(call, vm, spec, i, ret_new, err), i);
    }
    if (rv == 0 && needs_vars(vm, spec, cluster_state_view(api_state(call))->level)) {
        rv = add_new(ret_new, 0, VARS_BYTES, 0, &spec->vars);
    }
    return rv != 0 && err->text[0] == '\0' ? error_set(err, rv, "%s", err_text(rv)) : rv;
}
