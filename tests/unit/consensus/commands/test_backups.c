/* SPDX-License-Identifier: Apache-2.0 */
/* Backups in the log: who saves one, what its end changes, and disks that begin as one. */
#include "consensus/commands/step/step.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/backup/backup_lost.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/snapshot.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "consensus/placement/restore/restore_order.h"
#include "consensus/placement/restore/restore_plan.h"
#include "consensus/state/pool/pool_usage.h"
#include "node-agent/decide/backup/backup_plan.h"
#include "node-agent/decide/backup/restore_test_plan.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/storage/snapshot_schedule.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/shared_world.h"

#define WEB     1u
#define RUNNING DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING
#define DONE    DROVER__BACKUP_STATE__BACKUP_STATE_DONE
#define FAILED  DROVER__BACKUP_STATE__BACKUP_STATE_FAILED

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static const char *run_of(const struct world *world, uint64_t host_id)
{
    return world_host(world, host_id)->incarnation;
}

static const Drover__ClusterState *view(const struct world *world)
{
    return cluster_state_view(world->state);
}

/* ---- commands ---------------------------------------------------------------------- */

static int set(struct world *world, const char *folder, const char *key)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupSet order = DROVER__BACKUP_SET__INIT;
    order.folder = text_of(folder);
    order.key = text_of(key);
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &order;
    return world_apply(world, &command);
}

static int begin(struct world *world, uint64_t vm_id)
{
    char uid[17];
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupBegin order = DROVER__BACKUP_BEGIN__INIT;
    (void)snprintf(uid, sizeof(uid), "%016x", (unsigned)world->index);
    order.vm_id = vm_id;
    order.uid = uid;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_BEGIN;
    command.backup_begin = &order;
    return world_apply(world, &command);
}

static int word(struct world *world, uint64_t backup_id, uint64_t host_id, Drover__BackupState backup_state,
                const char *problem)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupWord order = DROVER__BACKUP_WORD__INIT;
    order.backup_id = backup_id;
    order.host_id = host_id;
    order.incarnation = text_of(run_of(world, host_id));
    order.state = backup_state;
    order.problem = text_of(problem);
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_WORD;
    command.backup_word = &order;
    return world_apply(world, &command);
}

/* By host 1: it and host 2 have it alike. */
static int taken(struct world *world, uint64_t snapshot_id, uint64_t vm_id, const char *problem)
{
    uint64_t host_ids[] = {1, 2};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTaken order = DROVER__SNAPSHOT_TAKEN__INIT;
    order.snapshot_id = snapshot_id;
    order.host_id = 1;
    order.incarnation = text_of(run_of(world, 1));
    order.epoch_high = world_vm(world, vm_id)->epoch_high;
    order.host_ids = host_ids;
    order.n_host_ids = 2;
    order.problem = text_of(problem);
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &order;
    return world_apply(world, &command);
}

static int restore(struct world *world, uint64_t backup_id, uint64_t size_bytes)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskCreate order = DROVER__DISK_CREATE__INIT;
    Drover__DiskBackup from = DROVER__DISK_BACKUP__INIT;
    from.backup_id = backup_id;
    from.place = 1;
    order.name = text_of("back");
    order.uid = text_of("00000000000000cd");
    order.secret = text_of("0123456789abcdef0123456789abcdef");
    order.size_bytes = size_bytes;
    order.backup = &from;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CREATE;
    command.disk_create = &order;
    return world_apply(world, &command);
}

static int task(struct world *world, uint64_t disk_id, Drover__DiskTaskKind kind)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    order.disk_id = disk_id;
    order.kind = kind;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &order;
    return world_apply(world, &command);
}

static int task_end(struct world *world, uint64_t disk_id)
{
    const Drover__DiskTask *now = disk_world_disk(world, disk_id)->task;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskTaskEnd order = DROVER__DISK_TASK_END__INIT;
    order.disk_id = disk_id;
    order.index = now->index;
    order.host_id = now->host_id;
    order.incarnation = text_of(run_of(world, now->host_id));
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_END;
    command.disk_task_end = &order;
    return world_apply(world, &command);
}

static int live(struct world *world, uint64_t disk_id)
{
    const Drover__DiskTask *now = disk_world_disk(world, disk_id)->task;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskLive order = DROVER__DISK_LIVE__INIT;
    order.disk_id = disk_id;
    order.index = now->index;
    order.host_id = now->host_id;
    order.incarnation = text_of(run_of(world, now->host_id));
    command.what_case = DROVER__COMMAND__WHAT_DISK_LIVE;
    command.disk_live = &order;
    return world_apply(world, &command);
}

/* ---- the world --------------------------------------------------------------------- */

/* Runs on host 1, with a disk on hosts 1 and 2. */
static uint64_t running_web(struct world *world)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    assert_done(disk_world_vm(world, "web", disks, sizes, 1));
    uint64_t vm_id = world->result.result_id;
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    return vm_id;
}

static struct backup_task next_of(const struct world *world, uint64_t host_id)
{
    struct backup_task next;
    backup_plan_next(world->state, host_id, run_of(world, host_id), &next);
    return next;
}

static uint64_t begun(struct world *world, uint64_t vm_id)
{
    assert_done(begin(world, vm_id));
    uint64_t backup_id = world->result.result_id;
    assert_done(taken(world, backup_id, vm_id, ""));
    return backup_id;
}

static uint64_t whole(struct world *world, uint64_t vm_id)
{
    uint64_t backup_id = begun(world, vm_id);
    assert_done(word(world, backup_id, 2, RUNNING, ""));
    assert_done(word(world, backup_id, 2, DONE, ""));
    return backup_id;
}

static const Drover__DiskSnapshot *snapshot_of(const struct world *world, uint64_t backup_id)
{
    return snapshot_find(disk_world_disk(world, WEB), backup_id);
}

/* ---- tests ------------------------------------------------------------------------- */

static void test_a_backup_needs_a_place(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_int_equal(begin(world, vm_id), DROVER_EWRONGSTATE);
    static const char *const wrong[] = {"srv/backup", "nas:/backup", "nfs://nas", "nfs:///backup", "nfs://-o/backup",
                                        "nfs://nas/../etc", "nfs://na s/backup", "nfs://[::1/backup", "smb://nas/"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_int_equal(set(world, wrong[i], "abc"), DROVER_EBADINPUT);
    }
    assert_int_equal(set(world, "/srv/backup", ""), DROVER_EBADINPUT);
    assert_done(set(world, "/srv/backup", "abc"));
    assert_done(set(world, "nfs://nas/", ""));
    assert_done(set(world, "nfs://[fd00::7]/volume1/drover backup", ""));
    assert_done(set(world, "/srv/other", ""));
    assert_string_equal(view(world)->backup_target->key, "abc");
    assert_done(begin(world, vm_id));
    assert_int_equal(begin(world, vm_id), DROVER_EINUSE);
}

