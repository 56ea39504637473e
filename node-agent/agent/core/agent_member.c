/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/core/agent_member.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/snapshot.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/log.h"
#include "node-agent/agent/auth/agent_acme.h"
#include "node-agent/agent/auth/agent_audit.h"
#include "node-agent/agent/auth/agent_directory.h"
#include "node-agent/agent/auth/agent_secrets.h"
#include "node-agent/agent/auth/agent_session_key.h"
#include "node-agent/agent/cluster/agent_balance.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/cluster/agent_voters.h"
#include "node-agent/agent/core/agent_leader.h"
#include "node-agent/agent/core/agent_parts.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_reads.h"
#include "node-agent/agent/core/agent_requests.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/agent/host/agent_paths.h"
#include "node-agent/agent/host/agent_reboot.h"
#include "node-agent/agent/migration/agent_move.h"
#include "node-agent/agent/monitor/agent_alerts.h"
#include "node-agent/agent/monitor/agent_bridges.h"
#include "node-agent/agent/monitor/agent_health.h"
#include "node-agent/agent/monitor/agent_history.h"
#include "node-agent/agent/monitor/agent_host_files.h"
#include "node-agent/agent/monitor/agent_links.h"
#include "node-agent/agent/monitor/agent_metrics.h"
#include "node-agent/agent/monitor/agent_mtu.h"
#include "node-agent/agent/monitor/agent_notify.h"
#include "node-agent/agent/monitor/agent_quorum.h"
#include "node-agent/agent/monitor/agent_status.h"
#include "node-agent/agent/monitor/agent_syslog.h"
#include "node-agent/agent/monitor/agent_uplinks.h"
#include "node-agent/agent/monitor/agent_ups.h"
#include "node-agent/agent/network/agent_reach.h"
#include "node-agent/agent/standby/agent_standby.h"
#include "node-agent/agent/storage/agent_ipsec.h"
#include "node-agent/agent/storage/agent_pool_moves.h"
#include "node-agent/agent/storage/agent_repairs.h"
#include "node-agent/agent/storage/agent_replica_moves.h"
#include "node-agent/agent/storage/agent_snapshot_schedule.h"
#include "node-agent/agent/vm/agent_usb.h"
#include "node-agent/peers/propose.h"
#include "node-agent/peers/tls/tls_context.h"
#include "node-agent/secret_ring.h"
#include "node-agent/state_dir.h"

#define LEAVE_LOOK_MS 200u /* whether its last VMMs have ended */

struct agent_member {
    struct agent_member_config config;
    struct member_context context;
    struct agent_time time;
    char incarnation[ID_TEXT_SIZE];
    struct agent_member_parts parts;
    struct agent_move *move;
    struct agent_usb *usb;
    struct agent_repairs *repairs;
    struct agent_replica_moves *replica_moves;
    struct agent_pool_moves *pool_moves;
    struct agent_health *health;
    struct agent_bridges *bridges;
    struct agent_reach *reach;
    struct agent_host_files *host_files;
    struct agent_uplinks *uplinks;
    struct agent_ipsec *ipsec;
    struct agent_paths *paths;
    struct agent_requests *requests;
    struct agent_secrets *secrets;
    struct secret_ring ring;
    struct agent_alerts trouble;
    struct agent_quorum quorum;
    struct agent_reboot_task reboot;
    bool bootstraps; /* it is the first one of a new cluster */
    bool leaving;    /* this host is no member any more, or does not want to be */
    bool left;       /* and none of its VMMs is there any more */
    struct agent_parts all;
};

/* ---- what the parts need of one another ---- */

static void raft_applied(void *owner)
{
    const struct agent_member *member = owner;
    member->config.hindered(member->config.owner, "");
    agent_host_applied(member->parts.host);
}

static void raft_full(void *owner, const char *text)
{
    const struct agent_member *member = owner;
    member->config.hindered(member->config.owner, text);
}

static const char *raft_address(void *owner, uint64_t host_id)
{
    const struct agent_member *member = owner;
    return agent_peers_address(member->parts.peers, host_id);
}

