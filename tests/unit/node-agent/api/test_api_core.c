/* SPDX-License-Identifier: Apache-2.0 */
/* The API's requests and answers, over the real cluster state: clusters, VMs, errors. */
#include "tests/unit/node-agent/api/api_fixture.h"

static void test_without_a_cluster_only_init_and_join_are_possible(void **state)
{
    struct fixture *f = *state;
    assert_false(
        json_is_true(json_object_get(ask(f, "GET", "/cluster", NULL, 200), "formed")));
    (void)ask(f, "GET", "/vms", NULL, 409);
    assert_error(f, "no_cluster", "drover cluster init");
    (void)ask(f, "POST", "/cluster/init", "{\"address\":\"a b\"}", 400);
    assert_error(f, "bad_input", "address:");
    (void)ask(f, "POST", "/cluster/init", "{\"address\":\"10.0.0.1:99999\"}", 400);
    assert_error(f, "bad_input", "port");
    (void)ask(f, "POST", "/cluster/init", "{\"address\":\"fd00::1\"}", 400);
    assert_error(f, "bad_input", "brackets");
    (void)ask(f, "POST", "/cluster/init", "{\"address\":\"10.0.0.1\",\"lease_ms\":10}",
              400);
    assert_error(f, "bad_input", "lease_ms: must be an integer");
    (void)ask(f, "POST", "/cluster/init", "{\"address\":\"10.0.0.1\",\"name\":\"n1\"}",
              201);
    assert_string_equal(f->backend.joined, "n1 10.0.0.1:7400 10.0.0.1:7401 0");
    (void)ask(f, "POST", "/cluster/init", "{\"address\":\"10.0.0.1\"}", 409);
    assert_error(f, "conflict", "already in a cluster");
}

static void test_join_tells_a_bad_token_apart(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/cluster/join", "{\"token\":\"x\",\"address\":\"10.0.0.2\"}",
              401);
    assert_error(f, "bad_token", "invalid join token");
    struct join_token token = {.token_id = "id"};
    char text[JOIN_TOKEN_TEXT_SIZE];
    char body[JOIN_TOKEN_TEXT_SIZE + 128];
    assert_int_equal(join_token_encode(&token, text, sizeof(text)), 0);
    (void)snprintf(body, sizeof(body),
                   "{\"token\":\"%s\",\"address\":\"[fd00::2]:7500\",\"name\":\"n2\"}",
                   text);
    (void)ask(f, "POST", "/cluster/join", body, 401);
    assert_error(f, "bad_token", "used already");
    assert_string_equal(f->backend.joined, "n2 [fd00::2]:7500 [fd00::2]:7401");
}

static void test_paths_and_methods_that_are_not_there(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "GET", "/nothing", NULL, 404);
    (void)ask(f, "GET", "/vms/a/b/c/d/e", NULL, 404);
    (void)ask(f, "GET", "/vms//start", NULL, 405);
    (void)ask(f, "PATCH", "/vms", NULL, 405);
    assert_error(f, "bad_method", "GET, POST");
    (void)ask(f, "GET", "/vms/web9", NULL, 404);
    assert_error(f, "not_found", "drover vm list");
    (void)ask(f, "POST", "/vms", "{", 400);
    (void)ask(f, "GET", "/vms", "{}", 400);
    assert_error(f, "bad_input", "must not have a body");
    (void)ask(f, "POST", "/nodes/n1/drain", "{\"force\":true}", 400);
    assert_error(f, "bad_input", "force: unknown field");
}

/* Two people have read the same description, and each changes another field of it. */
static void test_a_description_that_was_changed_since_is_not_replaced(void **state)
{
    struct fixture *f = *state;
    char mine[256], theirs[256];
    json_t *vm = ask(f, "POST", "/vms", "{\"name\":\"web1\",\"memory\":\"1G\",\"kernel\":\"/k\",\"start\":false}", 201);
    const char *revision = text_of(json_object_get(vm, "spec"), "revision");
    (void)snprintf(mine, sizeof(mine), "{\"memory\":\"2G\",\"kernel\":\"/k\",\"revision\":\"%s\"}", revision);
    (void)snprintf(theirs, sizeof(theirs), "{\"memory\":\"1G\",\"cpus\":2,\"kernel\":\"/k\",\"revision\":\"%s\"}",
                   revision);
    (void)ask(f, "PUT", "/vms/web1", mine, 200);
    (void)ask(f, "PUT", "/vms/web1", theirs, 409);
    assert_error(f, "conflict", "changed by another user");
    vm = ask(f, "PUT", "/vms/web1", mine, 200); /* it is so already */
    assert_string_equal(text_of(json_object_get(vm, "spec"), "memory"), "2G");
    (void)ask(f, "DELETE", "/vms/web1", NULL, 200);
    (void)ask(f, "PUT", "/vms/web1", mine, 409);
    assert_error(f, "conflict", "deleted by another user");
    (void)ask(f, "PUT", "/vms/web1", "{\"memory\":\"2G\",\"kernel\":\"/k\",\"revision\":\"new\"}", 400);
    assert_error(f, "bad_input", "revision:");
}

