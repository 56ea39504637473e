/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/change_copy.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"

#define CHUNK        DISK_CHANGES_CHUNK_BYTES
#define IN_USE       "in use" /* the label between change_copy_begin() and change_copy_commit() */
#define BATCH_CHUNKS 256u
#define RUN_CHUNKS   16u
#define FEW_CHUNKS   8u /* another round would gain nothing */
#define HOLD_SHARE   4u /* the last round must be predicted to take at most this part of the limit */
#define SAMPLE_SHARE 8u /* of the time limit, after which the speed is known */
#define IDLE_POLL_US 1000u

static int ask(struct change_copy *copy, size_t disk, Drover__ControlChanges *order, const char *label,
               const Drover__DiskChanges **ret_reply, struct error *err)
{
    order->label = (char *)(uintptr_t)label; /* only packed from */
    int rv = copy->ask(copy->owner, disk, order, ret_reply, err);
    if (rv == 0) {
        copy->disks[disk].marked_count = (*ret_reply)->marked_count;
    }
    return rv;
}

static int refuse_marks(struct error *err)
{
    return error_set(err, DROVER_ESTALEEPOCH, "the tracked changes may be incomplete");
}

/* Continues a hold, but never beyond its limit. */
static int take(struct change_copy *copy, size_t disk, uint32_t most, const Drover__DiskChanges **ret_reply,
                struct error *err)
{
    Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
    uint64_t held_ms = copy->held_since_ms != 0 ? clock_now_ms() - copy->held_since_ms : 0;
    order.take = most;
    order.hold_ms = copy->held_since_ms != 0 && held_ms < copy->hold_ms ? copy->hold_ms - (uint32_t)held_ms : 0;
    int rv = ask(copy, disk, &order, IN_USE, ret_reply, err);
    if (rv == 0 && held_ms >= copy->hold_ms) {
        return error_set(err, -ETIMEDOUT, "the last round took too long");
    }
    return rv != 0 || strcmp((*ret_reply)->label, IN_USE) == 0 ? rv : refuse_marks(err);
}

/* Holds a disk's requests until none is in flight. Only then do the counts of the kernel and the VMM compare. */
static int drain(struct change_copy *copy, size_t disk, uint64_t *ret_foreign_bytes, struct error *err)
{
    const Drover__DiskChanges *reply = NULL;
    int rv;
    while ((rv = take(copy, disk, 0, &reply, err)) == 0 && reply->busy) {
        (void)usleep(IDLE_POLL_US); /* woken early: asks early */
    }
    rv = rv != 0 ? rv : copy->written_bytes(copy->owner, disk, ret_foreign_bytes, err);
    *ret_foreign_bytes -= rv == 0 ? reply->written_bytes : 0;
    return rv;
}

static int release(struct change_copy *copy, size_t disk, const char *name, const Drover__DiskChanges **ret_reply,
                   struct error *err)
{
    Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
    char label[DISK_CHANGES_LABEL_SIZE];
    (void)snprintf(label, sizeof(label), "%" PRIu64 " %s", copy->disks[disk].foreign_bytes, name);
    return ask(copy, disk, &order, label, ret_reply, err);
}

int change_copy_restart(struct change_copy *copy, const char *name, struct error *err)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < copy->count; i++) {
        Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
        const Drover__DiskChanges *reply = NULL;
        order.restart = true;
        rv = ask(copy, i, &order, IN_USE, &reply, err);
        copy->held_since_ms = clock_now_ms();
        rv = rv != 0 ? rv : drain(copy, i, &copy->disks[i].foreign_bytes, err);
        rv = rv != 0 ? rv : release(copy, i, name, &reply, err);
    }
    return rv;
}

static uint64_t count_marked(const struct change_copy *copy)
{
    uint64_t count = 0;
    for (size_t i = 0; i < copy->count; i++) {
        count += copy->disks[i].marked_count < UINT32_MAX ? copy->disks[i].marked_count : UINT32_MAX;
    }
    return count;
}

/* For the marked chunks, at the speed so far. */
static uint64_t predict_ms(const struct change_copy *copy)
{
    return copy->copied_bytes == 0 ? 0
                                   : copy->copying_ns / (copy->copied_bytes / CHUNK) * count_marked(copy) / NS_PER_MS;
}

static int check_limits(const struct change_copy *copy, struct error *err)
{
    uint64_t used_ms = copy->copying_ns / NS_PER_MS;
    if (copy->copied_bytes + count_marked(copy) * CHUNK > copy->most_bytes ||
        (used_ms > copy->most_ms / SAMPLE_SHARE && used_ms + predict_ms(copy) > copy->most_ms)) {
        return error_set(err, DROVER_ELIMIT, "too much data has changed");
    }
    return 0;
}

int change_copy_begin(struct change_copy *copy, const char *base, struct error *err)
{
    copy->copied_bytes = copy->copying_ns = copy->held_since_ms = 0;
    for (size_t i = 0; i < copy->count; i++) {
        Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
        const Drover__DiskChanges *reply = NULL;
        char *name = NULL;
        int rv = ask(copy, i, &order, IN_USE, &reply, err);
        if (rv != 0) {
            return rv;
        }
        copy->disks[i].foreign_bytes = strtoull(reply->label, &name, 10);
        if (name[0] != ' ' || strcmp(name + 1, base) != 0) {
            return refuse_marks(err);
        }
    }
    return check_limits(copy, err);
}

