/* SPDX-License-Identifier: Apache-2.0 */
/* The same VMs at a second site: what tests/sim/sim_standby does not pin down. */
#include "consensus/commands/command.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/record_level.h"
#include "proto/reason_wire.h"
#include "tests/unit/support/standby_world.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/id.h"
#include "consensus/commands/cluster_state_load.h"
#include "consensus/commands/standby/recovery_point_lost.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby_spec.h"
#include "consensus/state/standby/standby_status.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/task/task_record.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/leader/controller_private.h"
#include "node-agent/decide/standby/standby_jobs.h"
#include "node-agent/decide/standby/standby_plan.h"
#include "node-agent/decide/standby/standby_retention.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "tests/sim/pairs/pairs.h"
#include "tests/unit/support/shared_world.h"

#define MINUTE_MS STANDBY_MINUTE_MS
#define HOUR_MS   STANDBY_HOUR_MS
#define DAY_MS    STANDBY_DAY_MS
#define SHA_A     "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define SHA_B     "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define SHA_C     "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc"

struct pair {
    struct world office, cellar;
    bool cut, full, tracks;
    bool outruns;                       /* the guest writes too fast for changed-block tracking */
    uint64_t changed_bytes, sent_bytes; /* of the versions that come */
};

#define assert_says(world, expression, code, words)                                                                    \
    do {                                                                                                               \
        assert_int_equal((expression), (code));                                                                        \
        assert_non_null(strstr((world)->result.text, (words)));                                                        \
    } while (0)

static int setup(void **state)
{
    static struct pair pair;
    pair = (struct pair){.changed_bytes = 8 * MIB, .sent_bytes = 4 * MIB};
    standby_world_init(&pair.office, 1, false, STANDBY_MINUTES);
    standby_world_init(&pair.cellar, 1, true, STANDBY_MINUTES);
    *state = &pair;
    return 0;
}

static int teardown(void **state)
{
    struct pair *pair = *state;
    world_done(&pair->office);
    world_done(&pair->cellar);
    return 0;
}

static const Drover__Standby *web(const struct world *world)
{
    const Drover__Standby *standby = standby_world_find(world, "web");
    assert_non_null(standby);
    return standby;
}

static const Drover__VmRecord *web_vm(const struct world *world)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(world->state, "web");
    assert_non_null(vm);
    return vm;
}

/* ---- two sites that work --------------------------------------------------------------- */

static bool no_room(const void *owner, uint64_t host_id, uint64_t *ret_used_bytes, uint64_t *ret_size_bytes)
{
    (void)owner;
    (void)host_id;
    *ret_used_bytes = *ret_size_bytes = 0;
    return false;
}

static bool plan(struct world *world)
{
    char random[STANDBY_START_RANDOM + 1];
    const struct daily_schedule_clock clock = {world->now_unix_ms, 0, 0};
    const struct standby_facts facts = {world->state, &clock, 0, random, no_room, NULL};
    struct standby_memory memory = {0};
    CLEANUP(standby_plan_done) struct standby_chore chore;
    standby_world_random(random);
    if (!standby_plan_next(&facts, &memory, &chore)) {
        return false;
    }
    if (world_apply(world, chore.command) != 0) {
        fail_msg("step %d: %s", chore.turn.step, world->result.text);
    }
    return true;
}

/* Takes `news`. Whether any of it was new. */
static bool hear(struct world *world, Drover__SiteNews *news)
{
    CLEANUP(arena_done) struct arena arena = {0};
    Drover__SiteHeard heard;
    standby_status_heard(standby_world_record(world), standby_world_site(world), news, &arena, &heard);
    COMMAND(site_heard, SITE_HEARD, &heard);
    if (heard.n_news > 0 || standby_world_site(world)->heard_unix_ms != world->now_unix_ms) {
        assert_done(world_apply(world, &command));
    }
    record_free(news);
    return heard.n_news > 0;
}

static bool tend_vms(struct world *world)
{
    const Drover__ClusterState *record = standby_world_record(world);
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        bool runs = vm->wanted == WANTED(RUNNING);
        if (vm->owner_host_id == 0 ? runs && world_assign(world, vm->vm_id, 1) == 0
            : runs ? vm->started_epoch != vm->epoch && world_started(world, vm->vm_id, vm->epoch, 1) == 0
                   : world_stopped(world, vm->vm_id, vm->epoch, 1, true) == 0) {
            return true;
        }
    }
    return false;
}

static bool tend_standby(const struct pair *pair, struct world *world, const Drover__Standby *standby)
{
    Drover__StandbyWord word = DROVER__STANDBY_WORD__INIT;
    if (standby->n_gone == 0 && (standby->incoming == NULL || (standby->full && pair->full))) {
        return false;
    }
    word.did = standby->n_gone > 0 ? STANDBY_DID(REMOVE) : STANDBY_DID(RECEIVE);
    word.site_id = standby->site_id;
    word.key = standby->key;
    word.uid = standby->n_gone > 0 ? standby->gone[0]->uid : standby->incoming->uid;
    word.changed_bytes = pair->changed_bytes;
    word.sent_bytes = pair->sent_bytes;
    word.whole = standby->n_versions == 0;
    word.full = pair->full;
    word.problem = TEXT(pair->full ? "it is full" : "");
    COMMAND(standby_word, STANDBY_WORD, &word);
    assert_done(world_apply(world, &command));
    return true;
}

static bool tend_versions(const struct pair *pair, struct world *world)
{
    const Drover__ClusterState *record = standby_world_record(world);
    for (size_t i = 0; i < record->n_standbys; i++) {
        if (tend_standby(pair, world, record->standbys[i])) {
            return true;
        }
    }
    return false;
}

static bool fall_back(struct world *world, const struct snapshot_task *task)
{
    Drover__SnapshotTaken taken = DROVER__SNAPSHOT_TAKEN__INIT;
    taken.snapshot_id = task->snapshot_id;
    taken.host_id = 1;
    taken.incarnation = world_host(world, 1)->incarnation;
    taken.epoch_high = task->epoch_high;
    taken.host_ids = &taken.host_id;
    taken.n_host_ids = 1;
    taken.tracking_problem = TEXT("too fast");
    COMMAND(snapshot_taken, SNAPSHOT_TAKEN, &taken);
    return world_apply(world, &command) == 0;
}

static bool work(const struct pair *pair, struct world *world)
{
    struct snapshot_task task;
    if (shared_world_tend(world)) {
        return true;
    }
    snapshot_plan_next(world->state, 1, world_host(world, 1)->incarnation, 0, &task);
    if (pair->outruns && task.order.tracking.base_uid[0] != '\0') {
        return fall_back(world, &task);
    }
    if (pair->tracks && task.order.tracking.base_uid[0] != '\0') {
        task.order.step = DISK_SNAPSHOT_TRACK;
    }
    return standby_world_tend_snapshot(world, 1, &task, 2) || standby_world_tend_disk(world, 1, 2) || tend_vms(world) ||
           tend_versions(pair, world) || plan(world);
}

/* After that time, until both have nothing more to do. */
static void settle(struct pair *pair, uint64_t after_ms)
{
    pair->office.now_unix_ms += after_ms;
    pair->cellar.now_unix_ms += after_ms;
    for (unsigned round = 0; work(pair, &pair->office) || work(pair, &pair->cellar) ||
                             (!pair->cut && (hear(&pair->cellar, standby_world_news(&pair->office)) ||
                                             hear(&pair->office, standby_world_news(&pair->cellar))));
         round++) {
        assert_true(round < 500);
    }
}

/* VM "web" runs in the office, and the cellar has a version. */
static void begin(struct pair *pair, unsigned disk_count, const Drover__VmSpec *like)
{
    if (standby_world_vm(&pair->office, "web", disk_count, like) != 0) {
        fail_msg("%s", pair->office.result.text);
    }
    settle(pair, 0);
}

static int start(struct world *world, Drover__StandbyWhy why, const char *name)
{
    char random[STANDBY_START_RANDOM + 1];
    const Drover__ClusterState *record = standby_world_record(world);
    const struct standby_start_order order = {web(world), standby_latest(record, web(world)), why, name, true, random};
    CLEANUP(standby_start_done) struct standby_start made = {.spec = NULL};
    struct error err = {0};
    standby_world_random(random);
    assert_non_null(order.version);
    int rv = standby_start_make(record, &order, &made, &err);
    (void)snprintf(world->result.text, sizeof(world->result.text), "%s", err.text);
    return rv != 0 ? rv : world_apply(world, &made.command);
}

static void move(struct pair *pair, struct world *from)
{
    settle(pair, MINUTE_MS);
    assert_done(standby_world_turn(from, web(from), STANDBY_STEP(MOVE)));
    settle(pair, 0);
    settle(pair, MINUTE_MS);
}

static void add_image(struct world *world, const char *name, const char *sha256)
{
    Drover__ImageAdd add = DROVER__IMAGE_ADD__INIT;
    add.name = TEXT(name);
    add.sha256 = TEXT(sha256);
    add.size_bytes = MIB;
    add.format = TEXT("iso");
    add.host_id = 1;
    add.incarnation = world_host(world, 1)->incarnation;
    COMMAND(image_add, IMAGE_ADD, &add);
    assert_done(world_apply(world, &command));
}

/* Takes `spec`. */
static void describe(struct world *world, Drover__VmSpec *spec)
{
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    update.vm_id = web_vm(world)->vm_id;
    update.spec = spec;
    COMMAND(vm_update, VM_UPDATE, &update);
    assert_done(world_apply(world, &command));
    record_free(spec);
}

/* ---- versions -------------------------------------------------------------------------- */

/* Versions alone, thinned after each that comes. */
struct shelf {
    Drover__Standby standby;
    Drover__StandbyVersion *list[STANDBY_VERSIONS_MAX];
    uint64_t now_ms;
};

static void shelf_fill(struct shelf *shelf, uint64_t every_ms, uint64_t span_ms)
{
    Drover__Standby *standby = &shelf->standby;
    standby->versions = shelf->list;
    for (uint64_t end_ms = shelf->now_ms + span_ms; shelf->now_ms < end_ms;) {
        Drover__StandbyVersion version = DROVER__STANDBY_VERSION__INIT;
        version.unix_ms = shelf->now_ms += every_ms;
        assert_true(standby->n_versions < STANDBY_VERSIONS_MAX);
        shelf->list[standby->n_versions++] = record_copy(&version);
        for (const Drover__StandbyVersion *spare; (spare = standby_retention_spare(standby)) != NULL;) {
            size_t at = 0;
            while (shelf->list[at] != spare) {
                at++;
            }
            record_free(shelf->list[at]);
            memmove(shelf->list + at, shelf->list + at + 1,
                    (--standby->n_versions - at) * sizeof(Drover__StandbyVersion *));
        }
    }
}

/* Of these ages. */
static unsigned shelf_count(const struct shelf *shelf, uint64_t least_ms, uint64_t below_ms)
{
    unsigned count = 0;
    for (size_t i = 0; i < shelf->standby.n_versions; i++) {
        count +=
            shelf->now_ms - shelf->list[i]->unix_ms >= least_ms && shelf->now_ms - shelf->list[i]->unix_ms < below_ms;
    }
    return count;
}

static void shelf_done(struct shelf *shelf)
{
    while (shelf->standby.n_versions > 0) {
        record_free(shelf->list[--shelf->standby.n_versions]);
    }
}

