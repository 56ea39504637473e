/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/disk_location.h"

#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"

static const char *state_name(const Drover__DiskRecord *disk, const Drover__DiskCopy *copy)
{
    if (replica_move_fills(disk, copy->host_id)) {
        return "copying";
    }
    if (disk_copy_recovers(copy)) {
        return "filling";
    }
    switch (copy->state) {
    case COPY_STATE(MAKING):
        return "making";
    case COPY_STATE(CURRENT):
        return copy->given_up ? "behind" : copy->restarted ? "restarted" : "current";
    case COPY_STATE(BEHIND):
        return "behind";
    case COPY_STATE(FILLING):
        return "filling";
    default:
        return copy->kept ? "kept" : "removing";
    }
}

struct disk_location disk_location_at(const Drover__DiskRecord *disk, size_t index)
{
    const Drover__DiskCopy *copy = disk->copies[index];
    return (struct disk_location){.host_id = copy->host_id,
                                  .state = state_name(disk, copy),
                                  .why = copy->why,
                                  .coded_why = copy->coded_why,
                                  .since_unix_ms = copy->changed_unix_ms,
                                  .creating = copy->state == COPY_STATE(MAKING),
                                  .in_sync = copy->state == COPY_STATE(CURRENT),
                                  .removing = copy->state == COPY_STATE(REMOVING),
                                  .inconsistent = copy->half_filled,
                                  .kept = copy->kept,
                                  .disputed = copy->disputed};
}

const char *disk_location_problem(const Drover__DiskRecord *disk, size_t index)
{
    const Drover__DiskCopy *copy = disk->copies[index];
    switch (disk_copy_recovers(copy) ? COPY_STATE(FILLING) : copy->state) {
    case COPY_STATE(MAKING):
        return "is being created";
    case COPY_STATE(FILLING):
        return "is resyncing";
    case COPY_STATE(BEHIND):
        return "is out of date";
    default:
        return copy->given_up ? "is lost" : "may have lost writes when its host was reset";
    }
}

/* The short resync with which a replica move ends. */
static bool is_part_of_move(const Drover__DiskRecord *disk, const Drover__DiskCopy *copy)
{
    const Drover__TaskRun *run = disk->move != NULL && disk->move->to_host_id == copy->host_id ? disk->move->run : NULL;
    return run != NULL && copy->resync->index > run->index &&
           (run->ended_unix_ms == 0 || copy->resync->begun_unix_ms <= run->ended_unix_ms);
}

const Drover__TaskRun *disk_location_resync(const Drover__DiskRecord *disk, size_t index)
{
    const Drover__DiskCopy *copy = disk->copies[index];
    return copy->resync != NULL && !is_part_of_move(disk, copy) ? copy->resync : NULL;
}
