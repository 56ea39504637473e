/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/thin_map.h"

#include <endian.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "storage/lvm/read_ahead.h"

#define BLOCK       READ_AHEAD_BLOCK_BYTES
#define SUPER_MAGIC 27022010u
#define SUPER_XOR   160774u
#define NODE_XOR    121107u
#define NODE_HEAD   32u
#define ENTRIES_MAX ((BLOCK - NODE_HEAD) / 16u)
#define INTERNAL    1u
#define LEAF        2u
#define DETAIL_SIZE 24u /* of a value in the tree that lists the volumes */
#define DEPTH_MAX   8u
#define TIME_BITS   24u /* of a leaf's value: the others have the place of the data */
#define KEY_MAX     (UINT64_C(1) << 33)
#define SECTORS_MAX (UINT32_C(1) << 21) /* of a chunk */
#define DENSE_KEYS  512u /* a node that spans no more is mostly written: nodes are a third full, or more */
#define AHEAD_BYTES (UINT64_C(1) << 20) /* a query that reads less is faster without reading ahead */

/* Of the superblock. */
enum {
    AT_BLOCK = 8,
    AT_MAGIC = 32,
    AT_TIME = 44,
    AT_HELD_ROOT = 56,
    AT_MAPPING_ROOT = 320,
    AT_DETAILS_ROOT = 328,
    AT_CHUNK_SECTORS = 336
};
/* Of a node. */
enum { AT_FLAGS = 4, AT_COUNT = 16, AT_MOST = 20, AT_VALUE_SIZE = 24 };

struct entry {
    uint64_t key, value;
    bool node; /* `value` is a block, below which no key is lower */
    unsigned depth;
};

/* The unvisited entries of a tree, as a stack with the lowest key on top. */
struct walk {
    struct entry entries[DEPTH_MAX * ENTRIES_MAX];
    size_t count;
};

enum verdict { VERDICT_UNKNOWN, VERDICT_OUTSIDE, VERDICT_INSIDE };

struct reader {
    _Alignas(BLOCK) uint8_t block[BLOCK];
    struct thin_map map;
    uint64_t block_count, chunk_bytes, mapping_root, details_root;
    bool coarse;          /* dense leaves are not read */
    uint8_t *verdicts;    /* of a search, for each metadata block; else NULL */
    uint64_t found_count; /* of the chunks that differ */
    uint64_t left;        /* blocks that may still be read: a damaged tree may have cycles */
    uint64_t read_bytes;
    void (*on_read)(void *owner);
    void *owner;
    struct walk walks[2];
    struct read_ahead *ahead; /* has a batch for each walk and depth; may be NULL */
};

static uint32_t u32_at(const struct reader *reader, size_t at)
{
    uint32_t value = 0;
    memcpy(&value, reader->block + at, sizeof(value));
    return le32toh(value);
}

static uint64_t u64_at(const struct reader *reader, size_t at)
{
    return u32_at(reader, at) | (uint64_t)u32_at(reader, at + 4) << 32;
}

/* CRC-32C, not inverted at the end. */
static uint32_t checksum(const uint8_t *data, size_t size)
{
    static uint32_t table[256];
    uint32_t sum = UINT32_MAX;
    for (uint32_t i = table[1] == 0 ? 1 : 256; i < 256; i++) {
        table[i] = i;
        for (unsigned bit = 0; bit < 8; bit++) {
            table[i] = table[i] >> 1 ^ ((table[i] & 1) != 0 ? UINT32_C(0x82f63b78) : 0);
        }
    }
    for (size_t i = 0; i < size; i++) {
        sum = table[(sum ^ data[i]) & 0xff] ^ sum >> 8;
    }
    return sum;
}

/* `cached` is the block if it has been read ahead, or NULL. */
static int load_block(struct reader *reader, uint64_t number, uint32_t xor, const uint8_t *cached)
{
    if (number >= KEY_MAX || reader->left == 0) {
        return DROVER_EMALFORMED;
    }
    reader->left--;
    reader->read_bytes += BLOCK;
    if (reader->on_read != NULL) {
        reader->on_read(reader->owner);
    }
    if (cached != NULL) {
        memcpy(reader->block, cached, BLOCK);
    }
    ssize_t got =
        cached != NULL ? (ssize_t)BLOCK : pread(reader->map.fd, reader->block, BLOCK, (off_t)(number * BLOCK));
    if (got < 0) {
        return -errno;
    }
    return got == BLOCK && u32_at(reader, 0) == (checksum(reader->block + 4, BLOCK - 4) ^ xor) &&
                   u64_at(reader, AT_BLOCK) == number
               ? 0
               : DROVER_EMALFORMED;
}

