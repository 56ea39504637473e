/* SPDX-License-Identifier: Apache-2.0 */
/* Text as Debian 12's and 13's kernels and tools write it, and text that makes no sense. */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/storage_text.h"

static const char proc_drbd[] =
    "version: 8.4.11 (api:1/proto:86-101)\n"
    "srcversion: 38031647EEF756E2E7AF5CF \n"
    "\n"
    " 1: cs:Unconfigured\n"
    "\n"
    "10000: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n"
    "    ns:0 nr:2204 dw:10140 dr:0 al:0 bm:0 lo:0 pe:3 ua:4107 ap:0 ep:1 wo:f oos:62476\n"
    "\t[>...................] sync'ed:  6.3% (62476/64680)K\n"
    "\tfinish: 0:00:52 speed: 1,100 (1,100) want: 1,800 K/sec\n"
    "10001: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s-----\n"
    "    ns:4 nr:0 dw:4 dr:0 al:9 bm:0 lo:0 pe:0 ua:0 ap:1 ep:1 wo:d oos:0\n"
    "10002: cs:StandAlone ro:Primary/Unknown ds:Consistent/DUnknown   s-----\n"
    "    ns:0 nr:0 dw:0 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:265984\n";

static void test_each_device_of_the_kernel_is_read(void **state)
{
    const char *at = proc_drbd;
    struct drbd_state seen;
    (void)state;
    assert_true(drbd_state_next(&at, &seen));
    assert_int_equal(seen.minor, 1);
    assert_false(seen.configured);

    assert_true(drbd_state_next(&at, &seen));
    assert_int_equal(seen.minor, 10000);
    assert_int_equal(seen.link, DRBD_LINK_CONNECTED);
    assert_true(seen.copying && !seen.primary && seen.peer_primary && !seen.suspended);
    assert_int_equal(seen.disk, DRBD_DISK_INCONSISTENT);
    assert_int_equal(seen.peer_disk, DRBD_DISK_UP_TO_DATE);
    assert_int_equal(seen.differs_bytes, 62476 * 1024);
    assert_int_equal(seen.pending, 3);
    assert_int_equal(seen.unanswered, 4107);
    assert_false(seen.skips_flushes);

    assert_true(drbd_state_next(&at, &seen));
    assert_int_equal(seen.minor, 10001);
    assert_int_equal(seen.link, DRBD_LINK_WAITS);
    assert_true(seen.primary && seen.suspended && !seen.copying && seen.skips_flushes);
    assert_int_equal(seen.peer_disk, DRBD_DISK_UNKNOWN);

    assert_true(drbd_state_next(&at, &seen));
    assert_int_equal(seen.link, DRBD_LINK_ALONE);
    assert_true(seen.suspended); /* it has no protocol, and a blank more */
    assert_int_equal(seen.disk, DRBD_DISK_CONSISTENT);
    assert_int_equal(seen.differs_bytes, 265984 * 1024);
    assert_false(drbd_state_next(&at, &seen));
}

static void test_the_target_of_a_verification_is_told_from_its_source(void **state)
{
    const char *at = "10000: cs:VerifyS ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                     "10001: cs:VerifyT ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n";
    struct drbd_state seen;
    (void)state;
    assert_true(drbd_state_next(&at, &seen) && seen.verifying && !seen.verify_target);
    assert_true(drbd_state_next(&at, &seen) && seen.verifying && seen.verify_target);
}

