/* SPDX-License-Identifier: Apache-2.0 */
/* Moves of this VM: the orders of the control socket, and what follows from how a move
 * ends. */
#include "vmm/migration/migrate.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "migration/plan/dirty_watch.h"
#include "migration/target.h"
#include "migration/times.h"
#include "proto/control.pb-c.h"
#include "proto/unix_files.h"
#include "vmm/host/event_loop.h"
#include "vmm/migration/migrate_departure.h"
#include "vmm/migration/migrate_guest.h"
#include "vmm/migration/migrate_log.h"
#include "vmm/migration/migrate_network.h"
#include "vmm/migration/migrate_rdma.h"
#include "vmm/migration/migrate_sockets.h"
#include "vmm/migration/snapshot_pager.h"
#include "vmm/migration/snapshot_restore.h"
#include "vmm/storage/disk_challenge.h"
#include "vmm/vm.h"

/* The engine's states go over the control socket by number. */
#define SAME(state)                                                                      \
    _Static_assert((int)MIGRATION_STATE_##state ==                                       \
                       (int)DROVER__VM_MIGRATION_STATE__VM_MIGRATION_##state,            \
                   "same numbers")
SAME(NONE);
SAME(CONNECTING);
SAME(PRECOPY);
SAME(HANDOVER);
SAME(DONE);
SAME(FAILED);
SAME(CANCELLED);
SAME(UNKNOWN);
SAME(POSTCOPY);

/* A VM that ends while memory of it is missing: so long it may still become quiet. */
#define STUCK_NS (2 * NS_PER_S)

struct migrate {
    struct migrate_guest guest;
    struct vm *vm;
    struct migration_times times;
    struct migrate_departure *departure;
    struct dirty_watch *watch; /* uses `guest`, too, but never during a departure */
    struct migration_target *target; /* NULL: this VM did not arrive */
    struct migrate_rdma *rdma;       /* NULL: was not asked for */
    struct snapshot *snapshot;
    struct snapshot_restore *restore; /* NULL: this VM did not come from a snapshot */
    struct event_source *stuck;      /* timer: STUCK_NS are over */
    int uffd;                        /* of an arrival that may be by post-copy, or -1 */
};

bool migrate_memory_missing(struct migrate *migrate)
{
    struct migration_status status = {0};
    if (migrate != NULL && migrate->target != NULL) {
        migration_target_status(migrate->target, &status);
    }
    return status.state == MIGRATION_STATE_POSTCOPY ||
           (status.state == MIGRATION_STATE_FAILED && migrate->guest.missing);
}

/*
 * Main loop. Who waits for memory that never comes can't be stopped in an orderly way, and
 * must not get other memory instead: what it has under way might reach the disk.
 */
static void stuck_over(void *owner)
{
    struct migrate *migrate = owner;
    /* The agent must be able to ask what became of it. */
    bool stays = vm_failed(migrate->vm) && vm_config(migrate->vm)->vm_id != 0 &&
                 !vm_quit_wanted(migrate->vm) && !migrate_guest_lost(migrate);
    if (!stays && vm_ended(migrate->vm) && !vm_quiet(migrate->vm) && migrate_memory_missing(migrate)) {
        log_error(vm_log(migrate->vm),
                  "the VM exits immediately: it is waiting for pages that never arrived vm=%s",
                  vm_config(migrate->vm)->name);
        event_loop_stop(vm_main_loop(migrate->vm)); /* main() waits for no thread then */
    }
}

static void stuck_begin(void *owner)
{
    struct migrate *migrate = owner;
    if (migrate_memory_missing(migrate) &&
        event_loop_timer_set(migrate->stuck, clock_now_ns() + STUCK_NS) != 0) {
        log_error(vm_log(migrate->vm), "cannot create the VM's exit timer vm=%s",
                  vm_config(migrate->vm)->name);
    }
}

/* Measuring thread. */
static void watch_begun(void *owner)
{
    struct migrate *migrate = owner;
    vm_thread_confine(migrate->vm, SECCOMP_ROLE_MOVE);
}

static void watch_changed(void *owner)
{
    struct migrate *migrate = owner;
    log_notice(vm_log(migrate->vm), "measured vm=%s dirty_bytes_per_second=%" PRIu64,
               vm_config(migrate->vm)->name, dirty_watch_rate(migrate->watch));
    vm_state_changed(migrate->vm);
}

