/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"
#include "node-agent/storage/detach_evidence.h"

#define DEVICE(states)                                                                                                 \
    "version: 8.4.11\n\n10003: cs:Connected ro:Secondary/Primary ds:" states " C r-----\n    ns:0 oos:0\n"

static void put(const char *path, const char *text)
{
    assert_int_equal(file_replace(path, text, strlen(text), 0600, FILE_UNTIL_REBOOT), 0);
}

static enum replica_detach find_with(const char *states)
{
    put("states", states);
    return detach_evidence_find(".", "states", 3);
}

static void test_only_the_note_of_an_error_outlasts_a_boot(void **state)
{
    char folder[] = "/tmp/drover-evidence-XXXXXX", boot[64];
    (void)state;
    assert_non_null(mkdtemp(folder));
    assert_int_equal(chdir(folder), 0);
    assert_true(file_read_text("/proc/sys/kernel/random/boot_id", boot, sizeof(boot)) > 0);
    assert_int_equal(find_with(""), REPLICA_DETACH_NONE);

    put("minor-10003", boot);
    assert_int_equal(find_with(DEVICE("UpToDate/UpToDate")), REPLICA_DETACH_NONE);
    assert_int_equal(find_with(DEVICE("Negotiating/UpToDate")), REPLICA_DETACH_NONE);
    assert_int_equal(find_with(DEVICE("Failed/UpToDate")), REPLICA_DETACH_UNORDERED);
    assert_int_equal(find_with(DEVICE("Diskless/UpToDate")), REPLICA_DETACH_UNORDERED);
    assert_int_equal(find_with(""), REPLICA_DETACH_UNORDERED);

    put("minor-10003", "an earlier boot\n");
    assert_int_equal(find_with(""), REPLICA_DETACH_NONE);
    put("minor-10003.failed", "");
    assert_int_equal(find_with(DEVICE("UpToDate/UpToDate")), REPLICA_DETACH_IN_USE);
    assert_int_equal(find_with(""), REPLICA_DETACH_IN_USE);
    int gate = open("minor-10003.failed", O_RDONLY | O_CLOEXEC);
    assert_int_equal(flock(gate, LOCK_SH), 0);
    detach_evidence_clear(".", 3);
    assert_int_equal(find_with(""), REPLICA_DETACH_IN_USE);
    assert_int_equal(close(gate), 0);
    detach_evidence_clear(".", 3);
    assert_int_equal(find_with(""), REPLICA_DETACH_NONE);

    assert_int_equal(unlink("minor-10003") | unlink("states") | rmdir(folder), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_the_note_of_an_error_outlasts_a_boot)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
