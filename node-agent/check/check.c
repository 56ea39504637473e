/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/check/check.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/process_tool.h"
#include "base/text.h"
#include "node-agent/check/check_private.h"
#include "node-agent/peers/join_token.h"

#define EXIT_USAGE    2
#define TEXT_SIZE     512u
#define TOKEN_BEGIN   "drover1."
#define ARGUMENTS_MAX 64

struct order {
    const char *with[CHECK_WITH_MAX], *devices[CHECK_WITH_MAX], *migration_peers[CHECK_WITH_MAX];
    size_t with_count, device_count, migration_count;
    const char *settings[ARGUMENTS_MAX]; /* for config_load() */
    int setting_count;
    bool quick;
};

void check_add(struct check *check, const char *what, enum check_state state, const char *format, ...)
{
    static const char *const states[] = {"good", "weak", "bad"};
    char text[TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments); /* a longer one is cut */
    va_end(arguments);
    text_plain(text);
    json_t *one = json_pack("{s:s, s:s}", "what", what, "state", states[state]);
    json_t *said = json_string(text);
    (void)json_object_set_new(one, "text",
                              said != NULL ? said : json_string("?")); /* NULL: what a tool said is no UTF-8 */
    (void)json_array_append_new(check->found, one);
}

bool check_read_line(const struct check *check, char ret_line[CHECK_LINE_SIZE], const char *format, ...)
{
    char name[LIMIT_PATH_SIZE], path[LIMIT_PATH_SIZE * 2];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(name, sizeof(name), format, arguments);
    va_end(arguments);
    (void)snprintf(path, sizeof(path), "%s%s", check->root, name);
    return file_read_line(path, ret_line, CHECK_LINE_SIZE);
}

static void close_folder(DIR **folder)
{
    if (*folder != NULL) {
        (void)closedir(*folder); /* was only read */
    }
}

static bool holds(const char *process, const char *link)
{
    char path[300], target[LIMIT_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/proc/%s/fd", process);
    CLEANUP(close_folder) DIR *files = opendir(path);
    const struct dirent *entry;
    while (files != NULL && (entry = readdir(files)) != NULL) {
        ssize_t size = readlinkat(dirfd(files), entry->d_name, target, sizeof(target) - 1);
        target[size > 0 ? size : 0] = '\0';
        if (strcmp(target, link) == 0) {
            return true;
        }
    }
    return false;
}

bool check_find_holder(const char *link, char ret_name[32])
{
    static const struct check host = {.root = ""};
    CLEANUP(close_folder) DIR *processes = opendir("/proc");
    const struct dirent *entry;
    while (processes != NULL && (entry = readdir(processes)) != NULL) {
        char line[CHECK_LINE_SIZE];
        if (isdigit((unsigned char)entry->d_name[0]) && holds(entry->d_name, link) &&
            check_read_line(&host, line, "/proc/%s/comm", entry->d_name)) {
            (void)snprintf(ret_name, 32, "%.31s", line);
            return true;
        }
    }
    return false;
}

int check_ask_tool(const char *const arguments[], uint32_t limit_ms, char *ret_text, size_t size)
{
    struct error err = {0};
    ret_text[0] = '\0';
    const struct process_tool tool = {.arguments = arguments, .limit_ms = limit_ms};
    return process_tool_run(&tool, ret_text, size, &err);
}

static int parse(int argc, char **argv, struct order *ret_order)
{
    struct order order = {.settings = {"droverd", "--print-timing"}, .setting_count = 2};
    for (int i = 2; i < argc; i++) {
        bool with = strcmp(argv[i], "--with") == 0, device = strcmp(argv[i], "--device") == 0;
        size_t count = with ? order.with_count : order.device_count;
        if (strcmp(argv[i], "--quick") == 0) {
            order.quick = true;
        } else if ((with || device) && (i + 1 == argc || count == CHECK_WITH_MAX)) {
            (void)fprintf(stderr, "droverd: %s takes one value, and can be repeated at most %u times\n", argv[i],
                          CHECK_WITH_MAX);
            return EXIT_USAGE;
        } else if (with) {
            order.with[order.with_count++] = argv[++i];
        } else if (device) {
            order.devices[order.device_count++] = argv[++i];
        } else if (strcmp(argv[i], "--migration-peer") == 0 && i + 1 < argc && order.migration_count < CHECK_WITH_MAX) {
            order.migration_peers[order.migration_count++] = argv[++i];
        } else if (order.setting_count < ARGUMENTS_MAX) {
            order.settings[order.setting_count++] = argv[i];
        }
    }
    *ret_order = order;
    return 0;
}

/* The hosts that a token names are members: the first one that can be reached lets this server join. */
static int check_all_others(struct check *check, const struct order *order)
{
    for (size_t i = 0; i < order->with_count; i++) {
        struct join_token token;
        struct error err = {0};
        if (strncmp(order->with[i], TOKEN_BEGIN, strlen(TOKEN_BEGIN)) != 0) {
            check_other(check, order->with[i], false);
            continue;
        }
        if (join_token_decode(order->with[i], &token, &err) != 0) {
            (void)fprintf(stderr, "droverd: %s\n", err.text);
            return EXIT_USAGE;
        }
        for (unsigned j = 0; j < token.address_count; j++) {
            check_other(check, token.addresses[j], true);
        }
    }
    return 0;
}

static int check_all(struct check *check, const struct order *order)
{
    check_system(check);
    check_processor(check);
    check_memory(check);
    check_room(check);
    check_flushes(check);
    if (order->device_count == 0) {
        check_pool(check);
    }
    for (size_t i = 0; i < order->device_count; i++) {
        check_device(check, order->devices[i]);
    }
    check_modules(check);
    check_kernel(check);
    check_drivers(check);
    check_encryption(check);
    check_watchdog(check);
    check_clock(check);
    check_links(check);
    check_filter(check);
    check_own_ports(check);
    if (!check->quick) {
        check_firmware(check);
        check_bmc(check);
        check_own_name(check);
    }
    check_migration_address(check);
    for (size_t i = 0; i < order->migration_count; i++) {
        check_migration_peer(check, order->migration_peers[i]);
    }
    return check_all_others(check, order);
}

int check_main(int argc, char **argv)
{
    struct order order;
    struct error err = {0};
    enum config_action action; /* what --print-timing stands for: the settings are read, and nothing is looked up */
    struct check check = {.root = "", .found = json_array()};
    int status = parse(argc, argv, &order);
    if (status == 0) {
        check.quick = order.quick;
        if (config_load(order.setting_count, (char **)(uintptr_t)order.settings, &check.config, &action, &err) != 0) {
            check_add(&check, "settings", CHECK_BAD, "droverd would not start: %s", err.text);
        } else {
            status = check_all(&check, &order);
        }
    }
    if (status == 0) {
        json_t *all = json_pack("{s:O}", "checks", check.found);
        (void)json_dumpf(all, stdout, JSON_COMPACT);
        json_decref(all);
        status = fflush(stdout) == 0 ? 0 : EXIT_FAILURE;
    }
    json_decref(check.found);
    return status;
}
