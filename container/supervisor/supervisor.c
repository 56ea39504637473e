/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "container/disk/gate.h"
#include "container/disk/shares.h"
#include "container/supervisor/control_socket.h"
#include "container/supervisor/supervisor_internal.h"
#include "proto/vmm_end.h"
#include "vmm/host/event_loop.h"

#define BOOT_INTERVAL_NS NS_PER_S       /* at least, for a container that reboots in a loop */
#define REPORT_NS        (5 * NS_PER_S) /* without leases, nothing else refreshes droverd's metrics */
#define CAME_UP_NS       (10 * NS_PER_S)
#define PRIORITY         (-10) /* of the main thread, which has to freeze in time */

/* ---- what follows from the state ---- */

static void runner_tell(const struct supervisor *supervisor, enum runner_kind kind)
{
    const struct runner_message message = {.kind = kind};
    (void)send(supervisor->runner_socket, &message, sizeof(message),
               MSG_NOSIGNAL | MSG_DONTWAIT); /* its death has its own event */
}

static void restrain(struct supervisor *supervisor, uint64_t now_ns)
{
    gate_open_until(supervisor->gate, guest_state_writes_until(&supervisor->guest, now_ns));
    fence_run_until(&supervisor->fence, guest_state_runs_until(&supervisor->guest, now_ns));
}

void supervisor_end(struct supervisor *supervisor, bool failed, const char *reason)
{
    struct guest_state *guest = &supervisor->guest;
    if (guest->ended) {
        return;
    }
    if (guest->place == GUEST_ARRIVING) {
        handover_arrived(&supervisor->handover);
    }
    (void)handover_cancel(&supervisor->handover, NULL); /* unless it was handed over */
    guest->ended = true;
    supervisor->failed = failed;
    (void)snprintf(supervisor->reason, sizeof(supervisor->reason), "%s", reason);
    /* In this order, no process sees an I/O error, and none is thawed. */
    restrain(supervisor, clock_now_ns());
    (void)file_write_text_in(supervisor->group.fd, "cgroup.kill", "1"); /* the runner kills them too */
    gate_fail(supervisor->gate);
    (void)shutdown(supervisor->runner_socket, SHUT_RDWR);
}

static void boot(struct supervisor *supervisor, uint64_t now_ns)
{
    struct error err = {0};
    if (gate_lock(supervisor->gate, true, &err) != 0) {
        supervisor_end(supervisor, true, err.text);
        return;
    }
    supervisor->guest.life = GUEST_BOOTING;
    supervisor->boot_ns = now_ns;
    gate_guard_lost(supervisor->gate, true);
    runner_tell(supervisor, RUNNER_BOOT);
}

static void sooner(uint64_t *at_ns, uint64_t other_ns, uint64_t now_ns)
{
    *at_ns = other_ns > now_ns && other_ns < *at_ns ? other_ns : *at_ns;
}

void supervisor_enforce(struct supervisor *supervisor)
{
    struct guest_state *guest = &supervisor->guest;
    uint64_t now_ns = clock_now_ns(), wake_ns = UINT64_MAX;
    if (guest->life == GUEST_DOWN && guest->place == GUEST_LEAVING) {
        (void)gate_lock(supervisor->gate, false, NULL); /* unlocking cannot fail */
        handover_commit(&supervisor->handover);
    }
    if (guest->life == GUEST_DOWN && guest->place == GUEST_HERE && supervisor->stop_wanted && !guest->ended) {
        supervisor->powered_off = true;
        supervisor_end(supervisor, false, "the container has shut down");
    }
    if (guest_state_should_boot(guest, now_ns) &&
        (!guest->booted || now_ns >= supervisor->boot_ns + BOOT_INTERVAL_NS)) {
        boot(supervisor, now_ns);
    }
    if (guest->place == GUEST_ARRIVING && guest->life != GUEST_BOOTING) {
        handover_arrived(&supervisor->handover);
    }
    if (guest->life == GUEST_UP && !supervisor->shutting_down &&
        (supervisor->stop_wanted || guest->place == GUEST_LEAVING)) {
        supervisor->shutting_down = true;
        runner_tell(supervisor, RUNNER_SHUT_DOWN);
    }
    restrain(supervisor, now_ns);
    sooner(&wake_ns, guest->deadline_ns, now_ns);
    sooner(&wake_ns, guest->life == GUEST_DOWN ? supervisor->boot_ns + BOOT_INTERVAL_NS : 0, now_ns);
    sooner(&wake_ns, supervisor->came_up_ns, now_ns);
    sooner(&wake_ns, now_ns + REPORT_NS, now_ns);
    CHECK(event_loop_timer_set(supervisor->timer, wake_ns) == 0);
}

