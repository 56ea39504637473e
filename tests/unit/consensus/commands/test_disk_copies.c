/* SPDX-License-Identifier: Apache-2.0 */
/* Which copy of a disk counts, from its making to its end. */
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/state/storage/disk.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "consensus/state/storage/disk_copy.h"
#include "proto/machine.h"
#include "tests/unit/support/disk_world.h"

#define WEB 1u

static uint64_t web_vm(struct world *world)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};

    assert_done(disk_world_vm(world, "web", disks, sizes, 1));
    return world->result.result_id;
}

/* Disk 1 is current on hosts 1 and 2, and its VM runs on host 1. */
static uint64_t running_web(struct world *world)
{
    uint64_t vm_id;

    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    vm_id = web_vm(world);
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    return vm_id;
}

/* ---- made -------------------------------------------------------------------------- */

static void report_host(struct world *world, uint64_t host_id, const char *kind)
{
    Drover__Event event = DROVER__EVENT__INIT;
    Drover__EventAdd add = DROVER__EVENT_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    event.kind = (char *)(uintptr_t)kind;
    event.host_id = host_id;
    add.event = &event;
    command.what_case = DROVER__COMMAND__WHAT_EVENT_ADD;
    command.event_add = &add;
    assert_done(world_apply(world, &command));
}

static void test_a_host_that_does_not_respond_is_chosen_last(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 3);
    assert_done(disk_world_storage(world, 1, 500 * GIB, ""));
    report_host(world, 1, "host.suspect");
    assert_done(disk_world_create(world, "avoids", GIB, 2));
    assert_int_equal(disk_world_state(world, 1, 1), NO_COPY);
    report_host(world, 1, "host.heard");
    assert_done(disk_world_create(world, "returns", GIB, 1));
    assert_int_equal(disk_world_state(world, 2, 1), MAKING);
    report_host(world, 1, "host.suspect");
    assert_done(disk_world_create(world, "fits-only-there", 200 * GIB, 1));
    assert_int_equal(disk_world_state(world, 3, 1), MAKING);
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(world->state))->level = 3;
    assert_done(disk_world_create(world, "as-in-older-releases", GIB, 1));
    assert_int_equal(disk_world_state(world, 4, 1), MAKING);
}

static void test_a_disk_goes_where_most_room_is(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 3);
    assert_done(disk_world_storage(world, 1, 50 * GIB, ""));
    assert_done(disk_world_create(world, "web", 40 * GIB, 0));
    assert_int_equal(disk_world_state(world, 1, 1), NO_COPY);
    assert_int_equal(disk_world_state(world, 1, 2), MAKING);
    assert_int_equal(disk_world_state(world, 1, 3), MAKING);
    assert_done(disk_world_create(world, "db", 50 * GIB, 2));
    assert_int_equal(disk_world_state(world, 2, 2), MAKING);
    assert_int_equal(disk_world_state(world, 2, 3), MAKING);
    /* 10 GiB are left there now. */
    assert_done(disk_world_create(world, "log", 20 * GIB, 0));
    assert_int_equal(disk_world_disk(world, 3)->n_copies, 1);
    assert_int_equal(disk_world_state(world, 3, 1), MAKING);
    assert_int_equal(disk_world_disk(world, 3)->copies_wanted, 2);
}

static void test_a_refusal_names_each_host_with_its_reason(void **state)
{
    struct world *world = *state;

    world_hosts(world, 3);
    assert_done(disk_world_promise(world, 100));
    assert_done(disk_world_storage(world, 1, 30 * GIB, ""));
    assert_done(disk_world_storage(world, 2, 0, "this kernel has no module drbd"));
    assert_refused(disk_world_create(world, "web", 40 * GIB, 0), DROVER_ENOCAPACITY);
    assert_non_null(strstr(world->result.text, "'host1' has 30 GiB free"));
    assert_non_null(
        strstr(world->result.text, "'host2' reports: this kernel has no module drbd"));
    assert_non_null(strstr(world->result.text, "'host3' has not reported its storage yet"));
    assert_refused(disk_world_create(world, "web", 20 * GIB, 2), DROVER_ENOCAPACITY);
    assert_non_null(strstr(world->result.text, "--copies 1"));
    assert_done(disk_world_create(world, "web", 20 * GIB, 0));
}

static void test_new_copies_become_current_together(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    assert_done(disk_world_create(world, "web", 40 * GIB, 2));
    assert_done(disk_world_made(world, WEB, 1));
    assert_refused(disk_world_current(world, WEB, 1, 0), DROVER_ECONFLICT);
    assert_done(disk_world_made(world, WEB, 2));
    assert_done(disk_world_current(world, WEB, 1, 0));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
    assert_int_equal(disk_world_state(world, WEB, 2), CURRENT);
}

