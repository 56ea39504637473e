/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The output and the threshold ranges of a monitoring plugin, as the Monitoring Plugins Development Guidelines define
 * them (https://www.monitoring-plugins.org/doc/guidelines.html).
 */
#ifndef DROVER_CLI_MONITOR_PLUGIN_OUTPUT_H
#define DROVER_CLI_MONITOR_PLUGIN_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"

/* With the performance data of 16 hosts, these fit into the 8 KiB that Nagios reads. */
#define PLUGIN_PROBLEMS_SHOWN 12u
#define PLUGIN_TEXT_SIZE      400u

/* The values are the exit statuses. */
enum plugin_state { PLUGIN_OK, PLUGIN_WARNING, PLUGIN_CRITICAL, PLUGIN_UNKNOWN };

/* Zeroed: no value raises an alert. */
struct plugin_range {
    char text[32];
    double start, end;
    bool inside; /* a value inside the range raises the alert */
};

/* Zeroed: all is well. */
struct plugin_output {
    size_t problem_count;
    struct plugin_problem {
        enum plugin_state state;
        char text[PLUGIN_TEXT_SIZE];
    } worst[PLUGIN_PROBLEMS_SHOWN]; /* worst first */
    struct buffer performance;
};

struct plugin_metric {
    const char *label;
    const char *host; /* completes the label; NULL: none */
    double value;
    const char *unit;                              /* NULL: none */
    const struct plugin_range *warning, *critical; /* NULL: none */
    uint64_t maximum;                              /* 0: none */
};

/* "[@][START:][END]", where START may be "~". A final "%" is ignored. */
bool plugin_range_parse(const char *text, struct plugin_range *ret_range);
bool plugin_range_alerts(const struct plugin_range *range, double value);

void plugin_output_done(struct plugin_output *output);
/* The text may come from users and guests: nothing in it can end the line or begin the performance data. */
void plugin_output_problem(struct plugin_output *output, enum plugin_state state, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void plugin_output_metric(struct plugin_output *output, const struct plugin_metric *metric);
/* Prints to stdout, with `summary` if there is no problem. Returns the worst state. */
enum plugin_state plugin_output_print(const struct plugin_output *output, const char *summary);

#endif
