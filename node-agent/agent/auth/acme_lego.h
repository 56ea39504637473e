/* SPDX-License-Identifier: Apache-2.0 */
/* How the ACME client lego is called, and how its errors are read. Written for lego 4. Pure. */
#ifndef DROVER_NODE_AGENT_AGENT_AUTH_ACME_LEGO_H
#define DROVER_NODE_AGENT_AGENT_AUTH_ACME_LEGO_H

#include "base/err.h"
#include "node-agent/api/auth/acme_settings.h"

/* Each ends with NULL. The credentials are only in the environment, which other users cannot read. */
struct acme_lego_command {
    const char *arguments[2 * ACME_NAMES_MAX + 16];
    const char *environment[ACME_VARIABLES_MAX + 2];
};

/* Borrows all arguments. lego keeps its account in `directory`. */
void acme_lego_command(const char *program, const char *directory, const struct acme_settings *settings,
                       struct acme_lego_command *ret_command);
/* The path of the certificate ("crt") or its key ("key") below that directory. */
void acme_lego_file(const struct acme_settings *settings, const char *extension, char *ret_path, size_t size);
/* One line with the cause and a remedy, and without credentials. Overwrites parts of `errors`, which lego has printed. */
void acme_lego_explain(const struct acme_settings *settings, char *errors, char ret_line[ERROR_TEXT_SIZE]);

#endif
