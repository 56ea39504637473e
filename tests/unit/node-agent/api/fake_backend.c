/* SPDX-License-Identifier: Apache-2.0 */
/* What the API asks of an agent, on one host, with the real cluster state. */
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/command.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/node-agent/api/fake_backend.h"

#include "tests/unit/support/unit.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/peers/tls/pki.h"
#include "proto/machine.h"

/* An answer that is due. */
struct later {
    uv_timer_t timer;
    struct fake_backend *backend;
    api_done done;
    api_committed committed;
    struct error outcome;
    api_forwarded forwarded;
    void *request;
    int error;
    char text[ERROR_TEXT_SIZE];
    uint64_t result_id;
};

static void later_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void later_now(uv_timer_t *timer)
{
    struct later *later = timer->data;
    later->backend->open--;
    if (later->done != NULL) {
        later->done(later->request, later->error, later->text, later->result_id);
    } else if (later->committed != NULL) {
        later->outcome.code = later->error;
        later->committed(later->request, &later->outcome, later->result_id);
    } else {
        const char *body = later->backend->forward_body;
        later->forwarded(later->request, later->error, later->text, 200, body,
                         body == NULL ? 0 : strlen(body));
    }
    uv_close((uv_handle_t *)timer, later_closed);
}

static struct later *later_create(struct fake_backend *backend, void *request)
{
    struct later *later = calloc(1, sizeof(*later));
    assert_non_null(later);
    later->backend = backend;
    later->request = request;
    assert_int_equal(uv_timer_init(backend->loop, &later->timer), 0);
    later->timer.data = later;
    assert_int_equal(uv_timer_start(&later->timer, later_now, 1, 0), 0);
    backend->open++;
    return later;
}

static const struct cluster_state *get_state(void *owner)
{
    return ((struct fake_backend *)owner)->state;
}

static void get_self(void *owner, struct api_self *ret_self)
{
    *ret_self = ((struct fake_backend *)owner)->self;
}

static const Drover__VmStatus *observed(void *owner, uint64_t vm_id,
                                        uint64_t *ret_host_id, uint64_t *ret_at_ms)
{
    const struct fake_backend *backend = owner;
    (void)vm_id;
    *ret_host_id = backend->status_host_id;
    *ret_at_ms = 0;
    return backend->status;
}

static const Drover__PoolStatus *pool_observed(void *owner, uint64_t host_id)
{
    const struct fake_backend *backend = owner;
    (void)host_id;
    return backend->pool;
}

static bool host_usable(void *owner, uint64_t host_id)
{
    (void)host_id;
    return ((struct fake_backend *)owner)->silent_ms < 1000;
}

static bool host_expected(void *owner, uint64_t host_id)
{
    struct fake_backend *backend = owner;
    backend->expected_count++;
    return backend->silent_ms <= 5000 && (host_id == 1 || !backend->others_lost);
}

static uint64_t host_silent_ms(void *owner, uint64_t host_id)
{
    (void)host_id;
    return ((struct fake_backend *)owner)->silent_ms;
}

static bool power_busy(void *owner, uint64_t host_id, const char **ret_text)
{
    const struct fake_backend *backend = owner;
    *ret_text = "";
    return backend->power_host_id == host_id;
}

static int power(void *owner, uint64_t host_id, enum api_power_order order,
                 struct error *err)
{
    struct fake_backend *backend = owner;
    if (backend->power_host_id != 0) {
        return error_set(err, DROVER_EWRONGSTATE, "it is at work");
    }
    backend->power_host_id = host_id;
    backend->power_order = order;
    return 0;
}

static void apply(struct fake_backend *backend, const Drover__Command *command,
                  struct apply_result *ret_result)
{
    CLEANUP(buffer_done) struct buffer data = {0};
    Drover__Command stamped = *command;
    stamped.at_unix_ms = 1700000000000;
    assert_int_equal(command_encode(&stamped, &data), 0);
    assert_int_equal(cluster_state_apply(backend->state, ++backend->log_index, data.data,
                                         data.size, ret_result),
                     0);
    if (backend->changed != NULL) {
        backend->changed(backend->changed_owner);
    }
}

