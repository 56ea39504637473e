/* SPDX-License-Identifier: Apache-2.0 */
/* The connection to a server, and what is read over it. */
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "consensus/spec/text.h"
#include "directory/query.h"

#define HOST_AUTHORITIES "/etc/ssl/certs/ca-certificates.crt"
#define ADDRESS_S        3 /* for each of a name's addresses */
#define ATTRIBUTES_MOST  24u
#define ENTRIES_MOST     1024
#define MESSAGE_BYTES    (4u << 20)

/* ---- TLS --------------------------------------------------------------------------- */

static int on_connected(LDAP *ldap, Sockbuf *socket, LDAPURLDesc *server, struct sockaddr *address,
                        struct ldap_conncb *self)
{
    ber_len_t most = MESSAGE_BYTES;
    (void)ber_sockbuf_ctrl(socket, LBER_SB_OPT_SET_MAX_INCOMING, &most); /* it only notes it */
    /* With a limit, libldap spins through the TLS handshake for as long as the server is silent, and never gives up. */
    (void)ldap_set_option(ldap, LDAP_OPT_NETWORK_TIMEOUT, &(struct timeval){.tv_sec = -1});
    *(bool *)self->lc_arg = true;
    return 0;
}

static void on_closed(LDAP *ldap, Sockbuf *socket, struct ldap_conncb *self)
{
}

/* TLS 1.2 or later. Debian 12 builds libldap with GnuTLS, for which that has to be said in its own way. */
static bool set_tls(LDAP *ldap, const char *authorities, int check)
{
    const int least = LDAP_OPT_X_TLS_PROTOCOL_TLS1_2, as_client = 0;
    char *package = NULL;
    bool gnu = ldap_get_option(ldap, LDAP_OPT_X_TLS_PACKAGE, &package) == 0 && package != NULL &&
               strcmp(package, "GnuTLS") == 0;
    ldap_memfree(package);
    return ldap_set_option(ldap, LDAP_OPT_X_TLS_REQUIRE_CERT, &check) == 0 &&
           ldap_set_option(ldap, LDAP_OPT_X_TLS_CACERTFILE, authorities) == 0 &&
           ldap_set_option(ldap, LDAP_OPT_X_TLS_PROTOCOL_MIN, &least) == 0 &&
           (!gnu || ldap_set_option(ldap, LDAP_OPT_X_TLS_CIPHER_SUITE, "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1") == 0) &&
           ldap_set_option(ldap, LDAP_OPT_X_TLS_NEWCTX, &as_client) == 0;
}

/* One of libldap's codes. */
static int dial(struct query *query, const char *authorities, int check)
{
    const int version = LDAP_VERSION3;
    const struct timeval limit = {.tv_sec = ADDRESS_S};
    query->hooks = (struct ldap_conncb){.lc_add = on_connected, .lc_del = on_closed, .lc_arg = &query->reached};
    int code = ldap_initialize(&query->ldap, query->question.server);
    if (code != LDAP_SUCCESS) {
        return code;
    }
    /* A referral would lead to any server, without TLS. */
    if (ldap_set_option(query->ldap, LDAP_OPT_PROTOCOL_VERSION, &version) != 0 ||
        ldap_set_option(query->ldap, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) != 0 ||
        ldap_set_option(query->ldap, LDAP_OPT_NETWORK_TIMEOUT, &limit) != 0 ||
        ldap_set_option(query->ldap, LDAP_OPT_CONNECT_CB, &query->hooks) != 0 ||
        !set_tls(query->ldap, authorities, check)) {
        return LDAP_LOCAL_ERROR;
    }
    code = strncmp(query->question.server, "ldaps:", strlen("ldaps:")) == 0 ? ldap_connect(query->ldap)
                                                                            : ldap_start_tls_s(query->ldap, NULL, NULL);
    return code == LDAP_SUCCESS && ldap_tls_inplace(query->ldap) == 0 ? LDAP_CONNECT_ERROR : code;
}

static const char *common_name(X509_NAME *name, char ret_text[80])
{
    return X509_NAME_get_text_by_NID(name, NID_commonName, ret_text, 80) > 0 ? ret_text : "(unnamed)";
}

/* Active Directory's certificates may have no subject at all. */
static const char *server_name(X509 *certificate, char ret_text[80])
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    const char *found = NULL;
    for (int i = 0; found == NULL && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_DNS) {
            (void)snprintf(ret_text, 80, "%.*s", ASN1_STRING_length(name->d.dNSName),
                           ASN1_STRING_get0_data(name->d.dNSName));
            found = ret_text;
        }
    }
    GENERAL_NAMES_free(names);
    return found != NULL ? found : common_name(X509_get_subject_name(certificate), ret_text);
}

