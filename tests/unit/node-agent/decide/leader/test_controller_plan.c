/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leader places all VMs by one plan: at starts, after a host's death, in a drain, on the way back, and for affinity
 * rules. Three hosts of 1 GiB do at once what the real controller decides.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/commands/command.h"
#include "consensus/placement/failover.h"
#include "consensus/placement/placement.h"
#include "consensus/state/record.h"
#include "consensus/state/vm/migration_tries.h"
#include "fencing/timing.h"
#include "node-agent/decide/leader/controller.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/unit.h"

#define HOSTS         3u
#define VMS_MAX       400u
#define PROPOSALS_MAX 512u
#define TERM          7u
#define TURN_MS       200u
#define MINUTE_MS     60000u

struct fixture {
    struct world world;
    struct controller *controller;
    uint64_t now_ms, sequence, round;
    struct {
        uint64_t id;
        Drover__Command *command;
    } proposals[PROPOSALS_MAX];
    unsigned proposal_count;
    bool migrations_fail;
    uint64_t off_id; /* a host that is powered off; 0: none */
    unsigned migration_count;
    uint32_t pauses_ms[2 * MIGRATION_TRIES_MAX]; /* that the first migrations were allowed */
};

struct vm {
    const char *name, *apart_from, *together_with, *hosts;
    unsigned mib, start_order, ha_priority;
    bool no_ha;
    uint64_t on; /* the host that it runs on; 0: the leader chooses */
};

static void propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    struct fixture *f = owner;
    assert_true(f->proposal_count < PROPOSALS_MAX);
    f->proposals[f->proposal_count].id = proposal_id;
    f->proposals[f->proposal_count++].command = record_copy(command);
}

static void send_confirm(void *owner, uint64_t host_id, const Drover__ConfirmRequest *request)
{
    ((struct fixture *)owner)->round = request->round;
}

static void send_lease_reply(void *owner, uint64_t host_id, const Drover__LeaseReply *reply)
{
}

static unsigned voters(void *owner, uint64_t *ret_ids, unsigned size)
{
    for (unsigned i = 0; i < HOSTS; i++) {
        ret_ids[i] = i + 1;
    }
    return HOSTS;
}

static void note(void *owner, const char *text)
{
}

static bool is_unreachable(void *owner, uint64_t host_id)
{
    return ((struct fixture *)owner)->off_id == host_id;
}

static const struct controller_ops ops = {.propose = propose,
                                          .send_confirm = send_confirm,
                                          .send_lease_reply = send_lease_reply,
                                          .voters = voters,
                                          .is_unreachable = is_unreachable,
                                          .note = note};

static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));
    struct timing timing;
    assert_non_null(f);
    f->now_ms = 100000;
    world_init(&f->world);
    world_hosts(&f->world, HOSTS);
    assert_int_equal(timing_from_lease(5000, &timing, NULL), 0);
    assert_int_equal(controller_create(&timing, 1, &ops, f, &f->controller), 0);
    controller_lead(f->controller, TERM, f->now_ms);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    controller_free(f->controller);
    world_done(&f->world);
    free(f);
    return 0;
}

static void renew_lease(struct fixture *f, const Drover__HostRecord *host)
{
    const struct cluster_vms *vms = cluster_state_host_vms(f->world.state, host->host_id);
    static Drover__VmStatus statuses[VMS_MAX], *list[VMS_MAX];
    Drover__LeaseRequest request = DROVER__LEASE_REQUEST__INIT;
    for (size_t i = 0; i < vms->count; i++) {
        list[i] = &statuses[i];
        drover__vm_status__init(list[i]);
        list[i]->vm_id = vms->at[i]->vm_id;
        list[i]->epoch = vms->at[i]->epoch;
        list[i]->run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
        list[i]->dirty_bytes_per_second = 1;
    }
    request.level = LEVEL_NEWEST;
    request.host_id = host->host_id;
    request.boot_id = host->boot_id;
    request.incarnation = host->incarnation;
    request.sequence = ++f->sequence;
    request.unix_ms = f->world.now_unix_ms;
    request.n_vms = vms->count;
    request.vms = list;
    controller_lease_request(f->controller, f->world.state, &request, f->now_ms);
    for (uint64_t voter = 1; voter <= 2; voter++) {
        Drover__ConfirmReply reply = DROVER__CONFIRM_REPLY__INIT;
        reply.term = TERM;
        reply.round = f->round;
        reply.voter_id = voter;
        reply.confirmed = true;
        controller_confirm_reply(f->controller, f->world.state, &reply, f->now_ms);
    }
}

