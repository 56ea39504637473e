/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/metrics/vcpu_times.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"

#define THREAD_PREFIX "vcpu-" /* as vmm/kvm/kvm_vcpu.c names them */
#define TEXT_SIZE     80
#define DIGITS_MAX    19 /* so that the number fits */

/* Digits and one space. NULL: something else. */
static const char *take_number(const char *text, uint64_t *ret_number)
{
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > DIGITS_MAX || text[digits] != ' ') {
        return NULL;
    }
    *ret_number = strtoull(text, NULL, 10);
    return text + digits + 1;
}

bool vcpu_times_parse(const char *text, struct vcpu_thread *thread)
{
    uint64_t run_ns = 0, delay_ns = 0;
    const char *rest = take_number(text, &run_ns);
    if (rest == NULL || take_number(rest, &delay_ns) == NULL || run_ns == 0) {
        return false;
    }
    thread->run_ns = run_ns;
    thread->delay_ns = delay_ns;
    return true;
}

static bool read_text(DIR *tasks, long tid, const char *name, char ret_text[TEXT_SIZE])
{
    char path[TEXT_SIZE];
    (void)snprintf(path, sizeof(path), "%ld/%s", tid, name);
    return file_read_text_in(dirfd(tasks), path, ret_text, TEXT_SIZE) > 0;
}

static int compare_threads(const void *one, const void *other)
{
    const struct vcpu_thread *a = one, *b = other;
    return (a->tid > b->tid) - (a->tid < b->tid);
}

void vcpu_times_begin(struct vcpu_times *times)
{
    struct vcpu_round spare = times->before;
    times->before = times->now;
    times->now = spare;
    times->now.count = 0;
    if (times->before.count > 0) {
        qsort(times->before.threads, times->before.count, sizeof(struct vcpu_thread), compare_threads);
    }
}

/* Without memory, the thread is unknown in the next round. */
static void remember(struct vcpu_round *round, const struct vcpu_thread *thread)
{
    if (round->count == round->capacity) {
        size_t capacity = 2 * round->capacity + 16;
        struct vcpu_thread *threads = reallocarray(round->threads, capacity, sizeof(*threads));
        if (threads == NULL) {
            return;
        }
        round->threads = threads;
        round->capacity = capacity;
    }
    round->threads[round->count++] = *thread;
}

static bool add_load(const struct vcpu_round *round, const struct vcpu_thread *now, struct vcpu_load *load)
{
    const struct vcpu_thread *before =
        round->count > 0 ? bsearch(now, round->threads, round->count, sizeof(*now), compare_threads) : NULL;
    if (before == NULL || now->at_ns <= before->at_ns || now->run_ns < before->run_ns ||
        now->delay_ns < before->delay_ns) {
        return false;
    }
    double elapsed_ns = (double)(now->at_ns - before->at_ns);
    double waited = (double)(now->delay_ns - before->delay_ns) / elapsed_ns;
    load->waiting += waited < 1 ? waited : 1; /* a wait is counted only when it ends */
    load->unmet += vcpu_times_unmet((double)(now->run_ns - before->run_ns) / elapsed_ns, waited);
    return true;
}

bool vcpu_times_read(struct vcpu_times *times, pid_t pid, unsigned vcpus, struct vcpu_load *ret_load)
{
    char text[TEXT_SIZE];
    unsigned found = 0, known = 0;
    *ret_load = (struct vcpu_load){0};
    (void)snprintf(text, sizeof(text), "/proc/%d/task", (int)pid);
    DIR *tasks = opendir(text);
    if (tasks == NULL) {
        return false;
    }
    for (const struct dirent *entry; found < vcpus && (entry = readdir(tasks)) != NULL;) {
        struct vcpu_thread thread = {.tid = strtol(entry->d_name, NULL, 10), .at_ns = clock_now_ns()};
        if (thread.tid > 0 && read_text(tasks, thread.tid, "comm", text) &&
            strncmp(text, THREAD_PREFIX, strlen(THREAD_PREFIX)) == 0 &&
            read_text(tasks, thread.tid, "schedstat", text) && vcpu_times_parse(text, &thread)) {
            found++;
            known += add_load(&times->before, &thread, ret_load);
            remember(&times->now, &thread);
        }
    }
    (void)closedir(tasks); /* only read */
    return vcpus > 0 && known == vcpus;
}

void vcpu_times_done(struct vcpu_times *times)
{
    free(times->before.threads);
    free(times->now.threads);
    *times = (struct vcpu_times){0};
}
