/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/proxy/proxy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "node-agent/child/child_watch.h"
#include "node-agent/proxy/proxy_config.h"
#include "node-agent/http/port.h"

#define PEM_BYTES_MAX   262144u
#define PROCESSES_MAX   16u  /* old ones finish what they have begun */
#define AGAIN_MS_FIRST  50u
#define AGAIN_MS_MOST   5000u
#define WELL_MS         10000u /* after which a failure counts as the first one */
#define NICE            5      /* what it does is never worth a lease */
#define OOM_SCORE       "0"    /* droverd's own is far lower */
#define OWN_FD_FIRST    3
#define UPDATED_MS      1800000u /* how often it is looked whether its program, or a library, was replaced */
#define HAPROXY         "/usr/sbin/haproxy"
#define OWN_NAME        "drover-haproxy" /* so that whoever looks for another HAProxy on this host does not find this one */

struct process {
    struct child_watch *watch;
    uv_pipe_t output; /* what it says */
    unsigned open;    /* of these two */
    struct proxy *proxy;
    uint64_t begun_ms;
    char line[400];
    size_t line_size;
};

struct proxy {
    uv_loop_t *loop;
    uv_timer_t again;
    char folder[LIMIT_PATH_SIZE];
    char trusted_proxies[LIMIT_PATH_SIZE];
    gid_t gid; /* 0: droverd is no root, and HAProxy runs as the same user */
    int fds[PROXY_PORTS]; /* -1: shut */
    struct process *processes[PROCESSES_MAX]; /* the last one is the current one */
    size_t count;
    char program[LIMIT_PATH_SIZE + sizeof(OWN_NAME) + 1];
    uv_timer_t updated;
    unsigned failures;
    unsigned started; /* numbers their files: an earlier one may not have read its own yet */
    unsigned handles;
    bool closing;
    bool due; /* there are changes that the current one does not know */
    void (*said)(void *owner, const char *line);
    void *owner;
};

/* ---- files ------------------------------------------------------------------------- */

static int write_file(const struct proxy *proxy, const char *name, const void *data, size_t size)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", proxy->folder, name);
    return file_replace(path, data, size, 0600, FILE_UNTIL_REBOOT);
}

/* Certificate and key in one file. */
static int copy_certificate(const struct proxy *proxy, enum proxy_port which, const struct proxy_open *open, struct error *err)
{
    CLEANUP(buffer_done) struct buffer pem = {.limit_bytes = PEM_BYTES_MAX};
    CLEANUP(buffer_done) struct buffer ca = {.limit_bytes = PEM_BYTES_MAX};
    int rv = file_load(open->certificate_file, &pem);
    rv = rv != 0 ? rv : buffer_append(&pem, "\n", 1);
    rv = rv != 0 || strcmp(open->key_file, open->certificate_file) == 0 ? rv : file_load(open->key_file, &pem);
    rv = rv != 0 || open->ca_file == NULL ? rv : file_load(open->ca_file, &ca);
    if (rv != 0) {
        return error_set(err, DROVER_EBADINPUT, "cannot read %s or %s: %s", open->certificate_file, open->key_file,
                         err_text(rv));
    }
    rv = write_file(proxy, which == PROXY_PORT_WEB ? PROXY_WEB ".pem" : PROXY_MEMBERS ".pem", pem.data, pem.size);
    rv = rv != 0 || open->ca_file == NULL ? rv : write_file(proxy, "ca.pem", ca.data, ca.size);
    explicit_bzero(pem.data, pem.size);
    return rv != 0 ? error_set(err, rv, "cannot write %s: %s", proxy->folder, err_text(rv)) : 0;
}

/* ---- processes --------------------------------------------------------------------- */

static void free_if_over(struct proxy *proxy)
{
    if (proxy->closing && proxy->handles == 0) {
        free(proxy);
    }
}

static void follow(struct proxy *proxy);

static void release(struct process *process)
{
    struct proxy *proxy = process->proxy;
    if (--process->open == 0) {
        free(process);
    }
    proxy->handles--;
    free_if_over(proxy);
}

static void on_output_closed(uv_handle_t *handle)
{
    release(handle->data);
}

/* ---- what they say ----------------------------------------------------------------- */

/* "[ALERT]    (123) : config : ...": all else is about its own doings, and so is the end of a process that was told to end. */
static void judge_line(struct process *process)
{
    static const char alert[] = "[ALERT]";
    const char *text = strstr(process->line, ") : ");
    if (strncmp(process->line, alert, strlen(alert)) == 0 && text != NULL && strstr(text, "(Terminated)") == NULL &&
        !process->proxy->closing) {
        process->proxy->said(process->proxy->owner, text + strlen(") : "));
    }
    process->line_size = 0;
}

