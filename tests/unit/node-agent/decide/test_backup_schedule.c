/* SPDX-License-Identifier: Apache-2.0 */
/* When VMs are backed up, which backups are left after a year and a half, and which is started to see whether it works. */
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/support/unit.h"

#include <stdlib.h>
#include <string.h>

#include "node-agent/decide/backup/backup_schedule.h"
#include "node-agent/decide/backup/restore_test_plan.h"
#include "node-agent/decide/backup/repository_check.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "tests/unit/support/disk_world.h"

#define MINUTE_MS UINT64_C(60000)
#define DAY_MS    (1440 * MINUTE_MS)
#define NIGHTS    550u
#define MIDNIGHT  (UINT64_C(20444) * DAY_MS) /* 2025-12-22, a Monday */

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

/* ---- kept -------------------------------------------------------------------------- */

struct shelf {
    Drover__BackupRecord backups[NIGHTS + 1], *list[NIGHTS + 1];
    Drover__ClusterState record;
};

static struct shelf *shelf_create(void)
{
    struct shelf *shelf = calloc(1, sizeof(*shelf));
    assert_non_null(shelf);
    drover__cluster_state__init(&shelf->record);
    shelf->record.backups = shelf->list;
    return shelf;
}

static Drover__BackupRecord *add(struct shelf *shelf, unsigned number, uint64_t unix_ms)
{
    Drover__BackupRecord *backup = &shelf->backups[number];
    drover__backup_record__init(backup);
    backup->backup_id = number + 1;
    backup->vm_id = 1;
    backup->state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    backup->unix_ms = unix_ms;
    shelf->list[shelf->record.n_backups++] = backup;
    return backup;
}

static void drop(struct shelf *shelf, const uint64_t *ids, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < shelf->record.n_backups; i++) {
        bool gone = false;
        for (size_t k = 0; k < count; k++) {
            gone |= shelf->list[i]->backup_id == ids[k];
        }
        shelf->list[kept] = shelf->list[i];
        kept += !gone;
    }
    shelf->record.n_backups = kept;
}

static size_t clean(struct shelf *shelf, const Drover__BackupRecord *backup)
{
    uint64_t ids[BACKUP_GONE_MAX];
    size_t count = backup_schedule_gone(&shelf->record, backup, ids);
    drop(shelf, ids, count);
    return count;
}

static void test_days_weeks_and_months_are_kept(void **state)
{
    struct shelf *shelf = shelf_create();
    unsigned week = 0, month = 0;
    (void)state;
    for (unsigned i = 0; i < NIGHTS; i++) {
        (void)clean(shelf, add(shelf, i, MIDNIGHT + i * DAY_MS));
    }
    uint64_t newest_ms = shelf->list[shelf->record.n_backups - 1]->unix_ms;
    for (size_t i = 0; i < shelf->record.n_backups; i++) {
        uint64_t age = (newest_ms - shelf->list[i]->unix_ms) / DAY_MS;
        week += age < 7;
        month += age < 28;
    }
    assert_int_equal(week, 7);
    assert_in_range(month, 9, 11);
    assert_in_range(shelf->record.n_backups, 7 + 3 + 10, 7 + 4 + 12);
    uint64_t oldest = (newest_ms - shelf->list[0]->unix_ms) / DAY_MS;
    assert_in_range(oldest, 300, 366); /* eleven months before this one */
    free(shelf);
}

static void test_what_was_taken_by_hand_stays_for_two_days(void **state)
{
    struct shelf *shelf = shelf_create();
    (void)state;
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(clean(shelf, add(shelf, i, MIDNIGHT + i * 60 * MINUTE_MS)), 0);
    }
    assert_int_equal(clean(shelf, add(shelf, 5, MIDNIGHT + 2 * DAY_MS)),
                     0); /* in which there was one day without any, or a wrong clock */
    assert_int_equal(clean(shelf, add(shelf, 6, MIDNIGHT + 3 * DAY_MS)), 4);
    assert_int_equal(shelf->record.n_backups, 3);
    free(shelf);
}

