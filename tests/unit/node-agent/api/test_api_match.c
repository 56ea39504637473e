/* SPDX-License-Identifier: Apache-2.0 */
/* Declarative tools send the whole spec each time, without the values that the cluster has filled in. */
#include "tests/unit/node-agent/api/api_fixture.h"

#include "consensus/placement/placement.h"

#define BODY_SIZE 1024

static char incarnation[] = "1nca";

/* `fields` is JSON with single quotes, without braces. */
static json_t *send_spec(struct fixture *f, const char *method, const char *path, const char *fields, unsigned status)
{
    char body[BODY_SIZE];
    (void)snprintf(body, sizeof(body), "{'name':'web1','kernel':'/k',%s%s}",
                   strstr(fields, "'memory'") == NULL ? "'memory':'1G'," : "", fields);
    for (char *at = strchr(body, '\''); at != NULL; at = strchr(at, '\'')) {
        *at = '"';
    }
    return ask(f, method, path, body, status);
}

static json_t *put(struct fixture *f, const char *fields, unsigned status)
{
    return json_object_get(send_spec(f, "PUT", "/vms/web1", fields, status), "spec");
}

static size_t count_changes(struct fixture *f, const char *fields)
{
    return json_array_size(json_object_get(send_spec(f, "POST", "/vms/web1/compare", fields, 200), "changes"));
}

static void assert_no_change(struct fixture *f, const char *fields)
{
    uint64_t index = f->backend.log_index;
    if (count_changes(f, fields) != 0 || json_is_true(json_object_get(f->body, "restart"))) {
        fail_msg("%s is a change", fields);
    }
    (void)put(f, fields, 200);
    assert_int_equal(f->backend.log_index, index);
}

static const Drover__VmRecord *web1(struct fixture *f)
{
    return cluster_state_vm_by_name(f->backend.state, "web1");
}

static void run(struct fixture *f)
{
    static char why[] = "test";
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmAssign assigned = DROVER__VM_ASSIGN__INIT;
    Drover__VmStarted started = DROVER__VM_STARTED__INIT;
    assigned.vm_id = started.vm_id = web1(f)->vm_id;
    assigned.host_id = started.host_id = 1;
    assigned.expected_epoch_high = web1(f)->epoch_high;
    assigned.machine = placement_machine(f->backend.state, web1(f));
    assigned.why = why;
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &assigned;
    fake_backend_apply(&f->backend, &command, 0);
    started.epoch = web1(f)->epoch;
    started.incarnation = incarnation;
    command.what_case = DROVER__COMMAND__WHAT_VM_STARTED;
    command.vm_started = &started;
    fake_backend_apply(&f->backend, &command, 0);
}

/* The guest shuts down, and the VM is started again. */
static void restart(struct fixture *f)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmStopped stopped = DROVER__VM_STOPPED__INIT;
    (void)ask(f, "POST", "/vms/web1/stop", NULL, 200);
    stopped.vm_id = web1(f)->vm_id;
    stopped.epoch = web1(f)->epoch;
    stopped.host_id = 1;
    stopped.incarnation = incarnation;
    stopped.shut_down = true;
    command.what_case = DROVER__COMMAND__WHAT_VM_STOPPED;
    command.vm_stopped = &stopped;
    fake_backend_apply(&f->backend, &command, 0);
    (void)ask(f, "POST", "/vms/web1/start", NULL, 200);
    run(f);
}

/* ---- NICs ---- */

/* A digit is a NIC in that VLAN. */
static const char *nics_of(const char *vlans, char text[BODY_SIZE])
{
    int used = snprintf(text, BODY_SIZE, "'nics':[");
    for (const char *at = vlans; *at != '\0'; at++) {
        used +=
            snprintf(text + used, BODY_SIZE - (size_t)used, "%s{'bridge':'br0','vlan':%c}", at > vlans ? "," : "", *at);
    }
    (void)snprintf(text + used, BODY_SIZE - (size_t)used, "]");
    return text;
}

