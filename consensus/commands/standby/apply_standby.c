/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a VM that two sites have, as the leader decides them (node-agent/decide/standby/standby_plan.h) or people order them. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/standby/recovery_point.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/spec/vm_spec_hardware.h"
#include "consensus/state/image/image.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_pool.h"
#include "consensus/state/storage/snapshot.h"
#include "proto/machine.h"

#define IMAGES_MAX  (LIMIT_VM_CDROMS + 2)
#define COMPARE_MS  (30 * STANDBY_DAY_MS)
#define VOLUMES_MAX 12000u /* of versions: a host takes some 20,000, and VMs need theirs */
#define GONE_MAX    16u

/* One step of one VM; `standby` is the step's copy. */
struct turn {
    struct apply_step *step;
    const Drover__StandbyTurn *order;
    const Drover__Site *site;
    Drover__Standby *standby;
    const Drover__VmRecord *vm; /* NULL: none here */
    uint64_t now_ms;
};

static int refuse_late(const struct turn *turn)
{
    return step_refuse(turn->step, DROVER_ECONFLICT, "standby_changed",
                       "the standby of VM '%s{vm}' has changed since the request", turn->standby->name);
}

static int set_wanted(const struct turn *turn, Drover__VmWanted wanted)
{
    Drover__VmRecord *vm = turn->vm != NULL ? step_edit_vm(turn->step, turn->vm->vm_id) : NULL;
    if (vm != NULL) {
        record_free(TAKE(vm->next_start));
        vm->wanted = wanted;
    }
    return vm == NULL && turn->vm != NULL ? -ENOMEM : 0;
}

/* ---- the site whose VM it is --------------------------------------------------------- */

/* A stopped VM may have been given options that raise its machine version only at its next start. */
static uint32_t offered_machine(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    uint32_t least = record->level >= VM_SPEC_HARDWARE_LEVEL ? vm_spec_machine_least(vm->spec) : 0;
    return least >= MACHINE_WITH_WATCHDOG && least > vm->machine ? least : vm->machine;
}

/* As its snapshot has the disks. */
static Drover__StandbyVersion *describe_version(const struct turn *turn)
{
    const Drover__VmSpec *spec = turn->vm->spec;
    Drover__StandbyVersion version = DROVER__STANDBY_VERSION__INIT;
    Drover__StandbyMachine machine = DROVER__STANDBY_MACHINE__INIT;
    Drover__BackupDisk disks[LIMIT_VM_DISKS + 1], *disk_list[LIMIT_VM_DISKS + 1];
    Drover__StandbyImage images[IMAGES_MAX], *image_list[IMAGES_MAX];
    const char *name = NULL;
    char uuid[ID_TEXT_SIZE];
    for (size_t i = 0; i <= spec->n_disks; i++) {
        const Drover__DiskRecord *disk =
            step_disk(turn->step, i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id);
        const Drover__DiskSnapshot *snapshot = disk != NULL ? snapshot_find(disk, turn->step->index) : NULL;
        if (snapshot != NULL) {
            Drover__BackupDisk *one = disk_list[version.n_disks] = &disks[version.n_disks];
            drover__backup_disk__init(one);
            one->place = snapshot->place;
            one->vm_disk = i < spec->n_disks ? (uint32_t)i + 1 : 0;
            one->size_bytes = snapshot->size_bytes;
            version.n_disks++;
        }
    }
    for (unsigned i = 0; machine.n_images < IMAGES_MAX && (name = image_in_spec(spec, i)) != NULL; i++) {
        const Drover__ImageRecord *image = image_find_name(turn->step->record, name);
        if (image != NULL) {
            Drover__StandbyImage *one = image_list[machine.n_images] = &images[machine.n_images];
            drover__standby_image__init(one);
            one->name = image->name;
            one->sha256 = image->sha256;
            one->size_bytes = image->size_bytes;
            machine.n_images++;
        }
    }
    machine.spec = turn->vm->spec;
    machine.machine = offered_machine(turn->step->record, turn->vm);
    machine.places = turn->vm->places;
    machine.clock = turn->vm->clock;
    machine.images = image_list;
    if (spec->uuid[0] == '\0' && spec->firmware[0] != '\0') { /* it was made before descriptions had it */
        id_uuid_make_text(spec->name, turn->vm->vm_id, uuid);
        machine.uuid = uuid;
    }
    version.id = version.uid = turn->order->uid;
    version.snapshot_id = turn->step->index;
    version.unix_ms = turn->now_ms;
    version.stopped =
        turn->standby->move == STANDBY_MOVE(STOPS) ? !turn->standby->move_runs : !standby_vm_is_used(turn->vm);
    version.disks = disk_list;
    version.machine = &machine;
    return record_copy(&version);
}

