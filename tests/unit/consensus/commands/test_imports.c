/* SPDX-License-Identifier: Apache-2.0 */
/* VMs that come from other products: their way here and back, and that none can run at both places. */
#include "consensus/events/reason.h"
#include "consensus/placement/placement_import.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/import/import.h"
#include "consensus/state/storage/disk.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>

#include "node-agent/api/import/import_reason.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/import/import_plan.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/import_world.h"
#include "tests/unit/support/shared_world.h"

#define HOUR_MS  UINT64_C(3600000)
#define STALL_MS (IMPORT_STALL_MINUTES * UINT64_C(60000))
#define DAY_MS   (24 * HOUR_MS)

#define COPYING   DROVER__IMPORT_PHASE__IMPORT_PHASE_COPYING
#define COPIED    DROVER__IMPORT_PHASE__IMPORT_PHASE_COPIED
#define STOPPING  DROVER__IMPORT_PHASE__IMPORT_PHASE_STOPPING
#define LAST      DROVER__IMPORT_PHASE__IMPORT_PHASE_LAST
#define FITTING   DROVER__IMPORT_PHASE__IMPORT_PHASE_FITTING
#define RUNS      DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS
#define RETURNING DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING
#define UNDONE    DROVER__IMPORT_PHASE__IMPORT_PHASE_UNDONE
#define FINISH    DROVER__IMPORT_ORDER__IMPORT_ORDER_FINISH
#define UNDO      DROVER__IMPORT_ORDER__IMPORT_ORDER_UNDO
#define CANCEL    DROVER__IMPORT_ORDER__IMPORT_ORDER_CANCEL
#define KEEP      DROVER__IMPORT_ORDER__IMPORT_ORDER_KEEP
#define ROLLBACK  DROVER__IMPORT_ORDER__IMPORT_ORDER_ROLLBACK
#define RUNNING   DROVER__VM_WANTED__VM_WANTED_RUNNING
#define STOPPED   DROVER__VM_WANTED__VM_WANTED_STOPPED

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static const Drover__ImportRecord *import_of(const struct world *world, uint64_t vm_id)
{
    return import_find(cluster_state_view(world->state), vm_id);
}

/* ---- commands ---------------------------------------------------------------------- */

static int order(struct world *world, uint64_t vm_id, Drover__ImportOrder what, uint64_t at_unix_ms)
{
    Drover__ImportSet set = DROVER__IMPORT_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    set.vm_id = vm_id;
    set.order = what;
    set.at_unix_ms = at_unix_ms;
    command.what_case = DROVER__COMMAND__WHAT_IMPORT_SET;
    command.import_set = &set;
    return world_apply(world, &command);
}

static int take(struct world *world, uint64_t vm_id, uint64_t host_id)
{
    Drover__ImportTake taken = DROVER__IMPORT_TAKE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    taken.vm_id = vm_id;
    taken.host_id = host_id;
    command.what_case = DROVER__COMMAND__WHAT_IMPORT_TAKE;
    command.import_take = &taken;
    return world_apply(world, &command);
}

/* The word of the host that works on it. */
static int say(struct world *world, uint64_t vm_id, Drover__ImportWord *word)
{
    const Drover__ImportRecord *import = import_of(world, vm_id);
    Drover__Command command = DROVER__COMMAND__INIT;
    word->vm_id = vm_id;
    word->host_id = import->host_id;
    word->incarnation = world_host(world, import->host_id)->incarnation;
    word->task_index = import->task_index;
    word->phase = import->phase;
    command.what_case = DROVER__COMMAND__WHAT_IMPORT_WORD;
    command.import_word = word;
    return world_apply(world, &command);
}

static int done(struct world *world, uint64_t vm_id)
{
    Drover__ImportWord word = DROVER__IMPORT_WORD__INIT;
    word.over = true;
    return say(world, vm_id, &word);
}

static int complain(struct world *world, uint64_t vm_id, const char *problem, bool later)
{
    Drover__ImportWord word = DROVER__IMPORT_WORD__INIT;
    word.over = true;
    word.problem = text_of(problem);
    word.later = later;
    return say(world, vm_id, &word);
}

