/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/state_index.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/cluster_state.h"

#define CLAIMS_MIN 64u /* a power of two */

/* All claims whose text has this hash. */
struct claim {
    uint64_t hash;
    uint64_t vm_ids; /* of all VMs that make it, by exclusive or: with one VM, its id */
    size_t count;    /* 0: free */
};

struct list {
    struct list *next;
    uint64_t key; /* a host's id, or a group as group_key() */
    struct cluster_vms vms;
    size_t capacity;
};

struct state_index {
    struct claim
        *claims; /* open addressing: on from the hash's place to the next free one */
    size_t claim_capacity, claims_used;
    size_t claim_total;
    struct list *lists; /* some for each host, none is freed before the end */
};

/* ---- claims ------------------------------------------------------------------------ */

/* FNV-1a. */
static uint64_t hash_of(enum state_claim claim, const char *text)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325) ^ (uint64_t)claim;
    hash *= UINT64_C(0x100000001b3);
    for (const char *c = text; *c != '\0'; c++) {
        hash = (hash ^ (uint8_t)*c) * UINT64_C(0x100000001b3);
    }
    return hash ^ hash >> 32;
}

static size_t place_of(const struct state_index *index, uint64_t hash)
{
    return (size_t)hash & (index->claim_capacity - 1);
}

/* Its claim, or the free place where it would be. */
static struct claim *find(const struct state_index *index, uint64_t hash)
{
    size_t at = place_of(index, hash);
    while (index->claims[at].count != 0 && index->claims[at].hash != hash) {
        at = (at + 1) & (index->claim_capacity - 1);
    }
    return &index->claims[at];
}

static void claim_add(struct state_index *index, uint64_t hash, uint64_t vm_id)
{
    struct claim *claim = find(index, hash);
    if (claim->count == 0) {
        CHECK(index->claims_used + 1 < index->claim_capacity); /* state_index_reserve() */
        *claim = (struct claim){.hash = hash};
        index->claims_used++;
    }
    claim->count++;
    claim->vm_ids ^= vm_id;
    index->claim_total++;
}

/* Those behind a place that becomes free move up, unless they would come before their
 * own. */
static void close_gap(struct state_index *index, size_t gap)
{
    size_t mask = index->claim_capacity - 1;
    for (size_t at = (gap + 1) & mask; index->claims[at].count != 0;
         at = (at + 1) & mask) {
        size_t wanted = place_of(index, index->claims[at].hash);
        if (((at - wanted) & mask) >= ((at - gap) & mask)) {
            index->claims[gap] = index->claims[at];
            gap = at;
        }
    }
    index->claims[gap] = (struct claim){0};
}

static void claim_drop(struct state_index *index, uint64_t hash, uint64_t vm_id)
{
    struct claim *claim = find(index, hash);
    CHECK(claim->count > 0);
    index->claim_total--;
    claim->vm_ids ^= vm_id;
    if (--claim->count == 0) {
        index->claims_used--;
        close_gap(index, (size_t)(claim - index->claims));
    }
}

static int reserve_claims(struct state_index *index, size_t more)
{
    size_t capacity = index->claim_capacity;
    while (capacity <= 2 * (index->claims_used + more)) {
        capacity *= 2;
    }
    if (capacity == index->claim_capacity) {
        return 0;
    }
    struct state_index larger = {.claims = calloc(capacity, sizeof(*larger.claims)),
                                 .claim_capacity = capacity};
    if (larger.claims == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < index->claim_capacity; i++) {
        if (index->claims[i].count != 0) {
            *find(&larger, index->claims[i].hash) = index->claims[i];
        }
    }
    free(index->claims);
    index->claims = larger.claims;
    index->claim_capacity = capacity;
    return 0;
}

/* ---- what a VM claims -------------------------------------------------------------- */

/* The claims of one record, one after the other. */
struct claims {
    const Drover__VmRecord *vm;
    size_t next;
};

