/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/standby/site_token.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "base/err.h"

#define BEGINNING  "drover-standby1-"
#define KEY_DIGITS 64u
#define CHECK_AT   (sizeof(BEGINNING) + KEY_DIGITS)
#define REST_AT    (CHECK_AT + 9)
#define LINK       "<mailto:" /* that a mail program puts behind what looks like a mail address */
#define IN_HOST    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

static unsigned long check_of(const char *key, const char *addresses, size_t size)
{
    return crc32(crc32(0, (const Bytef *)key, KEY_DIGITS), (const Bytef *)addresses, (uInt)size);
}

void site_token_write(const struct site_token *token, char ret_text[SITE_TOKEN_SIZE])
{
    char addresses[SITE_TOKEN_ADDRESSES * LIMIT_ADDRESS_SIZE] = "";
    size_t used = 0;
    for (size_t i = 0; i < token->count; i++) {
        used +=
            (size_t)snprintf(addresses + used, sizeof(addresses) - used, "%s%s", i > 0 ? "," : "", token->addresses[i]);
    }
    for (char *at = addresses; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    (void)snprintf(ret_text, SITE_TOKEN_SIZE, BEGINNING "%.64s-%08lx@%s", token->key,
                   check_of(token->key, addresses, used), addresses);
}

/* HOST or [IPV6], with ":PORT" or without. Only in letters that a mail leaves alone. */
static bool read_address(const char *text, size_t length, unsigned port, char ret_address[LIMIT_ADDRESS_SIZE])
{
    size_t bracket = text[0] == '[', host = bracket + strspn(text + bracket, bracket != 0 ? IN_HOST ":%" : IN_HOST);
    if (host == bracket || host >= LIMIT_ADDRESS_SIZE || (bracket != 0 && text[host++] != ']')) {
        return false;
    }
    size_t digits = text[host] == ':' ? strspn(text + host + 1, "0123456789") : 0;
    unsigned long given = digits > 0 ? strtoul(text + host + 1, NULL, 10) : port;
    return length == host + (digits > 0) + digits && given > 0 && given <= UINT16_MAX &&
           snprintf(ret_address, LIMIT_ADDRESS_SIZE, "%.*s:%lu", (int)host, text, given) < LIMIT_ADDRESS_SIZE;
}

int site_token_addresses(struct site_token *token, const char *text, unsigned port, struct error *err)
{
    token->count = 0;
    for (text += strspn(text, ", "); *text != '\0'; text += strspn(text, ", ")) {
        size_t length = strcspn(text, ", ");
        if (token->count == SITE_TOKEN_ADDRESSES ||
            !read_address(text, length, port, token->addresses[token->count++])) {
            return error_refuse_field(
                err, DROVER_EBADINPUT, "site_addresses_invalid", "addresses",
                "address '%.*s': specify at most %u addresses, such as office.example.org or 203.0.113.7:%u",
                (int)(length < 80 ? length : 80), text, SITE_TOKEN_ADDRESSES, port);
        }
        text += length;
    }
    return 0;
}

/* Of its addresses: the mail may go on behind them. 0: nowhere is the check right. */
static size_t addresses_size(const char *token)
{
    const char *key = token + strlen(BEGINNING);
    size_t size =
        strlen(token) > REST_AT && strspn(key, "0123456789abcdef") == KEY_DIGITS ? strlen(token) - REST_AT : 0;
    for (; size > 0; size--) {
        char check[24];
        (void)snprintf(check, sizeof(check), "%08lx@", check_of(key, token + REST_AT, size));
        if (strncmp(token + CHECK_AT, check, strlen(check)) == 0) {
            break;
        }
    }
    return size;
}

int site_token_read(const char *text, struct site_token *ret_token, struct error *err)
{
    char plain[SITE_TOKEN_SIZE] = "";
    size_t used = 0;
    for (; *text != '\0' && used + 1 < sizeof(plain); text++) {
        if (strncmp(text, LINK, strlen(LINK)) == 0 && strchr(text, '>') != NULL) {
            text = strchr(text, '>');
        }
        unsigned char c = (unsigned char)*text;
        if (c > ' ' && c < 127 && strchr("'\"`<>=|", c) == NULL) {
            plain[used++] = (char)tolower(c);
        }
    }
    char *token = strstr(plain, BEGINNING);
    if (token == NULL) {
        return error_refuse_field(err, DROVER_EBADINPUT, "site_token_invalid", "token",
                                  "invalid standby token: create one with 'drover standby token' at the primary site");
    }
    size_t size = addresses_size(token);
    if (size == 0) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "site_token_damaged", "token",
            "the token is truncated or altered: copy the whole line again. To use another address, add --address");
    }
    token[REST_AT + size] = '\0';
    (void)snprintf(ret_token->key, sizeof(ret_token->key), "%.64s", token + strlen(BEGINNING));
    return site_token_addresses(ret_token, token + REST_AT, 0, err);
}
