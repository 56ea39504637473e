/* SPDX-License-Identifier: Apache-2.0 */
/* The planner, against an exhaustive search on small random problems and against known packings on larger ones. */
#include <stdlib.h>
#include <string.h>

#include "consensus/placement/planner.h"
#include "tests/unit/support/unit.h"

#define VMS_MAX    4096u
#define RULES_MAX  1024u
#define PRIORITIES 3u

struct fixture {
    struct planner_problem problem;
    struct planner_vm vms[VMS_MAX];
    struct planner_rule rules[RULES_MAX];
    uint64_t random;
};

struct score {
    unsigned waiting[PRIORITIES];
    uint64_t cost;
};

static int setup(void **state)
{
    *state = calloc(1, sizeof(struct fixture));
    return *state == NULL;
}

static int teardown(void **state)
{
    free(*state);
    return 0;
}

static unsigned below(struct fixture *f, unsigned limit)
{
    f->random = f->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(f->random >> 33) % limit;
}

static void begin(struct fixture *f, unsigned host_count, uint64_t seed)
{
    f->problem = (struct planner_problem){.host_count = host_count, .vms = f->vms, .rules = f->rules};
    f->random = seed;
}

static struct planner_vm *add_vm(struct fixture *f, uint64_t memory_bytes, uint32_t priority)
{
    struct planner_vm *vm = &f->vms[f->problem.vm_count++];
    *vm = (struct planner_vm){.memory_bytes = memory_bytes, .priority = priority, .current = PLANNER_NO_HOST};
    return vm;
}

static void add_rule(struct fixture *f, size_t vm, size_t other, bool together)
{
    f->rules[f->problem.rule_count++] = (struct planner_rule){(uint32_t)vm, (uint32_t)other, together};
}

/* False: the plan overcommits a host, or uses one that is excluded. */
static bool score_plan(const struct planner_problem *problem, struct score *ret_score)
{
    uint64_t used[LIMIT_HOSTS] = {0}, huge[LIMIT_HOSTS] = {0};
    *ret_score = (struct score){0};
    for (size_t i = 0; i < problem->vm_count; i++) {
        const struct planner_vm *vm = &problem->vms[i];
        if (vm->host == PLANNER_NO_HOST) {
            ret_score->waiting[vm->priority]++;
            continue;
        }
        used[vm->host] += vm->host != vm->current ? vm->memory_bytes : 0;
        if (vm->host != vm->current && vm->pool == PLANNER_POOL_HUGE) {
            huge[vm->host] += vm->memory_bytes - vm->unpooled_bytes;
        }
        if (vm->cost[vm->host] == PLANNER_NEVER || used[vm->host] > problem->free_bytes[vm->host] ||
            huge[vm->host] > problem->pool_bytes[PLANNER_POOL_HUGE][vm->host]) {
            return false;
        }
        ret_score->cost += vm->cost[vm->host];
    }
    for (size_t i = 0; i < problem->rule_count; i++) {
        int one = problem->vms[problem->rules[i].vm].host, other = problem->vms[problem->rules[i].other].host;
        if (one != PLANNER_NO_HOST && other != PLANNER_NO_HOST && (one == other) != problem->rules[i].together) {
            ret_score->cost += PLANNER_RULE_COST;
        }
    }
    return true;
}

static bool is_better(const struct score *a, const struct score *b)
{
    for (unsigned i = 0; i < PRIORITIES; i++) {
        if (a->waiting[i] != b->waiting[i]) {
            return a->waiting[i] < b->waiting[i];
        }
    }
    return a->cost < b->cost;
}

/* Counts through all assignments. */
static struct score best_score(const struct planner_problem *problem)
{
    struct score best = {.waiting = {UINT32_MAX}}, score;
    for (size_t i = 0; i < problem->vm_count; i++) {
        problem->vms[i].host = PLANNER_NO_HOST;
    }
    for (size_t digit = 0; digit < problem->vm_count;) {
        if (score_plan(problem, &score) && is_better(&score, &best)) {
            best = score;
        }
        for (digit = 0; digit < problem->vm_count && ++problem->vms[digit].host == (int)problem->host_count; digit++) {
            problem->vms[digit].host = PLANNER_NO_HOST;
        }
    }
    return best;
}

static struct score solve(struct fixture *f)
{
    struct score score;
    assert_int_equal(planner_solve(&f->problem), 0);
    assert_true(score_plan(&f->problem, &score));
    return score;
}

static void make_random_problem(struct fixture *f, uint64_t seed)
{
    f->random = seed;
    begin(f, 2 + below(f, 3), f->random);
    for (unsigned host = 0; host < f->problem.host_count; host++) {
        f->problem.free_bytes[host] = below(f, 20);
    }
    for (unsigned count = 1 + below(f, 7); count > 0; count--) {
        struct planner_vm *vm = add_vm(f, 1 + below(f, 10), below(f, PRIORITIES));
        for (unsigned host = 0; host < f->problem.host_count; host++) {
            vm->cost[host] = below(f, 5) == 0 ? PLANNER_NEVER : below(f, 3) * below(f, 2) * (PLANNER_RULE_COST / 2 + 1);
        }
        if (below(f, 5) == 0) {
            vm->current = (int)below(f, f->problem.host_count);
            vm->cost[vm->current] = below(f, 2);
        }
        if (f->problem.vm_count > 1 && below(f, 2) == 0) {
            add_rule(f, f->problem.vm_count - 1, below(f, (unsigned)f->problem.vm_count - 1), below(f, 2) == 0);
        }
    }
}

