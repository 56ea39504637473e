/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/core/agent_api.h"
#include "consensus/raft/raft_node.h"

#include <errno.h>
#include <jansson.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/text.h"
#include "node-agent/agent/auth/agent_access_audit.h"
#include "node-agent/agent/auth/agent_acme.h"
#include "node-agent/agent/auth/agent_audit.h"
#include "node-agent/agent/auth/agent_directory.h"
#include "node-agent/agent/auth/agent_password.h"
#include "node-agent/agent/auth/agent_seal.h"
#include "node-agent/agent/auth/agent_session_key.h"
#include "node-agent/agent/backup/agent_backup_files.h"
#include "node-agent/agent/backup/agent_backup_target.h"
#include "node-agent/agent/cluster/agent_balance.h"
#include "node-agent/agent/cluster/agent_cluster.h"
#include "node-agent/agent/cluster/agent_init_join.h"
#include "node-agent/agent/cluster/agent_leave.h"
#include "node-agent/agent/cluster/agent_quorum_recovery.h"
#include "node-agent/agent/cluster/agent_remove.h"
#include "node-agent/agent/cluster/agent_state_restore.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/cluster/agent_voters.h"
#include "node-agent/agent/core/agent_leader.h"
#include "node-agent/agent/core/agent_member.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_reads.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/agent/host/agent_reboot.h"
#include "node-agent/agent/image/agent_downloads.h"
#include "node-agent/agent/image/agent_images.h"
#include "node-agent/agent/image/agent_readers.h"
#include "node-agent/agent/import/agent_imports.h"
#include "node-agent/agent/monitor/agent_history.h"
#include "node-agent/agent/monitor/agent_links.h"
#include "node-agent/agent/monitor/agent_metrics.h"
#include "node-agent/agent/monitor/agent_mtu.h"
#include "node-agent/agent/monitor/agent_notify.h"
#include "node-agent/agent/monitor/agent_quorum.h"
#include "node-agent/agent/monitor/agent_syslog.h"
#include "node-agent/agent/monitor/agent_ups.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/api/core/api.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/peers/address_book.h"
#include "node-agent/peers/propose.h"
#include "node-agent/secret_ring.h"
#include "proto/reason_wire.h"

#define FORWARD_MS 30000u /* for an API request at the leader */

static const struct agent_member_parts *member_of(void *owner)
{
    const struct agent_api *api = owner;
    return agent_cluster_member(api->cluster);
}

/* NULL unless this host leads. */
static const struct controller *controller_of(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? NULL : agent_leader_controller(member->leader);
}

static const struct cluster_state *backend_state(void *owner)
{
    const struct agent_api *api = owner;
    return agent_cluster_state(api->cluster);
}

static void backend_self(void *owner, struct api_self *ret_self)
{
    const struct agent_api *api = owner;
    const struct agent_cluster *cluster = api->cluster;
    const struct agent_member_parts *member = agent_cluster_member(cluster);
    const struct agent_watchdog *watchdog = agent_cluster_watchdog(cluster);
    const Drover__HostIdentity *identity = agent_cluster_identity(cluster);
    const char *failure = agent_cluster_failure(cluster);
    *ret_self = (struct api_self){
        .host_id = identity != NULL ? identity->host_id : 0,
        .shutdown_move_s = agent_cluster_settings(cluster)->shutdown_move_s,
        .shutdown_stop_s = agent_cluster_settings(cluster)->shutdown_stop_s,
        .can_reboot = agent_reboot_is_possible(),
        .watchdog_ms = watchdog->armed_ms,
        .watchdog_text = watchdog->text[0] != '\0' ? watchdog->text : NULL,
        .notice = agent_cluster_notice(cluster)[0] != '\0' ? agent_cluster_notice(cluster) : NULL,
    };
    if (member != NULL) {
        ret_self->leader_host_id = agent_raft_leader(member->raft, NULL);
        ret_self->term = raft_status_term(agent_raft_node(member->raft));
        ret_self->leads = agent_leader_leads(member->leader);
        ret_self->leaving = agent_host_is_leaving(member->host);
        ret_self->lease_deadline_ms = agent_host_lease_deadline_ms(member->host);
        ret_self->quorum_lost_unix_ms = agent_quorum_lost_unix_ms(member->quorum);
        agent_voters_tell(member->voters, ret_self);
        ret_self->notice = ret_self->notice == NULL ? agent_mtu_untold(member->packets) : ret_self->notice;
    } else if (identity != NULL && failure[0] != '\0') {
        ret_self->failure = failure;
    }
}