/* Of a VM that runs, what counts at once was changed meanwhile. */
static void test_no_old_description_is_restarted_with_or_deleted(void **state)
{
    struct fixture *f = *state;
    char revision[40], body[160];
    assign(f);
    (void)snprintf(revision, sizeof(revision), "%s", text_of(json_object_get(ask(f, "GET", "/vms/web1", NULL, 200), "spec"), "revision"));
    (void)ask(f, "PUT", "/vms/web1", "{\"memory\":\"1G\",\"kernel\":\"/k\",\"start_order\":5}", 200);
    (void)snprintf(body, sizeof(body), "{\"spec\":{\"memory\":\"2G\",\"kernel\":\"/k\",\"revision\":\"%s\"}}", revision);
    (void)ask(f, "POST", "/vms/web1/restart", body, 409);
    assert_error(f, "conflict", "changed by another user");
    (void)ask(f, "POST", "/vms", "{\"name\":\"web2\",\"memory\":\"1G\",\"kernel\":\"/k\",\"start\":false}", 201);
    f->revision = revision;
    (void)ask(f, "DELETE", "/vms/web2", NULL, 409);
    assert_error(f, "conflict", "changed by another user");
    (void)ask(f, "POST", "/vms/web2/start", NULL, 400);
    assert_error(f, "bad_input", "If-Match");
    f->revision = "*";
    (void)ask(f, "PUT", "/vms/web3", "{\"memory\":\"1G\",\"kernel\":\"/k\"}", 409);
    assert_error(f, "conflict", "deleted");
    (void)ask(f, "DELETE", "/vms/web2", NULL, 200);
}

static void test_a_vm_is_created_once_stopped_and_deleted(void **state)
{
    struct fixture *f = *state;
    json_t *vm = ask(f, "POST", "/vms", VM, 201);
    assert_string_equal(text_of(vm, "state"), "unowned");
    assert_string_equal(text_of(vm, "wanted"), "running");
    (void)ask(f, "POST", "/vms", VM, 409);
    assert_error(f, "exists", "web1");
    (void)ask(f, "PUT", "/vms/web1", VM, 200);
    vm = ask(f, "PUT", "/vms/web1", "{\"memory\":\"2G\",\"kernel\":\"/k\"}", 200);
    assert_string_equal(text_of(json_object_get(vm, "spec"), "memory"), "2G");
    (void)ask(f, "PUT", "/vms/web1", "{\"memory\":\"2G\"}", 400);
    vm = ask(f, "POST", "/vms/web1/balloon", "{\"memory\":\"1G\"}", 200);
    assert_string_equal(text_of(vm, "memory_wanted"), "1G");
    (void)ask(f, "POST", "/vms/web1/balloon", "{\"memory\":\"3G\"}", 400);
    (void)ask(f, "POST", "/vms/web1/balloon", "{}", 400);
    (void)ask(f, "POST", "/vms/web9/balloon", "{\"memory\":\"1G\"}", 404);
    vm = ask(f, "POST", "/vms/web1/balloon", "{\"memory\":\"\"}", 200);
    assert_string_equal(text_of(vm, "memory_wanted"), "2G");
    assert_string_equal(text_of(ask(f, "POST", "/vms/web1/stop", NULL, 200), "wanted"),
                        "stopped");
    (void)ask(f, "POST", "/vms/web1/pause", NULL, 409);
    assert_error(f, "conflict", "stopped");
    (void)ask(f, "POST", "/vms/web1/migrate", "{}", 409);
    assert_error(f, "conflict", "is not running");
    (void)ask(f, "POST", "/vms/web1/cancel", NULL, 409);
    (void)ask(f, "DELETE", "/vms/web1", NULL, 200);
    (void)ask(f, "DELETE", "/vms/web1", NULL, 404);
    assert_int_equal(
        json_array_size(json_object_get(ask(f, "GET", "/vms", NULL, 200), "vms")), 0);
}

