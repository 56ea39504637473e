/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/planner.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"

/* Both limits keep a plan within a few milliseconds: the leader plans on the loop that renews leases. */
#define REARRANGE_STEPS_MAX 1000000u /* of one greedy pass */
#define SEARCH_STEPS_MAX    100000u
#define IMPROVE_PASSES_MAX  4u
#define NO_COST             UINT64_MAX

/* The order of the VMs within a priority, and the choice between hosts of equal cost. */
enum strategy {
    STRATEGY_SPREAD,     /* fewest possible hosts first, then largest first; onto the emptiest host */
    STRATEGY_PACK_LARGE, /* the same order; onto the fullest host */
    STRATEGY_PACK_SMALL, /* smallest first, which places most VMs when memory is short; onto the fullest host */
    STRATEGY_AS_GIVEN,   /* in the caller's order; onto the emptiest host */
    STRATEGY_COUNT,
};

struct link {
    uint32_t other;
    bool together;
};

struct item {
    const struct planner_vm *vm;
    uint32_t rank;       /* of its priority, from 0 */
    uint32_t host_count; /* that could take it if it were alone */
    uint32_t least_cost; /* of those */
    struct link *links;
    size_t link_count;
    int host;
};

struct solver {
    const struct planner_problem *problem;
    struct item *items;
    struct link *links;
    struct item **order; /* only the VMs that some host could take */
    size_t order_count;
    size_t rank_count;
    uint64_t free_bytes[LIMIT_HOSTS];
    uint64_t pool_bytes[PLANNER_POOLS][LIMIT_HOSTS];
    uint32_t *waiting; /* by rank: VMs without a host */
    uint32_t *best_waiting;
    uint64_t best_cost; /* NO_COST: there is no plan yet */
    uint64_t least_cost;
    uint32_t steps_left;
};

static void solver_done(struct solver *solver)
{
    free(solver->items);
    free(solver->links);
    free(solver->order);
    free(solver->waiting);
    free(solver->best_waiting);
}

/* ---- one VM on one host ------------------------------------------------------------ */

static uint64_t bytes_on(const struct item *item, int host)
{
    return host == item->vm->current ? 0 : item->vm->memory_bytes;
}

static uint64_t pool_bytes_on(const struct item *item, int host)
{
    return host == item->vm->current ? 0 : item->vm->memory_bytes - item->vm->unpooled_bytes;
}

static uint64_t room_on(const struct solver *solver, const struct item *item, int host)
{
    uint64_t pool_bytes = solver->pool_bytes[item->vm->pool][host], free_bytes = solver->free_bytes[host];
    bool pool_binds = pool_bytes < free_bytes && free_bytes - pool_bytes > item->vm->unpooled_bytes;
    return pool_binds ? pool_bytes + item->vm->unpooled_bytes : free_bytes;
}

static void free_all(struct solver *solver)
{
    memcpy(solver->free_bytes, solver->problem->free_bytes, sizeof(solver->free_bytes));
    memcpy(solver->pool_bytes, solver->problem->pool_bytes, sizeof(solver->pool_bytes));
    memcpy(solver->pool_bytes[PLANNER_POOL_NONE], solver->free_bytes, sizeof(solver->free_bytes));
}

static bool fits(const struct solver *solver, const struct item *item, int host)
{
    return item->vm->cost[host] != PLANNER_NEVER && bytes_on(item, host) <= room_on(solver, item, host);
}

static void put(struct solver *solver, struct item *item, int host)
{
    if (item->host != PLANNER_NO_HOST) {
        solver->free_bytes[item->host] += bytes_on(item, item->host);
        solver->pool_bytes[item->vm->pool][item->host] += pool_bytes_on(item, item->host);
    }
    if (host != PLANNER_NO_HOST) {
        CHECK(bytes_on(item, host) <= room_on(solver, item, host));
        solver->pool_bytes[item->vm->pool][host] -= pool_bytes_on(item, host);
        solver->free_bytes[host] -= bytes_on(item, host);
    }
    item->host = host;
}

/* Includes the rules with VMs that have a host so far. */
static uint64_t cost_on(const struct solver *solver, const struct item *item, int host)
{
    uint64_t cost = item->vm->cost[host];
    for (size_t i = 0; i < item->link_count; i++) {
        int other_host = solver->items[item->links[i].other].host;
        if (other_host != PLANNER_NO_HOST && (other_host == host) != item->links[i].together) {
            cost += PLANNER_RULE_COST;
        }
    }
    return cost;
}

