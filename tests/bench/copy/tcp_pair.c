/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/bench/copy/tcp_pair.h"

#include <arpa/inet.h>
#include <unistd.h>

#include "base/check.h"

void tcp_pair_connect(int *ret_client_fd, int *ret_server_fd)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(listener >= 0 && fd >= 0 && bind(listener, (struct sockaddr *)&address, size) == 0);
    CHECK(listen(listener, 1) == 0 && getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    CHECK(connect(fd, (struct sockaddr *)&address, size) == 0);
    *ret_client_fd = fd;
    *ret_server_fd = accept(listener, NULL, NULL);
    CHECK(*ret_server_fd >= 0 && close(listener) == 0);
}
