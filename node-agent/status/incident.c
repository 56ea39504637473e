/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/incident.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/buffer.h"
#include "base/clock.h"

const char *incident_kind_name(enum incident_kind kind)
{
    static const char *const names[] = {
        [INCIDENT_QUORUM_LOST] = "quorum_lost",
        [INCIDENT_POWER_FAILURE] = "power_failure",
        [INCIDENT_HOST_DOWN] = "host_down",
        [INCIDENT_VMS_UNAVAILABLE] = "vms_unavailable",
        [INCIDENT_BLOCKS_LOST] = "blocks_lost",
        [INCIDENT_UPLINK_DOWN] = "uplink_down",
        [INCIDENT_CLUSTER_SHUTDOWN] = "cluster_shutdown",
        [INCIDENT_HOST_FAILING] = "host_failing",
        [INCIDENT_REPLICAS_DEGRADED] = "replicas_degraded",
        [INCIDENT_HA_INACTIVE] = "ha_inactive",
        [INCIDENT_BACKUP_FAILED] = "backup_failed",
        [INCIDENT_HOST_MAINTENANCE] = "host_maintenance",
    };
    return names[kind];
}

const char *incident_mark_name(enum incident_mark mark)
{
    static const char *const names[] = {[INCIDENT_MARK_OK] = "ok",
                                        [INCIDENT_MARK_RUNNING] = "running",
                                        [INCIDENT_MARK_WAITING] = "waiting",
                                        [INCIDENT_MARK_WARNING] = "warning",
                                        [INCIDENT_MARK_CRITICAL] = "critical"};
    return names[mark];
}

void incident_set(char text[INCIDENT_TEXT_SIZE], const char *format, ...)
{
    va_list values;
    va_start(values, format);
    (void)vsnprintf(text, INCIDENT_TEXT_SIZE, format, values); /* cut is fine */
    va_end(values);
}

void incident_add_line(struct incident_lines *lines, enum incident_mark mark, const char *format, ...)
{
    if (lines->count == INCIDENT_LINES_MAX) {
        return;
    }
    va_list values;
    va_start(values, format);
    (void)vsnprintf(lines->at[lines->count].text, INCIDENT_TEXT_SIZE, format, values); /* cut is fine */
    va_end(values);
    lines->at[lines->count++].mark = mark;
}

void incident_names_add(struct incident_names *names, const char *name)
{
    if (names->count < INCIDENT_NAMES_SHOWN) {
        names->first[names->count] = name;
    }
    names->count++;
}

const char *incident_names_text(const struct incident_names *names, char ret_text[INCIDENT_TEXT_SIZE])
{
    _Static_assert(INCIDENT_NAMES_SHOWN * (LIMIT_NAME_SIZE + 5) + 32 < INCIDENT_TEXT_SIZE, "the names fit");
    size_t used = 0;
    ret_text[0] = '\0';
    for (size_t i = 0; i < names->count && i < INCIDENT_NAMES_SHOWN; i++) {
        const char *before = i + 1 == names->count ? " and " : ", ";
        used += (size_t)snprintf(ret_text + used, INCIDENT_TEXT_SIZE - used, "%s%.63s", i > 0 ? before : "",
                                 names->first[i]);
    }
    if (names->count > INCIDENT_NAMES_SHOWN) {
        (void)snprintf(ret_text + used, INCIDENT_TEXT_SIZE - used, " and %zu more",
                       names->count - INCIDENT_NAMES_SHOWN);
    }
    return ret_text;
}

const char *incident_count_text(size_t count, const char *noun, char ret_text[INCIDENT_TEXT_SIZE])
{
    incident_set(ret_text, "%zu %s%s", count, noun, count == 1 ? "" : "s");
    return ret_text;
}

const char *incident_duration_text(uint64_t duration_ms, char ret_text[INCIDENT_TEXT_SIZE])
{
    uint64_t seconds = (duration_ms + MS_PER_S - 1) / MS_PER_S, minutes = (seconds + 59) / 60;
    if (seconds < 120) {
        incident_set(ret_text, "%" PRIu64 " s", seconds);
    } else if (minutes < 180) {
        incident_set(ret_text, "%" PRIu64 " min", minutes);
    } else {
        incident_set(ret_text, "%" PRIu64 " h", (minutes + 59) / 60);
    }
    return ret_text;
}

int incident_print(const struct incident *incident, struct buffer *out)
{
    static const char *const progress[] = {[INCIDENT_MARK_OK] = "Done",
                                           [INCIDENT_MARK_RUNNING] = "Now",
                                           [INCIDENT_MARK_WAITING] = "Next",
                                           [INCIDENT_MARK_WARNING] = "Blocked",
                                           [INCIDENT_MARK_CRITICAL] = "Blocked"};
    int rv = buffer_printf(out, "%s. %s.\n", incident->title, incident->outlook);
    for (size_t i = 0; rv == 0 && i < incident->impact.count; i++) {
        rv = buffer_printf(out, "  %s\n", incident->impact.at[i].text);
    }
    for (size_t i = 0; rv == 0 && i < incident->steps.count; i++) {
        rv = buffer_printf(out, "  %s: %s\n", progress[incident->steps.at[i].mark], incident->steps.at[i].text);
    }
    rv = rv != 0 ? rv : buffer_printf(out, "  What to do: %s\n", incident->action);
    return rv != 0 ? rv : buffer_printf(out, "    %s\n", incident->command);
}
