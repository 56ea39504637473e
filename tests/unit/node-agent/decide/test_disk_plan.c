/* SPDX-License-Identifier: Apache-2.0 */
/* What a host does next for its copy of a disk. The simulation (tests/sim/sim_disks) has the sequences. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "tests/unit/support/disk_world.h"

#define WEB 1u

static struct disk_plan plan_by(struct world *world, uint64_t host_id, const struct disk_seen *seen, struct disk_view view)
{
    view.host_id = host_id;
    view.incarnation = cluster_state_host(world->state, host_id)->incarnation;
    view.settled = true;
    view.now_ms = 1000000;
    view.made_since_ms = 1;
    view.patience_ms = 1000;
    struct disk_plan plan;

    struct disk_seen paired = *seen;
    paired.pair_index = seen->pair_index != 0 ? seen->pair_index : disk_world_disk(world, WEB)->pair_index;
    disk_plan_make(world->state, disk_world_disk(world, WEB), &paired, &view, &plan);
    return plan;
}

/* As host `host_id` sees it; settled, and long after the volume was made and reported ready. */
static struct disk_plan plan_of(struct world *world, uint64_t host_id, const struct disk_seen *seen)
{
    return plan_by(world, host_id, seen, (struct disk_view){.ready_index = 1});
}

static struct disk_plan plan_with_pool(struct world *world, uint64_t host_id, const struct disk_seen *seen)
{
    return plan_by(world, host_id, seen, (struct disk_view){.has_pool = true});
}

/* Host 1 writes, with both copies whole. */
static struct disk_seen writing(void)
{
    return (struct disk_seen){.made = true,
                              .attached = true,
                              .primary = true,
                              .held = true,
                              .link = DISK_LINK_CONNECTED,
                              .own = DISK_DATA_WHOLE,
                              .other = DISK_DATA_WHOLE,
                              .size_bytes = 40 * GIB,
                              .flushes = 1};
}

static void run_web(struct world *world)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};

    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    assert_done(disk_world_vm(world, "web", disks, sizes, 1));
    assert_done(world_assign(world, world->result.result_id, 1));
    assert_done(world_started(world, 1, 1, 1));
}

static void test_nothing_is_done_while_all_is_well(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    struct disk_plan plan = plan_of(*state, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
}

static void test_a_new_disk_reconnects_if_its_peer_stays_inconsistent(void **state)
{
    struct disk_seen seen = {.made = true, .attached = true, .link = DISK_LINK_CONNECTED, .own = DISK_DATA_EMPTY,
                             .other = DISK_DATA_EMPTY, .size_bytes = 40 * GIB};

    disk_world_hosts(*state, 3);
    assert_done(disk_world_create(*state, "web", 40 * GIB, 0));
    assert_done(disk_world_made(*state, WEB, 1));
    assert_done(disk_world_made(*state, WEB, 2));
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_FIRST);
    seen.own = DISK_DATA_WHOLE;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_DISCONNECT);
    seen.behind_bytes = GIB;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan_of(*state, 1, &seen).word.kind, DISK_WORD_NONE);
    seen.behind_bytes = 0;
    seen.other = DISK_DATA_WHOLE;
    assert_int_equal(plan_of(*state, 1, &seen).word.kind, DISK_WORD_CURRENT);
}

static void test_a_new_disk_does_not_wait_for_a_fenced_host(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = {.made = true, .attached = true, .own = DISK_DATA_EMPTY, .size_bytes = 40 * GIB};
    struct disk_view view = {.host_id = 1, .settled = true, .now_ms = 2, .made_since_ms = 1, .patience_ms = 1000};
    struct disk_plan plan;

    disk_world_hosts(world, 3);
    assert_done(disk_world_create(world, "web", 40 * GIB, 0));
    assert_done(disk_world_made(world, WEB, 1));
    view.incarnation = cluster_state_host(world->state, 1)->incarnation;
    disk_plan_make(world->state, disk_world_disk(world, WEB), &seen, &view, &plan);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    disk_plan_make(world->state, disk_world_disk(world, WEB), &seen, &view, &plan);
    assert_int_equal(plan.order.kind, DISK_ORDER_FIRST);
    assert_true(plan.order.alone);
}

static void test_a_host_that_receives_nothing_leaves_its_peer_in_sync(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    seen.suspended = true;
    seen.link = DISK_LINK_WAITS;
    struct disk_plan plan = plan_by(*state, 1, &seen, (struct disk_view){.unanswered = true});
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan_of(*state, 1, &seen).word.kind, DISK_WORD_BEHIND);
}

static void test_writes_go_on_only_once_the_other_copy_is_recorded_as_behind(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    seen.suspended = true;
    seen.link = DISK_LINK_WAITS;
    struct disk_plan plan = plan_of(*state, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_BEHIND);
    assert_int_equal(plan.word.copy_host_id, 2);
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_DISCONNECT);
    assert_true(plan_of(*state, 1, &seen).order.alone);
    seen.link = DISK_LINK_OFF;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_RESUME);
}

static void test_a_peer_that_left_without_suspending_writes_is_out_of_date(void **state)
{
    static const enum disk_link links[] = {DISK_LINK_OFF, DISK_LINK_WAITS, DISK_LINK_REFUSED};
    struct disk_seen seen = writing();

    run_web(*state);
    for (size_t i = 0; i < sizeof(links) / sizeof(links[0]); i++) {
        for (seen.other = DISK_DATA_UNKNOWN; seen.other < DISK_DATA_WHOLE; seen.other++) {
            seen.link = links[i];
            struct disk_plan plan = plan_of(*state, 1, &seen);
            assert_int_equal(plan.word.kind, DISK_WORD_BEHIND);
            assert_int_equal(plan.word.copy_host_id, 2);
            assert_int_equal(plan_of(*state, 2, &seen).word.kind, DISK_WORD_NONE);
        }
    }
}

