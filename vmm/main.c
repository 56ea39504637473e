/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drover-vmm: one VM. Started by root it is two processes (process.h): the launcher, and
 * the VMM, which opens all that has a name, enters its jail, and only then looks at what
 * guests and peers have made. The machine is put together in a fixed order, and
 * taken apart in the other.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/formats/file_check.h"
#include "base/log.h"
#include "proto/disk/chain_wire.h"
#include "proto/legacy_texts.h"
#include "proto/vmm_end.h"
#include "vmm/cd_key.h"
#include "vmm/chain/chain_server.h"
#include "vmm/control/control.h"
#include "vmm/control/control_client.h"
#include "vmm/devices/ahci.h"
#include "vmm/devices/e1000e.h"
#include "vmm/devices/generation.h"
#include "vmm/devices/panic.h"
#include "vmm/devices/platform.h"
#include "vmm/devices/serial.h"
#include "vmm/display/screen.h"
#include "vmm/firmware/firmware.h"
#include "vmm/firmware/flash.h"
#include "vmm/firmware/vars_store.h"
#include "vmm/host/event_loop.h"
#include "vmm/host/serial_host.h"
#include "vmm/input/xhci.h"
#include "vmm/jail/broker.h"
#include "vmm/kvm/kvm_offer.h"
#include "vmm/machine.h"
#include "vmm/memory/memory_failure.h"
#include "vmm/migration/migrate.h"
#include "vmm/migration/migrate_rdma.h"
#include "vmm/options/options.h"
#include "vmm/plug.h"
#include "vmm/process.h"
#include "vmm/storage/check_files.h"
#include "vmm/storage/daemon/storage_broker.h"
#include "vmm/storage/image_tool.h"
#include "vmm/storage/storage.h"
#include "vmm/tpm/swtpm.h"
#include "vmm/tpm/tpm.h"
#include "vmm/virtio/block/block_cache.h"
#include "vmm/virtio/block/block_front.h"
#include "vmm/virtio/block/virtio_block.h"
#include "vmm/virtio/net/virtio_net.h"
#include "vmm/virtio/virtio_balloon.h"
#include "vmm/virtio/virtio_console.h"
#include "vmm/virtio/virtio_rng.h"
#include "vmm/virtio/vsock/virtio_vsock.h"
#include "vmm/virtio/vsock/vsock_host.h"
#include "vmm/vm.h"
#include "vmm/vm_watchdog.h"

#define EXIT_USAGE 2
/* Once the VM has ended, so that whoever watches the control socket reads how. */
#define FAREWELL_NS (200 * NS_PER_MS)
#define TPM_POLL_NS (20 * NS_PER_MS)
#define LARGE_BYTES 16384 /* of memory that has pages of its own */
#define ARENAS_MAX  8     /* of malloc; further threads share them */

struct program {
    struct options options;
    uint16_t acpi_slots[PCI_PLACE_SLOT_LAST + 1];
    struct log log;
    struct process process;
    struct vm *vm;
    struct storage_broker *storage; /* NULL: no disk needs a daemon */
    struct ahci_config ahci;        /* its disks, until the controller is made */
    struct serial_host *serial_host;
    struct serial_host *console_host;
    struct serial_host *agent_host; /* NULL: the guest finds no port for an agent */
    struct screen *screen; /* NULL: none */
    struct cd_key *cd_key; /* as above */
    struct migrate *migrate;
    struct migrate_rdma *rdma; /* migrate's; NULL: none */
    struct plug *plug;
    struct control *control;
    struct event_source *farewell; /* timer */
    bool leaving;
    int signal_fd;
    struct event_source *signal_source;
};

static void farewell_over(void *owner)
{
    struct program *program = owner;
    bool migrates = (vm_holds(program->vm) & (VM_HOLD_HANDOVER | VM_HOLD_SNAPSHOT)) != 0 ||
                    migrate_memory_missing(program->migrate);
    if (migrates || tpm_finish(program->vm) ||
        event_loop_timer_set(program->farewell, clock_now_ns() + TPM_POLL_NS) < 0) {
        event_loop_stop(vm_main_loop(program->vm));
    }
}

