/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster that begins again from a saved state, on a real raft node. */
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "consensus/raft/state_restore.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk_copy.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/consensus/raft/raft_cluster.h"
#include "tests/unit/support/unit.h"

static int setup(void **state)
{
    struct raft_cluster *cluster = malloc(sizeof(*cluster));
    assert_non_null(cluster);
    raft_cluster_init(cluster, NULL);
    *state = cluster;
    return 0;
}

static int teardown(void **state)
{
    raft_cluster_done(*state);
    free(*state);
    return 0;
}

static void test_raft_goes_on_from_a_saved_state(void **state)
{
    struct raft_cluster *cluster = *state;
    struct error err = {0};
    struct buffer saved = {0};
    raft_cluster_make(cluster, 1);
    struct raft_peer *first = raft_cluster_leader(cluster, 0);
    const Drover__ClusterState *old = cluster_state_view(first->state);
    uint64_t index = cluster_state_applied_index(first->state);
    uint64_t next_host_id = old->next_host_id, next_vm_id = old->next_vm_id;
    assert_int_equal(cluster_state_save(first->state, &saved), 0);
    raft_peer_down(cluster, 1);

    struct raft_peer *second = raft_peer_of(cluster, 2);
    struct cluster_state *restored = NULL;
    assert_int_equal(state_restore_load(saved.data, saved.size, &restored, &err), 0);
    assert_int_equal(state_restore_write(second->directory, restored, 2, second->address, &err), 0);
    assert_int_equal(state_restore_write(second->directory, restored, 2, second->address, &err),
                     DROVER_EEXISTS);
    cluster_state_free(restored);
    raft_peer_up(cluster, 2, false);
    assert_ptr_equal(raft_cluster_leader(cluster, 0), second);
    const Drover__ClusterState *view = cluster_state_view(second->state);
    assert_true(cluster_state_applied_index(second->state) >= index);
    assert_int_equal(view->n_hosts, 1);
    /* Nothing is given out twice. */
    assert_true(view->next_host_id > next_host_id + 100);
    assert_true(view->next_vm_id > next_vm_id + 100);
    buffer_done(&saved);
}

static void test_damaged_backup_is_refused(void **state)
{
    struct raft_cluster *cluster = *state;
    struct error err = {0};
    struct buffer saved = {0};
    struct cluster_state *restored = NULL;
    raft_cluster_make(cluster, 1);
    assert_int_equal(cluster_state_save(raft_peer_of(cluster, 1)->state, &saved), 0);
    saved.data[saved.size / 2] ^= 1;
    assert_true(state_restore_load(saved.data, saved.size, &restored, &err) < 0);
    assert_true(err.text[0] != '\0');
    assert_null(restored);
    buffer_done(&saved);
}

/* The backup may be older than the last writes, and than the last move. */
static void test_no_copy_of_a_disk_counts_before_somebody_has_chosen(void **state)
{
    struct world *world = *state;
    struct error err = {0};
    struct buffer saved = {0};
    struct cluster_state *restored = NULL;
    disk_world_hosts(world, 2);
    uint64_t disk_id = disk_world_whole(world, "web");
    assert_done(disk_world_create(world, "single", GIB, 1));
    assert_done(disk_world_made(world, 2, 1));
    assert_done(disk_world_current(world, 2, 1, 0));
    assert_int_equal(cluster_state_save(world->state, &saved), 0);
    assert_int_equal(state_restore_load(saved.data, saved.size, &restored, &err), 0);
    cluster_state_free(world->state);
    world->state = restored;
    assert_false(disk_copy_usable(disk_world_disk(world, disk_id), 1));
    assert_false(disk_copy_usable(disk_world_disk(world, disk_id), 2));
    assert_true(disk_copy_usable(disk_world_disk(world, 2), 1));
    assert_done(disk_world_use(world, disk_id, 2));
    assert_true(disk_copy_usable(disk_world_disk(world, disk_id), 2));
    buffer_done(&saved);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_raft_goes_on_from_a_saved_state, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_copy_of_a_disk_counts_before_somebody_has_chosen,
                                        world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_damaged_backup_is_refused, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
