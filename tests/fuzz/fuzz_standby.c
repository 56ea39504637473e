/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What drover-standby reads, each made right and then spoiled: pieces of a disk, what the other site asks for, the bookkeeping of a
 * pool, files of a carried disk, and tokens. What must hold: no crash, and what stands above each of them.
 *
 * usage: fuzz_standby [COUNT [SEED]]
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "migration/wire/crc32c.h"
#include "node-agent/api/standby/site_token.h"
#include "standby/offline_seed.h"
#include "standby/repair/repair_chunk.h"
#include "standby/repair/repair_search.h"
#include "standby/replica_move/seed_batch.h"
#include "standby/transfer/channel.h"
#include "storage/lvm/thin_map.h"
#include "tests/unit/standby/standby_fixture.h"
#include "tests/unit/storage/thin_trees.h"

#define COUNT_DEFAULT 600
#define BLOCK         ((uint64_t)EXTENTS_BLOCK)
#define HEAD          BLOCK
#define SIZE          (20 * BLOCK + 512)
#define CHUNKS        200u

/* Both disks of the first site. */
static struct byte_range all = {0, HEAD + SIZE + BLOCK};
static const struct byte_ranges everywhere = {.at = &all, .count = 1};
static struct disk_sender_disk disk = {.ranges = &everywhere};

/* One time in three it stays as it is. */
static size_t spoil(uint8_t *data, size_t size)
{
    uint64_t how = size > 0 ? standby_random(6) : 0;
    for (uint64_t i = how > 2 ? 1 + standby_random(3) : 0; i > 0; i--) {
        uint8_t *at = &data[standby_random(how == 3 && size > 32 ? 32 : size)];
        *at = (uint8_t)(standby_random(2) == 0 ? standby_random(256) : *at ^ 1u << standby_random(8));
    }
    return how == 2 ? standby_random(size) : size;
}

static uint64_t any_offset(void)
{
    const uint64_t edges[] = {0, 1, SIZE - 1, SIZE, SIZE + 1, -HEAD, UINT64_MAX, UINT64_C(1) << 63};
    return standby_random(4) == 0 ? edges[standby_random(8)] : standby_random(SIZE / BLOCK + 1) * BLOCK;
}

static void send_spoiled(int line, const void *message)
{
    static uint8_t data[2 * SIZE];
    size_t size = protobuf_c_message_pack(message, data);
    CHECK(wan_link_send_bytes(line, data, standby_random(4) == 0 ? spoil(data, size) : size) == 0);
}

