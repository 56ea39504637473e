/* SPDX-License-Identifier: Apache-2.0 */
#include "container/runner/runner.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "container/group.h"
#include "container/runner/agent_server.h"
#include "container/runner/exec_server.h"
#include "container/runner/instance.h"
#include "container/runner/network.h"
#include "proto/container_exec.h"
#include "proto/unix_files.h"
#include "vmm/host/unix_socket.h"

#define TICK_MS            2000u
#define TRIM_TICKS         15u
#define SIGNAL_AGAIN_MS    500u /* an init system that has only just started misses the signal */
#define APPLICATION_STOP_S 10u  /* as in Docker and Podman: many applications ignore the signal */
#define SERVERS_MAX        64u  /* of each kind */

enum { LISTEN_AGENT, LISTEN_EXEC, LISTEN_COUNT };

struct runner {
    int socket, child_fd, listen_fds[LISTEN_COUNT];
    pid_t servers[LISTEN_COUNT][SERVERS_MAX];
    struct instance instance;
    atomic_uint *freezes;
    uint64_t tick_ms, tick_count;
    uint64_t signal_ms;              /* when the stop signal is due; UINT64_MAX: never */
    uint64_t kill_ms;                /* the end of a shutdown; UINT64_MAX: none was requested */
    struct runner_message addresses; /* as last reported */
};

/* A signal handler has no other way to it. Set once. */
static const struct runner_config *handler_config;

static _Noreturn void quit(void)
{
    instance_kill_all();
    group_remove(handler_config->group);
    _exit(0);
}

/* As a handler, it also ends a wait for crun or a disk, which may be frozen. */
static void on_socket_signal(int number)
{
    int saved = errno;
    struct pollfd file = {.fd = handler_config->socket, .events = POLLRDHUP};
    if (getpid() == 1 && poll(&file, 1, 0) > 0) {
        quit();
    }
    errno = saved;
}

static void report(const struct runner *runner, struct runner_message *message, const char *text, int fd)
{
    const struct unix_files files = {.count = fd >= 0, .fds = {fd}};
    (void)snprintf(message->text, sizeof(message->text), "%s", text);
    if (unix_files_send(runner->socket, message, sizeof(*message), &files, MSG_NOSIGNAL) < 0) {
        quit();
    }
}

static void end(struct runner *runner, enum runner_kind kind, const char *text)
{
    struct error err = {0};
    int rv = instance_end(&runner->instance, &err);
    rv = rv != 0 || kind == RUNNER_REBOOTS ? rv : instance_unmount_host_paths(&runner->instance, &err);
    bool failed = rv != 0 && kind != RUNNER_FAILED;
    memset(runner->servers, 0, sizeof(runner->servers));
    runner->signal_ms = runner->kill_ms = UINT64_MAX;
    report(runner, &(struct runner_message){.kind = failed ? RUNNER_FAILED : kind}, failed ? err.text : text, -1);
}

static void boot(struct runner *runner)
{
    struct error err = {0}, notice = {0};
    CLEANUP(cleanup_fd) int console_fd = -1;
    if (instance_boot(&runner->instance, &console_fd, &notice, &err) != 0) {
        end(runner, RUNNER_FAILED, err.text);
        return;
    }
    report(runner,
           &(struct runner_message){.kind = RUNNER_STARTED, .is_application = runner->instance.init.is_application},
           notice.text, console_fd);
    runner->tick_ms = clock_now_ms();
}

static void shut_down(struct runner *runner)
{
    uint64_t limit_s = runner->instance.launch->spec->stop_timeout;
    if (runner->instance.pid != 0 && runner->kill_ms == UINT64_MAX) {
        limit_s = limit_s != 0 ? limit_s : runner->instance.init.is_application ? APPLICATION_STOP_S : LIMIT_STOP_S;
        runner->signal_ms = clock_now_ms();
        runner->kill_ms = runner->signal_ms + limit_s * MS_PER_S;
    }
}

