/* SPDX-License-Identifier: Apache-2.0 */
/* A moment as people read it. */
#ifndef DROVER_CLI_CORE_TIME_TEXT_H
#define DROVER_CLI_CORE_TIME_TEXT_H

#include <stdint.h>

#define TIME_TEXT_SIZE 32
/* For complaints. */
#define TIME_TEXT_EXAMPLES "14:00, 'friday 18:00', yesterday or '2026-12-20 14:00'"

/* "2026-11-22 14:03:05.123+01:00" (local time, and how far that is from UTC) into `text`, which it returns. */
const char *time_text(uint64_t unix_ms, char text[TIME_TEXT_SIZE]);
/* The same without thousandths. */
const char *time_text_seconds(uint64_t unix_ms, char text[TIME_TEXT_SIZE]);
/* "42 s", "3 min 5 s", "2 h 10 min" */
const char *time_text_duration(uint64_t ms, char text[TIME_TEXT_SIZE]);
/*
 * What people type where a past moment is wanted: "14:00", "2026-12-20 14:00", "friday 18:00", "yesterday", "2 hours ago", "2026-12-20", or what the
 * others print. In ms since 1970, to the end of what it names; 0: it is no time. Without a day it is today, or yesterday where that is
 * still to come; a weekday is the last one.
 */
uint64_t time_text_read(const char *text);
/* The same, to the start of the day, minute or second that it names. */
uint64_t time_text_read_start(const char *text);
/* The same of a moment that is still to come, to the minute: "22:00", "saturday 20:00", "2026-12-20 14:00". 0: it is none. */
uint64_t time_text_next(const char *text);

#endif
