/* SPDX-License-Identifier: Apache-2.0 */
/* What the leader tells although nothing has happened, once, and its end. */
#include <string.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/cluster_state_private.h"
#include "node-agent/decide/monitor/alerts.h"
#include "tests/unit/support/small_cluster.h"
#include "tests/unit/support/unit.h"

#define DAY_S  UINT64_C(86400)
#define NOW_S  UINT64_C(1800000000)
#define LATER  (ALERTS_HA_MS + 1)

struct fixture {
    struct small_cluster cluster;
    struct alerts_memory memory;
    struct alerts_facts facts;
    struct alerts_event event;
};

static int setup(void **state)
{
    static struct fixture fixture;
    fixture = (struct fixture){.facts = {.now_ms = 1000, .now_unix_ms = NOW_S * 1000, .no_ha = ""}};
    small_cluster_init(&fixture.cluster);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    small_cluster_done(&f->cluster);
    return 0;
}

/* Whoever leads adds it to the log. */
static void add(struct fixture *f)
{
    struct event_draft draft;
    event_draft_init(&draft, EVENT_TYPED_LEVEL, f->event.message, &f->event.arguments);
    draft.event.host_id = f->event.host_id;
    Drover__Command command = event_draft_command(&draft);
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

static bool look(struct fixture *f)
{
    return alerts_next(&f->memory, f->cluster.state, &f->facts, &f->event);
}

static void assert_told(struct fixture *f, const char *kind, const char *words)
{
    assert_true(look(f));
    char text[ERROR_TEXT_SIZE];
    assert_string_equal(event_row(f->event.message)->kind, kind);
    assert_non_null(strstr(event_format(f->event.message, &f->event.arguments, text), words));
    add(f);
    f->memory = (struct alerts_memory){0}; /* another host leads */
    assert_false(look(f));
}

static void test_a_certificate_that_ends_is_told_once(void **state)
{
    struct fixture *f = *state;
    f->facts.certificate_unix_s[0] = NOW_S + 300 * DAY_S;
    f->facts.certificate_unix_s[1] = NOW_S + 7 * DAY_S;
    assert_told(f, "host.certificate_ends", "host 'h2' expires on 2027-01-22");
    f->facts.certificate_unix_s[1] = 0; /* it is silent */
    assert_false(look(f));
    f->facts.certificate_unix_s[1] = NOW_S + 90 * DAY_S;
    assert_told(f, "host.certificate_lasts", "'h2'");
    f->facts.certificate_unix_s[0] = NOW_S - DAY_S;
    assert_told(f, "host.certificate_ends", "expired on");
}

static void add_acme(struct fixture *f, enum event_message message)
{
    f->event = (struct alerts_event){.message = message,
                                     .host_id = cluster_state_view(f->cluster.state)->hosts[0]->host_id};
    add(f);
}

static void test_a_short_lifetime_is_no_alert_while_acme_works(void **state)
{
    struct fixture *f = *state;
    f->facts.certificate_unix_s[0] = NOW_S + 2 * DAY_S;
    f->facts.certificate_renews[0] = true;
    assert_false(look(f));
    add_acme(f, EVENT_HOST_ACME_FAILED);
    assert_told(f, "host.certificate_ends", "expires on");
    add_acme(f, EVENT_HOST_ACME_ISSUED);
    assert_told(f, "host.certificate_lasts", "is valid until");
    f->facts.certificate_unix_s[0] = NOW_S - 1;
    assert_told(f, "host.certificate_ends", "expired on");
}

static void test_a_token_that_expires_is_told_once(void **state)
{
    struct fixture *f = *state;
    Drover__AccessTokenAdd token = DROVER__ACCESS_TOKEN_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    token.name = (char[]){"zabbix"};
    token.role = DROVER__USER_ROLE__USER_ROLE_VIEWER;
    token.secret_sha256 = (ProtobufCBinaryData){32, (uint8_t[32]){1}};
    token.expires_unix_ms = (NOW_S + 90 * DAY_S) * 1000;
    command.what_case = DROVER__COMMAND__WHAT_ACCESS_TOKEN_ADD;
    command.access_token_add = &token;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    f->facts.now_unix_ms = (NOW_S + 75 * DAY_S) * 1000;
    assert_false(look(f));
    f->facts.now_unix_ms = (NOW_S + 77 * DAY_S) * 1000;
    assert_told(f, "token.expiring", "zabbix");
}

static void test_only_a_cluster_that_could_lose_a_host_can_lose_that(void **state)
{
    struct fixture *f = *state;
    f->facts.no_ha = "there is one host";
    assert_false(look(f));
    f->facts.now_ms += LATER;
    assert_false(look(f));
    f->facts.no_ha = "";
    assert_false(look(f));
    f->facts.now_ms += LATER;
    assert_told(f, "cluster.ha", "HA is active");
    f->facts.no_ha = "one more lost host would stop the cluster";
    assert_false(look(f));
    f->facts.now_ms += ALERTS_HA_MS / 2; /* a reboot */
    assert_false(look(f));
    f->facts.no_ha = "";
    assert_false(look(f));
    f->facts.no_ha = "one more lost host would stop the cluster";
    f->facts.now_ms += LATER;
    assert_false(look(f));
    f->facts.now_ms += LATER;
    assert_told(f, "cluster.ha_lost", "HA is inactive: one more");
}

static void test_a_wrong_clock_is_told_once(void **state)
{
    struct fixture *f = *state;
    f->facts.clock_off_ms[2] = 60000;
    assert_false(look(f));
    f->facts.clock_off_ms[2] = 366 * (int64_t)DAY_S * 1000;
    assert_told(f, "host.clock_wrong", "'h3' is 366 days fast");
    f->facts.clock_off_ms[2] = 0;
    assert_told(f, "host.clock_right", "'h3'");
    f->facts.clock_off_ms[2] = -5 * 3600000;
    assert_told(f, "host.clock_wrong", "5 hours slow");
}

static bool look_with_backups(struct fixture *f, size_t count, uint32_t level)
{
    static Drover__BackupRecord backup = DROVER__BACKUP_RECORD__INIT, *backups[LIMIT_BACKUPS];
    Drover__ClusterState *record = f->cluster.state->record, before = *record;
    for (size_t i = 0; i < count; i++) {
        backups[i] = &backup;
    }
    record->backups = backups;
    record->n_backups = count;
    record->level = level;
    bool found = look(f);
    *record = before;
    return found;
}

static void test_the_backup_limit_is_announced(void **state)
{
    struct fixture *f = *state;
    assert_false(look_with_backups(f, 13000, 4));
    assert_false(look_with_backups(f, 13200, 3)); /* older hosts do not know the event */
    assert_true(look_with_backups(f, 13200, 4));
    assert_int_equal(f->event.message, EVENT_BACKUPS_NEAR_LIMIT);
    add(f);
    assert_false(look_with_backups(f, 13200, 4));
    assert_false(look_with_backups(f, 13000, 4));
    assert_true(look_with_backups(f, 12000, 4));
    assert_int_equal(f->event.message, EVENT_BACKUPS_BELOW_LIMIT);
}

static void report_update_check(struct fixture *f, const char *problem)
{
    const Drover__HostRecord *host = cluster_state_view(f->cluster.state)->hosts[0];
    Drover__HostUpdates report = DROVER__HOST_UPDATES__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    report.host_id = host->host_id;
    report.incarnation = host->incarnation;
    report.checked_unix_ms = (NOW_S - 2 * DAY_S) * 1000;
    report.problem = (char *)problem;
    command.what_case = DROVER__COMMAND__WHAT_HOST_UPDATES;
    command.host_updates = &report;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

static void test_update_checks_that_fail_for_days_are_told_once(void **state)
{
    struct fixture *f = *state;
    report_update_check(f, "no mirror");
    assert_false(look(f));
    f->facts.now_unix_ms += DAY_S * 1000;
    assert_told(f, "update.checks_failing", "'h1'");
    report_update_check(f, "");
    assert_told(f, "update.checks_work", "'h1'");
}

/* The message that is told, or 0. */
static enum event_message look_with_pool(struct fixture *f, uint64_t percent)
{
    Drover__ClusterState *record = (Drover__ClusterState *)(uintptr_t)cluster_state_view(f->cluster.state);
    const Drover__ClusterState before = *record;
    char name[] = "nas";
    Drover__SharedPool shared = {.size_bytes = 100, .used_bytes = percent};
    Drover__PoolRecord pool = {.name = name, .shared = &shared}, *pools[] = {&pool};
    record->pools = pools;
    record->n_pools = 1;
    bool found = look(f);
    *record = before;
    if (found) {
        add(f);
    }
    return f->event.message;
}

static void test_a_filling_pool_is_told_twice(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(look_with_pool(f, 84), 0);
    assert_int_equal(look_with_pool(f, 85), EVENT_POOL_NEARLY_FULL);
    assert_int_equal(look_with_pool(f, 94), 0);
    assert_int_equal(look_with_pool(f, 95), EVENT_POOL_NEARLY_FULL);
    assert_int_equal(look_with_pool(f, 80), 0);
    assert_int_equal(look_with_pool(f, 99), 0);
    assert_int_equal(look_with_pool(f, 79), EVENT_POOL_SPACE_FREED);
    assert_int_equal(look_with_pool(f, 79), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_filling_pool_is_told_twice, setup, teardown),
        cmocka_unit_test_setup_teardown(test_update_checks_that_fail_for_days_are_told_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_certificate_that_ends_is_told_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_backup_limit_is_announced, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_short_lifetime_is_no_alert_while_acme_works, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_wrong_clock_is_told_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_token_that_expires_is_told_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_a_cluster_that_could_lose_a_host_can_lose_that, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
