/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/images/image_receive.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/replica/write_batch.h"

struct image_receive {
    uv_loop_t *loop;
    int fd;
    struct write_through writer;
    struct write_batch batch;
    char marker[PATH_MAX];
    bool marked;
    /* A hung storage server must not occupy libuv's threads, which Raft needs. */
    uv_thread_t thread;
    uv_async_t ended;
    uv_work_t work;
    uint8_t *data; /* NULL: it is to be flushed */
    size_t size;
    uint64_t offset;
    int error;
    image_receive_done done; /* NULL: nothing is under way */
    void *owner;
};

static void after_work(uv_async_t *ended);

int image_receive_open(uv_loop_t *loop, const char *device, const char *marker, struct image_receive **ret_receive)
{
    if (access(marker, F_OK) == 0) {
        return -ESTALE;
    }
    CLEANUP(cleanup_fd) int fd = open(device, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    struct image_receive *receive = calloc(1, sizeof(*receive));
    if (receive == NULL) {
        return -ENOMEM;
    }
    int error = write_through_init(&receive->writer, fd);
    if (error != 0) {
        free(receive);
        return error;
    }
    (void)snprintf(receive->marker, sizeof(receive->marker), "%s", marker);
    receive->batch.writer = &receive->writer;
    receive->loop = loop;
    CHECK(uv_async_init(loop, &receive->ended, after_work) == 0); /* the loop has its eventfd already */
    uv_unref((uv_handle_t *)&receive->ended);
    receive->ended.data = receive;
    receive->fd = take_fd(&fd);
    *ret_receive = receive;
    return 0;
}

static int collect(struct image_receive *receive)
{
    if (!receive->marked) {
        CLEANUP(cleanup_fd) int marker = open(receive->marker, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        if (marker < 0) {
            return -errno;
        }
        receive->marked = true;
    }
    int error = write_batch_add_sparse(&receive->batch, receive->data, receive->size, receive->offset);
    /* Data beyond the end fails its own request. */
    bool fits = receive->offset + receive->size <= (uint64_t)lseek(receive->fd, 0, SEEK_END);
    return error != 0 || fits ? error : write_batch_sync(&receive->batch);
}

static int flush(struct image_receive *receive)
{
    int error = write_batch_sync(&receive->batch);
    if (error == 0 && unlink(receive->marker) == 0) {
        receive->marked = false;
    }
    return error;
}

/* On another thread. */
static void work(void *owner)
{
    struct image_receive *receive = owner;
    receive->error = receive->data == NULL ? flush(receive) : collect(receive);
    CHECK(uv_async_send(&receive->ended) == 0);
}

static void after_work(uv_async_t *ended)
{
    struct image_receive *receive = ended->data;
    CHECK(uv_thread_join(&receive->thread) == 0);
    uv_unref((uv_handle_t *)ended);
    image_receive_done done = TAKE(receive->done);
    free(TAKE(receive->data));
    receive->size = 0;
    done(receive->owner, receive->error,
         receive->error == -ENOSPC ? "the data is larger than the disk" : strerror(-receive->error));
}

static int begin(struct image_receive *receive, image_receive_done done, void *owner)
{
    receive->done = done;
    receive->owner = owner;
    int rv = uv_thread_create(&receive->thread, work, receive);
    if (rv != 0) {
        receive->done = NULL;
        free(TAKE(receive->data));
    } else {
        uv_ref((uv_handle_t *)&receive->ended);
    }
    return rv;
}

int image_receive_write(struct image_receive *receive, uint64_t offset, const void *data, size_t size,
                        image_receive_done done, void *owner)
{
    if (receive->done != NULL || size == 0) {
        return size == 0 ? -EINVAL : -EBUSY;
    }
    receive->data = malloc(size);
    if (receive->data == NULL) {
        return -ENOMEM;
    }
    memcpy(receive->data, data, size);
    receive->size = size;
    receive->offset = offset;
    return begin(receive, done, owner);
}

int image_receive_flush(struct image_receive *receive, image_receive_done done, void *owner)
{
    return receive->done != NULL ? -EBUSY : begin(receive, done, owner);
}

bool image_receive_busy(const struct image_receive *receive)
{
    return receive->done != NULL;
}

/* On another thread: destroying an AIO context waits for the kernel's RCU grace periods. */
static void release(uv_work_t *request)
{
    struct image_receive *receive = request->data;
    write_batch_done(&receive->batch);
    write_through_done(&receive->writer);
}

static void after_release(uv_work_t *request, int status)
{
    CHECK(status == 0); /* nobody cancels it */
    free(request->data);
}

static void on_closed(uv_handle_t *ended)
{
    struct image_receive *receive = ended->data;
    receive->work.data = receive;
    CHECK(uv_queue_work(receive->loop, &receive->work, release, after_release) == 0);
}

void image_receive_close(struct image_receive *receive)
{
    if (receive != NULL) {
        CHECK(receive->done == NULL);
        cleanup_fd(&receive->fd); /* what counts was flushed */
        uv_close((uv_handle_t *)&receive->ended, on_closed);
    }
}
