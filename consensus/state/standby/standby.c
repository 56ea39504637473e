/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/standby/standby.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/id.h"
#include "consensus/events/reason.h"
#include "consensus/spec/vm_revision.h"
#include "consensus/state/image/image.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_snapshot.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby_pool.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/replica_discard.h"
#include "consensus/state/storage/snapshot.h"

#define SILENT_MS     (2 * STANDBY_MINUTE_MS) /* a call is recorded once a minute */
#define LATE_LEAST_MS (10 * STANDBY_MINUTE_MS)
#define FIRST_COPY_MS (7 * STANDBY_DAY_MS)
#define FAILING_TEXT  "pool '%s' of the primary site is nearly full or unreachable: see 'drover pool list' there"
#define LOCKED_TEXT   "the storage of the DR site is locked after a reboot: run 'drover storage unlock' there"

const Drover__Site *standby_site(const Drover__ClusterState *record, uint64_t site_id)
{
    for (size_t i = 0; i < record->n_sites; i++) {
        if (record->sites[i]->site_id == site_id) {
            return record->sites[i];
        }
    }
    return NULL;
}

const Drover__Site *standby_site_named(const Drover__ClusterState *record, const char *name)
{
    for (size_t i = 0; i < record->n_sites; i++) {
        if (strcmp(record->sites[i]->name, name) == 0) {
            return record->sites[i];
        }
    }
    return NULL;
}

const Drover__Site *standby_second_site(const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_sites; i++) {
        if (!record->sites[i]->dials) {
            return record->sites[i];
        }
    }
    return NULL;
}

const Drover__Standby *standby_find(const Drover__ClusterState *record, uint64_t site_id, const char *key)
{
    for (size_t i = 0; i < record->n_standbys; i++) {
        if (record->standbys[i]->site_id == site_id && strcmp(record->standbys[i]->key, key) == 0) {
            return record->standbys[i];
        }
    }
    return NULL;
}

const Drover__Standby *standby_of_vm(const Drover__ClusterState *record, uint64_t vm_id)
{
    for (size_t i = 0; vm_id != 0 && i < record->n_standbys; i++) {
        if (record->standbys[i]->vm_id == vm_id) {
            return record->standbys[i];
        }
    }
    return NULL;
}

const Drover__VmRecord *standby_vm(const Drover__ClusterState *record, const Drover__Standby *standby)
{
    long at = standby->vm_id != 0 ? record_vm_position(record, standby->vm_id) : -1;
    return at < 0 ? NULL : record->vms[at];
}

const Drover__HostRecord *standby_host(const Drover__ClusterState *record, const Drover__Standby *standby)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (strcmp(record->hosts[i]->name, standby->host) == 0) {
            return record->hosts[i];
        }
    }
    return NULL;
}

bool standby_host_keeps(const Drover__ClusterState *record, uint64_t host_id)
{
    long at = record_host_position(record, host_id);
    for (size_t i = 0; at >= 0 && i < record->n_standbys; i++) {
        const Drover__Standby *standby = record->standbys[i];
        if (strcmp(standby->host, record->hosts[at]->name) == 0 &&
            (record->n_pools == 0 || standby_pool_is_used(record, standby, pool_find(record, POOL_BUILTIN_ID)))) {
            return true;
        }
    }
    return false;
}

bool standby_is_locked(const Drover__ClusterState *record, const Drover__Standby *standby)
{
    const Drover__HostRecord *keeper = standby_host(record, standby);
    bool locked = false, open = false;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostStorage *storage = record->hosts[i]->storage;
        if (storage != NULL && (keeper == NULL || keeper == record->hosts[i])) {
            locked |= storage->locked;
            open |= !storage->locked && storage->pool_bytes != 0;
        }
    }
    return locked && !open;
}

