/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/witness_container.h"

#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/log.h"
#include "node-agent/agent/core/agent.h"
#include "node-agent/api/core/api_backend.h"

#define STATE_DIR    "/var/lib/drover"
#define RUN_DIR      "/run/drover"
#define AGAIN_MS     15000u /* doubled with each try */
#define AGAIN_MS_MAX 480000u
#define PAUSE_S      60
#define ANSWER_S     5
#define ANSWER_SIZE  262144u
#define EXIT_USAGE   2
#define NEW_TOKEN    "create one with 'drover cluster token' on a host"

/* ---- settings ---------------------------------------------------------------------- */

/* Before the user's own words, which win. Of the container's network it is not known where it is reached: it is told, and listens
 * everywhere. HAProxy and a page are for hosts. */
static const char *const fixed[] = {"--config", "/dev/null",     "--witness", "--no-disks", "--watchdog",
                                    "none",     "--web-address", "none",      "--name"};
#define FIXED (sizeof(fixed) / sizeof(fixed[0]))

static const char *setting(const char *name, const char *otherwise)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : otherwise;
}

static const char *listen_everywhere(void)
{
    CLEANUP(cleanup_fd) int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 ? "[::]:7400" : "0.0.0.0:7400"; /* a kernel without IPv6 */
}

char **container_arguments(int argc, char **argv, struct error *err)
{
    const char *address = setting("DROVER_ADDRESS", NULL);
    bool told = address != NULL;
    for (int i = 1; i < argc; i++) {
        told = told || strcmp(argv[i], "--address") == 0 || strcmp(argv[i], "--help") == 0 ||
               strcmp(argv[i], "--version") == 0;
    }
    if (!told) {
        (void)error_set(err, DROVER_EBADINPUT,
                        "the address of this witness is not set: add -e DROVER_ADDRESS=NAS, the name or IP address at "
                        "which the hosts reach the machine that runs this container");
        return NULL;
    }
    if (access(STATE_DIR, W_OK | X_OK) != 0) {
        (void)error_set(err, -errno,
                        STATE_DIR
                        " is not writable: make this container's user the owner of the mounted directory (chown %u)",
                        (unsigned)geteuid());
        return NULL;
    }
    const char **words = calloc(FIXED + (size_t)argc + 6, sizeof(*words));
    if (words == NULL) {
        (void)error_set(err, -ENOMEM, "out of memory");
        return NULL;
    }
    size_t count = 0;
    words[count++] = argv[0];
    for (size_t i = 0; i < FIXED; i++) {
        words[count++] = fixed[i];
    }
    words[count++] = setting("DROVER_NAME", "witness");
    words[count++] = "--listen";
    words[count++] = listen_everywhere();
    if (address != NULL) {
        words[count++] = "--address";
        words[count++] = address;
    }
    for (int i = 1; i < argc; i++) {
        words[count++] = argv[i];
    }
    return (char **)(uintptr_t)words;
}

/* ---- joining ----------------------------------------------------------------------- */

static void ask(uv_timer_t *timer);

static void ask_again(struct container *container)
{
    if (uv_is_closing((uv_handle_t *)&container->again) != 0) {
        return;
    }
    uint64_t wait_ms = (uint64_t)AGAIN_MS << (container->tries < 5 ? container->tries : 5);
    container->tries++;
    CHECK(uv_timer_start(&container->again, ask, wait_ms < AGAIN_MS_MAX ? wait_ms : AGAIN_MS_MAX, 0) == 0);
}

static void on_joined(void *owner, int error, const char *text, uint64_t result_id)
{
    struct container *container = owner;
    (void)result_id;
    if (error == 0) {
        log_notice(container->log, "this witness has joined the cluster and votes");
    } else if (error != DROVER_ECANCELLED) {
        if (agent_is_member(container->agent)) {
            log_error(container->log, "%s", text); /* the hosts know it, and don't reach it; else it is logged */
        }
        ask_again(container);
    }
}

