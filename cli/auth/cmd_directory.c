/* SPDX-License-Identifier: Apache-2.0 */
/* drover directory: the company's logins, by LDAP or Active Directory. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "cli/auth/cmd_web.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/secret.h"

#define PASSWORD_SIZE 1026u

static bool has(const json_t *object, const char *key)
{
    return json_string_length(json_object_get(object, key)) > 0;
}

static int print_directory(const json_t *directory)
{
    static const char *const lines[][3] = {
        {"servers", "servers", NULL},
        {"domain", "domain", NULL},
        {"base", "base", NULL},
        {"bind name", "bind_name", "(none)"},
        {"filter", "people_filter", NULL},
        {"CA", "authorities", "the hosts' system CAs"},
        {"problem", "problem", NULL},
    };
    const json_t *groups = json_object_get(directory, "groups");
    if (!has(directory, "servers")) {
        (void)puts("no directory is configured, so all users are local; see 'drover directory set --help'");
        return CLI_OK;
    }
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        const char *text = has(directory, lines[i][1]) ? cli_text(directory, lines[i][1]) : lines[i][2];
        if (text != NULL) {
            (void)printf("%-10s %s\n", lines[i][0], text);
        }
    }
    for (size_t i = 0; i < json_array_size(groups); i++) {
        (void)printf("%-10s group %s\n", cli_text(json_array_get(groups, i), "role"),
                     cli_text(json_array_get(groups, i), "group"));
    }
    if (json_array_size(groups) == 0) {
        (void)puts("\nNo group has a role yet; run: drover directory group GROUP operator");
    }
    return CLI_OK;
}

static int run_show(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"directory show", "/directory", print_directory};
    return cli_show(cli, &show, argc, argv);
}

/* Takes `body`. */
static int change(struct cli *cli, const char *method, const char *path, json_t *body)
{
    json_t *directory = NULL;
    int status = cli_call(cli, method, body, &directory, "%s", path);
    if (status == CLI_OK && cli->json) {
        cli_print_json(directory);
    } else if (status == CLI_OK) {
        (void)print_directory(directory);
    }
    json_decref(directory);
    return status;
}

/* The first line of a file; of a terminal, without showing it. */
static json_t *read_password(const char *path, struct error *err)
{
    char line[PASSWORD_SIZE];
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (file == NULL) {
        (void)error_set(err, DROVER_EBADINPUT, "--bind-password-file: %s: %s", path, strerror(errno));
        return NULL;
    }
    bool read = file == stdin && isatty(STDIN_FILENO) == 1 ? secret_ask("Password: ", line, sizeof(line))
                                                           : secret_read_line(file, line, sizeof(line));
    json_t *password = read ? json_string(line) : NULL;
    explicit_bzero(line, sizeof(line));
    if (file != stdin) {
        (void)fclose(file); /* was only read */
    }
    if (password == NULL) {
        (void)error_set(err, DROVER_EBADINPUT,
                        "--bind-password-file: specify a text file whose first line is the password");
    }
    return password;
}

/* --server may come several times. */
static json_t *value_of(const json_t *body, const char *field, const char *text, struct error *err)
{
    if (strcmp(field, "bind_password") == 0) {
        return read_password(text, err);
    }
    if (strcmp(field, "ca") == 0 && text[0] != '\0') {
        json_t *ca = cmd_web_read_certificate(text, "--ca", err);
        if (json_string_length(ca) == 0 && err->code == 0) { /* "" would mean the hosts' own authorities */
            json_decref(ca);
            (void)error_set(err, DROVER_EBADINPUT, "--ca: %s is empty or not text; specify a CA certificate", text);
            return NULL;
        }
        return ca;
    }
    return strcmp(field, "servers") == 0 && has(body, field) ? json_sprintf("%s,%s", cli_text(body, field), text)
                                                             : json_string(text);
}