static void test_one_that_a_disk_is_filled_from_stays(void **state)
{
    struct shelf *shelf = shelf_create();
    Drover__DiskBackup from = DROVER__DISK_BACKUP__INIT;
    Drover__DiskRecord disk = DROVER__DISK_RECORD__INIT, *disks[] = {&disk};
    (void)state;
    (void)add(shelf, 0, MIDNIGHT);
    (void)add(shelf, 1, MIDNIGHT + MINUTE_MS);
    (void)add(shelf, 2, MIDNIGHT + 5 * DAY_MS);
    Drover__BackupRecord *last = add(shelf, 3, MIDNIGHT + 6 * DAY_MS);
    from.backup_id = 1;
    disk.backup = &from;
    shelf->record.disks = disks;
    shelf->record.n_disks = 1;
    assert_int_equal(clean(shelf, last), 0);
    disk.backup = NULL;
    assert_int_equal(clean(shelf, last), 1);
    free(shelf);
}

/* Ten backups of VM 1, which was deleted; from then on VM 2 is there. */
static struct shelf *shelf_with_deleted(uint64_t vm_id)
{
    static Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    static Drover__VmRecord vm = DROVER__VM_RECORD__INIT, *vms[] = {&vm};
    struct shelf *shelf = shelf_create();
    vm.vm_id = 2;
    shelf->record.vms = vms;
    shelf->record.n_vms = 1;
    for (unsigned i = 0; i < 10; i++) {
        Drover__BackupRecord *backup = add(shelf, i, MIDNIGHT + i * DAY_MS);
        backup->spec = &spec;
        backup->vm_id = vm_id;
    }
    return shelf;
}

/* Another night in which the cluster backs up VM 2. */
static void pass_night(struct shelf *shelf, unsigned night, uint64_t unix_ms)
{
    Drover__BackupRecord *backup = add(shelf, night, unix_ms);
    backup->vm_id = 2;
    backup->spec = shelf->backups[0].spec;
    (void)clean(shelf, backup);
}

static size_t count_deleted(const struct shelf *shelf)
{
    size_t count = 0;
    for (size_t i = 0; i < shelf->record.n_backups; i++) {
        count += shelf->list[i]->vm_id != 2;
    }
    return count;
}

static void test_those_of_a_deleted_vm_go_one_after_the_other(void **state)
{
    struct shelf *shelf = shelf_with_deleted(1);
    uint64_t ids[BACKUP_GONE_MAX];
    unsigned night = 10;
    (void)state;
    assert_int_equal(backup_schedule_over(&shelf->record, 0, MIDNIGHT + 9 * DAY_MS, ids), 3); /* seven days are kept */
    for (; count_deleted(shelf) > 0; night++) {
        pass_night(shelf, night, MIDNIGHT + night * DAY_MS);
        drop(shelf, ids, backup_schedule_over(&shelf->record, 0, MIDNIGHT + night * DAY_MS, ids));
        assert_int_equal(count_deleted(shelf) == 0, night >= 374);
        assert_true(night < 400);
    }
    free(shelf);
}

/* From the first day on. Later it is that of one host of two, which also dates what it saves. */
static void test_a_clock_that_is_wrong_by_a_year_leaves_the_last_one(void **state)
{
    struct shelf *shelf = shelf_with_deleted(1);
    uint64_t ids[BACKUP_GONE_MAX];
    (void)state;
    for (unsigned night = 10; night < 340; night++) {
        pass_night(shelf, night, MIDNIGHT + (night + (night > 100 && night % 2 == 1 ? 366 : 0)) * DAY_MS);
        drop(shelf, ids, backup_schedule_over(&shelf->record, 0, MIDNIGHT + (night + 366) * DAY_MS, ids));
        assert_true(count_deleted(shelf) > 0);
    }
    free(shelf);
}

/* The new cluster's list has them all from one day on, and its own backups follow. */
static void test_what_another_cluster_has_left_stays(void **state)
{
    struct shelf *shelf = shelf_with_deleted(0);
    uint64_t ids[BACKUP_GONE_MAX];
    (void)state;
    for (unsigned night = 10; night < NIGHTS; night++) {
        pass_night(shelf, night, MIDNIGHT + (night + 366) * DAY_MS);
        assert_int_equal(backup_schedule_over(&shelf->record, 0, MIDNIGHT + (night + 366) * DAY_MS, ids), 0);
    }
    assert_int_equal(count_deleted(shelf), 10);
    free(shelf);
}

