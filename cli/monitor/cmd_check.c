/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/monitor/cmd_check.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/monitor/plugin_output.h"
#include "cli/storage/storage_parts.h"

#define TIMEOUT_S       10u
#define TIMEOUT_MAX_S   90u /* of one request */
#define CRITICAL_RANGE  "95"
#define CRITICAL_ALERTS "pool_full,pool_unavailable,ransomware_suspected,split_brain,storage_failed,storage_locked"

const char cmd_check_help[] =
    "usage: drover check [--node HOST | --vm VM] [-w RANGE] [-c RANGE] [--ignore KIND,...] [-t SECONDS]\n"
    "\n"
    "Reports the cluster's incidents and alerts in the format of a Nagios plugin, with performance data,\n"
    "for Nagios, Icinga and Checkmk. The viewer role is sufficient.\n"
    "\n"
    "  --node HOST           Check only this host.\n"
    "  --vm VM               Check only this VM. A stopped or paused VM is a warning.\n"
    "  -w, --warning RANGE   Warn if the used percentage of a pool, or of a host's part of it, is outside this\n"
    "                        range, such as 70 or 10:70. Drover's own storage alerts apply in any case.\n"
    "  -c, --critical RANGE  The same for a critical state (default: " CRITICAL_RANGE ").\n"
    "  --ignore KIND,...     Ignore these kinds of problem, such as host_maintenance. The output shows\n"
    "                        each problem's kind in parentheses.\n"
    "  -t, --timeout SECONDS Give up after this long (default: 10).\n"
    "\n"
    "Exit status: 0 OK; 1 WARNING, if service is at risk; 2 CRITICAL, if service is affected or the API\n"
    "does not respond; 3 UNKNOWN, if an argument, the token or the certificate is wrong.\n"
    "\n"
    "example: drover --url https://n1.example.org:7443 --token-file /etc/nagios/drover.token check\n";

struct check {
    struct cli *cli;
    const char *node, *vm; /* NULL: all */
    struct buffer ignored; /* "KIND,KIND," */
    struct plugin_range warning, critical;
    uint64_t timeout_s;
    struct plugin_output output;
    char summary[PLUGIN_TEXT_SIZE];
};

static void check_done(struct check *check)
{
    buffer_done(&check->ignored);
    plugin_output_done(&check->output);
}

static void release(json_t **value)
{
    json_decref(*value);
}

static bool is(const json_t *object, const char *key, const char *value)
{
    return strcmp(cli_text(object, key), value) == 0;
}

static bool is_listed(const char *list, size_t size, const char *word)
{
    for (size_t start = 0, end = 0; start < size; start = end + 1) {
        const char *comma = memchr(list + start, ',', size - start);
        end = comma != NULL ? (size_t)(comma - list) : size;
        if (end - start == strlen(word) && memcmp(list + start, word, end - start) == 0) {
            return true;
        }
    }
    return false;
}

static void report(struct check *check, enum plugin_state state, const char *kind, const char *text)
{
    if (!is_listed((const char *)check->ignored.data, check->ignored.size, kind)) {
        plugin_output_problem(&check->output, state, "%.350s (%s)", text, kind);
    }
}

static void measure(struct check *check, const char *label, uint64_t value, const char *unit, uint64_t maximum)
{
    const struct plugin_metric metric = {.label = label, .value = (double)value, .unit = unit, .maximum = maximum};
    plugin_output_metric(&check->output, &metric);
}

/* NULL after reporting why. By the guidelines, a service that does not respond is CRITICAL rather than UNKNOWN. */
static json_t *get(struct check *check, const char *directory, const char *name)
{
    char path[LIMIT_PATH_SIZE];
    struct error err = {0};
    json_t *answer = NULL;
    long status = 0;
    (void)snprintf(path, sizeof(path), "%s%s", directory, name);
    int rv = client_call(check->cli->client, "GET", path, NULL, &answer, &status, &err);
    if (rv != 0) {
        bool misconfigured = status != 0 ? status < 500 : rv == DROVER_EBADINPUT || rv == DROVER_EPEER;
        plugin_output_problem(&check->output, misconfigured ? PLUGIN_UNKNOWN : PLUGIN_CRITICAL, "%s", err.text);
    }
    return answer;
}

