/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Memory of the host: memfd, huge pages, anonymous.
 *
 * Anonymous memory instead of a memfd doubles a migration's CPU time on nested hosts. shmem_enabled is "advise",
 * because "always" slows startup.
 */
#include "vmm/memory/ram_backing.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/falloc.h>
#include <linux/mempolicy.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"

#define MIB              (UINT64_C(1) << 20)
#define PAGE_BYTES       4096u
#define POPULATE_THREADS 8u
#define POPULATE_BYTES   (64 * MIB) /* a thread's least part */
#define POPULATE_STEP    (1024 * MIB)
#define VACATE_TRIES     200u
#define VACATE_WAIT_US   1000u

#ifndef MFD_HUGE_2MB
#define MFD_HUGE_2MB (21u << 26)
#endif
#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_WRITE 23
#endif

#define PAGEMAP_SWAPPED (UINT64_C(1) << 62)
#define PAGEMAP_PRESENT (UINT64_C(1) << 63)

/* ---- making ------------------------------------------------------------------------ */

static uint64_t number_read(const char *path)
{
    uint64_t number = 0;
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return 0;
    }
    if (fscanf(file, "%" SCNu64, &number) != 1) {
        number = 0;
    }
    (void)fclose(file); /* only read */
    return number;
}

#define HUGE_FOLDER "/sys/kernel/mm/hugepages/hugepages-2048kB/"

static int huge_refuse(uint64_t size_bytes, struct error *err)
{
    uint64_t free_pages = number_read(HUGE_FOLDER "free_hugepages");
    uint64_t taken = number_read(HUGE_FOLDER "resv_hugepages");
    return error_set(err, DROVER_ELIMIT,
                     "--huge-pages: %" PRIu64 " MiB need %" PRIu64 " huge pages of 2 MiB, but this host has "
                     "%" PRIu64 " available: reserve more in /proc/sys/vm/nr_hugepages, or omit --huge-pages",
                     size_bytes / MIB, size_bytes / RAM_BACKING_HUGE_BYTES,
                     free_pages > taken ? free_pages - taken : 0);
}

