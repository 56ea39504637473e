/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Repairs this host's bad sectors and lost blocks (repair_plan.h): runs the processes (standby/repair/repair.h), and reports what
 * they find. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_REPAIRS_H
#define DROVER_NODE_AGENT_AGENT_STORAGE_AGENT_REPAIRS_H

#include <stdint.h>

struct agent_host;
struct agent_move;
struct agent_repairs;
struct member_context;
struct propose;

struct agent_repairs_config {
    const struct member_context *context;
    struct agent_host *host;
    struct agent_move *connections;
    struct propose *propose;
};

int agent_repairs_create(const struct agent_repairs_config *config, struct agent_repairs **ret_repairs);
/* A transfer cannot read this offset of the disk or of one of its snapshots, and waits for the repair. */
void agent_repairs_suspect(struct agent_repairs *repairs, uint64_t disk_id, uint64_t offset);
/* Returns the ms until it wants to be called again. */
uint32_t agent_repairs_tick(struct agent_repairs *repairs);
/* `closed` once, perhaps from inside the call; then free. */
void agent_repairs_close(struct agent_repairs *repairs, void (*closed)(void *owner), void *owner);
void agent_repairs_free(struct agent_repairs *repairs);

#endif
