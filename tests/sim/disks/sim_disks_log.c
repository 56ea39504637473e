/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The log of sim_disks, and its trace. Applying a command is most of a run's work, so each is applied once. A command
 * replaces the records that it changes, so a host that lags reads the earlier ones: record_free() is wrapped, and they
 * are freed when all hosts have passed them. In some runs one host applies the log itself, and must find the same.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/cluster_state_valid.h"
#include "consensus/state/cluster_state_private.h"
#include "tests/sim/disks/sim_disks.h"

#define WITNESS_EVERY 37u /* runs */
#define SIZE_EVERY    64u /* entries: checking the state's size walks all of it */
#define REPLACED_MAX  16u
#define COMMAND_SIZE  4096u

/* A command, and the state after it. */
struct entry {
    struct entry *next;
    struct cluster_state state;
    Drover__ClusterState record;
    Drover__HostRecord *hosts[MODEL_HOSTS];
    Drover__VmRecord *vm;
    Drover__DiskRecord *disks[SIM_DISKS];
    void *replaced[REPLACED_MAX]; /* by the next entry */
    size_t replaced_count;
    size_t size;
    uint8_t data[];
};

struct sim_log {
    struct entry *oldest, *newest;
    const struct entry *at[MODEL_HOSTS];
    struct cluster_state *witness; /* of host 0; NULL: none in this run */
};

/* The newest entry, while the next one is applied. */
static struct entry *replacing;

void __real_record_free(void *message);
void __wrap_record_free(void *message);

void __wrap_record_free(void *message)
{
    if (message == NULL) {
        return;
    }
    bool shared = replacing != NULL && message == replacing->vm;
    for (size_t i = 0; replacing != NULL && i < MODEL_HOSTS; i++) {
        shared |= message == replacing->hosts[i] || (i < SIM_DISKS && message == replacing->disks[i]);
    }
    if (shared) {
        CHECK(replacing->replaced_count < REPLACED_MAX);
        replacing->replaced[replacing->replaced_count++] = message;
    } else {
        __real_record_free(message);
    }
}

void sim_trace(const struct sim *sim, const char *format, ...)
{
    va_list arguments;
    if (!sim->trace) {
        return;
    }
    (void)printf("%6u ", sim->step);
    va_start(arguments, format);
    (void)vprintf(format, arguments);
    va_end(arguments);
    (void)putchar('\n');
}

void sim_fail(struct sim *sim, const char *format, ...)
{
    va_list arguments;
    if (sim->failed) {
        return;
    }
    sim->failed = true;
    (void)printf("seed %" PRIu64 " step %u: ", sim->seed, sim->step);
    va_start(arguments, format);
    (void)vprintf(format, arguments);
    va_end(arguments);
    (void)putchar('\n');
}

static struct entry *entry_create(const struct cluster_state *truth, const uint8_t *data, size_t size)
{
    const Drover__ClusterState *record = truth->record;
    struct entry *entry = calloc(1, sizeof(*entry) + size);
    CHECK(entry != NULL && record->n_hosts <= MODEL_HOSTS && record->n_vms <= 1 && record->n_disks <= SIM_DISKS);
    entry->size = size;
    memcpy(entry->data, data, size);
    for (size_t i = 0; i < record->n_hosts; i++) {
        entry->hosts[i] = record->hosts[i];
    }
    for (size_t i = 0; i < record->n_disks; i++) {
        entry->disks[i] = record->disks[i];
    }
    entry->vm = record->n_vms > 0 ? record->vms[0] : NULL;
    entry->record = *record;
    entry->record.hosts = entry->hosts;
    entry->record.vms = &entry->vm;
    entry->record.disks = entry->disks;
    entry->state.record = &entry->record;
    return entry;
}

static void drop_oldest(struct sim_log *log)
{
    struct entry *entry = log->oldest;
    log->oldest = entry->next;
    for (size_t i = 0; i < entry->replaced_count; i++) {
        __real_record_free(entry->replaced[i]);
    }
    free(entry);
}

void sim_log_init(struct sim *sim)
{
    struct sim_log *log = sim->log = calloc(1, sizeof(*log));
    CHECK(log != NULL && cluster_state_create(&sim->truth) == 0);
    CHECK(sim->seed % WITNESS_EVERY != 0 || cluster_state_create(&log->witness) == 0);
    log->oldest = log->newest = entry_create(sim->truth, (const uint8_t *)"", 0);
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        log->at[i] = log->oldest;
        sim->hosts[i].view = &log->oldest->state;
    }
}

void sim_log_done(struct sim *sim)
{
    while (sim->log->oldest != NULL) {
        drop_oldest(sim->log);
    }
    for (size_t i = 0; i < sim->word_count; i++) {
        free(sim->words[i].data);
    }
    cluster_state_free(sim->log->witness);
    cluster_state_free(sim->truth);
    free(sim->log);
}

