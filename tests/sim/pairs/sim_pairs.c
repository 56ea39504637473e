/* SPDX-License-Identifier: Apache-2.0 */
/* clang-format off */
/*
 * sim_pairs: the pairs of tests/pairs that need replicated disks, with the same four checks. The second operation comes
 * at a moment at which the first has just changed the state. In odd variants all slow work then stalls for a while, and in
 * variants 2 and 3 web is a container.
 *   sim_pairs [--seed N]                       each operation alone, and a sample of the pairs
 *   sim_pairs --all                            every pair at every moment, in all variants
 *   sim_pairs [--trace] 'move+kill@2.*'        the runs FIRST+SECOND@MOMENT.VARIANT that match
 */
/* clang-format on */
#include <fnmatch.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/status/tasks.h"
#include "tests/sim/pairs/pairs.h"

#define VARIANTS      4u
#define SAMPLE_ONE_IN 100u
#define HOLD_MS       20000u
#define OUTAGE_S      420u /* replicas are rebuilt meanwhile */
#define QUIET_S       130u /* longer than all deadlines of shutdowns */
#define PATIENCE_S    4000u

#define FAIL(run, ...)                                                                                                 \
    ((run)->fault[0] == '\0' ? (void)snprintf((run)->fault, sizeof((run)->fault), __VA_ARGS__) : (void)0)

struct act {
    const struct pairs_operation *operation;
    bool accepted, shown;
    char task[TASK_ID_SIZE]; /* that it has begun or joined; "": none */
};

struct run {
    struct pairs sim;
    struct act acts[2];
    unsigned act_count;
    unsigned power;  /* that the operations allow for web */
    bool protected_; /* web had HA active when its host failed */
    char fault[512];
};

static const Drover__ClusterState *view(const struct run *run)
{
    return cluster_state_view(run->sim.world.state);
}

static void observe(struct run *run)
{
    for (struct act *act = run->acts; act < run->acts + run->act_count; act++) {
        act->shown = act->shown || act->operation->effect == NULL || act->operation->effect(&run->sim);
    }
}

/* Returns whether the log has grown. */
static bool pass(struct run *run, unsigned seconds)
{
    uint64_t index = run->sim.world.index;
    for (unsigned i = 0; i < seconds; i++) {
        pairs_tick(&run->sim);
        observe(run);
    }
    return run->sim.world.index != index;
}

static void settle(struct run *run, unsigned quiet_s)
{
    for (unsigned i = 0, calm_s = 0; i < PATIENCE_S && calm_s < quiet_s; i++) {
        calm_s = pass(run, 1) ? 0 : calm_s + 1;
        if (i + 1 == PATIENCE_S) {
            FAIL(run, "task: the cluster never comes to rest");
        }
    }
}

static void must(struct run *run, json_t *answer)
{
    if (answer == NULL) {
        FAIL(run, "a request of the test is refused");
    }
    json_decref(answer);
}

static void set_up(struct run *run)
{
    static const char *const disks[] = {"root", "data", "spare", "old"};
    struct pairs *sim = &run->sim;
    run->power = PAIRS_RUNS;
    pairs_init(sim);
    settle(run, 3);
    for (size_t i = 0; i < sizeof(disks) / sizeof(disks[0]); i++) {
        must(run, pairs_ask(sim, "POST /disks {'name':'%s','size':'1G','hosts':'host1,host2','container':%s}", disks[i],
                            sim->container ? "true" : "false"));
    }
    settle(run, 6);
    must(run, pairs_ask(sim, "DELETE /disks/old"));
    must(run, pairs_ask(sim, "PUT /backups {'to':'/srv/backup'}"));
    must(run,
         pairs_ask(sim,
                   "POST /vms {'name':'web','memory':'1G','stop_timeout':60,'disks':[{'disk':'root'},{'disk':'data'%s}",
                   sim->container ? ",'mount':'/data'}],'container':true" : "}],'kernel':'/k'"));
    settle(run, 6);
    must(run, pairs_ask(sim, "POST /vms/web/snapshots {'name':'early'}"));
    settle(run, 3);
    for (unsigned i = 0; i < 2; i++) {
        must(run, pairs_ask(sim, "POST /vms/web/backup"));
        sim->backup_ids[i] = sim->world.result.result_id;
        settle(run, 6);
    }
    CHECK(run->fault[0] == '\0' && sim->boots == 1 && world_vm(&sim->world, PAIRS_WEB)->owner_host_id == 1);
}