const char *standby_trouble(const Drover__ClusterState *record, const Drover__Standby *standby,
                            char buffer[ERROR_TEXT_SIZE], Drover__ProblemCode *ret_code)
{
    *ret_code = PROBLEM(OTHER);
    const Drover__VmRecord *vm = standby_vm(record, standby);
    if (standby->ours && standby_vm_starts(vm) && vm->last_error[0] != '\0') {
        return reason_text(REASON_OF(vm, last_error), buffer);
    }
    if (!standby->ours && standby_is_locked(record, standby)) {
        return LOCKED_TEXT;
    }
    const Drover__PoolRecord *failing = standby->incoming != NULL ? standby_pool_failing(record, standby) : NULL;
    if (failing != NULL) {
        (void)snprintf(buffer, ERROR_TEXT_SIZE, FAILING_TEXT, failing->name);
        return buffer;
    }
    *ret_code = standby->problem_code;
    return reason_text(REASON_OF(standby, problem), buffer);
}

const Drover__StandbyNews *standby_heard(const Drover__Standby *standby)
{
    static const Drover__StandbyNews none = DROVER__STANDBY_NEWS__INIT;
    return standby->heard != NULL ? standby->heard : &none;
}

bool standby_id_valid(const char *id)
{
    return strlen(id) == STANDBY_ID_SIZE - 1 && strspn(id, "0123456789abcdef") == STANDBY_ID_SIZE - 1;
}

void standby_id_make(const Drover__ClusterState *record, const char *text, uint64_t number,
                     char ret_id[STANDBY_ID_SIZE])
{
    char name[2 * ID_TEXT_SIZE];
    uint8_t uuid[ID_UUID_SIZE];
    (void)snprintf(name, sizeof(name), "%.39s/%.39s", record->cluster_id, text);
    id_uuid_make(name, number, uuid);
    for (size_t i = 0; i < ID_UUID_SIZE / 2; i++) {
        (void)snprintf(ret_id + 2 * i, 3, "%02x", (unsigned)(uuid[i] ^ uuid[i + ID_UUID_SIZE / 2]));
    }
}

/* ---- sites ------------------------------------------------------------------------- */

bool standby_site_answers(const Drover__Site *site, uint64_t now_unix_ms)
{
    return site->heard_unix_ms != 0 && site->problem[0] == '\0' && now_unix_ms < site->heard_unix_ms + SILENT_MS &&
           site->heard_unix_ms < now_unix_ms + SILENT_MS; /* or the clock went back */
}

bool standby_is_cold(const Drover__ClusterState *record, uint64_t leader_id, const char *boot_id)
{
    long at = record->n_sites > 0 ? record_host_position(record, leader_id) : -1;
    return at >= 0 && strcmp(record->hosts[at]->boot_id, boot_id) != 0;
}

/* ---- VMs --------------------------------------------------------------------------- */

bool standby_bars(const Drover__ClusterState *record, uint64_t vm_id)
{
    const Drover__Standby *standby = standby_of_vm(record, vm_id);
    if (standby == NULL || standby->leaves) {
        return false;
    }
    const Drover__Site *site = standby_site(record, standby->site_id);
    bool known_there =
        standby_heard(standby)->has[0] != '\0' || standby_heard(standby)->gets[0] != '\0' ||
        (standby_heard(standby)->turn != 0 && standby->n_versions > 0); /* it may have got that since it was heard */
    return !standby->ours || standby->move == STANDBY_MOVE(STOPS) ||
           (site->waits_index != 0 && known_there && !standby->twice);
}

bool standby_vm_is_used(const Drover__VmRecord *vm)
{
    return vm != NULL &&
           (vm->owner_host_id != 0 || vm->next_start != NULL || vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
            vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED);
}

bool standby_vm_starts(const Drover__VmRecord *vm)
{
    return vm != NULL && vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING && vm->migration == NULL &&
           (vm->owner_host_id == 0 || vm->started_epoch != vm->epoch);
}

/* Each recovery point would add a layer to the disk's chain, and cost a merge. */
static bool uses_nfs(const Drover__ClusterState *record, const Drover__VmSpec *spec)
{
    for (size_t i = 0; record->n_pools > 0 && i <= spec->n_disks; i++) {
        const Drover__DiskRecord *disk =
            disk_find(record, i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id);
        if (disk != NULL && disk->pool_kind == DROVER__POOL_KIND__POOL_KIND_NFS) {
            return true;
        }
    }
    return false;
}

