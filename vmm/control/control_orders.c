/* SPDX-License-Identifier: Apache-2.0 */
/* The orders, one by one. Each is judged first: is it for this VM, of this epoch, and
 * possible now? */
#include "vmm/control/control_orders.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/tls/tls_socket.h"
#include "migration/failure.h"
#include "proto/disk/cache_drain.h"
#include "proto/reason_wire.h"
#include "proto/unix_files.h"
#include "proto/vmm_end.h"
#include "vmm/control/control_cbw.h"
#include "vmm/device.h"
#include "vmm/devices/ahci.h"
#include "vmm/devices/e1000e.h"
#include "vmm/devices/panic.h"
#include "vmm/devices/platform.h"
#include "vmm/devices/watchdog.h"
#include "vmm/input/xhci.h"
#include "vmm/jail/broker.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/memory/memory_failure.h"
#include "vmm/migration/migrate.h"
#include "vmm/storage/vars_writer.h"
#include "vmm/virtio/block/block_cache.h"
#include "vmm/virtio/block/virtio_block.h"
#include "vmm/virtio/net/virtio_net.h"
#include "vmm/virtio/virtio.h"
#include "vmm/virtio/virtio_balloon.h"
#include "vmm/virtio/virtio_console.h"

#define US_PER_MS 1000

/* A VM counts as running until its write caches are empty, so that it keeps its lease and disks. A quit limits that wait. */
static bool has_ended(struct vm *vm)
{
    return vm_ended(vm) && (vm_failed(vm) || vm_quiet(vm) || block_cache_bytes(vm_devices(vm)) == 0 ||
                            (vm_quit_wanted(vm) && vm_quit_age_ms(vm) >= CACHE_DRAIN_MS));
}

static Drover__VmRunState run_state(struct vm *vm, struct migrate *migrate)
{
    unsigned holds = vm_holds(vm);
    if (has_ended(vm)) {
        /* The watchdog is fed on this word: not before vCPUs are out and I/O is drained.
         */
        bool failed = vm_failed(vm) && (vm_config(vm)->vm_id == 0 || !migrate_guest_lost(migrate));
        return !vm_harmless(vm) ? DROVER__VM_RUN_STATE__VM_RUN_FREEZING
               : failed         ? DROVER__VM_RUN_STATE__VM_RUN_FAILED
                                : DROVER__VM_RUN_STATE__VM_RUN_STOPPED;
    }
    if (vm_handed_over(vm)) {
        return DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER;
    }
    if ((holds & VM_HOLD_INCOMING) != 0) {
        return DROVER__VM_RUN_STATE__VM_RUN_INCOMING;
    }
    bool lease_over = vm_config(vm)->ha && clock_now_ns() >= vm_lease_deadline_ns(vm);
    if (lease_over || (holds & VM_HOLD_LEASE) != 0) {
        bool frozen = (holds & VM_HOLD_LEASE) != 0 && vm_harmless(vm);
        return frozen ? DROVER__VM_RUN_STATE__VM_RUN_FROZEN : DROVER__VM_RUN_STATE__VM_RUN_FREEZING;
    }
    if ((holds & (VM_HOLD_OPERATOR | VM_HOLD_PANIC | VM_HOLD_STORAGE | VM_HOLD_ROOM)) != 0) {
        return DROVER__VM_RUN_STATE__VM_RUN_PAUSED;
    }
    return DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
}

static void snapshot_fill(const struct snapshot_status *now, struct control_status *status)
{
    drover__vm_snapshot_status__init(&status->snapshot);
    if (now->state == SNAPSHOT_STATE_NONE) {
        return;
    }
    (void)snprintf(status->snapshot_error, sizeof(status->snapshot_error), "%s", now->error.text);
    /* The job's numbers are those of the message (vmm/migration/snapshot.h). */
    status->snapshot.state = (Drover__VmSnapshotState)now->state;
    status->snapshot.bytes_total = now->bytes_total;
    status->snapshot.bytes_remaining = now->bytes_remaining;
    status->snapshot.total_ms = now->figures.total_us / US_PER_MS;
    status->snapshot.pause_us = now->figures.pause_us;
    status->snapshot.bytes_written = now->figures.bytes_written;
    status->snapshot.pages_written = now->figures.pages_written;
    status->snapshot.pages_zero = now->figures.pages_zero;
    status->snapshot.rounds = now->figures.rounds;
    status->snapshot.error = status->snapshot_error;
    status->status.snapshot = &status->snapshot;
}

