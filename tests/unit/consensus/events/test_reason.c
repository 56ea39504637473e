/* SPDX-License-Identifier: Apache-2.0 */
/* A reason reads and classifies alike, whether it was stored as a frozen sentence or with a code. */
#include "consensus/events/reason.h"

#include <string.h>

#include "consensus/events/event.h"
#include "consensus/events/problem.h"
#include "consensus/events/refusal.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/unit.h"

#define STORED(draft) (&(const struct reason){.text = (draft).text, .coded = (draft).coded})

static void assert_reads_alike(const struct reason *reason)
{
    struct reason_draft frozen, coded;
    reason_draft_init(&frozen, REASON_CODED_LEVEL - 1, reason);
    reason_draft_init(&coded, REASON_CODED_LEVEL, reason);
    assert_null(frozen.coded);
    assert_string_equal(coded.text, coded.coded->code);
    assert_int_equal(strspn(coded.text, "abcdefghijklmnopqrstuvwxyz0123456789_"), strlen(coded.text));
    assert_string_equal(REASON_SHOWN(STORED(coded)), REASON_SHOWN(STORED(frozen)));
}

static void test_every_reason_with_a_twin_reads_alike_at_both_levels(void **state)
{
#define SKIP(name, text)
    static const enum reason_code codes[] = {REASON_CATALOG(SKIP, REASON_ENUM_ROW, REASON_ENUM_SAME)};
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        assert_reads_alike(&(struct reason){.code = codes[i], .arguments = {"a", "b%s", "c"}});
    }
    assert_reads_alike(REASON_WITH(SELFTEST_NO_STORAGE, "n1", LEGACY_REFUSAL_HOST_UNFIT_7));
}

static void test_every_refusal_with_a_twin_reads_alike_at_both_levels(void **state)
{
    for (unsigned message = 1; refusal_row(message) != NULL && refusal_row(message)->frozen != NULL; message++) {
        struct error err = {.reason = refusal_row(message)->reason, .detail.message = message};
        for (char value[] = "1"; value[0] < '7'; value[0]++) {
            error_argument_add(&err.detail, "", value);
        }
        (void)error_render(refusal_row(message)->frozen, &err.detail, err.text);
        assert_reads_alike(REASON_REFUSAL(&err));
    }
    struct error err = {.stored = true};
    (void)refusal_set(&err, REFUSAL(HOST_UNAVAILABLE), "n1", LEGACY_REFUSAL_HOST_UNAVAILABLE_PART);
    assert_reads_alike(REASON_REFUSAL(&err));
}

static void test_a_refusal_is_stored_with_its_field_and_clean_arguments(void **state)
{
    struct error err = {.stored = true};
    struct reason_draft draft;
    (void)refusal_set(&err, REFUSAL(KERNEL_PATH_INVALID), "a\n\xff");
    reason_draft_init(&draft, REASON_CODED_LEVEL, REASON_REFUSAL(&err));
    assert_string_equal(draft.coded->code, "kernel_path_invalid");
    assert_string_equal(draft.coded->field, "kernel");
    assert_int_equal(draft.coded->n_arguments, 1);
    assert_string_equal(draft.coded->arguments[0]->value, "a ?");
}

static void test_a_new_refusal_needs_no_twin(void **state)
{
    struct error err = {.stored = true};
    (void)refusal_set(&err, REFUSAL(KEPT_REPLICA_DISPUTED), "db", "n1");
    assert_string_equal(REASON_SHOWN(REASON_REFUSAL(&err)), err.text);
}

static void test_no_word_of_an_unlisted_refusal_is_stored(void **state)
{
    struct error err = {.stored = true};
    struct reason_draft draft;
    (void)error_refuse(&err, DROVER_EINUSE, "not_listed", "it %s", "may be reworded");
    reason_draft_init(&draft, REASON_CODED_LEVEL, REASON_REFUSAL(&err));
    assert_int_equal(draft.coded->n_arguments, 0);
    assert_string_equal(REASON_SHOWN(STORED(draft)), "not_listed");
}

static void test_reasons_are_recognised_and_compared_at_both_levels(void **state)
{
    for (uint32_t level = REASON_CODED_LEVEL - 1; level <= REASON_CODED_LEVEL; level++) {
        struct reason_draft draft;
        reason_draft_init(&draft, level, REASON(BACKUP_CANCELLED_WITH_DATA));
        assert_true(reason_is(STORED(draft), REASON_BACKUP_CANCELLED_WITH_DATA));
        reason_draft_init(&draft, level, REASON(BACKUP_CANCELLED));
        assert_false(reason_is(STORED(draft), REASON_BACKUP_CANCELLED_WITH_DATA));
        reason_draft_init(&draft, level, REASON_WITH(HOST_PROBLEM, "n1", "a\tb"));
        assert_true(reason_equal(level, STORED(draft), REASON_WITH(HOST_PROBLEM, "n1", "a\tb")));
        assert_false(reason_equal(level, STORED(draft), REASON_WITH(HOST_PROBLEM, "n1", "c")));
    }
}

