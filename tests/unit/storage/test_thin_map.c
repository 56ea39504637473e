/* SPDX-License-Identifier: Apache-2.0 */
/* thin_map.c on metadata from thin_restore, with thin_delta and thin_dump as its oracles. */
#include <fcntl.h>
#include <inttypes.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/lvm/read_ahead.h"
#include "storage/lvm/thin_map.h"
#include "tests/unit/standby/standby_fixture.h"
#include "tests/unit/storage/thin_trees.h"
#include "tests/unit/support/unit.h"

#define CHUNKS      70000u /* three levels */
#define BLOCKS      8192u
#define TOOL_BLOCKS 4096u /* thin_restore takes no more */
#define CHUNK       THIN_TREES_CHUNK
#define BLOCK       ((uint64_t)THIN_TREES_BLOCK)

/* The tools read and write directly, which not each /tmp can. */
static char pool_path[] = "/var/tmp/drover-thin-XXXXXX", text_path[] = "/var/tmp/drover-thin-XXXXXX";
static int pool = -1;
static struct thin_map map;

static int set_up(void **state)
{
    pool = map.fd = mkstemp(pool_path);
    return pool >= 0 ? close(mkstemp(text_path)) : -1;
}

static int tear_down(void **state)
{
    return close(pool) | unlink(pool_path) | unlink(text_path);
}

/* With the two paths as $0 and $1. */
static void run(const char *line)
{
    char shell[] = "sh", option[] = "-c", text[200];
    pid_t pid = 0;
    int status = -1;
    (void)snprintf(text, sizeof(text), "PATH=$PATH:/usr/sbin; %s", line);
    assert_int_equal(
        posix_spawnp(&pid, shell, NULL, NULL, (char *[]){shell, option, text, pool_path, text_path, NULL}, environ), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WEXITSTATUS(status) == 127) {
        skip(); /* thin-provisioning-tools */
    }
    assert_int_equal(status, 0);
}

/* Debian 13's thin_restore trusts `mapped`. Its width is fixed, so that the tag can be rewritten. */
static void write_device_tag(FILE *file, unsigned volume, unsigned mapped)
{
    (void)fprintf(
        file, "<device dev_id=\"%u\" mapped_blocks=\"%09u\" transaction=\"0\" creation_time=\"0\" snap_time=\"0\">\n",
        volume, mapped);
}

/* The first two volumes have the same, but for each `apart`th stretch. The others have one chunk, each its own. */
static struct thin_trees restore(unsigned volumes, unsigned chunks, unsigned apart)
{
    FILE *file = fopen(text_path, "we");
    assert_non_null(file);
    (void)fputs("<superblock uuid=\"\" time=\"9\" transaction=\"1\" flags=\"0\" version=\"2\" data_block_size=\"128\" "
                "nr_data_blocks=\"1000000\">\n",
                file);
    for (unsigned volume = 1; volume <= volumes; volume++) {
        long start = ftell(file);
        unsigned mapped = 0;
        write_device_tag(file, volume, 0);
        standby_seed(1);
        for (unsigned at = 3, i = 1; at < (volume <= 2 ? chunks : 4); i++) {
            unsigned length = 1 + (unsigned)standby_random(40),
                     gap = standby_random(60) == 0 ? 3000 : (unsigned)standby_random(3);
            bool differs = i % apart == 0 && volume <= 2;
            if (!differs || i / apart % 3 != volume) {
                (void)fprintf(
                    file, "<range_mapping origin_begin=\"%u\" data_begin=\"%u\" length=\"%u\" time=\"%u\"/>\n", at,
                    volume > 2 ? 500000 + volume : at + differs * volume * CHUNKS, volume > 2 ? 1 : length, volume % 9);
                mapped += volume > 2 ? 1 : length;
            }
            at += length + (at > chunks / 2 ? gap : gap % 3);
        }
        assert_int_equal(fseek(file, start, SEEK_SET), 0);
        write_device_tag(file, volume, mapped);
        assert_int_equal(fseek(file, 0, SEEK_END), 0);
        (void)fputs("</device>\n", file);
    }
    (void)fputs("</superblock>\n", file);
    assert_int_equal(fclose(file) | ftruncate(pool, 0) | ftruncate(pool, BLOCKS * BLOCK), 0);
    run("thin_restore -q -i \"$1\" -o \"$0\"");
    return (struct thin_trees){.fd = pool, .free = TOOL_BLOCKS};
}

