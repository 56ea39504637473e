/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/standby_secrets.h"

#include <errno.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "proto/link_secrets.h"
#include "proto/unix_files.h"

#define MESSAGE_BYTES 512u /* more than a LinkSecrets */

int standby_secrets_wrap(int fd, const struct tls_traffic *traffic)
{
    if (traffic->secret_size == 0) {
        return fd;
    }
    CLEANUP(unix_files_done) struct unix_files files = {.count = 1, .fds = {fd}};
    CLEANUP(tls_traffic_wipe) struct tls_traffic copy = *traffic;
    Drover__LinkSecrets message;
    uint8_t data[MESSAGE_BYTES];
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        return -errno;
    }
    link_secrets_encode(&copy, &message);
    CHECK(drover__link_secrets__get_packed_size(&message) <= sizeof(data));
    ssize_t sent = unix_files_send(pair[0], data, drover__link_secrets__pack(&message, data), &files, MSG_DONTWAIT);
    explicit_bzero(data, sizeof(data));
    cleanup_fd(&pair[0]);
    if (sent < 0) {
        cleanup_fd(&pair[1]);
        return (int)sent;
    }
    return pair[1];
}

int standby_secrets_unwrap(int fd, struct tls_traffic *ret_traffic)
{
    CLEANUP(unix_files_done) struct unix_files files = {0};
    uint8_t data[MESSAGE_BYTES];
    ssize_t got = unix_files_receive(fd, data, sizeof(data), &files, MSG_DONTWAIT);
    cleanup_fd(&fd);
    Drover__LinkSecrets *message =
        got > 0 && files.count == 1 ? drover__link_secrets__unpack(NULL, (size_t)got, data) : NULL;
    explicit_bzero(data, sizeof(data));
    bool valid = message != NULL && message->send_secret.len > 0 && link_secrets_take(message, ret_traffic) == 0;
    drover__link_secrets__free_unpacked(message, NULL);
    return valid ? unix_files_take(&files, 0) : DROVER_EMALFORMED;
}
