/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bad sectors in sim_disks. The commands and repair_plan.h are the product's own code. A repair job is modelled as one
 * step, and a failed read stalls DRBD's resync or verification without detaching the replica.
 *
 * Invariants:
 *  - the only good version of a block is not removed or overwritten without an operator's decision, unless the block
 *    became unreadable, unnoticed, after the replacement of that replica had begun;
 *  - a repair that no operator has chosen restores the version that was lost, so a guest never reads another as good;
 *  - each marker in an in-sync replica or in a snapshot is recorded;
 *  - in the end no block is recorded as lost, though the operator acts only where no automatic repair is possible.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "consensus/placement/replicas/kept_replica.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/decide/storage/repair_plan.h"
#include "tests/sim/disks/sim_disks.h"

#define BLOCK_BYTES   UINT64_C(4096)
#define SHOTS_MAX     (LIMIT_DISK_SNAPSHOTS + 1u)
#define FINDING(name) DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_##name
#define ACTION(name)  DROVER__REPAIR_ACTION__REPAIR_ACTION_##name

struct suspects {
    bool any, at[MODEL_BLOCKS], urgent[MODEL_BLOCKS];
};

/* One host's volume of a snapshot. */
struct stored {
    uint64_t snapshot_id;
    uint64_t value[MODEL_BLOCKS];
    bool bad[MODEL_BLOCKS];
    struct suspects suspects;
};

/* One host's part of a disk. */
struct holder {
    struct suspects suspects;
    struct stored shots[SHOTS_MAX];
    uint64_t readable[MODEL_BLOCKS]; /* at the last step; 0: it was not */
    unsigned bad_at[MODEL_BLOCKS];   /* step */
    bool guarded[MODEL_BLOCKS];      /* if it is the only good version, it must stay */
    bool released;                   /* by the operator, or never completed; until it is in sync again */
    bool discarded;                  /* the log lets its host remove it */
    bool chosen;                     /* as the source of lost blocks */
    unsigned replaced_at;            /* step at which it was last in the pair, with no move under way */
};

struct sim_sectors {
    struct holder holders[SIM_DISKS][MODEL_HOSTS];
    bool still[SIM_DISKS][MODEL_BLOCKS]; /* the guest does not write it for long */
    unsigned read_one_in;
};

/* A disk or snapshot on one host. `value` is NULL if the host does not have it. */
struct volume {
    uint64_t *value, *stable;
    bool *bad;
    struct suspects *suspects;
};

static struct volume volume_of(struct sim *sim, unsigned d, unsigned index, uint64_t snapshot_id)
{
    struct holder *holder = &sim->sectors->holders[d][index];
    struct model_side *side = &sim->disks[d].model.sides[index];
    if (snapshot_id == 0 && side->made && !side->dataless) {
        return (struct volume){side->value, side->stable, side->bad, &holder->suspects};
    }
    for (unsigned i = 0; snapshot_id != 0 && i < SHOTS_MAX; i++) {
        struct stored *shot = &holder->shots[i];
        if (shot->snapshot_id == snapshot_id) {
            return (struct volume){shot->value, shot->value, shot->bad, &shot->suspects};
        }
    }
    return (struct volume){0};
}

/* Position 0 is the disk itself. Its snapshots follow, the newest first. */
static uint64_t volume_id(const Drover__DiskRecord *record, size_t position)
{
    return position == 0 ? 0 : record->snapshots[record->n_snapshots - position]->snapshot_id;
}

static bool has_data(const struct volume *volume, unsigned block)
{
    return volume->value != NULL && !volume->bad[block] && !model_is_marker(volume->value[block]);
}

static const Drover__LostRange *range_of(const Drover__DiskRecord *record, uint64_t snapshot_id, unsigned block)
{
    return lost_blocks_find(lost_blocks_of(record, snapshot_id), block * BLOCK_BYTES, BLOCK_BYTES);
}

static struct repair_volume view_of(const struct sim *sim, unsigned d, unsigned index, uint64_t snapshot_id)
{
    const struct cluster_state *view = sim->hosts[index].view;
    return (struct repair_volume){cluster_state_view(view), record_of(view, &sim->disks[d]), snapshot_id, id_of(index)};
}

/* ---- repair jobs --------------------------------------------------------------------- */