static const Drover__VmStatus *backend_observed(void *owner, uint64_t vm_id, uint64_t *ret_host_id, uint64_t *ret_at_ms)
{
    const struct controller *controller = controller_of(owner);
    return controller == NULL ? NULL : controller_observed(controller, vm_id, ret_host_id, ret_at_ms);
}

static bool backend_host_usable(void *owner, uint64_t host_id)
{
    const struct controller *controller = controller_of(owner);
    return controller != NULL && controller_host_usable(controller, host_id, clock_now_ms());
}

static bool backend_host_expected(void *owner, uint64_t host_id)
{
    const struct controller *controller = controller_of(owner);
    return controller != NULL && controller_host_expected(controller, host_id, clock_now_ms());
}

static uint64_t backend_host_silent_ms(void *owner, uint64_t host_id)
{
    const struct controller *controller = controller_of(owner);
    return controller == NULL ? UINT64_MAX : controller_host_silent_ms(controller, host_id, clock_now_ms());
}

static uint64_t backend_host_unleased_ms(void *owner, uint64_t host_id)
{
    const struct controller *controller = controller_of(owner);
    return controller == NULL ? 0 : controller_host_unleased_ms(controller, host_id, clock_now_ms());
}

static bool backend_host_stall(void *owner, const Drover__HostRecord *host, char *ret_text, size_t size)
{
    const struct controller *controller = controller_of(owner);
    return controller != NULL && controller_stall_describe(controller, host, ret_text, size);
}

static const char *backend_host_overload(void *owner, uint64_t host_id)
{
    const struct controller *controller = controller_of(owner);
    return controller != NULL ? controller_relief_overload(controller, host_id) : NULL;
}

static const Drover__DiskStatus *backend_disk_observed(void *owner, uint64_t disk_id, uint64_t host_id)
{
    const struct controller *controller = controller_of(owner);
    return controller == NULL ? NULL : controller_disk_observed(controller, disk_id, host_id);
}

static const Drover__PoolStatus *backend_pool_observed(void *owner, uint64_t host_id)
{
    const struct controller *controller = controller_of(owner);
    return controller == NULL ? NULL : controller_pool_observed(controller, host_id);
}

static bool backend_power_busy(void *owner, uint64_t host_id, const char **ret_text)
{
    const struct controller *controller = controller_of(owner);
    *ret_text = NULL;
    return controller != NULL && controller_power_busy(controller, host_id, ret_text);
}

static int backend_power(void *owner, uint64_t host_id, enum api_power_order order, struct error *err)
{
    static const enum agent_power_order orders[] = {
        [API_POWER_FENCE] = AGENT_POWER_FENCE,
        [API_POWER_TEST] = AGENT_POWER_TEST,
        [API_POWER_TEST_CYCLE] = AGENT_POWER_TEST_CYCLE,
    };
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? error_set(err, DROVER_ENOTLEADER, "%s", err_text(DROVER_ENOTLEADER))
                          : agent_leader_power(member->leader, host_id, orders[order], err);
}

/* ---- requests ---- */

struct backend_call {
    api_committed done;
    api_forwarded forwarded;
    void *request;
};

static struct backend_call *call_create(api_committed done, api_forwarded forwarded, void *request)
{
    struct backend_call *call = malloc(sizeof(*call));
    if (call != NULL) {
        *call = (struct backend_call){.done = done, .forwarded = forwarded, .request = request};
    }
    return call;
}

static void on_committed(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id)
{
    struct backend_call *call = owner;
    call->done(call->request, outcome, result_id);
    free(call);
}

static void on_relayed(void *owner, const struct propose_answer *answer)
{
    struct error outcome = error_of_text(answer->error, answer->reason, answer->text);
    if (answer->refusal != NULL) {
        reason_wire_detail(answer->refusal, &outcome.detail);
    }
    on_committed(owner, &outcome, answer->index, answer->result_id);
}

