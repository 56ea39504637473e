/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/save/image_source.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

#include "backup/child.h"
#include "backup/save/copy_before_write.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/nbd_reader.h"
#include "proto/unix_files.h"

#define READ_WAIT_S 300 /* as for a backup target */

struct image_source {
    int channel, socket;   /* the second arrives on the first */
    struct child exporter; /* pid 0: none. It ends when `channel` is closed */
    uint64_t size_bytes;
    pthread_mutex_t lock;
    int failure; /* under lock */
};

static int start_exporter(struct image_source *source, const char *path, const char *format, int channel,
                          struct error *err)
{
    char vmm[LIMIT_PATH_SIZE];
    const char *const arguments[] = {vmm, "image", "export", path, format, NULL};
    (void)process_find("drover-vmm", ".", vmm, sizeof(vmm)); /* else by PATH */
    int rv = child_start_reading(arguments, channel, &source->exporter);
    return rv == 0 ? 0 : error_set(err, rv, "cannot start drover-vmm: %s", strerror(-rv));
}

static int request(struct image_source *source, const char *path, const char *format, const char *vmm_socket,
                   struct error *err)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        return error_set(err, -errno, "cannot create a socket: %s", strerror(errno));
    }
    source->channel = pair[0];
    int rv = vmm_socket != NULL ? copy_before_write_ask_image(vmm_socket, path, pair[1], err)
                                : start_exporter(source, path, format, pair[1], err);
    cleanup_fd(&pair[1]);
    return rv;
}

static int negotiate(struct image_source *source)
{
    const struct timeval wait = {.tv_sec = READ_WAIT_S};
    struct unix_files files = {0};
    char byte;
    if (setsockopt(source->channel, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait)) == 0) {
        (void)unix_files_receive(source->channel, &byte, 1, &files, 0); /* a failure leaves no file */
    }
    source->socket = unix_files_take(&files, 0);
    unix_files_done(&files);
    if (source->socket < 0 || setsockopt(source->socket, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait)) != 0) {
        return -ENOTCONN;
    }
    return nbd_reader_open(source->socket, READ_WAIT_S * 1000, &source->size_bytes);
}

/* `ret_said`: the exporter's complaint, if any. */
static void release(struct image_source *source, char ret_said[ERROR_TEXT_SIZE])
{
    ret_said[0] = '\0';
    cleanup_fd(&source->socket);
    cleanup_fd(&source->channel);
    if (source->exporter.process.pid != 0) {
        process_kill(&source->exporter.process, SIGKILL); /* it may hang on a NAS; its daemon dies with it */
        (void)child_end(&source->exporter, ret_said, ERROR_TEXT_SIZE);
    }
    ret_said[strcspn(ret_said, "\n")] = '\0';
    free(source);
}

int image_source_open(const char *path, const char *format, const char *vmm_socket, struct image_source **ret_source,
                      struct error *err)
{
    char said[ERROR_TEXT_SIZE];
    struct image_source *source = malloc(sizeof(*source));
    if (source == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    *source = (struct image_source){.channel = -1, .socket = -1, .lock = PTHREAD_MUTEX_INITIALIZER};
    int rv = request(source, path, format, vmm_socket, err);
    if (rv != 0) {
        release(source, said);
        return rv;
    }
    rv = negotiate(source);
    if (rv != 0) {
        release(source, said);
        return said[0] != '\0' ? error_set(err, rv, "%s", said)
                               : error_set(err, rv, "cannot read image %s: %s", path, strerror(-rv));
    }
    *ret_source = source;
    return 0;
}

uint64_t image_source_size_bytes(const struct image_source *source)
{
    return source->size_bytes;
}

int image_source_read(struct image_source *source, void *data, size_t size, uint64_t offset)
{
    (void)pthread_mutex_lock(&source->lock);
    if (source->failure == 0) {
        source->failure = nbd_reader_read(source->socket, data, size, offset);
    }
    int rv = source->failure;
    (void)pthread_mutex_unlock(&source->lock);
    return rv;
}

void image_source_close(struct image_source *source)
{
    char said[ERROR_TEXT_SIZE];
    if (source != NULL) {
        release(source, said);
    }
}
