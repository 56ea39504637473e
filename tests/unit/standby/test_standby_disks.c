/* SPDX-License-Identifier: Apache-2.0 */
/* The sender against the taker, on files and over a pair of sockets. */
#include <assert.h>
#include <endian.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/replica/lost_sector.h"
#include "consensus/commands/standby/recovery_point_lost.h"
#include "standby/send.h"
#include "storage/disk/disk_task.h"
#include "storage/volume.h"
#include "tests/unit/standby/standby_fixture.h"
#include "tests/unit/support/unit.h"

#define MIB   (UINT64_C(1) << 20)
#define BLOCK ((uint64_t)EXTENTS_BLOCK)
#define CHUNK (16 * BLOCK)
#define HEAD  (4 * MIB)

enum way { WHOLE, BY_BASE, BY_SUMS };

struct sites {
    struct extents_disk base, now, copy;
    struct byte_ranges ranges;
    struct disk_sender_disk disk;
    struct disk_receiver_order order;
};

static void sites_done(struct sites *sites)
{
    cleanup_fd(&sites->base.fd);
    cleanup_fd(&sites->now.fd);
    cleanup_fd(&sites->copy.fd);
    byte_ranges_done(&sites->ranges);
}

/* Both sites have the base, of which `filled` bytes are written. The disk has `size` now. */
static void sites_init(struct sites *sites, enum way way, uint64_t filled, uint64_t size)
{
    *sites = (struct sites){.base = standby_disk(HEAD, filled)};
    standby_disk_fill(&sites->base, 0, filled);
    sites->now = standby_disk_copy(&sites->base, size);
    sites->copy = way == WHOLE ? standby_disk(HEAD, size) : standby_disk_copy(&sites->base, size);
    sites->disk = (struct disk_sender_disk){.now = sites->now,
                                            .base = way == BY_BASE ? sites->base : (struct extents_disk){.fd = -1},
                                            .ranges = &sites->ranges};
    sites->order = (struct disk_receiver_order){.place = 1, .sums = way == BY_SUMS, .head = HEAD, .size = size};
    assert_int_equal(byte_ranges_add(&sites->ranges, 0, way == BY_BASE ? CHUNK : HEAD + filled), 0);
}

/* As the pool tells it: in whole chunks. In the order of the disk. */
static void note(struct sites *sites, uint64_t offset, uint64_t size)
{
    uint64_t end = (HEAD + offset + size + CHUNK - 1) / CHUNK * CHUNK;
    assert_int_equal(byte_ranges_add(&sites->ranges, (HEAD + offset) / CHUNK * CHUNK, end), 0);
}

static void change(struct sites *sites, uint64_t offset, uint64_t size)
{
    standby_disk_fill(&sites->now, offset, size);
    note(sites, offset, size);
}

static void take(struct sites *sites, struct wan_link line)
{
    sites->order.problem[0] = '\0';
    disk_receiver_run(line.fd, sites->copy.fd, &sites->order);
    wan_link_close(&line);
}

/* Nothing was written before the disk, or behind it. */
static void assert_inside(const struct sites *sites)
{
    const struct extents_disk head = {sites->copy.fd, 0, HEAD}, zeros = {-1, 0, HEAD};
    assert_true(standby_disks_alike(&head, &zeros));
    assert_int_equal(lseek(sites->copy.fd, 0, SEEK_END), HEAD + sites->copy.size);
}

static void assert_arrives(struct sites *sites)
{
    take(sites, standby_sender(&sites->disk));
    assert_string_equal(sites->order.problem, "");
    assert_int_equal(sites->order.done, sites->now.size);
    assert_true(standby_disks_alike(&sites->now, &sites->copy));
    assert_inside(sites);
}

