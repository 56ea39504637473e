/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's beginning, join tokens, and the hosts that they admit. */
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/commands/host/apply_host.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/spec/text.h"
#include "consensus/state/storage/encryption.h"

#define PEM_BYTES_MAX 16384u
#define SHA256_SIZE   32u
#define FIRST_HOST_ID 1u

static int check_host_identity(struct apply_step *step, const char *name,
                               const char *address, const char *api_address)
{
    if (!id_name_valid(name)) {
        return step_refuse_field(
            step, DROVER_EBADINPUT, "name_invalid", "name",
            "invalid host name '%.70s': use 1 to 63 of a-z, 0-9 and '-', starting and ending with a letter or digit",
            name);
    }
    if (!text_address_valid(address)) {
        return step_refuse(step, DROVER_EBADINPUT, "host_address_invalid",
                           "invalid agent address '%.130s' of host '%s{host}': specify HOST:PORT", address, name);
    }
    if (api_address[0] != '\0' && !text_address_valid(api_address)) {
        return step_refuse(step, DROVER_EBADINPUT, "host_api_address_invalid",
                           "invalid API address '%.130s' of host '%s{host}': specify HOST:PORT, or omit it",
                           api_address, name);
    }
    return 0;
}

static int check_cluster(struct apply_step *step, const Drover__ClusterInit *order)
{
    const Drover__HostRecord *host = order->first_host;
    if (step->record->version != 0) {
        return step_refuse(step, DROVER_EEXISTS, "cluster_exists",
                           "this host is already in cluster %s: leave that cluster first",
                           step->record->cluster_id);
    }
    if (!text_word_valid(order->cluster_id, ID_TEXT_SIZE)) {
        return step_refuse(step, DROVER_EBADINPUT, "cluster_id_invalid",
                           "the cluster ID is empty or malformed");
    }
    if (order->ca_certificate_pem.len == 0 ||
        order->ca_certificate_pem.len > PEM_BYTES_MAX || order->ca_key_pem.len == 0 ||
        order->ca_key_pem.len > PEM_BYTES_MAX) {
        return step_refuse(
            step, DROVER_EBADINPUT, "cluster_ca_invalid",
            "the cluster's CA needs a certificate and a key of at most %u bytes "
            "each",
            PEM_BYTES_MAX);
    }
    if (order->lease_ms == 0) {
        return step_refuse(step, DROVER_EBADINPUT, "lease_invalid", "the lease must be longer than 0 ms");
    }
    if (host == NULL || (host->host_id != 0 && host->host_id != FIRST_HOST_ID)) {
        return step_refuse(step, DROVER_EBADINPUT, "first_host_invalid",
                           "the first host of a cluster must have the ID 1");
    }
    return check_host_identity(step, host->name, host->address, host->api_address);
}

static Drover__HostRecord *host_create(struct apply_step *step, uint64_t host_id,
                                       const char *name, const char *address,
                                       const char *api_address)
{
    Drover__HostRecord *host = malloc(sizeof(*host));
    if (host == NULL) {
        step->no_memory = true;
        return NULL;
    }
    drover__host_record__init(host);
    host->host_id = host_id;
    host->state = DROVER__HOST_STATE__HOST_STATE_JOINING;
    step_set_string(step, &host->name, name);
    step_set_string(step, &host->address, address);
    step_set_string(step, &host->api_address, api_address);
    step->new_host = host;
    return host;
}

int apply_join_begin(struct apply_step *step, const Drover__ClusterInit *order)
{
    int rv = check_cluster(step, order);
    if (rv != 0) {
        return rv;
    }
    Drover__ClusterState *cluster = malloc(sizeof(*cluster));
    if (cluster == NULL) {
        return -ENOMEM;
    }
    drover__cluster_state__init(cluster);
    step->new_cluster = cluster;
    cluster->version = 1;
    cluster->lease_ms = order->lease_ms;
    cluster->next_vm_id = 1;
    cluster->level = order->level;
    step_set_string(step, &cluster->cluster_id, order->cluster_id);
    step_set_bytes(step, &cluster->ca_certificate_pem, &order->ca_certificate_pem);
    step_set_bytes(step, &cluster->ca_key_pem, &order->ca_key_pem);
    step_set_bytes(step, &cluster->secrets_key_sha256, &order->secrets_key_sha256);

    const Drover__HostRecord *first = order->first_host;
    Drover__HostRecord *host =
        host_create(step, FIRST_HOST_ID, first->name, first->address, first->api_address);
    if (host == NULL) {
        return -ENOMEM;
    }
    host->witness = first->witness;
    host->memory_bytes = first->memory_bytes;
    host->cpus = first->cpus;
    step->result->result_id = FIRST_HOST_ID;
    const struct step_subject subject = {.host_id = FIRST_HOST_ID};
    step_event(step, EVENT_CLUSTER_CREATED, subject, .host = first->name, .cluster = order->cluster_id,
               .duration_ms = order->lease_ms);
    return 0;
}

