/* SPDX-License-Identifier: Apache-2.0 */
/* Passwords that somebody shows: checked beside the loop, and not too many guesses. */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/id.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_audit.h"
#include "node-agent/api/auth/api_login.h"
#include "node-agent/api/auth/api_users.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_secret.h"
#include "node-agent/api/core/api_shared.h"

#define WRONG           "incorrect user name or password"
#define ONE_TIME_LENGTH 14u

/*
 * Hashing a password takes 16 MiB and a twentieth of a second, on the four threads that libraft may write its log with.
 * So a few are hashed at a time, and of these one for strangers, another one for browsers that are known, and the last
 * for whoever has got in and sets one.
 */
#define HASHES_MOST   3u
#define CHECKS_MOST   2u
#define WAITING_MOST  64u   /* of those who are not known */
#define WAITING_ALIKE 16u   /* from one address */
#define TURN_MS       1000u /* then it looks again */

/* Checked for names that nobody has, so that the time tells nothing. Of no password. */
#define NOBODY "$y$j9T$mMwqYkcUSZKR1bq1mXrHp.$0000000000000000000000000000000000000000000"

static const Drover__ClusterState *view_of(const struct api_call *call)
{
    return cluster_state_view(api_state(call));
}

/* ---- whose turn it is -------------------------------------------------------------- */

static bool is_known(const struct api_call *call)
{
    return strncmp(call->from, API_FROM_DEVICE, strlen(API_FROM_DEVICE)) == 0;
}

bool api_password_is_known(const struct api_call *call)
{
    return is_known(call);
}

/* Who came first of those who wait; NULL: nobody. */
static struct api_call *first_in_line(const struct api_core *core, bool known)
{
    struct api_call *first = NULL;
    for (struct api_call *call = core->calls; call != NULL; call = call->next) {
        bool waits =
            api_login_peek(call)->password.turn != 0 && call->state != API_CALL_STATE_DONE && is_known(call) == known;
        first = waits && (first == NULL || api_login_of(call)->password.turn < api_login_of(first)->password.turn)
                    ? call
                    : first;
    }
    return first;
}

static bool has_room(const struct api_core *core, bool known)
{
    return core->hashing < (known ? CHECKS_MOST : CHECKS_MOST - 1);
}

static void hash(struct api_call *call, const char *password, const char *against, api_done done);

/* Who sets a password comes first. */
static void call_next(const struct api_core *core)
{
    for (struct api_call *call = core->calls; call != NULL && core->hashing < HASHES_MOST; call = call->next) {
        if (api_login_peek(call)->password.to_hash != NULL) {
            hash(call, TAKE(api_login_of(call)->password.to_hash), NULL, api_login_of(call)->password.hashed);
            return; /* the list may have changed */
        }
    }
    for (int known = 1; known >= 0; known--) {
        struct api_call *call = first_in_line(core, known);
        if (call != NULL && has_room(core, known)) {
            api_wait(call, clock_now_ms());
        }
    }
}

static bool is_crowded(const struct api_call *call)
{
    unsigned waiting = 0, alike = 0;
    for (const struct api_call *other = call->core->calls; other != NULL; other = other->next) {
        bool waits = api_login_peek(other)->password.turn != 0 && other->state != API_CALL_STATE_DONE;
        waiting += waits && !is_known(other);
        alike += waits && strcmp(other->from, call->from) == 0;
    }
    return alike >= WAITING_ALIKE || (!is_known(call) && waiting >= WAITING_MOST);
}

/* False: its handler is called again when it is its turn, or it was refused. */
static bool take_turn(struct api_call *call)
{
    struct api_login *login = api_login_of(call);
    if (login->password.turn == 0 && is_crowded(call)) {
        api_refuse(call, API_ETOOFAST, "login_queue_full", "too many logins are in progress: try again in a moment");
        return false;
    }
    login->password.turn = login->password.turn != 0 ? login->password.turn : ++call->core->last_turn;
    if (has_room(call->core, is_known(call)) && first_in_line(call->core, is_known(call)) == call) {
        login->password.turn = 0;
        return true;
    }
    api_wait(call, clock_now_ms() + TURN_MS);
    return false;
}

/* ---- hashes ------------------------------------------------------------------------ */