static void raft_reached(void *owner, uint64_t host_id, const char *place)
{
    const struct agent_member *member = owner;
    agent_peers_reached(member->parts.peers, host_id, place);
}

static void raft_unreached(void *owner, uint64_t host_id, const char *address, int error, const char *text)
{
    const struct agent_member *member = owner;
    agent_peers_unreached(member->parts.peers, host_id, address, error, text);
}

static const struct agent_raft_ops raft_ops = {.address = raft_address,
                                               .reached = raft_reached,
                                               .unreached = raft_unreached,
                                               .applied = raft_applied,
                                               .full = raft_full};

static void peers_received(void *owner, uint64_t host_id, const Drover__PeerMessage *message)
{
    struct agent_member *member = owner;
    if (message->what_case == DROVER__PEER_MESSAGE__WHAT_REMOVED) {
        log_notice(member->context.log, "host=%" PRIu64 " reports that this host was removed", host_id);
        agent_member_leave(member);
        agent_turn_wake(member->context.turn);
        return;
    }
    if (message->what_case == DROVER__PEER_MESSAGE__WHAT_IPSEC_STATUS) {
        agent_ipsec_received(member->ipsec, host_id, message->ipsec_status);
        return;
    }
    if (message->what_case == DROVER__PEER_MESSAGE__WHAT_SECRETS_KEY) {
        agent_secrets_received(member->secrets, host_id, message->secrets_key);
        return;
    }
    if (message->what_case == DROVER__PEER_MESSAGE__WHAT_HISTORY_ASK ||
        message->what_case == DROVER__PEER_MESSAGE__WHAT_HISTORY_ANSWER) {
        agent_history_received(member->parts.history, host_id, message);
        return;
    }
    agent_requests_received(member->requests, host_id, message);
}

static void peers_lost(void *owner, uint64_t host_id, bool unsent)
{
    const struct agent_member *member = owner;
    propose_lost(member->parts.propose, host_id, unsent, clock_now_ms());
}

static void peers_join_opened(void *owner, const struct peer_opened *opened)
{
    const struct agent_member *member = owner;
    agent_requests_join_opened(member->requests, opened);
}

static void peers_move_opened(void *owner, const struct peer_opened *opened)
{
    const struct agent_member *member = owner;
    agent_move_accept(member->move, opened);
}

/* For whatever dials other hosts. */
static bool self_admits(void *owner, uint64_t host_id, const uint8_t *key_sha256)
{
    const struct agent_member *member = owner;
    return agent_peers_admits(member->parts.peers, host_id, key_sha256);
}

static const struct agent_peers_ops peers_ops = {
    .received = peers_received,
    .lost = peers_lost,
    .join_opened = peers_join_opened,
    .move_opened = peers_move_opened,
};

static uint64_t propose_leader(void *owner)
{
    const struct agent_member *member = owner;
    return agent_raft_leader(member->parts.raft, NULL);
}

static int propose_send(void *owner, uint64_t host_id, const Drover__PeerMessage *message)
{
    const struct agent_member *member = owner;
    return agent_peers_send(member->parts.peers, host_id, message);
}

static const struct propose_ops propose_ops = {.leader = propose_leader, .send = propose_send};

static bool host_take_order(void *owner, uint64_t vm_id, uint64_t epoch, const Drover__ControlRequest *request)
{
    const struct agent_member *member = owner;
    return agent_move_take_order(member->move, vm_id, epoch, request);
}

/* ---- its parts ---- */

static int read_own_key(struct agent_member *member, struct error *err)
{
    CLEANUP(buffer_done) struct buffer certificate = {0};
    struct pki_identity identity = {0};
    int rv = state_dir_read(member->config.dir, STATE_DIR_CERTIFICATE, PKI_PEM_SIZE_MAX, &certificate, err);
    rv = rv != 0 ? rv : pki_identity_pem(certificate.data, certificate.size, &identity, err);
    memcpy(member->context.key_sha256, identity.key_sha256, sizeof(identity.key_sha256));
    return rv;
}