struct job {
    struct sim *sim;
    unsigned d, index;
    struct repair_volume view;
    struct repair_plan plan;
    struct volume own, source;
    bool connected; /* to the source */
};

static void connect_source(struct job *job, const struct disk_seen *seen)
{
    struct sim *sim = job->sim;
    const struct lost_source *source = &job->plan.source;
    if (source->host_id == 0) {
        return;
    }
    unsigned peer = (unsigned)source->host_id - 1;
    const struct repair_volume there = view_of(sim, job->d, peer, source->snapshot_id);
    bool linked = model_peer(&sim->disks[job->d].model, (int)job->index) == (int)peer && seen->other == DISK_DATA_WHOLE;
    job->connected = online(&sim->hosts[peer]) && !device_is_dead(sim, peer) && there.disk != NULL &&
                     repair_plan_serves(&there) && (!source->equal || source->snapshot_id != 0 || linked);
    job->connected &= source->snapshot_id != 0 || sim->disks[job->d].model.sides[peer].made;
    job->source = job->connected ? volume_of(sim, job->d, peer, source->snapshot_id) : (struct volume){0};
}

static void rewrite(const struct job *job, unsigned block, uint64_t value)
{
    sim_trace(job->sim, "host %u, disk %u, snapshot %" PRIu64 ": block %u was %" PRIx64 ", and becomes %" PRIx64,
              job->index, job->d + 1, job->view.snapshot_id, block, job->own.value[block], value);
    job->own.value[block] = job->own.stable[block] = value;
    job->own.bad[block] = false;
}

static Drover__BlockFindingKind treat_unreadable(const struct job *job, unsigned block, Drover__BlockFinding *finding)
{
    bool equal = job->source.value != NULL && job->plan.source.equal;
    if (equal && has_data(&job->source, block)) {
        rewrite(job, block, job->source.value[block]);
        job->sim->counts->sectors_repaired++;
        return FINDING(REPAIRED);
    }
    if (!equal && !(job->own.suspects->urgent[block] && repair_plan_is_alone(&job->view))) {
        return FINDING(UNSPECIFIED);
    }
    enum mutation mutation = job->sim->mutation;
    uint64_t proof_id = job->plan.proof != NULL ? job->plan.proof->snapshot_id : 0;
    const struct volume proof = volume_of(job->sim, job->d, job->index, proof_id);
    bool shared = proof.value != NULL && proof.value[block] == job->own.value[block];
    finding->same_snapshot_id = shared || mutation == MUTATION_ANY_PROOF ? proof_id : 0;
    finding->source_empty =
        job->source.value != NULL && (job->source.value[block] == 0 || mutation == MUTATION_RESYNC_GOES_ON);
    if (mutation == MUTATION_MARK_EARLY) {
        rewrite(job, block, job->own.value[block] | MODEL_MARKER);
    }
    return FINDING(UNREADABLE);
}

/* Data that the operator has accepted counts as the lost version, and still differs from any other data. */
static uint64_t substitute(uint64_t marker, uint64_t data)
{
    return model_version(marker) | (model_version(data) + 1) << MODEL_VERSION_BITS;
}

static void fetch(const struct job *job, unsigned block)
{
    struct sim *sim = job->sim;
    const struct lost_source *source = &job->plan.source;
    uint64_t marker = job->own.value[block], data = job->source.value[block];
    bool chosen =
        !source->equal && source->snapshot_id == 0 && sim->sectors->holders[job->d][source->host_id - 1].chosen;
    /* In-sync replicas differ by the writes that were never acknowledged. */
    bool unacknowledged = source->snapshot_id == 0 && model_version(data) >= sim->disks[job->d].acknowledged[block];
    if (model_version(data) != model_version(marker) && chosen) {
        data = substitute(marker, data);
    } else if (model_version(data) != model_version(marker) && !unacknowledged) {
        sim_fail(sim, "host %u repairs block %u with version %" PRIu64 ", and version %" PRIu64 " was lost", job->index,
                 block, model_version(data), model_version(marker));
    }
    sim->counts->blocks_proven += !source->equal && !chosen;
    rewrite(job, block, data);
}

