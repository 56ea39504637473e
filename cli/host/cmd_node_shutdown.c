/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drover node shutdown: what has to happen to a host's VMs before the host is switched
 * off. The unit drover-guests runs it at each shutdown, while network, storage and
 * droverd are still there.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/core/task_wait.h"
#include "cli/host/cmd_node.h"
#include "cli/host/ha_preview.h"
#include "cli/host/shutdown_judge.h"

#define POLL_MS 500u
/* So long no other host may have room, until VMs are shut down instead. */
#define STUCK_MS 3000u
/* For VMMs that are told to end. */
#define END_S 60u
/* Of shutdown-stop, where droverd does not tell it. */
#define STOP_S_DEFAULT LIMIT_STOP_S
/* For the host's word that it has left: its disks are closed then, and the others need not wait for a proof. */
#define LEFT_S 30u
/* systemd forces a reboot or power-off after 30 minutes. The rest is left for the host's own shutdown. */
#define FINAL_S 1680u
/* Migrations keep this much of it, however long guests may take to shut down. */
#define FINAL_MOVE_MIN_S 300u
/* Beside the CLI_ values: the cluster has ended the shutdown, so this host must not continue alone. */
#define ENDED (-1)

const char cli_node_shutdown_help[] =
    "usage: drover node shutdown [HOST] [--move SECONDS] [--stop SECONDS] [--lose-majority] [--final]\n"
    "       drover node shutdown [HOST] --undo\n"
    "\n"
    "Migrates the VMs off HOST (default: this host). A VM is shut down if no other host can take it, or\n"
    "if it has not migrated in time. A guest that does not shut down in time is powered off. These VMs\n"
    "restart when another host has capacity, or when HOST boots again. The command does not power off the\n"
    "host. `systemctl poweroff` and `reboot` run this command automatically, through the systemd unit\n"
    "drover-guests.\n"
    "\n"
    "In a two-host cluster without a witness, the other host continues alone until HOST returns. The\n"
    "command is refused if the cluster would lose quorum, because the VMs on other hosts would freeze. It\n"
    "is also refused if no host would be left to run VMs.\n"
    "\n"
    "  --move SECONDS   Allow this long for migrations (default: 300, or shutdown-move in droverd.conf).\n"
    "  --stop SECONDS   Allow this long for guest shutdowns (default: 600, or shutdown-stop in\n"
    "                   droverd.conf).\n"
    "  --lose-majority  Proceed even if quorum is lost.\n"
    "  --final          Refuse to be cancelled, because the system is already going down.\n"
    "  --undo           Cancel the preparation and return the host to service.\n";

struct shutdown {
    struct cli *cli;
    char name[LIMIT_NAME_SIZE];
    uint64_t move_s, stop_s;
    bool undo;
    bool lose_majority;
    bool final;
    bool tasks; /* the cluster keeps the time */
    bool self; /* it is the host that is asked */
};

static int parse(struct shutdown *shutdown, int argc, char **argv)
{
    enum { OPTION_MOVE = 1, OPTION_STOP, OPTION_UNDO, OPTION_LOSE_MAJORITY, OPTION_FINAL };
    static const struct option options[] = {
        {"move", required_argument, NULL, OPTION_MOVE},
        {"stop", required_argument, NULL, OPTION_STOP},
        {"undo", no_argument, NULL, OPTION_UNDO},
        {"lose-majority", no_argument, NULL, OPTION_LOSE_MAJORITY},
        {"final", no_argument, NULL, OPTION_FINAL},
        {NULL, 0, NULL, 0},
    };
    int option;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        int status = CLI_OK;
        if (option == OPTION_MOVE) {
            status = cli_parse_number("node shutdown", "--move", optarg, 0, 86400,
                                      &shutdown->move_s);
        } else if (option == OPTION_STOP) {
            status = cli_parse_number("node shutdown", "--stop", optarg, 0, 86400,
                                      &shutdown->stop_s);
        } else if (option == OPTION_UNDO) {
            shutdown->undo = true;
        } else if (option == OPTION_LOSE_MAJORITY) {
            shutdown->lose_majority = true;
        } else if (option == OPTION_FINAL) {
            shutdown->final = true;
        } else {
            status = cli_bad_option("node shutdown", argv, option);
        }
        if (status != CLI_OK) {
            return status;
        }
    }
    if (optind + 1 < argc || (optind < argc && !id_name_typed(argv[optind]))) {
        return cli_usage("node shutdown",
                         "specify at most one host (see `drover node list`)");
    }
    if (optind < argc) {
        (void)snprintf(shutdown->name, sizeof(shutdown->name), "%s", argv[optind]);
    }
    return CLI_OK;
}

