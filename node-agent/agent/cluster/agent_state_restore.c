/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/raft/state_restore.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/cluster/agent_state_restore.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "node-agent/agent/host/agent_address.h"
#include "node-agent/agent/cluster/agent_cluster.h"
#include "node-agent/agent/cluster/agent_init_join.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/agent_waiter.h"
#include "node-agent/config/config.h"
#include "node-agent/peers/dial.h"
#include "node-agent/peers/tls/pki.h"
#include "node-agent/state_dir.h"
#include "node-agent/vmms/vmm_folder.h"

#define PROBE_MS   4000u /* for another host to answer */
#define RESTORE_MS 60000u
#define LOOK_MS    100u
#define PORT_SIZE  8u

/* Looks whether an agent answers where a host was. */
struct probe {
    struct agent_state_restore *restore;
    uint64_t host_id;
    char last_ip_address[LIMIT_ADDRESS_SIZE]; /* IP:PORT at which its name last led to it; may be empty */
    uv_getaddrinfo_t resolve;
    bool resolving;
    struct dial *dial;
    bool answers;
};

struct agent_state_restore {
    struct agent_init_join_config config;
    struct agent_turn *turn;
    struct agent_waiter waiter;
    struct cluster_state *state; /* from the backup; NULL: nothing is under way */
    Drover__HostBackup *host;
    struct probe probes[LIMIT_HOSTS];
    size_t probe_count;
    uint64_t probe_end_ms;
    bool entered; /* the cluster goes on; its lost hosts are still to be told */
    bool closed;
};

int agent_state_restore_create(const struct agent_init_join_config *config, struct agent_turn *turn,
                         struct agent_state_restore **ret_restore)
{
    struct agent_state_restore *restore = calloc(1, sizeof(*restore));
    if (restore == NULL) {
        return -ENOMEM;
    }
    restore->config = *config;
    restore->turn = turn;
    *ret_restore = restore;
    return 0;
}

static void forget(struct agent_state_restore *restore)
{
    cluster_state_free(restore->state);
    restore->state = NULL;
    if (restore->host != NULL) {
        drover__host_backup__free_unpacked(restore->host, NULL);
        restore->host = NULL;
    }
}

static void stop_probes(struct agent_state_restore *restore)
{
    for (size_t i = 0; i < restore->probe_count; i++) {
        struct probe *probe = &restore->probes[i];
        if (probe->resolving) {
            (void)uv_cancel((uv_req_t *)&probe->resolve); /* it calls back in any case */
        }
        if (probe->dial != NULL) {
            dial_cancel(probe->dial);
        }
    }
}

void agent_state_restore_close(struct agent_state_restore *restore)
{
    restore->closed = true;
    stop_probes(restore);
    agent_waiter_end(&restore->waiter, DROVER_ECANCELLED, "droverd is stopping", 0);
}

void agent_state_restore_free(struct agent_state_restore *restore)
{
    if (restore != NULL) {
        forget(restore);
        free(restore);
    }
}

/* ---- the backup of this host ------------------------------------------------------- */

int agent_state_restore_backup(const struct agent_state_restore *restore, struct buffer *out, struct error *err)
{
    return state_dir_pack_host(restore->config.dir->path, agent_cluster_identity(restore->config.cluster), out, err);
}

/* ---- does another host answer? ----------------------------------------------------- */

static void on_connected(void *owner, int fd)
{
    struct probe *probe = owner;
    if (fd >= 0) {
        probe->answers = true;
        (void)close(fd); /* it was only asked whether there is one */
    }
}

static void on_gone(void *owner)
{
    ((struct probe *)owner)->dial = NULL;
}

static const struct dial_ops dial_ops = {.connected = on_connected, .gone = on_gone};

static int split_address(const char *address, char name[LIMIT_ADDRESS_SIZE], char port_text[PORT_SIZE], struct error *err)
{
    unsigned port = 0;
    int rv = config_split_address(address, CONFIG_PEER_PORT_DEFAULT, name, &port, err);
    (void)snprintf(port_text, PORT_SIZE, "%u", port % 65536);
    return rv;
}

static struct addrinfo *last_ip_address(const struct probe *probe)
{
    char name[LIMIT_ADDRESS_SIZE], port_text[PORT_SIZE];
    struct error err = {0};
    bool known = probe->last_ip_address[0] != '\0' && split_address(probe->last_ip_address, name, port_text, &err) == 0;
    return known ? dial_ip_address(name, port_text) : NULL;
}

/* A failed lookup says nothing about the host. However long the lookup took, the host gets its full time to respond. */
static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *addresses)
{
    struct probe *probe = request->data;
    struct agent_state_restore *restore = probe->restore;
    probe->resolving = false;
    if (status != 0) {
        addresses = last_ip_address(probe);
    }
    if (addresses == NULL || restore->closed || restore->state == NULL ||
        dial_start(restore->config.loop, addresses, &dial_ops, probe, &probe->dial) != 0) {
        uv_freeaddrinfo(addresses);
        return;
    }
    restore->probe_end_ms = clock_now_ms() + PROBE_MS;
}

