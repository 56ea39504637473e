/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/nfs/nfs_room.h"

#include <errno.h>
#include <fcntl.h>

#include "base/cleanup.h"
#include "storage/nfs/nfs_files.h"

typedef int (*measure)(const struct nfs_chain *chain, uint64_t *ret_bytes);

static int data_measure(const struct nfs_chain *chain, uint64_t *ret_bytes)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    int rv = nfs_chain_ranges(chain, NULL, &ranges);
    *ret_bytes = 0;
    for (size_t i = 0; i < ranges.count; i++) {
        *ret_bytes += ranges.at[i].end - ranges.at[i].begin;
    }
    return rv;
}

static int check_by(measure bytes_of, const char *pool, const struct storage_name *snapshots, size_t count)
{
    CLEANUP(cleanup_fd) int fd = open(nfs_pool_path(pool, "").text, O_PATH | O_CLOEXEC);
    uint64_t total_bytes = 0;
    int rv = fd < 0 ? -EIO : 0;
    for (size_t i = 0; rv == 0 && i < count; i++) {
        struct nfs_chain chain;
        uint64_t bytes = 0;
        rv = nfs_snapshot_find(pool, snapshots[i].text, "", &chain);
        rv = rv != 0 ? rv : bytes_of(&chain, &bytes);
        total_bytes += bytes;
    }
    return rv == 0 && !chain_layers_fit(fd, total_bytes) ? -ENOSPC : rv;
}

/* Only the exact measure reads all metadata. */
int nfs_room_check(const char *pool, const struct storage_name *snapshots, size_t count)
{
    int rv = check_by(nfs_chain_size, pool, snapshots, count);
    return rv == -ENOSPC ? check_by(data_measure, pool, snapshots, count) : rv;
}
