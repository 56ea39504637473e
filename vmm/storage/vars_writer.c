/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/storage/vars_writer.h"

#include <time.h>

#include "base/check.h"
#include "base/clock.h"

#define POLL_NS (10 * NS_PER_MS) /* in which a waiting vCPU notices a hold or the lease's end */

static pthread_mutex_t writers_lock = PTHREAD_MUTEX_INITIALIZER;
static struct vars_writer *writers; /* that have started */

static void lock(struct vars_writer *writer)
{
    CHECK(pthread_mutex_lock(&writer->lock) == 0);
}

static void unlock(struct vars_writer *writer)
{
    CHECK(pthread_mutex_unlock(&writer->lock) == 0);
}

static void *serve(void *argument)
{
    struct vars_writer *writer = argument;
    (void)pthread_setname_np(pthread_self(), "io-vars"); /* for people only */
    writer->ops->thread_confine(writer->vm, SECCOMP_ROLE_IO);
    lock(writer);
    while (writer->due || !writer->ending) {
        if (!writer->due) {
            CHECK(pthread_cond_wait(&writer->changed, &writer->lock) == 0);
            continue;
        }
        writer->due = false;
        unlock(writer);
        writer->ops->work(writer->owner);
        lock(writer);
        atomic_store(&writer->busy_ms, writer->due ? clock_now_ms() : 0);
        CHECK(pthread_cond_broadcast(&writer->changed) == 0);
        writer->ops->device_drained(writer->vm);
    }
    unlock(writer);
    return NULL;
}

void vars_writer_start(struct vars_writer *writer, struct vm *vm, const struct vars_writer_ops *ops, void *owner)
{
    if (atomic_load(&writer->started)) {
        return;
    }
    writer->vm = vm;
    writer->ops = ops;
    writer->owner = owner;
    writer->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    writer->changed = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
    if (pthread_create(&writer->thread, NULL, serve, writer) != 0) {
        return;
    }
    CHECK(pthread_mutex_lock(&writers_lock) == 0);
    writer->next = writers;
    writers = writer;
    CHECK(pthread_mutex_unlock(&writers_lock) == 0);
    atomic_store(&writer->started, true);
}

bool vars_writer_wake(struct vars_writer *writer)
{
    if (!atomic_load(&writer->started)) {
        return false;
    }
    lock(writer);
    writer->due = true;
    if (!vars_writer_is_busy(writer)) {
        atomic_store(&writer->busy_ms, clock_now_ms());
    }
    CHECK(pthread_cond_broadcast(&writer->changed) == 0);
    unlock(writer);
    return true;
}

bool vars_writer_is_busy(const struct vars_writer *writer)
{
    return atomic_load(&writer->busy_ms) != 0;
}

uint64_t vars_writer_stalled_ms(const struct vm *vm)
{
    uint64_t now_ms = clock_now_ms(), oldest_ms = now_ms;
    CHECK(pthread_mutex_lock(&writers_lock) == 0);
    for (const struct vars_writer *writer = writers; writer != NULL; writer = writer->next) {
        uint64_t busy_ms = atomic_load(&writer->busy_ms);
        if (writer->vm == vm && busy_ms != 0 && busy_ms < oldest_ms) {
            oldest_ms = busy_ms;
        }
    }
    CHECK(pthread_mutex_unlock(&writers_lock) == 0);
    return now_ms - oldest_ms;
}

void vars_writer_wait(struct vars_writer *writer)
{
    if (!vars_writer_is_busy(writer)) {
        return;
    }
    lock(writer);
    while (vars_writer_is_busy(writer) && writer->ops->io_allowed(writer->vm)) {
        struct timespec until;
        CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
        uint64_t ns = (uint64_t)until.tv_nsec + POLL_NS;
        until.tv_sec += (time_t)(ns / NS_PER_S);
        until.tv_nsec = (long)(ns % NS_PER_S);
        (void)pthread_cond_clockwait(&writer->changed, &writer->lock, CLOCK_MONOTONIC, &until); /* or it times out */
    }
    unlock(writer);
}

void vars_writer_done(struct vars_writer *writer)
{
    if (!atomic_exchange(&writer->started, false)) {
        return;
    }
    lock(writer);
    writer->ending = true;
    CHECK(pthread_cond_broadcast(&writer->changed) == 0);
    unlock(writer);
    CHECK(pthread_join(writer->thread, NULL) == 0);
    CHECK(pthread_mutex_lock(&writers_lock) == 0);
    struct vars_writer **link = &writers;
    while (*link != writer) {
        link = &(*link)->next;
    }
    *link = writer->next;
    CHECK(pthread_mutex_unlock(&writers_lock) == 0);
}