static Drover__BlockFindingKind treat_range(const struct job *job, const Drover__LostRange *range, unsigned block)
{
    Drover__RepairAction action = repair_plan_action(&job->view, &job->plan, range);
    if (has_data(&job->own, block)) {
        return lost_blocks_is_clear(range, job->view.host_id) ? FINDING(UNSPECIFIED) : FINDING(CLEAR);
    }
    if (action == ACTION(ZERO)) {
        rewrite(job, block, substitute(job->own.value[block], 0));
        return FINDING(CLEAR);
    }
    if (action != ACTION(FETCH) || !job->connected) {
        return lost_blocks_is_marked(range, job->view.host_id) ? FINDING(UNSPECIFIED) : FINDING(MARKED);
    }
    if (!has_data(&job->source, block)) {
        return FINDING(NO_SOURCE);
    }
    fetch(job, block);
    return FINDING(CLEAR);
}

static Drover__BlockFindingKind treat(const struct job *job, unsigned block, Drover__BlockFinding *finding)
{
    const struct repair_volume *view = &job->view;
    bool in_sync = lost_blocks_host_has(view->disk, view->snapshot_id, view->host_id);
    const Drover__LostRange *range = in_sync ? range_of(view->disk, view->snapshot_id, block) : NULL;
    if (job->own.bad[block] && range != NULL && range->unmarked_host_id == view->host_id) {
        if (!job->plan.may_mark) {
            return FINDING(UNSPECIFIED);
        }
        rewrite(job, block, job->own.value[block] | MODEL_MARKER);
        job->sim->counts->blocks_lost++;
    } else if (job->own.bad[block]) {
        job->sim->disks[job->d].model.sides[job->index].failed[block] |= range != NULL;
        return job->own.suspects->at[block] ? treat_unreadable(job, block, finding) : FINDING(UNSPECIFIED);
    }
    return range != NULL ? treat_range(job, range, block) : FINDING(UNSPECIFIED);
}

static void run_job(struct job *job)
{
    struct host *host = &job->sim->hosts[job->index];
    Drover__BlockFinding findings[MODEL_BLOCKS], *list[MODEL_BLOCKS];
    Drover__DiskBlocksReport report = DROVER__DISK_BLOCKS_REPORT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    bool all_readable = job->plan.reads_all;
    for (unsigned block = 0; block < MODEL_BLOCKS; block++) {
        Drover__BlockFinding *finding = &findings[block];
        drover__block_finding__init(finding);
        finding->offset = block * BLOCK_BYTES;
        finding->bytes = BLOCK_BYTES;
        if (job->plan.reads_all && job->own.bad[block] && job->sim->mutation != MUTATION_READ_SKIPPED) {
            job->own.suspects->at[block] = job->own.suspects->urgent[block] = true;
            job->sim->disks[job->d].model.sides[job->index].failed[block] = true;
            all_readable = false;
        }
        finding->kind = treat(job, block, finding);
        if (finding->kind != FINDING(UNSPECIFIED)) {
            list[report.n_findings++] = finding;
            sim_trace(job->sim, "host %u, disk %u, snapshot %" PRIu64 ": finding %d in block %u", job->index,
                      job->d + 1, job->view.snapshot_id, (int)finding->kind, block);
        }
    }
    *job->own.suspects = (struct suspects){0};
    report.disk_id = job->view.disk->disk_id;
    report.host_id = job->view.host_id;
    report.incarnation = host->run;
    report.snapshot_id = job->view.snapshot_id;
    report.seen_index = host->applied;
    report.source_host_id = job->plan.source.host_id;
    report.source_snapshot_id = job->plan.source.snapshot_id;
    report.findings = list;
    command.what_case = DROVER__COMMAND__WHAT_DISK_BLOCKS_REPORT;
    command.disk_blocks_report = &report;
    if (report.n_findings > 0 || all_readable) {
        sim_propose(job->sim, (int)job->index, &command);
    }
}