static int read_block(struct reader *reader, uint64_t number, uint32_t xor)
{
    return load_block(reader, number, xor, NULL);
}

/* Where the node at this index ends, if that is near; else 0. */
static uint64_t dense_end(const struct walk *walk, size_t index, uint64_t least)
{
    const struct entry *node = &walk->entries[index];
    uint64_t end = index > 0 && node->node ? node[-1].key : 0;
    return end != 0 && least <= node->key && node->key < end && end - node->key <= DENSE_KEYS && end <= KEY_MAX ? end
                                                                                                                : 0;
}

/* Whether the query will probably open the node at this index. A wrong guess only costs time. */
static bool is_wanted(const struct reader *reader, size_t side, size_t index)
{
    const struct walk *other = &reader->walks[1 - side];
    uint64_t block = reader->walks[side].entries[index].value;
    bool skipped = block >= reader->block_count ||
                   (reader->verdicts != NULL && reader->verdicts[block] != VERDICT_UNKNOWN) ||
                   (reader->coarse && dense_end(&reader->walks[side], index, 0) != 0);
    for (size_t i = 0; !skipped && i < other->count; i++) {
        skipped = other->entries[i].node && other->entries[i].value == block;
    }
    return !skipped;
}

/* Reads the node on top together with its siblings: 8 TB have a million leaves. NULL: it must be read alone. */
static const uint8_t *read_with_siblings(struct reader *reader, const struct walk *walk)
{
    const struct entry *node = &walk->entries[walk->count - 1];
    if (reader->ahead == NULL && reader->read_bytes == AHEAD_BYTES) { /* it is tried only once */
        reader->ahead = read_ahead_create(reader->map.fd, (size_t)2 * DEPTH_MAX);
    }
    if (reader->ahead == NULL || node->depth == 0 || node->depth >= DEPTH_MAX) {
        return NULL;
    }
    size_t side = (size_t)(walk - reader->walks), batch = side * DEPTH_MAX + node->depth, count = 1;
    const uint8_t *cached = read_ahead_find(reader->ahead, batch, node->value);
    if (cached != NULL) {
        return cached;
    }
    uint64_t numbers[READ_AHEAD_BLOCKS] = {node->value};
    for (size_t i = walk->count - 1; i > 0 && walk->entries[i - 1].depth == node->depth && count < READ_AHEAD_BLOCKS;
         i--) {
        if (is_wanted(reader, side, i - 1)) {
            numbers[count++] = walk->entries[i - 1].value;
        }
    }
    read_ahead_fill(reader->ahead, batch, numbers, count);
    return read_ahead_find(reader->ahead, batch, node->value);
}

/* Replaces the node on top by its entries. Of a leaf's values, which have `leaf_size` bytes, it keeps the first word. */
static int expand(struct reader *reader, struct walk *walk, size_t leaf_size)
{
    const uint8_t *cached = read_with_siblings(reader, walk);
    const struct entry node = walk->entries[--walk->count];
    int rv = load_block(reader, node.value, NODE_XOR, cached);
    uint32_t flags = u32_at(reader, AT_FLAGS), count = u32_at(reader, AT_COUNT), most = u32_at(reader, AT_MOST);
    size_t size = flags == LEAF ? leaf_size : sizeof(uint64_t);
    if (rv != 0 || (flags != INTERNAL && flags != LEAF) || u32_at(reader, AT_VALUE_SIZE) != size ||
        most > (BLOCK - NODE_HEAD) / (sizeof(uint64_t) + size) || count > most ||
        walk->count + count > sizeof(walk->entries) / sizeof(walk->entries[0])) {
        return rv != 0 ? rv : DROVER_EMALFORMED;
    }
    for (size_t i = count; i > 0; i--) {
        walk->entries[walk->count++] =
            (struct entry){.key = u64_at(reader, NODE_HEAD + (i - 1) * sizeof(uint64_t)),
                           .value = u64_at(reader, NODE_HEAD + most * sizeof(uint64_t) + (i - 1) * size),
                           .node = flags == INTERNAL,
                           .depth = node.depth + 1};
    }
    return 0;
}

static int open_node(struct reader *reader, struct walk *walk)
{
    return expand(reader, walk, sizeof(uint64_t));
}

