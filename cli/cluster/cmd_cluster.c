/* SPDX-License-Identifier: Apache-2.0 */
/* drover cluster: init, status, set, token, join, remove. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/id.h"
#include "base/formats/size.h"
#include "cli/backup/cmd_backup_schedule.h"
#include "cli/core/options.h"
#include "cli/core/quantity.h"
#include "cli/monitor/broken_paths.h"
#include "cli/monitor/incidents.h"
#include "cli/core/cli.h"
#include "cli/cluster/cmd_leave.h"
#include "cli/storage/disk_protection.h"
#include "cli/host/removed_passwords.h"
#include "cli/host/cmd_node.h"
#include "cli/auth/cmd_user.h"
#include "cli/cluster/cmd_quorum_recovery.h"
#include "cli/cluster/cmd_state_restore.h"
#include "cli/cluster/cmd_cluster.h"

/* As the API judges again. */
#define LEASE_MS_MIN 2000u
#define LEASE_MS_MAX 60000u

enum {
    OPTION_NAME = 1,
    OPTION_ADDRESS,
    OPTION_API_ADDRESS,
    OPTION_ADDRESS2,
    OPTION_LEASE_MS,
    OPTION_WITNESS,
    OPTION_BRIDGE,
    OPTION_VALID,
    OPTION_LOSE_DISKS,
    OPTION_LOSE_MAJORITY
};

static const struct option member_options[] = {
    {"name", required_argument, NULL, OPTION_NAME},
    {"address", required_argument, NULL, OPTION_ADDRESS},
    {"api-address", required_argument, NULL, OPTION_API_ADDRESS},
    {"address2", required_argument, NULL, OPTION_ADDRESS2},
    {"lease-ms", required_argument, NULL, OPTION_LEASE_MS},
    {"witness", no_argument, NULL, OPTION_WITNESS},
    {"bridge", no_argument, NULL, OPTION_BRIDGE},
    {NULL, 0, NULL, 0},
};

/* Reads the options that init and join share into `body`. */
static int parse_member(const char *verb, int argc, char **argv, json_t *body, bool *ret_bridge)
{
    uint64_t number = 0;
    int option;
    while ((option = options_next(argc, argv, ":", member_options, NULL)) != -1) {
        int rv = 0;
        switch (option) {
        case OPTION_NAME:
            rv = json_object_set_new(body, "name", json_string(optarg));
            break;
        case OPTION_ADDRESS:
            rv = json_object_set_new(body, "address", json_string(optarg));
            break;
        case OPTION_API_ADDRESS:
            rv = json_object_set_new(body, "api_address", json_string(optarg));
            break;
        case OPTION_ADDRESS2:
            rv = json_object_set_new(body, "address2", json_string(optarg));
            break;
        case OPTION_LEASE_MS:
            if (cli_parse_number(verb, "--lease-ms", optarg, LEASE_MS_MIN, LEASE_MS_MAX,
                                 &number) != CLI_OK) {
                return CLI_USAGE;
            }
            rv = json_object_set_new(body, "lease_ms", json_integer((json_int_t)number));
            break;
        case OPTION_BRIDGE:
            *ret_bridge = true;
            break;
        case OPTION_WITNESS:
            rv = json_object_set_new(body, "witness", json_true());
            break;
        default:
            return cli_bad_option(verb, argv, option);
        }
        if (rv != 0) {
            return cli_usage(verb, "a value is not valid UTF-8");
        }
    }
    return CLI_OK;
}

static int print_membership(struct cli *cli, json_t *answer, const char *what)
{
    if (cli->json) {
        cli_print_json(answer);
    } else {
        (void)printf("%s %s as host %s (id %" PRIu64 ")\n", what,
                     cli_text(answer, "cluster_id"), cli_text(answer, "name"),
                     cli_number(answer, "host_id"));
    }
    json_decref(answer);
    return CLI_OK;
}

static int run_init(struct cli *cli, int argc, char **argv)
{
    json_t *body = json_object();
    bool bridge = false;
    int status = parse_member("cluster init", argc, argv, body, &bridge);
    if (status == CLI_OK && optind < argc) {
        status = cli_usage("cluster init", "unexpected argument %s", argv[optind]);
    }
    if (status != CLI_OK) {
        json_decref(body);
        return status;
    }
    json_t *answer = NULL;
    bool witness = json_is_true(json_object_get(body, "witness"));
    status = cli_call(cli, "POST", body, &answer, "/cluster/init");
    if (status != CLI_OK) {
        return status;
    }
    json_t *user = cli_user_first(cli);
    if (cli->json && user != NULL) {
        (void)json_object_set(answer, "user", user);
    }
    (void)print_membership(cli, answer, "created cluster");
    if (!cli->json && user != NULL) {
        cli_user_print(user);
    }
    json_decref(user);
    return witness ? CLI_OK : cli_node_bridge_offer(cli, bridge);
}

