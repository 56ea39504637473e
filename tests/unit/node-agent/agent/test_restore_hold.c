/* SPDX-License-Identifier: Apache-2.0 */
/* A host does not fill a disk from its backup while a pool below it is full. What runs `drover-backup` is the test's. */
#include "node-agent/agent/backup/agent_backup_restore.h"

#include <string.h>
#include <uv.h>

#include "consensus/state/storage/disk_copy.h"
#include "node-agent/agent/backup/agent_backups.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/child/child_task.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/unit.h"

static struct {
    unsigned started;
    bool held;
    const struct child_task_ops *ops;
    void *owner;
} run;

bool __wrap_agent_disks_disk_open(const struct agent_disks *disks, uint64_t disk_id);
bool __wrap_agent_disks_disk_open(const struct agent_disks *disks, uint64_t disk_id)
{
    (void)disks;
    (void)disk_id;
    return true;
}

int __wrap_agent_backups_program(const struct member_context *context, const struct backup_login *login,
                                 char *ret_program, char *ret_key_file, size_t size);
int __wrap_agent_backups_program(const struct member_context *context, const struct backup_login *login,
                                 char *ret_program, char *ret_key_file, size_t size)
{
    (void)context;
    (void)login;
    assert_true(size > 0);
    ret_program[0] = ret_key_file[0] = '\0';
    return 0;
}

int __wrap_child_task_start(uv_loop_t *loop, const char *const arguments[], const struct child_task_ops *ops,
                            void *owner, struct child_task **ret_task);
int __wrap_child_task_start(uv_loop_t *loop, const char *const arguments[], const struct child_task_ops *ops,
                            void *owner, struct child_task **ret_task)
{
    (void)loop;
    (void)arguments;
    run.started++;
    run.ops = ops;
    run.owner = owner;
    *ret_task = (struct child_task *)&run;
    return 0;
}

void __wrap_child_task_hold(struct child_task *task, bool hold);
void __wrap_child_task_hold(struct child_task *task, bool hold)
{
    assert_ptr_equal(task, &run);
    run.held = hold;
}

void __wrap_child_task_stop(struct child_task *task);
void __wrap_child_task_stop(struct child_task *task)
{
    assert_ptr_equal(task, &run);
}

/* ---- the disk ---------------------------------------------------------------------- */

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

/* There is one, in a place that another cluster has left. */
static uint64_t find_backup(struct world *world)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupSet set = DROVER__BACKUP_SET__INIT;
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *disks[] = {&disk};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__BackupDisk part = DROVER__BACKUP_DISK__INIT, *parts[] = {&part};
    Drover__BackupRecord backup = DROVER__BACKUP_RECORD__INIT;
    Drover__BackupAdd add = DROVER__BACKUP_ADD__INIT;
    set.folder = text_of("/srv/backup");
    set.key = text_of("abc");
    set.search = true;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &set;
    assert_done(world_apply(world, &command));
    disk.disk = spec.name = text_of("web");
    spec.memory_bytes = 128 * MIB;
    spec.cpus = 1;
    spec.kernel = text_of("/boot/vmlinuz");
    spec.disks = disks;
    spec.n_disks = 1;
    part.place = part.vm_disk = 1;
    part.size_bytes = GIB;
    backup.spec = &spec;
    backup.uid = text_of("00000000000000ab");
    backup.disks = parts;
    backup.n_disks = 1;
    backup.unix_ms = 1;
    add.index = cluster_state_view(world->state)->backup_search->index;
    add.backup = &backup;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_ADD;
    command.backup_add = &add;
    assert_done(world_apply(world, &command));
    return cluster_state_view(world->state)->backups[0]->backup_id;
}

/* Both copies are there, and a host is to fill them. */
static uint64_t restore(struct world *world)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskCreate create = DROVER__DISK_CREATE__INIT;
    Drover__DiskBackup from = DROVER__DISK_BACKUP__INIT;
    Drover__DiskTaskBegin begin = DROVER__DISK_TASK_BEGIN__INIT;
    from.backup_id = find_backup(world);
    from.place = 1;
    create.name = text_of("back");
    create.uid = text_of("00000000000000cd");
    create.secret = text_of("0123456789abcdef0123456789abcdef");
    create.size_bytes = GIB;
    create.backup = &from;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CREATE;
    command.disk_create = &create;
    assert_done(world_apply(world, &command));
    uint64_t disk_id = world->result.result_id;
    for (size_t i = 0; i < disk_world_disk(world, disk_id)->n_copies; i++) {
        assert_done(disk_world_made(world, disk_id, disk_world_disk(world, disk_id)->copies[i]->host_id));
    }
    assert_done(disk_world_current(world, disk_id, disk_world_disk(world, disk_id)->copies[0]->host_id, 0));
    begin.disk_id = disk_id;
    begin.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &begin;
    assert_done(world_apply(world, &command));
    return disk_id;
}

/* The other host's pool is full, and this disk would fill it; or not any more. */
static void fill_pool(struct world *world, uint64_t disk_id, bool full)
{
    const Drover__DiskRecord *disk = disk_world_disk(world, disk_id);
    const Drover__DiskCopy *other = disk_copy_other(disk, disk->task->host_id);
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    storage.address = text_of("10.0.0.1");
    storage.pool_bytes = 100 * GIB;
    storage.held_disk_ids = &disk_id;
    storage.n_held_disk_ids = full;
    set.host_id = other->host_id;
    set.incarnation = world_host(world, other->host_id)->incarnation;
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    assert_done(world_apply(world, &command));
}

static void test_a_restore_stands_while_a_pool_below_its_disk_is_full(void **state)
{
    struct world *world = *state;
    struct agent_backup_restore *disks = NULL;
    disk_world_hosts(world, 2);
    uint64_t disk_id = restore(world), host_id = disk_world_disk(world, disk_id)->task->host_id;
    const struct member_context context = {
        .state = world->state,
        .active = true,
        .self = {.host_id = host_id, .incarnation = world_host(world, host_id)->incarnation}};
    assert_int_equal(agent_backup_restore_create(&context, NULL, NULL, &disks), 0);
    fill_pool(world, disk_id, true);
    (void)agent_backup_restore_tick(disks);
    assert_int_equal(run.started, 0);
    fill_pool(world, disk_id, false);
    (void)agent_backup_restore_tick(disks);
    assert_int_equal(run.started, 1);
    assert_false(run.held);
    fill_pool(world, disk_id, true);
    (void)agent_backup_restore_tick(disks);
    assert_true(run.held);
    fill_pool(world, disk_id, false);
    (void)agent_backup_restore_tick(disks);
    assert_false(run.held);
    assert_int_equal(run.started, 1);
    agent_backup_restore_free(disks);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_restore_stands_while_a_pool_below_its_disk_is_full, world_setup,
                                        world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
