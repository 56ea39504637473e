/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/serve.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "proto/reason_wire.h"
#include "standby/disk_sender.h"
#include "standby/maintenance.h"
#include "standby/receive.h"
#include "standby/send.h"
#include "standby/status_exchange.h"

#define SITES_MAX        16u
#define JOBS_MAX         128u /* that run, or wait for their next try */
#define JOBS_AT_ONCE     8u
#define CALLS_MAX        48u
#define STRANGERS_OF_ONE (2 * JOBS_AT_ONCE) /* calls from one address that have not shown the key yet */
#define LOOK_MS          250
#define CALL_PAUSE_MS    50 /* between two calls that are taken */
#define AGAIN_MS         5000u
#define AGAIN_MOST_MS    40000u
#define KNOWN_MS         15000u /* until this host has what another one has told the other site */

#define CALL(name) DROVER__STANDBY_CALL__STANDBY_CALL_##name

struct site {
    uint64_t site_id; /* 0: the place is free */
    char key[65];
    struct wan_link_pace pace, news_pace; /* news are never held up */
};

struct job {
    char name[64]; /* "": the place is free */
    uint64_t site_id;
    pid_t pid;
    bool wanted, news;
    uint64_t again_ms, pause_ms;
};

struct call {
    pid_t pid; /* 0: the place is free */
    struct in6_addr from;
    uint64_t since_ms;
};

struct server {
    struct jobs *view;
    struct site sites[SITES_MAX];
    struct job jobs[JOBS_MAX];
    struct call calls[CALLS_MAX];
    bool *known; /* of each call, by its process: it has shown the key */
    int listener;
    uint32_t port;
    uint64_t listen_ms;
    bool fork_failed; /* the last time, which was logged */
};

/* In the child: 0. */
static pid_t start_process(struct server *server)
{
    pid_t pid = fork();
    if (pid < 0 && !server->fork_failed) {
        (void)fprintf(stderr, "cannot start a process: %s; check the host's memory and task limit\n", err_text(-errno));
    }
    server->fork_failed = pid < 0;
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        cleanup_fd(&server->listener);
    }
    return pid;
}

static struct site *site_of(struct server *server, uint64_t site_id)
{
    for (size_t i = 0; i < SITES_MAX; i++) {
        if (server->sites[i].site_id == site_id) {
            return &server->sites[i];
        }
    }
    return NULL;
}

static const Drover__SiteView *first_site(const struct jobs *view)
{
    for (size_t i = 0; i < view->now->n_sites; i++) {
        if (!view->now->sites[i]->dials && view->now->sites[i]->port != 0) {
            return view->now->sites[i];
        }
    }
    return NULL;
}

/* ---- calls of the second site ---------------------------------------------------------- */

static void pass_on(const struct jobs_task *task, Drover__StandbyHello *hello, int line)
{
    CLEANUP(wan_link_close) struct wan_link other = WAN_LINK_NONE;
    struct error err = {0};
    hello->passed_on = true;
    if (wan_link_dial(task->site, task->job->at, task->pace, hello, &other, &err) == 0) {
        wan_link_join(line, other.fd);
    } else if (hello->call == CALL(FETCH)) {
        (void)disk_sender_refuse(line, false, "the host that holds the recovery point does not respond: %s", err.text);
    }
}