/* A UPS is added by the host that has read it, which may not be the leader. */
static int relay(const struct agent_api *api, const Drover__Command *command, struct backend_call *call)
{
    const struct agent_member_parts *member = agent_cluster_member(api->cluster);
    if (member == NULL) {
        return DROVER_ENOLEADER;
    }
    agent_turn_wake(member->context->turn);
    return propose_command(member->propose, command, clock_now_ms(), 2 * member->context->timing.lease_ms, on_relayed,
                           call);
}

static bool is_relayed(const Drover__Command *command)
{
    return (command->what_case == DROVER__COMMAND__WHAT_UPS_SET && command->ups_set->add) ||
           (command->what_case == DROVER__COMMAND__WHAT_HOST_LEAVE && command->host_leave->plan != NULL &&
            command->host_leave->plan->action != DROVER__TASK_ACTION__TASK_ACTION_NONE);
}

static int backend_propose(void *owner, const Drover__Command *command, api_committed done, void *request,
                           struct error *err)
{
    const struct agent_api *api = owner;
    struct backend_call *call = call_create(done, NULL, request);
    int rv = call == NULL          ? -ENOMEM
             : is_relayed(command) ? relay(api, command, call)
             : agent_backup_target_is_new(api->cluster, command)
                 ? agent_backup_target_propose(api->cluster, command, on_committed, call)
                 : agent_cluster_propose(api->cluster, command, on_committed, call);
    if (rv != 0) {
        free(call);
        return error_set(err, rv, "%s", err_text(rv));
    }
    return 0;
}

static void on_forwarded(void *owner, const struct propose_answer *answer)
{
    struct backend_call *call = owner;
    call->forwarded(call->request, answer->error, answer->text, answer->status, answer->body, answer->body_size);
    free(call);
}

/* Who reads gets an older answer rather than a late one. An election takes up to twice its
 * time-out, and now and then a second one. */
static uint32_t forward_ms(const struct agent_member_parts *member, const Drover__ApiForward *message, uint64_t now_ms)
{
    const struct timing *timing = &member->context->timing;
    uint64_t absent_ms = agent_leader_absent_ms(member->leader, now_ms);
    uint64_t election_ms = 4 * (uint64_t)timing->election_ms;
    if (strcmp(message->method, "GET") != 0) {
        return FORWARD_MS;
    }
    return absent_ms == 0 ? timing->lease_ms : absent_ms < election_ms ? (uint32_t)(election_ms - absent_ms) : 0;
}

static int backend_confirm(void *owner, api_done done, void *request, struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    int rv = member == NULL ? DROVER_ENOTLEADER : agent_reads_confirm(member->reads, done, request);
    return rv == 0 ? 0 : error_set(err, rv, "%s", err_text(rv));
}

static int backend_forward(void *owner, const Drover__ApiForward *message, api_forwarded forwarded, void *request,
                           struct error *err)
{
    const struct agent_api *api = owner;
    const struct agent_member_parts *member = agent_cluster_member(api->cluster);
    if (member == NULL) {
        const char *failure = agent_cluster_failure(api->cluster);
        return error_set(err, DROVER_ENOLEADER, "%s",
                         failure[0] != '\0'
                             ? failure
                             : "this host is not in a cluster: run 'drover cluster init' or 'drover cluster join'");
    }
    uint64_t now_ms = clock_now_ms();
    uint32_t limit_ms = forward_ms(member, message, now_ms);
    if (limit_ms == 0) {
        return error_set(err, DROVER_ENOLEADER, "%s", err_text(DROVER_ENOLEADER));
    }
    struct backend_call *call = call_create(NULL, forwarded, request);
    int rv = call == NULL ? -ENOMEM : propose_forward(member->propose, message, now_ms, limit_ms, on_forwarded, call);
    if (rv != 0) {
        free(call);
        return error_set(err, rv, "%s", err_text(rv));
    }
    agent_turn_wake(member->context->turn);
    return 0;
}

static int backend_cluster_init(void *owner, const struct api_init *init, api_done done, void *request,
                                struct error *err)
{
    const struct agent_api *api = owner;
    return agent_init_join_init(api->form, init, done, request, err);
}

static int backend_cluster_join(void *owner, const struct api_join *join, api_done done, void *request,
                                struct error *err)
{
    const struct agent_api *api = owner;
    return agent_init_join_join(api->form, join, done, request, err);
}

static int backend_member_remove(void *owner, const struct api_removal *removal, api_committed done, void *request,
                                 struct error *err)
{
    const struct agent_api *api = owner;
    return agent_remove_host(api->remove, removal, done, request, err);
}