static void test_versions_stay_of_an_hour_of_a_day_and_of_two_weeks(void **state)
{
    CLEANUP(shelf_done) struct shelf shelf = {.standby = DROVER__STANDBY__INIT, .now_ms = 20000 * DAY_MS + 7 * HOUR_MS};
    (void)state;
    shelf_fill(&shelf, 15 * MINUTE_MS, 20 * DAY_MS);
    shelf_fill(&shelf, MINUTE_MS, 2 * HOUR_MS + 3 * MINUTE_MS);
    assert_int_equal(shelf_count(&shelf, 0, HOUR_MS), 12 + 2);
    for (unsigned hour = 1; hour < 24; hour++) {
        assert_int_equal(shelf_count(&shelf, hour * HOUR_MS, (hour + 1) * HOUR_MS), 1);
    }
    for (unsigned day = 1; day < 14; day++) {
        assert_int_equal(shelf_count(&shelf, day * DAY_MS, (day + 1) * DAY_MS), 1);
    }
    assert_int_equal(shelf_count(&shelf, 14 * DAY_MS, UINT64_MAX), 0);
}

static void test_neither_a_flood_nor_a_clock_that_jumps_takes_old_versions(void **state)
{
    CLEANUP(shelf_done) struct shelf shelf = {.standby = DROVER__STANDBY__INIT, .now_ms = 20000 * DAY_MS + 7 * HOUR_MS};
    (void)state;
    shelf_fill(&shelf, HOUR_MS, 20 * DAY_MS);
    unsigned old = shelf_count(&shelf, HOUR_MS, UINT64_MAX);
    shelf_fill(&shelf, 1000, 30 * MINUTE_MS);
    assert_int_equal(shelf_count(&shelf, HOUR_MS, UINT64_MAX), old);
    shelf_fill(&shelf, 365 * DAY_MS, 1);
    assert_true(shelf_count(&shelf, 365 * DAY_MS + HOUR_MS, UINT64_MAX) >= old - 2); /* an hour's, and a day's */
}

static void test_a_version_that_is_held_stays_beyond_its_time(void **state)
{
    CLEANUP(shelf_done) struct shelf shelf = {.standby = DROVER__STANDBY__INIT, .now_ms = 20000 * DAY_MS};
    (void)state;
    shelf_fill(&shelf, 15 * MINUTE_MS, HOUR_MS);
    shelf.list[1]->held = true;
    shelf_fill(&shelf, HOUR_MS, 30 * DAY_MS);
    assert_int_equal(shelf_count(&shelf, 15 * DAY_MS, UINT64_MAX), 1);
    shelf.list[0]->held = false;
    assert_ptr_equal(standby_retention_spare(&shelf.standby), shelf.list[0]);
}

/* Whether a version of that size is taken for an encryption. */
static bool is_suspect(struct pair *pair, uint64_t changed_mib, uint64_t sent_mib)
{
    unsigned before = world_event_count(&pair->cellar, "standby.suspect");
    pair->changed_bytes = changed_mib * MIB;
    pair->sent_bytes = sent_mib * MIB;
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_int_equal(standby_latest(standby_world_record(&pair->cellar), web(&pair->cellar))->changed_bytes,
                     pair->changed_bytes);
    return world_event_count(&pair->cellar, "standby.suspect") > before;
}

static void test_much_that_does_not_compress_holds_the_versions_before_it(void **state)
{
    struct pair *pair = *state;
    begin(pair, 1, NULL);
    assert_false(is_suspect(pair, 1, 1));
    assert_false(is_suspect(pair, 31, 31));   /* a download */
    assert_false(is_suspect(pair, 100, 100)); /* not ten times as much as usual */
    assert_false(is_suspect(pair, 600, 300)); /* an update */
    assert_true(is_suspect(pair, 4000, 3900));
    const Drover__Standby *standby = web(&pair->cellar);
    for (size_t i = 0; i < standby->n_versions; i++) {
        assert_int_equal(standby->versions[i]->held, i + 1 < standby->n_versions);
    }
    assert_non_null(strstr(world_event_text(&pair->cellar, "standby.suspect"), "drover standby release web"));
    assert_false(is_suspect(pair, 4000, 3900)); /* it goes on, and is told once */
    assert_done(standby_world_turn(&pair->cellar, web(&pair->cellar), STANDBY_STEP(RELEASE)));
    assert_false(web(&pair->cellar)->versions[0]->held);
}

/* ---- changed-block tracking ------------------------------------------------------------ */

static void test_both_sites_keep_the_anchor_which_is_renewed_every_four_hours(void **state)
{
    struct pair *pair = *state;
    unsigned anchors = 0;
    pair->tracks = true;
    begin(pair, 2, NULL);
    for (unsigned i = 0; i < 4 + 96; i++) {
        settle(pair, STANDBY_MINUTES * MINUTE_MS);
        const Drover__ClusterState *record = standby_world_record(&pair->office);
        const Drover__StandbyVersion *latest = standby_latest(record, web(&pair->office));
        const Drover__StandbyVersion *anchor = standby_version_anchor(record, web(&pair->office), latest);
        assert_non_null(anchor);
        assert_non_null(standby_version_by_id(web(&pair->cellar), anchor->id));
        assert_int_equal(web(&pair->office)->n_versions, anchor == latest ? 1 : 2);
        anchors += i >= 4 && anchor == latest; /* the first one may last only until the full hour */
    }
    assert_int_equal(anchors, 24 / STANDBY_ANCHOR_HOURS);
}

static void test_tracking_that_keeps_failing_is_recorded_and_tried_less_often(void **state)
{
    struct pair *pair = *state;
    pair->tracks = pair->outruns = true;
    begin(pair, 1, NULL);
    for (unsigned i = 0; i < 24; i++) {
        settle(pair, STANDBY_MINUTES * MINUTE_MS);
    }
    assert_int_equal(web(&pair->office)->tracking_failures, 3 + 2);
    assert_string_equal(web(&pair->office)->tracking_problem, "too fast");
    pair->outruns = false;
    for (unsigned i = 0; i < 10; i++) {
        settle(pair, STANDBY_MINUTES * MINUTE_MS);
    }
    assert_int_equal(web(&pair->office)->tracking_failures, 0);
}

static void test_a_transfer_from_the_anchor_neither_raises_nor_hides_a_ransomware_alert(void **state)
{
    struct pair *pair = *state;
    Drover__SnapshotDelete lose = DROVER__SNAPSHOT_DELETE__INIT;
    pair->tracks = true;
    settle(pair, HOUR_MS - pair->office.now_unix_ms % HOUR_MS);
    begin(pair, 1, NULL);
    for (unsigned i = 0; i < 13; i++) {
        assert_false(is_suspect(pair, 20, 20));
    }
    lose.snapshot_id = web(&pair->office)->versions[1]->snapshot_id;
    COMMAND(snapshot_delete, SNAPSHOT_DELETE, &lose);
    pair->cut = true;
    assert_done(world_apply(&pair->office, &command));
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    pair->cut = false;
    pair->changed_bytes = pair->sent_bytes = MIB * 14 * 20;
    settle(pair, MINUTE_MS);
    assert_int_equal(world_event_count(&pair->cellar, "standby.suspect"), 0);
    assert_true(is_suspect(pair, 220, 220));
}

/* ---- refusals -------------------------------------------------------------------------- */

static void test_each_refusal_names_the_command_that_helps(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 1, NULL);
    assert_says(cellar, start(cellar, STANDBY_WHY(DECIDED), ""), DROVER_EINUSE,
                "'drover standby switchover web' there");
    assert_says(cellar, start(cellar, STANDBY_WHY(MOVED), ""), DROVER_ECONFLICT, "has not handed over");
    assert_says(cellar, standby_world_turn(cellar, web(cellar), STANDBY_STEP(MOVE)), DROVER_EWRONGSTATE,
                "'drover standby switchover web' there");
    assert_says(cellar, standby_world_turn(cellar, web(cellar), STANDBY_STEP(FORGET)), DROVER_EINUSE, "--no-standby");
    assert_says(office, standby_world_turn(office, web(office), STANDBY_STEP(FOLLOW)), DROVER_EINUSE,
                "drover vm shutdown web");
    assert_says(office, start(office, STANDBY_WHY(ANYWAY), ""), DROVER_EWRONGSTATE, "drover vm shutdown web");
    move(pair, office);
    assert_says(office, world_wanted(office, web_vm(office)->vm_id, WANTED(RUNNING)), DROVER_EWRONGSTATE,
                "is active at site 'cellar'");
    assert_says(office, standby_world_turn(office, web(office), STANDBY_STEP(STAY)), DROVER_EWRONGSTATE,
                "there to fail back");
    pair->cut = true;
    settle(pair, 3 * MINUTE_MS);
    assert_says(cellar, standby_world_turn(cellar, web(cellar), STANDBY_STEP(MOVE)), DROVER_EWRONGSTATE,
                "the site is not responding");
}

static void test_a_vm_does_not_move_to_a_namesake_or_to_full_storage(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office;
    begin(pair, 1, NULL);
    pair->full = true;
    move(pair, office);
    assert_non_null(strstr(world_event_text(office, "standby.stays"), "the storage there is full"));
    assert_int_equal(web_vm(office)->owner_host_id, 1);
    assert_done(world_vm_create(&pair->cellar, "web", NULL, false));
    settle(pair, 0);
    assert_says(office, standby_world_turn(office, web(office), STANDBY_STEP(MOVE)), DROVER_EWRONGSTATE,
                "rename one of them");
}

static void test_a_vm_that_was_just_given_is_not_started_where_it_was(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office;
    begin(pair, 1, NULL);
    assert_done(standby_world_turn(office, web(office), STANDBY_STEP(MOVE)));
    while (web(office)->ours) {
        office->now_unix_ms = pair->cellar.now_unix_ms += 1000;
        (void)(work(pair, office) || work(pair, &pair->cellar) || hear(&pair->cellar, standby_world_news(office)) ||
               hear(office, standby_world_news(&pair->cellar)));
    }
    assert_says(office, start(office, STANDBY_WHY(DECIDED), ""), DROVER_EINUSE, "--anyway");
    assert_int_equal(standby_world_turn(office, web(office), STANDBY_STEP(STAY)), DROVER_EWRONGSTATE);
}

static void test_a_site_that_takes_no_moves_starts_nothing_whatever_the_other_says(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 1, NULL);
    assert_done(standby_world_moves(cellar, false));
    settle(pair, 0);
    assert_says(office, standby_world_turn(office, web(office), STANDBY_STEP(MOVE)), DROVER_EWRONGSTATE, "--moves");
    assert_done(standby_world_moves(cellar, true));
    settle(pair, 0);
    assert_done(standby_world_turn(office, web(office), STANDBY_STEP(MOVE)));
    while (web(office)->ours) {
        office->now_unix_ms = cellar->now_unix_ms += 1000;
        (void)(work(pair, office) || work(pair, cellar) || hear(cellar, standby_world_news(office)) ||
               hear(office, standby_world_news(cellar)));
    }
    assert_done(standby_world_moves(cellar, false));
    settle(pair, MINUTE_MS);
    assert_null(cluster_state_vm_by_name(cellar->state, "web"));
    assert_says(cellar, start(cellar, STANDBY_WHY(MOVED), ""), DROVER_EWRONGSTATE, "--moves");
    assert_done(start(office, STANDBY_WHY(DECIDED), ""));
}

