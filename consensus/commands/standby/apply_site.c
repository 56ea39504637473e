/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/standby/apply_site.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/id.h"
#include "consensus/commands/auth/apply_secrets.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/migration/apply_postcopy.h"
#include "consensus/commands/standby/recovery_point_lost.h"
#include "consensus/commands/step/step.h"
#include "consensus/events/reason.h"
#include "consensus/spec/text.h"
#include "consensus/state/record.h"
#include "consensus/state/record_level.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_spec.h"
#include "consensus/state/standby/standby_status.h"

#define ADDRESSES_MAX 16u
#define NETWORKS_MAX  64u
#define MINUTES_MAX   1440u
#define VLAN_MAX      4094u
#define BRIDGE_SIZE   16u
/* Well below the size from which on no VM can be made: no flood of offers keeps people from starting a standby. */
#define OFFERS_STATE_BYTES (LIMIT_SNAPSHOT_BYTES / 8 * 3)

/* ---- set ----------------------------------------------------------------------------- */

static bool is_number(const char *text)
{
    return text[0] != '\0' && strspn(text, "0123456789") == strlen(text);
}

static bool network_valid(const Drover__SiteNetwork *network)
{
    if (is_number(network->from) || is_number(network->to)) {
        return is_number(network->from) && is_number(network->to) && strlen(network->from) < 5 &&
               strlen(network->to) < 5 && strtoul(network->from, NULL, 10) <= VLAN_MAX &&
               strtoul(network->to, NULL, 10) <= VLAN_MAX;
    }
    return text_word_valid(network->from, BRIDGE_SIZE) && text_word_valid(network->to, BRIDGE_SIZE);
}

static int check_values(struct apply_step *step, const Drover__Site *site)
{
    bool addressed = site->n_addresses <= ADDRESSES_MAX && (site->n_addresses > 0 || !site->dials);
    bool mapped = site->n_networks <= NETWORKS_MAX;
    for (size_t i = 0; addressed && i < site->n_addresses; i++) {
        addressed = text_address_valid(site->addresses[i]);
    }
    for (size_t i = 0; mapped && i < site->n_networks; i++) {
        mapped = network_valid(site->networks[i]);
    }
    if (!id_name_valid(site->name)) {
        return step_refuse_field(
            step, DROVER_EBADINPUT, "name_invalid", "name",
            "invalid site name '%.70s': use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or digit",
            site->name);
    }
    if (!addressed || site->port == 0 || site->port > UINT16_MAX) {
        return step_refuse_field(step, DROVER_EBADINPUT, "site_addresses_invalid", "addresses",
                                 "specify 1 to %u addresses, such as office.example.org:%u", ADDRESSES_MAX,
                                 STANDBY_PORT);
    }
    if (!mapped) {
        return step_refuse_field(step, DROVER_EBADINPUT, "site_network_map_invalid", "networks",
                                 "specify at most %u pairs of VLANs (10=110) or bridges (br1=br0)", NETWORKS_MAX);
    }
    if (site->every_minutes == 0 || site->every_minutes > MINUTES_MAX || site->day_begin > 24 || site->day_end > 24) {
        return step_refuse(step, DROVER_EBADINPUT, "site_schedule_invalid",
                           "the replication interval must be one minute to one day, and hours must be 0 to 24");
    }
    return site->carried_folder[0] == '\0' ||
                   (text_path_valid(site->carried_folder) && id_name_valid(site->carried_host))
               ? 0
               : step_refuse(step, DROVER_EBADINPUT, "site_directory_invalid",
                             "specify the directory as an absolute path, such as /media/disk");
}

static int check_set(struct apply_step *step, const Drover__Site *site, const Drover__Site *before)
{
    const Drover__Site *namesake = standby_site_named(step->record, site->name);
    bool keyed =
        (strlen(site->key) == STANDBY_KEY_SIZE - 1 && strspn(site->key, "0123456789abcdef") == STANDBY_KEY_SIZE - 1) ||
        apply_secrets_has_taken(step, site->key) || (before != NULL && site->key[0] == '\0');
    if (before != NULL && before->ended) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "site_being_removed",
            "site '%s{site}' is being disconnected: try again when 'drover standby list' no longer shows it",
            before->name);
    }
    if (site->site_id != 0 && (before == NULL || before->dials != site->dials)) {
        return step_refuse(step, DROVER_ENOTFOUND, "site_not_found",
                           "the site does not exist: see 'drover standby list'");
    }
    if (namesake != NULL && namesake != before) {
        return step_refuse(step, DROVER_EEXISTS, "site_exists", "site '%s{site}' already exists: choose another name",
                           site->name);
    }
    if (before == NULL &&
        (step->record->n_sites >= STANDBY_SITES_MAX || (!site->dials && standby_second_site(step->record) != NULL))) {
        return step_refuse(step, DROVER_ELIMIT, "site_limit",
                           "a cluster can have one DR site, and can be the DR site of at most %d others",
                           STANDBY_SITES_MAX - 1);
    }
    return keyed ? check_values(step, site)
                 : step_refuse(step, DROVER_EBADINPUT, "site_key_invalid", "a site needs a key of 64 hex digits");
}