static int propose(void *owner, const Drover__Command *command, api_committed done,
                   void *request, struct error *err)
{
    struct fake_backend *backend = owner;
    struct apply_result result = {0};
    (void)err;
    if (backend->lost_office) {
        backend->lost_office = false;
        return DROVER_ENOTLEADER;
    }
    struct later *later = later_create(backend, request);
    later->committed = done;
    if (backend->propose_refusal != NULL) {
        later->error = error_copy(&later->outcome, backend->propose_refusal);
        return 0;
    }
    if (backend->propose_error != 0) {
        later->error = backend->propose_error;
        return 0;
    }
    apply(backend, command, &result);
    if (backend->answer_lost) {
        /* Committed, and then the leadership is gone. */
        backend->answer_lost = false;
        later->error = DROVER_ETIMEDOUT2;
        return 0;
    }
    later->error = result.error;
    later->outcome = apply_result_error(&result);
    later->result_id = result.result_id;
    return 0;
}

static int confirm(void *owner, api_done done, void *request, struct error *err)
{
    struct fake_backend *backend = owner;
    (void)err;
    struct later *later = later_create(backend, request);
    later->done = done;
    later->error = backend->confirm_error;
    return 0;
}

static int forward(void *owner, const Drover__ApiForward *message,
                   api_forwarded forwarded, void *request, struct error *err)
{
    struct fake_backend *backend = owner;
    (void)err;
    (void)snprintf(backend->forwarded, sizeof(backend->forwarded), "%s %s %.*s%s",
                   message->method, message->path, (int)message->body.len,
                   message->body.len == 0 ? "" : (const char *)message->body.data,
                   message->key);
    struct later *later = later_create(backend, request);
    later->forwarded = forwarded;
    later->error = backend->forward_error;
    return 0;
}

static int cluster_init(void *owner, const struct api_init *init, api_done done,
                        void *request, struct error *err)
{
    struct fake_backend *backend = owner;
    (void)err;
    (void)snprintf(backend->joined, sizeof(backend->joined), "%s %s %s %u", init->name,
                   init->address, init->api_address, init->lease_ms);
    fake_backend_form(backend, 1);
    struct later *later = later_create(backend, request);
    later->done = done;
    later->result_id = 1;
    return 0;
}

static int cluster_join(void *owner, const struct api_join *join, api_done done,
                        void *request, struct error *err)
{
    struct fake_backend *backend = owner;
    (void)done;
    (void)request;
    (void)snprintf(backend->joined, sizeof(backend->joined), "%s %s %s", join->name,
                   join->address, join->api_address);
    return error_set(err, DROVER_ETOKEN,
                     "the token has been used already: make a new one");
}

static int cluster_leave(void *owner, bool force, api_done done, void *request,
                         struct error *err)
{
    struct fake_backend *backend = owner;
    if (!force) {
        return error_set(err, DROVER_EINUSE, "it has other members");
    }
    later_create(backend, request)->done = done;
    return 0;
}

static int host_backup(void *owner, struct buffer *out, struct error *err)
{
    return buffer_append(out, "host", 4);
}

static int cluster_restore(void *owner, const struct api_restore *restore, api_done done,
                           void *request, struct error *err)
{
    return error_set(err, DROVER_EWRONGSTATE, "this host is in a cluster");
}

static int member_remove(void *owner, const struct api_removal *removal, api_committed done,
                         void *request, struct error *err)
{
    struct fake_backend *backend = owner;
    (void)err;
    (void)snprintf(backend->removed, sizeof(backend->removed), "%llu",
                   (unsigned long long)removal->host_id);
    later_create(backend, request)->committed = done;
    return 0;
}

