/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/monitor/agent_host_files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/bridges.h"
#include "consensus/state/monitor/host_files.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/child/child_run.h"
#include "node-agent/peers/propose.h"

#define PROBE_LEASES   6u /* between two probes of the same paths */
#define PROBE_LIMIT_MS 30000u
#define HUNG_PAUSE_MS  120000u /* a probe that hangs in the kernel may be left behind */
/* A process looks for them, because a file server may hang. */
#define PROBE "while IFS= read -r path; do if [ -e \"$path\" ]; then printf y; else printf n; fi; done"

struct file {
    uint64_t digest;
    bool missing, seen;
};

struct agent_host_files {
    const struct member_context *context;
    struct propose *propose;
    uv_timer_t timer;
    struct child_run *run;
    struct buffer paths; /* of the last probe, one on each line */
    struct file *found;  /* sorted, with duplicates; NULL: no probe has ended yet */
    size_t count;
    uint64_t listed_index, due_ms, paused_until_ms;
    bool timer_open;
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

static void finish_close(struct agent_host_files *files)
{
    if (!files->timer_open && files->run == NULL) {
        files->closed(files->closed_owner);
    }
}

/* NULL: this host may not report now. */
static const Drover__HostRecord *own_record(const struct member_context *context)
{
    const Drover__HostRecord *host = context->active ? cluster_state_host(context->state, context->self.host_id) : NULL;
    bool reports = host != NULL && !host->witness && cluster_state_view(context->state)->level >= BRIDGES_LEVEL &&
                   strcmp(host->incarnation, context->self.incarnation) == 0;
    return reports ? host : NULL;
}

static void on_reported(void *owner, const struct propose_answer *answer)
{
    (void)owner;
    (void)answer; /* not applied: the timer repeats it */
}

static bool is_missed(const Drover__ClusterState *record, const struct file *file)
{
    bool missed = file->missing;
    for (size_t i = 0; !missed && i < record->n_hosts; i++) {
        missed = host_files_lacks(record->hosts[i], file->digest);
    }
    return missed;
}

static void add_digest(uint64_t list[HOST_FILES_MAX], size_t *count, uint64_t digest)
{
    if (*count < HOST_FILES_MAX && (*count == 0 || list[*count - 1] != digest)) {
        list[(*count)++] = digest;
    }
}

static void report(const struct agent_host_files *files)
{
    const struct member_context *context = files->context;
    const Drover__HostRecord *host = own_record(context);
    if (host == NULL || files->found == NULL) {
        return;
    }
    uint64_t missing[HOST_FILES_MAX], seen[HOST_FILES_MAX];
    Drover__HostFiles order = DROVER__HOST_FILES__INIT;
    order.host_id = host->host_id;
    order.incarnation = host->incarnation;
    order.missing = missing;
    order.seen = seen;
    for (size_t i = 0; i < files->count; i++) {
        const struct file *file = &files->found[i];
        if (file->missing) {
            add_digest(missing, &order.n_missing, file->digest);
        }
        if ((file->seen || host_files_has_seen(host, file->digest)) &&
            is_missed(cluster_state_view(context->state), file)) {
            add_digest(seen, &order.n_seen, file->digest);
        }
    }
    if (!host_files_equal(&order, host->files)) {
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_HOST_FILES;
        command.host_files = &order;
        (void)propose_command(files->propose, &command, clock_now_ms(), context->timing.lease_ms, on_reported, NULL);
        agent_turn_wake(context->turn);
    }
}

static int compare_files(const void *left, const void *right)
{
    const struct file *one = left, *other = right;
    return (one->digest > other->digest) - (one->digest < other->digest);
}

static size_t count_paths(const struct buffer *paths)
{
    size_t count = 0;
    for (size_t i = 0; i < paths->size; i++) {
        count += paths->data[i] == '\n';
    }
    return count;
}

/*
 * `answers` has a letter for each path. If the probe has hung, the next path and all below its directory count as
 * missing, and the remaining ones stay as they were.
 */
static void take_answers(struct agent_host_files *files, const char *answers, bool hung)
{
    size_t count = count_paths(&files->paths), answered = strlen(answers), directory_size = 0;
    struct file *found = calloc(count + 1, sizeof(*found));
    char *path = (char *)files->paths.data;
    const char *directory = NULL;
    if (found == NULL) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        char *end = rawmemchr(path, '\n');
        struct file *file = &found[i];
        *end = '\0';
        file->digest = host_files_digest(path);
        const struct file *before =
            files->found != NULL ? bsearch(file, files->found, files->count, sizeof(*file), compare_files) : NULL;
        *file = before != NULL ? *before : *file;
        if (hung && i == answered) {
            directory = path;
            directory_size = (size_t)(strrchr(path, '/') - path) + 1;
        }
        if (i < answered) {
            file->missing = answers[i] == 'n';
            file->seen |= !file->missing;
        } else if (directory != NULL && strncmp(path, directory, directory_size) == 0) {
            file->missing = true;
        }
        *end = '\n';
        path = end + 1;
    }
    qsort(found, count, sizeof(*found), compare_files);
    free(files->found);
    files->found = found;
    files->count = count;
}

