/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/disks/disk_model.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"

uint64_t model_random(uint64_t *random, uint64_t below)
{
    uint64_t x = (*random += UINT64_C(0x9e3779b97f4a7c15));
    x = (x ^ (x >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ (x >> 27)) * UINT64_C(0x94d049bb133111eb);
    return (x ^ (x >> 31)) % below;
}

void model_init(struct disk_model *model, uint64_t *random)
{
    *model = (struct disk_model){.random = random, .a = -1, .b = -1, .source = -1};
}

/* The kernel gives up a silent host after up to two seconds. */
#define NOTES_LOSS 20u

static int other_of(const struct disk_model *model, int host)
{
    return model->a == host ? model->b : model->b == host ? model->a : -1;
}

int model_peer(const struct disk_model *model, int host)
{
    return other_of(model, host);
}

const char *model_address(int host)
{
    static const char *const addresses[MODEL_HOSTS] = {"10.0.0.1", "10.0.0.2", "10.0.0.3"};
    return addresses[host];
}

static void new_generation(struct disk_model *model, struct model_side *side)
{
    if (side->base == 0) {
        side->base = side->generation;
    }
    side->generation = ++model->last_generation;
}

/* ---- writes ------------------------------------------------------------------------ */

static void copy_block(struct model_side *to, const struct model_side *from, unsigned block)
{
    to->value[block] = from->value[block];
    to->bad[block] = false;
}

/* What is written to its device waits for good. */
static bool is_stuck(const struct model_side *side)
{
    return side->dead && side->attached;
}

static void link_lost(struct disk_model *model);

static void store(const struct disk_model *model, struct model_side *side, unsigned block, uint64_t version)
{
    side->value[block] = version;
    side->bad[block] = false;
    side->stable[block] = model->through && !side->dead && !side->dataless ? version : side->stable[block];
}

/* True: the write takes this way. */
static bool write_late(struct disk_model *model, int host, unsigned block)
{
    struct model_side *side = &model->sides[host];
    struct model_write *write = &side->writes[block];
    int other = other_of(model, host);
    if (write->late == 0 && model->late_one_in != 0 && other >= 0 && model->source < 0 && !side->dead && !side->dataless &&
        !model->sides[other].dead && !model->sides[other].dataless && model_random(model->random, model->late_one_in) == 0) {
        store(model, &model->sides[other], block, write->version);
        side->active[block] = true;
        write->late = 2 + (unsigned)model_random(model->random, 25);
    } else if (write->late == 1 && !is_stuck(side)) {
        store(model, side, block, write->version);
        *write = (struct model_write){.version = write->version};
        return true;
    }
    write->late -= write->late > 1;
    return write->late != 0;
}

/* What has begun goes on where it may: each step carries some of it out. */
static void writes_go_on(struct disk_model *model, int host)
{
    struct model_side *side = &model->sides[host];
    int other = other_of(model, host);
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        struct model_write *write = &side->writes[i];
        if (!write->waits || model_random(model->random, 2) == 0 || write_late(model, host, i)) {
            continue;
        }
        if (other >= 0 && is_stuck(&model->sides[other])) {
            link_lost(model); /* its side does not answer */
            return;
        }
        if (is_stuck(side)) {
            side->active[i] = true; /* that was noted before anything was sent */
            if (other >= 0) {
                model->sides[other].value[i] = write->version; /* it is there, and waits here */
            }
            continue;
        }
        if (side->dataless && other < 0) {
            continue;
        }
        store(model, side, i, write->version);
        side->active[i] = true;
        if (side->suspended) {
            continue; /* it is here, and not answered */
        }
        if (side->dataless) {
            store(model, &model->sides[other], i, write->version);
            model->sides[other].behind[i] = true;
            side->unflushed[i] = true;
        } else if (other >= 0) {
            store(model, &model->sides[other], i, write->version);
            side->unflushed[i] = true;
            side->behind[i] |= model->sides[other].dataless;
        } else {
            side->behind[i] = true;
        }
        write->waits = false;
    }
}

bool model_read(struct model_side *side, unsigned block)
{
    side->failed[block] |= side->bad[block];
    return !side->bad[block];
}

