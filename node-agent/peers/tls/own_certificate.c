/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/peers/tls/own_certificate.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"

#define PEM_BEGIN "-----BEGIN "

/* What was found in both texts. */
struct found {
    STACK_OF(X509) * certificates;
    EVP_PKEY *key;   /* the first */
    bool locked_key; /* a key with a password */
    bool pkcs12;
};

static void found_done(struct found *found)
{
    sk_X509_pop_free(found->certificates, X509_free);
    EVP_PKEY_free(found->key);
}

static void done_bio(BIO **bio)
{
    BIO_free_all(*bio);
}

static void done_context(SSL_CTX **context)
{
    SSL_CTX_free(*context);
}

/* ---- reading ----------------------------------------------------------------------- */

static int add_certificate(struct found *found, X509 *certificate)
{
    if (certificate != NULL && sk_X509_push(found->certificates, certificate) <= 0) {
        X509_free(certificate);
        return -ENOMEM;
    }
    return 0;
}

static void add_key(struct found *found, EVP_PKEY *key)
{
    if (found->key == NULL) {
        found->key = key;
    } else {
        EVP_PKEY_free(key);
    }
}

static int read_pem(struct found *found, const char *text, size_t size)
{
    CLEANUP(done_bio) BIO *bio = BIO_new_mem_buf(text, (int)size);
    char *name = NULL, *header = NULL;
    unsigned char *data = NULL;
    long length = 0;
    int rv = bio == NULL ? -ENOMEM : 0;
    while (rv == 0 && PEM_read_bio(bio, &name, &header, &data, &length) == 1) {
        const unsigned char *at = data;
        if (strcmp(name, PEM_STRING_X509) == 0 || strcmp(name, PEM_STRING_X509_OLD) == 0 ||
            strcmp(name, PEM_STRING_X509_TRUSTED) == 0) {
            rv = add_certificate(found, d2i_X509_AUX(NULL, &at, length));
        } else if (strcmp(name, PEM_STRING_PKCS8) == 0 || header[0] != '\0') {
            found->locked_key = true;
        } else if (strstr(name, "PRIVATE KEY") != NULL) {
            add_key(found, d2i_AutoPrivateKey(NULL, &at, length));
        }
        OPENSSL_free(name);
        OPENSSL_free(header);
        OPENSSL_clear_free(data, (size_t)length);
    }
    return rv;
}

static int read_der(struct found *found, const unsigned char *data, size_t size)
{
    const unsigned char *at = data;
    X509 *certificate = d2i_X509(NULL, &at, (long)size);
    if (certificate != NULL) {
        return add_certificate(found, certificate);
    }
    at = data;
    EVP_PKEY *key = d2i_AutoPrivateKey(NULL, &at, (long)size);
    if (key != NULL) {
        add_key(found, key);
        return 0;
    }
    at = data;
    PKCS12 *package = d2i_PKCS12(NULL, &at, (long)size);
    found->pkcs12 = found->pkcs12 || package != NULL;
    PKCS12_free(package);
    return 0;
}

static int read_text(struct found *found, const char *text)
{
    const char *pem = strstr(text, PEM_BEGIN); /* not only at the begin of a line: an editor may have left a mark before it */
    size_t size = strlen(text);
    if (pem != NULL || size == 0) {
        return pem == NULL ? 0 : read_pem(found, pem, strlen(pem));
    }
    CLEANUP(buffer_done) struct buffer data = {0};
    int rv = buffer_reserve(&data, size);
    EVP_ENCODE_CTX *context = rv == 0 ? EVP_ENCODE_CTX_new() : NULL;
    if (context == NULL) {
        return -ENOMEM;
    }
    int got = 0, rest = 0;
    EVP_DecodeInit(context);
    bool whole = EVP_DecodeUpdate(context, data.data, &got, (const unsigned char *)text, (int)size) >= 0 &&
                 EVP_DecodeFinal(context, data.data + got, &rest) == 1;
    EVP_ENCODE_CTX_free(context);
    rv = whole ? read_der(found, data.data, (size_t)got + (size_t)rest) : 0;
    explicit_bzero(data.data, size);
    return rv;
}

/* ---- judging ----------------------------------------------------------------------- */

/* "it": it has none. */
static const char *name_of(const X509 *certificate, char *text, size_t size)
{
    return X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, text, (int)size) > 0 ? text : "it";
}

static void day_of(const ASN1_TIME *time, char ret_text[16])
{
    struct tm parts = {0};
    (void)ASN1_TIME_to_tm(time, &parts);
    (void)strftime(ret_text, 16, "%Y-%m-%d", &parts);
}

