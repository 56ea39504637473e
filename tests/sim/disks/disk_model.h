/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A model of what the kernel does for one disk on two hosts (DRBD 8.4, protocol C, fencing
 * resource-and-stonith), with caches that a power cut empties. Blocks hold version numbers.
 */
#ifndef DROVER_TESTS_SIM_DISKS_DISK_MODEL_H
#define DROVER_TESTS_SIM_DISKS_DISK_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#include "node-agent/decide/storage/disk_plan.h"

#define MODEL_BLOCKS 4u
#define MODEL_HOSTS  3u

/* A lost block's marker, and data that an operator accepts in its place, keep the lost version in their low bits. */
#define MODEL_VERSION_BITS 24u
#define MODEL_MARKER       (UINT64_C(1) << 63)

static inline uint64_t model_version(uint64_t value)
{
    return value % (UINT64_C(1) << MODEL_VERSION_BITS);
}

static inline bool model_is_marker(uint64_t value)
{
    return (value & MODEL_MARKER) != 0;
}

/* Markers are written and replaced below DRBD, on one side at a time. */
static inline bool model_differ(uint64_t a, uint64_t b)
{
    return a != b && !model_is_marker(a) && !model_is_marker(b);
}

struct model_write {
    bool waits;       /* for its acknowledgement */
    uint64_t version;
    unsigned late;    /* the peer has confirmed it, so it sets no bit; steps until it reaches this side's volume, and 1 */
};

/* One host's side. */
struct model_side {
    bool made, attached, primary, held, suspended;
    bool dead;     /* its device gives errors: what is written there waits, as drover-UID-low has it */
    bool dataless; /* it is in use without its own data, by the other side's */
    bool wants_link, refused, two_writers, patient, discard;
    uint64_t pair_index; /* stands for the secret */
    int peer;            /* the host that it dials; it accepts any */
    const char *intruder; /* as in disk_seen */
    unsigned partner;    /* 1 + the host that its bitmap is about; 0: none yet */
    enum disk_data data;
    uint64_t value[MODEL_BLOCKS];  /* as read now */
    uint64_t stable[MODEL_BLOCKS]; /* survives a power cut */
    bool bad[MODEL_BLOCKS];        /* unreadable until it is written */
    bool failed[MODEL_BLOCKS];     /* a read has failed, which the host has yet to notice */
    bool behind[MODEL_BLOCKS];     /* differs, as far as this side knows */
    bool active[MODEL_BLOCKS];     /* written as primary: doubtful after a crash */
    bool unflushed[MODEL_BLOCKS];  /* the other side has it, perhaps only in its cache */
    bool filled[MODEL_BLOCKS];     /* by a resync, perhaps only in the cache; no bitmap has it any more */
    bool again[MODEL_BLOCKS];  /* of `dataless`: unflushed when the link was lost */
    unsigned notes_in;         /* steps until this side notes that the link is lost; 0: it has */
    uint64_t generation, base; /* of the data, and since which it differs from the other's */
    uint64_t cut_base; /* `base` at the last cut of a replica move from this side */
    bool cleared;      /* that cut has emptied the bitmap */
    bool adopted;      /* a move has given it its generation, and it has not been resynced since */
    unsigned flush_in; /* steps until an empty flush ends; 0: none is under way */
    bool flush_hangs;
    bool crashed_primary;
    /* The note of disk_work.c that this side was connected as a resync target, and in which boot. */
    enum { MODEL_NOTE_NONE, MODEL_NOTE_THIS_BOOT, MODEL_NOTE_EARLIER_BOOT } resync_note;
    uint32_t flushes;
    uint64_t compare_index; /* of the last verification */
    unsigned differing;     /* blocks that it has found */
    struct model_write writes[MODEL_BLOCKS]; /* at most one under way for each block */
};

struct disk_model {
    uint64_t *random;
    uint64_t last_generation;
    struct model_side sides[MODEL_HOSTS];
    /* The connected pair; -1: none is. */
    int a, b;
    int source; /* fills the other one; -1: they are alike */
    bool one_secret; /* all pairs have the same */
    bool through;     /* each write has FUA */
    bool trusts_resync; /* `resync_note` is ignored */
    unsigned late_one_in;  /* the peer is faster than the own disk for one in so many writes; 0: never */
    unsigned resync_steps; /* for a block, on average; 0: one at most */
    unsigned refused_callers, intrusions, torn_resyncs;
    bool linked_data; /* writes go to both */
    unsigned first_sides; /* which have been told that the data are new */
};

uint64_t model_random(uint64_t *random, uint64_t below);
void model_init(struct disk_model *model, uint64_t *random);
/* Connects or fills what can be: `reach` says who reaches whom. One small step. */
void model_step(struct disk_model *model, bool (*reach)(void *owner, int a, int b), void *owner);
void model_power_cut(struct disk_model *model, int host);
void model_device_dies(struct disk_model *model, int host);
/* The same one answers again, with what it had; `fresh`: a new one is there, with nothing. */
void model_device_back(struct disk_model *model, int host, bool fresh);
/* 0, or why the kernel refuses. */
int model_order(struct disk_model *model, int host, const struct disk_order *order);
void model_seen(const struct disk_model *model, int host, struct disk_seen *ret_seen);
/* The host that this one is connected with; -1: none. */
int model_peer(const struct disk_model *model, int host);
const char *model_address(int host);
/* What /proc/drbd says of the other side. */
bool model_other_primary(const struct disk_model *model, int host);

/* False: the block has a bad sector. */
bool model_read(struct model_side *side, unsigned block);
/* A guest's write; false: one of this block waits still. model_acknowledged() tells its end. */
bool model_write(struct disk_model *model, int host, unsigned block, uint64_t version);
bool model_acknowledged(const struct disk_model *model, int host, unsigned block);
bool model_drained(const struct disk_model *model, int host);
/* Of the guest: answered at once when the own disk has it; the other one follows in a later step. */
void model_flush(struct disk_model *model, int host);
/* A flush without data through DRBD: it never ends if the link is lost meanwhile. */
void model_empty_flush(struct disk_model *model, int host);

/* As disk_work_seed_prepare(), disk_work_seed_cut() without its drain, and disk_work_seed_adopt(). */
void model_seed_prepare(struct disk_model *model, int host);
uint64_t model_seed_cut(struct disk_model *model, int host, bool clears);
void model_seed_adopt(struct disk_model *model, int host, uint64_t generation);

#endif