static int start_probe(struct agent_state_restore *restore, const Drover__HostRecord *host, struct error *err)
{
    char name[LIMIT_ADDRESS_SIZE], port_text[PORT_SIZE];
    int rv = split_address(host->address, name, port_text, err);
    if (rv != 0) {
        return rv;
    }
    struct probe *probe = &restore->probes[restore->probe_count++];
    *probe = (struct probe){.restore = restore, .host_id = host->host_id};
    const Drover__HostIdentity *identity = restore->host->identity;
    for (size_t i = 0; i < identity->n_hosts; i++) {
        if (identity->hosts[i]->host_id == host->host_id) {
            (void)snprintf(probe->last_ip_address, sizeof(probe->last_ip_address), "%s", identity->hosts[i]->reached);
        }
    }
    probe->resolve.data = probe;
    struct addrinfo *ip_address = dial_ip_address(name, port_text);
    if (ip_address != NULL) {
        on_resolved(&probe->resolve, 0, ip_address);
        return 0;
    }
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    probe->resolving =
        uv_getaddrinfo(restore->config.loop, &probe->resolve, on_resolved, name, port_text, &hints) == 0;
    return 0;
}

static bool probes_done(struct agent_state_restore *restore, uint64_t now_ms)
{
    bool busy = false;
    for (size_t i = 0; i < restore->probe_count; i++) {
        busy = busy || restore->probes[i].resolving || restore->probes[i].dial != NULL;
    }
    if (busy && now_ms >= restore->probe_end_ms) {
        stop_probes(restore);
    }
    return !busy;
}

/* ---- restoring --------------------------------------------------------------------- */

/* All others must be named: each of them might run VMs, or be a cluster that nobody thought
 * of. */
static int check_named(const struct agent_state_restore *restore, const struct api_restore *order,
                       struct error *err)
{
    const Drover__ClusterState *view = cluster_state_view(restore->state);
    for (size_t k = 0; k < order->off_count; k++) {
        const Drover__HostRecord *host = cluster_state_host_by_name(restore->state, order->off[k]);
        if (host == NULL || host->host_id == restore->host->identity->host_id) {
            return error_set(err, DROVER_EBADINPUT, "'%.63s' is %s", order->off[k],
                             host == NULL ? "not a host in this backup"
                                          : "the host that is being restored here: do not list it");
        }
    }
    for (size_t i = 0; i < view->n_hosts; i++) {
        bool named = view->hosts[i]->host_id == restore->host->identity->host_id;
        for (size_t k = 0; k < order->off_count; k++) {
            named = named || strcmp(order->off[k], view->hosts[i]->name) == 0;
        }
        if (!named) {
            return error_set(err, DROVER_EWRONGSTATE,
                             "the cluster also had a host '%s': make sure that it is powered off and stays off, then "
                             "add --confirm-off %s",
                             view->hosts[i]->name, view->hosts[i]->name);
        }
    }
    return 0;
}

static int check_place(const struct agent_state_restore *restore, struct error *err)
{
    const Drover__HostIdentity *identity = restore->host->identity;
    if (cluster_state_host(restore->state, identity->host_id) == NULL ||
        strcmp(cluster_state_view(restore->state)->cluster_id, identity->cluster_id) != 0) {
        return error_set(err, DROVER_EMALFORMED, "this backup is damaged: its parts belong to different clusters");
    }
    if (vmm_folder_any(restore->config.config->run_dir)) {
        return error_set(err, DROVER_EINUSE, "VMs may still be running on this host: reboot it, then try again");
    }
    struct error address = {0};
    if (agent_address_check(restore->config.config->listen, identity->address, &address) != 0) {
        return error_set(err, DROVER_EBADINPUT,
                         "this host is restored as '%s', which requires the address %s: configure that address first",
                         identity->name, identity->address);
    }
    return 0;
}

int agent_state_restore_start(struct agent_state_restore *restore, const struct api_restore *order, api_done done,
                        void *request, struct error *err)
{
    if (restore->waiter.done != NULL || restore->state != NULL) {
        return error_set(err, -EBUSY, "this operation is already in progress: wait until it has finished");
    }
    if (agent_cluster_phase(restore->config.cluster) != AGENT_PHASE_ALONE) {
        return error_set(
            err, DROVER_EWRONGSTATE,
            "cannot restore a cluster state on a host that is in a cluster: use a host that is not a member");
    }
    restore->host = drover__host_backup__unpack(NULL, order->host_size, order->host);
    if (restore->host == NULL || restore->host->identity == NULL) {
        forget(restore);
        return error_set(err, DROVER_EMALFORMED, "this backup is damaged");
    }
    int rv = state_restore_load(order->state, order->state_size, &restore->state, err);
    rv = rv != 0 ? rv : check_place(restore, err);
    rv = rv != 0 ? rv : check_named(restore, order, err);
    restore->probe_count = 0;
    const Drover__ClusterState *view = rv == 0 ? cluster_state_view(restore->state) : NULL;
    for (size_t i = 0; rv == 0 && i < view->n_hosts; i++) {
        if (view->hosts[i]->host_id != restore->host->identity->host_id) {
            rv = start_probe(restore, view->hosts[i], err);
        }
    }
    if (rv != 0) {
        stop_probes(restore);
        forget(restore);
        return rv;
    }
    restore->entered = false;
    restore->probe_end_ms = clock_now_ms() + PROBE_MS;
    restore->waiter = (struct agent_waiter){
        .done = done, .request = request, .deadline_ms = clock_now_ms() + RESTORE_MS};
    agent_turn_wake(restore->turn);
    return 0;
}