static int start_anyway(struct world *world, uint64_t vm_id)
{
    Drover__VmSetWanted wanted = DROVER__VM_SET_WANTED__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    wanted.vm_id = vm_id;
    wanted.wanted = RUNNING;
    wanted.anyway = true;
    command.what_case = DROVER__COMMAND__WHAT_VM_SET_WANTED;
    command.vm_set_wanted = &wanted;
    return world_apply(world, &command);
}

/* To where it runs here. */
static uint64_t bring_from(struct world *world, const char *source, const char *name)
{
    uint64_t vm_id = import_world_from(world, source, name, false);
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    assert_done(order(world, vm_id, FINISH, 0));
    assert_done(take(world, vm_id, 1));
    for (unsigned i = 0; i < 3; i++) {
        assert_done(done(world, vm_id));
    }
    assert_int_equal(import_of(world, vm_id)->phase, RUNS);
    return vm_id;
}

static uint64_t bring(struct world *world, const char *name)
{
    return bring_from(world, IMPORT_WORLD_SOURCE, name);
}

/* ---- here ---------------------------------------------------------------------------- */

static void test_a_vm_comes_here_and_starts(void **state)
{
    struct world *world = *state;
    Drover__ImportWord word = DROVER__IMPORT_WORD__INIT;
    char *notes[] = {text_of("its address was kept")};

    disk_world_hosts(world, 2);
    uint64_t vm_id = import_world_vm(world, "web", false);
    assert_memory_equal(world_vm(world, vm_id)->spec->nics[0]->mac, "00:50:56", 8); /* its own */
    assert_refused(world_wanted(world, vm_id, RUNNING), DROVER_EWRONGSTATE);
    assert_refused(start_anyway(world, vm_id), DROVER_EWRONGSTATE); /* nothing of it is here */
    assert_false(backup_is_wanted(cluster_state_view(world->state), world_vm(world, vm_id)));
    assert_done(take(world, vm_id, 1));
    assert_non_null(disk_world_disk(world, 1)->task);
    assert_done(done(world, vm_id));
    assert_int_equal(import_of(world, vm_id)->phase, COPIED);
    assert_null(disk_world_disk(world, 1)->task);
    assert_true(disk_is_unfilled(disk_world_disk(world, 1)));
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmSpec spec = *world_vm(world, vm_id)->spec;
    Drover__NicSpec nic = *spec.nics[0], *nics[] = {&nic};
    nic.vlan = 20; /* that of its port group */
    spec.nics = nics;
    spec.n_nics = 1;
    update.vm_id = vm_id;
    update.spec = &spec;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_done(world_apply(world, &command));
    assert_done(order(world, vm_id, FINISH, 0));
    assert_done(take(world, vm_id, 1));
    assert_int_equal(import_of(world, vm_id)->phase, STOPPING);
    assert_done(done(world, vm_id));
    assert_int_not_equal(import_of(world, vm_id)->off_unix_ms, 0);
    assert_done(done(world, vm_id));
    assert_int_equal(import_of(world, vm_id)->phase, FITTING);
    assert_refused(world_wanted(world, vm_id, RUNNING), DROVER_EWRONGSTATE);
    word.over = true;
    word.bus = text_of("sata");
    word.card = text_of("e1000e");
    word.notes = notes;
    word.n_notes = 1;
    word.windows = true;
    assert_done(say(world, vm_id, &word));
    const Drover__VmRecord *vm = world_vm(world, vm_id);
    assert_int_equal(vm->wanted, RUNNING);
    assert_true(backup_is_wanted(cluster_state_view(world->state), vm));
    assert_string_equal(vm->spec->disks[0]->bus, "sata");
    assert_string_equal(vm->spec->clock, "local");
    assert_true(vm->spec->hyperv);
    assert_string_equal(vm->spec->nics[0]->model, "e1000e");
    assert_int_equal(vm->spec->nics[0]->vlan, 20);
    assert_string_equal(import_of(world, vm_id)->notes[0], "its address was kept");
    assert_false(disk_is_unfilled(disk_world_disk(world, 1)));
    assert_done(world_assign(world, vm_id, 2));
    assert_done(order(world, vm_id, KEEP, 0));
    assert_null(import_of(world, vm_id)); /* and its password with it */
}

