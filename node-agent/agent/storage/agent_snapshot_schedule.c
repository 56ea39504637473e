/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/agent_snapshot_schedule.h"
#include "consensus/state/cluster_state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/log.h"
#include "consensus/state/pool/pool_condition.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/storage/snapshot_schedule.h"
#include "node-agent/peers/propose.h"

#define LOOK_MS    10000u
#define NEXT_MS    250u   /* after one that was taken or deleted */
#define REFUSED_MS 60000u

struct agent_snapshot_schedule {
    const struct member_context *context;
    struct propose *propose;
    bool ordering;
    uint64_t next_ms, last_vm_id;
};

static uint64_t used_permille(const void *owner, uint64_t host_id, uint64_t pool_id)
{
    const Drover__PoolStatus *pool = pool_condition_observed(controller_pool_observed(owner, host_id), pool_id);
    if (pool == NULL || pool->size_bytes == 0) {
        return SNAPSHOT_UNKNOWN;
    }
    uint64_t used = pool->used_bytes * 1000u / pool->size_bytes;
    return used > pool->metadata_permille ? used : pool->metadata_permille;
}

static uint64_t written_bytes(const void *owner, const Drover__VmRecord *vm)
{
    uint64_t host_id = 0, at_ms = 0;
    const Drover__VmStatus *status = controller_observed(owner, vm->vm_id, &host_id, &at_ms);
    return status != NULL && status->epoch == vm->epoch ? status->disk_written_bytes : SNAPSHOT_UNKNOWN;
}

static void on_ordered(void *owner, const struct propose_answer *answer)
{
    struct agent_snapshot_schedule *times = owner;
    times->ordering = false;
    times->next_ms = clock_now_ms() + (answer->error == 0 ? NEXT_MS : REFUSED_MS);
    if (answer->error != 0 && answer->error != DROVER_ECANCELLED) {
        log_notice(times->context->log, "an automatic snapshot was rejected: %s", answer->text);
    }
    if (answer->error != DROVER_ECANCELLED) {
        agent_turn_wake(times->context->turn);
    }
}

static void order(struct agent_snapshot_schedule *times, const Drover__Command *command)
{
    uint64_t now_ms = clock_now_ms();
    times->ordering = propose_command(times->propose, command, now_ms, 2 * times->context->timing.lease_ms, on_ordered, times) == 0;
}

static void order_one(struct agent_snapshot_schedule *times, struct snapshot_chore *chore)
{
    char random[ID_TEXT_SIZE], name[SNAPSHOT_SCHEDULE_NAME_SIZE];
    Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    if (id_random_text(random) != 0) {
        return;
    }
    random[16] = '\0'; /* a snapshot's uid */
    snapshot_schedule_name(chore->mark.unix_ms, chore->hourly, name);
    take.vm_id = times->last_vm_id = chore->vm_id;
    take.name = name;
    take.uid = random;
    take.automatic = &chore->mark;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &take;
    order(times, &command);
}

static void delete_one(struct agent_snapshot_schedule *times, uint64_t snapshot_id)
{
    Drover__SnapshotDelete delete = DROVER__SNAPSHOT_DELETE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    delete.snapshot_id = snapshot_id;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_DELETE;
    command.snapshot_delete = &delete;
    order(times, &command);
}

uint32_t agent_snapshot_schedule_tick(struct agent_snapshot_schedule *times, const struct controller *controller)
{
    uint64_t now_ms = clock_now_ms();
    if (controller == NULL || !times->context->active || !agent_time_told(times->context->time) || times->ordering) {
        return UINT32_MAX;
    }
    if (now_ms < times->next_ms) {
        return (uint32_t)(times->next_ms - now_ms);
    }
    const struct snapshot_seen seen = {used_permille, written_bytes, controller};
    const struct daily_schedule_clock clock = daily_schedule_clock_at(agent_time_ms(times->context->time));
    struct snapshot_chore chore;
    times->next_ms = now_ms + LOOK_MS;
    snapshot_schedule_next(times->context->state, &seen, &clock, times->last_vm_id, &chore);
    if (chore.kind == SNAPSHOT_CHORE_TAKE) {
        order_one(times, &chore);
    } else if (chore.kind == SNAPSHOT_TASK_DELETE) {
        delete_one(times, chore.snapshot_id);
    }
    return LOOK_MS;
}

int agent_snapshot_schedule_create(const struct member_context *context, struct propose *propose, struct agent_snapshot_schedule **ret_times)
{
    struct agent_snapshot_schedule *times = calloc(1, sizeof(*times));
    if (times == NULL) {
        return -ENOMEM;
    }
    times->context = context;
    times->propose = propose;
    *ret_times = times;
    return 0;
}

void agent_snapshot_schedule_free(struct agent_snapshot_schedule *times)
{
    free(times);
}