static int set_with(struct world *world, const char *folder, const char *password)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupSet order = DROVER__BACKUP_SET__INIT;
    order.folder = text_of(folder);
    order.key = text_of("abc");
    order.password = text_of(password);
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &order;
    return world_apply(world, &command);
}

static void test_a_share_keeps_its_password(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_refused(set_with(world, "smb://anna@nas/backup", ""), DROVER_EBADINPUT);
    assert_refused(set_with(world, "smb://anna@nas/backup", "two\nlines"), DROVER_EBADINPUT);
    assert_refused(set_with(world, "smb://nas/backup", "secret"), DROVER_EBADINPUT);
    assert_done(set_with(world, "smb://anna@nas/backup", "secret"));
    assert_done(set_with(world, "smb://anna@nas/backup", ""));
    assert_string_equal(view(world)->backup_target->password, "secret");
    assert_null(strstr(world_event_text(world, "backup.target"), "secret"));
    uint64_t first = whole(world, vm_id);
    assert_done(set_with(world, "smb://anna@nas/backup", "newer"));
    assert_string_equal(backup_password(view(world), backup_find(view(world), first)), "newer");
    assert_done(set_with(world, "/srv/backup", ""));
    assert_string_equal(view(world)->backup_target->password, "");
    assert_string_equal(backup_password(view(world), backup_find(view(world), first)), "secret");
}

static void test_the_host_without_the_vm_saves_it(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    assert_done(begin(world, vm_id));
    uint64_t backup_id = world->result.result_id;
    assert_int_equal(next_of(world, 2).step, BACKUP_STEP_NONE); /* its snapshot is still to come */
    assert_done(taken(world, backup_id, vm_id, ""));
    assert_int_equal(next_of(world, 1).step, BACKUP_STEP_NONE);
    assert_int_equal(next_of(world, 3).step, BACKUP_STEP_NONE);
    assert_int_equal(next_of(world, 2).step, BACKUP_STEP_TAKE_UP);
    assert_done(word(world, backup_id, 2, RUNNING, ""));
    assert_int_equal(word(world, backup_id, 1, RUNNING, ""), DROVER_ECONFLICT);
    struct backup_task next = next_of(world, 2);
    assert_int_equal(next.step, BACKUP_STEP_SAVE);
    assert_int_equal(next.now.count, 1);
    assert_int_equal(next.now.volumes[0].size_bytes, 40 * GIB);
    assert_int_equal(next.then.count, 0);
    assert_false(next.known);
    assert_done(word(world, backup_id, 2, DONE, ""));
    assert_int_equal(next_of(world, 2).step, BACKUP_STEP_NONE);
}

static void test_the_next_one_knows_the_one_before(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t first = whole(world, vm_id), second = begun(world, vm_id);
    assert_done(word(world, second, 2, RUNNING, ""));
    struct backup_task next = next_of(world, 2);
    assert_int_equal(next.then.count, 1);
    assert_string_equal(next.then.uid, backup_find(view(world), first)->uid);
    assert_true(next.known);
    assert_false(snapshot_is_removed(snapshot_of(world, first)));
    assert_done(word(world, second, 2, DONE, ""));
    assert_true(snapshot_is_removed(snapshot_of(world, first)));
    assert_true(snapshot_is_taken(snapshot_of(world, second)));
    /* Another place has none of it. */
    assert_done(set(world, "/srv/other", ""));
    uint64_t third = begun(world, vm_id);
    assert_done(word(world, third, 2, RUNNING, ""));
    next = next_of(world, 2);
    assert_int_equal(next.then.count, 0);
    assert_false(next.known);
}

static void test_another_host_takes_up_what_a_lost_one_saved(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t backup_id = begun(world, vm_id);
    assert_done(word(world, backup_id, 2, RUNNING, ""));
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_int_equal(next_of(world, 1).step, BACKUP_STEP_TAKE_UP);
    assert_done(word(world, backup_id, 1, RUNNING, ""));
    assert_int_equal(next_of(world, 1).step, BACKUP_STEP_SAVE);
}

static void test_a_snapshot_that_was_not_taken_ends_it(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    assert_done(begin(world, vm_id));
    uint64_t backup_id = world->result.result_id;
    assert_done(taken(world, backup_id, vm_id, "the pool is full"));
    struct backup_task next = next_of(world, 1);
    assert_int_equal(next.step, BACKUP_STEP_GIVE_UP);
    assert_non_null(strstr(next.problem, "the pool is full"));
    assert_int_equal(next_of(world, 2).step, BACKUP_STEP_NONE);
    assert_done(word(world, backup_id, 1, FAILED, next.problem));
    assert_string_equal(backup_find(view(world), backup_id)->problem, next.problem);
    assert_done(begin(world, vm_id)); /* of those that failed the last one is enough */
    assert_null(backup_find(view(world), backup_id));
}

/* ---- left behind --------------------------------------------------------------------- */

static uint64_t none_of_host(const void *owner, uint64_t host_id, uint64_t pool_id)
{
    (void)owner;
    (void)host_id;
    return 0;
}

static uint64_t none_of_vm(const void *owner, const Drover__VmRecord *vm)
{
    (void)owner;
    (void)vm;
    return 0;
}

static struct snapshot_chore chore_in(const struct world *world, unsigned days)
{
    const struct snapshot_seen seen = {none_of_host, none_of_vm, NULL};
    const uint64_t day_ms = UINT64_C(86400000), now_ms = world->now_unix_ms + days * day_ms;
    const struct daily_schedule_clock clock = {now_ms, now_ms / day_ms * day_ms, now_ms / day_ms * day_ms - day_ms};
    struct snapshot_chore chore;
    snapshot_schedule_next(world->state, &seen, &clock, 0, &chore);
    return chore;
}