/* A refusal is noted, for both sites to see. True: it is being taken. */
static bool take_snapshot(const struct turn *turn, Drover__SnapshotTake *take, int *ret_rv)
{
    take->vm_id = turn->vm->vm_id;
    take->uid = turn->order->uid;
    turn->step->stores_refusal = true;
    int rv = apply_snapshot_take(turn->step, take); /* changes nothing unless it succeeds */
    turn->step->stores_refusal = false;
    const struct error refusal = step_reason_take_refusal(turn->step);
    step_standby_problem(turn->step, turn->standby, rv != 0 ? REASON_REFUSAL(&refusal) : NULL);
    *ret_rv = rv == -ENOMEM ? rv : 0;
    return rv == 0;
}

static int take(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
    char name[LIMIT_NAME_SIZE];
    int rv = 0;
    if (!standby->ours || turn->vm == NULL || standby_vm_unfit(turn->step->record, turn->vm) != NULL ||
        standby->n_versions >= STANDBY_VERSIONS_MAX) {
        return refuse_late(turn);
    }
    (void)snprintf(name, sizeof(name), "standby-%" PRIu64, turn->step->index);
    take.name = name;
    take.standby = true;
    standby->tried_unix_ms = turn->now_ms;
    take.quick = turn->now_ms - standby->frozen_unix_ms < STANDBY_HOUR_MS;
    if (!take_snapshot(turn, &take, &rv)) {
        return rv;
    }
    Drover__StandbyVersion *version = describe_version(turn);
    if (version == NULL) {
        return -ENOMEM;
    }
    step_standby_add_version(turn->step, standby, version);
    step_set_string(turn->step, &standby->name, turn->vm->spec->name);
    standby->frozen_unix_ms = take.quick ? standby->frozen_unix_ms : turn->now_ms;
    standby->answered = standby_heard(standby)->asked;
    standby->asked_unix_ms = turn->now_ms;
    return 0;
}

static int same(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    const Drover__StandbyVersion *newest = standby_latest(turn->step->record, standby);
    bool had = newest != NULL && strcmp(standby_heard(standby)->has, newest->id) == 0;
    if (!standby->ours || newest == NULL || (had && !standby_version_is_present(turn->step->record, standby, newest))) {
        return refuse_late(turn);
    }
    standby->answered = standby_heard(standby)->asked;
    standby->asked_unix_ms = turn->now_ms;
    standby->fresh_unix_ms = had ? turn->now_ms : standby->fresh_unix_ms;
    return 0;
}

static int drop(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    size_t count = standby->n_versions;
    if (standby->ours && count > 0 && strcmp(standby->versions[count - 1]->uid, turn->order->uid) == 0) {
        standby->answered = 0; /* that was the answer */
    }
    if (turn->order->text[0] != '\0') {
        step_standby_problem(turn->step, standby, REASON_REPORTED(turn->order->text));
    }
    return recovery_point_drop(turn->step, standby, turn->order->uid, false);
}

static int move(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    const Drover__StandbyNews *news = standby_heard(standby);
    const char *site = turn->site->name, *name = standby->name;
    if (!standby->ours || turn->vm == NULL) {
        return step_refuse(turn->step, DROVER_EWRONGSTATE, "vm_at_other_site",
                           "VM '%s{vm}' is active at site '%s{site}': run 'drover standby switchover %s' there", name,
                           site, name);
    }
    if (standby->move != STANDBY_MOVE(NONE)) {
        return 0;
    }
    const char *why =
        !standby_site_answers(turn->site, turn->now_ms) ? "the site is not responding"
        : news->ours
            ? "the VM was also started there: resolve the split brain with 'drover standby resolve' at that site"
        : news->turn == 0
            ? "the site does not know the VM. If the site was reinstalled, run 'drover standby set --take-new' there"
        : standby_vm_unfit(turn->step->record, turn->vm) != NULL ? standby_vm_unfit(turn->step->record, turn->vm)
                                                                 : news->refuses;
    if (why[0] != '\0') {
        return step_refuse(turn->step, DROVER_EWRONGSTATE, "switchover_not_possible",
                           "cannot switch VM '%s{vm}' over to site '%s{site}': %s", name, site, why);
    }
    standby->move = STANDBY_MOVE(COPIES);
    standby->move_index = turn->step->index;
    standby->move_runs = standby_vm_is_used(turn->vm);
    standby->tried_unix_ms = 0;
    step_standby_event(turn->step, EVENT_SWITCHOVER_BEGUN, standby, .vm = name, .site = site);
    return 0;
}

