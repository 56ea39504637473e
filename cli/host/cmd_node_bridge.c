/* SPDX-License-Identifier: Apache-2.0 */
/* drover node bridge, and its offer where a host becomes a member. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/host/cmd_node.h"

enum { OPTION_CARD = 1, OPTION_NAME };

const char cli_node_bridge_help[] =
    "usage: drover node bridge [--card CARD] [--name BRIDGE]\n"
    "\n"
    "Creates a bridge on one of this host's NICs to connect VMs to that NIC's network. The NIC's address\n"
    "moves to the bridge in the host's network configuration (systemd-networkd or ifupdown). The host is\n"
    "unreachable for a few seconds. If the gateway or another cluster host does not respond afterwards,\n"
    "the change is rolled back.\n"
    "\n"
    "  --card CARD    The NIC to use (default: the one with the default route).\n"
    "  --name BRIDGE  The name of the bridge (default: br0).\n";

static int make(struct cli *cli, json_t *body)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", body, &answer, "/bridge");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("%s\n", cli_text(answer, "text"));
    }
    json_decref(answer);
    return status;
}

int cli_node_bridge(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {
        {"card", required_argument, NULL, OPTION_CARD},
        {"name", required_argument, NULL, OPTION_NAME},
        {NULL, 0, NULL, 0},
    };
    json_t *body = json_object();
    int option, status = CLI_OK;
    while (status == CLI_OK && (option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_CARD && option != OPTION_NAME) {
            status = cli_bad_option("node bridge", argv, option);
        } else if (json_object_set_new(body, option == OPTION_CARD ? "card" : "name",
                                       json_string(optarg)) != 0) {
            status = cli_usage("node bridge", "the name is not valid UTF-8");
        }
    }
    if (status == CLI_OK && optind < argc) {
        status = cli_usage("node bridge", "unexpected argument %s", argv[optind]);
    }
    if (status != CLI_OK) {
        json_decref(body);
        return status;
    }
    return make(cli, body);
}

/* Only people can be asked. */
static bool agrees(const char *card)
{
    char answer[16] = "";
    if (isatty(STDIN_FILENO) != 1 || isatty(STDERR_FILENO) != 1) {
        (void)fprintf(stderr, "This host has no bridge for VM networking yet; create one with `drover node bridge`.\n");
        return false;
    }
    (void)fprintf(stderr,
                  "This host has no bridge for VM networking yet. Create one on %s now? The host will be unreachable "
                  "for a few\n"
                  "seconds, and the change is rolled back if it fails. [Y/n] ",
                  card);
    return fgets(answer, sizeof(answer), stdin) != NULL && strchr("yY\n", answer[0]) != NULL;
}

int cli_node_bridge_offer(struct cli *cli, bool wanted)
{
    struct error err = {0};
    json_t *now = NULL;
    if (client_call(cli->client, "GET", "/bridge", NULL, &now, NULL, &err) != 0) {
        return wanted ? cli_fail("%s", err.text) : CLI_OK;
    }
    const char *card = json_string_value(json_object_get(now, "card"));
    bool has = json_is_string(json_object_get(now, "bridge"));
    bool does = !has && (wanted || (!cli->json && !cli->quiet && card != NULL && agrees(card)));
    json_decref(now);
    if (!does) {
        return CLI_OK;
    }
    bool json = cli->json;
    cli->json = false; /* the membership is the answer */
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", json_object(), &answer, "/bridge");
    cli->json = json;
    if (status == CLI_OK && !json) {
        (void)printf("%s\n", cli_text(answer, "text"));
    }
    json_decref(answer);
    return status;
}
