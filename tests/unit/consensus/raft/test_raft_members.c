/* SPDX-License-Identifier: Apache-2.0 */
/* Who votes in raft's cluster: hosts that missed changes, and snapshots of older releases
 * that have an old configuration. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/commands/command.h"
#include "consensus/raft/raft_node.h"
#include "consensus/raft/raft_private.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/consensus/raft/raft_cluster.h"
#include "tests/unit/support/unit.h"

#define NOW_MS UINT64_C(1700000000000)

/* libraft forgets a refused promotion, and the entry with it. */
const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void)
{
    return "leak:libraft.so\n";
}

static int setup(void **state)
{
    struct raft_cluster *cluster = malloc(sizeof(*cluster));
    raft_cluster_init(cluster, NULL);
    cluster->election_ms = 500; /* hosts join, and that should not be disturbed */
    *state = cluster;
    return 0;
}

static int teardown(void **state)
{
    raft_cluster_done(*state);
    free(*state);
    return 0;
}

/* ---- hosts that the state knows ---------------------------------------------------- */

static void propose(struct raft_cluster *cluster, Drover__Command *command)
{
    struct raft_outcome outcome;
    command->at_unix_ms = NOW_MS;
    unsigned tries = 1;
    while (raft_peer_propose(raft_cluster_leader(cluster, 0), command, &outcome) != 0) {
        assert_true(tries++ < 20);
    }
    /* One whose answer was lost with the leader is refused when it comes again. */
    assert_true(outcome.result.error == 0 || tries > 1);
}

static void host_add(struct raft_cluster *cluster, uint64_t id)
{
    uint8_t hash[32] = {(uint8_t)id};
    char name[16];
    (void)snprintf(name, sizeof(name), "h%u", (unsigned)id);
    Drover__TokenCreate token = DROVER__TOKEN_CREATE__INIT;
    token.token_id = name;
    token.secret_sha256 = (ProtobufCBinaryData){sizeof(hash), hash};
    token.expires_unix_ms = NOW_MS + 1000;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_TOKEN_CREATE;
    command.token_create = &token;
    propose(cluster, &command);
    Drover__HostAdd add = DROVER__HOST_ADD__INIT;
    add.level = LEVEL_NEWEST;
    add.token_id = name;
    add.secret_sha256 = token.secret_sha256;
    add.name = name;
    add.address = raft_peer_of(cluster, id)->address;
    command.what_case = DROVER__COMMAND__WHAT_HOST_ADD;
    command.host_add = &add;
    propose(cluster, &command);
}

static void host_up(struct raft_cluster *cluster, uint64_t id)
{
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    up.host_id = id;
    up.boot_id = (char *)(uintptr_t) "boot";
    up.incarnation = (char *)(uintptr_t) "run";
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
    command.host_up = &up;
    propose(cluster, &command);
}

/* Hosts 1 to `count`, in raft and in the state, as agents make them. */
static void make_members(struct raft_cluster *cluster, unsigned count)
{
    raft_cluster_make(cluster, 1);
    host_up(cluster, 1);
    for (uint64_t id = 2; id <= count; id++) {
        host_add(cluster, id);
        raft_peer_up(cluster, id, false);
        raft_cluster_add_voter(cluster, id);
        host_up(cluster, id);
    }
}

static void assert_voters(const struct raft_peer *peer, unsigned count)
{
    uint64_t voters[PEERS_MAX];
    assert_int_equal(raft_status_voters(peer->node, voters, PEERS_MAX), count);
}

/* Host `by` can make a change once it leads. */
static void assert_removes(struct raft_cluster *cluster, uint64_t by, uint64_t gone)
{
    int rv = DROVER_ENOTLEADER;
    for (unsigned tries = 0; rv == DROVER_ENOTLEADER && tries < 20; tries++) {
        struct raft_peer *leader = raft_cluster_hand_over(cluster, by);
        struct raft_outcome outcome;
        rv = raft_peer_propose_event(leader, 10, &outcome);
        outcome = (struct raft_outcome){0};
        rv = rv != 0 ? rv
                     : raft_request_remove(leader->node, gone, raft_outcome_take, &outcome);
        if (rv == 0) {
            raft_cluster_wait(cluster, &outcome);
            rv = outcome.error;
        }
    }
    assert_int_equal(rv, 0);
}

