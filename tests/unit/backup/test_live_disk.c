/* SPDX-License-Identifier: Apache-2.0 */
/* A disk that is used while it is filled from its backup, on a file: it always reads as the backup with what was written since, and
 * after a power cut nothing is gone that was flushed. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/restore/live_disk.h"
#include "base/err.h"

#define SIZE  (11 * LIVE_DISK_BLOCK + 8192) /* its last block is a short one */
#define ROOM  (LIVE_DISK_BLOCK)
#define STEPS 3000u

struct world {
    FILE *device, *notes; /* notes: gone with the host */
    uint8_t *backup, *model;
    bool away;
    struct live_disk *racing; /* its guest writes to block 1 while block 2 is read */
    unsigned reads;           /* of the backup; atomic */
};

static int read_backup(void *owner, uint8_t *data, size_t size, uint64_t at)
{
    struct world *world = owner;
    (void)__atomic_fetch_add(&world->reads, 1, __ATOMIC_RELAXED);
    if (world->away) {
        return -EIO;
    }
    if (world->racing != NULL && at == 2 * LIVE_DISK_BLOCK) {
        memset(world->model + LIVE_DISK_BLOCK, 'r', 600);
        assert_int_equal(live_disk_write(world->racing, world->model + LIVE_DISK_BLOCK, 600, LIVE_DISK_BLOCK), 0);
    }
    memcpy(data, world->backup + at, size);
    return 0;
}

static int setup(void **state)
{
    struct world *world = calloc(1, sizeof(*world));
    assert_non_null(world);
    world->device = tmpfile();
    world->notes = tmpfile();
    world->backup = malloc(SIZE);
    world->model = malloc(SIZE);
    assert_true(world->device != NULL && world->notes != NULL && world->backup != NULL && world->model != NULL);
    assert_int_equal(ftruncate(fileno(world->device), SIZE + ROOM), 0);
    for (size_t i = 0; i < SIZE; i++) { /* with blocks of zeros, which are left out */
        world->backup[i] = i / 65536 % 3 == 0 ? 0 : (uint8_t)(i * 31 + i / 4096);
    }
    memcpy(world->model, world->backup, SIZE);
    *state = world;
    return 0;
}

static int teardown(void **state)
{
    struct world *world = *state;
    (void)fclose(world->device);
    (void)fclose(world->notes);
    free(world->backup);
    free(world->model);
    free(world);
    return 0;
}

static int try_open(struct world *world, bool used, struct live_disk **ret_disk)
{
    struct error err = {0};
    const struct live_disk_order order = {.fd = fileno(world->device),
                                          .notes_fd = fileno(world->notes),
                                          .size_bytes = SIZE,
                                          .backup = "00000000000000a1",
                                          .used = used,
                                          .read = read_backup,
                                          .owner = world};
    return live_disk_open(&order, ret_disk, &err);
}

static struct live_disk *open_disk(struct world *world, bool used)
{
    struct live_disk *disk = NULL;
    assert_int_equal(try_open(world, used, &disk), 0);
    return disk;
}

/* With what the host had in its memory. */
static void cut_power(struct world *world)
{
    (void)fclose(world->notes);
    world->notes = tmpfile();
    assert_non_null(world->notes);
}

static void assert_like_model(struct world *world, struct live_disk *disk)
{
    uint8_t *data = malloc(SIZE);
    assert_non_null(data);
    assert_int_equal(live_disk_read(disk, data, SIZE, 0), 0);
    assert_memory_equal(data, world->model, SIZE);
    free(data);
}

static void write_at(struct world *world, struct live_disk *disk, uint64_t at, size_t size, uint8_t value)
{
    memset(world->model + at, value, size);
    assert_int_equal(live_disk_write(disk, world->model + at, size, at), 0);
}

static void *fill_all(void *owner)
{
    while (live_disk_fill(owner) == 0) {
    }
    return NULL;
}

static void test_it_reads_right_while_it_is_filled_and_written(void **state)
{
    struct world *world = *state;
    struct live_disk *disk = open_disk(world, false);
    pthread_t thread;
    uint8_t data[3000];
    uint64_t random = 7;
    assert_int_equal(pthread_create(&thread, NULL, fill_all, disk), 0);
    for (unsigned i = 0; i < STEPS; i++) {
        random = random * UINT64_C(6364136223846793005) + 1442695040888963407u;
        uint64_t at = (random >> 20) % (SIZE - LIVE_DISK_BLOCK - sizeof(data));
        if (i % 100 == 50) { /* a whole block, and a part of the next one */
            at -= at % LIVE_DISK_BLOCK;
            memset(world->model + at, 0, LIVE_DISK_BLOCK + 512);
            assert_int_equal(live_disk_zero(disk, LIVE_DISK_BLOCK + 512, at), 0);
        } else if (i % 3 == 0) {
            write_at(world, disk, at, sizeof(data), (uint8_t)i);
        } else {
            assert_int_equal(live_disk_read(disk, data, sizeof(data), at), 0);
            assert_memory_equal(data, world->model + at, sizeof(data));
        }
    }
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_true(live_disk_share(disk) >= 1);
    assert_like_model(world, disk);
    live_disk_close(disk);
}

