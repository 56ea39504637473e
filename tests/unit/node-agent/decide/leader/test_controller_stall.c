/* SPDX-License-Identifier: Apache-2.0 */
/* The leader and hosts that cannot use their lease. The leader is h1, and L is 5 s. */
#include <string.h>

#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/node-agent/decide/leader/leader_fixture.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/unit.h"

#define FULL       "/var/lib/drover/raft is full"
#define TEXT(text) ((char *)(uintptr_t)(text))
#define APPLY(member, WHAT, order)                                                                                     \
    assert_done(                                                                                                       \
        world_apply(world, &(Drover__Command){PROTOBUF_C_MESSAGE_INIT(&drover__command__descriptor), .by = TEXT(""),   \
                                              .what_case = DROVER__COMMAND__WHAT_##WHAT, .member = (order)}))

static Drover__HostStall stalls[4];
static uint64_t vm_ids[4];

static void give_vm(struct leader_fixture *f, uint64_t host_id)
{
    vm_ids[host_id] = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm_ids[host_id], host_id);
}

static Drover__HostStall *stall(struct leader_fixture *f, uint64_t host_id)
{
    drover__host_stall__init(&stalls[host_id]);
    f->stall[host_id] = &stalls[host_id];
    return f->stall[host_id];
}

static void fill_disk(struct leader_fixture *f, uint64_t host_id, bool behind)
{
    stall(f, host_id)->log = (char *)(uintptr_t)FULL;
    stalls[host_id].behind = behind;
}

static void strand_vm(struct leader_fixture *f, uint64_t host_id)
{
    stall(f, host_id)->stranded_vm_ids = &vm_ids[host_id];
    stalls[host_id].n_stranded_vm_ids = 1;
}

/* Every host asks once a second, whatever the answer. */
static void pass_s(struct leader_fixture *f, unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        f->now_ms += 1000;
        for (uint64_t host_id = 1; host_id <= 3; host_id++) {
            leader_ask(f, host_id);
            leader_yes(f, 1);
            leader_yes(f, 2);
        }
        leader_tick(f);
    }
}

static int setup(void **state)
{
    int rv = leader_setup(state);
    give_vm(*state, 3);
    pass_s(*state, 3);
    return rv;
}

static void assert_says(const struct leader_fixture *f, uint64_t host_id, const char *words)
{
    char text[ERROR_TEXT_SIZE];
    assert_true(
        controller_stall_describe(f->controller, cluster_state_host(f->cluster.state, host_id), text, sizeof(text)));
    if (strstr(text, words) == NULL) {
        fail_msg("'%s' does not say '%s'", text, words);
    }
}

static void assert_keeps_lease(struct leader_fixture *f, const char *reason)
{
    pass_s(f, 30);
    assert_int_equal(f->refused[1] + f->refused[2] + f->refused[3], 0);
    assert_int_equal(f->deaths, 0);
    assert_says(f, 3, reason);
}

static void test_a_host_that_is_behind_is_dead_after_a_whole_proof(void **state)
{
    struct leader_fixture *f = *state;
    unsigned granted = f->granted[3];
    fill_disk(f, 3, true);
    pass_s(f, 8);
    assert_int_equal(f->deaths, 0);
    pass_s(f, 1);
    assert_int_equal(f->deaths, 1);
    assert_int_equal(f->dead_id, 3);
    assert_int_equal(f->granted[3], granted);
    assert_int_equal(f->stalls_told, 1);
    assert_says(f, 3, FULL);
}

static void test_a_host_that_recovers_in_time_gets_its_lease_back(void **state)
{
    struct leader_fixture *f = *state;
    fill_disk(f, 3, true);
    pass_s(f, 7);
    f->stall[3] = NULL;
    pass_s(f, 30);
    assert_int_equal(f->refused[3], 7);
    assert_int_equal(f->deaths, 0);
    assert_int_equal(f->stall_ends_told, 1);
    assert_true(controller_host_usable(f->controller, 3, f->now_ms));
}

static void test_a_stall_that_stops_no_vm_is_only_reported(void **state)
{
    struct leader_fixture *f = *state;
    fill_disk(f, 3, false);
    assert_keeps_lease(f, "no HA VM is down");
    assert_int_equal(f->stalls_told, 1);
}

static void test_a_host_that_cannot_be_fenced_keeps_its_lease(void **state)
{
    struct leader_fixture *f = *state;
    small_cluster_up(&f->cluster, 3, "boot", "run1", 0);
    fill_disk(f, 3, true);
    assert_keeps_lease(f, "no watchdog");
    assert_false(controller_host_usable(f->controller, 3, f->now_ms));
}

static void test_a_host_whose_vms_could_start_nowhere_keeps_its_lease(void **state)
{
    struct leader_fixture *f = *state;
    small_cluster_drain(&f->cluster, 1);
    small_cluster_drain(&f->cluster, 2);
    fill_disk(f, 3, true);
    assert_keeps_lease(f, "no other host can run them");
}

static void test_no_lease_is_withheld_while_no_quorum_can_write(void **state)
{
    struct leader_fixture *f = *state;
    fill_disk(f, 2, false);
    fill_disk(f, 3, true);
    assert_keeps_lease(f, "no quorum");
    assert_int_equal(f->stalls_told, 0);
}

static void test_a_stranded_vm_does_not_stop_one_that_works(void **state)
{
    struct leader_fixture *f = *state;
    small_cluster_assign(&f->cluster, small_cluster_vm(&f->cluster), 3);
    strand_vm(f, 3);
    assert_keeps_lease(f, "still work there");
}

/* The host has the built-in pool with this problem, and a working part of the other pool. */
static void report_pools(struct world *world, uint64_t host_id, const char *problem)
{
    assert_done(disk_world_storage(world, host_id, 100 * GIB, problem));
    Drover__HostStorage storage = *world_host(world, host_id)->storage, part = storage, *parts[] = {&part};
    Drover__HostStorageSet order = DROVER__HOST_STORAGE_SET__INIT;
    part.pool_id = cluster_state_view(world->state)->pools[0]->pool_id;
    part.problem = TEXT("");
    storage.pools = parts;
    storage.n_pools = 1;
    order.host_id = host_id;
    order.incarnation = world_host(world, host_id)->incarnation;
    order.storage = &storage;
    APPLY(host_storage_set, HOST_STORAGE_SET, &order);
}

struct pool_vm {
    const char *pool;
    uint32_t replicas;
    bool ha;
};

/* On h3. Its name is its disk's UID. */
static uint64_t run_in_pool(struct world *world, const char *uid, struct pool_vm vm)
{
    Drover__DiskSpec disk_spec = DROVER__DISK_SPEC__INIT;
    Drover__DiskCreate disk = DROVER__DISK_CREATE__INIT;
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    disk.uid = spec.name = TEXT(uid);
    disk.secret = TEXT("0123456789abcdef0123456789abcdef");
    disk.pool = TEXT(vm.pool);
    disk.size_bytes = spec.memory_bytes = GIB;
    disk.vm_disk = spec.cpus = 1;
    disk.host_ids = (uint64_t[]){3, 2};
    disk.n_host_ids = disk.copies = vm.replicas;
    spec.kernel = TEXT("/boot/kernel");
    spec.ha = vm.ha;
    spec.disks = (Drover__DiskSpec *[]){&disk_spec};
    order.new_disks = (Drover__DiskCreate *[]){&disk};
    order.n_new_disks = spec.n_disks = 1;
    order.spec = &spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    APPLY(vm_create, VM_CREATE, &order);
    uint64_t vm_id = world->result.result_id, disk_id = world_vm(world, vm_id)->spec->disks[0]->disk_id;
    for (size_t i = 0; i < disk.n_host_ids; i++) {
        assert_done(disk_world_made(world, disk_id, disk.host_ids[i]));
    }
    if (disk_world_state(world, disk_id, 3) != CURRENT) {
        assert_done(disk_world_current(world, disk_id, 3, 0));
    }
    assert_done(world_assign(world, vm_id, 3));
    return vm_id;
}

/* The built-in pool of h3 hangs below an HA VM, while another VM runs there. */
static bool is_fenced_beside(struct pool_vm other, const char *problem)
{
    void *state = NULL;
    assert_int_equal(leader_setup(&state), 0);
    struct leader_fixture *f = state;
    struct world *world = &(struct world){.state = f->cluster.state, .index = f->cluster.index};
    Drover__PoolRecord pool = DROVER__POOL_RECORD__INIT;
    Drover__PoolAdd order = DROVER__POOL_ADD__INIT;
    pool.name = TEXT("hdd");
    pool.uid = TEXT("0123456789abcdef");
    order.pool = &pool;
    APPLY(pool_add, POOL_ADD, &order);
    report_pools(world, 2, "");
    report_pools(world, 3, "");
    vm_ids[3] = run_in_pool(world, "aaaaaaaaaaaaaaaa", (struct pool_vm){"main", 2, true});
    (void)run_in_pool(world, "bbbbbbbbbbbbbbbb", other);
    report_pools(world, 3, problem);
    f->cluster.index = world->index;
    pass_s(f, 3);
    strand_vm(f, 3);
    pass_s(f, 3);
    bool fenced = f->refused[3] > 0;
    assert_says(f, 3, fenced ? "gets no lease" : "still work there");
    assert_int_equal(leader_teardown(&state), 0);
    return fenced;
}

static void test_no_vm_fails_over_to_a_detached_replica(void **state)
{
    struct leader_fixture *f = *state;
    struct world *world = &(struct world){.state = f->cluster.state, .index = f->cluster.index};
    assert_done(disk_world_storage(world, 2, 100 * GIB, ""));
    assert_done(disk_world_storage(world, 3, 100 * GIB, ""));
    uint64_t vm_id = run_in_pool(world, "aaaaaaaaaaaaaaaa", (struct pool_vm){"main", 2, true});
    uint32_t slot = disk_world_disk(world, world_vm(world, vm_id)->spec->disks[0]->disk_id)->slot;
    assert_done(world_host_dead(world, 3, DROVER__PROOF_KIND__PROOF_POWER_OFF));
    f->cluster.index = world->index;
    f->detached_slot[2] = &slot;
    leader_pass(f, 10000, true, false);
    assert_int_equal(f->assigns, 0);
    slot++;
    leader_pass(f, 3000, true, false);
    assert_int_equal(f->assigned[2], 1);
}

static void test_a_hanging_pool_leaves_no_vm_of_another_pool_down(void **state)
{
    (void)state;
    for (int reported = 0; reported <= 1; reported++) {
        const char *problem = reported ? "it does not respond" : "";
        assert_true(is_fenced_beside((struct pool_vm){"main", 1, false}, problem));
        assert_true(is_fenced_beside((struct pool_vm){"hdd", 2, true}, problem));
        assert_false(is_fenced_beside((struct pool_vm){"hdd", 2, false}, problem));
        assert_false(is_fenced_beside((struct pool_vm){"hdd", 1, true}, problem));
    }
}

static void test_stalled_pools_fail_over_one_host_at_a_time(void **state)
{
    struct leader_fixture *f = *state;
    give_vm(f, 2);
    strand_vm(f, 2);
    strand_vm(f, 3);
    pass_s(f, 9);
    assert_int_equal(f->dead_id, 2);
    assert_int_equal(f->refused[3], 0);
    assert_says(f, 3, "another stalled host");
}

static void test_pools_that_all_stall_stop_no_host(void **state)
{
    struct leader_fixture *f = *state;
    give_vm(f, 1);
    give_vm(f, 2);
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        strand_vm(f, host_id);
    }
    pass_s(f, 30);
    assert_int_equal(f->deaths, 0);
    assert_int_equal(f->refused[1] + f->refused[2] + f->refused[3], 0);
    assert_false(controller_stall_needs_successor(f->controller));
}

