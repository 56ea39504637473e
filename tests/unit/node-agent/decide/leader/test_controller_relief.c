/* SPDX-License-Identifier: Apache-2.0 */
/* Overload relief from the hosts' reports to the migration, the memory budget, and replica pairs. Hosts have 8 CPUs. */
#include <stdio.h>
#include <string.h>

#include "consensus/placement/memory_budget.h"
#include "consensus/placement/relief.h"
#include "node-agent/decide/leader/controller.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/load_world.h"
#include "tests/unit/support/unit.h"

#define MINUTE  LOAD_WORLD_MINUTE_MS
#define HOUR    LOAD_WORLD_HOUR_MS
#define TEXT(s) ((char *)(uintptr_t)(s))

static int setup(void **state)
{
    static struct load_world l;
    load_world_init(&l, 3, 8);
    *state = &l;
    return 0;
}

static int teardown(void **state)
{
    load_world_done(*state);
    return 0;
}

static uint64_t add(struct load_world *l, uint32_t cpus, uint64_t gib, uint64_t host_id, double demand)
{
    return load_world_vm(l, load_world_spec(cpus, gib), host_id, demand);
}

static uint64_t host_of(const struct load_world *l, uint64_t vm_id)
{
    return world_vm(&l->f.world, vm_id)->owner_host_id;
}

/* Host 1 has a demand of 10 CPUs. Returns the VM whose migration alone ends that. */
static uint64_t overload(struct load_world *l, Drover__VmSpec cheap)
{
    Drover__VmSpec pinned = load_world_spec(6, 8);
    pinned.hosts = TEXT("host1");
    (void)load_world_vm(l, pinned, 1, 6);
    return load_world_vm(l, cheap, 1, 4);
}

static void set_mode(struct load_world *l, Drover__Balance mode)
{
    assert_done(failing_world_set(&l->f, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE, mode));
}

static void test_the_cheapest_set_leaves_within_five_minutes_and_says_why(void **state)
{
    struct load_world *l = *state;
    uint64_t large = add(l, 4, 64, 1, 4), small = add(l, 2, 4, 1, 2), other = add(l, 2, 8, 1, 2);
    uint64_t medium = add(l, 2, 32, 1, 2), idle = add(l, 2, 1, 1, 0.01);
    load_world_pass(l, MINUTE);
    assert_int_equal(l->f.migrations, 0);
    load_world_pass(l, 2 * MINUTE);
    assert_true(host_of(l, small) != 1 && host_of(l, other) != 1);
    assert_true(host_of(l, large) == 1 && host_of(l, medium) == 1 && host_of(l, idle) == 1);
    load_world_pass(l, 2 * HOUR);
    assert_int_equal(l->f.migrations, 2);
    assert_int_equal(world_event_count(&l->f.world, "migration.automatic"), 2);
    assert_int_equal(world_event_count(&l->f.world, "host.overloaded"), 0);
    const char *text = world_event_text(&l->f.world, "migration.automatic");
    assert_non_null(strstr(text, "overloaded (VMs wait for a CPU "));
    assert_non_null(strstr(text, "'drover vm migrate vm3 --to host1'"));
    assert_non_null(strstr(text, "'drover cluster balance --mode suggest'"));
}

static void test_mild_contention_must_last_three_minutes(void **state)
{
    struct load_world *l = *state;
    uint64_t vm_id = overload(l, load_world_spec(4, 8));
    l->demand[1] = 5;
    l->demand[vm_id] = 2.6;
    load_world_pass(l, 2 * MINUTE + MINUTE / 2);
    assert_int_equal(l->f.migrations, 0);
    load_world_pass(l, 2 * MINUTE + MINUTE / 2);
    assert_int_not_equal(host_of(l, vm_id), 1);
}

static void test_vms_that_belong_together_leave_together(void **state)
{
    struct load_world *l = *state;
    Drover__VmSpec partner = load_world_spec(1, 4);
    uint64_t vm_id = overload(l, load_world_spec(4, 8));
    partner.together_with = TEXT("vm2");
    uint64_t partner_id = load_world_vm(l, partner, 1, 0);
    load_world_pass(l, 5 * MINUTE);
    assert_true(host_of(l, vm_id) != 1 && host_of(l, partner_id) == host_of(l, vm_id));
    load_world_pass(l, 2 * HOUR);
    assert_int_equal(l->f.migrations, 2);
}

