/* SPDX-License-Identifier: Apache-2.0 */
/* The self-test's commands. consensus/state/cluster/selftest.h draws the phases. */
#include "consensus/commands/cluster/apply_selftest.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/cluster/selftest_checks.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/commands/storage/apply_disk.h"
#include "consensus/events/legacy_record.h"
#include "consensus/placement/placement.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/cluster_state_private.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"

#define DEFAULT_LEASE_MS 5000u
#define DEFAULT_PAUSE_MS 300u
/* An oops fails the test, and a crash before the console driver still leaves its message. */
#define CMDLINE "console=ttyS0 earlyprintk=serial,ttyS0,115200 oops=panic loglevel=5 edd=off cryptomgr.notests"

static void enter(const struct apply_step *step, Drover__Selftest *test, Drover__SelftestPhase phase)
{
    test->phase = phase;
    test->step_index = step->index;
    test->step_unix_ms = step->command->at_unix_ms;
}

/* ---- other commands ---------------------------------------------------------------- */

int apply_selftest_guard(struct apply_step *step, const Drover__Command *command)
{
    uint64_t vm_id = 0;
    const Drover__DiskRecord *disk = NULL;
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_VM_UPDATE:
        vm_id = command->vm_update->vm_id;
        break;
    case DROVER__COMMAND__WHAT_VM_RESTART:
        vm_id = command->vm_restart->vm_id;
        break;
    case DROVER__COMMAND__WHAT_VM_RENAME:
        vm_id = command->vm_rename->vm_id;
        break;
    case DROVER__COMMAND__WHAT_VM_DELETE:
        vm_id = command->vm_delete->vm_id;
        break;
    case DROVER__COMMAND__WHAT_BACKUP_BEGIN:
        vm_id = command->backup_begin->vm_id;
        break;
    case DROVER__COMMAND__WHAT_SNAPSHOT_TAKE:
        disk = step_disk(step, command->snapshot_take->disk_id);
        vm_id = disk != NULL ? disk->vm_id : command->snapshot_take->vm_id;
        break;
    default:
        break;
    }
    if (!selftest_owns_vm(step_selftest(step), vm_id)) {
        return 0;
    }
    return step_refuse(step, DROVER_EINUSE, "vm_belongs_to_selftest",
                       "this VM belongs to the self-test, which removes it when it ends; to end it now, run "
                       "'drover cluster selftest --cancel'");
}

/* ---- the test VM ------------------------------------------------------------------- */

static void choose_name(const struct apply_step *step, char ret_name[LIMIT_NAME_SIZE])
{
    const struct cluster_state state = {.record = step->record, .state_index = step->state_index};
    uint64_t number = step->index;
    do {
        (void)snprintf(ret_name, LIMIT_NAME_SIZE, "selftest-%" PRIu64, number++);
    } while (cluster_state_vm_by_name(&state, ret_name) != NULL || step_disk_named(step, ret_name) != NULL);
}

static int create_disk(struct apply_step *step, const Drover__SelftestCheck *check, const Drover__DiskCreate *random,
                       const char *name, Drover__DiskRecord **ret_disk)
{
    uint64_t host_ids[] = {check->host_id, check->target_host_id};
    Drover__DiskCreate order = DROVER__DISK_CREATE__INIT;
    if (random != NULL) {
        order.uid = random->uid;
        order.secret = random->secret;
    }
    order.size_bytes = SELFTEST_DISK_BYTES;
    order.host_ids = host_ids;
    order.n_host_ids = 2;
    order.copies = 2;
    order.pool = (char *)POOL_BUILTIN_NAME;
    return apply_disk_make(step, &order, name, order.size_bytes, NULL, ret_disk);
}