/* Other hosts' processors may be unlike this one's, which people see only once a VM does not migrate. */
static void print_processors(struct cli *cli)
{
    json_t *cluster = NULL, *warning = NULL;
    size_t index = 0;
    if (cli->json || cli_call(cli, "GET", NULL, &cluster, "/cluster") != CLI_OK) {
        json_decref(cluster);
        return;
    }
    if (strcmp(cli_text(cluster, "cpu_model"), "host") != 0) {
        (void)printf("The hosts' CPUs differ. New VMs get the common CPU model %s, so that they can migrate between "
                     "hosts of the same vendor.\n",
                     cli_text(cluster, "cpu_model"));
    } else if (strcmp(cli_text(cluster, "cpu_hidden"), "-") != 0) {
        (void)printf("The hosts' CPUs differ. From their next cold start, VMs get the features that all hosts of one vendor have, "
                     "so that they can migrate. Hidden: %s.\n", cli_text(cluster, "cpu_hidden"));
    }
    json_t *warnings = cli_alerts(cluster, "cpu");
    json_array_foreach(warnings, index, warning)
    {
        (void)printf("warning: %s\n", json_string_value(warning));
    }
    json_decref(warnings);
    json_decref(cluster);
}

static int run_join(struct cli *cli, int argc, char **argv)
{
    json_t *body = json_object();
    bool bridge = false;
    int status = parse_member("cluster join", argc, argv, body, &bridge);
    if (status == CLI_OK && optind + 1 != argc) {
        status = cli_usage("cluster join",
                           "specify one join token, as printed by `drover cluster token`");
    }
    if (status == CLI_OK &&
        json_object_set_new(body, "token", json_string(argv[optind])) != 0) {
        status = cli_usage("cluster join", "the token is not valid UTF-8");
    }
    if (status != CLI_OK) {
        json_decref(body);
        return status;
    }
    json_t *answer = NULL;
    bool witness = json_is_true(json_object_get(body, "witness"));
    status = cli_call(cli, "POST", body, &answer, "/cluster/join");
    if (status != CLI_OK) {
        return status;
    }
    (void)print_membership(cli, answer, "joined cluster");
    print_processors(cli);
    cli_node_check_quickly(cli, witness);
    return witness ? CLI_OK : cli_node_bridge_offer(cli, bridge);
}

static int run_token(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {
        {"valid", required_argument, NULL, OPTION_VALID},
        {NULL, 0, NULL, 0},
    };
    uint64_t valid_s = 3600;
    int option;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        if (option != OPTION_VALID) {
            return cli_bad_option("cluster token", argv, option);
        }
        if (quantity_parse_seconds("cluster token", "--valid", optarg, 60, 604800, &valid_s) !=
            CLI_OK) {
            return CLI_USAGE;
        }
    }
    if (optind < argc) {
        return cli_usage("cluster token", "unexpected argument %s", argv[optind]);
    }
    json_t *body = json_pack("{s:I}", "valid_s", (json_int_t)valid_s);
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", body, &answer, "/cluster/tokens");
    if (status != CLI_OK) {
        return status;
    }
    if (cli->json) {
        cli_print_json(answer);
    } else {
        (void)printf("%s\n", cli_text(answer, "token"));
    }
    json_decref(answer);
    return CLI_OK;
}

/* Which VMs would not be restarted, and how many hosts may be lost until one would not. */
static void print_ha(const json_t *ha)
{
    size_t index;
    json_t *item;
    bool on = json_is_true(json_object_get(ha, "on"));
    /* A host of an older release has no summary. */
    const char *why = cli_text(ha, json_object_get(ha, "summary") != NULL ? "summary" : "why");
    (void)printf("HA        %s%s%s\n",
                 strcmp(cli_text(ha, "state"), "failing_over") == 0     ? "Failing over"
                 : on && strcmp(cli_text(ha, "state"), "inactive") != 0 ? "Active"
                                                                        : "Inactive",
                 strcmp(why, "-") != 0 ? ": " : "", strcmp(why, "-") != 0 ? why : "");
    if (on && cli_number(ha, "fencing_ms") != 0) {
        (void)printf("          failover begins about %" PRIu64 " s after a host fails\n", (cli_number(ha, "fencing_ms") + 999) / 1000);
    }
    json_array_foreach(json_object_get(ha, "not_for"), index, item)
    {
        bool host = json_object_get(item, "host") != NULL;
        (void)printf("          inactive for %s %s: %s\n", host ? "VMs on host" : "VM",
                     cli_text(item, host ? "host" : "vm"), cli_text(item, "why"));
    }
    if (strcmp(cli_text(ha, "limit"), "-") != 0) {
        (void)printf("          %s\n", cli_text(ha, "limit"));
    }
}

