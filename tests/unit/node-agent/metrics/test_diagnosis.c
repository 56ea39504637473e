/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/metrics/diagnosis.h"

#include <stdio.h>
#include <string.h>

#include "tests/unit/support/unit.h"

/* web runs on n1 with four vCPUs, and has its other replica on n2. */
enum subject { END, VM, N1, N2, N3 };
enum trait { LIMITS = 1, CONTAINER = 2, MIGRATES = 4, CRASHED = 8, ALONE = 16, PINNED = 32 };

struct row {
    const char *expected; /* CAUSE@HOST of each finding, then ?WHAT of each gap */
    struct {
        enum subject of;
        enum metrics_kind kind;
        double value;
    } changes[5];
    unsigned traits;
    enum subject job_host;
    enum diagnosis_job job;
};

struct world {
    Drover__VmRecord vm;
    Drover__VmSpec spec;
    Drover__DiskSpec disk, *disks[1];
    Drover__NicSpec nic, *nics[1];
    Drover__Migration migration;
    struct diagnosis_input input;
    struct diagnosis result;
};

/* clang-format off */
#define SLOW_DISK {VM, METRICS_DISK_QUEUE, 1}, {VM, METRICS_LATENCY_MEAN, 80000}

static const struct row rows[] = {
    {"", .traits = LIMITS},
    {"fault@n1", .traits = CRASHED},
    {"migration@n1", .changes = {{VM, METRICS_CPU, 3900}}, .traits = MIGRATES},
    {"cpu_contention@n1", .changes = {{VM, METRICS_CPU_WAIT, 40}}},
    {"cpu_contention@n1", .changes = {{VM, METRICS_CPU_WAIT, 9}, {VM, METRICS_CPU, 600}}},
    {"", .changes = {{VM, METRICS_CPU_WAIT, 9}, {VM, METRICS_CPU, 3000}}},
    {"", .changes = {{VM, METRICS_CPU_WAIT, 12}, {N1, METRICS_CPU, 2000}}, ALONE},
    {"cpu_contention@n1", .changes = {{VM, METRICS_CPU_WAIT, 12}, {N1, METRICS_CPU, 2000}}, ALONE | PINNED},
    {"cpu_contention@n1", .changes = {{VM, METRICS_CPU_WAIT, 12}, {N1, METRICS_CPU, 7000}}, ALONE},
    {"cpu_contention@n1", .changes = {{VM, METRICS_CPU_WAIT, 12}, {N1, METRICS_CPU, -1}}, ALONE},
    {"cpu_limit@n1", .changes = {{VM, METRICS_CPU_WAIT, 80}, {VM, METRICS_CPU_LIMITED, 95}}, LIMITS},
    {"cpu_limit@n1", .changes = {SLOW_DISK, {VM, METRICS_CPU_LIMITED, 95}, {VM, METRICS_DROPPED, 1e6}}, LIMITS},
    {"cpu_limit@n1", .changes = {SLOW_DISK, {VM, METRICS_CPU_LIMITED, 95}, {N1, METRICS_POOL_LATENCY, 11000}}, LIMITS},
    {"cpu_limit@n1 slow_drive@n1", .changes = {SLOW_DISK, {VM, METRICS_CPU_LIMITED, 95}, {N1, METRICS_POOL_LATENCY, 7e4}}, LIMITS},
    {"", .changes = {{VM, METRICS_CPU_WAIT, 15}, {VM, METRICS_CPU_LIMITED, 15}}, LIMITS},
    {"guest_cpu@n1", .changes = {{VM, METRICS_CPU, 3900}}},
    {"disk_limit@n1", .changes = {{VM, METRICS_DISK_LIMITED, 90}}, LIMITS},
    {"nic_limit@n1", .changes = {{VM, METRICS_NIC_LIMITED, 90}, {VM, METRICS_DROPPED, 1e6}}, LIMITS},
    {"dropped_packets@n1", .changes = {{VM, METRICS_DROPPED, 1e6}}},
    {"host_memory@n1", .changes = {{VM, METRICS_MEMORY_WAIT, 30}, {N1, METRICS_MEMORY, 980}}},
    {"guest_memory@n1", .changes = {{VM, METRICS_GUEST_AVAILABLE, 0}}},
    {"guest_memory@n1", .changes = {{VM, METRICS_GUEST_AVAILABLE, 6}, {VM, METRICS_GUEST_PAGING, 500}}},
    {"", .changes = {{VM, METRICS_GUEST_AVAILABLE, 6}}},
    {"", .changes = {{VM, METRICS_GUEST_PAGING, 500}}},
    {"slow_drive@n1", .changes = {SLOW_DISK, {N1, METRICS_POOL_LATENCY, 70000}}},
    {"slow_drive@n2", .changes = {SLOW_DISK, {N1, METRICS_POOL_LATENCY, 15000}, {N2, METRICS_POOL_LATENCY, 70000}}},
    {"slow_drive@n1 slow_drive@n2", .changes = {SLOW_DISK, {N1, METRICS_POOL_LATENCY, 6e4}, {N2, METRICS_POOL_LATENCY, 7e4}}},
    {"slow_storage@n1", .changes = {SLOW_DISK, {N3, METRICS_POOL_LATENCY, 70000}}},
    {"slow_storage@n1", .changes = {{VM, METRICS_DISK_QUEUE, 1}, {VM, METRICS_LATENCY_P99, 300000}}},
    {"", .changes = {{VM, METRICS_LATENCY_MEAN, 80000}, {N1, METRICS_POOL_LATENCY, 70000}}},
    {"disk_stalled@n1 slow_drive@n2", .changes = {{VM, METRICS_DISK_STALLED, 9000}, {N2, METRICS_POOL_LATENCY, 5e6}}},
    {"disk_errors@n1", .changes = {{VM, METRICS_ERRORS, 180}}},
    {"network_saturated@n2 slow_storage@n1", .changes = {SLOW_DISK, {N2, METRICS_LINK_USAGE, 97}}},
    {"", .changes = {{N1, METRICS_UPLINK_USAGE, 97}}},
    {"", .changes = {{VM, METRICS_SENT, 1e6}, {N1, METRICS_LINK_USAGE, 97}}},
    {"network_saturated@n1", .changes = {{VM, METRICS_SENT, 1e6}, {N1, METRICS_UPLINK_USAGE, 97}}},
    {"?network", .changes = {{VM, METRICS_SENT, 1e6}, {N1, METRICS_UPLINK_USAGE, -1}}},
    {"nic_errors@n1", .changes = {{VM, METRICS_SENT, 1e6}, {N1, METRICS_ERRORS, 1e5}}},
    {"slow_drive@n1", .changes = {{VM, METRICS_DISK_QUEUE, 1}, {VM, METRICS_LATENCY_MEAN, 8e3}, {N1, METRICS_POOL_LATENCY, 7e3}}},
    {"slow_storage@n1", .changes = {SLOW_DISK, {VM, METRICS_DISK_WRITTEN, 0}, {N2, METRICS_POOL_LATENCY, 70000}}},
    {"resync@n2 slow_drive@n2", .changes = {SLOW_DISK, {N2, METRICS_POOL_LATENCY, 70000}}, 0, N2, DIAGNOSIS_RESYNC},
    {"backup@n1 slow_drive@n1", .changes = {SLOW_DISK, {N1, METRICS_POOL_LATENCY, 7e4}}, 0, N1, DIAGNOSIS_BACKUP},
    {"slow_storage@n1", .changes = {SLOW_DISK, {N1, METRICS_POOL_LATENCY, 200}}, 0, N1, DIAGNOSIS_BACKUP},
    {"", .job_host = N1, DIAGNOSIS_BACKUP},
    {"backup@n1 cpu_contention@n1", .changes = {{VM, METRICS_CPU_WAIT, 40}, {N1, METRICS_CPU, 8000}}, 0, N1, DIAGNOSIS_BACKUP},
    {"cpu_contention@n1", .changes = {{VM, METRICS_CPU_WAIT, 40}, {N1, METRICS_CPU, 4200}}, 0, N1, DIAGNOSIS_BACKUP},
    {"", .changes = {{VM, METRICS_GUEST_AVAILABLE, -1}, {VM, METRICS_CPU_WAIT, 40}}, CONTAINER},
    {"cpu_contention@n1", .changes = {{VM, METRICS_CPU_WAIT, 40}, {N1, METRICS_CPU, 8000}}, CONTAINER},
    {"guest_cpu@n1", .changes = {{VM, METRICS_CPU_LIMITED, 60}}, CONTAINER},
    {"cpu_limit@n1", .changes = {{VM, METRICS_CPU_LIMITED, 60}}, CONTAINER | LIMITS},
    {"guest_memory@n1", .changes = {{VM, METRICS_MEMORY_WAIT, 30}}, CONTAINER},
    {"host_memory@n1", .changes = {{VM, METRICS_MEMORY_WAIT, 30}, {N1, METRICS_MEMORY, 980}}, CONTAINER},
    {"?cpu", .changes = {{VM, METRICS_CPU_WAIT, -1}}},
    {"?cpu", .changes = {{VM, METRICS_CPU_LIMITED, -1}}, LIMITS},
    {"?host_memory", .changes = {{VM, METRICS_MEMORY_WAIT, -1}}},
    {"?guest_memory", .changes = {{VM, METRICS_GUEST_AVAILABLE, -1}}},
    {"?devices", .changes = {{VM, METRICS_DISK_QUEUE, -1}}},
    {"slow_storage@n1 ?drives", .changes = {SLOW_DISK, {N2, METRICS_POOL_LATENCY, -1}}},
    {"", .changes = {{N3, METRICS_POOL_LATENCY, -1}}},
};
/* clang-format on */

