/* SPDX-License-Identifier: Apache-2.0 */
/* Named pools in the replicated state, and the placement of replicas in them. */
#include <stdio.h>
#include <string.h>

#include "consensus/placement/replicas/replica_change.h"
#include "consensus/placement/replicas/replica_move_check.h"
#include "consensus/placement/replicas/replica_space.h"
#include "consensus/state/pool/pool_check.h"
#include "consensus/state/pool/pool_condition.h"
#include "consensus/state/storage/disk.h"
#include "tests/unit/support/shared_world.h"
#include "tests/unit/support/unit.h"

#define TEXT(text) ((char *)(uintptr_t)(text))
#define APPLY(member, WHAT, order)                                                                                     \
    world_apply(world, &(Drover__Command){PROTOBUF_C_MESSAGE_INIT(&drover__command__descriptor), .by = TEXT(""),       \
                                          .what_case = DROVER__COMMAND__WHAT_##WHAT, .member = (order)})
#define RECORD   cluster_state_view(world->state)
#define UID_SIZE 17

static int add(struct world *world, const char *name)
{
    char uid[UID_SIZE];
    Drover__PoolRecord pool = DROVER__POOL_RECORD__INIT;
    Drover__PoolAdd order = DROVER__POOL_ADD__INIT;
    (void)snprintf(uid, sizeof(uid), "%016x", (unsigned)world->index);
    pool.name = TEXT(name);
    pool.uid = uid;
    order.pool = &pool;
    return APPLY(pool_add, POOL_ADD, &order);
}

static int remove_pool(struct world *world, uint64_t pool_id)
{
    Drover__PoolRemove order = DROVER__POOL_REMOVE__INIT;
    order.pool_id = pool_id;
    return APPLY(pool_remove, POOL_REMOVE, &order);
}

static void make_default(struct world *world, uint64_t pool_id)
{
    Drover__PoolSet order = DROVER__POOL_SET__INIT;
    order.pool_id = pool_id;
    order.make_default = true;
    assert_done(APPLY(pool_set, POOL_SET, &order));
}

static Drover__HostStorage part_of(uint64_t pool_id)
{
    static char device[] = "/dev/sdb", *devices[] = {device};
    Drover__HostStorage part = DROVER__HOST_STORAGE__INIT;
    part.address = TEXT("10.0.0.1");
    part.pool_id = pool_id;
    part.pool_bytes = 50 * GIB;
    part.devices = devices;
    part.n_devices = 1;
    return part;
}

static int report(struct world *world, uint64_t host_id, Drover__HostStorage part)
{
    Drover__HostStorage storage = *world_host(world, host_id)->storage, *parts[] = {&part};
    Drover__HostStorageSet order = DROVER__HOST_STORAGE_SET__INIT;
    storage.pools = parts;
    storage.n_pools = 1;
    order.host_id = host_id;
    order.incarnation = world_host(world, host_id)->incarnation;
    order.storage = &storage;
    return APPLY(host_storage_set, HOST_STORAGE_SET, &order);
}

/* Of four hosts with 100 GiB in the built-in pool, the last two have 50 GiB in "hdd". Returns its ID. */
static uint64_t with_hdd(struct world *world)
{
    disk_world_hosts(world, 4);
    assert_done(add(world, "hdd"));
    uint64_t pool_id = world->result.result_id;
    assert_done(report(world, 3, part_of(pool_id)));
    assert_done(report(world, 4, part_of(pool_id)));
    return pool_id;
}

/* Disk 1 is in the default pool, and disk 2 in "hdd". Together they fit into neither. */
static void create_mixed_vm(struct world *world)
{
    Drover__DiskSpec specs[] = {DROVER__DISK_SPEC__INIT, DROVER__DISK_SPEC__INIT};
    Drover__DiskCreate disks[] = {DROVER__DISK_CREATE__INIT, DROVER__DISK_CREATE__INIT};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    for (uint32_t i = 0; i < 2; i++) {
        disks[i].uid = i == 0 ? TEXT("aaaaaaaaaaaaaaaa") : TEXT("bbbbbbbbbbbbbbbb");
        disks[i].secret = TEXT("0123456789abcdef0123456789abcdef");
        disks[i].size_bytes = (i == 0 ? 80 : 40) * GIB;
        disks[i].vm_disk = i + 1;
    }
    disks[1].pool = specs[1].pool = TEXT("hdd");
    spec.name = TEXT("web");
    spec.kernel = TEXT("/boot/kernel");
    spec.memory_bytes = 64 * MIB;
    spec.cpus = 1;
    spec.disks = (Drover__DiskSpec *[]){&specs[0], &specs[1]};
    order.new_disks = (Drover__DiskCreate *[]){&disks[0], &disks[1]};
    order.n_new_disks = spec.n_disks = 2;
    order.spec = &spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    assert_done(APPLY(vm_create, VM_CREATE, &order));
    for (uint64_t disk_id = 1; disk_id <= 2; disk_id++) {
        assert_done(disk_world_made(world, disk_id, 3));
        assert_done(disk_world_made(world, disk_id, 4));
        assert_done(disk_world_current(world, disk_id, 3, 0));
    }
}

static void test_a_vm_stays_on_hosts_that_have_all_its_pools(void **state)
{
    struct world *world = *state;
    uint64_t hdd = with_hdd(world), chosen[DISK_COPIES_MAX];
    struct replica_move_plan plan;
    struct error err = {0};
    Drover__ReplicaMove move = DROVER__REPLICA_MOVE__INIT;
    create_mixed_vm(world);
    assert_int_equal(disk_world_disk(world, 2)->pool_id, hdd);
    assert_string_equal(world_vm(world, 1)->spec->disks[1]->pool, "");
    move.disk_id = 1;
    move.from_host_id = 4;
    move.to_host_id = 2;
    assert_int_equal(replica_move_check(RECORD, &move, &plan, &err), DROVER_ENOCAPACITY);
    assert_refused(disk_world_place(world, 2, 2, 4), DROVER_ENOCAPACITY);
    assert_done(report(world, 2, part_of(hdd)));
    assert_done(replica_move_check(RECORD, &move, &plan, &err));
    assert_int_equal(replica_space_choose_hosts(RECORD, disk_world_disk(world, 2), 2, 3, chosen), 1);
    assert_int_equal(chosen[0], 2);
    assert_refused(disk_world_grow(world, 2, 51 * GIB), DROVER_ENOCAPACITY);
    assert_done(disk_world_grow(world, 1, 100 * GIB));
}

static void test_a_second_replica_goes_where_its_vm_can_fail_over(void **state)
{
    struct world *world = *state;
    (void)with_hdd(world);
    create_mixed_vm(world);
    for (uint64_t disk_id = 1; disk_id <= 2; disk_id++) { /* host 4 has the other disk, and then only its pool */
        assert_done(disk_world_place(world, disk_id, 0, 4));
        assert_done(disk_world_gone(world, disk_id, 4));
        assert_int_equal(replica_change_new_host(RECORD, disk_world_disk(world, 1)), 4);
    }
    assert_done(world_host_dead(world, 4, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_in_range(replica_change_new_host(RECORD, disk_world_disk(world, 1)), 1, 2);
}

static void test_a_full_or_failed_pool_affects_only_its_disks(void **state)
{
    struct world *world = *state;
    Drover__HostStorage part = part_of(with_hdd(world));
    create_mixed_vm(world);
    part.filled_percent = 99;
    part.held_disk_ids = (uint64_t[]){2};
    part.n_held_disk_ids = 1;
    assert_done(report(world, 3, part));
    assert_null(disk_full_host(RECORD, disk_world_disk(world, 1)));
    assert_ptr_equal(disk_full_host(RECORD, disk_world_disk(world, 2)), world_host(world, 3));
    assert_int_equal(world_event_count(world, "host.storage_full"), 1);
    assert_string_equal(pool_condition_of(RECORD, pool_at(RECORD, 1)).state, "full");
    part.problem = TEXT("its device has failed");
    assert_done(report(world, 3, part));
    assert_true(disk_is_sound(RECORD, disk_world_disk(world, 1), 3));
    assert_false(disk_is_sound(RECORD, disk_world_disk(world, 2), 3));
    assert_int_equal(world_event_count(world, "host.storage_failed"), 1);
    assert_string_equal(pool_condition_of(RECORD, pool_at(RECORD, 0)).state, "ready");
    assert_string_equal(pool_condition_of(RECORD, pool_at(RECORD, 1)).state, "degraded");
}

static void test_the_recycle_bin_frees_space_only_in_the_pool_that_needs_it(void **state)
{
    struct world *world = *state;
    uint64_t hdd = with_hdd(world);
    assert_done(disk_world_storage(world, 1, 0, ""));
    assert_done(disk_world_storage(world, 2, 0, ""));
    assert_done(disk_world_delete(world, disk_world_whole(world, "fast")));
    make_default(world, hdd);
    assert_done(disk_world_delete(world, disk_world_whole(world, "slow")));
    assert_done(disk_world_create(world, "new", 40 * GIB, 0));
    assert_false(disk_world_disk(world, 1)->removing);
    assert_true(disk_world_disk(world, 2)->removing);
}

static void test_only_an_unused_pool_is_removed(void **state)
{
    struct world *world = *state;
    uint64_t hdd = with_hdd(world);
    make_default(world, hdd);
    assert_refused(remove_pool(world, hdd), DROVER_EINUSE);
    assert_done(disk_world_delete(world, disk_world_whole(world, "old")));
    make_default(world, POOL_BUILTIN_ID);
    assert_refused(remove_pool(world, hdd), DROVER_EINUSE);
    assert_string_equal(world->result.reason, "pool_in_use");
    assert_non_null(strstr(world->result.text, "recycle-bin empty old --pool hdd"));
    assert_done(disk_world_empty_bin(world));
    assert_done(disk_world_gone(world, 1, 3));
    assert_done(disk_world_gone(world, 1, 4));
    assert_refused(remove_pool(world, hdd), DROVER_EINUSE);
    assert_string_equal(world->result.reason, "pool_has_devices");
    assert_done(disk_world_storage(world, 3, 100 * GIB, ""));
    assert_done(world_host_dead(world, 4, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_done(remove_pool(world, hdd));
    assert_null(pool_on_host(world_host(world, 4), hdd));
    assert_refused(report(world, 3, part_of(hdd)), DROVER_EBADINPUT);
}

static void test_replicated_pools_are_limited(void **state)
{
    struct world *world = *state;
    world_hosts(world, 1);
    for (unsigned i = 1; i < POOLS_REPLICATED_MAX; i++) {
        assert_done(add(world, (char[]){(char)('a' + i), '\0'}));
        assert_int_equal(pool_slot(RECORD, world->result.result_id), i);
    }
    assert_refused(add(world, "more"), DROVER_ELIMIT);
}

static void test_pools_need_level_4(void **state)
{
    struct world *world = *state;
    world->level = POOL_LEVEL - 1;
    world_hosts(world, 1);
    assert_int_not_equal(add(world, "hdd"), 0);
}

static void test_addresses_and_mount_options_are_checked(void **state)
{
    static const struct {
        const char *text;
        bool is_monitor, is_server, are_options;
    } cases[] = {
        {"nas.example", true, true, false},
        {"[::1]", true, true, false},
        {"[::1]:3300", true, false, false},
        {"vers=4.1,hard", false, false, true},
        {"", false, false, true},
        {.text = "::1"},
        {.text = "[::1"},
        {.text = "["},
        {.text = "a:65536"},
        {.text = "a:0"},
        {.text = "-o"},
        {.text = "a b"},
        {.text = "hard,soft"},
        {.text = "hard,"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *text = TEXT(cases[i].text), *word = TEXT("0123456789abcdef");
        Drover__CephPool ceph = {.monitors = &text,
                                 .n_monitors = 1,
                                 .pool = word,
                                 .user = word,
                                 .key = TEXT("AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA==")};
        Drover__NfsPool nfs = {.server = text, .path = TEXT("/"), .options = TEXT("")};
        Drover__PoolRecord pool = {.name = word, .uid = word, .kind = POOL_KIND(CEPH), .ceph = &ceph};
        assert_int_equal(pool_check(&pool, NULL) == 0, cases[i].is_monitor);
        pool = (Drover__PoolRecord){.name = word, .uid = word, .kind = POOL_KIND(NFS), .nfs = &nfs};
        assert_int_equal(pool_check(&pool, NULL) == 0, cases[i].is_server);
        nfs.server = word;
        nfs.options = text;
        assert_int_equal(pool_check(&pool, NULL) == 0, cases[i].are_options);
    }
}

static void test_a_disk_cannot_exceed_its_pools_limit(void **state)
{
    struct world *world = *state;
    const uint64_t tib = 1024 * GIB;
    disk_world_hosts(world, 2);
    assert_done(disk_world_storage(world, 1, 100 * tib, ""));
    assert_done(disk_world_storage(world, 2, 100 * tib, ""));
    uint64_t disk_id = disk_world_whole(world, "web");
    assert_refused(disk_world_create(world, "large", 16 * tib + MIB, 0), DROVER_EBADINPUT);
    assert_refused(disk_world_grow(world, disk_id, 16 * tib + MIB), DROVER_EBADINPUT);
    assert_done(disk_world_grow(world, disk_id, 16 * tib));
    (void)shared_world_pool(world, POOL_KIND(NFS), DROVER__POOL_FENCING__POOL_FENCING_WORKS);
    assert_refused(disk_world_create(world, "large", 64 * tib + MIB, 0), DROVER_EBADINPUT);
    assert_done(disk_world_create(world, "large", 64 * tib, 0));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_vm_stays_on_hosts_that_have_all_its_pools),
        TEST(test_a_second_replica_goes_where_its_vm_can_fail_over),
        TEST(test_a_full_or_failed_pool_affects_only_its_disks),
        TEST(test_the_recycle_bin_frees_space_only_in_the_pool_that_needs_it),
        TEST(test_only_an_unused_pool_is_removed),
        TEST(test_replicated_pools_are_limited),
        TEST(test_a_disk_cannot_exceed_its_pools_limit),
        TEST(test_pools_need_level_4),
        cmocka_unit_test(test_addresses_and_mount_options_are_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
