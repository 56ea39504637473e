/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lost blocks and kept replicas in the log, and the hosts' plans for them. The disk of a stopped VM is on hosts 1 and 2.
 * Each command that this file builds is also applied with every allocation failing in turn.
 */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "consensus/commands/cluster_state_load.h"
#include "consensus/commands/cluster_state_valid.h"
#include "consensus/commands/command.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "node-agent/decide/storage/disk_loss.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "node-agent/decide/storage/repair_plan.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/scarce_memory.h"

#define WEB           1u
#define BLOCK         UINT64_C(4096)
#define AT            (5 * GIB)
#define FINDING(name) DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_##name
#define ACTION(name)  DROVER__REPAIR_ACTION__REPAIR_ACTION_##name

#define APPLY(world, WHAT, order) apply(world, DROVER__COMMAND__WHAT_##WHAT, order)
#define REPORT(world, host, what, ...)                                                                                 \
    report(world, (struct news){.host_id = (host), .kind = FINDING(what), __VA_ARGS__})

static const struct disk_seen unlinked = {
    .made = true, .attached = true, .own = DISK_DATA_WHOLE, .size_bytes = 40 * GIB};

/* Findings of one kind, in every other block from AT + `shift` on. Zero stands for one block, and for the log's end. */
struct news {
    uint64_t host_id;
    Drover__BlockFindingKind kind;
    uint64_t snapshot_id, shift, bytes, seen_index, source_id, proof_id;
    size_t more;
    bool empty;
};

static int apply(struct world *world, Drover__Command__WhatCase what, void *order)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    CLEANUP(buffer_done) struct buffer saved = {0};
    CLEANUP(buffer_done) struct buffer encoded = {0};
    struct cluster_state *twin;
    struct error err = {0};
    command.what_case = what;
    command.disk_release = order; /* any member of the union */
    if (!world->fills) {
        assert_done(command_encode(&command, &encoded));
        assert_done(cluster_state_save(world->state, &saved));
        assert_done(cluster_state_create(&twin));
        assert_done(cluster_state_load(twin, saved.data, saved.size, &err));
        assert_true(scarce_memory_apply(twin, world->index + 1, &encoded) > 0);
        cluster_state_free(twin);
    }
    return world_apply(world, &command);
}

static int report(struct world *world, struct news news)
{
    static Drover__BlockFinding findings[LOST_BLOCKS_RANGES_MAX + 1], *list[LOST_BLOCKS_RANGES_MAX + 1];
    Drover__DiskBlocksReport order = DROVER__DISK_BLOCKS_REPORT__INIT;
    for (size_t i = 0; i <= news.more; i++) {
        list[order.n_findings++] = &findings[i];
        drover__block_finding__init(&findings[i]);
        findings[i].kind = news.kind;
        findings[i].offset = AT + news.shift + 2 * i * BLOCK;
        findings[i].bytes = news.bytes != 0 ? news.bytes : BLOCK;
        findings[i].same_snapshot_id = news.proof_id;
        findings[i].source_empty = news.empty;
    }
    order.disk_id = WEB;
    order.host_id = news.host_id;
    order.incarnation = world_host(world, news.host_id)->incarnation;
    order.snapshot_id = news.snapshot_id;
    order.seen_index = news.seen_index != 0 ? news.seen_index : world->index;
    order.source_host_id = news.source_id;
    order.device = (char[]){"/dev/sdb"};
    order.findings = list;
    return APPLY(world, DISK_BLOCKS_REPORT, &order);
}

/* From that host's kept replica; 0: with zeros. */
static int recover(struct world *world, uint64_t host_id)
{
    Drover__DiskBlocksRecover order = DROVER__DISK_BLOCKS_RECOVER__INIT;
    order.disk_id = WEB;
    order.host_id = host_id;
    order.zeros = host_id == 0;
    return APPLY(world, DISK_BLOCKS_RECOVER, &order);
}

static int release(struct world *world, uint64_t host_id)
{
    Drover__DiskRelease order = DROVER__DISK_RELEASE__INIT;
    order.disk_id = WEB;
    order.host_id = host_id;
    return APPLY(world, DISK_RELEASE, &order);
}

static uint64_t begin_snapshot(struct world *world)
{
    char uid[DISK_UID_SIZE];
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    (void)snprintf(uid, sizeof(uid), "a%015x", (unsigned)world->index);
    order.vm_id = 1;
    order.name = order.uid = uid;
    assert_done(APPLY(world, SNAPSHOT_TAKE, &order));
    return world->index;
}