/* Zeros take no space where possible. A pool with larger chunks ignores the discard, so the result is read back. */
static bool copy_range(const struct change_copy_disk *disk, uint64_t offset, size_t size)
{
    static _Alignas(4096) uint8_t data[RUN_CHUNKS * CHUNK]; /* this process does nothing else */
    errno = EIO;                                            /* of a short transfer */
    if (pread(disk->source, data, size, (off_t)offset) != (ssize_t)size) {
        return false;
    }
    if (file_is_zero(data, size)) {
        uint64_t range[2] = {offset, size};
        if (ioctl(disk->target, BLKDISCARD, range) == 0 &&
            pread(disk->target, data, size, (off_t)offset) == (ssize_t)size && file_is_zero(data, size)) {
            return true;
        }
        memset(data, 0, size);
    }
    return pwrite(disk->target, data, size, (off_t)offset) == (ssize_t)size;
}

static int copy_batch(struct change_copy *copy, size_t index, struct error *err)
{
    const struct change_copy_disk *disk = &copy->disks[index];
    const Drover__DiskChanges *reply = NULL;
    uint64_t began_ns = clock_now_ns();
    int rv = take(copy, index, BATCH_CHUNKS, &reply, err);
    for (size_t i = 0, count; rv == 0 && i < reply->n_chunks; i += count) {
        uint64_t offset = (uint64_t)reply->chunks[i] * CHUNK;
        if (offset >= disk->size_bytes || i >= BATCH_CHUNKS) {
            return refuse_marks(err);
        }
        for (count = 1;
             count < RUN_CHUNKS && i + count < reply->n_chunks && reply->chunks[i + count] == reply->chunks[i] + count;
             count++) {
        }
        uint64_t left = disk->size_bytes - offset;
        if (!copy_range(disk, copy->head_bytes + offset, left < count * CHUNK ? (size_t)left : count * CHUNK)) {
            return error_set(err, -errno, "cannot copy the changed blocks: %s", strerror(errno));
        }
        copy->copied_bytes += count * CHUNK;
    }
    copy->copying_ns += clock_now_ns() - began_ns;
    return rv != 0 ? rv : check_limits(copy, err);
}

static int recount(struct change_copy *copy, struct error *err)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < copy->count; i++) {
        const Drover__DiskChanges *reply = NULL;
        rv = take(copy, i, 0, &reply, err);
    }
    return rv;
}

/* As many chunks as were last counted. */
static int copy_round(struct change_copy *copy, struct error *err)
{
    int rv = 0;
    for (size_t i = 0; i < copy->count; i++) {
        uint64_t count = copy->disks[i].marked_count;
        for (uint64_t done = 0; rv == 0 && done < count; done += BATCH_CHUNKS) {
            rv = copy_batch(copy, i, err);
        }
    }
    return rv;
}

int change_copy_converge(struct change_copy *copy, struct error *err)
{
    int rv = recount(copy, err);
    for (uint64_t before = UINT64_MAX; rv == 0 && count_marked(copy) > FEW_CHUNKS;) {
        uint64_t count = count_marked(copy);
        bool short_enough = predict_ms(copy) <= copy->hold_ms / HOLD_SHARE;
        if (count > before / 2 && short_enough) {
            break;
        }
        if (count >= before) {
            return error_set(err, DROVER_ELIMIT, "the guest writes faster than its changes are copied");
        }
        before = count;
        rv = copy_round(copy, err);
        rv = rv != 0 ? rv : recount(copy, err);
    }
    return rv;
}

int change_copy_cut(struct change_copy *copy, struct error *err)
{
    copy->held_since_ms = clock_now_ms();
    int rv = recount(copy, err); /* all disks drain at once */
    for (size_t i = 0; rv == 0 && i < copy->count; i++) {
        uint64_t foreign_bytes = 0;
        rv = drain(copy, i, &foreign_bytes, err);
        if (rv == 0 && foreign_bytes != copy->disks[i].foreign_bytes) {
            return error_set(err, DROVER_ESTALEEPOCH, "another program has written to a disk");
        }
    }
    return rv != 0 ? rv : copy_round(copy, err);
}

int change_copy_commit(struct change_copy *copy, const char *name, struct error *err)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < copy->count; i++) {
        const Drover__DiskChanges *reply = NULL;
        rv = release(copy, i, name, &reply, err);
        if (rv == 0 && (reply->busy || reply->marked_count != 0 || strcmp(reply->label, IN_USE) != 0)) {
            return error_set(err, -ETIMEDOUT, "a disk changed during the last round");
        }
    }
    return rv;
}

void change_copy_abort(struct change_copy *copy)
{
    struct error unused = {0};
    for (size_t i = 0; i < copy->count && unused.code != -ETIMEDOUT; i++) {
        Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
        const Drover__DiskChanges *reply = NULL;
        (void)ask(copy, i, &order, "", &reply, &unused); /* a hold also expires */
    }
}
