/* SPDX-License-Identifier: Apache-2.0 */
/* All VMs out of their backups: which of them, as of when, in which order, and how long that takes. */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>

#include "consensus/placement/restore/restore_plan.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/support/disk_world.h"

#define HOUR_MS UINT64_C(3600000)
#define FRIDAY  (UINT64_C(20800) * 24 * HOUR_MS)

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static const Drover__ClusterState *view(const struct world *world)
{
    return cluster_state_view(world->state);
}

static void set(struct world *world, bool search)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupSet order = DROVER__BACKUP_SET__INIT;
    order.folder = text_of("/srv/backup");
    order.key = text_of("abc");
    order.search = search;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &order;
    assert_done(world_apply(world, &command));
}

struct kept {
    const char *vm;
    uint64_t unix_ms, size_bytes, data_bytes;
    uint32_t start_order;
};

/* A backup that another cluster has left there; its id. */
static uint64_t find_excluding(struct world *world, struct kept kept, uint64_t excluded_bytes)
{
    char uid[17];
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, scratch = disk, *disks[] = {&disk, &scratch};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__BackupDisk part = DROVER__BACKUP_DISK__INIT, gap = part, *parts[] = {&part, &gap};
    Drover__BackupRecord backup = DROVER__BACKUP_RECORD__INIT;
    Drover__BackupAdd add = DROVER__BACKUP_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)snprintf(uid, sizeof(uid), "%016x", (unsigned)world->index);
    disk.disk = text_of(kept.vm);
    spec.name = text_of(kept.vm);
    spec.memory_bytes = 128 * MIB;
    spec.cpus = 1;
    spec.kernel = text_of("/boot/vmlinuz");
    spec.start_order = kept.start_order;
    spec.disks = disks;
    spec.n_disks = 1;
    part.place = part.vm_disk = 1;
    part.size_bytes = kept.size_bytes;
    backup.spec = &spec;
    backup.uid = uid;
    backup.disks = parts;
    backup.n_disks = 1;
    backup.unix_ms = kept.unix_ms;
    backup.data_bytes = kept.data_bytes;
    if (excluded_bytes != 0) {
        scratch.disk = text_of("scratch");
        scratch.no_backup = true;
        spec.n_disks = gap.vm_disk = 2;
        gap.size_bytes = excluded_bytes;
        backup.excluded = parts + 1;
        backup.n_excluded = 1;
    }
    add.index = view(world)->backup_search->index;
    add.backup = &backup;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_ADD;
    command.backup_add = &add;
    assert_done(world_apply(world, &command));
    return view(world)->backups[view(world)->n_backups - 1]->backup_id;
}

static uint64_t find(struct world *world, struct kept kept)
{
    return find_excluding(world, kept, 0);
}

/* As the API restores it, while the VM is not there or stands still. */
static void restore(struct world *world, uint64_t backup_id)
{
    const Drover__BackupRecord *backup = backup_find(view(world), backup_id);
    const Drover__VmRecord *vm = cluster_state_vm_by_name(world->state, backup->spec->name);
    char uid[17], secret[33];
    Drover__DiskBackup from = DROVER__DISK_BACKUP__INIT;
    Drover__DiskCreate disk = DROVER__DISK_CREATE__INIT, *disks[] = {&disk};
    Drover__DiskSpec described = *backup->spec->disks[0], *all[] = {&described};
    Drover__VmSpec spec = *backup->spec;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)snprintf(uid, sizeof(uid), "%016x", 4096 + (unsigned)world->index);
    (void)snprintf(secret, sizeof(secret), "%032x", 4096 + (unsigned)world->index);
    from.backup_id = backup_id;
    from.place = 1;
    disk.vm_disk = 1;
    disk.size_bytes = backup->disks[0]->size_bytes;
    disk.uid = uid;
    disk.secret = secret;
    disk.backup = &from;
    described.disk = text_of("");
    spec.disks = all;
    create.spec = update.spec = &spec;
    create.new_disks = update.new_disks = disks;
    create.n_new_disks = update.n_new_disks = 1;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    update.vm_id = vm != NULL ? vm->vm_id : 0;
    update.start = true;
    command.what_case = vm != NULL ? DROVER__COMMAND__WHAT_VM_UPDATE : DROVER__COMMAND__WHAT_VM_CREATE;
    if (vm != NULL) {
        command.vm_update = &update;
    } else {
        command.vm_create = &create;
    }
    assert_done(world_apply(world, &command));
}

/* "dc:1 db:2 old:-": each VM that comes back with the number of its backup, others with '-'. */
static void assert_plan(const struct world *world, uint64_t at_unix_ms, const char *expected)
{
    char text[256] = "";
    struct restore_plan plan;
    assert_int_equal(restore_plan_make(world->state, at_unix_ms, &plan), 0);
    for (size_t i = 0; i < plan.count; i++) {
        const struct restore_plan_vm *entry = &plan.vms[i];
        size_t used = strlen(text), place = 0;
        while (entry->backup != NULL && view(world)->backups[place] != entry->backup) {
            place++;
        }
        (void)snprintf(text + used, sizeof(text) - used, "%s%s:%c", i > 0 ? " " : "",
                       entry->backup != NULL ? entry->backup->spec->name : entry->vm->spec->name,
                       entry->what == RESTORE_PLAN_COMES     ? (char)('1' + place)
                       : entry->what == RESTORE_PLAN_IS_BACK ? '='
                                                             : '-');
    }
    assert_string_equal(text, expected);
    restore_plan_done(&plan);
}

