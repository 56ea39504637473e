/* SPDX-License-Identifier: Apache-2.0 */
/* What either host of a move decides (node-agent/decide/host/host_migration.c), each rule by a test
 * that names it; the host under test is h1. */
#include "consensus/state/cluster_state_private.h"
#include "node-agent/decide/host/host_core.h"

#include "base/err.h"
#include "node-agent/decide/host/host_core_private.h"
#include "proto/link_loss.h"
#include "proto/reason_wire.h"
#include "tests/unit/node-agent/decide/host/host_fixture.h"
#include "tests/unit/support/unit.h"

#define UNKNOWN DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_UNKNOWN
#define KERNEL  DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_KERNEL
#define RELAY   DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_RELAY

/* VM 1, here under epoch 1, on its way to h2 under epoch 2; READY was seen after BEGUN.
 */
static uint64_t source(struct host_fixture *f)
{
    uint64_t vm = running_vm(f);
    small_cluster_migrate(&f->cluster, vm, 2);
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE, 0);
    small_cluster_ready(&f->cluster, vm);
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE, 1);
    f->proposed = DROVER__COMMAND__WHAT__NOT_SET;
    return vm;
}

static void test_source_orders_once_and_states_a_failure_before_the_go(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    f->now_ms += 2000;
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE, 1);
    says_move(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_ABORT);
    assert_int_equal(f->abort_by, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE);
}

/* A host that is a moment behind may get both entries of the log at once, or its lease
 * after them. */
static void test_source_that_learns_late_of_its_move_sends_all_the_same(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    small_cluster_migrate(&f->cluster, vm, 2);
    small_cluster_ready(&f->cluster, vm);
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE, 1);
}

static void test_source_ends_an_earlier_attempt_before_it_sends(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    small_cluster_migrate(&f->cluster, vm, 2);
    small_cluster_ready(&f->cluster, vm);
    says_move_of(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_PRECOPY, 1);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE_CANCEL, 1);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE, 0);
    says_move_of(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_CANCELLED, 1);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE, 1);
}

static void test_failure_of_the_move_before_is_not_this_ones(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    says_move_of(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING,
                 DROVER__VM_MIGRATION_STATE__VM_MIGRATION_CANCELLED, 1);
    f->now_ms += 1000;
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET);
    says_move_of(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING,
                 DROVER__VM_MIGRATION_STATE__VM_MIGRATION_CANCELLED, 2);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_ABORT);
}

static void
test_move_whose_order_was_never_given_is_given_up_with_the_reason(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    host_core_move_unsent(f->core, vm, 1, "of another move", f->now_ms);
    f->now_ms += 100;
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET);
    host_core_move_unsent(f->core, vm, 2, "no connection", f->now_ms);
    f->now_ms += 100;
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_ABORT);
    assert_int_equal(f->abort_by, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE);
    f->now_ms += 5000;
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE, 1);
}

static void moves_on(struct host_fixture *f, uint64_t vm)
{
    says_move(f, vm, cluster_state_vm(f->cluster.state, vm)->epoch,
              DROVER__VM_RUN_STATE__VM_RUN_RUNNING,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_PRECOPY);
}

/* Its writes go on only when the cluster calls the other copy old, which it does not while the guest may arrive there. */
static void test_source_gives_up_when_writes_wait_for_the_other_copy(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    moves_on(f, vm);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE_CANCEL, 0);
    f->disks_stand = true;
    f->now_ms += 100;
    tick(f);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE_CANCEL, 1);
    says_move(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_CANCELLED);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_ABORT);
    assert_int_equal(f->abort_by, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE);
}

static void test_source_is_told_of_rdma_only_if_it_was_asked_for(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    assert_string_equal(f->rdma, "");
    f->says_notice = "of no interest";
    moves_on(f, vm);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET);
}