static void test_by_a_base_only_blocks_that_differ_are_sent(void **state)
{
    CLEANUP(sites_done) struct sites sites;
    sites_init(&sites, BY_BASE, 3 * MIB, 3 * MIB);
    change(&sites, 0, 1);
    note(&sites, 5 * CHUNK, CHUNK); /* written with what it had */
    change(&sites, MIB - 1, 2);
    change(&sites, 3 * MIB - 1, 1);
    note(&sites, 3 * MIB, MIB); /* the volume goes on behind the disk */
    assert_arrives(&sites);
    assert_int_equal(sites.order.changed_bytes, 4 * BLOCK);
    assert_in_range(sites.order.sent_bytes, 4 * BLOCK, 4 * BLOCK + 100);
}

/* The snapshot is removed after the first piece, and reads as zeros from then on. */
static int confirm_once(const void *owner, struct error *err)
{
    static bool is_removed;
    const struct extents_disk *disk = owner;
    if (is_removed) {
        return error_set(err, POOL_ENOVOLUME, "it is gone");
    }
    is_removed = true;
    return extents_zero(disk, 0, disk->size);
}

static void test_nothing_of_a_removed_snapshot_arrives(void **state)
{
    for (enum way way = WHOLE; way <= BY_SUMS; way++) {
        CLEANUP(sites_done) struct sites sites;
        sites_init(&sites, way, 8 * MIB, 8 * MIB);
        change(&sites, 0, 8 * MIB);
        sites.disk.now = standby_disk_copy(&sites.now, sites.now.size);
        sites.disk.confirm_reads = confirm_once;
        sites.disk.owner = &sites.disk.now;
        take(&sites, standby_sender(&sites.disk));
        assert_non_null(strstr(sites.order.problem, "it is gone"));
        assert_true(sites.order.done < sites.now.size);
        cleanup_fd(&sites.disk.now.fd);
        sites.disk.now = sites.now;
        sites.disk.confirm_reads = NULL;
        assert_arrives(&sites);
    }
}

static void test_a_disk_that_nobody_wrote_to_costs_nothing(void **state)
{
    for (enum way way = BY_BASE; way <= BY_SUMS; way++) {
        CLEANUP(sites_done) struct sites sites;
        sites_init(&sites, way, MIB, 2 * MIB);
        assert_arrives(&sites);
        assert_int_equal(sites.order.sent_bytes, 0);
    }
}

static void test_a_whole_disk_arrives_without_its_zeros(void **state)
{
    CLEANUP(sites_done) struct sites sites;
    struct stat file;
    sites_init(&sites, WHOLE, 5 * MIB, 20 * MIB);
    note(&sites, 8 * MIB, 4 * MIB);
    change(&sites, 19 * MIB, MIB);
    assert_arrives(&sites);
    assert_int_equal(sites.order.changed_bytes, 6 * MIB);
    assert_int_equal(fstat(sites.copy.fd, &file), 0);
    assert_in_range(file.st_blocks * 512, 6 * MIB, 12 * MIB); /* huge pages round it up */
}

static void test_sums_find_what_differs_at_either_site(void **state)
{
    CLEANUP(sites_done) struct sites sites;
    sites_init(&sites, BY_SUMS, MIB, EXTENTS_WINDOW + MIB + 512);
    standby_disk_fill(&sites.copy, 3 * CHUNK, 1);
    standby_disk_fill(&sites.copy, 9 * MIB, MIB); /* where the first site has nothing */
    change(&sites, EXTENTS_WINDOW - 8, 16);
    change(&sites, EXTENTS_WINDOW + MIB, 512);
    assert_arrives(&sites);
    assert_int_equal(sites.order.changed_bytes, CHUNK + 2 * BLOCK + 512);
}

static void test_what_became_zeros_arrives_in_a_few_bytes(void **state)
{
    for (enum way way = BY_BASE; way <= BY_SUMS; way++) {
        CLEANUP(sites_done) struct sites sites;
        sites_init(&sites, way, 4 * MIB, 4 * MIB);
        assert_int_equal(extents_zero(&sites.now, MIB + BLOCK, 3 * MIB - BLOCK), 0);
        note(&sites, MIB, 3 * MIB);
        assert_arrives(&sites);
        assert_in_range(sites.order.sent_bytes, 1, BLOCK + 100);
    }
}