/* A migration from or to an older VMM lacks some of these figures. */
static void impact_fill(const struct migration_status *engine, struct control_status *status)
{
    const struct migration_figures *figures = &engine->figures;
    if (figures->max_downtime_ms != 0) {
        status->figures.streams = engine->streams != 0 ? engine->streams : 1; /* a single stream is not announced */
        status->figures.bytes_per_second = figures->bytes_per_second;
        status->figures.max_downtime_ms = figures->max_downtime_ms;
        status->figures.throttle_percent = figures->throttle_percent;
        status->figures.throttled_ms = figures->throttled_ms;
    }
    if (figures->frames.is_known) {
        drover__forwarded_frames__init(&status->frames);
        status->frames.forwarded = figures->frames.forwarded;
        status->frames.dropped = figures->frames.dropped;
        status->frames.ongoing = figures->frames.is_ongoing;
        status->figures.frames = &status->frames;
    }
}

static void classify_migration(struct control_status *status, const struct migration_status *engine)
{
    struct error_argument prediction = {0};
    if (failure_is_link_lost(&engine->error)) {
        status->migration.error_code = LINK_LOSS_PROBLEM;
    } else if (engine->error.text[0] != '\0' && !error_is(&engine->error, MIGRATION_UNCLASSIFIED)) {
        status->migration.error_code =
            error_is(&engine->error, MIGRATION_LIMITS_MISSED) ? PROBLEM(LIMITS_MISSED) : PROBLEM(OTHER);
    }
    if (engine->notice[0] != '\0') {
        status->migration.notice_code = engine->over_rdma ? PROBLEM(OTHER) : PROBLEM(RDMA_FALLBACK);
    }
    if (error_is(&engine->error, MIGRATION_PREDICTED_ONLY) && error_argument_next(&engine->error.detail, &prediction)) {
        (void)snprintf(status->prediction, sizeof(status->prediction), "%s", prediction.value);
        status->migration.prediction = status->prediction;
    }
}

static void migration_fill(struct migrate *migrate, struct control_status *status)
{
    struct migrate_status now = {0};
    migrate_status(migrate, &now);
    const struct migration_status *engine = &now.engine;
    status->status.dirty_bytes_per_second = now.dirty_bytes_per_second;
    drover__vm_migration_status__init(&status->migration);
    drover__migration_figures__init(&status->figures);
    (void)snprintf(status->uri, sizeof(status->uri), "%s", now.uri);
    (void)snprintf(status->incoming_uri, sizeof(status->incoming_uri), "%s", now.incoming_uri);
    (void)snprintf(status->error, sizeof(status->error), "%s", engine->error.text);
    (void)snprintf(status->notice, sizeof(status->notice), "%s", engine->notice);
    status->migration.notice = status->notice;
    classify_migration(status, engine);
    /* The engine's numbers are those of the message (migration/status.h). */
    status->migration.state = (Drover__VmMigrationState)engine->state;
    status->migration.uri = status->uri;
    status->migration.next_epoch = now.next_epoch;
    status->migration.round = engine->round;
    status->migration.interrupted = engine->interrupted;
    status->migration.streams = engine->streams;
    status->migration.bytes_total = engine->bytes_total;
    status->migration.bytes_remaining = engine->bytes_remaining;
    status->migration.bytes_per_second = engine->bytes_per_second;
    status->migration.dirty_bytes_per_second = engine->dirty_bytes_per_second;
    status->migration.predicted_total_ms = engine->figures.predicted_total_ms;
    status->migration.throttle_percent = engine->throttle_percent;
    if (engine->started_ns != 0) {
        uint64_t end_ns = engine->ended_ns != 0 ? engine->ended_ns : clock_now_ns();
        status->migration.elapsed_ms = (end_ns - engine->started_ns) / NS_PER_MS;
    }
    status->figures.total_ms = engine->figures.total_us / US_PER_MS;
    status->figures.downtime_us = engine->figures.downtime_us;
    status->figures.predicted_downtime_us = engine->figures.predicted_downtime_us;
    status->figures.predicted_total_ms = engine->figures.predicted_total_ms;
    status->figures.bytes_sent = engine->figures.bytes_sent;
    status->figures.bytes_placed = engine->figures.bytes_placed;
    status->figures.pages_sent = engine->figures.pages_sent;
    status->figures.pages_zero = engine->figures.pages_zero;
    status->figures.rounds = engine->figures.rounds;
    status->figures.over_rdma = engine->over_rdma;
    if (engine->vmms_encrypt) {
        status->figures.source_encryption = DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM;
        status->figures.target_encryption = DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM;
    }
    status->figures.postcopy_pages = engine->figures.postcopy_pages;
    impact_fill(engine, status);
    status->migration.figures = &status->figures;
    status->migration.error = status->error;
    status->status.migration = &status->migration;
    status->status.incoming_uri = status->incoming_uri;
    (void)snprintf(status->incoming_rdma, sizeof(status->incoming_rdma), "%s", now.incoming_rdma);
    status->status.incoming_rdma = status->incoming_rdma;
    snapshot_fill(&now.snapshot, status);
}

