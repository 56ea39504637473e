/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/quantity.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/core/cli.h"

#define NUMERALS  "0123456789."
#define VALUE_MAX 1e12
#define ROUNDING  1e-6

/* Any beginning of `name` counts, so the first unit of a table is that of a bare number. */
struct unit {
    const char *name;
    unsigned factor;
};

/* Adds a number with its unit to `*sum`, and returns the text behind them. NULL: there is none, or it is not whole. */
static const char *add_term(const char *text, const struct unit *units, uint64_t *sum)
{
    char *end = NULL;
    text += strspn(text, " +");
    double value = strtod(text, &end);
    if (end == text || end != text + strspn(text, NUMERALS) || value > VALUE_MAX) {
        return NULL;
    }
    end += strspn(end, " ");
    size_t length = strcspn(end, NUMERALS " ");
    while (units->name != NULL && strncasecmp(end, units->name, length) != 0) {
        units++;
    }
    value *= units->factor;
    uint64_t whole = (uint64_t)(value + ROUNDING);
    bool lacks_unit = length == 0 && (*sum != 0 || *end != '\0'); /* "1h30", "1 000" */
    *sum += whole;
    return units->name == NULL || lacks_unit || value - (double)whole > ROUNDING || (double)*sum > VALUE_MAX
               ? NULL
               : end + length;
}

bool quantity_read_seconds(const char *text, uint64_t *ret_s)
{
    static const struct unit units[] = {{"seconds", 1},  {"secs", 1},       {"minutes", 60},
                                        {"mins", 60},    {"hours", 3600},   {"hrs", 3600},
                                        {"days", 86400}, {"weeks", 604800}, {NULL, 0}};
    uint64_t sum = 0;
    do {
        text = add_term(text, units, &sum);
        if (text == NULL) {
            return false;
        }
    } while (*text != '\0');
    *ret_s = sum;
    return true;
}

bool quantity_read_cpu(const char *text, uint64_t *ret_percent)
{
    const struct unit units[] = {
        {"", strchr(text, '.') != NULL ? 100 : 1}, {"%", 1}, {"cpus", 100}, {"vcpus", 100}, {"cores", 100}, {NULL, 0}};
    uint64_t percent = 0;
    text = add_term(text, units, &percent);
    if (text == NULL || *text != '\0') {
        return false;
    }
    *ret_percent = percent;
    return true;
}

int quantity_parse_seconds(const char *verb, const char *option, const char *text, uint64_t least_s, uint64_t most_s,
                           uint64_t *ret_s)
{
    uint64_t seconds = 0;
    if (!quantity_read_seconds(text, &seconds) || seconds < least_s || seconds > most_s) {
        return cli_usage(verb, "%s: specify %" PRIu64 " to %" PRIu64 " seconds, such as 90 or 5min, not \"%s\"", option,
                         least_s, most_s, text);
    }
    *ret_s = seconds;
    return CLI_OK;
}
