/* SPDX-License-Identifier: Apache-2.0 */
/* A host reports its bridges, and the files of VMs that it lacks. */
#include <errno.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/apply_vm_failure.h"
#include "consensus/state/monitor/bridges.h"
#include "consensus/state/monitor/host_files.h"
#include "consensus/state/record.h"

static bool has_gained(const Drover__HostRecord *before, const Drover__HostRecord *host, const Drover__VmSpec *spec)
{
    return (bridges_missing(before, spec) != NULL && bridges_missing(host, spec) == NULL) ||
           (host_files_missing(NULL, before, spec, NULL) && !host_files_missing(NULL, host, spec, NULL));
}

/* A start that failed for lack of a bridge or file no longer counts against a host that has it now. */
static int forget_failures(struct apply_step *step, const Drover__HostRecord *before, const Drover__HostRecord *host)
{
    for (size_t i = 0; i < step->record->n_vms; i++) {
        const Drover__VmRecord *vm = step_vm_at(step, i);
        if (record_failure(vm, host->host_id) != NULL && has_gained(before, host, vm->spec)) {
            Drover__VmRecord *edited = step_edit_vm_at(step, i);
            if (edited == NULL) {
                return -ENOMEM;
            }
            apply_vm_failure_forget(edited, host->host_id);
        }
    }
    return 0;
}

int apply_inventory_bridges(struct apply_step *step, const Drover__HostBridges *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (!bridges_valid(order)) {
        return step_refuse(step, DROVER_EBADINPUT, "bridges_report_invalid",
                           "a host reports up to %u bridges, in ascending order", BRIDGES_MAX);
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    Drover__HostBridges *copy = host != NULL ? record_copy(order) : NULL;
    if (copy == NULL) {
        return -ENOMEM;
    }
    const Drover__HostRecord before = *host;
    host->bridges = copy;
    rv = forget_failures(step, &before, host);
    record_free(before.bridges);
    return rv;
}

int apply_inventory_files(struct apply_step *step, const Drover__HostFiles *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (!host_files_valid(order)) {
        return step_refuse(step, DROVER_EBADINPUT, "files_report_invalid",
                           "a host reports up to %u files, in ascending order", HOST_FILES_MAX);
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    Drover__HostFiles *copy = host != NULL ? record_copy(order) : NULL;
    if (copy == NULL) {
        return -ENOMEM;
    }
    const Drover__HostRecord before = *host;
    host->files = copy;
    rv = forget_failures(step, &before, host);
    record_free(before.files);
    return rv;
}