/* `kept` has for each NIC the index of the one whose MAC and PCI slot it must have, or '+' for a MAC that none had. */
static void assert_nics(struct fixture *f, const char *before, const char *after, const char *kept, bool running)
{
    char text[BODY_SIZE];
    json_t *old = json_incref(json_object_get(put(f, nics_of(before, text), 201), "nics"));
    if (running) {
        run(f);
    }
    assert_int_not_equal(count_changes(f, nics_of(after, text)), 0);
    const json_t *now = json_object_get(put(f, text, 200), "nics");
    assert_int_equal(json_array_size(now), strlen(kept));
    for (size_t i = 0; kept[i] != '\0'; i++) {
        const json_t *nic = json_array_get(now, i);
        for (size_t j = 0; j < json_array_size(old); j++) {
            bool same = strcmp(text_of(nic, "mac"), text_of(json_array_get(old, j), "mac")) == 0;
            if (same != ((size_t)(kept[i] - '0') == j)) {
                fail_msg("%s to %s: NIC %zu %s the MAC of NIC %zu", before, after, i, same ? "has" : "lacks", j);
            }
            assert_true(!same || strcmp(text_of(nic, "place"), text_of(json_array_get(old, j), "place")) == 0);
        }
    }
    json_decref(old);
    assert_no_change(f, text);
}

static void test_nics_keep_their_macs(void **state)
{
    static const char *const rows[][3] = {
        {"123", "23", "12"}, {"123", "13", "02"}, {"12", "312", "+01"},  {"123", "321", "210"}, {"12", "13", "01"},
        {"12", "34", "01"},  {"11", "21", "01"},  {"122", "22", "12"},   {"12", "123", "01+"},  {"123", "24", "1+"},
        {"11", "1", "0"},    {"1", "11", "0+"},   {"123", "234", "120"},
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_nics(f, rows[i][0], rows[i][1], rows[i][2], false);
        (void)ask(f, "POST", "/vms/web1/stop", NULL, 200);
        (void)ask(f, "DELETE", "/vms/web1", NULL, 200);
    }
}

static void test_a_running_vm_loses_the_right_nic(void **state)
{
    assert_nics(*state, "123", "2345", "12++", true);
}

static void test_a_mac_decides_before_the_network(void **state)
{
    struct fixture *f = *state;
    (void)put(f, "'nics':[{'mac':'52:54:00:00:00:01'},{'mac':'52:54:00:00:00:02'}]", 201);
    const json_t *nics = json_object_get(put(f, "'nics':[{},{'mac':'52:54:00:00:00:01'}]", 200), "nics");
    assert_string_equal(text_of(json_array_get(nics, 0), "mac"), "52:54:00:00:00:02");
}

static void test_compare_names_only_the_removed_nic(void **state)
{
    struct fixture *f = *state;
    char text[BODY_SIZE];
    (void)put(f, nics_of("123", text), 201);
    assert_int_equal(count_changes(f, nics_of("23", text)), 1);
    const json_t *change = json_array_get(json_object_get(f->body, "changes"), 0);
    assert_non_null(strstr(text_of(change, "from"), "vlan=1"));
    assert_string_equal(text_of(change, "to"), "");
}

/* ---- two spellings of one value ---- */

#define PLAIN "'cpus':2,'disks':[{'path':'/a'}],'nics':[{}]"
#define DEFAULTS                                                                                                       \
    "'cpus':2,'cpu_weight':100,'on_panic':'stop','clock':'utc','screen':'off','machine':5,'stop_timeout':" TEXT_OF(    \
        LIMIT_STOP_S) ","                                                                                              \
                      "'disks':[{'path':'/a','bus':'virtio','queues':2,'format':'auto','sector':512}],"                \
                      "'nics':[{'model':'virtio','queues':2,'offload':'on','vhost':'auto'}]"
#define TEXT_OF(number)   DIGITS_OF(number)
#define DIGITS_OF(number) #number

static void test_a_default_that_is_written_out_is_no_change(void **state)
{
    struct fixture *f = *state;
    (void)put(f, PLAIN, 201);
    assert_no_change(f, DEFAULTS);
    run(f);
    assert_no_change(f, DEFAULTS);
    assert_no_change(f, PLAIN ",'watchdog':'on','cpu_model':'host','next_cpus':2,'next_memory':'1024M'");
    assert_int_equal(
        count_changes(
            f, PLAIN
            ",'cpu_weight':101,'on_panic':'reset','clock':'local','screen':'on','machine':3,'cpu_model':'x86-64-v2'"),
        6);
    assert_int_equal(count_changes(f, "'cpus':2,'disks':[{'path':'/a','queues':1}],'nics':[{'offload':'off'}]"), 2);
    (void)put(f, DEFAULTS ",'tags':'a'", 200); /* needs no restart */
}

