/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks the company's directory, by `drover-directory`, one server after the other: when somebody logs in at this host, for
 * a test, and as the leader about everybody who came from there, every few minutes. What it says of people goes into the
 * state. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_AUTH_AGENT_DIRECTORY_H
#define DROVER_NODE_AGENT_AGENT_AUTH_AGENT_DIRECTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "node-agent/api/core/api_backend.h"

struct agent_directory;
struct error;
struct member_context;
struct propose;

int agent_directory_create(const struct member_context *context, struct propose *propose,
                           struct agent_directory **ret_directory);
/* `closed` once, perhaps from inside the call, then free. */
void agent_directory_close(struct agent_directory *directory, void (*closed)(void *owner), void *owner);
void agent_directory_free(struct agent_directory *directory);
/* ms until it wants to be called again. */
uint32_t agent_directory_tick(struct agent_directory *directory, bool leads);
/* As `directory_ask` of api_backend. */
int agent_directory_ask(struct agent_directory *directory, const struct api_directory_order *order,
                        api_directory_answered done, void *request, struct error *err);

#endif
