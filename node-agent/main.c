/* SPDX-License-Identifier: Apache-2.0 */
/* droverd: the agent of one host. */
#include <errno.h>
#include <execinfo.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/log.h"
#include "fencing/timing.h"
#include "node-agent/agent/core/agent.h"
#include "node-agent/agent/core/agent_loop_stalls.h"
#include "node-agent/agent/core/agent_service.h"
#include "node-agent/check/check.h"
#include "node-agent/config/config.h"
#include "node-agent/witness_container.h"
#include "node-agent/health/health_probe.h"
#include "node-agent/watchdog/keeper.h"
#include "node-agent/network/nic_names.h"
#include "node-agent/network/make_bridge.h"
#include "node-agent/network/mtu_probe.h"
#include "node-agent/notify/syslog_send.h"
#include "node-agent/report/report.h"
#include "node-agent/usb/usb_server.h"

#define EXIT_USAGE 2
#define OWN_NICE   (-10)
#define FRAMES_MAX 64
#define END_LOOK_MS 200

struct daemon {
    uv_loop_t loop;
    uv_signal_t terminate, interrupt;
    uv_timer_t end; /* while it is closing */
    struct agent_loop_stalls busy;
    struct agent_service service;
    struct agent *agent;
    struct container container;
    struct log log;
    bool contained; /* `container` is used */
    bool closing;
};

static void on_closed(void *owner)
{
    struct daemon *daemon = owner;
    agent_service_close(&daemon->service);
    log_notice(&daemon->log, "stopped");
}

/* The threads of the loop can't be joined then, either. */
static void look_whether_it_hangs(uv_timer_t *timer)
{
    const struct daemon *daemon = timer->data;
    if (agent_hangs(daemon->agent)) {
        log_notice(&daemon->log, "stopped without waiting for blocked operations, such as DNS lookups");
        _exit(EXIT_SUCCESS);
    }
}

static void stop(struct daemon *daemon)
{
    if (daemon->closing) {
        return;
    }
    daemon->closing = true;
    log_notice(&daemon->log,
               "stopping: VMs keep running; HA VMs freeze when the lease expires, unless droverd is back by then");
    uv_close((uv_handle_t *)&daemon->terminate, NULL);
    uv_close((uv_handle_t *)&daemon->interrupt, NULL);
    agent_loop_stalls_close(&daemon->busy);
    if (daemon->contained) {
        container_close(&daemon->container);
    }
    daemon->end.data = daemon;
    CHECK(uv_timer_init(&daemon->loop, &daemon->end) == 0);
    CHECK(uv_timer_start(&daemon->end, look_whether_it_hangs, END_LOOK_MS, END_LOOK_MS) == 0);
    uv_unref((uv_handle_t *)&daemon->end); /* the loop ends without it */
    agent_close(daemon->agent, on_closed, daemon);
}

static void on_signal(uv_signal_t *signal, int number)
{
    stop(signal->data);
}

/* systemd's last word to a loop that stands (WatchdogSignal= of the unit): tells where it does. No core is written: it would
 * hold secrets, and droverd up. */
static void on_stuck(int number)
{
    static const char text[] =
        "<3>droverd: the event loop has been blocked for too long, so systemd restarts it; backtrace:\n";
    void *frames[FRAMES_MAX];
    (void)number;
    if (write(STDERR_FILENO, text, sizeof(text) - 1) > 0) {
        backtrace_symbols_fd(frames, backtrace(frames, FRAMES_MAX), STDERR_FILENO);
    }
    _exit(EXIT_FAILURE);
}

static void be_watched(struct daemon *daemon)
{
    void *frame = NULL;
    (void)backtrace(&frame, 1); /* the first call takes memory, which a signal's handler must not */
    (void)signal(SIGQUIT, on_stuck);
    agent_service_long_step();
    agent_service_start(&daemon->service, &daemon->loop);
}

/* VMs stand still when their host's lease comes late, however busy the host is. What droverd
 * starts, VMs too, has the usual priority. */
static void come_first(const struct log *log)
{
    const struct sched_param param = {0};
    if (sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &param) != 0 ||
        setpriority(PRIO_PROCESS, 0, OWN_NICE) != 0) {
        log_info(log, "cannot raise the scheduling priority err=%s", strerror(errno));
    }
}