static void test_a_copy_that_is_old_is_made_anew_before_the_vm_stops(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = import_world_vm(world, "web", false);
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    world->now_unix_ms += DAY_MS;
    assert_done(order(world, vm_id, FINISH, 0));
    assert_done(take(world, vm_id, 1));
    assert_int_equal(import_of(world, vm_id)->phase, COPIED); /* it runs there meanwhile */
    world->now_unix_ms += HOUR_MS;
    assert_done(done(world, vm_id));
    assert_int_equal(import_of(world, vm_id)->phase, STOPPING);
}

static void test_a_host_copies_once_more_if_that_took_long(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = import_world_vm(world, "web", false);
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    world->now_unix_ms += DAY_MS;
    assert_done(take(world, vm_id, 1)); /* of the night */
    uint64_t index = import_of(world, vm_id)->task_index;
    world->now_unix_ms += HOUR_MS;
    assert_done(order(world, vm_id, FINISH, 0));
    assert_done(done(world, vm_id));
    assert_int_equal(import_of(world, vm_id)->phase, COPIED);
    assert_int_not_equal(import_of(world, vm_id)->task_index,
                         index); /* or that host would say at once that it is done */
    assert_done(done(world, vm_id));
    assert_int_equal(import_of(world, vm_id)->phase, STOPPING);
}

static void test_another_host_goes_on(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 3);
    uint64_t vm_id = import_world_vm(world, "web", false), first = disk_world_disk(world, 1)->copies[0]->host_id;
    uint64_t second = disk_world_disk(world, 1)->copies[1]->host_id;
    assert_done(take(world, vm_id, first));
    assert_refused(take(world, vm_id, second), DROVER_ECONFLICT);
    assert_false(import_of(world, vm_id)->used);
    assert_done(world_host_up(world, first, "boot-again", "run-again"));
    assert_null(disk_world_disk(world, 1)->task);
    assert_false(import_is_held(cluster_state_view(world->state), import_of(world, vm_id)));
    assert_done(take(world, vm_id, second));
    assert_true(import_of(world, vm_id)->used); /* so it empties the disks first */
    uint64_t second_index = import_of(world, vm_id)->first_index;
    assert_done(world_host_up(world, second, "boot-again", "run-again"));
    assert_done(take(world, vm_id, second));
    assert_int_equal(import_of(world, vm_id)->first_index, second_index); /* it goes on where it was */
    assert_done(disk_world_ready(world, 1, first));                       /* what it lacks comes from the other one */
    assert_done(disk_world_current(world, 1, second, first));
    assert_done(world_host_dead(world, second, DROVER__PROOF_KIND__PROOF_POWER_OFF));
    assert_done(take(world, vm_id, first));
    assert_int_not_equal(import_of(world, vm_id)->first_index, second_index); /* what it had noted is void */
    assert_done(done(world, vm_id));
    assert_int_equal(import_of(world, vm_id)->phase, COPIED);
}

static void test_what_may_work_later_is_tried_again_and_told_once(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = import_world_vm(world, "web", false);
    for (unsigned i = 0; i < 3; i++) {
        assert_done(take(world, vm_id, 1));
        assert_done(complain(world, vm_id, "10.0.0.5 does not answer", true));
        assert_false(import_of(world, vm_id)->failed);
    }
    assert_int_equal(world_event_count(world, "import.waits"), 1);
    assert_done(take(world, vm_id, 1));
    assert_done(complain(world, vm_id, "the password is wrong", false));
    assert_refused(take(world, vm_id, 1), DROVER_ECONFLICT);
    assert_done(order(world, vm_id, FINISH, 0));
    assert_done(take(world, vm_id, 1));
}

/* ---- back ---------------------------------------------------------------------------- */

static void test_a_vm_starts_there_only_once_it_is_held_stopped_here(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = bring(world, "web");
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    assert_done(order(world, vm_id, UNDO, 0));
    assert_refused(take(world, vm_id, 1), DROVER_ECONFLICT); /* its guest shuts down */
    assert_refused(world_wanted(world, vm_id, RUNNING), DROVER_EWRONGSTATE);
    assert_done(world_stopped(world, vm_id, 1, 1, false));
    assert_refused(world_wanted(world, vm_id, RUNNING), DROVER_EWRONGSTATE);
    assert_done(take(world, vm_id, 2));
    assert_refused(start_anyway(world, vm_id), DROVER_EWRONGSTATE); /* it starts there right now */
    assert_done(done(world, vm_id));
    assert_int_equal(import_of(world, vm_id)->phase, UNDONE);
    assert_string_equal(import_of(world, vm_id)->password, "");
    assert_refused(world_wanted(world, vm_id, RUNNING), DROVER_EWRONGSTATE);
    assert_refused(world_vm_delete(world, vm_id), DROVER_EINUSE);
    assert_done(start_anyway(world, vm_id));
    assert_null(import_of(world, vm_id));
    assert_done(world_assign(world, vm_id, 1));
}

