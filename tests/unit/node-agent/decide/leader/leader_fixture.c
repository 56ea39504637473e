/* SPDX-License-Identifier: Apache-2.0 */
/* A controller that leads. */
#include "tests/unit/node-agent/decide/leader/leader_fixture.h"
#include "consensus/commands/command.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/event.h"
#include "tests/unit/support/unit.h"

/* A command is never applied while the controller looks at the state. */
static void keep(struct leader_fixture *f, const Drover__Command *command)
{
    assert_true(f->kept_count < KEPT_MAX);
    struct buffer *kept = &f->kept[f->kept_count++];
    *kept = (struct buffer){0};
    assert_int_equal(command_encode(command, kept), 0);
}

static void apply_kept(struct leader_fixture *f)
{
    for (unsigned i = 0; i < f->kept_count; i++) {
        Drover__Command *command =
            drover__command__unpack(NULL, f->kept[i].size, f->kept[i].data);
        assert_non_null(command);
        assert_int_equal(small_cluster_apply(&f->cluster, command), 0);
        drover__command__free_unpacked(command, NULL);
        buffer_done(&f->kept[i]);
    }
    f->kept_count = 0;
}

static void propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    struct leader_fixture *f = owner;
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_HOST_DEAD:
        f->deaths++;
        f->proposal_id = proposal_id;
        f->dead_id = command->host_dead->host_id;
        f->silent_ms = command->host_dead->proof->silent_ms;
        f->dead_by = command->host_dead->proof->kind;
        assert_string_equal(command->host_dead->incarnation, "run1");
        break;
    case DROVER__COMMAND__WHAT_VM_ASSIGN:
        f->assigns++;
        f->proposal_id = proposal_id;
        f->assigned_to = command->vm_assign->host_id;
        f->assigned[f->assigned_to]++;
        break;
    case DROVER__COMMAND__WHAT_MIGRATION_BEGIN:
        if (f->moves < MOVES_MAX) {
            f->moved[f->moves] = command->migration_begin->vm_id;
        }
        f->moves++;
        break;
    case DROVER__COMMAND__WHAT_CLUSTER_LEVEL:
        assert_int_equal(command->cluster_level->n_host_ids, 3);
        f->levels++;
        break;
    case DROVER__COMMAND__WHAT_MIGRATION_CANCEL:
        f->cancels++;
        f->proposal_id = proposal_id;
        keep(f, command);
        break;
    case DROVER__COMMAND__WHAT_EVENT_ADD:
        f->unprovable += strcmp(command->event_add->event->kind, "host.unprovable") == 0;
        f->stalls_told += strcmp(command->event_add->event->kind, "host.stalled") == 0;
        f->stall_ends_told += strcmp(command->event_add->event->kind, "host.stall_ended") == 0;
        f->frozen += strcmp(command->event_add->event->kind, "vm.frozen") == 0;
        f->frozen_before += strstr(event_text(command->event_add->event, (char[ERROR_TEXT_SIZE]){0}),
                                   "was frozen on its former host") != NULL;
        if (strncmp(command->event_add->event->kind, "cluster.", 8) == 0) { /* that others are updated, as well as this one */
            keep(f, command);
        }
        break;
    case DROVER__COMMAND__WHAT_DISK_PLACE:
    case DROVER__COMMAND__WHAT_REPLICA_MOVE:
        f->places++;
        keep(f, command);
        break;
    case DROVER__COMMAND__WHAT_TASK_ADVANCE:
        (void)snprintf(f->task_problem, sizeof(f->task_problem), "%s", command->task_advance->problem);
        keep(f, command);
        break;
    case DROVER__COMMAND__WHAT_HOST_POWER_PROVEN:
    case DROVER__COMMAND__WHAT_DRAIN_CHECK:
    case DROVER__COMMAND__WHAT_DISK_TASK_BEGIN:
    case DROVER__COMMAND__WHAT_REPLICA_MOVE_CANCEL:
        keep(f, command);
        break;
    default:
        fail();
    }
}

static void send_confirm(void *owner, uint64_t host_id,
                         const Drover__ConfirmRequest *request)
{
    struct leader_fixture *f = owner;
    assert_int_equal(request->term, TERM);
    assert_in_range(host_id, 1, 3);
    f->confirms++;
    f->round = request->round;
}