static void test_both_sites_know_at_once_that_the_storage_is_locked(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 1, NULL);
    world_host(cellar, 1)->storage->locked = true;
    settle(pair, 0);
    assert_non_null(strstr(standby_heard(web(office))->problem, "drover storage unlock"));
    assert_says(office, standby_world_turn(office, web(office), STANDBY_STEP(MOVE)), DROVER_EWRONGSTATE, "unlock");
    assert_says(cellar, standby_world_turn(cellar, web(cellar), STANDBY_STEP(TEST)), DROVER_EWRONGSTATE,
                "offline or locked");
    assert_says(cellar, start(cellar, STANDBY_WHY(ANYWAY), ""), DROVER_EWRONGSTATE, "drover storage unlock");
    world_host(cellar, 1)->storage->locked = false;
    settle(pair, 0);
    assert_string_equal(standby_heard(web(office))->problem, "");
    assert_done(standby_world_turn(cellar, web(cellar), STANDBY_STEP(TEST)));
}

static void test_a_vm_that_neither_site_has_stays_with_its_disks_as_they_are(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 1, NULL);
    char *path = strdup(web_vm(office)->spec->disks[0]->path);
    assert_done(world_wanted(office, web_vm(office)->vm_id, WANTED(STOPPED)));
    assert_done(start(cellar, STANDBY_WHY(ANYWAY), ""));
    assert_done(world_wanted(cellar, web_vm(cellar)->vm_id, WANTED(STOPPED)));
    settle(pair, 0);
    assert_done(standby_world_delete(cellar, web_vm(cellar)->vm_id));
    settle(pair, 0);
    assert_false(web(office)->ours || web(cellar)->ours);
    assert_done(standby_world_turn(office, web(office), STANDBY_STEP(STAY)));
    assert_done(world_wanted(office, web_vm(office)->vm_id, WANTED(RUNNING)));
    assert_string_equal(web_vm(office)->spec->disks[0]->path, path);
    free(path);
}

static void test_a_vm_that_is_back_from_the_bin_is_known_again_whatever_its_number(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 1, NULL);
    move(pair, office);
    assert_done(standby_world_delete(office, web_vm(office)->vm_id));
    move(pair, cellar);
    uint64_t vm_id = web_vm(office)->vm_id;
    assert_done(world_wanted(office, vm_id, WANTED(STOPPED)));
    settle(pair, 0);
    assert_done(standby_world_delete(office, vm_id));
    settle(pair, 0);
    assert_done(start(cellar, STANDBY_WHY(ANYWAY), ""));
    assert_done(standby_world_undelete(office, vm_id));
    settle(pair, 0);
    assert_says(office, world_wanted(office, vm_id, WANTED(RUNNING)), DROVER_EWRONGSTATE, "is active at site 'cellar'");
}

/* A leader that has booted takes all hosts for off. */
static void test_strict_admission_does_not_block_a_failover(void **state)
{
    struct pair *pair = *state;
    begin(pair, 1, NULL);
    ((Drover__ClusterState *)(uintptr_t)standby_world_record(&pair->cellar))->strict = true; /* with one host */
    assert_done(start(&pair->cellar, STANDBY_WHY(ANYWAY), ""));
    assert_int_equal(web_vm(&pair->cellar)->wanted, WANTED(RUNNING));
}

static void test_a_vm_whose_host_was_never_off_is_told_to_run_twice(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 1, NULL);
    assert_done(world_token(office, "host2", office->now_unix_ms + 1000));
    assert_done(world_host_add(office, "host2", "host2", "10.0.0.2:7000"));
    assert_done(world_host_up(office, 2, "boot2", "run2"));
    assert_done(start(cellar, STANDBY_WHY(ANYWAY), ""));
    assert_done(standby_world_boot(office, 2, "again", true));
    settle(pair, 0);
    assert_true(!web(office)->ours && web_vm(office)->owner_host_id == 1);
    settle(pair, STANDBY_WAIT_MS);
    assert_true(web(office)->twice && web(cellar)->twice);
    assert_non_null(strstr(world_event_text(office, "standby.twice"), "still runs here"));
    assert_done(standby_world_turn(office, web(office), STANDBY_STEP(STAY)));
    assert_done(world_wanted(cellar, web_vm(cellar)->vm_id, WANTED(STOPPED)));
    settle(pair, 0);
    assert_done(standby_world_turn(cellar, web(cellar), STANDBY_STEP(FOLLOW)));
    settle(pair, 0);
    assert_true(web(office)->ours && !web(office)->twice && web_vm(office)->owner_host_id == 1);
}

/* ---- a hostile first site -------------------------------------------------------------- */

/* Of a VM with a disk and a drive, as the office would offer it; the caller frees it. */
static Drover__StandbyVersion *offer_of(struct pair *pair)
{
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    Drover__DiskSpec drive = DROVER__DISK_SPEC__INIT, *drives[] = {&drive};
    drive.cdrom = true;
    drive.path = TEXT("/srv/setup.iso");
    like.disks = drives;
    like.n_disks = 1;
    if (standby_world_find(&pair->office, "web") == NULL) {
        begin(pair, 1, &like);
    }
    return record_copy(web(&pair->office)->versions[0]);
}

static void test_nothing_of_a_hosts_own_comes_with_a_description(void **state)
{
    Drover__StandbyVersion *offer = offer_of(*state);
    Drover__VmSpec *spec = offer->machine->spec;
    struct error err = {0};
    char **const named[] = {&spec->usb,
                            &spec->tags,
                            &spec->hosts,
                            &spec->not_hosts,
                            &spec->cpu_affinity,
                            &spec->vars,
                            &spec->disks[0]->disk,
                            &spec->disks[0]->key_file,
                            &spec->disks[0]->image,
                            &spec->disks[1]->path,
                            &offer->uid};
    for (size_t i = 0; i < sizeof(named) / sizeof(named[0]); i++) {
        assert_done(record_set_string(named[i], "/dev/sda"));
    }
    assert_done(record_set_string(&spec->disks[0]->path, "/dev/sda"));
    assert_done(record_set_string(&spec->disks[0]->format, "qcow2")); /* which could name a backing file */
    spec->vars_disk_id = spec->vsock_cid = 7;
    spec->nics[0]->cluster_ports = offer->held = true;
    assert_done(standby_spec_clean(offer, 2, &err));
    for (size_t i = 0; i < sizeof(named) / sizeof(named[0]); i++) {
        assert_string_equal(*named[i], "");
    }
    assert_string_equal(spec->disks[0]->path, "/dev/standby-1");
    assert_string_equal(spec->disks[0]->format, "raw");
    assert_true(spec->vars_disk_id + spec->vsock_cid + spec->disks[0]->disk_id + offer->snapshot_id == 0);
    assert_false(spec->nics[0]->cluster_ports || offer->held);
    record_free(offer);
}

static void assert_unclean(Drover__StandbyVersion *offer)
{
    struct error err = {0};
    assert_int_equal(standby_spec_clean(offer, 2, &err), DROVER_EBADINPUT);
    assert_true(err.text[0] != '\0');
    record_free(offer);
}

static void test_a_description_that_boots_from_a_hosts_file_or_lacks_a_disk_is_refused(void **state)
{
    static const char *const paths[] = {"/etc/shadow", "/dev/sda", "/usr/../etc/shadow", "../etc/shadow",
                                        "/var/lib/drover/key"};
    for (size_t i = 0; i < 3 * sizeof(paths) / sizeof(paths[0]); i++) {
        Drover__StandbyVersion *offer = offer_of(*state);
        Drover__VmSpec *spec = offer->machine->spec;
        char **const fields[] = {&spec->kernel, &spec->initrd, &spec->firmware};
        assert_done(record_set_string(&spec->kernel, i % 3 == 2 ? "" : "/boot/vmlinuz"));
        assert_done(record_set_string(fields[i % 3], paths[i / 3]));
        assert_unclean(offer);
    }
    for (uint32_t vm_disk = 0; vm_disk < 40; vm_disk += vm_disk == 0 ? 2 : 1) {
        Drover__StandbyVersion *offer = offer_of(*state);
        offer->disks[0]->vm_disk = vm_disk;
        assert_unclean(offer);
    }
    Drover__StandbyVersion *offer = offer_of(*state);
    offer->machine->spec->disks[1]->cdrom = false;
    assert_unclean(offer);
}

static void test_news_bring_no_later_level_and_nothing_unjudged_into_the_log(void **state)
{
    struct pair *pair = *state;
    static uint8_t padding[] = {3, 'x', 'x', 'x'};
    ProtobufCMessageUnknownField unknown = {2999, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, sizeof(padding), padding};
    char *bases[] = {TEXT("no id"), TEXT("0123456789abcdef")};
    begin(pair, 1, NULL);
    Drover__SiteNews *news = standby_world_news(&pair->office);
    news->vms[0]->move = (Drover__StandbyMove)9000;
    assert_false(hear(&pair->cellar, news));

    Drover__StandbyNews padded = *web(&pair->cellar)->heard, *list[] = {&padded};
    Drover__SiteNews all = DROVER__SITE_NEWS__INIT;
    padded.base.unknown_fields = &unknown;
    padded.base.n_unknown_fields = 1;
    padded.bases = bases;
    padded.n_bases = 2;
    all.vms = list;
    all.n_vms = 1;
    assert_true(hear(&pair->cellar, record_copy(&all)));
    assert_int_equal(web(&pair->cellar)->heard->base.n_unknown_fields, 0);
    assert_int_equal(web(&pair->cellar)->heard->n_bases, 1);
}

static void test_a_site_that_changes_its_mind_does_not_push_out_the_events(void **state)
{
    struct pair *pair = *state;
    begin(pair, 1, NULL);
    for (unsigned i = 0; i < 60; i++) {
        Drover__SiteNews *news = standby_world_news(&pair->office);
        news->vms[0]->turn = i % 2;
        assert_true(hear(&pair->cellar, news));
    }
    assert_in_range(world_event_count(&pair->cellar, "standby.gone"), 1, 10);
}

/* Its next start would raise its machine version. */
static void give_scsi_while_stopped(struct pair *pair)
{
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    like.firmware = TEXT("bios");
    begin(pair, 1, &like);
    assert_done(world_wanted(&pair->office, web_vm(&pair->office)->vm_id, WANTED(STOPPED)));
    settle(pair, 0);
    pair->office.state->record->vms[0]->machine = 4;
    Drover__VmSpec *spec = record_copy(web_vm(&pair->office)->spec);
    assert_done(record_set_string(&spec->disks[0]->bus, "scsi"));
    assert_done(record_set_string(&spec->smbios, "serial=1"));
    describe(&pair->office, spec);
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
}

static void test_scsi_and_smbios_fail_over_before_their_first_start(void **state)
{
    struct pair *pair = *state;
    give_scsi_while_stopped(pair);
    assert_done(start(&pair->cellar, STANDBY_WHY(ANYWAY), ""));
    const Drover__VmSpec *spec = web_vm(&pair->cellar)->spec;
    assert_string_equal(spec->disks[0]->bus, "scsi");
    assert_string_equal(spec->smbios, "serial=1");
    assert_int_equal(spec->machine, 5);
}

static void test_a_site_of_level_3_refuses_scsi(void **state)
{
    struct pair *pair = *state;
    pair->cellar.state->record->level = 3;
    give_scsi_while_stopped(pair);
    assert_non_null(strstr(web(&pair->cellar)->problem, "newer"));
}

