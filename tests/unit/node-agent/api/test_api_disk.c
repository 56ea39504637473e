/* SPDX-License-Identifier: Apache-2.0 */
/* Disks of the cluster's in the API, alone and with VMs. */
#include "consensus/placement/failover.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/preflight.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/import/import_devices.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/write_cache.h"
#include "node-agent/api/auth/api_access.h"
#include "node-agent/api/cluster/api_status.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "proto/disk/disk_cache.h"
#include "tests/unit/node-agent/api/api_fixture.h"

static void apply(struct fixture *f, Drover__Command *command)
{
    fake_backend_apply(&f->backend, command, 0);
}

static char *run_of(struct fixture *f, uint64_t host_id)
{
    return cluster_state_host(f->backend.state, host_id)->incarnation;
}

static void tell_coded(struct fixture *f, uint64_t host_id, const char *problem, Drover__ProblemCode code)
{
    static char address[] = "10.0.0.1";
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    storage.address = address;
    storage.pool_bytes = problem[0] == '\0' ? UINT64_C(100) << 30 : 0;
    storage.problem = (char *)(uintptr_t)problem;
    storage.problem_code = code;
    set.host_id = host_id;
    set.incarnation = run_of(f, host_id);
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    apply(f, &command);
}

static void tell_storage(struct fixture *f, uint64_t host_id, const char *problem)
{
    tell_coded(f, host_id, problem, DROVER__PROBLEM_CODE__PROBLEM_UNSPECIFIED);
}

static int setup_storage(void **state)
{
    (void)setup_cluster(state);
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        tell_storage(*state, host_id, "");
    }
    return 0;
}

/* All that hosts say of a new disk. */
static void make_whole(struct fixture *f, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = disk_find(cluster_state_view(f->backend.state), disk_id);
    size_t count = disk->n_copies;
    for (size_t i = 0; i <= count; i++) {
        Drover__Command command = DROVER__COMMAND__INIT;
        Drover__DiskMade made = DROVER__DISK_MADE__INIT;
        Drover__DiskCurrent current = DROVER__DISK_CURRENT__INIT;
        disk = disk_find(cluster_state_view(f->backend.state), disk_id);
        const Drover__DiskCopy *copy = disk->copies[i % count];
        made.disk_id = current.disk_id = disk_id;
        made.host_id = current.host_id = copy->host_id;
        made.incarnation = current.incarnation = run_of(f, copy->host_id);
        made.changed_index = current.changed_index = copy->changed_index;
        if (i < count) {
            command.what_case = DROVER__COMMAND__WHAT_DISK_MADE;
            command.disk_made = &made;
        } else {
            command.what_case = DROVER__COMMAND__WHAT_DISK_CURRENT;
            command.disk_current = &current;
        }
        apply(f, &command);
    }
}

static void test_a_disk_is_made_shown_and_deleted(void **state)
{
    struct fixture *f = *state;
    json_t *disk = ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"40G\",\"hosts\":\"n3\"}", 201);
    assert_string_equal(text_of(disk, "state"), "making");
    assert_string_equal(text_of(disk, "size"), "40G");
    assert_int_equal(json_array_size(json_object_get(disk, "copies")), 2);
    assert_string_equal(text_of(json_array_get(json_object_get(disk, "copies"), 0), "host"), "n3");
    make_whole(f, 1);
    assert_string_equal(text_of(ask(f, "GET", "/disks/web", NULL, 200), "state"), "ready");
    (void)ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"1G\"}", 409);
    (void)ask(f, "POST", "/disks", "{\"name\":\"db\",\"size\":\"1G\",\"hosts\":\"n9\"}", 404);
    (void)ask(f, "POST", "/disks/web/grow", "{\"size\":\"60G\"}", 200);
    assert_string_equal(text_of(f->body, "size"), "60G");
    (void)ask(f, "DELETE", "/disks/web", NULL, 200);
    (void)ask(f, "GET", "/disks/web", NULL, 404);
    assert_int_equal(json_array_size(json_object_get(ask(f, "GET", "/disks", NULL, 200), "disks")), 0);
    (void)ask(f, "DELETE", "/bin", NULL, 200);
    json_t *list = json_object_get(ask(f, "GET", "/disks", NULL, 200), "disks");
    assert_string_equal(text_of(json_array_get(list, 0), "state"), "removing");
}

static void test_a_disk_waits_for_the_data_that_are_sent_to_it(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"40G\",\"hosts\":\"n1,n2\",\"receive\":true}", 201);
    (void)ask(f, "POST", "/disks/web/receive", NULL, 409); /* it is being created */
    make_whole(f, 1);
    assert_string_equal(text_of(ask(f, "GET", "/disks/web", NULL, 200), "state"), "importing");
    (void)ask(f, "POST", "/disks/web/receive", NULL, 202);
    assert_string_equal(text_of(f->body, "node"), "n1");
    (void)ask(f, "POST", "/disks/web/receive", NULL, 409);
    (void)ask(f, "DELETE", "/disks/web", NULL, 200); /* half a disk is of use to nobody: it is not kept in the bin */
    assert_true(cluster_state_view(f->backend.state)->disks[0]->removing);
}

static void run_vm(struct fixture *f, const char *spec)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmAssign assign = DROVER__VM_ASSIGN__INIT;
    Drover__VmStarted started = DROVER__VM_STARTED__INIT;
    (void)ask(f, "POST", "/vms", spec, 201);
    make_whole(f, 1);
    const Drover__VmRecord *vm = cluster_state_view(f->backend.state)->vms[0];
    assign.vm_id = started.vm_id = vm->vm_id;
    assign.host_id = started.host_id = cluster_state_view(f->backend.state)->disks[0]->copies[0]->host_id;
    assign.machine = 2;
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &assign;
    apply(f, &command);
    started.epoch = cluster_state_view(f->backend.state)->vms[0]->epoch;
    started.incarnation = run_of(f, started.host_id);
    command.what_case = DROVER__COMMAND__WHAT_VM_STARTED;
    command.vm_started = &started;
    apply(f, &command);
}

static void run_web(struct fixture *f)
{
    run_vm(f, "{\"name\":\"web\",\"memory\":\"1G\",\"kernel\":\"/k\",\"disks\":[{\"size\":\"1G\"}]}");
}

static void test_a_vm_migrates_to_a_host_without_a_replica(void **state)
{
    struct fixture *f = *state;
    run_web(f);
    json_t *hosts = json_object_get(ask(f, "GET", "/vms/web/placement?now=yes", NULL, 200), "hosts");
    json_t *move = json_object_get(json_array_get(hosts, 2), "replica_move");
    assert_string_equal(text_of(move, "from"), "n2");
    assert_int_equal(json_integer_value(json_object_get(move, "bytes")), 1 << 30);
    assert_true(json_is_null(json_object_get(move, "problem")));
    (void)ask(f, "POST", "/vms/web/migrate", "{\"target\":\"n3\",\"predict_only\":true}", 409);
    (void)ask(f, "POST", "/vms/web/migrate", "{\"target\":\"n3\"}", 202);
    assert_string_equal(text_of(json_object_get(f->body, "migration"), "phase"), "moving_replicas");
    assert_string_equal(text_of(json_object_get(f->body, "replica_move"), "to"), "n3");
    (void)ask(f, "POST", "/vms/web/migrate", "{\"target\":\"n2\"}", 409);
    (void)ask(f, "GET", "/disks/web", NULL, 200);
    assert_string_equal(text_of(json_array_get(json_object_get(f->body, "copies"), 2), "state"), "copying");
    json_t *tasks = json_object_get(ask(f, "GET", "/tasks?state=active", NULL, 200), "tasks");
    assert_int_equal(json_array_size(tasks), 1);
    assert_string_equal(text_of(json_array_get(tasks, 0), "title"), "Migrate web to n3");
    (void)ask(f, "POST", "/vms/web/cancel", NULL, 202);
    assert_true(json_is_null(json_object_get(f->body, "migration")));
    assert_true(json_is_null(json_object_get(f->body, "replica_move")));
}

