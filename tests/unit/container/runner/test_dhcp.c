/* SPDX-License-Identifier: Apache-2.0 */
/* Nothing waits for a system container's lease, so only dhcp_start() can tell that it will get no address. */
#include "container/runner/dhcp.h"

#include <errno.h>
#include <unistd.h>

#include "base/err.h"
#include "container/group.h"
#include "container/runner/instance.h"
#include "tests/unit/support/unit.h"

static bool fork_fails;

pid_t __real_fork(void);
pid_t __wrap_fork(void);
pid_t __wrap_fork(void)
{
    errno = EAGAIN;
    return fork_fails ? -1 : __real_fork();
}

/* The container has no cgroup and no namespaces, so no client ever runs. */
static void assert_start_fails(int code)
{
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT, *nics = &nic;
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    const Drover__ContainerLaunch launch = {.spec = &spec};
    const struct group group = {.fd = -1};
    const struct instance instance = {.launch = &launch, .group = &group, .volumes[0].root_fd = -1};
    struct error err = {0};
    if (access("/bin/busybox", X_OK) != 0) {
        skip();
    }
    spec.nics = &nics;
    spec.n_nics = 1;
    assert_int_equal(dhcp_start(&instance, &err), code);
    assert_int_equal(err.code, code);
}

static void test_a_failed_fork_is_reported(void **state)
{
    fork_fails = true;
    assert_start_fails(-EAGAIN);
}

static void test_a_client_that_cannot_enter_the_container_is_reported(void **state)
{
    fork_fails = false;
    assert_start_fails(-EBADF);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_failed_fork_is_reported),
        cmocka_unit_test(test_a_client_that_cannot_enter_the_container_is_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
