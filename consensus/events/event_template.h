/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renders an event's template. Pure.
 *
 *     {vm}                   a text or a number
 *     {reason:200}           at most that many bytes of a text
 *     {bytes:size}           through a formatter (event_template.c)
 *     {reason?then|else}     by whether the argument is set; "|else" may be left out
 *     {count=1?then|else}    by its value; the value of a list is its length
 *     {names*item|between}   for each item of a list: {} is a text item, {field} a field of a message item
 *
 * Write whole words in each branch ({count=1?day|days}): the history search relies on that.
 *
 * The frozen templates use this code, too. So syntax and formatters are only ever added, never changed.
 */
#ifndef DROVER_CONSENSUS_EVENTS_EVENT_TEMPLATE_H
#define DROVER_CONSENSUS_EVENTS_EVENT_TEMPLATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "proto/cluster.pb-c.h"

#define EVENT_TEMPLATE_SIZE_TEXT_SIZE 24
#define EVENT_TEMPLATE_COMMAND_SIZE   128u

/* Every word that a formatter can write. */
#define EVENT_TEMPLATE_WORDS                                                                                           \
    "less than MiB GiB TiB PiB UTC an unknown time drover cluster update --security --debian --try-days --stop-vms "   \
    "--no-drill --two-hosts"

/*
 * The result is one line of valid UTF-8, cut to fit. `arguments` may be NULL. False: the template has named an unknown
 * argument or formatter, which is left out.
 */
bool event_template_render(const char *template, const Drover__EventArguments *arguments,
                           char ret_text[ERROR_TEXT_SIZE]);

/* Where the branch that begins at `at` ends: at its '|' or '}', or with the template. */
const char *event_template_branch_end(const char *at);

/* The formatters `size` ("40 GiB") and `command` ("drover cluster update --security"). They return `ret_text`. */
const char *event_template_size(uint64_t bytes, char ret_text[EVENT_TEMPLATE_SIZE_TEXT_SIZE]);
const char *event_template_command(const Drover__UpdateOptions *options, char ret_text[EVENT_TEMPLATE_COMMAND_SIZE]);

#endif