static uint64_t end_snapshot(struct world *world, uint64_t snapshot_id)
{
    Drover__SnapshotTaken order = DROVER__SNAPSHOT_TAKEN__INIT;
    order.snapshot_id = snapshot_id;
    order.host_id = 1;
    order.incarnation = world_host(world, 1)->incarnation;
    order.still = true;
    order.host_ids = (uint64_t[]){1, 2, 3};
    order.n_host_ids = 3;
    assert_done(APPLY(world, SNAPSHOT_TAKEN, &order));
    return snapshot_id;
}

static uint64_t snapshot(struct world *world)
{
    return end_snapshot(world, begin_snapshot(world));
}

static void delete_snapshot(struct world *world, uint64_t snapshot_id)
{
    Drover__SnapshotDelete order = DROVER__SNAPSHOT_DELETE__INIT;
    order.snapshot_id = snapshot_id;
    assert_done(APPLY(world, SNAPSHOT_DELETE, &order));
}

static Drover__DiskCreate new_volume(void)
{
    static char uid[] = "f123456789abcdef", secret[] = "0123456789abcdef0123456789abcdef";
    Drover__DiskCreate order = DROVER__DISK_CREATE__INIT;
    order.name = order.uid = uid;
    order.secret = secret;
    return order;
}

static int roll_back(struct world *world, uint64_t snapshot_id)
{
    Drover__DiskCreate names = new_volume(), *list[] = {&names};
    Drover__VmBack order = DROVER__VM_BACK__INIT;
    order.vm_id = 1;
    order.snapshot_id = snapshot_id;
    order.new_disks = list;
    order.n_new_disks = 1;
    return APPLY(world, VM_BACK, &order);
}

static const Drover__DiskRecord *web(const struct world *world)
{
    return disk_world_disk(world, WEB);
}

static Drover__LostRange *range_of(const struct world *world, uint64_t snapshot_id)
{
    return lost_blocks_find(lost_blocks_of(web(world), snapshot_id), AT, BLOCK);
}

static bool is_kept(const struct world *world, uint64_t host_id)
{
    return disk_copy(web(world), host_id)->kept;
}

static struct repair_volume volume_of(const struct world *world, uint64_t host_id, uint64_t snapshot_id)
{
    return (struct repair_volume){cluster_state_view(world->state), web(world), snapshot_id, host_id};
}

static struct repair_plan plan_of(const struct world *world, uint64_t host_id, const struct disk_seen *seen,
                                  bool suspect)
{
    const struct repair_volume volume = volume_of(world, host_id, 0);
    return repair_plan_make(&volume, seen, suspect);
}

static Drover__RepairAction action_of(const struct world *world, uint64_t host_id, uint64_t snapshot_id)
{
    const struct repair_volume volume = volume_of(world, host_id, snapshot_id);
    const struct repair_plan plan = repair_plan_make(&volume, &unlinked, false);
    return repair_plan_action(&volume, &plan, range_of(world, snapshot_id));
}

static struct disk_plan disk_plan_of(const struct world *world, uint64_t host_id)
{
    const struct disk_view view = {
        .host_id = host_id, .incarnation = world_host(world, host_id)->incarnation, .settled = true, .ready_index = 1};
    struct disk_plan plan;
    disk_plan_make(world->state, web(world), &unlinked, &view, &plan);
    return plan;
}

static struct world *with_hosts(void **state, unsigned count)
{
    disk_world_hosts(*state, count);
    assert_int_equal(disk_world_whole(*state, "web"), WEB);
    assert_done(disk_world_vm(*state, "web", (const char *[]){"web"}, (uint64_t[]){0}, 1));
    return *state;
}

/* Host 2 is out of date when host 1 loses the block. */
static struct world *lose(struct world *world)
{
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(REPORT(world, 1, UNREADABLE));
    assert_done(REPORT(world, 1, MARKED));
    return world;
}

static void resync(struct world *world)
{
    assert_done(disk_world_ready(world, WEB, 2));
    assert_done(disk_world_current(world, WEB, 1, 2));
}

/* ---- recording ----------------------------------------------------------------------- */

