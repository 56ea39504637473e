/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/suggest.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "cli/core/aliases.h"
#include "cli/core/commands.h"
#include "cli/core/typo.h"

#define SUGGESTIONS_MAX 4u

/* The names that are closest to what was typed. */
struct closest {
    unsigned distance, count;
    char names[SUGGESTIONS_MAX][COMMAND_NAME_SIZE];
};

static void offer(struct closest *closest, unsigned how_far, const struct selection *selection)
{
    char name[COMMAND_NAME_SIZE];
    if (how_far >= TYPO_UNLIKE || how_far > closest->distance || selection->group == NULL) {
        return;
    }
    closest->count = how_far < closest->distance ? 0 : closest->count;
    closest->distance = how_far;
    (void)commands_name(selection->group, selection->command, name);
    for (unsigned i = 0; i < closest->count; i++) {
        if (strcmp(closest->names[i], name) == 0) {
            return;
        }
    }
    if (closest->count < SUGGESTIONS_MAX) {
        memcpy(closest->names[closest->count++], name, sizeof(name));
    }
}

/* Offers what the two words would select; `second` may be NULL. */
static void offer_words(struct closest *closest, unsigned how_far, const char *first, const char *second)
{
    char copies[2][COMMAND_NAME_SIZE];
    char *const words[] = {copies[0], copies[1]};
    (void)snprintf(copies[0], sizeof(copies[0]), "%s", first);
    (void)snprintf(copies[1], sizeof(copies[1]), "%s", second != NULL ? second : "");
    struct selection selection = commands_select(second != NULL ? 2 : 1, words);
    offer(closest, how_far, &selection);
}

static void offer_commands(struct closest *closest, const struct cli_noun *group, const char *typed)
{
    size_t length = strlen(group->name);
    for (const struct cli_command *command = group->commands; command->verb != NULL; command++) {
        offer(closest, typo_distance(typed, command->verb), &(struct selection){group, command, 0});
    }
    for (const struct alias *alias = aliases_of_commands(); alias->typed != NULL; alias++) {
        if (strncmp(alias->typed, group->name, length) == 0 && alias->typed[length] == ' ') {
            offer_words(closest, typo_distance(typed, alias->typed + length + 1), group->name,
                        alias->typed + length + 1);
        }
    }
}

static void offer_groups(struct closest *closest, const char *typed, const char *next)
{
    for (size_t i = 0; commands_group_at(i) != NULL; i++) {
        const char *name = commands_group_at(i)->name;
        offer_words(closest, typo_distance(typed, name), name, next);
    }
    for (const struct alias *alias = aliases_of_groups(); alias->typed != NULL; alias++) {
        offer_words(closest, typo_distance(typed, alias->typed), alias->typed, next);
    }
    offer_commands(closest, commands_ungrouped(), typed);
}

/* A command without its group, or in the wrong one. Most such words are about VMs, so that group comes first. */
static void offer_other_groups(struct closest *closest, const char *typed)
{
    char vm[] = "vm", verb[COMMAND_NAME_SIZE];
    (void)snprintf(verb, sizeof(verb), "%s", typed);
    struct selection selection = commands_select(2, (char *const[]){vm, verb});
    offer(closest, selection.command != NULL ? 0 : TYPO_UNLIKE, &selection);
    for (size_t i = 0; commands_group_at(i) != NULL; i++) {
        selection = (struct selection){commands_group_at(i), commands_find(commands_group_at(i), typed), 0};
        offer(closest, selection.command != NULL ? 0 : TYPO_UNLIKE, &selection);
    }
}

static void append(char text[ERROR_TEXT_SIZE], const char *before, const char *name, const char *after)
{
    size_t used = strlen(text);
    (void)snprintf(text + used, ERROR_TEXT_SIZE - used, "%s%s%s", before, name, after);
}

static void write_remedy(const struct cli_noun *group, int count, char *const *words, char text[ERROR_TEXT_SIZE])
{
    struct closest closest = {.distance = TYPO_UNLIKE};
    if (group != NULL) {
        offer_commands(&closest, group, words[1]);
    } else {
        offer_other_groups(&closest, words[0]);
        offer_groups(&closest, words[0], count > 1 ? words[1] : NULL);
    }
    for (unsigned i = 0; i < closest.count; i++) {
        append(text, i == 0 ? "did you mean `drover " : " or `drover ", closest.names[i],
               i + 1 == closest.count ? "`?" : "`");
    }
    if (closest.count == 0 && group == NULL) {
        append(text, "`drover --help` lists the command groups", "", "");
    } else if (closest.count == 0) {
        for (const struct cli_command *command = group->commands; command->verb != NULL; command++) {
            append(text, command == group->commands ? "use one of " : ", ", command->verb, "");
        }
    }
}

int suggest_refuse(const struct cli_noun *group, int count, char *const *words)
{
    char text[ERROR_TEXT_SIZE] = "";
    const char *hint = aliases_hint(aliases_group(words[0]), count - 1, words + 1);
    if (hint == NULL) {
        write_remedy(group, count, words, text);
    }
    (void)cli_fail("unknown command \"%.60s%s%.60s\": %s", words[0], group != NULL ? " " : "",
                   group != NULL ? words[1] : "", hint != NULL ? hint : text);
    return CLI_USAGE;
}
