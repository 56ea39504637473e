/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/command.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/cluster/agent_init_join.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "base/log.h"
#include "fencing/timing.h"
#include "node-agent/agent/host/agent_address.h"
#include "node-agent/agent/cluster/agent_cluster.h"
#include "node-agent/agent/core/agent_leader.h"
#include "node-agent/agent/core/agent_member.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/agent_waiter.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/config/config.h"
#include "node-agent/config/own_ips.h"
#include "node-agent/peers/join.h"
#include "node-agent/peers/tls/pki.h"
#include "node-agent/secret_ring.h"
#include "node-agent/state_dir.h"

#define FIRST_HOST_ID 1
#define FORM_MS       60000u /* for a new member to be up */

struct agent_init_join {
    struct agent_init_join_config config;
    struct agent_waiter waiter;
    bool proposed; /* the cluster's first command is under way */
    bool closed;
    struct join_client *join;     /* NULL: no join is under way */
    Drover__HostIdentity *wanted; /* the joining host's name and addresses */
    struct buffer key;            /* for which it asks a certificate */
};

int agent_init_join_create(const struct agent_init_join_config *config,
                      struct agent_init_join **ret_form)
{
    struct agent_init_join *form = calloc(1, sizeof(*form));
    if (form == NULL) {
        return -ENOMEM;
    }
    form->config = *config;
    *ret_form = form;
    return 0;
}

void agent_init_join_close(struct agent_init_join *form)
{
    form->closed = true;
    agent_waiter_end(&form->waiter, DROVER_ECANCELLED, "droverd is stopping", 0);
    if (form->join != NULL) {
        join_client_cancel(form->join);
    }
}

void agent_init_join_free(struct agent_init_join *form)
{
    if (form != NULL) {
        CHECK(form->join == NULL);
        free(form);
    }
}

static const char *given(const char *value, const char *otherwise)
{
    return value != NULL && value[0] != '\0' ? value : otherwise;
}

/* As droverd is configured; what it did not find at its start may be there by now. */
static int own_defaults(const struct agent_init_join *form, struct agent_config *ret_config,
                        struct error *err)
{
    *ret_config = *form->config.config;
    return config_fill_defaults(ret_config, err);
}

static int check_alone(const struct agent_init_join *form, const char *name,
                       const char *address, struct error *err)
{
    enum agent_phase phase = agent_cluster_phase(form->config.cluster);
    if (phase == AGENT_PHASE_FORMING) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "this host is already creating or joining a cluster: wait until that has finished");
    }
    if (phase != AGENT_PHASE_ALONE) {
        return error_set(
            err, DROVER_EWRONGSTATE,
            "this host is already a member of a cluster ('drover cluster status'): run 'drover cluster leave' first");
    }
    if (name[0] == '\0') {
        return error_set(err, DROVER_EBADINPUT,
                         "this server's hostname is not valid as a Drover host name: specify one with --name");
    }
    if (!id_name_valid(name)) {
        return error_set(err, DROVER_EBADINPUT,
                         "invalid host name '%.63s': use 1 to 63 of a-z, 0-9 and '-'",
                         name);
    }
    if (address[0] == '\0') {
        return error_set(
            err, DROVER_EBADINPUT,
            "this server has no network address: use --address to specify where the other hosts can reach it");
    }
    return agent_address_check(form->config.config->listen, address, err);
}

/* ---- init ---- */

static int write_buffer(const struct agent_init_join *form, const char *name,
                        const struct buffer *data, struct error *err)
{
    return state_dir_write(form->config.dir, name, data->data, data->size, err);
}

/* The CA's key lies on disk only until the cluster's first command has carried it into
 * the replicated state. */