/* ---- operations ---- */

/* The oldest active task, or the newest; "": there is none. Resyncs are nobody's request. */
static void find_task(const struct run *run, bool newest, char ret_id[TASK_ID_SIZE])
{
    struct task_list list;
    ret_id[0] = '\0';
    CHECK(tasks_list(run->sim.world.state, UINT64_MAX, &list) == 0);
    for (size_t i = 0; i < list.count && (newest || ret_id[0] == '\0'); i++) {
        if (list.at[i].kind != TASK_RESYNC) {
            (void)task_id(&list.at[i], ret_id);
        }
    }
    tasks_done(&list);
}

static json_t *send_edit(struct pairs *sim, const struct pairs_operation *operation)
{
    json_t *vm = pairs_ask(sim, "GET /vms/web"), *spec = json_object_get(vm, "spec");
    operation->edit(spec);
    char *text = json_dumps(spec, JSON_COMPACT);
    CHECK(text != NULL);
    json_t *answer = pairs_ask(sim, operation->restarts ? "%s {'spec':%s}" : "%s %s", operation->request, text);
    free(text);
    json_decref(vm);
    return answer;
}

static json_t *send_request(struct run *run, const char *request)
{
    const char *variable = strchr(request, '$');
    char value[LIMIT_NAME_SIZE + TASK_ID_SIZE];
    if (variable == NULL) {
        return pairs_ask(&run->sim, "%s", request);
    }
    if (variable[1] == 'T') {
        find_task(run, false, value);
    } else if (variable[1] == 'D') {
        (void)snprintf(value, sizeof(value), "%s", world_vm(&run->sim.world, PAIRS_WEB)->spec->disks[0]->disk);
    } else {
        (void)snprintf(value, sizeof(value), "%" PRIu64,
                       variable[1] == 'B' ? run->sim.backup_ids[0] : view(run)->bin[0]->bin_id);
    }
    return pairs_ask(&run->sim, "%.*s%s%s", (int)(variable - request), request, value, variable + 2);
}

/* The host with web, if the API shows HA as active; else 0. */
static uint64_t protected_host(struct run *run)
{
    json_t *vm = pairs_ask(&run->sim, "GET /vms/web");
    const char *state = json_string_value(json_object_get(json_object_get(vm, "ha"), "state"));
    bool active = state != NULL && strcmp(state, "active") == 0;
    json_decref(vm);
    return active ? world_vm(&run->sim.world, PAIRS_WEB)->owner_host_id : 0;
}

static void begin(struct run *run, const struct pairs_operation *operation)
{
    struct act *act = &run->acts[run->act_count++];
    *act = (struct act){.operation = operation, .accepted = true};
    if (operation->request != NULL) {
        json_t *answer =
            operation->edit != NULL ? send_edit(&run->sim, operation) : send_request(run, operation->request);
        act->accepted = answer != NULL;
        json_decref(answer);
        find_task(run, true, act->task);
    } else if (operation->cuts != 0) {
        /* No status can know of a host that has failed a moment ago. */
        run->protected_ =
            protected_host(run) == operation->cuts && (run->act_count == 1 || run->acts[0].operation->request != NULL);
        pairs_cut(&run->sim.hosts[operation->cuts]);
    } else {
        operation->failure(&run->sim);
    }
    if (act->accepted) {
        run->power = (operation->power != 0 ? operation->power : run->power) | operation->may_power;
    }
    observe(run);
}

/* ---- the checks ---- */

static void check_power(struct run *run, const char *check)
{
    const struct pairs_vmm *vmm = pairs_vmm_of_web(&run->sim, NULL);
    if ((run->power & (vmm == NULL ? PAIRS_OFF : vmm->paused ? PAIRS_PAUSED : PAIRS_RUNS)) == 0) {
        json_t *vm = pairs_ask(&run->sim, "GET /vms/web");
        CHECK(vm != NULL);
        FAIL(run, "%s: web is %s: %s", vmm == NULL ? check : "effect", json_string_value(json_object_get(vm, "state")),
             json_string_value(json_object_get(vm, "reason")));
        json_decref(vm);
    }
}

