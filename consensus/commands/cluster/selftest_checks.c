/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/cluster/selftest_checks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/cluster/selftest.h"

#define MEMORY_MIN     (UINT64_C(256) << 20) /* for Debian's kernel and the initramfs */
#define MEMORY_MAX     (UINT64_C(2) << 30)   /* the guest fills half of it: 10 s at 1 Gbit/s */
#define MEMORY_STEP    (UINT64_C(64) << 20)
#define MEMORY_PER_CPU (UINT64_C(16) << 20)
#define MEMORY_SHARE   4u /* a test VM takes a quarter of a host's free memory */
#define CPUS_MIN       2u
#define CPUS_MAX       32u
#define WHY_SIZE       160u

struct hosts {
    const Drover__HostRecord *at[LIMIT_HOSTS];
    size_t count;
};

static uint64_t clamp(uint64_t value, uint64_t least, uint64_t most)
{
    return value < least ? least : value > most ? most : value;
}

static void add(struct apply_step *step, Drover__Selftest *test, Drover__SelftestKind kind,
                const Drover__HostRecord *host, const Drover__HostRecord *target)
{
    Drover__SelftestCheck **list = realloc(test->checks, (test->n_checks + 1) * sizeof(Drover__SelftestCheck *));
    test->checks = list != NULL ? list : test->checks;
    Drover__SelftestCheck *check = list != NULL ? malloc(sizeof(*check)) : NULL;
    if (check == NULL) {
        step->no_memory = true;
        return;
    }
    drover__selftest_check__init(check);
    check->kind = kind;
    check->host_id = host != NULL ? host->host_id : 0;
    check->target_host_id = target != NULL ? target->host_id : 0;
    test->checks[test->n_checks++] = check;
}

/* The check that was added last does not run. */
static void leave_out(struct apply_step *step, Drover__Selftest *test, Drover__SelftestResult result,
                      const struct reason *reason)
{
    if (!step->no_memory) {
        test->checks[test->n_checks - 1]->result = result;
        STEP_SET_REASON(step, test->checks[test->n_checks - 1], reason, reason);
    }
}

void selftest_checks_add_boots(struct apply_step *step, Drover__Selftest *test)
{
    uint64_t memory_bytes = MEMORY_MAX, cpus = CPUS_MAX;
    char left[DISK_SIZE_TEXT_SIZE], needed[DISK_SIZE_TEXT_SIZE];
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = step->record->hosts[i];
        uint64_t used_bytes = step_host_memory_used(step, host->host_id, 0);
        uint64_t free_bytes = host->memory_bytes > used_bytes ? host->memory_bytes - used_bytes : 0;
        const struct reason obstacle = selftest_host_obstacle(host);
        add(step, test, SELFTEST_KIND(BOOT), host, NULL);
        if (host->witness) {
            leave_out(step, test, SELFTEST_RESULT(SKIPPED), REASON(SELFTEST_WITNESS));
        } else if (reason_is_given(&obstacle)) {
            leave_out(step, test, SELFTEST_RESULT(UNTESTED), &obstacle);
        } else if (free_bytes < MEMORY_MIN) {
            leave_out(step, test, SELFTEST_RESULT(UNTESTED),
                      REASON_WITH(SELFTEST_MEMORY, host->name, disk_capacity_size_text(free_bytes, left),
                                  disk_capacity_size_text(MEMORY_MIN, needed)));
        } else {
            memory_bytes = clamp(free_bytes / MEMORY_SHARE / MEMORY_STEP * MEMORY_STEP, MEMORY_MIN, memory_bytes);
            cpus = clamp(host->cpus, CPUS_MIN, cpus);
        }
    }
    test->memory_bytes = memory_bytes;
    test->cpus = (uint32_t)clamp(cpus, CPUS_MIN, memory_bytes / MEMORY_PER_CPU);
}

static bool same_vendor(const Drover__HostRecord *one, const Drover__HostRecord *other)
{
    return one->processor == NULL || other->processor == NULL ||
           strcmp(one->processor->vendor, other->processor->vendor) == 0;
}

