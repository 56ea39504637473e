/* SPDX-License-Identifier: Apache-2.0 */
/* A host's ACME settings: the body of PUT /web/acme, which the host also stores. Pure. */
#ifndef DROVER_NODE_AGENT_API_AUTH_ACME_SETTINGS_H
#define DROVER_NODE_AGENT_API_AUTH_ACME_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>

struct error;
struct json_reader;

#define ACME_NAMES_MAX        16u
#define ACME_NAME_SIZE        254u
#define ACME_VARIABLES_MAX    32u
#define ACME_CREDENTIALS_SIZE 16384u

/* It points into itself and into the JSON object, so it cannot be copied. */
struct acme_settings {
    char names[ACME_NAMES_MAX][ACME_NAME_SIZE]; /* in lowercase */
    size_t name_count;
    const char *email, *provider, *server;
    const char *resolver; /* "": the host's own */
    bool propagation_check;
    const char *variables[ACME_VARIABLES_MAX]; /* "NAME=VALUE" */
    size_t variable_count;
    char credentials[ACME_CREDENTIALS_SIZE]; /* private */
};

/* Reads all fields. An error never quotes the credentials. */
int acme_settings_read(struct json_reader *reader, struct acme_settings *ret_settings, struct error *err);
/* Wipes the credentials. */
void acme_settings_done(struct acme_settings *settings);

#endif