static void test_who_gives_files_back_starts_the_vm_there(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = bring_from(world, "/mnt/exports", "web");
    assert_done(order(world, vm_id, UNDO, 0));
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    const Drover__ImportRecord *import = import_of(world, vm_id);
    assert_int_equal(import->phase, UNDONE);
    assert_int_equal(import->n_notes, 0);
    assert_string_equal(import->last_note->code, "import_undone_note");
    assert_non_null(strstr(world_event_text(world, "import.undone"), "(/mnt/exports)"));
}

static void test_a_vm_that_got_stuck_on_its_way_goes_back(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = import_world_vm(world, "web", true); /* it could only be copied while it is off */
    assert_int_equal(import_of(world, vm_id)->phase, COPIED);
    assert_done(order(world, vm_id, FINISH, 0));
    assert_done(take(world, vm_id, 1));
    assert_refused(order(world, vm_id, UNDO, 0), DROVER_EWRONGSTATE); /* it shuts down there */
    assert_done(done(world, vm_id));
    assert_done(complain(world, vm_id, "its disk can't be read", false));
    assert_refused(order(world, vm_id, CANCEL, 0), DROVER_EWRONGSTATE); /* it would run nowhere */
    assert_done(order(world, vm_id, UNDO, 0));
    assert_done(take(world, vm_id, 2));
    assert_done(done(world, vm_id));
    assert_done(order(world, vm_id, CANCEL, 0));
    assert_null(world_vm(world, vm_id));
    assert_true(disk_world_disk(world, 1)->removing);
}

static void test_nothing_is_left_of_what_was_cancelled(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = import_world_vm(world, "web", false);
    assert_done(take(world, vm_id, 1));
    assert_done(order(world, vm_id, CANCEL, 0)); /* while a host copies it */
    assert_null(import_of(world, vm_id));
    assert_null(world_vm(world, vm_id));
    assert_true(disk_world_disk(world, 1)->removing);
}

/* ---- whose turn it is ------------------------------------------------------------------ */

static bool any_host(const void *owner, uint64_t host_id)
{
    const uint64_t *away_id = owner;
    return host_id != *away_id;
}

static struct import_turn plan(const struct world *world, uint64_t away_id, bool patient)
{
    uint64_t midnight_ms = world->now_unix_ms / DAY_MS * DAY_MS;
    const struct daily_schedule_clock clock = {world->now_unix_ms, midnight_ms, midnight_ms - DAY_MS};
    const struct import_view view = {
        .state = world->state, .clock = &clock, .usable = any_host, .owner = &away_id, .patient = patient};
    return import_plan_next(&view);
}

static void test_two_are_copied_at_once(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t web_id = import_world_vm(world, "web", false), db_id = import_world_vm(world, "db", false);
    uint64_t erp_id = import_world_vm(world, "erp", false);
    struct import_turn turn = plan(world, 0, true);
    assert_int_equal(turn.vm_id, web_id);
    assert_done(take(world, turn.vm_id, turn.host_id));
    uint64_t first_host_id = turn.host_id;
    turn = plan(world, 0, true);
    assert_int_equal(turn.vm_id, db_id);
    assert_int_not_equal(turn.host_id, first_host_id); /* it has less to do */
    assert_done(take(world, turn.vm_id, turn.host_id));
    assert_int_equal(plan(world, 0, true).vm_id, 0);
    assert_done(done(world, web_id));
    assert_int_equal(plan(world, 0, true).vm_id, erp_id);
}