static int explain_certificate(struct query *query, X509 *certificate, const char *host)
{
    char name[80];
    if (X509_cmp_current_time(X509_get0_notAfter(certificate)) <= 0 ||
        X509_cmp_current_time(X509_get0_notBefore(certificate)) >= 0) {
        return directory_answer_set(
            &query->answer, DIRECTORY_AWAY,
            "the server's certificate has expired or is not yet valid: renew it, or correct this host's clock");
    }
    if (X509_check_ip_asc(certificate, host, 0) != 1 &&
        X509_check_host(certificate, host, 0, X509_CHECK_FLAG_ALWAYS_CHECK_SUBJECT, NULL) != 1) {
        return directory_answer_set(&query->answer, DIRECTORY_AWAY,
                                    "the server's certificate is for %s, not for %s: use that name for the server",
                                    server_name(certificate, name), host);
    }
    if (X509_get_signature_nid(certificate) == NID_sha1WithRSAEncryption) {
        return directory_answer_set(&query->answer, DIRECTORY_AWAY,
                                    "the server's certificate is signed with SHA-1: issue one with SHA-256");
    }
    return directory_answer_set(
        &query->answer, DIRECTORY_AWAY,
        "the server's certificate is signed by '%s', which is not trusted: specify that CA's certificate chain (--ca)",
        common_name(X509_get_issuer_name(certificate), name));
}

/* libldap does not tell why TLS failed. So a second connection, over which nothing is sent, fetches the certificate. */
static int explain_tls(struct query *query, const char *authorities)
{
    struct berval der = {0};
    LDAPURLDesc *url = NULL;
    X509 *certificate = NULL;
    (void)ldap_destroy(TAKE(query->ldap)); /* frees it in any case */
    if (dial(query, authorities, LDAP_OPT_X_TLS_NEVER) == LDAP_SUCCESS &&
        ldap_get_option(query->ldap, LDAP_OPT_X_TLS_PEERCERT, &der) == 0 && der.bv_val != NULL) {
        const unsigned char *at = (const unsigned char *)der.bv_val;
        certificate = d2i_X509(NULL, &at, (long)der.bv_len);
    }
    int rv = certificate != NULL && ldap_url_parse(query->question.server, &url) == 0
                 ? explain_certificate(query, certificate, url->lud_host)
                 : directory_answer_set(&query->answer, DIRECTORY_AWAY,
                                        "the server does not offer TLS 1.2 or later: install a certificate on it, and "
                                        "use ldaps:// for port 636 or ldap:// for 389");
    ldap_free_urldesc(url);
    X509_free(certificate);
    ber_memfree(der.bv_val);
    return rv;
}

int query_link_open(struct query *query)
{
    const char *ca = query->question.ca;
    char path[64] = HOST_AUTHORITIES, why[ERROR_TEXT_SIZE];
    CLEANUP(cleanup_fd) int file = ca[0] != '\0' ? file_in_memory(ca, strlen(ca)) : -1;
    if (ca[0] != '\0') {
        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
    }
    int code = dial(query, path, LDAP_OPT_X_TLS_DEMAND);
    if (code == LDAP_SUCCESS) {
        return 0;
    }
    if (code == LDAP_LOCAL_ERROR && !query->reached) {
        return directory_answer_set(&query->answer, DIRECTORY_AWAY,
                                    "cannot load the CA certificates: specify them again (--ca)");
    }
    if (!query->reached) {
        return directory_answer_set(
            &query->answer, DIRECTORY_AWAY,
            "cannot connect: the name does not resolve, the server is down, or the port is closed");
    }
    if (code > 0) { /* the server's own answer */
        return directory_answer_set(
            &query->answer, DIRECTORY_AWAY,
            "the server rejected STARTTLS, and passwords are never sent unencrypted: install a certificate on it (%s)",
            query_link_why(query, code, why));
    }
    return explain_tls(query, path);
}

/* ---- operations -------------------------------------------------------------------- */

