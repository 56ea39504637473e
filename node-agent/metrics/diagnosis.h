/* SPDX-License-Identifier: Apache-2.0 */
/* Names the bottlenecks of a running VM or container from the recent metrics. docs/how-to/slow-vm.md has the rules. Pure. */
#ifndef DROVER_NODE_AGENT_METRICS_DIAGNOSIS_H
#define DROVER_NODE_AGENT_METRICS_DIAGNOSIS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "node-agent/metrics/metrics.h"

#define DIAGNOSIS_FINDINGS_MAX 16u
#define DIAGNOSIS_GAPS_MAX     (LIMIT_HOSTS + 5u)
#define DIAGNOSIS_VMS_MAX      3u
#define DIAGNOSIS_TEXT_SIZE    640u

enum diagnosis_job {
    DIAGNOSIS_RESYNC,
    DIAGNOSIS_REPLICA_MOVE,
    DIAGNOSIS_VERIFICATION,
    DIAGNOSIS_BACKUP,
    DIAGNOSIS_DISK_COPY,
    DIAGNOSIS_JOBS,
};

struct diagnosis_host {
    const char *name;
    unsigned cpus;
    bool has_replica; /* that the VM's writes wait for */
    bool runs[DIAGNOSIS_JOBS];
    struct metrics_latest metrics; /* without rates, nothing is known */
};

/* Another running VM. Hosts are positions in diagnosis_input.hosts. */
struct diagnosis_neighbor {
    const char *name;
    bool is_visible; /* to the user */
    size_t host;
    uint32_t replica_hosts;                      /* a bit for each */
    double cpu, iops, disk_bytes, network_bytes; /* in the units of enum metrics_kind */
};

struct diagnosis_input {
    const Drover__VmRecord *vm;
    struct metrics_latest metrics; /* without rates, nothing is known */
    const char *fault;             /* a crash, a hang or a storage problem that its VMM reports; NULL: none */
    bool sees_hosts;               /* the user may see their metrics and devices */
    bool may_migrate;              /* the user */
    struct diagnosis_host hosts[LIMIT_HOSTS];
    size_t host_count, own_host;
    const struct diagnosis_neighbor *neighbors;
    size_t neighbor_count;
};

/* Borrows its names from the input. */
struct diagnosis {
    bool waits_alone;                 /* the CPU wait is above its threshold, but nothing competes with the VM */
    char limits[DIAGNOSIS_TEXT_SIZE]; /* those configured that no finding names; a space precedes each sentence */
    size_t finding_count, gap_count;
    struct diagnosis_finding {
        const char *cause, *title; /* the first is a stable code */
        const char *host;
        const char *vms[DIAGNOSIS_VMS_MAX]; /* that compete with it, heaviest first */
        size_t vm_count;
        char measurement[DIAGNOSIS_TEXT_SIZE], remedy[DIAGNOSIS_TEXT_SIZE];
    } findings[DIAGNOSIS_FINDINGS_MAX]; /* those that can explain others come first */
    struct diagnosis_gap {
        const char *what; /* a stable code */
        char text[DIAGNOSIS_TEXT_SIZE];
    } gaps[DIAGNOSIS_GAPS_MAX]; /* what could not be measured */
};

void diagnosis_make(const struct diagnosis_input *input, struct diagnosis *ret_diagnosis);
/* "bottleneck", "incomplete" or, only if everything was measured, "none". */
const char *diagnosis_verdict(const struct diagnosis *diagnosis);
void diagnosis_summary(const struct diagnosis *diagnosis, uint64_t settles_in_ms, char ret_text[DIAGNOSIS_TEXT_SIZE]);
/* How long it takes until the metrics reflect the VM's last start, migration or change of limits; 0: they do. */
uint64_t diagnosis_settles_in_ms(const Drover__ClusterState *view, uint64_t vm_id, uint64_t now_unix_ms);

#endif
