/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/ipsec_plan.h"

#include <string.h>

#include "base/check.h"

#define RECENT_MS   (5ull * IPSEC_ROUND_MS)
#define BLOCKED_MS  (10ull * IPSEC_ROUND_MS)
#define ASK_MS      (5ull * IPSEC_ROUND_MS) /* then the request or its answer counts as lost */
#define DRAINING_MS (2ull * IPSEC_ROUND_MS) /* for packets under the previous key to arrive */

static const struct ipsec_key_seen *find_key(const struct ipsec_path *path, enum ipsec_direction direction,
                                             uint32_t spi)
{
    for (unsigned i = 0; i < path->kernel.key_count[direction]; i++) {
        if (path->kernel.keys[direction][i].spi == spi) {
            return &path->kernel.keys[direction][i];
        }
    }
    return NULL;
}

static void note_arrivals(struct ipsec_path *path, const struct ipsec_status *status, uint64_t now_ms)
{
    bool continues = path->heard_ms != 0 && now_ms < path->heard_ms + RECENT_MS;
    uint64_t before = status->checked_spi == path->heard.checked_spi ? path->heard.checked_packets : 0;
    if (!continues) {
        path->missing_ms = 0;
    } else if (status->checked_known && status->checked_packets > before) {
        path->arrived_ms = now_ms;
        path->missing_ms = 0;
    } else if (status->checked_known && path->missing_ms == 0) {
        path->missing_ms = now_ms;
    }
}

bool ipsec_plan_hear(struct ipsec_path *path, const struct ipsec_status *status, uint64_t now_ms)
{
    bool answers =
        path->ask != 0 && status->answer == path->ask && path->received.spi == 0 && status->key.spi >= IPSEC_SPI_MIN;
    bool asks = status->ask != 0 && status->ask != path->heard.ask;
    note_arrivals(path, status, now_ms);
    if (answers) {
        path->received = status->key;
    }
    if (path->heard_ms == 0 || status->send_spi != path->heard.send_spi) {
        path->heard_spi_ms = now_ms;
    }
    path->heard = *status;
    explicit_bzero(&path->heard.key, sizeof(path->heard.key));
    path->heard_ms = now_ms;
    return answers || asks;
}

static void act(struct ipsec_actions *actions, const struct ipsec_action *action)
{
    CHECK(actions->count < IPSEC_ACTIONS_MAX);
    actions->at[actions->count++] = *action;
}

static void add_rule(const struct ipsec_path *path, enum ipsec_rule rule, struct ipsec_actions *actions)
{
    if (path->kernel.rules[rule] != IPSEC_COMPLETE) {
        act(actions, &(struct ipsec_action){.kind = IPSEC_ADD_RULE, .rule = rule});
    }
}

static void drop_rule(const struct ipsec_path *path, enum ipsec_rule rule, struct ipsec_actions *actions)
{
    if (path->kernel.rules[rule] != IPSEC_ABSENT) {
        act(actions, &(struct ipsec_action){.kind = IPSEC_DROP_RULE, .rule = rule});
    }
}

/* All of one direction but one. */
static void drop_keys(const struct ipsec_path *path, enum ipsec_direction direction, uint32_t kept,
                      struct ipsec_actions *actions)
{
    for (unsigned i = 0; i < path->kernel.key_count[direction]; i++) {
        uint32_t spi = path->kernel.keys[direction][i].spi;
        if (spi != kept) {
            act(actions, &(struct ipsec_action){.kind = IPSEC_DROP_KEY, .direction = direction, .key.spi = spi});
        }
    }
}

static void plan_sending_key(struct ipsec_path *path, const struct ipsec_view *view, struct ipsec_actions *actions)
{
    if (path->received.spi != 0) {
        act(actions, &(struct ipsec_action){.kind = IPSEC_ADD_KEY, .direction = IPSEC_OUT, .key = path->received});
        drop_keys(path, IPSEC_OUT, path->received.spi, actions);
        path->send_spi = path->received.spi;
        path->rekey_ms = view->now_ms + IPSEC_REKEY_MS;
        path->ask = 0;
        path->received = (struct ipsec_key){0};
        return;
    }
    bool has_key = find_key(path, IPSEC_OUT, path->send_spi) != NULL;
    bool peer_lacks_it = path->heard.checked_spi == path->send_spi && !path->heard.checked_known;
    /* Keys that an earlier run of the agent left stay in use until the answer replaces them. */
    bool needs_key =
        !has_key || peer_lacks_it || path->kernel.key_count[IPSEC_OUT] > 1 || view->now_ms >= path->rekey_ms;
    if (path->ask != 0 ? view->now_ms >= path->ask_ms + ASK_MS : needs_key) {
        path->ask = view->random_ask | 1u;
        path->ask_ms = view->now_ms;
    }
}

