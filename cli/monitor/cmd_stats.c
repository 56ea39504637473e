/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/monitor/cmd_stats.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/quantity.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"

#define RECENT 3u /* samples: an older value is not the latest */
#define KEYS   "name, cpu, cpu-wait, memory, iops, latency, in, out or drops"
#define DETAILS_HELP                                                                                                   \
    "With a name, shows the latest value, the average and the peak of each metric. The default range is\n"             \
    "the last hour. A CPU usage of 100% is one CPU.\n"                                                                 \
    "\n"                                                                                                               \
    "  --last RANGE   hour, day, week, month, year, or a duration such as 10min.\n"                                    \
    "  --sort COLUMN  " KEYS ". The busiest comes first.\n"

const char cli_vm_stats_help[] = "usage: drover vm stats [VM] [--last RANGE] [--sort COLUMN] [--json]\n"
                                 "\n"
                                 "Compares the current load of all VMs, or with --last their averages.\n"
                                 "To find a bottleneck, use `drover vm diagnose`.\n" DETAILS_HELP;

const char cli_node_stats_help[] =
    "usage: drover node stats [HOST] [--last RANGE] [--sort COLUMN] [--json]\n"
    "\n"
    "Compares the current load of all hosts, or with --last their averages. The latency is that of a\n"
    "host's slowest drive. CPU wait (CPU ready) is that of its VMs, so a host without VMs may show "
    "none.\n" DETAILS_HELP;

static const struct metric {
    const char *field, *label;
    const char *column; /* NULL: it is not compared */
    const char *unit;
    double divisor;
    int digits;
} metrics[] = {
    {"cpu_percent", "CPU usage", "CPU", "%", 1, 0},
    {"cpu_wait_percent", "CPU wait", "CPU WAIT", "%", 1, 0},
    {"memory_bytes", "Memory", "MEMORY", " MiB", 1 << 20, 0},
    {"disk_read_bytes_per_second", "Disk reads", NULL, " MiB/s", 1 << 20, 2},
    {"disk_written_bytes_per_second", "Disk writes", NULL, " MiB/s", 1 << 20, 2},
    {"disk_iops", "IOPS", "IOPS", "", 1, 0},
    {"disk_latency_median_us", "Latency, median", "LATENCY", " ms", 1000, 2},
    {"disk_latency_p99_us", "Latency, 99th percentile", NULL, " ms", 1000, 2},
    {"drive_latency_us", "Drive latency", "LATENCY", " ms", 1000, 2},
    {"drive_busy_percent", "Drive utilization", NULL, "%", 1, 0},
    {"received_bytes_per_second", "Network in", "IN", " Mbit/s", 125000, 2},
    {"sent_bytes_per_second", "Network out", "OUT", " Mbit/s", 125000, 2},
    {"disk_errors_per_minute", "I/O errors", "I/O ERRORS", "/min", 1, 2},
    {"nic_errors_per_minute", "NIC errors", "NIC ERRORS", "/min", 1, 2},
    {"dropped_packets_per_minute", "Dropped packets", "DROPS", "/min", 1, 2},
};
#define METRIC_COUNT (sizeof(metrics) / sizeof(metrics[0]))

struct query {
    const char *collection;
    const char *last;   /* as typed; NULL: compare the latest values */
    const char *range;  /* the shortest range of the API that covers it */
    uint64_t last_s;    /* 0: the whole range */
    const char *column; /* to sort by; NULL: the name */
};

/* Negative: no data. */
struct summary {
    double latest, average, peak;
};

static struct summary summary_of(const json_t *samples)
{
    struct summary summary = {-1, -1, -1};
    double sum = 0;
    for (size_t i = 0, count = 0; i < json_array_size(samples); i++) {
        if (json_is_number(json_array_get(samples, i))) {
            double value = json_number_value(json_array_get(samples, i));
            sum += value;
            summary.average = sum / (double)++count;
            summary.peak = value > summary.peak ? value : summary.peak;
            summary.latest = i + RECENT >= json_array_size(samples) ? value : -1;
        }
    }
    return summary;
}

static int add_value(struct table *table, const struct metric *metric, double value)
{
    return value < 0 ? table_cell(table, "-")
                     : table_cell(table, "%.*f%s", metric->digits, value / metric->divisor, metric->unit);
}

