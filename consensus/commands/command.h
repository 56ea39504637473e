/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Commands, and the level that a cluster must have for one. Hosts of two releases run side by side while a cluster is updated,
 * and all of them must apply the log alike. So what a release adds to the log counts only once every member knows it: the
 * leader raises ClusterState.level then, and from there on no older release can take part. Pure.
 *
 * A number in proto/cluster.proto tells the level: a command, a field of a command or a setting with a number from 1000 to 1999
 * is of level 2, the next thousand of level 3, and so on. Smaller numbers are those of level 0 and 1, and never given any more.
 * Changed rules of older commands have no number: they ask for ClusterState.level.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_COMMAND_H
#define DROVER_CONSENSUS_COMMANDS_COMMAND_H

#include <stdint.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

struct apply_step;
struct buffer;

#define LEVEL_NEWEST      4u
#define COMMAND_BYTES_MAX LIMIT_API_BODY_BYTES

/*
 * 0: any. HostUp and ClusterInit are never refused: the first one's new fields are taken only at their level, and hosts report
 * up anew once that is reached; the second one begins a cluster of its own level.
 */
uint32_t command_level(const Drover__Command *command);
/* The same for an entry of the log, whose leader may have accepted a machine version that it did not know. */
uint32_t command_logged_level(const Drover__Command *command);

/* Encodes a command for raft; 0, -ENOMEM or DROVER_ELIMIT. */
int command_encode(const Drover__Command *command, struct buffer *out);

/* Hands it to who applies it (command_table.h); 0, the refusal, or -ENOMEM. */
int command_apply(struct apply_step *step, const Drover__Command *command);

#endif
