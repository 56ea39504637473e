/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "consensus/state/monitor/notify_events.h"
#include "node-agent/decide/monitor/notify_plan.h"
#include "node-agent/notify/notify_send.h"
#include "tests/unit/support/unit.h"

#define NOW_MS 1000000000u

struct fixture {
    Drover__ClusterState record;
    Drover__NotifyTarget target;
    Drover__Event events[40], *pointers[40];
};

static int setup(void **state)
{
    static struct fixture fixture;
    drover__cluster_state__init(&fixture.record);
    drover__notify_target__init(&fixture.target);
    fixture.target.mail_server = (char *)(uintptr_t) "smtp://mail.example.org";
    fixture.target.mail_to = (char *)(uintptr_t) "anna@example.org,otto@example.org";
    fixture.target.mail_from = (char *)(uintptr_t) "drover@example.org";
    fixture.target.since_index = 100;
    fixture.record.notify = &fixture.target;
    fixture.record.events = fixture.pointers;
    *state = &fixture;
    return 0;
}

static void happens(struct fixture *f, uint64_t index, const char *kind, uint64_t unix_ms, uint64_t epoch)
{
    Drover__Event *event = &f->events[f->record.n_events];
    drover__event__init(event);
    event->index = index;
    event->kind = (char *)(uintptr_t)kind;
    event->text = (char *)(uintptr_t) "something";
    event->unix_ms = unix_ms;
    event->epoch = epoch;
    f->pointers[f->record.n_events++] = event;
}

static void test_what_happens_together_is_told_once(void **state)
{
    struct fixture *f = *state;
    struct notify_news news;
    happens(f, 90, "host.dead", NOW_MS - 900000, 0); /* before anybody was named */
    happens(f, 101, "vm.started", NOW_MS, 0);
    assert_false(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    happens(f, 102, "host.dead", NOW_MS, 0);
    happens(f, 103, "vm.lost", NOW_MS + 500, 0);
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS + 1000, &news));
    assert_int_equal(news.wait_ms, NOTIFY_GATHER_MS - 1000);
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS + NOTIFY_GATHER_MS, &news));
    assert_int_equal(news.wait_ms, 0);
    assert_int_equal(news.count, 2);
    assert_int_equal(news.up_to, 103);
    assert_false(notify_plan(&f->record, NOTIFY_WEBHOOK, NOW_MS + NOTIFY_GATHER_MS, &news)); /* there is none */

    happens(f, 104, "notify.mail", NOW_MS + NOTIFY_GATHER_MS, 103); /* any leader sees it */
    assert_false(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS + 2 * NOTIFY_GATHER_MS, &news));
    happens(f, 105, "vm.panicked", NOW_MS + 2 * NOTIFY_GATHER_MS, 0);
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS + 3 * NOTIFY_GATHER_MS, &news));
    assert_int_equal(news.wait_ms, NOTIFY_PAUSE_MS - 2 * NOTIFY_GATHER_MS); /* no flood */
    assert_int_equal(news.count, 1);
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, 0, &news)); /* another leader's clock is behind */
    assert_true(news.wait_ms <= NOTIFY_PAUSE_MS);
    happens(f, 106, "ups.low", NOW_MS + 3 * NOTIFY_GATHER_MS, 0);
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS + 3 * NOTIFY_GATHER_MS, &news));
    assert_int_equal(news.wait_ms, 0);
}

