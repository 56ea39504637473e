/* SPDX-License-Identifier: Apache-2.0 */
/* Which gaps in a host's contact with a leader are losses of quorum, and how they are recorded and sent. */
#include <string.h>

#include "consensus/events/event.h"
#include "node-agent/decide/monitor/notify_plan.h"
#include "node-agent/decide/monitor/quorum_outage.h"
#include "tests/unit/support/small_cluster.h"
#include "tests/unit/support/unit.h"

#define LOST_MS UINT64_C(1800000000000)

struct fixture {
    struct small_cluster cluster;
    struct quorum_gap gap;
};

static int setup(void **state)
{
    static struct fixture fixture;
    small_cluster_init(&fixture.cluster);
    fixture.gap = (struct quorum_gap){.host_id = 2, .index = fixture.cluster.index, .unix_ms = LOST_MS};
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    small_cluster_done(&f->cluster);
    return 0;
}

static void add(struct fixture *f, enum event_message message, uint64_t host_id, uint64_t after_ms)
{
    struct event_draft draft;
    event_draft_init(&draft, EVENT_TYPED_LEVEL, message, EVENT_ARGUMENTS(.host = "h"));
    draft.event.host_id = host_id;
    Drover__Command command = event_draft_command(&draft);
    f->cluster.unix_ms = LOST_MS + after_ms;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

static const Drover__Event *end_of(const struct fixture *f)
{
    return quorum_outage_end(cluster_state_view(f->cluster.state), &f->gap);
}

static void test_a_quick_election_is_no_outage(void **state)
{
    struct fixture *f = *state;
    add(f, EVENT_LEADER_ELECTED, 1, 900);
    add(f, EVENT_LEADER_ELECTED, 3, 60000);
    assert_null(end_of(f));
}

static void test_an_election_from_before_the_gap_does_not_end_it(void **state)
{
    struct fixture *f = *state;
    f->gap.unix_ms += 400;
    add(f, EVENT_LEADER_ELECTED, 1, 0);
    add(f, EVENT_LEADER_ELECTED, 3, 60000);
    assert_int_equal(end_of(f)->host_id, 3);
}

static void test_a_restart_under_a_leader_is_no_outage(void **state)
{
    struct fixture *f = *state;
    add(f, EVENT_HOST_AGENT_RESTARTED, 2, 2000);
    add(f, EVENT_HOST_AGENT_RESTARTED, 3, 59990); /* the next leader recorded this one before its election */
    add(f, EVENT_LEADER_ELECTED, 3, 60000);
    assert_null(end_of(f));
    f->gap.host_id = 3;
    assert_non_null(end_of(f));
}

static void test_a_host_that_the_leader_has_missed_was_only_away(void **state)
{
    struct fixture *f = *state;
    add(f, EVENT_HOST_SUSPECT, 2, 2000);
    add(f, EVENT_LEADER_ELECTED, 3, 60000);
    assert_null(end_of(f));
    f->gap.host_id = 3;
    assert_non_null(end_of(f));
}

static void test_a_host_that_was_reset_reports_only_what_it_knows_and_that_is_sent(void **state)
{
    struct fixture *f = *state;
    Drover__NotifyTarget target = DROVER__NOTIFY_TARGET__INIT;
    Drover__QuorumOutage outage = DROVER__QUORUM_OUTAGE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    add(f, EVENT_LEADER_ELECTED, 3, 60000);
    outage.host_id = 2;
    outage.elected_index = end_of(f)->index;
    outage.lost_unix_ms = LOST_MS;
    outage.rebooted = true;
    command.what_case = DROVER__COMMAND__WHAT_QUORUM_OUTAGE;
    command.quorum_outage = &outage;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    assert_null(end_of(f));

    Drover__ClusterState record = *cluster_state_view(f->cluster.state);
    struct notify_news news;
    char text[ERROR_TEXT_SIZE];
    target.webhook = (char[]){"https://chat.example.org/hook"};
    record.notify = &target;
    assert_true(notify_plan(&record, NOTIFY_WEBHOOK, LOST_MS + 61000, &news));
    assert_int_equal(news.count, 2);
    assert_int_equal(news.events[0]->unix_ms, LOST_MS);
    assert_non_null(
        strstr(event_text(news.events[0], text), "quorum was lost at this time or earlier: host 'h2' booted"));
    assert_string_equal(event_text(news.events[1], text), "quorum was restored after at least 60 s");
}

static void test_a_witness_does_not_take_a_cluster_shutdown_for_an_outage(void **state)
{
    Drover__HostRecord full = DROVER__HOST_RECORD__INIT, witness = DROVER__HOST_RECORD__INIT;
    Drover__HostRecord *hosts[] = {&full, &witness};
    Drover__ClusterState record = DROVER__CLUSTER_STATE__INIT;
    full.host_id = 1;
    witness.host_id = 2;
    witness.witness = true;
    full.state = witness.state = DROVER__HOST_STATE__HOST_STATE_UP;
    record.hosts = hosts;
    record.n_hosts = 2;
    assert_true(quorum_outage_is_watched(&record, 2));
    full.leaving = DROVER__HOST_LEAVING__HOST_LEAVING_STOP;
    assert_false(quorum_outage_is_watched(&record, 1));
    assert_false(quorum_outage_is_watched(&record, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_quick_election_is_no_outage, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_restart_under_a_leader_is_no_outage, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_host_that_the_leader_has_missed_was_only_away, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_host_that_was_reset_reports_only_what_it_knows_and_that_is_sent, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_election_from_before_the_gap_does_not_end_it, setup, teardown),
        cmocka_unit_test(test_a_witness_does_not_take_a_cluster_shutdown_for_an_outage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
