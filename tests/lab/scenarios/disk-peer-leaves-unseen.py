# SPDX-License-Identifier: Apache-2.0
"""DRBD's own tools take the peer's replica away, and the VM's host loses its power before it can report that.

The VM does not fail over to the stale replica. It waits for its host, and keeps every acknowledged record."""
from __future__ import annotations

from typing import TYPE_CHECKING

from lab import own_disks

if TYPE_CHECKING:
    from lab.scenario import Scenario

COVERS = ("node-agent/decide/storage", "storage/disk")
SPOILS = LONG = True


def run(s: Scenario) -> None:
    guest = own_disks.take_vm(s)
    disk = own_disks.disk(s, guest)
    resource = f"drover-{disk['uid']}"
    minor = f"$(drbdsetup events2 --now {resource} | grep -om1 'minor:[0-9]*' | cut -d: -f2)"
    for command, droverd_runs in ((f"drbdsetup down {resource}", False), (f"drbdsetup detach {minor}", True)):
        owner = guest.host
        peer = own_disks.peer_of(s, disk, owner)
        s.say(f"{command.split()[1]} on {peer.name}, then a power cut of {owner.name}")
        s.cluster.prefer(peer)
        if not droverd_runs:
            peer.run("systemctl stop droverd")
        owner.suspend_droverd()
        peer.run(command)
        s.check(guest.writer.wait_count(3, 10), "the VM takes no records without its peer")
        owner.power_cut()
        peer.run("systemctl start droverd")
        peer.run(f"until drover node list | grep -qi '^{owner.name} .*offline'; do sleep 2; done", timeout=60 + 4 * s.lease_s)
        in_sync = [copy["host"] for copy in own_disks.disk(s, guest)["copies"] if copy["state"] == "current"]
        s.check_safety(in_sync == [owner.name], f"the replicas on {in_sync} count as in sync")
        owner.power_on()
        owner.wait_ready()
        s.cluster.wait_nodes_up(60 + 4 * s.lease_s)
        s.check(guest.writer.wait_count(10, 180), "the VM takes no records after its host's return")
        own_disks.wait_copies(s, guest, 120)
    own_disks.check_copies(s, guest)
