/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/cluster/agent_selftest.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/process.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/guests/selftest_guest.h"
#include "node-agent/peers/propose.h"
#include "node-agent/vmms/vmm_supervisor.h"

#define ANSWER_MS         1000u /* short: a question that meets a reboot is never answered */
#define CONSOLE_READ_SIZE 4096u
#define CONSOLE_READS_MAX 16u /* in one tick */

/* One phase in which it is this host's turn. */
struct job {
    uint64_t step_index; /* 0: there is none */
    uint64_t deadline_ms, next_ms;
    bool done;
    struct selftest_guest guest; /* its problem is the job's, also in PREPARE */
};

struct agent_selftest {
    const struct member_context *context;
    struct propose *propose;
    char kernel[LIMIT_PATH_SIZE], initrd[LIMIT_PATH_SIZE + 32];
    bool may_have_initrd;
    uint64_t built_index; /* of the run for which this agent has built the initramfs */
    struct child_run *build;
    struct guest_agent_call *call;
    bool reporting;
    int console_fd;
    struct job job;
    void (*closed)(void *owner);
    void *closed_owner;
};

static const Drover__Selftest *record_of(const struct agent_selftest *selftest)
{
    return cluster_state_view(selftest->context->state)->selftest;
}

static uint32_t poll_ms(const struct agent_selftest *selftest)
{
    return selftest_poll_ms(cluster_state_view(selftest->context->state));
}

/* ---- the initramfs ----------------------------------------------------------------- */

static void on_built(void *owner, const struct child_run_end *end)
{
    struct agent_selftest *selftest = owner;
    selftest->build = NULL;
    if (selftest->closed != NULL) {
        selftest->closed(selftest->closed_owner);
        return;
    }
    if (end->error == 0 && end->status == 0) {
        selftest->built_index = record_of(selftest)->index;
    } else if (end->error != DROVER_ECANCELLED) {
        child_run_explain(end, "drover-selftest", selftest->job.guest.problem);
    }
    agent_turn_wake(selftest->context->turn);
}

static void prepare(struct agent_selftest *selftest)
{
    static const struct child_run_ops ops = {.done = on_built};
    struct job *job = &selftest->job;
    char program[LIMIT_PATH_SIZE];
    job->done = selftest->built_index == record_of(selftest)->index;
    if (job->done || selftest->build != NULL) {
        return;
    }
    process_beside(selftest->context->config->vmm_path, "drover-selftest", program, sizeof(program));
    const char *const arguments[] = {program, "initramfs", selftest->initrd, NULL};
    const struct child_run_order order = {.arguments = arguments};
    int rv = child_run_start(selftest->context->loop, &order, &ops, selftest, &selftest->build);
    if (rv != 0) {
        (void)snprintf(job->guest.problem, sizeof(job->guest.problem), "cannot start drover-selftest: %s",
                       err_text(rv));
    }
}

int agent_selftest_resolve(const struct agent_selftest *selftest, Drover__VmRecord *vm)
{
    if (!selftest_owns_vm(record_of(selftest), vm->vm_id)) {
        return 0;
    }
    int rv = record_set_string(&vm->spec->kernel, selftest->kernel);
    return rv != 0 ? rv : record_set_string(&vm->spec->initrd, selftest->initrd);
}

/* ---- the guest --------------------------------------------------------------------- */

/* The VMM replays the recent output to each new client. */
static void read_console(struct agent_selftest *selftest, struct vmm_supervisor *supervisor, const Drover__VmRecord *vm)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char data[CONSOLE_READ_SIZE];
    if (selftest->console_fd < 0 &&
        vmm_supervisor_serial_path(supervisor, vm->vm_id, vm->epoch, address.sun_path, sizeof(address.sun_path)) == 0) {
        CLEANUP(cleanup_fd) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd >= 0 && connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0) {
            selftest->console_fd = take_fd(&fd);
        }
    }
    for (unsigned i = 0; selftest->console_fd >= 0 && i < CONSOLE_READS_MAX; i++) {
        ssize_t size = read(selftest->console_fd, data, sizeof(data));
        if (size <= 0) {
            return;
        }
        selftest_guest_console(&selftest->job.guest, data, (size_t)size);
    }
}

