/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/standby/standby_status.h"

#include <string.h>

#include "base/arena.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "consensus/events/problem.h"
#include "consensus/spec/vm_spec_hardware.h"
#include "consensus/state/record.h"
#include "consensus/state/record_level.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/lost_blocks.h"
#include "proto/machine.h"

#define OFFERS_BYTES  (2u << 20)   /* others wait until these are received */
#define NEWS_BYTES    (128u << 10) /* of one VM: no description is that long */
#define COMMAND_BYTES (256u << 10)
#define COMMAND_NEWS  128u

#define SITE_MACHINE_LEVEL 4u /* from which Site.machine_newest is stored */

/* Every release refuses an offer with this machine version, and asks for an update. */
#define MACHINE_REFUSED UINT32_MAX

/* The state stores this text, and older releases recognise it. */
static const char withheld_text[] =
    "the VM has lost blocks, which the receiving site's release would return as good data: update that site and enable "
    "its new features, or run 'drover disk recover-blocks' at the active site";

struct digest {
    ProtobufCBuffer base;
    uint64_t value;
};

static void digest_append(ProtobufCBuffer *buffer, size_t size, const uint8_t *data)
{
    struct digest *digest = (struct digest *)buffer;
    for (size_t i = 0; i < size; i++) {
        digest->value = (digest->value ^ data[i]) * UINT64_C(0x100000001b3); /* FNV-1a */
    }
}

uint64_t standby_status_digest(const Drover__StandbyNews *news)
{
    struct digest digest = {.base = {.append = digest_append}, .value = UINT64_C(0xcbf29ce484222325)};
    (void)drover__standby_news__pack_to_buffer(news, &digest.base);
    return digest.value;
}

/* ---- recovery points with lost blocks ---------------------------------------------- */

/* `theirs`: the other site's status of the VM. */
static bool sends_lost_blocks(const Drover__ClusterState *record, const Drover__Standby *standby,
                              const Drover__StandbyNews *theirs)
{
    const Drover__StandbyVersion *newest = standby->ours && !theirs->ours ? standby_latest(record, standby) : NULL;
    bool lost = false;
    for (size_t i = 0; newest != NULL && i < newest->n_disks; i++) {
        lost |= newest->disks[i]->lost != NULL;
    }
    return lost && strcmp(theirs->has, newest->id) != 0;
}

/*
 * Moves the status to where only a site that records lost blocks reads it. Any other site abandons its transfer, as
 * `has` changes. It also refuses the offer, and therefore lets no other VM wait for this one.
 */
static void withhold(Drover__SiteNews *site_news, Drover__StandbyNews *news, struct arena *arena)
{
    Drover__StandbyNews *real = arena_get(arena, sizeof(*real));
    Drover__StandbyVersion *offer = arena_get(arena, sizeof(*offer));
    Drover__StandbyMachine *machine = arena_get(arena, sizeof(*machine));
    if (arena->failed) {
        return;
    }
    *real = *news;
    site_news->vms_with_lost_blocks[site_news->n_vms_with_lost_blocks++] = real;
    news->has = arena_printf(arena, "%s", "");
    news->problem = arena_printf(arena, "%s", withheld_text);
    news->problem_code = PROBLEM(WITHHELD);
    if (news->offer != NULL) {
        *offer = *news->offer;
        *machine = *offer->machine;
        machine->machine = MACHINE_REFUSED;
        offer->machine = machine;
        news->offer = offer;
    }
}

static void accept_withheld(Drover__SiteNews *news)
{
    for (size_t count = 0; news->n_vms_with_lost_blocks > 0 && count < STANDBYS_MAX; count++) {
        Drover__StandbyNews *real = news->vms_with_lost_blocks[--news->n_vms_with_lost_blocks];
        for (size_t i = 0; real != NULL && i < news->n_vms && i < STANDBYS_MAX; i++) {
            if (strcmp(news->vms[i]->key, real->key) == 0) {
                record_free(news->vms[i]);
                news->vms[i] = TAKE(real);
            }
        }
        record_free(real);
    }
}

/* An older site cannot say why it refuses, so this one adds the reason to its status. NULL: no memory. */
static Drover__StandbyNews *explain_withheld(uint32_t level, const Drover__StandbyNews *theirs, struct arena *arena)
{
    Drover__StandbyNews *news = arena_get(arena, sizeof(*news));
    if (news != NULL) {
        *news = *theirs;
        news->problem = news->refuses = arena_printf(arena, "%s", withheld_text);
        news->problem_code = problem_code_at(level, PROBLEM(WITHHELD));
    }
    return news;
}

bool standby_status_is_withheld(const Drover__Standby *standby)
{
    return PROBLEM_IS(standby_heard(standby), problem, WITHHELD);
}

