/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/options.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "cli/core/typo.h"

#define KNOWN_MAX 128
#define SELECTORS                                                                                                      \
    "action,by,confirm-off,copy-of,delete,driver-options,file,from,group,kind,node,object,person,tag,text,token,"      \
    "user-data,vm"

static bool is_among(const char *name, const char *list)
{
    size_t length = strlen(name);
    for (const char *at = strstr(list, name); at != NULL; at = strstr(at + 1, name)) {
        if ((at == list || at[-1] == ',') && (at[length] == '\0' || at[length] == ',')) {
            return true;
        }
    }
    return false;
}

/* Marks the options that have different values, by their index in `known`. */
static void find_repeated(int argc, char **argv, const char *letters, const struct option *known,
                          bool ret_repeated[KNOWN_MAX])
{
    const char *values[KNOWN_MAX] = {0};
    char in_order[32]; /* so that the arguments are not permuted */
    (void)snprintf(in_order, sizeof(in_order), "%s%s", letters[0] == '+' ? "" : "-", letters);
    for (int option = 0, index = -1; (option = getopt_long(argc, argv, in_order, known, &index)) != -1; index = -1) {
        bool is_letter = index < 0 && option >= 'A';
        for (int i = 0; is_letter && known[i].name != NULL; i++) {
            index = known[i].val == option ? i : index;
        }
        if (index >= 0 && optarg != NULL) {
            CHECK(index < KNOWN_MAX);
            ret_repeated[index] |= values[index] != NULL && strcmp(values[index], optarg) != 0;
            values[index] = optarg;
        }
    }
    optind = 0;
}

/* The option that `word` ("--memroy=1G", "--weight", "--vlan-tag") may mean, or NULL. */
static const char *closest_option(const char *word, const struct option *known)
{
    char typed[64];
    const char *closest = NULL;
    unsigned least = TYPO_UNLIKE + 1;
    word += strspn(word, "-");
    (void)snprintf(typed, sizeof(typed), "%.*s", (int)strcspn(word, "="), word);
    for (; known->name != NULL; known++) {
        unsigned distance = typo_distance(typed, known->name);
        bool overlaps = (strlen(typed) > 3 && strstr(known->name, typed) != NULL) ||
                        (strlen(known->name) > 3 && strncmp(typed, known->name, strlen(known->name)) == 0);
        if (distance < least && (distance < TYPO_UNLIKE || (overlaps && strncmp(known->name, "no-", 3) != 0))) {
            least = distance;
            closest = known->name;
        }
    }
    return closest;
}

int options_next_of(int argc, char **argv, const char *letters, const struct option *known, int *ret_index,
                    const char *lists)
{
    bool repeated[KNOWN_MAX] = {0};
    if (optind == 0) {
        find_repeated(argc, argv, letters, known, repeated);
    }
    for (int i = 0; i < KNOWN_MAX; i++) {
        if (!repeated[i] || is_among(known[i].name, lists)) {
            continue;
        }
        if (is_among(known[i].name, SELECTORS)) {
            optopt = OPTIONS_REPEATED;
            optarg = (char *)(uintptr_t)known[i].name; /* only printed */
            optind = argc;
            return '?';
        }
        (void)fprintf(stderr, "warning: --%s is repeated; only its last value is used\n", known[i].name);
    }
    int option = getopt_long(argc, argv, letters, known, ret_index);
    if (option == '?' && optopt == 0) {
        optarg = (char *)(uintptr_t)closest_option(argv[optind - 1], known); /* cli_bad_option() prints it */
    }
    return option;
}

int options_next(int argc, char **argv, const char *letters, const struct option *known, int *ret_index)
{
    return options_next_of(argc, argv, letters, known, ret_index, "");
}