static int backend_cluster_refill(void *owner, api_done done, void *request, struct error *err)
{
    const struct agent_api *api = owner;
    return agent_quorum_recovery_refill(api->rescue, done, request, err);
}

static int backend_host_backup(void *owner, struct buffer *out, struct error *err)
{
    const struct agent_api *api = owner;
    return agent_state_restore_backup(api->restore, out, err);
}

static int backend_state_save(void *owner, struct buffer *out, struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? error_refuse(err, DROVER_EWRONGSTATE, "no_cluster", "this host is not in a cluster")
                          : agent_seal_save(member->context, out, err);
}

static int backend_secret_open(void *owner, const char *use, const void *data, size_t size, struct buffer *out)
{
    static const struct secret_ring none;
    const struct agent_member_parts *member = member_of(owner);
    return secret_open(member == NULL ? &none : member->context->secrets, use, data, size, out);
}

static int backend_cluster_restore(void *owner, const struct api_restore *restore, api_done done, void *request,
                                   struct error *err)
{
    const struct agent_api *api = owner;
    return agent_state_restore_start(api->restore, restore, done, request, err);
}

static int backend_cluster_leave(void *owner, bool force, api_done done, void *request, struct error *err)
{
    const struct agent_api *api = owner;
    return agent_leave_start(api->leave, force, done, request, err);
}

static int backend_operator_off(void *owner, const struct api_statement *statement, uint32_t *ret_wait_ms,
                                struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    const struct controller_statement said = {
        .host_id = statement->host_id, .asked_ms = statement->asked_ms, .detail = statement->detail};
    return member == NULL
               ? error_refuse(err, DROVER_ENOLEADER, "agent_stopping", "droverd is stopping: use another host")
               : agent_leader_operator_off(member->leader, &said, ret_wait_ms, err);
}

static int backend_cluster_recover(void *owner, const uint64_t *lost_ids, size_t count, api_done done, void *request,
                                   struct error *err)
{
    const struct agent_api *api = owner;
    return agent_quorum_recovery_recover(api->rescue, lost_ids, count, done, request, err);
}

static bool backend_host_silent(void *owner, uint64_t host_id, struct api_silence *ret_silence)
{
    const struct agent_member_parts *member = member_of(owner);
    struct agent_peers_unheard unheard;
    if (member != NULL && host_id == member->context->self.host_id && agent_peers_unheard(member->peers, &unheard)) {
        *ret_silence = (struct api_silence){
            .address = unheard.address, .why = unheard.why, .refused = unheard.refused, .lasts_ms = unheard.lasts_ms};
        return true;
    }
    const struct address_book_host *host = member == NULL ? NULL : agent_peers_silent(member->peers, host_id);
    if (host == NULL) {
        return false;
    }
    *ret_silence = (struct api_silence){.address = host->tried,
                                        .why = host->why,
                                        .refused = host->error == -ECONNREFUSED,
                                        .lasts_ms = clock_now_ms() - host->failing_ms};
    return true;
}

static int backend_host_address(void *owner, uint64_t host_id, const char *address, struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL
               ? error_refuse(err, DROVER_ECANCELLED, "host_not_ready", "droverd is starting or stopping: try again")
               : agent_peers_place(member->peers, host_id, address, err);
}

static int backend_balance(void *owner, struct balance_advice *ret_advice, struct relief_advice *ret_relief,
                           char *ret_waits)
{
    const struct agent_member_parts *member = member_of(owner);
    const struct controller *controller = member == NULL ? NULL : agent_leader_controller(member->leader);
    return controller == NULL ? DROVER_ENOTLEADER
                              : agent_balance_look(member->balance, controller, ret_advice, ret_relief, ret_waits);
}

static uint64_t backend_unix_ms(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return agent_time_ms(member != NULL ? member->context->time : NULL);
}

static int backend_second_address(void *owner, const char *ip, struct error *err)
{
    const struct agent_api *api = owner;
    return agent_cluster_second_address(api->cluster, ip, err);
}

static bool backend_vmm_at(void *owner, size_t index, const Drover__VmStatus **ret_status)
{
    const struct agent_member_parts *member = member_of(owner);
    return member != NULL && agent_host_vmm_at(member->host, index, ret_status);
}