static void answer(struct jobs *view, uint64_t site_id, const struct wan_link_pace *pace, const struct wan_link *line)
{
    CLEANUP(wan_link_free) Drover__StandbyHello *hello = NULL;
    struct jobs_task task = {.view = view, .pace = pace};
    if (wan_link_read(line->fd, &drover__standby_hello__descriptor, WAN_LINK_SMALL_BYTES, &hello) != 0) {
        return;
    }
    if (hello->call == CALL(NEWS)) {
        status_exchange_exchange(view, site_id, line->fd);
        return;
    }
    for (uint64_t until_ms = clock_now_ms() + KNOWN_MS; task.job == NULL && clock_now_ms() < until_ms;) {
        (void)jobs_look(view);
        task.site = jobs_site(view, site_id);
        task.job = jobs_job(task.site, hello->call == CALL(FETCH) ? JOBS_WORK(SEND) : JOBS_WORK(RECEIVE), hello->key,
                            hello->id);
        task.job = task.job != NULL && task.job->at[0] != '\0' && hello->passed_on ? NULL : task.job;
        (void)poll(NULL, 0, task.job == NULL ? LOOK_MS : 0);
    }
    if (task.job == NULL) {
        (void)(hello->call == CALL(FETCH) &&
               disk_sender_refuse(line->fd, false, "the recovery point is no longer offered"));
    } else if (task.job->at[0] != '\0') {
        pass_on(&task, hello, line->fd);
    } else {
        (void)(hello->call == CALL(FETCH) ? send_version(&task, line->fd) : receive_version(&task, line));
    }
}

/* A free place; else that of the oldest stranger from the same address, or from any. NULL: all have shown the key. */
static struct call *make_room(struct server *server, const struct in6_addr *from)
{
    struct call *free = NULL, *oldest = NULL, *oldest_same = NULL;
    unsigned same = 0;
    for (size_t i = 0; i < CALLS_MAX; i++) {
        struct call *call = &server->calls[i];
        free = call->pid == 0 ? call : free;
        if (call->pid != 0 && !server->known[i]) {
            oldest = oldest == NULL || call->since_ms < oldest->since_ms ? call : oldest;
        }
        if (call->pid != 0 && !server->known[i] && memcmp(&call->from, from, sizeof(*from)) == 0) {
            oldest_same = same++ == 0 || call->since_ms < oldest_same->since_ms ? call : oldest_same;
        }
    }
    struct call *place = same >= STRANGERS_OF_ONE ? oldest_same : free != NULL ? free : oldest;
    if (place != NULL && place->pid != 0) {
        (void)kill(place->pid, SIGTERM);
    }
    return place;
}

static void take_call(struct server *server)
{
    const Drover__SiteView *site = first_site(server->view);
    union {
        struct sockaddr any;
        struct sockaddr_in four;
        struct sockaddr_in6 six;
    } peer = {0};
    struct in6_addr from = {0};
    socklen_t size = sizeof(peer);
    CLEANUP(cleanup_fd) int wire = accept4(server->listener, &peer.any, &size, SOCK_CLOEXEC);
    if (peer.any.sa_family == AF_INET6) {
        from = peer.six.sin6_addr;
    } else {
        memcpy(&from, &peer.four.sin_addr, sizeof(peer.four.sin_addr));
    }
    struct site *own = site != NULL ? site_of(server, site->site_id) : NULL;
    struct call *call = wire >= 0 && own != NULL ? make_room(server, &from) : NULL;
    if (call == NULL) {
        return;
    }
    server->known[call - server->calls] = false;
    pid_t pid = start_process(server);
    if (pid == 0) {
        struct wan_link line = WAN_LINK_NONE;
        if (wan_link_accept(site, wire, &own->pace, &line) == 0) {
            server->known[call - server->calls] = true;
            answer(server->view, own->site_id, &own->pace, &line);
            wan_link_close(&line);
        }
        _exit(0);
    }
    *call = (struct call){.pid = pid > 0 ? pid : 0, .from = from, .since_ms = clock_now_ms()};
    (void)poll(NULL, 0, CALL_PAUSE_MS);
}

static int open_port(int family, const char *address, uint32_t port)
{
    const struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)};
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    const int on = 1, off = 0;
    CLEANUP(cleanup_fd) int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -errno;
    }
    (void)inet_pton(AF_INET, address, &four.sin_addr); /* else all */
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    const void *where = family == AF_INET6 ? (const void *)&six : (const void *)&four;
    return bind(fd, where, family == AF_INET6 ? sizeof(six) : sizeof(four)) == 0 && listen(fd, 128) == 0 ? take_fd(&fd)
                                                                                                         : -errno;
}

