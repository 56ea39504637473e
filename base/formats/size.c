/* SPDX-License-Identifier: Apache-2.0 */
#include "base/formats/size.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"

#define FRACTION_DIGITS 7u /* 10^7 << 40 has room in 64 bits; what follows counts for nothing */
#define RATE_WHOLE_MAX  1000000u
#define RATE_TEXT_SIZE  32

struct number {
    uint64_t whole, fraction, scale; /* whole + fraction / scale */
    char mark;                       /* between groups of three digits; 0: there are none */
    unsigned groups;                 /* behind marks */
};

/* Bytes of the blank at `at`, also of those that keyboards and spreadsheets put between digits: U+00A0, U+2000 to U+200A, U+202F. */
static size_t blank_size(const char *at)
{
    const unsigned char *byte = (const unsigned char *)at;
    if (isspace(byte[0])) {
        return 1;
    }
    if (byte[0] == 0xc2 && byte[1] == 0xa0) {
        return 2;
    }
    return byte[0] == 0xe2 && byte[1] == 0x80 && ((byte[2] >= 0x80 && byte[2] <= 0x8a) || byte[2] == 0xaf) ? 3 : 0;
}

static const char *skip_blanks(const char *at)
{
    for (size_t size = blank_size(at); size > 0; size = blank_size(at)) {
        at += size;
    }
    return at;
}

static size_t digit_count(const char *at)
{
    return strspn(at, "0123456789");
}

/* False: more than 64 bits hold. */
static bool take_digits(const char **at, size_t count, uint64_t *number)
{
    for (; count > 0; count--, (*at)++) {
        if (__builtin_mul_overflow(*number, 10, number) ||
            __builtin_add_overflow(*number, (uint64_t)(**at - '0'), number)) {
            return false;
        }
    }
    return true;
}

/* What stands between two digits, and where it ends; 0: no such thing. */
static char mark_at(const char *at, const char **ret_end)
{
    *ret_end = skip_blanks(at);
    if (*ret_end != at) {
        return ' ';
    }
    *ret_end = at + 1;
    return *at == '.' || *at == ',' || *at == '\'' ? *at : '\0';
}

/* "1500", "1 500", "1,500,000.5". `point_only`: "1.500" is no group. */
static bool take_number(const char **at, bool point_only, struct number *number)
{
    const char *end = NULL;
    size_t count = digit_count(*at);
    bool grouped = count >= 1 && count <= 3 && **at != '0';
    if (count == 0 || !take_digits(at, count, &number->whole)) {
        return false;
    }
    char mark = mark_at(*at, &end);
    while (grouped && mark != '\0' && !(point_only && mark == '.') && (number->groups == 0 || mark == number->mark) &&
           digit_count(end) == 3) {
        *at = end;
        number->mark = mark;
        number->groups++;
        if (!take_digits(at, 3, &number->whole)) {
            return false;
        }
        mark = mark_at(*at, &end);
    }
    count = mark == '.' || mark == ',' ? digit_count(end) : 0;
    if (count > 0 && mark != number->mark) {
        size_t used = count < FRACTION_DIGITS ? count : FRACTION_DIGITS;
        *at = end;
        (void)take_digits(at, used, &number->fraction); /* so few fit */
        *at += count - used;
        for (; used > 0; used--) {
            number->scale *= 10;
        }
        number->mark = ' '; /* the point is known, so the groups are */
    }
    return true;
}

/* "G", "GB", "GiB", "Gi", "Gbytes", "Go"; "B", "bytes"; the whole rest of the text. */
static bool take_unit(const char *at, char unit, unsigned *ret_shift)
{
    static const char units[] = "BKMGT";
    static const char *const rests[] = {"", "B", "byte", "bytes", "o", "i", "iB", "io"};
    char first = (char)toupper((unsigned char)*at);
    const char *found = first == '\0' ? strchr(units, unit) : strchr(units + 1, first);
    if (first != '\0' && found != NULL) {
        at++;
    } else if (first != '\0') {
        found = first == 'B' || first == 'O' ? units : NULL;
    }
    if (found == NULL || *found == '\0') {
        return false;
    }
    *ret_shift = 10 * (unsigned)(found - units);
    size_t most = found == units ? 5 : sizeof(rests) / sizeof(rests[0]); /* no "iB" alone */
    for (size_t i = 0; i < most; i++) {
        size_t size = strlen(rests[i]);
        if (strncasecmp(at, rests[i], size) == 0 && *skip_blanks(at + size) == '\0') {
            return true;
        }
    }
    return false;
}

