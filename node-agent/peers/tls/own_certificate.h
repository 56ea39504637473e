/* SPDX-License-Identifier: Apache-2.0 */
/* A certificate and its key that somebody brings for the page, judged and made ready for the server. Pure. */
#ifndef DROVER_NODE_AGENT_PEERS_TLS_OWN_CERTIFICATE_H
#define DROVER_NODE_AGENT_PEERS_TLS_OWN_CERTIFICATE_H

#include <stddef.h>
#include <stdint.h>

struct buffer;
struct error;

#define OWN_CERTIFICATE_SIZE_MAX 131072u /* of either text */

/* `certificate` and `key`: PEM with whatever stands around it, or DER in base64; in any order, and all of it may be in one of them
 * (the other: ""). Appends the certificate, the chain above it
 * and the key to `ret_pem`. DROVER_EBADINPUT with one line that says what to do. */
int own_certificate_judge(const char *certificate, const char *key, uint64_t now_unix_ms, struct buffer *ret_pem,
                          struct error *err);
/* When the first certificate of a PEM file ends; 0: there is none, or it never does. */
uint64_t own_certificate_until_ms(const void *pem, size_t size);
/* When it becomes valid; 0: there is none. */
uint64_t own_certificate_since_ms(const void *pem, size_t size);

/* Appends all certificates in `text`, which is as above, to `ret_pem`, and nothing else. DROVER_EBADINPUT with one line. */
int own_certificate_authorities(const char *text, struct buffer *ret_pem, struct error *err);
/* The names of the certificates of a PEM file, with commas between them; cut to fit. */
void own_certificate_names(const void *pem, size_t size, char *ret_text, size_t text_size);

/* Whether a server takes what own_certificate_judge() of an earlier release has let pass, with its key. */
int own_certificate_loads(const char *pem, struct error *err);

#endif
