/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm migrate: what a move shall be like, and its report. */
#include "cli/core/options.h"
#include "cli/core/quantity.h"
#include "cli/vm/cmd_vm.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/id.h"
#include "cli/vm/vm_wait.h"

#define AMOUNT_SIZE (2 * CLI_SIZE_SIZE + 32)

const char cli_vm_migrate_help[] =
    "usage: drover vm migrate VM [HOST] [--max-downtime MS] [--deadline SECONDS] [--predict]\n"
    "                         [--transport tcp|rdma|auto] [--post-copy auto|never|now]\n"
    "                         [--no-wait] [--timeout SECONDS]\n"
    "\n"
    "Without HOST, the cluster chooses the target host. If that host cannot take the VM, the cluster\n"
    "tries another. Progress is shown on a terminal. Ctrl-C cancels the migration and leaves the VM\n"
    "running on its source, unless post-copy has started.\n"
    "\n"
    "A container cannot migrate live: it is shut down, and started on the target host. The options for\n"
    "downtime, prediction, transport and post-copy do not apply to it.\n"
    "\n"
    "`drover cluster set` has the defaults for downtime, transport and post-copy (initially 300, tcp and\n"
    "never).\n"
    "\n"
    "If the target has no replica of the VM's disks, their second replica moves there first. The command\n"
    "says how much data that is; --predict says so without moving anything.\n"
    "\n"
    "  --to HOST           Same as the second argument. --target is a synonym.\n"
    "  --max-downtime MS   Pause the guest for at most this long, such as 50 or 2s.\n"
    "  --deadline SECONDS  Limit the duration of the migration (default: no limit).\n"
    "  --predict           Measure the guest and the network, and print an estimate without migrating.\n"
    "  --transport tcp     Use encrypted TCP.\n"
    "  --transport rdma    Use RDMA, which is NOT encrypted. Requires\n"
    "                      `drover cluster set allow-unencrypted-rdma on`. Falls back to encrypted TCP,\n"
    "                      with a notice, if a host lacks RDMA.\n"
    "  --transport auto    Use RDMA if the cluster allows it, otherwise TCP.\n"
    "  --post-copy WHEN    Resume the guest on the target before all memory has arrived. WHEN is\n"
    "                      never, now, or auto (only if --max-downtime or --deadline cannot be\n"
    "                      met otherwise). Until all memory has arrived, the VM depends on both hosts. If\n"
    "                      the link fails, the VM waits for it. If the source host fails, the VM\n"
    "                      restarts.\n"
    "  --no-wait           Return once the migration has started.\n"
    "  --timeout SECONDS   Wait this long (default: 3600, not counting a replica move that makes\n"
    "                      progress). The migration continues after the timeout.\n";

enum {
    OPTION_TO = 1,
    OPTION_MAX_DOWNTIME,
    OPTION_DEADLINE,
    OPTION_PREDICT,
    OPTION_TRANSPORT,
    OPTION_POST_COPY,
    OPTION_NO_WAIT,
    OPTION_TIMEOUT
};

struct migrate_options {
    json_t *body;
    bool wait;
    bool predict;
    uint64_t timeout_s;
};

static int parse_target(json_t *body, char *name)
{
    if (!id_name_typed(name)) {
        return cli_usage("vm migrate", "the target must be the name of a host (see `drover node list`)");
    }
    const char *before = json_string_value(json_object_get(body, "target"));
    if (before != NULL && strcmp(before, name) != 0) {
        return cli_usage("vm migrate", "specify one target host");
    }
    return json_object_set_new(body, "target", json_string(name)) == 0 ? CLI_OK : cli_fail("out of memory");
}

static int parse_transport(json_t *body, const char *text)
{
    if (strcmp(text, "tcp") != 0 && strcmp(text, "rdma") != 0 &&
        strcmp(text, "auto") != 0) {
        return cli_usage("vm migrate", "--transport takes tcp, rdma or auto");
    }
    return json_object_set_new(body, "transport", json_string(text)) == 0
               ? CLI_OK
               : cli_fail("out of memory");
}

static int parse_postcopy(const char *verb, const char *when, json_t *body)
{
    if (strcmp(when, "auto") != 0 && strcmp(when, "never") != 0 &&
        strcmp(when, "now") != 0) {
        return cli_usage(verb, "--post-copy takes auto, never or now");
    }
    return json_object_set_new(body, "postcopy", json_string(when)) == 0
               ? CLI_OK
               : cli_fail("out of memory");
}

