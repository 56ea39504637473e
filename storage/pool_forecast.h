/* SPDX-License-Identifier: Apache-2.0 */
/* Forecasts when a pool will be full, from its daily usage. Pure. */
#ifndef DROVER_STORAGE_POOL_FORECAST_H
#define DROVER_STORAGE_POOL_FORECAST_H

#include <stdbool.h>
#include <stdint.h>

#define POOL_DAYS 8u

/* Zero it to start. */
struct pool_days {
    uint64_t day; /* of the last sample, since 1970 */
    uint32_t count;
    uint64_t used_bytes[POOL_DAYS]; /* oldest first */
};

/* Returns true if it has recorded a new day. */
bool pool_forecast_add(struct pool_days *days, uint64_t day, uint64_t used_bytes);
/* Extrapolates the last week, without up to three unusual days. 0: not within a year, or not known yet. */
uint32_t pool_forecast_days(const struct pool_days *days, uint64_t size_bytes, uint64_t used_bytes);

#endif
