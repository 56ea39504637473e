/* SPDX-License-Identifier: Apache-2.0 */
/* drover user, drover token: who may use the page and the API. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/core/aliases.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/auth/cmd_user.h"
#include "cli/core/options.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"

enum { OPTION_ROLE = 1, OPTION_VALID_DAYS };

#define DAYS_MOST        3650
#define GROUPS_TEXT_SIZE 512

/* ---- where the page is ------------------------------------------------------------- */

/* The address and its certificate's fingerprint, and what to log in with. */
static void print_way_in(const json_t *web, const json_t *user)
{
    const char *password = json_string_value(json_object_get(user, "password"));
    if (strcmp(cli_text(web, "url"), "-") != 0) {
        (void)printf("web UI       %s\n"
                     "certificate  SHA-256 %s\n", cli_text(web, "url"), cli_text(web, "sha256"));
    }
    if (password != NULL) {
        (void)printf("name         %s\n"
                     "password     %s   (one-time, valid for 7 days; changed at the first sign-in)\n",
                     cli_text(user, "name"), password);
    }
}

/* The password is shown only this once, so it is printed even if the web UI's address cannot be read. */
static int tell_user(struct cli *cli, json_t *user, const char *said)
{
    json_t *web = NULL;
    if (cli_call(cli, "GET", NULL, &web, "/web") == CLI_OK) {
        (void)json_object_set(user, "web", web);
    }
    if (cli->json) {
        cli_print_json(user);
    } else {
        (void)fputs(said, stdout);
        print_way_in(web, user);
    }
    json_decref(web);
    json_decref(user);
    return CLI_OK;
}

/* ---- users ------------------------------------------------------------------------- */

static int parse_role(const char *verb, const struct option *known, int argc, char **argv, const char **ret_role,
                      uint64_t *ret_days)
{
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == OPTION_ROLE) {
            *ret_role = aliases_role(optarg);
        } else if (option != OPTION_VALID_DAYS) {
            return cli_bad_option(verb, argv, option);
        } else if (cli_parse_number(verb, "--valid-days", optarg, 0, DAYS_MOST, ret_days) != CLI_OK) {
            return CLI_USAGE;
        }
    }
    if (*ret_role == NULL) {
        return cli_usage(verb, "specify --role viewer, operator, admin or none");
    }
    return argc - optind == 1 ? CLI_OK : cli_usage(verb, "specify one name");
}

/* Anna.Schmidt is anna-schmidt, as where she signs in. */
static char *tidied(char *typed)
{
    char name[LIMIT_NAME_SIZE + 1];
    id_name_tidy(typed, name);
    (void)snprintf(typed, strlen(typed) + 1, "%s", name); /* never longer */
    return typed;
}

static int run_user_add(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"role", required_argument, NULL, OPTION_ROLE}, {NULL, 0, NULL, 0}};
    const char *role = NULL;
    json_t *user = NULL;
    int status = parse_role("user add", known, argc, argv, &role, NULL);
    if (status != CLI_OK) {
        return status;
    }
    status = cli_call(cli, "POST", json_pack("{s:s, s:s}", "name", tidied(argv[optind]), "role", role), &user, "/users");
    return status != CLI_OK ? status : tell_user(cli, user, "");
}

static int run_user_role(struct cli *cli, int argc, char **argv)
{
    json_t *user = NULL;
    if (argc != 3) {
        return cli_usage("user role", "specify a user and viewer, operator, admin or none");
    }
    int status = cli_call(cli, "PUT", json_pack("{s:s}", "role", aliases_role(tidied(argv[2]))), &user, "/users/%s", tidied(argv[1]));
    if (status == CLI_OK && cli->json) {
        cli_print_json(user);
    } else if (status == CLI_OK && strcmp(cli_text(user, "role"), "none") == 0) {
        (void)printf("%s has no role, and sees only the VMs granted by permissions (see 'drover permission list')\n", cli_text(user, "name"));
    } else if (status == CLI_OK) {
        (void)printf("%s is %s\n", cli_text(user, "name"), cli_text(user, "role"));
    }
    json_decref(user);
    return status;
}

/* "office, sales"; cut where it is too long. */
static const char *groups_text(const json_t *user, char ret_text[GROUPS_TEXT_SIZE])
{
    size_t index;
    json_t *group;
    ret_text[0] = '\0';
    json_array_foreach(json_object_get(user, "groups"), index, group)
    {
        size_t used = strlen(ret_text);
        (void)snprintf(ret_text + used, GROUPS_TEXT_SIZE - used, "%s%s", used > 0 ? ", " : "", json_is_string(group) ? json_string_value(group) : "?");
    }
    return ret_text[0] != '\0' ? ret_text : "-";
}