static void test_copies_are_brought_up_to_date_each_night(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = import_world_vm(world, "web", false);
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    assert_int_equal(plan(world, 0, true).vm_id, 0);
    world->now_unix_ms += DAY_MS;
    assert_int_equal(plan(world, 0, true).vm_id, vm_id);
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    assert_int_equal(plan(world, 0, true).vm_id, 0);
    assert_done(order(world, vm_id, FINISH, world->now_unix_ms + HOUR_MS));
    assert_int_equal(plan(world, 0, true).vm_id, 0);
    world->now_unix_ms += HOUR_MS;
    assert_int_equal(plan(world, 0, true).vm_id, vm_id);
}

static void test_the_host_that_has_begun_is_waited_for_but_not_for_ever(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = import_world_vm(world, "web", false);
    assert_done(take(world, vm_id, 1));
    assert_done(world_host_up(world, 1, "boot-again", "run-again"));
    struct import_turn turn = plan(world, 1, true);
    assert_int_equal(turn.vm_id, 0);
    assert_int_equal(turn.away_id, 1);
    assert_int_equal(plan(world, 0, true).host_id, 1);
    assert_int_equal(plan(world, 1, false).host_id, 2);
}

static void test_an_import_is_over_after_two_weeks(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = bring(world, "web");
    struct daily_schedule_clock clock = {.now_unix_ms = world->now_unix_ms + 13 * DAY_MS};
    const struct import_view view = {.state = world->state, .clock = &clock};
    assert_int_equal(import_plan_over(&view), 0);
    clock.now_unix_ms += 2 * DAY_MS;
    assert_int_equal(import_plan_over(&view), vm_id);
}

/* ---- a switchover that fails ----------------------------------------------------------- */

/* To the checks before the shutdown. */
static uint64_t begin_switchover(struct world *world, const char *name, unsigned disk_count)
{
    uint64_t vm_id = import_world_disks(world, name, disk_count);
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    assert_done(order(world, vm_id, FINISH, 0));
    assert_done(take(world, vm_id, 1));
    return vm_id;
}

static int pass_checks(struct world *world, uint64_t vm_id)
{
    Drover__ImportWord word = DROVER__IMPORT_WORD__INIT;
    word.over = true;
    word.source_runs = true;
    return say(world, vm_id, &word);
}

/* The source VM ran, and Drover has stopped it. */
static uint64_t stop_until(struct world *world, const char *name, Drover__ImportPhase phase)
{
    uint64_t vm_id = begin_switchover(world, name, 1);
    assert_done(pass_checks(world, vm_id));
    while (import_of(world, vm_id)->phase != phase) {
        assert_done(done(world, vm_id));
    }
    return vm_id;
}

static uint64_t stalled(const struct world *world)
{
    const struct daily_schedule_clock clock = {.now_unix_ms = world->now_unix_ms};
    const struct import_view view = {.state = world->state, .clock = &clock};
    return import_plan_stalled(&view);
}

static bool reason_has(const struct world *world, uint64_t vm_id, const char *words)
{
    char text[IMPORT_REASON_SIZE];
    import_reason(import_of(world, vm_id), world_vm(world, vm_id), text);
    return strstr(text, words) != NULL;
}

static void set_spec(struct world *world, uint64_t vm_id, Drover__VmSpec *spec)
{
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    update.vm_id = vm_id;
    update.spec = spec;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_done(world_apply(world, &command));
}

static void fail_to_start(struct world *world, uint64_t vm_id)
{
    Drover__VmStopped stopped = DROVER__VM_STOPPED__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    assert_done(world_assign(world, vm_id, 1));
    stopped.vm_id = vm_id;
    stopped.epoch = world_vm(world, vm_id)->epoch;
    stopped.host_id = 1;
    stopped.incarnation = world_host(world, 1)->incarnation;
    stopped.reason = text_of("there is no bridge br9");
    stopped.unable = true;
    command.what_case = DROVER__COMMAND__WHAT_VM_STOPPED;
    command.vm_stopped = &stopped;
    assert_done(world_apply(world, &command));
}

