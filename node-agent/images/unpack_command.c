/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/images/unpack_command.h"

#include <stdio.h>
#include <string.h>

#include "base/process.h"

void unpack_command_init(struct unpack_command *command, const char *vmm_path, const char *archive, const char *device,
                         const Drover__VmSpec *spec, uint64_t disk_id)
{
    *command = (struct unpack_command){.arguments = {command->program, archive, device}};
    process_beside(vmm_path, "drover-unpack", command->program, sizeof(command->program));

    size_t disk_count = spec == NULL ? 0 : spec->n_disks < LIMIT_VM_DISKS ? spec->n_disks : LIMIT_VM_DISKS;
    const char *own = "";
    for (size_t i = 0; i < disk_count; i++) {
        own = spec->disks[i]->disk_id == disk_id ? spec->disks[i]->mount : own;
    }
    size_t count = 3;
    size_t length = strlen(own);
    if (length > 0) {
        command->arguments[count++] = "--only";
        command->arguments[count++] = own;
    }
    for (size_t i = 0; i < disk_count; i++) {
        const char *mount = spec->disks[i]->mount;
        if (strncmp(mount, own, length) == 0 && mount[length] == '/') {
            command->arguments[count++] = "--exclude";
            command->arguments[count++] = mount;
        }
    }
}
