/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/storage/storage_parts.h"

#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"

json_t *storage_parts_list(const json_t *answer)
{
    const json_t *hosts = json_object_get(answer, "storage");
    json_t *parts = json_array();
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        (void)json_array_append(parts, json_array_get(hosts, i));
        (void)json_array_extend(parts, json_object_get(json_array_get(hosts, i), "pools")); /* 0.2.0 has none */
    }
    return parts;
}

const char *storage_parts_pool(const json_t *part)
{
    const char *name = json_string_value(json_object_get(part, "pool"));
    return name != NULL && strcmp(name, "main") != 0 ? name : NULL;
}

struct storage_label storage_parts_label(const json_t *part)
{
    struct storage_label label;
    const char *pool = storage_parts_pool(part);
    (void)snprintf(label.text, sizeof(label.text), "%s%s%s", cli_text(part, "node"), pool != NULL ? " in pool " : "",
                   pool != NULL ? pool : "");
    return label;
}
