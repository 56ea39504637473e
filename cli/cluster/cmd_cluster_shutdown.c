/* SPDX-License-Identifier: Apache-2.0 */
/* drover cluster shutdown: all VMs of the cluster are shut down, and none starts or
 * moves. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "cli/core/cli.h"
#include "cli/cluster/cmd_cluster.h"
#include "cli/core/options.h"
#include "cli/core/task_wait.h"

#define POLL_MS 500u
/* For VMMs that are told to end. */
#define END_S 60u

const char cli_cluster_shutdown_help[] =
    "usage: drover cluster shutdown [--stop SECONDS] [--undo]\n"
    "\n"
    "Shuts down all VMs, and prevents VMs from starting or migrating. When the command returns, power off\n"
    "the hosts in any order. The VMs start again automatically when a quorum of hosts has booted.\n"
    "Ctrl-C only stops waiting.\n"
    "\n"
    "  --stop SECONDS  Power off VMs that have not shut down after this long (default: 600, or\n"
    "                  shutdown-stop in droverd.conf).\n"
    "  --undo          Cancel the shutdown and start the VMs again.\n";

static int order(struct cli *cli, const char *vms)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:s}", "vms", vms), &answer,
                          "/cluster/shutdown");
    json_decref(answer);
    return status;
}

/* The names of the VMs that run, and how many. */
static int look(struct cli *cli, char *ret_names, size_t size, size_t *ret_count)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "GET", NULL, &answer, "/vms");
    size_t index, count = 0, used = 0;
    json_t *vm;
    ret_names[0] = '\0';
    json_array_foreach(json_object_get(answer, "vms"), index, vm)
    {
        if (!json_is_integer(json_object_get(vm, "since_ms"))) {
            continue; /* no host runs it */
        }
        count++;
        if (used < size) {
            used += (size_t)snprintf(ret_names + used, size - used, " %s",
                                     cli_text(vm, "name"));
        }
    }
    json_decref(answer);
    *ret_count = count;
    return status;
}

static int check_not_cancelled(struct cli *cli)
{
    json_t *answer = NULL, *node;
    size_t index;
    bool leaves = false;
    int status = cli_call(cli, "GET", NULL, &answer, "/nodes");
    json_array_foreach(json_object_get(answer, "nodes"), index, node)
    {
        leaves |= json_is_true(json_object_get(node, "leaving"));
    }
    json_decref(answer);
    return status != CLI_OK || leaves ? status : cli_fail("the cluster shutdown was cancelled by another request");
}

/* `*ret_count`: those that run when the time is over. */
static int wait_stopped(struct cli *cli, uint64_t limit_s, size_t *ret_count)
{
    char names[ERROR_TEXT_SIZE];
    uint64_t start_ms = clock_now_ms();
    size_t before = 0;
    for (;;) {
        int status = look(cli, names, sizeof(names), ret_count);
        status = status != CLI_OK ? status : check_not_cancelled(cli);
        if (status != CLI_OK || *ret_count == 0 ||
            clock_now_ms() - start_ms >= limit_s * MS_PER_S) {
            return status;
        }
        if (*ret_count != before && !cli->json && !cli->quiet) {
            (void)fprintf(stderr, "%zu VM%s left:%s\n", *ret_count,
                          *ret_count == 1 ? "" : "s", names);
        }
        before = *ret_count;
        (void)cli_sleep_ms(POLL_MS);
    }
}

/* Below cluster level 4, the client keeps the time. */
static int run_steps(struct cli *cli, uint64_t stop_s)
{
    size_t left = 0;
    int status = order(cli, "stop");
    status = status != CLI_OK ? status : wait_stopped(cli, stop_s, &left);
    if (status == CLI_OK && left > 0) {
        (void)fprintf(stderr, "%zu VM%s did not shut down within %" PRIu64 " s; powering off\n",
                      left, left == 1 ? "" : "s", stop_s);
        status = order(cli, "kill");
        status = status != CLI_OK ? status : wait_stopped(cli, END_S, &left);
    }
    if (status == CLI_OK && left > 0) {
        return cli_fail("%zu VMs are still running; see `drover vm list`", left);
    }
    return status;
}

static int run_task(struct cli *cli, uint64_t stop_s)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:s, s:I}", "vms", "stop", "stop_s", (json_int_t)stop_s), &answer,
                          "/cluster/shutdown");
    status = status != CLI_OK ? status : task_wait(cli, cli_text(answer, "task"), 0);
    json_decref(answer);
    return status;
}

static int cancel(struct cli *cli)
{
    int status = order(cli, "keep");
    if (status == CLI_OK && !cli->json && !cli->quiet) {
        (void)printf("the cluster is in service; any VMs that a cluster shutdown has stopped start again\n");
    }
    return status;
}

static int parse(int argc, char **argv, uint64_t *ret_stop_s, bool *ret_undo)
{
    enum { OPTION_STOP = 1, OPTION_UNDO };
    static const struct option options[] = {
        {"stop", required_argument, NULL, OPTION_STOP},
        {"undo", no_argument, NULL, OPTION_UNDO},
        {NULL, 0, NULL, 0},
    };
    int option;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        if (option == OPTION_UNDO) {
            *ret_undo = true;
        } else if (option != OPTION_STOP) {
            return cli_bad_option("cluster shutdown", argv, option);
        } else if (cli_parse_number("cluster shutdown", "--stop", optarg, 0, 86400,
                                    ret_stop_s) != CLI_OK) {
            return CLI_USAGE;
        }
    }
    return optind == argc ? CLI_OK
                          : cli_usage("cluster shutdown", "unexpected argument %s", argv[optind]);
}

int cli_cluster_shutdown(struct cli *cli, int argc, char **argv)
{
    uint64_t stop_s = UINT64_MAX;
    bool undo = false;
    int status = parse(argc, argv, &stop_s, &undo);
    if (status != CLI_OK || undo) {
        return status != CLI_OK ? status : cancel(cli);
    }
    json_t *defaults = NULL;
    status = cli_call(cli, "GET", NULL, &defaults, "/shutdown");
    stop_s = stop_s == UINT64_MAX ? cli_number(defaults, "stop_s") : stop_s;
    bool tasks = json_is_true(json_object_get(defaults, "tasks"));
    json_decref(defaults);
    status = status != CLI_OK ? status : tasks ? run_task(cli, stop_s) : run_steps(cli, stop_s);
    if (status == CLI_OK && !cli->json) {
        (void)printf("all VMs have stopped; the hosts can be powered off\n");
    }
    return status;
}
