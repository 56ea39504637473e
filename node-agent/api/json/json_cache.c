/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/json/json_cache.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/write_cache.h"

int json_cache_read_mode(const char *text, Drover__DiskCacheMode *ret_mode, struct error *err)
{
    return write_cache_mode_parse(text, ret_mode)
               ? 0
               : error_refuse_field(err, DROVER_EBADINPUT, "disk_cache_invalid", "cache,disks[].cache",
                                    "cache must be " WRITE_CACHE_MODE_NAMES);
}

static bool is_cached(const Drover__VmStatus *status, const Drover__DiskRecord *disk)
{
    char path[DISK_DEVICE_SIZE];
    (void)snprintf(path, sizeof(path), DISK_DEVICE_PREFIX "%.16s", disk->uid);
    for (size_t i = 0; i < status->n_cached_disks; i++) {
        if (strcmp(status->cached_disks[i], path) == 0) {
            return true;
        }
    }
    return false;
}

json_t *json_cache_of_disk(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                           const Drover__VmRecord *vm, const Drover__VmStatus *status)
{
    const Drover__HostRecord *slow = write_cache_advice(record, disk);
    bool seen = vm != NULL && vm->owner_host_id != 0 && status != NULL && status->epoch == vm->epoch;
    char note[ERROR_TEXT_SIZE] = "";
    if (slow != NULL) {
        (void)snprintf(note, sizeof(note),
                       "durable writes are slow on host %s: speed the disk up with 'drover disk set %s --cache "
                       "writeback'",
                       slow->name, disk->name);
    } else if (disk->writeback && seen && !status->has_write_caches) {
        (void)snprintf(note, sizeof(note),
                       "the cache is not active, because an older release started VM %s: migrate or restart it",
                       vm->spec->name);
    }
    return json_pack("{s:s, s:o, s:b, s:b, s:s}", "cache", write_cache_mode_name(write_cache_mode_of(disk)),
                     "cache_active", seen ? json_boolean(is_cached(status, disk)) : json_null(), "cache_possible",
                     record->level >= WRITE_CACHE_LEVEL && write_cache_is_possible(record, disk), "cache_advised",
                     slow != NULL, "cache_note", note);
}