/* Host 2 is ready again before host 1 has seen it out of date. */
static void assert_goes_on_in_lockstep(struct world *world, struct disk_seen seen, enum disk_order_kind kind)
{
    seen.link = DISK_LINK_WAITS;
    struct disk_plan plan = plan_of(world, 1, &seen);
    plan = plan_by(world, 1, &seen, (struct disk_view){.behind_index = plan.behind_index});
    assert_int_equal(plan.word.kind, DISK_WORD_BEHIND); /* until the log has it */
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    plan = plan_by(world, 1, &seen, (struct disk_view){.behind_index = plan.behind_index});
    assert_int_equal(plan.order.kind, DISK_ORDER_DISCONNECT);
    seen.link = DISK_LINK_OFF;
    plan = plan_by(world, 1, &seen, (struct disk_view){.behind_index = plan.behind_index});
    assert_int_equal(plan.order.kind, kind);
    seen.primary = true;
    seen.suspended = false;
    plan = plan_by(world, 1, &seen, (struct disk_view){.behind_index = plan.behind_index});
    assert_int_equal(plan.order.kind, DISK_ORDER_CONNECT);
    seen.suspended = true; /* this resync may have completed */
    plan = plan_by(world, 1, &seen, (struct disk_view){.behind_index = plan.behind_index});
    assert_int_equal(plan.word.kind, DISK_WORD_BEHIND);
}

static void test_a_peer_that_is_ready_at_once_holds_up_no_write_and_no_start(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    seen.suspended = true;
    assert_goes_on_in_lockstep(*state, seen, DISK_ORDER_RESUME);
    seen.suspended = seen.primary = seen.held = false;
    assert_goes_on_in_lockstep(*state, seen, DISK_ORDER_PROMOTE);
}

/* This host's storage has failed under the VM, and the other host has all of it. */
/* It has gone on by the other copy alone, and now that one is away, too. */
static void test_a_host_without_good_data_calls_no_other_copy_behind(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    seen.suspended = true;
    seen.link = DISK_LINK_WAITS;
    seen.own = DISK_DATA_UNKNOWN;
    struct disk_plan plan = plan_of(*state, 1, &seen);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
}

static void test_a_vm_whose_storage_fails_here_would_go_on_elsewhere(void **state)
{
    struct disk_seen seen = writing();
    struct world *world = *state;

    run_web(*state);
    const Drover__DiskRecord *disk = disk_world_disk(world, WEB);
    assert_false(disk_plan_fails(world->state, disk, &seen, 1));
    seen.failing = true;
    assert_true(disk_plan_fails(world->state, disk, &seen, 1));
    assert_false(disk_plan_fails(world->state, disk, &seen, 2));
    seen.other = DISK_DATA_OLD;
    assert_false(disk_plan_fails(world->state, disk, &seen, 1));
    seen.other = DISK_DATA_WHOLE;
    seen.failing = false;
    seen.own = DISK_DATA_UNKNOWN; /* a medium error: it goes on without its own copy */
    assert_true(disk_plan_fails(world->state, disk, &seen, 1));
    seen.own = DISK_DATA_EMPTY; /* which is attached again, and filled from the other one */
    assert_false(disk_plan_fails(world->state, disk, &seen, 1));
    seen.own = DISK_DATA_OLD;
    assert_false(disk_plan_fails(world->state, disk, &seen, 1));
    seen.own = DISK_DATA_UNKNOWN;
    seen.other = DISK_DATA_WHOLE;
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_false(disk_plan_fails(world->state, disk_world_disk(world, WEB), &seen, 1));
}

/* The log hears of it first: this host may be lost next, and what it has would be taken for good. */
static void test_a_host_gives_its_copy_up_once_the_log_knows(void **state)
{
    struct disk_seen seen = writing();
    struct world *world = *state;

    run_web(world);
    seen.failing = true;
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_NONE); /* it may answer again */
    struct disk_plan plan = plan_by(world, 1, &seen, (struct disk_view){.fails = true});
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_BEHIND);
    assert_int_equal(plan.word.copy_host_id, 1);
    assert_done(disk_world_behind(world, WEB, 1, 1));
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_GIVE_UP);
    seen.attached = false;
    seen.own = DISK_DATA_UNKNOWN;
    plan = plan_of(world, 1, &seen); /* the VM goes on, and the link stays */
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    assert_true(disk_plan_open(world->state, disk_world_disk(world, WEB), &seen, 1));
}

static void test_a_copy_whose_storage_was_exchanged_is_made_anew(void **state)
{
    struct disk_seen gone = {0};

    run_web(*state);
    struct disk_plan lost = plan_with_pool(*state, 2, &gone);
    assert_int_equal(lost.order.kind, DISK_ORDER_NONE); /* it counts */
    assert_int_equal(lost.word.kind, DISK_WORD_BEHIND);
    assert_int_equal(lost.word.copy_host_id, 2);
    assert_int_equal(plan_of(*state, 2, &gone).word.kind, DISK_WORD_NONE); /* its storage is not there yet, maybe */
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    assert_int_equal(plan_of(*state, 2, &gone).order.kind, DISK_ORDER_NONE); /* its storage is not there yet, maybe */
    assert_int_equal(plan_with_pool(*state, 2, &gone).order.kind, DISK_ORDER_MAKE);
}

static void test_a_copy_is_called_current_only_when_it_is_whole(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    assert_done(disk_world_ready(*state, WEB, 2));
    seen.other = DISK_DATA_EMPTY;
    seen.patient = true;
    assert_int_equal(plan_of(*state, 1, &seen).word.kind, DISK_WORD_NONE);
    seen.other = DISK_DATA_WHOLE;
    assert_int_equal(plan_of(*state, 1, &seen).word.kind, DISK_WORD_CURRENT);
}

/* What keeps its disk busy would throw it off again and again. */
static void test_a_copy_that_is_filled_may_be_slow(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    assert_done(disk_world_ready(*state, WEB, 2));
    seen.other = DISK_DATA_EMPTY;
    struct disk_plan plan = plan_of(*state, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_CONNECT);
    assert_true(plan.order.patient);
    assert_done(disk_world_current(*state, WEB, 1, 2));
    seen.other = DISK_DATA_WHOLE;
    seen.patient = true;
    plan = plan_of(*state, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_CONNECT);
    assert_false(plan.order.patient);
}

