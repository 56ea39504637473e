/* SPDX-License-Identifier: Apache-2.0 */
/* What NUT's client upsc prints about a UPS. Pure. */
#ifndef DROVER_NODE_AGENT_POWER_UPSC_H
#define DROVER_NODE_AGENT_POWER_UPSC_H

#include <stdbool.h>

#include "consensus/state/monitor/ups.h"

struct child_run_end;

/* Whether there is a reading. */
bool upsc_parse(const struct child_run_end *end, struct upsc_result *ret_result);

#endif
