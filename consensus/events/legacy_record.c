/* SPDX-License-Identifier: Apache-2.0 */
/*
 * FROZEN: NEVER REWORD. Sentences that command handlers write into records.
 * Hosts of different releases apply one log and must arrive at the same bytes; tests/tree/test_frozen_texts pins them.
 */
#include "consensus/events/legacy_record.h"

#include <stdio.h>
#include <string.h>

#include "base/limits.h"

#define KEPT_BACK "not updated"

bool legacy_record_names_host(const char *reason, const char *host)
{
    char quoted[LIMIT_NAME_SIZE + 2], owner[LIMIT_NAME_SIZE + 8];
    (void)snprintf(quoted, sizeof(quoted), "'%s'", host);
    (void)snprintf(owner, sizeof(owner), "host %s's", host);
    return strstr(reason, quoted) != NULL || strstr(reason, owner) != NULL;
}

bool legacy_record_begins(const char *stored, const char *frozen)
{
    return strncmp(stored, frozen, strlen(frozen)) == 0;
}

const char *legacy_record_kept_back(const Drover__UpdateHost *host)
{
    for (size_t i = 0; i < host->n_notes; i++) {
        if (legacy_record_begins(host->notes[i], KEPT_BACK)) {
            return host->notes[i];
        }
    }
    return NULL;
}

bool legacy_record_is_for_balance(const Drover__Placement *placement)
{
    return strcmp(placement->why, LEGACY_PLACEMENT_BALANCE) == 0;
}