/* The rules that would break later, because partners that have no host yet could not follow. */
static uint64_t cost_ahead(const struct solver *solver, const struct item *item, int host)
{
    uint64_t cost = 0, bytes = bytes_on(item, host);
    for (size_t i = 0; i < item->link_count; i++) {
        const struct item *other = &solver->items[item->links[i].other];
        if (!item->links[i].together || other->host != PLANNER_NO_HOST || other->host_count == 0) {
            continue;
        }
        bytes += bytes_on(other, host);
        if (other->vm->cost[host] == PLANNER_NEVER || bytes > room_on(solver, other, host)) {
            cost += PLANNER_RULE_COST;
        }
    }
    return cost;
}

/* The cheapest host other than the VM's present one and `except`. */
static int choose(const struct solver *solver, const struct item *item, int except, bool fullest)
{
    int best = PLANNER_NO_HOST;
    uint64_t best_cost = NO_COST;
    for (int host = 0; host < (int)solver->problem->host_count; host++) {
        if (host == except || host == item->host || !fits(solver, item, host)) {
            continue;
        }
        uint64_t cost = cost_on(solver, item, host) + cost_ahead(solver, item, host);
        if (best == PLANNER_NO_HOST || cost < best_cost ||
            (cost == best_cost && (fullest ? room_on(solver, item, host) < room_on(solver, item, best)
                                           : room_on(solver, item, host) > room_on(solver, item, best)))) {
            best = host;
            best_cost = cost;
        }
    }
    return best;
}

/* ---- the best plan so far ---------------------------------------------------------- */

/* Negative: fewer VMs wait than in the best plan, by priority. */
static int compare_waiting(const struct solver *solver)
{
    for (size_t i = 0; i < solver->rank_count; i++) {
        if (solver->waiting[i] != solver->best_waiting[i]) {
            return solver->waiting[i] < solver->best_waiting[i] ? -1 : 1;
        }
    }
    return 0;
}

static bool is_better(const struct solver *solver, uint64_t cost)
{
    int waiting = solver->best_cost == NO_COST ? -1 : compare_waiting(solver);
    return waiting < 0 || (waiting == 0 && cost < solver->best_cost);
}

static void keep(struct solver *solver, uint64_t cost)
{
    for (size_t i = 0; i < solver->problem->vm_count; i++) {
        solver->problem->vms[i].host = solver->items[i].host;
    }
    memcpy(solver->best_waiting, solver->waiting, solver->rank_count * sizeof(*solver->waiting));
    solver->best_cost = cost;
}

static bool best_places_all(const struct solver *solver)
{
    bool all = solver->best_cost != NO_COST;
    for (size_t i = 0; all && i < solver->rank_count; i++) {
        all = solver->best_waiting[i] == 0;
    }
    return all;
}

static bool best_is_good(const struct solver *solver)
{
    bool good = true;
    for (size_t i = 0; good && i < solver->order_count; i++) {
        const struct planner_vm *vm = solver->order[i]->vm;
        good = vm->host != PLANNER_NO_HOST && vm->cost[vm->host] < solver->problem->good_cost;
    }
    return good;
}

static uint64_t total_cost(const struct solver *solver)
{
    uint64_t own = 0, rules = 0;
    for (size_t i = 0; i < solver->order_count; i++) {
        const struct item *item = solver->order[i];
        if (item->host != PLANNER_NO_HOST) {
            own += item->vm->cost[item->host];
            rules += cost_on(solver, item, item->host) - item->vm->cost[item->host];
        }
    }
    return own + rules / 2; /* each rule was counted at both of its VMs */
}

/* ---- greedy passes ----------------------------------------------------------------- */

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_items(const void *one, const void *other, void *argument)
{
    const struct item *a = *(struct item *const *)one, *b = *(struct item *const *)other;
    enum strategy strategy = *(const enum strategy *)argument;
    int order = compare_numbers(a->vm->priority, b->vm->priority);
    if (order == 0 && strategy == STRATEGY_PACK_SMALL) {
        order = compare_numbers(a->vm->memory_bytes, b->vm->memory_bytes);
    }
    if (order == 0 && strategy != STRATEGY_AS_GIVEN) {
        order = compare_numbers(a->host_count, b->host_count);
        order = order != 0 ? order : compare_numbers(b->vm->memory_bytes, a->vm->memory_bytes);
    }
    return order != 0 ? order : (a > b) - (a < b);
}

static void start_over(struct solver *solver, enum strategy strategy, uint32_t steps)
{
    qsort_r(solver->order, solver->order_count, sizeof(struct item *), compare_items, &strategy);
    for (size_t i = 0; i < solver->order_count; i++) {
        solver->order[i]->host = PLANNER_NO_HOST;
    }
    free_all(solver);
    memset(solver->waiting, 0, solver->rank_count * sizeof(*solver->waiting));
    solver->steps_left = steps;
}

static bool take_step(struct solver *solver)
{
    if (solver->steps_left == 0) {
        return false;
    }
    solver->steps_left--;
    return true;
}

