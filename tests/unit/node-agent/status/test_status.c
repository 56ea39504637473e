/* SPDX-License-Identifier: Apache-2.0 */
/* The incidents and the effective HA state, for states that real commands have made. */
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "node-agent/status/status.h"
#include "node-agent/status/status_view.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/late_report.h"
#include "tests/unit/support/unit.h"

struct fixture {
    struct world world;
    struct status_view view;
    struct protection_forecast forecast;
    struct status *status;
    Drover__VmStatus report; /* of one VM, on host 1 */
    Drover__DiskStatus resync;
    uint64_t db_id;
};

static const Drover__VmStatus *vm_report(void *owner, uint64_t vm_id, uint64_t *ret_host_id, uint64_t *ret_at_ms)
{
    const struct fixture *f = owner;
    *ret_host_id = 1;
    *ret_at_ms = 0;
    return vm_id == f->report.vm_id ? &f->report : NULL;
}

static const Drover__DiskStatus *disk_report(void *owner, uint64_t disk_id, uint64_t host_id)
{
    return &((const struct fixture *)owner)->resync;
}

/* Host 1 leads three hosts with watchdogs; "db" and "mail" run on host 3. */
static int setup(void **state)
{
    static struct fixture f;
    f = (struct fixture){.report = DROVER__VM_STATUS__INIT, .resync = DROVER__DISK_STATUS__INIT};
    world_init(&f.world);
    disk_world_hosts(&f.world, 3);
    f.db_id = world_running_vm(&f.world, "db", 3, true);
    (void)world_running_vm(&f.world, "mail", 3, true);
    f.view = (struct status_view){.self_host_id = 1,
                                  .leads = true,
                                  .now_unix_ms = f.world.now_unix_ms,
                                  .vm_report = vm_report,
                                  .disk_report = disk_report,
                                  .owner = &f};
    for (uint64_t id = 1; id <= 3; id++) {
        f.view.hosts[id - 1] = (struct status_host_view){.host_id = id, .votes = true, .usable = true};
    }
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    status_free(f->status);
    world_done(&f->world);
    return 0;
}

static const struct status *judge(struct fixture *f)
{
    status_free(f->status);
    f->status = NULL;
    assert_done(protection_forecast(f->world.state, &f->view, &f->forecast));
    assert_done(status_judge(f->world.state, &f->view, &f->forecast, &f->status));
    return f->status;
}

static void fall_silent(struct fixture *f, uint64_t host_id, uint64_t silent_ms)
{
    f->view.hosts[host_id - 1] = (struct status_host_view){
        .host_id = host_id, .votes = true, .unreachable = true, .silent_ms = silent_ms, .unleased_ms = silent_ms};
}

static void disarm(struct fixture *f, uint64_t host_id)
{
    const Drover__HostRecord *host = world_host(&f->world, host_id);
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    up.host_id = host_id;
    up.boot_id = host->boot_id;
    up.incarnation = (char[]){"unarmed"};
    up.memory_bytes = host->memory_bytes;
    up.cpus = host->cpus;
    command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
    command.host_up = &up;
    assert_done(world_apply(&f->world, &command));
}

/* Leaves no room on hosts 1 and 2. */
static void fill_others(struct fixture *f)
{
    for (unsigned i = 0; i < 16; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "fill-%u", i);
        (void)world_running_vm(&f->world, name, 1 + i % 2, false);
    }
}

/* The incident of this rank, as an alert prints it, has these words. */
static void assert_says(struct fixture *f, size_t rank, const char *words)
{
    struct buffer text = {0};
    assert_true(rank < judge(f)->incident_count);
    assert_done(incident_print(f->status->incidents[rank], &text));
    assert_done(buffer_append(&text, "", 1));
    if (strstr((const char *)text.data, words) == NULL) {
        fail_msg("\"%s\" is not in: %s", words, (const char *)text.data);
    }
    buffer_done(&text);
}

