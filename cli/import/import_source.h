/* SPDX-License-Identifier: Apache-2.0 */
/* Another product's VMs, for `drover import`: how to log in there, and what there is. */
#ifndef DROVER_CLI_IMPORT_IMPORT_SOURCE_H
#define DROVER_CLI_IMPORT_IMPORT_SOURCE_H

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>

struct cli;

/* Puts `from`, and the user and the password there, into `body`: out of FILE, whose two lines these are, or (NULL) from the terminal. */
int import_source_login(const char *from, const char *file, json_t *body);
/* What `drover-import list` says; borrows `body`. Takes up to some minutes. */
int import_source_look(struct cli *cli, const json_t *body, json_t **ret_listed);
/* `limit`: bytes in a second that a copy may take; 0: any. */
void import_source_print(const json_t *listed, uint64_t limit);
void import_source_print_problems(const json_t *machine, FILE *out);
/* An exit status. Fails with the first problem that blocks the import. */
int import_source_check(const json_t *machine);
/* By its id or name there, else by the name that it gets here; NULL: there is none, or several. */
const json_t *import_source_find(const json_t *listed, const char *name);
/* The order for a VM; `login` is what import_source_login() has made. NULL with the reason on stderr. `name`: here; NULL: as there. */
json_t *import_source_order(const json_t *listed, const json_t *machine, const json_t *login, const char *name);
/* Directs all disks of a listed VM or container to that pool; NULL: the default pool. */
int import_source_set_pool(const json_t *machine, const char *pool);

#endif
