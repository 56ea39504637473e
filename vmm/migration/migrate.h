/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The VM as a guest of the migration engine: leaving this host, or arriving on it. One
 * struct per VM, made by main.c after the devices and before vm_start(); all functions on
 * the main thread.
 */
#ifndef DROVER_VMM_MIGRATION_MIGRATE_H
#define DROVER_VMM_MIGRATION_MIGRATE_H

#include <stdint.h>

#include "migration/status.h"
#include "migration/transport/transport.h"
#include "proto/control.pb-c.h"
#include "vmm/migration/snapshot.h"

struct disk_challenge_file;
struct error;
struct migrate;
struct migrate_rdma;
struct storage_disk;
struct unix_files;
struct vm;

struct migrate_status {
    struct migration_status engine;
    char uri[TRANSPORT_URI_SIZE];          /* where it goes to; "" for an arrival */
    uint64_t next_epoch;                   /* of a departure, as its order said; or 0 */
    char incoming_uri[TRANSPORT_URI_SIZE]; /* where an arrival is waited for, with the
                                              real port; "" else */
    char incoming_rdma[TRANSPORT_URI_SIZE]; /* and by RDMA, beside "handed:"; "": not */
    struct snapshot_status snapshot;       /* the latest that was taken */
    uint64_t dirty_bytes_per_second;       /* see migrate_measure(); 0: never measured */
};

/* `rdma` (NULL: moves go over TCP) is taken on success. `patience_ms`: see migration/times.h; 0: the default. */
int migrate_create(struct vm *vm, uint32_t patience_ms, struct migrate_rdma *rdma,
                   struct migrate **ret_migrate);
/*
 * Stops what is under way (an arrival that is not decided never runs), waits for its
 * threads. Before vm_free(). NULL is fine.
 */
void migrate_free(struct migrate *migrate);

/*
 * --incoming: listens for a guest; the VM was made with `incoming`. Before the jail.
 * `rdma` (NULL: not): the address where RDMA is taken beside connections that are handed over.
 */
int migrate_listen(struct migrate *migrate, const char *uri, const char *rdma,
                   struct error *err);
/*
 * Waits for it. When the guest arrives VM_HOLD_INCOMING is cleared; if it never will,
 * vm_end() says why. After vm_start().
 */
int migrate_await(struct migrate *migrate, struct error *err);

/*
 * The orders of the control socket: 0, or an error with one line that says what to do.
 * `files`: sockets that are connected or connecting to the order's URI, one for each
 * stream, the control stream first; taken. None: the engine connects by itself.
 * Leaving goes on after migrate_leave() has returned 0; every change of its state calls
 * vm_state_changed().
 */
int migrate_leave(struct migrate *migrate, const Drover__ControlMigrate *order,
                  struct unix_files *files, struct error *err);
/*
 * Connections for a guest that comes to this VM by --incoming handed, or one for a guest
 * that left by post-copy and whose own is lost; taken.
 */
int migrate_links(struct migrate *migrate, const Drover__ControlMigrateLinks *order, struct unix_files *files,
                  struct error *err);
/*
 * Before vm_quit(): an arrival that is not decided yet is decided for never, and the VM is FAILED then: who sees that
 * knows that the guest did not arrive, and that the source may be told so. NULL is fine.
 */
void migrate_quit(struct migrate *migrate);
/* The same, unless the guest is here, or may be: DROVER_EHANDEDOVER, and nothing has changed. */
int migrate_decline(struct migrate *migrate, struct error *err);
/* Another bandwidth for the move under way. 0: no limit. */
int migrate_limit(struct migrate *migrate, uint64_t bytes_per_second, struct error *err);
/* Of a snapshot, too. Where a guest arrived by post-copy, and the connection is lost: its
 * source is gone for good, and the guest with it. */
int migrate_cancel(struct migrate *migrate, struct error *err);
/*
 * The guest runs here, or did, and some of its memory may never come: who touches that
 * waits, for good perhaps. NULL is fine. Any thread.
 */
bool migrate_memory_missing(struct migrate *migrate);
/* The guest arrived by post-copy, and was lost with its source. NULL is fine. Any thread. */
bool migrate_guest_lost(struct migrate *migrate);
/* A snapshot into `files`, which it takes on success; it and a move exclude one another. */
int migrate_snapshot(struct migrate *migrate, struct unix_files *files,
                     struct error *err);
/* A disk of the VM, in order; see snapshot_disk_add(). */
int migrate_disk_add(struct migrate *migrate, const char *path);
/* What the guest only moves to a host that has it, too: disk_challenge_add(). */
int migrate_disk_prove(struct migrate *migrate, const struct storage_disk *disk);
/* The same for one that the guest gets when it arrives. */
int migrate_disk_prove_new(struct migrate *migrate, const struct storage_disk *disk);
/* And for one that it loses then. */
int migrate_disk_prove_leaving(struct migrate *migrate, const struct storage_disk *disk);
/* The VM has got one while it runs. Takes `fd`, open to read. 0 or -ENOMEM, and then nothing has changed. */
int migrate_disk_insert(struct migrate *migrate, const struct disk_challenge_file *disk, int fd);
/* It has lost one, or never got it after all. */
void migrate_disk_remove(struct migrate *migrate, const char *path);
/* What is in a CD-ROM drive, as storage/disk_challenge.h has it. */
int migrate_disc_prove(struct migrate *migrate, unsigned drive, const char *path);
/* Whether the VM is here, and neither moved nor saved: then no other thread looks at its devices until the caller returns to
 * the main loop. Main thread. */
bool migrate_devices_free(struct migrate *migrate);
/* The disks that it has lost with its arrival are not used any more. */
void migrate_disks_left(struct migrate *migrate);
/* The VM is here, and neither moved nor saved: its discs can be changed. */
int migrate_disc_judge(struct migrate *migrate, struct error *err);
/* After that, and in the same turn. Takes `fd`. */
int migrate_disc_change(struct migrate *migrate, unsigned drive, const char *path, int fd);
/* disk_challenge_add_carried() */
int migrate_vars_prove(struct migrate *migrate, const char *path);
/* disk_challenge_found() */
Drover__FoundDisk **migrate_disks_found(struct migrate *migrate, size_t *ret_count);
/* disk_challenge_late_writes() */
void migrate_late_writes(const struct migrate *migrate, Drover__LateWrites *ret_late);
int migrate_reclaim(struct migrate *migrate, struct error *err);
/*
 * Begins to measure how fast the guest writes; some tenth of a second later the status has
 * it, which vm_state_changed() tells. A move or a snapshot that is ordered meanwhile ends
 * it.
 */
int migrate_measure(struct migrate *migrate, struct error *err);
/* Nothing was ever under way: engine.state is MIGRATION_STATE_NONE. */
void migrate_status(struct migrate *migrate, struct migrate_status *ret_status);

#endif
