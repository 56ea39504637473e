/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the files of sim_pairs share. The API, the replicated state and the decisions of the leader and the hosts are the
 * product's. VMMs, DRBD, transfers and restic are models, and all hosts see each log entry at once.
 *
 * Hosts 1 to 3 have the pools "main" and "hdd". Host 4 has none, and leads. The VM "web" begins on host 1, with replicas on hosts 1 and 2.
 */
#ifndef DROVER_TESTS_SIM_PAIRS_PAIRS_H
#define DROVER_TESTS_SIM_PAIRS_PAIRS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "consensus/state/storage/disk.h"
#include "fencing/timing.h"
#include "node-agent/decide/storage/pool_move_plan.h"
#include "proto/pci_place.h"
#include "proto/peer.pb-c.h"
#include "tests/sim/disks/disk_model.h"
#include "tests/unit/support/disk_world.h"

#define PAIRS_HOSTS     4u
#define PAIRS_LEADER    4u
#define PAIRS_WEB       1u  /* the VM's id */
#define PAIRS_DISKS     16u /* ids and slots */
#define PAIRS_VMMS      6u  /* of a host */
#define PAIRS_PLACES    8u
#define PAIRS_PROPOSALS 32u

/* Applies the report of a host that is online. The log may refuse it: the host's next turn then sees why. */
#define PAIRS_REPORT(host, member, WHAT, message)                                                                      \
    do {                                                                                                               \
        Drover__Command command = DROVER__COMMAND__INIT;                                                               \
        (message)->host_id = (host)->id;                                                                               \
        (message)->incarnation = (host)->run;                                                                          \
        command.what_case = DROVER__COMMAND__WHAT_##WHAT;                                                              \
        command.member = (message);                                                                                    \
        if (world_host(&(host)->sim->world, (host)->id)->state == DROVER__HOST_STATE__HOST_STATE_UP) {                 \
            (void)pairs_apply((host)->sim, &command);                                                                  \
        }                                                                                                              \
    } while (0)

struct pairs_vmm {
    uint64_t vm_id; /* 0: none */
    uint64_t epoch, next_epoch, deadline_ns;
    Drover__VmRunState state;
    Drover__VmMigrationState migration;
    bool paused, shuts_down, quits, has_run;
    uint64_t sealed_disk_id; /* for a move between pools; 0: none */
    uint32_t cpus;
    unsigned place_count;
    char places[PAIRS_PLACES][PCI_PLACE_TEXT_SIZE];
    uint64_t disk_ids[PAIRS_PLACES];
    char paths[PAIRS_PLACES][DISK_DEVICE_SIZE];
    bool cached[PAIRS_PLACES];
};

struct pairs_host {
    struct pairs *sim;
    uint64_t id;
    struct host_core *core; /* NULL: it is off */
    char boot[24], run[24];
    struct pairs_vmm vmms[PAIRS_VMMS];
    uint64_t move_target_id;
    struct pool_move_seen move;
    bool has_reply;
    Drover__LeaseReply reply;
};

struct pairs_disk {
    struct disk_model model;
    struct disk_view views[MODEL_HOSTS];
    enum pairs_origin { PAIRS_BLANK, PAIRS_SNAPSHOT, PAIRS_BACKUP } origin;
};

struct pairs {
    struct world world;
    struct timing timing;
    struct controller *controller;
    uint64_t now_ms, term, round, random;
    uint64_t held_until_ms; /* no slow work advances before */
    bool trace, container;
    struct pairs_host hosts[PAIRS_HOSTS + 1]; /* by id */
    struct pairs_disk disks[PAIRS_DISKS];     /* by slot, which a rollback changes */
    struct {
        struct pairs_host *host; /* NULL: the leader's */
        uint64_t id;
        struct buffer data;
    } proposals[PAIRS_PROPOSALS];
    unsigned proposal_count;
    unsigned boots; /* of web */
    uint64_t backup_ids[2];
};

enum pairs_power { PAIRS_RUNS = 1, PAIRS_PAUSED = 2, PAIRS_OFF = 4 };

struct pairs_operation {
    const char *name;
    const char *command; /* of the CLI, which tests/pairs/command_table.py reads */
    /* "METHOD PATH [BODY]", with ' for ". In the path, $B is web's first backup, $T the oldest task, $D web's disk, and $R the disk in the bin. */
    const char *request;
    void (*edit)(json_t *spec);         /* web's specification, so edited, is the body */
    void (*failure)(struct pairs *sim); /* in place of a request */
    uint64_t cuts;                      /* the same: this host loses its power */
    bool is_long;
    bool needs_other; /* it is refused on its own */
    bool needs_off;   /* as the first operation, it finds web stopped */
    /* If it is accepted, this becomes true, unless its task fails or is cancelled, or `has_failed` shows the user so. */
    bool (*effect)(const struct pairs *sim);
    bool (*has_failed)(const struct pairs *sim);
    bool lasts; /* its effect, unless the other operation `replaces` web's disks or specification */
    bool replaces;
    unsigned power, may_power; /* of web, by enum pairs_power */
    bool restarts;             /* web, perhaps */
    bool stops_hosts;          /* so web may wait until they return to service */
};

/* ---- pairs_operations.c ---- */

/* NULL: there are no more. */
const struct pairs_operation *pairs_operation_at(size_t index);

/* ---- pairs_cluster.c ---- */

void pairs_init(struct pairs *sim);
void pairs_done(struct pairs *sim);
int pairs_apply(struct pairs *sim, const Drover__Command *command);
/* One second passes. */
void pairs_tick(struct pairs *sim);
/* Guests, transfers, snapshots, backups and resyncs advance in this tick. */
bool pairs_works(const struct pairs *sim);
void pairs_elect(struct pairs *sim);
void pairs_cut(struct pairs_host *host);
/* Boots the host, or restarts its agent. */
void pairs_start(struct pairs_host *host);

/* ---- pairs_vmm.c ---- */

void pairs_vmm_start(void *owner, const Drover__VmRecord *vm, uint64_t epoch, bool incoming);
void pairs_vmm_order(void *owner, uint64_t vm_id, uint64_t epoch, const Drover__ControlRequest *request);
void pairs_vmm_turn(struct pairs_host *host);
/* Does what the phase of a move between pools asks of its VMM. False: that has ended. */
bool pairs_vmm_move(struct pairs_host *host, const Drover__TaskRecord *task);
/* A guest has the disk without a write cache. */
bool pairs_vmm_writes_through(const struct pairs *sim, uint64_t disk_id);
bool pairs_vmm_has_disk(const struct pairs_vmm *vmm, uint64_t disk_id);
/* The VMM with web's guest, and its host; NULL and 0: none. `ret_host_id` may be NULL. */
const struct pairs_vmm *pairs_vmm_of_web(const struct pairs *sim, uint64_t *ret_host_id);

/* ---- pairs_storage.c ---- */

bool pairs_storage_is_open(void *owner, const Drover__VmRecord *vm);
bool pairs_storage_is_closed(void *owner);
void pairs_storage_turn(struct pairs *sim);

/* ---- pairs_api.c ---- */

/* Sends a request in the form of pairs_operation.request, without variables. The caller owns the answer; NULL: it was refused. */
json_t *pairs_ask(struct pairs *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
