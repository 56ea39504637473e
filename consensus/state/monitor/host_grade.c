/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/monitor/host_grade.h"

#include <stdio.h>

#define HOUR_MS UINT64_C(3600000)

const char *host_grade_name(Drover__HostGrade grade)
{
    return grade == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE ? "evacuate"
           : grade == DROVER__HOST_GRADE__HOST_GRADE_AVOID  ? "avoid"
                                                            : "healthy";
}

/* Only three faults end running VMs. The others cost redundancy or speed, which does not justify a migration. */
Drover__HostGrade host_grade_of_ailment(const Drover__Ailment *ailment)
{
    if (ailment->acknowledged) {
        return DROVER__HOST_GRADE__HOST_GRADE_HEALTHY;
    }
    switch (ailment->fault) {
    case DROVER__HOST_FAULT__HOST_FAULT_MEMORY:
    case DROVER__HOST_FAULT__HOST_FAULT_HEAT:
    case DROVER__HOST_FAULT__HOST_FAULT_SYSTEM_DISK:
        return ailment->severe ? DROVER__HOST_GRADE__HOST_GRADE_EVACUATE : DROVER__HOST_GRADE__HOST_GRADE_AVOID;
    case DROVER__HOST_FAULT__HOST_FAULT_DISK:
    case DROVER__HOST_FAULT__HOST_FAULT_FAN:
    case DROVER__HOST_FAULT__HOST_FAULT_POWER:
    case DROVER__HOST_FAULT__HOST_FAULT_NIC:
    case DROVER__HOST_FAULT__HOST_FAULT_DEATHS:
    case DROVER__HOST_FAULT__HOST_FAULT_PRESSURE:
        return DROVER__HOST_GRADE__HOST_GRADE_AVOID;
    default:
        return DROVER__HOST_GRADE__HOST_GRADE_HEALTHY;
    }
}

const Drover__Ailment *host_grade_worst(const Drover__HostHealth *health)
{
    const Drover__Ailment *worst = NULL;
    Drover__HostGrade grade = DROVER__HOST_GRADE__HOST_GRADE_HEALTHY;
    for (size_t i = 0; health != NULL && i < health->n_ailments; i++) {
        if (host_grade_of_ailment(health->ailments[i]) > grade) {
            worst = health->ailments[i];
            grade = host_grade_of_ailment(worst);
        }
    }
    return worst;
}

uint32_t host_grade_faults(const Drover__HostHealth *health, Drover__HostGrade least)
{
    uint32_t faults = 0;
    for (size_t i = 0; health != NULL && i < health->n_ailments; i++) {
        Drover__HostGrade grade = host_grade_of_ailment(health->ailments[i]);
        if (grade != DROVER__HOST_GRADE__HOST_GRADE_HEALTHY && grade >= least) {
            faults |= UINT32_C(1) << health->ailments[i]->fault;
        }
    }
    return faults;
}

Drover__HostGrade host_grade(const Drover__HostRecord *host)
{
    return host->grading != NULL ? host->grading->grade : DROVER__HOST_GRADE__HOST_GRADE_HEALTHY;
}

Drover__HostGrade host_grade_limit(const Drover__ClusterState *record)
{
    if (record->level < HOST_GRADE_LEVEL || record->balance == DROVER__BALANCE__BALANCE_OFF ||
        record->failing_hosts == DROVER__FAILING_HOSTS__FAILING_HOSTS_WARN) {
        return DROVER__HOST_GRADE__HOST_GRADE_HEALTHY;
    }
    return record->failing_hosts == DROVER__FAILING_HOSTS__FAILING_HOSTS_AVOID
               ? DROVER__HOST_GRADE__HOST_GRADE_AVOID
               : DROVER__HOST_GRADE__HOST_GRADE_EVACUATE;
}

Drover__HostGrade host_grade_in_force(const Drover__ClusterState *record, const Drover__HostRecord *host)
{
    return host_grade(host) < host_grade_limit(record) ? host_grade(host) : host_grade_limit(record);
}

bool host_grade_on_probation(const Drover__HostRecord *host)
{
    return host->grading != NULL && host->grading->probation_until_unix_ms != 0;
}

struct reason host_grade_why(const Drover__HostRecord *host, char buffer[HOST_GRADE_REASON_SIZE])
{
    const Drover__Ailment *worst = host->grading != NULL ? host_grade_worst(host->health) : NULL;
    if (worst != NULL) {
        (void)snprintf(buffer, (size_t)HOST_GRADE_REASON_SIZE, "%s %s", worst->part, worst->text);
        return *REASON_REPORTED(buffer);
    }
    (void)snprintf(buffer, (size_t)HOST_GRADE_REASON_SIZE, "%u", HOST_GRADE_PROBATION_HOURS);
    return host_grade_on_probation(host) ? *REASON_WITH(HOST_ON_PROBATION, buffer) : *REASON(NONE);
}

const char *host_grade_reason(const Drover__HostRecord *host, char ret_reason[HOST_GRADE_REASON_SIZE])
{
    char buffer[HOST_GRADE_REASON_SIZE];
    const struct reason why = host_grade_why(host, buffer);
    (void)snprintf(ret_reason, (size_t)HOST_GRADE_REASON_SIZE, "%s", REASON_SHOWN(&why));
    return ret_reason;
}

const Drover__HostRecord *host_grade_evacuating(const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostGrading *grading = record->hosts[i]->grading;
        if (grading != NULL && grading->evacuation == DROVER__EVACUATION__EVACUATION_RUNNING) {
            return record->hosts[i];
        }
    }
    return NULL;
}

bool host_grade_dies_often(const Drover__HostRecord *host, uint64_t now_unix_ms)
{
    if (host->n_deaths_unix_ms < HOST_GRADE_DEATHS) {
        return false;
    }
    uint64_t first = host->deaths_unix_ms[host->n_deaths_unix_ms - HOST_GRADE_DEATHS];
    uint64_t last = host->deaths_unix_ms[host->n_deaths_unix_ms - 1];
    /* Clocks differ a little. A time far in the future is from a wrong clock. */
    return last - first <= HOUR_MS && now_unix_ms < last + 2 * HOUR_MS && last < now_unix_ms + HOUR_MS;
}