/* ---- changes that come with other entries ------------------------------------------ */

/* libraft notes such a change as one that is never committed, and makes no other. */
static void test_host_that_got_a_change_inside_a_batch_can_make_the_next(void **state)
{
    struct raft_cluster *cluster = *state;
    struct raft_peer *leader = raft_cluster_make(cluster, 3);
    uint64_t late_id = leader->id % 3 + 1;
    raft_peer_down(cluster, late_id);
    raft_cluster_propose_events(cluster, 5);
    raft_peer_up(cluster, 4, false);
    raft_cluster_add_voter(cluster, 4);
    raft_cluster_propose_events(cluster, 5);
    /* What the leader wants to send is repeated meanwhile, so that it comes whole. */
    raft_cluster_run_ms(cluster, 2 * cluster->election_ms);
    raft_peer_up(cluster, late_id, false);
    raft_cluster_agree(cluster);

    assert_removes(cluster, late_id, 4);
}

static struct {
    int (*put)(struct raft_io *io, unsigned trailing,
               struct raft_io_snapshot_put *request, const struct raft_snapshot *snapshot,
               raft_io_snapshot_put_cb done);
    bool taken;
    unsigned voters;
} first_snapshot;

static int put_and_look(struct raft_io *io, unsigned trailing,
                        struct raft_io_snapshot_put *request,
                        const struct raft_snapshot *snapshot,
                        raft_io_snapshot_put_cb done)
{
    const struct raft_configuration *configuration = &snapshot->configuration;
    for (unsigned i = 0; !first_snapshot.taken && i < configuration->n; i++) {
        first_snapshot.voters += configuration->servers[i].role == RAFT_VOTER;
    }
    first_snapshot.taken = true;
    return first_snapshot.put(io, trailing, request, snapshot, done);
}

static bool has_snapshot(void *context)
{
    return first_snapshot.taken;
}

/* libraft takes it after the first of the changes that it has just applied. */
static void test_snapshot_after_several_changes_has_the_last(void **state)
{
    struct raft_cluster *cluster = *state;
    struct raft_peer *leader = raft_cluster_make(cluster, 4);
    uint64_t late_id = leader->id % 4 + 1;
    raft_peer_down(cluster, late_id);
    cluster->snapshot_threshold = 4;
    raft_peer_up(cluster, late_id, false);
    struct raft_node *late = raft_peer_of(cluster, late_id)->node;
    memset(&first_snapshot, 0, sizeof(first_snapshot));
    first_snapshot.put = late->backend.snapshot_put;
    late->backend.snapshot_put = put_and_look;
    raft_cluster_run_until(cluster, has_snapshot, NULL, 60000);
    assert_int_equal(first_snapshot.voters, 4);
}

/* ---- changes that come to nothing -------------------------------------------------- */

/* Who hears whom: what the others say gets lost. */
static struct {
    int (*send)(struct raft_io *io, struct raft_io_send *request,
                const struct raft_message *message, raft_io_send_cb done);
    bool cut[PEERS_MAX + 1][PEERS_MAX + 2];
} wires;

static int send_by_wire(struct raft_io *io, struct raft_io_send *request,
                        const struct raft_message *message, raft_io_send_cb done)
{
    const struct raft *raft = io->data;
    if (!wires.cut[raft->id][message->server_id]) {
        return wires.send(io, request, message, done);
    }
    done(request, 0);
    return 0;
}

static void ignore_change(struct raft_change *change, int status)
{
}

struct removal {
    struct raft_change add, remove;
    struct raft *raft;
};

