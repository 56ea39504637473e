/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/host/agent_host.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/raft/raft_node.h"
#include "consensus/state/cluster_state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/id.h"
#include "base/limits.h"
#include "base/log.h"
#include "fencing/keeper_policy.h"
#include "node-agent/agent/auth/agent_session_key.h"
#include "node-agent/agent/backup/agent_backup_files.h"
#include "node-agent/agent/backup/agent_backup_restore.h"
#include "node-agent/agent/backup/agent_backup_state.h"
#include "node-agent/agent/backup/agent_backups.h"
#include "node-agent/agent/backup/agent_offsite.h"
#include "node-agent/agent/backup/agent_restore_tests.h"
#include "node-agent/agent/cluster/agent_selftest.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/agent_parts.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_address.h"
#include "node-agent/agent/host/agent_hardware.h"
#include "node-agent/agent/host/agent_ports.h"
#include "node-agent/agent/image/agent_downloads.h"
#include "node-agent/agent/image/agent_images.h"
#include "node-agent/agent/image/agent_readers.h"
#include "node-agent/agent/image/image_context.h"
#include "node-agent/agent/import/agent_imports.h"
#include "node-agent/agent/migration/agent_networks.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/agent/storage/agent_shared.h"
#include "node-agent/agent/storage/agent_snapshot_removal.h"
#include "node-agent/agent/storage/agent_snapshots.h"
#include "node-agent/agent/update/agent_update_check.h"
#include "node-agent/agent/update/agent_updates.h"
#include "node-agent/agent/vm/agent_hotplug.h"
#include "node-agent/config/config.h"
#include "node-agent/config/own_ips.h"
#include "node-agent/config/own_name.h"
#include "node-agent/decide/host/host_clock.h"
#include "node-agent/decide/host/host_core.h"
#include "node-agent/decide/host/migration_budget.h"
#include "node-agent/decide/storage/shared_loss.h"
#include "node-agent/guests/port_probe.h"
#include "node-agent/metrics/metrics_read.h"
#include "node-agent/peers/propose.h"
#include "node-agent/storage/disk_engine.h"
#include "node-agent/vmms/old_weight.h"
#include "node-agent/vmms/vmm_processor.h"
#include "node-agent/vmms/vmm_supervisor.h"
#include "node-agent/watchdog/keeper.h"
#include "proto/unix_files.h"

/* For the watchdog's keeper to say what it has; a lease where that is longer: slow hosts have long ones. */
#define KEEPER_WAIT_MS 5000u
#define STRANDED_MAX   256u /* in one request: a single VM that can fail over decides */

/* Another disc for a VM, while its image is being opened. */
struct disc_order {
    bool is_out; /* one at a time: storage that does not answer must not gather them */
    uint64_t vm_id, epoch;
    uint32_t drive;
    char path[IMAGE_PATH_SIZE];
};

#define KERNEL_LOOK_MS 5000u

struct agent_host {
    struct agent_host_config config;
    const struct member_context *context;
    struct vmm_supervisor *supervisor; /* NULL at a witness */
    struct keeper_client *keeper;      /* NULL at a witness */
    struct agent_shared *shared;
    struct agent_disks *disks;
    struct agent_snapshots *snapshots;
    struct agent_snapshot_removal snapshot_removal;
    struct agent_images *images;
    struct agent_backups *backups;
    struct agent_backup_restore *backup_disks;
    struct agent_imports *imports;
    struct agent_updates *updates;
    struct agent_update_check *update_check;
    struct agent_selftest *selftest;
    struct agent_backup_state *backup_state;
    struct agent_restore_tests *backup_proofs;
    struct agent_offsite *copies;
    struct agent_backup_files *backup_files;
    struct agent_downloads *downloads;
    struct agent_readers *readers;
    struct agent_hotplug *plug;
    struct agent_networks *networks;
    struct host_core *core; /* NULL until the keeper has said what watchdog there is */
    uint64_t core_at_ms;    /* made then even without a word of the keeper */
    uint64_t watchdog_told; /* what the core was made with */
    char hardware[ID_TEXT_SIZE];
    struct vmm_processor processor;
    char listen[LIMIT_ADDRESS_SIZE]; /* empty: not known */
    uint64_t ports_index;            /* of the log: what guests' taps were told is as of then */
    bool unwanted;                   /* a watchdog is armed still, and none is configured */
    uint64_t keeper_lost_at_ms;      /* 0: it is there */
    char machine_guid[ID_TEXT_SIZE]; /* empty: it has none */
    char log_stall[ERROR_TEXT_SIZE]; /* as last logged; empty: none */
    struct metrics_huge_pages huge_pages;
    uint64_t kernel_look_ms; /* when they are read next */
    struct disc_order disc;
    struct port_probes probes;
    struct own_name *rdma_name; /* being looked up; NULL: not */
    struct agent_parts all;
};

static bool has_core(const struct agent_host *host)
{
    return host->core != NULL && host->context->active;
}

static void fail(const struct agent_host *host, const char *text)
{
    host->context->failed(host->context->owner, text);
}

/* ---- what the VMMs report ---- */

static void on_vmm_status(void *owner, const Drover__VmStatus *status)
{
    struct agent_host *host = owner;
    if (has_core(host)) {
        host_core_vmm_status(host->core, status, clock_now_ms());
        agent_turn_wake(host->context->turn);
    }
}

static void on_vmm_gone(void *owner, uint64_t vm_id, uint64_t epoch, const char *reason, bool guest_powered_off)
{
    struct agent_host *host = owner;
    log_notice(host->context->log, "a VMM has exited vm=%" PRIu64 " epoch=%" PRIu64 " why=%s", vm_id, epoch, reason);
    if (has_core(host)) {
        host_core_vmm_gone(host->core, vm_id, epoch, reason, guest_powered_off, clock_now_ms());
        agent_turn_wake(host->context->turn);
    }
}

static void on_vmm_order_failed(void *owner, uint64_t vm_id, uint64_t epoch, int error, const char *text)
{
    struct agent_host *host = owner;
    if (has_core(host)) {
        host_core_vmm_order_failed(host->core, vm_id, epoch, error, text, clock_now_ms());
        agent_turn_wake(host->context->turn);
    }
}

