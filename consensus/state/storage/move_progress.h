/* SPDX-License-Identifier: Apache-2.0 */
/* How far a replica move has come, as users are told. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STORAGE_MOVE_PROGRESS_H
#define DROVER_CONSENSUS_STATE_STORAGE_MOVE_PROGRESS_H

#include <stdint.h>

#include "base/clock.h"
#include "proto/cluster.pb-c.h"

static inline uint64_t move_progress_left_bytes(const Drover__ReplicaMoveRecord *move)
{
    return move->total_bytes > move->done_bytes ? move->total_bytes - move->done_bytes : 0;
}

/* At most 99 while it is under way. */
static inline unsigned move_progress_percent(const Drover__ReplicaMoveRecord *move)
{
    return (unsigned)((move->total_bytes - move_progress_left_bytes(move)) / (move->total_bytes / 100 + 1));
}

/* 0: not known. */
static inline uint64_t move_progress_left_ms(const Drover__ReplicaMoveRecord *move)
{
    return move->rate > 0 && !move->slow ? move_progress_left_bytes(move) * MS_PER_S / move->rate : 0;
}

#endif
