/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/logs/log_lines.h"

#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/process_tool.h"
#include "node-agent/logs/log_entry.h"
#include "node-agent/logs/log_file.h"
#include "node-agent/logs/log_text.h"
#include "proto/legacy_texts.h"

#define VM_BYTES    (256u << 10)
#define HOST_BYTES  (2u << 20)
#define JOURNAL_MS  10000u
#define OPTION_SIZE 48

const char *log_lines_level_name(enum log_level level)
{
    static const char *const names[] = {"error", "warning", "notice", "info", "debug"};
    return names[level - LOG_LEVEL_ERROR];
}

void log_lines_add(const struct log_query *query, const struct log_entry *entry, json_t *lines)
{
    char text[LOG_LINES_TEXT_SIZE];
    if (entry->text[0] == '\0' || entry->level > query->level ||
        (entry->unix_ms != 0 && entry->unix_ms < query->since_unix_ms) ||
        (query->until_unix_ms != 0 && entry->unix_ms > query->until_unix_ms)) {
        return;
    }
    size_t size = strnlen(entry->text, sizeof(text) - 1);
    memcpy(text, entry->text, size);
    text[size] = '\0';
    for (char *at = strpbrk(text, "\t\n"); at != NULL; at = strpbrk(at, "\t\n")) {
        *at = ' ';
    }
    log_text_clean(text);
    if (text[0] == '\0') {
        (void)snprintf(text, sizeof(text), "(omitted, because it has a URL with a login)");
    }
    json_t *time = entry->unix_ms != 0 ? json_integer((json_int_t)entry->unix_ms) : json_null();
    (void)json_array_append_new(lines, json_pack("{s:o, s:s, s:s, s:s}", "unix_ms", time, "node", query->host, "level",
                                                 log_lines_level_name(entry->level), "text", text));
    if (json_array_size(lines) > query->limit) {
        (void)json_array_remove(lines, 0);
    }
}

void log_lines_of_text(const struct log_query *query, char *text, json_t *lines)
{
    uint64_t last_unix_ms = 0;
    while (text != NULL) {
        struct log_entry entry = log_entry_parse(strsep(&text, "\n"));
        entry.unix_ms = last_unix_ms = entry.unix_ms != 0 ? entry.unix_ms : last_unix_ms;
        char ended[LOG_LINES_TEXT_SIZE];
        if (strncmp(entry.text, OLD_TEXT_VMM_ENDED, strlen(OLD_TEXT_VMM_ENDED)) == 0) { /* it may run elsewhere */
            (void)snprintf(ended, sizeof(ended), "the VM's process on %s has exited: %.900s", query->host,
                           entry.text + strlen(OLD_TEXT_VMM_ENDED));
            entry.text = ended;
        }
        log_lines_add(query, &entry, lines);
    }
}

static uint64_t journal_number(const json_t *record, const char *field, uint64_t fallback)
{
    const char *text = json_string_value(json_object_get(record, field));
    return text != NULL ? strtoull(text, NULL, 10) : fallback;
}

/* The journal gives a message that is not printable as an array of bytes. */
static void add_record(const struct log_query *query, const json_t *record, json_t *lines)
{
    const json_t *message = json_object_get(record, "MESSAGE");
    char bytes[LOG_LINES_TEXT_SIZE] = "";
    for (size_t i = 0; i < json_array_size(message) && i < sizeof(bytes) - 1; i++) {
        bytes[i] = (char)json_integer_value(json_array_get(message, i));
    }
    uint64_t priority = journal_number(record, "PRIORITY", LOG_LEVEL_INFO);
    priority = priority < LOG_LEVEL_ERROR ? LOG_LEVEL_ERROR : priority;
    const struct log_entry entry = {.unix_ms = journal_number(record, "__REALTIME_TIMESTAMP", 0) / 1000,
                                    .level = priority > LOG_LEVEL_DEBUG ? LOG_LEVEL_DEBUG : (enum log_level)priority,
                                    .text = json_is_string(message) ? json_string_value(message) : bytes};
    log_lines_add(query, &entry, lines);
}

void log_lines_of_journal(const struct log_query *query, char *text, json_t *lines)
{
    for (size_t size = strlen(text); size > 0;) {
        char *newline = memrchr(text, '\n', size);
        json_t *record = json_loads(newline != NULL ? newline + 1 : text, 0, NULL);
        add_record(query, record, lines);
        json_decref(record);
        size = newline != NULL ? (size_t)(newline - text) : 0;
        text[size] = '\0';
    }
}