static void test_a_new_disk_need_not_wait_for_a_host_that_is_away(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    assert_done(disk_world_create(world, "web", 40 * GIB, 2));
    assert_refused(disk_world_current(world, WEB, 1, 1),
                   DROVER_ECONFLICT); /* not made yet */
    assert_done(disk_world_made(world, WEB, 1));
    assert_done(disk_world_current(world, WEB, 1, 1));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
    assert_int_equal(disk_world_state(world, WEB, 2), MAKING);
    assert_done(disk_world_made(world, WEB, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), FILLING);
    assert_refused(disk_world_current(world, WEB, 2, 2), DROVER_ECONFLICT);
    assert_done(disk_world_current(world, WEB, 1, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), CURRENT);
}

static void test_names_slots_and_uids_are_a_disks_own(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    (void)disk_world_whole(world, "web");
    assert_refused(disk_world_create(world, "web", GIB, 0), DROVER_EEXISTS);
    assert_refused(disk_world_create(world, "Web", GIB, 0), DROVER_EBADINPUT);
    assert_refused(disk_world_create(world, "db", GIB + 1, 0), DROVER_EBADINPUT);
    assert_done(disk_world_create(world, "db", GIB, 0));
    assert_int_equal(disk_world_disk(world, 2)->slot, 1);
    /* One that is being removed has its slot still, and its name no more. */
    assert_done(disk_world_delete(world, WEB));
    assert_done(disk_world_empty_bin(world));
    assert_done(disk_world_create(world, "web", GIB, 0));
    assert_int_equal(disk_world_disk(world, 3)->slot, 2);
    assert_done(disk_world_gone(world, WEB, 1));
    assert_non_null(disk_world_disk(world, WEB));
    assert_done(disk_world_gone(world, WEB, 2));
    assert_null(disk_world_disk(world, WEB));
    assert_done(disk_world_create(world, "log", GIB, 0));
    assert_int_equal(disk_world_disk(world, 4)->slot, 0);
}

/* ---- behind and current ------------------------------------------------------------ */

static void test_only_the_owner_leaves_a_copy_behind(void **state)
{
    struct world *world = *state;

    (void)running_web(world);
    assert_refused(disk_world_behind(world, WEB, 2, 1), DROVER_ECONFLICT);
    assert_refused(disk_world_behind(world, WEB, 3, 2), DROVER_ECONFLICT);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
    assert_string_equal(REASON_TEXT(disk_copy(disk_world_disk(world, WEB), 2), why), "it did not answer");
    assert_non_null(strstr(world_event_text(world, "disk.behind"), "it did not answer"));
}

/* The device below it is dead. */
static void test_a_vm_goes_on_without_the_copy_of_its_own_host(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(disk_world_behind(world, WEB, 1, 1));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT); /* it is joined with the other one as before */
    assert_true(disk_copy(disk_world_disk(world, WEB), 1)->given_up);
    assert_false(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_non_null(strstr(world_event_text(world, "disk.behind"), "migrates there"));
    assert_refused(disk_world_behind(world, WEB, 1, 2), DROVER_ECONFLICT); /* the only good one */
    assert_done(world_begin(world, vm_id, 2));
    assert_done(world_ready(world, vm_id));
    assert_done(world_migrated(world, vm_id));
    assert_int_equal(disk_world_state(world, WEB, 1), BEHIND);
    assert_false(disk_copy(disk_world_disk(world, WEB), 1)->given_up);
}

static void test_a_copy_is_given_up_only_for_a_better_one(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_refused(disk_world_behind(world, WEB, 1, 1), DROVER_EWRONGSTATE);
    assert_done(disk_world_ready(world, WEB, 2));
    assert_done(disk_world_current(world, WEB, 1, 2));
    assert_done(world_begin(world, vm_id, 2)); /* which could not end else: its writes wait for this host's storage */
    assert_done(disk_world_behind(world, WEB, 1, 1));
    assert_done(world_ready(world, vm_id));
    assert_done(world_migrated(world, vm_id));
    assert_int_equal(disk_world_state(world, WEB, 1), BEHIND);
}

