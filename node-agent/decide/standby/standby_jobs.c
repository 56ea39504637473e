/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/standby/standby_jobs.h"

#include <string.h>

#include "base/arena.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/image/image.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_pool.h"
#include "consensus/state/standby/standby_spec.h"
#include "consensus/state/standby/standby_status.h"
#include "node-agent/decide/standby/standby_plan.h"

#define JOBS_OF_A_VM 3u /* it sends or receives, removes, and tests */
#define OTHERS_MAX   8u
#define WORK(name)   DROVER__STANDBY_WORK__STANDBY_WORK_##name

struct maker {
    const struct cluster_state *state;
    const Drover__ClusterState *record;
    const Drover__Site *site;
    const Drover__HostRecord *host;
    struct arena *arena;
    Drover__SiteView *view;
};

static Drover__StandbyVersion *bare(struct arena *arena, const Drover__StandbyVersion *version)
{
    Drover__StandbyVersion *copy = arena_get(arena, sizeof(*copy));
    if (copy != NULL) {
        *copy = *version;
        copy->machine = NULL;
    }
    return copy;
}

/* At a first site each host knows who does it, as the second one may call any of them. NULL: it is none of this host's business. */
static Drover__StandbyJob *add_job(const struct maker *maker, Drover__StandbyWork work, const Drover__Standby *standby,
                                   const Drover__StandbyVersion *version, const Drover__HostRecord *doer)
{
    bool called = !maker->site->dials && (work == WORK(SEND) || work == WORK(RECEIVE));
    Drover__StandbyJob *job =
        doer != NULL && (doer == maker->host || called) ? arena_get(maker->arena, sizeof(*job)) : NULL;
    if (job == NULL) {
        return NULL;
    }
    drover__standby_job__init(job);
    job->work = work;
    job->key = standby->key;
    job->name = standby->name;
    job->version = bare(maker->arena, version);
    job->others = arena_get(maker->arena, STANDBY_VERSIONS_MAX * sizeof(Drover__StandbyVersion *));
    if (doer != maker->host) {
        const char *port = strrchr(doer->api_address, ':');
        job->at = arena_printf(maker->arena, "%.*s:%u", port != NULL ? (int)(port - doer->api_address) : 0,
                               doer->api_address, maker->site->port);
    }
    maker->view->jobs[maker->view->n_jobs++] = job;
    return job->others != NULL ? job : NULL;
}

static void add_other(const struct maker *maker, Drover__StandbyJob *job, const Drover__StandbyVersion *version)
{
    if ((job->others[job->n_others] = bare(maker->arena, version)) != NULL) {
        job->n_others++;
    }
}

/* After the job's other versions have been added. */
static void add_pools(const struct maker *maker, Drover__StandbyJob *job)
{
    job->pools = arena_get(maker->arena, (job->n_others + 1) * (LIMIT_VM_DISKS + 1) * sizeof(Drover__VolumePool *));
    for (size_t i = 0; !maker->arena->failed && i <= job->n_others; i++) {
        const Drover__StandbyVersion *version = i == 0 ? job->version : job->others[i - 1];
        for (size_t k = 0; k < version->n_disks; k++) {
            const Drover__PoolRecord *pool = standby_pool_of(maker->record, version, version->disks[k]);
            Drover__VolumePool *entry =
                pool != NULL && pool->pool_id != POOL_BUILTIN_ID ? arena_get(maker->arena, sizeof(*entry)) : NULL;
            if (entry != NULL) {
                drover__volume_pool__init(entry);
                entry->volume = arena_printf(maker->arena, "%s-%u", version->uid, version->disks[k]->place);
                entry->pool = arena_printf(maker->arena, "%s", pool_word(maker->record, pool->pool_id).text);
                job->pools[job->n_pools++] = entry;
            }
        }
    }
}

