/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the source of a post-copy still has to send: what the target asks for with what
 * lies beside it, and the rest block by block.
 *
 * All pages use the control stream. The source first sends a requested page with its neighbours: 64 KiB, or what the
 * link carries in 1 ms. It then sends the pages that follow, and then the rest. Data in flight is limited to a round
 * trip plus 20 ms, at most 1 MiB (64 pages for older targets).
 */
#include "migration/postcopy/postcopy_source_internal.h"

#include <errno.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/read_guard.h"
#include "migration/wire/wire_postcopy.h"

#define WORD_PAGES 64u
/* What somebody waits for waits no longer for a limit than until so much of what was sent
 * before is paid for: enough that a fault now and then does not wait at all. */
#define DEBT_MS 20u
/* Nor longer than this, however low the limit. */
#define LIMIT_WAIT_MS 500u

struct page_scan {
    const struct postcopy_source *postcopy;
    const uint8_t *data;
    bool zero;
    uint32_t crc;
};

static void page_scan(void *owner)
{
    struct page_scan *scan = owner;
    scan->zero = scan->postcopy->is_zero(scan->data);
    if (!scan->zero) {
        scan->crc = scan->postcopy->crc32c(scan->crc, scan->data, MIGRATION_PAGE_SIZE);
    }
}

/* 0 or -EHWPOISON. An older target would wait for a lost page for ever, so there the page ends this VMM, and the VM restarts. */
static int page_read(struct page_scan *scan)
{
    if (scan->postcopy->entered && !scan->postcopy->takes_lost) {
        page_scan(scan);
        return 0;
    }
    return read_guard_run(page_scan, scan);
}

/* Sends the pages of `mask`, a part of what is pending in one word. */
static int pages_answer(struct migration_source *source, unsigned index,
                        uint64_t first_page, uint64_t mask)
{
    struct postcopy_source *postcopy = &source->postcopy;
    struct pages *pages = &source->pages;
    uint8_t *host = pages->regions[index].where.host + first_page * MIGRATION_PAGE_SIZE;
    struct wire_pages message = {.region = (uint16_t)index, .first_page = first_page};
    struct iovec iov[1 + WORD_PAGES];
    unsigned count = 1;
    uint64_t there = 0;
    int rv = pages_there(source->config.guest, index, first_page, 1, &there);
    for (uint64_t bits = mask; rv == 0 && bits != 0; bits &= bits - 1) {
        unsigned page = (unsigned)__builtin_ctzll(bits);
        uint8_t *data = host + (size_t)page * MIGRATION_PAGE_SIZE;
        struct page_scan scan = {.postcopy = postcopy, .data = data, .zero = true, .crc = message.crc};
        if ((there >> page & 1) != 0 && page_read(&scan) != 0) {
            message.lost |= UINT64_C(1) << page;
            rv = postcopy->entered ? 0 : -EHWPOISON; /* before the handover, only the migration fails */
            continue;
        }
        if (scan.zero) {
            message.zero |= UINT64_C(1) << page;
            continue;
        }
        message.data |= UINT64_C(1) << page;
        message.crc = scan.crc;
        iov[count++] = (struct iovec){.iov_base = data, .iov_len = MIGRATION_PAGE_SIZE};
    }
    CLEANUP(buffer_done) struct buffer frame = {0};
    rv = rv != 0 ? rv : wire_pages_encode(&frame, &message);
    iov[0] = (struct iovec){.iov_base = frame.data, .iov_len = frame.size};
    rv = rv != 0 ? rv : stream_out_vector(&source->out, iov, count);
    if (rv == 0) {
        pace_sent(&source->pace,
                  frame.size + (count - 1) * (uint64_t)MIGRATION_PAGE_SIZE);
        unsigned sent = (unsigned)__builtin_popcountll(mask);
        pages->regions[index].pending[first_page / WORD_PAGES] &= ~mask;
        pages->pending_count -= sent;
        pages->sent_count += count - 1;
        pages->zero_count += sent - (count - 1);
        postcopy->pages_sent += sent;
        postcopy->pages_after += postcopy->entered ? sent : 0;
    }
    return rv;
}

/* Who asks for page after page must not take more of the link than the move may. */
static int limit_keep(struct migration_source *source)
{
    uint64_t until_ms = clock_now_ms() + LIMIT_WAIT_MS;
    uint32_t keepalive_ms = source->config.times.keepalive_ms / 2;
    while (source->postcopy.entered && clock_now_ms() < until_ms) {
        uint32_t left_ms = pace_left_ms(&source->pace);
        if (left_ms <= DEBT_MS) {
            return 0;
        }
        left_ms -= DEBT_MS;
        int rv =
            pace_wait(&source->pace, left_ms < keepalive_ms ? left_ms : keepalive_ms);
        rv = rv == -EAGAIN ? 0 : rv;
        rv = rv != 0 ? rv : stream_out_keepalive(&source->out, keepalive_ms);
        if (rv != 0) {
            return rv;
        }
    }
    return 0;
}

