/* SPDX-License-Identifier: Apache-2.0 */
/* One thread on each vCPU verifies a share of the memory, another one the disk. The main thread answers the host. */
#include "selftest/guest.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "base/id.h"
#include "base/process.h"
#include "selftest/pattern.h"

#define PAGE_BYTES       4096u
#define CHUNK_PAGES      256u
#define CHUNK_US         2000u    /* for all threads together: 512 MiB/s are verified, and 32 MiB/s written */
#define SLOW_US          1000000u /* a host that fills less than SLOW_PAGES in this time tests only those pages */
#define SLOW_PAGES       16384u
#define DISK_BLOCK_BYTES 65536u
#define DISK_BLOCKS      64u
#define DISK_BLOCK_US    4000u
#define REST_MAX_US      500000u /* the pause of a migration is not work */
#define RETRY_US         20000u
#define DEVICE_TRIES     1500u /* 30 s */
#define PORT_TRIES       8u    /* the number of a port depends on the other virtio devices */
#define LINE_SIZE        512u

struct worker {
    unsigned index, count; /* of the memory threads */
    size_t page_count;
    int disk_fd;
    _Atomic uint64_t passes;
};

static _Noreturn void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The host reads the console. Init must not exit: the kernel's panic would hide the reason. */
static _Noreturn void fail(const char *format, ...)
{
    char text[LINE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    (void)dprintf(STDERR_FILENO, "\nselftest failed: %s\n", text);
    for (;;) {
        (void)pause();
    }
}

static uint64_t now_us(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &now); /* this clock always exists */
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

/* ---- verification ------------------------------------------------------------------ */

/* Sleeps at least as long as the thread has worked, so that a slow host keeps time for its other VMs. */
static void rest(uint64_t *since_us, uint64_t least_us)
{
    uint64_t worked_us = now_us() - *since_us, most_us = REST_MAX_US;
    (void)usleep((useconds_t)(worked_us < least_us ? least_us : worked_us < most_us ? worked_us : most_us));
    *since_us = now_us();
}

static void *verify_memory(void *owner)
{
    struct worker *worker = owner;
    cpu_set_t cpus;
    CPU_ZERO(&cpus);
    CPU_SET(worker->index, &cpus);
    uint64_t *memory =
        mmap(NULL, worker->page_count * PAGE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED || sched_setaffinity(0, sizeof(cpus), &cpus) != 0) {
        fail("cannot set up the memory test on vCPU %u: %s", worker->index, strerror(errno));
    }
    uint64_t since_us = now_us(), slow_us = since_us + SLOW_US;
    size_t page_count = worker->page_count;
    for (uint64_t pass = 0;; worker->passes = ++pass) {
        for (size_t page = 0; page < page_count; page++) {
            const struct pattern_block block = {.words = memory + page * (PAGE_BYTES / sizeof(uint64_t)),
                                                .word_count = PAGE_BYTES / sizeof(uint64_t),
                                                .number = worker->index * worker->page_count + page};
            if (!pattern_verify(&block, pass)) {
                fail("memory page %" PRIu64 " has wrong data (vCPU %u, pass %" PRIu64 ")", block.number, worker->index,
                     pass);
            }
            (void)pattern_update(&block, pass);
            if (page % CHUNK_PAGES == CHUNK_PAGES - 1) {
                rest(&since_us, (uint64_t)CHUNK_US * worker->count);
                bool is_slow = pass == 0 && since_us > slow_us && page * worker->count < SLOW_PAGES;
                page_count = is_slow ? page + 1 : page_count;
            }
        }
    }
}

/* O_DIRECT: after a migration the reads come from the other replica, not from the guest's cache. */
static void *verify_disk(void *owner)
{
    struct worker *worker = owner;
    struct pattern_block block = {.words = aligned_alloc(PAGE_BYTES, DISK_BLOCK_BYTES),
                                  .word_count = DISK_BLOCK_BYTES / sizeof(uint64_t)};
    if (block.words == NULL) {
        fail("out of memory");
    }
    uint64_t since_us = now_us();
    for (uint64_t pass = 0;; worker->passes = ++pass) {
        for (block.number = 0; block.number < DISK_BLOCKS; block.number++) {
            off_t offset = (off_t)(block.number * DISK_BLOCK_BYTES);
            if (pass > 0 && pread(worker->disk_fd, block.words, DISK_BLOCK_BYTES, offset) != DISK_BLOCK_BYTES) {
                fail("cannot read disk block %" PRIu64 ": %s", block.number, strerror(errno));
            }
            if (!pattern_verify(&block, pass)) {
                fail("disk block %" PRIu64 " has wrong data (pass %" PRIu64 ")", block.number, pass);
            }
            if (pattern_update(&block, pass) &&
                pwrite(worker->disk_fd, block.words, DISK_BLOCK_BYTES, offset) != DISK_BLOCK_BYTES) {
                fail("cannot write disk block %" PRIu64 ": %s", block.number, strerror(errno));
            }
            rest(&since_us, DISK_BLOCK_US);
        }
        if (fdatasync(worker->disk_fd) != 0) {
            fail("cannot flush the disk: %s", strerror(errno));
        }
    }
}

/* ---- start ------------------------------------------------------------------------- */

static void load_drivers(void)
{
    static const char *const arguments[] = {"/bin/modprobe", "-a", GUEST_MODULES, NULL};
    const struct process_command command = {.arguments = arguments,
                                            .fds = {PROCESS_INHERIT, PROCESS_INHERIT, PROCESS_INHERIT}};
    if (mount("dev", "/dev", "devtmpfs", 0, NULL) != 0 || mount("proc", "/proc", "proc", 0, NULL) != 0 ||
        mount("sys", "/sys", "sysfs", 0, NULL) != 0) {
        fail("cannot mount /dev, /proc and /sys: %s", strerror(errno));
    }
    if (process_run(&command, 0, NULL, NULL) != 0) {
        fail("modprobe cannot load the virtio drivers of the host's kernel");
    }
}

static int open_disk(const char *path)
{
    for (unsigned i = 0; i < DEVICE_TRIES; i++) {
        int fd = open(path, O_RDWR | O_DIRECT);
        if (fd >= 0) {
            return fd;
        }
        (void)usleep(RETRY_US);
    }
    fail("cannot open %s: %s", path, strerror(errno));
}

/* Port 1 of the virtio console is the guest agent's. */
static int open_port(void)
{
    char path[32];
    for (unsigned i = 0; i < DEVICE_TRIES * PORT_TRIES; i++) {
        (void)snprintf(path, sizeof(path), "/dev/vport%up1", i % PORT_TRIES);
        int fd = open(path, O_RDWR);
        if (fd >= 0) {
            return fd;
        }
        (void)usleep(RETRY_US / PORT_TRIES);
    }
    fail("the virtio console has no guest agent port");
}

static void start(struct worker *worker, void *(*run)(void *owner))
{
    pthread_t thread;
    int rv = pthread_create(&thread, NULL, run, worker);
    if (rv != 0) {
        fail("cannot start a thread: %s", strerror(rv));
    }
}

/* ---- the host's questions ---------------------------------------------------------- */

struct guest {
    struct worker *workers;
    unsigned worker_count, cpus;
    char boot_id[ID_TEXT_SIZE];
    struct utsname system;
    int port_fd;
    sigset_t wakeups; /* blocked in all threads */
};

/* A failed write means that the host has gone, and it asks again. */
static void answer(const struct guest *guest, const char *line)
{
    const char *id = strstr(line, "\"id\":");
    if (strstr(line, "\"guest-sync-delimited\"") != NULL && id != NULL) {
        (void)dprintf(guest->port_fd, "\xff{\"return\":%llu}\n", strtoull(id + strlen("\"id\":"), NULL, 10));
        return;
    }
    if (strstr(line, "\"selftest-status\"") == NULL) {
        (void)dprintf(guest->port_fd,
                      "{\"error\":{\"desc\":\"the self-test's guest does not support this command\"}}\n");
        return;
    }
    uint64_t passes = UINT64_MAX;
    for (unsigned i = 0; i < guest->worker_count; i++) {
        uint64_t own = guest->workers[i].passes;
        passes = own < passes ? own : passes;
    }
    (void)dprintf(guest->port_fd,
                  "{\"return\":{\"boot_id\":\"%s\",\"kernel\":\"%s\",\"cpus\":%u,\"passes\":%" PRIu64 "}}\n",
                  guest->boot_id, guest->system.release, guest->cpus, passes);
    if (strstr(line, guest->boot_id) != NULL && reboot(RB_AUTOBOOT) != 0) {
        fail("cannot reboot: %s", strerror(errno));
    }
}

static _Noreturn void serve(const struct guest *guest)
{
    char line[LINE_SIZE], data[LINE_SIZE];
    size_t size = 0;
    for (;;) {
        ssize_t got = read(guest->port_fd, data, sizeof(data));
        if (got <= 0) { /* no host is connected: the driver sends SIGIO when that changes */
            (void)sigtimedwait(&guest->wakeups, NULL, &(struct timespec){.tv_sec = 1});
        }
        for (ssize_t i = 0; i < got; i++) {
            if (data[i] == '\n') {
                line[size] = '\0';
                size = 0;
                answer(guest, line);
            } else if (size < sizeof(line) - 1) {
                line[size++] = data[i];
            }
        }
    }
}

_Noreturn void guest_run(void)
{
    struct guest guest = {0};
    struct sysinfo memory;
    const char *disk = getenv("selftest_disk"); /* from the kernel's command line */
    load_drivers();
    (void)sigemptyset(&guest.wakeups); /* these three fail only for invalid arguments */
    (void)sigaddset(&guest.wakeups, SIGIO);
    (void)sigprocmask(SIG_BLOCK, &guest.wakeups, NULL);
    guest.cpus = (unsigned)get_nprocs();
    guest.worker_count = guest.cpus + (disk != NULL);
    guest.workers = calloc(guest.worker_count, sizeof(*guest.workers));
    if (guest.workers == NULL ||
        !file_read_line("/proc/sys/kernel/random/boot_id", guest.boot_id, sizeof(guest.boot_id)) ||
        sysinfo(&memory) != 0 || uname(&guest.system) != 0) {
        fail("cannot read the boot ID and the memory size: %s", strerror(errno));
    }
    for (unsigned i = 0; i < guest.cpus; i++) {
        guest.workers[i].index = i;
        guest.workers[i].count = guest.cpus;
        guest.workers[i].page_count = memory.freeram * memory.mem_unit / 2 / PAGE_BYTES / guest.cpus;
        start(&guest.workers[i], verify_memory);
    }
    if (disk != NULL) {
        guest.workers[guest.cpus].disk_fd = open_disk(disk);
        start(&guest.workers[guest.cpus], verify_disk);
    }
    guest.port_fd = open_port();
    if (fcntl(guest.port_fd, F_SETOWN, getpid()) != 0 || fcntl(guest.port_fd, F_SETFL, O_ASYNC) != 0) {
        fail("cannot watch the guest agent port: %s", strerror(errno));
    }
    serve(&guest);
}