/* A token that can admit nobody any more. */
static bool token_over(const Drover__TokenRecord *token, uint64_t now_unix_ms)
{
    return token->used_by_host_id != 0 || token->expires_unix_ms <= now_unix_ms;
}

int apply_join_token(struct apply_step *step, const Drover__TokenCreate *order)
{
    const Drover__ClusterState *record = step->record;
    uint64_t now = step->command->at_unix_ms;
    if (!text_word_valid(order->token_id, ID_TEXT_SIZE) ||
        order->secret_sha256.len != SHA256_SIZE) {
        return step_refuse(step, DROVER_EBADINPUT, "join_token_invalid",
                           "a join token needs an ID and the SHA-256 of its secret");
    }
    if (order->expires_unix_ms <= now) {
        return step_refuse(
            step, DROVER_EBADINPUT, "join_token_lifetime_invalid",
            "the join token would already be expired: specify a longer lifetime");
    }
    for (size_t i = 0; i < record->n_tokens; i++) {
        if (strcmp(record->tokens[i]->token_id, order->token_id) == 0) {
            return step_refuse(step, DROVER_EEXISTS, "join_token_exists",
                               "a join token with this ID already exists: try again");
        }
    }
    /* Old tokens are kept as long as there is room: they tell a user why his is
     * refused. */
    for (size_t i = 0; record->n_tokens >= LIMIT_TOKENS && i < record->n_tokens; i++) {
        if (token_over(record->tokens[i], now)) {
            step->gone = record->tokens[i];
            break;
        }
    }
    if (record->n_tokens >= LIMIT_TOKENS && step->gone == NULL) {
        return step_refuse(
            step, DROVER_ELIMIT, "join_token_limit",
            "%d join tokens are still unused: use one of them, or wait until one expires",
            LIMIT_TOKENS);
    }
    Drover__TokenRecord *token = malloc(sizeof(*token));
    if (token == NULL) {
        return -ENOMEM;
    }
    drover__token_record__init(token);
    step->new_token = token;
    token->expires_unix_ms = order->expires_unix_ms;
    step_set_string(step, &token->token_id, order->token_id);
    step_set_bytes(step, &token->secret_sha256, &order->secret_sha256);
    step_event(step, EVENT_JOIN_TOKEN_CREATED, STEP_CLUSTER, .duration_ms = order->expires_unix_ms - now);
    return 0;
}

static long token_find(const struct apply_step *step, const Drover__HostAdd *order)
{
    for (size_t i = 0; i < step->record->n_tokens; i++) {
        const Drover__TokenRecord *token = step->record->tokens[i];
        if (strcmp(token->token_id, order->token_id) == 0 &&
            token->secret_sha256.len == order->secret_sha256.len &&
            memcmp(token->secret_sha256.data, order->secret_sha256.data,
                   order->secret_sha256.len) == 0) {
            return (long)i;
        }
    }
    return -1;
}

/* The same host asks again because the first answer was lost: it gets the same id. */
static bool is_repetition(const struct apply_step *step, const Drover__TokenRecord *token,
                          const Drover__HostAdd *order)
{
    const Drover__HostRecord *host = step_host(step, token->used_by_host_id);
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_JOINING &&
           strcmp(host->name, order->name) == 0 &&
           strcmp(host->address, order->address) == 0 && host->witness == order->witness;
}

/* Name or address are taken. A dead host makes room, if none of its VMs can run there any
 * more; `ret_replaced` is one of that kind that was found before, or NULL. */
static int check_taken(struct apply_step *step, const Drover__HostRecord *host,
                       const char *what, const Drover__HostRecord **ret_replaced)
{
    if (host == *ret_replaced) {
        return 0;
    }
    if (host->state == DROVER__HOST_STATE__HOST_STATE_DEAD && *ret_replaced == NULL &&
        step->record->level > 0) {
        int rv = apply_host_check_removal(step, host);
        *ret_replaced = rv == 0 ? host : NULL;
        return rv;
    }
    bool up = host->state == DROVER__HOST_STATE__HOST_STATE_UP;
    return step_refuse(step, DROVER_EEXISTS, "host_exists",
                       "host '%s{host}' already has this %s: choose another, or remove that host first ('drover "
                       "cluster remove %s')%s%s%s",
                       host->name, what, host->name,
                       up ? "; if that host is powered off, confirm it ('drover node fence " : "", up ? host->name : "",
                       up ? " --confirm-off')" : "");
}

