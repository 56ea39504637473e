/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/thin_snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "storage/lvm/lvm.h"
#include "storage/lvm/thin_map.h"
#include "storage/lvm/thin_metadata.h"

#define TEXT_SIZE  64
#define READ_TRIES 10u
#define MARGIN     16384u /* for snapshots that other processes have admitted, and not taken yet */

static uint64_t percent_of(const struct thin_counters *counters)
{
    uint64_t higher = counters->time > counters->highest_id ? counters->time : counters->highest_id;
    return higher < THIN_SNAPSHOT_COUNTER_END ? higher * 100 / THIN_SNAPSHOT_COUNTER_END : 100;
}

/* The line has a fixed width, so that several processes can overwrite it in place. */
static void publish(const struct storage_pool *pool, const struct thin_counters *counters)
{
    CLEANUP(cleanup_fd) int fd = open(pool_wear_path(pool).text, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (fd >= 0) {
        (void)dprintf(fd, "%-3" PRIu64 "\n", percent_of(counters)); /* else the next snapshot does */
    }
}

static int read_counters(const struct storage_pool *pool, struct thin_counters *ret_counters)
{
    CLEANUP(cleanup_fd) int fd = thin_metadata_open(pool);
    int rv = fd < 0 ? fd : DROVER_EMALFORMED;
    for (unsigned tries = 0; rv == DROVER_EMALFORMED && tries < READ_TRIES; tries++) {
        rv = thin_map_counters(fd, ret_counters);
    }
    return rv;
}

int thin_snapshot_admit(const struct storage_pool *pool, enum snapshot_use use, struct error *err)
{
    struct thin_counters counters = {0};
    int rv = read_counters(pool, &counters);
    if (rv != 0) {
        return error_set(err, rv, "cannot read the snapshot counter of the storage pool: %s; see `dmesg`",
                         err_text(rv));
    }
    publish(pool, &counters);
    if (counters.time >= THIN_SNAPSHOT_COUNTER_END - MARGIN ||
        (use == SNAPSHOT_USE_ROUTINE && percent_of(&counters) >= POOL_WEAR_ROUTINE_PERCENT)) {
        return error_set(err, DROVER_ELIMIT,
                         "the storage pool has reached its lifetime snapshot limit: move its replicas to other hosts, "
                         "then run 'drover storage recreate'");
    }
    return 0;
}

void thin_snapshot_publish(const struct storage_pool *pool)
{
    struct thin_counters counters = {0};
    if (read_counters(pool, &counters) == 0) {
        publish(pool, &counters);
    }
}

int thin_snapshot_prepare(const struct storage_pool *pool, uint32_t thin_id, enum snapshot_use use, struct error *err)
{
    char text[TEXT_SIZE];
    int rv = thin_snapshot_admit(pool, use, err);
    if (rv != 0) {
        return rv;
    }
    (void)snprintf(text, sizeof(text), "delete %" PRIu32, thin_id);
    rv = lvm_message(pool, text);
    return rv == 0 || rv == -ENODATA ? 0
                                     : error_set(err, rv, "the storage pool cannot take snapshots: %s", strerror(-rv));
}

int thin_snapshot_take(const struct storage_pool *pool, uint32_t thin_id, uint32_t origin_id, const char *disk_uid,
                       struct error *err)
{
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof(text), "create_snap %" PRIu32 " %" PRIu32, thin_id, origin_id);
    const struct storage_name device = lvm_device(pool, name_of_replica(disk_uid != NULL ? disk_uid : "").text);
    int rv = disk_uid != NULL ? device_map_suspend(device.text) : 0;
    if (rv == 0) {
        rv = lvm_message(pool, text);
        int resumed = disk_uid != NULL ? device_map_resume(device.text) : 0;
        rv = rv != 0 ? rv : resumed;
    }
    return rv != 0 ? error_set(err, rv, "the storage pool failed to take a snapshot: %s", strerror(-rv)) : 0;
}

/* dm-thin treats each chunk that is older than its volume's last snapshot as shared, even without that snapshot. LVM never uses ID 0. */
int thin_snapshot_relocate(const struct storage_pool *pool, uint32_t thin_id, const char *disk_uid, struct error *err)
{
    int rv = thin_snapshot_prepare(pool, 0, SNAPSHOT_USE_RECOVERY, err);
    rv = rv != 0 ? rv : thin_snapshot_take(pool, 0, thin_id, disk_uid, err);
    return rv != 0 ? rv : lvm_message(pool, "delete 0");
}
