/* SPDX-License-Identifier: Apache-2.0 */
/* Hosts that are not alike: which processor new VMs get, and where those that are there can go. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "consensus/commands/command.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_processor.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/support/cluster_world.h"

#define INTEL "GenuineIntel"
#define AMD   "AuthenticAMD"

#define AVX2   (1u << 5)
#define SHA    (1u << 29)
#define GDS_NO (1u << 26)

/* `traits` NULL: as an older release does. `boot_id` NULL: the host has not rebooted. */
static void report(struct world *world, uint64_t host_id, const char *vendor, uint32_t level, uint8_t features,
                   const struct cpu_traits *traits, const char *boot_id, uint32_t tsc_khz)
{
    char text[CPU_TRAITS_TEXT_SIZE] = "";
    if (traits != NULL) {
        cpu_traits_format(traits, text);
    }
    const Drover__HostRecord *host = world_host(world, host_id);
    Drover__Processor processor = DROVER__PROCESSOR__INIT;
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    processor.vendor = (char *)(uintptr_t)vendor;
    processor.level = level;
    processor.features = (ProtobufCBinaryData){.data = &features, .len = 1};
    up.host_id = host_id;
    up.boot_id = boot_id != NULL ? (char *)(uintptr_t)boot_id : host->boot_id;
    up.cpu_traits = text;
    up.tsc_khz = tsc_khz;
    up.incarnation = host->incarnation;
    up.memory_bytes = host->memory_bytes;
    up.watchdog_ms = host->watchdog_ms;
    up.version = host->version;
    up.machine_newest = 3;
    up.processor = &processor;
    command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
    command.host_up = &up;
    assert_done(world_apply(world, &command));
}

/* The host says what it has. */
static void tells(struct world *world, uint64_t host_id, const char *vendor, uint32_t level, uint8_t features)
{
    report(world, host_id, vendor, level, features, NULL, NULL, 0);
}

static struct cpu_traits cpu(uint32_t leaf_7_ebx, uint32_t capabilities)
{
    struct cpu_traits traits = {.vendor = {0x756e6547, 0x49656e69, 0x6c65746e}, .address_bits = 46};
    traits.words[CPU_WORD_7_EBX] = leaf_7_ebx;
    traits.words[CPU_WORD_7_EDX] = CPU_ARCH_CAPABILITIES_BIT;
    traits.words[CPU_WORD_87_EDX] = CPU_INVARIANT_TSC_BIT;
    traits.words[CPU_WORD_ARCH_LOW] = capabilities;
    return traits;
}

/* The same with traits. What a cluster of level 2 compares is alike on all such hosts. */
static void offers(struct world *world, uint64_t host_id, struct cpu_traits traits)
{
    report(world, host_id, INTEL, 4, 0x0f, &traits, NULL, 0);
}

static int setup(void **state)
{
    static struct world world;
    world_init(&world);
    world_hosts(&world, 3);
    tells(&world, 1, INTEL, 4, 0x0f);
    tells(&world, 2, INTEL, 4, 0x0f);
    *state = &world;
    return 0;
}

static int teardown(void **state)
{
    world_done(*state);
    return 0;
}

static uint32_t level(const struct world *world)
{
    return placement_processor_level(cluster_state_view(world->state));
}

static enum placement_processor judge(const struct world *world, uint64_t vm_id, uint64_t host_id)
{
    return placement_processor_judge(cluster_state_view(world->state), world_vm(world, vm_id),
                                     world_host(world, host_id));
}