static void test_a_copy_that_is_behind_connects_only_when_nothing_writes_to_it(void **state)
{
    struct disk_seen seen = writing(); /* as left by a guest that went elsewhere */

    run_web(*state);
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    struct disk_plan plan = plan_of(*state, 2, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_DISCONNECT);
    assert_true(plan.order.expendable); /* nothing waits for this host's storage, if that has failed */
    seen.link = DISK_LINK_OFF;
    plan = plan_of(*state, 2, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    seen.held = false;
    assert_int_equal(plan_of(*state, 2, &seen).order.kind, DISK_ORDER_DEMOTE);
    seen.primary = false;
    assert_done(disk_world_storage(*state, 1, 0, "its device is dead"));
    assert_int_equal(plan_of(*state, 2, &seen).word.kind, DISK_WORD_NONE); /* nothing can come from there: it stays as it is */
    assert_done(disk_world_storage(*state, 1, 100 * GIB, ""));
    assert_int_equal(plan_by(*state, 2, &seen, (struct disk_view){.no_turn = true}).word.kind, DISK_WORD_NONE);
    assert_int_equal(plan_of(*state, 2, &seen).word.kind, DISK_WORD_READY);
    assert_done(disk_world_ready(*state, WEB, 2));
    plan = plan_of(*state, 2, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_CONNECT);
    assert_true(plan.order.discard);
}

static void test_nothing_is_done_before_the_log_shows_this_run(void **state)
{
    struct disk_seen seen = {.made = true};
    struct world *world = *state;
    struct disk_plan plan;
    const struct disk_view view = {.host_id = 1, .incarnation = "another", .settled = true};

    run_web(world);
    disk_plan_make(world->state, disk_world_disk(world, WEB), &seen, &view, &plan);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_ATTACH);
}

static void test_a_guest_finds_its_disk_open_only_after_a_flush(void **state)
{
    struct disk_seen seen = writing();
    struct world *world = *state;

    run_web(world);
    seen.held = false;
    seen.flushes = 0;
    assert_false(disk_plan_open(world->state, disk_world_disk(world, WEB), &seen, 1));
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_FLUSH);
    seen.flushes = 1;
    assert_true(disk_plan_open(world->state, disk_world_disk(world, WEB), &seen, 1));
    assert_false(disk_plan_open(world->state, disk_world_disk(world, WEB), &seen, 2));
}

static void test_a_volume_that_was_there_is_not_made_anew(void **state)
{
    struct disk_seen seen = {0};

    run_web(*state);
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_NONE);
}

/* The other host has removed its copy while this one closed its device: whoever reads it hangs, also the host's own LVM. */
static void test_writes_to_a_copy_that_is_removed_never_wait(void **state)
{
    struct disk_seen seen = writing();

    disk_world_hosts(*state, 3);
    assert_int_equal(disk_world_whole(*state, "web"), WEB);
    assert_done(disk_world_delete(*state, WEB));
    assert_done(disk_world_empty_bin(*state));
    seen.suspended = true; /* a program that was killed may wait for one, too */
    seen.link = DISK_LINK_WAITS;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_DISCONNECT);
    seen.link = DISK_LINK_OFF;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_RESUME);
    seen.suspended = false;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_NONE);
    seen.held = false;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_DEMOTE);
}

/* The VM went on there without data of that host's, and has left. DRBD never resumes such a device. */
static void test_a_removed_replica_without_its_own_data_is_closed_while_suspended(void **state)
{
    struct disk_seen seen = {.made = true, .primary = true, .held = true, .suspended = true};

    run_web(*state);
    assert_done(disk_world_place(*state, WEB, 0, 2));
    assert_int_equal(plan_of(*state, 2, &seen).order.kind, DISK_ORDER_RESUME);
    seen.held = false;
    struct disk_plan plan = plan_of(*state, 2, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_DEMOTE);
    assert_true(plan.order.alone);
    seen.primary = seen.suspended = false;
    assert_int_equal(plan_of(*state, 2, &seen).order.kind, DISK_ORDER_REMOVE);
}

static void leave(struct world *world, uint64_t host_id)
{
    Drover__HostLeave order = DROVER__HOST_LEAVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.host_id = host_id;
    order.leaving = DROVER__HOST_LEAVING__HOST_LEAVING_STOP;
    command.what_case = DROVER__COMMAND__WHAT_HOST_LEAVE;
    command.host_leave = &order;
    assert_done(world_apply(world, &command));
}

/* Its VM keeps the right to run here, and starts with the host's next boot. */
static void test_a_host_that_shuts_down_closes_the_disks_of_its_vms(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    leave(*state, 1);
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_NONE);
    seen.held = false;
    assert_true(disk_plan_may_wait(&seen));
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_DEMOTE);
    seen.primary = false; /* the device for the VM is gone, and the kernel's is not closed yet */
    seen.leads = true;
    assert_true(disk_plan_may_wait(&seen));
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_DEMOTE);
    seen.leads = false;
    assert_false(disk_plan_may_wait(&seen));
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_NONE);
}

/* The other host went first, in the middle of the flush with which this one closes the disk. */
static void test_a_host_that_shuts_down_lets_no_write_wait(void **state)
{
    struct disk_seen seen = writing();

    run_web(*state);
    leave(*state, 1);
    seen.held = false;
    seen.suspended = true;
    seen.link = DISK_LINK_OFF;
    assert_int_equal(plan_of(*state, 1, &seen).word.kind, DISK_WORD_BEHIND);
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_RESUME);
}

static void test_a_disk_in_the_bin_is_taken_down_once_its_copies_are_alike(void **state)
{
    struct disk_seen seen = writing();

    disk_world_hosts(*state, 3);
    assert_int_equal(disk_world_whole(*state, "web"), WEB);
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    assert_done(disk_world_delete(*state, WEB));
    seen.held = seen.primary = false;
    seen.link = DISK_LINK_OFF;
    assert_int_equal(plan_of(*state, 2, &seen).word.kind, DISK_WORD_READY); /* it is filled first */
    assert_done(disk_world_ready(*state, WEB, 2));
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_CONNECT);
    assert_done(disk_world_current(*state, WEB, 1, 2));
    seen.link = DISK_LINK_CONNECTED;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_DISCONNECT);
    seen.link = DISK_LINK_OFF;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_DETACH);
    seen.attached = false;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_NONE);
}

/* The replica on host 2 has moved to host 3, which is about to be resynced from host 1. */
static void move_to_host_3(struct world *world)
{
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_done(disk_world_made(world, WEB, 3));
    assert_int_equal(disk_world_state(world, WEB, 3), FILLING);
}

static void test_a_link_of_the_pair_before_is_ended_and_never_counts(void **state)
{
    struct disk_seen seen = writing();
    run_web(*state);
    seen.pair_index = disk_world_disk(*state, WEB)->pair_index;
    seen.patient = true;
    assert_int_not_equal(seen.pair_index, 0);
    move_to_host_3(*state);

    struct disk_plan plan = plan_of(*state, 1, &seen);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    assert_int_equal(plan.order.kind, DISK_ORDER_DISCONNECT);
    seen.link = DISK_LINK_OFF;
    plan = plan_of(*state, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_CONNECT);
    assert_true(plan.order.pair_index > seen.pair_index);
}

