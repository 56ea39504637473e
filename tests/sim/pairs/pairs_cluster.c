/* SPDX-License-Identifier: Apache-2.0 */
/* The leader and the hosts' agents on a virtual clock. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/id.h"
#include "consensus/commands/cluster_state_valid.h"
#include "consensus/commands/command.h"
#include "node-agent/decide/host/host_core.h"
#include "node-agent/decide/leader/controller.h"
#include "tests/sim/pairs/pairs.h"

#define TICK_MS 1000u
#define WORK_MS 3000u
#define NOON_MS UINT64_C(1797595200000) /* no nightly work is due */

int pairs_apply(struct pairs *sim, const Drover__Command *command)
{
    int error = world_apply(&sim->world, command);
    if (sim->trace) {
        (void)printf("%5" PRIu64 " s  %s %s\n", sim->now_ms / 1000,
                     protobuf_c_message_descriptor_get_field(&drover__command__descriptor, command->what_case)->name,
                     sim->world.result.text);
    }
    return error;
}

static void enqueue(struct pairs *sim, struct pairs_host *host, uint64_t id, const Drover__Command *command)
{
    CHECK(sim->proposal_count < PAIRS_PROPOSALS);
    sim->proposals[sim->proposal_count].host = host;
    sim->proposals[sim->proposal_count].id = id;
    CHECK(command_encode(command, &sim->proposals[sim->proposal_count++].data) == 0);
}

static void commit(struct pairs *sim)
{
    for (unsigned i = 0; i < sim->proposal_count; i++) {
        struct buffer *data = &sim->proposals[i].data;
        Drover__Command *command = drover__command__unpack(NULL, data->size, data->data);
        CHECK(command != NULL);
        int error = pairs_apply(sim, command);
        if (sim->proposals[i].host != NULL) {
            host_core_proposal_done(sim->proposals[i].host->core, sim->proposals[i].id, error, sim->world.result.text,
                                    sim->now_ms);
        } else {
            controller_proposal_done(sim->controller, sim->proposals[i].id, error, sim->now_ms);
        }
        drover__command__free_unpacked(command, NULL);
        buffer_done(data);
    }
    sim->proposal_count = 0;
}

static void note(void *owner, const char *text)
{
}

/* ---- the leader ---- */

static void leader_propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    enqueue(owner, NULL, proposal_id, command);
}

static void send_confirm(void *owner, uint64_t host_id, const Drover__ConfirmRequest *request)
{
    ((struct pairs *)owner)->round = request->round;
}

static void send_lease_reply(void *owner, uint64_t host_id, const Drover__LeaseReply *reply)
{
    struct pairs_host *host = &((struct pairs *)owner)->hosts[host_id];
    host->reply = *reply; /* its reason is a literal */
    host->has_reply = true;
}

static unsigned voters(void *owner, uint64_t *ret_ids, unsigned size)
{
    ret_ids[0] = PAIRS_LEADER;
    return 1;
}

static int random_text(void *owner, char *ret_text)
{
    struct pairs *sim = owner;
    (void)snprintf(ret_text, ID_TEXT_SIZE, "%08x%024d", (unsigned)model_random(&sim->random, UINT32_MAX), 0);
    return 0;
}

void pairs_elect(struct pairs *sim)
{
    controller_follow(sim->controller);
    controller_lead(sim->controller, ++sim->term, sim->now_ms);
}

/* ---- the hosts ---- */

static void host_propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    struct pairs_host *host = owner;
    enqueue(host->sim, host, proposal_id, command);
}

static void send_lease_request(void *owner, const Drover__LeaseRequest *request)
{
    struct pairs *sim = ((struct pairs_host *)owner)->sim;
    Drover__LeaseRequest timed = *request;
    Drover__ConfirmReply reply = DROVER__CONFIRM_REPLY__INIT;
    timed.unix_ms = sim->world.now_unix_ms;
    controller_lease_request(sim->controller, sim->world.state, &timed, sim->now_ms);
    reply.term = sim->term;
    reply.round = sim->round;
    reply.voter_id = PAIRS_LEADER;
    reply.confirmed = true;
    controller_confirm_reply(sim->controller, sim->world.state, &reply, sim->now_ms);
}

static void lease_changed(void *owner, uint64_t deadline_ns)
{
}

