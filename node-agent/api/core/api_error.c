/* SPDX-License-Identifier: Apache-2.0 */
/* How the API says what went wrong. */
#include "node-agent/api/core/api_error.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node-agent/api/json/json_view.h"

struct error_row {
    int error;
    unsigned status;
    const char *code;
    const char *reason; /* for an error that has none of its own */
};

static const struct error_row error_rows[] = {
    {DROVER_EBADINPUT, 400, "bad_input", "request_invalid"},
    {DROVER_EMALFORMED, 400, "bad_input", "data_malformed"},
    {DROVER_ELIMIT, 400, "bad_input", "limit_exceeded"},
    {DROVER_ETOKEN, 401, "bad_token", "join_token_rejected"},
    {DROVER_EPEER, 403, "not_a_member", "peer_rejected"},
    {API_ELOGIN, 401, "login", "login_refused"},
    {API_EROLE, 403, "role", "role_insufficient"},
    {API_ETOOFAST, 429, "too_fast", "login_throttled"},
    {API_EORIGIN, 403, "origin", "origin_mismatch"},
    {DROVER_ENOTFOUND, 404, "not_found", "object_not_found"},
    {-EOPNOTSUPP, 405, "bad_method", "method_not_allowed"},
    {DROVER_ECONFLICT, 409, "conflict", "state_changed"},
    {DROVER_EWRONGSTATE, 409, "conflict", "state_unsuitable"},
    {DROVER_EINUSE, 409, "conflict", "object_in_use"},
    {DROVER_EHANDEDOVER, 409, "conflict", "migration_handed_over"},
    {DROVER_ESTALEEPOCH, 409, "conflict", "epoch_stale"},
    {-EBUSY, 409, "conflict", "host_busy"},
    {DROVER_EEXISTS, 409, "exists", "object_exists"},
    {DROVER_ENOCAPACITY, 409, "no_capacity", "capacity_insufficient"},
    {DROVER_ENOSPACE, 409, "no_capacity", "storage_insufficient"},
    {DROVER_ENOLEASE, 409, "conflict", "lease_missing"},
    {-ENOTCONN, 409, "no_cluster", "no_cluster"},
    {-EMSGSIZE, 413, "too_large", "body_too_large"},
    {DROVER_ENOLEADER, 503, "no_leader", "no_leader"},
    {DROVER_ENOTLEADER, 503, "leader_lost", "leader_changed"},
    {DROVER_ETIMEDOUT2, 504, "timeout", "outcome_unknown"},
    {-ENOMEM, 500, "internal", "out_of_memory"},
    {DROVER_ECANCELLED, 500, "internal", "cancelled"},
};

static const json_t *member_of(const json_t *object, const char *field)
{
    return json_object_getn(object, field, strcspn(field, "[.,"));
}

/* Whether `object` has exactly one of the `names`. An entry without an index stands for its list. */
static bool find_field(const char *names, const json_t *object, char ret_name[ERROR_FIELD_SIZE])
{
    unsigned count = 0;
    for (const char *at = names; *at != '\0'; at += *at == ',') {
        size_t length = strcspn(at, ",");
        const char *slot = memmem(at, length, "[]", 2);
        const json_t *value = member_of(object, at);
        if (value != NULL && !json_is_false(value)) {
            (void)snprintf(ret_name, ERROR_FIELD_SIZE, "%.*s", slot != NULL ? (int)(slot - at) : (int)length, at);
            count++;
        }
        at += length;
    }
    return count == 1;
}

/* The field as the request calls it; NULL if there is none. */
static json_t *field_json(const struct error_detail *detail, const json_t *request)
{
    char name[ERROR_FIELD_SIZE], field[ERROR_FIELD_SIZE];
    const json_t *spec = json_object_get(request, "spec"); /* a restart has the VM's fields there */
    if (detail->field_certain) {
        memcpy(name, detail->field, sizeof(name));
    } else if (!find_field(detail->field, json_is_object(spec) ? spec : request, name) &&
               (strchr(detail->field, '[') == NULL ||
                !find_field(detail->field, request, name))) { /* an import has its disks beside `spec` */
        return NULL;
    }
    bool nested = json_is_object(spec) && member_of(request, name) == NULL;
    (void)snprintf(field, sizeof(field), "%s%.120s", nested ? "spec." : "", name);
    return json_text(field);
}

/* The first argument of each name; NULL if none has a name. */
static json_t *arguments_json(const struct error_detail *detail)
{
    json_t *object = NULL;
    for (struct error_argument argument = {0}; error_argument_next(detail, &argument);) {
        if (argument.name[0] != '\0' && json_object_get(object, argument.name) == NULL) {
            object = object != NULL ? object : json_object();
            (void)json_object_set_new(object, argument.name, json_text(argument.value));
        }
    }
    return object;
}

char *api_error_text(const struct error *err, const json_t *request, unsigned *ret_status)
{
    const struct error_row internal = {err->code, 500, "internal", "internal_error"};
    const struct error_row *row = &internal;
    for (size_t i = 0; i < sizeof(error_rows) / sizeof(error_rows[0]); i++) {
        if (error_rows[i].error == err->code) {
            row = &error_rows[i];
            break;
        }
    }
    *ret_status = row->status;
    const char *reason = err->reason != NULL && err->reason[0] != '\0' ? err->reason : row->reason;
    const char *text = err->text[0] != '\0' ? err->text : err_text(err->code);
    json_t *object = json_pack("{s:{s:s, s:s, s:o*, s:o, s:o*}}", "error", "code", row->code, "reason", reason, "field",
                               field_json(&err->detail, request), "message", json_text(text), "arguments",
                               arguments_json(&err->detail));
    char *body = object == NULL ? NULL : json_dumps(object, JSON_COMPACT);
    json_decref(object);
    return body;
}
