/* SPDX-License-Identifier: Apache-2.0 */
/* Which disks are filled from backups first, and where. The leader is h1. */
#include <stdio.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "tests/unit/node-agent/decide/leader/leader_fixture.h"
#include "tests/unit/support/unit.h"

#define GIB   (UINT64_C(1) << 30)
#define DISKS 2u /* of each VM */

static char run[] = "run1", secret[] = "0123456789abcdef0123456789abcdef";

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static const Drover__ClusterState *view(const struct leader_fixture *f)
{
    return cluster_state_view(f->cluster.state);
}

static void apply(struct leader_fixture *f, Drover__Command *command)
{
    assert_int_equal(small_cluster_apply(&f->cluster, command), 0);
}

static void add_storage(struct leader_fixture *f, uint64_t host_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    storage.address = text_of("10.0.0.1");
    storage.pool_bytes = 100 * GIB;
    set.host_id = host_id;
    set.incarnation = run;
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    apply(f, &command);
}

/* Of a VM with two disks, which another cluster has left. Its id. */
static uint64_t add_backup(struct leader_fixture *f)
{
    Drover__DiskSpec one = DROVER__DISK_SPEC__INIT, two = DROVER__DISK_SPEC__INIT, *disks[DISKS] = {&one, &two};
    Drover__BackupDisk first = DROVER__BACKUP_DISK__INIT, second = DROVER__BACKUP_DISK__INIT,
                       *parts[DISKS] = {&first, &second};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__BackupRecord backup = DROVER__BACKUP_RECORD__INIT;
    Drover__BackupSet set = DROVER__BACKUP_SET__INIT;
    Drover__BackupAdd add = DROVER__BACKUP_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    set.folder = text_of("/srv/backup");
    set.key = text_of("abc");
    set.search = true;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &set;
    apply(f, &command);
    one.disk = text_of("a");
    two.disk = text_of("b");
    spec.name = text_of("old");
    spec.memory_bytes = GIB;
    spec.cpus = 1;
    spec.kernel = text_of("/k");
    spec.disks = disks;
    spec.n_disks = DISKS;
    for (uint32_t i = 0; i < DISKS; i++) {
        parts[i]->place = parts[i]->vm_disk = i + 1;
        parts[i]->size_bytes = GIB;
    }
    backup.spec = &spec;
    backup.uid = text_of("00000000000000a1");
    backup.disks = parts;
    backup.n_disks = DISKS;
    backup.unix_ms = 1;
    add.index = view(f)->backup_search->index;
    add.backup = &backup;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_ADD;
    command.backup_add = &add;
    apply(f, &command);
    return view(f)->backups[0]->backup_id;
}

/* With disks that are to be filled. */
static void restore_vm(struct leader_fixture *f, const char *name, uint64_t backup_id, uint32_t start_order)
{
    char uids[DISKS][17];
    Drover__DiskSpec one = DROVER__DISK_SPEC__INIT, two = DROVER__DISK_SPEC__INIT, *disks[DISKS] = {&one, &two};
    Drover__DiskCreate first = DROVER__DISK_CREATE__INIT, second = DROVER__DISK_CREATE__INIT,
                       *creates[DISKS] = {&first, &second};
    Drover__DiskBackup from[DISKS];
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    spec.name = text_of(name);
    spec.memory_bytes = GIB / 8;
    spec.cpus = 1;
    spec.kernel = text_of("/k");
    spec.ha = true;
    spec.start_order = start_order;
    spec.disks = disks;
    spec.n_disks = DISKS;
    for (uint32_t i = 0; i < DISKS; i++) {
        (void)snprintf(uids[i], sizeof(uids[i]), "%08x%08x", (unsigned)f->cluster.index, i);
        drover__disk_backup__init(&from[i]);
        from[i].backup_id = backup_id;
        from[i].place = i + 1;
        creates[i]->uid = uids[i];
        creates[i]->secret = secret;
        creates[i]->size_bytes = GIB;
        creates[i]->vm_disk = i + 1;
        creates[i]->backup = &from[i];
    }
    create.spec = &spec;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    create.new_disks = creates;
    create.n_new_disks = DISKS;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    apply(f, &command);
}