static int parse_goal(const char *verb, int option, const char *text, json_t *body)
{
    bool deadline = option == OPTION_DEADLINE;
    uint64_t number = 0;
    int status = deadline ? quantity_parse_seconds(verb, "--deadline", text, 1, UINT32_MAX, &number)
                          : cli_parse_ms(verb, "--max-downtime", text, UINT32_MAX, &number);
    if (status == CLI_OK &&
        json_object_set_new(body, deadline ? "deadline_s" : "max_downtime_ms",
                            json_integer((json_int_t)number)) != 0) {
        status = cli_fail("out of memory");
    }
    return status;
}

static int parse_migrate(int argc, char **argv, struct migrate_options *options)
{
    static const char verb[] = "vm migrate";
    static const struct option known[] = {
        {"to", required_argument, NULL, OPTION_TO},
        {"target", required_argument, NULL, OPTION_TO},
        {"max-downtime", required_argument, NULL, OPTION_MAX_DOWNTIME},
        {"deadline", required_argument, NULL, OPTION_DEADLINE},
        {"predict", no_argument, NULL, OPTION_PREDICT},
        {"transport", required_argument, NULL, OPTION_TRANSPORT},
        {"post-copy", required_argument, NULL, OPTION_POST_COPY},
        {"no-wait", no_argument, NULL, OPTION_NO_WAIT},
        {"timeout", required_argument, NULL, OPTION_TIMEOUT},
        {NULL, 0, NULL, 0},
    };
    int status = CLI_OK;
    int option;
    while (status == CLI_OK &&
           (option = options_next(argc, argv, ":", known, NULL)) != -1) {
        switch (option) {
        case OPTION_TO:
            status = parse_target(options->body, optarg);
            break;
        case OPTION_MAX_DOWNTIME:
        case OPTION_DEADLINE:
            status = parse_goal(verb, option, optarg, options->body);
            break;
        case OPTION_POST_COPY:
            status = parse_postcopy(verb, optarg, options->body);
            break;
        case OPTION_PREDICT:
            options->predict = true;
            if (json_object_set_new(options->body, "predict_only", json_true()) != 0) {
                status = cli_fail("out of memory");
            }
            break;
        case OPTION_TRANSPORT:
            status = parse_transport(options->body, optarg);
            break;
        case OPTION_NO_WAIT:
            options->wait = false;
            break;
        case OPTION_TIMEOUT:
            status = quantity_parse_seconds(verb, "--timeout", optarg, 1, 86400,
                                            &options->timeout_s);
            break;
        default:
            return cli_bad_option(verb, argv, option);
        }
    }
    if (status == CLI_OK && argc - optind == 2 && json_object_get(options->body, "target") == NULL) {
        status = parse_target(options->body, argv[--argc]);
    }
    return status != CLI_OK ? status : cli_vm_check_name(verb, argc, argv, optind);
}

/* How often the host could not start or receive the VM. */
static uint64_t refusals(const json_t *vm, const char *host)
{
    size_t index;
    json_t *failure;
    json_array_foreach(json_object_get(vm, "failures"), index, failure)
    {
        if (strcmp(cli_text(failure, "host"), host) == 0) {
            return cli_number(failure, "count");
        }
    }
    return 0;
}

/* The target of this try can't take the VM, and did not refuse it in a try before: the cluster
 * will choose another one. */
static bool next_may_take(const json_t *before, const json_t *vm, json_t *refused)
{
    const char *target = cli_text(json_object_get(before, "migration"), "target");
    if (refusals(vm, target) <= refusals(before, target) ||
        json_object_get(refused, target) != NULL) {
        return false;
    }
    return json_object_set_new(refused, target, json_true()) == 0;
}

/* The API's `replica_move` for that host, borrowed from `placement`; NULL: it needs none. */
static const json_t *find_move(const json_t *placement, const char *target)
{
    size_t index;
    json_t *host;
    json_array_foreach(json_object_get(placement, "hosts"), index, host)
    {
        if (strcmp(cli_text(host, "host"), target) == 0) {
            return json_object_get(host, "replica_move");
        }
    }
    return NULL;
}

/* "about 40G (6G of it in snapshots)" */
static const char *amount_text(const json_t *move, char ret_text[AMOUNT_SIZE])
{
    char size[CLI_SIZE_SIZE], part[CLI_SIZE_SIZE];
    uint64_t snapshot_bytes = cli_number(move, "snapshot_bytes");
    (void)snprintf(ret_text, AMOUNT_SIZE, snapshot_bytes != 0 ? "about %s (%s of it in snapshots)" : "about %s",
                   cli_size(cli_number(move, "bytes"), size), cli_size(snapshot_bytes, part));
    return ret_text;
}