/* A dead device was exchanged there, and no VM had noticed. */
static void test_a_host_without_the_vm_says_that_its_copy_is_lost(void **state)
{
    struct world *world = *state;
    (void)running_web(world);

    assert_done(disk_world_behind(world, WEB, 2, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
    assert_refused(disk_world_behind(world, WEB, 1, 1), DROVER_EWRONGSTATE); /* the only good one */
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
}

static void test_a_bad_sector_names_the_device_and_what_to_do(void **state)
{
    struct world *world = *state;
    (void)running_web(world);

    assert_done(disk_world_unreadable(world, WEB, 1, "/dev/sdb (ata-WD-1)"));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
    assert_non_null(strstr(world_event_text(world, "disk.unreadable"), "on host 'host1' (/dev/sdb (ata-WD-1))"));
    assert_non_null(strstr(world_event_text(world, "disk.unreadable"), "is harmless"));
    assert_non_null(strstr(world_event_text(world, "disk.unreadable"), "drover storage add host1 DEVICE"));
    assert_done(disk_world_unreadable(world, WEB, 1, ""));
    assert_non_null(strstr(world_event_text(world, "disk.unreadable"), "about to fail"));
    assert_refused(disk_world_unreadable(world, WEB, 3, ""), DROVER_ECONFLICT);
}

/* Where the VM ran has not what was written last. */
static void test_after_a_power_cut_of_all_a_copy_that_was_given_up_does_not_count(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(disk_world_behind(world, WEB, 1, 1));
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_done(world_host_up(world, 2, "boot8", "run8"));
    assert_done(world_host_up(world, 1, "boot9", "run9"));
    assert_refused(world_assign(world, vm_id, 1), DROVER_EWRONGSTATE);
    assert_done(world_assign(world, vm_id, 2));
    assert_int_equal(disk_world_state(world, WEB, 1), BEHIND);
}

/* Such a state is invalid, so its snapshot would not load. */
static void test_the_last_replica_waits_for_no_other(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(world_begin(world, vm_id, 2));
    assert_done(world_ready(world, vm_id));
    Drover__DiskRecord *disk = (Drover__DiskRecord *)(uintptr_t)disk_world_disk(world, WEB);
    disk->leaving_host_id = 1;
    disk->copies[0]->restarted = disk->copies[1]->restarted = true;
    assert_done(world_migrated(world, vm_id));
    assert_int_equal(disk_world_state(world, WEB, 1), DROVER__COPY_STATE__COPY_STATE_REMOVING);
    assert_false(disk_copy(disk_world_disk(world, WEB), 2)->restarted);
}

static void test_a_copy_that_is_behind_comes_back_by_being_filled(void **state)
{
    struct world *world = *state;

    (void)running_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_refused(disk_world_current(world, WEB, 1, 2), DROVER_ECONFLICT);
    assert_refused(disk_world_ready(world, WEB, 1), DROVER_ECONFLICT);
    assert_done(disk_world_ready(world, WEB, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), FILLING);
    assert_refused(disk_world_current(world, WEB, 3, 2), DROVER_ECONFLICT);
    assert_done(disk_world_current(world, WEB, 1, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), CURRENT);
}

static void test_a_late_word_about_an_earlier_state_is_void(void **state)
{
    struct world *world = *state;
    Drover__DiskCurrent late = DROVER__DISK_CURRENT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    (void)running_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    late.disk_id = WEB;
    late.host_id = 1;
    late.incarnation = (char *)(uintptr_t) "run1";
    late.copy_host_id = 2;
    late.changed_index = disk_copy(disk_world_disk(world, WEB), 2)->changed_index;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CURRENT;
    command.disk_current = &late;
    /* Filled, then left behind again, then filled anew: the first "it is current" is on
     * its way. */
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
    assert_refused(world_apply(world, &command), DROVER_ECONFLICT);
    assert_done(disk_world_ready(world, WEB, 2));
    assert_refused(world_apply(world, &command), DROVER_ECONFLICT);
    assert_int_equal(disk_world_state(world, WEB, 2), FILLING);
}

static void test_the_target_of_a_migration_is_not_left_behind(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_refused(world_begin(world, vm_id, 3), DROVER_EWRONGSTATE); /* it has no copy */
    assert_non_null(strstr(world->result.text, "no in-sync replica of disk 'web'"));
    assert_done(world_begin(world, vm_id, 2));
    assert_refused(disk_world_behind(world, WEB, 1, 2), DROVER_EWRONGSTATE);
    assert_refused(disk_world_place(world, WEB, 0, 2), DROVER_EINUSE);
    assert_done(world_ready(world, vm_id));
    assert_done(world_migrated(world, vm_id));
    assert_int_equal(disk_world_disk(world, WEB)->writer_host_id, 2);
    assert_refused(disk_world_behind(world, WEB, 1, 2), DROVER_ECONFLICT);
    assert_done(disk_world_behind(world, WEB, 2, 1));
}

static void add_disk(struct world *world, uint64_t vm_id, const char *name)
{
    Drover__VmSpec spec = *world_vm(world, vm_id)->spec;
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT;
    Drover__DiskSpec *disks[LIMIT_VM_DISKS];
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    for (size_t i = 0; i < spec.n_disks; i++) {
        disks[i] = spec.disks[i];
    }
    disk.disk = (char *)(uintptr_t)name;
    disks[spec.n_disks++] = &disk;
    spec.disks = disks;
    update.vm_id = vm_id;
    update.spec = &spec;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_done(world_apply(world, &command));
}

static uint64_t running_newest_web(struct world *world)
{
    Drover__VmAssign order = DROVER__VM_ASSIGN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    disk_world_hosts(world, 2);
    (void)disk_world_whole(world, "web");
    uint64_t vm_id = order.vm_id = web_vm(world);
    order.host_id = 1;
    order.machine = MACHINE_NEWEST;
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &order;
    assert_done(world_apply(world, &command));
    assert_done(world_started(world, vm_id, 1, 1));
    return vm_id;
}

static void test_a_recovering_replica_is_out_of_date_once_its_disk_is_unplugged(void **state)
{
    struct world *world = *state;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    uint64_t vm_id = update.vm_id = running_newest_web(world);
    Drover__VmSpec spec = *world_vm(world, vm_id)->spec;
    spec.n_disks = 0;
    update.spec = vm_affinity_take(world_vm(world, vm_id), &spec);
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_done(disk_world_ready(world, WEB, 1));
    assert_done(world_apply(world, &command));
    drover__vm_spec__free_unpacked(update.spec, NULL);
    assert_true(disk_copy_recovers(disk_copy(disk_world_disk(world, WEB), 1)));
    assert_done(world_begin(world, vm_id, 2));
    assert_done(world_ready(world, vm_id));
    assert_done(world_migrated(world, vm_id));
    assert_int_equal(disk_world_disk(world, WEB)->vm_id, 0);
    assert_int_equal(disk_world_state(world, WEB, 1), BEHIND);
}

/* Else no host could start with the state that the cluster has in between: all rules are checked after each command. */
static void test_a_vm_that_runs_waits_for_a_disk_that_is_being_made(void **state)
{
    enum { LOG = 2 };
    struct world *world = *state;
    uint64_t vm_id = running_newest_web(world);
    assert_done(disk_world_create(world, "log", GIB, 2));
    add_disk(world, vm_id, "log");
    assert_done(disk_world_made(world, LOG, 1));
    assert_done(disk_world_made(world, LOG, 2));
    assert_refused(world_begin(world, vm_id, 2), DROVER_EWRONGSTATE);
    assert_int_equal(disk_world_disk(world, LOG)->writer_host_id, 0);
    assert_done(disk_world_current(world, LOG, 1, 0));
    /* Its host may give it to the guest: from here on it counts there. */
    assert_int_equal(disk_world_disk(world, LOG)->writer_host_id, 1);
    assert_int_equal(disk_world_disk(world, LOG)->given_epoch, 1);
    assert_refused(disk_world_behind(world, LOG, 2, 1), DROVER_ECONFLICT);
    assert_done(world_begin(world, vm_id, 2));
    assert_done(world_ready(world, vm_id));
    assert_done(world_migrated(world, vm_id));
    assert_int_equal(disk_world_disk(world, LOG)->writer_host_id, 2);
}

/* Else its guest could not have the disk before it moves. */
static void test_a_new_disk_for_a_vm_that_runs_is_made_where_it_runs(void **state)
{
    struct world *world = *state;
    Drover__VmAssign assign = DROVER__VM_ASSIGN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    disk_world_hosts(world, 3);
    assert_done(disk_world_vm(world, "web", NULL, NULL, 0));
    uint64_t vm_id = assign.vm_id = world->result.result_id;
    assign.host_id = 3;
    assign.machine = MACHINE_NEWEST;
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &assign;
    assert_done(world_apply(world, &command));
    assert_done(world_started(world, vm_id, 1, 3));

    Drover__VmSpec spec = *world_vm(world, vm_id)->spec;
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT;
    Drover__DiskSpec *disks[] = {&disk};
    Drover__DiskCreate order = DROVER__DISK_CREATE__INIT;
    Drover__DiskCreate *orders[] = {&order};
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    char name[] = "log", uid[] = "00000000000000aa", secret[] = "000102030405060708090a0b0c0d0e0f";
    order.name = name;
    order.uid = uid;
    order.secret = secret;
    order.size_bytes = GIB;
    order.vm_disk = 1;
    spec.disks = disks;
    spec.n_disks = 1;
    update.vm_id = vm_id;
    update.spec = &spec;
    update.new_disks = orders;
    update.n_new_disks = 1;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_done(world_apply(world, &command));
    assert_int_equal(disk_world_disk(world, 1)->n_copies, 2);
    assert_int_equal(disk_world_disk(world, 1)->copies[0]->host_id, 3);
}

/* ---- hosts that die and come back -------------------------------------------------- */

static void
test_a_vm_takes_over_by_the_entry_that_leaves_the_dead_host_behind(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_refused(world_assign(world, vm_id, 3), DROVER_EWRONGSTATE);
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
    assert_done(world_assign(world, vm_id, 2));
    assert_int_equal(disk_world_state(world, WEB, 1), BEHIND);
    assert_int_equal(disk_world_disk(world, WEB)->writer_host_id, 2);
    /* Back with its old data, it is no place for the VM. */
    assert_done(world_host_up(world, 1, "boot9", "run9"));
    assert_done(world_stopped(world, vm_id, 2, 2, false));
    assert_refused(world_assign(world, vm_id, 1), DROVER_EWRONGSTATE);
}

static void test_no_vm_starts_on_a_copy_that_is_behind(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_refused(world_begin(world, vm_id, 2), DROVER_EWRONGSTATE);
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_refused(world_assign(world, vm_id, 2), DROVER_EWRONGSTATE);
    assert_done(disk_world_ready(world, WEB, 2));
    assert_refused(world_assign(world, vm_id, 2), DROVER_EWRONGSTATE);
    assert_done(world_host_up(world, 1, "boot9", "run9"));
    assert_done(world_assign(world, vm_id, 1));
}

static void test_a_host_that_was_reset_has_lost_writes_that_the_other_has(void **state)
{
    struct world *world = *state;
    uint64_t vm_id;

    disk_world_hosts(world, 2);
    (void)disk_world_whole(world, "web");
    vm_id = web_vm(world);
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    assert_done(world_host_up(world, 2, "boot9", "run9"));
    assert_true(disk_copy(disk_world_disk(world, WEB), 2)->restarted);
    assert_false(disk_copy_usable(disk_world_disk(world, WEB), 2));
    assert_refused(world_begin(world, vm_id, 2), DROVER_EWRONGSTATE);
    assert_done(world_stopped(world, vm_id, 1, 1, false));
    assert_refused(world_assign(world, vm_id, 2), DROVER_EWRONGSTATE);
    assert_done(world_assign(world, vm_id, 1));
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
}

static void test_a_copy_that_was_filled_while_its_host_was_reset_is_filled_anew(void **state)
{
    struct world *world = *state;
    Drover__DiskCurrent late = DROVER__DISK_CURRENT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    (void)running_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    late.disk_id = WEB;
    late.host_id = 1;
    late.incarnation = (char *)(uintptr_t) "run1";
    late.copy_host_id = 2;
    late.changed_index = disk_copy(disk_world_disk(world, WEB), 2)->changed_index;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CURRENT;
    command.disk_current = &late;
    assert_done(world_host_up(world, 2, "boot9", "run9"));
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
    assert_true(disk_copy(disk_world_disk(world, WEB), 2)->half_filled);
    assert_refused(world_apply(world, &command), DROVER_ECONFLICT); /* said before the reset */
}

static void test_older_hosts_leave_a_copy_that_was_filled_as_it_is(void **state)
{
    struct world *world = *state;

    world->level = 1;
    (void)running_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    assert_done(world_host_up(world, 2, "boot9", "run9"));
    assert_int_equal(disk_world_state(world, WEB, 2), FILLING);
}

static void test_after_a_power_cut_of_all_the_vm_starts_where_it_ran(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_done(world_host_up(world, 2, "boot8", "run8"));
    assert_done(world_host_up(world, 1, "boot9", "run9"));
    assert_refused(world_assign(world, vm_id, 2), DROVER_EWRONGSTATE);
    assert_done(world_assign(world, vm_id, 1));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
    assert_false(disk_copy(disk_world_disk(world, WEB), 1)->restarted);
}

static void test_copies_that_no_vm_has_written_are_good_after_a_power_cut(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    (void)disk_world_whole(world, "web");
    assert_done(world_host_up(world, 1, "boot8", "run8"));
    assert_false(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_done(world_host_up(world, 2, "boot9", "run9"));
    assert_true(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_true(disk_copy_usable(disk_world_disk(world, WEB), 2));
    assert_done(disk_world_behind(world, WEB, 2, 1));
    assert_false(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_refused(disk_world_behind(world, WEB, 1, 2), DROVER_ECONFLICT);
}

static void test_a_host_is_not_removed_with_the_only_data(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    Drover__HostRemove remove = DROVER__HOST_REMOVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    remove.host_id = 1;
    remove.lose_disks = true;
    command.what_case = DROVER__COMMAND__WHAT_HOST_REMOVE;
    command.host_remove = &remove;
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_refused(world_host_remove(world, 1), DROVER_EINUSE);
    assert_non_null(strstr(world->result.text, "drover disk move web"));
    assert_refused(world_apply(world, &command), DROVER_EINUSE);
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_refused(world_host_remove(world, 1), DROVER_EINUSE);
    assert_non_null(strstr(world->result.text, "--lose-disks"));
    assert_done(world_apply(world, &command));
    assert_non_null(strstr(world_event_text(world, "disk.lost"), "drover disk choose-replica"));
    assert_refused(world_assign(world, vm_id, 2), DROVER_EWRONGSTATE);
    assert_done(disk_world_use(world, WEB, 2));
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    assert_done(world_assign(world, vm_id, 2));
}

/* After a host has lost its state folder, or the whole cluster was restored. */
static void test_a_host_that_joins_anew_has_its_copies(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_done(world_token(world, "t", world->now_unix_ms + 1000));
    assert_refused(world_host_add(world, "t", "other", world_host(world, 1)->address), DROVER_EINUSE);
    assert_done(world_host_add(world, "t", "host1", "10.0.9.1:7000"));
    assert_int_equal(world->result.result_id, 4);
    assert_int_equal(disk_world_state(world, WEB, 4), CURRENT);
    assert_int_equal(disk_world_disk(world, WEB)->writer_host_id, 4);
    assert_done(world_host_up(world, 4, "boot9", "run9"));
    assert_done(world_assign(world, vm_id, 4));
}

static void test_a_host_is_removed_with_copies_that_others_have(void **state)
{
    struct world *world = *state;

    (void)running_web(world);
    assert_done(world_host_remove(world, 2));
    assert_int_equal(disk_world_disk(world, WEB)->n_copies, 1);
}

/* ---- an operator's orders ---------------------------------------------------------- */

static void test_a_copy_moves_to_another_host(void **state)
{
    struct world *world = *state;

    (void)running_web(world);
    assert_refused(disk_world_place(world, WEB, 3, 0), DROVER_ELIMIT);
    assert_refused(disk_world_place(world, WEB, 3, 1),
                   DROVER_EINUSE); /* its VM is there */
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), REMOVING);
    assert_null(disk_copy_other(disk_world_disk(world, WEB), 1)); /* no write waits for either */
    assert_int_equal(disk_copy_other(disk_world_disk(world, WEB), 3)->host_id, 1);
    assert_refused(disk_world_place(world, WEB, 2, 3), DROVER_EEXISTS);
    assert_done(disk_world_made(world, WEB, 3));
    assert_int_equal(disk_world_state(world, WEB, 3), FILLING);
    assert_done(disk_world_current(world, WEB, 1, 3));
    assert_done(disk_world_gone(world, WEB, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), NO_COPY);
    assert_int_equal(disk_world_disk(world, WEB)->copies_wanted, 2);
}

static void test_the_only_copy_stays_until_the_new_one_is_current(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    assert_done(disk_world_create(world, "web", 40 * GIB, 1));
    assert_done(disk_world_made(world, WEB, 1));
    assert_done(disk_world_current(world, WEB, 1, 0));
    assert_refused(disk_world_place(world, WEB, 0, 1), DROVER_EINUSE);
    assert_done(disk_world_place(world, WEB, 2, 1));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
    assert_done(disk_world_made(world, WEB, 2));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
    assert_done(disk_world_current(world, WEB, 1, 2));
    assert_int_equal(disk_world_state(world, WEB, 1), REMOVING);
    assert_int_equal(disk_world_state(world, WEB, 2), CURRENT);
}

static void test_a_copy_moves_behind_its_vm(void **state)
{
    struct world *world = *state;
    uint64_t vm_id;

    disk_world_hosts(world, 2);
    assert_done(disk_world_create(world, "web", 40 * GIB, 1));
    assert_done(disk_world_made(world, WEB, 1));
    assert_done(disk_world_current(world, WEB, 1, 0));
    vm_id = web_vm(world);
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    assert_done(disk_world_place(world, WEB, 2, 1));
    assert_done(disk_world_made(world, WEB, 2));
    assert_done(disk_world_current(world, WEB, 1, 2));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT); /* the VM writes there */
    assert_done(world_begin(world, vm_id, 2));
    assert_done(world_ready(world, vm_id));
    assert_done(world_migrated(world, vm_id));
    assert_int_equal(disk_world_state(world, WEB, 1), REMOVING);
}

static void test_a_dead_hosts_copy_stands_in_nobodys_way(void **state)
{
    struct world *world = *state;

    (void)running_web(world);
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_done(disk_world_made(world, WEB, 3));
    assert_done(disk_world_current(world, WEB, 1, 3));
    assert_int_equal(disk_world_state(world, WEB, 2), REMOVING);
    assert_done(world_host_up(world, 2, "boot9", "run9"));
    assert_done(disk_world_gone(world, WEB, 2));
}

static void test_an_operator_chooses_a_copy_of_a_stopped_vm(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    char generation[64];

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_refused(disk_world_use(world, WEB, 2), DROVER_EINUSE);
    (void)snprintf(generation, sizeof(generation), "%s", world_vm(world, vm_id)->generation);
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_refused(disk_world_use(world, WEB, 3), DROVER_ENOTFOUND);
    assert_done(disk_world_use(world, WEB, 2));
    assert_int_equal(disk_world_state(world, WEB, 1), BEHIND);
    assert_int_equal(disk_world_state(world, WEB, 2), CURRENT);
    assert_string_not_equal(world_vm(world, vm_id)->generation, generation); /* it may go back in time */
}

/* Its other copy goes away while it is filled: no file system bears what it has then. */
static void test_a_half_filled_copy_is_not_chosen_unawares(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    Drover__DiskUse use = DROVER__DISK_USE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_refused(disk_world_use(world, WEB, 2), DROVER_EWRONGSTATE);
    assert_non_null(strstr(world->result.text, "--half-filled"));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT);
    use.disk_id = WEB;
    use.host_id = 2;
    use.half_filled = true;
    command.what_case = DROVER__COMMAND__WHAT_DISK_USE;
    command.disk_use = &use;
    assert_done(world_apply(world, &command));
    assert_int_equal(disk_world_state(world, WEB, 2), CURRENT);
    assert_done(disk_world_use(world, WEB, 1)); /* that one is whole */
}

static void test_a_disk_grows_where_all_its_hosts_have_room(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    (void)disk_world_whole(world, "web");
    assert_refused(disk_world_grow(world, WEB, 20 * GIB), DROVER_EBADINPUT);
    assert_refused(disk_world_grow(world, WEB, 101 * GIB), DROVER_ENOCAPACITY);
    assert_done(disk_world_grow(world, WEB, 100 * GIB));
    assert_refused(disk_world_create(world, "db", GIB, 0), DROVER_ENOCAPACITY);
}

/* A disk takes only what was written to it. */
static void test_disks_may_have_more_together_than_their_host(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    assert_refused(disk_world_promise(world, 99), DROVER_EBADINPUT);
    assert_done(disk_world_promise(world, 150));
    assert_done(disk_world_create(world, "web", 90 * GIB, 2));
    assert_done(disk_world_create(world, "db", 50 * GIB, 2));
    assert_refused(disk_world_grow(world, WEB, 101 * GIB), DROVER_ENOCAPACITY);
    assert_done(disk_world_grow(world, WEB, 99 * GIB));
    assert_done(disk_world_promise(world, 300));
    assert_done(disk_world_grow(world, WEB, 250 * GIB));
}

/* Once a host's storage is nearly full, no more is promised than there is; nor does an older release, which applies the same log. */
static void test_a_full_host_promises_what_it_has(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 1);
    assert_done(disk_world_promise(world, 150));
    assert_done(disk_world_create(world, "web", 60 * GIB, 1));
    assert_done(disk_world_filled(world, 1, 85));
    assert_refused(disk_world_create(world, "db", 41 * GIB, 1), DROVER_ENOCAPACITY);
    assert_done(disk_world_create(world, "db", 40 * GIB, 1));
    assert_done(disk_world_filled(world, 1, 0));
    assert_done(disk_world_create(world, "log", 50 * GIB, 1));
}