static const struct diagnosis_neighbor neighbors[] = {
    {"idle", true, 0, 3, 10, 1, 0, 0},         {"small", true, 0, 1, 500, 900, 0, 0},
    {"secret", false, 0, 3, 2000, 5000, 0, 0}, {"large", true, 0, 0, 1500, 0, 0, 0},
    {"remote", true, 2, 6, 3000, 700, 0, 0},
};
static const struct metrics_devices devices = {.slowest_drive = "sdb"};

static void diagnose(struct world *w, const struct row *row)
{
    static const char *const names[] = {"n1", "n2", "n3"};
    const struct metrics_latest healthy = {.has_rates = true,
                                           .has_gauges = true,
                                           .devices = &devices,
                                           .memory_total_bytes = 1000,
                                           .recent = {[METRICS_GUEST_AVAILABLE] = 50, [METRICS_DISK_WRITTEN] = 1}};
    *w = (struct world){.vm = DROVER__VM_RECORD__INIT,
                        .spec = DROVER__VM_SPEC__INIT,
                        .disk = DROVER__DISK_SPEC__INIT,
                        .nic = DROVER__NIC_SPEC__INIT,
                        .disks = {&w->disk},
                        .nics = {&w->nic}};
    w->vm.spec = &w->spec;
    w->vm.migration = (row->traits & MIGRATES) != 0 ? &w->migration : NULL;
    w->spec.name = (char *)"web";
    w->spec.cpus = 4;
    w->spec.container = (row->traits & CONTAINER) != 0;
    w->spec.cpu_affinity = (char *)((row->traits & PINNED) != 0 ? "0" : "");
    w->spec.disks = w->disks;
    w->spec.nics = w->nics;
    w->spec.n_disks = w->spec.n_nics = 1;
    w->disk.iops = w->nic.bandwidth = w->spec.cpu_quota = (row->traits & LIMITS) != 0 ? 10 : 0;
    w->input = (struct diagnosis_input){.vm = &w->vm,
                                        .metrics = healthy,
                                        .sees_hosts = true,
                                        .may_migrate = true,
                                        .host_count = 3,
                                        .fault = (row->traits & CRASHED) != 0 ? "a crash" : NULL,
                                        .neighbors = neighbors,
                                        .neighbor_count = sizeof(neighbors) / sizeof(neighbors[0])};
    if ((row->traits & ALONE) != 0) {
        w->input.neighbor_count = 1; /* the idle one */
    }
    for (unsigned i = 0; i < 3; i++) {
        w->input.hosts[i] =
            (struct diagnosis_host){.name = names[i], .cpus = 8, .has_replica = i < 2, .metrics = healthy};
        w->input.hosts[i].runs[row->job] = row->job_host == N1 + i;
    }
    for (size_t i = 0; row->changes[i].of != END; i++) {
        struct metrics_latest *of =
            row->changes[i].of == VM ? &w->input.metrics : &w->input.hosts[row->changes[i].of - N1].metrics;
        of->rates[row->changes[i].kind] = of->recent[row->changes[i].kind] = row->changes[i].value;
    }
    diagnosis_make(&w->input, &w->result);
}

