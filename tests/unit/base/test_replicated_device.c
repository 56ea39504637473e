/* SPDX-License-Identifier: Apache-2.0 */
/* On an imitation of sysfs. The lab's disk-mixed-sectors uses real devices. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/err.h"
#include "base/replica/replicated_device.h"

#define NO (-EPERM)

static const char devices[] =
    "mapped() { mkdir -p 253:$1/dm 253:$1/slaves; echo 253:$1 > 253:$1/dev; echo $2 > 253:$1/dm/uuid;"
    "           echo $3 > 253:$1/dm/name; [ -z $4 ] || ln -s ../../253:$4 253:$1/slaves/dm-$4; };"
    "mapped 0 DROVER-00000000000000aa top; mapped 1 DROVER-TEST-1 test; mapped 2 DROVER-DATA-00000000000000aa data;"
    "mapped 3 DROVER-NEW-LAYER new; mapped 4 LVM-a drover-drover--00000000000000aa; mapped 5 CRYPT-a above 0;"
    "mapped 6 LVM-b own; mapped 7 CRYPT-b above-own 6; mapped 8 LVM-c circle 8;"
    "mkdir 147:1 253:5/part; echo 1 > 253:5/part/partition; ln -s 253:5/part 259:0";

static void test_each_writer_gets_only_its_layers(void **state)
{
    static const struct {
        unsigned major, minor;
        int results[4]; /* by enum replicated_access */
    } cases[] = {
        {253, 0, {NO, 1, 1, 1}},   {253, 1, {NO, 1, 1, 1}},   {147, 10000, {NO, NO, 1, 1}}, {147, 1, {0, 0, 0, 0}},
        {253, 2, {NO, NO, NO, 0}}, {253, 3, {NO, NO, NO, 0}}, {253, 4, {NO, NO, NO, 0}},    {253, 5, {NO, NO, NO, 0}},
        {259, 0, {NO, NO, NO, 0}}, {253, 6, {0, 0, 0, 0}},    {253, 7, {0, 0, 0, 0}},       {253, 8, {NO, NO, NO, 0}},
        {8, 0, {NO, NO, NO, 0}},
    };
    char sys[] = "/tmp/test-replicated-device-XXXXXX", command[sizeof(devices) + 128];

    (void)state;
    assert_non_null(mkdtemp(sys));
    (void)snprintf(command, sizeof(command), "set -e; cd %s; mkdir -p dev/block; cd dev/block; %s", sys, devices);
    assert_int_equal(system(command), 0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (enum replicated_access access = 0; access <= REPLICATED_ACCESS_READ; access++) {
            struct error err = {0};
            int result = replicated_device_admit(sys, makedev(cases[i].major, cases[i].minor), access, "/dev/x", &err);

            assert_int_equal(result, cases[i].results[access]);
            assert_int_equal(strstr(err.text, "cannot write to /dev/x: ") != NULL, result < 0);
        }
    }
    (void)snprintf(command, sizeof(command), "rm -r %s", sys);
    assert_int_equal(system(command), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_writer_gets_only_its_layers)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