/* False: there are no more. */
static bool next_claim(struct claims *claims, uint64_t *ret_hash)
{
    const Drover__VmSpec *spec = claims->vm->spec;
    size_t at = claims->next++;
    if (at == 0) {
        *ret_hash = hash_of(STATE_CLAIM_NAME, spec->name);
        return true;
    }
    if (--at == 0) {
        *ret_hash = hash_of(STATE_CLAIM_WRITES, spec->vars);
        return true;
    }
    if (--at < spec->n_disks) {
        *ret_hash = hash_of(vm_spec_disk_is_written(spec->disks[at]) ? STATE_CLAIM_WRITES
                                                                     : STATE_CLAIM_READS,
                            spec->disks[at]->path);
        return true;
    }
    at -= spec->n_disks;
    if (at < spec->n_nics) {
        *ret_hash = hash_of(STATE_CLAIM_MAC, spec->nics[at]->mac);
        return true;
    }
    at -= spec->n_nics;
    if (at < claims->vm->n_disks) {
        const Drover__FoundDisk *disk = claims->vm->disks[at];
        *ret_hash =
            hash_of(disk->writable ? STATE_CLAIM_DISK_WRITES : STATE_CLAIM_DISK_READS,
                    disk->identity);
        return true;
    }
    return false;
}

size_t state_index_claims(const struct state_index *index, enum state_claim claim,
                          const char *text, const Drover__VmRecord *own)
{
    uint64_t hash = hash_of(claim, text), own_hash;
    size_t count = find(index, hash)->count;
    struct claims claims = {.vm = own};
    while (count > 0 && own != NULL && next_claim(&claims, &own_hash)) {
        count -= own_hash == hash;
    }
    return count;
}

static bool path_claimed(const struct state_index *index, const char *path, bool writes,
                         const Drover__VmRecord *own)
{
    return state_index_claims(index, STATE_CLAIM_WRITES, path, own) > 0 ||
           (writes && state_index_claims(index, STATE_CLAIM_READS, path, own));
}

bool state_index_conflicts(const struct state_index *index, const Drover__VmSpec *spec,
                           const Drover__VmRecord *own)
{
    bool found = state_index_claims(index, STATE_CLAIM_NAME, spec->name, own) > 0 ||
                 (spec->vars[0] != '\0' && path_claimed(index, spec->vars, true, own));
    for (size_t i = 0; !found && i < spec->n_disks; i++) {
        found = path_claimed(index, spec->disks[i]->path,
                             vm_spec_disk_is_written(spec->disks[i]), own);
    }
    for (size_t i = 0; !found && i < spec->n_nics; i++) {
        found = spec->nics[i]->mac[0] != '\0' &&
                state_index_claims(index, STATE_CLAIM_MAC, spec->nics[i]->mac, own);
    }
    return found;
}

uint64_t state_index_named(const struct state_index *index, const char *name)
{
    const struct claim *claim = find(index, hash_of(STATE_CLAIM_NAME, name));
    return claim->count <= 1 ? claim->vm_ids : UINT64_MAX;
}

/* ---- lists ------------------------------------------------------------------------- */

#define GROUPS   (CLUSTER_VMS_AWAITED + 1)
#define HELD_KEY (UINT64_MAX - GROUPS)
#define KEYS_MAX (GROUPS + 5)

static uint64_t group_key(enum cluster_vm_group group)
{
    return UINT64_MAX - group;
}

static struct list *list_find(const struct state_index *index, uint64_t key)
{
    struct list *list = index->lists;
    while (list != NULL && list->key != key) {
        list = list->next;
    }
    return list;
}

static void add_host(uint64_t keys[KEYS_MAX], unsigned *count, uint64_t host_id)
{
    for (unsigned i = 0; i < *count; i++) {
        if (keys[i] == host_id) {
            return;
        }
    }
    if (host_id != 0) {
        keys[(*count)++] = host_id;
    }
}