int migrate_create(struct vm *vm, uint32_t patience_ms, struct migrate_rdma *rdma,
                   struct migrate **ret_migrate)
{
    struct migrate *migrate = calloc(1, sizeof(*migrate));
    if (migrate == NULL) {
        return -ENOMEM;
    }
    migrate->vm = vm;
    migrate->uffd = -1;
    migrate->times = migration_times_from(patience_ms);
    int rv = migrate_guest_init(&migrate->guest, vm, VM_HOLD_HANDOVER);
    migrate->guest.proof = rv != 0 ? NULL : disk_challenge_create();
    rv = rv == 0 && migrate->guest.proof == NULL ? -ENOMEM : rv;
    rv = rv != 0 ? rv : migrate_network_create(vm, &migrate->guest.guest.network);
    rv = rv != 0 ? rv : snapshot_create(vm, &migrate->snapshot);
    if (rv == 0) {
        const struct migrate_departure_config config = {
            .guest = &migrate->guest, .arrival = &migrate->target, .rdma = rdma, .times = migrate->times};
        rv = migrate_departure_create(&config, &migrate->departure);
    }
    if (rv == 0) {
        const struct dirty_watch_config config = {.guest = &migrate->guest.guest,
                                                  .begun = watch_begun,
                                                  .changed = watch_changed,
                                                  .owner = migrate};
        rv = dirty_watch_create(&config, &migrate->watch);
    }
    if (rv == 0) {
        rv = event_loop_timer_create(vm_main_loop(vm), stuck_over, migrate,
                                     &migrate->stuck);
    }
    if (rv != 0) {
        dirty_watch_free(migrate->watch);
        migrate_departure_free(migrate->departure);
        snapshot_free(migrate->snapshot);
        disk_challenge_free(migrate->guest.proof);
        migrate_network_free(migrate->guest.guest.network);
        migrate_guest_done(&migrate->guest);
        free(migrate);
        return rv;
    }
    migrate->rdma = rdma;
    *ret_migrate = migrate;
    return 0;
}

void migrate_free(struct migrate *migrate)
{
    if (migrate == NULL) {
        return;
    }
    dirty_watch_free(migrate->watch);
    snapshot_free(migrate->snapshot);
    snapshot_restore_free(migrate->restore);
    migrate_departure_free(migrate->departure);
    migration_target_free(migrate->target);
    migrate_rdma_free(migrate->rdma);
    event_loop_remove(migrate->stuck);
    disk_challenge_free(migrate->guest.proof);
    migrate_network_free(migrate->guest.guest.network);
    migrate_guest_done(&migrate->guest);
    cleanup_fd(&migrate->uffd);
    free(migrate);
}

/* ---- arriving ---------------------------------------------------------------------- */

/* Engine's threads. */
static void engine_begun(void *owner)
{
    struct migrate *migrate = owner;
    vm_thread_confine(migrate->vm, migrate->rdma != NULL ? SECCOMP_ROLE_MOVE_RDMA
                                                         : SECCOMP_ROLE_MOVE);
}

/* Engine's thread. */
static void target_changed(void *owner)
{
    struct migrate *migrate = owner;
    struct migration_status status;
    migration_target_status(migrate->target, &status);
    migrate_log_postcopy(migrate->vm, &status);
    if (migration_state_final(status.state)) {
        migrate_log_end(migrate->vm,
                        status.state == MIGRATION_STATE_DONE ? "the guest has arrived"
                        : migrate_memory_missing(migrate)    ? "the guest is lost"
                                                             : "no guest arrived",
                        &status);
    }
    if (status.state == MIGRATION_STATE_FAILED ||
        status.state == MIGRATION_STATE_CANCELLED) {
        /* To a cluster, failed means that no guest ever ran here, and that the source may
         * be told so: this one did, and ends like one that crashed. */
        bool lost = migrate_guest_lost(migrate);
        vm_end(migrate->vm, !lost || vm_config(migrate->vm)->vm_id == 0,
               status.error.text);
        if (lost && event_loop_post(vm_main_loop(migrate->vm), stuck_begin, migrate) != 0) {
            log_error(vm_log(migrate->vm), "cannot watch for the VM's exit vm=%s",
                      vm_config(migrate->vm)->name);
        }
    }
    if (status.state != MIGRATION_STATE_HANDOVER) { /* as on the source */
        vm_state_changed(migrate->vm);
    }
}