static struct metrics *backend_figures(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? NULL : agent_metrics_kept(member->figures);
}

static struct metrics_year *backend_year(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? NULL : agent_metrics_year(member->figures);
}

static void backend_events_kept(void *owner, uint64_t *ret_oldest_index, uint64_t *ret_written_index)
{
    const struct agent_member_parts *member = member_of(owner);
    *ret_oldest_index = *ret_written_index = 0;
    if (member != NULL) {
        agent_history_kept(member->history, ret_oldest_index, ret_written_index);
    }
}

static int backend_events_search(void *owner, struct event_search *search, api_done done, void *request)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? -EBUSY : agent_history_search(member->history, search, done, request);
}

static const struct link_table *backend_links(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? NULL : agent_links_table(member->links);
}

static int backend_directory_ask(void *owner, const struct api_directory_order *order, api_directory_answered done,
                                 void *request, struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? error_refuse(err, DROVER_EWRONGSTATE, "no_cluster", "this host is not in a cluster")
                          : agent_directory_ask(member->directory, order, done, request, err);
}

static int backend_notify_test(void *owner, api_done done, void *request, struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? error_refuse(err, DROVER_EWRONGSTATE, "no_cluster", "this host is not in a cluster")
                          : agent_notify_test(member->notify, done, request, err);
}

static int backend_ups_probe(void *owner, const char *address, struct upsc_result *result, void (*done)(void *request),
                             void *request)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? DROVER_EWRONGSTATE : agent_ups_probe(member->ups, address, result, done, request);
}

static int backend_reboot(void *owner, bool off, api_done done, void *request, struct error *err)
{
    const struct agent_api *api = owner;
    return agent_reboot(agent_cluster_parts(api->cluster)->loop, off, done, request, err);
}

static void backend_leave_alone(void *owner, Drover__HostLeaving leaving)
{
    const struct agent_member_parts *member = member_of(owner);
    if (member != NULL) {
        agent_host_leave_alone(member->host, leaving);
    }
}

static const char *backend_run_directory(void *owner)
{
    const struct agent_api *api = owner;
    return agent_cluster_settings(api->cluster)->run_dir;
}

static int backend_serial_path(void *owner, uint64_t vm_id, uint64_t epoch, char *ret_path, size_t size)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? DROVER_ENOTFOUND : agent_host_serial_path(member->host, vm_id, epoch, ret_path, size);
}

/* For operations that report no id, which the API's callback wants. */
struct plain_request {
    api_done done;
    void *request;
};

static void plain_done(void *owner, int error, const char *text)
{
    struct plain_request request = *(struct plain_request *)owner;
    free(owner);
    request.done(request.request, error, text, 0);
}

static int backend_storage(void *owner, const struct api_storage_order *order, api_done done, void *request,
                           struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    struct plain_request *storage = calloc(1, sizeof(*storage));
    if (storage == NULL || member == NULL) {
        free(storage);
        return error_set(err, member == NULL ? DROVER_EWRONGSTATE : -ENOMEM,
                         member == NULL ? "this host is not in a cluster" : "out of memory");
    }
    *storage = (struct plain_request){done, request};
    const struct agent_disks_change change = {.devices = order->devices,
                                              .count = order->count,
                                              .remove = order->remove,
                                              .key = order->key,
                                              .unlock = order->unlock,
                                              .recreate = order->recreate,
                                              .pool_id = order->pool_id};
    int rv = agent_disks_change_pool(agent_host_storage(member->host), &change, plain_done, storage, err);
    if (rv != 0) {
        free(storage);
    }
    return rv;
}

static int backend_storage_has_key(void *owner, bool *ret_has)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? -EBUSY : agent_disks_has_key(agent_host_storage(member->host), ret_has);
}

/* NULL: this host is in no cluster, or just stops. */
static struct agent_images *images_of(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? NULL : agent_host_images(member->host);
}

static int backend_upload(void *owner, const struct api_upload *order, api_done done, void *request, struct error *err)
{
    struct agent_images *images = images_of(owner);
    return images == NULL ? error_refuse(err, DROVER_EWRONGSTATE, "no_cluster", "this host is not in a cluster")
                          : agent_images_upload(images, order, done, request, err);
}

