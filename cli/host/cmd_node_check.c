/* SPDX-License-Identifier: Apache-2.0 */
/* drover node check: what a server lacks to be a host. The droverd program of this server looks (node-agent/check/). */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "cli/core/client.h"
#include "cli/core/local_agent.h"
#include "cli/core/options.h"
#include "cli/host/cmd_node.h"

#define EXIT_HINDERED 3
#define SAID_MAX      (1u << 20)
#define WITH_MAX      16u

const char cli_node_check_help[] =
    "usage: drover node check [--with HOST|TOKEN]... [--device DEVICE]... [--witness]\n"
    "\n"
    "Run this command before or after the server joins a cluster. Each check is rated good, weak (works,\n"
    "but could be better) or bad, and names a remedy. The checks take a few seconds and do not disturb\n"
    "running VMs.\n"
    "\n"
    "  --with HOST      Also test the network to HOST: ports, latency, throughput, MTU and clock offset.\n"
    "                   If you give a join token instead, the hosts listed in the token are tested.\n"
    "                   Without --with, a cluster member tests all other members, also on the migration\n"
    "                   network.\n"
    "  --device DEVICE  Also measure the synchronous write latency of a device intended for\n"
    "                   `drover storage add`. A device that holds data is not written to.\n"
    "  --witness        Check the requirements for a witness, which runs no VMs.\n"
    "\n"
    "Exit status: 0 if no check is bad, 3 if one is, 1 if the checks could not run, 2 on a usage error.\n";

/* Where a host is the member of a cluster: that its processors are unlike the others' is known there. */
static void add_cluster(struct cli *cli, json_t *checks)
{
    struct error err = {0};
    json_t *cluster = NULL, *warning = NULL;
    size_t index;
    if (client_call(cli->client, "GET", "/cluster", NULL, &cluster, NULL, &err) == 0) {
        json_t *warnings = cli_alerts(cluster, "cpu");
        json_array_foreach(warnings, index, warning)
        {
            (void)json_array_append_new(
                checks, json_pack("{s:s, s:s, s:O}", "what", "processor", "state", "weak", "text", warning));
        }
        json_decref(warnings);
    }
    json_decref(cluster);
}

/* The other members if none are given, else the addresses of those that are given by their names. The answer holds the texts. */
static json_t *find_others(struct cli *cli, const char **with, size_t *count)
{
    size_t given = *count;
    struct error err = {0};
    json_t *cluster = NULL, *nodes = NULL, *node = NULL;
    size_t index;
    if (client_call(cli->client, "GET", "/cluster", NULL, &cluster, NULL, &err) == 0 &&
        json_is_true(json_object_get(cluster, "formed")) &&
        client_call(cli->client, "GET", "/nodes", NULL, &nodes, NULL, &err) == 0) {
        json_array_foreach(json_object_get(nodes, "nodes"), index, node)
        {
            for (size_t i = 0; i < given; i++) {
                with[i] = strcmp(with[i], cli_text(node, "name")) == 0 ? cli_text(node, "address") : with[i];
            }
            if (given == 0 && strcmp(cli_text(node, "name"), cli_text(cluster, "node")) != 0 && *count < WITH_MAX) {
                with[(*count)++] = cli_text(node, "address");
            }
        }
    }
    json_decref(cluster);
    return nodes;
}

/* ":7400" of a member's address; "": not known. */
static const char *port_of(const json_t *nodes, const json_t *name)
{
    size_t index;
    const json_t *node;
    json_array_foreach(json_object_get(nodes, "nodes"), index, node)
    {
        const char *port = strrchr(cli_text(node, "address"), ':');
        if (port != NULL && json_equal(json_object_get(node, "name"), name)) {
            return port;
        }
    }
    return "";
}

/* Appends the other ends of this host's links on the migration network. The answer holds the texts. */
static json_t *add_migration_peers(struct cli *cli, const json_t *nodes, const char **arguments, size_t *count)
{
    struct error err = {0};
    json_t *cluster = NULL, *links = NULL, *peers = json_array(), *link;
    size_t index;
    if (client_call(cli->client, "GET", "/cluster", NULL, &cluster, NULL, &err) == 0) {
        (void)client_call(cli->client, "GET", "/cluster/links", NULL, &links, NULL, &err); /* else none is tested */
    }
    json_array_foreach(json_object_get(links, "links"), index, link)
    {
        const json_t *names = json_object_get(link, "nodes"), *self = json_object_get(cluster, "node");
        size_t far = json_equal(json_array_get(names, 0), self) ? 1 : 0;
        const char *ip = json_string_value(json_array_get(json_object_get(link, "addresses"), far));
        if (ip == NULL || !json_equal(json_array_get(names, 1 - far), self) || json_array_size(peers) == WITH_MAX) {
            continue;
        }
        json_t *address =
            json_sprintf(strchr(ip, ':') != NULL ? "[%s]%s" : "%s%s", ip, port_of(nodes, json_array_get(names, far)));
        if (json_array_append_new(peers, address) == 0) {
            arguments[(*count)++] = "--migration-peer";
            arguments[(*count)++] = json_string_value(address);
        }
    }
    json_decref(links);
    json_decref(cluster);
    return peers;
}

