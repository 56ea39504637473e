/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/vmms/container_launch.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/process.h"

void container_launch_program(const char *vmm_program, char ret_path[LIMIT_PATH_SIZE])
{
    process_beside(vmm_program, "drover-container", ret_path, LIMIT_PATH_SIZE);
}

void container_launch_peer(uint64_t vm_id, uint64_t epoch, unsigned nic_index, char ret_name[TAP_NAME_SIZE])
{
    tap_name(vm_id, epoch, LIMIT_VM_NICS + nic_index, ret_name);
}

int container_launch_save(Drover__ContainerLaunch launch, const char *path, struct error *err)
{
    Drover__ContainerLink links[LIMIT_VM_NICS], *list[LIMIT_VM_NICS];
    char names[LIMIT_VM_NICS][2][TAP_NAME_SIZE];
    CHECK(launch.spec->n_nics <= LIMIT_VM_NICS);
    for (unsigned i = 0; i < launch.spec->n_nics; i++) {
        list[i] = &links[i];
        drover__container_link__init(list[i]);
        tap_name(launch.vm_id, launch.epoch, i, links[i].host = names[i][0]);
        container_launch_peer(launch.vm_id, launch.epoch, i, links[i].peer = names[i][1]);
    }
    launch.links = list;
    launch.n_links = launch.spec->n_nics;
    CLEANUP(cleanup_free) uint8_t *packed = malloc(drover__container_launch__get_packed_size(&launch));
    int rv = packed == NULL
                 ? -ENOMEM
                 : file_replace(path, packed, drover__container_launch__pack(&launch, packed), 0600, FILE_UNTIL_REBOOT);
    return rv == 0 ? 0 : error_set(err, rv, "cannot write %s: %s", path, err_text(rv));
}
