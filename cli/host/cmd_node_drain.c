/* SPDX-License-Identifier: Apache-2.0 */
/* drover node maintenance, drain and undrain. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/quantity.h"
#include "cli/host/cmd_node.h"
#include "cli/host/ha_preview.h"
#include "cli/storage/disk_protection.h"
#include "cli/storage/move_text.h"

#define DRAIN_POLL_MS   500u
#define DRAIN_TIMEOUT_S 900u
#define MOVES_TOLD_MS   30000u
/* So long no other host may have room, until that is the answer: leases come and go. */
#define STUCK_MS 15000u

const char cli_node_drain_help[] =
    "usage: drover node drain HOST [--replicas | --keep-replicas] [--dry-run] [--timeout SECONDS]\n"
    "\n"
    "Puts the host into maintenance mode. Running VMs are live-migrated to other hosts. VMs that cannot\n"
    "start on this host are started on another. Migrations to this host are cancelled. The command lists\n"
    "the remaining VMs and waits until the host is empty. If no other host can take those VMs, the\n"
    "command fails after 15 seconds. Ctrl-C cancels the drain.\n"
    "\n"
    "Containers are shut down and restarted on other hosts, where they stay. A container with\n"
    "--no-restart blocks the drain.\n"
    "\n"
    "If the host with a VM's second replica cannot take the VM, that replica moves to one that can.\n"
    "\n"
    "  --replicas         Also move the host's replicas away, so that all disks stay redundant while it\n"
    "                     is off.\n"
    "  --keep-replicas    Leave the replicas in place. Without either option, the command asks on a\n"
    "                     terminal if a VM would lose HA.\n"
    "  --dry-run          Only list the planned migrations and the VMs that would lose HA.\n"
    "  --timeout SECONDS  Fail if no VM leaves the host and no data moves for this long (default: 900).\n"
    "                     The host keeps draining until you run `drover node undrain HOST`.\n";

const char cli_node_maintenance_help[] =
    "usage: drover node maintenance HOST [--replicas | --keep-replicas] [--dry-run] [--timeout SECONDS]\n"
    "       drover node maintenance HOST --off [--no-return]\n"
    "\n"
    "Live-migrates all VMs off the host, places no new VMs there, and waits until the host is empty.\n"
    "This is the same as `drover node drain`; --off is the same as `drover node undrain`.\n"
    "\n"
    "  --off              Exit maintenance mode. The VMs that left the host migrate back.\n"
    "  --no-return        With --off, leave those VMs where they are.\n"
    "  --replicas         Also move the host's replicas away.\n"
    "  --keep-replicas    Leave the replicas in place. Without either option, the command asks on a\n"
    "                     terminal if a VM would lose HA.\n"
    "  --dry-run          Only list the planned migrations and the VMs that would lose HA.\n"
    "  --timeout SECONDS  Fail if no VM leaves the host and no data moves for this long (default: 900).\n"
    "                     The host keeps draining after the timeout.\n";

void cli_remainder_read(const json_t *node, struct cli_remainder *ret_remainder)
{
    const json_t *list = json_object_get(node, "remaining");
    struct cli_remainder left = {.count = json_array_size(list), .stuck = true};
    size_t index, used = 0;
    json_t *vm;
    json_array_foreach(list, index, vm)
    {
        left.stuck = left.stuck && json_is_true(json_object_get(vm, "stuck"));
        if (used < sizeof(left.text)) {
            used += (size_t)snprintf(left.text + used, sizeof(left.text) - used, "%s%s: %s", used == 0 ? "" : "; ",
                                     cli_text(vm, "vm"), cli_text(vm, "why"));
        }
    }
    /* A leader of an older release names them only. */
    size_t named = json_array_size(json_object_get(node, "vms")) + json_array_size(json_object_get(node, "memory_of"));
    if (list == NULL && named > 0) {
        left.count = named;
        left.stuck = false;
        (void)snprintf(left.text, sizeof(left.text), "see `drover node show`");
    }
    *ret_remainder = left;
}

