/* SPDX-License-Identifier: Apache-2.0 */
/* Typed events: the catalog, the renderer, what the state stores, and what is recovered from untyped events. */
#include "consensus/events/event.h"

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/command.h"
#include "consensus/events/event_template.h"
#include "consensus/events/legacy_template.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/support/cluster_scribe.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/event_sample.h"
#include "tests/unit/support/unit.h"

#define SAMPLES         100u /* of each message */
#define RANDOM_COMMANDS 4000u

static bool render(const char *template, const struct event_arguments *given, char ret_text[ERROR_TEXT_SIZE])
{
    Drover__EventArguments arguments;
    event_arguments_borrow(given, &arguments);
    return event_template_render(template, &arguments, ret_text);
}

static void assert_renders(const char *template, const struct event_arguments *arguments, const char *expected)
{
    char text[ERROR_TEXT_SIZE];
    assert_true(render(template, arguments, text));
    assert_string_equal(text, expected);
}

/* Each one alone, so that those in rarely taken branches count, too. */
static bool has_known_placeholders(const char *template)
{
    char alone[ERROR_TEXT_SIZE], text[ERROR_TEXT_SIZE];
    bool known = event_template_render(template, NULL, text);
    for (const char *at = strchr(template, '{'); known && at != NULL; at = strchr(at + 1, '{')) {
        (void)snprintf(alone, sizeof(alone), "%.*s", (int)strcspn(at + 1, "=?*}"), at + 1);
        bool of_item =
            alone[0] == '\0'
                ? strstr(template, "{names*") != NULL
                : strstr(template, "{changes*") != NULL &&
                      protobuf_c_message_descriptor_get_field_by_name(&drover__event_change__descriptor, alone) != NULL;
        (void)snprintf(alone, sizeof(alone), "%.*s}", (int)strcspn(at, "=?*}"), at);
        known = of_item || event_template_render(alone, NULL, text);
    }
    return known;
}

static void test_every_placeholder_is_an_argument(void **state)
{
    assert_false(has_known_placeholders("{vm?{hots}}"));
    assert_false(has_known_placeholders("{vm?{bytes:siez}}"));
    assert_false(has_known_placeholders("{vm?open"));
    for (uint32_t message = 0; message < EVENT_MESSAGES_MAX; message++) {
        const struct event_row *row = event_row(message);
        if (row != NULL && !has_known_placeholders(row->template)) {
            fail_msg("the template of %s is faulty", row->name);
        }
        for (uint32_t level = 0; level < EVENT_TYPED_LEVEL && legacy_template(level, message) != NULL; level++) {
            assert_true(has_known_placeholders(legacy_template(level, message)));
        }
    }
}

static void test_the_struct_has_every_field_of_the_message(void **state)
{
#define NAME(name) #name,
    static const char *const names[] = {EVENT_TEXT_ARGUMENTS(NAME) EVENT_NUMBER_ARGUMENTS(NAME)
                                            EVENT_FLAG_ARGUMENTS(NAME) "names",
                                        "changes", "options", "why"};
    assert_int_equal(sizeof(names) / sizeof(names[0]), drover__event_arguments__descriptor.n_fields);
}

