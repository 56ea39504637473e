/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets, removes and verifies a user's two-factor authentication. A code counts once in the whole cluster, so the leader
 * records each. Only key_of() and set_key() see the key.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus/state/auth/directory.h"
#include "consensus/state/auth/users.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/api_login.h"
#include "node-agent/api/auth/api_totp.h"
#include "node-agent/api/auth/api_users.h"
#include "node-agent/api/auth/auth_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_secret.h"
#include "node-agent/api/json/json_reader.h"

#define SPARE_CODES USERS_SPARES_MOST

static const char no_majority[] =
    "two-factor login requires quorum: existing sessions remain valid, and root on a host needs no login";

static const Drover__UserRecord *user_named(const struct api_call *call, const char *name)
{
    return users_user(cluster_state_view(api_state(call)), name);
}

static void propose(struct api_call *call, Drover__UserCode *order, void (*then)(struct api_call *call, uint64_t result_id))
{
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_USER_CODE;
    command.user_code = order;
    api_propose(call, &command, then);
}

/* Codes are of a moment: whose clock is off shows when both are beside each other. */
static void fail_code(struct api_call *call, int error, const char *reason, const char *field, const char *what)
{
    char clock[16] = "?";
    time_t now_s = (time_t)(api_now_ms(call->core) / MS_PER_S);
    struct tm utc;
    if (gmtime_r(&now_s, &utc) != NULL) {
        (void)strftime(clock, sizeof(clock), "%H:%M:%S", &utc);
    }
    api_refuse_field(call, error, reason, field,
                     "%s. Check the clock of your authenticator: this host's time is %s UTC", what, clock);
}

/* ---- a login ----------------------------------------------------------------------- */

static void fail_guess(struct api_call *call)
{
    api_password_guessed(call, api_login_of(call)->code.name, true);
    fail_code(call, API_ELOGIN, "two_factor_code_wrong", "",
              json_object_get(call->body, "present_code") != NULL /* and one of another phone beside it */
                  ? "the code from the current authenticator is incorrect or was already used: wait for the next code"
                  : "the code is incorrect or was already used: wait for the next code");
}

/* The leader's answer to what api_two_factor_use() has sent. */
static void on_recorded(struct api_call *call, unsigned status, int error, const char *text)
{
    bool no_leader = error == 0 || error == DROVER_ENOLEADER || error == DROVER_ENOTLEADER;
    if (status == 200) {
        api_login_of(call)->code.used(call);
    } else if (status == 409) {
        fail_guess(call);
    } else {
        api_fail(call, no_leader ? DROVER_ENOLEADER : error, no_leader ? no_majority : text);
    }
}

static void on_applied(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    call->refused = NULL;
    api_login_of(call)->code.used(call);
}

static bool on_refused(struct api_call *call, int error)
{
    if (error != DROVER_ECONFLICT) {
        return false;
    }
    fail_guess(call);
    return true;
}

/* `digest` NULL: a code of the phone's. */
static void record_used(struct api_call *call, const char *name, uint64_t step, const uint8_t *digest)
{
    if (api_self_of(call).leads) {
        Drover__UserCode order = DROVER__USER_CODE__INIT;
        order.name = (char *)(uintptr_t)name;
        order.used_step = step;
        order.used_spare = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t)digest, .len = digest == NULL ? 0 : 32};
        call->refused = on_refused;
        propose(call, &order, on_applied);
        return;
    }
    char body[128], hex[65] = "";
    for (size_t i = 0; digest != NULL && i < 32; i++) {
        (void)snprintf(hex + 2 * i, 3, "%02x", digest[i]);
    }
    (void)snprintf(body, sizeof(body), "{\"step\":%llu,\"spare\":\"%s\"}", (unsigned long long)step, hex);
    api_users_tell(call, name, "second-factor/used", body, on_recorded);
}

/* Empty: this host can't open it. */
static size_t key_of(const struct api_call *call, const Drover__UserRecord *user, uint8_t ret_key[API_TOTP_KEY_MOST])
{
    CLEANUP(buffer_done) struct buffer open = {0};
    const void *key = api_secret_open(call, "second-factor", user->code_key.data, user->code_key.len, &open);
    size_t size = key != NULL && open.size <= API_TOTP_KEY_MOST ? open.size : 0;
    if (size > 0) {
        memcpy(ret_key, key, size);
        explicit_bzero(open.data, open.size);
    }
    return size;
}

void api_two_factor_use(struct api_call *call, const Drover__UserRecord *user, const char *code, void (*then)(struct api_call *call))
{
    struct api_login *login = api_login_of(call);
    uint64_t step = 0;
    uint8_t digest[32];
    uint8_t key[API_TOTP_KEY_MOST];
    size_t size = key_of(call, user, key);
    (void)snprintf(login->code.name, sizeof(login->code.name), "%s", user->name);
    if (api_password_refuse_guesser(call, user->name, true)) {
        return;
    }
    login->code.used = then;
    bool right = size > 0 && api_totp_check(key, size, code, api_now_ms(call->core), user->code_step, &step);
    explicit_bzero(key, sizeof(key));
    if (right) {
        record_used(call, user->name, step, NULL);
        return;
    }
    api_totp_spare_digest(code, digest);
    if (users_has_spare(user, digest)) {
        record_used(call, user->name, 0, digest);
    } else {
        fail_guess(call);
    }
}