static int take_back(struct cli *cli, const char *name)
{
    json_t *node = NULL;
    if (cli_call(cli, "POST", NULL, &node, "/nodes/%s/undrain", name) != CLI_OK) {
        return CLI_FAIL;
    }
    json_decref(node);
    return cli_fail("cancelled: %s is no longer draining", name);
}

void cli_remainder_tell(const struct cli *cli, const char *name, const struct cli_remainder *now,
                        const struct cli_remainder *before)
{
    /* Not only on a terminal: a script's log shall say why it takes so long. */
    if (!cli->json && !cli->quiet && now->count > 0 && strcmp(now->text, before->text) != 0) {
        (void)fprintf(stderr, "%s: %zu VM%s left: %s\n", name, now->count, now->count == 1 ? "" : "s", now->text);
    }
}

/* An answer from a host that does not lead may be old: it never says that a host is
 * empty. */
static bool is_empty(const json_t *node, const struct cli_remainder *left)
{
    return left->count == 0 && !json_is_true(json_object_get(node, "stale"));
}

/* Once the VMs have left, what remains are the replicas of a drain with --replicas. */
static void read_replicas(const json_t *node, struct cli_remainder *left)
{
    const json_t *list = json_object_get(node, "remaining_replicas");
    size_t index, used = 0;
    json_t *replica;
    left->count = json_array_size(list);
    left->stuck = true;
    json_array_foreach(list, index, replica)
    {
        left->stuck = left->stuck && json_is_true(json_object_get(replica, "stuck"));
        if (used < sizeof(left->text)) {
            used += (size_t)snprintf(left->text + used, sizeof(left->text) - used, "%sdisk %s: %s",
                                     used == 0 ? "" : "; ", cli_text(replica, "disk"), cli_text(replica, "why"));
        }
    }
}

struct moves {
    uint64_t bytes;   /* that the drain's replica moves have transferred */
    size_t estimates; /* how many of them know their time left */
    uint64_t told_ms;
};

/* Prints the moves when one more has an estimate, and at intervals. True: data has moved since the last call. */
static bool follow_moves(const struct cli *cli, const json_t *node, struct moves *moves, uint64_t now_ms)
{
    const json_t *list = json_object_get(node, "replica_moves");
    const struct moves before = *moves;
    size_t index;
    json_t *move;
    *moves = (struct moves){.told_ms = before.told_ms};
    json_array_foreach(list, index, move)
    {
        moves->bytes += cli_number(move, "bytes_done");
        moves->estimates += cli_number(move, "remaining_ms") != 0;
    }
    if (!cli->json && !cli->quiet &&
        (moves->estimates > before.estimates || now_ms - moves->told_ms >= MOVES_TOLD_MS)) {
        moves->told_ms = now_ms;
        json_array_foreach(list, index, move)
        {
            char text[MOVE_TEXT_SIZE];
            (void)fprintf(stderr, "replicas of %s: %s\n", cli_text(move, "name"), move_text(move, text));
            move_print_problem(stderr, "  ", move);
        }
    }
    return moves->bytes != before.bytes;
}

/* The cluster's own deadline also knows of long migrations and resyncs. Below cluster level 4 there is none. */
static uint64_t patience_ms(const json_t *node, uint64_t timeout_s)
{
    if (timeout_s != 0) {
        return timeout_s * MS_PER_S;
    }
    return cli_number(node, "drain_deadline_unix_ms") != 0 ? UINT64_MAX : DRAIN_TIMEOUT_S * MS_PER_S;
}

