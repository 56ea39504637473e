/* SPDX-License-Identifier: Apache-2.0 */
/* Frozen reasons and untyped events are shown in the present wording. */
#include "consensus/events/legacy_reason.c" /* NOLINT(bugprone-suspicious-include): every row of its tables is tried */

#include <stdio.h>

#include "consensus/events/event.h"
#include "consensus/events/legacy_template.h"
#include "tests/unit/support/event_sample.h"
#include "tests/unit/support/unit.h"

#define SAMPLES   40u /* of each message */
#define MUTATIONS 20000u

static void assert_shown(const char *stored, const char *expected)
{
    assert_string_equal(legacy_reason_text(stored, (char[ERROR_TEXT_SIZE]){0}), expected);
}

/* Each conversion gets another value. */
static const char *fill(const char *format, char ret_text[ERROR_TEXT_SIZE])
{
    struct output out = {.used = 0};
    unsigned count = 0;
    for (const char *percent = strchr(format, '%'); percent != NULL; percent = strchr(format, '%')) {
        const char value[] = {*conversion_end(percent) == 's' ? 'v' : '1', (char)('0' + count++)};
        put(&out, format, (size_t)(percent - format));
        put(&out, value, sizeof(value));
        format = conversion_rest(conversion_end(percent));
    }
    put(&out, format, strlen(format));
    assert_true(count <= VALUES_MAX);
    text_for_people(out.text, ret_text, ERROR_TEXT_SIZE);
    return ret_text;
}

static void test_every_frozen_sentence_is_shown_as_its_twin(void **state)
{
    const struct wording *tables[] = {sentences, decisions};
    char stored[ERROR_TEXT_SIZE], present[ERROR_TEXT_SIZE];
    for (size_t i = 0; i < 2; i++) {
        for (const struct wording *row = tables[i]; row->frozen != NULL; row++) {
            assert_shown(fill(row->frozen, stored), fill(row->present, present));
            assert_shown(present, present);
        }
    }
}

static void test_parts_and_lists_of_hosts_are_reworded(void **state)
{
    assert_shown("only one host can keep disk 'db' of 4 GiB (one copy is enough with '--copies 1'): 'n1' is not up; "
                 "'n2' says: lvm failed; no room; 'n3' has 1 GiB left",
                 "only one host can store disk 'db' of 4 GiB (use '--copies 1' for a single replica): 'n1' is not "
                 "online; 'n2' reports: lvm failed; no room; 'n3' has 1 GiB free");
    assert_shown(
        "no host that is up has a current copy of disk 'db' and the VM's other disks: see 'drover disk show db'",
        "no online host has an in-sync replica of disk 'db' and the VM's other disks: see 'drover disk show db'");
    assert_shown("a replicated disk needs two hosts with storage: host 'n1' has no storage for disks",
                 "a replicated disk needs two hosts with storage: host 'n1' has no disk storage");
}

static void test_a_users_text_is_never_reworded(void **state)
{
    static const char *const others[] = {
        "cannot open '/srv/it did not say why'", "cannot open '/a can keep disk 'b' of c: is not up'",
        "the guest said: vars goes with UEFI: give firmware uefi", "is not up", "vlan x: give 1 to 4094"};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        assert_shown(others[i], others[i]);
    }
    assert_shown("disk 'is not up' is given twice: name each disk once",
                 "disk 'is not up' is specified twice: list each disk once");
    assert_shown("vars 'it's %s: give': give an absolute path without '.' or '..'",
                 "vars 'it's %s: give': specify an absolute path without '.' or '..'");
}

static const char *shown(uint32_t level, uint32_t message, const struct event_arguments *arguments,
                         char ret_text[ERROR_TEXT_SIZE])
{
    struct event_draft draft;
    event_draft_init(&draft, level, message, arguments);
    if (event_text(&draft.event, ret_text) != ret_text) {
        fail_msg("%s is not recognised: %s", event_row(message)->name, draft.text);
    }
    return ret_text;
}

/* Texts that the templates print are not empty, and numbers are as large as real ones. */
static void sample_fill(struct event_sample *sample, uint64_t *seed)
{
    struct event_arguments *arguments = &sample->arguments;
    event_sample_fill(sample, seed);
#define LIMIT_NUMBER(name) arguments->name %= UINT64_C(1) << 46;
    EVENT_NUMBER_ARGUMENTS(LIMIT_NUMBER)
    sample->names[0] = sample->change.field = (char *)(uintptr_t)(arguments->last ? "nics" : "memory");
    arguments->part = "sda";
    arguments->unix_ms -= arguments->unix_ms % 1000;
    arguments->weekday %= 8;
    arguments->downtime_us -= arguments->downtime_us % 100; /* an untyped event stores tenths of a millisecond */
}