static int run_set(struct cli *cli, int argc, char **argv)
{
    static const char *const fields[] = {"servers",       "domain", "base",         "bind_name",
                                         "bind_password", "ca",     "people_filter"};
    static const struct option known[] = {{"server", required_argument, NULL, 1},
                                          {"domain", required_argument, NULL, 2},
                                          {"base", required_argument, NULL, 3},
                                          {"bind-name", required_argument, NULL, 4},
                                          {"bind-password-file", required_argument, NULL, 5},
                                          {"ca", required_argument, NULL, 6},
                                          {"people-filter", required_argument, NULL, 7},
                                          {NULL, 0, NULL, 0}};
    struct error err = {0};
    json_t *body = json_object();
    int option;
    while ((option = options_next_of(argc, argv, ":", known, NULL, "server")) != -1) {
        if (option < 1 || (size_t)option > sizeof(fields) / sizeof(fields[0])) {
            json_decref(body);
            return cli_bad_option("directory set", argv, option);
        }
        if (json_object_set_new(body, fields[option - 1], value_of(body, fields[option - 1], optarg, &err)) != 0) {
            json_decref(body);
            return cli_fail("%s", err.text[0] != '\0' ? err.text : "an option is not valid UTF-8");
        }
    }
    if (optind != argc || json_object_size(body) == 0) {
        json_decref(body);
        return cli_usage("directory set", "specify a setting to change, such as --server or --domain");
    }
    return change(cli, "PUT", "/directory", body);
}

/* `*ret_words`: how many there are, at argv[optind]. */
static int take_no_options(const char *verb, int argc, char **argv, int *ret_words)
{
    static const struct option none[] = {{NULL, 0, NULL, 0}};
    int option = options_next(argc, argv, ":", none, NULL);
    *ret_words = argc - optind;
    return option != -1 ? cli_bad_option(verb, argv, option) : CLI_OK;
}

static int run_group(struct cli *cli, int argc, char **argv)
{
    int words = 0;
    if (take_no_options("directory group", argc, argv, &words) != CLI_OK) {
        return CLI_USAGE;
    }
    json_t *body = words == 2 ? json_pack("{s:s, s:s}", "group", argv[optind], "role", argv[optind + 1]) : NULL;
    return body == NULL ? cli_usage("directory group", "specify a group, in quotes if it contains spaces, and viewer, "
                                                       "operator or none")
                        : change(cli, "POST", "/directory/groups", body);
}

static int run_remove(struct cli *cli, int argc, char **argv)
{
    int words = 0;
    if (take_no_options("directory remove", argc, argv, &words) != CLI_OK) {
        return CLI_USAGE;
    }
    return words != 0 ? cli_usage("directory remove",
                                  "the command removes the whole directory configuration, and takes no arguments")
                      : change(cli, "DELETE", "/directory", NULL);
}

static void print_names(const char *title, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        (void)printf("%s%s%s", i == 0 ? title : ", ", json_string_value(json_array_get(names, i)),
                     i + 1 == json_array_size(names) ? "\n" : "");
    }
}

static void print_result(const json_t *result)
{
    const char *server = cli_text(result, "server"), *role = cli_text(result, "role");
    if (!json_is_true(json_object_get(result, "works"))) {
        (void)printf("%s: %s\n", server, cli_text(result, "problem"));
    } else if (!has(result, "dn")) {
        (void)printf("%s: TLS connection and search succeeded\n", server);
    } else if (strcmp(role, "none") == 0) {
        (void)printf("%s: can sign in as %s, with permissions on selected VMs\n", server, cli_text(result, "name"));
    } else {
        (void)printf("%s: can sign in as %s, with the role %s\n", server, cli_text(result, "name"), role);
    }
    if (has(result, "dn")) {
        (void)printf("  user          %s\n", cli_text(result, "dn"));
    }
    print_names("  role groups   ", json_object_get(result, "groups"));
    print_names("  other groups  ", json_object_get(result, "other_groups"));
}