/* DROVER_EBADINPUT: less than a byte, or beyond 64 bits. */
static int to_bytes(const struct number *number, unsigned shift, uint64_t *ret_bytes)
{
    uint64_t part = number->fraction << shift, bytes = 0;
    bool exact = part % number->scale == 0;
    if (number->whole > UINT64_MAX >> shift || (shift == 0 && !exact)) {
        return DROVER_EBADINPUT;
    }
    bytes = (number->whole << shift) + part / number->scale; /* the part is below 1 << shift */
    if (!exact) {
        uint64_t step = bytes >= 16u << 20 ? 1u << 20 : bytes >= 16u << 10 ? 1u << 10 : 1;
        bytes = bytes > UINT64_MAX - step ? bytes : (bytes + step / 2) / step * step;
    }
    *ret_bytes = bytes;
    return 0;
}

int size_read(const char *text, char unit, uint64_t *ret_bytes, struct error *err)
{
    struct number number = {.scale = 1};
    unsigned shift = 0;
    const char *at = skip_blanks(text);
    if (!take_number(&at, unit == SIZE_OF_API, &number) || !take_unit(skip_blanks(at), unit, &shift)) {
        return DROVER_EBADINPUT;
    }
    if (number.groups == 1 &&
        (number.mark == '.' || number.mark == ',')) { /* a thousand for some, a fraction for others */
        return error_set(err, DROVER_EBADINPUT,
                         "ambiguous number: %" PRIu64 " or %" PRIu64 ".%03" PRIu64 "? Write it without the '%c'",
                         number.whole, number.whole / 1000, number.whole % 1000, number.mark);
    }
    return to_bytes(&number, shift, ret_bytes);
}

bool size_read_bit_rate(const char *text, uint64_t *ret_bytes)
{
    static const char prefixes[] = "KMG";
    struct number number = {.scale = 1};
    const char *at = skip_blanks(text);
    if (!take_number(&at, true, &number) || number.whole >= RATE_WHOLE_MAX || number.mark == ',') {
        return false;
    }
    at = skip_blanks(at);
    const char *prefix = *at != '\0' ? strchr(prefixes, toupper((unsigned char)*at)) : NULL;
    if (prefix == NULL) {
        return false;
    }
    bool small_b = *at == *prefix && (strcmp(at + 1, "b") == 0 || strcmp(at + 1, "b/s") == 0); /* "mb" is bytes */
    if (!small_b && strncasecmp(at + 1, "bit", 3) != 0 && strncmp(at + 1, "bps", 3) != 0) {
        return false;
    }
    uint64_t bytes = 1000 / 8;
    for (; prefix > prefixes; prefix--) {
        bytes *= 1000;
    }
    *ret_bytes = number.whole * bytes + number.fraction * bytes / number.scale;
    return *ret_bytes > 0;
}

int size_read_rate(const char *text, char unit, uint64_t *ret_bytes, struct error *err)
{
    char size[RATE_TEXT_SIZE];
    size_t length = strlen(text);
    if (size_read_bit_rate(text, ret_bytes)) {
        return 0;
    }
    if (length < 3 || length >= sizeof(size) || text[length - 3] == 'b' || /* "mb/s" may mean bits or bytes */
        strcmp(text + length - 2, "/s") != 0) {
        return size_read(text, unit, ret_bytes, err);
    }
    (void)snprintf(size, sizeof(size), "%.*s", (int)length - 2, text);
    return size_read(size, unit, ret_bytes, err);
}

int size_read_limit(const char *text, char unit, uint64_t *ret_bytes, struct error *err)
{
    return size_read(text, unit, ret_bytes, NULL) == 0 ? 0 : size_read_rate(text, unit, ret_bytes, err);
}

const char *size_rate_text(uint64_t bytes_per_second, bool in_bits, char ret_text[SIZE_RATE_TEXT_SIZE])
{
    static const char *const bit_units[] = {"kbit", "Mbit", "Gbit"}, *const byte_units[] = {"KiB", "MiB", "GiB"};
    uint64_t step = in_bits ? 1000 : 1024, unit = in_bits ? 1000 / 8 : 1024;
    size_t index = 0;
    for (; index < 2 && bytes_per_second >= unit * step; index++) {
        unit *= step;
    }
    uint64_t tenths = bytes_per_second / unit * 10 + (bytes_per_second % unit * 10 + unit / 2) / unit;
    const char decimal[] = {'.', (char)('0' + tenths % 10), '\0'};
    (void)snprintf(ret_text, SIZE_RATE_TEXT_SIZE, "%" PRIu64 "%s %s/s", tenths / 10, tenths % 10 != 0 ? decimal : "",
                   in_bits ? bit_units[index] : byte_units[index]);
    return ret_text;
}
