/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This host's own part of the audit log: the tallies of refused requests, and entries that wait for quorum. Both are in
 * one file beside the event history, which is written at most once a minute and at the end. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_AUTH_AGENT_AUDIT_H
#define DROVER_NODE_AGENT_AGENT_AUTH_AGENT_AUDIT_H

#include <stdint.h>

#include "proto/peer.pb-c.h"

struct agent_audit;
struct agent_history;
struct member_context;
struct propose;

int agent_audit_create(const struct member_context *context, struct propose *propose, struct agent_history *history,
                       struct agent_audit **ret_audit);
/* Before `history` is closed, which waits for the last write. Calls `closed` from inside the call. */
void agent_audit_close(struct agent_audit *audit, void (*closed)(void *owner), void *owner);
void agent_audit_free(struct agent_audit *audit);
/* ms until it wants to be called again. */
uint32_t agent_audit_tick(struct agent_audit *audit);

/* Proposes an entry, until the cluster has it. Below ACCESS_AUDIT_LEVEL it is dropped. */
void agent_audit_record(struct agent_audit *audit, const char *by, const Drover__Audit *entry);
/* The same for an EventAdd about an access to a VM, whose event has its time. At most one an hour waits. */
void agent_audit_access(struct agent_audit *audit, const Drover__Command *command, const char *source);
/* See audit_tally_count(). Returns the tally if it is new, else NULL. */
const Drover__AuditTally *agent_audit_count(struct agent_audit *audit, const char *by, const Drover__Audit *entry);
/* Valid until the loop's next turn. */
const Drover__HostAudit *agent_audit_local(const struct agent_audit *audit);

#endif