static void end_record_write(const struct program *program, const char *reason)
{
    char record[VMM_END_SIZE];
    (void)snprintf(record, sizeof(record), VMM_END_POWERED_OFF "%d" VMM_END_REASON "%s\n",
                   vm_guest_powered_off(program->vm), reason);
    if (program->process.has_lock && pwrite(PROCESS_LOCK_FD, record, strlen(record), 0) < 0) {
        log_warn(&program->log, "cannot record why the VM exited: %s vm=%s", err_text(-errno), program->options.name);
    }
}

/*
 * A VM of a cluster that failed stays until it is told to quit: the agent must be able to
 * ask what became of it.
 */
static void vm_changed(struct vm *vm, void *owner)
{
    struct program *program = owner;
    control_vm_changed(program->control);
    plug_look(program->plug);
    bool stays = vm_failed(vm) && program->options.vm_id != 0 && !vm_quit_wanted(vm) &&
                 !migrate_guest_lost(program->migrate);
    if (program->leaving || stays || !vm_ended(vm) || !vm_quiet(vm)) {
        return;
    }
    program->leaving = true;
    char reason[256];
    vm_end_reason(vm, reason, sizeof(reason));
    end_record_write(program, reason);
    log_notice(&program->log, OLD_TEXT_VMM_ENDED "%s vm=%s", reason,
               program->options.name);
    if (event_loop_timer_set(program->farewell, clock_now_ns() + FAREWELL_NS) < 0) {
        event_loop_stop(vm_main_loop(vm));
    }
}

/* The cluster hears of it with the next look at the VM's status. */
static void guest_spoke(void *owner)
{
    control_vm_changed(((struct program *)owner)->control);
}

static void person_quits(void *owner)
{
    struct program *program = owner;
    migrate_quit(program->migrate);
    vm_quit(program->vm);
}