/* What it means that hosts were shut down. */
static void print_without_vote(const json_t *names, uint64_t voters, const char *leader)
{
    size_t index;
    const json_t *name;
    json_array_foreach(names, index, name)
    {
        (void)printf("          %s is powered off, and does not vote until it returns\n", json_string_value(name));
    }
    if (json_array_size(names) > 0 && voters == 1) {
        (void)printf("          if %s fails now, no VM runs until %s returns\n", leader, leader);
    }
}

static void print_vms(const json_t *answer, bool stale)
{
    uint64_t all = cli_number(answer, "vms"), unavailable = cli_number(answer, "vms_unavailable");
    if (stale) {
        (void)printf("VMs       %" PRIu64 ", state unknown\n", all);
    } else if (unavailable > 0) {
        (void)printf("VMs       %" PRIu64 " of %" PRIu64 " unavailable\n", unavailable, all);
    } else {
        (void)printf("VMs       %" PRIu64 " of %" PRIu64 " running\n", cli_number(answer, "vms_running"), all);
    }
}

/* A host of an older release does not report the mode. */
static void print_automation(const json_t *values)
{
    const char *mode = json_string_value(json_object_get(values, "balance"));
    if (mode == NULL) {
        return;
    }
    (void)printf("balance   %s: %s\n", mode, cli_cluster_balance_effect(mode));
    if (strcmp(mode, "off") != 0 && strcmp(cli_text(values, "failing_hosts"), "evacuate") != 0) {
        (void)printf("          failing-hosts is %s: VMs stay on failing hosts\n", cli_text(values, "failing_hosts"));
    }
}

/* A host of an older release does not report it. */
static void print_encryption(const json_t *encryption)
{
    size_t index;
    const json_t *name;
    const char *state = cli_text(encryption, "state");
    bool on = strcmp(state, "on") == 0;
    if (strcmp(state, "off") == 0) {
        (void)printf("replicas  replication is not encrypted (`drover cluster set encrypt-replication on`)\n");
    } else if (on || strcmp(state, "starting") == 0) {
        const char *lead = on ? ", except among offline hosts that have not switched: " : ": waiting for ";
        (void)printf("replicas  replication is %s", on ? "encrypted" : "not encrypted yet");
        json_array_foreach(json_object_get(encryption, "waiting_for"), index, name)
        {
            (void)printf("%s%s", index == 0 ? lead : ", ", json_string_value(name));
        }
        (void)printf("\n");
    }
}