static void assert_protection(struct fixture *f, uint64_t vm_id, enum protection_state expected, const char *kind)
{
    struct protection protection;
    (void)judge(f);
    protection_of_vm(f->world.state, &f->view, &f->forecast, world_vm(&f->world, vm_id), &protection);
    assert_string_equal(protection.reason_kind, kind);
    assert_int_equal(protection.state, expected);
}

static void test_vms_are_unavailable_after_a_reset_until_they_run(void **state)
{
    struct fixture *f = *state;
    assert_done(world_host_up(&f->world, 3, "next-boot", "next-run"));
    assert_int_equal(judge(f)->census.unavailable_count, 2);
    assert_int_equal(f->status->incidents[0]->kind, INCIDENT_VMS_UNAVAILABLE);
    assert_done(world_started(&f->world, f->db_id, world_vm(&f->world, f->db_id)->epoch, 3));
    assert_int_equal(judge(f)->census.unavailable_count, 1);
}

static void test_a_rebooting_vm_is_protected_and_missed(void **state)
{
    struct fixture *f = *state;
    Drover__VmRestart restart = DROVER__VM_RESTART__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    restart.vm_id = f->db_id;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = &restart;
    assert_done(world_apply(&f->world, &command));
    assert_protection(f, f->db_id, PROTECTION_ACTIVE, "");
    assert_int_equal(f->status->incident_count, 0);
    fall_silent(f, 3, 4000);
    assert_int_equal(judge(f)->census.unavailable_count, 2);
}

static void test_a_healthy_cluster_has_no_incident(void **state)
{
    struct fixture *f = *state;
    assert_done(world_vm_create(&f->world, "new", NULL, true)); /* about to start */
    assert_int_equal(judge(f)->incident_count, 0);
    assert_int_equal(f->status->ha, STATUS_HA_ACTIVE);
    assert_int_equal(f->status->census.unavailable_count, 0);
    assert_in_range(f->status->fencing_ms, 7000, 10000); /* a lease of 5 s, a watchdog of 2 s, and margins */
    assert_protection(f, f->db_id, PROTECTION_ACTIVE, "");
    assert_protection(f, world_running_vm(&f->world, "plain", 1, false), PROTECTION_OFF, "");
}