static void test_source_tries_rdma_and_tells_of_its_fallback(void **state)
{
    struct host_fixture *f = *state;
    small_cluster_rdma(&f->cluster);
    uint64_t vm = source(f);
    assert_string_equal(f->rdma, SMALL_CLUSTER_RDMA);
    moves_on(f, vm);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET); /* all is well */
    f->says_notice = "over TCP: no device";
    moves_on(f, vm);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_NOTICE);
    assert_string_equal(f->notice, "over TCP: no device");
}

/* The agents connect on the storage network. RDMA was asked for. */
static uint64_t source_with_rdma(struct host_fixture *f)
{
    const struct migration_route route = {.to = {.kind = DROVER__NETWORK_KIND__NETWORK_KIND_STORAGE, .ip = "10.2.0.9"}};
    small_cluster_rdma(&f->cluster);
    uint64_t vm = source(f);
    host_core_move_routed(f->core, vm, 2, &route);
    f->says_error = "sending: the connection is closed";
    return vm;
}

static void test_source_blames_the_rdma_address_for_a_failure_over_rdma(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source_with_rdma(f);
    f->says_notice = "over RDMA, which rules out post-copy";
    says_move(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED);
    assert_string_equal(f->failed_ip, "10.1.0.9");
}

static void test_source_blames_its_route_after_a_fallback_from_rdma(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source_with_rdma(f);
    f->says_notice = "over TCP: no device";
    says_move(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED);
    assert_string_equal(f->failed_ip, "10.2.0.9");
}

static void test_source_blames_its_route_if_rdma_was_never_tried(void **state)
{
    struct host_fixture *f = *state;
    host_core_move_unsent(f->core, source_with_rdma(f), 2, "any wording", f->now_ms);
    f->now_ms += 100;
    tick(f);
    assert_string_equal(f->failed_ip, "10.2.0.9");
}

/* The cluster raises the limit only for tries that no target was blamed for. */
static void test_a_missed_downtime_limit_does_not_blame_the_target(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    f->says_error = "the downtime would be 500 ms and the limit is 300 ms; raise it (--max-downtime 600)";
    says_move(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_ABORT);
    assert_false(f->unable);
}

static void test_source_tells_of_a_fallback_to_another_network(void **state)
{
    struct host_fixture *f = *state;
    const struct host_networks own = {
        .count = 1, .at = {{.kind = DROVER__NETWORK_KIND__NETWORK_KIND_MIGRATION, .ip = "10.9.0.1"}}};
    const struct migration_route route = {.to.kind = DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER};
    uint64_t vm = source(f);
    host_core_networks(f->core, &own);
    host_core_move_routed(f->core, vm, 2, &route);
    moves_on(f, vm);
    assert_string_equal(f->notice, "over the cluster network: the target has no valid migration-address");
}

static void test_moves_share_the_bandwidth_of_their_host(void **state)
{
    struct host_fixture *f = *state;
    uint64_t first = source(f);
    assert_int_equal(f->bandwidth[first], HOST_BANDWIDTH);
    moves_on(f, first);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LIMIT, 0);

    uint64_t second = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, second, HOST_SELF);
    renew(f, f->cluster.index);
    says(f, second, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    small_cluster_started(&f->cluster, second);
    proposal_ends(f, 0);
    small_cluster_migrate(&f->cluster, second, 2);
    tick(f);
    small_cluster_ready(&f->cluster, second);
    tick(f);
    assert_int_equal(f->bandwidth[second], HOST_BANDWIDTH / 2);
    moves_on(f, first);
    assert_int_equal(f->bandwidth[first], HOST_BANDWIDTH / 2);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LIMIT, 1);

    /* The second one fails: the first has the link for itself again. */
    Drover__MigrationAbort abort = DROVER__MIGRATION_ABORT__INIT;
    abort.vm_id = second;
    abort.next_epoch = 2;
    abort.host_id = HOST_SELF;
    abort.incarnation = (char *)(uintptr_t) "run1";
    abort.by = DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_ABORT;
    command.migration_abort = &abort;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    f->now_ms += 2000;
    moves_on(f, first);
    assert_int_equal(f->bandwidth[first], HOST_BANDWIDTH);
}