static void test_a_description_that_was_refused_comes_once_it_is_mended(void **state)
{
    struct pair *pair = *state;
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    like.kernel = TEXT("/srv/vmlinuz");
    begin(pair, 1, &like);
    assert_non_null(strstr(web(&pair->office)->heard->problem, "drover image add"));
    assert_done(world_wanted(&pair->office, web_vm(&pair->office)->vm_id, WANTED(STOPPED)));
    settle(pair, 0);
    Drover__VmSpec *spec = record_copy(web_vm(&pair->office)->spec);
    assert_done(record_set_string(&spec->kernel, "/boot/vmlinuz"));
    describe(&pair->office, spec);
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_int_equal(web(&pair->cellar)->n_versions, 1);
    assert_string_equal(web(&pair->cellar)->problem, "");
}

/* ---- starts ---------------------------------------------------------------------------- */

static void test_a_vm_starts_with_its_variables_its_tpm_and_its_addresses(void **state)
{
    struct pair *pair = *state;
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    char from[32];
    like.firmware = TEXT("uefi");
    like.tpm = true;
    begin(pair, 2, &like);
    assert_done(start(&pair->cellar, STANDBY_WHY(ANYWAY), ""));
    const Drover__VmSpec *there = web_vm(&pair->office)->spec, *here = web_vm(&pair->cellar)->spec;
    const Drover__DiskRecord *vars = disk_world_disk(&pair->cellar, here->vars_disk_id);
    assert_non_null(vars);
    (void)snprintf(from, sizeof(from), "%s-3", web(&pair->cellar)->versions[0]->uid);
    assert_string_equal(vars->made_from, from);
    assert_non_null(strstr(here->vars, vars->uid));
    assert_true(there->tpm_id[0] != '\0');
    assert_string_equal(here->tpm_id, there->tpm_id);
    assert_string_equal(here->uuid, there->uuid);
    assert_string_equal(here->nics[0]->mac, there->nics[0]->mac);
    assert_string_equal(here->disks[1]->place, there->disks[1]->place);
    assert_string_not_equal(web_vm(&pair->cellar)->generation, web_vm(&pair->office)->generation);
}

static void test_images_are_found_by_their_content_and_networks_by_the_sites_pairs(void **state)
{
    struct pair *pair = *state;
    struct world *cellar = &pair->cellar;
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    Drover__DiskSpec drive = DROVER__DISK_SPEC__INIT, *drives[] = {&drive};
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT, *nics[] = {&nic};
    Drover__SiteNetwork pairs[] = {
        {PROTOBUF_C_MESSAGE_INIT(&drover__site_network__descriptor), TEXT("10"), TEXT("20")},
        {PROTOBUF_C_MESSAGE_INIT(&drover__site_network__descriptor), TEXT("20"), TEXT("30")},
        {PROTOBUF_C_MESSAGE_INIT(&drover__site_network__descriptor), TEXT("lan"), TEXT("br0")}};
    Drover__SiteNetwork *networks[] = {&pairs[0], &pairs[1], &pairs[2]};
    Drover__Site site = *standby_world_site(cellar);
    Drover__SiteSet set = DROVER__SITE_SET__INIT;
    site.networks = networks;
    site.n_networks = 3;
    site.key = TEXT("");
    set.site = &site;
    COMMAND(site_set, SITE_SET, &set);
    assert_done(world_apply(cellar, &command));
    add_image(&pair->office, "linux", SHA_A);
    add_image(&pair->office, "setup.iso", SHA_B);
    add_image(cellar, "setup.iso", SHA_C);
    drive.cdrom = true;
    drive.path = TEXT("setup.iso");
    nic.vlan = 10;
    nic.bridge = TEXT("lan");
    like.kernel = TEXT("linux");
    like.disks = drives;
    like.nics = nics;
    like.n_disks = like.n_nics = 1;
    begin(pair, 1, &like);
    assert_says(cellar, start(cellar, STANDBY_WHY(ANYWAY), ""), DROVER_ENOTFOUND, "drover image add");
    add_image(cellar, "kernel", SHA_A);
    assert_done(start(cellar, STANDBY_WHY(ANYWAY), ""));
    const Drover__VmSpec *here = web_vm(cellar)->spec;
    assert_string_equal(here->kernel, "kernel");
    assert_string_equal(here->disks[1]->path, ""); /* not its namesake */
    assert_int_equal(here->nics[0]->vlan, 20);
    assert_string_equal(here->nics[0]->bridge, "br0");
}

static void add_network(struct world *world, uint32_t vlan)
{
    Drover__Network network = DROVER__NETWORK__INIT;
    Drover__NetworkSet set = DROVER__NETWORK_SET__INIT;
    network.name = TEXT("lan");
    network.vlan = vlan;
    set.network = &network;
    COMMAND(network_set, NETWORK_SET, &set);
    assert_done(world_apply(world, &command));
}

static void test_each_site_has_its_own_vlan_for_a_named_network(void **state)
{
    struct pair *pair = *state;
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT;
    add_network(&pair->office, 10);
    add_network(&pair->cellar, 110);
    nic.network = TEXT("lan");
    like.firmware = TEXT("bios");
    like.nics = (Drover__NicSpec *[]){&nic};
    like.n_nics = 1;
    begin(pair, 1, &like);
    move(pair, &pair->office);
    assert_int_equal(web_vm(&pair->cellar)->spec->nics[0]->vlan, 110);
    move(pair, &pair->cellar);
    assert_int_equal(web_vm(&pair->office)->spec->nics[0]->vlan, 10);
    assert_string_equal(web_vm(&pair->office)->spec->nics[0]->network, "lan");
}

static void test_a_copy_that_is_tried_has_no_network_and_changes_nothing(void **state)
{
    struct pair *pair = *state;
    begin(pair, 1, NULL);
    assert_done(start(&pair->cellar, STANDBY_WHY(TRY), "web-try"));
    settle(pair, 0);
    const Drover__VmRecord *vm = cluster_state_vm_by_name(pair->cellar.state, "web-try");
    assert_true(vm->owner_host_id == 1 && vm->spec->n_nics == 0);
    assert_true(web(&pair->office)->ours && !web(&pair->cellar)->ours && web(&pair->cellar)->vm_id == 0);
}

static void test_the_way_back_keeps_disk_names_and_what_stayed_behind(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    like.firmware = TEXT("uefi");
    like.tags = TEXT("shop");
    like.hosts = TEXT("host1");
    like.protected_ = true;
    begin(pair, 2, &like);
    Drover__VmRecord *before = record_copy(web_vm(office));
    move(pair, office);
    assert_string_equal(web_vm(cellar)->spec->tags, "");
    assert_done(world_wanted(cellar, web_vm(cellar)->vm_id, WANTED(STOPPED)));
    settle(pair, 0);
    Drover__VmSpec *spec = record_copy(web_vm(cellar)->spec);
    spec->cpus = 2;
    spec->nics[0]->vlan = 110;
    describe(cellar, spec);
    assert_done(standby_world_add_disk(cellar, web_vm(cellar)));
    assert_done(disk_world_grow(cellar, web_vm(cellar)->spec->disks[0]->disk_id, 3 * GIB));
    assert_done(world_wanted(cellar, web_vm(cellar)->vm_id, WANTED(RUNNING)));
    move(pair, cellar);
    const Drover__VmRecord *vm = web_vm(office);
    assert_true(vm->vm_id == before->vm_id && vm->owner_host_id == 1 && web_vm(cellar)->owner_host_id == 0);
    assert_true(vm->spec->cpus == 2 && vm->spec->n_disks == 3 && vm->spec->nics[0]->vlan == 0 && vm->spec->protected_);
    assert_string_equal(vm->spec->tags, "shop");
    assert_string_equal(vm->spec->hosts, "host1");
    for (size_t i = 0; i < 2; i++) {
        assert_string_equal(vm->spec->disks[i]->disk, before->spec->disks[i]->disk);
        assert_string_not_equal(vm->spec->disks[i]->path, before->spec->disks[i]->path);
    }
    assert_int_equal(disk_world_disk(office, vm->spec->disks[0]->disk_id)->size_bytes, 3 * GIB);
    assert_int_equal(vm->spec->vars_disk_id, before->spec->vars_disk_id);
    assert_string_not_equal(vm->spec->vars, before->spec->vars);
    record_free(before);
}

static void test_what_a_drill_has_left_at_the_second_site_decides_nothing(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 1, NULL);
    move(pair, office);
    move(pair, cellar);
    assert_done(world_wanted(office, web_vm(office)->vm_id, WANTED(STOPPED)));
    settle(pair, 0);
    Drover__VmSpec *spec = record_copy(web_vm(office)->spec);
    spec->nics[0]->vlan = 20;
    spec->protected_ = true;
    describe(office, spec);
    Drover__VmRename rename = DROVER__VM_RENAME__INIT;
    rename.vm_id = web_vm(office)->vm_id;
    rename.name = TEXT("shop");
    COMMAND(vm_rename, VM_RENAME, &rename);
    assert_done(world_apply(office, &command));
    settle(pair, HOUR_MS);
    assert_done(standby_world_turn(office, standby_world_find(office, "shop"), STANDBY_STEP(MOVE)));
    settle(pair, 0);
    settle(pair, MINUTE_MS);
    const Drover__VmRecord *vm = cluster_state_vm_by_name(cellar->state, "shop");
    assert_true(vm != NULL && vm->spec->nics[0]->vlan == 20 && vm->spec->protected_);
    assert_null(cluster_state_vm_by_name(cellar->state, "web"));
}

static void test_a_vm_of_an_older_release_keeps_its_uuid(void **state)
{
    struct pair *pair = *state;
    char uuid[ID_TEXT_SIZE];
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    like.firmware = TEXT("uefi");
    assert_done(standby_world_vm(&pair->office, "web", 1, &like));
    record_clear_string(&web_vm(&pair->office)->spec->uuid);
    assert_done(world_vm_create(&pair->cellar, "other", NULL, false)); /* so that its number differs */
    settle(pair, 0);
    assert_done(start(&pair->cellar, STANDBY_WHY(ANYWAY), ""));
    id_uuid_make_text("web", web_vm(&pair->office)->vm_id, uuid);
    assert_string_equal(web_vm(&pair->cellar)->spec->uuid, uuid);
}

static void test_a_vm_that_was_left_out_may_still_run_there(void **state)
{
    struct pair *pair = *state;
    begin(pair, 1, NULL);
    Drover__VmSpec *spec = record_copy(web_vm(&pair->office)->spec);
    spec->no_standby = true;
    describe(&pair->office, spec);
    settle(pair, 0);
    assert_says(&pair->cellar, start(&pair->cellar, STANDBY_WHY(DECIDED), ""), DROVER_EINUSE, "--anyway");
}

