/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One command being applied, all or nothing: handlers edit copies of records, which
 * replace the originals when the whole command was accepted and no memory was short.
 * Internal to commands/. Loop thread.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/step/step_backup.h"
#include "consensus/commands/step/step_bin.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_import.h"
#include "consensus/commands/step/step_pool.h"
#include "consensus/commands/step/step_standby.h"
#include "consensus/commands/step/step_tasks.h"
#include "consensus/events/event.h"
#include "consensus/events/refusal.h"
#include "proto/cluster.pb-c.h"

struct state_index;

#define STEP_NAME_SIZE (LIMIT_NAME_SIZE + 2)

struct apply_step {
    /* As before the command: handlers read it, and change it only through step_*(). */
    Drover__ClusterState *record;
    size_t *packed_most;       /* the state's */
    struct state_index *state_index; /* the state's; as before the command, too */
    const Drover__Command *command;
    uint64_t index;
    struct apply_result *result;
    bool no_memory; /* some allocation failed: nothing of this step will count */

    /* Copies by position in record->hosts and so on; NULL where nothing changes. */
    Drover__HostRecord *hosts[LIMIT_HOSTS];
    Drover__TokenRecord *tokens[LIMIT_TOKENS];
    /* Copies of VMs, and the position of each in record->vms, ascending. */
    Drover__VmRecord **vms;
    size_t *vm_positions;
    size_t vm_count;
    struct step_disks disks;
    Drover__ClusterState *people; /* users and their tokens only; NULL: as before (apply_users.h) */
    struct step_backups backups;
    struct step_bin bin;
    struct step_imports imports;
    struct step_pools pools;
    struct step_standbys standbys;
    struct step_tasks tasks;
    Drover__NotifyTarget *notify; /* NULL: as before */
    Drover__Directory *directory; /* the same; without servers: there is none any more */
    Drover__Updates *updates;     /* the same */
    Drover__Selftest *selftest;   /* the same */
    Drover__UpsList *ups;         /* the same */
    Drover__NetworkList *networks; /* the same */
    Drover__ClusterState *images; /* of which it has the images only; NULL: as before (apply_image.h) */
    /* At most one of each is new or gone by one command. */
    Drover__HostRecord *new_host;
    Drover__VmRecord *new_vm;
    Drover__TokenRecord *new_token;
    Drover__RequestRecord *new_request;
    /* An original host or token, or a VM, which the step must not edit as well. */
    const void *gone;
    const Drover__VmRecord *gone_vm;
    Drover__ClusterState *new_cluster; /* of ClusterInit */
    const Drover__ClusterSet *setting; /* borrowed from the command; judged */
    bool enforces_encryption;          /* ClusterState.encryption_enforced becomes true */
    uint32_t level;                    /* of the cluster from now on; 0: as it is */
    void **sealed;                     /* of SecretsSeal: its values, malloc'ed; NULL: no such command */
    size_t sealed_count;
    void *sealed_key;

    Drover__Event **events;
    size_t event_count;
    bool stores_refusal; /* the caller will write a refusal's text into the state (legacy_refusal.h) */
};