static void test_source_that_handed_over_waits_for_the_target(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    says_move(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_UNKNOWN);
    f->now_ms += 2000;
    tick(f);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_RECLAIM, 0);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 0);
    host_core_vmm_gone(f->core, vm, 1, "killed", false, f->now_ms);
    f->now_ms += 2000;
    tick(f);
    assert_int_equal(f->starts, 1); /* the first one: it is not started again */
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET);
}

static void target_says(struct host_fixture *f, uint64_t vm, Drover__MigrationAbortBy by)
{
    Drover__MigrationAbort abort = DROVER__MIGRATION_ABORT__INIT;
    abort.vm_id = vm;
    abort.next_epoch = 2;
    abort.host_id = 2;
    abort.incarnation = (char *)(uintptr_t) "run1";
    abort.by = by;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_ABORT;
    command.migration_abort = &abort;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    tick(f);
}

static void test_source_reclaims_on_the_targets_word_only(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    says_move(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_UNKNOWN);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_RECLAIM, 0);
    target_says(f, vm, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_RECLAIM, 1);
}

static void test_source_starts_anew_when_the_target_is_lost_after_the_go(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = source(f);
    says_move(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_UNKNOWN);
    target_says(f, vm, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET_UNSURE);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_RECLAIM, 0);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 1);
    assert_int_equal(f->proposed,
                     DROVER__COMMAND__WHAT__NOT_SET); /* not before it is gone */
    host_core_vmm_gone(f->core, vm, 1, "stopped", false, f->now_ms);
    tick(f);
    assert_int_equal(
        f->abort_by,
        DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE_AFTER_TARGET_DIED);
}

/* VM 1 comes here from h2 under epoch 2. */
static uint64_t target_ready(struct host_fixture *f)
{
    uint64_t vm = small_cluster_vm(&f->cluster);
    small_cluster_assign(&f->cluster, vm, 2);
    small_cluster_migrate(&f->cluster, vm, HOST_SELF);
    settle(f);
    assert_int_equal(f->incoming, 1);
    assert_int_equal(f->started_epoch, 2);
    says(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_INCOMING);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_READY);
    small_cluster_ready(&f->cluster, vm);
    return vm;
}

static uint64_t target(struct host_fixture *f)
{
    uint64_t vm = target_ready(f);
    proposal_ends(f, 0);
    return vm;
}

/* The VM's limit is 10. Returns whether the host changes a VMM that has `quota`. */
static bool changes_quota(struct host_fixture *f, uint64_t epoch, Drover__VmRunState run_state, uint32_t quota)
{
    Drover__VmRecord *record = f->cluster.state->record->vms[0];
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    Drover__CpuLimits cpu = DROVER__CPU_LIMITS__INIT;
    unsigned before = f->orders[DROVER__CONTROL_REQUEST__ORDER_CPU_LIMITS];
    status.vm_id = record->vm_id;
    status.epoch = epoch;
    status.run_state = run_state;
    status.late_writes = &(Drover__LateWrites)DROVER__LATE_WRITES__INIT;
    status.cpu_limits = &cpu;
    f->cluster.state->record->level = 4;
    record->spec->cpu_quota = 10;
    cpu.weight = 100 * record->spec->cpus;
    cpu.quota = quota;
    host_core_vmm_status(f->core, &status, f->now_ms);
    renew(f, f->cluster.index);
    renew(f, f->cluster.index);
    return f->orders[DROVER__CONTROL_REQUEST__ORDER_CPU_LIMITS] > before;
}

static void test_target_suspends_the_cpu_limit(void **state)
{
    struct host_fixture *f = *state;
    (void)target(f);
    assert_false(changes_quota(f, 2, DROVER__VM_RUN_STATE__VM_RUN_INCOMING, 0));
    assert_true(changes_quota(f, 2, DROVER__VM_RUN_STATE__VM_RUN_INCOMING, 10));
}

static void test_source_suspends_the_cpu_limit_only_during_a_migration(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = running_vm(f);
    assert_true(changes_quota(f, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, 0));
    assert_false(changes_quota(f, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, 10));
    small_cluster_migrate(&f->cluster, vm, 2);
    assert_true(changes_quota(f, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, 10));
    assert_false(changes_quota(f, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, 0));
}

