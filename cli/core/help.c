/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/help.h"

#include <string.h>

#include "cli/core/aliases.h"
#include "cli/core/commands.h"
#include "cli/core/suggest.h"

static const char options_help[] = "usage: drover [OPTION]... GROUP COMMAND [ARGUMENT]...\n"
                                   "\n"
                                   "  --json           Print the API's JSON objects instead of tables.\n"
                                   "  --quiet          Do not print progress on stderr.\n"
                                   "  --socket PATH    Use this Unix socket of droverd (default: $DROVER_SOCKET,\n"
                                   "                   or " CLI_SOCKET_PATH_DEFAULT ").\n"
                                   "  --url URL        Connect to a remote host: https://HOST:7443 with an API token\n"
                                   "                   in $DROVER_TOKEN, or https://HOST:7401 with --cert and --key.\n"
                                   "  --token-file FILE\n"
                                   "                   Read the API token from this file instead of $DROVER_TOKEN.\n"
                                   "  --ca FILE        Trust this CA certificate, usually the cluster's ca.pem.\n"
                                   "  --cert FILE      Authenticate with this host certificate.\n"
                                   "  --key FILE       Use this private key for --cert.\n"
                                   "  --request-id ID  Make the command safe to repeat: for one day, no host runs a\n"
                                   "                   second command with this ID. An ID has 1 to 64 letters,\n"
                                   "                   digits, '.', '_' or '-'.\n"
                                   "  --version        Print the version.\n"
                                   "  --help           Print help.\n"
                                   "\n"
                                   "--json, --quiet and --help may appear anywhere. Put other options before GROUP.\n"
                                   "\n"
                                   "Exit status: 0 on success, 1 on failure, 2 on a usage error.\n";

/* One of two columns. */
static void print_cell(FILE *out, const char *name, const char *summary, bool ends_line)
{
    (void)fprintf(out, "  %-11s  %-*s%s", name, ends_line ? 0 : 25, summary, ends_line ? "\n" : "");
}

void help_print_overview(FILE *out)
{
    size_t count = 0;
    while (commands_group_at(count) != NULL) {
        count++;
    }
    (void)fputs("drover - manage a high-availability KVM cluster\n"
                "usage: drover [--json] [--url URL] [OPTION]... GROUP COMMAND [ARGUMENT]...\n"
                "\n"
                "Command groups:\n",
                out);
    for (size_t row = 0, rows = (count + 1) / 2; row < rows; row++) {
        const struct cli_noun *left = commands_group_at(row), *right = commands_group_at(rows + row);
        print_cell(out, left->name, left->summary, right == NULL);
        if (right != NULL) {
            print_cell(out, right->name, right->summary, true);
        }
    }
    (void)fputs("\nOther commands:\n", out);
    const struct cli_command *commands = commands_ungrouped()->commands;
    for (size_t i = 0; commands[i].verb != NULL; i++) {
        print_cell(out, commands[i].verb, commands[i].summary, i % 2 == 1 || commands[i + 1].verb == NULL);
    }
    (void)fputs("\n"
                "See `drover help GROUP`, `drover help GROUP COMMAND` and `drover help options`.\n"
                "To create a cluster, start with `drover help cluster init`.\n",
                out);
}

void help_print_group(FILE *out, const struct cli_noun *group)
{
    size_t width = 0;
    for (const struct cli_command *command = group->commands; command->verb != NULL; command++) {
        width = strlen(command->verb) > width ? strlen(command->verb) : width;
    }
    (void)fprintf(out, "%s\n\nusage: drover %s COMMAND [ARGUMENT]...\n\n", group->summary, group->name);
    for (const struct cli_command *command = group->commands; command->verb != NULL; command++) {
        (void)fprintf(out, "  %-*s  %s\n", (int)width, command->verb, command->summary);
    }
    (void)fprintf(out, "\nSee `drover %s COMMAND --help` for arguments and options.\n", group->name);
}

int help_print_command(struct cli *cli, const struct cli_command *command)
{
    char verb[COMMAND_NAME_SIZE], option[] = "--help";
    (void)snprintf(verb, sizeof(verb), "%s", command->verb);
    (void)printf("%s\n\n%s", command->summary, command->help != NULL ? command->help : "");
    return command->help != NULL ? CLI_OK : command->run(cli, 2, (char *[]){verb, option, NULL});
}

/* ---- for programs ---------------------------------------------------------------------- */

static int list_commands(json_t *list, const struct cli_noun *group)
{
    int failed = 0;
    for (const struct cli_command *command = group->commands; command->verb != NULL; command++) {
        char name[COMMAND_NAME_SIZE];
        failed |= json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s?}", "name",
                                                        commands_name(group, command, name), "group", group->name,
                                                        "summary", command->summary, "help", command->help));
    }
    return failed;
}

static json_t *list_aliases(const struct alias *aliases)
{
    json_t *object = json_object();
    for (const struct alias *alias = aliases; alias->typed != NULL; alias++) {
        if (json_object_set_new(object, alias->typed, json_string(alias->meaning)) != 0) {
            json_decref(object);
            return NULL;
        }
    }
    return object;
}

static int print_listing(void)
{
    json_t *groups = json_object(), *commands = json_array();
    int failed = 0;
    for (size_t i = 0; commands_group_at(i) != NULL; i++) {
        const struct cli_noun *group = commands_group_at(i);
        failed |= json_object_set_new(groups, group->name, json_string(group->summary));
        failed |= list_commands(commands, group);
    }
    failed |= list_commands(commands, commands_ungrouped());
    json_t *listing =
        json_pack("{s:o, s:o, s:s, s:o, s:o}", "groups", groups, "commands", commands, "options", options_help,
                  "group_aliases", list_aliases(aliases_of_groups()), "aliases", list_aliases(aliases_of_commands()));
    failed |= listing == NULL;
    if (failed == 0) {
        cli_print_json(listing);
    }
    json_decref(listing);
    return failed == 0 ? CLI_OK : cli_fail("out of memory");
}

int cli_help(struct cli *cli, int argc, char **argv)
{
    if (argc == 1 && cli->json) {
        return print_listing();
    }
    if (argc == 1) {
        help_print_overview(stdout);
        return CLI_OK;
    }
    if (strcmp(argv[1], "options") == 0) {
        (void)printf("Global options and exit status\n\n%s", options_help);
        return CLI_OK;
    }
    struct selection selection = commands_select(argc - 1, argv + 1);
    if (selection.command != NULL) {
        return help_print_command(cli, selection.command);
    }
    if (selection.group == NULL || argc > 2) {
        return suggest_refuse(selection.group, argc - 1, argv + 1);
    }
    help_print_group(stdout, selection.group);
    return CLI_OK;
}