bool model_write(struct disk_model *model, int host, unsigned block, uint64_t version)
{
    struct model_side *side = &model->sides[host];
    if (!side->primary || side->writes[block].waits) {
        return false;
    }
    side->writes[block] = (struct model_write){.waits = true, .version = version};
    return true;
}

bool model_acknowledged(const struct disk_model *model, int host, unsigned block)
{
    return !model->sides[host].writes[block].waits;
}

bool model_drained(const struct disk_model *model, int host)
{
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        if (model->sides[host].writes[i].waits) {
            return false;
        }
    }
    return true;
}

static void make_stable(struct model_side *side)
{
    if (side->dead || side->dataless) {
        return;
    }
    memcpy(side->stable, side->value, sizeof(side->stable));
    memset(side->filled, false, sizeof(side->filled));
}

/* Without own data what counts is the other side's. */
void model_flush(struct disk_model *model, int host)
{
    int other = other_of(model, host);
    make_stable(&model->sides[model->sides[host].dataless && other >= 0 ? other : host]);
}

void model_empty_flush(struct disk_model *model, int host)
{
    model->sides[host].flush_in = other_of(model, host) >= 0 ? 2 : 0;
}

/* The other side empties its cache now and then, and this one learns of it. A resync alone brings no barrier. */
static void barriers_arrive(struct disk_model *model, int host)
{
    int other = other_of(model, host);
    const struct model_side *side = &model->sides[host];
    bool written = !model->through;
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        written |= side->unflushed[i];
    }
    if (other >= 0 && written && model_random(model->random, 4) == 0) {
        make_stable(&model->sides[other]);
        memset(model->sides[host].unflushed, 0, sizeof(model->sides[host].unflushed));
    }
}

/* ---- the link ---------------------------------------------------------------------- */

static void link_lost(struct disk_model *model)
{
    for (int i = 0; i < 2 && model->a >= 0; i++) {
        int host = i == 0 ? model->a : model->b;
        struct model_side *side = &model->sides[host];
        const struct model_side *other = &model->sides[other_of(model, host)];
        bool filled = model->source >= 0 && model->source != host;
        for (unsigned j = 0; j < MODEL_BLOCKS; j++) {
            side->behind[j] = side->behind[j] || side->unflushed[j];
            side->again[j] = side->dataless && (side->again[j] || side->unflushed[j]);
            side->unflushed[j] = false;
        }
        if (side->primary && (other->data == DISK_DATA_WHOLE || other->dataless || side->dataless)) {
            side->suspended = true;
        }
        side->data = filled ? DISK_DATA_EMPTY : side->data;
        side->notes_in = NOTES_LOSS;
        side->flush_hangs |= side->flush_in > 0;
    }
    model->a = model->b = model->source = -1;
}

/* That the link is lost is written to the same disk, with a flush of all before. */
static void note_loss(struct model_side *side)
{
    if (side->notes_in > 0 && --side->notes_in == 0) {
        make_stable(side);
    }
}

/* > 0: `a` fills `b`; < 0: the reverse; 0: they are alike. False: the kernel can't tell. */
static bool compare(const struct disk_model *model, int a, int b, int *ret_way)
{
    const struct model_side *x = &model->sides[a], *y = &model->sides[b];
    if (x->dataless || y->dataless) {
        *ret_way = 0;
        return !x->dataless || !y->dataless;
    }
    if (x->data == DISK_DATA_EMPTY || y->data == DISK_DATA_EMPTY) {
        *ret_way = (x->data != DISK_DATA_EMPTY) - (y->data != DISK_DATA_EMPTY);
        return true;
    }
    if (x->generation == y->generation) {
        bool both = x->crashed_primary && y->crashed_primary;
        *ret_way = both ? (model_random(model->random, 2) == 0 ? 1 : -1)
                        : (int)x->crashed_primary - (int)y->crashed_primary;
        return true;
    }
    if (x->base == y->generation || y->base == x->generation) {
        *ret_way = x->base == y->generation ? 1 : -1;
        return true;
    }
    *ret_way = y->discard ? 1 : -1;
    return x->discard != y->discard;
}

