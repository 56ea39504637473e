/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/raft/raft_node.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/auth/secrets.h"
#include "node-agent/agent/auth/agent_secrets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_raft.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/secret_ring.h"
#include "proto/frame.h"

#define AGAIN_MS    1000u /* until others are asked again, or given the key */
#define CONFLICT_MS 100u  /* after other commands came in between */
#define LOOK_MS     5000u /* for what was on its way while the key was new */
#define LOOKS       2u
#define PUSHES      2u    /* raft keeps two snapshots */
#define ASKS_QUIET  30u
#define SEAL_MOST   256u  /* by one command */
#define SHA256_SIZE 32u

struct agent_secrets {
    struct agent_secrets_config config;
    uint64_t has_ids[2 * LIMIT_HOSTS]; /* hosts that have said that they have the key; 0: unused */
    uint64_t again_ms;
    unsigned asked;       /* others for the key, in vain */
    bool sealing;         /* a command is under way */
    unsigned clean_looks; /* of this host's, while it leads: nothing was plain */
    unsigned pushes;      /* empty orders that are still to come, so that what was plain leaves all disks and raft's log */
};

int agent_secrets_create(const struct agent_secrets_config *config, struct agent_secrets **ret_secrets)
{
    struct agent_secrets *secrets = calloc(1, sizeof(*secrets));
    if (secrets == NULL) {
        return -ENOMEM;
    }
    secrets->config = *config;
    *ret_secrets = secrets;
    return 0;
}

void agent_secrets_free(struct agent_secrets *secrets)
{
    free(secrets);
}

static const Drover__ClusterState *view_of(const struct agent_secrets *secrets)
{
    return cluster_state_view(secrets->config.context->state);
}

/* ---- the key goes from full host to full host ---- */

/* Its certificate has the key that the state has of it: the connection was judged by that. */
static bool is_full(const struct agent_secrets *secrets, uint64_t host_id)
{
    const Drover__HostRecord *host = cluster_state_host(secrets->config.context->state, host_id);
    return host != NULL && !host->witness && host->key_sha256.len == SHA256_SIZE;
}

static void tell(const struct agent_secrets *secrets, uint64_t host_id, Drover__SecretsKey *word)
{
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_SECRETS_KEY;
    message.secrets_key = word;
    if (is_full(secrets, host_id)) {
        (void)agent_peers_send(secrets->config.peers, host_id, &message); /* said again */
    }
}

static void give_key(const struct agent_secrets *secrets, uint64_t host_id, const uint8_t *key)
{
    Drover__SecretsKey word = DROVER__SECRETS_KEY__INIT;
    word.key = (ProtobufCBinaryData){.len = SECRET_KEY_SIZE, .data = (uint8_t *)(uintptr_t)key};
    tell(secrets, host_id, &word);
}

static void ask_for_key(const struct agent_secrets *secrets)
{
    const Drover__ClusterState *view = view_of(secrets);
    Drover__SecretsKey word = DROVER__SECRETS_KEY__INIT;
    word.ask_sha256 = view->secrets_key_sha256;
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (view->hosts[i]->host_id != secrets->config.context->self.host_id) {
            tell(secrets, view->hosts[i]->host_id, &word);
        }
    }
}

/* One that all use, or that the leader wants all to have before they do. */
static void take_key(struct agent_secrets *secrets, uint64_t host_id, const ProtobufCBinaryData *key)
{
    const struct agent_secrets_config *config = &secrets->config;
    const ProtobufCBinaryData *used = &view_of(secrets)->secrets_key_sha256;
    struct error err = {0};
    uint8_t sha256[SHA256_SIZE];
    if (key->len != SECRET_KEY_SIZE) {
        return;
    }
    secret_key_sha256(key->data, sha256);
    bool wanted = used->len != 0 ? memcmp(used->data, sha256, SHA256_SIZE) == 0 : agent_raft_leader(config->raft, NULL) == host_id;
    if (wanted && secret_ring_find(config->ring, sha256, SHA256_SIZE) == NULL) {
        if (secret_ring_add(config->ring, config->dir, key->data, &err) != 0) {
            log_warn(config->context->log, "%s", err.text);
            return;
        }
        memset(secrets->has_ids, 0, sizeof(secrets->has_ids)); /* they had the one before */
        log_info(config->context->log, "received the key for the cluster secrets");
    }
    if (wanted) {
        Drover__SecretsKey word = DROVER__SECRETS_KEY__INIT;
        word.has_sha256 = (ProtobufCBinaryData){.len = SHA256_SIZE, .data = sha256};
        tell(secrets, host_id, &word);
    }
}