static bool hex_parse(const char *text, uint8_t ret_data[32])
{
    for (size_t i = 0; i < 32; i++) {
        unsigned byte = 0;
        if (strspn(text + 2 * i, "0123456789abcdef") < 2 || sscanf(text + 2 * i, "%2x", &byte) != 1) {
            return false;
        }
        ret_data[i] = (uint8_t)byte;
    }
    return text[64] == '\0';
}

static void answer_used(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:s}", "name", call->segments[1]));
}

/* From a host where somebody logs in. */
void api_two_factor_used(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    uint8_t digest[32];
    api_reader_init(&reader, call, &err);
    uint64_t step = json_reader_number(&reader, "step", 0, INT64_MAX, 0);
    const char *spare = json_reader_text(&reader, "spare", "");
    int rv = json_reader_end(&reader);
    if (rv == 0 && (spare[0] != '\0') == (step != 0)) {
        rv = error_refuse(&err, DROVER_EBADINPUT, "two_factor_report_invalid",
                          "specify the time step of a code, or the digest of a recovery code");
    } else if (rv == 0 && spare[0] != '\0' && !hex_parse(spare, digest)) {
        rv = error_refuse(&err, DROVER_EBADINPUT, "two_factor_report_invalid", "spare: specify 64 hex digits");
    }
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    Drover__UserCode order = DROVER__USER_CODE__INIT;
    order.name = (char *)(uintptr_t)call->segments[1];
    order.used_step = step;
    order.used_spare = (ProtobufCBinaryData){.data = digest, .len = spare[0] != '\0' ? sizeof(digest) : 0};
    propose(call, &order, answer_used);
}

/* ---- who changes something of the own login ---------------------------------------- */

bool api_users_is_self(const struct api_call *call)
{
    return call->who.until_unix_ms != 0 && strcmp(call->who.name, call->segments[1]) == 0;
}

static void on_code_right(struct api_call *call)
{
    api_password_right(call, call->segments[1], true);
    api_login_of(call)->proven(call);
}

static const char *given(const struct api_call *call, const char *field)
{
    const char *text = json_string_value(json_object_get(call->body, field));
    return text != NULL ? text : "";
}

static void on_password_right(struct api_call *call, const Drover__UserRecord *user)
{
    struct api_login *login = api_login_of(call);
    if (strcmp(user->name, call->segments[1]) != 0) { /* the directory has found somebody else */
        api_refuse(call, API_ELOGIN, "credentials_wrong", "%s", api_password_wrong(call));
        return;
    }
    (void)snprintf(call->who.name, sizeof(call->who.name), "%s", user->name);
    if (!users_has_factor(user) || user->once) { /* a first login asks for the code when the password is set */
        api_password_right(call, user->name, false);
        login->proven(call);
    } else if (login->code.text[0] == '\0') {
        api_refuse(call, API_ELOGIN, "two_factor_code_missing",
                   "also enter a code from the current authenticator, or a recovery code");
    } else {
        api_two_factor_use(call, user, login->code.text, on_code_right);
    }
}

static void on_password(void *request, int error, const char *text, uint64_t result_id)
{
    struct api_call *call = api_password_answered(request);
    const Drover__UserRecord *user = api_password_judge(call, call->segments[1], error, text);
    (void)result_id;
    if (user != NULL) {
        on_password_right(call, user);
    }
}

void api_users_reauthenticate(struct api_call *call, const char *code, void (*then)(struct api_call *call))
{
    struct api_login *login = api_login_of(call);
    (void)snprintf(login->code.text, sizeof(login->code.text), "%s", code);
    login->proven = then;
    if (directory_is_person(user_named(call, call->segments[1]))) {
        api_directory_check(call, call->segments[1], given(call, "password"), on_password_right);
    } else {
        api_password_check(call, call->segments[1], given(call, "password"), on_password);
    }
}

/* ---- set, or taken away ------------------------------------------------------------ */

static void answer_set(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    json_t *codes = json_array();
    char *rest = NULL;
    for (char *code = strtok_r(api_login_of(call)->secret, " ", &rest); code != NULL; code = strtok_r(NULL, " ", &rest)) {
        (void)json_array_append_new(codes, json_string(code));
    }
    bool set = json_array_size(codes) > 0;
    api_finish(call, 200,
               json_pack("{s:s, s:b, s:o, s:I}", "name", call->segments[1], "second_factor", set, "spare_codes", codes, "applied_index",
                         (json_int_t)cluster_state_applied_index(api_state(call))));
}

