/* SPDX-License-Identifier: Apache-2.0 */
/* clang-format off */
/*
 * sim_cluster: runs simulated clusters by seed. A failure prints the seed, and the same
 * seed replays it:
 *   sim_cluster --seed N [--steps M] [--trace]      one run
 *   sim_cluster --seeds A-B [--steps M]             many
 *   sim_cluster --seeds A-B --mutate NAME           with a fault built in: says which seed
 *                                                   found it, exit 0 if one did
 *   sim_cluster --mutate list                       those faults, and how runs show them
 */
/* clang-format on */
#include <getopt.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "consensus/commands/command.h"
#include "consensus/state/cluster_state.h"
#include "tests/sim/sim.h"

#define STEPS_DEFAULT 60
#define SETTLE_MS     240000
#define PEM           "pem"

/* ---- one run -------------------------------------------------------------------------
 */

static void advance(struct sim *sim, uint64_t until_ms)
{
    while (sim->now_ms < until_ms && !sim->failed) {
        sim_raft_step(sim);
        sim_run_due(sim);
        sim_check(sim);
        sim_votes_check(sim);
        sim_stall_check(sim);
    }
}

static void setup_propose(struct sim *sim, Drover__Command *command)
{
    for (unsigned tries = 0; tries < 200; tries++) {
        unsigned leader = sim_raft_leader(sim, 0);
        size_t before = sim->log_count;
        if (leader != SIM_HOSTS_MAX) {
            command->at_unix_ms = SIM_UNIX_MS + sim->now_ms;
            uint8_t data[4096];
            size_t size = drover__command__get_packed_size(command);
            CHECK(size <= sizeof(data));
            (void)drover__command__pack(command, data); /* fills `size` */
            (void)sim_raft_propose(sim, leader, data, size, 0, leader, 0);
        }
        for (unsigned i = 0; i < 100 && sim->log_count == before; i++) {
            advance(sim, sim->now_ms + 20);
        }
        if (sim->log_count > before) {
            CHECK(sim->log[sim->log_count - 1].error == 0);
            return;
        }
    }
    CHECK(false); /* no leader without any fault */
}

/* A third of the clusters is in the middle of an update. */
bool sim_is_mixed(const struct sim *sim)
{
    return sim->seed % 3 == 0;
}

static void setup_hosts(struct sim *sim)
{
    Drover__HostRecord first = DROVER__HOST_RECORD__INIT;
    first.name = (char *)(uintptr_t) "h0";
    first.address = (char *)(uintptr_t) "10.0.0.1:7400";
    Drover__ClusterInit init = DROVER__CLUSTER_INIT__INIT;
    init.level = sim_is_mixed(sim) ? 0 : LEVEL_NEWEST;
    init.cluster_id = (char *)(uintptr_t) "sim";
    init.ca_certificate_pem = (ProtobufCBinaryData){3, (uint8_t *)(uintptr_t)PEM};
    init.ca_key_pem = (ProtobufCBinaryData){3, (uint8_t *)(uintptr_t)PEM};
    init.lease_ms = sim->timing.lease_ms;
    init.first_host = &first;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_INIT;
    command.cluster_init = &init;
    setup_propose(sim, &command);
    for (unsigned i = 1; i < sim->host_count; i++) {
        uint8_t hash[32] = {(uint8_t)i};
        char token_id[16], name[16], address[32];
        (void)snprintf(token_id, sizeof(token_id), "t%u", i);
        (void)snprintf(name, sizeof(name), "h%u", i);
        (void)snprintf(address, sizeof(address), "10.0.0.%u:7400", i + 1);
        Drover__TokenCreate token = DROVER__TOKEN_CREATE__INIT;
        token.token_id = token_id;
        token.secret_sha256 = (ProtobufCBinaryData){sizeof(hash), hash};
        token.expires_unix_ms = SIM_UNIX_MS + 1000000;
        command.what_case = DROVER__COMMAND__WHAT_TOKEN_CREATE;
        command.token_create = &token;
        setup_propose(sim, &command);
        Drover__HostAdd add = DROVER__HOST_ADD__INIT;
        add.level = LEVEL_NEWEST;
        add.token_id = token_id;
        add.secret_sha256 = token.secret_sha256;
        add.name = name;
        add.address = address;
        command.what_case = DROVER__COMMAND__WHAT_HOST_ADD;
        command.host_add = &add;
        setup_propose(sim, &command);
    }
}