static void test_an_older_level_promises_what_it_has(void **state)
{
    struct world *world = *state;

    world->level = 1;
    disk_world_hosts(world, 1);
    assert_refused(disk_world_create(world, "web", 101 * GIB, 1), DROVER_ENOCAPACITY);
    assert_done(disk_world_create(world, "web", 100 * GIB, 1));
}

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 0;
}

static void check_waits(const struct world *world, const Drover__VmRecord *vm, const char *reason)
{
    struct error err = {0};
    const struct placement_view view = {.usable = any_host};
    assert_int_equal(placement_choose(world->state, &view, vm, 0, &err), 0);
    assert_non_null(strstr(err.text, reason));
}

/* ---- VMs --------------------------------------------------------------------------- */

static void test_a_vm_is_made_with_its_disks(void **state)
{
    static const char *const disks[] = {"", ""};
    static const uint64_t sizes[] = {40 * GIB, 10 * GIB};
    struct world *world = *state;
    const Drover__VmRecord *vm;

    disk_world_hosts(world, 3);
    assert_done(disk_world_vm(world, "web", disks, sizes, 2));
    vm = world_vm(world, world->result.result_id);
    assert_string_equal(vm->spec->disks[0]->disk, "web");
    assert_string_equal(vm->spec->disks[1]->disk, "web-2");
    assert_string_equal(vm->spec->disks[0]->format, "raw");
    assert_int_equal(disk_world_disk(world, 2)->vm_id, vm->vm_id);
    check_waits(world, vm, "disk 'web' of VM 'web' is being created");
    /* Both disks are on the same hosts, though the third one has more room. */
    assert_int_equal(disk_world_state(world, 2, 1), MAKING);
    assert_int_equal(disk_world_state(world, 2, 2), MAKING);
    assert_refused(world_assign(world, vm->vm_id, 1), DROVER_EWRONGSTATE);
    assert_refused(disk_world_delete(world, 1), DROVER_EINUSE);
}

