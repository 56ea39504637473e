/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/drbd/discard_limit.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/name.h"

#define DISCARD_MOST "1073741824"
#define LOOP_TRIES   20u /* others take free loop devices, too */

static struct storage_name setting_path(const struct device_map_info *device, const char *name)
{
    return name_format("/sys/dev/block/%u:%u/queue/%s", device->major, device->minor, name);
}

static uint64_t read_setting(const struct device_map_info *device, const char *name)
{
    char text[32] = "";
    return file_read_text(setting_path(device, name).text, text, sizeof(text)) > 0 ? strtoull(text, NULL, 10) : 0;
}

bool discard_limit_is_lacking(const struct device_map_info *below)
{
    return read_setting(below, "discard_max_bytes") > UINT32_MAX && read_setting(below, "discard_max_hw_bytes") == 0;
}

void discard_limit_set(const struct device_map_info *device)
{
    if (read_setting(device, "discard_max_hw_bytes") == 0) {
        return; /* it would discard nothing at all from then on */
    }
    (void)file_write_text(setting_path(device, "discard_max_bytes").text, DISCARD_MOST); /* else it takes more space */
}

/* Its descriptor, or -errno. */
static int open_loop(int file)
{
    char path[32];
    const struct loop_config config = {.fd = (uint32_t)file, .info.lo_flags = LO_FLAGS_AUTOCLEAR};
    CLEANUP(cleanup_fd) int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    int number = control < 0 ? -1 : ioctl(control, LOOP_CTL_GET_FREE);
    if (number < 0) {
        return -errno;
    }
    (void)snprintf(path, sizeof(path), "/dev/loop%d", number);
    int device = open(path, O_RDWR | O_CLOEXEC);
    if (device < 0 || ioctl(device, LOOP_CONFIGURE, &config) != 0) {
        int error = -errno;
        cleanup_fd(&device);
        return error;
    }
    return device;
}

int discard_lender_open(uint64_t bytes, struct discard_lender *ret_lender)
{
    struct stat status;
    int file = memfd_create("drover-discard-limit", MFD_CLOEXEC);
    int device = file < 0 || ftruncate(file, (off_t)bytes) != 0 ? -errno : -EBUSY;
    for (unsigned i = 0; i < LOOP_TRIES && device == -EBUSY; i++) {
        device = open_loop(file);
    }
    if (device < 0 || fstat(device, &status) != 0) {
        int error = device < 0 ? device : -errno;
        cleanup_fd(&device);
        cleanup_fd(&file);
        return error;
    }
    *ret_lender = (struct discard_lender){
        .device = device, .file = file, .major = major(status.st_rdev), .minor = minor(status.st_rdev)};
    return 0;
}

int discard_lender_close(struct discard_lender *lender)
{
    /* The kernel checks no request against a size of 0. One sector is less than anybody asks for there. */
    int error = ftruncate(lender->file, 512) != 0 || ioctl(lender->device, LOOP_SET_CAPACITY) != 0 ? -errno : 0;
    cleanup_fd(&lender->device);
    cleanup_fd(&lender->file);
    return error;
}
