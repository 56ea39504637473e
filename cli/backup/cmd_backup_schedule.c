/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/backup/cmd_backup_schedule.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "cli/backup/backup_policies.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"

#define VERB "backup schedule"

const char cli_backup_schedule_help[] =
    "usage: drover backup schedule [--vm VM | --tag TAG] [--time HH:MM] [--days COUNT] [--weeks COUNT]\n"
    "                              [--months COUNT]\n"
    "       drover backup schedule --vm VM | --tag TAG --remove\n"
    "\n"
    "Without options, the command shows the cluster's schedule and all policies. A policy overrides it\n"
    "for one VM, or for the VMs with a tag. A VM with several policies is backed up at each of their\n"
    "times, and gets their longest retention. Changing a tag or policy deletes no backup early.\n"
    "To exclude a VM or a disk, use `drover vm set VM --no-backup` or `--disk DISK,no-backup`.\n"
    "\n"
    "  --vm VM         Set the policy of this VM. Without other options, show what applies to it.\n"
    "  --tag TAG       Set the policy of the VMs with this tag.\n"
    "  --remove        Remove that policy. To clear one value, set it to 'default'.\n"
    "  --time HH:MM    Start backups in the five hours after this time, in each host's time zone\n"
    "                  (default: 00:00). The backups of a policy start at this time.\n"
    "  --days COUNT    Keep this many daily backups of each VM: 1 to 366 (default: 7).\n"
    "  --weeks COUNT   Keep this many weekly backups: 1 to 260 (default: 4).\n"
    "  --months COUNT  Keep this many monthly backups: 1 to 240 (default: 12).\n"
    "\n"
    "example: drover backup schedule --time 22:00 --days 14\n";

static const struct setting {
    const char *name, *option, *field;
    uint64_t most; /* 0: a time of day */
} settings[] = {
    {"backup-time", "--time", "backup_minute", 0},
    {"backup-days", "--days", "backup_days", 366},
    {"backup-weeks", "--weeks", "backup_weeks", 260},
    {"backup-months", "--months", "backup_months", 240},
};
#define SETTING_COUNT (sizeof(settings) / sizeof(settings[0]))

void cli_backup_schedule_print(const json_t *values)
{
    uint64_t minute = cli_number(values, "backup_minute");
    if (cli_number(values, "backup_days") != 0) {
        (void)printf("Schedule: daily, within five hours of %02" PRIu64 ":%02" PRIu64 " host time. Retention: %" PRIu64
                     " daily, %" PRIu64 " weekly, %" PRIu64 " monthly.\n",
                     minute / 60, minute % 60, cli_number(values, "backup_days"), cli_number(values, "backup_weeks"),
                     cli_number(values, "backup_months"));
    }
}

/* "22:00", "22" */
static int read_time(const char *verb, const char *name, const char *text, uint64_t *ret_minute)
{
    unsigned hour = 0, minute = 0;
    int used = 0;
    bool read = (sscanf(text, "%2u:%2u%n", &hour, &minute, &used) == 2 || sscanf(text, "%2u%n", &hour, &used) == 1) &&
                text[used] == '\0';
    if (!read || hour > 23 || minute > 59) {
        return cli_usage(verb, "%s must be a time from 00:00 to 23:59, not %s", name, text);
    }
    *ret_minute = hour * 60 + minute;
    return CLI_OK;
}

static int read_value(const char *verb, const char *name, uint64_t most, const char *text, uint64_t *ret_value)
{
    if (most == 0) {
        return read_time(verb, name, text, ret_value);
    }
    return strcmp(text, "0") == 0
               ? cli_usage(verb, "%s must be at least 1, which keeps only the newest backup for this period", name)
               : cli_parse_number(verb, name, text, 1, most, ret_value);
}

/* The API changes one of these settings per request. Replaces `*values` with all settings. */
static int store(struct cli *cli, const struct setting *setting, uint64_t value, json_t **values)
{
    json_decref(*values);
    *values = NULL;
    return cli_call(cli, "PUT", json_pack("{s:I}", setting->field, (json_int_t)value), values, "/cluster/settings");
}

/* Takes `values`. */
static int show(const struct cli *cli, int status, json_t *values)
{
    if (status == CLI_OK) {
        (cli->json ? cli_print_json : cli_backup_schedule_print)(values);
    }
    json_decref(values);
    return status;
}

static const struct setting *find(const char *name)
{
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        if (strcmp(settings[i].name, name) == 0) {
            return &settings[i];
        }
    }
    return NULL;
}

bool cli_backup_schedule_has(const char *setting)
{
    return find(setting) != NULL;
}

int cli_backup_schedule_set(struct cli *cli, const char *name, const char *text)
{
    const struct setting *setting = find(name);
    uint64_t value = 0;
    json_t *values = NULL;
    int status = read_value("cluster set", name, setting->most, text, &value);
    status = status != CLI_OK ? status : store(cli, setting, value, &values);
    return show(cli, status, values);
}

