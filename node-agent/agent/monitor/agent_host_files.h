/* SPDX-License-Identifier: Apache-2.0 */
/* Looks for the files that HA VMs name by path, and reports those that this host lacks. Loop thread. */
#ifndef DROVER_NODE_AGENT_AGENT_MONITOR_AGENT_HOST_FILES_H
#define DROVER_NODE_AGENT_AGENT_MONITOR_AGENT_HOST_FILES_H

struct agent_host_files;
struct member_context;
struct propose;

int agent_host_files_create(const struct member_context *context, struct propose *propose,
                            struct agent_host_files **ret_files);
void agent_host_files_start(struct agent_host_files *files);
void agent_host_files_close(struct agent_host_files *files, void (*closed)(void *owner), void *owner);
void agent_host_files_free(struct agent_host_files *files);

#endif