static int write_data(const struct agent_state_restore *restore, const char *name, const ProtobufCBinaryData *data,
                      struct error *err)
{
    return state_dir_write(restore->config.dir, name, data->data, data->len, err);
}

/* As after 'drover cluster recover': hosts that come back meanwhile find a later generation. */
static int write_folder(struct agent_state_restore *restore, struct error *err)
{
    const struct state_dir *dir = restore->config.dir;
    const Drover__ClusterState *view = cluster_state_view(restore->state);
    Drover__HostIdentity identity = *restore->host->identity;
    uint64_t lost[LIMIT_HOSTS];
    for (size_t i = 0; i < restore->probe_count; i++) {
        lost[i] = restore->probes[i].host_id;
    }
    identity.generation++;
    identity.lost_hosts = lost;
    identity.n_lost_hosts = restore->probe_count;
    int rv = write_data(restore, STATE_DIR_CA, &view->ca_certificate_pem, err);
    rv = rv != 0 ? rv : write_data(restore, STATE_DIR_KEY, &restore->host->key_pem, err);
    rv = rv != 0 ? rv : write_data(restore, STATE_DIR_CERTIFICATE, &restore->host->certificate_pem, err);
    rv = rv != 0 ? rv : state_dir_make_raft(dir, err);
    rv = rv != 0 ? rv
                 : state_restore_write(dir->raft_path, restore->state, identity.host_id, identity.address, err);
    /* Last: with it, this host is a member. */
    return rv != 0 ? rv : state_dir_save_identity(dir, &identity, err);
}

static void enter(struct agent_state_restore *restore)
{
    struct error err = {0};
    for (size_t i = 0; i < restore->probe_count; i++) {
        const struct probe *probe = &restore->probes[i];
        const Drover__HostRecord *host = cluster_state_host(restore->state, probe->host_id);
        if (probe->answers) {
            (void)error_set(&err, DROVER_EWRONGSTATE,
                            "'%s' is responding at %s, so it is not powered off. If its cluster is working, join this "
                            "host to it with a token",
                            host->name, host->address);
        }
    }
    bool begun = err.code == 0 && agent_cluster_phase(restore->config.cluster) == AGENT_PHASE_ALONE;
    if (begun) {
        agent_cluster_form(restore->config.cluster);
    } else if (err.code == 0) {
        (void)error_set(&err, DROVER_EWRONGSTATE, "this host has just joined a cluster");
    }
    if (begun && write_folder(restore, &err) == 0 &&
        agent_cluster_enter(restore->config.cluster, false, &err) == 0) {
        log_notice(restore->config.log, "the cluster was restored from a backup: this host is its only voter");
        agent_cluster_formed(restore->config.cluster);
        restore->entered = true;
    } else if (begun) {
        agent_cluster_give_up(restore->config.cluster);
    }
    forget(restore);
    if (err.code != 0) {
        agent_waiter_end(&restore->waiter, err.code, err.text, 0);
    }
}

uint32_t agent_state_restore_tick(struct agent_state_restore *restore)
{
    uint64_t now_ms = clock_now_ms();
    if (restore->state != NULL) {
        if (probes_done(restore, now_ms)) {
            enter(restore);
        }
        return LOOK_MS;
    }
    if (restore->waiter.done == NULL || !restore->entered) {
        return UINT32_MAX;
    }
    const Drover__HostIdentity *identity = agent_cluster_identity(restore->config.cluster);
    const Drover__ClusterState *view = cluster_state_view(agent_cluster_state(restore->config.cluster));
    if (identity != NULL && identity->n_lost_hosts == 0 && view->version != 0) {
        agent_waiter_end(&restore->waiter, 0, "", identity->host_id);
    } else if (now_ms >= restore->waiter.deadline_ms) {
        agent_waiter_end(&restore->waiter, DROVER_ETIMEDOUT2,
                         "the cluster state is restored, but this host is not the leader yet: the restore continues in "
                         "the background, see 'drover cluster status'",
                         0);
    }
    return LOOK_MS;
}