static void test_target_states_a_short_migration_at_once_and_only_once(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target_ready(f);
    host_core_proposal_done(f->core, f->proposal_id, 0, "", f->now_ms);
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_DONE);
    uint64_t done_id = f->proposal_id;
    host_core_proposal_done(f->core, done_id, 0, "", f->now_ms);
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE);
    assert_int_equal(f->proposal_id, done_id);
}

static void test_target_tells_where_it_takes_rdma_or_why_not(void **state)
{
    struct host_fixture *f = *state;
    small_cluster_rdma(&f->cluster);
    f->says_rdma = "10.1.0.1:4000";
    (void)target(f);
    assert_string_equal(f->rdma, "10.1.0.1:4000");
    assert_string_equal(f->notice, "");
}

static void test_target_with_the_guest_states_done(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_RUNNING,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_DONE);
    /* It crashes: it is still the one that has the guest. */
    host_core_vmm_gone(f->core, vm, 2, "killed", false, f->now_ms);
    proposal_ends(f, DROVER_ENOLEADER);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_DONE);
}

static void test_target_states_newer_figures_only_at_level_4(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    host_core_move_encrypted(f->core, vm, 2, KERNEL, DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM);
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_RUNNING, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE);
    assert_int_equal(f->streams, 2);
    assert_int_equal(f->target_encryption, DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM);
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->cluster.state))->level = 3;
    proposal_ends(f, DROVER_ENOLEADER);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_DONE);
    assert_int_equal(f->streams, 0);
    assert_int_equal(f->source_encryption, KERNEL);
    assert_int_equal(f->target_encryption, UNKNOWN);
}

/* The connections of one move: who encrypts at the source, and here. */
static void assert_states_encryption(void **state, unsigned count,
                                     const Drover__MoveEncryption connections[][2],
                                     Drover__MoveEncryption source,
                                     Drover__MoveEncryption target_)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    for (unsigned i = 0; i < count; i++) {
        host_core_move_encrypted(f->core, vm, 2, connections[i][0], connections[i][1]);
    }
    host_core_move_encrypted(f->core, vm, 7, RELAY, RELAY); /* of no VMM here */
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_RUNNING,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_DONE);
    assert_int_equal(f->source_encryption, source);
    assert_int_equal(f->target_encryption, target_);
}

static void test_target_states_who_encrypted_and_a_relay_counts_for_all(void **state)
{
    static const Drover__MoveEncryption connections[][2] = {
        {KERNEL, KERNEL}, {KERNEL, RELAY}, {KERNEL, KERNEL}};
    assert_states_encryption(state, 3, connections, KERNEL, RELAY);
}

static void
test_target_states_only_of_itself_what_an_older_source_does_not_tell(void **state)
{
    static const Drover__MoveEncryption connections[][2] = {
        {UNKNOWN, KERNEL}, {(Drover__MoveEncryption)9, KERNEL}};
    assert_states_encryption(state, 2, connections, UNKNOWN, KERNEL);
}

static void
test_target_that_was_started_since_does_not_claim_to_know_who_encrypted(void **state)
{
    assert_states_encryption(state, 0, NULL, UNKNOWN, UNKNOWN);
}

static void test_target_takes_the_encryption_from_the_vmm_only_if_it_saw_none(void **state)
{
    struct host_fixture *f = *state;
    f->says_encryption = DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM;
    assert_states_encryption(state, 0, NULL, UNKNOWN, f->says_encryption);
    host_core_move_encrypted(f->core, 1, 2, RELAY, RELAY);
    proposal_ends(f, DROVER_ENOLEADER);
    assert_int_equal(f->target_encryption, RELAY);
}