static int keys_start(void *owner, struct error *err)
{
    struct agent_member *member = owner;
    const struct state_dir *dir = member->config.dir;
    const struct tls_files files = {
        .ca_path = dir->ca_path, .certificate_path = dir->certificate_path, .key_path = dir->key_path};
    int rv = tls_context_create_member(&files, &member->context.tls, err);
    rv = rv != 0 ? rv : read_own_key(member, err);
    return rv != 0 ? rv : agent_session_key_open(dir, &member->context.session_key, err);
}

static void keys_free(void *owner)
{
    struct agent_member *member = owner;
    tls_context_free(member->context.tls);
    agent_session_key_free(member->context.session_key);
}

static int raft_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_raft_create(&member->context, &raft_ops, member, &member->parts.raft);
}

static int raft_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    return agent_raft_start(member->parts.raft, member->config.dir, member->bootstraps, err);
}

static int peers_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_peers_create(&member->context, member->parts.raft, &peers_ops, member, &member->parts.peers);
}

static int peers_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    return agent_peers_start(member->parts.peers, err);
}

static int secrets_create(void *owner)
{
    struct agent_member *member = owner;
    const struct agent_secrets_config config = {.context = &member->context,
                                                .dir = member->config.dir,
                                                .ring = &member->ring,
                                                .raft = member->parts.raft,
                                                .peers = member->parts.peers};
    return agent_secrets_create(&config, &member->secrets);
}

static int leader_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_leader_create(&member->context, member->parts.raft, member->parts.peers, &member->parts.leader);
}

static int voters_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_voters_create(&member->context, member->parts.raft, member->parts.peers, &member->parts.voters);
}

static int reads_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_reads_create(&member->context, member->parts.raft, member->parts.peers, &member->parts.reads);
}

static int proposals_create(void *owner)
{
    struct agent_member *member = owner;
    return propose_create(&propose_ops, member, &member->parts.propose);
}

static int paths_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_paths_create(&member->context, member->parts.propose, &member->paths);
}

static int paths_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    int rv = agent_paths_start(member->paths);
    return rv == 0 ? 0 : error_set(err, rv, "cannot initialize droverd: %s", err_text(rv));
}

static int host_create(void *owner)
{
    struct agent_member *member = owner;
    const struct agent_host_config config = {.context = &member->context,
                                             .raft = member->parts.raft,
                                             .peers = member->parts.peers,
                                             .propose = member->parts.propose,
                                             .watchdog = member->config.watchdog,
                                             .take_order = host_take_order,
                                             .owner = member};
    return agent_host_create(&config, &member->parts.host);
}

static int host_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    return agent_host_start(member->parts.host, err);
}

static int links_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_links_create(&member->context, member->parts.peers, &member->parts.links);
}

static int links_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    int rv = agent_links_start(member->parts.links);
    return rv == 0 ? 0 : error_set(err, rv, "cannot initialize droverd: %s", err_text(rv));
}

static int figures_create(void *owner)
{
    struct agent_member *member = owner;
    struct agent_member_parts *parts = &member->parts;
    return agent_metrics_create(&member->context, member->config.dir, parts->peers, parts->host, parts->links,
                                &parts->figures);
}

static int history_create(void *owner)
{
    struct agent_member *member = owner;
    struct agent_member_parts *parts = &member->parts;
    return agent_history_create(&member->context, member->config.dir, parts->peers, agent_metrics_year(parts->figures),
                                &parts->history);
}

static int history_start(void *owner, struct error *err)
{
    int rv = agent_history_start(((const struct agent_member *)owner)->parts.history);
    return rv == 0 ? 0 : error_set(err, rv, "cannot initialize droverd: %s", err_text(rv));
}

static int audit_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_audit_create(&member->context, member->parts.propose, member->parts.history, &member->parts.audit);
}

static int syslog_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_syslog_create(&member->context, member->parts.peers, &member->parts.syslog);
}

static int directory_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_directory_create(&member->context, member->parts.propose, &member->parts.directory);
}

static int acme_create(void *owner)
{
    struct agent_member *member = owner;
    const struct agent_acme_config config = {.context = &member->context,
                                             .dir = member->config.dir,
                                             .web = member->config.web,
                                             .propose = member->parts.propose};
    return agent_acme_create(&config, &member->parts.acme);
}