static int run_user_groups(struct cli *cli, int argc, char **argv)
{
    enum { OPTION_NONE = 1 };
    static const struct option known[] = {{"none", no_argument, NULL, OPTION_NONE}, {NULL, 0, NULL, 0}};
    bool none = false;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_NONE) {
            return cli_bad_option("user groups", argv, option);
        }
        none = true;
    }
    if (none ? argc - optind != 1 : argc - optind < 2) {
        return cli_usage("user groups", "specify a user and all their groups, or --none");
    }
    char text[GROUPS_TEXT_SIZE];
    json_t *user = NULL, *groups = json_array();
    for (int i = optind + 1; i < argc; i++) {
        if (json_array_append_new(groups, json_string(argv[i])) != 0) {
            json_decref(groups);
            return cli_usage("user groups", "group names must be valid UTF-8");
        }
    }
    int status = cli_call(cli, "PUT", json_pack("{s:o}", "groups", groups), &user, "/users/%s/groups", tidied(argv[optind]));
    if (status == CLI_OK && cli->json) {
        cli_print_json(user);
    } else if (status == CLI_OK) {
        (void)printf("%s is in %s\n", cli_text(user, "name"), none ? "no group" : groups_text(user, text));
    }
    json_decref(user);
    return status;
}

static int run_user_password(struct cli *cli, int argc, char **argv)
{
    json_t *user = NULL;
    if (argc != 2) {
        return cli_usage("user password", "specify one name");
    }
    int status = cli_call(cli, "POST", json_object(), &user, "/users/%s/password", tidied(argv[1]));
    return status != CLI_OK ? status : tell_user(cli, user, "");
}

static int print_users(const json_t *answer)
{
    static const char *const titles[] = {"NAME", "ROLE", "TWO-FACTOR", "PASSWORD SET", "GROUPS", NULL};
    size_t index;
    json_t *user;
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(json_object_get(answer, "users"), index, user)
    {
        char time[TIME_TEXT_SIZE], until[TIME_TEXT_SIZE], groups[GROUPS_TEXT_SIZE];
        bool once = json_is_true(json_object_get(user, "once"));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(user, "name"));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(user, "role"));
        rv = rv != 0 ? rv : table_cell(table, "%s", json_is_true(json_object_get(user, "second_factor")) ? "on" : "off");
        bool local = !json_is_true(json_object_get(user, "directory"));
        rv = rv != 0 ? rv
                     : table_cell(table, "%s%s%s", local ? time_text(cli_number(user, "set_unix_ms"), time) : "in the directory", once ?
                         ", one-time, valid until " : "",
                                  once ? time_text(cli_number(user, "once_until_unix_ms"), until) : "");
        rv = rv != 0 ? rv : table_cell(table, "%s", groups_text(user, groups));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int run_user_list(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"user list", "/users", print_users};
    return cli_show(cli, &show, argc, argv);
}

static int remove_one(struct cli *cli, int argc, char **argv, const char *verb, const char *path)
{
    json_t *answer = NULL;
    if (argc != 2) {
        return cli_usage(verb, "specify one name");
    }
    int status = cli_call(cli, "DELETE", NULL, &answer, "%s/%s", path, tidied(argv[1]));
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("removed %s\n", argv[1]);
    }
    json_decref(answer);
    return status;
}

static int run_user_remove(struct cli *cli, int argc, char **argv)
{
    return remove_one(cli, argc, argv, "user remove", "/users");
}

static int run_user_factor(struct cli *cli, int argc, char **argv)
{
    enum { OPTION_REMOVE = 1 };
    static const struct option known[] = {{"remove", no_argument, NULL, OPTION_REMOVE}, {NULL, 0, NULL, 0}};
    bool remove = false;
    json_t *answer = NULL;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_REMOVE) {
            return cli_bad_option("user two-factor", argv, option);
        }
        remove = true;
    }
    if (argc - optind != 1 || !remove) {
        return cli_usage("user two-factor", "specify a user and --remove; 'drover user list' shows who uses "
                                            "two-factor authentication");
    }
    int status = cli_call(cli, "DELETE", NULL, &answer, "/users/%s/second-factor", tidied(argv[optind]));
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("%s now signs in with a password only\n", argv[optind]);
    }
    json_decref(answer);
    return status;
}

json_t *cli_user_first(struct cli *cli)
{
    struct error err = {0};
    json_t *user = NULL, *web = NULL;
    json_t *body = json_pack("{s:s, s:s}", "name", "admin", "role", "admin");
    /* The cluster is made, whatever becomes of this. */
    if (client_call(cli->client, "POST", "/users", body, &user, NULL, &err) != 0 ||
        client_call(cli->client, "GET", "/web", NULL, &web, NULL, &err) != 0) {
        (void)fprintf(stderr, "drover: could not set up the first web UI user (%s); see 'drover user add --help'\n", err.text);
    } else {
        (void)json_object_set(user, "web", web);
    }
    json_decref(body);
    json_decref(web);
    return user;
}

void cli_user_print(const json_t *user)
{
    print_way_in(json_object_get(user, "web"), user);
}

/* ---- access tokens ----------------------------------------------------------------- */