static uint64_t number_after(const char *line, const char *word)
{
    const char *at = strstr(line, word);
    assert_non_null(at);
    return strtoull(at + strlen(word), NULL, 10);
}

static void count_block(void *owner)
{
    *(uint64_t *)owner += BLOCK;
}

/* What was read for it. */
static uint64_t assert_as_thin_delta(unsigned one, unsigned other)
{
    CLEANUP(byte_ranges_done) struct byte_ranges theirs = {0};
    uint64_t told_bytes = 0;
    CLEANUP(byte_ranges_done) struct byte_ranges ours = {.on_read = count_block, .owner = &told_bytes};
    char line[200];
    (void)snprintf(line, sizeof(line), "thin_delta --snap1 %u --snap2 %u \"$0\" >\"$1\"", one, other);
    run(line);
    FILE *file = fopen(text_path, "re");
    assert_non_null(file);
    while (fgets(line, sizeof(line), file) != NULL) {
        if (strstr(line, "<different ") != NULL || strstr(line, "_only ") != NULL) {
            uint64_t begin = number_after(line, "begin=\""), end = begin + number_after(line, "length=\"");
            assert_int_equal(byte_ranges_add(&theirs, begin * CHUNK, end * CHUNK), 0);
        }
    }
    (void)fclose(file); /* it was only read */
    assert_int_equal(thin_map_compare(&map, one, other, &ours), 0);
    assert_true(ours.count > 0);
    assert_int_equal(ours.count, theirs.count);
    assert_memory_equal(ours.at, theirs.at, ours.count * sizeof(*ours.at));
    assert_int_equal(told_bytes, ours.read_bytes);
    return ours.read_bytes;
}

static void test_volumes_that_share_no_node_differ_as_thin_delta_says(void **state)
{
    (void)restore(3, CHUNKS, 7);
    (void)assert_as_thin_delta(1, 2);
    (void)assert_as_thin_delta(2, 1);
    (void)assert_as_thin_delta(3, 1);
}

static void test_each_of_many_volumes_is_found(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    (void)restore(600, 100, 2);
    (void)assert_as_thin_delta(1, 600);
    for (unsigned volume = 4; volume <= 600; volume++) {
        assert_int_equal(thin_map_compare(&map, volume, volume - 1, &ranges), 0);
        assert_true(ranges.count == 1 && ranges.at[0].begin == 3 * CHUNK && ranges.at[0].end == 4 * CHUNK);
        ranges.count = 0;
    }
    assert_int_equal(thin_map_compare(&map, 0, 1, &ranges), DROVER_ENOTFOUND);
    assert_int_equal(thin_map_compare(&map, 1, 601, &ranges), DROVER_ENOTFOUND);
}

static void test_nodes_that_are_shared_are_not_read(void **state)
{
    struct thin_trees trees = restore(3, CHUNKS, 7);
    uint64_t root = thin_trees_put(&trees, thin_trees_snapshot(&trees, 1), CHUNKS / 3, 900000);
    thin_trees_name(&trees, 2, root);
    assert_in_range(assert_as_thin_delta(1, 2), BLOCK, 12 * BLOCK);

    root = thin_trees_put(&trees, thin_trees_snapshot(&trees, 2), 0, 900001); /* below all keys */
    for (unsigned i = 0; i < 1000; i++) {                                     /* nodes are split */
        root = thin_trees_put(&trees, root, 2 * CHUNKS + i, 900002 + i);
    }
    for (unsigned i = 0; i < 20; i++) {
        root = thin_trees_put(&trees, root, standby_random(CHUNKS), i % 2 == 0 ? THIN_TREES_HOLE : 800000 + i);
    }
    thin_trees_name(&trees, 3, root);
    assert_in_range(assert_as_thin_delta(2, 3), BLOCK, 80 * BLOCK);
    assert_in_range(assert_as_thin_delta(3, 1), BLOCK, 80 * BLOCK);
}