static void test_disks_beyond_the_sata_ports_stay_on_virtio(void **state)
{
    struct world *world = *state;
    struct error err = {0};
    Drover__ImportWord word = DROVER__IMPORT_WORD__INIT;

    import_world_hosts(world, 2);
    uint64_t vm_id = begin_switchover(world, "files", 7);
    Drover__VmSpec spec = *world_vm(world, vm_id)->spec;
    Drover__DiskSpec cdrom = DROVER__DISK_SPEC__INIT, *disks[8] = {[7] = &cdrom};
    for (unsigned i = 0; i < 7; i++) {
        disks[i] = spec.disks[i];
    }
    cdrom.path = text_of("/srv/drivers.iso");
    cdrom.cdrom = true;
    spec.disks = disks;
    spec.n_disks = 8;
    set_spec(world, vm_id, &spec);
    assert_done(placement_import_check(world->state, vm_id, &err));
    assert_done(done(world, vm_id));
    assert_done(done(world, vm_id));
    word.over = true;
    word.bus = text_of("sata");
    assert_done(say(world, vm_id, &word));
    assert_int_equal(import_of(world, vm_id)->phase, RUNS);
    for (unsigned i = 0; i < 7; i++) {
        assert_string_equal(world_vm(world, vm_id)->spec->disks[i]->bus, i < 5 ? "sata" : "");
    }
}

static void test_an_older_cluster_refuses_seven_disks_before_the_shutdown(void **state)
{
    struct world *world = *state;
    struct error err = {0};

    world->level = 2;
    disk_world_hosts(world, 2);
    uint64_t vm_id = begin_switchover(world, "files", 7);
    assert_int_equal(placement_import_check(world->state, vm_id, &err), DROVER_ELIMIT);
    assert_int_not_equal(pass_checks(world, vm_id), 0);
    assert_done(complain(world, vm_id, err.text, false));
    assert_int_equal(import_of(world, vm_id)->phase, STOPPING); /* as older hosts apply it */
}

static void test_the_cluster_must_be_able_to_start_the_vm(void **state)
{
    struct world *world = *state;
    struct error err = {0};
    uint64_t vm_ids[3];

    import_world_hosts(world, 2);
    for (unsigned i = 0; i < 3; i++) {
        const char name[] = {(char)('a' + i), '\0'};
        vm_ids[i] = begin_switchover(world, name, 1);
        Drover__VmSpec spec = *world_vm(world, vm_ids[i])->spec;
        spec.memory_bytes = 600 * MIB; /* one fits on each host */
        set_spec(world, vm_ids[i], &spec);
    }
    assert_done(placement_import_check(world->state, vm_ids[1], &err));
    assert_int_equal(placement_import_check(world->state, vm_ids[2], &err), DROVER_ENOCAPACITY);
    for (uint64_t host_id = 1; host_id <= 2; host_id++) {
        Drover__HostBridges none = DROVER__HOST_BRIDGES__INIT;
        Drover__Command command = DROVER__COMMAND__INIT;
        none.host_id = host_id;
        none.incarnation = world_host(world, host_id)->incarnation;
        command.what_case = DROVER__COMMAND__WHAT_HOST_BRIDGES;
        command.host_bridges = &none;
        assert_done(world_apply(world, &command));
    }
    assert_int_equal(placement_import_check(world->state, vm_ids[0], &err), DROVER_ENOCAPACITY);
    assert_string_equal(err.reason, "bridge_missing");
    Drover__VmSpec spec = *world_vm(world, vm_ids[0])->spec;
    Drover__NicSpec nic = *spec.nics[0], *nics[] = {&nic};
    nic.mtu = 9000; /* which e1000e lacks */
    spec.nics = nics;
    set_spec(world, vm_ids[0], &spec);
    assert_int_equal(placement_import_check(world->state, vm_ids[0], &err), DROVER_EBADINPUT);
}

static void test_refused_checks_leave_the_import_copied(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = begin_switchover(world, "web", 1);
    assert_done(complain(world, vm_id, "web has snapshots", true));
    assert_int_equal(import_of(world, vm_id)->phase, COPIED);
    assert_done(take(world, vm_id, 1));
    assert_int_equal(import_of(world, vm_id)->phase, STOPPING);
    assert_done(complain(world, vm_id, "disk 1 was enlarged", false));
    assert_true(import_of(world, vm_id)->failed);
    assert_done(order(world, vm_id, CANCEL, 0));
}

