/* SPDX-License-Identifier: Apache-2.0 */
/*
 * For tests/bench/standby.py. Prints one JSON object for each round, or volume.
 *
 *   standby line hourload|data WRITES SPAN_KIB MBIT...
 *       Ten disks in memory. For each MBIT (0: any) a round: WRITES to each, at places as hourload.c takes them; then all ten versions
 *       go at once through the real sender, tunnels and taker. hourload's blocks are nearly zeros; `data` compresses to half.
 *   standby map FILE WRITES SPAN_KIB
 *       FILE is a pool's bookkeeping with volumes 1 to 3. Makes 1 a full TB, and 2 and 3 its snapshots after WRITES: those of 2 within
 *       the span, those of 3 as many chunks, all over the volume.
 */
#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <zstd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "standby/sandbox.h"
#include "storage/lvm/thin_map.h"
#include "tests/unit/standby/standby_fixture.h"
#include "tests/unit/storage/thin_trees.h"

#define VOLUMES     10u
#define CHUNK       THIN_TREES_CHUNK
#define EACH        (THIN_TREES_ENTRIES - 1)      /* in a node: the tree is as small as it can be */
#define TB_CHUNKS   (UINT64_C(243) * EACH * EACH) /* whole nodes: thin_delta refuses those that are nearly empty */
#define TOOL_BLOCKS 1024u                         /* that thin_restore has used, at most */

struct volume {
    struct disk_sender_disk disk;
    struct extents_disk copy;
    struct byte_ranges ranges;
    uint8_t block[EXTENTS_BLOCK];
};

struct round {
    uint64_t changed_bytes, zstd_bytes, zstd_ns, line_bytes;
};

static char key[] = STANDBY_KEY;

static void write_as_a_guest(struct volume *volume, bool data, uint64_t writes)
{
    bool *written = calloc(volume->copy.size / CHUNK, sizeof(*written));
    CHECK(written != NULL);
    for (uint64_t i = 0; i < writes; i++) {
        uint64_t at = standby_random(volume->copy.size / EXTENTS_BLOCK) * EXTENTS_BLOCK;
        volume->block[i % EXTENTS_BLOCK]++;
        for (size_t k = 0; data && k < EXTENTS_BLOCK; k += sizeof(uint32_t)) {
            memcpy(volume->block + k, &(uint32_t){(uint32_t)standby_random(UINT64_C(1) << 32) & 0x0f0f0f0fu},
                   sizeof(uint32_t));
        }
        CHECK(pwrite(volume->disk.now.fd, volume->block, EXTENTS_BLOCK, (off_t)at) == EXTENTS_BLOCK);
        written[at / CHUNK] = true;
    }
    volume->ranges.count = 0;
    for (uint64_t at = 0; at < volume->copy.size; at += CHUNK) {
        CHECK(!written[at / CHUNK] || byte_ranges_add(&volume->ranges, at, at + CHUNK) == 0);
    }
    free(written);
}

/* The peer: the blocks that differ, one behind the other and without their places, as the program zstd packs them. */
static void pack_changes(const struct volume *volume, struct round *round)
{
    CLEANUP(buffer_done) struct buffer blocks = {0};
    CLEANUP(buffer_done) struct buffer packed = {0};
    for (uint64_t at = 0; at < volume->copy.size; at += EXTENTS_BLOCK) {
        uint8_t now[EXTENTS_BLOCK], base[EXTENTS_BLOCK];
        CHECK(extents_read(&volume->disk.now, at, now, EXTENTS_BLOCK) == 0 &&
              extents_read(&volume->disk.base, at, base, EXTENTS_BLOCK) == 0);
        CHECK(memcmp(now, base, EXTENTS_BLOCK) == 0 || buffer_append(&blocks, now, EXTENTS_BLOCK) == 0);
    }
    CHECK(buffer_reserve(&packed, ZSTD_compressBound(blocks.size)) == 0);
    clock_t began = clock();
    size_t size =
        ZSTD_compress(packed.data, ZSTD_compressBound(blocks.size), blocks.data, blocks.size, ZSTD_CLEVEL_DEFAULT);
    CHECK(!ZSTD_isError(size));
    round->zstd_ns += (uint64_t)(clock() - began) * (NS_PER_S / CLOCKS_PER_SEC);
    round->changed_bytes += blocks.size;
    round->zstd_bytes += size;
}

