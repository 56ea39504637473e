/* SPDX-License-Identifier: Apache-2.0 */
/* Passwords that the company's directory judges. They wait in a line of their own, so a directory that hangs holds up no local user. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "consensus/state/auth/directory.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_login.h"
#include "node-agent/api/auth/api_users.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_catch_up.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"

#define ASKING_MOST   3u /* of which the last is for browsers that are known */
#define WAITING_MOST  32u
#define WAITING_ALIKE 8u    /* from one address */
#define TURN_MS       1000u /* then it looks again */

static bool waits(const struct api_call *call)
{
    return api_login_peek(call)->directory.turn != 0 && call->state == API_CALL_STATE_WAITING;
}

/* One at a time for each name: each has to see the wrong passwords before it, here and in the directory. */
static bool has_room(const struct api_call *call)
{
    unsigned asking = 0;
    for (const struct api_call *other = call->core->calls; other != NULL; other = other->next) {
        if (api_login_peek(other)->directory.asks &&
            strcmp(api_login_peek(other)->name, api_login_of(call)->name) == 0) {
            return false;
        }
        asking += api_login_peek(other)->directory.asks;
    }
    return asking < (api_password_is_known(call) ? ASKING_MOST : ASKING_MOST - 1);
}

/* False: its handler is called again when it is its turn, or it was refused. */
static bool take_turn(struct api_call *call)
{
    struct api_login *login = api_login_of(call);
    unsigned waiting = 0, alike = 0;
    bool first = true;
    for (const struct api_call *other = call->core->calls; other != NULL; other = other->next) {
        waiting += waits(other) && !api_password_is_known(other);
        alike += waits(other) && strcmp(other->from, call->from) == 0;
        first =
            first && !(waits(other) &&
                       (login->directory.turn == 0 || api_login_peek(other)->directory.turn < login->directory.turn) &&
                       has_room(other));
    }
    if (first && has_room(call)) {
        login->directory.turn = 0;
        return true;
    }
    if (login->directory.turn == 0 &&
        (alike >= WAITING_ALIKE || (waiting >= WAITING_MOST && !api_password_is_known(call)))) {
        api_refuse(call, API_ETOOFAST, "login_queue_full", "too many logins are in progress: try again in a moment");
        return false;
    }
    login->directory.turn = login->directory.turn != 0 ? login->directory.turn : ++call->core->last_turn;
    api_wait(call, clock_now_ms() + TURN_MS);
    return false;
}

static void on_answered(void *request, const struct error *outcome, const char *answer)
{
    struct api_call *call = request;
    struct api_login *login = api_login_of(call);
    CHECK(call->lent);
    call->lent = false;
    login->directory.asks = false;
    for (struct api_call *other = call->core->calls; other != NULL; other = other->next) {
        if (waits(other) && outcome->code == DROVER_EWRONGSTATE) { /* each would wait as long for the same */
            api_refuse(other, outcome->code, "directory_unavailable", "%s", outcome->text);
        } else if (waits(other)) {
            api_wait(other, clock_now_ms());
        }
    }
    const Drover__UserRecord *user =
        outcome->code == 0 ? users_user(cluster_state_view(api_state(call)), answer) : NULL;
    if (user != NULL && directory_is_person(user) && user->n_groups > 0) {
        login->directory.then(call, user);
        return;
    }
    bool wrong = outcome->code == 0 || (outcome->code == API_ELOGIN && outcome->text[0] == '\0');
    if (wrong || outcome->code == API_ETOOFAST) {
        api_password_guessed(call, login->name, false);
    }
    api_refuse(call, wrong ? API_ELOGIN : outcome->code, wrong ? "credentials_wrong" : outcome->reason, "%s",
               wrong ? api_password_wrong(call) : outcome->text);
}

void api_directory_check(struct api_call *call, const char *typed, const char *password,
                         void (*then)(struct api_call *call, const Drover__UserRecord *user))
{
    struct api_login *login = api_login_of(call);
    const struct api_core *core = call->core;
    struct error err = {0};
    directory_name(typed, login->name);
    /* A local user's password must not go to the directory because this host has not heard of that user yet. */
    if (users_user(cluster_state_view(api_state(call)), login->name) == NULL &&
        api_catch_up(call, call->route->handle)) {
        return;
    }
    api_password_know_browser(call, login->name);
    if (api_password_refuse_guesser(call, login->name, false)) {
        return;
    }
    /* Servers take a bind without a password as an anonymous one, and answer that it went well. */
    if (password[0] == '\0' || strlen(password) >= DIRECTORY_TEXT_SIZE || login->name[0] == '\0' ||
        strlen(typed) >= DIRECTORY_NAME_SIZE || core->backend->directory_ask == NULL) {
        api_password_guessed(call, login->name, false);
        api_refuse(call, API_ELOGIN, "credentials_wrong", "%s", api_password_wrong(call));
        return;
    }
    if (!take_turn(call)) {
        return;
    }
    const struct api_directory_order order = {
        .name = typed, .password = password, .trusted = api_password_is_known(call)};
    login->directory.then = then;
    call->lent = login->directory.asks =
        core->backend->directory_ask(core->owner, &order, on_answered, call, &err) == 0;
    if (!call->lent) {
        api_fail_err(call, &err);
    }
}
