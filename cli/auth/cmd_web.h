/* SPDX-License-Identifier: Apache-2.0 */
/* Files with certificates, as the API takes them. */
#ifndef DROVER_CLI_AUTH_CMD_WEB_H
#define DROVER_CLI_AUTH_CMD_WEB_H

#include <jansson.h>

struct error;

/* PEM as it is, DER in base64. `what` names it for people. NULL: see `err`. */
json_t *cmd_web_read_certificate(const char *path, const char *what, struct error *err);

struct cli;
extern const char cmd_web_acme_help[];
int cmd_web_acme_run(struct cli *cli, int argc, char **argv);

#endif
