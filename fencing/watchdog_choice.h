/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses among the host's watchdogs. The first to register may be unusable: Intel AMT's needs at least 120 s. */
#ifndef DROVER_FENCING_WATCHDOG_CHOICE_H
#define DROVER_FENCING_WATCHDOG_CHOICE_H

#include <stdint.h>

#include "base/limits.h"

#define WATCHDOG_CHOICE_ANY         "/dev/watchdog"
#define WATCHDOG_CHOICE_DEVICES_MAX 32U /* the kernel's MAX_DOGS */

struct error;
struct watchdog_device;
struct watchdog_device_ops;

struct watchdog_choice {
    const char *root;   /* "" outside of tests: where /sys is */
    const char *device; /* only this one, unless it is WATCHDOG_CHOICE_ANY */
    uint32_t wanted_ms, max_ms;
    const struct watchdog_device_ops *ops;
    int (*load_softdog)(void *owner);
    void *owner;
    /* Gets each refused device that cannot be disarmed, and must feed it until the host is off. */
    void (*keep_refused)(void *keeper, struct watchdog_device *device);
    void *keeper;
};

/* The shortest timeout that /dev/watchdogINDEX accepts, or 0 if it does not say. Arms nothing. */
uint64_t watchdog_choice_min_timeout_ms(const char *root, unsigned index);

/* Arms the first usable device, or softdog if the host has only unusable ones. Fails with the first device's error. */
int watchdog_choice_open(const struct watchdog_choice *choice, struct watchdog_device **ret_device,
                         char ret_path[LIMIT_PATH_SIZE], struct error *err);

#endif
