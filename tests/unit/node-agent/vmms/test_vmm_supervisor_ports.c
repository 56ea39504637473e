/* SPDX-License-Identifier: Apache-2.0 */
/* A load or attach of the port filter that fails is repeated. The linker replaces both calls. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "node-agent/vmms/vmm_supervisor_internal.h"

static struct fixture {
    struct vmm_supervisor supervisor;
    struct vmm first, second;
    bool load_fails, attach_fails; /* the latter on the second VM's tap */
    unsigned loads, notes, attached[2];
} f;

static const struct port_rules rules = {0};

int fake_load(const struct port_rules *wanted) __asm__("__wrap_port_guard_load");
int fake_put(const char *tap, int program_fd) __asm__("__wrap_port_guard_put");

int fake_load(const struct port_rules *wanted)
{
    (void)wanted;
    f.loads++;
    return f.load_fails ? -ENOMEM : open("/dev/null", O_RDONLY | O_CLOEXEC);
}

int fake_put(const char *tap, int program_fd)
{
    bool is_second = strcmp(tap, "second") == 0;
    assert_true(program_fd >= 0);
    if (is_second && f.attach_fails) {
        return -ENOMEM;
    }
    f.attached[is_second]++;
    return 0;
}

static void on_note(void *owner, const char *text)
{
    (void)owner;
    (void)text;
    f.notes++;
}

static int setup(void **state)
{
    static const struct vmm_supervisor_ops ops = {.note = on_note};
    (void)state;
    f = (struct fixture){.supervisor = {.ops = &ops, .ports_fd = -1, .vmms = &f.first},
                         .first = {.supervisor = &f.supervisor, .tap_count = 1, .taps = {"first"}, .next = &f.second},
                         .second = {.supervisor = &f.supervisor, .tap_count = 1, .taps = {"second"}}};
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return close(f.supervisor.ports_fd);
}

static void retry(void)
{
    assert_int_not_equal(vmm_supervisor_ports_retry_ms(&f.supervisor, 0), UINT32_MAX);
    uint64_t due_ms = f.supervisor.ports_retry_ms;
    unsigned loads = f.loads;
    assert_false(vmm_supervisor_guard_ports(&f.supervisor, &rules, due_ms - 1));
    assert_int_equal(f.loads, loads);
    assert_false(vmm_supervisor_guard_ports(&f.supervisor, &rules, due_ms));
}

static void assert_all_filtered(void)
{
    assert_int_equal(f.attached[0], 1);
    assert_int_equal(f.attached[1], 1);
    assert_int_equal(f.notes, 1);
    assert_int_equal(vmm_supervisor_ports_retry_ms(&f.supervisor, clock_now_ms()), UINT32_MAX);
}

static void test_failed_load_is_repeated(void **state)
{
    (void)state;
    f.load_fails = true;
    assert_false(vmm_supervisor_guard_ports(&f.supervisor, &rules, clock_now_ms()));
    retry();
    f.load_fails = false;
    retry();
    assert_int_equal(f.loads, 3);
    assert_all_filtered();
}

static void test_only_the_failed_attach_is_repeated(void **state)
{
    (void)state;
    f.attach_fails = true;
    assert_false(vmm_supervisor_guard_ports(&f.supervisor, &rules, clock_now_ms()));
    retry();
    f.attach_fails = false;
    retry();
    assert_int_equal(f.loads, 1);
    assert_all_filtered();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_failed_load_is_repeated, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_the_failed_attach_is_repeated, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