static void test_an_excluded_vm_leaves_only_for_a_drain(void **state)
{
    struct load_world *l = *state;
    Drover__VmSpec spec = load_world_spec(6, 8);
    spec.no_balance = true;
    uint64_t one = load_world_vm(l, spec, 1, 6), other = load_world_vm(l, spec, 1, 6);
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
    assert_done(world_host_drain(&l->f.world, 1, true));
    load_world_pass(l, 5 * MINUTE);
    assert_true(host_of(l, one) != 1 && host_of(l, other) != 1);
}

static void test_a_pinned_partner_holds_its_group(void **state)
{
    struct load_world *l = *state;
    Drover__VmSpec spec = load_world_spec(4, 8);
    spec.together_with = TEXT("vm1");
    (void)overload(l, spec);
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
}

static void test_a_vm_stays_until_its_shared_disk_is_backed_up(void **state)
{
    struct load_world *l = *state;
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *list = &disk;
    Drover__VmSpec spec = load_world_spec(4, 8);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupSet target = DROVER__BACKUP_SET__INIT;
    Drover__BackupBegin begin = DROVER__BACKUP_BEGIN__INIT;
    Drover__BackupWord progress = DROVER__BACKUP_WORD__INIT;
    disk.path = TEXT("/srv/files.img");
    disk.format = TEXT("raw");
    spec.disks = &list;
    spec.n_disks = 1;
    begin.vm_id = overload(l, spec);
    begin.uid = TEXT("0123456789abcdef");
    target.folder = TEXT("/srv/backup");
    target.key = TEXT("abc");
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &target;
    assert_done(world_apply(&l->f.world, &command));
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_BEGIN;
    command.backup_begin = &begin;
    assert_done(world_apply(&l->f.world, &command));
    progress.backup_id = l->f.world.result.result_id;
    progress.host_id = 1;
    progress.incarnation = world_host(&l->f.world, 1)->incarnation;
    progress.state = DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING;
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_WORD;
    command.backup_word = &progress;
    assert_done(world_apply(&l->f.world, &command));
    load_world_pass(l, 10 * MINUTE);
    assert_int_equal(l->f.migrations, 0);

    progress.incarnation = world_host(&l->f.world, 1)->incarnation;
    progress.state = DROVER__BACKUP_STATE__BACKUP_STATE_FAILED;
    progress.problem = TEXT("the target is full");
    assert_done(world_apply(&l->f.world, &command));
    load_world_pass(l, 5 * MINUTE);
    assert_int_equal(l->f.migrations, 1);
}

static void test_relief_goes_on_while_a_host_is_down(void **state)
{
    struct load_world *l = *state;
    uint64_t vm_id = overload(l, load_world_spec(4, 8));
    l->f.silent_id = 2;
    load_world_pass(l, 5 * MINUTE);
    assert_int_equal(host_of(l, vm_id), 3);
}

static void test_a_vm_that_fills_a_host_stays_until_there_is_a_larger_one(void **state)
{
    struct load_world *l = *state;
    uint64_t vm_id = add(l, 12, 8, 1, 12);
    load_world_pass(l, 3 * HOUR);
    assert_int_equal(l->f.migrations, 0);
    assert_int_equal(world_event_count(&l->f.world, "host.overloaded"), 1);
    load_world_host(l, 3, 32, 256 * GIB);
    load_world_pass(l, 5 * MINUTE);
    assert_int_equal(host_of(l, vm_id), 3);
}

static void test_nothing_moves_when_all_hosts_are_busy(void **state)
{
    struct load_world *l = *state;
    (void)overload(l, load_world_spec(4, 8));
    (void)add(l, 8, 8, 2, 6.5);
    (void)add(l, 8, 8, 3, 6.5);
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
}

static void test_a_small_gain_is_not_worth_a_migration(void **state)
{
    struct load_world *l = *state;
    uint64_t vm_id = overload(l, load_world_spec(4, 8));
    l->demand[vm_id] = 0.25;
    Drover__VmSpec pinned = load_world_spec(4, 8);
    pinned.hosts = TEXT("host1");
    (void)load_world_vm(l, pinned, 1, 2.5);
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
    l->demand[vm_id] = 1;
    load_world_pass(l, 5 * MINUTE);
    assert_int_not_equal(host_of(l, vm_id), 1);
}