static int notify_create(void *owner)
{
    struct agent_member *member = owner;
    struct agent_member_parts *parts = &member->parts;
    return agent_notify_create(&member->context, parts->propose, parts->syslog, &parts->notify);
}

static int snapshot_times_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_snapshot_schedule_create(&member->context, member->parts.propose, &member->parts.snapshot_times);
}

static int standby_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_standby_create(&member->context, member->parts.propose, &member->parts.standby);
}

static int balance_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_balance_create(&member->context, member->parts.propose, member->parts.figures, &member->parts.balance);
}

static int packets_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_mtu_create(&member->context, member->config.dir, member->parts.propose, &member->parts.packets);
}

static int move_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_move_create(&member->context, member->parts.host, agent_peers_book(member->parts.peers),
                             &member->move);
}

static int move_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    int rv = agent_move_start(member->move);
    return rv == 0 ? 0 : error_set(err, rv, "cannot initialize droverd: %s", err_text(rv));
}

static int usb_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_usb_create(&member->context, member->parts.host, member->move, member->parts.propose, &member->usb);
}

static int usb_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    int rv = agent_usb_start(member->usb);
    return rv == 0 ? 0 : error_set(err, rv, "cannot initialize droverd: %s", err_text(rv));
}

static int repairs_create(void *owner)
{
    struct agent_member *member = owner;
    const struct agent_repairs_config config = {&member->context, member->parts.host, member->move,
                                                member->parts.propose};
    return agent_repairs_create(&config, &member->repairs);
}

static int replica_moves_create(void *owner)
{
    struct agent_member *member = owner;
    const struct agent_replica_moves_config config = {.context = &member->context,
                                                      .host = member->parts.host,
                                                      .disks = agent_host_disks(member->parts.host),
                                                      .connections = member->move,
                                                      .propose = member->parts.propose,
                                                      .repairs = member->repairs};
    return agent_replica_moves_create(&config, &member->replica_moves);
}

static int pool_moves_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_pool_moves_create(&member->context, agent_host_disks(member->parts.host), member->parts.propose,
                                   &member->pool_moves);
}

static int health_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_health_create(&member->context, member->parts.host, member->parts.propose, &member->health);
}

static int health_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    (void)err;
    agent_health_start(member->health);
    return 0;
}

static int ups_create(void *owner)
{
    struct agent_member *member = owner;
    const struct agent_ups_config config = {.context = &member->context,
                                            .raft = member->parts.raft,
                                            .host = member->parts.host,
                                            .propose = member->parts.propose};
    return agent_ups_create(&config, &member->parts.ups);
}

static int ups_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    (void)err;
    agent_ups_start(member->parts.ups);
    return 0;
}

static int bridges_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_bridges_create(&member->context, member->parts.propose, &member->bridges);
}

static int bridges_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    (void)err;
    agent_bridges_start(member->bridges);
    return 0;
}

static int reach_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_reach_create(&member->context, member->parts.propose, agent_links_table(member->parts.links),
                              &member->reach);
}

static int reach_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    (void)err;
    agent_reach_start(member->reach);
    return 0;
}

static int host_files_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_host_files_create(&member->context, member->parts.propose, &member->host_files);
}

static int host_files_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    (void)err;
    agent_host_files_start(member->host_files);
    return 0;
}

static int uplinks_create(void *owner)
{
    struct agent_member *member = owner;
    return agent_uplinks_create(&member->context, member->parts.propose, &member->uplinks);
}

static int uplinks_start(void *owner, struct error *err)
{
    const struct agent_member *member = owner;
    (void)err;
    agent_uplinks_start(member->uplinks);
    return 0;
}

static int ipsec_create(void *owner)
{
    struct agent_member *member = owner;
    const struct agent_member_parts *parts = &member->parts;
    return agent_ipsec_create(&member->context, parts->peers, parts->propose, agent_host_storage(parts->host),
                              &member->ipsec);
}

static int ipsec_start(void *owner, struct error *err)
{
    (void)err;
    agent_ipsec_start(((const struct agent_member *)owner)->ipsec);
    return 0;
}