static int print_status(const json_t *answer)
{
    if (!json_is_true(json_object_get(answer, "formed"))) {
        (void)printf("This host is not in a cluster. Run `drover cluster init` to create one, or `drover cluster "
                     "join` to join one.\n");
        return CLI_OK;
    }
    incidents_print(answer);
    (void)printf("cluster   %s\n", cli_text(answer, "cluster_id"));
    (void)printf("this host %s\n", cli_text(answer, "node"));
    bool stale = json_is_true(json_object_get(answer, "stale"));
    uint64_t voters = cli_number(answer, "voters");
    if (stale) {
        (void)printf("quorum    Quorum lost: no leader; this host needs %" PRIu64 " of %" PRIu64
                     " hosts\n",
                     voters / 2 + 1, voters);
        (void)printf("          if the other hosts are running, `drover cluster links` locates the network fault\n");
        (void)printf("          otherwise start them; if they are lost permanently, see `drover cluster recover`\n");
    } else {
        (void)printf("leader    %s (term %" PRIu64 ")\n", cli_text(answer, "leader"),
                     cli_number(answer, "term"));
        /* Hosts that have shut down their VMs are not online, but still vote. */
        uint64_t up = cli_number(answer, "voters_up");
        (void)printf("quorum    %" PRIu64 " of %" PRIu64 " voters %s; %" PRIu64 " more may fail\n", up, voters,
                     up > voters / 2 ? "online" : "in service", cli_number(answer, "failures_tolerated"));
        print_without_vote(json_object_get(answer, "without_vote"), voters, cli_text(answer, "leader"));
    }
    (void)printf("lease     %" PRIu64 " ms\n", cli_number(answer, "lease_ms"));
    print_ha(json_object_get(answer, "ha"));
    print_automation(json_object_get(answer, "settings"));
    cli_update_print_status(answer);
    cli_selftest_print_status(answer);
    print_vms(answer, stale);
    print_encryption(json_object_get(answer, "replication_encryption"));
    if (strncmp(cli_text(answer, "cpu_model"), "x86", 3) == 0) {
        (void)printf("new VMs   get CPU model %s, because the hosts' CPUs differ\n", cli_text(answer, "cpu_model"));
    } else if (strcmp(cli_text(answer, "cpu_hidden"), "-") != 0) {
        (void)printf("CPUs      differ: VMs start without %s\n", cli_text(answer, "cpu_hidden"));
    }
    if (json_is_true(json_object_get(json_object_get(answer, "settings"),
                                     "allow_unencrypted_rdma"))) {
        (void)printf("RDMA      allowed; migrations that use it are not encrypted\n");
    }
    if (json_is_true(json_object_get(json_object_get(answer, "settings"), "strict"))) {
        (void)printf("strict    on: a VM starts only with the capacity to fail over\n");
    }
    if (json_is_true(json_object_get(json_object_get(answer, "settings"), "second_factor"))) {
        (void)printf("sign-in   two-factor authentication required\n");
    }
    size_t index;
    json_t *warning;
    json_array_foreach(json_object_get(answer, "warnings"), index, warning)
    {
        (void)printf("warning   %s\n", json_string_value(warning));
    }
    json_t *silent;
    json_array_foreach(json_object_get(answer, "silent"), index, silent)
    {
        (void)printf("no reply  from %s at %s for %" PRIu64 " s: %s\n", cli_text(silent, "node"), cli_text(silent, "address"),
                     cli_number(silent, "seconds"), cli_text(silent, "error"));
    }
    if (json_is_string(json_object_get(answer, "cut"))) {
        (void)printf("links     %s (`drover cluster links`)\n", cli_text(answer, "cut"));
    }
    struct buffer broken = {0};
    broken_paths_text(json_object_get(answer, "paths"), &broken);
    (void)printf("%.*s", (int)broken.size, broken.size > 0 ? (const char *)broken.data : "");
    buffer_done(&broken);
    if (strcmp(cli_text(answer, "notice"), "-") != 0) {
        (void)printf("Note: on %s, %s.\n", cli_text(answer, "node"), cli_text(answer, "notice"));
    }
    if (stale) {
        (void)printf("This is the last state known to this host.\n");
    }
    return CLI_OK;
}

static int run_status(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"cluster status", "/cluster", print_status};
    return cli_show(cli, &show, argc, argv);
}

/* What can be set: as people write it, and as the API does. */
static const struct setting {
    const char *name, *field;
} settings[] = {
    {"allow-unencrypted-rdma", "allow_unencrypted_rdma"},
    {"strict", "strict"},
    {"second-factor", "second_factor"},
    {"encrypt-replication", "encrypt_replication"},
};

static const struct setting *setting_find(const char *name)
{
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        if (strcmp(name, settings[i].name) == 0) {
            return &settings[i];
        }
    }
    return NULL;
}

static int set_number(struct cli *cli, const char *field, uint64_t value, json_t **ret_answer)
{
    int status = cli_call(cli, "PUT", json_pack("{s:I}", field, (json_int_t)value), ret_answer, "/cluster/settings");
    if (status == CLI_OK && cli->json) {
        cli_print_json(*ret_answer);
    }
    return status;
}

static int set_heal_after(struct cli *cli, const char *text)
{
    uint64_t minutes = 0;
    json_t *answer = NULL;
    int status = cli_parse_number("cluster set", "heal-after (minutes)", text, 1, 10080, &minutes);
    status = status != CLI_OK ? status : set_number(cli, "heal_minutes", minutes, &answer);
    if (status == CLI_OK && !cli->json) {
        (void)printf("heal-after is %" PRIu64 " min\n", cli_number(answer, "heal_minutes"));
    }
    json_decref(answer);
    return status;
}

/* "50M", "1 GB", "50MB/s", "400Mbit", "none" */
static int set_fill_limit(struct cli *cli, const char *text)
{
    uint64_t bytes = 0, mib = 0;
    json_t *answer = NULL;
    if (strcmp(text, "none") != 0) {
        bool in_bits = size_read_bit_rate(text, &bytes);
        int rv = in_bits ? 0 : size_read_rate(text, SIZE_OF_API, &bytes, NULL);
        bytes -= in_bits ? bytes % (1u << 20) : 0;
        mib = bytes >> 20;
        if (rv != 0 || bytes % (1u << 20) != 0 || mib < 1 || mib > 1024) {
            return cli_usage("cluster set", "fill-limit must be 1M to 1G per second, or none, not %s", text);
        }
    }
    int status = set_number(cli, "fill_mib_per_second", mib, &answer);
    if (status == CLI_OK && !cli->json && mib == 0) {
        (void)printf("fill-limit is none\n");
    } else if (status == CLI_OK && !cli->json) {
        (void)printf("fill-limit is %" PRIu64 "M per second for each host\n", mib);
    }
    json_decref(answer);
    return status;
}

