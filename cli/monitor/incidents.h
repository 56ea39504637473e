/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the cluster's incidents and a VM's effective HA state. A host of an older release sends neither. */
#ifndef DROVER_CLI_MONITOR_INCIDENTS_H
#define DROVER_CLI_MONITOR_INCIDENTS_H

#include <jansson.h>

struct cli;

/* All of them, for `drover cluster status`. */
void incidents_print(const json_t *cluster);
/* Asks for the critical ones, and prints their titles on stderr: the table that follows stays easy to parse. */
void incidents_warn(struct cli *cli);

/* The VM's state, or "unavailable" where that state would hide it. */
const char *incidents_vm_state(const json_t *vm);
/* "Active", "Inactive", "Off", or "Enabled" if the VM is stopped or its host does not say more. */
const char *incidents_vm_ha(const json_t *vm);
/* Why HA is inactive, or what a failover has to wait for; "": neither. */
const char *incidents_vm_ha_reason(const json_t *vm);

#endif