/* Each second night another host makes the backup, whose clock is a year ahead. */
static void test_two_clocks_take_no_more_than_two_places(void **state)
{
    struct shelf *shelf = shelf_create();
    (void)state;
    for (unsigned night = 0; night < 60; night++) {
        (void)clean(shelf, add(shelf, night, MIDNIGHT + night * DAY_MS));
    }
    uint64_t oldest = shelf->list[0]->backup_id;
    for (unsigned night = 60; night < 74; night++) {
        (void)clean(shelf, add(shelf, night, MIDNIGHT + (night + (night % 2) * 366) * DAY_MS));
    }
    assert_int_equal(shelf->list[0]->backup_id, oldest);
    free(shelf);
}

/* A day of it would do for what was made by hand just before. */
static void test_a_clock_that_jumps_ends_no_two_days(void **state)
{
    struct shelf *shelf = shelf_create();
    (void)state;
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(clean(shelf, add(shelf, i, MIDNIGHT + i * 60 * MINUTE_MS)), 0);
    }
    assert_int_equal(clean(shelf, add(shelf, 5, MIDNIGHT + 365 * DAY_MS)), 0);
    free(shelf);
}

/* ---- begun ------------------------------------------------------------------------- */

static uint64_t running_web(struct world *world)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};
    disk_world_hosts(world, 3);
    (void)disk_world_whole(world, "web");
    assert_done(disk_world_vm(world, "web", disks, sizes, 1));
    uint64_t vm_id = world->result.result_id;
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    return vm_id;
}

static void set(struct world *world)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupSet order = DROVER__BACKUP_SET__INIT;
    order.folder = text_of("/srv/backup");
    order.key = text_of("abc");
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &order;
    assert_done(world_apply(world, &command));
}

static int begin(struct world *world, uint64_t vm_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupBegin order = DROVER__BACKUP_BEGIN__INIT;
    order.vm_id = vm_id;
    order.uid = text_of("00000000000000ef");
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_BEGIN;
    command.backup_begin = &order;
    return world_apply(world, &command);
}

/* So many minutes after the first moment of VM 1 since the world's commands. */
static uint64_t next_at(const struct world *world, uint64_t host_id, int minutes)
{
    uint64_t moment_ms = world->now_unix_ms / DAY_MS * DAY_MS + 97 * MINUTE_MS;
    moment_ms += moment_ms <= world->now_unix_ms ? DAY_MS : 0;
    uint64_t now_ms = moment_ms + (uint64_t)(minutes + 1440) * MINUTE_MS - DAY_MS;
    struct daily_schedule_clock clock = {now_ms, now_ms / DAY_MS * DAY_MS, now_ms / DAY_MS * DAY_MS - DAY_MS};
    return backup_schedule_next(world->state, host_id, &clock);
}

static void test_each_vm_has_its_moment_of_the_night(void **state)
{
    struct world *world = *state;
    world->now_unix_ms = MIDNIGHT + 600 * MINUTE_MS;
    uint64_t vm_id = running_web(world);
    assert_int_equal(vm_id, 1);
    assert_int_equal(next_at(world, 1, 0), 0); /* nobody has said where they go */
    set(world);
    assert_int_equal(next_at(world, 1, -1), 0); /* not yet */
    assert_int_equal(next_at(world, 1, 0), vm_id);
    assert_int_equal(next_at(world, 2, 0), 0);       /* another host's */
    assert_int_equal(next_at(world, 1, 900), vm_id); /* it was missed */
    assert_done(begin(world, vm_id));
    assert_int_equal(next_at(world, 1, 0), 0); /* one is under way */
}

