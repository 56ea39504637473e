/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Obtains and renews this host's web UI certificate by running lego, and raises an alert while renewal fails. New
 * settings are stored only once they have yielded a certificate. Without settings, nothing runs. Loop thread.
 */
#ifndef DROVER_NODE_AGENT_AGENT_AUTH_AGENT_ACME_H
#define DROVER_NODE_AGENT_AGENT_AUTH_AGENT_ACME_H

#include <jansson.h>
#include <stdint.h>

struct agent_acme;
struct agent_web;
struct error;
struct member_context;
struct propose;
struct state_dir;

/* All borrowed. */
struct agent_acme_config {
    const struct member_context *context;
    const struct state_dir *dir;
    struct agent_web *web;
    struct propose *propose;
};

int agent_acme_create(const struct agent_acme_config *config, struct agent_acme **ret_acme);
uint32_t agent_acme_tick(struct agent_acme *acme);
void agent_acme_close(struct agent_acme *acme, void (*closed)(void *owner), void *owner);
void agent_acme_free(struct agent_acme *acme);

/* Starts a request with new settings (acme_settings.h), or with the stored ones if `settings` is NULL. */
int agent_acme_request(struct agent_acme *acme, const json_t *settings, struct error *err);
/* Cancels a request, and deletes the settings and the account. The certificate stays. */
int agent_acme_disable(struct agent_acme *acme, struct error *err);
/* The API's object Acme; NULL without memory. */
json_t *agent_acme_show(const struct agent_acme *acme);

#endif