/* Takes `table`. */
static int print_table(struct table *table, int failed)
{
    if (failed == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return failed == 0 ? CLI_OK : cli_fail("out of memory");
}

/* A host that was reset has lost the recent samples, which the other hosts still have. */
static void print_coverage(const json_t *past)
{
    const json_t *samples = json_object_get(past, "cpu_percent");
    char text[TIME_TEXT_SIZE];
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(samples); i++) {
        count += json_is_number(json_array_get(samples, i));
    }
    if (count > 0 && count + RECENT < json_array_size(samples)) {
        (void)printf("The responding host has data for only %s of this range.\n",
                     time_text_duration(count * cli_number(past, "step_ms"), text));
    }
}

static int print_one(const json_t *past)
{
    static const char *const titles[] = {"METRIC", "LATEST", "AVERAGE", "PEAK", NULL};
    struct table *table = table_create(titles);
    int failed = table == NULL;
    for (size_t i = 0; failed == 0 && i < METRIC_COUNT; i++) {
        const json_t *samples = json_object_get(past, metrics[i].field);
        if (samples != NULL) {
            const struct summary summary = summary_of(samples);
            failed |= table_cell(table, "%s", metrics[i].label);
            failed |= add_value(table, &metrics[i], summary.latest);
            failed |= add_value(table, &metrics[i], summary.average);
            failed |= add_value(table, &metrics[i], summary.peak);
        }
    }
    return print_table(table, failed);
}

/* Each of `rows` has a name and its values. */
static int print_all(const json_t *rows)
{
    const char *titles[METRIC_COUNT + 2] = {"NAME"};
    const struct metric *shown[METRIC_COUNT];
    size_t count = 0;
    for (size_t i = 0; i < METRIC_COUNT; i++) {
        if (metrics[i].column != NULL && json_object_get(json_array_get(rows, 0), metrics[i].field) != NULL) {
            shown[count++] = &metrics[i];
            titles[count] = metrics[i].column;
        }
    }
    struct table *table = table_create(titles);
    int failed = table == NULL;
    for (size_t i = 0; failed == 0 && i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        failed |= table_cell(table, "%s", cli_text(row, "name"));
        for (size_t k = 0; k < count; k++) {
            const json_t *value = json_object_get(row, shown[k]->field);
            failed |= add_value(table, shown[k], json_is_number(value) ? json_number_value(value) : -1);
        }
    }
    return print_table(table, failed);
}

static json_t *row_of(const json_t *past, bool is_current)
{
    json_t *row = json_pack("{s:s}", "name", cli_text(past, "name"));
    for (size_t i = 0; i < METRIC_COUNT; i++) {
        const json_t *samples = json_object_get(past, metrics[i].field);
        if (samples != NULL) {
            double value = is_current ? summary_of(samples).latest : summary_of(samples).average;
            (void)json_object_set_new(row, metrics[i].field, value < 0 ? json_null() : json_real(value));
        }
    }
    return row;
}

static int fetch(struct cli *cli, const struct query *query, const char *name, json_t **ret_past)
{
    int status = cli_call(cli, "GET", NULL, ret_past, "/%s/%s/stats?last=%s", query->collection, name, query->range);
    uint64_t step_ms = status == CLI_OK ? cli_number(*ret_past, "step_ms") : 0;
    if (step_ms == 0 || query->last_s == 0) {
        return status;
    }
    const char *field;
    json_t *samples;
    json_object_foreach(*ret_past, field, samples)
    {
        while (json_array_size(samples) > (query->last_s * MS_PER_S + step_ms - 1) / step_ms) {
            (void)json_array_remove(samples, 0);
        }
    }
    return CLI_OK;
}

/* Negative: no data. */
static double value_in(const json_t *row, const char *column)
{
    for (size_t i = 0; column != NULL && i < METRIC_COUNT; i++) {
        const json_t *value = json_object_get(row, metrics[i].field);
        if (metrics[i].column != NULL && strcmp(metrics[i].column, column) == 0 && json_is_number(value)) {
            return json_number_value(value);
        }
    }
    return -1;
}