static void test_a_failed_last_copy_restarts_the_source_in_spite_of_crashes(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = stop_until(world, "web", STOPPING), first_index = import_of(world, vm_id)->first_index;
    assert_done(world_host_up(world, 1, "boot-2", "run-2"));
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id)); /* it finds the source VM off */
    assert_done(complain(world, vm_id, "its disk cannot be read", false));
    assert_int_equal(import_of(world, vm_id)->phase, RETURNING);
    assert_int_equal(plan(world, 0, true).vm_id, vm_id);
    assert_done(take(world, vm_id, 1));
    assert_done(complain(world, vm_id, "no answer", true));
    assert_true(reason_has(world, vm_id, "'web' is off here, and VM web at " IMPORT_WORLD_SOURCE " could not be"));
    assert_done(take(world, vm_id, 1));
    assert_done(world_host_up(world, 1, "boot-3", "run-3"));
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    const Drover__ImportRecord *import = import_of(world, vm_id);
    assert_int_equal(import->phase, COPIED);
    assert_true(import->failed && import->off_unix_ms == 0 && import->first_index == first_index);
    assert_true(reason_has(world, vm_id, "the source VM was restarted: its disk cannot be read"));
    assert_string_not_equal(import->password, "");
    assert_int_equal(plan(world, 0, true).vm_id, 0);
    assert_refused(world_wanted(world, vm_id, RUNNING), DROVER_EWRONGSTATE);
    /* The second time the administrator has shut it down: it stays off. */
    assert_done(order(world, vm_id, FINISH, 0));
    assert_done(take(world, vm_id, 1));
    assert_done(done(world, vm_id));
    assert_done(complain(world, vm_id, "its disk cannot be read", false));
    assert_int_equal(import_of(world, vm_id)->phase, LAST);
    assert_true(reason_has(world, vm_id, "Neither VM 'web' here nor VM web at " IMPORT_WORLD_SOURCE));
    world->now_unix_ms += DAY_MS;
    assert_int_equal(stalled(world), 0);
    assert_refused(order(world, vm_id, ROLLBACK, 0), DROVER_ECONFLICT);
}

static void test_a_rollback_discards_a_copy_that_cannot_be_continued(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    for (uint64_t host_id = 1; host_id <= 2; host_id++) { /* its disks were changed; another host lacks its state */
        uint64_t vm_id = stop_until(world, host_id == 1 ? "web" : "db", host_id == 1 ? FITTING : LAST);
        uint64_t first_index = import_of(world, vm_id)->first_index;
        assert_done(complain(world, vm_id, "it failed", false));
        assert_done(take(world, vm_id, host_id));
        assert_done(done(world, vm_id));
        assert_int_equal(import_of(world, vm_id)->phase, COPYING);
        assert_refused(start_anyway(world, vm_id), DROVER_EWRONGSTATE);
        assert_done(order(world, vm_id, FINISH, 0));
        assert_done(take(world, vm_id, host_id));
        assert_true(import_of(world, vm_id)->used && import_of(world, vm_id)->first_index > first_index);
    }
}

static void test_another_host_copies_again_before_it_installs_drivers(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = stop_until(world, "web", FITTING);
    assert_done(complain(world, vm_id, "no memory", true));
    assert_done(take(world, vm_id, 2));
    assert_int_equal(import_of(world, vm_id)->phase, LAST);
}

static void test_a_switchover_without_progress_is_rolled_back(void **state)
{
    struct world *world = *state;
    Drover__ImportWord word = DROVER__IMPORT_WORD__INIT;

    disk_world_hosts(world, 2);
    uint64_t vm_id = stop_until(world, "web", LAST);
    word.permille = 500;
    for (unsigned attempt = 0; attempt < 2; attempt++) { /* the second one gets no further */
        world->now_unix_ms += STALL_MS;
        assert_int_equal(stalled(world), 0); /* a host is at work */
        assert_done(say(world, vm_id, &word));
        assert_done(complain(world, vm_id, "it was cut off", true));
        assert_int_equal(stalled(world), attempt == 0 ? 0 : vm_id);
        assert_done(attempt == 0 ? take(world, vm_id, 1) : order(world, vm_id, ROLLBACK, 0));
    }
    assert_int_equal(import_of(world, vm_id)->phase, RETURNING);
    assert_string_equal(import_of(world, vm_id)->rollback_cause, "it was cut off");
}

