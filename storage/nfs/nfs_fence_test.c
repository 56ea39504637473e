/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/nfs/nfs_fence_test.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "storage/nfs/nfs_chain.h"
#include "storage/shared/store.h"

#define DISK_BYTES      (1u << 20)
#define BLOCK_BYTES     4096u
#define REMOVE_TRIES    50
#define REMOVE_PAUSE_US 100000

/* The second write allocates nothing, and uses a file that is open already. So only the server can reject it. */
static int write_twice(struct nfs_chain chain, struct error *err)
{
    _Alignas(BLOCK_BYTES) uint8_t block[BLOCK_BYTES];
    CLEANUP(cleanup_fd) int writer = nfs_chain_open(&chain, DISK_BYTES, -1, err);
    if (writer < 0) {
        return writer;
    }
    int rv = file_write_at(writer, memset(block, 1, sizeof(block)), sizeof(block), CHAIN_HEAD_BYTES);
    chain.owner++;
    rv = rv != 0 ? rv : nfs_chain_fence(&chain, NFS_FENCE_FORCE, clock_now_ms());
    if (rv != 0) {
        return error_set(err, -EIO, "cannot write to a test disk on the NFS server: %s; see droverd's log",
                         err_text(rv));
    }
    bool rejected = file_write_at(writer, memset(block, 2, sizeof(block)), sizeof(block), CHAIN_HEAD_BYTES) != 0;
    CLEANUP(cleanup_fd) int successor = nfs_chain_open(&chain, DISK_BYTES, -1, NULL);
    rv = successor < 0 ? successor : file_read_at(successor, block, sizeof(block), CHAIN_HEAD_BYTES);
    if (rv != 0) {
        return error_set(err, -EIO, "cannot read a test disk on the NFS server: %s; see droverd's log", err_text(rv));
    }
    return rejected && block[0] == 1 ? 0
                                     : error_set(err, STORE_ENOFENCE,
                                                 "the NFS server accepts writes from a file's former owner: export "
                                                 "with Unix permissions instead of ACLs");
}

int nfs_fence_test(const char *pool, uint64_t host_id, struct error *err)
{
    const struct nfs_chain chain = nfs_chain_of(pool, name_format("test-%" PRIu64, host_id).text, nfs_owner(0));
    int rv = nfs_chain_remove(&chain);
    rv = rv != 0 ? rv : nfs_chain_create(&chain, DISK_BYTES);
    if (rv == -EPERM || rv == -EACCES) {
        rv = error_set(
            err, STORE_ENOFENCE,
            "the NFS server does not let root change a file's owner: export with no_root_squash and numeric UIDs");
    } else if (rv != 0) {
        rv = error_set(err, -EIO, "cannot create a test disk on the NFS server: %s", err_text(rv));
    } else {
        rv = write_twice(chain, err);
    }
    /* NFS keeps a removed file in its directory until the daemons have closed it. */
    for (int i = 0; i < REMOVE_TRIES && nfs_chain_remove(&chain) != 0; i++) {
        (void)usleep(REMOVE_PAUSE_US); /* a leftover does no harm */
    }
    return rv;
}