/* What was not given: as this host is configured. */
static int ask_defaults(struct shutdown *shutdown)
{
    json_t *answer = NULL;
    int status = cli_call(shutdown->cli, "GET", NULL, &answer, "/shutdown");
    if (status != CLI_OK) {
        return status;
    }
    const char *asked = json_string_value(json_object_get(answer, "node"));
    if (shutdown->name[0] == '\0' && asked != NULL) {
        (void)snprintf(shutdown->name, sizeof(shutdown->name), "%s", asked);
    }
    shutdown->self = asked != NULL && strcmp(shutdown->name, asked) == 0;
    shutdown->tasks = json_is_true(json_object_get(answer, "tasks"));
    if (shutdown->move_s == UINT64_MAX) {
        shutdown->move_s = cli_number(answer, "move_s");
    }
    if (shutdown->stop_s == UINT64_MAX) {
        shutdown->stop_s = cli_number(answer, "stop_s");
    }
    json_decref(answer);
    return CLI_OK;
}

/* The limit for migrations counts twice, because it also bounds the wait for a resync. */
static void fit_final(struct shutdown *shutdown)
{
    uint64_t most_s =
        shutdown->stop_s < FINAL_S - 2 * FINAL_MOVE_MIN_S ? (FINAL_S - shutdown->stop_s) / 2 : FINAL_MOVE_MIN_S;
    if (shutdown->move_s > most_s) {
        shutdown->move_s = most_s;
        (void)fprintf(stderr, "%s: migrations are limited to %llu s, because systemd allows a shutdown 30 minutes\n",
                      shutdown->name, (unsigned long long)most_s);
    }
}

static int order(const struct shutdown *shutdown, const char *vms, json_t **ret_node)
{
    return cli_call(shutdown->cli, "POST", json_pack("{s:s}", "vms", vms), ret_node,
                    "/nodes/%s/shutdown", shutdown->name);
}

/* One step, until no VM is left or its time is over. `*ret_left`: what is left. */
static int run_step(const struct shutdown *shutdown, const char *vms, uint64_t limit_s,
                    struct cli_remainder *ret_left)
{
    struct cli_remainder before = *ret_left;
    json_t *node = NULL;
    uint64_t start_ms = clock_now_ms(), free_ms = start_ms;
    int status = order(shutdown, vms, &node);
    while (status == CLI_OK) {
        if (json_is_true(json_object_get(node, "stale")) &&
            !cli_has_leader(shutdown->cli)) {
            json_decref(node);
            return CLI_FAIL;
        }
        if (json_is_false(json_object_get(node, "leaving")) && json_is_false(json_object_get(node, "stale")) &&
            !json_is_true(json_object_get(node, "witness"))) {
            json_decref(node);
            (void)cli_fail("the shutdown of %s was cancelled by another request", shutdown->name);
            return ENDED;
        }
        cli_remainder_read(node, ret_left);
        json_decref(node);
        node = NULL;
        cli_remainder_tell(shutdown->cli, shutdown->name, ret_left, &before);
        before = *ret_left;
        uint64_t now_ms = clock_now_ms();
        free_ms = ret_left->stuck ? free_ms : now_ms;
        bool moves = strcmp(vms, "move") == 0;
        if (ret_left->count == 0 || now_ms - start_ms >= limit_s * MS_PER_S ||
            (moves && now_ms - free_ms > STUCK_MS)) {
            return CLI_OK;
        }
        (void)cli_sleep_ms(POLL_MS);
        status = cli_call(shutdown->cli, "GET", NULL, &node, "/nodes/%s", shutdown->name);
    }
    return status;
}

