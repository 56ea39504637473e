/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/block/block_switch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/replica/replicated_device.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/block_shortcut.h"

/* Completed pieces were copied. What a request has prepared for its next piece fits only the old storage. */
static void rewind_requests(struct virtio_block *block)
{
    block_io_wake(block);
    for (struct block_request *request = block->pending.first; request != NULL; request = request->next) {
        block->engine->release(block, request);
        request->flushing = false;
        request->done = request->kind == BLOCK_DISCARD ? 0 : request->done;
    }
}

/* The guest keeps its sector size. */
static void replace_disk(struct virtio_block *block, struct block_disk *disk, char *path)
{
    struct block_disk old = block->disk;
    block->disk = *disk;
    disk->fd = disk->lock_fd = disk->chain_fd = -1;
    block->unit_bytes = disk->ruled ? REPLICATED_BLOCK_BYTES : disk->offset_align;
    block->disk.memory_align = disk->ruled ? REPLICATED_BLOCK_BYTES : disk->memory_align;
    block->disk.offset_align = old.offset_align;
    block->disk.read_only = old.read_only;
    block_disk_close(&old);
    free(block->path);
    block->disk.path = block->path = path;
    free(TAKE(block->changes));
    block->error_logged = false;
    atomic_store(&block->no_room, false);
    if (block->disk.size_bytes != old.size_bytes) {
        block_grown_tell(block);
    }
}

/* A path disk has neither a write cache nor a watch on its size. */
static int add_pool_parts(struct virtio_block *block, struct error *err)
{
    int rv = block->grown_timer == NULL ? block_grown_attach(block) : 0;
    if (rv == 0 && block->cache == NULL && block->disk.ruled && !block->disk.read_only) {
        rv = block_cache_init(block, false, err);
        rv = rv != 0 ? rv : block_cache_attach(block);
        if (rv != 0) {
            block_cache_done(block);
            block->cache = NULL;
        }
    }
    rv = rv != 0 ? rv : block_shortcut_attach(block);
    return rv == 0 ? 0 : error_set(err, rv, "cannot prepare disk %s: %s", block->path, err_text(rv));
}

int block_switch(struct virtio_block *block, struct block_disk *disk, struct error *err)
{
    if (disk->size_bytes < block->disk.size_bytes || (block->disk.ruled && !disk->ruled)) {
        return error_set(err, DROVER_EBADINPUT, "%s is smaller than the guest's disk, or is outside the pools",
                         disk->path);
    }
    char *path = strdup(disk->path);
    if (path == NULL) {
        return error_set(err, -ENOMEM, "out of memory for disk %s", disk->path);
    }
    block_shortcut_done(block);
    pthread_mutex_lock(&block->virtio.lock);
    rewind_requests(block);
    replace_disk(block, disk, path);
    pthread_mutex_unlock(&block->virtio.lock);
    int rv = block_uring_adopt(block, err);
    rv = rv != 0 ? rv : add_pool_parts(block, err);
    return rv != 0 ? rv : block_disk_lock(&block->disk, err);
}
