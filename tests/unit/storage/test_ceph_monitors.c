/* SPDX-License-Identifier: Apache-2.0 */
/* storage/ceph against a real Ceph cluster on IPv6, with three monitors of which the first hangs. */
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/ceph/ceph_fence.h"
#include "storage/ceph/ceph_store.h"
#include "tests/unit/support/unit.h"

#define POOL_UID   "0123456789abcdef"
#define WORD       "ceph-" POOL_UID
#define ADDRESSES  "[::1]:3300,[::1]:3301,[::1]:3302"
#define WRONG_KEY  "AQAAAAAAAAAAABAAAAAAAAAAAAAAAAAAAAAAAA=="
#define TEXT(text) ((char *)(uintptr_t)(text))

static int probe(const char *monitors, const char *key, struct error *err)
{
    Drover__CephPool ceph = DROVER__CEPH_POOL__INIT;
    Drover__PoolRecord pool = DROVER__POOL_RECORD__INIT;
    const struct store store = {.ops = ceph_store_ops(), .state_directory = "/run", .pool = &pool};
    ceph.monitors = &(char *){TEXT(monitors)};
    ceph.n_monitors = 1;
    ceph.pool = TEXT("vms");
    ceph.user = TEXT("drover");
    ceph.key = TEXT(key);
    pool.ceph = &ceph;
    pool.uid = TEXT(POOL_UID);
    return store.ops->probe(&store, &(struct store_space){0}, err);
}

static struct ceph_access assert_finds_all(const char *monitors)
{
    struct ceph_access access;
    struct error err = {0};
    ceph_access_remove("/run", WORD);
    (void)probe(monitors, getenv("TEST_CEPH_KEY"), &err);
    assert_string_equal(err.text, "");
    assert_int_equal(ceph_access_load(WORD, &access, NULL), 0);
    assert_string_equal(access.addresses, ADDRESSES);
    return access;
}

static void test_one_working_monitor_leads_to_all(void **state)
{
    static const char hosts[] = "::1 mon1 mon2\n127.0.0.1 mon1 mon2\n";
    assert_int_equal(file_replace("/run/hosts", hosts, strlen(hosts), 0644, FILE_UNTIL_REBOOT), 0);
    assert_int_equal(mount("/run/hosts", "/etc/hosts", "none", MS_BIND, NULL), 0);
    (void)assert_finds_all("[::1],[::1]:3302");
    (void)assert_finds_all("[::1]:6789,[::1]:6790");
    (void)assert_finds_all("mon1,mon.invalid,mon2:3301");
    (void)assert_finds_all("mon1,mon1:1,mon1:2,mon1:3,mon1:4,mon1:5,mon1:6,mon1:7,mon2:3301");
}

static void test_a_fence_needs_only_a_quorum(void **state)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct ceph_access access = assert_finds_all(ADDRESSES);
    assert_int_equal(ceph_client_open(&client, &access, CEPH_SCOPE_IMAGES, NULL), 0);
    assert_int_equal(ceph_fence_client(&client, "[::1]:0/7", NULL), 0);
}

static void test_a_wrong_key_is_named(void **state)
{
    struct error err = {0};
    assert_int_not_equal(probe(ADDRESSES, WRONG_KEY, &err), 0);
    assert_non_null(strstr(err.text, "the key"));
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_working_monitor_leads_to_all),
        cmocka_unit_test(test_a_fence_needs_only_a_quorum),
        cmocka_unit_test(test_a_wrong_key_is_named),
    };
    if (getenv("TEST_CEPH_KEY") == NULL) {
        (void)execl("/bin/sh", "sh", "-c", "exec \"${srcdir:-.}/tests/unit/storage/with-ceph\" --three-monitors \"$0\"",
                    argv[0], NULL);
        return 1;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
