/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "storage/tool_run.h"

#define LIMIT_MS 300u

/* LVM's thin_check, left alone, holds the pool for hours. */
static void test_a_tool_that_is_ended_leaves_nothing_behind(void **state)
{
    char folder[] = "/tmp/test_tool_run.XXXXXX", script[256], path[64];
    struct error err;
    (void)state;
    assert_non_null(mkdtemp(folder));
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0); /* so that it can be asked for */
    (void)snprintf(path, sizeof(path), "%s/pid", folder);
    (void)snprintf(script, sizeof(script), "sh -c 'echo $$ > %s; sleep 600 & wait' & wait", path);
    assert_int_equal(tool_run((const char *const[]){"sh", "-c", script, NULL}, LIMIT_MS, NULL, 0, &err), -ETIMEDOUT);

    int child = 0;
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "%d", &child), 1);
    assert_int_equal(fclose(file), 0);
    assert_true(child > 1);
    assert_soon(waitpid(child, NULL, WNOHANG) == child, usleep(1000));
    assert_int_equal(remove(path), 0);
    assert_int_equal(remove(folder), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_tool_that_is_ended_leaves_nothing_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