static void on_answer(void *owner, int error, const char *text, const json_t *answer)
{
    struct agent_selftest *selftest = owner;
    selftest->call = NULL;
    if (error == 0) { /* a guest that is booting does not answer */
        struct job *job = &selftest->job;
        bool rebooting = job->guest.rebooting;
        job->done = selftest_guest_answer(&job->guest, answer);
        if (job->guest.rebooting && !rebooting) { /* the second boot gets as much time as the first */
            job->deadline_ms = clock_now_ms() + selftest_limit_ms(cluster_state_view(selftest->context->state));
        }
    }
    selftest->job.next_ms = clock_now_ms() + (selftest->job.done ? 0 : poll_ms(selftest));
    agent_turn_wake(selftest->context->turn);
}

static void poll_guest(struct agent_selftest *selftest, struct vmm_supervisor *supervisor, uint64_t now_ms)
{
    const struct member_context *context = selftest->context;
    const Drover__VmRecord *vm = cluster_state_vm(context->state, record_of(selftest)->vm_id);
    struct job *job = &selftest->job;
    char path[LIMIT_PATH_SIZE];
    if (vm == NULL) {
        return;
    }
    read_console(selftest, supervisor, vm);
    if (selftest->call != NULL || now_ms < job->next_ms ||
        vmm_supervisor_agent_path(supervisor, vm->vm_id, vm->epoch, path, sizeof(path)) != 0) {
        return;
    }
    const struct guest_agent_question question = {.socket_path = path,
                                                  .command = SELFTEST_GUEST_COMMAND,
                                                  .arguments = selftest_guest_arguments(&job->guest),
                                                  .limit_ms = ANSWER_MS + context->timing.lease_ms / 10};
    (void)guest_agent_ask(context->loop, &question, on_answer, selftest, &selftest->call); /* else at the next tick */
}

/* ---- the report to the cluster ----------------------------------------------------- */