/* The taker writes nothing outside of its disk, or below where it was; and says why when it ends early. */
static bool fuzz_pieces(void)
{
    static struct extents runs;
    static uint8_t packed[2 * SIZE], data[BLOCK];
    struct disk_receiver_order order = {
        .sums = standby_random(2), .head = HEAD, .size = SIZE, .done = standby_random(3) * BLOCK};
    const struct extents_disk copy = standby_disk(HEAD, SIZE), before = {copy.fd, 0, HEAD + order.done},
                              zeros = {-1, 0, before.size};
    int pair[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
    memset(data, 7, sizeof(data));
    for (uint64_t at = 0; at < SIZE;) {
        Drover__StandbyPiece piece = DROVER__STANDBY_PIECE__INIT;
        runs.size = 0;
        for (uint64_t i = standby_random(20); i > 0 && at < SIZE; i--, at += BLOCK) {
            uint32_t size = SIZE - at < BLOCK ? SIZE - at : BLOCK;
            CHECK(extents_add(&runs, standby_random(30) == 0 ? any_offset() : at, standby_random(3) == 0 ? data : NULL,
                              size));
        }
        piece.end = standby_random(10) == 0 ? any_offset() : at < SIZE ? at : SIZE;
        piece.data = (ProtobufCBinaryData){
            ZSTD_compress(packed, sizeof(packed), runs.data, spoil(runs.data, runs.size), 1), packed};
        send_spoiled(pair[1], &piece);
    }
    CHECK(shutdown(pair[1], SHUT_WR) == 0);
    disk_receiver_run(pair[0], copy.fd, &order);
    CHECK(order.done <= SIZE && (order.done == SIZE) == (order.problem[0] == '\0'));
    CHECK(standby_disks_alike(&before, &zeros) && lseek(copy.fd, 0, SEEK_END) == HEAD + SIZE);
    CHECK((close(copy.fd) | close(pair[0]) | close(pair[1])) == 0);
    return order.done == SIZE;
}

/* The sender refuses, or sends what the disk has, and nothing of what is around it in its volume. */
static bool fuzz_read(void)
{
    static uint8_t sums[4 * EXTENTS_SUM_SIZE], runs[EXTENTS_BYTES], sent[SIZE], there[SIZE];
    Drover__StandbyRead read = DROVER__STANDBY_READ__INIT;
    CLEANUP(wan_link_free) Drover__StandbyPiece *piece = NULL;
    struct disk_sender_disk asked = disk;
    const struct extents_disk copy = standby_disk(0, SIZE);
    uint64_t changed = 0;
    int pair[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
    read.offset = any_offset();
    read.end = any_offset();
    read.sums = (ProtobufCBinaryData){standby_random(3) * EXTENTS_SUM_SIZE + (standby_random(10) == 0), sums};
    asked.base.fd = standby_random(2) == 0 ? disk.base.fd : -1;
    send_spoiled(pair[1], &read);
    CHECK(shutdown(pair[1], SHUT_WR) == 0);
    standby_serve(pair[0], &asked);
    CHECK(close(pair[0]) == 0);
    if (wan_link_read(pair[1], &drover__standby_piece__descriptor, EXTENTS_PIECE_BYTES, &piece) == 0 &&
        piece->data.len > 0) {
        size_t size = ZSTD_decompress(runs, sizeof(runs), piece->data.data, piece->data.len);
        CHECK(!ZSTD_isError(size) && extents_write(runs, size, &copy, 0, piece->end, &changed) == 0 &&
              changed <= piece->end);
        CHECK(extents_read(&copy, piece->end - changed, sent, changed) == 0);
        CHECK(extents_read(&disk.now, piece->end - changed, there, changed) == 0 && memcmp(sent, there, changed) == 0);
    }
    CHECK((close(copy.fd) | close(pair[1])) == 0);
    return changed > 0;
}

static int note_verified(void *owner, uint64_t offset, uint64_t bytes)
{
    CHECK(offset <= SIZE && bytes > 0);
    *(bool *)owner = true;
    return 0;
}

static void send_raw(int line, Drover__StandbyPiece piece, const uint8_t data[BLOCK])
{
    Drover__RawExtent extents[2], *list[] = {&extents[0], &extents[1]};
    for (size_t i = 0; i < 2; i++) {
        drover__raw_extent__init(list[i]);
        extents[i].offset = standby_random(8) == 0 ? any_offset() : piece.end - BLOCK + i * BLOCK / 2;
        extents[i].bytes = (uint32_t)(standby_random(8) == 0 ? any_offset() : BLOCK / 2);
        extents[i].zeros = standby_random(8) == 0;
    }
    piece.raw_extents = list;
    piece.n_raw_extents = 2;
    piece.data.len = standby_random(8) == 0 ? piece.data.len : 0;
    send_spoiled(line, &piece);
    CHECK(write(line, data, BLOCK) == BLOCK);
}

/* A batch of a replica move counts only if the copy equals the source in its ranges. Nothing outside the disk is written. */
static bool fuzz_batch(void)
{
    static struct extents runs;
    static uint8_t packed[2 * SIZE], data[BLOCK];
    const struct extents_disk copy = standby_disk(HEAD, SIZE), head = {copy.fd, 0, HEAD}, zeros = {-1, 0, HEAD};
    uint64_t offset = standby_random(SIZE / BLOCK) * BLOCK,
             bounds[] = {offset, offset + BLOCK, any_offset(), any_offset()};
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    Drover__StandbyPiece piece = DROVER__STANDBY_PIECE__INIT;
    bool verified = false;
    struct error err = {0};
    int pair[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
    memset(data, 7, sizeof(data));
    sums.bounds = bounds;
    sums.n_bounds = standby_random(2) == 0 ? 2 : 1 + standby_random(4);
    sums.crc32c = standby_random(2) == 0;
    sums.crc = sums.crc32c ? crc32c_pick()(0, data, sizeof(data)) : (uint32_t)crc32(0, data, sizeof(data));
    send_spoiled(pair[1], &sums);
    bool damaged = standby_random(4) == 0;
    data[0] ^= damaged;
    runs.size = 0;
    CHECK(extents_add(&runs, offset, data, BLOCK));
    piece.end = offset + BLOCK;
    piece.data = (ProtobufCBinaryData){ZSTD_compress(packed, sizeof(packed), runs.data, runs.size, 1), packed};
    if (standby_random(2) == 0) {
        send_spoiled(pair[1], &piece);
    } else {
        send_raw(pair[1], piece, data);
    }
    sums.n_bounds = 0;
    sums.crc = 0;
    CHECK(wan_link_send(pair[1], &sums) == 0 && shutdown(pair[1], SHUT_WR) == 0);
    struct seed_batch_target target = {.channel = &(struct channel){.fd = pair[0]},
                                       .disk = copy,
                                       .direct_fd = -1,
                                       .verified = note_verified,
                                       .owner = &verified};
    int rv = seed_batch_receive(&target, 0, &err);
    CHECK((!verified || !damaged) && (rv == 0 || err.text[0] != '\0'));
    CHECK(standby_disks_alike(&head, &zeros) && lseek(copy.fd, 0, SEEK_END) == HEAD + SIZE);
    CHECK((close(copy.fd) | close(pair[0]) | close(pair[1])) == 0);
    return rv == 0;
}

/* Whatever another host answers, a repair changes no sector that this host can read. */
static bool fuzz_repair(void)
{
    static struct repair_chunk own, theirs;
    static uint8_t data[BLOCK], packed[2 * BLOCK];
    const Drover__RepairView view = {.size_bytes = SIZE, .source_equal = true};
    Drover__BlockAnswer sent = DROVER__BLOCK_ANSWER__INIT;
    memset(data + LOST_SECTOR_BYTES, 7, BLOCK - LOST_SECTOR_BYTES);
    sent.data = (ProtobufCBinaryData){BLOCK - (standby_random(8) == 0), data};
    sent.unreadable = (ProtobufCBinaryData){BLOCK / LOST_SECTOR_BYTES + (standby_random(8) == 0), data};
    CLEANUP(wan_link_free)
    Drover__BlockAnswer *answer =
        drover__block_answer__unpack(NULL, spoil(packed, drover__block_answer__pack(&sent, packed)), packed);
    repair_chunk_init(&own, 0, BLOCK);
    repair_chunk_init(&theirs, 0, BLOCK);
    own.unreadable[0] = 1;
    bool repaired = answer != NULL && repair_chunk_decode(&theirs, answer) == 0 &&
                    repair_chunk_fill(&own, &theirs, &view) == REPAIR_OUTCOME_REWRITE;
    CHECK(file_is_zero(own.data + LOST_SECTOR_BYTES, BLOCK - LOST_SECTOR_BYTES));
    return repaired;
}

static bool fuzz_waiting_requests(void)
{
    char text[BLOCK] = "epoch\tsector\tsize\trw\n0x3\t81920\t8\tR\t12004\n10000\t0\t34359738360\t8\tW\t9\n";
    uint64_t offsets[REPAIR_SEARCH_MAX];
    text[spoil((uint8_t *)text, strlen(text))] = '\0';
    size_t count = drbd_debug_parse_waiting(text, offsets);
    for (size_t i = 0; i < count; i++) {
        CHECK(offsets[i] <= INT64_MAX / 2);
    }
    return count == 2;
}

static bool fuzz_kernel_line(void)
{
    char lines[][64] = {"block drbd10000: read: error=7 s=99999999999999s",
                        "block drbd10000: local READ IO error sector 8+8"};
    char *line = lines[standby_random(2)];
    uint64_t offset = 0;
    line[spoil((uint8_t *)line, strlen(line))] = '\0';
    bool found = repair_search_parse(line, 10000, &offset);
    CHECK(offset <= INT64_MAX / 2 && (found || offset == 0));
    return found;
}

static void spoil_node(const struct thin_trees *trees)
{
    uint64_t block = standby_random(trees->free);
    uint64_t word = standby_random(2) == 0 ? standby_random(trees->free) : UINT64_MAX >> standby_random(64);
    const uint64_t places[] = {4 * standby_random(8), 32 + 8 * standby_random(5),
                               32 + 8 * (THIN_TREES_ENTRIES + standby_random(5)), 320 + 16 * standby_random(2)};
    size_t size = 4 + 4 * standby_random(2);
    CHECK(pwrite(trees->fd, &word, size, (off_t)(block * THIN_TREES_BLOCK + places[standby_random(4)])) ==
          (ssize_t)size);
    thin_trees_seal(trees, block);
}

/* Of sound trees exactly what was written is found. Of others: an end, and ranges in their order. */
static bool fuzz_thin_map(void)
{
    CLEANUP(cleanup_fd) int fd = standby_disk(0, 0).fd;
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    struct thin_trees trees = thin_trees_format(fd);
    bool written[2 * CHUNKS] = {false}, sound = standby_random(3) == 0;
    uint64_t count = 1 + standby_random(CHUNKS), left = 0;
    thin_trees_name(&trees, 1, thin_trees_build(&trees, count, 3 + (unsigned)standby_random(20)));
    uint64_t root = thin_trees_snapshot(&trees, 1);
    for (uint64_t i = standby_random(6); i > 0; i--) {
        uint64_t chunk = standby_random(2 * count);
        root = thin_trees_put(&trees, root, chunk, chunk < count && i % 2 == 0 ? THIN_TREES_HOLE : 2 * count + i);
        left += !written[chunk];
        written[chunk] = true;
    }
    thin_trees_name(&trees, 2, root);
    thin_trees_age(&trees, (uint32_t)count, 2);
    for (uint64_t i = sound ? 0 : 1 + standby_random(8); i > 0; i--) {
        spoil_node(&trees);
    }
    struct thin_counters counters = {0};
    int counted = thin_map_counters(fd, &counters);
    CHECK(sound ? counters.time == count && counters.highest_id == 2 : counted == 0 || counted == DROVER_EMALFORMED);
    CLEANUP(thin_ids_done) struct thin_ids owners = {0};
    int owned = thin_map_owners(&(struct thin_map){.fd = fd}, (struct byte_range){0, 1}, &owners);
    CHECK(sound ? owned == 0 && owners.count == 2u - written[0] : owned == 0 || owned == DROVER_EMALFORMED);
    /* The details count no chunk, which is right only for an empty volume. */
    int listed = thin_map_allocated(&(struct thin_map){.fd = fd}, 2, &ranges);
    CHECK(!sound || (listed == 0) == (ranges.count == 0));
    ranges.count = 0;
    uint64_t one = 1 + standby_random(2);
    int rv = thin_map_compare(&(struct thin_map){.fd = fd}, one,
                              sound || standby_random(3) != 0 ? 3 - one : THIN_MAP_NONE, &ranges);
    for (size_t i = 0; rv == 0 && i < ranges.count; i++) {
        CHECK(ranges.at[i].begin < ranges.at[i].end && (i == 0 || ranges.at[i - 1].end < ranges.at[i].begin));
        for (uint64_t at = ranges.at[i].begin; sound && at < ranges.at[i].end; at += THIN_TREES_CHUNK, left--) {
            CHECK(at / THIN_TREES_CHUNK < 2 * count && written[at / THIN_TREES_CHUNK]);
        }
    }
    CHECK(sound ? rv == 0 && left == 0 : rv == 0 || rv == DROVER_EMALFORMED || rv == DROVER_ENOTFOUND);
    return rv == 0;
}

/* One disk in one file. */
static struct {
    char folder[32], key[sizeof(STANDBY_KEY)], path[64];
    Drover__SiteView site;
    struct offline_seed_item item;
    uint8_t data[2 * SIZE];
    ssize_t size;
    int fd;
} carried = {.folder = "/tmp/drover-carried-XXXXXX", .key = STANDBY_KEY, .site = DROVER__SITE_VIEW__INIT};

static const char *carried_path(const char *name)
{
    char path[sizeof(carried.path)];
    (void)snprintf(path, sizeof(path), "%s/drover-standby/%.16s", carried.folder, name);
    return memcpy(carried.path, path, sizeof(path));
}

/* It is loaded if, and only if, it is as it was written. */
static bool fuzz_carried(void)
{
    static uint8_t data[sizeof(carried.data)];
    CLEANUP(wan_link_close) struct wan_link line = WAN_LINK_NONE;
    struct disk_receiver_order order = {.size = SIZE};
    const struct extents_disk copy = standby_disk(0, SIZE);
    ssize_t size = (ssize_t)spoil(memcpy(data, carried.data, sizeof(data)), (size_t)carried.size);
    bool sound = size == carried.size && memcmp(data, carried.data, sizeof(data)) == 0;
    CHECK(pwrite(carried.fd, data, (size_t)size, 0) == size && ftruncate(carried.fd, size) == 0);
    CHECK(offline_seed_open(&carried.item, &line) == 0);
    disk_receiver_run(line.fd, copy.fd, &order);
    CHECK(sound ? order.done == SIZE && standby_disks_alike(&copy, &disk.now)
                : strstr(order.problem, "damaged") != NULL);
    CHECK(close(copy.fd) == 0);
    return sound;
}

/* Whatever passes for an address comes through a token. A token that is read is the one that was written. */
static bool fuzz_token(void)
{
    struct site_token token = {.key = STANDBY_KEY}, read = {.count = 0};
    char addresses[] = "office.example.org, [2001:db8::1]:99,10.0.0.2:7402", text[SITE_TOKEN_SIZE];
    struct error err = {0};
    addresses[spoil((uint8_t *)addresses, sizeof(addresses) - 1)] = '\0';
    if (site_token_addresses(&token, addresses, 7402, &err) != 0 || token.count == 0) {
        return false;
    }
    site_token_write(&token, text);
    CHECK(site_token_read(text, &read, &err) == 0);
    text[spoil((uint8_t *)text, strlen(text))] = '\0';
    int rv = site_token_read(text, &read, &err);
    CHECK(rv == 0 ? strcmp(read.key, token.key) == 0 && read.count == token.count : err.text[0] != '\0');
    for (size_t i = 0; rv == 0 && i < read.count; i++) {
        CHECK(strcasecmp(read.addresses[i], token.addresses[i]) == 0);
    }
    return rv == 0;
}

static void begin(void)
{
    struct error err = {0};
    const struct extents_disk volume = standby_disk(0, all.end);
    standby_disk_fill(&volume, 0, volume.size);
    disk.now = (struct extents_disk){volume.fd, HEAD, SIZE};
    disk.base = standby_disk(HEAD, SIZE / 2);
    carried.site.key = carried.key;
    carried.item =
        (struct offline_seed_item){.site = &carried.site, .folder = mkdtemp(carried.folder), .id = "v", .size = SIZE};
    CLEANUP(wan_link_close) struct wan_link line = standby_sender(&disk);
    CHECK(carried.item.folder != NULL &&
          offline_seed_write(&carried.item, line.fd, OFFLINE_SEED_FILE_BYTES, &err) == 0);
    carried.fd = open(carried_path("v.1"), O_RDWR | O_CLOEXEC);
    carried.size = read(carried.fd, carried.data, sizeof(carried.data));
    CHECK(carried.size > (ssize_t)SIZE);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        bool (*run)(void);
        unsigned long times; /* in ten rounds */
    } kinds[] = {{"pieces", fuzz_pieces, 30},
                 {"reads", fuzz_read, 30},
                 {"batches", fuzz_batch, 30},
                 {"pools", fuzz_thin_map, 20},
                 {"carried files", fuzz_carried, 2},
                 {"tokens", fuzz_token, 200},
                 {"repairs", fuzz_repair, 50},
                 {"kernel lines", fuzz_kernel_line, 200},
                 {"waiting requests", fuzz_waiting_requests, 200}};
    unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : COUNT_DEFAULT;
    standby_seed(argc > 2 ? strtoull(argv[2], NULL, 10) : 1);
    begin();
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        unsigned long taken = 0, times = count * kinds[i].times / 10;
        for (unsigned long k = 0; k < times; k++) {
            taken += kinds[i].run();
        }
        (void)printf("%lu %s: %lu were taken\n", times, kinds[i].name, taken);
        CHECK(times < 100 || (taken > 0 && taken < times)); /* else it tests nothing */
    }
    return unlink(carried_path("v.1")) != 0 || unlink(carried_path("v.whole")) != 0 || rmdir(carried_path("")) != 0 ||
           rmdir(carried.folder) != 0;
}