/* Answers of the handlers: refused, with a reason (error_refuse()) and what to do; returns `code`. */
int step_refuse(struct apply_step *step, int code, const char *reason, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The same with the field at fault (error_refuse_field()). */
int step_refuse_field(struct apply_step *step, int code, const char *reason, const char *field, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* The same with a row of the catalog: step_refusal(step, REFUSAL(VM_MIGRATING), name). */
int step_refusal(struct apply_step *step, enum refusal_message message, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Refuses with what a validator has found. */
int step_refuse_error(struct apply_step *step, const struct error *err);

/* Read: the record as this step has it so far; NULL if there is none. */
const Drover__HostRecord *step_host(const struct apply_step *step, uint64_t host_id);
const Drover__VmRecord *step_vm_at(const struct apply_step *step, size_t position);
const Drover__VmRecord *step_vm(const struct apply_step *step, uint64_t vm_id);
/* "'name'", or "number N" when there is none; for texts. */
const char *step_host_name(const struct apply_step *step, uint64_t host_id,
                           char text[STEP_NAME_SIZE]);

/* For an event's arguments; "" if there is no such host. */
const char *step_host_name_of(const struct apply_step *step, uint64_t host_id);
const Drover__Selftest *step_selftest(const struct apply_step *step);

/* Write: the copy of an existing record; NULL when memory is short. */
Drover__HostRecord *step_edit_host(struct apply_step *step, uint64_t host_id);
Drover__VmRecord *step_edit_vm_at(struct apply_step *step, size_t position);
Drover__VmRecord *step_edit_vm(struct apply_step *step, uint64_t vm_id);
Drover__TokenRecord *step_edit_token(struct apply_step *step, size_t position);
Drover__Selftest *step_edit_selftest(struct apply_step *step);

/* Sets a string field to a copy of `value`, made fit for people (one line, valid
 * UTF-8, cut). */
void step_set_text(struct apply_step *step, char **field, const char *value);
/* As it is: for values that were judged before. */
void step_set_string(struct apply_step *step, char **field, const char *value);
void step_set_bytes(struct apply_step *step, ProtobufCBinaryData *field,
                    const ProtobufCBinaryData *value);

/* What an event is about; zero members are left out. */
struct step_subject {
    uint64_t host_id;
    uint64_t vm_id;
    uint64_t epoch;
    const Drover__Proof *proof; /* copied */
};
/* Of what became of a VM on, or by, this host under that epoch. */
static inline struct step_subject step_subject_of(const Drover__VmRecord *vm,
                                                  uint64_t host_id, uint64_t epoch)
{
    return (struct step_subject){.host_id = host_id, .vm_id = vm->vm_id, .epoch = epoch};
}
/* For macro arguments, in which braces do not protect commas. */
#define STEP_SUBJECT(...) ((struct step_subject){__VA_ARGS__})
#define STEP_CLUSTER      STEP_SUBJECT(0)

/* step_event(step, EVENT_VM_STARTED, subject, .vm = name, .host = host_name) */
#define step_event(step, message, subject, ...) step_event_add(step, message, subject, EVENT_ARGUMENTS(__VA_ARGS__))
void step_event_add(struct apply_step *step, enum event_message message, struct step_subject subject,
                    const struct event_arguments *arguments);
/* Copies the kind, and the text or the message with its arguments, of a draft or a proposed event. */
void step_event_copy(struct apply_step *step, const Drover__Event *event, struct step_subject subject);
/* Gives the step's last event the earlier time at which it happened. */
void step_event_backdate(struct apply_step *step, uint64_t unix_ms);

/* Whether the whole state is at most `limit` bytes long with `more` in it. */
bool step_fits(const struct apply_step *step, size_t more, size_t limit);

/* Whether the order seals only secrets that the state has in plain form. */
bool step_secrets_match(const struct apply_step *step, const Drover__SecretsSeal *order);

/* Parts of step_commit(). The first takes `request`, for which there is room, and drops those that are too old. */
void step_request_add(Drover__ClusterState *record, struct state_index *index, Drover__RequestRecord *request);
void step_secrets_take(struct apply_step *step);
void step_setting_take(Drover__ClusterState *record, const Drover__ClusterSet *order, uint64_t index);

/* Makes all of it true; 0, or -ENOMEM with the state unchanged. Only once. */
int step_commit(struct apply_step *step);
/* Frees what is left of the step; after step_commit() or instead of it. */
void step_done(struct apply_step *step);

/* Memory of the VMs that a host owns, or is to receive, but for one VM. */
uint64_t step_host_memory_used(const struct apply_step *step, uint64_t host_id,
                               uint64_t except_vm_id);

#endif
