# SPDX-License-Identifier: Apache-2.0
"""DRBD's own tools take the peer's replica away, which suspends no writes. It is recorded as out of date, and later resynced."""
from __future__ import annotations

import time
from typing import TYPE_CHECKING

from lab import own_disks

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/decide/storage", "storage/drbd")
SPOILS = LONG = True


def run(s: Scenario) -> None:
    guest = own_disks.take_vm(s)
    disk = own_disks.disk(s, guest)
    peer, resource = own_disks.peer_of(s, disk, guest.host), f"drover-{disk['uid']}"
    minor = f"$(drbdsetup events2 --now {resource} | grep -om1 'minor:[0-9]*' | cut -d: -f2)"
    s.cluster.prefer(guest.host)
    for verb, target in (("down", resource), ("detach", minor)):
        s.say(f"drbdsetup {verb} on {peer.name}, whose droverd is stopped")
        peer.run("systemctl stop droverd")
        s.cluster.ask("cluster", "set", "fill-limit", "100M")  # returns once there is a leader
        peer.run(f"drbdsetup {verb} {target}")
        began = time.monotonic()
        own_disks.wait(s, disk["name"], "the replica still counts as in sync",
                       lambda found: any(copy["state"] == "behind" for copy in found["copies"]), 30)
        s.figure(f"{verb}_recorded_s", time.monotonic() - began)
        own_disks.check_out_of_date(s, guest, peer)
        peer.run("systemctl start droverd")
        own_disks.wait_copies(s, guest, 120)
    s.say("drbdsetup down beside a running droverd")
    peer.run(f"drbdsetup down {resource}")
    peer.run("until grep -q 'cs:Connected.*UpToDate/UpToDate' /proc/drbd; do sleep 1; done", timeout=120)
    own_disks.check_copies(s, guest)
    s.check_no_resets()
