/* SPDX-License-Identifier: Apache-2.0 */
/* drover node power: a host's fence agent, and its test. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/id.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/secret.h"

#define POLL_MS 500u

const char cli_node_power_help[] =
    "usage: drover node fence-agent HOST [--json]\n"
    "       drover node fence-agent HOST --agent AGENT [--option NAME=VALUE]... [--password-file FILE]\n"
    "       drover node fence-agent HOST --test [--power-cycle]\n"
    "       drover node fence-agent HOST --none\n"
    "\n"
    "A fence agent powers off a host through its BMC. When the host stops responding, the cluster asks\n"
    "the agent for the power state. If the host is off, its VMs fail over immediately. The agent is used\n"
    "only after --test has verified that it controls this host.\n"
    "\n"
    "  --agent AGENT         fence_ipmilan, fence_redfish, another agent from the fence-agents package,\n"
    "                        or an absolute path.\n"
    "  --option NAME=VALUE   Pass an option to the agent; see `man AGENT`.\n"
    "  --password-file FILE  Read the `password` option from the first line of FILE; - reads stdin.\n"
    "  --test                Compare the BMC's system GUID with the host's, and query the power state.\n"
    "  --power-cycle         If no GUID is available, test by power-cycling the drained host. If the BMC\n"
    "                        address is wrong, this power-cycles another machine.\n"
    "  --none                Remove the fence agent.\n"
    "\n"
    "examples:\n"
    "  drover node fence-agent n1 --agent fence_ipmilan --option ip=10.0.9.1 --option lanplus=1 \\\n"
    "      --option username=drover --password-file /root/bmc\n"
    "  drover node fence-agent n1 --test\n";

enum {
    OPTION_AGENT = 1,
    OPTION_OPTION,
    OPTION_PASSWORD_FILE,
    OPTION_TEST,
    OPTION_POWER_CYCLE,
    OPTION_NONE,
};

struct power_options {
    const char *agent;
    json_t *list;
    bool test, cycle, none;
};

/* ---- shown ---------------------------------------------------------------------------
 */

void cli_node_power_print(const json_t *node)
{
    const json_t *power = json_object_get(node, "power");
    if (!json_is_object(power)) {
        return;
    }
    (void)printf("fencing   %s", cli_text(power, "agent"));
    size_t index;
    json_t *option;
    json_array_foreach(json_object_get(power, "options"), index, option)
    {
        bool secret = json_is_true(json_object_get(option, "secret"));
        (void)printf(" %s=%s", cli_text(option, "name"),
                     secret ? "(hidden)" : cli_text(option, "value"));
    }
    if (json_is_true(json_object_get(power, "proven"))) {
        (void)printf("\n          tested: %s\n", cli_text(power, "proven_by"));
    } else {
        (void)printf(
            "\n          NOT TESTED: unused until `drover node fence-agent %s --test` passes\n",
            cli_text(node, "name"));
    }
    if (json_is_string(json_object_get(power, "text"))) {
        (void)printf("          %s\n", cli_text(power, "text"));
    }
}

static int show(const struct cli *cli, const json_t *node)
{
    if (cli->json) {
        cli_print_json(node);
    } else if (json_is_object(json_object_get(node, "power"))) {
        cli_node_power_print(node);
    } else {
        (void)printf("%s has no fence agent, so the cluster cannot power it off\n",
                     cli_text(node, "name"));
    }
    return CLI_OK;
}

int cli_node_power_wait(struct cli *cli, const char *name, json_t *node,
                        json_t **ret_node)
{
    char last[256] = "";
    int status = CLI_OK;
    while (status == CLI_OK) {
        const json_t *power = json_object_get(node, "power");
        if (!json_is_true(json_object_get(power, "busy"))) {
            *ret_node = node;
            return CLI_OK;
        }
        const char *text = cli_text(power, "text");
        if (strcmp(text, last) != 0 && cli_shows_progress(cli)) {
            (void)fprintf(stderr, "%s: %s\n", name, text);
        }
        (void)snprintf(last, sizeof(last), "%s", text);
        json_decref(node);
        node = NULL;
        (void)cli_sleep_ms(POLL_MS); /* not to be interrupted: the host may be off */
        status = cli_call(cli, "GET", NULL, &node, "/nodes/%s", name);
    }
    return status;
}

/* ---- given ---------------------------------------------------------------------------
 */

static int add_option(json_t *list, const char *name, size_t length, const char *value,
                      bool secret)
{
    json_t *option = json_pack("{s:s%, s:s, s:b}", "name", name, length, "value", value,
                               "secret", (int)secret);
    if (option == NULL) {
        return cli_fail("an option is not valid UTF-8");
    }
    return json_array_append_new(list, option) == 0 ? CLI_OK : cli_fail("out of memory");
}