/* reboot(2) in a PID namespace ends its first process with SIGHUP for a restart, and with SIGINT otherwise. */
static void init_ended(struct runner *runner, int status)
{
    int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    char text[ERROR_TEXT_SIZE];
    if (runner->kill_ms != UINT64_MAX || number == SIGINT || status == 0) {
        end(runner, RUNNER_POWERED_OFF, "the container has shut down");
    } else if (number == SIGHUP) {
        end(runner, RUNNER_REBOOTS, "");
    } else if (number == SIGKILL && group_number(runner->instance.root_group_fd, "memory.events", "oom_kill") > 0) {
        end(runner, RUNNER_CRASHED, "the container ran out of memory: raise its limit (--memory)");
    } else {
        (void)snprintf(text, sizeof(text), "the container's first process %s %d",
                       number != 0 ? "was killed by signal" : "exited with status",
                       number != 0 ? number : WEXITSTATUS(status));
        end(runner, RUNNER_CRASHED, text);
    }
}

static pid_t *server_find(struct runner *runner, unsigned kind, pid_t pid)
{
    for (unsigned i = 0; i < SERVERS_MAX; i++) {
        if (runner->servers[kind][i] == pid) {
            return &runner->servers[kind][i];
        }
    }
    return NULL;
}

static void children_reap(struct runner *runner)
{
    struct signalfd_siginfo info;
    int status = 0;
    (void)!read(runner->child_fd, &info, sizeof(info)); /* waitpid() tells more */
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (unsigned kind = 0; kind < LISTEN_COUNT; kind++) {
            pid_t *server = server_find(runner, kind, pid);
            if (server != NULL) {
                *server = 0;
            }
        }
        if (pid == runner->instance.pid) {
            init_ended(runner, status);
        }
    }
}

static void client_accept(struct runner *runner, unsigned kind)
{
    CLEANUP(cleanup_fd) int fd = accept4(runner->listen_fds[kind], NULL, NULL, SOCK_CLOEXEC);
    pid_t *server = server_find(runner, kind, 0);
    pid_t pid = fd >= 0 && server != NULL ? fork() : -1;
    if (pid > 0) {
        *server = pid;
    } else if (pid == 0 && kind == LISTEN_AGENT) {
        agent_server_serve(&runner->instance, runner->freezes, fd);
        _exit(0);
    } else if (pid == 0) {
        exec_server_serve(&runner->instance, fd);
        _exit(0);
    }
}

static void tick(struct runner *runner)
{
    struct instance *instance = &runner->instance;
    struct runner_message found = {.kind = RUNNER_ADDRESSES};
    network_addresses(instance->userns.net_fd, &found);
    if (memcmp(found.addresses, runner->addresses.addresses, sizeof(found.addresses)) != 0) {
        runner->addresses = found;
        report(runner, &found, "", -1);
    }
    runner->tick_count++;
    for (size_t i = 0; i < instance->launch->spec->n_disks; i++) {
        if (!instance->volumes[i].readonly && volume_is_damaged(&instance->volumes[i])) {
            end(runner, RUNNER_FAILED,
                "the container was killed, because a file system is damaged; its next start repairs it");
            return;
        }
        int rv = volume_grow(&instance->volumes[i]);
        if (rv != 0) {
            (void)fprintf(stderr, "cannot grow the file system of disk %zu: %s\n", i + 1, err_text(rv));
        }
        if (runner->tick_count % TRIM_TICKS == 0) {
            volume_trim_next(&instance->volumes[i]);
        }
    }
}

/* Returns the milliseconds until the next one, or -1. */
static int timers_run(struct runner *runner)
{
    const struct instance *instance = &runner->instance;
    uint64_t now_ms = clock_now_ms();
    if (instance->pid == 0) {
        return -1;
    }
    if (now_ms >= runner->signal_ms || now_ms >= runner->kill_ms) {
        /* It is our child and not reaped, so the call cannot fail. */
        (void)kill(instance->pid,
                   now_ms >= runner->kill_ms ? SIGKILL : init_process_stop_signal(&instance->init, instance->pid));
        runner->signal_ms = instance->init.is_application ? UINT64_MAX : now_ms + SIGNAL_AGAIN_MS;
    }
    if (runner->kill_ms != UINT64_MAX) {
        return (int)SIGNAL_AGAIN_MS;
    }
    if (now_ms >= runner->tick_ms) {
        tick(runner);
        runner->tick_ms = now_ms + TICK_MS;
    }
    return (int)(runner->tick_ms - now_ms);
}

