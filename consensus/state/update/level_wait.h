/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How long a cluster whose members all know the next level goes on without it: a day, or until somebody says so. Until then the older
 * release can come back. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_UPDATE_LEVEL_WAIT_H
#define DROVER_CONSENSUS_STATE_UPDATE_LEVEL_WAIT_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* Events: it waits since then; a member has the older release again; somebody wants it now. */
#define LEVEL_WAIT_BEGUN  "cluster.all_new"
#define LEVEL_WAIT_BROKEN "cluster.mixed"
#define LEVEL_WAIT_ENDED  "cluster.finish"

enum level_wait {
    LEVEL_WAIT_TELL, /* it has not begun */
    LEVEL_WAIT_LONGER,
    LEVEL_WAIT_OVER,
};

/* `now_unix_ms` 0: not known. */
enum level_wait level_wait(const Drover__ClusterState *record, uint64_t now_unix_ms);

/* When the day is over; 0: it has not begun, or somebody has ended it. */
uint64_t level_wait_end(const Drover__ClusterState *record);

/*
 * The event that level_wait() goes by, if newer ones will push it out of the state: it is to be told again, with level_wait_since() as its
 * argument `unix_ms`. NULL: there is none, or it has time.
 */
const Drover__Event *level_wait_fading(const Drover__ClusterState *record);

/* When it was told for the first time. */
uint64_t level_wait_since(const Drover__Event *event);

#endif
