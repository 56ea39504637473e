/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/device_checks.h"

#include <string.h>

struct device_checks_device device_checks_lookup(const Drover__VmSpec *spec, const char *device)
{
    for (size_t i = 0; device[0] != '\0' && i < spec->n_disks; i++) {
        if (strcmp(spec->disks[i]->path, device) == 0) {
            return (struct device_checks_device){.disk = spec->disks[i]};
        }
    }
    for (size_t i = 0; device[0] != '\0' && i < spec->n_nics; i++) {
        if (strcmp(spec->nics[i]->mac, device) == 0) {
            return (struct device_checks_device){.nic = spec->nics[i]};
        }
    }
    return (struct device_checks_device){.disk = NULL};
}

bool device_checks_awaits(const Drover__VmRecord *vm, const char *device)
{
    const struct device_checks_device found = device_checks_lookup(vm->spec, device);
    uint64_t since_epoch = found.disk != NULL  ? found.disk->since_epoch
                           : found.nic != NULL ? found.nic->since_epoch
                                               : 0;
    return since_epoch != 0 && since_epoch == vm->epoch;
}

Drover__DeviceCheck *device_checks_find(const Drover__VmRecord *vm, const char *device)
{
    for (size_t i = 0; i < vm->n_device_checks; i++) {
        if (strcmp(vm->device_checks[i]->device, device) == 0) {
            return vm->device_checks[i];
        }
    }
    return NULL;
}

const char *device_checks_problem(const Drover__VmRecord *vm, const char *device)
{
    const Drover__DeviceCheck *check = device_checks_find(vm, device);
    return check != NULL && check->problem[0] != '\0' && device_checks_awaits(vm, device) ? check->problem : NULL;
}

Drover__DiskSpec *device_checks_due(const Drover__VmRecord *vm)
{
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        Drover__DiskSpec *disk = vm->spec->disks[i];
        if (disk->since_epoch != 0 && disk->since_epoch == vm->epoch && disk->disk[0] == '\0' && disk->disk_id == 0 &&
            device_checks_find(vm, disk->path) == NULL) {
            return disk;
        }
    }
    return NULL;
}
