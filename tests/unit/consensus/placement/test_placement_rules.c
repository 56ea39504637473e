/* SPDX-License-Identifier: Apache-2.0 */
/* Hosts that a VM may use, its company, and what the loss of hosts leaves of that. */
#include <stdio.h>
#include <string.h>

#include "consensus/placement/failover.h"
#include "consensus/placement/ha.h"
#include "consensus/placement/placement.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/late_report.h"
#include "tests/unit/support/unit.h"

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 0;
}

static const struct placement_view view = {.usable = any_host};

/* A VM that no host has, with what its description says. */
struct plan {
    const char *name, *apart_from, *together_with, *hosts, *not_hosts, *cpu_affinity;
    unsigned mib, cpus;
    bool no_ha;
};

static int create(struct world *world, struct plan plan)
{
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    const struct {
        char **at;
        const char *text;
    } texts[] = {{&spec.name, plan.name},         {&spec.apart_from, plan.apart_from},
                 {&spec.hosts, plan.hosts},       {&spec.together_with, plan.together_with},
                 {&spec.not_hosts, plan.not_hosts}, {&spec.cpu_affinity, plan.cpu_affinity},
                 {&spec.kernel, "/boot/vmlinuz"}};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        *texts[i].at = (char *)(uintptr_t)(texts[i].text != NULL ? texts[i].text : "");
    }
    spec.memory_bytes = (plan.mib != 0 ? plan.mib : 128) * MIB;
    spec.cpus = plan.cpus != 0 ? plan.cpus : 1;
    spec.ha = !plan.no_ha;
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    order.spec = &spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &order;
    return world_apply(world, &command);
}

/* The same, and gives it to the host that is chosen, which is returned. */
static uint64_t place(struct world *world, struct plan plan)
{
    assert_done(create(world, plan));
    uint64_t vm_id = world->result.result_id;
    uint64_t host_id =
        placement_choose(world->state, &view, world_vm(world, vm_id), 0, NULL);
    if (host_id != 0) {
        assert_done(world_assign(world, vm_id, host_id));
        assert_done(world_started(world, vm_id, 1, host_id));
    }
    return host_id;
}

static struct world *hosts(void **state, unsigned count)
{
    struct world *world = *state;
    world_hosts(world, count);
    return world;
}

static void test_vm_runs_only_where_it_may(void **state)
{
    struct world *world = hosts(state, 3);
    assert_int_equal(place(world, (struct plan){"a", .hosts = "host3"}), 3);
    assert_int_equal(place(world, (struct plan){"b", .hosts = "host3"}), 3);
    assert_int_equal(place(world, (struct plan){"c", .not_hosts = "host1,host2"}), 3);
    assert_int_equal(place(world, (struct plan){"d", .hosts = "host2,host3", .not_hosts = "host1"}), 2);
    /* Not by the word of a person either. */
    struct error err = {0};
    assert_int_equal(placement_check(world->state, &view, world_vm(world, 1), 2, &err),
                     DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "not_hosts"));
    assert_refused(world_begin(world, 1, 2), DROVER_EWRONGSTATE);
}

static void test_company_is_kept_whenever_possible(void **state)
{
    struct world *world = hosts(state, 3);
    assert_int_equal(place(world, (struct plan){"db1", .mib = 128}), 1);
    assert_int_equal(place(world, (struct plan){"big", .hosts = "host2", .mib = 512}), 2);
    assert_int_equal(place(world, (struct plan){"big3", .hosts = "host3", .mib = 640}), 3);
    /* Most memory is left where it must not go. */
    assert_int_equal(place(world, (struct plan){"db2", .apart_from = "db1"}), 2);
    assert_int_equal(place(world, (struct plan){"cache", .together_with = "db2"}), 2);
    /* The wish of one counts for both. */
    assert_int_equal(place(world, (struct plan){"db3", .apart_from = "db1,db2"}), 3);
    /* Rather together than not at all. */
    assert_done(world_host_drain(world, 3, true));
    assert_int_equal(place(world, (struct plan){"db4", .apart_from = "db1,db2"}), 1);
}