static void test_waiting_for_a_quota_is_no_overload(void **state)
{
    struct load_world *l = *state;
    Drover__VmSpec limited = load_world_spec(8, 8);
    limited.cpu_quota = 400;
    (void)load_world_vm(l, limited, 1, 8);
    (void)add(l, 4, 4, 1, 3.2);
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
    assert_int_equal(world_event_count(&l->f.world, "host.overloaded"), 0);
}

static void test_affinity_rules_and_grades_hold(void **state)
{
    struct load_world *l = *state;
    Drover__VmSpec spec = load_world_spec(4, 8);
    spec.apart_from = TEXT("vm1");
    (void)add(l, 1, 1, 2, 0);
    uint64_t vm_id = overload(l, spec);
    assert_done(failing_world_fault(&l->f, 3, DROVER__HOST_FAULT__HOST_FAULT_MEMORY, false));
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
    assert_done(failing_world_regrade(&l->f, 3, DROVER__REGRADE_ACTION__REGRADE_ACTION_CLEAR));
    load_world_pass(l, 5 * MINUTE);
    assert_int_equal(host_of(l, vm_id), 3);
}

static void test_two_overloaded_hosts_do_not_fill_the_same_target(void **state)
{
    struct load_world *l = *state;
    for (unsigned i = 0; i < 4; i++) {
        (void)add(l, 6, 8, 1 + i % 2, 5.5);
    }
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 1);
}

static void test_the_first_plan_covers_the_whole_demand(void **state)
{
    struct load_world *l = *state;
    struct relief_advice advice;
    set_mode(l, DROVER__BALANCE__BALANCE_SUGGEST);
    for (unsigned i = 0; i < 6; i++) {
        (void)add(l, 2, 4, 1, 2);
    }
    load_world_pass(l, 10 * MINUTE);
    assert_done(controller_relief_advise(l->f.controller, l->f.world.state, l->watch, l->f.now_ms, &advice));
    assert_int_equal(advice.move_count, 3);
}

static void without_schedstat(void *owner, uint64_t host_id, Drover__Figures *report)
{
    (void)owner;
    (void)host_id;
    for (size_t i = 0; i < report->n_vms; i++) {
        report->vms[i]->has_vcpu_times = false;
    }
}

static void test_without_schedstat_pressure_gives_the_demand(void **state)
{
    struct load_world *l = *state;
    uint64_t vm_id = overload(l, load_world_spec(4, 8));
    l->edit = without_schedstat;
    load_world_pass(l, 5 * MINUTE);
    assert_int_not_equal(host_of(l, vm_id), 1);
}

/* A hypervisor below takes half of the time of host 1, which is never idle. */
static void half_stolen(void *owner, uint64_t host_id, Drover__Figures *report)
{
    (void)owner;
    report->host->cpu_ns /= host_id == 1 ? 2 : 1;
    report->host->idle_ns = host_id == 1;
}

static void test_a_host_that_is_never_idle_is_busy(void **state)
{
    struct load_world *l = *state;
    uint64_t vm_id = overload(l, load_world_spec(4, 8));
    l->edit = half_stolen;
    load_world_pass(l, 5 * MINUTE);
    assert_int_not_equal(host_of(l, vm_id), 1);
}

static void without_psi(void *owner, uint64_t host_id, Drover__Figures *report)
{
    without_schedstat(owner, host_id, report);
    report->host->has_pressure = false;
    for (size_t i = 0; i < report->n_vms; i++) {
        report->vms[i]->has_pressure = false;
    }
}

static void test_without_psi_saturated_cpus_count(void **state)
{
    struct load_world *l = *state;
    uint64_t vm_id = overload(l, load_world_spec(4, 8));
    l->edit = without_psi;
    load_world_pass(l, 5 * MINUTE);
    assert_int_not_equal(host_of(l, vm_id), 1);
    assert_non_null(strstr(world_event_text(&l->f.world, "migration.automatic"), "its CPUs are 100 % busy"));
}

