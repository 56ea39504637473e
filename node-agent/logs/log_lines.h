/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the last lines of a log for the API. A VMM that its guest has taken over can write anything, so each text is
 * cut, and cleaned as in a support bundle. Any thread.
 */
#ifndef DROVER_NODE_AGENT_LOGS_LOG_LINES_H
#define DROVER_NODE_AGENT_LOGS_LOG_LINES_H

#include <jansson.h>
#include <stdint.h>

#include "base/limits.h"
#include "base/log.h"

struct error;
struct log_entry;

#define LOG_LINES_MAX       1000u
#define LOG_LINES_TEXT_SIZE 1024u

struct log_query {
    char host[LIMIT_NAME_SIZE]; /* for the field `node` */
    enum log_level level;       /* the least severe one */
    uint64_t since_unix_ms;
    uint64_t until_unix_ms; /* 0: now */
    uint64_t limit;
};

/* As the API spells it. */
const char *log_lines_level_name(enum log_level level);

/* These append to the array `lines`, oldest first, and drop its first entries beyond the limit. */

void log_lines_add(const struct log_query *query, const struct log_entry *entry, json_t *lines);
/* Both are pure, and overwrite `text`. The second takes the output of `journalctl --output=json --reverse`. */
void log_lines_of_text(const struct log_query *query, char *text, json_t *lines);
void log_lines_of_journal(const struct log_query *query, char *text, json_t *lines);
/* Both block. The second reads the journal, or the file to which droverd's stderr goes. */
void log_lines_of_vm(const struct log_query *query, const char *run_directory, uint64_t vm_id, json_t *lines);
int log_lines_of_host(const struct log_query *query, json_t *lines, struct error *err);

/* Stable, by time. For lines that are nearly in order. */
void log_lines_sort(json_t *lines);
/* A new array with the last `limit` lines of both by time. Each keeps its own order. Pure. */
json_t *log_lines_merge(const json_t *one, const json_t *other, size_t limit);

#endif