static void on_vmm_scan_done(void *owner)
{
    struct agent_host *host = owner;
    if (has_core(host)) {
        log_info(host->context->log, "VMMs found running count=%zu", vmm_supervisor_count(host->supervisor));
        host_core_scan_done(host->core, clock_now_ms());
        agent_turn_wake(host->context->turn);
    }
}

static void on_note(void *owner, const char *text)
{
    const struct agent_host *host = owner;
    log_info(host->context->log, "%s", text);
}

static const struct vmm_supervisor_ops supervisor_ops = {
    .status = on_vmm_status,
    .gone = on_vmm_gone,
    .order_failed = on_vmm_order_failed,
    .scan_done = on_vmm_scan_done,
    .note = on_note,
};

/* ---- what the host's decisions ask for ---- */

static void op_start_vmm(void *owner, const Drover__VmRecord *vm, uint64_t epoch, bool incoming)
{
    struct agent_host *host = owner;
    log_notice(host->context->log, "starting a VMM vm=%" PRIu64 " name=%s epoch=%" PRIu64 "%s", vm->vm_id,
               vm->spec != NULL ? vm->spec->name : "?", epoch, incoming ? " incoming" : "");
    CHECK(host->supervisor != NULL); /* witnesses own no VMs */
    const Drover__ClusterState *state = cluster_state_view(host->context->state);
    vmm_supervisor_allow_rdma(host->supervisor, state->allow_unencrypted_rdma);
    vmm_supervisor_allow_invariant_tsc(host->supervisor, host_clock_is_common(state, host->context->self.host_id));
    Drover__VmRecord *local = agent_images_resolve(host->images, vm);
    if (local == NULL || agent_selftest_resolve(host->selftest, local) != 0) {
        drover__vm_record__free_unpacked(local, NULL);
        fail(host, "out of memory");
        return;
    }
    vmm_supervisor_start(host->supervisor, local, epoch, incoming);
    drover__vm_record__free_unpacked(local, NULL);
}

static void disc_opened(void *owner, struct unix_files *files)
{
    struct agent_host *host = owner;
    Drover__ControlDisc disc = DROVER__CONTROL_DISC__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    host->disc.is_out = false;
    if (agent_parts_closing(&host->all) ||
        !agent_hotplug_disc(host->plug, host->disc.vm_id, host->disc.epoch, host->disc.path, files->count > 0)) {
        unix_files_done(files);
        return;
    }
    disc.drive = host->disc.drive;
    disc.path = host->disc.path;
    disc.or_empty = true;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_DISC;
    request.disc = &disc;
    vmm_supervisor_order_with(host->supervisor, host->disc.vm_id, host->disc.epoch, &request, files);
}

/* It is sent once its image is open. Asked for again until the VMM has it. */
static void order_disc(struct agent_host *host, uint64_t vm_id, uint64_t epoch, const Drover__ControlDisc *disc)
{
    if (host->disc.is_out) {
        return;
    }
    host->disc.vm_id = vm_id;
    host->disc.epoch = epoch;
    host->disc.drive = disc->drive;
    host->disc.is_out = agent_images_open_disc(host->images, disc->path, host->disc.path, disc_opened, host) == 0;
}

static void op_order_vmm(void *owner, uint64_t vm_id, uint64_t epoch, const Drover__ControlRequest *request)
{
    struct agent_host *host = owner;
    CHECK(host->supervisor != NULL);
    if (request->order_case == DROVER__CONTROL_REQUEST__ORDER_DISC && request->disc->path[0] != '\0') {
        order_disc(host, vm_id, epoch, request->disc);
        return;
    }
    if (request->order_case == DROVER__CONTROL_REQUEST__ORDER_ADD_DISK) {
        agent_hotplug_disk(host->plug, host->supervisor, vm_id, epoch, request->add_disk->disk);
        return;
    }
    if (request->order_case == DROVER__CONTROL_REQUEST__ORDER_ADD_NIC) {
        agent_hotplug_nic(host->plug, host->supervisor, vm_id, epoch, request->add_nic->place);
        return;
    }
    if (!host->config.take_order(host->config.owner, vm_id, epoch, request)) {
        vmm_supervisor_order(host->supervisor, vm_id, epoch, request);
    }
}

/* The cluster was told of a watchdog, and nobody is there to keep it. */
static bool is_unguarded(const struct agent_host *host)
{
    return host->keeper_lost_at_ms != 0 && host->watchdog_told != 0;
}

static void on_handed_on(void *owner, int error, uint64_t index, const struct apply_result *result)
{
    (void)owner;
    (void)error; /* asked again with the next request */
    (void)index;
    (void)result;
}

/*
 * Below cluster level 3 the leader may not know HostStall, so a host with stranded VMs stops asking for its lease by itself.
 * They start where their other replicas are, as if it had lost its network. A leader does not judge itself.
 */
static bool yields(const struct agent_host *host, uint64_t leader)
{
    bool silent = host->config.watchdog->armed_ms != 0 && cluster_state_view(host->context->state)->level < 3;
    if (silent) {
        log_warn(host->context->log, "this host's disk storage is not responding: its VMs will fail over");
    }
    if (silent && leader == host->context->self.host_id) {
        (void)raft_request_transfer(agent_raft_node(host->config.raft), 0, on_handed_on, NULL);
    }
    return silent;
}

static void op_send_lease_request(void *owner, const Drover__LeaseRequest *request)
{
    const struct agent_host *host = owner;
    if (is_unguarded(host)) {
        return; /* a new keeper is there long before the lease is over, or never */
    }
    uint64_t leader = agent_raft_leader(host->config.raft, NULL);
    uint64_t stranded[STRANDED_MAX];
    size_t stranded_count = agent_disks_stranded(host->disks, clock_now_ms(), stranded, STRANDED_MAX);
    if (stranded_count > 0 && yields(host, leader)) {
        return;
    }
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_LEASE_REQUEST;
    Drover__LeaseRequest full_request = *request;
    Drover__HostStall stall = DROVER__HOST_STALL__INIT;
    if (stranded_count > 0) {
        stall = request->stall != NULL ? *request->stall : stall;
        stall.stranded_vm_ids = stranded;
        stall.n_stranded_vm_ids = stranded_count;
        full_request.stall = &stall;
    }
    full_request.unix_ms = clock_wall_ms();
    full_request.boottime_ms = clock_now_ms();
    full_request.machine_guid = (char *)(uintptr_t)host->machine_guid; /* only packed from */
    agent_disks_report(host->disks, &full_request);
    agent_shared_report(host->shared, &full_request);
    agent_images_report(host->images, &full_request);
    agent_backup_restore_report(host->backup_disks, &full_request);
    message.lease_request = &full_request;
    if (leader != 0) {
        (void)agent_peers_send(host->config.peers, leader, &message); /* asked again soon */
    }
}