/* ---- events ---- */

static void on_change(void *owner)
{
    struct supervisor *supervisor = owner;
    if (supervisor->came_up_ns != 0 && clock_now_ns() >= supervisor->came_up_ns && !supervisor->guest.ended) {
        supervisor->came_up_ns = 0;
        supervisor->config.came_up(supervisor->config.owner);
    }
    supervisor_enforce(supervisor);
    if (supervisor->control != NULL) {
        control_socket_notify(supervisor->control);
    }
}

static void started(struct supervisor *supervisor, const struct runner_message *message, int console_fd)
{
    supervisor->guest.life = GUEST_UP;
    supervisor->guest.booted = true;
    gate_guard_lost(supervisor->gate, false);
    console_attach(&supervisor->console, console_fd);
    memcpy(supervisor->notice, message->text, sizeof(supervisor->notice));
    /* An application may exit for want of its network or its secrets, which a restore test does not give it. */
    supervisor->came_up_ns =
        supervisor->config.came_up == NULL ? 0 : clock_now_ns() + (message->is_application ? 0 : CAME_UP_NS);
    log_notice(&supervisor->log, "container started vm=%s%s%s", supervisor->config.launch->spec->name,
               message->text[0] != '\0' ? " problem=" : "", message->text);
}

static void went_down(struct supervisor *supervisor, const struct runner_message *message)
{
    bool was_told = supervisor->shutting_down;
    char reason[2 * ERROR_TEXT_SIZE];
    supervisor->guest.life = GUEST_DOWN;
    supervisor->shutting_down = false;
    supervisor->came_up_ns = 0;
    console_detach(&supervisor->console);
    if (!was_told && supervisor->config.directory != NULL) { /* beside the directory, which droverd removes */
        char path[LIMIT_PATH_SIZE];
        (void)snprintf(path, sizeof(path), "%s/../output-%s.log", supervisor->config.directory,
                       supervisor->config.launch->spec->name);
        console_save(&supervisor->console, path);
    }
    const char *line = message->kind == RUNNER_CRASHED ? console_last_line(&supervisor->console) : "";
    (void)snprintf(reason, sizeof(reason), "%s%s%s", message->text, line[0] != '\0' ? "; its last output: " : "", line);
    if (message->kind == RUNNER_FAILED || message->kind == RUNNER_CRASHED) {
        supervisor_end(supervisor, true, reason);
    } else if (message->kind == RUNNER_POWERED_OFF && !was_told) {
        supervisor->stop_wanted = true;
    }
}

static void on_runner_message(void *owner, uint32_t events)
{
    struct supervisor *supervisor = owner;
    struct runner_message message;
    CLEANUP(unix_files_done) struct unix_files files = {0};
    ssize_t got = unix_files_receive(supervisor->runner_socket, &message, sizeof(message), &files, MSG_DONTWAIT);
    if (got == -EAGAIN) {
        return;
    }
    if (got != sizeof(message) || supervisor->guest.ended) {
        event_loop_remove(TAKE(supervisor->runner_source));
        supervisor_end(supervisor, true, "the process that runs the container was killed");
    } else if (message.kind == RUNNER_STARTED) {
        started(supervisor, &message, unix_files_take(&files, 0));
    } else if (message.kind == RUNNER_ADDRESSES) {
        supervisor->addresses = message;
    } else {
        went_down(supervisor, &message);
    }
    on_change(supervisor);
}