static int check_host_new(struct apply_step *step, const Drover__HostAdd *order,
                          const Drover__HostRecord **ret_replaced)
{
    const Drover__ClusterState *record = step->record;
    int rv = check_host_identity(step, order->name, order->address, order->api_address);
    if (rv != 0) {
        return rv;
    }
    if (record->encrypt_replication && !order->witness && encryption_covers_address(order->address)) {
        return step_refuse(
            step, DROVER_EBADINPUT, "cluster_port_reserved",
            "this cluster encrypts replication traffic, which reserves the ports %u to %u: choose another "
            "port for host '%s{host}'",
            ENCRYPTION_PORT_FIRST, ENCRYPTION_PORT_LAST, order->name);
    }
    if (order->key_sha256.len != 0 && order->key_sha256.len != HOST_KEY_SHA256_SIZE) {
        return step_refuse(step, DROVER_EBADINPUT, "host_key_invalid",
                           "the key fingerprint of host '%s{host}' is malformed", order->name);
    }
    if (order->level < record->level) {
        return step_refuse(
            step, DROVER_EVERSION, "host_release_too_old",
            "host '%s{host}' runs an older release than the cluster: update Drover on it, then join again",
            order->name);
    }
    for (size_t i = 0; rv == 0 && i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (strcmp(host->name, order->name) == 0) {
            rv = check_taken(step, host, "name", ret_replaced);
        } else if (strcmp(host->address, order->address) == 0) {
            rv = check_taken(step, host, "address", ret_replaced);
        }
    }
    if (rv == 0 && record->n_hosts >= LIMIT_HOSTS && *ret_replaced == NULL) {
        return step_refuse(
            step, DROVER_ELIMIT, "host_limit",
            "the cluster has reached its limit of %d hosts: remove one first",
            LIMIT_HOSTS);
    }
    return rv;
}

/* Each try to join makes a new key. */
static int take_key(struct apply_step *step, uint64_t host_id,
                    const Drover__HostAdd *order)
{
    if (order->key_sha256.len == 0) {
        return 0;
    }
    Drover__HostRecord *host = step_edit_host(step, host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    step_set_bytes(step, &host->key_sha256, &order->key_sha256);
    return 0;
}

int apply_join_host(struct apply_step *step, const Drover__HostAdd *order)
{
    long at = token_find(step, order);
    if (at < 0) {
        return step_refuse(step, DROVER_ETOKEN, "join_token_unknown",
                           "unknown join token: create one with 'drover cluster token' and copy it exactly");
    }
    const Drover__TokenRecord *known = step->record->tokens[at];
    if (known->used_by_host_id != 0) {
        char name[STEP_NAME_SIZE];
        if (is_repetition(step, known, order)) {
            step->result->result_id = known->used_by_host_id;
            return take_key(step, known->used_by_host_id, order);
        }
        return step_refuse(
            step, DROVER_ETOKEN, "join_token_used",
            "this join token was already used by host %s: create another with 'drover cluster token'",
            step_host_name(step, known->used_by_host_id, name));
    }
    if (known->expires_unix_ms <= step->command->at_unix_ms) {
        char until[TEXT_TIME_SIZE], now[TEXT_TIME_SIZE];
        text_time(known->expires_unix_ms, until);
        text_time(step->command->at_unix_ms, now);
        return step_refuse(step, DROVER_ETOKEN, "join_token_expired",
                           "this join token expired at %s, and the leader's clock reads %s: create another with "
                           "'drover cluster token', or correct that clock",
                           until, now);
    }
    const Drover__HostRecord *replaced = NULL;
    int rv = check_host_new(step, order, &replaced);
    rv = rv == 0 && replaced != NULL ? apply_host_removal(step, replaced) : rv;
    if (rv != 0) {
        return rv;
    }
    uint64_t host_id = step->record->next_host_id;
    Drover__TokenRecord *token = step_edit_token(step, (size_t)at);
    Drover__HostRecord *host =
        host_create(step, host_id, order->name, order->address, order->api_address);
    if (token == NULL || host == NULL) {
        return -ENOMEM;
    }
    token->used_unix_ms = step->command->at_unix_ms;
    token->used_by_host_id = host_id;
    host->witness = order->witness;
    bool gets_share = step->record->level >= 2 && !order->witness && step->record->n_vms > 0;
    host->new_unix_ms = gets_share ? step->command->at_unix_ms : 0;
    step_set_bytes(step, &host->key_sha256, &order->key_sha256);
    step->result->result_id = host_id;
    step_event(step, EVENT_HOST_ADDED, STEP_SUBJECT(.host_id = host_id), .host = order->name, .address = order->address,
               .witness = order->witness);
    return 0;
}