/* The VMs of host 1 always wait for memory, and something else takes `*owner` bytes there. */
static void short_of_memory(void *owner, uint64_t host_id, Drover__Figures *report)
{
    report->host->memory_bytes += host_id == 1 ? *(const uint64_t *)owner : 0;
    report->host->memory_pressure = host_id == 1 ? 300 : 0;
    for (size_t i = 0; i < report->n_vms; i++) {
        report->vms[i]->memory_pressure = report->host->memory_pressure;
    }
}

static void test_memory_pressure_counts_only_on_a_full_host(void **state)
{
    struct load_world *l = *state;
    uint64_t taken_bytes = 0, large = add(l, 2, 100, 1, 1), enough = add(l, 2, 32, 1, 1), small = add(l, 2, 8, 1, 1);
    l->edit = short_of_memory;
    l->owner = &taken_bytes;
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
    taken_bytes = 114 * GIB;
    load_world_pass(l, HOUR);
    assert_true(host_of(l, enough) != 1 && host_of(l, large) == 1 && host_of(l, small) == 1);
}

/* The disks of host 1, while more than `calm_vms` VMs run there. */
struct disks {
    uint64_t read_ms, reads_queued; /* the duration of a read, and how many are under way */
    size_t waiters, calm_vms;
    uint64_t at_ms, reads, sum_ms;
};

static void use_disks(void *owner, uint64_t host_id, Drover__Figures *report)
{
    struct disks *disks = owner;
    for (size_t i = 0; i < report->n_vms; i++) {
        report->vms[i]->disk_read_bytes = report->vms[i]->at_ms * 20000;
    }
    if (host_id != 1) {
        return;
    }
    bool calm = report->n_vms <= disks->calm_vms;
    uint64_t ms = (report->host->at_ms - disks->at_ms) * disks->reads_queued;
    disks->at_ms = report->host->at_ms;
    report->host->replica_read_ms = disks->sum_ms += ms;
    report->host->replica_reads = disks->reads += calm ? ms : ms / disks->read_ms;
    report->host->io_pressure = 600;
    for (size_t i = 0; i < report->n_vms && i < disks->waiters; i++) {
        report->vms[i]->io_pressure = 500;
    }
}

/* VMs 1 to 3 on host 1, of which the second is the smallest. Their replicas are on hosts 1 and 2. */
static void add_readers(struct load_world *l, struct disks *disks, bool pinned)
{
    static const char *const names[] = {"one", "two", "three"};
    assert_done(disk_world_storage(&l->f.world, 1, 1000 * GIB, ""));
    assert_done(disk_world_storage(&l->f.world, 2, 1000 * GIB, ""));
    for (unsigned i = 0; i < 3; i++) {
        Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *list = &disk;
        Drover__VmSpec spec = load_world_spec(2, i == 1 ? 4 : 16);
        (void)disk_world_whole(&l->f.world, names[i]);
        disk.disk = TEXT(names[i]);
        spec.disks = &list;
        spec.n_disks = 1;
        spec.hosts = pinned ? TEXT("host1") : spec.hosts;
        (void)load_world_vm(l, spec, 1, 0.5);
    }
    l->edit = use_disks;
    l->owner = disks;
}

static void test_a_reader_leaves_saturated_disks_for_its_other_replica(void **state)
{
    struct load_world *l = *state;
    struct disks disks = {.read_ms = 60, .reads_queued = 24, .waiters = 3, .calm_vms = 2};
    add_readers(l, &disks, false);
    load_world_pass(l, 5 * MINUTE);
    assert_int_equal(host_of(l, 2), 2);
    assert_non_null(
        strstr(world_event_text(&l->f.world, "migration.automatic"), "VMs wait for disk I/O 60 % of the time"));
    load_world_pass(l, 3 * HOUR);
    assert_int_equal(l->f.migrations, 1);
    assert_int_equal(world_event_count(&l->f.world, "host.overloaded"), 0);
}

static void test_io_pressure_on_healthy_disks_is_no_overload(void **state)
{
    static const struct disks cases[] = {
        {.read_ms = 1, .reads_queued = 24, .waiters = 3},  /* guests that sync, on an SSD */
        {.read_ms = 25, .reads_queued = 1, .waiters = 2},  /* one that syncs and one that reads, on a hard disk */
        {.read_ms = 60, .reads_queued = 24, .waiters = 1}, /* one that fills the queue, and hinders nobody */
    };
    struct load_world *l = *state;
    struct disks disks = {0};
    add_readers(l, &disks, false);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        disks = cases[i];
        load_world_pass(l, HOUR);
        assert_int_equal(l->f.migrations, 0);
        assert_int_equal(world_event_count(&l->f.world, "host.overloaded"), 0);
    }
}

