/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/update/level_wait.h"

#include <string.h>

#include "base/limits.h"
#include "consensus/events/event.h"

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

/*
 * The one that decides, and how many are newer; NULL: it has not begun. The order to end the wait outranks a later
 * beginning, which the leader may have proposed at the same moment.
 */
static const Drover__Event *find_event(const Drover__ClusterState *record, size_t *ret_newer)
{
    const Drover__Event *begun = NULL;
    for (size_t i = record->n_events; i > 0; i--) {
        const Drover__Event *event = record->events[i - 1];
        if (strcmp(event->kind, LEVEL_WAIT_ENDED) == 0) {
            *ret_newer = record->n_events - i;
            return event;
        }
        if (begun == NULL && strcmp(event->kind, LEVEL_WAIT_BEGUN) == 0) {
            *ret_newer = record->n_events - i;
            begun = event;
        }
        if (strcmp(event->kind, LEVEL_WAIT_BROKEN) == 0 || strcmp(event->kind, "cluster.updated") == 0) {
            break;
        }
    }
    return begun;
}

enum level_wait level_wait(const Drover__ClusterState *record, uint64_t now_unix_ms)
{
    if (record->level == 0) {
        return LEVEL_WAIT_OVER; /* beside hosts of that one, VMs don't move before a reboot: a day of that is worse */
    }
    size_t newer = 0;
    const Drover__Event *event = find_event(record, &newer);
    if (event == NULL) {
        return LEVEL_WAIT_TELL;
    }
    return strcmp(event->kind, LEVEL_WAIT_ENDED) == 0 || now_unix_ms >= level_wait_since(event) + DAY_MS
               ? LEVEL_WAIT_OVER
               : LEVEL_WAIT_LONGER;
}

uint64_t level_wait_end(const Drover__ClusterState *record)
{
    size_t newer = 0;
    return level_wait(record, 0) == LEVEL_WAIT_LONGER ? level_wait_since(find_event(record, &newer)) + DAY_MS : 0;
}

uint64_t level_wait_since(const Drover__Event *event)
{
    struct legacy_event_storage storage;
    uint64_t first_unix_ms = event_read(event, &storage)->unix_ms;
    return first_unix_ms != 0 ? first_unix_ms : event->unix_ms;
}

const Drover__Event *level_wait_fading(const Drover__ClusterState *record)
{
    size_t newer = 0;
    const Drover__Event *event = find_event(record, &newer);
    return newer >= LIMIT_EVENTS / 2 ? event : NULL;
}
