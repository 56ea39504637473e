/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/power/upsc.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/spec/text.h"
#include "node-agent/child/child_run.h"

#define NUMBER_MAX 1000000

/* The rest of the line that begins with `key`; "": there is none. */
static void find(const char *text, const char *key, char ret_value[UPS_TEXT_SIZE])
{
    char raw[UPS_TEXT_SIZE] = "";
    size_t key_size = strlen(key);
    for (const char *line = text != NULL ? text : ""; *line != '\0' && raw[0] == '\0';) {
        size_t size = strcspn(line, "\n");
        if (size >= key_size && strncmp(line, key, key_size) == 0) {
            (void)snprintf(raw, sizeof(raw), "%.*s", (int)(size - key_size), line + key_size); /* cut is fine */
        }
        line += size + (line[size] == '\n');
    }
    text_for_people(raw, ret_value, UPS_TEXT_SIZE);
}

/* Some drivers print decimals. */
static int32_t find_number(const char *text, const char *key)
{
    char value[UPS_TEXT_SIZE];
    char *end = NULL;
    find(text, key, value);
    long number = strtol(value, &end, 10);
    return end != value && (*end == '\0' || *end == '.') && number >= 0 && number <= NUMBER_MAX ? (int32_t)number : -1;
}

/* Each driver has its own words. APC's serial ones report BT for a weak battery. */
static bool has_failed_test(const char *text)
{
    char result[UPS_TEXT_SIZE];
    find(text, "ups.test.result: ", result);
    return strcasestr(result, "fail") != NULL || strcasestr(result, "and error") != NULL || strcmp(result, "BT") == 0;
}

static const char *remedy_for(const char *error)
{
    if (strstr(error, "Unknown UPS") != NULL) {
        return "'upsc -l HOST' lists the names that the NUT server knows";
    }
    if (strstr(error, "Data stale") != NULL || strstr(error, "Driver not connected") != NULL) {
        return "check the cable to the UPS, and the NUT driver";
    }
    return "check that the NUT server runs, listens on this address, and admits the hosts";
}

static void explain(const struct child_run_end *end, char ret_problem[ERROR_TEXT_SIZE])
{
    char error[UPS_TEXT_SIZE];
    find(end->errors, "Error: ", error);
    if (end->error == -ENOENT) {
        (void)snprintf(ret_problem, ERROR_TEXT_SIZE, "NUT is not installed: run 'apt install nut-client' on each host");
    } else if (end->error == 0 && end->status == 0) {
        (void)snprintf(ret_problem, ERROR_TEXT_SIZE, "it reports no status: check the cable and the NUT driver");
    } else {
        const char *other = end->error == -ETIMEDOUT ? "no reply" : "upsc failed";
        (void)snprintf(ret_problem, ERROR_TEXT_SIZE, "%s: %s", error[0] != '\0' ? error : other, remedy_for(error));
    }
}

bool upsc_parse(const struct child_run_end *end, struct upsc_result *ret_result)
{
    Drover__UpsReading *reading = &ret_result->reading;
    drover__ups_reading__init(reading);
    reading->status = ret_result->status;
    reading->model = ret_result->model;
    find(end->output, "ups.status: ", ret_result->status);
    find(end->output, "ups.model: ", ret_result->model);
    reading->charge_percent = find_number(end->output, "battery.charge: ");
    reading->runtime_s = find_number(end->output, "battery.runtime: ");
    reading->load_percent = find_number(end->output, "ups.load: ");
    reading->test_failed = has_failed_test(end->output);
    ret_result->problem[0] = '\0';
    /* WAIT: the driver has not finished its first poll. */
    if (end->error != 0 || end->status != 0 || !ups_reading_valid(reading) || ups_has_flag(reading, "WAIT")) {
        explain(end, ret_result->problem);
    }
    return ret_result->problem[0] == '\0';
}