static void assert_result(const struct diagnosis *result, const char *expected)
{
    char text[256] = "";
    for (size_t i = 0; i < result->finding_count; i++) {
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), " %s@%s", result->findings[i].cause,
                       result->findings[i].host);
        assert_true(result->findings[i].measurement[0] != '\0' && result->findings[i].remedy[0] != '\0');
        assert_null(strstr(result->findings[i].measurement, "secret"));
    }
    for (size_t i = 0; i < result->gap_count; i++) {
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), " ?%s", result->gaps[i].what);
    }
    assert_string_equal(text + 1, expected);
    assert_string_equal(diagnosis_verdict(result), expected[0] == '\0'  ? "none"
                                                   : expected[0] == '?' ? "incomplete"
                                                                        : "bottleneck");
}

static void test_each_situation_gets_its_causes_and_no_others(void **state)
{
    struct world w;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        diagnose(&w, &rows[i]);
        assert_result(&w.result, rows[i].expected);
    }
}

static void test_the_heaviest_visible_neighbors_are_named(void **state)
{
    struct world w;
    diagnose(&w, &(struct row){.changes = {SLOW_DISK, {N2, METRICS_POOL_LATENCY, 70000}, {VM, METRICS_CPU_WAIT, 40}}});
    const struct diagnosis_finding *drive = &w.result.findings[0], *cpu = &w.result.findings[1];
    assert_int_equal(drive->vm_count, 1);
    assert_string_equal(drive->vms[0], "remote");
    assert_int_equal(cpu->vm_count, 2);
    assert_string_equal(cpu->vms[0], "large");
    assert_string_equal(cpu->vms[1], "small");
    assert_non_null(strstr(drive->measurement, "sdb"));
    w.input.sees_hosts = false;
    diagnosis_make(&w.input, &w.result);
    assert_result(&w.result, "slow_drive@n2 cpu_contention@n1");
    assert_null(strstr(drive->measurement, "sdb"));
    w.input.metrics.recent[METRICS_IOPS] = 50000; /* it overloads the drive itself */
    diagnosis_make(&w.input, &w.result);
    assert_int_equal(drive->vm_count, 0);
}

