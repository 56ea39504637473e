/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Guest memory straight into the peer's. The source's first link asks for chunks ahead of need, and gets addresses and
 * keys. Its other links write there; what they say afterwards on the same queue pair arrives behind the writes.
 *
 * The right to write cannot be taken from a queue pair: irdma and bnxt_re accept the request, and ignore it. So the
 * target's first link, which must outlive the writes, lies in a protection domain without guest memory, and the others
 * are destroyed (seal).
 */
#include <endian.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "migration/transport/transport_rdma_internal.h"
#include "migration/transport/transport_rdma_memory.h"

/* A link waits for an expected place for this part of its patience, as the peer hears nothing on it meanwhile. */
#define EXPECTED_WAIT_PARTS 4u
#define EXPECTED_LOOK_MS    2u

int rdma_place_offer(struct transport_link *base, const struct transport_region *regions,
                     unsigned count, bool writable)
{
    struct rdma_link *link = (struct rdma_link *)base;
    CHECK(!link->offered && count <= TRANSPORT_REGIONS_MAX);
    int rv = rdma_memory_offer(link->memory, regions, count, writable);
    CHECK(writable == link->passive);
    for (unsigned i = 0; rv == 0 && !writable && i < count; i++) {
        link->places[i] = rdma_memory_places(link->memory, i, &link->place_count[i]);
    }
    /* A target that has nothing to offer says so to whoever asks. */
    link->offered = rv == 0 || writable;
    return rv;
}

/* ---- asking and answering ---------------------------------------------------------- */

static int ask_came(struct rdma_link *link, const struct rdma_key *key)
{
    /* It may come before this end is ready to answer. */
    if (!link->passive || link->ask_count == RDMA_BUFFERS) {
        return DROVER_EMALFORMED;
    }
    link->asks[(link->ask_first + link->ask_count++) % RDMA_BUFFERS] = *key;
    return 0;
}

static int key_came(struct rdma_link *link, const struct rdma_key *key)
{
    if (!link->offered || link->passive || !link->first || key->region >= TRANSPORT_REGIONS_MAX ||
        key->chunk >= link->place_count[key->region] ||
        link->places[key->region][key->chunk].state != RDMA_PLACE_ASKED) {
        return DROVER_EMALFORMED;
    }
    struct rdma_place *place = &link->places[key->region][key->chunk];
    place->address = key->address;
    place->key = key->key;
    place->state = key->granted ? RDMA_PLACE_GRANTED : RDMA_PLACE_REFUSED;
    return 0;
}

int rdma_place_message(struct rdma_link *link, const struct rdma_header *header,
                       const uint8_t *payload)
{
    struct rdma_key key;
    int rv = rdma_key_decode(payload, header->size, &key);
    if (rv != 0) {
        return rv;
    }
    return header->type == RDMA_ASK ? ask_came(link, &key) : key_came(link, &key);
}

static bool may_answer(const struct rdma_link *link)
{
    return rdma_credits_may_send(&link->credits, RDMA_KEY) &&
           link->send_busy_until[link->send_next] <= link->completed &&
           link->posted - link->completed < RDMA_SEND_DEPTH;
}

int rdma_place_answer(struct rdma_link *link)
{
    int rv = 0;
    while (rv == 0 && link->offered && link->ask_count > 0 && may_answer(link)) {
        struct rdma_key key = link->asks[link->ask_first];
        struct rdma_pinned pinned = {0};
        link->ask_first = (link->ask_first + 1) % RDMA_BUFFERS;
        link->ask_count--;
        /* What can't be registered comes by the stream, as does what an older source would write on the first link. */
        key.granted = (!link->first || key.key != 0) &&
                      rdma_memory_chunk(link->memory, key.region, key.chunk, key.key, &pinned) == 0;
        key.address = pinned.address;
        key.key = pinned.remote_key;
        rdma_key_encode(rdma_link_payload(link), &key);
        rv = rdma_link_post(link, RDMA_KEY, RDMA_KEY_SIZE);
    }
    return rv;
}