static void test_a_move_shows_the_error_of_its_target(void **state)
{
    struct fixture *f = *state;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ReplicaMoveReport report = DROVER__REPLICA_MOVE_REPORT__INIT;
    char reason[] = "cannot prepare its DRBD metadata";
    run_web(f);
    (void)ask(f, "POST", "/vms/web/migrate", "{\"target\":\"n3\"}", 202);
    assert_true(json_is_null(json_object_get(json_object_get(f->body, "replica_move"), "problem")));
    const Drover__ReplicaMoveRecord *move = cluster_state_view(f->backend.state)->disks[0]->move;
    report.move_index = move->run->index;
    report.revision = move->revision;
    report.host_id = move->to_host_id;
    report.incarnation = run_of(f, move->to_host_id);
    report.reason = reason;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_REPORT;
    command.replica_move_report = &report;
    apply(f, &command);
    assert_string_equal(text_of(json_object_get(ask(f, "GET", "/vms/web", NULL, 200), "replica_move"), "problem"), reason);
    assert_string_equal(text_of(json_object_get(ask(f, "GET", "/disks/web", NULL, 200), "replica_move"), "problem"), reason);
}

static void test_a_drain_of_replicas_lists_those_that_remain(void **state)
{
    struct fixture *f = *state;
    run_web(f);
    json_t *left = json_object_get(ask(f, "POST", "/nodes/n2/drain", "{\"replicas\":true}", 200), "remaining_replicas");
    assert_int_equal(json_array_size(left), 1);
    assert_true(json_is_false(json_object_get(json_array_get(left, 0), "stuck")));
    (void)ask(f, "POST", "/nodes/n3/drain", NULL, 200);
    left = json_object_get(ask(f, "GET", "/nodes/n2", NULL, 200), "remaining_replicas");
    assert_true(json_is_true(json_object_get(json_array_get(left, 0), "stuck")));
}

/* What a drain of the host would do to web; NULL: it loses nothing. */
static json_t *ha_loss(struct fixture *f, const char *host)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/nodes/%s/drain-preview", host);
    return json_array_get(json_object_get(ask(f, "GET", path, NULL, 200), "ha_lost"), 0);
}

static void test_a_drain_is_previewed_as_it_turns_out(void **state)
{
    struct fixture *f = *state;
    char why[ERROR_TEXT_SIZE];
    run_web(f);
    (void)ask(f, "GET", "/nodes/n9/drain-preview", NULL, 404);
    assert_null(ha_loss(f, "n3"));
    assert_true(json_is_true(json_object_get(ha_loss(f, "n1"), "replica_move_helps"))); /* its own host */
    assert_string_equal(text_of(json_array_get(json_object_get(f->body, "migrations"), 0), "to"), "n2");
    assert_true(json_is_true(json_object_get(f->body, "replicas_movable")));
    assert_true(json_is_true(json_object_get(f->body, "power_off_ends_ha")));
    assert_true(json_is_true(json_object_get(ha_loss(f, "n2"), "replica_move_helps")));
    tell_storage(f, 3, "it gives errors");
    assert_true(json_is_false(json_object_get(ha_loss(f, "n2"), "replica_move_helps")));
    assert_non_null(strstr(text_of(ha_loss(f, "n2"), "why"), "would be on n2"));
    (void)ask(f, "POST", "/nodes/n2/drain", NULL, 200);
    api_status_free(f->core->status); /* on a slow machine, it keeps its forecast for a moment */
    f->core->status = NULL;
    (void)snprintf(why, sizeof(why), "%s", text_of(json_object_get(ask(f, "GET", "/vms/web", NULL, 200), "ha"), "reason"));
    assert_non_null(strstr(why, "is on n2"));
    assert_string_equal(text_of(ha_loss(f, "n2"), "why"), why); /* once it is in maintenance mode */
    assert_true(json_is_false(json_object_get(f->body, "replicas_movable")));
    assert_null(ha_loss(f, "n1"));
    assert_int_equal(json_integer_value(json_object_get(f->body, "ha_inactive_count")), 1);
    assert_string_equal(json_string_value(json_array_get(json_object_get(f->body, "blocked"), 0)), "web");
}

/* A snapshot of web. */
static uint64_t take_monday(struct fixture *f)
{
    (void)ask(f, "POST", "/vms/web/snapshots", "{\"name\":\"monday\"}", 202);
    const Drover__VmRecord *vm = cluster_state_view(f->backend.state)->vms[0];
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTaken taken = DROVER__SNAPSHOT_TAKEN__INIT;
    taken.snapshot_id = cluster_state_view(f->backend.state)->disks[0]->snapshots[0]->snapshot_id;
    taken.host_id = vm->owner_host_id;
    taken.incarnation = run_of(f, taken.host_id);
    taken.epoch_high = vm->epoch_high;
    taken.host_ids = &taken.host_id;
    taken.n_host_ids = 1;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &taken;
    apply(f, &command);
    return taken.snapshot_id;
}

static const Drover__PoolStatus *pool_with_snapshots(void *owner, uint64_t host_id)
{
    static Drover__PoolStatus pool = DROVER__POOL_STATUS__INIT;
    (void)owner;
    pool.size_bytes = UINT64_C(100) << 30;
    pool.used_bytes = host_id == 1 ? 500 << 20 : 0;
    return &pool;
}

static const Drover__DiskStatus *disk_in_use(void *owner, uint64_t disk_id, uint64_t host_id)
{
    static Drover__DiskStatus disk = DROVER__DISK_STATUS__INIT;
    (void)owner;
    (void)host_id;
    disk.used_bytes = disk_id == 1 ? 300 << 20 : 50 << 20;
    return &disk;
}

static json_int_t predicted_mib(struct fixture *f, const char *key)
{
    json_t *hosts = json_object_get(ask(f, "GET", "/vms/web/placement?now=yes", NULL, 200), "hosts");
    return json_integer_value(json_object_get(json_object_get(json_array_get(hosts, 2), "replica_move"), key)) >> 20;
}

static void test_the_size_of_a_move_includes_snapshots(void **state)
{
    struct fixture *f = *state;
    static struct api_backend ops;
    ops = fake_backend_ops;
    ops.pool_observed = pool_with_snapshots;
    ops.disk_observed = disk_in_use;
    f->core->backend = &ops;
    run_web(f);
    (void)ask(f, "POST", "/disks", "{\"name\":\"other\",\"size\":\"1G\",\"hosts\":\"n1\"}", 201);
    assert_int_equal(predicted_mib(f, "bytes"), 300);
    (void)take_monday(f);
    assert_int_equal(predicted_mib(f, "bytes"), 450);
    assert_int_equal(predicted_mib(f, "snapshot_bytes"), 150);
}

static void test_a_vm_that_runs_goes_back_by_one_request(void **state)
{
    struct fixture *f = *state;
    run_web(f);
    uint64_t snapshot_id = take_monday(f);
    (void)ask(f, "POST", "/vms/web/back", "{\"to\":\"monday\"}", 409); /* it runs */
    (void)ask(f, "POST", "/vms/web/back", "{\"to\":\"monday\",\"restart\":true}", 200);
    assert_string_equal(text_of(f->body, "wanted"), "running");
    const Drover__VmRecord *vm = cluster_state_view(f->backend.state)->vms[0];
    assert_int_equal(vm->next_start->back->snapshot_id, snapshot_id);
    assert_int_equal(vm->next_start->keep->vm_id, vm->vm_id);
}

/* Nothing was written since, so the copy there is still current. */
static void test_a_copy_on_a_dead_device_does_not_count(void **state)
{
    struct fixture *f = *state;
    char why[ERROR_TEXT_SIZE];
    run_web(f);
    const Drover__ClusterState *record = cluster_state_view(f->backend.state);
    uint64_t other_id = disk_copy_other(record->disks[0], record->vms[0]->owner_host_id)->host_id;
    for (int dead = 1; dead >= 0; dead--) {
        tell_storage(f, other_id, dead ? "it gives errors" : "");
        json_t *ha = json_object_get(ask(f, "GET", "/cluster", NULL, 200), "ha");
        assert_false(dead && json_is_true(json_object_get(ha, "on")));
        assert_int_equal(strstr(text_of(ha, "why"), "is unavailable") != NULL, dead);
        assert_int_equal(json_array_size(json_object_get(ha, "not_for")), dead);
        assert_string_equal(text_of(ask(f, "GET", "/disks/web", NULL, 200), "state"), dead ? "degraded" : "ready");
        assert_int_equal(preflight_disks(f->backend.state, why), !dead); /* no update reboots the other host */
    }
}

#define WEB_WITH(disks) "{\"memory\":\"1G\",\"kernel\":\"/k\",\"tags\":\"shop,old\",\"disks\":[" disks "]}"

static const struct api_who till = {.name = "till"};