/* Below cluster level 4, the client keeps the time. */
static int run_steps(const struct shutdown *shutdown)
{
    struct cli_remainder left = {.count = 1};
    int status = CLI_OK;
    if (shutdown->move_s > 0) {
        status = run_step(shutdown, "move", shutdown->move_s, &left);
    }
    if (status == CLI_OK && left.count > 0) {
        status = run_step(shutdown, "stop", shutdown->stop_s, &left);
    }
    if (status == CLI_OK && left.count > 0) {
        (void)fprintf(stderr,
                      "%s: powering off the VMs that did not shut down within %llu s: %s\n",
                      shutdown->name, (unsigned long long)shutdown->stop_s, left.text);
        status = run_step(shutdown, "kill", END_S, &left);
    }
    return status == CLI_OK && left.count > 0 ? cli_fail("%s still has VMs: %s", shutdown->name, left.text) : status;
}

static void tell_progress(const struct shutdown *shutdown, const json_t *task, struct cli_remainder *told)
{
    struct cli_remainder left = {0};
    json_t *node = NULL;
    if (strcmp(cli_text(task, "phase"), "prepare") == 0) {
        (void)snprintf(left.text, sizeof(left.text), "%s", cli_text(task, "detail"));
        if (!shutdown->cli->quiet && strcmp(left.text, told->text) != 0) {
            (void)fprintf(stderr, "%s: %s\n", shutdown->name, left.text);
        }
    } else if (cli_call(shutdown->cli, "GET", NULL, &node, "/nodes/%s", shutdown->name) == CLI_OK) {
        cli_remainder_read(node, &left);
        cli_remainder_tell(shutdown->cli, shutdown->name, &left, told);
    }
    json_decref(node);
    *told = left;
}

/* The task of a reboot lasts until the host is back, and the host's shutdown waits for this command. */
static bool is_emptied(const json_t *task)
{
    return strcmp(cli_text(task, "phase"), "act") == 0 || strcmp(cli_text(task, "phase"), "start") == 0;
}

static int run_task(const struct shutdown *shutdown)
{
    struct cli *cli = shutdown->cli;
    struct cli_remainder told = {0};
    json_t *node = NULL, *task = NULL;
    json_t *body = json_pack("{s:s, s:I, s:I, s:b}", "vms", shutdown->move_s > 0 ? "move" : "stop", "move_s",
                             (json_int_t)shutdown->move_s, "stop_s", (json_int_t)shutdown->stop_s, "final", shutdown->final);
    int status = cli_call(cli, "POST", body, &node, "/nodes/%s/shutdown", shutdown->name);
    while (status == CLI_OK) {
        json_decref(task);
        task = NULL;
        status = cli_call(cli, "GET", NULL, &task, "/tasks/%s", cli_text(node, "task"));
        if (status != CLI_OK || is_emptied(task)) {
            break;
        }
        if (task_is_finished(task)) {
            status = task_result(task) == CLI_OK ? CLI_OK : ENDED;
            break;
        }
        if (json_is_true(json_object_get(task, "stale")) && !cli_has_leader(cli)) {
            status = shutdown->self ? CLI_FAIL : cli_fail("the cluster has lost quorum; run this command on %s", shutdown->name);
            break;
        }
        tell_progress(shutdown, task, &told);
        (void)cli_sleep_ms(POLL_MS);
    }
    json_decref(node);
    json_decref(task);
    return status;
}

/* `*ret_alone`: without the cluster, which could not be told. */
static int empty_host(const struct shutdown *shutdown, bool *ret_alone)
{
    int status = CLI_FAIL;
    if (!shutdown->self || cli_has_leader(shutdown->cli)) {
        status = shutdown->tasks ? run_task(shutdown) : run_steps(shutdown);
    }
    if (status != CLI_OK && shutdown->self && (status != ENDED || shutdown->final)) {
        *ret_alone = true;
        return cli_shutdown_alone(shutdown->cli, shutdown->name, shutdown->stop_s, true);
    }
    return status == ENDED ? CLI_FAIL : status;
}