/* Half of the clusters that are updated have BMCs, which a person has tested. */
static void setup_bmcs(struct sim *sim)
{
    bool wanted = sim->mutation >= SIM_MUTATION_SWAPPED_BMC &&
                  sim->mutation <= SIM_MUTATION_UNTOLD_WATCHDOG;
    if (sim_is_mixed(sim) || (!wanted && sim->seed % 2 == 0)) {
        return;
    }
    for (unsigned i = 0; i < sim->host_count; i++) {
        struct sim_host *host = &sim->hosts[i];
        host->bmc = (enum sim_bmc)sim_random(sim, 4);
        host->no_watchdog = host->bmc == SIM_BMC_ALWAYS && sim_chance(sim, 50);
        if (host->bmc == SIM_BMC_NONE) {
            continue;
        }
        char number[12];
        (void)snprintf(number, sizeof(number), "%u", i);
        Drover__PowerOption option = DROVER__POWER_OPTION__INIT;
        option.name = (char *)(uintptr_t) "ip";
        option.value = number;
        Drover__PowerOption *options[] = {&option};
        Drover__HostPower power = DROVER__HOST_POWER__INIT;
        power.agent = (char *)(uintptr_t) "fence_sim";
        power.n_options = 1;
        power.options = options;
        Drover__HostSetPower set = DROVER__HOST_SET_POWER__INIT;
        set.host_id = i + 1;
        set.power = &power;
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_HOST_SET_POWER;
        command.host_set_power = &set;
        setup_propose(sim, &command);
        if (host->bmc == SIM_BMC_OTHER && sim->mutation != SIM_MUTATION_SWAPPED_BMC) {
            continue;
        }
        Drover__HostPowerProven proven = DROVER__HOST_POWER_PROVEN__INIT;
        proven.host_id = i + 1;
        proven.set_index = sim->log[sim->log_count - 1].index;
        proven.proven_by = (char *)(uintptr_t) "tested";
        command.what_case = DROVER__COMMAND__WHAT_HOST_POWER_PROVEN;
        command.host_power_proven = &proven;
        setup_propose(sim, &command);
    }
}

static void setup_admission(struct sim *sim)
{
    Drover__ClusterSet set = DROVER__CLUSTER_SET__INIT;
    set.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_STRICT;
    set.value = 1;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &set;
    if (sim_is_tight(sim) && sim->mutation != SIM_MUTATION_LAX_ADMISSION) {
        setup_propose(sim, &command);
    }
}

static void mutate(struct sim *sim)
{
    struct timing *controller = &sim->controller_timing;
    switch (sim->mutation) {
    case SIM_MUTATION_SHORT_GRANT:
    case SIM_MUTATION_EARLY_OFF:
        controller->grantor_ms = sim->timing.lease_ms / 5;
        break;
    case SIM_MUTATION_LONG_HOLD:
        sim->host_timing.holder_ms *= 2;
        break;
    case SIM_MUTATION_DRIFT:
        for (unsigned i = 0; i < sim->host_count; i++) {
            sim->hosts[i].ppm *= 80;
        }
        break;
    default:
        break;
    }
}

