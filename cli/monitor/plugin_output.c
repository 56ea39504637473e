/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/monitor/plugin_output.h"

#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/text.h"

#define LABEL_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_-"

static const char *const state_names[] = {"OK", "WARNING", "CRITICAL", "UNKNOWN"};

/* Of states. A failed request must not hide a problem that is known. */
static const unsigned ranks[] = {[PLUGIN_OK] = 0, [PLUGIN_UNKNOWN] = 1, [PLUGIN_WARNING] = 2, [PLUGIN_CRITICAL] = 3};

/* ---- ranges ---- */

static bool read_bound(const char *text, size_t length, double *ret_bound)
{
    char *end = NULL;
    *ret_bound = strtod(text, &end);
    return length > 0 && strspn(text, "0123456789.-") == length && end == text + length;
}

bool plugin_range_parse(const char *text, struct plugin_range *ret_range)
{
    struct plugin_range range = {.end = INFINITY, .inside = text[0] == '@'};
    size_t length = strlen(text);
    length -= length > 0 && text[length - 1] == '%';
    if (length >= sizeof(range.text)) {
        return false;
    }
    memcpy(range.text, text, length);
    const char *start = range.text + range.inside, *colon = strchr(start, ':');
    const char *end = colon != NULL ? colon + 1 : start;
    bool valid = (colon != NULL && end[0] == '\0') || read_bound(end, strlen(end), &range.end);
    if (strncmp(start, "~:", 2) == 0) {
        range.start = -INFINITY;
    } else if (colon != NULL) {
        valid = valid && read_bound(start, (size_t)(colon - start), &range.start);
    }
    if (!valid || range.start > range.end) {
        return false;
    }
    *ret_range = range;
    return true;
}

bool plugin_range_alerts(const struct plugin_range *range, double value)
{
    return range->text[0] != '\0' && (value >= range->start && value <= range->end) == range->inside;
}

/* ---- output ---- */

/*
 * A bar begins the performance data, Nagios expands "\n", Icinga Web renders tags, and notification commands pass the
 * text to a shell. A character that truncation has split would make the whole output invalid UTF-8.
 */
static void make_inert(char *text)
{
    static const char special[] = "|\\<>`$", harmless[] = "//()'?";
    text_plain(text);
    for (char *at = text; *at != '\0';) {
        size_t length = text_utf8_length((const unsigned char *)at);
        const char *found = strchr(special, *at);
        if (length == 0) {
            *at = '?';
        } else if (found != NULL) {
            *at = harmless[found - special];
        }
        at += length > 0 ? length : 1;
    }
}

void plugin_output_done(struct plugin_output *output)
{
    buffer_done(&output->performance);
}

void plugin_output_problem(struct plugin_output *output, enum plugin_state state, const char *format, ...)
{
    struct plugin_problem problem = {.state = state};
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(problem.text, sizeof(problem.text), format, arguments);
    va_end(arguments);
    make_inert(problem.text);

    size_t at = output->problem_count < PLUGIN_PROBLEMS_SHOWN ? output->problem_count : PLUGIN_PROBLEMS_SHOWN;
    for (; at > 0 && ranks[output->worst[at - 1].state] < ranks[state]; at--) {
        if (at < PLUGIN_PROBLEMS_SHOWN) {
            output->worst[at] = output->worst[at - 1];
        }
    }
    if (at < PLUGIN_PROBLEMS_SHOWN) {
        output->worst[at] = problem;
    }
    output->problem_count++;
}

void plugin_output_metric(struct plugin_output *output, const struct plugin_metric *metric)
{
    char label[2 * LIMIT_NAME_SIZE], maximum[24] = "";
    (void)snprintf(label, sizeof(label), "%s%s%s", metric->label, metric->host != NULL ? "_" : "",
                   metric->host != NULL ? metric->host : "");
    for (char *at = label; *(at += strspn(at, LABEL_CHARACTERS)) != '\0';) {
        *at = '_';
    }
    if (metric->maximum != 0) {
        (void)snprintf(maximum, sizeof(maximum), ";%" PRIu64, metric->maximum);
    }
    bool whole = metric->value == (double)(uint64_t)metric->value;
    (void)buffer_printf(&output->performance, " %s=%.*f%s;%s;%s;0%s", label, whole ? 0 : 1, metric->value,
                        metric->unit != NULL ? metric->unit : "", metric->warning != NULL ? metric->warning->text : "",
                        metric->critical != NULL ? metric->critical->text : "",
                        maximum); /* without memory, the graph has a gap */
}

enum plugin_state plugin_output_print(const struct plugin_output *output, const char *summary)
{
    size_t count = output->problem_count;
    enum plugin_state state = count > 0 ? output->worst[0].state : PLUGIN_OK;
    char text[PLUGIN_TEXT_SIZE];
    (void)snprintf(text, sizeof(text), "%s", count > 0 ? output->worst[0].text : summary);
    make_inert(text);
    (void)printf("DROVER %s - %s", state_names[state], text);
    if (count > 1) {
        (void)printf(" (and %zu more)", count - 1);
    }
    if (output->performance.size > 0) {
        (void)printf(" |%.*s", (int)output->performance.size, (const char *)output->performance.data);
    }
    (void)putchar('\n');
    for (size_t i = 1; i < count && i < PLUGIN_PROBLEMS_SHOWN; i++) {
        (void)printf("[%s] %s\n", state_names[output->worst[i].state], output->worst[i].text);
    }
    return state;
}
