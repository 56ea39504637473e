/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Unlisted names for groups, commands and options: those of earlier releases, and what users of other products type.
 * An alias runs its command, so it must never do more harm than the word does in any of those products. A word that
 * is ambiguous gets a hint instead, which runs nothing.
 */
#ifndef DROVER_CLI_CORE_ALIASES_H
#define DROVER_CLI_CORE_ALIASES_H

#include <stdbool.h>

/* A last word "*" in `typed` requires an argument that is not an option. */
struct alias {
    const char *typed, *meaning;
};

/* Each table ends with `typed` NULL, and its first matching row counts. */
const struct alias *aliases_of_groups(void);
const struct alias *aliases_of_commands(void);
/* Verbs that are accepted in every group that has a command named `meaning`. */
const struct alias *aliases_of_verbs(void);
/* Phrases that stand for a command with options. Each "*" is an argument, and appears in the meaning in that order. */
const struct alias *aliases_of_phrases(void);

/* How many words of `first`, `rest`... the phrase `typed` takes; 0 if it does not match. */
int aliases_match(const char *typed, const char *first, int count, char *const *rest);
/* The listed name of a group; any other word is returned unchanged. */
const char *aliases_group(const char *word);
/* The listed name of a role, which is in lower case; any other word is returned unchanged. */
const char *aliases_role(const char *word);
/* What to use instead of words that name no command; NULL if there is no hint. */
const char *aliases_hint(const char *first, int count, char *const *rest);

struct option_alias {
    const char *commands; /* separated by commas; NULL: all */
    const char *typed;
    const char *meaning; /* "": the option asks for the default, and is dropped. A "*" stands for its value. */
    const char *hint;    /* if set, the command is refused with this text */
};
/* The alias that `word` ("--cores" or "--cores=4") is for this command; NULL if it is none. */
const struct option_alias *aliases_option(const char *command, const char *word);
/* The flag that "--ha 0" or "--protected yes" means; NULL if the two words are no such pair. */
const char *aliases_switch(const char *command, const char *option, const char *value);
/* Whether the value of the option `word` is a name, or names with commas between them. */
bool aliases_takes_names(const char *command, const char *word);

#endif