static void on_output_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct process *process = handle->data;
    (void)suggested;
    if (process->line_size == sizeof(process->line) - 1) { /* the rest of a long line counts as one of its own */
        process->line[process->line_size] = '\0';
        judge_line(process);
    }
    *buf = uv_buf_init(process->line + process->line_size, (unsigned)(sizeof(process->line) - 1 - process->line_size));
}

static void on_output(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct process *process = stream->data;
    (void)buf;
    if (got < 0) {
        uv_close((uv_handle_t *)stream, on_output_closed);
        return;
    }
    size_t size = process->line_size + (size_t)got;
    char text[sizeof(process->line)];
    memcpy(text, process->line, size);
    text[size] = '\0';
    char *line = text;
    for (char *end = strchr(line, '\n'); end != NULL; end = strchr(line, '\n')) {
        *end = '\0';
        memcpy(process->line, line, (size_t)(end + 1 - line));
        judge_line(process);
        line = end + 1;
    }
    process->line_size = strlen(line);
    memcpy(process->line, line, process->line_size);
}

/* ---- their life -------------------------------------------------------------------- */

static void on_again(uv_timer_t *timer)
{
    follow(timer->data);
}

static void start_later(struct proxy *proxy, uint64_t wait_ms)
{
    if (!proxy->closing) {
        CHECK(uv_timer_start(&proxy->again, on_again, wait_ms, 0) == 0);
    }
}

static void on_exit_of(void *owner, int result)
{
    struct process *process = owner;
    struct proxy *proxy = process->proxy;
    bool current = proxy->count > 0 && proxy->processes[proxy->count - 1] == process;
    (void)result; /* it has told the journal why */
    size_t kept = 0;
    for (size_t i = 0; i < proxy->count; i++) {
        if (proxy->processes[i] != process) {
            proxy->processes[kept++] = proxy->processes[i];
        }
    }
    proxy->count = kept;
    if (current && (proxy->fds[PROXY_PORT_WEB] >= 0 || proxy->fds[PROXY_PORT_MEMBERS] >= 0)) {
        bool well = uv_now(proxy->loop) - process->begun_ms > WELL_MS;
        proxy->failures = well ? 0 : proxy->failures + 1;
        uint64_t wait_ms = (uint64_t)AGAIN_MS_FIRST << (proxy->failures < 8 ? proxy->failures : 8);
        proxy->due = true;
        start_later(proxy, wait_ms < AGAIN_MS_MOST ? wait_ms : AGAIN_MS_MOST);
    }
    release(process);
}

/* What it inherits of droverd is too much for it. */
static int lower_priority(const void *context)
{
    (void)setpriority(PRIO_PROCESS, 0, NICE); /* both only help */
    (void)file_write_text("/proc/self/oom_score_adj", OOM_SCORE);
    return 0;
}

#define WORDS_MAX (16 + PROCESSES_MAX)

/* HAProxy's first process keeps its rights, and has the kernel end it with droverd; the one that it starts gives them up, and does the
 * work. */
static void fill_words(const struct proxy *proxy, const char *config, const char **words, char (*numbers)[16])
{
    size_t count = 0;
    words[count++] = proxy->program;
    words[count++] = "-W";
    words[count++] = "-f";
    words[count++] = config;
    if (proxy->count > 0) {
        words[count++] = "-sf"; /* those finish what they have begun, once this one is ready */
        for (size_t i = 0; i < proxy->count; i++) {
            (void)snprintf(numbers[i], 16, "%d", (int)proxy->processes[i]->watch->process.pid);
            words[count++] = numbers[i];
        }
    }
    CHECK(count <= WORDS_MAX);
}