/* Exchanges the VM for a smaller one of another host, among the first `count` of the order. */
static void exchange(struct solver *solver, struct item *item, size_t count)
{
    int host = item->host;
    for (size_t i = 0; i < count && take_step(solver); i++) {
        struct item *other = solver->order[i];
        int other_host = other->host;
        if (other_host == PLANNER_NO_HOST || other_host == host || bytes_on(other, host) >= bytes_on(item, host) ||
            other->vm->cost[host] == PLANNER_NEVER || item->vm->cost[other_host] == PLANNER_NEVER ||
            other->vm->pool != item->vm->pool ||
            bytes_on(item, other_host) > room_on(solver, item, other_host) + bytes_on(other, other_host)) {
            continue;
        }
        put(solver, other, PLANNER_NO_HOST);
        put(solver, item, PLANNER_NO_HOST);
        bool both_fit = fits(solver, item, other_host) && fits(solver, other, host); /* unpooled_bytes may differ */
        put(solver, item, both_fit ? other_host : host);
        put(solver, other, both_fit ? host : other_host);
        if (both_fit) {
            return;
        }
    }
}

/* Re-plans earlier VMs of a host until the VM at `position` of the order fits there. They all keep some host. */
static bool make_room(struct solver *solver, size_t position, int host)
{
    const struct item *item = solver->order[position];
    for (size_t i = position; i > 0 && !fits(solver, item, host) && take_step(solver); i--) {
        struct item *other = solver->order[i - 1];
        if (other->host != host || other->host_count == 1 || bytes_on(other, host) == 0) {
            continue;
        }
        int elsewhere = choose(solver, other, host, true);
        if (elsewhere != PLANNER_NO_HOST) {
            put(solver, other, elsewhere);
        } else {
            exchange(solver, other, position);
        }
    }
    return fits(solver, item, host);
}

static int rearrange(struct solver *solver, size_t position)
{
    const struct item *item = solver->order[position];
    uint64_t free_bytes = 0;
    for (unsigned host = 0; host < solver->problem->host_count; host++) {
        free_bytes += solver->free_bytes[host];
    }
    for (int host = 0; free_bytes >= item->vm->memory_bytes && host < (int)solver->problem->host_count; host++) {
        if (item->vm->cost[host] != PLANNER_NEVER && item->vm->memory_bytes <= solver->problem->free_bytes[host] &&
            make_room(solver, position, host)) {
            return host;
        }
    }
    return PLANNER_NO_HOST;
}

/* Gives single VMs a cheaper host, now that the hosts of their partners are known. */
static void improve(struct solver *solver)
{
    bool improved = true;
    for (unsigned pass = 0; improved && pass < IMPROVE_PASSES_MAX; pass++) {
        improved = false;
        for (size_t i = 0; i < solver->order_count; i++) {
            struct item *item = solver->order[i];
            if (item->host == PLANNER_NO_HOST || cost_on(solver, item, item->host) == item->least_cost) {
                continue;
            }
            int host = choose(solver, item, PLANNER_NO_HOST, false);
            if (host != PLANNER_NO_HOST && cost_on(solver, item, host) < cost_on(solver, item, item->host)) {
                put(solver, item, host);
                improved = true;
            }
        }
    }
}

static void plan_greedily(struct solver *solver, enum strategy strategy)
{
    start_over(solver, strategy, REARRANGE_STEPS_MAX);
    for (size_t i = 0; i < solver->order_count; i++) {
        struct item *item = solver->order[i];
        int host =
            choose(solver, item, PLANNER_NO_HOST, strategy == STRATEGY_PACK_LARGE || strategy == STRATEGY_PACK_SMALL);
        put(solver, item, host != PLANNER_NO_HOST ? host : rearrange(solver, i));
        solver->waiting[item->rank] += item->host == PLANNER_NO_HOST;
    }
    improve(solver);
    uint64_t cost = total_cost(solver);
    if (is_better(solver, cost)) {
        keep(solver, cost);
    }
}

/* ---- branch and bound -------------------------------------------------------------- */

struct candidate {
    int host;
    uint64_t cost;
};

/* The hosts that can take the VM now: the cheapest first, then the emptiest. */
static unsigned list_candidates(const struct solver *solver, const struct item *item,
                                struct candidate ret_list[LIMIT_HOSTS])
{
    unsigned count = 0;
    for (int host = 0; host < (int)solver->problem->host_count; host++) {
        if (!fits(solver, item, host)) {
            continue;
        }
        uint64_t cost = cost_on(solver, item, host);
        unsigned at = count++;
        for (; at > 0 &&
               (ret_list[at - 1].cost > cost || (ret_list[at - 1].cost == cost &&
                                                 solver->free_bytes[ret_list[at - 1].host] < solver->free_bytes[host]));
             at--) {
            ret_list[at] = ret_list[at - 1];
        }
        ret_list[at] = (struct candidate){host, cost};
    }
    return count;
}