static void test_the_secret_stays_while_the_pair_does(void **state)
{
    run_web(*state);
    uint64_t pair_index = disk_world_disk(*state, WEB)->pair_index;
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    assert_done(disk_world_ready(*state, WEB, 2));
    assert_done(disk_world_current(*state, WEB, 1, 2));
    assert_int_equal(disk_world_disk(*state, WEB)->pair_index, pair_index);
}

static void test_below_level_3_a_replica_counts_only_at_its_confirmed_address(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = writing();
    world->level = 2;
    run_web(world);
    move_to_host_3(world);
    assert_int_equal(disk_world_disk(world, WEB)->pair_index, 0);
    seen.patient = true;

    seen.peer_address = "10.0.0.2";
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_NONE);
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_DISCONNECT);
    seen.peer_address = world_host(world, 3)->storage->address;
    seen.peer_unchecked = true;
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_NONE);
    seen.peer_unchecked = false;
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_CURRENT);
}

static void test_a_changed_address_leaves_replicas_in_sync_connected(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = writing();
    world->level = 2;
    run_web(world);
    seen.peer_address = "10.9.9.9";
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_NONE);
}

static void test_an_intruder_is_disconnected_and_called_with_a_wrong_secret(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = writing();
    world->level = 2;
    run_web(world);
    move_to_host_3(world);
    seen.intruder = "10.0.0.2";

    struct disk_plan plan = plan_of(world, 1, &seen);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    assert_int_equal(plan.order.kind, DISK_ORDER_DISCONNECT);
    assert_true(plan.order.full_resync);
    seen.link = DISK_LINK_OFF;
    plan = plan_of(world, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_CONNECT);
    assert_string_equal(plan.order.peer_address, "10.0.0.2");
    assert_int_equal(plan.order.pair_index, DISK_PAIR_NONE);

    seen.intruder = NULL;
    seen.link = DISK_LINK_WAITS;
    seen.pair_index = DISK_PAIR_NONE;
    assert_int_equal(plan_by(world, 1, &seen, (struct disk_view){.lonely_since_ms = 999999}).order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan_by(world, 1, &seen, (struct disk_view){.lonely_since_ms = 1}).order.kind, DISK_ORDER_DISCONNECT);
}

static void test_a_replica_whose_place_an_intruder_took_is_out_of_date(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = writing();
    world->level = 2;
    run_web(world);
    seen.intruder = "10.0.0.3";
    seen.link = DISK_LINK_OFF;

    struct disk_plan plan = plan_of(world, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_BEHIND);
    assert_int_equal(plan.word.copy_host_id, 2);
}

static void test_a_replica_that_is_refused_again_and_again_starts_from_scratch(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = {.made = true, .attached = true, .link = DISK_LINK_REFUSED, .size_bytes = 40 * GIB};
    world->level = 2;
    run_web(world);
    move_to_host_3(world);

    assert_false(plan_by(world, 3, &seen, (struct disk_view){.refusals = 1}).order.forget);
    assert_true(plan_by(world, 3, &seen, (struct disk_view){.refusals = 10}).order.forget);
    assert_false(plan_by(world, 1, &seen, (struct disk_view){.refusals = 10}).order.forget);
}

/* The resync that follows an intruder gives an older pair its secret, but not its lost generations. */
static void test_a_replica_with_a_pairs_secret_starts_from_scratch_too(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = {.made = true, .attached = true, .link = DISK_LINK_REFUSED, .size_bytes = 40 * GIB};
    run_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));

    assert_false(plan_by(world, 2, &seen, (struct disk_view){.refusals = 10}).order.forget);
    assert_true(plan_by(world, 2, &seen, (struct disk_view){.refusals = 30}).order.forget);
    assert_false(plan_by(world, 1, &seen, (struct disk_view){.refusals = 30}).order.forget);
}

static void test_a_replica_that_may_have_resynced_is_marked_only_after_a_new_report(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = {.made = true, .attached = true, .own = DISK_DATA_WHOLE, .patient = true};
    struct disk_view view = {.refusals = 30};
    run_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    struct disk_seen source = writing();
    source.pair_index = disk_world_disk(world, WEB)->pair_index;

    seen.link = DISK_LINK_REFUSED;
    assert_int_equal(plan_by(world, 2, &seen, view).order.kind, DISK_ORDER_DISCONNECT);
    seen.link = DISK_LINK_OFF;
    for (unsigned i = 0; i < 2; i++) {
        struct disk_plan plan = plan_by(world, 2, &seen, view);
        assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
        assert_int_equal(plan.word.kind, DISK_WORD_READY);
        view.ready_index = disk_plan_ready_index(&seen, &view, &plan);
    }
    assert_done(disk_world_ready(world, WEB, 2));
    assert_int_equal(plan_of(world, 1, &source).order.kind, DISK_ORDER_DISCONNECT);
    struct disk_order order = plan_by(world, 2, &seen, view).order;
    assert_true(order.discard && !order.only_inconsistent);

    seen.link = DISK_LINK_CONNECTED; /* it may be lost before its options are changed */
    seen.old_options = true;
    assert_true(plan_by(world, 2, &seen, view).order.only_inconsistent);
    assert_done(disk_world_current(world, WEB, 1, 2));
    assert_int_equal(disk_world_ready(world, WEB, 2), DROVER_ECONFLICT);
}

static struct disk_plan plan_detached(struct world *world, uint64_t host_id, const struct disk_seen *seen,
                                      enum replica_detach detach)
{
    return plan_by(world, host_id, seen, (struct disk_view){.detach = detach});
}

static void assert_reports_detach(struct disk_plan plan, uint64_t host_id)
{
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_BEHIND);
    assert_int_equal(plan.word.copy_host_id, host_id);
    assert_true(plan.word.detached);
    assert_false(plan.clear_detach);
}

