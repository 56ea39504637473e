/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the commands of `drover` share: the connection, how to print, how to wait, how to
 * fail. A command returns its exit status: 0 only when it did what was asked, 1 when it
 * failed, 2 when it was used wrongly.
 */
#ifndef DROVER_CLI_CORE_CLI_H
#define DROVER_CLI_CORE_CLI_H

#include <getopt.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define CLI_OK    0
#define CLI_FAIL  1
#define CLI_USAGE 2

#define CLI_SOCKET_PATH_DEFAULT "/run/drover/api.sock"

#define CLI_WAIT_S_DEFAULT 0u /* CLI_WAIT_S, and as long as guests take to shut down */
#define CLI_WAIT_S         120u

struct client;
struct client_config;

struct cli {
    struct client *client;
    const struct client_config *config; /* of the client */
    bool json;                          /* print the API's objects, not tables */
    bool quiet;                         /* no progress */
};

/* A command behind its noun: `drover vm list`. argv[0] is the verb. */
struct cli_command {
    const char *verb;
    int (*run)(struct cli *cli, int argc, char **argv);
    const char *summary; /* one line */
    const char *help;    /* the rest of --help: usage, options, examples; NULL: `run` prints it when it finds --help */
};

struct cli_noun {
    const char *name;
    const char *summary;
    const struct cli_command *commands; /* ends with verb NULL */
};

const struct cli_noun *cli_cluster_noun(void);
const struct cli_noun *cli_node_noun(void);
const struct cli_noun *cli_vm_noun(void);
const struct cli_noun *cli_snapshot_noun(void);
const struct cli_noun *cli_disk_noun(void);
const struct cli_noun *cli_image_noun(void);
const struct cli_noun *cli_storage_noun(void);
const struct cli_noun *cli_user_noun(void);
const struct cli_noun *cli_token_noun(void);
const struct cli_noun *cli_right_noun(void);
const struct cli_noun *cli_audit_noun(void);
const struct cli_noun *cli_web_noun(void);
const struct cli_noun *cli_notify_noun(void);
const struct cli_noun *cli_directory_noun(void);
const struct cli_noun *cli_backup_noun(void);
const struct cli_noun *cli_bin_noun(void);
const struct cli_noun *cli_usb_noun(void);
const struct cli_noun *cli_ups_noun(void);
const struct cli_noun *cli_import_noun(void);
const struct cli_noun *cli_standby_noun(void);
const struct cli_noun *cli_task_noun(void);
/* As `drover task wait`, for a task that the command has begun. */
int cli_task_follow(struct cli *cli, const char *id);
/* `drover events` has no verb. */
int cli_events(struct cli *cli, int argc, char **argv);
extern const char cli_events_help[];
/* Nor has `drover report`. */
int cli_report(struct cli *cli, int argc, char **argv);
extern const char cli_report_help[];
/*
 * `drover help [GROUP [COMMAND]]`. `drover help --json` lists all groups, commands and aliases, for cli/core/manual and
 * the tests; its format is not a stable interface.
 */
int cli_help(struct cli *cli, int argc, char **argv);

/* cmd_node_power.c: drover node power */
extern const char cli_node_power_help[];
int cli_node_power(struct cli *cli, int argc, char **argv);
/* Waits until the host's fence agent has done what it was asked for; steals `node`, and gives
 * the host as it is then. */
int cli_node_power_wait(struct cli *cli, const char *name, json_t *node, json_t **ret_node);
/* The lines of `drover node show`. */
void cli_node_power_print(const json_t *node);

/* "drover: TEXT" on stderr, one line; returns CLI_FAIL. */
int cli_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* The same for wrong use, with where to find help; returns CLI_USAGE. `verb` is empty for drover itself. */
int cli_usage(const char *verb, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Whether --help is among them. */
bool cli_asks_help(int argc, char **argv);
/* getopt_long() said '?' or ':'. Tells which option, returns CLI_USAGE. */
int cli_bad_option(const char *verb, char **argv, int option);

/* All strings in it, so that they can be printed on a terminal (text_plain()). */
void cli_texts_plain(json_t *value);
/* A command that takes no words of its own, asks for one thing and prints it. */
struct cli_show {
    const char *verb; /* "vm list" */
    const char *path;
    int (*print)(const json_t *answer); /* for people; an exit status */
};
int cli_show(struct cli *cli, const struct cli_show *show, int argc, char **argv);
/* Calls the API; on failure the reason is on stderr and CLI_FAIL is returned. `path` is a
 * format. `body` is stolen (may be NULL). */
int cli_call(struct cli *cli, const char *method, json_t *body, json_t **ret_answer, const char *path, ...)
    __attribute__((format(printf, 5, 6)));
/* What cli_call() does with a good answer, for a command that uses client_call() to look at refusals. */
void cli_take_answer(const struct cli *cli, json_t *answer);
/* Asks for what is sent back afterwards: its texts stay as they are, with their lines. */
int cli_call_exact(struct cli *cli, json_t **ret_answer, const char *path, ...) __attribute__((format(printf, 3, 4)));
/* Prints as JSON on stdout. */
void cli_print_json(const json_t *value);
/* Text of a field, "-" if it is missing, null or empty. */
const char *cli_text(const json_t *object, const char *key);
/* Whether the text in the field `key` is of this kind, as the field KEY_kind says. "" is the kind of an empty text. */
bool cli_is_kind(const json_t *object, const char *key, const char *kind);
/* A new array with the texts of the cluster's alerts in this area. */
json_t *cli_alerts(const json_t *cluster, const char *area);
uint64_t cli_number(const json_t *object, const char *key);
/* "512M"; whole units only, else with one decimal. */
#define CLI_SIZE_SIZE 24
const char *cli_size(uint64_t bytes, char text[CLI_SIZE_SIZE]);
/* The same of a size in the API's form, "24159436K"; "-" if there is none. */
const char *cli_size_field(const json_t *object, const char *key, char text[CLI_SIZE_SIZE]);
uint64_t cli_bytes_field(const json_t *object, const char *key); /* 0: there is none */
/* A whole number in [least, most]; CLI_USAGE with the reason otherwise. */
int cli_parse_number(const char *verb, const char *option, const char *text, uint64_t least, uint64_t most,
                     uint64_t *ret_value);
/* "500", "500ms" or "0.5s", from 1 to `most_ms`; CLI_USAGE with the reason otherwise. */
int cli_parse_ms(const char *verb, const char *option, const char *text, uint64_t most_ms, uint64_t *ret_ms);
/* From now on SIGINT does not end the program, but is told by cli_sleep_ms(). */
void cli_catch_interrupt(void);
/* Sleeps; true at once when an interrupt came that was to be caught. */
bool cli_sleep_ms(unsigned ms);
/* Whether progress is shown: stderr is a terminal, and neither --json nor --quiet. */
bool cli_shows_progress(const struct cli *cli);

#endif