static void test_saturated_disks_that_no_vm_can_leave_are_only_reported(void **state)
{
    struct load_world *l = *state;
    struct disks disks = {.read_ms = 60, .reads_queued = 24, .waiters = 3};
    add_readers(l, &disks, true);
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
    assert_non_null(strstr(world_event_text(&l->f.world, "host.overloaded"), "VMs wait for disk I/O 60 % of the time"));
}

static void set_pool(struct load_world *l, uint64_t host_id, uint64_t gib)
{
    l->huge_pool_bytes[host_id] = gib * GIB;
    load_world_host(l, host_id, 8, 256 * GIB);
}

static Drover__VmSpec huge_spec(uint32_t cpus, uint64_t gib)
{
    Drover__VmSpec spec = load_world_spec(cpus, gib);
    spec.huge_pages = true;
    return spec;
}

static void test_a_vm_with_huge_pages_moves_only_to_a_pool(void **state)
{
    struct load_world *l = *state;
    set_pool(l, 1, 8);
    set_pool(l, 2, 6);
    uint64_t vm_id = overload(l, huge_spec(4, 8));
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
    set_pool(l, 3, 8);
    load_world_pass(l, 5 * MINUTE);
    assert_int_equal(host_of(l, vm_id), 3);
}

static void test_a_failover_does_not_overfill_a_pool(void **state)
{
    struct load_world *l = *state;
    set_pool(l, 1, 8);
    set_pool(l, 2, 20);
    set_pool(l, 3, 32);
    for (unsigned i = 0; i < 4; i++) {
        (void)load_world_vm(l, huge_spec(1, 8), 3, 0);
    }
    load_world_pass(l, MINUTE);
    l->f.silent_id = 3;
    load_world_pass(l, 10 * MINUTE);
    assert_true(failing_world_count(&l->f, 1) == 1 && failing_world_count(&l->f, 2) == 2);
    assert_non_null(strstr(world_event_text(&l->f.world, "vm.waiting"), "8 GiB of huge pages"));
}

static void test_other_vms_are_planned_outside_a_pool(void **state)
{
    struct load_world *l = *state;
    set_pool(l, 1, 200);
    (void)add(l, 1, 150, 2, 0);
    for (unsigned i = 0; i < 3; i++) {
        (void)add(l, 1, 40, 3, 0);
    }
    load_world_pass(l, MINUTE);
    l->f.silent_id = 3;
    load_world_pass(l, 10 * MINUTE);
    assert_true(failing_world_count(&l->f, 1) == 1 && failing_world_count(&l->f, 2) == 3);
    uint64_t fresh = add(l, 1, 40, 0, 0);
    load_world_pass(l, 10 * MINUTE);
    assert_int_equal(host_of(l, fresh), 0);
}

static void test_a_failover_into_a_pool_is_not_refused(void **state)
{
    struct load_world *l = *state;
    set_pool(l, 1, 240);
    set_pool(l, 2, 240);
    uint64_t vm_id = add(l, 1, 40, 3, 0);
    load_world_pass(l, MINUTE);
    l->f.silent_id = 3;
    load_world_pass(l, 10 * MINUTE);
    assert_in_range(host_of(l, vm_id), 1, 2);
}

static void test_memory_pressure_does_not_move_huge_pages(void **state)
{
    struct load_world *l = *state;
    uint64_t taken_bytes = 50 * GIB;
    set_pool(l, 1, 128);
    set_pool(l, 2, 128);
    uint64_t huge = load_world_vm(l, huge_spec(2, 16), 1, 1), ordinary = add(l, 2, 76, 1, 1);
    l->edit = short_of_memory;
    l->owner = &taken_bytes;
    load_world_pass(l, 6 * MINUTE);
    assert_true(host_of(l, huge) == 1 && host_of(l, ordinary) != 1);
}