/* ---- the cluster and its hosts ---- */

static bool concerns(const struct check *check, const json_t *object)
{
    return check->node == NULL || is(object, "node", check->node) || is(object, "kind", "quorum_lost") ||
           is(object, "kind", "power_failure");
}

static void judge_paths(struct check *check, const json_t *paths)
{
    char text[PLUGIN_TEXT_SIZE];
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const json_t *nodes = json_object_get(json_array_get(paths, i), "nodes");
        const char *one = json_string_value(json_array_get(nodes, 0));
        const char *other = json_string_value(json_array_get(nodes, 1));
        if (one != NULL && other != NULL &&
            (check->node == NULL || strcmp(one, check->node) == 0 || strcmp(other, check->node) == 0)) {
            (void)snprintf(text, sizeof(text), "one of two networks between %s and %s has failed", one, other);
            report(check, PLUGIN_WARNING, "path_lost", text);
        }
    }
}

static void judge_problems(struct check *check, const json_t *cluster)
{
    const json_t *incidents = json_object_get(cluster, "incidents"), *alerts = json_object_get(cluster, "alerts");
    bool quorum_lost = false;
    for (size_t i = 0; i < json_array_size(incidents); i++) {
        const json_t *incident = json_array_get(incidents, i);
        quorum_lost |= is(incident, "kind", "quorum_lost");
        if (concerns(check, incident)) {
            report(check, is(incident, "severity", "critical") ? PLUGIN_CRITICAL : PLUGIN_WARNING,
                   cli_text(incident, "kind"), cli_text(incident, "title"));
        }
    }
    if (!quorum_lost && json_is_true(json_object_get(cluster, "stale"))) {
        report(check, PLUGIN_CRITICAL, "quorum_lost", "the cluster has no leader");
    }
    for (size_t i = 0; i < json_array_size(alerts); i++) {
        const json_t *alert = json_array_get(alerts, i);
        const char *kind = cli_text(alert, "kind");
        if (concerns(check, alert)) {
            report(check, is_listed(CRITICAL_ALERTS, strlen(CRITICAL_ALERTS), kind) ? PLUGIN_CRITICAL : PLUGIN_WARNING,
                   kind, cli_text(alert, "summary"));
        }
    }
    judge_paths(check, json_object_get(cluster, "paths"));
}

/* `name` is NULL for the built-in pool, and `host` for a shared one. */
static void judge_pool(struct check *check, const json_t *pool, const char *name, const char *host)
{
    char text[PLUGIN_TEXT_SIZE], label[LIMIT_NAME_SIZE] = "storage";
    if (name != NULL) {
        (void)snprintf(label, sizeof(label), "pool_%s", name);
    }
    double percent = 100.0 * (double)cli_number(pool, "used_bytes") / (double)cli_number(pool, "size_bytes");
    plugin_output_metric(&check->output, &(struct plugin_metric){.label = label,
                                                                 .host = check->node == NULL ? host : NULL,
                                                                 .value = percent,
                                                                 .unit = "%",
                                                                 .warning = &check->warning,
                                                                 .critical = &check->critical,
                                                                 .maximum = 100});
    if (name == NULL) {
        (void)snprintf(text, sizeof(text), "the storage of host '%s' is %.1f %% full", host, percent);
    } else if (host == NULL) {
        (void)snprintf(text, sizeof(text), "pool '%s' is %.1f %% full", name, percent);
    } else {
        (void)snprintf(text, sizeof(text), "pool '%s' on host '%s' is %.1f %% full", name, host, percent);
    }
    if (plugin_range_alerts(&check->critical, percent)) {
        report(check, PLUGIN_CRITICAL, "storage_threshold", text);
    } else if (plugin_range_alerts(&check->warning, percent)) {
        report(check, PLUGIN_WARNING, "storage_threshold", text);
    }
}

