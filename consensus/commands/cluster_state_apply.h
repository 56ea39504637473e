/* SPDX-License-Identifier: Apache-2.0 */
/* Commands change the state. */
#ifndef DROVER_CONSENSUS_COMMANDS_CLUSTER_STATE_APPLY_H
#define DROVER_CONSENSUS_COMMANDS_CLUSTER_STATE_APPLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct cluster_state;

/* What a command did, for the one who proposed it. */
struct apply_result {
    int error;                  /* 0, or why the command was refused and changed nothing */
    const char *reason;         /* with an error: its stable name, a string literal (error_refuse()) */
    char text[ERROR_TEXT_SIZE]; /* one line that says what to do; with error 0: what else happened, or "" */
    struct error_detail detail; /* with an error */
    uint64_t result_id;         /* new host's or VM's id */
    bool
        compacts; /* what was in the log before shall leave the disks: a snapshot is due, with hardly an entry behind it */
};

/* Its code, reason, text and detail. */
struct error apply_result_error(const struct apply_result *result);

/*
 * Applies one encoded Command at `index` of the log. Returns 0 when it was judged (see
 * ret_result->error for how), or -ENOMEM with the state unchanged: the caller must stop
 * then, it can't go on without this command. Commands that can't be decoded are refused
 * like others (DROVER_EMALFORMED): every host refuses them alike. DROVER_EVERSION, with
 * the state unchanged: the command is of a level that this release does not know
 * (command.h); the caller must stop, too.
 */
int cluster_state_apply(struct cluster_state *state, uint64_t index, const void *data, size_t size,
                        struct apply_result *ret_result);

/* What cluster_state_apply() would answer now. Nothing changes, and nothing need be written to the log for it. */
int cluster_state_apply_try(struct cluster_state *state, const void *data, size_t size,
                            struct apply_result *ret_result);

#endif
