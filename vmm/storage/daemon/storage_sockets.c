/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/storage/daemon/storage_sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "base/cleanup.h"

/* The daemon may be compromised, so it chooses only the IP version and two flags. */
static int socket_give(int listener_fd, const struct seccomp_notif *call)
{
    const struct linger abortive = {.l_onoff = 1, .l_linger = 0};
    int family = (int)call->data.args[0] == AF_INET6 ? AF_INET6 : AF_INET;
    int type = (int)call->data.args[1];
    CLEANUP(cleanup_fd) int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | (type & SOCK_NONBLOCK), 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_LINGER, &abortive, sizeof(abortive)) < 0) {
        return -errno;
    }
    struct seccomp_notif_addfd add = {
        .id = call->id, .srcfd = (unsigned)fd, .newfd_flags = (type & SOCK_CLOEXEC) != 0 ? O_CLOEXEC : 0};
    int given_fd = ioctl(listener_fd, SECCOMP_IOCTL_NOTIF_ADDFD, &add);
    return given_fd < 0 ? -errno : given_fd;
}

bool storage_sockets_answer(const struct pollfd *listener)
{
    struct seccomp_notif call = {0};
    if ((listener->revents & POLLIN) == 0) {
        return listener->revents == 0;
    }
    if (ioctl(listener->fd, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0) {
        return errno == ENOENT || errno == EINTR;
    }
    /* This process has closed its copy before the daemon continues, so it never keeps a connection alive. */
    int result = call.data.nr == SYS_socket ? socket_give(listener->fd, &call) : -ENOSYS;
    struct seccomp_notif_resp answer = {
        .id = call.id, .val = result < 0 ? 0 : result, .error = result < 0 ? result : 0};
    (void)ioctl(listener->fd, SECCOMP_IOCTL_NOTIF_SEND, &answer); /* the daemon may have been killed meanwhile */
    return true;
}

static void *serve(void *argument)
{
    CLEANUP(cleanup_free) struct pollfd *listener = argument;
    while (TEMP_FAILURE_RETRY(poll(listener, 1, -1)) > 0 && storage_sockets_answer(listener)) {
    }
    cleanup_fd(&listener->fd);
    return NULL;
}

int storage_sockets_serve(int listener_fd)
{
    pthread_t thread;
    struct pollfd *listener = malloc(sizeof(*listener));
    int rv = -ENOMEM;
    if (listener != NULL) {
        *listener = (struct pollfd){.fd = listener_fd, .events = POLLIN};
        rv = -pthread_create(&thread, NULL, serve, listener);
    }
    if (rv != 0) {
        cleanup_fd(&listener_fd);
        free(listener);
        return rv;
    }
    return -pthread_detach(thread);
}