/* The disk has another VM, which would write beside the old snapshot for ever. */
static void test_what_a_deleted_vm_has_left_takes_no_room(void **state)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t good = whole(world, vm_id), failed = begun(world, vm_id);
    assert_done(word(world, failed, 1, FAILED, "the target is gone"));
    assert_int_not_equal(chore_in(world, 30).kind, SNAPSHOT_TASK_DELETE); /* the next backup needs it */
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_done(world_vm_delete(world, vm_id));
    assert_done(disk_world_vm(world, "db", disks, sizes, 1));
    assert_int_not_equal(chore_in(world, 6).kind, SNAPSHOT_TASK_DELETE);
    struct snapshot_chore chore = chore_in(world, 8);
    assert_int_equal(chore.kind, SNAPSHOT_TASK_DELETE);
    assert_int_equal(chore.snapshot_id, good);
    assert_non_null(backup_find(view(world), failed));
    assert_done(begin(world, vm_id + 1));
    assert_null(backup_find(view(world), failed));
    assert_non_null(backup_find(view(world), good));
}

/* ---- deleted, and brought back ------------------------------------------------------- */

static uint64_t bring_back(struct world *world, uint64_t backup_id, const char *name)
{
    Drover__DiskBackup from = DROVER__DISK_BACKUP__INIT;
    Drover__DiskCreate disk = DROVER__DISK_CREATE__INIT, *disks[] = {&disk};
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    const Drover__BackupRecord *backup = backup_find(view(world), backup_id);
    Drover__VmSpec *spec = record_copy(backup->spec);
    from.backup_id = backup_id;
    from.place = 1;
    disk.uid = text_of(strcmp(name, "web") == 0 ? "00000000000000ce" : "00000000000000cf");
    disk.secret = text_of("0123456789abcdef0123456789abcdef");
    disk.size_bytes = 40 * GIB;
    disk.backup = &from;
    disk.vm_disk = 1;
    assert_non_null(spec);
    free(spec->name);
    spec->name = strdup(name);
    free(spec->disks[0]->disk);
    spec->disks[0]->disk = strdup("");
    spec->disks[0]->disk_id = 0;
    order.spec = spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    order.new_disks = disks;
    order.n_new_disks = 1;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &order;
    assert_done(world_apply(world, &command));
    record_free(spec);
    return world->result.result_id;
}

static void test_a_vm_that_comes_back_has_its_backups(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t first = whole(world, vm_id), second = whole(world, vm_id);
    assert_int_equal(backup_find(view(world), second)->vm_id, vm_id);
    uint64_t copy_id = bring_back(world, second, "web-old"); /* beside it */
    assert_int_equal(backup_find(view(world), second)->vm_id, vm_id);
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_done(world_vm_delete(world, vm_id));
    uint64_t back_id = bring_back(world, first, "web");
    assert_true(back_id != vm_id && back_id != copy_id);
    assert_int_equal(backup_find(view(world), first)->vm_id, back_id);
    assert_int_equal(backup_find(view(world), second)->vm_id, back_id);
}

static int rename_vm(struct world *world, uint64_t vm_id, const char *name)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmRename order = DROVER__VM_RENAME__INIT;
    order.vm_id = vm_id;
    order.name = text_of(name);
    command.what_case = DROVER__COMMAND__WHAT_VM_RENAME;
    command.vm_rename = &order;
    return world_apply(world, &command);
}

static void assert_backup(const struct world *world, uint64_t backup_id, const char *vm_name, const char *store)
{
    assert_string_equal(backup_find(view(world), backup_id)->spec->name, vm_name);
    assert_string_equal(backup_store_name(backup_find(view(world), backup_id)), store);
}

static void test_a_renamed_vm_stays_with_its_repository(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t first = whole(world, vm_id), open = begun(world, vm_id);
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_int_equal(rename_vm(world, vm_id, "../shop"), DROVER_EBADINPUT);
    assert_int_equal(rename_vm(world, vm_id + 1, "shop"), DROVER_ENOTFOUND);

    assert_done(rename_vm(world, vm_id, "shop"));

    assert_null(cluster_state_vm_by_name(world->state, "web"));
    assert_int_equal(cluster_state_vm_by_name(world->state, "shop")->vm_id, vm_id);
    assert_int_equal(disk_world_disk(world, WEB)->vm_id, vm_id);
    assert_non_null(snapshot_of(world, first));
    assert_int_equal(view(world)->backup_target->changed_index, world->index);
    assert_backup(world, first, "shop", "web");
    assert_backup(world, open, "shop", "web");
    assert_done(word(world, open, 2, RUNNING, ""));
    assert_done(word(world, open, 2, DONE, ""));
    assert_done(rename_vm(world, vm_id, "store"));
    assert_backup(world, whole(world, vm_id), "store", "web");
    assert_done(rename_vm(world, vm_id, "web"));
    assert_string_equal(backup_find(view(world), first)->store, "");
    assert_int_equal(world_event_count(world, "vm.renamed"), 3);
}

static void test_backups_follow_a_vm_that_leaves_the_bin_under_another_name(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t first = whole(world, vm_id);
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_done(world_vm_delete(world, vm_id));
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BinBack order = DROVER__BIN_BACK__INIT;
    order.bin_id = view(world)->bin[0]->bin_id;
    order.name = text_of("shop");
    command.what_case = DROVER__COMMAND__WHAT_BIN_BACK;
    command.bin_back = &order;

    assert_done(world_apply(world, &command));

    assert_backup(world, first, "shop", "web");
}

static void test_what_a_full_place_made_go_is_gone(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t first = whole(world, vm_id), second = whole(world, vm_id), third = begun(world, vm_id);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupWord order = DROVER__BACKUP_WORD__INIT;
    assert_done(word(world, third, 2, RUNNING, ""));
    order.backup_id = third;
    order.host_id = 2;
    order.incarnation = text_of(run_of(world, 2));
    order.state = FAILED;
    order.problem = text_of("there is no room left");
    order.gone_ids = &first;
    order.n_gone_ids = 1;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_WORD;
    command.backup_word = &order;
    assert_done(world_apply(world, &command));
    assert_null(backup_find(view(world), first));
    assert_non_null(backup_find(view(world), second));
}

/* ---- disks that are given as paths --------------------------------------------------- */

static int done_with(struct world *world, uint64_t backup_id, uint64_t host_id, uint64_t still_epoch)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupWord order = DROVER__BACKUP_WORD__INIT;
    Drover__BackupDisk disk = DROVER__BACKUP_DISK__INIT, *disks[] = {&disk};
    disk.place = 1;
    disk.size_bytes = 3 * GIB;
    order.backup_id = backup_id;
    order.host_id = host_id;
    order.incarnation = text_of(run_of(world, host_id));
    order.state = DONE;
    order.disks = disks;
    order.n_disks = 1;
    order.unix_ms = 12345;
    order.still_epoch = still_epoch;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_WORD;
    command.backup_word = &order;
    return world_apply(world, &command);
}