static void test_a_move_needs_memory_beside_others_and_a_start_that_fails_is_told(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 1, NULL);
    assert_done(world_vm_create(cellar, "other", NULL, false));
    const Drover__VmRecord *other = cluster_state_vm_by_name(cellar->state, "other");
    uint64_t other_id = other->vm_id;
    standby_world_record(cellar)->hosts[0]->memory_bytes =
        other->spec->memory_bytes + web_vm(office)->spec->memory_bytes - 1;
    assert_done(world_wanted(cellar, other_id, WANTED(RUNNING)));
    settle(pair, 0);
    assert_says(office, standby_world_turn(office, web(office), STANDBY_STEP(MOVE)), DROVER_EWRONGSTATE,
                "too little memory");
    assert_done(world_wanted(cellar, other_id, WANTED(STOPPED)));
    move(pair, office);
    assert_false(standby_heard(web(office))->starts);
    Drover__VmRecord *vm = (Drover__VmRecord *)(uintptr_t)web_vm(cellar);
    vm->started_epoch = 0;
    assert_done(record_set_string(&vm->last_error, "bridge br1 is not there"));
    assert_true(hear(office, standby_world_news(cellar)));
    assert_true(standby_heard(web(office))->starts);
    assert_string_equal(standby_heard(web(office))->problem, "bridge br1 is not there");
}

static void test_a_state_with_standbys_is_saved_and_loaded(void **state)
{
    struct pair *pair = *state;
    begin(pair, 2, NULL);
    move(pair, &pair->office);
    pair->full = true; /* so that one is on its way */
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_non_null(web(&pair->office)->incoming);
    for (unsigned i = 0; i < 2; i++) {
        CLEANUP(buffer_done) struct buffer saved = {0};
        CLEANUP(buffer_done) struct buffer again = {0};
        struct world loaded;
        struct error err = {0};
        world_init(&loaded);
        assert_done(cluster_state_save(i == 0 ? pair->office.state : pair->cellar.state, &saved));
        assert_done(cluster_state_load(loaded.state, saved.data, saved.size, &err));
        assert_done(cluster_state_save(loaded.state, &again));
        assert_int_equal(saved.size, again.size);
        assert_memory_equal(saved.data, again.data, saved.size);
        assert_true(web(&loaded)->n_versions > 0);
        world_done(&loaded);
    }
}

/* ---- containers ------------------------------------------------------------------------ */

static void begin_container(struct pair *pair)
{
    Drover__DiskCreate order = DROVER__DISK_CREATE__INIT;
    Drover__DiskSpec root = DROVER__DISK_SPEC__INIT, *disks = &root;
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    order.name = root.disk = TEXT("root");
    order.uid = TEXT("00000000000000c1");
    order.secret = TEXT("0123456789abcdef0123456789abcdef");
    order.size_bytes = 2 * GIB;
    order.container = like.container = true;
    COMMAND(disk_create, DISK_CREATE, &order);
    assert_done(world_apply(&pair->office, &command));
    like.disks = &disks;
    like.n_disks = 1;
    like.host_paths = TEXT("/srv:/srv");
    like.devices = TEXT("/dev/fuse");
    begin(pair, 0, &like);
}

static void test_a_container_changes_sites_without_host_paths_and_devices(void **state)
{
    struct pair *pair = *state;
    begin_container(pair);
    assert_says(&pair->cellar, standby_world_turn(&pair->cellar, web(&pair->cellar), STANDBY_STEP(TEST)),
                DROVER_EWRONGSTATE, "cannot test container 'web'");
    settle(pair, 2 * DAY_MS);
    assert_null(web(&pair->cellar)->test);
    move(pair, &pair->office);
    const Drover__VmRecord *vm = web_vm(&pair->cellar);
    assert_true(vm->owner_host_id != 0 && disk_world_disk(&pair->cellar, vm->spec->disks[0]->disk_id)->container);
    assert_true(vm->spec->host_paths[0] == '\0' && vm->spec->devices[0] == '\0');
    move(pair, &pair->cellar);
    vm = web_vm(&pair->office);
    assert_true(vm->owner_host_id != 0 && disk_world_disk(&pair->office, vm->spec->disks[0]->disk_id)->container);
    assert_string_equal(vm->spec->host_paths, "/srv:/srv");
    assert_string_equal(vm->spec->devices, "/dev/fuse");
}

static void test_changed_blocks_of_a_container_are_not_tracked(void **state)
{
    struct pair *pair = *state;
    struct snapshot_task task;
    begin_container(pair);
    pair->office.now_unix_ms += HOUR_MS;
    pair->cellar.now_unix_ms += HOUR_MS;
    assert_done(standby_world_turn(&pair->cellar, web(&pair->cellar), STANDBY_STEP(ASK)));
    assert_true(hear(&pair->office, standby_world_news(&pair->cellar)));
    while (plan(&pair->office)) {
    }
    snapshot_plan_next(pair->office.state, 1, world_host(&pair->office, 1)->incarnation, 0, &task);
    assert_int_equal(task.kind, SNAPSHOT_TASK_TAKE);
    assert_true(task.order.tracking.generation == 0 && task.order.tracking.base_uid[0] == '\0');
}

/* Starts the last recovery point as the other kind of guest. */
static int start_as_other_kind(struct world *world)
{
    char random[STANDBY_START_RANDOM + 1];
    const Drover__ClusterState *record = standby_world_record(world);
    const struct standby_start_order order = {
        web(world), standby_latest(record, web(world)), STANDBY_WHY(TRY), "copy", true, random};
    CLEANUP(standby_start_done) struct standby_start made = {.spec = NULL};
    standby_world_random(random);
    assert_done(standby_start_make(record, &order, &made, NULL));
    made.spec->container = !made.spec->container;
    assert_done(record_set_string(&made.spec->kernel, made.spec->container ? "" : "/boot/vmlinuz"));
    return world_apply(world, &made.command);
}

static void test_a_vms_recovery_point_does_not_become_a_container(void **state)
{
    struct pair *pair = *state;
    begin(pair, 1, NULL);
    assert_says(&pair->cellar, start_as_other_kind(&pair->cellar), DROVER_EBADINPUT, "from a VM's recovery point");
}

static void test_a_containers_recovery_point_does_not_become_a_vm(void **state)
{
    struct pair *pair = *state;
    begin_container(pair);
    assert_says(&pair->cellar, start_as_other_kind(&pair->cellar), DROVER_EBADINPUT, "cannot create a VM's disk");
}

#define PAIR_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void roll_back_web(struct world *world, uint64_t snapshot_id)
{
    Drover__DiskCreate names = DROVER__DISK_CREATE__INIT, *list[] = {&names};
    Drover__VmBack back = DROVER__VM_BACK__INIT;
    Drover__SnapshotTake keep = DROVER__SNAPSHOT_TAKE__INIT;
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    names.uid = TEXT("00000000000000dd");
    names.secret = TEXT("00000000000000dd00000000000000dd");
    back.vm_id = keep.vm_id = order.vm_id = web_vm(world)->vm_id;
    back.snapshot_id = snapshot_id;
    back.new_disks = list;
    back.n_new_disks = 1;
    keep.name = TEXT("before");
    keep.uid = TEXT("00000000000000ee");
    order.back = &back;
    order.keep = &keep;
    COMMAND(vm_restart, VM_RESTART, &order);
    assert_done(world_apply(world, &command));
    assert_done(world_stopped(world, order.vm_id, web_vm(world)->epoch, 1, true));
}

static void test_a_rollback_outlasts_the_standby_whose_snapshot_it_awaits(void **state)
{
    struct pair *pair = *state;
    struct world *world = &pair->office;
    Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
    begin(pair, 1, NULL);
    take.vm_id = web_vm(world)->vm_id;
    take.name = TEXT("monday");
    take.uid = TEXT("00000000000000cc");
    COMMAND(snapshot_take, SNAPSHOT_TAKE, &take);
    assert_done(world_apply(world, &command));
    uint64_t monday = world->result.result_id;
    pair->cut = true;
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_true(hear(world, standby_world_news(&pair->cellar)));
    assert_true(plan(world));
    roll_back_web(world, monday);
    assert_non_null(web_vm(world)->next_start->keep);

    assert_done(standby_world_turn(world, web(world), STANDBY_STEP(LEAVE)));
    assert_true(plan(world));
    assert_true(plan(world));
    settle(pair, 0);
    assert_null(world_vm(world, take.vm_id)->next_start);
    assert_string_equal(disk_world_disk(world, 1)->uid, "00000000000000dd");
}

/* The office has a new recovery point, of which the cellar has not heard. */
static void take_unsent(struct pair *pair)
{
    pair->cut = true;
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_true(hear(&pair->office, standby_world_news(&pair->cellar)));
    settle(pair, 0);
}

/* The cellar is at level 2, and the office offers a VM with a field of level 3. */
static Drover__SiteNews *newer_news(struct pair *pair)
{
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    like.ha_priority = 5;
    begin(pair, 1, &like);
    take_unsent(pair);
    pair->cellar.state->record->level = 2;
    Drover__SiteNews *news = standby_world_news(&pair->office);
    assert_non_null(news->vms[0]->offer);
    news->vms[0]->offer->machine->machine = 3;
    assert_int_equal(news->vms[0]->offer->machine->spec->ha_priority, 5);
    return news;
}

/* The leader's release passes unknown fields on, and its hosts accept the entry without them. */
static void test_newer_fields_in_an_older_leaders_entry_are_dropped(void **state)
{
    struct pair *pair = *state;
    struct world *cellar = &pair->cellar;
    Drover__SiteNews *news = newer_news(pair);
    Drover__SiteHeard heard = DROVER__SITE_HEARD__INIT;
    uint8_t entry[4096];
    heard.site_id = standby_world_site(cellar)->site_id;
    heard.news = news->vms;
    heard.n_news = 1;
    COMMAND(site_heard, SITE_HEARD, &heard);
    assert_int_equal(world_apply(cellar, &command), DROVER_EWRONGSTATE); /* this release knows its level */
    command.level = 2;
    assert_true(drover__command__get_packed_size(&command) <= sizeof(entry));
    size_t size = drover__command__pack(&command, entry);
    assert_done(cluster_state_apply(cellar->state, ++cellar->index, entry, size, &cellar->result));
    assert_done(cellar->result.error);
    assert_int_equal(web(cellar)->heard->offer->machine->spec->ha_priority, 0);
    assert_int_equal(web(cellar)->heard_digest, standby_status_digest(news->vms[0]));
    record_free(news);
}

/* During a package upgrade, the old droverd may start the new drover-standby, and passes its reports on whole. */
static void test_a_problem_code_in_an_older_leaders_entry_is_dropped(void **state)
{
    struct pair *pair = *state;
    struct world *cellar = &pair->cellar;
    Drover__StandbyWord word = DROVER__STANDBY_WORD__INIT;
    uint8_t entry[512];
    assert_true(hear(cellar, newer_news(pair)));
    while (web(cellar)->incoming == NULL) {
        assert_true(plan(cellar));
    }
    word.did = STANDBY_DID(RECEIVE);
    word.site_id = web(cellar)->site_id;
    word.key = web(cellar)->key;
    word.uid = web(cellar)->incoming->uid;
    word.problem = TEXT("any wording");
    word.problem_code = PROBLEM(INTERRUPTED);
    COMMAND(standby_word, STANDBY_WORD, &word);
    command.level = 2;
    size_t size = drover__command__pack(&command, entry);
    assert_done(cluster_state_apply(cellar->state, ++cellar->index, entry, size, &cellar->result));
    assert_done(cellar->result.error);
    assert_string_equal(web(cellar)->problem, "any wording");
    assert_int_equal(web(cellar)->problem_code, PROBLEM(UNSPECIFIED));
}