/* Its backups would be missing for a year, and nobody would hear of it. */
static void test_what_a_wrong_clock_dated_ahead_does_not_count(void **state)
{
    struct world *world = *state;
    const Drover__ClusterState *record = cluster_state_view(world->state);
    const Drover__VmRecord *late = NULL;
    world->now_unix_ms = MIDNIGHT + 365 * DAY_MS;
    uint64_t vm_id = running_web(world);
    set(world);
    assert_done(begin(world, vm_id));
    record->backups[0]->state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    assert_int_equal(backup_count_late(record, world->now_unix_ms, &late), 0);
    world->now_unix_ms = MIDNIGHT + 600 * MINUTE_MS;
    assert_int_equal(next_at(world, 1, 0), vm_id);
    assert_int_equal(backup_count_late(record, world->now_unix_ms, &late), 1);
    assert_true(backup_is_late(record, late, world->now_unix_ms));
    record->backups[0]->unix_ms = world->now_unix_ms + 1200 * MINUTE_MS; /* other hosts' clocks may differ a little */
    assert_int_equal(next_at(world, 1, 0), 0);
    assert_int_equal(backup_count_late(record, world->now_unix_ms, &late), 0);
}

static uint64_t last_of_the_one(const Drover__ClusterState *record)
{
    size_t count = 0;
    uint64_t *ids = backup_last_of_each(record, &count);
    assert_non_null(ids);
    assert_in_range(count, 0, 1);
    uint64_t last = count > 0 ? ids[0] : 0;
    free(ids);
    return last;
}

static void test_the_last_backup_is_one_that_is_done_and_there(void **state)
{
    (void)state;
    Drover__BackupRecord older = DROVER__BACKUP_RECORD__INIT, newer, *both[] = {&older, &newer};
    Drover__ClusterState record = DROVER__CLUSTER_STATE__INIT;
    older.vm_id = older.backup_id = 1;
    newer = older;
    newer.backup_id = 2;
    record.backups = both;
    assert_int_equal(last_of_the_one(&record), 0);
    record.n_backups = 2;
    older.state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    assert_int_equal(last_of_the_one(&record), 1);
    newer.state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    assert_int_equal(last_of_the_one(&record), 2);
    newer.removed_unix_ms = 1;
    assert_int_equal(last_of_the_one(&record), 1);
}

/* On its first day a clock without a battery knows of no night before. */
static void test_a_backup_in_1970_is_one(void **state)
{
    struct world *world = *state;
    world->now_unix_ms = MIDNIGHT;
    uint64_t vm_id = running_web(world);
    set(world);
    assert_done(begin(world, vm_id));
    const Drover__ClusterState *record = cluster_state_view(world->state);
    record->backups[0]->state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    record->backups[0]->unix_ms = 10 * MINUTE_MS;
    struct daily_schedule_clock clock = {20 * MINUTE_MS, 0, 0};
    assert_int_equal(backup_schedule_next(world->state, 1, &clock), 0);
}

/* ---- proven ------------------------------------------------------------------------ */

/* The first host that has its only disk. */
static uint64_t host_of(const struct world *world, uint64_t backup_id)
{
    const Drover__DiskRecord *disk = disk_world_disk(world, world_vm(world, backup_find(cluster_state_view(world->state), backup_id)->vm_id)->spec->disks[0]->disk_id);
    uint64_t first = UINT64_MAX;
    for (size_t i = 0; i < disk->n_copies; i++) {
        first = disk->copies[i]->host_id < first ? disk->copies[i]->host_id : first;
    }
    return first;
}

/* A stopped VM with a disk of its own, and a backup that waits for its host. */
static uint64_t backed_up(struct world *world, const char *name, bool card)
{
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *disks[] = {&disk};
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT, *nics[] = {&nic};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)disk_world_whole(world, name);
    disk.disk = text_of(name);
    nic.bridge = text_of("lan");
    spec.name = text_of(name);
    spec.memory_bytes = 128 * MIB;
    spec.cpus = 1;
    spec.kernel = text_of("/boot/vmlinuz");
    spec.disks = disks;
    spec.n_disks = 1;
    spec.nics = nics;
    spec.n_nics = card;
    create.spec = &spec;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    assert_done(world_apply(world, &command));
    assert_done(begin(world, world->result.result_id));
    uint64_t backup_id = world->result.result_id, host_id = host_of(world, backup_id);
    Drover__SnapshotTaken taken = DROVER__SNAPSHOT_TAKEN__INIT;
    taken.snapshot_id = backup_id;
    taken.host_id = host_id;
    taken.incarnation = world_host(world, host_id)->incarnation;
    taken.still = true;
    taken.host_ids = &host_id;
    taken.n_host_ids = 1;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &taken;
    assert_done(world_apply(world, &command));
    return backup_id;
}