/* Makes the codes for a lost phone, which answer_set() tells. */
static void set_key(struct api_call *call, const uint8_t *key, size_t size, uint64_t step)
{
    uint8_t digests[SPARE_CODES][32];
    size_t used = 0;
    for (size_t i = 0; i < SPARE_CODES; i++) {
        char code[API_ONE_TIME_SIZE];
        if (api_one_time(code) != 0) {
            api_refuse(call, -EIO, "random_unavailable", "cannot generate random numbers");
            return;
        }
        api_totp_spare_digest(code, digests[i]);
        used += (size_t)snprintf(api_login_of(call)->secret + used, sizeof(api_login_of(call)->secret) - used, "%s ", code);
    }
    Drover__UserCode order = DROVER__USER_CODE__INIT;
    order.name = (char *)(uintptr_t)call->segments[1];
    order.key = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t)key, .len = size};
    order.used_step = step;
    order.spare_sha256 = (ProtobufCBinaryData){.data = digests[0], .len = sizeof(digests)};
    propose(call, &order, answer_set);
}

static void take_away(struct api_call *call)
{
    Drover__UserCode order = DROVER__USER_CODE__INIT;
    order.name = (char *)(uintptr_t)call->segments[1];
    api_login_of(call)->secret[0] = '\0';
    propose(call, &order, answer_set);
}

/* Whether the key that is to be set is one, and its app shows the right code; false: that was answered. */
static bool read_key(struct api_call *call, uint8_t ret_key[API_TOTP_KEY_MOST], size_t *ret_size, uint64_t *ret_step)
{
    if (!api_totp_key_parse(given(call, "key"), ret_key, ret_size)) {
        api_refuse_field(call, DROVER_EBADINPUT, "two_factor_key_invalid", "key",
                         "key: specify 16 to 64 bytes in base32");
        return false;
    }
    if (!api_totp_check(ret_key, *ret_size, given(call, "code"), api_now_ms(call->core), 0, ret_step)) {
        fail_code(call, DROVER_EBADINPUT, "two_factor_key_code_wrong", ERROR_CERTAIN "code",
                  "code: does not match this key at the current time");
        return false;
    }
    return true;
}

static void set_or_take_away(struct api_call *call)
{
    const Drover__UserRecord *user = user_named(call, call->segments[1]);
    uint8_t key[API_TOTP_KEY_MOST];
    size_t size = 0;
    uint64_t step = 0;
    if (user == NULL || user->once) { /* such a password goes through other hands, and no code was asked for with it */
        api_refuse(call, DROVER_EWRONGSTATE, "password_change_required", "change your one-time password first");
    } else if (given(call, "key")[0] == '\0') {
        take_away(call);
    } else if (read_key(call, key, &size, &step)) {
        set_key(call, key, size, step - 1); /* it lets its owner in, too: the next one takes half a minute */
    }
    explicit_bzero(key, sizeof(key));
}

/* By whoever shows what a login asks for, with a session or not: where everybody must have a second factor, there is none before it. */
void api_two_factor_set(struct api_call *call)
{
    if (!api_login_begin(call)) {
        return;
    }
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "password");
    (void)json_reader_text(&reader, "password", "");
    const char *key = json_reader_text(&reader, "key", "");
    (void)json_reader_text(&reader, "code", "");
    const char *present = json_reader_text(&reader, "present_code", "");
    uint8_t new_key[API_TOTP_KEY_MOST];
    size_t size = 0;
    uint64_t step = 0;
    int rv = json_reader_end(&reader);
    if (rv == 0 && key[0] == '\0' && cluster_state_view(api_state(call))->second_factor) {
        rv = error_refuse(
            &err, DROVER_EWRONGSTATE, "two_factor_required",
            "this cluster requires two-factor authentication: set up a new authenticator instead of removing it");
    }
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    bool right = key[0] == '\0' || read_key(call, new_key, &size, &step); /* else a good present code would be used up for nothing */
    explicit_bzero(new_key, sizeof(new_key));
    if (right) {
        api_users_reauthenticate(call, present, set_or_take_away);
    }
}

/* By an administrator, for somebody who has lost the phone and all codes: with a code of the own second factor, if there is one. Root on
 * a host and programs have none. */
void api_two_factor_remove(struct api_call *call)
{
    if (!api_login_begin(call)) {
        return;
    }
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    const char *code = json_reader_text(&reader, "code", "");
    const Drover__UserRecord *admin = call->who.until_unix_ms != 0 ? user_named(call, call->who.name) : NULL;
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
    } else if (user_named(call, call->segments[1]) == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "user_not_found", "no such user: see 'drover user list'");
    } else if (api_users_is_self(call)) {
        api_refuse(call, API_EROLE, "reauthentication_required",
                   "changing your own two-factor authentication requires your password and a code: PUT "
                   "/users/NAME/second-factor");
    } else if (admin == NULL || !users_has_factor(admin)) {
        take_away(call);
    } else if (code[0] == '\0') {
        api_refuse(call, API_EROLE, "two_factor_code_missing",
                   "enter a code from your own authenticator: POST /users/NAME/second-factor/remove");
    } else {
        api_two_factor_use(call, admin, code, take_away);
    }
}