/* One proposal of the host's; also the deferred word that it could not even be made. */
struct host_proposal {
    struct agent_deferred deferred;
    struct agent_host *host;
    uint64_t proposal_id;
    int error;
};

static void proposal_end(struct host_proposal *proposal, int error, const char *text)
{
    const struct agent_host *host = proposal->host;
    if (has_core(host)) {
        host_core_proposal_done(host->core, proposal->proposal_id, error, text, clock_now_ms());
    }
    agent_turn_wake(host->context->turn);
    free(proposal);
}

static void on_proposed(void *owner, const struct propose_answer *answer)
{
    proposal_end(owner, answer->error, answer->text);
}

static void run_proposal_failed(struct agent_deferred *deferred)
{
    struct host_proposal *proposal = (struct host_proposal *)deferred;
    proposal_end(proposal, proposal->error, err_text(proposal->error));
}

static void op_propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    struct agent_host *host = owner;
    struct host_proposal *proposal = calloc(1, sizeof(*proposal));
    if (proposal == NULL) {
        fail(host, "out of memory");
        return;
    }
    proposal->host = host;
    proposal->proposal_id = proposal_id;
    int rv = propose_command(host->config.propose, command, clock_now_ms(), 2 * host->context->timing.lease_ms,
                             on_proposed, proposal);
    if (rv != 0) {
        proposal->error = rv;
        proposal->deferred.run = run_proposal_failed;
        agent_turn_defer(host->context->turn, &proposal->deferred);
    }
}

static void op_lease_changed(void *owner, uint64_t deadline_ns)
{
    struct agent_host *host = owner;
    if (host->keeper != NULL) {
        keeper_client_lease(host->keeper, deadline_ns);
    }
}

static bool op_disks_open(void *owner, const Drover__VmRecord *vm)
{
    const struct agent_host *host = owner;
    return agent_disks_open(host->disks, vm) && agent_images_there(host->images, vm);
}

static bool op_disks_lost(void *owner, const Drover__VmRecord *vm)
{
    const struct agent_host *host = owner;
    return agent_disks_lost(host->disks, vm, clock_now_ms()) ||
           agent_shared_cannot_open(host->shared, vm, clock_now_ms());
}

static const Drover__VmStatus *status_of_vm(const void *owner, const Drover__VmRecord *vm)
{
    const struct agent_host *host = owner;
    return vmm_supervisor_status(host->supervisor, vm->vm_id, vm->epoch);
}

static bool op_pool_lost(void *owner, const Drover__VmRecord *vm)
{
    const struct agent_host *host = owner;
    const struct shared_loss_view view = {host->context->state, status_of_vm, host};
    return agent_shared_is_lost(host->shared, vm, clock_now_ms()) && shared_loss_restarts(&view, vm);
}

static uint32_t look_after_shared(struct agent_host *host, bool settled)
{
    const Drover__ClusterState *record = cluster_state_view(host->context->state);
    const Drover__VmStatus *status = NULL;
    for (size_t i = 0; record->n_pools > 0 && host_core_vmm_at(host->core, i, &status); i++) {
        bool is_still = status != NULL && status->run_state != DROVER__VM_RUN_STATE__VM_RUN_RUNNING &&
                        keeper_policy_vm_is_still(status);
        const Drover__VmRecord *vm = is_still ? cluster_state_vm(host->context->state, status->vm_id) : NULL;
        if (vm != NULL && shared_loss_strands_vmm(record, vm, host->context->self.host_id)) {
            vmm_supervisor_disown(host->supervisor, status->vm_id, status->epoch);
        }
    }
    bool vacated = host_core_is_leaving(host->core) && !host_core_vmm_at(host->core, 0, &status);
    return agent_shared_tick(host->shared, settled, vacated);
}

static bool op_disks_stuck(void *owner, const Drover__VmRecord *vm)
{
    const struct agent_host *host = owner;
    return agent_disks_stuck(host->disks, vm, clock_now_ms());
}

/* Its requests fail once the log shows that the VM has left. They reach no replica that counts. */
static void disown_stuck_vmms(const struct agent_host *host)
{
    const struct cluster_vms *vms = cluster_state_host_vms(host->context->state, host->context->self.host_id);
    for (size_t i = 0; host->supervisor != NULL && i < vms->count; i++) {
        const Drover__VmRecord *vm = vms->at[i];
        if (vm->late_writes == NULL && agent_disks_hang(host->disks, vm, clock_now_ms())) {
            vmm_supervisor_disown(host->supervisor, vm->vm_id, vm->epoch);
        }
    }
}

static bool op_disks_stand(void *owner, const Drover__VmRecord *vm)
{
    const struct agent_host *host = owner;
    return agent_disks_stand(host->disks, vm, clock_now_ms());
}

static bool op_disks_closed(void *owner)
{
    const struct agent_host *host = owner;
    return agent_disks_closed(host->disks) && agent_shared_is_vacated(host->shared);
}

static bool op_port_answers(void *owner, const Drover__VmRecord *vm)
{
    struct agent_host *host = owner;
    const Drover__VmStatus *status =
        vmm_supervisor_status(host->supervisor, vm->vm_id, vm->epoch); /* newer than the record */
    return status != NULL && port_probe_ask(&host->probes, vm->vm_id, status->addresses, status->n_addresses,
                                            (uint16_t)vm->spec->ready_port, clock_now_ms());
}

static const char *op_log_stall(void *owner)
{
    struct agent_host *host = owner;
    char text[ERROR_TEXT_SIZE] = "";
    bool stalled = raft_status_stall(agent_raft_node(host->config.raft), text, sizeof(text));
    if (stalled && strcmp(text, host->log_stall) != 0) {
        log_error(host->context->log, "this host cannot write the cluster log: %s", text);
    } else if (!stalled && host->log_stall[0] != '\0') {
        log_notice(host->context->log, "this host can write the cluster log again");
    }
    memcpy(host->log_stall, text, sizeof(text));
    return stalled ? host->log_stall : NULL;
}

