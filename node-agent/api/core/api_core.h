/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API without HTTP: a request in, an answer out, later. Routes it, reads its body
 * strictly, hands it to the leader where that is needed, and maps errors to statuses.
 * Loop thread only.
 */
#ifndef DROVER_NODE_AGENT_API_CORE_API_CORE_H
#define DROVER_NODE_AGENT_API_CORE_API_CORE_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "node-agent/api/core/api_backend.h"
#include "node-agent/api/core/api_request.h"

struct api_call;
struct api_core;
struct api_shown;
struct api_who;

int api_core_create(uv_loop_t *loop, const struct api_backend *backend, void *owner,
                    struct api_core **ret_core);
/* As api_shown_check(), by the state of now; it remembers what it has checked. */
bool api_core_knows(struct api_core *core, const struct api_shown *shown, struct api_who *ret_who);
/* For a connection that stays open: as long as it does, its session is in use. */
bool api_core_still_knows(struct api_core *core, struct api_shown *shown, struct api_who *ret_who);
/* Copies `incoming`. `*ret_call` (may be NULL) is for cancel, valid until the answer.
 * -ENOMEM: no answer will come. */
int api_core_serve(struct api_core *core, const struct api_incoming *incoming,
                   api_answer answer, void *request, struct api_call **ret_call);
/* Whoever asked is gone: no answer. What was proposed is not taken back. */
void api_call_cancel(struct api_call *call);
/* The API's address on the host whose VM's screen or console ("/api/v1/vms/NAME/screen") this is; false:
 * that is this host, or there is none, and api_core_console() tells why. */
bool api_core_screen_elsewhere(struct api_core *core, const char *path, char *ret_address,
                               size_t size);
/* The cluster's state has changed: wakes those who wait for events. */
void api_core_changed(struct api_core *core);
/* Answers each open call with status 503, now; unless `only` is NULL, just those with that callback. */
void api_core_end_calls(struct api_core *core, api_answer only);
/* Answers those who wait for events, lets go of the rest; `closed` once, later. */
void api_core_close(struct api_core *core, void (*closed)(void *owner), void *owner);
void api_core_free(struct api_core *core);

/* The serial socket behind the path of a console ("/api/v1/vms/NAME/console"). Only on
 * the VM's own host: DROVER_ECONFLICT elsewhere, with the address to ask in `err`. */
int api_core_console(struct api_core *core, const char *path, char *ret_socket_path,
                     size_t size, struct error *err);

struct pki_identity;
/* Whether this certificate is one of a member. */
bool api_core_admits(const struct api_core *core, const struct pki_identity *identity);

#endif
