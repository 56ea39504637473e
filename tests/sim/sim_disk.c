/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a host's disk has of raft's log, in clusters whose voters change. The fixture's servers never forget: a write that was under way
 * at a power cut ends all the same. Here it may be lost, and raft starts anew from what was stored.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "tests/sim/sim.h"

#define STALLED_MS 5u

struct sim_write {
    struct sim_write *next;
    struct raft_io_append *request;
    const struct raft_entry *entries;
    raft_index first;
    unsigned count; /* without those that were cut off since */
    uint64_t at_ms;
};

static struct sim_host *host_of(const struct raft_io *io)
{
    const struct raft *raft = io->data;
    return raft->fsm->data;
}

static struct raft_entry copy_of(const struct raft_entry *entry)
{
    struct raft_entry copy = {.term = entry->term, .type = entry->type, .buf.len = entry->buf.len};
    copy.buf.base = malloc(entry->buf.len + 1);
    CHECK(copy.buf.base != NULL);
    memcpy(copy.buf.base, entry->buf.base, entry->buf.len);
    return copy;
}

static void store(struct sim_disk *disk, const struct raft_entry entries[], size_t count)
{
    disk->entries = reallocarray(disk->entries, disk->count + count + 1, sizeof(*disk->entries));
    CHECK(disk->entries != NULL);
    for (size_t i = 0; i < count; i++) {
        disk->entries[disk->count++] = copy_of(&entries[i]);
    }
}

/* ---- writes ---- */

static void plan(struct sim *sim, unsigned host, uint64_t at_ms);

static void on_time(struct sim *sim, struct sim_event *event)
{
    unsigned host = (unsigned)event->a;
    struct sim_disk *disk = &sim->hosts[host].disk;
    disk->planned = false;
    while (!disk->down && disk->first != NULL && disk->first->at_ms <= sim->now_ms) {
        struct sim_write *write = disk->first;
        if (!sim_agent_runs(sim, host) && sim->hosts[host].agent_alive) {
            write->at_ms = sim->now_ms + STALLED_MS;
            break;
        }
        disk->first = write->next;
        store(disk, write->entries, write->count);
        write->request->cb(write->request, 0);
        free(write);
    }
    if (!disk->down && disk->first != NULL) {
        plan(sim, host, disk->first->at_ms);
    }
}

static void plan(struct sim *sim, unsigned host, uint64_t at_ms)
{
    struct sim_disk *disk = &sim->hosts[host].disk;
    if (!disk->planned) {
        disk->planned = true;
        sim_at(sim, at_ms > sim->now_ms ? at_ms : sim->now_ms + 1, on_time)->a = host;
    }
}

static int disk_append(struct raft_io *io, struct raft_io_append *request, const struct raft_entry entries[],
                       unsigned n, raft_io_append_cb done)
{
    struct sim_host *host = host_of(io);
    int rv = raft_voters_appended(&host->disk.voters, io->data, entries, n);
    struct sim_write *write = calloc(1, sizeof(*write));
    CHECK(rv == 0 && write != NULL);
    request->cb = done;
    *write = (struct sim_write){
        .request = request, .entries = entries, .count = n, .first = raft_last_index(io->data) - n + 1};
    struct sim_write **at = &host->disk.first;
    write->at_ms = io->time(io) + host->disk.delay_ms;
    while (*at != NULL) {
        write->at_ms = (*at)->at_ms > write->at_ms ? (*at)->at_ms : write->at_ms;
        at = &(*at)->next;
    }
    *at = write;
    plan(host->sim, host->index, write->at_ms);
    sim_votes_fault(host->sim, host->index, write->at_ms - host->sim->now_ms);
    return 0;
}

static int disk_truncate(struct raft_io *io, raft_index index)
{
    struct sim_disk *disk = &host_of(io)->disk;
    raft_voters_truncated(&disk->voters, index);
    for (struct sim_write *write = disk->first; write != NULL; write = write->next) {
        raft_index kept = index > write->first ? index - write->first : 0;
        write->count = kept < write->count ? (unsigned)kept : write->count;
    }
    while (disk->count >= index) {
        free(disk->entries[--disk->count].buf.base);
    }
    return 0;
}

/* ---- terms and the start ---- */

static int disk_set_term(struct raft_io *io, raft_term term)
{
    host_of(io)->disk.term = term;
    host_of(io)->disk.vote = 0;
    return 0;
}

static int disk_set_vote(struct raft_io *io, raft_id vote)
{
    host_of(io)->disk.vote = vote;
    return 0;
}

