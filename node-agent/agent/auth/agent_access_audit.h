/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes the audit events of access to VMs (consensus/state/auth/access_audit.h). Any host does this. */
#ifndef DROVER_NODE_AGENT_AGENT_AUTH_AGENT_ACCESS_AUDIT_H
#define DROVER_NODE_AGENT_AGENT_AUTH_AGENT_ACCESS_AUDIT_H

#include "node-agent/api/core/api_backend.h"

struct agent_audit;
struct member_context;

/* As api_backend.looked. */
void agent_access_audit_note(const struct member_context *context, struct agent_audit *audit, const char *who,
                             const char *source, enum api_look look, const char *vm_name);

#endif
