/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A size as people type it: "512M", "4 GB", "1,5 GiB", "1 024 mb". K, M, G and T are powers of 1024, whatever follows them. The page
 * reads the same (web/sizes.js); tests/sizes.txt has the cases of both.
 */
#ifndef DROVER_BASE_FORMATS_SIZE_H
#define DROVER_BASE_FORMATS_SIZE_H

#include <stdbool.h>
#include <stdint.h>

struct error;

/* As the API has sizes: the unit must be there, and "1.500G" is 1.5G, because programs write it so. */
#define SIZE_OF_API '\0'

/*
 * `unit`: of a number without one, 'B', 'K', 'M', 'G' or 'T'; or SIZE_OF_API. A fraction that makes no whole bytes is rounded to
 * whole MiB, below 16 MiB to KiB. DROVER_EBADINPUT when it is no size, or beyond 64 bits; `err` gets a line only where the text may mean two sizes.
 */
int size_read(const char *text, char unit, uint64_t *ret_bytes, struct error *err);
/* "20Mbit", "1 Gbps", "500Mb", "500Mb/s" as bytes per second; these prefixes are powers of 1000. False: it is no bit rate. */
bool size_read_bit_rate(const char *text, uint64_t *ret_bytes);
/* A bit rate, or as size_read() a size that "/s" may follow. */
int size_read_rate(const char *text, char unit, uint64_t *ret_bytes, struct error *err);
/* The same, but a text that is also a size ("100Mb") means bytes, as it does for these limits in release 0.2.0. */
int size_read_limit(const char *text, char unit, uint64_t *ret_bytes, struct error *err);

#define SIZE_RATE_TEXT_SIZE 32u
/* "100 Mbit/s" or, unless `in_bits`, "12.5 MiB/s", rounded to one decimal. Returns `ret_text`. */
const char *size_rate_text(uint64_t bytes_per_second, bool in_bits, char ret_text[SIZE_RATE_TEXT_SIZE]);

#endif