/* The token "till" is operator for web alone. db has a disk, too. */
static void give_web_away(struct fixture *f)
{
    (void)ask(f, "PUT", "/vms/web", WEB_WITH("{\"disk\":\"web\"}"), 200);
    (void)ask(f, "POST", "/vms", "{\"name\":\"db\",\"memory\":\"1G\",\"kernel\":\"/k\",\"disks\":[{\"size\":\"2G\"}]}",
              201);
    (void)ask(f, "POST", "/access-tokens", "{\"name\":\"till\",\"role\":\"none\"}", 201);
    (void)ask(f, "POST", "/rights", "{\"tag\":\"shop\",\"role\":\"operator\",\"token\":\"till\"}", 200);
}

static void test_a_right_reaches_the_disks_of_its_vm_only(void **state)
{
    static const char *const foreign[] = {
        WEB_WITH("{\"disk\":\"db\"}"),
        WEB_WITH("{\"disk\":\"spare\"}"),
        WEB_WITH("{\"disk\":\"none\"}"),
        WEB_WITH("{\"image\":\"debian\"}"),
        WEB_WITH("{\"disk\":\"web\"},{\"disk\":\"spare\"}"),
        WEB_WITH("{\"disk\":\"web\",\"path\":\"/dev/sda\"}"),
        WEB_WITH(""),
    };
    struct fixture *f = *state;
    run_web(f);
    give_web_away(f);
    (void)ask(f, "POST", "/disks", "{\"name\":\"spare\",\"size\":\"1G\"}", 201);
    f->who = &till;
    json_t *list = json_object_get(ask(f, "GET", "/disks", NULL, 200), "disks");
    assert_int_equal(json_array_size(list), 1);
    assert_string_equal(text_of(json_array_get(list, 0), "name"), "web");
    json_t *missing = json_incref(ask(f, "GET", "/disks/none", NULL, 404));
    assert_true(json_equal(ask(f, "GET", "/disks/db", NULL, 404), missing));
    assert_true(json_equal(ask(f, "POST", "/disks/spare/grow", "{\"size\":\"3G\"}", 404), missing));
    assert_true(json_equal(ask(f, "POST", "/disks/spare/set", "{\"cache\":\"writeback\"}", 404), missing));
    (void)ask(f, "POST", "/disks/web/set", "{\"cache\":\"writeback\"}", 200);
    json_decref(missing);
    for (size_t i = 0; i < sizeof(foreign) / sizeof(foreign[0]); i++) {
        (void)ask(f, "POST", "/vms/web/compare", foreign[i], 403);
        (void)ask(f, "PUT", "/vms/web", foreign[i], 403);
        assert_error(f, "role", "disks: your permission for this VM does not cover this field");
    }
    (void)ask(f, "POST", "/vms/web/compare", WEB_WITH("{\"disk\":\"web\",\"size\":\"1G\"}"), 200);
    (void)ask(f, "POST", "/disks/web/grow", "{\"size\":\"3G\"}", 200);
    (void)take_monday(f);
    (void)ask(f, "DELETE", "/vms/web/snapshots/monday", NULL, 200);
}

static void test_only_an_administrators_clone_gives_rights(void **state)
{
    static const struct api_who olga = {.name = "olga", .role = DROVER__USER_ROLE__USER_ROLE_OPERATOR};
    struct fixture *f = *state;
    run_web(f);
    give_web_away(f);
    (void)take_monday(f);
    (void)ask(f, "POST", "/vms/web/clone", "{\"name\":\"one\",\"snapshot\":\"monday\"}", 201);
    assert_string_equal(text_of(json_object_get(f->body, "spec"), "tags"), "shop,old");
    f->who = &olga;
    (void)ask(f, "POST", "/vms/web/clone", "{\"name\":\"two\",\"snapshot\":\"monday\"}", 201);
    assert_string_equal(text_of(json_object_get(f->body, "spec"), "tags"), "old");
}

static void test_a_clone_keeps_its_hardware_but_no_smbios_serial(void **state)
{
    struct fixture *f = *state;
    run_vm(f, "{\"name\":\"web\",\"memory\":\"1G\",\"firmware\":\"bios\","
              "\"smbios\":\"serial=1\\nproduct=P\\nboard-serial=2\\noem=O\\nchassis-asset=3\","
              "\"disks\":[{\"size\":\"1G\",\"bus\":\"scsi\",\"wwn\":\"0x5000c50015ea71ac\"}]}");
    (void)take_monday(f);
    (void)ask(f, "POST", "/vms/web/clone", "{\"name\":\"one\",\"snapshot\":\"monday\"}", 201);
    const Drover__VmSpec *spec = cluster_state_vm_by_name(f->backend.state, "one")->spec;
    assert_string_equal(spec->smbios, "product=P\noem=O");
    assert_string_equal(spec->disks[0]->bus, "scsi");
    assert_string_equal(spec->disks[0]->wwn, "0x5000c50015ea71ac");
}

#define IMPORT_WITH(options)                                                                                           \
    "{\"from\":\"proxmox://pve\",\"id\":\"100\",\"spec\":{\"name\":\"web\",\"memory\":\"1G\",\"firmware\":\"bios\","   \
    "\"nics\":[{\"model\":\"virtio\",\"place\":\"00:12.0\",\"acpi_slot\":18},{},{}]},"                                 \
    "\"disks\":[{\"place\":1,\"size_bytes\":1073741824,\"options\":{" options "}},"                                    \
    "{\"place\":2,\"size_bytes\":1073741824},{\"place\":3,\"size_bytes\":1073741824}]}"

static void test_a_cutover_keeps_what_the_source_and_the_user_have_set(void **state)
{
    static const struct import_drivers drivers = {.bus = "sata", .nic_model = "e1000e", .windows = true};
    static const char *const buses[] = {"scsi", "virtio", "sata"}, *const models[] = {"virtio", "virtio", "e1000e"};
    struct fixture *f = *state;
    struct import_devices devices;
    (void)ask(f, "POST", "/imports", IMPORT_WITH("\"path\":\"/srv/other\""), 400);
    (void)ask(f, "POST", "/imports", IMPORT_WITH("\"bus\":\"scsi\",\"serial\":\"drive-scsi0\""), 201);
    json_t *spec = json_object_get(ask(f, "GET", "/vms/web", NULL, 200), "spec");
    json_object_set_new(json_array_get(json_object_get(spec, "disks"), 1), "bus", json_string("virtio"));
    json_object_set_new(json_array_get(json_object_get(spec, "nics"), 1), "model", json_string("virtio"));
    json_object_set_new(spec, "clock", json_string("utc"));
    char *changed = json_dumps(spec, 0);
    (void)ask(f, "PUT", "/vms/web", changed, 200);
    free(changed);

    Drover__ClusterState record = *cluster_state_view(f->backend.state);
    import_devices_choose(&record, record.vms[0]->spec, &drivers, &devices);
    for (size_t i = 0; i < 3; i++) {
        assert_string_equal(devices.disks[i].bus, buses[i]);
        assert_string_equal(devices.nics[i].model, models[i]);
    }
    assert_string_equal(devices.disks[0].serial, "drive-scsi0");
    assert_string_equal(devices.nics[0].place, "00:12.0");
    assert_int_equal(devices.nics[0].acpi_slot, 18);
    assert_string_equal(devices.spec.clock, "utc");

    record.level = 3; /* as its releases have applied their logs */
    import_devices_choose(&record, record.vms[0]->spec, &drivers, &devices);
    assert_string_equal(devices.disks[1].bus, "sata");
    assert_string_equal(devices.nics[1].model, "e1000e");
}

static void test_imported_disks_take_their_positions(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/imports", IMPORT_WITH("\"position\":0"), 400);
    (void)ask(f, "POST", "/imports", IMPORT_WITH("\"position\":2"), 400);
    (void)ask(f, "POST", "/imports", IMPORT_WITH("\"position\":4"), 400);
    (void)ask(f, "POST", "/imports", IMPORT_WITH("\"position\":\"1\""), 400);
    (void)ask(f, "POST", "/imports",
              "{\"from\":\"proxmox://pve\",\"id\":\"100\",\"spec\":{\"name\":\"web\",\"memory\":\"1G\",\"firmware\":\"bios\"},"
              "\"disks\":[{\"place\":1,\"size_bytes\":1073741824,\"options\":{\"bus\":\"sata\",\"position\":2,\"boot\":1}},"
              "{\"place\":2,\"size_bytes\":2147483648,\"options\":{\"bus\":\"sata\",\"position\":1,\"no_backup\":true}}]}",
              201);
    const Drover__ClusterState *record = cluster_state_view(f->backend.state);
    for (size_t i = 0; i < 2; i++) {
        const Drover__DiskSpec *disk = record->vms[0]->spec->disks[i];
        assert_int_equal(disk_find(record, disk->disk_id)->import_place, 2 - i);
        assert_int_equal(disk_find(record, disk->disk_id)->size_bytes, (2 - i) << 30);
        assert_int_equal(disk->boot, i);
        assert_int_equal(disk->no_backup, i == 0);
    }
}