/* `drover report` collects the log, and with it what a guest printed before it failed. */
static void log_failure(const struct agent_selftest *selftest)
{
    char lines[SELFTEST_GUEST_CONSOLE_SIZE], *rest = NULL;
    memcpy(lines, selftest->job.guest.console, sizeof(lines));
    log_warn(selftest->context->log, "self-test failed err=%s", selftest->job.guest.problem);
    for (char *line = strtok_r(lines, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
        log_warn(selftest->context->log, "self-test console: %s", line);
    }
}

static void on_reported(void *owner, const struct propose_answer *answer)
{
    struct agent_selftest *selftest = owner;
    selftest->reporting = false;
    selftest->job.next_ms = clock_now_ms() + selftest->context->timing.retry_ms;
    if (selftest->closed == NULL) {
        agent_turn_wake(selftest->context->turn);
    }
}

static void report(struct agent_selftest *selftest, uint64_t now_ms)
{
    Drover__SelftestStep step = DROVER__SELFTEST_STEP__INIT;
    Drover__DiskCreate disk = DROVER__DISK_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    struct job *job = &selftest->job;
    char uid[ID_TEXT_SIZE], secret[ID_TEXT_SIZE];
    if (record_of(selftest)->phase == SELFTEST_PHASE(PREPARE) &&
        selftest_current(record_of(selftest))->kind == SELFTEST_KIND(DISK) && id_random_text(uid) == 0 &&
        id_random_text(secret) == 0) {
        uid[strlen(uid) / 2] = '\0'; /* 16 hex digits */
        disk.uid = uid;
        disk.secret = secret;
        step.disk = &disk;
    }
    step.step_index = job->step_index;
    step.problem = job->guest.problem;
    step.kernel = job->guest.kernel;
    step.boot_id = job->guest.boot_id;
    command.what_case = DROVER__COMMAND__WHAT_SELFTEST_STEP;
    command.selftest_step = &step;
    job->next_ms = now_ms + selftest->context->timing.retry_ms;
    selftest->reporting = propose_command(selftest->propose, &command, now_ms, 2 * selftest->context->timing.lease_ms,
                                          on_reported, selftest) == 0;
}

/* ---- life cycle -------------------------------------------------------------------- */

static void end_job(struct agent_selftest *selftest)
{
    guest_agent_drop(TAKE(selftest->call));
    cleanup_fd(&selftest->console_fd);
    selftest->console_fd = -1;
    selftest->job.step_index = 0;
    if (selftest->build != NULL) {
        child_run_stop(selftest->build);
    }
}

static void work(struct agent_selftest *selftest, struct vmm_supervisor *supervisor, uint64_t now_ms)
{
    struct job *job = &selftest->job;
    if (record_of(selftest)->phase == SELFTEST_PHASE(PREPARE)) {
        prepare(selftest);
        return;
    }
    poll_guest(selftest, supervisor, now_ms);
    if (now_ms >= job->deadline_ms) {
        selftest_guest_time_out(&job->guest, selftest_limit_ms(cluster_state_view(selftest->context->state)));
    }
}

uint32_t agent_selftest_tick(struct agent_selftest *selftest, struct vmm_supervisor *supervisor)
{
    const struct member_context *context = selftest->context;
    const Drover__Selftest *test = record_of(selftest);
    struct job *job = &selftest->job;
    uint64_t now_ms = clock_now_ms();
    if (!context->active || selftest->closed != NULL || supervisor == NULL || test == NULL) {
        return UINT32_MAX;
    }
    if (job->step_index != 0 && job->step_index != test->step_index) {
        if (job->guest.problem[0] == '\0' && test->phase == SELFTEST_PHASE(REMOVE) && !job->done && !test->cancelled) {
            (void)snprintf(job->guest.problem, sizeof(job->guest.problem), "the guest was not verified");
            log_failure(selftest);
        }
        end_job(selftest);
    }
    if (selftest->may_have_initrd && !test->running && selftest->build == NULL) {
        (void)unlink(selftest->initrd); /* it need not exist */
        selftest->may_have_initrd = false;
    }
    if (selftest_acting_host(test) != context->self.host_id) {
        return UINT32_MAX;
    }
    if (job->step_index == 0) {
        if (selftest->build != NULL || selftest->reporting) {
            return poll_ms(selftest);
        }
        *job =
            (struct job){.step_index = test->step_index,
                         .deadline_ms = now_ms + selftest_limit_ms(cluster_state_view(context->state)),
                         .guest = {.cpus = test->cpus, .reboot = selftest_current(test)->kind == SELFTEST_KIND(BOOT)}};
        selftest->may_have_initrd = true;
    }
    if (!job->done && job->guest.problem[0] == '\0') {
        work(selftest, supervisor, now_ms);
    }
    if (!job->done && job->guest.problem[0] != '\0') {
        guest_agent_drop(TAKE(selftest->call));
        log_failure(selftest);
        job->done = true;
    }
    if (job->done && !selftest->reporting && now_ms >= job->next_ms) {
        report(selftest, now_ms);
    }
    return poll_ms(selftest);
}

int agent_selftest_create(const struct member_context *context, struct propose *propose,
                          struct agent_selftest **ret_selftest)
{
    struct utsname system;
    if (uname(&system) != 0) {
        return -errno;
    }
    struct agent_selftest *selftest = calloc(1, sizeof(*selftest));
    if (selftest == NULL) {
        return -ENOMEM;
    }
    selftest->context = context;
    selftest->propose = propose;
    selftest->console_fd = -1;
    selftest->may_have_initrd = true; /* from an earlier agent */
    (void)snprintf(selftest->kernel, sizeof(selftest->kernel), "/boot/vmlinuz-%s", system.release);
    (void)snprintf(selftest->initrd, sizeof(selftest->initrd), "%s/selftest.initrd", context->config->run_dir);
    *ret_selftest = selftest;
    return 0;
}

void agent_selftest_close(struct agent_selftest *selftest, void (*closed)(void *owner), void *owner)
{
    selftest->closed = closed;
    selftest->closed_owner = owner;
    end_job(selftest);
    if (selftest->build == NULL) {
        closed(owner);
    }
}

void agent_selftest_free(struct agent_selftest *selftest)
{
    free(selftest);
}
