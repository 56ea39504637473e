/* SPDX-License-Identifier: Apache-2.0 */
/* droverd's settings: file, command line, defaults. */
#include "node-agent/config/config.h"

#include <arpa/inet.h>
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/formats/encoding.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/id.h"
#include "base/formats/size.h"
#include "consensus/placement/memory_budget.h"
#include "consensus/state/monitor/host_networks.h"
#include "fencing/timing.h"
#include "node-agent/config/own_ips.h"

#define LINE_SIZE_MAX  2048
#define LINE_COUNT_MAX 1000
#define FILE_SIZE_MAX  (2 * LINE_SIZE_MAX * LINE_COUNT_MAX)
#define CONFIG_SECONDS_MAX 86400u

enum setting_kind {
    SETTING_NAME,    /* of a host */
    SETTING_ADDRESS, /* HOST:PORT */
    SETTING_IP,
    SETTING_PATH,    /* absolute */
    SETTING_TEXT,
    SETTING_MS,
    SETTING_SECONDS,
    SETTING_STALL, /* seconds: 0, or at least CONFIG_STORAGE_STALL_S */
    SETTING_BYTES,
    SETTING_RATE,
    SETTING_BOOL,
    SETTING_NETWORKS, /* IP addresses, some with "/BITS", with blanks or commas between them */
    SETTING_IPS,      /* the same without "/BITS", and only a few */
};

struct setting {
    const char *key;
    enum setting_kind kind;
    size_t offset, size;
    const char *value_name, *help;
};

#define SETTING(key, kind, field, value_name, help)                                      \
    {                                                                                    \
        key, kind, offsetof(struct agent_config, field),                                 \
            sizeof(((struct agent_config *)NULL)->field), value_name, help               \
    }

static const struct setting settings[] = {
    SETTING("name", SETTING_NAME, name, "NAME",
            "name of this host in the cluster [its hostname]"),
    SETTING("address", SETTING_ADDRESS, address, "HOST:PORT",
            "address at which the other hosts reach this one [address of the default route, port 7400]"),
    SETTING("address2", SETTING_IP, address2, "IP",
            "address of this host on a second switch, used if the first network fails [none]"),
    SETTING("listen", SETTING_ADDRESS, listen, "IP:PORT",
            "address to listen on [same as address]"),
    SETTING("api-address", SETTING_ADDRESS, api_address, "HOST:PORT",
            "address of the API (TLS) [the host of address, port 7401]"),
    SETTING("web-address", SETTING_TEXT, web_address, "HOST:PORT|none",
            "address of the web UI [the host of api-address, port 7443]"),
    SETTING("trusted-proxies", SETTING_NETWORKS, trusted_proxies, "IP[/BITS]...",
            "reverse proxies whose X-Forwarded-For and X-Forwarded-Host headers are trusted [none]"),
    SETTING("state-dir", SETTING_PATH, state_dir, "DIR",
            "keys, certificates and the replicated log [/var/lib/drover]"),
    SETTING("run-dir", SETTING_PATH, run_dir, "DIR",
            "sockets, and one directory per VM [/run/drover]"),
    SETTING("vmm-path", SETTING_PATH, vmm_path, "FILE",
            "path of drover-vmm [next to droverd, else in PATH]"),
    SETTING("bridge", SETTING_TEXT, bridge, "NAME",
            "default bridge for NICs [none]"),
    SETTING("watchdog", SETTING_TEXT, watchdog, "DEVICE|none",
            "watchdog device [/dev/watchdog]"),
    SETTING("lease-ms", SETTING_MS, lease_ms, "MS",
            "lease duration of a cluster that is created on this host [5000]"),
    SETTING("memory-reserve", SETTING_BYTES, memory_reserve_bytes, "SIZE",
            "memory reserved for the host [2G + 2 %; 512M in a failover]"),
    SETTING("migration-address", SETTING_IPS, migration_address, "IP...",
            "addresses for incoming migrations [the fastest of address, disk-address and address2]"),
    SETTING("migration-bandwidth", SETTING_RATE, move_bandwidth, "SIZE",
            "limit for outgoing migrations in bytes per second, 0: none [3/4 of the NIC speed]"),
    SETTING("rdma-address", SETTING_TEXT, rdma_address, "IP",
            "address for incoming migrations over RDMA [the first migration-address, or the host of address]"),
    SETTING("shutdown-move", SETTING_SECONDS, shutdown_move_s, "SECONDS",
            "time allowed for migrating VMs away before a host shutdown [300]"),
    SETTING("shutdown-stop", SETTING_SECONDS, shutdown_stop_s, "SECONDS",
            "time allowed for the remaining VMs to shut down [600]"),
    SETTING("start-pause", SETTING_SECONDS, start_pause_s, "SECONDS",
            "delay between two VM starts [1]"),
    SETTING("storage-timeout", SETTING_STALL, storage_timeout_s, "SECONDS",
            "time for which the storage pool may hang before its VMs fail over, 0: no limit [120]"),
    SETTING("health-every", SETTING_SECONDS, health_every_s, "SECONDS",
            "interval of the hardware health check, 0: never [300]"),
    SETTING("health-ignore", SETTING_TEXT, health_ignore, "WORD,...",
            "alert kinds, component names or serial numbers to ignore [none]"),
    SETTING("disk-address", SETTING_TEXT, disk_address, "IP",
            "address for disk replication [the host of address]"),
    SETTING("no-disks", SETTING_BOOL, no_disks, NULL,
            "store no cluster disks on this host"),
    SETTING("witness", SETTING_BOOL, witness, NULL, "vote, but run no VMs"),
    SETTING("debug", SETTING_BOOL, debug, NULL, "log debug messages"),
};
#define SETTING_COUNT (sizeof(settings) / sizeof(settings[0]))
static_assert(SETTING_COUNT <= 32, "a bit for each in agent_config.given");

