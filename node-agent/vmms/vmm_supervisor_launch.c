/* SPDX-License-Identifier: Apache-2.0 */
/* How a VMM of the supervisor's begins: folder, lock, record, taps, process. */
#include <stdio.h>

#include "base/cleanup.h"
#include "base/id.h"
#include "consensus/state/vm/vm_answer_disc.h"
#include "node-agent/network/nics.h"
#include "node-agent/vmms/cloud_seed.h"
#include "node-agent/vmms/container_launch.h"
#include "node-agent/vmms/vlan.h"
#include "node-agent/vmms/vmm_command.h"
#include "node-agent/vmms/vmm_process.h"
#include "node-agent/vmms/vmm_supervisor_internal.h"
#include "node-agent/vmms/windows_answers.h"
#include "proto/container_spec.h"

int vmm_save_record(struct vmm *vmm, const Drover__VmRecord *vm)
{
    Drover__VmmRecord record = DROVER__VMM_RECORD__INIT;
    char boot_id[ID_TEXT_SIZE] = "";
    char *taps[LIMIT_VM_NICS];
    char *open_taps[LIMIT_VM_NICS];
    int rv = id_boot_text(boot_id);
    if (rv != 0) {
        return rv;
    }
    record.vm_id = vmm->vm_id;
    record.epoch = vmm->epoch;
    record.pid = vmm->pid;
    record.start_ticks = vmm->pid > 0 ? vmm_folder_start_ticks(vmm->pid) : 0;
    record.boot_id = boot_id;
    record.name = vm->spec->name;
    record.ha = vm->spec->ha;
    for (unsigned i = 0; i < vmm->tap_count; i++) {
        taps[i] = vmm->taps[i];
        if (vmm->open_taps[i]) {
            open_taps[record.n_open_taps++] = vmm->taps[i];
        }
    }
    record.taps = taps;
    record.n_taps = vmm->tap_count;
    record.open_taps = open_taps;
    return vmm_folder_record_save(vmm->supervisor->run_directory, &record);
}

int vmm_make_tap(struct vmm *vmm, unsigned index, const Drover__NicSpec *nic, struct error *err)
{
    const char *bridge = nic->bridge;
    char found[IFNAMSIZ];
    if (bridge[0] == '\0') {
        bridge = vmm->supervisor->default_bridge;
    }
    if (bridge[0] == '\0' && nics_bridge_find(found)) {
        bridge = found;
    }
    if (bridge[0] == '\0') {
        return error_set(err, DROVER_EBADINPUT,
                         "a NIC has no bridge, and this host has no default bridge: create one ('drover node bridge'), "
                         "or specify one for the NIC");
    }
    char vlan[IFNAMSIZ];
    int rv = 0;
    if (nic->vlan != 0) {
        rv = vlan_bridge(bridge, nic->vlan, vlan, err);
        bridge = vlan;
    }
    char peer[TAP_NAME_SIZE];
    container_launch_peer(vmm->vm_id, vmm->epoch, index, peer);
    rv = rv != 0           ? rv
         : vmm->container ? tap_create_pair(vmm->taps[index], peer, bridge, err)
                          : tap_create(vmm->taps[index], bridge, err);
    if (rv == 0 && nic->vlan == 0) {
        vlan_join_tap(vmm->taps[index]);
    }
    if (rv == 0) {
        vmm_guard_tap(vmm, index);
    }
    return rv;
}

static int make_taps(struct vmm *vmm, const Drover__VmSpec *spec, struct error *err)
{
    int rv = 0;
    for (unsigned i = 0; rv == 0 && i < spec->n_nics; i++) {
        rv = vmm_make_tap(vmm, i, spec->nics[i], err);
    }
    return rv;
}

static bool arrives_by_rdma(const Drover__VmRecord *vm,
                            const struct vmm_supervisor *supervisor)
{
    return supervisor->rdma && supervisor->incoming_rdma[0] != '\0' && vm->migration != NULL &&
           vm->migration->transport ==
               DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_RDMA;
}