static void on_probed(void *owner, const struct child_run_end *end)
{
    struct agent_host_files *files = owner;
    files->run = NULL;
    if (files->closed != NULL) {
        finish_close(files);
    } else if (end->error == -ETIMEDOUT) {
        files->paused_until_ms = clock_now_ms() + HUNG_PAUSE_MS;
        take_answers(files, end->output, true);
    } else if (end->error == 0 && end->status == 0) {
        take_answers(files, end->output, false);
        report(files);
    }
}

/* True: out of memory. */
static bool add_path(void *owner, const char *path)
{
    return strchr(path, '\n') == NULL && buffer_printf(owner, "%s\n", path) != 0;
}

/* Returns whether they have changed. A VM's first start may still create files, and a stopped VM has no failover. */
static bool list_paths(struct agent_host_files *files)
{
    const Drover__ClusterState *record = cluster_state_view(files->context->state);
    CLEANUP(buffer_done) struct buffer paths = {0};
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        bool has_run = vm->started_epoch != 0 || vm->started_unix_ms != 0;
        bool stopped = vm->owner_host_id == 0 && vm->wanted == DROVER__VM_WANTED__VM_WANTED_STOPPED;
        if (vm->spec->ha && has_run && !stopped && host_files_each(vm->spec, add_path, &paths)) {
            return false;
        }
    }
    const struct buffer before = files->paths;
    bool same = paths.size == before.size && (paths.size == 0 || memcmp(paths.data, before.data, paths.size) == 0);
    files->paths = paths;
    files->listed_index = cluster_state_applied_index(files->context->state);
    paths = before;
    return !same;
}

static void probe(struct agent_host_files *files)
{
    static const char *const arguments[] = {"/bin/sh", "-c", PROBE, NULL};
    static const struct child_run_ops ops = {.done = on_probed};
    const struct child_run_order order = {.arguments = arguments,
                                          .input = files->paths.data,
                                          .input_size = files->paths.size,
                                          .limit_ms = PROBE_LIMIT_MS};
    files->due_ms = clock_now_ms() + (uint64_t)PROBE_LEASES * files->context->timing.lease_ms;
    if (files->paths.size == 0) {
        take_answers(files, "", false);
    } else {
        (void)child_run_start(files->context->loop, &order, &ops, files, &files->run); /* tried again when it is due */
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct agent_host_files *files = timer->data;
    if (files->run == NULL && own_record(files->context) != NULL && clock_now_ms() >= files->paused_until_ms) {
        bool changed = files->listed_index != cluster_state_applied_index(files->context->state) && list_paths(files);
        if (changed || clock_now_ms() >= files->due_ms) {
            probe(files);
        }
    }
    report(files);
}

int agent_host_files_create(const struct member_context *context, struct propose *propose,
                            struct agent_host_files **ret_files)
{
    struct agent_host_files *files = calloc(1, sizeof(*files));
    if (files == NULL) {
        return -ENOMEM;
    }
    files->context = context;
    files->propose = propose;
    *ret_files = files;
    return 0;
}

void agent_host_files_start(struct agent_host_files *files)
{
    uint64_t every_ms = files->context->timing.renew_ms;
    CHECK(uv_timer_init(files->context->loop, &files->timer) == 0);
    files->timer.data = files;
    files->timer_open = true;
    CHECK(uv_timer_start(&files->timer, on_timer, every_ms, every_ms) == 0);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct agent_host_files *files = handle->data;
    files->timer_open = false;
    finish_close(files);
}

void agent_host_files_close(struct agent_host_files *files, void (*closed)(void *owner), void *owner)
{
    files->closed = closed;
    files->closed_owner = owner;
    if (files->run != NULL) {
        child_run_stop(files->run);
    }
    if (files->timer_open) {
        uv_close((uv_handle_t *)&files->timer, on_timer_closed);
    }
    finish_close(files);
}

void agent_host_files_free(struct agent_host_files *files)
{
    if (files != NULL) {
        buffer_done(&files->paths);
        free(files->found);
    }
    free(files);
}