static int write_new_pki(const struct agent_init_join *form,
                         const Drover__HostIdentity *identity, struct error *err)
{
    CLEANUP(buffer_done) struct buffer ca_key = {0};
    CLEANUP(buffer_done) struct buffer ca = {0};
    CLEANUP(buffer_done) struct buffer key = {0};
    CLEANUP(buffer_done) struct buffer csr = {0};
    CLEANUP(buffer_done) struct buffer certificate = {0};
    struct secret_ring ring = {0};
    int rv = identity->witness ? 0 : secret_ring_add(&ring, form->config.dir, NULL, err);
    explicit_bzero(&ring, sizeof(ring)); /* the member reads it */
    rv = rv != 0 ? rv : pki_ca_create(identity->cluster_id, &ca_key, &ca, err);
    rv = rv != 0 ? rv : pki_key_create(&key, err);
    rv = rv != 0 ? rv : pki_csr_create(key.data, key.size, identity->name, &csr, err);
    if (rv != 0) {
        return rv;
    }
    struct pki_signer signer = {.ca_key_pem = ca_key.data,
                                .ca_key_size = ca_key.size,
                                .ca_certificate_pem = ca.data,
                                .ca_certificate_size = ca.size};
    struct pki_host host = {.cluster_id = identity->cluster_id,
                            .host_id = identity->host_id,
                            .name = identity->name,
                            .address = identity->address,
                            .api_address = identity->api_address};
    rv = pki_sign(&signer, csr.data, csr.size, &host, &certificate, err);
    rv = rv != 0 ? rv : write_buffer(form, STATE_DIR_CA_KEY, &ca_key, err);
    rv = rv != 0 ? rv : write_buffer(form, STATE_DIR_CA, &ca, err);
    rv = rv != 0 ? rv : write_buffer(form, STATE_DIR_KEY, &key, err);
    return rv != 0 ? rv : write_buffer(form, STATE_DIR_CERTIFICATE, &certificate, err);
}

int agent_init_join_init(struct agent_init_join *form, const struct api_init *init, api_done done,
                    void *request, struct error *err)
{
    struct agent_config config;
    int rv = own_defaults(form, &config, err);
    if (rv != 0) {
        return rv;
    }
    const char *name = given(init->name, config.name);
    char cluster_id[ID_TEXT_SIZE];
    struct timing timing;
    uint32_t lease_ms = init->lease_ms != 0 ? init->lease_ms : config.lease_ms;
    const char *address2 = given(init->address2, config.address2);
    rv = check_alone(form, name, given(init->address, config.address), err);
    rv = rv != 0 || address2[0] == '\0' ? rv : agent_address_check_second(given(init->address, config.address), address2, err);
    rv = rv != 0 ? rv : timing_from_lease(lease_ms, &timing, err);
    rv = rv != 0 ? rv : id_random_text(cluster_id);
    if (rv != 0) {
        return rv;
    }
    Drover__HostIdentity identity = DROVER__HOST_IDENTITY__INIT;
    identity.cluster_id = cluster_id;
    identity.host_id = FIRST_HOST_ID;
    identity.name = (char *)name;
    identity.address = (char *)given(init->address, config.address);
    identity.api_address = (char *)given(init->api_address, config.api_address);
    identity.address2 = (char *)address2;
    identity.lease_ms = lease_ms;
    identity.witness = config.witness;
    agent_cluster_form(form->config.cluster);
    rv = write_new_pki(form, &identity, err);
    rv = rv != 0 ? rv : state_dir_save_identity(form->config.dir, &identity, err);
    rv = rv != 0 ? rv : agent_cluster_enter(form->config.cluster, true, err);
    if (rv != 0) {
        agent_cluster_give_up(form->config.cluster);
        return rv;
    }
    form->waiter = (struct agent_waiter){
        .done = done, .request = request, .deadline_ms = clock_now_ms() + FORM_MS};
    return 0;
}

static void on_init_committed(void *owner, const struct error *outcome, uint64_t index, uint64_t result_id)
{
    struct agent_init_join *form = owner;
    form->proposed = false;
    if (agent_cluster_member(form->config.cluster) == NULL) {
        return;
    }
    struct error err = {0};
    if (outcome->code != 0) {
        log_error(form->config.log, "cannot create the cluster err=%s", outcome->text);
        agent_waiter_end(&form->waiter, outcome->code, outcome->text, 0);
    } else if (state_dir_remove(form->config.dir, STATE_DIR_CA_KEY, &err) != 0) {
        log_warn(form->config.log, "%s",
                 err.text); /* in vain, not dangerous: the folder is root's */
    }
}