static int run_token_add(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"role", required_argument, NULL, OPTION_ROLE},
                                          {"valid-days", required_argument, NULL, OPTION_VALID_DAYS},
                                          {NULL, 0, NULL, 0}};
    const char *role = NULL;
    uint64_t days = 90;
    json_t *token = NULL;
    int status = parse_role("token add", known, argc, argv, &role, &days);
    if (status != CLI_OK) {
        return status;
    }
    status = cli_call(cli, "POST",
                      json_pack("{s:s, s:s, s:I}", "name", tidied(argv[optind]), "role", role, "valid_days", (json_int_t)days),
                      &token, "/access-tokens");
    if (status == CLI_OK && cli->json) {
        cli_print_json(token);
    } else if (status == CLI_OK) {
        (void)printf("%s\n", cli_text(token, "token"));
    }
    json_decref(token);
    return status;
}

static int print_tokens(const json_t *answer)
{
    static const char *const titles[] = {"NAME", "ROLE", "VALID UNTIL", NULL};
    size_t index;
    json_t *token;
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(json_object_get(answer, "access_tokens"), index, token)
    {
        char time[TIME_TEXT_SIZE];
        uint64_t expires = cli_number(token, "expires_unix_ms");
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(token, "name"));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(token, "role"));
        rv = rv != 0 ? rv : table_cell(table, "%s", expires == 0 ? "never expires" : time_text(expires, time));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int run_token_list(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"token list", "/access-tokens", print_tokens};
    return cli_show(cli, &show, argc, argv);
}

static int run_token_remove(struct cli *cli, int argc, char **argv)
{
    return remove_one(cli, argc, argv, "token revoke", "/access-tokens");
}

/* ---- the commands ------------------------------------------------------------------ */

#define ROLES                                                                            \
    "  none      Sees only the VMs granted with `drover permission add`.\n" \
    "  viewer    Sees everything.\n" \
    "  operator  Manages VMs, disks and images, and drains hosts.\n" \
    "  admin     Has full access, including to the hosts' files, devices and bridges.\n"

static const struct cli_command user_commands[] = {
    {"add", run_user_add, "Add a user with a one-time password",
     "usage: drover user add NAME --role ROLE\n"
     "\n"
     "Prints the URL of the web UI, its certificate fingerprint, and a one-time password that is valid for\n"
     "7 days. The roles are:\n"
     "\n" ROLES "\n"
     "example: drover user add anna --role operator\n"},
    {"list", run_user_list, "List users", "usage: drover user list [--json]\n"},
    {"role", run_user_role, "Change a user's role",
     "usage: drover user role NAME viewer|operator|admin|none\n\n" ROLES},
    {"groups", run_user_groups, "Set a user's groups",
     "usage: drover user groups NAME GROUP...\n"
     "       drover user groups NAME --none\n"
     "\n"
     "Replaces the user's list of groups. A user can be in at most 32 groups. You do not need to create a\n"
     "group first. To give a group permissions, use `drover permission add`.\n"
     "\n"
     "example: drover user groups anna accounting office\n"},
    {"password", run_user_password, "Reset a user's password and end their sessions",
     "usage: drover user password NAME\n"
     "\n"
     "Prints a one-time password that is valid for 7 days. Two-factor authentication stays enabled;\n"
     "`drover user two-factor NAME --remove` resets it.\n"},
    {"two-factor", run_user_factor, "Reset a user's two-factor authentication",
     "usage: drover user two-factor NAME --remove\n"
     "\n"
     "Use this command when a user has lost their authenticator. Users enroll in the user menu of the web\n"
     "UI. `drover cluster set second-factor on` makes two-factor authentication mandatory.\n"},
    {"remove", run_user_remove, "Remove a user and end their sessions",
     "usage: drover user remove NAME\n"
     "\n"
     "If you remove the last administrator, root on any host can add a new one with `drover user add`.\n"},
    {NULL, NULL, NULL, NULL},
};

static const struct cli_command token_commands[] = {
    {"add", run_token_add, "Create an API token",
     "usage: drover token add NAME --role ROLE [--valid-days N]\n"
     "\n"
     "Prints the token once. Clients send it to the web UI port as `Authorization: Bearer TOKEN`.\n"
     "\n"
     "  --valid-days N  Lifetime in days (default: 90). With 0, the token is valid until it is revoked.\n"
     "\n"
     "The roles are:\n"
     "\n" ROLES "\n"
     "example: drover token add backup-script --role operator > token\n"
     "         DROVER_TOKEN=$(cat token) drover --url https://10.0.0.1:7443 --ca ca.pem vm list\n"},
    {"list", run_token_list, "List API tokens", "usage: drover token list [--json]\n"},
    {"revoke", run_token_remove, "Revoke an API token", "usage: drover token revoke NAME\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_user_noun(void)
{
    static const struct cli_noun noun = {"user", "User accounts", user_commands};
    return &noun;
}

const struct cli_noun *cli_token_noun(void)
{
    static const struct cli_noun noun = {"token", "API tokens", token_commands};
    return &noun;
}
