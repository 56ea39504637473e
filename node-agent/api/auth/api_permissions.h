/* SPDX-License-Identifier: Apache-2.0 */
/* What a client may see and do by its role and role bindings, according to the current state. */
#ifndef DROVER_NODE_AGENT_API_AUTH_API_PERMISSIONS_H
#define DROVER_NODE_AGENT_API_AUTH_API_PERMISSIONS_H

#include <jansson.h>
#include <stdbool.h>

#include "proto/cluster.pb-c.h"

struct api_call;
struct api_core;
struct api_shown;
struct api_who;
struct error;

#define API_NO_VM "no such VM: see 'drover vm list'" /* also for one that the asker may not see */
/* Whether the asker has no role for the whole cluster, and so sees some VMs and nothing else. */
bool api_permissions_limited(const struct api_call *call);
/* Whether the asker may see what is about this VM. Whoever is limited sees nothing about 0, or about a deleted VM. */
bool api_permissions_sees(const struct api_call *call, uint64_t vm_id);
/* The asker's role for this VM: the highest of all that count. `vm` may be NULL. */
Drover__UserRole api_permissions_role(const struct api_call *call, const Drover__VmRecord *vm);
/* The error's own text, or a neutral one if it names a guest that the client may not see, or the backup target. */
const char *api_permissions_error(const struct api_call *call, const struct error *err);
/* The same for a text that has no arguments: one that a host has reported, or that was stored below cluster level 4. */
const char *api_permissions_text(const struct api_call *call, const char *text);
/* For why a backup, a restore or a test has failed: restic and mount name any target, past or present, in many forms. */
const char *api_permissions_backup_text(const struct api_call *call, const char *problem);
/* The same for a field of an answer. `object` may be NULL. */
void api_permissions_hide(const struct api_call *call, json_t *object, const char *field);
/* The same for the text and the arguments in the JSON of this event. */
void api_permissions_hide_event(const struct api_call *call, json_t *object, const Drover__Event *event);
/* Whether the route is open to this asker by a right alone. */
bool api_permissions_needed(const struct api_call *call);
/* Whether the path names something that exists, and that this asker is told does not. */
bool api_permissions_conceals(const struct api_call *call);
/* Adds the asker's own rights to an answer, if there are any. */
void api_permissions_tell(const struct api_call *call, json_t *object);
/* Before the request is read: whether the route can be open to this asker. 0, API_ELOGIN or API_EROLE. */
int api_permissions_check_route(const struct api_call *call, struct error *err);
/* Where it is answered, each time before its handler: also what the path names. Or DROVER_ENOTFOUND. */
int api_permissions_check(const struct api_call *call, struct error *err);
/* The same for the path of a console or screen. */
int api_permissions_check_look(struct api_core *core, const struct api_who *who, const struct api_shown *shown,
                               const char *path, struct error *err);

#endif