/* A place of the address space whose start suits huge pages; the caller maps over it. */
static uint8_t *place_reserve(uint64_t size_bytes)
{
    uint64_t whole = size_bytes + RAM_BACKING_HUGE_BYTES;
    uint8_t *place =
        mmap(NULL, whole, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (place == MAP_FAILED) {
        return NULL;
    }
    uint64_t ahead = -(uintptr_t)place % RAM_BACKING_HUGE_BYTES;
    /* What lies around it; both fail only for ranges that were never mapped. */
    if (ahead > 0) {
        (void)munmap(place, ahead);
    }
    if (ahead < RAM_BACKING_HUGE_BYTES) {
        (void)munmap(place + ahead + size_bytes, RAM_BACKING_HUGE_BYTES - ahead);
    }
    return place + ahead;
}

static bool shared_has_huge_pages(void)
{
    char policy[128] = "";
    CLEANUP(cleanup_fd) int fd = open("/sys/kernel/mm/transparent_hugepage/shmem_enabled", O_RDONLY | O_CLOEXEC);
    return fd >= 0 && read(fd, policy, sizeof(policy) - 1) > 0 && strstr(policy, "[never]") == NULL &&
           strstr(policy, "[deny]") == NULL;
}

/* Before Linux 6.4, collapse_file() puts the new huge page into the file before it has copied the data. Until then
 * the page is locked and not up to date, which SEEK_DATA takes for a hole. */
static bool kernel_shows_false_holes(void)
{
    struct utsname kernel;
    return uname(&kernel) != 0 || strverscmp(kernel.release, "6.4") < 0;
}

static int file_make(struct ram_backing *backing)
{
    if (backing->kind == RAM_BACKING_PRIVATE) {
        return 0;
    }
    unsigned flags = MFD_CLOEXEC | MFD_ALLOW_SEALING;
    if (backing->kind == RAM_BACKING_HUGE) {
        flags |= MFD_HUGETLB | MFD_HUGE_2MB;
    }
    backing->fd = memfd_create("guest-ram", flags);
    if (backing->fd < 0) {
        return -errno;
    }
    /* Whoever it is shared with can't cut it off under us. */
    return ftruncate(backing->fd, (off_t)backing->size_bytes) < 0 ||
                   fcntl(backing->fd, F_ADD_SEALS,
                         F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) < 0
               ? -errno
               : 0;
}

static int memory_map(struct ram_backing *backing)
{
    int flags = MAP_FIXED;
    switch (backing->kind) {
    case RAM_BACKING_SHARED:
        flags |= MAP_SHARED | MAP_NORESERVE;
        break;
    case RAM_BACKING_HUGE:
        /* Set aside now: one that is missing later would be a SIGBUS. */
        flags |= MAP_SHARED;
        break;
    case RAM_BACKING_PRIVATE:
        flags |= MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
        break;
    }
    uint8_t *place = place_reserve(backing->size_bytes);
    if (place == NULL) {
        return -ENOMEM;
    }
    void *mapping =
        mmap(place, backing->size_bytes, PROT_READ | PROT_WRITE, flags, backing->fd, 0);
    if (mapping == MAP_FAILED) {
        int result = -errno;
        (void)munmap(place, backing->size_bytes); /* was mapped just now */
        return result;
    }
    backing->mapping = mapping;
    return 0;
}

static int merging_begin(struct ram_backing *backing, struct error *err)
{
    if (madvise(backing->mapping, backing->size_bytes, MADV_MERGEABLE) < 0) {
        return error_set(err, DROVER_EBADINPUT,
                         "--mergeable: this host's kernel has no KSM: omit it");
    }
    backing->pagemap_fd = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    return 0; /* without it all pages count as populated */
}

int ram_backing_make(struct ram_backing *backing, enum ram_backing_kind kind,
                     uint64_t size_bytes, struct error *err)
{
    *backing = (struct ram_backing){
        .kind = kind, .fd = -1, .pagemap_fd = -1, .size_bytes = size_bytes};
    backing->has_huge_pages = kind == RAM_BACKING_SHARED && shared_has_huge_pages();
    backing->false_holes = kind == RAM_BACKING_SHARED && kernel_shows_false_holes();
    int result = file_make(backing);
    result = result < 0 ? result : memory_map(backing);
    if (result < 0 && kind == RAM_BACKING_HUGE) {
        result = huge_refuse(size_bytes, err);
    } else if (result < 0) {
        (void)error_set(err, result, "cannot allocate %" PRIu64 " MiB of guest memory: %s",
                        size_bytes / MIB, err_text(result));
    } else if (kind == RAM_BACKING_PRIVATE) {
        result = merging_begin(backing, err);
    }
    if (result < 0) {
        ram_backing_done(backing);
        return result;
    }
    /* A core of the VMM is about the VMM; the guest's memory is the guest's own. */
    (void)madvise(backing->mapping, size_bytes, MADV_DONTDUMP);
    return 0;
}

void ram_backing_prefer_huge(struct ram_backing *backing)
{
    if (backing->kind == RAM_BACKING_SHARED) {
        (void)madvise(backing->mapping, backing->size_bytes, MADV_HUGEPAGE);
    }
}

void ram_backing_refuse_huge(struct ram_backing *backing)
{
    if (backing->kind == RAM_BACKING_SHARED) {
        (void)madvise(backing->mapping, backing->size_bytes, MADV_NOHUGEPAGE);
    }
}

void ram_backing_prefer_node(struct ram_backing *backing, uint64_t offset, uint64_t size, int node)
{
    CHECK(offset + size <= backing->size_bytes && node < 64);
    uint64_t nodes = node < 0 ? 0 : UINT64_C(1) << node;
    /* The kernel takes one bit less than it is told. If it refuses, pages come from the node that touches them. */
    (void)syscall(SYS_mbind, backing->mapping + offset, size, node < 0 ? MPOL_DEFAULT : MPOL_PREFERRED, &nodes, 65UL, 0U);
}

void ram_backing_done(struct ram_backing *backing)
{
    if (backing->mapping != NULL) {
        (void)munmap(backing->mapping, backing->size_bytes); /* it is mapped */
        backing->mapping = NULL;
    }
    cleanup_fd(&backing->fd);
    cleanup_fd(&backing->pagemap_fd);
    backing->fd = -1;
    backing->pagemap_fd = -1;
}

/* ---- populating -------------------------------------------------------------------- */

struct part {
    pthread_t thread;
    uint8_t *start;
    uint64_t size_bytes;
    void (*progress)(void);
    int result;
};

static void *part_populate(void *argument)
{
    struct part *part = argument;
    part->result = 0;
    for (uint64_t at = 0; at < part->size_bytes && part->result == 0; at += POPULATE_STEP) {
        uint64_t size = part->size_bytes - at < POPULATE_STEP ? part->size_bytes - at : POPULATE_STEP;
        part->result = madvise(part->start + at, size, MADV_POPULATE_WRITE) == 0 ? 0 : -errno;
        if (part->result == -EINVAL) { /* before Linux 5.14; the memory is new, nothing is lost */
            memset(part->start + at, 0, size);
            part->result = 0;
        }
        if (part->progress != NULL) {
            part->progress();
        }
    }
    return NULL;
}

int ram_backing_populate(struct ram_backing *backing, void (*progress)(void), struct error *err)
{
    struct part parts[POPULATE_THREADS];
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    uint64_t count = (backing->size_bytes + POPULATE_BYTES - 1) / POPULATE_BYTES;
    count = count > POPULATE_THREADS ? POPULATE_THREADS : count;
    count = processors > 0 && count > (uint64_t)processors ? (uint64_t)processors : count;
    uint64_t step =
        backing->size_bytes / count / RAM_BACKING_HUGE_BYTES * RAM_BACKING_HUGE_BYTES;
    int result = 0;
    for (unsigned i = 0; i < count; i++) {
        uint64_t start = i * step;
        parts[i] = (struct part){
            .start = backing->mapping + start,
            .size_bytes = i + 1 == count ? backing->size_bytes - start : step,
            .progress = progress,
        };
        /* The first part is done here, as is one that gets no thread. */
        if (i == 0 ||
            pthread_create(&parts[i].thread, NULL, part_populate, &parts[i]) != 0) {
            parts[i].thread = pthread_self();
        }
    }
    for (unsigned i = 0; i < count; i++) {
        if (pthread_equal(parts[i].thread, pthread_self())) {
            (void)part_populate(&parts[i]);
        } else {
            CHECK(pthread_join(parts[i].thread, NULL) == 0);
        }
        result = parts[i].result < 0 ? parts[i].result : result;
    }
    return result == 0
               ? 0
               : error_set(err, result,
                           "--prealloc: the host does not have enough memory for %" PRIu64 " MiB: %s; reduce "
                           "--memory",
                           backing->size_bytes / MIB, err_text(result));
}

void ram_backing_back(struct ram_backing *backing, uint64_t offset, uint64_t size)
{
    CHECK(offset + size <= backing->size_bytes);
    if (backing->kind != RAM_BACKING_HUGE) {
        /* Linux knows it since 5.14; and who has no memory for it learns that later. */
        (void)madvise(backing->mapping + offset, size, MADV_POPULATE_WRITE);
    }
}

/* ---- giving back ------------------------------------------------------------------- */

int ram_backing_discard(struct ram_backing *backing, uint64_t offset, uint64_t size)
{
    CHECK(offset % PAGE_BYTES == 0 && size % PAGE_BYTES == 0);
    CHECK(offset + size <= backing->size_bytes);
    int result = 0;
    switch (backing->kind) {
    case RAM_BACKING_SHARED:
        result = fallocate(backing->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                           (off_t)offset, (off_t)size);
        break;
    case RAM_BACKING_PRIVATE:
        result = madvise(backing->mapping + offset, size, MADV_DONTNEED);
        break;
    case RAM_BACKING_HUGE:
        break; /* who takes one away finds none when the guest wants it back */
    }
    return result < 0 ? -errno : 0;
}

/* A hole of a few pages in a huge one is there only once the kernel has split it, which it
 * does not as long as somebody holds on to the page: until then they read as zero. */
int ram_backing_vacate(struct ram_backing *backing, uint64_t offset, uint64_t size)
{
    for (unsigned tries = 0; tries < VACATE_TRIES; tries++) {
        int result = ram_backing_discard(backing, offset, size);
        if (result < 0 || backing->kind != RAM_BACKING_SHARED) {
            return result;
        }
        off_t data = lseek(backing->fd, (off_t)offset, SEEK_DATA);
        if (data < 0 && errno != ENXIO) {
            return -errno;
        }
        if (data < 0 || (uint64_t)data >= offset + size) {
            return 0;
        }
        (void)usleep(VACATE_WAIT_US); /* a shorter sleep does no harm */
    }
    return -EBUSY;
}

/* ---- what is there ----------------------------------------------------------------- */

#define LOOK_PAGES       512u
#define LOOK_PAGES_FIRST 16u /* between many small holes, looking further would be wasted */

/* The first data in [from, end), or `end`. The memfd knows what is backed, also what is swapped out. Nobody else uses
 * its position. */
static int data_seek(const struct ram_backing *backing, uint64_t from, uint64_t end, uint64_t *ret_data)
{
    off_t data = lseek(backing->fd, (off_t)from, SEEK_DATA);
    if (data < 0 && errno != ENXIO) {
        return -errno;
    }
    *ret_data = data < 0 || (uint64_t)data > end ? end : (uint64_t)data;
    return 0;
}

/* The same, where a hole may be a huge page in the making. Reading its first byte waits until it is complete, and
 * backs nothing in a real hole. */
static int data_find(const struct ram_backing *backing, uint64_t from, uint64_t end, uint64_t *ret_data)
{
    uint64_t data = end;
    int result = data_seek(backing, from, end, &data);
    if (result == 0 && backing->false_holes && data > from) {
        for (uint64_t at = from - from % RAM_BACKING_HUGE_BYTES; at < data; at += RAM_BACKING_HUGE_BYTES) {
            char byte = 0;
            if (pread(backing->fd, &byte, 1, (off_t)at) < 0 && errno != EIO) { /* EIO: a poisoned page */
                return -errno;
            }
        }
        result = data_seek(backing, from, data, &data);
    }
    if (result == 0) {
        *ret_data = data;
    }
    return result;
}

/*
 * SEEK_HOLE would walk to the end of the range, however far that is. mincore() looks at no more than it is asked. It
 * misses what is swapped out, which only ends the range early: SEEK_DATA alone decides what is a hole.
 */
static int shared_populated(const struct ram_backing *backing, uint64_t from,
                            uint64_t end, uint64_t *ret_start, uint64_t *ret_end)
{
    uint64_t data = end;
    int result = data_find(backing, from, end, &data);
    if (result < 0 || data == end) {
        return result;
    }
    uint64_t limit = data - data % RAM_BACKING_HUGE_BYTES + RAM_BACKING_HUGE_BYTES;
    uint64_t at = data - data % PAGE_BYTES + PAGE_BYTES;
    limit = limit < end ? limit : end;
    for (uint64_t step = LOOK_PAGES_FIRST; at < limit; step = LOOK_PAGES) {
        unsigned char resident[LOOK_PAGES];
        uint64_t count = (limit - at + PAGE_BYTES - 1) / PAGE_BYTES;
        count = count < step ? count : step;
        if (mincore(backing->mapping + at, count * PAGE_BYTES, resident) < 0) {
            return -errno;
        }
        uint64_t there = 0;
        while (there < count && (resident[there] & 1) != 0) {
            there++;
        }
        at += there * PAGE_BYTES;
        limit = there < count ? at : limit;
    }
    *ret_start = data;
    *ret_end = at;
    return 1;
}

/* One bit per page for LOOK_PAGES pages from `from` on, by the page tables. */
static int look(const struct ram_backing *backing, uint64_t from, uint64_t page_count,
                bool *ret_there)
{
    if (backing->kind == RAM_BACKING_HUGE) {
        unsigned char resident[LOOK_PAGES];
        if (mincore(backing->mapping + from, page_count * PAGE_BYTES, resident) < 0) {
            return -errno;
        }
        for (uint64_t i = 0; i < page_count; i++) {
            ret_there[i] = (resident[i] & 1) != 0;
        }
        return 0;
    }
    uint64_t entries[LOOK_PAGES];
    uint64_t first = ((uintptr_t)backing->mapping + from) / PAGE_BYTES;
    ssize_t size = (ssize_t)(page_count * sizeof(entries[0]));
    bool known =
        backing->pagemap_fd >= 0 && pread(backing->pagemap_fd, entries, (size_t)size,
                                          (off_t)(first * sizeof(entries[0]))) == size;
    for (uint64_t i = 0; i < page_count; i++) {
        ret_there[i] = !known || (entries[i] & (PAGEMAP_PRESENT | PAGEMAP_SWAPPED)) != 0;
    }
    return 0;
}

static int looked_populated(const struct ram_backing *backing, uint64_t from,
                            uint64_t end, uint64_t *ret_start, uint64_t *ret_end)
{
    bool there[LOOK_PAGES];
    bool found = false;
    for (uint64_t at = from / PAGE_BYTES * PAGE_BYTES; at < end;) {
        uint64_t page_count = (end - at) / PAGE_BYTES;
        page_count = page_count > LOOK_PAGES ? LOOK_PAGES : page_count;
        int result = look(backing, at, page_count, there);
        if (result < 0) {
            return result;
        }
        for (uint64_t i = 0; i < page_count; i++, at += PAGE_BYTES) {
            if (there[i] && !found) {
                found = true;
                *ret_start = at > from ? at : from;
            } else if (!there[i] && found) {
                *ret_end = at;
                return 1;
            }
        }
        if (found) {
            *ret_end = at; /* whoever wants more asks again from here */
            return 1;
        }
    }
    return 0;
}

int ram_backing_populated(const struct ram_backing *backing, uint64_t from, uint64_t end,
                          uint64_t *ret_start, uint64_t *ret_end)
{
    CHECK(end <= backing->size_bytes);
    if (from >= end) {
        return 0;
    }
    if (backing->kind != RAM_BACKING_SHARED) {
        return looked_populated(backing, from, end, ret_start, ret_end);
    }
    int result = shared_populated(backing, from, end, ret_start, ret_end);
    if (result > 0 && *ret_end > end) {
        *ret_end = end;
    }
    return result;
}
