/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A migration target can also add devices (since_epoch), which it announces after loading the state. A removed device
 * is hidden from the bus, but answers until its driver releases it, because Linux waits forever for an unresponsive
 * device.
 */
#include "vmm/plug.h"

#include <errno.h>
#include <semaphore.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "vmm/device.h"
#include "vmm/host/event_loop.h"
#include "vmm/migration/migrate.h"
#include "vmm/plug_order.h"
#include "vmm/vm.h"

/* A driver that lets go reads the device's status until it is reset: two looks in a row must find it free. */
#define LOOK_EACH_NS (NS_PER_S / 4)

struct plug {
    struct vm *vm;
    struct migrate *migrate;
    struct event_source *timer;
    bool busy; /* the timer is set, or the VM is about to stand still */
    bool stops; /* it is */
    struct plug_job *job; /* NULL: none waits for that */
    sem_t io_rests, io_goes_on;
};

/* ---- while the VM stands still ---- */

static void io_rest(void *owner)
{
    struct plug *plug = owner;
    CHECK(sem_post(&plug->io_rests) == 0);
    while (sem_wait(&plug->io_goes_on) < 0) {
        CHECK(errno == EINTR);
    }
}

static bool goes(const struct device *device)
{
    return device->is_gone || device->is_asked_out;
}

static bool has_left(const struct device *device)
{
    return device->was_free && atomic_load(&device->is_free);
}

static bool any_left(const struct plug *plug)
{
    const struct device *device = vm_devices(plug->vm);
    while (device != NULL && !(goes(device) && has_left(device))) {
        device = device->next;
    }
    return device != NULL;
}

/* False: short of memory, so it runs on. */
static bool io_stop(struct plug *plug)
{
    if (event_loop_post(vm_io_loop(plug->vm), io_rest, plug) != 0) {
        return false;
    }
    while (sem_wait(&plug->io_rests) < 0) {
        CHECK(errno == EINTR);
    }
    device_io_threads_end(vm_devices(plug->vm));
    return true;
}

static void left_free(struct plug *plug)
{
    struct device *next = NULL;
    for (struct device *device = vm_devices(plug->vm); device != NULL; device = next) {
        next = device->next;
        if (has_left(device) && !device->is_gone) {
            plug_device_gone(plug->vm, plug->migrate, device);
        }
        if (has_left(device)) {
            vm_device_remove(plug->vm, device);
        }
    }
    migrate_disks_left(plug->migrate);
}

static void job_run(struct plug *plug, bool free)
{
    struct plug_job *job = plug->job;
    struct error err = {0};
    plug->job = NULL;
    if (job == NULL) {
        return;
    }
    err.code = free ? job->run(job, plug->vm, plug->migrate, &err)
                    : error_set(&err, DROVER_EINUSE, "the VM is being migrated or snapshotted: try again afterwards");
    job->answer(job->owner, &err);
    job->free(job);
}

/* What devices have in the I/O thread's loop is taken out while that thread rests; it looks at the list of them, too. */
static void vm_stands(struct vm *vm, void *owner)
{
    struct plug *plug = owner;
    bool any = any_left(plug);
    bool free = (any || plug->job != NULL) && migrate_devices_free(plug->migrate) && io_stop(plug);
    if (free && any) {
        left_free(plug);
    }
    job_run(plug, free);
    if (free) {
        CHECK(sem_post(&plug->io_goes_on) == 0);
    }
    plug->busy = plug->stops = false;
    vm_hold_clear(vm, VM_HOLD_DEVICES); /* plug_look() follows */
}

/* ---- while it runs ---- */

static int stop(struct plug *plug)
{
    int result = plug->stops ? 0 : vm_hold_set(plug->vm, VM_HOLD_DEVICES, vm_stands, plug);
    plug->stops = result == 0;
    return result;
}

int plug_run(struct plug *plug, struct plug_job *job, struct error *err)
{
    if (plug->job != NULL || !migrate_devices_free(plug->migrate)) {
        return error_set(err, DROVER_EINUSE, "the VM %s: try again afterwards",
                         plug->job != NULL ? "is adding or removing another device" : "is being migrated or snapshotted");
    }
    int result = stop(plug);
    if (result < 0) {
        return error_set(err, result, "too many commands are waiting for this VM to stop: try again");
    }
    plug->job = job;
    return 0;
}

static void look(void *owner)
{
    struct plug *plug = owner;
    bool any = false;
    for (struct device *device = vm_devices(plug->vm); device != NULL; device = device->next) {
        any = any || (goes(device) && has_left(device));
        device->was_free = goes(device) && atomic_load(&device->is_free);
    }
    plug->busy = any && migrate_devices_free(plug->migrate) && stop(plug) == 0;
    plug_look(plug);
}

void plug_look(struct plug *plug)
{
    if (plug == NULL || plug->busy) {
        return;
    }
    const struct device *device = vm_devices(plug->vm);
    while (device != NULL && !goes(device)) {
        device = device->next;
    }
    plug->busy = device != NULL && event_loop_timer_set(plug->timer, clock_now_ns() + LOOK_EACH_NS) == 0;
}

/* ---- its life ---- */

int plug_create(struct vm *vm, struct migrate *migrate, struct plug **ret_plug)
{
    struct plug *plug = calloc(1, sizeof(*plug));
    if (plug == NULL) {
        return -ENOMEM;
    }
    plug->vm = vm;
    plug->migrate = migrate;
    CHECK(sem_init(&plug->io_rests, 0, 0) == 0 && sem_init(&plug->io_goes_on, 0, 0) == 0);
    int result = event_loop_timer_create(vm_main_loop(vm), look, plug, &plug->timer);
    if (result < 0) {
        plug_free(plug);
        return result;
    }
    *ret_plug = plug;
    return 0;
}

void plug_free(struct plug *plug)
{
    if (plug != NULL) {
        if (plug->job != NULL) {
            plug->job->free(plug->job);
        }
        event_loop_remove(plug->timer);
        (void)sem_destroy(&plug->io_rests); /* nobody uses them any more */
        (void)sem_destroy(&plug->io_goes_on);
        free(plug);
    }
}