/* Its volume had something else behind it, which is no part of the base. The new part is longer than a piece. */
static void test_a_disk_that_has_grown_from_any_size_arrives(void **state)
{
    CLEANUP(sites_done) struct sites sites;
    sites_init(&sites, BY_BASE, MIB + 512, 5 * MIB);
    standby_disk_fill(&sites.base, MIB + 512, CHUNK);
    standby_disk_fill(&sites.now, MIB + 512, 3 * MIB);
    assert_int_equal(byte_ranges_add(&sites.ranges, HEAD + MIB + 512, HEAD + 4 * MIB + 512), 0);
    assert_arrives(&sites);
}

static void test_an_image_of_any_size_arrives(void **state)
{
    const uint64_t sizes[] = {1, BLOCK - 1, BLOCK + 1, EXTENTS_BYTES - 13, EXTENTS_BYTES + 1};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        CLEANUP(sites_done) struct sites sites;
        sites_init(&sites, WHOLE, sizes[i], sizes[i]);
        assert_arrives(&sites);
    }
}

/* A line that ends after that many pieces: at once, or in the middle of the next one. */
static struct wan_link cut_line(const struct disk_sender_disk *disk, unsigned pieces, bool middle)
{
    const struct wan_link line = standby_fork_line();
    if (line.pid != 0) {
        return line;
    }
    struct buffer message = {0};
    struct pollfd ends[] = {{.fd = line.fd, .events = POLLIN}, {.fd = standby_sender(disk).fd, .events = POLLIN}};
    while (poll(ends, 2, -1) > 0) {
        size_t from = ends[0].revents == 0;
        if (wan_link_read_bytes(ends[from].fd, EXTENTS_PIECE_BYTES, &message) != 0 || (from == 1 && pieces-- == 0)) {
            break;
        }
        (void)wan_link_send_bytes(ends[1 - from].fd, message.data, message.size);
    }
    uint32_t head = htobe32((uint32_t)message.size);
    _exit(middle && (write(line.fd, &head, sizeof(head)) < 0 || write(line.fd, message.data, message.size / 2) < 0));
}

static void test_it_goes_on_wherever_the_line_was_cut(void **state)
{
    for (enum way way = WHOLE; way <= BY_SUMS; way++) {
        CLEANUP(sites_done) struct sites sites;
        unsigned cuts = 0;
        sites_init(&sites, way, CHUNK, EXTENTS_WINDOW + MIB);
        change(&sites, MIB, 5 * MIB);
        change(&sites, EXTENTS_WINDOW, CHUNK);
        for (; sites.order.done < sites.now.size; cuts++) {
            uint64_t done = sites.order.done;
            take(&sites, cut_line(&sites.disk, 0, cuts % 2 == 0));
            assert_string_equal(sites.order.problem, "the transfer was interrupted: it goes on where it was");
            assert_int_equal(sites.order.done, done);
            take(&sites, cut_line(&sites.disk, 1, cuts % 2 == 1));
            assert_true(sites.order.done > done);
        }
        assert_in_range(cuts, 3, 4);
        assert_true(standby_disks_alike(&sites.now, &sites.copy));
        assert_int_equal(sites.order.changed_bytes, 5 * MIB + (way == WHOLE ? 2 : 1) * CHUNK);
    }
}

/* After a crash the note is older than the disk. */
static void test_it_goes_on_from_before_what_was_written(void **state)
{
    for (enum way way = WHOLE; way <= BY_SUMS; way++) {
        CLEANUP(sites_done) struct sites sites;
        sites_init(&sites, way, CHUNK, 6 * MIB);
        change(&sites, MIB, 5 * MIB);
        take(&sites, cut_line(&sites.disk, 2, true));
        sites.order.done = MIB + BLOCK;
        assert_arrives(&sites);
    }
}