/* At once, so that others hear of this and of the first one's commit together. */
static void remove_again(struct raft_change *change, int status)
{
    struct removal *removal = change->data;
    assert_int_equal(status, 0);
    for (unsigned id = 1; id <= PEERS_MAX; id++) {
        wires.cut[removal->raft->id][id] = id != removal->raft->id % PEERS_MAX + 1;
    }
    assert_int_equal(raft_remove(removal->raft, &removal->remove, 6, ignore_change), 0);
}

static bool removal_stored(void *context)
{
    const struct raft *raft = &((const struct raft_peer *)context)->node->raft;
    return raft->configuration.n == 5 && raft->configuration_uncommitted_index != 0 &&
           raft->last_stored >= raft->configuration_uncommitted_index;
}

static void test_change_that_is_cut_off_leaves_the_one_before(void **state)
{
    struct raft_cluster *cluster = *state;
    struct raft_peer *old = raft_cluster_make(cluster, 5);
    struct raft_peer *follower = raft_peer_of(cluster, old->id % PEERS_MAX + 1);
    raft_cluster_agree(cluster);
    memset(&wires, 0, sizeof(wires));
    wires.send = old->node->backend.send;
    for (uint64_t id = 1; id <= 5; id++) {
        raft_peer_of(cluster, id)->node->backend.send = send_by_wire;
    }
    struct removal removal = {.raft = &old->node->raft};
    removal.add.data = &removal;
    assert_int_equal(raft_add(removal.raft, &removal.add, 6, "host6:7000", remove_again),
                     0);
    raft_cluster_run_until(cluster, removal_stored, follower, 60000);

    /* The other three go on without the two. */
    wires.cut[old->id][follower->id] = true;
    for (unsigned id = 1; id <= PEERS_MAX; id++) {
        wires.cut[follower->id][id] = true;
    }
    struct raft_peer *leader = raft_cluster_leader(cluster, old->id);
    assert_true(leader->id != follower->id);
    raft_cluster_propose_events(cluster, 3);
    memset(wires.cut, 0, sizeof(wires.cut));
    raft_cluster_propose_events(cluster, 1);
    raft_cluster_agree(cluster);
    for (uint64_t id = 1; id <= 5; id++) {
        const struct raft *raft = &raft_peer_of(cluster, id)->node->raft;
        assert_int_equal(raft->configuration.n, 6);
        assert_int_equal(raft->configuration_uncommitted_index, 0);
    }
}

static void test_refused_promotion_is_told(void **state)
{
    struct raft_cluster *cluster = *state;
    struct raft_peer *leader = raft_cluster_make(cluster, 1);
    struct raft *raft = &leader->node->raft;
    struct raft_outcome outcome = {0};
    assert_int_equal(
        raft_request_add_voter(leader->node, 2, "host2:7000", raft_outcome_take, &outcome),
        0);
    while (raft->leader_state.promotee_id != 2) {
        (void)uv_run(&cluster->loop, UV_RUN_ONCE);
    }
    unsigned short threshold = raft->capacity_threshold;
    raft->capacity_threshold = UINT16_MAX; /* as if the disk were full */
    raft_peer_up(cluster, 2, false);
    raft_cluster_wait(cluster, &outcome);
    assert_int_equal(outcome.error, DROVER_ENOSPACE);
    raft->capacity_threshold = threshold;
    raft_cluster_add_voter(cluster, 2);
    assert_voters(leader, 2);
}

/* ---- votes ------------------------------------------------------------------------- */

static int (*send_all)(struct raft_io *io, struct raft_io_send *request,
                       const struct raft_message *message, raft_io_send_cb done);

/* All but promotions to a voter: the log's third configuration, after the first host's
 * and the one with the second as a spare. */
static int send_no_promotion(struct raft_io *io, struct raft_io_send *request,
                             const struct raft_message *message, raft_io_send_cb done)
{
    struct raft_message sent = *message;
    for (unsigned i = 0;
         sent.type == RAFT_APPEND_ENTRIES && i < sent.append_entries.n_entries; i++) {
        const struct raft_entry *entry = &sent.append_entries.entries[i];
        struct raft_configuration configuration;
        if (entry->type != RAFT_CHANGE) {
            continue;
        }
        assert_int_equal(raft_configuration_decode(&entry->buf, &configuration), 0);
        if (configuration.n == 2 && configuration.servers[1].role == RAFT_VOTER) {
            sent.append_entries.n_entries = i;
        }
        raft_configuration_close(&configuration);
    }
    return send_all(io, request, &sent, done);
}