static uint64_t stat(const struct virtio_balloon_status *balloon, enum virtio_balloon_stat which)
{
    return (balloon->stats_known >> which & 1) != 0 ? balloon->stats[which] : 0;
}

static void balloon_fill(struct vm *vm, struct control_status *status)
{
    struct virtio_balloon_status now = {0};
    if (!virtio_balloon_status(vm, &now)) {
        return;
    }
    Drover__VmBalloonStatus *balloon = &status->balloon;
    drover__vm_balloon_status__init(balloon);
    balloon->has_driver = now.has_driver;
    balloon->target_bytes = now.target_bytes;
    balloon->actual_bytes = now.actual_bytes;
    balloon->reported_bytes = now.reported_bytes;
    balloon->has_stats = now.stats_known != 0;
    balloon->stats_age_ms = now.stats_known != 0 ? now.stats_age_ms : 0;
    balloon->total_bytes = stat(&now, VIRTIO_BALLOON_TOTAL_BYTES);
    balloon->free_bytes = stat(&now, VIRTIO_BALLOON_FREE_BYTES);
    balloon->available_bytes = stat(&now, VIRTIO_BALLOON_AVAILABLE_BYTES);
    balloon->cache_bytes = stat(&now, VIRTIO_BALLOON_CACHE_BYTES);
    balloon->swap_in_bytes = stat(&now, VIRTIO_BALLOON_SWAP_IN_BYTES);
    balloon->swap_out_bytes = stat(&now, VIRTIO_BALLOON_SWAP_OUT_BYTES);
    balloon->major_faults = stat(&now, VIRTIO_BALLOON_MAJOR_FAULTS);
    balloon->minor_faults = stat(&now, VIRTIO_BALLOON_MINOR_FAULTS);
    status->status.balloon = balloon;
}

static void places_fill(struct vm *vm, struct control_status *status)
{
    const size_t most = sizeof(status->places) / sizeof(status->places[0]);
    size_t count = 0;
    for (const struct device *device = vm_devices(vm); device != NULL && count < most; device = device->next) {
        bool is_one = virtio_block_has_slot(device) || strcmp(device->ops->name, "virtio-net") == 0 ||
                      strcmp(device->ops->name, "e1000e") == 0;
        if (is_one && !device->is_new && !device->is_gone) {
            pci_place_text(device->slot, status->place_texts[count]);
            status->places[count] = status->place_texts[count];
            count++;
        }
    }
    status->status.places = status->places;
    status->status.n_places = count;
    status->status.knows_places = true;
}

