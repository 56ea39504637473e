/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/repair/repair_proof.h"

#include "base/cleanup.h"
#include "storage/disk/disk_pause.h"

#define POOL_LOCK_MS 20000u
#define UNREADABLE   DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_UNREADABLE

static bool compare(const struct repair_device *device, const char *snapshot_volume, struct byte_ranges *ret_changed)
{
    const struct storage_pool *pool = device->volume.pool;
    struct error unused;
    uint32_t id = 0;
    if (pool->ops->find(pool, snapshot_volume, &id, &unused) != 0) {
        return false;
    }
    disk_pause_limit(POOL_LOCK_MS);
    CLEANUP(cleanup_fd) int lock = pool_lock_ranges(pool);
    disk_pause_unlimit();
    const struct volume snapshot = {.fd = -1, .id = id};
    return lock >= 0 && volume_compare_locked(&device->volume, &snapshot, 0, ret_changed, &unused) == 0;
}

static bool is_shared(const struct byte_ranges *changed, uint64_t offset, uint64_t bytes)
{
    uint64_t begin = DISK_VOLUME_HEAD + offset;
    bool shared = true;
    for (size_t i = 0; shared && i < changed->count && changed->at[i].begin < begin + bytes; i++) {
        shared = changed->at[i].end <= begin;
    }
    return shared;
}

void repair_proof_add(const struct repair_device *device, Drover__BlockFinding *findings, size_t count)
{
    const Drover__SeedSnapshot *proof = device->view->proof;
    CLEANUP(byte_ranges_done) struct byte_ranges changed = {0};
    bool needed = false;
    for (size_t i = 0; i < count; i++) {
        needed |= findings[i].kind == UNREADABLE;
    }
    if (!needed || proof == NULL || proof->snapshot_id == 0 || !compare(device, proof->volume, &changed)) {
        return;
    }
    for (Drover__BlockFinding *finding = findings; finding < findings + count; finding++) {
        if (finding->kind == UNREADABLE && finding->offset + finding->bytes <= proof->size_bytes &&
            is_shared(&changed, finding->offset, finding->bytes)) {
            finding->same_snapshot_id = proof->snapshot_id;
        }
    }
}

static bool relies_on_proof(const Drover__RepairRange *range, const struct repair_chunk *chunk)
{
    return range->proof_volume[0] != '\0' && repair_chunk_is_to_mark(chunk, range);
}

bool repair_proof_holds(const struct repair_device *device, const struct repair_chunk *chunk)
{
    bool holds = true;
    for (size_t i = 0; holds && i < device->view->n_ranges; i++) {
        const Drover__RepairRange *range = device->view->ranges[i];
        CLEANUP(byte_ranges_done) struct byte_ranges changed = {0};
        holds = !relies_on_proof(range, chunk) ||
                (compare(device, range->proof_volume, &changed) && is_shared(&changed, chunk->offset, chunk->bytes));
    }
    return holds;
}

void repair_proof_revoke(Drover__RepairView *view, const struct repair_chunk *chunk)
{
    bool revoked = false;
    for (size_t i = 0; i < view->n_ranges; i++) {
        if (relies_on_proof(view->ranges[i], chunk)) {
            view->ranges[i]->unmarked = false;
            revoked = true;
        }
    }
    if (revoked && view->proof != NULL) {
        view->proof->snapshot_id = 0;
    }
}
