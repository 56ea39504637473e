# SPDX-License-Identifier: Apache-2.0
"""The peer of a replicated disk loses power while the VM's own host is still flushing. DRBD never completes a flush that
ends while it holds writes back. The guest must continue, and the replicas must be equal after the resync."""
from __future__ import annotations

import time

from lab import own_disks, scenario

COVERS = ("vmm/virtio/block", "vmm/storage", "node-agent/storage")
SPOILS = True
REACH_S = 0.5  # for the guest to reach its next flush


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    own = guest.host
    peer = own_disks.peer_of(s, own_disks.wait_copies(s, guest, 60), own)
    s.say(f"{own.name}'s disk completes no flush; power cut: {peer.name}")
    # Started first, since a host whose disk is held may not start programs quickly.
    suspended = own.spawn("echo ready; until grep -q ' C s' /proc/drbd; do sleep 0.05; done; echo suspended")
    output = suspended.chunks(60)
    next(output)
    with own_disks.flushes_held(own):
        time.sleep(REACH_S)
        peer.power_cut()
        s.check(b"suspended" in b"".join(data for _, data in output), "DRBD does not hold writes back")
    began = time.monotonic()
    own_disks.wait_copies(s, guest, 60, ("behind", "current"))
    s.check(guest.writer.wait_count(20, 15), "the guest's flush does not end")
    s.figure("flush_to_records_s", time.monotonic() - began)

    peer.power_on()
    peer.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    own_disks.check_copies(s, guest)
    s.check_no_resets()