static void save(struct world *world, uint64_t backup_id)
{
    static const Drover__BackupState states[] = {DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING, DROVER__BACKUP_STATE__BACKUP_STATE_DONE};
    for (size_t i = 0; i < 2; i++) {
        Drover__Command command = DROVER__COMMAND__INIT;
        Drover__BackupWord word = DROVER__BACKUP_WORD__INIT;
        word.backup_id = backup_id;
        word.host_id = host_of(world, backup_id);
        word.incarnation = world_host(world, word.host_id)->incarnation;
        word.state = states[i];
        command.what_case = DROVER__COMMAND__WHAT_BACKUP_WORD;
        command.backup_word = &word;
        assert_done(world_apply(world, &command));
    }
}

/* Its date has come by now. */
static void test_what_was_dated_for_today_a_year_ago_does_not_count(void **state)
{
    struct world *world = *state;
    const Drover__ClusterState *record = cluster_state_view(world->state);
    const Drover__VmRecord *late = NULL;
    world->now_unix_ms = MIDNIGHT + 600 * MINUTE_MS;
    disk_world_hosts(world, 3);
    set(world);
    uint64_t first = backed_up(world, "web", true), vm_id = backup_find(record, first)->vm_id;
    save(world, first);
    assert_done(begin(world, vm_id));
    record->backups[1]->state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    record->backups[1]->unix_ms = world->now_unix_ms - 2 * DAY_MS;
    record->backup_target->set_unix_ms -= 3 * DAY_MS;
    assert_int_equal(next_at(world, 1, 0), vm_id);
    assert_int_equal(backup_count_late(record, world->now_unix_ms, &late), 1);
    assert_true(backup_is_late(record, late, world->now_unix_ms));
}

static void prove(struct world *world, uint64_t backup_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupProve order = DROVER__BACKUP_PROVE__INIT;
    Drover__BackupProven word = DROVER__BACKUP_PROVEN__INIT;
    order.backup_id = word.backup_id = backup_id;
    order.host_id = word.host_id = 3;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_PROVE;
    command.backup_prove = &order;
    assert_done(world_apply(world, &command));
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_PROVEN;
    command.backup_proven = &word;
    assert_done(world_apply(world, &command));
}

static uint64_t proof_at(const struct world *world, uint64_t host_id)
{
    const struct daily_schedule_clock clock = {world->now_unix_ms, world->now_unix_ms / DAY_MS * DAY_MS,
                                      world->now_unix_ms / DAY_MS * DAY_MS - DAY_MS};
    return restore_test_plan_next(world->state, host_id, &clock);
}

