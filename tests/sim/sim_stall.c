/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State disks that complete no write. A full disk leaves the agent running; one that hangs also blocks the agent after a
 * while. Stalls are mixed into the other faults. Once the cluster has settled, they come again on their own: on one host, and
 * then on all. During that time no VM may be down for long while a host could run it.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "base/check.h"
#include "tests/sim/sim.h"

#define DOWN_MS_MAX 30000u /* twice what a lease, a proof and a start take */
#define SLOW_BMC_MS 90000u /* fence agents fail, and answer late */
#define TRAFFIC_MS  100u

struct sim_held {
    struct sim_held *next;
    struct raft_io_append *request;
    const struct raft_entry *entries;
    unsigned count;
    raft_io_append_cb done;
};

bool sim_stalls(const struct sim *sim)
{
    return sim->seed % 5 == 2;
}

static int stall_append(struct raft_io *io, struct raft_io_append *request, const struct raft_entry entries[],
                        unsigned count, raft_io_append_cb done)
{
    struct sim_host *host = ((const struct raft *)io->data)->fsm->data;
    if (host->stall.since_ms == 0) {
        return host->stall.append(io, request, entries, count, done);
    }
    struct sim_held **last = &host->stall.held;
    while (*last != NULL) {
        last = &(*last)->next;
    }
    *last = malloc(sizeof(**last));
    CHECK(*last != NULL);
    **last = (struct sim_held){.request = request, .entries = entries, .count = count, .done = done};
    if (host->stall.held == *last) {
        host->stall.held_ms = host->sim->now_ms;
    }
    return 0;
}

void sim_stall_guard(struct sim_host *host, struct raft *raft)
{
    host->stall.append = raft->io->append;
    raft->io->append = stall_append;
}

const char *sim_stall_reported(const struct sim_host *host)
{
    bool noticed = host->stall.held != NULL && host->sim->now_ms >= host->stall.held_ms + host->sim->timing.suspect_ms;
    return noticed && !host->old ? "its disk completes no write" : NULL;
}

void sim_stall_end(struct sim *sim, unsigned index)
{
    struct sim_host *host = &sim->hosts[index];
    struct raft_io *io = raft_fixture_get(&sim->fixture, index)->io;
    if (host->stall.since_ms != 0) {
        sim_trace(sim, "h%u's state disk works again", index);
    }
    host->stall.since_ms = 0;
    while (host->stall.held != NULL) {
        struct sim_held *held = host->stall.held;
        host->stall.held = held->next;
        CHECK(host->stall.append(io, held->request, held->entries, held->count, held->done) == 0);
        free(held);
    }
}

static void on_end(struct sim *sim, struct sim_event *event)
{
    if (sim->hosts[event->a].stall.since_ms == event->b) {
        sim_stall_end(sim, (unsigned)event->a);
    }
}

static void on_blocked(struct sim *sim, struct sim_event *event)
{
    if (sim->hosts[event->a].stall.since_ms != 0 && event->b > sim->now_ms) {
        sim_agent_stall(sim, (unsigned)event->a, event->b - sim->now_ms);
    }
}

/* Changes, as users and hosts make them: a follower lags only once the leader has stopped sending it entries. */
static void on_traffic(struct sim *sim, struct sim_event *event)
{
    unsigned leader = sim_raft_leader(sim, (unsigned)sim_random(sim, sim->host_count));
    if (leader != SIM_HOSTS_MAX && sim_agent_runs(sim, leader)) {
        Drover__Event note = DROVER__EVENT__INIT;
        note.kind = (char *)(uintptr_t)"host.heard";
        note.text = (char *)(uintptr_t)"traffic";
        Drover__EventAdd add = DROVER__EVENT_ADD__INIT;
        add.event = &note;
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_EVENT_ADD;
        command.event_add = &add;
        command.at_unix_ms = SIM_UNIX_MS + sim->now_ms;
        uint8_t data[128];
        CHECK(drover__command__get_packed_size(&command) <= sizeof(data));
        (void)sim_raft_propose(sim, leader, data, drover__command__pack(&command, data), 0, leader,
                               0); /* may be lost */
    }
    if (event->a > 0) {
        sim_at(sim, sim->now_ms + TRAFFIC_MS, on_traffic)->a = event->a - 1;
    }
}