static bool has_key(const struct agent_secrets *secrets, uint64_t host_id)
{
    for (unsigned i = 0; i < 2 * LIMIT_HOSTS; i++) {
        if (secrets->has_ids[i] == host_id) {
            return true;
        }
    }
    return false;
}

static void note_has(struct agent_secrets *secrets, uint64_t host_id, const ProtobufCBinaryData *sha256)
{
    const struct secret_ring *ring = secrets->config.ring;
    if (ring->count == 0 || secret_ring_find(ring, sha256->data, sha256->len) != ring->keys[0] || has_key(secrets, host_id)) {
        return;
    }
    for (unsigned i = 0; i < 2 * LIMIT_HOSTS; i++) {
        if (secrets->has_ids[i] == 0) {
            secrets->has_ids[i] = host_id;
            break;
        }
    }
    secrets->again_ms = 0;
}

void agent_secrets_received(struct agent_secrets *secrets, uint64_t host_id, const Drover__SecretsKey *message)
{
    const struct secret_ring *ring = secrets->config.ring;
    if (secrets->config.context->identity->witness || !is_full(secrets, host_id)) {
        return;
    }
    if (message->key.len > 0) {
        take_key(secrets, host_id, &message->key);
    } else if (message->has_sha256.len > 0) {
        note_has(secrets, host_id, &message->has_sha256);
    } else {
        const uint8_t *key = secret_ring_find(ring, message->ask_sha256.data, message->ask_sha256.len);
        if (key != NULL) {
            give_key(secrets, host_id, key);
        }
    }
}

/* Whoever votes has the log, and none of the others could open it without this host. */
static bool all_have_key(const struct agent_secrets *secrets)
{
    uint64_t voters[2 * LIMIT_HOSTS];
    unsigned count = raft_status_voters(agent_raft_node(secrets->config.raft), voters, 2 * LIMIT_HOSTS);
    bool all = true;
    for (unsigned i = 0; i < count; i++) {
        const Drover__HostRecord *host = cluster_state_host(secrets->config.context->state, voters[i]);
        if (host != NULL && !host->witness && host->host_id != secrets->config.context->self.host_id &&
            !has_key(secrets, host->host_id)) {
            give_key(secrets, host->host_id, secrets->config.ring->keys[0]);
            all = false;
        }
    }
    return all;
}

/* ---- what is plain in the state ---- */

struct sealing {
    const struct secret_ring *ring;
    const uint8_t *key;
    uint32_t place;
    size_t count;
    Drover__SealedSecret secrets[SEAL_MOST], *pointers[SEAL_MOST];
};

static int seal_plain(void *owner, const struct secret *secret)
{
    struct sealing *sealing = owner;
    uint32_t place = sealing->place++;
    size_t size = 0;
    const void *data = secret_data(secret, &size);
    if (secret_is_sealed(data, size) || sealing->count == SEAL_MOST) {
        return 0;
    }
    CLEANUP(buffer_done) struct buffer value = {0};
    int rv = secret_seal(sealing->key, secret->use, data, size, &value);
    if (rv == 0) {
        Drover__SealedSecret *sealed = &sealing->secrets[sealing->count];
        drover__sealed_secret__init(sealed);
        sealed->place = place;
        sealed->size = (uint32_t)size;
        sealed->value.data = buffer_take(&value, &sealed->value.len);
        sealing->pointers[sealing->count++] = sealed;
    }
    return rv;
}

