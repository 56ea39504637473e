/* SPDX-License-Identifier: Apache-2.0 */
/* What migrate.c and migrate_guest.c share. */
#ifndef DROVER_VMM_MIGRATION_MIGRATE_GUEST_H
#define DROVER_VMM_MIGRATION_MIGRATE_GUEST_H

#include <stdatomic.h>
#include <stdbool.h>

#include "migration/guest.h"
#include "vmm/vm.h"

struct disk_challenge;

/* The VM as the engine sees it. Owned by the engine's thread while a move is under way.
 */
struct migrate_guest {
    struct migration_guest guest; /* first */
    struct vm *vm;
    enum vm_hold hold; /* by which it stands: VM_HOLD_HANDOVER or VM_HOLD_SNAPSHOT */
    int quiet_fd;  /* eventfd: the VM became quiet */
    uint64_t stop_ns; /* the latest stop was ordered then */
    bool tracking;    /* the dirty log is on */
    bool bypassing, settling; /* its write caches are kept empty */
    int uffd;      /* of an arrival, or -1; borrowed */
    bool missing;  /* memory may be absent (migrate_missing.c) */
    bool from_snapshot; /* it arrives from files, not from another VMM */
    atomic_bool announces; /* the guest runs, but the engine still walks the list of devices */
    struct disk_challenge *proof; /* of the VM's disks; NULL: they are not compared; borrowed */
};

int migrate_guest_init(struct migrate_guest *guest, struct vm *vm, enum vm_hold hold);
void migrate_guest_done(struct migrate_guest *guest);

#endif
