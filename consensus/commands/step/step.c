/* SPDX-License-Identifier: Apache-2.0 */
/* Copies of records, edited by a handler and swapped in at the end. */

#include "consensus/commands/step/step.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/step/step_backup.h"
#include "consensus/commands/step/step_bin.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_import.h"
#include "consensus/events/legacy_record.h"
#include "consensus/spec/text.h"
#include "consensus/state/auth/access_audit.h"
#include "consensus/state/auth/role_binding.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/state_index.h"
#include "consensus/state/vm/vm_hold.h"

/* ---- records ----------------------------------------------------------------------- */

/* ---- answers ----------------------------------------------------------------------- */

int step_refuse(struct apply_step *step, int code, const char *reason, const char *format, ...)
{
    struct error err = {0};
    va_list values;
    va_start(values, format);
    (void)error_refuse_va(&err, code, reason, NULL, format, values);
    va_end(values);
    return step_refuse_error(step, &err);
}

int step_refuse_field(struct apply_step *step, int code, const char *reason, const char *field, const char *format, ...)
{
    struct error err = {0};
    va_list values;
    va_start(values, format);
    (void)error_refuse_va(&err, code, reason, field, format, values);
    va_end(values);
    return step_refuse_error(step, &err);
}

int step_refusal(struct apply_step *step, enum refusal_message message, const char *format, ...)
{
    struct error err = {.stored = step->stores_refusal};
    va_list values;
    va_start(values, format);
    (void)refusal_set_va(&err, message, format, values);
    va_end(values);
    return step_refuse_error(step, &err);
}

int step_refuse_error(struct apply_step *step, const struct error *err)
{
    CHECK(err->code < 0 && err->code != -ENOMEM);
    text_for_people(err->text, step->result->text, sizeof(step->result->text));
    step->result->reason = err->reason;
    step->result->detail = err->detail;
    return err->code;
}

/* ---- reading ----------------------------------------------------------------------- */

const Drover__HostRecord *step_host(const struct apply_step *step, uint64_t host_id)
{
    long at = record_host_position(step->record, host_id);
    if (at < 0) {
        return NULL;
    }
    return step->hosts[at] != NULL ? step->hosts[at] : step->record->hosts[at];
}