static void test_the_clone_of_a_protected_vm_is_not_protected(void **state)
{
    struct fixture *f = *state;
    run_web(f);
    (void)ask(f, "PUT", "/vms/web",
              "{\"memory\":\"1G\",\"kernel\":\"/k\",\"protected\":true,\"disks\":[{\"disk\":\"web\"}]}", 200);
    assert_true(json_is_true(json_object_get(json_object_get(f->body, "spec"), "protected")));
    (void)take_monday(f);
    (void)ask(f, "POST", "/vms/web/clone", "{\"name\":\"one\",\"snapshot\":\"monday\"}", 201);
    assert_false(json_is_true(json_object_get(json_object_get(f->body, "spec"), "protected")));
}

#define CONTAINER                                                                                                      \
    "{\"name\":\"web\",\"memory\":\"1G\",\"container\":true,\"env\":\"KEY=secret\",\"disks\":[{\"disk\":\"web\"}]"

static void test_an_operator_creates_and_clones_containers_without_host_access(void **state)
{
    static const struct api_who otto = {.name = "otto", .role = DROVER__USER_ROLE__USER_ROLE_OPERATOR};
    static const struct api_who vera = {.name = "vera", .role = DROVER__USER_ROLE__USER_ROLE_VIEWER};
    struct fixture *f = *state;
    f->who = &otto;
    (void)ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"1G\",\"container\":true}", 201);
    (void)ask(f, "POST", "/vms", CONTAINER ",\"host_paths\":\"/srv:/srv\"}", 403);
    (void)ask(f, "POST", "/vms", CONTAINER ",\"devices\":\"/dev/net/tun\"}", 403);
    run_vm(f, CONTAINER "}");
    (void)take_monday(f);
    const json_t *spec =
        json_object_get(ask(f, "POST", "/vms/web/clone", "{\"name\":\"one\",\"snapshot\":\"monday\"}", 201), "spec");
    assert_true(json_is_true(json_object_get(spec, "container")));
    assert_string_equal(text_of(spec, "env"), "KEY=secret");
    assert_true(json_is_true(json_object_get(ask(f, "GET", "/disks/one", NULL, 200), "container")));
    (void)ask(f, "POST", "/vms/web/back", "{\"to\":\"monday\",\"restart\":true}", 200);
    f->who = &vera;
    assert_null(json_object_get(json_object_get(ask(f, "GET", "/vms/web", NULL, 200), "spec"), "env"));
}

static const char *first_nic(const struct fixture *f, const char *field)
{
    return text_of(json_array_get(json_object_get(json_object_get(f->body, "spec"), "nics"), 0), field);
}

static void test_a_clone_gets_its_own_ip_address(void **state)
{
    struct fixture *f = *state;
    run_vm(f, "{\"name\":\"web\",\"memory\":\"1G\",\"kernel\":\"/k\",\"disks\":[{\"size\":\"1G\"}],"
              "\"nics\":[{\"ip\":\"10.7.0.20/24\",\"gateway\":\"10.7.0.1\"}]}");
    (void)take_monday(f);
    (void)ask(f, "POST", "/vms/web/clone", "{\"name\":\"one\",\"snapshot\":\"monday\",\"ip\":\"10.7.0.20/24\"}", 409);
    (void)ask(f, "POST", "/vms/web/clone", "{\"name\":\"one\",\"snapshot\":\"monday\",\"ip\":\"10.7.0.21/24\"}", 201);
    assert_string_equal(first_nic(f, "ip"), "10.7.0.21/24");
    assert_string_equal(first_nic(f, "gateway"), "10.7.0.1");
    (void)ask(f, "POST", "/vms/web/clone", "{\"name\":\"two\",\"snapshot\":\"monday\"}", 201);
    assert_string_equal(first_nic(f, "ip"), "dhcp");
}

static void test_a_disk_stays_redundant_while_a_replica_moves(void **state)
{
    struct fixture *f = *state;
    run_web(f);
    (void)ask(f, "POST", "/disks/web/move", "{\"to\":\"n3\"}", 200);
    assert_string_equal(text_of(f->body, "state"), "ready");
    assert_string_equal(text_of(json_object_get(f->body, "replica_move"), "from"), "n2");
    assert_string_equal(text_of(json_array_get(json_object_get(f->body, "copies"), 2), "state"), "copying");
    (void)ask(f, "POST", "/disks/web/move", "{\"to\":\"n3\"}", 409);
    (void)ask(f, "POST", "/disks/web/copies", "{\"copies\":1}", 200);
    assert_string_equal(text_of(f->body, "state"), "ready");
    assert_true(json_is_null(json_object_get(f->body, "replica_move")));
}

static json_int_t set_replicas(struct fixture *f, const char *body)
{
    return json_integer_value(json_object_get(ask(f, "POST", "/disks/web/copies", body, 200), "copies_wanted"));
}

static void test_a_request_for_a_second_replica_can_be_repeated_or_undone_and_outlasts_a_failure(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"40G\",\"hosts\":\"n1\",\"copies\":1}", 201);
    make_whole(f, 1);
    assert_int_equal(set_replicas(f, "{\"copies\":2}"), 2);
    assert_int_equal(set_replicas(f, "{\"copies\":2}"), 2);
    assert_int_equal(set_replicas(f, "{\"copies\":1}"), 1);
    assert_true(json_is_null(json_object_get(f->body, "replica_move")));

    assert_int_equal(set_replicas(f, "{\"copies\":2}"), 2);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ReplicaMoveCancel failure = DROVER__REPLICA_MOVE_CANCEL__INIT;
    char reason[] = "the transfer makes no progress";
    failure.disk_id = 1;
    failure.reason = reason;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_CANCEL;
    command.replica_move_cancel = &failure;
    apply(f, &command);
    (void)ask(f, "GET", "/disks/web", NULL, 200);
    assert_true(json_is_null(json_object_get(f->body, "replica_move")));
    assert_int_equal(json_integer_value(json_object_get(f->body, "copies_wanted")), 2);
}

static void test_a_disk_moves_out_of_a_full_pool_by_a_plain_resync(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"40G\",\"hosts\":\"n1\",\"copies\":1}", 201);
    make_whole(f, 1);
    assert_true(json_is_true(json_object_get(ask(f, "GET", "/disks/web", NULL, 200), "make_before_break")));
    cluster_state_host(f->backend.state, 1)->storage->filled_percent = 85;
    (void)ask(f, "POST", "/disks/web/move", "{\"to\":\"n3\"}", 200);
    assert_true(json_is_false(json_object_get(f->body, "make_before_break")));
    assert_string_equal(text_of(json_array_get(json_object_get(f->body, "copies"), 1), "state"), "making");
}

static void test_at_level_2_copies_move_and_change_in_number(void **state)
{
    struct fixture *f = *state;
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->backend.state))->level = 2;
    (void)ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"40G\",\"hosts\":\"n1,n2\"}", 201);
    make_whole(f, 1);
    (void)ask(f, "POST", "/disks/web/move", "{\"to\":\"n3\",\"from\":\"n2\"}", 200);
    assert_string_equal(text_of(f->body, "state"), "degraded");
    assert_non_null(strstr(text_of(f->body, "reason"), "host 'n3' is being created"));
    (void)ask(f, "POST", "/disks/web/copies", "{\"copies\":1}", 200);
    assert_string_equal(text_of(f->body, "state"), "ready"); /* the one that is not ready goes */
    (void)ask(f, "POST", "/disks/web/use", "{\"host\":\"n9\"}", 404);
    (void)ask(f, "POST", "/disks/web/use", "{\"host\":\"n1\"}", 200);
}

/* Its VM could run nowhere else. */
static void test_a_copy_stays_where_the_vms_other_disks_are(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/disks", "{\"name\":\"a\",\"size\":\"1G\",\"hosts\":\"n1,n2\"}", 201);
    (void)ask(f, "POST", "/disks", "{\"name\":\"b\",\"size\":\"1G\",\"hosts\":\"n1\",\"copies\":1}", 201);
    make_whole(f, 1);
    make_whole(f, 2);
    (void)ask(f, "POST", "/vms",
              "{\"name\":\"web\",\"memory\":\"1G\",\"kernel\":\"/k\",\"disks\":[{\"disk\":\"a\"},{\"disk\":\"b\"}]}",
              201);
    (void)ask(f, "POST", "/disks/a/move", "{\"to\":\"n3\"}", 200);
    assert_string_equal(text_of(json_array_get(json_object_get(f->body, "copies"), 0), "state"), "current");
}

