/* SPDX-License-Identifier: Apache-2.0 */
/* Threshold accepting: each step puts one VM on one host for a while, and is kept unless it adds too much waiting. */
#include "tests/bench/planning/hindsight.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/limits.h"

#define REST_MINUTES   60u
#define MIGRATIONS_MAX 4 /* of one host at a time */
#define STAYS_MAX      20u

#define STAGES       40u
#define STAGE_STEPS  40000u
#define COOLING      0.86
#define TOLERANCE    100.0 /* CPU minutes that a step of the first stage may add */
#define PRICE_SHARE  0.25  /* of the tolerance: what the search charges for a migration, so that useless ones go */
#define NEAR_MINUTES 16u

/* The VM is on `host` from `minute` on. It migrates there in the minute before. */
struct stay {
    unsigned minute, host;
};

struct route {
    unsigned count;
    struct stay stays[STAYS_MAX];
};

struct step {
    unsigned vm, host, from, until;
};

struct ledger {
    double load[HINDSIGHT_MINUTES];
    int64_t memory_bytes[HINDSIGHT_MINUTES];
    int migrations[HINDSIGHT_MINUTES];
};

struct search {
    const struct hindsight_problem *problem;
    struct ledger hosts[LIMIT_HOSTS];
    unsigned short dice[3];
    struct route routes[];
};

static unsigned roll(struct search *search, unsigned sides)
{
    CHECK(sides > 0);
    return (unsigned)nrand48(search->dice) % sides;
}