static void test_newer_fields_do_not_stop_replication(void **state)
{
    struct pair *pair = *state;
    Drover__SiteNews *news = newer_news(pair);
    assert_true(hear(&pair->cellar, record_copy(news)));
    assert_int_equal(web(&pair->cellar)->heard->offer->machine->spec->ha_priority, 0);
    assert_false(hear(&pair->cellar, record_copy(news)));

    Drover__SiteNews *container = record_copy(news);
    container->vms[0]->offer->machine->spec->container = true;
    assert_true(hear(&pair->cellar, container));
    assert_null(web(&pair->cellar)->heard->offer);
    assert_non_null(strstr(REASON_TEXT(web(&pair->cellar), problem), "update this site"));

    pair->cellar.state->record->level = LEVEL_NEWEST;
    assert_true(hear(&pair->cellar, news));
    assert_int_equal(web(&pair->cellar)->heard->offer->machine->spec->ha_priority, 5);
}

static void append_varint(struct buffer *out, uint64_t value)
{
    do {
        uint8_t byte = (uint8_t)((value & 0x7f) | (value > 0x7f ? 0x80 : 0));
        assert_done(buffer_append(out, &byte, 1));
    } while ((value >>= 7) != 0);
}

/* Encodes a message that has every field with a number below `end`. */
static void append_fields(struct buffer *out, const ProtobufCMessageDescriptor *type, uint32_t end)
{
    for (unsigned i = 0; i < type->n_fields && type->fields[i].id < end; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        CLEANUP(buffer_done) struct buffer value = {0};
        bool sized = field->type >= PROTOBUF_C_TYPE_STRING || field->label == PROTOBUF_C_LABEL_REPEATED;
        if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
            append_fields(&value, field->descriptor, end);
        } else {
            append_varint(&value, 1);
        }
        append_varint(out, field->id << 3 | (sized ? PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED : 0));
        if (sized) {
            append_varint(out, value.size);
        }
        assert_done(buffer_append(out, value.data, value.size));
    }
}

static Drover__StandbyNews *full_news(uint32_t level)
{
    CLEANUP(buffer_done) struct buffer packed = {0};
    Drover__StandbyNews *news = NULL;
    append_fields(&packed, &drover__standby_news__descriptor, level * 1000);
    assert_done(record_unpack(&drover__standby_news__descriptor, packed.data, packed.size, &news));
    return news;
}

static void test_every_field_of_a_status_is_trimmed_to_every_level(void **state)
{
    for (uint32_t level = 1; level <= LEVEL_NEWEST; level++) {
        Drover__StandbyNews *trimmed = full_news(LEVEL_NEWEST), *expected = full_news(level);
        record_level_trim(&trimmed->base, level);
        assert_int_equal(standby_status_digest(trimmed), standby_status_digest(expected));
        record_free(trimmed);
        record_free(expected);
    }
}

/* ---- lost blocks ----------------------------------------------------------------------- */

#define FINDING(name) DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_##name

static const Drover__DiskRecord *second_disk(const struct world *world, const char *vm)
{
    return disk_world_disk(world, cluster_state_vm_by_name(world->state, vm)->spec->disks[1]->disk_id);
}

static void report_block(struct world *world, uint64_t snapshot_id, Drover__BlockFindingKind kind, uint64_t offset)
{
    Drover__BlockFinding finding = DROVER__BLOCK_FINDING__INIT, *list[] = {&finding};
    Drover__DiskBlocksReport order = DROVER__DISK_BLOCKS_REPORT__INIT;
    finding.kind = kind;
    finding.offset = offset;
    finding.bytes = 4096;
    order.disk_id = second_disk(world, "web")->disk_id;
    order.host_id = 1;
    order.incarnation = world_host(world, 1)->incarnation;
    order.snapshot_id = snapshot_id;
    order.seen_index = world->index;
    order.findings = list;
    order.n_findings = 1;
    COMMAND(disk_blocks_report, DISK_BLOCKS_REPORT, &order);
    assert_done(world_apply(world, &command));
}

static const Drover__StandbyVersion *latest_point(const struct world *world)
{
    return standby_latest(standby_world_record(world), web(world));
}

static void test_lost_blocks_follow_a_vm_to_the_other_site_and_back(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office, *cellar = &pair->cellar;
    begin(pair, 2, NULL);
    report_block(office, 0, FINDING(UNREADABLE), MIB);
    assert_null(latest_point(office)->disks[1]->lost);
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_null(latest_point(cellar)->disks[0]->lost);
    assert_done(start(cellar, STANDBY_WHY(TRY), "trial"));
    assert_int_equal(lost_blocks_bytes(second_disk(cellar, "trial")->lost), 4096);
    move(pair, office);
    assert_non_null(lost_blocks_find(second_disk(cellar, "web")->lost, MIB, 1));
    report_block(cellar, 0, FINDING(CLEAR), MIB);
    report_block(cellar, 0, FINDING(UNREADABLE), GIB);
    move(pair, cellar);
    assert_int_equal(lost_blocks_bytes(second_disk(office, "web")->lost), 4096);
    assert_non_null(lost_blocks_find(second_disk(office, "web")->lost, GIB, 1));
}

static void test_a_loss_during_a_transfer_reaches_the_other_site(void **state)
{
    struct pair *pair = *state;
    begin(pair, 2, NULL);
    take_unsent(pair);
    assert_true(hear(&pair->cellar, standby_world_news(&pair->office)));
    while (web(&pair->cellar)->incoming == NULL) {
        assert_true(plan(&pair->cellar));
    }
    report_block(&pair->office, latest_point(&pair->office)->snapshot_id, FINDING(UNREADABLE), MIB);
    assert_true(hear(&pair->cellar, standby_world_news(&pair->office)));
    settle(pair, 0);
    assert_done(start(&pair->cellar, STANDBY_WHY(ANYWAY), ""));
    assert_int_equal(lost_blocks_bytes(second_disk(&pair->cellar, "web")->lost), 4096);
}

static void test_a_repair_reaches_the_next_recovery_point(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office;
    pair->tracks = true;
    begin(pair, 2, NULL);
    report_block(office, 0, FINDING(UNREADABLE), MIB);
    for (unsigned i = 0; i < 2; i++) {
        settle(pair, STANDBY_MINUTES * MINUTE_MS);
        const Drover__StandbyVersion *point = latest_point(office);
        assert_int_equal(standby_version_anchor(standby_world_record(office), web(office), point) == point, i == 1);
    }
    assert_done(world_wanted(office, web_vm(office)->vm_id, WANTED(STOPPED)));
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_non_null(latest_point(&pair->cellar)->disks[1]->lost);
    report_block(office, 0, FINDING(CLEAR), MIB);
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_null(latest_point(&pair->cellar)->disks[1]->lost);
}

static void test_offered_lost_ranges_are_sanitized_and_bounded(void **state)
{
    struct pair *pair = *state;
    static Drover__LostRange ranges[1100], *list[1100];
    Drover__LostBlocks offered = DROVER__LOST_BLOCKS__INIT;
    for (size_t i = 0; i < 1100; i++) {
        drover__lost_range__init(list[offered.n_ranges++] = &ranges[i]);
        ranges[i].offset = i * MIB;
        ranges[i].bytes = 4096;
        ranges[i].zeros = true;
        ranges[i].source_host_id = ranges[i].index = UINT64_MAX;
    }
    ranges[0].bytes = 0;
    ranges[1].bytes = 7;
    ranges[2].offset = 2 * GIB;
    ranges[3].offset = 2 * GIB - 4096;
    ranges[3].bytes = UINT64_MAX - 4095;
    offered.ranges = list;
    begin(pair, 2, NULL);
    take_unsent(pair);
    Drover__SiteNews *news = standby_world_news(&pair->office);
    news->vms[0]->offer->disks[1]->lost = record_copy(&offered);
    assert_true(hear(&pair->cellar, news));
    settle(pair, 0);
    assert_done(start(&pair->cellar, STANDBY_WHY(ANYWAY), ""));
    const Drover__LostBlocks *lost = second_disk(&pair->cellar, "web")->lost;
    assert_int_equal(lost->n_ranges, RECOVERY_POINT_LOST_RANGES_MAX);
    for (size_t i = 0; i < offered.n_ranges; i++) {
        const Drover__LostRange *found = lost_blocks_find(lost, ranges[i].offset, 1);
        assert_true(i < 3 ? found == NULL : found != NULL && !found->zeros && found->source_host_id == 0);
    }
}

/* ---- a site below the level of lost blocks ---------------------------------------------- */

static void assert_withheld(struct pair *pair)
{
    size_t count = web(&pair->cellar)->n_versions;
    for (unsigned i = 0; i < 8; i++) {
        settle(pair, STANDBY_MINUTES * MINUTE_MS);
        assert_int_equal(web(&pair->cellar)->n_versions, count);
    }
    assert_in_range(web(&pair->office)->n_versions, 1, 4);
    assert_true(standby_status_is_withheld(web(&pair->office)));
    assert_non_null(strstr(REASON_TEXT(web(&pair->cellar), problem), "update this site"));
    assert_non_null(strstr(web(&pair->office)->heard->problem, "drover disk recover-blocks"));
    assert_says(&pair->office, standby_world_turn(&pair->office, web(&pair->office), STANDBY_STEP(MOVE)),
                DROVER_EWRONGSTATE, "lost blocks");
}

static void assert_replicates(struct pair *pair, uint64_t lost_bytes)
{
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_non_null(latest_point(&pair->cellar));
    assert_string_equal(latest_point(&pair->cellar)->id, latest_point(&pair->office)->id);
    assert_int_equal(lost_blocks_bytes(latest_point(&pair->office)->disks[1]->lost), lost_bytes);
    assert_int_equal(lost_blocks_bytes(latest_point(&pair->cellar)->disks[1]->lost), lost_bytes);
    assert_string_equal(web(&pair->office)->heard->problem, "");
}

static void test_an_older_site_gets_lost_blocks_only_after_its_update(void **state)
{
    struct pair *pair = *state;
    pair->cellar.state->record->level = LOST_BLOCKS_LEVEL - 1;
    begin(pair, 2, NULL);
    assert_replicates(pair, 0);
    report_block(&pair->office, 0, FINDING(UNREADABLE), MIB);
    move(pair, &pair->office);
    assert_true(web(&pair->office)->ours && web(&pair->office)->move == STANDBY_MOVE(NONE));
    assert_int_equal(web_vm(&pair->office)->epoch_high, 1);
    assert_withheld(pair);
    pair->cellar.state->record->level = LOST_BLOCKS_LEVEL;
    assert_replicates(pair, 4096);
}

static void test_an_older_site_gets_its_first_recovery_point_after_the_repair(void **state)
{
    struct pair *pair = *state;
    pair->cellar.state->record->level = LOST_BLOCKS_LEVEL - 1;
    pair->cut = true;
    begin(pair, 2, NULL);
    report_block(&pair->office, 0, FINDING(UNREADABLE), MIB);
    pair->cut = false;
    settle(pair, 0);
    assert_null(latest_point(&pair->cellar));
    assert_withheld(pair);
    report_block(&pair->office, 0, FINDING(CLEAR), MIB);
    assert_replicates(pair, 0);
}

