/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/repair/repair_device.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "node-agent/storage/dead_device.h"
#include "node-agent/storage/disk_pause.h"
#include "node-agent/storage/disk_pool.h"
#include "node-agent/storage/disk_work.h"
#include "node-agent/storage/storage_text.h"
#include "standby/extents.h"
#include "standby/seed.h"

#define POOL_DEVICE "drover-pool-tpool"
#define LOCK_MS     4000u
#define DRAIN_MS    2000u
#define NAME_SIZE   64

static int read_volume(void *owner, uint64_t offset, uint8_t *ret_data, size_t size)
{
    const struct volume *volume = owner;
    const struct extents_disk disk = {volume->fd, DISK_VOLUME_HEAD, volume->bytes - DISK_VOLUME_HEAD};
    return extents_read(&disk, offset, ret_data, size);
}

static bool drives_answer(void *owner)
{
    char dead[DISK_WORK_DEVICES];
    struct disk_pool_found pool;
    (void)owner;
    dead_device_find("drover-pool_tdata", dead, sizeof(dead));
    disk_pool_space(&pool);
    return dead[0] == '\0' && pool.ready;
}

int repair_device_open(struct repair_device *device, const Drover__RepairView *view, struct error *err)
{
    char name[NAME_SIZE];
    unsigned sector_bytes = 0;
    *device = (struct repair_device){.view = view, .live = view->snapshot_volume[0] == '\0', .lock = -1};
    (void)snprintf(name, sizeof(name), "drover-%.16s", view->uid);
    int rv = device->live ? volume_open_active(name, O_RDWR | O_DIRECT, &device->volume, err)
                          : volume_open(view->snapshot_volume, O_RDWR | O_DIRECT, &device->volume, err);
    if (rv != 0) {
        return rv;
    }
    bool small = ioctl(device->volume.fd, BLKPBSZGET, &sector_bytes) == 0 && sector_bytes == LOST_SECTOR_BYTES;
    device->reader =
        (struct repair_reader){read_volume, &device->volume, small ? LOST_SECTOR_BYTES : EXTENTS_BLOCK, drives_answer};
    device->chunk_bytes = disk_pool_chunk();
    return 0;
}

void repair_device_close(struct repair_device *device)
{
    if (device->live) {
        cleanup_fd(&device->volume.fd);
    } else {
        volume_close(&device->volume);
    }
}

static const char *layer(const struct repair_device *device, const char *suffix, char ret_name[NAME_SIZE])
{
    (void)snprintf(ret_name, NAME_SIZE, "drover-%.16s%s", device->view->uid, suffix);
    return ret_name;
}

/* Nobody writes through a layer that does not exist. */
static bool drain_guest(const struct repair_device *device)
{
    char name[NAME_SIZE];
    disk_pause_limit(DRAIN_MS);
    int rv = device_map_suspend(layer(device, "", name));
    disk_pause_unlimit();
    return rv == 0 || rv == -ENXIO;
}

static void defer_end(sigset_t *ret_before)
{
    sigset_t ends;
    (void)sigemptyset(&ends);
    (void)sigaddset(&ends, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &ends, ret_before);
}

int repair_device_hold(struct repair_device *device, bool drains)
{
    device->drained = !device->live;
    if (!device->live) {
        return 0;
    }
    int lock = disk_pause_lock(device->view->directory, device->view->uid, disk_pause_now_ms() + LOCK_MS);
    if (lock < 0) {
        return lock;
    }
    device->lock = lock;
    defer_end(&device->signals);
    device->drained = drains && drain_guest(device);
    int rv = disk_pause_hold(device->view->directory, device->view->uid);
    if (rv != 0) {
        repair_device_release(device);
    }
    return rv;
}

/* If this process is killed first, disk_snapshot_mend() resumes the layers. */
void repair_device_release(struct repair_device *device)
{
    char name[NAME_SIZE];
    if (device->lock < 0) {
        return;
    }
    disk_pause_release(device->view->directory, device->view->uid);
    if (device->drained) {
        (void)device_map_resume(layer(device, "", name));
    }
    (void)close(take_fd(&device->lock));
    (void)sigprocmask(SIG_SETMASK, &device->signals, NULL);
}

int repair_device_write(const struct repair_device *device, const struct repair_chunk *chunk)
{
    ssize_t written = pwrite(device->volume.fd, chunk->data, chunk->bytes, (off_t)(DISK_VOLUME_HEAD + chunk->offset));
    return written < 0 || fdatasync(device->volume.fd) != 0 ? -errno : written != (ssize_t)chunk->bytes ? -EIO : 0;
}

/* dm-thin treats each chunk that is older than its volume's last snapshot as shared, even without that snapshot. LVM never uses ID 0. */
int repair_device_relocate(const struct repair_device *device, struct error *err)
{
    const Drover__RepairView *view = device->view;
    sigset_t before;
    CLEANUP(cleanup_fd) int lock = seed_lock(view->directory, "thin", "0", true);
    defer_end(&before);
    int rv = lock < 0 ? lock
                      : seed_snapshot(0, (uint32_t)device->volume.thin_id, view->directory,
                                      device->live ? view->uid : NULL, err);
    rv = rv != 0 ? rv : device_map_message(POOL_DEVICE, "delete 0");
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return rv;
}

bool repair_device_peer_in_sync(const struct repair_device *device)
{
    struct drbd_state state;
    return disk_work_read_state(DISK_MINOR_FIRST + device->view->slot, &state) == 0 &&
           (state.link == DRBD_LINK_CONNECTED ? state.peer_disk == DRBD_DISK_UP_TO_DATE
                                              : state.disk == DRBD_DISK_INCONSISTENT && !state.primary);
}
