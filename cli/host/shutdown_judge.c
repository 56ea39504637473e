/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/host/shutdown_judge.h"

#include <string.h>

#include "base/err.h"
#include "cli/core/cli.h"

void shutdown_others_read(const char *name, const json_t *nodes, const json_t *vms, struct shutdown_others *ret_others)
{
    struct shutdown_others others = {.stale = json_is_true(json_object_get(nodes, "stale"))};
    bool runs_vms = false; /* this one */
    size_t index, runners = 0, runners_up = 0;
    const json_t *one;
    json_array_foreach(json_object_get(nodes, "nodes"), index, one)
    {
        bool self = strcmp(cli_text(one, "name"), name) == 0, witness = json_is_true(json_object_get(one, "witness"));
        bool votes = strcmp(cli_text(one, "vote"), "no") != 0;
        bool up = !self && strcmp(cli_text(one, "state"), "up") == 0;
        bool told = json_is_true(json_object_get(one, "leaving")), leaves = !self && told;
        others.hosts += votes;
        others.up += up && votes;
        others.leave |= leaves;
        others.busy |= leaves && up && votes;
        others.asked |= self && told;
        others.any |= !self;
        runs_vms |= self && !witness;
        runners += !self && !witness;
        runners_up += up && !witness;
    }
    json_array_foreach(json_object_get(vms, "vms"), index, one)
    {
        bool runs = json_is_integer(json_object_get(one, "since_ms"));
        others.vms |= runs;
        others.run_vms |= runs && strcmp(cli_text(one, "host"), name) != 0;
    }
    others.alone = runs_vms && runners > 0 && runners_up == 0;
    *ret_others = others;
}

bool shutdown_loses_quorum(const struct shutdown_others *others)
{
    size_t voters =
        others->hosts - (others->hosts % 2 == 0); /* of two or four, the one that leaves gives up its vote */
    return !others->stale && others->any && others->up <= voters / 2;
}

bool shutdown_costs_majority(const char *name, const struct shutdown_others *others, struct error *err)
{
    if (others->stale || others->asked || !others->any) {
        return false; /* there is no majority to be lost, or that was wanted */
    }
    if (others->alone) {
        (void)error_set(err, DROVER_EWRONGSTATE,
                        "no other host is online: without %s, no VM would run. Start the other hosts first, or add "
                        "--lose-majority",
                        name);
        return true;
    }
    if (others->leave || !others->vms || !shutdown_loses_quorum(others)) {
        return false;
    }
    (void)error_set(err, DROVER_EWRONGSTATE,
                    "without %s, only %zu of %zu hosts would be online: quorum would be lost, and VMs on other hosts "
                    "would freeze. Start the other hosts first, or add --lose-majority",
                    name, others->up, others->hosts);
    return true;
}

static bool is_up(const json_t *nodes, const char *name)
{
    size_t index;
    const json_t *node;
    json_array_foreach(json_object_get(nodes, "nodes"), index, node)
    {
        if (strcmp(cli_text(node, "name"), name) == 0) {
            return strcmp(cli_text(node, "state"), "up") == 0;
        }
    }
    return false;
}

bool shutdown_awaits(const char *name, const json_t *disk, const json_t *nodes)
{
    bool here = false, elsewhere = false, comes = false;
    size_t index;
    const json_t *copy;
    json_array_foreach(json_object_get(disk, "copies"), index, copy)
    {
        const char *state = cli_text(copy, "state");
        bool current = strcmp(state, "current") == 0;
        bool self = strcmp(cli_text(copy, "host"), name) == 0;
        here |= self && current;
        elsewhere |= !self && current;
        bool behind = strcmp(state, "filling") == 0 || strcmp(state, "behind") == 0 || strcmp(state, "restarted") == 0;
        bool kept = json_is_true(json_object_get(copy, "kept")); /* its resync may await the administrator */
        comes |= !self && behind && !kept && is_up(nodes, cli_text(copy, "host"));
    }
    return here && !elsewhere && comes;
}
