/* SPDX-License-Identifier: Apache-2.0 */
/* The target of a replica move (seed.h). It reports to droverd by the lines of proto/standby_protocol.h. */
#ifndef DROVER_STANDBY_REPLICA_MOVE_SEED_RECEIVE_H
#define DROVER_STANDBY_REPLICA_MOVE_SEED_RECEIVE_H

struct channel;

/* An exit status. */
int seed_receive_run(struct channel *channel, const char *view_path);

#endif
