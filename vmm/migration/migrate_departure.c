/* SPDX-License-Identifier: Apache-2.0 */
/* The guest leaves this host. */
#include "vmm/migration/migrate_departure.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "migration/source.h"
#include "migration/target.h"
#include "proto/unix_files.h"
#include "vmm/host/event_loop.h"
#include "vmm/migration/migrate_guest.h"
#include "vmm/migration/migrate_log.h"
#include "vmm/migration/migrate_rdma.h"
#include "vmm/migration/migrate_sockets.h"
#include "vmm/vm.h"

_Static_assert((int)COMPRESS_AUTO == (int)DROVER__MIGRATE_COMPRESS__MIGRATE_COMPRESS_AUTO &&
                   (int)COMPRESS_NEVER ==
                       (int)DROVER__MIGRATE_COMPRESS__MIGRATE_COMPRESS_NEVER &&
                   (int)COMPRESS_ALWAYS ==
                       (int)DROVER__MIGRATE_COMPRESS__MIGRATE_COMPRESS_ALWAYS,
               "same numbers");
_Static_assert(UNIX_FILES_MAX <= MIGRATION_STREAMS_MAX,
               "as many streams as sockets can come with an order");

/* Without a cluster nobody orders a VMM to quit whose guest has left: so long it still
 * answers. */
#define MOVED_STAYS_NS (5 * NS_PER_S)

struct migrate_departure {
    struct migrate_departure_config config;
    struct vm *vm;
    struct migration_source *source; /* the latest; NULL: none */
    struct event_source *moved;      /* timer: MOVED_STAYS_NS are over */
    char uri[TRANSPORT_URI_SIZE];
    uint64_t next_epoch; /* as its order said */
};

static void moved_over(void *owner)
{
    struct migrate_departure *departure = owner;
    char reason[TRANSPORT_URI_SIZE + 16];
    (void)snprintf(reason, sizeof(reason), "migrated to %s", departure->uri); /* fits */
    vm_end(departure->vm, false, reason);
}

/* Main loop. */
static void moved_begin(void *owner)
{
    struct migrate_departure *departure = owner;
    if (event_loop_timer_set(departure->moved, clock_now_ns() + MOVED_STAYS_NS) != 0) {
        moved_over(departure);
    }
}

int migrate_departure_create(const struct migrate_departure_config *config,
                             struct migrate_departure **ret_departure)
{
    struct migrate_departure *departure = calloc(1, sizeof(*departure));
    if (departure == NULL) {
        return -ENOMEM;
    }
    departure->config = *config;
    departure->vm = config->guest->vm;
    int rv = event_loop_timer_create(vm_main_loop(departure->vm), moved_over, departure,
                                     &departure->moved);
    if (rv != 0) {
        free(departure);
        return rv;
    }
    *ret_departure = departure;
    return 0;
}

void migrate_departure_free(struct migrate_departure *departure)
{
    if (departure == NULL) {
        return;
    }
    migration_source_free(departure->source);
    event_loop_remove(departure->moved);
    free(departure);
}

/* Engine's threads. */
static void engine_begun(void *owner)
{
    struct migrate_departure *departure = owner;
    vm_thread_confine(departure->vm, departure->config.rdma != NULL
                                         ? SECCOMP_ROLE_MOVE_RDMA
                                         : SECCOMP_ROLE_MOVE);
    if (*departure->config.arrival != NULL) {
        migration_target_await_rdma(*departure->config.arrival);
    }
}

/* Engine's thread. */
static void source_changed(void *owner)
{
    struct migrate_departure *departure = owner;
    struct vm *vm = departure->vm;
    struct migration_status status;
    migration_source_status(departure->source, &status);
    migrate_log_postcopy(vm, &status);
    if (migration_state_final(status.state)) {
        migrate_log_end(vm,
                        status.state == MIGRATION_STATE_DONE ? "the guest has left"
                                                             : "the guest did not leave",
                        &status);
        migrate_log_pause(vm, &status);
    }
    if (status.state == MIGRATION_STATE_DONE && vm_config(vm)->vm_id == 0 &&
        event_loop_post(vm_main_loop(vm), moved_begin, departure) != 0) {
        moved_over(departure);
    }
    /* Nobody is told in the middle of the pause: who is wants processors. */
    if (status.state != MIGRATION_STATE_HANDOVER) {
        vm_state_changed(vm);
    }
}