struct options {
    const char *texts[SETTING_COUNT]; /* indexed like `settings`, as the next */
    uint64_t numbers[SETTING_COUNT];
    bool sets, repeats, removes;
    const char *kind; /* of the policy, "vm" or "tag"; NULL: the cluster's schedule */
    char *name;
};

static bool clears(const struct options *options, size_t setting)
{
    const char *text = options->texts[setting];
    return options->kind != NULL && (text[0] == '\0' || strcmp(text, "default") == 0);
}

static int check(struct options *options)
{
    if (options->kind != NULL && options->repeats) {
        return cli_usage(VERB, "a policy has one value per option; for a second time, add the policy of a tag");
    }
    if (options->removes && (options->kind == NULL || options->sets)) {
        return cli_usage(VERB, "--remove needs --vm or --tag, and takes no other option");
    }
    bool several_tags =
        options->kind != NULL && strcmp(options->kind, "tag") == 0 && strchr(options->name, ' ') != NULL;
    if (several_tags || (options->kind != NULL && !id_name_typed(options->name))) {
        return cli_usage(VERB, "--%s takes one name of a-z, 0-9 and '-'", options->kind);
    }
    if (options->kind != NULL && strcmp(options->kind, "tag") == 0 && !options->sets && !options->removes) {
        return cli_usage(VERB, "--%s needs --time, --days, --weeks, --months or --remove; omit it to list all policies",
                         options->kind);
    }
    int status = CLI_OK;
    for (size_t i = 0; status == CLI_OK && i < SETTING_COUNT; i++) {
        if (options->texts[i] != NULL && !clears(options, i)) {
            status = read_value(VERB, settings[i].option, settings[i].most, options->texts[i], &options->numbers[i]);
        }
    }
    return status;
}

static int parse(int argc, char **argv, struct options *options)
{
    enum { OPTION_VM = SETTING_COUNT + 1, OPTION_TAG, OPTION_REMOVE };
    struct option known[OPTION_REMOVE + 1] = {[SETTING_COUNT] = {"vm", required_argument, NULL, OPTION_VM},
                                              {"tag", required_argument, NULL, OPTION_TAG},
                                              {"remove", no_argument, NULL, OPTION_REMOVE}};
    int option;
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        known[i] = (struct option){settings[i].option + strlen("--"), required_argument, NULL, (int)i + 1};
    }
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option < 1 || option > OPTION_REMOVE) {
            return cli_bad_option(VERB, argv, option);
        }
        if (option == OPTION_REMOVE) {
            options->removes = true;
        } else if (option < OPTION_VM) {
            options->repeats |= options->texts[option - 1] != NULL;
            options->texts[option - 1] = optarg;
            options->sets = true;
        } else if (options->kind != NULL) {
            return cli_usage(VERB, "specify one --vm or one --tag; for several VMs, give them a tag");
        } else {
            options->kind = known[option - 1].name;
            options->name = optarg;
        }
    }
    return optind == argc
               ? check(options)
               : cli_usage(VERB, "unexpected argument %s; use --time, --days, --weeks, --months, --vm or --tag",
                           argv[optind]);
}

static int store_policy(struct cli *cli, const struct options *options)
{
    json_t *changes = options->removes ? NULL : json_object();
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < SETTING_COUNT; i++) {
        if (options->texts[i] != NULL) {
            rv = json_object_set_new(changes, settings[i].field + strlen("backup_"),
                                     clears(options, i) ? json_null() : json_integer((json_int_t)options->numbers[i]));
        }
    }
    int status =
        rv == 0 ? backup_policies_change(cli, options->kind, options->name, changes) : cli_fail("out of memory");
    json_decref(changes);
    return status;
}

static int show_all(struct cli *cli)
{
    json_t *cluster = NULL;
    int status = cli_call(cli, "GET", NULL, &cluster, "/cluster");
    json_t *values = json_object_get(cluster, "settings");
    if (status == CLI_OK && values == NULL) {
        status = cli_fail("cannot show the schedule: this host is not in a cluster; run `drover cluster init`");
    }
    if (status == CLI_OK) {
        (void)json_object_set_new(values, "backup_policies", backup_policies_read(cli)); /* NULL sets nothing */
        status = show(cli, status, json_incref(values));
    }
    if (status == CLI_OK && !cli->json) {
        backup_policies_print(json_object_get(values, "backup_policies"));
    }
    json_decref(cluster);
    return status;
}

int cli_backup_schedule(struct cli *cli, int argc, char **argv)
{
    struct options options = {0};
    json_t *values = NULL;
    int status = parse(argc, argv, &options);
    if (status == CLI_OK && options.kind != NULL) {
        bool changes = options.sets || options.removes;
        status = changes ? store_policy(cli, &options) : CLI_OK;
        if (status == CLI_OK && strcmp(options.kind, "vm") == 0) {
            return backup_policies_show_vm(cli, options.name);
        }
    }
    for (size_t i = 0; status == CLI_OK && options.kind == NULL && i < SETTING_COUNT; i++) {
        status = options.texts[i] == NULL ? CLI_OK : store(cli, &settings[i], options.numbers[i], &values);
    }
    return status == CLI_OK && values == NULL ? show_all(cli) : show(cli, status, values);
}