static void test_a_disk_belongs_to_one_vm(void **state)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};
    struct world *world = *state;

    disk_world_hosts(world, 2);
    assert_refused(disk_world_vm(world, "web", disks, sizes, 1), DROVER_ENOTFOUND);
    (void)disk_world_whole(world, "web");
    assert_done(disk_world_vm(world, "web", disks, sizes, 1));
    assert_refused(disk_world_vm(world, "other", disks, sizes, 1), DROVER_EINUSE);
    assert_non_null(strstr(world->result.text, "VM 'web'"));
    /* Its VM is gone: it is free, with its data. */
    assert_done(world_vm_delete(world, 1));
    assert_done(disk_world_vm(world, "other", disks, sizes, 1));
}

static void test_a_vm_is_deleted_with_its_disks_if_that_is_said(void **state)
{
    struct world *world = *state;
    Drover__VmDelete delete = DROVER__VM_DELETE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    disk_world_hosts(world, 2);
    (void)disk_world_whole(world, "web");
    delete.vm_id = web_vm(world);
    delete.disks = true;
    command.what_case = DROVER__COMMAND__WHAT_VM_DELETE;
    command.vm_delete = &delete;
    assert_done(world_apply(world, &command));
    assert_int_equal(disk_world_state(world, WEB, 1), CURRENT); /* in the bin */
    assert_done(disk_world_empty_bin(world));
    assert_int_equal(disk_world_state(world, WEB, 1), REMOVING);
    assert_int_equal(disk_world_state(world, WEB, 2), REMOVING);
}

