/* SPDX-License-Identifier: Apache-2.0 */
/* The JSON fields that tell what a migration's clients saw, for both the API and drover-vmm. */
#ifndef DROVER_PROTO_FIGURES_JSON_H
#define DROVER_PROTO_FIGURES_JSON_H

#include <jansson.h>

#include "proto/cluster.pb-c.h"

/*
 * Adds those that `object` lacks; what an older VMM has not measured is null. Takes `object`, which may be NULL, and
 * returns it, or NULL without memory.
 */
json_t *figures_json_add(json_t *object, const Drover__MigrationFigures *figures);

#endif