static void test_an_online_in_sync_replica_repairs_a_bad_sector(void **state)
{
    struct world *world = with_hosts(state, 3);
    struct repair_volume volume = volume_of(world, 1, 0);
    struct repair_plan plan = plan_of(world, 1, &unlinked, true);
    assert_false(plan_of(world, 1, &unlinked, false).due || repair_plan_is_alone(&volume));
    assert_true(plan.due && plan.source.equal && plan.source.host_id == 2);
    assert_done(REPORT(world, 1, REPAIRED, .source_id = 2));
    assert_int_equal(world_event_count(world, "disk.unreadable"), 1);
    assert_false(lost_blocks_any(web(world)));
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    volume = volume_of(world, 1, 0);
    assert_true(repair_plan_is_alone(&volume));
}

static void test_a_loss_is_announced_once_with_disk_and_offset(void **state)
{
    struct world *world = with_hosts(state, 3);
    uint64_t id = snapshot(world);
    assert_done(REPORT(lose(world), 1, UNREADABLE));
    assert_done(REPORT(world, 1, UNREADABLE, .snapshot_id = id));
    assert_int_equal(world_event_count(world, "disk.blocks_lost"), 1);
    assert_non_null(
        strstr(world_event_text(world, "disk.blocks_lost"), "'web' has lost 4096 bytes at offset 5368709120"));
    assert_non_null(strstr(world_event_text(world, "disk.blocks_lost"), "replace /dev/sdb"));
    assert_done(REPORT(world, 1, CLEAR));
    assert_int_equal(world_event_count(world, "disk.blocks_recovered"), 0);
    delete_snapshot(world, id);
    assert_int_equal(world_event_count(world, "disk.blocks_recovered"), 1);
}

static void test_invalid_and_outdated_reports_change_nothing(void **state)
{
    struct world *world = with_hosts(state, 3);
    assert_done(world_assign(world, 1, 1));
    uint64_t early = world->index;
    assert_refused(REPORT(world, 1, UNREADABLE, .shift = 1), DROVER_EBADINPUT);
    assert_refused(REPORT(world, 1, UNREADABLE, .bytes = 0 - BLOCK), DROVER_EBADINPUT);
    assert_refused(REPORT(world, 1, UNREADABLE, .snapshot_id = 999), DROVER_ECONFLICT);
    assert_refused(REPORT(world, 1, UNREADABLE, .seen_index = 1), DROVER_ECONFLICT);
    assert_refused(REPORT(world, 2, UNREADABLE), DROVER_ECONFLICT);
    assert_refused(REPORT(world, 3, UNREADABLE), DROVER_ECONFLICT);
    assert_refused(recover(world, 0), DROVER_EWRONGSTATE);
    assert_refused(release(world, 2), DROVER_ENOTFOUND);
    assert_refused(recover(lose(world), 3), DROVER_ENOTFOUND);
    assert_done(REPORT(world, 1, CLEAR, .seen_index = early));
    assert_done(REPORT(world, 1, CLEAR, .bytes = 512));
    assert_non_null(range_of(world, 0));
}

static void test_the_number_of_ranges_is_limited_and_overlaps_merge(void **state)
{
    struct world *world = with_hosts(state, 3);
    struct error err = {0};
    world->fills = true;
    assert_done(REPORT(world, 1, UNREADABLE, .more = LOST_BLOCKS_RANGES_MAX));
    assert_int_equal(web(world)->lost->n_ranges, LOST_BLOCKS_RANGES_MAX);
    assert_done(release(world, 2));
    assert_done(REPORT(world, 1, UNREADABLE, .shift = GIB));
    assert_true(is_kept(world, 2));
    assert_done(REPORT(world, 1, UNREADABLE, .shift = 512, .bytes = 2 * BLOCK));
    assert_int_equal(web(world)->lost->n_ranges, LOST_BLOCKS_RANGES_MAX - 1);
    assert_int_equal(range_of(world, 0)->bytes, 3 * BLOCK);
    assert_true(cluster_state_valid(world->state, &err));
    range_of(world, 0)->bytes += 2 * BLOCK;
    assert_false(cluster_state_valid(world->state, &err));
}

