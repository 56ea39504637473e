/* SPDX-License-Identifier: Apache-2.0 */
/* Backups of VMs that this host saves, one at a time (backup_plan.h). `drover-backup` does the work. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_BACKUP_AGENT_BACKUPS_H
#define DROVER_NODE_AGENT_AGENT_BACKUP_AGENT_BACKUPS_H

#include <stddef.h>
#include <stdint.h>

#include "node-agent/decide/backup/backup_schedule.h"

struct agent_backups;
struct agent_config;
struct agent_disks;
struct backup_login;
struct member_context;
struct propose;

int agent_backups_create(const struct member_context *context, struct propose *propose, struct agent_backups **ret_backups);
/* ms until it wants to be called again. */
uint32_t agent_backups_tick(struct agent_backups *backups, struct agent_disks *disks);
/* `closed` once, perhaps from inside the call; then free, after the engine was closed. */
void agent_backups_close(struct agent_backups *backups, void (*closed)(void *owner), void *owner);
void agent_backups_free(struct agent_backups *backups);

/* What `drover-backup` is started with, also by others: the program, which is beside drover-vmm, and a file with the key, which is
 * written, and beside it FILE.login with the share's password, and FILE.host with the server's own key. Each login has its own. Its second place
 * may be NULL. -errno */
int agent_backups_program(const struct member_context *context, const struct backup_login *login, char *ret_program, char *ret_key_file, size_t size);
/* The program alone. */
void agent_backups_program_path(const struct agent_config *config, char *ret_program, size_t size);

#endif