static void send_lease_reply(void *owner, uint64_t host_id,
                             const Drover__LeaseReply *reply)
{
    struct leader_fixture *f = owner;
    assert_in_range(host_id, 1, 3);
    f->granted[host_id] += reply->granted;
    f->refused[host_id] += !reply->granted;
    f->required_index = reply->required_index;
    f->answered_sequence = reply->sequence;
    f->answered_wall_ms = reply->unix_ms;
}

static unsigned voters(void *owner, uint64_t *ret_ids, unsigned size)
{
    (void)owner;
    assert_true(size >= 3);
    for (unsigned i = 0; i < 3; i++) {
        ret_ids[i] = i + 1;
    }
    return 3;
}

static void note(void *owner, const char *text)
{
    (void)owner;
    assert_non_null(text);
}

static void power(void *owner, uint64_t question_id, const Drover__HostPower *power,
                  enum power_action action)
{
    struct leader_fixture *f = owner;
    assert_non_null(power);
    assert_int_equal(f->question_id, 0); /* one at a time, of the one host that has it */
    f->question_id = question_id;
    f->asked = action;
    f->questions[action]++;
}

static const struct controller_ops ops = {.propose = propose,
                                          .send_confirm = send_confirm,
                                          .send_lease_reply = send_lease_reply,
                                          .voters = voters,
                                          .note = note,
                                          .power = power};

int leader_setup(void **state)
{
    static struct leader_fixture f;
    f = (struct leader_fixture){.now_ms = 100000};
    small_cluster_init(&f.cluster);
    assert_int_equal(timing_from_lease(5000, &f.timing, NULL), 0);
    assert_int_equal(controller_create(&f.timing, SELF, &ops, &f, &f.controller), 0);
    controller_lead(f.controller, TERM, f.now_ms);
    *state = &f;
    return 0;
}

int leader_teardown(void **state)
{
    struct leader_fixture *f = *state;
    apply_kept(f);
    controller_free(f->controller);
    small_cluster_done(&f->cluster);
    return 0;
}

void leader_tick(struct leader_fixture *f)
{
    apply_kept(f);
    (void)controller_tick(f->controller, f->cluster.state, f->now_ms);
    apply_kept(f);
}

void leader_ask_as(struct leader_fixture *f, uint64_t host_id, const char *incarnation)
{
    Drover__LeaseRequest request = DROVER__LEASE_REQUEST__INIT;
    request.level = LEVEL_NEWEST - (host_id == f->older_id);
    request.host_id = host_id;
    request.boot_id = (char *)(uintptr_t) "boot";
    request.incarnation = (char *)(uintptr_t)incarnation;
    request.sequence = ++f->sequence;
    request.unix_ms = f->wall_ms[host_id];
    request.stall = f->stall[host_id];
    request.detached_in_use_slots = f->detached_slot[host_id];
    request.n_detached_in_use_slots = f->detached_slot[host_id] != NULL;
    controller_lease_request(f->controller, f->cluster.state, &request, f->now_ms);
}

void leader_ask(struct leader_fixture *f, uint64_t host_id)
{
    leader_ask_as(f, host_id, "run1");
}

void leader_answers(struct leader_fixture *f, uint64_t voter, uint64_t term,
                    uint64_t round, bool yes)
{
    Drover__ConfirmReply reply = DROVER__CONFIRM_REPLY__INIT;
    reply.term = term;
    reply.round = round;
    reply.voter_id = voter;
    reply.confirmed = yes;
    controller_confirm_reply(f->controller, f->cluster.state, &reply, f->now_ms);
}

void leader_yes(struct leader_fixture *f, uint64_t voter)
{
    leader_answers(f, voter, TERM, f->round, true);
}

void leader_grant(struct leader_fixture *f, uint64_t host_id)
{
    unsigned before = f->granted[host_id];
    leader_ask(f, host_id);
    leader_yes(f, 1);
    leader_yes(f, 2);
    assert_int_equal(f->granted[host_id], before + 1);
}

void leader_pass(struct leader_fixture *f, uint64_t ms, bool second, bool third)
{
    uint64_t until_ms = f->now_ms + ms;
    while (f->now_ms < until_ms) {
        f->now_ms += until_ms - f->now_ms < 100 ? until_ms - f->now_ms : 100;
        if (f->now_ms % 1000 < 100) {
            leader_grant(f, 1);
            if (second) {
                leader_grant(f, 2);
            }
            if (third) {
                leader_grant(f, 3);
            }
        }
        leader_tick(f);
    }
}
