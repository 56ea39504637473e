/* SPDX-License-Identifier: Apache-2.0 */
/* The entries of `alerts` in GET /cluster: conditions that an administrator should act on. */
#ifndef DROVER_NODE_AGENT_API_JSON_JSON_ALERT_H
#define DROVER_NODE_AGENT_API_JSON_JSON_ALERT_H

#include <jansson.h>

struct json_alert {
    const char *area, *kind; /* part of the API: see docs/openapi.yaml */
    const char *node;        /* NULL: it is about no single host */
    const char *vm;          /* likewise */
};

#define JSON_ALERT(...) (&(const struct json_alert){__VA_ARGS__})

/* Appends an alert with this summary. Without memory it is left out. */
void json_alert_add(json_t *alerts, const struct json_alert *alert, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Continues the text of the last alert, but not its summary, with advice for the command line. */
void json_alert_advise(json_t *alerts, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* A new array of their texts, for `warnings`. */
json_t *json_alert_texts(const json_t *alerts);

#endif
