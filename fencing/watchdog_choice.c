/* SPDX-License-Identifier: Apache-2.0 */
#include "fencing/watchdog_choice.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "fencing/watchdog_device.h"

uint64_t watchdog_choice_min_timeout_ms(const char *root, unsigned index)
{
    char path[LIMIT_PATH_SIZE], seconds[16] = "";
    (void)snprintf(path, sizeof(path), "%s/sys/class/watchdog/watchdog%u/min_timeout", root, index);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && read(fd, seconds, sizeof(seconds) - 1) > 0 ? strtoull(seconds, NULL, 10) * 1000 : 0;
}

static int open_path(const struct watchdog_choice *choice, const char *path, struct watchdog_device **ret_device,
                     char ret_path[LIMIT_PATH_SIZE], struct error *err)
{
    struct watchdog_device *device = NULL;
    int rv = watchdog_device_open(path, choice->wanted_ms, choice->max_ms, choice->ops, choice->owner, &device, err);
    if (rv == 0) {
        *ret_device = device;
        (void)snprintf(ret_path, LIMIT_PATH_SIZE, "%s", path);
    } else if (device != NULL) {
        choice->keep_refused(choice->keeper, device);
    }
    return rv;
}

static int open_index(const struct watchdog_choice *choice, unsigned index, struct watchdog_device **ret_device,
                      char ret_path[LIMIT_PATH_SIZE], struct error *err)
{
    char path[32] = WATCHDOG_CHOICE_ANY; /* old drivers, such as IPMI's, have no numbered device */
    if (index > 0) {
        (void)snprintf(path, sizeof(path), WATCHDOG_CHOICE_ANY "%u", index);
    }
    /* Opening arms a device, and some cannot be stopped again. */
    uint64_t min_ms = watchdog_choice_min_timeout_ms(choice->root, index);
    if (min_ms > choice->max_ms) {
        return error_set(err, DROVER_EBADINPUT,
                         "the watchdog %s needs a timeout of %" PRIu64 " s, but 1 to %u s is required: load softdog",
                         path, min_ms / 1000, choice->max_ms / 1000);
    }
    return open_path(choice, path, ret_device, ret_path, err);
}

/* -ENOENT only if there is no device at all. */
static int open_first_usable(const struct watchdog_choice *choice, struct watchdog_device **ret_device,
                             char ret_path[LIMIT_PATH_SIZE], struct error *err)
{
    int first = open_index(choice, 0, ret_device, ret_path, err);
    for (unsigned index = 1; first != 0 && index < WATCHDOG_CHOICE_DEVICES_MAX; index++) {
        struct error other = {0};
        int rv = open_index(choice, index, ret_device, ret_path, &other);
        if (rv == 0) {
            return 0;
        }
        if (first == -ENOENT && rv != -ENOENT) {
            first = error_set(err, rv, "%s", other.text);
        }
    }
    return first;
}

int watchdog_choice_open(const struct watchdog_choice *choice, struct watchdog_device **ret_device,
                         char ret_path[LIMIT_PATH_SIZE], struct error *err)
{
    if (strcmp(choice->device, WATCHDOG_CHOICE_ANY) != 0) {
        return open_path(choice, choice->device, ret_device, ret_path, err);
    }
    int rv = open_first_usable(choice, ret_device, ret_path, err);
    /* On a host without any watchdog, droverd.service has already tried softdog. */
    if (rv == 0 || rv == -ENOENT || choice->load_softdog(choice->owner) != 0) {
        return rv;
    }
    return open_first_usable(choice, ret_device, ret_path, NULL) == 0 ? 0 : rv;
}