/* The first process of a PID namespace exits only after all others. */
static void on_runner_exit(void *owner, uint32_t events)
{
    struct supervisor *supervisor = owner;
    supervisor_end(supervisor, true, "the process that runs the container was killed");
    on_change(supervisor);
    event_loop_stop(supervisor->loop);
}

static void on_gate_event(void *owner, uint32_t events)
{
    struct supervisor *supervisor = owner;
    struct gate_status disks;
    eventfd_t count;
    (void)eventfd_read(gate_event_fd(supervisor->gate), &count); /* the status tells more */
    gate_status(supervisor->gate, &disks);
    if (disks.error != 0) {
        const Drover__DiskSpec *disk = supervisor->config.launch->spec->disks[disks.error_disk];
        char reason[ERROR_TEXT_SIZE];
        (void)snprintf(reason, sizeof(reason), "the container was killed, because its disk %.100s failed: %s",
                       disk->disk[0] != '\0' ? disk->disk : disk->path,
                       disks.error == GATE_ERROR_LOST ? "its file system needs a lost block; see 'drover disk show'"
                                                      : err_text(disks.error));
        supervisor_end(supervisor, true, reason);
    }
    on_change(supervisor);
}

/* The host shuts down without droverd. The signal stays pending, so this happens once. */
static void on_terminate(void *owner, uint32_t events)
{
    struct supervisor *supervisor = owner;
    supervisor->stop_wanted = true;
    if (supervisor->guest.place != GUEST_HERE || supervisor->fence.frozen) {
        supervisor_end(supervisor, false, "drover-container was terminated");
    }
    on_change(supervisor);
}

/* ---- start and end ---- */

/* Before any thread exists. */
static int runner_fork(struct supervisor *supervisor, const int gate_fds[], struct error *err)
{
    int ends[2];
    CLEANUP(cleanup_fd) int own_fd = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
    if (own_fd < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0 || unshare(CLONE_NEWPID) != 0) {
        return error_set(err, -errno, "cannot create a PID namespace: %s; run as root", strerror(errno));
    }
    pid_t pid = fork();
    if (pid == 0) {
        cleanup_fd(&ends[0]);
        gate_close_descriptors(supervisor->gate);
        runner_main(&(struct runner_config){supervisor->config.launch, supervisor->config.directory, &supervisor->group,
                                            gate_fds, ends[1]});
    }
    cleanup_fd(&ends[1]);
    supervisor->runner_socket = ends[0];
    supervisor->runner_pidfd = pid < 0 ? -1 : (int)syscall(SYS_pidfd_open, pid, 0);
    return supervisor->runner_pidfd >= 0 && setns(own_fd, CLONE_NEWPID) == 0
               ? 0
               : error_set(err, -errno, "cannot start a process: %s", strerror(errno));
}

static int runner_start(struct supervisor *supervisor, struct error *err)
{
    const Drover__VmSpec *spec = supervisor->config.launch->spec;
    int gate_fds[LIMIT_VM_DISKS];
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        rv = gate_add(supervisor->gate, spec->disks[i]->path, spec->disks[i]->readonly, &gate_fds[i], err);
    }
    rv = rv != 0 ? rv : runner_fork(supervisor, gate_fds, err);
    return rv != 0 ? rv : gate_start(supervisor->gate, err);
}

static int runner_await(const struct supervisor *supervisor, struct error *err)
{
    struct runner_message message;
    if (recv(supervisor->runner_socket, &message, sizeof(message), 0) != sizeof(message)) {
        return error_set(err, DROVER_ECLOSED, "the process that runs the container has not started");
    }
    return message.text[0] == '\0' ? 0 : error_set(err, -EIO, "%s", message.text);
}

