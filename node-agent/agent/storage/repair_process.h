/* SPDX-License-Identifier: Apache-2.0 */
/* One process of standby/repair/repair.h, which ends when its volume is about to be discarded. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_REPAIR_PROCESS_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_REPAIR_PROCESS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "node-agent/decide/storage/repair_plan.h"

struct child_run;
struct disk_engine;
struct member_context;
struct tls_traffic;

struct repair_process {
    const struct member_context *context;
    struct disk_engine *engine;
    uint64_t disk_id, snapshot_id;
    /* `report` is NULL if there is none, and valid for the call. */
    void (*done)(void *owner, Drover__DiskBlocksReport *report, bool failed);
    void *owner;
    struct child_run *run; /* NULL: it does not run */
    struct buffer output;  /* private */
};

/* Its `disk` is NULL if there is none any more. Valid for this turn of the loop. */
struct repair_volume repair_process_volume(const struct repair_process *process);
/* Repairs by `plan`, with the suspects in `work`. Takes `fd`, the connection to the plan's source; -1: none. */
int repair_process_start(struct repair_process *process, const struct repair_plan *plan, Drover__RepairView work,
                         int fd, const struct tls_traffic *traffic);
/* Takes `fd`. In both functions, `traffic` is that of its move_socket. */
int repair_process_serve(struct repair_process *process, int fd, const struct tls_traffic *traffic);
/* After each change of the log. */
void repair_process_watch(struct repair_process *process);

#endif
