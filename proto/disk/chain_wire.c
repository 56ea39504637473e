/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/disk/chain_wire.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/cleanup.h"
#include "base/err.h"

static_assert(sizeof(struct chain_message) == 368, "the layout is fixed, and has no padding");

int chain_connect(const char *disk_uid)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path, sizeof(address.sun_path), CHAIN_SOCKET, disk_uid); /* fits */
    CLEANUP(cleanup_fd) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0 ? -errno : take_fd(&fd);
}

int chain_send(int fd, const struct chain_message *message, const struct unix_files *files)
{
    const struct unix_files none = {0};
    ssize_t sent =
        unix_files_send(fd, message, sizeof(*message), files != NULL ? files : &none, MSG_NOSIGNAL | MSG_DONTWAIT);
    return sent < 0 ? (int)sent : 0;
}

int chain_receive(int fd, struct chain_message *ret_message, struct unix_files *files)
{
    ssize_t got = unix_files_receive(fd, ret_message, sizeof(*ret_message), files, MSG_DONTWAIT);
    if (got != sizeof(*ret_message)) {
        return got < 0 ? (int)got : got == 0 ? DROVER_ECLOSED : DROVER_EMALFORMED;
    }
    ret_message->text[sizeof(ret_message->text) - 1] = '\0';
    return ret_message->result > 0 ? DROVER_EMALFORMED : 0;
}