/* Of earlier releases, which did nothing with them: a configuration file that has one is
 * still good. */
static const char *const obsolete[] = {"api-token-file"};

static int parse_bool(const char *value, bool *ret_value)
{
    if (strcmp(value, "yes") == 0 || strcmp(value, "true") == 0 ||
        strcmp(value, "on") == 0) {
        *ret_value = true;
        return 0;
    }
    if (strcmp(value, "no") == 0 || strcmp(value, "false") == 0 ||
        strcmp(value, "off") == 0) {
        *ret_value = false;
        return 0;
    }
    return DROVER_EBADINPUT;
}

static bool is_network(const char *text)
{
    char address[INET6_ADDRSTRLEN + 1];
    struct in6_addr parsed;
    size_t size = strcspn(text, "/");
    (void)snprintf(address, sizeof(address), "%.*s", (int)size, text);
    int most = inet_pton(AF_INET, address, &parsed) == 1 ? 32 : inet_pton(AF_INET6, address, &parsed) == 1 ? 128 : -1;
    const char *bits = text[size] == '/' ? text + size + 1 : "0";
    return most > 0 && size < sizeof(address) && strspn(bits, "0123456789") == strlen(bits) && bits[0] != '\0' && strlen(bits) <= 3 &&
           atoi(bits) <= most;
}

/* As HAProxy wants them: with blanks. */
static int set_networks(const struct setting *setting, const char *value, char *at, const char *where, struct error *err)
{
    char word[64];
    size_t used = 0;
    at[0] = '\0';
    for (value += strspn(value, " ,\t"); *value != '\0'; value += strspn(value, " ,\t")) {
        size_t size = strcspn(value, " ,\t");
        (void)snprintf(word, sizeof(word), "%.*s", (int)size, value);
        if (size >= sizeof(word) || !is_network(word)) {
            return error_set(err, DROVER_EBADINPUT,
                             "%s: %s '%s': specify IP addresses such as 10.0.0.9, or networks such as 10.0.0.0/24",
                             where, setting->key, word);
        }
        if (used + size + 2 > setting->size) {
            return error_set(err, DROVER_EBADINPUT, "%s: %s is too long: specify networks instead of addresses", where,
                             setting->key);
        }
        used += (size_t)snprintf(at + used, setting->size - used, "%s%s", used > 0 ? " " : "", word);
        value += size;
    }
    return 0;
}

static int set_ips(const struct setting *setting, const char *value, char *at, const char *where, struct error *err)
{
    unsigned count = 1;
    bool valid = strchr(value, '/') == NULL && set_networks(setting, value, at, where, NULL) == 0;
    for (const char *blank = strchr(at, ' '); blank != NULL; blank = strchr(blank + 1, ' ')) {
        count++;
    }
    if (!valid || count > HOST_NETWORKS_DEDICATED_MAX) {
        return error_set(err, DROVER_EBADINPUT, "%s: %s '%s': specify up to %u IP addresses of this host, such as 10.9.0.1",
                         where, setting->key, value, HOST_NETWORKS_DEDICATED_MAX);
    }
    return 0;
}