static void test_what_the_state_machine_refuses_comes_with_its_words(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/vms", "{\"name\":\"Web\",\"memory\":\"1G\",\"kernel\":\"/k\"}",
              400);
    assert_error(f, "bad_input", "Web");
    (void)ask(f, "POST", "/vms", "{\"name\":\"web\",\"memory\":\"1G\"}", 400);
    assert_error(f, "bad_input", "kernel");
    f->backend.propose_error = DROVER_ENOTLEADER;
    (void)ask(f, "POST", "/vms", VM, 503);
    assert_error(f, "leader_lost", "");
    f->backend.propose_error = DROVER_ETIMEDOUT2;
    (void)ask(f, "POST", "/vms", VM, 504);
    f->backend.propose_error = -ENOSPC;
    (void)ask(f, "POST", "/vms", VM, 500);
    assert_error(f, "internal", "space");
}

/* n1 has reported that it runs. */
static void report_started(struct fixture *f)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmStarted started = DROVER__VM_STARTED__INIT;
    static char incarnation[] = "1nca";
    started.vm_id = 1;
    started.epoch = 1;
    started.host_id = 1;
    started.incarnation = incarnation;
    command.what_case = DROVER__COMMAND__WHAT_VM_STARTED;
    command.vm_started = &started;
    fake_backend_apply(&f->backend, &command, 0);
}

static void assert_vm_state(struct fixture *f, const char *wanted)
{
    assert_string_equal(text_of(ask(f, "GET", "/vms/web1", NULL, 200), "state"), wanted);
}

static void test_state_joins_what_is_recorded_with_what_is_observed(void **state)
{
    struct fixture *f = *state;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    assign(f);
    assert_vm_state(f, "starting");
    assert_string_equal(text_of(f->body, "host"), "n1");
    status.vm_id = 1;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    f->backend.status = &status;
    f->backend.status_host_id = 1;
    assert_vm_state(f, "starting"); /* it cannot be migrated before its start is in the log */
    report_started(f);
    assert_vm_state(f, "running");
    status.epoch = 9; /* of another life: does not count */
    assert_vm_state(f, "starting");
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_FROZEN;
    assert_vm_state(f, "frozen");
    assert_non_null(strstr(text_of(f->body, "reason"), "lease"));
    f->backend.silent_ms = 7300;
    assert_vm_state(f, "unknown");
    assert_non_null(strstr(text_of(f->body, "reason"), "n1 has not responded for 7.3 s"));
    f->backend.silent_ms = 0;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    (void)ask(f, "POST", "/vms/web1/stop", NULL, 200);
    assert_vm_state(f, "stopping");
    f->backend.status = NULL;
}

/* Only then is a VM of a host that is shut down shut down, too: after a change of the leader, all hosts lack a lease for a moment. */
static void test_no_host_can_take_a_vm_once_all_others_are_silent_for_long(void **state)
{
    struct fixture *f = *state;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    assign(f);
    report_started(f);
    status.vm_id = 1;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    f->backend.status = &status;
    f->backend.status_host_id = 1;
    (void)ask(f, "POST", "/nodes/n1/drain", NULL, 200);
    f->backend.silent_ms = 4000;
    json_t *left = json_object_get(ask(f, "GET", "/nodes/n1", NULL, 200), "remaining");
    assert_non_null(strstr(text_of(json_array_get(left, 0), "why"), "without a lease"));
    assert_true(json_is_false(json_object_get(json_array_get(left, 0), "stuck")));
    f->backend.others_lost = true;
    left = json_object_get(ask(f, "GET", "/nodes/n1", NULL, 200), "remaining");
    assert_true(json_is_true(json_object_get(json_array_get(left, 0), "stuck")));
    f->backend.status = NULL;
}

static void test_a_migrated_vm_runs_before_its_target_reports(void **state)
{
    struct fixture *f = *state;
    static char incarnation[] = "1nca", uri[] = "tcp:10.0.0.2:4000";
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__MigrationReady ready = DROVER__MIGRATION_READY__INIT;
    Drover__MigrationDone done = DROVER__MIGRATION_DONE__INIT;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    assign(f);
    report_started(f);
    (void)ask(f, "POST", "/vms/web1/migrate", "{\"target\":\"n2\"}", 202);
    status.vm_id = ready.vm_id = done.vm_id = 1;
    ready.next_epoch = done.next_epoch = 2;
    ready.host_id = done.host_id = 2;
    ready.incarnation = done.incarnation = incarnation;
    ready.uri = uri;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_READY;
    command.migration_ready = &ready;
    fake_backend_apply(&f->backend, &command, 0);
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_DONE;
    command.migration_done = &done;
    fake_backend_apply(&f->backend, &command, 0);
    f->backend.status = &status;
    f->backend.status_host_id = status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    assert_vm_state(f, "running");
    assert_string_equal(text_of(f->body, "host"), "n2");
    f->backend.status_host_id = status.epoch = 2;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_INCOMING;
    assert_vm_state(f, "running");
    (void)ask(f, "POST", "/vms/web1/pause", NULL, 200);
    assert_vm_state(f, "migrating"); /* no VMM has reported the pause */
    f->backend.status_host_id = status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER;
    assert_vm_state(f, "migrating");
    status.paused_wanted = true;
    assert_vm_state(f, "paused");
    (void)ask(f, "POST", "/vms/web1/resume", NULL, 200);
    assert_vm_state(f, "migrating");
    f->backend.status_host_id = status.epoch = 2;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_FAILED;
    assert_vm_state(f, "failed");
    f->backend.status = NULL;
}