static void plan_receiving_key(struct ipsec_path *path, const struct ipsec_view *view, struct ipsec_actions *actions)
{
    const struct ipsec_status *heard = &path->heard;
    if (heard->ask != 0 && heard->ask != path->answered) {
        path->answered = heard->ask;
        path->offered = view->random_key;
        path->offered.spi |= IPSEC_SPI_MIN;
        path->offer_unsent = true;
        act(actions, &(struct ipsec_action){.kind = IPSEC_ADD_KEY, .direction = IPSEC_IN, .key = path->offered});
    } else if (heard->ask == 0 && heard->send_spi != 0 && view->now_ms >= path->heard_spi_ms + DRAINING_MS) {
        drop_keys(path, IPSEC_IN, heard->send_spi, actions);
    } else if (path->kernel.key_count[IPSEC_IN] == IPSEC_KEYS_MAX) {
        for (unsigned i = 0; i < IPSEC_KEYS_MAX; i++) { /* answers keep getting lost */
            const struct ipsec_key_seen *key = &path->kernel.keys[IPSEC_IN][i];
            if (key->packets == 0 && key->spi != path->offered.spi && key->spi != heard->send_spi) {
                act(actions,
                    &(struct ipsec_action){.kind = IPSEC_DROP_KEY, .direction = IPSEC_IN, .key.spi = key->spi});
            }
        }
    }
}

/* The other end's last status is about the same change of the setting. */
static bool agrees(const struct ipsec_path *path, const struct ipsec_view *view)
{
    return path->heard_ms != 0 && path->heard.setting_index == view->setting_index;
}

static void plan_on(struct ipsec_path *path, const struct ipsec_view *view, struct ipsec_actions *actions)
{
    bool arrives = path->arrived_ms != 0 && view->now_ms < path->arrived_ms + RECENT_MS &&
                   path->heard.checked_spi == path->send_spi && path->heard.checked_known;
    if (view->enforced || (agrees(path, view) && arrives)) {
        add_rule(path, IPSEC_RULE_SEND, actions);
    }
    if (view->enforced || (agrees(path, view) && path->heard.sends)) {
        add_rule(path, IPSEC_RULE_DEMAND, actions);
    }
    add_rule(path, IPSEC_RULE_PROBE, actions);
    plan_receiving_key(path, view, actions);
    plan_sending_key(path, view, actions);
    if (path->send_spi != 0) {
        act(actions, &(struct ipsec_action){.kind = IPSEC_PROBE});
    }
}

static void plan_off(struct ipsec_path *path, const struct ipsec_view *view, struct ipsec_actions *actions)
{
    bool alone = view->retired || view->peer_dead;
    path->ask = 0;
    path->missing_ms = 0;
    path->offer_unsent = false;
    path->received = (struct ipsec_key){0};
    path->offered = (struct ipsec_key){0};
    drop_rule(path, IPSEC_RULE_DEMAND, actions);
    drop_rule(path, IPSEC_RULE_PROBE, actions);
    if (alone || (agrees(path, view) && !path->heard.demands)) {
        drop_rule(path, IPSEC_RULE_SEND, actions);
        drop_keys(path, IPSEC_OUT, 0, actions);
        path->send_spi = 0;
    }
    if (alone || (agrees(path, view) && !path->heard.sends)) {
        drop_keys(path, IPSEC_IN, 0, actions);
    }
}

void ipsec_plan_step(struct ipsec_path *path, const struct ipsec_view *view, struct ipsec_actions *ret_actions)
{
    ret_actions->count = 0;
    if (view->wanted && !view->retired) {
        plan_on(path, view, ret_actions);
    } else {
        plan_off(path, view, ret_actions);
    }
}

void ipsec_plan_status(struct ipsec_path *path, const struct ipsec_view *view, struct ipsec_status *ret_status)
{
    const struct ipsec_key_seen *checked = find_key(path, IPSEC_IN, path->heard.send_spi);
    enum ipsec_extent send_rule = path->kernel.rules[IPSEC_RULE_SEND];
    bool has_key = find_key(path, IPSEC_OUT, path->send_spi) != NULL;
    *ret_status = (struct ipsec_status){
        .setting_index = view->setting_index,
        .sends = view->wanted ? send_rule == IPSEC_COMPLETE : send_rule != IPSEC_ABSENT,
        .demands = path->kernel.rules[IPSEC_RULE_DEMAND] != IPSEC_ABSENT,
        .idle = !view->wanted && ipsec_plan_empty(path),
        .send_spi = has_key ? path->send_spi : 0,
        .ask = path->ask,
        .checked_spi = path->heard.send_spi,
        .checked_known = checked != NULL,
        .checked_packets = checked != NULL ? checked->packets : 0,
    };
    if (path->offer_unsent && find_key(path, IPSEC_IN, path->offered.spi) != NULL) {
        ret_status->answer = path->answered;
        ret_status->key = path->offered;
    }
    path->offer_unsent = false;
    explicit_bzero(path->offered.bytes, sizeof(path->offered.bytes));
}

bool ipsec_plan_secured(const struct ipsec_path *path)
{
    return path->kernel.rules[IPSEC_RULE_SEND] == IPSEC_COMPLETE &&
           path->kernel.rules[IPSEC_RULE_DEMAND] == IPSEC_COMPLETE;
}

bool ipsec_plan_blocked(const struct ipsec_path *path)
{
    return path->missing_ms != 0 && path->heard_ms >= path->missing_ms + BLOCKED_MS;
}

bool ipsec_plan_empty(const struct ipsec_path *path)
{
    const struct ipsec_kernel *kernel = &path->kernel;
    bool empty = kernel->key_count[IPSEC_OUT] == 0 && kernel->key_count[IPSEC_IN] == 0;
    for (unsigned rule = 0; rule < IPSEC_RULES; rule++) {
        empty = empty && kernel->rules[rule] == IPSEC_ABSENT;
    }
    return empty;
}