static void test_only_a_vm_that_never_ran_is_rolled_back(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t ran_id = stop_until(world, "ran", RUNS);
    assert_done(world_assign(world, ran_id, 1)); /* its start is never reported */
    assert_done(world_stopped(world, ran_id, 1, 1, false));
    fail_to_start(world, ran_id);
    world->now_unix_ms += STALL_MS;
    assert_int_equal(stalled(world), 0);
    assert_true(reason_has(world, ran_id, "br9. Neither VM 'ran' here nor VM ran at "));
    assert_refused(order(world, ran_id, ROLLBACK, 0), DROVER_ECONFLICT);
}

static void test_a_vm_that_no_host_can_start_is_rolled_back(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 2);
    uint64_t vm_id = stop_until(world, "web", RUNS);
    fail_to_start(world, vm_id);
    fail_to_start(world, vm_id);
    assert_int_equal(stalled(world), 0);
    world->now_unix_ms += STALL_MS;
    assert_int_equal(stalled(world), vm_id);
    assert_done(order(world, vm_id, ROLLBACK, 0));
    assert_int_not_equal(world_assign(world, vm_id, 1), 0);
    assert_done(take(world, vm_id, 2));
    assert_done(done(world, vm_id));
    assert_int_equal(import_of(world, vm_id)->phase, UNDONE);
    assert_non_null(strstr(REASON_TEXT(import_of(world, vm_id), rollback_cause), "br9"));
}

#define STATE_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

static void test_only_a_cutover_uses_the_reserve_of_a_shared_pool(void **state)
{
    struct world *world = *state;
    import_world_hosts(world, 3);
    (void)shared_world_pool(world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    uint64_t vm_id = import_world_vm(world, "web", false);
    assert_true(shared_world_tend(world));
    assert_done(take(world, vm_id, 1));
    const Drover__ClusterState *record = cluster_state_view(world->state);
    Drover__SharedPool *pool = record->pools[0]->shared;
    pool->size_bytes = 100 * GIB;
    pool->used_bytes = 89 * GIB;
    assert_false(import_disks_full(record, vm_id));
    pool->used_bytes = 91 * GIB;
    assert_true(import_disks_full(record, vm_id));
    record->imports[0]->phase = STOPPING;
    assert_true(import_disks_full(record, vm_id));
    record->imports[0]->phase = LAST;
    assert_false(import_disks_full(record, vm_id));
    pool->hosts[0]->full = true;
    assert_true(import_disks_full(record, vm_id));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STATE_TEST(test_a_vm_comes_here_and_starts),
        STATE_TEST(test_a_copy_that_is_old_is_made_anew_before_the_vm_stops),
        STATE_TEST(test_a_host_copies_once_more_if_that_took_long),
        STATE_TEST(test_another_host_goes_on),
        STATE_TEST(test_what_may_work_later_is_tried_again_and_told_once),
        STATE_TEST(test_a_vm_starts_there_only_once_it_is_held_stopped_here),
        STATE_TEST(test_who_gives_files_back_starts_the_vm_there),
        STATE_TEST(test_a_vm_that_got_stuck_on_its_way_goes_back),
        STATE_TEST(test_nothing_is_left_of_what_was_cancelled),
        STATE_TEST(test_two_are_copied_at_once),
        STATE_TEST(test_copies_are_brought_up_to_date_each_night),
        STATE_TEST(test_an_import_is_over_after_two_weeks),
        STATE_TEST(test_the_host_that_has_begun_is_waited_for_but_not_for_ever),
        STATE_TEST(test_disks_beyond_the_sata_ports_stay_on_virtio),
        STATE_TEST(test_an_older_cluster_refuses_seven_disks_before_the_shutdown),
        STATE_TEST(test_the_cluster_must_be_able_to_start_the_vm),
        STATE_TEST(test_refused_checks_leave_the_import_copied),
        STATE_TEST(test_a_failed_last_copy_restarts_the_source_in_spite_of_crashes),
        STATE_TEST(test_a_rollback_discards_a_copy_that_cannot_be_continued),
        STATE_TEST(test_another_host_copies_again_before_it_installs_drivers),
        STATE_TEST(test_a_switchover_without_progress_is_rolled_back),
        STATE_TEST(test_only_a_vm_that_never_ran_is_rolled_back),
        STATE_TEST(test_a_vm_that_no_host_can_start_is_rolled_back),
        STATE_TEST(test_only_a_cutover_uses_the_reserve_of_a_shared_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
