/* SPDX-License-Identifier: Apache-2.0 */
/* Waiting until the cluster has done what was asked of a VM. */
#ifndef DROVER_CLI_VM_VM_WAIT_H
#define DROVER_CLI_VM_VM_WAIT_H

#include <jansson.h>
#include <stdint.h>

struct cli;

/*
 * Waits until the VM's `state` is `state`. `failed`, `unowned` for long, or the time-out
 * end it with a line that says why. Takes a reference to nothing; `*ret_vm` is the last
 * answer, for the caller to json_decref(). Returns a CLI_ status.
 */
int vm_wait_state(struct cli *cli, const char *name, const char *state,
                  unsigned timeout_s, json_t **ret_vm);

/* Until an edited VM runs, and has not fallen back. On entry, `*vm` is the answer to the edit. */
int vm_wait_edit(struct cli *cli, const char *name, unsigned timeout_s, json_t **vm);

/* The same for the outcome of a restart. On entry, `*vm` is the answer to its request. */
int vm_wait_restart(struct cli *cli, const char *name, unsigned timeout_s, json_t **vm);

/*
 * Waits until the migration is over, showing its progress; SIGINT cancels it. `before` is
 * the VM as it was answered to the request. CLI_OK only when the VM runs on the other
 * host. The time-out only ends the waiting, not the migration. With a time-out of 0, it
 * waits for an hour after the last progress of a replica move.
 */
int vm_wait_migration(struct cli *cli, const char *name, const json_t *before,
                      unsigned timeout_s, json_t **ret_vm);

#endif
