/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/drbd/discard_limit.h"

#include <errno.h>
#include <linux/loop.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/loop_device.h"
#include "storage/name.h"

#define DISCARD_MOST "1073741824"

static struct storage_name setting_path(const struct device_map_info *device, const char *name)
{
    return name_format("/sys/dev/block/%u:%u/queue/%s", device->major, device->minor, name);
}

static uint64_t read_setting(const struct device_map_info *device, const char *name)
{
    char text[32] = "";
    return file_read_text(setting_path(device, name).text, text, sizeof(text)) > 0 ? strtoull(text, NULL, 10) : 0;
}

bool discard_limit_allows_any(const struct device_map_info *device)
{
    return read_setting(device, "discard_max_bytes") > 0;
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

int discard_lender_open(uint64_t bytes, struct discard_lender *ret_lender)
{
    struct device_map_info loop = {0};
    int file = memfd_create("drover-discard-limit", MFD_CLOEXEC);
    int device = file < 0 || ftruncate(file, (off_t)bytes) != 0 ? -errno : loop_device_open(file, 0, &loop);
    if (device < 0) {
        cleanup_fd(&file);
        return device;
    }
    *ret_lender = (struct discard_lender){.device = device, .file = file, .major = loop.major, .minor = loop.minor};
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
