/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Guests can send network probes, and a VMM that was taken over can write any log. Log lines stay short, plain text.
 *
 * usage: fuzz_logs_probes [COUNT [SEED]]; or with libFuzzer's main(): tests/fuzz/run SECONDS fuzz_logs_probes
 * fuzz-sources: node-agent/network/network_probe.c node-agent/logs/log_entry.c node-agent/logs/log_file.c
 * fuzz-sources: node-agent/logs/log_lines.c node-agent/logs/log_text.c
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node-agent/logs/log_lines.h"
#include "node-agent/network/network_probe.h"

#define COUNT_DEFAULT 50000ul

static json_t *read_lines(void (*parse)(const struct log_query *, char *, json_t *), const void *data, size_t size)
{
    static const struct log_query query = {.host = "n1", .level = LOG_LEVEL_DEBUG, .limit = 3};
    char *text = strndup(data, size);
    json_t *lines = json_array();
    CHECK(text != NULL);
    parse(&query, text, lines);
    free(text);
    CHECK(json_array_size(lines) <= query.limit);
    for (size_t i = 0; i < json_array_size(lines); i++) {
        const char *line = json_string_value(json_object_get(json_array_get(lines, i), "text"));
        CHECK(line != NULL && strlen(line) < LOG_LINES_TEXT_SIZE);
        for (; *line != '\0'; line++) {
            CHECK((unsigned char)*line >= ' ' && *line != '\x7f');
        }
    }
    return lines;
}

static uint32_t take_probe(uint16_t vlan, const void *data, size_t size)
{
    static struct network_probe probe = {.host_ids = {1, 2}, .host_count = 2, .target_count = 1};
    probe.targets[0] = (struct network_probe_target){.bridge = "br0", .vlan = 20};
    memset(probe.targets[0].key, 'k', ID_UUID_SIZE);
    network_probe_take(&probe, "br0", vlan, data, size);
    return probe.targets[0].heard;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_decref(read_lines(log_lines_of_text, data, size));
    json_decref(read_lines(log_lines_of_journal, data, size));
    CHECK(take_probe(20, data, size) <= 2 && take_probe(0, data, size) == 0);
    return 0;
}

#ifndef LIBFUZZER

static const char frame[] = "......source\x88\xb5"
                            "drover\0\1kkkkkkkkkkkkkkkk\0\0\0\0\0\0\0\2";
static const char file[] = "<5>old\n1970-01-01T00:00:01.002Z drover-vmm warn: a\x1b\n";
static const char journal[] = "{\"MESSAGE\":[97,27],\"PRIORITY\":\"4\",\"__REALTIME_TIMESTAMP\":\"1002000\"}\n"
                              "{\"MESSAGE\":\"old\",\"PRIORITY\":\"5\"}\n{\"MESS";

/* Takes `lines`. */
static void check_seed(json_t *lines)
{
    json_t *wanted =
        json_pack("[{s:n, s:s, s:s, s:s}, {s:i, s:s, s:s, s:s}]", "unix_ms", "node", "n1", "level", "notice", "text",
                  "old", "unix_ms", 1002, "node", "n1", "level", "warning", "text", "a?");
    CHECK(json_equal(lines, wanted));
    CHECK(json_array_append(lines, json_array_get(lines, 0)) == 0 && json_array_remove(lines, 0) == 0);
    log_lines_sort(lines);
    CHECK(json_equal(lines, wanted));
    json_decref(wanted);
    json_decref(lines);
}

int main(int argc, char **argv)
{
    static const char *const seeds[] = {frame, file, journal};
    static const size_t sizes[] = {sizeof(frame), sizeof(file), sizeof(journal)};
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : COUNT_DEFAULT;
    srandom(argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 1);
    CHECK(take_probe(20, frame, sizeof(frame)) == 2);
    check_seed(read_lines(log_lines_of_text, file, sizeof(file)));
    check_seed(read_lines(log_lines_of_journal, journal, sizeof(journal)));
    for (unsigned long i = 0; i < count; i++) {
        size_t size = random() % 2 == 0 ? sizes[i % 3] : 1 + ((size_t)random() % sizes[i % 3]);
        uint8_t *data = malloc(size); /* so that a sanitizer sees its end */
        CHECK(data != NULL);
        memcpy(data, seeds[i % 3], size);
        for (long changes = random() % 4; changes > 0; changes--) {
            data[(size_t)random() % size] = (uint8_t)random();
        }
        (void)LLVMFuzzerTestOneInput(data, size); /* always 0 */
        free(data);
    }
    printf("%lu inputs\n", count);
    return 0;
}

#endif
