/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/health/health_bmc.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/process_tool.h"
#include "node-agent/health/health_bmc_read.h"
#include "node-agent/health/health_files.h"
#include "node-agent/health/health_redfish.h"
#include "node-agent/power/fence_agent.h"

#define ANSWER_SIZE ((size_t)256 * 1024)
#define URL_SIZE    512u
#define INFO_SIZE   4096u
#define REQUEST_MS  20000u

struct redfish {
    struct fence_redfish bmc;
    char *answer;
    uint64_t end_ms;
};

/* Arguments are public, so the password goes into the environment. */
static int run_ipmitool(const Drover__HostPower *power, const char *const words[], uint64_t end_ms, char *answer,
                        size_t size, struct error *err)
{
    char password[LIMIT_POWER_VALUE_SIZE + 32];
    struct fence_command command = {0};
    uint64_t now_ms = clock_now_ms();
    int rv = fence_command_ipmitool(power, words, &command);
    if (rv != 0) {
        return rv;
    }
    (void)snprintf(password, sizeof(password), "IPMI_PASSWORD=%s", command.password != NULL ? command.password : "");
    const struct process_tool tool = {
        .arguments = command.arguments, .limit_ms = (uint32_t)(end_ms - now_ms), .variables = {password}};
    return now_ms < end_ms ? process_tool_run(&tool, answer, size, err)
                           : error_set(err, -ETIMEDOUT, "it responds too slowly");
}

static void ask_log(const Drover__HostPower *power, uint64_t end_ms, char *answer, json_t *module, json_t *facts)
{
    static const char *const describe[] = {"sel", "info", NULL}, *const list[] = {"sel", "list", NULL};
    char info[INFO_SIZE];
    struct error err = {0};
    int rv = run_ipmitool(power, describe, end_ms, info, sizeof(info), &err);
    rv = rv != 0 ? rv : run_ipmitool(power, list, end_ms, answer, ANSWER_SIZE, &err);
    if (rv != 0 || !health_bmc_read_log(info, answer, module)) {
        (void)json_array_append_new(json_object_get(facts, "disks_unseen"),
                                    health_files_text("memory errors in the BMC's event log: %s",
                                                      rv != 0 ? err.text : "its list is incomplete"));
    }
}

/* -EOPNOTSUPP: the fence agent does not use IPMI. */
static int ask_ipmi(const Drover__HostPower *power, bool thorough, char *answer, json_t *facts, struct error *err)
{
    static const char *const list[] = {"sdr", "elist", NULL};
    uint64_t end_ms = clock_now_ms() + HEALTH_BMC_LIMIT_MS;
    int rv = run_ipmitool(power, list, end_ms, answer, ANSWER_SIZE, err);
    if (rv != 0) {
        return rv;
    }
    health_bmc_read_ipmi(answer, json_object_get(facts, "sensors"));
    /* Listed also when the log is not read, so that its warning stays. */
    json_t *module =
        json_pack("{s:s, s:s, s:b}", "name", "BMC", "part", "memory (see the BMC's event log)", "bmc", true);
    if (thorough) {
        ask_log(power, end_ms, answer, module, facts);
    }
    (void)json_array_append_new(json_object_get(facts, "modules"), module);
    return 0;
}

/* curl's configuration, which keeps the password out of its arguments. NULL: no memory. */
static char *credentials_of(const struct fence_redfish *bmc)
{
    const char *const parts[] = {bmc->username, ":", bmc->password};
    char *text = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);
    if (file == NULL) {
        return NULL;
    }
    (void)fputs("user = \"", file);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        for (const char *at = parts[i]; *at != '\0'; at++) {
            (void)fprintf(file, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
        }
    }
    (void)fputs("\"\n", file);
    if (fclose(file) != 0) { /* reports the errors until now, too */
        free(text);
        return NULL;
    }
    return text;
}

static json_t *get(void *owner, const char *path, struct error *err)
{
    const struct redfish *redfish = owner;
    const struct fence_redfish *bmc = &redfish->bmc;
    char url[URL_SIZE], *answer = redfish->answer;
    uint64_t now_ms = clock_now_ms();
    if (now_ms >= redfish->end_ms) {
        (void)error_set(err, -ETIMEDOUT, "it responds too slowly");
        return NULL;
    }
    uint32_t limit_ms = redfish->end_ms - now_ms < REQUEST_MS ? (uint32_t)(redfish->end_ms - now_ms) : REQUEST_MS;
    bool bare_ipv6 = strchr(bmc->address, ':') != NULL && bmc->address[0] != '[';
    (void)snprintf(url, sizeof(url), "https://%s%s%s:%s%s", bare_ipv6 ? "[" : "", bmc->address, bare_ipv6 ? "]" : "",
                   bmc->port, path);
    const char *const arguments[] = {"curl",     "--disable", "--silent",  "--show-error",
                                     "--fail",   "--globoff", "--noproxy", "*",
                                     "--config", "-",         url,         bmc->insecure ? "--insecure" : NULL,
                                     NULL};
    char *credentials = credentials_of(bmc);
    if (credentials == NULL) {
        (void)error_set(err, -ENOMEM, "out of memory");
        return NULL;
    }
    const struct process_tool tool = {.arguments = arguments, .limit_ms = limit_ms, .input = credentials};
    int rv = process_tool_run(&tool, answer, ANSWER_SIZE, err);
    free(credentials);
    if (rv != 0) {
        return NULL;
    }
    json_t *resource = json_loads(answer, 0, NULL);
    if (resource == NULL) {
        (void)error_set(err, -EIO, "its response is not JSON");
    }
    return resource;
}

void health_bmc_ask(const Drover__HostPower *power, bool thorough, json_t *facts)
{
    struct redfish redfish = {.answer = calloc(1, ANSWER_SIZE), .end_ms = clock_now_ms() + HEALTH_BMC_LIMIT_MS};
    struct error err = {0};
    int rv;
    if (redfish.answer == NULL) {
        rv = error_set(&err, -ENOMEM, "out of memory");
    } else if (fence_redfish_read(power, &redfish.bmc)) {
        const struct health_redfish service = {.system = redfish.bmc.system, .get = get, .owner = &redfish};
        rv = health_redfish_read(&service, json_object_get(facts, "sensors"), &err);
    } else {
        rv = ask_ipmi(power, thorough, redfish.answer, facts, &err);
    }
    free(redfish.answer);
    if (rv != 0 && rv != -EOPNOTSUPP) {
        (void)json_object_set_new(facts, "bmc_unread", json_true());
        (void)json_array_append_new(json_object_get(facts, "unseen"),
                                    health_files_text("the BMC's sensors: %s", err.text));
    }
}