static int run(struct daemon *daemon, const struct agent_config *config)
{
    struct error err = {0};
    log_init(&daemon->log, "droverd", config->debug ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO);
    come_first(&daemon->log);
    CHECK(uv_loop_init(&daemon->loop) == 0);
    agent_loop_stalls_start(&daemon->busy, &daemon->loop, &daemon->log);
    be_watched(daemon);
    CHECK(uv_signal_init(&daemon->loop, &daemon->terminate) == 0);
    CHECK(uv_signal_init(&daemon->loop, &daemon->interrupt) == 0);
    daemon->terminate.data = daemon;
    daemon->interrupt.data = daemon;
    CHECK(uv_signal_start(&daemon->terminate, on_signal, SIGTERM) == 0);
    CHECK(uv_signal_start(&daemon->interrupt, on_signal, SIGINT) == 0);
    if (agent_create(&daemon->loop, config, &daemon->log, &daemon->agent, &err) != 0) {
        log_error(&daemon->log, "%s", err.text);
        return EXIT_FAILURE;
    }
    int rv = agent_start(daemon->agent, &err);
    if (rv != 0) {
        log_error(&daemon->log, "%s", err.text);
        if (daemon->contained) {
            container_pause();
        }
        exit(EXIT_FAILURE); /* from here: what was half started is freed by the process's
                               end, and is still held for whoever looks for leaks */
    }
    if (daemon->contained) {
        container_start(&daemon->container, &daemon->loop, daemon->agent, &daemon->log);
    }
    CHECK(uv_run(&daemon->loop, UV_RUN_DEFAULT) == 0);
    uv_close((uv_handle_t *)&daemon->end, NULL);
    CHECK(uv_run(&daemon->loop, UV_RUN_DEFAULT) == 0);
    agent_free(daemon->agent);
    CHECK(uv_loop_close(&daemon->loop) == 0);
    return EXIT_SUCCESS;
}

static void print_help(void)
{
    char text[8192];
    (void)config_help(text, sizeof(text));
    (void)fputs(text, stdout);
}

static int print_timing(const struct agent_config *config)
{
    struct timing timing;
    struct error err = {0};
    if (timing_from_lease(config->lease_ms, &timing, &err) != 0) {
        (void)fprintf(stderr, "droverd: %s\n", err.text);
        return EXIT_USAGE;
    }
    char text[4096];
    timing_print(&timing, text, sizeof(text));
    (void)fputs(text, stdout);
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    struct agent_config config;
    enum config_action action = CONFIG_ACTION_RUN;
    struct error err = {0};
    (void)umask(0077);
    (void)signal(SIGPIPE, SIG_IGN); /* told by write() */
    if (argc > 1 && strcmp(argv[1], "--keeper") == 0) {
        return keeper_main_arguments(argc, argv);
    }
    if (argc > 1 && strcmp(argv[1], "--usb") == 0) {
        return usb_server_main(argc, argv);
    }
    if (argc > 1 && strcmp(argv[1], "--make-bridge") == 0) {
        return make_bridge_main(argc, argv);
    }
    if (argc > 1 && strcmp(argv[1], "--keep-card-names") == 0) {
        nic_names_keep_all();
        return 0;
    }
    if (argc > 1 && strcmp(argv[1], "--look-packets") == 0) {
        return mtu_probe_main(argc, argv);
    }
    if (argc > 1 && strcmp(argv[1], "--look-health") == 0) {
        return health_probe_main(argc, argv);
    }
    if (argc > 1 && strcmp(argv[1], "--check") == 0) {
        return check_main(argc, argv);
    }
    if (argc > 1 && strcmp(argv[1], "--report") == 0) {
        return report_main(argc, argv);
    }
    if (argc > 1 && strcmp(argv[1], "--syslog") == 0) {
        return syslog_send_main(argc, argv);
    }
    if (argc > 1 && strcmp(argv[1], "--healthy") == 0) {
        return container_healthy(argc, argv);
    }
    CLEANUP(cleanup_free) char **arguments = NULL;
    bool contained = argc > 1 && strcmp(argv[1], "--container") == 0;
    if (contained) {
        arguments = container_arguments(argc - 1, argv + 1, &err);
        for (argc = 0; arguments != NULL && arguments[argc] != NULL; argc++) {
        }
    }
    if (err.code != 0 || config_load(argc, contained ? arguments : argv, &config, &action, &err) != 0) {
        (void)fprintf(stderr, "droverd: %s\n", err.text);
        if (contained) {
            container_pause();
        }
        return EXIT_USAGE;
    }
    config.no_door = contained;
    switch (action) {
    case CONFIG_ACTION_HELP:
        print_help();
        return EXIT_SUCCESS;
    case CONFIG_ACTION_VERSION:
        (void)printf("droverd %s\n", DROVER_VERSION);
        return EXIT_SUCCESS;
    case CONFIG_ACTION_PRINT_TIMING:
        return print_timing(&config);
    case CONFIG_ACTION_VALIDATE:
        (void)puts("the settings are valid");
        return EXIT_SUCCESS;
    case CONFIG_ACTION_RUN:
        break;
    }
    struct daemon daemon = {.contained = contained};
    return run(&daemon, &config);
}