static int start(struct proxy *proxy)
{
    char name[32], numbers[PROCESSES_MAX][16];
    const char *words[WORDS_MAX + 1] = {NULL};
    struct process_command command = {.arguments = words,
                                      .directory = proxy->folder, /* it may not search the directories above */
                                      .death_signal = SIGTERM,
                                      .prepare = lower_priority};
    int inherited[PROXY_PORTS] = {-1, -1};
    int used = OWN_FD_FIRST;
    for (unsigned i = 0; i < PROXY_PORTS; i++) {
        if (proxy->fds[i] >= 0) {
            command.fds[used] = proxy->fds[i];
            inherited[i] = used++;
        }
    }
    CLEANUP(buffer_done) struct buffer text = {0};
    const struct proxy_config config = {.drops_rights = proxy->gid != 0,
                                       .web_fd = inherited[PROXY_PORT_WEB],
                                       .members_fd = inherited[PROXY_PORT_MEMBERS],
                                       .trusted_proxies = proxy->trusted_proxies};
    int rv = proxy_config_print(&config, &text);
    (void)snprintf(name, sizeof(name), "haproxy-%u.cfg", proxy->started++ % (2 * PROCESSES_MAX));
    rv = rv != 0 ? rv : write_file(proxy, name, text.data, text.size);
    struct process *process = rv == 0 ? calloc(1, sizeof(*process)) : NULL;
    if (process == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    fill_words(proxy, name, words, numbers);
    process->proxy = proxy;
    process->begun_ms = uv_now(proxy->loop);
    process->output.data = process;
    process->open = 2;
    proxy->handles += 2;
    CHECK(uv_pipe_init(proxy->loop, &process->output, 0) == 0);
    CLEANUP(cleanup_fd) int errors = child_watch_stream(&process->output);
    command.fds[STDERR_FILENO] = errors;
    rv = errors < 0 ? errors : child_watch_start(proxy->loop, &command, on_exit_of, process, &process->watch);
    if (rv != 0) {
        uv_close((uv_handle_t *)&process->output, on_output_closed);
        release(process);
        return rv;
    }
    CHECK(uv_read_start((uv_stream_t *)&process->output, on_output_alloc, on_output) == 0);
    proxy->processes[proxy->count++] = process;
    return 0;
}

static void follow(struct proxy *proxy)
{
    if (proxy->closing || !proxy->due) {
        return;
    }
    if (proxy->fds[PROXY_PORT_WEB] < 0 && proxy->fds[PROXY_PORT_MEMBERS] < 0) {
        proxy->due = false;
        for (size_t i = 0; i < proxy->count; i++) {
            process_kill(&proxy->processes[i]->watch->process, SIGTERM);
        }
        return;
    }
    if (proxy->count == PROCESSES_MAX) {
        process_kill(&proxy->processes[0]->watch->process, SIGTERM);
        start_later(proxy, AGAIN_MS_FIRST);
        return;
    }
    if (start(proxy) == 0) {
        proxy->due = false;
    } else {
        start_later(proxy, AGAIN_MS_MOST);
    }
}

/* Several changes of one moment are one. */
static void change(struct proxy *proxy)
{
    proxy->due = true;
    start_later(proxy, 1);
}

/* ---- updates ----------------------------------------------------------------------- */

/* Whether a file that it runs is no longer there, as after an update. */
static bool is_outdated(pid_t pid)
{
    char path[64], line[1024];
    bool found = false;
    (void)snprintf(path, sizeof(path), "/proc/%d/maps", (int)pid);
    FILE *maps = fopen(path, "re");
    while (maps != NULL && !found && fgets(line, sizeof(line), maps) != NULL) {
        found = strstr(line, " /usr/") != NULL && strstr(line, " (deleted)") != NULL;
    }
    if (maps != NULL) {
        (void)fclose(maps); /* nothing was written */
    }
    return found;
}

/* Its package tells only the service of the same name. */
static void on_updated(uv_timer_t *timer)
{
    struct proxy *proxy = timer->data;
    if (proxy->count > 0 && is_outdated(proxy->processes[proxy->count - 1]->watch->process.pid)) {
        change(proxy);
    }
}

/* ---- ports ------------------------------------------------------------------------- */

int proxy_open(struct proxy *proxy, enum proxy_port which, const struct proxy_open *open, struct error *err)
{
    CHECK(proxy->fds[which] < 0);
    int rv = copy_certificate(proxy, which, open, err);
    if (rv != 0) {
        return rv;
    }
    rv = port_listen(open->host, open->port, &proxy->fds[which]);
    if (rv != 0) {
        proxy->fds[which] = -1;
        return error_set(err, rv, "cannot listen on %s, port %u: %s", open->host, open->port, strerror(-rv));
    }
    change(proxy);
    return 0;
}

int proxy_renew(struct proxy *proxy, enum proxy_port which, const struct proxy_open *open, struct error *err)
{
    if (proxy->fds[which] < 0) {
        return 0;
    }
    int rv = copy_certificate(proxy, which, open, err);
    if (rv == 0) {
        change(proxy);
    }
    return rv;
}

void proxy_shut(struct proxy *proxy, enum proxy_port which)
{
    if (proxy->fds[which] >= 0) {
        (void)shutdown(proxy->fds[which], SHUT_RDWR); /* HAProxy has the same socket */
        (void)close(proxy->fds[which]);
        proxy->fds[which] = -1;
        change(proxy);
    }
}

/* ---- life -------------------------------------------------------------------------- */

static int make_folder(struct proxy *proxy)
{
    if (mkdir(proxy->folder, 0710) != 0 && errno != EEXIST) {
        return -errno;
    }
    if (proxy->gid != 0 && chown(proxy->folder, (uid_t)-1, proxy->gid) != 0) {
        if (errno != EINVAL) {
            return -errno;
        }
        proxy->gid = 0; /* root of a user namespace that has no other users has no rights to give away */
    }
    if (chmod(proxy->folder, 0710) != 0) {
        return -errno;
    }
    DIR *folder = opendir(proxy->folder);
    const struct dirent *entry;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        (void)unlinkat(dirfd(folder), entry->d_name, 0); /* what cannot go is written over */
    }
    return folder == NULL ? -errno : closedir(folder);
}

