/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the audit log. The host that handles a request is responsible for its entry:
 *
 *   a request that proposes a command   the command carries the entry, so both are committed or neither is
 *   any other change                    an AuditAdd follows the operation, and waits on this host for quorum
 *   a refused login, token or request   only counted on this host (history/audit_tally.h)
 *
 * A route's row names its action. Loop thread only.
 */
#ifndef DROVER_NODE_AGENT_API_AUTH_API_AUDIT_H
#define DROVER_NODE_AGENT_API_AUTH_API_AUDIT_H

#include <stdbool.h>

#include "node-agent/api/core/api_backend.h"
#include "node-agent/history/audit_filter.h"
#include "proto/cluster.pb-c.h"

struct api_call;
struct api_core;
struct error;

/* `audit` points into the other members, so it cannot be copied. */
struct api_audit_draft {
    Drover__Audit audit;
    char object[AUDIT_OBJECT_SIZE], source[LIMIT_NAME_SIZE], request[200];
};

/* Gives the entry to a command that the call is about to propose. `command` then borrows `draft`. */
void api_audit_attach(struct api_call *call, Drover__Command *command, struct api_audit_draft *draft);
/* When the call has its status. */
void api_audit_finished(struct api_call *call);
/* When the call ends without an answer, because its client has gone. */
void api_audit_abandoned(struct api_call *call);

void api_audit_login(const struct api_call *call, const char *user);
/* `user`: "" unless a user has the name that was typed. Users do type their password into that field. */
void api_audit_login_failed(const struct api_call *call, const char *user);
/* A console, a screen or the files of a backup were opened. */
void api_audit_access(const struct api_core *core, const char *by, const char *from, enum api_look look,
                      const char *vm_name);
/* A connection for a command in a container was opened. Unlike a console, each one is recorded. */
void api_audit_exec(const struct api_core *core, const char *by, const char *from, const char *vm_name);

/* Whether a GET of this path is audited, because it returns secrets. */
bool api_audit_covers_read(const char *path);
/* Refuses a filter that is neither an action nor a group of actions, and names similar ones. "" is valid. */
int api_audit_check_action(const char *wanted, struct error *err);

#endif
