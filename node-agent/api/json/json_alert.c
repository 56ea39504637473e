/* SPDX-License-Identifier: Apache-2.0 */
/* The entries of `alerts` in GET /cluster. */
#include "node-agent/api/json/json_alert.h"

#include <stdarg.h>

void json_alert_add(json_t *alerts, const struct json_alert *alert, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    json_t *text = json_vsprintf(format, values);
    va_end(values);
    (void)json_array_append_new(alerts,
                                json_pack("{s:s, s:s, s:s?, s:s?, s:O, s:O}", "area", alert->area, "kind", alert->kind,
                                          "node", alert->node, "vm", alert->vm, "summary", text, "text", text));
    json_decref(text);
}

void json_alert_advise(json_t *alerts, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    json_t *advice = json_vsprintf(format, values);
    va_end(values);
    json_t *last = json_array_get(alerts, json_array_size(alerts) - 1);
    if (last != NULL && advice != NULL) {
        const char *text = json_string_value(json_object_get(last, "text"));
        (void)json_object_set_new(last, "text", json_sprintf("%s%s", text, json_string_value(advice)));
    }
    json_decref(advice);
}

json_t *json_alert_texts(const json_t *alerts)
{
    json_t *texts = json_array();
    for (size_t i = 0; i < json_array_size(alerts); i++) {
        (void)json_array_append(texts, json_object_get(json_array_get(alerts, i), "text"));
    }
    return texts;
}
