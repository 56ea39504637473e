/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/flush_relay.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "storage/drbd/discard_limit.h"
#include "storage/loop_device.h"
#include "storage/name.h"

#define LAYER        "-flush"
#define LAYER_BYTES  4096u
#define SECTOR       512u
#define REMOVE_TRIES 40u
#define REMOVE_US    50000u

static struct device_map_table layer_table(const struct storage_name *below)
{
    return (struct device_map_table){.target = "linear", .parameters = below->text, .sectors = LAYER_BYTES / SECTOR};
}

/*
 * A table supports discards only if all its devices do, and a loop device does only if its file could write zeros when it was set up.
 * A thin volume cannot, so the layer begins on a lender.
 */
static int open_on_lender(const char *disk_uid, const struct discard_lender *lender, struct device_map_info *ret_loop)
{
    struct device_map_info layer;
    const struct storage_name below = name_format("%u:%u 0", lender->major, lender->minor);
    const struct device_map_table table = layer_table(&below);
    int error = device_map_create(name_of_layer(disk_uid, LAYER).text, name_format("DROVER-FLUSH-%s", disk_uid).text,
                                  &table, &layer);
    if (error != 0) {
        return error;
    }
    CLEANUP(cleanup_fd) int file = open(name_format("/dev/dm-%u", layer.minor).text, O_RDWR | O_CLOEXEC);
    return file < 0 ? -errno : loop_device_open(file, LAYER_BYTES, ret_loop);
}

int flush_relay_open(const char *disk_uid, const struct device_map_info *volume, struct device_map_info *ret_loop)
{
    struct discard_lender lender;
    const struct storage_name below = name_format("%u:%u 0", volume->major, volume->minor);
    const struct device_map_table table = layer_table(&below);
    int error = flush_relay_remove(disk_uid); /* of an interrupted attempt */
    error = error != 0 ? error : discard_lender_open(LAYER_BYTES, &lender);
    if (error != 0) {
        return error;
    }
    CLEANUP(cleanup_fd) int loop = open_on_lender(disk_uid, &lender, ret_loop);
    error = loop < 0 ? loop : device_map_swap(name_of_layer(disk_uid, LAYER).text, &table);
    (void)discard_lender_close(&lender); /* nothing reads it */
    if (error == 0 && !discard_limit_allows_any(ret_loop)) {
        error = -EOPNOTSUPP;
    }
    return error != 0 ? error : take_fd(&loop);
}

/* udev, or a program that lists all devices, can keep the loop device for a moment. */
int flush_relay_remove(const char *disk_uid)
{
    const struct storage_name name = name_of_layer(disk_uid, LAYER);
    int error = device_map_remove(name.text);
    for (unsigned i = 0; error == -EBUSY && i < REMOVE_TRIES; i++) {
        (void)usleep(REMOVE_US); /* woken early: tried early */
        error = device_map_remove(name.text);
    }
    return error;
}