static void test_a_fill_takes_four_blocks_and_keeps_a_write_that_overtakes_it(void **state)
{
    struct world *world = *state;
    struct live_disk *disk = world->racing = open_disk(world, false);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(live_disk_fill(disk), 0);
    }
    assert_int_equal(live_disk_fill(disk), 1);
    assert_int_equal(live_disk_fetched(disk), SIZE);
    assert_like_model(world, disk);
    live_disk_close(disk);
}

static void test_what_was_flushed_outlives_a_power_cut(void **state)
{
    struct world *world = *state;
    struct live_disk *disk = open_disk(world, false);
    write_at(world, disk, 5000, 600, 'x');
    write_at(world, disk, 4 * LIVE_DISK_BLOCK, LIVE_DISK_BLOCK, 'y');
    assert_int_equal(live_disk_flush(disk), 0);
    live_disk_close(disk);
    cut_power(world);
    disk = open_disk(world, true);
    assert_like_model(world, disk);
    world->reads = 0;
    assert_like_model(world, disk);
    assert_int_equal(world->reads, 0); /* each block is fetched once */
    live_disk_close(disk);
}

/* Its guest runs on, and has been told that it was written. */
static void test_all_that_was_written_outlives_the_process(void **state)
{
    struct world *world = *state;
    struct live_disk *disk = open_disk(world, false);
    write_at(world, disk, 5000, 600, 'x');
    write_at(world, disk, 4 * LIVE_DISK_BLOCK, LIVE_DISK_BLOCK, 'y');
    live_disk_close(disk);
    disk = open_disk(world, true);
    assert_like_model(world, disk);
    live_disk_close(disk);
}

static void test_a_backup_that_can_not_be_read_harms_nothing(void **state)
{
    struct world *world = *state;
    struct live_disk *disk = open_disk(world, false);
    uint8_t data[512];
    world->away = true;
    assert_int_equal(live_disk_read(disk, data, sizeof(data), 0), -EIO);
    assert_int_equal(live_disk_write(disk, data, sizeof(data), 700), -EIO);
    world->away = false;
    assert_like_model(world, disk);
    live_disk_close(disk);
}

static void test_a_disk_that_was_used_is_never_filled_anew(void **state)
{
    struct world *world = *state;
    struct live_disk *disk = open_disk(world, false);
    int fd = fileno(world->device);
    uint64_t notes_at = SIZE;
    write_at(world, disk, 5000, 600, 'x');
    (void)fill_all(disk);
    assert_int_equal(live_disk_flush(disk), 0);
    live_disk_close(disk);
    assert_int_equal(pwrite(fd, "?", 1, (off_t)notes_at), 1);
    assert_int_equal(try_open(world, true, &disk), DROVER_EMALFORMED);
    assert_int_equal(pwrite(fd, "d", 1, (off_t)notes_at), 1);
    disk = open_disk(world, true);
    assert_int_equal(live_disk_finish(disk), 0);
    live_disk_close(disk);
    cut_power(world);
    world->away = true;
    disk = open_disk(world, true); /* it was filled, and the cluster does not know yet */
    assert_true(live_disk_share(disk) >= 1);
    assert_like_model(world, disk);
    live_disk_close(disk);
    uint8_t behind[ROOM], zeros[ROOM] = {0}; /* for a disk that grows */
    assert_int_equal(pread(fd, behind, ROOM, (off_t)notes_at), ROOM);
    assert_memory_equal(behind, zeros, ROOM);
}

static void test_a_device_without_room_for_notes_is_refused(void **state)
{
    struct world *world = *state;
    struct live_disk *disk = NULL;
    assert_int_equal(ftruncate(fileno(world->device), SIZE + LIVE_DISK_TAIL), 0);
    assert_int_equal(try_open(world, false, &disk), DROVER_ENOCAPACITY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_it_reads_right_while_it_is_filled_and_written, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_fill_takes_four_blocks_and_keeps_a_write_that_overtakes_it, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_what_was_flushed_outlives_a_power_cut, setup, teardown),
        cmocka_unit_test_setup_teardown(test_all_that_was_written_outlives_the_process, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_backup_that_can_not_be_read_harms_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_that_was_used_is_never_filled_anew, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_device_without_room_for_notes_is_refused, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