static void test_no_marker_is_written_while_a_link_may_reach_a_kept_replica(void **state)
{
    struct world *world = lose(with_hosts(state, 3));
    struct disk_seen busy = unlinked, linked = unlinked;
    busy.busy = true;
    assert_true(plan_of(world, 1, &busy, false).may_mark);
    busy.link = DISK_LINK_REFUSED; /* a disconnect that waits for a resync's read */
    assert_true(plan_of(world, 1, &busy, false).may_mark);
    busy.connects = true;
    linked.link = DISK_LINK_CONNECTED;
    linked.pair_index = web(world)->pair_index;
    assert_true(plan_of(world, 1, &unlinked, false).may_mark);
    assert_false(plan_of(world, 1, &busy, false).may_mark || plan_of(world, 1, &linked, false).may_mark);
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_done(disk_world_made(world, WEB, 3));
    assert_false(plan_of(world, 1, &linked, false).may_mark);
    linked.pair_index = web(world)->pair_index;
    assert_true(plan_of(world, 1, &linked, false).may_mark);
}

static void test_level_3_records_and_keeps_nothing(void **state)
{
    struct world *world = *state;
    world->level = 3;
    assert_false(plan_of(with_hosts(state, 3), 1, &unlinked, true).due);
    assert_int_not_equal(REPORT(world, 1, UNREADABLE), 0);
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_done(disk_world_gone(world, WEB, 2));
}

/* ---- kept replicas ------------------------------------------------------------------- */

static void test_a_replica_that_was_in_sync_is_a_source_until_it_lacks_the_block(void **state)
{
    struct world *world = with_hosts(state, 3);
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_done(REPORT(world, 1, UNREADABLE));
    assert_int_equal(disk_world_state(world, WEB, 2), BEHIND);
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    assert_done(world_host_up(world, 2, "boot9", "run9"));
    assert_int_equal(action_of(world, 1, 0), ACTION(FETCH));
    assert_done(REPORT(world, 1, NO_SOURCE, .source_id = 2));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    assert_true(is_kept(world, 2));
}