static int wait_empty(struct cli *cli, const char *name, uint64_t timeout_s, json_t *node)
{
    struct cli_remainder left = {0}, before = {0};
    uint64_t left_ms = clock_now_ms(), free_ms = left_ms, limit_ms = patience_ms(node, timeout_s);
    struct moves moves = {.told_ms = left_ms};
    for (;;) {
        cli_remainder_read(node, &left);
        bool only_replicas = left.count == 0;
        if (only_replicas) {
            read_replicas(node, &left);
        }
        if (json_is_string(json_object_get(node, "drain_problem"))) {
            int status = cli_fail("the drain of %s did not complete: %s", name, cli_text(node, "drain_problem"));
            json_decref(node);
            return status;
        }
        bool draining = json_is_true(json_object_get(node, "draining"));
        if (draining && is_empty(node, &left)) {
            disk_protection_tell(cli, name);
            cli_node_warn_of_quorum(cli, name);
            return cli_node_show_answer(cli, node);
        }
        uint64_t now_ms = clock_now_ms();
        bool moved = follow_moves(cli, node, &moves, now_ms);
        json_decref(node);
        node = NULL;
        if (!draining) {
            return cli_fail("the drain of %s was cancelled by another request", name);
        }
        if (!only_replicas) {
            cli_remainder_tell(cli, name, &left, &before);
        } else if (!cli->json && !cli->quiet && left.count > 0 && strcmp(left.text, before.text) != 0) {
            (void)fprintf(stderr, "%s: %zu replica%s left: %s\n", name, left.count, left.count == 1 ? "" : "s",
                          left.text);
        }
        left_ms = left.count < before.count || moved ? now_ms : left_ms;
        free_ms = left.count == 0 || !left.stuck ? now_ms : free_ms;
        before = left;
        if (now_ms - free_ms > STUCK_MS || now_ms - left_ms > limit_ms) {
            return cli_fail("%s is not empty and is still draining: %s", name, left.text);
        }
        if (cli_sleep_ms(DRAIN_POLL_MS)) {
            return take_back(cli, name);
        }
        if (cli_call(cli, "GET", NULL, &node, "/nodes/%s", name) != CLI_OK) {
            return CLI_FAIL;
        }
    }
}

struct maintenance {
    bool off, no_return, replicas, keep_replicas, dry_run;
    uint64_t timeout_s; /* 0: not specified */
};

enum { OPTION_TIMEOUT = 1, OPTION_NO_RETURN, OPTION_OFF, OPTION_REPLICAS, OPTION_KEEP_REPLICAS, OPTION_DRY_RUN };

static int parse(const char *verb, const struct option *known, int argc, char **argv, struct maintenance *maintenance)
{
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option(verb, argv, option);
        }
        if (option == OPTION_TIMEOUT &&
            quantity_parse_seconds(verb, "--timeout", optarg, 1, 604800, &maintenance->timeout_s) != CLI_OK) {
            return CLI_USAGE;
        }
        maintenance->no_return |= option == OPTION_NO_RETURN;
        maintenance->off |= option == OPTION_OFF;
        maintenance->replicas |= option == OPTION_REPLICAS;
        maintenance->keep_replicas |= option == OPTION_KEEP_REPLICAS;
        maintenance->dry_run |= option == OPTION_DRY_RUN;
    }
    return CLI_OK;
}

