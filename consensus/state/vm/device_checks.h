/* SPDX-License-Identifier: Apache-2.0 */
/* What a host has found out about the devices that were added to its running VMs. Pure. */
#ifndef DROVER_CONSENSUS_STATE_VM_DEVICE_CHECKS_H
#define DROVER_CONSENSUS_STATE_VM_DEVICE_CHECKS_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

#define DEVICE_CHECKS_LEVEL 4u

/* At most one member is set. */
struct device_checks_device {
    Drover__DiskSpec *disk; /* or a CD-ROM drive */
    Drover__NicSpec *nic;
};

/* `device` is a path or a MAC, here and below. */
struct device_checks_device device_checks_lookup(const Drover__VmSpec *spec, const char *device);
/* Whether the running VM has yet to get this disk or NIC. */
bool device_checks_awaits(const Drover__VmRecord *vm, const char *device);
/* NULL: it has not been checked. */
Drover__DeviceCheck *device_checks_find(const Drover__VmRecord *vm, const char *device);
/* Why the device could not be hot-plugged; NULL: no attempt has failed. */
const char *device_checks_problem(const Drover__VmRecord *vm, const char *device);
/* The first hot-plugged disk that the guest must not get yet, because another VM may have it; NULL: none. */
Drover__DiskSpec *device_checks_due(const Drover__VmRecord *vm);

#endif
