/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which pages must still be sent, and the sending of them.
 *
 * - Zero pages are neither sent nor allocated, and untouched or ballooned memory is not read. The source queries
 *   which pages are resident at the start, and again after the guest returns memory.
 * - Dirty bits are cleared shortly before their pages are read, for 8 to 128 MiB at once, because each call
 *   interrupts all vCPUs.
 * - A long first round polls the dirty log at doubling intervals, and defers pages that were rewritten.
 */
#include "migration/memory/pages.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/read_guard.h"
#include "migration/wire/stream.h"

#define WORD_PAGES   64u
#define EXTENT_WORDS (EXTENT_PAGES / WORD_PAGES)

/*
 * Clearing the dirty log interrupts all vCPUs, so it is done for many extents at once. A page that is written between
 * the clearing and its turn is sent twice, so a round has several batches. KVM holds its MMU lock for a whole batch.
 */
#define BATCHES_PER_ROUND 4u
#define BATCH_PAGES_MIN   2048u  /* 8 MiB */
#define BATCH_PAGES_MAX   32768u /* 128 MiB */

/* The search for populated memory takes time for untouched memory too, so keepalives are sent after each such stretch. */
#define SEARCH_BYTES (UINT64_C(1) << 30)

static_assert(EXTENT_PAGES % WORD_PAGES == 0, "an extent is whole words of the bitmap");

static bool bit_get(const uint64_t *words, uint64_t bit)
{
    return (words[bit / 64] >> (bit % 64) & 1) != 0;
}

static void bit_set(uint64_t *words, uint64_t bit)
{
    words[bit / 64] |= UINT64_C(1) << (bit % 64);
}

static void bit_clear(uint64_t *words, uint64_t bit)
{
    words[bit / 64] &= ~(UINT64_C(1) << (bit % 64));
}

static uint64_t extents_of(const struct pages_region *region)
{
    return (region->page_count + EXTENT_PAGES - 1) / EXTENT_PAGES;
}

static bool extent_any(const uint64_t *words)
{
    static_assert(EXTENT_WORDS == 8, "unrolled: the pause scans the whole log with this");
    return (words[0] | words[1] | words[2] | words[3] | words[4] | words[5] | words[6] | words[7]) != 0;
}

static unsigned extent_count(const uint64_t *words)
{
    unsigned sum = 0;
    for (unsigned i = 0; i < EXTENT_WORDS; i++) {
        sum += words[i] != 0 ? (unsigned)__builtin_popcountll(words[i]) : 0;
    }
    return sum;
}

/* The first extent from `extent` on that may have pending pages; extents_of() if there is none. */
static uint64_t occupied_next(const struct pages_region *region, uint64_t extent)
{
    uint64_t count = extents_of(region);
    while (extent < count) {
        uint64_t bits = region->occupied[extent / 64] >> (extent % 64);
        if (bits != 0) {
            return extent + (unsigned)__builtin_ctzll(bits);
        }
        extent += 64 - extent % 64;
    }
    return count;
}

int pages_init(struct pages *pages, struct migration_guest *guest)
{
    memset(pages, 0, sizeof(*pages));
    pages->guest = guest;
    pages->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    pages->is_zero = zero_page_pick();
    pages->crc32c = crc32c_pick();
    pages->region_count = guest->ops->region_count(guest);
    CHECK(pages->region_count <= MIGRATION_REGIONS_MAX);
    for (unsigned i = 0; i < pages->region_count; i++) {
        struct pages_region *region = &pages->regions[i];
        guest->ops->region(guest, i, &region->where);
        CHECK(region->where.size_bytes % MIGRATION_PAGE_SIZE == 0);
        region->page_count = region->where.size_bytes / MIGRATION_PAGE_SIZE;
        uint64_t words = extents_of(region) * EXTENT_WORDS; /* no extent's words lie beyond the end */
        region->pending = calloc(words, sizeof(uint64_t));
        region->held = calloc(words, sizeof(uint64_t));
        region->peeked = calloc(words, sizeof(uint64_t));
        region->occupied = calloc(extents_of(region) / 64 + 1, sizeof(uint64_t));
        if (region->pending == NULL || region->held == NULL || region->peeked == NULL ||
            region->occupied == NULL) {
            pages_done(pages);
            return -ENOMEM;
        }
    }
    return 0;
}