static void test_a_tree_that_has_become_deeper_still_shares(void **state)
{
    struct thin_trees trees = restore(3, 10, 7);
    uint64_t chunks = (uint64_t)THIN_TREES_ENTRIES * THIN_TREES_ENTRIES;
    thin_trees_name(&trees, 1, thin_trees_build(&trees, chunks, THIN_TREES_ENTRIES));
    thin_trees_name(&trees, 2, thin_trees_put(&trees, thin_trees_snapshot(&trees, 1), chunks, chunks));
    assert_in_range(assert_as_thin_delta(1, 2), BLOCK, 16 * BLOCK);
    assert_in_range(assert_as_thin_delta(2, 1), BLOCK, 16 * BLOCK);
}

static void test_all_of_a_volume_is_found_without_its_full_leaves(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges exact = {0};
    CLEANUP(byte_ranges_done) struct byte_ranges found = {0};
    struct thin_trees trees = restore(3, CHUNKS, 7);
    thin_trees_name(&trees, 3, thin_trees_put(&trees, thin_trees_snapshot(&trees, 3), 3, THIN_TREES_HOLE));
    assert_int_equal(thin_map_compare(&map, 3, 1, &exact), 0);
    assert_int_equal(thin_map_compare(&map, 1, THIN_MAP_NONE, &found), 0);
    uint64_t written = 0, named = 0;
    for (size_t i = 0, k = 0; i < exact.count; i++) {
        for (; k < found.count && found.at[k].begin <= exact.at[i].begin; k++) {
            named += found.at[k].end - found.at[k].begin;
        }
        assert_true(k > 0 && found.at[k - 1].end >= exact.at[i].end);
        written += exact.at[i].end - exact.at[i].begin;
    }
    assert_in_range(named, written, written + written / 4);
    assert_in_range(found.read_bytes, BLOCK, exact.read_bytes / 5);
}

static void test_the_parts_of_a_volume_cover_all_that_is_written_and_no_large_gap(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges exact = {0};
    struct thin_trees trees = restore(3, CHUNKS, 7);
    const uint64_t gap = 256 * CHUNK, most = 4096 * CHUNK, size = 2 * CHUNKS * CHUNK;
    thin_trees_name(&trees, 3, thin_trees_put(&trees, thin_trees_snapshot(&trees, 3), 3, THIN_TREES_HOLE));
    assert_int_equal(thin_map_compare(&map, 3, 1, &exact), 0);
    size_t at = 0;
    for (struct byte_range part = {0, 0}; part.end < size;) {
        uint64_t from = part.end;
        part = (struct byte_range){from, size};
        assert_int_equal(thin_map_next(&map, 1, gap, most, &part), 0);
        assert_int_equal(part.begin, at == exact.count ? size : exact.at[at].begin > from ? exact.at[at].begin : from);
        assert_true(part.end > from && part.end - part.begin <= most);
        for (; at < exact.count && exact.at[at].end <= part.end; at++) {
            assert_true(exact.at[at].begin <= part.begin || exact.at[at].begin - exact.at[at - 1].end < gap);
        }
    }
    assert_int_equal(at, exact.count);
}

static void test_the_copy_that_the_kernel_holds_is_read(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    struct thin_trees trees = restore(3, 10, 7);
    thin_trees_name(&trees, 2, thin_trees_snapshot(&trees, 1));
    const struct thin_map held = {.fd = pool, .snapshot = true};
    assert_int_equal(thin_map_compare(&held, 1, 2, &ranges), DROVER_EMALFORMED); /* there is none yet */
    thin_trees_hold(&trees);
    thin_trees_name(&trees, 2, thin_trees_snapshot(&trees, 3));
    run("thin_delta -m --snap1 1 --snap2 2 \"$0\" >\"$1\" && ! grep -q '<different\\|_only' \"$1\"");
    assert_int_equal(thin_map_compare(&held, 1, 2, &ranges), 0);
    assert_int_equal(ranges.count, 0);
}

static void test_damaged_metadata_is_refused(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    struct thin_trees trees = restore(2, 2000, 7);
    uint64_t root = thin_trees_snapshot(&trees, 1);
    assert_int_equal(pwrite(pool, &root, sizeof(root), (off_t)(root * BLOCK + 32 + THIN_TREES_ENTRIES * sizeof(root))),
                     sizeof(root));
    assert_int_equal(thin_map_compare(&map, 1, 2, &ranges), DROVER_EMALFORMED);
    thin_trees_seal(&trees, root); /* its own child */
    assert_int_equal(thin_map_compare(&map, 1, 2, &ranges), DROVER_EMALFORMED);
    assert_int_equal(ftruncate(pool, 0), 0);
    assert_int_equal(thin_map_compare(&map, 1, 2, &ranges), DROVER_EMALFORMED);
}