static int run(struct vmm *vmm, const Drover__VmRecord *vm, bool incoming, int lock_fd,
               struct error *err)
{
    struct vmm_supervisor *supervisor = vmm->supervisor;
    char control[VMM_FOLDER_SOCKET_SIZE];
    char serial[VMM_FOLDER_SOCKET_SIZE];
    char screen[VMM_FOLDER_SOCKET_SIZE];
    char agent[VMM_FOLDER_SOCKET_SIZE];
    char vsock[VMM_FOLDER_SOCKET_SIZE];
    char log[VMM_FOLDER_PATH_SIZE];
    int rv = vmm_folder_path(supervisor->run_directory, vmm->vm_id, vmm->epoch,
                             "control.sock", control, sizeof(control));
    rv = rv != 0 ? rv
                 : vmm_folder_path(supervisor->run_directory, vmm->vm_id, vmm->epoch,
                                   "serial.sock", serial, sizeof(serial));
    rv = rv != 0 ? rv
                 : vmm_folder_path(supervisor->run_directory, vmm->vm_id, vmm->epoch,
                                   "vsock.sock", vsock, sizeof(vsock));
    rv = rv != 0 ? rv
                 : vmm_folder_path(supervisor->run_directory, vmm->vm_id, vmm->epoch,
                                   VMM_FOLDER_SCREEN, screen, sizeof(screen));
    rv = rv != 0 ? rv
                 : vmm_folder_path(supervisor->run_directory, vmm->vm_id, vmm->epoch,
                                   VMM_FOLDER_AGENT, agent, sizeof(agent));
    rv = rv != 0 ? rv
                 : vmm_folder_path(supervisor->run_directory, vmm->vm_id, vmm->epoch,
                                   "vmm.log", log, sizeof(log));
    if (rv != 0) {
        return error_set(err, rv, "%s is too long: set a shorter run directory",
                         supervisor->run_directory);
    }
    char seed[VMM_FOLDER_PATH_SIZE] = "";
    if (cloud_seed_wanted(vm->spec)) {
        rv = vmm_folder_path(supervisor->run_directory, vmm->vm_id, vmm->epoch, "seed.img", seed,
                             sizeof(seed));
        rv = rv != 0 ? rv : cloud_seed_save(vm->spec, seed, err);
        if (rv != 0) {
            return rv;
        }
    }
    char answers[VMM_FOLDER_PATH_SIZE] = "";
    if (vm_answer_disc_wanted(vm)) {
        rv = vmm_folder_path(supervisor->run_directory, vmm->vm_id, vmm->epoch, VM_ANSWER_DISC_FILE, answers, sizeof(answers));
        rv = rv != 0 ? rv : windows_answers_save(answers, err);
        if (rv != 0) {
            return rv;
        }
    }
    const struct vmm_command_options options = {
        .seed_path = seed,
        .answers_path = answers,
        .program = supervisor->vmm_program,
        .control_path = control,
        .serial_path = serial,
        .screen_path = screen,
        .agent_path = agent,
        .vsock_path = vsock,
        .incoming = incoming ? supervisor->incoming : NULL,
        .incoming_rdma = arrives_by_rdma(vm, supervisor) ? supervisor->incoming_rdma : NULL,
        .rdma = supervisor->rdma,
        .no_invariant_tsc = supervisor->no_invariant_tsc,
        .epoch = vmm->epoch,
        .patience_ms = supervisor->migration_patience_ms,
    };
    CLEANUP(vmm_command_done) struct vmm_command command = {0};
    rv = vmm_command_build(vm, &options, &command);
    if (rv != 0) {
        return error_set(err, rv, "cannot build the VMM command line: %s", err_text(rv));
    }
    return vmm_process_spawn(command.argv, lock_fd, log, &vmm->pid, &vmm->pidfd, err);
}

