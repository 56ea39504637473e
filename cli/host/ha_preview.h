/* SPDX-License-Identifier: Apache-2.0 */
/* Tells before a drain or reboot which VMs would lose HA, and offers to move their replicas. */
#ifndef DROVER_CLI_HOST_HA_PREVIEW_H
#define DROVER_CLI_HOST_HA_PREVIEW_H

#include <jansson.h>
#include <stdbool.h>

struct cli;

enum ha_preview_replicas {
    HA_PREVIEW_ASK, /* on a terminal; without one, they stay */
    HA_PREVIEW_KEEP,
    HA_PREVIEW_MOVE,
};

/* For --dry-run. Returns the exit status. */
int ha_preview_show(struct cli *cli, const char *host, enum ha_preview_replicas replicas);
/* Warns on standard error. Returns whether the drain is to move the host's replicas. */
bool ha_preview_decide(const struct cli *cli, const char *host, enum ha_preview_replicas replicas);
/* A new reference, or NULL if no warning is wanted or available. */
json_t *ha_preview_fetch(const struct cli *cli, const char *host);
/* Warns on standard error. `preview` is from before the request to reboot, and may be NULL. */
void ha_preview_warn_of_reboot(const json_t *preview, const char *host);

#endif