static void test_the_counters_are_those_that_thin_restore_has_written(void **state)
{
    static const unsigned volumes[] = {0, 3, 700}; /* the last need several nodes */
    for (size_t i = 0; i < sizeof(volumes) / sizeof(volumes[0]); i++) {
        struct thin_counters counters = {0};
        (void)restore(volumes[i], 100, 5);
        assert_int_equal(thin_map_counters(pool, &counters), 0);
        assert_int_equal(counters.time, 9);
        assert_int_equal(counters.highest_id, volumes[i]);
    }
}

/* ---- Random histories ---- */

#define VOLUMES 4u
#define SEEDS   12u

struct dump {
    struct byte_ranges allocated[VOLUMES + 1];
    uint64_t counts[VOLUMES + 1];
    bool owns[VOLUMES + 1];
};

static void dump_done(struct dump *dump)
{
    for (unsigned volume = 0; volume <= VOLUMES; volume++) {
        byte_ranges_done(&dump->allocated[volume]);
    }
}

/* Newer versions of thin_dump abbreviate shared nodes, unless each volume is dumped alone. */
static void read_dump(unsigned volume, struct byte_range data, struct dump *dump)
{
    char line[200];
    (void)snprintf(line, sizeof(line), "thin_dump --dev-id %u \"$0\" >\"$1\"", volume);
    run(line);
    FILE *file = fopen(text_path, "re");
    assert_non_null(file);
    while (fgets(line, sizeof(line), file) != NULL) {
        bool single = strstr(line, "<single_mapping") != NULL;
        if (single || strstr(line, "<range_mapping") != NULL) {
            uint64_t begin = CHUNK * number_after(line, single ? "origin_block=\"" : "origin_begin=\"");
            uint64_t place = CHUNK * number_after(line, single ? "data_block=\"" : "data_begin=\"");
            uint64_t bytes = CHUNK * (single ? 1 : number_after(line, "length=\""));
            assert_int_equal(byte_ranges_add(&dump->allocated[volume], begin, begin + bytes), 0);
            dump->counts[volume] += bytes / CHUNK;
            dump->owns[volume] |= place < data.end && place + bytes > data.begin;
        }
    }
    (void)fclose(file); /* it was only read */
}

/*
 * Each volume is a snapshot of an earlier one, with writes to 1000 data chunks of its own, and discards. These are scattered, because
 * the tools refuse nodes that are nearly empty.
 */
static struct thin_trees make_history(unsigned seed, unsigned chunks)
{
    struct thin_trees trees = restore(VOLUMES, chunks, 7);
    standby_seed(seed);
    for (unsigned volume = 2; volume <= VOLUMES; volume++) {
        uint64_t root = thin_trees_snapshot(&trees, 1 + standby_random(volume - 1)), place = 600000 + 1000 * volume;
        for (uint64_t discards = standby_random(12); discards > 0; discards--) {
            root = thin_trees_put(&trees, root, standby_random(chunks), THIN_TREES_HOLE);
        }
        for (uint64_t writes = 1 + standby_random(3); writes > 0; writes--) {
            uint64_t at = standby_random(4) == 0 ? 0 : standby_random(chunks + chunks / 4);
            for (uint64_t left = 1 + standby_random(300); left > 0; left--, at += 1 + standby_random(2)) {
                root = thin_trees_put(&trees, root, at, place++);
            }
        }
        thin_trees_name(&trees, volume, root);
    }
    return trees;
}

static void assert_same(const struct byte_ranges *ours, const struct byte_ranges *theirs)
{
    assert_int_equal(ours->count, theirs->count);
    assert_memory_equal(ours->at, theirs->at, ours->count * sizeof(*ours->at));
}

