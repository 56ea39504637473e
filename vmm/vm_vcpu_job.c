/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/vm_vcpu_job.h"

#include "base/check.h"
#include "base/err.h"
#include "base/limits.h"
#include "vmm/kvm/vcpu.h"
#include "vmm/vm.h"
#include "vmm/vm_run_state.h"

/* Under lock. */
struct vm_vcpu_job {
    vm_vcpu_job_handler handler;
    void *owner;
    bool open;
    bool taken[LIMIT_VCPUS];
    unsigned running;
    int result;
    unsigned failed_index;
    struct error err;
};

/* Under lock, which it releases meanwhile. */
static void part_run(struct vm_vcpu_job *job, struct vcpu *vcpu)
{
    struct error err = {0};
    job->taken[vcpu->index] = true;
    job->running++;
    vm_unlock(vcpu->vm);
    int result = job->handler(vcpu, job->owner, &err);
    vm_lock(vcpu->vm);
    if (result < 0 && (job->result == 0 || vcpu->index < job->failed_index)) {
        job->result = result;
        job->failed_index = vcpu->index;
        job->err = err;
    }
    if (--job->running == 0) {
        CHECK(pthread_cond_broadcast(&vm_run_state(vcpu->vm)->job_done) == 0);
    }
}

bool vm_vcpu_job_serve(struct vcpu *vcpu)
{
    struct vm_vcpu_job *job = vm_run_state(vcpu->vm)->job;
    bool due = job != NULL && job->open && !job->taken[vcpu->index];
    if (due) {
        part_run(job, vcpu);
    }
    return due;
}

void vm_vcpu_job_open(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    vm_lock(vm);
    run->job->open = true;
    vm_unlock(vm);
    if (vm_vcpu_count(vm) > 1) {
        CHECK(pthread_cond_broadcast(&run->go) == 0);
    }
}

int vm_vcpu_job_run(struct vm *vm, vm_vcpu_job_handler handler, void *owner, struct error *err)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_vcpu_job job = {.handler = handler, .owner = owner};
    vm_lock(vm);
    while (run->job != NULL) {
        CHECK(pthread_cond_wait(&run->job_done, &run->lock) == 0);
    }
    run->job = &job;
    part_run(&job, vm_vcpu(vm, 0));
    job.open = job.open || job.result == 0;
    for (unsigned i = 1; i < vm_vcpu_count(vm); i++) {
        (void)vm_vcpu_job_serve(vm_vcpu(vm, i));
    }
    while (job.running > 0) {
        CHECK(pthread_cond_wait(&run->job_done, &run->lock) == 0);
    }
    run->job = NULL;
    CHECK(pthread_cond_broadcast(&run->job_done) == 0);
    vm_unlock(vm);
    return job.result < 0 ? error_set(err, job.result, "%s", job.err.text) : 0;
}