/* A VM without own data is linked again. Without FUA, drover-vmm writes again what the other side may have lost with its cache. */
static void write_again(struct model_side *dataless, struct model_side *other)
{
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        if (dataless->again[i]) {
            copy_block(other, dataless, i);
        }
        dataless->again[i] = false;
    }
}

/* After a failed authentication DRBD gives up on both sides. */
static bool authenticate(struct disk_model *model, struct model_side *x, struct model_side *y)
{
    if (x->pair_index != y->pair_index && !model->one_secret) {
        x->refused = y->refused = true;
        model->refused_callers++;
    }
    return !x->refused;
}

/*
 * A bitmap is about one peer: by the history of generations, any other gets a full resync. After a cut, DRBD uses it for whoever
 * has its generation (rule 70), also once a resync of another host has cleared bits (rule 71).
 */
static void meet(struct disk_model *model, int host, int other)
{
    struct model_side *side = &model->sides[host];
    const struct model_side *peer = &model->sides[other];
    bool by_cut = side->base != 0 && side->base == side->cut_base && peer->generation == side->base &&
                  (peer->adopted || !side->cleared);
    if (!by_cut && (peer->adopted || (side->partner != 0 && side->partner != (unsigned)other + 1))) {
        memset(side->behind, true, sizeof(side->behind));
    }
    side->partner = (unsigned)other + 1;
    if (side->peer != other && side->pair_index == 0) {
        side->intruder = model_address(other);
        model->intrusions++;
    }
}

static void link_up(struct disk_model *model, int a, int b)
{
    struct model_side *x = &model->sides[a], *y = &model->sides[b];
    if (!authenticate(model, x, y)) {
        return;
    }
    int way = 0;
    bool two = x->primary && y->primary && !(x->two_writers && y->two_writers);
    bool sure = compare(model, a, b, &way);
    const struct model_side *target = way > 0 ? y : x;
    if (!sure || two || x->two_writers != y->two_writers || (way != 0 && target->primary)) {
        x->refused = !sure || two || x->primary || x->discard;
        y->refused = !x->refused || y->primary;
        return;
    }
    model->a = a;
    model->b = b;
    model->source = way == 0 ? -1 : way > 0 ? a : b;
    meet(model, a, b);
    meet(model, b, a);
    if (x->dataless || y->dataless) {
        write_again(x->dataless ? x : y, x->dataless ? y : x);
        x->suspended = y->suspended = false;
        return;
    }
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        bool differs = x->behind[i] || y->behind[i];
        x->behind[i] = y->behind[i] = differs && way != 0;
    }
    x->suspended = y->suspended = false; /* a link thaws by itself */
    if (way != 0) {
        model->sides[way > 0 ? b : a].data = DISK_DATA_EMPTY;
    }
}

static void fill(struct disk_model *model)
{
    if (model->source < 0) {
        return;
    }
    struct model_side *from = &model->sides[model->source];
    struct model_side *to = &model->sides[other_of(model, model->source)];
    if (is_stuck(from) || is_stuck(to) || (model->resync_steps != 0 && model_random(model->random, model->resync_steps) != 0)) {
        return;
    }
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        if (from->writes[i].late != 0 && (from->behind[i] || to->behind[i])) {
            return; /* a resync waits for the writes under way in its extent */
        }
        if (from->behind[i] || to->behind[i]) {
            if (!model_read(from, i)) {
                return;
            }
            from->behind[i] = to->behind[i] = false;
            copy_block(to, from, i);
            to->filled[i] = true;
            if (model_random(model->random, 3) != 0) {
                return;
            }
        }
    }
    make_stable(to);
    to->data = from->data;
    to->generation = from->generation;
    to->adopted = false;
    to->base = from->base = 0;
    to->crashed_primary = from->crashed_primary = false;
    model->source = -1;
}

static bool listens(const struct model_side *side)
{
    return (side->attached || side->dataless) && side->wants_link && !side->refused && !(is_stuck(side) && !side->primary);
}