/* The first command of a new cluster, when this host leads and there is none yet. */
static void found_cluster(struct agent_init_join *form, const struct member_context *context)
{
    const Drover__HostIdentity *identity = context->identity;
    if (form->proposed || identity->host_id != FIRST_HOST_ID) {
        return;
    }
    CLEANUP(buffer_done) struct buffer ca = {0};
    CLEANUP(buffer_done) struct buffer ca_key = {0};
    struct error err = {0};
    if (state_dir_read(form->config.dir, STATE_DIR_CA, PKI_PEM_SIZE_MAX, &ca, &err) !=
            0 ||
        state_dir_read(form->config.dir, STATE_DIR_CA_KEY, PKI_PEM_SIZE_MAX, &ca_key,
                       &err) != 0) {
        context->failed(context->owner, err.text);
        return;
    }
    uint8_t secrets_sha256[PKI_SHA256_SIZE];
    Drover__HostRecord host = DROVER__HOST_RECORD__INIT;
    host.host_id = FIRST_HOST_ID;
    host.name = identity->name;
    host.address = identity->address;
    host.api_address = identity->api_address;
    host.witness = identity->witness;
    host.state = DROVER__HOST_STATE__HOST_STATE_JOINING;
    Drover__ClusterInit init = DROVER__CLUSTER_INIT__INIT;
    init.cluster_id = identity->cluster_id;
    init.ca_certificate_pem.data = ca.data;
    init.ca_certificate_pem.len = ca.size;
    init.ca_key_pem.data = ca_key.data;
    init.ca_key_pem.len = ca_key.size;
    init.lease_ms = identity->lease_ms;
    init.level = LEVEL_NEWEST;
    if (!identity->witness && context->secrets->count > 0) {
        secret_key_sha256(context->secrets->keys[0], secrets_sha256);
        init.secrets_key_sha256 = (ProtobufCBinaryData){.len = sizeof(secrets_sha256), .data = secrets_sha256};
    }
    init.first_host = &host;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_INIT;
    command.cluster_init = &init;
    form->proposed = agent_cluster_propose(form->config.cluster, &command,
                                           on_init_committed, form) == 0;
}

/* ---- join ---- */

/* The leader, where it was just reached, and the others. */
static size_t known_hosts(const Drover__JoinReply *reply, uint64_t leader_id,
                          const char *leader_address,
                          Drover__KnownHost known[LIMIT_HOSTS],
                          Drover__KnownHost *hosts[LIMIT_HOSTS])
{
    size_t count = 1;
    drover__known_host__init(&known[0]);
    known[0].host_id = leader_id;
    known[0].address = (char *)leader_address;
    for (size_t i = 0; i < reply->n_hosts && count < LIMIT_HOSTS; i++) {
        const Drover__HostRecord *host = reply->hosts[i];
        if (host->host_id != leader_id && host->host_id != reply->host_id) {
            drover__known_host__init(&known[count]);
            known[count].host_id = host->host_id;
            known[count].key_sha256 = host->key_sha256;
            known[count++].address = host->address;
        } else if (host->host_id == leader_id) {
            known[0].key_sha256 = host->key_sha256;
        }
    }
    for (size_t i = 0; i < count; i++) {
        hosts[i] = &known[i];
    }
    return count;
}

