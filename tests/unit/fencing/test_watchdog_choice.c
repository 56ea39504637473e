/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "fencing/watchdog_choice.h"
#include "fencing/watchdog_device.h"

#define DEVICES 3
#define SOFTDOG 2
#define BUSY    (-1)

struct host {
    int timeout_s[DEVICES]; /* fixed; 0: no device */
    bool opened[DEVICES], armed[DEVICES];
    bool lacks_softdog, nowayout;
    struct watchdog_device *kept;
    const char *root;
    char path[LIMIT_PATH_SIZE];
};

static int fake_open(void *owner, const char *path)
{
    struct host *host = owner;
    int index = (int)strtol(path + strlen(WATCHDOG_CHOICE_ANY), NULL, 10);
    int timeout_s = index < DEVICES ? host->timeout_s[index] : 0;
    if (timeout_s <= 0 || host->armed[index]) {
        errno = timeout_s != 0 ? EBUSY : ENOENT;
        return -1;
    }
    host->opened[index] = host->armed[index] = true;
    return index;
}

static int fake_ioctl(void *owner, int fd, unsigned long request, void *argument)
{
    struct host *host = owner;
    if (request == WDIOC_GETTIMEOUT) {
        *(int *)argument = host->timeout_s[fd];
    } else if (request == WDIOC_SETOPTIONS && host->nowayout) {
        errno = EBUSY;
        return -1;
    } else if (request == WDIOC_SETOPTIONS) {
        host->armed[fd] = false;
    }
    return 0;
}

static int fake_close(void *owner, int fd)
{
    return 0;
}

static int load_softdog(void *owner)
{
    struct host *host = owner;
    host->timeout_s[SOFTDOG] = host->lacks_softdog ? 0 : 2;
    return host->lacks_softdog ? -EIO : 0;
}

static void keep_refused(void *keeper, struct watchdog_device *device)
{
    ((struct host *)keeper)->kept = device;
}

static int choose(struct host *host, const char *configured)
{
    static const struct watchdog_device_ops ops = {.open = fake_open, .ioctl = fake_ioctl, .close = fake_close};
    const char *root = host->root != NULL ? host->root : "/nonexistent";
    const struct watchdog_choice choice = {root, configured, 2000, 20000, &ops, load_softdog, host, keep_refused, host};
    struct watchdog_device *device = NULL;
    struct error err = {0};
    int rv = watchdog_choice_open(&choice, &device, host->path, &err);
    assert_int_equal(host->armed[0] + host->armed[1] + host->armed[SOFTDOG], (rv == 0) + (host->kept != NULL));
    watchdog_device_free(device);
    return rv;
}

static void test_the_first_usable_device_is_armed_and_softdog_is_last(void **state)
{
    static const struct {
        int first_s, second_s;
        const char *path;
    } cases[] = {{2, 2, "/dev/watchdog"},  {120, 3, "/dev/watchdog1"},    {BUSY, 3, "/dev/watchdog1"},
                 {0, 3, "/dev/watchdog1"}, {120, BUSY, "/dev/watchdog2"}, {0, 120, "/dev/watchdog2"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct host host = {.timeout_s = {cases[i].first_s, cases[i].second_s}};
        assert_int_equal(choose(&host, WATCHDOG_CHOICE_ANY), 0);
        assert_string_equal(host.path, cases[i].path);
        assert_int_equal(host.timeout_s[SOFTDOG] != 0, host.armed[SOFTDOG]);
    }
}

static void test_a_failure_is_that_of_the_first_device(void **state)
{
    assert_int_equal(choose(&(struct host){.timeout_s = {BUSY, 120}, .lacks_softdog = true}, WATCHDOG_CHOICE_ANY),
                     -EBUSY);
    assert_int_equal(choose(&(struct host){0}, WATCHDOG_CHOICE_ANY), -ENOENT);
}

static void test_a_named_device_has_no_substitute(void **state)
{
    assert_int_equal(choose(&(struct host){.timeout_s = {120, 3}}, "/dev/watchdog0"), DROVER_EBADINPUT);
}

static void test_a_device_that_is_known_to_be_too_slow_is_never_armed(void **state)
{
    char root[] = "/tmp/drover-watchdogs-XXXXXX", command[160];
    struct host host = {.timeout_s = {120, 3}, .root = mkdtemp(root)};
    assert_non_null(host.root);
    (void)snprintf(command, sizeof(command),
                   "echo 120 | install -D /dev/stdin %s/sys/class/watchdog/watchdog0/min_timeout", root);
    assert_int_equal(system(command), 0);
    assert_int_equal(choose(&host, WATCHDOG_CHOICE_ANY), 0);
    assert_false(host.opened[0]);
    (void)snprintf(command, sizeof(command), "rm -r %s", root);
    assert_int_equal(system(command), 0);
}

static void test_a_refused_device_that_stays_armed_is_kept_beside_softdog(void **state)
{
    struct host host = {.timeout_s = {120}, .nowayout = true};
    assert_int_equal(choose(&host, WATCHDOG_CHOICE_ANY), 0);
    assert_string_equal(host.path, "/dev/watchdog2");
    assert_non_null(host.kept);
    watchdog_device_free(host.kept);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_first_usable_device_is_armed_and_softdog_is_last),
        cmocka_unit_test(test_a_failure_is_that_of_the_first_device),
        cmocka_unit_test(test_a_named_device_has_no_substitute),
        cmocka_unit_test(test_a_device_that_is_known_to_be_too_slow_is_never_armed),
        cmocka_unit_test(test_a_refused_device_that_stays_armed_is_kept_beside_softdog),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
