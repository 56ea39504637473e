/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/unit.h"

#include <pthread.h>

#include "base/write_through.h"
#include "node-agent/images/image_receive.h"

static pthread_t releaser;
static unsigned release_count;

void __wrap_write_through_done(struct write_through *writer);

void __wrap_write_through_done(struct write_through *writer)
{
    (void)writer; /* nothing was written, so it has no AIO context */
    releaser = pthread_self();
    release_count++;
}

static void test_aio_contexts_are_destroyed_outside_the_loop(void **state)
{
    uv_loop_t loop;
    struct image_receive *receive = NULL;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(image_receive_open(&loop, "/dev/null", &receive), 0);

    image_receive_close(receive);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(release_count, 1);
    assert_false(pthread_equal(releaser, pthread_self()));
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_aio_contexts_are_destroyed_outside_the_loop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