/* The lists that a VM is in. */
static unsigned keys_of(const Drover__VmRecord *vm, uint64_t keys[KEYS_MAX])
{
    unsigned count = 0;
    bool wanted = vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING ||
                  vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
    add_host(keys, &count, vm->owner_host_id);
    add_host(keys, &count, vm->migration != NULL ? vm->migration->target_host_id : 0);
    add_host(keys, &count, vm->dependence != NULL ? vm->dependence->host_id : 0);
    add_host(keys, &count, vm->hold != NULL ? vm->hold->host_id : 0);
    if (wanted && (vm->owner_host_id == 0 || vm->started_epoch != vm->epoch)) {
        keys[count++] = group_key(CLUSTER_VMS_STARTING);
    }
    if (vm->migration != NULL) {
        keys[count++] = group_key(CLUSTER_VMS_MOVING);
    }
    if (vm->pending_migration != NULL) {
        keys[count++] = group_key(CLUSTER_VMS_PENDING);
    }
    if (vm->home_host_id != 0) {
        keys[count++] = group_key(CLUSTER_VMS_AWAY);
    }
    if (vm->spec->apart_from[0] != '\0' || vm->spec->together_with[0] != '\0') {
        keys[count++] = group_key(CLUSTER_VMS_WISHFUL);
    }
    if (vm->hold != NULL) {
        keys[count++] = HELD_KEY;
    }
    if (vm->awaited) {
        keys[count++] = group_key(CLUSTER_VMS_AWAITED);
    }
    return count;
}