static void run_jobs(struct sim *sim, unsigned d, unsigned index, const Drover__DiskRecord *record)
{
    struct disk_seen seen;
    model_seen(&sim->disks[d].model, (int)index, &seen);
    seen.busy = sim->disks[d].replicas[index].ordered;
    seen.connects = seen.busy && sim->disks[d].replicas[index].order.kind == DISK_ORDER_CONNECT;
    for (size_t i = 0; i <= record->n_snapshots && sim->word_count < WORDS_MAX / 4; i++) {
        struct job job = {.sim = sim, .d = d, .index = index, .view = view_of(sim, d, index, volume_id(record, i))};
        job.own = volume_of(sim, d, index, job.view.snapshot_id);
        if (job.own.value == NULL) {
            continue;
        }
        job.plan = repair_plan_make(&job.view, &seen, job.own.suspects->any);
        if (job.plan.due) {
            connect_source(&job, &seen);
            run_job(&job);
        }
    }
}

/* The host does not know which of its volumes share the sector. */
static void suspect(struct sim *sim, unsigned d, unsigned index, const Drover__DiskRecord *record, unsigned block)
{
    for (size_t i = 0; i <= record->n_snapshots; i++) {
        const struct repair_volume view = view_of(sim, d, index, volume_id(record, i));
        struct suspects *suspects = volume_of(sim, d, index, view.snapshot_id).suspects;
        if (suspects != NULL) {
            suspects->any = suspects->at[block] = true;
            suspects->urgent[block] |= repair_plan_is_alone(&view);
        }
    }
}

static void guest_reads(struct sim *sim, struct disk *disk, unsigned index)
{
    struct model_side *side = &disk->model.sides[index];
    unsigned block = (unsigned)model_random(&sim->random, MODEL_BLOCKS);
    uint64_t value = side->value[block];
    if (!disk_copy_usable(record_of(sim->truth, disk), id_of(index)) || !model_read(side, block) ||
        (model_is_marker(value) && sim->mutation != MUTATION_MARKER_READS)) {
        return;
    }
    if (model_is_marker(value) || model_version(value) < disk->acknowledged[block]) {
        sim_fail(sim, "the guest reads %" PRIx64 " in block %u, and has written %" PRIx64, value, block,
                 disk->acknowledged[block]);
    }
}

static void step_host(struct sim *sim, unsigned d, unsigned index)
{
    const struct host *host = &sim->hosts[index];
    const Drover__DiskRecord *record = record_of(host->view, &sim->disks[d]);
    struct model_side *side = &sim->disks[d].model.sides[index];
    if (record == NULL || !online(host) || side->dead || !settled(sim, host)) {
        return;
    }
    if (host->vmm.state == GUEST_RUNS && chance(sim, sim->sectors->read_one_in)) {
        guest_reads(sim, &sim->disks[d], index);
    }
    for (unsigned block = 0; block < MODEL_BLOCKS; block++) {
        if (side->failed[block]) {
            side->failed[block] = false;
            suspect(sim, d, index, record, block);
        }
    }
    if (chance(sim, 15)) {
        run_jobs(sim, d, index, record);
    }
}

/* ---- faults, and the operator -------------------------------------------------------- */

/* A sector fails, often just when another host does. A write remaps it, so it is good while one is under way. */
static void spoil(struct sim *sim, unsigned d)
{
    const Drover__DiskRecord *record = record_of(sim->truth, &sim->disks[d]);
    unsigned index = (unsigned)model_random(&sim->random, MODEL_HOSTS);
    unsigned block = (unsigned)model_random(&sim->random, MODEL_BLOCKS);
    const struct volume live = volume_of(sim, d, index, 0);
    const Drover__DiskCopy *other = disk_copy_other(record, id_of(index));
    bool written = other != NULL && !model_acknowledged(&sim->disks[d].model, (int)other->host_id - 1, block);
    if (written || !disk_copy_usable(record, id_of(index)) || !has_data(&live, block) || live.value[block] == 0 ||
        range_of(record, 0, block) != NULL) {
        return;
    }
    for (size_t i = 0; i <= record->n_snapshots; i++) {
        const struct volume volume = volume_of(sim, d, index, volume_id(record, i));
        if (volume.value != NULL && volume.value[block] == live.value[block]) {
            volume.bad[block] = true;
        }
    }
    sim->sectors->holders[d][index].bad_at[block] = sim->step;
    sim_trace(sim, "host %u, disk %u: block %u becomes unreadable", index, d + 1, block);
    if (other != NULL && chance(sim, 2)) {
        sim_cut_power(sim, (unsigned)other->host_id - 1);
        sim->hosts[other->host_id - 1].back_at += chance(sim, 2) ? 400 : 0;
    }
}

