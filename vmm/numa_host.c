/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A claim is a read lock (F_OFD_SETLK) on a range of the file "online": it needs no file of our own and no write
 * access, and it ends with its process. The range's length is the claim in MiB; its offset is
 *
 *   bit 62: huge pages | bits 56-61: node | bits 32-55: the first slot that was free | bits 0-31: zero
 */
#include "vmm/numa_host.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "vmm/options/options_cpu.h"

#define TEXT_SIZE       4096
#define MIB             (UINT64_C(1) << 20)
#define HUGE_PAGE_BYTES (2 * MIB)
#define SLOT_SIZE       (INT64_C(1) << 32)
#define SLOTS_MAX       4096 /* VMs on one node */
#define LOCK_TRIES      1000
#define LOCK_WAIT_US    1000

/* ---- sysfs ---- */

/* Without the final newline; "" if the file cannot be read. */
static void text_read(int fd, char ret_text[TEXT_SIZE])
{
    ssize_t size = fd < 0 ? 0 : read(fd, ret_text, TEXT_SIZE - 1);
    size = size < 0 ? 0 : size;
    ret_text[size > 0 && ret_text[size - 1] == '\n' ? size - 1 : size] = '\0';
}

static void node_file_read(const char *directory, unsigned node, const char *name, char ret_text[TEXT_SIZE])
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/node%u/%s", directory, node, name); /* one that is cut is not found */
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    text_read(fd, ret_text);
}

static struct options_cpu_set list_parse(const char *text)
{
    struct options_cpu_set set = {0};
    struct error ignored = {0};
    return options_cpu_set_parse(text, &set, &ignored) == 0 ? set : (struct options_cpu_set){0};
}

/* From a line such as "Node 0 MemFree:  1024 kB". */
static uint64_t meminfo_bytes(const char *text, const char *key)
{
    const char *at = strstr(text, key);
    return at == NULL ? 0 : strtoull(at + strlen(key), NULL, 10) * 1024;
}

static void memory_read(const struct numa_host_request *request, unsigned index, struct numa_host_node *node)
{
    char text[TEXT_SIZE];
    node_file_read(request->directory, index, "hugepages/hugepages-2048kB/nr_hugepages", text);
    uint64_t huge_bytes = strtoull(text, NULL, 10) * HUGE_PAGE_BYTES;
    if (request->huge_pages) {
        node_file_read(request->directory, index, "hugepages/hugepages-2048kB/free_hugepages", text);
        node->total_bytes = huge_bytes;
        node->free_bytes = strtoull(text, NULL, 10) * HUGE_PAGE_BYTES;
        return;
    }
    node_file_read(request->directory, index, "meminfo", text);
    uint64_t total_bytes = meminfo_bytes(text, " MemTotal:");
    node->total_bytes = total_bytes > huge_bytes ? total_bytes - huge_bytes : 0;
    node->free_bytes = meminfo_bytes(text, " MemFree:") + meminfo_bytes(text, " Active(file):") +
                       meminfo_bytes(text, " Inactive(file):");
}

static void cpus_read(const struct numa_host_request *request, unsigned index, cpu_set_t *cpus)
{
    char text[TEXT_SIZE];
    node_file_read(request->directory, index, "cpulist", text);
    const struct options_cpu_set listed = list_parse(text);
    for (unsigned cpu = 0; cpu < OPTIONS_HOST_CPUS_MAX; cpu++) {
        if (options_cpu_set_has(&listed, cpu) && CPU_ISSET(cpu, &request->cpus)) {
            CPU_SET(cpu, cpus);
        }
    }
}

/* ---- claims ---- */

static int64_t slot_offset(const struct numa_host_view *view, unsigned node, unsigned slot)
{
    return (int64_t)view->huge_pages << 62 | (int64_t)node << 56 | slot * SLOT_SIZE;
}

