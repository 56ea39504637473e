/* SPDX-License-Identifier: Apache-2.0 */
/* Changed-block tracking: the agent's copy and the VMM's disk together, beside a guest that writes at random. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/err.h"
#include "storage/disk/change_copy.h"
#include "tests/unit/vmm/virtio/block_driver.h"
#include "vmm/virtio/block/block_changes.h"
#include "vmm/virtio/block/block_io.h"
#include "vmm/vm.h"

#define SIZE   BLOCK_DRIVER_DISK_BYTES
#define POINTS 40u

struct fixture {
    struct block_driver *disk;
    struct virtio_block *block;
    struct change_copy copy;
    Drover__DiskChanges *reply;
    struct error err;
    uint64_t seed, foreign_bytes;
    bool writes;      /* before each command */
    bool outstanding; /* the guest waits for a request */
};

static void finish_write(struct fixture *f)
{
    uint16_t head;
    uint32_t written;
    assert_true(!f->outstanding || driver_wait(&f->disk->driver, 0, &head, &written));
    f->outstanding = false;
}

/* Leaves it in flight, or held. */
static void start_write(struct fixture *f)
{
    finish_write(f);
    block_driver_add_random(f->disk, 0, &f->seed);
    pthread_mutex_lock(&f->block->virtio.lock);
    block_io_run(f->block, 0);
    pthread_mutex_unlock(&f->block->virtio.lock);
    f->outstanding = true;
}

static void write_some(struct fixture *f, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        start_write(f);
    }
    finish_write(f);
}

static int ask(void *owner, size_t disk, Drover__ControlChanges *order, const Drover__DiskChanges **ret_reply,
               struct error *err)
{
    struct fixture *f = owner;
    assert_int_equal(disk, 0);
    if (f->writes && f->block->pending.first == NULL && block_driver_random(&f->seed) % 2 == 0) {
        start_write(f);
    }
    free(f->reply);
    f->reply = NULL;
    order->path = f->disk->path;
    int rv = block_changes_order(f->disk->vm, order, &f->reply, err);
    *ret_reply = f->reply;
    return rv;
}

static int written_bytes(void *owner, size_t disk, uint64_t *ret_bytes, struct error *err)
{
    const struct fixture *f = owner;
    (void)disk;
    (void)err;
    *ret_bytes = f->reply->written_bytes + f->foreign_bytes;
    return 0;
}

static int set_up(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    (void)block_driver_setup((void **)&f->disk);
    block_driver_add(f->disk, false, false);
    assert_int_equal(block_io_find(f->disk->vm, f->disk->path, &f->block, &f->err), 0);
    f->seed = 0x5eed;
    (void)block_driver_request_run(f->disk, BLOCK_DRIVER_IN, 0, BLOCK_DRIVER_PAYLOAD_GPA, 512,
                                   BLOCK_DRIVER_OK); /* starts its loop */
    f->copy = (struct change_copy){.ask = ask,
                                   .written_bytes = written_bytes,
                                   .owner = f,
                                   .hold_ms = DISK_CHANGES_HOLD_MAX_MS,
                                   .most_bytes = UINT64_MAX,
                                   .most_ms = UINT32_MAX,
                                   .count = 1};
    f->copy.disks[0] = (struct change_copy_disk){
        .source = f->disk->fd, .target = memfd_create("copy", MFD_CLOEXEC), .size_bytes = SIZE};
    assert_int_equal(ftruncate(f->copy.disks[0].target, SIZE), 0);
    assert_int_equal(change_copy_begin(&f->copy, "base", &f->err), DROVER_ESTALEEPOCH); /* a new VMM has no marks */
    assert_int_equal(change_copy_restart(&f->copy, "base", &f->err), 0);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    (void)close(f->copy.disks[0].target);
    (void)block_driver_teardown((void **)&f->disk);
    free(f->reply);
    free(f);
    return 0;
}

static int copy_until_cut(struct fixture *f)
{
    int rv = change_copy_begin(&f->copy, "base", &f->err);
    rv = rv != 0 ? rv : change_copy_converge(&f->copy, &f->err);
    return rv != 0 ? rv : change_copy_cut(&f->copy, &f->err);
}

static void test_each_copy_equals_the_disk_at_its_cut(void **state)
{
    static uint8_t disk[SIZE], copy[SIZE];
    struct fixture *f = *state;
    f->writes = true;
    for (unsigned i = 0; i < POINTS; i++) {
        write_some(f, i % 12);
        assert_int_equal(copy_until_cut(f), 0);
        assert_int_equal(pread(f->disk->fd, disk, SIZE, 0), SIZE);
        assert_int_equal(change_copy_commit(&f->copy, "base", &f->err), 0);
        assert_int_equal(pread(f->copy.disks[0].target, copy, SIZE, 0), SIZE);
        assert_memory_equal(disk, copy, SIZE);
        assert_true(f->copy.copied_bytes < SIZE);
    }
    finish_write(f);
}

