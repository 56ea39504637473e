/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises in the English text of an older host what a newer one answers in typed fields. Frozen. */
#include "cli/core/legacy_answers.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

const char *legacy_answers_error_reason(const char *message)
{
    return begins(message, "the hosts are being updated") ? "rollback_needs_stop"
           : begins(message, "no such path")              ? "path_not_found"
                                                          : "";
}

void legacy_answers_error_field(const char *message, char *ret_field, size_t size)
{
    size_t length = strspn(message, "abcdefghijklmnopqrstuvwxyz0123456789_[].");
    (void)snprintf(ret_field, size, "%.*s", message[length] == ':' ? (int)length : 0, message);
}

const char *legacy_answers_kind(const char *text)
{
    return text[0] == '\0'                         ? ""
           : strstr(text, "says no-disks") != NULL ? "disks_disabled"
           : strstr(text, "goes on") != NULL       ? "interrupted"
           : strstr(text, "refused") != NULL       ? "connection_refused"
                                                   : "other";
}

json_t *legacy_answers_alerts(const json_t *warnings)
{
    json_t *alerts = json_array();
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const char *text = json_string_value(json_array_get(warnings, i));
        const char *area = text != NULL && strstr(text, "processor") != NULL ? "cpu" : "";
        (void)json_array_append_new(alerts, json_pack("{s:s, s:s}", "area", area, "text", text));
    }
    return alerts;
}

bool legacy_answers_fills_disk(const char *reason)
{
    return strstr(reason, " from ") != NULL;
}

const char *legacy_answers_prediction(const char *text)
{
    static const char start[] = "predicted only: ";
    const char *found = strstr(text, start);
    return found != NULL ? found + strlen(start) : NULL;
}