const char *standby_vm_unfit(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    const Drover__VmSpec *spec = vm->spec;
    bool any = false, path = spec->vars[0] != '\0' && spec->vars_disk_id == 0;
    for (size_t i = 0; i < spec->n_disks; i++) {
        any |= spec->disks[i]->disk_id != 0;
        path |= spec->disks[i]->disk_id == 0 && !spec->disks[i]->cdrom;
    }
    return spec->no_standby ? "it is excluded from replication"
           : path           ? "one of its disks is specified by path: move it into a pool with 'drover disk move'"
           : !any           ? "it has no disk"
           : uses_nfs(record, spec) ? "one of its disks is in an NFS pool, where frequent snapshots cost too much: "
                                      "move it with 'drover disk move'"
                                    : NULL;
}

/* To VMs that run on that host, and to those that are being shut down at the other site to come there before this one. */
static uint64_t memory_promised(const Drover__ClusterState *record, const Drover__Standby *standby,
                                const Drover__HostRecord *host)
{
    uint64_t bytes = 0;
    bool before = standby_heard(standby)->move != STANDBY_MOVE(NONE);
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        bool here = vm->owner_host_id == host->host_id || (record->n_hosts == 1 && standby_vm_is_used(vm));
        bytes += here ? vm->spec->memory_bytes : 0;
    }
    for (size_t i = 0; before && i < record->n_standbys && record->standbys[i] != standby; i++) {
        const Drover__Standby *other = record->standbys[i];
        if (!other->ours && standby_heard(other)->move != STANDBY_MOVE(NONE) && standby_heard(other)->runs &&
            other->n_versions > 0 && strcmp(other->host, host->name) == 0) {
            bytes += standby_version_machine(other, other->versions[other->n_versions - 1])->spec->memory_bytes;
        }
    }
    return bytes;
}

static bool can_replace_disks(const Drover__ClusterState *record, const Drover__VmSpec *spec, struct error *err)
{
    struct error why = {0};
    for (size_t i = 0; i <= spec->n_disks; i++) {
        uint64_t disk_id = i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(record, disk_id) : NULL;
        if (disk != NULL && replica_discard_check(record, disk, &why) != 0) {
            return error_set(err, why.code, "%s there", why.text) == 0;
        }
    }
    return true;
}

bool standby_can_take(const Drover__ClusterState *record, const Drover__Standby *standby, struct error *err)
{
    const Drover__VmRecord *vm = standby_vm(record, standby);
    const Drover__StandbyVersion *newest = standby_latest(record, standby);
    const Drover__HostRecord *host = standby_host(record, standby);
    if (standby_site(record, standby->site_id)->no_moves) {
        return error_set(err, DROVER_EWRONGSTATE, STANDBY_NO_MOVES_TEXT) == 0;
    }
    if (vm != NULL && vm->owner_host_id != 0) {
        return error_set(err, DROVER_EINUSE, "the VM is also running there") == 0;
    }
    for (size_t i = 0; vm == NULL && i < record->n_vms; i++) {
        if (strcmp(record->vms[i]->spec->name, standby->name) == 0) {
            return error_set(err, DROVER_EEXISTS, "another VM there has the same name: rename one of them") == 0;
        }
    }
    if (host != NULL && host->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return error_set(err, DROVER_EWRONGSTATE, "host '%s', which stores its recovery points there, is not online",
                         host->name) == 0;
    }
    if (standby_is_locked(record, standby)) {
        return error_set(err, DROVER_EWRONGSTATE, LOCKED_TEXT) == 0;
    }
    const Drover__PoolRecord *failing = standby_pool_failing(record, standby);
    if (failing != NULL) {
        return error_set(err, DROVER_ENOCAPACITY, FAILING_TEXT, failing->name) == 0;
    }
    if (standby->full) {
        return error_set(err, DROVER_ENOCAPACITY, "the storage there is full") == 0;
    }
    if (newest != NULL && host != NULL && standby_heard(standby)->runs &&
        standby_version_machine(standby, newest)->spec->memory_bytes + memory_promised(record, standby, host) >
            host->memory_bytes) {
        return error_set(err, DROVER_ENOCAPACITY, "host '%s' there has too little memory for it", host->name) == 0;
    }
    return vm == NULL || can_replace_disks(record, vm->spec, err);
}