/* Counts what TCP has carried both ways, with TLS and its handshake. */
static void be_first_site(const struct volume *volume, int listener, struct round *round)
{
    Drover__SiteView site = DROVER__SITE_VIEW__INIT;
    Drover__StandbyHello *hello = NULL;
    struct wan_link line = WAN_LINK_NONE;
    struct wan_link_pace pace;
    struct tcp_info counts;
    socklen_t size = sizeof(counts);
    int wire = accept(listener, NULL, NULL);
    site.key = key;
    CHECK(wan_link_pace_make(&pace) == 0 && wan_link_accept(&site, dup(wire), &pace, &line) == 0);
    CHECK(wan_link_read(line.fd, &drover__standby_hello__descriptor, WAN_LINK_SMALL_BYTES, &hello) == 0);
    standby_serve(line.fd, &volume->disk);
    wan_link_close(&line);
    CHECK(getsockopt(wire, IPPROTO_TCP, TCP_INFO, &counts, &size) == 0);
    __atomic_add_fetch(&round->line_bytes, counts.tcpi_bytes_acked + counts.tcpi_bytes_received, __ATOMIC_RELAXED);
}

static void be_second_site(const struct volume *volume, const char *address, const struct wan_link_pace *pace)
{
    const Drover__StandbyHello hello = DROVER__STANDBY_HELLO__INIT;
    Drover__SiteView site = DROVER__SITE_VIEW__INIT;
    struct wan_link line = WAN_LINK_NONE;
    struct error err = {0};
    int order_fd = -1;
    struct disk_receiver_order *order = sandbox_share(sizeof(*order), &order_fd);
    site.key = key;
    CHECK(order != NULL && wan_link_dial(&site, address, pace, &hello, &line, &err) == 0);
    *order = (struct disk_receiver_order){.place = 1, .size = volume->copy.size};
    pid_t pid = sandbox_start("take", (const int[]){line.fd, volume->copy.fd, order_fd});
    CHECK(waitpid(pid, NULL, 0) == pid && order->done == order->size);
    wan_link_close(&line);
}