static void test_new_vms_get_what_all_hosts_have(void **state)
{
    struct world *world = *state;
    uint64_t before = world_running_vm(world, "before", 1, true);
    assert_int_equal(world_vm(world, before)->cpu_level, 0); /* all alike, or not known: what the host has */
    tells(world, 3, INTEL, 3, 0x07);
    uint64_t after = world_running_vm(world, "after", 1, true);
    assert_int_equal(world_vm(world, after)->cpu_level, 3);
    assert_int_equal(judge(world, after, 3), PLACEMENT_PROCESSOR_FITS);
    assert_int_equal(world_vm(world, before)->cpu_level, 0); /* it keeps what it was made with */
    assert_int_equal(judge(world, before, 3), PLACEMENT_PROCESSOR_RESTART);
    assert_int_equal(judge(world, before, 2), PLACEMENT_PROCESSOR_FITS);
    tells(world, 3, INTEL, 4, 0x0f); /* it was exchanged */
    assert_int_equal(level(world), 0);
    assert_int_equal(judge(world, before, 3), PLACEMENT_PROCESSOR_FITS);
}

static void test_one_level_does_not_make_hosts_alike(void **state)
{
    struct world *world = *state;
    tells(world, 3, INTEL, 4, 0x1f);
    assert_int_equal(level(world), 4);
    uint64_t vm_id = world_running_vm(world, "old", 1, true);
    assert_int_equal(judge(world, vm_id, 3), PLACEMENT_PROCESSOR_FITS); /* more is no harm */
}

static void test_a_guest_never_migrates_to_another_maker(void **state)
{
    struct world *world = *state;
    tells(world, 3, AMD, 4, 0x0f);
    uint64_t vm_id = world_running_vm(world, "new", 1, true);
    assert_int_equal(world_vm(world, vm_id)->cpu_level, 4);
    assert_int_equal(judge(world, vm_id, 3), PLACEMENT_PROCESSOR_RESTART);
}

static bool usable(const void *owner, uint64_t host_id)
{
    (void)owner;
    (void)host_id;
    return true;
}

static void test_a_vm_never_starts_where_its_level_is_missing(void **state)
{
    struct world *world = *state;
    const struct placement_view view = {.usable = usable};
    struct error err = {0};
    Drover__VmRecord vm = DROVER__VM_RECORD__INIT;
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    spec.name = (char *)(uintptr_t)"new";
    spec.cpu_model = (char *)(uintptr_t)"x86-64-v4";
    spec.memory_bytes = 128 * MIB;
    vm.spec = &spec;
    tells(world, 3, INTEL, 3, 0x07);
    assert_int_equal(placement_check(world->state, &view, &vm, 2, &err), 0);
    assert_int_equal(placement_check(world->state, &view, &vm, 3, &err), DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "CPU"));
    spec.cpu_model = (char *)(uintptr_t)"x86-64-v3";
    assert_int_equal(placement_check(world->state, &view, &vm, 3, &err), 0);
}

/* Hosts of the release before would forget it, and make other VMs of the same log. */
static void test_a_cluster_of_older_hosts_keeps_its_ways(void **state)
{
    struct world *world = *state;
    world_done(world);
    world_init(world);
    world->level = 1;
    world_hosts(world, 2);
    tells(world, 1, INTEL, 4, 0x0f);
    tells(world, 2, INTEL, 3, 0x07);
    assert_null(world_host(world, 1)->processor);
    assert_int_equal(level(world), 0);
}

static void assert_limit(const struct world *world, uint64_t vm_id, struct cpu_traits traits)
{
    char text[CPU_TRAITS_TEXT_SIZE];
    cpu_traits_format(&traits, text);
    assert_string_equal(world_vm(world, vm_id)->cpu_limit, text);
}

static void restart(struct world *world, uint64_t vm_id, uint64_t host_id)
{
    const Drover__VmRecord *vm = world_vm(world, vm_id);
    assert_done(world_stopped(world, vm_id, vm->epoch, vm->owner_host_id, false));
    assert_done(world_assign(world, vm_id, host_id));
    assert_done(world_started(world, vm_id, world_vm(world, vm_id)->epoch, host_id));
}

