/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/cluster/agent_known_hosts.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node-agent/peers/address_book.h"
#include "node-agent/state_dir.h"

static const Drover__KnownHost *find(const Drover__HostIdentity *identity,
                                     uint64_t host_id)
{
    for (size_t i = 0; i < identity->n_hosts; i++) {
        if (identity->hosts[i]->host_id == host_id) {
            return identity->hosts[i];
        }
    }
    return NULL;
}

static bool same(const Drover__HostIdentity *identity, const Drover__ClusterState *view)
{
    size_t others = 0;
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        if (host->host_id == identity->host_id) {
            continue;
        }
        const Drover__KnownHost *known = find(identity, host->host_id);
        if (known == NULL || strcmp(known->address, host->address) != 0 ||
            known->key_sha256.len != host->key_sha256.len ||
            (host->key_sha256.len > 0 &&
             memcmp(known->key_sha256.data, host->key_sha256.data, host->key_sha256.len) != 0)) {
            return false;
        }
        others++;
    }
    return others == identity->n_hosts;
}

static void free_hosts(Drover__KnownHost **hosts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        drover__known_host__free_unpacked(hosts[i], NULL);
    }
    free(hosts);
}

static Drover__KnownHost *known_host(const Drover__HostRecord *host)
{
    Drover__KnownHost *known = malloc(sizeof(*known));
    if (known == NULL) {
        return NULL;
    }
    drover__known_host__init(known);
    known->host_id = host->host_id;
    known->address = strdup(host->address);
    known->key_sha256.data = malloc(host->key_sha256.len + 1);
    if (known->address == NULL || known->key_sha256.data == NULL) {
        drover__known_host__free_unpacked(known, NULL);
        return NULL;
    }
    known->key_sha256.len = host->key_sha256.len;
    if (known->key_sha256.len > 0) {
        memcpy(known->key_sha256.data, host->key_sha256.data, known->key_sha256.len);
    }
    return known;
}

int agent_known_hosts_follow(Drover__HostIdentity *identity, const struct cluster_state *state,
                       const struct state_dir *dir, struct error *err)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    int rv = state_dir_poll_save(dir, err);
    if (rv != 0) {
        return rv == -EINPROGRESS ? 0 : rv; /* a later call sees the change */
    }
    if (view->version == 0 || cluster_state_host(state, identity->host_id) == NULL ||
        same(identity, view)) {
        return 0;
    }
    Drover__KnownHost **hosts = calloc(view->n_hosts, sizeof(Drover__KnownHost *));
    size_t count = 0;
    for (size_t i = 0; hosts != NULL && i < view->n_hosts; i++) {
        if (view->hosts[i]->host_id != identity->host_id) {
            hosts[count] = known_host(view->hosts[i]);
            if (hosts[count] == NULL) {
                break;
            }
            count++;
        }
    }
    if (count + 1 != view->n_hosts) {
        free_hosts(hosts, count);
        return error_set(err, -ENOMEM, "out of memory");
    }
    free_hosts(identity->hosts, identity->n_hosts);
    identity->hosts = hosts;
    identity->n_hosts = count;
    return state_dir_start_save(dir, identity, err);
}

int agent_known_hosts_note(Drover__HostIdentity *identity, const struct address_book *book, const struct state_dir *dir,
                     struct error *err)
{
    int rv = state_dir_poll_save(dir, err);
    if (rv != 0) {
        return rv == -EINPROGRESS ? 0 : rv; /* a later call sees the change */
    }
    bool changed = false;
    for (size_t i = 0; i < identity->n_hosts; i++) {
        Drover__KnownHost *known = identity->hosts[i];
        const struct address_book_host *host = address_book_find(book, known->host_id);
        if (host == NULL || host->reached[0] == '\0') {
            continue;
        }
        const char *reached = strcmp(host->reached, known->address) == 0 ? "" : host->reached;
        if (strcmp(known->reached, reached) != 0) {
            char *copy = strdup(reached);
            if (copy == NULL) {
                return error_set(err, -ENOMEM, "out of memory");
            }
            if (known->reached != protobuf_c_empty_string) {
                free(known->reached);
            }
            known->reached = copy;
            changed = true;
        }
    }
    return changed ? state_dir_start_save(dir, identity, err) : 0;
}