/* What `uri` alone does not say. */
static int listener_make(struct migrate *migrate, const char *uri, const char *rdma,
                         struct transport_listener **ret_listener, struct error *err)
{
    if (rdma != NULL) {
        CHECK(migrate->rdma != NULL);
        return migrate_rdma_listen_beside(migrate->rdma, rdma, uri, ret_listener, err);
    }
    if (strncmp(uri, "rdma:", 5) == 0) {
        CHECK(migrate->rdma != NULL);
        return migrate_rdma_listen(migrate->rdma, uri + 5, ret_listener, err);
    }
    return 0;
}

int migrate_listen(struct migrate *migrate, const char *uri, const char *rdma,
                   struct error *err)
{
    CHECK(migrate->target == NULL && vm_config(migrate->vm)->incoming);
    if (snapshot_restore_wanted(uri)) {
        return snapshot_restore_open(migrate->vm, uri, &migrate->restore, err);
    }
    migrate->uffd = snapshot_pager_uffd();
    migrate->guest.uffd = migrate->uffd;
    struct migration_target_config config = {
        .guest = &migrate->guest.guest,
        .uri = uri,
        .vm_id = vm_config(migrate->vm)->vm_id,
        .epoch = vm_config(migrate->vm)->epoch,
        .times = migrate->times,
        .begun = engine_begun,
        .changed = target_changed,
        .owner = migrate,
    };
    int rv = listener_make(migrate, uri, rdma, &config.listener, err);
    if (rv != 0) {
        return rv;
    }
    rv = migration_target_create(&config, &migrate->target, err);
    if (rv != 0) {
        transport_listener_close(config.listener);
    }
    return rv;
}

int migrate_await(struct migrate *migrate, struct error *err)
{
    if (migrate->restore != NULL) {
        migrate->guest.from_snapshot = true;
        return snapshot_restore_run(migrate->restore, &migrate->guest.guest,
                                    migrate->snapshot, err);
    }
    CHECK(migrate->target != NULL);
    int rv = migration_target_start(migrate->target);
    if (rv != 0) {
        migration_target_free(migrate->target);
        migrate->target = NULL;
        return error_set(err, rv, "cannot start a thread: %s", err_text(rv));
    }
    vm_state_changed(migrate->vm);
    return 0;
}

int migrate_links(struct migrate *migrate, const Drover__ControlMigrateLinks *order, struct unix_files *files,
                  struct error *err)
{
    CLEANUP(migrate_sockets_done) struct migrate_sockets sockets = {0};
    int rv = migrate_sockets_take(&sockets, files, order->secrets, order->n_secrets, err);
    if (rv != 0) {
        return rv;
    }
    if (sockets.count > 0 && migrate_departure_any(migrate->departure)) {
        return migrate_departure_resume(migrate->departure, &sockets.at[0], err);
    }
    if (sockets.count == 0) {
        return error_set(err, DROVER_EBADINPUT, "no connection was passed with the command");
    }
    for (unsigned i = 0; i < sockets.count; i++) {
        rv = migrate->target == NULL ? DROVER_EWRONGSTATE : migration_target_give(migrate->target, &sockets.at[i]);
        if (rv != 0) {
            return error_set(err, rv,
                             "this VM does not accept migration connections: start it with --incoming handed, "
                             "and pass only a few at a time");
        }
    }
    return 0;
}

int migrate_decline(struct migrate *migrate, struct error *err)
{
    if (migrate == NULL || migrate->target == NULL ||
        migration_target_abandon(migrate->target) != 0) {
        return error_set(err, DROVER_EHANDEDOVER,
                         "the guest has already arrived: nothing was done");
    }
    vm_end(migrate->vm, true, "stopped on request before a guest arrived");
    return 0;
}

void migrate_quit(struct migrate *migrate)
{
    (void)migrate_decline(migrate, NULL); /* a guest that is here ends too */
    if (migrate != NULL) {
        stuck_begin(migrate);
    }
}

/* ---- leaving ----------------------------------------------------------------------- */

