/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The source's data streams.
 *
 * In a round, each stream takes the extents that no other stream has claimed.
 *
 * A round ends only when all streams have finished it, so an old copy of a page never overtakes a new one.
 */
#include "migration/memory/streams.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "migration/memory/pages.h"
#include "migration/wire/placing.h"

#define STACK_BYTES  (256u * 1024u)
#define TAIL_REACHED 1

int streams_init(struct streams *set, struct pages *pages, int cancel_fd,
                 uint32_t keepalive_ms)
{
    memset(set, 0, sizeof(*set));
    set->pages = pages;
    set->cancel_fd = cancel_fd;
    set->keepalive_ms = keepalive_ms;
    return monitor_init(&set->monitor);
}

void streams_done(struct streams *set)
{
    streams_stop(set);
    monitor_done(&set->monitor);
}

static int say_join(struct stream_out *out, uint64_t session, unsigned index)
{
    CLEANUP(buffer_done) struct buffer frame = {0};
    struct wire_join join = {.session = session, .index = index};
    int rv = wire_join_encode(&frame, &join);
    return rv != 0 ? rv : stream_out_frames(out, &frame, NULL);
}

int streams_add(struct streams *set, struct transport_link *link, uint64_t session,
                uint32_t idle_ms, struct pace *pace)
{
    CHECK(set->count + 1 < MIGRATION_STREAMS_MAX);
    struct streams_data *data = &set->data[set->count];
    *data = (struct streams_data){.set = set, .link = link};
    set->count++;
    int rv = stream_out_init(&data->out, link, idle_ms);
    data->out.pace = pace;
    return rv != 0 ? rv : say_join(&data->out, session, set->count);
}

int streams_compress(struct streams *set, struct compress_cache *cache,
                     enum compress_mode mode)
{
    int rv = 0;
    for (unsigned i = 0; i < set->count && rv == 0; i++) {
        rv = compress_coder_create(cache, mode, &set->data[i].out.coder);
    }
    return rv;
}

/* ---- a stream's thread ------------------------------------------------------------- */

static int round_end_say(struct stream_out *out, uint32_t number)
{
    CLEANUP(buffer_done) struct buffer frame = {0};
    struct wire_round round = {.round = number, .bytes = out->bytes_sent};
    int rv = wire_round_encode(&frame, WIRE_ROUND_END, &round);
    rv = rv != 0 ? rv : stream_out_mark(out, number);
    return rv != 0 ? rv : stream_out_frames(out, &frame, NULL);
}

/* Before each extent: 0 if it is still wanted, TAIL_REACHED, or an error. */
static int still_wanted(void *owner)
{
    struct streams_data *data = owner;
    monitor_lock(&data->set->monitor);
    bool wanted = data->set->error == 0 && data->set->order != STREAMS_QUIT;
    uint64_t tail_pages = data->set->tail_pages;
    monitor_unlock(&data->set->monitor);
    if (wanted && atomic_load(&data->set->pages->pending_count) < tail_pages) {
        return TAIL_REACHED;
    }
    return wanted ? stream_out_keepalive(&data->out, data->set->keepalive_ms / 2)
                  : DROVER_ECANCELLED;
}

static int carry_out(struct streams_data *data, enum streams_order order, uint32_t round)
{
    struct streams *set = data->set;
    if (order == STREAMS_END) {
        return stream_out_plain(&data->out, WIRE_STREAM_END);
    }
    int rv = still_wanted(data);
    rv = rv != 0 ? rv : pages_deal(set->pages, &data->out, false, still_wanted, data);
    return rv != 0 && rv != TAIL_REACHED ? rv : round_end_say(&data->out, round);
}

/* Locked; unlocked while it is carried out. True if more may come. */
static bool order_take(struct streams_data *data, uint64_t *seen)
{
    struct streams *set = data->set;
    enum streams_order order = set->order;
    uint32_t round = set->round;
    bool is_new = set->order_number != *seen;
    *seen = set->order_number;
    if (order == STREAMS_QUIT || set->error != 0) {
        return false;
    }
    data->out.idle_ms = set->idle_ms;
    monitor_unlock(&set->monitor);
    int rv = is_new ? carry_out(data, order, round)
                    : stream_out_keepalive(&data->out, set->keepalive_ms / 2);
    monitor_lock(&set->monitor);
    if (rv != 0 && set->error == 0) {
        set->error = rv;
        (void)eventfd_write(set->cancel_fd, 1); /* full means that it is readable */
    }
    set->busy -= is_new ? 1 : 0;
    monitor_tell(&set->monitor);
    return rv == 0 && order != STREAMS_END;
}