/* The leader's fallback for a rebuild, which few runs are long enough for. */
static void resync_elsewhere(struct sim *sim, const Drover__DiskRecord *record)
{
    Drover__DiskPlace place = DROVER__DISK_PLACE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    place.disk_id = record->disk_id;
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        place.add_host_id = disk_copy(record, id_of(i)) == NULL ? id_of(i) : place.add_host_id;
        place.drop_host_id = !sim->hosts[i].powered ? id_of(i) : place.drop_host_id;
    }
    command.what_case = DROVER__COMMAND__WHAT_DISK_PLACE;
    command.disk_place = &place;
    if (place.add_host_id != 0 && place.drop_host_id != 0 && replica_move_of_disk(record) == NULL) {
        (void)sim_commit(sim, &command);
    }
}

static bool lacks_source(const struct disk_model *model, const Drover__DiskRecord *record)
{
    for (size_t i = 0; i <= record->n_snapshots; i++) {
        const Drover__LostBlocks *lost = lost_blocks_of(record, volume_id(record, i));
        for (size_t k = 0; lost != NULL && k < lost->n_ranges; k++) {
            const Drover__LostRange *range = lost->ranges[k];
            bool served =
                disk_copy(record, range->source_host_id) != NULL && model->sides[range->source_host_id - 1].made;
            if (!served && range->source_snapshot_id == 0 && !range->zeros && range->n_clear_host_ids == 0 &&
                range->n_marked_host_ids > 0) {
                return true;
            }
        }
    }
    return false;
}

/* Kept replicas occupy all hosts that could take a new one. */
static bool lacks_target(const struct sim *sim)
{
    unsigned hosts = 0;
    for (unsigned i = 0; i < sim->disk_count * MODEL_HOSTS; i++) {
        const Drover__DiskCopy *copy =
            disk_copy(record_of(sim->truth, &sim->disks[i / MODEL_HOSTS]), id_of(i % MODEL_HOSTS));
        hosts |= copy != NULL && copy->kept && copy->state == COPY_STATE(REMOVING) ? 1u << i % MODEL_HOSTS : 0;
    }
    return __builtin_popcount(hosts) == (int)MODEL_HOSTS - 1;
}

static void release(struct sim *sim, uint64_t disk_id, uint64_t host_id)
{
    Drover__DiskRelease order = DROVER__DISK_RELEASE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = disk_id;
    order.host_id = host_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_RELEASE;
    command.disk_release = &order;
    sim_trace(sim, "disk %" PRIu64 ": the replica on host %" PRIu64 " is released", disk_id, host_id - 1);
    CHECK(sim_commit(sim, &command) == 0);
}

static void decide(struct sim *sim, unsigned d, const Drover__DiskRecord *record)
{
    struct holder *holders = sim->sectors->holders[d];
    const Drover__DiskCopy *kept = lost_blocks_kept_replica(record);
    Drover__DiskBlocksRecover order = DROVER__DISK_BLOCKS_RECOVER__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    bool lacks = lacks_source(&sim->disks[d].model, record);
    if (kept != NULL && (lacks || holders[kept->host_id - 1].chosen ? chance(sim, 3) : lacks_target(sim))) {
        holders[kept->host_id - 1].released = true;
        release(sim, record->disk_id, kept->host_id);
    } else if (lacks) {
        order.disk_id = record->disk_id;
        order.zeros = kept == NULL || chance(sim, 2);
        order.host_id = order.zeros ? 0 : kept->host_id;
        for (unsigned i = 0; i < MODEL_HOSTS; i++) {
            holders[i].chosen |= order.host_id == id_of(i);
            holders[i].released |= order.host_id != id_of(i);
        }
        command.what_case = DROVER__COMMAND__WHAT_DISK_BLOCKS_RECOVER;
        command.disk_blocks_recover = &order;
        sim_trace(sim, "disk %u: lost blocks get the data of host %d", d + 1, (int)order.host_id - 1);
        CHECK(sim_commit(sim, &command) == 0);
        sim->counts->blocks_chosen++;
    }
}