static int check_time(const X509 *certificate, uint64_t now_unix_ms, struct error *err)
{
    time_t now = (time_t)(now_unix_ms / MS_PER_S);
    char day[16] = "", today[16] = "";
    ASN1_TIME *clock = ASN1_TIME_set(NULL, now);
    day_of(clock, today);
    ASN1_TIME_free(clock);
    if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(certificate), now) <= 0) {
        day_of(X509_get0_notAfter(certificate), day);
        return error_set(err, DROVER_EBADINPUT, "the certificate expired on %s (today is %s): get a new one", day,
                         today);
    }
    if (ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), now) > 0) {
        day_of(X509_get0_notBefore(certificate), day);
        return error_set(err, DROVER_EBADINPUT, "the certificate is not valid before %s, and this host's date is %s",
                         day, today);
    }
    return 0;
}

/* What is missing, or does not belong together; 0: the key and its certificate are there. */
static int pick(const struct found *found, X509 **ret_leaf, struct error *err)
{
    if (found->pkcs12) {
        return error_set(err, DROVER_EBADINPUT,
                         "this is a PKCS #12 file: convert it with 'openssl pkcs12 -in FILE -noenc -out web.pem'");
    }
    if (found->key == NULL && found->locked_key) {
        return error_set(err, DROVER_EBADINPUT,
                         "the key is encrypted: remove its passphrase with 'openssl pkey -in KEY -out web.key'");
    }
    if (found->key == NULL || sk_X509_num(found->certificates) == 0) {
        return error_set(err, DROVER_EBADINPUT,
                         "no %s was found: provide a certificate and its key in PEM or DER format",
                         found->key == NULL ? "key" : "certificate");
    }
    for (int i = 0; i < sk_X509_num(found->certificates); i++) {
        X509 *certificate = sk_X509_value(found->certificates, i);
        if (X509_check_private_key(certificate, found->key) == 1) {
            *ret_leaf = certificate;
            return 0;
        }
    }
    char name[128];
    return error_set(err, DROVER_EBADINPUT,
                     "the key does not match the certificate '%.80s': provide the key that it was issued for",
                     name_of(sk_X509_value(found->certificates, 0), name, sizeof(name)));
}

/* Who has signed it, among the others; NULL: nobody there, or itself. */
static X509 *issuer_of(const struct found *found, X509 *certificate)
{
    for (int i = 0; i < sk_X509_num(found->certificates); i++) {
        X509 *other = sk_X509_value(found->certificates, i);
        if (X509_check_issued(other, certificate) == X509_V_OK && X509_cmp(other, certificate) != 0) {
            return other;
        }
    }
    return NULL;
}

/* Debian 13's OpenSSL loads such a certificate. Debian 12's does not, and clients reject it. */
static bool has_weak_signature(X509 *certificate)
{
    enum { BITS_MIN = 112 }; /* OpenSSL's security level 2 */
    int bits = 0;
    return (X509_get_extension_flags(certificate) & EXFLAG_SS) == 0 &&
           (X509_get_signature_info(certificate, NULL, NULL, &bits, NULL) != 1 || bits < BITS_MIN);
}

/* As the server will load it: also refuses what browsers would, as keys that are too short. */
static int check_server(const struct found *found, X509 *leaf, struct error *err)
{
    CLEANUP(done_context) SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    if (X509_check_purpose(leaf, X509_PURPOSE_SSL_SERVER, 0) != 1) {
        return error_set(err, DROVER_EBADINPUT,
                         "the certificate is not valid for servers: get one for 'TLS web server authentication'");
    }
    bool good = context != NULL && SSL_CTX_use_certificate(context, leaf) == 1 && SSL_CTX_use_PrivateKey(context, found->key) == 1;
    bool weak = has_weak_signature(leaf);
    int left = sk_X509_num(found->certificates); /* they may have signed each other */
    for (X509 *at = issuer_of(found, leaf); good && at != NULL && left > 0; at = issuer_of(found, at), left--) {
        good = SSL_CTX_add1_chain_cert(context, at) == 1;
        weak |= has_weak_signature(at);
    }
    if (weak) {
        return error_set(err, DROVER_EBADINPUT,
                         "a certificate of the chain has a weak signature: have it signed with SHA-256 or stronger");
    }
    if (!good) {
        const char *reason = ERR_reason_error_string(ERR_peek_last_error());
        return error_set(err, DROVER_EBADINPUT, "cannot use the certificate: %s",
                         reason != NULL ? reason : "out of memory");
    }
    return 0;
}

/* ---- writing ----------------------------------------------------------------------- */

static int write_all(const struct found *found, X509 *leaf, struct buffer *ret_pem)
{
    CLEANUP(done_bio) BIO *bio = BIO_new(BIO_s_mem());
    char *data = NULL;
    bool whole = bio != NULL;
    int left = sk_X509_num(found->certificates); /* certificates may have signed each other */
    for (X509 *at = leaf; whole && at != NULL && left > 0; at = issuer_of(found, at), left--) {
        whole = PEM_write_bio_X509(bio, at) == 1;
    }
    whole = whole && PEM_write_bio_PrivateKey(bio, found->key, NULL, NULL, 0, NULL, NULL) == 1;
    long size = whole ? BIO_get_mem_data(bio, &data) : 0;
    return size <= 0 ? -ENOMEM : buffer_append(ret_pem, data, (size_t)size);
}