static int operator_off(void *owner, const struct api_statement *statement,
                        uint32_t *ret_wait_ms, struct error *err)
{
    struct fake_backend *backend = owner;
    *ret_wait_ms = 1;
    (void)snprintf(backend->said, sizeof(backend->said), "%s", statement->detail);
    if (backend->operator_error != 0) {
        return error_set(err, backend->operator_error, "it was heard of");
    }
    const Drover__HostRecord *host =
        cluster_state_host(backend->state, statement->host_id);
    Drover__Proof proof = DROVER__PROOF__INIT;
    proof.kind = DROVER__PROOF_KIND__PROOF_OPERATOR;
    proof.detail = backend->said;
    proof.leader_host_id = 1;
    proof.term = 1;
    Drover__HostDead dead = DROVER__HOST_DEAD__INIT;
    dead.host_id = host->host_id;
    dead.boot_id = host->boot_id;
    dead.incarnation = host->incarnation;
    dead.proof = &proof;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_DEAD;
    command.host_dead = &dead;
    fake_backend_apply(backend, &command, 0);
    return 0;
}

static int serial_path(void *owner, uint64_t vm_id, uint64_t epoch, char *ret_path,
                       size_t size)
{
    const struct fake_backend *backend = owner;
    (void)vm_id;
    (void)epoch;
    (void)snprintf(ret_path, size, "%s", backend->serial_path);
    return backend->serial_path[0] == '\0' ? DROVER_ENOTFOUND : 0;
}

static EVP_PKEY *host_pair(uint64_t host_id)
{
    uint8_t secret[32] = {(uint8_t)host_id};
    EVP_PKEY *pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, secret, sizeof(secret));
    assert_non_null(pair);
    return pair;
}

void fake_host_key(uint64_t host_id, uint8_t ret_public[32])
{
    size_t size = 32;
    EVP_PKEY *pair = host_pair(host_id);
    assert_int_equal(EVP_PKEY_get_raw_public_key(pair, ret_public, &size), 1);
    EVP_PKEY_free(pair);
}

void fake_host_sign(uint64_t host_id, const void *data, size_t size, uint8_t ret_signature[API_SIGNATURE_SIZE])
{
    size_t signature_size = API_SIGNATURE_SIZE;
    EVP_PKEY *pair = host_pair(host_id);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    assert_int_equal(EVP_DigestSignInit(context, NULL, NULL, NULL, pair), 1);
    assert_int_equal(EVP_DigestSign(context, ret_signature, &signature_size, data, size), 1);
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(pair);
}

static int session_sign(void *owner, const void *data, size_t size, uint8_t ret_signature[API_SIGNATURE_SIZE])
{
    fake_host_sign(((const struct fake_backend *)owner)->self.host_id, data, size, ret_signature);
    return 0;
}

/* The hash of "abc" is "$abc". */
static int password(void *owner, const char *text, const char *hash, api_done done, void *request, struct error *err)
{
    struct later *later = later_create(owner, request);
    (void)err;
    later->done = done;
    (void)snprintf(later->text, sizeof(later->text), "$%s", text);
    later->error = hash != NULL && strcmp(later->text, hash) != 0 ? API_ELOGIN : 0;
    return 0;
}

const struct api_backend fake_backend_ops = {
    .session_sign = session_sign,
    .password = password,
    .state = get_state,
    .self = get_self,
    .observed = observed,
    .pool_observed = pool_observed,
    .host_usable = host_usable,
    .host_expected = host_expected,
    .host_silent_ms = host_silent_ms,
    .host_unleased_ms = host_silent_ms,
    .power_busy = power_busy,
    .power = power,
    .propose = propose,
    .confirm = confirm,
    .forward = forward,
    .cluster_init = cluster_init,
    .cluster_join = cluster_join,
    .cluster_leave = cluster_leave,
    .host_backup = host_backup,
    .cluster_restore = cluster_restore,
    .member_remove = member_remove,
    .operator_off = operator_off,
    .serial_path = serial_path,
};

void fake_backend_init(struct fake_backend *backend, uv_loop_t *loop)
{
    *backend = (struct fake_backend){.loop = loop};
    assert_int_equal(cluster_state_create(&backend->state), 0);
}

void fake_backend_apply(struct fake_backend *backend, Drover__Command *command,
                        int wanted_error)
{
    struct apply_result result = {0};
    apply(backend, command, &result);
    if (result.error != wanted_error) {
        print_error("apply: %s\n", result.text);
    }
    assert_int_equal(result.error, wanted_error);
}