/* "150", "150%" */
static int set_disk_promise(struct cli *cli, const char *text)
{
    char number[16];
    uint64_t percent = 0;
    json_t *answer = NULL;
    size_t length = strlen(text);
    (void)snprintf(number, sizeof(number), "%.*s", (int)(length - (length > 0 && text[length - 1] == '%')), text);
    int status = cli_parse_number("cluster set", "disk-promise", number, 100, 1000, &percent);
    status = status != CLI_OK ? status : set_number(cli, "disk_promise_percent", percent, &answer);
    if (status == CLI_OK && !cli->json) {
        (void)printf("disk-promise is %" PRIu64 " %% of a host's storage\n", cli_number(answer, "disk_promise_percent"));
    }
    json_decref(answer);
    return status;
}

/* How many VMs come from other products at once. */
static int set_import_copies(struct cli *cli, const char *text)
{
    uint64_t count = 0;
    json_t *answer = NULL;
    int status = cli_parse_number("cluster set", "import-copies", text, 1, 16, &count);
    status = status != CLI_OK ? status : set_number(cli, "import_copies", count, &answer);
    if (status == CLI_OK && !cli->json) {
        (void)printf("import-copies is %" PRIu64 " concurrent VMs\n", cli_number(answer, "import_copies"));
    }
    json_decref(answer);
    return status;
}

static int set_snapshots(struct cli *cli, const char *text)
{
    json_t *answer = NULL;
    if (strcmp(text, "hourly") != 0 && strcmp(text, "nightly") != 0 && strcmp(text, "off") != 0) {
        return cli_usage("cluster set", "snapshots must be hourly, nightly or off, not %s", text);
    }
    int status = cli_call(cli, "PUT", json_pack("{s:s}", "snapshots", text), &answer, "/cluster/settings");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("snapshots are %s\n", cli_text(answer, "snapshots"));
    }
    json_decref(answer);
    return status;
}

static const char *failing_hosts_note(const json_t *values)
{
    bool overridden = strcmp(cli_text(values, "balance"), "off") == 0 && strcmp(cli_text(values, "failing_hosts"), "warn") != 0;
    return overridden ? " (acts as warn while balance is off)" : "";
}

static int set_failing_hosts(struct cli *cli, const char *text)
{
    json_t *answer = NULL;
    if (strcmp(text, "evacuate") != 0 && strcmp(text, "avoid") != 0 && strcmp(text, "warn") != 0) {
        return cli_usage("cluster set", "failing-hosts must be evacuate, avoid or warn, not %s", text);
    }
    int status = cli_call(cli, "PUT", json_pack("{s:s}", "failing_hosts", text), &answer, "/cluster/settings");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("failing-hosts is %s%s\n", cli_text(answer, "failing_hosts"), failing_hosts_note(answer));
    }
    json_decref(answer);
    return status;
}

static const struct setting word_settings[] = {{"migration-transport", "migration_transport"},
                                               {"migration-post-copy", "migration_postcopy"},
                                               {"disk-cache", "disk_cache"}};

/* The cluster checks the word. */
static int set_word(struct cli *cli, const struct setting *setting, const char *text)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "PUT", json_pack("{s:s}", setting->field, text), &answer, "/cluster/settings");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("%s is %s\n", setting->name, cli_text(answer, setting->field));
    }
    json_decref(answer);
    return status;
}

static int set_migration_downtime(struct cli *cli, const char *text)
{
    uint64_t ms = 0;
    json_t *answer = NULL;
    int status = cli_parse_ms("cluster set", "migration-downtime", text, 60000, &ms);
    status = status != CLI_OK ? status : set_number(cli, "migration_downtime_ms", ms, &answer);
    if (status == CLI_OK && !cli->json) {
        (void)printf("migration-downtime is %" PRIu64 " ms\n", cli_number(answer, "migration_downtime_ms"));
    }
    json_decref(answer);
    return status;
}