static void test_a_problems_words_count_only_without_a_code(void **state)
{
    assert_true(problem_is(PROBLEM(UNSPECIFIED), "Connection refused", PROBLEM(CONNECTION_REFUSED)));
    assert_false(problem_is(PROBLEM(OTHER), "no host refused.example", PROBLEM(CONNECTION_REFUSED)));
    assert_true(problem_is(PROBLEM(INTERRUPTED), "reworded", PROBLEM(INTERRUPTED)));
    assert_int_equal(problem_code_at(REASON_CODED_LEVEL - 1, PROBLEM(INTERRUPTED)), PROBLEM(UNSPECIFIED));
    assert_int_equal(problem_code_at(REASON_CODED_LEVEL, (Drover__ProblemCode)9000), PROBLEM(OTHER));
}

static bool is_other(const void *hidden, const char *vm_name)
{
    return strcmp(hidden, vm_name) != 0;
}

static void test_an_event_names_the_guests_of_its_reason(void **state)
{
    struct error err = {.stored = true};
    (void)refusal_set(&err, REFUSAL(ROOT_DISK_MISSING), "secret");
    const struct reason *reasons[] = {REASON_REFUSAL(&err), REASON_WITH(HOST_PROBLEM, "n1", "VM 'secret' has it")};
    for (size_t i = 0; i < 2; i++) {
        struct reason_draft why;
        struct event_draft draft;
        reason_draft_init(&why, REASON_CODED_LEVEL, reasons[i]);
        event_draft_init(&draft, REASON_CODED_LEVEL, EVENT_VM_SPEC_KEPT,
                         EVENT_ARGUMENTS(.vm = "web", .reason = why.text));
        draft.arguments.coded_reason = &why.wire.message;
        assert_false(event_names_only(&draft.event, is_other, "secret"));
        assert_true(event_names_only(&draft.event, is_other, "db"));
    }
}

static void raise_level(struct world *world)
{
    uint64_t host_ids[] = {1, 2, 3};
    Drover__ClusterLevel order = DROVER__CLUSTER_LEVEL__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.level = REASON_CODED_LEVEL;
    order.host_ids = host_ids;
    order.n_host_ids = 3;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_LEVEL;
    command.cluster_level = &order;
    assert_done(world_apply(world, &command));
}

static void test_records_of_both_levels_stand_side_by_side(void **state)
{
    struct world *world = *state;
    world->level = REASON_CODED_LEVEL - 1;
    world_hosts(world, 3);
    uint64_t early = world_running_vm(world, "early", 2, false), late = world_running_vm(world, "late", 3, false);
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    raise_level(world);
    assert_done(world_host_dead(world, 3, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));

    assert_string_equal(REASON_CODE(world_vm(world, early), last_error), "");
    assert_string_equal(REASON_CODE(world_vm(world, late), last_error), "vm_host_offline");
    assert_string_equal(REASON_TEXT(world_vm(world, early), last_error),
                        REASON_SHOWN(REASON_WITH(VM_HOST_OFFLINE, "host2", "host2", "host2")));
    assert_string_equal(REASON_TEXT(world_vm(world, late), last_error),
                        REASON_SHOWN(REASON_WITH(VM_HOST_OFFLINE, "host3", "host3", "host3")));

    assert_done(world_host_up(world, 3, "boot9", "run9"));
    assert_null(world_vm(world, late)->coded_last_error);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_reason_with_a_twin_reads_alike_at_both_levels),
        cmocka_unit_test(test_every_refusal_with_a_twin_reads_alike_at_both_levels),
        cmocka_unit_test(test_a_refusal_is_stored_with_its_field_and_clean_arguments),
        cmocka_unit_test(test_a_new_refusal_needs_no_twin),
        cmocka_unit_test(test_no_word_of_an_unlisted_refusal_is_stored),
        cmocka_unit_test(test_reasons_are_recognised_and_compared_at_both_levels),
        cmocka_unit_test(test_a_problems_words_count_only_without_a_code),
        cmocka_unit_test(test_an_event_names_the_guests_of_its_reason),
        cmocka_unit_test_setup_teardown(test_records_of_both_levels_stand_side_by_side, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