/* Where the copy of that VM is among the step's, or would be. */
static size_t copy_at(const struct apply_step *step, size_t position)
{
    size_t low = 0;
    size_t high = step->vm_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (step->vm_positions[middle] < position) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const Drover__VmRecord *step_vm_at(const struct apply_step *step, size_t position)
{
    CHECK(position < step->record->n_vms);
    size_t at = copy_at(step, position);
    return at < step->vm_count && step->vm_positions[at] == position
               ? step->vms[at]
               : step->record->vms[position];
}

const Drover__VmRecord *step_vm(const struct apply_step *step, uint64_t vm_id)
{
    long at = record_vm_position(step->record, vm_id);
    return at < 0 ? NULL : step_vm_at(step, (size_t)at);
}

const char *step_host_name(const struct apply_step *step, uint64_t host_id,
                           char text[STEP_NAME_SIZE])
{
    const Drover__HostRecord *host = step_host(step, host_id);
    if (host != NULL) {
        (void)snprintf(text, STEP_NAME_SIZE, LEGACY_HOST_BY_NAME, host->name);
    } else {
        (void)snprintf(text, STEP_NAME_SIZE, LEGACY_HOST_BY_NUMBER, (unsigned long long)host_id);
    }
    return text;
}

const char *step_host_name_of(const struct apply_step *step, uint64_t host_id)
{
    const Drover__HostRecord *host = step_host(step, host_id);
    return host != NULL ? host->name : "";
}

const Drover__Selftest *step_selftest(const struct apply_step *step)
{
    return step->selftest != NULL ? step->selftest : step->record->selftest;
}

uint64_t step_host_memory_used(const struct apply_step *step, uint64_t host_id,
                               uint64_t except_vm_id)
{
    CHECK(step->vm_count == 0); /* what the step changes would not count */
    return vm_hold_memory_used(state_index_host(step->state_index, host_id), host_id, except_vm_id);
}

/* ---- writing ----------------------------------------------------------------------- */

static void *edit(struct apply_step *step, void **slot, const void *original)
{
    if (*slot == NULL) {
        *slot = record_copy(original);
        step->no_memory |= *slot == NULL;
    }
    return *slot;
}

Drover__HostRecord *step_edit_host(struct apply_step *step, uint64_t host_id)
{
    long at = record_host_position(step->record, host_id);
    CHECK(at >= 0 && at < LIMIT_HOSTS);
    return edit(step, (void **)&step->hosts[at], step->record->hosts[at]);
}

/* Room for one more VM's copy. */
static bool reserve_copy(struct apply_step *step)
{
    if ((step->vm_count & (step->vm_count - 1)) != 0) {
        return true; /* the room doubles at powers of two */
    }
    size_t capacity = step->vm_count == 0 ? 1 : 2 * step->vm_count;
    Drover__VmRecord **vms = realloc(step->vms, capacity * sizeof(*vms));
    if (vms == NULL) {
        return false;
    }
    step->vms = vms;
    size_t *positions = realloc(step->vm_positions, capacity * sizeof(*positions));
    if (positions == NULL) {
        return false;
    }
    step->vm_positions = positions;
    return true;
}

Drover__VmRecord *step_edit_vm_at(struct apply_step *step, size_t position)
{
    CHECK(position < step->record->n_vms);
    size_t at = copy_at(step, position);
    if (at < step->vm_count && step->vm_positions[at] == position) {
        return step->vms[at];
    }
    if (!reserve_copy(step)) {
        step->no_memory = true;
        return NULL;
    }
    Drover__VmRecord *copy = record_copy(step->record->vms[position]);
    if (copy == NULL) {
        step->no_memory = true;
        return NULL;
    }
    size_t behind = step->vm_count++ - at;
    memmove(step->vms + at + 1, step->vms + at, behind * sizeof(*step->vms));
    memmove(step->vm_positions + at + 1, step->vm_positions + at,
            behind * sizeof(*step->vm_positions));
    step->vms[at] = copy;
    step->vm_positions[at] = position;
    return copy;
}

Drover__VmRecord *step_edit_vm(struct apply_step *step, uint64_t vm_id)
{
    long at = record_vm_position(step->record, vm_id);
    CHECK(at >= 0);
    return step_edit_vm_at(step, (size_t)at);
}

Drover__TokenRecord *step_edit_token(struct apply_step *step, size_t position)
{
    CHECK(position < step->record->n_tokens && position < LIMIT_TOKENS);
    return edit(step, (void **)&step->tokens[position], step->record->tokens[position]);
}

Drover__Selftest *step_edit_selftest(struct apply_step *step)
{
    return edit(step, (void **)&step->selftest, step->record->selftest);
}

void step_set_string(struct apply_step *step, char **field, const char *value)
{
    step->no_memory |= record_set_string(field, value) != 0;
}

void step_set_text(struct apply_step *step, char **field, const char *value)
{
    char text[ERROR_TEXT_SIZE];
    text_for_people(value, text, sizeof(text));
    step_set_string(step, field, text);
}

void step_set_bytes(struct apply_step *step, ProtobufCBinaryData *field,
                    const ProtobufCBinaryData *value)
{
    uint8_t *copy = malloc(value->len + 1);
    if (copy == NULL) {
        step->no_memory = true;
        return;
    }
    if (value->len > 0) {
        memcpy(copy, value->data, value->len);
    }
    free(field->data);
    *field = (ProtobufCBinaryData){.data = copy, .len = value->len};
}

/* ---- size -------------------------------------------------------------------------- */

#define NUMBERS_BYTES_MAX 128u /* the state's own, which grow with no record */
#define HEAD_BYTES_MAX    16u  /* before a record within the state */

bool step_fits(const struct apply_step *step, size_t more, size_t limit)
{
    if (*step->packed_most != 0 && *step->packed_most + more <= limit) {
        return true;
    }
    size_t size = drover__cluster_state__get_packed_size(step->record);
    *step->packed_most = size + NUMBERS_BYTES_MAX;
    return size + more <= limit;
}

static size_t size_of(const void *message)
{
    return message == NULL ? 0 : protobuf_c_message_get_packed_size(message) + HEAD_BYTES_MAX;
}

static size_t size_of_all(const void *messages, size_t count)
{
    const void *const *at = messages;
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        size += size_of(at[i]);
    }
    return size;
}