static int add_password(json_t *list, const char *path)
{
    char line[LIMIT_POWER_VALUE_SIZE + 1] = "";
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (file == NULL) {
        return cli_fail("cannot read %s: %s", path, strerror(errno));
    }
    bool got = secret_read_line(file, line, sizeof(line));
    if (file != stdin) {
        (void)fclose(file); /* only read */
    }
    int status = got
                     ? add_option(list, "password", strlen("password"), line, true)
                     : cli_fail("%s has no password on its first line", path);
    explicit_bzero(line, sizeof(line));
    return status;
}

static int take(int option, struct power_options *options)
{
    const char *equals;
    switch (option) {
    case OPTION_AGENT:
        options->agent = optarg;
        return CLI_OK;
    case OPTION_OPTION:
        equals = strchr(optarg, '=');
        return equals == NULL || equals == optarg
                   ? cli_usage("node fence-agent", "--option takes NAME=VALUE")
                   : add_option(options->list, optarg, (size_t)(equals - optarg),
                                equals + 1, false);
    case OPTION_PASSWORD_FILE:
        return add_password(options->list, optarg);
    case OPTION_TEST:
        options->test = true;
        return CLI_OK;
    case OPTION_POWER_CYCLE:
        options->cycle = true;
        return CLI_OK;
    default:
        options->none = true;
        return CLI_OK;
    }
}

static int parse(int argc, char **argv, struct power_options *options)
{
    static const char verb[] = "node fence-agent";
    static const struct option known[] = {
        {"agent", required_argument, NULL, OPTION_AGENT},
        {"option", required_argument, NULL, OPTION_OPTION},
        {"password-file", required_argument, NULL, OPTION_PASSWORD_FILE},
        {"test", no_argument, NULL, OPTION_TEST},
        {"power-cycle", no_argument, NULL, OPTION_POWER_CYCLE},
        {"none", no_argument, NULL, OPTION_NONE},
        {NULL, 0, NULL, 0},
    };
    for (int option; (option = options_next_of(argc, argv, ":", known, NULL, "option")) != -1;) {
        int status = option == '?' || option == ':' ? cli_bad_option(verb, argv, option)
                                                    : take(option, options);
        if (status != CLI_OK) {
            return status;
        }
    }
    if (optind != argc - 1 || !id_name_typed(argv[optind])) {
        return cli_usage(verb, "specify one host (see `drover node list`)");
    }
    if (json_array_size(options->list) > 0 && options->agent == NULL) {
        return cli_usage(verb, "--option and --password-file require --agent; the whole configuration is replaced");
    }
    if (options->cycle && !options->test) {
        return cli_usage(verb, "--power-cycle requires --test");
    }
    return options->none && (options->agent != NULL || options->test)
               ? cli_usage(verb, "--none cannot be combined with other options")
               : CLI_OK;
}

/* ---- done ----------------------------------------------------------------------------
 */

static int test(struct cli *cli, const char *name, bool cycle)
{
    json_t *node = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:b}", "power_cycle", (int)cycle),
                          &node, "/nodes/%s/power/test", name);
    status = status != CLI_OK ? status : cli_node_power_wait(cli, name, node, &node);
    if (status != CLI_OK) {
        return status;
    }
    const json_t *power = json_object_get(node, "power");
    const char *text = json_string_value(json_object_get(power, "text"));
    if (text != NULL) {
        status = cli_fail("the fence agent test of %s failed: %s", name, text);
    } else if (!json_is_true(json_object_get(power, "proven"))) {
        status = cli_fail("the fence agent test of %s was interrupted by a leader change; check that %s is powered "
                          "on, and test again",
                          name, name);
    } else {
        status = show(cli, node);
    }
    json_decref(node);
    return status;
}

static int carry_out(struct cli *cli, const char *name, struct power_options *options)
{
    json_t *node = NULL;
    int status = CLI_OK;
    if (options->agent != NULL) {
        json_t *body =
            json_pack("{s:s, s:O}", "agent", options->agent, "options", options->list);
        status = cli_call(cli, "PUT", body, &node, "/nodes/%s/power", name);
    } else if (options->none) {
        status = cli_call(cli, "DELETE", NULL, &node, "/nodes/%s/power", name);
    } else if (!options->test) {
        status = cli_call(cli, "GET", NULL, &node, "/nodes/%s", name);
    }
    if (status == CLI_OK && options->test) {
        status = test(cli, name, options->cycle);
    } else if (status == CLI_OK) {
        status = show(cli, node);
    }
    json_decref(node);
    return status;
}

int cli_node_power(struct cli *cli, int argc, char **argv)
{
    struct power_options options = {.list = json_array()};
    int status = parse(argc, argv, &options);
    if (status == CLI_OK) {
        status = carry_out(cli, argv[optind], &options);
    }
    json_decref(options.list);
    return status;
}