/* The host that was rebooted before this one may still miss what was written meanwhile: VMs can't move there yet. */
static void wait_for_disks(const struct shutdown *shutdown)
{
    uint64_t start_ms = clock_now_ms();
    bool told = false, awaited = true;
    while (awaited && clock_now_ms() - start_ms < shutdown->move_s * MS_PER_S) {
        json_t *disks = NULL, *nodes = NULL, *disk;
        size_t index;
        awaited = false;
        if (cli_call(shutdown->cli, "GET", NULL, &nodes, "/nodes") == CLI_OK && !json_is_true(json_object_get(nodes, "stale")) &&
            cli_call(shutdown->cli, "GET", NULL, &disks, "/disks") == CLI_OK) {
            json_array_foreach(json_object_get(disks, "disks"), index, disk)
            {
                awaited = awaited || shutdown_awaits(shutdown->name, disk, nodes);
            }
        }
        json_decref(disks);
        json_decref(nodes);
        if (awaited && !told && !shutdown->cli->quiet) {
            (void)fprintf(stderr, "%s: waiting until its disks have a second replica in sync\n", shutdown->name);
        }
        told = told || awaited;
        (void)cli_sleep_ms(awaited ? POLL_MS : 0);
    }
}

/* Until the others can decide without it, too. */
static void wait_left(const struct shutdown *shutdown)
{
    uint64_t start_ms = clock_now_ms();
    bool left = false;
    while (!left && clock_now_ms() - start_ms < LEFT_S * MS_PER_S) {
        json_t *node = NULL;
        if (cli_call(shutdown->cli, "GET", NULL, &node, "/nodes/%s", shutdown->name) !=
            CLI_OK) {
            return;
        }
        left = strcmp(cli_text(node, "state"), "off") == 0 && strcmp(cli_text(node, "vote"), "leaves") != 0;
        json_decref(node);
        (void)cli_sleep_ms(left ? 0 : POLL_MS);
    }
}

static int look_at_others(const struct shutdown *shutdown, struct shutdown_others *ret_others)
{
    json_t *nodes = NULL, *vms = NULL;
    int status = cli_call(shutdown->cli, "GET", NULL, &nodes, "/nodes");
    status = status != CLI_OK ? status : cli_call(shutdown->cli, "GET", NULL, &vms, "/vms");
    shutdown_others_read(shutdown->name, nodes, vms, ret_others);
    json_decref(nodes);
    json_decref(vms);
    return status;
}

/*
 * The cluster needs a majority to let VMs run: without this host, guests elsewhere may
 * freeze, perhaps while they shut down themselves. So it stays until they have stopped,
 * or until a host that was rebooted is back.
 */
static void wait_for_others(const struct shutdown *shutdown)
{
    struct shutdown_others others = {0};
    bool told = false;
    uint64_t start_ms = clock_now_ms();
    while (look_at_others(shutdown, &others) == CLI_OK && others.leave &&
           (others.run_vms || others.busy) && others.up < others.hosts / 2 + 1 &&
           clock_now_ms() - start_ms < shutdown->stop_s * MS_PER_S &&
           (!others.stale || cli_has_leader(shutdown->cli))) {
        if (!told && !shutdown->cli->quiet) {
            (void)fprintf(
                stderr,
                "%s: VMs on other hosts would freeze without this host; waiting until they stop or another host "
                "returns\n",
                shutdown->name);
        }
        told = true;
        (void)cli_sleep_ms(POLL_MS);
    }
}

static int check_majority(const struct shutdown *shutdown)
{
    struct shutdown_others others = {0};
    struct error err = {0};
    int status = look_at_others(shutdown, &others);
    return status == CLI_OK && !shutdown->lose_majority && shutdown_costs_majority(shutdown->name, &others, &err) ? cli_fail("%s", err.text)
                                                                                                                : status;
}