int apply_site_set(struct apply_step *step, const Drover__SiteSet *order)
{
    if (order->site == NULL) {
        return step_refuse(step, DROVER_EMALFORMED, "site_missing", "the request contains no site");
    }
    const Drover__Site *before = standby_site(step->record, order->site->site_id);
    int rv = check_set(step, order->site, before);
    Drover__Site *site = rv == 0 ? step_standby_site(step, order->site) : NULL;
    if (site == NULL) {
        return rv != 0 ? rv : -ENOMEM;
    }
    bool keyed = site->key[0] != '\0';
    site->site_id = step->result->result_id = before != NULL ? before->site_id : step->index;
    site->set_unix_ms = keyed ? step->command->at_unix_ms : before->set_unix_ms;
    site->heard_unix_ms = before != NULL ? before->heard_unix_ms : 0;
    site->waits_index = before != NULL && !site->ended ? before->waits_index : 0;
    site->late = before != NULL && before->late;
    step_set_string(step, &site->problem, before != NULL && !keyed ? before->problem : "");
    site->problem_code = before != NULL && !keyed ? before->problem_code : PROBLEM(UNSPECIFIED);
    if (!keyed) {
        step_set_string(step, &site->key, before->key);
    }
    step_event(step,
               site->ended      ? (site->dials ? EVENT_PRIMARY_SITE_REMOVED : EVENT_STANDBY_SITE_REMOVED)
               : before == NULL ? (site->dials ? EVENT_PRIMARY_SITE_ADDED : EVENT_STANDBY_SITE_ADDED)
               : keyed          ? EVENT_SITE_TOKEN_CHANGED
                                : EVENT_SITE_CHANGED,
               STEP_CLUSTER, .site = site->name);
    return 0;
}

/* ---- heard --------------------------------------------------------------------------- */

/* An offer is dated by this site's clock, and its description is judged. */
static int clean_offer(struct apply_step *step, Drover__Standby *standby, Drover__StandbyNews *news,
                       uint64_t their_unix_ms)
{
    struct error err = {.stored = true};
    Drover__StandbyVersion *offer = news->offer;
    uint64_t now_ms = step->command->at_unix_ms,
             age_ms = their_unix_ms > offer->unix_ms ? their_unix_ms - offer->unix_ms : 0;
    offer->unix_ms = age_ms < now_ms ? now_ms - age_ms : 1;
    int rv = standby_spec_clean(offer, step->record->level, &err);
    if (rv == 0 && strcmp(offer->id, news->has) == 0) {
        recovery_point_lost_accept(step, standby, offer);
    } else if (rv != -ENOMEM) {
        record_free(TAKE(news->offer));
        step_standby_problem(step, standby, rv != 0 ? REASON_REFUSAL(&err) : REASON(STANDBY_OFFER_NOT_NEWEST));
    }
    return rv == -ENOMEM ? rv : 0;
}

static void keep_bases(Drover__StandbyNews *news)
{
    size_t kept = 0;
    for (size_t i = 0; i < news->n_bases; i++) {
        if (kept < STANDBY_VERSIONS_MAX && standby_id_valid(news->bases[i])) {
            news->bases[kept++] = news->bases[i];
        } else {
            record_clear_string(&news->bases[i]);
        }
    }
    news->n_bases = kept;
}

