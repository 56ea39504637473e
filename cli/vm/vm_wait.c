/* SPDX-License-Identifier: Apache-2.0 */
/* Waiting until the cluster has done what was asked of a VM. */
#include "cli/vm/vm_wait.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/legacy_answers.h"
#include "cli/core/task_wait.h"
#include "cli/storage/move_text.h"

#define POLL_MS     200u
#define MOVE_POLL_MS 1000u /* while replicas move */
#define MIGRATION_WAIT_S 3600u
#define FRAMES_WAIT_MS 3000u /* for the final counts of forwarded frames */
#define STOPPING_MS 5000u /* then people want to know what they wait for */
#define PATIENCE_MS                                                                      \
    10000u /* so long may a VM be without owner, or failing, before that is the answer   \
            */

static int poll_vm(struct cli *cli, const char *name, json_t **vm)
{
    json_t *next = NULL;
    int status = cli_call(cli, "GET", NULL, &next, "/vms/%s", name);
    if (status == CLI_OK) {
        json_decref(*vm);
        *vm = next;
    }
    return status;
}

static bool is_stuck(const char *state)
{
    return strcmp(state, "failed") == 0 || strcmp(state, "unowned") == 0;
}

/* From an image or a backup. That takes as long as there are data, and ends by itself, so the default timeout excludes it. */
static bool fills_disk(const json_t *vm)
{
    const json_t *fills = json_object_get(vm, "fills_disk");
    return strcmp(cli_text(vm, "reason_kind"), "disk") == 0 &&
           (fills != NULL ? json_is_true(fills) : legacy_answers_fills_disk(cli_text(vm, "reason")));
}

/* That its guest has to shut down. */
static unsigned stop_limit_s(const json_t *vm)
{
    unsigned limit_s = (unsigned)cli_number(json_object_get(vm, "spec"), "stop_timeout");
    return limit_s != 0 ? limit_s : LIMIT_STOP_S;
}

/* NULL: it is not stopping, or the cluster has no tasks yet. */
static const char *stopping_task(const json_t *vm)
{
    return strcmp(cli_text(vm, "state"), "stopping") == 0 ? json_string_value(json_object_get(vm, "task")) : NULL;
}

static int await_state(struct cli *cli, const char *name, const char *state, unsigned timeout_s, json_t **ret_vm)
{
    uint64_t start_ms = clock_now_ms();
    uint64_t stuck_since_ms = 0, filled_ms = start_ms;
    bool told = false, told_of_disk = false, shuts_down = false;
    for (;;) {
        int status = poll_vm(cli, name, ret_vm);
        if (status != CLI_OK) {
            return status;
        }
        const char *now = cli_text(*ret_vm, "state");
        uint64_t now_ms = clock_now_ms();
        /* A live migration does not interrupt a running VM. */
        bool migrates = strcmp(now, "migrating") == 0 && strcmp(state, "running") == 0 &&
                        strcmp(cli_text(*ret_vm, "wanted"), state) == 0;
        if (strcmp(now, state) == 0 || migrates) {
            return CLI_OK;
        }
        const char *wanted = cli_text(*ret_vm, "wanted");
        if (strcmp(wanted, state) != 0 && !json_is_true(json_object_get(*ret_vm, "stale"))) {
            return cli_fail("%s is %s, and its desired state has changed to %s; see `drover events --vm %s`", name,
                            now, wanted, name);
        }
        stuck_since_ms = !is_stuck(now)        ? 0
                         : stuck_since_ms == 0 ? now_ms
                                               : stuck_since_ms;
        bool has_reason = strcmp(cli_text(*ret_vm, "reason"), "-") != 0;
        if (stuck_since_ms != 0 && ((strcmp(now, "failed") == 0 && has_reason) ||
                                    now_ms - stuck_since_ms > PATIENCE_MS)) {
            return cli_fail("%s %s: %s", name, strcmp(now, "failed") == 0 ? "cannot start" : "has no host",
                            cli_text(*ret_vm, "reason"));
        }
        shuts_down |= strcmp(now, "stopping") == 0;
        if (!told && strcmp(now, "stopping") == 0 && strcmp(cli_text(*ret_vm, "wanted"), "killed") != 0 && now_ms - start_ms > STOPPING_MS && cli_shows_progress(cli)) {
            told = true;
            (void)fprintf(stderr,
                          "%s is shutting down (for at most %u minutes); `drover vm kill %s` powers it off "
                          "immediately\n",
                          name, (stop_limit_s(*ret_vm) + 59) / 60, name);
        }
        if (timeout_s == CLI_WAIT_S_DEFAULT && fills_disk(*ret_vm)) {
            if (!told_of_disk && now_ms - start_ms > STOPPING_MS && cli_shows_progress(cli)) {
                told_of_disk = true;
                (void)fprintf(stderr, "%s starts later: %s. Ctrl-C only stops waiting\n", name, cli_text(*ret_vm, "reason"));
            }
            filled_ms = now_ms;
        }
        unsigned limit_s = timeout_s != CLI_WAIT_S_DEFAULT ? timeout_s : CLI_WAIT_S + (shuts_down ? stop_limit_s(*ret_vm) : 0);
        if (now_ms - filled_ms > limit_s * MS_PER_S) {
            return cli_fail("%s is still %s after %u s%s%s; see `drover events --vm %s`", name, now, limit_s,
                            has_reason ? ", because " : "", has_reason ? cli_text(*ret_vm, "reason") : "", name);
        }
        task_wait_pause(stopping_task(*ret_vm), POLL_MS);
    }
}