/*
 * `cost` is that of the VMs before `position`, and `rest_cost` the least that the others add. The bound holds: a plan
 * that ties with the best one on waiting VMs so far must place all the others.
 */
static void search(struct solver *solver, size_t position, uint64_t cost, uint64_t rest_cost)
{
    if (!is_better(solver, cost + rest_cost) || !take_step(solver)) {
        return;
    }
    if (position == solver->order_count) {
        keep(solver, cost);
        return;
    }
    struct item *item = solver->order[position];
    struct candidate candidates[LIMIT_HOSTS];
    unsigned count = list_candidates(solver, item, candidates);
    for (unsigned i = 0; i < count; i++) {
        put(solver, item, candidates[i].host);
        search(solver, position + 1, cost + candidates[i].cost, rest_cost - item->least_cost);
        put(solver, item, PLANNER_NO_HOST);
    }
    solver->waiting[item->rank]++;
    search(solver, position + 1, cost, rest_cost - item->least_cost);
    solver->waiting[item->rank]--;
}

/* ---- setting up -------------------------------------------------------------------- */

static void link_items(struct solver *solver)
{
    const struct planner_problem *problem = solver->problem;
    for (size_t i = 0; i < problem->rule_count; i++) {
        const struct planner_rule *rule = &problem->rules[i];
        CHECK(rule->vm < problem->vm_count && rule->other < problem->vm_count && rule->vm != rule->other);
        solver->items[rule->vm].link_count++;
        solver->items[rule->other].link_count++;
    }
    struct link *next = solver->links;
    for (size_t i = 0; i < problem->vm_count; i++) {
        solver->items[i].links = next;
        next += solver->items[i].link_count;
        solver->items[i].link_count = 0;
    }
    for (size_t i = 0; i < problem->rule_count; i++) {
        const struct planner_rule *rule = &problem->rules[i];
        struct item *one = &solver->items[rule->vm], *other = &solver->items[rule->other];
        one->links[one->link_count++] = (struct link){rule->other, rule->together};
        other->links[other->link_count++] = (struct link){rule->vm, rule->together};
    }
}

static void describe_items(struct solver *solver)
{
    const struct planner_problem *problem = solver->problem;
    free_all(solver);
    for (size_t i = 0; i < problem->vm_count; i++) {
        struct item *item = &solver->items[i];
        *item = (struct item){.vm = &problem->vms[i], .least_cost = PLANNER_NEVER, .host = PLANNER_NO_HOST};
        for (int host = 0; host < (int)problem->host_count; host++) {
            if (fits(solver, item, host)) {
                item->host_count++;
                item->least_cost = item->vm->cost[host] < item->least_cost ? item->vm->cost[host] : item->least_cost;
            }
        }
        if (item->host_count > 0) {
            solver->order[solver->order_count++] = item;
            solver->least_cost += item->least_cost;
        }
    }
    start_over(solver, STRATEGY_AS_GIVEN, 0);
    for (size_t i = 0; i < solver->order_count; i++) {
        solver->rank_count += i == 0 || solver->order[i]->vm->priority != solver->order[i - 1]->vm->priority;
        solver->order[i]->rank = (uint32_t)solver->rank_count - 1;
    }
}

int planner_solve(const struct planner_problem *problem)
{
    CHECK(problem->host_count <= LIMIT_HOSTS);
    size_t count = problem->vm_count + 1;
    CLEANUP(solver_done)
    struct solver solver = {
        .problem = problem,
        .items = calloc(count, sizeof(struct item)),
        .links = calloc(2 * problem->rule_count + 1, sizeof(struct link)),
        .order = calloc(count, sizeof(struct item *)),
        .waiting = calloc(count, sizeof(uint32_t)),
        .best_waiting = calloc(count, sizeof(uint32_t)),
        .best_cost = NO_COST,
    };
    if (solver.items == NULL || solver.links == NULL || solver.order == NULL || solver.waiting == NULL ||
        solver.best_waiting == NULL) {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
        return -ENOMEM;
    }
    describe_items(&solver);
    link_items(&solver);
    for (enum strategy strategy = STRATEGY_SPREAD; strategy < STRATEGY_COUNT && !best_places_all(&solver); strategy++) {
        plan_greedily(&solver, strategy);
    }
    bool optimal = best_places_all(&solver) && solver.best_cost == solver.least_cost;
    if (!optimal && !best_is_good(&solver) && solver.order_count <= PLANNER_SEARCH_VMS_MAX) {
        start_over(&solver, STRATEGY_SPREAD, SEARCH_STEPS_MAX);
        search(&solver, 0, 0, solver.least_cost);
    }
    return 0;
}