static void begin(struct sim *sim)
{
    CHECK(timing_from_lease(TIMING_LEASE_MS_DEFAULT, &sim->timing, NULL) == 0);
    sim->controller_timing = sim->host_timing = sim->timing;
    sim->host_count = 3 + (unsigned)sim_random(sim, SIM_HOSTS_MAX - 2);
    if (sim_votes_change(sim)) {
        sim->host_count = sim_chance(sim, 75) ? 2 : 4;
    }
    sim->delay_max_ms = 10;
    sim->cloned = SIM_HOSTS_MAX;
    CHECK(cluster_state_create(&sim->truth) == 0);
    for (unsigned i = 0; i < SIM_HOSTS_MAX; i++) {
        struct sim_host *host = &sim->hosts[i];
        int drift = (int)sim_random(sim, SIM_PPM + 1);
        drift =
            sim_chance(sim, 60) ? SIM_PPM : drift; /* the extremes are where it hurts */
        host->ppm = sim_chance(sim, 50) ? drift : -drift;
        host->watchdog_ppm = sim_chance(sim, 50) ? SIM_PPM : -SIM_PPM;
        host->soft_watchdog = sim_chance(sim, 50);
        host->turn_ms = SIM_NEVER;
        host->old = sim_is_mixed(sim) && i != 1 && sim_chance(sim, 60);
    }
    mutate(sim);
    /* While the cluster is made, raft runs and the agents do not: the hosts are "powered"
     * for it. */
    for (unsigned i = 0; i < sim->host_count; i++) {
        sim->hosts[i].boot = 1;
    }
    sim_raft_start(sim);
    setup_hosts(sim);
    setup_bmcs(sim);
    setup_admission(sim);
    for (unsigned i = 0; i < sim->host_count; i++) {
        sim_power_on(sim, i);
    }
    advance(sim, sim->now_ms + 6000);
}

static void end(struct sim *sim)
{
    sim->failed = true; /* late callbacks of raft find nothing to do */
    for (unsigned i = 0; i < sim->host_count; i++) {
        sim_stall_end(sim, i);
        sim_agent_stop(sim, i);
    }
    raft_fixture_close(&sim->fixture);
    for (unsigned i = 0; i < sim->host_count; i++) {
        sim_disk_free(&sim->hosts[i].disk);
    }
    sim_events_free(sim);
    cluster_state_free(sim->truth);
    for (size_t i = 0; i < sim->log_count; i++) {
        free(sim->log[i].data);
    }
    free(sim->log);
}

static void run_world(struct sim *sim, unsigned steps)
{
    unsigned user_percent = 30 + (unsigned)sim_random(sim, 60);
    uint64_t pace_ms = 300 + sim_random(sim, 6000);
    for (unsigned i = 0; i < steps && !sim->failed; i++) {
        if (sim_votes_change(sim) && sim_chance(sim, 20)) {
            sim_votes_shutdown(sim);
        } else if (sim_updates(sim) && sim_updates_open(sim) && sim_chance(sim, 50)) {
            advance(sim, sim->now_ms + 4000); /* or few plans would come as far as a reboot */
        } else if (sim_updates(sim) && sim_chance(sim, 20)) {
            sim_updates_begin(sim, (unsigned)sim_random(sim, sim->host_count));
        } else if (sim_chance(sim, user_percent)) {
            sim_user_action(sim);
        } else {
            sim_fault(sim);
        }
        sim_check(sim);
        advance(sim, sim->now_ms + sim_random(sim, pace_ms));
    }
}

static void run_until_settled(struct sim *sim)
{
    sim_heal(sim);
    uint64_t until_ms = sim->now_ms + SETTLE_MS;
    char why[256] = "";
    unsigned calm = 0;
    while (sim->now_ms < until_ms && calm < 3 && !sim->failed) {
        sim_undrain_one(sim);
        if (sim_updates_open(sim)) {
            sim_updates_begin(sim, (unsigned)sim_random(sim, sim->host_count));
        }
        if (sim_chance(sim, 20)) {
            sim_operator_says(sim);
        }
        advance(sim, sim->now_ms + 2000);
        calm = sim_settled(sim, why, sizeof(why)) ? calm + 1 : 0;
    }
    if (calm < 3) {
        sim_fail(sim, "not settled %d s after all was healed: %s", SETTLE_MS / 1000, why);
    }
}

/* One that has VMs, if there is one. */
static unsigned busy_host(struct sim *sim)
{
    unsigned first = (unsigned)sim_random(sim, sim->host_count);
    for (unsigned i = 0; i < sim->host_count; i++) {
        unsigned host = (first + i) % sim->host_count;
        if (cluster_state_host_vms(sim->truth, host + 1)->count > 0) {
            return host;
        }
    }
    return first;
}

