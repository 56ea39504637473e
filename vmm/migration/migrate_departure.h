/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The guest leaves this host: the latest move from here, under way or over. Main thread,
 * but where it says so. Whether the VM may be moved at all is the caller's to know.
 */
#ifndef DROVER_VMM_MIGRATION_MIGRATE_DEPARTURE_H
#define DROVER_VMM_MIGRATION_MIGRATE_DEPARTURE_H

#include <stdbool.h>
#include <stdint.h>

#include "migration/times.h"
#include "migration/transport/transport.h"
#include "proto/control.pb-c.h"

struct error;
struct migrate_departure;
struct migrate_guest;
struct migrate_rdma;
struct migration_status;
struct migration_target;
struct unix_files;

struct migrate_departure_config {
    struct migrate_guest *guest; /* borrowed until free, as the next */
    struct migrate_rdma *rdma;   /* NULL: moves go over TCP */
    struct migration_target *const *arrival; /* borrowed; points to NULL if the guest was started here */
    struct migration_times times;
};

int migrate_departure_create(const struct migrate_departure_config *config,
                             struct migrate_departure **ret_departure);
/* Waits for the move's threads. NULL is fine. */
void migrate_departure_free(struct migrate_departure *departure);

/*
 * Begins a move as migrate_leave() does; an earlier one that is over is forgotten.
 * DROVER_EHANDEDOVER and DROVER_EINUSE: it is not over, or nothing is left to move.
 */
int migrate_departure_begin(struct migrate_departure *departure,
                            const Drover__ControlMigrate *order, struct unix_files *files,
                            struct error *err);
/* A connection for a post-copy whose own is lost; taken. */
int migrate_departure_resume(struct migrate_departure *departure,
                             struct transport_socket *socket, struct error *err);
/* Another bandwidth for the move under way. 0: no limit. */
int migrate_departure_limit(struct migrate_departure *departure,
                            uint64_t bytes_per_second, struct error *err);
int migrate_departure_cancel(struct migrate_departure *departure, struct error *err);
int migrate_departure_reclaim(struct migrate_departure *departure, struct error *err);

/* Whether a move from here was ever begun. */
bool migrate_departure_any(const struct migrate_departure *departure);
/* One has begun, and is not over: its end is still open, or the guest runs elsewhere while
 * its memory is here. */
bool migrate_departure_runs(const struct migrate_departure *departure);
/* Where to, and the epoch of its order; "" and 0 if there was none. */
void migrate_departure_where(const struct migrate_departure *departure,
                             char ret_uri[TRANSPORT_URI_SIZE], uint64_t *ret_next_epoch);
/* Of one that was begun. Any thread. */
void migrate_departure_status(const struct migrate_departure *departure,
                              struct migration_status *ret_status);

#endif