static void test_an_interrupted_copy_invalidates_the_marks(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(change_copy_begin(&f->copy, "base", &f->err), 0);
    assert_int_equal(copy_until_cut(f), DROVER_ESTALEEPOCH);
}

static void test_another_base_or_size_is_refused(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(change_copy_begin(&f->copy, "other", &f->err), DROVER_ESTALEEPOCH);
    assert_int_equal(change_copy_restart(&f->copy, "base", &f->err), 0);
    f->block->disk.size_bytes *= 2;
    assert_int_equal(copy_until_cut(f), DROVER_ESTALEEPOCH);
}

static void test_a_foreign_write_is_noticed_and_the_guest_released(void **state)
{
    struct fixture *f = *state;
    f->foreign_bytes = 512;
    assert_int_equal(copy_until_cut(f), DROVER_ESTALEEPOCH);
    start_write(f);
    assert_non_null(f->block->pending.first);
    change_copy_abort(&f->copy);
    assert_false(block_changes_holds(f->block));
    finish_write(f);
}

static void test_a_hold_expires_and_the_copy_then_fails(void **state)
{
    struct fixture *f = *state;
    Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
    const Drover__DiskChanges *reply = NULL;
    char label[] = "in use";
    assert_int_equal(copy_until_cut(f), 0);
    order.hold_ms = 20;
    order.label = label;
    assert_int_equal(ask(f, 0, &order, &reply, &f->err), 0);
    assert_string_equal(reply->label, label);
    write_some(f, 1);
    assert_int_equal(change_copy_commit(&f->copy, "base", &f->err), -ETIMEDOUT);
}

static void test_too_many_changes_are_not_copied(void **state)
{
    struct fixture *f = *state;
    f->copy.most_bytes = DISK_CHANGES_CHUNK_BYTES;
    write_some(f, 8);
    assert_int_equal(copy_until_cut(f), DROVER_ELIMIT);
    assert_int_equal(f->copy.copied_bytes, 0);
}

static void test_random_commands_on_a_large_disk_lose_no_mark(void **state)
{
    static struct block_request request = {.kind = BLOCK_WRITE, .submitted_bytes = 1024};
    struct fixture *f = *state;
    const Drover__DiskChanges *reply = NULL;
    uint64_t sum = 0, last = (UINT64_C(16) << 40) / DISK_CHANGES_CHUNK_BYTES - 1;
    f->block->disk.size_bytes = UINT64_C(16) << 40;
    assert_int_equal(change_copy_restart(&f->copy, "base", &f->err), 0);
    for (uint64_t chunk = last; chunk > 20000; chunk -= 2 + block_driver_random(&f->seed) % 19000) {
        request.offset = chunk * DISK_CHANGES_CHUNK_BYTES - 512; /* across two chunks */
        block_changes_mark(f->block, &request, -EIO);
        sum += 2 * chunk - 1;
    }
    while (reply == NULL || reply->marked_count > 0) {
        Drover__ControlChanges order = DROVER__CONTROL_CHANGES__INIT;
        order.take = (uint32_t)(block_driver_random(&f->seed) % 5000);
        order.hold_ms = (uint32_t)(block_driver_random(&f->seed) % 25000);
        bool valid = order.take <= DISK_CHANGES_TAKE_MAX && order.hold_ms <= DISK_CHANGES_HOLD_MAX_MS;
        assert_int_equal(ask(f, 0, &order, &reply, &f->err), valid ? 0 : DROVER_ELIMIT);
        for (size_t i = 0; reply != NULL && i < reply->n_chunks; i++) {
            sum -= reply->chunks[i];
        }
    }
    assert_int_equal(sum, 0);
}

int main(void)
{
#define CHANGES_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CHANGES_TEST(test_each_copy_equals_the_disk_at_its_cut),
        CHANGES_TEST(test_an_interrupted_copy_invalidates_the_marks),
        CHANGES_TEST(test_another_base_or_size_is_refused),
        CHANGES_TEST(test_a_foreign_write_is_noticed_and_the_guest_released),
        CHANGES_TEST(test_a_hold_expires_and_the_copy_then_fails),
        CHANGES_TEST(test_too_many_changes_are_not_copied),
        CHANGES_TEST(test_random_commands_on_a_large_disk_lose_no_mark),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
