/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts' parts of the replicated pools, as the API's /storage reports them. */
#ifndef DROVER_CLI_STORAGE_STORAGE_PARTS_H
#define DROVER_CLI_STORAGE_STORAGE_PARTS_H

#include <jansson.h>

struct storage_label {
    char text[128];
};

/* A new array: each host's part of the built-in pool, followed by its other parts. */
json_t *storage_parts_list(const json_t *answer);
/* NULL: the built-in pool. */
const char *storage_parts_pool(const json_t *part);
/* "n1", or "n1 in pool hdd". */
struct storage_label storage_parts_label(const json_t *part);

#endif