/* One call arrives, of a host that dials a listening one. DRBD does not check who calls. */
static void accept_call(struct disk_model *model, bool (*reach)(void *owner, int a, int b), void *owner)
{
    struct {
        int a, b;
    } calls[MODEL_HOSTS];
    unsigned count = 0;
    for (int a = 0; a < (int)MODEL_HOSTS; a++) {
        for (int b = a + 1; b < (int)MODEL_HOSTS; b++) {
            const struct model_side *x = &model->sides[a], *y = &model->sides[b];
            if (listens(x) && listens(y) && (x->peer == b || y->peer == a) && reach(owner, a, b)) {
                calls[count].a = a;
                calls[count++].b = b;
            }
        }
    }
    if (count > 0) {
        size_t winner = count > 1 ? model_random(model->random, count) : 0;
        link_up(model, calls[winner].a, calls[winner].b);
    }
}

void model_step(struct disk_model *model, bool (*reach)(void *owner, int a, int b), void *owner)
{
    if (model->a >= 0 && !reach(owner, model->a, model->b)) {
        link_lost(model);
    }
    if (model->a < 0) {
        accept_call(model, reach, owner);
    }
    for (int i = 0; i < (int)MODEL_HOSTS; i++) {
        note_loss(&model->sides[i]);
        model->sides[i].flush_in -= model->sides[i].flush_in > 0;
        writes_go_on(model, i);
        barriers_arrive(model, i);
    }
    fill(model);
}

/*
 * A resync target confirms a block without FUA or flush, and both sides then clear its bit (e_end_resync_block() and
 * got_BlockAck() in Linux 6.1 and 6.12). So what it loses here is in no bitmap.
 */
void model_power_cut(struct disk_model *model, int host)
{
    struct model_side *side = &model->sides[host];
    if (other_of(model, host) >= 0) {
        link_lost(model);
    }
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        if (model_random(model->random, 2) == 0 || side->dead || side->dataless) {
            side->value[i] = side->stable[i];
        }
        side->stable[i] = side->value[i];
        side->behind[i] = side->behind[i] || side->active[i];
        side->active[i] = side->filled[i] = false;
        side->writes[i].waits = false;
        side->writes[i].late = 0;
    }
    side->flush_hangs = false;
    side->resync_note = side->resync_note != MODEL_NOTE_NONE ? MODEL_NOTE_EARLIER_BOOT : MODEL_NOTE_NONE;
    side->crashed_primary = side->crashed_primary || side->primary;
    side->dataless = false;
    side->attached = side->primary = side->held = side->suspended = false;
    side->wants_link = side->refused = side->two_writers = false;
    side->flushes = side->notes_in = 0;
    side->intruder = NULL;
}

void model_device_dies(struct disk_model *model, int host)
{
    model->sides[host].dead = true;
}

void model_device_back(struct disk_model *model, int host, bool fresh)
{
    struct model_side *side = &model->sides[host];
    CHECK(!fresh || (!side->attached && !side->dataless));
    side->dead = false;
    if (fresh) {
        *side = (struct model_side){0};
    }
}

/* ---- replica moves ------------------------------------------------------------------ */

void model_seed_prepare(struct disk_model *model, int host)
{
    memset(model->sides[host].behind, false, sizeof(model->sides[host].behind));
    model->sides[host].adopted = false;
}

uint64_t model_seed_cut(struct disk_model *model, int host, bool clears)
{
    struct model_side *side = &model->sides[host];
    if (clears) {
        side->base = 0;
        side->partner = MODEL_HOSTS + 1;
        memset(side->behind, false, sizeof(side->behind));
    }
    if (side->base == 0) {
        new_generation(model, side);
    }
    side->cleared = clears || (side->cleared && side->cut_base == side->base);
    side->cut_base = side->base;
    return side->base;
}

void model_seed_adopt(struct disk_model *model, int host, uint64_t generation)
{
    model->sides[host].generation = generation;
    model->sides[host].adopted = true;
}

/* ---- orders ------------------------------------------------------------------------ */

static int promote(struct disk_model *model, int host, bool alone)
{
    struct model_side *side = &model->sides[host];
    int other = other_of(model, host);
    if (side->data != DISK_DATA_WHOLE || (other < 0 && !alone) ||
        (other >= 0 && model->sides[other].primary && !side->two_writers)) {
        return -EBUSY;
    }
    if (other < 0 && !side->primary) {
        new_generation(model, side);
    }
    side->primary = true;
    side->flushes = 0;
    return 0;
}