static const struct host_core_ops core_ops = {
    .log_stall = op_log_stall,
    .port_answers = op_port_answers,
    .disks_closed = op_disks_closed,
    .disks_lost = op_disks_lost,
    .disks_stuck = op_disks_stuck,
    .pool_lost = op_pool_lost,
    .disks_stand = op_disks_stand,
    .start_vmm = op_start_vmm,
    .disks_open = op_disks_open,
    .order_vmm = op_order_vmm,
    .send_lease_request = op_send_lease_request,
    .propose = op_propose,
    .lease_changed = op_lease_changed,
    .note = on_note,
};

/* ---- making the core ---- */

static struct config_memory memory_for_vms(const struct agent_host *host)
{
    struct sysinfo info;
    if (host->context->identity->witness || sysinfo(&info) != 0) {
        return (struct config_memory){0};
    }
    return config_memory_for_vms(host->context->config, (uint64_t)info.totalram * info.mem_unit);
}

static int make_core(struct agent_host *host, struct error *err)
{
    const struct member_context *context = host->context;
    long cpus = sysconf(_SC_NPROCESSORS_ONLN);
    agent_hardware_text("", host->hardware, sizeof(host->hardware));
    (void)agent_address_listen(context->config->listen, context->identity->address, host->listen,
                               NULL); /* it listens there by now */
    struct agent_clock clock = {0};
    if (!context->identity->witness) {
        clock = agent_hardware_clock();
    }
    bool known =
        host->supervisor != NULL && vmm_processor_ask(vmm_supervisor_program(host->supervisor), &host->processor);
    const struct config_memory memory = memory_for_vms(host);
    struct host_core_identity identity = {
        .host_id = context->self.host_id,
        .boot_id = context->self.boot_id,
        .incarnation = context->self.incarnation,
        .memory_bytes = memory.limit_bytes,
        .memory_budget_bytes = memory.budget_bytes,
        .cpus = host->context->identity->witness || cpus < 1 ? 0 : (uint32_t)cpus,
        .watchdog_ms = host->config.watchdog->armed_ms,
        .hardware = host->hardware,
        .tsc_khz = clock.khz,
        .tsc_scaling = clock.scales,
        .processor = known ? &host->processor.told : NULL,
        .cpu_traits = known ? host->processor.traits : NULL,
        .version = DROVER_VERSION,
        .start_pause_ms = host->context->config->start_pause_s * (uint32_t)MS_PER_S,
        .address = context->identity->address,
        .api_address = context->identity->api_address,
        .listen = host->listen,
        .key_sha256 = context->key_sha256,
        .session_key = agent_session_key_public(context->session_key),
        .move_bandwidth = host->context->config->move_bandwidth,
    };
    _Static_assert(CONFIG_MOVE_BANDWIDTH_AUTO == MIGRATION_BUDGET_AUTO, "passed on as it is");
    if (identity.move_bandwidth != 0 && identity.move_bandwidth != MIGRATION_BUDGET_AUTO) {
        log_notice(host->context->log, "bandwidth limit for outgoing migrations bytes_per_s=%" PRIu64,
                   identity.move_bandwidth);
    }
    host->watchdog_told = host->config.watchdog->armed_ms;
    int rv = host_core_create(&context->timing, &identity, &core_ops, host, &host->core);
    if (rv != 0) {
        return error_set(err, rv, "cannot initialize the host controller: %s", err_text(rv));
    }
    host_core_networks(host->core, agent_networks_tick(host->networks, clock_now_ms()));
    if (host->supervisor == NULL) {
        host_core_scan_done(host->core, clock_now_ms());
        return 0;
    }
    return vmm_supervisor_scan(host->supervisor, err);
}

static void make_core_or_fail(struct agent_host *host)
{
    struct error err = {0};
    if (host->core == NULL && make_core(host, &err) != 0) {
        fail(host, err.text);
    }
    agent_turn_wake(host->context->turn);
}

/* ---- the watchdog's keeper ---- */

static void on_keeper_ready(void *owner, uint32_t watchdog_ms, const char *text)
{
    struct agent_host *host = owner;
    struct agent_watchdog *watchdog = host->config.watchdog;
    if (!host->context->active) {
        return;
    }
    /* VMs run under it: the cluster must know first that it goes. */
    host->unwanted = watchdog_ms != 0 && strcmp(host->context->config->watchdog, "none") == 0;
    if (host->unwanted) {
        watchdog_ms = 0;
        text = "it is disabled in the configuration";
    }
    watchdog->armed_ms = watchdog_ms;
    host->keeper_lost_at_ms = 0;
    (void)snprintf(watchdog->text, sizeof(watchdog->text), "%s", text);
    if (watchdog_ms == 0) {
        log_warn(host->context->log,
                 "no watchdog: if this host fails, its VMs fail over only after it is confirmed powered off why=%s",
                 text);
    } else {
        log_notice(host->context->log, "the watchdog is armed timeout_ms=%u", watchdog_ms);
    }
    if (host->core != NULL && host->watchdog_told != watchdog_ms) {
        fail(host, "the watchdog differs from the one that was reported to the cluster");
        return;
    }
    make_core_or_fail(host);
}

static void on_keeper_lost(void *owner, const char *text)
{
    struct agent_host *host = owner;
    log_error(host->context->log, "lost the connection to the watchdog daemon err=%s", text);
    if (host->keeper_lost_at_ms == 0) {
        host->keeper_lost_at_ms = clock_now_ms();
        agent_turn_wake(host->context->turn);
    }
}

static const struct keeper_client_ops keeper_ops = {.ready = on_keeper_ready, .lost = on_keeper_lost};

static int take_rdma_address(struct agent_host *host, const char *ip, struct error *err)
{
    char address[LIMIT_ADDRESS_SIZE];
    if (config_join_address(ip, 0, address, sizeof(address)) != 0) {
        return error_set(err, DROVER_EBADINPUT, "rdma-address is too long: specify an address of this host");
    }
    vmm_supervisor_take_rdma(host->supervisor, address);
    return 0;
}

