/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Moves memory from one process to another with the migration engine, as two VMMs do on
 * one machine, but without KVM: guest memory is the VMM's own (vmm/memory), and nothing
 * writes to it. So it runs where there is no /dev/kvm, and a profile of it shows the
 * engine alone. Prints one JSON object.
 *
 *     engine MIB [STREAMS [spin|wait|tls]]
 *
 * spin: a thread computes meanwhile, as a vCPU does. wait: says "ready", and moves when its
 * input ends, so that several can at once. tls: the engine encrypts each stream, as in a VMM.
 */
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "migration/source.h"
#include "migration/target.h"
#include "tests/bench/copy/tcp_pair.h"
#include "vmm/memory/guest_ram.h"

#define MIB         (UINT64_C(1) << 20)
#define SPARE_BYTES (128 * MIB) /* of the guest's memory, never touched */
#define WAIT_US     500u
#define PATTERN     UINT64_C(0x9e3779b97f4a7c15)

struct bench_guest {
    struct migration_guest guest;
    struct guest_ram *ram;
    uint64_t used_bytes;
};

static struct guest_ram *ram_of(struct migration_guest *guest)
{
    return ((struct bench_guest *)guest)->ram; /* the first member */
}

static uint64_t gpa_of(struct migration_guest *guest, unsigned region, uint64_t page)
{
    return guest_ram_region(ram_of(guest), region)->gpa + page * GUEST_PAGE_SIZE;
}

/* ---- what the engine needs of a guest ---------------------------------------------- */

static unsigned region_count(struct migration_guest *guest)
{
    return guest_ram_region_count(ram_of(guest));
}

static void region(struct migration_guest *guest, unsigned index,
                   struct migration_region *ret_region)
{
    const struct guest_ram_region *from = guest_ram_region(ram_of(guest), index);
    *ret_region = (struct migration_region){
        .gpa = from->gpa, .size_bytes = from->size_bytes, .host = from->host};
}

static int config_save(struct migration_guest *guest, struct buffer *out)
{
    return buffer_append(out, "bench", 5);
}

static int config_compare(struct migration_guest *guest, const uint8_t *config,
                          size_t size, struct error *err)
{
    return 0;
}

static int populated(struct migration_guest *guest, unsigned index, uint64_t from, uint64_t until,
                     uint64_t *ret_start, uint64_t *ret_end)
{
    return guest_ram_populated(ram_of(guest), index, from, until, ret_start, ret_end);
}

static uint64_t given_back(struct migration_guest *guest)
{
    return guest_ram_discards(ram_of(guest));
}

static int dirty_start(struct migration_guest *guest)
{
    return 0;
}

static void dirty_stop(struct migration_guest *guest)
{
}

static int dirty_fetch(struct migration_guest *guest, unsigned index, uint64_t *bitmap,
                       uint64_t first_page, uint64_t page_count)
{
    return 0; /* nobody writes */
}

static int stop_begin(struct migration_guest *guest)
{
    return 0;
}

static int stop_wait(struct migration_guest *guest, uint32_t wait_ms,
                     uint64_t *ret_stopped_ns)
{
    *ret_stopped_ns = clock_now_ns();
    return 0;
}

static int save(struct migration_guest *guest, struct buffer *out)
{
    return buffer_append(out, "state", 5);
}

static int load(struct migration_guest *guest, const uint8_t *state, size_t size,
                struct error *err)
{
    return 0;
}

static int may(struct migration_guest *guest, struct error *err)
{
    return 0;
}

static void nothing(struct migration_guest *guest)
{
}

static void clear(struct migration_guest *guest, unsigned index, uint64_t first_page,
                  uint64_t page_count)
{
    guest_ram_zero(ram_of(guest), gpa_of(guest, index, first_page),
                   page_count * GUEST_PAGE_SIZE);
}

static void back(struct migration_guest *guest, unsigned index, uint64_t first_page,
                 uint64_t page_count)
{
    guest_ram_back(ram_of(guest), gpa_of(guest, index, first_page),
                   page_count * GUEST_PAGE_SIZE);
}

static void start(struct migration_guest *guest, uint64_t *ret_entered_ns)
{
    *ret_entered_ns = clock_now_ns();
}

static const struct migration_guest_ops ops = {
    .region_count = region_count,
    .region = region,
    .config_save = config_save,
    .config_compare = config_compare,
    .populated = populated,
    .given_back = given_back,
    .dirty_start = dirty_start,
    .dirty_stop = dirty_stop,
    .dirty_fetch = dirty_fetch,
    .stop_begin = stop_begin,
    .stop_wait = stop_wait,
    .save = save,
    .load = load,
    .release = may,
    .may_hand_over = may,
    .claim = may,
    .handed_over = nothing,
    .go_on = nothing,
    .announce = nothing,
    .abandon = nothing,
    .clear = clear,
    .back = back,
    .start = start,
};