static void judge_shared_pools(struct check *check)
{
    CLEANUP(release) json_t *answer = get(check, "/pools", "");
    const json_t *pools = json_object_get(answer, "pools");
    for (size_t i = 0; i < json_array_size(pools); i++) {
        const json_t *pool = json_array_get(pools, i);
        if (!is(pool, "kind", "replicated") && !is(pool, "state", "unavailable") &&
            cli_number(pool, "size_bytes") > 0) {
            judge_pool(check, pool, cli_text(pool, "name"), NULL);
        }
    }
}

static void judge_storage(struct check *check)
{
    CLEANUP(release) json_t *answer = get(check, "/storage", "");
    CLEANUP(release) json_t *pools = storage_parts_list(answer);
    for (size_t i = 0; i < json_array_size(pools); i++) {
        const json_t *pool = json_array_get(pools, i);
        if (concerns(check, pool) && json_is_true(json_object_get(pool, "seen")) &&
            cli_number(pool, "size_bytes") > 0) {
            judge_pool(check, pool, storage_parts_pool(pool), cli_text(pool, "node"));
        }
    }
    if (check->node == NULL && json_object_get(json_array_get(pools, 0), "pools") != NULL) { /* 0.2.0 has none */
        judge_shared_pools(check);
    }
}

static void measure_node(struct check *check)
{
    CLEANUP(release) json_t *node = get(check, "/nodes/", check->node);
    if (node == NULL) {
        return;
    }
    size_t vms = json_array_size(json_object_get(node, "vms"));
    if (!is(node, "state", "up") && check->output.problem_count == 0 && check->ignored.size == 0) {
        (void)snprintf(check->summary, sizeof(check->summary), "host '%s' is not online", check->node);
        report(check, PLUGIN_WARNING, "host_down", check->summary); /* while it joins, there is no incident */
    }
    (void)snprintf(check->summary, sizeof(check->summary), "host '%s' is %s, with %zu VM%s", check->node,
                   is(node, "state", "up") ? "online" : "not online", vms, vms == 1 ? "" : "s");
    measure(check, "vms", vms, NULL, 0);
    measure(check, "memory_allocated", cli_number(node, "memory_used_bytes"), "B", cli_number(node, "memory_bytes"));
}

static void measure_cluster(struct check *check, const json_t *cluster)
{
    CLEANUP(release) json_t *answer = get(check, "/nodes", "");
    const json_t *nodes = json_object_get(answer, "nodes");
    uint64_t online = 0, allocated_bytes = 0, memory_bytes = 0, vms = cli_number(cluster, "vms");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        online += is(node, "state", "up");
        allocated_bytes += cli_number(node, "memory_used_bytes");
        memory_bytes += cli_number(node, "memory_bytes");
    }
    if (answer == NULL) {
        return;
    }
    (void)snprintf(check->summary, sizeof(check->summary),
                   "%" PRIu64 " of %zu hosts online, %" PRIu64 " of %" PRIu64 " VMs running", online,
                   json_array_size(nodes), cli_number(cluster, "vms_running"), vms);
    measure(check, "hosts_online", online, NULL, json_array_size(nodes));
    measure(check, "failures_tolerated", cli_number(cluster, "failures_tolerated"), NULL, 0);
    measure(check, "vms_running", cli_number(cluster, "vms_running"), NULL, vms);
    measure(check, "vms_unavailable", cli_number(cluster, "vms_unavailable"), NULL, vms);
    measure(check, "memory_allocated", allocated_bytes, "B", memory_bytes);
}

static void check_cluster(struct check *check)
{
    CLEANUP(release) json_t *cluster = get(check, "/cluster", "");
    if (cluster == NULL) {
        return;
    }
    if (!json_is_true(json_object_get(cluster, "formed"))) {
        plugin_output_problem(&check->output, PLUGIN_UNKNOWN, "this host is not in a cluster: check another host");
        return;
    }
    if (json_object_get(cluster, "incidents") == NULL) {
        plugin_output_problem(&check->output, PLUGIN_UNKNOWN,
                              "this host runs an older release, which reports no incidents: update it");
        return;
    }
    judge_problems(check, cluster);
    (void)snprintf(check->summary, sizeof(check->summary), "the cluster has no leader");
    if (json_is_true(json_object_get(cluster, "stale"))) {
        return; /* the last known figures would be graphed as current ones */
    }
    if (check->node != NULL) {
        measure_node(check);
    } else {
        measure_cluster(check, cluster);
    }
    judge_storage(check);
}