/* Whether the guest is here, and nothing else is done with it. */
static int may_leave(struct migrate *migrate, struct error *err)
{
    struct vm *vm = migrate->vm;
    unsigned holds = vm_holds(vm);
    if (vm_ended(vm)) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "the VM has exited: there is nothing to migrate");
    }
    if ((holds & VM_HOLD_INCOMING) != 0) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "the VM has not arrived here yet: wait until it runs");
    }
    if (snapshot_runs(migrate->snapshot)) {
        return error_set(err, DROVER_EINUSE,
                         "a snapshot is being taken: wait until it completes, or cancel it");
    }
    if (migrate_memory_missing(migrate)) {
        return error_set(err, DROVER_EINUSE,
                         "post-copy is still transferring the VM's memory: wait until it completes");
    }
    return 0;
}

int migrate_leave(struct migrate *migrate, const Drover__ControlMigrate *order,
                  struct unix_files *files, struct error *err)
{
    int rv = may_leave(migrate, err);
    if (rv != 0) {
        return rv;
    }
    dirty_watch_stop(migrate->watch);
    return migrate_departure_begin(migrate->departure, order, files, err);
}

int migrate_measure(struct migrate *migrate, struct error *err)
{
    int rv = may_leave(migrate, err);
    if (rv != 0) {
        return rv;
    }
    if (migrate_departure_runs(migrate->departure)) {
        return error_set(err, DROVER_EINUSE,
                         "the VM is being migrated, which also measures it");
    }
    rv = dirty_watch_begin(migrate->watch);
    return rv == 0 ? 0 : error_set(err, rv, "cannot start a thread: %s", err_text(rv));
}

int migrate_snapshot(struct migrate *migrate, struct unix_files *files,
                     struct error *err)
{
    if (migrate_departure_runs(migrate->departure)) {
        char uri[TRANSPORT_URI_SIZE];
        uint64_t next_epoch = 0;
        migrate_departure_where(migrate->departure, uri, &next_epoch);
        return error_set(err, DROVER_EINUSE,
                         "the VM is being migrated to %s: take the snapshot there, or cancel the migration first",
                         uri);
    }
    if (migrate_memory_missing(migrate)) {
        return error_set(err, DROVER_EINUSE,
                         "post-copy is still transferring the VM's memory: wait until it completes");
    }
    dirty_watch_stop(migrate->watch);
    return snapshot_begin(migrate->snapshot, files, err);
}

int migrate_disk_add(struct migrate *migrate, const char *path)
{
    return snapshot_disk_add(migrate->snapshot, path);
}

int migrate_disk_prove(struct migrate *migrate, const struct storage_disk *disk)
{
    return disk_challenge_add(migrate->guest.proof, disk);
}

int migrate_disk_prove_new(struct migrate *migrate, const struct storage_disk *disk)
{
    return disk_challenge_add_new(migrate->guest.proof, disk);
}

int migrate_disk_prove_leaving(struct migrate *migrate, const struct storage_disk *disk)
{
    return disk_challenge_add_leaving(migrate->guest.proof, disk);
}

int migrate_disk_insert(struct migrate *migrate, const struct disk_challenge_file *disk, int fd)
{
    CLEANUP(cleanup_fd) int own = fd;
    CLEANUP(cleanup_fd) int other = dup(fd);
    int rv = other < 0 ? -errno : disk_challenge_insert(migrate->guest.proof, disk, take_fd(&other));
    rv = rv != 0 ? rv : snapshot_disk_insert(migrate->snapshot, disk->path, take_fd(&own), disk->followers);
    if (rv != 0) {
        disk_challenge_remove(migrate->guest.proof, disk->path);
    }
    return rv;
}

void migrate_disk_remove(struct migrate *migrate, const char *path)
{
    disk_challenge_remove(migrate->guest.proof, path);
    snapshot_disk_remove(migrate->snapshot, path);
}

int migrate_disc_prove(struct migrate *migrate, unsigned drive, const char *path)
{
    return disk_challenge_add_disc(migrate->guest.proof, drive, path);
}