static void print_settings(const json_t *values)
{
    static const struct setting counts[] = {
        {"heal-after", "heal_minutes"},   {"disk-promise", "disk_promise_percent"}, {"backup-days", "backup_days"},
        {"backup-weeks", "backup_weeks"}, {"backup-months", "backup_months"},       {"import-copies", "import_copies"},
        {"migration-downtime", "migration_downtime_ms"}};
    uint64_t minute = cli_number(values, "backup_minute"), fill_mib = cli_number(values, "fill_mib_per_second");
    (void)printf("%-23s %s\n", "balance", cli_text(values, "balance"));
    (void)printf("%-23s %s%s\n", "failing-hosts", cli_text(values, "failing_hosts"), failing_hosts_note(values));
    (void)printf("%-23s %s\n", "snapshots", cli_text(values, "snapshots"));
    (void)printf(fill_mib != 0 ? "%-23s %" PRIu64 "M\n" : "%-23s none\n", "fill-limit", fill_mib);
    (void)printf("%-23s %02" PRIu64 ":%02" PRIu64 "\n", "backup-time", minute / 60, minute % 60);
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
        (void)printf("%-23s %" PRIu64 "\n", counts[i].name, cli_number(values, counts[i].field));
    }
    for (size_t i = 0; i < sizeof(word_settings) / sizeof(word_settings[0]); i++) {
        (void)printf("%-23s %s\n", word_settings[i].name, cli_text(values, word_settings[i].field));
    }
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        (void)printf("%-23s %s\n", settings[i].name, json_is_true(json_object_get(values, settings[i].field)) ? "on" : "off");
    }
}

static int list_settings(struct cli *cli)
{
    json_t *cluster = NULL;
    int status = cli_call(cli, "GET", NULL, &cluster, "/cluster");
    const json_t *values = json_object_get(cluster, "settings");
    if (status == CLI_OK && values == NULL) {
        status = cli_fail("this host is not in a cluster; run `drover cluster init` or `drover cluster join`");
    } else if (status == CLI_OK && cli->json) {
        cli_print_json(values);
    } else if (status == CLI_OK) {
        print_settings(values);
    }
    json_decref(cluster);
    return status;
}

static int run_set(struct cli *cli, int argc, char **argv)
{
    if (argc == 1) {
        return list_settings(cli);
    }
    if (argc != 3) {
        return cli_usage("cluster set", "specify a setting and a value, such as strict on|off or heal-after MINUTES");
    }
    if (strcmp(argv[1], "balance") == 0) {
        char option[] = "--mode";
        return cli_cluster_balance(cli, 3, (char *[]){argv[1], option, argv[2], NULL});
    }
    if (strcmp(argv[1], "snapshots") == 0) {
        return set_snapshots(cli, argv[2]);
    }
    if (strcmp(argv[1], "failing-hosts") == 0) {
        return set_failing_hosts(cli, argv[2]);
    }
    for (size_t i = 0; i < sizeof(word_settings) / sizeof(word_settings[0]); i++) {
        if (strcmp(argv[1], word_settings[i].name) == 0) {
            return set_word(cli, &word_settings[i], argv[2]);
        }
    }
    if (strcmp(argv[1], "migration-downtime") == 0) {
        return set_migration_downtime(cli, argv[2]);
    }
    if (strcmp(argv[1], "heal-after") == 0) {
        return set_heal_after(cli, argv[2]);
    }
    if (strcmp(argv[1], "fill-limit") == 0) {
        return set_fill_limit(cli, argv[2]);
    }
    if (cli_backup_schedule_has(argv[1])) {
        return cli_backup_schedule_set(cli, argv[1], argv[2]);
    }
    if (strcmp(argv[1], "import-copies") == 0) {
        return set_import_copies(cli, argv[2]);
    }
    if (strcmp(argv[1], "disk-promise") == 0) {
        return set_disk_promise(cli, argv[2]);
    }
    const struct setting *setting = setting_find(argv[1]);
    bool on = strcmp(argv[2], "on") == 0;
    if (setting == NULL) {
        return cli_usage("cluster set", "unknown setting %s; `drover cluster set` lists the cluster's settings. "
                                        "Each host's own settings are in /etc/drover/droverd.conf",
                         argv[1]);
    }
    if (!on && strcmp(argv[2], "off") != 0) {
        return cli_usage("cluster set", "%s must be on or off, not %s", setting->name, argv[2]);
    }
    json_t *answer = NULL;
    int status = cli_call(cli, "PUT", json_pack("{s:b}", setting->field, (int)on), &answer,
                          "/cluster/settings");
    if (status != CLI_OK) {
        return status;
    }
    if (cli->json) {
        cli_print_json(answer);
    } else {
        (void)printf("%s is %s\n", setting->name,
                     json_is_true(json_object_get(answer, setting->field)) ? "on" : "off");
    }
    json_decref(answer);
    return CLI_OK;
}

static void tell_naming_vms(const json_t *names, const char *host)
{
    size_t count = json_array_size(names);
    if (count == 0) {
        return;
    }
    (void)printf("\nThe host rules or USB devices of these VMs still name %s:", host);
    for (size_t i = 0; i < count; i++) {
        const char *name = json_string_value(json_array_get(names, i));
        (void)printf("%s %s", i > 0 ? "," : "", name != NULL ? name : "?");
    }
    (void)printf("\nA VM that is pinned to %s cannot start. Unless that host joins again, run `drover vm set VM` with\n"
                 "--hosts, --not-hosts or --no-usb.\n",
                 host);
}