static int keep_membership(const struct agent_init_join *form, const Drover__JoinReply *reply,
                           uint64_t leader_id, const char *leader_address,
                           struct error *err)
{
    struct pki_identity certified = {0};
    int rv = pki_identity_pem(reply->certificate_pem.data, reply->certificate_pem.len,
                              &certified, err);
    if (rv != 0) {
        return rv;
    }
    if (certified.host_id != reply->host_id ||
        strcmp(certified.cluster_id, reply->cluster_id) != 0) {
        return error_set(err, DROVER_EMALFORMED,
                         "the certificate that the leader issued is not for this host");
    }
    Drover__KnownHost known[LIMIT_HOSTS];
    Drover__KnownHost *hosts[LIMIT_HOSTS];
    size_t count = known_hosts(reply, leader_id, leader_address, known, hosts);
    Drover__HostIdentity identity = *form->wanted;
    identity.cluster_id = reply->cluster_id;
    identity.host_id = reply->host_id;
    identity.lease_ms = reply->lease_ms;
    identity.generation = reply->generation;
    identity.n_hosts = count;
    identity.hosts = hosts;
    rv = state_dir_write(form->config.dir, STATE_DIR_CA, reply->ca_certificate_pem.data,
                         reply->ca_certificate_pem.len, err);
    rv = rv != 0 ? rv
                 : state_dir_write(form->config.dir, STATE_DIR_CERTIFICATE,
                                   reply->certificate_pem.data,
                                   reply->certificate_pem.len, err);
    rv = rv != 0 ? rv : write_buffer(form, STATE_DIR_KEY, &form->key, err);
    /* Last: with it, this host is a member. */
    return rv != 0 ? rv : state_dir_save_identity(form->config.dir, &identity, err);
}

static void forget_join(struct agent_init_join *form)
{
    form->join = NULL;
    buffer_done(&form->key);
    if (form->wanted != NULL) {
        drover__host_identity__free_unpacked(form->wanted, NULL);
        form->wanted = NULL;
    }
}

static void on_joined(void *owner, int error, const char *text,
                      const Drover__JoinReply *reply, uint64_t leader_id,
                      const char *leader_address)
{
    struct agent_init_join *form = owner;
    struct error err = {0};
    if (error == 0 && form->closed) {
        (void)error_set(&err, DROVER_ECANCELLED, "droverd is stopping");
    } else if (error != 0) {
        (void)error_set(&err, error, "%s", text);
    } else if (keep_membership(form, reply, leader_id, leader_address, &err) == 0) {
        (void)agent_cluster_enter(form->config.cluster, false, &err); /* told below */
    }
    forget_join(form);
    if (err.code == 0) {
        form->waiter.deadline_ms = clock_now_ms() + FORM_MS;
        return;
    }
    agent_cluster_give_up(form->config.cluster);
    if (!form->closed) {
        log_error(form->config.log, "cannot join the cluster err=%s", err.text);
    }
    agent_waiter_end(&form->waiter, err.code, err.text, 0);
}