static void on_sealed(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id)
{
    struct agent_secrets *secrets = owner;
    const struct member_context *context = secrets->config.context;
    (void)index;
    (void)result_id;
    secrets->sealing = false;
    secrets->again_ms = clock_now_ms() + (outcome->code == 0                  ? 0
                                          : outcome->code == DROVER_ECONFLICT ? CONFLICT_MS
                                                                              : AGAIN_MS);
    if (outcome->code == 0 && secrets->pushes > 0) {
        if (secrets->pushes-- > PUSHES) {
            log_notice(context->log, "encrypted the remaining plaintext secrets in the cluster state");
        }
        secrets->again_ms = clock_now_ms() + AGAIN_MS;
    } else if (outcome->code != 0 && outcome->code != DROVER_ECONFLICT) {
        log_warn(context->log, "cannot encrypt the cluster secrets, retrying err=%s", outcome->text);
    }
    agent_turn_wake(context->turn);
}

static void seal_rest(struct agent_secrets *secrets, const uint8_t *key)
{
    const struct agent_secrets_config *config = &secrets->config;
    const Drover__ClusterState *view = view_of(secrets);
    struct sealing *sealing = calloc(1, sizeof(*sealing));
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SecretsSeal order = DROVER__SECRETS_SEAL__INIT;
    uint8_t sha256[SHA256_SIZE];
    secrets->again_ms = clock_now_ms() + AGAIN_MS;
    if (sealing == NULL) {
        return;
    }
    sealing->ring = config->ring;
    sealing->key = key;
    int rv = secrets_each((void *)(uintptr_t)view, seal_plain, sealing); /* only looks */
    if (rv == 0 && sealing->count == 0 && view->secrets_key_sha256.len != 0 && secrets->pushes == 0) {
        secrets->clean_looks++;
        secrets->again_ms = clock_now_ms() + LOOK_MS;
    } else if (rv == 0) {
        secret_key_sha256(key, sha256);
        order.seen_index = cluster_state_applied_index(config->context->state);
        order.key_sha256 = (ProtobufCBinaryData){.len = sizeof(sha256), .data = sha256};
        order.n_secrets = sealing->count;
        order.secrets = sealing->pointers;
        command.what_case = DROVER__COMMAND__WHAT_SECRETS_SEAL;
        command.secrets_seal = &order;
        secrets->pushes = sealing->count > 0 ? PUSHES + 1 : secrets->pushes;
        secrets->sealing = agent_raft_propose(config->raft, &command, on_sealed, secrets) == 0;
    }
    for (size_t i = 0; i < sealing->count; i++) {
        free(sealing->secrets[i].value.data);
    }
    free(sealing);
}

uint32_t agent_secrets_tick(struct agent_secrets *secrets, bool leads)
{
    const struct agent_secrets_config *config = &secrets->config;
    const Drover__ClusterState *view = view_of(secrets);
    const ProtobufCBinaryData *used = &view->secrets_key_sha256;
    uint64_t now_ms = clock_now_ms();
    struct error err = {0};
    secrets->clean_looks = leads ? secrets->clean_looks : 0;
    if (config->context->identity->witness || view->version == 0 || view->level < 2 || secrets->sealing ||
        (!leads && used->len == 0) || secrets->clean_looks == LOOKS) {
        return UINT32_MAX;
    }
    const uint8_t *key = secret_ring_find(config->ring, used->data, used->len);
    if (!leads && key != NULL) {
        return UINT32_MAX;
    }
    if (now_ms < secrets->again_ms) {
        return (uint32_t)(secrets->again_ms - now_ms);
    }
    secrets->again_ms = now_ms + AGAIN_MS;
    if (used->len != 0 && key == NULL) {
        if (++secrets->asked == ASKS_QUIET) {
            log_warn(
                config->context->log,
                "no host has sent the key for the cluster secrets yet: check that another non-witness host is online");
        }
        ask_for_key(secrets);
    } else if (used->len != 0) {
        seal_rest(secrets, key);
    } else if (config->ring->count == 0 && secret_ring_add(config->ring, config->dir, NULL, &err) != 0) {
        log_warn(config->context->log, "%s", err.text);
    } else if (all_have_key(secrets)) {
        seal_rest(secrets, config->ring->keys[0]);
    }
    return secrets->sealing || secrets->again_ms <= now_ms ? AGAIN_MS : (uint32_t)(secrets->again_ms - now_ms);
}