#define VM_WITH(name, disks) "{\"name\":\"" name "\",\"memory\":\"1G\",\"kernel\":\"/k\",\"disks\":[" disks "]}"

static void test_a_cdrom_drive_does_not_shift_a_disk_of_a_size(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"path\":\"/a.iso\",\"cdrom\":true},{\"size\":\"10G\"}"), 201);
    json_t *vm = ask(f, "PUT", "/vms/web", VM_WITH("web", "{\"size\":\"10G\"}"), 200);
    assert_string_equal(text_of(json_array_get(json_object_get(json_object_get(vm, "spec"), "disks"), 0), "disk"),
                        "web");
    assert_int_equal(cluster_state_view(f->backend.state)->n_disks, 1);
}

static void test_a_vm_is_created_with_a_disk_of_a_size(void **state)
{
    struct fixture *f = *state;
    json_t *vm = ask(f, "POST", "/vms", VM_WITH("web", "{\"size\":\"40G\"}"), 201);
    json_t *disk = json_array_get(json_object_get(json_object_get(vm, "spec"), "disks"), 0);
    assert_string_equal(text_of(disk, "disk"), "web");
    assert_string_equal(text_of(disk, "size"), "40G");
    assert_non_null(strstr(text_of(disk, "path"), "/dev/mapper/drover-"));
    assert_string_equal(text_of(vm, "state"), "starting");
    assert_string_equal(text_of(vm, "reason"), "its disk 'web' is being created");
    assert_string_equal(text_of(ask(f, "GET", "/disks/web", NULL, 200), "vm"), "web");
    /* The same description again is the same VM, and makes no other disk. */
    (void)ask(f, "PUT", "/vms/web", VM_WITH("web", "{\"size\":\"40G\"}"), 200);
    assert_int_equal(cluster_state_view(f->backend.state)->n_disks, 1);
    char *read = json_dumps(json_object_get(ask(f, "GET", "/vms/web", NULL, 200), "spec"), 0);
    (void)ask(f, "PUT", "/vms/web", read, 200); /* as it was read */
    free(read);
    assert_int_equal(cluster_state_view(f->backend.state)->n_disks, 1);
    (void)ask(f, "PUT", "/vms/web", VM_WITH("web", "{\"size\":\"60G\"}"), 400);
    assert_error(f, "bad_input", "drover disk resize web 60G");
    (void)ask(f, "PUT", "/vms/web", VM_WITH("web", "{\"disk\":\"web\"},{\"size\":\"1G\"}"), 200);
    assert_int_equal(cluster_state_view(f->backend.state)->n_disks, 2);
    (void)ask(f, "GET", "/disks/web-2", NULL, 200);
}

static void test_what_is_asked_for_wrongly_is_told(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"disk\":\"web\"}"), 404);
    assert_error(f, "not_found", "--disk 40G");
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"path\":\"/srv/a\",\"size\":\"1G\"}"), 400);
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"size\":\"200G\"}"), 409);
    assert_error(f, "no_capacity", "'n1' has 150 GiB free"); /* disks take only what was written to them */
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{}"), 400);
}

static void test_disks_outlive_their_vm_unless_it_is_said(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"size\":\"40G\"}"), 201);
    assert_string_equal(text_of(ask(f, "DELETE", "/vms/web", NULL, 200), "disks"), "web");
    assert_true(json_is_null(json_object_get(ask(f, "GET", "/disks/web", NULL, 200), "vm")));
    (void)ask(f, "POST", "/vms", VM_WITH("db", "{\"disk\":\"web\"}"), 201);
    (void)ask(f, "DELETE", "/vms/db?disks=1", NULL, 200);
    (void)ask(f, "GET", "/disks/web", NULL, 404);
}

static json_t *first_in_bin(struct fixture *f)
{
    return json_array_get(json_object_get(ask(f, "GET", "/bin", NULL, 200), "bin"), 0);
}

static void test_what_was_deleted_is_listed_and_comes_back(void **state)
{
    struct fixture *f = *state;
    char path[64];
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"size\":\"40G\"}"), 201);
    const json_t *deleted = ask(f, "DELETE", "/vms/web?disks=1", NULL, 200);
    assert_true(json_is_true(json_object_get(deleted, "bin")));
    const json_t *item = first_in_bin(f);
    assert_string_equal(text_of(item, "name"), "web");
    assert_string_equal(text_of(item, "kind"), "vm");
    assert_string_equal(json_string_value(json_array_get(json_object_get(item, "disks"), 0)), "web");
    assert_int_equal(json_integer_value(json_object_get(item, "size_bytes")), 40LL << 30);
    (void)snprintf(path, sizeof(path), "/bin/%d/undelete", (int)json_integer_value(json_object_get(item, "id")));
    (void)ask(f, "POST", path, "{\"name\":\"Web\"}", 400);
    (void)ask(f, "POST", path, "{\"name\":\"web2\"}", 200);
    assert_string_equal(text_of(ask(f, "GET", "/vms/web2", NULL, 200), "name"), "web2");
    assert_null(first_in_bin(f));
    (void)ask(f, "POST", path, "{}", 404);
}

static void tell_pool(struct fixture *f, uint64_t host_id, const char *problem)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__PoolReport report = DROVER__POOL_REPORT__INIT;
    report.pool_id = cluster_state_view(f->backend.state)->pools[0]->pool_id;
    report.host_id = host_id;
    report.incarnation = run_of(f, host_id);
    report.fencing = DROVER__POOL_FENCING__POOL_FENCING_WORKS;
    report.problem = (char *)(uintptr_t)problem;
    command.what_case = DROVER__COMMAND__WHAT_POOL_REPORT;
    command.pool_report = &report;
    apply(f, &command);
}

static void assert_field(const json_t *object, const char *name, const char *expected)
{
    char text[256] = "";
    (void)json_dumpb(json_object_get(object, name), text, sizeof(text) - 1, JSON_COMPACT);
    assert_string_equal(text, expected);
}

static void test_vms_placements_and_the_bin_name_their_pools(void **state)
{
    struct fixture *f = *state;
    assert_null(json_object_get(ask(f, "POST", "/vms", VM_WITH("db", "{\"size\":\"1G\"}"), 201), "disk_pools"));
    (void)ask(f, "POST", "/pools", "{\"name\":\"nas\",\"kind\":\"nfs\",\"nfs\":{\"server\":\"nas\",\"path\":\"/v\"}}", 201);
    tell_pool(f, 1, "");
    tell_pool(f, 2, "");
    tell_pool(f, 3, "no route");
    assert_null(json_object_get(ask(f, "GET", "/vms/db", NULL, 200), "pool_warning"));
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"size\":\"1G\",\"pool\":\"nas\"},{\"size\":\"1G\"}"), 201);
    assert_field(f->body, "disk_pools", "[{\"disk\":\"web\",\"pool\":\"nas\"},{\"disk\":\"web-2\",\"pool\":\"main\"}]");
    assert_non_null(strstr(text_of(f->body, "pool_warning"), "no DR replication, and no automatic snapshots"));
    const json_t *hosts = json_object_get(ask(f, "GET", "/vms/web/placement?now=yes", NULL, 200), "hosts");
    assert_null(json_object_get(json_array_get(hosts, 1), "unreached_pool"));
    assert_string_equal(text_of(json_array_get(hosts, 2), "unreached_pool"), "nas");
    (void)ask(f, "DELETE", "/vms/web?disks=1", NULL, 200);
    assert_field(first_in_bin(f), "pools", "[\"main\",\"nas\"]");
}

static void test_who_takes_room_from_the_bin_is_told(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/disks", "{\"name\":\"old\",\"size\":\"100G\"}", 201);
    assert_null(json_object_get(f->body, "made_room"));
    make_whole(f, 1);
    (void)ask(f, "DELETE", "/disks/old", NULL, 200);
    assert_non_null(strstr(text_of(ask(f, "POST", "/disks", "{\"name\":\"new\",\"size\":\"100G\"}", 201), "made_room"),
                           "disk 'old'"));
}

static void test_uefi_has_its_variables_on_a_disk_of_its_own(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/vms",
              "{\"name\":\"web\",\"memory\":\"1G\",\"firmware\":\"uefi\",\"disks\":[{\"size\":\"4G\"}]}", 201);
    const Drover__VmSpec *spec = cluster_state_view(f->backend.state)->vms[0]->spec;
    assert_int_equal(spec->vars_disk_id, 2);
    assert_non_null(strstr(spec->vars, "/dev/mapper/drover-"));
    (void)ask(f, "GET", "/disks/web-uefi", NULL, 200);
}

