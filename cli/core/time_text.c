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

/* "", "Z", "+01:00", "+0100", "+01". */
static bool read_zone(const char *text, struct rest *ret_rest)
{
    ret_rest->zoned = text[0] != '\0';
    text += text[0] == ' ';
    if (!ret_rest->zoned || strcasecmp(text, "Z") == 0 || strcasecmp(text, "UTC") == 0) {
        return true;
    }
    struct tm parts = {0};
    const char *end = strptime(text, "%z", &parts);
    ret_rest->offset_s = parts.tm_gmtoff;
    return end != NULL && end[0] == '\0' && end[-1] != ':' && labs(parts.tm_gmtoff) < 15L * 3600;
}

/* What may follow the minute: ":05", ".123", and a zone. */
static bool read_rest(const char *text, struct rest *ret_rest)
{
    int used = 0;
    if (text[0] == ':' && sscanf(text, ":%2u%n", &ret_rest->second, &used) != 1) {
        return false;
    }
    text += used;
    size_t digits = text[0] == '.' || text[0] == ',' ? strspn(text + 1, "0123456789") : 0;
    return read_zone(digits > 0 ? text + 1 + digits : text, ret_rest) && ret_rest->second <= 59;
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

/* "", "18:00", "18:00:05": what is left out is as early or as late as the second in `ret_rest`. */
static bool read_clock(const char *text, struct tm *parts, struct rest *ret_rest)
{
    unsigned hour = ret_rest->second == 0 ? 0 : 23, minute = ret_rest->second;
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

/* In seconds. `second` is 0 for the start of what the text names, and 59 for its end. */
static uint64_t read_time(const char *text, unsigned second)
{
    time_t now = time(NULL);
    struct tm parts = {0};
    struct rest rest = {.second = second};
    unsigned year = 0, month = 0, day = 0;
    int used = 0, back = 0;
    bool dated = sscanf(text, "%4u-%2u-%2u%n", &year, &month, &day, &used) == 3;
    if (localtime_r(&now, &parts) == NULL) {
        return 0;
    }
    time_t ago = read_ago(text);
    if (strcasecmp(text, "now") == 0 || (ago != 0 && ago < now)) {
        return (uint64_t)(now - ago);
    }
    bool named = !dated && read_day(text, parts.tm_wday, &back, &used);
    used = dated || named ? used : 0;
    bool separated = text[used] == ' ' || (strncasecmp(text + used, "T", 1) == 0 && text[used + 1] != '\0');
    bool spaced = !dated || text[used] == '\0' || separated;
    used += dated && separated;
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
    if ((weekday || alone) && text[used] != '\0' &&
        at > now + second) { /* it is still to come: the one before is meant */
        made = wanted;
        made.tm_mday -= weekday ? 7 : 1;
        at = mktime(&made);
    }
    bool other = dated && (made.tm_mon != (int)month - 1 || made.tm_mday != (int)day); /* 2026-02-30 */
    return at <= 0 || other ? 0 : (uint64_t)at;
}

uint64_t time_text_read(const char *text)
{
    uint64_t unix_s = read_time(text, 59);
    return unix_s != 0 ? unix_s * MS_PER_S + MS_PER_S - 1 : 0;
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
    char span[32]; /* "--since 10m" */
    (void)snprintf(span, sizeof(span), "%.24s ago", text + (text[0] == '-'));
    return read_time(read_ago(span) != 0 ? span : text, 0) * MS_PER_S;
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