/* Where the VM is in the list, or would be. */
static size_t position(const struct list *list, uint64_t vm_id)
{
    size_t low = 0;
    size_t high = list->vms.count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (list->vms.at[middle]->vm_id < vm_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static int reserve_list(struct state_index *index, uint64_t key, size_t vm_count)
{
    struct list *list = list_find(index, key);
    if (list == NULL) {
        list = calloc(1, sizeof(*list));
        if (list == NULL) {
            return -ENOMEM;
        }
        *list = (struct list){.next = index->lists, .key = key};
        index->lists = list;
    }
    if (list->capacity < vm_count) {
        size_t capacity = 2 * vm_count;
        const Drover__VmRecord **larger =
            realloc(list->vms.at, capacity * sizeof(const Drover__VmRecord *));
        if (larger == NULL) {
            return -ENOMEM;
        }
        list->vms.at = larger;
        list->capacity = capacity;
    }
    return 0;
}

static void list_drop(const struct state_index *index, uint64_t key, uint64_t vm_id)
{
    struct list *list = list_find(index, key);
    size_t at = position(list, vm_id);
    CHECK(at < list->vms.count && list->vms.at[at]->vm_id == vm_id);
    list->vms.count--;
    memmove(list->vms.at + at, list->vms.at + at + 1,
            (list->vms.count - at) * sizeof(const Drover__VmRecord *));
}

static void list_put(const struct state_index *index, uint64_t key,
                     const Drover__VmRecord *vm)
{
    struct list *list = list_find(index, key);
    size_t at = position(list, vm->vm_id);
    if (at == list->vms.count || list->vms.at[at]->vm_id != vm->vm_id) {
        CHECK(list->vms.count < list->capacity); /* state_index_reserve() */
        memmove(list->vms.at + at + 1, list->vms.at + at,
                (list->vms.count - at) * sizeof(const Drover__VmRecord *));
        list->vms.count++;
    }
    list->vms.at[at] = vm;
}

static bool has_key(const uint64_t keys[KEYS_MAX], unsigned count, uint64_t key)
{
    for (unsigned i = 0; i < count; i++) {
        if (keys[i] == key) {
            return true;
        }
    }
    return false;
}

static const struct cluster_vms *vms_of(const struct state_index *index, uint64_t key)
{
    static const struct cluster_vms none;
    const struct list *list = list_find(index, key);
    return list != NULL ? &list->vms : &none;
}

const struct cluster_vms *state_index_group(const struct state_index *index,
                                            enum cluster_vm_group group)
{
    return vms_of(index, group_key(group));
}

const struct cluster_vms *state_index_held(const struct state_index *index)
{
    return vms_of(index, HELD_KEY);
}

const struct cluster_vms *state_index_host(const struct state_index *index,
                                           uint64_t host_id)
{
    return vms_of(index, host_id);
}

/* ---- both -------------------------------------------------------------------------- */

int state_index_create(struct state_index **ret_index)
{
    struct state_index *index = calloc(1, sizeof(*index));
    if (index == NULL) {
        return -ENOMEM;
    }
    index->claim_capacity = CLAIMS_MIN;
    index->claims = calloc(CLAIMS_MIN, sizeof(*index->claims));
    if (index->claims == NULL) {
        free(index);
        return -ENOMEM;
    }
    *ret_index = index;
    return 0;
}

void state_index_free(struct state_index *index)
{
    if (index == NULL) {
        return;
    }
    while (index->lists != NULL) {
        struct list *list = index->lists;
        index->lists = list->next;
        free(list->vms.at);
        free(list);
    }
    free(index->claims);
    free(index);
}

int state_index_reserve(struct state_index *index, Drover__VmRecord *const *vms,
                        size_t count, size_t vm_count)
{
    size_t more = 1; /* the request */
    for (size_t i = 0; i < count; i++) {
        struct claims claims = {.vm = vms[i]};
        uint64_t hash, keys[KEYS_MAX];
        while (next_claim(&claims, &hash)) {
            more++;
        }
        unsigned key_count = keys_of(vms[i], keys);
        for (unsigned k = 0; k < key_count; k++) {
            int rv = reserve_list(index, keys[k], vm_count);
            if (rv != 0) {
                return rv;
            }
        }
    }
    return reserve_claims(index, more);
}

void state_index_replace(struct state_index *index, const Drover__VmRecord *before,
                         const Drover__VmRecord *now)
{
    uint64_t hash, old_keys[KEYS_MAX], keys[KEYS_MAX];
    unsigned old_count = before != NULL ? keys_of(before, old_keys) : 0;
    unsigned count = now != NULL ? keys_of(now, keys) : 0;
    struct claims old_claims = {.vm = before}, claims = {.vm = now};
    while (before != NULL && next_claim(&old_claims, &hash)) {
        claim_drop(index, hash, before->vm_id);
    }
    while (now != NULL && next_claim(&claims, &hash)) {
        claim_add(index, hash, now->vm_id);
    }
    for (unsigned i = 0; i < old_count; i++) {
        if (!has_key(keys, count, old_keys[i])) {
            list_drop(index, old_keys[i], before->vm_id);
        }
    }
    for (unsigned i = 0; i < count; i++) {
        list_put(index, keys[i], now);
    }
}

void state_index_request_add(struct state_index *index, const char *request_id)
{
    claim_add(index, hash_of(STATE_CLAIM_REQUEST, request_id), 0);
}

void state_index_request_drop(struct state_index *index, const char *request_id)
{
    claim_drop(index, hash_of(STATE_CLAIM_REQUEST, request_id), 0);
}

bool state_index_matches(const struct state_index *index,
                         const Drover__ClusterState *record)
{
    size_t claim_total = record->n_requests, listed = 0, there = 0;
    for (size_t i = 0; i < record->n_requests; i++) {
        if (!state_index_claims(index, STATE_CLAIM_REQUEST,
                                record->requests[i]->request_id, NULL)) {
            return false;
        }
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        struct claims claims = {.vm = vm};
        uint64_t hash, keys[KEYS_MAX];
        while (next_claim(&claims, &hash)) {
            claim_total++;
            if (find(index, hash)->count == 0) {
                return false;
            }
        }
        unsigned count = keys_of(vm, keys);
        for (unsigned k = 0; k < count; k++) {
            const struct list *list = list_find(index, keys[k]);
            size_t at = list != NULL ? position(list, vm->vm_id) : 0;
            if (list == NULL || at == list->vms.count || list->vms.at[at] != vm) {
                return false;
            }
        }
        listed += count;
    }
    for (const struct list *list = index->lists; list != NULL; list = list->next) {
        there += list->vms.count;
    }
    return claim_total == index->claim_total && listed == there;
}