static int first(struct disk_model *model, int host, bool alone)
{
    struct model_side *side = &model->sides[host];
    int other = other_of(model, host);
    if ((other < 0) != alone || (other >= 0 && model->sides[other].data == DISK_DATA_WHOLE)) {
        return -EINVAL;
    }
    side->data = DISK_DATA_WHOLE;
    side->generation = ++model->last_generation;
    side->base = 0;
    memset(side->behind, false, sizeof(side->behind));
    if (other >= 0) {
        model->sides[other].data = DISK_DATA_WHOLE;
        model->sides[other].generation = side->generation;
        model->sides[other].base = 0;
        memset(model->sides[other].behind, false, sizeof(side->behind));
        model->source = -1;
    }
    return 0;
}

/* As mark_incomplete() in disk_work.c. */
static void mark_incomplete(struct disk_model *model, struct model_side *side, bool forget)
{
    bool torn = side->data == DISK_DATA_EMPTY && side->resync_note == MODEL_NOTE_EARLIER_BOOT && !model->trusts_resync;
    if (forget || torn) {
        memset(side->behind, true, sizeof(side->behind));
    }
    model->torn_resyncs += torn;
    side->data = DISK_DATA_EMPTY;
}

static int connect_side(struct disk_model *model, int host, const struct disk_order *order)
{
    struct model_side *side = &model->sides[host];
    int other = other_of(model, host);
    if (other >= 0 && !order->two_writers && side->primary && model->sides[other].primary) {
        return -EBUSY;
    }
    if (order->discard && order->only_inconsistent && other < 0 && side->data != DISK_DATA_EMPTY) {
        side->refused = true;
        return -EAGAIN;
    }
    int peer = 0;
    while (strcmp(model_address(peer), order->peer_address) != 0) {
        peer++;
        CHECK(peer < (int)MODEL_HOSTS);
    }
    if (other >= 0 && (peer != side->peer || order->pair_index != side->pair_index)) {
        link_lost(model);
    }
    side->peer = peer;
    side->pair_index = order->pair_index;
    side->intruder = order->pair_index != 0 ? NULL : side->intruder;
    if (order->discard && other < 0) {
        mark_incomplete(model, side, order->forget);
    }
    side->resync_note = order->discard ? MODEL_NOTE_THIS_BOOT : side->resync_note;
    side->wants_link = true;
    side->refused = false;
    side->two_writers = order->two_writers;
    side->patient = order->patient;
    side->discard = order->discard;
    return 0;
}

static void flush_both(struct disk_model *model, int host)
{
    int other = other_of(model, host);
    make_stable(&model->sides[host]);
    if (other >= 0) {
        make_stable(&model->sides[other]);
    }
}

static int verify(struct disk_model *model, int host, uint64_t compare_index)
{
    struct model_side *side = &model->sides[host];
    int other = other_of(model, host);
    if (other < 0 || model->source >= 0 || side->dead || model->sides[other].dead) {
        return -EBUSY;
    }
    struct model_side *peer = &model->sides[other];
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        bool readable = model_read(side, i);
        if (!model_read(peer, i) || !readable) {
            return -EIO;
        }
    }
    side->compare_index = compare_index;
    side->differing = 0;
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        side->differing += model_differ(side->value[i], peer->value[i]) && !side->writes[i].waits && !peer->writes[i].waits;
    }
    return 0;
}