static int requests_create(void *owner)
{
    struct agent_member *member = owner;
    const struct agent_member_parts *parts = &member->parts;
    const struct agent_requests_config config = {.context = &member->context,
                                                 .raft = parts->raft,
                                                 .peers = parts->peers,
                                                 .leader = parts->leader,
                                                 .voters = member->parts.voters,
                                                 .host = parts->host,
                                                 .figures = parts->figures,
                                                 .reads = parts->reads,
                                                 .syslog = parts->syslog,
                                                 .propose = parts->propose,
                                                 .api = member->config.api};
    return agent_requests_create(&config, &member->requests);
}

AGENT_PART_CLOSE(raft_close, struct agent_member, parts.raft, agent_raft_close)
AGENT_PART_CLOSE(peers_close, struct agent_member, parts.peers, agent_peers_close)
AGENT_PART_CLOSE(leader_close, struct agent_member, parts.leader, agent_leader_close)
AGENT_PART_CLOSE(paths_close, struct agent_member, paths, agent_paths_close)
AGENT_PART_CLOSE(links_close, struct agent_member, parts.links, agent_links_close)
AGENT_PART_CLOSE(host_close, struct agent_member, parts.host, agent_host_close)
AGENT_PART_CLOSE(history_close, struct agent_member, parts.history, agent_history_close)
AGENT_PART_CLOSE(audit_close, struct agent_member, parts.audit, agent_audit_close)
AGENT_PART_CLOSE(syslog_close, struct agent_member, parts.syslog, agent_syslog_close)
AGENT_PART_CLOSE(directory_close, struct agent_member, parts.directory, agent_directory_close)
AGENT_PART_CLOSE(acme_close, struct agent_member, parts.acme, agent_acme_close)
AGENT_PART_CLOSE(standby_close, struct agent_member, parts.standby, agent_standby_close)
AGENT_PART_CLOSE(notify_close, struct agent_member, parts.notify, agent_notify_close)
AGENT_PART_CLOSE(packets_close, struct agent_member, parts.packets, agent_mtu_close)
AGENT_PART_CLOSE(move_close, struct agent_member, move, agent_move_close)
AGENT_PART_CLOSE(usb_close, struct agent_member, usb, agent_usb_close)
AGENT_PART_CLOSE(repairs_close, struct agent_member, repairs, agent_repairs_close)
AGENT_PART_CLOSE(replica_moves_close, struct agent_member, replica_moves, agent_replica_moves_close)
AGENT_PART_CLOSE(pool_moves_close, struct agent_member, pool_moves, agent_pool_moves_close)
AGENT_PART_CLOSE(health_close, struct agent_member, health, agent_health_close)
AGENT_PART_CLOSE(bridges_close, struct agent_member, bridges, agent_bridges_close)
AGENT_PART_CLOSE(reach_close, struct agent_member, reach, agent_reach_close)
AGENT_PART_CLOSE(host_files_close, struct agent_member, host_files, agent_host_files_close)
AGENT_PART_CLOSE(uplinks_close, struct agent_member, uplinks, agent_uplinks_close)
AGENT_PART_CLOSE(ups_close, struct agent_member, parts.ups, agent_ups_close)
AGENT_PART_CLOSE(ipsec_close, struct agent_member, ipsec, agent_ipsec_close)
AGENT_PART_CLOSE(requests_close, struct agent_member, requests, agent_requests_close)

