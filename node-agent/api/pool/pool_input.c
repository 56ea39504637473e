/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/pool/pool_input.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"

#define BLANKS          " \t\r\n"
#define LIST_MARKS      BLANKS "\"',;"
#define KEYRING_MARKS   BLANKS "\"'[]"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define USER_PREFIX     "client."
#define DEFAULT_USER    "drover"

static const char *skip_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

static struct pool_text copy_until(const char *text, const char *marks)
{
    struct pool_text copy = {""};
    size_t length = strcspn(text, marks);
    memcpy(copy.text, text, length < sizeof(copy.text) ? length : sizeof(copy.text) - 1);
    return copy;
}

/* ---- addresses ---- */

struct pool_text pool_input_word(const char *text)
{
    struct pool_text word = copy_until(text + strspn(text, BLANKS), "");
    for (size_t length = strlen(word.text); length > 0 && strchr(BLANKS, word.text[length - 1]) != NULL; length--) {
        word.text[length - 1] = '\0';
    }
    return word;
}

struct pool_text pool_input_server(const char *text)
{
    const struct pool_text bare = pool_input_word(text);
    struct pool_text server = bare;
    struct in6_addr unused;
    if (inet_pton(AF_INET6, bare.text, &unused) == 1) {
        (void)snprintf(server.text, sizeof(server.text), "[%.*s]", INET6_ADDRSTRLEN, bare.text);
    }
    return server;
}

struct pool_text pool_input_path(const char *text)
{
    struct pool_text path = pool_input_word(text);
    for (size_t length = strlen(path.text); length > 1 && path.text[length - 1] == '/'; length--) {
        path.text[length - 1] = '\0';
    }
    return path;
}

struct pool_text pool_input_options(const char *text)
{
    struct pool_text options = {""};
    for (const char *at = text; *(at += strspn(at, BLANKS ",")) != '\0'; at += strcspn(at, BLANKS ",")) {
        size_t used = strlen(options.text);
        (void)snprintf(options.text + used, sizeof(options.text) - used, "%s%.*s", used > 0 ? "," : "",
                       (int)strcspn(at, BLANKS ","), at);
    }
    return options;
}

/* Ceph writes "v2:HOST:PORT/0", and the last address of a monitor is followed by a bracket. */
static struct pool_text read_address(const char *text, bool *ret_closes)
{
    struct pool_text word = copy_until(text, LIST_MARKS);
    char *address = word.text, *end = address + strlen(address);
    bool typed = skip_prefix(skip_prefix(text, "v1:"), "v2:") != text;
    address += typed ? strlen("v1:") : 0;
    *ret_closes = typed && end[-1] == ']' && (address[0] != '[' || strchr(address, ']') != end - 1);
    if (*ret_closes) {
        *--end = '\0';
    }
    if (end - address > 2 && strcmp(end - 2, "/0") == 0) {
        end[-2] = '\0';
    }
    return pool_input_server(address);
}

/* `ceph mon dump` has a line "RANK: ADDRESSES mon.NAME" for each monitor. Returns the next one's addresses, or "". */
static const char *skip_rank(const char *at)
{
    for (; *(at += strspn(at, LIST_MARKS)) != '\0'; at += strcspn(at, LIST_MARKS)) {
        size_t digits = strspn(at, "0123456789");
        if (digits > 0 && at[digits] == ':' && at[digits + 1] == ' ') {
            return at + digits + 1;
        }
    }
    return at;
}

void pool_input_monitors(const char *text, struct pool_monitors *ret_monitors)
{
    int label = 0;
    bool grouped = false, is_dump = skip_rank(text)[0] != '\0';
    size_t count = 0;
    (void)sscanf(text, " mon%*1[ _-]host =%n", &label);
    (void)sscanf(text, " monhost%*[ \t]%n", &label); /* storage.cfg of Proxmox VE */
    const char *at = is_dump ? skip_rank(text) : text + label;
    while (count <= POOL_MONITORS_MAX && *(at += strspn(at, LIST_MARKS)) != '\0') {
        bool opens = at[0] == '[' && at[1] == 'v', closes = false;
        const struct pool_text address = read_address(at + opens, &closes);
        if (opens || !grouped) {
            ret_monitors->at[count++] = address;
        } else if (skip_prefix(at, "v2:") != at) {
            ret_monitors->at[count - 1] = address;
        }
        grouped = (grouped || opens) && !closes;
        at += strcspn(at, LIST_MARKS);
        at = is_dump && !grouped ? skip_rank(at) : at;
    }
    ret_monitors->count = count;
}

/* ---- keys ---- */

struct keyring_entry {
    struct pool_text user; /* "": none is named */
    const char *key;       /* NULL: there is no further entry */
};

/* Reads by words, because a form's field drops line breaks. `ceph auth ls` writes "key:", and no brackets. */
static struct keyring_entry next_entry(const char *at)
{
    struct keyring_entry entry = {.key = NULL};
    while (entry.key == NULL && *(at += strspn(at, KEYRING_MARKS)) != '\0') {
        const char *user = skip_prefix(at, USER_PREFIX), *rest = skip_prefix(at, "key");
        rest += strspn(rest, BLANKS);
        if (user != at) {
            entry.user = copy_until(user, KEYRING_MARKS);
        } else if (rest != at && (rest[0] == '=' || rest[0] == ':')) {
            entry.key = rest + 1 + strspn(rest + 1, KEYRING_MARKS);
        }
        at += strcspn(at, at[0] == '#' || at[0] == ';' ? "\r\n" : KEYRING_MARKS);
    }
    return entry;
}

int pool_input_login(const char *keyring, const char *user, struct pool_login *ret_login, struct error *err)
{
    const char *text = skip_prefix(keyring, BYTE_ORDER_MARK);
    const struct pool_text given = pool_input_word(skip_prefix(user + strspn(user, BLANKS), USER_PREFIX));
    struct keyring_entry entry = next_entry(text);
    bool bare = entry.key == NULL, single = bare || next_entry(entry.key).key == NULL;
    bool unnamed = bare || (single && entry.user.text[0] == '\0');
    const struct pool_text wanted = given.text[0] != '\0' ? given
                                    : single && !unnamed  ? entry.user
                                                          : (struct pool_text){DEFAULT_USER};
    while (!unnamed && entry.key != NULL && strcmp(entry.user.text, wanted.text) != 0) {
        entry = next_entry(entry.key);
    }
    if (!bare && entry.key == NULL) {
        return error_refuse_field(err, DROVER_EBADINPUT, "pool_key_invalid", "ceph.key",
                                  "the keyring has no key of client.%.64s: use that user's keyring, or specify "
                                  "another user when you add the pool",
                                  wanted.text);
    }
    *ret_login = (struct pool_login){wanted, bare ? pool_input_word(text) : copy_until(entry.key, KEYRING_MARKS)};
    return pool_check_key(ret_login->key.text, err);
}
