/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm diagnose: why a VM is slow. */
#include <inttypes.h>
#include <stdio.h>

#include "cli/core/options.h"
#include "cli/vm/cmd_vm.h"

#define SPARE_MS  250u /* the clocks of hosts differ */
#define WAITS_MAX 2u   /* a start or migration can complete during the first */

static void print_measurements(const json_t *answer)
{
    static const struct {
        const char *field, *label, *unit;
        double divisor;
        int digits;
    } rows[] = {
        {"cpu_percent", "CPU usage", "% of one CPU", 1, 0},
        {"cpu_wait_percent", "CPU wait", "%", 1, 0},
        {"memory_wait_percent", "Memory wait", "%", 1, 0},
        {"guest_memory_available_percent", "Available guest memory", "%", 1, 0},
        {"disk_iops", "Disk requests", " per second", 1, 0},
        {"disk_latency_median_us", "Latency, median", " ms", 1000, 2},
        {"disk_latency_p99_us", "Latency, 99th percentile", " ms", 1000, 2},
        {"disk_errors_per_minute", "I/O errors", " per minute", 1, 0},
        {"dropped_packets_per_minute", "Dropped packets", " per minute", 1, 0},
    };
    (void)printf("\nLast %" PRIu64 " seconds on %s\n", cli_number(answer, "window_ms") / 1000,
                 cli_text(answer, "host"));
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const json_t *value = json_object_get(json_object_get(answer, "measurements"), rows[i].field);
        if (json_is_number(value)) {
            (void)printf("  %-26s%.*f%s\n", rows[i].label, rows[i].digits, json_number_value(value) / rows[i].divisor,
                         rows[i].unit);
        } else {
            (void)printf("  %-26sno data\n", rows[i].label);
        }
    }
}

static void print_diagnosis(const json_t *answer)
{
    size_t index;
    const json_t *item;
    (void)printf("%s: %s\n", cli_text(answer, "vm"), cli_text(answer, "summary"));
    json_array_foreach(json_object_get(answer, "findings"), index, item)
    {
        (void)printf("\n%s\n  %s\n  %s\n", cli_text(item, "title"), cli_text(item, "measurement"),
                     cli_text(item, "remedy"));
    }
    json_array_foreach(json_object_get(answer, "unmeasured"), index, item)
    {
        (void)printf("%s  %s\n", index == 0 ? "\nNot measured\n" : "", cli_text(item, "text"));
    }
    if (json_is_number(json_object_get(json_object_get(answer, "measurements"), "cpu_percent"))) {
        print_measurements(answer);
    }
}

int cli_vm_diagnose(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"no-wait", no_argument, NULL, 'w'}, {NULL, 0, NULL, 0}};
    bool waits = true;
    optind = 0;
    for (int option = 0; (option = options_next(argc, argv, ":", known, NULL)) != -1;) {
        if (option != 'w') {
            return cli_bad_option("vm diagnose", argv, option);
        }
        waits = false;
    }
    json_t *answer = NULL;
    int status = cli_vm_check_name("vm diagnose", argc, argv, optind);
    if (status == CLI_OK) {
        status = cli_call(cli, "GET", NULL, &answer, "/vms/%s/diagnosis", argv[optind]);
    }
    for (unsigned i = 0; status == CLI_OK && waits && i < WAITS_MAX && cli_number(answer, "settles_in_ms") != 0; i++) {
        unsigned wait_ms = (unsigned)cli_number(answer, "settles_in_ms");
        if (i == 0 && !cli->json && !cli->quiet) {
            (void)fprintf(stderr, "%s has just started, migrated or changed: measuring for %u s\n", argv[optind],
                          (wait_ms + 999) / 1000);
        }
        (void)cli_sleep_ms(wait_ms + SPARE_MS); /* an interrupt is not caught */
        json_decref(answer);
        answer = NULL;
        status = cli_call(cli, "GET", NULL, &answer, "/vms/%s/diagnosis", argv[optind]);
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        print_diagnosis(answer);
    }
    json_decref(answer);
    return status;
}
