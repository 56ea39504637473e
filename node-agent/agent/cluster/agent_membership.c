/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/cluster/agent_membership.h"

#include <string.h>

#define ASK_MS 200u /* shorter than the pause after which a refused host dials again */

static bool same_key(const ProtobufCBinaryData *known, const uint8_t *key_sha256)
{
    return known->len == PKI_SHA256_SIZE && memcmp(known->data, key_sha256, PKI_SHA256_SIZE) == 0;
}

static bool newer(const struct agent_membership_seen *seen, uint64_t host_id)
{
    return cluster_state_host(seen->state, host_id) == NULL && cluster_state_admits(seen->state, host_id, NULL);
}

/* Release 5823d9b noted neither keys, nor hosts that joined later, nor which log entries are committed. Until such a
 * host has a state, the CA's signature is all that it has. */
static bool knows_no_key(const struct agent_membership_seen *seen)
{
    for (size_t i = 0; i < seen->identity->n_hosts; i++) {
        if (seen->identity->hosts[i]->key_sha256.len > 0) {
            return false;
        }
    }
    return cluster_state_view(seen->state)->version == 0 &&
           (seen->known == NULL || cluster_state_view(seen->known)->version == 0);
}

bool agent_membership_admits(const struct agent_membership *vouch, const struct agent_membership_seen *seen, uint64_t host_id,
                        const uint8_t *key_sha256)
{
    if (key_sha256 == NULL || !newer(seen, host_id) || cluster_state_admits(seen->state, host_id, key_sha256)) {
        return cluster_state_admits(seen->state, host_id, key_sha256);
    }
    if (knows_no_key(seen)) {
        return true;
    }
    /* A cluster below level 2 has recorded no keys, so no member could vouch for one. */
    if (seen->known != NULL && cluster_state_admits(seen->known, host_id, key_sha256)) {
        return true;
    }
    for (size_t i = 0; i < seen->identity->n_hosts; i++) {
        const Drover__KnownHost *host = seen->identity->hosts[i];
        /* Older releases noted no keys: the first look at the state does. */
        if (host->host_id == host_id && (host->key_sha256.len == 0 || same_key(&host->key_sha256, key_sha256))) {
            return true;
        }
    }
    for (unsigned i = 0; i < LIMIT_HOSTS; i++) {
        if (vouch->hosts[i].host_id == host_id && memcmp(vouch->hosts[i].key_sha256, key_sha256, PKI_SHA256_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

bool agent_membership_ask(struct agent_membership *vouch, const struct agent_membership_seen *seen, uint64_t host_id, uint64_t now_ms)
{
    if (!newer(seen, host_id) || (vouch->asked_ms != 0 && now_ms - vouch->asked_ms < ASK_MS)) {
        return false;
    }
    vouch->asked_ms = now_ms;
    return true;
}

void agent_membership_note(struct agent_membership *vouch, const Drover__PeerMembers *members)
{
    for (size_t i = 0; i < members->n_hosts; i++) {
        const Drover__KnownHost *host = members->hosts[i];
        unsigned place = vouch->next;
        if (host->host_id == 0 || host->key_sha256.len != PKI_SHA256_SIZE) {
            continue;
        }
        for (unsigned j = 0; j < LIMIT_HOSTS; j++) {
            place = vouch->hosts[j].host_id == host->host_id ? j : place;
        }
        vouch->next = place == vouch->next ? (vouch->next + 1) % LIMIT_HOSTS : vouch->next;
        vouch->hosts[place].host_id = host->host_id;
        memcpy(vouch->hosts[place].key_sha256, host->key_sha256.data, PKI_SHA256_SIZE);
    }
}

size_t agent_membership_answer(const struct cluster_state *state, Drover__KnownHost ret_hosts[LIMIT_HOSTS])
{
    const Drover__ClusterState *view = cluster_state_view(state);
    size_t count = 0;
    for (size_t i = 0; i < view->n_hosts && count < LIMIT_HOSTS; i++) {
        if (view->hosts[i]->key_sha256.len == PKI_SHA256_SIZE) {
            drover__known_host__init(&ret_hosts[count]);
            ret_hosts[count].host_id = view->hosts[i]->host_id;
            ret_hosts[count++].key_sha256 = view->hosts[i]->key_sha256;
        }
    }
    return count;
}