/* Each replica as its host and the initial of its state; "r" is reserved, "!" restarted, "x" given up, "k" kept. */
static void trace_entry(const struct sim *sim, const struct apply_result *result)
{
    const Drover__ClusterState *record = sim->truth->record;
    (void)printf("%6u log %zu: %s", sim->step, sim->log_count, result->error == 0 ? "taken" : result->text);
    for (size_t d = 0; result->error == 0 && d < record->n_disks; d++) {
        const Drover__DiskRecord *disk = record->disks[d];
        (void)printf(" |");
        for (size_t i = 0; i < disk->n_copies; i++) {
            const Drover__DiskCopy *copy = disk->copies[i];
            const char *name =
                protobuf_c_enum_descriptor_get_value(&drover__copy_state__descriptor, (int)copy->state)->name;
            (void)printf(" %d%c%s%s%s%s", (int)copy->host_id - 1, name[strlen("COPY_STATE_")],
                         copy->reserved ? "r" : "", copy->restarted ? "!" : "", copy->given_up ? "x" : "",
                         copy->kept ? "k" : "");
        }
    }
    if (result->error == 0 && record->n_vms > 0) {
        (void)printf(" | VM on %d%s", (int)record->vms[0]->owner_host_id - 1,
                     record->vms[0]->migration != NULL ? ", migrating" : "");
    }
    (void)putchar('\n');
}

static int commit(struct sim *sim, const uint8_t *data, size_t size)
{
    struct sim_log *log = sim->log;
    struct apply_result result;
    struct error err = {0};
    replacing = log->newest;
    CHECK(cluster_state_apply(sim->truth, ++sim->log_count, data, size, &result) == 0);
    replacing = NULL;
    log->newest->next = entry_create(sim->truth, data, size);
    log->newest = log->newest->next;
    if (sim->trace) {
        trace_entry(sim, &result);
    }
    struct cluster_state checked = *sim->truth;
    checked.packed_most = sim->log_count % SIZE_EVERY == 0 ? checked.packed_most : 0;
    if (result.error == 0 && !cluster_state_valid(&checked, &err)) {
        sim_fail(sim, "the state is not valid: %s", err.text);
    }
    if (result.error == 0) {
        sim_moves_follow(sim);
        sim_sectors_follow(sim);
    }
    return result.error;
}

int sim_commit(struct sim *sim, Drover__Command *command)
{
    uint8_t data[COMMAND_SIZE];
    command->at_unix_ms = UNIX_MS + sim->step * STEP_MS;
    CHECK(drover__command__get_packed_size(command) <= sizeof(data));
    return commit(sim, data, drover__command__pack(command, data));
}

void sim_propose(struct sim *sim, int host, Drover__Command *command)
{
    if (sim->word_count == WORDS_MAX || (host >= 0 && !online(&sim->hosts[host])) || chance(sim, 10)) {
        return;
    }
    struct word *word = &sim->words[sim->word_count++];
    command->at_unix_ms = UNIX_MS + sim->step * STEP_MS;
    word->size = drover__command__get_packed_size(command);
    word->data = malloc(word->size);
    CHECK(word->data != NULL);
    (void)drover__command__pack(command, word->data);
    bool late = host >= 0 && chance(sim, 8); /* the leader appends to its own log, so nothing later overtakes it */
    word->at = sim->step + 1 + (unsigned)model_random(&sim->random, late ? 60 : 5);
}

void sim_words_arrive(struct sim *sim)
{
    for (size_t i = 0; i < sim->word_count;) {
        struct word word = sim->words[i];
        if (word.at > sim->step) {
            i++;
            continue;
        }
        sim->words[i] = sim->words[--sim->word_count];
        (void)commit(sim, word.data, word.size);
        free(word.data);
    }
}

/* The caller frees the bytes. */
static ProtobufCBinaryData pack_view(const Drover__ClusterState *record)
{
    Drover__ClusterState view = DROVER__CLUSTER_STATE__INIT;
    view.hosts = record->hosts;
    view.n_hosts = record->n_hosts;
    view.vms = record->vms;
    view.n_vms = record->n_vms;
    view.disks = record->disks;
    view.n_disks = record->n_disks;
    uint8_t *data = malloc(drover__cluster_state__get_packed_size(&view) + 1);
    CHECK(data != NULL);
    return (ProtobufCBinaryData){.data = data, .len = drover__cluster_state__pack(&view, data)};
}

static void check_view(struct sim *sim, const struct entry *entry)
{
    struct apply_result result;
    CHECK(cluster_state_apply(sim->log->witness, entry->record.applied_index, entry->data, entry->size, &result) == 0);
    ProtobufCBinaryData own = pack_view(sim->log->witness->record), shared = pack_view(&entry->record);
    if (own.len != shared.len || memcmp(own.data, shared.data, own.len) != 0) {
        sim_fail(sim, "host 0 finds another state after entry %" PRIu64, entry->record.applied_index);
    }
    free(own.data);
    free(shared.data);
}

void sim_catch_up(struct sim *sim, unsigned index)
{
    struct sim_log *log = sim->log;
    struct host *host = &sim->hosts[index];
    unsigned most = (unsigned)model_random(&sim->random, sim_dawdles(sim) ? 40 : 4);
    bool stale = sim->step < host->stale_until || host->outstays;
    for (unsigned i = 0; online(host) && !stale && host->applied < sim->log_count && i < most; i++) {
        log->at[index] = log->at[index]->next;
        host->view = &log->at[index]->state;
        host->applied++;
        if (index == 0 && log->witness != NULL) {
            check_view(sim, log->at[0]);
        }
    }
    while (log->oldest != log->at[0] && log->oldest != log->at[1] && log->oldest != log->at[2]) {
        drop_oldest(log);
    }
}