AGENT_PART_FREE(raft_free, struct agent_member, parts.raft, agent_raft_free)
AGENT_PART_FREE(peers_free, struct agent_member, parts.peers, agent_peers_free)
AGENT_PART_FREE(secrets_free, struct agent_member, secrets, agent_secrets_free)
AGENT_PART_FREE(leader_free, struct agent_member, parts.leader, agent_leader_free)
AGENT_PART_FREE(voters_free, struct agent_member, parts.voters, agent_voters_free)
AGENT_PART_FREE(reads_free, struct agent_member, parts.reads, agent_reads_free)
AGENT_PART_FREE(proposals_free, struct agent_member, parts.propose, propose_free)
AGENT_PART_FREE(paths_free, struct agent_member, paths, agent_paths_free)
AGENT_PART_FREE(links_free, struct agent_member, parts.links, agent_links_free)
AGENT_PART_FREE(host_free, struct agent_member, parts.host, agent_host_free)
AGENT_PART_FREE(figures_free, struct agent_member, parts.figures, agent_metrics_free)
AGENT_PART_FREE(history_free, struct agent_member, parts.history, agent_history_free)
AGENT_PART_FREE(audit_free, struct agent_member, parts.audit, agent_audit_free)
AGENT_PART_FREE(syslog_free, struct agent_member, parts.syslog, agent_syslog_free)
AGENT_PART_FREE(directory_free, struct agent_member, parts.directory, agent_directory_free)
AGENT_PART_FREE(acme_free, struct agent_member, parts.acme, agent_acme_free)
AGENT_PART_FREE(notify_free, struct agent_member, parts.notify, agent_notify_free)
AGENT_PART_FREE(snapshot_times_free, struct agent_member, parts.snapshot_times, agent_snapshot_schedule_free)
AGENT_PART_FREE(standby_free, struct agent_member, parts.standby, agent_standby_free)
AGENT_PART_FREE(balance_free, struct agent_member, parts.balance, agent_balance_free)
AGENT_PART_FREE(packets_free, struct agent_member, parts.packets, agent_mtu_free)
AGENT_PART_FREE(move_free, struct agent_member, move, agent_move_free)
AGENT_PART_FREE(usb_free, struct agent_member, usb, agent_usb_free)
AGENT_PART_FREE(repairs_free, struct agent_member, repairs, agent_repairs_free)
AGENT_PART_FREE(replica_moves_free, struct agent_member, replica_moves, agent_replica_moves_free)
AGENT_PART_FREE(pool_moves_free, struct agent_member, pool_moves, agent_pool_moves_free)
AGENT_PART_FREE(health_free, struct agent_member, health, agent_health_free)
AGENT_PART_FREE(bridges_free, struct agent_member, bridges, agent_bridges_free)
AGENT_PART_FREE(reach_free, struct agent_member, reach, agent_reach_free)
AGENT_PART_FREE(host_files_free, struct agent_member, host_files, agent_host_files_free)
AGENT_PART_FREE(uplinks_free, struct agent_member, uplinks, agent_uplinks_free)
AGENT_PART_FREE(ups_free, struct agent_member, parts.ups, agent_ups_free)
AGENT_PART_FREE(ipsec_free, struct agent_member, ipsec, agent_ipsec_free)
AGENT_PART_FREE(requests_free, struct agent_member, requests, agent_requests_free)

static const struct agent_part all_parts[] = {
    /* made, begins, ends, freed: down in this order, and up again */
    {NULL, keys_start, NULL, keys_free},
    {NULL, move_start, NULL, NULL}, /* before others can reach this host */
    {raft_create, raft_start, raft_close, raft_free},
    {peers_create, peers_start, peers_close, peers_free},
    {secrets_create, NULL, NULL, secrets_free},
    {leader_create, NULL, leader_close, leader_free},
    {voters_create, NULL, NULL, voters_free},
    {reads_create, NULL, NULL, NULL},
    {proposals_create, NULL, NULL, NULL},
    {paths_create, paths_start, paths_close, paths_free},
    {host_create, host_start, host_close, host_free},
    {links_create, links_start, links_close, links_free},
    {figures_create, NULL, NULL, figures_free},
    {history_create, history_start, history_close, history_free},
    {audit_create, NULL, audit_close, audit_free},
    {syslog_create, NULL, syslog_close, syslog_free},
    {directory_create, NULL, directory_close, directory_free},
    {acme_create, NULL, acme_close, acme_free},
    {notify_create, NULL, notify_close, notify_free},
    {snapshot_times_create, NULL, NULL, snapshot_times_free},
    {balance_create, NULL, NULL, balance_free},
    {standby_create, NULL, standby_close, standby_free},
    {packets_create, NULL, packets_close, packets_free},
    {move_create, NULL, move_close, move_free},
    {usb_create, usb_start, usb_close, usb_free},
    {repairs_create, NULL, repairs_close, repairs_free},
    {replica_moves_create, NULL, replica_moves_close, replica_moves_free},
    {pool_moves_create, NULL, pool_moves_close, pool_moves_free},
    {health_create, health_start, health_close, health_free},
    {bridges_create, bridges_start, bridges_close, bridges_free},
    {reach_create, reach_start, reach_close, reach_free},
    {host_files_create, host_files_start, host_files_close, host_files_free},
    {uplinks_create, uplinks_start, uplinks_close, uplinks_free},
    {ups_create, ups_start, ups_close, ups_free},
    {ipsec_create, ipsec_start, ipsec_close, ipsec_free},
    {requests_create, NULL, requests_close, requests_free},
    {NULL, NULL, NULL, reads_free}, /* who still waits gets an answer, while all are there */
    {NULL, NULL, NULL, proposals_free},
};

