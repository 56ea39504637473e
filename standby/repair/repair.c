/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the offset of a bad sector is found depends on what meets it:
 * - A move or rebuild: the transfer names it, sends the rest, and repeats that version after the repair.
 * - A guest's read, a resync or a verification: DRBD detaches the replica, and the kernel's log has the offset. A
 *   verification repeats that part.
 * - A write beside it in a chunk that a snapshot shares, or a read with a plain I/O error: the request waits. After
 *   10 s the host reads DRBD's metadata and the places of its oldest requests, then its active extents, then the rest.
 *
 * The repair rewrites the whole chunk. If the sector is still unreadable, the chunk is relocated in the pool. An
 * error other than a medium error counts only if it repeats while the drives answer other reads.
 */
#include "standby/repair/repair.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "standby/extents.h"
#include "standby/repair/repair_device.h"
#include "standby/repair/repair_proof.h"
#include "standby/repair/repair_search.h"
#include "standby/repair/repair_watch.h"
#include "standby/replica_move/seed.h"
#include "standby/transfer/channel.h"
#include "standby/wan_link.h"
#include "storage/dead_device.h"
#include "storage/disk/bad_sector.h"

#define SECTOR        ((size_t)LOST_SECTOR_BYTES)
#define VIEW_BYTES    (256u << 10)
#define FINDINGS_MAX  2048u
#define REQUEST_BYTES (1u << 20) /* DRBD's largest */
#define WRITE_TRIES   4u
#define FETCH_S       120
#define HELD_FETCH_S  5 /* a peer gives this replica up after ten seconds */

#define FINDING(name) DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_##name

struct job {
    struct repair_chunk own, theirs;
    struct channel *channel;
    Drover__RepairView *view;
    struct repair_device device;
    bool fetched; /* `theirs` is that of `own` */
    Drover__BlockFinding findings[FINDINGS_MAX], *list[FINDINGS_MAX];
    size_t count;
    struct error err; /* the last failure, after which the other chunks are still tried */
};

static int start(struct job *job, struct channel *channel)
{
    static uint8_t input[VIEW_BYTES];
    job->view = drover__repair_view__unpack(NULL, fread(input, 1, sizeof(input), stdin), input);
    job->channel = channel;
    job->device.volume = VOLUME_NONE;
    if (job->view == NULL) {
        return error_set(&job->err, DROVER_EMALFORMED, "invalid input");
    }
    seed_process_start();
    return repair_device_open(&job->device, job->view, &job->err);
}

static int end(struct job *job)
{
    repair_device_close(&job->device);
    if (job->err.code != 0) {
        (void)fprintf(stderr, "%s\n", job->err.text);
    }
    return job->err.code != 0;
}

/* ---- the source ---------------------------------------------------------------------- */

/* The hold waits for writes that the asking host has completed, and this one has not. */
static int answer(struct job *job, const Drover__BlockAsk *ask)
{
    Drover__BlockAnswer message = DROVER__BLOCK_ANSWER__INIT;
    if ((job->device.live && strcmp(ask->uid, job->view->uid) != 0) || ask->bytes > REPAIR_CHUNK_BYTES_MAX ||
        (ask->offset | ask->bytes) % EXTENTS_BLOCK != 0 || ask->offset > INT64_MAX) {
        return DROVER_EMALFORMED;
    }
    int rv = repair_device_hold(&job->device, false);
    repair_device_release(&job->device);
    repair_chunk_init(&job->own, ask->offset, ask->bytes);
    rv = rv != 0 ? rv : repair_chunk_read(&job->own, &job->device.reader, REPAIR_KNOWN_RETRY);
    for (size_t at = 0; at < ask->bytes; at += SECTOR) { /* the disk may have grown since this replica was in sync */
        job->own.unreadable[at / SECTOR] |= DISK_VOLUME_HEAD + ask->offset + at >= job->device.volume.bytes;
    }
    message.data = (ProtobufCBinaryData){.len = ask->bytes, .data = job->own.data};
    message.unreadable = (ProtobufCBinaryData){.len = ask->bytes / SECTOR, .data = job->own.unreadable};
    return rv != 0 ? rv : channel_send(job->channel, &message);
}

