/* SPDX-License-Identifier: Apache-2.0 */
/* What the UPSes mean for other commands. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_MONITOR_APPLY_UPS_H
#define DROVER_CONSENSUS_COMMANDS_MONITOR_APPLY_UPS_H

struct apply_step;

/* A host that reports up during a power failure gets no VMs before the next reading either. */
int apply_ups_host_up(struct apply_step *step);

#endif