bool standby_is_being_taken(const Drover__Standby *standby)
{
    const Drover__StandbyNews *news = standby_heard(standby);
    return standby->move == STANDBY_MOVE(GIVEN) && news->turn != 0 && news->turn < standby->turn &&
           standby->n_versions > 0 && strcmp(news->has, standby->versions[standby->n_versions - 1]->id) == 0 &&
           news->problem[0] == '\0';
}

bool standby_is_late(const Drover__Site *site, const Drover__Standby *standby, uint64_t now_unix_ms)
{
    uint64_t limit_ms = 3 * site->every_minutes * STANDBY_MINUTE_MS;
    limit_ms = limit_ms > LATE_LEAST_MS ? limit_ms : LATE_LEAST_MS;
    bool gone_there = !standby->ours && standby->heard != NULL && standby->heard->turn == 0;
    if (standby->leaves || gone_there || site->heard_unix_ms == 0) {
        return false;
    }
    if (standby->fresh_unix_ms == 0 && standby_site_answers(site, now_unix_ms) && standby->problem[0] == '\0' &&
        standby_heard(standby)->problem[0] == '\0') {
        limit_ms = FIRST_COPY_MS;
    }
    return now_unix_ms >
           (standby->fresh_unix_ms > standby->since_unix_ms ? standby->fresh_unix_ms : standby->since_unix_ms) +
               limit_ms;
}

/* ---- versions ---------------------------------------------------------------------- */

/* How many of its disks have its snapshot: taken, or still to be; on that host, or (NULL) on any. */
static size_t count_disks(const Drover__ClusterState *record, const Drover__StandbyVersion *version,
                          const Drover__HostRecord *host, bool *ret_taking)
{
    size_t count = 0;
    *ret_taking = false;
    for (size_t i = 0; i < record->n_disks && count < version->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(record->disks[i], version->snapshot_id);
        if (snapshot == NULL || snapshot_is_removed(snapshot)) {
            continue;
        }
        *ret_taking |= snapshot_is_taking(snapshot);
        count += host == NULL || pool_snapshot_is_readable(record, record->disks[i], snapshot, host->host_id);
    }
    return count;
}

enum standby_version_state standby_version_state(const Drover__ClusterState *record,
                                                 const Drover__StandbyVersion *version)
{
    bool taking = false;
    if (version->snapshot_id != 0 ? count_disks(record, version, NULL, &taking) != version->n_disks
                                  : standby_pool_holds(record, version, NULL)) {
        return STANDBY_VERSION_LOST;
    }
    return taking ? STANDBY_VERSION_TAKING : STANDBY_VERSION_THERE;
}

const Drover__DiskSnapshot *standby_version_snapshot(const Drover__ClusterState *record,
                                                     const Drover__StandbyVersion *version)
{
    for (size_t i = 0; version->snapshot_id != 0 && i < record->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(record->disks[i], version->snapshot_id);
        if (snapshot != NULL) {
            return snapshot;
        }
    }
    return NULL;
}

bool standby_version_is_on(const Drover__ClusterState *record, const Drover__Standby *standby,
                           const Drover__StandbyVersion *version, const Drover__HostRecord *host)
{
    bool taking = false;
    return version->snapshot_id == 0 ? strcmp(standby->host, host->name) == 0
                                     : count_disks(record, version, host, &taking) == version->n_disks;
}

const Drover__StandbyVersion *standby_version_anchor(const Drover__ClusterState *record, const Drover__Standby *standby,
                                                     const Drover__StandbyVersion *version)
{
    bool reached = false;
    for (size_t i = standby->n_versions; i > 0; i--) {
        reached |= standby->versions[i - 1] == version;
        const Drover__DiskSnapshot *snapshot =
            reached ? standby_version_snapshot(record, standby->versions[i - 1]) : NULL;
        if (reached && (snapshot == NULL || !snapshot->tracked)) {
            return standby->versions[i - 1];
        }
    }
    return NULL;
}