static void signalled(void *owner, uint32_t epoll_events)
{
    struct program *program = owner;
    struct signalfd_siginfo info = {0};
    (void)epoll_events;
    if (read(program->signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
        log_notice(&program->log, "signal %u: powering off vm=%s", info.ssi_signo,
                   program->options.name);
        migrate_quit(program->migrate);
        vm_quit(program->vm);
    }
}

/* SIGTERM and its like switch the VM off in an orderly way. Before any thread is made:
 * they inherit the mask. */
static int signals_take(struct program *program)
{
    sigset_t signals;
    CHECK(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGTERM) == 0 &&
          sigaddset(&signals, SIGINT) == 0 && sigaddset(&signals, SIGHUP) == 0);
    CHECK(pthread_sigmask(SIG_BLOCK, &signals, NULL) == 0);
    CHECK(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    program->signal_fd = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    return program->signal_fd < 0 ? -errno : 0;
}

/* A daemon for a disk that is not raw. */
static int storage_add(struct program *program, const struct options_disk *disk,
                       struct virtio_block_config *config, struct error *err)
{
    if (program->storage == NULL) {
        program->storage = storage_broker_create(program->process.broker);
    }
    if (program->storage == NULL) {
        return error_set(err, -ENOMEM, "out of memory for disk %s", disk->spec.path);
    }
    config->storage = storage_broker_ops();
    config->storage_owner = program->storage;
    return storage_broker_add(program->storage, disk->spec.path, &config->storage_index, err);
}

static void lock_touch(void)
{
    (void)futimens(PROCESS_LOCK_FD, NULL); /* then it has less time */
}

/* Whoever has started this process sees by the time of its lock's file that it goes on: on a busy host, disks
 * and their daemons take a while. */
static void tell_progress(const struct program *program)
{
    if (program->process.has_lock) {
        lock_touch();
    }
}

static int disks_create(struct program *program, struct error *err)
{
    const struct options *options = &program->options;
    for (unsigned i = 0; i < options->disk_count; i++) {
        const struct options_disk *disk = &options->disks[i];
        struct virtio_block_config config = {
            .disk = disk->spec,
            .format = disk->format,
            .unlocked = options->incoming != NULL,
            .lock_fd = program->process.has_lock ? PROCESS_LOCK_FD : 0,
        };
        int result = 0;
        if (options_disk_needs_daemon(disk)) {
            result = storage_add(program, disk, &config, err);
        }
        if (result == 0 && disk->is_sata) {
            result = block_front_create(program->vm, &config,
                                        &program->ahci.disks[program->ahci.disk_count++], err);
        } else if (result == 0) {
            result = virtio_block_create(program->vm, &config, err);
        }
        if (result < 0) {
            return result;
        }
        tell_progress(program);
    }
    return 0;
}

static int ahci_add(struct program *program, struct error *err)
{
    const struct options *options = &program->options;
    struct ahci_config *config = &program->ahci;
    config->cdrom_count = options->cdrom_count;
    static_assert(OPTIONS_CDROMS_MAX == AHCI_CDROMS_MAX, "a port for each drive");
    for (unsigned i = 0; i < options->cdrom_count; i++) {
        config->cdroms[i] = options->cdroms[i].path;
        config->boot[i] = options->cdroms[i].boot;
        config->may_miss[i] = options->cdroms[i].may_miss;
    }
    return config->cdrom_count + config->disk_count == 0 ? 0 : ahci_create(program->vm, config, err);
}

static int e1000e_add(struct vm *vm, const struct options_net *net, struct error *err)
{
    struct e1000e_config config = {
        .tap = net->tap, .has_mac = net->has_mac, .any_mac = net->any_mac, .bytes_per_s = net->bytes_per_s};
    memcpy(config.mac, net->mac, sizeof(config.mac));
    return e1000e_create(vm, &config, err);
}

static int nets_create(struct program *program, struct error *err)
{
    const struct options *options = &program->options;
    for (unsigned i = 0; i < options->net_count; i++) {
        const struct options_net *net = &options->nets[i];
        struct virtio_net_config config = {.tap = net->tap,
                                           .has_mac = net->has_mac,
                                           .queues = net->queues,
                                           .queues_by_default = net->queues_by_default,
                                           .mtu = net->mtu,
                                           .bytes_per_s = net->bytes_per_s,
                                           .vhost = net->vhost,
                                           .any_mac = net->any_mac,
                                           .no_offload = net->no_offload};
        memcpy(config.mac, net->mac, sizeof(config.mac));
        int result = net->is_e1000e ? e1000e_add(program->vm, net, err) : virtio_net_create(program->vm, &config, err);
        if (result < 0) {
            return result;
        }
    }
    return 0;
}

static size_t serial_port_input(void *port, const uint8_t *data, size_t size)
{
    return serial_input(port, data, size);
}

static size_t console_port_input(void *port, const uint8_t *data, size_t size)
{
    return virtio_console_input(port, data, size);
}

static size_t agent_port_input(void *port, const uint8_t *data, size_t size)
{
    return virtio_console_agent_input(port, data, size);
}

/* One end of a line of the guest's, as an option names it. */
static int line_create(struct program *program, const char *where,
                       struct serial_host **ret_host, struct error *err)
{
    int result = serial_host_create(vm_main_loop(program->vm), where, person_quits,
                                    program, ret_host, err);
    if (result == 0 && strncmp(where, "unix:", 5) == 0) {
        unsigned id = 0;
        /* Without it the socket's file would only be stale. */
        (void)broker_allow(program->process.broker, BROKER_REMOVE_AT_END, where + 5, &id);
    }
    return result;
}

static int console_create(struct program *program, struct error *err)
{
    int result =
        line_create(program, program->options.console, &program->console_host, err);
    if (result < 0) {
        return result;
    }
    struct virtio_console_config config = {
        .console = {serial_host_output, serial_host_input_room, program->console_host},
        .has_agent = program->options.agent != NULL,
        .agent_changed = guest_spoke,
        .agent_changed_owner = program,
    };
    if (config.has_agent) {
        result = line_create(program, program->options.agent, &program->agent_host, err);
        config.agent = (struct virtio_console_line){serial_host_output, serial_host_input_room,
                                                    program->agent_host};
    }
    struct device *console = NULL;
    result = result < 0 ? result : virtio_console_create(program->vm, &config, &console, err);
    if (result == 0) {
        serial_host_attach(program->console_host, console_port_input, console);
    }
    if (result == 0 && config.has_agent) {
        serial_host_attach(program->agent_host, agent_port_input, console);
    }
    return result;
}

static int vsock_create(struct program *program, struct error *err)
{
    const struct options_vsock *vsock = &program->options.vsock;
    struct virtio_vsock_config config = {.cid = vsock->cid};
    if (vsock->cid == 0) {
        return 0;
    }
    int result = vsock_host_open(program->process.broker, vsock->path, &config, err);
    return result < 0 ? result : virtio_vsock_create(program->vm, &config, err);
}

static int generation_add(struct program *program, struct error *err)
{
    const struct options *options = &program->options;
    const struct generation_config config = {
        .id = options->generation,
        .is_restored = options->incoming != NULL && strncmp(options->incoming, "file:", 5) == 0,
    };
    return machine_has_generation(options->machine) ? generation_create(program->vm, &config, err) : 0;
}

static int tpm_add(struct program *program, struct error *err)
{
    const struct options *options = &program->options;
    const struct swtpm_config swtpm = {
        .jailed = program->process.jailed,
        .uid = program->process.tpm_uid,
        .seccomp = process_seccomp(&program->process),
        .lock_fd = program->process.has_lock ? PROCESS_LOCK_FD : 0,
    };
    const struct tpm_config config = {.swtpm = &swtpm, .vars = options->vars, .id = options->tpm_id,
                                      .incoming = options->incoming != NULL,
                                      .variables = vars_store_disk(flash_variables(program->vm))};
    return tpm_create(program->vm, &config, err);
}

/* The order is part of the contract of save and load. */
static int devices_create(struct program *program, struct error *err)
{
    struct vm *vm = program->vm;
    int result =
        line_create(program, program->options.serial, &program->serial_host, err);
    if (result < 0) {
        return result;
    }
    const struct serial_config serial_config = {
        .output = serial_host_output,
        .input_room = serial_host_input_room,
        .owner = program->serial_host,
    };
    struct serial *serial = NULL;
    result = serial_create(vm, &serial_config, &serial, err);
    if (result < 0) {
        return result;
    }
    serial_host_attach(program->serial_host, serial_port_input, serial);
    result = platform_create(vm, err);
    result = result < 0 ? result : generation_add(program, err);
    if (result == 0 && machine_has_panic_device(program->options.machine)) {
        result = panic_create(vm, program->options.on_panic, err);
    }
    result = result < 0 ? result : vm_watchdog_add(vm, (uint32_t)program->options.heartbeat_s, err);
    /* The controller follows the disks that are its own. */
    bool has_sata = program->options.sata_count > 0;
    result = result < 0 || has_sata ? result : ahci_add(program, err);
    result = result < 0 ? result : disks_create(program, err);
    result = result < 0 || !has_sata ? result : ahci_add(program, err);
    result = result < 0 ? result : nets_create(program, err);
    result = result < 0 ? result : virtio_rng_create(vm, err);
    result = result < 0 ? result : console_create(program, err);
    if (result == 0 && machine_has_balloon(program->options.machine)) {
        result = virtio_balloon_create(vm, err);
    }
    result = result < 0 ? result : vsock_create(program, err);
    if (result == 0 && program->options.screen != NULL) {
        result = screen_create(vm, program->options.screen, &program->screen, err);
    }
    if (result == 0 && program->options.usb) {
        result = xhci_create_plugs(vm, guest_spoke, program, err);
    }
    if (result == 0 && program->options.press_key) {
        result = cd_key_create(vm, screen_keyboard(program->screen), &program->cd_key, err);
    }
    result = result < 0 ? result : firmware_options_create(vm, &program->options, err);
    return result < 0 || !program->options.tpm ? result : tpm_add(program, err);
}

static int machine_create(struct program *program, struct error *err)
{
    const struct options *options = &program->options;
    options_net_acpi_slots(options, program->acpi_slots);
    const struct vm_config config = {
        .name = options->name,
        .memory_bytes = options->memory_bytes,
        .huge_pages = options->huge_pages,
        .mergeable = options->mergeable,
        .preallocated = options->preallocated,
        .preallocating = program->process.has_lock ? lock_touch : NULL,
        .tpm = options->tpm,
        .watchdog = options->watchdog,
        .disk_threads = true,
        .screen = options->screen != NULL,
        .cpus = options->cpus,
        .numa_nodes = options->numa_nodes,
        .machine = options->machine,
        .places = options->places.slots,
        .place_count = options->places.count,
        .acpi_slots = program->acpi_slots,
        .new_slots = options_pci_slots_slots(&options->new_places),
        .leaving_slots = options_pci_slots_slots(&options->leaving_places),
        .cpu_model = options->cpu_model,
        .cpu_limit = options->has_cpu_limit ? &options->cpu_limit : NULL,
        .hyperv = options->hyperv,
        .no_invariant_tsc = options->no_invariant_tsc,
        .cpu_affinity = &options->cpu_affinity,
        .kernel = options->kernel,
        .initrd = options->initrd,
        .cmdline = options->cmdline,
        .clock_offset_s = options_clock_offset_s(&options->clock),
        .vm_id = options->vm_id,
        .epoch = options->epoch,
        .ha = options->ha,
        .incoming = options->incoming != NULL,
        .paused = options->paused,
        .broker = program->process.broker,
        .cpu_offer_fd = program->process.cpu_offer_fd,
        .seccomp = process_seccomp(&program->process),
    };
    int result = vm_create(&config, &program->log, &program->vm, err);
    return result < 0 ? result : devices_create(program, err);
}

static int loop_join(struct program *program, struct error *err)
{
    struct event_loop *loop = vm_main_loop(program->vm);
    int result =
        event_loop_timer_create(loop, farewell_over, program, &program->farewell);
    if (result == 0) {
        result = event_loop_add(loop, program->signal_fd, EPOLLIN, signalled, program,
                                &program->signal_source);
    }
    return result < 0 ? error_set(err, result, "cannot start: %s", err_text(result)) : 0;
}

/* Whether a disk is in one of these places: disks are the first that --places names. */
static bool disk_is_in(const struct options *options, unsigned index, const struct options_pci_slots *places)
{
    unsigned place = 0;
    for (unsigned i = 0; i < index; i++) {
        place += options->disks[i].is_sata ? 0 : 1;
    }
    return !options->disks[index].is_sata && place < options->places.count &&
           (options_pci_slots_slots(places) >> options->places.slots[place] & 1) != 0;
}

/* What must be the same on each host that the guest moves to. */
static int disks_prove(struct program *program)
{
    const struct options *options = &program->options;
    int result = 0;
    for (unsigned i = 0; result == 0 && i < options->disk_count; i++) {
        const char *real_path = options->disks[i].real_path;
        const struct storage_disk disk = {.path = options->disks[i].spec.path,
                                          .real_path = real_path[0] != '\0' ? real_path : NULL,
                                          .format = options->disks[i].format,
                                          .read_only = options->disks[i].spec.readonly};
        result = disk_is_in(options, i, &options->new_places)       ? migrate_disk_prove_new(program->migrate, &disk)
                 : disk_is_in(options, i, &options->leaving_places) ? migrate_disk_prove_leaving(program->migrate, &disk)
                                                                    : migrate_disk_prove(program->migrate, &disk);
        tell_progress(program);
    }
    for (unsigned i = 0; result == 0 && i < options->cdrom_count; i++) {
        result = migrate_disc_prove(program->migrate, i, options->cdroms[i].path);
    }
    if (result == 0 && options->vars != NULL) {
        result = migrate_vars_prove(program->migrate, options->vars);
    }
    return result;
}

/*
 * All that has a name on this host is opened here, with the rights of who started the
 * program. The control socket comes last; whoever connects is answered once the VM is
 * ready, an arrival's listener included.
 */
static int program_open(struct program *program, struct error *err)
{
    int result = machine_create(program, err);
    result = result < 0 ? result : loop_join(program, err);
    if (result < 0) {
        return result;
    }
    if (program->options.rdma) {
        result = migrate_rdma_create(&program->log, program->options.name, &program->rdma);
    }
    if (result == 0) {
        result = migrate_create(program->vm, (uint32_t)program->options.patience_ms,
                                program->rdma, &program->migrate);
    }
    result = result < 0 ? result : disks_prove(program);
    result = result < 0 ? result : plug_create(program->vm, program->migrate, &program->plug);
    if (result < 0) {
        return error_set(err, result, "cannot prepare for migration: %s",
                         err_text(result));
    }
    for (unsigned i = 0; i < program->options.disk_count; i++) {
        if (disk_is_in(&program->options, i, &program->options.leaving_places)) {
            continue; /* no snapshot has it */
        }
        /* There is room for all that the options can name. */
        CHECK(migrate_disk_add(program->migrate, program->options.disks[i].spec.path) == 0);
    }
    if (program->options.incoming != NULL) {
        result = migrate_listen(program->migrate, program->options.incoming,
                                program->options.incoming_rdma, err);
    }
    return result < 0 ? result
                      : control_create(program->vm, program->migrate, program->plug,
                                       program->options.control, &program->control, err);
}

/* The guest does not enter before vm_run(): whatever fails up to there leaves nothing
 * behind. */
static int program_start(struct program *program, struct error *err)
{
    int result = signals_take(program);
    if (result < 0) {
        return error_set(err, result, "cannot set up signal handling: %s", err_text(result));
    }
    result = program_open(program, err);
    result = result < 0 ? result : process_confine(&program->process,
                                                   program->rdma != NULL
                                                       ? migrate_rdma_settle
                                                       : NULL,
                                                   program->rdma, err);
    result = result < 0 ? result : vm_start(program->vm, err);
    if (result == 0 && program->options.incoming != NULL) {
        result = migrate_await(program->migrate, err);
    }
    if (result == 0) {
        vm_observe(program->vm, vm_changed, program);
        result = virtio_net_listen(vm_devices(program->vm), guest_spoke, program);
        result = result < 0 ? result : e1000e_listen(vm_devices(program->vm), guest_spoke, program);
    }
    if (result == 0 && program->screen != NULL) {
        result = screen_start(program->screen);
        return result < 0 ? error_set(err, result, "cannot start a thread: %s", err_text(result)) : 0;
    }
    return result;
}

static void program_done(struct program *program)
{
    migrate_free(program->migrate);
    cd_key_free(program->cd_key);
    screen_free(program->screen);
    if (program->vm != NULL) {
        vm_observe(program->vm, NULL, NULL);
        vm_stop(program->vm);
        event_loop_remove(program->farewell);
        event_loop_remove(program->signal_source);
    }
    control_free(program->control);
    plug_free(program->plug);
    serial_host_free(program->serial_host);
    serial_host_free(program->console_host);
    serial_host_free(program->agent_host);
    vm_free(program->vm);
    storage_broker_free(program->storage);
    cleanup_fd(&program->signal_fd);
}

static int run(struct program *program)
{
    struct error err = {0};
    int status = EXIT_FAILURE;
    memory_failure_watch(program->process.has_lock ? PROCESS_LOCK_FD : -1);
    if (program_start(program, &err) < 0) {
        (void)fprintf(stderr, "drover-vmm: %s\n", err.text);
    } else {
        log_notice(&program->log, "started vm=%s cpus=%u memory_mib=%" PRIu64,
                   program->options.name, program->options.cpus,
                   program->options.memory_bytes >> 20);
        int result = vm_run(program->vm);
        struct panic_status panic;
        panic_status(program->vm, &panic);
        bool bad = result < 0 || vm_failed(program->vm) || panic.ended ||
                   !vm_quiet(program->vm) || block_cache_bytes(vm_devices(program->vm)) != 0;
        status = bad ? EXIT_FAILURE : EXIT_SUCCESS;
    }
    if (migrate_memory_missing(program->migrate)) {
        /* Threads may wait for memory for good: nobody waits for them. None gets other
         * memory instead: what it has under way might reach the disk. Nor is anything
         * freed that one of them may use; storage daemons end with this process. */
        process_leave(&program->process);
        _exit(status);
    }
    program_done(program);
    return status;
}

static int print_processor(void)
{
    char text[CPU_VIEW_TEXT_SIZE];
    struct error err = {0};
    if (kvm_offer_describe(text, &err) < 0) {
        (void)fprintf(stderr, "drover-vmm: %s\n", err.text);
        return EXIT_FAILURE;
    }
    (void)puts(text);
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "control") == 0) {
        return control_client_main(argc - 1, argv + 1);
    }
    if (argc > 1 && strcmp(argv[1], "image") == 0) {
        return image_tool_main(argc - 1, argv + 1);
    }
    if (argc > 1 && strcmp(argv[1], CHAIN_VERB) == 0) {
        return chain_server_main(argc - 2, argv + 2);
    }
    if (argc > 1 && strcmp(argv[1], FILE_CHECK_VERB) == 0) {
        return check_files_main(argc - 2, argv + 2);
    }
    /* Pages that are never written to, or freed after the start, cost a VM nothing: */
    (void)mallopt(M_MMAP_THRESHOLD, LARGE_BYTES);
    /* Without a limit, glibc counts the CPUs on whichever thread takes the tenth arena. */
    (void)mallopt(M_ARENA_MAX, ARENAS_MAX);
    static struct program program;
    program.signal_fd = -1;
    program.process.cpu_offer_fd = -1;
    struct error err = {0};
    log_init(&program.log, "drover-vmm", LOG_LEVEL_NOTICE);
    if (options_parse(argc, argv, &program.options, &err) < 0) {
        (void)fprintf(stderr, "drover-vmm: %s\n", err.text);
        return EXIT_USAGE;
    }
    switch (program.options.action) {
    case OPTIONS_ACTION_HELP:
        options_help(stdout);
        return EXIT_SUCCESS;
    case OPTIONS_ACTION_VERSION:
        (void)puts("drover-vmm " DROVER_VERSION);
        return EXIT_SUCCESS;
    case OPTIONS_ACTION_PROCESSOR:
        return print_processor();
    case OPTIONS_ACTION_RUN:
        break;
    }
    bool is_vmm = true;
    int status = EXIT_FAILURE;
    int result = 0;
    for (unsigned i = 0; result == 0 && i < program.options.disk_count; i++) {
        result = options_disk_settle(&program.options.disks[i], &err);
    }
    result = result < 0 ? result
                        : process_init(&program.options, &program.log, &program.process, &err);
    result =
        result < 0 ? result : process_split(&program.process, &is_vmm, &status, &err);
    if (result < 0) {
        (void)fprintf(stderr, "drover-vmm: %s\n", err.text);
    } else if (is_vmm) {
        status = run(&program);
    }
    process_done(&program.process);
    return status;
}