static int create_files(struct world *world, const char *format)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *disks[] = {&disk};
    disk.path = text_of("/srv/files.img");
    disk.format = text_of(format);
    spec.name = text_of("files");
    spec.memory_bytes = UINT64_C(128) << 20;
    spec.cpus = 1;
    spec.kernel = text_of("/boot/vmlinuz");
    spec.disks = disks;
    spec.n_disks = 1;
    create.spec = &spec;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    return world_apply(world, &command);
}

static uint64_t begin_own(struct world *world, bool runs)
{
    disk_world_hosts(world, 3);
    assert_done(create_files(world, "raw"));
    uint64_t vm_id = world->result.result_id;
    if (runs) {
        assert_done(world_assign(world, vm_id, 3));
        assert_done(world_started(world, vm_id, 1, 3));
    }
    assert_done(set(world, "/srv/backup", "abc"));
    assert_true(backup_is_wanted(view(world), world_vm(world, vm_id)));
    assert_done(begin(world, vm_id));
    return world->result.result_id;
}

static void test_the_host_that_runs_a_vm_reads_its_own_disks(void **state)
{
    struct world *world = *state;
    uint64_t backup_id = begin_own(world, true), vm_id = backup_find(view(world), backup_id)->vm_id;
    assert_int_equal(next_of(world, 1).step, BACKUP_STEP_NONE);
    assert_int_equal(next_of(world, 3).step, BACKUP_STEP_TAKE_UP);
    assert_done(word(world, backup_id, 3, RUNNING, ""));
    struct backup_task next = next_of(world, 3);
    assert_int_equal(next.step, BACKUP_STEP_SAVE);
    assert_true(next.own_disks);
    assert_int_equal(next.epoch, 1);
    assert_int_equal(next.still_epoch, 0);
    /* The VM moves, and its backup follows. */
    assert_done(world_begin(world, vm_id, 2));
    assert_done(world_ready(world, vm_id));
    assert_done(world_migrated(world, vm_id));
    assert_int_equal(next_of(world, 3).step, BACKUP_STEP_NONE);
    assert_int_equal(next_of(world, 2).step, BACKUP_STEP_TAKE_UP);
    assert_int_equal(word(world, backup_id, 1, RUNNING, ""), DROVER_ECONFLICT);
    assert_done(word(world, backup_id, 2, RUNNING, ""));
    assert_int_equal(done_with(world, backup_id, 3, 0), DROVER_ECONFLICT);
    assert_done(done_with(world, backup_id, 2, 0));
    const Drover__BackupRecord *backup = backup_find(view(world), backup_id);
    assert_int_equal(backup->state, DONE);
    assert_int_equal(backup->unix_ms, 12345);
    assert_int_equal(backup->disks[0]->size_bytes, 3 * GIB);
    assert_int_equal(backup->disks[0]->vm_disk, 1);
}

static void test_a_stopped_vm_that_starts_is_saved_anew(void **state)
{
    struct world *world = *state;
    uint64_t backup_id = begin_own(world, false), host_id = 1;
    while (next_of(world, host_id).step == BACKUP_STEP_NONE) {
        host_id++;
    }
    assert_done(word(world, backup_id, host_id, RUNNING, ""));
    struct backup_task next = next_of(world, host_id);
    assert_int_equal(next.epoch, 0);
    assert_int_equal(next.still_epoch, 1);
    uint64_t vm_id = next.vm_id;
    assert_done(world_assign(world, vm_id, host_id));
    assert_int_equal(done_with(world, backup_id, host_id, next.still_epoch), DROVER_ECONFLICT);
    next = next_of(world, host_id);
    assert_int_equal(next.step, BACKUP_STEP_SAVE);
    assert_int_equal(next.epoch, 1);
    assert_done(done_with(world, backup_id, host_id, next.still_epoch));
}

static void test_a_vm_whose_disk_may_be_an_image_is_refused(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_done(create_files(world, "auto")); /* until it has started once */
    uint64_t vm_id = world->result.result_id;
    assert_done(set(world, "/srv/backup", "abc"));
    assert_false(backup_is_wanted(view(world), world_vm(world, vm_id)));
    assert_refused(begin(world, vm_id), DROVER_EWRONGSTATE);
}

static void test_without_a_disk_there_is_nothing_to_back_up(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_done(disk_world_vm(world, "web", NULL, NULL, 0));
    uint64_t vm_id = world->result.result_id;
    assert_done(set(world, "/srv/backup", "abc"));
    assert_refused(begin(world, vm_id), DROVER_EWRONGSTATE);
    assert_non_null(strstr(world->result.text, "VM 'web' has no writable disk"));
}

static void test_raw_disks_and_plain_images_are_read_beside_their_vm(void **state)
{
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *disks[] = {&disk};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    (void)state;
    spec.disks = disks;
    spec.n_disks = 1;
    disk.path = text_of("/srv/a.img");
    assert_null(backup_unread_disk(&spec, 3));
    disk.format = text_of("qcow2");
    assert_non_null(backup_unread_disk(&spec, 2));
    assert_null(backup_unread_disk(&spec, 3));
    disk.key_file = text_of("/srv/key");
    assert_non_null(backup_unread_disk(&spec, 3));
    disk.format = text_of("raw");
    disk.path = text_of("nbd://nas/a");
    assert_non_null(backup_unread_disk(&spec, 3));
    disk.readonly = true;
    assert_null(backup_unread_disk(&spec, 3));
    assert_false(backup_reads_disks(&spec));
}

static void test_a_disk_comes_back_from_a_backup(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t backup_id = whole(world, vm_id);
    assert_int_equal(restore(world, backup_id, 39 * GIB), DROVER_EBADINPUT);
    assert_int_equal(restore(world, 1, 40 * GIB), DROVER_ENOTFOUND);
    assert_done(restore(world, backup_id, 40 * GIB));
    uint64_t disk_id = world->result.result_id;
    const Drover__DiskRecord *disk = disk_world_disk(world, disk_id);
    for (size_t i = 0; i < disk->n_copies; i++) {
        assert_done(disk_world_made(world, disk_id, disk->copies[i]->host_id));
        disk = disk_world_disk(world, disk_id);
    }
    assert_done(disk_world_current(world, disk_id, disk->copies[0]->host_id, 0));
    assert_int_equal(task(world, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_EXPORT), DROVER_EWRONGSTATE);
    assert_int_equal(task(world, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_FILL), DROVER_EWRONGSTATE);
    assert_done(task(world, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE));
    assert_true(disk_is_unfilled(disk_world_disk(world, disk_id)));
    assert_done(task_end(world, disk_id));
    assert_false(disk_is_unfilled(disk_world_disk(world, disk_id)));
}