const Drover__StandbyVersion *standby_version_by_uid(const Drover__Standby *standby, const char *uid)
{
    for (size_t i = 0; i < standby->n_versions; i++) {
        if (strcmp(standby->versions[i]->uid, uid) == 0) {
            return standby->versions[i];
        }
    }
    return NULL;
}

const Drover__StandbyVersion *standby_version_by_id(const Drover__Standby *standby, const char *id)
{
    for (size_t i = standby->n_versions; i > 0; i--) {
        if (strcmp(standby->versions[i - 1]->id, id) == 0) {
            return standby->versions[i - 1];
        }
    }
    return NULL;
}

const Drover__StandbyVersion *standby_version_at(const Drover__ClusterState *record, const Drover__Standby *standby,
                                                 uint64_t unix_ms)
{
    for (size_t i = standby->n_versions; i > 0; i--) {
        const Drover__StandbyVersion *version = standby->versions[i - 1];
        if (version->unix_ms <= unix_ms && standby_version_state(record, version) == STANDBY_VERSION_THERE) {
            return version;
        }
    }
    return NULL;
}

const Drover__StandbyVersion *standby_latest(const Drover__ClusterState *record, const Drover__Standby *standby)
{
    return standby_version_at(record, standby, UINT64_MAX);
}

const Drover__StandbyMachine *standby_version_machine(const Drover__Standby *standby,
                                                      const Drover__StandbyVersion *version)
{
    const Drover__StandbyMachine *machine = version->machine;
    for (size_t i = 0; version->machine == NULL && i < standby->n_versions && standby->versions[i] != version; i++) {
        machine = standby->versions[i]->machine != NULL ? standby->versions[i]->machine : machine;
    }
    CHECK(machine != NULL); /* the first one has its own */
    return machine;
}

bool standby_version_is_present(const Drover__ClusterState *record, const Drover__Standby *standby,
                                const Drover__StandbyVersion *version)
{
    const Drover__VmRecord *vm = standby_vm(record, standby);
    const Drover__VmSpec *then = standby_version_machine(standby, version)->spec;
    if (vm == NULL || vm->owner_host_id != 0 || version->snapshot_id == 0 ||
        vm_revision(vm->spec) != vm_revision(then)) {
        return false; /* disks that went back to a snapshot have other devices, so the description differs */
    }
    size_t count = 0;
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__DiskSnapshot *snapshot =
            disk->vm_id == vm->vm_id ? snapshot_find(disk, version->snapshot_id) : NULL;
        count += snapshot != NULL && snapshot_is_taken(snapshot) && snapshot->still_epoch == vm->epoch_high + 1 &&
                 snapshot->size_bytes == disk->size_bytes;
    }
    return count == version->n_disks;
}

const Drover__HostRecord *standby_sender(const Drover__ClusterState *record, const Drover__Standby *standby)
{
    const Drover__StandbyVersion *newest = standby_latest(record, standby);
    const Drover__StandbyVersion *base = standby_version_by_id(standby, standby_heard(standby)->has);
    const Drover__HostRecord *best = NULL;
    unsigned most = 0;
    for (size_t i = 0; newest != NULL && i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        const Drover__StandbyMachine *machine = standby_version_machine(standby, newest);
        if (host->state != DROVER__HOST_STATE__HOST_STATE_UP || !standby_version_is_on(record, standby, newest, host)) {
            continue;
        }
        unsigned worth = base != NULL && standby_version_is_on(record, standby, base, host) ? 100 : 1;
        for (size_t k = 0; k < machine->n_images; k++) {
            const Drover__ImageRecord *image = image_find_name(record, machine->images[k]->name);
            worth += image != NULL && image_is_on(image, host->host_id);
        }
        best = worth > most ? host : best;
        most = worth > most ? worth : most;
    }
    return best;
}