/* What the hosts do about a command. */
static void carry_out(struct fixture *f, const Drover__Command *command)
{
    struct world *world = &f->world;
    if (command->what_case == DROVER__COMMAND__WHAT_VM_ASSIGN) {
        const Drover__VmRecord *vm = world_vm(world, command->vm_assign->vm_id);
        assert_done(world_started(world, vm->vm_id, vm->epoch, vm->owner_host_id));
    } else if (command->what_case == DROVER__COMMAND__WHAT_MIGRATION_BEGIN) {
        uint64_t vm_id = command->migration_begin->vm_id;
        if (f->migration_count < 2 * MIGRATION_TRIES_MAX) {
            f->pauses_ms[f->migration_count] = command->migration_begin->max_downtime_ms;
        }
        f->migration_count++;
        assert_done(world_ready(world, vm_id));
        assert_done(f->migrations_fail
                        ? world_abort(world, vm_id, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE)
                        : world_migrated(world, vm_id));
    }
}

/* No command of the leader's may be refused. */
static void pass(struct fixture *f, uint64_t ms)
{
    for (uint64_t end_ms = f->now_ms + ms; f->now_ms < end_ms; f->now_ms += TURN_MS) {
        f->world.now_unix_ms += TURN_MS;
        for (uint64_t host_id = 1; host_id <= HOSTS; host_id++) {
            if (world_host(&f->world, host_id)->state == DROVER__HOST_STATE__HOST_STATE_UP) {
                renew_lease(f, world_host(&f->world, host_id));
            }
        }
        (void)controller_tick(f->controller, f->world.state, f->now_ms);
        for (unsigned i = 0; i < f->proposal_count; i++) {
            f->proposals[i].command->at_unix_ms = f->world.now_unix_ms;
            assert_done(world_apply(&f->world, f->proposals[i].command));
            controller_proposal_done(f->controller, f->proposals[i].id, 0, f->now_ms);
            carry_out(f, f->proposals[i].command);
            record_free(f->proposals[i].command);
        }
        f->proposal_count = 0;
    }
}

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)(text != NULL ? text : "");
}

static uint64_t create(struct fixture *f, struct vm vm)
{
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    spec.name = text_of(vm.name);
    spec.apart_from = text_of(vm.apart_from);
    spec.together_with = text_of(vm.together_with);
    spec.hosts = text_of(vm.hosts);
    spec.kernel = text_of("/boot/vmlinuz");
    spec.memory_bytes = (vm.mib != 0 ? vm.mib : 64) * MIB;
    spec.start_order = vm.start_order;
    spec.ha_priority = vm.ha_priority;
    spec.cpus = 1;
    spec.ha = !vm.no_ha;
    order.spec = &spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &order;
    assert_done(world_apply(&f->world, &command));
    uint64_t vm_id = f->world.result.result_id;
    if (vm.on != 0) {
        assert_done(world_assign(&f->world, vm_id, vm.on));
        assert_done(world_started(&f->world, vm_id, 1, vm.on));
    }
    return vm_id;
}

/* Leaves the host so much free memory. */
static void fill(struct fixture *f, uint64_t host_id, unsigned free_mib)
{
    char name[16], host[16];
    (void)snprintf(name, sizeof(name), "filler%u", (unsigned)host_id);
    (void)snprintf(host, sizeof(host), "host%u", (unsigned)host_id);
    (void)create(f, (struct vm){name, .hosts = host, .mib = 1024 - free_mib, .on = host_id});
}

static uint64_t host_of(const struct fixture *f, uint64_t vm_id)
{
    return world_vm(&f->world, vm_id)->owner_host_id;
}

