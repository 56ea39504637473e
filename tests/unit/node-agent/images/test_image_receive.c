/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/write_through.h"
#include "node-agent/images/image_receive.h"

static pthread_t releaser;
static unsigned release_count;

void __wrap_write_through_done(struct write_through *writer);

void __wrap_write_through_done(struct write_through *writer)
{
    (void)writer; /* a file has no AIO context */
    releaser = pthread_self();
    release_count++;
}

static void test_aio_contexts_are_destroyed_outside_the_loop(void **state)
{
    uv_loop_t loop;
    struct image_receive *receive = NULL;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(image_receive_open(&loop, "/dev/null", "", &receive), 0);

    image_receive_close(receive);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(release_count, 1);
    assert_false(pthread_equal(releaser, pthread_self()));
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void on_done(void *owner, int error, const char *text)
{
    assert_int_equal(error, 0);
}

static void test_an_upload_cannot_be_reopened_while_accepted_data_is_unwritten(void **state)
{
    uv_loop_t loop;
    struct image_receive *receive = NULL, *successor = NULL;
    char device[] = "/tmp/drover-upload-XXXXXX", marker[64], found[4];
    int fd = mkstemp(device);
    (void)snprintf(marker, sizeof(marker), "%s.marker", device);
    assert_int_equal(ftruncate(fd, 4096) | uv_loop_init(&loop), 0);
    assert_int_equal(image_receive_open(&loop, device, marker, &receive), 0);

    assert_int_equal(image_receive_write(receive, 0, "data", 4, on_done, NULL), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(pread(fd, found, 4, 0), 4);
    assert_int_equal(found[0], 0);
    assert_int_equal(image_receive_open(&loop, device, marker, &successor), -ESTALE);

    assert_int_equal(image_receive_flush(receive, on_done, NULL), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(pread(fd, found, 4, 0), 4);
    assert_memory_equal(found, "data", 4);
    assert_int_equal(access(marker, F_OK), -1);
    image_receive_close(receive);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop) | close(fd) | unlink(device), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_aio_contexts_are_destroyed_outside_the_loop),
        cmocka_unit_test(test_an_upload_cannot_be_reopened_while_accepted_data_is_unwritten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