static void test_a_host_that_is_reset_for_a_drill_wakes_nobody(void **state)
{
    struct fixture *f = *state;
    struct notify_news news;
    happens(f, 101, "update.reset", NOW_MS, 0);
    happens(f, 101, "update.cancelled", NOW_MS, 0); /* the drill comes to its end all the same */
    happens(f, 102, "host.suspect", NOW_MS, 0);
    happens(f, 103, "host.dead", NOW_MS, 0);
    happens(f, 104, "update.drill", NOW_MS, 0);
    assert_false(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    happens(f, 105, "host.up", NOW_MS, 0);
    assert_false(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    happens(f, 106, "host.dead", NOW_MS, 0); /* that is no drill any more */
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    assert_int_equal(news.count, 1);
    happens(f, 107, "update.reset", NOW_MS, 0);
    happens(f, 108, "host.dead", NOW_MS, 0);
    f->events[f->record.n_events - 1].host_id = 2; /* nor is another host's death */
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    assert_int_equal(news.count, 2);
}

static void test_a_subject_has_whole_words(void **state)
{
    char text[128];
    (void)state;
    assert_int_equal(notify_subject_size("it is short"), 11);
    (void)snprintf(text, sizeof(text), "%095d word more", 0);
    assert_int_equal(notify_subject_size(text), 100);
    (void)snprintf(text, sizeof(text), "%095d words more", 0);
    assert_int_equal(notify_subject_size(text), 95);
}

static void test_each_sick_part_is_told_and_its_end(void **state)
{
    struct fixture *f = *state;
    struct notify_news news;
    happens(f, 101, "host.sick", NOW_MS, 0);
    happens(f, 102, "host.sick", NOW_MS, 0);
    happens(f, 103, "host.well", NOW_MS, 0);
    happens(f, 104, "host.well", NOW_MS, 0);
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    assert_int_equal(news.count, 4);
}

static void test_what_has_passed_by_itself_is_not_told(void **state)
{
    struct fixture *f = *state;
    struct notify_news news;
    happens(f, 101, "host.suspect", NOW_MS, 0);
    f->events[0].host_id = 2;
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    happens(f, 102, "host.heard", NOW_MS + 1000, 0);
    f->events[1].host_id = 3;
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    f->events[1].host_id = 2;
    assert_false(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
}

static void test_one_way_tells_that_the_other_one_fails(void **state)
{
    struct fixture *f = *state;
    struct notify_news news;
    f->target.webhook = (char *)(uintptr_t) "https://chat.example.org/hooks/4711";
    assert_null(notify_events_trouble(&f->record, true));
    happens(f, 101, "notify.failed", NOW_MS, 0);
    f->events[0].text = (char *)(uintptr_t) "the mail server takes nothing, and is tried again";
    assert_ptr_equal(notify_events_trouble(&f->record, true), &f->events[0]);
    assert_null(notify_events_trouble(&f->record, false));
    assert_true(notify_plan(&f->record, NOTIFY_WEBHOOK, NOW_MS, &news));
    assert_false(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    happens(f, 102, "notify.webhook", NOW_MS, 101);
    assert_false(notify_plan(&f->record, NOTIFY_WEBHOOK, NOW_MS, &news));
    assert_non_null(notify_events_trouble(&f->record, true));
    f->record.n_events--;
    happens(f, 102, "notify.mail", NOW_MS, 90); /* before anybody was told */
    assert_null(notify_events_trouble(&f->record, true));
    assert_false(notify_plan(&f->record, NOTIFY_WEBHOOK, NOW_MS, &news));
    f->record.n_events--;
    f->target.since_index = 101; /* another server was named */
    assert_null(notify_events_trouble(&f->record, true));
}

static void test_the_end_of_what_was_told_is_told(void **state)
{
    struct fixture *f = *state;
    struct notify_news news;
    happens(f, 101, "vm.started", NOW_MS, 0); /* ends nothing */
    happens(f, 102, "backup.failed", NOW_MS, 0);
    happens(f, 103, "host.suspect", NOW_MS, 0);
    f->events[0].vm_id = f->events[1].vm_id = 7;
    f->events[2].host_id = 2;
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    assert_int_equal(news.count, 2);
    happens(f, 104, "notify.mail", NOW_MS, 103);
    happens(f, 105, "backup.done", NOW_MS, 0);
    f->events[4].vm_id = 8; /* another VM's */
    assert_false(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    happens(f, 106, "backup.done", NOW_MS, 0);
    f->events[5].vm_id = 7;
    happens(f, 107, "host.heard", NOW_MS, 0);
    f->events[6].host_id = 2;
    happens(f, 108, "backup.done", NOW_MS, 0); /* the night after */
    f->events[7].vm_id = 7;
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    assert_int_equal(news.count, 2);
    assert_int_equal(news.up_to, 107);
}

static void test_failures_are_tried_again_more_rarely(void **state)
{
    (void)state;
    for (unsigned i = 1; i < 6; i++) {
        assert_int_equal(notify_again_ms(i + 1), 2 * notify_again_ms(i));
    }
    assert_int_equal(notify_again_ms(1000), notify_again_ms(7));
}

static void test_a_host_without_a_leader_tells_that_once(void **state)
{
    struct notify_alone alone = {0};
    (void)state;
    assert_false(notify_alone_look(&alone, false, 1000));
    assert_false(notify_alone_look(&alone, false, 1000 + NOTIFY_ALONE_MS - 1));
    assert_false(notify_alone_look(&alone, true, 1000 + NOTIFY_ALONE_MS));
    assert_false(notify_alone_look(&alone, false, 2000 + NOTIFY_ALONE_MS));
    assert_true(notify_alone_look(&alone, false, 2000 + 2 * NOTIFY_ALONE_MS));
    assert_false(notify_alone_look(&alone, false, 2000 + 9 * NOTIFY_ALONE_MS));
}

static void test_texts_of_guests_stay_text(void **state)
{
    struct fixture *f = *state;
    const struct notify_message mail = {.by_mail = true, .subject = "Drover: a\r\nBcc: x@y \xc3\xa4", .text = "one\ntwo \xc3\xa4\n", .limit_s = 60};
    const struct notify_message hook = {.subject = "say \"it\"", .text = "one\n", .limit_s = 60};
    struct buffer out = {0};
    assert_int_equal(notify_send_settings(&f->target, &mail, &out), 0);
    assert_int_equal(notify_send_body(&f->target, &mail, &out), 0);
    assert_int_equal(buffer_append(&out, "", 1), 0);
    const char *text = (const char *)out.data;
    assert_non_null(strstr(text, "mail-rcpt = \"anna@example.org\"\nmail-rcpt = \"otto@example.org\"\n"));
    assert_non_null(strstr(text, "Subject: Drover: a  Bcc: x@y ??\r\n"));
    assert_non_null(strstr(text, "\r\n\r\none\r\ntwo \xc3\xa4\r\n"));
    buffer_done(&out);
    assert_int_equal(notify_send_body(&f->target, &hook, &out), 0);
    assert_int_equal(buffer_append(&out, "", 1), 0);
    assert_string_equal((const char *)out.data, "{\"text\":\"say \\\"it\\\"\\none\\n\"}");
    buffer_done(&out);
}

static void test_a_password_may_have_any_sign(void **state)
{
    struct fixture *f = *state;
    const struct notify_message mail = {.by_mail = true, .subject = "s", .text = "t\n", .limit_s = 60};
    struct buffer out = {0};
    f->target.mail_user = (char *)(uintptr_t) "anna";
    f->target.mail_password = (char *)(uintptr_t) "a b\"c\\d";
    assert_int_equal(notify_send_settings(&f->target, &mail, &out), 0);
    assert_int_equal(buffer_append(&out, "", 1), 0);
    assert_non_null(strstr((const char *)out.data, "user = \"anna:a b\\\"c\\\\d\"\n"));
    buffer_done(&out);
}

static void assert_calls(struct fixture *f, const char *server, const char *url, const char *encrypts)
{
    const struct notify_message mail = {.by_mail = true, .subject = "s", .text = "t\n", .limit_s = 60};
    struct buffer out = {0};
    f->target.mail_server = (char *)(uintptr_t)server;
    assert_int_equal(notify_send_settings(&f->target, &mail, &out), 0);
    assert_int_equal(buffer_append(&out, "", 1), 0);
    if (strstr((const char *)out.data, url) == NULL || strstr((const char *)out.data, encrypts) == NULL) {
        fail_msg("%s: %s", server, (const char *)out.data);
    }
    buffer_done(&out);
}

static void test_the_port_says_when_tls_begins(void **state)
{
    struct fixture *f = *state;
    f->target.mail_user = (char *)(uintptr_t) "";
    assert_calls(f, "smtps://mail.example.org:587/x", "\"smtp://mail.example.org:587/x\"", "\nssl-reqd\n");
    assert_calls(f, "smtps://[fd00::1]:25/x", "\"smtp://[fd00::1]:25/x\"", "\nssl-reqd\n");
    assert_calls(f, "smtp://mail.example.org:465/x", "\"smtps://mail.example.org:465/x\"", "\nssl\n");
    assert_calls(f, "smtps://mail.example.org/x:465", "\"smtps://mail.example.org/x:465\"", "\nssl-reqd\n");
    assert_calls(f, "smtp://[fd00::465]/x", "\"smtp://[fd00::465]/x\"", "\nssl\n");
}

static void assert_told(int status, const char *said, const char *expected)
{
    char problem[ERROR_TEXT_SIZE];
    (void)snprintf(problem, sizeof(problem), "%s", said);
    notify_send_tell_end(status, problem);
    assert_string_equal(problem, expected);
}

static void test_ends_are_told_in_one_line_without_secrets(void **state)
{
    (void)state;
    assert_told(47, "curl: (47) Maximum (0) redirects followed\n\ncode=301\nurl=https://chat.example.org/hooks/4711\n",
                "it redirects requests: configure the new URL instead, at https://chat.example.org");
    assert_told(47, "", "it redirects requests: configure the new URL instead, at ");
    assert_told(8, "curl: (8) Weird server reply\n\ncode=554\nurl=\n", "it rejected the message with code 554");
    assert_told(60, "curl: (60) SSL certificate problem: self-signed\nMore details here: https://curl.se\n\ncode=0\nurl=\n",
                "this host does not trust its certificate: SSL certificate problem: self-signed");
    assert_told(99, "curl: (99) Something new\n", "Something new");
    assert_told(99, "curl failed with status 99", "curl failed with status 99");
}

static void assert_refused(const char *to, const char *answers, const char *expected)
{
    char names[ERROR_TEXT_SIZE];
    notify_send_refused(to, answers, names);
    assert_string_equal(names, expected);
}

static void test_refused_addresses_are_named(void **state)
{
    (void)state;
    assert_refused("a@x,b@x,c@x", "222" "252" "322", "b@x");
    assert_refused("a@x,b@x,c@x", "22" "332" "2" "425" "32", "a@x, c@x"); /* after a login */
    assert_refused("a@x,b@x", "5222" "22" "32", ""); /* EHLO, then HELO */
    assert_refused("a@x,b@x", "222" "55" "2", "");   /* nobody gets it: curl says so */
    assert_refused("a@x,b@x", "53", "");
    assert_refused("", "2223", "");
}

static void test_lost_blocks_alert_and_end_for_each_disk(void **state)
{
    struct fixture *f = *state;
    struct notify_news news;
    for (unsigned i = 0; i < 4; i++) {
        happens(f, 101 + i, i < 2 ? "disk.blocks_lost" : "disk.blocks_recovered", NOW_MS, 0);
        f->events[i].host_id = i < 2;
    }
    happens(f, 105, "backup.lost_blocks", NOW_MS, 0);
    assert_true(notify_plan(&f->record, NOTIFY_MAIL, NOW_MS, &news));
    assert_int_equal(news.count, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_what_happens_together_is_told_once, setup),
        cmocka_unit_test_setup(test_a_host_that_is_reset_for_a_drill_wakes_nobody, setup),
        cmocka_unit_test_setup(test_each_sick_part_is_told_and_its_end, setup),
        cmocka_unit_test_setup(test_what_has_passed_by_itself_is_not_told, setup),
        cmocka_unit_test_setup(test_one_way_tells_that_the_other_one_fails, setup),
        cmocka_unit_test_setup(test_the_end_of_what_was_told_is_told, setup),
        cmocka_unit_test(test_a_subject_has_whole_words),
        cmocka_unit_test(test_failures_are_tried_again_more_rarely),
        cmocka_unit_test(test_a_host_without_a_leader_tells_that_once),
        cmocka_unit_test_setup(test_texts_of_guests_stay_text, setup),
        cmocka_unit_test(test_ends_are_told_in_one_line_without_secrets),
        cmocka_unit_test(test_refused_addresses_are_named),
        cmocka_unit_test_setup(test_a_password_may_have_any_sign, setup),
        cmocka_unit_test_setup(test_the_port_says_when_tls_begins, setup),
        cmocka_unit_test_setup(test_lost_blocks_alert_and_end_for_each_disk, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
