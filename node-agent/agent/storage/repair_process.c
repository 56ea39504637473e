/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/repair_process.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/log.h"
#include "base/process.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/storage/disk_engine.h"
#include "proto/standby_protocol.h"
#include "proto/standby_secrets.h"

#define PATH_SIZE   (LIMIT_PATH_SIZE + 64)
#define VOLUME_SIZE (SNAPSHOT_VOLUME_SIZE + 8)

struct repair_volume repair_process_volume(const struct repair_process *process)
{
    const Drover__ClusterState *record = cluster_state_view(process->context->state);
    return (struct repair_volume){record, disk_find(record, process->disk_id), process->snapshot_id,
                                  process->context->self.host_id};
}

static void on_data(void *owner, const void *data, size_t size)
{
    struct repair_process *process = owner;
    if (size > 0 && buffer_append(&process->output, data, size) != 0) {
        child_run_stop(process->run);
    }
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct repair_process *process = owner;
    bool failed = end->error != 0 || end->status != 0, killed = end->error != 0 || end->status > 1;
    Drover__DiskBlocksReport *report =
        killed ? NULL : drover__disk_blocks_report__unpack(NULL, process->output.size, process->output.data);
    if (failed) {
        char line[ERROR_TEXT_SIZE];
        child_run_explain(end, STANDBY_PROGRAM, line);
        log_notice(process->context->log, "disk=%" PRIu64 " snapshot=%" PRIu64 " repair: %s", process->disk_id,
                   process->snapshot_id, line);
    }
    if (killed) {
        disk_engine_resume_disks(process->engine);
    }
    buffer_done(&process->output);
    process->run = NULL;
    process->done(process->owner, report, failed);
    record_free(report);
}

static char *volume_name(const Drover__DiskSnapshot *snapshot, char ret_name[VOLUME_SIZE])
{
    char name[SNAPSHOT_VOLUME_SIZE];
    snapshot_volume(snapshot, name);
    (void)snprintf(ret_name, VOLUME_SIZE, "snap-%s", name);
    return ret_name;
}

static int start(struct repair_process *process, const char *verb, Drover__RepairView view, int fd,
                 const struct tls_traffic *traffic)
{
    static const struct child_run_ops ops = {.data = on_data, .done = on_done};
    bool has_secrets = fd >= 0 && traffic->secret_size != 0;
    CLEANUP(cleanup_fd) int line = has_secrets ? standby_secrets_wrap(fd, traffic) : fd;
    CLEANUP(buffer_done) struct buffer input = {0};
    const struct agent_config *settings = process->context->config;
    const Drover__DiskRecord *disk = repair_process_volume(process).disk;
    const Drover__DiskSnapshot *snapshot = snapshot_find(disk, process->snapshot_id);
    char program[PATH_SIZE], directory[PATH_SIZE], volume[VOLUME_SIZE] = "";
    process_beside(settings->vmm_path, STANDBY_PROGRAM, program, sizeof(program));
    (void)snprintf(directory, sizeof(directory), "%s/disks", settings->state_dir);
    struct pool_word pool = pool_word(repair_process_volume(process).record, disk->pool_id);
    view.pool = pool.text;
    view.directory = directory;
    view.uid = disk->uid;
    view.slot = disk->slot;
    view.snapshot_volume = snapshot != NULL ? volume_name(snapshot, volume) : volume;
    /* A bad sector behind the disk gets zeros, unless a live restore has its bitmap there. */
    view.size_bytes = snapshot != NULL ? snapshot->size_bytes : disk->backup != NULL ? UINT64_MAX : disk->size_bytes;
    view.connected = line >= 0;
    int rv = has_secrets && line < 0 ? line : buffer_reserve(&input, drover__repair_view__get_packed_size(&view));
    const char *arguments[4] = {program, STANDBY_SECRETS_OPTION};
    arguments[has_secrets ? 2 : 1] = verb;
    if (rv == 0) {
        const struct child_run_order order = {.arguments = arguments,
                                              .input = input.data,
                                              .input_size = drover__repair_view__pack(&view, input.data),
                                              .extra_fd = line >= 0 ? line : 0};
        rv = child_run_start(process->context->loop, &order, &ops, process, &process->run);
    }
    if (rv != 0) {
        log_warn(process->context->log, "disk=%" PRIu64 " repair: cannot start " STANDBY_PROGRAM ": %s",
                 process->disk_id, err_text(rv));
    }
    return rv;
}

int repair_process_start(struct repair_process *process, const struct repair_plan *plan, Drover__RepairView work,
                         int fd, const struct tls_traffic *traffic)
{
    Drover__RepairRange ranges[LOST_BLOCKS_RANGES_MAX], *list[LOST_BLOCKS_RANGES_MAX];
    Drover__SeedSnapshot proof = DROVER__SEED_SNAPSHOT__INIT;
    char proof_volume[VOLUME_SIZE], range_proofs[LOST_BLOCKS_RANGES_MAX][VOLUME_SIZE];
    const struct repair_volume volume = repair_process_volume(process);
    const Drover__LostBlocks *lost = lost_blocks_of(volume.disk, volume.snapshot_id);
    for (size_t i = 0; lost != NULL && i < lost->n_ranges && i < LOST_BLOCKS_RANGES_MAX; i++) {
        drover__repair_range__init(&ranges[i]);
        ranges[i].offset = lost->ranges[i]->offset;
        ranges[i].bytes = lost->ranges[i]->bytes;
        ranges[i].action = repair_plan_action(&volume, plan, lost->ranges[i]);
        ranges[i].unmarked = lost->ranges[i]->unmarked_host_id == volume.host_id;
        const Drover__DiskSnapshot *shares = snapshot_find(volume.disk, lost->ranges[i]->source_snapshot_id);
        if (ranges[i].unmarked && volume.snapshot_id == 0 && shares != NULL) {
            ranges[i].proof_volume = volume_name(shares, range_proofs[i]);
        }
        list[work.n_ranges++] = &ranges[i];
    }
    if (plan->proof != NULL) {
        proof.snapshot_id = plan->proof->snapshot_id;
        proof.size_bytes = plan->proof->size_bytes;
        proof.volume = volume_name(plan->proof, proof_volume);
        work.proof = &proof;
    }
    work.ranges = list;
    work.may_mark = plan->may_mark;
    work.reads_all = plan->reads_all;
    work.source_equal = plan->source.equal;
    return start(process, "repair", work, fd, traffic);
}

int repair_process_serve(struct repair_process *process, int fd, const struct tls_traffic *traffic)
{
    return start(process, "repair-serve", (Drover__RepairView)DROVER__REPAIR_VIEW__INIT, fd, traffic);
}

/* By SIGTERM, which the process defers while it holds a guest's requests. */
void repair_process_watch(struct repair_process *process)
{
    if (process->run == NULL) {
        return;
    }
    const struct repair_volume volume = repair_process_volume(process);
    if (volume.disk == NULL || !repair_plan_serves(&volume)) {
        child_run_interrupt(process->run);
    }
}
