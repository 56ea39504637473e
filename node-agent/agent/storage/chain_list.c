/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/chain_list.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "consensus/state/storage/snapshot.h"
#include "proto/disk/chain_layers.h"
#include "storage/name.h"

int chain_list_update(const Drover__ClusterState *record, char **written)
{
    CLEANUP(cleanup_free) char *text = NULL;
    size_t size = 0;
    bool any = false, whole = true;
    FILE *out = open_memstream(&text, &size);
    for (size_t i = 0; out != NULL && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        bool is_nfs = disk->pool_kind == DROVER__POOL_KIND__POOL_KIND_NFS;
        any |= is_nfs;
        for (size_t k = 0; is_nfs && k < disk->n_snapshots; k++) {
            const Drover__DiskSnapshot *snapshot = disk->snapshots[k];
            whole &= fprintf(out, CHAIN_LIST_LINE, snapshot->disk_uid,
                             name_of_snapshot(snapshot->uid, snapshot->place).text, snapshot_is_taken(snapshot)) > 0;
        }
    }
    if (out == NULL || fclose(out) != 0 || !whole) {
        return -ENOMEM;
    }
    if (!any || (*written != NULL && strcmp(*written, text) == 0)) {
        return 0;
    }
    int rv = file_replace(CHAIN_LIST, text, size, 0600, FILE_UNTIL_REBOOT);
    if (rv == 0) {
        free(*written);
        *written = TAKE(text);
    }
    return rv;
}
