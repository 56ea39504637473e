/* SPDX-License-Identifier: Apache-2.0 */
/* The source of a replica move (seed.h). Both functions return an exit status. */
#ifndef DROVER_STANDBY_REPLICA_MOVE_SEED_SEND_H
#define DROVER_STANDBY_REPLICA_MOVE_SEED_SEND_H

#include <stddef.h>

struct channel;

int seed_send_run(struct channel *channel, const char *view_path);
/* Removes the versions that moves have left in the pool, but for those of the disks with these uids. */
int seed_send_tidy(const char *directory, char *const *kept_uids, size_t kept_count);

#endif
