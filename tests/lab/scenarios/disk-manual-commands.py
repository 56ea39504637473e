# SPDX-License-Identifier: Apache-2.0
"""An administrator runs drbdsetup. A suspended disk resumes, and a detach blames no drive.

A stopped VM whose replica was invalidated waits for the other one, although its host fails during the resync."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import own_disks

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/decide/storage", "storage/disk")
FRESH = SPOILS = LONG = True
MINOR = 10000


def run(s: Scenario) -> None:
    guest = own_disks.create_vm(s)
    disk, owner = own_disks.wait_copies(s, guest, 90), guest.host
    peer = own_disks.peer_of(s, disk, owner)
    s.cluster.prefer(owner)
    after = s.cluster.last_event()

    read = f"dd if=/dev/mapper/drover-{disk['uid']} of=/dev/null bs=4M count=1 iflag=direct status=none"
    owner.run(f"for n in 1 2 3 4; do (until [ -e /run/enough ]; do {read}; done) & done; "  # no read in flight may be stranded
              f"sleep 1; drbdsetup suspend-io {MINOR}; sleep 1; touch /run/enough; wait", timeout=60)
    s.check(guest.writer.wait_count(10, 30), "the disk stays suspended")
    own_disks.wait_copies(s, guest, 90)
    for host in (peer, owner):
        host.run(f"drbdsetup detach {MINOR}; sleep 3; until grep -q UpToDate/UpToDate /proc/drbd; do sleep 0.5; done", timeout=120)
        own_disks.wait_copies(s, guest, 90)
    s.check(not any(event["kind"] == "disk.unreadable" for event in s.cluster.events(after)), "an event blames a drive")

    guest.writer.stop()
    s.cluster.ask("vm", "kill", guest.name)
    s.cluster.ask("cluster", "set", "fill-limit", "1M")
    owner.run(f"until grep -q Secondary/Secondary /proc/drbd; do sleep 0.5; done; drbdsetup invalidate {MINOR}", timeout=60)
    own_disks.wait(s, disk["name"], "the invalidated replica still counts", lambda found: found["state"] == "degraded", 30)
    peer.power_cut()
    owner.run(f"until drover node list | grep -qi '^{peer.name} .*offline'; do sleep 2; done", timeout=60 + 4 * s.lease_s)
    owner.run(f"timeout 10 drover vm start {guest.name}", check=False)
    peer.power_on()
    peer.wait_ready()
    s.cluster.ask("cluster", "set", "fill-limit", "none")
    s.cluster.wait_vm(guest.name, lambda vm: vm["state"] == "running", 60 + 4 * s.lease_s)
    own_disks.wait_copies(s, guest, 300)
    own_disks.check_copies(s, guest)