static int set_text(const struct setting *setting, char *at, const char *value,
                    const char *where, struct error *err)
{
    if (strlen(value) >= setting->size) {
        return error_set(err, DROVER_EBADINPUT,
                         "%s: %s exceeds %zu characters: shorten it", where,
                         setting->key, setting->size - 1);
    }
    if (setting->kind == SETTING_NAME && !id_name_valid(value)) {
        return error_set(err, DROVER_EBADINPUT,
                         "%s: name '%s': use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or digit",
                         where, value);
    }
    if (setting->kind == SETTING_IP && !own_ips_is_ip(value)) {
        return error_set(err, DROVER_EBADINPUT, "%s: %s '%s': specify an IP address of this host, such as 10.9.0.1",
                         where, setting->key, value);
    }
    if (setting->kind == SETTING_PATH && value[0] != '/') {
        return error_set(err, DROVER_EBADINPUT, "%s: %s '%s': specify an absolute path",
                         where, setting->key, value);
    }
    if (setting->kind == SETTING_ADDRESS) {
        char host[LIMIT_ADDRESS_SIZE];
        unsigned port = 0;
        unsigned default_port = strcmp(setting->key, "api-address") == 0
                                    ? CONFIG_API_PORT_DEFAULT
                                    : CONFIG_PEER_PORT_DEFAULT;
        struct error why = {0};
        if (config_split_address(value, default_port, host, &port, &why) != 0) {
            return error_set(err, DROVER_EBADINPUT, "%s: %s: %s", where, setting->key,
                             why.text);
        }
        if (config_join_address(host, port, at, setting->size) != 0) {
            return error_set(err, DROVER_EBADINPUT, "%s: %s is too long: shorten it",
                             where, setting->key);
        }
        return 0;
    }
    (void)snprintf(at, setting->size, "%s", value);
    return 0;
}

bool config_given(const struct agent_config *config, const char *key)
{
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        if (strcmp(settings[i].key, key) == 0) {
            return (config->given >> i & 1) != 0;
        }
    }
    return false;
}

int config_set(struct agent_config *config, const char *key, const char *value,
               const char *where, struct error *err)
{
    const struct setting *setting = NULL;
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        if (strcmp(settings[i].key, key) == 0) {
            setting = &settings[i];
        }
    }
    for (size_t i = 0; i < sizeof(obsolete) / sizeof(obsolete[0]); i++) {
        if (strcmp(obsolete[i], key) == 0) {
            return 0;
        }
    }
    if (setting == NULL) {
        return error_set(err, DROVER_EBADINPUT,
                         "%s: unknown setting '%s': see droverd --help", where, key);
    }
    config->given |= UINT32_C(1) << (setting - settings);
    char *at = (char *)config + setting->offset;
    uint64_t number = 0;
    struct error doubt = {0};
    switch (setting->kind) {
    case SETTING_BOOL:
        if (parse_bool(value, (bool *)at) != 0) {
            return error_set(err, DROVER_EBADINPUT, "%s: %s: specify yes or no, not '%s'",
                             where, key, value);
        }
        return 0;
    case SETTING_NETWORKS:
        return set_networks(setting, value, at, where, err);
    case SETTING_IPS:
        return set_ips(setting, value, at, where, err);
    case SETTING_BYTES:
        if (size_read(value, 'B', (uint64_t *)at, &doubt) != 0) {
            return error_set(err, DROVER_EBADINPUT, "%s: %s '%s': %s", where, key, value,
                             doubt.text[0] != '\0' ? doubt.text : "specify a size such as 512M or 2G");
        }
        return 0;
    case SETTING_RATE:
        if (size_read_rate(strcmp(value, "none") == 0 ? "0" : value, 'B', (uint64_t *)at, &doubt) != 0) {
            return error_set(err, DROVER_EBADINPUT, "%s: %s '%s': %s", where, key, value,
                             doubt.text[0] != '\0' ? doubt.text : "specify a rate such as 100M (bytes per second) or 800Mbit");
        }
        return 0;
    case SETTING_MS:
        if (size_read(value, 'B', &number, NULL) != 0 || number < TIMING_LEASE_MS_MIN ||
            number > TIMING_LEASE_MS_MAX) {
            return error_set(err, DROVER_EBADINPUT,
                             "%s: %s '%s': specify %u to %u milliseconds", where, key,
                             value, TIMING_LEASE_MS_MIN, TIMING_LEASE_MS_MAX);
        }
        *(uint32_t *)at = (uint32_t)number;
        return 0;
    case SETTING_SECONDS:
        if (size_read(value, 'B', &number, NULL) != 0 || number > CONFIG_SECONDS_MAX) {
            return error_set(err, DROVER_EBADINPUT,
                             "%s: %s '%s': specify 0 to %u seconds", where, key, value,
                             CONFIG_SECONDS_MAX);
        }
        *(uint32_t *)at = (uint32_t)number;
        return 0;
    case SETTING_STALL:
        if (size_read(value, 'B', &number, NULL) != 0 || number > CONFIG_SECONDS_MAX ||
            (number != 0 && number < CONFIG_STORAGE_STALL_S)) {
            return error_set(err, DROVER_EBADINPUT, "%s: %s '%s': specify %u to %u seconds, or 0 for no limit", where,
                             key, value, CONFIG_STORAGE_STALL_S, CONFIG_SECONDS_MAX);
        }
        *(uint32_t *)at = (uint32_t)number;
        return 0;
    default:
        return set_text(setting, at, value, where, err);
    }
}