static void test_another_uefi_image_keeps_the_variables_and_the_tpm(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/vms",
              "{\"name\":\"web\",\"memory\":\"1G\",\"firmware\":\"uefi\",\"tpm\":true,\"start\":false,\"disks\":[{"
              "\"size\":\"4G\"}]}",
              201);
    json_t *spec = json_incref(json_object_get(ask(f, "GET", "/vms/web", NULL, 200), "spec"));
    (void)json_object_del(spec, "revision");
    static const char *const images[] = {"/opt/ovmf", "/opt/OVMF_CODE_4M.fd", "/opt/typo.fd", "uefi"};
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(json_object_set_new(spec, "firmware", json_string(images[i])), 0);
        char *body = json_dumps(spec, 0);
        (void)ask(f, "PUT", "/vms/web", body, 200);
        free(body);
        const Drover__VmSpec *now = cluster_state_view(f->backend.state)->vms[0]->spec;
        assert_string_equal(now->firmware, images[i]);
        assert_int_equal(now->vars_disk_id, 2);
        (void)json_object_del(spec, "vars"); /* as in a file for `drover vm apply` */
    }
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->backend.state))->level = 3;
    assert_int_equal(json_object_set_new(spec, "firmware", json_string(images[1])), 0);
    char *body = json_dumps(spec, 0);
    (void)ask(f, "PUT", "/vms/web", body, 409);
    free(body);
    assert_int_equal(cluster_state_view(f->backend.state)->vms[0]->spec->vars_disk_id, 2);
    json_decref(spec);
}

static void test_a_new_vm_with_a_uefi_image_stores_its_tpm(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/vms",
              "{\"name\":\"a\",\"memory\":\"1G\",\"firmware\":\"/opt/OVMF_CODE.fd\",\"tpm\":true,\"start\":false,"
              "\"disks\":[{\"size\":\"4G\"}]}",
              201);
    assert_int_equal(cluster_state_view(f->backend.state)->vms[0]->spec->vars_disk_id, 2);
    (void)ask(f, "POST", "/vms",
              "{\"name\":\"b\",\"memory\":\"1G\",\"firmware\":\"/opt/OVMF_CODE.fd\",\"tpm\":true,\"start\":false,"
              "\"disks\":[{\"path\":\"/srv/b.raw\"}]}",
              201);
    assert_string_equal(cluster_state_view(f->backend.state)->vms[1]->spec->vars, "/srv/b.raw.vars");
}

static const Drover__PoolStatus *first_pool_fills(void *owner, uint64_t host_id)
{
    static const Drover__PoolStatus pool = {.base = PROTOBUF_C_MESSAGE_INIT(&drover__pool_status__descriptor),
                                            .full_in_days = 79,
                                            .problem = (char *)"",
                                            .emptying = (char *)"",
                                            .not_emptied = (char *)""};
    return host_id == 1 ? &pool : NULL;
}

static void test_storage_tells_around_when_it_is_full(void **state)
{
    struct fixture *f = *state;
    static struct api_backend ops;
    ops = fake_backend_ops;
    ops.pool_observed = first_pool_fills;
    f->core->backend = &ops;
    uint64_t full_ms = api_now_ms(f->core) + UINT64_C(79) * 86400000;
    json_t *storage = ask(f, "GET", "/nodes/n1/storage", NULL, 200);
    assert_in_range(json_integer_value(json_object_get(storage, "full_unix_ms")), full_ms, full_ms + 3600000);
    assert_int_equal(json_integer_value(json_object_get(storage, "full_in_days")), 0); /* no warning yet */
    assert_int_equal(json_integer_value(json_object_get(ask(f, "GET", "/nodes/n2/storage", NULL, 200), "full_unix_ms")),
                     0);
}

static void test_a_hosts_storage_is_changed_there(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"40G\",\"hosts\":\"n1\"}", 201);
    json_t *storage = ask(f, "GET", "/nodes/n1/storage", NULL, 200);
    assert_int_equal(json_integer_value(json_object_get(storage, "given_bytes")), UINT64_C(40) << 30);
    assert_int_equal(json_integer_value(json_object_get(storage, "promise_bytes")), UINT64_C(150) << 30);
    (void)ask(f, "PUT", "/cluster/settings", "{\"disk_promise_percent\":99}", 400);
    json_t *settings = ask(f, "PUT", "/cluster/settings", "{\"disk_promise_percent\":200}", 200);
    assert_int_equal(json_integer_value(json_object_get(settings, "disk_promise_percent")), 200);
    assert_int_equal(
        json_integer_value(json_object_get(ask(f, "GET", "/nodes/n1/storage", NULL, 200), "promise_bytes")),
        UINT64_C(200) << 30);
    assert_int_equal(json_array_size(json_object_get(ask(f, "GET", "/storage", NULL, 200), "storage")), 3);
    (void)ask(f, "POST", "/nodes/n1/storage", "{\"devices\":\"/dev/sdb\"}", 409);
    assert_error(f, "conflict", "cannot store disks");
    assert_true(json_is_array(json_object_get(ask(f, "GET", "/nodes/n1/devices", NULL, 200), "devices")));
    (void)ask(f, "POST", "/nodes/n1/storage/remove", "{\"devices\":\"/dev/sdb,/dev/sdc\"}", 400);
    (void)ask(f, "POST", "/nodes/n1/storage/recreate", "{\"force\":true}", 400);
    (void)ask(f, "POST", "/nodes/n1/storage/recreate", NULL, 409);
    (void)ask(f, "POST", "/nodes/n1/storage/encrypt", "{\"key\":\"short\"}", 400);
    (void)ask(f, "POST", "/nodes/n1/storage/unlock", "{}", 400);
    (void)ask(f, "POST", "/nodes/n1/storage/unlock", "{\"key\":\"short\"}", 409);
    assert_true(json_is_false(json_object_get(ask(f, "GET", "/nodes/n1/storage/key", NULL, 200), "has_key")));
    /* Though this host leads. */
    f->backend.forward_body = "{\"node\":\"n2\"}";
    (void)ask(f, "POST", "/nodes/n2/storage", "{\"devices\":\"/dev/sdb\"}", 200);
    assert_string_equal(text_of(f->body, "node"), "n2");
    (void)ask(f, "POST", "/nodes/n9/storage", "{\"devices\":\"/dev/sdb\"}", 404);
}

/* Host n1 reports on the sector at 8192. Returns the disk's first lost range. */
static json_t *report_block(struct fixture *f, Drover__BlockFindingKind kind, uint64_t source_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskBlocksReport report = DROVER__DISK_BLOCKS_REPORT__INIT;
    Drover__BlockFinding finding = DROVER__BLOCK_FINDING__INIT, *findings[] = {&finding};
    finding.kind = kind;
    finding.offset = 8192;
    finding.bytes = 512;
    report.disk_id = report.host_id = report.n_findings = 1;
    report.findings = findings;
    report.incarnation = run_of(f, 1);
    report.source_host_id = source_id;
    report.seen_index = cluster_state_applied_index(f->backend.state);
    command.what_case = DROVER__COMMAND__WHAT_DISK_BLOCKS_REPORT;
    command.disk_blocks_report = &report;
    apply(f, &command);
    return json_array_get(json_object_get(ask(f, "GET", "/disks/web", NULL, 200), "lost_blocks"), 0);
}

static json_t *lose_block(struct fixture *f)
{
    (void)ask(f, "POST", "/disks", "{\"name\":\"web\",\"size\":\"40G\",\"hosts\":\"n1,n2\"}", 201);
    make_whole(f, 1);
    (void)ask(f, "POST", "/disks/web/recover-blocks", "{\"zeros\":true}", 409);
    (void)report_block(f, DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_UNREADABLE, 0);
    return report_block(f, DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_NO_SOURCE, 2);
}

