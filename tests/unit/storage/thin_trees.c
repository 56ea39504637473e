/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/storage/thin_trees.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"

#define MAGIC     27022010u
#define SUPER_XOR 160774u
#define NODE_XOR  121107u
#define INTERNAL  1u
#define LEAF      2u
#define TIME_BITS 24u
#define DEPTH_MAX 16u

/* Words of the superblock. */
enum { WORD_MAGIC = 4, WORD_TIME = 5, WORD_HELD = 7, WORD_ROOT = 40, WORD_DETAILS = 41, WORD_SECTORS = 42 };

/* Little endian, as all processors that Drover runs on. */
union block {
    uint8_t bytes[THIN_TREES_BLOCK];
    uint64_t words[THIN_TREES_BLOCK / 8];
    struct {
        uint32_t sum, flags;
        uint64_t number;
        uint32_t count, most, value_size, padding;
        uint64_t keys[THIN_TREES_ENTRIES], values[THIN_TREES_ENTRIES];
    };
};

static uint32_t sum_of(const union block *block)
{
    static uint32_t table[256];
    if (table[128] == 0) {
        table[128] = 0x82f63b78u;
        for (unsigned bit = 64; bit > 0; bit /= 2) {
            table[bit] = (table[bit + bit] >> 1) ^ (table[bit + bit] % 2 * table[128]);
        }
        for (unsigned i = 3; i < 256; i++) {
            table[i] = table[i & (i - 1)] ^ table[i & -i];
        }
    }
    uint32_t sum = ~0u;
    for (unsigned at = 4; at < THIN_TREES_BLOCK; at++) {
        sum = (sum >> 8) ^ table[(uint8_t)sum ^ block->bytes[at]];
    }
    return sum ^ (block->words[WORD_MAGIC] == MAGIC && block->flags == 0 ? SUPER_XOR : NODE_XOR);
}

static void load(const struct thin_trees *trees, uint64_t number, union block *ret_block)
{
    CHECK(pread(trees->fd, ret_block, sizeof(*ret_block), (off_t)(number * THIN_TREES_BLOCK)) == THIN_TREES_BLOCK);
}

static uint64_t store(const struct thin_trees *trees, uint64_t number, union block *block)
{
    block->number = number;
    block->sum = sum_of(block);
    CHECK(pwrite(trees->fd, block, sizeof(*block), (off_t)(number * THIN_TREES_BLOCK)) == THIN_TREES_BLOCK);
    return number;
}

static void begin_node(union block *node, uint32_t flags)
{
    memset(node, 0, sizeof(*node));
    node->flags = flags;
    node->most = THIN_TREES_ENTRIES;
    node->value_size = sizeof(uint64_t);
}

static void insert(union block *node, unsigned at, uint64_t key, uint64_t value)
{
    CHECK(node->count < THIN_TREES_ENTRIES);
    for (unsigned i = node->count++; i > at; i--) {
        node->keys[i] = node->keys[i - 1];
        node->values[i] = node->values[i - 1];
    }
    node->keys[at] = key;
    node->values[at] = value;
}

/* How many of its keys are not above that one. */
static unsigned up_to(const union block *node, uint64_t key)
{
    unsigned count = 0;
    while (count < node->count && node->keys[count] <= key) {
        count++;
    }
    return count;
}

static void set_in_leaf(union block *leaf, uint64_t key, uint64_t value)
{
    unsigned at = up_to(leaf, key);
    if (at > 0 && leaf->keys[at - 1] == key) {
        for (unsigned i = at--; i < leaf->count; i++) {
            leaf->keys[i - 1] = leaf->keys[i];
            leaf->values[i - 1] = leaf->values[i];
        }
        leaf->count--;
    }
    if (value != THIN_TREES_HOLE) {
        insert(leaf, at, key, value);
    }
}

struct thin_trees thin_trees_format(int fd)
{
    const struct thin_trees trees = {.fd = fd, .free = 2, .own = 2};
    union block block = {.words = {[WORD_MAGIC] = MAGIC, [WORD_ROOT] = 1, [WORD_SECTORS] = THIN_TREES_CHUNK / 512}};
    (void)store(&trees, 0, &block);
    begin_node(&block, LEAF);
    (void)store(&trees, 1, &block);
    return trees;
}