/* What the step replaces is not taken off: the next step_fits() that minds looks anew. */
static void note_growth(const struct apply_step *step)
{
    if (*step->packed_most != 0) {
        *step->packed_most += size_of_all(step->hosts, LIMIT_HOSTS) + size_of_all(step->tokens, LIMIT_TOKENS) +
                              size_of_all(step->vms, step->vm_count) + size_of(step->new_host) +
                              size_of_all(step->disks.at, step->disks.count) + size_of(step->backups.target) + size_of(step->backups.policies) +
                              size_of(step->notify) + size_of(step->updates) + size_of(step->selftest) + size_of(step->ups) + size_of(step->networks) + size_of(step->backups.changed) + size_of(step->backups.search) +
                              size_of(step->backups.store) + size_of(step->backups.copy) + size_of(step->bin.added) + size_of(step->imports.changed) + size_of(step->images) +
                              size_of(step->people) + size_of(step->directory) + size_of(step->new_vm) + size_of(step->new_token) +
                              size_of_all(step->tasks.at, step->tasks.count) +
                              size_of(step->new_request) + size_of_all(step->events, step->event_count) +
                              size_of_all(step->pools.edited, POOLS_MAX) + size_of(step->pools.added) +
                              size_of(step->standbys.site) + size_of_all(step->standbys.at, step->standbys.count);
    }
}

/* ---- the end ----------------------------------------------------------------------- */

/* Room for one more pointer, before anything is changed. */
static bool reserve_one(void *array, size_t count)
{
    void ***at = array;
    void **larger = realloc(*at, (count + 1) * sizeof(void *));
    if (larger == NULL) {
        return false;
    }
    *at = larger;
    return true;
}

static bool reserve_events(Drover__ClusterState *record, size_t more)
{
    Drover__Event **larger =
        realloc(record->events, (record->n_events + more + 1) * sizeof(*larger));
    if (larger == NULL) {
        return false;
    }
    record->events = larger;
    return true;
}

static void swap_records(void *array, size_t count, void *copies)
{
    void **originals = array;
    void **edited = copies;
    for (size_t i = 0; i < count; i++) {
        if (edited[i] != NULL) {
            record_free(originals[i]);
            originals[i] = TAKE(edited[i]);
        }
    }
}

static void swap_vms(struct apply_step *step)
{
    for (size_t i = 0; i < step->vm_count; i++) {
        Drover__VmRecord **original = &step->record->vms[step->vm_positions[i]];
        state_index_replace(step->state_index, *original, step->vms[i]);
        record_free(*original);
        *original = TAKE(step->vms[i]);
    }
}

static void drop_record(void *array, size_t *count, const void *gone)
{
    void **records = array;
    for (size_t i = 0; i < *count; i++) {
        if (records[i] == gone) {
            record_free(records[i]);
            memmove(records + i, records + i + 1, (*count - i - 1) * sizeof(*records));
            (*count)--;
            return;
        }
    }
}

static void drop_vm(const struct apply_step *step, const Drover__VmRecord *gone)
{
    Drover__ClusterState *record = step->record;
    long at = record_vm_position(record, gone->vm_id);
    CHECK(at >= 0 && record->vms[at] == gone);
    state_index_replace(step->state_index, gone, NULL);
    record_free(record->vms[at]);
    record->n_vms--;
    memmove(record->vms + at, record->vms + at + 1,
            (record->n_vms - (size_t)at) * sizeof(*record->vms));
}

/* There is room. One that comes back has its old id. */
static void insert_vm(Drover__ClusterState *record, Drover__VmRecord *vm)
{
    size_t at = record->n_vms++;
    while (at > 0 && record->vms[at - 1]->vm_id > vm->vm_id) {
        record->vms[at] = record->vms[at - 1];
        at--;
    }
    record->vms[at] = vm;
    record->next_vm_id = vm->vm_id >= record->next_vm_id ? vm->vm_id + 1 : record->next_vm_id;
}

/* They have room of their own. Older releases kept them as any other event. */
static void drop_old_looks(Drover__ClusterState *record)
{
    size_t over = 0, kept = 0;
    for (size_t i = 0; i < record->n_events; i++) {
        over += access_audit_is_kind(record->events[i]->kind);
    }
    over = over > ACCESS_AUDIT_MAX ? over - ACCESS_AUDIT_MAX : 0;
    for (size_t i = 0; over > 0 && i < record->n_events; i++) {
        if (over > i - kept && access_audit_is_kind(record->events[i]->kind)) {
            record_free(record->events[i]);
        } else {
            record->events[kept++] = record->events[i];
        }
    }
    record->n_events = over > 0 ? kept : record->n_events;
}

