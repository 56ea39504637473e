/* SPDX-License-Identifier: Apache-2.0 */
/* Commands that give a VM a device while it runs, and the taps that network cards need for it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "node-agent/vmms/vmm_command.h"
#include "node-agent/vmms/vmm_supervisor_internal.h"

/* Its folder is the epoch's: the order reaches no other VMM. */
static int control_path(const struct vmm *vmm, char *ret_path, size_t size)
{
    return vmm == NULL || vmm->launching
               ? DROVER_ENOTFOUND
               : vmm_folder_path(vmm->supervisor->run_directory, vmm->vm_id, vmm->epoch, "control.sock", ret_path, size);
}

int vmm_supervisor_disk_command(const struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch,
                                const Drover__DiskSpec *disk, unsigned followers, struct vmm_command *ret_command)
{
    char control[VMM_FOLDER_SOCKET_SIZE];
    int rv = control_path(vmm_supervisor_find(supervisor, vm_id, epoch), control, sizeof(control));
    return rv != 0 ? rv : vmm_command_add_disk(supervisor->vmm_program, control, disk, followers, ret_command);
}

int vmm_supervisor_check_command(const struct vmm_supervisor *supervisor, uint64_t vm_id, uint64_t epoch,
                                 const Drover__DiskSpec *disk, struct vmm_command *ret_command)
{
    char control[VMM_FOLDER_SOCKET_SIZE];
    int rv = control_path(vmm_supervisor_find(supervisor, vm_id, epoch), control, sizeof(control));
    return rv != 0 ? rv : vmm_command_check_disk(supervisor->vmm_program, control, disk, ret_command);
}

/* One that no card of the guest's has: cards come and go, so that a card's number is not its tap's. LIMIT_VM_NICS: none. */
static unsigned free_tap(struct vmm *vmm)
{
    char name[TAP_NAME_SIZE];
    for (unsigned i = 0; i < LIMIT_VM_NICS; i++) {
        tap_name(vmm->vm_id, vmm->epoch, i, name);
        unsigned at = 0;
        while (at < vmm->tap_count && strcmp(vmm->taps[at], name) != 0) {
            at++;
        }
        if (tap_delete(name) != 0 || at == LIMIT_VM_NICS) {
            continue;
        }
        memcpy(vmm->taps[at], name, sizeof(name));
        vmm->tap_count = at == vmm->tap_count ? at + 1 : vmm->tap_count;
        return at;
    }
    return LIMIT_VM_NICS;
}

int vmm_supervisor_nic_command(struct vmm_supervisor *supervisor, const Drover__VmRecord *vm, const Drover__NicSpec *nic,
                               struct vmm_command *ret_command, struct error *err)
{
    char control[VMM_FOLDER_SOCKET_SIZE];
    struct vmm *vmm = vmm_supervisor_find(supervisor, vm->vm_id, vm->epoch);
    int rv = control_path(vmm, control, sizeof(control));
    if (rv != 0) {
        return error_set(err, rv, "%s", err_text(rv));
    }
    unsigned tap = free_tap(vmm);
    if (tap == LIMIT_VM_NICS) {
        return error_set(err, DROVER_ELIMIT, "all of its taps are in use");
    }
    vmm->open_taps[tap] = nic->cluster_ports;
    /* Before the tap is made: should droverd die just now, the next one knows of it. */
    rv = vmm_save_record(vmm, vm);
    if (rv != 0) {
        return error_set(err, rv, "cannot write the VMM's record: %s", err_text(rv));
    }
    if (vmm_make_tap(vmm, tap, nic, err) != 0) {
        return DROVER_EBADINPUT;
    }
    if ((rv = vmm_command_add_nic(supervisor->vmm_program, control, nic, vmm->taps[tap], ret_command)) != 0) {
        (void)error_set(err, rv, "%s", err_text(rv));
    }
    return rv;
}