static void add_send(const struct maker *maker, const Drover__Standby *standby)
{
    const Drover__StandbyNews *news = standby_heard(standby);
    const Drover__StandbyVersion *newest = standby_latest(maker->record, standby);
    if (newest == NULL || news->ours || standby_status_is_withheld(standby) ||
        (maker->site->dials ? strcmp(news->gets, newest->id) != 0 : strcmp(news->has, newest->id) == 0)) {
        return;
    }
    Drover__StandbyJob *job = add_job(maker, WORK(SEND), standby, newest, standby_sender(maker->record, standby));
    if (job == NULL) {
        return;
    }
    job->images = standby_version_machine(standby, newest)->images;
    job->n_images = standby_version_machine(standby, newest)->n_images;
    job->first = news->has[0] == '\0';
    for (size_t i = 0; i < standby->n_versions; i++) {
        if (standby->versions[i] != newest &&
            standby_version_is_on(maker->record, standby, standby->versions[i], maker->host)) {
            add_other(maker, job, standby->versions[i]);
        }
    }
}

static bool is_base(const Drover__StandbyNews *news, const Drover__StandbyVersion *version)
{
    for (size_t i = 0; i < news->n_bases; i++) {
        if (strcmp(news->bases[i], version->id) == 0) {
            return true;
        }
    }
    return false;
}

static void add_images(const struct maker *maker, const Drover__StandbyMachine *machine, Drover__StandbyJob *job)
{
    Drover__StandbyImage *all = arena_get(maker->arena, machine->n_images * sizeof(*all));
    job->images = arena_get(maker->arena, machine->n_images * sizeof(Drover__StandbyImage *));
    for (size_t i = 0; all != NULL && job->images != NULL && i < machine->n_images; i++) {
        if (standby_spec_image(maker->record, machine->images[i]) == NULL) {
            all[i] = *machine->images[i];
            if (image_find_name(maker->record, all[i].name) != NULL) {
                all[i].name = arena_printf(maker->arena, "%.8s-%.100s", all[i].sha256, all[i].name);
            }
            job->images[job->n_images++] = &all[i];
        }
    }
}

/* A disk is cloned within its pool. */
static bool can_clone(const Drover__ClusterState *record, const Drover__StandbyVersion *version,
                      const Drover__StandbyVersion *incoming)
{
    bool can = false;
    for (size_t i = 0; !can && i < incoming->n_disks; i++) {
        can = standby_pool_holds(record, version, standby_pool_of(record, incoming, incoming->disks[i]));
    }
    return can;
}

/* It begins with the newest version that both sites have; else with the newest here, and sums tell what differs. */
static void add_receive(const struct maker *maker, const Drover__Standby *standby)
{
    Drover__StandbyJob *job =
        add_job(maker, WORK(RECEIVE), standby, standby->incoming, standby_host(maker->record, standby));
    if (job == NULL) {
        return;
    }
    add_images(maker, standby->incoming->machine, job);
    for (unsigned round = 0; round < 2; round++) {
        for (size_t i = standby->n_versions; i > 0 && job->n_others < OTHERS_MAX; i--) {
            const Drover__StandbyVersion *version = standby->versions[i - 1];
            if (is_base(standby_heard(standby), version) == (round == 0) &&
                can_clone(maker->record, version, standby->incoming) &&
                standby_version_is_on(maker->record, standby, version, maker->host)) {
                add_other(maker, job, version);
            }
        }
    }
}

/* A disk is still to be made of it. */
static bool is_needed(const Drover__ClusterState *record, const Drover__StandbyVersion *version)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        if (!record->disks[i]->removing &&
            strncmp(record->disks[i]->made_from, version->uid, STANDBY_ID_SIZE - 1) == 0) {
            return true;
        }
    }
    return false;
}

static void add_remove(const struct maker *maker, const Drover__Standby *standby)
{
    const Drover__StandbyVersion *gone = NULL, *near = NULL;
    for (size_t i = 0; gone == NULL && i < standby->n_gone; i++) {
        gone = is_needed(maker->record, standby->gone[i]) ? NULL : standby->gone[i];
    }
    Drover__StandbyJob *job =
        gone != NULL ? add_job(maker, WORK(REMOVE), standby, gone, standby_host(maker->record, standby)) : NULL;
    for (size_t i = 0; job != NULL && i < standby->n_versions && (near == NULL || near->unix_ms < gone->unix_ms); i++) {
        near = standby->versions[i];
    }
    if (near != NULL) {
        add_other(maker, job, near);
    }
}