/* What is beside it goes along: the rest of its 64 KiB, or less if the link is slow. */
static uint64_t asked_mask(const struct migration_source *source, unsigned bit)
{
    unsigned count = postcopy_window_asked(&source->postcopy.window,
                                           atomic_load(&source->pace.bytes_per_second));
    while ((count & (count - 1)) != 0) {
        count &= count - 1; /* a power of two, so that none of them crosses the word */
    }
    return ((UINT64_C(1) << count) - 1) << bit / count * count;
}

static int fetch_serve(struct migration_source *source, const uint8_t *payload,
                       size_t size)
{
    struct wire_fetch fetch;
    struct pages *pages = &source->pages;
    if (wire_fetch_decode(payload, size, &fetch) != 0 ||
        fetch.region >= pages->region_count ||
        fetch.page >= pages->regions[fetch.region].page_count) {
        return DROVER_EMALFORMED;
    }
    uint64_t first_page = fetch.page / WORD_PAGES * WORD_PAGES;
    uint64_t pending = pages->regions[fetch.region].pending[fetch.page / WORD_PAGES];
    unsigned bit = (unsigned)(fetch.page % WORD_PAGES);
    if ((pending >> bit & 1) == 0) {
        return 0; /* it is on its way */
    }
    /* What lies behind it is most likely wanted next. */
    source->postcopy.region = fetch.region;
    source->postcopy.page = fetch.page;
    int rv = limit_keep(source);
    return rv != 0 ? rv
                   : pages_answer(source, fetch.region, first_page,
                                  pending & asked_mask(source, bit));
}

static int placed_take(struct migration_source *source, const uint8_t *payload,
                       size_t size)
{
    struct postcopy_source *postcopy = &source->postcopy;
    uint64_t placed = 0;
    int rv = wire_placed_decode(payload, size, &placed);
    if (rv == 0) {
        postcopy_window_told(&postcopy->window, clock_now_ns(), postcopy->pages_placed,
                             placed, postcopy->pages_sent);
        postcopy->pages_placed = placed;
    }
    return rv;
}

bool postcopy_source_hears(struct migration_source *source, unsigned type,
                           const uint8_t *payload, size_t size, int *ret_result)
{
    if (!source->postcopy.agreed || (type != WIRE_FETCH && type != WIRE_PLACED)) {
        return false;
    }
    if (type == WIRE_FETCH) {
        *ret_result = fetch_serve(source, payload, size);
    } else {
        *ret_result = placed_take(source, payload, size);
    }
    return true;
}

/* Without the `count` lowest. */
static uint64_t bits_drop(uint64_t bits, unsigned count)
{
    for (; bits != 0 && count > 0; count--) {
        bits &= bits - 1;
    }
    return bits;
}

static unsigned block_pages(const struct migration_source *source)
{
    return postcopy_window_block(&source->postcopy.window,
                                 atomic_load(&source->pace.bytes_per_second));
}

int postcopy_source_background(struct migration_source *source)
{
    struct postcopy_source *postcopy = &source->postcopy;
    struct pages *pages = &source->pages;
    CHECK(pages->pending_count > 0);
    for (;;) {
        const struct pages_region *region = &pages->regions[postcopy->region];
        if (postcopy->page >= region->page_count) {
            postcopy->region = (postcopy->region + 1) % pages->region_count;
            postcopy->page = 0;
            continue;
        }
        uint64_t first_page = postcopy->page / WORD_PAGES * WORD_PAGES;
        uint64_t pending = region->pending[first_page / WORD_PAGES] &
                           (UINT64_MAX << postcopy->page % WORD_PAGES);
        uint64_t rest = bits_drop(pending, block_pages(source));
        if (rest == 0) {
            postcopy->page = first_page + WORD_PAGES;
        }
        if (pending != 0) {
            return pages_answer(source, postcopy->region, first_page, pending & ~rest);
        }
    }
}

int postcopy_source_lacks(struct migration_source *source, const uint8_t *payload,
                          size_t size)
{
    struct wire_missing missing;
    struct pages *pages = &source->pages;
    if (wire_missing_decode(payload, size, &missing) != 0 ||
        missing.region >= pages->region_count ||
        !wire_missing_fits(&missing, pages->regions[missing.region].page_count)) {
        return DROVER_EMALFORMED;
    }
    struct pages_region *region = &pages->regions[missing.region];
    uint64_t first = missing.first_page / WORD_PAGES;
    for (uint32_t i = 0; i < missing.word_count; i++) {
        uint64_t word = wire_missing_within(&missing, i, region->page_count);
        pages->pending_count +=
            (uint64_t)__builtin_popcountll(word & ~region->pending[first + i]);
        region->pending[first + i] |= word;
    }
    return 0;
}