static void test_a_default_that_is_left_out_is_no_change(void **state)
{
    (void)put(*state, DEFAULTS, 201);
    run(*state);
    assert_no_change(*state, PLAIN);
}

static void test_the_order_of_names_is_no_change(void **state)
{
    (void)put(*state, "'tags':'a,b','hosts':'n1,n2','apart_from':'x,y'", 201);
    assert_no_change(*state, "'tags':'b,a','hosts':'n2,n1','apart_from':'y,x'");
    assert_int_equal(count_changes(*state, "'tags':'b','hosts':'n2,n1,n3','apart_from':'y,z'"), 3);
}

/* ---- what a start rewrites ---- */

#define NEXT                                                                                                           \
    "'memory':'64M','next_memory':'128M','cpus':1,'next_cpus':2,'disks':[{'path':'/"                                   \
    "a','boot':1,'next_boot':2},{'path':'/b','next_boot':1}]"

static void test_values_for_the_next_start_are_no_change_after_it(void **state)
{
    struct fixture *f = *state;
    (void)put(f, "'memory':'64M','disks':[{'path':'/a','boot':1},{'path':'/b'}]", 201);
    run(f);
    assert_string_equal(text_of(put(f, NEXT, 200), "memory"), "64M");
    assert_no_change(f, NEXT);
    restart(f);
    assert_no_change(f, NEXT);
    assert_int_equal(web1(f)->spec->memory_bytes, 128 << 20);
    assert_int_equal(web1(f)->spec->disks[1]->boot, 1);
    (void)put(f, "'memory':'64M','cpus':2,'disks':[{'path':'/a','boot':2},{'path':'/b','boot':1}]", 409);
}

static void test_the_answers_drive_does_not_come_back(void **state)
{
    static const char fields[] = "'disks':[{'path':'','cdrom':true,'answers':true},{'path':'/a'}]";
    struct fixture *f = *state;
    (void)put(f, fields, 201);
    run(f);
    assert_no_change(f, fields);
    restart(f);
    assert_int_equal(web1(f)->spec->n_disks, 1);
    assert_no_change(f, fields);
}

/* ---- names ---- */

static void test_a_vm_that_waits_for_capacity_is_replaced_only_on_request(void **state)
{
    struct fixture *f = *state;
    (void)send_spec(f, "POST", "/vms", "'memory':'64G'", 201);
    (void)send_spec(f, "POST", "/vms", "'memory':'1G'", 409);
    assert_string_equal(text_of(json_object_get(f->body, "error"), "reason"), "vm_exists");
    assert_int_equal(web1(f)->spec->memory_bytes, UINT64_C(64) << 30);
    (void)send_spec(f, "POST", "/vms?replace=yes", "'memory':'1G'", 201);
    assert_int_equal(web1(f)->spec->memory_bytes, 1 << 30);
}

static void test_the_list_is_in_order_after_a_rename(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "PUT", "/vms/a", "{\"memory\":\"1G\",\"kernel\":\"/k\",\"start\":false}", 201);
    (void)ask(f, "PUT", "/vms/b", "{\"memory\":\"1G\",\"kernel\":\"/k\",\"start\":false}", 201);
    (void)ask(f, "GET", "/vms", NULL, 200);
    (void)ask(f, "POST", "/vms/a/rename", "{\"name\":\"c\"}", 200);
    assert_string_equal(
        text_of(json_array_get(json_object_get(ask(f, "GET", "/vms?limit=1", NULL, 200), "vms"), 0), "name"), "b");
    assert_string_equal(
        text_of(json_array_get(json_object_get(ask(f, "GET", "/vms?after=b", NULL, 200), "vms"), 0), "name"), "c");
}

#define MEMBER(name) cmocka_unit_test_setup_teardown(name, setup_cluster, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        MEMBER(test_nics_keep_their_macs),
        MEMBER(test_a_running_vm_loses_the_right_nic),
        MEMBER(test_a_mac_decides_before_the_network),
        MEMBER(test_compare_names_only_the_removed_nic),
        MEMBER(test_a_default_that_is_written_out_is_no_change),
        MEMBER(test_a_default_that_is_left_out_is_no_change),
        MEMBER(test_the_order_of_names_is_no_change),
        MEMBER(test_values_for_the_next_start_are_no_change_after_it),
        MEMBER(test_the_answers_drive_does_not_come_back),
        MEMBER(test_a_vm_that_waits_for_capacity_is_replaced_only_on_request),
        MEMBER(test_the_list_is_in_order_after_a_rename),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
