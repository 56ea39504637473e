/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of sim_disks share. */
#ifndef DROVER_TESTS_SIM_DISKS_SIM_DISKS_H
#define DROVER_TESTS_SIM_DISKS_SIM_DISKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "tests/sim/disks/disk_model.h"

#define SIM_SHOTS 4u  /* a host may take its own snapshot between those that others ask for */
#define SIM_DISKS 2u  /* of the VM, at most */
#define LEASE     60u /* in steps */
#define WORDS_MAX 64u
#define UNIX_MS   UINT64_C(1700000000000)
#define STEP_MS   UINT64_C(60000) /* of the wall clock, so that a run has days */

enum mutation {
    MUTATION_NONE,
    MUTATION_RESUME_EARLY,
    MUTATION_CURRENT_EARLY,
    MUTATION_ANY_COPY,
    MUTATION_REBOOT_TRUSTED,
    MUTATION_CONNECT_EARLY,
    MUTATION_NO_LEAD,
    MUTATION_MARK_STALE,
    MUTATION_NO_FLUSH,
    MUTATION_FILL_EARLY,
    MUTATION_SNAPSHOT_EARLY,
    MUTATION_SNAPSHOT_OPEN,
    MUTATION_SNAPSHOT_LOST,
    MUTATION_SNAPSHOT_AGAIN,
    MUTATION_FILL_CACHED,
    MUTATION_REMOVE_WAITS,
    MUTATION_OLD_DIALS,
    MUTATION_ANY_ADDRESS,
    MUTATION_OLD_LINK,
    MUTATION_CACHE_TRUSTED,
    MUTATION_NO_FUA, /* from here on, in runs with make-before-break moves */
    MUTATION_EMPTY_FLUSH,
    MUTATION_OLD_RETURNS,
    MUTATION_SEED_COUNTS,
    MUTATION_CUT_UNLOGGED,
    MUTATION_FINAL_BEFORE_CUT,
    MUTATION_FINAL_UNDRAINED,
    MUTATION_CLEAR_AFTER_FINAL,
    MUTATION_SEED_CACHED,
    MUTATION_CHAIN_GAP,
    MUTATION_STALE_SWITCH,
    MUTATION_CUT_ONE_DISK,
    MUTATION_SOURCE_UNSAVED,
    MUTATION_RESYNC_CACHED,
    MUTATION_FALLBACK_DROPS, /* from here on, also with bad sectors */
    MUTATION_READ_SKIPPED,
    MUTATION_KEPT_REMOVED,
    MUTATION_KEPT_RESYNCS,
    MUTATION_RESYNC_GOES_ON,
    MUTATION_ANY_PROOF,
    MUTATION_MARK_EARLY,
    MUTATION_MARKER_READS,
    MUTATION_COUNT,
};

/* A command on its way to the log. */
struct word {
    uint8_t *data;
    size_t size;
    unsigned at; /* step */
};

/* A host's work on the first disk in place of the VM: it writes the image's data. */
struct filler {
    uint64_t index; /* of the log's task; 0: none */
    uint64_t issued[MODEL_BLOCKS];
    bool over;
};

/* What a host keeps of a snapshot. */
struct shot {
    uint64_t id;
    uint64_t value[SIM_DISKS][MODEL_BLOCKS];
};

/* The host that leads a snapshot: writes wait, all hosts take theirs, writes resume, the log is told. */
struct taker {
    enum { TAKER_IDLE, TAKER_DRAINS, TAKER_WAITS, TAKER_TELLS } phase;
    struct snapshot_task task;
    uint64_t index; /* of the log, when it began */
    unsigned until;
    unsigned takes_at[MODEL_HOSTS]; /* the others, once the request has arrived; 0: not asked, or done */
    bool taken[MODEL_HOSTS];        /* and answered in time */
    bool failed;
    uint64_t seen_to_id;
};

enum guest_state { GUEST_NONE, GUEST_RUNS, GUEST_ARRIVES, GUEST_ENDS };