static void on_rdma_named(void *owner, const struct own_ips *named)
{
    struct agent_host *host = owner;
    struct own_ips cards;
    own_ips_read(&cards);
    const char *ip = own_ips_choose(named, &cards, "");
    host->rdma_name = NULL;
    if (ip[0] != '\0' && host->supervisor != NULL) {
        (void)take_rdma_address(host, ip, NULL); /* an IP address fits */
    }
}

/* Others are told a number: here, this host's name may mean 127.0.1.1. Until it is known VMs come in by the sockets only. */
static int find_rdma_address(struct agent_host *host, const char *own, struct error *err)
{
    const char *configured = host->context->config->rdma_address;
    const char *dedicated = host->context->config->migration_address;
    char first[INET6_ADDRSTRLEN];
    (void)snprintf(first, sizeof(first), "%.*s", (int)strcspn(dedicated, " "), dedicated);
    const char *address = configured[0] != '\0' ? configured : first[0] != '\0' ? first : own;
    if (own_ips_is_ip(address)) {
        return take_rdma_address(host, address, err);
    }
    int rv = own_name_find(host->context->loop, address, on_rdma_named, host, &host->rdma_name);
    return rv == 0 ? 0 : error_set(err, rv, "cannot resolve the RDMA address: %s", err_text(rv));
}

static int supervisor_start(void *owner, struct error *err)
{
    struct agent_host *host = owner;
    if (host->context->identity->witness) {
        return 0;
    }
    char name[LIMIT_ADDRESS_SIZE], address[LIMIT_ADDRESS_SIZE];
    char incoming[LIMIT_ADDRESS_SIZE + 16];
    unsigned port = 0;
    int rv = config_split_address(host->context->identity->address, CONFIG_PEER_PORT_DEFAULT, name, &port, err);
    rv = rv != 0 ? rv : config_join_address(name, port, address, sizeof(address));
    if (rv != 0) {
        return rv;
    }
    /* Guests come in over this agent's own port. */
    (void)snprintf(incoming, sizeof(incoming), "handed:%s", address); /* fits */
    struct vmm_supervisor_config config = {
        .loop = host->context->loop,
        .run_directory = host->context->config->run_dir,
        .vmm_program = host->context->config->vmm_path,
        .default_bridge = host->context->config->bridge[0] != '\0' ? host->context->config->bridge : NULL,
        .incoming = incoming,
        .migration_patience_ms = host->context->timing.migration_idle_ms,
        .ops = &supervisor_ops,
        .owner = host,
    };
    rv = vmm_supervisor_create(&config, &host->supervisor, err);
    return rv != 0 ? rv : find_rdma_address(host, name, err);
}

static int keeper_start(void *owner, struct error *err)
{
    struct agent_host *host = owner;
    if (host->context->identity->witness) {
        return 0;
    }
    struct keeper_client_config config = {
        .loop = host->context->loop,
        .options = {.run_directory = host->context->config->run_dir,
                    .device = host->context->config->watchdog,
                    .watchdog_ms = host->context->timing.watchdog_ms},
        .ops = &keeper_ops,
        .owner = host,
    };
    host->config.watchdog->armed_ms = 0; /* what an earlier keeper said is no word of this one's */
    uint32_t lease_ms = host->context->timing.lease_ms;
    host->core_at_ms = clock_now_ms() + (lease_ms > KEEPER_WAIT_MS ? lease_ms : KEEPER_WAIT_MS);
    return keeper_client_create(&config, &host->keeper, err);
}

/* Others have it once the keeper has said what watchdog there is. */
static int core_start(void *owner, struct error *err)
{
    struct agent_host *host = owner;
    return host->context->identity->witness ? make_core(host, err) : 0;
}

/* Only once nobody takes this host's silence for the death of its VMs. */
static void drop_unwanted_watchdog(struct agent_host *host)
{
    const Drover__HostRecord *record = cluster_state_host(host->context->state, host->context->self.host_id);
    if (host->unwanted && record != NULL && record->watchdog_ms == 0 &&
        record->state == DROVER__HOST_STATE__HOST_STATE_UP &&
        strcmp(record->incarnation, host->context->self.incarnation) == 0) {
        host->unwanted = false;
        keeper_client_unguard(host->keeper);
    }
}

/* An armed watchdog that nobody feeds resets the host: a host that lives on has none, and
 * must tell the cluster so. */
static uint32_t watch_keeper(struct agent_host *host, uint64_t now_ms)
{
    if (!is_unguarded(host)) {
        return UINT32_MAX;
    }
    uint64_t until_ms = host->keeper_lost_at_ms + host->watchdog_told + host->context->timing.lease_ms;
    if (now_ms < until_ms) {
        return (uint32_t)(until_ms - now_ms);
    }
    fail(host, "the watchdog daemon is gone, and this host was not reset: no watchdog is armed");
    return UINT32_MAX;
}

/* Makes the core when its time has come. */
static uint32_t look_after_core(struct agent_host *host)
{
    uint64_t now_ms = clock_now_ms();
    if (host->core != NULL) {
        return watch_keeper(host, now_ms);
    }
    if (now_ms < host->core_at_ms) {
        return (uint32_t)(host->core_at_ms - now_ms);
    }
    log_warn(host->context->log, "the watchdog daemon is not responding: this host runs without a watchdog");
    make_core_or_fail(host);
    return UINT32_MAX;
}

/* The kernel announces neither a change of the huge pages nor that a VM has enabled the CPU controller. */
static void look_at_kernel(struct agent_host *host, uint64_t now_ms)
{
    const Drover__VmStatus *status = NULL;
    if (now_ms >= host->kernel_look_ms) {
        host->kernel_look_ms = now_ms + KERNEL_LOOK_MS;
        host->huge_pages = metrics_read_huge_pages(METRICS_HUGE_PAGES);
        for (size_t i = 0; host_core_vmm_at(host->core, i, &status); i++) {
            const Drover__VmRecord *vm = status != NULL ? cluster_state_vm(host->context->state, status->vm_id) : NULL;
            if (vm != NULL) {
                (void)old_weight_correct("", status, vm->spec->cpu_weight); /* tried again at the next look */
            }
        }
    }
    host_core_huge_pages(host->core, host->huge_pages.pool_bytes, host->huge_pages.limit_bytes);
}

struct agent_disks *agent_host_disks(struct agent_host *host)
{
    return host->disks;
}

