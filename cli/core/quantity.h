/* SPDX-License-Identifier: Apache-2.0 */
/* Durations and amounts of CPU, as people type them. */
#ifndef DROVER_CLI_CORE_QUANTITY_H
#define DROVER_CLI_CORE_QUANTITY_H

#include <stdbool.h>
#include <stdint.h>

/* "300", "90s", "5 min", "1.5h" or "1h30m". False unless that is a whole number of seconds. */
bool quantity_read_seconds(const char *text, uint64_t *ret_s);
/* In percent of one CPU: "50" or "50%". "0.5" and "2 CPUs" count CPUs. False unless that is a whole percentage. */
bool quantity_read_cpu(const char *text, uint64_t *ret_percent);
/* As cli_parse_number(), for a duration. */
int quantity_parse_seconds(const char *verb, const char *option, const char *text, uint64_t least_s, uint64_t most_s,
                           uint64_t *ret_s);

#endif