/* Engine's thread. */
static void source_round_done(void *owner, const struct migration_round *round)
{
    struct migrate_departure *departure = owner;
    migrate_log_round(departure->vm, round);
}

/* Whether, and where to, RDMA is tried; or why not. */
static void rdma_config(struct migrate_rdma *rdma, const Drover__ControlMigrate *order,
                        struct migration_source_config *config)
{
    bool beside = order->rdma_address[0] != '\0';
    if (!beside && strncmp(order->uri, "rdma:", 5) != 0) {
        return;
    }
    config->rdma_address = beside ? order->rdma_address : NULL;
    config->notice = "over TCP: this VM was started without --rdma; in a cluster, its next migration can use RDMA";
    if (rdma != NULL) {
        config->rdma = migrate_rdma_transport(rdma);
        config->notice = migrate_rdma_notice(rdma);
    }
}

/* Whether there is a guest here that may leave, as far as earlier moves go. */
static int may_begin(const struct migrate_departure *departure, struct error *err)
{
    struct migration_status status = {0};
    if (departure->source != NULL) {
        migration_source_status(departure->source, &status);
    }
    if (vm_handed_over(departure->vm) || status.state == MIGRATION_STATE_DONE ||
        status.state == MIGRATION_STATE_POSTCOPY ||
        status.state == MIGRATION_STATE_UNKNOWN) {
        return error_set(err, DROVER_EHANDEDOVER, "the VM was already handed over to %s",
                         departure->uri);
    }
    if (migrate_departure_runs(departure)) {
        return error_set(err, DROVER_EINUSE,
                         "the VM is being migrated to %s: cancel that first", departure->uri);
    }
    return 0;
}

/* What an order of another release may say, and this one does not know. */
static int order_judge(const Drover__ControlMigrate *order, struct error *err)
{
    if (order->deadline_s > UINT32_MAX / 1000) {
        return error_set(err, DROVER_EBADINPUT, "a deadline of %u s is too long",
                         order->deadline_s);
    }
    if ((unsigned)order->postcopy > MIGRATION_POSTCOPY_NOW) {
        return error_set(err, DROVER_EBADINPUT,
                         "post-copy mode %u is not supported: update this host",
                         (unsigned)order->postcopy);
    }
    return 0;
}

static int source_create(struct migrate_departure *departure,
                         const Drover__ControlMigrate *order, struct unix_files *files,
                         struct error *err)
{
    struct migration_source_config config = {
        .guest = &departure->config.guest->guest,
        .uri = order->uri,
        .vm_id = vm_config(departure->vm)->vm_id,
        .epoch = vm_config(departure->vm)->epoch,
        .max_downtime_ms = order->max_downtime_ms,
        .deadline_ms = order->deadline_s * 1000,
        .postcopy = (enum migration_postcopy)order->postcopy, /* judged before */
        .predict_only = order->predict_only,
        .link_count = files->count,
        .streams = order->streams,
        .compress = (enum compress_mode)order->compress,
        .bandwidth_bytes_per_second = order->bandwidth_bytes_per_second,
        .times = departure->config.times,
        .begun = engine_begun,
        .changed = source_changed,
        .round_done = source_round_done,
        .owner = departure,
    };
    rdma_config(departure->config.rdma, order, &config);
    CLEANUP(migrate_sockets_done) struct migrate_sockets sockets = {0};
    int rv = migrate_sockets_take(&sockets, files, order->secrets, order->n_secrets, err);
    memcpy(config.links, sockets.at, sizeof(sockets.at));
    rv = rv != 0 ? rv : migration_source_create(&config, &departure->source, err);
    explicit_bzero(config.links, sizeof(config.links));
    if (rv == 0) {
        explicit_bzero(&sockets, sizeof(sockets)); /* the source's now */
    }
    return rv;
}