/* `names` must be one host. */
static int change(struct cli *cli, const char *verb, const struct maintenance *maintenance, int count, char **names)
{
    json_t *node = NULL;
    if (count != 1 || !id_name_typed(names[0])) {
        return cli_usage(verb, "specify one host (see `drover node list`)");
    }
    if (maintenance->off && maintenance->replicas) {
        return cli_usage(verb, "--replicas cannot be combined with --off");
    }
    if (maintenance->off && (maintenance->keep_replicas || maintenance->dry_run)) {
        return cli_usage(verb, "--keep-replicas and --dry-run cannot be combined with --off");
    }
    if (maintenance->replicas && maintenance->keep_replicas) {
        return cli_usage(verb, "specify either --replicas or --keep-replicas");
    }
    if (maintenance->off) {
        json_t *body = maintenance->no_return ? json_pack("{s:b}", "no_return", true) : NULL;
        int status = cli_call(cli, "POST", body, &node, "/nodes/%s/undrain", names[0]);
        return status != CLI_OK ? status : cli_node_show_answer(cli, node);
    }
    if (maintenance->no_return) {
        return cli_usage(verb, "--no-return requires --off");
    }
    enum ha_preview_replicas replicas = maintenance->replicas        ? HA_PREVIEW_MOVE
                                        : maintenance->keep_replicas ? HA_PREVIEW_KEEP
                                                                     : HA_PREVIEW_ASK;
    if (maintenance->dry_run) {
        return ha_preview_show(cli, names[0], replicas);
    }
    json_t *body = ha_preview_decide(cli, names[0], replicas) ? json_pack("{s:b}", "replicas", true) : NULL;
    if (cli_call(cli, "POST", body, &node, "/nodes/%s/drain", names[0]) != CLI_OK) {
        return CLI_FAIL;
    }
    if (maintenance->timeout_s > DRAIN_TIMEOUT_S && cli_number(node, "drain_deadline_unix_ms") != 0) {
        json_decref(node); /* an older leader would have refused this field */
        body = json_pack("{s:I}", "timeout_s", (json_int_t)maintenance->timeout_s);
        if (cli_call(cli, "POST", body, &node, "/nodes/%s/drain", names[0]) != CLI_OK) {
            return CLI_FAIL;
        }
    }
    cli_catch_interrupt();
    return wait_empty(cli, names[0], maintenance->timeout_s, node);
}

int cli_node_drain(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"timeout", required_argument, NULL, OPTION_TIMEOUT},
                                          {"replicas", no_argument, NULL, OPTION_REPLICAS},
                                          {"keep-replicas", no_argument, NULL, OPTION_KEEP_REPLICAS},
                                          {"dry-run", no_argument, NULL, OPTION_DRY_RUN},
                                          {NULL, 0, NULL, 0}};
    struct maintenance maintenance = {0};
    int status = parse("node drain", known, argc, argv, &maintenance);
    return status != CLI_OK ? status : change(cli, "node drain", &maintenance, argc - optind, argv + optind);
}

int cli_node_undrain(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"no-return", no_argument, NULL, OPTION_NO_RETURN}, {NULL, 0, NULL, 0}};
    struct maintenance maintenance = {.off = true};
    int status = parse("node undrain", known, argc, argv, &maintenance);
    return status != CLI_OK ? status : change(cli, "node undrain", &maintenance, argc - optind, argv + optind);
}

/* Reads "on", "off" and their synonyms; false for any other word. */
static bool read_switch(const char *word, struct maintenance *maintenance)
{
    bool off = strcmp(word, "off") == 0 || strcmp(word, "disable") == 0 || strcmp(word, "exit") == 0;
    bool on = strcmp(word, "on") == 0 || strcmp(word, "enable") == 0 || strcmp(word, "enter") == 0;
    maintenance->off |= off;
    return off || (on && !maintenance->off);
}

int cli_node_maintenance(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"timeout", required_argument, NULL, OPTION_TIMEOUT},
                                          {"no-return", no_argument, NULL, OPTION_NO_RETURN},
                                          {"off", no_argument, NULL, OPTION_OFF},
                                          {"replicas", no_argument, NULL, OPTION_REPLICAS},
                                          {"keep-replicas", no_argument, NULL, OPTION_KEEP_REPLICAS},
                                          {"dry-run", no_argument, NULL, OPTION_DRY_RUN},
                                          {NULL, 0, NULL, 0}};
    struct maintenance maintenance = {0};
    int status = parse("node maintenance", known, argc, argv, &maintenance);
    if (status != CLI_OK) {
        return status;
    }
    int first = optind, count = argc - optind;
    if (count == 2 && read_switch(argv[first], &maintenance)) {
        first++;
        count--;
    } else if (count == 2 && read_switch(argv[first + 1], &maintenance)) {
        count--;
    }
    return change(cli, "node maintenance", &maintenance, count, argv + first);
}