static struct wan_link says(const Drover__StandbyPiece *piece)
{
    const struct wan_link line = standby_fork_line();
    if (line.pid == 0) {
        struct buffer read = {0};
        _exit(wan_link_read_bytes(line.fd, WAN_LINK_SMALL_BYTES, &read) != 0 || wan_link_send(line.fd, piece) != 0);
    }
    return line;
}

struct hostile {
    uint64_t end, offset;
    uint32_t length;
    size_t size; /* of the run, with its head */
};

static void test_what_is_no_part_of_the_disk_is_refused(void **state)
{
    static uint8_t run[EXTENTS_BYTES + 1], packed[BLOCK];
    const struct hostile rows[] = {
        {4 * MIB + BLOCK, 4 * MIB, 1, 13},                     /* the piece ends behind the disk */
        {4 * MIB, 4 * MIB - 1, 2, 14},                         /* its run does */
        {4 * MIB, -BLOCK, 2 * BLOCK, 12 + 2 * BLOCK},          /* before the disk */
        {4 * MIB, 2 * MIB, UINT32_MAX, 12},                    /* zeros without end */
        {2 * MIB, 3 * MIB, 1, 13},                             /* behind its piece */
        {4 * MIB, 2 * MIB, 9, 13},                             /* shorter than it says */
        {4 * MIB, 2 * MIB, 0, 12},                             /* empty */
        {4 * MIB, 2 * MIB, 1, 11},                             /* half a head */
        {4 * MIB, MIB, EXTENTS_BYTES - 11, EXTENTS_BYTES + 1}, /* too large, when it is unpacked */
        {2 * MIB + 1, 2 * MIB, 1, 13},                         /* where it could not go on */
        {0, 0, 0, 0},                                          /* backwards */
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        CLEANUP(sites_done) struct sites sites;
        Drover__StandbyPiece piece = DROVER__STANDBY_PIECE__INIT;
        sites_init(&sites, BY_BASE, CHUNK, 4 * MIB);
        sites.order.done = MIB;
        memset(run, 1, sizeof(run));
        memcpy(run, &(uint64_t){htobe64(rows[i].offset)}, 8);
        memcpy(run + 8, &(uint32_t){htobe32(rows[i].length)}, 4);
        piece.end = rows[i].end;
        piece.data = (ProtobufCBinaryData){ZSTD_compress(packed, sizeof(packed), run, rows[i].size, 1), packed};
        take(&sites, says(&piece));
        assert_string_equal(sites.order.problem, "the other site sent invalid disk data");
        assert_int_equal(sites.order.done, MIB);
        assert_true(standby_disks_alike(&sites.now, &sites.copy));
        assert_inside(&sites);
    }
}

static void test_a_refusal_arrives_as_plain_text(void **state)
{
    CLEANUP(sites_done) struct sites sites;
    Drover__StandbyPiece piece = DROVER__STANDBY_PIECE__INIT;
    char text[] = "no\033[2J\nbase\xff";
    sites_init(&sites, BY_BASE, CHUNK, CHUNK);
    piece.problem = text;
    piece.no_base = true;
    take(&sites, says(&piece));
    assert_string_equal(sites.order.problem, "the other site reports: no?[2J?base?");
    assert_true(sites.order.no_base);
}

static void test_disks_that_fail_are_told(void **state)
{
    CLEANUP(sites_done) struct sites sites;
    sites_init(&sites, WHOLE, MIB, MIB);
    sites.order.size = 2 * MIB;
    take(&sites, standby_sender(&sites.disk));
    assert_string_equal(sites.order.problem, "the other site reports: the requested range is outside the disk");
    sites.order.size = MIB;
    (void)close(take_fd(&sites.copy.fd));
    take(&sites, standby_sender(&sites.disk));
    assert_non_null(strstr(sites.order.problem, "cannot write the recovery point: "));
    assert_int_equal(ftruncate(sites.now.fd, HEAD + CHUNK), 0);
    take(&sites, standby_sender(&sites.disk));
    assert_non_null(strstr(sites.order.problem, "the other site reports: cannot read the disk: "));
    assert_int_equal(sites.order.done, 0);
}