int config_split_address(const char *text, unsigned default_port,
                         char ret_host[LIMIT_ADDRESS_SIZE], unsigned *ret_port,
                         struct error *err)
{
    const char *host = text;
    const char *after = NULL;
    size_t host_size = 0;
    if (*text == '[') {
        host = text + 1;
        after = strchr(host, ']');
        host_size = after == NULL ? 0 : (size_t)(after++ - host);
    } else {
        host_size = strcspn(text, ":");
        after = text + host_size;
    }
    if (host_size == 0 || host_size >= LIMIT_ADDRESS_SIZE || after == NULL ||
        (*after != '\0' && *after != ':') || strcspn(host, " \t/") < host_size) {
        return error_set(err, DROVER_EBADINPUT,
                         "'%.100s': specify HOST:PORT or [IPV6]:PORT", text);
    }
    unsigned long port = default_port;
    if (*after == ':') {
        char *end = NULL;
        errno = 0;
        port = isdigit((unsigned char)after[1]) ? strtoul(after + 1, &end, 10) : 0;
        if (errno != 0 || port == 0 || port > 65535 || *end != '\0') {
            return error_set(err, DROVER_EBADINPUT,
                             "'%.100s': the port must be a number from 1 to 65535", text);
        }
    }
    memcpy(ret_host, host, host_size);
    ret_host[host_size] = '\0';
    *ret_port = (unsigned)port;
    return 0;
}

int config_join_address(const char *host, unsigned port, char *ret_text, size_t size)
{
    bool v6 = strchr(host, ':') != NULL;
    char text[LIMIT_ADDRESS_SIZE + 16];
    int used = snprintf(text, sizeof(text), "%s%s%s:%u", v6 ? "[" : "", host,
                        v6 ? "]" : "", port);
    if (used < 0 || (size_t)used >= size || (size_t)used >= sizeof(text)) {
        return DROVER_ELIMIT;
    }
    memcpy(ret_text, text, (size_t)used + 1);
    return 0;
}

/* ---- the file ---- */

static char *trim(char *text)
{
    while (isspace((unsigned char)*text)) {
        text++;
    }
    size_t size = strlen(text);
    while (size > 0 && isspace((unsigned char)text[size - 1])) {
        text[--size] = '\0';
    }
    return text;
}

/* "VALUE", VALUE # remark. A '#' belongs to the value unless a blank is before it. */
static char *without_remark(char *text)
{
    char *end = text[0] == '"' ? strchr(text + 1, '"') : NULL;
    char *after = end != NULL ? trim(end + 1) : NULL;
    if (after != NULL && (*after == '\0' || *after == '#')) {
        *end = '\0';
        return text + 1;
    }
    for (char *at = text; *at != '\0'; at++) {
        if (*at == '#' && (at == text || isspace((unsigned char)at[-1]))) {
            *at = '\0';
            break;
        }
    }
    return trim(text);
}

