/* SPDX-License-Identifier: Apache-2.0 */
/* What the target of a migration checks before a VM's replicas move there. */
#include "node-agent/decide/storage/target_needs.h"
#include "tests/unit/support/unit.h"

#define TEXT(s) ((char *)(uintptr_t)(s))

static void test_it_lists_bridges_and_files_that_the_cluster_does_not_provide(void **state)
{
    (void)state;
    Drover__DiskSpec replicated = DROVER__DISK_SPEC__INIT, shared = replicated, drive = replicated;
    Drover__DiskSpec *disks[] = {&replicated, &shared, &drive};
    Drover__NicSpec named = DROVER__NIC_SPEC__INIT, plain = named, *nics[] = {&named, &plain};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    struct target_needs needs;
    replicated.path = spec.vars = TEXT("/dev/mapper/drover-1");
    replicated.disk_id = spec.vars_disk_id = 1;
    shared.path = TEXT("/srv/data.img");
    drive.path = TEXT("/srv/installer.iso");
    drive.cdrom = true;
    named.bridge = TEXT("dmz");
    spec.firmware = TEXT("uefi");
    spec.disks = disks;
    spec.n_disks = 3;
    spec.nics = nics;
    spec.n_nics = 2;
    target_needs_list(&spec, "", &needs);
    assert_int_equal(needs.count, 4);
    assert_string_equal(needs.words[0], "/sys/class/net/dmz/bridge");
    assert_string_equal(needs.words[1], "bridge dmz");
    assert_string_equal(needs.words[2], "/srv/data.img");
    assert_null(needs.words[4]);
    target_needs_list(&spec, "br0", &needs);
    assert_string_equal(needs.words[3], "bridge br0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_lists_bridges_and_files_that_the_cluster_does_not_provide),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