/* ---- a VM ---- */

static void measure_vm(struct check *check, const json_t *spec)
{
    CLEANUP(release) json_t *stats = get(check, "/stats", "");
    const json_t *columns = json_object_get(stats, "columns");
    const json_t *values = json_object_get(json_object_get(stats, "vms"), check->vm);
    for (size_t i = 0; i < json_array_size(columns); i++) {
        const char *column = json_string_value(json_array_get(columns, i));
        const json_t *value = json_array_get(values, i);
        if (column == NULL || !json_is_number(value)) {
            continue;
        }
        struct plugin_metric metric = {.label = column, .value = json_number_value(value)};
        if (strcmp(column, "cpu_percent") == 0) {
            metric.unit = "%";
            metric.maximum = 100 * cli_number(spec, "cpus");
        } else if (strcmp(column, "memory_bytes") == 0) {
            metric.unit = "B";
            metric.maximum = cli_bytes_field(spec, "memory");
        }
        plugin_output_metric(&check->output, &metric);
    }
}

/* A single host cannot offer HA, and a permanent warning would hide a stopped VM. */
static bool is_single_host(struct check *check)
{
    CLEANUP(release) json_t *answer = NULL;
    struct error err = {0};
    return client_call(check->cli->client, "GET", "/nodes", NULL, &answer, NULL, &err) == 0 &&
           json_array_size(json_object_get(answer, "nodes")) == 1;
}

static void check_vm(struct check *check)
{
    CLEANUP(release) json_t *vm = get(check, "/vms/", check->vm);
    char text[PLUGIN_TEXT_SIZE];
    if (vm == NULL) {
        return;
    }
    const json_t *ha = json_object_get(vm, "ha");
    bool runs = is(vm, "state", "running") || is(vm, "state", "migrating");
    bool unavailable = json_is_true(json_object_get(vm, "unavailable")) || is(vm, "state", "failed") ||
                       is(vm, "state", "unowned") || is(vm, "state", "unknown") || is(vm, "state", "frozen");
    const char *detail = !is(vm, "reason", "-") ? cli_text(vm, "reason") : "";
    (void)snprintf(check->summary, sizeof(check->summary), "VM '%s' is %s%s%s%s%s", check->vm,
                   unavailable ? "unavailable" : cli_text(vm, "state"), is(vm, "host", "-") ? "" : " on ",
                   is(vm, "host", "-") ? "" : cli_text(vm, "host"), detail[0] != '\0' ? ": " : "", detail);
    if (unavailable) {
        report(check, PLUGIN_CRITICAL, "vms_unavailable", check->summary);
    } else if (!runs) {
        report(check, PLUGIN_WARNING, "vm_not_running", check->summary);
    } else if (is(ha, "state", "inactive") && !is_single_host(check)) {
        (void)snprintf(text, sizeof(text), "VM '%s' would not fail over: %s", check->vm, cli_text(ha, "reason"));
        report(check, PLUGIN_WARNING, "ha_inactive", text);
    }
    if (runs) {
        measure_vm(check, json_object_get(vm, "spec"));
    }
}

/* ---- the command ---- */

static int take_name(const char *option, const char **ret_name)
{
    *ret_name = optarg;
    return id_name_valid(optarg) ? CLI_OK
                                 : cli_usage("check", "%s: '%.70s' is not a name; use a-z, 0-9 and -", option, optarg);
}

static int take_range(const char *option, struct plugin_range *ret_range)
{
    return plugin_range_parse(optarg, ret_range)
               ? CLI_OK
               : cli_usage("check", "%s: '%.40s' is not a range; use a percentage such as 80, or START:END", option,
                           optarg);
}