static void test_a_detached_peer_reports_itself_before_it_is_attached_again(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = {.made = true, .link = DISK_LINK_CONNECTED}; /* the guest has no other replica */
    run_web(world);
    assert_int_equal(plan_detached(world, 2, &seen, REPLICA_DETACH_UNORDERED).order.kind, DISK_ORDER_ATTACH);
    seen.link = DISK_LINK_OFF;
    assert_int_equal(plan_detached(world, 1, &seen, REPLICA_DETACH_UNORDERED).order.kind, DISK_ORDER_ATTACH);
    assert_int_equal(plan_detached(world, 2, &seen, REPLICA_DETACH_NONE).order.kind, DISK_ORDER_ATTACH);
    assert_reports_detach(plan_detached(world, 2, &seen, REPLICA_DETACH_UNORDERED), 2);

    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    seen.busy = true;
    assert_reports_detach(plan_detached(world, 2, &seen, REPLICA_DETACH_UNORDERED), 2);
    assert_done(disk_world_detached(world, WEB, 2));
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
    assert_int_not_equal(world_assign(world, 1, 2), 0);
    seen.busy = false;
    assert_int_equal(plan_detached(world, 2, &seen, REPLICA_DETACH_UNORDERED).order.kind, DISK_ORDER_ATTACH);
}

static void test_a_detach_after_a_clean_stop_outdates_nothing(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = {.made = true};
    run_web(world);
    assert_done(world_stopped(world, 1, 1, 1, true));
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_int_equal(plan_detached(world, 2, &seen, REPLICA_DETACH_UNORDERED).order.kind, DISK_ORDER_ATTACH);
}

static void test_an_error_under_a_writer_is_reported_after_both_hosts_have_rebooted(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = {.made = true};
    run_web(world);
    assert_done(world_host_up(world, 1, "boot8", "run8"));
    assert_done(world_host_up(world, 2, "boot9", "run9"));
    assert_true(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_reports_detach(plan_detached(world, 1, &seen, REPLICA_DETACH_IN_USE), 1);
    assert_int_equal(disk_world_behind(world, WEB, 1, 1), DROVER_EWRONGSTATE);
    assert_done(disk_world_detached(world, WEB, 1));
    assert_false(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_true(disk_copy_usable(disk_world_disk(world, WEB), 2));

    /* The last replica stays. */
    assert_int_equal(plan_detached(world, 2, &seen, REPLICA_DETACH_IN_USE).order.kind, DISK_ORDER_ATTACH);
    assert_int_equal(disk_world_detached(world, WEB, 2), DROVER_EWRONGSTATE);
}

static void test_the_evidence_of_an_error_stays_until_the_log_or_a_resync_has_replaced_it(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = writing();
    run_web(world);
    seen.leads = true;
    assert_true(plan_detached(world, 1, &seen, REPLICA_DETACH_IN_USE).clear_detach);
    seen.own = DISK_DATA_EMPTY;
    assert_false(plan_detached(world, 1, &seen, REPLICA_DETACH_IN_USE).clear_detach);
    assert_done(disk_world_ready(world, WEB, 1));
    assert_true(plan_detached(world, 1, &seen, REPLICA_DETACH_IN_USE).clear_detach);
    seen.attached = false;
    assert_false(plan_detached(world, 1, &seen, REPLICA_DETACH_IN_USE).clear_detach);
}

static void test_a_migration_s_target_reports_its_error_before_it_is_demoted(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = {.made = true, .attached = true, .primary = true, .leads = true, .suspended = true};
    run_web(world);
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_reports_detach(plan_detached(world, 2, &seen, REPLICA_DETACH_IN_USE), 2);
}

static void test_a_vm_that_needs_its_peer_for_one_disk_keeps_it_for_the_others(void **state)
{
    static const char *const disks[] = {"web", "log"};
    struct world *world = *state;
    const struct disk_seen seen = {.made = true, .attached = true, .own = DISK_DATA_WHOLE, .size_bytes = 40 * GIB};
    disk_world_hosts(world, 3);
    assert_done(disk_world_storage(world, 3, 0, ""));
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    uint64_t log_id = disk_world_whole(world, "log");
    assert_done(disk_world_vm(world, "web", disks, (uint64_t[]){0, 0}, 2));
    assert_done(world_assign(world, 1, 1));
    assert_done(world_started(world, 1, 1, 1));
    assert_done(world_host_up(world, 1, "boot8", "run8"));
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_BEHIND);
    assert_int_equal(plan_by(world, 1, &seen, (struct disk_view){.vm_detached = true}).word.kind, DISK_WORD_NONE);
    assert_done(disk_world_detached(world, log_id, 1));
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_NONE);
    assert_done(world_stopped(world, 1, 1, 1, false));
    assert_done(world_assign(world, 1, 2));
}

/* Host 1 after a read error, which the log knows of. */
static struct disk_seen detach_under_vm(struct world *world)
{
    struct disk_seen seen = writing();
    run_web(world);
    seen.leads = seen.busy = true;
    seen.attached = false;
    seen.own = DISK_DATA_UNKNOWN;
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_READY);
    assert_int_equal(disk_world_ready(world, WEB, 2), DROVER_ECONFLICT); /* not the VM's host */
    assert_done(disk_world_ready(world, WEB, 1));
    seen.busy = false;
    return seen;
}

static void test_only_the_peer_counts_until_a_detached_replica_has_recovered(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = detach_under_vm(world);
    assert_false(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_false(disk_has_failed_on(disk_world_disk(world, WEB), 1));
    assert_int_equal(disk_world_behind(world, WEB, 1, 2), DROVER_ECONFLICT);
    assert_int_equal(disk_world_behind(world, WEB, 2, 2), DROVER_EWRONGSTATE);
    assert_int_equal(plan_detached(world, 2, &(struct disk_seen){.made = true}, REPLICA_DETACH_IN_USE).order.kind,
                     DISK_ORDER_ATTACH);
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_ATTACH);

    seen.attached = true;
    seen.own = DISK_DATA_EMPTY;
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_NONE);
    assert_false(disk_plan_fails(world->state, disk_world_disk(world, WEB), &seen, 1));

    seen.own = DISK_DATA_WHOLE;
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_CURRENT);
    assert_done(disk_world_current(world, WEB, 1, 1));
    assert_true(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_int_equal(disk_world_disk(world, WEB)->writer_host_id, 1);
}

static struct disk_seen after_read_error(void)
{
    struct disk_seen seen = writing();
    seen.leads = seen.blocked = seen.failing = true;
    seen.attached = false;
    seen.own = DISK_DATA_UNKNOWN;
    return seen;
}