static int keep_news(struct apply_step *step, Drover__Standby *standby, const Drover__StandbyNews *told,
                     uint64_t their_unix_ms)
{
    Drover__StandbyNews *news = record_copy(told);
    if (news == NULL) {
        return -ENOMEM;
    }
    record_free(standby->heard);
    standby->heard = news;
    standby->heard_digest = standby_status_digest(told);
    step_set_text(step, &news->problem, told->problem);
    step_set_text(step, &news->refuses, told->refuses);
    step_set_string(step, &news->has, standby_id_valid(told->has) ? told->has : "");
    step_set_string(step, &news->gets, standby_id_valid(told->gets) ? told->gets : "");
    keep_bases(news);
    record_level_trim(&news->base, step->record->level); /* after the digest, which older releases take of all bytes */
    if (news->offer != NULL &&
        (!news->ours || !step_fits(step, drover__standby_news__get_packed_size(news), OFFERS_STATE_BYTES))) {
        record_free(TAKE(news->offer));
    }
    return news->offer != NULL ? clean_offer(step, standby, news, their_unix_ms) : 0;
}

/* No word of the other site stops a VM that runs here. */
static void hear_as_owner(struct apply_step *step, const Drover__Site *site, Drover__Standby *standby)
{
    const Drover__StandbyNews *news = standby->heard;
    const Drover__StandbyVersion *had = standby_version_by_id(standby, news->has);
    if (!news->ours) {
        standby->turn = news->turn > standby->turn ? news->turn : standby->turn;
        step_standby_twice(step, standby, news->twice);
        if (had == NULL) {
            standby->fresh_unix_ms = news->has[0] != '\0' ? standby->fresh_unix_ms : 0;
        } else if (had->unix_ms > standby->fresh_unix_ms || standby->fresh_unix_ms > step->command->at_unix_ms) {
            standby->fresh_unix_ms = had->unix_ms;
        }
        return;
    }
    bool idle = !standby_vm_is_used(standby_vm(step->record, standby)) || site->waits_index != 0;
    if (news->turn > standby->turn && idle && !standby->twice) {
        step_standby_turn(step, standby, false, news->turn);
        step_standby_event(step, EVENT_STANDBY_FOLLOWS, standby, .vm = standby->name, .site = site->name);
    } else {
        step_standby_twice(step, standby, news->turn >= standby->turn || news->twice);
    }
}

static void hear_as_follower(struct apply_step *step, const Drover__Site *site, Drover__Standby *standby, bool knew)
{
    const Drover__StandbyNews *news = standby->heard;
    if (news->turn == 0 && knew) {
        step_standby_event(step, EVENT_STANDBY_NOT_SENT, standby, .site = site->name, .vm = standby->name,
                           .count = standby->n_versions);
    }
    if (!news->ours || (news->turn < standby->turn && standby->move == STANDBY_MOVE(GIVEN))) {
        return;
    }
    if (standby->move == STANDBY_MOVE(GIVEN)) {
        standby->move = STANDBY_MOVE(NONE);
        step_standby_event(step, EVENT_SWITCHOVER_DONE, standby, .vm = standby->name, .site = site->name);
    }
    standby->turn = news->turn > standby->turn ? news->turn : standby->turn;
    const Drover__VmRecord *vm = site->dials ? NULL : standby_vm(step->record, standby);
    step_set_string(step, &standby->name, vm != NULL ? vm->spec->name : news->name);
}

static int hear_one(struct apply_step *step, const Drover__Site *site, const Drover__StandbyNews *news,
                    uint64_t their_unix_ms)
{
    const Drover__Standby *before = standby_find(step->record, site->site_id, news->key);
    bool room = step->record->n_standbys + step->standbys.count < STANDBYS_MAX + 1;
    if (!standby_id_valid(news->key) || !id_name_valid(news->name) || news->turn >= UINT32_MAX ||
        (before == NULL ? !room || !standby_status_is_welcome(step->record, site, news) : before->leaves)) {
        return 0;
    }
    Drover__Standby *standby =
        before != NULL ? step_standby_edit(step, before) : step_standby_new(step, site->site_id, news->key, news->name);
    int rv = standby == NULL ? -ENOMEM : keep_news(step, standby, news, their_unix_ms);
    if (rv == 0 && standby->ours) {
        hear_as_owner(step, site, standby);
    } else if (rv == 0) {
        hear_as_follower(step, site, standby, before != NULL && standby_heard(before)->turn != 0);
    }
    return rv;
}

