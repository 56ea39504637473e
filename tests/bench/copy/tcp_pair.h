/* SPDX-License-Identifier: Apache-2.0 */
/* Both ends of a TCP connection on the loopback. */
#ifndef DROVER_TESTS_BENCH_COPY_TCP_PAIR_H
#define DROVER_TESTS_BENCH_COPY_TCP_PAIR_H

/* Both sockets block. Aborts if anything fails. */
void tcp_pair_connect(int *ret_client_fd, int *ret_server_fd);

#endif