int own_certificate_judge(const char *certificate, const char *key, uint64_t now_unix_ms, struct buffer *ret_pem,
                          struct error *err)
{
    CLEANUP(found_done) struct found found = {.certificates = sk_X509_new_null()};
    X509 *leaf = NULL;
    if (strlen(certificate) > OWN_CERTIFICATE_SIZE_MAX || strlen(key) > OWN_CERTIFICATE_SIZE_MAX) {
        return error_set(err, DROVER_EBADINPUT, "the input is too large: provide only a certificate and its key");
    }
    int rv = found.certificates == NULL ? -ENOMEM : read_text(&found, certificate);
    rv = rv != 0 ? rv : read_text(&found, key);
    if (rv != 0) {
        return error_set(err, rv, "cannot read the certificate: out of memory");
    }
    rv = pick(&found, &leaf, err);
    rv = rv != 0 ? rv : check_time(leaf, now_unix_ms, err);
    rv = rv != 0 ? rv : check_server(&found, leaf, err);
    ERR_clear_error(); /* of all that was tried */
    if (rv == 0 && write_all(&found, leaf, ret_pem) != 0) {
        rv = error_set(err, -ENOMEM, "cannot store the certificate: out of memory");
    }
    return rv;
}

int own_certificate_authorities(const char *text, struct buffer *ret_pem, struct error *err)
{
    CLEANUP(found_done) struct found found = {.certificates = sk_X509_new_null()};
    CLEANUP(done_bio) BIO *bio = BIO_new(BIO_s_mem());
    char *data = NULL;
    if (strlen(text) > OWN_CERTIFICATE_SIZE_MAX) {
        return error_set(err, DROVER_EBADINPUT, "ca: is too large: provide only the required CA certificates");
    }
    bool whole = found.certificates != NULL && bio != NULL && read_text(&found, text) == 0;
    for (int i = 0; whole && i < sk_X509_num(found.certificates); i++) {
        whole = PEM_write_bio_X509(bio, sk_X509_value(found.certificates, i)) == 1;
    }
    ERR_clear_error();
    long size = whole ? BIO_get_mem_data(bio, &data) : 0;
    if (size <= 0) {
        return error_set(err, DROVER_EBADINPUT,
                         "ca: contains no certificate: provide one in PEM or DER format (.cer, .crt, .pem; not .p7b)");
    }
    return buffer_append(ret_pem, data, (size_t)size) == 0 ? 0 : error_set(err, -ENOMEM, "out of memory");
}

void own_certificate_names(const void *pem, size_t size, char *ret_text, size_t text_size)
{
    CLEANUP(found_done) struct found found = {.certificates = sk_X509_new_null()};
    bool whole = found.certificates != NULL && size > 0 && read_pem(&found, pem, size) == 0;
    ERR_clear_error();
    ret_text[0] = '\0';
    for (int i = 0; whole && i < sk_X509_num(found.certificates); i++) {
        char name[128];
        size_t used = strlen(ret_text);
        bool named = name_of(sk_X509_value(found.certificates, i), name, sizeof(name)) == name;
        (void)snprintf(ret_text + used, text_size - used, "%s%s", i > 0 ? ", " : "",
                       named ? name : "an unnamed certificate");
    }
}

static uint64_t time_of(const void *pem, size_t size, const ASN1_TIME *(*field)(const X509 *certificate))
{
    CLEANUP(done_bio) BIO *bio = size > INT_MAX ? NULL : BIO_new_mem_buf(pem, (int)size);
    X509 *certificate = bio == NULL ? NULL : PEM_read_bio_X509(bio, NULL, NULL, NULL);
    struct tm parts = {0};
    time_t until = certificate != NULL && ASN1_TIME_to_tm(field(certificate), &parts) == 1 ? timegm(&parts) : 0;
    X509_free(certificate);
    ERR_clear_error();
    return until <= 0 || parts.tm_year + 1900 == 9999 ? 0 : (uint64_t)until * MS_PER_S;
}

uint64_t own_certificate_since_ms(const void *pem, size_t size)
{
    return time_of(pem, size, X509_get0_notBefore);
}

uint64_t own_certificate_until_ms(const void *pem, size_t size)
{
    return time_of(pem, size, X509_get0_notAfter);
}

int own_certificate_loads(const char *pem, struct error *err)
{
    CLEANUP(found_done) struct found found = {.certificates = sk_X509_new_null()};
    X509 *leaf = NULL;
    int rv = found.certificates == NULL ? -ENOMEM : read_text(&found, pem);
    rv = rv != 0 ? error_set(err, rv, "cannot read the certificate: out of memory") : pick(&found, &leaf, err);
    rv = rv != 0 ? rv : check_server(&found, leaf, err);
    ERR_clear_error(); /* of all that was tried */
    return rv;
}