/* ---- told -------------------------------------------------------------------------- */

static void add_offer(const Drover__ClusterState *record, const Drover__Standby *standby,
                      const Drover__StandbyVersion *newest, struct arena *arena, Drover__StandbyNews *news)
{
    const Drover__HostRecord *sender = standby_sender(record, standby);
    Drover__StandbyVersion *offer = arena_get(arena, sizeof(*offer));
    news->bases = arena_get(arena, standby->n_versions * sizeof(char *));
    if (sender == NULL || offer == NULL || news->bases == NULL) {
        return;
    }
    drover__standby_version__init(offer);
    offer->id = newest->id;
    offer->unix_ms = newest->unix_ms;
    offer->stopped = newest->stopped;
    offer->disks = arena_get(arena, newest->n_disks * sizeof(Drover__BackupDisk *));
    Drover__BackupDisk *disks = arena_get(arena, newest->n_disks * sizeof(*disks));
    for (size_t i = 0; offer->disks != NULL && disks != NULL && i < newest->n_disks; i++) {
        disks[i] = *newest->disks[i];
        disks[i].pool = arena_printf(arena, "%s", ""); /* an older site does not know that field */
        offer->disks[offer->n_disks++] = &disks[i];
    }
    offer->machine =
        (Drover__StandbyMachine *)(uintptr_t)standby_version_machine(standby, newest); /* only packed from */
    news->offer = offer;
    for (size_t i = 0; i < standby->n_versions; i++) {
        if (standby->versions[i] != newest && standby_version_is_on(record, standby, standby->versions[i], sender)) {
            news->bases[news->n_bases++] = standby->versions[i]->id;
        }
    }
}

static void tell_one(const Drover__ClusterState *record, const Drover__Standby *standby, bool offers,
                     struct arena *arena, Drover__StandbyNews *news)
{
    const Drover__StandbyVersion *newest = standby_latest(record, standby);
    const Drover__VmRecord *vm = standby_vm(record, standby);
    struct error err = {0};
    drover__standby_news__init(news);
    news->key = standby->key;
    news->name = standby->ours && vm != NULL ? vm->spec->name : standby->name;
    news->turn = standby->turn;
    news->ours = standby->ours;
    news->runs = standby->move != STANDBY_MOVE(NONE) ? standby->move_runs : standby_vm_is_used(vm);
    news->starts = standby->ours && standby_vm_starts(vm);
    news->twice = standby->twice;
    news->move = standby->move;
    news->has = newest != NULL ? newest->id : news->has;
    char trouble[ERROR_TEXT_SIZE];
    news->problem = arena_printf(arena, "%s", standby_trouble(record, standby, trouble, &news->problem_code));
    if (!standby->ours) {
        news->asked = standby->asked;
        news->gets = standby->incoming != NULL ? standby->incoming->id : news->gets;
        news->refuses = standby_can_take(record, standby, &err) ? news->refuses : arena_printf(arena, "%s", err.text);
    } else if (newest != NULL) {
        news->answered = newest == standby->versions[standby->n_versions - 1] ? standby->answered : 0;
        if (offers && strcmp(standby_heard(standby)->has, newest->id) != 0 && !standby_heard(standby)->ours) {
            add_offer(record, standby, newest, arena, news);
        }
    }
}

void standby_status_own(const Drover__ClusterState *record, const Drover__Site *site, struct arena *arena,
                        Drover__SiteNews *ret_news)
{
    Drover__StandbyNews *all = arena_get(arena, record->n_standbys * sizeof(*all));
    size_t bytes = 0;
    drover__site_news__init(ret_news);
    ret_news->every_minutes = site->every_minutes;
    ret_news->machine_newest = machine_newest_at(record->level);
    ret_news->records_lost_blocks = record->level >= LOST_BLOCKS_LEVEL;
    ret_news->vms_with_lost_blocks = arena_get(arena, record->n_standbys * sizeof(Drover__StandbyNews *));
    ret_news->vms = arena_get(arena, record->n_standbys * sizeof(Drover__StandbyNews *));
    for (size_t i = 0; all != NULL && ret_news->vms != NULL && i < record->n_standbys; i++) {
        if (record->standbys[i]->site_id == site->site_id && !record->standbys[i]->leaves) {
            tell_one(record, record->standbys[i], bytes < OFFERS_BYTES, arena, &all[i]);
            bytes += all[i].offer != NULL ? drover__standby_news__get_packed_size(&all[i]) : 0;
            if (sends_lost_blocks(record, record->standbys[i], standby_heard(record->standbys[i]))) {
                withhold(ret_news, &all[i], arena);
                bytes += drover__standby_news__get_packed_size(&all[i]);
            }
            ret_news->vms[ret_news->n_vms++] = &all[i];
        }
    }
}