/* In a settled cluster, without other faults. `host` SIM_HOSTS_MAX: all of them. */
static void run_stall(struct sim *sim, unsigned host)
{
    advance(sim, sim->now_ms + 20000); /* what was delayed has arrived */
    sim_stall_watch(sim, host == SIM_HOSTS_MAX ? SIM_WATCH_NEVER_DOWN : SIM_WATCH_BRIEFLY_DOWN);
    uint64_t for_ms = host != SIM_HOSTS_MAX && sim->hosts[host].no_watchdog ? 110000 : 50000;
    sim_stall_fault(sim, host, for_ms);
    advance(sim, sim->now_ms + for_ms - 100);
    sim_stall_watch(sim, SIM_WATCH_NONE);
    if (!sim->failed) {
        run_until_settled(sim);
    }
}

int sim_run(struct sim *sim, uint64_t seed, unsigned steps, enum sim_mutation mutation,
            bool trace)
{
    memset(sim, 0, sizeof(*sim));
    sim->seed = seed;
    sim->random = seed * UINT64_C(0x2545f4914f6cdd1d) + 1;
    sim->mutation = mutation;
    sim->trace = trace;
    sim->trace_hash = UINT64_C(14695981039346656037);
    begin(sim);
    run_world(sim, steps);
    if (!sim->failed) {
        run_until_settled(sim);
    }
    if (sim_stalls(sim) && !sim->failed) {
        run_stall(sim, busy_host(sim));
    }
    if (sim_stalls(sim) && !sim->failed) {
        run_stall(sim, SIM_HOSTS_MAX);
    }
    bool failed = sim->failed;
    end(sim);
    return failed ? 1 : 0;
}

/* ---- program -------------------------------------------------------------------------
 */