int cli_node_check_quorum(struct cli *cli, const char *name)
{
    struct shutdown shutdown = {.cli = cli};
    (void)snprintf(shutdown.name, sizeof(shutdown.name), "%s", name);
    return check_majority(&shutdown);
}

/* Other hosts may be off for repair, or there are only two. Returns whether quorum is lost without this host. */
static bool warn_of_majority(const struct shutdown *shutdown)
{
    struct shutdown_others others = {0};
    if (look_at_others(shutdown, &others) != CLI_OK || others.stale) {
        return false;
    }
    if (others.run_vms && others.up < others.hosts / 2 + 1) {
        (void)fprintf(stderr,
                      "%s: VMs on other hosts will freeze while it is off: only %zu of %zu hosts would be online, "
                      "which is no quorum\n",
                      shutdown->name, others.up, others.hosts);
    } else if (others.alone) {
        (void)fprintf(stderr, "%s: no other host is online; no VM runs until it returns\n", shutdown->name);
    }
    return shutdown_loses_quorum(&others);
}

void cli_node_warn_of_quorum(const struct cli *cli, const char *name)
{
    json_t *nodes = NULL;
    struct error err = {0};
    struct shutdown_others others;
    if (cli->json || client_call(cli->client, "GET", "/nodes", NULL, &nodes, NULL, &err) != 0) {
        return; /* the command itself reports a host that does not respond */
    }
    shutdown_others_read(name, nodes, NULL, &others);
    json_decref(nodes);
    if (shutdown_loses_quorum(&others)) {
        (void)fprintf(stderr,
                      "Warning: the cluster loses quorum while %s is off or rebooting, and HA VMs freeze. Only %zu of "
                      "%zu hosts would be online.\n",
                      name, others.up, others.hosts);
    }
}

int cli_node_shutdown(struct cli *cli, int argc, char **argv)
{
    struct shutdown shutdown = {.cli = cli, .move_s = UINT64_MAX, .stop_s = UINT64_MAX};
    int status = parse(&shutdown, argc, argv);
    if (status != CLI_OK) {
        return status;
    }
    status = ask_defaults(&shutdown);
    if (status != CLI_OK) {
        bool here = cli->config->url == NULL && shutdown.name[0] == '\0' && !shutdown.undo;
        return here ? cli_shutdown_alone(
                          cli, "this host",
                          shutdown.stop_s != UINT64_MAX ? shutdown.stop_s : STOP_S_DEFAULT, false)
                    : status;
    }
    if (shutdown.name[0] == '\0') {
        return CLI_OK; /* in no cluster: there are no VMs */
    }
    json_t *node = NULL;
    if (shutdown.undo) {
        if (shutdown.self) {
            (void)cli_call(cli, "POST", json_pack("{s:s}", "vms", "keep"), &node, "/shutdown");
            json_decref(node);
            node = NULL;
        }
        status = order(&shutdown, "keep", &node);
        return status != CLI_OK ? status : cli_node_show_answer(cli, node);
    }
    bool alone = false, loses_quorum = false;
    status = check_majority(&shutdown);
    if (status != CLI_OK) {
        return status;
    }
    if (shutdown.final) {
        fit_final(&shutdown);
    } else { /* nothing may delay a system that is going down */
        json_t *preview = ha_preview_fetch(cli, shutdown.name);
        ha_preview_warn_of_reboot(preview, shutdown.name);
        json_decref(preview);
    }
    if (!shutdown.tasks) {
        wait_for_disks(&shutdown);
    }
    status = empty_host(&shutdown, &alone);
    if (status != CLI_OK) {
        return status;
    }
    if (!alone) {
        wait_left(&shutdown);
        wait_for_others(&shutdown);
        loses_quorum = warn_of_majority(&shutdown);
    }
    if (!cli->json) {
        (void)printf("%s has no VMs left%s\n", shutdown.name,
                     loses_quorum ? ", but the cluster loses quorum when it is powered off" : " and can be powered off");
        return CLI_OK;
    }
    status = cli_call(cli, "GET", NULL, &node, "/nodes/%s", shutdown.name);
    return status != CLI_OK ? status : cli_node_show_answer(cli, node);
}
