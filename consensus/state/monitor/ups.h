/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Uninterruptible power supplies, as hosts read them from Network UPS Tools (NUT), and what their states mean for the
 * hosts. node-agent/decide/monitor/ups_watch.h changes these states. Pure.
 *
 * No host is powered off: one that did so would stay off if mains power returned before the battery was empty. It only
 * stops its VMs and closes its disks, and returns to service with the mains.
 */
#ifndef DROVER_CONSENSUS_STATE_MONITOR_UPS_H
#define DROVER_CONSENSUS_STATE_MONITOR_UPS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/events/reason_catalog.h"
#include "proto/cluster.pb-c.h"

#define UPS_MAX         ((size_t)2 * LIMIT_HOSTS)
#define UPS_TEXT_SIZE   80u /* of a status or a model */
#define UPS_SECONDS_MAX 86400u

#define UPS_ONLINE  DROVER__UPS_STATE__UPS_STATE_ONLINE
#define UPS_BATTERY DROVER__UPS_STATE__UPS_STATE_BATTERY
#define UPS_LOW     DROVER__UPS_STATE__UPS_STATE_LOW
#define UPS_STOP    DROVER__UPS_STATE__UPS_STATE_STOP
#define UPS_KILL    DROVER__UPS_STATE__UPS_STATE_KILL

/* What a host has read. `reading` points into the struct, so it must not be copied. */
struct upsc_result {
    Drover__UpsReading reading;
    char status[UPS_TEXT_SIZE], model[UPS_TEXT_SIZE];
    char problem[ERROR_TEXT_SIZE]; /* with the remedy; "": there is a reading */
};

/* `list` may be NULL in all of these. */
size_t ups_count(const Drover__UpsList *list);
/* What the other functions rely on; for a state that is loaded. */
bool ups_list_valid(const Drover__UpsList *list, struct error *err);
Drover__UpsRecord *ups_find(const Drover__UpsList *list, const char *name);
/* That of the best UPS that feeds the host, since a server with two power supplies needs only one. */
Drover__UpsState ups_state_of_host(const Drover__UpsList *list, const Drover__HostRecord *host);
/* Whether hosts are about to lose power, and the others could not run VMs without them. */
bool ups_stops_cluster(const Drover__UpsList *list, const Drover__ClusterState *record);

bool ups_feeds(const Drover__UpsSettings *settings, const Drover__HostRecord *host);
/* Its address is "localhost", so only one host can read it. */
bool ups_address_is_local(const char *address);
/* `add`: they are those of a new UPS. */
int ups_settings_check(const Drover__ClusterState *record, const Drover__UpsSettings *settings, bool add,
                       struct error *err);

bool ups_reading_valid(const Drover__UpsReading *reading);
/* A word of ups.status, such as "LB". `reading` may be NULL, as in the next. */
bool ups_has_flag(const Drover__UpsReading *reading, const char *flag);
/* Why it may not bridge an outage, to follow its name; or REASON_NONE. */
enum reason_code ups_fault(const Drover__UpsReading *reading);
/* Not for a calibration, which discharges the battery on purpose. */
bool ups_is_on_battery(const Drover__UpsReading *reading);

/* A UPS is shutting down the host's VMs, and the host has not reported yet that they have stopped. */
bool ups_host_is_stopping(const Drover__HostRecord *host);

#endif
