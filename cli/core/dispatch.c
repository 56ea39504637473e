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

#define PHRASE_SIZE      64u
#define PHRASE_WORDS_MAX 8u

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

static int run_words(struct cli *cli, int count, char **words)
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

/* How many words the phrase takes; 0 if it does not match. `ret_arguments` gets those in the place of a "*". */
static int match_phrase(const char *typed, int count, char **words, char *ret_arguments[PHRASE_WORDS_MAX])
{
    char text[PHRASE_SIZE];
    int used = 0;
    (void)snprintf(text, sizeof(text), "%s", typed);
    for (char *rest = text; rest != NULL; used++) {
        const char *wanted = strsep(&rest, " ");
        if (used == count) {
            return 0;
        }
        if (wanted[0] == '*' && words[used][0] != '-') {
            *ret_arguments++ = words[used];
        } else if (strcmp(wanted, used == 0 ? aliases_group(words[0]) : words[used]) != 0) {
            return 0;
        }
    }
    return used;
}

/* `words` follow the phrase. */
static int run_phrase(struct cli *cli, const char *meaning, char *const *arguments, int count, char **words)
{
    char text[PHRASE_SIZE];
    char **all = (char **)calloc(PHRASE_WORDS_MAX + (size_t)count + 1, sizeof(*all));
    int used = 0;
    if (all == NULL) {
        return cli_fail("out of memory");
    }
    (void)snprintf(text, sizeof(text), "%s", meaning);
    for (char *rest = text; rest != NULL; used++) {
        char *word = strsep(&rest, " ");
        all[used] = word[0] == '*' ? *arguments++ : word;
    }
    memcpy((void *)(all + used), (const void *)words, (size_t)count * sizeof(*all));
    int status = run_words(cli, used + count, all);
    free((void *)all);
    return status;
}

int dispatch_run(struct cli *cli, int count, char **words)
{
    for (const struct alias *phrase = aliases_of_phrases(); phrase->typed != NULL; phrase++) {
        char *arguments[PHRASE_WORDS_MAX] = {0};
        int used = match_phrase(phrase->typed, count, words, arguments);
        if (used > 0) {
            return run_phrase(cli, phrase->meaning, arguments, count - used, words + used);
        }
    }
    return run_words(cli, count, words);
}
