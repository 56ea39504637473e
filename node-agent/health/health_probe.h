/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Probes this host's hardware once, in a separate process, because a failing disk blocks whoever queries it.
 *
 *   droverd --look-health STATE_DIR RUN_DIR IGNORED [disks] [witness | storage] [deaths] [cleared=INDEX] [poisoned=VMS] [bmc | quick]
 *
 * With `bmc`, its standard input is the host's HostPower with the secrets opened.
 *
 * Prints health_judge_verdict(). What it remembers is in the file `health` of both folders: it is written to the disk only when
 * something has changed, and a full disk does not keep it from telling so.
 */
#ifndef DROVER_NODE_AGENT_HEALTH_HEALTH_PROBE_H
#define DROVER_NODE_AGENT_HEALTH_HEALTH_PROBE_H

#define HEALTH_PROBE_LIMIT_MS 300000u

int health_probe_main(int argc, char **argv);

#endif