static void test_rdma_goes_once_the_setting_allows_it(void **state)
{
    struct fixture *f = *state;
    const char *order = "{\"target\":\"n2\",\"transport\":\"rdma\"}";
    assign(f);
    report_started(f);
    (void)ask(f, "POST", "/vms/web1/migrate", order, 409);
    (void)ask(f, "PUT", "/cluster/settings", "{\"migration_post_copy\":\"auto\"}", 400);
    assert_error(f, "bad_input", "migration_postcopy");
    (void)ask(f, "PUT", "/cluster/settings", "{\"strict\":true,\"heal_minutes\":9}", 400);
    assert_error(f, "bad_input", "separate request");
    (void)ask(f, "PUT", "/cluster/settings", "{}", 400);
    assert_error(f, "bad_input", "allow_unencrypted_rdma");
    (void)ask(f, "PUT", "/cluster/settings", "{\"allow_unencrypted_rdma\":1}", 400);
    json_t *settings =
        ask(f, "PUT", "/cluster/settings", "{\"allow_unencrypted_rdma\":true}", 200);
    assert_true(json_is_true(json_object_get(settings, "allow_unencrypted_rdma")));
    json_t *cluster = ask(f, "GET", "/cluster", NULL, 200);
    assert_true(json_is_true(json_object_get(json_object_get(cluster, "settings"),
                                             "allow_unencrypted_rdma")));
    settings = ask(f, "PUT", "/cluster/settings", "{\"strict\":true}", 200);
    assert_true(json_is_true(json_object_get(settings, "allow_unencrypted_rdma")));
    assert_true(json_is_true(json_object_get(settings, "strict")));
    settings = ask(f, "PUT", "/cluster/settings",
                   "{\"allow_unencrypted_rdma\":false,\"strict\":false}", 200);
    assert_false(json_is_true(json_object_get(settings, "allow_unencrypted_rdma")));
    assert_false(json_is_true(json_object_get(settings, "strict")));
    (void)ask(f, "PUT", "/cluster/settings", "{\"allow_unencrypted_rdma\":true}", 200);
    json_t *vm = ask(f, "POST", "/vms/web1/migrate", order, 202);
    assert_string_equal(text_of(json_object_get(vm, "migration"), "transport"), "rdma");
}