/* ---- a block that is lost during its transfer ------------------------------------------ */

#define LOST_AT (CHUNK + LOST_SECTOR_BYTES)

static_assert(DISK_RECEIVER_BOUNDS_MAX == 2 * RECOVERY_POINT_LOST_RANGES_MAX, "a request lists all ranges");

static struct extents_disk snapshot;

int __wrap_volume_open(const struct storage_pool *pool, const char *name, int flags, struct volume *ret_volume,
                       struct error *err);
int __wrap_volume_open(const struct storage_pool *pool, const char *name, int flags, struct volume *ret_volume,
                       struct error *err)
{
    ret_volume->fd = snapshot.fd;
    return 0;
}

void __wrap_volume_close(struct volume *volume);
void __wrap_volume_close(struct volume *volume)
{
    volume->fd = -1;
}

int __wrap_volume_compare(const struct volume *volume, const struct volume *base, uint64_t base_size,
                          struct byte_ranges *ret_ranges, struct error *err);
int __wrap_volume_compare(const struct volume *volume, const struct volume *base, uint64_t base_size,
                          struct byte_ranges *ret_ranges, struct error *err)
{
    return byte_ranges_add(ret_ranges, 0, snapshot.head + snapshot.size);
}

/* Starts a sender whose job has no lost blocks. droverd then lists `lost`, or withdraws the job (`job_count` 0). */
static struct wan_link start_sender(Drover__LostBlocks *lost, size_t job_count)
{
    Drover__BackupDisk disk = DROVER__BACKUP_DISK__INIT;
    Drover__StandbyVersion version = DROVER__STANDBY_VERSION__INIT;
    Drover__StandbyJob job = DROVER__STANDBY_JOB__INIT;
    Drover__SiteView site = DROVER__SITE_VIEW__INIT;
    Drover__StandbyView view = DROVER__STANDBY_VIEW__INIT;
    uint8_t packed[BLOCK];
    char path[64];
    disk.place = 1;
    disk.size_bytes = snapshot.size;
    disk.lost = lost;
    version.disks = (Drover__BackupDisk *[]){&disk};
    job.version = &version;
    site.jobs = (Drover__StandbyJob *[]){&job};
    site.n_jobs = job_count;
    view.sites = (Drover__SiteView *[]){&site};
    view.n_sites = version.n_disks = 1;
    CLEANUP(cleanup_fd) int fd = memfd_create("view", MFD_CLOEXEC);
    assert_true(write(fd, packed, drover__standby_view__pack(&view, packed)) > 0);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    disk.lost = NULL;
    const struct wan_link line = standby_fork_line();
    if (line.pid == 0) {
        _exit(send_version(&(struct jobs_task){&(struct jobs){.path = path}, &site, &job, NULL}, line.fd) != 0);
    }
    return line;
}

static void init_marked(struct sites *sites, enum way way)
{
    uint8_t marker[LOST_SECTOR_BYTES];
    sites_init(sites, way, CHUNK, 2 * CHUNK);
    cleanup_fd(&sites->now.fd);
    sites->now = snapshot = standby_disk(DISK_VOLUME_HEAD, 2 * CHUNK);
    lost_sector_mark(marker, LOST_AT);
    assert_int_equal(pwrite(snapshot.fd, marker, sizeof(marker), DISK_VOLUME_HEAD + LOST_AT), sizeof(marker));
}

static void assert_marker_arrives(struct sites *sites, struct wan_link line, bool arrives)
{
    uint8_t sector[LOST_SECTOR_BYTES];
    take(sites, line);
    assert_int_equal(extents_read(&sites->copy, LOST_AT, sector, sizeof(sector)), 0);
    assert_int_equal(lost_sector_is_marked(sector, LOST_AT), arrives);
    assert_int_equal(sites->order.done == sites->now.size, arrives);
    assert_int_equal(strstr(sites->order.problem, "a block was lost") == NULL, arrives);
}

