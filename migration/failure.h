/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Classifies the error of a migration, and carries its class to the other VMM in the code of ABORT or REFUSE. An error
 * that has the code of a lost connection but another cause must have a reason. Pure.
 */
#ifndef DROVER_MIGRATION_FAILURE_H
#define DROVER_MIGRATION_FAILURE_H

#include "migration/status.h"
#include "proto/link_loss.h"

/* Never a lost connection: the source may have handed the guest over, and reclaims it only once the migration ends. */
#define MIGRATION_HANDOVER_FAILED "migration_handover_failed"
/* Quotes a VMM of 0.2.0 or older, which sends the same code for all classes. */
#define MIGRATION_UNCLASSIFIED "migration_unclassified"

#define FAILURE_WIRE_LINK_LOST     (-ENOLINK)
#define FAILURE_WIRE_LIMITS_MISSED (-ETIME)

static inline bool failure_is_link_lost(const struct error *err)
{
    return err->reason == NULL && (link_loss_is(err->code) || err->code == FAILURE_WIRE_LINK_LOST);
}

static inline int failure_wire_code(const struct error *err)
{
    if (failure_is_link_lost(err)) {
        return FAILURE_WIRE_LINK_LOST;
    }
    if (error_is(err, MIGRATION_LIMITS_MISSED)) {
        return FAILURE_WIRE_LIMITS_MISSED;
    }
    return link_loss_is(err->code) ? DROVER_EWRONGSTATE : err->code;
}

/* Fills `err` with what the other VMM has sent, and returns `wire_code`. */
static inline int failure_quote(struct error *err, int wire_code, const char *prefix, const char *text)
{
    const char *reason = link_loss_is(wire_code) ? MIGRATION_UNCLASSIFIED : NULL;
    return error_refuse(err, wire_code, wire_code == FAILURE_WIRE_LIMITS_MISSED ? MIGRATION_LIMITS_MISSED : reason,
                        "%s%s", prefix, text);
}

#endif