/* The kernel and initrd are placeholders: each host starts the VM with its own (node-agent/agent/cluster/agent_selftest.h). */
static int create_vm(struct apply_step *step, Drover__Selftest *test, const Drover__DiskCreate *random)
{
    const Drover__SelftestCheck *check = selftest_current(test);
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__DiskSpec disk_spec = DROVER__DISK_SPEC__INIT, *disks[] = {&disk_spec};
    Drover__DiskRecord *disk = NULL;
    char name[LIMIT_NAME_SIZE], device[DISK_DEVICE_SIZE], raw[] = "raw";
    char kernel[] = "/boot/vmlinuz", initrd[] = "/run/drover/selftest.initrd";
    char cmdline[] = CMDLINE, disk_cmdline[] = CMDLINE " selftest_disk=/dev/vda";
    char description[] = LEGACY_SELFTEST_VM_DESCRIPTION;
    choose_name(step, name);
    spec.name = name;
    spec.description = description;
    spec.kernel = kernel;
    spec.initrd = initrd;
    spec.cmdline = cmdline;
    spec.memory_bytes = test->memory_bytes;
    spec.cpus = test->cpus;
    spec.no_backup = spec.no_snapshots = spec.no_standby = true;
    if (check->kind == SELFTEST_KIND(DISK)) {
        int rv = create_disk(step, check, random, name, &disk);
        if (rv != 0) {
            return rv;
        }
        (void)snprintf(device, sizeof(device), DISK_DEVICE_PREFIX "%.16s", disk->uid);
        test->disk_id = disk_spec.disk_id = disk->disk_id;
        disk_spec.disk = name;
        disk_spec.path = device;
        disk_spec.format = raw;
        spec.disks = disks;
        spec.n_disks = 1;
        spec.cmdline = disk_cmdline;
    }
    order.spec = &spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    test->vm_id = step->record->next_vm_id;
    int rv = apply_vm_create(step, &order);
    test->vm_id = step->new_vm != NULL ? step->new_vm->vm_id : 0;
    if (rv == 0 && step->new_vm != NULL) { /* it needs no room for a failover, so it bypasses the `strict` setting */
        step->new_vm->wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    }
    if (rv != 0 && rv != -ENOMEM && disk != NULL && apply_disk_remove(step, disk) != 0) {
        return -ENOMEM;
    }
    return rv;
}

static int start_vm(struct apply_step *step, const Drover__VmRecord *vm, uint64_t host_id)
{
    const struct cluster_state state = {.record = step->record, .state_index = step->state_index};
    Drover__VmAssign order = DROVER__VM_ASSIGN__INIT;
    order.vm_id = vm->vm_id;
    order.expected_epoch_high = vm->epoch_high;
    order.host_id = host_id;
    order.machine = placement_machine(&state, vm);
    return apply_vm_assign(step, &order);
}

static int send_vm(struct apply_step *step, const Drover__VmRecord *vm, uint64_t host_id)
{
    Drover__MigrationBegin order = DROVER__MIGRATION_BEGIN__INIT;
    order.vm_id = vm->vm_id;
    order.expected_epoch = vm->epoch;
    order.target_host_id = host_id;
    order.transport_given = order.postcopy_given = true; /* pre-copy over TCP, whatever the cluster's defaults are */
    uint32_t slowness = step->record->lease_ms / DEFAULT_LEASE_MS; /* a longer lease stands for slower hosts */
    order.max_downtime_ms = slowness > 1 ? slowness * DEFAULT_PAUSE_MS : 0;
    return apply_migration_begin(step, &order);
}

/* Stops the VM, or deletes it and its disk once it has stopped. Neither goes to the recycle bin. */
static int remove_vm(struct apply_step *step, Drover__Selftest *test, const Drover__VmRecord *vm)
{
    if (vm->owner_host_id != 0) {
        Drover__VmRecord *edited = step_edit_vm(step, vm->vm_id);
        if (edited == NULL) {
            return -ENOMEM;
        }
        edited->wanted = DROVER__VM_WANTED__VM_WANTED_KILLED;
        if (edited->migration != NULL) {
            edited->migration->cancel_wanted = true;
        }
        return 0;
    }
    step->gone_vm = vm;
    test->vm_id = 0;
    if (step_disk(step, test->disk_id) == NULL) {
        return 0;
    }
    Drover__DiskRecord *disk = step_disk_edit(step, test->disk_id);
    return disk != NULL ? apply_disk_remove(step, disk) : -ENOMEM;
}

/* ---- checks ------------------------------------------------------------------------ */

static void add_migrations_when_due(struct apply_step *step, Drover__Selftest *test)
{
    if (selftest_current(test) == NULL && test->n_checks > 0 &&
        test->checks[test->n_checks - 1]->kind == SELFTEST_KIND(BOOT)) {
        selftest_checks_add_migrations(step, test);
    }
}

static void clear_problem(Drover__Selftest *test)
{
    record_clear_string(&test->problem);
    record_free(TAKE(test->failure));
}

static void end_check(struct apply_step *step, Drover__Selftest *test, Drover__SelftestResult result,
                      const struct reason *reason)
{
    Drover__SelftestCheck *check = selftest_current(test);
    const Drover__VmRecord *vm = step_vm(step, test->vm_id);
    check->result = result;
    STEP_SET_REASON(step, check, reason, reason);
    record_free(check->failure);
    check->failure = result == SELFTEST_RESULT(FAILED) ? TAKE(test->failure) : NULL;
    clear_problem(test);
    add_migrations_when_due(step, test);
    const Drover__SelftestCheck *next = selftest_current(test);
    bool reused = result == SELFTEST_RESULT(PASSED) && next != NULL && vm != NULL &&
                  vm->owner_host_id == next->host_id && next->kind != SELFTEST_KIND(BOOT) &&
                  (next->kind == SELFTEST_KIND(DISK)) == (test->disk_id != 0);
    enter(step, test, reused ? SELFTEST_PHASE(SEND) : SELFTEST_PHASE(REMOVE));
}