static void test_last_backups_before_a_time_come_in_start_order(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    set(world, true);
    (void)find(world, (struct kept){"files", FRIDAY, 20 * GIB, 9 * GIB, 0});
    (void)find(world, (struct kept){"app", FRIDAY, 20 * GIB, 2 * GIB, 0});
    (void)find(world, (struct kept){"db", FRIDAY + HOUR_MS, GIB, GIB, 2});
    (void)find(world, (struct kept){"db", FRIDAY + 30 * HOUR_MS, GIB, GIB, 2}); /* encrypted by then */
    (void)find(world, (struct kept){"dc", FRIDAY - 2 * HOUR_MS, GIB, GIB, 1});
    (void)find(world, (struct kept){"gone", FRIDAY - 90 * HOUR_MS, GIB, GIB, 0});
    assert_plan(world, FRIDAY + 18 * HOUR_MS, "dc:5 db:3 gone:- app:2 files:1");
    assert_plan(world, 0, "dc:5 db:4 gone:- app:2 files:1");
}

/* The command is given again after a failure: nothing is done twice. */
static void test_what_is_back_is_left_alone(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    set(world, true);
    uint64_t first = find(world, (struct kept){"web", FRIDAY, GIB, GIB, 0});
    uint64_t second = find(world, (struct kept){"web", FRIDAY + 24 * HOUR_MS, GIB, GIB, 0});
    (void)find(world, (struct kept){"db", FRIDAY, GIB, GIB, 0});
    restore(world, first);
    assert_plan(world, FRIDAY + HOUR_MS, "db:3 web:=");
    assert_plan(world, 0, "db:3 web:-"); /* it is there, and nobody has named a time */
    assert_plan(world, FRIDAY + 25 * HOUR_MS, "db:3 web:2");
    restore(world, second);
    assert_plan(world, FRIDAY + 25 * HOUR_MS, "db:3 web:=");
    assert_int_equal(cluster_state_vm_by_name(world->state, "web")->wanted, DROVER__VM_WANTED__VM_WANTED_RUNNING);
    assert_non_null(disk_world_disk(world, 1)); /* what it had before is kept */
    view(world)->disks[1]->fault = strdup("the place is gone");
    assert_plan(world, 0, "db:3 web:2");
}

static void test_room_is_counted_for_all_together(void **state)
{
    struct world *world = *state;
    struct restore_plan plan;
    disk_world_hosts(world, 2); /* 100 GiB each */
    set(world, true);
    (void)find(world, (struct kept){"a", FRIDAY, 60 * GIB, 5 * GIB, 1});
    (void)find(world, (struct kept){"b", FRIDAY, 60 * GIB, 0, 2});
    assert_int_equal(restore_plan_make(world->state, 0, &plan), 0);
    assert_true(plan.vms[0].fits);
    assert_false(plan.vms[1].fits);
    assert_non_null(strstr(plan.vms[1].why, "free"));
    assert_int_equal(plan.data_bytes, 5 * GIB);
    assert_int_equal(plan.host_bytes[0], 5 * GIB);
    assert_int_equal(plan.host_bytes[1], 5 * GIB);
    assert_int_equal(plan.all_bytes, 65 * GIB); /* of b only its size is known */
    restore_plan_done(&plan);
}

static void test_time_comes_from_what_was_measured(void **state)
{
    struct world *world = *state;
    bool read = false;
    disk_world_hosts(world, 2);
    set(world, true);
    (void)find(world, (struct kept){"a", FRIDAY, GIB, GIB, 1});
    set(world, false);
    assert_int_equal(restore_plan_ms(view(world), 60 * GIB, &read), 0);
    Drover__BackupStoreRead word = DROVER__BACKUP_STORE_READ__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    word.folder = text_of("/srv/backup");
    word.vm_name = text_of("a");
    word.bytes = GIB;
    word.took_ms = 10000;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_STORE_READ;
    command.backup_store_read = &word;
    assert_done(world_apply(world, &command));
    assert_in_range(restore_plan_ms(view(world), 60 * GIB, &read), 600000, 600001);
    assert_true(read);
    view(world)->backup_target->restored_bytes = GIB;
    view(world)->backup_target->restored_ms = 20000;
    assert_in_range(restore_plan_ms(view(world), 60 * GIB, &read), 1200000, 1200001);
    assert_false(read);
}

static void test_excluded_disks_need_space_too(void **state)
{
    struct world *world = *state;
    struct restore_plan plan;
    disk_world_hosts(world, 2);
    set(world, true);
    (void)find_excluding(world, (struct kept){"db", FRIDAY, 10 * GIB, GIB, 1}, 60 * GIB);
    (void)find(world, (struct kept){"web", FRIDAY, 40 * GIB, GIB, 2});
    assert_done(restore_plan_make(world->state, 0, &plan));
    assert_true(plan.vms[0].fits);
    assert_false(plan.vms[1].fits);
    restore_plan_done(&plan);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_last_backups_before_a_time_come_in_start_order, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_excluded_disks_need_space_too, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_back_is_left_alone, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_room_is_counted_for_all_together, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_time_comes_from_what_was_measured, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