static void hash(struct api_call *call, const char *password, const char *against, api_done done)
{
    struct error err = {0};
    call->core->hashing++;
    call->lent = true;
    if (call->core->backend->password(call->core->owner, password, against, done, call, &err) != 0) {
        call->core->hashing--;
        call->lent = false;
        api_fail_err(call, &err);
    }
}

void api_password_make(struct api_call *call, const char *password, api_done done)
{
    if (call->core->hashing < HASHES_MOST) {
        hash(call, password, NULL, done);
    } else {
        api_login_of(call)->password.to_hash = password;
        api_login_of(call)->password.hashed = done;
    }
}

struct api_call *api_password_answered(void *request)
{
    struct api_call *call = request;
    CHECK(call->lent);
    call->lent = false;
    call->core->hashing--;
    call_next(call->core);
    return call;
}

/* ---- guesses ----------------------------------------------------------------------- */

static struct api_attempt attempt_of(const struct api_call *call, const char *name, bool is_code)
{
    return (struct api_attempt){
        .name = name, .is_user = users_user(view_of(call), name) != NULL, .is_code = is_code, .from = call->from};
}

void api_password_know_browser(struct api_call *call, const char *name)
{
    char number[17], address[48];
    if (call->device != NULL && !is_known(call) && api_device_check(view_of(call), call->device, name, number)) {
        (void)snprintf(address, sizeof(address), "%.47s", call->from);
        (void)snprintf(call->from, sizeof(call->from), API_FROM_DEVICE "%s %s", number, address);
    }
}

void api_password_right(struct api_call *call, const char *name, bool with_code)
{
    struct api_attempt attempt = attempt_of(call, name, with_code);
    api_login_throttle_note(&call->core->guards, &attempt, false, clock_now_ms());
}

static const char *address_of(const struct api_call *call)
{
    const char *blank = strchr(call->from, ' ');
    return blank != NULL ? blank + 1 : call->from;
}

void api_password_guessed(struct api_call *call, const char *name, bool is_code)
{
    const struct api_core *core = call->core;
    struct api_attempt attempt = attempt_of(call, name, is_code);
    api_login_throttle_note(&call->core->guards, &attempt, true, clock_now_ms());
    api_audit_login_failed(call, attempt.is_user ? name : "");
    if (core->backend->guessed != NULL) { /* people type their password in place of a name, too */
        core->backend->guessed(core->owner, attempt.is_user ? name : "", address_of(call));
    }
}

void api_password_logged_in(const struct api_call *call, const char *name)
{
    const struct api_core *core = call->core;
    api_audit_login(call, name);
    if (core->backend->logged_in != NULL) {
        core->backend->logged_in(core->owner, name, address_of(call));
    }
}

bool api_password_refuse_guesser(struct api_call *call, const char *name, bool is_code)
{
    char text[80];
    struct api_attempt attempt = attempt_of(call, name, is_code);
    uint64_t wait_ms = api_login_throttle_wait(&call->core->guards, &attempt, clock_now_ms());
    if (wait_ms == 0) {
        return false;
    }
    api_audit_login_failed(call, attempt.is_user ? name : "");
    (void)snprintf(text, sizeof(text), "too many failed logins: try again in %" PRIu64 " s", wait_ms / MS_PER_S + 1);
    api_refuse(call, API_ETOOFAST, "login_throttled", "%s", text);
    return true;
}

/* ---- a password that somebody shows ------------------------------------------------ */

/* The same for local people and others: it tells nobody which names there are. */
const char *api_password_wrong(const struct api_call *call)
{
    return view_of(call)->directory != NULL ? WRONG ", or this account is not allowed to log in" : WRONG;
}

void api_password_check(struct api_call *call, const char *name, const char *password, api_done done)
{
    struct api_login *login = api_login_of(call);
    const Drover__UserRecord *user = users_user(view_of(call), name);
    const char *known = user != NULL ? user->password_hash : NOBODY;
    char one_time[API_ONE_TIME_SIZE];
    if (strcmp(login->password.checked, known) == 0) { /* it was wrong, and no other host has heard of another one */
        api_refuse(call, API_ELOGIN, "credentials_wrong", "%s", api_password_wrong(call));
        return;
    }
    CLEANUP(buffer_done) struct buffer open = {0};
    const char *plain = api_secret_open(call, "login", known, strlen(known), &open);
    if (plain == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "host_is_witness",
                   "this host is a witness and cannot verify passwords: log in on another host");
        return;
    }
    api_password_know_browser(call, name);
    if ((login->password.checked[0] == '\0' && api_password_refuse_guesser(call, name, false)) || !take_turn(call)) {
        return;
    }
    (void)snprintf(login->password.checked, sizeof(login->password.checked), "%s", known);
    bool once =
        user != NULL && user->once && api_one_time_read(password, one_time); /* an own one counts as it is typed */
    hash(call, once ? one_time : password, plain, done);
}

