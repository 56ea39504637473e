/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/dispatch.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/id.h"
#include "cli/core/aliases.h"
#include "cli/core/commands.h"
#include "cli/core/help.h"
#include "cli/core/suggest.h"

/* The option at `*index` under its listed name. Advances `*index` if it takes the next word. NULL: out of memory. */
static char *expand(const struct option_alias *alias, int count, char **words, int *index)
{
    const char *rest = words[*index] + strlen(alias->typed), *star = strchr(alias->meaning, '*');
    char *word = NULL;
    if (star == NULL || (rest[0] == '\0' && *index + 1 == count)) {
        return asprintf(&word, "%.*s%s", (int)strcspn(alias->meaning, "="), alias->meaning, rest) < 0 ? NULL : word;
    }
    const char *value = rest[0] == '=' ? rest + 1 : words[++*index];
    return asprintf(&word, "%.*s%s%s", (int)(star - alias->meaning), alias->meaning, value, star + 1) < 0 ? NULL : word;
}

/* `arguments` gets the words with each option under its listed name; `owned` those of them that were allocated. */
static int respell(const char *name, int count, char **words, char **arguments, char **owned)
{
    int kept = 1;
    bool options = true;
    for (int i = 1; i < count; i++) {
        options = options && strcmp(words[i], "--") != 0;
        const struct option_alias *alias = options ? aliases_option(name, words[i]) : NULL;
        /* Unless the VM is named first, "on" may be its name. */
        const char *flag = words[1][0] != '-' ? aliases_switch(name, arguments[kept - 1], words[i]) : NULL;
        if (flag != NULL) {
            arguments[kept - 1] = (char *)(uintptr_t)flag; /* only read */
        } else if (alias == NULL) {
            arguments[kept++] = words[i];
        } else if (alias->hint != NULL) {
            (void)cli_fail("%s: unknown option %s: %s", name, alias->typed, alias->hint);
            return CLI_USAGE;
        } else if (alias->meaning[0] != '\0') {
            char *word = expand(alias, count, words, &i);
            if (word == NULL) {
                return cli_fail("out of memory");
            }
            arguments[kept++] = owned[i] = word;
        }
    }
    return CLI_OK;
}

/* "Web Shop, DB" becomes "web-shop,db". */
static void tidy_list(char *list)
{
    for (char *to = list; list != NULL;) {
        char *item = strsep(&list, ",");
        (void)id_name_typed(item); /* the command refuses what is no name */
        size_t length = strlen(item);
        memmove(to, item, length);
        to += length;
        *to++ = list != NULL ? ',' : '\0';
    }
}

static void tidy_names(const char *command, char **arguments)
{
    for (char **at = arguments; *at != NULL; at++) {
        if (aliases_takes_names(command, *at)) {
            char *equals = strchr(*at, '=');
            tidy_list(equals != NULL ? equals + 1 : at[1]);
        }
    }
}

/* `words[0]` is the last word of the command's name. */
static int run_selected(struct cli *cli, const struct selection *selection, int count, char **words)
{
    char name[COMMAND_NAME_SIZE], verb[COMMAND_NAME_SIZE];
    char **arguments = (char **)calloc(2 * (size_t)count + 1, sizeof(*arguments));
    if (arguments == NULL) {
        return cli_fail("out of memory");
    }
    char **owned = arguments + count + 1;
    (void)snprintf(verb, sizeof(verb), "%s", selection->command->verb);
    arguments[0] = verb;
    int status = respell(commands_name(selection->group, selection->command, name), count, words, arguments, owned);
    int kept = 0;
    while (arguments[kept] != NULL) {
        kept++;
    }
    if (status == CLI_OK) {
        tidy_names(name, arguments);
        status = cli_asks_help(kept, arguments) ? help_print_command(cli, selection->command)
                                                : selection->command->run(cli, kept, arguments);
    }
    for (int i = 0; i < count; i++) {
        free(owned[i]);
    }
    free((void *)arguments);
    return status;
}

int dispatch_run(struct cli *cli, int count, char **words)
{
    struct selection selection = commands_select(count, words);
    if (selection.command != NULL) {
        return run_selected(cli, &selection, count - selection.used + 1, words + selection.used - 1);
    }
    if (selection.group != NULL && count == 1) {
        help_print_group(stderr, selection.group);
        return CLI_USAGE;
    }
    if (selection.group != NULL &&
        (strcmp(words[1], "--help") == 0 || strcmp(words[1], "-h") == 0 || strcmp(words[1], "help") == 0)) {
        words[1] = words[0]; /* `vm help create` is `help vm create` */
        return cli_help(cli, count, words);
    }
    return suggest_refuse(selection.group, count, words);
}