int vm_wait_state(struct cli *cli, const char *name, const char *state, unsigned timeout_s, json_t **ret_vm)
{
    int status = await_state(cli, name, state, timeout_s, ret_vm);
    task_wait_pause(NULL, 0);
    return status;
}

int vm_wait_restart(struct cli *cli, const char *name, unsigned timeout_s, json_t **vm)
{
    const char *task = json_string_value(json_object_get(*vm, "task"));
    if (task != NULL && strncmp(task, "restart-", strlen("restart-")) != 0) {
        return cli_fail("the restart of %s was superseded by task %s; see `drover task list`", name, task);
    }
    int status = task != NULL ? task_wait(cli, task, timeout_s) : CLI_OK; /* there is none below cluster level 4 */
    return status != CLI_OK ? status : vm_wait_state(cli, name, "running", timeout_s, vm);
}

int vm_wait_edit(struct cli *cli, const char *name, unsigned timeout_s, json_t **vm)
{
    uint64_t edited_index = cli_number(*vm, "applied_index");
    bool ran = strcmp(cli_text(*vm, "state"), "running") == 0;
    json_t *answer = NULL;
    int status = vm_wait_state(cli, name, "running", timeout_s, vm);
    if (status != CLI_OK || ran || edited_index == 0) {
        return status;
    }
    status = cli_call(cli, "GET", NULL, &answer, "/events?vm=%s&limit=1000&after=%" PRIu64 "&applied_index=%" PRIu64,
                      name, edited_index, cli_number(*vm, "applied_index"));
    const json_t *events = json_object_get(answer, "events");
    for (size_t i = 0; status == CLI_OK && i < json_array_size(events); i++) {
        if (strcmp(cli_text(json_array_get(events, i), "kind"), "vm.reverted") == 0) {
            status = cli_fail("%s", cli_text(json_array_get(events, i), "text"));
        }
    }
    json_decref(answer);
    return status;
}

static void show_progress(const json_t *migration)
{
    char rate[CLI_SIZE_SIZE], dirty[CLI_SIZE_SIZE], left[CLI_SIZE_SIZE];
    (void)fprintf(stderr,
                  "\r%-10s round %" PRIu64 "  %3" PRIu64
                  " %%  %s left  %s/s over %" PRIu64
                  ", guest writes %s/s, throttled %" PRIu64
                  " %%, predicted downtime %.1f ms   ",
                  cli_text(migration, "phase"), cli_number(migration, "round"),
                  cli_number(migration, "progress_percent"),
                  cli_size(cli_number(migration, "bytes_remaining"), left),
                  cli_size(cli_number(migration, "bytes_per_second"), rate),
                  cli_number(migration, "streams"),
                  cli_size(cli_number(migration, "dirty_bytes_per_second"), dirty),
                  cli_number(migration, "throttle_percent"),
                  json_number_value(json_object_get(migration, "predicted_downtime_ms")));
}

/*
 * What has happened to a VM since its migration was asked for (`before`: that request's
 * answer), until it was seen as `vm`. The host that is asked for events answers from its
 * own copy of the log, a moment behind the leader, who answered before: it is told how
 * far to wait.
 */
static int events_between(struct cli *cli, const char *name, const json_t *before,
                          const json_t *vm, json_t **ret_answer)
{
    uint64_t now = cli_number(vm, "applied_index");
    if (json_is_object(json_object_get(before, "migration"))) {
        return cli_call(cli, "GET", NULL, ret_answer,
                        "/events?vm=%s&limit=1000&after=%" PRIu64 "&applied_index=%" PRIu64, name,
                        cli_number(before, "applied_index"), now);
    }
    /* The answer to a repeated request may be younger than what it did: the latest of all. */
    return cli_call(cli, "GET", NULL, ret_answer,
                    "/events?vm=%s&limit=1000&applied_index=%" PRIu64, name, now);
}

/* Under which the VM runs on its target; 0: not told. */
static uint64_t migration_epoch(const json_t *vm)
{
    return cli_number(json_object_get(vm, "migration"), "epoch");
}