/* The frozen templates depend on these results. */
static void test_syntax_and_formatters_never_change(void **state)
{
    char *names[] = {(char *)"a", (char *)"b"};
    Drover__UpdateOptions options = DROVER__UPDATE_OPTIONS__INIT;
    options.security = options.two_hosts = options.stop_vms = options.no_drill = true;
    options.try_days = 3;
    options.debian = 13;
    assert_renders("{vm:2} {host?x|y}{vm?z} {count=1?day|days}", EVENT_ARGUMENTS(.vm = "web", .count = 1), "we yz day");
    assert_renders("{names=2?two} {names*'{}'|, }", EVENT_ARGUMENTS(.names = names, .name_count = 2), "two 'a', 'b'");
    assert_renders("{bytes:size} {bytes:mib} {previous_bytes:size}",
                   EVENT_ARGUMENTS(.bytes = UINT64_C(123456) << 20, .previous_bytes = UINT64_C(1536) << 20),
                   "120 GiB 123456 1536 MiB");
    assert_renders("{bytes:some_size}, {previous_bytes:some_size}",
                   EVENT_ARGUMENTS(.bytes = 128u << 10, .previous_bytes = 1u << 20), "less than 1 MiB, 1 MiB");
    assert_renders("{count:seconds} {count:seconds_rounded} {count:seconds_up} {count:minutes_up} {count:thousandths}",
                   EVENT_ARGUMENTS(.count = 60499), "60 60 61 2 60.4");
    assert_renders("{minute:clock} {unix_ms:time} {unix_ms:date}", EVENT_ARGUMENTS(.minute = 65, .unix_ms = 86461000),
                   "01:05 1970-01-02 00:01:01 UTC 1970-01-02");
    assert_renders("{options:command}", EVENT_ARGUMENTS(.options = &options),
                   "drover cluster update --security --debian 13 --try-days 3 --stop-vms --no-drill --two-hosts");
    assert_renders("{count:ms_rounded} {bytes:ms_rounded}", EVENT_ARGUMENTS(.count = 9960, .bytes = 149), "10.0 0.1");
    assert_renders("{reason} {reason:2}", EVENT_ARGUMENTS(.reason = "\n\xc3\xa9"), " \xc3\xa9  ?");
}

static void test_typed_events_keep_the_epoch_of_level_2(void **state)
{
    uint64_t seed = 1;
    for (uint32_t i = 0; i < EVENT_MESSAGES_MAX * SAMPLES; i++) {
        uint32_t message = i / SAMPLES;
        if (legacy_template(2, message) == NULL) {
            continue;
        }
        struct event_sample sample;
        struct event_draft typed, untyped;
        event_sample_fill(&sample, &seed);
        event_draft_init(&typed, EVENT_TYPED_LEVEL, message, &sample.arguments);
        event_draft_init(&untyped, 2, message, &sample.arguments);
        assert_int_equal(event_epoch(&typed.event), untyped.event.epoch);
    }
}

static void test_arguments_are_recovered_from_untyped_events(void **state)
{
    static const char *const actions[] = {"start", "stop", "pause", "kill", "restart", "reset"};
    struct event_draft draft;
    struct legacy_event_storage storage;
    for (uint32_t i = 0; i < 3 * 6; i++) {
        event_draft_init(&draft, i / 6, i % 6 < 4 ? EVENT_VM_WANTED : EVENT_VM_RESTART_WANTED,
                         EVENT_ARGUMENTS(.vm = "reset", .action = actions[i % 6]));
        assert_string_equal(event_read(&draft.event, &storage)->action, actions[i % 6]);
    }
    event_draft_init(&draft, 2, EVENT_MIGRATION_DONE, EVENT_ARGUMENTS(.vm = "web", .source = "n1", .target = "n2"));
    assert_string_equal(event_read(&draft.event, &storage)->source, "n1");
    assert_string_equal(event_read(&draft.event, &storage)->target, "n2");

    Drover__UpdateOptions options = DROVER__UPDATE_OPTIONS__INIT;
    options.stop_vms = true;
    options.try_days = 7;
    event_draft_init(&draft, 2, EVENT_UPDATE_STOPPED, EVENT_ARGUMENTS(.reason = "why", .options = &options));
    assert_int_equal(draft.event.epoch, 0x709);
    const Drover__EventArguments *found = event_read(&draft.event, &storage);
    assert_true(found->options->stop_vms && !found->options->security && found->options->try_days == 7);
    assert_string_equal(found->reason, "why");
    event_draft_init(&draft, 2, EVENT_UPDATE_CHECK_FAILED, EVENT_ARGUMENTS(.reason = "why"));
    assert_null(event_read(&draft.event, &storage)->options);
}

static bool is_web(const void *owner, const char *name)
{
    return strcmp(name, "web") == 0;
}