static void check_effect(struct run *run, const struct act *act, const struct act *other)
{
    const struct pairs_operation *operation = act->operation;
    struct task task;
    bool told = (tasks_find(run->sim.world.state, act->task, &task) == 0 && task.result != TASK_COMPLETED) ||
                (!act->shown && operation->has_failed != NULL && operation->has_failed(&run->sim));
    bool replaced = other->accepted && other->operation->replaces;
    if (!act->accepted || (told && run->act_count == 2)) {
        return;
    }
    if (!act->shown || (operation->lasts && !replaced && !operation->effect(&run->sim))) {
        FAIL(run, "effect: %s has succeeded (task '%s'), and its effect %s", operation->name, act->task,
             act->shown ? "is gone" : "never came");
    }
}

static bool is_at_rest(const Drover__DiskRecord *disk)
{
    bool rests =
        disk->task == NULL && disk->backup == NULL && disk->verify_index == 0 && disk->n_copies == disk->copies_wanted;
    for (size_t i = 0; i < disk->n_copies; i++) {
        rests &= disk->copies[i]->state == CURRENT;
    }
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        rests &= !snapshot_is_taking(disk->snapshots[i]);
    }
    return rests || disk->bin_id != 0;
}

static void check_tasks(struct run *run)
{
    char id[TASK_ID_SIZE];
    find_task(run, false, id);
    if (id[0] != '\0') {
        FAIL(run, "task: %s does not end", id);
    }
    const struct pairs_vmm *vmm = pairs_vmm_of_web(&run->sim, NULL);
    if (vmm != NULL && vmm->sealed_disk_id != 0) {
        FAIL(run, "down: a disk of web stays sealed");
    }
    for (size_t i = 0; i < view(run)->n_disks; i++) {
        if (view(run)->disks[i]->writeback && pairs_vmm_writes_through(&run->sim, view(run)->disks[i]->disk_id)) {
            FAIL(run, "effect: disk %s never gets its write cache", view(run)->disks[i]->name);
        }
        if (!is_at_rest(view(run)->disks[i])) {
            FAIL(run, "task: the work on disk %s does not end", view(run)->disks[i]->name);
        }
    }
}

static void end_outage(struct run *run, bool stops_hosts)
{
    bool waited = false;
    for (struct pairs_host *host = run->sim.hosts + 1; host <= run->sim.hosts + PAIRS_HOSTS; host++) {
        if (host->core == NULL && !waited) {
            waited = true;
            (void)pass(run, OUTAGE_S);
            if (run->protected_ && !stops_hosts && run->acts[run->act_count - 1].operation->cuts != 0) {
                check_power(run, "ha");
            }
        }
        if (host->core == NULL) {
            pairs_start(host);
        }
    }
}

static void return_to_service(struct run *run)
{
    uint64_t index = run->sim.world.index;
    for (unsigned id = 1; id <= PAIRS_HOSTS; id++) {
        if (world_host(&run->sim.world, id)->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO) {
            must(run, pairs_ask(&run->sim, "POST /cluster/shutdown {'vms':'keep'}"));
        }
        if (world_host(&run->sim.world, id)->draining) {
            must(run, pairs_ask(&run->sim, "POST /nodes/host%u/undrain", id));
        }
    }
    settle(run, run->sim.world.index != index ? QUIET_S : 0);
}

static void judge(struct run *run)
{
    bool stops_hosts = false, fails = false;
    unsigned restarts = 0;
    for (const struct act *act = run->acts; act < run->acts + run->act_count; act++) {
        stops_hosts |= act->accepted && act->operation->stops_hosts;
        fails |= act->operation->request == NULL;
        restarts += act->accepted && act->operation->restarts;
    }
    end_outage(run, stops_hosts);
    settle(run, QUIET_S);
    /* After a failure, the only replica in sync may be on a host in maintenance mode. */
    if (!stops_hosts && !fails) {
        check_power(run, "down");
    }
    return_to_service(run);
    check_power(run, "down");
    if (run->sim.boots > 1 + restarts) {
        FAIL(run, "down: web has booted %u times", run->sim.boots);
    }
    check_tasks(run);
    for (unsigned i = 0; i < run->act_count; i++) {
        check_effect(run, &run->acts[i], &run->acts[1 - i]);
    }
    uint64_t host_id = protected_host(run);
    if (host_id != 0) {
        run->power &= ~(unsigned)PAIRS_OFF;
        pairs_cut(&run->sim.hosts[host_id]);
        settle(run, 20);
        check_power(run, "ha");
    }
}