static void *data_main(void *owner)
{
    struct streams_data *data = owner;
    struct streams *set = data->set;
    uint64_t seen = 0;
    monitor_lock(&set->monitor);
    do {
        if (set->order_number == seen && set->error == 0) {
            monitor_wait(&set->monitor, set->keepalive_ms / 4);
        }
    } while (order_take(data, &seen));
    monitor_unlock(&set->monitor);
    return NULL;
}

/* ---- the engine's thread ----------------------------------------------------------- */

static void data_close(struct streams_data *data)
{
    stream_out_done(&data->out);
    transport_link_close(data->link);
    data->link = NULL;
}

unsigned streams_place(struct streams *set, struct migration_guest *guest)
{
    unsigned count = 0;
    for (unsigned i = 0; i < set->count; i++) {
        struct stream_out *out = &set->data[i].out;
        out->places = placing_begin(out->link, guest, false);
        count += out->places;
    }
    return count;
}

int streams_start(struct streams *set, unsigned count)
{
    while (set->count > count) {
        set->count--;
        data_close(&set->data[set->count]);
    }
    pthread_attr_t attributes;
    int rv = -pthread_attr_init(&attributes);
    if (rv != 0) {
        return rv;
    }
    CHECK(pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0);
    for (unsigned i = 0; i < set->count && rv == 0; i++) {
        struct streams_data *data = &set->data[i];
        rv = -pthread_create(&data->thread, &attributes, data_main, data);
        data->started = rv == 0;
    }
    (void)pthread_attr_destroy(&attributes); /* can't fail */
    return rv;
}

static void order_give(struct streams *set, enum streams_order order)
{
    set->order = order;
    set->order_number++;
    set->busy = set->count;
    monitor_tell(&set->monitor);
}

void streams_round(struct streams *set, uint32_t round, uint32_t idle_ms, uint64_t tail_pages)
{
    monitor_lock(&set->monitor);
    set->round = round;
    set->idle_ms = idle_ms;
    set->tail_pages = tail_pages;
    order_give(set, STREAMS_ROUND);
    monitor_unlock(&set->monitor);
}

int streams_wait(struct streams *set, uint32_t wait_ms)
{
    monitor_lock(&set->monitor);
    if (set->busy != 0 && set->error == 0) {
        monitor_wait(&set->monitor, wait_ms);
    }
    int rv = set->error != 0 ? set->error : set->busy != 0 ? -EAGAIN : 0;
    monitor_unlock(&set->monitor);
    return rv;
}

void streams_end(struct streams *set)
{
    monitor_lock(&set->monitor);
    order_give(set, STREAMS_END);
    monitor_unlock(&set->monitor);
}

int streams_error(struct streams *set)
{
    monitor_lock(&set->monitor);
    int rv = set->error;
    monitor_unlock(&set->monitor);
    return rv;
}

void streams_stop(struct streams *set)
{
    if (set->count == 0) {
        return;
    }
    monitor_lock(&set->monitor);
    order_give(set, STREAMS_QUIT);
    monitor_unlock(&set->monitor);
    (void)eventfd_write(set->cancel_fd, 1); /* full means that it is readable */
    for (unsigned i = 0; i < set->count; i++) {
        struct streams_data *data = &set->data[i];
        if (data->started) {
            CHECK(pthread_join(data->thread, NULL) == 0);
            data->started = false;
        }
        data_close(data);
    }
    set->count = 0;
}

uint64_t streams_bytes_placed(const struct streams *set)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < set->count; i++) {
        sum += atomic_load(&set->data[i].out.bytes_placed);
    }
    return sum;
}

uint64_t streams_bytes_sent(const struct streams *set)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < set->count; i++) {
        sum += atomic_load(&set->data[i].out.bytes_sent);
    }
    return sum;
}