static int events_watch(struct supervisor *supervisor, const sigset_t *signals, struct error *err)
{
    struct event_source *source = NULL; /* they last until the process exits */
    int signal_fd = signalfd(-1, signals, SFD_CLOEXEC);
    int rv = signal_fd < 0 ? -errno : event_loop_create(&supervisor->loop);
    struct event_loop *loop = supervisor->loop;
    supervisor->handover = (struct handover){.loop = loop,
                                             .launch = supervisor->config.launch,
                                             .guest = &supervisor->guest,
                                             .changed = on_change,
                                             .owner = supervisor};
    rv = rv != 0 ? rv : handover_init(&supervisor->handover);
    rv = rv != 0 ? rv : event_loop_timer_create(loop, on_change, supervisor, &supervisor->timer);
    rv = rv != 0 ? rv
                 : event_loop_add(loop, supervisor->runner_socket, EPOLLIN, on_runner_message, supervisor,
                                  &supervisor->runner_source);
    rv = rv != 0 ? rv : event_loop_add(loop, supervisor->runner_pidfd, EPOLLIN, on_runner_exit, supervisor, &source);
    rv = rv != 0 ? rv
                 : event_loop_add(loop, gate_event_fd(supervisor->gate), EPOLLIN, on_gate_event, supervisor, &source);
    rv = rv != 0 ? rv : event_loop_add(loop, signal_fd, EPOLLIN | EPOLLONESHOT, on_terminate, supervisor, &source);
    return rv == 0 ? 0 : error_set(err, rv, "cannot create the event loop: %s", err_text(rv));
}

static int sockets_open(struct supervisor *supervisor, struct error *err)
{
    static const struct control_socket_ops ops = {supervisor_control_request, supervisor_control_status};
    const char *directory = supervisor->config.directory;
    char path[LIMIT_PATH_SIZE];
    if (directory == NULL) {
        return console_init(&supervisor->console, supervisor->loop, NULL, err);
    }
    (void)snprintf(path, sizeof(path), "%s/serial.sock", directory);
    int rv = console_init(&supervisor->console, supervisor->loop, path, err);
    (void)snprintf(path, sizeof(path), "%s/control.sock", directory);
    return rv != 0 ? rv : control_socket_create(supervisor->loop, path, &ops, supervisor, &supervisor->control, err);
}

static int start(struct supervisor *supervisor, struct error *err)
{
    sigset_t signals;
    (void)sigemptyset(&signals); /* none of these can fail */
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    supervisor->gate = gate_create();
    int rv = supervisor->gate == NULL ? error_set(err, -ENOMEM, "out of memory") : runner_start(supervisor, err);
    rv = rv != 0 ? rv : fence_init(&supervisor->fence, supervisor->config.launch, supervisor->group.fd, err);
    rv = rv != 0 ? rv : events_watch(supervisor, &signals, err);
    rv = rv != 0 ? rv : runner_await(supervisor, err);
    drover__late_writes__init(&supervisor->late_writes);
    supervisor->late_writes.cause = shares_find(supervisor->config.launch->spec, supervisor->late_path);
    supervisor->late_writes.path = supervisor->late_path;
    (void)setpriority(PRIO_PROCESS, 0, PRIORITY); /* of this thread only; the fence holds without it too */
    return rv != 0 ? rv : sockets_open(supervisor, err);
}

int supervisor_run(const struct supervisor_config *config, struct error *err)
{
    const Drover__ContainerLaunch *launch = config->launch;
    struct supervisor supervisor = {
        .config = *config,
        .began_ns = clock_now_ns(),
        .guest = {.place = launch->incoming[0] != '\0' ? GUEST_AWAITED : GUEST_HERE,
                  .deadline_ns = launch->spec->ha ? 0 : UINT64_MAX,
                  .paused = launch->paused},
    };
    log_init(&supervisor.log, "drover-container", LOG_LEVEL_INFO);
    int rv = group_create(launch->spec, &supervisor.group, err);
    if (rv != 0) {
        return rv;
    }
    rv = start(&supervisor, err);
    if (rv == 0) {
        supervisor_enforce(&supervisor);
        CHECK(event_loop_run(supervisor.loop) == 0);
        rv = supervisor.failed ? error_set(err, -EIO, "%s", supervisor.reason) : 0;
    }
    group_remove(&supervisor.group);
    if (supervisor.guest.ended && config->lock_fd >= 0) { /* else droverd goes by the log's last line */
        (void)dprintf(config->lock_fd, VMM_END_POWERED_OFF "%d" VMM_END_REASON "%.255s\n", supervisor.powered_off,
                      supervisor.reason);
    }
    return rv;
}