/* Adds the microseconds of processor that each site took. */
static void send_all(const struct volume *volumes, const struct wan_link_pace *pace, struct round *round,
                     long *processor_us)
{
    pid_t pids[2 * VOLUMES];
    for (size_t i = 0; i < VOLUMES; i++) {
        char address[32];
        CLEANUP(cleanup_fd) int listener = standby_listen(address);
        for (size_t site = 0; site < 2; site++) {
            pid_t pid = pids[2 * i + site] = fork();
            if (pid == 0) {
                site == 0 ? be_first_site(&volumes[i], listener, round) : be_second_site(&volumes[i], address, pace);
                _exit(0);
            }
        }
    }
    for (size_t i = 0; i < sizeof(pids) / sizeof(pids[0]); i++) {
        struct rusage used;
        int status = -1;
        CHECK(pids[i] > 0 && wait4(pids[i], &status, 0, &used) == pids[i] && status == 0);
        processor_us[i % 2] +=
            (used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1000000 + used.ru_utime.tv_usec + used.ru_stime.tv_usec;
    }
}

static void measure_line(bool data, uint64_t writes, uint64_t span, char **mbits)
{
    static struct volume volumes[VOLUMES];
    struct wan_link_pace pace;
    int fd = -1;
    struct round *round = sandbox_share(sizeof(*round), &fd);
    CHECK(round != NULL && wan_link_pace_make(&pace) == 0);
    for (struct volume *volume = volumes; volume < volumes + VOLUMES; volume++) {
        volume->copy = standby_disk(0, span);
        standby_disk_fill(&volume->copy, 0, span);
        volume->disk = (struct disk_sender_disk){
            .now = standby_disk_copy(&volume->copy, span), .base = {.fd = -1}, .ranges = &volume->ranges};
    }
    for (; *mbits != NULL; mbits++) {
        long processor_us[2] = {0};
        *round = (struct round){0};
        for (struct volume *volume = volumes; volume < volumes + VOLUMES; volume++) {
            cleanup_fd(&volume->disk.base.fd);
            volume->disk.base = standby_disk_copy(&volume->disk.now, span);
            write_as_a_guest(volume, data, writes);
            pack_changes(volume, round);
        }
        uint64_t mbit = strtoull(*mbits, NULL, 10), began_ns = clock_now_ns();
        *pace.pace = (struct tunnel_pace){.rate = mbit * 1000000 / 8, .free_ns = began_ns};
        send_all(volumes, &pace, round, processor_us);
        (void)printf("{\"mbit\": %" PRIu64 ", \"took_us\": %" PRIu64 ", \"changed_bytes\": %" PRIu64
                     ", \"line_bytes\": %" PRIu64 ", \"zstd_bytes\": %" PRIu64 ", \"zstd_us\": %" PRIu64
                     ", \"first_us\": %ld, \"second_us\": %ld}\n",
                     mbit, (clock_now_ns() - began_ns) / 1000, round->changed_bytes, round->line_bytes,
                     round->zstd_bytes, round->zstd_ns / 1000, processor_us[0], processor_us[1]);
        CHECK(fflush(stdout) == 0);
        for (size_t i = 0; i < VOLUMES; i++) {
            CHECK(standby_disks_alike(&volumes[i].disk.now, &volumes[i].copy));
        }
    }
}

static uint64_t compare(const char *path, uint64_t one, uint64_t other)
{
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    uint64_t chunks = 0;
    CHECK(thin_map_compare(&(struct thin_map){.fd = fd}, one, other, &ranges) == 0);
    for (size_t i = 0; i < ranges.count; i++) {
        chunks += (ranges.at[i].end - ranges.at[i].begin) / CHUNK;
    }
    (void)printf("{\"chunks\": %" PRIu64 ", \"read_bytes\": %" PRIu64 "}\n", chunks, ranges.read_bytes);
    return chunks;
}

static void measure_map(const char *path, uint64_t writes, uint64_t span)
{
    struct thin_trees trees = {.fd = open(path, O_RDWR | O_CLOEXEC), .free = TOOL_BLOCKS};
    thin_trees_name(&trees, 1, thin_trees_build(&trees, TB_CHUNKS, EACH));
    for (uint64_t volume = 2; volume <= 3; volume++) {
        uint64_t root = thin_trees_snapshot(&trees, 1);
        for (uint64_t i = 0; i < writes; i++) {
            uint64_t chunk = volume == 2 ? TB_CHUNKS / 2 + standby_random(span / CHUNK) : standby_random(TB_CHUNKS);
            root = thin_trees_put(&trees, root, chunk, volume * TB_CHUNKS + i);
        }
        thin_trees_name(&trees, volume, root);
        writes = compare(path, volume, 1);
    }
    (void)compare(path, 1, THIN_MAP_NONE);
    CHECK(close(trees.fd) == 0);
}

int main(int count, char **words)
{
    standby_be_sandbox(count, words);
    if (count < 5) {
        errx(2, "usage: see the head of tests/bench/standby.c");
    }
    uint64_t writes = strtoull(words[3], NULL, 10), span = strtoull(words[4], NULL, 10) * 1024 / CHUNK * CHUNK;
    if (strcmp(words[1], "map") == 0) {
        measure_map(words[2], writes, span);
    } else {
        measure_line(strcmp(words[2], "data") == 0, writes, span, words + 5);
    }
    return 0;
}
