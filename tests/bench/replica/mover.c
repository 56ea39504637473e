/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One end of a replica move between files in memory, for replica_move.py. With RELEASED defined, it builds against the
 * sources of 2114098e, and encrypts as that release does. Prints how it encrypted, its CPU seconds and its seconds.
 *
 *     mover send|receive DISK_FD TCP_FD main|released     (the last word is the peer's kind)
 */
#include <fcntl.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "node-agent/migration/move_relay.h"
#include "node-agent/peers/tls/ktls.h"
#ifdef RELEASED
#include "standby/seed.h"
#include "standby/seed_batch.h"
#define byte_range  thin_range
#define byte_ranges thin_ranges
#else
#include "proto/standby_secrets.h"
#include "standby/replica_move/seed.h"
#include "standby/replica_move/seed_batch.h"
#include "standby/transfer/channel.h"
#include "standby/transfer/compression.h"
#endif

#define KEY_BYTES 32u

struct mover {
    struct tls_taken taken;
    bool peer_is_main;
    struct disk_sender_disk disk;
    struct seed_batch_source source;
    struct seed_batch_target target;
};

static unsigned server_key(SSL *ssl, const char *identity, unsigned char *ret_key, unsigned key_size)
{
    memset(ret_key, 1, KEY_BYTES);
    return KEY_BYTES;
}

static unsigned client_key(SSL *ssl, const char *hint, char *ret_identity, unsigned identity_size,
                           unsigned char *ret_key, unsigned key_size)
{
    (void)snprintf(ret_identity, identity_size, "bench");
    return server_key(ssl, ret_identity, ret_key, key_size);
}

static void note_secret(const SSL *ssl, const char *line)
{
    tls_secrets_take_line(SSL_get_app_data(ssl), line);
}

static void shake_hands(struct tls_taken *taken)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    CHECK(context != NULL && SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1);
    CHECK(SSL_CTX_set_num_tickets(context, 0) == 1);
    SSL_CTX_set_psk_server_callback(context, server_key);
    SSL_CTX_set_psk_client_callback(context, client_key);
    SSL_CTX_set_keylog_callback(context, note_secret);
    taken->ssl = SSL_new(context);
    CHECK(taken->ssl != NULL && SSL_set_fd(taken->ssl, taken->fd) == 1);
    CHECK(SSL_set_app_data(taken->ssl, &taken->secrets) == 1);
    CHECK((taken->server ? SSL_accept(taken->ssl) : SSL_connect(taken->ssl)) == 1);
    CHECK(tls_secrets_whole(&taken->secrets) && fcntl(taken->fd, F_SETFL, O_NONBLOCK) == 0);
    SSL_CTX_free(context);
}

#ifdef RELEASED
static void relay_ended(void *owner)
{
}

static const char *take_over(struct mover *mover)
{
    struct move_relay *relay = NULL;
    int fd = mover->taken.fd;
    CHECK(ktls_install(&mover->taken) == 0 || move_relay_start(&mover->taken, relay_ended, NULL, &relay, &fd) == 0);
    CHECK(dup2(fd, SEED_LINE_FD) == SEED_LINE_FD);
    mover->source.line = mover->target.line = SEED_LINE_FD;
    mover->disk.level = -3; /* as in its seed_send.c */
    return relay != NULL ? "relay" : "kernel";
}
#else
static const char *take_over(struct mover *mover)
{
    static struct channel channel;
    static struct compression compression;
    const struct tls_secrets *secrets = &mover->taken.secrets;
    struct tls_traffic traffic = {.secret_size = (uint32_t)secrets->client_size, .key_updates = mover->peer_is_main};
    memcpy(traffic.send.bytes, mover->taken.server ? secrets->server : secrets->client, traffic.secret_size);
    memcpy(traffic.receive.bytes, mover->taken.server ? secrets->client : secrets->server, traffic.secret_size);
    CHECK(channel_open(standby_secrets_wrap(mover->taken.fd, &traffic), true, &channel) == 0);
    mover->source.channel = mover->target.channel = &channel;
    mover->source.compression = mover->peer_is_main ? &compression : NULL;
    mover->source.crc32c = mover->peer_is_main && seed_batch_has_crc32c();
    return "process";
}
#endif

static int pace(void *owner, uint64_t sent_bytes, uint64_t *ret_most_bytes)
{
    *ret_most_bytes = UINT64_MAX;
    return 0;
}

static int verified(void *owner, uint64_t offset, uint64_t bytes)
{
    return 0;
}

static double seconds(clockid_t clock)
{
    struct timespec now;
    CHECK(clock_gettime(clock, &now) == 0);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Moves an inherited descriptor out of the way of SEED_LINE_FD. */
static int inherit(const char *number)
{
    return fcntl((int)strtol(number, NULL, 10), F_DUPFD, SEED_LINE_FD + 1);
}

int main(int argc, char **argv)
{
    CHECK(argc == 5 && signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    bool sends = strcmp(argv[1], "send") == 0;
    int fd = inherit(argv[2]);
    const struct extents_disk disk = {fd, 0, (uint64_t)lseek(fd, 0, SEEK_END)};
    const struct byte_ranges ranges = {.at = &(struct byte_range){0, disk.size}, .count = 1};
    struct mover mover = {.taken = {.fd = inherit(argv[3]), .server = sends},
                          .peer_is_main = strcmp(argv[4], "main") == 0,
                          .disk = {.now = disk, .base = {-1, 0, disk.size}, .ranges = &ranges},
                          .source = {.disk = &mover.disk, .pace = pace},
                          .target = {.disk = disk, .direct_fd = fd, .verified = verified}};
    struct error err = {0};
    CHECK(dup2(STDIN_FILENO, SEED_LINE_FD) == SEED_LINE_FD); /* reserves the number */
    shake_hands(&mover.taken);
    double cpu_s = seconds(CLOCK_PROCESS_CPUTIME_ID), began_s = seconds(CLOCK_MONOTONIC);
    const char *encryption = take_over(&mover);
    seed_process_start();
    if ((sends ? seed_batch_send(&mover.source, 0, &err) : seed_batch_receive(&mover.target, 0, &err)) != 0) {
        (void)fprintf(stderr, "%s\n", err.text);
        _exit(1);
    }
    (void)getchar(); /* the sender's input ends after the receiver: a relay may have more to send */
    (void)printf("%s %f %f\n", encryption, seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu_s,
                 seconds(CLOCK_MONOTONIC) - began_s);
    _exit(0); /* a relay may still use OpenSSL */
}