static int backend_reader(void *owner, const struct api_reader_order *order, struct api_reader_frame *ret_frame,
                          struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    struct agent_readers *readers = member == NULL ? NULL : agent_host_readers(member->host);
    return readers == NULL
               ? error_refuse(err, DROVER_EWRONGSTATE, "reader_unavailable",
                              "this host is a witness or is stopping, and cannot read files: use another host")
               : agent_readers_take(readers, order, ret_frame, err);
}

static struct agent_downloads *downloads_of(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? NULL : agent_host_downloads(member->host);
}

static int backend_download(void *owner, const struct api_download_order *order, uint64_t *ret_id, struct error *err)
{
    struct agent_downloads *downloads = downloads_of(owner);
    return downloads == NULL ? error_refuse(err, DROVER_EWRONGSTATE, "no_cluster", "this host is not in a cluster")
                             : agent_downloads_begin(downloads, order, ret_id, err);
}

static bool backend_download_seen(void *owner, uint64_t id, size_t index, struct api_download *ret_download)
{
    struct agent_downloads *downloads = downloads_of(owner);
    return downloads != NULL && agent_downloads_seen(downloads, id, index, ret_download);
}

static bool backend_download_drop(void *owner, uint64_t id)
{
    struct agent_downloads *downloads = downloads_of(owner);
    return downloads != NULL && agent_downloads_drop(downloads, id);
}

static int backend_file_read(void *owner, const char *name, uint64_t offset, api_file_read done, void *request,
                             struct error *err)
{
    struct agent_images *images = images_of(owner);
    return images == NULL ? error_refuse(err, DROVER_EWRONGSTATE, "no_cluster", "this host is not in a cluster")
                          : agent_images_read(images, name, offset, done, request, err);
}

static bool backend_export_seen(void *owner, uint64_t index, struct api_export *ret_export)
{
    struct agent_images *images = images_of(owner);
    return images != NULL && agent_images_export(images, index, ret_export);
}

static void backend_export_drop(void *owner, uint64_t index)
{
    struct agent_images *images = images_of(owner);
    if (images != NULL) {
        agent_images_export_drop(images, index);
    }
}

/* NULL: as above. */
static struct agent_backup_files *files_of(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? NULL : agent_host_backup_files(member->host);
}

static int backend_files_begin(void *owner, uint64_t backup_id, const char *path, bool whole, uint64_t *ret_id,
                               struct error *err)
{
    struct agent_backup_files *files = files_of(owner);
    return files == NULL ? error_refuse(err, DROVER_EWRONGSTATE, "no_cluster", "this host is not in a cluster")
                         : agent_backup_files_begin(files, backup_id, path, whole, ret_id, err);
}

static bool backend_files_seen(void *owner, uint64_t id, struct api_reading *ret_reading)
{
    struct agent_backup_files *files = files_of(owner);
    return files != NULL && agent_backup_files_seen(files, id, ret_reading);
}

static const void *backend_files_take(void *owner, uint64_t id, uint64_t offset, size_t *ret_size)
{
    struct agent_backup_files *files = files_of(owner);
    return files != NULL ? agent_backup_files_take(files, id, offset, ret_size) : NULL;
}

static void backend_files_drop(void *owner, uint64_t id)
{
    struct agent_backup_files *files = files_of(owner);
    if (files != NULL) {
        agent_backup_files_drop(files, id);
    }
}

static int backend_import_list(void *owner, const struct api_import_source *source, api_file_read done, void *request,
                               struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? error_refuse(err, DROVER_EWRONGSTATE, "no_cluster", "this host is not in a cluster")
                          : agent_imports_list(agent_host_imports(member->host), source, done, request, err);
}

/* ---- people ---- */

static int backend_password(void *owner, const char *password, const char *hash, api_done done, void *request,
                            struct error *err)
{
    const struct agent_api *api = owner;
    return agent_password(agent_cluster_parts(api->cluster)->loop, password, hash, done, request, err);
}

static int backend_session_sign(void *owner, const void *data, size_t size, uint8_t ret_signature[API_SIGNATURE_SIZE])
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? DROVER_EWRONGSTATE
                          : agent_session_key_sign(member->context->session_key, data, size, ret_signature);
}

static void backend_web(void *owner, struct api_web *ret_web)
{
    const struct agent_api *api = owner;
    agent_cluster_web(api->cluster, ret_web);
}