static void test_writes_wait_until_the_log_has_each_read_error(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = after_read_error();
    run_web(world);
    for (unsigned i = 0; i < 2; i++) { /* the second one comes before the log shows the recovery from the first */
        struct disk_plan plan = plan_of(world, 1, &seen);
        const struct disk_view view = {.blocked_index = plan.blocked_index};
        assert_int_equal(plan.word.kind, DISK_WORD_READY);
        assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
        assert_false(plan.unblock || plan_by(world, 1, &seen, view).unblock);
        assert_done(disk_world_ready(world, WEB, 1));
        plan = plan_by(world, 1, &seen, view);
        assert_true(plan.unblock && plan.wake_ms != 0);
        assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    }
    assert_done(disk_world_behind(world, WEB, 1, 1));
    assert_true(plan_of(world, 1, &seen).unblock);
}

static void test_a_read_error_leaves_no_write_to_a_peer_that_does_not_count(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = after_read_error();
    run_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_false(plan_of(world, 1, &seen).unblock);
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_DISCONNECT);
    assert_done(disk_world_ready(world, WEB, 2));
    assert_false(plan_of(world, 1, &seen).unblock);
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_CURRENT);
}

static struct disk_seen with_gated_read(void)
{
    struct disk_seen seen = writing();
    seen.leads = seen.gated = true;
    return seen;
}

static void test_a_read_error_detaches_nothing_until_the_log_has_it(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = with_gated_read();
    struct disk_view view = {0};
    run_web(world);
    for (unsigned i = 0; i < 2; i++) { /* the second one comes before the log shows the recovery from the first */
        struct disk_plan plan = plan_of(world, 1, &seen);
        view.blocked_index = plan.blocked_index;
        assert_int_equal(plan.word.kind, DISK_WORD_READY);
        assert_int_equal(plan.word.copy_host_id, 1);
        assert_false(plan.open_gate || plan_by(world, 1, &seen, view).open_gate);
        assert_done(disk_world_ready(world, WEB, 1));
        plan = plan_by(world, 1, &seen, view);
        assert_true(plan.open_gate);
        assert_int_equal(plan.word.kind, DISK_WORD_NONE); /* it still looks whole */
        assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    }
    assert_int_not_equal(disk_world_behind(world, WEB, 1, 2), 0);

    const struct disk_seen detached = after_read_error();
    assert_true(plan_by(world, 1, &detached, view).unblock);
    seen.gated = false; /* DRBD has ignored the error */
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_CURRENT);
}

static void test_a_read_error_waits_while_the_peer_does_not_count(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = with_gated_read(), unlinked = seen;
    run_web(world);
    unlinked.link = DISK_LINK_WAITS;
    unlinked.other = DISK_DATA_UNKNOWN;
    unlinked.suspended = true;
    assert_false(plan_of(world, 1, &unlinked).open_gate);
    assert_int_equal(plan_of(world, 1, &unlinked).word.kind, DISK_WORD_BEHIND);
    assert_int_equal(plan_of(world, 1, &unlinked).word.copy_host_id, 2);

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_false(plan_of(world, 1, &seen).open_gate);
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_DISCONNECT);
    unlinked.link = DISK_LINK_OFF;
    assert_false(plan_of(world, 1, &unlinked).open_gate);
    assert_int_equal(plan_of(world, 1, &unlinked).order.kind, DISK_ORDER_RESUME);

    assert_done(disk_world_ready(world, WEB, 2));
    seen.patient = true; /* the link of a resync that has just ended */
    seen.pair_index = disk_world_disk(world, WEB)->pair_index;
    assert_false(plan_of(world, 1, &seen).open_gate);
    assert_int_equal(plan_of(world, 1, &seen).word.kind, DISK_WORD_CURRENT);
}

static void test_a_read_error_ends_the_lost_link_of_a_resync(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = with_gated_read();
    run_web(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    seen.link = DISK_LINK_WAITS;
    seen.other = DISK_DATA_EMPTY;
    seen.patient = true;
    seen.pair_index = disk_world_disk(world, WEB)->pair_index;
    struct disk_plan plan = plan_of(world, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_DISCONNECT);
    assert_false(plan.open_gate || plan.order.alone);
    seen.gated = false;
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_NONE);
}

static void test_a_read_error_on_the_peer_waits_only_while_it_alone_is_in_sync(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = with_gated_read();
    seen.leads = seen.primary = seen.held = false;
    run_web(world);
    assert_true(plan_of(world, 2, &seen).open_gate);
    assert_done(disk_world_ready(world, WEB, 1));
    assert_false(plan_of(world, 2, &seen).open_gate);
}

static void test_a_vm_is_stuck_after_read_errors_on_both_hosts(void **state)
{
    struct disk_seen seen = detach_under_vm(*state);
    assert_false(disk_plan_stuck(disk_world_disk(*state, WEB), &seen, 1, true));
    seen.no_data = true;
    assert_true(disk_plan_stuck(disk_world_disk(*state, WEB), &seen, 1, false));
    assert_false(disk_plan_open(((struct world *)*state)->state, disk_world_disk(*state, WEB), &seen, 1));
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_NONE); /* an attach would resume it */
    struct disk_seen unlinked = seen;
    unlinked.no_data = false;
    unlinked.suspended = true;
    unlinked.link = DISK_LINK_WAITS;
    assert_int_equal(plan_of(*state, 1, &unlinked).order.kind, DISK_ORDER_NONE);
    unlinked.link = DISK_LINK_REFUSED;
    assert_int_equal(plan_of(*state, 1, &unlinked).order.kind, DISK_ORDER_CONNECT);
    seen.attached = true;
    seen.flushes = 0;
    assert_int_equal(plan_of(*state, 1, &seen).order.kind, DISK_ORDER_NONE); /* a flush would hang */
}

static void test_an_invalidated_replica_of_an_idle_disk_is_reported(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = {.made = true, .attached = true, .link = DISK_LINK_WAITS, .own = DISK_DATA_WHOLE, .size_bytes = 40 * GIB};
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    assert_false(disk_plan_deviates(disk_world_disk(world, WEB), &seen, 1));
    seen.own = DISK_DATA_EMPTY;
    assert_true(disk_plan_deviates(disk_world_disk(world, WEB), &seen, 1));
    seen.link = DISK_LINK_CONNECTED;
    assert_false(disk_plan_deviates(disk_world_disk(world, WEB), &seen, 1)); /* as a large new disk */
    seen.behind_bytes = GIB;
    assert_true(disk_plan_deviates(disk_world_disk(world, WEB), &seen, 1));
    struct disk_plan plan = plan_by(world, 1, &seen, (struct disk_view){.deviates_since_ms = UINT32_MAX});
    assert_true(plan.word.kind == DISK_WORD_NONE && plan.wake_ms > UINT32_MAX);
    assert_reports_detach(plan_by(world, 1, &seen, (struct disk_view){.deviates_since_ms = 1}), 1);
    assert_done(disk_world_detached(world, WEB, 1));
    assert_int_equal(disk_world_state(world, WEB, 1), BEHIND);
    assert_false(disk_plan_deviates(disk_world_disk(world, WEB), &seen, 1));
    assert_false(disk_plan_deviates(disk_world_disk(world, WEB), &seen, 2)); /* the last replica is never reported */
}

