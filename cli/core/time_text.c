/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/time_text.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/clock.h"

static const char *print(uint64_t unix_ms, const char *thousandths, char text[TIME_TEXT_SIZE])
{
    time_t seconds = (time_t)(unix_ms / MS_PER_S);
    struct tm local = {0};
    (void)localtime_r(&seconds, &local);
    size_t size = strftime(text, TIME_TEXT_SIZE, "%Y-%m-%d %H:%M:%S", &local);
    long minutes = local.tm_gmtoff / 60;
    (void)snprintf(text + size, TIME_TEXT_SIZE - size, "%s%c%02ld:%02ld", thousandths, minutes < 0 ? '-' : '+',
                   labs(minutes) / 60, labs(minutes) % 60);
    return text;
}

const char *time_text(uint64_t unix_ms, char text[TIME_TEXT_SIZE])
{
    char thousandths[8];
    (void)snprintf(thousandths, sizeof(thousandths), ".%03u", (unsigned)(unix_ms % MS_PER_S));
    return print(unix_ms, thousandths, text);
}

const char *time_text_seconds(uint64_t unix_ms, char text[TIME_TEXT_SIZE])
{
    return print(unix_ms, "", text);
}

struct rest {
    unsigned second;
    long offset_s; /* east of UTC */
    bool zoned;
};

/* What may follow the minute: ":05", ".123", "+01:00". */
static bool read_rest(const char *text, struct rest *ret_rest)
{
    unsigned thousandths = 0, hours = 0, minutes = 0;
    char sign = '+';
    int used = 0;
    if (text[0] == ':') {
        if (sscanf(text, ":%2u%n", &ret_rest->second, &used) != 1) {
            return false;
        }
        text += used;
    }
    used = 0;
    if (text[0] == '.' && sscanf(text, ".%3u%n", &thousandths, &used) == 1) {
        text += used;
    }
    used = 0;
    if ((text[0] == '+' || text[0] == '-') && sscanf(text, "%c%2u:%2u%n", &sign, &hours, &minutes, &used) == 3) {
        ret_rest->zoned = true;
        ret_rest->offset_s = (sign == '-' ? -60L : 60L) * (long)(hours * 60 + minutes);
        text += used;
    }
    return text[0] == '\0' && ret_rest->second <= 59 && hours <= 14 && minutes <= 59;
}

/* Days that have names: how many days before today. A weekday is the last one, which may be today. */
static bool read_day(const char *text, int today, int *ret_back, int *ret_used)
{
    static const char *const days[] = {"sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"};
    size_t length = strcspn(text, " ");
    *ret_used = (int)length + (text[length] == ' ');
    if ((length == 5 && strncasecmp(text, "today", 5) == 0) ||
        (length == 9 && strncasecmp(text, "yesterday", 9) == 0)) {
        *ret_back = length == 9;
        return true;
    }
    for (int day = 0; day < 7; day++) {
        if (length >= 3 && length <= strlen(days[day]) && strncasecmp(text, days[day], length) == 0) {
            *ret_back = (today + 7 - day) % 7;
            return true;
        }
    }
    return false;
}

/* "", "18:00", "18:00:05": a day without a time is meant to its end. */
static bool read_clock(const char *text, struct tm *parts, struct rest *ret_rest)
{
    unsigned hour = 23, minute = 59;
    int used = 0;
    if (text[0] != '\0' &&
        (sscanf(text, "%2u:%2u%n", &hour, &minute, &used) != 2 || !read_rest(text + used, ret_rest))) {
        return false;
    }
    parts->tm_hour = (int)hour;
    parts->tm_min = (int)minute;
    parts->tm_sec = (int)ret_rest->second;
    parts->tm_isdst = -1; /* another day may have another time than today */
    return hour <= 23 && minute <= 59;
}

/* "5 minutes ago", "2h ago". Seconds; 0: it is no such text. */
static time_t read_ago(const char *text)
{
    static const struct {
        const char *name;
        time_t seconds;
    } units[] = {{"minutes", 60}, {"mins", 60}, {"hours", 3600}, {"days", 86400}, {"weeks", 604800}};
    char unit[8], last[4];
    unsigned number = 0;
    int used = 0;
    if (text[0] < '0' || text[0] > '9' || sscanf(text, "%3u %7[a-zA-Z] %3s%n", &number, unit, last, &used) != 3 ||
        text[used] != '\0' || strcasecmp(last, "ago") != 0) {
        return 0;
    }
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (strncasecmp(unit, units[i].name, strlen(unit)) == 0) {
            return units[i].seconds * number;
        }
    }
    return 0;
}