static void test_suggest_shows_the_migration_and_now_makes_it(void **state)
{
    struct load_world *l = *state;
    struct relief_advice advice;
    uint64_t vm_id = overload(l, load_world_spec(4, 8));
    set_mode(l, DROVER__BALANCE__BALANCE_OFF);
    load_world_pass(l, HOUR);
    set_mode(l, DROVER__BALANCE__BALANCE_SUGGEST);
    load_world_pass(l, HOUR);
    assert_int_equal(l->f.migrations, 0);
    assert_non_null(strstr(world_event_text(&l->f.world, "host.overloaded"), "'drover cluster balance --now'"));
    assert_non_null(strstr(controller_relief_overload(l->f.controller, 1), "only suggests migrations"));
    assert_null(controller_relief_overload(l->f.controller, 2));
    assert_done(controller_relief_advise(l->f.controller, l->f.world.state, l->watch, l->f.now_ms, &advice));
    assert_true(advice.move_count == 1 && advice.moves[0].vm_id == vm_id && advice.scarce[0] == RELIEF_CPU);
    assert_done(failing_world_set(&l->f, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE_NOW, 1));
    load_world_pass(l, 2 * MINUTE);
    assert_int_equal(host_of(l, vm_id), advice.moves[0].to_host_id);
    assert_non_null(strstr(world_event_text(&l->f.world, "migration.automatic"), "Requested with"));
    assert_null(controller_relief_overload(l->f.controller, 1));
}

static void test_a_vm_that_a_user_sends_back_stays_for_a_day(void **state)
{
    struct load_world *l = *state;
    Drover__Placement placement = DROVER__PLACEMENT__INIT;
    Drover__MigrationBegin begin = DROVER__MIGRATION_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    begin.vm_id = overload(l, load_world_spec(4, 8));
    load_world_pass(l, 5 * MINUTE);
    placement.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_NAMED;
    placement.host_id = begin.target_host_id = 1;
    begin.placement = &placement;
    begin.expected_epoch = world_vm(&l->f.world, begin.vm_id)->epoch;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_BEGIN;
    command.migration_begin = &begin;
    assert_done(world_apply(&l->f.world, &command));
    load_world_pass(l, 23 * HOUR);
    assert_int_equal(host_of(l, begin.vm_id), 1);
    assert_int_equal(world_event_count(&l->f.world, "migration.automatic"), 1);
    load_world_pass(l, 2 * HOUR);
    assert_int_not_equal(host_of(l, begin.vm_id), 1);
}

/* Raises a cluster of level 2 in that mode to level 3. Returns the mode that it has then. */
static Drover__Balance upgrade(Drover__Balance mode, unsigned announcements)
{
    struct world world;
    uint64_t host_id = 1;
    Drover__ClusterSet set = DROVER__CLUSTER_SET__INIT;
    Drover__ClusterLevel level = DROVER__CLUSTER_LEVEL__INIT;
    Drover__Command setting = DROVER__COMMAND__INIT, raise = DROVER__COMMAND__INIT;
    world_init(&world);
    world.level = 2;
    world_hosts(&world, 1);
    set.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE;
    set.value = DROVER__BALANCE__BALANCE_AUTO;
    setting.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    setting.cluster_set = &set;
    assert_int_equal(world_apply(&world, &setting), DROVER_EBADINPUT);
    set.value = mode;
    assert_done(world_apply(&world, &setting));
    level.level = 3;
    level.host_ids = &host_id;
    level.n_host_ids = 1;
    raise.what_case = DROVER__COMMAND__WHAT_CLUSTER_LEVEL;
    raise.cluster_level = &level;
    assert_done(world_apply(&world, &raise));
    Drover__Balance then = cluster_state_view(world.state)->balance;
    assert_done(world_apply(&world, &setting));
    assert_done(world_apply(&world, &raise));
    assert_int_equal(cluster_state_view(world.state)->balance, mode);
    assert_int_equal(world_event_count(&world, "cluster.new_defaults"), announcements);
    assert_true(announcements == 0 ||
                strstr(world_event_text(&world, "cluster.new_defaults"), "--mode suggest") != NULL);
    world_done(&world);
    return then;
}

static void test_level_3_turns_suggest_into_auto_once_and_keeps_on_and_off(void **state)
{
    (void)state;
    assert_int_equal(upgrade(DROVER__BALANCE__BALANCE_SUGGEST, 1), DROVER__BALANCE__BALANCE_AUTO);
    assert_int_equal(upgrade(DROVER__BALANCE__BALANCE_ON, 1), DROVER__BALANCE__BALANCE_ON);
    assert_int_equal(upgrade(DROVER__BALANCE__BALANCE_OFF, 0), DROVER__BALANCE__BALANCE_OFF);
}