static void forget_kept(struct sim *sim, const Drover__DiskRecord *record)
{
    const Drover__DiskCopy *kept = lost_blocks_kept_replica(record);
    enum mutation breaks = kept == NULL                        ? MUTATION_COUNT
                           : kept->state == COPY_STATE(BEHIND) ? MUTATION_KEPT_RESYNCS
                           : lost_blocks_any(record)           ? MUTATION_KEPT_REMOVED
                                                               : MUTATION_FALLBACK_DROPS;
    if (kept != NULL && sim->mutation == breaks) {
        release(sim, record->disk_id, kept->host_id);
    }
}

/* ---- invariants ---------------------------------------------------------------------- */

static void check_recorded(struct sim *sim, unsigned d, unsigned index, const Drover__DiskRecord *record)
{
    size_t last = sim->step % 16 == 0 ? record->n_snapshots : 0;
    for (size_t i = 0; i <= last; i++) {
        uint64_t id = volume_id(record, i);
        const struct volume volume = volume_of(sim, d, index, id);
        for (unsigned block = 0; volume.value != NULL && block < MODEL_BLOCKS; block++) {
            if (model_is_marker(volume.value[block]) && lost_blocks_host_has(record, id, id_of(index)) &&
                range_of(record, id, block) == NULL) {
                sim_fail(sim, "host %u has an unrecorded marker in block %u of disk %u, snapshot %" PRIu64, index,
                         block, d + 1, id);
            }
        }
    }
}

static bool survives(struct sim *sim, unsigned d, unsigned block)
{
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        const struct volume volume = volume_of(sim, d, i, 0);
        if (has_data(&volume, block) && model_version(volume.value[block]) >= sim->disks[d].acknowledged[block]) {
            return true;
        }
    }
    return false;
}

static void check_discarded(struct sim *sim, unsigned d, unsigned index)
{
    struct holder *holder = &sim->sectors->holders[d][index];
    const struct model_side *side = &sim->disks[d].model.sides[index];
    for (unsigned block = 0; block < MODEL_BLOCKS; block++) {
        uint64_t before = holder->readable[block];
        bool gone = !side->made || model_is_marker(side->value[block]);
        if (gone && before != 0 && before >= sim->disks[d].acknowledged[block] && holder->guarded[block] &&
            !holder->released && !side->dataless && !survives(sim, d, block)) {
            sim_fail(sim, "host %u has %s the only good version of block %u of disk %u", index,
                     side->made ? "overwritten" : "removed", block, d + 1);
        }
        holder->readable[block] =
            gone || side->bad[block] || side->dead || side->dataless ? 0 : model_version(side->value[block]);
    }
}

static bool is_bad_since(const struct sim *sim, unsigned d, unsigned block, unsigned step)
{
    bool bad = false;
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        bad |= sim->disks[d].model.sides[i].bad[block] && sim->sectors->holders[d][i].bad_at[block] < step &&
               disk_copy_usable(record_of(sim->truth, &sim->disks[d]), id_of(i));
    }
    return bad;
}

/* The old replica of a completed move, whose source is offline. */
static bool is_fallback(const struct sim *sim, const Drover__DiskRecord *record, unsigned index)
{
    return replica_move_retains(record, id_of(index)) && replica_move_of_disk(record) == NULL &&
           !kept_replica_host_serves(record, cluster_state_host(sim->truth, record->move->source_host_id));
}

static void follow_replica(struct sim *sim, unsigned d, unsigned index, const Drover__DiskRecord *record)
{
    struct holder *holder = &sim->sectors->holders[d][index];
    const Drover__DiskCopy *copy = disk_copy(record, id_of(index));
    bool paired = copy != NULL && copy->state != COPY_STATE(REMOVING);
    bool discarded = copy == NULL || (!paired && !copy->kept && !copy->reserved);
    for (unsigned block = 0; !(discarded && holder->discarded) && block < MODEL_BLOCKS; block++) {
        holder->guarded[block] =
            !discarded || range_of(record, 0, block) != NULL || is_bad_since(sim, d, block, holder->replaced_at);
    }
    holder->discarded = discarded;
    holder->replaced_at =
        paired && (record->leaving_host_id == 0 || record->verify_index != 0) && replica_move_of_disk(record) == NULL
            ? sim->step
            : holder->replaced_at;
    holder->replaced_at = is_fallback(sim, record, index) ? sim->step : holder->replaced_at;
    holder->released |= replica_move_fills(record, id_of(index));
    holder->released &= !disk_copy_usable(record, id_of(index)) || lost_blocks_any(record);
    holder->chosen &= !disk_copy_usable(record, id_of(index));
}