static void test_migration_shows_its_progress_and_can_be_cancelled(void **state)
{
    struct fixture *f = *state;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    Drover__VmMigrationStatus progress = DROVER__VM_MIGRATION_STATUS__INIT;
    assign(f);
    report_started(f);
    (void)ask(f, "PUT", "/vms/web1", "{\"memory\":\"2G\",\"kernel\":\"/k\"}", 409);
    assert_error(f, "conflict", "'memory': shut it down first");
    (void)ask(f, "POST", "/vms/web1/migrate", "{\"target\":\"n9\"}", 404);
    (void)ask(f, "POST", "/vms/web1/migrate", "{\"target\":\"n1\"}", 409);
    assert_error(f, "conflict", "already");
    (void)ask(f, "POST", "/vms/web1/migrate", "{\"max_downtime_ms\":0}", 400);
    (void)ask(f, "POST", "/vms/web1/migrate", "{\"transport\":\"udp\"}", 400);
    assert_error(f, "bad_input", "tcp, rdma or auto");
    (void)ask(f, "POST", "/vms/web1/migrate", "{\"target\":\"n2\",\"transport\":\"rdma\"}", 409);
    assert_error(f, "conflict", "drover cluster set allow-unencrypted-rdma on");
    json_t *vm = ask(f, "POST", "/vms/web1/migrate",
                     "{\"target\":\"n2\",\"max_downtime_ms\":300}", 202);
    assert_string_equal(text_of(vm, "state"), "migrating");
    const json_t *migration = json_object_get(vm, "migration");
    assert_string_equal(text_of(migration, "target"), "n2");
    assert_string_equal(text_of(migration, "phase"), "preparing");
    (void)ask(f, "POST", "/vms/web1/migrate", "{}", 409);

    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__MigrationReady ready = DROVER__MIGRATION_READY__INIT;
    static char incarnation[] = "1nca";
    static char uri[] = "tcp:10.0.0.2:4000";
    ready.vm_id = 1;
    ready.next_epoch = 2;
    ready.host_id = 2;
    ready.incarnation = incarnation;
    ready.uri = uri;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_READY;
    command.migration_ready = &ready;
    fake_backend_apply(&f->backend, &command, 0);
    progress.state = DROVER__VM_MIGRATION_STATE__VM_MIGRATION_PRECOPY;
    progress.bytes_total = 1000000;
    progress.bytes_remaining = 250000;
    status.vm_id = 1;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.migration = &progress;
    f->backend.status = &status;
    f->backend.status_host_id = 1;
    for (; progress.next_epoch < ready.next_epoch; progress.next_epoch++) { /* its arrival, an earlier attempt */
        migration = json_object_get(ask(f, "GET", "/vms/web1", NULL, 200), "migration");
        assert_string_equal(text_of(migration, "phase"), "preparing");
        assert_int_equal(json_integer_value(json_object_get(migration, "progress_percent")), 0);
    }
    migration = json_object_get(ask(f, "GET", "/vms/web1", NULL, 200), "migration");
    assert_string_equal(text_of(migration, "phase"), "copying");
    assert_in_range(json_integer_value(json_object_get(migration, "progress_percent")),
                    74, 75);
    vm = ask(f, "POST", "/vms/web1/cancel", NULL, 202);
    assert_true(
        json_is_true(json_object_get(json_object_get(vm, "migration"), "cancel_wanted")));
    f->backend.status = NULL;
}

static void test_a_host_is_given_up_on_somebodys_word(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/nodes/n2/fence", NULL, 400);
    assert_error(f, "bad_input", "drover node fence n2 --confirm-off");
    (void)ask(f, "POST", "/nodes/n2/fence", "{\"confirm_off\":true,\"by\":\"\"}", 400);
    (void)ask(f, "POST", "/nodes/n9/fence", "{\"confirm_off\":true}", 404);
    f->backend.operator_error = DROVER_EWRONGSTATE;
    (void)ask(f, "POST", "/nodes/n2/fence", "{\"confirm_off\":true}", 409);
    assert_error(f, "conflict", "it was heard of");
    f->backend.operator_error = 0;
    const char *said = "{\"confirm_off\":true,\"by\":\"anna@n1\"}";
    json_t *node = ask(f, "POST", "/nodes/n2/fence", said, 200);
    assert_string_equal(text_of(node, "state"), "dead");
    const json_t *proof = json_object_get(node, "proof");
    assert_string_equal(text_of(proof, "kind"), "operator");
    assert_non_null(strstr(text_of(proof, "detail"), "anna@n1 confirmed on 20"));
    (void)ask(f, "POST", "/nodes/n2/fence", said, 200); /* it has been done */
}

static void test_a_host_leaves_when_it_must(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/cluster/leave", "{\"force\":1}", 400);
    (void)ask(f, "POST", "/cluster/leave", NULL, 409);
    assert_error(f, "conflict", "other members");
    json_t *answer = ask(f, "POST", "/cluster/leave", "{\"force\":true}", 200);
    assert_true(json_is_false(json_object_get(answer, "formed")));
}

#define ALONE(name)  cmocka_unit_test_setup_teardown(name, setup, teardown)
#define MEMBER(name) cmocka_unit_test_setup_teardown(name, setup_cluster, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ALONE(test_without_a_cluster_only_init_and_join_are_possible),
        ALONE(test_join_tells_a_bad_token_apart),
        MEMBER(test_paths_and_methods_that_are_not_there),
        MEMBER(test_a_description_that_was_changed_since_is_not_replaced),
        MEMBER(test_no_old_description_is_restarted_with_or_deleted),
        MEMBER(test_a_vm_is_created_once_stopped_and_deleted),
        MEMBER(test_what_the_state_machine_refuses_comes_with_its_words),
        MEMBER(test_a_migrated_vm_runs_before_its_target_reports),
        MEMBER(test_state_joins_what_is_recorded_with_what_is_observed),
        MEMBER(test_no_host_can_take_a_vm_once_all_others_are_silent_for_long),
        MEMBER(test_rdma_goes_once_the_setting_allows_it),
        MEMBER(test_a_host_is_given_up_on_somebodys_word),
        MEMBER(test_a_host_leaves_when_it_must),
        MEMBER(test_migration_shows_its_progress_and_can_be_cancelled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