static void test_a_restore_that_starts_nothing_drops_what_is_unavailable(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t backup_id = whole(world, vm_id);
    assert_done(world_vm_create(world, "other", NULL, true));
    uint64_t other_id = world->result.result_id;
    Drover__BackupRecord *backup = (Drover__BackupRecord *)(uintptr_t)backup_find(view(world), backup_id);
    Drover__VmSpec *stored = backup->spec, then = *stored;
    then.hosts = text_of("removed");
    then.nics = world_vm(world, other_id)->spec->nics;
    then.n_nics = 1;
    backup->spec = record_copy(&then);
    record_free(stored);
    record_clear_string(&backup->spec->nics[0]->place);
    backup->spec->disks[0]->since_epoch = 1;
    const Drover__VmSpec *spec = world_vm(world, bring_back(world, backup_id, "copy"))->spec;
    assert_string_equal(spec->hosts, "");
    assert_string_not_equal(spec->nics[0]->mac, world_vm(world, other_id)->spec->nics[0]->mac);
    assert_int_equal(spec->disks[0]->since_epoch, 0);
    assert_int_equal(world_event_count(world, "vm.adapted"), 1);
}

/* A VM with a disk that host `ret_host_id` fills from a backup; the other copy is on another host. */
static uint64_t restored_vm(struct world *world, uint64_t *ret_disk_id, uint64_t *ret_host_id, uint64_t *ret_other_id)
{
    static const char *const disks[] = {"back"};
    static const uint64_t sizes[] = {0};
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    assert_done(restore(world, whole(world, vm_id), 40 * GIB));
    uint64_t disk_id = world->result.result_id;
    for (size_t i = 0; i < 2; i++) {
        assert_done(disk_world_made(world, disk_id, disk_world_disk(world, disk_id)->copies[i]->host_id));
    }
    assert_done(disk_world_current(world, disk_id, disk_world_disk(world, disk_id)->copies[0]->host_id, 0));
    assert_done(disk_world_vm(world, "again", disks, sizes, 1));
    vm_id = world->result.result_id;
    assert_done(task(world, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE));
    const Drover__DiskRecord *disk = disk_world_disk(world, disk_id);
    *ret_disk_id = disk_id;
    *ret_host_id = disk->task->host_id;
    *ret_other_id = disk->copies[disk->copies[0]->host_id == disk->task->host_id]->host_id;
    return vm_id;
}

static void test_a_vm_runs_while_its_disk_is_restored_and_only_there(void **state)
{
    struct world *world = *state;
    uint64_t disk_id, host_id, other_id, vm_id = restored_vm(world, &disk_id, &host_id, &other_id);
    assert_int_equal(world_assign(world, vm_id, host_id), DROVER_EINUSE);
    assert_done(live(world, disk_id));
    assert_int_equal(world_assign(world, vm_id, other_id), DROVER_EINUSE);
    assert_done(world_assign(world, vm_id, host_id));
    assert_done(world_started(world, vm_id, world_vm(world, vm_id)->epoch, host_id));
    assert_int_equal(world_begin(world, vm_id, other_id), DROVER_EINUSE); /* it stays there */
    assert_int_equal(begin(world, vm_id), DROVER_EINUSE); /* a snapshot would lack what is still to come */
    assert_done(task_end(world, disk_id));
    assert_null(disk_world_disk(world, disk_id)->backup);
    assert_done(begin(world, vm_id));
}

static void test_a_restore_under_a_vm_goes_on_where_the_vm_is(void **state)
{
    struct world *world = *state;
    uint64_t disk_id, host_id, other_id, vm_id = restored_vm(world, &disk_id, &host_id, &other_id);
    assert_done(live(world, disk_id));
    assert_done(world_assign(world, vm_id, host_id));
    assert_done(world_started(world, vm_id, world_vm(world, vm_id)->epoch, host_id));
    assert_done(world_host_up(world, host_id, world_host(world, host_id)->boot_id, "later")); /* its agent was restarted */
    assert_null(disk_world_disk(world, disk_id)->task);
    assert_true(disk_world_disk(world, disk_id)->backup->used);
    assert_done(task(world, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE));
    assert_int_equal(disk_world_disk(world, disk_id)->task->host_id, host_id);
}