static int load_line(struct agent_config *config, char *line, const char *where,
                     struct error *err)
{
    char *text = trim(line);
    if (*text == '\0' || *text == '#') {
        return 0;
    }
    char *equals = strchr(text, '=');
    if (equals == NULL) {
        return error_set(err, DROVER_EBADINPUT, "%s: '%.60s': expected KEY = VALUE", where,
                         text);
    }
    *equals = '\0';
    return config_set(config, trim(text), without_remark(trim(equals + 1)), where, err);
}

static void close_file(FILE **file)
{
    if (*file != NULL) {
        (void)fclose(*file); /* only read */
    }
}

/* The whole file as a text, whatever editor has saved it. */
static int read_file(const char *path, bool must_exist, struct buffer *text, struct error *err)
{
    CLEANUP(close_file) FILE *file = fopen(path, "re");
    if (file == NULL) {
        if (errno == ENOENT && !must_exist) {
            return 0;
        }
        int code = -errno;
        return error_set(err, code, "%s: cannot be read: %s", path, strerror(errno));
    }
    CLEANUP(buffer_done) struct buffer raw;
    buffer_init(&raw, FILE_SIZE_MAX);
    char part[4096];
    size_t got;
    int rv = 0;
    while (rv == 0 && (got = fread(part, 1, sizeof(part), file)) > 0) {
        rv = buffer_append(&raw, part, got);
    }
    if (ferror(file)) {
        return error_set(err, -EIO, "%s: cannot be read: check that it is a regular file", path);
    }
    rv = rv != 0 ? rv : encoding_to_utf8(raw.data, raw.size, text);
    rv = rv != 0 ? rv : buffer_append(text, "", 1);
    return rv == 0 ? 0
                   : error_set(err, DROVER_EBADINPUT,
                               "%s: cannot be read: %s: check that it is a droverd configuration file", path,
                               err_text(rv));
}

static int load_file(struct agent_config *config, const char *path, bool must_exist,
                     struct error *err)
{
    CLEANUP(buffer_done) struct buffer text = {0};
    int rv = read_file(path, must_exist, &text, err);
    char *rest = (char *)text.data;
    for (unsigned number = 1; rv == 0 && rest != NULL; number++) {
        char where[LIMIT_PATH_SIZE + 16];
        char *line = strsep(&rest, "\n");
        (void)snprintf(where, sizeof(where), "%s:%u", path, number);
        if ((number > LINE_COUNT_MAX && *line != '\0') || strlen(line) >= LINE_SIZE_MAX) {
            return error_set(
                err, DROVER_EBADINPUT,
                "%s: the line or the file is too long: check that it is a droverd configuration file",
                where);
        }
        rv = load_line(config, line, where, err);
    }
    return rv;
}

/* ---- the command line ---- */

static int apply_option(struct agent_config *config, int argc, char **argv, int *index,
                        struct error *err)
{
    const char *option = argv[*index];
    char key[64];
    if (strncmp(option, "--", 2) != 0 || strlen(option) >= sizeof(key)) {
        return error_set(err, DROVER_EBADINPUT,
                         "'%.60s': unknown option: see droverd --help", option);
    }
    (void)snprintf(key, sizeof(key), "%s", option + 2);
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        if (strcmp(settings[i].key, key) != 0) {
            continue;
        }
        if (settings[i].kind == SETTING_BOOL) {
            return config_set(config, key, "yes", option, err);
        }
        if (*index + 1 >= argc) {
            return error_set(err, DROVER_EBADINPUT, "%s: a value is missing: %s %s",
                             option, option, settings[i].value_name);
        }
        return config_set(config, key, argv[++*index], option, err);
    }
    return error_set(err, DROVER_EBADINPUT, "'%s': unknown option: see droverd --help",
                     option);
}

/* --config must be known before the rest. */
static int find_file(int argc, char **argv, const char **ret_path, struct error *err)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--config") != 0) {
            continue;
        }
        if (i + 1 >= argc) {
            return error_set(err, DROVER_EBADINPUT,
                             "--config: a value is missing: --config FILE");
        }
        *ret_path = argv[i + 1];
    }
    return 0;
}