static void test_a_cold_start_gets_what_all_hosts_share_offline_ones_included(void **state)
{
    struct world *world = *state;
    char names[CPU_TRAITS_NAMES_SIZE];
    offers(world, 1, cpu(AVX2 | SHA, GDS_NO | 1));
    offers(world, 2, cpu(AVX2 | SHA, 1));
    offers(world, 3, cpu(AVX2, GDS_NO | 1));
    assert_done(world_host_dead(world, 3, DROVER__PROOF_KIND__PROOF_OPERATOR));
    uint64_t vm_id = world_running_vm(world, "web", 1, true);
    assert_limit(world, vm_id, cpu(AVX2, 1));
    assert_int_equal(judge(world, vm_id, 2), PLACEMENT_PROCESSOR_FITS);
    assert_int_equal(judge(world, vm_id, 3), PLACEMENT_PROCESSOR_FITS);
    placement_processor_hidden_from(cluster_state_view(world->state), world_vm(world, vm_id), names);
    assert_string_equal(names, "sha, gds-no");
}

static void test_a_guest_is_judged_by_its_cold_start_wherever_it_runs(void **state)
{
    struct world *world = *state;
    const struct placement_view view = {.usable = usable};
    struct error err = {0};
    offers(world, 1, cpu(AVX2, GDS_NO));
    offers(world, 2, cpu(AVX2 | SHA, GDS_NO));
    uint64_t vm_id = world_running_vm(world, "web", 2, true);
    assert_int_equal(judge(world, vm_id, 1), PLACEMENT_PROCESSOR_FITS); /* it has less than its host */
    offers(world, 3, cpu(AVX2 | SHA, 0));                               /* joins with older microcode */
    assert_int_equal(judge(world, vm_id, 3), PLACEMENT_PROCESSOR_RESTART);
    assert_int_equal(placement_check(world->state, &view, world_vm(world, vm_id), 3, &err), DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "gds-no"));
    restart(world, vm_id, 2);
    assert_int_equal(placement_check(world->state, &view, world_vm(world, vm_id), 3, &err), 0);
}

static void test_each_vendor_has_its_own_common_cpu(void **state)
{
    struct world *world = *state;
    struct cpu_traits other = cpu(SHA, 0);
    other.vendor[0]++;
    offers(world, 1, cpu(AVX2, 1));
    offers(world, 2, cpu(AVX2, 1));
    report(world, 3, AMD, 4, 0x0f, &other, NULL, 0);
    uint64_t vm_id = world_running_vm(world, "web", 1, true);
    assert_limit(world, vm_id, cpu(AVX2, 1));
    assert_int_equal(judge(world, vm_id, 3), PLACEMENT_PROCESSOR_RESTART);
    restart(world, vm_id, 3);
    assert_limit(world, vm_id, other);
}

static void test_a_baseline_that_the_cluster_chose_ends_at_the_next_cold_start(void **state)
{
    struct world *world = *state;
    tells(world, 3, INTEL, 3, 0x07);
    uint64_t vm_id = world_running_vm(world, "web", 1, true);
    offers(world, 1, cpu(AVX2 | SHA, 1));
    offers(world, 2, cpu(AVX2 | SHA, 1));
    assert_string_equal(world_vm(world, vm_id)->cpu_limit, ""); /* its guest runs on as it is */
    restart(world, vm_id, 1);
    assert_int_equal(world_vm(world, vm_id)->cpu_level, 3); /* the traits of host 3 are not known yet */
    offers(world, 3, cpu(AVX2, 1));
    assert_int_equal(world_vm(world, vm_id)->cpu_level, 3);
    restart(world, vm_id, 1);
    assert_int_equal(world_vm(world, vm_id)->cpu_level, 0);
    assert_limit(world, vm_id, cpu(AVX2, 1));
}