static void test_a_vm_whose_host_is_lost_goes_on_with_what_was_filled(void **state)
{
    struct world *world = *state;
    uint64_t disk_id, host_id, other_id, vm_id = restored_vm(world, &disk_id, &host_id, &other_id);
    assert_done(live(world, disk_id));
    assert_done(world_assign(world, vm_id, host_id));
    assert_done(world_started(world, vm_id, world_vm(world, vm_id)->epoch, host_id));
    assert_done(world_host_dead(world, host_id, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_int_equal(world_assign(world, vm_id, other_id), DROVER_EINUSE); /* nobody serves the disk there yet */
    assert_done(task(world, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE));
    const Drover__DiskRecord *disk = disk_world_disk(world, disk_id);
    assert_int_equal(disk->task->host_id, other_id);
    assert_true(disk->backup->used); /* it is not filled anew */
    assert_done(live(world, disk_id));
    assert_done(world_assign(world, vm_id, other_id));
}

/* ---- proofs ------------------------------------------------------------------------ */

static int prove(struct world *world, uint64_t backup_id, uint64_t host_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupProve order = DROVER__BACKUP_PROVE__INIT;
    order.backup_id = backup_id;
    order.host_id = host_id;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_PROVE;
    command.backup_prove = &order;
    return world_apply(world, &command);
}

static int proven(struct world *world, uint64_t backup_id, uint64_t host_id, const char *problem)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupProven order = DROVER__BACKUP_PROVEN__INIT;
    order.backup_id = backup_id;
    order.host_id = host_id;
    order.problem = text_of(problem);
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_PROVEN;
    command.backup_proven = &order;
    return world_apply(world, &command);
}

static void test_a_backup_is_started_to_prove_it(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t backup_id = whole(world, vm_id);
    assert_int_equal(prove(world, 1, 3), DROVER_ENOTFOUND);
    assert_done(prove(world, backup_id, 3));
    assert_int_equal(prove(world, backup_id, 2), DROVER_EINUSE);
    assert_int_equal(proven(world, backup_id, 2, ""), DROVER_ENOTFOUND);
    assert_ptr_equal(restore_test_plan_here(view(world), 3, run_of(world, 3)), backup_find(view(world), backup_id));
    assert_null(restore_test_plan_here(view(world), 2, run_of(world, 2)));
    assert_false(restore_test_plan_yields(view(world)));
    assert_done(proven(world, backup_id, 3, "its disk is empty"));
    assert_string_equal(backup_find(view(world), backup_id)->proof->problem, "its disk is empty");
    assert_null(restore_test_plan_here(view(world), 3, run_of(world, 3)));
    /* With its host it ends, and another one may begin. */
    assert_done(prove(world, backup_id, 3));
    assert_done(world_host_dead(world, 3, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_false(backup_is_tried(view(world), backup_find(view(world), backup_id)));
    assert_true(restore_test_plan_yields(view(world)));
    assert_done(prove(world, backup_id, 2));
}

/* ---- another cluster's ------------------------------------------------------------- */

static int search(struct world *world, const char *folder, const char *key)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupSet order = DROVER__BACKUP_SET__INIT;
    order.folder = text_of(folder);
    order.key = text_of(key);
    order.search = true;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &order;
    return world_apply(world, &command);
}

static int add(struct world *world, uint64_t index, const Drover__BackupRecord *backup)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupAdd order = DROVER__BACKUP_ADD__INIT;
    order.index = index;
    order.backup = (Drover__BackupRecord *)(uintptr_t)backup;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_ADD;
    command.backup_add = &order;
    return world_apply(world, &command);
}

static int found(struct world *world, uint64_t index, const char *problem)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupFound order = DROVER__BACKUP_FOUND__INIT;
    order.index = index;
    order.problem = text_of(problem);
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_FOUND;
    command.backup_found = &order;
    return world_apply(world, &command);
}

static int kept(struct world *world, const char *folder, uint64_t index, const char *problem)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupStateKept order = DROVER__BACKUP_STATE_KEPT__INIT;
    order.folder = text_of(folder);
    order.index = index;
    order.problem = text_of(problem);
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_STATE_KEPT;
    command.backup_state_kept = &order;
    return world_apply(world, &command);
}

static enum backup_own_step own_of(const struct world *world, uint64_t host_id)
{
    const struct daily_schedule_clock clock = {0};
    return backup_plan_own(world->state, host_id, run_of(world, host_id), 0, &clock);
}

static void test_another_clusters_backups_become_this_ones(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    Drover__BackupRecord *theirs = record_copy(backup_find(view(world), whole(world, vm_id)));
    assert_non_null(theirs);
    assert_done(search(world, "nfs://nas/old", "their-key"));
    uint64_t index = world->result.result_id;
    assert_int_equal(own_of(world, 1), BACKUP_OWN_SEARCH);
    assert_int_equal(own_of(world, 2), BACKUP_OWN_NONE); /* one does it */
    assert_int_equal(add(world, index, theirs), DROVER_EEXISTS);
    theirs->uid[0] = 'f';
    assert_int_equal(add(world, index + 1, theirs), DROVER_ENOTFOUND);
    assert_done(add(world, index, theirs));
    const Drover__BackupRecord *backup = view(world)->backups[view(world)->n_backups - 1];
    assert_int_equal(backup->vm_id, 0);
    assert_string_equal(backup->folder, "nfs://nas/old");
    assert_string_equal(backup_key(view(world), backup), "their-key");
    assert_string_equal(view(world)->backup_target->folder, "/srv/backup");
    assert_done(found(world, index, ""));
    assert_string_equal(view(world)->backup_target->folder, "nfs://nas/old");
    assert_string_equal(view(world)->backup_target->key, "their-key");
    assert_null(view(world)->backup_search);
    assert_string_equal(backup_key(view(world), view(world)->backups[0]), "abc"); /* this one's own can still be read */
    drover__backup_record__free_unpacked(theirs, NULL);
}

static void test_a_search_without_success_changes_nothing(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_done(search(world, "/srv/old", "wrong"));
    uint64_t index = world->result.result_id;
    assert_done(found(world, index, "another key"));
    assert_string_equal(view(world)->backup_search->problem, "another key");
    assert_null(view(world)->backup_target);
    assert_int_equal(own_of(world, 1), BACKUP_OWN_NONE);
    assert_int_equal(found(world, index, ""), DROVER_ENOTFOUND);
    assert_done(set(world, "/srv/backup", "abc"));
    assert_null(view(world)->backup_search);
}

static void assert_shared_is_stored(struct world *world, bool stored)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupStateKept order = DROVER__BACKUP_STATE_KEPT__INIT;
    assert_done(set(world, "/srv/backup", "abc"));
    order.folder = text_of("/srv/backup");
    order.index = view(world)->applied_index;
    order.problem = text_of("any wording");
    order.shared = true;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_STATE_KEPT;
    command.backup_state_kept = &order;
    assert_done(world_apply(world, &command));
    assert_int_equal(view(world)->backup_target->state_shared, stored);
    assert_done(kept(world, "/srv/backup", order.index, "no room"));
    assert_false(view(world)->backup_target->state_shared);
    assert_done(world_apply(world, &command));
    assert_done(set(world, "/srv/other", ""));
    assert_false(view(world)->backup_target->state_shared);
}

static void test_a_shared_target_is_stored_as_a_field(void **state)
{
    (void)running_web(*state);
    assert_shared_is_stored(*state, true);
}

static void test_a_shared_target_has_no_field_below_level_3(void **state)
{
    struct world *world = *state;
    world->level = 2;
    (void)running_web(world);
    assert_int_equal(view(world)->level, 2);
    assert_shared_is_stored(world, false);
}