static int run_remove(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {
        {"lose-disks", no_argument, NULL, OPTION_LOSE_DISKS},
        {"lose-majority", no_argument, NULL, OPTION_LOSE_MAJORITY},
        {NULL, 0, NULL, 0},
    };
    bool disks = false, majority = false;
    int option;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        if (option != OPTION_LOSE_DISKS && option != OPTION_LOSE_MAJORITY) {
            return cli_bad_option("cluster remove", argv, option);
        }
        disks |= option == OPTION_LOSE_DISKS;
        majority |= option == OPTION_LOSE_MAJORITY;
    }
    if (optind + 1 != argc || !id_name_typed(argv[optind])) {
        return cli_usage("cluster remove",
                         "specify one host (see `drover node list`)");
    }
    const char *name = argv[optind];
    json_t *answer = NULL;
    disk_protection_tell(cli, name);
    int status = cli_call(cli, "DELETE", NULL, &answer, "/cluster/members/%s%s%s", name,
                          disks ? "?lose_disks=1" : "", !majority ? "" : disks ? "&lose_majority=1" : "?lose_majority=1");
    if (status != CLI_OK) {
        return status;
    }
    if (cli->json) {
        cli_print_json(answer);
    } else {
        (void)printf("removed host %s\n", name);
        tell_naming_vms(json_object_get(answer, "named_by"), name);
        removed_passwords_tell(answer);
    }
    json_decref(answer);
    return CLI_OK;
}