static void lose(struct fixture *f, uint64_t host_id)
{
    assert_done(world_host_dead(&f->world, host_id, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
}

static bool any_host(const void *owner, uint64_t host_id)
{
    return true;
}

static void test_scarce_memory_goes_by_ha_priority_and_else_by_start_order(void **state)
{
    struct fixture *f = *state;
    fill(f, 1, 300);
    fill(f, 2, 300);
    uint64_t test = create(f, (struct vm){"test", .mib = 250, .on = 3});
    uint64_t demoted = create(f, (struct vm){"demoted", .mib = 250, .start_order = 1, .ha_priority = 9, .on = 3});
    uint64_t dc = create(f, (struct vm){"dc", .mib = 250, .start_order = 2, .on = 3});
    uint64_t db = create(f, (struct vm){"db", .mib = 250, .ha_priority = 1, .on = 3});
    lose(f, 3);
    pass(f, 10000);
    assert_true(host_of(f, db) != 0 && host_of(f, dc) != 0);
    assert_true(host_of(f, test) == 0 && host_of(f, demoted) == 0);
    assert_int_equal(world_event_count(&f->world, "vm.waiting"), 2);
}

static void test_a_drain_finds_the_only_fit(void **state)
{
    struct fixture *f = *state;
    fill(f, 2, 700);
    fill(f, 3, 400);
    uint64_t web = create(f, (struct vm){"web", .mib = 350, .on = 1});
    uint64_t db = create(f, (struct vm){"db", .mib = 650, .on = 1});
    assert_done(world_host_drain(&f->world, 1, true));
    pass(f, 5000);
    assert_int_equal(host_of(f, db), 2);
    assert_int_equal(host_of(f, web), 3);
}

/* Placed one by one in the order of their ids, the large VM would have no host. */
static void test_failover_capacity_is_judged_as_the_leader_plans(void **state)
{
    struct fixture *f = *state;
    struct failover_forecast loss;
    uint64_t web = create(f, (struct vm){"web", .mib = 350, .on = 1});
    uint64_t db = create(f, (struct vm){"db", .mib = 650, .on = 1});
    (void)create(f, (struct vm){"small", .mib = 20, .on = 2});
    (void)create(f, (struct vm){"medium", .mib = 600, .on = 3});
    (void)create(f, (struct vm){"other", .mib = 300, .on = 2});
    assert_int_equal(failover_forecast(f->world.state, &(struct placement_view){.usable = any_host}, 1, &loss), 0);
    assert_int_equal(loss.losses, 1);
    lose(f, 1);
    pass(f, 2000);
    assert_true(host_of(f, db) == 2 && host_of(f, web) == 3);
}

static void test_vms_that_start_at_once_keep_their_rules(void **state)
{
    struct fixture *f = *state;
    fill(f, 2, 500);
    fill(f, 3, 300);
    uint64_t db1 = create(f, (struct vm){"db1", .apart_from = "db2"});
    uint64_t db2 = create(f, (struct vm){"db2", .apart_from = "db1"});
    uint64_t app = create(f, (struct vm){"app", .mib = 400});
    uint64_t cache = create(f, (struct vm){"cache", .together_with = "app", .mib = 400});
    pass(f, 2000);
    assert_true(host_of(f, db1) != 0 && host_of(f, db2) != 0 && host_of(f, db1) != host_of(f, db2));
    assert_true(host_of(f, app) == 1 && host_of(f, cache) == 1);
}

static void test_a_pair_stays_together_in_a_drain_on_the_way_back_and_in_a_failover(void **state)
{
    struct fixture *f = *state;
    uint64_t app = create(f, (struct vm){"app", .on = 1});
    uint64_t cache = create(f, (struct vm){"cache", .together_with = "app", .on = 1});
    assert_done(world_host_drain(&f->world, 1, true));
    pass(f, 5000);
    assert_true(host_of(f, app) > 1 && host_of(f, app) == host_of(f, cache));
    assert_done(world_host_drain(&f->world, 1, false));
    pass(f, 20000);
    assert_true(host_of(f, app) == 1 && host_of(f, cache) == 1);
    lose(f, 1);
    pass(f, 2000);
    assert_true(host_of(f, app) > 1 && host_of(f, app) == host_of(f, cache));
}

static void test_a_restart_leaves_a_host_that_breaks_a_rule(void **state)
{
    struct fixture *f = *state;
    Drover__VmRestart restart = DROVER__VM_RESTART__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)create(f, (struct vm){"dc1", .on = 1});
    restart.vm_id = create(f, (struct vm){"dc2", .apart_from = "dc1", .on = 1});
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = &restart;
    assert_done(world_apply(&f->world, &command));
    assert_done(world_stopped(&f->world, restart.vm_id, 1, 1, false));
    pass(f, 2000);
    assert_in_range(host_of(f, restart.vm_id), 2, 3);
}

static void test_a_broken_rule_is_repaired_by_one_migration(void **state)
{
    struct fixture *f = *state;
    uint64_t dc1 = create(f, (struct vm){"dc1", .on = 1});
    uint64_t dc2 = create(f, (struct vm){"dc2", .apart_from = "dc1", .mib = 512, .on = 1});
    pass(f, 5 * MINUTE_MS);
    assert_int_not_equal(host_of(f, dc1), host_of(f, dc2));
    assert_int_equal(f->migration_count, 1);
    assert_non_null(strstr(world_event_text(&f->world, "migration.automatic"), "'dc2' should run apart from VM 'dc1'"));
}

static void test_rules_that_cannot_all_be_kept_move_nothing(void **state)
{
    struct fixture *f = *state;
    (void)create(f, (struct vm){"a", .apart_from = "b,c,d", .on = 1});
    (void)create(f, (struct vm){"b", .apart_from = "c,d", .on = 2});
    (void)create(f, (struct vm){"c", .apart_from = "d", .on = 3});
    (void)create(f, (struct vm){"d", .on = 3});
    pass(f, 5 * MINUTE_MS);
    assert_int_equal(f->migration_count, 0);
}

static void test_a_repair_that_fails_rests_and_balance_off_repairs_nothing(void **state)
{
    struct fixture *f = *state;
    Drover__ClusterSet set = DROVER__CLUSTER_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)create(f, (struct vm){"dc1", .on = 1});
    (void)create(f, (struct vm){"dc2", .apart_from = "dc1", .on = 1});
    f->migrations_fail = true;
    pass(f, 10 * MINUTE_MS);
    assert_int_equal(f->migration_count, 2); /* once with each VM */
    set.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE;
    set.value = DROVER__BALANCE__BALANCE_OFF;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &set;
    assert_done(world_apply(&f->world, &command));
    f->world.now_unix_ms += UINT64_C(120) * MINUTE_MS;
    pass(f, 3 * MINUTE_MS);
    assert_int_equal(f->migration_count, 2);
}