static void test_the_clusters_state_follows_its_backups(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    assert_int_equal(own_of(world, 1), BACKUP_OWN_KEEP);
    uint64_t index = view(world)->applied_index;
    assert_done(kept(world, "/srv/backup", index, "no room"));
    assert_string_equal(view(world)->backup_target->state_problem, "no room");
    assert_int_equal(own_of(world, 1), BACKUP_OWN_KEEP);
    assert_done(kept(world, "/srv/backup", index, ""));
    assert_int_equal(own_of(world, 1), BACKUP_OWN_NONE);
    uint64_t backup_id = begun(world, vm_id);
    assert_int_equal(own_of(world, 1), BACKUP_OWN_NONE);
    assert_done(word(world, backup_id, 2, RUNNING, ""));
    assert_done(word(world, backup_id, 2, DONE, ""));
    assert_int_equal(own_of(world, 1), BACKUP_OWN_KEEP);
    assert_int_equal(kept(world, "/srv/other", index, ""), DROVER_ENOTFOUND);
}

static void test_only_what_goes_wrong_is_told(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    (void)whole(world, vm_id);
    (void)whole(world, vm_id);
    assert_int_equal(world_event_count(world, "snapshot.taken") + world_event_count(world, "snapshot.deleted"), 0);
    assert_int_equal(world_event_count(world, "backup.done"), 0);
    static const char *const problems[] = {"host 'n2': no NAS", "host 'n2': no NAS", "host 'n2': no room", "host 'n2': no room"};
    for (size_t i = 0; i < sizeof(problems) / sizeof(problems[0]); i++) {
        uint64_t backup_id = begun(world, vm_id);
        assert_done(word(world, backup_id, 2, RUNNING, ""));
        assert_done(word(world, backup_id, 2, DROVER__BACKUP_STATE__BACKUP_STATE_FAILED, problems[i]));
    }
    assert_int_equal(world_event_count(world, "backup.failed"), 2); /* it is tried each hour */
    (void)whole(world, vm_id);
    (void)whole(world, vm_id);
    assert_int_equal(world_event_count(world, "backup.done"), 1); /* it works again */
}

#define FINDING(name) DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_##name

static void report_block(struct world *world, uint64_t host_id, uint64_t snapshot_id, Drover__BlockFindingKind kind)
{
    Drover__BlockFinding sector = DROVER__BLOCK_FINDING__INIT;
    Drover__DiskBlocksReport order = DROVER__DISK_BLOCKS_REPORT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    sector.offset = sector.bytes = 4096;
    sector.kind = kind;
    order.disk_id = WEB;
    order.snapshot_id = snapshot_id;
    order.host_id = host_id;
    order.incarnation = text_of(run_of(world, host_id));
    order.seen_index = world->index;
    order.findings = (Drover__BlockFinding *[]){&sector};
    order.n_findings = 1;
    command.what_case = DROVER__COMMAND__WHAT_DISK_BLOCKS_REPORT;
    command.disk_blocks_report = &order;
    assert_done(world_apply(world, &command));
}

static void test_incremental_backups_and_restored_disks_have_the_lost_blocks(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), backup_id = 0;
    assert_done(set(world, "/srv/backup", "abc"));
    report_block(world, 1, 0, FINDING(UNREADABLE));
    report_block(world, 1, 0, FINDING(MARKED));
    for (size_t earlier = 0; earlier < 2; earlier++) {
        backup_id = begun(world, vm_id);
        assert_done(word(world, backup_id, 1, RUNNING, ""));
        assert_int_equal(next_of(world, 1).then.count, earlier);
        assert_done(word(world, backup_id, 1, DONE, ""));
        assert_int_equal(backup_lost_bytes(backup_find(view(world), backup_id)), 4096);
    }
    assert_non_null(strstr(world_event_text(world, "backup.lost_blocks"), "offset 4096 of disk 'web'"));

    assert_done(restore(world, backup_id, 40 * GIB));
    uint64_t disk_id = world->result.result_id;
    for (size_t i = 0; i < 2; i++) {
        assert_done(disk_world_made(world, disk_id, disk_world_disk(world, disk_id)->copies[i]->host_id));
    }
    assert_done(disk_world_current(world, disk_id, disk_world_disk(world, disk_id)->copies[0]->host_id, 0));
    assert_done(task(world, disk_id, DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE));
    assert_done(task_end(world, disk_id));
    const Drover__LostBlocks *lost = disk_world_disk(world, disk_id)->lost;
    assert_true(lost != NULL && lost->ranges[0]->offset == 4096 && lost->ranges[0]->source_host_id == 0);
}

static void test_a_repair_during_a_backup_hides_no_marker(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    assert_done(set(world, "/srv/backup", "abc"));
    uint64_t first_id = begun(world, vm_id);
    assert_done(word(world, first_id, 2, RUNNING, ""));
    report_block(world, 2, first_id, FINDING(UNREADABLE));
    report_block(world, 1, first_id, FINDING(CLEAR));
    report_block(world, 2, first_id, FINDING(CLEAR));
    assert_null(snapshot_of(world, first_id)->lost);
    assert_done(word(world, first_id, 2, DONE, ""));
    assert_int_equal(backup_lost_bytes(backup_find(view(world), first_id)), 4096);

    uint64_t second_id = begun(world, vm_id);
    assert_done(word(world, second_id, 2, RUNNING, ""));
    assert_int_equal(next_of(world, 2).now.count, 1);
    assert_int_equal(next_of(world, 2).then.count, 0); /* no chunk is reused */
    assert_int_equal(backup_lost_bytes(backup_find(view(world), second_id)), 0);
}

/* ---- pools ------------------------------------------------------------------------- */

/* Stopped, with a disk of 1 GiB. No host has storage of its own. */
static uint64_t shared_web(struct world *world, Drover__PoolKind kind, Drover__PoolFencing fencing)
{
    world_hosts(world, 3);
    (void)shared_world_pool(world, kind, fencing);
    assert_done(set(world, "/mnt/backups", "key"));
    assert_done(disk_world_vm(world, "web", (const char *[]){"web"}, (uint64_t[]){GIB}, 1));
    uint64_t vm_id = world->result.result_id;
    assert_true(shared_world_tend(world));
    return vm_id;
}

static void report_pool(struct world *world, uint64_t host_id, const char *problem, uint64_t free_bytes)
{
    Drover__PoolReport report = DROVER__POOL_REPORT__INIT;
    report.pool_id = view(world)->pools[0]->pool_id;
    report.host_id = host_id;
    report.incarnation = text_of(run_of(world, host_id));
    report.problem = text_of(problem);
    report.size_bytes = 10 * GIB;
    report.used_bytes = report.size_bytes - free_bytes;
    assert_done(shared_world_pool_report(world, &report));
}