/* The VMM's last report may be from before a guest arrived: the agent was stopped, say. */
static void test_target_that_waits_in_vain_is_ended_unless_its_guest_arrived(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    for (unsigned i = 0; i < 15; i++) {
        renew(f, f->cluster.index);
        says(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_INCOMING);
    }
    assert_true(f->orders[DROVER__CONTROL_REQUEST__ORDER_QUIT] > 0);
    assert_true(f->unless_arrived);
    /* It had: the VMM refuses, and tells of its guest. */
    unsigned quits = f->orders[DROVER__CONTROL_REQUEST__ORDER_QUIT];
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_RUNNING,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE);
    renew(f, f->cluster.index);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, quits);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_DONE);
}

static void test_target_that_waits_and_answers_nothing_is_ended_for_certain(void **state)
{
    struct host_fixture *f = *state;
    assert_int_not_equal(target(f), 0);
    for (unsigned i = 0; i < 15; i++) {
        renew(f, f->cluster.index);
    }
    assert_true(f->unless_arrived);
    for (unsigned i = 0; i < 10; i++) {
        renew(f, f->cluster.index);
    }
    assert_false(f->unless_arrived);
}

static void test_target_that_failed_before_the_go_states_it_when_gone(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_FAILED,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 1);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET);
    host_core_vmm_gone(f->core, vm, 2, "failed", false, f->now_ms);
    tick(f);
    assert_int_equal(f->abort_by, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET);
    assert_int_equal(f->starts, 1);
}

static Drover__ProblemCode classified(Drover__ProblemCode code, const char *error)
{
    Drover__VmMigrationStatus report = DROVER__VM_MIGRATION_STATUS__INIT;
    report.error_code = code;
    report.error = (char *)(uintptr_t)error;
    return host_migration_problem(&report);
}

static void test_only_an_error_without_a_code_is_read(void **state)
{
    const Drover__ProblemCode none = PROBLEM(UNSPECIFIED), other = PROBLEM(OTHER);
    assert_int_equal(classified(other, "receiving: no answer in time"), other);
    assert_int_equal(classified(none, "receiving: no answer in time"), LINK_LOSS_PROBLEM);
    assert_int_equal(classified(none, "sending: the connection is closed"), LINK_LOSS_PROBLEM);
    assert_int_equal(classified(none, "the target refused: not enough memory"), other);
    assert_int_equal(classified(none, "the migration was cancelled"), other);
    assert_int_equal(classified(none, "no start command from the source: no answer in time"), other);
}

static void test_target_blames_its_route_by_the_code(void **state)
{
    const struct migration_route route = {.to = {.kind = DROVER__NETWORK_KIND__NETWORK_KIND_STORAGE, .ip = "10.2.0.9"}};
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    host_core_move_routed(f->core, vm, 2, &route);
    f->says_error_code = LINK_LOSS_PROBLEM;
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_FAILED, DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED);
    host_core_vmm_gone(f->core, vm, 2, "any wording", false, f->now_ms);
    tick(f);
    assert_string_equal(f->failed_ip, "10.2.0.9");
}

static void test_target_whose_guest_failed_after_the_go_states_done(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    /* The processor refuses the first entry before the engine tells how it ended. */
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_FAILED,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_HANDOVER);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 0);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT__NOT_SET);
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_FAILED,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_MIGRATION_DONE);
}

static void test_target_that_failed_in_the_handover_does_not_claim_to_know(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    says_move(f, vm, 2, DROVER__VM_RUN_STATE__VM_RUN_FAILED,
              DROVER__VM_MIGRATION_STATE__VM_MIGRATION_HANDOVER);
    host_core_vmm_gone(f->core, vm, 2, "killed by signal 9", false, f->now_ms);
    tick(f);
    assert_int_equal(f->abort_by,
                     DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET_UNSURE);
}

static void test_target_that_vanished_does_not_claim_to_know(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    host_core_vmm_gone(f->core, vm, 2, "killed by signal 9", false, f->now_ms);
    tick(f);
    assert_int_equal(f->abort_by,
                     DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET_UNSURE);
}

