/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/commands.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "cli/core/aliases.h"
#include "cli/monitor/cmd_check.h"
#include "cli/network/cmd_network.h"
#include "cli/storage/cmd_pool.h"

static const struct cli_noun *(*const groups[])(void) = {
    /* clang-format off */
    cli_cluster_noun,
    cli_node_noun,
    cli_vm_noun,
    cli_snapshot_noun,
    cli_disk_noun,
    cli_storage_noun,
    cli_pool_noun,
    cli_network_noun,
    cli_image_noun,
    cli_usb_noun,
    cli_bin_noun,
    cli_import_noun,
    cli_backup_noun,
    cli_standby_noun,
    cli_task_noun,
    cli_notify_noun,
    cli_ups_noun,
    cli_user_noun,
    cli_token_noun,
    cli_right_noun,
    cli_directory_noun,
    cli_audit_noun,
    cli_web_noun,
    /* clang-format on */
};

static int run_status(struct cli *cli, int argc, char **argv)
{
    return commands_find(cli_cluster_noun(), "status")->run(cli, argc, argv);
}

static int run_version(struct cli *cli, int argc, char **argv)
{
    (void)cli;
    if (argc > 1) {
        return cli_usage("version", "unexpected argument %s", argv[1]);
    }
    (void)puts("drover " DROVER_VERSION);
    return CLI_OK;
}

static const struct cli_command ungrouped[] = {
    {"status", run_status, "Show cluster status",
     "usage: drover status [--json]\n\nShort for `drover cluster status`.\n"},
    {"events", cli_events, "Show the event log", cli_events_help},
    {"check", cmd_check_run, "Run as a Nagios plugin", cmd_check_help},
    {"report", cli_report, "Create a support bundle", cli_report_help},
    {"version", run_version, "Show the CLI version",
     "usage: drover version\n\n`drover node show HOST` shows the version that a host runs.\n"},
    {"help", cli_help, "Show help", "usage: drover help [GROUP [COMMAND]]\n       drover help options\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *commands_group_at(size_t index)
{
    return index < sizeof(groups) / sizeof(groups[0]) ? groups[index]() : NULL;
}

const struct cli_noun *commands_ungrouped(void)
{
    static const struct cli_noun group = {"", "Other commands", ungrouped};
    return &group;
}

const struct cli_command *commands_find(const struct cli_noun *group, const char *verb)
{
    for (const struct cli_command *command = group->commands; command->verb != NULL; command++) {
        if (strcmp(command->verb, verb) == 0) {
            return command;
        }
    }
    return NULL;
}

const char *commands_name(const struct cli_noun *group, const struct cli_command *command,
                          char ret_name[COMMAND_NAME_SIZE])
{
    (void)snprintf(ret_name, COMMAND_NAME_SIZE, "%s%s%s", group->name,
                   group->name[0] != '\0' && command != NULL ? " " : "", command != NULL ? command->verb : "");
    return ret_name;
}

/* ---- from words to a command ----------------------------------------------------------- */

/* "vm shutdown", "events", or a group alone. */
static struct selection select_listed(const char *name, int used)
{
    size_t length = strcspn(name, " ");
    for (size_t i = 0; commands_group_at(i) != NULL; i++) {
        const struct cli_noun *group = commands_group_at(i);
        if (strlen(group->name) == length && strncmp(group->name, name, length) == 0) {
            return (struct selection){group, name[length] == ' ' ? commands_find(group, name + length + 1) : NULL,
                                      used};
        }
    }
    const struct cli_command *command = commands_find(commands_ungrouped(), name);
    return (struct selection){command != NULL ? commands_ungrouped() : NULL, command, used};
}

static const struct cli_command *find_synonym(const struct cli_noun *group, int count, char *const *words)
{
    for (const struct alias *alias = aliases_of_verbs(); alias->typed != NULL; alias++) {
        const struct cli_command *command = commands_find(group, alias->meaning);
        if (command != NULL && aliases_match(alias->typed, words[1], count - 2, words + 2) > 0) {
            return command;
        }
    }
    return NULL;
}

struct selection commands_select(int count, char *const *words)
{
    const char *first = aliases_group(words[0]);
    struct selection listed = strchr(first, ' ') == NULL ? select_listed(first, 1) : (struct selection){0};
    if (listed.group != NULL && listed.command == NULL && count > 1) {
        listed.command = commands_find(listed.group, words[1]);
        listed.used += listed.command != NULL;
    }
    if (listed.command != NULL) {
        return listed;
    }
    for (const struct alias *alias = aliases_of_commands(); alias->typed != NULL; alias++) {
        int used = aliases_match(alias->typed, first, count - 1, words + 1);
        if (used > 0) {
            struct selection meant = select_listed(alias->meaning, used);
            CHECK(meant.command != NULL);
            return meant;
        }
    }
    if (listed.group != NULL && count > 1 && aliases_hint(first, count - 1, words + 1) == NULL) {
        listed.command = find_synonym(listed.group, count, words);
        listed.used += listed.command != NULL;
    }
    return listed;
}
