/* SPDX-License-Identifier: Apache-2.0 */
/* The VM's NICs as the migration engine sees them (migration/network.h). A NIC's number is its PCI slot. */
#ifndef DROVER_VMM_MIGRATION_MIGRATE_NETWORK_H
#define DROVER_VMM_MIGRATION_MIGRATE_NETWORK_H

struct migration_network;
struct vm;

/* Before the jail. 0 or -ENOMEM. */
int migrate_network_create(struct vm *vm, struct migration_network **ret_network);
/* The engine's threads have ended. NULL is fine. */
void migrate_network_free(struct migration_network *network);
/* Announces all NICs once, also those of a paused guest. Any thread, while no device is added or removed.
 * `network` is NULL for a restored snapshot. */
void migrate_network_announce(struct vm *vm, struct migration_network *network);

#endif
