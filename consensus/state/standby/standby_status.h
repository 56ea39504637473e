/* SPDX-License-Identifier: Apache-2.0 */
/* The status that a site reports to the other site, and which parts of a received status are new. Pure. */
#ifndef DROVER_CONSENSUS_STATE_STANDBY_STANDBY_STATUS_H
#define DROVER_CONSENSUS_STATE_STANDBY_STANDBY_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/standby.pb-c.h"

/* After so many consecutive fallbacks of changed-block tracking, users are told, and it is tried less often. */
#define STANDBY_TRACKING_FAILURES 3u

struct arena;

/* Both borrow from their arguments, and take the rest from the pile, which says if memory was short. */
void standby_status_own(const Drover__ClusterState *record, const Drover__Site *site, struct arena *arena,
                        Drover__SiteNews *ret_news);
/* As much as fits into one command. Trims `news`, which must be unpacked or copied, to the cluster's level. */
void standby_status_heard(const Drover__ClusterState *record, const Drover__Site *site, Drover__SiteNews *news,
                          struct arena *arena, Drover__SiteHeard *ret_heard);
uint64_t standby_status_digest(const Drover__StandbyNews *news);
/* The VM's newest recovery point is withheld: it has lost blocks, and the receiving site cannot record them. */
bool standby_status_is_withheld(const Drover__Standby *standby);
/* Whether this site makes a record for a VM that it hears of for the first time. */
bool standby_status_is_welcome(const Drover__ClusterState *record, const Drover__Site *site,
                               const Drover__StandbyNews *news);

#endif