static void test_undrain_can_leave_the_vms_where_they_are(void **state)
{
    struct fixture *f = *state;
    Drover__HostDrain undrain = DROVER__HOST_DRAIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    uint64_t web = create(f, (struct vm){"web", .on = 1});
    assert_done(world_host_drain(&f->world, 1, true));
    pass(f, 5000);
    undrain.host_id = 1;
    undrain.no_return = true;
    command.what_case = DROVER__COMMAND__WHAT_HOST_DRAIN;
    command.host_drain = &undrain;
    assert_done(world_apply(&f->world, &command));
    pass(f, MINUTE_MS);
    assert_int_not_equal(host_of(f, web), 1);
    assert_false(world_host(&f->world, 1)->draining);
}

static void test_failed_migrations_get_longer_pauses_and_then_end(void **state)
{
    static const uint32_t pauses_ms[MIGRATION_TRIES_MAX] = {0, 600, 1200, 2500, 5000, 5000, 5000, 5000, 5000, 5000};
    struct fixture *f = *state;
    uint64_t busy = create(f, (struct vm){"busy", .on = 1});
    f->migrations_fail = true;
    assert_done(world_host_drain(&f->world, 1, true));
    pass(f, 15 * MINUTE_MS);
    assert_int_equal(f->migration_count, MIGRATION_TRIES_MAX);
    assert_memory_equal(f->pauses_ms, pauses_ms, sizeof(pauses_ms));
    assert_true(migration_tries_exhausted(world_vm(&f->world, busy)));
    assert_int_equal(world_event_count(&f->world, "migration.gave_up"), 1);
    assert_int_equal(world_event_count(&f->world, "migration.automatic"), 0);

    f->migrations_fail = false;
    assert_done(world_host_drain(&f->world, 1, true));
    pass(f, MINUTE_MS);
    assert_int_not_equal(host_of(f, busy), 1);
    assert_int_equal(f->pauses_ms[MIGRATION_TRIES_MAX], 0);
    assert_int_equal(migration_tries_made(world_vm(&f->world, busy)), 0);
}