static int stop(const struct turn *turn)
{
    if (turn->standby->move != STANDBY_MOVE(COPIES) || turn->vm == NULL) {
        return refuse_late(turn);
    }
    turn->standby->move = STANDBY_MOVE(STOPS);
    turn->standby->move_runs = turn->vm->next_start != NULL ||
                               turn->vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
                               turn->vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
    turn->standby->tried_unix_ms = 0;
    return set_wanted(turn, DROVER__VM_WANTED__VM_WANTED_STOPPED);
}

static int give(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    const Drover__StandbyVersion *last = standby->n_versions > 0 ? standby->versions[standby->n_versions - 1] : NULL;
    if (standby->move != STANDBY_MOVE(STOPS) || last == NULL || standby_vm_is_used(turn->vm) ||
        !standby_version_is_present(turn->step->record, standby, last) ||
        strcmp(standby_heard(standby)->has, last->id) != 0) {
        return refuse_late(turn);
    }
    step_standby_turn(turn->step, standby, false, standby->turn + 1);
    standby->move = STANDBY_MOVE(GIVEN);
    standby->kept = true; /* the other site has all of it */
    standby->fresh_unix_ms = standby->asked_unix_ms = turn->now_ms;
    return 0;
}

/* With its disks as they are: it still runs here, or neither site has it as its own. */
static bool take_back(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    const Drover__StandbyNews *news = standby_heard(standby);
    bool twice = standby->twice;
    bool nowhere = !news->ours && news->move == STANDBY_MOVE(NONE) && standby_site_answers(turn->site, turn->now_ms) &&
                   !standby_is_being_taken(standby);
    if (turn->vm == NULL || (!twice && !nowhere)) {
        return false;
    }
    step_standby_abandon(turn->step, standby);
    step_standby_turn(turn->step, standby, true, (news->turn > standby->turn ? news->turn : standby->turn) + !twice);
    standby->twice = twice;
    step_standby_event(turn->step, EVENT_STANDBY_TAKEN_BACK, standby, .vm = standby->name);
    return true;
}

static int stay(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    bool stopped = standby->move == STANDBY_MOVE(STOPS) && standby->move_runs;
    if (!standby->ours && take_back(turn)) {
        return 0;
    }
    if (!standby->ours) {
        return step_refuse(
            turn->step, DROVER_EWRONGSTATE, "vm_at_other_site",
            "VM '%s{vm}' is already active at site '%s{site}': run 'drover standby switchover %s' there to fail back",
            standby->name, turn->site->name, standby->name);
    }
    if (standby->move != STANDBY_MOVE(NONE)) {
        step_standby_event(turn->step, EVENT_SWITCHOVER_CANCELLED, standby, .vm = standby->name,
                           .site = turn->site->name, .reason = turn->order->text);
    }
    standby->move = STANDBY_MOVE(NONE);
    return stopped ? set_wanted(turn, DROVER__VM_WANTED__VM_WANTED_RUNNING) : 0;
}

static int follow(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    if (!standby->ours) {
        return 0;
    }
    if (standby_vm_is_used(turn->vm)) {
        return step_refuse(turn->step, DROVER_EINUSE, "vm_running",
                           "VM '%s{vm}' is running here: shut it down first ('drover vm shutdown %s{other_vm}')",
                           standby->name, turn->vm->spec->name);
    }
    if (turn->vm != NULL && !standby_heard(standby)->ours) {
        return step_refuse(turn->step, DROVER_EWRONGSTATE, "vm_not_at_other_site",
                           "site '%s{site}' is not the active site of VM '%s{vm}': 'drover standby switchover %s' "
                           "makes it the active site",
                           turn->site->name, standby->name, standby->name);
    }
    if (standby->twice) {
        step_standby_event(turn->step, EVENT_SPLIT_BRAIN_YIELDED, standby, .vm = standby->name,
                           .site = turn->site->name);
    }
    step_standby_turn(turn->step, standby, false, standby->turn);
    return 0;
}