static int run_container(struct vmm *vmm, const Drover__VmRecord *vm, bool incoming, int lock_fd, struct error *err)
{
    struct vmm_supervisor *supervisor = vmm->supervisor;
    const char *run_directory = supervisor->run_directory;
    char folder[VMM_FOLDER_PATH_SIZE], file[VMM_FOLDER_PATH_SIZE], log[VMM_FOLDER_PATH_SIZE], verb[] = "run";
    int rv = vmm_folder_path(run_directory, vmm->vm_id, vmm->epoch, NULL, folder, sizeof(folder));
    rv = rv != 0 ? rv : vmm_folder_path(run_directory, vmm->vm_id, vmm->epoch, CONTAINER_LAUNCH_FILE, file, sizeof(file));
    rv = rv != 0 ? rv : vmm_folder_path(run_directory, vmm->vm_id, vmm->epoch, "vmm.log", log, sizeof(log));
    if (rv != 0) {
        return error_set(err, rv, "%s is too long: set a shorter run directory", run_directory);
    }
    Drover__ContainerLaunch launch = DROVER__CONTAINER_LAUNCH__INIT;
    launch.spec = vm->spec;
    launch.vm_id = vmm->vm_id;
    launch.epoch = vmm->epoch;
    /* It waits until the cluster knows whether it writes to a share. */
    bool waits = vm->spec->host_paths[0] != '\0';
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        waits = waits || vm->spec->disks[i]->disk_id == 0;
    }
    launch.paused = !incoming && (waits || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED);
    if (vm->late_writes != NULL && vm->late_writes->cause == DROVER__LATE_CAUSE__LATE_HOST_PATH) {
        launch.shared_path = vm->late_writes->path;
    }
    launch.incoming = incoming ? supervisor->incoming : launch.incoming;
    launch.patience_ms = supervisor->migration_patience_ms;
    char *const argv[] = {supervisor->container_program, verb, folder, NULL};
    rv = container_launch_save(launch, file, err);
    return rv != 0 ? rv : vmm_process_spawn(argv, lock_fd, log, &vmm->pid, &vmm->pidfd, err);
}

static int launch(struct vmm *vmm, const Drover__VmRecord *vm, bool incoming,
                  struct error *err)
{
    struct vmm_supervisor *supervisor = vmm->supervisor;
    if (vm->spec->n_nics > LIMIT_VM_NICS) {
        return error_set(err, DROVER_ELIMIT, "too many NICs (%zu)", vm->spec->n_nics);
    }
    int lock = vmm_folder_lock(supervisor->run_directory, vmm->vm_id, vmm->epoch, err);
    CLEANUP(cleanup_fd)
    int lock_fd = lock; /* our own: the VMM's copy holds the lock from then on */
    if (lock < 0) {
        return lock;
    }
    vmm->container = vm->spec->container;
    vmm->tap_count = (unsigned)vm->spec->n_nics;
    for (unsigned i = 0; i < vmm->tap_count; i++) {
        tap_name(vmm->vm_id, vmm->epoch, i, vmm->taps[i]);
        vmm->open_taps[i] = vm->spec->nics[i]->cluster_ports;
    }
    vmm->ports_round = supervisor->ports_round;
    /* Before the taps are made: should droverd die just now, the next one knows of them.
     */
    int rv = vmm_save_record(vmm, vm);
    if (rv != 0) {
        return error_set(err, rv, "cannot write the VMM's record: %s", err_text(rv));
    }
    rv = make_taps(vmm, vm->spec, err);
    rv = rv != 0 ? rv : (vmm->container ? run_container : run)(vmm, vm, incoming, lock_fd, err);
    if (rv != 0) {
        return rv;
    }
    vmm_process_spare(vmm->pid,
                      "0"); /* a guest may go before the programs that serve all */
    rv = vmm_save_record(vmm, vm);
    rv = rv != 0 ? rv : vmm_watch(vmm);
    rv = rv != 0 ? rv : vmm_start_client(vmm);
    if (rv != 0) {
        vmm_process_kill(vmm->pidfd);
        return error_set(err, rv, "cannot watch the VMM: %s", err_text(rv));
    }
    return 0;
}

void vmm_launch(struct vmm *vmm, const Drover__VmRecord *record, bool incoming)
{
    struct error err = {0};
    if (launch(vmm, record, incoming, &err) != 0) {
        (void)snprintf(vmm->reason, sizeof(vmm->reason), "%.255s", err.text);
        vmm_ended(vmm);
    }
}