static bool promotion_stored(void *context)
{
    const struct raft *raft = &((const struct raft_peer *)context)->node->raft;
    return raft->configuration.n == 2 &&
           raft->configuration.servers[1].role == RAFT_VOTER &&
           raft->last_stored >= raft->configuration_uncommitted_index;
}

static void test_host_votes_before_it_knows_that_it_may(void **state)
{
    struct raft_cluster *cluster = *state;
    struct raft_peer *first = raft_cluster_make(cluster, 1);
    send_all = first->node->backend.send;
    first->node->backend.send = send_no_promotion;
    raft_peer_up(cluster, 2, false);
    struct raft_outcome outcome = {0};
    assert_int_equal(
        raft_request_add_voter(first->node, 2, "host2:7000", raft_outcome_take, &outcome),
        0);
    raft_cluster_run_until(cluster, promotion_stored, first, 60000);
    raft_peer_down(cluster, 1);
    raft_peer_up(cluster, 1, false);
    raft_cluster_propose_events(cluster, 1);
    raft_cluster_agree(cluster);
    assert_voters(raft_peer_of(cluster, 2), 2);
}

/* ---- snapshots of older releases --------------------------------------------------- */

static struct {
    unsigned count;
    int (*put)(struct raft_io *io, unsigned trailing,
               struct raft_io_snapshot_put *request, const struct raft_snapshot *snapshot,
               raft_io_snapshot_put_cb done);
} older;

/* Stores the configuration of the first hosts, as if no change since had been noted. */
static int put_as_older_release(struct raft_io *io, unsigned trailing,
                                struct raft_io_snapshot_put *request,
                                const struct raft_snapshot *snapshot,
                                raft_io_snapshot_put_cb done)
{
    struct raft_snapshot *theirs = (struct raft_snapshot *)(uintptr_t)snapshot;
    struct raft_snapshot before = *theirs;
    theirs->configuration.n = older.count;
    theirs->configuration_index = 1;
    int rv = older.put(io, trailing, request, snapshot, done);
    theirs->configuration = before.configuration;
    theirs->configuration_index = before.configuration_index;
    return rv;
}

/* Hosts 2 and 3 have snapshots in which only hosts 1 to `known` are, and `trailing`
 * entries from before them in their logs. Then all are down. */
static void make_old_snapshots(struct raft_cluster *cluster, unsigned count,
                               unsigned known, unsigned trailing)
{
    cluster->snapshot_threshold = 16;
    cluster->snapshot_trailing = trailing;
    make_members(cluster, count);
    struct raft_peer *leader = raft_cluster_leader(cluster, 0);
    uint64_t changed = cluster_state_applied_index(leader->state);
    older.count = known;
    for (uint64_t id = 2; id <= 3; id++) {
        struct raft_node *node = raft_peer_of(cluster, id)->node;
        older.put = node->backend.snapshot_put;
        node->backend.snapshot_put = put_as_older_release;
    }
    for (uint64_t id = 2; id <= 3; id++) {
        const struct raft_peer *peer = raft_peer_of(cluster, id);
        for (unsigned i = 0; i < 100 && raft_peer_snapshot_done(peer) < changed + 20;
             i++) {
            raft_cluster_propose_events(cluster, 16);
        }
        assert_true(raft_peer_snapshot_done(peer) >= changed + 20);
    }
    raft_cluster_agree(cluster);
    for (uint64_t id = 1; id <= count; id++) {
        raft_peer_down(cluster, id);
    }
}

/* libraft takes changes that are older than the snapshot for new ones. */
static void test_host_with_an_old_snapshot_can_change_the_members(void **state)
{
    struct raft_cluster *cluster = *state;
    make_old_snapshots(cluster, 3, 1, 1000);
    for (uint64_t id = 1; id <= 3; id++) {
        raft_peer_up(cluster, id, false);
    }
    assert_removes(cluster, 2, 3);
}