static void test_the_vm_whose_turn_was_longest_ago_is_proven(void **state)
{
    struct world *world = *state;
    world->now_unix_ms = MIDNIGHT + 600 * MINUTE_MS;
    disk_world_hosts(world, 3);
    set(world);
    uint64_t web = backed_up(world, "web", true);
    uint64_t mail = backed_up(world, "mail", true);
    uint64_t mute = backed_up(world, "mute", false);
    save(world, web);
    save(world, mute);
    world->now_unix_ms = MIDNIGHT + DAY_MS + 299 * MINUTE_MS;
    assert_int_equal(proof_at(world, 1), 0); /* they went there after the last morning */
    world->now_unix_ms += 2 * MINUTE_MS;
    assert_int_equal(proof_at(world, 1), 0); /* a backup is under way */
    save(world, mail);
    assert_int_equal(proof_at(world, 2), 0); /* the first host orders it */
    assert_int_equal(proof_at(world, 1), web);
    prove(world, web);
    assert_int_equal(proof_at(world, 1), 0); /* one each night */
    world->now_unix_ms += DAY_MS;
    assert_int_equal(proof_at(world, 1), mail);
    prove(world, mail);
    world->now_unix_ms += DAY_MS; /* and never that of a VM without a network card */
    assert_int_equal(proof_at(world, 1), web);
    world->now_unix_ms += 365 * DAY_MS; /* a clock that was wrong: the VM's turn comes all the same */
    prove(world, web);
    world->now_unix_ms -= 365 * DAY_MS;
    assert_int_equal(proof_at(world, 1), web);
    assert_done(world_host_dead(world, 3, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_int_equal(proof_at(world, 1), 0); /* its VMs may need the memory */
}

/* ---- read ---------------------------------------------------------------------------- */

static const Drover__BackupRecord *read_at(const struct world *world)
{
    const struct daily_schedule_clock clock = {world->now_unix_ms, world->now_unix_ms / DAY_MS * DAY_MS, world->now_unix_ms / DAY_MS * DAY_MS - DAY_MS};
    return repository_check_next(cluster_state_view(world->state), &clock);
}

static void say_read(struct world *world, const char *vm_name, const char *problem)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupStoreRead word = DROVER__BACKUP_STORE_READ__INIT;
    word.folder = text_of(cluster_state_view(world->state)->backup_target->folder);
    word.vm_name = text_of(vm_name);
    word.problem = text_of(problem);
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_STORE_READ;
    command.backup_store_read = &word;
    assert_done(world_apply(world, &command));
}

static void test_each_part_of_each_repository_is_read_in_a_month(void **state)
{
    static const char *const names[] = {"web", "mail", "mute"};
    struct world *world = *state;
    unsigned seen[3][BACKUP_STORE_PARTS] = {0};
    world->now_unix_ms = MIDNIGHT + 600 * MINUTE_MS;
    disk_world_hosts(world, 3);
    set(world);
    for (size_t i = 0; i < 3; i++) {
        save(world, backed_up(world, names[i], i < 2));
    }
    assert_null(read_at(world)); /* they went there after the last morning */
    for (unsigned day = 0; day < BACKUP_STORE_PARTS; day++) {
        const Drover__BackupRecord *next = NULL;
        world->now_unix_ms += DAY_MS;
        for (unsigned i = 0; (next = read_at(world)) != NULL; i++) {
            const Drover__BackupStore *store = backup_store(cluster_state_view(world->state), next->folder, next->spec->name);
            assert_true(i < 3);
            for (size_t k = 0; k < 3; k++) {
                seen[k][store != NULL ? store->part : 0] += strcmp(next->spec->name, names[k]) == 0;
            }
            say_read(world, next->spec->name, "");
        }
    }
    for (size_t i = 0; i < 3 * BACKUP_STORE_PARTS; i++) {
        assert_int_equal(seen[i / BACKUP_STORE_PARTS][i % BACKUP_STORE_PARTS], 1);
    }
    say_read(world, "web", "they are damaged");
    assert_non_null(strstr(world_event_text(world, "backup.failed"), "they are damaged"));
}

/* ---- removed by somebody --------------------------------------------------------------- */

static int remove_one(struct world *world, uint64_t backup_id, bool back, bool now)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupRemove order = DROVER__BACKUP_REMOVE__INIT;
    order.backup_id = backup_id;
    order.back = back;
    order.now = now;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_REMOVE;
    command.backup_remove = &order;
    return world_apply(world, &command);
}