int repair_serve(struct channel *channel)
{
    static struct job job;
    for (int rv = start(&job, channel); rv == 0;) {
        CLEANUP(wan_link_free) Drover__BlockAsk *ask = NULL;
        if (channel_read(channel, &drover__block_ask__descriptor, WAN_LINK_SMALL_BYTES, &ask) != 0) {
            break;
        }
        rv = answer(&job, ask);
        if (rv != 0) {
            (void)error_set(&job.err, rv, "cannot serve the block at %" PRIu64 ": %s", ask->offset, err_text(rv));
        }
    }
    return end(&job);
}

static bool follows_peer(const struct job *job)
{
    return job->view->connected && job->view->source_equal && job->device.live;
}

/* After a failure the job goes on without a source: a late answer would be taken for that of the next chunk. */
static void fetch(struct job *job, uint32_t limit_s)
{
    Drover__BlockAsk ask = DROVER__BLOCK_ASK__INIT;
    CLEANUP(wan_link_free) Drover__BlockAnswer *message = NULL;
    job->fetched = false;
    if (!job->view->connected) {
        return;
    }
    ask.uid = job->view->uid;
    ask.offset = job->own.offset;
    ask.bytes = job->own.bytes;
    repair_chunk_init(&job->theirs, ask.offset, ask.bytes);
    job->channel->silence_ms = limit_s * 1000;
    bool in_sync = !follows_peer(job) || repair_device_peer_in_sync(&job->device);
    int rv = channel_send(job->channel, &ask);
    rv = rv != 0 ? rv : channel_read(job->channel, &drover__block_answer__descriptor, EXTENTS_PIECE_BYTES, &message);
    rv = rv != 0 ? rv : repair_chunk_decode(&job->theirs, message);
    in_sync = in_sync && (!follows_peer(job) || repair_device_peer_in_sync(&job->device));
    job->fetched = rv == 0 && in_sync;
    job->view->connected = job->fetched;
    if (!job->fetched) {
        (void)error_set(&job->err, DROVER_EPEER, "cannot read the other replica: %s",
                        rv != 0 ? err_text(rv) : "it is not connected and in sync");
    }
}

/* ---- one chunk ----------------------------------------------------------------------- */

/* Those beyond the limit are found again by the next job. */
static Drover__BlockFinding *add_finding(struct job *job, Drover__BlockFindingKind kind, uint64_t offset, uint64_t end)
{
    end = end < job->view->size_bytes ? end : job->view->size_bytes;
    if (job->count == FINDINGS_MAX || offset >= end) {
        return NULL;
    }
    Drover__BlockFinding *finding = &job->findings[job->count];
    drover__block_finding__init(finding);
    finding->kind = kind;
    finding->offset = offset;
    finding->bytes = end - offset;
    job->list[job->count++] = finding;
    return finding;
}

static void add_unreadable(struct job *job)
{
    const struct repair_chunk *own = &job->own;
    for (size_t begin = 0, end = 0; begin < own->bytes; begin = end + SECTOR) {
        bool empty = job->fetched;
        for (end = begin; end < own->bytes && own->unreadable[end / SECTOR]; end += SECTOR) {
            empty = empty && !job->theirs.unreadable[end / SECTOR] && file_is_zero(job->theirs.data + end, SECTOR);
        }
        Drover__BlockFinding *finding = add_finding(job, FINDING(UNREADABLE), own->offset + begin, own->offset + end);
        if (finding != NULL) {
            finding->source_empty = empty;
        }
    }
}

static enum repair_outcome fill(struct job *job)
{
    return repair_chunk_fill(&job->own, job->fetched ? &job->theirs : NULL, job->view);
}

