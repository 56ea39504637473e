/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rescues the frames that a slow switch still sends to the source of a migration. Once the guest's first frame from
 * the target has come in by an uplink, the bridge has its address there, and discards what that uplink brings for it.
 * A thread copies those frames into the tap, from which the VMM forwards them.
 * The copies bypass the bridge, so there are none while the host filters bridged traffic (bridge_filter.h). The VMM
 * learns the number of frames that were not copied from loss_report.h.
 *
 * The bridge is not changed: local peers follow the guest at once, and nothing remains if a process dies.
 */
#ifndef DROVER_NODE_AGENT_VMMS_LATE_FRAMES_H
#define DROVER_NODE_AGENT_VMMS_LATE_FRAMES_H

/*
 * Call it before the handover. It does not block. Returns -errno, or a descriptor whose closing ends the thread.
 * The descriptor becomes readable when the thread has set itself up.
 */
int late_frames_start(const char *tap);
/* Closes the descriptor. Returns 0, DROVER_EWRONGSTATE if the thread began with a filter, or its -errno. */
int late_frames_stop(int fd);

#endif
