/* SPDX-License-Identifier: Apache-2.0 */
/* Derives from the events which hosts do not respond, but are not fenced yet. Pure. */
#ifndef DROVER_CONSENSUS_STATE_MONITOR_SILENCE_EVENTS_H
#define DROVER_CONSENSUS_STATE_MONITOR_SILENCE_EVENTS_H

#include <stdbool.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

/* `ret_silent` is indexed by the host's position in the state. */
void silence_events_mark(const Drover__ClusterState *record, bool ret_silent[LIMIT_HOSTS]);

#endif