struct agent_shared *agent_host_shared(struct agent_host *host)
{
    return host->shared;
}

uint32_t agent_host_tick(struct agent_host *host)
{
    uint32_t wait_ms = look_after_core(host);
    drop_unwanted_watchdog(host);
    if (host->core == NULL) {
        return wait_ms;
    }
    if (host->supervisor != NULL) { /* before a VM starts */
        wait_ms = agent_turn_sooner(wait_ms, agent_ports_tick(host->context, host->supervisor, &host->ports_index));
        look_at_kernel(host, clock_now_ms());
        host_core_networks(host->core, agent_networks_tick(host->networks, clock_now_ms()));
    }
    wait_ms = agent_turn_sooner(wait_ms, host_core_tick(host->core, host->context->state, clock_now_ms()));
    bool settled = host_core_settled(host->core, clock_now_ms());
    disown_stuck_vmms(host);
    agent_disks_note_leader(host->disks, agent_raft_leader(host->config.raft, NULL) != 0);
    wait_ms = agent_turn_sooner(wait_ms, agent_disks_tick(host->disks, settled, agent_host_lease_deadline_ms(host)));
    wait_ms = agent_turn_sooner(wait_ms, look_after_shared(host, settled));
    if (agent_disks_want_lease(host->disks)) {
        agent_host_renew(host);
    }
    wait_ms =
        agent_turn_sooner(wait_ms, agent_snapshots_tick(host->snapshots, agent_disks_engine(host->disks), settled));
    wait_ms = agent_turn_sooner(wait_ms, agent_snapshot_removal_tick(&host->snapshot_removal));
    wait_ms = agent_turn_sooner(wait_ms, agent_images_tick(host->images));
    wait_ms = agent_turn_sooner(wait_ms, agent_backups_tick(host->backups, host->disks));
    wait_ms = agent_turn_sooner(wait_ms, agent_backup_state_tick(host->backup_state));
    wait_ms = agent_turn_sooner(wait_ms, agent_restore_tests_tick(host->backup_proofs));
    wait_ms = agent_turn_sooner(wait_ms, agent_offsite_tick(host->copies));
    wait_ms = agent_turn_sooner(wait_ms, agent_backup_files_tick(host->backup_files));
    wait_ms = agent_turn_sooner(wait_ms, agent_downloads_tick(host->downloads));
    wait_ms = agent_turn_sooner(wait_ms, agent_readers_tick(host->readers));
    wait_ms = agent_turn_sooner(wait_ms, agent_imports_tick(host->imports));
    wait_ms = agent_turn_sooner(wait_ms, agent_updates_tick(host->updates));
    wait_ms = agent_turn_sooner(wait_ms, agent_update_check_tick(host->update_check));
    wait_ms = agent_turn_sooner(wait_ms, agent_selftest_tick(host->selftest, host->supervisor));
    return agent_turn_sooner(wait_ms, agent_backup_restore_tick(host->backup_disks));
}

bool agent_host_leave(struct agent_host *host)
{
    if (host->supervisor == NULL) {
        return true; /* a witness */
    }
    (void)look_after_core(host);
    return host->core != NULL && host_core_leave(host->core, clock_now_ms());
}

void agent_host_applied(struct agent_host *host)
{
    if (has_core(host)) {
        /* As host_core.h says: a source that never saw its migration begin can't know
         * that it has not sent yet. The turn that follows keeps the time. */
        (void)host_core_tick(host->core, host->context->state, clock_now_ms());
    }
}

void agent_host_lease_reply(struct agent_host *host, const Drover__LeaseReply *reply)
{
    agent_time_follow(host->context->time, reply->unix_ms);
    if (host->core != NULL) {
        host_core_lease_reply(host->core, reply, clock_now_ms());
    }
}

uint64_t agent_host_lease_deadline_ms(const struct agent_host *host)
{
    return host->core != NULL ? host_core_lease_deadline_ms(host->core) : 0;
}

void agent_host_renew(struct agent_host *host)
{
    if (has_core(host)) {
        host_core_renew(host->core);
        agent_turn_wake(host->context->turn);
    }
}

bool agent_host_renewed(const struct agent_host *host, uint64_t since_ms)
{
    const Drover__VmStatus *status = NULL;
    return !has_core(host) || !host_core_vmm_at(host->core, 0, &status) ||
           host_core_lease_deadline_ms(host->core) >= since_ms + host->context->timing.holder_ms;
}

bool agent_host_is_leaving(const struct agent_host *host)
{
    return host->core != NULL && host_core_is_leaving(host->core);
}

void agent_host_leave_alone(struct agent_host *host, Drover__HostLeaving leaving)
{
    if (host->core != NULL) {
        host_core_leave_alone(host->core, leaving);
        agent_turn_wake(host->context->turn);
    }
}

void agent_host_refresh(const struct agent_host *host, uint64_t vm_id, uint64_t epoch)
{
    vmm_supervisor_refresh(host->supervisor, vm_id, epoch);
}

bool agent_host_vmm_at(const struct agent_host *host, size_t index, const Drover__VmStatus **ret_status)
{
    return host->core != NULL && host_core_vmm_at(host->core, index, ret_status);
}

/* ---- VMs that move ---- */

uint64_t agent_host_poisoned_count(const struct agent_host *host)
{
    uint64_t count = host->supervisor != NULL ? vmm_supervisor_poisoned_exits(host->supervisor) : 0;
    const Drover__VmStatus *status = NULL;
    for (size_t i = 0; agent_host_vmm_at(host, i, &status); i++) {
        count += status != NULL && status->memory_poisoned;
    }
    return count;
}

const Drover__VmStatus *agent_host_vmm(const struct agent_host *host, uint64_t vm_id, uint64_t epoch)
{
    return host->supervisor != NULL && host->context->active ? vmm_supervisor_status(host->supervisor, vm_id, epoch)
                                                             : NULL;
}

void agent_host_order(struct agent_host *host, uint64_t vm_id, uint64_t epoch, const Drover__ControlRequest *request,
                      struct unix_files *files)
{
    if (host->supervisor != NULL && host->context->active) {
        vmm_supervisor_order_with(host->supervisor, vm_id, epoch, request, files);
    } else {
        unix_files_done(files);
    }
}