#define STATE_TEST(name)                                                                 \
    cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

/* As its host says it. */
static void hold(struct world *world, uint64_t host_id, uint64_t disk_id)
{
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    storage.address = (char *)(uintptr_t) "10.0.0.1";
    storage.pool_bytes = 100 * GIB;
    storage.held_disk_ids = &disk_id;
    storage.n_held_disk_ids = 1;
    set.host_id = host_id;
    set.incarnation = world_host(world, host_id)->incarnation;
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    assert_done(world_apply(world, &command));
}

static void test_writes_stand_for_a_full_host_only_while_they_wait_for_its_copy(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 3);
    uint64_t disk_id = disk_world_whole(world, "web");
    const Drover__ClusterState *record = cluster_state_view(world->state);
    assert_null(disk_full_host(record, disk_world_disk(world, disk_id)));
    hold(world, 3, disk_id);
    hold(world, 2, disk_id + 1);
    record = cluster_state_view(world->state);
    assert_null(disk_full_host(record, disk_world_disk(world, disk_id)));
    hold(world, 2, disk_id);
    record = cluster_state_view(world->state);
    assert_string_equal(disk_full_host(record, disk_world_disk(world, disk_id))->name, "host2");
    assert_done(disk_world_behind(world, disk_id, 1, 2));
    record = cluster_state_view(world->state);
    assert_null(disk_full_host(record, disk_world_disk(world, disk_id)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STATE_TEST(test_a_host_that_does_not_respond_is_chosen_last),
        STATE_TEST(test_a_disk_goes_where_most_room_is),
        STATE_TEST(test_a_refusal_names_each_host_with_its_reason),
        STATE_TEST(test_new_copies_become_current_together),
        STATE_TEST(test_a_new_disk_need_not_wait_for_a_host_that_is_away),
        STATE_TEST(test_names_slots_and_uids_are_a_disks_own),
        STATE_TEST(test_only_the_owner_leaves_a_copy_behind),
        STATE_TEST(test_a_copy_that_is_behind_comes_back_by_being_filled),
        STATE_TEST(test_a_late_word_about_an_earlier_state_is_void),
        STATE_TEST(test_the_target_of_a_migration_is_not_left_behind),
        STATE_TEST(test_a_vm_goes_on_without_the_copy_of_its_own_host),
        STATE_TEST(test_the_last_replica_waits_for_no_other),
        STATE_TEST(test_a_copy_is_given_up_only_for_a_better_one),
        STATE_TEST(test_after_a_power_cut_of_all_a_copy_that_was_given_up_does_not_count),
        STATE_TEST(test_a_vm_that_runs_waits_for_a_disk_that_is_being_made),
        STATE_TEST(test_a_recovering_replica_is_out_of_date_once_its_disk_is_unplugged),
        STATE_TEST(test_a_new_disk_for_a_vm_that_runs_is_made_where_it_runs),
        STATE_TEST(test_a_vm_takes_over_by_the_entry_that_leaves_the_dead_host_behind),
        STATE_TEST(test_no_vm_starts_on_a_copy_that_is_behind),
        STATE_TEST(test_a_host_that_was_reset_has_lost_writes_that_the_other_has),
        STATE_TEST(test_a_copy_that_was_filled_while_its_host_was_reset_is_filled_anew),
        STATE_TEST(test_older_hosts_leave_a_copy_that_was_filled_as_it_is),
        STATE_TEST(test_after_a_power_cut_of_all_the_vm_starts_where_it_ran),
        STATE_TEST(test_copies_that_no_vm_has_written_are_good_after_a_power_cut),
        STATE_TEST(test_a_host_is_not_removed_with_the_only_data),
        STATE_TEST(test_a_host_that_joins_anew_has_its_copies),
        STATE_TEST(test_a_host_is_removed_with_copies_that_others_have),
        STATE_TEST(test_a_copy_moves_to_another_host),
        STATE_TEST(test_the_only_copy_stays_until_the_new_one_is_current),
        STATE_TEST(test_a_copy_moves_behind_its_vm),
        STATE_TEST(test_a_dead_hosts_copy_stands_in_nobodys_way),
        STATE_TEST(test_an_operator_chooses_a_copy_of_a_stopped_vm),
        STATE_TEST(test_a_disk_grows_where_all_its_hosts_have_room),
        STATE_TEST(test_disks_may_have_more_together_than_their_host),
        STATE_TEST(test_a_full_host_promises_what_it_has),
        STATE_TEST(test_an_older_level_promises_what_it_has),
        STATE_TEST(test_a_half_filled_copy_is_not_chosen_unawares),
        STATE_TEST(test_a_bad_sector_names_the_device_and_what_to_do),
        STATE_TEST(test_a_host_without_the_vm_says_that_its_copy_is_lost),
        STATE_TEST(test_a_vm_is_made_with_its_disks),
        STATE_TEST(test_a_disk_belongs_to_one_vm),
        STATE_TEST(test_a_vm_is_deleted_with_its_disks_if_that_is_said),
        STATE_TEST(test_writes_stand_for_a_full_host_only_while_they_wait_for_its_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