int model_order(struct disk_model *model, int host, const struct disk_order *order)
{
    struct model_side *side = &model->sides[host];
    int other = other_of(model, host);
    bool relinks = order->kind == DISK_ORDER_CONNECT || order->kind == DISK_ORDER_DISCONNECT ||
                   order->kind == DISK_ORDER_RESUME;
    side->flushes = relinks ? 0 : side->flushes; /* the other side may have written since */
    switch (order->kind) {
    case DISK_ORDER_MAKE:
        if (side->dead) {
            return -EIO;
        }
        if (!side->made) {
            *side = (struct model_side){.made = true, .data = DISK_DATA_EMPTY};
            memset(side->behind, true, sizeof(side->behind));
        }
        return 0;
    case DISK_ORDER_ATTACH:
        if (side->dead) {
            return -EIO;
        }
        for (unsigned i = 0; side->dataless && i < MODEL_BLOCKS; i++) {
            side->value[i] = side->stable[i];
            side->behind[i] = side->behind[i] || side->active[i] || side->filled[i] || side->unflushed[i];
        }
        side->attached = true;
        side->dataless = false;
        return 0;
    case DISK_ORDER_GIVE_UP:
        if (other < 0 || model->sides[other].data != DISK_DATA_WHOLE) {
            return -EBUSY;
        }
        side->attached = false;
        side->dataless = true;
        memcpy(side->value, model->sides[other].value, sizeof(side->value)); /* what it reads from now on */
        side->data = side->data == DISK_DATA_WHOLE ? DISK_DATA_OLD : side->data;
        new_generation(model, &model->sides[other]);
        return 0;
    case DISK_ORDER_CONNECT:
        return connect_side(model, host, order);
    case DISK_ORDER_DISCONNECT:
        if (other >= 0) {
            link_lost(model);
        }
        side->wants_link = side->refused = false;
        if (order->expendable && side->resync_note == MODEL_NOTE_THIS_BOOT && side->data == DISK_DATA_EMPTY && !side->dead) {
            make_stable(side);
            side->resync_note = MODEL_NOTE_NONE;
        }
        return 0;
    case DISK_ORDER_FIRST:
        return first(model, host, order->alone);
    case DISK_ORDER_PROMOTE:
        return promote(model, host, order->alone);
    case DISK_ORDER_FLUSH:
        if (is_stuck(side)) {
            return -EIO;
        }
        flush_both(model, host);
        side->flushes++;
        return 0;
    case DISK_ORDER_RESUME:
        if (side->suspended && side->dataless) { /* what waits fails, and what comes next waits again */
            memset(side->writes, 0, sizeof(side->writes));
        } else if (side->suspended) {
            new_generation(model, side);
            side->suspended = false;
        }
        return 0;
    case DISK_ORDER_DEMOTE:
        if (side->held || (side->suspended && !order->alone) || !model_drained(model, host)) {
            return -EBUSY; /* where writes wait, its flush hangs */
        }
        if (side->primary && !order->alone && is_stuck(side)) {
            return -EIO;
        }
        if (side->primary && !order->alone) {
            flush_both(model, host);
        }
        side->primary = side->suspended = false;
        if (!side->dataless) { /* else its metadata stay as after a crash, and the next attach applies the activity log */
            memset(side->active, 0, sizeof(side->active));
        }
        return 0;
    case DISK_ORDER_COMPARE:
        return verify(model, host, order->compare_index);
    case DISK_ORDER_DETACH:
        side->attached = false;
        return 0;
    case DISK_ORDER_REMOVE:
        *side = (struct model_side){.dead = side->dead};
        return 0;
    default:
        return 0;
    }
}

void model_seen(const struct disk_model *model, int host, struct disk_seen *ret_seen)
{
    const struct model_side *side = &model->sides[host];
    int other = other_of(model, host);
    uint64_t behind = 0;
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        behind += side->behind[i];
    }
    *ret_seen = (struct disk_seen){
        .made = side->made,
        .attached = side->attached,
        .primary = side->primary,
        .leads = side->primary,
        .held = side->held || !model_drained(model, host),
        .suspended = side->suspended,
        .link = !side->wants_link ? DISK_LINK_OFF
                : side->refused   ? DISK_LINK_REFUSED
                : other >= 0      ? DISK_LINK_CONNECTED
                                  : DISK_LINK_WAITS,
        .two_writers = side->two_writers,
        .patient = side->patient,
        .pair_index = side->pair_index,
        .peer_address = model_address(side->peer),
        .intruder = side->intruder,
        .failing = side->dead && side->attached,
        .own = side->dataless ? DISK_DATA_UNKNOWN : side->data,
        .other = other >= 0 && !model->sides[other].dataless ? model->sides[other].data : DISK_DATA_UNKNOWN,
        .size_bytes = UINT64_MAX,
        .behind_bytes = behind,
        .flushes = side->flushes,
        .compare_index = side->compare_index,
        .compared_bytes = UINT64_MAX,
    };
}

bool model_other_primary(const struct disk_model *model, int host)
{
    int other = other_of(model, host);
    return other >= 0 && model->sides[other].primary;
}