static void test_cpu_wait_without_contention_is_explained(void **state)
{
    struct world w;
    diagnose(&w, &(struct row){.traits = ALONE, .changes = {{VM, METRICS_CPU_WAIT, 11}}});
    assert_true(w.result.waits_alone && w.result.finding_count == 0);
    diagnose(&w, &(struct row){.traits = ALONE});
    assert_false(w.result.waits_alone);
}

static void test_a_migrating_vm_is_not_told_to_migrate(void **state)
{
    struct world w;
    struct row row = {.changes = {{VM, METRICS_CPU_WAIT, 40}, {VM, METRICS_MEMORY_WAIT, 30}}};
    diagnose(&w, &row);
    assert_non_null(strstr(w.result.findings[0].remedy, "vm migrate"));
    row.traits = MIGRATES;
    diagnose(&w, &row);
    assert_result(&w.result, "host_memory@n1 migration@n1 cpu_contention@n1");
    for (size_t i = 0; i < w.result.finding_count; i++) {
        assert_null(strstr(w.result.findings[i].remedy, "vm migrate"));
    }
}

static void test_an_unreachable_or_older_host_is_not_healthy(void **state)
{
    struct world w;
    diagnose(&w, &(struct row){0});
    w.input.hosts[1].metrics = (struct metrics_latest){0};
    diagnosis_make(&w.input, &w.result);
    assert_result(&w.result, "?drives");
    for (unsigned is_older = 0; is_older < 2; is_older++) {
        w.input.metrics = (struct metrics_latest){.has_rates = is_older};
        diagnosis_make(&w.input, &w.result);
        assert_result(&w.result, "?all");
    }
}

static void test_limits_are_named_before_they_are_reached(void **state)
{
    struct world w;
    diagnose(&w, &(struct row){0});
    assert_string_equal(w.result.limits, "");
    diagnose(&w, &(struct row){.traits = LIMITS});
    assert_non_null(strstr(w.result.limits, "10% of one CPU"));
    assert_non_null(strstr(w.result.limits, "10 IOPS"));
    w.nic.bandwidth = 12500000;
    w.input.metrics.has_rates = false;
    diagnosis_make(&w.input, &w.result);
    assert_non_null(strstr(w.result.limits, "100 Mbit/s"));
}

