/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/block/block_changes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "proto/disk/disk_changes.h"
#include "vmm/host/event_loop.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/virtio/block/block_shortcut.h"
#include "vmm/vm.h"

#define WORD_BITS 64u

/* Under the device's lock. */
struct block_changes {
    char label[DISK_CHANGES_LABEL_SIZE];
    uint64_t size_bytes, written_bytes, marked_count;
    uint64_t hold_until_ns; /* 0: requests are not held */
    uint64_t move_id;
    bool sealed; /* requests are held without a limit */
    bool spoiled;
    size_t group_count;
    size_t next_group; /* where the last search ended, so that a busy region starves no other */
    uint64_t *groups;  /* a bit for each word of `chunks` that is not zero */
    uint64_t chunks[];
};

struct reply {
    Drover__DiskChanges message;
    char label[DISK_CHANGES_LABEL_SIZE];
    uint32_t chunks[DISK_CHANGES_TAKE_MAX];
};

static void mark(struct virtio_block *block, struct block_changes *changes, const struct block_request *request,
                 int64_t result)
{
    if (changes == NULL || request->kind == BLOCK_READ || request->kind == BLOCK_FLUSH) {
        return;
    }
    if (result >= 0) {
        changes->written_bytes += block_request_transfers(block, request) ? (uint64_t)result : request->submitted_bytes;
    }
    uint64_t begin = request->offset + request->done, end = begin + request->submitted_bytes;
    end = end < changes->size_bytes ? end : changes->size_bytes; /* a disk that has grown loses its label */
    for (uint64_t chunk = begin / DISK_CHANGES_CHUNK_BYTES; chunk * DISK_CHANGES_CHUNK_BYTES < end; chunk++) {
        uint64_t word = chunk / WORD_BITS, bit = UINT64_C(1) << chunk % WORD_BITS;
        changes->marked_count += (changes->chunks[word] & bit) == 0;
        changes->chunks[word] |= bit;
        changes->groups[word / WORD_BITS] |= UINT64_C(1) << word % WORD_BITS;
    }
}

void block_changes_mark(struct virtio_block *block, const struct block_request *request, int64_t result)
{
    mark(block, block->changes, request, result);
    mark(block, block->move_changes, request, result);
}

static bool holds(struct virtio_block *block, struct block_changes *changes)
{
    if (changes == NULL || changes->hold_until_ns == 0) {
        return false;
    }
    if (clock_now_ns() >= changes->hold_until_ns ||
        event_loop_timer_set(block->limit_timer, changes->hold_until_ns) != 0) {
        changes->hold_until_ns = 0;
    }
    return changes->hold_until_ns != 0;
}

bool block_changes_holds(struct virtio_block *block)
{
    return (block->move_changes != NULL && block->move_changes->sealed) || holds(block, block->changes) ||
           holds(block, block->move_changes);
}

static bool is_busy(const struct virtio_block *block)
{
    return block->submitted_count > 0 || block_cache_is_dirty(block) || block_shortcut_is_dirty(block);
}

static void wake(struct virtio_block *block)
{
    if ((block->pending.first != NULL || block_cache_is_dirty(block) || block_shortcut_is_dirty(block)) &&
        block->limit_timer != NULL) {
        (void)event_loop_timer_set(block->limit_timer, 1); /* else they continue when the last hold expires */
    }
}