static void abandon_checks(struct apply_step *step, Drover__Selftest *test, const struct reason *reason)
{
    for (Drover__SelftestCheck *check = selftest_current(test); check != NULL; check = selftest_current(test)) {
        check->result = SELFTEST_RESULT(UNTESTED);
        STEP_SET_REASON(step, check, reason, reason);
    }
}

static int end_run(struct apply_step *step, Drover__Selftest *test)
{
    test->running = false;
    test->ended_unix_ms = step->command->at_unix_ms;
    enum selftest_state state = selftest_state(test);
    if (state == SELFTEST_STATE_FAILED) {
        test->n_passed_host_ids = 0;
    } else if (state == SELFTEST_STATE_PASSED) {
        uint64_t *host_ids = realloc(test->passed_host_ids, test->n_checks * sizeof(*host_ids));
        if (host_ids == NULL) {
            return -ENOMEM;
        }
        test->passed_host_ids = host_ids;
        test->n_passed_host_ids = 0;
        for (size_t i = 0; i < test->n_checks && test->checks[i]->kind == SELFTEST_KIND(BOOT); i++) {
            host_ids[test->n_passed_host_ids++] = test->checks[i]->host_id;
        }
    }
    step_event(step,
               state == SELFTEST_STATE_PASSED      ? EVENT_SELFTEST_PASSED
               : state == SELFTEST_STATE_CANCELLED ? EVENT_SELFTEST_CANCELLED
               : state == SELFTEST_STATE_FAILED    ? EVENT_SELFTEST_FAILED
                                                   : EVENT_SELFTEST_INCOMPLETE,
               STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    return 0;
}

/* A VM that cannot be stopped ends the run. The phase stays REMOVE, so the VM is still removed later. */
static int step_remove(struct apply_step *step, Drover__Selftest *test, const Drover__SelftestStep *order)
{
    const Drover__VmRecord *vm = step_vm(step, test->vm_id);
    if (order->problem[0] != '\0' && test->running) {
        abandon_checks(step, test, REASON_REPORTED(order->problem));
        step_set_text(step, &test->problem, order->problem);
        return end_run(step, test);
    }
    if (vm != NULL) {
        return remove_vm(step, test, vm);
    }
    test->vm_id = test->disk_id = 0;
    if (selftest_current(test) != NULL) {
        enter(step, test, SELFTEST_PHASE(PREPARE));
        return 0;
    }
    return test->running ? end_run(step, test) : 0;
}

static int step_verified(struct apply_step *step, Drover__Selftest *test, const Drover__VmRecord *vm,
                         const Drover__SelftestStep *order)
{
    Drover__SelftestCheck *check = selftest_current(test);
    if (test->phase == SELFTEST_PHASE(VERIFY) && strcmp(order->boot_id, test->boot_id) != 0) {
        end_check(step, test, SELFTEST_RESULT(FAILED), REASON(SELFTEST_GUEST_REBOOTED));
        return 0;
    }
    step_set_text(step, &test->boot_id, order->boot_id);
    if (test->phase == SELFTEST_PHASE(VERIFY)) {
        const Drover__DiskRecord *disk = step_disk(step, test->disk_id);
        record_free(check->figures);
        check->figures = vm->last_migration != NULL ? record_copy(vm->last_migration) : NULL;
        step->no_memory |= vm->last_migration != NULL && check->figures == NULL;
        bool in_sync = disk == NULL || (disk_is_usable(step->record, disk, check->host_id) &&
                                        disk_is_usable(step->record, disk, check->target_host_id));
        end_check(step, test, in_sync ? SELFTEST_RESULT(PASSED) : SELFTEST_RESULT(FAILED),
                  in_sync ? NULL : REASON(SELFTEST_REPLICA_BEHIND));
    } else if (check->kind == SELFTEST_KIND(BOOT)) {
        uint64_t now_ms = step->command->at_unix_ms;
        check->boot_ms = now_ms > test->step_unix_ms ? now_ms - test->step_unix_ms : 0;
        step_set_text(step, &check->kernel, order->kernel);
        end_check(step, test, SELFTEST_RESULT(PASSED), NULL);
    } else {
        enter(step, test, SELFTEST_PHASE(SEND));
    }
    return 0;
}

/* Returns the refusal of the VM, disk or migration command that the next phase begins with. */
static int step_check(struct apply_step *step, Drover__Selftest *test, const Drover__SelftestStep *order)
{
    const Drover__SelftestCheck *check = selftest_current(test);
    const Drover__VmRecord *vm = step_vm(step, test->vm_id);
    if (test->phase == SELFTEST_PHASE(PREPARE)) {
        enter(step, test, SELFTEST_PHASE(START));
        return create_vm(step, test, order->disk);
    }
    if (vm == NULL) {
        end_check(step, test, SELFTEST_RESULT(UNTESTED), REASON(SELFTEST_VM_GONE));
        return 0;
    }
    switch (test->phase) {
    case SELFTEST_PHASE(START):
        enter(step, test, SELFTEST_PHASE(BOOT));
        return start_vm(step, vm, check->host_id);
    case SELFTEST_PHASE(SEND):
        enter(step, test, SELFTEST_PHASE(MIGRATE));
        return send_vm(step, vm, check->target_host_id);
    case SELFTEST_PHASE(MIGRATE):
        enter(step, test, SELFTEST_PHASE(VERIFY));
        return 0;
    default:
        return step_verified(step, test, vm, order);
    }
}

/* ---- commands ---------------------------------------------------------------------- */

int apply_selftest_begin(struct apply_step *step, const Drover__SelftestBegin *order)
{
    const Drover__Selftest *before = step_selftest(step);
    Drover__Selftest fresh = DROVER__SELFTEST__INIT;
    if (selftest_is_running(before)) {
        return step_refuse(step, DROVER_EINUSE, "selftest_running",
                           "a self-test is already running; see 'drover cluster selftest --status', or use --cancel");
    }
    if (before != NULL && before->vm_id != 0) {
        return step_refuse(step, DROVER_EINUSE, "selftest_cleanup_pending",
                           "cannot start the self-test: the VM of the last run is not removed yet; bring its host "
                           "back online (see 'drover vm list')");
    }
    if (before != NULL) {
        fresh.passed_host_ids = before->passed_host_ids;
        fresh.n_passed_host_ids = before->n_passed_host_ids;
    }
    fresh.index = step->index;
    fresh.begun_unix_ms = step->command->at_unix_ms;
    fresh.running = true;
    enter(step, &fresh, SELFTEST_PHASE(REMOVE));
    step->selftest = record_copy(&fresh);
    if (step->selftest == NULL) {
        return -ENOMEM;
    }
    selftest_checks_add_boots(step, step->selftest);
    add_migrations_when_due(step, step->selftest);
    step_event(step, EVENT_SELFTEST_BEGUN, STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    return step->no_memory ? -ENOMEM : 0;
}

int apply_selftest_cancel(struct apply_step *step, const Drover__SelftestCancel *order)
{
    if (!selftest_is_running(step_selftest(step))) {
        return step_refuse(step, DROVER_EWRONGSTATE, "selftest_not_running",
                           "no self-test is running; 'drover cluster selftest --status' shows the last result");
    }
    if (selftest_current(step_selftest(step)) == NULL) {
        return 0; /* only the cleanup is left */
    }
    Drover__Selftest *test = step_edit_selftest(step);
    if (test == NULL) {
        return -ENOMEM;
    }
    test->cancelled = true;
    abandon_checks(step, test, order->reason[0] != '\0' ? REASON_REPORTED(order->reason) : REASON(SELFTEST_CANCELLED));
    clear_problem(test);
    enter(step, test, SELFTEST_PHASE(REMOVE));
    return step->no_memory ? -ENOMEM : 0;
}

int apply_selftest_step(struct apply_step *step, const Drover__SelftestStep *order)
{
    const Drover__Selftest *before = step_selftest(step);
    if (before == NULL || before->step_index != order->step_index ||
        (before->phase != SELFTEST_PHASE(REMOVE) && selftest_current(before) == NULL)) {
        return step_refuse(step, DROVER_ECONFLICT, "selftest_phase_over",
                           "this phase of the self-test is already over");
    }
    Drover__Selftest *test = step_edit_selftest(step);
    int rv = 0;
    if (test == NULL) {
        return -ENOMEM;
    }
    step->stores_refusal = true;
    if (test->phase == SELFTEST_PHASE(REMOVE)) {
        rv = step_remove(step, test, order);
    } else if (test->problem[0] != '\0') {
        end_check(step, test, SELFTEST_RESULT(FAILED), REASON_REPORTED(test->problem));
    } else if (order->problem[0] != '\0') {
        end_check(step, test, order->untested ? SELFTEST_RESULT(UNTESTED) : SELFTEST_RESULT(FAILED),
                  REASON_REPORTED(order->problem));
    } else if ((rv = step_check(step, test, order)) != 0 && rv != -ENOMEM) {
        const struct error refusal = step_reason_take_refusal(step);
        end_check(step, test, SELFTEST_RESULT(UNTESTED), REASON_REFUSAL(&refusal));
        rv = 0;
    }
    step->stores_refusal = false;
    return step->no_memory ? -ENOMEM : rv;
}