void pairs_start(struct pairs_host *host)
{
    static const struct host_core_ops ops = {.start_vmm = pairs_vmm_start,
                                             .order_vmm = pairs_vmm_order,
                                             .send_lease_request = send_lease_request,
                                             .propose = host_propose,
                                             .lease_changed = lease_changed,
                                             .note = note,
                                             .disks_open = pairs_storage_is_open,
                                             .disks_closed = pairs_storage_is_closed};
    struct pairs *sim = host->sim;
    const struct host_core_identity identity = {.host_id = host->id,
                                                .boot_id = host->boot,
                                                .incarnation = host->run,
                                                .memory_bytes = 16 * GIB,
                                                .cpus = 4,
                                                .watchdog_ms = sim->timing.watchdog_ms,
                                                .version = "0"};
    (void)snprintf(host->run, sizeof(host->run), "%u-%u", (unsigned)host->id,
                   (unsigned)model_random(&sim->random, UINT32_MAX));
    if (host->core == NULL) {
        memcpy(host->boot, host->run, sizeof(host->boot));
    }
    for (unsigned d = 0; d < PAIRS_DISKS && host->id <= MODEL_HOSTS; d++) {
        sim->disks[d].views[host->id - 1] = (struct disk_view){
            .host_id = host->id, .incarnation = host->run, .has_pool = true, .patience_ms = sim->timing.lease_ms};
    }
    host->move_target_id = 0;
    host_core_free(host->core);
    CHECK(host_core_create(&sim->timing, &identity, &ops, host, &host->core) == 0);
    pairs_vmm_turn(host);
    host_core_scan_done(host->core, sim->now_ms);
}

void pairs_cut(struct pairs_host *host)
{
    host_core_free(host->core);
    *host = (struct pairs_host){.sim = host->sim, .id = host->id};
    for (unsigned d = 0; d < PAIRS_DISKS && host->id <= MODEL_HOSTS; d++) {
        model_power_cut(&host->sim->disks[d].model, (int)host->id - 1);
    }
}

/* ---- the cluster ---- */

bool pairs_works(const struct pairs *sim)
{
    return sim->now_ms >= sim->held_until_ms && sim->now_ms % WORK_MS == 0;
}

void pairs_tick(struct pairs *sim)
{
    sim->now_ms += TICK_MS;
    sim->world.now_unix_ms += TICK_MS;
    for (struct pairs_host *host = sim->hosts + 1; host <= sim->hosts + PAIRS_HOSTS; host++) {
        if (host->core == NULL) {
            continue;
        }
        pairs_vmm_turn(host);
        (void)host_core_tick(host->core, sim->world.state, sim->now_ms); /* it is called each second */
        if (host->has_reply) {
            host->has_reply = false;
            host_core_lease_reply(host->core, &host->reply, sim->now_ms);
            (void)host_core_tick(host->core, sim->world.state, sim->now_ms);
        }
    }
    (void)controller_tick(sim->controller, sim->world.state, sim->now_ms);
    commit(sim);
    pairs_storage_turn(sim);
}

void pairs_init(struct pairs *sim)
{
    static const struct controller_ops ops = {.propose = leader_propose,
                                              .send_confirm = send_confirm,
                                              .send_lease_reply = send_lease_reply,
                                              .voters = voters,
                                              .random_text = random_text,
                                              .note = note};
    world_init(&sim->world);
    sim->world.fills = true;
    sim->world.now_unix_ms = NOON_MS;
    sim->now_ms = TICK_MS;
    world_hosts(&sim->world, PAIRS_HOSTS);
    CHECK(timing_from_lease(cluster_state_view(sim->world.state)->lease_ms, &sim->timing, NULL) == 0);
    CHECK(controller_create(&sim->timing, PAIRS_LEADER, &ops, sim, &sim->controller) == 0);
    pairs_elect(sim);
    for (unsigned d = 0; d < PAIRS_DISKS; d++) {
        model_init(&sim->disks[d].model, &sim->random);
        sim->disks[d].model.through = true;
    }
    for (unsigned id = 1; id <= PAIRS_HOSTS; id++) {
        sim->hosts[id] = (struct pairs_host){.sim = sim, .id = id};
        pairs_start(&sim->hosts[id]);
    }
    pairs_tick(sim);
    json_decref(pairs_ask(sim, "POST /pools {'name':'hdd'}"));
    uint64_t pool_id = sim->world.result.result_id;
    for (unsigned id = 1; id <= MODEL_HOSTS; id++) {
        Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
        Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
        storage.address = (char *)(uintptr_t)model_address((int)id - 1);
        storage.pool_bytes = 100 * GIB;
        Drover__HostStorage part = storage, *parts[] = {&part};
        part.pool_id = pool_id;
        storage.pools = parts;
        storage.n_pools = 1;
        set.storage = &storage;
        PAIRS_REPORT(&sim->hosts[id], host_storage_set, HOST_STORAGE_SET, &set);
    }
}

void pairs_done(struct pairs *sim)
{
    struct error err = {0};
    if (!cluster_state_valid(sim->world.state, &err)) {
        (void)fprintf(stderr, "the state is invalid: %s\n", err.text);
        CHECK(false);
    }
    for (unsigned id = 1; id <= PAIRS_HOSTS; id++) {
        host_core_free(sim->hosts[id].core);
    }
    controller_free(sim->controller);
    world_done(&sim->world);
}