int proxy_create(const struct proxy_settings *settings, struct proxy **ret_proxy, struct error *err)
{
    const char *folder = settings->folder;
    struct proxy *proxy = calloc(1, sizeof(*proxy));
    if (proxy == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    (void)snprintf(proxy->folder, sizeof(proxy->folder), "%s", folder);
    (void)snprintf(proxy->trusted_proxies, sizeof(proxy->trusted_proxies), "%s", settings->trusted_proxies);
    proxy->loop = settings->loop;
    proxy->said = settings->said;
    proxy->owner = settings->owner;
    proxy->fds[PROXY_PORT_WEB] = proxy->fds[PROXY_PORT_MEMBERS] = -1;
    const struct passwd *user = geteuid() == 0 ? getpwnam(PROXY_USER) : NULL;
    proxy->gid = user != NULL ? user->pw_gid : 0;
    int rv = make_folder(proxy);
    if (rv != 0) {
        rv = error_set(err, rv, "cannot create %s: %s", folder, strerror(-rv));
        free(proxy);
        return rv;
    }
    (void)snprintf(proxy->program, sizeof(proxy->program), "%s/" OWN_NAME, folder);
    if (access(HAPROXY, X_OK) != 0 || symlink(HAPROXY, proxy->program) != 0) {
        (void)snprintf(proxy->program, sizeof(proxy->program), "haproxy"); /* wherever it is */
    }
    proxy->again.data = proxy->updated.data = proxy;
    proxy->handles = 2;
    CHECK(uv_timer_init(proxy->loop, &proxy->again) == 0 && uv_timer_init(proxy->loop, &proxy->updated) == 0);
    CHECK(uv_timer_start(&proxy->updated, on_updated, UPDATED_MS, UPDATED_MS) == 0);
    *ret_proxy = proxy;
    return 0;
}

gid_t proxy_group(const struct proxy *proxy)
{
    return proxy->gid;
}

/* Who has started it; 0: it is gone. */
static pid_t parent_of(pid_t pid)
{
    char path[64], text[512];
    int parent = 0;
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    (void)file_read_text(path, text, sizeof(text)); /* empty if it is gone */
    const char *rest = strrchr(text, ')'); /* behind its name */
    return rest != NULL && sscanf(rest, ") %*c %d", &parent) == 1 ? parent : 0;
}

bool proxy_is(const struct proxy *proxy, pid_t pid)
{
    pid_t parent = parent_of(pid);
    for (size_t i = 0; i < proxy->count; i++) {
        if (parent != 0 && proxy->processes[i]->watch->process.pid == parent) {
            return true;
        }
    }
    return false;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct proxy *proxy = handle->data;
    proxy->handles--;
    free_if_over(proxy);
}

void proxy_close(struct proxy *proxy)
{
    if (proxy == NULL) {
        return;
    }
    proxy_shut(proxy, PROXY_PORT_WEB);
    proxy_shut(proxy, PROXY_PORT_MEMBERS);
    proxy->closing = true;
    for (size_t i = 0; i < proxy->count; i++) {
        process_kill(&proxy->processes[i]->watch->process, SIGTERM);
    }
    uv_close((uv_handle_t *)&proxy->again, on_timer_closed);
    uv_close((uv_handle_t *)&proxy->updated, on_timer_closed);
}