/* ---- the site that follows ----------------------------------------------------------- */

static int ask(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    if (standby->ours) {
        return step_refuse(
            turn->step, DROVER_EWRONGSTATE, "vm_at_this_site",
            "VM '%s{vm}' is active at this site: run the command at site '%s{site}', which replicates it",
            standby->name, turn->site->name);
    }
    standby->asked = turn->now_ms > standby->asked ? turn->now_ms : standby->asked + 1;
    standby->asked_unix_ms = turn->now_ms;
    standby->awaits = true;
    if (turn->order->changed_index == 0) {
        step_standby_problem(turn->step, standby, NULL); /* a person asks, and waits for the next try's result */
    }
    return 0;
}

static size_t count_volumes(const Drover__ClusterState *record)
{
    size_t count = 0;
    for (size_t i = 0; i < record->n_standbys; i++) {
        for (size_t k = 0; k < record->standbys[i]->n_versions; k++) {
            count += record->standbys[i]->versions[k]->n_disks;
        }
    }
    return count;
}

static void choose_pools(const struct turn *turn, const Drover__StandbyVersion *incoming)
{
    const Drover__ClusterState *record = turn->step->record;
    for (size_t i = 0; i < incoming->n_disks; i++) {
        const Drover__PoolRecord *pool =
            standby_pool_choose(record, turn->standby, incoming->disks[i], standby_host(record, turn->standby));
        if (pool->pool_id != POOL_BUILTIN_ID) {
            step_set_string(turn->step, &incoming->disks[i]->pool, pool->name);
        }
    }
}

static int receive(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    const Drover__StandbyNews *news = standby_heard(standby);
    const Drover__StandbyVersion *newest = standby_latest(turn->step->record, standby);
    char uid[STANDBY_ID_SIZE];
    if (standby->ours || news->offer == NULL || standby->incoming != NULL) {
        return refuse_late(turn);
    }
    standby->tried_unix_ms = turn->now_ms;
    if (standby->n_versions >= STANDBY_VERSIONS_MAX || standby->n_gone >= GONE_MAX ||
        count_volumes(turn->step->record) >= VOLUMES_MAX) {
        step_standby_problem(turn->step, standby, REASON(STANDBY_VERSION_LIMIT));
        return 0;
    }
    Drover__StandbyVersion *incoming = standby->incoming = record_copy(news->offer);
    if (incoming == NULL) {
        return -ENOMEM;
    }
    standby_id_make(turn->step->record, standby->key, turn->step->index, uid);
    step_set_string(turn->step, &incoming->uid, uid);
    step_set_string(turn->step, &standby->host, turn->order->host);
    choose_pools(turn, incoming);
    step_standby_problem(turn->step, standby, NULL);
    /* Whatever the other site says of its age: it is not older than the question, and one that nobody asked for is of now. */
    uint64_t least_ms = newest == NULL ? 0 : standby->awaits ? standby->asked_unix_ms : turn->now_ms;
    incoming->unix_ms = incoming->unix_ms > least_ms ? incoming->unix_ms : least_ms;
    incoming->compared = newest != NULL && news->move == STANDBY_MOVE(NONE) && standby->compared_unix_ms != 0 &&
                         turn->now_ms - standby->compared_unix_ms > COMPARE_MS;
    return 0;
}

static int fresh(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    standby->awaits = standby->full = false;
    standby->fresh_unix_ms = standby->asked_unix_ms;
    step_standby_problem(turn->step, standby, NULL);
    return 0;
}