static void ask(uv_timer_t *timer)
{
    struct container *container = timer->data;
    struct error err = {0};
    const struct api_join join = {
        .token = container->token, .name = "", .address = "", .api_address = "", .witness = true};
    if (agent_is_member(container->agent)) {
        return;
    }
    if (agent_join(container->agent, &join, on_joined, container, &err) != 0) {
        if (strcmp(err.text, container->said) != 0) {
            log_error(container->log, "cannot join the cluster err=%s", err.text);
        }
        memcpy(container->said, err.text, sizeof(container->said));
        ask_again(container);
    }
}

void container_start(struct container *container, uv_loop_t *loop, struct agent *agent, const struct log *log)
{
    *container = (struct container){.agent = agent, .log = log, .token = setting("DROVER_TOKEN", NULL)};
    CHECK(uv_timer_init(loop, &container->again) == 0);
    container->again.data = container;
    if (agent_is_member(agent)) {
        return;
    }
    if (container->token == NULL) {
        log_error(log, "this witness is not in a cluster yet: start it with -e DROVER_TOKEN=TOKEN (" NEW_TOKEN ")");
        return;
    }
    CHECK(uv_timer_start(&container->again, ask, 0, 0) == 0);
}

void container_close(struct container *container)
{
    uv_close((uv_handle_t *)&container->again, NULL);
}

/* ---- its end, and its health ------------------------------------------------------- */

void container_pause(void)
{
    sigset_t ends;
    const struct timespec pause = {.tv_sec = PAUSE_S};
    if (isatty(STDERR_FILENO) == 1) {
        return; /* somebody waits */
    }
    (void)sigemptyset(&ends);
    (void)sigaddset(&ends, SIGTERM);
    (void)sigaddset(&ends, SIGINT);
    (void)sigprocmask(SIG_BLOCK, &ends, NULL);
    (void)sigtimedwait(&ends, NULL, &pause);
}

/* The whole answer to a question at the agent's own socket. */
static bool read_answer(const char *run_dir, char *answer, size_t size)
{
    static const char question[] = "GET /api/v1/cluster HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    struct sockaddr_un place = {.sun_family = AF_UNIX};
    const struct timeval limit = {.tv_sec = ANSWER_S};
    CLEANUP(cleanup_fd) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int length = snprintf(place.sun_path, sizeof(place.sun_path), "%s/api.sock", run_dir);
    if (fd < 0 || length < 0 || (size_t)length >= sizeof(place.sun_path) ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) != 0 ||
        connect(fd, (struct sockaddr *)&place, sizeof(place)) != 0 ||
        write(fd, question, sizeof(question) - 1) != (ssize_t)sizeof(question) - 1) {
        return false;
    }
    ssize_t got = file_read_most(fd, answer, size - 1);
    answer[got > 0 ? got : 0] = '\0';
    return got >= 0 && (size_t)got < size - 1;
}

int container_healthy(int argc, char **argv)
{
    char answer[ANSWER_SIZE];
    bool answers = read_answer(argc > 2 ? argv[2] : RUN_DIR, answer, sizeof(answer));
    const char *body = answers ? strstr(answer, "\r\n\r\n") : NULL;
    if (body == NULL) {
        (void)puts("droverd is not responding");
        return EXIT_FAILURE;
    }
    json_t *status = json_loads(body, JSON_DISABLE_EOF_CHECK, NULL);
    const char *leader = json_string_value(json_object_get(status, "leader"));
    bool formed = json_is_true(json_object_get(status, "formed"));
    (void)printf("%s%s\n",
                 !formed          ? "not in a cluster yet"
                 : leader == NULL ? "the cluster has no leader"
                                  : "voting; the leader is ",
                 formed && leader != NULL ? leader : "");
    json_decref(status);
    return formed && leader != NULL ? EXIT_SUCCESS : EXIT_FAILURE;
}