void agent_host_move_unsent(struct agent_host *host, uint64_t vm_id, uint64_t next_epoch, const char *reason)
{
    if (has_core(host)) {
        host_core_move_unsent(host->core, vm_id, next_epoch, reason, clock_now_ms());
    }
}

void agent_host_move_encrypted(struct agent_host *host, uint64_t vm_id, uint64_t epoch, Drover__MoveEncryption source,
                               Drover__MoveEncryption target)
{
    if (has_core(host)) {
        host_core_move_encrypted(host->core, vm_id, epoch, source, target);
    }
}

void agent_host_move_routed(struct agent_host *host, uint64_t vm_id, uint64_t next_epoch,
                            const struct migration_route *route)
{
    if (has_core(host)) {
        host_core_move_routed(host->core, vm_id, next_epoch, route);
    }
}

uint64_t agent_host_move_share(struct agent_host *host, uint64_t vm_id, uint64_t epoch)
{
    return has_core(host) ? host_core_move_share(host->core, host->context->state, vm_id, epoch) : 0;
}

const struct host_networks *agent_host_networks(const struct agent_host *host)
{
    return agent_networks_known(host->networks);
}

void agent_host_snapshot(struct agent_host *host, uint64_t host_id, const Drover__PeerMessage *message)
{
    agent_snapshots_received(host->snapshots, agent_disks_engine(host->disks), host_id, message);
}

struct agent_disks *agent_host_storage(struct agent_host *host)
{
    return host->disks;
}

struct agent_images *agent_host_images(struct agent_host *host)
{
    return host->images;
}

struct agent_imports *agent_host_imports(struct agent_host *host)
{
    return host->imports;
}

struct agent_backup_files *agent_host_backup_files(struct agent_host *host)
{
    return host->backup_files;
}

struct agent_downloads *agent_host_downloads(struct agent_host *host)
{
    return host->downloads;
}

struct agent_readers *agent_host_readers(struct agent_host *host)
{
    return host->supervisor != NULL ? host->readers : NULL;
}

int agent_host_serial_path(const struct agent_host *host, uint64_t vm_id, uint64_t epoch, char *ret_path, size_t size)
{
    return host->supervisor == NULL ? DROVER_ENOTFOUND
                                    : vmm_supervisor_serial_path(host->supervisor, vm_id, epoch, ret_path, size);
}

int agent_host_ask_guest(struct agent_host *host, uint64_t vm_id, uint64_t epoch,
                         const struct guest_agent_question *question, guest_agent_answered answered, void *owner)
{
    if (host->supervisor == NULL) {
        json_decref(question->arguments);
        return DROVER_ENOTFOUND;
    }
    return vmm_supervisor_ask_guest(host->supervisor, vm_id, epoch, question, answered, owner);
}

int agent_host_agent_path(const struct agent_host *host, uint64_t vm_id, uint64_t epoch, char *ret_path, size_t size)
{
    return host->supervisor == NULL ? DROVER_ENOTFOUND
                                    : vmm_supervisor_agent_path(host->supervisor, vm_id, epoch, ret_path, size);
}

/* ---- its life ---- */

static int agent_path(const void *owner, uint64_t vm_id, uint64_t epoch, char *ret_path, size_t size)
{
    return agent_host_agent_path(owner, vm_id, epoch, ret_path, size);
}

static int disks_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_disks_create(host->context, host->config.peers, host->config.propose, &host->disks);
}

static int disks_start(void *owner, struct error *err)
{
    const struct agent_host *host = owner;
    return host->context->identity->witness ? 0 : agent_disks_start(host->disks, err);
}

static int shared_create(void *owner)
{
    struct agent_host *host = owner;
    int rv = agent_shared_create(host->context, host->config.propose, &host->shared);
    agent_disks_set_shared(host->disks, host->shared);
    return rv;
}

static int snapshots_create(void *owner)
{
    struct agent_host *host = owner;
    const struct agent_snapshots_config config = {.context = host->context,
                                                  .propose = host->config.propose,
                                                  .peers = host->config.peers,
                                                  .agent_path = agent_path,
                                                  .owner = host};
    host->snapshot_removal = (struct agent_snapshot_removal){
        .context = host->context, .propose = host->config.propose, .shared = host->shared};
    return agent_snapshots_create(&config, &host->snapshots);
}

static int images_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_images_create(host->context, host->config.propose, host->disks, &host->images);
}

static int images_start(void *owner, struct error *err)
{
    const struct agent_host *host = owner;
    return host->context->identity->witness ? 0 : agent_images_start(host->images, err);
}

static int backups_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_backups_create(host->context, host->config.propose, &host->backups);
}

static int backup_disks_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_backup_restore_create(host->context, host->config.propose, host->disks, &host->backup_disks);
}

static int imports_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_imports_create(host->context, host->config.propose, host->disks, &host->imports);
}

static int updates_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_updates_create(host->context, host->config.propose, &host->updates);
}

static int update_check_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_update_check_create(host->context, host->config.propose, &host->update_check);
}

static int selftest_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_selftest_create(host->context, host->config.propose, &host->selftest);
}

static int backup_state_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_backup_state_create(host->context, host->config.propose, &host->backup_state);
}

static int backup_proofs_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_restore_tests_create(host->context, host->config.propose, host->images, &host->backup_proofs);
}

static int copies_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_offsite_create(host->context, host->config.propose, &host->copies);
}

static int backup_files_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_backup_files_create(host->context, &host->backup_files);
}

static int downloads_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_downloads_create(host->context, host->images, &host->downloads);
}

static int readers_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_readers_create(host->context, &host->readers);
}

static int networks_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_networks_create(host->context, host->config.peers, &host->networks);
}

static int plug_create(void *owner)
{
    struct agent_host *host = owner;
    return agent_hotplug_create(host->context, host->config.propose, &host->plug);
}

static void supervisor_close(void *owner, void (*closed)(void *closed_owner), void *closed_owner)
{
    const struct agent_host *host = owner;
    if (host->supervisor != NULL) {
        vmm_supervisor_close(host->supervisor, closed, closed_owner);
    } else {
        closed(closed_owner);
    }
}

static void keeper_close(void *owner, void (*closed)(void *closed_owner), void *closed_owner)
{
    const struct agent_host *host = owner;
    if (host->keeper != NULL) {
        keeper_client_close(host->keeper, closed, closed_owner);
    } else {
        closed(closed_owner);
    }
}