static void test_the_budget_refuses_a_new_vm_and_no_failover(void **state)
{
    struct load_world *l = *state;
    assert_int_equal(memory_budget_of_host(GIB), 0);
    assert_int_equal(memory_budget_of_host(1024 * GIB) / GIB, 1001);
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        load_world_host(l, host_id, 8, 16 * GIB);
        (void)add(l, 1, 7, host_id, 0);
    }
    uint64_t fresh = add(l, 1, 7, 0, 0);
    load_world_pass(l, 5 * MINUTE);
    assert_int_equal(host_of(l, fresh), 0);
    assert_non_null(strstr(world_event_text(&l->f.world, "vm.waiting"), "7 GiB"));
    l->f.silent_id = 3;
    load_world_pass(l, 10 * MINUTE);
    assert_in_range(host_of(l, 3), 1, 2);
    assert_int_equal(host_of(l, fresh), 0);
}

/* By free space alone, four equal hosts would form the same two pairs for ever. */
static void test_new_vms_get_all_pairs_of_hosts(void **state)
{
    static const char *const unnamed[] = {""};
    static const uint64_t size_bytes = GIB;
    struct world world;
    uint32_t pairs = 0;
    (void)state;
    world_init(&world);
    disk_world_hosts(&world, 4);
    for (unsigned id = 1; id <= 12; id++) {
        char name[8];
        (void)snprintf(name, sizeof(name), "vm%u", id);
        assert_done(disk_world_vm(&world, name, unnamed, &size_bytes, 1));
        const Drover__DiskRecord *disk = disk_world_disk(&world, id);
        pairs |= UINT32_C(1) << (1U << (disk->copies[0]->host_id - 1) | 1U << (disk->copies[1]->host_id - 1));
    }
    assert_int_equal(__builtin_popcount(pairs), 6);
    world_done(&world);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_cheapest_set_leaves_within_five_minutes_and_says_why),
        TEST(test_mild_contention_must_last_three_minutes),
        TEST(test_vms_that_belong_together_leave_together),
        TEST(test_an_excluded_vm_leaves_only_for_a_drain),
        TEST(test_a_pinned_partner_holds_its_group),
        TEST(test_a_vm_stays_until_its_shared_disk_is_backed_up),
        TEST(test_relief_goes_on_while_a_host_is_down),
        TEST(test_a_vm_that_fills_a_host_stays_until_there_is_a_larger_one),
        TEST(test_nothing_moves_when_all_hosts_are_busy),
        TEST(test_a_small_gain_is_not_worth_a_migration),
        TEST(test_waiting_for_a_quota_is_no_overload),
        TEST(test_affinity_rules_and_grades_hold),
        TEST(test_two_overloaded_hosts_do_not_fill_the_same_target),
        TEST(test_the_first_plan_covers_the_whole_demand),
        TEST(test_without_schedstat_pressure_gives_the_demand),
        TEST(test_a_host_that_is_never_idle_is_busy),
        TEST(test_without_psi_saturated_cpus_count),
        TEST(test_memory_pressure_counts_only_on_a_full_host),
        TEST(test_a_reader_leaves_saturated_disks_for_its_other_replica),
        TEST(test_io_pressure_on_healthy_disks_is_no_overload),
        TEST(test_saturated_disks_that_no_vm_can_leave_are_only_reported),
        TEST(test_a_vm_with_huge_pages_moves_only_to_a_pool),
        TEST(test_a_failover_does_not_overfill_a_pool),
        TEST(test_other_vms_are_planned_outside_a_pool),
        TEST(test_a_failover_into_a_pool_is_not_refused),
        TEST(test_memory_pressure_does_not_move_huge_pages),
        TEST(test_suggest_shows_the_migration_and_now_makes_it),
        TEST(test_a_vm_that_a_user_sends_back_stays_for_a_day),
        TEST(test_level_3_turns_suggest_into_auto_once_and_keeps_on_and_off),
        TEST(test_the_budget_refuses_a_new_vm_and_no_failover),
        cmocka_unit_test(test_new_vms_get_all_pairs_of_hosts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
