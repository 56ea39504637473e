/* SPDX-License-Identifier: Apache-2.0 */
/* The news between two sites: lost, late, doubled and out of order, and what a hostile first site makes of its own. */
#include "tests/sim/sites.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby_status.h"

bool sites_line_works(const struct sites *sites)
{
    for (unsigned i = 0; i < 2; i++) {
        if (sites->at[i].leader_id == 0 || sites_hosts_up(&sites->at[i]) == 0) {
            return false;
        }
    }
    return sites->now_ms >= sites->cut_ms;
}

/* ---- lies ------------------------------------------------------------------------------ */

static void make_up_id(struct sites *sites, char **field)
{
    char id[STANDBY_ID_SIZE];
    (void)snprintf(id, sizeof(id), "ffffffff%08x", sites_below(sites, UINT32_MAX));
    CHECK(record_set_string(field, id) == 0);
}

static void lie_about_machine(struct sites *sites, Drover__StandbyVersion *offer)
{
    Drover__VmSpec *spec = offer->machine->spec;
    switch (sites_below(sites, 16)) {
    case 0:
        CHECK(record_set_string(&spec->kernel, "/etc/shadow") == 0);
        break;
    case 1:
        CHECK(record_set_string(&spec->disks[0]->path, "/dev/sda") == 0);
        spec->disks[0]->cdrom = sites_below(sites, 2) == 0;
        break;
    case 2:
        offer->disks[0]->vm_disk = sites_below(sites, 40);
        break;
    case 3:
        offer->disks[0]->size_bytes = UINT64_C(1) << sites_below(sites, 64);
        break;
    case 4:
        record_free(TAKE(offer->machine));
        break;
    case 5:
        spec->disks[0]->disk_id = spec->vars_disk_id = offer->snapshot_id = 1 + sites_below(sites, 9);
        break;
    default:
        break;
    }
}

/* A version that nobody asked for, of any date. */
static void offer_more(struct site *site, Drover__StandbyNews *news)
{
    struct sites *sites = site->sites;
    const Drover__Standby *standby = standby_world_find(&site->world, news->name);
    if (standby == NULL || standby->n_versions == 0) {
        return;
    }
    Drover__StandbyVersion first = *standby->versions[0];
    record_free(news->offer);
    news->offer = record_copy(&first);
    CHECK(news->offer != NULL);
    char id[STANDBY_ID_SIZE];
    (void)snprintf(id, sizeof(id), "ffffffff%08x", (unsigned)(sites->now_ms / MINUTE_MS));
    CHECK(record_set_string(&news->has, id) == 0 && record_set_string(&news->offer->id, id) == 0);
    news->offer->unix_ms = sites->now_ms + (sites_below(sites, 60) - UINT64_C(30)) * STANDBY_DAY_MS;
    news->answered = standby_heard(standby)->asked;
    news->ours = true;
    news->move = STANDBY_MOVE(COPIES);
    lie_about_machine(sites, news->offer);
}

static void lie(struct site *site, Drover__StandbyNews *news)
{
    struct sites *sites = site->sites;
    switch (sites_below(sites, 40)) {
    case 0:
        news->turn = 0;
        break;
    case 1:
        news->turn += sites_below(sites, 1000);
        news->ours = true;
        break;
    case 2:
        news->turn += sites_below(sites, 1000);
        news->ours = false;
        news->move = STANDBY_MOVE(GIVEN);
        break;
    case 3:
        news->move = (Drover__StandbyMove)sites_below(sites, 100000);
        break;
    case 4:
        make_up_id(sites, &news->key);
        CHECK(record_set_string(&news->name, "flood") == 0);
        news->turn = sites_below(sites, 20) == 0; /* a few of them are taken */
        break;
    case 5:
        make_up_id(sites, &news->has);
        break;
    default:
        offer_more(site, news);
    }
}

/* ---- news ------------------------------------------------------------------------------ */

static void tell(struct site *site)
{
    struct sites *sites = site->sites;
    Drover__SiteNews *news = standby_world_news(&site->world);
    for (size_t i = 0; i < news->n_vms; i++) {
        Drover__StandbyNews *one = news->vms[i];
        if (sites->lies && site == &sites->at[0]) {
            lie(site, one);
        } else if (sites->mutation == SITES_MUTATION_EARLY_START && one->move == STANDBY_MOVE(STOPS)) {
            one->move = STANDBY_MOVE(GIVEN);
            one->ours = false;
            one->turn++;
        }
    }
    unsigned fate = (sites->troubles & SITES_TROUBLE_LINE) != 0 ? sites_below(sites, 16) : UINT32_MAX;
    if (fate < 2) { /* an older call, or another host's, still brings it */
        sites_post(&site->other->line, record_copy(news), sites->now_ms + (1 + sites_below(sites, 8)) * SITES_TICK_MS,
                   false);
    }
    if (fate > 0 && fate != 2) {
        sites_post(&site->other->line, TAKE(news), sites->now_ms, false);
    }
    record_free(news);
}

/* As droverd does it. */
static void hear(struct site *site, Drover__SiteNews *news)
{
    const Drover__Site *known = standby_world_site(&site->world);
    CLEANUP(arena_done) struct arena arena = {0};
    Drover__SiteHeard heard;
    standby_status_heard(standby_world_record(&site->world), known, news, &arena, &heard);
    if (heard.n_news > 0 || known->problem[0] != '\0' || known->waits_index != 0 ||
        site->world.now_unix_ms - known->heard_unix_ms >= MINUTE_MS) {
        COMMAND(site_heard, SITE_HEARD, &heard);
        Drover__Command *copy = record_copy(&command); /* it points into the state */
        sites_propose(site, copy, false);
        record_free(copy);
    }
}

void sites_line_turn(struct site *site)
{
    struct sites_letter letter;
    const Drover__Site *known = standby_world_site(&site->world);
    if (!sites_line_works(site->sites)) {
        Drover__SiteHeard silence = DROVER__SITE_HEARD__INIT;
        silence.site_id = known->site_id;
        silence.problem = TEXT("it does not answer");
        COMMAND(site_heard, SITE_HEARD, &silence);
        if (known->dials && known->problem[0] == '\0' && sites_hosts_up(site) != 0) {
            sites_propose(site, &command, false);
        }
        return;
    }
    while (sites_collect(&site->line, site->sites->now_ms, &letter)) {
        hear(site, letter.message);
        record_free(letter.message);
    }
    tell(site);
}