static const struct entry *top(const struct walk *walk)
{
    return walk->count > 0 ? &walk->entries[walk->count - 1] : NULL;
}

/* Leaves the walk with the volume's value as its only entry. In the mapping tree, that is the root of its own tree. */
static int find_volume(struct reader *reader, uint64_t root, size_t leaf_size, uint64_t number, struct walk *walk)
{
    struct entry found = {.value = root, .node = true};
    walk->count = 0;
    while (number != THIN_MAP_NONE && found.node) {
        walk->entries[0] = found;
        walk->count = 1;
        int rv = expand(reader, walk, leaf_size);
        if (rv != 0 || top(walk) == NULL || top(walk)->key > number) {
            return rv != 0 ? rv : DROVER_ENOTFOUND;
        }
        while (top(walk) != NULL && top(walk)->key <= number) {
            found = walk->entries[--walk->count];
        }
    }
    walk->entries[0] = (struct entry){.value = found.value, .node = true};
    walk->count = number != THIN_MAP_NONE;
    return number == THIN_MAP_NONE || found.key == number ? 0 : DROVER_ENOTFOUND;
}

static int compare(struct reader *reader, struct byte_ranges *ranges)
{
    struct walk *walks = reader->walks;
    uint64_t least = 0, chunk_bytes = reader->chunk_bytes;
    int rv = 0;
    while (rv == 0 && walks[0].count + walks[1].count > 0) {
        const struct entry *one = top(&walks[0]), *other = top(&walks[1]);
        bool both = one != NULL && other != NULL && one->node == other->node;
        uint64_t end = reader->coarse ? dense_end(&walks[0], walks[0].count - 1, least) : 0;
        if (end != 0) { /* a full TB has 100,000 leaves, for which a hard disk takes ten minutes */
            rv = byte_ranges_add(ranges, walks[0].entries[--walks[0].count].key * chunk_bytes, end * chunk_bytes);
            least = end;
        } else if (both && one->node && one->value == other->value) {
            walks[0].count--;
            walks[1].count--;
        } else if (both && one->node && one->key == other->key) {
            rv = open_node(reader, &walks[0]);
            rv = rv != 0 ? rv : open_node(reader, &walks[1]);
        } else {
            size_t side =
                one == NULL || (other != NULL && (other->key < one->key || (other->key == one->key && other->node)));
            const struct entry first = *top(&walks[side]);
            bool paired = both && one->key == other->key,
                 same = paired && one->value >> TIME_BITS == other->value >> TIME_BITS;
            if (first.node || first.key < least || first.key >= KEY_MAX) {
                rv = first.node ? open_node(reader, &walks[side]) : DROVER_EMALFORMED;
                continue;
            }
            walks[side].count--;
            walks[1 - side].count -= paired;
            least = first.key + 1;
            reader->found_count += !same;
            rv = same ? 0 : byte_ranges_add(ranges, first.key * chunk_bytes, least * chunk_bytes);
        }
    }
    return rv;
}

static int find_next(struct reader *reader, uint64_t gap_bytes, uint64_t most_bytes, struct byte_range *range)
{
    struct walk *walk = &reader->walks[0];
    struct byte_range found = {range->end, range->end};
    uint64_t chunk_bytes = reader->chunk_bytes, first_key = range->begin / chunk_bytes, stop = range->end;
    int rv = 0;
    while (rv == 0 && walk->count > 0 && top(walk)->key < KEY_MAX && top(walk)->key * chunk_bytes < stop) {
        const struct entry *entry = top(walk);
        if (entry->node && (walk->count == 1 || entry[-1].key > first_key)) {
            rv = open_node(reader, walk);
            continue;
        }
        walk->count--;
        if (!entry->node && entry->key >= first_key) {
            uint64_t begin = entry->key * chunk_bytes, end = begin + chunk_bytes;
            begin = begin > range->begin ? begin : range->begin;
            found.begin = found.begin < begin ? found.begin : begin;
            found.end = end < range->end ? end : range->end;
            stop = end + gap_bytes < found.begin + most_bytes ? end + gap_bytes : found.begin + most_bytes;
            stop = stop < range->end ? stop : range->end;
        }
    }
    *range = found;
    return rv;
}