static void test_random_histories_read_as_the_tools_say(void **state)
{
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        CLEANUP(dump_done) struct dump dump = {0};
        CLEANUP(thin_ids_done) struct thin_ids owners = {0};
        print_message("seed %u\n", seed);
        struct thin_trees trees = make_history(seed, seed % 6 == 0 ? 2 * CHUNKS : 100 * seed * seed);
        /* The range ends just before, or one byte within, the chunks of one volume. */
        uint64_t end = (602000 + 1000 * standby_random(VOLUMES - 1)) * CHUNK + seed % 2;
        const struct byte_range data = {end - (1 + standby_random(1500)) * CHUNK, end};
        assert_int_equal(thin_map_owners(&map, data, &owners), 0);
        for (unsigned volume = 1; volume <= VOLUMES; volume++) {
            CLEANUP(byte_ranges_done) struct byte_ranges allocated = {0};
            (void)assert_as_thin_delta(volume, 1 + (volume + (unsigned)standby_random(VOLUMES - 1)) % VOLUMES);
            read_dump(volume, data, &dump);
            if (volume > 1) {
                thin_trees_count(&trees, volume, dump.counts[volume]);
            }
            assert_int_equal(thin_map_allocated(&map, volume, &allocated), 0);
            assert_same(&allocated, &dump.allocated[volume]);
            assert_int_equal(thin_ids_has(&owners, volume), dump.owns[volume]);
        }
    }
}

/* The answer to one of three questions, as ranges. */
static int ask(unsigned question, struct byte_ranges *answer)
{
    CLEANUP(thin_ids_done) struct thin_ids owners = {0};
    if (question < 2) {
        return question == 0 ? thin_map_compare(&map, VOLUMES, 1, answer) : thin_map_allocated(&map, 1, answer);
    }
    int rv = thin_map_owners(&map, (struct byte_range){602000 * CHUNK, 603000 * CHUNK}, &owners);
    for (size_t i = 0; i < owners.count; i++) {
        assert_int_equal(byte_ranges_add(answer, owners.ids[i], owners.ids[i] + UINT64_C(1)), 0);
    }
    return rv;
}

/* Each block in turn has a flipped bit, is zeroed, or holds the previous block, as after a misdirected write. */
static void test_damage_never_changes_an_answer(void **state)
{
    const struct thin_trees trees = make_history(1, 3000);
    for (unsigned round = 0; round < 9; round++) {
        CLEANUP(byte_ranges_done) struct byte_ranges expected = {0};
        uint8_t good[BLOCK], bad[BLOCK] = {0};
        unsigned refusals = 0, question = round / 3, damage = round % 3;
        assert_int_equal(ask(question, &expected), 0);
        for (uint64_t at = 0; at < trees.free * BLOCK; at += BLOCK) {
            CLEANUP(byte_ranges_done) struct byte_ranges answer = {0};
            assert_int_equal(file_read_at(pool, good, BLOCK, at), 0);
            if (file_is_zero(good, BLOCK)) {
                continue;
            }
            if (damage == 0) {
                memcpy(bad, good, BLOCK);
                bad[standby_random(BLOCK)] ^= 1;
            }
            assert_int_equal(file_write_at(pool, bad, BLOCK, at), 0);
            int rv = ask(question, &answer);
            assert_int_equal(file_write_at(pool, good, BLOCK, at), 0);
            if (rv == 0) {
                assert_same(&answer, &expected);
            }
            refusals += rv == DROVER_EMALFORMED;
            memcpy(bad, good, damage == 2 ? BLOCK : 0);
        }
        assert_true(refusals >= 4);
    }
}

/* A lost mapping would make a backup take data for a hole. */
static void test_a_miscounted_volume_is_refused(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    struct thin_trees trees = restore(200, 2000, 7); /* the details need several nodes */
    for (unsigned volume = 1; volume <= 200; volume++, ranges.count = 0) {
        assert_int_equal(thin_map_allocated(&map, volume, &ranges), 0);
    }
    thin_trees_name(&trees, 1, thin_trees_put(&trees, thin_trees_snapshot(&trees, 1), 3, THIN_TREES_HOLE));
    assert_int_equal(thin_map_allocated(&map, 1, &ranges), DROVER_EMALFORMED);
}

/* ---- Reading ahead ---- */

#define EACH   126u
#define LEAVES (UINT64_C(16) * EACH)
#define ALONE  256u /* blocks that a query reads before it reads ahead */

static uint64_t batch_count, batched_blocks;

void __real_read_ahead_fill(struct read_ahead *ahead, size_t batch_index, uint64_t *numbers, size_t count);
void __wrap_read_ahead_fill(struct read_ahead *ahead, size_t batch_index, uint64_t *numbers, size_t count);
void __wrap_read_ahead_fill(struct read_ahead *ahead, size_t batch_index, uint64_t *numbers, size_t count)
{
    batch_count++;
    batched_blocks += count;
    __real_read_ahead_fill(ahead, batch_index, numbers, count);
}