static void usb_fill(struct vm *vm, struct control_status *status)
{
    struct xhci *xhci = xhci_find_plugs(vm_devices(vm));
    for (unsigned i = 0; xhci != NULL && i < XHCI_PLUGS; i++) {
        drover__vm_usb_port__init(&status->usb[i]);
        status->usb[i].state =
            (Drover__VmUsbState)xhci_plug_state(xhci, i, status->usb_names[i]); /* the same numbers */
        status->usb[i].name = status->usb_names[i];
        status->usb_pointers[i] = &status->usb[i];
    }
    status->status.usb = status->usb_pointers;
    status->status.n_usb = xhci != NULL ? XHCI_PLUGS : 0;
}

static void panic_fill(struct vm *vm, Drover__VmStatus *status)
{
    struct panic_status now;
    panic_status(vm, &now);
    status->guest_panicked = now.panicked;
    status->guest_panics = now.panics;
    status->guest_panicked_unix_ms = now.last_unix_ms;
}

static void watchdog_fill(struct vm *vm, struct control_status *status)
{
    struct watchdog_timer timer;
    if (!watchdog_status(vm, &timer)) {
        return;
    }
    for (unsigned i = 0; i < timer.reset_count; i++) {
        Drover__HangReset *reset = &status->resets[i];
        drover__hang_reset__init(reset);
        reset->at_unix_ms = timer.resets[i].at_unix_ms;
        reset->by_heartbeat = timer.resets[i].by_heartbeat;
        reset->timeout_s = timer.resets[i].timeout_s;
        status->reset_pointers[i] = reset;
    }
    drover__vm_watchdog_status__init(&status->watchdog);
    status->watchdog.watchdog_left_ms = timer.running ? timer.left_ms : 0;
    status->watchdog.heartbeat_left_ms = watchdog_timer_heartbeat_left_ms(&timer);
    status->watchdog.hung = watchdog_timer_hung(&timer);
    status->watchdog.resets = status->reset_pointers;
    status->watchdog.n_resets = timer.reset_count;
    status->status.watchdog = &status->watchdog;
}

static uint64_t cpu_ns(void)
{
    struct timespec used = {0};
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used); /* Linux: always */
    return (uint64_t)used.tv_sec * NS_PER_S + (uint64_t)used.tv_nsec;
}

static uint64_t stalled_ms(struct vm *vm, uint64_t disks_ms)
{
    if ((vm_holds(vm) & VM_HOLD_ROOM) != 0 && vm_quiet(vm)) {
        return 0; /* its requests wait only for the pause, which a stall would prolong */
    }
    uint64_t vars_ms = vars_writer_stalled_ms(vm);
    return vars_ms > disks_ms ? vars_ms : disks_ms;
}