/* ---- hooks --------------------------------------------------------------------------- */

void sim_sectors_init(struct sim *sim)
{
    if (sim->spoils) {
        sim->sectors = calloc(1, sizeof(*sim->sectors));
        CHECK(sim->sectors != NULL);
        sim->sectors->read_one_in = chance(sim, 2) ? 20 : 500;
    }
}

void sim_sectors_done(struct sim *sim)
{
    free(sim->sectors);
}

void sim_sectors_follow(struct sim *sim)
{
    for (unsigned i = 0; sim->sectors != NULL && i < sim->disk_count * MODEL_HOSTS; i++) {
        const Drover__DiskRecord *record = record_of(sim->truth, &sim->disks[i / MODEL_HOSTS]);
        if (record != NULL) {
            follow_replica(sim, i / MODEL_HOSTS, i % MODEL_HOSTS, record);
        }
    }
}

static void store(struct sim *sim, unsigned d, unsigned index, uint64_t snapshot_id, const struct volume *from)
{
    const Drover__DiskRecord *record = record_of(sim->truth, &sim->disks[d]);
    struct stored *shot = sim->sectors->holders[d][index].shots;
    bool known = volume_of(sim, d, index, snapshot_id).value != NULL;
    while (known ? shot->snapshot_id != snapshot_id : snapshot_find(record, shot->snapshot_id) != NULL) {
        shot++;
    }
    *shot = (struct stored){.snapshot_id = snapshot_id};
    memcpy(shot->value, from->value, sizeof(shot->value));
    memcpy(shot->bad, from->bad, sizeof(shot->bad));
}

void sim_sectors_take(struct sim *sim, unsigned d, unsigned index, uint64_t snapshot_id)
{
    struct model_side *side = &sim->disks[d].model.sides[index];
    if (sim->sectors != NULL) {
        store(sim, d, index, snapshot_id, &(struct volume){.value = side->value, .bad = side->bad});
    }
}

bool sim_sectors_send(struct sim *sim, unsigned d, const Drover__ReplicaMoveRecord *move, uint64_t snapshot_id)
{
    unsigned source = (unsigned)move->source_host_id - 1, target = (unsigned)move->to_host_id - 1;
    const struct volume from = sim->sectors != NULL ? volume_of(sim, d, source, snapshot_id) : (struct volume){0};
    const uint64_t *base = sim->disks[d].replicas[target].versions.base;
    bool readable = true;
    for (unsigned block = 0; from.value != NULL && block < MODEL_BLOCKS; block++) {
        if (from.bad[block] && (snapshot_id != 0 || from.value[block] != base[block])) {
            sim->disks[d].model.sides[source].failed[block] = true;
            readable = false;
        }
    }
    if (readable && from.value != NULL && snapshot_id != 0) {
        store(sim, d, target, snapshot_id, &from);
    }
    return readable;
}

void sim_sectors_step(struct sim *sim, bool calm)
{
    for (unsigned d = 0; sim->sectors != NULL && sim->filled && d < sim->disk_count; d++) {
        struct disk *disk = &sim->disks[d];
        for (unsigned i = 0; i < MODEL_HOSTS; i++) {
            check_discarded(sim, d, i);
            step_host(sim, d, i);
            check_recorded(sim, d, i, record_of(sim->truth, disk));
        }
        for (unsigned block = 0; block < MODEL_BLOCKS; block++) {
            bool *still = &sim->sectors->still[d][block];
            *still ^= chance(sim, *still ? 1500 : 300);
            disk->cold[block] |= *still;
        }
        if (!calm && chance(sim, 250 * sim->disk_count)) {
            spoil(sim, d);
        }
        if (!calm && sim->disk_count == 1 && chance(sim, 100)) {
            resync_elsewhere(sim, record_of(sim->truth, disk));
        }
        if (chance(sim, calm ? 60 : 600)) {
            decide(sim, d, record_of(sim->truth, disk));
        }
        forget_kept(sim, record_of(sim->truth, disk));
    }
}
