/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/loop_device.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "storage/name.h"
#include "storage/tool_run.h"

#define CONTROL     "/dev/loop-control"
#define TRIES       1000u /* others take free loop devices, too */
#define MODPROBE_MS 30000u

static int configure_free(int control, const struct loop_config *config, struct device_map_info *ret_device)
{
    struct stat status;
    int number = ioctl(control, LOOP_CTL_GET_FREE);
    CLEANUP(cleanup_fd) int fd = number < 0 ? -1 : open(name_format("/dev/loop%d", number).text, O_RDWR | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &status) != 0 || ioctl(fd, LOOP_CONFIGURE, config) != 0) {
        return number >= 0 && errno == ENXIO ? -EBUSY : -errno; /* its last user is just releasing it */
    }
    *ret_device = (struct device_map_info){.major = major(status.st_rdev), .minor = minor(status.st_rdev)};
    return take_fd(&fd);
}

int loop_device_open(int file, uint64_t offset_bytes, struct device_map_info *ret_device)
{
    const struct loop_config config = {.fd = (uint32_t)file,
                                       .info = {.lo_offset = offset_bytes, .lo_flags = LO_FLAGS_AUTOCLEAR}};
    CLEANUP(cleanup_fd) int control = open(CONTROL, O_RDWR | O_CLOEXEC);
    if (control < 0) {
        struct error unused; /* the open fails again */
        (void)tool_run((const char *const[]){"modprobe", "loop", NULL}, MODPROBE_MS, NULL, 0, &unused);
        control = open(CONTROL, O_RDWR | O_CLOEXEC);
    }
    int fd = control < 0 ? -errno : -EBUSY;
    for (unsigned i = 0; fd == -EBUSY && i < TRIES; i++) {
        fd = configure_free(control, &config, ret_device);
    }
    return fd;
}
