/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/nfs/nfs_orphans.h"

#include <fcntl.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "proto/disk/chain_wire.h"
#include "storage/name.h"

#define NOTE CHAIN_RUN "/%.16s.orphans"

static bool is_orphan(const Drover__DiskRecord *disk, const char *snapshot)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (strcmp(name_of_snapshot(disk->snapshots[i]->uid, disk->snapshots[i]->place).text, snapshot) == 0) {
            return false;
        }
    }
    return true;
}

int nfs_orphans_note(const Drover__DiskRecord *disk, const struct chain_layers *layers)
{
    char snapshots[CHAIN_LAYERS_MAX][CHAIN_SNAPSHOT_SIZE] = {""};
    size_t count = 0;
    for (unsigned i = 1; i < layers->count; i++) {
        chain_layers_snapshot(layers, i, snapshots[count]);
        count += is_orphan(disk, snapshots[count]);
    }
    nfs_orphans_forget(disk->uid);
    return count == 0 ? 0
                      : file_replace(name_format(NOTE, disk->uid).text, snapshots, count * CHAIN_SNAPSHOT_SIZE, 0600,
                                     FILE_UNTIL_REBOOT);
}

bool nfs_orphans_noted(const char *disk_uid)
{
    return access(name_format(NOTE, disk_uid).text, F_OK) == 0;
}

unsigned nfs_orphans_list(const Drover__DiskRecord *disk, char ret_snapshots[CHAIN_LAYERS_MAX][CHAIN_SNAPSHOT_SIZE])
{
    CLEANUP(cleanup_fd) int fd = open(name_format(NOTE, disk->uid).text, O_RDONLY | O_CLOEXEC);
    unsigned count = 0;
    while (fd >= 0 && count < CHAIN_LAYERS_MAX && file_read_all(fd, ret_snapshots[count], CHAIN_SNAPSHOT_SIZE) == 0) {
        count += is_orphan(disk, ret_snapshots[count]);
    }
    return count;
}

void nfs_orphans_forget(const char *disk_uid)
{
    (void)unlink(name_format(NOTE, disk_uid).text); /* mostly there is none */
}