static int ask(const char *const arguments[], json_t **ret_answer)
{
    struct buffer said = {0};
    struct error err = {0};
    buffer_init(&said, SAID_MAX);
    int rv = local_agent_run(arguments, &said, &err);
    *ret_answer = rv == 0 ? json_loadb((const char *)said.data, said.size, 0, NULL) : NULL;
    buffer_done(&said);
    return rv < 0                ? cli_fail("%s", err.text)
           : rv > 0              ? rv
           : *ret_answer == NULL ? cli_fail("unexpected output from droverd; check that drover and droverd are the "
                                            "same version")
                                 : CLI_OK;
}

static int print(const json_t *checks, const char *least)
{
    size_t index;
    const json_t *one;
    bool bad = false;
    json_array_foreach(checks, index, one)
    {
        const char *state = cli_text(one, "state");
        bad |= strcmp(state, "bad") == 0;
        if (strcmp(least, "good") == 0) {
            (void)printf("%-5s %-10s %s\n", state, cli_text(one, "what"), cli_text(one, "text"));
        } else if (strcmp(state, "good") != 0) {
            (void)fprintf(stderr, "%s: %s\n", cli_text(one, "what"), cli_text(one, "text"));
        }
    }
    return bad ? EXIT_HINDERED : CLI_OK;
}

int cli_node_check(struct cli *cli, int argc, char **argv)
{
    enum { OPTION_WITH = 1, OPTION_DEVICE, OPTION_WITNESS };
    static const struct option known[] = {
        {"with", required_argument, NULL, OPTION_WITH},
        {"device", required_argument, NULL, OPTION_DEVICE},
        {"witness", no_argument, NULL, OPTION_WITNESS},
        {NULL, 0, NULL, 0},
    };
    const char *with[WITH_MAX], *devices[WITH_MAX], *arguments[6 * WITH_MAX + 8] = {"--check"};
    size_t with_count = 0, device_count = 0, count = 1;
    bool witness = false;
    int option;
    while ((option = options_next_of(argc, argv, ":", known, NULL, "with,device")) != -1) {
        size_t *ret_count = option == OPTION_WITH ? &with_count : &device_count;
        if (option == OPTION_WITNESS) {
            witness = true;
        } else if (option != OPTION_WITH && option != OPTION_DEVICE) {
            return cli_bad_option("node check", argv, option);
        } else if (*ret_count == WITH_MAX) {
            return cli_usage("node check", "specify at most %u hosts and %u devices", WITH_MAX, WITH_MAX);
        } else {
            (option == OPTION_WITH ? with : devices)[(*ret_count)++] = optarg;
        }
    }
    if (optind < argc) {
        return cli_usage("node check",
                         "unexpected argument %s; the command checks the local server, and --with "
                         "names a peer",
                         argv[optind]);
    }
    if (cli->config->url != NULL) {
        return cli_usage("node check", "the command checks the local server; run it there, without --url");
    }
    if (geteuid() != 0) {
        return cli_fail("the checks require root; run `sudo drover node check`");
    }
    bool all = with_count == 0;
    json_t *nodes = find_others(cli, with, &with_count), *answer = NULL;
    json_t *peers = all && nodes != NULL ? add_migration_peers(cli, nodes, arguments, &count) : NULL;
    for (size_t i = 0; i < with_count; i++) {
        arguments[count++] = "--with";
        arguments[count++] = with[i];
    }
    for (size_t i = 0; i < device_count; i++) {
        arguments[count++] = "--device";
        arguments[count++] = devices[i];
    }
    arguments[count++] = witness ? "--witness" : NULL;
    arguments[count] = NULL;
    int status = ask(arguments, &answer);
    json_decref(peers);
    json_decref(nodes);
    if (status != CLI_OK) {
        return status;
    }
    json_t *checks = json_object_get(answer, "checks");
    add_cluster(cli, checks);
    if (cli->json) {
        size_t index;
        const json_t *one;
        cli_print_json(answer);
        json_array_foreach(checks, index, one)
        {
            status = strcmp(cli_text(one, "state"), "bad") == 0 ? EXIT_HINDERED : status;
        }
    } else {
        cli_texts_plain(answer);
        status = print(checks, "good");
    }
    json_decref(answer);
    return status;
}

void cli_node_check_quickly(struct cli *cli, bool witness)
{
    const char *const arguments[] = {"--check", "--quick", witness ? "--witness" : NULL, NULL};
    struct buffer said = {0};
    struct error err = {0};
    if (cli->config->url != NULL || cli->json || cli->quiet || geteuid() != 0) {
        return;
    }
    buffer_init(&said, SAID_MAX);
    json_t *answer =
        local_agent_run(arguments, &said, &err) == 0 ? json_loadb((const char *)said.data, said.size, 0, NULL) : NULL;
    buffer_done(&said);
    cli_texts_plain(answer);
    (void)print(json_object_get(answer, "checks"), "weak"); /* it has joined all the same */
    json_decref(answer);
}
