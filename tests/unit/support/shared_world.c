/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/shared_world.h"

#include "consensus/state/cluster_state.h"
#include "tests/unit/support/unit.h"

uint64_t shared_world_pool(struct world *world, Drover__PoolKind kind, Drover__PoolFencing fencing)
{
    char name[] = "shared", uid[] = "0123456789abcdef", address[] = "192.0.2.1", path[] = "/export";
    char key[] = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA==";
    char *monitors[] = {address};
    Drover__CephPool ceph = DROVER__CEPH_POOL__INIT;
    Drover__NfsPool nfs = DROVER__NFS_POOL__INIT;
    Drover__PoolRecord pool = DROVER__POOL_RECORD__INIT;
    Drover__PoolAdd add = DROVER__POOL_ADD__INIT;
    Drover__PoolSet set = DROVER__POOL_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    ceph.monitors = monitors;
    ceph.n_monitors = 1;
    ceph.pool = ceph.user = pool.name = name;
    ceph.key = key;
    nfs.server = address;
    nfs.path = path;
    pool.uid = uid;
    pool.kind = kind;
    pool.ceph = kind == POOL_KIND(CEPH) ? &ceph : NULL;
    pool.nfs = kind == POOL_KIND(NFS) ? &nfs : NULL;
    add.pool = &pool;
    command.what_case = DROVER__COMMAND__WHAT_POOL_ADD;
    command.pool_add = &add;
    assert_done(world_apply(world, &command));
    set.pool_id = world->result.result_id;
    for (uint64_t host_id = 1; world_host(world, host_id) != NULL; host_id++) {
        Drover__PoolReport report = DROVER__POOL_REPORT__INIT;
        report.pool_id = set.pool_id;
        report.host_id = host_id;
        report.incarnation = world_host(world, host_id)->incarnation;
        report.fencing = fencing;
        assert_done(shared_world_pool_report(world, &report));
    }
    set.make_default = true;
    command.what_case = DROVER__COMMAND__WHAT_POOL_SET;
    command.pool_set = &set;
    assert_done(world_apply(world, &command));
    return set.pool_id;
}

int shared_world_pool_report(struct world *world, Drover__PoolReport *report)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_POOL_REPORT;
    command.pool_report = report;
    return world_apply(world, &command);
}

int shared_world_grant_report(struct world *world, Drover__GrantReport *report)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_GRANT_REPORT;
    command.grant_report = report;
    return world_apply(world, &command);
}

bool shared_world_tend(struct world *world)
{
    const Drover__ClusterState *record = cluster_state_view(world->state);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__SharedDisk *shared = disk->shared;
        if (shared == NULL || shared->holder == NULL || (shared->fenced && shared->stored_bytes >= disk->size_bytes)) {
            continue;
        }
        Drover__GrantReport report = DROVER__GRANT_REPORT__INIT;
        report.disk_id = disk->disk_id;
        report.host_id = shared->holder->host_id;
        report.incarnation = world_host(world, report.host_id)->incarnation;
        report.index = shared->holder->index;
        report.step = shared->fenced ? GRANT_STEP(STORED) : GRANT_STEP(FENCED);
        report.generation = shared->generation;
        report.size_bytes = disk->size_bytes;
        assert_done(shared_world_grant_report(world, &report));
        return true;
    }
    return false;
}