static void form_cluster(struct fake_backend *backend)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterInit init = DROVER__CLUSTER_INIT__INIT;
    init.level = LEVEL_NEWEST;
    Drover__HostRecord host = DROVER__HOST_RECORD__INIT;
    struct buffer key = {0};
    struct buffer certificate = {0};
    struct error err = {0};
    static char cluster_id[] = "0123456789abcdef0123456789abcdef";
    static char name[] = "n1";
    static char address[] = "10.0.0.1:7400";
    static char api_address[] = "10.0.0.1:7401";
    assert_int_equal(pki_ca_create(cluster_id, &key, &certificate, &err), 0);
    host.host_id = 1;
    host.name = name;
    host.address = address;
    host.api_address = api_address;
    init.cluster_id = cluster_id;
    init.ca_certificate_pem.data = certificate.data;
    init.ca_certificate_pem.len = certificate.size;
    init.ca_key_pem.data = key.data;
    init.ca_key_pem.len = key.size;
    init.lease_ms = 5000;
    init.first_host = &host;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_INIT;
    command.cluster_init = &init;
    fake_backend_apply(backend, &command, 0);
    buffer_done(&key);
    buffer_done(&certificate);
}

static void add_host(struct fake_backend *backend, unsigned number)
{
    uint8_t digest[32] = {(uint8_t)number};
    char text[4][40];
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__TokenCreate token = DROVER__TOKEN_CREATE__INIT;
    Drover__HostAdd add = DROVER__HOST_ADD__INIT;
    add.level = LEVEL_NEWEST;
    (void)snprintf(text[0], sizeof(text[0]), "token%u", number);
    (void)snprintf(text[1], sizeof(text[1]), "n%u", number);
    (void)snprintf(text[2], sizeof(text[2]), "10.0.0.%u:7400", number);
    (void)snprintf(text[3], sizeof(text[3]), "10.0.0.%u:7401", number);
    token.token_id = text[0];
    token.secret_sha256.data = digest;
    token.secret_sha256.len = sizeof(digest);
    token.expires_unix_ms = 1800000000000;
    command.what_case = DROVER__COMMAND__WHAT_TOKEN_CREATE;
    command.token_create = &token;
    fake_backend_apply(backend, &command, 0);
    add.token_id = text[0];
    add.secret_sha256 = token.secret_sha256;
    add.name = text[1];
    add.address = text[2];
    add.api_address = text[3];
    command.what_case = DROVER__COMMAND__WHAT_HOST_ADD;
    command.host_add = &add;
    fake_backend_apply(backend, &command, 0);
}

void fake_backend_form(struct fake_backend *backend, unsigned host_count)
{
    static char boot_id[] = "b00700000000000000000000000000b0";
    static char incarnation[] = "1nca";
    static char version[] = "0.1.0";
    uint8_t key[32];
    form_cluster(backend);
    for (unsigned number = 1; number <= host_count; number++) {
        if (number > 1) {
            add_host(backend, number);
        }
        Drover__Command command = DROVER__COMMAND__INIT;
        Drover__HostUp up = DROVER__HOST_UP__INIT;
        up.host_id = number;
        up.boot_id = boot_id;
        up.postcopy = true;
        up.incarnation = incarnation;
        up.memory_bytes = UINT64_C(8) << 30;
        up.cpus = 4;
        up.machine_newest = MACHINE_NEWEST;
        up.watchdog_ms = 2000;
        up.version = version;
        fake_host_key(number, key);
        up.session_key = (ProtobufCBinaryData){.data = key, .len = sizeof(key)};
        command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
        command.host_up = &up;
        fake_backend_apply(backend, &command, 0);
    }
    backend->self = (struct api_self){
        .host_id = 1, .leader_host_id = 1, .term = 3, .leads = true, .watchdog_ms = 2000};
}

void fake_backend_done(struct fake_backend *backend)
{
    cluster_state_free(backend->state);
}
