/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The resource metrics of VMs and hosts: the latest rates, and those of the last day. Each host keeps them for the
 * whole cluster, from what all hosts tell of their own. Pure: the time is an argument. Each VM or host takes
 * METRICS_SUBJECT_BYTES, all together at most METRICS_MESSAGE_BYTES_MAX.
 */
#ifndef DROVER_NODE_AGENT_METRICS_METRICS_H
#define DROVER_NODE_AGENT_METRICS_METRICS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/peer.pb-c.h"

#define METRICS_TELL_MS 5000u  /* each host tells its own */
#define METRICS_OLD_MS  20000u /* what is older is not shown as the latest */

enum metrics_kind {
    METRICS_CPU,           /* thousandths of one processor */
    METRICS_MEMORY,        /* bytes */
    METRICS_DISK_READ,     /* bytes a second, as the next ones */
    METRICS_DISK_WRITTEN,
    METRICS_RECEIVED,
    METRICS_SENT,
    METRICS_KINDS,
};

enum metrics_span {
    METRICS_HOUR,
    METRICS_DAY,
    METRICS_SPANS,
};

#define METRICS_HOUR_STEP_MS  20000u
#define METRICS_HOUR_STEPS    180u
#define METRICS_DAY_STEP_MS   300000u
#define METRICS_DAY_STEPS     288u
#define METRICS_STEPS_MAX     METRICS_DAY_STEPS
#define METRICS_SUBJECTS_MAX  (LIMIT_VMS + LIMIT_HOSTS)
#define METRICS_SUBJECT_BYTES 6144u
#define METRICS_MESSAGE_BYTES_MAX     (METRICS_SUBJECTS_MAX * METRICS_SUBJECT_BYTES)

/* Whom figures are of. */
enum metrics_of {
    METRICS_OF_VM,
    METRICS_OF_HOST,
};

struct metrics;

/* What was told last of one. */
struct metrics_latest {
    double rates[METRICS_KINDS];
    bool has_rates;       /* it was told twice */
    Drover__Figure total; /* as it was told */
    uint64_t memory_total_bytes, certificate_unix_s; /* of a host */
    bool certificate_renews;
};

/* A figure in two bytes, which are right to 0.1 %. The code 0 is none, and comes back as a negative figure. Files have these. */
uint16_t metrics_encode(double value);
double metrics_decode(uint16_t code);

/* NULL: out of memory. */
struct metrics *metrics_create(void);
void metrics_free(struct metrics *figures);
/* What a host tells. Without memory, or past the limit, it is forgotten who was silent for longest. */
void metrics_told(struct metrics *figures, uint64_t host_id, const Drover__Figures *told, uint64_t now_ms);
/* False: nothing was told of it lately. */
bool metrics_latest(const struct metrics *figures, enum metrics_of of, uint64_t id, uint64_t now_ms,
                    struct metrics_latest *ret_latest);
/*
 * One kind of figure over the last hour or day, oldest first, the last one being of the step that is under way; negative: there is
 * none. Returns how many there are in `ret_values` (METRICS_STEPS_MAX).
 */
size_t metrics_past(struct metrics *figures, enum metrics_of of, uint64_t id, enum metrics_kind kind,
                    enum metrics_span span, uint64_t now_ms, double *ret_values);

#endif