static void test_majority_with_old_snapshots_is_a_cluster(void **state)
{
    struct raft_cluster *cluster = *state;
    make_old_snapshots(cluster, 3, 1, 4);
    raft_peer_up(cluster, 2, false);
    raft_peer_up(cluster, 3, false);
    struct raft_peer *leader = raft_cluster_leader(cluster, 0);
    assert_voters(leader, 3);
    raft_cluster_propose_events(cluster, 3);
    raft_cluster_agree(cluster);
    assert_voters(raft_peer_of(cluster, 2), 3);
    assert_voters(raft_peer_of(cluster, 3), 3);
}

static void test_new_leader_commits_an_old_configuration_anew(void **state)
{
    struct raft_cluster *cluster = *state;
    make_old_snapshots(cluster, 3, 1, 4);
    raft_peer_up(cluster, 2, false);
    raft_peer_up(cluster, 3, false);
    struct raft_peer *leader = raft_cluster_leader(cluster, 0);
    uint64_t before = cluster_state_applied_index(leader->state);
    struct raft_outcome outcome = {.error = DROVER_ENOTLEADER};
    for (unsigned tries = 0; outcome.error != 0 && tries < 20; tries++) {
        outcome = (struct raft_outcome){0};
        leader = raft_cluster_leader(cluster, 0);
        assert_int_equal(raft_request_barrier(leader->node, raft_outcome_take, &outcome), 0);
        raft_cluster_wait(cluster, &outcome);
    }
    assert_int_equal(outcome.error, 0);
    raft_cluster_propose_events(cluster, 1);
    raft_cluster_agree(cluster);
    for (uint64_t id = 2; id <= 3; id++) {
        const struct raft *raft = &raft_peer_of(cluster, id)->node->raft;
        assert_true(raft->configuration_committed_index > before);
        assert_int_equal(raft->configuration_uncommitted_index, 0);
        assert_int_equal(raft->configuration.n, 3);
    }
}

/* They would be a majority of the three hosts that they once were. */
static void test_minority_with_old_snapshots_has_no_leader(void **state)
{
    struct raft_cluster *cluster = *state;
    make_old_snapshots(cluster, 5, 3, 4);
    raft_peer_up(cluster, 2, false);
    raft_peer_up(cluster, 3, false);
    raft_cluster_run_ms(cluster, 2500); /* two elections and more */
    const struct raft_peer *second = raft_peer_of(cluster, 2);
    const struct raft_peer *third = raft_peer_of(cluster, 3);
    assert_int_not_equal(raft_status_role(second->node), RAFT_NODE_ROLE_LEADER);
    assert_int_not_equal(raft_status_role(third->node), RAFT_NODE_ROLE_LEADER);
    assert_voters(second, 5);
    assert_voters(third, 5);
    raft_peer_up(cluster, 5, false);
    raft_cluster_propose_events(cluster, 3);
}

int main(void)
{
#define ON_CLUSTER(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        ON_CLUSTER(test_host_that_got_a_change_inside_a_batch_can_make_the_next),
        ON_CLUSTER(test_snapshot_after_several_changes_has_the_last),
        ON_CLUSTER(test_change_that_is_cut_off_leaves_the_one_before),
        ON_CLUSTER(test_refused_promotion_is_told),
        ON_CLUSTER(test_host_votes_before_it_knows_that_it_may),
        ON_CLUSTER(test_host_with_an_old_snapshot_can_change_the_members),
        ON_CLUSTER(test_majority_with_old_snapshots_is_a_cluster),
        ON_CLUSTER(test_new_leader_commits_an_old_configuration_anew),
        ON_CLUSTER(test_minority_with_old_snapshots_has_no_leader),
    };
    (void)signal(SIGPIPE,
                 SIG_IGN); /* as droverd does: libuv writes to closed connections */
    return cmocka_run_group_tests_name("raft_members", tests, NULL, NULL);
}