bool migrate_devices_free(struct migrate *migrate)
{
    /* After the handover, the source's engine still reads from the NICs. */
    if (may_leave(migrate, NULL) != 0 || migrate_departure_runs(migrate->departure) || vm_handed_over(migrate->vm) ||
        atomic_load(&migrate->guest.announces)) {
        return false;
    }
    dirty_watch_stop(migrate->watch);
    return true;
}

void migrate_disks_left(struct migrate *migrate)
{
    disk_challenge_forget_leaving(migrate->guest.proof);
}

int migrate_disc_judge(struct migrate *migrate, struct error *err)
{
    int rv = may_leave(migrate, err);
    return rv == 0 && migrate_departure_runs(migrate->departure)
               ? error_set(err, DROVER_EINUSE,
                           "the VM is being migrated: change its CD-ROM afterwards")
               : rv;
}

int migrate_disc_change(struct migrate *migrate, unsigned drive, const char *path, int fd)
{
    return disk_challenge_change_disc(migrate->guest.proof, drive, path, fd);
}

int migrate_vars_prove(struct migrate *migrate, const char *path)
{
    return disk_challenge_add_carried(migrate->guest.proof, path);
}

Drover__FoundDisk **migrate_disks_found(struct migrate *migrate, size_t *ret_count)
{
    return disk_challenge_found(migrate->guest.proof, ret_count);
}

void migrate_late_writes(const struct migrate *migrate, Drover__LateWrites *ret_late)
{
    disk_challenge_late_writes(migrate->guest.proof, ret_late);
}

/* The source of a guest that runs here already is gone for good. */
static int arrival_lost(struct migrate *migrate, struct error *err)
{
    int rv = migration_target_lost(migrate->target);
    if (rv != 0) {
        return error_set(err, rv,
                         "the VM already runs here in post-copy: it can be abandoned only after the connection "
                         "to its source is lost");
    }
    stuck_begin(migrate);
    return 0;
}

int migrate_limit(struct migrate *migrate, uint64_t bytes_per_second, struct error *err)
{
    return migrate_departure_limit(migrate->departure, bytes_per_second, err);
}

int migrate_cancel(struct migrate *migrate, struct error *err)
{
    if (snapshot_runs(migrate->snapshot)) {
        snapshot_cancel(migrate->snapshot);
        return 0;
    }
    struct migrate_status status;
    migrate_status(migrate, &status);
    if (!migrate_departure_any(migrate->departure) &&
        status.engine.state == MIGRATION_STATE_POSTCOPY) {
        return arrival_lost(migrate, err);
    }
    return migrate_departure_cancel(migrate->departure, err);
}

int migrate_reclaim(struct migrate *migrate, struct error *err)
{
    return migrate_departure_reclaim(migrate->departure, err);
}

bool migrate_guest_lost(struct migrate *migrate)
{
    return migrate != NULL && migrate->target != NULL &&
           migration_target_guest_lost(migrate->target);
}

void migrate_status(struct migrate *migrate, struct migrate_status *ret_status)
{
    memset(ret_status, 0, sizeof(*ret_status));
    snapshot_status(migrate->snapshot, &ret_status->snapshot);
    ret_status->dirty_bytes_per_second = dirty_watch_rate(migrate->watch);
    if (migrate->target != NULL && (vm_holds(migrate->vm) & VM_HOLD_INCOMING) != 0) {
        migration_target_uri(migrate->target, ret_status->incoming_uri);
        if (migrate->rdma != NULL) {
            migrate_rdma_incoming(migrate->rdma, ret_status->incoming_rdma);
        }
    }
    if (migrate_departure_any(migrate->departure)) {
        migrate_departure_status(migrate->departure, &ret_status->engine);
        migrate_departure_where(migrate->departure, ret_status->uri,
                                &ret_status->next_epoch);
    } else if (migrate->target != NULL) {
        migration_target_status(migrate->target, &ret_status->engine);
        if (migrate->rdma != NULL) {
            (void)snprintf(ret_status->engine.notice, sizeof(ret_status->engine.notice),
                           "%s", migrate_rdma_notice(migrate->rdma)); /* may be cut */
        }
        /* The agent tells never from unknown by this, and the process may end before the
         * engine has come to tell. */
        if (!migration_state_final(ret_status->engine.state) &&
            migration_target_given_up(migrate->target)) {
            ret_status->engine.state = MIGRATION_STATE_CANCELLED;
        }
    }
}