static void test_a_suspended_disk_with_both_replicas_is_disconnected_first(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = writing();
    run_web(world);
    seen.leads = seen.no_data = true;
    assert_true(disk_plan_deviates(disk_world_disk(world, WEB), &seen, 1));
    assert_int_equal(plan_by(world, 1, &seen, (struct disk_view){.deviates_since_ms = 1}).order.kind, DISK_ORDER_DISCONNECT);
    seen.other = DISK_DATA_UNKNOWN;
    assert_false(disk_plan_deviates(disk_world_disk(world, WEB), &seen, 1));
}

static void test_a_replica_that_stays_detached_is_abandoned(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = detach_under_vm(world);
    assert_true(disk_plan_fails(world->state, disk_world_disk(world, WEB), &seen, 1));
    assert_int_equal(plan_by(world, 1, &seen, (struct disk_view){.fails = true}).word.kind, DISK_WORD_BEHIND);
    assert_done(disk_world_behind(world, WEB, 1, 1));
    assert_true(disk_has_failed_on(disk_world_disk(world, WEB), 1));
    assert_int_equal(plan_of(world, 1, &seen).order.kind, DISK_ORDER_NONE);
    assert_int_equal(disk_world_current(world, WEB, 1, 1), DROVER_ECONFLICT);
}

static void test_a_recovering_replica_is_closed_without_a_flush_after_its_vm_has_left(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = detach_under_vm(world);
    assert_done(world_begin(world, 1, 2));
    assert_done(world_ready(world, 1));
    assert_done(world_migrated(world, 1));
    assert_true(disk_copy(disk_world_disk(world, WEB), 1)->half_filled);

    seen.attached = seen.suspended = true;
    seen.held = false;
    seen.own = DISK_DATA_EMPTY;
    seen.link = DISK_LINK_OFF;
    const struct disk_plan plan = plan_of(world, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_DEMOTE);
    assert_true(plan.order.alone);
}

static void test_a_peer_with_disk_errors_reports_itself_before_its_writes_fail(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = writing();
    run_web(world);
    seen.primary = seen.held = false;
    seen.failing = true;
    seen.other = DISK_DATA_UNKNOWN; /* the guest has only this replica */
    assert_int_equal(plan_of(world, 2, &seen).word.kind, DISK_WORD_NONE);

    seen.other = DISK_DATA_WHOLE;
    for (unsigned i = 0; i < 2; i++) { /* in sync, and then as a resync target */
        struct disk_plan plan = plan_of(world, 2, &seen);
        assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
        assert_int_equal(plan.word.kind, DISK_WORD_BEHIND);
        assert_int_equal(plan.word.copy_host_id, 2);
        assert_done(disk_world_behind(world, WEB, 2, 2));
        plan = plan_of(world, 2, &seen);
        assert_int_equal(plan.order.kind, DISK_ORDER_DISCONNECT);
        assert_true(plan.order.expendable);
        assert_done(disk_world_ready(world, WEB, 2));
    }
}

static void test_an_older_pair_gets_its_own_secret_with_its_next_resync(void **state)
{
    struct world *world = *state;
    uint64_t host_ids[] = {1, 2, 3};
    Drover__ClusterLevel raise = DROVER__CLUSTER_LEVEL__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    raise.level = 3;
    raise.host_ids = host_ids;
    raise.n_host_ids = 3;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_LEVEL;
    command.cluster_level = &raise;
    world->level = 2;
    run_web(world);
    assert_done(world_apply(world, &command));

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_int_equal(disk_world_disk(world, WEB)->pair_index, 0);
    assert_done(disk_world_ready(world, WEB, 2));
    assert_int_equal(disk_world_disk(world, WEB)->pair_index, world->index);
}

#define STATE_TEST(name)                                                                 \
    cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

static void test_a_link_of_an_older_release_changes_only_its_options(void **state)
{
    struct world *world = *state;
    struct disk_seen seen = writing();
    world->level = 2;
    run_web(world);
    seen.old_options = true;
    seen.own_address = "10.9.9.8";
    seen.peer_address = "10.9.9.9";

    struct disk_plan plan = plan_of(world, 1, &seen);
    assert_int_equal(plan.order.kind, DISK_ORDER_CONNECT);
    assert_string_equal(plan.order.own_address, "10.9.9.8");
    assert_string_equal(plan.order.peer_address, "10.9.9.9");
    seen.link = DISK_LINK_OFF;
    seen.primary = seen.held = false; /* a primary would first report its peer */
    assert_string_equal(plan_of(world, 1, &seen).order.peer_address, cluster_state_host(world->state, 2)->storage->address);
}

static void test_a_vm_starts_on_a_host_that_cannot_encrypt(void **state)
{
    const struct disk_view lately = {.barred_since_ms = 999900}, long_ago = {.barred_since_ms = 1};
    struct disk_seen seen = writing();
    run_web(*state);
    seen.primary = seen.held = false;
    seen.link = DISK_LINK_OFF;

    struct disk_plan plan = plan_by(*state, 1, &seen, lately);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    assert_int_equal(plan.wake_ms, 1000900);
    assert_int_equal(plan_by(*state, 1, &seen, long_ago).word.kind, DISK_WORD_BEHIND);
    assert_done(disk_world_behind(*state, WEB, 1, 2));
    assert_int_equal(plan_by(*state, 1, &seen, long_ago).order.kind, DISK_ORDER_PROMOTE);
    assert_int_equal(plan_by(*state, 2, &seen, long_ago).word.kind, DISK_WORD_NONE);
    assert_int_equal(plan_of(*state, 2, &seen).word.kind, DISK_WORD_READY);
}