struct vmm {
    enum guest_state state;
    uint64_t epoch;
    unsigned lease_until;                     /* the host's, as long as the log gives it the VM */
    bool leaves;                              /* stopped for the handover */
    unsigned waits_until;                     /* for its guest */
    unsigned leaves_since;                    /* is to be migrated, and the target is not ready; 0: it is not */
    uint64_t issued[SIM_DISKS][MODEL_BLOCKS]; /* waits for its answer; 0: none */
};

/* The target's process of a replica move (standby/replica_move/seed.h), which also does the steps of the source's. */
struct receiver {
    enum { RECEIVER_IDLE, RECEIVER_ASKS, RECEIVER_DRAINS, RECEIVER_TAKES, RECEIVER_COPIES, RECEIVER_FINISHED } phase;
    uint64_t revision;  /* of the move */
    uint64_t cut_index; /* of this round; 0: it is not the last */
    uint64_t generations[SIM_DISKS];
    unsigned disk, block;
    bool resumes; /* a version that an earlier process began */
};

struct host {
    bool powered, cut;
    unsigned boot;
    char run[32];     /* of the agent, since then */
    unsigned back_at; /* step at which its power comes back */
    unsigned lease_until;
    unsigned silent_since;
    uint64_t applied, required;
    const struct cluster_state *view; /* only its hosts, VMs, disks and numbers may be read */
    struct vmm vmm;
    struct filler filler;
    uint64_t image[MODEL_BLOCKS]; /* what it has filled the disk with */
    struct shot shots[SIM_SHOTS];
    struct taker taker;
    struct receiver receiver;
    unsigned drains_until;  /* its guest's writes wait for the last snapshot of a move */
    uint64_t refused_epoch; /* of a guest that waited here and never came */
    bool has_pool;          /* a new one, in place of a dead device */
    unsigned stale_until;   /* it applies no log entries before that step */
    bool outstays;          /* nor before the replica that replaces its own is in sync */
};

/* What the volumes of a move keep, through any power cut. */
struct versions {
    uint64_t move_index;
    uint64_t base[MODEL_BLOCKS], next[MODEL_BLOCKS];
    bool has_next;
};

/* What a plan rested on that found nothing to do. */
struct idle_look {
    bool valid, settled;
    unsigned boot;
    uint64_t applied;
    struct disk_seen seen;
};

/* What one host's agent does for one disk. */
struct replica {
    uint64_t ready_index, behind_index; /* as in disk_view */
    unsigned word_again, busy_until;
    uint64_t lonely_since, made_since, fails_since, stuck_since, deviates_since;
    char peer_address[16];   /* of `order`, which outlives the record that it was made from */
    struct disk_order order; /* under way */
    bool ordered;
    struct idle_look idle;
    struct versions versions;
};

struct disk {
    uint64_t id;
    struct disk_model model;
    struct replica replicas[MODEL_HOSTS];
    bool cold[MODEL_BLOCKS]; /* the guest does not write it for now */
    uint64_t acknowledged[MODEL_BLOCKS];
    uint64_t seen[MODEL_BLOCKS];    /* acknowledged, or read at the last start */
    uint64_t flushed[MODEL_BLOCKS]; /* of these, what a flush was answered for */
    uint64_t started[MODEL_BLOCKS]; /* versions up to this were issued before the last start */
    unsigned seen_at[MODEL_BLOCKS];
    unsigned current_at[MODEL_HOSTS]; /* since when that replica is recorded as in sync; 0: it is not */
};

/* Of all runs. */
struct counts {
    unsigned starts, migrations, cuts, fills, torn_resyncs, shots, backs, deaths, given_up;
    unsigned replica_moves, refused_callers, intrusions;
    unsigned done, done_of_two, rebuilt, failed, cancelled, undone, verified; /* make-before-break moves */
    unsigned sectors_repaired, blocks_lost, blocks_proven, blocks_chosen;
};