static void test_a_loss_ends_the_transfer_to_an_older_site(void **state)
{
    struct pair *pair = *state;
    pair->cellar.state->record->level = LOST_BLOCKS_LEVEL - 1;
    begin(pair, 2, NULL);
    take_unsent(pair);
    assert_true(hear(&pair->cellar, standby_world_news(&pair->office)));
    while (web(&pair->cellar)->incoming == NULL) {
        assert_true(plan(&pair->cellar));
    }
    report_block(&pair->office, latest_point(&pair->office)->snapshot_id, FINDING(UNREADABLE), MIB);
    assert_true(hear(&pair->cellar, standby_world_news(&pair->office)));
    assert_true(plan(&pair->cellar));
    assert_null(web(&pair->cellar)->incoming);
    pair->cut = false;
    assert_replicates(pair, 0);
}

/* ---- kept replicas --------------------------------------------------------------------- */

/* The office has a second host, whose replicas are out of date. */
static void begin_degraded(struct pair *pair)
{
    struct world *office = &pair->office;
    world_done(office);
    standby_world_init(office, 2, false, STANDBY_MINUTES);
    assert_done(standby_world_vm(office, "web", 2, NULL));
    while (standby_world_tend_disk(office, 1, 6) || standby_world_tend_disk(office, 2, 6)) {
    }
    settle(pair, 0);
    assert_int_equal(disk_copy(second_disk(office, "web"), 2)->state, BEHIND);
}

static void assert_no_failback(struct pair *pair, const char *remedy)
{
    struct world *office = &pair->office, *cellar = &pair->cellar;
    settle(pair, STANDBY_MINUTES * MINUTE_MS);
    assert_says(cellar, standby_world_turn(cellar, web(cellar), STANDBY_STEP(MOVE)), DROVER_EWRONGSTATE, remedy);
    assert_says(office, start(office, STANDBY_WHY(ANYWAY), ""), DROVER_EINUSE, remedy);
    assert_int_equal(web_vm(cellar)->wanted, WANTED(RUNNING));
}

static void assert_failback_after_release(struct pair *pair)
{
    Drover__DiskRelease release = DROVER__DISK_RELEASE__INIT;
    assert_no_failback(pair, "drover disk release-replica");
    release.disk_id = second_disk(&pair->office, "web")->disk_id;
    release.host_id = 2;
    COMMAND(disk_release, DISK_RELEASE, &release);
    assert_done(world_apply(&pair->office, &command));
    move(pair, &pair->cellar);
    assert_true(web(&pair->office)->ours);
}

static void test_a_failback_spares_a_kept_replica(void **state)
{
    struct pair *pair = *state;
    begin_degraded(pair);
    report_block(&pair->office, 0, FINDING(UNREADABLE), MIB);
    move(pair, &pair->office);
    assert_failback_after_release(pair);
}

static void test_a_failback_spares_a_disputed_replica(void **state)
{
    struct pair *pair = *state;
    begin_degraded(pair);
    move(pair, &pair->office);
    Drover__DiskRecord *disk = pair->office.state->record->disks[1];
    disk->copies[1]->disputed = true;
    disk->differs_bytes = 4096;
    assert_no_failback(pair, "drover disk repair");
    disk = pair->office.state->record->disks[1];
    disk->copies[1]->state = REMOVING;
    disk->copies[1]->kept = true;
    disk->differs_bytes = 0;
    assert_failback_after_release(pair);
}

/* ---- several VMs as one task ------------------------------------------------------------- */

#define SWITCH_ALL "POST /standby/switchover {'vms':[{'standby':'web'},{'standby':'db'},{'standby':'mail'}]}"

int pairs_apply(struct pairs *sim, const Drover__Command *command)
{
    return world_apply(&sim->world, command);
}

/* Returns the task's id; 0: the API has refused. */
static uint64_t ask(struct world *world, const char *request)
{
    static struct pairs sim;
    sim.world = *world;
    json_t *answer = pairs_ask(&sim, "%s", request);
    *world = sim.world;
    uint64_t task_id = answer != NULL ? world->result.result_id : 0;
    json_decref(answer);
    return task_id;
}

static const char *latest_uid(const struct world *world, const char *name)
{
    return standby_latest(standby_world_record(world), standby_world_find(world, name))->uid;
}

static uint64_t fail_over_all(struct world *world, const char *db_uid, bool anyway)
{
    char request[400];
    (void)snprintf(request, sizeof(request),
                   "POST /standby/failover {'anyway':%s,'vms':[{'standby':'web','version':'%s'},"
                   "{'standby':'db','version':'%s'},{'standby':'mail','version':'%s','start':false}]}",
                   anyway ? "true" : "false", latest_uid(world, "web"), db_uid, latest_uid(world, "mail"));
    return ask(world, request);
}

static void keep_proposal(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    Drover__Command **proposal = owner;
    assert_null(*proposal);
    *proposal = record_copy(command);
}

static int random_text(void *owner, char *ret_text)
{
    return id_random_text(ret_text);
}

/* A new leader takes that many steps while no time passes. Each of its proposals arrives twice. */
static const Drover__TaskRecord *lead(struct world *world, uint64_t task_id, unsigned steps)
{
    static const struct controller_ops ops = {.propose = keep_proposal, .random_text = random_text};
    struct controller *controller = NULL;
    Drover__Command *proposal = NULL;
    struct timing timing;
    assert_done(timing_from_lease(standby_world_record(world)->lease_ms, &timing, NULL));
    assert_done(controller_create(&timing, 1, &ops, &proposal, &controller));
    controller_lead(controller, 1, 1);
    for (unsigned i = 0; i < steps; i++) {
        uint32_t position = task_record_find(standby_world_record(world), task_id)->position;
        (void)controller_tasks(controller, world->state, 1);
        (void)controller_tasks(controller, world->state, 1);
        assert_non_null(proposal);
        assert_done(world_apply(world, proposal));
        (void)world_apply(world, proposal);
        record_free(TAKE(proposal));
        assert_int_equal(task_record_find(standby_world_record(world), task_id)->position, position + 1);
    }
    controller_free(controller);
    return task_record_find(standby_world_record(world), task_id);
}

static void begin_three(struct pair *pair)
{
    begin(pair, 1, NULL);
    assert_done(standby_world_vm(&pair->office, "db", 2, NULL));
    assert_done(standby_world_vm(&pair->office, "mail", 1, NULL));
    settle(pair, 0);
    settle(pair, MINUTE_MS);
}

static bool runs_at(const struct world *world, const char *name)
{
    const Drover__VmRecord *vm = cluster_state_vm_by_name(world->state, name);
    return vm != NULL && vm->owner_host_id != 0;
}

static void test_a_failover_task_outlives_each_leader(void **state)
{
    struct pair *pair = *state;
    struct world *cellar = &pair->cellar;
    begin_three(pair);
    move(pair, &pair->office);
    move(pair, cellar); /* so the failover updates web, and creates the others */
    pair->cut = true;
    settle(pair, 3 * MINUTE_MS);
    uint64_t task_id = fail_over_all(cellar, latest_uid(cellar, "db"), false);
    assert_true(task_record_is_active(lead(cellar, task_id, 1)));
    assert_true(task_record_is_active(lead(cellar, task_id, 1)));
    assert_int_equal(lead(cellar, task_id, 1)->outcome, TASK_OUTCOME(COMPLETED));
    settle(pair, 0);
    assert_true(runs_at(cellar, "web") && runs_at(cellar, "db"));
    assert_true(standby_world_find(cellar, "mail")->ours && !runs_at(cellar, "mail"));
}

static void test_a_failover_task_skips_what_is_refused(void **state)
{
    struct pair *pair = *state;
    struct world *cellar = &pair->cellar;
    begin_three(pair);
    assert_int_equal(lead(cellar, fail_over_all(cellar, latest_uid(cellar, "db"), false), 3)->failures, 3);
    assert_int_equal(standby_world_record(cellar)->n_vms, 0); /* the office is reachable */
    const Drover__TaskRecord *task = lead(cellar, fail_over_all(cellar, "expired", true), 3);
    assert_int_equal(task->outcome, TASK_OUTCOME(FAILED));
    assert_string_equal(task->restores->items[1]->problem, REASON_TEXT(task->run, problem));
    assert_true(web(cellar)->ours && !standby_world_find(cellar, "db")->ours &&
                standby_world_find(cellar, "mail")->ours);
}

static void test_a_switchover_task_obeys_cancellations(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office;
    begin_three(pair);
    assert_int_equal(ask(office, "POST /standby/switchover {'vms':[{'standby':'web'},{'standby':'web'}]}"), 0);
    assert_string_equal(office->result.reason, "batch_invalid");
    assert_int_equal(ask(office, "POST /standby/switchover {'vms':[{'standby':'none'}]}"), 0);
    assert_int_equal(ask(office, "POST /standby/switchover {'vms':[]}"), 0);
    Drover__TaskCancel cancel = DROVER__TASK_CANCEL__INIT;
    cancel.task_id = ask(office, SWITCH_ALL);
    uint64_t task_id = ask(office, SWITCH_ALL);
    (void)lead(office, cancel.task_id, 1);
    COMMAND(task_cancel, TASK_CANCEL, &cancel);
    assert_done(world_apply(office, &command));
    assert_done(standby_world_turn(office, standby_world_find(office, "db"), STANDBY_STEP(STAY)));
    assert_int_equal(lead(office, task_id, 3)->failures, 1);
    settle(pair, 0);
    settle(pair, MINUTE_MS);
    assert_true(runs_at(&pair->cellar, "web") && runs_at(office, "db") && runs_at(&pair->cellar, "mail"));
}

/* ---- pools ----------------------------------------------------------------------------- */

static void begin_in_pool(struct pair *pair, Drover__PoolKind kind)
{
    Drover__VmSpec like = DROVER__VM_SPEC__INIT;
    like.firmware = TEXT("uefi");
    (void)shared_world_pool(&pair->office, kind, POOL_FENCING(WORKS));
    begin(pair, 2, &like);
}

static void assert_fails_back_in_place(struct pair *pair)
{
    struct world *office = &pair->office;
    CLEANUP(arena_done) struct arena arena = {0};
    Drover__SiteView view;
    uint64_t disk_id = second_disk(office, "web")->disk_id, pool_id = second_disk(office, "web")->pool_id;
    assert_int_not_equal(pool_id, POOL_BUILTIN_ID);
    move(pair, office);
    assert_true(runs_at(&pair->cellar, "web"));
    pair->full = true; /* the transfer waits */
    settle(pair, HOUR_MS);
    standby_jobs_make(office->state, standby_world_site(office), world_host(office, 1), 0, &arena, &view);
    assert_true(view.n_jobs == 1 && view.jobs[0]->n_others > 0);
    assert_int_equal(view.jobs[0]->n_pools, (view.jobs[0]->n_others + 1) * view.jobs[0]->version->n_disks);
    assert_false(standby_host_keeps(standby_world_record(office), 1));
    pair->full = false;
    settle(pair, 0);
    assert_says(office, standby_world_turn(office, web(office), STANDBY_STEP(TEST)), DROVER_EWRONGSTATE, "in pool");
    assert_done(start(office, STANDBY_WHY(TRY), "probe"));
    assert_int_equal(second_disk(office, "probe")->pool_id, pool_id);
    assert_memory_equal(second_disk(office, "probe")->made_from,
                        standby_latest(standby_world_record(office), web(office))->uid, 16);
    move(pair, &pair->cellar);
    assert_true(runs_at(office, "web"));
    assert_int_equal(second_disk(office, "web")->disk_id, disk_id);
    for (size_t i = 0; i < standby_world_record(office)->n_disks; i++) {
        assert_int_equal(standby_world_record(office)->disks[i]->pool_id, pool_id);
    }
}