/* The guest may have written since the chunk was read. What it wrote to a bad sector is on an in-sync peer too. */
static int rewrite(struct job *job, const struct repair_watch *watch)
{
    struct repair_device *device = &job->device;
    bool proven = !repair_chunk_has_unreadable(&job->own) || repair_proof_holds(device, &job->own);
    int rv = repair_device_hold(device, follows_peer(job));
    if (rv != 0) {
        return rv;
    }
    if (follows_peer(job)) {
        fetch(job, HELD_FETCH_S);
    }
    bool untouched = !repair_watch_saw_write(watch, &job->own);
    bool skips = untouched || (device->drained && job->fetched && !repair_chunk_has_unreadable(&job->theirs));
    if (!proven || !untouched) {
        repair_proof_revoke(job->view, &job->own);
    }
    rv = repair_chunk_read(&job->own, &device->reader, skips ? REPAIR_KNOWN_SKIP : REPAIR_KNOWN_RETRY);
    rv = rv != 0 ? rv : fill(job) == REPAIR_OUTCOME_REWRITE ? repair_device_write(device, &job->own) : -EAGAIN;
    repair_device_release(device);
    return rv;
}

static bool needs_source(const struct repair_chunk *chunk)
{
    bool needs = repair_chunk_has_unreadable(chunk);
    for (size_t i = 0; !needs && i < chunk->bytes / SECTOR; i++) {
        needs = repair_chunk_has_marker(chunk, i);
    }
    return needs;
}

static bool is_to_mark(const struct job *job)
{
    bool marks = false;
    for (size_t i = 0; !marks && i < job->view->n_ranges; i++) {
        marks = repair_chunk_is_to_mark(&job->own, job->view->ranges[i]);
    }
    return marks;
}

/* Most drives replace a bad sector when it is written. For the others, the chunk is relocated. */
static int repair_one(struct job *job, uint64_t offset)
{
    bool was_bad = false, written = false;
    repair_chunk_init(&job->own, offset, job->device.chunk_bytes);
    for (unsigned tries = 0; tries < WRITE_TRIES; tries++) {
        CLEANUP(repair_watch_done) struct repair_watch watch = {0};
        if (job->device.live && is_to_mark(job)) {
            repair_watch_start(&watch, &job->device.volume, &job->own);
        }
        int rv = repair_chunk_read(&job->own, &job->device.reader, REPAIR_KNOWN_RETRY);
        bool bad = repair_chunk_has_unreadable(&job->own);
        if (rv == 0 && was_bad && !bad && job->view->source_equal) {
            (void)add_finding(job, FINDING(REPAIRED), offset, offset + job->own.bytes);
        }
        if (rv != 0 || !needs_source(&job->own)) {
            return rv;
        }
        was_bad = bad;
        fetch(job, FETCH_S);
        enum repair_outcome outcome = fill(job);
        if (outcome == REPAIR_OUTCOME_UNREADABLE && (job->fetched || !job->view->source_equal)) {
            add_unreadable(job);
        }
        if (outcome != REPAIR_OUTCOME_REWRITE) {
            return 0;
        }
        rv = written && bad ? repair_device_relocate(&job->device, &job->err) : 0;
        rv = rv != 0 ? rv : rewrite(job, &watch);
        written = rv == 0 || bad_sector_is_error(rv);
        if (!written && rv != -EAGAIN) {
            return rv;
        }
    }
    return -EIO;
}

/* Afterwards `job->own` is what the volume has. */
static bool visit(struct job *job, uint64_t offset)
{
    int rv = repair_one(job, offset);
    if (rv != 0) {
        (void)error_set(&job->err, rv, "cannot repair the block at %" PRIu64 ": %s", offset, err_text(rv));
    }
    return rv == 0;
}

/* ---- the volume ---------------------------------------------------------------------- */

static void check_range(struct job *job, const Drover__RepairRange *range)
{
    uint64_t size = job->device.chunk_bytes, end = range->offset + range->bytes;
    bool marked = false, readable = true;
    for (uint64_t chunk = range->offset / size * size; chunk < end; chunk += size) {
        readable &= visit(job, chunk) && !repair_chunk_has_unreadable(&job->own);
        for (uint64_t at = chunk > range->offset ? chunk : range->offset; at < end && at < chunk + size; at += SECTOR) {
            marked |= repair_chunk_has_marker(&job->own, (at - chunk) / SECTOR);
        }
    }
    bool asked = range->action == DROVER__REPAIR_ACTION__REPAIR_ACTION_FETCH && job->view->connected;
    if (readable) {
        (void)add_finding(job,
                          !marked ? FINDING(CLEAR)
                          : asked ? FINDING(NO_SOURCE)
                                  : FINDING(MARKED),
                          range->offset, end);
    }
}