/* Also in a script's log, which shall say why it takes so long. */
static void announce_move(struct cli *cli, const char *name, const json_t *vm)
{
    const json_t *migration = json_object_get(vm, "migration");
    json_t *answer = NULL;
    char amount[AMOUNT_SIZE];
    if (cli->json || cli->quiet || strcmp(cli_text(migration, "phase"), "moving_replicas") != 0 ||
        cli_call(cli, "GET", NULL, &answer, "/vms/%s/placement?now=yes", name) != CLI_OK) {
        return;
    }
    const json_t *move = find_move(answer, cli_text(migration, "target"));
    if (move != NULL) {
        (void)fprintf(stderr, "%s: its replicas move from %s to %s first, %s; the VM keeps running\n", name,
                      cli_text(move, "from"), cli_text(migration, "target"), amount_text(move, amount));
    }
    json_decref(answer);
}

/* False: the target needs no replica move, or could not have one, which the request itself then reports. */
static bool predict_move(struct cli *cli, const char *name, const char *target, int *ret_status)
{
    json_t *answer = NULL;
    char amount[AMOUNT_SIZE], text[ERROR_TEXT_SIZE];
    *ret_status = cli_call(cli, "GET", NULL, &answer, "/vms/%s/placement?now=yes", name);
    const json_t *move = find_move(answer, target);
    bool moves = json_is_object(move) && !json_is_string(json_object_get(move, "problem"));
    if (moves) {
        (void)snprintf(text, sizeof(text), "its replicas would move from %s to %s first, %s",
                       cli_text(move, "from"), target, amount_text(move, amount));
    }
    if (moves && cli->json) {
        json_t *object = json_pack("{s:s, s:s, s:O}", "vm", name, "prediction", text, "replica_move", move);
        cli_print_json(object);
        json_decref(object);
    } else if (moves) {
        (void)printf("%s: %s\n", name, text);
    }
    json_decref(answer);
    return moves || *ret_status != CLI_OK;
}

/* One try after the other, until a host takes it, if the cluster may choose. Takes the options'
 * body. */
static int migrate(struct cli *cli, const char *name, const struct migrate_options *options,
                   json_t **ret_before, json_t **ret_vm)
{
    json_t *refused = json_object();
    bool chosen = json_object_get(options->body, "target") != NULL;
    int status;
    for (;;) {
        status = cli_call(cli, "POST", json_incref(options->body), ret_before, "/vms/%s/migrate", name);
        announce_move(cli, name, *ret_before);
        if (status == CLI_OK && cli_vm_is_container(*ret_before) && !cli->json && !cli->quiet) {
            (void)fprintf(stderr, "%s is a container: it is shut down, and restarted on the target host\n", name);
        }
        if (status != CLI_OK || !options->wait) {
            break;
        }
        status = vm_wait_migration(cli, name, *ret_before, (unsigned)options->timeout_s, ret_vm);
        if (status == CLI_OK || chosen || !next_may_take(*ret_before, *ret_vm, refused)) {
            break;
        }
        if (!cli->quiet) {
            (void)fprintf(stderr, "%s: trying the next host\n", name);
        }
        json_decref(*ret_before);
        json_decref(*ret_vm);
        *ret_before = *ret_vm = NULL;
    }
    json_decref(refused);
    json_decref(options->body);
    return status;
}

int cli_vm_migrate(struct cli *cli, int argc, char **argv)
{
    struct migrate_options options = {
        .body = json_object(), .wait = true};
    int status = parse_migrate(argc, argv, &options);
    if (status != CLI_OK) {
        json_decref(options.body);
        return status;
    }
    const char *name = argv[optind];
    const char *named = json_string_value(json_object_get(options.body, "target"));
    if (options.predict && named != NULL && predict_move(cli, name, named, &status)) {
        json_decref(options.body);
        return status;
    }
    json_t *before = NULL, *vm = NULL;
    status = migrate(cli, name, &options, &before, &vm);
    if (status == CLI_OK && options.wait) {
        if (status == CLI_OK && !cli->json && !options.predict) {
            const json_t *migration = json_object_get(before, "migration");
            const char *now = cli_text(vm, "host");
            const char *target = json_is_object(migration) ? cli_text(migration, "target") : now;
            (void)printf("%s migrated from %s to %s\n", name, cli_text(before, "host"), target);
            if (strcmp(now, target) == 0) {
                cli_vm_show_figures(vm, "         ");
            } else {
                (void)printf("         and has since migrated to %s\n", now);
            }
            cli_vm_show_warnings(vm);
        }
    }
    bool foretold = options.predict && options.wait; /* which was printed */
    if (status == CLI_OK && !foretold && (cli->json || !options.wait)) {
        status = cli_vm_show_answer(cli, options.wait ? vm : before);
    }
    json_decref(before);
    json_decref(vm);
    return status;
}