static enum config_action action_of(const char *option)
{
    if (strcmp(option, "--help") == 0 || strcmp(option, "-h") == 0) {
        return CONFIG_ACTION_HELP;
    }
    if (strcmp(option, "--version") == 0) {
        return CONFIG_ACTION_VERSION;
    }
    if (strcmp(option, "--validate") == 0) {
        return CONFIG_ACTION_VALIDATE;
    }
    return strcmp(option, "--print-timing") == 0 ? CONFIG_ACTION_PRINT_TIMING
                                                 : CONFIG_ACTION_RUN;
}

int config_load(int argc, char **argv, struct agent_config *ret_config,
                enum config_action *ret_action, struct error *err)
{
    struct agent_config config = {
        .state_dir = "/var/lib/drover",
        .run_dir = "/run/drover",
        .watchdog = "/dev/watchdog",
        .lease_ms = TIMING_LEASE_MS_DEFAULT,
        .memory_reserve_bytes = CONFIG_MEMORY_RESERVE_AUTO,
        .move_bandwidth = CONFIG_MOVE_BANDWIDTH_AUTO,
        .shutdown_move_s = 300,
        .shutdown_stop_s = LIMIT_STOP_S,
        .start_pause_s = 1,
        .storage_timeout_s = 120, /* the kernel resets an NVMe controller after 60 s, and a MegaRAID after 90 s */
        .health_every_s = 300,
    };
    enum config_action action = CONFIG_ACTION_RUN;
    for (int i = 1; i < argc; i++) {
        if (action_of(argv[i]) != CONFIG_ACTION_RUN) {
            action = action_of(argv[i]);
        }
    }
    const char *path = NULL;
    int rv = 0;
    if (action == CONFIG_ACTION_RUN || action == CONFIG_ACTION_PRINT_TIMING || action == CONFIG_ACTION_VALIDATE) {
        rv = find_file(argc, argv, &path, err);
        rv = rv != 0 ? rv
                     : load_file(&config, path != NULL ? path : CONFIG_PATH_DEFAULT,
                                 path != NULL, err);
        for (int i = 1; rv == 0 && i < argc; i++) {
            if (strcmp(argv[i], "--config") == 0) {
                i++;
            } else if (action_of(argv[i]) == CONFIG_ACTION_RUN) {
                rv = apply_option(&config, argc, argv, &i, err);
            }
        }
    }
    if (rv == 0 && action == CONFIG_ACTION_RUN) {
        rv = config_fill_defaults(&config, err);
    }
    if (rv == 0) {
        *ret_config = config;
        *ret_action = action;
    }
    return rv;
}

int config_help(char *text, size_t size)
{
    int used =
        snprintf(text, size,
                 "droverd runs on every host of a Drover cluster. It replicates the cluster state, runs the\nhost's "
                 "virtual machines and serves the API and the web UI.\n\nusage: droverd [--config FILE] [--SETTING "
                 "VALUE]...\n       droverd --validate [--config FILE]\n       droverd --print-timing [--lease-ms MS]\n"
                 "       droverd --version | "
                 "--help\n\nSettings are read from %s as KEY = VALUE. The command line overrides them:\n\n",
                 CONFIG_PATH_DEFAULT);
    for (size_t i = 0; i < SETTING_COUNT && used >= 0 && (size_t)used < size; i++) {
        char option[64];
        (void)snprintf(option, sizeof(option), "--%s %s", settings[i].key,
                       settings[i].value_name != NULL ? settings[i].value_name : "");
        used += snprintf(text + used, size - (size_t)used, "  %-26s %s\n", option,
                         settings[i].help);
    }
    if (used >= 0 && (size_t)used < size) {
        used += snprintf(text + used, size - (size_t)used,
                         "\nTo create a cluster, run `drover cluster init` on the first host. To add a host, "
                         "run\n`drover cluster token` on a member and `drover cluster join TOKEN` on the new host.\n");
    }
    return used;
}

struct config_memory config_memory_for_vms(const struct agent_config *config, uint64_t total_bytes)
{
    bool automatic = config->memory_reserve_bytes == CONFIG_MEMORY_RESERVE_AUTO;
    uint64_t reserve_bytes = automatic ? CONFIG_MEMORY_RESERVE_LEAST : config->memory_reserve_bytes;
    return (struct config_memory){.limit_bytes = total_bytes > reserve_bytes ? total_bytes - reserve_bytes : 0,
                                  .budget_bytes = automatic ? memory_budget_of_host(total_bytes) : 0};
}