static void append_events(struct apply_step *step, Drover__ClusterState *record)
{
    bool looked = record->level >= 2 && step->event_count > 0 && access_audit_is_kind(step->events[step->event_count - 1]->kind);
    for (size_t i = 0; i < step->event_count; i++) {
        record->events[record->n_events++] = TAKE(step->events[i]);
    }
    step->event_count = 0;
    if (looked) {
        drop_old_looks(record);
    }
    if (record->n_events > LIMIT_EVENTS) {
        size_t over = record->n_events - LIMIT_EVENTS;
        for (size_t i = 0; i < over; i++) {
            record_free(record->events[i]);
        }
        memmove(record->events, record->events + over,
                LIMIT_EVENTS * sizeof(*record->events));
        record->n_events = LIMIT_EVENTS;
    }
}

/* Below level 3, a chosen `suggest` cannot be told from the default, so both become the new default. */
static void take_level(Drover__ClusterState *record, uint32_t level)
{
    if (record->level < 3 && level >= 3 && record->balance == DROVER__BALANCE__BALANCE_SUGGEST) {
        record->balance = DROVER__BALANCE__BALANCE_AUTO;
    }
    record->level = level;
}

static void take_new_cluster(struct apply_step *step)
{
    Drover__ClusterState *record = step->record;
    Drover__ClusterState *from = step->new_cluster;
    record->version = from->version;
    record->lease_ms = from->lease_ms;
    record->next_host_id = from->next_host_id;
    record->next_vm_id = from->next_vm_id;
    take_level(record, from->level);
    record->cluster_id = from->cluster_id;
    record->ca_certificate_pem = from->ca_certificate_pem;
    record->ca_key_pem = from->ca_key_pem;
    record->secrets_key_sha256 = from->secrets_key_sha256;
    free(TAKE(step->new_cluster)); /* its members have moved */
}

/* The old ones go with the step. */
static void take_images(struct apply_step *step)
{
    Drover__ClusterState *record = step->record, *from = step->images;
    Drover__ImageRecord **images = record->images;
    size_t count = record->n_images;
    record->images = from->images;
    record->n_images = from->n_images;
    record->next_image_id = from->next_image_id;
    from->images = images;
    from->n_images = count;
}

/* The old ones go with the step. */
static void take_people(struct apply_step *step)
{
    Drover__ClusterState *record = step->record, *from = step->people;
    Drover__UserRecord **users = record->users;
    Drover__AccessTokenRecord **tokens = record->access_tokens;
    size_t user_count = record->n_users, token_count = record->n_access_tokens;
    record->users = from->users;
    record->n_users = from->n_users;
    record->access_tokens = from->access_tokens;
    record->n_access_tokens = from->n_access_tokens;
    from->users = users;
    from->n_users = user_count;
    from->access_tokens = tokens;
    from->n_access_tokens = token_count;
    if (from->rights != NULL) {
        Drover__Right **rights = record->rights;
        size_t right_count = record->n_rights;
        record->rights = from->rights;
        record->n_rights = from->n_rights;
        from->rights = rights;
        from->n_rights = right_count;
    }
    role_binding_drop_orphans(record);
}

