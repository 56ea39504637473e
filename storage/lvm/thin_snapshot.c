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
#include "storage/lvm/thin_map.h"
#include "storage/lvm/thin_parts.h"

#define POOL_DEVICE "drover-pool-tpool"
#define TEXT_SIZE   64
#define READ_TRIES  10u
#define MARGIN      16384u /* for snapshots that other processes have admitted, and not taken yet */

static uint64_t percent_of(const struct thin_counters *counters)
{
    uint64_t higher = counters->time > counters->highest_id ? counters->time : counters->highest_id;
    return higher < THIN_SNAPSHOT_COUNTER_END ? higher * 100 / THIN_SNAPSHOT_COUNTER_END : 100;
}

/* The line has a fixed width, so that several processes can overwrite it in place. */
static void publish(const struct thin_counters *counters)
{
    CLEANUP(cleanup_fd) int fd = open(THIN_SNAPSHOT_PERCENT_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (fd >= 0) {
        (void)dprintf(fd, "%-3" PRIu64 "\n", percent_of(counters)); /* else the next snapshot does */
    }
}

static int read_counters(struct thin_counters *ret_counters)
{
    CLEANUP(cleanup_fd) int fd = thin_parts_open_metadata();
    int rv = fd < 0 ? fd : DROVER_EMALFORMED;
    for (unsigned tries = 0; rv == DROVER_EMALFORMED && tries < READ_TRIES; tries++) {
        rv = thin_map_counters(fd, ret_counters);
    }
    return rv;
}

int thin_snapshot_admit(enum thin_snapshot_use use, struct error *err)
{
    struct thin_counters counters = {0};
    int rv = read_counters(&counters);
    if (rv != 0) {
        return error_set(err, rv, "cannot read the snapshot counter of the storage pool: %s; see `dmesg`",
                         err_text(rv));
    }
    publish(&counters);
    if (counters.time >= THIN_SNAPSHOT_COUNTER_END - MARGIN ||
        (use == THIN_SNAPSHOT_ROUTINE && percent_of(&counters) >= THIN_SNAPSHOT_ROUTINE_PERCENT)) {
        return error_set(err, DROVER_ELIMIT,
                         "the storage pool has reached its lifetime snapshot limit: move its replicas to other hosts, "
                         "then run 'drover storage recreate'");
    }
    return 0;
}

void thin_snapshot_publish(void)
{
    struct thin_counters counters = {0};
    if (read_counters(&counters) == 0) {
        publish(&counters);
    }
}

int thin_snapshot_prepare(uint32_t thin_id, enum thin_snapshot_use use, struct error *err)
{
    char text[TEXT_SIZE];
    int rv = thin_snapshot_admit(use, err);
    if (rv != 0) {
        return rv;
    }
    (void)snprintf(text, sizeof(text), "delete %" PRIu32, thin_id);
    rv = device_map_message(POOL_DEVICE, text);
    return rv == 0 || rv == -ENODATA ? 0
                                     : error_set(err, rv, "the storage pool cannot take snapshots: %s", strerror(-rv));
}

int thin_snapshot_take(uint32_t thin_id, uint32_t origin_id, const char *disk_uid, struct error *err)
{
    char text[TEXT_SIZE], device[TEXT_SIZE];
    (void)snprintf(text, sizeof(text), "create_snap %" PRIu32 " %" PRIu32, thin_id, origin_id);
    (void)snprintf(device, sizeof(device), "drover-drover--%.16s", disk_uid != NULL ? disk_uid : "");
    int rv = disk_uid != NULL ? device_map_suspend(device) : 0;
    if (rv == 0) {
        rv = device_map_message(POOL_DEVICE, text);
        int resumed = disk_uid != NULL ? device_map_resume(device) : 0;
        rv = rv != 0 ? rv : resumed;
    }
    return rv != 0 ? error_set(err, rv, "the storage pool failed to take a snapshot: %s", strerror(-rv)) : 0;
}