/* The length of one claim of another VM in these slots; 0 if there is none. */
static uint64_t claim_find(const struct numa_host_view *view, unsigned node, unsigned slot, unsigned slot_count)
{
    struct flock lock = {.l_type = F_WRLCK,
                         .l_whence = SEEK_SET,
                         .l_start = slot_offset(view, node, slot),
                         .l_len = slot_count * SLOT_SIZE};
    bool found = fcntl(view->claims_fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    return found && lock.l_len < SLOT_SIZE ? (uint64_t)lock.l_len : 0;
}

static uint64_t claimed_bytes(const struct numa_host_view *view, unsigned node)
{
    uint64_t mib = 0;
    for (unsigned slot = 0; slot < SLOTS_MAX && claim_find(view, node, slot, SLOTS_MAX - slot) != 0; slot++) {
        mib += claim_find(view, node, slot, 1);
    }
    return mib * MIB;
}

/* A claim keeps its slot and changes in place, so that a VM that starts meanwhile never misses it. */
static void claim_set(struct numa_host_view *view, unsigned node, uint64_t mib)
{
    struct numa_claim *claim = &view->claims[node];
    if (claim->mib == mib) {
        return;
    }
    if (claim->mib == 0) {
        for (claim->slot = 0; claim->slot < SLOTS_MAX && claim_find(view, node, claim->slot, 1) != 0;) {
            claim->slot++;
        }
    }
    bool grows = mib > claim->mib;
    const struct flock lock = {.l_type = grows ? F_RDLCK : F_UNLCK,
                               .l_whence = SEEK_SET,
                               .l_start = slot_offset(view, node, claim->slot) + (off_t)(grows ? 0 : mib),
                               .l_len = (off_t)(grows ? mib : claim->mib - mib)};
    if (fcntl(view->claims_fd, F_OFD_SETLK, &lock) == 0) {
        claim->mib = mib;
    }
}

void numa_host_claim(struct numa_host_view *view, const struct numa_plan *plan, uint64_t untouched_bytes)
{
    uint64_t mib[NUMA_HOST_NODES_MAX] = {0};
    for (unsigned i = 0; i < plan->guest.nodes; i++) {
        if (plan->host_nodes[i] != NUMA_NODE_NONE) {
            mib[plan->host_nodes[i]] += untouched_bytes / plan->guest.nodes / MIB;
        }
    }
    for (unsigned node = 0; node < NUMA_HOST_NODES_MAX; node++) {
        claim_set(view, node, mib[node]);
    }
}

/* ---- opening and closing ---- */

struct numa_host_view *numa_host_open(const struct numa_host_request *request)
{
    char text[TEXT_SIZE];
    (void)snprintf(text, sizeof(text), "%s/online", request->directory); /* one that is cut is not found */
    CLEANUP(cleanup_fd) int fd = open(text, O_RDONLY | O_CLOEXEC);
    text_read(fd, text);
    const struct options_cpu_set online = list_parse(text);
    struct numa_host_view *view = online.count < 2 ? NULL : calloc(1, sizeof(*view));
    if (view == NULL) {
        return NULL;
    }
    view->claims_fd = take_fd(&fd);
    view->huge_pages = request->huge_pages;
    /* Any user can hold this lock, so no VM waits for it without a limit. */
    for (unsigned tries = 0; tries < LOCK_TRIES && flock(view->claims_fd, LOCK_EX | LOCK_NB) < 0; tries++) {
        (void)usleep(LOCK_WAIT_US); /* a shorter sleep does no harm */
    }
    for (unsigned i = 0; i < NUMA_HOST_NODES_MAX; i++) {
        if (!options_cpu_set_has(&online, i)) {
            continue;
        }
        struct numa_host_node *node = &view->host.nodes[i];
        cpus_read(request, i, &view->cpus[i]);
        node->cpus = (unsigned)CPU_COUNT(&view->cpus[i]);
        if ((request->memory_nodes >> i & 1) != 0) {
            memory_read(request, i, node);
            node->claimed_bytes = claimed_bytes(view, i);
        }
    }
    return view;
}

void numa_host_unlock(struct numa_host_view *view)
{
    (void)flock(view->claims_fd, LOCK_UN); /* cannot fail on an open descriptor */
}

void numa_host_close(struct numa_host_view *view)
{
    if (view != NULL) {
        cleanup_fd(&view->claims_fd);
        free(view);
    }
}