static const struct cli_command commands[] = {
    {"init", run_init, "Create a cluster with this host as its first member",
     "usage: drover cluster init [--name NAME] [--address HOST[:PORT]] [--address2 IP]\n"
     "                           [--api-address HOST:PORT] [--lease-ms MS] [--bridge]\n"
     "\n"
     "  --name NAME              This host's name in the cluster (default: the system hostname).\n"
     "  --address HOST[:PORT]    This host's cluster address (default: the address in droverd.conf,\n"
     "                           otherwise the host's first address). The default port is 7400.\n"
     "  --address2 IP            This host's address on a redundant cluster network.\n"
     "  --api-address HOST:PORT  The listen address of this host's HTTPS API (default port: 7401).\n"
     "  --lease-ms MS            The lease duration, which is how long a host may run VMs without contact\n"
     "                           to the cluster: 2000 to 60000 (default: 5000). All cluster timeouts\n"
     "                           derive from the lease. With the default, failover takes about 10 seconds.\n"
     "  --bridge                 Create a bridge for VMs on this host's NIC (see\n"
     "                           `drover node bridge --help`).\n"
     "\n"
     "examples:\n"
     "  n1# drover cluster init --name n1 --address 10.0.0.1 --bridge\n"
     "  n1# drover cluster token\n"
     "  n2# drover cluster join TOKEN --name n2 --address 10.0.0.2 --bridge\n"
     "  n1# drover vm create web --disk image=debian-13.qcow2,size=20G --ssh-key ~/.ssh/id_ed25519.pub\n"},
    {"status", run_status, "Show quorum, HA state and alerts",
     "usage: drover cluster status [--json]\n"},
    {"balance", cli_cluster_balance, "Show host load and control load balancing", cli_cluster_balance_help},
    {"links", cli_cluster_links, "Show the network links between hosts", cli_cluster_links_help},
    {"set", run_set, "Show or change the cluster settings",
     "usage: drover cluster set [SETTING VALUE]\n"
     "\n"
     "Without arguments, lists the current values.\n"
     "\n"
     "  snapshots hourly|nightly|off\n"
     "                        Automatic VM snapshots. Hourly snapshots are kept for a day, nightly ones\n"
     "                        (the default) for a week.\n"
     "  heal-after MINUTES    Delay before the replicas of an offline host are rebuilt elsewhere: 1 to\n"
     "                        10080 (default: 5).\n"
     "  fill-limit SIZE|none  Bandwidth limit for all resyncs of a host, in bytes per second: 1M to 1G\n"
     "                        (default: none).\n"
     "  encrypt-replication on|off\n"
     "                        Encrypt replication traffic with IPsec (default: off). VMs keep running.\n"
     "                        Firewalls between the hosts must allow ESP (IP protocol 50).\n"
     "  disk-cache auto|writeback|writethrough\n"
     "                        Cache mode of new disks (default: auto, which is writeback on slow storage).\n"
     "  disk-promise PERCENT  Storage overcommit limit per host: 100 to 1000 (default: 150). Once a pool\n"
     "                        is 85 % full, new disks must fit into its free space.\n"
     "  backup-time HH:MM     Start of the five-hour backup window (default: 00:00).\n"
     "  backup-days|backup-weeks|backup-months COUNT\n"
     "                        Backup retention (defaults: 7, 4 and 12). See `drover backup schedule`.\n"
     "  import-copies COUNT   Number of VMs that `drover import` copies concurrently: 1 to 16 (default:\n"
     "                        2).\n"
     "  balance auto|suggest|on|off\n"
     "                        The same as `drover cluster balance --mode`.\n"
     "  failing-hosts evacuate|avoid|warn\n"
     "                        The response to a host with a severe fault or a lost uplink (proactive HA).\n"
     "                        With evacuate (the default), its VMs migrate away. With avoid, the host is\n"
     "                        the last choice for VMs. With warn, the cluster only raises an alert. While\n"
     "                        load balancing is off, every value acts as warn.\n"
     "  migration-downtime MS Default downtime limit of all live migrations, including those of drains\n"
     "                        and updates: 1 to 60000 (default: 300).\n"
     "  migration-transport tcp|auto\n"
     "                        Their default transport (default: tcp). With auto, they use RDMA while\n"
     "                        allow-unencrypted-rdma is on.\n"
     "  migration-post-copy never|auto\n"
     "                        Their default post-copy mode (default: never). It does not apply to VMs\n"
     "                        that leave a host that is failing or shutting down.\n"
     "  strict on|off         HA admission control (default: off). A VM starts only with the capacity to\n"
     "                        fail over after the loss of any one host, without displacing another VM.\n"
     "                        Its storage may still prevent that: `drover cluster status` lists the VMs\n"
     "                        that could not fail over.\n"
     "  second-factor on|off  Require two-factor authentication for the web UI. Users who have not set it\n"
     "                        up must do so at their next sign-in.\n"
     "  allow-unencrypted-rdma on|off\n"
     "                        Allow live migration over RDMA (default: off). Use RDMA only on a trusted\n"
     "                        network: the traffic is not encrypted, and each VM's drover-vmm process gets\n"
     "                        access to the host's RDMA devices. The setting applies to VMs that start or\n"
     "                        migrate afterwards.\n"},
    {"token", run_token, "Create a one-time join token",
     "usage: drover cluster token [--valid SECONDS]\n"
     "\n"
     "The token lets one host join. It contains the fingerprint of the cluster CA, so transfer it over a\n"
     "trusted channel.\n"
     "\n"
     "  --valid SECONDS  Lifetime of the token: 60 to 604800 (default: 3600).\n"},
    {"join", run_join, "Join this host to a cluster",
     "usage: drover cluster join TOKEN [--name NAME] [--address HOST[:PORT]] [--address2 IP]\n"
     "                           [--api-address HOST:PORT] [--witness] [--bridge]\n"
     "\n"
     "Run this command on the new host. The name and address options are those of `drover cluster init`.\n"
     "\n"
     "  --witness  Join as a witness, which votes but runs no VMs (for two-host clusters).\n"
     "  --bridge   Create a bridge for VMs on this host's NIC (see `drover node bridge --help`).\n"
     "\n"
     "example: drover cluster join TOKEN --name n2 --address 10.0.0.2\n"},
    {"selftest", cli_selftest, "Verify boot, live migration and replicated disks on all hosts", cli_selftest_help},
    {"update", cli_update, "Run a rolling update of all hosts", cli_update_help},
    {"shutdown", cli_cluster_shutdown, "Shut down all VMs before powering off the cluster",
     cli_cluster_shutdown_help},
    {"leave", cli_leave, "Make this host leave its cluster", cli_leave_help},
    {"remove", run_remove, "Remove a host from the cluster permanently",
     "usage: drover cluster remove HOST [--lose-disks] [--lose-majority]\n"
     "\n"
     "The command is refused while the host has VMs; run `drover node drain HOST` first. It is also\n"
     "refused if the remaining online hosts would have no quorum; start the offline hosts first.\n"
     "\n"
     "  --lose-disks     Remove a permanently failed host even if it has the only replica of a disk.\n"
     "  --lose-majority  Proceed even if quorum is lost. VMs freeze until enough hosts return.\n"},
    {"resync", cli_refill, "Rebuild this host's damaged cluster state from the others",
     cli_refill_help},
    {"recover", cli_recover, "Recover from permanent quorum loss",
     cli_recover_help},
    {"backup", cli_backup, "Save the cluster state to a file", cli_backup_help},
    {"restore", cli_restore, "Recreate a lost cluster from saved state", cli_restore_help},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_cluster_noun(void)
{
    static const struct cli_noun noun = {"cluster", "Status, setup, updates", commands};
    return &noun;
}
