/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/transfer/pipeline.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

#include "base/check.h"

struct pipeline {
    const struct pipeline_ops *ops;
    void *owner;
    atomic_uint threads;
    atomic_bool ended;
    pthread_mutex_t input_lock;
    unsigned inputs;
    pthread_mutex_t output_lock;
    pthread_cond_t turn;
    unsigned outputs;
    int error;
};

static void output_in_turn(struct pipeline *pipeline, unsigned thread, unsigned item, int error)
{
    CHECK(pthread_mutex_lock(&pipeline->output_lock) == 0);
    while (pipeline->outputs != item) {
        CHECK(pthread_cond_wait(&pipeline->turn, &pipeline->output_lock) == 0);
    }
    if (pipeline->error == 0) {
        pipeline->error = error != 0 ? error : pipeline->ops->output(pipeline->owner, thread);
    }
    if (pipeline->error != 0) {
        atomic_store(&pipeline->ended, true);
    }
    pipeline->outputs++;
    CHECK(pthread_mutex_unlock(&pipeline->output_lock) == 0 && pthread_cond_broadcast(&pipeline->turn) == 0);
}

static void *run_items(void *argument)
{
    struct pipeline *pipeline = argument;
    unsigned thread = atomic_fetch_add(&pipeline->threads, 1);
    CHECK(pthread_mutex_lock(&pipeline->input_lock) == 0);
    while (!atomic_load(&pipeline->ended)) {
        bool last = false;
        unsigned item = pipeline->inputs++;
        int rv = pipeline->ops->input(pipeline->owner, thread, &last);
        if (rv != 0 || last) {
            atomic_store(&pipeline->ended, true);
        }
        CHECK(pthread_mutex_unlock(&pipeline->input_lock) == 0);
        rv = rv != 0 || pipeline->ops->work == NULL ? rv : pipeline->ops->work(pipeline->owner, thread);
        output_in_turn(pipeline, thread, item, rv);
        CHECK(pthread_mutex_lock(&pipeline->input_lock) == 0);
    }
    CHECK(pthread_mutex_unlock(&pipeline->input_lock) == 0);
    return NULL;
}

unsigned pipeline_threads(unsigned wanted)
{
    cpu_set_t cpus;
    unsigned most = sched_getaffinity(0, sizeof(cpus), &cpus) == 0 ? (unsigned)CPU_COUNT(&cpus) : PIPELINE_THREADS_MAX;
    most = most < PIPELINE_THREADS_MAX ? most : PIPELINE_THREADS_MAX;
    return wanted == 0 ? 1 : wanted < most ? wanted : most;
}

int pipeline_run(const struct pipeline_ops *ops, void *owner, unsigned threads)
{
    struct pipeline pipeline = {.ops = ops,
                                .owner = owner,
                                .input_lock = PTHREAD_MUTEX_INITIALIZER,
                                .output_lock = PTHREAD_MUTEX_INITIALIZER,
                                .turn = PTHREAD_COND_INITIALIZER};
    pthread_t others[PIPELINE_THREADS_MAX];
    unsigned count = 0;
    CHECK(threads <= PIPELINE_THREADS_MAX);
    while (count + 1 < threads && pthread_create(&others[count], NULL, run_items, &pipeline) == 0) {
        count++;
    }
    (void)run_items(&pipeline);
    while (count > 0) {
        CHECK(pthread_join(others[--count], NULL) == 0);
    }
    return pipeline.error;
}
