/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/monitor/silence_events.h"

#include <stddef.h>
#include <string.h>

#include "consensus/state/record.h"

#define PREFIX "host."

static bool ends_silence(const char *kind)
{
    static const char *const ends[] = {"host.heard",           "host.up",   "host.rebooted",
                                       "host.agent_restarted", "host.dead", "host.left"};
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        if (strcmp(kind, ends[i]) == 0) {
            return true;
        }
    }
    return false;
}

void silence_events_mark(const Drover__ClusterState *record, bool ret_silent[LIMIT_HOSTS])
{
    memset(ret_silent, 0, LIMIT_HOSTS * sizeof(*ret_silent));
    for (size_t i = 0; i < record->n_events; i++) {
        const Drover__Event *event = record->events[i];
        long at = strncmp(event->kind, PREFIX, strlen(PREFIX)) == 0 ? record_host_position(record, event->host_id) : -1;
        if (at >= 0) {
            ret_silent[at] = ret_silent[at] ? !ends_silence(event->kind) : strcmp(event->kind, "host.suspect") == 0;
        }
    }
}