/* Takes `row`. */
static int insert_sorted(json_t *rows, json_t *row, const char *column)
{
    size_t low = 0, high = json_array_size(rows);
    while (low < high) {
        size_t middle = (low + high) / 2;
        const json_t *other = json_array_get(rows, middle);
        double lead = value_in(row, column) - value_in(other, column);
        if (lead > 0 || (lead >= 0 && strverscmp(cli_text(row, "name"), cli_text(other, "name")) < 0)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return json_array_insert_new(rows, low, row) == 0 ? CLI_OK : cli_fail("out of memory");
}

static int compare(struct cli *cli, const struct query *query)
{
    json_auto_t *list = NULL;
    json_auto_t *answer = json_pack("{s:[]}", query->collection);
    json_t *rows = json_object_get(answer, query->collection);
    int status = cli_call(cli, "GET", NULL, &list, "/%s", query->collection);
    const json_t *items = json_object_get(list, query->collection);
    bool is_current = query->last == NULL;
    for (size_t i = 0; status == CLI_OK && i < json_array_size(items); i++) {
        json_auto_t *past = NULL;
        status = fetch(cli, query, cli_text(json_array_get(items, i), "name"), &past);
        status = status != CLI_OK ? status : insert_sorted(rows, row_of(past, is_current), query->column);
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("%s%s (100%% is one CPU; - means no data)\n",
                     is_current ? "Current load" : "Averages of the last ", is_current ? "" : query->last);
        status = print_all(rows);
    }
    return status;
}

static bool read_range(const char *typed, struct query *query)
{
    static const struct {
        const char *name;
        uint64_t hours;
    } ranges[] = {{"hour", 1}, {"day", 24}, {"week", 168}, {"month", 720}, {"year", 8760}};
    uint64_t seconds = 0;
    bool is_duration = quantity_read_seconds(typed, &seconds) && seconds >= 60;
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        if (is_duration ? seconds <= ranges[i].hours * 3600 : strcasecmp(typed, ranges[i].name) == 0) {
            query->last = typed;
            query->range = ranges[i].name;
            query->last_s = seconds;
            return true;
        }
    }
    return false;
}

static bool read_column(const char *typed, struct query *query)
{
    static const char *const keys[][2] = {
        {"name", NULL},    {"cpu", "CPU"},    {"load", "CPU"},   {"cpu-wait", "CPU WAIT"}, {"memory", "MEMORY"},
        {"mem", "MEMORY"}, {"ram", "MEMORY"}, {"iops", "IOPS"},  {"disk", "IOPS"},         {"latency", "LATENCY"},
        {"in", "IN"},      {"out", "OUT"},    {"drops", "DROPS"}};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (strcasecmp(typed, keys[i][0]) == 0) {
            query->column = keys[i][1];
            return true;
        }
    }
    return false;
}

static int run(struct cli *cli, const char *verb, const char *collection, int argc, char **argv)
{
    static const struct option known[] = {
        {"last", required_argument, NULL, 'l'}, {"sort", required_argument, NULL, 's'}, {NULL, 0, NULL, 0}};
    struct query query = {.collection = collection, .range = "hour"};
    optind = 0;
    for (int option = 0; (option = options_next(argc, argv, ":", known, NULL)) != -1;) {
        if (option != 'l' && option != 's') {
            return cli_bad_option(verb, argv, option);
        }
        if (option == 'l' && !read_range(optarg, &query)) {
            return cli_usage(verb, "--last takes hour, day, week, month, year, or a duration from 1min to 365d");
        }
        if (option == 's' && !read_column(optarg, &query)) {
            return cli_usage(verb, "--sort takes " KEYS);
        }
    }
    if (optind == argc) {
        return compare(cli, &query);
    }
    if (argc - optind != 1 || !id_name_typed(argv[optind])) {
        return cli_usage(verb, "specify one name, or none to compare all");
    }
    json_auto_t *past = NULL;
    int status = fetch(cli, &query, argv[optind], &past);
    if (status == CLI_OK && cli->json) {
        cli_print_json(past);
    } else if (status == CLI_OK) {
        (void)printf("%s, last %s (100%% is one CPU)\n", argv[optind], query.last != NULL ? query.last : query.range);
        print_coverage(past);
        status = print_one(past);
    }
    return status;
}

int cli_vm_stats(struct cli *cli, int argc, char **argv)
{
    return run(cli, "vm stats", "vms", argc, argv);
}

int cli_node_stats(struct cli *cli, int argc, char **argv)
{
    return run(cli, "node stats", "nodes", argc, argv);
}
