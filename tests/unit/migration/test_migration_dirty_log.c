/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rounds against a dirty log that behaves as KVM's: how often it is called, and that no write is lost whenever the
 * guest writes. The guest has no real memory: a page counts as sent when the engine asks whether it is zero.
 */
#include "tests/unit/support/unit.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "migration/memory/pages.h"
#include "migration/wire/stream.h"

#define GIB_PAGES UINT64_C(262144)
/* Neither ends with a word of the log. */
static const uint64_t region_pages[] = {GIB_PAGES / 16 + 70, 16 * GIB_PAGES + 3};
#define REGIONS 2u

struct fixture {
    struct migration_guest guest;
    struct {
        uint8_t *host;
        uint64_t used_pages;
        uint64_t *log;
        uint64_t *stale; /* the target lacks the page's latest write */
    } regions[REGIONS];
    unsigned calls; /* that would interrupt the vCPUs */
    uint64_t random;
    unsigned writes_per_extent;
    bool defers;
    struct transport_link link;
    struct pages pages;
    struct stream_out out;
};

static struct fixture *fixture_of(struct migration_guest *guest)
{
    return (struct fixture *)guest; /* the first member */
}

static uint64_t words_of(unsigned index)
{
    return (region_pages[index] + 63) / 64;
}

static unsigned region_count(struct migration_guest *guest)
{
    return REGIONS;
}

static void region(struct migration_guest *guest, unsigned index, struct migration_region *ret_region)
{
    *ret_region = (struct migration_region){.size_bytes = region_pages[index] * MIGRATION_PAGE_SIZE,
                                            .host = fixture_of(guest)->regions[index].host};
}

static int populated(struct migration_guest *guest, unsigned index, uint64_t from, uint64_t until, uint64_t *ret_start,
                     uint64_t *ret_end)
{
    *ret_start = from;
    *ret_end = fixture_of(guest)->regions[index].used_pages * MIGRATION_PAGE_SIZE;
    return from < *ret_end;
}

static uint64_t given_back(struct migration_guest *guest)
{
    return 0;
}

static int dirty_peek(struct migration_guest *guest, unsigned index, uint64_t *bitmap)
{
    fixture_of(guest)->calls++;
    memcpy(bitmap, fixture_of(guest)->regions[index].log, words_of(index) * sizeof(*bitmap));
    return 0;
}

/* With the checks of kvm_clear_dirty_log_protect(). */
static int dirty_forget(struct migration_guest *guest, unsigned index, const uint64_t *bitmap, uint64_t first_page,
                        uint64_t page_count)
{
    struct fixture *f = fixture_of(guest);
    assert_true(first_page % 64 == 0 && first_page + page_count <= region_pages[index]);
    assert_true(page_count % 64 == 0 || first_page + page_count == region_pages[index]);
    f->calls++;
    for (uint64_t i = 0; i < (page_count + 63) / 64; i++) {
        f->regions[index].log[first_page / 64 + i] &= ~bitmap[i];
    }
    return 0;
}

static const struct migration_guest_ops ops = {.region_count = region_count,
                                               .region = region,
                                               .populated = populated,
                                               .given_back = given_back,
                                               .dirty_peek = dirty_peek,
                                               .dirty_forget = dirty_forget};

static int swallow(struct transport_link *link, struct iovec *iov, unsigned count, uint32_t idle_ms,
                   size_t *ret_accepted)
{
    *ret_accepted = 0;
    for (unsigned i = 0; i < count; i++) {
        *ret_accepted += iov[i].iov_len;
    }
    return 0;
}

static const struct transport_link_ops link_ops = {.send = swallow};

/* The engine asks this of each page at the moment at which it reads it. It has no argument for the fixture. */
static struct fixture fixture;

static bool page_is_read(const void *page)
{
    unsigned index =
        (uintptr_t)page - (uintptr_t)fixture.regions[0].host < region_pages[0] * MIGRATION_PAGE_SIZE ? 0 : 1;
    uint64_t number = (uint64_t)((const uint8_t *)page - fixture.regions[index].host) / MIGRATION_PAGE_SIZE;
    assert_true(number < region_pages[index]);
    fixture.regions[index].stale[number / 64] &= ~(UINT64_C(1) << number % 64);
    return true;
}