/* `found`: the number of what it breaks in docs/internals/safety.md, or how else a run shows it. */
static const struct {
    const char *name, *broken, *found;
} mutations[SIM_MUTATION_COUNT] = {
    [SIM_MUTATION_NONE] = {"none", "", ""},
    [SIM_MUTATION_NO_CONFIRM] = {"no-confirm", "the leader believes each voter's yes without asking", "1"},
    [SIM_MUTATION_SWAPPED_BMC] = {"swapped-bmc", "a test says that another host's BMC is this host's", "1"},
    [SIM_MUTATION_OLD_STATUS] = {"old-status", "a BMC tells the power as it was up to 30 s ago", "1"},
    [SIM_MUTATION_EARLY_OFF] = {"early-off",
        "the leader counts 1 s in place of a whole lease, and switches hosts off", "4"},
    [SIM_MUTATION_OLD_YES] = {"old-yes",
        "the leader takes a voter's yes for one of the moment at which it reads it",
        "4, in few runs: --seeds 880004251 is one"},
    [SIM_MUTATION_UNTOLD_WATCHDOG] = {"untold-watchdog", "hosts with a watchdog record none", "4"},
    [SIM_MUTATION_NO_REQUIRED_INDEX] = {"no-required-index",
        "a lease is in force before the log is applied so far",
        "not found: a host asks only when its own log shows this very run as up, which is enough by itself"},
    [SIM_MUTATION_NO_NEW_LEADER_WAIT] = {"no-new-leader-wait",
        "a new leader's wait counts from 20 s before it led", "1"},
    [SIM_MUTATION_SHORT_GRANT] = {"short-grant", "the leader counts 1 s in place of a whole lease",
        "1, less than once in 2,000 runs: the state refuses nearly all of these proofs by their own figures"},
    [SIM_MUTATION_NO_WATCHDOG_WAIT] = {"no-watchdog-wait", "hosts record a watchdog of 0.1 s in place of 2 s", "1"},
    [SIM_MUTATION_KEEPER_FEEDS] = {"keeper-feeds", "the keeper is told deadlines 20 s too late", "1"},
    [SIM_MUTATION_LONG_HOLD] = {"long-hold", "hosts count two leases in place of one", "1"},
    [SIM_MUTATION_DRIFT] = {"drift", "clocks drift by 39 %", "1"},
    [SIM_MUTATION_SURE_TARGET] = {"sure-target", "a target that does not know says that it never got GO",
        "2, with --steps 120"},
    [SIM_MUTATION_UNTOLD_DISKS] = {"untold-disks", "VMMs don't say what their disks are", "two VMs write to one disk"},
    [SIM_MUTATION_NO_FREEZE] = {"no-freeze", "a VMM freezes 15 s after its deadline", "1"},
    [SIM_MUTATION_NO_LEAD_TIME] = {"no-lead-time", "the keeper feeds unasked up to the deadline itself",
        "not found: it takes a stall of nearly the watchdog's time and I/O that hangs, both at one moment; the "
        "arithmetic speaks for the rule"},
    [SIM_MUTATION_NO_DEPENDENCE] = {"no-dependence",
        "MigrationDone does not say that memory is still with the source", "3"},
    [SIM_MUTATION_NO_FAILURES] = {"no-failures", "a host that can't start a VM gives it up without saying so",
        "a VM that is wanted does not run"},
    [SIM_MUTATION_EARLY_LEVEL] = {"early-level", "hosts of an older release say that they know the new level",
        "an older member meets an entry that it does not know"},
    [SIM_MUTATION_DEAF_TO_HOSTS] = {"deaf-to-hosts",
        "an operator's word that a host is off is recorded although the leader hears of that host", "1"},
    [SIM_MUTATION_LEFT_EARLY] = {"left-early", "a host says that it has left while VMs run there", "1"},
    [SIM_MUTATION_TWIN_AT_ONCE] = {"twin-at-once", "another machine with a host's state is let in at once", "1"},
    [SIM_MUTATION_OLD_BMC] = {"old-bmc",
        "nobody hears that a host is another machine by now, so its former machine's BMC is believed", "1"},
    [SIM_MUTATION_EARLY_VOTE] = {"early-vote", "a host that has lost its log votes before it has it again", "2"},
    [SIM_MUTATION_LAX_ADMISSION] = {"lax-admission", "strict admission is off where memory is short",
        "a VM that is wanted does not run"},
    [SIM_MUTATION_ANYWHERE] = {"anywhere", "VMs are given to hosts that their descriptions rule out",
        "a VM that is wanted does not run"},
    [SIM_MUTATION_NO_COMPANY] = {"no-company",
        "VMs are put together that shall run apart, and apart those that shall run together",
        "a VM is not placed as is wished"},
    [SIM_MUTATION_VOTE_FIRST] = {"vote-first", "a host loses its vote before its own log says that it has left", "2"},
    [SIM_MUTATION_SAME_TERM] = {"same-term", "the only voter goes on in its old term when it starts", "2"},
    [SIM_MUTATION_ALL_VOTERS] = {"all-voters", "a host that starts takes all hosts for voters",
        "a majority has no leader"},
    [SIM_MUTATION_UNTOLD_STALL] = {"untold-stall", "a host that cannot use its lease asks for it like any other",
        "a VM is down for long while a host could run it"},
    [SIM_MUTATION_UNTOLD_LATE] = {"untold-late", "VMMs do not report that their writes can outlast a freeze", "13"},
};

struct options {
    uint64_t first, last;
    unsigned steps;
    enum sim_mutation mutation;
    bool trace;
    unsigned seconds;
};

static int usage(void)
{
    fprintf(stderr, "usage: sim_cluster --seed N | --seeds A-B [--steps M] [--seconds S] "
                    "[--trace] [--mutate NAME]\n"
                    "--mutate list: the faults that can be built in\n");
    return 2;
}

static int list_mutations(void)
{
    printf("A number is that of docs/internals/safety.md.\n");
    for (unsigned i = 1; i < SIM_MUTATION_COUNT; i++) {
        printf("%-19s %s\n%19s found as: %s\n", mutations[i].name, mutations[i].broken, "", mutations[i].found);
    }
    return 0;
}

static bool parse_mutation(const char *name, enum sim_mutation *ret_mutation)
{
    for (unsigned i = 0; i < SIM_MUTATION_COUNT; i++) {
        if (strcmp(mutations[i].name, name) == 0) {
            *ret_mutation = (enum sim_mutation)i;
            return true;
        }
    }
    return false;
}

