/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/bench/tls/tls_pair.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <unistd.h>

#include "base/check.h"

static SSL_CTX *context_make(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    X509 *certificate = X509_new();
    CHECK(context != NULL && key != NULL && certificate != NULL);
    CHECK(X509_gmtime_adj(X509_getm_notBefore(certificate), 0) != NULL);
    CHECK(X509_gmtime_adj(X509_getm_notAfter(certificate), 0) != NULL);
    CHECK(X509_set_pubkey(certificate, key) == 1 && X509_sign(certificate, key, NULL) > 0);
    CHECK(SSL_CTX_use_certificate(context, certificate) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1);
    CHECK(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1 && SSL_CTX_set_num_tickets(context, 0) == 1);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return context;
}

static struct tls_pair_end end_make(SSL_CTX *context, int fd)
{
    SSL *ssl = SSL_new(context);
    CHECK(fd >= 0 && ssl != NULL && SSL_set_fd(ssl, fd) == 1);
    CHECK(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0);
    return (struct tls_pair_end){fd, ssl};
}

static void *accept_main(void *ssl)
{
    CHECK(SSL_accept(ssl) == 1);
    return NULL;
}

void tls_pair_connect(struct tls_pair_end *ret_client, struct tls_pair_end *ret_server)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    SSL_CTX *context = context_make();
    pthread_t acceptor;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(listener >= 0 && fd >= 0 && bind(listener, (struct sockaddr *)&address, size) == 0);
    CHECK(listen(listener, 1) == 0 && getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    CHECK(connect(fd, (struct sockaddr *)&address, size) == 0);
    *ret_client = end_make(context, fd);
    *ret_server = end_make(context, accept(listener, NULL, NULL));
    CHECK(close(listener) == 0 && pthread_create(&acceptor, NULL, accept_main, ret_server->ssl) == 0);
    CHECK(SSL_connect(ret_client->ssl) == 1 && pthread_join(acceptor, NULL) == 0);
    SSL_CTX_free(context);
}