static int compare_offsets(const void *one, const void *other)
{
    return (*(const uint64_t *)one > *(const uint64_t *)other) - (*(const uint64_t *)one < *(const uint64_t *)other);
}

static void check_suspects(struct job *job, uint64_t *offsets, size_t count)
{
    uint64_t size = job->device.chunk_bytes, chunk = 0;
    if (count > 0) {
        qsort(offsets, count, sizeof(*offsets), compare_offsets);
    }
    for (size_t i = 0; i < count; i++) {
        chunk = chunk > offsets[i] ? chunk : offsets[i] / size * size;
        for (; chunk < offsets[i] + REQUEST_BYTES && DISK_VOLUME_HEAD + chunk < job->device.volume.bytes;
             chunk += size) {
            (void)visit(job, chunk);
        }
    }
}

static bool check_found(void *owner, uint64_t offset)
{
    struct job *job = owner;
    size_t before = job->count;
    check_suspects(job, &offset, 1);
    return job->count > before;
}

static void search(struct job *job)
{
    uint64_t offsets[REPAIR_SEARCH_MAX];
    bool in_head = false;
    size_t before = job->count;
    int rv = job->view->scans ? repair_device_rewrite_head(&job->device, &in_head) : 0;
    if (rv != 0) {
        (void)error_set(&job->err, rv, "cannot repair DRBD's metadata: %s", err_text(rv));
    }
    check_suspects(job, offsets, job->view->scans ? drbd_debug_waiting(job->view->uid, offsets) : 0);
    size_t count = repair_search_log(DISK_MINOR_FIRST + job->view->slot, offsets);
    check_suspects(job, offsets, count);
    if ((job->view->scans || count == 0) && job->count == before && (!in_head || rv != 0) &&
        !repair_search_active(&job->device, check_found, job) && job->view->scans) {
        (void)repair_search_used(&job->device, check_found, job, &job->err);
    }
}

static bool note_failure(void *owner, uint64_t offset)
{
    *(uint64_t *)owner = offset;
    return true;
}

static void read_all(struct job *job)
{
    uint64_t offset = 0;
    seed_process_yield(true);
    bool failed = repair_search_used(&job->device, note_failure, &offset, &job->err);
    seed_process_yield(false);
    if (failed && !check_found(job, offset)) {
        (void)error_set(&job->err, -EIO, "a read has failed near offset %" PRIu64, offset);
    }
}

static void print_report(struct job *job)
{
    static uint8_t packed[FINDINGS_MAX * sizeof(Drover__BlockFinding) + 2 * POOL_DEVICES_SIZE];
    char device[POOL_DEVICES_SIZE];
    Drover__DiskBlocksReport report = DROVER__DISK_BLOCKS_REPORT__INIT;
    dead_device_suspect(job->device.volume.pool, device, sizeof(device));
    report.device = device;
    report.findings = job->list;
    report.n_findings = job->count;
    (void)fwrite(packed, 1, drover__disk_blocks_report__pack(&report, packed), stdout); /* else they are found again */
}

int repair_run(struct channel *channel)
{
    static struct job job;
    if (start(&job, channel) != 0 || job.view == NULL) {
        return end(&job);
    }
    bool suspect = job.view->n_suspects > 0 || job.view->searches || job.view->scans;
    if (suspect && !job.device.reader.is_alive(job.device.reader.owner)) {
        (void)error_set(&job.err, -EIO, "a whole storage device fails, and not just sectors");
        return end(&job);
    }
    for (size_t i = 0; i < job.view->n_ranges; i++) {
        check_range(&job, job.view->ranges[i]);
    }
    check_suspects(&job, job.view->suspects, job.view->n_suspects);
    if (job.view->searches || job.view->scans) {
        search(&job);
    }
    if (job.view->reads_all) {
        read_all(&job);
    }
    repair_proof_add(&job.device, job.findings, job.count);
    print_report(&job);
    return end(&job);
}