void pages_done(struct pages *pages)
{
    for (unsigned i = 0; i < MIGRATION_REGIONS_MAX; i++) {
        free(pages->regions[i].pending);
        free(pages->regions[i].held);
        free(pages->regions[i].occupied);
        free(pages->regions[i].peeked);
        pages->regions[i].pending = NULL;
        pages->regions[i].held = NULL;
        pages->regions[i].occupied = NULL;
        pages->regions[i].peeked = NULL;
    }
}

uint64_t pages_total_bytes(const struct pages *pages)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < pages->region_count; i++) {
        sum += pages->regions[i].where.size_bytes;
    }
    return sum;
}

static void set_range(struct pages_region *region, uint64_t start, uint64_t end)
{
    uint64_t first = start / MIGRATION_PAGE_SIZE;
    uint64_t last = (end + MIGRATION_PAGE_SIZE - 1) / MIGRATION_PAGE_SIZE;
    last = last < region->page_count ? last : region->page_count;
    while (first < last) {
        if (first % WORD_PAGES == 0 && last - first >= WORD_PAGES) {
            region->pending[first / WORD_PAGES] = UINT64_MAX;
            first += WORD_PAGES;
        } else {
            bit_set(region->pending, first);
            first++;
        }
    }
}

static int mark_region(struct pages *pages, unsigned index, pages_tick tick, void *owner)
{
    struct migration_guest *guest = pages->guest;
    struct pages_region *region = &pages->regions[index];
    if (guest->ops->populated == NULL) {
        set_range(region, 0, region->where.size_bytes);
        return 0;
    }
    uint64_t at = 0;
    while (at < region->where.size_bytes) {
        uint64_t start = 0;
        uint64_t end = 0;
        uint64_t until = region->where.size_bytes - at < SEARCH_BYTES ? region->where.size_bytes : at + SEARCH_BYTES;
        int rv = guest->ops->populated(guest, index, at, until, &start, &end);
        if (rv < 0) {
            return rv;
        }
        if (rv > 0) {
            CHECK(start >= at && end > start);
            set_range(region, start, end);
        }
        at = rv > 0 ? end : until;
        rv = tick != NULL ? tick(owner) : 0;
        if (rv != 0) {
            return rv;
        }
    }
    return 0;
}

void pages_count_pending(struct pages *pages)
{
    uint64_t pending = 0;
    for (unsigned i = 0; i < pages->region_count; i++) {
        struct pages_region *region = &pages->regions[i];
        for (uint64_t extent = 0; extent < extents_of(region); extent++) {
            const uint64_t *words = region->pending + extent * EXTENT_WORDS;
            if (extent_any(words)) {
                bit_set(region->occupied, extent);
                pending += extent_count(words);
            }
        }
    }
    pages->pending_count = pending;
}

unsigned pages_extent_pending(const struct pages *pages, unsigned index, uint64_t extent)
{
    const struct pages_region *region = &pages->regions[index];
    return bit_get(region->occupied, extent) ? extent_count(region->pending + extent * EXTENT_WORDS) : 0;
}

int pages_mark_populated(struct pages *pages, pages_tick tick, void *owner)
{
    struct migration_guest *guest = pages->guest;
    pages->given_back =
        guest->ops->given_back != NULL ? guest->ops->given_back(guest) : 0;
    for (unsigned i = 0; i < pages->region_count; i++) {
        int rv = mark_region(pages, i, tick, owner);
        if (rv != 0) {
            return rv;
        }
    }
    pages_count_pending(pages);
    return 0;
}

/* Nothing behind the end, whatever the log says. */
static void tail_clear(const struct pages_region *region, uint64_t *bitmap)
{
    if (region->page_count % WORD_PAGES != 0) {
        bitmap[region->page_count / WORD_PAGES] &= (UINT64_C(1) << (region->page_count % WORD_PAGES)) - 1;
    }
}

int pages_fetch_dirty(struct pages *pages, uint64_t *ret_dirty_count)
{
    struct migration_guest *guest = pages->guest;
    uint64_t before = pages->pending_count;
    for (unsigned i = 0; i < pages->region_count; i++) {
        struct pages_region *region = &pages->regions[i];
        int rv = guest->ops->dirty_fetch(guest, i, region->pending, 0, region->page_count);
        if (rv != 0) {
            return rv;
        }
        tail_clear(region, region->pending);
    }
    pages_count_pending(pages);
    CHECK(pages->pending_count >= before);
    *ret_dirty_count = pages->pending_count - before;
    return 0;
}

