/* SPDX-License-Identifier: Apache-2.0 */
/* The kernel's watchdog API: Documentation/watchdog/watchdog-api.rst. */
#include "fencing/watchdog_device.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/major.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"

struct watchdog_device {
    const struct watchdog_device_ops *ops;
    void *owner;
    int fd; /* -1: disarmed and closed */
    uint32_t timeout_ms;
    bool magic_close; /* may be disarmed by the magic character */
    bool nowayout;    /* takes that character, too, and goes on counting */
    char name[sizeof(((struct watchdog_info *)0)->identity) + 1];
};

static int real_open(void *owner, const char *path)
{
    return open(path, O_WRONLY | O_CLOEXEC);
}

static int real_ioctl(void *owner, int fd, unsigned long request, void *argument)
{
    return ioctl(fd, request, argument);
}

static long real_write(void *owner, int fd, const void *data, size_t size)
{
    return write(fd, data, size);
}

static int real_close(void *owner, int fd)
{
    return close(fd);
}

/* /dev/watchdog is another name of the first device, which alone has the attribute. */
static bool real_nowayout(void *owner, int fd)
{
    struct stat st;
    char path[80] = "/sys/class/watchdog/watchdog0/nowayout";
    char digit = '0';
    if (fstat(fd, &st) != 0) {
        return false;
    }
    if (major(st.st_rdev) != MISC_MAJOR) {
        (void)snprintf(path, sizeof(path), "/sys/dev/char/%u:%u/nowayout",
                       major(st.st_rdev), minor(st.st_rdev)); /* fits */
    }
    int attribute = open(path, O_RDONLY | O_CLOEXEC);
    if (attribute >= 0) {
        (void)!read(attribute, &digit, 1);
        (void)close(attribute);
    }
    return digit == '1';
}

static const struct watchdog_device_ops real_ops = {real_open, real_ioctl, real_write,
                                                    real_close, real_nowayout};

static int open_error(const char *path, int code, struct error *err)
{
    switch (code) {
    case ENOENT:
        return error_set(err, -code,
                         "no watchdog at %s: load this host's watchdog driver, or softdog (modprobe softdog)",
                         path);
    case EBUSY:
        return error_set(err, -code,
                         "the watchdog %s is in use by another program: stop it (sbd, watchdog, wdmd; systemd: "
                         "RuntimeWatchdogSec=0)",
                         path);
    case EACCES:
        return error_set(err, -code, "no permission to open the watchdog %s: run as root", path);
    default:
        return error_set(err, -code, "cannot open the watchdog %s: %s", path,
                         strerror(code));
    }
}

static int set_timeout(struct watchdog_device *device, const char *path,
                       uint32_t wanted_ms, uint32_t max_ms, struct error *err)
{
    int least = (int)((wanted_ms + 999) / 1000);
    int most = (int)(max_ms / 1000);
    int seconds = least;
    /* Some refuse what is too short for them, and keep what they had. A device of fixed
     * time-out refuses all: what it has is read back, and judged alike. */
    while (device->ops->ioctl(device->owner, device->fd, WDIOC_SETTIMEOUT, &seconds) < 0 &&
           errno == EINVAL && least < most) {
        seconds = ++least;
    }
    seconds = 0;
    if (device->ops->ioctl(device->owner, device->fd, WDIOC_GETTIMEOUT, &seconds) < 0) {
        int code = errno;
        return error_set(err, -code, "cannot read the timeout of the watchdog %s (%s): %s",
                         path, device->name, strerror(code));
    }
    if (seconds <= 0 || (uint64_t)seconds * 1000 > max_ms) {
        return error_set(
            err, DROVER_EBADINPUT,
            "the watchdog %s (%s) has a timeout of %d s, but 1 to %u s is required: choose another device, or softdog",
            path, device->name, seconds, max_ms / 1000);
    }
    device->timeout_ms = (uint32_t)seconds * 1000;
    return 0;
}

int watchdog_device_open(const char *path, uint32_t wanted_ms, uint32_t max_ms,
                         const struct watchdog_device_ops *ops, void *owner,
                         struct watchdog_device **ret_device, struct error *err)
{
    CHECK(wanted_ms > 0 && wanted_ms <= max_ms);
    struct watchdog_device *device = calloc(1, sizeof(*device));
    if (device == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    device->ops = ops != NULL ? ops : &real_ops;
    device->owner = owner;
    device->fd = device->ops->open(owner, path);
    if (device->fd < 0) {
        int error = open_error(path, errno, err);
        free(device);
        return error;
    }
    struct watchdog_info info = {0};
    int error;
    bool is_watchdog = device->ops->ioctl(owner, device->fd, WDIOC_GETSUPPORT, &info) >= 0;
    if (!is_watchdog) {
        error = error_set(err, DROVER_EBADINPUT,
                          "%s is not a watchdog: specify a device such as /dev/watchdog0",
                          path);
    } else {
        memcpy(device->name, info.identity, sizeof(info.identity)); /* NUL by calloc */
        device->magic_close = (info.options & WDIOF_MAGICCLOSE) != 0;
        device->nowayout =
            device->ops->nowayout != NULL && device->ops->nowayout(owner, device->fd);
        error = set_timeout(device, path, wanted_ms, max_ms, err);
    }
    if (error != 0 && (watchdog_device_disarm(device, NULL) == 0 || !is_watchdog)) {
        watchdog_device_free(device);
        return error;
    }
    *ret_device = device;
    return error;
}

void watchdog_device_free(struct watchdog_device *device)
{
    if (device == NULL) {
        return;
    }
    if (device->fd >= 0) {
        (void)device->ops->close(device->owner,
                                 device->fd); /* stays armed, as promised */
    }
    free(device);
}

int watchdog_device_feed(struct watchdog_device *device)
{
    CHECK(device->fd >= 0);
    int ignored = 0;
    if (device->ops->ioctl(device->owner, device->fd, WDIOC_KEEPALIVE, &ignored) < 0) {
        return -errno;
    }
    return 0;
}

int watchdog_device_disarm(struct watchdog_device *device, struct error *err)
{
    CHECK(device->fd >= 0);
    int options = WDIOS_DISABLECARD;
    /* This order is answered truly; the magic character is taken by all. */
    bool disarmed = !device->nowayout && device->ops->ioctl(device->owner, device->fd,
                                                            WDIOC_SETOPTIONS, &options) == 0;
    device->nowayout |= !disarmed && errno == EBUSY;
    if (!disarmed && !device->nowayout && device->magic_close) {
        disarmed = device->ops->write(device->owner, device->fd, "V", 1) == 1;
    }
    if (!disarmed) {
        return error_set(
            err, -EPERM,
            "cannot disarm the watchdog (%s, nowayout): the host is reset if it is no longer fed",
            device->name);
    }
    (void)device->ops->close(device->owner, device->fd); /* the fd is gone in any case */
    device->fd = -1;
    return 0;
}

uint32_t watchdog_device_timeout_ms(const struct watchdog_device *device)
{
    return device->timeout_ms;
}

bool watchdog_device_nowayout(const struct watchdog_device *device)
{
    return device->nowayout;
}

const char *watchdog_device_name(const struct watchdog_device *device)
{
    return device->name;
}