void control_status_fill(struct vm *vm, struct migrate *migrate, struct control_status *ret_status)
{
    const struct vm_config *config = vm_config(vm);
    Drover__VmStatus *status = &ret_status->status;
    drover__vm_status__init(status);
    vm_end_reason(vm, ret_status->reason, sizeof(ret_status->reason));
    status->name = (char *)config->name; /* protobuf-c does not write to them */
    status->version = (char *)DROVER_VERSION;
    status->vm_id = config->vm_id;
    status->epoch = config->epoch;
    status->run_state = run_state(vm, migrate);
    status->lease_deadline_ns = config->ha ? vm_lease_deadline_ns(vm) : 0;
    status->pid = broker_host_pid(config->broker);
    status->memory_bytes = guest_ram_size(vm_ram(vm));
    status->memory_resident_bytes = guest_ram_resident(vm_ram(vm));
    status->cpus = config->cpus;
    status->migrates_any_vcpus = true;
    status->weighs_vcpus = true;
    status->writes_whole_blocks = true;
    status->fails_lost_sectors = true;
    status->takes_link_secrets = tls_socket_available();
    status->machine = config->machine;
    status->reason = ret_status->reason;
    status->guest_powered_off = vm_guest_powered_off(vm) && has_ended(vm);
    status->has_write_caches = true;
    status->cached_disks = ret_status->cached_disks;
    status->n_cached_disks = block_cache_paths(vm_devices(vm), ret_status->cached_disks);
    status->cached_bytes = block_cache_bytes(vm_devices(vm));
    status->paused_wanted = (vm_holds(vm) & VM_HOLD_OPERATOR) != 0;
    status->uptime_ms = vm_uptime_ms(vm);
    status->cpu_ns = cpu_ns();
    virtio_block_bytes(vm_devices(vm), &status->disk_read_bytes, &status->disk_written_bytes);
    virtio_block_report(vm_devices(vm), &ret_status->disk_report);
    status->disk_counters = &ret_status->disk_report.counters;
    status->disk_counters->stalled_ms = stalled_ms(vm, status->disk_counters->stalled_ms);
    status->nic_limited_us = virtio_net_limited_us(vm_devices(vm)) + e1000e_limited_us(vm_devices(vm));
    virtio_block_trouble(vm_devices(vm), ret_status->storage_trouble, sizeof(ret_status->storage_trouble));
    status->room_lacks = vm_room_lacks(vm);
    status->storage_trouble = ret_status->storage_trouble[0] != '\0' ? ret_status->storage_trouble : status->room_lacks;
    ahci_notice(vm_devices(vm), ret_status->drive_notice, sizeof(ret_status->drive_notice));
    if (ret_status->drive_notice[0] == '\0' && (virtio_net_spoofs(vm_devices(vm)) || e1000e_spoofs(vm_devices(vm)))) {
        (void)snprintf(ret_status->drive_notice, sizeof(ret_status->drive_notice),
                       "frames from the guest are dropped because their source MAC address is not the NIC's: set "
                       "that address on the NIC (--net mac=), or use any-mac if the guest has a bridge");
    }
    status->memory_poisoned = memory_failure_seen();
    if (status->memory_poisoned) {
        (void)snprintf(ret_status->drive_notice, sizeof(ret_status->drive_notice), "it " VMM_END_POISONED_STAYS);
    }
    status->notice = ret_status->drive_notice;
    status->discs = ret_status->discs;
    status->n_discs = ahci_discs(vm_devices(vm), ret_status->discs);
    if (vm_first_entry_ns(vm) == 0 && vm_last_exit_ns(vm) == 0 && !config->incoming) {
        status->disks = migrate_disks_found(migrate, &status->n_disks);
        status->formats = ret_status->formats;
        status->disk_sizes = ret_status->disk_sizes;
        status->n_formats = virtio_block_formats(vm_devices(vm), ret_status->formats, ret_status->disk_sizes);
        status->n_disk_sizes = status->n_formats;
    }
    migrate_late_writes(migrate, &ret_status->late_writes);
    status->late_writes = &ret_status->late_writes;
    status->addresses = ret_status->addresses;
    status->n_addresses = virtio_net_addresses(vm_devices(vm), ret_status->addresses, CONTROL_ADDRESSES_MAX);
    status->n_addresses += e1000e_addresses(vm_devices(vm), ret_status->addresses + status->n_addresses,
                                            CONTROL_ADDRESSES_MAX - status->n_addresses);
    status->agent_open = virtio_console_agent_open(vm_devices(vm));
    status->deaf = !vm_power_button_heard(vm);
    drover__guest_clock__init(&ret_status->clock);
    if (rtc_offset(vm_devices(vm), &ret_status->clock.offset_s)) {
        status->clock = &ret_status->clock;
    }
    places_fill(vm, ret_status);
    status->io_limits = control_limits_get(vm_devices(vm), &ret_status->limits);
    usb_fill(vm, ret_status);
    panic_fill(vm, status);
    watchdog_fill(vm, ret_status);
    balloon_fill(vm, ret_status);
    migration_fill(migrate, ret_status);
}

static int addressee_judge(const struct vm_config *config, const Drover__ControlRequest *request, struct error *err)
{
    if (request->vm_id != 0 && request->vm_id != config->vm_id) {
        return error_set(err, DROVER_ENOTFOUND, "the command is for VM %" PRIu64 ", but this is VM %" PRIu64,
                         request->vm_id, config->vm_id);
    }
    if (request->epoch != 0 && request->epoch != config->epoch) {
        return error_set(err, DROVER_ESTALEEPOCH,
                         "the command has epoch %" PRIu64 ", but this VM runs in epoch %" PRIu64, request->epoch,
                         config->epoch);
    }
    return 0;
}