/* Makes the peeked pages pending, and returns how many were not yet. The pause's only pass over all memory. */
static uint64_t peeked_merge(struct pages_region *region)
{
    uint64_t added = 0;
    uint64_t count = extents_of(region);
    tail_clear(region, region->peeked);
    for (uint64_t extent = 0; extent < count; extent++) {
        const uint64_t *dirty = region->peeked + extent * EXTENT_WORDS;
        if (!extent_any(dirty)) {
            continue;
        }
        uint64_t *pending = region->pending + extent * EXTENT_WORDS;
        unsigned before = extent_count(pending);
        for (unsigned i = 0; i < EXTENT_WORDS; i++) {
            pending[i] |= dirty[i];
        }
        added += extent_count(pending) - before;
        bit_set(region->occupied, extent);
    }
    return added;
}

int pages_peek_dirty(struct pages *pages, uint64_t *ret_dirty_count)
{
    struct migration_guest *guest = pages->guest;
    if (guest->ops->dirty_forget == NULL) {
        return pages_fetch_dirty(pages, ret_dirty_count);
    }
    uint64_t before = pages->pending_count;
    for (unsigned i = 0; i < pages->region_count; i++) {
        int rv = guest->ops->dirty_peek(guest, i, pages->regions[i].peeked);
        if (rv != 0) {
            return rv;
        }
        pages->pending_count += peeked_merge(&pages->regions[i]);
    }
    *ret_dirty_count = pages->pending_count - before;
    return 0;
}

/* The peeked pages are not pending any more; returns how many were. */
static uint64_t peeked_remove(struct pages_region *region)
{
    uint64_t removed = 0;
    for (uint64_t extent = occupied_next(region, 0); extent < extents_of(region);
         extent = occupied_next(region, extent + 1)) {
        const uint64_t *dirty = region->peeked + extent * EXTENT_WORDS;
        if (!extent_any(dirty)) {
            continue;
        }
        uint64_t *pending = region->pending + extent * EXTENT_WORDS;
        unsigned before = extent_count(pending);
        for (unsigned i = 0; i < EXTENT_WORDS; i++) {
            pending[i] &= ~dirty[i];
        }
        removed += before - extent_count(pending);
    }
    return removed;
}

/* A deferred page is known only to the dirty log. It stays there: the log is cleared only for pending pages, and the
 * lock keeps that from happening between the peek and the removal. */
int pages_defer_dirty(struct pages *pages, uint64_t *ret_deferred_count)
{
    struct migration_guest *guest = pages->guest;
    bool peeks = guest->ops->dirty_forget != NULL; /* what was fetched is not dirty any more */
    uint64_t deferred = 0;
    int rv = 0;
    CHECK(pthread_mutex_lock(&pages->lock) == 0);
    for (unsigned i = pages->cursor.region; peeks && rv == 0 && i < pages->region_count; i++) {
        rv = guest->ops->dirty_peek(guest, i, pages->regions[i].peeked);
        deferred += rv == 0 ? peeked_remove(&pages->regions[i]) : 0;
    }
    atomic_fetch_sub(&pages->pending_count, deferred);
    CHECK(pthread_mutex_unlock(&pages->lock) == 0);
    if (rv == 0) {
        *ret_deferred_count = deferred;
    }
    return rv;
}

/* Locked. Clears the dirty log for the next batch of pending pages, which begins with extent `first`. */
static int batch_forget(struct pages *pages, uint64_t first)
{
    struct migration_guest *guest = pages->guest;
    struct pages_cursor *cursor = &pages->cursor;
    struct pages_region *region = &pages->regions[cursor->region];
    uint64_t sum = 0;
    for (uint64_t extent = first; extent < extents_of(region) && sum < cursor->batch_pages;
         extent = occupied_next(region, extent + 1)) {
        sum += extent_count(region->pending + extent * EXTENT_WORDS);
        cursor->cleared_end = extent + 1;
    }
    if (sum == 0 || guest->ops->dirty_forget == NULL) {
        return 0;
    }
    uint64_t first_page = first * EXTENT_PAGES;
    uint64_t end_page = cursor->cleared_end * EXTENT_PAGES;
    end_page = end_page < region->page_count ? end_page : region->page_count;
    return guest->ops->dirty_forget(guest, cursor->region, region->pending + first * EXTENT_WORDS, first_page,
                                    end_page - first_page);
}

/* The pages of an extent that one stream sends. */
struct taken {
    unsigned index; /* of the region */
    uint64_t first_page;
    uint64_t words[EXTENT_WORDS];
};