/*
 * The event that ended the migration which `before` shows, borrowed from `events`; NULL:
 * it is not among them. Where the VM is now does not tell: it may have moved on, or back.
 */
static const json_t *find_end(const json_t *events, const json_t *before)
{
    uint64_t epoch = migration_epoch(before);
    const json_t *end = NULL;
    size_t index;
    json_t *event;
    json_array_foreach(events, index, event)
    {
        const char *kind = cli_text(event, "kind");
        bool rerouted = strcmp(kind, "migration.notice") == 0 && json_object_get(json_object_get(event, "arguments"), "address") != NULL;
        epoch += epoch != 0 && rerouted && cli_number(event, "epoch") == epoch + 1;
        if ((strcmp(kind, "migration.done") == 0 || strcmp(kind, "migration.aborted") == 0) &&
            (epoch == 0 || cli_number(event, "epoch") == epoch)) {
            end = event;
        }
    }
    return end;
}

/* Why this migration was aborted, by the event that says so: a prediction, maybe. */
static int tell_abort(struct cli *cli, const char *name, const json_t *before,
                      const json_t *vm, const json_t *end)
{
    bool predicts = json_is_true(
        json_object_get(json_object_get(before, "migration"), "predict_only"));
    const char *why = end != NULL
                          ? cli_text(end, "text")
                          : "the result of the migration is no longer in the event log";
    const char *foretold = json_object_get(end, "arguments") != NULL
                               ? json_string_value(json_object_get(end, "prediction"))
                               : legacy_answers_prediction(why);
    int status = CLI_OK;
    if (predicts && foretold != NULL && cli->json) {
        json_t *object = json_pack("{s:s, s:s}", "vm", name, "prediction",
                                   foretold);
        cli_print_json(object);
        json_decref(object);
    } else if (predicts && foretold != NULL) {
        (void)printf("%s: %s\n", name, foretold);
    } else {
        status = cli_fail("%s is %s on %s: %s", name, cli_text(vm, "state"),
                          cli_text(vm, "host"), why);
    }
    return status;
}

/* Whether it has arrived; if not, why. `*ret_epoch`: under which it runs there. */
static int tell_end(struct cli *cli, const char *name, const json_t *before, const json_t *vm,
                    uint64_t *ret_epoch)
{
    json_t *answer = NULL;
    if (events_between(cli, name, before, vm, &answer) != CLI_OK) {
        return CLI_FAIL;
    }
    const json_t *end = find_end(json_object_get(answer, "events"), before);
    const char *target = cli_text(json_object_get(before, "migration"), "target");
    bool moved = end != NULL ? strcmp(cli_text(end, "kind"), "migration.done") == 0
                             : strcmp(cli_text(vm, "host"), target) == 0 &&
                                   cli_number(vm, "epoch") > cli_number(before, "epoch");
    *ret_epoch = end != NULL ? cli_number(end, "epoch") : cli_number(vm, "epoch");
    int status = moved ? CLI_OK : tell_abort(cli, name, before, vm, end);
    json_decref(answer);
    return status;
}

/* The rest of the memory follows, and nobody can take that back. */
static int wait_postcopy(struct cli *cli, const char *name, uint64_t deadline_ms,
                         json_t **ret_vm)
{
    bool progress = cli_shows_progress(cli);
    int status = CLI_OK;
    while (status == CLI_OK && json_is_object(json_object_get(*ret_vm, "postcopy"))) {
        const json_t *postcopy = json_object_get(*ret_vm, "postcopy");
        char left[CLI_SIZE_SIZE];
        if (progress) {
            (void)fprintf(stderr, "\rrunning on %s, fetching memory from %s: %s left%s   ",
                          cli_text(*ret_vm, "host"), cli_text(postcopy, "source"),
                          cli_size(cli_number(postcopy, "bytes_remaining"), left),
                          json_is_true(json_object_get(postcopy, "interrupted"))
                              ? ", connection lost"
                              : "");
        }
        if (clock_now_ms() > deadline_ms || cli_sleep_ms(POLL_MS)) {
            return cli_fail("%s is running on %s but still fetching memory from %s, which must stay online; see "
                            "`drover vm show %s`",
                            name, cli_text(*ret_vm, "host"), cli_text(postcopy, "source"),
                            name);
        }
        status = poll_vm(cli, name, ret_vm);
    }
    return status;
}

/* Whether a guest that needed memory of another host got it, by the events. */
static int tell_postcopy(struct cli *cli, const char *name, uint64_t epoch,
                         const json_t *before, const json_t *vm)
{
    json_t *answer = NULL;
    if (events_between(cli, name, before, vm, &answer) != CLI_OK) {
        return CLI_FAIL;
    }
    const char *lost = NULL;
    size_t index;
    json_t *event;
    json_array_foreach(json_object_get(answer, "events"), index, event)
    {
        const char *kind = cli_text(event, "kind");
        if (strcmp(kind, "migration.lost") == 0 && cli_number(event, "epoch") == epoch) {
            lost = cli_text(event, "text");
        }
    }
    int status = lost == NULL ? CLI_OK : cli_fail("%s", lost);
    json_decref(answer);
    return status;
}