static void follow_port(struct server *server)
{
    const Drover__SiteView *site = first_site(server->view);
    const char *address = server->view->now->listen;
    if (server->listener >= 0 && (site == NULL || site->port != server->port)) {
        (void)close(take_fd(&server->listener));
    }
    if (server->listener >= 0 || site == NULL || clock_now_ms() < server->listen_ms) {
        return;
    }
    server->port = site->port;
    int fd = address[0] == '\0' ? open_port(AF_INET6, address, site->port) : -EAFNOSUPPORT;
    fd = fd == -EAFNOSUPPORT ? open_port(AF_INET, address, site->port) : fd;
    server->listener = fd >= 0 ? fd : -1;
    if (fd < 0) {
        char text[ERROR_TEXT_SIZE];
        Drover__StandbyTold told = DROVER__STANDBY_TOLD__INIT;
        (void)snprintf(
            text, sizeof(text),
            "a host of this site cannot listen on port %u (%s): choose another with 'drover standby token --port'",
            site->port, strerror(-fd));
        told.site_id = site->site_id;
        told.problem = text;
        told.problem_code = PROBLEM(OTHER);
        jobs_tell(server->view, &told);
        server->listen_ms = clock_now_ms() + AGAIN_MS;
    }
}

/* ---- jobs -------------------------------------------------------------------------------- */

static int bring(const struct jobs_task *task)
{
    CLEANUP(wan_link_close) struct wan_link line = WAN_LINK_NONE;
    Drover__StandbyHello hello = DROVER__STANDBY_HELLO__INIT;
    struct error err = {0};
    hello.call = CALL(BRING);
    hello.key = task->job->key;
    hello.id = task->job->version->id;
    int rv = wan_link_dial(task->site, NULL, task->pace, &hello, &line, &err);
    return rv != 0 ? rv : send_version(task, line.fd);
}

static int work(struct server *server, const Drover__SiteView *site, const Drover__StandbyJob *job)
{
    const struct site *own = site_of(server, site->site_id);
    const struct jobs_task task = {server->view, site, job, &own->pace};
    return job == NULL                       ? status_exchange_call(server->view, site, &own->news_pace)
           : job->work == JOBS_WORK(SEND)    ? bring(&task)
           : job->work == JOBS_WORK(RECEIVE) ? receive_version(&task, NULL)
           : job->work == JOBS_WORK(REMOVE)  ? maintenance_remove(&task)
                                             : maintenance_test(&task);
}

/* `what` NULL: the line for news. */
static void want(struct server *server, const Drover__SiteView *site, const Drover__StandbyJob *what)
{
    char name[sizeof(server->jobs[0].name)];
    struct job *job = NULL;
    unsigned running = 0;
    (void)snprintf(name, sizeof(name), "%" PRIu64 " %d %.16s %d", site->site_id, what != NULL ? (int)what->work : 0,
                   what != NULL ? what->version->uid : "",
                   what != NULL && what->work == JOBS_WORK(RECEIVE) && site->carried_folder[0] != '\0');
    for (size_t i = 0; i < JOBS_MAX; i++) {
        struct job *other = &server->jobs[i];
        job = strcmp(other->name, name) == 0 || (job == NULL && other->name[0] == '\0') ? other : job;
        running += other->pid != 0 && !other->news && other->site_id == site->site_id;
    }
    if (job == NULL || site_of(server, site->site_id) == NULL) {
        return;
    }
    memcpy(job->name, name, sizeof(name));
    job->site_id = site->site_id;
    job->news = what == NULL;
    job->wanted = true;
    if (job->pid != 0 || clock_now_ms() < job->again_ms || (what != NULL && running >= JOBS_AT_ONCE)) {
        return;
    }
    pid_t pid = start_process(server);
    if (pid == 0) {
        _exit(work(server, site, what) != 0);
    }
    job->pid = pid > 0 ? pid : 0;
}