static void test_target_that_was_called_dead_is_not_extended(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = target(f);
    unsigned leases = f->orders[DROVER__CONTROL_REQUEST__ORDER_LEASE];
    Drover__Proof proof = DROVER__PROOF__INIT;
    proof.kind = DROVER__PROOF_KIND__PROOF_OPERATOR;
    proof.detail = (char *)(uintptr_t) "said so";
    proof.leader_host_id = 2;
    Drover__HostDead dead = DROVER__HOST_DEAD__INIT;
    dead.host_id = HOST_SELF;
    dead.boot_id = (char *)(uintptr_t) "boot";
    dead.incarnation = (char *)(uintptr_t) "run1";
    dead.proof = &proof;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_DEAD;
    command.host_dead = &dead;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    small_cluster_up(&f->cluster, HOST_SELF, "boot", "run1", 2000);
    renew(f, f->cluster.index);
    assert_int_equal(f->orders[DROVER__CONTROL_REQUEST__ORDER_LEASE], leases);
    assert_orders(f, DROVER__CONTROL_REQUEST__ORDER_QUIT, 1);
    assert_int_not_equal(vm, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(test_source_orders_once_and_states_a_failure_before_the_go),
        HOST_TEST(test_source_that_learns_late_of_its_move_sends_all_the_same),
        HOST_TEST(test_source_ends_an_earlier_attempt_before_it_sends),
        HOST_TEST(test_failure_of_the_move_before_is_not_this_ones),
        HOST_TEST(test_move_whose_order_was_never_given_is_given_up_with_the_reason),
        HOST_TEST(test_source_gives_up_when_writes_wait_for_the_other_copy),
        HOST_TEST(test_source_is_told_of_rdma_only_if_it_was_asked_for),
        HOST_TEST(test_source_tries_rdma_and_tells_of_its_fallback),
        HOST_TEST(test_source_blames_the_rdma_address_for_a_failure_over_rdma),
        HOST_TEST(test_source_blames_its_route_after_a_fallback_from_rdma),
        HOST_TEST(test_source_blames_its_route_if_rdma_was_never_tried),
        HOST_TEST(test_target_suspends_the_cpu_limit),
        HOST_TEST(test_source_suspends_the_cpu_limit_only_during_a_migration),
        HOST_TEST(test_a_missed_downtime_limit_does_not_blame_the_target),
        HOST_TEST(test_source_tells_of_a_fallback_to_another_network),
        HOST_TEST(test_moves_share_the_bandwidth_of_their_host),
        HOST_TEST(test_source_that_handed_over_waits_for_the_target),
        HOST_TEST(test_source_reclaims_on_the_targets_word_only),
        HOST_TEST(test_source_starts_anew_when_the_target_is_lost_after_the_go),
        HOST_TEST(test_target_tells_where_it_takes_rdma_or_why_not),
        HOST_TEST(test_target_with_the_guest_states_done),
        HOST_TEST(test_target_states_a_short_migration_at_once_and_only_once),
        HOST_TEST(test_target_takes_the_encryption_from_the_vmm_only_if_it_saw_none),
        HOST_TEST(test_target_states_newer_figures_only_at_level_4),
        HOST_TEST(test_target_states_who_encrypted_and_a_relay_counts_for_all),
        HOST_TEST(test_target_states_only_of_itself_what_an_older_source_does_not_tell),
        HOST_TEST(test_target_that_was_started_since_does_not_claim_to_know_who_encrypted),
        HOST_TEST(test_target_that_waits_in_vain_is_ended_unless_its_guest_arrived),
        HOST_TEST(test_target_that_waits_and_answers_nothing_is_ended_for_certain),
        HOST_TEST(test_target_that_failed_before_the_go_states_it_when_gone),
        HOST_TEST(test_only_an_error_without_a_code_is_read),
        HOST_TEST(test_target_blames_its_route_by_the_code),
        HOST_TEST(test_target_whose_guest_failed_after_the_go_states_done),
        HOST_TEST(test_target_that_failed_in_the_handover_does_not_claim_to_know),
        HOST_TEST(test_target_that_vanished_does_not_claim_to_know),
        HOST_TEST(test_target_that_was_called_dead_is_not_extended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