static void test_an_untyped_event_reads_like_a_typed_one(void **state)
{
    char typed[ERROR_TEXT_SIZE], untyped[ERROR_TEXT_SIZE];
    uint64_t seed = 1;
    for (uint32_t i = 0; i < EVENT_MESSAGES_MAX * SAMPLES; i++) {
        uint32_t message = i / SAMPLES;
        struct event_sample sample;
        if (legacy_template(2, message) != NULL) {
            sample_fill(&sample, &seed);
            if (message == EVENT_MIGRATION_DONE) {
                sample.arguments.address = ""; /* hosts report a migration's network only from level 3 */
                sample.arguments.percent = 0;  /* and its throttling from level 4 */
            }
            assert_string_equal(shown(2, message, &sample.arguments, untyped),
                                shown(EVENT_TYPED_LEVEL, message, &sample.arguments, typed));
            (void)shown(i % 2, message, &sample.arguments, untyped); /* these levels said less */
        }
    }
}

static void test_reasons_inside_events_are_reworded(void **state)
{
    char text[ERROR_TEXT_SIZE];
    for (uint32_t level = 0; level <= EVENT_TYPED_LEVEL; level++) {
        assert_string_equal(
            shown(level, EVENT_VM_SPEC_KEPT, EVENT_ARGUMENTS(.vm = "web", .reason = "a disk of it is missing"), text),
            "the specification of VM 'web' was not changed: one of its disks is missing");
        assert_string_equal(
            shown(level, EVENT_VM_ASSIGNED, EVENT_ARGUMENTS(.vm = "web", .host = "n1", .reason = "it is to run"), text),
            "VM 'web' is starting on host 'n1': a start was requested");
        assert_string_equal(shown(level, EVENT_VM_NOTICE, EVENT_ARGUMENTS(.vm = "web", .reason = "it is to run"), text),
                            "VM 'web': it is to run");
    }
}

static void test_cut_texts_and_long_lists_are_recognised(void **state)
{
    char typed[ERROR_TEXT_SIZE], untyped[ERROR_TEXT_SIZE], name[] = "a", *names[200];
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        names[i] = name;
    }
    const struct event_arguments *arguments =
        EVENT_ARGUMENTS(.disk = "the-disk-of-the-database", .host = "first-host-in-the-rack", .peer = "n2",
                        .device = "/dev/nvme0n1", .user = "ann", .recurring = true, .names = names, .name_count = 200,
                        .bytes = UINT64_C(10245) << 30 | 1 << 29);
    const uint32_t messages[] = {EVENT_REPLICA_UNREADABLE, EVENT_USER_GROUPS_SET, EVENT_STORAGE_SIZE};
    for (size_t i = 0; i < sizeof(messages) / sizeof(messages[0]); i++) {
        (void)shown(2, messages[i], arguments, untyped);
        (void)shown(EVENT_TYPED_LEVEL, messages[i], arguments, typed);
        typed[ERROR_TEXT_SIZE - 20] = untyped[ERROR_TEXT_SIZE - 20] = '\0'; /* what was cut is lost */
        assert_string_equal(untyped, typed);
    }
}

/* Cuts, changes a byte, or repeats a piece until the text is full: the worst case of a search with backtracking. */
static void mutate(char text[ERROR_TEXT_SIZE], uint64_t *seed)
{
    (void)event_sample_number(seed);
    size_t length = strlen(text), at = (size_t)(*seed >> 32) % (length + 1), piece = 1 + (size_t)(*seed >> 48) % 12;
    if (*seed >> 62 == 0) {
        text[at] = '\0';
    } else if (*seed >> 62 == 1 && at >= piece) {
        size_t tail = *seed >> 61 & 1 ? length - at : 0, end = ERROR_TEXT_SIZE - 1 - tail;
        memmove(text + end, text + at, tail);
        for (size_t i = at; i < end; i++) {
            text[i] = text[i - piece];
        }
        text[ERROR_TEXT_SIZE - 1] = '\0';
    } else if (at < length) {
        text[at] = "' :;,%{|}9(\xff"[piece - 1];
    }
}

static void test_mutated_texts_are_kept_or_shown_as_one_line(void **state)
{
    uint64_t seed = 2;
    char stored[ERROR_TEXT_SIZE], buffer[ERROR_TEXT_SIZE];
    for (uint32_t i = 0; i < MUTATIONS; i++) {
        struct event_sample sample;
        struct event_draft draft;
        uint32_t message = 1 + i % EVENT_HOST_STALL_ENDED;
        (void)fill(sentences[i % (sizeof(sentences) / sizeof(sentences[0]) - 1)].frozen, stored);
        mutate(stored, &seed);
        const char *text = legacy_reason_text(stored, buffer);
        assert_true(text == stored || text_line_valid(text));

        event_sample_fill(&sample, &seed);
        sample.arguments.reason = stored;
        event_draft_init(&draft, i % EVENT_TYPED_LEVEL, message, &sample.arguments);
        mutate(draft.text, &seed);
        text = event_text(&draft.event, buffer);
        assert_true(text == draft.text || text_line_valid(text));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_frozen_sentence_is_shown_as_its_twin),
        cmocka_unit_test(test_parts_and_lists_of_hosts_are_reworded),
        cmocka_unit_test(test_a_users_text_is_never_reworded),
        cmocka_unit_test(test_an_untyped_event_reads_like_a_typed_one),
        cmocka_unit_test(test_reasons_inside_events_are_reworded),
        cmocka_unit_test(test_cut_texts_and_long_lists_are_recognised),
        cmocka_unit_test(test_mutated_texts_are_kept_or_shown_as_one_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