int apply_site_heard(struct apply_step *step, const Drover__SiteHeard *order)
{
    const Drover__Site *before = standby_site(step->record, order->site_id);
    if (before == NULL || before->ended) {
        return step_refuse(step, DROVER_ENOTFOUND, "site_not_found", "the site does not exist");
    }
    Drover__Site *site = step_standby_site(step, before);
    int rv = site == NULL ? -ENOMEM : 0;
    for (size_t i = 0; rv == 0 && i < order->n_news; i++) {
        rv = hear_one(step, before, order->news[i], order->their_unix_ms);
    }
    if (rv != 0) {
        return rv;
    }
    step_set_text(step, &site->problem, order->problem);
    site->problem_code = order->problem_code;
    if (order->problem[0] == '\0') {
        site->heard_unix_ms = step->command->at_unix_ms;
        site->machine_newest = order->machine_newest;
        site->waits_index = order->partly ? site->waits_index : 0;
        bool told = !site->dials && order->every_minutes != 0 && order->every_minutes <= MINUTES_MAX;
        site->every_minutes = told ? order->every_minutes : site->every_minutes;
    }
    return 0;
}

/* ---- after a boot -------------------------------------------------------------------- */

int apply_site_host_rebooted(struct apply_step *step, const Drover__HostUp *order)
{
    Drover__ClusterState after = *step->record; /* only looked at */
    Drover__Site sites[STANDBY_SITES_MAX], *list[STANDBY_SITES_MAX];
    size_t held = 0;
    for (size_t i = 0; order->cold && i < after.n_sites; i++) {
        sites[i] = *step->record->sites[i];
        sites[i].waits_index = step->index;
        list[i] = &sites[i];
        after.sites = list;
    }
    step->standbys.all_wait = order->cold;
    step->standbys.index = step->index;
    for (size_t i = 0; i < after.n_standbys; i++) {
        const Drover__VmRecord *vm = step_vm(step, after.standbys[i]->vm_id);
        bool wanted = vm != NULL && (vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
                                     vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED);
        /* One that was being shut down for a move is to run again if that ends. */
        wanted |= vm != NULL && vm->wanted == DROVER__VM_WANTED__VM_WANTED_STOPPED &&
                  after.standbys[i]->move == STANDBY_MOVE(STOPS);
        if (!wanted || !standby_bars(&after, vm->vm_id)) {
            continue;
        }
        held++;
        if (vm->owner_host_id == order->host_id && vm->migration == NULL) {
            Drover__VmRecord *edited = step_edit_vm(step, vm->vm_id);
            if (edited == NULL) {
                return -ENOMEM;
            }
            edited->owner_host_id = edited->proof_index = 0; /* nothing of it is left on a host that has booted */
            edited->restart_host_id = order->host_id;
            edited->awaited = false;
            apply_postcopy_clear(edited);
        }
    }
    if (order->cold && held > 0 && step->record->sites[0]->waits_index == 0) {
        step_event(step, EVENT_SITE_AWAITED, STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    }
    return 0;
}

/* ---- between two commands ------------------------------------------------------------ */

static bool version_valid(const Drover__StandbyVersion *version, const Drover__StandbyMachine *machine)
{
    bool valid = standby_id_valid(version->uid) && machine != NULL && machine->spec != NULL &&
                 version->n_disks <= LIMIT_VM_DISKS + 1;
    for (size_t i = 0; valid && i < version->n_disks; i++) {
        valid = version->disks[i]->vm_disk <= machine->spec->n_disks;
    }
    return valid;
}

bool apply_sites_valid(const Drover__ClusterState *record, struct error *err)
{
    bool valid = record->n_sites <= STANDBY_SITES_MAX && record->n_standbys <= STANDBYS_MAX + 1;
    for (size_t i = 0; valid && i < record->n_standbys; i++) {
        const Drover__Standby *standby = record->standbys[i];
        const Drover__StandbyMachine *machine = NULL;
        const Drover__StandbyVersion *offer = standby_heard(standby)->offer;
        valid = standby_site(record, standby->site_id) != NULL && standby_id_valid(standby->key) &&
                standby->n_versions <= STANDBY_VERSIONS_MAX &&
                (standby->incoming == NULL || version_valid(standby->incoming, standby->incoming->machine)) &&
                (offer == NULL || (offer->machine != NULL && offer->machine->spec != NULL));
        for (size_t k = 0; valid && k < standby->n_versions; k++) {
            machine = standby->versions[k]->machine != NULL ? standby->versions[k]->machine : machine;
            valid = version_valid(standby->versions[k], machine);
        }
    }
    return valid || error_set(err, DROVER_EMALFORMED,
                              "a standby has no site, or one of its recovery points has no VM specification") == 0;
}