void rdma_place_expect(struct transport_link *base, bool (*is_needed)(void *owner, unsigned region, uint64_t place),
                       void *owner)
{
    struct rdma_link *link = (struct rdma_link *)base;
    CHECK(link->offered && !link->passive && link->first);
    for (unsigned region = 0; region < TRANSPORT_REGIONS_MAX; region++) {
        for (uint32_t chunk = 0; chunk < link->place_count[region]; chunk++) {
            struct rdma_place *place = &link->places[region][chunk];
            enum rdma_place_state state = place->state;
            if (state == RDMA_PLACE_UNKNOWN || state == RDMA_PLACE_EXPECTED) {
                enum rdma_place_state next = is_needed(owner, region, chunk) ? RDMA_PLACE_EXPECTED : RDMA_PLACE_UNKNOWN;
                atomic_store_explicit(&place->state, next, memory_order_relaxed);
            }
        }
    }
    link->next_region = 0;
    link->next_chunk = 0;
}

/* Moves to the next expected chunk, and returns how many adjacent ones are taken with it; 0 if none is left. */
static uint32_t run_find(struct rdma_link *link)
{
    for (; link->next_region < TRANSPORT_REGIONS_MAX; link->next_region++, link->next_chunk = 0) {
        const struct rdma_place *places = link->places[link->next_region];
        uint32_t end = link->place_count[link->next_region];
        while (link->next_chunk < end && places[link->next_chunk].state != RDMA_PLACE_EXPECTED) {
            link->next_chunk++;
        }
        uint32_t count = 0;
        while (count < RDMA_RUN_CHUNKS && link->next_chunk + count < end &&
               places[link->next_chunk + count].state == RDMA_PLACE_EXPECTED) {
            count++;
        }
        if (count > 0) {
            return count;
        }
    }
    return 0;
}

/* Registers the next chunk here, and asks for its place. `count`: what is left of its run. */
static int ask(struct rdma_link *link, uint32_t count, uint32_t idle_ms)
{
    const struct rdma_key key = {.region = (uint16_t)link->next_region, .chunk = link->next_chunk++, .key = count};
    struct rdma_place *place = &link->places[key.region][key.chunk];
    if (rdma_memory_chunk(link->memory, key.region, key.chunk, count, &place->ours) != 0) {
        place->state = RDMA_PLACE_REFUSED; /* this end's device can't: by the stream */
        return 0;
    }
    int rv = rdma_link_room(link, RDMA_ASK, idle_ms);
    if (rv != 0) {
        return rv;
    }
    place->state = RDMA_PLACE_ASKED;
    rdma_key_encode(rdma_link_payload(link), &key);
    return rdma_link_post(link, RDMA_ASK, RDMA_KEY_SIZE);
}

int rdma_place_prepare(struct transport_link *base, uint32_t idle_ms)
{
    struct rdma_link *link = (struct rdma_link *)base;
    CHECK(link->offered && !link->passive && link->first);
    uint32_t count = run_find(link);
    if (count == 0) {
        return 0;
    }
    const struct rdma_place *run = &link->places[link->next_region][link->next_chunk];
    int rv = 0;
    for (uint32_t i = 0; rv == 0 && i < count; i++) {
        rv = ask(link, count - i, idle_ms);
    }
    for (uint32_t i = 0; rv == 0 && i < count; i++) {
        uint64_t until_ms = clock_now_ms() + idle_ms;
        while (rv == 0 && run[i].state == RDMA_PLACE_ASKED) {
            rv = rdma_link_progress(link, until_ms);
        }
    }
    return rv != 0 ? rv : 1;
}

/* 0 when the place is granted; DROVER_ENOTFOUND when it is not, or not soon. */
static int place_wait(struct rdma_link *link, const struct rdma_place *place, uint32_t idle_ms)
{
    uint64_t until_ms = clock_now_ms() + idle_ms / EXPECTED_WAIT_PARTS;
    for (;;) {
        enum rdma_place_state state = place->state;
        uint64_t now_ms = clock_now_ms();
        if ((state != RDMA_PLACE_EXPECTED && state != RDMA_PLACE_ASKED) || now_ms >= until_ms) {
            return state == RDMA_PLACE_GRANTED ? 0 : DROVER_ENOTFOUND;
        }
        int rv = rdma_link_progress(link, now_ms + EXPECTED_LOOK_MS);
        if (rv != 0 && rv != DROVER_ETIMEDOUT2) {
            return rv;
        }
    }
}

/* ---- writing ----------------------------------------------------------------------- */

struct batch {
    struct ibv_send_wr work[RDMA_BATCH];
    struct ibv_sge parts[RDMA_BATCH];
    unsigned count;
    uint64_t bytes;
};