int query_link_bind(const struct query *query, const char *name, const char *password)
{
    struct berval secret = {.bv_len = strlen(password), .bv_val = (char *)(uintptr_t)password};
    if (name[0] == '\0' || password[0] == '\0') {
        return LDAP_INVALID_CREDENTIALS;
    }
    return ldap_tls_inplace(query->ldap) == 0
               ? LDAP_SERVER_DOWN
               : ldap_sasl_bind_s(query->ldap, name, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
}

const char *query_link_why(const struct query *query, int code, char ret_text[ERROR_TEXT_SIZE])
{
    char *said = NULL;
    bool more =
        ldap_get_option(query->ldap, LDAP_OPT_DIAGNOSTIC_MESSAGE, &said) == 0 && said != NULL && said[0] != '\0';
    (void)snprintf(ret_text, ERROR_TEXT_SIZE, "%s%s%.160s", ldap_err2string(code), more ? ": " : "", more ? said : "");
    ldap_memfree(said);
    return ret_text;
}

int query_link_search(struct query *query, const char *base, int scope, const char *filter, const char *attributes,
                      LDAPMessage **ret_result)
{
    char words[512], why[ERROR_TEXT_SIZE], *list[ATTRIBUTES_MOST + 1] = {0}, *rest = words;
    CLEANUP(query_link_free) LDAPMessage *result = NULL;
    (void)snprintf(words, sizeof(words), "%s", attributes);
    for (size_t i = 0; i < ATTRIBUTES_MOST && rest != NULL; i++) {
        list[i] = strsep(&rest, " ");
    }
    int code = ldap_search_ext_s(query->ldap, base, scope, filter, list, 0, NULL, NULL, NULL, ENTRIES_MOST, &result);
    if (code == LDAP_NO_SUCH_OBJECT || code == LDAP_REFERRAL || code == LDAP_INVALID_DN_SYNTAX) {
        return directory_answer_set(&query->answer, DIRECTORY_AWAY,
                                    "'%.150s' does not exist or is not visible to %s: check %s", base,
                                    query->question.bind_name[0] != '\0' ? "this account" : "strangers",
                                    query->is_ad ? "domain and base" : "base and bind name");
    }
    if (code != LDAP_SUCCESS) {
        return directory_answer_set(&query->answer, DIRECTORY_AWAY, "the search failed: %s",
                                    query_link_why(query, code, why));
    }
    *ret_result = TAKE(result);
    return 0;
}

void query_link_free(LDAPMessage **result)
{
    (void)ldap_msgfree(*result); /* tells its type */
}

/* ---- values ------------------------------------------------------------------------ */

static bool line_of(const struct berval *value, char *ret_text, size_t size)
{
    bool fits = value != NULL && value->bv_len > 0 && value->bv_len < size &&
                memchr(value->bv_val, '\0', value->bv_len) == NULL;
    (void)snprintf(ret_text, size, "%.*s", fits ? (int)value->bv_len : 0, fits ? value->bv_val : "");
    if (!text_line_valid(ret_text)) {
        ret_text[0] = '\0';
    }
    return ret_text[0] != '\0';
}

bool query_link_text(const struct query *query, LDAPMessage *entry, const char *attribute, char *ret_text, size_t size)
{
    struct berval **values = entry != NULL ? ldap_get_values_len(query->ldap, entry, attribute) : NULL;
    bool found = line_of(values != NULL ? values[0] : NULL, ret_text, size);
    ldap_value_free_len(values);
    return found;
}

int64_t query_link_number(const struct query *query, LDAPMessage *entry, const char *attribute)
{
    char text[24];
    return query_link_text(query, entry, attribute, text, sizeof(text)) ? strtoll(text, NULL, 10) : 0;
}

bool query_link_has(const struct query *query, LDAPMessage *entry, const char *attribute, const char *value)
{
    struct berval **values = ldap_get_values_len(query->ldap, entry, attribute);
    bool found = false;
    for (size_t i = 0; !found && values != NULL && values[i] != NULL; i++) {
        char text[DIRECTORY_NAME_SIZE];
        found = line_of(values[i], text, sizeof(text)) && directory_same(text, value);
    }
    ldap_value_free_len(values);
    return found;
}

const char *query_link_escape(const void *data, size_t size, char ret_text[QUERY_ESCAPED_SIZE])
{
    struct berval plain = {.bv_len = size < DIRECTORY_TEXT_SIZE ? size : DIRECTORY_TEXT_SIZE - 1,
                           .bv_val = (char *)(uintptr_t)data};
    struct berval escaped = {0};
    (void)ldap_bv2escaped_filter_value(&plain, &escaped); /* an empty value finds nothing */
    (void)snprintf(ret_text, (size_t)QUERY_ESCAPED_SIZE, "%s", escaped.bv_val != NULL ? escaped.bv_val : "");
    ber_memfree(escaped.bv_val);
    return ret_text;
}