/* Jobs see by themselves when they are not wanted any more. */
static void follow_jobs(struct server *server)
{
    for (size_t i = 0; i < server->view->now->n_sites; i++) {
        const Drover__SiteView *site = server->view->now->sites[i];
        if (site->calls) {
            want(server, site, NULL);
        }
        for (size_t k = 0; k < site->n_jobs; k++) {
            if (site->dials || site->jobs[k]->work == JOBS_WORK(REMOVE) || site->jobs[k]->work == JOBS_WORK(TEST)) {
                want(server, site, site->jobs[k]);
            }
        }
    }
    for (size_t i = 0; i < JOBS_MAX; i++) {
        struct job *job = &server->jobs[i];
        if (!job->wanted && job->pid == 0) {
            *job = (struct job){0};
        } else if (!job->wanted && job->news) {
            (void)kill(job->pid, SIGTERM);
        }
        job->wanted = false;
    }
}

static void reap(struct server *server)
{
    int status = 0;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (size_t i = 0; i < CALLS_MAX; i++) {
            server->calls[i].pid = server->calls[i].pid == pid ? 0 : server->calls[i].pid;
        }
        for (size_t i = 0; i < JOBS_MAX; i++) {
            struct job *job = &server->jobs[i];
            if (job->pid == pid) {
                job->pid = 0;
                job->pause_ms = status == 0 || job->news        ? AGAIN_MS
                                : job->pause_ms < AGAIN_MOST_MS ? job->pause_ms + AGAIN_MS / 2
                                                                : AGAIN_MOST_MS;
                job->again_ms = clock_now_ms() + job->pause_ms;
            }
        }
    }
}

/* ---- sites ------------------------------------------------------------------------------- */

/* Nothing goes on by a key that counts no more. */
static void end_lines(struct server *server, uint64_t site_id, bool called)
{
    for (size_t i = 0; called && i < CALLS_MAX; i++) {
        (void)(server->calls[i].pid != 0 && kill(server->calls[i].pid, SIGTERM));
    }
    for (size_t i = 0; i < JOBS_MAX; i++) {
        (void)(server->jobs[i].pid != 0 && server->jobs[i].news && server->jobs[i].site_id == site_id &&
               kill(server->jobs[i].pid, SIGTERM));
    }
}

static void follow_sites(struct server *server)
{
    for (size_t i = 0; i < SITES_MAX; i++) {
        server->sites[i].site_id =
            jobs_site(server->view, server->sites[i].site_id) != NULL ? server->sites[i].site_id : 0;
    }
    for (size_t i = 0; i < server->view->now->n_sites; i++) {
        const Drover__SiteView *site = server->view->now->sites[i];
        struct site *own = site_of(server, site->site_id);
        own = own != NULL ? own : site_of(server, 0);
        if (own == NULL || (own->pace.pace == NULL &&
                            (wan_link_pace_make(&own->news_pace) != 0 || wan_link_pace_make(&own->pace) != 0))) {
            continue;
        }
        if (strcmp(own->key, site->key) != 0) {
            end_lines(server, site->site_id, !site->dials);
        }
        own->site_id = site->site_id;
        (void)snprintf(own->key, sizeof(own->key), "%s", site->key);
        __atomic_store_n(&own->pace.pace->rate, site->rate, __ATOMIC_RELAXED);
    }
    if (first_site(server->view) == NULL) {
        end_lines(server, 0, true);
    }
}

int serve_run(struct jobs *view)
{
    static struct server server = {.listener = -1};
    server.view = view;
    server.known = mmap(NULL, CALLS_MAX, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* droverd begins anew when it is back */
    if (server.known == MAP_FAILED || !jobs_look(view) || (mkdir(view->now->folder, 0700) != 0 && errno != EEXIST)) {
        (void)fprintf(stderr, "cannot use %s or the directory that it names: %s\n", view->path, strerror(errno));
        return 1;
    }
    if (start_process(&server) == 0) {
        maintenance_tidy(view);
        _exit(0);
    }
    follow_sites(&server);
    for (;;) {
        reap(&server);
        follow_port(&server);
        follow_jobs(&server);
        struct pollfd port = {.fd = server.listener, .events = POLLIN};
        int called = poll(&port, 1, LOOK_MS);
        if (jobs_look(view)) {
            follow_sites(&server);
        }
        if (called > 0) {
            take_call(&server);
        }
    }
}
