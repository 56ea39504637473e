/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/figures_json.h"

static json_t *measured(const Drover__MigrationFigures *figures, uint64_t value)
{
    return figures->streams != 0 ? json_integer((json_int_t)value) : json_null();
}

static json_t *frames_json(const Drover__ForwardedFrames *frames)
{
    if (frames == NULL) {
        return json_null();
    }
    return json_pack("{s:I, s:I, s:b}", "forwarded", (json_int_t)frames->forwarded, "dropped",
                     (json_int_t)frames->dropped, "ongoing", frames->ongoing);
}

json_t *figures_json_add(json_t *object, const Drover__MigrationFigures *figures)
{
    json_t *more =
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "max_downtime_ms", measured(figures, figures->max_downtime_ms),
                  "max_throttle_percent", measured(figures, figures->throttle_percent), "throttled_ms",
                  measured(figures, figures->throttled_ms), "streams", measured(figures, figures->streams),
                  "average_bytes_per_second", measured(figures, figures->bytes_per_second), "frames",
                  frames_json(figures->frames));
    if (json_object_update_missing_new(object, more) != 0) {
        json_decref(object);
        return NULL;
    }
    return object;
}