/* Most orders make no sense for a VM that is gone. */
static int alive_judge(struct vm *vm, struct error *err)
{
    if (vm_ended(vm)) {
        return error_set(err, DROVER_EWRONGSTATE, "the VM has exited: start it again");
    }
    if (vm_handed_over(vm)) {
        return error_set(err, DROVER_EHANDEDOVER, "the guest was handed over to another host: send the command there");
    }
    return 0;
}

/* What is changed of a guest whose state is taken already would be acknowledged, and
 * lost. */
static int taken_judge(struct vm *vm, unsigned takers, struct error *err)
{
    unsigned holds = vm_takers(vm) & takers;
    if ((holds & VM_HOLD_HANDOVER) != 0) {
        return error_set(err, DROVER_EINUSE, "the guest is being handed over to another host: try again in a moment");
    }
    if (holds != 0) {
        return error_set(err, DROVER_EINUSE, "a snapshot of the guest is being taken: try again in a moment");
    }
    return 0;
}

static int order_power_button(struct vm *vm, struct error *err)
{
    if ((vm_holds(vm) & VM_HOLD_INCOMING) != 0) {
        return error_set(err, DROVER_EWRONGSTATE, "the incoming guest has not arrived yet: try again once it has");
    }
    /* Not even in a snapshot: its processors are saved before its interrupt lines. */
    int result = taken_judge(vm, VM_HOLD_HANDOVER | VM_HOLD_SNAPSHOT, err);
    if (result == 0) {
        vm_power_button(vm);
    }
    return result;
}

static int order_resume(struct vm *vm, struct error *err)
{
    int result = taken_judge(vm, VM_HOLD_HANDOVER, err);
    if (result == 0) {
        vm_hold_clear(vm, VM_HOLD_OPERATOR);
        vm_hold_clear(vm, VM_HOLD_PANIC);
    }
    return result;
}

static int order_balloon(struct vm *vm, const Drover__ControlBalloon *order, struct error *err)
{
    int result = taken_judge(vm, VM_HOLD_HANDOVER, err);
    return result < 0 ? result : virtio_balloon_order(vm, order->memory_bytes, err);
}

static int order_limits(struct vm *vm, const Drover__IoLimits *order, struct error *err)
{
    int result = taken_judge(vm, VM_HOLD_HANDOVER | VM_HOLD_SNAPSHOT, err);
    if (result == 0 && control_limits_set(vm_devices(vm), order) != 0) {
        result = error_set(err, -ENOMEM, "out of memory: try again");
    }
    return result;
}

/* A guest that leaves stands anyway; where it arrives it is held anew. */
static int order_room(struct vm *vm, const Drover__ControlRoom *order)
{
    (void)snprintf(vm_room_lacks(vm), ERROR_TEXT_SIZE, "%s", order->lacks); /* cut is fine */
    if (order->lacks[0] == '\0') {
        vm_hold_clear(vm, VM_HOLD_ROOM);
        return 0;
    }
    return vm_hold_set(vm, VM_HOLD_ROOM, NULL, NULL);
}

static int order_disc(struct vm *vm, struct migrate *migrate, const Drover__ControlDisc *order,
                      struct unix_files *files, struct error *err)
{
    const struct ahci_disc disc = {.drive = order->drive, .path = order->path, .or_empty = order->or_empty};
    int result = taken_judge(vm, VM_HOLD_HANDOVER | VM_HOLD_SNAPSHOT, err);
    result = result < 0 ? result : migrate_disc_judge(migrate, err);
    result = result < 0 ? result : ahci_disc_change(vm_devices(vm), &disc, unix_files_take(files, 0), err);
    if (result == 0 && migrate_disc_change(migrate, disc.drive, disc.path, unix_files_take(files, 1)) < 0) {
        result = error_set(err, -ENOMEM, "out of memory: try again");
    }
    return result;
}

