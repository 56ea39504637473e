/* SPDX-License-Identifier: Apache-2.0 */
/* The kernel's writeback through a real loop device and gate, to a disk that completes no write until 16 MiB wait. */
#include "tests/unit/support/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/write_through.h"
#include "container/disk/gate.h"
#include "container/disk/volume.h"

#define BATCH_BYTES (16u << 20)
#define PATIENCE_MS 20000u

static atomic_size_t arrived_bytes;
static atomic_bool timed_out;

int __wrap_write_through_write(struct write_through *writer, const void *data, size_t size, uint64_t offset);

int __wrap_write_through_write(struct write_through *writer, const void *data, size_t size, uint64_t offset)
{
    uint64_t until_ms = clock_now_ms() + PATIENCE_MS;
    arrived_bytes += size;
    while (arrived_bytes < BATCH_BYTES && !timed_out) {
        (void)usleep(10000);
        if (clock_now_ms() > until_ms && !atomic_exchange(&timed_out, true)) {
            (void)fprintf(stderr, "only %zu bytes are in flight\n", (size_t)arrived_bytes);
        }
    }
    return 0;
}

static bool write_and_flush(int mount_fd)
{
    static uint8_t data[BATCH_BYTES];
    struct volume volume = VOLUME_OF(mount_fd, false);
    return volume_attach(&volume, NULL) == 0 && write(volume.loop_fd, data, sizeof(data)) == sizeof(data) &&
           fsync(volume.loop_fd) == 0;
}

static void test_writeback_of_16_mib_takes_one_round_trip(void **state)
{
    static struct gate *gate; /* it lasts until the process exits */
    static char path[32];
    int mount_fd = -1, status = 0;
    if (geteuid() != 0 || access("/dev/fuse", W_OK) != 0 || access("/dev/loop-control", W_OK) != 0) {
        skip();
    }
    int disk = memfd_create("disk", MFD_CLOEXEC);
    assert_int_equal(ftruncate(disk, BATCH_BYTES), 0);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", disk);
    gate = gate_create();
    assert_int_equal(gate_add(gate, path, false, &mount_fd, NULL), 0);
    gate_open_until(gate, UINT64_MAX);

    pid_t child = fork();
    if (child == 0) {
        gate_close_descriptors(gate);
        _exit(write_and_flush(mount_fd) ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    assert_int_equal(gate_start(gate, NULL), 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(arrived_bytes, BATCH_BYTES);
    assert_false(timed_out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_writeback_of_16_mib_takes_one_round_trip),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
