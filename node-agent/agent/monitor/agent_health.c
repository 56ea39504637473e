/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/monitor/agent_health.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/process.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/health.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/record.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/health/health_judge.h"
#include "node-agent/health/health_probe.h"
#include "node-agent/health/health_sensors.h"
#include "node-agent/peers/propose.h"
#include "node-agent/secret_ring.h"

#define DISK_LOOKS 6u /* disks are asked at one of so many looks: each costs a process */
#define OFF_MS     60000u
#define LEVEL      2u
#define POLL_MS    2000u  /* for news that should not wait for the next look */
#define ERRORS_MS  60000u /* at least, between two looks for new uncorrected errors */

struct agent_health {
    const struct member_context *context;
    const struct agent_host *host;
    struct propose *propose;
    uv_timer_t timer;
    struct child_run *run; /* NULL: none */
    unsigned looks;
    uint64_t due_ms;        /* of the next regular look */
    uint64_t cleared_index; /* what the last look was given, as the next two */
    uint64_t uncorrected;
    bool dies_often;
    uint64_t uncorrected_ms; /* no look for new errors before */
    bool knows_record;       /* `cleared_index` is from the state */
    bool started, timer_closed;
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

/* Its texts are borrowed. */
struct telling {
    Drover__HostHealth health;
    Drover__Ailment ailments[HEALTH_AILMENTS_MAX], *pointers[HEALTH_AILMENTS_MAX];
    char *unseen[HEALTH_UNSEEN_MAX];
};

static void finish_close(struct agent_health *health)
{
    if (health->closed != NULL && health->timer_closed && health->run == NULL) {
        void (*closed)(void *owner) = health->closed;
        health->closed = NULL;
        closed(health->closed_owner);
    }
}

static char *text_of(const json_t *value)
{
    return (char *)(uintptr_t)(json_is_string(value) ? json_string_value(value) : ""); /* only packed from */
}

static bool read_verdict(const json_t *verdict, uint32_t level, struct telling *telling)
{
    const json_t *ailments = json_object_get(verdict, "ailments"), *unseen = json_object_get(verdict, "unseen");
    for (size_t i = 0; i < json_array_size(ailments) && i < HEALTH_AILMENTS_MAX; i++) {
        const json_t *from = json_array_get(ailments, i);
        Drover__Ailment *ailment = &telling->ailments[i];
        drover__ailment__init(ailment);
        ailment->key = text_of(json_object_get(from, "key"));
        ailment->kind = text_of(json_object_get(from, "kind"));
        ailment->part = text_of(json_object_get(from, "part"));
        ailment->text = text_of(json_object_get(from, "text"));
        ailment->advice = text_of(json_object_get(from, "advice"));
        ailment->urgent = json_is_true(json_object_get(from, "urgent"));
        if (level >= HOST_GRADE_LEVEL) {
            ailment->fault = (Drover__HostFault)json_integer_value(json_object_get(from, "fault"));
            ailment->severe = json_is_true(json_object_get(from, "severe"));
        }
        if (level >= 4) {
            ailment->extent = (uint32_t)json_integer_value(json_object_get(from, "extent"));
        }
        telling->pointers[telling->health.n_ailments++] = ailment;
    }
    for (size_t i = 0; i < json_array_size(unseen) && i < HEALTH_UNSEEN_MAX; i++) {
        telling->unseen[telling->health.n_unseen++] = text_of(json_array_get(unseen, i));
    }
    return json_is_array(ailments) && health_valid(&telling->health);
}

static void on_said(void *owner, const struct propose_answer *answer)
{
    (void)owner;
    (void)answer; /* not applied: said again after the next look */
}

/* NULL: this host may not report now. */
static const Drover__HostRecord *own_record(const struct member_context *context)
{
    const Drover__HostRecord *host = context->active ? cluster_state_host(context->state, context->self.host_id) : NULL;
    bool reports = host != NULL && cluster_state_view(context->state)->level >= LEVEL &&
                   strcmp(host->incarnation, context->self.incarnation) == 0;
    return reports ? host : NULL;
}

/* Without a verdict, `why` says so; with `keep`, what was told of parts stays then. */
static void say(const struct agent_health *health, const json_t *verdict, const char *why, bool keep)
{
    const struct member_context *context = health->context;
    const Drover__HostRecord *host = own_record(context);
    struct telling telling = {.health = DROVER__HOST_HEALTH__INIT};
    char line[HEALTH_TEXT_SIZE];
    if (host == NULL || (verdict != NULL && host->cleared_index != health->cleared_index)) {
        return;
    }
    telling.health.cleared_index = host->cleared_index;
    telling.health.host_id = host->host_id;
    telling.health.incarnation = host->incarnation;
    telling.health.ailments = telling.pointers;
    telling.health.unseen = telling.unseen;
    if (!read_verdict(verdict, cluster_state_view(context->state)->level, &telling)) {
        text_for_people(why, line, sizeof(line));
        telling.unseen[0] = line;
        telling.health.n_unseen = 1;
        telling.health.n_ailments = keep && host->health != NULL ? host->health->n_ailments : 0;
        telling.health.ailments = host->health != NULL ? host->health->ailments : NULL;
    }
    if (health_is_told(&telling.health, host->health)) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_HEALTH;
    command.host_health = &telling.health;
    (void)propose_command(health->propose, &command, clock_now_ms(), 2 * context->timing.lease_ms, on_said, NULL);
    agent_turn_wake(context->turn);
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct agent_health *health = owner;
    char line[ERROR_TEXT_SIZE] = "cannot parse its output", why[2 * ERROR_TEXT_SIZE];
    health->run = NULL;
    if (health->closed != NULL) {
        finish_close(health);
        return;
    }
    /* It counts also if the look hung afterwards, when it wrote to a disk. */
    json_t *verdict = end->output != NULL ? json_loads(end->output, 0, NULL) : NULL;
    if (end->error != 0 || end->status != 0) {
        child_run_explain(end, "the health check", line);
    }
    (void)snprintf(why, sizeof(why), "all components, because the last health check failed: %s", line);
    say(health, verdict, why, true);
    json_decref(verdict);
}

/* Only a fence device that has passed its test is known to be this host's own BMC. */
static bool pack_power(const struct member_context *context, const Drover__HostRecord *host, struct buffer *out)
{
    bool proven = host != NULL && host->power != NULL && host->power->proven_by[0] != '\0';
    Drover__HostPower *power = proven ? record_copy(host->power) : NULL;
    bool packed = power != NULL && secret_open_all(context->secrets, power) == 0 &&
                  buffer_reserve(out, drover__host_power__get_packed_size(power)) == 0;
    if (packed) {
        out->size = drover__host_power__pack(power, out->data);
    }
    record_free(power);
    return packed;
}

enum look {
    LOOK_NONE,
    LOOK_QUICK, /* only what the kernel knows */
    LOOK_USUAL, /* and the BMC */
    LOOK_DISKS, /* and the disks */
};

static bool start_look(struct agent_health *health, const Drover__HostRecord *host, enum look look)
{
    static const struct child_run_ops ops = {.done = on_done};
    const struct agent_config *config = health->context->config;
    char cleared[32] = "", poisoned[32];
    struct buffer power = {0};
    (void)snprintf(poisoned, sizeof(poisoned), "poisoned=%llu",
                   (unsigned long long)agent_host_poisoned_count(health->host));
    if (host != NULL) {
        (void)snprintf(cleared, sizeof(cleared), "cleared=%llu", (unsigned long long)host->cleared_index);
    }
    bool bmc = look != LOOK_QUICK && pack_power(health->context, host, &power);
    const char *const arguments[] = {PROCESS_SELF,
                                     "--look-health",
                                     config->state_dir,
                                     config->run_dir,
                                     config->health_ignore,
                                     look == LOOK_DISKS ? "disks" : "",
                                     config->witness ? "witness" : "",
                                     config->witness || config->no_disks ? "" : "storage",
                                     health->dies_often ? "deaths" : "",
                                     bmc ? "bmc" : "",
                                     look == LOOK_QUICK ? "quick" : "",
                                     poisoned,
                                     cleared,
                                     NULL};
    const struct child_run_order order = {.arguments = arguments,
                                          .input = power.data,
                                          .input_size = power.size,
                                          .limit_ms = HEALTH_PROBE_LIMIT_MS,
                                          .whole_group = true};
    int rv = child_run_start(health->context->loop, &order, &ops, health, &health->run);
    if (bmc) {
        explicit_bzero(power.data, power.size);
    }
    buffer_done(&power);
    return rv == 0;
}

/* Takes note of what has changed since the last look, and says which look that calls for. */
static enum look take_news(struct agent_health *health, const Drover__HostRecord *host, uint64_t now_ms)
{
    const char *ignored = health->context->config->health_ignore;
    bool dies_often = host_grade_dies_often(host, agent_time_ms(health->context->time));
    uint64_t uncorrected = now_ms >= health->uncorrected_ms
                               ? health_sensors_uncorrected("") + agent_host_poisoned_count(health->host)
                               : health->uncorrected;
    enum look look = LOOK_NONE;
    if (dies_often != health->dies_often && !health_judge_ignores(ignored, "deaths")) {
        look = LOOK_QUICK;
    }
    if (uncorrected != health->uncorrected && !health_judge_ignores(ignored, "memory")) {
        health->uncorrected_ms = now_ms + ERRORS_MS;
        look = LOOK_QUICK;
    }
    if (health->knows_record && host->cleared_index != health->cleared_index) {
        health->uncorrected_ms = 0;
        look = LOOK_DISKS;
    }
    health->knows_record = true;
    health->cleared_index = host->cleared_index;
    health->dies_often = dies_often;
    health->uncorrected = uncorrected;
    return look;
}

static uint64_t every_ms(const struct agent_config *config)
{
    return config->health_every_s != 0 ? (uint64_t)config->health_every_s * MS_PER_S : OFF_MS;
}

static void on_timer(uv_timer_t *timer)
{
    struct agent_health *health = timer->data;
    const struct agent_config *config = health->context->config;
    const Drover__HostRecord *host = own_record(health->context);
    uint64_t now_ms = uv_now(timer->loop);
    if (config->health_every_s == 0) {
        say(health, NULL, "all components: the setting health-every is 0", false);
        return;
    }
    if (health->run != NULL) {
        return;
    }
    enum look look = host != NULL ? take_news(health, host, now_ms) : LOOK_NONE;
    if (look != LOOK_NONE) {
        (void)start_look(health, host, look); /* else the next regular look finds it */
    } else if (now_ms >= health->due_ms) {
        health->due_ms = now_ms + every_ms(config);
        health->looks += start_look(health, host, health->looks % DISK_LOOKS == 0 ? LOOK_DISKS : LOOK_USUAL);
    }
}

int agent_health_create(const struct member_context *context, const struct agent_host *host, struct propose *propose,
                        struct agent_health **ret_health)
{
    struct agent_health *health = calloc(1, sizeof(*health));
    if (health == NULL) {
        return -ENOMEM;
    }
    *health = (struct agent_health){.context = context, .host = host, .propose = propose};
    *ret_health = health;
    return 0;
}

/* Not at once: after a boot the host starts VMs, and its links and clock are not settled. */
void agent_health_start(struct agent_health *health)
{
    const struct agent_config *config = health->context->config;
    uint64_t poll_ms = config->health_every_s != 0 && every_ms(config) > POLL_MS ? POLL_MS : every_ms(config);
    health->due_ms = uv_now(health->context->loop) + every_ms(config);
    CHECK(uv_timer_init(health->context->loop, &health->timer) == 0);
    health->timer.data = health;
    health->started = true;
    CHECK(uv_timer_start(&health->timer, on_timer, poll_ms, poll_ms) == 0);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct agent_health *health = handle->data;
    health->timer_closed = true;
    finish_close(health);
}

void agent_health_close(struct agent_health *health, void (*closed)(void *owner), void *owner)
{
    health->closed = closed;
    health->closed_owner = owner;
    if (health->run != NULL) {
        child_run_stop(health->run);
    }
    if (health->started) {
        uv_close((uv_handle_t *)&health->timer, on_timer_closed);
    } else {
        health->timer_closed = true;
        finish_close(health);
    }
}

void agent_health_free(struct agent_health *health)
{
    free(health);
}
