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
#include "standby/extents.h"
#include "storage/disk/bad_sector.h"
#include "storage/disk/disk_pause.h"
#include "storage/disk/disk_work.h"
#include "storage/disk/volume_head.h"
#include "storage/storage_text.h"

#define LOCK_MS  4000u
#define DRAIN_MS 2000u

static int read_volume(void *owner, uint64_t offset, uint8_t *ret_data, size_t size)
{
    const struct volume *volume = owner;
    const struct extents_disk disk = {volume->fd, DISK_VOLUME_HEAD, volume->bytes - DISK_VOLUME_HEAD};
    return extents_read(&disk, offset, ret_data, size);
}

static bool drives_answer(void *owner)
{
    const struct volume *volume = owner;
    return bad_sector_drives_answer(volume->pool);
}

int repair_device_open(struct repair_device *device, const Drover__RepairView *view, struct error *err)
{
    unsigned sector_bytes = 0;
    *device =
        (struct repair_device){.view = view, .live = view->snapshot_volume[0] == '\0', .lock = -1, .disk_lock = -1};
    device->pool = pool_open(view->pool);
    const struct storage_pool *pool = &device->pool;
    int rv = device->live
                 ? volume_open_active(pool, name_of_replica(view->uid).text, O_RDWR | O_DIRECT, &device->volume, err)
                 : volume_open(pool, view->snapshot_volume, O_RDWR | O_DIRECT, &device->volume, err);
    if (rv != 0) {
        return rv;
    }
    bool small = ioctl(device->volume.fd, BLKPBSZGET, &sector_bytes) == 0 && sector_bytes == LOST_SECTOR_BYTES;
    device->reader =
        (struct repair_reader){read_volume, &device->volume, small ? LOST_SECTOR_BYTES : EXTENTS_BLOCK, drives_answer};
    /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): pool_open() has set ops */
    device->chunk_bytes = pool->ops->chunk_bytes(pool);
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

/* Nobody writes through a layer that does not exist. */
static bool drain_guest(const struct repair_device *device)
{
    disk_pause_limit(DRAIN_MS);
    int rv = device_map_suspend(name_of_layer(device->view->uid, "").text);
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

static int lock_disk(const struct repair_device *device)
{
    return disk_pause_lock(device->view->directory, device->view->uid, disk_pause_now_ms() + LOCK_MS);
}

/* An order may have the disk's lock, and wait for a request that only this repair can end. */
int repair_device_hold(struct repair_device *device, bool drains)
{
    device->drained = !device->live;
    if (!device->live) {
        return 0;
    }
    CLEANUP(cleanup_fd) int disk_lock = lock_disk(device);
    int lock = disk_pause_lock_low(device->view->directory, device->view->uid, disk_pause_now_ms() + LOCK_MS);
    if (lock < 0) {
        return lock;
    }
    device->lock = lock;
    device->disk_lock = take_fd(&disk_lock);
    defer_end(&device->signals);
    device->drained = drains && device->disk_lock >= 0 && drain_guest(device);
    int rv = disk_pause_hold(device->view->directory, device->view->uid);
    if (rv != 0) {
        repair_device_release(device);
    }
    return rv;
}

/* If this process is killed first, disk_snapshot_mend() resumes the layers. */
void repair_device_release(struct repair_device *device)
{
    if (device->lock < 0) {
        return;
    }
    disk_pause_release(device->view->directory, device->view->uid);
    if (device->drained) {
        (void)device_map_resume(name_of_layer(device->view->uid, "").text);
    }
    (void)close(take_fd(&device->lock));
    if (device->disk_lock >= 0) {
        (void)close(take_fd(&device->disk_lock));
    }
    (void)sigprocmask(SIG_SETMASK, &device->signals, NULL);
}

int repair_device_write(const struct repair_device *device, const struct repair_chunk *chunk)
{
    ssize_t written = pwrite(device->volume.fd, chunk->data, chunk->bytes, (off_t)(DISK_VOLUME_HEAD + chunk->offset));
    return written < 0 || fdatasync(device->volume.fd) != 0 ? -errno : written != (ssize_t)chunk->bytes ? -EIO : 0;
}

int repair_device_relocate(const struct repair_device *device, struct error *err)
{
    const Drover__RepairView *view = device->view;
    sigset_t before;
    CLEANUP(cleanup_fd) int lock = device->live ? lock_disk(device) : -1;
    if (device->live && lock < 0) {
        return lock;
    }
    defer_end(&before);
    int rv = bad_sector_relocate(device->volume.pool, view->directory, device->volume.id,
                                 device->live ? view->uid : NULL, err);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return rv;
}

int repair_device_rewrite_head(struct repair_device *device, bool *ret_was_bad)
{
    struct volume_head head = {
        .pool = device->volume.pool, .folder = device->view->directory, .disk_uid = device->view->uid};
    *ret_was_bad = !volume_head_is_readable(&head);
    if (!*ret_was_bad) {
        return 0;
    }
    int rv = repair_device_hold(device, false);
    head.locked = device->disk_lock >= 0;
    rv = rv != 0 ? rv : volume_head_rewrite(&head);
    repair_device_release(device);
    return rv;
}

bool repair_device_peer_in_sync(const struct repair_device *device)
{
    struct drbd_state state;
    return disk_work_read_state(DISK_MINOR_FIRST + device->view->slot, &state) == 0 &&
           (state.link == DRBD_LINK_CONNECTED ? state.peer_disk == DRBD_DISK_UP_TO_DATE
                                              : state.disk == DRBD_DISK_INCONSISTENT && !state.primary);
}
