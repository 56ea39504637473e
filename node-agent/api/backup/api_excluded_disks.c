/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/backup/api_excluded_disks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/state/backup/backup_excluded.h"
#include "consensus/state/record.h"
#include "node-agent/api/storage/api_disk.h"

static const char *name_of(const Drover__DiskSpec *disk)
{
    return disk->disk[0] != '\0' ? disk->disk : disk->path;
}

json_t *api_excluded_disks_since_json(const Drover__BackupRecord *backup, const Drover__VmRecord *vm)
{
    struct backup_excluded_kept kept;
    json_t *list = json_array();
    backup_excluded_match(backup, vm != NULL ? vm->spec : NULL, &kept);
    for (size_t i = 0; i < LIMIT_VM_DISKS; i++) {
        if (kept.in_place[i] != NULL && !backup->spec->disks[i]->no_backup) {
            (void)json_array_append_new(list, json_string(name_of(kept.in_place[i])));
        }
    }
    for (size_t i = 0; i < kept.added_count; i++) {
        (void)json_array_append_new(list, json_string(name_of(kept.added[i])));
    }
    return list;
}

json_t *api_excluded_disks_json(const Drover__BackupRecord *backup, const Drover__VmRecord *vm)
{
    struct backup_excluded_kept kept;
    json_t *list = json_array();
    backup_excluded_match(backup, vm != NULL && backup->n_excluded > 0 ? vm->spec : NULL, &kept);
    for (size_t i = 0; i < backup->spec->n_disks && i < LIMIT_VM_DISKS; i++) {
        const Drover__DiskSpec *disk = backup->spec->disks[i];
        if (disk->no_backup) {
            (void)json_array_append_new(list, json_pack("{s:s, s:I, s:b}", "name", name_of(disk), "size_bytes",
                                                        (json_int_t)backup_excluded_size(backup, i), "attached",
                                                        kept.in_place[i] != NULL));
        }
    }
    return list;
}

void api_excluded_disks_detach(Drover__DiskSpec *disk)
{
    disk->disk_id = 0;
    record_clear_string(&disk->disk);
    record_clear_string(&disk->format);
    record_clear_string(&disk->key_file);
}

/* The disk keeps its options. Its boot order and PCI address yield to the backup's, which they might collide with. */
static int keep(const Drover__DiskSpec *current, Drover__DiskSpec **slot)
{
    Drover__DiskSpec *disk = record_copy(current);
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->since_epoch = 0;
    disk->boot = *slot != NULL ? (*slot)->boot : 0;
    disk->next_boot = *slot != NULL ? (*slot)->next_boot : 0;
    record_clear_string(&disk->place); /* it gets its present one again, if that is free */
    record_free(*slot);
    *slot = disk;
    return 0;
}

static int append(Drover__VmSpec *spec, const Drover__DiskSpec *current)
{
    Drover__DiskSpec **larger = realloc(spec->disks, (spec->n_disks + 1) * sizeof(Drover__DiskSpec *));
    if (larger == NULL) {
        return -ENOMEM;
    }
    spec->disks = larger;
    larger[spec->n_disks] = NULL;
    int rv = keep(current, &larger[spec->n_disks]);
    spec->n_disks += rv == 0;
    return rv;
}

static int create_empty(Drover__VmSpec *spec, size_t position, uint64_t size_bytes, struct api_new_disks *new_disks)
{
    if (new_disks->count > LIMIT_VM_DISKS) {
        return DROVER_EMALFORMED;
    }
    size_t at = new_disks->count++;
    Drover__DiskCreate *order = new_disks->list[at] = &new_disks->orders[at];
    int rv = api_disk_order(order, &new_disks->names[at]);
    order->size_bytes = size_bytes;
    order->vm_disk = (uint32_t)position + 1;
    api_excluded_disks_detach(spec->disks[position]);
    return rv;
}

static void omit(Drover__VmSpec *spec, size_t position, struct api_new_disks *new_disks)
{
    record_free(spec->disks[position]);
    spec->n_disks--;
    memmove(spec->disks + position, spec->disks + position + 1,
            (spec->n_disks - position) * sizeof(Drover__DiskSpec *));
    for (size_t i = 0; i < new_disks->count; i++) {
        new_disks->orders[i].vm_disk -= new_disks->orders[i].vm_disk > position;
    }
}

int api_excluded_disks_restore(const Drover__BackupRecord *backup, const Drover__VmRecord *vm, bool skip,
                               Drover__VmSpec *spec, struct api_new_disks *new_disks, struct error *err)
{
    struct backup_excluded_kept kept;
    if (new_disks->count == 0 || (new_disks->count == 1 && new_disks->orders[0].vm_disk == 0 && backup->n_disks > 1)) {
        return error_refuse(
            err, DROVER_EWRONGSTATE, "backup_all_disks_excluded",
            "all disks of this backup are excluded by now, and would stay unchanged: include one ('drover vm set "
            "%s{vm} --disk DISK,backup'), or restore under a new name (--as NAME)",
            spec->name);
    }
    int rv = spec->n_disks <= LIMIT_VM_DISKS ? 0 : DROVER_EMALFORMED;
    backup_excluded_match(backup, vm != NULL ? vm->spec : NULL, &kept);
    for (size_t i = 0, at = 0; rv == 0 && i < backup->spec->n_disks; i++) {
        uint64_t size_bytes = skip ? 0 : backup_excluded_size(backup, i);
        if (kept.in_place[i] != NULL) {
            rv = keep(kept.in_place[i], &spec->disks[at++]);
        } else if (!backup->spec->disks[i]->no_backup) {
            at++;
        } else if (size_bytes != 0) {
            rv = create_empty(spec, at++, size_bytes, new_disks);
        } else {
            omit(spec, at, new_disks);
        }
    }
    if (rv == 0 && spec->n_disks + kept.added_count > LIMIT_VM_DISKS) {
        return error_refuse(err, DROVER_ELIMIT, "restore_disk_limit",
                            "with its excluded disks, the restored VM would have more than %d: detach one first",
                            LIMIT_VM_DISKS);
    }
    for (size_t i = 0; rv == 0 && i < kept.added_count; i++) {
        rv = append(spec, kept.added[i]);
    }
    return rv == 0 ? 0 : error_set(err, rv, "%s", err_text(rv));
}