static void add_jobs(const struct maker *maker, const Drover__Standby *standby)
{
    bool open = standby->test != NULL && standby->test->ended_unix_ms == 0;
    const Drover__StandbyVersion *tested = open ? standby_version_by_uid(standby, standby->test->uid) : NULL;
    if (standby->ours && !standby->leaves) {
        add_send(maker, standby);
    } else if (standby->incoming != NULL && !standby_pool_holds(maker->record, standby->incoming, NULL) &&
               standby_pool_failing(maker->record, standby) == NULL) {
        add_receive(maker, standby);
    }
    add_remove(maker, standby);
    if (tested != NULL && standby_plan_tests(maker->state, standby, tested)) {
        (void)add_job(maker, WORK(TEST), standby, tested, standby_host(maker->record, standby));
    }
}

/* The first host that is up. */
static bool calls(const struct maker *maker)
{
    for (size_t i = 0; i < maker->record->n_hosts; i++) {
        const Drover__HostRecord *host = maker->record->hosts[i];
        if (host->state == DROVER__HOST_STATE__HOST_STATE_UP && !host->witness) {
            return host == maker->host;
        }
    }
    return false;
}

/* Hosts that receive share the line evenly. */
static uint64_t rate(const struct maker *maker, unsigned hour)
{
    const Drover__Site *site = maker->site;
    bool day = site->day_begin <= site->day_end ? hour >= site->day_begin && hour < site->day_end
                                                : hour >= site->day_begin || hour < site->day_end;
    unsigned hosts = 0;
    for (size_t h = 0; h < maker->record->n_hosts; h++) {
        bool busy = maker->record->hosts[h] == maker->host;
        for (size_t i = 0; !busy && i < maker->record->n_standbys; i++) {
            const Drover__Standby *standby = maker->record->standbys[i];
            busy = standby->site_id == site->site_id && standby->incoming != NULL &&
                   strcmp(standby->host, maker->record->hosts[h]->name) == 0;
        }
        hosts += busy;
    }
    return (uint64_t)(day ? site->limit_kib : site->limit_night_kib) * 1024 / (hosts > 0 ? hosts : 1);
}

void standby_jobs_make(const struct cluster_state *state, const Drover__Site *site, const Drover__HostRecord *host,
                       unsigned hour, struct arena *arena, Drover__SiteView *ret_view)
{
    const struct maker maker = {state, cluster_state_view(state), site, host, arena, ret_view};
    drover__site_view__init(ret_view);
    ret_view->site_id = site->site_id;
    ret_view->name = site->name;
    ret_view->dials = site->dials;
    ret_view->addresses = site->addresses;
    ret_view->n_addresses = site->n_addresses;
    ret_view->port = site->ended ? 0 : site->port;
    ret_view->calls = site->dials && !site->ended && calls(&maker);
    ret_view->rate = site->dials ? rate(&maker, hour) : 0;
    ret_view->carried_folder =
        strcmp(site->carried_host, host->name) == 0 ? site->carried_folder : ret_view->carried_folder;
    ret_view->news = arena_get(arena, sizeof(*ret_view->news));
    ret_view->jobs = arena_get(arena, JOBS_OF_A_VM * maker.record->n_standbys * sizeof(Drover__StandbyJob *));
    if (ret_view->news == NULL || ret_view->jobs == NULL) {
        return;
    }
    standby_status_own(maker.record, site, arena, ret_view->news);
    for (size_t i = 0; i < maker.record->n_standbys; i++) {
        if (maker.record->standbys[i]->site_id == site->site_id) {
            add_jobs(&maker, maker.record->standbys[i]);
        }
    }
    for (size_t i = 0; maker.record->n_pools > 0 && i < ret_view->n_jobs; i++) {
        add_pools(&maker, ret_view->jobs[i]);
    }
}
