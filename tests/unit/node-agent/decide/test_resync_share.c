/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/unit.h"

#include "node-agent/decide/storage/resync_share.h"

#define DISKS 4u
#define MIB   (1u << 20)

/* Host 1 resyncs two disks to host 2 and one to host 3. The last disk is in sync on hosts 1 and 2. */
struct fixture {
    Drover__ClusterState view;
    Drover__DiskRecord disks[DISKS], *disk_list[DISKS];
    Drover__DiskCopy copies[DISKS][2], *copy_lists[DISKS][2];
};

static void fixture_init(struct fixture *f, uint32_t limit_mib)
{
    drover__cluster_state__init(&f->view);
    for (unsigned i = 0; i < DISKS; i++) {
        drover__disk_record__init(&f->disks[i]);
        for (unsigned k = 0; k < 2; k++) {
            drover__disk_copy__init(&f->copies[i][k]);
            f->copies[i][k].host_id = 1 + k * (i == 2 ? 2 : 1);
            f->copies[i][k].state =
                k == 1 && i < 3 ? DROVER__COPY_STATE__COPY_STATE_FILLING : DROVER__COPY_STATE__COPY_STATE_CURRENT;
            f->copy_lists[i][k] = &f->copies[i][k];
        }
        f->disks[i].copies = f->copy_lists[i];
        f->disks[i].n_copies = 2;
        f->disk_list[i] = &f->disks[i];
    }
    f->view.disks = f->disk_list;
    f->view.n_disks = DISKS;
    f->view.fill_mib = limit_mib;
}

static void test_both_hosts_divide_the_limit_as_the_busier_one_must(void **state)
{
    struct fixture f;
    fixture_init(&f, 90);
    assert_int_equal(resync_share_rate(&f.view, 1, 3, 0), 30 * MIB);
    assert_int_equal(resync_share_rate(&f.view, 3, 1, 0), 30 * MIB);
    assert_int_equal(resync_share_pace(&f.view, &f.disks[0], 2, 0, false).max_kib, 30 * 1024);
    assert_int_equal(resync_share_pace(&f.view, &f.disks[3], 1, 0, true).max_kib, 90 * 1024);
}

static void test_migrations_lower_the_rate_but_never_stop_a_resync(void **state)
{
    struct fixture f;
    fixture_init(&f, 0);
    assert_int_equal(resync_share_rate(&f.view, 1, 2, 0), 0);
    assert_int_equal(resync_share_rate(&f.view, 2, 1, 30ull * MIB), 10 * MIB);
    assert_true(resync_share_rate(&f.view, 1, 2, 1) >= 40u << 10);
    f.view.fill_mib = 3;
    assert_int_equal(resync_share_rate(&f.view, 1, 2, 30ull * MIB), MIB);
}

static void test_only_the_side_that_sees_the_guest_slows_down(void **state)
{
    struct fixture f;
    fixture_init(&f, 0);
    assert_int_equal(resync_share_pace(&f.view, &f.disks[0], 2, 0, false).min_kib, 0);
    assert_true(resync_share_pace(&f.view, &f.disks[0], 2, 0, true).min_kib > 0);
    assert_true(resync_share_pace(&f.view, &f.disks[0], 1, 0, true).min_kib > 0);
}

static void test_resyncs_with_a_host_that_is_cut_off_take_no_share(void **state)
{
    struct fixture f;
    Drover__HostRecord host = DROVER__HOST_RECORD__INIT, *hosts[] = {&host};
    Drover__HostIpsec report = DROVER__HOST_IPSEC__INIT;
    char problem[] = "its ESP packets do not arrive";
    fixture_init(&f, 90);
    f.view.hosts = hosts;
    f.view.n_hosts = 1;
    host.host_id = 2;
    host.state = DROVER__HOST_STATE__HOST_STATE_DEAD;
    assert_int_equal(resync_share_rate(&f.view, 1, 3, 0), 90 * MIB);

    host.state = DROVER__HOST_STATE__HOST_STATE_UP;
    host.ipsec = &report;
    report.problem = problem;
    assert_int_equal(resync_share_rate(&f.view, 1, 3, 0), 30 * MIB);
    f.view.encryption_enforced = true;
    assert_int_equal(resync_share_rate(&f.view, 1, 3, 0), 90 * MIB);
    assert_int_equal(resync_share_rate(&f.view, 1, 2, 0), 30 * MIB); /* its problem may be with another host */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_hosts_divide_the_limit_as_the_busier_one_must),
        cmocka_unit_test(test_migrations_lower_the_rate_but_never_stop_a_resync),
        cmocka_unit_test(test_only_the_side_that_sees_the_guest_slows_down),
        cmocka_unit_test(test_resyncs_with_a_host_that_is_cut_off_take_no_share),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