static void test_a_stalled_leader_wants_a_successor(void **state)
{
    struct leader_fixture *f = *state;
    give_vm(f, 1);
    fill_disk(f, 1, false);
    pass_s(f, 10);
    assert_false(controller_stall_needs_successor(f->controller)); /* it applies the log from memory, so its VMs run */
    strand_vm(f, 1);
    pass_s(f, 10);
    assert_true(controller_stall_needs_successor(f->controller));
    assert_int_equal(f->refused[1], 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, leader_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_host_that_is_behind_is_dead_after_a_whole_proof),
        TEST(test_a_host_that_recovers_in_time_gets_its_lease_back),
        TEST(test_a_stall_that_stops_no_vm_is_only_reported),
        TEST(test_a_host_that_cannot_be_fenced_keeps_its_lease),
        TEST(test_a_host_whose_vms_could_start_nowhere_keeps_its_lease),
        TEST(test_no_lease_is_withheld_while_no_quorum_can_write),
        TEST(test_a_stranded_vm_does_not_stop_one_that_works),
        cmocka_unit_test(test_a_hanging_pool_leaves_no_vm_of_another_pool_down),
        cmocka_unit_test_setup_teardown(test_no_vm_fails_over_to_a_detached_replica, leader_setup, leader_teardown),
        TEST(test_stalled_pools_fail_over_one_host_at_a_time),
        TEST(test_pools_that_all_stall_stop_no_host),
        TEST(test_a_stalled_leader_wants_a_successor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