static int setup(void **state)
{
    struct fixture *f = &fixture;
    *f = (struct fixture){.guest.ops = &ops, .link.ops = &link_ops, .random = 1};
    for (unsigned i = 0; i < REGIONS; i++) {
        f->regions[i].host = mmap(NULL, region_pages[i] * MIGRATION_PAGE_SIZE, PROT_NONE,
                                  MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        f->regions[i].log = calloc(words_of(i), sizeof(uint64_t));
        f->regions[i].stale = calloc(words_of(i), sizeof(uint64_t));
        assert_true(f->regions[i].host != MAP_FAILED && f->regions[i].log != NULL && f->regions[i].stale != NULL);
    }
    assert_int_equal(pages_init(&f->pages, &f->guest), 0);
    f->pages.is_zero = page_is_read;
    assert_int_equal(stream_out_init(&f->out, &f->link, 1000), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    stream_out_done(&f->out);
    pages_done(&f->pages);
    for (unsigned i = 0; i < REGIONS; i++) {
        assert_int_equal(munmap(f->regions[i].host, region_pages[i] * MIGRATION_PAGE_SIZE), 0);
        free(f->regions[i].log);
        free(f->regions[i].stale);
    }
    return 0;
}

static void page_write(struct fixture *f, unsigned index, uint64_t page)
{
    f->regions[index].log[page / 64] |= UINT64_C(1) << page % 64;
    f->regions[index].stale[page / 64] |= UINT64_C(1) << page % 64;
}

static uint64_t random_below(struct fixture *f, uint64_t limit)
{
    f->random = f->random * UINT64_C(6364136223846793005) + 1442695040888963407u;
    return (f->random >> 24) % limit;
}

/* Between two extents. */
static int guest_runs(void *owner)
{
    struct fixture *f = owner;
    uint64_t deferred = 0;
    for (unsigned i = 0; i < f->writes_per_extent; i++) {
        unsigned index = (unsigned)random_below(f, REGIONS);
        page_write(f, index, region_pages[index] - 1 - random_below(f, region_pages[0]));
        page_write(f, index, random_below(f, region_pages[0]));
    }
    if (f->defers && random_below(f, 16) == 0) {
        assert_int_equal(pages_defer_dirty(&f->pages, &deferred), 0);
    }
    if (f->defers && random_below(f, 200) == 0) {
        pages_deal_cut(&f->pages);
    }
    return 0;
}

static void round_run(struct fixture *f)
{
    uint64_t dirty_count = 0;
    pages_deal_begin(&f->pages);
    assert_int_equal(pages_deal(&f->pages, &f->out, false, guest_runs, f), 0);
    assert_int_equal(pages_peek_dirty(&f->pages, &dirty_count), 0);
}

static void pause_leaves_nothing_stale(struct fixture *f)
{
    unsigned calls = f->calls;
    assert_int_equal(pages_send(&f->pages, &f->out, true, NULL, NULL), 0);
    assert_int_equal(f->calls, calls);
    for (unsigned i = 0; i < REGIONS; i++) {
        for (uint64_t word = 0; word < words_of(i); word++) {
            assert_int_equal(f->regions[i].stale[word], 0);
        }
    }
}

static void test_a_gib_takes_eight_calls(void **state)
{
    struct fixture *f = *state;
    f->regions[1].used_pages = 2 * GIB_PAGES;
    assert_int_equal(pages_mark_populated(&f->pages, NULL, NULL), 0);
    round_run(f);
    assert_int_equal(f->pages.zero_count, 2 * GIB_PAGES);
    assert_int_equal(f->calls, 2 * 8 + REGIONS);
}

static void test_scattered_pages_take_no_more_calls_than_adjacent_ones(void **state)
{
    struct fixture *f = *state;
    for (uint64_t page = 0; page < region_pages[1]; page += EXTENT_PAGES) {
        page_write(f, 1, page);
    }
    round_run(f);
    f->calls = 0;
    round_run(f);
    assert_int_equal(f->pages.zero_count, 16 * GIB_PAGES / EXTENT_PAGES + 1);
    assert_int_equal(f->calls, 4 + REGIONS);
    pause_leaves_nothing_stale(f);
}

static void test_no_write_is_lost_when_rounds_are_deferred_and_cut(void **state)
{
    struct fixture *f = *state;
    f->writes_per_extent = 60;
    f->defers = true;
    for (unsigned i = 0; i < REGIONS; i++) {
        f->regions[i].used_pages = region_pages[0];
        for (uint64_t page = 0; page < region_pages[0]; page++) {
            f->regions[i].stale[page / 64] |= UINT64_C(1) << page % 64;
        }
    }
    assert_int_equal(pages_mark_populated(&f->pages, NULL, NULL), 0);
    for (unsigned round = 0; round < 20; round++) {
        round_run(f);
        /* Each stale page is on its way, before later writes can hide that one was lost. */
        for (unsigned i = 0; i < REGIONS; i++) {
            for (uint64_t word = 0; word < words_of(i); word++) {
                assert_int_equal(f->regions[i].stale[word] & ~f->pages.regions[i].pending[word], 0);
            }
        }
    }
    pause_leaves_nothing_stale(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_gib_takes_eight_calls, setup, teardown),
        cmocka_unit_test_setup_teardown(test_scattered_pages_take_no_more_calls_than_adjacent_ones, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_write_is_lost_when_rounds_are_deferred_and_cut, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
