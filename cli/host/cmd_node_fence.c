/* SPDX-License-Identifier: Apache-2.0 */
/* drover node fence: a host is off, and its VMs may start elsewhere. */
#include "cli/core/options.h"
#include "cli/host/cmd_node.h"

#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/id.h"
#include "cli/core/cli.h"

enum { OPTION_CONFIRM_OFF = 1, OPTION_YES };

const char cli_node_fence_help[] =
    "usage: drover node fence HOST [--confirm-off] [--yes]\n"
    "\n"
    "Powers off a failed host through its fence agent (see `drover node fence-agent`), and restarts its\n"
    "VMs on other hosts. Without a fence agent, power off the host yourself and use --confirm-off.\n"
    "\n"
    "  --confirm-off  Declare that HOST is off, and stays off until it is repaired or removed. All its\n"
    "                 VMs restart on other hosts, including those without HA. The cluster records who\n"
    "                 confirmed this.\n"
    "  --yes          Do not ask for confirmation.\n"
    "\n"
    "If the host is in fact still running, its VMs run twice (split brain) and corrupt their disks.\n"
    "Inspect the host or disconnect its power first. The command is refused while the cluster can still\n"
    "reach the host. Afterwards, `drover cluster remove HOST` removes the host permanently.\n"
    "\n"
    "example: drover node fence n3 --confirm-off\n";

/* Who sits there, also behind sudo: "anna@n1". */
static void who_says_so(char *ret_text, size_t size)
{
    char host[HOST_NAME_MAX + 1] = "";
    const char *name = getenv("SUDO_USER");
    const struct passwd *user = getpwuid(getuid());
    if (name == NULL || name[0] == '\0') {
        name = user != NULL ? user->pw_name : "unknown";
    }
    (void)gethostname(host, sizeof(host) - 1); /* empty then */
    (void)snprintf(ret_text, size, "%.40s@%.50s", name, host[0] != '\0' ? host : "?");
}

/* The host's name, typed once more: "y" is typed too easily. */
static int ask(const char *host, bool off)
{
    if (isatty(STDIN_FILENO) != 1) {
        return cli_usage("node fence", "cannot ask for confirmation without a terminal; add --yes if %s %s off", host,
                         off ? "is" : "should be powered");
    }
    (void)fprintf(stderr,
                  off ? "If %s is still running, its VMs will run twice and corrupt their disks.\n"
                        "Is it powered off, and will it stay off? Type its name to confirm: "
                      : "%s and all VMs on it will be powered off.\n"
                        "Type its name to confirm: ",
                  host);
    char line[128] = "";
    if (fgets(line, sizeof(line), stdin) == NULL) {
        (void)fputc('\n', stderr);
    }
    line[strcspn(line, "\r\n")] = '\0';
    return strcmp(line, host) == 0 ? CLI_OK : cli_fail("not confirmed: nothing was done");
}

static int fence(struct cli *cli, const char *host)
{
    char by[100];
    who_says_so(by, sizeof(by));
    json_t *node = NULL;
    int status =
        cli_call(cli, "POST", json_pack("{s:b, s:s}", "confirm_off", 1, "by", by), &node,
                 "/nodes/%s/fence", host);
    if (status == CLI_OK && cli->json) {
        cli_print_json(node);
    } else if (status == CLI_OK) {
        (void)printf("%s is fenced; its VMs restart on other hosts. `drover cluster remove %s` removes it "
                     "permanently.\n",
                     host, host);
    }
    json_decref(node);
    return status;
}

static int switch_off(struct cli *cli, const char *host)
{
    json_t *node = NULL;
    int status = cli_call(cli, "POST", NULL, &node, "/nodes/%s/fence", host);
    status = status != CLI_OK ? status : cli_node_power_wait(cli, host, node, &node);
    if (status != CLI_OK) {
        return status;
    }
    if (strcmp(cli_text(node, "state"), "dead") != 0) {
        const json_t *power = json_object_get(node, "power");
        status = cli_fail("could not power off %s: %s", host, cli_text(power, "text"));
    } else if (cli->json) {
        cli_print_json(node);
    } else {
        (void)printf("%s is powered off; its VMs restart on other hosts\n", host);
    }
    json_decref(node);
    return status;
}

int cli_node_fence(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {
        {"confirm-off", no_argument, NULL, OPTION_CONFIRM_OFF},
        {"yes", no_argument, NULL, OPTION_YES},
        {NULL, 0, NULL, 0},
    };
    bool off = false;
    bool yes = false;
    int option;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        if (option == OPTION_CONFIRM_OFF) {
            off = true;
        } else if (option == OPTION_YES) {
            yes = true;
        } else {
            return cli_bad_option("node fence", argv, option);
        }
    }
    if (optind + 1 != argc || !id_name_typed(argv[optind])) {
        return cli_usage("node fence", "specify one host (see `drover node list`)");
    }
    const char *host = argv[optind];
    int status = yes ? CLI_OK : ask(host, off);
    if (status != CLI_OK) {
        return status;
    }
    return off ? fence(cli, host) : switch_off(cli, host);
}