static void make_copies(struct leader_fixture *f)
{
    for (size_t i = 0; i < view(f)->n_disks; i++) {
        uint64_t disk_id = view(f)->disks[i]->disk_id;
        size_t count = view(f)->disks[i]->n_copies;
        for (size_t k = 0; k <= count; k++) {
            const Drover__DiskCopy *copy = view(f)->disks[i]->copies[k % count];
            Drover__DiskMade made = DROVER__DISK_MADE__INIT;
            Drover__DiskCurrent current = DROVER__DISK_CURRENT__INIT;
            Drover__Command command = DROVER__COMMAND__INIT;
            made.disk_id = current.disk_id = disk_id;
            made.host_id = current.host_id = copy->host_id;
            made.incarnation = current.incarnation = run;
            made.changed_index = current.changed_index = copy->changed_index;
            command.what_case = k == count ? DROVER__COMMAND__WHAT_DISK_CURRENT : DROVER__COMMAND__WHAT_DISK_MADE;
            if (k == count) {
                command.disk_current = &current;
            } else {
                command.disk_made = &made;
            }
            apply(f, &command);
        }
    }
}

/* Its VM can use it from now on. */
static void go_live(struct leader_fixture *f, uint64_t disk_id)
{
    Drover__DiskLive live = DROVER__DISK_LIVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    const Drover__DiskTask *task = disk_find(view(f), disk_id)->task;
    live.disk_id = disk_id;
    live.host_id = task->host_id;
    live.incarnation = run;
    live.index = task->index;
    command.what_case = DROVER__COMMAND__WHAT_DISK_LIVE;
    command.disk_live = &live;
    apply(f, &command);
}

static unsigned count_tasks(const struct leader_fixture *f)
{
    unsigned count = 0;
    for (size_t i = 0; i < view(f)->n_disks; i++) {
        count += view(f)->disks[i]->task != NULL;
    }
    return count;
}

static void begin_restores(struct leader_fixture *f, unsigned vms)
{
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        add_storage(f, host_id);
    }
    uint64_t backup_id = add_backup(f);
    for (unsigned i = 0; i < vms; i++) { /* the last one is to be the first */
        char name[16];
        (void)snprintf(name, sizeof(name), "vm%u", i + 1);
        restore_vm(f, name, backup_id, vms - i);
    }
    make_copies(f);
    leader_pass(f, 20000, true, true);
}

static void test_disks_of_one_vm_are_filled_on_one_host(void **state)
{
    struct leader_fixture *f = *state;
    begin_restores(f, 1);
    assert_int_equal(count_tasks(f), DISKS);
    assert_int_equal(view(f)->disks[0]->task->host_id, view(f)->disks[1]->task->host_id);
}

static void test_no_restore_starts_on_a_detached_replica(void **state)
{
    struct leader_fixture *f = *state;
    uint32_t slot = 0;
    f->detached_slot[1] = f->detached_slot[2] = f->detached_slot[3] = &slot;
    begin_restores(f, 1);
    assert_int_equal(view(f)->disks[0]->slot, slot);
    assert_null(view(f)->disks[0]->task);
    assert_int_equal(count_tasks(f), DISKS - 1);
}

static void test_disks_that_can_be_used_make_room_for_the_next(void **state)
{
    struct leader_fixture *f = *state;
    begin_restores(f, 6);
    unsigned first = count_tasks(f);
    assert_in_range(first, 2, 6); /* two on each host */
    assert_non_null(view(f)->disks[2 * 6 - 1]->task);
    assert_null(view(f)->disks[0]->task);
    for (size_t i = 0; i < view(f)->n_disks; i++) {
        if (view(f)->disks[i]->task != NULL) {
            go_live(f, view(f)->disks[i]->disk_id);
        }
    }
    leader_pass(f, 20000, true, true);
    assert_true(count_tasks(f) > first);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_disks_of_one_vm_are_filled_on_one_host, leader_setup, leader_teardown),
        cmocka_unit_test_setup_teardown(test_no_restore_starts_on_a_detached_replica, leader_setup, leader_teardown),
        cmocka_unit_test_setup_teardown(test_disks_that_can_be_used_make_room_for_the_next, leader_setup,
                                        leader_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
