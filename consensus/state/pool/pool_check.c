/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool_check.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "consensus/spec/text.h"
#include "consensus/state/auth/secrets.h"
#include "consensus/state/pool/pool.h"

#define DIGITS       "0123456789"
#define ALPHANUMERIC DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define UID_LENGTH   16u
#define WORD_SIZE    64u
#define TEXT_MAX     253u
#define KEY_LEAST    40u
/* None of these lets a write fail while the server may still execute it, as `soft` would. */
#define NFS_OPTIONS "vers,nfsvers,proto,port,mountproto,mountport,nconnect,rsize,wsize,timeo,hard,nolock,noresvport"

static bool consists_of(const char *text, const char *characters, size_t least, size_t most)
{
    size_t length = strspn(text, characters);
    return text[length] == '\0' && length >= least && length <= most;
}

/* What follows the name or address with which `text` begins; NULL: there is none. */
static const char *skip_host(const char *text)
{
    if (text[0] != '[') {
        size_t length = strspn(text, ALPHANUMERIC "._-");
        return strspn(text, ALPHANUMERIC) > 0 && length <= TEXT_MAX ? text + length : NULL;
    }
    char address[INET6_ADDRSTRLEN] = "";
    struct in6_addr unused;
    size_t length = strcspn(text + 1, "]");
    if (text[length + 1] != ']' || length >= sizeof(address)) {
        return NULL;
    }
    memcpy(address, text + 1, length);
    return inet_pton(AF_INET6, address, &unused) == 1 ? text + length + 2 : NULL;
}

static bool is_monitor(const char *text)
{
    const char *rest = skip_host(text);
    if (rest == NULL || rest[0] == '\0') {
        return rest != NULL;
    }
    return rest[0] == ':' && rest[1] != '0' && consists_of(rest + 1, DIGITS, 1, 5) &&
           strtoul(rest + 1, NULL, 10) <= UINT16_MAX;
}

static bool is_word(const char *text)
{
    return text_word_valid(text, WORD_SIZE) && strspn(text, ALPHANUMERIC) > 0;
}

int pool_check_key(const char *key, struct error *err)
{
    if (consists_of(key, ALPHANUMERIC "+/=", KEY_LEAST, POOL_KEY_SIZE - 1) && strlen(key) % 4 == 0) {
        return 0;
    }
    return error_refuse_field(
        err, DROVER_EBADINPUT, "pool_key_invalid", "ceph.key",
        "that is not a Ceph key: use the user's keyring, or the output of 'ceph auth get-key client.USER'");
}

static int check_ceph(const Drover__CephPool *ceph, struct error *err)
{
    bool valid = ceph->n_monitors > 0 && ceph->n_monitors <= POOL_MONITORS_MAX;
    for (size_t i = 0; valid && i < ceph->n_monitors; i++) {
        valid = is_monitor(ceph->monitors[i]);
    }
    if (!valid) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "pool_monitors_invalid", "ceph.monitors",
            "specify 1 to %u{limit} Ceph monitors as HOST or HOST:PORT, with an IPv6 address in brackets",
            POOL_MONITORS_MAX);
    }
    if (!is_word(ceph->pool)) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "pool_ceph_pool_invalid", "ceph.pool",
            "specify the pool's name in Ceph (--ceph-pool), in letters, digits, '.', '_' and '-'");
    }
    if (!is_word(ceph->user)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "pool_user_invalid", "ceph.user",
                                  "specify the Ceph user in letters, digits, '.', '_' and '-'");
    }
    return secret_text_sealed(ceph->key) ? 0 : pool_check_key(ceph->key, err);
}

static bool are_options(const char *text)
{
    bool valid = consists_of(text, ALPHANUMERIC "=,.", 0, TEXT_MAX);
    for (const char *at = text[0] != '\0' ? text : NULL; valid && at != NULL;) {
        char name[WORD_SIZE];
        const char *comma = strchr(at, ',');
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(at, "=,"), at);
        valid = name[0] != '\0' && text_list_has(NFS_OPTIONS, name);
        at = comma != NULL ? comma + 1 : NULL;
    }
    return valid;
}

static int check_nfs(const Drover__NfsPool *nfs, struct error *err)
{
    const char *rest = skip_host(nfs->server);
    if (rest == NULL || rest[0] != '\0') {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "pool_server_invalid", "nfs.server",
            "specify the NFS server as a name or an address without a port, with an IPv6 address in brackets");
    }
    if ((strcmp(nfs->path, "/") != 0 && !text_path_valid(nfs->path)) || strlen(nfs->path) > TEXT_MAX) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "pool_path_invalid", "nfs.path",
            "specify the export as an absolute path, such as /volume1/vms, without '.', '..' or '//'");
    }
    if (!are_options(nfs->options)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "pool_options_invalid", "nfs.options",
                                  "a pool is always mounted hard and writable, and export options belong on the "
                                  "server: use only the mount options " NFS_OPTIONS);
    }
    return 0;
}