AGENT_PART_CLOSE(disks_close, struct agent_host, disks, agent_disks_close)
AGENT_PART_CLOSE(shared_close, struct agent_host, shared, agent_shared_close)
AGENT_PART_CLOSE(images_close, struct agent_host, images, agent_images_close)
AGENT_PART_CLOSE(snapshots_close, struct agent_host, snapshots, agent_snapshots_close)
AGENT_PART_CLOSE(backups_close, struct agent_host, backups, agent_backups_close)
AGENT_PART_CLOSE(backup_disks_close, struct agent_host, backup_disks, agent_backup_restore_close)
AGENT_PART_CLOSE(imports_close, struct agent_host, imports, agent_imports_close)
AGENT_PART_CLOSE(updates_close, struct agent_host, updates, agent_updates_close)
AGENT_PART_CLOSE(update_check_close, struct agent_host, update_check, agent_update_check_close)
AGENT_PART_CLOSE(selftest_close, struct agent_host, selftest, agent_selftest_close)
AGENT_PART_CLOSE(backup_state_close, struct agent_host, backup_state, agent_backup_state_close)
AGENT_PART_CLOSE(backup_proofs_close, struct agent_host, backup_proofs, agent_restore_tests_close)
AGENT_PART_CLOSE(copies_close, struct agent_host, copies, agent_offsite_close)
AGENT_PART_CLOSE(backup_files_close, struct agent_host, backup_files, agent_backup_files_close)
AGENT_PART_CLOSE(downloads_close, struct agent_host, downloads, agent_downloads_close)
AGENT_PART_CLOSE(readers_close, struct agent_host, readers, agent_readers_close)
AGENT_PART_CLOSE(plug_close, struct agent_host, plug, agent_hotplug_close)
AGENT_PART_CLOSE(networks_close, struct agent_host, networks, agent_networks_close)

AGENT_PART_FREE(supervisor_free, struct agent_host, supervisor, vmm_supervisor_free)
AGENT_PART_FREE(disks_free, struct agent_host, disks, agent_disks_free)
AGENT_PART_FREE(shared_free, struct agent_host, shared, agent_shared_free)
AGENT_PART_FREE(snapshots_free, struct agent_host, snapshots, agent_snapshots_free)
AGENT_PART_FREE(images_free, struct agent_host, images, agent_images_free)
AGENT_PART_FREE(backups_free, struct agent_host, backups, agent_backups_free)
AGENT_PART_FREE(backup_disks_free, struct agent_host, backup_disks, agent_backup_restore_free)
AGENT_PART_FREE(imports_free, struct agent_host, imports, agent_imports_free)
AGENT_PART_FREE(updates_free, struct agent_host, updates, agent_updates_free)
AGENT_PART_FREE(update_check_free, struct agent_host, update_check, agent_update_check_free)
AGENT_PART_FREE(selftest_free, struct agent_host, selftest, agent_selftest_free)
AGENT_PART_FREE(backup_state_free, struct agent_host, backup_state, agent_backup_state_free)
AGENT_PART_FREE(backup_proofs_free, struct agent_host, backup_proofs, agent_restore_tests_free)
AGENT_PART_FREE(copies_free, struct agent_host, copies, agent_offsite_free)
AGENT_PART_FREE(backup_files_free, struct agent_host, backup_files, agent_backup_files_free)
AGENT_PART_FREE(downloads_free, struct agent_host, downloads, agent_downloads_free)
AGENT_PART_FREE(readers_free, struct agent_host, readers, agent_readers_free)
AGENT_PART_FREE(plug_free, struct agent_host, plug, agent_hotplug_free)
AGENT_PART_FREE(networks_free, struct agent_host, networks, agent_networks_free)
AGENT_PART_FREE(keeper_free, struct agent_host, keeper, keeper_client_free)
AGENT_PART_FREE(core_free, struct agent_host, core, host_core_free)

static const struct agent_part parts[] = {
    /* made, begins, ends, freed: down in this order, and up again */
    {NULL, supervisor_start, supervisor_close, supervisor_free},
    {disks_create, disks_start, disks_close, disks_free},
    {shared_create, NULL, shared_close, shared_free},
    {snapshots_create, NULL, snapshots_close, snapshots_free},
    {images_create, images_start, images_close, images_free},
    {backups_create, NULL, backups_close, backups_free},
    {backup_disks_create, NULL, backup_disks_close, backup_disks_free},
    {imports_create, NULL, imports_close, imports_free},
    {updates_create, NULL, updates_close, updates_free},
    {update_check_create, NULL, update_check_close, update_check_free},
    {selftest_create, NULL, selftest_close, selftest_free},
    {backup_state_create, NULL, backup_state_close, backup_state_free},
    {backup_proofs_create, NULL, backup_proofs_close, backup_proofs_free},
    {copies_create, NULL, copies_close, copies_free},
    {backup_files_create, NULL, backup_files_close, backup_files_free},
    {downloads_create, NULL, downloads_close, downloads_free},
    {readers_create, NULL, readers_close, readers_free},
    {plug_create, NULL, plug_close, plug_free},
    {networks_create, NULL, networks_close, networks_free},
    {NULL, keeper_start, keeper_close, keeper_free},
    {NULL, core_start, NULL, core_free},
};

int agent_host_create(const struct agent_host_config *config, struct agent_host **ret_host)
{
    struct agent_host *host = calloc(1, sizeof(*host));
    if (host == NULL) {
        return -ENOMEM;
    }
    host->config = *config;
    host->context = config->context;
    (void)id_machine_text(host->machine_guid); /* not every machine has one */
    int rv = agent_parts_create(&host->all, parts, sizeof(parts) / sizeof(parts[0]), host);
    if (rv != 0) {
        free(host);
        return rv;
    }
    *ret_host = host;
    return 0;
}

int agent_host_start(struct agent_host *host, struct error *err)
{
    return agent_parts_start(&host->all, err);
}

void agent_host_close(struct agent_host *host, void (*closed)(void *owner), void *owner)
{
    agent_parts_close(&host->all, closed, owner);
}

void agent_host_free(struct agent_host *host)
{
    if (host != NULL) {
        agent_parts_free(&host->all);
        port_probe_done(&host->probes);
        free(host);
    }
}