static void test_a_host_that_reaches_the_pool_saves_incrementally(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = shared_web(world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(world_assign(world, vm_id, 1));
    (void)whole(world, vm_id);
    report_pool(world, 2, "no route", GIB);
    uint64_t backup_id = begun(world, vm_id);
    assert_int_equal(next_of(world, 2).step, BACKUP_STEP_NONE);
    assert_int_equal(next_of(world, 3).step, BACKUP_STEP_TAKE_UP);
    assert_done(word(world, backup_id, 3, RUNNING, ""));
    const struct backup_task next = next_of(world, 3);
    assert_true(next.volumes && next.then.count == 1);
    assert_string_equal(next.now.volumes[0].pool.text, "ceph-0123456789abcdef");
}

static void test_a_pool_without_snapshots_is_read_like_a_path(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = shared_web(world, POOL_KIND(NFS), POOL_FENCING(FAILS));
    assert_refused(begin(world, vm_id), DROVER_EWRONGSTATE);
    assert_string_equal(world->result.reason, "backup_needs_running_vm");
    assert_done(world_assign(world, vm_id, 2));
    assert_done(begin(world, vm_id));
    assert_done(word(world, world->result.result_id, 2, RUNNING, ""));
    assert_true(next_of(world, 2).own_disks);
    assert_int_equal(disk_world_disk(world, WEB)->n_snapshots, 0);
}

/* The pool, or the reason of the refusal. */
static const char *restored_into(const struct world *world, const char *name, const char *pool)
{
    const struct restore_request request = {.backup = view(world)->backups[0], .name = name, .pool = pool, .start = true, .restart = true};
    struct error err = {0};
    CLEANUP(restore_order_done) struct restore_order order = {0};
    return restore_order_make(world->state, &request, &order, &err) == 0 ? order.disks[0].pool : err.reason;
}

static bool plan_fits(const struct world *world)
{
    CLEANUP(restore_plan_done) struct restore_plan plan;
    assert_int_equal(restore_plan_make(world->state, world->now_unix_ms + 1, &plan), 0);
    assert_int_equal(plan.comes, 1);
    return plan.vms[0].fits;
}

static void test_a_restore_chooses_the_pool_and_checks_its_space(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = shared_web(world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(world_assign(world, vm_id, 1));
    (void)whole(world, vm_id);
    Drover__BackupRecord *backup = view(world)->backups[0];
    assert_string_equal(backup->disks[0]->pool, "shared");
    assert_string_equal(restored_into(world, "copy", "main"), "main");
    assert_string_equal(restored_into(world, "copy", "other"), "pool_not_found");
    assert_true(plan_fits(world));

    assert_int_equal(record_set_string(&backup->disks[0]->pool, ""), 0); /* as before the first pool was added */
    assert_string_equal(restored_into(world, "copy", ""), "shared"); /* the other has no storage */
    assert_done(disk_world_storage(world, 1, 100 * GIB, ""));
    assert_string_equal(restored_into(world, "copy", ""), "main");
    assert_string_equal(restored_into(world, "web", ""), "shared"); /* a move is not undone */

    Drover__LostRange *range = &(Drover__LostRange){.bytes = 4096};
    backup->disks[0]->lost = &(Drover__LostBlocks){.n_ranges = 1, .ranges = &range};
    assert_string_equal(restored_into(world, "web", ""), "main");
    assert_string_equal(restored_into(world, "web", "shared"), "pool_unsupported");
    backup->disks[0]->lost = NULL;

    report_pool(world, 1, "", GIB + GIB / 4);
    backup->data_bytes = GIB / 8;
    assert_string_equal(restored_into(world, "web", ""), "shared");
    backup->data_bytes = GIB / 2;
    assert_string_equal(restored_into(world, "web", ""), "storage_insufficient");
    assert_false(plan_fits(world));
}

static void test_a_copy_leaves_a_reserve_in_a_shared_pool(void **state)
{
    struct world *world = *state;
    (void)shared_web(world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    report_pool(world, 1, "", GIB - 4096);
    assert_true(pool_usage_holds_copy(view(world), disk_world_disk(world, WEB)));
    report_pool(world, 1, "", GIB + 4096);
    assert_false(pool_usage_holds_copy(view(world), disk_world_disk(world, WEB)));

    const Drover__PoolRecord *pool = view(world)->pools[0];
    pool->shared->size_bytes = 10000 * GIB;
    pool->shared->used_bytes = 9700 * GIB;
    assert_int_equal(pool_usage_spare_bytes(view(world), pool), 68 * GIB);
    pool->shared->size_bytes = 0;
    assert_int_equal(pool_usage_spare_bytes(view(world), pool), UINT64_MAX);
    pool->shared->hosts[0]->full = true;
    assert_int_equal(pool_usage_spare_bytes(view(world), pool), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_copy_leaves_a_reserve_in_a_shared_pool, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_host_that_reaches_the_pool_saves_incrementally, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_pool_without_snapshots_is_read_like_a_path, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_restore_chooses_the_pool_and_checks_its_space, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_backup_needs_a_place, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_share_keeps_its_password, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_host_without_the_vm_saves_it, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_next_one_knows_the_one_before, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_another_host_takes_up_what_a_lost_one_saved, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_a_deleted_vm_has_left_takes_no_room, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_that_comes_back_has_its_backups, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_renamed_vm_stays_with_its_repository, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_backups_follow_a_vm_that_leaves_the_bin_under_another_name, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_what_a_full_place_made_go_is_gone, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_snapshot_that_was_not_taken_ends_it, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_host_that_runs_a_vm_reads_its_own_disks, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_stopped_vm_that_starts_is_saved_anew, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_whose_disk_may_be_an_image_is_refused, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_without_a_disk_there_is_nothing_to_back_up, world_setup, world_teardown),
        cmocka_unit_test(test_raw_disks_and_plain_images_are_read_beside_their_vm),
        cmocka_unit_test_setup_teardown(test_a_disk_comes_back_from_a_backup, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_runs_while_its_disk_is_restored_and_only_there, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_whose_host_is_lost_goes_on_with_what_was_filled, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_restore_under_a_vm_goes_on_where_the_vm_is, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_backup_is_started_to_prove_it, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_another_clusters_backups_become_this_ones, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_search_without_success_changes_nothing, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_clusters_state_follows_its_backups, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_shared_target_is_stored_as_a_field, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_shared_target_has_no_field_below_level_3, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_only_what_goes_wrong_is_told, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_restore_that_starts_nothing_drops_what_is_unavailable, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_incremental_backups_and_restored_disks_have_the_lost_blocks, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_repair_during_a_backup_hides_no_marker, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
