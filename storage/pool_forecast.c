/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/pool_forecast.h"

#include <stdlib.h>
#include <string.h>

#define YEAR_DAYS     365u
#define ONE_OFF_TIMES 4 /* the change of a usual day */

bool pool_forecast_add(struct pool_days *days, uint64_t day, uint64_t used_bytes)
{
    if (day + 1 < days->day) {
        days->count = 0; /* the clock was set back: nobody knows how old these are */
    }
    if (days->count > 0 && day <= days->day) {
        return false;
    }
    /* A host that was off has used as much as before. */
    uint64_t passed = days->count == 0 ? 1 : day - days->day;
    for (uint64_t i = 0; i < passed && i < POOL_DAYS; i++) {
        uint64_t last = i + 1 == passed || days->count == 0 ? used_bytes : days->used_bytes[days->count - 1];
        if (days->count == POOL_DAYS) {
            memmove(days->used_bytes, days->used_bytes + 1, (POOL_DAYS - 1) * sizeof(last));
            days->count--;
        }
        days->used_bytes[days->count++] = last;
    }
    days->used_bytes[days->count - 1] = used_bytes;
    days->day = day;
    return true;
}

static int compare_changes(const void *a, const void *b)
{
    int64_t one = *(const int64_t *)a, other = *(const int64_t *)b;
    return (one > other) - (one < other);
}

static int64_t median(int64_t *changes)
{
    qsort(changes, POOL_DAYS - 1, sizeof(*changes), compare_changes);
    return changes[(POOL_DAYS - 1) / 2];
}

/* An import, a restore or a deletion is no trend: its day counts as a usual one. The median alone would forget idle weekends. */
static uint64_t growth_a_day(const struct pool_days *days)
{
    int64_t changes[POOL_DAYS - 1], sizes[POOL_DAYS - 1], week = 0;
    for (size_t i = 0; i < POOL_DAYS - 1; i++) {
        changes[i] =
            (int64_t)(days->used_bytes[i + 1] >> 10) - (int64_t)(days->used_bytes[i] >> 10); /* KiB: no sum overflows */
        sizes[i] = llabs(changes[i]);
    }
    int64_t usual = median(changes), most = ONE_OFF_TIMES * median(sizes);
    for (size_t i = 0; i < POOL_DAYS - 1; i++) {
        week += llabs(changes[i]) > most ? usual : changes[i];
    }
    return week > 0 ? (uint64_t)week / (POOL_DAYS - 1) << 10 : 0;
}

uint32_t pool_forecast_days(const struct pool_days *days, uint64_t size_bytes, uint64_t used_bytes)
{
    if (days->count < POOL_DAYS || size_bytes <= used_bytes) {
        return 0;
    }
    uint64_t a_day = growth_a_day(days);
    uint64_t left = a_day == 0 ? YEAR_DAYS + 1 : (size_bytes - used_bytes) / a_day;
    return left > YEAR_DAYS ? 0 : left == 0 ? 1 : (uint32_t)left;
}