static void test_descriptions_that_make_no_sense_are_refused(void **state)
{
    struct world *world = hosts(state, 3);
    assert_refused(create(world, (struct plan){"a", .hosts = "host1,"}), DROVER_EBADINPUT);
    assert_refused(create(world, (struct plan){"a", .apart_from = "b c"}), DROVER_EBADINPUT);
    assert_refused(create(world, (struct plan){"a", .hosts = "host1", .not_hosts = "host1"}),
                   DROVER_EBADINPUT);
    assert_refused(create(world, (struct plan){"a", .apart_from = "b", .together_with = "b"}),
                   DROVER_EBADINPUT);
    assert_refused(create(world, (struct plan){"a", .hosts = "host9"}), DROVER_ENOTFOUND);
}

/* ---- losses ------------------------------------------------------------------------ */

static struct failover_forecast losses(const struct world *world, unsigned most)
{
    struct failover_forecast loss;
    assert_int_equal(failover_forecast(world->state, &view, most, &loss), 0);
    return loss;
}

static void test_losses_are_counted_until_a_vm_has_no_place(void **state)
{
    struct world *world = hosts(state, 5); /* 1 GiB each */
    static const char *const names[] = {"a", "b", "c", "d", "e"};
    for (unsigned i = 0; i < 5; i++) {
        (void)place(world, (struct plan){names[i], .mib = 384});
    }
    struct failover_forecast loss = losses(world, 3);
    assert_int_equal(loss.losses, 2); /* two fit on a host: the three that are left take all five */
    assert_true(loss.limit.vm_id != 0 && loss.limit_host_ids[2] != 0);
    assert_int_equal(losses(world, 1).losses, 1);
    assert_int_equal(losses(world, 1).limit.vm_id, 0); /* more was not asked */
}

static void test_vm_that_is_bound_to_a_host_does_not_survive_it(void **state)
{
    struct world *world = hosts(state, 3);
    (void)place(world, (struct plan){"a", .hosts = "host2"});
    struct failover_forecast loss = losses(world, 3);
    assert_int_equal(loss.losses, 0);
    assert_int_equal(loss.limit.vm_id, 1);
    assert_int_equal(loss.limit_host_ids[0], 2);
}

static void test_vm_that_is_bound_to_processors_needs_them_elsewhere(void **state)
{
    struct world *world = hosts(state, 3);
    uint32_t cpus = world_host(world, 1)->cpus;
    char last[16], none[16];
    (void)snprintf(last, sizeof(last), "0-%u", cpus - 1);
    (void)snprintf(none, sizeof(none), "0,%u", cpus);
    assert_int_equal(place(world, (struct plan){"a", .cpu_affinity = last, .cpus = 64}), 1);
    assert_int_equal(losses(world, 1).losses, 1); /* slow, but it runs */
    assert_int_not_equal(place(world, (struct plan){"b", .cpu_affinity = none}), 0);
    assert_int_equal(losses(world, 1).losses, 0);
}

/* The target says that it can't take the VM. */
static void fail_on(struct world *world, uint64_t vm_id, uint64_t host_id)
{
    assert_done(world_begin(world, vm_id, host_id));
    Drover__MigrationAbort abort = DROVER__MIGRATION_ABORT__INIT;
    abort.vm_id = vm_id;
    abort.next_epoch = world_vm(world, vm_id)->migration->next_epoch;
    abort.host_id = host_id;
    abort.incarnation = world_host(world, host_id)->incarnation;
    abort.by = DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET;
    abort.unable = true;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_ABORT;
    command.migration_abort = &abort;
    assert_done(world_apply(world, &command));
}

static void test_host_that_could_not_take_a_vm_is_no_place_for_it(void **state)
{
    struct world *world = hosts(state, 3);
    assert_int_equal(place(world, (struct plan){"a", .cpus = 1}), 1);
    fail_on(world, 1, 2);
    assert_int_equal(losses(world, 1).losses, 1);
    fail_on(world, 1, 3);
    assert_int_equal(losses(world, 1).losses, 0);
}