int step_commit(struct apply_step *step)
{
    Drover__ClusterState *record = step->record;
    if (step->no_memory || !reserve_one(&record->hosts, record->n_hosts) || !reserve_one(&record->vms, record->n_vms) ||
        !reserve_one(&record->tokens, record->n_tokens) || !reserve_one(&record->requests, record->n_requests) ||
        !step_disks_reserve(&step->disks, record) || !step_backup_reserve(&step->backups, record) ||
        !step_bin_reserve(&step->bin, record) || !step_imports_reserve(&step->imports, record) ||
        !step_tasks_reserve(&step->tasks, record) || !step_pools_reserve(&step->pools, record) ||
        !step_standbys_reserve(&step->standbys, record) || !reserve_events(record, step->event_count) ||
        state_index_reserve(step->state_index, step->vms, step->vm_count, record->n_vms + 1) != 0 ||
        (step->new_vm != NULL && state_index_reserve(step->state_index, &step->new_vm, 1, record->n_vms + 1) != 0)) {
        return -ENOMEM;
    }
    note_growth(step);
    if (step->new_cluster != NULL) {
        take_new_cluster(step);
    }
    /* From here nothing can fail. Swap by position first: dropping moves positions. */
    CHECK(record->n_hosts <= LIMIT_HOSTS && record->n_tokens <= LIMIT_TOKENS);
    swap_records(record->hosts, record->n_hosts, step->hosts);
    swap_records(record->tokens, record->n_tokens, step->tokens);
    swap_vms(step);
    if (step->gone != NULL) {
        drop_record(record->hosts, &record->n_hosts, step->gone);
        drop_record(record->tokens, &record->n_tokens, step->gone);
    }
    if (step->gone_vm != NULL) {
        drop_vm(step, step->gone_vm);
    }
    if (step->new_host != NULL) {
        record->next_host_id = step->new_host->host_id + 1;
        record->hosts[record->n_hosts++] = TAKE(step->new_host);
    }
    if (step->new_vm != NULL) {
        state_index_replace(step->state_index, NULL, step->new_vm);
        insert_vm(record, TAKE(step->new_vm));
    }
    step_disks_take(&step->disks, record);
    step_backup_take(&step->backups, record);
    step_bin_take(&step->bin, record);
    step_pools_take(&step->pools, record);
    step_imports_take(&step->imports, record);
    step_standbys_take(&step->standbys, record);
    step_tasks_take(&step->tasks, record);
    if (step->notify != NULL) {
        record_free(record->notify);
        record->notify = TAKE(step->notify);
    }
    if (step->directory != NULL) {
        record_free(record->directory);
        record->directory = step->directory->n_servers > 0 ? TAKE(step->directory) : NULL;
    }
    if (step->updates != NULL) {
        record_free(record->updates);
        record->updates = TAKE(step->updates);
    }
    if (step->selftest != NULL) {
        record_free(record->selftest);
        record->selftest = TAKE(step->selftest);
    }
    if (step->networks != NULL) {
        record_free(record->networks);
        record->networks = step->networks->n_networks > 0 ? TAKE(step->networks) : NULL;
    }
    if (step->ups != NULL) {
        record_free(record->ups);
        record->ups = step->ups->n_upses > 0 ? TAKE(step->ups) : NULL;
    }
    if (step->images != NULL) {
        take_images(step);
    }
    if (step->people != NULL) {
        take_people(step);
    }
    if (step->gone_vm != NULL || step->bin.gone_count > 0) {
        role_binding_drop_orphans(record);
    }
    if (step->new_token != NULL) {
        record->tokens[record->n_tokens++] = TAKE(step->new_token);
    }
    record->encryption_enforced |= step->enforces_encryption;
    if (step->setting != NULL) {
        step_setting_take(record, step->setting, step->index);
    }
    if (step->level != 0) {
        take_level(record, step->level);
    }
    if (step->sealed != NULL) {
        step_secrets_take(step);
    }
    if (step->new_request != NULL) {
        step_request_add(record, step->state_index, TAKE(step->new_request));
    }
    append_events(step, record);
    return 0;
}

void step_done(struct apply_step *step)
{
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        record_free(step->hosts[i]);
    }
    for (size_t i = 0; i < LIMIT_TOKENS; i++) {
        record_free(step->tokens[i]);
    }
    for (size_t i = 0; i < step->vm_count; i++) {
        record_free(step->vms[i]);
    }
    free(step->vms);
    free(step->vm_positions);
    step_disks_done(&step->disks);
    step_backup_done(&step->backups);
    step_bin_done(&step->bin);
    step_pools_done(&step->pools);
    step_imports_done(&step->imports);
    step_standbys_done(&step->standbys);
    step_tasks_done(&step->tasks);
    record_free(step->notify);
    record_free(step->directory);
    record_free(step->updates);
    record_free(step->selftest);
    record_free(step->ups);
    record_free(step->networks);
    record_free(step->new_host);
    record_free(step->new_vm);
    record_free(step->new_token);
    record_free(step->new_request);
    record_free(step->new_cluster);
    record_free(step->images);
    record_free(step->people);
    for (size_t i = 0; i < step->event_count; i++) {
        record_free(step->events[i]);
    }
    free(step->events);
    for (size_t i = 0; i < step->sealed_count; i++) {
        free(step->sealed[i]);
    }
    free(step->sealed);
    free(step->sealed_key);
    *step = (struct apply_step){0};
}
