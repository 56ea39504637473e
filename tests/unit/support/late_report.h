/* SPDX-License-Identifier: Apache-2.0 */
/* The command with which a VM's owner reports late writes. */
#ifndef DROVER_TESTS_UNIT_SUPPORT_LATE_REPORT_H
#define DROVER_TESTS_UNIT_SUPPORT_LATE_REPORT_H

#include "consensus/state/cluster_state.h"

/* Valid until the next call. */
static inline const Drover__Command *late_report(const struct cluster_state *state, uint64_t vm_id,
                                                 Drover__LateCause cause)
{
    static Drover__LateWrites late = DROVER__LATE_WRITES__INIT;
    static Drover__VmLateWrites report = DROVER__VM_LATE_WRITES__INIT;
    static Drover__Command command = DROVER__COMMAND__INIT;
    static char path[] = "/nas/disk";
    const Drover__VmRecord *vm = cluster_state_vm(state, vm_id);
    late.cause = cause;
    late.path = path;
    report.vm_id = vm_id;
    report.epoch = vm->epoch;
    report.host_id = vm->owner_host_id;
    report.incarnation = cluster_state_host(state, vm->owner_host_id)->incarnation;
    report.late_writes = &late;
    command.what_case = DROVER__COMMAND__WHAT_VM_LATE_WRITES;
    command.vm_late_writes = &report;
    return &command;
}

#endif