static int batch_send(struct rdma_link *link, struct batch *batch, uint32_t idle_ms)
{
    uint64_t until_ms = clock_now_ms() + idle_ms;
    unsigned count = batch->count;
    if (count == 0) {
        return 0;
    }
    while (link->posted - link->completed + count > RDMA_SEND_DEPTH ||
           (link->written_posted != link->written_done &&
            link->written_posted - link->written_done + batch->bytes >
                RDMA_WRITES_BYTES)) {
        uint64_t before = link->completed;
        int rv = rdma_link_progress(link, until_ms);
        if (rv != 0) {
            return rv;
        }
        until_ms = link->completed != before ? clock_now_ms() + idle_ms : until_ms;
    }
    for (unsigned i = 0; i < count; i++) {
        batch->work[i].next = i + 1 < count ? &batch->work[i + 1] : NULL;
    }
    link->written_posted += batch->bytes;
    batch->count = 0;
    batch->bytes = 0;
    return rdma_link_post_chain(link, batch->work, count);
}

static void batch_add(struct batch *batch, const struct rdma_place *place, uint64_t offset, uint32_t size)
{
    unsigned at = batch->count++;
    batch->parts[at] = (struct ibv_sge){
        .addr = place->ours.address + offset, .length = size, .lkey = place->ours.local_key};
    batch->work[at] = (struct ibv_send_wr){
        .sg_list = &batch->parts[at],
        .num_sge = 1,
        .opcode = IBV_WR_RDMA_WRITE,
        .wr.rdma = {.remote_addr = place->address + offset, .rkey = place->key},
    };
    batch->bytes += size;
}

int rdma_place_place(struct transport_link *base, unsigned region,
                     const struct transport_piece *pieces, unsigned count, uint32_t idle_ms)
{
    struct rdma_link *link = (struct rdma_link *)base;
    struct batch batch = {.count = 0};
    CHECK(link->offered && !link->passive && count > 0);
    uint32_t chunk = (uint32_t)(pieces[0].offset / RDMA_CHUNK_BYTES);
    uint64_t start = (uint64_t)chunk * RDMA_CHUNK_BYTES;
    CHECK(region < TRANSPORT_REGIONS_MAX && chunk < link->place_count[region]);
    const struct rdma_place *place = &link->places[region][chunk];
    int rv = link->first ? DROVER_ENOTFOUND : place_wait(link, place, idle_ms);
    for (unsigned i = 0; rv == 0 && i < count; i++) {
        uint64_t offset = pieces[i].offset - start;
        uint64_t left = pieces[i].size;
        CHECK(pieces[i].offset >= start && offset + left <= RDMA_CHUNK_BYTES);
        while (rv == 0 && left > 0) {
            uint32_t size =
                left < RDMA_WRITE_BYTES ? (uint32_t)left : RDMA_WRITE_BYTES;
            batch_add(&batch, place, offset, size);
            offset += size;
            left -= size;
            rv = batch.count == RDMA_BATCH ? batch_send(link, &batch, idle_ms) : 0;
        }
    }
    return rv != 0 ? rv : batch_send(link, &batch, idle_ms);
}

int rdma_place_mark(struct transport_link *base, uint32_t value, uint32_t idle_ms)
{
    struct rdma_link *link = (struct rdma_link *)base;
    int rv = rdma_link_room(link, RDMA_DATA, idle_ms);
    if (rv != 0) {
        return rv;
    }
    /* It takes one of the peer's buffers, and tells no credits. */
    rdma_credits_spend(&link->credits);
    struct ibv_send_wr work = {.opcode = IBV_WR_RDMA_WRITE_WITH_IMM,
                               .imm_data = htobe32(value)};
    return rdma_link_post_chain(link, &work, 1);
}

uint32_t rdma_place_marked(struct transport_link *base)
{
    return ((struct rdma_link *)base)->marked;
}

void rdma_place_seal(struct transport_link *base)
{
    struct rdma_link *link = (struct rdma_link *)base;
    if (link->first || link->id->qp == NULL) {
        return;
    }
    (void)rdma_link_fail(link, DROVER_ECLOSED); /* stays in the link */
    /* rdma_destroy_qp() would hide a failure. The guest has not run here yet, and must not while the peer can write. */
    CHECK(link->library->verbs.destroy_qp(link->id->qp) == 0);
    link->id->qp = NULL;
}