uint64_t time_text_read(const char *text)
{
    time_t now = time(NULL);
    struct tm parts = {0};
    struct rest rest = {.second = 59};
    unsigned year = 0, month = 0, day = 0;
    int used = 0, back = 0;
    bool dated = sscanf(text, "%4u-%2u-%2u%n", &year, &month, &day, &used) == 3;
    if (localtime_r(&now, &parts) == NULL) {
        return 0;
    }
    time_t ago = read_ago(text);
    if (strcasecmp(text, "now") == 0 || (ago != 0 && ago < now)) {
        return (uint64_t)(now - ago) * MS_PER_S + MS_PER_S - 1;
    }
    bool named = !dated && read_day(text, parts.tm_wday, &back, &used);
    used = dated || named ? used : 0;
    bool spaced = !dated || text[used] == '\0' || text[used] == ' ';
    used += dated && text[used] == ' ';
    if (dated) {
        parts.tm_year = (int)year - 1900;
        parts.tm_mon = (int)month - 1;
        parts.tm_mday = (int)day;
    }
    parts.tm_mday -= back;
    struct tm wanted = parts;
    if (!spaced || (!dated && !named && text[0] == '\0') || !read_clock(text + used, &wanted, &rest) ||
        (rest.zoned && !dated)) {
        return 0;
    }
    struct tm made = wanted;
    time_t at = rest.zoned ? timegm(&made) - rest.offset_s : mktime(&made);
    bool weekday = named && strncasecmp(text, "today", 5) != 0 && back == 0, alone = !dated && !named;
    if ((weekday || alone) && text[used] != '\0' && at > now + 59) { /* it is still to come: the one before is meant */
        made = wanted;
        made.tm_mday -= weekday ? 7 : 1;
        at = mktime(&made);
    }
    bool other = dated && (made.tm_mon != (int)month - 1 || made.tm_mday != (int)day); /* 2026-02-30 */
    return at <= 0 || other ? 0 : (uint64_t)at * MS_PER_S + MS_PER_S - 1;
}

uint64_t time_text_next(const char *text)
{
    uint64_t unix_ms = strchr(text, ':') != NULL ? time_text_read(text) : 0;
    bool dated = strchr(text, '-') != NULL || strncasecmp(text, "today", 5) == 0, named = text[0] > '9';
    time_t at = (time_t)(unix_ms / MS_PER_S / 60 * 60);
    struct tm parts = {0};
    if (at != 0 && !dated && at <= time(NULL) && localtime_r(&at, &parts) != NULL) {
        parts.tm_mday += named ? 7 : 1;
        parts.tm_isdst = -1;
        at = mktime(&parts);
    }
    return at > time(NULL) ? (uint64_t)at * MS_PER_S : 0;
}

uint64_t time_text_read_start(const char *text)
{
    uint64_t end_unix_ms = time_text_read(text);
    unsigned colons = 0;
    for (const char *at = text; *at != '\0' && *at != '+'; at++) {
        colons += *at == ':';
    }
    uint64_t length_ms = colons == 0 ? UINT64_C(86400000) : colons == 1 ? 60000 : 1000;
    return end_unix_ms >= length_ms ? end_unix_ms - length_ms + 1 : 0;
}

const char *time_text_duration(uint64_t ms, char text[TIME_TEXT_SIZE])
{
    unsigned long long seconds = (ms + 500) / 1000, minutes = seconds / 60;
    if (minutes == 0) {
        (void)snprintf(text, TIME_TEXT_SIZE, "%llu s", seconds);
    } else if (minutes < 60) {
        (void)snprintf(text, TIME_TEXT_SIZE, "%llu min %llu s", minutes, seconds % 60);
    } else {
        (void)snprintf(text, TIME_TEXT_SIZE, "%llu h %llu min", minutes / 60, minutes % 60);
    }
    return text;
}