/* ---- heard ------------------------------------------------------------------------- */

bool standby_status_is_welcome(const Drover__ClusterState *record, const Drover__Site *site,
                               const Drover__StandbyNews *news)
{
    return news->ours && news->turn != 0 && (site->dials || site->takes_new) && !site->ended &&
           record->n_standbys < STANDBYS_MAX;
}

/* A command's level follows from its enums: with an unknown `move` no host here could apply the log any further. */
static bool is_plausible(const Drover__StandbyNews *news)
{
    return standby_id_valid(news->key) && id_name_valid(news->name) && news->turn < UINT32_MAX &&
           (unsigned)news->move <= STANDBY_MOVE(GIVEN) && drover__standby_news__get_packed_size(news) <= NEWS_BYTES;
}

static void add_heard(Drover__SiteHeard *heard, Drover__StandbyNews *news, size_t *bytes)
{
    *bytes += drover__standby_news__get_packed_size(news);
    heard->partly |= heard->n_news == COMMAND_NEWS || *bytes > COMMAND_BYTES;
    if (!heard->partly) {
        heard->news[heard->n_news++] = news;
    }
}

/* The first one counts. */
static Drover__StandbyNews *find_news(const Drover__SiteNews *news, const char *key)
{
    for (size_t i = 0; i < news->n_vms && i < STANDBYS_MAX; i++) {
        if (strcmp(news->vms[i]->key, key) == 0) {
            return news->vms[i];
        }
    }
    return NULL;
}

/* One field of a newer site would have the whole command refused, and with it the status of all other VMs. */
static void fit_to_level(Drover__StandbyNews *news, uint32_t level)
{
    Drover__StandbyMachine *machine = news->offer != NULL ? news->offer->machine : NULL;
    Drover__VmSpec *spec = machine != NULL ? machine->spec : NULL;
    bool container = spec != NULL && spec->container;
    bool too_new = spec != NULL && level < VM_SPEC_HARDWARE_LEVEL && vm_spec_hardware_option(spec) != NULL;
    for (size_t i = 0; too_new && i < spec->n_disks; i++) {
        record_clear_string(&spec->disks[i]->bus);
    }
    record_level_trim(&news->base, level);
    news->problem_code = problem_code_at(level, news->problem_code); /* its value counts towards the command's level */
    /* These guests could not run here. */
    if (spec != NULL && (too_new || spec->container != container || spec->machine > machine_newest_at(level))) {
        spec->machine = 0;
        machine->machine = MACHINE_REFUSED;
    }
}

void standby_status_heard(const Drover__ClusterState *record, const Drover__Site *site, Drover__SiteNews *news,
                          struct arena *arena, Drover__SiteHeard *ret_heard)
{
    size_t bytes = 0;
    if (record->level >= LOST_BLOCKS_LEVEL) {
        accept_withheld(news);
    }
    for (size_t i = 0; i < news->n_vms && i < STANDBYS_MAX; i++) {
        fit_to_level(news->vms[i], record->level);
    }
    drover__site_heard__init(ret_heard);
    ret_heard->site_id = site->site_id;
    ret_heard->their_unix_ms = news->unix_ms;
    ret_heard->every_minutes = news->every_minutes;
    ret_heard->machine_newest = record->level >= SITE_MACHINE_LEVEL ? news->machine_newest : 0;
    ret_heard->news = arena_get(arena, COMMAND_NEWS * sizeof(Drover__StandbyNews *));
    for (size_t i = 0; ret_heard->news != NULL && i < record->n_standbys; i++) {
        const Drover__Standby *standby = record->standbys[i];
        if (standby->site_id != site->site_id || standby->leaves) {
            continue;
        }
        Drover__StandbyNews *one = find_news(news, standby->key);
        if (one == NULL && (one = arena_get(arena, sizeof(*one))) != NULL) {
            drover__standby_news__init(one); /* it does not know that VM */
            one->key = standby->key;
            one->name = standby->name;
        }
        if (one != NULL && !news->records_lost_blocks && sends_lost_blocks(record, standby, one)) {
            one = explain_withheld(record->level, one, arena);
        }
        if (one != NULL && is_plausible(one) && standby_status_digest(one) != standby->heard_digest) {
            add_heard(ret_heard, one, &bytes);
        }
    }
    for (size_t i = 0; ret_heard->news != NULL && i < news->n_vms && i < STANDBYS_MAX; i++) {
        Drover__StandbyNews *one = news->vms[i];
        if (standby_status_is_welcome(record, site, one) && standby_find(record, site->site_id, one->key) == NULL &&
            is_plausible(one)) {
            add_heard(ret_heard, one, &bytes);
        }
    }
}