static void test_small_problems_get_the_best_plan_of_an_exhaustive_search(void **state)
{
    struct fixture *f = *state;
    unsigned scarce = 0;
    for (uint64_t seed = 0; seed < 3000; seed++) {
        make_random_problem(f, seed);
        struct score best = best_score(&f->problem), found = solve(f);
        if (is_better(&best, &found)) {
            fail_msg("seed %llu: a better plan exists", (unsigned long long)seed);
        }
        scarce += best.waiting[0] + best.waiting[1] + best.waiting[2] > 0;
    }
    assert_in_range(scarce, 600, 2400); /* both kinds of problems occur */
}

static void test_caches_need_free_memory_but_no_huge_pages(void **state)
{
    struct fixture *f = *state;
    for (uint64_t seed = 0; seed < 3000; seed++) {
        make_random_problem(f, seed);
        for (unsigned host = 0; host < f->problem.host_count; host++) {
            f->problem.pool_bytes[PLANNER_POOL_HUGE][host] = below(f, 14);
        }
        for (size_t i = 0; i < f->problem.vm_count; i++) {
            f->vms[i].pool = PLANNER_POOL_HUGE;
            f->vms[i].unpooled_bytes = below(f, (unsigned)f->vms[i].memory_bytes);
        }
        struct score best = best_score(&f->problem), found = solve(f);
        assert_false(is_better(&best, &found));
    }
}

/* VMs of common sizes fill every host, but for `spare_percent`. One in three can use only two hosts. */
static void make_packing(struct fixture *f, unsigned host_count, unsigned vms_per_host, unsigned spare_percent,
                         uint64_t seed)
{
    static const uint64_t sizes[] = {1, 2, 2, 3, 4, 4, 6, 8, 8, 12, 16, 24, 32, 48, 64};
    begin(f, host_count, seed);
    for (unsigned i = 0; i < host_count * vms_per_host; i++) {
        unsigned home = i % host_count, second = below(f, host_count);
        struct planner_vm *vm =
            add_vm(f, sizes[below(f, sizeof(sizes) / sizeof(sizes[0]))] << 30, below(f, PRIORITIES));
        bool replicated = below(f, 3) == 0;
        for (unsigned host = 0; replicated && host < host_count; host++) {
            vm->cost[host] = host == home || host == second ? 0 : PLANNER_NEVER;
        }
        f->problem.free_bytes[home] += vm->memory_bytes + vm->memory_bytes / 100 * spare_percent;
    }
}

static void test_a_fit_is_found_where_five_percent_are_spare(void **state)
{
    static const unsigned shapes[][2] = {{2, 5}, {3, 4}, {3, 10}, {4, 30}, {8, 20}, {16, 16}};
    struct fixture *f = *state;
    for (size_t shape = 0; shape < sizeof(shapes) / sizeof(shapes[0]); shape++) {
        for (uint64_t seed = 0; seed < 100; seed++) {
            make_packing(f, shapes[shape][0], shapes[shape][1], 5, seed);
            struct score score = solve(f);
            if (score.waiting[0] + score.waiting[1] + score.waiting[2] != 0) {
                fail_msg("%u hosts with %u VMs each, seed %llu: a VM waits", shapes[shape][0], shapes[shape][1],
                         (unsigned long long)seed);
            }
        }
    }
}

static void test_the_largest_cluster_keeps_its_rules(void **state)
{
    struct fixture *f = *state;
    make_packing(f, LIMIT_HOSTS, VMS_MAX / LIMIT_HOSTS, 10, 1);
    for (size_t i = 0; i < RULES_MAX; i++) { /* VM i was packed onto host i % 16 */
        bool together = i % 2 == 0;
        add_rule(f, i, i + 2 * RULES_MAX + (together ? 0 : 2), together);
    }
    struct score score = solve(f);
    assert_int_equal(score.waiting[0] + score.waiting[1] + score.waiting[2], 0);
    assert_int_equal(score.cost, 0);
}

static void test_scarce_memory_goes_by_priority_in_the_largest_cluster(void **state)
{
    struct fixture *f = *state;
    make_packing(f, LIMIT_HOSTS, VMS_MAX / LIMIT_HOSTS, 0, 2);
    for (unsigned host = 0; host < LIMIT_HOSTS; host++) {
        f->problem.free_bytes[host] /= 2;
    }
    struct score score = solve(f);
    assert_int_equal(score.waiting[0], 0);
    assert_in_range(score.waiting[1], 1, VMS_MAX / PRIORITIES / 2);
}

static void test_equal_hosts_get_equal_shares(void **state)
{
    struct fixture *f = *state;
    unsigned counts[3] = {0};
    begin(f, 3, 0);
    f->problem.free_bytes[0] = f->problem.free_bytes[1] = f->problem.free_bytes[2] = 100;
    for (unsigned i = 0; i < 9; i++) {
        (void)add_vm(f, 4, 0);
    }
    (void)solve(f);
    for (unsigned i = 0; i < 9; i++) {
        counts[f->vms[i].host]++;
    }
    assert_true(counts[0] == 3 && counts[1] == 3 && counts[2] == 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_small_problems_get_the_best_plan_of_an_exhaustive_search),
        cmocka_unit_test(test_caches_need_free_memory_but_no_huge_pages),
        cmocka_unit_test(test_a_fit_is_found_where_five_percent_are_spare),
        cmocka_unit_test(test_the_largest_cluster_keeps_its_rules),
        cmocka_unit_test(test_scarce_memory_goes_by_priority_in_the_largest_cluster),
        cmocka_unit_test(test_equal_hosts_get_equal_shares),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
