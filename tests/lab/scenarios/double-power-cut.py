# SPDX-License-Identifier: Apache-2.0
"""Both hosts of a replicated disk lose power while the peer's disk has not completed its last flush. The peer alone must
have every acknowledged record, because a failover may start the VM there."""
from __future__ import annotations

import time

from lab import caching, own_disks, records, scenario

COVERS = ("vmm/virtio/block", "vmm/storage", "storage", "node-agent/storage")
SPOILS = True
DISK_CACHE = "writeback"
HELD_S = 0.7  # less than DRBD waits for a peer's disk


def run(s: scenario.Scenario) -> None:
    guest = own_disks.create_vm(s)
    found = own_disks.wait_copies(s, guest, 60)
    caching.check_enabled(s, guest.name)
    last = guest.host
    peer = own_disks.peer_of(s, found, last)
    guest.writer.pause_s = 0
    s.check(guest.writer.wait_count(20, 60), "the VM takes no records")
    s.say(f"{peer.name}'s disk completes no flush; power cut: {last.name} and {peer.name}")
    with own_disks.flushes_held(peer):
        time.sleep(HELD_S)
        last.power_cut()
        peer.power_cut()
    acknowledged = dict(guest.writer.acknowledged)

    peer.power_on()
    peer.wait_ready()
    peer.run(f"until [ -e /dev/mapper/drover-{found['uid']}-data ]; do sleep 1; done", timeout=120 + 4 * s.lease_s)
    own_disks.read_copy(peer, found["uid"], guest.disk)
    problems = records.check_disk(guest.disk, acknowledged)
    s.check_safety(not problems, f"on {peer.name} alone: {'; '.join(problems)}")

    last.power_on()
    last.wait_ready()
    s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
    s.check(records.wait_answer(guest.address, 120 + 6 * s.lease_s) is not None, "the VM does not answer")
    s.check(guest.writer.wait_count(10, 60), "the VM takes no records after the power cuts")
    own_disks.check_copies(s, guest)