static int backend_web_certificate(void *owner, const char *certificate, const char *key, struct error *err)
{
    const struct agent_api *api = owner;
    const struct agent_member_parts *member = member_of(owner);
    int rv = agent_cluster_web_certificate(api->cluster, certificate, key, err);
    return rv != 0 || member == NULL ? rv : agent_acme_disable(member->acme, err); /* it would replace this one */
}

static json_t *backend_acme_show(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member != NULL ? agent_acme_show(member->acme) : NULL;
}

static int backend_acme_change(void *owner, enum api_acme_order order, const json_t *settings, struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    if (member == NULL) {
        return error_set(err, DROVER_EWRONGSTATE, "this host is starting or stopping: try again in a moment");
    }
    return order == API_ACME_OFF ? agent_acme_disable(member->acme, err)
                                 : agent_acme_request(member->acme, order == API_ACME_SET ? settings : NULL, err);
}

static void backend_asked(void *owner, const char *who, const char *method, const char *path, unsigned status,
                          const char *from)
{
    const struct agent_api *api = owner;
    char plain[LIMIT_PATH_SIZE];
    (void)snprintf(plain, sizeof(plain), "%s", path);
    text_plain(plain);
    log_notice(agent_cluster_parts(api->cluster)->log,
               "a user requested a change user=%s from=%s request=%s %s status=%u", who, from, method, plain, status);
}

static void backend_guessed(void *owner, const char *name, const char *from)
{
    const struct agent_api *api = owner;
    const struct agent_member_parts *member = member_of(owner);
    log_notice(agent_cluster_parts(api->cluster)->log, "login failed: incorrect password or code user=%s from=%s", name,
               from);
    if (member != NULL) {
        agent_syslog_login(member->syslog, false, name, from);
    }
}

static void backend_logged_in(void *owner, const char *name, const char *from)
{
    const struct agent_member_parts *member = member_of(owner);
    if (member != NULL) {
        agent_syslog_login(member->syslog, true, name, from);
    }
}

static void backend_looked(void *owner, const char *who, const char *source, enum api_look look, const char *vm_name)
{
    const struct agent_member_parts *member = member_of(owner);
    if (member != NULL) {
        agent_access_audit_note(member->context, member->audit, who, source, look, vm_name);
    }
}

static void backend_audit_record(void *owner, const char *by, const Drover__Audit *audit)
{
    const struct agent_api *api = owner;
    const struct agent_member_parts *member = member_of(owner);
    if (member != NULL) {
        agent_audit_record(member->audit, by, audit);
    } else {
        log_notice(agent_cluster_parts(api->cluster)->log, "request outside a cluster user=%s action=%s", by,
                   audit->action);
    }
}

static void backend_audit_count(void *owner, const char *by, const Drover__Audit *audit)
{
    const struct agent_member_parts *member = member_of(owner);
    const Drover__AuditTally *tally = member != NULL ? agent_audit_count(member->audit, by, audit) : NULL;
    if (tally != NULL) {
        agent_syslog_refusal(member->syslog, tally);
    }
}

static const Drover__HostAudit *backend_audit_local(void *owner)
{
    const struct agent_member_parts *member = member_of(owner);
    return member == NULL ? NULL : agent_audit_local(member->audit);
}

/* The guest's tools may take a while. */
#define GUEST_PASSWORD_MS 20000u

static void on_guest_answer(void *owner, int error, const char *text, const json_t *answer)
{
    (void)answer; /* an empty object */
    plain_done(owner, error, text);
}

/* As guest-set-user-password wants it; NULL: out of memory. */
static json_t *password_arguments(const struct api_guest_password *order)
{
    uint8_t encoded[4 * (API_GUEST_TEXT_SIZE / 3 + 1) + 1];
    CHECK(strlen(order->password) < API_GUEST_TEXT_SIZE); /* the API has judged it */
    (void)EVP_EncodeBlock(encoded, (const uint8_t *)order->password, (int)strlen(order->password));
    json_t *arguments =
        json_pack("{s:s, s:s, s:b}", "username", order->user, "password", (const char *)encoded, "crypted", false);
    explicit_bzero(encoded, sizeof(encoded));
    return arguments;
}