static int keep(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
    char name[LIMIT_NAME_SIZE];
    int rv = 0;
    bool runs = turn->vm != NULL && turn->vm->owner_host_id != 0;
    if (!standby->ours && runs != (bool)standby->twice) {
        step_standby_twice(turn->step, standby, runs); /* its host had not been off with the others */
        return 0;
    }
    if (standby->ours || turn->vm == NULL || runs) {
        return refuse_late(turn);
    }
    if (standby_vm_is_used(turn->vm)) {
        return set_wanted(turn, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    }
    if (turn->order->uid[0] == '\0') {
        standby->kept = true;
        step_standby_event(turn->step, EVENT_STANDBY_DISKS_KEPT, standby, .vm = standby->name,
                           .local_vm = turn->vm->spec->name);
        return 0;
    }
    (void)snprintf(name, sizeof(name), "before-%.32s-%" PRIu64, turn->site->name, turn->step->index);
    take.name = name;
    standby->frozen_unix_ms =
        turn->now_ms; /* not `tried_unix_ms`: versions come, also while this fails again and again */
    standby->kept_id = take_snapshot(turn, &take, &rv) ? turn->step->index : 0;
    return rv;
}

static int host_lost(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    const Drover__HostRecord *heir = standby_pool_heir(turn->step->record, standby);
    if (heir != NULL) {
        step_standby_abandon(turn->step, standby); /* the removed host may still write to that one */
        step_set_string(turn->step, &standby->host, heir->name);
        return 0;
    }
    int rv = 0;
    for (size_t i = standby->n_versions; rv == 0 && i > 0; i--) {
        rv = standby->versions[i - 1]->snapshot_id == 0
                 ? recovery_point_drop(turn->step, standby, standby->versions[i - 1]->uid, true)
                 : 0;
    }
    record_free(TAKE(standby->incoming));
    while (standby->n_gone > 0) {
        record_free(standby->gone[--standby->n_gone]);
    }
    record_clear_string(&standby->host);
    standby->fresh_unix_ms = standby->ours ? standby->fresh_unix_ms : 0;
    standby->since_unix_ms = turn->now_ms;
    return rv;
}

static int test(const struct turn *turn)
{
    Drover__Standby *standby = turn->standby;
    const Drover__StandbyVersion *newest = standby_latest(turn->step->record, standby);
    Drover__StandbyTest test = DROVER__STANDBY_TEST__INIT;
    if (standby->ours) {
        return step_refuse(
            turn->step, DROVER_EWRONGSTATE, "vm_at_this_site",
            "VM '%s{vm}' is active at this site: run the command at site '%s{site}', which has its standby",
            standby->name, turn->site->name);
    }
    if (newest == NULL || newest->snapshot_id != 0) {
        return step_refuse(
            turn->step, DROVER_EWRONGSTATE, "recovery_point_missing",
            "no recovery point of VM '%s{vm}' has arrived from site '%s{site}' since the VM last ran here",
            standby->name, turn->site->name);
    }
    for (size_t i = 0; i < newest->n_disks; i++) {
        if (newest->disks[i]->pool[0] != '\0') {
            return step_refuse(
                turn->step, DROVER_EWRONGSTATE, "pool_unsupported",
                "cannot test VM '%s{vm}' automatically in pool '%s{pool}': use 'drover standby inspect %s'",
                standby->name, newest->disks[i]->pool, standby->name);
        }
    }
    if (standby_version_machine(standby, newest)->spec->container) {
        return step_refuse(
            turn->step, DROVER_EWRONGSTATE, "operation_needs_vm",
            "cannot test container '%s{vm}' automatically, because the test boots a VM: use 'drover standby "
            "inspect %s'",
            standby->name, standby->name);
    }
    if (standby_version_machine(standby, newest)->spec->n_nics == 0) {
        return step_refuse(
            turn->step, DROVER_EWRONGSTATE, "vm_has_no_nic",
            "cannot test VM '%s{vm}' automatically, because it has no NIC to detect its boot: use 'drover "
            "standby inspect %s'",
            standby->name, standby->name);
    }
    const Drover__HostRecord *host = standby_host(turn->step->record, standby);
    if (host == NULL || host->state != DROVER__HOST_STATE__HOST_STATE_UP ||
        standby_is_locked(turn->step->record, standby)) {
        return step_refuse(turn->step, DROVER_EWRONGSTATE, "host_unavailable",
                           "host '%s{host}', which stores the recovery points of VM '%s{vm}', is offline or locked: "
                           "see 'drover cluster status'",
                           standby->host, standby->name);
    }
    uint64_t bytes = standby_version_machine(standby, newest)->spec->memory_bytes;
    for (size_t i = 0; i < turn->step->record->n_vms; i++) {
        const Drover__VmRecord *vm = turn->step->record->vms[i];
        bytes += vm->owner_host_id == host->host_id ? vm->spec->memory_bytes : 0;
    }
    if (bytes > host->memory_bytes) {
        return step_refuse(turn->step, DROVER_ENOCAPACITY, "host_memory_insufficient",
                           "host '%s{host}' has too little free memory for VM '%s{vm}': stop other VMs there first",
                           host->name, standby->name);
    }
    test.uid = newest->uid;
    test.begun_unix_ms = turn->now_ms;
    record_free(standby->test);
    standby->test = record_copy(&test);
    return standby->test != NULL ? 0 : -ENOMEM;
}

static int release(const struct turn *turn)
{
    bool any = false;
    for (size_t i = 0; i < turn->standby->n_versions; i++) {
        any |= turn->standby->versions[i]->held;
        turn->standby->versions[i]->held = false;
    }
    if (any) {
        step_standby_event(turn->step, EVENT_RECOVERY_POINTS_RELEASED, turn->standby, .vm = turn->standby->name);
    }
    return 0;
}

static int leave(const struct turn *turn)
{
    step_standby_abandon(turn->step, turn->standby);
    turn->standby->leaves = true;
    bool stopped = turn->standby->move == STANDBY_MOVE(STOPS) && turn->standby->move_runs;
    return stopped ? set_wanted(turn, DROVER__VM_WANTED__VM_WANTED_RUNNING) : 0;
}

static int forget(const struct turn *turn)
{
    const Drover__Standby *standby = turn->standby;
    if (standby->ours || standby_heard(standby)->turn != 0) {
        return step_refuse(turn->step, DROVER_EINUSE, "vm_still_replicated",
                           "VM '%s{vm}' still exists at %s: delete it, or exclude it from replication ('drover vm set "
                           "%s --no-standby')",
                           standby->name, standby->ours ? "this site" : "the other site", standby->name);
    }
    step_standby_event(turn->step, EVENT_RECOVERY_POINTS_DELETED, standby, .vm = standby->name,
                       .site = turn->site->name);
    return leave(turn);
}

static int turn_vm(const struct turn *turn)
{
    switch (turn->order->step) {
    case STANDBY_STEP(TAKE):
        return take(turn);
    case STANDBY_STEP(SAME):
        return same(turn);
    case STANDBY_STEP(DROP):
        return drop(turn);
    case STANDBY_STEP(MOVE):
        return move(turn);
    case STANDBY_STEP(STOP):
        return stop(turn);
    case STANDBY_STEP(GIVE):
        return give(turn);
    case STANDBY_STEP(STAY):
        return stay(turn);
    case STANDBY_STEP(FOLLOW):
        return follow(turn);
    case STANDBY_STEP(ASK):
        return ask(turn);
    case STANDBY_STEP(RECEIVE):
        return receive(turn);
    case STANDBY_STEP(ABANDON):
        step_standby_abandon(turn->step, turn->standby);
        return 0;
    case STANDBY_STEP(FRESH):
        return fresh(turn);
    case STANDBY_STEP(KEEP):
        return keep(turn);
    case STANDBY_STEP(HOST_LOST):
        return host_lost(turn);
    case STANDBY_STEP(PROBLEM):
        turn->standby->tried_unix_ms = turn->now_ms;
        step_standby_problem(turn->step, turn->standby, REASON_REPORTED(turn->order->text));
        return 0;
    case STANDBY_STEP(TEST):
        return test(turn);
    case STANDBY_STEP(RELEASE):
        return release(turn);
    case STANDBY_STEP(LEAVE):
        return leave(turn);
    case STANDBY_STEP(FORGET):
        return forget(turn);
    default:
        return step_refuse(turn->step, DROVER_EBADINPUT, "standby_step_unknown", "unknown standby action");
    }
}

/* ---- of a site ----------------------------------------------------------------------- */

/* Its key follows from its first card's address, which it keeps at both sites, in the bin and in backups: if it comes back from any of
 * these, the other site knows it again, and may have started it. */
static int add(struct apply_step *step, const Drover__Site *site, uint64_t vm_id)
{
    const Drover__VmRecord *vm = step_vm(step, vm_id);
    char key[STANDBY_ID_SIZE];
    if (vm == NULL || site->dials || site->ended || standby_of_vm(step->record, vm_id) != NULL ||
        step->record->n_standbys >= STANDBYS_MAX) {
        return step_refuse(step, DROVER_ECONFLICT, "standby_not_needed", "the VM needs no standby, or already has one");
    }
    standby_id_make(step->record, vm->spec->n_nics > 0 ? vm->spec->nics[0]->mac : "vm",
                    vm->spec->n_nics > 0 ? 0 : vm_id, key);
    const Drover__Standby *before = standby_find(step->record, site->site_id, key);
    bool vacant = before != NULL && standby_vm(step->record, before) == NULL;
    if (vacant && (before->leaves ? before->n_versions > 0 : before->ours)) {
        return step_refuse(step, DROVER_ECONFLICT, "standby_being_removed",
                           "the previous standby of this VM is still being removed");
    }
    bool follows = vacant && !before->leaves;
    if (before != NULL && !follows) {
        standby_id_make(step->record, "another vm", step->index, key);
    }
    Drover__Standby *standby =
        follows ? step_standby_edit(step, before) : step_standby_new(step, site->site_id, key, vm->spec->name);
    if (standby == NULL) {
        return -ENOMEM;
    }
    standby->vm_id = vm_id;
    standby->kept = false;
    standby->kept_id = 0;
    if (!follows) {
        step_standby_turn(step, standby, true, 1);
    }
    return 0;
}

static int carry(struct apply_step *step, const Drover__Site *site)
{
    for (size_t i = 0; i < step->record->n_standbys; i++) {
        const Drover__Standby *before = step->record->standbys[i];
        Drover__Standby *standby =
            before->site_id == site->site_id && before->ours ? step_standby_edit(step, before) : NULL;
        if (standby != NULL) {
            standby->carry = true;
        }
    }
    return 0;
}

static int turn_site(struct apply_step *step, const Drover__StandbyTurn *order, const Drover__Site *before)
{
    for (size_t i = 0; order->step == STANDBY_STEP(SITE_GONE) && i <= step->record->n_standbys; i++) {
        if (!before->ended || (i < step->record->n_standbys && step->record->standbys[i]->site_id == before->site_id)) {
            return step_refuse(step, DROVER_EINUSE, "site_in_use", "site '%s{site}' is still in use", before->name);
        }
    }
    Drover__Site *site = step_standby_site(step, before);
    if (site == NULL) {
        return -ENOMEM;
    }
    step->standbys.site_gone = order->step == STANDBY_STEP(SITE_GONE);
    if (order->step == STANDBY_STEP(WAITED) && site->waits_index != 0 && site->waits_index == order->changed_index) {
        site->waits_index = 0;
        step_event(step, EVENT_SITE_NOT_HEARD, STEP_CLUSTER, .site = site->name);
    } else if (order->step == STANDBY_STEP(LATE) && !site->late) {
        site->late = true;
        step_event(step, EVENT_STANDBY_LATE, STEP_CLUSTER, .reason = order->text);
    } else if (order->step == STANDBY_STEP(IN_TIME) && site->late) {
        site->late = false;
        step_event(step, EVENT_STANDBY_IN_TIME, STEP_CLUSTER, .site = site->name);
    }
    return 0;
}

int apply_standby_turn(struct apply_step *step, const Drover__StandbyTurn *order)
{
    const Drover__Site *site = standby_site(step->record, order->site_id);
    const Drover__Standby *before = standby_find(step->record, order->site_id, order->key);
    if (site == NULL || (order->key[0] != '\0' && before == NULL)) {
        return step_refuse(step, DROVER_ENOTFOUND, "standby_not_found",
                           "the site or standby does not exist: see 'drover standby list'");
    }
    if (before == NULL) {
        return order->step == STANDBY_STEP(ADD)     ? add(step, site, order->vm_id)
               : order->step == STANDBY_STEP(CARRY) ? carry(step, site)
                                                    : turn_site(step, order, site);
    }
    const struct turn turn = {step,
                              order,
                              site,
                              step_standby_edit(step, before),
                              standby_vm(step->record, before),
                              step->command->at_unix_ms};
    if (turn.standby == NULL) {
        return -ENOMEM;
    }
    bool ends = order->step == STANDBY_STEP(DROP) || order->step == STANDBY_STEP(HOST_LOST);
    return (order->changed_index != 0 && order->changed_index != before->changed_index) || (before->leaves && !ends)
               ? refuse_late(&turn)
               : turn_vm(&turn);
}