static void assert_batched(uint64_t leaves)
{
    assert_in_range(batched_blocks, leaves - ALONE, leaves);
    assert_in_range(batch_count, 1, 2 * (LEAVES / EACH + 1));
    batch_count = batched_blocks = 0;
}

/* Volume 2 differs from volume 1 in every fourth leaf. */
static void make_large_pair(void)
{
    struct thin_trees trees = restore(2, 10, 7);
    thin_trees_name(&trees, 1, thin_trees_build(&trees, LEAVES * EACH, EACH));
    uint64_t root = thin_trees_snapshot(&trees, 1);
    for (uint64_t leaf = 0; leaf < LEAVES; leaf += 4) {
        root = thin_trees_put(&trees, root, leaf * EACH + 1, 900000 + leaf);
    }
    thin_trees_name(&trees, 2, root);
    thin_trees_count(&trees, 2, LEAVES * EACH);
    batch_count = batched_blocks = 0;
}

static void test_large_queries_read_batches_of_only_the_nodes_that_they_need(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    CLEANUP(thin_ids_done) struct thin_ids owners = {0};
    make_large_pair();
    CLEANUP(cleanup_fd) int fd = open(pool_path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    const struct thin_map direct = {.fd = fd};
    (void)assert_as_thin_delta(1, 2);
    assert_batched(2 * LEAVES / 4);
    assert_int_equal(thin_map_allocated(&direct, 2, &ranges), 0);
    assert_true(ranges.count == 1 && ranges.at[0].begin == 0 && ranges.at[0].end == LEAVES * EACH * CHUNK);
    assert_batched(LEAVES);
    assert_int_equal(thin_map_owners(&direct, (struct byte_range){902000 * CHUNK, 903000 * CHUNK}, &owners), 0);
    assert_true(owners.count == 1 && owners.ids[0] == 2);
    assert_batched(LEAVES + LEAVES / 4);
}

static void test_damage_in_a_batch_is_refused(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    const uint64_t last_leaf = TOOL_BLOCKS + LEAVES - 4; /* of those that differ */
    make_large_pair();
    assert_int_equal(file_write_at(pool, "x", 1, last_leaf * BLOCK + BLOCK - 1), 0);
    assert_int_equal(thin_map_compare(&map, 1, 2, &ranges), DROVER_EMALFORMED);
    assert_true(batch_count > 0);

    struct read_ahead *ahead = read_ahead_create(pool, 1);
    read_ahead_fill(ahead, 0, (uint64_t[]){1, 0}, 2);
    read_ahead_fill(ahead, 0, (uint64_t[]){BLOCKS, last_leaf}, 2); /* the first is beyond the end */
    assert_int_equal(read_ahead_find(ahead, 0, last_leaf)[BLOCK - 1], 'x');
    assert_true(read_ahead_find(ahead, 0, BLOCKS) == NULL && read_ahead_find(ahead, 0, 1) == NULL);
    read_ahead_free(ahead);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_volumes_that_share_no_node_differ_as_thin_delta_says),
        cmocka_unit_test(test_each_of_many_volumes_is_found),
        cmocka_unit_test(test_nodes_that_are_shared_are_not_read),
        cmocka_unit_test(test_a_tree_that_has_become_deeper_still_shares),
        cmocka_unit_test(test_all_of_a_volume_is_found_without_its_full_leaves),
        cmocka_unit_test(test_the_parts_of_a_volume_cover_all_that_is_written_and_no_large_gap),
        cmocka_unit_test(test_the_copy_that_the_kernel_holds_is_read),
        cmocka_unit_test(test_damaged_metadata_is_refused),
        cmocka_unit_test(test_random_histories_read_as_the_tools_say),
        cmocka_unit_test(test_damage_never_changes_an_answer),
        cmocka_unit_test(test_a_miscounted_volume_is_refused),
        cmocka_unit_test(test_large_queries_read_batches_of_only_the_nodes_that_they_need),
        cmocka_unit_test(test_damage_in_a_batch_is_refused),
        cmocka_unit_test(test_the_counters_are_those_that_thin_restore_has_written),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
