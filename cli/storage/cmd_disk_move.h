/* SPDX-License-Identifier: Apache-2.0 */
/* `drover disk move --pool`. */
#ifndef DROVER_CLI_STORAGE_CMD_DISK_MOVE_H
#define DROVER_CLI_STORAGE_CMD_DISK_MOVE_H

#include <jansson.h>

struct cli;

/* Takes `options`: the request's fields, and "all" and "no_wait". `name` is a disk's or a VM's. */
int cli_disk_move_to_pool(struct cli *cli, const char *name, json_t *options);
/* Fails if what --to names is a pool, and not a host. */
int cli_disk_move_check_host(struct cli *cli, const char *host);

#endif
