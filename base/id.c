/* SPDX-License-Identifier: Apache-2.0 */
/* Identities, random and made of others, and which names are names. */
#include "base/id.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"

#define RANDOM_BYTES   16
#define UUID_TEXT_SIZE 36

static const char digits[] = "0123456789abcdef";

/* Kernels before 3.17 have no getrandom(): those of some NAS, in whose containers witnesses run. */
static ssize_t read_device(void *data, size_t size)
{
    CLEANUP(cleanup_fd) int fd = open("/dev/urandom", O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -1 : read(fd, data, size);
}

int id_random_bytes(void *data, size_t size)
{
    uint8_t *at = data;
    while (size > 0) {
        ssize_t got = getrandom(at, size, 0);
        got = got < 0 && errno == ENOSYS ? read_device(at, size) : got;
        if (got < 0) {
            if (errno == EINTR) {
                continue;
            }
            return -errno;
        }
        at += got;
        size -= (size_t)got;
    }
    return 0;
}

int id_random_text(char ret_text[ID_TEXT_SIZE])
{
    uint8_t bytes[RANDOM_BYTES];
    int rv = id_random_bytes(bytes, sizeof(bytes));
    if (rv != 0) {
        return rv;
    }
    for (size_t i = 0; i < sizeof(bytes); i++) {
        ret_text[2 * i] = digits[bytes[i] >> 4];
        ret_text[2 * i + 1] = digits[bytes[i] & 15];
    }
    ret_text[2 * sizeof(bytes)] = '\0';
    return 0;
}

static int read_text(const char *path, char ret_text[ID_TEXT_SIZE])
{
    CLEANUP(cleanup_fd)
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    char text[ID_TEXT_SIZE] = {0};
    ssize_t got = read(fd, text, sizeof(text) - 1);
    if (got < 0) {
        return -errno;
    }
    text[strcspn(text, "\n")] = '\0';
    if (text[0] == '\0') {
        return -EIO;
    }
    memcpy(ret_text, text, sizeof(text));
    return 0;
}

int id_boot_text(char ret_text[ID_TEXT_SIZE])
{
    return read_text("/proc/sys/kernel/random/boot_id", ret_text);
}

int id_machine_text(char ret_text[ID_TEXT_SIZE])
{
    return read_text("/sys/class/dmi/id/product_uuid", ret_text);
}

static bool is_alphanumeric(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

bool id_name_valid(const char *name)
{
    size_t length = strnlen(name, LIMIT_NAME_SIZE);
    if (length == 0 || length >= LIMIT_NAME_SIZE) {
        return false;
    }
    for (size_t i = 0; i < length; i++) {
        bool inner_dash = name[i] == '-' && i > 0 && i + 1 < length;
        if (!is_alphanumeric(name[i]) && !inner_dash) {
            return false;
        }
    }
    return true;
}

static int hex_value(char digit)
{
    if (digit >= '0' && digit <= '9') {
        return digit - '0';
    }
    digit = (char)(digit | 0x20);
    return digit >= 'a' && digit <= 'f' ? digit - 'a' + 10 : -1;
}

int id_uuid_parse(const char *text, uint8_t ret_uuid[ID_UUID_SIZE])
{
    uint8_t uuid[ID_UUID_SIZE] = {0};
    if (strlen(text) != UUID_TEXT_SIZE) {
        return DROVER_EBADINPUT;
    }
    unsigned count = 0;
    for (unsigned i = 0; i < UUID_TEXT_SIZE; i++) {
        if (i == 8 || i == 13 || i == 18 || i == 23) {
            if (text[i] != '-') {
                return DROVER_EBADINPUT;
            }
            continue;
        }
        int value = hex_value(text[i]);
        if (value < 0) {
            return DROVER_EBADINPUT;
        }
        uuid[count / 2] = (uint8_t)(uuid[count / 2] << 4 | value);
        count++;
    }
    memcpy(ret_uuid, uuid, sizeof(uuid));
    return 0;
}

void id_uuid_text(const uint8_t uuid[ID_UUID_SIZE], char ret_text[ID_TEXT_SIZE])
{
    char *at = ret_text;
    for (unsigned i = 0; i < ID_UUID_SIZE; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10) {
            *at++ = '-';
        }
        *at++ = digits[uuid[i] >> 4];
        *at++ = digits[uuid[i] & 15];
    }
    *at = '\0';
}

/* FNV-1a, twice with different beginnings: alike names must differ, no more. */
static uint64_t hash(const char *text, uint64_t number, uint64_t start)
{
    uint64_t value = start;
    for (const char *at = text; *at != '\0'; at++) {
        value = (value ^ (uint8_t)*at) * UINT64_C(0x100000001b3);
    }
    for (unsigned i = 0; i < 8; i++) {
        value = (value ^ (uint8_t)(number >> (8 * i))) * UINT64_C(0x100000001b3);
    }
    return value;
}

void id_uuid_make(const char *name, uint64_t number, uint8_t ret_uuid[ID_UUID_SIZE])
{
    uint64_t first = hash(name, number, UINT64_C(0xcbf29ce484222325));
    uint64_t second = hash(name, number, first ^ UINT64_C(0x9e3779b97f4a7c15));
    for (unsigned i = 0; i < 8; i++) {
        ret_uuid[i] = (uint8_t)(first >> (8 * i));
        ret_uuid[8 + i] = (uint8_t)(second >> (8 * i));
    }
    ret_uuid[6] = (uint8_t)((ret_uuid[6] & 0x0f) | 0x80); /* version 8: of one's own */
    ret_uuid[8] = (uint8_t)((ret_uuid[8] & 0x3f) | 0x80); /* variant of RFC 9562 */
}

void id_uuid_make_text(const char *name, uint64_t number, char ret_text[ID_TEXT_SIZE])
{
    uint8_t uuid[ID_UUID_SIZE];
    id_uuid_make(name, number, uuid);
    id_uuid_text(uuid, ret_text);
}

/* The ASCII spelling of a Latin-1 letter in UTF-8, which is never longer. NULL: `text` begins with none. */
static const char *latin_spelling(const char *text)
{
    static const char *const letters[] = {"a", "a",  "a",  "a", "ae", "aa", "ae", "c", "e",  "e", "e",
                                          "e", "i",  "i",  "i", "i",  "d",  "n",  "o", "o",  "o", "o",
                                          "oe", NULL, "oe", "u", "u",  "u",  "ue", "y", "th", "y"};
    const unsigned char *bytes = (const unsigned char *)text;
    if (bytes[0] != 0xc3 || (bytes[1] & 0xc0) != 0x80) {
        return NULL;
    }
    return bytes[1] == 0x9f ? "ss" : letters[bytes[1] & 0x1f];
}

void id_name_tidy(const char *typed, char ret_name[LIMIT_NAME_SIZE + 1])
{
    static const char blanks[] = " \t\r\n()", between[] = " \t\r\n()_.";
    typed += strspn(typed, blanks);
    size_t size = strlen(typed), used = 0;
    while (size > 0 && strchr(blanks, typed[size - 1]) != NULL) {
        size--;
    }
    for (size_t i = 0; i < size && used < LIMIT_NAME_SIZE; i++) { /* one that is cut off is longer than all users' */
        const char *spelling = latin_spelling(typed + i);
        if (spelling != NULL) {
            while (*spelling != '\0' && used < LIMIT_NAME_SIZE) {
                ret_name[used++] = *spelling++;
            }
            i++;
        } else if (strchr(between, typed[i]) == NULL) {
            ret_name[used++] = (char)tolower((unsigned char)typed[i]);
        } else if (i == 0 || strchr(between, typed[i - 1]) == NULL) {
            ret_name[used++] = '-';
        }
    }
    ret_name[used] = '\0';
}

bool id_name_typed(char *name)
{
    char tidy[LIMIT_NAME_SIZE + 1];
    id_name_tidy(name, tidy);
    if (strpbrk(name, "_.\t\r\n") == NULL && id_name_valid(tidy)) { /* not a file, an address or a list of names */
        memcpy(name, tidy, strlen(tidy) + 1);
        return true;
    }
    for (char *at = name; *at != '\0'; at++) {
        *at = (char)(*at >= 'A' && *at <= 'Z' ? *at - 'A' + 'a' : *at);
    }
    return id_name_valid(name);
}