/* ---- the two processes ------------------------------------------------------------- */

static void guest_make(struct bench_guest *guest, uint64_t used_bytes)
{
    struct error err = {0};
    *guest = (struct bench_guest){.guest.ops = &ops, .used_bytes = used_bytes};
    if (guest_ram_create(used_bytes + SPARE_BYTES, &guest->ram, &err) != 0) {
        (void)fprintf(stderr, "error: %s\n", err.text);
        exit(1);
    }
    guest_ram_prefer_huge(guest->ram);
}

/* From first to last: the regions follow each other here. */
static uint64_t *words_of(const struct bench_guest *guest)
{
    return (uint64_t *)(void *)guest_ram_region(guest->ram, 0)->host;
}

/* As a target finds it that is no guest itself: pages that are free are there. */
static void memory_warm(uint64_t size_bytes)
{
    void *memory = mmap(NULL, size_bytes, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    CHECK(memory != MAP_FAILED);
    (void)madvise(memory, size_bytes, MADV_HUGEPAGE);
    memset(memory, 1, size_bytes);
    CHECK(munmap(memory, size_bytes) == 0);
}

static uint64_t processor_us(void)
{
    struct rusage used;
    CHECK(getrusage(RUSAGE_SELF, &used) == 0);
    return (uint64_t)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1000000u +
           (uint64_t)(used.ru_utime.tv_usec + used.ru_stime.tv_usec);
}

/* One side of the encrypted streams; none without encryption. */
struct tls_links {
    unsigned count;
    struct transport_socket ends[MIGRATION_STREAMS_MAX];
};

/* What two agents hand to their VMMs after a handshake. */
static void tls_connect(struct transport_socket *ret_client, struct transport_socket *ret_server)
{
    struct tls_traffic traffic = {.secret_size = TLS_TRAFFIC_SECRET_AES_128, .key_updates = true};
    CHECK(id_random_bytes(traffic.send.bytes, traffic.secret_size) == 0);
    CHECK(id_random_bytes(traffic.receive.bytes, traffic.secret_size) == 0);
    ret_client->traffic = ret_server->traffic = traffic;
    ret_server->traffic.send = traffic.receive;
    ret_server->traffic.receive = traffic.send;
    tcp_pair_connect(&ret_client->fd, &ret_server->fd);
}

/* Tells where it listens, then what it took; exit status 0: all memory came. */
static int target_run(int out_fd, uint64_t used_bytes, struct tls_links *links)
{
    struct bench_guest guest;
    struct migration_target *target = NULL;
    struct migration_status status;
    struct error err = {0};
    char uri[TRANSPORT_URI_SIZE] = "";
    guest_make(&guest, used_bytes);
    const struct migration_target_config config = {.guest = &guest.guest,
                                                   .uri = links->count > 0 ? "handed:source" : "tcp:127.0.0.1:0",
                                                   .times = migration_times_from(0)};
    CHECK(migration_target_create(&config, &target, &err) == 0);
    migration_target_uri(target, uri);
    uint64_t before_us = processor_us();
    CHECK(migration_target_start(target) == 0);
    for (unsigned i = 0; i < links->count; i++) {
        CHECK(migration_target_give(target, &links->ends[i]) == 0);
    }
    CHECK(write(out_fd, uri, sizeof(uri)) == sizeof(uri));
    do {
        (void)usleep(WAIT_US); /* a shorter sleep does no harm */
        migration_target_status(target, &status);
    } while (!migration_state_final(status.state));
    uint64_t used_us = processor_us() - before_us;
    CHECK(write(out_fd, &used_us, sizeof(used_us)) == sizeof(used_us));
    const uint64_t *words = words_of(&guest);
    for (uint64_t i = 0; i < used_bytes / sizeof(*words); i++) {
        if (words[i] != i * PATTERN + 1) {
            (void)fprintf(stderr, "error: word %" PRIu64 " did not come\n", i);
            return 1;
        }
    }
    return status.state == MIGRATION_STATE_DONE ? 0 : 1;
}

/* Memory of the process alone; the guest's is shared. */
static uint64_t private_kib(void)
{
    char line[128];
    uint64_t kib = 0;
    FILE *status = fopen("/proc/self/status", "r");
    CHECK(status != NULL);
    while (fgets(line, sizeof(line), status) != NULL) {
        if (sscanf(line, "RssAnon: %" SCNu64, &kib) == 1) {
            break;
        }
    }
    CHECK(fclose(status) == 0);
    return kib;
}

static atomic_bool ended;

static void *spin(void *spun_us)
{
    struct rusage used;
    while (!atomic_load_explicit(&ended, memory_order_relaxed)) {
    }
    CHECK(getrusage(RUSAGE_THREAD, &used) == 0);
    *(uint64_t *)spun_us = (uint64_t)used.ru_utime.tv_sec * 1000000u +
                           (uint64_t)used.ru_utime.tv_usec +
                           (uint64_t)used.ru_stime.tv_usec;
    return NULL;
}

static void turn_wait(void)
{
    (void)puts("ready");
    CHECK(fflush(stdout) == 0);
    while (getchar() != EOF) {
    }
}

static int source_run(int in_fd, struct bench_guest *guest, unsigned streams, bool spins,
                      const struct tls_links *links)
{
    char uri[TRANSPORT_URI_SIZE];
    struct migration_source *source = NULL;
    struct migration_status status;
    struct error err = {0};
    pthread_t spinner;
    uint64_t spun_us = 0;
    uint64_t target_us = 0;
    CHECK(read(in_fd, uri, sizeof(uri)) == sizeof(uri));
    struct migration_source_config config = {.guest = &guest->guest,
                                             .uri = uri,
                                             .streams = streams,
                                             .compress = COMPRESS_NEVER,
                                             .times = migration_times_from(0)};
    for (; config.link_count < links->count; config.link_count++) {
        config.links[config.link_count] = links->ends[config.link_count];
    }
    CHECK(migration_source_create(&config, &source, &err) == 0);
    CHECK(!spins || pthread_create(&spinner, NULL, spin, &spun_us) == 0);
    uint64_t before_kib = private_kib();
    uint64_t before_us = processor_us();
    uint64_t start_ns = clock_now_ns();
    CHECK(migration_source_start(source) == 0);
    do {
        (void)usleep(WAIT_US); /* a shorter sleep does no harm */
        migration_source_status(source, &status);
    } while (!migration_state_final(status.state));
    uint64_t total_us = (clock_now_ns() - start_ns) / 1000;
    uint64_t used_us = processor_us() - before_us;
    atomic_store(&ended, true);
    CHECK(!spins || pthread_join(spinner, NULL) == 0);
    if (status.state != MIGRATION_STATE_DONE ||
        read(in_fd, &target_us, sizeof(target_us)) != sizeof(target_us)) {
        (void)fprintf(stderr, "error: the move ended with '%s'\n", status.error.text);
        return 1;
    }
    used_us -= spun_us < used_us ? spun_us : used_us;
    (void)printf("{\"total_ms\": %.1f, \"source_cpu_ms\": %.1f, \"target_cpu_ms\": %.1f, "
                 "\"pause_ms\": %.2f, \"memory_kib\": %" PRIu64 ", \"bytes_sent\": %" PRIu64
                 "}\n",
                 (double)total_us / 1000, (double)used_us / 1000,
                 (double)target_us / 1000, (double)status.figures.downtime_us / 1000,
                 private_kib() - before_kib, status.figures.bytes_sent);
    migration_source_free(source);
    return 0;
}

int main(int argc, char **argv)
{
    uint64_t used_bytes = argc > 1 ? strtoull(argv[1], NULL, 10) * MIB : 0;
    unsigned streams = argc > 2 ? (unsigned)atoi(argv[2]) : 2;
    int fds[2];
    if (used_bytes == 0 || streams == 0 || streams > MIGRATION_STREAMS_MAX) {
        (void)fprintf(stderr, "usage: engine MIB [STREAMS [spin|wait|tls]]\n");
        return 2;
    }
    struct bench_guest guest;
    guest_make(&guest, used_bytes);
    uint64_t *words = words_of(&guest);
    for (uint64_t i = 0; i < used_bytes / sizeof(*words); i++) {
        words[i] = i * PATTERN + 1;
    }
    memory_warm(used_bytes + SPARE_BYTES);
    const char *how = argc > 3 ? argv[3] : "";
    struct tls_links clients = {0}, servers = {0};
    while (strcmp(how, "tls") == 0 && clients.count < streams) {
        tls_connect(&clients.ends[clients.count++], &servers.ends[servers.count++]);
    }
    CHECK(pipe(fds) == 0);
    pid_t child = fork();
    CHECK(child >= 0);
    if (child == 0) {
        _exit(target_run(fds[1], used_bytes, &servers));
    }
    if (strcmp(how, "wait") == 0) {
        turn_wait();
    }
    int result = source_run(fds[0], &guest, streams, strcmp(how, "spin") == 0, &clients);
    int status = 0;
    CHECK(waitpid(child, &status, 0) == child);
    guest_ram_free(guest.ram);
    return result != 0 ? result : WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