/* ---- its life ---- */

int agent_member_create(const struct agent_member_config *config, struct agent_member **ret_member, struct error *err)
{
    struct agent_member *member = calloc(1, sizeof(*member));
    if (member == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    const Drover__HostIdentity *identity = config->identity;
    member->config = *config;
    member->context = (struct member_context){
        .loop = config->loop,
        .log = config->log,
        .config = config->config,
        .turn = config->turn,
        .time = &member->time,
        .identity = identity,
        .self = {.cluster_id = identity->cluster_id,
                 .host_id = identity->host_id,
                 .boot_id = config->boot_id,
                 .incarnation = member->incarnation,
                 .address = identity->address,
                 .generation = identity->generation,
                 .admits = self_admits,
                 .owner = member},
        .failed = config->failed,
        .outdated = config->outdated,
        .owner = config->owner,
    };
    member->parts.context = &member->context;
    int rv = timing_from_lease(identity->lease_ms, &member->context.timing, err);
    if (rv != 0) {
        free(member);
        return rv;
    }
    rv = secret_ring_load(&member->ring, config->dir, err);
    if (rv != 0) {
        free(member);
        return rv;
    }
    member->context.secrets = &member->ring;
    rv = cluster_state_create(&member->context.state);
    rv = rv != 0 ? rv : cluster_state_create(&member->context.known);
    rv = rv != 0 ? rv : id_random_text(member->incarnation);
    rv = rv != 0 ? rv : agent_parts_create(&member->all, all_parts, sizeof(all_parts) / sizeof(all_parts[0]), member);
    if (rv != 0) {
        agent_member_free(member);
        return error_set(err, rv, "cannot initialize droverd: %s", err_text(rv));
    }
    member->trouble = (struct agent_alerts){
        .leader = member->parts.leader, .figures = member->parts.figures, .propose = member->parts.propose};
    member->parts.quorum = &member->quorum;
    *ret_member = member;
    return 0;
}

void agent_member_free(struct agent_member *member)
{
    if (member == NULL) {
        return;
    }
    agent_reboot_done(&member->reboot);
    agent_parts_free(&member->all);
    cluster_state_free(member->context.state);
    cluster_state_free(member->context.known);
    explicit_bzero(&member->ring, sizeof(member->ring));
    free(member);
}

int agent_member_start(struct agent_member *member, bool bootstrap, struct error *err)
{
    const struct member_context *context = &member->context;
    member->bootstraps = bootstrap;
    int rv = agent_parts_start(&member->all, err);
    if (rv != 0) {
        return rv;
    }
    member->context.active = true;
    log_notice(context->log, "member of cluster=%s as host=%" PRIu64 " name=%s address=%s lease_ms=%u",
               context->self.cluster_id, context->self.host_id, context->identity->name, context->self.address,
               context->timing.lease_ms);
    agent_turn_wake(context->turn);
    return 0;
}

void agent_member_stop(struct agent_member *member, void (*stopped)(void *owner), void *owner)
{
    member->context.active = false;
    agent_parts_close(&member->all, stopped, owner);
}

/* ---- with the time ---- */

static void forget_known(struct agent_member *member)
{
    struct member_context *context = &member->context;
    if (context->known != NULL &&
        cluster_state_applied_index(context->state) >= cluster_state_applied_index(context->known)) {
        cluster_state_free(context->known);
        context->known = NULL;
    }
}

/* Each looks at the clock anew: what the one before has done (that this host leads, say)
 * is noted with a later time than any that was read before it. */
uint32_t agent_member_tick(struct agent_member *member)
{
    const struct agent_member_parts *parts = &member->parts;
    if (agent_voters_removed(member->parts.voters) || member->leaving) {
        member->leaving = true;
        member->left = agent_host_leave(parts->host) && agent_ipsec_leave(member->ipsec);
        return LEAVE_LOOK_MS;
    }
    uint32_t wait_ms = agent_leader_look(parts->leader);
    forget_known(member);
    wait_ms = agent_turn_sooner(wait_ms, agent_reads_tick(parts->reads, agent_leader_leads(parts->leader)));
    wait_ms = agent_turn_sooner(
        wait_ms, agent_voters_tick(member->parts.voters, agent_leader_leads(parts->leader), clock_now_ms()));
    wait_ms = agent_turn_sooner(wait_ms, agent_secrets_tick(member->secrets, agent_leader_leads(parts->leader)));
    wait_ms = agent_turn_sooner(wait_ms, agent_host_tick(parts->host));
    /* DR transfers learn of a lost block before a repair marks it. */
    wait_ms = agent_turn_sooner(
        wait_ms, agent_standby_tick(parts->standby, agent_leader_controller(parts->leader), member->repairs));
    wait_ms = agent_turn_sooner(wait_ms, agent_repairs_tick(member->repairs));
    wait_ms = agent_turn_sooner(wait_ms, agent_replica_moves_tick(member->replica_moves));
    wait_ms = agent_turn_sooner(wait_ms, agent_pool_moves_tick(member->pool_moves));
    wait_ms = agent_turn_sooner(wait_ms, agent_leader_decide(parts->leader));
    wait_ms = agent_turn_sooner(wait_ms, agent_metrics_tick(parts->figures));
    wait_ms = agent_turn_sooner(wait_ms, agent_history_tick(parts->history));
    wait_ms = agent_turn_sooner(wait_ms, agent_audit_tick(parts->audit));
    const struct agent_status_parts status = {parts->context, parts->leader, parts->voters, parts->peers};
    wait_ms = agent_turn_sooner(wait_ms,
                                agent_notify_tick(parts->notify, &status, agent_raft_leader(parts->raft, NULL) != 0));
    wait_ms = agent_turn_sooner(wait_ms, agent_directory_tick(parts->directory, agent_leader_leads(parts->leader)));
    wait_ms = agent_turn_sooner(wait_ms, agent_acme_tick(parts->acme));
    wait_ms = agent_turn_sooner(wait_ms, agent_syslog_tick(parts->syslog, agent_leader_leads(parts->leader)));
    wait_ms = agent_turn_sooner(
        wait_ms, agent_snapshot_schedule_tick(parts->snapshot_times, agent_leader_controller(parts->leader)));
    wait_ms = agent_turn_sooner(wait_ms, agent_leader_relieve(parts->leader, agent_metrics_load(parts->figures)));
    wait_ms = agent_turn_sooner(wait_ms, agent_balance_tick(parts->balance, agent_leader_controller(parts->leader)));
    wait_ms = agent_turn_sooner(wait_ms, agent_alerts_tick(&member->trouble, &member->context));
    const struct agent_quorum_parts watched = {parts->context, parts->raft, parts->peers, parts->leader,
                                               parts->propose};
    wait_ms = agent_turn_sooner(wait_ms, agent_quorum_tick(&member->quorum, &watched));
    wait_ms = agent_turn_sooner(wait_ms, agent_mtu_tick(parts->packets));
    wait_ms = agent_turn_sooner(wait_ms, agent_reboot_tick(&member->reboot, parts->context, parts->propose));
    /* After the decisions: what they ask for goes out in this turn. */
    return agent_turn_sooner(wait_ms, propose_tick(parts->propose, clock_now_ms()));
}

void agent_member_leave(struct agent_member *member)
{
    member->leaving = true;
}

bool agent_member_removed(const struct agent_member *member)
{
    return member->left;
}

const struct agent_member_parts *agent_member_parts(const struct agent_member *member)
{
    return &member->parts;
}