/* The bitmap takes 2 MiB per TiB at most; its pages are allocated as they are marked. */
static int restart(struct virtio_block *block, struct block_changes **slot, struct error *err)
{
    uint64_t size_bytes = block->disk.size_bytes;
    size_t group_count = (size_t)(size_bytes / DISK_CHANGES_CHUNK_BYTES / WORD_BITS / WORD_BITS) + 1;
    struct block_changes *changes = calloc(1, sizeof(*changes) + group_count * (WORD_BITS + 1) * sizeof(uint64_t));
    if (changes == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    changes->size_bytes = size_bytes;
    changes->group_count = group_count;
    changes->groups = changes->chunks + group_count * WORD_BITS;
    free(*slot);
    *slot = changes;
    return 0;
}

static size_t take(struct block_changes *changes, size_t most, uint32_t *ret_chunks)
{
    size_t count = 0;
    while (count < most && changes->marked_count > 0) {
        uint64_t *group = &changes->groups[changes->next_group];
        while (count < most && *group != 0) {
            size_t word = changes->next_group * WORD_BITS + (size_t)__builtin_ctzll(*group);
            ret_chunks[count++] = (uint32_t)(word * WORD_BITS + (size_t)__builtin_ctzll(changes->chunks[word]));
            changes->marked_count--;
            changes->chunks[word] &= changes->chunks[word] - 1;
            if (changes->chunks[word] == 0) {
                *group &= *group - 1;
            }
        }
        changes->next_group = (changes->next_group + 1) % changes->group_count;
    }
    return count;
}

static int execute(struct virtio_block *block, const Drover__ControlChanges *order, struct reply *reply,
                   struct error *err)
{
    bool moves = order->move_id != 0;
    if (moves && (order->restart || block->move_changes == NULL || block->move_changes->move_id != order->move_id)) {
        return error_set(err, DROVER_ESTALEEPOCH, "this move of the disk has ended");
    }
    if ((block->vhost != NULL && !moves) || block->disk.size_bytes / DISK_CHANGES_CHUNK_BYTES > UINT32_MAX) {
        return error_set(err, DROVER_EBADINPUT, "only raw disks below 256 TiB can be tracked");
    }
    int rv = order->restart ? restart(block, &block->changes, err) : 0;
    struct block_changes *changes = moves ? block->move_changes : block->changes;
    if (rv != 0 || changes == NULL) {
        return rv;
    }
    if (changes->size_bytes == block->disk.size_bytes) {
        memcpy(reply->label, changes->label, sizeof(reply->label));
    }
    (void)snprintf(changes->label, sizeof(changes->label), "%s", order->label);
    changes->hold_until_ns = order->hold_ms != 0 ? clock_now_ns() + order->hold_ms * NS_PER_MS : 0;
    wake(block);
    reply->message.n_chunks = take(changes, order->take, reply->chunks);
    reply->message.marked_count = changes->marked_count;
    reply->message.written_bytes = changes->written_bytes;
    reply->message.busy = is_busy(block);
    return 0;
}

int block_changes_order(struct vm *vm, const Drover__ControlChanges *order, Drover__DiskChanges **ret_reply,
                        struct error *err)
{
    if (order->take > DISK_CHANGES_TAKE_MAX || order->hold_ms > DISK_CHANGES_HOLD_MAX_MS ||
        strlen(order->label) >= DISK_CHANGES_LABEL_SIZE) {
        return error_set(err, DROVER_ELIMIT,
                         "a tracking command takes at most %u chunks, %u ms and a label of %u bytes",
                         DISK_CHANGES_TAKE_MAX, DISK_CHANGES_HOLD_MAX_MS, DISK_CHANGES_LABEL_SIZE - 1);
    }
    struct virtio_block *block = NULL;
    int rv = block_io_find(vm, order->path, &block, err);
    if (rv != 0) {
        return rv;
    }
    struct reply *reply = calloc(1, sizeof(*reply));
    if (reply == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    drover__disk_changes__init(&reply->message);
    reply->message.label = reply->label;
    reply->message.chunks = reply->chunks;
    pthread_mutex_lock(&block->virtio.lock);
    rv = execute(block, order, reply, err);
    pthread_mutex_unlock(&block->virtio.lock);
    if (rv != 0) {
        free(reply);
        return rv;
    }
    *ret_reply = &reply->message;
    return 0;
}

/* ---- the marks of a move ---- */

int block_changes_move_begin(struct vm *vm, const char *path, uint64_t move_id, struct error *err)
{
    struct virtio_block *block = NULL;
    int rv = block_io_find(vm, path, &block, err);
    if (rv != 0) {
        return rv;
    }
    pthread_mutex_lock(&block->virtio.lock);
    rv = restart(block, &block->move_changes, err);
    if (rv == 0 && block->move_changes != NULL) {
        block->move_changes->move_id = move_id;
    }
    pthread_mutex_unlock(&block->virtio.lock);
    return rv;
}

struct virtio_block *block_changes_moving(struct vm *vm)
{
    struct virtio_block *block = NULL;
    while ((block = virtio_block_next(vm_devices(vm), block)) != NULL && block->move_changes == NULL) {
    }
    return block;
}

int block_changes_move_seal(struct vm *vm, struct error *err)
{
    struct virtio_block *block = block_changes_moving(vm);
    if (block == NULL) {
        return error_set(err, DROVER_ENOTFOUND, "the disk was detached");
    }
    pthread_mutex_lock(&block->virtio.lock);
    struct block_changes *changes = block->move_changes;
    int rv =
        changes->size_bytes != block->disk.size_bytes || changes->spoiled
            ? error_set(err, DROVER_EWRONGSTATE, "the disk has grown, or its storage daemon has died: move it again")
        : changes->marked_count != 0 || is_busy(block) || block->keep != NULL
            ? error_set(err, DROVER_EINUSE, "the disk has changes that are not copied yet")
            : 0;
    changes->sealed |= rv == 0;
    pthread_mutex_unlock(&block->virtio.lock);
    return rv;
}

void block_changes_move_spoil(struct virtio_block *block)
{
    if (block->move_changes != NULL) {
        block->move_changes->spoiled = true;
    }
}

void block_changes_move_end(struct vm *vm)
{
    struct virtio_block *block = block_changes_moving(vm);
    if (block != NULL) {
        pthread_mutex_lock(&block->virtio.lock);
        free(block->move_changes);
        block->move_changes = NULL;
        wake(block);
        pthread_mutex_unlock(&block->virtio.lock);
    }
}
