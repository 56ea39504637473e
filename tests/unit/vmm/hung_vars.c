/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/vmm/hung_vars.h"

#include <errno.h>
#include <pthread.h>
#include <unistd.h>

#include "base/err.h"
#include "tests/unit/support/unit.h"
#include "tests/unit/vmm/fake_vm.h"
#include "vmm/bus/bus.h"
#include "vmm/firmware/vars_store.h"
#include "vmm/storage/block_disk.h"

atomic_bool hung_vars_lost, hung_vars_waiting;

struct access {
    struct vm *vm;
    uint64_t gpa;
};

int fdatasync(int fildes)
{
    while (hung_vars_lost) {
        hung_vars_waiting = true;
        (void)usleep(1000);
    }
    hung_vars_waiting = false;
    return fsync(fildes);
}

void hung_vars_adopt(struct vars_store *store, const char *path, int chain_fd)
{
    struct error err = {0};
    struct block_disk disk;
    assert_int_equal(block_disk_open_as(&disk, "--vars", path, false, false, &err), 0);
    disk.ruled = true;
    disk.chain_fd = chain_fd;
    assert_int_equal(vars_store_switch(store, &disk, &err), 0);
}

static void *vcpu_run(void *argument)
{
    const struct access *access = argument;
    bus_write(access->vm->memory, access->gpa, &(uint8_t){0}, 1);
    return NULL;
}

void hung_vars_expire(struct vm *vm, uint64_t gpa)
{
    struct access access = {vm, gpa};
    pthread_t vcpu;
    assert_int_equal(pthread_create(&vcpu, NULL, vcpu_run, &access), 0);
    assert_int_equal(usleep(50000), 0);
    assert_int_equal(pthread_tryjoin_np(vcpu, NULL), EBUSY);
    vm->config.ha = true; /* with a deadline of 0 */
    vm->io_allowed = false;
    assert_int_equal(pthread_join(vcpu, NULL), 0);
}