static void test_vm_without_ha_is_no_loss(void **state)
{
    struct world *world = hosts(state, 3);
    (void)place(world, (struct plan){"a", .hosts = "host2", .no_ha = true});
    assert_int_equal(losses(world, 1).losses, 1);
}

/* ---- strict ------------------------------------------------------------------------ */

static void set_strict(struct world *world, uint64_t value)
{
    Drover__ClusterSet set = DROVER__CLUSTER_SET__INIT;
    set.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_STRICT;
    set.value = value;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &set;
    assert_done(world_apply(world, &command));
}

static void test_strict_starts_only_what_could_be_restarted(void **state)
{
    struct world *world = hosts(state, 3);
    static const char *const names[] = {"a", "b", "c", "d"};
    set_strict(world, 1);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_not_equal(place(world, (struct plan){names[i], .mib = 512}), 0);
    }
    /* It takes the room that another one needs. */
    assert_refused(create(world, (struct plan){"e", .mib = 512, .no_ha = true}), DROVER_ENOCAPACITY);
    assert_non_null(strstr(world->result.text, "strict"));
    assert_refused(create(world, (struct plan){"e", .mib = 512}), DROVER_ENOCAPACITY);
    assert_refused(create(world, (struct plan){"e", .hosts = "host3"}), DROVER_ENOCAPACITY);
    assert_non_null(strstr(world->result.text, "strict"));
    set_strict(world, 0);
    assert_done(create(world, (struct plan){"e", .mib = 512}));
}

/* Only a start shows whether the storage was corrected, so a refusal would last forever. */
static void test_strict_admits_late_writes_but_ha_is_inactive(void **state)
{
    struct world *world = hosts(state, 3);
    struct failover_forecast forecast;
    set_strict(world, 1);
    uint64_t host_id = place(world, (struct plan){.name = "a"});
    assert_done(world_apply(world, late_report(world->state, 1, DROVER__LATE_CAUSE__LATE_SOFT_NFS)));
    assert_done(world_wanted(world, 1, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, 1, 1, host_id, true));
    assert_done(world_wanted(world, 1, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    assert_done(world_assign(world, 1, host_id));
    assert_done(failover_forecast(world->state, &view, 1, &forecast));
    assert_int_equal(forecast.losses, 0);
    assert_int_equal(forecast.limit.cause, HA_CAUSE_LATE_WRITES);
    assert_done(world_apply(world, late_report(world->state, 1, DROVER__LATE_CAUSE__LATE_NONE)));
    assert_done(failover_forecast(world->state, &view, 1, &forecast));
    assert_int_equal(forecast.losses, 1);
}

/* A file with many VMs is admitted before the leader gives the first one a host. */
static void test_strict_counts_what_is_about_to_start(void **state)
{
    struct world *world = hosts(state, 3);
    static const char *const names[] = {"a", "b", "c", "d"};
    set_strict(world, 1);
    for (unsigned i = 0; i < 4; i++) {
        assert_done(create(world, (struct plan){names[i], .mib = 512}));
    }
    assert_refused(create(world, (struct plan){"e", .mib = 512}), DROVER_ENOCAPACITY);
    assert_refused(create(world, (struct plan){"e", .mib = 1024}), DROVER_ENOCAPACITY);
    assert_non_null(strstr(world->result.text, "strict"));
    assert_done(world_wanted(world, 1, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(create(world, (struct plan){"e", .mib = 512}));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_vm_runs_only_where_it_may),
        TEST(test_company_is_kept_whenever_possible),
        TEST(test_descriptions_that_make_no_sense_are_refused),
        TEST(test_losses_are_counted_until_a_vm_has_no_place),
        TEST(test_vm_that_is_bound_to_a_host_does_not_survive_it),
        TEST(test_vm_that_is_bound_to_processors_needs_them_elsewhere),
        TEST(test_host_that_could_not_take_a_vm_is_no_place_for_it),
        TEST(test_vm_without_ha_is_no_loss),
        TEST(test_strict_starts_only_what_could_be_restarted),
        TEST(test_strict_counts_what_is_about_to_start),
        TEST(test_strict_admits_late_writes_but_ha_is_inactive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