/* Locked. 1 with the next extent, whose later writes the dirty log will show; 0 if none is left. */
static int extent_take(struct pages *pages, bool standing, struct taken *ret_taken)
{
    struct pages_cursor *cursor = &pages->cursor;
    while (!cursor->is_cut && cursor->region < pages->region_count) {
        struct pages_region *region = &pages->regions[cursor->region];
        uint64_t extent = occupied_next(region, cursor->extent);
        if (extent == extents_of(region)) {
            *cursor = (struct pages_cursor){.region = cursor->region + 1, .batch_pages = cursor->batch_pages};
            continue;
        }
        int rv = standing || extent < cursor->cleared_end ? 0 : batch_forget(pages, extent);
        if (rv != 0) {
            cursor->is_cut = true;
            return rv;
        }
        uint64_t *pending = region->pending + extent * EXTENT_WORDS;
        ret_taken->index = cursor->region;
        ret_taken->first_page = extent * EXTENT_PAGES;
        memcpy(ret_taken->words, pending, sizeof(ret_taken->words));
        memset(pending, 0, sizeof(ret_taken->words));
        bit_clear(region->occupied, extent);
        atomic_fetch_sub(&pages->pending_count, extent_count(ret_taken->words));
        cursor->extent = extent + 1;
        return 1;
    }
    return 0;
}

/* Whether all that is pending is there, so that the kernel need not be asked for each extent. */
static bool all_there(const struct pages *pages)
{
    struct migration_guest *guest = pages->guest;
    return guest->ops->populated == NULL ||
           (guest->ops->given_back != NULL &&
            guest->ops->given_back(guest) == pages->given_back);
}

int pages_there(struct migration_guest *guest, unsigned index, uint64_t first_page,
                unsigned word_count, uint64_t *ret_there)
{
    uint64_t base = first_page * MIGRATION_PAGE_SIZE;
    uint64_t limit = base + (uint64_t)word_count * WORD_PAGES * MIGRATION_PAGE_SIZE;
    bool all = guest->ops->populated == NULL;
    memset(ret_there, all ? 0xff : 0, word_count * sizeof(*ret_there));
    for (uint64_t at = base; !all && at < limit;) {
        uint64_t start = 0;
        uint64_t end = 0;
        int rv = guest->ops->populated(guest, index, at, limit, &start, &end);
        if (rv <= 0 || start >= limit) {
            return rv < 0 ? rv : 0;
        }
        CHECK(start >= at && end > start);
        end = end < limit ? end : limit;
        for (uint64_t page = (start - base) / MIGRATION_PAGE_SIZE;
             page < (end - base + MIGRATION_PAGE_SIZE - 1) / MIGRATION_PAGE_SIZE;
             page++) {
            bit_set(ret_there, page);
        }
        at = end;
    }
    return 0;
}

/* Of an extent. */
static int there_find(const struct pages *pages, unsigned index, uint64_t first_page,
                      uint64_t there[EXTENT_WORDS])
{
    if (all_there(pages)) {
        memset(there, 0xff, EXTENT_WORDS * sizeof(*there));
        return 0;
    }
    return pages_there(pages->guest, index, first_page, EXTENT_WORDS, there);
}

/* What becomes of a page that is to be sent. No two threads share a word of `held`. */
static enum extent_run_kind judge(const struct pages *pages, struct pages_region *region,
                                  uint64_t page, bool there)
{
    if (there && !pages->is_zero(region->where.host + page * MIGRATION_PAGE_SIZE)) {
        bit_set(region->held, page);
        return EXTENT_RUN_DATA;
    }
    if (bit_get(region->held, page)) {
        bit_clear(region->held, page);
        return EXTENT_RUN_ZERO;
    }
    return EXTENT_RUN_SKIP; /* the target's memory is zero from the start */
}

static uint32_t checksum(const struct pages *pages, const struct extent *extent,
                         const uint8_t *host)
{
    uint32_t crc = 0;
    for (unsigned i = 0; i < extent->run_count; i++) {
        size_t size = (size_t)extent->runs[i].page_count * MIGRATION_PAGE_SIZE;
        if (extent->runs[i].kind == EXTENT_RUN_DATA) {
            crc = pages->crc32c(crc, host, size);
        }
        host += size;
    }
    return crc;
}

/* Joins what becomes of each pending page to runs, and takes the checksums of the data
 * while it is in the cache. How many pages were zero. */
