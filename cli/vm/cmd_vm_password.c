/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm password: never an argument, which other users of this machine could read. */
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/id.h"
#include "cli/core/options.h"
#include "cli/vm/cmd_vm.h"
#include "cli/core/secret.h"

#define PASSWORD_SIZE 257 /* with the end of its line */

const char cli_vm_password_help[] =
    "usage: drover vm password VM [--user NAME]\n"
    "\n"
    "Prompts for the password, or reads one line from stdin. The VM must be running, with\n"
    "qemu-guest-agent installed.\n"
    "\n"
    "  --user NAME  The guest account (default: root; use Administrator for Windows).\n";

enum { OPTION_USER = 1 };

static int get_password(char ret_password[PASSWORD_SIZE])
{
    char again[PASSWORD_SIZE];
    if (isatty(STDIN_FILENO) != 1) {
        return secret_read_line(stdin, ret_password, PASSWORD_SIZE) ? CLI_OK : cli_fail(
            "no password on standard input; provide one line of at most 255 bytes");
    }
    if (!secret_ask("New password", ret_password, PASSWORD_SIZE) || !secret_ask("Confirm password", again, PASSWORD_SIZE)) {
        return cli_fail("no password entered; type one of at most 255 bytes");
    }
    bool same = strcmp(ret_password, again) == 0;
    explicit_bzero(again, sizeof(again));
    return same ? CLI_OK : cli_fail("the passwords do not match; nothing was changed");
}

int cli_vm_password(struct cli *cli, int argc, char **argv)
{
    static const char verb[] = "vm password";
    static const struct option known[] = {{"user", required_argument, NULL, OPTION_USER}, {NULL, 0, NULL, 0}};
    const char *user = "root";
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_USER) {
            return cli_bad_option(verb, argv, option);
        }
        user = optarg;
    }
    int status = cli_vm_check_name(verb, argc, argv, optind);
    char password[PASSWORD_SIZE] = "";
    status = status != CLI_OK ? status : get_password(password);
    if (status != CLI_OK) {
        return status;
    }
    json_t *body = json_pack("{s:s, s:s}", "user", user, "password", password);
    explicit_bzero(password, sizeof(password));
    if (body == NULL) {
        return cli_fail("the user name and password must be valid UTF-8");
    }
    json_t *answer = NULL;
    status = cli_call(cli, "POST", body, &answer, "/vms/%s/password", argv[optind]);
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("changed the password of %s in %s\n", user, argv[optind]);
    }
    json_decref(answer);
    return status;
}