static int read_superblock(struct reader *reader)
{
    int rv = read_block(reader, 0, SUPER_XOR);
    if (rv == 0 && reader->map.snapshot) {
        uint64_t held = u64_at(reader, AT_HELD_ROOT);
        rv = held != 0 ? read_block(reader, held, SUPER_XOR) : DROVER_EMALFORMED;
    }
    uint32_t sectors = u32_at(reader, AT_CHUNK_SECTORS);
    if (rv != 0 || u64_at(reader, AT_MAGIC) != SUPER_MAGIC || sectors == 0 || sectors > SECTORS_MAX) {
        return rv != 0 ? rv : DROVER_EMALFORMED;
    }
    reader->chunk_bytes = sectors * UINT64_C(512);
    reader->mapping_root = u64_at(reader, AT_MAPPING_ROOT);
    reader->details_root = u64_at(reader, AT_DETAILS_ROOT);
    return 0;
}

/* Leaves the walks with the roots of the two volumes. */
static int open_volumes(struct reader *reader, uint64_t one, uint64_t other)
{
    int rv = read_superblock(reader);
    rv = rv != 0 ? rv : find_volume(reader, reader->mapping_root, sizeof(uint64_t), one, &reader->walks[0]);
    return rv != 0 ? rv : find_volume(reader, reader->mapping_root, sizeof(uint64_t), other, &reader->walks[1]);
}

static struct reader *reader_new(const struct thin_map *map)
{
    struct reader *reader = aligned_alloc(BLOCK, sizeof(*reader));
    off_t size = lseek(map->fd, 0, SEEK_END);
    if (reader != NULL) {
        memset(reader, 0, sizeof(*reader));
        reader->map = *map;
        reader->chunk_bytes = 1;
        reader->block_count = size > 0 ? (uint64_t)size / BLOCK : 0;
        reader->left = 2 * reader->block_count + 4 * DEPTH_MAX;
    }
    return reader;
}

static void reader_free(struct reader *reader)
{
    if (reader != NULL) {
        read_ahead_free(reader->ahead);
        free(reader->verdicts);
        free(reader);
    }
}

static int compare_volumes(struct reader *reader, uint64_t one, uint64_t other, struct byte_ranges *ranges)
{
    reader->on_read = ranges->on_read;
    reader->owner = ranges->owner;
    int rv = open_volumes(reader, one, other);
    rv = rv != 0 ? rv : compare(reader, ranges);
    ranges->read_bytes = reader->read_bytes;
    return rv;
}

int thin_map_compare(const struct thin_map *map, uint64_t one, uint64_t other, struct byte_ranges *ret_ranges)
{
    struct reader *reader = reader_new(map);
    if (reader == NULL) {
        return -ENOMEM;
    }
    reader->coarse = other == THIN_MAP_NONE;
    int rv = compare_volumes(reader, one, other, ret_ranges);
    reader_free(reader);
    return rv;
}

/* A volume's details begin with the number of its chunks. */
int thin_map_allocated(const struct thin_map *map, uint64_t id, struct byte_ranges *ret_ranges)
{
    struct reader *reader = reader_new(map);
    if (reader == NULL) {
        return -ENOMEM;
    }
    int rv = compare_volumes(reader, id, THIN_MAP_NONE, ret_ranges);
    rv = rv != 0 ? rv : find_volume(reader, reader->details_root, DETAIL_SIZE, id, &reader->walks[0]);
    rv = rv != 0 || reader->walks[0].entries[0].value == reader->found_count ? rv : DROVER_EMALFORMED;
    reader_free(reader);
    return rv;
}

int thin_map_next(const struct thin_map *map, uint64_t one, uint64_t gap_bytes, uint64_t most_bytes,
                  struct byte_range *range)
{
    struct reader *reader = reader_new(map);
    int rv = reader != NULL ? open_volumes(reader, one, THIN_MAP_NONE) : -ENOMEM;
    rv = rv != 0 ? rv : find_next(reader, gap_bytes, most_bytes, range);
    reader_free(reader);
    return rv;
}

struct search {
    struct reader *reader;
    uint64_t first, end; /* chunks of the data device */
};

/* Sets `*inside` if the subtree maps a chunk into the range. It reads all of it, so that damage is noticed. */
static int search_tree(const struct search *search, uint64_t block, unsigned depth, bool *inside)
{
    struct walk *walk = &search->reader->walks[1];
    if (block >= search->reader->block_count || depth == DEPTH_MAX) {
        return DROVER_EMALFORMED;
    }
    int rv = 0;
    if (search->reader->verdicts[block] == VERDICT_UNKNOWN) {
        size_t below = walk->count;
        bool found = false;
        walk->entries[walk->count++] = (struct entry){.value = block, .node = true, .depth = depth};
        rv = open_node(search->reader, walk);
        while (rv == 0 && walk->count > below) {
            const struct entry entry = walk->entries[--walk->count];
            uint64_t chunk = entry.value >> TIME_BITS;
            found |= !entry.node && chunk >= search->first && chunk < search->end;
            rv = entry.node ? search_tree(search, entry.value, depth + 1, &found) : 0;
        }
        search->reader->verdicts[block] = found ? VERDICT_INSIDE : VERDICT_OUTSIDE;
    }
    *inside |= search->reader->verdicts[block] == VERDICT_INSIDE;
    return rv;
}