static unsigned earlier(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

static unsigned later(unsigned a, unsigned b)
{
    return a > b ? a : b;
}

static unsigned end_of(const struct route *route, unsigned i)
{
    return i + 1 < route->count ? route->stays[i + 1].minute : HINDSIGHT_MINUTES;
}

static double beyond(const struct search *search, double load)
{
    return load > search->problem->cpus ? load - search->problem->cpus : 0;
}

static inline double clamp(double value, double most)
{
    double capped = value < most ? value : most;
    return capped > 0 ? capped : 0;
}

static void append(struct route *route, unsigned minute, unsigned host)
{
    if (route->count == 0 || route->stays[route->count - 1].host != host) {
        CHECK(route->count < STAYS_MAX);
        route->stays[route->count++] = (struct stay){minute, host};
    }
}

static struct route overlay(const struct route *old, const struct step *step)
{
    struct route route = {0};
    for (unsigned i = 0; i < old->count && old->stays[i].minute < step->from; i++) {
        append(&route, old->stays[i].minute, old->stays[i].host);
    }
    append(&route, step->from, step->host);
    for (unsigned i = 0; i < old->count; i++) {
        if (end_of(old, i) > step->until) {
            append(&route, later(old->stays[i].minute, step->until), old->stays[i].host);
        }
    }
    return route;
}

static bool is_permitted(const struct hindsight_vm *vm, const struct route *route)
{
    const struct stay *stays = route->stays;
    bool permitted = stays[0].host == vm->first_host;
    for (unsigned i = 1; permitted && i < route->count; i++) {
        permitted = (vm->hosts >> stays[i].host & 1) != 0 &&
                    (i < 2 || stays[i].minute - stays[i - 1].minute >= REST_MINUTES) &&
                    (i < 3 || stays[i].minute - stays[i - 2].minute >= HINDSIGHT_DAY_MINUTES);
    }
    return permitted;
}

/* Adds or removes the route's migrations. Returns the waiting that this adds. */
static double book_migrations(struct search *search, const struct route *route, int sign)
{
    double added = 0;
    for (unsigned i = 1; i < route->count; i++) {
        for (unsigned side = i - 1, minute = route->stays[i].minute - 1; side <= i; side++) {
            struct ledger *host = &search->hosts[route->stays[side].host];
            added += beyond(search, host->load[minute] + sign) - beyond(search, host->load[minute]);
            host->load[minute] += sign;
            host->migrations[minute] += sign;
        }
    }
    return added;
}

/* Adds or removes the VM's demand and memory in the minutes that the step can change. False: a host is over a limit. */
static bool book_stays(struct search *search, const struct route *route, const struct step *step, int sign)
{
    const struct hindsight_vm *vm = &search->problem->vms[step->vm];
    bool fits = true;
    for (unsigned i = 0; i < route->count; i++) {
        struct ledger *host = &search->hosts[route->stays[i].host];
        unsigned arrival = route->stays[i].minute, end = earlier(end_of(route, i), step->until);
        for (unsigned minute = later(later(arrival, step->from), 1) - 1; minute < end; minute++) {
            host->load[minute] += minute >= arrival ? sign * vm->demand[minute] : 0;
            host->memory_bytes[minute] += sign * vm->memory_bytes;
            fits = fits && host->memory_bytes[minute] <= search->problem->memory_bytes &&
                   host->migrations[minute] <= MIGRATIONS_MAX;
        }
    }
    return fits;
}

/* The waiting that the VM's demand would add on its new host, less what it takes from its old ones. */
static double weigh(const struct search *search, const struct step *step)
{
    const struct route *old = &search->routes[step->vm];
    const double *demand = search->problem->vms[step->vm].demand, *target = search->hosts[step->host].load;
    double added = 0, cpus = search->problem->cpus;
    for (unsigned i = 0; i < old->count; i++) {
        const double *source = search->hosts[old->stays[i].host].load;
        unsigned end = source != target ? earlier(end_of(old, i), step->until) : 0;
        for (unsigned minute = later(old->stays[i].minute, step->from); minute < end; minute++) {
            double arriving = target[minute] + demand[minute] - cpus, leaving = source[minute] - cpus;
            if (arriving > 0 || leaving > 0) {
                added += clamp(arriving, demand[minute]) - clamp(leaving, demand[minute]);
            }
        }
    }
    return added;
}

static void try_step(struct search *search, const struct step *step, double tolerance)
{
    struct route *old = &search->routes[step->vm], route = overlay(old, step);
    if (!is_permitted(&search->problem->vms[step->vm], &route) || memcmp(&route, old, sizeof(route)) == 0) {
        return;
    }
    double added = book_migrations(search, old, -1);
    added += book_migrations(search, &route, 1);
    added += weigh(search, step) + PRICE_SHARE * tolerance * ((double)route.count - old->count);
    if (added <= tolerance * erand48(search->dice)) {
        (void)book_stays(search, old, step, -1);
        if (book_stays(search, &route, step, 1)) {
            *old = route;
            return;
        }
        (void)book_stays(search, &route, step, -1);
        (void)book_stays(search, old, step, 1);
    }
    (void)book_migrations(search, &route, -1);
    (void)book_migrations(search, old, 1);
}

/* A step often begins or ends at one of the VM's migrations, so that it shifts or removes that. */
static struct step draw_step(struct search *search)
{
    struct step step = {.vm = roll(search, search->problem->vm_count)};
    const struct route *route = &search->routes[step.vm];
    unsigned stay = roll(search, route->count), kind = roll(search, 4);
    unsigned one = kind == 0 ? roll(search, HINDSIGHT_MINUTES) : end_of(route, stay);
    unsigned span = 1 + roll(search, NEAR_MINUTES << roll(search, 8));
    unsigned other = kind == 1   ? route->stays[stay].minute
                     : kind == 2 ? one - earlier(one, span)
                                 : earlier(one + span, HINDSIGHT_MINUTES);
    step.from = later(earlier(one, other), 1);
    step.until = later(one, other);
    do {
        step.host = roll(search, search->problem->host_count);
    } while ((search->problem->vms[step.vm].hosts >> step.host & 1) == 0);
    return step;
}

/* Fills the ledgers anew from the routes. */
static struct hindsight_result replay(struct search *search)
{
    const struct hindsight_problem *problem = search->problem;
    struct hindsight_result result = {0};
    memset(search->hosts, 0, sizeof(search->hosts));
    for (unsigned i = 0; i < problem->vm_count; i++) {
        const struct step week = {.vm = i, .until = HINDSIGHT_MINUTES};
        (void)book_migrations(search, &search->routes[i], 1);
        bool fits = book_stays(search, &search->routes[i], &week, 1);
        CHECK(fits && is_permitted(&problem->vms[i], &search->routes[i]));
        result.migrations += search->routes[i].count - 1;
    }
    for (unsigned host = 0; host < problem->host_count; host++) {
        for (unsigned minute = 0; minute < HINDSIGHT_MINUTES; minute++) {
            result.waited_minutes += beyond(search, search->hosts[host].load[minute]);
        }
    }
    return result;
}

struct hindsight_result hindsight_solve(const struct hindsight_problem *problem)
{
    struct search *search = calloc(1, sizeof(*search) + problem->vm_count * sizeof(struct route));
    CHECK(search != NULL && problem->host_count <= LIMIT_HOSTS);
    search->problem = problem;
    for (unsigned i = 0; i < problem->vm_count; i++) {
        append(&search->routes[i], 0, problem->vms[i].first_host);
    }
    struct hindsight_result best = replay(search);
    double tolerance = TOLERANCE;
    for (unsigned stage = 0; stage < STAGES && best.waited_minutes > 0; stage++) {
        for (unsigned i = 0; i < STAGE_STEPS; i++) {
            const struct step step = draw_step(search);
            if (step.from < step.until) {
                try_step(search, &step, tolerance);
            }
        }
        struct hindsight_result result = replay(search);
        best = result.waited_minutes < best.waited_minutes ? result : best;
        tolerance *= COOLING;
    }
    free(search);
    return best;
}