int pool_check(const Drover__PoolRecord *pool, struct error *err)
{
    bool ceph = pool->kind == POOL_KIND(CEPH), nfs = pool->kind == POOL_KIND(NFS);
    if (!id_name_valid(pool->name) || strlen(pool->name) >= POOL_NAME_SIZE) {
        return error_refuse_field(err, DROVER_EBADINPUT, "pool_name_invalid", "name",
                                  "a pool's name has 1 to %u{limit} lowercase letters, digits and inner hyphens",
                                  POOL_NAME_SIZE - 1);
    }
    if (ceph != (pool->ceph != NULL) || nfs != (pool->nfs != NULL) || pool_is_shared(pool) != (ceph || nfs) ||
        !consists_of(pool->uid, DIGITS "abcdef", UID_LENGTH, UID_LENGTH)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "pool_kind_invalid", "kind",
                                  "specify the kind replicated, ceph or nfs, and the settings of only that kind");
    }
    return ceph ? check_ceph(pool->ceph, err) : nfs ? check_nfs(pool->nfs, err) : 0;
}

static bool is_same_storage(const Drover__PoolRecord *one, const Drover__PoolRecord *other)
{
    if (one->nfs != NULL && other->nfs != NULL) {
        return strcmp(one->nfs->server, other->nfs->server) == 0 && strcmp(one->nfs->path, other->nfs->path) == 0;
    }
    return one->ceph != NULL && other->ceph != NULL && strcmp(one->ceph->pool, other->ceph->pool) == 0 &&
           strcmp(one->ceph->monitors[0], other->ceph->monitors[0]) == 0;
}

static size_t count_replicated(const Drover__ClusterState *record)
{
    size_t count = 0;
    for (size_t i = 0; i < pool_count(record); i++) {
        count += !pool_is_shared(pool_at(record, i));
    }
    return count;
}

int pool_check_new(const Drover__ClusterState *record, const Drover__PoolRecord *pool, struct error *err)
{
    int rv = pool_check(pool, err);
    for (size_t i = 0; rv == 0 && i < pool_count(record); i++) {
        const Drover__PoolRecord *other = pool_at(record, i);
        if (strcmp(other->name, pool->name) == 0 || strcmp(other->uid, pool->uid) == 0) {
            rv = error_refuse_field(err, DROVER_EEXISTS, "pool_exists", "name",
                                    "pool '%s{pool}' already exists: choose another name", other->name);
        } else if (is_same_storage(other, pool)) {
            rv = error_refuse(err, DROVER_EEXISTS, "pool_storage_in_use",
                              "that storage is already pool '%s{pool}': use that pool", other->name);
        }
    }
    if (rv == 0 && (pool_count(record) >= POOLS_MAX ||
                    (!pool_is_shared(pool) && count_replicated(record) >= POOLS_REPLICATED_MAX))) {
        rv = error_refuse(err, DROVER_ELIMIT, "pool_limit",
                          "a cluster can have %u{limit} pools, of which %u are replicated: remove one first", POOLS_MAX,
                          POOLS_REPLICATED_MAX);
    }
    return rv;
}

bool pool_check_parts(const Drover__ClusterState *record, const Drover__HostStorage *storage)
{
    uint64_t last_id = POOL_BUILTIN_ID;
    for (size_t i = 0; storage != NULL && i < storage->n_pools; i++) {
        const Drover__PoolRecord *pool = pool_find(record, storage->pools[i]->pool_id);
        if (pool == NULL || pool_is_shared(pool) || pool->pool_id <= last_id || storage->pools[i]->n_pools > 0) {
            return false;
        }
        last_id = pool->pool_id;
    }
    return storage == NULL || storage->pool_id == POOL_BUILTIN_ID;
}

bool pool_check_state(const Drover__ClusterState *record, struct error *err)
{
    bool valid = pool_count(record) <= POOLS_MAX && count_replicated(record) <= POOLS_REPLICATED_MAX &&
                 pool_find(record, record->default_pool_id) != NULL;
    for (size_t i = 1; valid && i < pool_count(record); i++) {
        const Drover__PoolRecord *pool = pool_at(record, i);
        valid = pool->pool_id > pool_at(record, i - 1)->pool_id && pool_find_name(record, pool->name) == pool &&
                pool_check(pool, NULL) == 0;
    }
    for (size_t i = 0; valid && i < record->n_hosts; i++) {
        valid = pool_check_parts(record, record->hosts[i]->storage);
    }
    for (size_t i = 0; valid && i < record->n_disks; i++) {
        const Drover__PoolRecord *pool = pool_find(record, record->disks[i]->pool_id);
        valid = pool != NULL && pool->kind == record->disks[i]->pool_kind;
    }
    if (!valid) {
        (void)error_set(err, DROVER_EMALFORMED, "a pool is invalid, or a disk or host refers to a missing one");
    }
    return valid;
}