static int backend_guest_password(void *owner, const struct api_guest_password *order, api_done done, void *request,
                                  struct error *err)
{
    const struct agent_member_parts *member = member_of(owner);
    struct plain_request *call = malloc(sizeof(*call));
    if (call != NULL) {
        *call = (struct plain_request){done, request};
    }
    json_t *arguments = call != NULL && member != NULL ? password_arguments(order) : NULL;
    const struct guest_agent_question question = {
        .command = "guest-set-user-password", .arguments = arguments, .limit_ms = GUEST_PASSWORD_MS};
    int rv = member == NULL ? DROVER_ENOTFOUND
             : arguments == NULL
                 ? -ENOMEM
                 : agent_host_ask_guest(member->host, order->vm_id, order->epoch, &question, on_guest_answer, call);
    if (rv == 0) {
        return 0;
    }
    free(call);
    return error_refuse(err, rv == DROVER_ENOTFOUND ? DROVER_EWRONGSTATE : rv,
                        rv == DROVER_EWRONGSTATE ? "guest_agent_unavailable"
                        : rv == DROVER_ENOTFOUND ? "vm_on_other_host"
                                                 : NULL,
                        "%s",
                        rv == DROVER_EWRONGSTATE ? "the guest agent is not responding: install and start "
                                                   "qemu-guest-agent in the guest ('drover vm show' shows its status)"
                        : rv == DROVER_ENOTFOUND ? "the VM is no longer running on this host: try again in a moment"
                                                 : err_text(rv));
}

const struct api_backend *agent_api_backend(void)
{
    static const struct api_backend backend = {
        .state = backend_state,
        .self = backend_self,
        .observed = backend_observed,
        .disk_observed = backend_disk_observed,
        .pool_observed = backend_pool_observed,
        .host_usable = backend_host_usable,
        .host_expected = backend_host_expected,
        .host_silent_ms = backend_host_silent_ms,
        .host_unleased_ms = backend_host_unleased_ms,
        .host_stall = backend_host_stall,
        .host_overload = backend_host_overload,
        .confirm = backend_confirm,
        .power_busy = backend_power_busy,
        .power = backend_power,
        .propose = backend_propose,
        .forward = backend_forward,
        .cluster_init = backend_cluster_init,
        .cluster_join = backend_cluster_join,
        .cluster_leave = backend_cluster_leave,
        .host_backup = backend_host_backup,
        .cluster_restore = backend_cluster_restore,
        .cluster_refill = backend_cluster_refill,
        .cluster_recover = backend_cluster_recover,
        .host_silent = backend_host_silent,
        .host_address = backend_host_address,
        .unix_ms = backend_unix_ms,
        .balance = backend_balance,
        .second_address = backend_second_address,
        .member_remove = backend_member_remove,
        .operator_off = backend_operator_off,
        .vmm_at = backend_vmm_at,
        .figures = backend_figures,
        .year = backend_year,
        .events_kept = backend_events_kept,
        .events_search = backend_events_search,
        .links = backend_links,
        .directory_ask = backend_directory_ask,
        .notify_test = backend_notify_test,
        .ups_probe = backend_ups_probe,
        .reboot = backend_reboot,
        .leave_alone = backend_leave_alone,
        .storage = backend_storage,
        .storage_has_key = backend_storage_has_key,
        .upload = backend_upload,
        .reader = backend_reader,
        .download = backend_download,
        .download_seen = backend_download_seen,
        .download_drop = backend_download_drop,
        .file_read = backend_file_read,
        .import_list = backend_import_list,
        .export_seen = backend_export_seen,
        .export_drop = backend_export_drop,
        .files_begin = backend_files_begin,
        .files_seen = backend_files_seen,
        .files_take = backend_files_take,
        .files_drop = backend_files_drop,
        .guest_password = backend_guest_password,
        .run_directory = backend_run_directory,
        .serial_path = backend_serial_path,
        .password = backend_password,
        .session_sign = backend_session_sign,
        .secret_open = backend_secret_open,
        .state_save = backend_state_save,
        .web = backend_web,
        .web_certificate = backend_web_certificate,
        .acme_show = backend_acme_show,
        .acme_change = backend_acme_change,
        .looked = backend_looked,
        .asked = backend_asked,
        .guessed = backend_guessed,
        .logged_in = backend_logged_in,
        .audit_record = backend_audit_record,
        .audit_count = backend_audit_count,
        .audit_local = backend_audit_local,
    };
    return &backend;
}
