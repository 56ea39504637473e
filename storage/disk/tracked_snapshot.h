/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A snapshot that is a clone of the one before it, plus the chunks that the guest has written since (change_copy.h). It
 * shares no new chunk with the disk, so the guest's later writes copy nothing. Blocking.
 */
#ifndef DROVER_STORAGE_DISK_TRACKED_SNAPSHOT_H
#define DROVER_STORAGE_DISK_TRACKED_SNAPSHOT_H

struct disk_snapshot_order;
struct disk_work;
struct disk_work_result;
struct error;

/* Before a thin snapshot, on which the next one can then build. If this fails, the next one is a thin snapshot too. */
void tracked_snapshot_restart(const struct disk_snapshot_order *order);
/* Takes the tracked volumes of `result->snapshot`, and calls `at_cut` while their requests are held. It tells when the
 * guest may freeze, waits for the release, and tells again when it may thaw. After an error it leaves no volume. */
int tracked_snapshot_take(const struct disk_work *work, struct disk_work_result *result,
                          int (*at_cut)(void *owner, struct error *err), void *owner);

#endif