uint64_t thin_trees_build(struct thin_trees *trees, uint64_t count, unsigned each)
{
    union block node;
    uint64_t below = 0; /* the first block of the level below */
    for (uint64_t span = 1; span == 1 || count > 1; span *= each, count = (count + each - 1) / each) {
        uint64_t first = trees->free;
        for (uint64_t i = 0; i < count;) {
            begin_node(&node, span == 1 ? LEAF : INTERNAL);
            for (; i < count && node.count < each; i++) {
                insert(&node, node.count, i * span, span == 1 ? i << TIME_BITS : below + i);
            }
            (void)store(trees, trees->free++, &node);
        }
        below = first;
    }
    return below;
}

static uint64_t store_own(struct thin_trees *trees, union block *node)
{
    return store(trees, node->number >= trees->own ? node->number : trees->free++, node);
}

/* Half of a full node becomes a new one, in its parent behind `at`. */
static void split(struct thin_trees *trees, union block *node, union block *parent, unsigned at)
{
    union block right;
    begin_node(&right, node->flags);
    for (unsigned i = THIN_TREES_ENTRIES / 2; i < THIN_TREES_ENTRIES; i++) {
        insert(&right, right.count, node->keys[i], node->values[i]);
    }
    node->count = THIN_TREES_ENTRIES / 2;
    parent->values[at] = store_own(trees, node);
    insert(parent, at + 1, right.keys[0], store(trees, trees->free++, &right));
}

uint64_t thin_trees_put(struct thin_trees *trees, uint64_t root, uint64_t chunk, uint64_t place)
{
    union block parent, node;
    load(trees, root, &node);
    if (node.count == THIN_TREES_ENTRIES) {
        begin_node(&parent, INTERNAL);
        insert(&parent, 0, node.keys[0], root);
        node = parent;
    }
    root = store_own(trees, &node);
    while (node.flags == INTERNAL) {
        parent = node;
        parent.keys[0] = chunk < parent.keys[0] ? chunk : parent.keys[0];
        unsigned at = up_to(&parent, chunk) - 1;
        load(trees, parent.values[at], &node);
        if (node.count == THIN_TREES_ENTRIES) {
            split(trees, &node, &parent, at);
            at = up_to(&parent, chunk) - 1;
            load(trees, parent.values[at], &node);
        }
        parent.values[at] = store_own(trees, &node);
        (void)store_own(trees, &parent);
    }
    set_in_leaf(&node, chunk, place == THIN_TREES_HOLE ? place : place << TIME_BITS);
    (void)store_own(trees, &node);
    return root;
}

uint64_t thin_trees_snapshot(struct thin_trees *trees, uint64_t volume)
{
    union block block;
    load(trees, 0, &block);
    load(trees, block.words[WORD_ROOT], &block);
    unsigned at = up_to(&block, volume);
    CHECK(block.flags == LEAF && at > 0 && block.keys[at - 1] == volume);
    trees->own = trees->free;
    return block.values[at - 1];
}

void thin_trees_name(struct thin_trees *trees, uint64_t volume, uint64_t root)
{
    union block super, volumes;
    load(trees, 0, &super);
    load(trees, super.words[WORD_ROOT], &volumes);
    set_in_leaf(&volumes, volume, root);
    super.words[WORD_ROOT] = store(trees, trees->free++, &volumes);
    (void)store(trees, 0, &super);
}

void thin_trees_age(struct thin_trees *trees, uint32_t time, uint64_t volume)
{
    union block block = {.flags = LEAF, .count = 1, .most = THIN_TREES_ENTRIES / 2, .value_size = 24, .keys = {volume}};
    uint64_t details = store(trees, trees->free++, &block);
    load(trees, 0, &block);
    block.words[WORD_TIME] = (uint64_t)time << 32;
    block.words[WORD_DETAILS] = details;
    (void)store(trees, 0, &block);
}

void thin_trees_count(const struct thin_trees *trees, uint64_t volume, uint64_t count)
{
    union block block;
    load(trees, 0, &block);
    load(trees, block.words[WORD_DETAILS], &block);
    CHECK(block.flags == LEAF);
    block.words[4 + block.most + 3 * (up_to(&block, volume) - 1)] = count;
    (void)store(trees, block.number, &block);
}

void thin_trees_hold(struct thin_trees *trees)
{
    union block super;
    load(trees, 0, &super);
    uint64_t held = store(trees, trees->free++, &super);
    super.words[WORD_HELD] = held;
    (void)store(trees, 0, &super);
}

void thin_trees_seal(const struct thin_trees *trees, uint64_t block)
{
    union block data;
    load(trees, block, &data);
    (void)store(trees, block, &data);
}