static void test_other_vms_are_found_in_arguments_and_reasons(void **state)
{
    struct event_draft draft;
    for (uint32_t level = 2; level <= EVENT_TYPED_LEVEL; level++) {
        event_draft_init(&draft, level, EVENT_VM_WAITING, EVENT_ARGUMENTS(.vm = "web", .reason = "VM 'web' is large"));
        assert_true(event_names_only(&draft.event, is_web, NULL));
        event_draft_init(&draft, level, EVENT_VM_WAITING, EVENT_ARGUMENTS(.vm = "web", .reason = "VM 'db' is there"));
        assert_false(event_names_only(&draft.event, is_web, NULL));
        event_draft_init(&draft, level, EVENT_VM_WAITING, EVENT_ARGUMENTS(.vm = "db"));
        assert_false(event_names_only(&draft.event, is_web, NULL));
    }
}

static int propose(struct world *world, struct event_draft *draft)
{
    Drover__Command command = event_draft_command(draft);
    return world_apply(world, &command);
}

static void test_a_proposed_event_is_cleaned_and_bounded(void **state)
{
    struct world *world = *state;
    struct event_draft draft;
    char reason[EVENT_ARGUMENTS_BYTES_MAX] = "a\nb\xff";
    event_draft_init(&draft, EVENT_TYPED_LEVEL, EVENT_VM_NOTICE, EVENT_ARGUMENTS(.vm = "web", .reason = reason));
    assert_int_equal(propose(world, &draft), 0);
    const Drover__ClusterState *view = cluster_state_view(world->state);
    assert_string_equal(view->events[view->n_events - 1]->arguments->reason, "a b?");

    memset(reason, 'x', sizeof(reason) / 2);
    assert_int_equal(propose(world, &draft), 0);
    assert_int_equal(strlen(view->events[view->n_events - 1]->arguments->reason), ERROR_TEXT_SIZE - 1);
    assert_int_equal(strlen(world_event_text(world, "vm.notice")), ERROR_TEXT_SIZE - 1);
    memset(reason, 'x', sizeof(reason) - 1);
    assert_int_equal(propose(world, &draft), DROVER_ELIMIT);

    draft.event.arguments = NULL;
    draft.event.message = 100000; /* of a newer release */
    assert_int_equal(propose(world, &draft), 0);
    assert_string_equal(world_event_text(world, "vm.notice"), "vm.notice");
}

static void test_a_level_3_state_holds_no_event_text(void **state)
{
    struct world *world = *state;
    struct scribe scribe = {.random = 3};
    bool seen[EVENT_MESSAGES_MAX] = {false};
    unsigned messages = 0;
    const Drover__ClusterState *view = cluster_state_view(world->state);
    for (unsigned i = 0; i < RANDOM_COMMANDS; i++) {
        CLEANUP(buffer_done) struct buffer encoded = {0};
        struct apply_result result;
        scribe_write(&scribe, view, 1000 + i * 10);
        if (scribe.command.what_case != DROVER__COMMAND__WHAT_EVENT_ADD) { /* the scribe proposes untyped ones */
            assert_int_equal(command_encode(&scribe.command, &encoded), 0);
            assert_int_equal(
                cluster_state_apply(world->state, view->applied_index + 1, encoded.data, encoded.size, &result), 0);
        }
    }
    for (size_t i = 0; i < view->n_events; i++) {
        const Drover__Event *event = view->events[i];
        assert_string_equal(event->text, "");
        assert_non_null(event_row(event->message));
        assert_string_equal(event->kind, event_row(event->message)->kind);
        messages += !seen[event->message];
        seen[event->message] = true;
    }
    assert_true(messages >= 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_placeholder_is_an_argument),
        cmocka_unit_test(test_the_struct_has_every_field_of_the_message),
        cmocka_unit_test(test_syntax_and_formatters_never_change),
        cmocka_unit_test(test_typed_events_keep_the_epoch_of_level_2),
        cmocka_unit_test(test_arguments_are_recovered_from_untyped_events),
        cmocka_unit_test(test_other_vms_are_found_in_arguments_and_reasons),
        cmocka_unit_test_setup_teardown(test_a_proposed_event_is_cleaned_and_bounded, world_setup_vm, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_level_3_state_holds_no_event_text, world_setup_vm, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