/* Takes `text`, which may be NULL. */
static void add_vmm_text(const struct log_query *query, char *text, json_t *lines)
{
    if (text != NULL) {
        log_text_drop_vm_names(text);
        log_lines_of_text(query, text, lines);
        free(text);
    }
}

void log_lines_of_vm(const struct log_query *query, const char *run_directory, uint64_t vm_id, json_t *lines)
{
    char pattern[LIMIT_PATH_SIZE + OPTION_SIZE];
    glob_t found = {0};
    add_vmm_text(query, log_file_kept(run_directory, vm_id), lines);
    (void)snprintf(pattern, sizeof(pattern), "%s/vms/%" PRIu64 ".*/vmm.log", run_directory, vm_id);
    size_t count = glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    for (size_t i = 0; i < count; i++) {
        add_vmm_text(query, log_file_tail(found.gl_pathv[i], VM_BYTES), lines);
    }
    globfree(&found);
}

/* The newest lines come first, so a full buffer loses the oldest. */
static int read_journal(const struct log_query *query, char *ret_text, struct error *err)
{
    char count[OPTION_SIZE];
    char priority[OPTION_SIZE];
    char until[OPTION_SIZE];
    char since[OPTION_SIZE];
    (void)snprintf(since, sizeof(since), "--since=@%" PRIu64, query->since_unix_ms / MS_PER_S);
    (void)snprintf(count, sizeof(count), "--lines=%" PRIu64, query->limit);
    (void)snprintf(priority, sizeof(priority), "--priority=%d", (int)query->level);
    (void)snprintf(until, sizeof(until), "--until=@%" PRIu64 ".%03u999", query->until_unix_ms / MS_PER_S,
                   (unsigned)(query->until_unix_ms % MS_PER_S));
    const char *const arguments[] = {"journalctl",
                                     "--no-pager",
                                     "--quiet",
                                     "--reverse",
                                     "--output=json",
                                     "--output-fields=MESSAGE,PRIORITY",
                                     "--unit=droverd",
                                     "--unit=droverd-witness",
                                     "--unit=drover-guests",
                                     "--unit=drover-kernel-trial",
                                     since,
                                     count,
                                     priority,
                                     query->until_unix_ms != 0 ? until : NULL,
                                     NULL};
    struct error cause = {0};
    int rv = process_tool_run(&(struct process_tool){.arguments = arguments, .limit_ms = JOURNAL_MS}, ret_text,
                              HOST_BYTES, &cause);
    if (rv != 0) {
        return error_refuse(
            err, DROVER_EWRONGSTATE, "log_unavailable",
            "cannot read the journal of host '%s{host}': %.100s: read the output of droverd on the host", query->host,
            rv == -ENOENT ? "journalctl is not installed" : cause.text);
    }
    return 0;
}

int log_lines_of_host(const struct log_query *query, json_t *lines, struct error *err)
{
    char *text = log_file_tail("/proc/self/fd/2", HOST_BYTES);
    if (text != NULL) {
        log_lines_of_text(query, text, lines);
        free(text);
        return 0;
    }
    text = calloc(1, HOST_BYTES);
    if (text == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    int rv = read_journal(query, text, err);
    if (rv == 0) {
        log_lines_of_journal(query, text, lines);
    }
    free(text);
    return rv;
}

static json_int_t time_of(const json_t *line)
{
    return json_integer_value(json_object_get(line, "unix_ms"));
}

void log_lines_sort(json_t *lines)
{
    for (size_t i = 1; i < json_array_size(lines); i++) {
        json_t *line = json_array_get(lines, i);
        size_t to = i;
        while (to > 0 && time_of(json_array_get(lines, to - 1)) > time_of(line)) {
            to--;
        }
        if (to < i && json_array_insert(lines, to, line) == 0) {
            (void)json_array_remove(lines, i + 1);
        }
    }
}

json_t *log_lines_merge(const json_t *one, const json_t *other, size_t limit)
{
    json_t *merged = json_array();
    size_t i = 0;
    size_t k = 0;
    for (size_t left = json_array_size(one) + json_array_size(other); left > 0; left--) {
        json_t *first = json_array_get(one, i);
        json_t *second = json_array_get(other, k);
        bool takes_first = second == NULL || (first != NULL && time_of(first) <= time_of(second));
        i += takes_first;
        k += !takes_first;
        if (left <= limit) {
            (void)json_array_append(merged, takes_first ? first : second);
        }
    }
    return merged;
}
