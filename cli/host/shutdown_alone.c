/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This host is switched off while the cluster can't help: it has no majority, or members of
 * an older release. The host's own droverd shuts its guests down all the same; where that does
 * not answer, this program tells their VMMs itself.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "cli/core/client.h"
#include "cli/host/cmd_node.h"
#include "cli/host/vmm_orders.h"

#define POLL_MS 500u
/* An election is over by then. */
#define LEADER_S 5u
/* For VMMs that are told to end. */
#define END_S 60u

/* Between two presses of a power button: one may be lost. */
#define PRESS_AGAIN_MS 10000u

struct guests {
    size_t count, frozen, used;
    bool cancelled;
    char names[ERROR_TEXT_SIZE];
};

struct alone {
    struct cli *cli;
    bool direct;         /* droverd does not answer */
    uint64_t pressed_ms; /* 0: never */
};

bool cli_has_leader(struct cli *cli)
{
    uint64_t start_ms = clock_now_ms();
    for (;;) {
        json_t *cluster = NULL;
        bool leads = cli_call(cli, "GET", NULL, &cluster, "/cluster") == CLI_OK &&
                     json_is_string(json_object_get(cluster, "leader"));
        json_decref(cluster);
        if (leads || clock_now_ms() - start_ms >= LEADER_S * MS_PER_S) {
            return leads;
        }
        (void)cli_sleep_ms(POLL_MS);
    }
}

static void add(void *owner, const char *name, bool frozen)
{
    struct guests *guests = owner;
    guests->count++;
    guests->frozen += frozen;
    if (guests->used < sizeof(guests->names)) {
        guests->used += (size_t)snprintf(guests->names + guests->used,
                                         sizeof(guests->names) - guests->used, " %s", name);
    }
}

static void ask_vmms(struct alone *alone, bool kills, struct guests *guests)
{
    uint64_t now_ms = clock_now_ms();
    bool due = alone->pressed_ms == 0 || now_ms - alone->pressed_ms >= PRESS_AGAIN_MS;
    enum vmm_order order = kills ? VMM_ORDER_QUIT : due ? VMM_ORDER_PRESS : VMM_ORDER_LOOK;
    alone->pressed_ms = due ? now_ms : alone->pressed_ms;
    vmm_orders_give(alone->cli->config->socket_path, order, add, guests);
}

static int ask_droverd(struct cli *cli, const char *vms, bool first, struct guests *guests)
{
    json_t *answer = NULL;
    int status = first ? cli_call(cli, "POST", json_pack("{s:s}", "vms", vms), &answer,
                                  "/shutdown")
                       : cli_call(cli, "GET", NULL, &answer, "/shutdown");
    size_t index;
    json_t *guest;
    json_array_foreach(json_object_get(answer, "guests"), index, guest)
    {
        add(guests, cli_text(guest, "name"),
            json_is_true(json_object_get(guest, "frozen")));
    }
    guests->cancelled = !first && json_is_false(json_object_get(answer, "leaving"));
    json_decref(answer);
    return status;
}

/* Until none is left that can shut down, or the time is over. */
static void run_step(struct alone *alone, const char *vms, uint64_t limit_s,
                     struct guests *ret_left)
{
    uint64_t start_ms = clock_now_ms();
    bool kills = strcmp(vms, "kill") == 0;
    for (bool first = true;; first = false) {
        struct guests left = {0};
        alone->direct = alone->direct || ask_droverd(alone->cli, vms, first, &left) != CLI_OK;
        if (alone->direct) {
            left = (struct guests){0};
            ask_vmms(alone, kills, &left);
        }
        if (first && !kills && left.count > 0) {
            (void)fprintf(stderr, "cannot migrate VMs now, so shutting down:%s\n", left.names);
        }
        *ret_left = left;
        if (left.cancelled || left.count <= (kills ? 0 : left.frozen) ||
            clock_now_ms() - start_ms >= limit_s * MS_PER_S) {
            return;
        }
        (void)cli_sleep_ms(POLL_MS);
    }
}

int cli_shutdown_alone(struct cli *cli, const char *name, uint64_t stop_s, bool answers)
{
    struct alone alone = {.cli = cli, .direct = !answers};
    struct guests left = {0};
    run_step(&alone, "stop", stop_s, &left);
    if (left.cancelled) {
        return cli_fail("the shutdown of %s was cancelled by another request", name);
    }
    if (left.count > 0) {
        (void)fprintf(stderr, "%s: powering off the VMs that did not shut down%s:%s\n", name,
                      left.frozen == left.count ? " (frozen by quorum loss)"
                                                : "",
                      left.names);
        run_step(&alone, "kill", END_S, &left);
    }
    return left.count > 0 ? cli_fail("%s still has VMs:%s", name, left.names) : CLI_OK;
}