static int order_usb(struct vm *vm, const Drover__ControlUsb *order, struct unix_files *files, struct error *err)
{
    struct xhci *xhci = xhci_find_plugs(vm_devices(vm));
    int result = taken_judge(vm, VM_HOLD_HANDOVER | VM_HOLD_SNAPSHOT, err);
    if (result < 0) {
        return result;
    }
    if (xhci == NULL) {
        return error_set(err, DROVER_EWRONGSTATE, "this VM has no USB ports: start it with --usb");
    }
    if (order->number == 0 || order->number > XHCI_PLUGS) {
        return error_set(err, DROVER_EBADINPUT, "a VM has USB ports 1 to %d", XHCI_PLUGS);
    }
    result = xhci_plug_connect(xhci, order->number - 1, order->name, files->count > 0 ? unix_files_take(files, 0) : -1);
    return result < 0 ? error_set(err, result, "out of memory: try again") : 0;
}

static int order_pause(struct vm *vm, vm_quiet_handler quiet, void *owner, bool *ret_wait, struct error *err)
{
    int result = alive_judge(vm, err);
    result = result < 0 ? result : taken_judge(vm, VM_HOLD_HANDOVER, err);
    if (result < 0) {
        return result;
    }
    result = vm_hold_set(vm, VM_HOLD_OPERATOR, quiet, owner);
    if (result < 0) {
        return error_set(err, result, "too many commands are waiting for this VM to stop: try again");
    }
    *ret_wait = true;
    return 0;
}

static int order_quit(struct vm *vm, struct migrate *migrate, const Drover__ControlQuit *order, vm_quiet_handler quiet,
                      void *owner, bool *ret_wait, struct error *err)
{
    int rv = order->unless_arrived ? migrate_decline(migrate, err) : 0;
    if (rv != 0) {
        return rv;
    }
    migrate_quit(migrate);
    vm_quit(vm);
    int result = vm_hold_set(vm, VM_HOLD_SHUTDOWN, quiet, owner);
    if (result < 0) {
        return error_set(err, result, "too many commands are waiting for this VM to stop: it will exit");
    }
    *ret_wait = true;
    return 0;
}

static int order_migrate(struct vm *vm, struct migrate *migrate, const Drover__ControlMigrate *order,
                         struct unix_files *files, struct error *err)
{
    if (files->count == 0 && vm_config(vm)->seccomp != SECCOMP_OFF) {
        return error_set(
            err, DROVER_EBADINPUT,
            "the jailed VMM cannot connect to %s: pass the connection with the command, or use a numeric address "
            "such as tcp:192.0.2.1:7200",
            order->uri);
    }
    return migrate_leave(migrate, order, files, err);
}

static int order_simple(struct vm *vm, struct migrate *migrate, const Drover__ControlRequest *request,
                        struct unix_files *files, struct error *err)
{
    bool drains = request->order_case == DROVER__CONTROL_REQUEST__ORDER_LEASE && vm_ended(vm) && !has_ended(vm);
    int result = drains ? 0 : alive_judge(vm, err);
    bool reclaims = request->order_case == DROVER__CONTROL_REQUEST__ORDER_RECLAIM ||
                    request->order_case == DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LINKS;
    if (result < 0 && !(reclaims && result == DROVER_EHANDEDOVER)) {
        return result;
    }
    switch (request->order_case) {
    case DROVER__CONTROL_REQUEST__ORDER_RESUME:
        return order_resume(vm, err);
    case DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON:
        return order_power_button(vm, err);
    case DROVER__CONTROL_REQUEST__ORDER_LEASE:
        result = vm_lease_set(vm, request->lease->deadline_ns);
        return result == 0 ? 0 : error_set(err, result, "this VM is not bound to a lease: start it with --ha");
    case DROVER__CONTROL_REQUEST__ORDER_MIGRATE:
        return order_migrate(vm, migrate, request->migrate, files, err);
    case DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LINKS:
        return migrate_links(migrate, request->migrate_links, files, err);
    case DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LIMIT:
        return migrate_limit(migrate, request->migrate_limit->bandwidth_bytes_per_second, err);
    case DROVER__CONTROL_REQUEST__ORDER_MIGRATE_CANCEL:
        return migrate_cancel(migrate, err);
    case DROVER__CONTROL_REQUEST__ORDER_RECLAIM:
        return migrate_reclaim(migrate, err);
    case DROVER__CONTROL_REQUEST__ORDER_MEASURE:
        return migrate_measure(migrate, err);
    case DROVER__CONTROL_REQUEST__ORDER_BALLOON:
        return order_balloon(vm, request->balloon, err);
    case DROVER__CONTROL_REQUEST__ORDER_IO_LIMITS:
        return order_limits(vm, request->io_limits, err);
    case DROVER__CONTROL_REQUEST__ORDER_ROOM:
        return order_room(vm, request->room);
    case DROVER__CONTROL_REQUEST__ORDER_DISC:
        return order_disc(vm, migrate, request->disc, files, err);
    case DROVER__CONTROL_REQUEST__ORDER_USB:
        return order_usb(vm, request->usb, files, err);
    case DROVER__CONTROL_REQUEST__ORDER_ADD_DISK: /* control.c goes on */
    case DROVER__CONTROL_REQUEST__ORDER_ADD_NIC:
    case DROVER__CONTROL_REQUEST__ORDER_REMOVE_DEVICE:
    case DROVER__CONTROL_REQUEST__ORDER_CHANGES:
    case DROVER__CONTROL_REQUEST__ORDER_MOVE:
        return taken_judge(vm, VM_HOLD_HANDOVER | VM_HOLD_SNAPSHOT, err);
    case DROVER__CONTROL_REQUEST__ORDER_SNAPSHOT:
        return migrate_snapshot(migrate, files, err);
    default:
        return error_set(err, DROVER_EBADINPUT, "this drover-vmm (%s) does not support the command", DROVER_VERSION);
    }
}