static void begin(struct sim *sim, unsigned index, bool hangs, uint64_t for_ms)
{
    if (sim->hosts[index].stall.since_ms != 0) {
        return;
    }
    sim_trace(sim, "h%u's state disk %s for %" PRIu64, index, hangs ? "hangs" : "is full", for_ms);
    sim->hosts[index].stall.since_ms = sim->now_ms;
    struct sim_event *event = sim_at(sim, sim->now_ms + for_ms, on_end);
    event->a = index;
    event->b = sim->now_ms;
    if (hangs) {
        event = sim_at(sim, sim->now_ms + sim_random(sim, 15000), on_blocked);
        event->a = index;
        event->b = sim->now_ms + for_ms;
    }
}

void sim_stall_fault(struct sim *sim, unsigned host, uint64_t for_ms)
{
    bool hangs = host != SIM_HOSTS_MAX && sim_chance(sim, 30);
    for (unsigned i = 0; i < sim->host_count; i++) {
        if (host == i || host == SIM_HOSTS_MAX) {
            begin(sim, i, hangs, for_ms);
        }
    }
    sim_at(sim, sim->now_ms + 1, on_traffic)->a = 60;
}

/* ---- the invariant ---- */

static bool executes(const struct sim *sim, uint64_t vm_id)
{
    bool found = false;
    for (unsigned i = 0; i < sim->vmm_slots && !found; i++) {
        found = sim->vmms[i].life != 0 && sim->vmms[i].vm_id == vm_id && sim_vmm_executes(sim, &sim->vmms[i]);
    }
    return found;
}

static bool could_run(const struct sim *sim, uint64_t vm_id)
{
    bool found = false;
    for (unsigned i = 0; i < sim->host_count && !found; i++) {
        found = sim->hosts[i].stall.since_ms == 0 &&
                !cluster_state_host_empties(cluster_state_host(sim->truth, i + 1)) && !sim_vmm_lacks(sim, i, vm_id) &&
                !sim_vmm_barred(sim, i, vm_id);
    }
    return found;
}

void sim_stall_watch(struct sim *sim, enum sim_watch watch)
{
    sim->watch = watch;
    for (unsigned i = 0; i < SIM_VMS_MAX; i++) {
        struct sim_vm *vm = &sim->vms[i];
        /* Of two VMs with one disk, either may get it. */
        bool shares_disk = vm->vm_id <= 2 && sim_disk_of(sim, 2) == 1;
        const Drover__VmRecord *record = cluster_state_vm(sim->truth, vm->vm_id);
        vm->ran_ms = record != NULL && !shares_disk && executes(sim, vm->vm_id) ? sim->now_ms : 0;
    }
}

static uint64_t patience_ms(const struct sim *sim)
{
    bool by_bmc = false;
    for (unsigned i = 0; i < sim->host_count; i++) {
        by_bmc = by_bmc || (sim->hosts[i].no_watchdog && sim->hosts[i].stall.since_ms != 0);
    }
    return by_bmc ? SLOW_BMC_MS : DOWN_MS_MAX;
}

void sim_stall_check(struct sim *sim)
{
    for (unsigned i = 0; i < SIM_VMS_MAX && sim->watch != SIM_WATCH_NONE; i++) {
        struct sim_vm *vm = &sim->vms[i];
        if (vm->ran_ms == 0) {
            continue;
        }
        if (executes(sim, vm->vm_id)) {
            vm->ran_ms = sim->now_ms;
        } else if (sim->watch == SIM_WATCH_NEVER_DOWN) {
            sim_fail(sim, "vm%" PRIu64 " stops for a cause that hits every host", vm->vm_id);
        } else if (sim->now_ms - vm->ran_ms > patience_ms(sim) && could_run(sim, vm->vm_id)) {
            sim_fail(sim, "vm%" PRIu64 " is down for %" PRIu64 " ms while a host could run it", vm->vm_id,
                     sim->now_ms - vm->ran_ms);
        }
    }
}