static void test_a_deleted_backup_goes_after_a_week(void **state)
{
    struct world *world = *state;
    uint64_t ids[BACKUP_GONE_MAX];
    world->now_unix_ms = MIDNIGHT;
    disk_world_hosts(world, 3);
    set(world);
    uint64_t first = backed_up(world, "web", true);
    save(world, first);
    assert_refused(remove_one(world, first, false, false), DROVER_EWRONGSTATE); /* the only one */
    assert_done(begin(world, backup_find(cluster_state_view(world->state), first)->vm_id));
    const Drover__ClusterState *record = cluster_state_view(world->state);
    assert_refused(remove_one(world, first, false, false), DROVER_EWRONGSTATE); /* the other one is not done */
    record->backups[1]->state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    assert_done(remove_one(world, first, false, false));
    assert_int_equal(backup_schedule_over(record, 0, MIDNIGHT + 6 * DAY_MS, ids), 0);
    assert_int_equal(backup_schedule_over(record, 0, MIDNIGHT + 8 * DAY_MS, ids), 1);
    assert_int_equal(ids[0], first);
    assert_done(remove_one(world, first, true, false));
    assert_int_equal(backup_schedule_over(record, 0, MIDNIGHT + 8 * DAY_MS, ids), 0);
    assert_done(remove_one(world, first, false, true));
    assert_int_equal(backup_schedule_over(record, 0, MIDNIGHT, ids), 1);
}

static void test_the_last_backup_without_lost_blocks_stays(void **state)
{
    struct shelf *shelf = shelf_create();
    Drover__LostRange range = {.bytes = 512}, *ranges[] = {&range};
    Drover__LostBlocks lost = {.n_ranges = 1, .ranges = ranges};
    Drover__BackupDisk disk = {.lost = &lost}, *disks[] = {&disk};
    for (unsigned i = 0; i < NIGHTS; i++) {
        Drover__BackupRecord *backup = add(shelf, i, MIDNIGHT + i * DAY_MS);
        backup->disks = disks;
        backup->n_disks = i >= 2;
        (void)clean(shelf, backup);
    }
    assert_int_equal(shelf->list[0]->backup_id, 2);
    (void)clean(shelf, add(shelf, NIGHTS, MIDNIGHT + NIGHTS * DAY_MS));
    assert_null(backup_find(&shelf->record, 2));
    free(shelf);
}

static void test_a_refused_vm_does_not_block_the_next(void **state)
{
    struct world *world = *state;
    const struct daily_schedule_clock clock = {MIDNIGHT + 2 * DAY_MS, MIDNIGHT + 2 * DAY_MS, MIDNIGHT + DAY_MS};
    world->now_unix_ms = MIDNIGHT;
    uint64_t first_id = running_web(world);
    (void)disk_world_whole(world, "db");
    assert_done(disk_world_vm(world, "db", (const char *const[]){"db"}, (const uint64_t[]){0}, 1));
    uint64_t second_id = world->result.result_id;
    set(world);
    assert_int_equal(backup_schedule_next(world->state, 1, &clock), first_id);
    assert_int_equal(backup_schedule_next_after(world->state, 1, first_id, &clock), second_id);
    assert_int_equal(backup_schedule_next_after(world->state, 1, second_id, &clock), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_days_weeks_and_months_are_kept),
        cmocka_unit_test(test_what_was_taken_by_hand_stays_for_two_days),
        cmocka_unit_test(test_one_that_a_disk_is_filled_from_stays),
        cmocka_unit_test(test_those_of_a_deleted_vm_go_one_after_the_other),
        cmocka_unit_test(test_a_clock_that_is_wrong_by_a_year_leaves_the_last_one),
        cmocka_unit_test(test_what_another_cluster_has_left_stays),
        cmocka_unit_test(test_two_clocks_take_no_more_than_two_places),
        cmocka_unit_test(test_a_clock_that_jumps_ends_no_two_days),
        cmocka_unit_test_setup_teardown(test_each_vm_has_its_moment_of_the_night, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_refused_vm_does_not_block_the_next, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_a_wrong_clock_dated_ahead_does_not_count, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_what_was_dated_for_today_a_year_ago_does_not_count, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_backup_in_1970_is_one, world_setup, world_teardown),
        cmocka_unit_test(test_the_last_backup_is_one_that_is_done_and_there),
        cmocka_unit_test_setup_teardown(test_the_vm_whose_turn_was_longest_ago_is_proven, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_each_part_of_each_repository_is_read_in_a_month, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_deleted_backup_goes_after_a_week, world_setup, world_teardown),
        cmocka_unit_test(test_the_last_backup_without_lost_blocks_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