static void test_a_host_reboot_is_a_cold_start_and_an_agent_restart_is_not(void **state)
{
    struct world *world = *state;
    const struct cpu_traits patched = cpu(AVX2, GDS_NO);
    offers(world, 1, cpu(AVX2, 0));
    offers(world, 2, patched);
    uint64_t vm_id = world_running_vm(world, "web", 1, true);
    offers(world, 1, patched);
    assert_limit(world, vm_id, cpu(AVX2, 0));
    offers(world, 1, cpu(AVX2, 0));
    report(world, 1, INTEL, 4, 0x0f, &patched, "another-boot", 0);
    assert_limit(world, vm_id, patched);
}

static void test_an_explicit_model_is_as_its_first_host_offers_it(void **state)
{
    struct world *world = *state;
    struct cpu_traits with_md_clear = cpu(UINT32_MAX, 0);
    memset(with_md_clear.words, 0xff, sizeof(with_md_clear.words));
    struct cpu_traits without = with_md_clear;
    without.words[CPU_WORD_7_EDX] &= ~(1u << 10);
    offers(world, 1, with_md_clear);
    offers(world, 2, without);
    const Drover__ClusterState *record = cluster_state_view(world->state);
    const char *const models[] = {"host", "x86-64-v3"};
    for (size_t i = 0; i < 2; i++) {
        Drover__VmRecord vm = DROVER__VM_RECORD__INIT;
        Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
        struct placement_processor_start start;
        char reason[CPU_TRAITS_REASON_SIZE];
        spec.cpu_model = (char *)(uintptr_t)models[i];
        vm.spec = &spec;
        vm.owner_host_id = 1;
        vm.cpu_limit = start.limit;
        placement_processor_start(record, &vm, world_host(world, 1), &start);
        assert_true(placement_processor_refuses(&vm, world_host(world, 2), reason));
        assert_non_null(strstr(reason, "lacks md-clear,"));
        placement_processor_start(record, &vm, world_host(world, 2), &start);
        assert_false(placement_processor_refuses(&vm, world_host(world, 1), reason));
    }
}

static void test_an_invariant_tsc_needs_a_host_of_its_speed(void **state)
{
    struct world *world = *state;
    const struct cpu_traits traits = cpu(AVX2, 0);
    report(world, 1, INTEL, 4, 0x0f, &traits, NULL, 2400000);
    uint64_t vm_id = world_running_vm(world, "web", 1, true);
    report(world, 2, INTEL, 4, 0x0f, &traits, NULL, 2900000);
    assert_int_equal(judge(world, vm_id, 2), PLACEMENT_PROCESSOR_RESTART);
    restart(world, vm_id, 1);
    assert_int_equal(judge(world, vm_id, 2), PLACEMENT_PROCESSOR_FITS);
}

static void test_a_cluster_of_level_2_records_no_traits(void **state)
{
    struct world *world = *state;
    const struct cpu_traits traits = cpu(AVX2, 0);
    world_done(world);
    world_init(world);
    world->level = 2;
    world_hosts(world, 2);
    offers(world, 1, traits);
    report(world, 2, INTEL, 3, 0x07, &traits, NULL, 0);
    const Drover__VmRecord *vm = world_vm(world, world_running_vm(world, "web", 1, true));
    assert_string_equal(world_host(world, 1)->cpu_traits, "");
    assert_string_equal(vm->cpu_limit, "");
    assert_int_equal(vm->cpu_level, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_new_vms_get_what_all_hosts_have, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_level_does_not_make_hosts_alike, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_guest_never_migrates_to_another_maker, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_never_starts_where_its_level_is_missing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_cluster_of_older_hosts_keeps_its_ways, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_cold_start_gets_what_all_hosts_share_offline_ones_included, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_guest_is_judged_by_its_cold_start_wherever_it_runs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_each_vendor_has_its_own_common_cpu, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_baseline_that_the_cluster_chose_ends_at_the_next_cold_start, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_host_reboot_is_a_cold_start_and_an_agent_restart_is_not, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_explicit_model_is_as_its_first_host_offers_it, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_invariant_tsc_needs_a_host_of_its_speed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_cluster_of_level_2_records_no_traits, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