static int run_test(struct cli *cli, int argc, char **argv)
{
    int words = 0;
    json_t *answer = NULL;
    if (take_no_options("directory test", argc, argv, &words) != CLI_OK) {
        return CLI_USAGE;
    }
    json_t *body = words <= 1 ? json_pack("{s:s}", "name", words == 1 ? argv[optind] : "") : NULL;
    if (body == NULL) {
        return cli_usage("directory test", "specify at most one user name, as typed at sign-in");
    }
    int status = cli_call(cli, "POST", body, &answer, "/directory/test");
    const json_t *results = json_object_get(answer, "servers"), *failed = NULL;
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    }
    for (size_t i = 0; i < json_array_size(results); i++) {
        const json_t *result = json_array_get(results, i);
        failed = failed == NULL && !json_is_true(json_object_get(result, "works")) ? result : failed;
        if (!cli->json && (result != failed || json_array_size(results) > 1 || has(result, "dn"))) {
            print_result(result);
        }
    }
    if (failed != NULL) {
        (void)fflush(stdout); /* the error comes last */
        status = cli_fail("%s: %s", cli_text(failed, "server"), cli_text(failed, "problem"));
    }
    json_decref(answer);
    return status;
}

static const struct cli_command directory_commands[] = {
    {"show", run_show, "Show the LDAP settings and group roles", "usage: drover directory show [--json]\n"},
    {"set", run_set, "Configure LDAP or Active Directory authentication",
     "usage: drover directory set [OPTION]...\n"
     "\n"
     "Omitted settings stay unchanged, and \"\" clears a setting. Afterwards, assign a role with\n"
     "`drover directory group`, and check it with `drover directory test NAME`.\n"
     "\n"
     "  --server SERVER            ldaps://HOST, or ldap://HOST for STARTTLS. HOST must match the server's\n"
     "                             certificate. Repeat the option for up to 4 servers.\n"
     "  --domain DOMAIN            The Active Directory domain. Omit it for other LDAP servers.\n"
     "  --base DN                  The search base for users and groups. With --domain, only users below\n"
     "                             this DN may sign in.\n"
     "  --bind-name NAME           The account for user lookups. Without --domain, give its full DN.\n"
     "  --bind-password-file FILE  Read that account's password from the first line of FILE; - reads\n"
     "                             stdin. Give the password again whenever you change --server,\n"
     "                             --bind-name or --ca.\n"
     "  --ca FILE                  The CA certificate of the servers, in PEM or DER (default: the hosts'\n"
     "                             system CAs).\n"
     "  --people-filter FILTER     Admit only users who match this LDAP filter, such as\n"
     "                             (employeeType=staff).\n"
     "\n"
     "example: drover directory set --domain corp.example.org --server dc1.corp.example.org \\\n"
     "             --ca corp.cer --bind-name drover --bind-password-file -\n"},
    {"group", run_group, "Assign a role to a directory group",
     "usage: drover directory group GROUP viewer|operator|none\n"
     "\n"
     "The change applies immediately. A user in several groups gets the highest role. Administrators are\n"
     "always local users; see `drover user add`.\n"
     "\n"
     "example: drover directory group 'VM Operators' operator\n"},
    {"test", run_test, "Test the directory servers, or a user's access",
     "usage: drover directory test [NAME] [--json]\n"
     "\n"
     "Queries each server from this host, and reports the step that fails. The user's password is not\n"
     "needed. Without NAME, only the connection is tested.\n"
     "\n"
     "example: drover directory test vera.mueller\n"},
    {"remove", run_remove, "Disable directory authentication and remove its users",
     "usage: drover directory remove\n"
     "\n"
     "Removes all directory users, with their sessions and two-factor settings. Local users are kept.\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_directory_noun(void)
{
    static const struct cli_noun noun = {"directory", "LDAP, Active Directory", directory_commands};
    return &noun;
}
