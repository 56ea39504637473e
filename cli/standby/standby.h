/* SPDX-License-Identifier: Apache-2.0 */
/* What the commands of `drover standby` share. Each function with an int returns an exit status. */
#ifndef DROVER_CLI_STANDBY_STANDBY_H
#define DROVER_CLI_STANDBY_STANDBY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct cli;

#define STANDBY_TEXT_SIZE 160

/* NULL, false: not given. */
struct standby_words {
    const char *verb; /* "standby start" */
    const char *name, *at, *as, *to, *address, *port, *key, *every, *limit, *limit_night, *day, *networks, *confirm_off;
    bool all, yes, anyway, stopped, fresh, plain, take_new, no_take_new, moves, no_moves, no_wait;
    char **rest;
    int count;
    char network_list[4096]; /* of all --networks */
};

/* cmd_standby.c */
/* `allowed`: the names of its options, each with a blank before and behind. */
int standby_read_words(const char *verb, const char *allowed, int argc, char **argv, struct standby_words *ret_words);
/* Asks, unless --yes has answered. */
int standby_confirm(const struct standby_words *words);
/* "SITE.KEY", for paths. */
const char *standby_path(const json_t *standby, char ret_text[STANDBY_TEXT_SIZE]);
/* What the API knows of a standby that somebody has named. */
int standby_look(struct cli *cli, const char *typed, json_t **ret_standby);

/* standby_list.c */
int standby_list(struct cli *cli, int argc, char **argv);
int standby_show(struct cli *cli, int argc, char **argv);
/* "4 minutes" */
const char *standby_span(uint64_t from_ms, uint64_t to_ms, char ret_text[STANDBY_TEXT_SIZE]);
/* NULL: the list has none of that name. */
const json_t *standby_site_of(const json_t *list, const char *name);
void standby_print_site(const json_t *site, uint64_t now_ms);

/* standby_site.c */
int standby_token(struct cli *cli, int argc, char **argv);
int standby_from(struct cli *cli, int argc, char **argv);
int standby_set(struct cli *cli, int argc, char **argv);
int standby_end(struct cli *cli, int argc, char **argv);
int standby_save(struct cli *cli, int argc, char **argv);
int standby_load(struct cli *cli, int argc, char **argv);

/* standby_start.c */
int standby_start(struct cli *cli, int argc, char **argv);
int standby_try(struct cli *cli, int argc, char **argv);
int standby_move(struct cli *cli, int argc, char **argv);

#endif