/* Resyncs that host's replica from the other one. Returns whether it compared checksums. */
static bool resync(struct world *world, uint64_t host_id)
{
    struct disk_seen seen = writing();
    seen.primary = seen.held = false;
    seen.link = DISK_LINK_OFF;
    assert_done(disk_world_ready(world, WEB, host_id));
    struct disk_plan plan = plan_of(world, host_id, &seen);
    assert_true(plan.order.kind == DISK_ORDER_CONNECT && plan.order.discard);
    assert_done(disk_world_current(world, WEB, 3 - host_id, host_id));
    return plan.order.checksums;
}

static void test_only_a_resync_after_a_crash_compares_checksums(void **state)
{
    struct world *world = *state;
    run_web(world);
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_done(world_assign(world, 1, 2));
    assert_done(world_host_up(world, 1, "boot2", "run2"));
    assert_true(resync(world, 1));

    assert_done(disk_world_behind(world, WEB, 2, 1));
    assert_false(resync(world, 1));

    assert_done(world_host_up(world, 2, "boot9", "run9")); /* the source is the one that has crashed */
    assert_done(disk_world_behind(world, WEB, 2, 1));
    assert_true(resync(world, 1));

    assert_done(disk_world_behind(world, WEB, 2, 1));
    assert_done(disk_world_ready(world, WEB, 1));
    assert_done(disk_world_behind(world, WEB, 2, 1));
    assert_done(world_host_up(world, 1, "boot3", "run3")); /* during its resync, which starts anew in full */
    assert_true(resync(world, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STATE_TEST(test_nothing_is_done_while_all_is_well),
        STATE_TEST(test_a_new_disk_reconnects_if_its_peer_stays_inconsistent),
        STATE_TEST(test_a_new_disk_does_not_wait_for_a_fenced_host),
        STATE_TEST(test_a_host_that_receives_nothing_leaves_its_peer_in_sync),
        STATE_TEST(test_writes_go_on_only_once_the_other_copy_is_recorded_as_behind),
        STATE_TEST(test_a_host_without_good_data_calls_no_other_copy_behind),
        STATE_TEST(test_a_vm_whose_storage_fails_here_would_go_on_elsewhere),
        STATE_TEST(test_a_host_gives_its_copy_up_once_the_log_knows),
        STATE_TEST(test_a_copy_whose_storage_was_exchanged_is_made_anew),
        STATE_TEST(test_a_copy_is_called_current_only_when_it_is_whole),
        STATE_TEST(test_a_copy_that_is_filled_may_be_slow),
        STATE_TEST(test_a_copy_that_is_behind_connects_only_when_nothing_writes_to_it),
        STATE_TEST(test_nothing_is_done_before_the_log_shows_this_run),
        STATE_TEST(test_a_guest_finds_its_disk_open_only_after_a_flush),
        STATE_TEST(test_a_volume_that_was_there_is_not_made_anew),
        STATE_TEST(test_writes_to_a_copy_that_is_removed_never_wait),
        STATE_TEST(test_a_removed_replica_without_its_own_data_is_closed_while_suspended),
        STATE_TEST(test_a_host_that_shuts_down_closes_the_disks_of_its_vms),
        STATE_TEST(test_a_host_that_shuts_down_lets_no_write_wait),
        STATE_TEST(test_a_disk_in_the_bin_is_taken_down_once_its_copies_are_alike),
        STATE_TEST(test_a_link_of_the_pair_before_is_ended_and_never_counts),
        STATE_TEST(test_the_secret_stays_while_the_pair_does),
        STATE_TEST(test_below_level_3_a_replica_counts_only_at_its_confirmed_address),
        STATE_TEST(test_a_changed_address_leaves_replicas_in_sync_connected),
        STATE_TEST(test_an_intruder_is_disconnected_and_called_with_a_wrong_secret),
        STATE_TEST(test_a_replica_whose_place_an_intruder_took_is_out_of_date),
        STATE_TEST(test_a_replica_that_is_refused_again_and_again_starts_from_scratch),
        STATE_TEST(test_a_replica_with_a_pairs_secret_starts_from_scratch_too),
        STATE_TEST(test_a_replica_that_may_have_resynced_is_marked_only_after_a_new_report),
        STATE_TEST(test_a_peer_with_disk_errors_reports_itself_before_its_writes_fail),
        STATE_TEST(test_an_older_pair_gets_its_own_secret_with_its_next_resync),
        STATE_TEST(test_a_link_of_an_older_release_changes_only_its_options),
        STATE_TEST(test_a_vm_starts_on_a_host_that_cannot_encrypt),
        STATE_TEST(test_only_a_resync_after_a_crash_compares_checksums),
        STATE_TEST(test_a_peer_that_is_ready_at_once_holds_up_no_write_and_no_start),
        STATE_TEST(test_a_peer_that_left_without_suspending_writes_is_out_of_date),
        STATE_TEST(test_a_detached_peer_reports_itself_before_it_is_attached_again),
        STATE_TEST(test_a_migration_s_target_reports_its_error_before_it_is_demoted),
        STATE_TEST(test_a_vm_that_needs_its_peer_for_one_disk_keeps_it_for_the_others),
        STATE_TEST(test_a_detach_after_a_clean_stop_outdates_nothing),
        STATE_TEST(test_an_error_under_a_writer_is_reported_after_both_hosts_have_rebooted),
        STATE_TEST(test_the_evidence_of_an_error_stays_until_the_log_or_a_resync_has_replaced_it),
        STATE_TEST(test_only_the_peer_counts_until_a_detached_replica_has_recovered),
        STATE_TEST(test_writes_wait_until_the_log_has_each_read_error),
        STATE_TEST(test_a_read_error_leaves_no_write_to_a_peer_that_does_not_count),
        STATE_TEST(test_a_read_error_detaches_nothing_until_the_log_has_it),
        STATE_TEST(test_a_read_error_waits_while_the_peer_does_not_count),
        STATE_TEST(test_a_read_error_ends_the_lost_link_of_a_resync),
        STATE_TEST(test_a_read_error_on_the_peer_waits_only_while_it_alone_is_in_sync),
        STATE_TEST(test_a_vm_is_stuck_after_read_errors_on_both_hosts),
        STATE_TEST(test_an_invalidated_replica_of_an_idle_disk_is_reported),
        STATE_TEST(test_a_suspended_disk_with_both_replicas_is_disconnected_first),
        STATE_TEST(test_a_replica_that_stays_detached_is_abandoned),
        STATE_TEST(test_a_recovering_replica_is_closed_without_a_flush_after_its_vm_has_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