static void test_a_lost_block_is_shown_until_it_is_replaced(void **state)
{
    struct fixture *f = *state;
    const json_t *range = lose_block(f);
    assert_string_equal(text_of(f->body, "state"), "degraded");
    assert_int_equal(json_integer_value(json_object_get(range, "offset")), 8192);
    assert_string_equal(text_of(range, "state"), "lost");
    assert_non_null(strstr(text_of(range, "advice"), "drover disk recover-blocks web --from n2"));
    const json_t *incident = json_array_get(json_object_get(ask(f, "GET", "/cluster", NULL, 200), "incidents"), 0);
    assert_string_equal(text_of(incident, "kind"), "blocks_lost");
    (void)ask(f, "POST", "/disks/web/export", "{}", 409);
    assert_error(f, "conflict", "offset 8192");

    (void)ask(f, "POST", "/disks/web/recover-blocks", "{}", 400);
    (void)ask(f, "POST", "/disks/web/recover-blocks", "{\"host\":\"n2\",\"zeros\":true}", 400);
    (void)ask(f, "POST", "/disks/web/recover-blocks", "{\"host\":\"n3\"}", 404);
    (void)ask(f, "POST", "/disks/web/recover-blocks", "{\"host\":\"n2\"}", 200);
    assert_string_equal(text_of(json_array_get(json_object_get(f->body, "lost_blocks"), 0), "state"), "repairing");
    assert_null(report_block(f, DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_CLEAR, 2));
    (void)ask(f, "POST", "/disks/web/export", "{}", 202);
}

static void test_a_replaced_replica_is_kept_until_it_is_released(void **state)
{
    struct fixture *f = *state;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskPlace place = DROVER__DISK_PLACE__INIT;
    (void)lose_block(f);
    place.disk_id = 1;
    place.drop_host_id = 2;
    place.add_host_id = 3;
    command.what_case = DROVER__COMMAND__WHAT_DISK_PLACE;
    command.disk_place = &place;
    apply(f, &command);
    const json_t *copy = json_array_get(json_object_get(ask(f, "GET", "/disks/web", NULL, 200), "copies"), 1);
    assert_string_equal(text_of(copy, "state"), "kept");
    assert_true(json_is_true(json_object_get(copy, "kept")));
    (void)ask(f, "POST", "/disks/web/release-replica", "{}", 400);
    (void)ask(f, "POST", "/disks/web/release-replica", "{\"host\":\"n1\"}", 404);
    (void)ask(f, "POST", "/disks/web/release-replica", "{\"host\":\"n2\"}", 200);
    assert_string_equal(text_of(json_array_get(json_object_get(f->body, "copies"), 1), "state"), "removing");
}

static unsigned count_kind(struct fixture *f, const char *path, const char *list, const char *kind)
{
    json_t *items = json_object_get(ask(f, "GET", path, NULL, 200), list);
    unsigned count = 0;
    for (size_t i = 0; i < json_array_size(items); i++) {
        count += strcmp(text_of(json_array_get(items, i), "kind"), kind) == 0;
    }
    return count;
}

static void test_a_pool_check_is_a_failure_only_when_overdue(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/disks", "{\"name\":\"db\",\"size\":\"1G\",\"hosts\":\"n3\"}", 201);
    make_whole(f, 1);
    (void)ask(f, "POST", "/vms", "{\"name\":\"db\",\"memory\":\"64M\",\"kernel\":\"/k\",\"disks\":[{\"disk\":\"db\"}]}",
              201);
    tell_coded(f, 3, "checking", DROVER__PROBLEM_CODE__PROBLEM_POOL_CHECKING);
    assert_string_equal(text_of(ask(f, "GET", "/nodes/n3/storage", NULL, 200), "problem_kind"), "checking");
    assert_int_equal(count_kind(f, "/events", "events", "host.storage_failed"), 0);
    assert_int_equal(count_kind(f, "/cluster", "alerts", "storage_failed"), 0);
    tell_coded(f, 3, "checking", DROVER__PROBLEM_CODE__PROBLEM_OTHER);
    assert_int_equal(count_kind(f, "/events", "events", "host.storage_failed"), 1);
    assert_int_equal(count_kind(f, "/cluster", "alerts", "storage_failed"), 1);
}

static void set_pool_us(struct fixture *f, uint64_t host_id, uint32_t us)
{
    cluster_state_host(f->backend.state, host_id)->storage->sync_write_us = us;
}

static void assert_new_cache(struct fixture *f, const char *hosts, const char *asked, const char *expected)
{
    char body[160];
    (void)snprintf(body, sizeof(body), "{\"name\":\"d%zu\",\"size\":\"1G\",\"hosts\":\"%s\",\"cache\":\"%s\"}",
                   cluster_state_view(f->backend.state)->n_disks, hosts, asked);
    assert_string_equal(text_of(ask(f, "POST", "/disks", body, 201), "cache"), expected);
}

static void assert_refusal(struct fixture *f, const char *reason)
{
    assert_string_equal(text_of(json_object_get(f->body, "error"), "reason"), reason);
}

static void test_a_new_disk_caches_by_request_then_setting_then_pools(void **state)
{
    struct fixture *f = *state;
    set_pool_us(f, 2, DISK_CACHE_SLOW_POOL_US);
    set_pool_us(f, 3, DISK_CACHE_SLOW_POOL_US + 1);
    assert_new_cache(f, "n1,n2", "auto", "writethrough");
    assert_new_cache(f, "n1,n3", "auto", "writeback");
    assert_new_cache(f, "n3,n1", "auto", "writeback");
    (void)ask(f, "PUT", "/cluster/settings", "{\"disk_cache\":\"writethrough\"}", 200);
    assert_string_equal(text_of(f->body, "disk_cache"), "writethrough");
    assert_new_cache(f, "n1,n3", "auto", "writethrough");
    assert_new_cache(f, "n1,n2", "writeback", "writeback");
    (void)ask(f, "PUT", "/cluster/settings", "{\"disk_cache\":\"writeback\"}", 200);
    assert_new_cache(f, "n1,n2", "auto", "writeback");
    assert_new_cache(f, "n1,n3", "writethrough", "writethrough");
    assert_string_equal(text_of(ask(f, "GET", "/disks/d0", NULL, 200), "cache"), "writethrough");
    (void)ask(f, "PUT", "/cluster/settings", "{\"disk_cache\":\"none\"}", 400);
    (void)ask(f, "POST", "/disks/d0/set", "{\"cache\":\"none\"}", 400);
    assert_refusal(f, "disk_cache_invalid");
}

static void test_no_disk_caches_below_its_level(void **state)
{
    struct fixture *f = *state;
    set_pool_us(f, 1, 8000);
    f->backend.state->record->level = WRITE_CACHE_LEVEL - 1;
    assert_new_cache(f, "n1,n2", "auto", "writethrough");
    (void)ask(f, "POST", "/disks/d0/set", "{\"cache\":\"writeback\"}", 409);
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"size\":\"1G\",\"cache\":\"writeback\"}"), 409);
    (void)ask(f, "PUT", "/cluster/settings", "{\"disk_cache\":\"writeback\"}", 409);
}

static void test_uefi_stores_and_containers_never_cache(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "PUT", "/cluster/settings", "{\"disk_cache\":\"writeback\"}", 200);
    (void)ask(f, "POST", "/vms",
              "{\"name\":\"web\",\"memory\":\"1G\",\"firmware\":\"uefi\",\"disks\":[{\"size\":\"4G\"}]}", 201);
    assert_string_equal(text_of(ask(f, "GET", "/disks/web", NULL, 200), "cache"), "writeback");
    assert_string_equal(text_of(ask(f, "GET", "/disks/web-uefi", NULL, 200), "cache"), "writethrough");
    (void)ask(f, "POST", "/disks/web-uefi/set", "{\"cache\":\"writeback\"}", 400);
    assert_refusal(f, "disk_cache_unsupported");
    (void)ask(f, "POST", "/disks", "{\"name\":\"ct\",\"size\":\"1G\",\"container\":true,\"cache\":\"writeback\"}", 400);
    assert_refusal(f, "disk_cache_unsupported");
    (void)ask(f, "POST", "/disks", "{\"name\":\"ct\",\"size\":\"1G\",\"container\":true}", 201);
    assert_string_equal(text_of(f->body, "cache"), "writethrough");
    assert_string_equal(text_of(ask(f, "POST", "/disks/ct/set", "{\"cache\":\"auto\"}", 200), "cache"), "writethrough");
}

static void test_a_specification_sets_only_a_new_disks_cache(void **state)
{
    struct fixture *f = *state;
    (void)ask(f, "POST", "/vms", VM_WITH("web", "{\"size\":\"1G\",\"cache\":\"writeback\"}"), 201);
    const Drover__ClusterState *record = cluster_state_view(f->backend.state);
    assert_true(record->disks[0]->writeback);
    assert_false(write_cache_may_be_dirty(record, record->disks[0]));
    assert_string_equal(record->vms[0]->spec->disks[0]->cache, "");
    (void)ask(f, "POST", "/vms/web/compare", VM_WITH("web", "{\"size\":\"1G\",\"cache\":\"writeback\"}"), 200);
    assert_int_equal(json_array_size(json_object_get(f->body, "changes")), 0);
    (void)ask(f, "PUT", "/vms/web", VM_WITH("web", "{\"size\":\"1G\",\"cache\":\"writethrough\"}"), 400);
    assert_refusal(f, "disk_cache_differs");
    (void)ask(f, "POST", "/vms", VM_WITH("db", "{\"path\":\"/srv/a\",\"cache\":\"writeback\"}"), 400);
    assert_refusal(f, "disk_cache_needs_replicas");
}

