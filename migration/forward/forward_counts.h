/* SPDX-License-Identifier: Apache-2.0 */
/* The frame counts that both sides publish. */
#ifndef DROVER_MIGRATION_FORWARD_FORWARD_COUNTS_H
#define DROVER_MIGRATION_FORWARD_FORWARD_COUNTS_H

#include "migration/status.h"
#include "migration/wire/wire_forward.h"

static inline void forward_counts_publish(struct status_board *board, struct wire_forwarded counts, bool is_ongoing)
{
    struct migration_figures *figures = &status_board_lock(board)->figures;
    figures->frames.is_known = true;
    figures->frames.is_ongoing = is_ongoing;
    figures->frames.forwarded = counts.forwarded;
    figures->frames.dropped = counts.dropped;
    status_board_unlock(board);
}

#endif