static void test_a_vm_fails_back_into_ceph_without_a_builtin_pool(void **state)
{
    struct pair *pair = *state;
    assert_done(disk_world_storage(&pair->office, 1, 0, ""));
    begin_in_pool(pair, POOL_KIND(CEPH));
    assert_fails_back_in_place(pair);
}

static void set_default_pool(struct world *world, uint64_t pool_id)
{
    Drover__PoolSet set = DROVER__POOL_SET__INIT;
    set.pool_id = pool_id;
    set.make_default = true;
    COMMAND(pool_set, POOL_SET, &set);
    assert_done(world_apply(world, &command));
}

static uint64_t add_replicated_pool(struct world *world)
{
    Drover__PoolRecord pool = DROVER__POOL_RECORD__INIT;
    Drover__PoolAdd add = DROVER__POOL_ADD__INIT;
    pool.name = TEXT("hdd");
    pool.uid = TEXT("0123456789abcdef");
    add.pool = &pool;
    COMMAND(pool_add, POOL_ADD, &add);
    assert_done(world_apply(world, &command));
    return world->result.result_id;
}

static void test_a_vm_fails_back_into_its_replicated_pool(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office;
    uint64_t pool_id = add_replicated_pool(office);
    Drover__HostStorage storage = *world_host(office, 1)->storage, part = storage;
    Drover__HostStorageSet report = DROVER__HOST_STORAGE_SET__INIT;
    part.pool_id = pool_id;
    storage.pools = (Drover__HostStorage *[]){&part};
    storage.n_pools = report.host_id = 1;
    report.incarnation = world_host(office, 1)->incarnation;
    report.storage = &storage;
    COMMAND(host_storage_set, HOST_STORAGE_SET, &report);
    assert_done(world_apply(office, &command));
    set_default_pool(office, pool_id);
    begin(pair, 2, NULL);
    set_default_pool(office, POOL_BUILTIN_ID);
    assert_fails_back_in_place(pair);
}

static void test_a_failback_waits_for_its_pool_and_outlives_it(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office;
    Drover__PoolRemove removal = DROVER__POOL_REMOVE__INIT;
    Drover__PoolReport report = DROVER__POOL_REPORT__INIT;
    COMMAND(pool_remove, POOL_REMOVE, &removal);
    begin(pair, 2, NULL);
    move(pair, office);
    assert_done(standby_world_delete(office, web_vm(office)->vm_id));
    removal.pool_id = report.pool_id = shared_world_pool(office, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    settle(pair, HOUR_MS);
    set_default_pool(office, POOL_BUILTIN_ID);
    assert_says(office, world_apply(office, &command), DROVER_EINUSE, "holds recovery points");
    assert_done(standby_world_turn(office, web(office), STANDBY_STEP(HOST_LOST)));
    assert_string_equal(standby_latest(standby_world_record(office), web(office))->disks[0]->pool, "shared");
    report.host_id = 1;
    report.incarnation = world_host(office, 1)->incarnation;
    pair->full = true; /* the transfer waits */
    set_default_pool(office, report.pool_id);
    settle(pair, HOUR_MS);
    report.size_bytes = 100 * GIB;
    for (unsigned percent = 89; percent <= 91; percent += 2) {
        CLEANUP(arena_done) struct arena arena = {0};
        Drover__SiteView view;
        report.used_bytes = percent * GIB;
        assert_done(shared_world_pool_report(office, &report));
        standby_jobs_make(office->state, standby_world_site(office), world_host(office, 1), 0, &arena, &view);
        assert_int_equal(view.n_jobs, percent < 90);
    }
    set_default_pool(office, POOL_BUILTIN_ID);
    pair->full = false;
    report.problem = TEXT("gone");
    assert_done(shared_world_pool_report(office, &report));
    settle(pair, 0);
    assert_says(&pair->cellar, standby_world_turn(&pair->cellar, web(&pair->cellar), STANDBY_STEP(MOVE)),
                DROVER_EWRONGSTATE, "unreachable");
    assert_done(world_apply(office, &command));
    move(pair, &pair->cellar);
    assert_true(runs_at(office, "web"));
}

static void test_a_recovery_point_in_ceph_is_sent_and_cloned_there(void **state)
{
    struct pair *pair = *state;
    struct world *office = &pair->office;
    CLEANUP(arena_done) struct arena arena = {0};
    Drover__SiteView view;
    begin_in_pool(pair, POOL_KIND(CEPH));
    take_unsent(pair);
    standby_jobs_make(office->state, standby_world_site(office), world_host(office, 1), 0, &arena, &view);
    assert_int_equal(view.n_jobs, 1);
    assert_int_equal(view.jobs[0]->n_pools, 2 * 3);
    assert_string_equal(view.jobs[0]->pools[0]->pool, "ceph-0123456789abcdef");
    assert_done(start(office, STANDBY_WHY(TRY), "probe"));
    assert_true(second_disk(office, "probe")->shared != NULL && second_disk(office, "probe")->made_from[0] != '\0');
}

static void test_a_replicated_vm_gets_no_disk_on_nfs(void **state)
{
    struct pair *pair = *state;
    begin(pair, 1, NULL);
    assert_done(world_wanted(&pair->office, web_vm(&pair->office)->vm_id, WANTED(STOPPED)));
    settle(pair, 0);
    (void)shared_world_pool(&pair->office, POOL_KIND(NFS), POOL_FENCING(WORKS));
    assert_int_equal(standby_world_add_disk(&pair->office, web_vm(&pair->office)), DROVER_EWRONGSTATE);
    assert_string_equal(pair->office.result.reason, "pool_unsupported");
}

static void test_a_vm_on_nfs_is_not_replicated(void **state)
{
    struct pair *pair = *state;
    begin_in_pool(pair, POOL_KIND(NFS));
    assert_null(standby_world_find(&pair->office, "web"));
    assert_non_null(standby_vm_unfit(standby_world_record(&pair->office), web_vm(&pair->office)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PAIR_TEST(test_a_vm_fails_back_into_ceph_without_a_builtin_pool),
        PAIR_TEST(test_a_vm_fails_back_into_its_replicated_pool),
        PAIR_TEST(test_a_failback_waits_for_its_pool_and_outlives_it),
        PAIR_TEST(test_a_recovery_point_in_ceph_is_sent_and_cloned_there),
        PAIR_TEST(test_a_replicated_vm_gets_no_disk_on_nfs),
        PAIR_TEST(test_a_vm_on_nfs_is_not_replicated),
        PAIR_TEST(test_a_failover_task_outlives_each_leader),
        PAIR_TEST(test_a_failover_task_skips_what_is_refused),
        PAIR_TEST(test_a_switchover_task_obeys_cancellations),
        PAIR_TEST(test_versions_stay_of_an_hour_of_a_day_and_of_two_weeks),
        PAIR_TEST(test_every_field_of_a_status_is_trimmed_to_every_level),
        PAIR_TEST(test_a_problem_code_in_an_older_leaders_entry_is_dropped),
        PAIR_TEST(test_newer_fields_do_not_stop_replication),
        PAIR_TEST(test_newer_fields_in_an_older_leaders_entry_are_dropped),
        PAIR_TEST(test_neither_a_flood_nor_a_clock_that_jumps_takes_old_versions),
        PAIR_TEST(test_a_version_that_is_held_stays_beyond_its_time),
        PAIR_TEST(test_much_that_does_not_compress_holds_the_versions_before_it),
        PAIR_TEST(test_each_refusal_names_the_command_that_helps),
        PAIR_TEST(test_a_vm_does_not_move_to_a_namesake_or_to_full_storage),
        PAIR_TEST(test_a_vm_that_was_just_given_is_not_started_where_it_was),
        PAIR_TEST(test_a_site_that_takes_no_moves_starts_nothing_whatever_the_other_says),
        PAIR_TEST(test_both_sites_know_at_once_that_the_storage_is_locked),
        PAIR_TEST(test_a_vm_that_neither_site_has_stays_with_its_disks_as_they_are),
        PAIR_TEST(test_a_vm_that_is_back_from_the_bin_is_known_again_whatever_its_number),
        PAIR_TEST(test_strict_admission_does_not_block_a_failover),
        PAIR_TEST(test_a_vm_whose_host_was_never_off_is_told_to_run_twice),
        PAIR_TEST(test_nothing_of_a_hosts_own_comes_with_a_description),
        PAIR_TEST(test_a_description_that_boots_from_a_hosts_file_or_lacks_a_disk_is_refused),
        PAIR_TEST(test_news_bring_no_later_level_and_nothing_unjudged_into_the_log),
        PAIR_TEST(test_a_site_that_changes_its_mind_does_not_push_out_the_events),
        PAIR_TEST(test_scsi_and_smbios_fail_over_before_their_first_start),
        PAIR_TEST(test_a_site_of_level_3_refuses_scsi),
        PAIR_TEST(test_a_description_that_was_refused_comes_once_it_is_mended),
        PAIR_TEST(test_a_vm_starts_with_its_variables_its_tpm_and_its_addresses),
        PAIR_TEST(test_images_are_found_by_their_content_and_networks_by_the_sites_pairs),
        PAIR_TEST(test_each_site_has_its_own_vlan_for_a_named_network),
        PAIR_TEST(test_a_copy_that_is_tried_has_no_network_and_changes_nothing),
        PAIR_TEST(test_the_way_back_keeps_disk_names_and_what_stayed_behind),
        PAIR_TEST(test_what_a_drill_has_left_at_the_second_site_decides_nothing),
        PAIR_TEST(test_a_vm_of_an_older_release_keeps_its_uuid),
        PAIR_TEST(test_a_vm_that_was_left_out_may_still_run_there),
        PAIR_TEST(test_a_move_needs_memory_beside_others_and_a_start_that_fails_is_told),
        PAIR_TEST(test_both_sites_keep_the_anchor_which_is_renewed_every_four_hours),
        PAIR_TEST(test_tracking_that_keeps_failing_is_recorded_and_tried_less_often),
        PAIR_TEST(test_a_transfer_from_the_anchor_neither_raises_nor_hides_a_ransomware_alert),
        PAIR_TEST(test_a_state_with_standbys_is_saved_and_loaded),
        PAIR_TEST(test_a_container_changes_sites_without_host_paths_and_devices),
        PAIR_TEST(test_changed_blocks_of_a_container_are_not_tracked),
        PAIR_TEST(test_a_vms_recovery_point_does_not_become_a_container),
        PAIR_TEST(test_a_containers_recovery_point_does_not_become_a_vm),
        PAIR_TEST(test_lost_blocks_follow_a_vm_to_the_other_site_and_back),
        PAIR_TEST(test_a_loss_during_a_transfer_reaches_the_other_site),
        PAIR_TEST(test_a_repair_reaches_the_next_recovery_point),
        PAIR_TEST(test_offered_lost_ranges_are_sanitized_and_bounded),
        PAIR_TEST(test_an_older_site_gets_lost_blocks_only_after_its_update),
        PAIR_TEST(test_an_older_site_gets_its_first_recovery_point_after_the_repair),
        PAIR_TEST(test_a_loss_ends_the_transfer_to_an_older_site),
        PAIR_TEST(test_a_failback_spares_a_kept_replica),
        PAIR_TEST(test_a_failback_spares_a_disputed_replica),
        PAIR_TEST(test_a_rollback_outlasts_the_standby_whose_snapshot_it_awaits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