static void test_a_marker_waits_for_its_record(void **state)
{
    Drover__LostRange range = DROVER__LOST_RANGE__INIT;
    Drover__LostBlocks lost = DROVER__LOST_BLOCKS__INIT;
    range.offset = LOST_AT;
    range.bytes = LOST_SECTOR_BYTES;
    lost.ranges = (Drover__LostRange *[]){&range};
    lost.n_ranges = 1;
    for (unsigned i = 0; i < 2; i++) {
        CLEANUP(sites_done) struct sites sites;
        init_marked(&sites, i == 0 ? WHOLE : BY_SUMS);
        assert_marker_arrives(&sites, start_sender(&lost, 1), false);
        assert_marker_arrives(&sites, start_sender(NULL, 0), false); /* withheld from an older site */
        sites.order.lost_bound_count = 2;
        sites.order.lost_bounds[1] = LOST_AT; /* an earlier loss */
        assert_marker_arrives(&sites, start_sender(&lost, 1), false);
        sites.order.lost_bound_count = jobs_lost_bounds(&lost, sites.order.lost_bounds);
        assert_marker_arrives(&sites, start_sender(&lost, 1), true);
        assert_true(standby_disks_alike(&sites.now, &sites.copy));
    }
}

static void test_a_marker_that_a_guest_wrote_stops_no_transfer(void **state)
{
    CLEANUP(sites_done) struct sites sites;
    init_marked(&sites, WHOLE);
    assert_marker_arrives(&sites, start_sender(NULL, 1), true);
}

static void test_a_job_file_that_is_gone_vouches_for_no_marker(void **state)
{
    Drover__StandbyVersion version = DROVER__STANDBY_VERSION__INIT;
    Drover__StandbyJob job = DROVER__STANDBY_JOB__INIT;
    Drover__SiteView site = DROVER__SITE_VIEW__INIT;
    Drover__StandbyView view = DROVER__STANDBY_VIEW__INIT;
    uint8_t packed[BLOCK];
    char path[] = "/tmp/drover-jobs-XXXXXX";
    job.version = &version;
    site.jobs = (Drover__StandbyJob *[]){&job};
    view.sites = (Drover__SiteView *[]){&site};
    view.n_sites = site.n_jobs = 1;
    CLEANUP(cleanup_fd) int fd = mkstemp(path);
    assert_true(write(fd, packed, drover__standby_view__pack(&view, packed)) > 0);
    const struct jobs_task task = {&(struct jobs){.path = path}, &site, &job, NULL};
    assert_non_null(jobs_latest(&task));
    assert_int_equal(unlink(path), 0);
    assert_null(jobs_latest(&task));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_by_a_base_only_blocks_that_differ_are_sent),
        cmocka_unit_test(test_nothing_of_a_removed_snapshot_arrives),
        cmocka_unit_test(test_a_disk_that_nobody_wrote_to_costs_nothing),
        cmocka_unit_test(test_a_whole_disk_arrives_without_its_zeros),
        cmocka_unit_test(test_sums_find_what_differs_at_either_site),
        cmocka_unit_test(test_what_became_zeros_arrives_in_a_few_bytes),
        cmocka_unit_test(test_a_disk_that_has_grown_from_any_size_arrives),
        cmocka_unit_test(test_an_image_of_any_size_arrives),
        cmocka_unit_test(test_it_goes_on_wherever_the_line_was_cut),
        cmocka_unit_test(test_it_goes_on_from_before_what_was_written),
        cmocka_unit_test(test_what_is_no_part_of_the_disk_is_refused),
        cmocka_unit_test(test_a_refusal_arrives_as_plain_text),
        cmocka_unit_test(test_disks_that_fail_are_told),
        cmocka_unit_test(test_a_marker_waits_for_its_record),
        cmocka_unit_test(test_a_marker_that_a_guest_wrote_stops_no_transfer),
        cmocka_unit_test(test_a_job_file_that_is_gone_vouches_for_no_marker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
