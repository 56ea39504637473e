/* SPDX-License-Identifier: Apache-2.0 */
/* What a host concludes from its probes of a shared pool. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_SHARED_WATCH_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_SHARED_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"
#include "storage/shared/store.h"

#define SHARED_PROBE_MS       10000u
#define SHARED_PROBE_LIMIT_MS 30000u
/* Of failed probes, before a pool counts as lost. */
#define SHARED_GRACE_MS 25000u
/* Before VMs leave a host that alone has lost the pool. By then, every host has reported an outage that affects all. */
#define SHARED_ALONE_MS 60000u

/* It begins zeroed. */
struct shared_watch {
    bool reached;
    char problem[ERROR_TEXT_SIZE]; /* why it is not; "" before the first probe */
    struct store_space space;
    uint64_t failing_ms; /* the start of the first probe in a row of failures; 0: none */
    uint64_t alone_ms;   /* since when the log says that only other hosts reach the pool; 0: it does not */
    Drover__PoolFencing fencing;
    char fencing_problem[ERROR_TEXT_SIZE];
    bool reworded; /* a text has changed; the caller resets this */
};

void shared_watch_probed(struct shared_watch *watch, const struct error *result, const struct store_space *space,
                         uint64_t started_ms, uint64_t now_ms);
/* This host should run the pool's fence test. */
bool shared_watch_tests(const struct shared_watch *watch, const Drover__ClusterState *record,
                        const Drover__PoolRecord *pool, uint64_t host_id);
void shared_watch_tested(struct shared_watch *watch, const struct error *result);
/* Call it after each change of the state. True: the report, which borrows from `watch`, has news. */
bool shared_watch_look(struct shared_watch *watch, const Drover__ClusterState *record, const Drover__PoolRecord *pool,
                       const Drover__HostRecord *host, uint64_t now_ms, Drover__PoolReport *ret_report);
bool shared_watch_is_alone(const struct shared_watch *watch, uint64_t now_ms);

#endif
