/* SPDX-License-Identifier: Apache-2.0 */
/* Programs tell errors apart by `reason`, and find the cause by `field`. */
#include "tests/unit/node-agent/api/api_fixture.h"

#define SPEC(more) "{\"memory\":\"1G\",\"kernel\":\"/k\"," more "}"

struct row {
    const char *method, *path, *body;
    unsigned status;
    const char *reason, *field; /* field NULL: none */
};

static void assert_rows(struct fixture *f, const struct row *rows, size_t count)
{
    for (const struct row *row = rows; row < rows + count; row++) {
        const json_t *error = json_object_get(ask(f, row->method, row->path, row->body, row->status), "error");
        const char *field = json_string_value(json_object_get(error, "field"));
        assert_string_equal(text_of(error, "reason"), row->reason);
        assert_string_equal(field != NULL ? field : "(none)", row->field != NULL ? row->field : "(none)");
    }
}

static void test_what_is_missing_is_told_apart(void **state)
{
    static const struct row rows[] = {
        {"GET", "/vms/gone", NULL, 404, "vm_not_found", NULL},
        {"GET", "/vm/web1", NULL, 404, "path_not_found", NULL},
        {"GET", "/disks/gone", NULL, 404, "disk_not_found", NULL},
        {"GET", "/images/gone", NULL, 404, "image_not_found", NULL},
        {"GET", "/backups/7", NULL, 404, "backup_not_found", NULL},
        {"GET", "/nodes/n9", NULL, 404, "host_not_found", NULL},
        {"GET", "/events?vm=gone", NULL, 404, "filter_vm_not_found", "vm"},
        {"GET", "/events?node=n9", NULL, 404, "filter_host_not_found", "node"},
        {"POST", "/vms/web1/migrate", "{\"target\":\"n9\"}", 404, "target_not_found", "target"},
        {"POST", "/disks", "{\"name\":\"d\",\"size\":\"1G\",\"hosts\":\"n9\"}", 404, "replica_host_not_found", "hosts"},
        {"PUT", "/vms/db", SPEC("\"disks\":[{\"path\":\"/a\"},{\"disk\":\"gone\"}]"), 404, "spec_disk_not_found",
         "disks[1].disk"},
        {"PUT", "/vms/db", SPEC("\"hosts\":\"n1\",\"not_hosts\":\"n9\""), 404, "affinity_host_not_found", "not_hosts"},
    };
    assign(*state);
    assert_rows(*state, rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_conflicts_are_told_apart(void **state)
{
    static const struct row rows[] = {
        {"POST", "/vms/web1/migrate", "{\"target\":\"n1\"}", 409, "vm_already_on_host", "target"},
        {"POST", "/vms/web1/cancel", NULL, 409, "migration_not_found", NULL},
        {"POST", "/vms/web1/start", NULL, 409, "vm_paused", NULL},
        {"PUT", "/vms/web1", SPEC("\"cpus\":2,\"revision\":\"0000000000000001\""), 409, "revision_mismatch",
         "revision"},
        {"PUT", "/vms/db", SPEC("\"revision\":\"0000000000000001\""), 409, "vm_deleted", NULL},
        {"POST", "/vms", VM, 409, "vm_exists", "name"},
    };
    assign(*state);
    (void)ask(*state, "POST", "/vms/web1/pause", NULL, 200);
    assert_rows(*state, rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_bad_input_names_its_field(void **state)
{
    static const struct row rows[] = {
        {"PUT", "/vms/db", "[", 400, "body_not_json", NULL},
        {"PUT", "/vms/db", "{\"kernel\":\"/k\"}", 400, "field_missing", "memory"},
        {"PUT", "/vms/db", SPEC("\"colour\":1"), 400, "field_unknown", "colour"},
        {"PUT", "/vms/db", SPEC("\"nics\":[{},{\"vlan\":\"a\"}]"), 400, "field_invalid", "nics[1].vlan"},
        {"PUT", "/vms/db", SPEC("\"on_panic\":\"cry\""), 400, "on_panic_invalid", "on_panic"},
        {"PUT", "/vms/db", SPEC("\"nics\":[{\"mtu\":1500},{\"mtu\":5}]"), 400, "mtu_invalid", "nics[1].mtu"},
        {"POST", "/vms/db/compare", SPEC("\"disks\":[{\"path\":\"/a\"},{\"path\":\"/b\"},{\"path\":\"/a\"}]"), 400,
         "disk_duplicate", "disks[2].path"},
        {"POST", "/vms/web1/restart", "{\"spec\":" SPEC("\"cpus\":0") "}", 400, "field_invalid", "spec.cpus"},
        {"POST", "/vms/web1/restart", "{\"spec\":" SPEC("\"on_panic\":\"cry\"") "}", 400, "on_panic_invalid",
         "spec.on_panic"},
        {"POST", "/vms/web1/restart", "{\"kill\":1,\"spec\":{}}", 400, "field_invalid", "kill"},
        {"POST", "/vms/web1/migrate", "{\"transport\":\"post\"}", 400, "transport_unknown", "transport"},
        {"PUT", "/vms/db", SPEC("\"disks\":[{\"path\":\"/a\"}],\"nics\":[{},{\"place\":\"x\"}]"), 400,
         "pci_slot_invalid", "nics[1].place"},
        {"PUT", "/vms/db", SPEC("\"nics\":[{},{\"ip\":\"x\"}]"), 400, "ip_invalid", "nics[1]"},
        {"PUT", "/vms/db", SPEC("\"disks\":[{\"path\":\"\"}]"), 400, "disk_source_missing", "disks[0]"},
        {"PUT", "/vms/db", SPEC("\"dns\":\"10.0.0.1\",\"dns_search\":\"a b\""), 400, "dns_invalid", "dns_search"},
        {"GET", "/vms?state=happy", NULL, 400, "parameter_invalid", "state"},
        {"GET", "/vms?colour=red", NULL, 400, "parameter_unknown", "colour"},
    };
    assign(*state);
    assert_rows(*state, rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_a_failure_without_a_reason_gets_the_general_one(void **state)
{
    static const struct row row = {"POST", "/vms", VM, 504, "outcome_unknown", NULL};
    struct fixture *f = *state;
    f->backend.propose_error = DROVER_ETIMEDOUT2;
    assert_rows(f, &row, 1);
}

static void test_texts_have_a_kind_beside_them(void **state)
{
    struct fixture *f = *state;
    json_t *vm = ask(f, "PUT", "/vms/large", "{\"memory\":\"64G\",\"kernel\":\"/k\"}", 201);
    assert_string_equal(text_of(vm, "reason_kind"), "memory");
    assert_string_equal(text_of(ask(f, "POST", "/vms/large/stop", NULL, 200), "reason_kind"), "");
    assert_string_equal(text_of(ask(f, "GET", "/nodes/n1/storage", NULL, 200), "problem_kind"), "not_reported");

    static char address[] = "10.0.0.1", incarnation[] = "1nca", problem[] = "its droverd.conf says no-disks";
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    storage.address = address;
    storage.problem = problem;
    set.host_id = 1;
    set.incarnation = incarnation;
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    fake_backend_apply(&f->backend, &command, 0);
    assert_string_equal(text_of(ask(f, "GET", "/nodes/n1/storage", NULL, 200), "problem_kind"), "disks_disabled");

    storage.locked = true;
    fake_backend_apply(&f->backend, &command, 0);
    const json_t *cluster = ask(f, "GET", "/cluster", NULL, 200);
    const json_t *alert = json_array_get(json_object_get(cluster, "alerts"), 0);
    assert_string_equal(text_of(alert, "area"), "storage");
    assert_string_equal(text_of(alert, "kind"), "storage_locked");
    assert_string_equal(text_of(alert, "node"), "n1");
    assert_null(strstr(text_of(alert, "summary"), "drover storage unlock n1"));
    assert_non_null(strstr(text_of(alert, "text"), "drover storage unlock n1"));
    assert_true(json_equal(json_array_get(json_object_get(cluster, "warnings"), 0), json_object_get(alert, "text")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_is_missing_is_told_apart, setup_cluster, teardown),
        cmocka_unit_test_setup_teardown(test_conflicts_are_told_apart, setup_cluster, teardown),
        cmocka_unit_test_setup_teardown(test_bad_input_names_its_field, setup_cluster, teardown),
        cmocka_unit_test_setup_teardown(test_a_failure_without_a_reason_gets_the_general_one, setup_cluster, teardown),
        cmocka_unit_test_setup_teardown(test_texts_have_a_kind_beside_them, setup_cluster, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