/* Whoever hands a first password over by mail, or keeps it in a list, has not given an account away for good. */
static bool refuse_late(struct api_call *call, const Drover__UserRecord *user)
{
    char text[ERROR_TEXT_SIZE];
    if (!user->once || api_now_ms(call->core) < users_once_until(user)) {
        return false;
    }
    (void)snprintf(text, sizeof(text),
                   "this one-time password expired after %u days: ask an administrator for a new one, or run as root "
                   "on any host: drover user password %s",
                   USERS_ONCE_DAYS, user->name);
    api_audit_login_failed(call, user->name);
    api_refuse(call, API_ELOGIN, "one_time_password_expired", "%s", text);
    return true;
}

const Drover__UserRecord *api_password_judge(struct api_call *call, const char *name, int error, const char *text)
{
    const Drover__UserRecord *user = users_user(view_of(call), name);
    if (error != 0 && error != API_ELOGIN) {
        api_fail(call, error, text);
        return NULL;
    }
    /* The password may have changed meanwhile. */
    if (error != 0 || user == NULL || strcmp(user->password_hash, api_login_of(call)->password.checked) != 0) {
        api_password_guessed(call, name, false);
        api_refuse_late(call, API_ELOGIN, "credentials_wrong", api_password_wrong(call));
        return NULL;
    }
    return refuse_late(call, user) ? NULL : user;
}

int api_one_time(char ret_text[API_ONE_TIME_SIZE])
{
    static const char letters[] = "abcdefghijkmnpqrstuvwxyz23456789"; /* 32 */
    uint8_t random[ONE_TIME_LENGTH];
    int rv = id_random_bytes(random, sizeof(random));
    for (size_t i = 0; rv == 0 && i < sizeof(random); i++) {
        ret_text[i] = i % 5 == 4 ? '-' : letters[random[i] % 32];
    }
    ret_text[sizeof(random)] = '\0';
    return rv;
}

bool api_one_time_read(const char *typed, char ret_text[API_ONE_TIME_SIZE])
{
    size_t used = 0;
    for (; *typed != '\0'; typed++) {
        if (strchr(" \t\r\n-", *typed) != NULL) {
            continue;
        }
        if (used == ONE_TIME_LENGTH) {
            return false;
        }
        ret_text[used++] = (char)tolower((unsigned char)*typed);
        if (used % 5 == 4 && used < ONE_TIME_LENGTH) {
            ret_text[used++] = '-';
        }
    }
    ret_text[used] = '\0';
    return used == ONE_TIME_LENGTH;
}

static void on_told(void *request, int error, const char *text, unsigned status, const void *body, size_t size)
{
    struct api_call *call = request;
    (void)body;
    (void)size;
    CHECK(call->lent);
    call->lent = false;
    api_login_of(call)->told(call, error == 0 ? status : 0, error, text);
}

void api_users_tell(struct api_call *call, const char *name, const char *what, const char *body,
                    void (*told)(struct api_call *call, unsigned status, int error, const char *text))
{
    struct error err = {0};
    char path[API_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/api/v1/users/%s/%s", name, what);
    Drover__ApiForward message = DROVER__API_FORWARD__INIT;
    message.method = (char *)(uintptr_t) "POST";
    message.path = path;
    message.body = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t)body, .len = strlen(body)};
    message.role = (char *)(uintptr_t)users_role_name(DROVER__USER_ROLE__USER_ROLE_ADMIN);
    message.user = (char *)(uintptr_t)name;
    message.session_until_unix_ms = 1; /* a user, not a token of that name */
    message.from = call->from;
    call->lent = true;
    api_login_of(call)->told = told;
    int rv = call->core->backend->forward(call->core->owner, &message, on_told, call, &err);
    if (rv != 0) {
        on_told(call, rv, err.text, 0, NULL, 0);
    }
}