/* ---- runs ---- */

struct choice {
    const char *pattern; /* NULL: a sample */
    uint64_t random;
    bool trace;
    unsigned runs, failed_runs, pairs, failed_pairs;
};

/* Without `second`, returns the number of moments that `first` has. */
static unsigned run_one(struct choice *choice, const struct pairs_operation *first,
                        const struct pairs_operation *second, unsigned moment, unsigned variant)
{
    char name[96];
    (void)snprintf(name, sizeof(name), "%s+%s@%u.%u", first->name, second != NULL ? second->name : "", moment, variant);
    bool chosen = choice->pattern != NULL ? fnmatch(choice->pattern, name, 0) == 0
                                          : model_random(&choice->random, SAMPLE_ONE_IN) == 0;
    if (second != NULL && !chosen) {
        return 0;
    }
    struct run run = {.sim = {.random = 1, .container = variant >= 2, .trace = choice->trace && chosen}};
    unsigned moments = 0;
    set_up(&run);
    if (first->needs_off) {
        must(&run, pairs_ask(&run.sim, "POST /vms/web/stop"));
        settle(&run, 6);
        run.power = PAIRS_OFF;
    }
    begin(&run, first);
    for (unsigned i = 0; i < (first->cuts != 0 ? OUTAGE_S : QUIET_S) && (second == NULL || moments < moment); i++) {
        moments += pass(&run, 1);
    }
    if (second != NULL) {
        run.sim.world.now_unix_ms++; /* its task is the newer one */
        run.sim.held_until_ms = variant % 2 == 1 ? run.sim.now_ms + HOLD_MS : 0;
        begin(&run, second);
    } else if (!run.acts[0].accepted && !first->needs_other && !run.sim.container) {
        FAIL(&run, "it is refused on its own");
    }
    judge(&run);
    pairs_done(&run.sim);
    choice->runs++;
    if (run.fault[0] != '\0') {
        choice->failed_runs++;
        (void)printf("FAIL %s: %s\n", name, run.fault);
    }
    return moments != 0 ? moments : 1;
}

static void run_pairs_of(struct choice *choice, const struct pairs_operation *first)
{
    char pattern[96];
    const char *whole = choice->pattern != NULL ? choice->pattern : "*";
    (void)snprintf(pattern, sizeof(pattern), "%.*s", (int)strcspn(whole, "+"), whole);
    if (fnmatch(pattern, first->name, 0) != 0) {
        return;
    }
    const unsigned moments[] = {run_one(choice, first, NULL, 0, 0), run_one(choice, first, NULL, 0, 2)};
    for (size_t i = 0; first->is_long && pairs_operation_at(i) != NULL; i++) {
        const struct choice before = *choice;
        for (unsigned variant = 0; variant < VARIANTS; variant++) {
            for (unsigned moment = 0; moment < moments[variant / 2]; moment++) {
                (void)run_one(choice, first, pairs_operation_at(i), moment, variant);
            }
        }
        choice->pairs += choice->runs != before.runs;
        choice->failed_pairs += choice->failed_runs != before.failed_runs;
    }
}

int main(int argc, char **argv)
{
    static const struct option options[] = {{"all", no_argument, NULL, 'a'},
                                            {"seed", required_argument, NULL, 's'},
                                            {"trace", no_argument, NULL, 't'},
                                            {0}};
    struct choice choice = {.random = 1};
    for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        if (option == '?') {
            (void)fputs("usage: sim_pairs [--trace] [--seed N | --all | PATTERN]\n", stderr);
            return 2;
        }
        choice.pattern = option == 'a' ? "*" : choice.pattern;
        choice.random = option == 's' ? strtoull(optarg, NULL, 10) : choice.random;
        choice.trace |= option == 't';
    }
    choice.pattern = optind < argc ? argv[optind] : choice.pattern;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; pairs_operation_at(i) != NULL; i++) {
        run_pairs_of(&choice, pairs_operation_at(i));
    }
    (void)printf("%u of %u pairs failed, in %u of %u runs\n", choice.failed_pairs, choice.pairs, choice.failed_runs,
                 choice.runs);
    return choice.failed_runs == 0 && choice.pairs > 0 ? 0 : 1;
}