static void test_with_two_hosts_a_stale_replica_waits_for_the_administrator(void **state)
{
    struct world *world = lose(with_hosts(state, 2));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    assert_int_equal(disk_plan_of(world, 2).word.kind, DISK_WORD_NONE);
    assert_refused(disk_world_ready(world, WEB, 2), DROVER_ECONFLICT);
    assert_done(recover(world, 2));
    assert_int_equal(action_of(world, 1, 0), ACTION(FETCH));
    assert_refused(disk_world_ready(world, WEB, 2), DROVER_ECONFLICT);
    assert_done(REPORT(world, 1, CLEAR));
    assert_false(lost_blocks_any(web(world)) || is_kept(world, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    assert_false(disk_plan_of(world, 2).order.forget);
}

static void test_zeros_reach_a_stale_replica_by_a_full_resync(void **state)
{
    struct world *world = lose(with_hosts(state, 2));
    assert_done(recover(world, 0));
    assert_int_equal(action_of(world, 1, 0), ACTION(ZERO));
    assert_done(REPORT(world, 1, CLEAR));
    assert_done(disk_world_ready(world, WEB, 2));
    assert_true(disk_plan_of(world, 2).order.forget);
    assert_done(disk_world_current(world, WEB, 1, 2));
    assert_done(REPORT(world, 2, CLEAR));
    assert_null(web(world)->lost);
}

static void test_one_host_writes_zeros_once_all_have_found_markers(void **state)
{
    struct world *world = lose(with_hosts(state, 2));
    assert_done(release(world, 2));
    resync(world);
    assert_done(recover(world, 0));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    assert_done(REPORT(world, 2, MARKED));
    assert_int_equal(action_of(world, 1, 0), ACTION(ZERO));
    assert_int_equal(action_of(world, 2, 0), ACTION(CHECK));
    assert_done(REPORT(world, 1, CLEAR));
    assert_int_equal(action_of(world, 2, 0), ACTION(FETCH));
}

static void test_a_replica_that_drops_out_with_the_only_good_version_is_kept(void **state)
{
    struct world *world = lose(with_hosts(state, 2));
    assert_done(release(world, 2));
    resync(world);
    assert_done(REPORT(world, 2, CLEAR));
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_refused(disk_world_ready(world, WEB, 2), DROVER_ECONFLICT);
    assert_int_equal(action_of(world, 1, 0), ACTION(FETCH));
}

static void test_the_marker_of_a_kept_replica_stays_recorded(void **state)
{
    struct world *world = lose(with_hosts(state, 2));
    assert_done(release(world, 2));
    resync(world);
    assert_done(REPORT(world, 2, MARKED));
    assert_done(REPORT(world, 1, UNREADABLE, .shift = 2 * BLOCK));
    assert_done(REPORT(world, 1, CLEAR, .more = 1));
    resync(world);
    assert_non_null(range_of(world, 0));
}

/* Host 2 has a replaced replica, which is chosen, and host 3 one that has fallen behind during its resync. */
static struct world *with_two_kept(void **state)
{
    struct world *world = with_hosts(state, 3);
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_done(disk_world_made(world, WEB, 3));
    assert_done(REPORT(world, 1, UNREADABLE));
    assert_done(REPORT(world, 1, MARKED));
    assert_done(recover(world, 2));
    return world;
}

static void assert_full_resync_after_fetch(struct world *world)
{
    assert_done(REPORT(world, 1, CLEAR, .source_id = 2));
    assert_done(disk_world_ready(world, WEB, 3));
    assert_true(disk_plan_of(world, 3).order.forget);
    assert_done(disk_world_current(world, WEB, 1, 3));
    assert_done(REPORT(world, 3, CLEAR));
    assert_null(web(world)->lost);
}

static void test_data_of_a_released_source_reaches_a_stale_replica(void **state)
{
    struct world *world = with_two_kept(state);
    assert_done(release(world, 2));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    assert_true(lost_blocks_need_full_resync(web(world), 3));
    assert_full_resync_after_fetch(world);
}

static void test_data_of_an_earlier_choice_reaches_a_stale_replica(void **state)
{
    struct world *world = with_two_kept(state);
    assert_done(recover(world, 3));
    assert_full_resync_after_fetch(world);
}

/* Its host cannot serve the block, so the repair keeps finding a marker. */
static struct world *with_silent_source(void **state)
{
    struct world *world = lose(with_hosts(state, 2));
    assert_done(recover(world, 2));
    assert_done(REPORT(world, 1, MARKED, .source_id = 2));
    assert_int_equal(action_of(world, 1, 0), ACTION(FETCH));
    return world;
}

static void test_zeros_replace_a_source_that_has_lost_its_volume(void **state)
{
    struct world *world = with_silent_source(state);
    assert_done(recover(world, 0));
    assert_int_equal(action_of(world, 1, 0), ACTION(ZERO));
    assert_done(REPORT(world, 1, CLEAR));
    resync(world);
}

static void test_a_source_that_has_lost_its_volume_can_be_released(void **state)
{
    struct world *world = with_silent_source(state);
    assert_done(release(world, 2));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    resync(world);
}

static void test_a_replica_proves_nothing_if_a_guest_could_write_before_the_marker(void **state)
{
    struct world *world = with_hosts(state, 3);
    assert_done(world_assign(world, 1, 1));
    assert_done(REPORT(world, 1, UNREADABLE));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    assert_done(recover(world, 2));
    assert_int_equal(action_of(world, 1, 0), ACTION(FETCH));
}

static void test_a_start_voids_the_source_of_unmarked_blocks_only(void **state)
{
    struct world *world = with_hosts(state, 3);
    assert_done(REPORT(world, 1, UNREADABLE, .more = 1));
    assert_done(REPORT(world, 1, MARKED, .shift = 2 * BLOCK));
    assert_done(world_assign(world, 1, 1));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    assert_int_equal(lost_blocks_find(web(world)->lost, AT + 2 * BLOCK, BLOCK)->source_host_id, 2);
}

/* The host has its lease, but has yet to apply the entries that make its replica the only one in sync. */
static void test_a_resynced_replica_reconnects_without_being_marked_inconsistent(void **state)
{
    struct world *world = with_hosts(state, 2);
    struct disk_seen seen = unlinked;
    struct disk_plan plan;
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(disk_world_ready(world, WEB, 2));
    assert_true(disk_plan_of(world, 2).order.discard);
    const struct disk_view view = {
        .host_id = 2, .incarnation = world_host(world, 2)->incarnation, .settled = true, .relink = true};
    seen.patient = true;
    seen.pair_index = web(world)->pair_index;
    for (unsigned i = 0; i < 4; i++) {
        seen.link = i < 2 ? DISK_LINK_REFUSED : DISK_LINK_WAITS;
        seen.own = i % 2 == 0 ? DISK_DATA_WHOLE : DISK_DATA_OLD;
        disk_plan_make(world->state, web(world), &seen, &view, &plan);
        assert_int_equal(plan.order.kind, DISK_ORDER_CONNECT);
        assert_false(plan.order.discard);
    }
}

static void test_a_plain_resync_keeps_the_replica_that_it_replaces(void **state)
{
    struct world *world = with_hosts(state, 3);
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_int_equal(disk_plan_of(world, 2).order.kind, DISK_ORDER_NONE);
    assert_done(disk_world_made(world, WEB, 3));
    assert_int_equal(plan_of(world, 1, &unlinked, true).source.host_id, 3);
    assert_done(REPORT(world, 1, UNREADABLE, .source_id = 3, .empty = true));
    assert_done(disk_world_current(world, WEB, 1, 3));
    assert_refused(disk_world_gone(world, WEB, 2), DROVER_ECONFLICT);
    assert_done(release(world, 2));
    assert_done(disk_world_gone(world, WEB, 2));
    assert_non_null(range_of(world, 0));
}

/* ---- snapshots ----------------------------------------------------------------------- */

static void test_a_shared_snapshot_proves_that_a_block_has_not_changed(void **state)
{
    struct world *world = with_hosts(state, 3);
    (void)snapshot(world);
    uint64_t id = snapshot(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    uint64_t later_id = snapshot(world);
    assert_int_equal(plan_of(world, 1, &unlinked, true).proof->snapshot_id, id);
    assert_done(REPORT(world, 1, UNREADABLE, .proof_id = id));
    assert_done(REPORT(world, 1, UNREADABLE, .snapshot_id = id));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
    assert_done(REPORT(world, 2, CLEAR, .snapshot_id = id));
    assert_int_equal(action_of(world, 1, id), ACTION(FETCH));
    assert_int_equal(action_of(world, 1, 0), ACTION(FETCH));
    assert_int_equal(plan_of(world, 1, &unlinked, false).source.snapshot_id, id);
    assert_true(lost_blocks_need_snapshot(cluster_state_view(world->state), id));
    assert_false(lost_blocks_need_snapshot(cluster_state_view(world->state), later_id));
    delete_snapshot(world, id);
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
}

static void test_a_block_that_changes_before_it_is_marked_loses_its_proof(void **state)
{
    struct world *world = with_hosts(state, 3);
    uint64_t id = snapshot(world);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(REPORT(world, 1, UNREADABLE, .proof_id = id));
    assert_done(REPORT(world, 1, UNREADABLE, .proof_id = id));
    assert_int_equal(action_of(world, 1, 0), ACTION(FETCH));
    assert_done(REPORT(world, 1, UNREADABLE));
    assert_int_equal(action_of(world, 1, 0), ACTION(CHECK));
}

static void test_a_stale_replica_is_not_resynced_while_a_snapshot_needs_its_block(void **state)
{
    struct world *world = lose(with_hosts(state, 2));
    uint64_t id = snapshot(world);
    assert_done(REPORT(world, 1, CLEAR));
    assert_refused(disk_world_ready(world, WEB, 2), DROVER_ECONFLICT);
    delete_snapshot(world, id);
    resync(world);
}

static void test_a_snapshot_inherits_each_loss_until_it_is_taken(void **state)
{
    struct world *world = with_hosts(state, 3);
    assert_done(REPORT(world, 1, UNREADABLE));
    uint64_t id = begin_snapshot(world);
    assert_done(REPORT(world, 1, UNREADABLE, .shift = GIB));
    (void)end_snapshot(world, id);
    assert_done(REPORT(world, 1, UNREADABLE, .shift = 2 * GIB));
    assert_int_equal(lost_blocks_of(web(world), id)->n_ranges, 2);
    assert_int_equal(range_of(world, id)->unmarked_host_id, 1);
}

static void test_a_clone_inherits_the_losses_of_its_snapshot(void **state)
{
    struct world *world = lose(with_hosts(state, 3));
    Drover__DiskCreate order = new_volume();
    order.size_bytes = web(world)->size_bytes;
    order.from_disk_id = WEB;
    order.from_snapshot_id = snapshot(world);
    assert_done(APPLY(world, DISK_CREATE, &order));
    assert_non_null(lost_blocks_find(disk_world_disk(world, world->result.result_id)->lost, AT, BLOCK));
}

static void test_a_rollback_spares_a_kept_replica_and_gets_the_losses_of_its_snapshot(void **state)
{
    struct world *world = lose(with_hosts(state, 3));
    uint64_t id = snapshot(world);
    assert_done(REPORT(world, 1, CLEAR));
    assert_done(REPORT(world, 1, UNREADABLE, .shift = GIB));
    assert_refused(roll_back(world, id), DROVER_EINUSE);
    assert_done(release(world, 2));
    assert_done(roll_back(world, id));
    assert_int_equal(web(world)->lost->n_ranges, 1);
    assert_non_null(range_of(world, 0));
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

static void test_a_kept_replicas_host_and_device_stay_until_its_release(void **state)
{
    struct world *world = lose(with_hosts(state, 3));
    struct error err = {0};
    assert_refused(world_host_remove(world, 2), DROVER_EEXISTS);
    assert_non_null(strstr(world->result.text, "drover disk release-replica web"));
    assert_int_equal(disk_loss_allowed(world->state, 2, 0, &err), DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "drover disk release-replica web"));
    assert_done(release(world, 2));
    assert_done(disk_loss_allowed(world->state, 2, 0, &err));
    assert_done(world_host_remove(world, 2));
}

static void test_lose_disks_discards_a_kept_replica(void **state)
{
    struct world *world = lose(with_hosts(state, 3));
    Drover__HostRemove order = DROVER__HOST_REMOVE__INIT;
    order.host_id = 2;
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_refused(world_host_remove(world, 2), DROVER_EEXISTS);
    order.lose_disks = true;
    assert_done(APPLY(world, HOST_REMOVE, &order));
    assert_non_null(range_of(world, 0));
}

static void test_without_lost_blocks_a_kept_replica_delays_no_replacement(void **state)
{
    struct world *world = with_hosts(state, 3);
    struct error err = {0};
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_true(is_kept(world, 2));
    assert_done(disk_loss_allowed(world->state, 2, 0, &err));
    assert_done(world_host_remove(world, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_TEST(test_an_online_in_sync_replica_repairs_a_bad_sector),
        WORLD_TEST(test_a_loss_is_announced_once_with_disk_and_offset),
        WORLD_TEST(test_invalid_and_outdated_reports_change_nothing),
        WORLD_TEST(test_the_number_of_ranges_is_limited_and_overlaps_merge),
        WORLD_TEST(test_no_marker_is_written_while_a_link_may_reach_a_kept_replica),
        WORLD_TEST(test_level_3_records_and_keeps_nothing),
        WORLD_TEST(test_a_replica_that_was_in_sync_is_a_source_until_it_lacks_the_block),
        WORLD_TEST(test_with_two_hosts_a_stale_replica_waits_for_the_administrator),
        WORLD_TEST(test_zeros_reach_a_stale_replica_by_a_full_resync),
        WORLD_TEST(test_one_host_writes_zeros_once_all_have_found_markers),
        WORLD_TEST(test_a_replica_that_drops_out_with_the_only_good_version_is_kept),
        WORLD_TEST(test_the_marker_of_a_kept_replica_stays_recorded),
        WORLD_TEST(test_data_of_a_released_source_reaches_a_stale_replica),
        WORLD_TEST(test_data_of_an_earlier_choice_reaches_a_stale_replica),
        WORLD_TEST(test_zeros_replace_a_source_that_has_lost_its_volume),
        WORLD_TEST(test_a_source_that_has_lost_its_volume_can_be_released),
        WORLD_TEST(test_a_replica_proves_nothing_if_a_guest_could_write_before_the_marker),
        WORLD_TEST(test_a_start_voids_the_source_of_unmarked_blocks_only),
        WORLD_TEST(test_a_resynced_replica_reconnects_without_being_marked_inconsistent),
        WORLD_TEST(test_a_plain_resync_keeps_the_replica_that_it_replaces),
        WORLD_TEST(test_a_shared_snapshot_proves_that_a_block_has_not_changed),
        WORLD_TEST(test_a_block_that_changes_before_it_is_marked_loses_its_proof),
        WORLD_TEST(test_a_stale_replica_is_not_resynced_while_a_snapshot_needs_its_block),
        WORLD_TEST(test_a_snapshot_inherits_each_loss_until_it_is_taken),
        WORLD_TEST(test_a_clone_inherits_the_losses_of_its_snapshot),
        WORLD_TEST(test_a_rollback_spares_a_kept_replica_and_gets_the_losses_of_its_snapshot),
        WORLD_TEST(test_a_kept_replicas_host_and_device_stay_until_its_release),
        WORLD_TEST(test_lose_disks_discards_a_kept_replica),
        WORLD_TEST(test_without_lost_blocks_a_kept_replica_delays_no_replacement),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