static void test_only_who_may_migrate_is_told_to(void **state)
{
    struct world w;
    diagnose(&w, &(struct row){.changes = {{VM, METRICS_CPU_WAIT, 40}, {VM, METRICS_DISK_QUEUE, -1}}});
    w.input.may_migrate = false;
    w.input.metrics.total.has_disk_counters = false;
    diagnosis_make(&w.input, &w.result);
    assert_non_null(strstr(w.result.findings[0].remedy, "Ask an administrator to migrate it"));
    assert_non_null(strstr(w.result.gaps[0].text, "Ask an administrator to migrate it"));
}

static void test_the_summary_claims_only_what_was_measured(void **state)
{
    struct world w;
    char text[DIAGNOSIS_TEXT_SIZE];
    diagnose(&w, &(struct row){.changes = {{VM, METRICS_CPU_LIMITED, 95}}, .traits = LIMITS});
    diagnosis_summary(&w.result, 0, text);
    assert_string_equal(text, "Found 1 bottleneck.");
    w.input.metrics.has_rates = false;
    diagnosis_make(&w.input, &w.result);
    diagnosis_summary(&w.result, 0, text);
    assert_non_null(strstr(text, "cannot be diagnosed"));
    diagnosis_summary(&w.result, 1, text);
    assert_non_null(strstr(text, "Still measuring"));
}

static void test_metrics_settle_after_a_migration_or_a_new_limit(void **state)
{
    char changed[] = "vm.changed", migrated[] = "migration.done", quota[] = "cpu_quota", tags[] = "tags";
    Drover__EventChange change = {.field = quota}, *changes[] = {&change};
    Drover__EventArguments arguments = {.n_changes = 1, .changes = changes};
    Drover__Event event = {.kind = changed, .vm_id = 1, .unix_ms = 100000, .arguments = &arguments};
    Drover__Event *events[] = {&event};
    const Drover__ClusterState view = {.n_events = 1, .events = events};
    assert_int_equal(diagnosis_settles_in_ms(&view, 1, 101000), 24000);
    assert_int_equal(diagnosis_settles_in_ms(&view, 1, 126000), 0);
    assert_int_equal(diagnosis_settles_in_ms(&view, 1, 1000), 0);
    assert_int_equal(diagnosis_settles_in_ms(&view, 2, 101000), 0);
    change.field = tags;
    assert_int_equal(diagnosis_settles_in_ms(&view, 1, 101000), 0);
    event.kind = migrated;
    assert_int_equal(diagnosis_settles_in_ms(&view, 1, 101000), 14000);
}

static void test_the_advice_is_the_same_on_both_sides_of_the_drive_threshold(void **state)
{
    struct world w;
    for (unsigned drive_us = 9000; drive_us <= 12000; drive_us += 3000) {
        diagnose(&w, &(struct row){.changes = {SLOW_DISK, {N1, METRICS_POOL_LATENCY, drive_us}}});
        assert_result(&w.result, drive_us == 9000 ? "slow_storage@n1" : "slow_drive@n1");
        assert_non_null(strstr(w.result.findings[0].measurement, "only a part"));
        assert_non_null(strstr(w.result.findings[0].remedy, "cluster links"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_advice_is_the_same_on_both_sides_of_the_drive_threshold),
        cmocka_unit_test(test_only_who_may_migrate_is_told_to),
        cmocka_unit_test(test_the_summary_claims_only_what_was_measured),
        cmocka_unit_test(test_metrics_settle_after_a_migration_or_a_new_limit),
        cmocka_unit_test(test_limits_are_named_before_they_are_reached),
        cmocka_unit_test(test_each_situation_gets_its_causes_and_no_others),
        cmocka_unit_test(test_the_heaviest_visible_neighbors_are_named),
        cmocka_unit_test(test_cpu_wait_without_contention_is_explained),
        cmocka_unit_test(test_a_migrating_vm_is_not_told_to_migrate),
        cmocka_unit_test(test_an_unreachable_or_older_host_is_not_healthy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