static bool parse(int argc, char **argv, struct options *options)
{
    static const struct option names[] = {
        {"seed", required_argument, NULL, 's'},
        {"seeds", required_argument, NULL, 'S'},
        {"steps", required_argument, NULL, 'n'},
        {"trace", no_argument, NULL, 't'},
        {"mutate", required_argument, NULL, 'm'},
        {"seconds", required_argument, NULL, 'w'},
        {NULL, 0, NULL, 0},
    };
    for (int letter; (letter = getopt_long(argc, argv, "", names, NULL)) != -1;) {
        switch (letter) {
        case 's':
            options->first = options->last = strtoull(optarg, NULL, 10);
            break;
        case 'S':
            if (sscanf(optarg, "%" SCNu64 "-%" SCNu64, &options->first, &options->last) !=
                2) {
                return false;
            }
            break;
        case 'n':
            options->steps = (unsigned)strtoul(optarg, NULL, 10);
            break;
        case 'w':
            options->seconds = (unsigned)strtoul(optarg, NULL, 10);
            break;
        case 't':
            options->trace = true;
            break;
        case 'm':
            if (!parse_mutation(optarg, &options->mutation)) {
                return false;
            }
            break;
        default:
            return false;
        }
    }
    return optind == argc && options->first <= options->last;
}

static void report(const struct sim *sim, const struct options *options, bool failed)
{
    if (failed) {
        printf("seed %" PRIu64 " steps %u FAILED at %" PRIu64 " ms: %s\n", sim->seed,
               options->steps, sim->now_ms, sim->failure);
    } else if (options->first == options->last) {
        printf(
            "seed %" PRIu64 " ok: trace %016" PRIx64 " (%" PRIu64 " lines), hosts %u, "
            "log %zu, deaths %u, resets %u, freezes %u, thaws %u, moves %u, aborts %u, "
            "boots %u, acknowledged %u, post-copies %u (%u resumed, %u lost)\n",
            sim->seed, sim->trace_hash, sim->trace_lines, sim->host_count, sim->log_count,
            sim->deaths, sim->resets, sim->freezes, sim->thaws, sim->moves, sim->aborts,
            sim->restarts, sim->acknowledged, sim->postcopies, sim->resumed, sim->lost);
    }
}

int main(int argc, char **argv)
{
    /* What `make check` does: as many of these as a minute allows. */
    struct options options = {
        .first = 1, .last = 60, .steps = STEPS_DEFAULT, .seconds = 60};
    if (argc == 3 && strcmp(argv[1], "--mutate") == 0 && strcmp(argv[2], "list") == 0) {
        return list_mutations();
    }
    if (!parse(argc, argv, &options)) {
        return usage();
    }
    static struct sim sim; /* too large for the stack */
    time_t began = time(NULL);
    unsigned runs = 0, failures = 0;
    unsigned deaths = 0, resets = 0, thaws = 0, moves = 0, aborts = 0;
    unsigned postcopies = 0, resumed = 0, lost = 0;
    for (uint64_t seed = options.first; seed <= options.last; seed++) {
        if (options.seconds > 0 && time(NULL) - began >= (time_t)options.seconds) {
            break;
        }
        bool failed =
            sim_run(&sim, seed, options.steps, options.mutation, options.trace) != 0;
        report(&sim, &options, failed);
        runs++;
        failures += failed;
        deaths += sim.deaths;
        resets += sim.resets;
        thaws += sim.thaws;
        moves += sim.moves;
        aborts += sim.aborts;
        postcopies += sim.postcopies;
        resumed += sim.resumed;
        lost += sim.lost;
        if (failed && options.mutation != SIM_MUTATION_NONE) {
            break; /* caught */
        }
    }
    if (options.first != options.last || options.mutation != SIM_MUTATION_NONE) {
        printf(
            "%u runs, %u failed; deaths %u, resets %u, thaws %u, moves %u, aborts %u, "
            "post-copies %u (%u resumed, %u lost)\n",
            runs, failures, deaths, resets, thaws, moves, aborts, postcopies, resumed,
            lost);
    }
    bool caught = options.mutation != SIM_MUTATION_NONE;
    return (failures > 0) == caught ? 0 : 1;
}