/* libraft frees one batch for all. */
static struct raft_entry *loaded(const struct sim_disk *disk)
{
    size_t size = 0;
    for (size_t i = 0; i < disk->count; i++) {
        size += disk->entries[i].buf.len;
    }
    struct raft_entry *entries = raft_malloc((disk->count + 1) * sizeof(*entries));
    char *batch = raft_malloc(size + 1);
    CHECK(entries != NULL && batch != NULL);
    for (size_t i = 0, at = 0; i < disk->count; i++) {
        entries[i] = disk->entries[i];
        entries[i].batch = batch;
        entries[i].buf.base = memcpy(batch + at, disk->entries[i].buf.base, disk->entries[i].buf.len);
        at += disk->entries[i].buf.len;
    }
    return entries;
}

static int disk_load(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot,
                     raft_index *start_index, struct raft_entry *entries[], size_t *n_entries)
{
    struct sim_host *host = host_of(io);
    struct sim_disk *disk = &host->disk;
    if (disk->count == 0) { /* the cluster's first entry */
        CHECK(disk->load(io, &disk->term, &disk->vote, snapshot, start_index, entries, n_entries) == 0);
        store(disk, *entries, *n_entries);
        raft_free((*entries)[0].batch);
        raft_free(*entries);
    }
    *term = disk->term;
    *vote = disk->vote;
    *snapshot = NULL;
    *start_index = 1;
    *entries = loaded(disk);
    *n_entries = disk->count;
    return host->sim->mutation == SIM_MUTATION_SAME_TERM
               ? 0
               : raft_voters_load(io, host->index + 1, NULL, 1, *entries, *n_entries, term, vote);
}

/* libraft has back what it waits for. */
static void disk_close(struct raft_io *io, raft_io_close_cb done)
{
    struct sim_disk *disk = &host_of(io)->disk;
    while (disk->first != NULL) {
        struct sim_write *write = disk->first;
        disk->first = write->next;
        write->request->cb(write->request, RAFT_CANCELED);
        free(write);
    }
    raft_voters_done(&disk->voters);
    disk->close(io, done);
}

void sim_disk_guard(struct sim_host *host, struct raft *raft)
{
    host->disk.load = raft->io->load;
    host->disk.close = raft->io->close;
    raft->io->load = disk_load;
    raft->io->close = disk_close;
    raft->io->append = disk_append;
    raft->io->truncate = disk_truncate;
    raft->io->set_term = disk_set_term;
    raft->io->set_vote = disk_set_vote;
}

void sim_disk_free(struct sim_disk *disk)
{
    for (size_t i = 0; i < disk->count; i++) {
        free(disk->entries[i].buf.base);
    }
    free(disk->entries);
}

void sim_disk_crash(struct sim *sim, unsigned index)
{
    struct sim_disk *disk = &sim->hosts[index].disk;
    bool lost = false;
    if (!sim_votes_change(sim) || disk->down) {
        return;
    }
    disk->down = true;
    for (const struct sim_write *write = disk->first; write != NULL; write = write->next) {
        lost = lost || sim_chance(sim, 60);
        store(disk, write->entries, lost ? 0 : write->count);
    }
    sim_trace(sim, "h%u has %zu entries on disk%s", index, disk->count, lost ? ", and lost some" : "");
}

void sim_disk_restart(struct sim *sim, unsigned index)
{
    struct sim_host *host = &sim->hosts[index];
    struct raft *raft = raft_fixture_get(&sim->fixture, index);
    if (!host->disk.down) {
        return;
    }
    char address[16];
    (void)snprintf(address, sizeof(address), "%s", raft->address);
    struct raft_io *io = raft->io;
    raft_close(raft, NULL);
    host->disk.down = false;
    host->raft_applied = 0;
    CHECK(raft_init(raft, io, &host->fsm, index + 1, address) == 0);
    sim_raft_configure(sim, index);
    CHECK(raft_start(raft) == 0);
    CHECK(raft_voters_started(&host->disk.voters, raft) == 0);
    if (sim->mutation == SIM_MUTATION_ALL_VOTERS) {
        for (unsigned i = 0; i < raft->configuration.n; i++) {
            raft->configuration.servers[i].role = RAFT_VOTER;
        }
    }
}

bool sim_disk_has(const struct sim *sim, unsigned host, uint64_t index)
{
    const struct sim_disk *disk = &sim->hosts[host].disk;
    for (size_t i = 0; i < sim->log_count; i++) {
        const struct sim_entry *entry = &sim->log[i];
        if (entry->index == index) {
            return disk->count >= index && disk->entries[index - 1].type == RAFT_COMMAND &&
                   disk->entries[index - 1].buf.len >= sizeof(uint32_t) + entry->size &&
                   memcmp((const char *)disk->entries[index - 1].buf.base + sizeof(uint32_t), entry->data,
                          entry->size) == 0;
        }
    }
    return false;
}