int migrate_departure_begin(struct migrate_departure *departure,
                            const Drover__ControlMigrate *order, struct unix_files *files,
                            struct error *err)
{
    int rv = may_begin(departure, err);
    rv = rv != 0 ? rv : order_judge(order, err);
    if (rv != 0) {
        return rv;
    }
    migration_source_free(departure->source); /* its thread has ended */
    departure->source = NULL;
    rv = source_create(departure, order, files, err);
    if (rv != 0) {
        return rv;
    }
    (void)snprintf(departure->uri, sizeof(departure->uri), "%s",
                   order->uri); /* create() judged its size */
    departure->next_epoch = order->next_epoch;
    rv = migration_source_start(departure->source);
    if (rv != 0) {
        migration_source_free(departure->source);
        departure->source = NULL;
        return error_set(err, rv, "cannot start a thread: %s", err_text(rv));
    }
    log_notice(vm_log(departure->vm), "migrating vm=%s to=%s",
               vm_config(departure->vm)->name, order->uri);
    return 0;
}

int migrate_departure_resume(struct migrate_departure *departure,
                             struct transport_socket *socket, struct error *err)
{
    CHECK(departure->source != NULL);
    int rv = migration_source_resume(departure->source, socket);
    return rv == 0 ? 0
                   : error_set(err, rv,
                               "no outgoing post-copy is interrupted: there is nothing to resume");
}

int migrate_departure_limit(struct migrate_departure *departure,
                            uint64_t bytes_per_second, struct error *err)
{
    if (!migrate_departure_runs(departure)) {
        return error_set(err, DROVER_EWRONGSTATE, "no migration is in progress");
    }
    migration_source_limit(departure->source, bytes_per_second);
    return 0;
}

int migrate_departure_cancel(struct migrate_departure *departure, struct error *err)
{
    if (!migrate_departure_runs(departure)) {
        struct migration_status status = {0};
        if (departure->source != NULL) {
            migration_source_status(departure->source, &status);
        }
        return status.state == MIGRATION_STATE_UNKNOWN
                   ? error_set(err, DROVER_EHANDEDOVER,
                               "the VM was handed over: too late to cancel")
                   : error_set(err, DROVER_EWRONGSTATE,
                               "no migration or snapshot is in progress");
    }
    int rv = migration_source_cancel(departure->source);
    return rv != 0 ? error_set(err, rv, "the VM was handed over: too late to cancel") : 0;
}

int migrate_departure_reclaim(struct migrate_departure *departure, struct error *err)
{
    int rv = departure->source == NULL
                 ? DROVER_EWRONGSTATE
                 : migration_source_reclaim(departure->source,
                                            "reclaimed: the target never received the start command");
    if (rv != 0) {
        return error_set(
            err, rv,
            "nothing to reclaim: this applies only after an unconfirmed handover");
    }
    return 0;
}

bool migrate_departure_any(const struct migrate_departure *departure)
{
    return departure->source != NULL;
}

bool migrate_departure_runs(const struct migrate_departure *departure)
{
    struct migration_status status = {0};
    if (departure->source == NULL) {
        return false;
    }
    migration_source_status(departure->source, &status);
    return !migration_state_final(status.state);
}

void migrate_departure_where(const struct migrate_departure *departure,
                             char ret_uri[TRANSPORT_URI_SIZE], uint64_t *ret_next_epoch)
{
    memcpy(ret_uri, departure->uri, TRANSPORT_URI_SIZE);
    *ret_next_epoch = departure->next_epoch;
}

void migrate_departure_status(const struct migrate_departure *departure,
                              struct migration_status *ret_status)
{
    CHECK(departure->source != NULL);
    migration_source_status(departure->source, ret_status);
}