static uint64_t extent_fill(const struct pages *pages, struct pages_region *region,
                            const uint64_t *words, const uint64_t *there,
                            struct extent *extent)
{
    unsigned next = 0; /* first page that no run covers yet */
    uint64_t zero_count = 0;
    for (unsigned word = 0; word < EXTENT_WORDS; word++) {
        for (uint64_t bits = words[word]; bits != 0; bits &= bits - 1) {
            unsigned page = word * WORD_PAGES + (unsigned)__builtin_ctzll(bits);
            enum extent_run_kind kind =
                judge(pages, region, extent->first_page + page, bit_get(there, page));
            zero_count += kind != EXTENT_RUN_DATA;
            if (kind == EXTENT_RUN_SKIP) {
                continue;
            }
            if (kind == EXTENT_RUN_DATA && extent->pages_checked) {
                extent->page_crcs[extent->data_pages] =
                    pages->crc32c(0,
                                  region->where.host +
                                      (extent->first_page + page) * MIGRATION_PAGE_SIZE,
                                  MIGRATION_PAGE_SIZE);
            }
            if (page > next) {
                extent_add(extent, EXTENT_RUN_SKIP, page - next);
            }
            extent_add(extent, kind, 1);
            next = page + 1;
        }
    }
    return zero_count;
}

struct scan {
    const struct pages *pages;
    struct pages_region *region;
    const uint64_t *words, *there;
    bool standing;
    struct extent *extent;
    uint64_t zero_count;
};

static void extent_scan(void *owner)
{
    struct scan *scan = owner;
    struct extent *extent = scan->extent;
    scan->zero_count = extent_fill(scan->pages, scan->region, scan->words, scan->there, extent);
    if (scan->standing && !scan->pages->page_checks) {
        extent->checked = true;
        extent->crc = checksum(scan->pages, extent,
                               scan->region->where.host + extent->first_page * MIGRATION_PAGE_SIZE);
    }
}

static int send_extent(struct pages *pages, const struct taken *taken, bool standing, struct stream_out *out)
{
    unsigned index = taken->index;
    uint64_t first_page = taken->first_page;
    struct pages_region *region = &pages->regions[index];
    struct extent extent;
    uint64_t there[EXTENT_WORDS];
    if (!extent_any(taken->words)) {
        return 0;
    }
    int rv = there_find(pages, index, first_page, there);
    if (rv != 0) {
        return rv;
    }
    extent_init(&extent, (uint16_t)index, first_page);
    extent.pages_checked = pages->page_checks && !out->link->is_authenticated;
    struct scan scan = {pages, region, taken->words, there, standing, &extent, 0};
    rv = read_guard_run(extent_scan, &scan);
    if (rv != 0) {
        return rv;
    }
    atomic_fetch_add(&pages->zero_count, scan.zero_count);
    atomic_fetch_add(&pages->sent_count, extent.data_pages);
    if (extent.run_count == 0) {
        return 0;
    }
    uint8_t *host = region->where.host + first_page * MIGRATION_PAGE_SIZE;
    return stream_out_extent(out, &extent, host);
}

void pages_deal_begin(struct pages *pages)
{
    uint64_t batch = (pages->pending_count + BATCHES_PER_ROUND - 1) / BATCHES_PER_ROUND;
    batch = batch < BATCH_PAGES_MIN ? BATCH_PAGES_MIN : batch;
    pages->cursor = (struct pages_cursor){.batch_pages = batch < BATCH_PAGES_MAX ? batch : BATCH_PAGES_MAX};
}

void pages_deal_cut(struct pages *pages)
{
    CHECK(pthread_mutex_lock(&pages->lock) == 0);
    pages->cursor.is_cut = true;
    CHECK(pthread_mutex_unlock(&pages->lock) == 0);
}

int pages_deal(struct pages *pages, struct stream_out *out, bool standing,
               pages_tick tick, void *owner)
{
    for (;;) {
        struct taken taken;
        CHECK(pthread_mutex_lock(&pages->lock) == 0);
        int rv = extent_take(pages, standing, &taken);
        CHECK(pthread_mutex_unlock(&pages->lock) == 0);
        if (rv != 1) {
            return rv;
        }
        rv = send_extent(pages, &taken, standing, out);
        if (rv == 0 && tick != NULL) {
            rv = tick(owner);
        }
        if (rv != 0) {
            return rv;
        }
    }
}

int pages_send(struct pages *pages, struct stream_out *out, bool standing,
               pages_tick tick, void *owner)
{
    pages_deal_begin(pages);
    int rv = pages_deal(pages, out, standing, tick, owner);
    CHECK(rv != 0 || atomic_load(&pages->pending_count) == 0);
    return rv != 0 ? rv : stream_out_flush(out);
}
