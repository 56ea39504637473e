/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The processes that repair bad sectors (docs/internals/replication.md). droverd gives each a RepairView as its input, and their
 * connection as SEED_LINE_FD. They work below DRBD, on one volume of one host.
 */
#ifndef DROVER_STANDBY_REPAIR_REPAIR_H
#define DROVER_STANDBY_REPAIR_REPAIR_H

struct channel;

/* Prints a DiskBlocksReport with its findings, also if a part has failed. Returns the exit status. */
int repair_run(struct channel *channel);
/* Answers the BlockAsk messages of another host's repair_run(). */
int repair_serve(struct channel *channel);

#endif