/* Each CPU vendor has a ring of its own. It begins at the host that was booted last, where the VM still runs. */
static void add_ring(struct apply_step *step, Drover__Selftest *test, const struct hosts *hosts)
{
    for (size_t i = hosts->count - 1; i < 2 * hosts->count - 1; i++) {
        const Drover__HostRecord *host = hosts->at[i % hosts->count];
        for (size_t distance = 1; distance < hosts->count; distance++) {
            const Drover__HostRecord *target = hosts->at[(i + distance) % hosts->count];
            if (same_vendor(host, target)) {
                add(step, test, SELFTEST_KIND(MIGRATION), host, target);
                break;
            }
            if (distance == 1) {
                add(step, test, SELFTEST_KIND(MIGRATION), host, target);
                leave_out(step, test, SELFTEST_RESULT(SKIPPED),
                          REASON_WITH(SELFTEST_CPU_VENDORS, host->processor->vendor, target->processor->vendor));
            }
        }
    }
}

/* The test's disk would create the built-in pool in a large file, although the cluster's disks go elsewhere. */
static bool needs_no_builtin_pool(const Drover__ClusterState *record, const Drover__HostRecord *host)
{
    return record->default_pool_id != POOL_BUILTIN_ID && (host->storage == NULL || host->storage->n_devices == 0);
}

static void add_disk(struct apply_step *step, Drover__Selftest *test, const struct hosts *hosts)
{
    struct disk_capacity room;
    struct hosts fit = {0};
    char why[WHY_SIZE], kept[WHY_SIZE];
    struct reason reason = *REASON(SELFTEST_NO_STORAGE_PAIR);
    bool unusable = false;
    step_disk_room(step, &room);
    room.stored = true;
    for (size_t i = 0; i < hosts->count; i++) {
        const Drover__HostRecord *host = hosts->at[i];
        if (needs_no_builtin_pool(step->record, host)) {
            reason = unusable ? reason : *REASON_WITH(SELFTEST_NO_STORAGE, host->name, "has no device in pool 'main'");
        } else if (disk_capacity_fits(&room, host->host_id, SELFTEST_DISK_BYTES, why, sizeof(why))) {
            fit.at[fit.count++] = host;
        } else if (!unusable) {
            unusable = host->storage != NULL && host->storage->pool_bytes != 0;
            memcpy(kept, why, sizeof(kept));
            reason = *REASON_WITH(SELFTEST_NO_STORAGE, host->name, kept);
        }
    }
    for (size_t i = 0; i < fit.count; i++) {
        for (size_t k = i + 1; k < fit.count; k++) {
            if (same_vendor(fit.at[i], fit.at[k])) {
                add(step, test, SELFTEST_KIND(DISK), fit.at[i], fit.at[k]);
                add(step, test, SELFTEST_KIND(DISK), fit.at[k], fit.at[i]);
                return;
            }
        }
    }
    add(step, test, SELFTEST_KIND(DISK), NULL, NULL);
    leave_out(step, test, unusable ? SELFTEST_RESULT(UNTESTED) : SELFTEST_RESULT(SKIPPED), &reason);
}

void selftest_checks_add_migrations(struct apply_step *step, Drover__Selftest *test)
{
    struct hosts hosts = {0};
    size_t candidates = 0;
    for (size_t i = 0; i < test->n_checks && i < LIMIT_HOSTS; i++) {
        const Drover__HostRecord *host = step_host(step, test->checks[i]->host_id);
        candidates += test->checks[i]->result != SELFTEST_RESULT(SKIPPED);
        if (host != NULL && test->checks[i]->result == SELFTEST_RESULT(PASSED)) {
            hosts.at[hosts.count++] = host;
        }
    }
    if (hosts.count >= 2) {
        add_ring(step, test, &hosts);
        add_disk(step, test, &hosts);
        return;
    }
    Drover__SelftestResult result = candidates < 2 ? SELFTEST_RESULT(SKIPPED) : SELFTEST_RESULT(UNTESTED);
    const struct reason *reason = candidates < 2 ? REASON(SELFTEST_ONE_HOST) : REASON(SELFTEST_TOO_FEW_BOOTED);
    add(step, test, SELFTEST_KIND(MIGRATION), NULL, NULL);
    leave_out(step, test, result, reason);
    add(step, test, SELFTEST_KIND(DISK), NULL, NULL);
    leave_out(step, test, result, reason);
}
