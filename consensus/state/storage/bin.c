/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/bin.h"

#include <stddef.h>

const Drover__BinItem *bin_find(const Drover__ClusterState *record, uint64_t bin_id)
{
    for (size_t i = 0; i < record->n_bin; i++) {
        if (record->bin[i]->bin_id == bin_id) {
            return record->bin[i];
        }
    }
    return NULL;
}

const Drover__BinItem *bin_find_vm(const Drover__ClusterState *record, uint64_t vm_id)
{
    for (size_t i = 0; i < record->n_bin; i++) {
        if (record->bin[i]->vm != NULL && record->bin[i]->vm->vm_id == vm_id) {
            return record->bin[i];
        }
    }
    return NULL;
}

static const Drover__DiskRecord *disk_of(const Drover__ClusterState *record, const Drover__BinItem *item)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        if (record->disks[i]->bin_id == item->bin_id) {
            return record->disks[i];
        }
    }
    return NULL;
}

static const Drover__ImageRecord *image_of(const Drover__ClusterState *record, const Drover__BinItem *item)
{
    for (size_t i = 0; i < record->n_images; i++) {
        if (record->images[i]->bin_id == item->bin_id) {
            return record->images[i];
        }
    }
    return NULL;
}

const char *bin_name(const Drover__ClusterState *record, const Drover__BinItem *item)
{
    const Drover__DiskRecord *disk = item->vm == NULL ? disk_of(record, item) : NULL;
    const Drover__ImageRecord *image = item->vm == NULL && disk == NULL ? image_of(record, item) : NULL;
    return item->vm != NULL ? item->vm->spec->name : disk != NULL ? disk->name : image != NULL ? image->name : "?";
}

bool bin_is_image(const Drover__ClusterState *record, const Drover__BinItem *item)
{
    return item->vm == NULL && image_of(record, item) != NULL;
}

const char *bin_kind(const Drover__ClusterState *record, const Drover__BinItem *item)
{
    return item->vm != NULL ? "VM" : image_of(record, item) != NULL ? "image" : "disk";
}

bool bin_is_held(const Drover__BinItem *item)
{
    return item != NULL && item->kept_ms == BIN_HELD_MS;
}

uint64_t bin_left_ms(const Drover__BinItem *item)
{
    if (bin_is_held(item)) {
        return BIN_KEPT_MS;
    }
    return item->kept_ms < BIN_KEPT_MS ? BIN_KEPT_MS - item->kept_ms : 0;
}