struct sim {
    uint64_t seed, random;
    unsigned kind; /* of run */
    enum mutation mutation;
    bool trace, failed, seeding, spoils;
    unsigned step;
    unsigned rarity; /* of faults */
    struct disk disks[SIM_DISKS];
    unsigned disk_count;
    struct host hosts[MODEL_HOSTS];
    struct cluster_state *truth;
    struct sim_log *log;
    size_t log_count;
    struct word words[WORDS_MAX];
    size_t word_count;
    struct sim_moves *moves;      /* NULL unless `seeding` */
    struct sim_sectors *sectors;  /* NULL unless `spoils` */
    uint64_t version;             /* last that a guest has written */
    unsigned cut_at[MODEL_HOSTS]; /* step of the last power cut */
    uint64_t vm_id;
    unsigned filling; /* the host with the task */
    bool filled;
    bool removing;      /* the VM, and its disks with it */
    unsigned dark_at;   /* step at which all lose their power, soon after the first host got the VM; 0: not yet known */
    unsigned bin_until; /* step at which the VM comes back; 0: it is not in the bin */
    unsigned back_at;   /* step at which it last did */
    struct counts *counts;
};

static inline bool chance(struct sim *sim, unsigned one_in)
{
    return model_random(&sim->random, one_in) == 0;
}

static inline uint64_t id_of(unsigned host)
{
    return host + 1;
}

static inline bool online(const struct host *host)
{
    return host->powered && !host->cut;
}

static inline bool settled(const struct sim *sim, const struct host *host)
{
    return host->powered && sim->step < host->lease_until && host->applied >= host->required;
}

static inline bool device_is_dead(const struct sim *sim, unsigned host)
{
    return sim->disks[0].model.sides[host].dead;
}

static inline const Drover__DiskRecord *record_of(const struct cluster_state *state, const struct disk *disk)
{
    return disk_find(cluster_state_view(state), disk->id);
}

/* ---- sim_disks.c ---- */

/* In these runs a VM without a host waits for long, and the log hears late of many snapshots. */
bool sim_dawdles(const struct sim *sim);
void sim_cut_power(struct sim *sim, unsigned index);
/* At most one is dead at a time. */
void sim_kill_device(struct sim *sim, unsigned index);

/* ---- sim_disks_log.c ---- */

void sim_trace(const struct sim *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));
void sim_fail(struct sim *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));
void sim_log_init(struct sim *sim);
void sim_log_done(struct sim *sim);
/* At once. Returns why the log refuses it, or 0. */
int sim_commit(struct sim *sim, Drover__Command *command);
/* From a host or (-1) the leader. It reaches the log a little later, if at all. */
void sim_propose(struct sim *sim, int host, Drover__Command *command);
void sim_words_arrive(struct sim *sim);
void sim_catch_up(struct sim *sim, unsigned index);

/* ---- sim_disks_moves.c: these do nothing unless `seeding` ---- */

void sim_moves_init(struct sim *sim);
void sim_moves_done(struct sim *sim);
/* After each entry that the log has accepted. */
void sim_moves_follow(struct sim *sim);
void sim_moves_receive(struct sim *sim, unsigned index);
void sim_moves_step(struct sim *sim, bool calm);

/* ---- sim_disks_sectors.c: these do nothing unless `spoils` ---- */

void sim_sectors_init(struct sim *sim);
void sim_sectors_done(struct sim *sim);
/* After each entry that the log has accepted. */
void sim_sectors_follow(struct sim *sim);
void sim_sectors_take(struct sim *sim, unsigned d, unsigned index, uint64_t snapshot_id);
/* The move's source sends a snapshot of disk `d`, or (0) its next version. False: it cannot read a block. */
bool sim_sectors_send(struct sim *sim, unsigned d, const Drover__ReplicaMoveRecord *move, uint64_t snapshot_id);
void sim_sectors_step(struct sim *sim, bool calm);

#endif
