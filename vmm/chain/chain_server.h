/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `drover-vmm chain DIRECTORY OWNER BYTES SNAPSHOT`: the process that serves one disk of an NFS pool, or read-only one of its
 * snapshots (docs/internals/nfs-pools.md). proto/disk/chain_wire.h has its descriptors and messages.
 */
#ifndef DROVER_VMM_CHAIN_CHAIN_SERVER_H
#define DROVER_VMM_CHAIN_CHAIN_SERVER_H

/* Takes the words after the verb. Continues in the background, and returns the exit status in both processes. */
int chain_server_main(int argc, char **argv);

#endif