static void test_a_lost_link_strands_writes_until_it_is_closed(void **state)
{
    static const struct {
        const char *link, *role;
        char flag;
        unsigned pending;
        bool strands;
    } cases[] = {
        {"NetworkFailure", "Primary", 'r', 0, true},    {"Timeout", "Primary", 's', 4, true},
        {"NetworkFailure", "Secondary", 'r', 4, false}, {"Disconnecting", "Primary", 'r', 4, false},
        {"WFConnection", "Primary", 'r', 4, true},      {"StandAlone", "Primary", 'r', 4, true},
        {"WFConnection", "Primary", 'r', 0, false},     {"WFConnection", "Primary", 's', 4, true},
        {"SyncSource", "Primary", 'r', 4, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[200];
        const char *at = text;
        struct drbd_state seen;
        (void)snprintf(text, sizeof(text), "10000: cs:%s ro:%s/Unknown ds:UpToDate/Inconsistent C %c-----\n lo:0 pe:%u ua:0 oos:0\n",
                       cases[i].link, cases[i].role, cases[i].flag, cases[i].pending);
        assert_true(drbd_state_next(&at, &seen));
        assert_int_equal(drbd_state_strands_writes(&seen), cases[i].strands);
    }
}

static void test_a_mirror_fails_although_it_counts_all_regions(void **state)
{
    struct mirror_status seen;
    (void)state;
    assert_true(mirror_status_read("2 253:5 253:6 10/640 1 AA 1 core", &seen) && !seen.failed);
    assert_true(seen.copied == 10 && seen.regions == 640);
    assert_string_equal(seen.source, "253:5");
    assert_true(mirror_status_read("2 253:5 253:6 640/640 1 SA 1 core", &seen) && seen.failed);
    assert_true(mirror_status_read("2 253:5 253:6 3/640 1 AD 1 core", &seen) && seen.failed);
    assert_false(mirror_status_read("2 253:5 253:6 0/0 1 AA 1 core", &seen));
    assert_false(mirror_status_read("", &seen));
}

static void test_copies_are_alike_only_while_nobody_writes_elsewhere(void **state)
{
    struct drbd_state seen = {.link = DRBD_LINK_CONNECTED, .disk = DRBD_DISK_UP_TO_DATE, .peer_disk = DRBD_DISK_UP_TO_DATE};
    (void)state;
    assert_true(drbd_state_alike(&seen, false));
    seen.peer_primary = true;
    assert_false(drbd_state_alike(&seen, false));
    assert_true(drbd_state_alike(&seen, true)); /* this host has the VM, and lets its writes wait */
    seen.copying = true;
    assert_false(drbd_state_alike(&seen, true));
}

/* Cut anywhere, it says what it has said so far, or nothing. */
static void test_text_that_ends_too_early_does_no_harm(void **state)
{
    (void)state;
    for (size_t length = 0; length < sizeof(proc_drbd); length++) {
        char *text = strndup(proc_drbd, length); /* its end is where a sanitizer sees it */
        const char *at = text;
        struct drbd_state seen;
        size_t count = 0;
        while (drbd_state_next(&at, &seen)) {
            count++;
        }
        assert_true(count <= 4);
        free(text);
    }
}

static void test_only_version_8_4_is_known(void **state)
{
    (void)state;
    assert_true(drbd_version_known(proc_drbd));
    assert_false(drbd_version_known("version: 9.2.8 (api:2/proto:86-122)\n"));
    assert_false(drbd_version_known(""));
}

static void test_volumes_are_read_without_lvms_blanks(void **state)
{
    const char *at = "  drover-00000000000000aa|813694976\n  pool|1916796928\nnonsense\n  x|y\n";
    struct volume_line line;
    (void)state;
    assert_true(volume_line_next(&at, &line));
    assert_string_equal(line.name, "drover-00000000000000aa");
    assert_int_equal(line.size_bytes, 813694976);
    assert_true(volume_line_next(&at, &line));
    assert_string_equal(line.name, "pool");
    assert_false(volume_line_next(&at, &line));
}

static void test_a_pool_tells_how_full_it_is(void **state)
{
    struct thin_pool_status status;
    (void)state;
    assert_true(thin_pool_status_read(
        "1 420/4096 146/29248 - rw discard_passdown queue_if_no_space - 1024 ", &status));
    assert_int_equal(status.metadata_used, 420);
    assert_int_equal(status.data_total, 29248);
    assert_false(status.full || status.read_only || status.failed);
    assert_true(thin_pool_status_read(
        "1 420/4096 29248/29248 - out_of_data_space discard_passdown queue_if_no_space - 1024 ",
        &status));
    assert_true(status.full);
    assert_true(thin_pool_status_read("Fail", &status));
    assert_true(status.failed);
    assert_false(thin_pool_status_read("1 420/0 1/0 -", &status));
    assert_false(thin_pool_status_read("", &status));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_device_of_the_kernel_is_read),
        cmocka_unit_test(test_the_target_of_a_verification_is_told_from_its_source),
        cmocka_unit_test(test_a_lost_link_strands_writes_until_it_is_closed),
        cmocka_unit_test(test_a_mirror_fails_although_it_counts_all_regions),
        cmocka_unit_test(test_copies_are_alike_only_while_nobody_writes_elsewhere),
        cmocka_unit_test(test_text_that_ends_too_early_does_no_harm),
        cmocka_unit_test(test_only_version_8_4_is_known),
        cmocka_unit_test(test_volumes_are_read_without_lvms_blanks),
        cmocka_unit_test(test_a_pool_tells_how_full_it_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