static void test_hundreds_of_waiting_vms_do_not_hold_up_one_that_fits(void **state)
{
    struct fixture *f = *state;
    f->world.fills = true;
    for (unsigned i = 0; i < 300; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "large%u", i);
        (void)create(f, (struct vm){name, .mib = 2048});
    }
    pass(f, 2000);
    uint64_t small = create(f, (struct vm){.name = "small"});
    pass(f, 2000);
    assert_int_not_equal(host_of(f, small), 0);
}

static void test_a_restart_is_refused_if_no_host_could_start_the_changed_vm(void **state)
{
    struct fixture *f = *state;
    const struct placement_view view = {.usable = any_host};
    struct error err = {0};
    fill(f, 2, 100);
    fill(f, 3, 100);
    const Drover__VmRecord *vm = world_vm(&f->world, create(f, (struct vm){"web", .mib = 600, .on = 1}));
    Drover__VmSpec spec = *vm->spec;
    spec.memory_bytes = 1024 * MIB; /* with the memory that it frees */
    assert_int_equal(placement_check_restart(f->world.state, &view, vm, &spec, &err), 0);
    spec.memory_bytes = 1025 * MIB;
    assert_int_equal(placement_check_restart(f->world.state, &view, vm, &spec, &err), DROVER_ENOCAPACITY);
    assert_string_equal(err.reason, "no_host_for_restart");
    spec = *vm->spec;
    spec.not_hosts = text_of("host1");
    assert_int_equal(placement_check_restart(f->world.state, &view, vm, &spec, &err), DROVER_ENOCAPACITY);
    spec = *vm->spec;
    spec.cpu_affinity = text_of("7");
    assert_int_equal(placement_check_restart(f->world.state, &view, vm, &spec, &err), DROVER_ENOCAPACITY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void test_a_blocked_drain_fails_and_the_host_keeps_draining(void **state)
{
    struct fixture *f = *state;
    fill(f, 2, 100);
    fill(f, 3, 100);
    uint64_t db = create(f, (struct vm){"db", .mib = 500, .on = 1});
    assert_done(world_host_drain(&f->world, 1, true));
    pass(f, 14 * MINUTE_MS);
    assert_string_equal(world_host(&f->world, 1)->drain->problem, "");
    controller_lead(f->controller, TERM, f->now_ms);
    pass(f, 2 * MINUTE_MS);
    assert_string_equal(world_host(&f->world, 1)->drain->problem, "task_drain_stalled");
    assert_done(world_stopped(&f->world, 1, 1, 2, true));
    pass(f, MINUTE_MS);
    assert_int_equal(host_of(f, db), 2);
}

static void leave(struct fixture *f, uint64_t host_id)
{
    Drover__HostLeft order = DROVER__HOST_LEFT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.host_id = host_id;
    order.incarnation = world_host(&f->world, host_id)->incarnation;
    order.leaving_index = world_host(&f->world, host_id)->leaving_index;
    command.what_case = DROVER__COMMAND__WHAT_HOST_LEFT;
    command.host_left = &order;
    assert_done(world_apply(&f->world, &command));
}

/* VMs 1 to 4 ran on host 2: 3 may run only there, and 4 has no HA. After the shutdown, host 1 boots. */
static void shut_down_and_boot_one(struct fixture *f)
{
    Drover__ClusterShutdown order = DROVER__CLUSTER_SHUTDOWN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)create(f, (struct vm){"web", .on = 2});
    (void)create(f, (struct vm){"db", .on = 2});
    (void)create(f, (struct vm){"pinned", .hosts = "host2", .on = 2});
    (void)create(f, (struct vm){"plain", .no_ha = true, .on = 2});
    order.leaving = DROVER__HOST_LEAVING__HOST_LEAVING_STOP;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SHUTDOWN;
    command.cluster_shutdown = &order;
    assert_done(world_apply(&f->world, &command));
    for (uint64_t vm_id = 1; vm_id <= 3; vm_id++) {
        assert_done(world_stopped(&f->world, vm_id, 1, 2, false));
    }
    for (uint64_t host_id = 1; host_id <= HOSTS && !world_host(&f->world, host_id)->witness; host_id++) {
        leave(f, host_id);
    }
    pass(f, 11 * MINUTE_MS);
    assert_done(world_host_up(&f->world, 1, "second", "a"));
    leave(f, 1);
    pass(f, 4 * MINUTE_MS);
    assert_int_equal(world_event_count(&f->world, "vm.waiting"), 0);
}

static void test_vms_start_beside_a_witness_once_the_other_host_is_off(void **state)
{
    struct fixture *f = *state;
    ((Drover__HostRecord *)(uintptr_t)world_host(&f->world, 3))->witness = true;
    shut_down_and_boot_one(f);
    pass(f, 2 * MINUTE_MS);
    assert_int_equal(world_event_count(&f->world, "vm.waiting"), 3);
    f->off_id = 2;
    pass(f, 4 * MINUTE_MS);
    assert_int_not_equal(world_host(&f->world, 1)->leaving, DROVER__HOST_LEAVING__HOST_LEAVING_NO);
    pass(f, 2 * MINUTE_MS);
    assert_int_equal(world_event_count(&f->world, "host.not_booted"), 1);
    assert_done(world_host_up(&f->world, 1, "second", "a"));
    pass(f, 10000);
    assert_int_equal(host_of(f, 1), 1);
}

static void test_vms_spread_over_the_booted_hosts_and_the_rest_raise_alerts(void **state)
{
    struct fixture *f = *state;
    f->off_id = 2;
    shut_down_and_boot_one(f);
    assert_done(world_host_up(&f->world, 3, "second", "a"));
    pass(f, 1000);
    assert_done(world_host_up(&f->world, 1, "second", "a"));
    pass(f, 2000);
    assert_true(host_of(f, 1) != 0 && host_of(f, 2) != 0 && host_of(f, 1) != host_of(f, 2));
    pass(f, MINUTE_MS);
    assert_int_equal(world_event_count(&f->world, "vm.waiting"), 1);
    pass(f, 11 * MINUTE_MS);
    assert_int_equal(world_event_count(&f->world, "vm.waiting"), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_scarce_memory_goes_by_ha_priority_and_else_by_start_order),
        TEST(test_a_drain_finds_the_only_fit),
        TEST(test_a_blocked_drain_fails_and_the_host_keeps_draining),
        TEST(test_vms_start_beside_a_witness_once_the_other_host_is_off),
        TEST(test_vms_spread_over_the_booted_hosts_and_the_rest_raise_alerts),
        TEST(test_failover_capacity_is_judged_as_the_leader_plans),
        TEST(test_vms_that_start_at_once_keep_their_rules),
        TEST(test_a_pair_stays_together_in_a_drain_on_the_way_back_and_in_a_failover),
        TEST(test_a_restart_leaves_a_host_that_breaks_a_rule),
        TEST(test_a_broken_rule_is_repaired_by_one_migration),
        TEST(test_rules_that_cannot_all_be_kept_move_nothing),
        TEST(test_a_repair_that_fails_rests_and_balance_off_repairs_nothing),
        TEST(test_undrain_can_leave_the_vms_where_they_are),
        TEST(test_failed_migrations_get_longer_pauses_and_then_end),
        TEST(test_hundreds_of_waiting_vms_do_not_hold_up_one_that_fits),
        TEST(test_a_restart_is_refused_if_no_host_could_start_the_changed_vm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