static int take_ignored(struct check *check)
{
    if (optarg[strspn(optarg, "abcdefghijklmnopqrstuvwxyz_,")] != '\0') {
        return cli_usage("check", "--ignore: list kinds with commas, such as host_maintenance,ha_inactive");
    }
    return buffer_printf(&check->ignored, "%s,", optarg) == 0 ? CLI_OK : cli_fail("out of memory");
}

static int parse(struct check *check, int argc, char **argv)
{
    enum { OPTION_NODE = 1, OPTION_VM, OPTION_IGNORE };
    static const struct option known[] = {
        {"node", required_argument, NULL, OPTION_NODE},
        {"vm", required_argument, NULL, OPTION_VM},
        {"ignore", required_argument, NULL, OPTION_IGNORE},
        {"warning", required_argument, NULL, 'w'},
        {"critical", required_argument, NULL, 'c'},
        {"timeout", required_argument, NULL, 't'},
        {NULL, 0, NULL, 0},
    };
    int option, status = CLI_OK;
    while (status == CLI_OK &&
           (option = options_next_of(argc, argv, ":w:c:t:", known, NULL, "ignore,warning,critical,timeout")) != -1) {
        status = option == OPTION_NODE     ? take_name("--node", &check->node)
                 : option == OPTION_VM     ? take_name("--vm", &check->vm)
                 : option == OPTION_IGNORE ? take_ignored(check)
                 : option == 'w'           ? take_range("--warning", &check->warning)
                 : option == 'c'           ? take_range("--critical", &check->critical)
                 : option == 't' ? cli_parse_number("check", "--timeout", optarg, 1, TIMEOUT_MAX_S, &check->timeout_s)
                                 : cli_bad_option("check", argv, option);
    }
    if (status != CLI_OK) {
        return status;
    }
    if (optind < argc) {
        return cli_usage("check", "unexpected argument %s; use --node HOST or --vm VM", argv[optind]);
    }
    if (check->vm != NULL &&
        (check->node != NULL || check->warning.text[0] != '\0' || check->critical.text[0] != '\0')) {
        return cli_usage("check", "--vm cannot be combined with --node, --warning or --critical");
    }
    if (check->cli->json) {
        return cli_usage("check", "a plugin prints no JSON; use 'drover cluster status --json'");
    }
    if (check->critical.text[0] == '\0') {
        (void)plugin_range_parse(CRITICAL_RANGE, &check->critical); /* is valid */
    }
    return CLI_OK;
}

static void on_timeout(int number)
{
    static const char line[] =
        "DROVER CRITICAL - the API did not respond in time; check the host, or raise --timeout\n";
    (void)number;
    _exit(write(STDOUT_FILENO, line, sizeof(line) - 1) > 0 ? PLUGIN_CRITICAL : PLUGIN_UNKNOWN);
}

int cmd_check_run(struct cli *cli, int argc, char **argv)
{
    CLEANUP(check_done) struct check check = {.cli = cli, .timeout_s = TIMEOUT_S};
    int status = parse(&check, argc, argv);
    if (status != CLI_OK) {
        return status;
    }
    (void)signal(SIGALRM, on_timeout); /* cannot fail for this signal */
    (void)alarm((unsigned)check.timeout_s);
    if (check.vm != NULL) {
        check_vm(&check);
    } else {
        check_cluster(&check);
    }
    (void)alarm(0);
    return (int)plugin_output_print(&check.output, check.summary);
}

int cmd_check_wrap(int (*program)(int argc, char **argv), int argc, char **argv)
{
    CLEANUP(cleanup_free) char *errors = NULL;
    size_t size = 0;
    FILE *real = stderr, *captured = open_memstream(&errors, &size);
    if (captured == NULL) {
        (void)puts("DROVER UNKNOWN - out of memory");
        return PLUGIN_UNKNOWN;
    }
    stderr = captured; /* glibc allows this */
    int status = program(argc, argv);
    stderr = real;
    if (fclose(captured) != 0 || size == 0) {
        return status;
    }
    struct plugin_output output = {0};
    errors[size - 1] = '\0'; /* the end of the line */
    plugin_output_problem(&output, PLUGIN_UNKNOWN, "%s", errors);
    return (int)plugin_output_print(&output, "");
}