static bool forwards_frames(const json_t *vm)
{
    const json_t *frames = json_object_get(json_object_get(vm, "last_migration"), "frames");
    return json_is_true(json_object_get(frames, "ongoing"));
}

/* The migration has succeeded whatever happens here: at worst, its frame counts stay provisional. */
static void wait_frames(struct cli *cli, const char *name, uint64_t epoch, json_t **vm)
{
    uint64_t until_ms = clock_now_ms() + FRAMES_WAIT_MS;
    while (cli_number(*vm, "epoch") == epoch && forwards_frames(*vm) && clock_now_ms() < until_ms) {
        if (cli_sleep_ms(POLL_MS) || poll_vm(cli, name, vm) != CLI_OK) {
            return;
        }
    }
}

static int cancel(struct cli *cli, const char *name)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", NULL, &answer, "/vms/%s/cancel", name);
    json_decref(answer);
    return status;
}

/* `told`: the problem that was printed last. */
static void show_move(const json_t *move, char told[ERROR_TEXT_SIZE])
{
    char text[MOVE_TEXT_SIZE];
    if (strncmp(told, cli_text(move, "problem"), ERROR_TEXT_SIZE - 1) != 0) {
        (void)snprintf(told, ERROR_TEXT_SIZE, "%s", cli_text(move, "problem"));
        move_print_problem(stderr, "\r\033[K", move);
    }
    (void)fprintf(stderr, "\rreplicas %s\033[K", move_text(move, text));
}

int vm_wait_migration(struct cli *cli, const char *name, const json_t *before,
                      unsigned timeout_s, json_t **ret_vm)
{
    uint64_t start_ms = clock_now_ms();
    uint64_t epoch = migration_epoch(before), moved_bytes = 0;
    bool progress = cli_shows_progress(cli), shown = false, patient = timeout_s == 0;
    char told[ERROR_TEXT_SIZE] = "";
    timeout_s = patient ? MIGRATION_WAIT_S : timeout_s;
    cli_catch_interrupt();
    for (;;) {
        int status = poll_vm(cli, name, ret_vm);
        if (status != CLI_OK) {
            return status;
        }
        const json_t *migration = json_object_get(*ret_vm, "migration");
        bool rerouted = strcmp(cli_text(migration, "failed_address"), "-") != 0; /* it goes on under the next epoch */
        epoch += rerouted && migration_epoch(*ret_vm) == epoch + 1;
        if (!json_is_object(migration) || migration_epoch(*ret_vm) != epoch) {
            break; /* over; the next one may have begun */
        }
        const json_t *move = json_object_get(*ret_vm, "replica_move");
        bool moves = json_is_object(move) && strcmp(cli_text(migration, "phase"), "moving_replicas") == 0;
        if (progress && moves) {
            show_move(move, told);
        } else if (progress && json_is_true(json_object_get(json_object_get(*ret_vm, "spec"), "container"))) {
            (void)fprintf(stderr, "\rrestarting on %s\033[K", cli_text(migration, "target"));
        } else if (progress) {
            show_progress(migration);
        }
        shown = progress;
        if (patient && moves && cli_number(move, "bytes_done") != moved_bytes) {
            moved_bytes = cli_number(move, "bytes_done");
            start_ms = clock_now_ms();
        }
        if (clock_now_ms() - start_ms > timeout_s * MS_PER_S) {
            return cli_fail("%s is still migrating after %u s; check with `drover vm show %s`, or cancel with "
                            "`drover vm cancel %s`",
                            name, timeout_s, name, name);
        }
        if (cli_sleep_ms(moves ? MOVE_POLL_MS : POLL_MS)) {
            (void)cancel(cli, name); /* it may be over already: the next look tells */
        }
    }
    if (shown) {
        (void)fputs("\n", stderr);
    }
    int status = tell_end(cli, name, before, *ret_vm, &epoch);
    if (status == CLI_OK && cli_number(*ret_vm, "epoch") == epoch &&
        json_is_object(json_object_get(*ret_vm, "postcopy"))) {
        status = wait_postcopy(cli, name, start_ms + timeout_s * MS_PER_S, ret_vm);
        if (progress) {
            (void)fputs("\n", stderr);
        }
        status = status == CLI_OK ? tell_postcopy(cli, name, epoch, before, *ret_vm) : status;
    }
    if (status == CLI_OK) {
        wait_frames(cli, name, epoch, ret_vm);
    }
    return status;
}