static int order_keep(struct vm *vm, const Drover__ControlKeep *order, struct unix_files *files,
                      struct control_cbw *keep, vm_quiet_handler quiet, void *owner, bool *ret_wait, struct error *err)
{
    int result = alive_judge(vm, err);
    result = result < 0 ? result : taken_judge(vm, VM_HOLD_HANDOVER, err);
    if (result == 0 && (vm_holds(vm) & VM_HOLD_INCOMING) != 0) {
        return error_set(err, DROVER_EWRONGSTATE, "the incoming guest has not arrived yet: try again once it has");
    }
    result = result < 0 ? result : control_cbw_order(vm, order, files, keep, quiet, owner, err);
    *ret_wait = result == 0;
    return result;
}

int control_order(struct vm *vm, struct migrate *migrate, const Drover__ControlRequest *request,
                  struct unix_files *files, struct control_cbw *keep, vm_quiet_handler quiet, void *owner,
                  bool *ret_wait, struct error *err)
{
    int result = addressee_judge(vm_config(vm), request, err);
    if (result < 0) {
        return result;
    }
    switch (request->order_case) {
    case DROVER__CONTROL_REQUEST__ORDER_STATUS:
    case DROVER__CONTROL_REQUEST__ORDER_SUBSCRIBE: /* control.c notes these two */
    case DROVER__CONTROL_REQUEST__ORDER_WRITE_THROUGH:
        return 0;
    case DROVER__CONTROL_REQUEST__ORDER_CACHE:
        block_cache_enable(vm_devices(vm), request->cache->paths, request->cache->n_paths);
        return 0;
    case DROVER__CONTROL_REQUEST__ORDER_PAUSE:
        return order_pause(vm, quiet, owner, ret_wait, err);
    case DROVER__CONTROL_REQUEST__ORDER_QUIT:
        return order_quit(vm, migrate, request->quit, quiet, owner, ret_wait, err);
    case DROVER__CONTROL_REQUEST__ORDER_KEEP:
        return order_keep(vm, request->keep, files, keep, quiet, owner, ret_wait, err);
    case DROVER__CONTROL_REQUEST__ORDER_READ_IMAGE:
        result = alive_judge(vm, err);
        result = result < 0 ? result : taken_judge(vm, VM_HOLD_HANDOVER, err);
        return result < 0 ? result : control_cbw_read_image(vm, request->read_image, files, err);
    case DROVER__CONTROL_REQUEST__ORDER_KEPT:
        result = alive_judge(vm, err);
        return result < 0 ? result : control_cbw_judge(vm, keep, err);
    default:
        return order_simple(vm, migrate, request, files, err);
    }
}