static _Noreturn void serve(struct runner *runner)
{
    for (;;) {
        struct pollfd files[] = {{runner->listen_fds[LISTEN_AGENT], POLLIN, 0},
                                 {runner->listen_fds[LISTEN_EXEC], POLLIN, 0},
                                 {runner->child_fd, POLLIN, 0},
                                 {runner->socket, POLLIN, 0}};
        struct runner_message message;
        if (poll(files, sizeof(files) / sizeof(files[0]), timers_run(runner)) <= 0) {
            continue;
        }
        if (files[2].revents != 0) {
            children_reap(runner);
        }
        for (unsigned kind = 0; kind < LISTEN_COUNT; kind++) {
            if (files[kind].revents != 0) {
                client_accept(runner, kind);
            }
        }
        if (files[3].revents == 0) {
            continue;
        }
        if (recv(runner->socket, &message, sizeof(message), 0) != sizeof(message)) {
            quit();
        }
        (message.kind == RUNNER_BOOT ? boot : shut_down)(runner);
    }
}

/* SIGCONT wakes a runner that is stopped when the supervisor dies. */
static int signals_set(struct runner *runner, struct error *err)
{
    const struct sigaction action = {.sa_handler = on_socket_signal, .sa_flags = SA_RESTART};
    sigset_t child;
    (void)sigemptyset(&child); /* neither can fail */
    (void)sigaddset(&child, SIGCHLD);
    runner->child_fd = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    bool set = runner->child_fd >= 0 && sigprocmask(SIG_SETMASK, &child, NULL) == 0 &&
               sigaction(SIGIO, &action, NULL) == 0 && prctl(PR_SET_PDEATHSIG, SIGCONT) == 0 &&
               fcntl(runner->socket, F_SETOWN, getpid()) == 0 && fcntl(runner->socket, F_SETFL, O_ASYNC) == 0;
    return set ? 0 : error_set(err, -errno, "cannot set up signals: %s", strerror(errno));
}

static int prepare(struct runner *runner, const struct runner_config *config, struct error *err)
{
    static const char *const names[LISTEN_COUNT] = {"agent.sock", CONTAINER_EXEC_SOCKET};
    int rv = signals_set(runner, err);
    for (unsigned kind = 0; rv == 0 && config->directory != NULL && kind < LISTEN_COUNT; kind++) {
        char path[LIMIT_PATH_SIZE];
        (void)snprintf(path, sizeof(path), "%s/%s", config->directory, names[kind]);
        rv = unix_socket_listen(path, &runner->listen_fds[kind], err);
    }
    runner->freezes = mmap(NULL, sizeof(*runner->freezes), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    rv = rv != 0 || runner->freezes != MAP_FAILED ? rv : error_set(err, -ENOMEM, "out of memory");
    return rv != 0 ? rv : instance_prepare(&runner->instance, err);
}

void runner_main(const struct runner_config *config)
{
    const Drover__VmSpec *spec = config->launch->spec;
    struct runner runner = {
        .socket = config->socket,
        .listen_fds = {-1, -1},
        .signal_ms = UINT64_MAX,
        .kill_ms = UINT64_MAX,
        .instance = {.launch = config->launch, .group = config->group, .userns = USERNS_NONE, .root_group_fd = -1}};
    struct error err = {0};
    handler_config = config;
    (void)umask(022); /* crun enters its directories as the container's root user */
    for (size_t i = 0; i < spec->n_disks; i++) {
        runner.instance.volumes[i] = VOLUME_OF(config->gate_fds[i], spec->disks[i]->readonly);
    }
    (void)prepare(&runner, config, &err); /* the supervisor ends at an error */
    report(&runner, &(struct runner_message){.kind = RUNNER_READY}, err.text, -1);
    serve(&runner);
}