static int search_volume(const struct search *search, struct entry volume, struct thin_ids *owners)
{
    bool inside = false;
    int rv = volume.key <= UINT32_MAX ? search_tree(search, volume.value, 0, &inside) : DROVER_EMALFORMED;
    if (rv != 0 || !inside) {
        return rv;
    }
    uint32_t *larger = reallocarray(owners->ids, owners->count + 1, sizeof(*larger));
    if (larger == NULL) {
        return -ENOMEM;
    }
    owners->ids = larger;
    owners->ids[owners->count++] = (uint32_t)volume.key;
    return 0;
}

int thin_map_owners(const struct thin_map *map, struct byte_range data, struct thin_ids *owners)
{
    struct reader *reader = reader_new(map);
    if (reader == NULL) {
        return -ENOMEM;
    }
    reader->verdicts = calloc(reader->block_count + 1, sizeof(*reader->verdicts));
    int rv = reader->verdicts != NULL ? read_superblock(reader) : -ENOMEM;
    const struct search search = {.reader = reader,
                                  .first = data.begin / reader->chunk_bytes,
                                  .end = data.end / reader->chunk_bytes + (data.end % reader->chunk_bytes != 0)};
    struct walk *volumes = &reader->walks[0];
    volumes->entries[volumes->count++] = (struct entry){.value = reader->mapping_root, .node = true};
    while (rv == 0 && volumes->count > 0) {
        rv = top(volumes)->node ? open_node(reader, volumes)
                                : search_volume(&search, volumes->entries[--volumes->count], owners);
    }
    reader_free(reader);
    return rv;
}

bool thin_ids_has(const struct thin_ids *list, uint32_t id)
{
    bool found = false;
    for (size_t i = 0; i < list->count && !found; i++) {
        found = list->ids[i] == id;
    }
    return found;
}

void thin_ids_done(struct thin_ids *list)
{
    free(list->ids);
    *list = (struct thin_ids){0};
}

/* No other tree has values of DETAIL_SIZE, so a block that was reused meanwhile cannot pass off another key as an ID. */
static int find_highest_id(struct reader *reader, uint64_t block, uint64_t *ret_id)
{
    for (unsigned depth = 0; depth < DEPTH_MAX; depth++) {
        int rv = read_block(reader, block, NODE_XOR);
        uint32_t flags = u32_at(reader, AT_FLAGS), count = u32_at(reader, AT_COUNT), most = u32_at(reader, AT_MOST);
        if (rv != 0 || most > ENTRIES_MAX || count > most) {
            return rv != 0 ? rv : DROVER_EMALFORMED;
        }
        if (flags == LEAF && u32_at(reader, AT_VALUE_SIZE) == DETAIL_SIZE) {
            *ret_id = count > 0 ? u64_at(reader, NODE_HEAD + (count - 1) * sizeof(uint64_t)) : 0;
            return 0;
        }
        if (flags != INTERNAL || count == 0) {
            break;
        }
        block = u64_at(reader, NODE_HEAD + (most + count - 1) * sizeof(uint64_t));
    }
    return DROVER_EMALFORMED;
}

int thin_map_counters(int fd, struct thin_counters *ret_counters)
{
    struct reader *reader = reader_new(&(struct thin_map){.fd = fd});
    if (reader == NULL) {
        return -ENOMEM;
    }
    int rv = read_block(reader, 0, SUPER_XOR);
    struct thin_counters counters = {.time = u32_at(reader, AT_TIME)};
    rv = rv != 0 || u64_at(reader, AT_MAGIC) == SUPER_MAGIC ? rv : DROVER_EMALFORMED;
    rv = rv != 0 ? rv : find_highest_id(reader, u64_at(reader, AT_DETAILS_ROOT), &counters.highest_id);
    reader_free(reader);
    if (rv == 0) {
        *ret_counters = counters;
    }
    return rv;
}