static void test_a_clone_on_a_slow_pool_caches(void **state)
{
    struct fixture *f = *state;
    run_web(f);
    (void)take_monday(f);
    set_pool_us(f, 1, 8000);
    (void)ask(f, "POST", "/disks/web/clone", "{\"name\":\"new\",\"snapshot\":\"monday\"}", 201);
    assert_string_equal(text_of(f->body, "cache"), "writeback");
}

static void test_a_cache_is_advised_and_active_only_when_reported(void **state)
{
    struct fixture *f = *state;
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    run_web(f);
    assert_true(json_is_false(json_object_get(ask(f, "GET", "/disks/web", NULL, 200), "cache_advised")));
    set_pool_us(f, 2, 8000);
    assert_true(json_is_true(json_object_get(ask(f, "GET", "/disks/web", NULL, 200), "cache_advised")));
    assert_non_null(strstr(text_of(f->body, "cache_note"), "drover disk set web --cache writeback"));
    (void)ask(f, "POST", "/disks/web/set", "{\"cache\":\"auto\"}", 200);
    assert_true(json_is_false(json_object_get(f->body, "cache_advised")));
    assert_true(json_is_null(json_object_get(f->body, "cache_active")));
    const Drover__ClusterState *record = cluster_state_view(f->backend.state);
    assert_true(write_cache_may_be_dirty(record, record->disks[0]));
    status.epoch = record->vms[0]->epoch;
    status.cached_disks = &record->vms[0]->spec->disks[0]->path;
    f->backend.status = &status;
    for (unsigned current = 0; current < 2; current++) {
        status.has_write_caches = current != 0;
        status.n_cached_disks = current;
        (void)ask(f, "GET", "/disks/web", NULL, 200);
        assert_int_equal(json_is_true(json_object_get(f->body, "cache_active")), current);
        assert_int_equal(text_of(f->body, "cache_note")[0] == '\0', current);
    }
    f->backend.status = NULL;
}

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 0;
}

static size_t count_stranded(struct fixture *f)
{
    static struct failover_forecast forecast;
    const struct placement_view view = {.usable = any_host};
    assert_int_equal(failover_forecast(f->backend.state, &view, 1, &forecast), 0);
    return forecast.stranded_count;
}

static void test_a_cache_needs_memory_on_its_host_and_for_a_failover(void **state)
{
    const uint64_t needed_bytes = (UINT64_C(1) << 30) + DISK_CACHE_MEMORY_BYTES;
    struct fixture *f = *state;
    uint64_t spare_bytes[LIMIT_HOSTS];
    run_web(f);
    (void)ask(f, "PUT", "/cluster/settings", "{\"strict\":true}", 200);
    Drover__HostRecord **hosts = f->backend.state->record->hosts;
    hosts[0]->memory_bytes = hosts[1]->memory_bytes = needed_bytes - 1;
    for (size_t i = 0; i < 2; i++) {
        (void)ask(f, "POST", "/disks/web/set", "{\"cache\":\"writeback\"}", 409);
        assert_refusal(f, i == 0 ? "host_memory_insufficient" : "failover_capacity_insufficient");
        hosts[i]->memory_bytes++;
    }
    (void)ask(f, "POST", "/disks/web/set", "{\"cache\":\"writeback\"}", 200);
    placement_spare(f->backend.state, spare_bytes);
    assert_int_equal(spare_bytes[0], 0);
    assert_int_equal(count_stranded(f), 0);
    f->backend.state->record->hosts[1]->memory_bytes--;
    assert_int_equal(count_stranded(f), 1);
    (void)ask(f, "POST", "/disks/web/set", "{\"cache\":\"writethrough\"}", 200);
    assert_int_equal(count_stranded(f), 0);
}

static void test_a_hot_plugged_cache_needs_memory(void **state)
{
    static const char spec[] = "{\"name\":\"web\",\"memory\":\"1G\",\"kernel\":\"/k\","
                               "\"disks\":[{\"disk\":\"web\"},{\"size\":\"1G\",\"cache\":\"writeback\"}]}";
    struct fixture *f = *state;
    run_web(f);
    f->backend.state->record->vms[0]->machine = 3; /* the first with hot-plug */
    f->backend.state->record->hosts[0]->memory_bytes = (UINT64_C(1) << 30) + DISK_CACHE_MEMORY_BYTES - 1;
    (void)ask(f, "PUT", "/vms/web", spec, 409);
    assert_refusal(f, "host_memory_insufficient");
    f->backend.state->record->hosts[0]->memory_bytes++;
    (void)ask(f, "PUT", "/vms/web", spec, 200);
}

static void test_strict_admission_counts_the_caches_of_new_disks(void **state)
{
    static const char spec[] = "{\"name\":\"web\",\"memory\":\"1G\",\"kernel\":\"/k\",\"disks\":[{\"size\":\"1G\"}]}";
    struct fixture *f = *state;
    (void)ask(f, "PUT", "/cluster/settings", "{\"strict\":true}", 200);
    for (size_t i = 1; i < 3; i++) {
        f->backend.state->record->hosts[i]->memory_bytes = UINT64_C(1) << 30;
    }
    set_pool_us(f, 1, 8000);
    (void)ask(f, "POST", "/vms", spec, 409);
    assert_refusal(f, "failover_capacity_insufficient");
    set_pool_us(f, 1, 50);
    (void)ask(f, "POST", "/vms", spec, 201);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_disk_is_made_shown_and_deleted, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_hot_plugged_cache_needs_memory, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_pool_check_is_a_failure_only_when_overdue, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_migrates_to_a_host_without_a_replica, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_move_shows_the_error_of_its_target, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_the_size_of_a_move_includes_snapshots, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_drain_of_replicas_lists_those_that_remain, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_storage_tells_around_when_it_is_full, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_copy_on_a_dead_device_does_not_count, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_hosts_storage_is_changed_there, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_copy_stays_where_the_vms_other_disks_are, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_right_reaches_the_disks_of_its_vm_only, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_only_an_administrators_clone_gives_rights, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_clone_keeps_its_hardware_but_no_smbios_serial, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_cutover_keeps_what_the_source_and_the_user_have_set, setup_storage,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_imported_disks_take_their_positions, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_the_clone_of_a_protected_vm_is_not_protected, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_an_operator_creates_and_clones_containers_without_host_access,
                                        setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_clone_gets_its_own_ip_address, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_stays_redundant_while_a_replica_moves, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(
            test_a_request_for_a_second_replica_can_be_repeated_or_undone_and_outlasts_a_failure, setup_storage,
            teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_moves_out_of_a_full_pool_by_a_plain_resync, setup_storage,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_at_level_2_copies_move_and_change_in_number, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_cdrom_drive_does_not_shift_a_disk_of_a_size, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_is_created_with_a_disk_of_a_size, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_what_is_asked_for_wrongly_is_told, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_vms_placements_and_the_bin_name_their_pools, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_who_takes_room_from_the_bin_is_told, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_waits_for_the_data_that_are_sent_to_it, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_that_runs_goes_back_by_one_request, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_what_was_deleted_is_listed_and_comes_back, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_disks_outlive_their_vm_unless_it_is_said, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_uefi_has_its_variables_on_a_disk_of_its_own, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_another_uefi_image_keeps_the_variables_and_the_tpm, setup_storage,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_new_vm_with_a_uefi_image_stores_its_tpm, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_lost_block_is_shown_until_it_is_replaced, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_replaced_replica_is_kept_until_it_is_released, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_new_disk_caches_by_request_then_setting_then_pools, setup_storage,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_drain_is_previewed_as_it_turns_out, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_no_disk_caches_below_its_level, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_uefi_stores_and_containers_never_cache, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_specification_sets_only_a_new_disks_cache, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_clone_on_a_slow_pool_caches, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_cache_is_advised_and_active_only_when_reported, setup_storage, teardown),
        cmocka_unit_test_setup_teardown(test_a_cache_needs_memory_on_its_host_and_for_a_failover, setup_storage,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_strict_admission_counts_the_caches_of_new_disks, setup_storage, teardown),
    };
    return cmocka_run_group_tests_name("api_disk", tests, NULL, NULL);
}