/* A loopback address is right on this host only; a cluster may still be on the loopback as a whole. */
static int check_others_reach(const char *address, const struct join_token *token, struct error *err)
{
    char own[LIMIT_ADDRESS_SIZE], other[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    int rv = config_split_address(address, CONFIG_PEER_PORT_DEFAULT, own, &port, err);
    if (rv != 0 || (!own_ips_is_loopback(own) && strcmp(own, "localhost") != 0)) {
        return rv;
    }
    for (unsigned i = 0; i < token->address_count; i++) {
        bool numeric = config_split_address(token->addresses[i], CONFIG_PEER_PORT_DEFAULT, other, &port, NULL) == 0 &&
                       own_ips_is_ip(other);
        if (numeric && !own_ips_is_loopback(other)) {
            return error_set(err, DROVER_EBADINPUT,
                             "address: %s is a loopback address: use --address to specify where %s can reach this host",
                             own, other);
        }
    }
    return 0;
}

/* What is known of this host before it is one: name and addresses. */
static Drover__HostIdentity *wanted_identity(const char *name, const char *address,
                                             const char *api_address, const char *address2, bool witness)
{
    Drover__HostIdentity identity = DROVER__HOST_IDENTITY__INIT;
    identity.name = (char *)name;
    identity.address = (char *)address;
    identity.api_address = (char *)api_address;
    identity.address2 = (char *)address2;
    identity.witness = witness;
    size_t size = drover__host_identity__get_packed_size(&identity);
    CLEANUP(cleanup_free) uint8_t *packed = malloc(size + 1);
    if (packed == NULL) {
        return NULL;
    }
    CHECK(drover__host_identity__pack(&identity, packed) == size);
    return drover__host_identity__unpack(NULL, size, packed);
}

int agent_init_join_join(struct agent_init_join *form, const struct api_join *join, api_done done,
                    void *request, struct error *err)
{
    struct agent_config config;
    int rv = own_defaults(form, &config, err);
    if (rv != 0) {
        return rv;
    }
    const char *name = given(join->name, config.name);
    struct join_token token;
    const char *address2 = given(join->address2, config.address2);
    rv = check_alone(form, name, given(join->address, config.address), err);
    rv = rv != 0 || address2[0] == '\0' ? rv : agent_address_check_second(given(join->address, config.address), address2, err);
    rv = rv != 0 ? rv : join_token_decode(join->token, &token, err);
    rv = rv != 0 ? rv : check_others_reach(given(join->address, config.address), &token, err);
    if (rv != 0) {
        return rv;
    }
    CLEANUP(buffer_done) struct buffer csr = {0};
    form->wanted = wanted_identity(name, given(join->address, config.address),
                                   given(join->api_address, config.api_address), address2,
                                   join->witness || config.witness);
    rv = form->wanted == NULL ? error_set(err, -ENOMEM, "out of memory") : 0;
    rv = rv != 0 ? rv : pki_key_create(&form->key, err);
    rv = rv != 0 ? rv : pki_csr_create(form->key.data, form->key.size, name, &csr, err);
    if (rv == 0) {
        struct join_wanted ask = {.token = &token,
                                  .name = name,
                                  .address = form->wanted->address,
                                  .api_address = form->wanted->api_address,
                                  .witness = form->wanted->witness,
                                  .csr_pem = csr.data,
                                  .csr_size = csr.size};
        rv =
            join_client_start(form->config.loop, &ask, on_joined, form, &form->join, err);
    }
    if (rv != 0) {
        forget_join(form);
        return rv;
    }
    agent_cluster_form(form->config.cluster);
    form->waiter = (struct agent_waiter){
        .done = done, .request = request, .deadline_ms = UINT64_MAX};
    return 0;
}

/* ---- with the time ---- */

static bool own_host_up(const struct member_context *context)
{
    const Drover__HostRecord *host =
        cluster_state_host(context->state, context->self.host_id);
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           strcmp(host->incarnation, context->self.incarnation) == 0;
}

uint32_t agent_init_join_tick(struct agent_init_join *form)
{
    const struct agent_member_parts *member = agent_cluster_member(form->config.cluster);
    uint64_t now_ms = clock_now_ms();
    if (member != NULL && agent_leader_founds(member->leader)) {
        found_cluster(form, member->context);
    }
    if (agent_cluster_phase(form->config.cluster) != AGENT_PHASE_FORMING) {
        return UINT32_MAX;
    }
    if (member != NULL && own_host_up(member->context)) {
        agent_cluster_formed(form->config.cluster);
        agent_waiter_end(&form->waiter, 0, "", member->context->self.host_id);
        return UINT32_MAX;
    }
    struct agent_peers_unheard unheard;
    if (form->waiter.done != NULL && member != NULL && agent_peers_unheard(member->peers, &unheard)) {
        agent_waiter_end(&form->waiter, DROVER_EPEER, unheard.why, 0); /* once it is, this host goes on by itself */
        return UINT32_MAX;
    }
    if (form->waiter.done != NULL && now_ms >= form->waiter.deadline_ms) {
        agent_waiter_end(&form->waiter, DROVER_ETIMEDOUT2,
                         "this host was added to the cluster but is not online yet: the join continues in the "
                         "background, see 'drover cluster status'",
                         0);
        return UINT32_MAX;
    }
    return form->waiter.done == NULL || form->waiter.deadline_ms == UINT64_MAX
               ? UINT32_MAX
               : (uint32_t)(form->waiter.deadline_ms - now_ms);
}
