/* SPDX-License-Identifier: Apache-2.0 */
/* A migration's source forwards network frames beyond MigrationDone, so their final counts are reported afterwards. */
#include "node-agent/decide/host/host_core_private.h"

/* NULL: the counts are lost, because the connection broke, or the VMM has exited or begun its next migration. */
static Drover__ForwardedFrames *arrival_counts(const struct host_vmm *vmm)
{
    const Drover__VmMigrationStatus *report = vmm != NULL ? vmm->status->migration : NULL;
    return report != NULL && report->uri[0] == '\0' && report->figures != NULL ? report->figures->frames : NULL;
}

void host_frames_reconcile(struct host_core *core, struct host_vm *vm, const struct host_vmm *vmm,
                           const Drover__VmRecord *record, uint64_t now_ms)
{
    const Drover__ForwardedFrames *recorded = record->last_migration != NULL ? record->last_migration->frames : NULL;
    if (core->level < 4 || recorded == NULL || !recorded->ongoing || (vmm != NULL && vmm->status == NULL)) {
        return;
    }
    Drover__MigrationFigures figures = DROVER__MIGRATION_FIGURES__INIT;
    figures.frames = arrival_counts(vmm);
    if (figures.frames != NULL && figures.frames->ongoing) {
        return;
    }
    /* Not through host_state(): this must neither wait for the VM's other reports nor hold them up. */
    if (now_ms >= vm->frames_again_ms) {
        Drover__MigrationComplete complete = DROVER__MIGRATION_COMPLETE__INIT;
        complete.vm_id = vm->vm_id;
        complete.epoch = record->epoch;
        complete.host_id = core->identity.host_id;
        complete.incarnation = (char *)(uintptr_t)core->identity.incarnation; /* only packed from */
        complete.figures = &figures;
        complete.frames_only = true;
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_MIGRATION_COMPLETE;
        command.migration_complete = &complete;
        vm->frames_again_ms = now_ms + core->timing.renew_ms;
        core->ops->propose(core->owner, ++core->last_proposal, &command);
    }
    host_wake_at(core, vm->frames_again_ms);
}