static void test_a_failover_is_followed_to_its_end(void **state)
{
    struct fixture *f = *state;
    fall_silent(f, 3, 3000);
    assert_says(f, 0, "Host host3 is not responding: 2 VMs unavailable. Automatic failover: restarting in about ");
    assert_says(f, 0, "Unavailable: db and mail.");
    assert_says(f, 0, "Now: Fence host3 by its watchdog");
    assert_int_equal(f->status->incidents[0]->remaining_ms, f->status->fencing_ms - 3000);
    assert_int_equal(f->status->incidents[0]->since_unix_ms, f->view.now_unix_ms - 3000);
    assert_int_equal(f->status->ha, STATUS_HA_FAILING_OVER);

    assert_done(world_host_dead(&f->world, 3, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_says(f, 0, "Host host3 is offline: 2 VMs unavailable. Automatic failover: restarting now");
    for (uint64_t id = f->db_id; id <= f->db_id + 1; id++) {
        assert_done(world_assign(&f->world, id, 1));
        assert_true(judge(f)->incidents[0]->critical);
        assert_done(world_started(&f->world, id, 2, 1));
    }
    assert_says(f, 0, "Host host3 is offline. Failover complete.");
    assert_says(f, 0, "Restarted on other hosts: db and mail.");
    assert_false(f->status->incidents[0]->critical);
    assert_protection(f, f->db_id, PROTECTION_INACTIVE, "quorum");
}

static void test_a_vm_that_was_handed_over_to_a_failed_host_is_unavailable(void **state)
{
    struct fixture *f = *state;
    f->report.vm_id = world_running_vm(&f->world, "web", 1, true);
    f->report.epoch = world_vm(&f->world, f->report.vm_id)->epoch;
    f->report.run_state = DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER;
    assert_done(world_begin(&f->world, f->report.vm_id, 2));
    assert_done(world_ready(&f->world, f->report.vm_id));
    assert_int_equal(judge(f)->incident_count, 0);

    fall_silent(f, 2, 3000);
    assert_says(f, 0, "VM web is unavailable. Migration interrupted.");
    f->report.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    assert_int_equal(judge(f)->census.unavailable_count, 0);
}

static void test_a_new_leader_does_not_call_reachable_hosts_down(void **state)
{
    struct fixture *f = *state;
    f->view.hosts[2] =
        (struct status_host_view){.host_id = 3, .votes = true, .silent_ms = UINT64_MAX, .unleased_ms = 100};
    assert_int_equal(judge(f)->census.unavailable_count, 0);
    f->view.hosts[2].unleased_ms = 2000;
    assert_int_equal(judge(f)->census.unavailable_count, 2);
    f->view.hosts[2].silent_ms = 10;
    assert_says(f, 0, "Host host3 has stalled");
}

static void test_without_fencing_ha_is_inactive_and_nothing_restarts(void **state)
{
    struct fixture *f = *state;
    disarm(f, 3);
    assert_protection(f, f->db_id, PROTECTION_INACTIVE, "fencing");
    assert_says(f, 0, "HA is inactive: no fencing on host3. 2 VMs would not restart");
    fall_silent(f, 3, 40000);
    assert_says(f, 0, "2 VMs unavailable. No automatic failover");
    assert_says(f, 0, "drover node fence host3 --confirm-off");
    assert_int_equal(f->status->ha, STATUS_HA_INACTIVE);
}

static void test_vms_without_capacity_are_named_before_and_after_the_failure(void **state)
{
    struct fixture *f = *state;
    fill_others(f);
    assert_protection(f, f->db_id, PROTECTION_INACTIVE, "placement");
    assert_says(f, 0, "HA is inactive: 2 of 2 VMs cannot fail over");
    fall_silent(f, 3, 3000);
    assert_says(f, 0, "Cannot restart db and mail");
    assert_done(world_host_dead(&f->world, 3, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_says(f, 0, "No automatic failover");
    assert_says(f, 0, "VM 'db' needs 128 MiB of memory");
}

static void test_a_vm_without_ha_waits_for_an_administrator(void **state)
{
    struct fixture *f = *state;
    (void)world_running_vm(&f->world, "plain", 3, false);
    fall_silent(f, 3, 3000);
    assert_says(f, 0, "; 1 cannot fail over");
    assert_says(f, 0, "Cannot restart plain: HA is off");
}

static void test_late_writes_hold_a_vm_until_its_host_is_off(void **state)
{
    struct fixture *f = *state;
    assert_done(world_apply(&f->world, late_report(f->world.state, f->db_id, DROVER__LATE_CAUSE__LATE_SOFT_NFS)));
    assert_protection(f, f->db_id, PROTECTION_INACTIVE, "late_writes");
    assert_protection(f, f->db_id + 1, PROTECTION_ACTIVE, "");
    assert_string_equal(f->forecast.verdict.why_kind, "fencing");
    assert_says(f, 0, "mount it with 'hard', or configure a fence agent");
    fall_silent(f, 3, 9000);
    assert_done(world_host_dead(&f->world, 3, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_int_equal(world_vm(&f->world, f->db_id)->owner_host_id, 3);
    assert_int_equal(world_vm(&f->world, f->db_id + 1)->owner_host_id, 0);
    assert_says(f, 0, "--confirm-off");
    assert_int_equal(world_host_remove(&f->world, 3), DROVER_EINUSE);
    assert_done(world_host_dead(&f->world, 3, DROVER__PROOF_KIND__PROOF_POWER_OFF));
    assert_int_equal(world_vm(&f->world, f->db_id)->owner_host_id, 0);
}

static void test_a_target_with_late_writes_must_be_off(void **state)
{
    struct fixture *f = *state;
    Drover__LateWrites late = DROVER__LATE_WRITES__INIT;
    Drover__MigrationReady ready = DROVER__MIGRATION_READY__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__MigrationAbortBy restart = DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE_AFTER_TARGET_DIED;
    assert_done(world_begin(&f->world, f->db_id, 2));
    late.cause = DROVER__LATE_CAUSE__LATE_SOFT_NFS;
    ready.vm_id = f->db_id;
    ready.next_epoch = ready.host_id = 2;
    ready.incarnation = world_host(&f->world, 2)->incarnation;
    ready.uri = (char[]){"tcp:10.0.0.2:4444"};
    ready.late_writes = &late;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_READY;
    command.migration_ready = &ready;
    assert_done(world_apply(&f->world, &command));
    assert_done(world_host_dead(&f->world, 2, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_int_equal(world_abort(&f->world, f->db_id, restart), DROVER_EWRONGSTATE);
    assert_done(world_host_dead(&f->world, 2, DROVER__PROOF_KIND__PROOF_POWER_OFF));
    assert_done(world_abort(&f->world, f->db_id, restart));
}

static void test_a_migration_to_a_hard_mount_makes_ha_active(void **state)
{
    struct fixture *f = *state;
    assert_done(world_apply(&f->world, late_report(f->world.state, f->db_id, DROVER__LATE_CAUSE__LATE_SOFT_NFS)));
    assert_done(world_begin(&f->world, f->db_id, 2));
    assert_done(world_ready(&f->world, f->db_id));
    assert_protection(f, f->db_id, PROTECTION_INACTIVE, "late_writes");
    assert_done(world_migrated(&f->world, f->db_id));
    assert_protection(f, f->db_id, PROTECTION_ACTIVE, "");
}

static void test_a_local_file_makes_ha_inactive(void **state)
{
    struct fixture *f = *state;
    Drover__FoundDisk disk = DROVER__FOUND_DISK__INIT, *disks[] = {&disk};
    Drover__VmDisks order = DROVER__VM_DISKS__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    disk.path = (char[]){"/srv/db.img"};
    disk.identity = (char[]){"host:boot3:8:1:11"};
    disk.writable = true;
    order.vm_id = f->db_id;
    order.epoch = 1;
    order.host_id = 3;
    order.incarnation = world_host(&f->world, 3)->incarnation;
    order.disks = disks;
    order.n_disks = 1;
    command.what_case = DROVER__COMMAND__WHAT_VM_DISKS;
    command.vm_disks = &order;
    assert_done(world_apply(&f->world, &command));
    assert_protection(f, f->db_id, PROTECTION_INACTIVE, "local_disk");
    assert_protection(f, f->db_id + 1, PROTECTION_ACTIVE, "");
    assert_string_not_equal(f->forecast.verdict.why, "");
}

static void test_a_degraded_replica_is_shown_with_its_resync(void **state)
{
    struct fixture *f = *state;
    uint64_t disk_id = disk_world_whole(&f->world, "data");
    assert_done(disk_world_vm(&f->world, "files", (const char *[]){"data"}, (uint64_t[]){0}, 1));
    uint64_t vm_id = f->world.result.result_id;
    assert_done(world_assign(&f->world, vm_id, 1));
    assert_done(world_started(&f->world, vm_id, 1, 1));
    assert_protection(f, vm_id, PROTECTION_ACTIVE, "");
    fall_silent(f, 2, 3000);
    assert_says(f, 0, "1 disk lost a replica.");
    f->view.hosts[1] = (struct status_host_view){.host_id = 2, .votes = true, .usable = true};
    assert_done(disk_world_behind(&f->world, disk_id, 1, 2));
    assert_protection(f, vm_id, PROTECTION_INACTIVE, "replica");
    assert_says(f, 0, "Replicas degraded: 1 disk without redundancy. Not resyncing yet");
    assert_done(disk_world_ready(&f->world, disk_id, 2));
    f->resync.behind_bytes = 599 * MIB;
    f->resync.rate = MIB;
    assert_says(f, 0, "in sync in about 10 min");
}

static void test_locked_storage_asks_for_its_key(void **state)
{
    struct fixture *f = *state;
    (void)disk_world_whole(&f->world, "data");
    assert_done(disk_world_vm(&f->world, "files", (const char *[]){"data"}, (uint64_t[]){0}, 1));
    assert_done(world_assign(&f->world, f->world.result.result_id, 1));
    assert_int_equal(judge(f)->incident_count, 0);
    Drover__HostStorage *storage = world_host(&f->world, 1)->storage;
    char *no_problem = storage->problem, problem[] = "it is locked";
    storage->locked = true;
    storage->problem = problem;
    assert_says(f, 0, "VM files is unavailable. Storage is locked: action required");
    assert_says(f, 0, "files: the storage of host1 is locked after a reboot.");
    assert_says(f, 1, "Replicas degraded: 1 disk without redundancy. Storage is locked");
    assert_says(f, 1, "drover storage unlock host1");
    storage->problem = no_problem;
}

static void test_a_host_without_quorum_names_whom_it_misses(void **state)
{
    struct fixture *f = *state;
    assert_done(world_host_drain(&f->world, 2, true));
    f->view.leads = false;
    f->view.self_host_id = 3;
    fall_silent(f, 1, 0);
    fall_silent(f, 2, 0);
    assert_says(f, 0, "Quorum lost: 1 of 3 hosts reachable");
    assert_says(f, 0, "Frozen on host3 once its lease expires: db and mail.");
    assert_says(f, 0, "power and network of host1 and host2");
    assert_says(f, 1, "Host host2 is in maintenance mode");
    assert_protection(f, f->db_id, PROTECTION_INACTIVE, "quorum");
}

static void test_a_refused_connection_points_to_the_agent(void **state)
{
    struct fixture *f = *state;
    fall_silent(f, 3, 3000);
    assert_says(f, 0, "Check the power and network of host3.");
    assert_says(f, 0, "host3 is not fenced: its VMs may be stopped, frozen or still running.");
    f->view.hosts[2].refuses = true;
    assert_says(f, 0, "2 VMs unavailable");
    assert_says(f, 0, "Failover needs no input. Check droverd on host3");
    disarm(f, 3);
    assert_says(f, 0, "so it is probably on. To restart its VMs elsewhere instead, make sure that host3 is off");
    assert_says(f, 0, "(blocked until the host is fenced)");
    f->view.leads = false;
    fall_silent(f, 2, 0);
    assert_says(f, 0, "droverd on host3 ('systemctl status droverd'): connections are refused.");
    assert_says(f, 0, "Check the power and network of host2.");
}

static void test_a_host_in_maintenance_may_be_needed_for_quorum(void **state)
{
    struct fixture *f = *state;
    assert_done(world_host_drain(&f->world, 2, true));
    const struct status *status = judge(f);
    const struct incident *last = status->incidents[status->incident_count - 1];
    assert_int_equal(last->kind, INCIDENT_HOST_MAINTENANCE);
    assert_int_equal(last->impact.count, 1);
    fall_silent(f, 3, 3000);
    assert_says(f, judge(f)->incident_count - 1,
                "Do not power off or reboot host2 now: the cluster would lose quorum.");
}

static void test_the_worst_comes_first_and_maintenance_stays_visible(void **state)
{
    struct fixture *f = *state;
    f->report.vm_id = world_running_vm(&f->world, "web", 1, true);
    f->report.epoch = 1;
    f->report.guest_panicked = true;
    assert_done(world_host_drain(&f->world, 2, true));
    assert_says(f, 0, "web: the guest kernel has crashed");
    fall_silent(f, 2, 3000);
    assert_says(f, 0, "VM web is unavailable");
    assert_says(f, 1, "Host host2 is not responding. No VM needs a failover");
    assert_says(f, 2, "Host host2 is in maintenance mode");
    assert_int_equal(f->status->incident_count, 3);
}

static void test_a_blocked_drain_needs_action(void **state)
{
    struct fixture *f = *state;
    assert_done(world_host_drain(&f->world, 3, true));
    assert_says(f, judge(f)->incident_count - 1, "Planned: 2 VMs left on it");
    fill_others(f);
    assert_says(f, judge(f)->incident_count - 1, "The drain is blocked: action required");
    assert_says(f, judge(f)->incident_count - 1, "Cannot migrate db: VM 'db' needs");
    assert_says(f, judge(f)->incident_count - 1, "Unblock or shut down db");
}

static void test_only_the_latest_backup_that_was_not_cancelled_counts(void **state)
{
    struct fixture *f = *state;
    Drover__BackupTarget target = DROVER__BACKUP_TARGET__INIT;
    Drover__BackupRecord first = DROVER__BACKUP_RECORD__INIT, second;
    Drover__BackupRecord *backups[] = {&first, &second};
    Drover__ClusterState *record = (Drover__ClusterState *)(uintptr_t)cluster_state_view(f->world.state);
    Drover__ClusterState before = *record;
    target.folder = (char[]){"/backup"};
    first.vm_id = f->db_id;
    first.state = DROVER__BACKUP_STATE__BACKUP_STATE_FAILED;
    second = first;
    first.problem = (char[]){"the target is full"};
    second.cancel_wanted = true;
    record->backup_target = &target;
    record->backups = backups;
    record->n_backups = 2;
    assert_says(f, 0, "db: the target is full.");
    second.state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    assert_int_equal(judge(f)->incident_count, 0);
    *record = before;
}

static void test_long_lists_of_names_are_cut(void **state)
{
    struct incident_names names = {0};
    for (unsigned i = 0; i < 9; i++) {
        incident_names_add(&names, "vm");
    }
    assert_string_equal(INCIDENT_NAMES(&names), "vm, vm, vm, vm, vm, vm and 3 more");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_vms_are_unavailable_after_a_reset_until_they_run),
        TEST(test_a_rebooting_vm_is_protected_and_missed),
        TEST(test_a_healthy_cluster_has_no_incident),
        TEST(test_a_failover_is_followed_to_its_end),
        TEST(test_a_vm_that_was_handed_over_to_a_failed_host_is_unavailable),
        TEST(test_a_new_leader_does_not_call_reachable_hosts_down),
        TEST(test_without_fencing_ha_is_inactive_and_nothing_restarts),
        TEST(test_vms_without_capacity_are_named_before_and_after_the_failure),
        TEST(test_a_vm_without_ha_waits_for_an_administrator),
        TEST(test_late_writes_hold_a_vm_until_its_host_is_off),
        TEST(test_a_target_with_late_writes_must_be_off),
        TEST(test_a_migration_to_a_hard_mount_makes_ha_active),
        TEST(test_a_local_file_makes_ha_inactive),
        TEST(test_a_degraded_replica_is_shown_with_its_resync),
        TEST(test_locked_storage_asks_for_its_key),
        TEST(test_a_host_without_quorum_names_whom_it_misses),
        TEST(test_a_refused_connection_points_to_the_agent),
        TEST(test_a_host_in_maintenance_may_be_needed_for_quorum),
        TEST(test_the_worst_comes_first_and_maintenance_stays_visible),
        TEST(test_a_blocked_drain_needs_action),
        TEST(test_only_the_latest_backup_that_was_not_cancelled_counts),
        cmocka_unit_test(test_long_lists_of_names_are_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
